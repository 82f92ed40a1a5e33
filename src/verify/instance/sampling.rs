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

use crate::instance::{Divergence, Findings, Invariant};
use dedalus::program::{LocatedFact, Program, PropertyKind};
use dedalus::schedule::Schedule;
use engine::directed::reach;
use semantics::budget::{Bound, Budget};
use semantics::violation::check_violation;
use std::collections::{BTreeMap, BTreeSet};
use witness::hold::{Apart, Held, Holding};
use witness::run::{End, Policy, Random, Rounds, Run, interact, run};

/// The maximum number of facts that the runs may derive and send in one batch. Each rule counts as one more fact in
/// each step.
pub const WORK: usize = 1 << 16;

/// The maximum number of messages that arrive first or last.
const MESSAGES: usize = 1 << 7;

/// The maximum number of states in the first directed search for violations.
const RATED: usize = 1 << 11;

/// The maximum number of steps of a run.
const STEPS: usize = 1 << 12;

/// Simulates runs, and collects their outcomes.
#[derive(Debug)]
pub struct RunSampler<'p> {
    program: &'p Program,
    budget: Budget,
    /// The number of steps that may still be taken. The limits on states and transitions apply to all runs together.
    steps: usize,
    /// The messages to delay in the next runs, in reverse order.
    held: Vec<Held>,
    /// The number of rounds in which they are delayed. It is slightly more than a run in rounds takes to repeat itself.
    rounds: usize,
    /// The seed of the last random run.
    seed: u64,
    /// The maximum number of states in the next directed search.
    rated: usize,
    taken: usize,
    /// For each ultimate model, a shortest schedule so far.
    models: BTreeMap<BTreeSet<LocatedFact>, Schedule>,
    /// For each property, a run that violates it.
    violations: Vec<Option<Schedule>>,
}

impl<'p> RunSampler<'p> {
    /// Creates a sampler without runs.
    pub fn new(program: &'p Program, budget: &Budget) -> Self {
        let steps = budget.max_states.min(budget.max_transitions);
        let budget = Budget { max_states: STEPS, checkpoints: None, ..budget.clone() };
        RunSampler {
            program,
            budget,
            steps,
            held: Vec::new(),
            rounds: 0,
            seed: 0,
            rated: RATED,
            taken: 0,
            models: BTreeMap::new(),
            violations: vec![None; program.properties.len()],
        }
    }

    /// Simulates up to `batches` batches of runs, each with `work` facts. Meanwhile, a directed search looks for a
    /// violation of each `never` property, on a second thread if there is one.
    ///
    /// Callers request a batch whenever their own search has doubled. So each batch makes the directed search longer.
    pub fn sample(&mut self, batches: usize, work: usize) {
        let (program, budget, mut rated) = (self.program, self.budget.clone(), 0);
        // A directed search repeats all shorter ones, so only the longest is needed.
        for _ in 0..batches {
            (rated, self.rated) = (self.rated, self.rated + self.rated / 2);
        }
        let mut directed = self.violations.clone();
        let mut search = || {
            for (property, found) in program.properties.iter().zip(&mut directed) {
                if batches > 0 && found.is_none() && property.kind == PropertyKind::Never {
                    let is_real = |schedule: &Schedule| check_violation(program, schedule, property, &budget).is_ok();
                    *found = reach(program, property.relation, rated, &is_real, &budget);
                }
            }
        };
        let mut simulate = || {
            for _ in 0..batches {
                self.simulate(work);
                if self.is_done() {
                    break;
                }
            }
        };
        budget.threads.share::<&mut (dyn FnMut() + Send)>(&mut [&mut search, &mut simulate], |_, task| task());
        for (known, found) in self.violations.iter_mut().zip(directed) {
            *known = found.or(known.take());
        }
    }

    /// Simulates runs until `work` is used up, or until time, memory or the number of steps reaches a limit.
    fn simulate(&mut self, work: usize) {
        let mut left = work;
        while left > 0 && self.steps > 0 && self.budget.check().is_ok() {
            self.budget.max_transitions = self.steps.min(STEPS);
            let taken = self.next();
            self.steps = self.steps.saturating_sub(taken.records.len().max(1));
            if let End::Stopped(Bound::Facts) = taken.end {
                // Such a step takes the most work and shows the least, and other runs would reach it, too.
                self.steps = 0;
            }
            let cost = |record: &semantics::StepRecord| record.derived.len() + record.sent.len();
            let facts: usize = taken.records.iter().map(cost).sum();
            left = left.saturating_sub(facts + taken.records.len() * (1 + self.program.rules.len()));
            self.admit(taken);
        }
    }

    /// Whether two of the runs have different outcomes.
    pub fn differs(&self) -> bool {
        self.models.len() > 1
    }

    /// Whether some run violates each property. This is also true if there are no properties.
    pub fn violates_all(&self) -> bool {
        self.violations.iter().all(Option::is_some)
    }

    /// Whether further runs can show nothing new.
    pub fn is_done(&self) -> bool {
        self.differs() && self.violates_all()
    }

    /// The ultimate models of the runs, each with a shortest schedule so far.
    pub fn models(&self) -> impl Iterator<Item = (&BTreeSet<LocatedFact>, &Schedule)> {
        self.models.iter()
    }

    fn next(&mut self) -> Run {
        self.taken += 1;
        if self.taken == 1 {
            let rounds = run(self.program, Policy::Fifo, &self.budget);
            self.rounds = rounds.records.len() / self.program.nodes.len().max(1) + 2;
            let sent: BTreeSet<&LocatedFact> = rounds.records.iter().flat_map(|record| &record.sent).collect();
            let messages = sent.into_iter().take(MESSAGES);
            self.held =
                messages.flat_map(|message| [Held::This(message.clone()), Held::Others(message.clone())]).collect();
            self.held.reverse();
            return rounds;
        }
        if self.taken == 2 {
            return interact(self.program, &mut Apart(Rounds), &self.budget);
        }
        if let Some(held) = self.held.pop() {
            return interact(self.program, &mut Holding::new(self.program, &held, self.rounds), &self.budget);
        }
        self.seed += 1;
        let random = Random::new(self.program, self.seed);
        if self.seed.is_multiple_of(2) {
            interact(self.program, &mut Apart(random), &self.budget)
        } else {
            interact(self.program, &mut { random }, &self.budget)
        }
    }

    fn admit(&mut self, taken: Run) {
        for (number, property) in self.program.properties.iter().enumerate() {
            if self.violations[number].is_some() {
                continue;
            }
            let holds =
                |record: &semantics::StepRecord| record.derived.iter().any(|fact| fact.relation == property.relation);
            let schedule = if property.kind.is_eventual() {
                taken.schedule.clone()
            } else {
                let Some(last) = taken.records.iter().position(holds) else { continue };
                let stem = taken.records[..=last].iter().map(|record| record.scheduled()).collect();
                Schedule { stem, cycle: Vec::new() }
            };
            if check_violation(self.program, &schedule, property, &self.budget).is_ok() {
                self.violations[number] = Some(schedule);
            }
        }
        if let End::Closed(lasso) = taken.end {
            let length = |schedule: &Schedule| schedule.stem.len() + schedule.cycle.len();
            let known = self.models.entry(lasso.ultimate_model(self.program)).or_insert_with(|| taken.schedule.clone());
            if length(&taken.schedule) < length(known) {
                *known = taken.schedule;
            }
        }
    }

    /// Adds the results of the runs to the findings of a search.
    ///
    /// # Panics
    /// Panics if a run contradicts the search. That is an internal error.
    pub fn tell(mut self, findings: &mut Findings, max_models: usize) {
        for (known, found) in findings.invariants.iter_mut().zip(self.violations.drain(..)) {
            if let (Invariant::Unknown, Some(schedule)) = (&*known, found) {
                *known = Invariant::Violated(schedule);
            }
        }
        if self.models.len() < 2 || (findings.models_complete && findings.divergence.is_some()) {
            return;
        }
        // If a column merges, a fact also holds in a model with a greater value.
        let holds = |fact: &LocatedFact, model: &BTreeSet<LocatedFact>| {
            let is_above =
                |other: &LocatedFact| other.node == fact.node && self.program.is_below(&fact.fact, &other.fact);
            model.contains(fact) || (self.program.merges() && model.iter().any(is_above))
        };
        let is_contested = |fact: &&LocatedFact| !self.models.keys().all(|model| holds(fact, model));
        let contested: BTreeSet<LocatedFact> = self.models.keys().flatten().filter(is_contested).cloned().collect();
        assert!(
            findings.certain.iter().flatten().all(|fact| !contested.contains(fact)),
            "internal error: a run contradicts a search"
        );
        if findings.divergence.is_none() {
            findings.divergence = self.divergence(&contested);
        }
        findings.undecided.retain(|fact| !contested.contains(fact));
        findings.contested = std::mem::take(&mut findings.contested)
            .into_iter()
            .chain(contested)
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect();
        let models: BTreeSet<_> = findings.models.drain(..).chain(self.models.into_keys()).collect();
        findings.models_found = findings.models_found.max(models.len());
        findings.models = models.into_iter().take(max_models).collect();
        findings.models_complete = false;
    }

    /// Returns two runs that differ in a fact. Selects the fact for which the two runs together are shortest.
    fn divergence(&self, contested: &BTreeSet<LocatedFact>) -> Option<Divergence> {
        let length = |schedule: &&Schedule| schedule.stem.len() + schedule.cycle.len();
        let of = |fact: &LocatedFact, holds: bool| {
            let runs = self.models.iter().filter(|(model, _)| model.contains(fact) == holds);
            runs.map(|(_, schedule)| schedule).min_by_key(length)
        };
        let pairs = contested.iter().filter_map(|fact| Some((fact, of(fact, true)?, of(fact, false)?)));
        let (fact, holds, lacks) = pairs.min_by_key(|(_, holds, lacks)| length(holds) + length(lacks))?;
        Some(Divergence { fact: fact.clone(), holds: holds.clone(), lacks: lacks.clone() })
    }
}
