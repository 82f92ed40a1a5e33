//! Prints the facts of a solver's model in the syntax of the program.
//!
//! The model represents every value by an integer. Numbers and the program's constants are printed
//! as such. Other nodes are named `n1`, `n2`, …, and other values `v1`, `v2`, …, at their first
//! use.

use super::user_relation;
use crate::induction::cubes::{self, NumericFacts};
use crate::translate::rules::{
    AggregateKind, ClausalProgram, PredicateId, PredicateKind, STAMP, predicate_of,
};
use crate::translate::sorts::{ClassIndex, InnerClasses, ValuePart};
use dedalus::program::cube::RelationAspect;
use dedalus::program::{Feature, Program, Spelling};
use smt::instantiation::{ModelFact, PartialModel};
use smt::terms::{Sort, TermHead};
use std::collections::BTreeMap;

/// The value of a true atom in a model.
const TRUE: i64 = 1;

pub(super) struct ModelPrinter<'m> {
    program: &'m Program,
    rules: &'m ClausalProgram,
    model: &'m PartialModel,
    /// The names so far, by class and value. A *class* is a set of columns that rules connect, and
    /// the same integer can stand for different values in different classes.
    names: BTreeMap<(ClassIndex, i64), String>,
}

impl<'m> ModelPrinter<'m> {
    pub(super) fn new(
        program: &'m Program,
        rules: &'m ClausalProgram,
        model: &'m PartialModel,
    ) -> Self {
        let mut names = BTreeMap::new();
        for constant in &rules.constants {
            if let TermHead::Function(function) = constant.term.head()
                && let Some(fact) = model.facts.iter().find(|fact| fact.function == *function)
            {
                names.insert((constant.class, fact.value), program.show_value(constant.value));
            }
        }
        ModelPrinter { program, rules, model, names }
    }

    /// Returns the name of a value, and invents one if it has none yet.
    pub(super) fn name_value(&mut self, class: ClassIndex, value: i64) -> String {
        if let Some(name) = self.names.get(&(class, value)) {
            return name.clone();
        }
        let is_node = class == self.rules.node_class;
        if class == STAMP || (self.rules.numbers.contains(&class) && !is_node) {
            return value.to_string();
        }

        let prefix = if is_node { 'n' } else { 'v' };
        let mut candidates = (1..).map(|number| format!("{prefix}{number}"));
        let name = candidates.find(|name| !self.is_taken(name)).unwrap_or_default();
        self.names.insert((class, value), name.clone());
        name
    }

    fn is_taken(&self, name: &str) -> bool {
        self.program.symbols.get(name).is_some() || self.names.values().any(|taken| taken == name)
    }

    /// Prints a fact of a run without its time, or returns `None` if its predicate is a helper.
    pub(super) fn show_fact(
        &mut self,
        predicate: PredicateId,
        arguments: &[i64],
    ) -> Option<String> {
        let predicate = &self.rules.predicates[predicate];
        let columns = predicate.classes.iter().zip(arguments);
        let mut names: Vec<String> =
            columns.map(|(&class, &value)| self.name_value(class, value)).collect();

        let id = predicate.relation?;
        let declared = self.program.relation(id);
        // Shared and unlocated predicates have only the columns of their relation.
        let has_location = predicate.classes.len() > declared.arity;
        if self.program.spelling == Spelling::Hash && has_location {
            names[0].insert(0, '#');
        }
        Some(format!("{}({})", declared.name, names.join(", ")))
    }

    /// Prints a row of one of the tables in `facts`, or returns `None` if users do not know its
    /// predicate.
    pub(super) fn show_row(
        &mut self,
        table: RelationAspect,
        values: &[i64],
        facts: &NumericFacts,
    ) -> Option<String> {
        let (aspect, predicate) = table;
        let known_as = predicate_of(user_relation(self.program, self.rules, predicate)?);
        let width = self.rules.predicates[predicate].sorts.len();

        // The row of a message continues with its sender and its position. The position matters
        // only for `fifo`, and to tell copies apart.
        let copies =
            facts.rows_of(table).iter().filter(|row| row.values.starts_with(&values[..width]));
        let mut columns = self.rules.columns(table);
        if copies.count() <= 1 && !self.program.has(Feature::Fifo) {
            columns.truncate(width + 1);
        }
        let columns = columns.into_iter().zip(values);
        let mut names: Vec<String> =
            columns.map(|((class, _), &value)| self.name_value(class, value)).collect();

        // A part of a set is printed as a singleton.
        if self.rules.predicates[known_as].kind
            == PredicateKind::Aggregate(AggregateKind::Collection, predicate)
        {
            names[width - 1] = format!("{{{}}}", names[width - 1]);
        }
        Some(cubes::show_atom(self.program, self.rules, (aspect, known_as), names))
    }

    /// Prints what the model says about the sets and tuples that have names so far, such as
    /// `v2 in v1` and `v3 == (n1, 4)`.
    pub(super) fn show_compound_values(&mut self) -> Vec<String> {
        let mut texts = Vec::new();
        for ((class, value), name) in self.names.clone() {
            let Some(inner) = self.rules.compounds.get(&class) else { continue };
            let Some(sort) = column_sort(self.rules, class) else { continue };
            for fact in &self.model.facts {
                if is_membership_in(fact, value, sort)
                    && let Some(&element_class) = inner.get(&ValuePart::SetElement)
                {
                    let element = self.name_value(element_class, fact.arguments[0]);
                    texts.push(format!("{element} in {name}"));
                } else if constructs_tuple(fact, value, sort)
                    && let Some(fields) = self.show_fields(&fact.arguments, inner)
                {
                    texts.push(format!("{name} == ({fields})"));
                }
            }
        }
        texts
    }

    /// Prints the fields of a tuple, unless its class has no tuples of this arity.
    fn show_fields(&mut self, fields: &[i64], classes: &InnerClasses) -> Option<String> {
        let mut names = Vec::new();
        for (index, &field) in fields.iter().enumerate() {
            let class = *classes.get(&ValuePart::TupleField { arity: fields.len(), index })?;
            names.push(self.name_value(class, field));
        }
        Some(names.join(", "))
    }
}

/// Returns the sort of a class, if some column has this class.
fn column_sort(rules: &ClausalProgram, class: ClassIndex) -> Option<&Sort> {
    rules.predicates.iter().find_map(|predicate| {
        let column = predicate.classes.iter().position(|&candidate| candidate == class)?;
        predicate.sorts.get(column)
    })
}

fn is_membership_in(fact: &ModelFact, set: i64, sort: &Sort) -> bool {
    fact.function.name.starts_with("in/")
        && fact.value == TRUE
        && fact.arguments[1..] == [set]
        && fact.function.parameters.last() == Some(sort)
}

fn constructs_tuple(fact: &ModelFact, tuple: i64, sort: &Sort) -> bool {
    fact.function.name.starts_with("tuple/") && fact.value == tuple && fact.function.result == *sort
}
