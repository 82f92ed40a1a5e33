//! Chooses random runs, and keeps track of the rules that they cover.

use super::failure::Abort;
use super::script::{Script, Scripter};
use crate::check::vacuous::rules::protocol_rules;
use dedalus::program::{FaultKind, Program, RelationId, Rule};
use dedalus::source::Span;
use itertools::Itertools as _;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use semantics::budget::Budget;
use semantics::eval::naive::Naive;
use semantics::simulate::StepRecord;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The first runs are the best of this many times as many.
const CANDIDATES_PER_RUN: usize = 10;

/// More candidates than this rarely have a new shape.
const MAX_CANDIDATES: usize = 200;

/// The relations that have facts in a step, and its faults. This stands for a path through a
/// handler.
type Shape = (Vec<RelationId>, Vec<FaultKind>);

fn shape(step: &StepRecord) -> Shape {
    let relations = step.derived.iter().map(|fact| fact.relation).dedup();
    (relations.collect(), step.faults.iter().map(|fault| fault.kind()).collect())
}

/// Returns the seeds of `count` runs. Simulating the model is cheaper than running real code, so
/// the first ones are chosen to have steps of as many shapes as possible.
pub(super) fn seeds(
    scripter: &mut Scripter<'_>,
    seed: u64,
    count: usize,
) -> Result<impl Iterator<Item = u64> + use<>, Abort> {
    // JavaScript can represent these exactly.
    let mut generator = ChaCha8Rng::seed_from_u64(seed);
    let mut seeds = std::iter::repeat_with(move || u64::from(generator.random::<u32>()));

    let mut candidates = Vec::new();
    for seed in seeds.by_ref().take(count.saturating_mul(CANDIDATES_PER_RUN).min(MAX_CANDIDATES)) {
        scripter.forget();
        let run = scripter.event_loop(0).walk(seed);
        scripter.check_end(&run)?;
        candidates.push((seed, BTreeSet::from_iter(run.records.iter().map(shape))));
    }

    let mut chosen = Vec::new();
    while let Some(best) =
        candidates.iter().position_min_by_key(|(_, shapes)| Reverse(shapes.len()))
    {
        let (seed, covered) = candidates.remove(best);
        chosen.push(seed);
        for (_, shapes) in &mut candidates {
            shapes.retain(|shape| !covered.contains(shape));
        }
    }
    Ok(chosen.into_iter().chain(seeds).take(count))
}

/// The rules of the model that have not fired in any step which the real system has followed.
pub(super) struct Coverage<'p> {
    evaluator: Naive<'p>,
    pub rule_count: usize,
    uncovered: Vec<&'p Rule>,
}

impl<'p> Coverage<'p> {
    pub(super) fn new(program: &'p Program, budget: &Budget) -> Self {
        let uncovered = protocol_rules(program);
        Coverage {
            evaluator: Naive::within(program, budget.clone()),
            rule_count: uncovered.len(),
            uncovered,
        }
    }

    /// Adds the first `count` handlers of a script.
    pub(super) fn add(&mut self, script: &Script, count: usize) {
        let program = self.evaluator.program();
        for step in script.handlers.iter().take(count).flat_map(|handler| script.steps_of(handler))
        {
            self.uncovered.retain(|rule| {
                // An offer counts only if it is taken.
                if program.input_rule(rule.head.relation).is_some() {
                    return step
                        .input
                        .as_ref()
                        .is_none_or(|offer| offer.relation != rule.head.relation);
                }
                self.evaluator.fires(rule, step.node, &step.derived) != Ok(true)
            });
        }
    }

    pub(super) fn uncovered(&self) -> Vec<Span> {
        self.uncovered.iter().map(|rule| rule.span).sorted().collect()
    }
}
