//! Evaluates one rule over located facts: it joins the positive atoms at a node, and then checks conditions and negated
//! atoms.

use crate::datalog_model::expression::{Postfix, compare, fit};
use crate::datalog_model::table::{Columns, Rows, Tables};
use dedalus::aggregate::Totals;
use dedalus::function::members;
use dedalus::program::rule::{AggregateFunction, Behavior, Comparator, Pattern};
use dedalus::program::{
    Condition, Destination, HeadTerm, NegatedTerm, NodeId, Program, RelationId, Rule, Term, Value, VariableId,
};
use semantics::budget::Budget;
use semantics::eval::{EvalError, RuntimeError};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// The facts that a join sees. Atom `atom` sees the new facts, atoms before it the old facts, and atoms after it both.
#[derive(Clone, Copy)]
pub struct Delta<'a> {
    /// The positive atom that reads the new facts.
    pub atom: usize,
    /// The number of old facts of each relation.
    pub old: &'a [u32],
    /// The number of old and new facts of each relation. Facts that are added later belong to the next round.
    pub ends: &'a [u32],
}

enum CompiledCondition {
    Compare(Comparator, Postfix, Postfix, bool),
    Bind(usize, Postfix),
    /// Matches a value with a pattern. The flag says whether to match the members of the value instead.
    Member(CompiledPattern, Postfix, bool),
}

enum CompiledPattern {
    Any,
    Bind(usize),
    Equal(Postfix),
    Tuple(Vec<CompiledPattern>),
}

impl CompiledPattern {
    fn new(pattern: &Pattern) -> Self {
        match pattern {
            Pattern::Any => CompiledPattern::Any,
            Pattern::Bind(variable) => CompiledPattern::Bind(variable.0 as usize),
            Pattern::Equal(expr) => CompiledPattern::Equal(Postfix::new(expr)),
            Pattern::Tuple(fields) => CompiledPattern::Tuple(fields.iter().map(Self::new).collect()),
        }
    }

    /// Returns whether a value matches, and binds the variables of the pattern.
    fn matches(&self, value: Value, variables: &mut [Value]) -> Result<bool, RuntimeError> {
        match self {
            CompiledPattern::Any => Ok(true),
            CompiledPattern::Bind(variable) => {
                variables[*variable] = value;
                Ok(true)
            }
            CompiledPattern::Equal(expr) => Ok(expr.value(variables)? == value),
            CompiledPattern::Tuple(patterns) => {
                let Some(fields) = value.fields().filter(|fields| fields.len() == patterns.len()) else {
                    return Ok(false);
                };
                for (pattern, &field) in patterns.iter().zip(fields) {
                    if !pattern.matches(field, variables)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
        }
    }
}

enum CompiledTerm {
    Bound(Postfix),
    Existential(u32),
}

enum CompiledDestination {
    Here,
    At(Postfix),
    Everywhere,
}

enum CompiledHeadTerm {
    Expr(Postfix),
    Aggregate(AggregateFunction, Vec<usize>),
}

/// A rule with compiled expressions.
pub struct CompiledRule<'a> {
    rule: &'a Rule,
    conditions: Vec<CompiledCondition>,
    negative: Vec<(RelationId, Columns, Vec<CompiledTerm>)>,
    destination: CompiledDestination,
    head: Vec<CompiledHeadTerm>,
}

/// The order in which a join reads the atoms, and the rows that each atom may use.
pub struct Plan {
    steps: Vec<Step>,
}

struct Step {
    relation: RelationId,
    /// The action for each column, in order.
    columns: Vec<(usize, Action)>,
    /// The columns of the index that finds the rows. The first step does not use it.
    index: Columns,
    rows: std::ops::Range<u32>,
}

#[derive(Clone, Copy)]
enum Action {
    Check(Value),
    Same(usize),
    Set(usize),
}

/// The facts that a rule derives and that are not in its table yet. A fact may occur more than once.
#[derive(Default)]
pub struct Derived {
    nodes: Vec<NodeId>,
    values: Vec<Value>,
}

impl Derived {
    fn push(&mut self, node: NodeId, values: &[Value]) {
        self.nodes.push(node);
        self.values.extend_from_slice(values);
    }

    /// Returns the number of facts.
    pub fn len(&self) -> usize {
        self.nodes.len()
    }

    /// Returns the facts. `arity` is their number of columns.
    pub fn facts(&self, arity: usize) -> impl Iterator<Item = (NodeId, &[Value])> {
        self.nodes.iter().enumerate().map(move |(i, &node)| (node, &self.values[i * arity..(i + 1) * arity]))
    }
}

/// The groups of a rule that aggregates. The key consists of the addressee and the columns without aggregates. The
/// value has the set of aggregated tuples for each aggregate.
type Groups = BTreeMap<(NodeId, Vec<Value>), Vec<BTreeSet<Vec<Value>>>>;

impl<'a> CompiledRule<'a> {
    /// Compiles a rule.
    pub fn new(rule: &'a Rule) -> Self {
        let condition = |condition: &Condition| match condition {
            Condition::Compare { comparator, left, right, checked, .. } => {
                CompiledCondition::Compare(*comparator, Postfix::new(left), Postfix::new(right), *checked)
            }
            Condition::Member { pattern, value, each, .. } => {
                CompiledCondition::Member(CompiledPattern::new(pattern), Postfix::new(value), *each)
            }
            Condition::Bind { variable, value, .. } => {
                CompiledCondition::Bind(variable.0 as usize, Postfix::new(value))
            }
        };
        let term = |term: &NegatedTerm| match term {
            NegatedTerm::Expr(expr) => CompiledTerm::Bound(Postfix::new(expr)),
            NegatedTerm::Existential(variable) => CompiledTerm::Existential(*variable),
        };
        let negative = rule.negative.iter().map(|atom| {
            let bound = |(_, term): &(usize, &NegatedTerm)| matches!(term, NegatedTerm::Expr(_));
            let columns = atom.terms.iter().enumerate().filter(bound).map(|(column, _)| column).collect();
            (atom.relation, columns, atom.terms.iter().map(term).collect())
        });
        let head = rule.head.terms.iter().map(|term| match term {
            HeadTerm::Expr(expr) => CompiledHeadTerm::Expr(Postfix::new(expr)),
            HeadTerm::Aggregate(aggregate) => {
                let variables = std::iter::once(&aggregate.variable).chain(&aggregate.keys);
                CompiledHeadTerm::Aggregate(aggregate.function, variables.map(|v| v.0 as usize).collect())
            }
        });
        CompiledRule {
            rule,
            conditions: rule.conditions.iter().map(condition).collect(),
            negative: negative.collect(),
            destination: match &rule.head.destination {
                Destination::Here => CompiledDestination::Here,
                Destination::At(expr) => CompiledDestination::At(Postfix::new(expr)),
                Destination::Everywhere => CompiledDestination::Everywhere,
            },
            head: head.collect(),
        }
    }

    /// Returns the relation that the rule derives.
    pub fn head(&self) -> RelationId {
        self.rule.head.relation
    }

    /// Returns whether a positive atom reads a relation in `changes`.
    pub fn reads(&self, changes: &[bool]) -> bool {
        self.rule.positive.iter().any(|atom| changes[atom.relation.0 as usize])
    }

    /// Plans a join that starts with the new facts, and builds the indexes for it.
    pub fn plan(&self, changes: &[bool], tables: &mut Tables, delta: Option<Delta>) -> Plan {
        let first = delta.map_or(0, |delta| delta.atom);
        // For each variable, the number of the step that binds it, starting with 1. The location is bound before the
        // first step.
        let mut bound = vec![usize::MAX; self.rule.variables.len()];
        if let Some(Term::Variable(location)) = self.rule.location {
            bound[location.0 as usize] = 0;
        }
        let others = (0..self.rule.positive.len()).filter(|&atom| atom != first);
        let mut waiting: Vec<usize> =
            (first < self.rule.positive.len()).then_some(first).into_iter().chain(others).collect();
        let mut steps = Vec::with_capacity(self.rule.positive.len());
        while !waiting.is_empty() {
            // After the first atom, choose the one with the most known columns. If several have the same number, choose
            // the first one in the source.
            let known = |&&atom: &&usize| {
                let known = |term: &&Term| match term {
                    Term::Constant(_) => true,
                    Term::Variable(variable) => bound[variable.0 as usize] != usize::MAX,
                    Term::Anonymous => false,
                };
                self.rule.positive[atom].terms.iter().filter(known).count()
            };
            let next = if steps.is_empty() {
                Some(0)
            } else {
                let most = waiting.iter().map(|atom| known(&atom)).max();
                waiting.iter().position(|atom| Some(known(&atom)) == most)
            };
            let atom_index = waiting.remove(next.unwrap_or(0));
            let atom = &self.rule.positive[atom_index];
            let step = steps.len() + 1;
            let mut columns = Vec::new();
            let mut index = Vec::new();
            for (column, term) in atom.terms.iter().enumerate() {
                match term {
                    Term::Constant(value) => {
                        index.push(column);
                        columns.push((column, Action::Check(*value)));
                    }
                    Term::Variable(VariableId(variable)) if bound[*variable as usize] <= step => {
                        if bound[*variable as usize] < step {
                            index.push(column);
                        }
                        columns.push((column, Action::Same(*variable as usize)));
                    }
                    Term::Variable(VariableId(variable)) => {
                        bound[*variable as usize] = step;
                        columns.push((column, Action::Set(*variable as usize)));
                    }
                    Term::Anonymous => {}
                }
            }
            let relation = atom.relation.0 as usize;
            let changes = changes[relation];
            let rows = match delta {
                Some(delta) if changes && atom_index == delta.atom => delta.old[relation]..delta.ends[relation],
                Some(delta) if changes && atom_index < delta.atom => 0..delta.old[relation],
                Some(delta) if changes => 0..delta.ends[relation],
                _ => 0..tables.length(atom.relation),
            };
            let index: Columns = index.into();
            if !steps.is_empty() {
                tables.index(atom.relation, &index);
            }
            steps.push(Step { relation: atom.relation, columns, index, rows });
        }
        for (relation, columns, terms) in &self.negative {
            if columns.len() < terms.len() {
                tables.index(*relation, columns);
            }
        }
        Plan { steps }
    }

    /// Returns the facts that the rule derives, and its least runtime error.
    pub fn fire(
        &self,
        program: &Program,
        tables: &Tables,
        plan: &Plan,
        budget: &Budget,
    ) -> Result<(Derived, Option<RuntimeError>), EvalError> {
        let mut firing = Firing {
            compiled: self,
            program,
            tables,
            variables: vec![Value::Int(0); self.rule.variables.len()],
            derived: Derived::default(),
            key: Vec::new(),
            row: Vec::new(),
            groups: BTreeMap::new(),
            error: None,
        };
        let Some(first) = plan.steps.first() else {
            for node in program.node_ids() {
                if firing.locate(node) {
                    firing.finish(node);
                }
            }
            return Ok(firing.outcome());
        };
        for number in first.rows.clone() {
            check_now_and_then(number as usize, budget)?;
            let (node, values) = tables.row(first.relation, number);
            if firing.locate(node) && firing.matches(first, values) {
                firing.join(node, &plan.steps[1..], budget)?;
            }
        }
        Ok(firing.outcome())
    }
}

fn check_now_and_then(count: usize, budget: &Budget) -> Result<(), EvalError> {
    if count.is_multiple_of(1024) { budget.check().map_err(EvalError::Stopped) } else { Ok(()) }
}

struct Firing<'a> {
    compiled: &'a CompiledRule<'a>,
    program: &'a Program,
    tables: &'a Tables,
    variables: Vec<Value>,
    derived: Derived,
    /// The values that are looked up in an index.
    key: Vec<Value>,
    /// The columns of the head without aggregates.
    row: Vec<Value>,
    groups: Groups,
    error: Option<RuntimeError>,
}

impl<'a> Firing<'a> {
    /// Binds the location. Returns whether the rule applies to this node.
    fn locate(&mut self, node: NodeId) -> bool {
        match self.compiled.rule.location {
            Some(Term::Variable(variable)) => {
                self.variables[variable.0 as usize] = self.program.node_value(node);
                true
            }
            Some(Term::Constant(value)) => value == self.program.node_value(node),
            Some(Term::Anonymous) | None => true,
        }
    }

    /// Binds the new variables of an atom. Returns whether its other columns match.
    fn matches(&mut self, step: &Step, values: &[Value]) -> bool {
        step.columns.iter().all(|&(column, action)| match action {
            Action::Check(value) => values[column] == value,
            Action::Same(variable) => values[column] == self.variables[variable],
            Action::Set(variable) => {
                self.variables[variable] = values[column];
                true
            }
        })
    }

    /// Returns the rows that can match an atom, given the variables that are bound.
    fn candidates(&mut self, step: &Step, node: NodeId) -> Rows<'a> {
        let mut wanted = step.index.iter().copied().peekable();
        self.key.clear();
        for &(column, action) in &step.columns {
            if wanted.peek() == Some(&column) {
                wanted.next();
                match action {
                    Action::Check(value) => self.key.push(value),
                    Action::Same(variable) => self.key.push(self.variables[variable]),
                    Action::Set(_) => {}
                }
            }
        }
        self.tables.lookup(step.relation, &step.index, node, &self.key).below(step.rows.end)
    }

    /// Joins the remaining atoms at `node`, depth first and without recursion.
    fn join(&mut self, node: NodeId, steps: &[Step], budget: &Budget) -> Result<(), EvalError> {
        let Some(first) = steps.first() else {
            self.finish(node);
            return Ok(());
        };
        let mut looked_at = 0;
        let mut stack = vec![self.candidates(first, node)];
        while let Some(rows) = stack.last_mut() {
            let Some(number) = rows.next() else {
                stack.pop();
                continue;
            };
            looked_at += 1;
            check_now_and_then(looked_at, budget)?;
            let step = &steps[stack.len() - 1];
            let (_, values) = self.tables.row(step.relation, number);
            if !self.matches(step, values) {
                continue;
            }
            match steps.get(stack.len()) {
                Some(next) => stack.push(self.candidates(next, node)),
                None => self.finish(node),
            }
        }
        Ok(())
    }

    /// Derives the head for one binding of the positive atoms, if the conditions and the negated atoms hold.
    fn finish(&mut self, node: NodeId) {
        // Each entry has the number of the next condition, and the values of the variables. Only `X in S` adds entries.
        let mut open: Vec<(usize, Vec<Value>)> = Vec::new();
        let mut next = 0;
        loop {
            let concluded = match self.hold(next, &mut open) {
                Ok(true) => self.conclude(node),
                Ok(false) => Ok(()),
                Err(error) => Err(error),
            };
            if let Err(error) = concluded {
                self.error = Some(self.error.map_or(error, |least| least.min(error)));
            }
            let Some(entry) = open.pop() else { return };
            (next, self.variables) = entry;
        }
    }

    /// Checks the conditions from number `first` on. If a condition holds in several ways, returns false and adds all of
    /// them to `open`.
    fn hold(&mut self, first: usize, open: &mut Vec<(usize, Vec<Value>)>) -> Result<bool, RuntimeError> {
        for (number, condition) in self.compiled.conditions.iter().enumerate().skip(first) {
            match condition {
                CompiledCondition::Compare(comparator, left, right, checked) => {
                    let (left, right) = (left.value(&self.variables)?, right.value(&self.variables)?);
                    if !compare(*comparator, left, right, *checked)? {
                        return Ok(false);
                    }
                }
                CompiledCondition::Bind(variable, value) => {
                    self.variables[*variable] = value.value(&self.variables)?;
                }
                CompiledCondition::Member(pattern, value, false) => {
                    let value = value.value(&self.variables)?;
                    if !pattern.matches(value, &mut self.variables)? {
                        return Ok(false);
                    }
                }
                CompiledCondition::Member(pattern, value, true) => {
                    for member in members(value.value(&self.variables)?)? {
                        let mut variables = self.variables.clone();
                        if pattern.matches(member, &mut variables)? {
                            open.push((number + 1, variables));
                        }
                    }
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Checks the negated atoms, and derives the head.
    fn conclude(&mut self, node: NodeId) -> Result<(), RuntimeError> {
        for (relation, columns, terms) in &self.compiled.negative {
            if self.holds(node, *relation, columns, terms)? {
                return Ok(());
            }
        }
        self.row.clear();
        let mut tuples = Vec::new();
        let to = match &self.compiled.destination {
            CompiledDestination::Here => Some(node),
            CompiledDestination::At(expr) => match self.program.node_of(expr.value(&self.variables)?) {
                Some(node) => Some(node),
                // There is no such node, but computing the head may fail with a runtime error.
                None => return self.head(&mut tuples),
            },
            CompiledDestination::Everywhere => None,
        };
        self.head(&mut tuples)?;
        match to {
            Some(node) => self.derive(node, &tuples),
            None => self.program.node_ids().for_each(|node| self.derive(node, &tuples)),
        }
        Ok(())
    }

    /// Computes the columns without aggregates into `self.row`, and a tuple for each aggregate.
    fn head(&mut self, tuples: &mut Vec<Vec<Value>>) -> Result<(), RuntimeError> {
        for term in &self.compiled.head {
            match term {
                CompiledHeadTerm::Expr(expr) => self.row.push(expr.value(&self.variables)?),
                CompiledHeadTerm::Aggregate(_, variables) => {
                    tuples.push(variables.iter().map(|&variable| self.variables[variable]).collect());
                }
            }
        }
        Ok(())
    }

    fn derive(&mut self, node: NodeId, tuples: &[Vec<Value>]) {
        if tuples.is_empty() {
            if !self.tables.contains(self.compiled.head(), node, &self.row) {
                self.derived.push(node, &self.row);
            }
            return;
        }
        let none = || vec![BTreeSet::new(); tuples.len()];
        let group = self.groups.entry((node, self.row.clone())).or_insert_with(none);
        for (set, tuple) in group.iter_mut().zip(tuples) {
            set.insert(tuple.clone());
        }
    }

    /// Returns whether a fact at `node` matches a negated atom.
    fn holds(
        &self,
        node: NodeId,
        relation: RelationId,
        columns: &Columns,
        terms: &[CompiledTerm],
    ) -> Result<bool, RuntimeError> {
        let mut bound = Vec::with_capacity(columns.len());
        for term in terms {
            if let CompiledTerm::Bound(expr) = term {
                bound.push(expr.value(&self.variables)?);
            }
        }
        if bound.len() == terms.len() {
            return Ok(self.tables.contains(relation, node, &bound));
        }
        let mut rows = self.tables.lookup(relation, columns, node, &bound);
        Ok(rows.any(|number| {
            let (_, values) = self.tables.row(relation, number);
            let mut met: BTreeMap<u32, Value> = BTreeMap::new();
            terms.iter().zip(values).all(|(term, value)| match term {
                CompiledTerm::Bound(_) => true,
                CompiledTerm::Existential(variable) => *met.entry(*variable).or_insert(*value) == *value,
            })
        }))
    }

    fn outcome(mut self) -> (Derived, Option<RuntimeError>) {
        for ((node, plain), sets) in std::mem::take(&mut self.groups) {
            match self.aggregate(&plain, &sets) {
                Ok(values) => self.derived.push(node, &values),
                Err(error) => self.error = Some(self.error.map_or(error, |least| least.min(error))),
            }
        }
        (self.derived, self.error)
    }

    /// Returns the row that a group derives.
    fn aggregate(&self, plain: &[Value], sets: &[BTreeSet<Vec<Value>>]) -> Result<Box<[Value]>, RuntimeError> {
        let mut plain = plain.iter().copied();
        let mut sets = sets.iter();
        let column = |term: &CompiledHeadTerm| match term {
            CompiledHeadTerm::Expr(_) => Ok(plain.next().expect("internal error: a group has its plain columns")),
            CompiledHeadTerm::Aggregate(function, _) => {
                let tuples = sets.next().expect("internal error: a group has a set for each aggregate");
                total(*function, tuples)
            }
        };
        self.compiled.head.iter().map(column).collect()
    }
}

/// Returns the value of an aggregate over a group that is not empty.
fn total(function: AggregateFunction, tuples: &BTreeSet<Vec<Value>>) -> Result<Value, RuntimeError> {
    let mut values = tuples.iter().map(|tuple| tuple[0]);
    match function.behavior() {
        Behavior::Count => fit(tuples.len() as i128).map(Value::Int),
        Behavior::Best(Ordering::Less) => Ok(values.min().expect("internal error: an empty group")),
        Behavior::Best(_) => Ok(values.max().expect("internal error: an empty group")),
        Behavior::Arithmetic => {
            let totals = values.try_fold(Totals::default(), |totals, value| {
                Ok::<Totals, RuntimeError>(
                    function.add(totals, value.integer().ok_or(RuntimeError::ArithmeticOnSymbol)?),
                )
            })?;
            function.result(totals).map(Value::Int).ok_or(RuntimeError::IntegerBeyond64Bits)
        }
    }
}
