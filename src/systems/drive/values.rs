//! The facts of a real system, which can have strings that the model does not mention.

use conform::notation::{fact_from_json, from_json, to_json};
use dedalus::function::RuntimeError;
use dedalus::program::{Constant, Fact, NodeId, Program, RelationId, SymbolId, Symbols, Value};
use dedalus::value::{CompoundShape, ValueTooLarge};
use indexmap::IndexSet;
use itertools::Itertools as _;
use serde_json::{Value as Json, json};

/// A message quotes at most this many characters of what an adapter has written.
const MAX_QUOTED: usize = 200;

/// Shortens a text from an adapter, and escapes it so that it fits on a line.
pub(crate) fn excerpt(text: &str) -> String {
    shortened(text, MAX_QUOTED)
}

pub(crate) fn shortened(text: &str, max_characters: usize) -> String {
    let start: String = text.chars().take(max_characters).collect();
    let ellipsis = if start.len() < text.len() { "…" } else { "" };
    format!("{}{ellipsis}", dedalus::escape::line(&start))
}

/// Returns the name by which an adapter knows a node.
pub(crate) fn node_name(program: &Program, node: NodeId) -> String {
    program.symbols.text(program.node_value(node))
}

pub(crate) fn node_named(program: &Program, name: &str) -> Option<NodeId> {
    program.node_ids().find(|&node| node_name(program, node) == name)
}

/// A fact whose values mean the same in all runs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct RealFact {
    pub relation: RelationId,
    pub values: Vec<Constant>,
}

impl RealFact {
    pub(crate) fn of_model(program: &Program, fact: &Fact) -> Self {
        let values = fact.values.iter().map(|&value| program.constant(value)).collect();
        RealFact { relation: fact.relation, values }
    }

    /// Returns `None` unless the model has a relation with this name and this many columns.
    pub(crate) fn from_json(program: &Program, fact: &[Json]) -> Option<Self> {
        let (name, values) = fact_from_json(fact)?;
        let relation = program.relation_named(name)?;
        (program.relation(relation).arity == values.len()).then_some(RealFact { relation, values })
    }

    pub(crate) fn row(&self) -> Vec<Json> {
        self.values.iter().map(to_json).collect()
    }

    /// Returns the name and the columns. An offer has the name of its input.
    pub(crate) fn to_json(&self, program: &Program) -> Vec<Json> {
        [vec![json!(program.source_name(self.relation))], self.row()].concat()
    }

    /// Writes it as traces do, such as `entry(key: k, time: 1)`.
    pub(crate) fn show(&self, program: &Program) -> String {
        let values = self.values.iter().map(|value| Some(excerpt(&value.to_string())));
        program.spell_atom(program.source_relation(self.relation), values.collect())
    }

    /// Returns whether a label is the beginning of this fact. An empty one always is.
    pub(crate) fn has_label(&self, program: &Program, label: &[Json]) -> bool {
        let Some((name, columns)) = label.split_first() else { return true };
        let columns: Option<Vec<Constant>> = columns.iter().map(from_json).collect();
        *name == program.relation(self.relation).name
            && columns.is_some_and(|columns| self.values.starts_with(&columns))
    }
}

/// The symbols of the model, followed by the *foreign* ones that a run has reported. The latter are
/// not in byte order, so no rule may order them.
pub(crate) struct Vocabulary<'p> {
    known: &'p Symbols,
    pub foreign: IndexSet<String>,
}

impl<'p> Vocabulary<'p> {
    pub(crate) fn new(program: &'p Program) -> Self {
        Vocabulary { known: &program.symbols, foreign: IndexSet::new() }
    }

    pub(crate) fn encode(&mut self, fact: &RealFact) -> Result<Fact, ValueTooLarge> {
        let values = fact.values.iter().map(|constant| self.value(constant)).try_collect()?;
        Ok(Fact { relation: fact.relation, values })
    }

    pub(crate) fn decode(&self, fact: &Fact) -> RealFact {
        let values = fact.values.iter().map(|&value| self.constant(value)).collect();
        RealFact { relation: fact.relation, values }
    }

    fn value(&mut self, constant: &Constant) -> Result<Value, ValueTooLarge> {
        match constant {
            Constant::Int(integer) => Ok(Value::Int(*integer)),
            Constant::Symbol(name) => {
                Ok(Value::Symbol(self.known.get(name).unwrap_or_else(|| {
                    let (index, _) = self.foreign.insert_full(name.clone());
                    SymbolId::new(self.known.len() + index)
                })))
            }
            Constant::Compound(shape, parts) => {
                let parts: Vec<Value> = parts.iter().map(|part| self.value(part)).try_collect()?;
                match shape {
                    CompoundShape::Tuple => Value::tuple(parts),
                    CompoundShape::Set => Value::set(parts),
                    CompoundShape::Map => Value::map(parts.into_iter().tuples().sorted()),
                }
            }
        }
    }

    fn constant(&self, value: Value) -> Constant {
        match value {
            Value::Symbol(id) if id.index() >= self.known.len() => {
                Constant::Symbol(self.foreign[id.index() - self.known.len()].clone())
            }
            Value::Int(_) | Value::Symbol(_) => self.known.constant(value),
            Value::Compound(compound) => {
                let mut parts =
                    Vec::from_iter(compound.parts().iter().map(|&part| self.constant(part)));
                match compound.shape() {
                    CompoundShape::Tuple => {}
                    CompoundShape::Set => parts.sort(),
                    CompoundShape::Map => {
                        parts = parts.chunks(2).sorted().flatten().cloned().collect()
                    }
                }
                Constant::Compound(compound.shape(), parts)
            }
        }
    }
}

/// Removes ⊥ from a column that merges. Returns `None` if nothing else is left.
pub(crate) fn without_bottom(program: &Program, fact: Fact) -> Result<Option<Fact>, RuntimeError> {
    let Some(lattice) = &program.relation(fact.relation).lattice else { return Ok(Some(fact)) };
    let (&value, key) = fact.values.split_last().expect("a column merges");
    let Some(value) = lattice.normalize(value)? else { return Ok(None) };
    Ok(Some(Fact { relation: fact.relation, values: key.iter().copied().chain([value]).collect() }))
}
