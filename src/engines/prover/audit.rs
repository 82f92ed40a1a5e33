//! Audits a proof for every network, by testing what it took for granted on small instances.
//!
//! A solver can only confirm that the axioms imply a goal. If a *side condition* (a result of the
//! static analysis that the proof assumes) or the translation of a rule is wrong, then so is the
//! proof, and no second solver will notice. But both are statements about all runs, so a single run
//! can refute them. The runs come from the reference evaluator, and the instances include odd ones
//! that nobody would write, because that is where such mistakes hide
//! ([`InstanceGenerator::varied`]).
//!
//! | Module | What it checks |
//! |---|---|
//! | [`side_conditions`] | Relations grow, settle or end as the analysis says. |
//! | [`clauses`] | A run is a model of the clauses and the assumptions. |
//! | [`transitions`] | Its first state and its steps are those of the transition system. |
//! | [`laws`] | Its steps follow the definitions and the laws of catch-up. |
//! | [`coverage`] | Each rule agrees with its clauses in states that fire it, reachable or not. |
//! | [`network`] | Clauses and transitions also describe random traffic, timers and restarts. |
//! | [`schemas`] | The axiom schemas do not contradict a run. Only tests check this. |
//!
//! Some mistakes show only over several steps, behind a comparison such as `2 * W > 101` that no
//! random input passes. So the values with which the solver has passed such comparisons become the
//! inputs of a few more instances ([`InstanceGenerator::directed`]).
//!
//! Passing the audit proves nothing, whereas failing it means that Watershed has a bug. So a proof
//! does not depend on a complete audit, and stands if a limit [cuts it short](Audit::is_cut_short).
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "this module runs single instances"
)]

mod clauses;
mod coverage;
mod evaluate;
mod firing;
mod laws;
mod model;
mod network;
mod schemas;
mod side_conditions;
mod states;
#[cfg(all(test, feature = "z3"))]
mod tests;
mod transitions;

pub use schemas::check_run;

use crate::context::{Context, ProofTask};
use crate::instances::trace::RandomRun;
use crate::instances::{GeneratedInstance, InstanceGenerator};
use crate::rations::ProofLimits;
use crate::rules::catch_up::can_compare_runs;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{
    DeliveryOrder, Expr, Fact, InitialFact, Program, Property, RelationId, Value, When,
};
use dedalus::source::Span;
use evaluate::ClauseEvaluator;
use itertools::Itertools as _;
use semantics::budget::Budget;
use semantics::snapshot::contradicts;
use side_conditions::SideCondition;
use smt::ground::with_fresh_context;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use transitions::TransitionChecker;

/// The number of instances that are examined. Those that raise a runtime error do not count.
const INSTANCES: usize = 20;

/// The number of further instances whose inputs come from the solver.
const DIRECTED_INSTANCES: usize = 10;

/// The number of steps of a run that are compared with the transition system.
const MAX_TRANSITIONS: usize = 8;

/// The number of runs that are compared with the laws of catch-up.
const LAW_RUNS: usize = 4;
/// A run ends once it has evaluated this many rules and facts, unless a relation is still growing.
const MAX_RUN_WORK: usize = 1_500;

/// After this much work in all, runs no longer wait for a relation to stop growing.
const MAX_TOTAL_WORK: usize = 1 << 17;

// The number of facts and bindings that the reference evaluator may try in the runs of an audit,
// and again in its other checks. Unlike the limits above, these also hold within a step, which can
// take long on an odd instance. A theorem should answer at once, so its audit gets less.
// A typical audit of either kind needs less than 2¹⁶.
const THEOREM_EVALUATION_WORK: usize = 1 << 20;
const PROOF_EVALUATION_WORK: usize = 1 << 24;

/// Integers count as small if their magnitude is below this.
const SMALL_INTEGER_BOUND: u64 = 10;

/// How far an audit got without finding a contradiction.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Audit {
    /// The number of instances that were run, which is 20 unless the budget ends or nearly all
    /// instances raise runtime errors.
    pub instances: usize,
    /// The rules whose translation was not compared with the reference evaluator, because no state
    /// was found that fires them.
    pub unexamined: BTreeSet<Span>,
    /// Whether the audit has reached its own limit on work, or a limit of the user.
    pub is_cut_short: bool,
}

/// Where a proof comes from, which determines how much there is to audit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProofOrigin {
    /// A theorem of the analysis alone.
    Analysis,
    /// This crate, so the proof also rests on the translation of the rules.
    Prover,
}

/// Audits the proof of the goals in `task`.
///
/// # Errors
/// Returns a sentence about the first contradiction, which includes the instance or the state.
pub fn audit_proof(
    task: ProofTask<'_>,
    origin: ProofOrigin,
    budget: &Budget,
) -> Result<Audit, String> {
    if budget.check().is_err() {
        return Ok(Audit { is_cut_short: true, ..Audit::default() });
    }
    if origin == ProofOrigin::Analysis {
        return examine(task, None, budget);
    }
    with_fresh_context(|| {
        let context = Context::new(task, ProofLimits::FIRST, budget);
        examine(task, Some(&context), budget)
    })
}

/// Like [`audit_proof`], with the translation that the proof uses.
fn examine(
    task: ProofTask<'_>,
    context: Option<&Context<'_>>,
    budget: &Budget,
) -> Result<Audit, String> {
    let conditions = side_conditions::assumed_by(task, context);
    let translation = context.map(|context| Translation {
        context,
        transitions: TransitionChecker::new(task.program, &context.rules),
    });
    let generator = match context {
        Some(context) => InstanceGenerator::with_rules(task.program, &context.rules),
        None => InstanceGenerator::new(task.program),
    };
    let work = if context.is_some() { PROOF_EVALUATION_WORK } else { THEOREM_EVALUATION_WORK };
    let mut auditor = Auditor {
        task,
        conditions,
        translation: translation.as_ref(),
        generator: &generator,
        run_budget: &budget.with_evaluation_work(work),
        budget: &budget.with_evaluation_work(work),
        work: 0,
    };

    let simulated = auditor.check_varied_instances()?;
    let mut audit = Audit { instances: simulated.len(), ..Audit::default() };
    if let Some(translation) = &translation {
        auditor.check_laws(translation.context, &simulated)?;
        audit.unexamined = auditor.check_rare_behavior(translation, &simulated)?;
    }
    audit.is_cut_short = auditor.run_budget.check().is_err() || auditor.budget.check().is_err();
    tracing::debug!(
        instances = audit.instances,
        is_cut_short = audit.is_cut_short,
        work_left = ?[auditor.run_budget, auditor.budget].map(|it| &it.evaluation_work),
        unexamined_rules = audit.unexamined.len(),
        "the audit found no contradiction"
    );
    Ok(audit)
}

/// The program as the solver sees it: as the clauses of a prover, and as a transition system.
struct Translation<'t> {
    context: &'t Context<'t>,
    transitions: TransitionChecker,
}

/// An instance with two of its runs.
struct SimulatedInstance {
    program: Program,
    traces: [RandomRun; 2],
}

/// An audit in progress. Its `check_` methods fail with a sentence about the contradiction.
struct Auditor<'a> {
    task: ProofTask<'a>,
    conditions: BTreeSet<(RelationId, SideCondition)>,
    /// The translation of the program, if the proof uses it.
    translation: Option<&'a Translation<'a>>,
    generator: &'a InstanceGenerator,
    /// The limits for simulating instances, which must not use up those of the other checks.
    run_budget: &'a Budget,
    budget: &'a Budget,
    /// The number of rules and facts that the runs so far have evaluated.
    work: usize,
}

impl Auditor<'_> {
    /// Checks up to [`INSTANCES`] generated instances, and returns them with their runs.
    fn check_varied_instances(&mut self) -> Result<Vec<SimulatedInstance>, String> {
        let mut simulated = Vec::new();
        for (seed, mut instance) in (0..).zip(self.generator.varied()) {
            if simulated.len() == INSTANCES || self.run_budget.check().is_err() {
                break;
            }
            // Only the axioms use `fifo` and `serial`, so any other proof must hold without them.
            if self.translation.is_none() {
                instance.program.replace_order(DeliveryOrder::Any);
                instance.program.delivery.serial.fill(false);
            }
            if let Some(traces) = self.simulate(&instance.program, seed) {
                self.check_runs(&instance, &traces)?;
                simulated.push(SimulatedInstance { program: instance.program, traces });
            }
        }
        Ok(simulated)
    }

    /// Checks the laws of catch-up on the runs in which the most messages arrive early.
    fn check_laws(
        &self,
        context: &Context<'_>,
        simulated: &[SimulatedInstance],
    ) -> Result<(), String> {
        if !self.task.outcome || !can_compare_runs(context) {
            return Ok(());
        }

        let checker = laws::LawChecker::new(context);
        let runs = simulated
            .iter()
            .flat_map(|instance| instance.traces.iter().map(|trace| (&instance.program, trace)));
        let busiest =
            runs.sorted_by_key(|(_, trace)| Reverse(laws::busy_steps(trace))).take(LAW_RUNS);
        let mut in_time = busiest.take_while(|_| self.budget.check().is_ok());
        match in_time.find_map(|(instance, trace)| checker.find_mistranslation(instance, trace)) {
            Some(what) => {
                Err(format!("it assumed that its axioms describe {what}, which is false in a run"))
            }
            None => Ok(()),
        }
    }

    /// Checks the parts of the translation that random runs are unlikely to exercise. Returns the
    /// rules that remain [unexamined](Audit::unexamined).
    fn check_rare_behavior(
        &mut self,
        translation: &Translation<'_>,
        simulated: &[SimulatedInstance],
    ) -> Result<BTreeSet<Span>, String> {
        let Translation { context, transitions } = translation;
        let evaluator = ClauseEvaluator { program: self.task.program, rules: &context.rules };
        let coverage = coverage::examine(evaluator, &transitions.system, simulated, self.budget)?;

        if let Some(offer) = clauses::unstable_offer(&context.rules, &context.structure) {
            let name = &self.task.program.relation(offer).name;
            return Err(format!("it assumed that no input can disable `{name}`"));
        }

        if let Some(instance) = smallest_network(simulated)
            && let Some(what) = network::find_mistranslation(instance, self.budget)
        {
            return Err(format!(
                "it assumed that its axioms describe {what}, which is false under random traffic"
            ));
        }

        let directed = self.generator.directed(&coverage.solutions).take(DIRECTED_INSTANCES);
        for (seed, instance) in (0..).zip(directed) {
            if let Some(traces) = self.simulate(&instance.program, seed) {
                self.check_runs(&instance, &traces)?;
            }
        }
        Ok(coverage.unexamined)
    }

    fn check_runs(
        &self,
        instance: &GeneratedInstance,
        traces: &[RandomRun; 2],
    ) -> Result<(), String> {
        if let Some(claim) = self.contradicted_claim(&instance.program, traces) {
            let text = self.generator.text(instance);
            return Err(format!("{claim}, which is false in a run of `{text}`"));
        }
        Ok(())
    }

    /// Returns two random runs, unless a rule fails or a limit is reached.
    fn simulate(&mut self, instance: &Program, seed: u64) -> Option<[RandomRun; 2]> {
        // A run tests that a relation is finite by waiting until it stops growing. With large
        // integers, even a bounded counter may need more rounds than we wait.
        let may_wait = self.work < MAX_TOTAL_WORK && has_small_integers(instance);
        let is_watched =
            |relation| may_wait && self.conditions.contains(&(relation, SideCondition::Finite));

        let run = |index| {
            RandomRun::simulate(
                instance,
                2 * seed + index,
                MAX_RUN_WORK,
                &is_watched,
                self.run_budget,
            )
        };
        let first = run(0)?;
        let second = run(1)?;
        self.work += first.work + second.work;
        Some([first, second])
    }

    /// Describes the first assumption or conclusion of the proof that these runs contradict.
    fn contradicted_claim(&self, instance: &Program, traces: &[RandomRun; 2]) -> Option<String> {
        for &(relation, condition) in &self.conditions {
            if !condition.is_consistent_with(instance, relation, traces) {
                let name = &instance.relation(relation).name;
                return Some(format!("it assumed that `{name}` {}", condition.describe()));
            }
        }

        if let Some(Translation { context, transitions }) = self.translation {
            for trace in traces {
                let mistake = clauses::find_mistranslation(
                    instance,
                    &context.rules,
                    &context.structure,
                    trace,
                )
                .or_else(|| transitions.find_mistranslation(instance, trace, MAX_TRANSITIONS));
                if let Some(what) = mistake {
                    return Some(format!("it assumed that its axioms describe {what}"));
                }
            }
        }

        for &index in self.task.properties {
            let property = &instance.properties[index];
            if traces.iter().any(|trace| violates(trace, property)) {
                return Some(format!("it concluded `{}`", instance.show_property(property)));
            }
        }
        None
    }
}

/// Returns the instance with the fewest nodes, but more than one if possible. With two or three
/// nodes, a few steps are enough for messages to overtake each other.
fn smallest_network(simulated: &[SimulatedInstance]) -> Option<&Program> {
    let instances = || simulated.iter().map(|instance| &instance.program);
    let distributed = instances().filter(|instance| instance.nodes.len() != 1);
    distributed.min_by_key(|instance| instance.nodes.len()).or(instances().next())
}

fn violates(trace: &RandomRun, property: &Property) -> bool {
    let is_violation = |facts: &BTreeSet<Fact>| contradicts(facts, property);
    let mut snapshots = trace.snapshots.iter().flatten();
    if property.kind.is_eventual() {
        // Only the last snapshot counts, because earlier ones may show steps from before the cycle.
        trace.cycle_start.is_some() && snapshots.next_back().is_some_and(is_violation)
    } else {
        snapshots.any(is_violation)
            || trace.steps.iter().any(|record| contradicts(&record.derived, property))
    }
}

/// Whether all integers in the rules and the facts are small, including the step numbers of facts.
fn has_small_integers(instance: &Program) -> bool {
    let mut subexpressions =
        instance.rules.iter().flat_map(|rule| rule.exprs()).flat_map(Expr::subexpressions);
    subexpressions.all(is_small_expression) && instance.facts.iter().all(is_small_fact)
}

/// Judges the root of an expression. A product counts as large, unless it only doubles a value as
/// the test for a majority does.
fn is_small_expression(expr: &Expr) -> bool {
    let is_two = |factor: &Expr| matches!(factor, Expr::Constant(Value::Int(2)));
    match expr {
        Expr::Constant(value) => is_small_value(*value),
        Expr::Binary(BinaryOperator::Multiply, left, right) => is_two(left) || is_two(right),
        _ => true,
    }
}

fn is_small_fact(given: &InitialFact) -> bool {
    let is_late = matches!(given.when, When::Step(step) if step >= SMALL_INTEGER_BOUND);
    !is_late && given.fact.values.iter().copied().all(is_small_value)
}

fn is_small_value(value: Value) -> bool {
    match value {
        Value::Int(integer) => integer.unsigned_abs() < SMALL_INTEGER_BOUND,
        Value::Symbol(_) => true,
        Value::Compound(compound) => compound.parts().iter().copied().all(is_small_value),
    }
}
