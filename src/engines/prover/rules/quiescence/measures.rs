//! *Measures*: the reasons for which something happens in finitely many steps only.
//!
//! | If no late step … | then eventually … | because |
//! |---|---|---|
//! | sends m | no m is in flight | finitely many are, and each arrives or is cancelled |
//! | adds to the set S | none removes from it | S is finite |
//! | removes from S | none adds to it | finitely many rows can be added (a side condition) |
//!
//! S is a table, its keys, the keys that have some symbol, or a `rank` of the program. To say that
//! a value rises, we let a row stand for all rows with the same key and a smaller value as well.
//! Such a set is infinite, so even if it shrinks, its values need the side condition.
//!
//! A *cursor* is such a value that only rises, and only while it is at most a constant above some
//! value of the instance, or of a table that has settled. These have finitely many values, so they
//! stop it if they are integers. Any other value is above all integers. So the theorem
//! [assumes](crate::ProofAssumption::IntegerBounds) that there is none, and is refused if the rules
//! or the program's own instance may have one. `check` makes no such assumption, so only `prove`
//! has cursors.

use super::Quiescence;
use crate::cubes::{self, Aspect, Cube, Operand};
use crate::translate::{
    AggregateKind, ClassIndex, PredicateId, PredicateKind, ValuePart, predicate_of, with_location,
};
use dedalus::plant_bug;
use dedalus::program::cube::RankRule;
use dedalus::program::{Comparator, InitialFact, Value};
use itertools::Itertools as _;
use smt::terms::Sort;
use std::rc::Rc;

/// A set of rows that is computed from a state.
#[derive(Clone)]
pub(super) struct MeasuredSet {
    /// What the user is told, such as "the keys of `task`".
    pub name: String,
    /// The set is the union of these views.
    pub rules: Vec<RankRule>,
    /// The number of leading columns that identify a row. The others are its value.
    pub key_width: usize,
    /// Whether a row stands for those with a greater value, instead of a smaller one.
    pub is_descending: bool,
    /// The stored predicate that the set is about, unless it is a view.
    pub table: Option<PredicateId>,
    /// Whether it has exactly the facts of that predicate.
    pub is_whole: bool,
    /// Whether it is a `rank` of the program, with all columns as its key.
    pub is_written: bool,
    /// Whether its value is a counter, which is bounded by what the instance gives.
    pub is_cursor: bool,
}

/// The messages or timers of a predicate, perhaps only those with a symbol in some column.
#[derive(Clone, Copy)]
pub(super) struct Traffic {
    pub predicate: PredicateId,
    pub filter: Option<(usize, Value)>,
}

/// Something that can happen in a step.
#[derive(Clone)]
pub(super) enum Activity {
    /// The step has a fact of this event.
    Occurs(PredicateId),
    /// It cancels a timer of this predicate that would otherwise be set afterwards.
    Cancels(PredicateId),
    Sends(Traffic),
    /// Such a message is in flight before the step.
    Pending(Traffic),
    Gains(Rc<MeasuredSet>),
    Loses(Rc<MeasuredSet>),
}

impl Activity {
    /// Returns what else stops, once this does not happen in late steps.
    pub(super) fn consequence(&self) -> Option<Activity> {
        match self {
            Activity::Sends(traffic) => Some(Activity::Pending(*traffic)),
            Activity::Gains(set) => Some(Activity::Loses(set.clone())),
            Activity::Loses(set) => Some(Activity::Gains(set.clone())),
            Activity::Occurs(_) | Activity::Cancels(_) | Activity::Pending(_) => None,
        }
    }

    /// Whether it is that a `rank` of the program grows.
    pub(super) fn is_written(&self) -> bool {
        matches!(self, Activity::Gains(set) if set.is_written)
    }

    /// Whether it is about all facts of a predicate.
    pub(super) fn is_coarse(&self) -> bool {
        match self {
            Activity::Occurs(_) | Activity::Cancels(_) => true,
            Activity::Sends(traffic) | Activity::Pending(traffic) => traffic.filter.is_none(),
            Activity::Gains(set) | Activity::Loses(set) => set.is_whole,
        }
    }
}

impl Quiescence<'_, '_, '_> {
    /// Returns all measures, each as what must not happen in late steps. A certificate names a
    /// measure by its index in this list, so the order is part of that format.
    pub(super) fn measures(&self) -> Vec<Activity> {
        let mut measures = Vec::new();
        for predicate in self.triggered_predicates() {
            let declaration = &self.rules[predicate];
            let is_input = self
                .program
                .environment
                .inputs
                .iter()
                .any(|rule| predicate_of(rule.relation) == predicate);
            let is_derived_event =
                declaration.relation.is_some() && declaration.arrival.is_none() && !is_input;
            if is_derived_event || declaration.is_offer() {
                measures.push(Activity::Occurs(predicate));
            }
        }
        for &predicate in
            self.cone.iter().filter(|&&predicate| self.rules[predicate].is_message_or_timer())
        {
            let filters =
                std::iter::once(None).chain(self.filters(predicate).into_iter().map(Some));
            measures.extend(filters.map(|filter| Activity::Sends(Traffic { predicate, filter })));
            if !self.rules[predicate].cancellations.is_empty() {
                measures.push(Activity::Cancels(predicate));
            }
        }

        let tables = self.stored().into_iter().flat_map(|predicate| self.sets_of_table(predicate));
        for set in self.ranks().into_iter().chain(tables).chain(self.counts()).map(Rc::new) {
            measures.extend([Activity::Loses(set.clone()), Activity::Gains(set)]);
        }
        measures.extend(self.cursors().map(Rc::new).map(Activity::Gains));
        measures
    }

    /// Returns each column of a predicate with each symbol that it may have, except for the
    /// location.
    fn filters(&self, predicate: PredicateId) -> Vec<(usize, Value)> {
        let mut filters = Vec::new();
        for (column, &class) in self.rules[predicate].classes.iter().enumerate().skip(1) {
            let constants =
                self.rules.constants.iter().filter(|constant| {
                    constant.class == class && constant.value.symbol().is_some()
                });
            filters.extend(constants.map(|constant| (column, constant.value)));
        }
        filters
    }

    /// Returns each rank as a set, and if its last column is ordered, with that as its value.
    fn ranks(&self) -> Vec<MeasuredSet> {
        let mut sets = Vec::new();
        for name in self.rules.ranks.iter().map(|rule| &rule.name).unique() {
            let rules =
                Vec::from_iter(self.rules.ranks.iter().filter(|rule| rule.name == *name).cloned());
            if !rules.iter().all(|rule| self.system.can_express(&rule.body)) {
                continue;
            }
            let RankRule { columns, body, .. } = rules[0].clone();
            let name = format!("the rank `{name}`");
            let set = MeasuredSet {
                name,
                rules,
                key_width: columns.len(),
                is_descending: false,
                table: None,
                is_whole: false,
                is_written: true,
                is_cursor: false,
            };
            sets.push(set.clone());

            let sorts = cubes::variable_columns(&body, self.rules).unwrap_or_default();
            if columns.last().is_some_and(|last| sorts[last].1 == Sort::Int) {
                sets.push(MeasuredSet { key_width: columns.len() - 1, is_written: false, ..set });
            }
        }
        sets
    }

    fn sets_of_table(&self, predicate: PredicateId) -> Vec<MeasuredSet> {
        let sorts = &self.rules[predicate].sorts;
        let all_columns = Vec::from_iter(0..sorts.len());
        let declared_key =
            self.program.keys.iter().find(|key| predicate_of(key.relation) == predicate);
        let key = declared_key.map_or(all_columns.clone(), |key| with_location(&key.columns));
        let name = self.names([predicate]);

        let mut sets =
            vec![MeasuredSet { is_whole: true, ..self.projection(predicate, &all_columns, &[]) }];
        if key.len() < sorts.len() {
            sets.push(MeasuredSet {
                name: format!("the set of keys of {name}"),
                ..self.projection(predicate, &key, &[])
            });
        }

        // Values are compared one by one, and as a tuple in the order of their columns or of pairs.
        let ordered = Vec::from_iter(all_columns.iter().copied().skip(1).filter(|&column| {
            sorts[column] == Sort::Int && (declared_key.is_none() || !key.contains(&column))
        }));
        let mut values = Vec::from_iter(ordered.iter().map(|&column| vec![column]));
        values.push(ordered.clone());
        if declared_key.is_some() {
            values.extend(ordered.into_iter().permutations(2));
        }
        for value in values.into_iter().filter(|value| !value.is_empty()).unique() {
            let key = Vec::from_iter(key.iter().copied().filter(|column| !value.contains(column)));
            let set = self.projection(predicate, &key, &value);
            sets.extend([set.clone(), MeasuredSet { is_descending: true, ..set }]);
        }

        for (column, symbol) in self.filters(predicate) {
            let mut set = self.projection(predicate, &key, &[]);
            set.name = format!("{name} with `{}`", self.program.show_value(symbol));
            set.rules[0].body.tests.push((
                Comparator::Eq,
                Operand::Variable(column),
                Operand::Constant(symbol),
            ));
            sets.push(set);
        }
        sets
    }

    /// Iterates over the numbers in tables that could rise up to a bound.
    fn cursors(&self) -> impl Iterator<Item = MeasuredSet> {
        let tables = self.stored().into_iter().flat_map(|predicate| self.sets_of_table(predicate));
        let is_rising_number = |set: &MeasuredSet| {
            let RankRule { columns, body, .. } = &set.rules[0];
            let (&[column], Some(table)) = (&columns[set.key_width..], set.table) else {
                return false;
            };
            let class = self.rules[table].classes[column];
            set.is_descending
                && self.rules.numbers.contains(&class)
                && self.has_only_integers(class)
                && !self.may_be_compound(body, column)
        };
        tables.filter(is_rising_number).map(|set| MeasuredSet { is_cursor: true, ..set })
    }

    /// Whether the rules and the program's own instance have nothing else in a class.
    #[expect(clippy::disallowed_fields, reason = "the instance can only rule out a proof")]
    fn has_only_integers(&self, class: ClassIndex) -> bool {
        plant_bug!(self.omitted, "integer bounds", return true);
        let mut values = Vec::from_iter(self.rules.constants.iter().map(|it| (it.class, it.value)));
        for InitialFact { fact, .. } in &self.program.facts {
            let classes = self.rules.predicates[fact.relation].classes.iter().rev();
            values.extend(classes.copied().zip(fact.values.iter().rev().copied()));
        }
        class != self.rules.node_class
            && values.into_iter().all(|(outer, value)| self.puts_only_integers(value, outer, class))
    }

    /// Whether a value of the class `outer` adds nothing but integers to `class`, at any depth.
    fn puts_only_integers(&self, value: Value, outer: ClassIndex, class: ClassIndex) -> bool {
        if outer == class {
            return value.integer().is_some();
        }
        let mut places = self.rules.compounds.get(&outer).into_iter().flatten();
        places.all(|(&place, &inner)| {
            let parts = match (place, value.fields()) {
                (ValuePart::TupleField { arity, index }, Some(fields)) if fields.len() == arity => {
                    &fields[index..=index]
                }
                (ValuePart::TupleField { .. }, _) | (_, Some(_)) => &[],
                (_, None) => value.compound().map_or(&[][..], |it| it.parts()),
            };
            parts.iter().all(|&part| self.puts_only_integers(part, inner, class))
        })
    }

    /// Returns the views whose last column is a count, with that as their value.
    fn counts(&self) -> Vec<MeasuredSet> {
        let is_count = |&read: &PredicateId| {
            matches!(self.rules[read].kind, PredicateKind::Aggregate(AggregateKind::Count, _))
        };
        let mut sets = Vec::new();
        for &view in self.cone.difference(&self.stored()) {
            let sorts = &self.rules[view].sorts;
            if self.system.encoding.structure.reads(view).iter().any(is_count)
                && sorts.last() == Some(&Sort::Int)
            {
                let key = Vec::from_iter(0..sorts.len() - 1);
                sets.push(MeasuredSet { table: None, ..self.projection(view, &key, &[key.len()]) });
            }
        }
        sets
    }

    fn projection(&self, predicate: PredicateId, key: &[usize], value: &[usize]) -> MeasuredSet {
        let name = self.names([predicate]);
        let body = cubes::any_fact(self.rules, (Aspect::Kept, predicate));
        let rules = vec![RankRule { name: name.clone(), columns: [key, value].concat(), body }];
        MeasuredSet {
            name,
            rules,
            key_width: key.len(),
            is_descending: false,
            table: Some(predicate),
            is_whole: false,
            is_written: false,
            is_cursor: false,
        }
    }

    /// Returns the cube that some of this traffic is in flight.
    pub(super) fn in_flight(&self, Traffic { predicate, filter }: Traffic) -> Cube {
        let test = filter.map(|(column, symbol)| {
            (Comparator::Eq, Operand::Variable(column), Operand::Constant(symbol))
        });
        Cube {
            tests: Vec::from_iter(test),
            ..cubes::any_fact(self.rules, (Aspect::Flying, predicate))
        }
    }

    /// Says that an activity does not happen, as in "`outbox` only shrinks".
    pub(super) fn describe_absence(&self, activity: &Activity) -> String {
        match activity {
            Activity::Occurs(predicate) => format!("{} stops", self.names([*predicate])),
            Activity::Cancels(timer) => format!("{} is no longer cancelled", self.names([*timer])),
            Activity::Sends(traffic) | Activity::Pending(traffic) => {
                let filter = traffic
                    .filter
                    .map(|(_, symbol)| format!(" with `{}`", self.program.show_value(symbol)));
                format!(
                    "{}{} is no longer sent",
                    self.names([traffic.predicate]),
                    filter.unwrap_or_default()
                )
            }
            Activity::Gains(set) | Activity::Loses(set) => {
                let shrinks = matches!(activity, Activity::Gains(_));
                let verb = match (set.key_width < set.rules[0].columns.len(), shrinks) {
                    (false, true) => "shrinks",
                    (false, false) => "grows",
                    (true, _) if shrinks == set.is_descending => "rises",
                    (true, _) => "falls",
                };
                format!("{} only {verb}", set.name)
            }
        }
    }
}
