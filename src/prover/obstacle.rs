//! What keeps the prover from handling a goal or a rule. All of it is known before the solver
//! starts.

use crate::smt::ground::IS_AVAILABLE;
use crate::translate::rules::Structure;
use crate::translate::translate;
use crate::{Task, covers_fair_runs};
use analysis::infinite::Extent;
use dedalus::program::{
    Condition, Feature, HeadTerm, Program, Promise, RelationId, Rule, RuleKind,
};
use dedalus::source::Span;
use petgraph::algo::has_path_connecting;
use petgraph::graphmap::DiGraphMap;
use semantics::assumptions::broken;

/// No proof is tried for a program with more rules and facts of derived relations.
pub const MAX_CLAUSES: usize = 600;

/// Why no attempt can prove a goal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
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
    /// The goal is confluence, and the [axioms about fair runs](covers_fair_runs) do not describe
    /// the program.
    ConfluenceWithoutFairness,
    /// The goal is a liveness property that reads history, which only those axioms describe.
    HistoryWithoutFairness,
    /// The goal is a liveness property, and nodes can crash.
    LivenessWithCrashes,
}

/// Why an item of a program has no translation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[expect(missing_docs, reason = "the message of each variant describes it")]
pub enum Unsupported {
    #[error("it relies on a law of a declared join or function that was only tested")]
    UnprovedLaw,
    #[error("it joins more than two values at once")]
    JoinOfMany,
    #[error("it sets a timer or offers an input whose last column merges")]
    MergingTimerOrInput,
    #[error("it reads the facts of a numbered step")]
    NumberedStep,
    #[error("it offers an input from an aggregate over inputs")]
    AggregateOfInputs,
    #[error("it is a history rule that negates facts at another node")]
    NegationElsewhere,
    #[error("it gives a fact to a relation whose rules read several nodes")]
    FactOfObserver,
}

/// An item that the translation leaves out.
///
/// This is sound, because the axioms then allow more runs: the head of a rule or a fact may have
/// any facts at any time, and an assumption excludes nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Untranslated {
    /// The position of the item.
    pub span: Span,
    /// Why it is left out.
    pub reason: Unsupported,
    /// The relation that it defines, or `None` if it is an assumption.
    pub relation: Option<RelationId>,
}

/// Returns what rules out a proof of the property with this index, or with `None` of confluence.
pub fn obstacle(task: Task<'_>, property: Option<usize>) -> Option<Obstacle> {
    if !IS_AVAILABLE {
        return Some(Obstacle::NoSolver);
    }
    of_program(task).or_else(|| of_goal(task.program, property))
}

/// Returns why the axioms say nothing reliable about a program, whatever the goal is.
pub(crate) fn of_program(task: Task<'_>) -> Option<Obstacle> {
    let program = task.program;
    #[expect(
        clippy::disallowed_fields,
        reason = "only the instance shows that the assumptions have a model"
    )]
    let lacks_instance = program.nodes.is_empty() && !program.premises.assumptions.is_empty();

    if program.rules.len() + program.observers.len() + program.premises.facts.len() > MAX_CLAUSES {
        Some(Obstacle::TooLarge)
    } else if lacks_instance || broken(program).is_some() {
        Some(Obstacle::NoInstance)
    } else if let Some(rule) = program.synchronous.first() {
        Some(Obstacle::Synchronous(rule.span))
    } else {
        endless_rule(task).map(Obstacle::EndlessRecursion)
    }
}

fn of_goal(program: &Program, property: Option<usize>) -> Option<Obstacle> {
    if covers_fair_runs(program) {
        return None;
    }
    let Some(index) = property else { return Some(Obstacle::ConfluenceWithoutFairness) };

    // A lemma with `notin` is searched like a liveness property, but proved like an invariant.
    let property = &program.properties[index];
    if !property.kind.is_eventual() || property.promise == Some(Promise::Lemma) {
        return None;
    }

    let is_needed = program.cone_of_influence([property.relation].into_iter());
    if program.has(Feature::Crashes) {
        Some(Obstacle::LivenessWithCrashes)
    } else if program.environment.history.iter().any(|history| is_needed[history.0 as usize]) {
        Some(Obstacle::HistoryWithoutFairness)
    } else {
        None
    }
}

fn endless_rule(Task { program, analysis, .. }: Task<'_>) -> Option<Span> {
    if let Some(counter) =
        analysis.counters.iter().find(|counter| counter.extent == Extent::OneStep)
    {
        return Some(program.rules[counter.rule.0 as usize].span);
    }

    // The analysis of counters does not read observers, so any new value in their recursions is
    // suspect.
    let mut observers = program.observers.iter().filter(|rule| rule.kind == RuleKind::Deductive);
    let edges =
        observers.clone().flat_map(|rule| rule.reads().map(|read| (rule.head.relation, read)));
    let graph = DiGraphMap::<RelationId, ()>::from_edges(edges);
    let is_recursive = |rule: &Rule| {
        rule.reads().any(|read| has_path_connecting(&graph, read, rule.head.relation, None))
    };
    observers.find(|rule| computes_values(rule) && is_recursive(rule)).map(|rule| rule.span)
}

fn computes_values(rule: &Rule) -> bool {
    let in_head = |term: &HeadTerm| match term {
        HeadTerm::Expr(expr) => expr.computes(),
        HeadTerm::Aggregate(_) => true,
    };
    let in_body = |condition: &Condition| match condition {
        Condition::Bind { value, .. } | Condition::Member { value, .. } => value.computes(),
        Condition::Compare { .. } => false,
    };
    rule.head.terms.iter().any(in_head) || rule.conditions.iter().any(in_body)
}

/// Returns the items that the translation leaves out although the goals of a task may depend on
/// them, in source order.
pub fn untranslated(task: Task<'_>) -> Vec<Untranslated> {
    let program = task.program;
    let rules = translate(program);

    let mut wanted: Vec<RelationId> =
        task.properties.iter().map(|&index| program.properties[index].relation).collect();
    if task.outcome {
        wanted.extend(&program.outputs);
    }
    let lemmas = rules.lemmas.iter().filter(|(lemma, _)| wanted.contains(lemma));
    let read_by_lemmas =
        lemmas.flat_map(|(_, body)| body).filter_map(|literal| Some(literal.atom()?.predicate));
    let cone = Structure::of(&rules)
        .cone(wanted.iter().map(|relation| relation.0 as usize).chain(read_by_lemmas));

    let mut items = rules.untranslated.clone();
    items.retain(|item| {
        item.relation.is_none_or(|relation| cone.contains(&rules.written(relation.0 as usize)))
    });
    items.sort();
    items.dedup_by_key(|item| item.span);
    items
}
