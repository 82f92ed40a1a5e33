//! Cross-examines a proof for every network, by comparing what it took for granted with runs of
//! small instances.
//!
//! A solver can only confirm that the axioms imply a goal. If a side condition or the translation
//! of a rule is wrong, then so is the proof, and no second solver will notice. But both are
//! statements about all runs, so a single run can refute them. The runs come from the reference
//! evaluator, and the instances include odd ones that nobody would write, because that is where
//! such mistakes hide ([`Generator::varied`]).
//!
//! The translation is compared with the reference evaluator in four ways:
//!
//! | Module | What it checks |
//! |---|---|
//! | [`clauses`] | A run is a model of the clauses and the assumptions. |
//! | [`transitions`] | Its first state and its steps are those of the transition system. |
//! | [`coverage`] | Each rule agrees with its clauses in states that fire it, even if no run does. |
//! | [`network`] | The first two also hold under random traffic, which exercises `fifo`, timers and restarts. |
//!
//! Some mistakes show only over several steps, behind a comparison that no random input passes. So
//! the values with which the solver has passed such comparisons become the inputs of a few more
//! instances ([`Generator::directed`]).
//!
//! Passing the examination proves nothing, whereas failing it means that Watershed has a bug.
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "this module runs single instances"
)]

mod clauses;
mod coverage;
mod evaluate;
mod firing;
mod model;
mod network;
mod schemas;
mod states;
#[cfg(all(test, feature = "z3"))]
mod tests;
mod transitions;

pub use schemas::check_run;

use crate::claims::Prover;
use crate::instances::trace::{MAX_ROUNDS, Trace, agree, facts_of};
use crate::instances::{Generator, Instance};
use crate::smt::ground::afresh;
use crate::smt::terms::Theory;
use crate::{Limits, Task};
use analysis::polarity::Standing;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{
    Expr, Fact, InitialFact, Order, Program, Property, RelationId, Value, When,
};
use dedalus::source::Span;
use evaluate::Evaluator;
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::snapshot::contradicts;
use std::collections::BTreeSet;
use transitions::Transitions;

/// The number of instances that are examined. Those that raise a runtime error do not count.
const INSTANCES: usize = 20;

/// The number of further instances whose inputs come from the solver.
const DIRECTED_INSTANCES: usize = 10;

/// The number of steps of a run that are compared with the transition system.
const MAX_TRANSITIONS: usize = 8;

/// A run ends once it has evaluated this many rules and facts, unless a relation is still growing.
const MAX_RUN_WORK: usize = 1_500;

/// After this much work in all, runs no longer wait for a relation that is still growing.
const MAX_WORK: usize = 1 << 17;

/// What a proof takes for granted about a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    Grows,
    Shrinks,
    Timed,
    Occurs,
    Settles,
    Ends,
    Finite,
}

/// How far an audit got without finding a contradiction.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Audit {
    /// The number of instances that were run, which is 20 unless the budget ends or nearly all
    /// instances raise runtime errors.
    pub instances: usize,
    /// The rules whose translation was not compared with the reference evaluator, because no state
    /// was found that fires them.
    pub unexamined: BTreeSet<Span>,
}

/// Examines the proof of the goals in `task`. `uses_axioms` says whether it comes from the axioms
/// about runs.
///
/// # Errors
/// Returns a sentence about the first contradiction, which includes the instance or the state.
pub fn cross_examine(task: Task<'_>, uses_axioms: bool, budget: &Budget) -> Result<Audit, String> {
    if !uses_axioms {
        return examine(task, None, budget);
    }
    afresh(|| {
        let theory = Theory::read(task.theory);
        examine(task, Some(&Prover::new(task, &theory, Limits::FIRST, budget)), budget)
    })
}

/// Like [`cross_examine`], with the prover whose translation the proof uses.
fn examine(task: Task<'_>, prover: Option<&Prover<'_>>, budget: &Budget) -> Result<Audit, String> {
    let mut conditions = analyzed_conditions(task);
    conditions.extend(prover.into_iter().flat_map(structural_conditions));
    // No proof of `never` needs a relation to be finite.
    if !task.outcome
        && task.properties.iter().all(|&index| !task.program.properties[index].kind.is_eventual())
    {
        conditions.retain(|(_, condition)| *condition != Condition::Finite);
    }

    let transitions = prover.map(|prover| Transitions::new(task.program, &prover.rules));
    let translation = prover.zip(transitions.as_ref());
    let mut examination = Examination { work: 0, task, conditions, translation, budget };
    let generator = match prover {
        Some(prover) => Generator::with_rules(task.program, &prover.rules),
        None => Generator::new(task.program),
    };

    let mut runs = Vec::new();
    for (seed, mut instance) in (0..).zip(generator.varied()) {
        if runs.len() == INSTANCES || budget.check().is_err() {
            break;
        }
        // Only the axioms know `fifo` and `serial`.
        if prover.is_none() {
            instance.program.order = Order::Any;
            instance.program.delivery.serial.fill(false);
        }
        if let Some(traces) = examination.run(&generator, &instance, seed)? {
            runs.push((instance.program, traces));
        }
    }

    let mut audit = Audit { instances: runs.len(), ..Audit::default() };
    if let Some((prover, transitions)) = translation {
        let evaluator = Evaluator { program: task.program, rules: &prover.rules };
        let coverage = coverage::examine(evaluator, &transitions.system, &runs, budget)?;
        audit.unexamined = coverage.unexamined;

        if let Some(offer) = clauses::unstable_offer(&prover.rules, &prover.structure) {
            return Err(format!(
                "it assumed that no input can disable `{}`",
                task.program.relation(offer).name
            ));
        }
        // With two or three nodes, a few steps are enough for messages to overtake each other.
        let network = runs
            .iter()
            .map(|(instance, _)| instance)
            .min_by_key(|instance| (instance.nodes.len() == 1, instance.nodes.len()));
        if let Some(what) = network.and_then(|instance| network::mistranslated(instance, budget)) {
            return Err(format!(
                "it assumed that its axioms describe {what}, which is false under random traffic"
            ));
        }

        for (seed, instance) in
            (0..).zip(generator.directed(&coverage.solutions).take(DIRECTED_INSTANCES))
        {
            examination.run(&generator, &instance, seed)?;
        }
    }
    Ok(audit)
}

/// Returns what the analysis of the rules claims, and that the outputs settle if the outcome is
/// among the goals.
fn analyzed_conditions(task: Task<'_>) -> BTreeSet<(RelationId, Condition)> {
    let Task { program, analysis, .. } = task;
    let polarity = &analysis.polarity;
    let counting = analysis
        .counters
        .iter()
        .map(|counter| program.rules[counter.rule.0 as usize].head.relation);
    let is_endless = analysis.dependencies.depending_on(counting);
    let has_flags = crate::axioms::confluence::trusts_polarity(program, polarity);
    let compares_all_runs =
        task.outcome && program.choices.is_empty() && !program.compares_inputs();
    let mut conditions = BTreeSet::new();
    for relation in (0..program.relations.len() as u32).map(RelationId) {
        let flags = polarity.flags(relation);
        let is_output = compares_all_runs && program.outputs.contains(&relation);
        let claims = [
            (Condition::Grows, has_flags && flags.up),
            (Condition::Shrinks, has_flags && flags.down),
            (Condition::Timed, has_flags && flags.timed),
            // Which values a merged column passes through depends on the batches, so its flag is
            // about their parts.
            (
                Condition::Occurs,
                has_flags && flags.occurs && program.relation(relation).lattice.is_none(),
            ),
            (Condition::Settles, has_flags && polarity.standing(relation).settles() || is_output),
            (Condition::Ends, has_flags && *polarity.standing(relation) == Standing::Ends),
            (Condition::Finite, has_flags && !is_endless[relation.0 as usize]),
        ];
        conditions
            .extend(claims.into_iter().filter(|claim| claim.1).map(|claim| (relation, claim.0)));
    }
    conditions
}

/// Returns the conditions that decide which schemas of the theory apply to each relation.
fn structural_conditions(prover: &Prover<'_>) -> Vec<(RelationId, Condition)> {
    let claims = |at: usize| {
        let claims = [
            (Condition::Grows, prover.structure.grows[at]),
            (Condition::Timed, prover.structure.is_common[at]),
            (Condition::Ends, prover.rules.predicates[at].ends),
            (Condition::Finite, prover.structure.is_finite[at]),
        ];
        claims
            .into_iter()
            .filter(|claim| claim.1)
            .map(move |claim| (RelationId(at as u32), claim.0))
    };
    (0..prover.task.program.relations.len()).flat_map(claims).collect()
}

struct Examination<'e> {
    task: Task<'e>,
    conditions: BTreeSet<(RelationId, Condition)>,
    /// The translation of the program, if the proof uses it.
    translation: Option<(&'e Prover<'e>, &'e Transitions)>,
    budget: &'e Budget,
    /// The number of rules and facts that the runs so far have evaluated.
    work: usize,
}

impl Examination<'_> {
    /// Returns two runs of an instance, if it has any, or a sentence about the claim that they
    /// contradict.
    fn run(
        &mut self,
        generator: &Generator,
        instance: &Instance,
        seed: u64,
    ) -> Result<Option<[Trace; 2]>, String> {
        let Some(traces) = self.simulate(&instance.program, seed) else { return Ok(None) };
        match self.contradiction(&instance.program, &traces) {
            Some(claim) => {
                Err(format!("{claim}, which is false in a run of `{}`", generator.text(instance)))
            }
            None => Ok(Some(traces)),
        }
    }

    /// Returns a run in which messages are quick and one in which they are slow, unless a rule
    /// fails or a limit is reached.
    fn simulate(&mut self, instance: &Program, seed: u64) -> Option<[Trace; 2]> {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        // With larger integers, a bounded counter may well need more rounds than we wait.
        let may_wait = self.work < MAX_WORK && has_small_integers(instance);
        let is_watched =
            |relation| may_wait && self.conditions.contains(&(relation, Condition::Finite));
        let mut run = |haste| {
            Trace::simulate(instance, haste, MAX_RUN_WORK, &is_watched, random, self.budget)
        };
        let traces = [run(0.9)?, run(0.2)?];
        self.work += traces[0].work + traces[1].work;
        Some(traces)
    }

    /// Returns a claim that these runs contradict.
    fn contradiction(&self, instance: &Program, traces: &[Trace; 2]) -> Option<String> {
        let mut conditions = self.conditions.iter();
        if let Some((id, condition)) =
            conditions.find(|(id, condition)| !condition.holds(instance, *id, traces))
        {
            return Some(format!(
                "it assumed that `{}` {}",
                instance.relation(*id).name,
                condition.describe()
            ));
        }
        if let Some((prover, transitions)) = self.translation {
            for trace in traces {
                let wrong =
                    clauses::mistranslated(instance, &prover.rules, &prover.structure, trace)
                        .or_else(|| transitions.mistranslated(instance, trace, MAX_TRANSITIONS));
                if let Some(what) = wrong {
                    return Some(format!("it assumed that its axioms describe {what}"));
                }
            }
        }
        let mut properties = self.task.properties.iter().map(|&index| &instance.properties[index]);
        let violated =
            properties.find(|property| traces.iter().any(|trace| violates(trace, property)))?;
        Some(format!("it concluded `{}`", instance.show_property(violated)))
    }
}

fn violates(trace: &Trace, property: &Property) -> bool {
    let is_violation = |facts: &BTreeSet<Fact>| contradicts(facts, property);
    let mut snapshots = trace.snapshots.iter().flatten();
    if property.kind.is_eventual() {
        // Earlier snapshots of the loop may still show steps from before it.
        trace.cycle.is_some() && snapshots.next_back().is_some_and(is_violation)
    } else {
        snapshots.chain(trace.steps.iter().map(|record| &record.derived)).any(is_violation)
    }
}

/// Whether all integers in the rules and the facts, and the steps of these, are between -10 and 10.
/// A product counts as a large integer, unless it doubles a value as the test for a majority does.
fn has_small_integers(instance: &Program) -> bool {
    fn is_small(value: Value) -> bool {
        value.integer().is_none_or(|integer| integer.unsigned_abs() < 10)
            && value
                .compound()
                .is_none_or(|compound| compound.parts().iter().copied().all(is_small))
    }
    let is_two = |factor: &Expr| matches!(factor, Expr::Constant(Value::Int(2)));
    let is_small_part = |part: &Expr| match part {
        Expr::Constant(value) => is_small(*value),
        Expr::Binary(BinaryOperator::Multiply, left, right) => is_two(left) || is_two(right),
        _ => true,
    };
    let is_small_fact = |given: &InitialFact| {
        !matches!(given.when, When::Step(10..)) && given.fact.values.iter().copied().all(is_small)
    };
    instance.rules.iter().flat_map(|rule| rule.exprs()).flat_map(Expr::parts).all(is_small_part)
        && instance.facts.iter().all(is_small_fact)
}

impl Condition {
    fn describe(self) -> String {
        match self {
            Condition::Grows => "never loses a fact".to_string(),
            Condition::Shrinks => "never gains a fact".to_string(),
            Condition::Timed => "has the same facts at the same steps in all runs".to_string(),
            Condition::Occurs => "has the same facts at some time in all fair runs".to_string(),
            Condition::Settles => "ends up the same in all fair runs".to_string(),
            Condition::Ends => "is eventually empty".to_string(),
            Condition::Finite => format!("is finite, and stops growing within {MAX_ROUNDS} steps"),
        }
    }

    /// Returns false if two runs of an instance show that the condition is false for a relation.
    fn holds(self, instance: &Program, relation: RelationId, traces: &[Trace; 2]) -> bool {
        let is_below = |one: &StepRecord, other: &StepRecord| {
            facts_of(one, relation).all(|fact| {
                other.derived.contains(fact)
                    || facts_of(other, relation).any(|above| instance.is_below(fact, above))
            })
        };
        let mut successive = traces.iter().flat_map(Trace::successive_steps);
        match self {
            Condition::Grows => successive.all(|(earlier, later)| is_below(earlier, later)),
            Condition::Shrinks => successive.all(|(earlier, later)| is_below(later, earlier)),
            Condition::Timed => instance.node_ids().all(|node| {
                let mut pairs = traces[0].steps_of(node).zip(traces[1].steps_of(node));
                pairs.all(|(one, other)| facts_of(one, relation).eq(facts_of(other, relation)))
            }),
            Condition::Occurs => agree(traces, relation, Trace::occurring),
            Condition::Settles => agree(traces, relation, Trace::ultimate),
            Condition::Ends => {
                let mut repeated = traces.iter().filter_map(Trace::repeated).flatten();
                repeated.all(|record| facts_of(record, relation).next().is_none())
            }
            Condition::Finite => traces.iter().all(|trace| trace.growing != Some(relation)),
        }
    }
}
