//! Compares the incremental evaluator with the reference evaluator, on steps that follow each other
//! in any order.

use conform::incremental::{EvaluatedRules, FactSetStore, IncrementalEvaluator};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, When};
use machine::{SchedulingPolicy, run};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use semantics::budget::Budget;
use semantics::eval::naive::Naive;
use semantics::eval::{EvalError, LocalStep, StepResult};
use std::collections::BTreeSet;
use std::path::Path;
use support::load::Source;
use support::seeds;

/// The incremental evaluator of a node.
pub(super) struct Stepper<'p> {
    program: &'p Program,
    evaluator: IncrementalEvaluator<'p>,
    store: FactSetStore,
}

impl<'p> Stepper<'p> {
    pub(super) fn new(program: &'p Program, node: NodeId, max_facts: usize) -> Self {
        let budget = Budget { max_facts: 4 * max_facts + 1000, ..Budget::default() };
        Self::within(program, node, budget)
    }

    pub(super) fn within(program: &'p Program, node: NodeId, budget: Budget) -> Self {
        let watched = vec![true; program.relations.len()];
        Stepper {
            program,
            evaluator: IncrementalEvaluator::new(
                program,
                EvaluatedRules::Operational(node),
                watched,
                budget,
            ),
            store: FactSetStore::default(),
        }
    }

    pub(super) fn step(&mut self, input: &BTreeSet<Fact>) -> Result<StepResult, EvalError> {
        let mut builtin = self.program.static_facts(NodeId(0));
        builtin.retain(|fact| self.program.relation(fact.relation).builtin);
        let given = [self.store.set_of(input), self.store.set_of(&builtin)];
        let (found, store) = (self.evaluator.evaluate(&mut self.store, &given)?, &self.store);
        Ok(StepResult {
            derived: store
                .members(found.watched)
                .map(|fact| Fact { values: fact.values[1..].into(), ..*fact })
                .collect(),
            next: found.stored.iter().flat_map(|&set| store.members(set)).cloned().collect(),
            sent: self
                .evaluator
                .sent()
                .iter()
                .map(|&(node, id)| LocatedFact { node, fact: store.facts.get(id).clone() })
                .collect(),
        })
    }
}

/// The corpus has recursion through columns that merge, which the random programs lack.
#[test]
fn parts_of_the_steps_of_the_corpus_have_the_same_results() {
    let (mut files, mut compared) = (Vec::new(), 0);
    watershed::commands::test::collect_programs(Path::new("tests/corpus"), &mut files)
        .expect("the corpus can be read");
    for file in files {
        let Some((program, _)) = Source::file(&file).read().program else {
            continue;
        };
        let budget = Budget { max_transitions: 30, max_facts: 500, ..Budget::default() };
        let (mut random, mut naive) =
            (ChaCha8Rng::seed_from_u64(seeds::first()), Naive::within(&program, budget.clone()));
        let records = if program.nodes.is_empty() {
            Vec::new()
        } else {
            run(&program, SchedulingPolicy::Seeded(1), &budget).records
        };
        for node in program.node_ids() {
            let mut stepper = Stepper::new(&program, node, 500);
            for record in (0..12).filter_map(|_| records.choose(&mut random)).collect::<Vec<_>>() {
                let always = program
                    .facts
                    .iter()
                    .filter(|given| given.node == node && given.when == When::Always);
                let some = record
                    .derived
                    .iter()
                    .chain(always.map(|given| &given.fact))
                    .filter(|_| random.random_bool(0.7));
                let input: BTreeSet<Fact> = some.cloned().collect();
                let expected = naive.step(node, &input);
                if expected.as_ref().err().and_then(|error| error.bound()).is_none() {
                    assert_eq!(stepper.step(&input), expected, "{}: {input:?}", file.display());
                    compared += 1;
                }
            }
        }
    }
    assert!(compared > 5_000, "{compared}");
}
