//! Damages a state: deletes, alters, copies or reorders some of its facts.
//!
//! Most results violate a lemma. A [repair](Damage::repair) then removes or adds one fact of that
//! lemma, as WalkSAT flips a variable of a false clause (Selman, Kautz and Cohen, *Noise Strategies
//! for Improving Local Search*, AAAI 1994). That reaches the states which differ from all reachable
//! ones in several places.

use super::worlds::{Item, Place, State, Worlds};
use crate::cubes::{Aspect, CubeMatcher, Destructor, NumericFacts, Operand, RelationAspect};
use crate::translate::{ClassIndex, ClausalProgram, ValuePart};
use dedalus::program::{Fact, NodeId, RelationId, Value};
use indexmap::IndexSet;
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};
use rustc_hash::FxBuildHasher;
use std::collections::BTreeMap;

/// The values that the columns of each class have had.
#[derive(Default)]
pub(super) struct Domains(BTreeMap<ClassIndex, IndexSet<Value, FxBuildHasher>>);

impl Domains {
    /// Adds the values of a fact that has no location.
    pub(super) fn add_fact(&mut self, rules: &ClausalProgram, fact: &Fact) {
        let classes = rules.predicates[fact.relation].classes.iter().rev();
        for (&class, &value) in classes.zip(fact.values.iter().rev()) {
            self.add(rules, class, value);
        }
    }

    pub(super) fn add(&mut self, rules: &ClausalProgram, class: ClassIndex, value: Value) {
        if self.0.entry(class).or_default().insert(value) {
            for (class, part) in parts_of(rules, class, value) {
                self.add(rules, class, part);
            }
        }
    }

    fn choose(&self, class: ClassIndex, random: &mut ChaCha8Rng) -> Option<Value> {
        let values = self.0.get(&class)?;
        Some(values[random.random_range(..values.len())])
    }

    /// Returns the value for which an integer of a row stands.
    fn decode(&self, class: ClassIndex, integer: i64) -> Option<Value> {
        self.0.get(&class)?.iter().copied().find(|&value| NumericFacts::encode(value) == integer)
    }
}

/// Returns the fields of a tuple or the elements of a set, with their classes.
fn parts_of(rules: &ClausalProgram, class: ClassIndex, value: Value) -> Vec<(ClassIndex, Value)> {
    let fields = value.fields().unwrap_or_default();
    let places = ValuePart::read_by(Destructor::Fields, fields.len());
    let elements =
        value.elements().unwrap_or_default().iter().map(|it| (ValuePart::SetElement, it));
    let parts = places.into_iter().zip(fields).chain(elements);
    parts.filter_map(|(place, &part)| Some((rules.inner_column(class, place)?.0, part))).collect()
}

/// The means to damage the states of one world.
pub(super) struct Damage<'d, 'p> {
    pub worlds: &'d mut Worlds<'p>,
    pub random: &'d mut ChaCha8Rng,
    /// Reachable states of that world, and their values.
    pub reachable: &'d [State],
    pub domains: &'d Domains,
    /// An item of each kind, from any world.
    pub kinds: &'d [Item],
}

/// Whether an item describes a state, and not its inputs.
pub(super) fn is_movable(item: &Item) -> bool {
    !matches!(item.place, Place::Pending | Place::Happened)
}

/// Whether a table has the rows of such items.
pub(super) fn moves(rules: &ClausalProgram, (aspect, predicate): RelationAspect) -> bool {
    aspect == Aspect::Flying || (aspect == Aspect::Kept && rules.is_stored(predicate))
}

impl Damage<'_, '_> {
    /// Makes one random change. Returns `None` if there was nothing to make it from.
    pub(super) fn apply(&mut self, state: &mut State) -> Option<()> {
        let other = self.reachable.choose(self.random)?;
        let own = state.items.iter().copied().filter(is_movable).choose(self.random);
        let foreign = other.items.iter().copied().filter(is_movable).choose(self.random);
        let facts = &self.worlds.facts;
        let is_like =
            |model: Item, it: &Item| facts[it.fact].relation == facts[model.fact].relation;

        match self.random.random_range(..16u8) {
            0..3 => state.items.retain(|&item| Some(item) != own),
            roll @ 3..7 => {
                let changed =
                    if roll == 6 { self.restamped(own?) } else { self.altered(state, own?)? };
                if self.random.random() {
                    state.items.retain(|&item| Some(item) != own);
                }
                self.insert(state, changed);
            }
            roll @ 7..11 => {
                let copy = if roll == 10 { self.altered(state, foreign?)? } else { foreign? };
                let copy = self.restamped(copy);
                self.insert(state, copy);
            }
            11..13 => {
                let kind = *self.kinds.choose(self.random)?;
                let item = self.invented(state, kind, &[])?;
                self.insert(state, item);
            }
            13 => {
                let node = own.or(foreign)?.node;
                let is_stored = |item: &Item| (item.node, item.place) == (node, Place::Kept);
                state.items.retain(|item| !is_stored(item));
                state.items.extend(other.items.iter().copied().filter(is_stored));
                state.booting.retain(|&booting| booting != node);
                state.booting.extend(other.booting.get(&node));
            }
            14 => {
                let model = own.or(foreign)?;
                state.items.retain(|item| !is_movable(item) || !is_like(model, item));
                if self.random.random() {
                    state.items.extend(
                        other.items.iter().filter(|it| is_movable(it) && is_like(model, it)),
                    );
                }
            }
            _ if self.random.random() => state.items.retain(|item| !item.is_in_flight()),
            _ => {
                let value = facts[own?.fact].values.choose(self.random)?;
                state
                    .items
                    .retain(|item| !is_movable(item) || !facts[item.fact].values.contains(value));
            }
        }
        Some(())
    }

    /// Changes a fact in the latest match of a cube, so that this match is gone.
    pub(super) fn repair(&mut self, state: &mut State, matcher: &CubeMatcher) -> Option<()> {
        let CubeMatcher { cube, binding, .. } = matcher;
        let rules = &self.worlds.context.rules;
        let present = cube.present.iter().map(|atom| (atom, true));
        let atoms = present.chain(cube.absent.iter().map(|atom| (atom, false)));
        let ((table, row), is_present) =
            atoms.filter(|(atom, _)| moves(rules, atom.0)).choose(self.random)?;
        let row = Vec::from_iter(row.iter().map(|&operand| match operand {
            Operand::Constant(value) => Some(NumericFacts::encode(value)),
            _ => binding[operand.variable()?],
        }));

        let added = if is_present {
            let fits =
                |values: &[i64]| row.iter().zip(values).all(|(it, value)| *it == Some(*value));
            let is_matched = |&item: &Item| self.worlds.has_row((state.world, item), *table, fits);
            let removed = state.items.remove(state.items.iter().position(is_matched)?);
            if self.random.random_ratio(1, 3) { self.altered(state, removed) } else { None }
        } else {
            let relation = RelationId(rules.merged_from(table.1).unwrap_or(table.1).0);
            let kind = self.kinds.iter().find(|kind| {
                self.worlds.facts[kind.fact].relation == relation
                    && kind.is_in_flight() == (table.0 == Aspect::Flying)
            });
            self.invented(state, *kind?, &row)
        };
        added.into_iter().for_each(|item| self.insert(state, item));
        Some(())
    }

    /// Adds an item, in place of those with the same key.
    fn insert(&mut self, state: &mut State, item: Item) {
        let (program, facts) = (self.worlds.context.program, &self.worlds.facts);
        let new = &facts[item.fact];
        let key = program.keys.iter().find(|key| key.relation == new.relation);
        let cell = program.relation(new.relation).lattice.as_ref().map(|_| 0..new.values.len() - 1);
        let columns = cell.map(Vec::from_iter).or_else(|| Some(key?.columns.clone()));
        if item.place == Place::Kept
            && let Some(columns) = columns
        {
            state.items.retain(|old| {
                let fact = &facts[old.fact];
                (old.node, old.place, fact.relation) != (item.node, Place::Kept, new.relation)
                    || columns.iter().any(|&column| fact.values[column] != new.values[column])
            });
        }
        state.items.push(item);
    }

    fn restamped(&mut self, mut item: Item) -> Item {
        if let Place::Message { stamp, .. } = &mut item.place {
            *stamp = self.random.random_range(1..12);
        }
        item
    }

    /// Returns an item with another value in one column, or at another node.
    fn altered(&mut self, state: &State, mut item: Item) -> Option<Item> {
        let mut fact = self.worlds.facts[item.fact].clone();
        let column = (0..fact.values.len()).choose(self.random);
        let changes_node = column.is_none() || !self.random.random_ratio(4, 5);
        let (Some(column), false) = (column, changes_node) else {
            let node = self.worlds.program(state).node_ids().choose(self.random)?;
            match &mut item.place {
                Place::Message { from, .. } if self.random.random() => *from = node,
                _ => item.node = node,
            }
            return Some(item);
        };

        let class = *self.worlds.context.rules.predicates[fact.relation].classes.get(column + 1)?;
        let (old, new) = (fact.values[column], self.value_near(class, fact.values[column])?);
        fact.values[column] = new;
        // A column that names the sender must go on doing so.
        let program = self.worlds.program(state);
        if let Place::Message { from, .. } = &mut item.place
            && program.node_of(old) == Some(*from)
        {
            *from = program.node_of(new)?;
        }
        Some(Item { fact: self.worlds.intern(fact), ..item })
    }

    /// Returns an item of some kind. It has the values of `row` as far as these are given, and
    /// random ones elsewhere. A node is mostly one that items of this kind have.
    fn invented(&mut self, state: &State, kind: Item, row: &[Option<i64>]) -> Option<Item> {
        let relation = self.worlds.facts[kind.fact].relation;
        let items = self.reachable.sample(self.random, 8).flat_map(|it| &it.items);
        let is_like = |it: &&Item| {
            self.worlds.facts[it.fact].relation == relation
                && is_movable(it)
                && it.is_in_flight() == kind.is_in_flight()
        };
        let model =
            Vec::from_iter(items.filter(is_like)).choose(self.random).map_or(kind, |it| **it);
        let mut item = self.restamped(model);

        let mut fact = self.worlds.facts[model.fact].clone();
        let classes = &self.worlds.context.rules.predicates[relation].classes;
        for (column, (value, &class)) in (1..).zip(fact.values.iter_mut().zip(classes.get(1..)?)) {
            *value = match row.get(column).copied().flatten() {
                Some(integer) => self.domains.decode(class, integer).unwrap_or(Value::Int(integer)),
                None if self.random.random() => *value,
                None => self.value_near(class, *value)?,
            };
        }

        let program = self.worlds.program(state);
        let node_in = |column: usize, default: NodeId| {
            let Some(&Some(integer)) = row.get(column) else {
                return (default.index() < program.nodes.len()).then_some(default);
            };
            program
                .node_ids()
                .find(|&node| NumericFacts::encode(program.node_value(node)) == integer)
        };
        item.node = node_in(0, item.node)?;
        if let Place::Message { from, .. } = &mut item.place {
            let own = self.worlds.facts[model.fact]
                .values
                .iter()
                .position(|&it| program.node_of(it) == Some(*from));
            let named = own.and_then(|column| program.node_of(fact.values[column]));
            *from = node_in(classes.len(), named.unwrap_or(*from))?;
        }
        Some(Item { fact: self.worlds.intern(fact), ..item })
    }

    /// Returns a value of a class, which may be a variant of this one.
    fn value_near(&mut self, class: ClassIndex, value: Value) -> Option<Value> {
        let rules = &self.worlds.context.rules;
        let parts = parts_of(rules, class, value);
        if let Some(fields) = value.fields()
            && parts.len() == fields.len()
            && self.random.random()
        {
            let (mut fields, index) = (fields.to_vec(), (0..fields.len()).choose(self.random)?);
            fields[index] = self.value_near(parts[index].0, fields[index])?;
            return Value::tuple(fields).ok();
        }
        if let Some(elements) = value.elements()
            && let Some((inner, _)) = rules.inner_column(class, ValuePart::SetElement)
            && self.random.random()
        {
            let mut elements = elements.to_vec();
            elements.retain(|_| self.random.random_ratio(3, 4));
            if let Some(element) = self.domains.choose(inner, self.random)
                && self.random.random()
            {
                elements.extend(self.value_near(inner, element));
            }
            return Value::set(elements).ok();
        }

        match self.domains.choose(class, self.random).unwrap_or(value) {
            Value::Int(integer) if self.random.random_ratio(1, 4) => {
                let offset = [1, 1, 1, -1, -1, -1, 2, -2].choose(self.random)?;
                Some(Value::Int(integer.checked_add(*offset)?))
            }
            other => Some(other),
        }
    }
}
