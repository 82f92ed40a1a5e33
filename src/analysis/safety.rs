//! Temporal safety: checks whether every node stabilizes (*Dedalus: Datalog in time and space*,
//! §4.2).
//!
//! A node stabilizes in a run if its facts D are the same at every step from some step on. Three
//! things can prevent this:
//!
//! 1. A component of the dependency graph that depends on itself through `@next` or `@async`, and
//!    whose facts never stop changing.
//! 2. A message that is sent forever to a relation that does not persist it. Its fact comes and
//!    goes.
//! 3. A value that grows forever ([`crate::infinite`]).
//!
//! **Claim.** If none of these is reported, every node stabilizes in every fair run.
//!
//! The proof is by induction over the components. Consider a component C. From some step T on, the
//! facts that C reads from outside are constant. The same is true for the carried facts from rules
//! whose bodies are outside C. The messages of such rules either end ([`crate::recurrence`]), or
//! their relation is persisted exactly, so that it only grows.
//!
//! Let p in C be the head of an inductive or async rule that reads C. The relation p is *kept* if
//! one of these conditions holds:
//!
//! - (A) p has its exact persistence rule. Then the facts of p only grow.
//! - (B) Each inductive or async rule of p that reads C is a narrowing persistence
//!   `p(X̄)@next :- p(X̄), …` whose other literals are outside C. After T, a fact that passed such
//!   a rule once passes it at every step. So the carried facts of p only grow.
//! - (C) Each rule of p that reads C, even a deductive one, is a narrowing persistence. After T,
//!   the facts of p only shrink.
//! - (D) C = {p}, and there are two kinds of rules of p that read C. They are as in (B), or they
//!   move the value of one column in one direction up to a bound. The column and the direction are
//!   the same in all rules of the second kind. By induction over the value of that column, the
//!   facts with this value are constant from some step on.
//!
//! Without (3), there are finitely many facts. So the carried facts of a kept relation are constant
//! from some step on. If all such relations p are kept, the whole input of the deductive rules of C
//! is constant, and so is C. A component that holds at finitely many steps only stabilizes in any
//! case.

use crate::Analysis;
use crate::dependency::{CycleFinder, Dependencies, Dependency};
use crate::infinite::Extent;
use crate::persistence::guarded;
use crate::ranges::Ranges;
use crate::recurrence::{Recurrence, temporal_components};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{HeadTerm, Program, RelationId, Rule, RuleId, RuleKind, Term};
use std::collections::BTreeSet;

/// A reason why a node may not stabilize, apart from growing values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Instability {
    /// Relations that depend on each other through `@next` or `@async`.
    Cycle {
        /// The rules that derive a relation of the component which is not kept, in order.
        rules: Vec<RuleId>,
        /// The cycle through the first of these rules, as text.
        cycle: String,
    },
    /// A message that is sent forever to a relation that does not persist it.
    Resent {
        /// The relation of the message.
        relation: RelationId,
        /// The async rules that send it forever, in order.
        rules: Vec<RuleId>,
    },
}

/// Returns all reasons why a node may not stabilize, apart from growing values. Cycles come first,
/// in the order of their first rule. The time is linear in the size of the program.
pub fn instabilities(
    program: &Program,
    dependencies: &Dependencies,
    recurrence: &Recurrence,
) -> Vec<Instability> {
    let guarded = guarded(program);
    let mut finder = CycleFinder::new(dependencies);
    let mut cycles = Vec::new();
    let mut restless = vec![false; dependencies.components().len()];
    for (component, temporal) in temporal_components(dependencies).into_iter().enumerate() {
        if !temporal {
            continue;
        }
        let mut broken: BTreeSet<(RuleId, RelationId)> = BTreeSet::new();
        for &member in &dependencies.components()[component] {
            if recurrence.relation(member) && !guarded[member.0 as usize] {
                broken.extend(unkept(program, dependencies, recurrence, member));
            }
        }
        let Some(&(first, read)) = broken.first() else { continue };
        restless[component] = true;
        let cycle = finder.describe(program, read, program.rules[first.0 as usize].head.relation);
        let mut rules: Vec<RuleId> = broken.into_iter().map(|(rule, _)| rule).collect();
        rules.dedup();
        cycles.push((first, Instability::Cycle { rules, cycle }));
    }
    cycles.sort_unstable_by_key(|(first, _)| *first);
    let mut resent = vec![Vec::new(); program.relations.len()];
    for (index, rule) in program.rules.iter().enumerate() {
        let (id, head) = (RuleId(index as u32), rule.head.relation);
        let quiet = guarded[head.0 as usize] || restless[dependencies.component(head)];
        if rule.kind == RuleKind::Async && !quiet && recurrence.rule(id) {
            resent[head.0 as usize].push(id);
        }
    }
    let cycles = cycles.into_iter().map(|(_, cycle)| cycle);
    let resent = resent.into_iter().enumerate().filter(|(_, rules)| !rules.is_empty());
    cycles
        .chain(
            resent.map(|(i, rules)| Instability::Resent { relation: RelationId(i as u32), rules }),
        )
        .collect()
}

/// Returns the inductive and async rules through which a relation depends on itself, each with a
/// relation of the component that it reads. The relation must not have its exact persistence rule.
/// The result is empty if the relation is kept.
fn unkept(
    program: &Program,
    dependencies: &Dependencies,
    recurrence: &Recurrence,
    relation: RelationId,
) -> Vec<(RuleId, RelationId)> {
    let mut edges: Vec<(RelationId, &Dependency)> = dependencies
        .edges_into(relation)
        .filter(|(read, edge)| dependencies.on_cycle(*read, relation) && recurrence.rule(edge.rule))
        .collect();
    edges.sort_unstable_by_key(|(read, edge)| (edge.rule, edge.span, *read));
    let narrowing: Vec<bool> = edges
        .iter()
        .map(|(_, e)| program.rules[e.rule.0 as usize].repeated_atom().is_some())
        .collect();
    let alone: Vec<bool> = edges
        .iter()
        .enumerate()
        .map(|(i, (_, edge))| {
            let same = |j: usize| edges.get(j).is_some_and(|(_, other)| other.rule == edge.rule);
            !(same(i + 1) || i > 0 && same(i - 1))
        })
        .collect();
    let filters = |i: usize| narrowing[i] && alone[i];
    let temporal: Vec<usize> = (0..edges.len()).filter(|&i| edges[i].1.is_temporal()).collect();
    let by_constant_filter = temporal.iter().all(|&i| filters(i));
    let only_shrinks = narrowing.iter().all(|narrows| *narrows);
    if by_constant_filter || only_shrinks {
        return Vec::new();
    }
    let single = dependencies.components()[dependencies.component(relation)].len() == 1;
    if single && alone.iter().all(|alone| *alone) {
        let mut common: Option<BTreeSet<(usize, bool)>> = None;
        for i in (0..edges.len()).filter(|&i| !filters(i)) {
            let moves = bounded_moves(program, &program.rules[edges[i].1.rule.0 as usize]);
            common = Some(match common {
                None => moves,
                Some(columns) => columns.intersection(&moves).copied().collect(),
            });
        }
        if common.is_some_and(|columns| !columns.is_empty()) {
            return Vec::new();
        }
    }
    temporal.into_iter().filter(|&i| !filters(i)).map(|i| (edges[i].1.rule, edges[i].0)).collect()
}

/// Returns the columns that a rule moves in one direction up to a bound. `true` means upward. The
/// rule must read the relation of its head exactly once.
fn bounded_moves(program: &Program, rule: &Rule) -> BTreeSet<(usize, bool)> {
    let Some(atom) = rule.positive.iter().find(|atom| atom.relation == rule.head.relation) else {
        return BTreeSet::new();
    };
    if rule.head.is_aggregated() {
        return BTreeSet::new();
    }
    let ranges = Ranges::of(program, rule);
    let step = |(column, (term, head)): (usize, (&Term, &HeadTerm))| {
        let (Term::Variable(variable), HeadTerm::Expr(expr)) = (term, head) else { return None };
        let linear = ranges.linear(expr)?;
        let up = linear.offset > 0;
        let bounded =
            if up { ranges.has_upper(linear.root) } else { ranges.has_lower(linear.root) };
        (linear.root == *variable && linear.offset != 0 && bounded).then_some((column, up))
    };
    atom.terms.iter().zip(&rule.head.terms).enumerate().filter_map(step).collect()
}

/// Returns the instabilities that deserve a warning.
///
/// Timers and inputs are meant to keep a node busy, so the retries and replies that they cause are
/// left out. So is a cycle with a counter, which [`crate::infinite`] judges.
pub fn unintended(program: &Program, analysis: &Analysis) -> Vec<Instability> {
    let Analysis { dependencies, counters, instabilities, .. } = analysis;
    let head = |rule: RuleId| program.rules[rule.0 as usize].head.relation;
    let over_time = counters.iter().filter(|counter| counter.extent == Extent::OverTime);
    let counting: BTreeSet<usize> =
        over_time.map(|counter| dependencies.component(head(counter.rule))).collect();
    let unprompted =
        Recurrence::assuming(program, dependencies, |rule| !program.is_message(rule.head.relation));

    let mut unintended = instabilities.clone();
    unintended.retain_mut(|instability| match instability {
        Instability::Cycle { rules, .. } => {
            let is_explained = |&rule: &RuleId| {
                !program.is_message(head(rule))
                    || counting.contains(&dependencies.component(head(rule)))
            };
            !rules.iter().any(is_explained) && rules.iter().any(|&rule| unprompted.rule(rule))
        }
        Instability::Resent { rules, .. } => {
            rules.retain(|&rule| unprompted.rule(rule));
            !rules.is_empty()
        }
    });
    unintended
}

/// Returns the warning about an instability.
pub fn warning(program: &Program, instability: &Instability) -> Diagnostic {
    let span = |rule: RuleId| program.rules[rule.0 as usize].head.span;
    match instability {
        Instability::Cycle { rules, cycle } => {
            let message = format!(
                "a node may never stabilize: this rule is part of the recursion {cycle} through `@next` or `@async`"
            );
            let mut warning = Diagnostic::at(
                codes::NEVER_QUIET,
                span(rules[0]),
                message,
                "its facts may change forever",
            );
            for &other in rules[1..].iter().take(SHOWN) {
                warning = warning.with(span(other), "part of the same recursion");
            }
            warning.help(
                "this is not an error, but a search may take longer; it is certain to end if the relations are \
                 only kept (`p(X)@next :- p(X)`), end with an event, or count up to a bound",
            )
        }
        Instability::Resent { relation, rules } => {
            let name = &program.relation(*relation).name;
            let message = format!(
                "`{name}` may be sent repeatedly, and holds only in the steps in which a copy arrives"
            );
            let label = "sent in each step in which the body is true";
            let mut warning = Diagnostic::at(codes::SENT_FOR_EVER, span(rules[0]), message, label);
            for &other in rules[1..].iter().take(SHOWN) {
                warning = warning.with(span(other), "and here");
            }
            let rule = crate::classify::persistence_rule(program, *relation);
            warning
                .help(format!("if `{name}` should stay true once it has arrived, write `{rule};`"))
                .help("if each copy is an event that counts on its own, nothing is missing")
        }
    }
}

/// Maximum number of further rules that a warning shows.
const SHOWN: usize = 4;
