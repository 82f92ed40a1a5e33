//! Walks over programs, and records everything that they do with values.
//!
//! **A value that enters a [sort](super::sorts), or a test that this walk overlooks, can make a
//! verdict wrong.** So the matches here have no wildcards. A use of a value is one of four things:
//! a copy or a test for equality, which unites slots; a constant; a merge, which orders a slot; or
//! an operator, which becomes a [`Site`].
//!
//! The same walk adds the logs. A first pass only finds out which sites need one.

use super::sorts::{Part, Slot, Sorts};
use dedalus::function::{Callable, Function, UserFunction};
use dedalus::lattice::Lattice;
use dedalus::program::clauses::FunctionClauses;
use dedalus::program::environment::NOWHERE;
use dedalus::program::operand_log::OperandLog;
use dedalus::program::rule::{AggregateFunction, BinaryOperator};
use dedalus::program::{
    Aggregate, Comparator, Condition, Constant, Destination, Expr, HeadTerm, NegatedTerm, Pattern,
    Premise, Program, RelationId, Rule, Symbols, Term, Value,
};
use dedalus::value::CompoundShape;
use std::any::Any;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// An operator whose result depends on more than the equality of its operands, or is a new value.
#[derive(Debug, Clone, Copy)]
pub(super) enum Operator {
    /// `<`, `<=`, `>` or `>=`, with the fields of [`Condition::Compare`].
    Order {
        comparator: Comparator,
        checked: bool,
    },
    /// `min` for `Less` and `max` for `Greater`, of any number of operands from one slot.
    Extremum(Ordering),
    Binary(BinaryOperator),
    Negate,
    /// `sum<X>`, of any number of operands from one slot.
    SumOfGroup,
    /// `sum(S)`. Its slots are those of the elements of a set, and of the values of a map.
    SumOfCollection,
    /// `A..B`. Its result is the slot of the elements, unless only [`Self::InRange`] sees them.
    Range,
    /// `X in A..B`, where X has a value already. Its operands are X, A and B.
    InRange,
    /// `count` or `size`. It logs its result, which is the same in the whole case.
    Count,
}

/// An occurrence of an operator.
#[derive(Debug)]
pub(super) struct Site {
    pub operator: Operator,
    pub operands: Vec<Slot>,
    /// The slot of the integers that the operator computes, if it does.
    pub result: Option<Slot>,
    /// Whether the site is in a clause of a declared join or function.
    pub is_in_clause: bool,
    /// The log, if the site has one, with the table that names its symbols.
    pub log: Option<(Arc<OperandLog>, Arc<Symbols>)>,
}

/// What some programs do with values. Relations with the same name share their slots.
#[derive(Debug, Default)]
pub(super) struct ValueFlow {
    pub sorts: Sorts,
    /// The slots into which facts put the unknown with this number.
    pub unknowns: BTreeSet<(Slot, usize)>,
    /// The integers and symbols that enter a slot without being computed.
    pub constants: BTreeSet<(Slot, Constant)>,
    /// Pairs of slots whose values are compared, for equality or by order.
    pub compared: Vec<(Slot, Slot)>,
    /// The slots whose values are ordered without a log, along with their parts.
    pub ordered: Vec<Slot>,
    pub sites: Vec<Site>,
    /// For each relation's name and arity, the slots of its location and then of its columns.
    columns: BTreeMap<(String, usize), Vec<Slot>>,
}

impl ValueFlow {
    /// Adds the facts of a program in which the symbols `stand_ins` take the place of the unknowns.
    pub(crate) fn add_facts(&mut self, template: &Program, stand_ins: &[Constant]) {
        let columns = self.columns_of(template);
        for given in &template.facts {
            for (&slot, &value) in columns[given.fact.relation][1..].iter().zip(&given.fact.values)
            {
                let constant = template.constant(value);
                if let Some(number) = stand_ins.iter().position(|other| *other == constant) {
                    self.unknowns.insert((slot, number));
                } else {
                    self.add_constant(slot, constant);
                }
            }
        }
    }

    /// Adds everything in a program but its facts. Each site whose index in [`Self::sites`] is in
    /// `logged` gets a log, which changes `program`, and the declared functions that it shares with
    /// its clones.
    pub(crate) fn add_rules(&mut self, program: &mut Program, logged: &BTreeSet<usize>) {
        let mut walker = Walker {
            columns: self.columns_of(program),
            flow: self,
            logged,
            symbols: Arc::new(program.symbols.clone()),
            nodes: program.nodes.clone(),
            variables: Vec::new(),
            signatures: BTreeMap::new(),
            is_in_clause: false,
        };
        walker.declarations(program);
        for rule in program.rules.iter_mut().chain(&mut program.observers) {
            walker.rule(rule);
        }
        for (premise, _) in &mut program.premises.assumptions {
            match premise {
                Premise::Never(rule) => walker.rule(rule),
                Premise::Ring(relation) => walker.address(walker.columns[*relation][1]),
                // These test only values of the same column for equality.
                Premise::Shared(_) | Premise::Once(_) | Premise::Node(_) => {}
            }
        }
    }

    fn columns_of(&mut self, program: &Program) -> Vec<Vec<Slot>> {
        let mut columns = Vec::new();
        for relation in &program.relations {
            let new_slots = || (0..=relation.arity).map(|_| self.sorts.new_slot()).collect();
            let key = (relation.name.clone(), relation.arity);
            columns.push(self.columns.entry(key).or_insert_with(new_slots).clone());
        }
        columns
    }

    fn add_constant(&mut self, slot: Slot, constant: Constant) {
        let Constant::Compound(shape, parts) = constant else {
            self.constants.insert((slot, constant));
            return;
        };
        for (index, part) in parts.into_iter().enumerate() {
            let inner = self.sorts.part(slot, Part::at(shape, index));
            self.add_constant(inner, part);
        }
    }
}

/// The slots of a declared join or function, which all its calls share.
#[derive(Clone)]
struct Signature {
    parameters: Vec<Slot>,
    result: Slot,
}

/// The walk over one program.
struct Walker<'w> {
    flow: &'w mut ValueFlow,
    logged: &'w BTreeSet<usize>,
    symbols: Arc<Symbols>,
    nodes: Vec<Value>,
    /// For each relation, the slots of its location and then of its columns.
    columns: Vec<Vec<Slot>>,
    /// The slots of the variables of the current rule.
    variables: Vec<Slot>,
    /// The declared joins and functions that were visited, by the address of their clauses.
    signatures: BTreeMap<*const FunctionClauses, Signature>,
    is_in_clause: bool,
}

impl Walker<'_> {
    fn new_slot(&mut self) -> Slot {
        self.flow.sorts.new_slot()
    }

    fn new_slots(&mut self, count: usize) -> Vec<Slot> {
        (0..count).map(|_| self.new_slot()).collect()
    }

    fn part(&mut self, slot: Slot, part: Part) -> Slot {
        self.flow.sorts.part(slot, part)
    }

    fn copy(&mut self, from: Slot, to: Slot) {
        self.flow.sorts.flow(from, to);
    }

    fn test_equality(&mut self, left: Slot, right: Slot) {
        self.flow.compared.push((left, right));
        self.flow.sorts.unite(left, right);
    }

    fn constant(&mut self, slot: Slot, value: Value) {
        self.flow.add_constant(slot, self.symbols.constant(value));
    }

    /// Records that a slot gets the result of a test, which is 0 or 1.
    fn truth_value(&mut self, slot: Slot) {
        self.constant(slot, Value::Int(0));
        self.constant(slot, Value::Int(1));
    }

    /// Records that a slot can hold the name of any node, or is compared with all of them.
    fn address(&mut self, slot: Slot) {
        for &node in &self.nodes {
            self.flow.add_constant(slot, self.symbols.constant(node));
        }
    }

    /// Returns the slots for the terms of an atom. They include the location in an observer rule.
    fn atom_slots(&self, relation: RelationId, term_count: usize) -> Vec<Slot> {
        let slots = &self.columns[relation];
        slots[slots.len() - term_count..].to_vec()
    }

    /// Visits what happens to values outside rules.
    fn declarations(&mut self, program: &Program) {
        for (id, relation) in RelationId::enumerate(&program.relations) {
            let location = self.columns[id][0];
            let last_column = self.columns[id][relation.arity];
            self.address(location);
            if program.is_unlocated(id) {
                self.constant(location, NOWHERE);
            }
            if relation.builtin {
                self.address(last_column);
            }
            if let Some(lattice) = &relation.lattice {
                self.merge(lattice, last_column);
            }
        }

        // `fifo r, s by index;` orders the values of these columns, also across the relations.
        for sorted in &program.delivery.sorted_sends {
            let (first_relation, first_column) = sorted.columns[0];
            let first = self.columns[first_relation][1 + first_column];
            for &(relation, column) in &sorted.columns[1..] {
                self.test_equality(first, self.columns[relation][1 + column]);
            }
            self.flow.ordered.push(first);
        }

        for rule in &program.environment.cancellations {
            for (index, column) in rule.columns.iter().enumerate() {
                let canceled = self.columns[rule.helper][1 + index];
                self.test_equality(canceled, self.columns[rule.timer][1 + column]);
            }
        }
        for rule in &program.environment.inputs {
            for column in 1..=program.relation(rule.offer).arity {
                self.copy(self.columns[rule.offer][column], self.columns[rule.relation][column]);
            }
        }
    }

    /// Records that a lattice checks, joins, meets or compares the values of a slot.
    fn merge(&mut self, lattice: &Lattice, slot: Slot) {
        let mut inner = Vec::new();
        match lattice {
            Lattice::Max | Lattice::Min => self.flow.ordered.push(slot),
            Lattice::Bool(value) => self.constant(slot, *value),
            Lattice::Finite(order) => {
                for &element in order.definition.elements() {
                    self.constant(slot, element);
                }
            }
            Lattice::Set => {}
            Lattice::Map(values) => inner.push((Part::Value, &**values)),
            Lattice::Dom(types) => {
                inner.extend([(Part::Member, &types.0), (Part::Value, &types.1)])
            }
            Lattice::Record(fields) => inner.extend((0..).map(Part::Field).zip(fields)),
            Lattice::UserDefined(declared) => {
                for (index, field) in declared.definition.fields.iter().enumerate() {
                    if let Some(field) = field {
                        inner.push((Part::Field(index), field));
                    }
                }
                self.call(&*declared.definition.join, &[slot, slot], slot);
            }
        }

        for (part, lattice) in inner {
            let slot = self.part(slot, part);
            self.merge(lattice, slot);
        }
    }

    fn rule(&mut self, rule: &mut Rule) {
        let first_site = self.flow.sites.len();
        self.variables = self.new_slots(rule.variables.len());
        if let Some(Term::Variable(node)) = rule.location {
            self.address(self.variables[node]);
        }
        for atom in &rule.positive {
            self.match_terms(&atom.terms, &self.atom_slots(atom.relation, atom.terms.len()));
        }
        for condition in &mut rule.conditions {
            self.condition(condition);
        }
        for atom in &mut rule.negative {
            let slots = self.atom_slots(atom.relation, atom.terms.len());
            self.negated_terms(&mut atom.terms, &slots);
        }

        match &mut rule.head.destination {
            Destination::At(addressee) => {
                let slot = self.expr(addressee);
                let nodes = self.new_slot();
                self.address(nodes);
                self.test_equality(slot, nodes);
            }
            Destination::Here | Destination::Everywhere => {}
        }
        let slots = self.atom_slots(rule.head.relation, rule.head.terms.len());
        self.head_terms(&mut rule.head.terms, &slots);

        if self.has_logs_since(first_site) {
            rule.can_err = true;
        }
    }

    fn has_logs_since(&self, first_site: usize) -> bool {
        self.flow.sites[first_site..].iter().any(|site| site.log.is_some())
    }

    fn match_terms(&mut self, terms: &[Term], slots: &[Slot]) {
        for (term, &slot) in terms.iter().zip(slots) {
            match *term {
                Term::Constant(value) => self.constant(slot, value),
                Term::Variable(variable) => {
                    let variable = self.variables[variable];
                    if let Some(&joined) = self.flow.sorts.sources(variable).first() {
                        self.test_equality(slot, joined);
                    }
                    self.copy(slot, variable);
                }
                Term::Anonymous => {}
            }
        }
    }

    fn negated_terms(&mut self, terms: &mut [NegatedTerm], slots: &[Slot]) {
        let mut existentials = BTreeMap::new();
        for (term, &slot) in terms.iter_mut().zip(slots) {
            match term {
                NegatedTerm::Expr(Expr::Constant(value)) => self.constant(slot, *value),
                NegatedTerm::Expr(expr) => {
                    let wanted = self.expr(expr);
                    self.test_equality(wanted, slot);
                }
                NegatedTerm::Existential(number) => {
                    let first = *existentials.entry(*number).or_insert(slot);
                    self.flow.sorts.unite(first, slot);
                }
            }
        }
    }

    fn head_terms(&mut self, terms: &mut [HeadTerm], slots: &[Slot]) {
        for (term, &slot) in terms.iter_mut().zip(slots) {
            let value = match term {
                HeadTerm::Expr(expr) => self.expr(expr),
                HeadTerm::Aggregate(aggregate) => self.aggregate(aggregate),
            };
            self.copy(value, slot);
        }
    }

    fn aggregate(&mut self, aggregate: &mut Aggregate) -> Slot {
        let operand = self.variables[aggregate.variable];
        let (operator, operands, result) = match aggregate.function {
            AggregateFunction::Count => (Operator::Count, vec![], Some(self.new_slot())),
            AggregateFunction::Sum => (Operator::SumOfGroup, vec![operand], Some(self.new_slot())),
            AggregateFunction::Min => (Operator::Extremum(Ordering::Less), vec![operand], None),
            AggregateFunction::Max => (Operator::Extremum(Ordering::Greater), vec![operand], None),
        };
        aggregate.log = self.add_site(operator, operands, result);
        result.unwrap_or(operand)
    }

    fn condition(&mut self, condition: &mut Condition) {
        match condition {
            Condition::Compare {
                comparator: Comparator::Eq | Comparator::Ne, left, right, ..
            } => {
                let left = self.expr(left);
                let right = self.expr(right);
                self.test_equality(left, right);
            }
            Condition::Compare { comparator, left, right, checked, .. } => {
                let operator = Operator::Order { comparator: *comparator, checked: *checked };
                self.binary(operator, left, right, None);
            }
            Condition::Bind { variable, value, .. } => {
                let value = self.expr(value);
                self.copy(value, self.variables[*variable]);
            }
            Condition::Member {
                pattern: Pattern::Equal(element),
                value: Expr::Apply(Function::Range, ends),
                each: true,
                ..
            } => self.range_test(element, ends),
            Condition::Member { pattern, value, each, .. } => {
                let mut matched = self.expr(value);
                if *each {
                    matched = self.part(matched, Part::Member);
                    // Of several matches, a clause takes the last in the order of the set.
                    if self.is_in_clause && !pattern.binds().is_empty() {
                        self.flow.ordered.push(matched);
                    }
                }
                self.pattern(pattern, matched);
            }
        }
    }

    /// Visits a test whether `element` is in the range with these ends. Nothing else sees the
    /// elements of that range, so they need no terms, and a case need not fix their number.
    ///
    /// `X in A..B` becomes `log(X, A, B) in log(A, B)..B`. It takes two logs, because X may not be
    /// evaluated if the range is empty or fails, and evaluating it could add a runtime error. The
    /// log of the ends tells whether that is so.
    fn range_test(&mut self, element: &mut Expr, ends: &mut [Expr]) {
        let plain_ends = ends.to_vec();
        let (low, high) = ends.split_at_mut(1);
        let [low, high] = self.binary(Operator::Range, &mut low[0], &mut high[0], None);

        let slots = vec![self.expr(element), low, high];
        if let Some(log) = self.add_site(Operator::InRange, slots, None) {
            let operands = std::iter::once(element.clone()).chain(plain_ends).collect();
            *element = log.call_with(self.name_of_latest_log(), operands);
        }
    }

    fn pattern(&mut self, pattern: &mut Pattern, slot: Slot) {
        match pattern {
            Pattern::Any => {}
            Pattern::Bind(variable) => self.copy(slot, self.variables[*variable]),
            Pattern::Equal(expr) => {
                let wanted = self.expr(expr);
                self.test_equality(wanted, slot);
            }
            Pattern::Tuple(fields) => {
                for (index, field) in fields.iter_mut().enumerate() {
                    let inner = self.part(slot, Part::Field(index));
                    self.pattern(field, inner);
                }
            }
        }
    }

    /// Visits an expression, and returns the slot of its value.
    fn expr(&mut self, expr: &mut Expr) -> Slot {
        let result = self.new_slot();
        match expr {
            Expr::Variable(variable) => return self.variables[*variable],
            Expr::Constant(value) => self.constant(result, *value),
            Expr::Negate(operand) => {
                let slot = self.expr(operand);
                self.unary(Operator::Negate, operand, vec![slot], result);
            }
            Expr::Binary(operator, left, right) => {
                self.binary(Operator::Binary(*operator), left, right, Some(result));
            }
            Expr::Apply(Function::Size, arguments) => {
                self.expr(&mut arguments[0]);
                self.unary(Operator::Count, expr, Vec::new(), result);
            }
            Expr::Apply(function @ (Function::Min | Function::Max), arguments) => {
                let best =
                    if *function == Function::Min { Ordering::Less } else { Ordering::Greater };
                let (left, right) = arguments.split_at_mut(1);
                for slot in self.binary(Operator::Extremum(best), &mut left[0], &mut right[0], None)
                {
                    self.copy(slot, result);
                }
            }
            Expr::Apply(Function::Range, ends) => {
                let elements = self.part(result, Part::Member);
                let (low, high) = ends.split_at_mut(1);
                self.binary(Operator::Range, &mut low[0], &mut high[0], Some(elements));
            }
            Expr::Apply(function, arguments) => self.apply(function, arguments, result),
        }
        result
    }

    fn apply(&mut self, function: &Function, arguments: &mut [Expr], result: Slot) {
        if let (Function::Contains, [Expr::Apply(Function::Range, ends), element]) =
            (function, &mut *arguments)
        {
            self.range_test(element, ends);
            self.truth_value(result);
            return;
        }

        let slots: Vec<Slot> = arguments.iter_mut().map(|argument| self.expr(argument)).collect();
        match function {
            Function::Tuple => self.build(CompoundShape::Tuple, &slots, result),
            Function::Set => self.build(CompoundShape::Set, &slots, result),
            Function::Map => self.build(CompoundShape::Map, &slots, result),
            Function::Sum => {
                let summands = [Part::Member, Part::Value].map(|part| self.part(slots[0], part));
                self.unary(Operator::SumOfCollection, &mut arguments[0], summands.into(), result);
            }
            Function::Entries => {
                let fields = [Part::Member, Part::Value].map(|part| self.part(slots[0], part));
                let entry = self.part(result, Part::Member);
                self.build(CompoundShape::Tuple, &fields, entry);
            }
            // Like `Function::Map`, this only tests values of the same slot for equality.
            Function::ToMap => {
                let pair = self.part(slots[0], Part::Member);
                let fields = [0, 1].map(|index| self.part(pair, Part::Field(index)));
                self.build(CompoundShape::Map, &fields, result);
            }
            Function::Values => {
                let value = self.part(slots[0], Part::Value);
                let element = self.part(value, Part::Member);
                self.build(CompoundShape::Set, &[value, element], result);
            }
            Function::Versions(Some(lattice)) => {
                let version = self.part(slots[0], Part::Member);
                self.copy(version, result);
                self.merge(lattice, result);
            }
            Function::Join(lattice) => {
                for slot in slots {
                    self.copy(slot, result);
                }
                self.merge(lattice, result);
            }
            Function::Union => slots.into_iter().for_each(|slot| self.copy(slot, result)),
            Function::Intersection | Function::Difference => {
                let [left, right] = [0, 1].map(|index| self.part(slots[index], Part::Member));
                self.test_equality(left, right);
                self.copy(slots[0], result);
            }
            Function::Subsets => self.build(CompoundShape::Set, &slots, result),
            Function::Contains => {
                let member = self.part(slots[0], Part::Member);
                self.test_equality(slots[1], member);
                self.truth_value(result);
            }
            Function::Above(lattice) => {
                self.test_equality(slots[0], slots[1]);
                self.merge(lattice, slots[0]);
                self.truth_value(result);
            }
            Function::UserDefined(declared) => {
                self.call(&*declared.definition.body, &slots, result);
                // After a search, such a law is tested by joining arguments and results.
                if function.has_unproved_law() {
                    let UserFunction { parameters, result: result_type, .. } =
                        &*declared.definition;
                    for (lattice, slot) in
                        parameters.iter().zip(slots).chain([(result_type, result)])
                    {
                        if let Some(lattice) = lattice {
                            self.merge(lattice, slot);
                        }
                    }
                }
            }
            Function::Size | Function::Min | Function::Max | Function::Range => {
                unreachable!("internal error: `expr` handles this function")
            }
            Function::Versions(None) => {
                unreachable!("internal error: a function without an inferred lattice")
            }
        }
    }

    fn build(&mut self, shape: CompoundShape, parts: &[Slot], compound: Slot) {
        for (index, &slot) in parts.iter().enumerate() {
            let part = self.part(compound, Part::at(shape, index));
            self.copy(slot, part);
        }
    }

    /// Visits a call of a declared join or function, and its clauses if this is the first call.
    fn call(&mut self, callee: &dyn Callable, arguments: &[Slot], result: Slot) {
        let clauses = (callee as &dyn Any).downcast_ref::<FunctionClauses>();
        let clauses = clauses.expect("internal error: a declared function without clauses");
        let key = std::ptr::from_ref(clauses);
        if !self.signatures.contains_key(&key) {
            let parameters = self.new_slots(arguments.len());
            let signature = Signature { parameters, result: self.new_slot() };
            self.signatures.insert(key, signature.clone());
            self.clauses(clauses, &signature);
        }

        let signature = self.signatures[&key].clone();
        for (&argument, parameter) in arguments.iter().zip(signature.parameters) {
            self.copy(argument, parameter);
        }
        self.copy(signature.result, result);
    }

    fn clauses(&mut self, clauses: &FunctionClauses, signature: &Signature) {
        let first_site = self.flow.sites.len();
        let outer_variables = std::mem::take(&mut self.variables);
        let was_in_clause = std::mem::replace(&mut self.is_in_clause, true);

        let mut rules = clauses.written.get().cloned().unwrap_or_default();
        for clause in &mut rules {
            self.variables = self.new_slots(clause.variables.len());
            for parameters in &clause.positive {
                self.match_terms(&parameters.terms, &signature.parameters);
            }
            for condition in &mut clause.conditions {
                self.condition(condition);
            }
            self.head_terms(&mut clause.head.terms, &[signature.result]);
        }

        self.variables = outer_variables;
        self.is_in_clause = was_in_clause;
        if self.has_logs_since(first_site) {
            clauses.instrumented.set(rules).expect("internal error: a program is traced twice");
        }
    }

    /// Adds a site that logs the value of one expression, which was already visited.
    fn unary(&mut self, operator: Operator, logged: &mut Expr, operands: Vec<Slot>, result: Slot) {
        if let Some(log) = self.add_site(operator, operands, Some(result)) {
            *logged = log.call_with(self.name_of_latest_log(), vec![logged.clone()]);
        }
    }

    /// Visits two operands, adds their site, and returns their slots.
    ///
    /// With a log, `A + B` becomes `log(A, B) + B`. So the operator stays visible to analyses, and
    /// its operands are logged even if it fails.
    fn binary(
        &mut self,
        operator: Operator,
        left: &mut Expr,
        right: &mut Expr,
        result: Option<Slot>,
    ) -> [Slot; 2] {
        let plain_right = right.clone();
        let slots = [self.expr(left), self.expr(right)];
        if let Operator::Order { .. } = operator {
            self.flow.compared.push((slots[0], slots[1]));
        }

        if let Some(log) = self.add_site(operator, slots.into(), result) {
            // Only one copy of B keeps its own logs, or nested operators would grow exponentially.
            let operands = vec![left.clone(), std::mem::replace(right, plain_right)];
            *left = log.call_with(self.name_of_latest_log(), operands);
        }
        slots
    }

    /// Adds a site, and returns its log if it needs one.
    fn add_site(
        &mut self,
        operator: Operator,
        operands: Vec<Slot>,
        result: Option<Slot>,
    ) -> Option<Arc<OperandLog>> {
        let is_logged = self.logged.contains(&self.flow.sites.len());
        let log = if is_logged { Some(Arc::new(OperandLog::default())) } else { None };
        self.flow.sites.push(Site {
            operator,
            operands,
            result,
            is_in_clause: self.is_in_clause,
            log: log.clone().map(|log| (log, self.symbols.clone())),
        });
        log
    }

    /// Returns a name with a space, which no declared function can have.
    fn name_of_latest_log(&self) -> String {
        format!("log {}", self.flow.sites.len())
    }
}
