//! Translates constants, expressions, comparisons and patterns.
//!
//! Throughout, the parameter `class` is the [class](crate::translate::sorts) of the value that is
//! being translated.

use super::{ClauseBuilder, TypedTerm};
use crate::translate::operations::{arithmetic, bottom, compare, if_then_else, membership, minus};
use crate::translate::rules::{ClauseConstant, ClauseLiteral, MapFunction, SetFunction, escaped};
use crate::translate::sorts::{ClassIndex, Classes, ValuePart};
use crate::translate::untranslated::TranslationError;
use crate::translate::{Translator, UninterpretedFunction};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{self as source, Condition, Expr, Pattern, Value, VariableId};
use dedalus::value::CompoundShape;
use smt::terms::{SmtTerm, Sort};

impl ClauseBuilder<'_, '_> {
    pub(super) fn expression(
        &mut self,
        expr: &Expr,
        class: ClassIndex,
    ) -> Result<SmtTerm, TranslationError> {
        if expr.is_arithmetic() || matches!(expr, Expr::Apply(Function::Size, _)) {
            self.translator.classes.mark_numeric(class);
        }
        Ok(match expr {
            Expr::Constant(value) => self.translator.constant(*value, class),
            Expr::Variable(variable) => self.term(source::Term::Variable(*variable), class),
            Expr::Negate(operand) => minus(self.expression(operand, class)?),
            Expr::Binary(operator, left, right) => {
                if *operator == BinaryOperator::Remainder
                    && let Expr::Constant(Value::Int(divisor @ 1..)) = **right
                {
                    self.translator.rules.divisors.push((class, divisor));
                }
                arithmetic(*operator, self.expression(left, class)?, self.expression(right, class)?)
            }
            Expr::Apply(function, operands) => self.application(function, operands, class)?,
        })
    }

    fn application(
        &mut self,
        function: &Function,
        operands: &[Expr],
        class: ClassIndex,
    ) -> Result<SmtTerm, TranslationError> {
        match function {
            Function::Tuple => {
                let mut fields = Vec::new();
                for (index, operand) in operands.iter().enumerate() {
                    let field_class = self.translator.classes.field(class, operands.len(), index);
                    fields.push(self.expression(operand, field_class)?);
                }
                Ok(SmtTerm::apply("tuple", fields, Classes::placeholder(class)))
            }
            Function::Set => {
                let element_class = self.translator.classes.elements(class);
                let mut elements = Vec::new();
                for operand in operands {
                    elements.push(self.expression(operand, element_class)?);
                }
                Ok(SmtTerm::apply("set", elements, Classes::placeholder(class)))
            }
            Function::Size => {
                let set_class = self.translator.classes.fresh();
                let elements = self.translator.classes.elements(set_class);
                self.translator.counted.push(elements);
                Ok(SmtTerm::apply(
                    "size",
                    vec![self.expression(&operands[0], set_class)?],
                    Sort::Int,
                ))
            }
            Function::Min | Function::Max | Function::Join(Lattice::Min | Lattice::Max) => {
                self.min_or_max(function, operands, class)
            }
            _ => self.uninterpreted(function, operands, class),
        }
    }

    fn min_or_max(
        &mut self,
        function: &Function,
        operands: &[Expr],
        class: ClassIndex,
    ) -> Result<SmtTerm, TranslationError> {
        self.translator.classes.mark_ordered(class);
        let [left, right] = operands else { return Err(TranslationError::JoinOfMany) };
        let left = self.expression(left, class)?;
        let right = self.expression(right, class)?;

        let is_ascending = left.clone().at_most(right.clone());
        let extremum = if matches!(function, Function::Min | Function::Join(Lattice::Min)) {
            if_then_else(is_ascending, left.clone(), right.clone())
        } else {
            if_then_else(is_ascending, right.clone(), left.clone())
        };
        if !matches!(function, Function::Join(_)) {
            return Ok(extremum);
        }

        // A join ignores `{}`, although comparisons put it above all integers.
        let is_bottom = |value: &SmtTerm| value.clone().equals(bottom(Classes::placeholder(class)));
        let otherwise = if_then_else(is_bottom(&right), left.clone(), extremum);
        Ok(if_then_else(is_bottom(&left), right, otherwise))
    }

    fn uninterpreted(
        &mut self,
        function: &Function,
        operands: &[Expr],
        class: ClassIndex,
    ) -> Result<SmtTerm, TranslationError> {
        // If a function is wrongly declared monotone, a step depends on intermediate lattice
        // values, which no clause reads.
        if function.has_unproved_law() {
            return Err(TranslationError::UnprovedLaw);
        }
        let index = self.translator.intern_function(function, operands.len());
        let signature = &self.translator.functions[index];
        self.translator.classes.unify(signature.result, class);

        let mut arguments = Vec::new();
        for (operand, parameter_class) in operands.iter().zip(signature.parameters.clone()) {
            arguments.push(self.expression(operand, parameter_class)?);
        }
        Ok(SmtTerm::apply(format!("function!{index}"), arguments, Classes::placeholder(class)))
    }

    pub(super) fn add_condition(&mut self, condition: &Condition) -> Result<(), TranslationError> {
        let class = self.translator.classes.fresh();
        match condition {
            Condition::Compare { comparator, left, right, .. } => {
                let left = self.expression(left, class)?;
                let right = self.expression(right, class)?;
                if comparator.is_ordering() {
                    self.translator.classes.mark_ordered(class);
                }
                self.literals.push(ClauseLiteral::Test(compare(*comparator, left, right)));
            }
            Condition::Bind { variable, value, .. } => {
                let variable_class = self.binding(*variable).class;
                let value = self.expression(value, variable_class)?;
                self.bind(*variable, value, variable_class);
            }
            // `pattern in value`
            Condition::Member { pattern, value, each: true, .. } => {
                let set = self.expression(value, class)?;
                let element_class = self.translator.classes.elements(class);
                let element = self.fresh_variable("E", element_class);
                self.literals.push(membership(element.clone(), set));
                self.match_pattern(pattern, element, element_class)?;
            }
            // `pattern == value`
            Condition::Member { pattern, value, each: false, .. } => {
                let value = self.expression(value, class)?;
                self.match_pattern(pattern, value, class)?;
            }
        }
        Ok(())
    }

    /// Substitutes `value` for a variable in the rest of the rule.
    fn bind(&mut self, variable: VariableId, value: SmtTerm, class: ClassIndex) {
        let previous = self.binding(variable).clone();
        *self.binding(variable) = TypedTerm { term: value.clone(), class };
        self.translator.classes.unify(previous.class, class);

        // If the variable is the location of the rule, earlier atoms already contain its old term,
        // so an equation must link that term to the value.
        if self.location.as_ref() == Some(&previous.term) {
            self.literals.push(ClauseLiteral::Test(previous.term.equals(value)));
        }
    }

    /// Adds the literals by which a value matches a pattern, and binds the pattern's variables.
    fn match_pattern(
        &mut self,
        pattern: &Pattern,
        value: SmtTerm,
        class: ClassIndex,
    ) -> Result<(), TranslationError> {
        match pattern {
            Pattern::Any => {}
            Pattern::Bind(variable) => self.bind(*variable, value, class),
            Pattern::Equal(expr) => {
                let expected = self.expression(expr, class)?;
                self.literals.push(ClauseLiteral::Test(value.equals(expected)));
            }
            Pattern::Tuple(patterns) => {
                let classes: Vec<ClassIndex> = (0..patterns.len())
                    .map(|index| self.translator.classes.field(class, patterns.len(), index))
                    .collect();
                let fields: Vec<SmtTerm> =
                    classes.iter().map(|&class| self.fresh_variable("F", class)).collect();
                let tuple = SmtTerm::apply("tuple", fields.clone(), Classes::placeholder(class));
                self.literals.push(ClauseLiteral::Match {
                    formula: value.equals(tuple.clone()),
                    pattern: tuple,
                });

                for (pattern, field, class) in itertools::izip!(patterns, fields, classes) {
                    self.match_pattern(pattern, field, class)?;
                }
            }
        }
        Ok(())
    }
}

impl Translator<'_> {
    /// Returns the term for a constant, and records it for the axioms about values. Of tuples and
    /// sets, only the contents are recorded.
    pub(crate) fn constant(&mut self, value: Value, class: ClassIndex) -> SmtTerm {
        let sort = Classes::placeholder(class);
        match value.compound().map(|compound| (compound.shape(), compound.parts())) {
            Some((CompoundShape::Tuple, parts)) => {
                let mut fields = Vec::new();
                for (index, &part) in parts.iter().enumerate() {
                    let field_class = self.classes.field(class, parts.len(), index);
                    fields.push(self.constant(part, field_class));
                }
                SmtTerm::apply("tuple", fields, sort)
            }
            Some((CompoundShape::Set, parts)) => {
                if parts.is_empty() {
                    self.empty_sets.push(class);
                }
                let mut elements = Vec::new();
                for &part in parts {
                    let element_class = self.classes.elements(class);
                    elements.push(self.constant(part, element_class));
                }
                SmtTerm::apply("set", elements, sort)
            }
            _ => self.atomic_constant(value, class),
        }
    }

    fn atomic_constant(&mut self, value: Value, class: ClassIndex) -> SmtTerm {
        let term = if let Value::Int(integer) = value {
            self.classes.mark_numeric(class);
            SmtTerm::integer(integer)
        } else {
            let name = format!("^{}", escaped(&self.program.show_value(value)));
            SmtTerm::apply(name, Vec::new(), Classes::placeholder(class))
        };
        self.rules.constants.push(ClauseConstant { class, value, term: term.clone() });
        term
    }

    /// Returns the index of an uninterpreted function, which is added if it is new.
    fn intern_function(&mut self, function: &Function, arity: usize) -> usize {
        let is_same = |known: &UninterpretedFunction| {
            known.function == *function && known.parameters.len() == arity
        };
        if let Some(index) = self.functions.iter().position(is_same) {
            return index;
        }
        let parameters = (0..arity).map(|_| self.classes.fresh()).collect();
        let result = self.classes.fresh();
        self.functions.push(UninterpretedFunction {
            function: function.clone(),
            parameters,
            result,
        });
        let index = self.functions.len() - 1;
        self.declare_map_function(index);
        self.declare_set_function(index);
        index
    }

    /// If a function works on sets, relates the classes of its arguments and its result.
    fn declare_set_function(&mut self, index: usize) {
        let UninterpretedFunction { function, parameters, result } = &self.functions[index];
        let classes = &mut self.classes;
        let (elements, alike) = match (function, &parameters[..]) {
            (
                Function::Union
                | Function::Join(Lattice::Set)
                | Function::Intersection
                | Function::Difference,
                &[left, right],
            ) => (classes.elements(left), vec![left, right, *result]),
            (Function::Subsets, &[set]) => {
                (classes.elements(set), vec![set, classes.elements(*result)])
            }
            (Function::Range, &[low, high]) => {
                classes.mark_numeric(low);
                (low, vec![low, high, classes.elements(*result)])
            }
            (Function::Contains, &[set, element]) => {
                classes.mark_numeric(*result);
                (element, vec![element, classes.elements(set)])
            }
            _ => return,
        };
        alike.windows(2).for_each(|pair| classes.unify(pair[0], pair[1]));
        self.rules.set_functions.push(SetFunction { index, elements });
    }

    /// If a function builds maps or takes them apart, relates the classes of its keys and values.
    fn declare_map_function(&mut self, index: usize) {
        let UninterpretedFunction { function, parameters, result } = &self.functions[index];
        let classes = &mut self.classes;
        let (map, pairs) = match function {
            Function::Map => (*result, classes.fresh()),
            Function::Entries => (parameters[0], classes.elements(*result)),
            Function::ToMap => (*result, classes.elements(parameters[0])),
            _ => return,
        };

        for (field, part) in [ValuePart::SetElement, ValuePart::MapValue].into_iter().enumerate() {
            let in_map = classes.find_or_add_inner(map, part);
            let in_pair = classes.field(pairs, 2, field);
            classes.unify(in_map, in_pair);
            if *function == Function::Map {
                for &parameter in parameters.iter().skip(field).step_by(2) {
                    classes.unify(in_map, parameter);
                }
            }
        }
        self.rules.map_functions.push(MapFunction { index, pairs });
    }
}
