//! Explains a failed proof by a *candidate counterexample*, read from the solver's last model.
//!
//! It is only a candidate because the axioms allow more than the real runs, and the solver has seen
//! only some of their instances. If no run is like it, it suggests which lemma is missing.
//!
//! A model of a whole run is shown as a tree of causes ([`causes`]), and a counterexample to an
//! obligation about a few steps as a [table](tabulate) of facts.

mod causes;
pub(crate) mod printer;

pub(crate) use causes::from_run;

use crate::translate::{ClausalProgram, PredicateId};
use dedalus::program::RelationId;
use smt::instantiation::ModelFact;

/// The number of lines beyond which a candidate counterexample becomes hard to read.
const MAX_LINES: usize = 16;

/// A line of a candidate counterexample: a fact with a chain of causes, or some facts of a state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CounterexampleLine {
    /// The level of indentation. A line is a cause of the nearest less indented line above it.
    pub depth: usize,
    /// The text, without indentation.
    pub text: String,
}

/// A way in which a goal might fail, as far as the solver can tell. It may be spurious.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CandidateCounterexample {
    /// The causes of the violation, or a state and a step after which the goal fails. Empty if
    /// there is no model, or it is too large to show.
    pub lines: Vec<CounterexampleLine>,
    /// What the prover could not show, if the lines are a counterexample to one obligation.
    pub obligation: Option<String>,
    /// The body of a lemma that would exclude this counterexample, and that no simulated state
    /// matches.
    pub suggested_lemma: Option<String>,
    /// Whether a simulated run reaches such a state, with these updates in flight. `None` if that
    /// was not checked.
    pub is_reached: Option<bool>,
    /// What the user can add to get past it.
    pub remedy: Remedy,
    /// What else the user should know about the failure.
    pub remarks: Vec<Remark>,
}

/// A fact about a failed proof.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remark {
    /// The goal holds in every fair run whose state settles, so only settling is open.
    HoldsAtRest,
    /// The state is at rest although this timer may be set, because late steps may cancel it.
    CanceledTimer(RelationId),
    /// The solver gave up, so the obligation may well hold. A state is no counterexample, but only
    /// the case that the solver did not get past.
    Undecided,
    /// That state has facts of a recursive view, whose derivations the solver was still following.
    UnfinishedDerivation,
    /// It has counts, which may not match its facts.
    Counts,
}

/// What a failed proof lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy {
    /// A lemma or an assumption that excludes the counterexample.
    Lemma,
    /// A lemma that excludes the counterexample, which is a state at rest, or one with `finally`.
    LemmaAtRest,
    /// A `rank` that shows why such steps cannot go on forever.
    Rank,
}

impl CandidateCounterexample {
    /// Appends the counterexample to another proof of the same goal.
    pub(crate) fn followed_by(mut self, other: Self) -> Self {
        let text =
            format!("Another proof could not show that {}", other.obligation.unwrap_or_default());
        self.lines.push(CounterexampleLine { depth: 0, text });
        self.lines.extend(
            other
                .lines
                .into_iter()
                .map(|line| CounterexampleLine { depth: line.depth + 1, ..line }),
        );
        // Updates that do not commute need not be a bug, since the other proof allows them.
        CandidateCounterexample {
            is_reached: None,
            suggested_lemma: self.suggested_lemma.or(other.suggested_lemma),
            ..self
        }
    }

    /// Names an obligation that has failed, without any facts.
    pub(crate) fn without_facts(obligation: &str) -> CandidateCounterexample {
        CandidateCounterexample {
            lines: Vec::new(),
            obligation: Some(obligation.to_string()),
            suggested_lemma: None,
            is_reached: None,
            remedy: Remedy::Lemma,
            remarks: Vec::new(),
        }
    }

    /// Iterates over the timers of [`Remark::CanceledTimer`].
    pub fn canceled_timers(&self) -> impl Iterator<Item = RelationId> {
        self.remarks.iter().filter_map(|remark| match remark {
            Remark::CanceledTimer(timer) => Some(*timer),
            Remark::HoldsAtRest
            | Remark::Undecided
            | Remark::UnfinishedDerivation
            | Remark::Counts => None,
        })
    }

    /// Whether the solver has given up on the obligation.
    pub fn is_undecided(&self) -> bool {
        self.remarks.contains(&Remark::Undecided)
    }

    /// Whether it shows a state in which an obligation fails.
    pub(crate) fn has_state(&self) -> bool {
        self.obligation.is_some() && !self.lines.is_empty()
    }

    /// Iterates over the lines, with two spaces for each level of indentation.
    pub fn indented_lines(&self) -> impl Iterator<Item = String> {
        self.lines.iter().map(|line| format!("{}{}", "  ".repeat(line.depth), line.text))
    }
}

/// If the function of a fact belongs to a predicate, splits its name. For example, `ever.vote`
/// gives `ever` and the predicate `vote`.
pub(crate) fn symbol_and_predicate<'f>(
    rules: &ClausalProgram,
    fact: &'f ModelFact,
) -> Option<(&'f str, PredicateId)> {
    let (symbol, name) = fact.function.name.split_once('.')?;
    let predicate = rules.predicates_where(|predicate| predicate.name == name).next()?;
    Some((symbol, predicate))
}

const FACTS_PER_LINE: usize = 3;

pub(crate) struct PrintedSection {
    pub label: &'static str,
    pub texts: Vec<String>,
}

/// Returns the sections as aligned lines, or nothing if they are too many to read.
pub(crate) fn tabulate(mut sections: Vec<PrintedSection>) -> Vec<CounterexampleLine> {
    sections.retain(|section| !section.texts.is_empty());
    let width = sections.iter().map(|section| section.label.len()).max().unwrap_or(0);

    let mut lines = Vec::new();
    for section in sections {
        for (index, facts) in section.texts.chunks(FACTS_PER_LINE).enumerate() {
            let label = if index == 0 { section.label } else { "" };
            lines.push(CounterexampleLine {
                depth: 0,
                text: format!("{label:width$}  {}", facts.join(", ")),
            });
        }
    }
    if lines.len() > MAX_LINES { Vec::new() } else { lines }
}
