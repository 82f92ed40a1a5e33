//! The graph along which values flow between columns and variables. [`super`] explains how its
//! cycles reveal counters.

use crate::persistence;
use crate::ranges::{Ranges, unbounded_variables};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::{AggregateBehavior, BinaryOperator, Comparator};
use dedalus::program::{
    Condition, Expr, HeadTerm, Pattern, Program, RelationId, Rule, RuleId, RuleKind, Term, Value,
    VariableId,
};
use petgraph::graph::{DiGraph, NodeIndex};

/// A relation, and the index of one of its columns.
pub(super) type Column = (RelationId, usize);

/// Whether an edge on a cycle may create infinitely many values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Growth {
    Never,
    /// Unless all columns on the cycle merge by `min`, or all by `max`.
    UnlessMerged,
    Always,
}

/// An edge: a rule moves values from a column or variable to another.
#[derive(Debug, Clone, Copy)]
pub(super) struct Flow {
    pub rule: RuleId,
    pub kind: RuleKind,
    /// Its growth on a cycle of deductive rules.
    pub in_step: Growth,
    /// Its growth on a cycle through `@next` or `@async`.
    pub over_time: Growth,
    /// The number of levels of nesting that it adds, or removes if this is negative.
    pub nesting: i64,
}

impl Flow {
    /// Returns the edge of the same rule for a value that is computed from `source`.
    fn computed_from(self, source: Source) -> Flow {
        let growth = if source.grows { Growth::Always } else { Growth::Never };
        Flow { in_step: growth, over_time: growth, nesting: source.nesting, ..self }
    }
}

#[derive(Clone, Copy)]
pub(super) enum FlowNode {
    Column(Column),
    /// A variable of a rule.
    Variable,
}

impl FlowNode {
    pub(super) fn column(self) -> Option<Column> {
        match self {
            FlowNode::Column(column) => Some(column),
            FlowNode::Variable => None,
        }
    }
}

pub(super) struct ValueFlowGraph {
    pub graph: DiGraph<FlowNode, Flow>,
    /// For each relation, the index of the node of its first column. Its other columns follow.
    first_column: Vec<usize>,
    /// For each relation, whether it has the rule `p(X̄)@next :- p(X̄)`, which keeps all its facts.
    guarded: Vec<bool>,
}

impl ValueFlowGraph {
    /// Builds the graph of some rules over the relations of `program`.
    pub(super) fn new<'r>(
        program: &Program,
        rules: impl Iterator<Item = (RuleId, &'r Rule)>,
    ) -> Self {
        let mut graph = DiGraph::new();
        let mut first_column = Vec::with_capacity(program.relations.len());
        for (id, relation) in RelationId::enumerate(&program.relations) {
            first_column.push(graph.node_count());
            for column in 0..relation.arity {
                graph.add_node(FlowNode::Column((id, column)));
            }
        }

        let mut flows =
            ValueFlowGraph { graph, first_column, guarded: persistence::guarded(program) };
        for (id, rule) in rules {
            flows.add_rule(program, id, rule);
        }
        flows
    }

    pub(super) fn node(&self, relation: RelationId, column: usize) -> NodeIndex {
        NodeIndex::new(self.first_column[relation] + column)
    }

    fn add_rule(&mut self, program: &Program, id: RuleId, rule: &Rule) {
        let ranges = Ranges::of(program, rule);
        let variables: Vec<NodeIndex> =
            rule.variables.iter().map(|_| self.graph.add_node(FlowNode::Variable)).collect();
        let copy = Flow {
            rule: id,
            kind: rule.kind,
            in_step: Growth::Never,
            over_time: Growth::Never,
            nesting: 0,
        };

        // From the columns of the body to variables. Inputs and bounded variables have finitely
        // many values, so they need no edges.
        for atom in rule.positive.iter().filter(|atom| !program.is_edb(atom.relation)) {
            for (column, &term) in atom.terms.iter().enumerate() {
                if let Term::Variable(variable) = term
                    && !ranges.is_finite(variable)
                {
                    self.graph.add_edge(
                        self.node(atom.relation, column),
                        variables[variable],
                        copy,
                    );
                }
            }
        }

        // From variables to those that conditions bind.
        for condition in &rule.conditions {
            for (source, bound) in bindings(&ranges, condition) {
                let flow = copy.computed_from(source);
                self.graph.add_edge(variables[source.variable], variables[bound], flow);
            }
        }

        // From the key of the head to its column that merges, because each new key starts with a
        // value of its own.
        let head = rule.head.relation;
        let lattice = program.relation(head).lattice.as_ref();
        let last = rule.head.terms.len().saturating_sub(1);
        if lattice.is_some() {
            for key in 0..last {
                self.graph.add_edge(self.node(head, key), self.node(head, last), copy);
            }
        }

        // From variables to the columns of the head.
        for (column, term) in rule.head.terms.iter().enumerate() {
            let is_absorbed = column == last
                && lattice
                    .is_some_and(|lattice| is_absorbed_by_merge(rule, &ranges, lattice, term));
            for source in sources_of_term(&ranges, term) {
                let mut flow = copy.computed_from(source);
                if is_absorbed && source.grows {
                    flow.in_step = Growth::UnlessMerged;
                    // Across steps, the merge only helps if the earlier value is still there.
                    if self.guarded[head] {
                        flow.over_time = Growth::UnlessMerged;
                    }
                }
                self.graph.add_edge(variables[source.variable], self.node(head, column), flow);
            }
        }
    }
}

/// Whether a term is `D + W` in a column of type `min`, or `D - W` in one of type `max`, where W is
/// at least 0 and D creates no new values. A merge prefers D to such a term.
fn is_absorbed_by_merge(rule: &Rule, ranges: &Ranges, lattice: &Lattice, term: &HeadTerm) -> bool {
    let HeadTerm::Expr(Expr::Binary(operator, left, right)) = term else { return false };
    let base = match (lattice, operator) {
        (Lattice::Min, BinaryOperator::Add) if is_natural(rule, right) => left,
        (Lattice::Min, BinaryOperator::Add) if is_natural(rule, left) => right,
        (Lattice::Max, BinaryOperator::Subtract) if is_natural(rule, right) => left,
        _ => return false,
    };
    sources(ranges, base).iter().all(|source| !source.grows)
}

/// Whether an expression is a constant that is at least 0, or a variable of which a condition such
/// as `W > 0` demands this.
fn is_natural(rule: &Rule, expr: &Expr) -> bool {
    let Expr::Variable(variable) = expr else {
        return matches!(expr, Expr::Constant(Value::Int(0..)));
    };

    let excludes_negatives = |left: &Expr, comparator, right: &Expr| {
        let (Expr::Variable(compared), &Expr::Constant(Value::Int(bound))) = (left, right) else {
            return false;
        };
        let is_lower_bound = match comparator {
            Comparator::Ge => bound >= 0,
            Comparator::Gt => bound >= -1,
            _ => false,
        };
        compared == variable && is_lower_bound
    };
    rule.conditions.iter().any(|condition| {
        let Condition::Compare { comparator, left, right, .. } = condition else { return false };
        excludes_negatives(left, *comparator, right)
            || excludes_negatives(right, comparator.mirrored(), left)
    })
}

/// A variable from which a value is computed.
#[derive(Clone, Copy)]
struct Source {
    variable: VariableId,
    /// Whether this may create infinitely many new integers.
    grows: bool,
    /// The number of levels of nesting around the variable.
    nesting: i64,
}

impl Source {
    /// A source that adds neither nesting nor infinitely many integers.
    fn harmless(variable: VariableId) -> Source {
        Source { variable, grows: false, nesting: 0 }
    }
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

/// Returns the variables that a condition binds, each paired with every source of its values.
fn bindings(ranges: &Ranges, condition: &Condition) -> Vec<(Source, VariableId)> {
    let mut bindings = Vec::new();
    match condition {
        Condition::Compare { .. } => {}
        Condition::Bind { variable, value, .. } => {
            bindings.extend(sources(ranges, value).into_iter().map(|source| (source, *variable)));
        }
        Condition::Member { pattern, value, each, .. } => {
            // Taking an element out of a collection removes a level too.
            let collection_depth = if *each { 1 } else { 0 };
            for source in sources(ranges, value) {
                for (variable, depth) in depths(pattern) {
                    let nesting = source.nesting - depth - collection_depth;
                    bindings.push((Source { nesting, ..source }, variable));
                }
            }
        }
    }
    bindings
}

fn sources_of_term(ranges: &Ranges, term: &HeadTerm) -> Vec<Source> {
    let aggregate = match term {
        HeadTerm::Expr(expr) => return sources(ranges, expr),
        HeadTerm::Aggregate(aggregate) => aggregate,
    };

    // `min` and `max` select a value, whereas `count` and `sum` compute a new one.
    if let AggregateBehavior::Best(_) = aggregate.function.behavior() {
        return vec![Source::harmless(aggregate.variable)];
    }
    aggregate
        .variables()
        .map(|variable| Source { variable, grows: !ranges.is_finite(variable), nesting: 0 })
        .collect()
}

/// Returns the variables from which the value of an expression is computed.
fn sources(ranges: &Ranges, expr: &Expr) -> Vec<Source> {
    match expr {
        Expr::Variable(variable) => {
            return vec![Source::harmless(*variable)];
        }
        Expr::Binary(BinaryOperator::Divide, dividend, divisor) => {
            // Division by a constant never moves a value away from zero.
            if let (Expr::Variable(variable), Expr::Constant(Value::Int(_))) =
                (&**dividend, &**divisor)
            {
                return vec![Source::harmless(*variable)];
            }
        }
        Expr::Apply(function, parts) => return sources_of_function(ranges, function, parts),
        _ => {}
    }

    // `N + 1` needs an upper bound on N, and `N - 1` a lower one.
    let is_bounded = ranges.linear(expr).is_some_and(|linear| match linear.offset {
        0 => true,
        1.. => ranges.has_upper(linear.root),
        _ => ranges.has_lower(linear.root),
    });
    unbounded_variables(expr)
        .into_iter()
        .filter(|&variable| !ranges.is_finite(variable))
        .map(|variable| Source { variable, grows: !is_bounded, nesting: 0 })
        .collect()
}

/// What a function does with the values of its arguments.
enum Effect {
    /// It selects or merges them, which gives finitely many results for finitely many values.
    Recombines,
    Nests,
    CreatesIntegers,
    Unknown,
}

fn sources_of_function(ranges: &Ranges, function: &Function, arguments: &[Expr]) -> Vec<Source> {
    let effect = match function {
        // Its result is always 0 or 1.
        Function::Above(_) | Function::Contains => return Vec::new(),
        Function::Tuple | Function::Set | Function::Map | Function::Entries => Effect::Nests,
        Function::Size | Function::Sum => Effect::CreatesIntegers,
        // Only the proof of its laws shows that a declared join creates no new values.
        Function::Join(lattice) if !lattice.is_proved() => Effect::Unknown,
        Function::Versions(Some(lattice)) if !lattice.is_proved() => Effect::Unknown,
        Function::Versions(_) | Function::Values | Function::ToMap => Effect::Recombines,
        Function::Min | Function::Max | Function::Join(_) | Function::Union => Effect::Recombines,
        Function::Intersection | Function::Difference => Effect::Recombines,
        Function::Subsets => Effect::Nests,
        Function::Range | Function::UserDefined(_) => Effect::Unknown,
    };
    let creates_integers = matches!(effect, Effect::CreatesIntegers | Effect::Unknown);
    let added_nesting = if matches!(effect, Effect::Nests | Effect::Unknown) { 1 } else { 0 };
    let is_clamped = match arguments {
        [left, right] => {
            clamps(ranges, function, left, right) || clamps(ranges, function, right, left)
        }
        _ => false,
    };

    arguments
        .iter()
        .flat_map(|argument| sources(ranges, argument))
        .map(|source| Source {
            variable: source.variable,
            grows: (source.grows || creates_integers) && !is_clamped,
            nesting: source.nesting + added_nesting,
        })
        .collect()
}

/// Whether `function(value, limit)` stops a counter, as `min(N + 1, 5)` and `max(N - 1, 0)` do.
/// `min(N + 1, C)` does not if C can be a symbol, because symbols are above all integers.
fn clamps(ranges: &Ranges, function: &Function, value: &Expr, limit: &Expr) -> bool {
    let Some(value) = ranges.linear(value) else { return false };
    match function {
        Function::Min => {
            value.offset >= 0 && ranges.is_finite_expr(limit) && ranges.is_integer(limit)
        }
        Function::Max => value.offset <= 0 && ranges.is_finite_expr(limit),
        _ => false,
    }
}
