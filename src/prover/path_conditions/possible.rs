//! Computes all facts that may hold in some step of some run, over terms. This leaves a question
//! open, or settles the case.
//!
//! Rules of all kinds are applied to all possible facts at once, until they derive nothing new. A
//! negated atom counts as true, unless a matching fact holds at every step. So the result contains
//! the facts of every run, and possibly more.

mod aggregates;

use crate::path_conditions::condition::Question;
use crate::path_conditions::oracle::{Halt, Oracle};
use crate::path_conditions::term::{Term as Symbolic, TermId};
use dedalus::program::rule::{BinaryOperator, Comparator};
use dedalus::program::{
    Atom, Condition, Destination, Expr, Feature, HeadTerm, Kind, NegatedAtom, NegatedTerm, NodeId,
    Program, RelationId, Rule, RuleKind, Term, Value, VariableId, When,
};
use rustc_hash::FxHashSet;
use semantics::budget::Bound;

/// The maximum number of possible facts. If there are more, arithmetic probably creates new values
/// forever.
const MAX_FACTS: usize = 2_000;
/// The maximum number of terms that arithmetic on unknowns creates, for the same reason.
const MAX_MADE: usize = 40;

/// The columns of a fact.
pub type Row = Box<[TermId]>;

/// The terms of a rule's variables.
type Binding = Vec<Option<TermId>>;

/// The possible facts of one relation at one place.
#[derive(Debug, Clone, Default)]
struct Rows {
    list: Vec<Row>,
    known: FxHashSet<Row>,
    /// The rows that contain a term other than a known value.
    open: Vec<usize>,
}

/// Computes the possible facts of an instance.
pub struct Possible<'p, 'o, 'l> {
    program: &'p Program,
    oracle: &'o mut Oracle<'l>,
    /// The possible facts by place and relation. There is a place for each node, and a last one for
    /// global snapshots. In snapshots, the first column is the location.
    rows: Vec<Vec<Rows>>,
    /// The relations that an output, a property, a declared race or a runtime error depends on.
    relevant: &'p [bool],
    /// The relations whose facts are the same at every step of every run.
    fixed: Vec<bool>,
    count: usize,
    /// The terms that arithmetic on unknowns has created.
    made: FxHashSet<TermId>,
    /// Whether the facts are those of one local step. Then negated atoms are decided exactly, and
    /// groups are complete.
    exact: bool,
    /// If set, derived facts are collected here instead of being added to the possible facts.
    outbox: Option<Vec<(NodeId, RelationId, Row)>>,
}

/// The result of a local step.
pub struct Derived {
    /// The facts that hold in the step.
    pub holds: Vec<(RelationId, Row)>,
    /// The facts that are carried to the next step.
    pub next: Vec<(NodeId, RelationId, Row)>,
    /// The messages that are sent, with their addressees.
    pub sent: Vec<(NodeId, RelationId, Row)>,
}

/// Settles the current case of the oracle.
///
/// # Errors
/// Returns the first question with two possible answers, or the limit that was reached.
pub fn decide_conditions(program: &Program, oracle: &mut Oracle<'_>) -> Result<(), Halt> {
    decide_relations(program, &relevant(program), oracle)
}

/// Like [`decide_conditions`], but evaluates the relations that `relevant` marks. They must include
/// all that their rules read.
pub(super) fn decide_relations(
    program: &Program,
    relevant: &[bool],
    oracle: &mut Oracle<'_>,
) -> Result<(), Halt> {
    let mut possible = Possible::new(program, oracle, relevant, false);
    possible.given()?;
    loop {
        let before = possible.count;
        for rule in &program.rules {
            if possible.relevant[rule.head.relation.0 as usize] {
                for node in program.node_ids() {
                    possible.apply(rule, Some(node))?;
                }
            }
        }
        for rule in &program.observers {
            if possible.relevant[rule.head.relation.0 as usize] {
                possible.apply(rule, None)?;
            }
        }
        if possible.count == before {
            return Ok(());
        }
    }
}

/// Returns for each relation whether an output, a property, a declared race or a runtime error
/// depends on it. With `timely`, any rule can keep the system busy, with `serial`, any message
/// takes up a step, and so does any `must` rule. Then all relations are relevant.
pub fn relevant(program: &Program) -> Vec<bool> {
    let all_matter =
        program.is_timely() || program.has(Feature::Serial) || program.has(Feature::Must);
    let mut relevant = vec![all_matter; program.relations.len()];
    let rules = || program.rules.iter().chain(&program.observers);
    let erring = rules().filter(|rule| rule.can_err).map(|rule| rule.head.relation);
    let compared = program.outputs.iter().chain(&program.choices).copied();
    for relation in
        compared.chain(program.properties.iter().map(|property| property.relation)).chain(erring)
    {
        relevant[relation.0 as usize] = true;
    }
    loop {
        let before = relevant.clone();
        for rule in rules().filter(|rule| before[rule.head.relation.0 as usize]) {
            rule.reads().for_each(|relation| relevant[relation.0 as usize] = true);
        }
        for rule in &program.environment.cancellations {
            relevant[rule.helper.0 as usize] |= relevant[rule.timer.0 as usize];
        }
        if relevant == before {
            return relevant;
        }
    }
}

fn fixed(program: &Program) -> Vec<bool> {
    let mut fixed: Vec<bool> =
        program.relations.iter().map(|relation| relation.kind == Kind::Static).collect();
    for rule in program.rules.iter().chain(&program.observers) {
        fixed[rule.head.relation.0 as usize] = false;
    }
    for given in program.facts.iter().filter(|given| given.when != When::Always) {
        fixed[given.fact.relation.0 as usize] = false;
    }
    fixed
}

impl<'p, 'o, 'l> Possible<'p, 'o, 'l> {
    fn new(
        program: &'p Program,
        oracle: &'o mut Oracle<'l>,
        relevant: &'p [bool],
        exact: bool,
    ) -> Self {
        Possible {
            program,
            oracle,
            rows: vec![vec![Rows::default(); program.relations.len()]; program.nodes.len() + 1],
            relevant,
            fixed: fixed(program),
            count: 0,
            made: FxHashSet::default(),
            exact,
            outbox: None,
        }
    }

    /// Evaluates one local step of a node. `input` contains the delivered, carried and given facts.
    ///
    /// # Errors
    /// Returns the same errors as [`decide_conditions`].
    pub fn local_step(
        program: &'p Program,
        oracle: &'o mut Oracle<'l>,
        relevant: &'p [bool],
        node: NodeId,
        input: Vec<(RelationId, Row)>,
    ) -> Result<Derived, Halt> {
        let mut step = Possible::new(program, oracle, relevant, true);
        step.builtin()?;
        for (relation, row) in input {
            step.insert(Some(node), relation, row)?;
        }
        let rules = || program.rules.iter().filter(|rule| relevant[rule.head.relation.0 as usize]);
        for stratum in 0..=program.strata.iter().copied().max().unwrap_or(0) {
            loop {
                let before = step.count;
                for rule in rules().filter(|rule| rule.kind == RuleKind::Deductive) {
                    if program.strata[rule.head.relation.0 as usize] == stratum {
                        step.apply(rule, Some(node))?;
                    }
                }
                if step.count == before {
                    break;
                }
            }
        }
        let mut derived = [RuleKind::Inductive, RuleKind::Async].map(|kind| (kind, Vec::new()));
        for (kind, rows) in &mut derived {
            step.outbox = Some(Vec::new());
            for rule in rules().filter(|rule| rule.kind == *kind) {
                step.apply(rule, Some(node))?;
            }
            *rows = step.outbox.take().unwrap_or_default();
        }
        let mut holds = Vec::new();
        for (relation, rows) in (0..).map(RelationId).zip(&step.rows[node.0 as usize]) {
            holds.extend(rows.list.iter().map(|row| (relation, row.clone())));
        }
        let [(_, next), (_, sent)] = derived;
        Ok(Derived { holds, next, sent })
    }
}

impl Possible<'_, '_, '_> {
    fn given(&mut self) -> Result<(), Halt> {
        let program = self.program;
        for given in &program.facts {
            if self.relevant[given.fact.relation.0 as usize] {
                let row = given.fact.values.iter().map(|&value| self.oracle.term(value)).collect();
                self.insert(Some(given.node), given.fact.relation, row)?;
            }
        }
        self.builtin()
    }

    /// Adds the facts of the built-in relation `node/1`.
    fn builtin(&mut self) -> Result<(), Halt> {
        let program = self.program;
        for (relation, _) in
            (0..).map(RelationId).zip(&program.relations).filter(|(_, relation)| relation.builtin)
        {
            for node in program.node_ids() {
                for &other in &program.nodes {
                    let row = Box::new([self.oracle.term(other)]);
                    self.insert(Some(node), relation, row)?;
                }
            }
        }
        Ok(())
    }

    fn at(&self, node: Option<NodeId>) -> usize {
        node.map_or(self.program.nodes.len(), |node| node.0 as usize)
    }

    /// Adds a row, unless an equal one exists. The oracle answers which rows are equal.
    fn insert(&mut self, node: Option<NodeId>, relation: RelationId, row: Row) -> Result<(), Halt> {
        if let (Some(outbox), Some(node)) = (&mut self.outbox, node) {
            outbox.push((node, relation, row));
            return Ok(());
        }
        let (place, column) = (self.at(node), relation.0 as usize);
        if self.rows[place][column].known.contains(&row) {
            return Ok(());
        }
        let is_open = row.iter().any(|&term| self.oracle.terms.known(term).is_none());
        let others = &self.rows[place][column];
        let compared: Vec<usize> =
            if is_open { (0..others.list.len()).collect() } else { others.open.clone() };
        for other in compared {
            let other = &self.rows[place][column].list[other];
            let pairs: Vec<(TermId, TermId)> =
                row.iter().copied().zip(other.iter().copied()).collect();
            if self.oracle.all_equal(&pairs)? {
                return Ok(());
            }
        }
        let rows = &mut self.rows[place][column];
        if is_open {
            rows.open.push(rows.list.len());
        }
        rows.known.insert(row.clone());
        rows.list.push(row.clone());
        self.count += 1;
        if self.count > MAX_FACTS.min(self.oracle.budget().max_facts) {
            return Err(Halt::Stopped(Bound::Facts));
        }
        if let (Some(node), false) = (node, self.program.observers.is_empty()) {
            let location = self.oracle.term(self.program.node_value(node));
            return self.insert(None, relation, std::iter::once(location).chain(row).collect());
        }
        Ok(())
    }

    /// Adds what a rule may derive at a node, or from global snapshots if `node` is `None`.
    fn apply(&mut self, rule: &Rule, node: Option<NodeId>) -> Result<(), Halt> {
        let bindings = self.bindings(rule, node)?;
        if rule.head.is_aggregated() {
            return self.aggregate(rule, node, &bindings);
        }
        for binding in bindings {
            let Some(row) = self.plain(rule, &binding)? else { continue };
            let Some(places) = self.destinations(rule, node, &binding)? else { continue };
            for place in places {
                self.insert(place, rule.head.relation, row.clone().into())?;
            }
        }
        Ok(())
    }

    /// Returns the columns of the head without aggregates, or `None` if an expression has no value.
    fn plain(&mut self, rule: &Rule, binding: &Binding) -> Result<Option<Vec<TermId>>, Halt> {
        let mut row = Vec::new();
        for term in &rule.head.terms {
            if let HeadTerm::Expr(expr) = term {
                let Some(value) = self.value(expr, binding)? else { return Ok(None) };
                row.push(value);
            }
        }
        Ok(Some(row))
    }

    /// Returns the places where the head may hold, or `None` if the destination has no value.
    fn destinations(
        &mut self,
        rule: &Rule,
        node: Option<NodeId>,
        binding: &Binding,
    ) -> Result<Option<Vec<Option<NodeId>>>, Halt> {
        let expr = match &rule.head.destination {
            Destination::Here => return Ok(Some(vec![node])),
            Destination::Everywhere => {
                return Ok(Some(self.program.node_ids().map(Some).collect()));
            }
            Destination::At(expr) => expr,
        };
        debug_assert!(rule.kind == RuleKind::Async);
        let Some(value) = self.value(expr, binding)? else { return Ok(None) };
        for node in self.program.node_ids() {
            let name = self.oracle.term(self.program.node_value(node));
            if self.oracle.equal(value, name)? {
                return Ok(Some(vec![Some(node)]));
            }
        }
        Ok(Some(Vec::new()))
    }

    /// Returns the bindings that may satisfy the body of a rule.
    fn bindings(&mut self, rule: &Rule, node: Option<NodeId>) -> Result<Vec<Binding>, Halt> {
        let mut start: Binding = vec![None; rule.variables.len()];
        if let (Some(location), Some(node)) = (rule.location, node) {
            let name = self.oracle.term(self.program.node_value(node));
            match location {
                Term::Constant(value) if self.oracle.term(value) != name => return Ok(Vec::new()),
                Term::Variable(variable) => start[index(variable)] = Some(name),
                Term::Constant(_) | Term::Anonymous => {}
            }
        }
        let mut bindings = vec![start];
        for atom in &rule.positive {
            let rows = self.rows[self.at(node)][atom.relation.0 as usize].list.clone();
            let mut extended = Vec::new();
            for binding in &bindings {
                self.oracle.spend()?;
                for row in &rows {
                    extended.extend(self.matched(atom, row, binding)?);
                }
            }
            bindings = extended;
        }
        let mut satisfying = Vec::new();
        for mut binding in bindings {
            self.oracle.spend()?;
            if self.may_hold(rule, node, &mut binding)? {
                satisfying.push(binding);
            }
        }
        Ok(satisfying)
    }

    fn matched(
        &mut self,
        atom: &Atom,
        row: &[TermId],
        binding: &Binding,
    ) -> Result<Option<Binding>, Halt> {
        if atom.time.is_some() {
            return Ok(None);
        }
        let mut extended = binding.clone();
        let mut pairs = Vec::new();
        for (term, &value) in atom.terms.iter().zip(row) {
            match *term {
                Term::Anonymous => {}
                Term::Constant(constant) => pairs.push((self.oracle.term(constant), value)),
                Term::Variable(variable) => match extended[index(variable)] {
                    Some(bound) => pairs.push((bound, value)),
                    None => extended[index(variable)] = Some(value),
                },
            }
        }
        Ok(self.oracle.all_equal(&pairs)?.then_some(extended))
    }

    /// Returns whether the conditions hold and no negated atom is certainly false. Binds the
    /// variables that conditions define.
    fn may_hold(
        &mut self,
        rule: &Rule,
        node: Option<NodeId>,
        binding: &mut Binding,
    ) -> Result<bool, Halt> {
        for condition in &rule.conditions {
            match condition {
                Condition::Compare { comparator, left, right, checked, .. } => {
                    let Some(left) = self.value(left, binding)? else { return Ok(false) };
                    let Some(right) = self.value(right, binding)? else { return Ok(false) };
                    if !self.compare(*comparator, left, right, *checked)? {
                        return Ok(false);
                    }
                }
                Condition::Member { .. } => dedalus::program::rule::refused_before(),
                Condition::Bind { variable, value, .. } => {
                    let Some(value) = self.value(value, binding)? else { return Ok(false) };
                    binding[index(*variable)] = Some(value);
                }
            }
        }
        for atom in &rule.negative {
            let Some(found) = self.some_row_matches(atom, node, binding)? else { return Ok(false) };
            // For `finally`, a snapshot contains no facts of a crashed node, not even those that
            // hold at every step.
            let always = node.is_some() && self.fixed[atom.relation.0 as usize];
            if found && (self.exact || always) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns whether some row matches a negated atom, or `None` if an expression has no value.
    fn some_row_matches(
        &mut self,
        atom: &NegatedAtom,
        node: Option<NodeId>,
        binding: &Binding,
    ) -> Result<Option<bool>, Halt> {
        let mut wanted = Vec::new();
        for term in &atom.terms {
            wanted.push(match term {
                NegatedTerm::Expr(expr) => match self.value(expr, binding)? {
                    Some(value) => Ok(value),
                    None => return Ok(None),
                },
                NegatedTerm::Existential(number) => Err(*number),
            });
        }
        if atom.time.is_some() {
            return Ok(Some(false));
        }
        let rows = self.rows[self.at(node)][atom.relation.0 as usize].list.clone();
        let mut some = false;
        for row in &rows {
            let mut pairs = Vec::new();
            let mut chosen: Vec<(u32, TermId)> = Vec::new();
            for (wanted, &value) in wanted.iter().zip(row) {
                match wanted {
                    Ok(wanted) => pairs.push((*wanted, value)),
                    Err(number) => match chosen.iter().find(|(other, _)| other == number) {
                        Some((_, first)) => pairs.push((*first, value)),
                        None => chosen.push((*number, value)),
                    },
                }
            }
            some |= self.oracle.all_equal(&pairs)?;
        }
        Ok(Some(some))
    }

    /// Returns the value of an expression. Returns `None` if it has none. Then the rule fails with
    /// a runtime error, which the explored instance of the case will show.
    fn value(&mut self, expr: &Expr, binding: &Binding) -> Result<Option<TermId>, Halt> {
        let term = match expr {
            Expr::Constant(value) => return Ok(Some(self.oracle.term(*value))),
            Expr::Variable(variable) => {
                let value = binding[index(*variable)];
                return Ok(Some(value.expect(
                    "internal error: a checked rule reads a variable that nothing binds",
                )));
            }
            Expr::Apply(..) => dedalus::program::rule::refused_before(),
            Expr::Negate(inner) => {
                let Some(inner) = self.value(inner, binding)? else { return Ok(None) };
                if !self.oracle.ask(Question::Integer(inner))? {
                    return Ok(None);
                }
                match self.oracle.terms.known(inner).and_then(Value::integer) {
                    Some(integer) => return Ok(self.integer(integer.checked_neg())),
                    None => Symbolic::Negate(inner),
                }
            }
            Expr::Binary(operator, left, right) => {
                let Some(left) = self.value(left, binding)? else { return Ok(None) };
                let Some(right) = self.value(right, binding)? else { return Ok(None) };
                if !self.oracle.ask(Question::Integer(left))?
                    || !self.oracle.ask(Question::Integer(right))?
                {
                    return Ok(None);
                }
                if matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder) {
                    let zero = self.oracle.term(Value::Int(0));
                    if self.oracle.equal(right, zero)? {
                        return Ok(None);
                    }
                }
                let known = |id| self.oracle.terms.known(id).and_then(Value::integer);
                match (known(left), known(right)) {
                    (Some(left), Some(right)) => {
                        return Ok(self.integer(operate(*operator, left, right)));
                    }
                    _ => Symbolic::Binary(*operator, left, right),
                }
            }
        };
        let term = self.oracle.terms.id(term);
        if self.made.insert(term) && self.made.len() > MAX_MADE {
            return Err(Halt::Stopped(Bound::Facts));
        }
        Ok(self.oracle.ask(Question::Fits(term))?.then_some(term))
    }

    fn integer(&mut self, value: Option<i64>) -> Option<TermId> {
        value.map(|value| self.oracle.term(Value::Int(value)))
    }

    fn compare(
        &mut self,
        comparator: Comparator,
        left: TermId,
        right: TermId,
        checked: bool,
    ) -> Result<bool, Halt> {
        match comparator {
            Comparator::Eq => return self.oracle.equal(left, right),
            Comparator::Ne => return Ok(!self.oracle.equal(left, right)?),
            Comparator::Lt | Comparator::Le | Comparator::Gt | Comparator::Ge => {}
        }
        if checked
            && self.oracle.ask(Question::Integer(left))?
                != self.oracle.ask(Question::Integer(right))?
        {
            return Ok(false);
        }
        match comparator {
            Comparator::Lt => self.oracle.less(left, right),
            Comparator::Le => Ok(!self.oracle.less(right, left)?),
            Comparator::Gt => self.oracle.less(right, left),
            _ => Ok(!self.oracle.less(left, right)?),
        }
    }
}

fn operate(operator: BinaryOperator, left: i64, right: i64) -> Option<i64> {
    match operator {
        BinaryOperator::Add => left.checked_add(right),
        BinaryOperator::Subtract => left.checked_sub(right),
        BinaryOperator::Multiply => left.checked_mul(right),
        BinaryOperator::Divide => left.checked_div(right),
        BinaryOperator::Remainder => Some(left.wrapping_rem(right)),
    }
}

fn index(variable: VariableId) -> usize {
    variable.0 as usize
}
