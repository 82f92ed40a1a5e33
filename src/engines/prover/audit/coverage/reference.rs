//! The trusted side of the [comparison](super), which applies a few items of a program to a test
//! state with the reference evaluator.
//!
//! An *item* is a rule, a fact, a lemma or an `assume never`, and the *actor* is the node that
//! takes a step in the test state.

use super::{Effect, Effects, Item, Usage};
use crate::audit::states::{TestState, without_location};
use dedalus::program::{Fact, Feature, Program, RelationId, Rule};
use semantics::budget::Budget;
use semantics::eval::LocalStep as _;
use semantics::eval::naive::{Naive, of_relation};
use semantics::snapshot::{Snapshot, VisibleNodes, located};
use std::collections::BTreeSet;

/// Runs the reference evaluator. Each method returns `None` after a runtime error or at a limit.
pub(super) struct ReferenceRunner<'r> {
    pub program: &'r Program,
    /// A copy of the program, whose network and rules are replaced for each evaluation.
    pub scratch: Program,
    pub budget: Budget,
}

impl ReferenceRunner<'_> {
    /// Returns what some items of a relation do in a state.
    pub(super) fn effects(
        &mut self,
        relation: RelationId,
        items: &[Item],
        state: &TestState,
    ) -> Option<Effects> {
        let program = self.program;
        self.scratch.nodes = state.nodes.iter().copied().collect();
        let mut effects = self.given_facts(items, state)?;

        if program.is_history(relation) {
            let history = self.history_after(rules_for(items, Usage::History), state)?;
            effects.insert(Effect::Holds, history);
        } else if program.relation(relation).observer {
            // A static fact of an observer relation is part of the snapshot.
            let static_facts = self.evaluate_facts(rules_for(items, Usage::Node), state)?;
            let snapshot = &state.facts | &static_facts;
            let observed = self.observe(rules_for(items, Usage::Observer), &snapshot)?;
            effects.insert(Effect::Holds, observed);
        } else {
            let can_restart = program.has(Feature::Restarts);
            let mut input = state.local_facts(program);
            if program.relation(relation).normalised {
                let static_facts = effects.remove(&Effect::Given(1)).unwrap_or_default();
                input.extend(static_facts.iter().map(without_location));
            }
            let is_reinitialized =
                can_restart && state.has_restarted && program.reinitializes_on_restart(relation);
            if is_reinitialized && let Some(initial_facts) = effects.get(&Effect::Given(1)) {
                input.extend(initial_facts.iter().map(without_location));
            }

            effects.extend(self.step(rules_for(items, Usage::Node), state, &input)?);
            if can_restart && state.restarts && !program.is_durable(relation) {
                effects.remove(&Effect::Carried);
            }
        }

        // Drop the facts of other relations, and merge the values of a lattice column.
        for facts in effects.values_mut() {
            *facts = program.join_cells(of_relation(facts, relation)).into_iter().collect();
        }
        Some(effects)
    }

    /// Returns the facts that items give to numbered steps of the actor.
    fn given_facts(&mut self, items: &[Item], state: &TestState) -> Option<Effects> {
        let mut effects = Effects::new();
        for Item { rule, usage } in items {
            let (step, mut facts) = match *usage {
                Usage::Fact(step) => (step, self.evaluate_facts(vec![rule.clone()], state)?),
                Usage::FactWithBody => {
                    let mut inputs = state.facts.clone();
                    inputs.retain(|fact| fact.relation != rule.head.relation);
                    (1, self.observe(vec![rule.clone()], &inputs)?)
                }
                Usage::Node | Usage::Observer | Usage::History => continue,
            };
            facts.retain(|fact| {
                fact.relation == rule.head.relation && fact.values[0] == state.actor
            });
            effects.entry(Effect::Given(step)).or_default().extend(facts);
        }
        Some(effects)
    }

    /// Returns what holds at the actor if it has nothing but these facts, written as rules, and the
    /// sizes of roles that they read.
    fn evaluate_facts(&mut self, facts: Vec<Rule>, state: &TestState) -> Option<BTreeSet<Fact>> {
        let mut sizes = state.local_facts(self.program);
        sizes.retain(|size| facts.iter().flat_map(Rule::reads).any(|read| read == size.relation));
        self.step(facts, state, &sizes)?.remove(&Effect::Holds)
    }

    /// Evaluates a step of the actor with these rules alone.
    fn step(
        &mut self,
        rules: Vec<Rule>,
        state: &TestState,
        input: &BTreeSet<Fact>,
    ) -> Option<Effects> {
        self.scratch.rules = rules;
        let program = &self.scratch;
        let actor = program.node_of(state.actor)?;
        let result = Naive::within(program, self.budget.clone()).step(actor, input).ok()?;

        let at_actor = |facts: &BTreeSet<Fact>| {
            facts.iter().map(|fact| located(program, actor, fact)).collect()
        };
        let sent = result
            .sent
            .iter()
            .map(|message| located(program, message.node, &message.fact))
            .collect();
        Some(Effects::from([
            (Effect::Holds, at_actor(&result.derived)),
            (Effect::Carried, at_actor(&result.next)),
            (Effect::Sent, sent),
        ]))
    }

    /// Returns some facts together with what these observer rules derive from them.
    fn observe(&mut self, rules: Vec<Rule>, facts: &BTreeSet<Fact>) -> Option<BTreeSet<Fact>> {
        self.scratch.observers = rules;
        let nothing = BTreeSet::new();
        let node_count = self.scratch.nodes.len();
        // The facts are passed as history, which alone accepts any relation at any location.
        let snapshot = Snapshot {
            latest: vec![Some(&nothing); node_count],
            crashed: vec![false; node_count],
            history: facts,
        };
        let mut naive = Naive::within(&self.scratch, self.budget.clone());
        snapshot.facts(&mut naive, VisibleNodes::All).ok()?
    }

    /// Returns the history after these history rules have seen the step of the actor.
    fn history_after(&mut self, rules: Vec<Rule>, state: &TestState) -> Option<BTreeSet<Fact>> {
        self.scratch.observers = rules;
        let program = &self.scratch;
        let local = state.local_facts(program);
        let mut history = state.facts.clone();
        history.retain(|fact| program.relation(fact.relation).observer);

        let node_count = program.nodes.len();
        let snapshot = Snapshot {
            latest: vec![Some(&local); node_count],
            crashed: vec![false; node_count],
            history: &history,
        };
        let mut naive = Naive::within(program, self.budget.clone());
        snapshot.history_after(&mut naive, program.node_of(state.actor)?).ok()
    }
}

fn rules_for(items: &[Item], usage: Usage) -> Vec<Rule> {
    items.iter().filter(|item| item.usage == usage).map(|item| item.rule.clone()).collect()
}
