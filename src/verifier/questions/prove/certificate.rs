//! Writes the certificate of a proof (`prove --certificate`), which [`recheck`](super::recheck)
//! reads.
//!
//! A certificate is an SMT-LIB script. Its opening comments list the goals, the assumptions and the
//! rules, and the queries of the prover follow.

use crate::prove::proof::ProveCase;
use dedalus::program::Program;
use dedalus::source::{FileId, SourceMap, Span};
use itertools::Itertools;
use prover::certificate::version;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use verify::GoalStatus;
use verify::knowledge::HoldsBy;

/// The start of a certificate.
const HEADER: &str = "\
    ; A certificate of `watershed prove`. A solver must answer `unsat` to each query, and no \
    query has a quantifier.\n\
    ; A query defines axioms, and asserts only instances of them. An axiom is a rule, an \
    assumption, a law of theories/runs.smt2,\n\
    ; another claim, or the counterexample to its own claim. `hypothesis.N` is claim N for all \
    earlier positions of the run.\n\
    ; `watershed prove --recheck` compares all this with the program. Lines that start with two \
    semicolons tell it what each claim is.\n";

/// The start of a line that has a rule of the program.
pub(super) const RULE: &str = "; rule: ";

/// What follows the name of a goal that has no queries.
pub(super) const WITHOUT_QUERY: &str = "no query";

impl ProveCase<'_> {
    /// Returns the certificate for all proved goals, in SMT-LIB.
    pub fn certificate(&self) -> String {
        let mut text = HEADER.to_string() + &version::current_line();
        for goal in self.found.own_answer.goals.iter() {
            let state = match self.goal_status(goal) {
                GoalStatus::Holds(HoldsBy::Theorem(theorem)) if theorem.is_proof() => {
                    "proved below".to_string()
                }
                GoalStatus::Holds(HoldsBy::Theorem(theorem)) => {
                    format!("{WITHOUT_QUERY}, proved by {}", theorem.basis())
                }
                GoalStatus::Holds(HoldsBy::Explored) => format!("{WITHOUT_QUERY}, shown by a run"),
                _ => "NOT proved".to_string(),
            };
            let _ = writeln!(text, "; {}: {state}", self.goal_name(goal));
        }
        let _ = writeln!(text, "; inputs: {}", self.hypotheses().inputs());
        for assumption in self.hypotheses().sentences() {
            let _ = writeln!(text, "; assumes {}", assumption.replace(['\n', '\r'], " "));
        }
        for rule in written_rules(self.program, self.sources) {
            let _ = writeln!(text, "{RULE}{}", rule.split_whitespace().join(" "));
        }

        for attempt in &self.found.own_answer.known.findings {
            for line in attempt.certificate.lines() {
                let resolved = resolve_places(self.sources, line);
                let _ = writeln!(text, "{}", resolved.as_deref().unwrap_or(line));
            }
        }
        text
    }
}

/// Turns a comment such as `; @0:120`, in which the prover refers to files and offsets by number,
/// into `; lock.ded:7`. Returns `None` for all other lines.
fn resolve_places(sources: &SourceMap, line: &str) -> Option<String> {
    let mut places = Vec::new();
    for mark in line.strip_prefix("; ")?.split(' ') {
        let (file, offset) = mark.strip_prefix('@')?.split_once(':')?;
        let file = FileId(file.parse().ok()?);
        let offset = offset.parse().ok()?;
        places.push(
            sources.file_and_line(Span::new(file, offset, offset)).replace(['\n', '\r'], " "),
        );
    }
    Some(format!("; {}", places.join(", ")))
}

/// Returns the rules of a program and the facts of its derived relations as they are written.
pub(super) fn written_rules<'s>(program: &Program, sources: &'s SourceMap) -> Vec<&'s str> {
    let facts = program.premises.facts.iter().map(|given| given.span);
    let spans: BTreeSet<Span> =
        program.rules_with_initial().map(|rule| rule.span).chain(facts).collect();
    spans.into_iter().map(|span| sources.text(span)).collect()
}
