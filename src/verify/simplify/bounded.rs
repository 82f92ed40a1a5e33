//! Programs whose integers could grow forever by the form of their rules, but do not in any run.
//!
//! A term grows with each timeout, `term(T + 1)@next :- timeout(), term(T);`, and there are two timeouts. The rules
//! alone do not show that, so they have infinitely many instances. Without finitely many instances there are no
//! reductions.
//!
//! So the search first assumes a bound for the results of arithmetic, and checks it. A rule that computes a greater
//! value does not fire, and a generated relation gets a fact instead. This relation is declared with `never`.
//! Reductions preserve `never` properties, so the search finds a violation if there is one. If there is none, no rule
//! was ever kept from firing, and the program with the bound has the same runs as the program itself.

use super::{Simplification, Solver, Subject};
use crate::knowledge::{Divergence, Knowledge, Status, StopReason};
use analysis::dependency::Dependencies;
use analysis::infinite::counters;
use analysis::recurrence::Recurrence;
use dedalus::function::Function;
use dedalus::program::{
    Comparator, Condition, Destination, Expr, Feature, Head, HeadTerm, Program, Property, PropertyKind, Relation,
    RelationId, Rule, RuleKind, Value, VariableId,
};
use dedalus::source::Span;
use engine::eval::ground::Ground;
use engine::reduce::Reductions;
use semantics::StepRecord;
use semantics::budget::{Bound, Budget};
use semantics::replay::check_claim;
use semantics::violation::{check_violation, failing_step};
use std::collections::BTreeMap;
use witness::run::{End, Policy, run};

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "bounded integers", supports, solve };

/// The number of simulated runs that suggest a bound.
const RUNS: u64 = 16;

/// The maximum number of transitions of such a run, for each node.
const STEPS: usize = 64;

/// The maximum number of facts in a step of such a run.
const FACTS: usize = 2_000;

/// The maximum bound. Programs that compute greater values are searched without a bound.
const MAX_BOUND: i64 = 1 << 10;

/// What is added to the bound if simulated runs probably miss the greatest values.
const MARGIN: i64 = 2;

/// The maximum number of facts and rule instances when a program with a counter is grounded. It usually has infinitely many.
const MAX_COUNTING_FACTS: usize = 1 << 13;

/// Returns the ground rules of a program. Gives up early if its integers may grow forever.
pub(super) fn ground(program: &Program, budget: &Budget) -> Option<Ground> {
    let dependencies = Dependencies::of(program);
    let counts = !counters(program, &dependencies, &Recurrence::of(program, &dependencies)).is_empty();
    let max_facts = if counts { budget.max_facts.min(MAX_COUNTING_FACTS) } else { budget.max_facts };
    Ground::new(program, &Budget { max_facts, ..budget.clone() })
}

/// The bound is one more `never` property, which changes no run as long as it holds.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
    }
}

fn solve(subject: &Subject<'_>, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let (program, budget) = (subject.program, solver.budget);
    if program.merges() || subject.ground(budget).is_some() || solver.options.reductions == Reductions::NONE {
        return None;
    }
    if program.rules.iter().all(|rule| computed(rule).is_empty()) {
        return None;
    }
    let most = greatest(program, budget).filter(|&most| most <= MAX_BOUND)?;
    // Simulated runs have no faults. And if nodes receive one message at a time, they miss more of the orders.
    let is_rough = program.faults.allow_any() || program.has(Feature::Serial);
    let mut bounds = is_rough.then_some(most + MARGIN).into_iter().chain([most]);
    let (ground, bounded) = bounds.find_map(|most| {
        let bounded = bounded(program, most);
        Ground::new(&bounded, budget).map(|ground| (ground, bounded))
    })?;
    let smaller = Subject { program: &bounded, ground: Some(ground).into() };
    let (found, is_exceeded) = carry_over(program, solver.solve_subject(smaller));
    // If the bound is too low, the program itself is searched, as long as there is time and no violation is known.
    (!is_exceeded || found.has_violation() || budget.check().is_err()).then_some(found)
}

/// Returns the program with a bound for the results of arithmetic. It must have a rule.
fn bounded(program: &Program, most: i64) -> Program {
    let (mut bounded, span) = (program.clone(), program.rules[0].span);
    let exceeded = add_never(&mut bounded, "integer_exceeded", false, span);
    for at in 0..program.rules.len() {
        for value in computed(&program.rules[at]) {
            let compare = |comparator, bound| Condition::Compare {
                comparator,
                left: value.clone(),
                right: Expr::Constant(Value::Int(bound)),
                checked: false,
                span,
            };
            for outside in [compare(Comparator::Gt, most), compare(Comparator::Lt, -most)] {
                let mut rule = Rule { kind: RuleKind::Deductive, ..program.rules[at].clone() };
                rule.head = Head { relation: exceeded, destination: Destination::Here, terms: Vec::new(), span };
                rule.conditions.push(outside);
                bounded.rules.push(rule);
            }
            bounded.rules[at].conditions.extend([compare(Comparator::Le, most), compare(Comparator::Ge, -most)]);
        }
    }
    bounded
}

/// Adds a relation without columns and rules, and a last property which says that it never holds.
pub(super) fn add_never(program: &mut Program, name: &str, observer: bool, span: Span) -> RelationId {
    let relation = program.add_relation(Relation { observer, ..Relation::derived(name.to_string(), 0, span) });
    // The new property must not end the question about the outcome.
    program.outputs_declared = program.asks_for_outcome();
    program.properties.push(Property { kind: PropertyKind::Never, relation, span, promise: None });
    relation
}

/// Returns what a search of the bounded program shows about `program`, and whether the bound failed: some run exceeds it,
/// or this is not known after a complete search.
///
/// Unless the bound holds, only runs that replay in `program` count.
fn carry_over(program: &Program, mut found: Knowledge) -> (Knowledge, bool) {
    // A snapshot anticipates a step, so an observer can fail on it before any step exceeds the bound.
    found.cut.take_if(
        |cut| matches!(cut, StopReason::RuntimeError { schedule, .. } if failing_step(program, schedule).is_none()),
    );
    let is_exceeded = match found.properties.pop() {
        Some(Status::Holds(_)) => return (found, false),
        Some(Status::Open) => found.cut.is_none(),
        _ => true,
    };
    (replaying(program, found, &Budget { max_facts: FACTS, ..Budget::default() }), is_exceeded)
}

/// Returns only those counterexamples of a search that replay in `program`. It then counts as dismissed.
pub(crate) fn replaying(program: &Program, mut found: Knowledge, budget: &Budget) -> Knowledge {
    for (status, property) in found.properties.iter_mut().zip(&program.properties) {
        let is_real = |schedule| check_violation(program, schedule, property, budget).is_ok();
        if !status.counterexample().is_some_and(is_real) {
            *status = Status::Open;
        }
    }
    let divergence = found.outcome.counterexample().cloned().filter(|Divergence { fact, holds, lacks }| {
        let is_real = |schedule, claim| check_claim(program, schedule, fact, claim, budget).is_ok();
        is_real(holds, true) && is_real(lacks, false)
    });
    let contested = divergence.iter().map(|found| found.fact.clone()).collect();
    let cut = found.cut.take().or(Some(StopReason::Dismissed));
    Knowledge { contested, cut, ..found.without_outcome() }.with_divergence(divergence)
}

/// Returns the expressions whose values a rule computes with arithmetic, and puts into its head.
fn computed(rule: &Rule) -> Vec<Expr> {
    let mut variables: BTreeMap<VariableId, Vec<Expr>> = BTreeMap::new();
    for condition in &rule.conditions {
        if let Condition::Bind { variable, value, .. } = condition {
            variables.insert(*variable, numbers(value, &variables));
        }
    }
    let terms = rule.head.terms.iter().filter_map(|term| match term {
        HeadTerm::Expr(value) => Some(value),
        HeadTerm::Aggregate(_) => None,
    });
    terms.flat_map(|value| numbers(value, &variables)).collect()
}

/// Returns the computed numbers in the value of an expression. `variables` has those in the values of variables. A tuple,
/// a set or a map only contains numbers.
fn numbers(value: &Expr, variables: &BTreeMap<VariableId, Vec<Expr>>) -> Vec<Expr> {
    let (mut open, mut found) = (vec![value], Vec::new());
    while let Some(part) = open.pop() {
        match part {
            Expr::Constant(_) => {}
            Expr::Variable(variable) => found.extend(variables.get(variable).into_iter().flatten().cloned()),
            Expr::Apply(Function::Tuple | Function::Set | Function::Map | Function::Entries, parts) => {
                open.extend(parts)
            }
            Expr::Negate(_) | Expr::Binary(..) | Expr::Apply(..) => found.push(part.clone()),
        }
    }
    found
}

/// Returns the greatest absolute value of an integer in the facts of some simulated runs. Returns `None` if it still
/// grows in the second half of a run without a loop, or if a run reaches a limit.
fn greatest(program: &Program, budget: &Budget) -> Option<i64> {
    // The runs are short. Their number does not depend on the time that is left, so that the same program is always
    // searched in the same way.
    let max_transitions = STEPS * program.nodes.len().max(1);
    let short = Budget { max_transitions, max_facts: budget.max_facts.min(FACTS), ..budget.clone() };
    let size = |value: &Value| value.integer().map_or(0, i64::saturating_abs);
    let mut most = program.facts.iter().flat_map(|given| given.fact.values.iter().map(size)).max().unwrap_or(0);
    for seed in 0..RUNS {
        let run = run(program, if seed == 0 { Policy::Fifo } else { Policy::Seeded(seed) }, &short);
        if matches!(run.end, End::Stopped(bound) if bound != Bound::Transitions) {
            return None;
        }
        let greatest = |records: &[StepRecord]| {
            let facts = records.iter().flat_map(|record| &record.derived);
            facts.flat_map(|fact| fact.values.iter().map(size)).max().unwrap_or(0)
        };
        let (first, second) = run.records.split_at(run.records.len() / 2);
        most = most.max(greatest(first));
        let last = greatest(second);
        if last > most && !matches!(run.end, End::Closed(_)) {
            return None;
        }
        most = most.max(last);
    }
    Some(most)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::read::read;
    use dedalus::program::{NodeId, resolve};
    use dedalus::schedule::{Schedule, ScheduledStep};
    use dedalus::syntax::load::Input;

    /// `one` is true in the first step, and `two` never is.
    #[test]
    fn without_a_known_bound_only_runs_that_replay_count() {
        let text = "nodes a; never one, two; go(#a)@1; one() :- go(); two() :- go(), notin go();".to_string();
        let input = Input::Text { name: "test.ded".to_string(), text };
        let (program, _) = read(&[input], &resolve::Options::default()).program.expect("a program");
        let step = Schedule { stem: vec![ScheduledStep::of(NodeId(0), [])], cycle: Vec::new() };
        let violated = Status::Fails(step);
        let carried = |first: &Status<Schedule>, bound: Status<Schedule>, cut: Option<StopReason>| {
            let properties = vec![first.clone(), violated.clone(), bound];
            let (found, is_exceeded) = carry_over(&program, Knowledge { properties, cut, ..Knowledge::default() });
            assert!(found.outcome.is_open() && found.properties[1].is_open());
            (found.properties[0].clone(), is_exceeded)
        };
        let time = || Some(StopReason::Bound(Bound::Time));
        assert_eq!(carried(&violated, Status::Open, time()), (violated.clone(), false));
        assert_eq!(carried(&Status::EXPLORED, Status::Open, time()), (Status::Open, false));
        assert_eq!(carried(&Status::EXPLORED, Status::Open, None), (Status::Open, true));
        assert_eq!(carried(&violated, violated.clone(), time()), (violated.clone(), true));
    }
}
