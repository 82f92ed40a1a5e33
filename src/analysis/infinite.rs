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

use crate::dependency::Dependencies;
use crate::ranges::{Ranges, mirrored, variables};
use crate::recurrence::Recurrence;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::{Behavior, BinaryOperator, Comparator};
use dedalus::program::{
    Atom, Condition, Expr, HeadTerm, Pattern, Program, RelationId, Rule, RuleId, RuleKind, Term,
    Value, VariableId,
};
use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::{EdgeFiltered, EdgeRef};
use std::collections::BTreeSet;

/// The effect of a counter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Extent {
    /// The cycle has only deductive rules, so one local step may derive infinitely many facts.
    OneStep,
    /// The cycle includes an inductive or async rule, so the number of states may be infinite.
    OverTime,
}

/// A rule that may create infinitely many values.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Counter {
    /// The rule that contains the arithmetic.
    pub rule: RuleId,
    /// The effect of the counter.
    pub extent: Extent,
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

/// Whether arithmetic may create infinitely many values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Growth {
    None,
    /// Only if the cycle has a column that does not merge in the same way.
    UnlessMerged,
    Always,
}

impl Growth {
    fn when(grows: bool) -> Growth {
        if grows { Growth::Always } else { Growth::None }
    }

    fn on(self, merged: bool) -> bool {
        self == Growth::Always || self == Growth::UnlessMerged && !merged
    }
}

#[derive(Debug, Clone, Copy)]
struct Flow {
    rule: RuleId,
    kind: RuleKind,
    in_step: Growth,
    over_time: Growth,
    /// The number of levels of nesting that it adds.
    deeper: i64,
}

/// The nodes are columns of relations, or `None` for variables of rules.
type Flows = DiGraph<Option<(RelationId, usize)>, Flow>;

/// Returns the graph for the `rules` that are `wanted`, and the node of the first column of each
/// relation.
fn flows(
    program: &Program,
    rules: &[Rule],
    wanted: impl Fn(RuleId) -> bool,
) -> (Flows, Vec<usize>) {
    let mut graph = DiGraph::new();
    let mut first_column = Vec::with_capacity(program.relations.len());
    for (index, relation) in program.relations.iter().enumerate() {
        first_column.push(graph.node_count());
        for column in 0..relation.arity {
            graph.add_node(Some((RelationId(index as u32), column)));
        }
    }
    let guarded = crate::persistence::guarded(program);
    for (id, rule) in (0..).map(RuleId).zip(rules).filter(|&(id, _)| wanted(id)) {
        add_flows(program, rule, id, (&first_column, &guarded), &mut graph);
    }
    (graph, first_column)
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
    let is_limited = |rule: &Rule| {
        program.may_rules().any(|input| input.offer == rule.head.relation && input.limit.is_some())
    };
    let recurrence = Recurrence::assuming(program, dependencies, is_limited);
    let mut unlimited =
        counters_among(program, dependencies, &recurrence, |rule| recurrence.rule(rule));
    // A single input is enough to start an endless step.
    unlimited.retain(|counter| counter.extent == Extent::OverTime);
    unlimited.extend(counters.iter().filter(|counter| counter.extent == Extent::OneStep).cloned());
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
    let (graph, _) = flows(program, &program.rules, |id| {
        wanted(id) && is_recursive(&program.rules[id.0 as usize])
    });
    if !graph.edge_weights().any(|flow| flow.over_time != Growth::None || flow.deeper > 0) {
        return Vec::new();
    }
    let everywhere = component_of(kosaraju_scc(&graph), graph.node_count());
    let deductive = EdgeFiltered::from_fn(&graph, |edge| edge.weight().kind == RuleKind::Deductive);
    let in_a_step = component_of(kosaraju_scc(&deductive), graph.node_count());
    let mut shown: Vec<Option<(RelationId, usize)>> = vec![None; graph.node_count()];
    for at in graph.node_indices() {
        if let (Some(column), place) = (graph[at], &mut shown[everywhere[at.index()]]) {
            *place = Some(place.map_or(column, |p| p.min(column)));
        }
    }
    let deepens_in_step = deepening(&graph, &in_a_step, |flow| flow.kind == RuleKind::Deductive);
    let deepens = deepening(&graph, &everywhere, |_| true);
    let merges_in_step = merging(program, &graph, &in_a_step);
    let merges = merging(program, &graph, &everywhere);
    let takes_time = taking_time(&graph, &everywhere);
    let stored = stored_columns(&graph, &everywhere);
    let mut counters = Vec::new();
    for edge in graph.edge_references() {
        let (from, to) = (edge.source().index(), edge.target().index());
        let &Flow { rule, kind, in_step, over_time, deeper } = edge.weight();
        let in_step = in_step.on(merges_in_step[in_a_step[from]])
            || deeper > 0 && deepens_in_step[in_a_step[from]];
        let over_time =
            over_time.on(merges[everywhere[from]]) || deeper > 0 && deepens[everywhere[from]];
        let extent = if in_step && kind == RuleKind::Deductive && in_a_step[from] == in_a_step[to] {
            Extent::OneStep
        } else if over_time
            && takes_time[everywhere[from]]
            && everywhere[from] == everywhere[to]
            && recurrence.rule(rule)
        {
            Extent::OverTime
        } else {
            continue;
        };
        let head = graph[edge.target()].or(shown[everywhere[to]]);
        if let Some(column) = head {
            counters.push(Counter { rule, extent, column, stored: stored[everywhere[to]] });
        }
    }
    counters.sort_unstable();
    counters.dedup_by_key(|counter| (counter.rule, counter.extent));
    counters
}

/// Returns for each component a column that one of its inductive rules writes, or else one that an
/// async rule writes.
fn stored_columns(graph: &Flows, component: &[usize]) -> Vec<Option<(RelationId, usize)>> {
    let mut stored = vec![None; graph.node_count()];
    for kind in [RuleKind::Inductive, RuleKind::Async] {
        for edge in graph.edge_references().filter(|edge| edge.weight().kind == kind) {
            let cycle = component[edge.target().index()];
            if component[edge.source().index()] == cycle && stored[cycle].is_none() {
                stored[cycle] = graph[edge.target()];
            }
        }
    }
    stored
}

/// Returns for each component whether it has an edge of an inductive or async rule.
fn taking_time(graph: &Flows, component: &[usize]) -> Vec<bool> {
    let mut takes_time = vec![false; graph.node_count()];
    for edge in graph.edge_references() {
        let (from, to) = (component[edge.source().index()], component[edge.target().index()]);
        takes_time[from] |= from == to && edge.weight().kind != RuleKind::Deductive;
    }
    takes_time
}

/// Finds the comparisons that limit a counter, each as its rule and its index among the conditions.
///
/// Without its comparisons, some rule could count from step to step forever. A limit compares a
/// column on this cycle with a fixed value, and becomes false if the counter goes on. It is in the
/// rule that counts, or in one on which this rule depends. A rule counts down if it subtracts.
///
/// A column that one rule counts up and another down, such as a number of free slots, has no limits
/// in this sense. Its comparisons belong to the protocol, and are not there to keep the model
/// finite.
pub fn limits<'p>(program: &'p Program, dependencies: &Dependencies) -> Vec<(&'p Rule, usize)> {
    let is_comparison = |condition: &Condition| matches!(condition, Condition::Compare { .. });
    let mut unlimited = program.rules.clone();
    unlimited
        .iter_mut()
        .for_each(|rule| rule.conditions.retain(|condition| !is_comparison(condition)));
    let (graph, first_column) = flows(program, &unlimited, |_| true);
    let component = component_of(kosaraju_scc(&graph), graph.node_count());
    let (takes_time, recurrence) =
        (taking_time(&graph, &component), Recurrence::of(program, dependencies));

    let mut counting_rules = BTreeSet::new();
    let mut directions = BTreeSet::new();
    for edge in graph.edge_references() {
        let (cycle, &Flow { rule: id, over_time, .. }) =
            (component[edge.source().index()], edge.weight());
        let is_cycle = cycle == component[edge.target().index()] && takes_time[cycle];
        if over_time != Growth::Always || !is_cycle {
            continue;
        }
        let counting = &unlimited[id.0 as usize];
        let subtracts = |part: &Expr| matches!(part, Expr::Binary(BinaryOperator::Subtract, ..));
        let rises = !counting.exprs().flat_map(Expr::parts).any(subtracts);
        counting_rules.insert((id, cycle, rises));
        directions.insert((counting.head.relation, cycle, rises));
    }

    let mut found = BTreeSet::new();
    for (id, cycle, rises) in counting_rules {
        let counting = &unlimited[id.0 as usize];
        let is_counted_back = directions.contains(&(counting.head.relation, cycle, !rises));
        if is_counted_back || !recurrence.rule(id) {
            continue;
        }
        let needed = dependencies.read_by(counting.positive.iter().map(|atom| atom.relation));
        let is_counted = |relation: RelationId, column| {
            component[first_column[relation.0 as usize] + column] == cycle
        };
        for (index, rule) in program.rules.iter().enumerate() {
            if index == id.0 as usize || needed[rule.head.relation.0 as usize] {
                let ranges = Ranges::of(program, &unlimited[index]);
                let stops =
                    |&at: &usize| stops(rule, &rule.conditions[at], &ranges, rises, &is_counted);
                found.extend((0..rule.conditions.len()).filter(stops).map(|at| (index, at)));
            }
        }
    }
    found.into_iter().map(|(index, at)| (&program.rules[index], at)).collect()
}

/// Returns whether a condition of `rule` becomes false if a counted column rises, or falls, far
/// enough.
fn stops(
    rule: &Rule,
    condition: &Condition,
    ranges: &Ranges,
    rises: bool,
    is_counted: &dyn Fn(RelationId, usize) -> bool,
) -> bool {
    let Condition::Compare { comparator, left, right, .. } = condition else { return false };
    [(left, *comparator, right), (right, mirrored(*comparator), left)].into_iter().any(
        |(value, comparator, limit)| {
            let Some(root) = ranges.linear(value).map(|linear| Term::Variable(linear.root)) else {
                return false;
            };
            let is_ahead = match comparator {
                Comparator::Lt | Comparator::Le => rises,
                Comparator::Gt | Comparator::Ge => !rises,
                Comparator::Ne => true,
                Comparator::Eq => false,
            };
            let counts = |atom: &Atom| {
                (0..)
                    .zip(&atom.terms)
                    .any(|(at, term)| *term == root && is_counted(atom.relation, at))
            };
            // A counter never reaches a placeholder such as `none`.
            let is_symbol = matches!(limit, Expr::Constant(value) if value.integer().is_none());
            is_ahead && !is_symbol && ranges.is_fixed(limit) && rule.positive.iter().any(counts)
        },
    )
}

/// Returns for each component whether it has a cycle that adds levels of nesting. Only edges for
/// which `part` is true count. This is the algorithm of Bellman and Ford for cycles with a positive
/// sum.
fn deepening(graph: &Flows, component: &[usize], part: impl Fn(&Flow) -> bool) -> Vec<bool> {
    let mut deepens = vec![false; component.len()];
    let inside = |edge: &petgraph::graph::EdgeReference<'_, Flow>| {
        component[edge.source().index()] == component[edge.target().index()] && part(edge.weight())
    };
    let edges: Vec<(usize, usize, i64)> = graph
        .edge_references()
        .filter(inside)
        .map(|edge| (edge.source().index(), edge.target().index(), edge.weight().deeper))
        .collect();
    if edges.iter().all(|(_, _, deeper)| *deeper <= 0) {
        return deepens;
    }
    let mut depth = vec![0i64; graph.node_count()];
    let mut size = vec![0usize; component.len()];
    component.iter().for_each(|one| size[*one] += 1);
    let rounds = size.into_iter().max().unwrap_or(0);
    for round in 0..=rounds {
        for &(from, to, deeper) in &edges {
            if depth[from] + deeper > depth[to] {
                depth[to] = depth[from] + deeper;
                deepens[component[to]] |= round == rounds;
            }
        }
    }
    deepens
}

/// Returns for each component whether all its columns merge, and all by `min` or all by `max`.
fn merging(program: &Program, graph: &Flows, component: &[usize]) -> Vec<bool> {
    let mut types: Vec<Option<Option<&Lattice>>> = vec![None; component.len()];
    let mut merges = vec![true; component.len()];
    for at in graph.node_indices() {
        let Some((relation, column)) = graph[at] else { continue };
        let relation = program.relation(relation);
        let own = relation.lattice.as_ref().filter(|_| column + 1 == relation.arity);
        let known = types[component[at.index()]].get_or_insert(own);
        merges[component[at.index()]] &=
            own == *known && matches!(known, Some(Lattice::Min | Lattice::Max));
    }
    merges
}

fn component_of(components: Vec<Vec<NodeIndex>>, nodes: usize) -> Vec<usize> {
    let mut component = vec![0; nodes];
    for (index, members) in components.iter().enumerate() {
        for member in members {
            component[member.index()] = index;
        }
    }
    component
}

fn add_flows(
    program: &Program,
    rule: &Rule,
    id: RuleId,
    (first_column, guarded): (&[usize], &[bool]),
    graph: &mut Flows,
) {
    let ranges = Ranges::of(program, rule);
    let first_variable = graph.node_count();
    for _ in &rule.variables {
        graph.add_node(None);
    }
    let variable_node = |variable: VariableId| NodeIndex::new(first_variable + variable.0 as usize);
    let column_node = |relation: RelationId, column: usize| {
        NodeIndex::new(first_column[relation.0 as usize] + column)
    };
    let plain = Flow {
        rule: id,
        kind: rule.kind,
        in_step: Growth::None,
        over_time: Growth::None,
        deeper: 0,
    };
    let flow = |source: Source| {
        let grows = Growth::when(source.grows);
        Flow { in_step: grows, over_time: grows, deeper: source.deeper, ..plain }
    };
    for atom in rule.positive.iter().filter(|atom| !program.relation(atom.relation).is_edb()) {
        for (column, term) in atom.terms.iter().enumerate() {
            if let Term::Variable(variable) = term
                && !ranges.is_finite(*variable)
            {
                graph.add_edge(column_node(atom.relation, column), variable_node(*variable), plain);
            }
        }
    }
    for (source, bound) in rule.conditions.iter().flat_map(|condition| bindings(&ranges, condition))
    {
        graph.add_edge(variable_node(source.variable), variable_node(bound), flow(source));
    }
    let guarded = guarded[rule.head.relation.0 as usize];
    let lattice = program.relation(rule.head.relation).lattice.as_ref();
    if let (Some(_), Some(last)) = (lattice, rule.head.terms.len().checked_sub(1)) {
        for key in 0..last {
            graph.add_edge(
                column_node(rule.head.relation, key),
                column_node(rule.head.relation, last),
                plain,
            );
        }
    }
    for (column, term) in rule.head.terms.iter().enumerate() {
        let into = column_node(rule.head.relation, column);
        match term {
            HeadTerm::Expr(expr) => {
                let merges = lattice.filter(|_| column + 1 == rule.head.terms.len());
                let passed = merges.and_then(|lattice| never_passes(rule, lattice, expr));
                let is_bounded = passed
                    .is_some_and(|passed| !sources(&ranges, passed).iter().any(|from| from.grows));
                for source in sources(&ranges, expr) {
                    let mut flow = flow(source);
                    if is_bounded && source.grows {
                        flow.in_step = Growth::UnlessMerged;
                        flow.over_time =
                            if guarded { Growth::UnlessMerged } else { Growth::Always };
                    }
                    graph.add_edge(variable_node(source.variable), into, flow);
                }
            }
            HeadTerm::Aggregate(aggregate) => {
                let grows = !matches!(aggregate.function.behavior(), Behavior::Best(_));
                let keys = if grows { aggregate.keys.as_slice() } else { &[] };
                for &from in std::iter::once(&aggregate.variable).chain(keys) {
                    let source = Source {
                        variable: from,
                        grows: grows && !ranges.is_finite(from),
                        deeper: 0,
                    };
                    graph.add_edge(variable_node(from), into, flow(source));
                }
            }
        }
    }
}

/// Returns the variables that a condition binds, each paired with every source of its values.
fn bindings(ranges: &Ranges, condition: &Condition) -> Vec<(Source, VariableId)> {
    let (value, bound) = match condition {
        Condition::Compare { .. } => return Vec::new(),
        Condition::Bind { variable, value, .. } => (value, vec![(*variable, 0)]),
        Condition::Member { pattern, value, each, .. } => (
            value,
            depths(pattern)
                .into_iter()
                .map(|(bound, depth)| (bound, depth + i64::from(*each)))
                .collect(),
        ),
    };
    let into_each = |source: Source| {
        bound.iter().map(move |&(variable, depth)| {
            (Source { deeper: source.deeper - depth, ..source }, variable)
        })
    };
    sources(ranges, value).into_iter().flat_map(into_each).collect()
}

/// Returns the value D if `expr` is `D + W` in a column of type `min`, or `D - W` in one of type
/// `max`. The rule must also say that W is at least 0.
fn never_passes<'r>(rule: &'r Rule, lattice: &Lattice, expr: &'r Expr) -> Option<&'r Expr> {
    let Expr::Binary(operator, left, right) = expr else { return None };
    match (lattice, operator) {
        (Lattice::Min, BinaryOperator::Add) if is_natural(rule, right) => Some(left),
        (Lattice::Min, BinaryOperator::Add) if is_natural(rule, left) => Some(right),
        (Lattice::Max, BinaryOperator::Subtract) if is_natural(rule, right) => Some(left),
        _ => None,
    }
}

/// Whether an expression is a constant that is at least 0, or a variable for which the rule asks
/// this.
fn is_natural(rule: &Rule, expr: &Expr) -> bool {
    let at_least = |expr: &Expr, least: i64| matches!(expr, Expr::Constant(Value::Int(number)) if *number >= least);
    let Expr::Variable(variable) = expr else { return at_least(expr, 0) };
    let is_own = |side: &Expr| matches!(side, Expr::Variable(own) if own == variable);
    rule.conditions.iter().any(|condition| match condition {
        Condition::Compare { comparator: Comparator::Ge, left, right, .. } => {
            is_own(left) && at_least(right, 0)
        }
        Condition::Compare { comparator: Comparator::Gt, left, right, .. } => {
            is_own(left) && at_least(right, -1)
        }
        Condition::Compare { comparator: Comparator::Le, left, right, .. } => {
            is_own(right) && at_least(left, 0)
        }
        Condition::Compare { comparator: Comparator::Lt, left, right, .. } => {
            is_own(right) && at_least(left, -1)
        }
        _ => false,
    })
}

/// A variable from which a value is computed.
#[derive(Clone, Copy)]
struct Source {
    variable: VariableId,
    /// Whether this may create infinitely many new integers.
    grows: bool,
    /// The number of levels of nesting around the variable.
    deeper: i64,
}

/// Returns the variables that a pattern binds, with the number of tuples around each.
fn depths(pattern: &Pattern) -> Vec<(VariableId, i64)> {
    match pattern {
        Pattern::Any | Pattern::Equal(_) => Vec::new(),
        Pattern::Bind(variable) => vec![(*variable, 0)],
        Pattern::Tuple(parts) => {
            parts.iter().flat_map(depths).map(|(variable, depth)| (variable, depth + 1)).collect()
        }
    }
}

/// Returns the variables from which the value of an expression is computed.
fn sources(ranges: &Ranges, expr: &Expr) -> Vec<Source> {
    match expr {
        Expr::Variable(variable) => {
            return vec![Source { variable: *variable, grows: false, deeper: 0 }];
        }
        Expr::Binary(BinaryOperator::Divide, dividend, divisor) => {
            // Division by a constant never moves a value away from zero.
            if let (Expr::Variable(variable), Expr::Constant(Value::Int(_))) =
                (&**dividend, &**divisor)
            {
                return vec![Source { variable: *variable, grows: false, deeper: 0 }];
            }
        }
        Expr::Apply(function, parts) => return sources_of_function(ranges, function, parts),
        _ => {}
    }
    let linear = ranges.linear(expr);
    let bounded = linear.is_some_and(|linear| match linear.offset {
        0 => true,
        1.. => ranges.has_upper(linear.root),
        _ => ranges.has_lower(linear.root),
    });
    let from = variables(expr).into_iter().filter(|variable| !ranges.is_finite(*variable));
    from.map(|variable| Source { variable, grows: !bounded, deeper: 0 }).collect()
}

fn sources_of_function(ranges: &Ranges, function: &Function, parts: &[Expr]) -> Vec<Source> {
    let (computes, deeper) = match function {
        Function::Above(_) => return Vec::new(),
        Function::Tuple | Function::Set | Function::Map | Function::Entries => (false, 1),
        Function::Size | Function::Sum => (true, 0),
        // Only the proof of its laws shows that a declared join creates no new values.
        Function::Join(lattice) if !lattice.is_proved() => (true, 1),
        Function::Versions(Some(lattice)) if !lattice.is_proved() => (true, 1),
        Function::Versions(_) | Function::Values => (false, 0),
        Function::Min | Function::Max | Function::Join(_) | Function::Merge => (false, 0),
        Function::Own(_) => (true, 1),
    };
    // `min(N + 1, 5)` has an upper bound, and `max(N - 1, 0)` a lower one. `min(N + 1, C)` has none
    // if C can be a symbol.
    let moves = |part: &Expr, up: bool| {
        ranges.linear(part).is_some_and(|linear| linear.offset == 0 || up == (linear.offset > 0))
    };
    let limits = match (function, parts) {
        (Function::Min | Function::Max, [a, b]) => {
            let up = *function == Function::Min;
            let is_limit =
                |limit: &Expr| ranges.is_fixed(limit) && (!up || ranges.is_integer(limit));
            is_limit(a) && moves(b, up) || is_limit(b) && moves(a, up)
        }
        _ => false,
    };
    let inner = parts.iter().flat_map(|part| sources(ranges, part));
    inner
        .map(|source| Source {
            grows: (source.grows || computes) && !limits,
            deeper: source.deeper + deeper,
            ..source
        })
        .collect()
}

/// Returns the warning about a counter.
pub fn warning(program: &Program, counter: &Counter) -> Diagnostic {
    let rule = &program.rules[counter.rule.0 as usize];
    let (relation, column) = counter.column;
    let place = program.show_column(relation, column);
    match counter.extent {
        Extent::OneStep => Diagnostic::at(
            codes::INFINITE_STEP,
            rule.head.span,
            format!("one local step may derive infinitely many facts: {place} may grow without bound"),
            "computes new values from its own values",
        )
        .help("bound the value in the rule, such as `N < 100`; otherwise, the step ends at `--max-facts`"),
        Extent::OverTime => Diagnostic::at(
            codes::INFINITE_STATES,
            rule.head.span,
            format!("there may be infinitely many states: {place} may grow without bound"),
            "computes new values from its own values",
        )
        .help("bound the value in the rule, such as `N < 100`; otherwise, limit the search with `--max-states`"),
    }
}
