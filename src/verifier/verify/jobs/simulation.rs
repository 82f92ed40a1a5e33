//! Takes random runs ([`machine::sampler`]), because one of them may violate a property, or two
//! may have different outcomes.
//!
//! A large search may never end, although one or two runs are enough to refute a goal. For example,
//! any of forty writes to a register may arrive last. So random runs get a share of the work during
//! each search that is not tiny, and more if a limit ends it. They prove `diffluent` and
//! `violated` like any other runs. If they show nothing, the answer does not use them.

pub(super) mod batches;

use crate::knowledge::{DivergentRuns, Evidence, KnownStatus, UltimateModel};
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::plan::{JobKind, JobMethod, StopCondition};
use crate::problem::{Goal, Goals, InputDomain};
use crate::simplify::choice::with_choices_as_outputs;
use crate::simplify::slice::slice_for_invariants;
use crate::task::{LARGE_SEARCH, ProgramArena};
use dedalus::program::{LocatedFact, Program};
use dedalus::schedule::Schedule;
use machine::sampler::{SampledOutcome, Sampler, supports};
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const SIMULATION: JobKind = JobKind {
    name: "random runs",
    mechanism: Mechanism::RandomRuns,
    method: JobMethod::Testing,
    supports,
    create: |programs| Box::new(SimulationJob { programs, runs: None }),
};

struct SimulationJob<'d> {
    programs: &'d ProgramArena,
    /// `None` until the first request.
    runs: Option<RandomRuns<'d>>,
}

impl<'d> Job<'d> for SimulationJob<'d> {
    fn is_ready(&mut self, request: &JobRequest<'_, '_>) -> bool {
        !wanted_goals(request).is_empty() && request.problem.has_instance()
    }

    fn advance(&mut self, request: &JobRequest<'_, 'd>, _: &mut Resources<'_>) -> JobReport {
        let runs = self.runs.get_or_insert_with(|| {
            let program = &request.problem.program;
            RandomRuns::new(program, request.open_goals(), request.budget, self.programs)
        });
        let work_before = runs.sampler.work();
        let evidence = runs.advance(&wanted_goals(request), request.work, request.plan.until);
        JobReport::new(JobResult::Evidence(evidence), runs.sampler.work() - work_before)
    }
}

/// Returns the goals that the runs should try to refute now.
fn wanted_goals(request: &JobRequest<'_, '_>) -> Goals {
    let JobRequest { problem, clock, .. } = request;
    let mut goals = request.open_goals();

    // A divergence (two runs with different outcomes) would end the search, but a small search
    // should finish, since it then lists all facts in which outcomes differ. For a problem about
    // all instances, any divergence will do.
    let search_may_finish_soon = !clock.has_ended && clock.work < LARGE_SEARCH / 4;
    if search_may_finish_soon && problem.inputs != InputDomain::Any {
        goals.outcome = false;
    }
    goals
}

/// A simulation that continues from one request to the next.
struct RandomRuns<'d> {
    program: &'d Program,
    /// The goals that were open when the runs began. The sampler's program has only these.
    goals: Goals,
    sampler: Sampler<'d>,
    /// The work of all requests so far.
    allowed_work: usize,
}

impl<'d> RandomRuns<'d> {
    fn new(
        program: &'d Program,
        goals: Goals,
        budget: &Budget,
        programs: &'d ProgramArena,
    ) -> Self {
        let narrowed = goals.narrow(program);
        let simulated =
            slice_for_invariants(&narrowed).unwrap_or_else(|| with_choices_as_outputs(&narrowed));
        let sampler = Sampler::new(programs.alloc(simulated), budget);
        RandomRuns { program, goals, sampler, allowed_work: 0 }
    }

    /// Does up to `work` more units of work, and returns what the runs show about the wanted goals.
    fn advance(&mut self, wanted: &Goals, work: usize, until: StopCondition) -> Evidence {
        self.allowed_work += work;
        let properties = self.simulate(wanted, until);
        let about_outcome = if wanted.outcome {
            find_divergence(self.program, &mut self.sampler)
        } else {
            Evidence::default()
        };
        Evidence { properties, ..about_outcome }.widen(&self.goals, self.program)
    }

    /// Takes runs until the work is used up or no more are needed. Returns the status of each
    /// property of [`Self::goals`]. The outcomes of the runs stay in the sampler.
    fn simulate(&mut self, wanted: &Goals, until: StopCondition) -> Vec<KnownStatus<Schedule>> {
        let RandomRuns { program, goals, sampler, allowed_work } = self;
        sampler.seeks_violation =
            goals.properties.iter().map(|index| wanted.properties.contains(index)).collect();
        sampler.collects_outcomes = wanted.outcome;

        let mut statuses = vec![KnownStatus::Open; goals.properties.len()];
        while sampler.collects_outcomes || sampler.seeks_violation.contains(&true) {
            let counterexamples = sampler.sample(*allowed_work);
            if counterexamples.is_empty() {
                break;
            }

            let mut has_violation = false;
            for (position, schedule) in counterexamples {
                sampler.seeks_violation[position] = false;
                statuses[position] = KnownStatus::Fails(schedule);
                // For `reachable`, the run is an example, and not a reason to stop.
                let goal = Goal::Property(goals.properties[position]);
                if !goal.is_reachability(program) {
                    has_violation = true;
                }
            }
            if has_violation && until.stops_at_violation() {
                break;
            }
        }
        statuses
    }
}

/// A fact that one outcome has and another lacks. Both are indices into [`Sampler::outcomes`].
struct Disagreement<'o> {
    fact: &'o LocatedFact,
    holds: usize,
    lacks: usize,
}

/// Compares the outcomes of the runs so far. Returns the divergence that is easiest to read, with
/// all contested facts and models that were seen, or no evidence if the outcomes agree.
fn find_divergence(program: &Program, sampler: &mut Sampler<'_>) -> Evidence {
    let outcomes = sampler.outcomes();
    let disagreements = find_disagreements(program, outcomes);
    let simplest = disagreements.iter().min_by_key(|pair| {
        outcomes[pair.holds].complexity().max(outcomes[pair.lacks].complexity())
    });
    let Some(&Disagreement { fact, holds, lacks }) = simplest else { return Evidence::default() };

    let contested: BTreeSet<_> = disagreements.iter().map(|pair| pair.fact.clone()).collect();
    let models = models_to_list(program, outcomes);
    let divergence = DivergentRuns {
        fact: fact.clone(),
        holds: sampler.short_schedule(holds),
        lacks: sampler.short_schedule(lacks),
    };
    Evidence {
        outcome: KnownStatus::Fails(divergence),
        contested: contested.into_iter().collect(),
        models_found: models.len(),
        models: models.into_iter().collect(),
        ..Evidence::default()
    }
}

/// Returns, for each group of outcomes that must agree and each fact in which they differ, the
/// simplest outcome with the fact and the simplest one without.
fn find_disagreements<'o>(
    program: &Program,
    outcomes: &'o [SampledOutcome],
) -> Vec<Disagreement<'o>> {
    let mut disagreements = Vec::new();
    for mut group in comparable_groups(program, outcomes) {
        group.sort_by_key(|&index| outcomes[index].complexity());
        let mut seen_facts = BTreeSet::new();
        for &holds in &group {
            for fact in &outcomes[holds].model {
                if !seen_facts.insert(fact) {
                    continue;
                }
                let lacks =
                    group.iter().find(|&&index| lacks_fact(program, &outcomes[index], fact));
                if let Some(&lacks) = lacks {
                    disagreements.push(Disagreement { fact, holds, lacks });
                }
            }
        }
    }
    disagreements
}

/// Returns the groups of outcomes, as indices, that must agree (semantics §3 and §5).
///
/// The outcomes of a group have the same inputs and choices, and at least one of them needs no
/// faults. Any outcome that differs from this one refutes confluence: either it also occurs without
/// faults, which is a race, or the faults have added an outcome.
fn comparable_groups(program: &Program, outcomes: &[SampledOutcome]) -> Vec<Vec<usize>> {
    let is_choice = |located: &&LocatedFact| program.choices.contains(&located.fact.relation);
    let mut groups: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (index, outcome) in outcomes.iter().enumerate() {
        // With `choice`, a run with faults may have the outcome of any run without, and only a
        // search can show that there is none.
        if outcome.has_faults && !program.choices.is_empty() {
            continue;
        }
        let choices: Vec<&LocatedFact> = outcome.model.iter().filter(is_choice).collect();
        groups.entry((&outcome.inputs, choices)).or_default().push(index);
    }

    let has_fault_free = |group: &[usize]| group.iter().any(|&index| !outcomes[index].has_faults);
    groups.into_values().filter(|group| group.len() > 1 && has_fault_free(group)).collect()
}

/// Returns whether a fact is false in an outcome although its node is running.
fn lacks_fact(program: &Program, outcome: &SampledOutcome, wanted: &LocatedFact) -> bool {
    if outcome.crashed.contains(&wanted.node) || outcome.model.contains(wanted) {
        return false;
    }
    if program.relation(wanted.fact.relation).outcome_lattice().is_none() {
        return true;
    }

    // A fact with a lattice value also holds in a model that has a greater value.
    let implies_wanted = |present: &LocatedFact| {
        present.node == wanted.node && program.is_implied_output(&wanted.fact, &present.fact)
    };
    !outcome.model.iter().any(implies_wanted)
}

/// Returns the models that make sense without saying which crashes, choices or inputs led to them.
fn models_to_list(program: &Program, outcomes: &[SampledOutcome]) -> BTreeSet<UltimateModel> {
    if !program.choices.is_empty() || program.compares_inputs() {
        return BTreeSet::new();
    }
    let without_crashes = outcomes.iter().filter(|outcome| outcome.crashed.is_empty());
    without_crashes.map(|outcome| outcome.model.clone()).collect()
}
