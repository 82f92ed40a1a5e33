//! The answer of `reclaim`: a document, and the new program with the document as comments above it.

use crate::clause::{Atom, When};
use crate::keywords::{KeptReason, ReclaimVerdict};
use crate::question::{Answer, Compared};
use crate::relations::Relations;
use crate::storage::Stored;
use crate::uses::Reason;
use dedalus::program::Program;
use dedalus::source::{SourceMap, Span};
use report::document::{Document, Headline, Row};
use report::style::{Style, Tone};
use report::terminal;
use report::words::{counted, listed};
use std::fmt::Write as _;
use watershed::equiv::question::Comparison;
use watershed::view;
use watershed::view::advice;

/// An answer of `reclaim`, with the program that it is about.
#[derive(Debug)]
pub struct ReclaimCase<'a> {
    /// The names of the files, as given by the user.
    pub files: &'a [String],
    /// The arguments that name the program to another command, quoted for a shell.
    pub shell_words: &'a [String],
    /// The texts of the files.
    pub sources: &'a SourceMap,
    /// The program before.
    pub program: &'a Program,
    /// The answer.
    pub answer: &'a Answer,
}

/// A relation that keeps its facts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kept<'a> {
    /// The relation.
    pub relation: &'a str,
    /// Why it keeps them.
    pub reason: Reason,
    /// The rule that carries its facts on.
    pub span: Span,
    /// The reason in words.
    pub why: String,
    /// What the author can do.
    pub help: Option<String>,
}

impl ReclaimCase<'_> {
    /// Returns the relations that keep their facts, in the order of their rules.
    pub fn kept(&self) -> Vec<Kept<'_>> {
        let written = &self.answer.written;
        let mut kept: Vec<Kept<'_>> = (written.plan.kept.iter())
            .filter_map(|(name, &reason)| {
                let carrier = written.relations.relation(name).carrier?;
                let (why, help) = explained(&written.relations, name, reason);
                Some(Kept {
                    relation: name,
                    reason,
                    span: written.relations.rules[carrier].span,
                    why,
                    help,
                })
            })
            .collect();
        kept.sort_by_key(|one| (one.span.file, one.span.start));
        kept
    }
}

impl Reason {
    /// Returns the name of the reason in JSON.
    pub fn keyword(self) -> KeptReason {
        match self {
            Reason::Output | Reason::Property => KeptReason::Output,
            Reason::Static => KeptReason::Static,
            Reason::OwnRule => KeptReason::OwnRule,
            Reason::Seal => KeptReason::Seal,
            Reason::Aggregated => KeptReason::Aggregated,
            Reason::Negated => KeptReason::Negated,
            Reason::Channel => KeptReason::Channel,
            Reason::Transient => KeptReason::Transient,
            Reason::Join => KeptReason::Join,
            Reason::Returns => KeptReason::Returns,
        }
    }
}

/// Returns a reason in words, and what the author can do.
fn explained(relations: &Relations, name: &str, reason: Reason) -> (String, Option<String>) {
    let readers = || {
        let clauses = relations.rules.iter().map(|rule| &rule.clause);
        clauses.filter(|clause| {
            clause.positive().any(|atom| atom.relation == name) && !clause.is_persistence()
        })
    };
    let others = |is_wanted: &dyn Fn(&Atom) -> bool, negated: bool| {
        let mut names: Vec<String> = Vec::new();
        for clause in readers() {
            let atoms: Vec<&Atom> =
                if negated { clause.negative().collect() } else { clause.positive().collect() };
            for atom in atoms.into_iter().filter(|atom| atom.relation != name && is_wanted(atom)) {
                let shown = format!("`{}`", atom.relation);
                if !names.contains(&shown) {
                    names.push(shown);
                }
            }
        }
        names
    };
    match reason {
        Reason::Output => (
            "it is an output".to_string(),
            Some("declare as `output` only what users read".to_string()),
        ),
        Reason::Property if matches!(name, "pre" | "post") => (
            "`faults` reads it as the specification".to_string(),
            Some("rename it if it means something else".to_string()),
        ),
        Reason::Property => {
            ("a property, an assumption, `choice`, `pre` or `post` reads it".to_string(), None)
        }
        Reason::Static => (
            "facts without `@` hold in every step".to_string(),
            Some("give these facts `@1`".to_string()),
        ),
        Reason::OwnRule => ("it has its own persistence rule".to_string(), None),
        Reason::Seal => ("a seal reads it, and must stay true".to_string(), None),
        Reason::Aggregated => (
            "a rule aggregates over it".to_string(),
            Some("store the result of the aggregate instead".to_string()),
        ),
        Reason::Negated => {
            let clauses = relations.rules.iter().map(|rule| &rule.clause);
            let mut negating =
                clauses.filter(|clause| clause.negative().any(|atom| atom.relation == name));
            let has_log = negating.any(|clause| {
                clause.positive().any(|atom| relations.relation(&atom.relation).is_memory)
            });
            let help = "declare a `key` for the stored relation of that rule, and name its columns in the negated atom";
            let why = "a rule negates it, and a matching fact may still arrive".to_string();
            (why, has_log.then(|| help.to_string()))
        }
        Reason::Channel => {
            let sent = readers()
                .filter(|clause| clause.when == When::Async)
                .map(|clause| &clause.head.relation);
            let mut sent: Vec<String> = sent.map(|name| format!("`{name}`")).collect();
            sent.dedup();
            let sent = listed(&sent, 4);
            (
                format!("{sent} is sent forever, and a receiver does not remember it"),
                Some(format!("store {sent} with `keep`")),
            )
        }
        Reason::Transient => {
            let ends = listed(&others(&|atom| !relations.grows(atom), true), 4);
            (format!("{ends} can become false again"), Some(format!("store {ends} with `keep`")))
        }
        Reason::Join => {
            let open = others(&|atom| !relations.is_constant(atom), false);
            if open.is_empty() {
                let help = "store what the rule derives with `keep`, or add a condition that eventually disables the rule";
                return ("a rule reads it in every step".to_string(), Some(help.to_string()));
            }
            let open = listed(&open, 4);
            (
                format!("{open} may still get facts"),
                Some(format!("declare a `key` or a `seal` for {open}")),
            )
        }
        Reason::Returns => (
            "its facts can recur, and tombstones would take as much space".to_string(),
            Some(format!("declare a `key` for `{name}`")),
        ),
    }
}

/// Returns the first line of the answer.
pub fn headline(case: &ReclaimCase<'_>) -> Headline {
    let answer = case.answer;
    let freed: Vec<String> = answer.written.plan.freed.keys().cloned().collect();
    let logs =
        freed.len() + case.kept().iter().filter(|kept| kept.reason > Reason::Property).count();
    match answer.verdict() {
        ReclaimVerdict::Derived => {
            let shrink = if freed.len() == 1 { "shrinks" } else { "shrink" };
            let all = format!(
                "{} of {} {shrink}: {}",
                freed.len(),
                counted(logs as u64, "log"),
                listed(&freed, 8)
            );
            Headline::new(ReclaimVerdict::Derived, Tone::Good, all)
        }
        ReclaimVerdict::Nothing => Headline::new(
            ReclaimVerdict::Nothing,
            Tone::Open,
            "no stored relation can lose facts".to_string(),
        ),
        ReclaimVerdict::Violated => {
            let broken =
                answer.broken.iter().map(|found| case.program.show_property(&found.property));
            let broken: Vec<String> = broken.map(|name| format!("`{name}`")).collect();
            Headline::new(
                ReclaimVerdict::Violated,
                Tone::Bad,
                format!("the program does not keep its promise {}", listed(&broken, 4)),
            )
        }
        _ => {
            let why = answer.bound.map_or("", advice::meaning);
            Headline::new(
                ReclaimVerdict::Inconclusive,
                Tone::Open,
                format!("not fully checked, because {why}"),
            )
        }
    }
}

/// Returns the answer without the program.
pub fn document<'a>(case: &'a ReclaimCase<'a>) -> Document<'a> {
    let answer = case.answer;
    let mut rows = Vec::new();
    if let [Some(before), Some(after)] = &answer.storage {
        rows.push(Row::new("storage", storage(before, after)));
    }
    if let Some(checks) = &answer.checks {
        rows.push(Row::new(
            "checked",
            checked(&checks.outputs, "the same outputs", "under every message order"),
        ));
        for ([lost, doubled], compared) in &checks.faults {
            let [lost, doubled] = [(lost, "omission"), (doubled, "duplication")]
                .map(|(&n, noun)| counted(n.into(), noun));
            rows.push(Row::new(
                "faults",
                checked(compared, "no other outputs", &format!("with {lost} and {doubled}")),
            ));
        }
        rows.push(Row::new(
            "restarts",
            "not covered: a node that restarts may lose what others have dropped",
        ));
    }
    if !answer.written.grows.is_empty() && !answer.written.plan.freed.is_empty() {
        rows.push(Row::new("grows", listed(&answer.written.grows, 8)));
    }
    for kept in case.kept() {
        let place = case.sources.place(kept.span);
        let help =
            kept.help.filter(|_| kept.reason != Reason::Output || !case.program.outputs_declared);
        let help = help.map_or_else(String::new, |help| format!("; {help}"));
        rows.push(Row::new("kept", format!("{} ({place}): {}{help}", kept.relation, kept.why)));
    }
    let mut parts = vec![view::rows("answer", rows)];
    if !answer.broken.is_empty() {
        let schedules: Vec<String> =
            answer.broken.iter().map(|found| found.schedule.show(case.program)).collect();
        parts.push(view::next(view::replays(case.shell_words, None, &schedules), &[]));
    }
    Document { headline: headline(case), parts, ..Document::default() }
}

fn storage(before: &Stored, after: &Stored) -> String {
    let sampled = if before.is_exact && after.is_exact { "" } else { " (in some simulated runs)" };
    let peak = format!("at most {} in any state ({} before)", after.peak, before.peak);
    format!(
        "eventually {} ({} before); {peak}{sampled}",
        counted(after.end as u64, "fact"),
        before.end
    )
}

fn checked(compared: &Compared, same: &str, when: &str) -> String {
    match &compared.comparison {
        Comparison::Same => {
            let [_, models] = compared.models;
            format!("{same} {when} ({})", counted(models as u64, "ultimate model"))
        }
        Comparison::Open(bound) => {
            format!("{when}: no answer, because {}", advice::meaning(*bound))
        }
        Comparison::Different(_) => format!("other outputs {when}"),
    }
}

/// Returns the new program, with the answer as comments above it. If there is no new program,
/// returns only the answer.
pub fn program(case: &ReclaimCase<'_>) -> String {
    let style = Style { color: false, width: 117 };
    let text = terminal::print(&document(case), style, false);
    let Some(program) = case.answer.text() else { return text };
    let mut commented = String::new();
    for line in text.lines() {
        let _ = writeln!(commented, "{}", format!("// {line}").trim_end());
    }
    format!("{commented}\n{program}")
}
