//! Finds counters: columns that recursive arithmetic may fill with infinitely many values.
//!
//! The graph for this analysis has a node for each column of each relation and for each variable of
//! each rule. An edge says that values flow from one to the other, unchanged or through arithmetic.
//! Only edges with arithmetic, `count` or `sum` create new values.
//!
//! If no such edge is on a cycle, every column is finite. To see this, take the components in
//! order: each adds finitely many new values to those that flow into it. The same argument shows
//! that weakly acyclic dependencies in data exchange are safe (Fagin et al. 2005).
//!
//! An edge is harmless if its rule limits the values: `N + 1` if N has an upper bound, `N - 1` if N
//! has a lower bound, any arithmetic on variables with finitely many values, and `% 10`. Locations
//! do not count as columns, because facts outside the network are dropped.
//!
//! Tuples, sets and maps create new values without arithmetic: `p((X, X))@next :- p(X)`. So an edge
//! also says how many levels of nesting it adds, or removes if a pattern takes a value apart. A
//! cycle that adds levels is a counter.
//!
//! A column that merges has one value for each key. So arithmetic is harmless if it never goes
//! beyond this value: `D + W` in a column of type `min` if W is at least 0, and `D - W` in one of
//! type `max`. The value then changes finitely often, because its first value is a bound. There are
//! two conditions:
//!
//! - On a cycle through `@next` or `@async`, the relation must be persisted. Otherwise, each step
//!   has new first values.
//! - The computed values must not create new keys, because each key has its own first value. So
//!   edges also lead from the key to the column that merges, and all columns on the cycle must
//!   merge in the same way.

mod cycles;
mod flows;

use crate::cursors;
use crate::dependency::Dependencies;
use crate::ranges::Ranges;
use crate::recurrence::Recurrence;
use cycles::FlowCycles;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::rule::{BinaryOperator, Comparator};
use dedalus::program::{
    Condition, Expr, Program, RelationId, Rule, RuleId, RuleKind, Term, VariableId,
};
use flows::{Flow, Growth, ValueFlowGraph};
use petgraph::graph::EdgeIndex;
use petgraph::visit::EdgeRef;
use std::collections::BTreeSet;

/// The effect of a counter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CounterExtent {
    /// The cycle has only deductive rules, so one local step may derive infinitely many facts.
    OneStep,
    /// The cycle includes an inductive or async rule, so the number of states may be infinite.
    OverTime,
}

/// A rule that may create infinitely many values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Counter {
    /// The rule that contains the arithmetic.
    pub rule: RuleId,
    /// The effect of the counter.
    pub extent: CounterExtent,
    /// A relation on the cycle, and the index of its column that grows.
    pub column: (RelationId, usize),
    /// A column on the cycle that carries the values from step to step, so that they show in the
    /// states of a search.
    pub stored: Option<(RelationId, usize)>,
}

impl Counter {
    /// Iterates over the columns in which its growth can be observed.
    pub fn columns(&self) -> impl Iterator<Item = (RelationId, usize)> {
        std::iter::once(self.column).chain(self.stored)
    }
}

/// Finds the counters of a program, sorted by rule. Each rule has at most one counter for each
/// extent. The time is linear in the size of the program.
pub fn counters(
    program: &Program,
    dependencies: &Dependencies,
    recurrence: &Recurrence,
) -> Vec<Counter> {
    counters_among(program, dependencies, recurrence, |_| true)
}

/// Returns the counters that deserve a warning: those that can go on after all events and all `may`
/// rules with a limit are used up. Theorems and proofs must read all counters instead, because they
/// do not assume these limits.
pub fn unlimited(
    program: &Program,
    dependencies: &Dependencies,
    counters: &[Counter],
) -> Vec<Counter> {
    let offers_limited_input = |rule: &Rule| {
        program.may_rules().any(|input| input.offer == rule.head.relation && input.limit.is_some())
    };
    let recurrence = Recurrence::with_ending_rules(program, dependencies, offers_limited_input);
    let mut unlimited = counters_among(program, dependencies, &recurrence, |rule| {
        recurrence.is_recurrent_rule(rule)
    });
    // A single input is enough to start an endless step, so limits do not help against counters
    // within one step. We take those from the original list. A cursor ends a step, but what the
    // step has computed may still feed the next one.
    let is_bounded_view = |counter: &Counter| {
        let head = program.rules[counter.rule].head.relation;
        program.rules_deriving(head).all(|rule| rule.kind == RuleKind::Deductive)
            && cursors::is_bounded(program, head, None)
    };
    unlimited.retain(|counter| counter.extent == CounterExtent::OverTime);
    // Only faults raise the number of a connection.
    unlimited.retain(|counter| !program.implements_connections(&program.rules[counter.rule]));
    let in_step = counters.iter().filter(|counter| counter.extent == CounterExtent::OneStep);
    for &counter in in_step {
        if !is_bounded_view(&counter) {
            unlimited.push(counter);
        } else if counter.stored.is_some() {
            unlimited.push(Counter { extent: CounterExtent::OverTime, ..counter });
        }
    }
    unlimited.sort_unstable();
    unlimited
}

/// Finds the counters whose cycles consist of `wanted` rules.
fn counters_among(
    program: &Program,
    dependencies: &Dependencies,
    recurrence: &Recurrence,
    wanted: impl Fn(RuleId) -> bool,
) -> Vec<Counter> {
    // Only the edges of recursive rules can be on a cycle.
    let is_recursive = |rule: &Rule| {
        rule.positive.iter().any(|atom| dependencies.on_cycle(atom.relation, rule.head.relation))
    };
    let rules =
        RuleId::enumerate(&program.rules).filter(|&(id, rule)| wanted(id) && is_recursive(rule));
    let flows = ValueFlowGraph::new(program, rules);
    let creates_values = |flow: &Flow| flow.over_time != Growth::Never || flow.nesting > 0;
    if !flows.graph.edge_weights().any(creates_values) {
        return Vec::new();
    }

    let deductive_cycles = FlowCycles::new(&flows, |flow| flow.kind == RuleKind::Deductive);
    let all_cycles = FlowCycles::new(&flows, |_| true);
    let grows_in_step = growing_edges(program, &deductive_cycles, |flow| flow.in_step);
    let grows_over_time = growing_edges(program, &all_cycles, |flow| flow.over_time);
    let is_temporal = all_cycles.are_temporal();
    let least_columns = all_cycles.least_columns();
    let stored_columns = all_cycles.stored_columns();

    let mut counters = Vec::new();
    for (component, edge) in all_cycles.edges() {
        let rule = edge.weight().rule;
        let can_go_on = is_temporal[component] && recurrence.is_recurrent_rule(rule);
        let extent = if grows_in_step.contains(&edge.id()) {
            CounterExtent::OneStep
        } else if grows_over_time.contains(&edge.id()) && can_go_on {
            CounterExtent::OverTime
        } else {
            continue;
        };
        // If the edge ends at a variable instead of a column, name a column of its component.
        if let Some(column) = flows.graph[edge.target()].column().or(least_columns[component]) {
            counters.push(Counter { rule, extent, column, stored: stored_columns[component] });
        }
    }

    counters.sort_unstable();
    counters.dedup_by_key(|counter| (counter.rule, counter.extent));
    counters
}

/// Returns the edges on these cycles that create ever new values, by arithmetic or by nesting.
fn growing_edges(
    program: &Program,
    cycles: &FlowCycles<'_>,
    growth: fn(&Flow) -> Growth,
) -> BTreeSet<EdgeIndex> {
    let merges_uniformly = cycles.merge_uniformly(program);
    let nests_forever = cycles.nest_forever();

    let mut growing = BTreeSet::new();
    for (component, edge) in cycles.edges() {
        let by_arithmetic = match growth(edge.weight()) {
            Growth::Never => false,
            Growth::UnlessMerged => !merges_uniformly[component],
            Growth::Always => true,
        };
        let by_nesting = edge.weight().nesting > 0 && nests_forever[component];
        if by_arithmetic || by_nesting {
            growing.insert(edge.id());
        }
    }
    growing
}

/// Finds the comparisons that limit a counter, each as its rule and its index among the conditions.
///
/// An example is `N < 3` in `p(N + 1)@next :- p(N), N < 3`. We remove all comparisons, and look for
/// cycles that could then count from step to step forever. A limit compares a column on such a
/// cycle with a fixed value, and becomes false if the counter goes on. The limit is in the counting
/// rule, or in a rule on which the counting rule depends. A rule counts down if it subtracts.
///
/// A column that one rule counts up and another down, such as a number of free slots, has no limits
/// in this sense. Its comparisons belong to the protocol, and are not there to keep the model
/// finite.
pub fn limits<'p>(program: &'p Program, dependencies: &Dependencies) -> Vec<(&'p Rule, usize)> {
    let mut without_comparisons = program.rules.clone();
    for rule in &mut without_comparisons {
        rule.conditions.retain(|condition| !matches!(condition, Condition::Compare { .. }));
    }
    let flows = ValueFlowGraph::new(program, RuleId::enumerate(&without_comparisons));
    let cycles = FlowCycles::new(&flows, |_| true);
    let recurrence = Recurrence::of(program, dependencies);

    let mut limits = BTreeSet::new();
    for counting in one_way_counting_rules(&without_comparisons, &cycles) {
        let counts_faults = program.implements_connections(&program.rules[counting.rule]);
        if counts_faults || !recurrence.is_recurrent_rule(counting.rule) {
            continue;
        }
        let body = &program.rules[counting.rule].positive;
        let is_needed = dependencies.read_by(body.iter().map(|atom| atom.relation));
        let is_counted_column =
            |relation, column| cycles.component(flows.node(relation, column)) == counting.component;

        for (id, rule) in RuleId::enumerate(&program.rules) {
            // The guard of a `may` rule limits the workload, and not the protocol.
            let is_workload = program.may_rules().any(|input| input.offer == rule.head.relation);
            let is_hidden = program.implements_connections(rule);
            if is_workload || is_hidden || id != counting.rule && !is_needed[rule.head.relation] {
                continue;
            }
            let ranges = Ranges::of(program, &without_comparisons[id]);
            let counted = variables_in_columns(rule, is_counted_column);
            for (index, condition) in rule.conditions.iter().enumerate() {
                if counting.is_stopped_by(program, rule, condition, &ranges, &counted) {
                    limits.insert((id, index));
                }
            }
        }
    }
    limits.into_iter().map(|(id, index)| (&program.rules[id], index)).collect()
}

/// A rule that counts from step to step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct CountingRule {
    rule: RuleId,
    /// The component of the graph of flows in which it counts.
    component: usize,
    counts_up: bool,
}

/// Finds the counting rules, except those whose relation another rule counts back.
fn one_way_counting_rules(rules: &[Rule], cycles: &FlowCycles<'_>) -> BTreeSet<CountingRule> {
    let is_temporal = cycles.are_temporal();
    let subtracts = |part: &Expr| matches!(part, Expr::Binary(BinaryOperator::Subtract, ..));

    let mut counting_rules = BTreeSet::new();
    let mut directions = BTreeSet::new();
    for (component, edge) in cycles.edges() {
        let &Flow { rule, over_time, .. } = edge.weight();
        if over_time == Growth::Always && is_temporal[component] {
            let counts_up = !rules[rule].subexpressions().any(subtracts);
            counting_rules.insert(CountingRule { rule, component, counts_up });
            directions.insert((rules[rule].head.relation, component, counts_up));
        }
    }

    counting_rules.retain(|&CountingRule { rule, component, counts_up }| {
        let opposite = (rules[rule].head.relation, component, !counts_up);
        !directions.contains(&opposite)
    });
    counting_rules
}

impl CountingRule {
    /// Whether a condition becomes false once this rule has moved one of the `counted` variables
    /// far enough.
    fn is_stopped_by(
        &self,
        program: &Program,
        rule: &Rule,
        condition: &Condition,
        ranges: &Ranges,
        counted: &[VariableId],
    ) -> bool {
        let Condition::Compare { comparator, left, right, .. } = condition else { return false };
        let stops = |value: &Expr, comparator, limit: &Expr| {
            let is_counted =
                ranges.linear(value).is_some_and(|linear| counted.contains(&linear.root));
            let is_approached = match comparator {
                Comparator::Lt | Comparator::Le => self.counts_up,
                Comparator::Gt | Comparator::Ge => !self.counts_up,
                // `S != {}` and `M != self` only tell cases apart.
                Comparator::Ne => {
                    ranges.is_integer(limit) || is_given_integer(program, rule, limit)
                }
                Comparator::Eq => false,
            };
            // A counter never reaches a placeholder such as `none`.
            let is_symbol = matches!(limit, Expr::Constant(value) if value.integer().is_none());
            is_counted && is_approached && !is_symbol && ranges.is_finite_expr(limit)
        };
        stops(left, *comparator, right) || stops(right, comparator.mirrored(), left)
    }
}

/// Returns whether an expression is a variable that a rule reads from a column of integer inputs.
fn is_given_integer(program: &Program, rule: &Rule, expr: &Expr) -> bool {
    let Expr::Variable(variable) = expr else { return false };
    let has_integers = |relation, column: usize| {
        let mut given = program.premises.facts.iter().map(|given| &given.fact);
        given.any(|fact| fact.relation == relation && fact.values[column].integer().is_some())
    };
    variables_in_columns(rule, has_integers).contains(variable)
}

/// Returns the variables that the positive atoms of a rule have in the selected columns.
fn variables_in_columns(
    rule: &Rule,
    is_selected: impl Fn(RelationId, usize) -> bool,
) -> Vec<VariableId> {
    let mut variables = Vec::new();
    for atom in &rule.positive {
        for (column, &term) in atom.terms.iter().enumerate() {
            if let Term::Variable(variable) = term
                && is_selected(atom.relation, column)
            {
                variables.push(variable);
            }
        }
    }
    variables
}

/// Returns the warning about a counter.
pub fn warning(program: &Program, counter: &Counter) -> Diagnostic {
    let rule = &program.rules[counter.rule];
    let (relation, column) = counter.column;
    let column = program.show_column(relation, column);
    let warning = |code, problem: &str, fallback: &str| {
        let message = format!("{problem}: {column} may grow without bound");
        Diagnostic::at(code, rule.head.span, message, "computes new values from its own values")
            .help(format!("bound the value in the rule, such as `N < 100`; otherwise, {fallback}"))
    };

    match counter.extent {
        CounterExtent::OneStep => warning(
            codes::INFINITE_STEP,
            "one local step may derive infinitely many facts",
            "the step ends at `--max-facts`",
        ),
        CounterExtent::OverTime => warning(
            codes::INFINITE_STATES,
            "there may be infinitely many states",
            "limit the search with `--max-states`",
        ),
    }
}
