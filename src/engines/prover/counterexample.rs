//! Explains a failed proof by a *candidate counterexample*, read from the solver's last model.
//!
//! It is only a candidate because the axioms allow more than the real runs, and the solver has seen
//! only some of their instances. If no run is like it, it suggests which lemma is missing.
//!
//! A model of a whole run is shown as a tree of causes ([`causes`]), and a counterexample to an
//! obligation about a few steps as a table of facts ([`step`], [`two_runs`]).

mod causes;
mod printer;
mod step;
mod trace;
mod two_runs;

pub(crate) use causes::from_run;
pub(crate) use step::from_obligation;
pub(crate) use two_runs::from_two_runs;

use crate::translate::rules::{ClausalProgram, PredicateId, predicate_of};
use dedalus::program::HelperKind;
use dedalus::program::{Program, RelationId};
use itertools::Itertools as _;
use smt::instantiation::ModelFact;
use std::collections::BTreeSet;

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
    /// The solver gave up, so the state is one in which facts of recursive views need no
    /// derivation.
    CutRecursion,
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
            Remark::HoldsAtRest | Remark::CutRecursion => None,
        })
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

/// Returns the relation by which users know a predicate. For the helper through which a `may` or
/// `must` rule offers an input, that is the input's relation. For the values that are merged into a
/// lattice relation, it is that relation.
pub(crate) fn user_relation(
    program: &Program,
    rules: &ClausalProgram,
    predicate: PredicateId,
) -> Option<RelationId> {
    let mut inputs = program.environment.inputs.iter();
    if let Some(input) = inputs.find(|input| predicate_of(input.offer) == predicate) {
        return Some(input.relation);
    }
    match rules.predicates.iter().find(|aggregate| aggregate.members() == Some(predicate)) {
        Some(aggregate) => aggregate.relation,
        None => rules.predicates[predicate].relation,
    }
}

/// If a predicate is the view through which lemmas read what `once` remembers, returns its message.
pub(crate) fn remembered_message(program: &Program, predicate: PredicateId) -> Option<RelationId> {
    let view = RelationId(predicate.0);
    let is_memory = predicate.index() < program.relations.len()
        && program.helper_kind(view) == Some(HelperKind::OnceMemory);
    is_memory.then(|| program.source_relation(view))
}

/// If the function of a fact belongs to a predicate, splits its name. For example, `ever.vote`
/// gives `ever` and the predicate `vote`.
fn symbol_and_predicate<'f>(
    rules: &ClausalProgram,
    fact: &'f ModelFact,
) -> Option<(&'f str, PredicateId)> {
    let (symbol, name) = fact.function.name.split_once('.')?;
    let predicate = rules.predicates_where(|predicate| predicate.name == name).next()?;
    Some((symbol, predicate))
}

/// Lists the relations behind some predicates for the user, without generated ones.
pub(crate) fn relation_names(
    program: &Program,
    rules: &ClausalProgram,
    predicates: impl IntoIterator<Item = PredicateId>,
) -> String {
    let relations: BTreeSet<_> = predicates
        .into_iter()
        .filter_map(|predicate| {
            user_relation(program, rules, predicate)
                .or_else(|| aggregating_relation(rules, predicate))
        })
        .collect();
    if relations.is_empty() {
        return "the state".to_string();
    }
    relations.into_iter().map(|id| format!("`{}`", program.relation(id).name)).join(", ")
}

/// If a helper has the members of an aggregate, returns the relation of the rule with that
/// aggregate.
fn aggregating_relation(rules: &ClausalProgram, members: PredicateId) -> Option<RelationId> {
    let reads_result = |read: PredicateId| rules.predicates[read].members() == Some(members);
    let clause = rules.clauses.iter().find(|clause| clause.body_predicates().any(reads_result))?;
    rules.predicates[clause.head.predicate].relation
}
