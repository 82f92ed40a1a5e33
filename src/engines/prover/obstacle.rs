//! What keeps the prover from handling a goal or a rule. All of it is known before the solver
//! starts.

pub use crate::translate::untranslated::{TranslationError, UntranslatedItem};

use crate::context::ProofTask;
use crate::translate::{ClauseLiteral, PredicateStructure, predicate_of, translate};
use classifier::cursors::is_bounded;
use classifier::infinite::CounterExtent;
use dedalus::program::role_size::FrozenSize;
use dedalus::program::{Condition, Expr, Feature, Program, Promise, RelationId, Rule, RuleKind};
use dedalus::source::Span;
use petgraph::algo::has_path_connecting;
use petgraph::graphmap::DiGraphMap;
use semantics::assumptions::breach_diagnostic;
use smt::ground::IS_AVAILABLE;

/// The size of the largest program that the prover accepts, in rules plus facts of derived
/// relations.
pub const MAX_CLAUSES: usize = 600;

/// Why no attempt can prove a goal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ProofObstacle {
    /// This build does not include Z3.
    NoSolver,
    /// The program has more than [`MAX_CLAUSES`] rules and facts of derived relations.
    TooLarge,
    /// No instance shows that the assumptions can be satisfied, so a proof might be vacuous.
    NoInstance,
    /// This rule has a meaning only in synchronous rounds.
    Synchronous(Span),
    /// This recursive rule may derive infinitely many facts within one step or snapshot. The axioms
    /// say that each group has a size and a maximum, so they would rule out such a step, and
    /// whatever a query says about it would hold vacuously.
    EndlessRecursion(Span),
    /// The rules have the value of a constant that sizes a role, so they are wrong for other sizes.
    FrozenSize(FrozenSize),
    /// The goal is confluence or a liveness property, and nodes can crash.
    LivenessWithCrashes,
    /// Nodes with connections can crash. This is the position of the declaration.
    CrashesWithConnections(Span),
}

/// Returns what rules out a proof of the property with this index. `None` stands for confluence.
pub fn obstacle(task: ProofTask<'_>, property: Option<usize>) -> Option<ProofObstacle> {
    if !IS_AVAILABLE {
        return Some(ProofObstacle::NoSolver);
    }
    program_obstacle(task, None).or_else(|| goal_obstacle(task.program, property))
}

/// Returns why the axioms say nothing reliable about a program, whatever the goal is.
/// `omitted` is [`crate::ProofLimits::skipped_obligation`].
pub(crate) fn program_obstacle(
    task: ProofTask<'_>,
    omitted: Option<&str>,
) -> Option<ProofObstacle> {
    let program = task.program;
    #[expect(
        clippy::disallowed_fields,
        reason = "only the instance shows that the assumptions have a model"
    )]
    let lacks_instance = program.nodes.is_empty() && !program.premises.assumptions.is_empty();
    let clause_count = program.rules.len() + program.observers.len() + program.premises.facts.len();

    if clause_count > MAX_CLAUSES {
        Some(ProofObstacle::TooLarge)
    } else if lacks_instance || breach_diagnostic(program).is_some() {
        Some(ProofObstacle::NoInstance)
    } else if let Some(span) = program.first_frozen_size() {
        let known_reason = task.analysis.any_size.clone().and_then(Result::err);
        Some(ProofObstacle::FrozenSize(known_reason.unwrap_or(FrozenSize::Use(span))))
    } else if let Some(connections) = program.connections()
        && program.has(Feature::CrashNotices)
    {
        Some(ProofObstacle::CrashesWithConnections(connections.span))
    } else if let Some(rule) = program.synchronous.first() {
        Some(ProofObstacle::Synchronous(rule.span))
    } else {
        endless_rule(task, omitted).map(ProofObstacle::EndlessRecursion)
    }
}

fn goal_obstacle(program: &Program, property: Option<usize>) -> Option<ProofObstacle> {
    // A lemma with `notin` is searched like a liveness property, but proved like an invariant.
    let needs_fairness = property.map(|index| &program.properties[index]).is_none_or(|property| {
        property.kind.is_eventual() && property.promise != Some(Promise::Lemma)
    });
    (needs_fairness && program.has(Feature::Crashes)).then_some(ProofObstacle::LivenessWithCrashes)
}

/// Finds a rule that may derive infinitely many facts at once, such as `n(X + 1) :- n(X)`.
fn endless_rule(task: ProofTask<'_>, omitted: Option<&str>) -> Option<Span> {
    let program = task.program;
    let is_unbounded = |rule: &&Rule| !is_bounded(program, rule.head.relation, omitted);
    let counters = task.analysis.counters.iter();
    let in_step = counters.filter(|counter| counter.extent == CounterExtent::OneStep);
    if let Some(rule) = in_step.map(|counter| &program.rules[counter.rule]).find(is_unbounded) {
        return Some(rule.span);
    }

    // The analysis of counters does not read observers, so any new value in their recursions is
    // suspect.
    let observers = program.observers.iter().filter(|rule| rule.kind == RuleKind::Deductive);
    let edges =
        observers.clone().flat_map(|rule| rule.reads().map(|read| (rule.head.relation, read)));
    let graph = DiGraphMap::<RelationId, ()>::from_edges(edges);
    let is_recursive = |rule: &Rule| {
        rule.reads().any(|read| has_path_connecting(&graph, read, rule.head.relation, None))
    };
    let mut computing = observers.filter(|rule| computes_values(rule) && is_recursive(rule));
    computing.find(is_unbounded).map(|rule| rule.span)
}

fn computes_values(rule: &Rule) -> bool {
    let in_body = |condition: &Condition| match condition {
        Condition::Bind { value, .. } | Condition::Member { value, .. } => value.computes(),
        Condition::Compare { .. } => false,
    };
    rule.head.is_aggregated()
        || rule.head.exprs().any(Expr::computes)
        || rule.conditions.iter().any(in_body)
}

/// Returns the items that the translation leaves out although the goals of a task may depend on
/// them, in source order.
pub fn untranslated(task: ProofTask<'_>) -> Vec<UntranslatedItem> {
    let program = task.program;
    let rules = translate(program);

    let mut goals: Vec<RelationId> =
        task.properties.iter().map(|&index| program.properties[index].relation).collect();
    if task.outcome {
        goals.extend(program.compared_relations());
    }
    let mut roots: Vec<_> = goals.iter().copied().map(predicate_of).collect();
    for (lemma, body) in &rules.lemmas {
        if goals.contains(lemma) {
            roots.extend(body.iter().filter_map(ClauseLiteral::predicate));
        }
    }
    let cone = PredicateStructure::new(&rules).cone(roots);

    let mut items = rules.untranslated.clone();
    items.retain(|item| {
        item.relation
            .is_none_or(|relation| cone.contains(&rules.head_predicate(predicate_of(relation))))
    });
    items.sort();
    items.dedup_by_key(|item| item.span);
    items
}
