//! Prints the facts of a solver's model in the syntax of the program.
//!
//! The model represents every value by an integer. Numbers and the program's constants are printed
//! as such. Other nodes are named `n1`, `n2`, …, and other values `v1`, `v2`, …, at their first
//! use. A set or a map is printed with the members that the model mentions, so different values can
//! look alike. Primes then tell them apart, as in `{v1}` and `{v1}'`.

use crate::cubes::{self, NumericFacts, RelationAspect};
use crate::translate::{
    AggregateKind, ClassIndex, ClausalProgram, PredicateId, PredicateKind, STAMP, ValuePart,
    predicate_of, user_relation,
};
use dedalus::program::{Feature, Program, Spelling};
use itertools::Itertools as _;
use smt::instantiation::{ModelFact, PartialModel};
use smt::terms::{Sort, TermHead};
use std::collections::BTreeMap;

/// The value of a true atom in a model.
const TRUE: i64 = 1;

/// The depth at which nested values only get a name, because in a model a set can contain itself.
const MAX_DEPTH: usize = 6;

pub(crate) struct ModelPrinter<'m> {
    program: &'m Program,
    rules: &'m ClausalProgram,
    model: &'m PartialModel,
    /// The names so far, by class and value. A *class* is a set of columns that rules connect, and
    /// the same integer can stand for different values in different classes.
    names: BTreeMap<(ClassIndex, i64), String>,
}

impl<'m> ModelPrinter<'m> {
    pub(crate) fn new(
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
    pub(crate) fn name_value(&mut self, class: ClassIndex, value: i64) -> String {
        self.name_nested(class, value, 0)
    }

    fn name_nested(&mut self, class: ClassIndex, value: i64, depth: usize) -> String {
        if let Some(name) = self.names.get(&(class, value)) {
            return name.clone();
        }
        let is_node = class == self.rules.node_class;
        if class == STAMP || (self.rules.numbers.contains(&class) && !is_node) {
            return value.to_string();
        }

        if !is_node
            && depth < MAX_DEPTH
            && let Some(mut text) = self.show_contents(class, value, depth)
        {
            while self.names.iter().any(|(&(other, _), taken)| other == class && *taken == text) {
                text.push('\'');
            }
            return self.names.entry((class, value)).or_insert(text).clone();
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
    pub(crate) fn show_fact(
        &mut self,
        predicate: PredicateId,
        arguments: &[i64],
    ) -> Option<String> {
        let predicate = &self.rules[predicate];
        let columns = predicate.classes.iter().zip(arguments);
        let mut names: Vec<String> =
            columns.map(|(&class, &value)| self.name_value(class, value)).collect();

        let id = predicate.relation?;
        if let Some(constant) = self.program.size_constant(id) {
            return Some(format!("{constant} == {}", names.last()?));
        }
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
    pub(crate) fn show_row(
        &mut self,
        table: RelationAspect,
        values: &[i64],
        facts: &NumericFacts,
    ) -> Option<String> {
        let (aspect, predicate) = table;
        let known_as = predicate_of(user_relation(self.program, self.rules, predicate)?);
        let width = self.rules[predicate].sorts.len();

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
        if self.rules[known_as].kind
            == PredicateKind::Aggregate(AggregateKind::Collection, predicate)
        {
            names[width - 1] = format!("{{{}}}", names[width - 1]);
        }
        Some(cubes::show_atom(self.program, self.rules, (aspect, known_as), names))
    }

    /// Prints a tuple, a set or a map that lies inside `depth` others, or returns `None` if the
    /// value is none of these.
    fn show_contents(&mut self, class: ClassIndex, value: i64, depth: usize) -> Option<String> {
        let ModelPrinter { rules, model, .. } = *self;
        let sort = rules.class_sorts.get(&class)?;
        let mut show_part = |part, value| {
            let (inner, _) = rules.inner_column(class, part)?;
            Some(self.name_nested(inner, value, depth + 1))
        };

        if let Some(tuple) = model.facts.iter().find(|fact| constructs_tuple(fact, value, sort)) {
            let arity = tuple.arguments.len();
            let mut fields = Vec::new();
            for (index, &field) in tuple.arguments.iter().enumerate() {
                fields.push(show_part(ValuePart::TupleField { arity, index }, field)?);
            }
            return Some(format!("({})", fields.join(", ")));
        }

        let (_, element_sort) = rules.inner_column(class, ValuePart::SetElement)?;
        let rows_of = |prefix: &str| {
            let facts = model.facts.iter().filter(|fact| {
                is_true_of(fact, prefix, value, sort) && fact.function.parameters[0] == element_sort
            });
            BTreeMap::from_iter(facts.map(|fact| (fact.arguments[0], fact.arguments[1])))
        };
        let (members, entries) = (rows_of("in/"), rows_of("entry/"));
        let is_map = rules.inner_column(class, ValuePart::MapValue).is_some();

        let mut texts = Vec::new();
        for element in members.keys().merge(entries.keys()).dedup() {
            let name = show_part(ValuePart::SetElement, *element)?;
            texts.push(match entries.get(element) {
                _ if !is_map => name,
                Some(&entry) => format!("{name}: {}", show_part(ValuePart::MapValue, entry)?),
                None => format!("{name}: _"),
            });
        }
        Some(format!("{{{}}}", texts.join(", ")))
    }
}

/// Whether a fact is a true atom whose name starts with `prefix`, and which ends with this value.
fn is_true_of(fact: &ModelFact, prefix: &str, value: i64, sort: &Sort) -> bool {
    fact.function.name.starts_with(prefix)
        && fact.value == TRUE
        && fact.arguments.last() == Some(&value)
        && fact.function.parameters.last() == Some(sort)
}

fn constructs_tuple(fact: &ModelFact, tuple: i64, sort: &Sort) -> bool {
    fact.function.name.starts_with("tuple/") && fact.value == tuple && fact.function.result == *sort
}
