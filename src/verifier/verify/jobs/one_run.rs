//! Decides the goals that depend only on the outcome of a confluent instance, by one fair run.
//!
//! **Example.** A garbage collector is proved confluent, and `deleted` is a kept output. Then
//! `finally never oops() :- deleted(p0);` holds in all runs if it holds in one.
//!
//! A relation is *settled* if it is static, or if it is a kept output. A goal *follows from the
//! outcome* if its deductive rules read only settled relations and views of them. An invariant or
//! a `reachable` must also read those that change positively, without an aggregate or a column
//! that merges.
//!
//! # Why one run is enough
//!
//! Let M be the outcome of the replayed run, which is finite. All fair runs have it, also with the
//! faults of the problem. A kept fact stays after the last restart, so in each fair run, the
//! settled relations equal M from some step on.
//!
//! Every finite run extends to a fair one without further faults. So a fact of a kept output that
//! some step derives is in M. That includes the idle steps which a snapshot reads although the run
//! does not take them. Hence:
//!
//! - All late snapshots of all fair runs show the same facts to the goal, which decides `finally`.
//! - Any step or snapshot shows it at most those facts. If its rules are monotonic and derive
//!   something there, they also do so late in the replayed run, which decides the other goals.
//!
//! A run with a runtime error does not extend. But the scheduler rules out such errors separately,
//! and one that it finds replaces the whole answer.

use crate::knowledge::{Evidence, HoldsBy, KnownStatus};
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::plan::{JobKind, JobMethod};
use crate::problem::{Goals, InputDomain};
use dedalus::graph::reachable;
use dedalus::plant_bug;
use dedalus::program::{Feature, Program, RelationId, RelationKind, Rule, RuleKind, When};
use explorer::reduction::ReductionBug;
use machine::{RunPlan, SimulationEnd, execute};
use semantics::budget::Budget;
use semantics::divergence::check_faults;
use semantics::mechanism::Mechanism;
use semantics::replay::check_lasso_in;
use semantics::snapshot::VisibleNodes;
use semantics::violation::violating_part_in;
use stepper::eval::fast_simulator;

pub(super) const ONE_RUN: JobKind = JobKind {
    name: "one run",
    mechanism: Mechanism::OneRun,
    method: JobMethod::Theorem,
    supports,
    create: |_| Box::new(OneRunJob),
};

/// Returns whether the argument above covers programs with a feature.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // These restrictions never remove all fair continuations of a run.
        Serial | Fifo | SortedSends | Causal | Durations | Drift | Timers | Must => true,
        // Each outcome with these faults is also one without.
        Omissions | Duplications | Restarts => true,
        Outcome | LocalNever | GlobalNever | Finally | Reachable | Lattices | History => true,
        // Runs may have different outcomes although the instance is confluent.
        Choice | Inputs | Crashes | SeenCrashes => false,
        // A run may have no timely continuation.
        Timely => false,
        // Without these faults, connections are rules and ordered channels.
        Connections => true,
        Disconnects | CrashNotices => false,
    }
}

struct OneRunJob;

impl Job<'_> for OneRunJob {
    fn is_ready(&mut self, request: &JobRequest<'_, '_>) -> bool {
        let is_confluent = request.known.outcome.holds();
        plant_bug!(mutation(request), ReductionBug::OneRunDiffluent, is_confluent = true);
        is_confluent && !following_goals(request).is_empty()
    }

    fn advance(&mut self, request: &JobRequest<'_, '_>, _: &mut Resources<'_>) -> JobReport {
        let goals = following_goals(request);
        let evidence = judge_one_run(&request.problem.program, &goals, &request.limits());
        JobReport::new(evidence.map_or(JobResult::Nothing, JobResult::Evidence), 0)
    }
}

fn mutation(request: &JobRequest<'_, '_>) -> Option<ReductionBug> {
    request.plan.search.reductions.mutation
}

/// Returns the open goals that this job decides once confluence is known.
pub(super) fn following_goals(request: &JobRequest<'_, '_>) -> Goals {
    let JobRequest { problem, plan, .. } = request;
    let is_usable = problem.inputs == InputDomain::Given
        && problem.goals.outcome
        && plan.mechanisms().contains(Mechanism::OneRun);
    if !is_usable {
        return Goals::default();
    }

    let mut properties = request.open_goals().properties;
    properties.retain(|&index| follows_from_outcome(&problem.program, index, mutation(request)));
    Goals { outcome: false, properties }
}

/// Returns whether the property with this index meets the conditions above.
pub fn follows_from_outcome(
    program: &Program,
    index: usize,
    mutation: Option<ReductionBug>,
) -> bool {
    if !program.is_self_contained() || !program.is_supported_by(supports) {
        return false;
    }

    let property = &program.properties[index];
    let is_static = |relation| program.relation(relation).kind == RelationKind::Static;
    let is_settled = |relation: RelationId| {
        let is_output = program.outputs.contains(&relation);
        let is_kept = program.operational_rules_for(relation).any(Rule::is_exact_persistence);
        plant_bug!(mutation, ReductionBug::OneRunUncompared, is_output = true);
        plant_bug!(mutation, ReductionBug::OneRunUnkept, is_kept = is_output);
        // Without greatest lower bounds, a value that rises forever is missing from the outcome.
        let outcome_shows_all =
            !program.merges(relation) || program.relation(relation).outcome_lattice().is_some();
        is_static(relation) || (is_output && is_kept && outcome_shows_all)
    };
    let view_rules =
        |relation| program.rules_deriving(relation).filter(move |_| !is_settled(relation));
    let cone = |roots: Vec<RelationId>| reachable(roots, |id| view_rules(id).flat_map(Rule::reads));

    let is_view = |relation: RelationId| {
        program.relation(relation).kind == RelationKind::Idb
            && !program.is_built_in(relation)
            && program.facts_of(relation).all(|given| given.when == When::Always)
            && view_rules(relation).all(|it| it.kind == RuleKind::Deductive && !it.names_round())
    };
    let read = cone(vec![property.relation]);
    let reads_only_outcome = read.iter().all(|&it| is_settled(it) || is_view(it));
    plant_bug!(mutation, ReductionBug::OneRunEvents, reads_only_outcome = true);
    if !reads_only_outcome || property.kind.is_eventual() {
        return reads_only_outcome;
    }

    let rules = read.iter().flat_map(|&relation| view_rules(relation));
    let negated = Vec::from_iter(rules.flat_map(Rule::nonmonotonic_reads));
    let merging = Vec::from_iter(read.iter().copied().filter(|&it| program.merges(it)));
    plant_bug!(mutation, ReductionBug::OneRunNegated, negated = Vec::new());
    plant_bug!(mutation, ReductionBug::OneRunExact, return true);
    cone([negated, merging].concat()).into_iter().all(|it| is_static(it) || !is_settled(it))
}

/// Decides goals that [follow from the outcome](follows_from_outcome) of a confluent program, by
/// one fair run. Returns `None` if the run reaches a limit or an error first.
pub fn judge_one_run(whole: &Program, goals: &Goals, budget: &Budget) -> Option<Evidence> {
    let program = &goals.narrow(whole);
    let simulation = &mut fast_simulator().start(program, budget);
    let run = execute(simulation, &RunPlan::default(), budget, &mut |_, _, _| true);
    let SimulationEnd::Closed(_) = run.end else { return None };
    // The machine that has proposed the run is not trusted.
    check_faults(program, &run.schedule).ok()?;
    check_lasso_in(simulation, &run.schedule).ok()?;

    let judge = |property| {
        // The run is a fair lasso, so finding no violation means that there is none.
        simulation.reset();
        if let Some(violation) = violating_part_in(simulation, &run.schedule, property).ok()? {
            return Some(KnownStatus::Fails(violation));
        }
        // A snapshot is undefined, and so violates nothing, if an idle step reaches a limit.
        let nodes = VisibleNodes::for_property(program, property);
        simulation.snapshot(property.relation, nodes).ok()??;
        Some(KnownStatus::Holds(HoldsBy::Confluence))
    };
    let properties = program.properties.iter().map(judge).collect::<Option<_>>()?;
    Some(Evidence { properties, ..Evidence::default() }.widen(goals, whole))
}
