//! Simulates single runs, because two of them may have different outcomes, or one may violate a property.
//!
//! A large search may never end, although two runs are enough to show that the program is diffluent. For example, any
//! of forty writes to a register may arrive last. So runs are simulated once a search is large, and again if a limit
//! has cut it. The reference evaluator simulates them in this order:
//!
//! - in rounds,
//! - with each message in turn arriving last, and then first,
//! - with random deliveries.
//!
//! Each run ends in rounds that repeat forever. In some runs, a round delivers everything at once, in others one
//! message per step.
//!
//! These runs prove `diffluent` and `violated` like any other runs. If all of them agree, this proves nothing, and the
//! answer does not use it.
//!
//! The work is measured in facts and not in time. So the same program always gets the same runs, unless time runs out.

use super::{Method, Request, Technique, Turn};
use crate::knowledge::{Counterexample as _, Divergence, Knowledge, Model, Status};
use crate::plan::Until;
use crate::problem::Goals;
use crate::simplify::choice::{compared, differences};
use crate::simplify::relevant::relevant;
use dedalus::program::{Feature, LocatedFact, Program};
use dedalus::schedule::Schedule;
use semantics::StepRecord;
use semantics::budget::{Bound, Budget};
use semantics::violation::{may_violate, violating_part};
use std::collections::{BTreeMap, BTreeSet};
use witness::hold::{Apart, Held, Holding};
use witness::run::{End, Policy, Random, Rounds, Run, interact, run};

/// The method.
pub const METHOD: Technique =
    Technique { name: "sampling", supports, covers_all_instances: false, create: || Box::<Sampling>::default() };

/// The reference evaluator takes only steps that the restrictions allow. The runs have no faults, so any limit allows them.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | History | SeenCrashes | Reachable => true,
    }
}

/// The maximum number of facts that the runs may derive and send in one batch. Each rule counts as one more fact in
/// each step.
pub const WORK: usize = 1 << 16;

/// The maximum number of messages that arrive first or last.
const MESSAGES: usize = 1 << 7;

/// The maximum number of steps of a run.
const STEPS: usize = 1 << 12;

#[derive(Default)]
struct Sampling {
    /// The goals that were open at the first turn, and the runs for them.
    sampler: Option<(Goals, RunSampler)>,
    batches: usize,
}

impl Method for Sampling {
    fn is_due(&self, request: &Request<'_>) -> bool {
        let waits = only_prepares(request) && self.sampler.is_some();
        request.turn.batches() > self.batches && !waits && request.open_goals().count() > 0
    }

    fn advance(&mut self, request: &Request<'_>) -> Knowledge {
        let program = &*request.problem.program;
        let (goals, sampler) = self.sampler.get_or_insert_with(|| {
            let goals = request.open_goals();
            let narrowed = goals.program(program);
            let sampled = relevant(&narrowed).unwrap_or_else(|| compared(&narrowed));
            (goals, RunSampler::new(sampled, request.budget))
        });
        let mut found = Knowledge::default();
        let work = if only_prepares(request) { WORK / 16 } else { WORK };
        while self.batches < request.turn.batches() {
            sampler.sample(work);
            found = goals.widen(program, sampler.knowledge(program));
            if only_prepares(request) {
                break;
            }
            self.batches += 1;
            let ends = matches!(request.plan.until, Until::Refuted | Until::Violated) && found.has_violation();
            if ends || request.open_goals().iter().all(|goal| found.status(goal).fails()) {
                break;
            }
        }
        found
    }
}

/// Runs cannot end a search for all models, so they matter only after a limit. A few beside it serve an interrupt.
fn only_prepares(request: &Request<'_>) -> bool {
    request.plan.search.every_model && !matches!(request.turn, Turn::Last(_))
}

/// Simulates runs, and collects their outcomes.
#[derive(Debug)]
pub struct RunSampler {
    program: Program,
    budget: Budget,
    /// The number of steps that may still be taken. The limits on states and transitions apply to all runs together.
    steps: usize,
    /// The messages to delay in the next runs, in reverse order.
    held: Vec<Held>,
    /// The number of rounds in which they are delayed. It is slightly more than a run in rounds takes to repeat itself.
    rounds: usize,
    /// The seed of the last random run.
    seed: u64,
    taken: usize,
    /// For each ultimate model, a shortest schedule so far.
    models: BTreeMap<Model, Schedule>,
    /// For each property, a run that violates it.
    violations: Vec<Status<Schedule>>,
}

impl RunSampler {
    /// Creates a sampler without runs.
    pub fn new(program: Program, budget: &Budget) -> Self {
        let steps = budget.max_states.min(budget.max_transitions);
        let budget = Budget { max_states: STEPS, ..budget.clone() };
        RunSampler {
            violations: vec![Status::Open; program.properties.len()],
            program,
            budget,
            steps,
            held: Vec::new(),
            rounds: 0,
            seed: 0,
            taken: 0,
            models: BTreeMap::new(),
        }
    }

    /// Simulates runs until `work` is used up, or until time, memory or the number of steps reaches a limit.
    pub fn sample(&mut self, work: usize) {
        let mut left = work;
        while left > 0 && self.steps > 0 && self.budget.check().is_ok() {
            self.budget.max_transitions = self.steps.min(STEPS);
            let taken = self.next();
            self.steps = self.steps.saturating_sub(taken.records.len().max(1));
            if let End::Stopped(Bound::Facts) = taken.end {
                // Such a step takes the most work and shows the least, and other runs would reach it, too.
                self.steps = 0;
            }
            let cost = |record: &StepRecord| record.derived.len() + record.sent.len();
            let facts: usize = taken.records.iter().map(cost).sum();
            left = left.saturating_sub(facts + taken.records.len() * (1 + self.program.rules.len()));
            self.admit(taken);
        }
    }

    /// The ultimate models of the runs, each with a shortest schedule so far.
    pub fn models(&self) -> impl Iterator<Item = (&Model, &Schedule)> {
        self.models.iter()
    }

    fn next(&mut self) -> Run {
        self.taken += 1;
        if self.taken == 1 {
            let rounds = run(&self.program, Policy::Fifo, &self.budget);
            self.rounds = rounds.records.len() / self.program.nodes.len().max(1) + 2;
            let sent: BTreeSet<&LocatedFact> = rounds.records.iter().flat_map(|record| &record.sent).collect();
            let messages = sent.into_iter().take(MESSAGES);
            self.held =
                messages.flat_map(|message| [Held::This(message.clone()), Held::Others(message.clone())]).collect();
            self.held.reverse();
            return rounds;
        }
        if self.taken == 2 {
            return interact(&self.program, &mut Apart(Rounds), &self.budget);
        }
        if let Some(held) = self.held.pop() {
            return interact(&self.program, &mut Holding::new(&self.program, &held, self.rounds), &self.budget);
        }
        self.seed += 1;
        let random = Random::new(&self.program, self.seed);
        if self.seed.is_multiple_of(2) {
            interact(&self.program, &mut Apart(random), &self.budget)
        } else {
            interact(&self.program, &mut { random }, &self.budget)
        }
    }

    fn admit(&mut self, taken: Run) {
        for (property, status) in self.program.properties.iter().zip(&mut self.violations) {
            if status.is_open() && may_violate(&self.program, &taken.records, property) {
                let part = violating_part(&self.program, &taken.schedule, property, &self.budget);
                *status = part.ok().flatten().map_or(Status::Open, Status::Fails);
            }
        }
        // Only runs with the same inputs are compared.
        let has_inputs = taken.schedule.steps().any(|step| step.input.is_some());
        if let (End::Closed(lasso), false) = (taken.end, has_inputs) {
            let known =
                self.models.entry(lasso.ultimate_model(&self.program)).or_insert_with(|| taken.schedule.clone());
            if taken.schedule.length() < known.length() {
                *known = taken.schedule;
            }
        }
    }

    /// Returns what the runs show about the goals of `asked`. The sampled program is a part of it, or compares its
    /// choices too.
    fn knowledge(&self, asked: &Program) -> Knowledge {
        let violations = Knowledge { properties: self.violations.clone(), ..Knowledge::default() };
        if !asked.choices.is_empty() {
            let (contested, pair) = differences(asked, self.models.keys());
            let runs = |(fact, holds, lacks)| Divergence {
                fact,
                holds: self.models[holds].clone(),
                lacks: self.models[lacks].clone(),
            };
            return Knowledge { outcome: pair.map(runs).map_or(Status::Open, Status::Fails), contested, ..violations };
        }
        // If a column merges, a fact also holds in a model with a greater value.
        let holds = |fact: &LocatedFact, model: &Model| {
            let is_above = |other: &LocatedFact| other.node == fact.node && asked.is_below(&fact.fact, &other.fact);
            model.contains(fact) || (asked.merges() && model.iter().any(is_above))
        };
        let is_contested = |fact: &&LocatedFact| !self.models.keys().all(|model| holds(fact, model));
        let contested: BTreeSet<LocatedFact> = self.models.keys().flatten().filter(is_contested).cloned().collect();
        let Some(divergence) = contested.iter().filter_map(|fact| self.divergence(fact)).min_by_key(Divergence::length)
        else {
            return violations;
        };
        Knowledge {
            outcome: Status::Fails(divergence),
            contested: contested.into_iter().collect(),
            models: self.models.keys().cloned().collect(),
            models_found: self.models.len(),
            ..violations
        }
    }

    /// Returns the shortest two runs that differ in a fact.
    fn divergence(&self, fact: &LocatedFact) -> Option<Divergence> {
        let shortest = |holds: bool| {
            let runs = self.models.iter().filter(|(model, _)| model.contains(fact) == holds);
            runs.map(|(_, schedule)| schedule).min_by_key(|schedule| schedule.length()).cloned()
        };
        Some(Divergence { fact: fact.clone(), holds: shortest(true)?, lacks: shortest(false)? })
    }
}
