//! Matches [noted facts](super) against the triggers of axioms. A fact is *noted* once the round
//! has found it relevant, and a *multi-pattern* is a list of triggers that must all match.
//!
//! As in semi-naive evaluation of Datalog, each new fact is matched against one pattern of a
//! multi-pattern, and joined with the facts so far for the other patterns. Two terms count as equal
//! if they have the same value in the model.

use super::ModelFact;
use super::evaluation::{FALSE, TRUE};
use super::{
    Action, Binding, BoundTerm, FactIndex, InstantiationRound, NO_VARIABLES, TriggeredInstance,
};
use crate::instantiation::arena::{InternedHead, TermRef};
use crate::instantiation::compile::{CompiledAxiom, FlatPattern, PatternArgument, TriggerKind};
use crate::instantiation::table::Watch;

const SCANNED_FACTS_PER_WORK_UNIT: usize = 32;
const JOINED_FACTS_PER_WORK_UNIT: usize = 2;

impl InstantiationRound<'_> {
    /// Schedules the instances that a fact triggers through patterns of this kind.
    pub(super) fn match_fact(&mut self, fact: FactIndex, kind: TriggerKind) {
        if kind == TriggerKind::Asked {
            // A fact is in the queue twice if it was asked about again at a lower cost.
            if self.facts[fact].is_explained {
                return;
            }
            self.facts[fact].is_explained = true;
        }

        let term = self.origins[fact].term;
        let InternedHead::Function(function) = self.table.arena.head(term) else { return };
        let watches = self.table.watches(function, kind);
        if watches.is_empty() {
            return;
        }

        self.joinable.entry((function, kind)).or_default().push(fact);
        for watch in watches {
            self.match_multi_pattern(watch, fact);
        }
    }

    /// Finds the matches of a multi-pattern in which the watched pattern matches `fact`.
    fn match_multi_pattern(&mut self, watch: Watch, fact: FactIndex) {
        let axiom = &self.table.axioms[watch.axiom];
        let patterns = axiom.multi_patterns[watch.multi_pattern].clone();
        let has_facts =
            |pattern: &FlatPattern| self.joinable.contains_key(&(pattern.function, pattern.kind));
        if !patterns.iter().all(has_facts) {
            return;
        }

        let mut binding = vec![None; axiom.slot_count];
        if self.unify(&patterns[watch.position], fact, &mut binding) {
            let before = &patterns[..watch.position];
            let after = &patterns[watch.position + 1..];
            let remaining: Vec<&FlatPattern> = before.iter().chain(after).collect();
            self.join(watch.axiom, &remaining, &binding, &mut vec![fact]);
        }
    }

    /// Extends a binding so that a pattern matches a fact. Returns `false` if that is impossible,
    /// in which case the binding must be discarded.
    fn unify(&mut self, pattern: &FlatPattern, fact: FactIndex, binding: &mut Binding) -> bool {
        let term = self.origins[fact].term;
        if let Some(slot) = pattern.result_slot {
            let result = BoundTerm { term, value: self.facts[fact].value };
            if !unify_slot(&mut binding[slot], result) {
                return false;
            }
        }

        for (index, argument) in pattern.arguments.iter().enumerate() {
            let value = self.facts[fact].arguments[index];
            let is_match = match *argument {
                PatternArgument::Slot(slot) => {
                    let part = self.table.arena.parts(term)[index];
                    unify_slot(&mut binding[slot], BoundTerm { term: part, value })
                }
                PatternArgument::Ground(expected) => {
                    self.noted_value(expected, NO_VARIABLES) == Some(value)
                }
            };
            if !is_match {
                return false;
            }
        }
        true
    }

    /// Extends a partial match in all ways to the remaining `patterns`. `matched` has its facts.
    fn join(
        &mut self,
        axiom: usize,
        patterns: &[&FlatPattern],
        binding: &Binding,
        matched: &mut Vec<FactIndex>,
    ) {
        let Some((&pattern, remaining)) = patterns.split_first() else {
            self.schedule_instance(axiom, binding, matched);
            return;
        };

        let scanned = &self.joinable[&(pattern.function, pattern.kind)];
        let candidates: Vec<FactIndex> = scanned
            .iter()
            .copied()
            .filter(|&fact| agrees_with_bound_slots(pattern, &self.facts[fact], binding))
            .collect();
        self.table.work += (scanned.len() / SCANNED_FACTS_PER_WORK_UNIT) as u64;
        self.table.work += (candidates.len() / JOINED_FACTS_PER_WORK_UNIT) as u64;

        for fact in candidates {
            if !self.has_work_left() {
                break;
            }
            let mut extended = binding.to_vec();
            if self.unify(pattern, fact, &mut extended) {
                matched.push(fact);
                self.join(axiom, remaining, &extended, matched);
                matched.pop();
            }
        }
    }

    /// Schedules the instance for a complete match, unless it has nothing to add.
    fn schedule_instance(&mut self, axiom: usize, binding: &Binding, matched: &[FactIndex]) {
        let CompiledAxiom {
            variable_count,
            premise,
            conclusion,
            symmetric,
            cost,
            asks_for_causes,
            ..
        } = self.table.axioms[axiom];
        let terms: Vec<TermRef> =
            binding[..variable_count].iter().flatten().map(|bound| bound.term).collect();
        self.table.work += 1;

        // Swapping these two variables gives an equivalent instance, so one order is enough.
        if symmetric.is_some_and(|[first, second]| terms[first] >= terms[second]) {
            return;
        }
        // A true conclusion is still of interest if it leads to further causes.
        if !asks_for_causes && self.noted_value(conclusion, binding) == Some(TRUE) {
            return;
        }
        let premise_value = self.noted_value(premise, binding);
        if premise_value == Some(FALSE) {
            self.ask_about_blocker(premise, binding);
            return;
        }
        // An instance that contradicts the noted facts adds no new ones, so it need not wait.
        let is_conflict = cost > 0
            && self.stride.reuses_witnesses
            && premise_value == Some(TRUE)
            && self.noted_value(conclusion, binding) == Some(FALSE);
        let cost = if is_conflict { 0 } else { cost };

        let instance = self.table.instantiate(axiom, &terms);
        if self.table.instances[instance].scheduled_in != Some(self.number) {
            self.table.instances[instance].scheduled_in = Some(self.number);
            let triggered = TriggeredInstance { instance, matched: matched.into() };
            self.schedule(cost, Action::TryInstance(triggered));
        }
    }
}

/// Binds a slot if it is free, and returns whether it now has the value of `candidate`.
fn unify_slot(slot: &mut Option<BoundTerm>, candidate: BoundTerm) -> bool {
    let bound = slot.get_or_insert(candidate);
    bound.value == candidate.value
}

/// A cheap test that rules out most facts before the binding is copied.
fn agrees_with_bound_slots(pattern: &FlatPattern, fact: &ModelFact, binding: &Binding) -> bool {
    let agrees = |slot: usize, value| binding[slot].is_none_or(|bound| bound.value == value);
    pattern.result_slot.is_none_or(|slot| agrees(slot, fact.value))
        && pattern.arguments.iter().zip(&*fact.arguments).all(
            |(argument, &value)| match *argument {
                PatternArgument::Slot(slot) => agrees(slot, value),
                PatternArgument::Ground(_) => true,
            },
        )
}
