//! Compares every *item* of a program with its translation, in a state in which it fires. An item
//! is a rule, a fact, a lemma or an `assume never`.
//!
//! Runs of small instances miss a rule that needs a weight above 50, or a third round of an
//! election. So this part of the audit takes one relation at a time, and gives it arbitrary facts
//! of the relations that it reads. The reference evaluator applies its rules to them, the [step
//! encoding](crate::encoding) applies its clauses, and the results must be equal. The
//! states come from the [solver](super::firing), and from the simulated runs if no state from the
//! solver fires the item.
//!
//! A *copy* is a predicate of the step encoding that stands for a predicate of the program in one
//! state or step. The *actor* is the node that takes the step.

mod encoder;
mod reference;

use super::SimulatedInstance;
use super::evaluate::{ClauseEvaluator, Rows};
use super::firing::{CandidateStates, StateFinder};
use super::model::{EncodingModel, IndexedEncoding};
use super::states::TestState;
use crate::system::SymbolicSystem;
use crate::translate::{PredicateId, predicate_of};
use dedalus::program::{Fact, Program, RelationId, Rule};
use dedalus::source::Span;
use encoder::SubjectEncoder;
use reference::ReferenceRunner;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};

/// A state in which the rules of one relation lead to more facts is not compared.
const MAX_FACTS: usize = 200;

/// Only this many steps of each run are tried as states.
const MAX_STEPS: usize = 24;

/// The result of a comparison that has found no difference.
#[derive(Default)]
pub(super) struct RuleCoverage {
    /// The positions of the items that fire in no state that could be compared.
    pub unexamined: BTreeSet<Span>,
    /// For the rules with comparisons, facts whose values pass them.
    pub solutions: BTreeSet<BTreeSet<Fact>>,
}

/// Compares the items of a program with their translation.
///
/// # Errors
/// Returns a sentence about the first difference.
pub(super) fn examine(
    evaluator: ClauseEvaluator<'_>,
    system: &SymbolicSystem,
    simulated: &[SimulatedInstance],
    budget: &Budget,
) -> Result<RuleCoverage, String> {
    let mut encoder = SubjectEncoder::new(evaluator, system);
    let subjects = encoder.subjects();
    // Instances have further symbols, which the states from their runs may use.
    let scratch = simulated.first().map_or(evaluator.program, |instance| &instance.program).clone();
    let mut examiner = Examiner {
        evaluator,
        system,
        definitions: IndexedEncoding::new(encoder.encoding.rules),
        originals: encoder.given.into_iter().map(|(predicate, copy)| (copy, predicate)).collect(),
        reference: ReferenceRunner {
            program: evaluator.program,
            scratch,
            budget: Budget { max_facts: MAX_FACTS, ..budget.clone() },
        },
        compared: BTreeMap::new(),
    };

    let mut finder = StateFinder::new(evaluator, budget);
    let mut coverage = RuleCoverage::default();
    for subject in &subjects {
        examiner.compared.clear();
        for item in &subject.items {
            if budget.check().is_err() {
                coverage.unexamined.insert(item.rule.span);
                continue;
            }
            let candidates = finder.candidates(&item.rule);
            coverage.solutions.insert(candidates.solution.clone());
            let is_examined = examiner.examine_in_candidates(subject, item, candidates)?
                || examiner.examine_in_runs(subject, item, simulated)?;
            if !is_examined {
                coverage.unexamined.insert(item.rule.span);
            }
        }
    }
    Ok(coverage)
}

/// How the reference evaluator applies an item.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Usage {
    /// In each step of a node. This includes static facts.
    Node,
    /// On a snapshot. This includes lemmas and assumptions.
    Observer,
    /// Once after each step.
    History,
    /// As a fact of the step with this number.
    Fact(u64),
    /// As a fact of the first step that has a body.
    FactWithBody,
}

/// A rule or a fact of the program.
struct Item {
    rule: Rule,
    usage: Usage,
}

/// What items can do with a fact.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    /// It holds in the step or the snapshot.
    Holds,
    /// It is carried into the next step.
    Carried,
    /// It is sent. To the reference evaluator, setting or cancelling a timer and offering an input
    /// are messages too.
    Sent,
    /// It is given to the step with this number.
    Given(u64),
}

/// The facts of one relation for each effect, with their locations.
type Effects = BTreeMap<Effect, BTreeSet<Fact>>;

/// For each effect, the predicate of the encoding that has its rows, or `None` if it has no rows.
type EffectCopies = BTreeMap<Effect, Option<PredicateId>>;

/// The unit of comparison: all items with the same head, and their translation.
struct Subject {
    relation: RelationId,
    items: Vec<Item>,
    translation: Translation,
}

enum Translation {
    Relation(EffectCopies),
    /// For a lemma or an assumption: a predicate that has a row if the body has a match.
    Body(Option<PredicateId>),
}

/// The result of comparing a subject in one state. A difference is an error instead.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Comparison {
    Equal,
    /// The items or their translation cannot be evaluated on the state.
    Unknown,
}

struct Examiner<'e> {
    evaluator: ClauseEvaluator<'e>,
    system: &'e SymbolicSystem,
    definitions: IndexedEncoding,
    /// The predicate of each copy in [`SubjectEncoder::given`].
    originals: BTreeMap<PredicateId, PredicateId>,
    reference: ReferenceRunner<'e>,
    /// The results of [`Self::compare`] for the current subject, whose items often share states.
    compared: BTreeMap<TestState, Comparison>,
}

impl Examiner<'_> {
    /// Compares a subject in all states from the solver. Returns whether one of the compared states
    /// fires the item. If no state can fire it, any comparison counts.
    fn examine_in_candidates(
        &mut self,
        subject: &Subject,
        item: &Item,
        candidates: CandidateStates,
    ) -> Result<bool, String> {
        let mut is_examined = false;
        for state in candidates.states {
            let Some(state) = state.well_formed(self.evaluator) else { continue };
            let comparison = self.compare(subject, &state)?;
            if comparison == Comparison::Equal && !is_examined {
                is_examined = candidates.is_contradictory || self.fires(item, &state);
            }
        }
        Ok(is_examined)
    }

    /// Compares a subject in a step of a run that fires the item. Returns whether there is one.
    fn examine_in_runs(
        &mut self,
        subject: &Subject,
        item: &Item,
        simulated: &[SimulatedInstance],
    ) -> Result<bool, String> {
        for SimulatedInstance { program, traces } in simulated {
            for trace in traces {
                for index in 0..trace.steps.len().min(MAX_STEPS) {
                    let mut state = TestState::of_step(program, trace, index);
                    state.facts.retain(|fact| item.rule.reads().any(|read| read == fact.relation));
                    let Some(state) = state.well_formed(self.evaluator) else { continue };
                    if self.fires(item, &state)
                        && self.compare(subject, &state)? == Comparison::Equal
                    {
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    }

    /// Returns the program with the network of the state that the reference evaluator saw last.
    fn instance(&self) -> &Program {
        &self.reference.scratch
    }

    /// Whether an item on its own adds something to a state.
    fn fires(&mut self, item: &Item, state: &TestState) -> bool {
        let relation = item.rule.head.relation;
        let Some(effects) = self.reference.effects(relation, std::slice::from_ref(item), state)
        else {
            return false;
        };
        effects.iter().any(|(effect, facts)| match effect {
            Effect::Holds => !facts.is_subset(&state.facts),
            Effect::Carried | Effect::Sent | Effect::Given(_) => !facts.is_empty(),
        })
    }

    /// Evaluates the items and their translation on a state, and fails if they differ.
    fn compare(&mut self, subject: &Subject, state: &TestState) -> Result<Comparison, String> {
        if let Some(&comparison) = self.compared.get(state) {
            return Ok(comparison);
        }

        let expected = self.reference.effects(subject.relation, &subject.items, state);
        let comparison = match expected.and_then(|expected| self.agrees(subject, state, &expected))
        {
            None => Comparison::Unknown,
            Some(true) => Comparison::Equal,
            Some(false) => {
                let name = &self.instance().relation(subject.relation).name;
                let state = state.describe(self.instance());
                return Err(format!(
                    "it assumed that its axioms describe `{name}`, which is false {state}"
                ));
            }
        };
        self.compared.insert(state.clone(), comparison);
        Ok(comparison)
    }

    /// Returns whether the translation has the expected effects, or `None` if it cannot be
    /// evaluated.
    fn agrees(&self, subject: &Subject, state: &TestState, expected: &Effects) -> Option<bool> {
        let evaluator = self.evaluator;
        let given = |copy| self.given_rows(copy, subject, state);
        let constants = vec![(self.system.actor.clone(), state.actor)];
        let mut model = EncodingModel::new(&self.definitions, self.instance(), constants, &given);

        let copies = match &subject.translation {
            Translation::Body(copy) => {
                let has_match = !model.rows_of_copy(*copy)?.is_empty();
                let expects_match = !expected[&Effect::Holds].is_empty();
                return Some(has_match == expects_match);
            }
            Translation::Relation(copies) => copies,
        };

        let relation = subject.relation;
        let predicate = predicate_of(relation);
        let is_located = evaluator.rules[predicate].is_located;
        let has_addressee =
            self.instance().is_message(relation) || self.instance().is_timer(relation);
        let no_facts = BTreeSet::new();
        for effect in BTreeSet::from_iter(copies.keys().chain(expected.keys())) {
            let copy = copies.get(effect).copied().flatten();
            let mut rows = evaluator.aggregate(predicate, &model.rows_of_copy(copy)?)?;
            // Apart from what is sent, the copies of a step may have rows at other nodes, which
            // mean nothing.
            let is_sent = *effect == Effect::Sent && has_addressee;
            if is_located && !is_sent {
                rows.retain(|row| row[0] == state.actor);
            }

            let expected_facts = expected.get(effect).unwrap_or(&no_facts);
            if rows != evaluator.rows_among(predicate, expected_facts)? {
                return Some(false);
            }
        }
        Some(true)
    }

    /// Returns the rows that a state gives to a predicate of the encoding, or `None` if they have
    /// to be computed.
    fn given_rows(&self, copy: PredicateId, subject: &Subject, state: &TestState) -> Option<Rows> {
        let evaluator = self.evaluator;
        let Some(&original) = self.originals.get(&copy) else {
            // Static clauses read other relations directly, and not through a copy.
            let is_original = copy.index() < evaluator.rules.predicates.len();
            if is_original && evaluator.relation(copy)? != subject.relation {
                return evaluator.rows_among(copy, &state.facts);
            }
            return None;
        };
        if evaluator.relation(original).is_some() {
            return evaluator.rows_among(original, &state.facts);
        }

        // The only helpers that are given are the two about restarts.
        let holds = if evaluator.rules.restarts == Some(original) {
            state.restarts
        } else {
            state.has_restarted
        };
        Some(if holds { Rows::from([vec![state.actor]]) } else { Rows::new() })
    }
}
