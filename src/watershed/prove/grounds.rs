//! What the proofs from the axioms about runs rest on, in words, and their certificate.

use crate::prove::proof::Proof;
use crate::view::scope;
use dedalus::program::{Program, Rule};
use dedalus::source::{FileId, SourceMap, Span};
use prover::{Coverage, Finding, Story};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use verify::knowledge::Reason;
use verify::{Goal, GoalStatus};

/// The start of a certificate.
const HEADER: &str = "\
; A certificate of `watershed prove`. A solver must answer `unsat` to each query, and no query has a quantifier.
; A query defines axioms, and asserts only instances of them. An axiom is a rule, an assumption, a law of theories/runs.smt2,
; another claim, or the counterexample to its own claim. `hypothesis.N` is claim N for all earlier positions of the run.
; `watershed prove --recheck` compares all this with the program. Lines that start with two semicolons tell it what each claim is.
";

/// The start of a line that has a rule of the program.
pub const RULE: &str = "; rule: ";

/// What follows the name of a goal that has no queries.
pub const WITHOUT_QUERY: &str = "no query";

impl<'a> Proof<'a> {
    /// Returns what the latest attempt from the axioms about runs has found for a goal.
    pub fn finding(&self, goal: Goal) -> Option<&'a Finding> {
        self.found.own.known.finding(goal)
    }

    /// Iterates over the goals that such an attempt has proved.
    pub fn proofs(&self) -> impl Iterator<Item = (Goal, &'a prover::Proof)> {
        self.found.own.goals.iter().filter_map(|goal| Some((goal, self.finding(goal)?.proof()?)))
    }

    /// Iterates over the open goals that could fail in some way, as far as the solver can tell.
    pub fn stories(&self) -> impl Iterator<Item = (Goal, &'a Story)> {
        let open =
            self.found.own.goals.iter().filter(|&goal| self.goal_status(goal) == GoalStatus::Open);
        open.filter_map(|goal| {
            if let Finding::Open(Some(story)) = self.finding(goal)? {
                Some((goal, story))
            } else {
                None
            }
        })
    }

    /// Iterates over the lemmas that only proofs read, each with what the latest attempt has found.
    pub fn hints(&self) -> impl Iterator<Item = (Span, Option<&'a Finding>)> {
        let findings = self.found.own.known.findings.last();
        self.program
            .premises
            .hints
            .iter()
            .enumerate()
            .map(move |(at, (_, span))| (*span, findings.and_then(|all| all.hints.get(at))))
    }

    /// Returns a goal as the program declares it, or `confluence`.
    pub fn name(&self, goal: Goal) -> String {
        goal_name(self.program, goal)
    }

    /// Returns the certificate for all proved goals, in SMT-LIB.
    pub fn certificate(&self) -> String {
        let mut text = HEADER.to_string();
        for goal in self.found.own.goals.iter() {
            let state = match self.goal_status(goal) {
                GoalStatus::Holds(Reason::Theorem(prover::THEOREM)) => "proved below".to_string(),
                GoalStatus::Holds(Reason::Theorem(theorem)) => {
                    format!("{WITHOUT_QUERY}, proved by {}", theorem.basis())
                }
                GoalStatus::Holds(Reason::Explored) => format!("{WITHOUT_QUERY}, shown by a run"),
                _ => "NOT proved".to_string(),
            };
            let _ = writeln!(text, "; {}: {state}", self.name(goal));
        }
        for assumption in self.assumptions() {
            let _ = writeln!(text, "; assumes {}", assumption.replace(['\n', '\r'], " "));
        }
        for rule in rule_texts(self.program, self.sources) {
            let _ = writeln!(text, "{RULE}{rule}");
        }
        let place = |word: &str| {
            let (file, offset) = word.strip_prefix('@')?.split_once(':')?;
            let (file, offset) = (FileId(file.parse().ok()?), offset.parse().ok()?);
            Some(self.sources.place(Span::new(file, offset, offset)).replace(['\n', '\r'], " "))
        };
        for line in
            self.found.own.known.findings.iter().flat_map(|findings| findings.certificate.lines())
        {
            let places: Option<Vec<String>> =
                line.strip_prefix("; ").and_then(|marks| marks.split(' ').map(place).collect());
            let _ = writeln!(
                text,
                "{}",
                places
                    .map_or_else(|| line.to_string(), |places| format!("; {}", places.join(", ")))
            );
        }
        text
    }
}

/// Returns a goal as the program declares it, or `confluence`.
pub fn goal_name(program: &Program, goal: Goal) -> String {
    match goal {
        Goal::Outcome => "confluence".to_string(),
        Goal::Property(index) => program.show_property(&program.properties[index]),
    }
}

fn all_rules(program: &Program) -> impl Iterator<Item = &Rule> {
    program.rules.iter().chain(&program.observers).chain(&program.premises.initial)
}

/// Returns the rules of a program and the facts of its derived relations as they are written, each
/// on one line.
pub fn rule_texts(program: &Program, sources: &SourceMap) -> Vec<String> {
    let facts = program.premises.facts.iter().map(|given| given.span);
    let spans: BTreeSet<Span> = all_rules(program).map(|rule| rule.span).chain(facts).collect();
    spans.into_iter().map(|span| scope::on_one_line(sources, span)).collect()
}

/// Returns the names of the faults that a proof covers.
pub fn faults(
    Coverage { omissions, crashes, duplications, restarts }: Coverage,
) -> Vec<&'static str> {
    let all = [
        (omissions, "omissions"),
        (crashes, "crashes"),
        (duplications, "duplications"),
        (restarts, "restarts"),
    ];
    all.into_iter().filter_map(|(is_covered, name)| is_covered.then_some(name)).collect()
}
