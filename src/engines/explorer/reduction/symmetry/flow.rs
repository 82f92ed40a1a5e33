//! A dataflow analysis that finds the classes whose symbols can reach an operation that tells them
//! apart. This is condition 3 of [symmetry detection](super). A *class* is a set of symbols that
//! seem interchangeable so far.
//!
//! ```text
//! vote(#a, b); vote(#b, a);
//! winner(max<N>) :- vote(N);
//! ```
//!
//! Here, the class {`a`, `b`} flows from the facts into the column of `vote`, and through `N` into
//! `max`, which breaks its symmetry. With `count<N>`, it would stay symmetric.
//!
//! **Soundness.** A fixpoint computes an [`AbstractValue`] for the location and each column of each
//! relation. It starts with the facts of the program, and applies all rules without regard to time,
//! negation and comparisons. A variable can contain only what all its positive atoms can. So the
//! result covers each binding in each step and snapshot of each run. Constants contribute nothing,
//! because no rule names a member of a class.
//!
//! Once an operation can tell the members of a class apart, the class is discarded. So the result
//! of such an operation need not be tracked: it contains only discarded classes and named symbols.

use super::abstract_value::{
    ALL_CLASSES, AbstractValue, ClassSet, FIRST_FIELD, MAP_VALUES, MEMBERS, NO_CLASSES,
    single_class,
};
use super::{SymbolDifference, located_values, pairs};
use dedalus::function::Function;
use dedalus::plant_bug;
use dedalus::program::clauses::FunctionClauses;
use dedalus::program::rule::AggregateBehavior;
use dedalus::program::{
    Condition, Destination, Expr, HeadTerm, Pattern, Program, RelationId, Rule, Term, Value,
};
use dedalus::source::Span;
use dedalus::value::CompoundShape;
use rustc_hash::FxHashMap;
use std::any::Any;

/// Calls can nest, and so multiply. After this many for one rule, a function counts as asymmetric.
const MAX_CALLS: usize = 64;

/// An operation that can tell the members of a class apart.
#[derive(Debug, Clone, Copy)]
pub(super) struct AsymmetricUse {
    pub difference: SymbolDifference,
    pub span: Span,
}

/// Returns for each class an operation that can tell its members apart, if there is one. The
/// classes must fit into a [`ClassSet`], and no rule may name their members.
pub(super) fn asymmetric_uses(
    program: &Program,
    classes: &[Vec<Value>],
    overlooked: Option<SymbolDifference>,
) -> Vec<Option<AsymmetricUse>> {
    let mut analysis = Dataflow::from_facts(program, classes, overlooked);
    program.apply_until_fixpoint(program.rules_and_observers(), |rule| {
        let is_observer = program.observers.element_offset(rule).is_some();
        let locations = if is_observer { Locations::FirstTerm } else { Locations::Implicit };
        let row = analysis.derive_row(rule, locations);
        analysis.join_row(rule.head.relation, row)
    });
    analysis.check_lattice_columns(program);
    analysis.check_sorted_columns(program);
    analysis.first_uses
}

/// How the atoms of a rule say where they hold.
#[derive(Clone, Copy)]
enum Locations {
    /// All atoms are at the node that evaluates the rule, and have terms only for their columns.
    Implicit,
    /// The first term of each atom is its location, as in observer rules.
    FirstTerm,
}

struct Dataflow {
    overlooked: Option<SymbolDifference>,
    /// Describes a value that can be any node.
    any_node: AbstractValue,
    /// For each relation, a row that describes its location and then its columns.
    rows: Vec<Vec<AbstractValue>>,
    /// For each class, the first operation that was found to tell its members apart.
    first_uses: Vec<Option<AsymmetricUse>>,
    /// What remains of [`MAX_CALLS`] for the current rule.
    calls_left: usize,
}

impl Dataflow {
    /// Starts the analysis with the built-in relations and the given facts.
    fn from_facts(
        program: &Program,
        classes: &[Vec<Value>],
        overlooked: Option<SymbolDifference>,
    ) -> Self {
        let mut class_of = FxHashMap::default();
        for (index, class) in classes.iter().enumerate() {
            class_of.extend(class.iter().map(|&member| (member, single_class(index))));
        }
        let mut any_node = AbstractValue::default();
        for &node in &program.nodes {
            if let Some(&class) = class_of.get(&node) {
                any_node.join(&AbstractValue::containing(class));
            }
        }

        // Relations such as `node` and `crashed` have facts about nodes that no program lists.
        let mut rows = Vec::new();
        for (id, relation) in RelationId::enumerate(&program.relations) {
            let is_observer_input = relation.observer && relation.is_edb();
            let is_implicit = program.is_built_in(id) || is_observer_input;
            let initial = if is_implicit { any_node.clone() } else { AbstractValue::default() };
            rows.push(vec![initial; 1 + relation.arity]);
        }

        let first_uses = vec![None; classes.len()];
        let mut analysis = Dataflow { overlooked, any_node, rows, first_uses, calls_left: 0 };
        for given in &program.facts {
            let row = located_values(program, given).map(|value| describe(value, &class_of));
            analysis.join_row(given.fact.relation, row);
        }
        analysis
    }

    /// Notes the classes that a lattice relation tells apart when it merges its last column.
    fn check_lattice_columns(&mut self, program: &Program) {
        for (index, relation) in program.relations.iter().enumerate() {
            if let Some(lattice) = &relation.lattice
                && let Some(column) = self.rows[index].last()
            {
                self.note_use(
                    column.distinguished_by(lattice),
                    SymbolDifference::Merged,
                    relation.span,
                );
            }
        }
    }

    /// Notes the classes in the columns by which `fifo … by` sorts messages.
    fn check_sorted_columns(&mut self, program: &Program) {
        for sorted in &program.delivery.sorted_sends {
            for &(relation, column) in &sorted.columns {
                let classes = self.rows[relation][1 + column].classes();
                self.note_use(classes, SymbolDifference::Compared, sorted.span);
            }
        }
    }

    /// Notes that the operation at `span` can tell the members of these classes apart.
    fn note_use(&mut self, classes: ClassSet, difference: SymbolDifference, span: Span) {
        plant_bug!(self.overlooked, difference, return);
        for (index, first_use) in self.first_uses.iter_mut().enumerate() {
            let is_affected = classes & single_class(index) != NO_CLASSES;
            if is_affected && first_use.is_none() {
                *first_use = Some(AsymmetricUse { difference, span });
            }
        }
    }

    /// Joins a location and its columns into the row of a relation. Returns whether it has grown.
    fn join_row(
        &mut self,
        relation: RelationId,
        row: impl IntoIterator<Item = AbstractValue>,
    ) -> bool {
        let known_row = &mut self.rows[relation];
        let mut has_grown = false;
        for (index, value) in row.into_iter().enumerate() {
            if known_row[index].join(&value) {
                has_grown = true;
            }
        }
        has_grown
    }

    /// Describes the location and the columns of what a rule derives, and notes its asymmetric
    /// uses.
    fn derive_row(&mut self, rule: &Rule, locations: Locations) -> Vec<AbstractValue> {
        self.calls_left = MAX_CALLS;
        let mut variables = vec![AbstractValue::containing(ALL_CLASSES); rule.variables.len()];
        let body_location = self.bind_positive_atoms(rule, locations, &mut variables);
        self.evaluate_conditions(rule, &mut variables);
        for expr in rule.negated_exprs() {
            self.evaluate(expr, &variables, rule.span);
        }

        let head_location = match &rule.head.destination {
            Destination::Here => body_location,
            Destination::At(expr) => {
                self.evaluate(expr, &variables, rule.span).meet(&self.any_node)
            }
            Destination::Everywhere => self.any_node.clone(),
        };
        let mut row = match locations {
            Locations::Implicit => vec![head_location],
            Locations::FirstTerm => Vec::new(),
        };
        for term in &rule.head.terms {
            row.push(self.evaluate_head_term(term, &variables, rule.span));
        }
        row
    }

    /// Narrows the variables to what the positive atoms allow. Returns where the body can hold.
    fn bind_positive_atoms(
        &self,
        rule: &Rule,
        locations: Locations,
        variables: &mut [AbstractValue],
    ) -> AbstractValue {
        let mut location = self.any_node.clone();
        for atom in &rule.positive {
            let row = &self.rows[atom.relation];
            let term_values = match locations {
                Locations::FirstTerm => &row[..],
                Locations::Implicit => {
                    location = location.meet(&row[0]);
                    &row[1..]
                }
            };
            for (term, value) in atom.terms.iter().zip(term_values) {
                if let Term::Variable(variable) = term {
                    let binding = &mut variables[*variable];
                    *binding = binding.meet(value);
                }
            }
        }

        match rule.location {
            Some(Term::Variable(variable)) => {
                let binding = &mut variables[variable];
                *binding = location.meet(binding);
                binding.clone()
            }
            Some(Term::Constant(_)) => AbstractValue::default(),
            Some(Term::Anonymous) | None => location,
        }
    }

    fn evaluate_conditions(&mut self, rule: &Rule, variables: &mut [AbstractValue]) {
        for condition in &rule.conditions {
            match condition {
                Condition::Compare { comparator, left, right, span, .. } => {
                    let left = self.evaluate(left, variables, *span);
                    let right = self.evaluate(right, variables, *span);
                    let classes = left.classes() | right.classes();

                    let orders_symbols = comparator.is_ordering() && classes != NO_CLASSES;
                    if orders_symbols && !pairs::uses_order_as_inequality(rule) {
                        self.note_use(classes, SymbolDifference::Compared, *span);
                    }
                }
                Condition::Bind { variable, value, span } => {
                    variables[*variable] = self.evaluate(value, variables, *span);
                }
                Condition::Member { pattern, value, each, span } => {
                    let value = self.evaluate(value, variables, *span);
                    // With `each`, the pattern matches each element, and otherwise the whole value.
                    let matched = if *each { value.part(MEMBERS) } else { value };
                    self.bind_pattern(pattern, matched, variables, *span);
                }
            }
        }
    }

    fn bind_pattern(
        &mut self,
        pattern: &Pattern,
        value: AbstractValue,
        variables: &mut [AbstractValue],
        span: Span,
    ) {
        match pattern {
            Pattern::Any => {}
            Pattern::Bind(variable) => variables[*variable] = value,
            Pattern::Equal(expr) => {
                self.evaluate(expr, variables, span);
            }
            Pattern::Tuple(fields) => {
                for (index, field) in (FIRST_FIELD..).zip(fields) {
                    self.bind_pattern(field, value.part(index), variables, span);
                }
            }
        }
    }

    fn evaluate_head_term(
        &mut self,
        term: &HeadTerm,
        variables: &[AbstractValue],
        span: Span,
    ) -> AbstractValue {
        match term {
            HeadTerm::Expr(expr) => self.evaluate(expr, variables, span),
            HeadTerm::Aggregate(aggregate) => {
                let ordered_classes = match aggregate.function.behavior() {
                    AggregateBehavior::Best(_) => variables[aggregate.variable].classes(),
                    AggregateBehavior::Count | AggregateBehavior::Arithmetic => NO_CLASSES,
                };
                self.note_use(ordered_classes, SymbolDifference::Selected, span);
                AbstractValue::default()
            }
        }
    }

    /// Describes the value of an expression, and notes the asymmetric uses inside it. Because of
    /// these, each expression must be evaluated even if its value is not needed.
    fn evaluate(&mut self, expr: &Expr, variables: &[AbstractValue], span: Span) -> AbstractValue {
        match expr {
            Expr::Constant(_) => AbstractValue::default(),
            Expr::Variable(variable) => variables[*variable].clone(),
            Expr::Apply(function, operands) => {
                let arguments = operands
                    .iter()
                    .map(|operand| self.evaluate(operand, variables, span))
                    .collect();
                self.evaluate_call(function, arguments, span)
            }
            // Arithmetic yields integers, which contain no symbols.
            Expr::Negate(operand) => {
                self.evaluate(operand, variables, span);
                AbstractValue::default()
            }
            Expr::Binary(_, left, right) => {
                self.evaluate(left, variables, span);
                self.evaluate(right, variables, span);
                AbstractValue::default()
            }
        }
    }

    fn evaluate_call(
        &mut self,
        function: &Function,
        arguments: Vec<AbstractValue>,
        span: Span,
    ) -> AbstractValue {
        let mut any_argument = AbstractValue::default();
        for argument in &arguments {
            any_argument.join(argument);
        }

        match function {
            Function::Tuple => AbstractValue::compound(CompoundShape::Tuple, arguments),
            Function::Set => AbstractValue::compound(CompoundShape::Set, arguments),
            Function::Map => AbstractValue::compound(CompoundShape::Map, arguments),
            Function::Size | Function::Sum | Function::Range | Function::Contains => {
                AbstractValue::default()
            }
            // These only test elements for equality.
            Function::Union | Function::Intersection | Function::Difference => any_argument,
            Function::Subsets => AbstractValue::compound(CompoundShape::Set, arguments),
            Function::Entries => {
                let key_and_value = [any_argument.part(MEMBERS), any_argument.part(MAP_VALUES)];
                let entry = AbstractValue::compound(CompoundShape::Tuple, key_and_value);
                AbstractValue::compound(CompoundShape::Set, [entry])
            }
            Function::ToMap => {
                let pair = any_argument.part(MEMBERS);
                let key_and_value = [pair.part(FIRST_FIELD), pair.part(FIRST_FIELD + 1)];
                AbstractValue::compound(CompoundShape::Map, key_and_value)
            }
            Function::Values => AbstractValue::containing(any_argument.part(MAP_VALUES).classes()),
            Function::Above(lattice) => {
                self.note_use(
                    any_argument.distinguished_by(lattice),
                    SymbolDifference::Merged,
                    span,
                );
                AbstractValue::default()
            }
            Function::Join(lattice) => {
                self.note_use(
                    any_argument.distinguished_by(lattice),
                    SymbolDifference::Merged,
                    span,
                );
                any_argument
            }
            Function::Min | Function::Max | Function::Versions(_) | Function::UserDefined(_) => {
                if let Some(clauses) = clauses_of(function)
                    && any_argument.classes() != NO_CLASSES
                    && self.calls_left > 0
                {
                    self.calls_left -= 1;
                    return self.evaluate_clauses(clauses, &arguments);
                }
                self.note_use(any_argument.classes(), SymbolDifference::Applied, span);
                AbstractValue::default()
            }
        }
    }

    /// Describes the result of a declared function, as if any of its clauses could apply.
    ///
    /// A clause is a rule, so it commutes with a renaming for the same reasons, and the same clause
    /// is the first to apply. Its guard has only comparisons, so there is no binding to choose.
    fn evaluate_clauses(&mut self, clauses: &[Rule], arguments: &[AbstractValue]) -> AbstractValue {
        let mut result = AbstractValue::default();
        for clause in clauses {
            let mut variables =
                vec![AbstractValue::containing(ALL_CLASSES); clause.variables.len()];
            let parameters = clause.positive_terms();
            for (parameter, argument) in parameters.zip(arguments) {
                if let Term::Variable(variable) = parameter {
                    variables[*variable] = argument.clone();
                }
            }
            self.evaluate_conditions(clause, &mut variables);
            for term in &clause.head.terms {
                result.join(&self.evaluate_head_term(term, &variables, clause.span));
            }
        }
        result
    }
}

/// Returns the clauses that a call of a declared function evaluates.
fn clauses_of(function: &Function) -> Option<&[Rule]> {
    let Function::UserDefined(declared) = function else { return None };
    // Such a law is tested on the arguments that a search meets, of which symmetry would hide some.
    if function.has_unproved_law() {
        return None;
    }
    let body: &dyn Any = &*declared.definition.body;
    body.downcast_ref().map(FunctionClauses::evaluated)
}

/// Returns the abstraction of a concrete value.
fn describe(value: Value, class_of: &FxHashMap<Value, ClassSet>) -> AbstractValue {
    match value.compound() {
        None => AbstractValue::containing(class_of.get(&value).copied().unwrap_or(NO_CLASSES)),
        Some(compound) => {
            let items = compound.parts().iter().map(|&part| describe(part, class_of));
            AbstractValue::compound(compound.shape(), items)
        }
    }
}
