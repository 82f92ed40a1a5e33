//! Collects fair runs in which to look for races: first the runs of the answer, then simulated ones. These are runs in
//! rounds, runs in which each message arrives last or first, and runs with random deliveries.

use dedalus::program::{LocatedFact, Program};
use semantics::LassoRun;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use witness::hold::{Apart, Held, Holding};
use witness::run::{Chooser, End, Random, Rounds, interact};

/// The maximum number of messages that arrive first or last.
const MESSAGES: usize = 24;

/// The number of runs with random deliveries.
const SEEDS: u64 = 24;

/// The maximum number of steps of a run.
pub const STEPS: usize = 1 << 10;

/// The maximum number of facts to derive and send while runs are collected. Each rule counts as one more fact in each
/// step.
const WORK: usize = 1 << 15;

/// Returns the work of a run: its facts, and one more for each rule in each step.
pub fn cost(program: &Program, records: &[semantics::StepRecord]) -> usize {
    let facts: usize = records.iter().map(|record| record.derived.len() + record.sent.len()).sum();
    facts + records.len() * (1 + program.rules.len())
}

/// Returns the budget for one of many runs.
pub fn short(budget: &Budget) -> Budget {
    Budget {
        max_states: budget.max_states.min(STEPS),
        max_transitions: budget.max_transitions.min(STEPS),
        ..budget.clone()
    }
}

/// Returns the runs `known`, and then other runs, short ones first. No run occurs twice.
pub fn pool(program: &Program, known: &[LassoRun], budget: &Budget) -> Vec<LassoRun> {
    let budget = short(budget);
    let mut left = WORK;
    let mut found: Vec<LassoRun> = Vec::new();
    let mut sent: BTreeSet<LocatedFact> = BTreeSet::new();
    let mut take = |chooser: &mut dyn Chooser, sent: Option<&mut BTreeSet<LocatedFact>>| {
        if left == 0 || budget.check().is_err() {
            return 0;
        }
        let run = interact(program, chooser, &budget);
        left = left.saturating_sub(cost(program, &run.records).max(1));
        if let Some(sent) = sent {
            sent.extend(run.records.iter().flat_map(|record| record.sent.iter().cloned()));
        }
        let steps = run.records.len();
        if let End::Closed(lasso) = run.end {
            found.push(lasso);
        }
        steps
    };
    let rounds = take(&mut Rounds::default(), Some(&mut sent)) / program.nodes.len().max(1) + 2;
    take(&mut Apart(Rounds::default()), Some(&mut sent));
    for message in sent.into_iter().take(MESSAGES) {
        for held in [Held::This(message.clone()), Held::Others(message)] {
            take(&mut Holding::new(program, &held, rounds), None);
        }
    }
    for seed in 1..=SEEDS {
        let random = Random::new(program, seed);
        if seed % 2 == 0 {
            take(&mut Apart(random), None);
        } else {
            take(&mut { random }, None);
        }
    }
    found.sort_by_key(|run| run.records.len());
    let mut all: Vec<LassoRun> = known.to_vec();
    for run in found {
        if all.iter().all(|other| other.records != run.records || other.stem != run.stem) {
            all.push(run);
        }
    }
    all
}
