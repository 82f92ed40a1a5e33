//! Decides confluence by a theorem about the form of the rules.
//!
//! [`classifier::theorem`] states the theorems, and has already found out whether one applies. What
//! remains for this job is to make sure that the given instance has no runtime error, which the
//! theorems do not cover, and to compute its single ultimate model.

use crate::datalog_model;
use crate::knowledge::{ErrorFree, Evidence, HoldsBy, KnownStatus, UltimateModel};
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::plan::{JobKind, JobMethod, WorkClock};
use crate::problem::InputDomain;
use classifier::Theorem;
use classifier::faultless::is_faultless;
use dedalus::program::Program;
use machine::{SchedulingPolicy, SimulationEnd, run};
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use semantics::mechanism::Mechanism;
use semantics::replay::check_lasso;
use tracing::info;

pub(super) const THEOREM: JobKind = JobKind {
    name: "theorem",
    mechanism: Mechanism::Theorem,
    method: JobMethod::Theorem,
    supports: classifier::theorem::supports,
    create: |_| Box::new(TheoremJob { has_tried: false }),
};

struct TheoremJob {
    has_tried: bool,
}

impl Job<'_> for TheoremJob {
    fn is_ready(&mut self, request: &JobRequest<'_, '_>) -> bool {
        let problem = request.problem;
        if problem.analysis.theorem.is_none() {
            return false;
        }
        // A first try may have failed because runtime errors were possible. The search has now
        // ruled them out.
        if request.should_generalize() {
            return true;
        }

        // Properties need a search anyway, and a small one also finds the outcome. In that case,
        // the theorem waits for the first tick, at which that search pauses.
        let is_before_first_tick = request.clock == WorkClock::default();
        let needs_search =
            !problem.goals.properties.is_empty() && problem.inputs == InputDomain::Given;
        if is_before_first_tick && needs_search {
            return false;
        }
        request.open_goals().outcome && !self.has_tried
    }

    fn advance(&mut self, request: &JobRequest<'_, '_>, _: &mut Resources<'_>) -> JobReport {
        self.has_tried = true;
        let evidence = match request.problem.analysis.theorem {
            Some(theorem) => apply_theorem(theorem, request),
            None => Evidence::default(),
        };
        JobReport::new(JobResult::Evidence(evidence), 0)
    }
}

/// Some run may raise a runtime error, or compute a value that exceeds a limit.
struct MayFail;

/// Returns what follows for a problem from a theorem that makes all instances confluent. Nothing
/// follows if a rule may fail, because then a search has to look for the run in which it does.
pub(super) fn apply_theorem(theorem: Theorem, request: &JobRequest<'_, '_>) -> Evidence {
    let program = &*request.problem.program;
    let about_instance = match request.problem.inputs {
        // This question excludes the instances in which a rule fails.
        InputDomain::Any => Ok(Evidence::default()),
        InputDomain::Unknown if is_faultless(program) => Ok(Evidence::default()),
        InputDomain::Unknown => Err(MayFail),
        // A search has already evaluated the instance.
        InputDomain::Given if request.known.outcome.holds() => Ok(Evidence::default()),
        InputDomain::Given => {
            let needs_model = request.plan.search.lists_all_models();
            match evaluate_instance(program, needs_model, request.budget) {
                Ok(evidence) if needs_model && !evidence.models_complete => {
                    info!("leaving the outcome to a search, because a single run did not find it");
                    return Evidence::default();
                }
                result => result,
            }
        }
    };

    match about_instance {
        Ok(evidence) => {
            Evidence { outcome: KnownStatus::Holds(HoldsBy::Theorem(theorem)), ..evidence }
        }
        Err(MayFail) => {
            info!(theorem = theorem.name(), "not applying a theorem, because a rule may fail");
            Evidence::default()
        }
    }
}

/// Returns the ultimate model of a confluent instance, and the rules that cannot fail in it.
fn evaluate_instance(
    program: &Program,
    needs_model: bool,
    budget: &Budget,
) -> Result<Evidence, MayFail> {
    let mut evidence = Evidence::default();
    if let Some(model) = compute_model(program, needs_model, budget)? {
        evidence.certain = Some(model.iter().cloned().collect());
        evidence.models = vec![model];
        evidence.models_found = 1;
        evidence.models_complete = true;
    }

    // The Datalog model leaves out the hidden rules, which nodes evaluate for observers.
    let hidden_rule_may_fail =
        program.rules.iter().any(|rule| rule.can_err && program.is_hidden(rule.head.relation));
    if !hidden_rule_may_fail {
        evidence.error_free = ErrorFree::Nodes;
    }
    Ok(evidence)
}

/// Returns the ultimate model of a confluent instance, or `None` if that takes too much work. The
/// verdict does not depend on it.
fn compute_model(
    program: &Program,
    needs_model: bool,
    budget: &Budget,
) -> Result<Option<UltimateModel>, MayFail> {
    let Some(datalog_result) = datalog_model::ultimate_model(program, budget) else {
        // Outside Dedalus⁺, a rule may fail under some schedules only, so one run would not tell.
        return if is_faultless(program) {
            simulate_model(program, needs_model, budget)
        } else {
            Err(MayFail)
        };
    };

    match datalog_result {
        Ok(model) => Ok(Some(model)),
        Err(EvalError::RuntimeError { .. }) => Err(MayFail),
        Err(_limit) if is_faultless(program) => Ok(None),
        // A rule may fail beyond the limit.
        Err(_limit) => Err(MayFail),
    }
}

/// Returns the ultimate model of one fair run, which in a confluent instance is that of all runs.
/// Returns `None` if the run does not reach a loop soon, or if the program is large and the
/// question does not need the model.
fn simulate_model(
    program: &Program,
    needs_model: bool,
    budget: &Budget,
) -> Result<Option<UltimateModel>, MayFail> {
    const MAX_STEPS_PER_NODE: usize = 200;
    const MAX_FACTS: usize = 2_000;
    const MAX_RULES: usize = 2_000;

    let is_large = program.facts.len() > MAX_FACTS || program.rules.len() > MAX_RULES;
    if is_large && !needs_model {
        return Ok(None);
    }
    let max_steps = MAX_STEPS_PER_NODE * program.nodes.len().max(1);
    let budget = Budget {
        max_transitions: budget.max_transitions.min(max_steps),
        max_facts: if needs_model { budget.max_facts } else { budget.max_facts.min(MAX_FACTS) },
        ..budget.clone()
    };

    let found = run(program, SchedulingPolicy::Fifo, &budget);
    match found.end {
        // `equiv` compares this model, so it has to come from a replay.
        SimulationEnd::Closed(_) => {
            let replayed = check_lasso(program, &found.schedule, &budget);
            Ok(replayed.ok().map(|lasso| lasso.ultimate_model(program)))
        }
        SimulationEnd::Stopped(Bound::Integer | Bound::Value) | SimulationEnd::RuntimeError(..) => {
            Err(MayFail)
        }
        _ => Ok(None),
    }
}
