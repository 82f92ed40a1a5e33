//! Temporal safety: checks whether every node stabilizes (*Dedalus: Datalog in time and space*,
//! §4.2).
//!
//! A node stabilizes in a run if its facts are the same at every step from some step on. Three
//! things can prevent this:
//!
//! 1. A component of the dependency graph that depends on itself through `@next` or `@async`, and
//!    whose facts never stop changing.
//! 2. A message that is sent forever to a relation that does not persist it. Its fact comes and
//!    goes.
//! 3. A value that grows forever ([`crate::infinite`]).
//!
//! For example, `ping(#b)@async :- up(#a);` makes `a` send in every step, so `ping` comes and goes
//! at `b` forever. With `ping()@next :- ping();`, `b` is stable once the first copy has arrived.
//!
//! **Claim.** If none of these is reported, every node stabilizes in every fair run.
//!
//! The proof is by induction over the components. Consider a component C. From some step T on, the
//! facts that C reads from outside are constant. The same is true for the *carried* facts (those
//! that `@next` passes on) from rules whose bodies are outside C. The messages of such rules either
//! end ([`crate::recurrence`]), or their relation is persisted exactly, so that it only grows.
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
use crate::dependency::{CycleFinder, Dependencies};
use crate::idempotence::can_be_kept;
use crate::infinite::CounterExtent;
use crate::persistence::{carried_messages, guarded};
use crate::ranges::Ranges;
use crate::recurrence::{Recurrence, temporal_components};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{HeadTerm, Program, RelationId, Rule, RuleId, RuleKind, Term};
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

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
        /// Whether its handlers are [idempotent](crate::idempotence).
        can_be_kept: bool,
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

    let mut cycles = BTreeMap::new();
    let mut has_unstable_cycle = vec![false; dependencies.components().len()];
    for (component, is_temporal) in temporal_components(dependencies).into_iter().enumerate() {
        if !is_temporal {
            continue;
        }
        let mut unkept_reads = BTreeSet::new();
        for &member in &dependencies.components()[component] {
            if recurrence.is_recurrent(member) && !guarded[member] {
                unkept_reads.extend(unkept(program, dependencies, recurrence, member));
            }
        }
        let Some(&(first_rule, read)) = unkept_reads.first() else { continue };

        has_unstable_cycle[component] = true;
        let cycle = finder.describe(program, read, program.rules[first_rule].head.relation);
        let rules = unkept_reads.into_iter().map(|(rule, _)| rule).dedup().collect();
        cycles.insert(first_rule, Instability::Cycle { rules, cycle });
    }

    let mut resent: BTreeMap<RelationId, Vec<RuleId>> = BTreeMap::new();
    for (id, rule) in RuleId::enumerate(&program.rules) {
        let head = rule.head.relation;
        let is_sent_forever = rule.kind == RuleKind::Async && recurrence.is_recurrent_rule(id);
        let is_reported = has_unstable_cycle[dependencies.component(head)];
        if is_sent_forever && !guarded[head] && !is_reported {
            resent.entry(head).or_default().push(id);
        }
    }

    let can_be_kept = can_be_kept(program, dependencies);
    let resent = resent.into_iter().map(|(relation, rules)| Instability::Resent {
        relation,
        rules,
        can_be_kept: can_be_kept[relation],
    });
    cycles.into_values().chain(resent).collect()
}

/// A rule that may fire infinitely often, and reads the component of its own head.
struct RecursiveRule<'p> {
    id: RuleId,
    rule: &'p Rule,
    /// The relations of the component that it reads, once per literal.
    reads: Vec<RelationId>,
}

impl RecursiveRule<'_> {
    fn is_narrowing(&self) -> bool {
        self.rule.repeated_atom().is_some()
    }

    /// Whether it is a narrowing persistence whose other literals are outside the component.
    fn is_constant_filter(&self) -> bool {
        self.is_narrowing() && self.reads.len() == 1
    }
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
    let mut reads_by_rule: BTreeMap<RuleId, Vec<RelationId>> = BTreeMap::new();
    for (read, edge) in dependencies.edges_into(relation) {
        if dependencies.on_cycle(read, relation) && recurrence.is_recurrent_rule(edge.rule) {
            reads_by_rule.entry(edge.rule).or_default().push(read);
        }
    }
    let mut rules: Vec<RecursiveRule<'_>> = reads_by_rule
        .into_iter()
        .map(|(id, reads)| RecursiveRule { id, rule: &program.rules[id], reads })
        .collect();

    // Condition (C).
    if rules.iter().all(RecursiveRule::is_narrowing) {
        return Vec::new();
    }

    // Condition (D).
    rules.retain(|rule| !rule.is_constant_filter());
    let component = &dependencies.components()[dependencies.component(relation)];
    if component.len() == 1 && share_a_bounded_move(program, &rules) {
        return Vec::new();
    }

    // Condition (B) holds if only deductive rules are left.
    let mut unkept = Vec::new();
    for RecursiveRule { id, rule, reads } in rules {
        if rule.kind != RuleKind::Deductive {
            unkept.extend(reads.into_iter().map(|read| (id, read)));
        }
    }
    unkept
}

/// A column whose value a rule moves in one direction, up to a bound.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct BoundedMove {
    column: usize,
    is_upward: bool,
}

/// Whether each rule reads its component once, and all move the same column in the same direction.
fn share_a_bounded_move(program: &Program, rules: &[RecursiveRule<'_>]) -> bool {
    if rules.iter().any(|rule| rule.reads.len() > 1) {
        return false;
    }
    let moves = rules.iter().map(|recursive| bounded_moves(program, recursive.rule));
    let shared = moves.reduce(|shared, next| shared.intersection(&next).copied().collect());
    shared.is_some_and(|shared| !shared.is_empty())
}

/// Finds moves such as that of `p(N + 1)@next :- p(N), N < 3`. The rule must read the relation of
/// its head exactly once.
fn bounded_moves(program: &Program, rule: &Rule) -> BTreeSet<BoundedMove> {
    let Some(atom) = rule.positive.iter().find(|atom| atom.relation == rule.head.relation) else {
        return BTreeSet::new();
    };
    if rule.head.is_aggregated() {
        return BTreeSet::new();
    }

    let ranges = Ranges::of(program, rule);
    let mut moves = BTreeSet::new();
    for (column, terms) in atom.terms.iter().zip(&rule.head.terms).enumerate() {
        let (&Term::Variable(old), HeadTerm::Expr(new)) = terms else { continue };
        let Some(new) = ranges.linear(new) else { continue };
        let is_upward = new.offset > 0;
        let is_bounded = if is_upward { ranges.has_upper(old) } else { ranges.has_lower(old) };
        if new.root == old && new.offset != 0 && is_bounded {
            moves.insert(BoundedMove { column, is_upward });
        }
    }
    moves
}

/// Returns the instabilities that deserve a warning.
///
/// Timers and inputs are meant to keep a node busy, so the retries and replies that they cause are
/// left out. So is a cycle with a counter, which [`crate::infinite`] judges.
pub fn unintended(program: &Program, analysis: &Analysis) -> Vec<Instability> {
    let Analysis { dependencies, counters, instabilities, .. } = analysis;
    let head = |rule: RuleId| program.rules[rule].head.relation;
    let over_time = counters.iter().filter(|counter| counter.extent == CounterExtent::OverTime);
    let counting: BTreeSet<usize> =
        over_time.map(|counter| dependencies.component(head(counter.rule))).collect();
    let is_timer_or_input = |relation| !program.is_message(relation);
    // What goes on forever even if no more timers fire and no more inputs come.
    let unprompted = Recurrence::with_ending_rules(program, dependencies, |rule| {
        is_timer_or_input(rule.head.relation)
    });
    // `once` sends again only if its body comes and goes, whose cause gets a warning of its own.
    let resending = Recurrence::with_ending_rules(program, dependencies, |rule| {
        is_timer_or_input(rule.head.relation) || program.sends_once(rule)
    });
    let is_explained = |&rule: &RuleId| {
        is_timer_or_input(head(rule)) || counting.contains(&dependencies.component(head(rule)))
    };

    let mut unintended = Vec::new();
    for instability in instabilities {
        match instability {
            Instability::Cycle { rules, .. } => {
                let is_unprompted = rules.iter().any(|&rule| unprompted.is_recurrent_rule(rule));
                if is_unprompted && !rules.iter().any(is_explained) {
                    unintended.push(instability.clone());
                }
            }
            Instability::Resent { relation, rules, can_be_kept } => {
                let mut rules = rules.clone();
                rules.retain(|&rule| resending.is_recurrent_rule(rule));
                if !rules.is_empty() {
                    unintended.push(Instability::Resent {
                        relation: *relation,
                        rules,
                        can_be_kept: *can_be_kept,
                    });
                }
            }
        }
    }
    unintended
}

/// Returns the warning about an instability.
pub fn warning(program: &Program, instability: &Instability) -> Diagnostic {
    let span = |rule: RuleId| program.rules[rule].head.span;
    match instability {
        Instability::Cycle { rules, cycle } => {
            let message = format!(
                "a node may never stabilize: this rule is part of the recursion {cycle} through \
                 `@next` or `@async`"
            );
            let mut warning = Diagnostic::at(
                codes::NEVER_QUIET,
                span(rules[0]),
                message,
                "its facts may change forever",
            );
            for &other in rules[1..].iter().take(MAX_FURTHER_RULES) {
                warning = warning.with_label(span(other), "part of the same recursion");
            }
            warning.help(
                "this is not an error, but a search may take longer; it is certain to end if the \
                 relations are only kept (`p(X)@next :- p(X)`), end with an event, or count up \
                 to a bound",
            )
        }
        Instability::Resent { relation, rules, can_be_kept } => {
            let name = program.source_name(*relation);
            let lifetime = if carried_messages(program).contains(relation) {
                "is kept only at some nodes or under a condition"
            } else {
                "holds only in the steps in which a copy arrives"
            };
            let message = format!("`{name}` may be sent repeatedly, and {lifetime}");
            let label = "sent in each step in which the body is true";
            let mut warning = Diagnostic::at(codes::SENT_FOR_EVER, span(rules[0]), message, label);
            for &other in rules[1..].iter().take(MAX_FURTHER_RULES) {
                warning = warning.with_label(span(other), "and here");
            }
            if *can_be_kept {
                let rule = crate::classify::persistence_rule(program, *relation);
                let help =
                    format!("if `{name}` should stay true once it has arrived, write `{rule};`");
                warning = warning.help(help);
            }
            warning.help("if each copy is an event that counts on its own, nothing is missing")
        }
    }
}

/// Maximum number of further rules that a warning shows.
const MAX_FURTHER_RULES: usize = 4;
