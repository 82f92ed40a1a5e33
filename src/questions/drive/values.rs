//! Converts facts to the JSON of the protocol and back.
//!
//! Integers are numbers, symbols are strings, and tuples are arrays. A set is `{"set": [1, 2]}`,
//! and a map is `{"map": [["a", 1]]}`.

use dedalus::diagnostic::typos::nearest;
use dedalus::program::{Constant, Fact, NodeId, Program, RelationId};
use dedalus::value::CompoundShape;
use itertools::Itertools as _;
use serde_json::{Value as Json, json};
use std::collections::BTreeMap;

/// A message quotes at most this many characters of what an adapter has written.
const MAX_QUOTED: usize = 200;

/// Shortens a text from an adapter, and escapes it so that it fits on a line.
pub fn excerpt(text: &str) -> String {
    let start: String = text.chars().take(MAX_QUOTED).collect();
    let ellipsis = if start.len() < text.len() { "…" } else { "" };
    format!("{}{ellipsis}", dedalus::escape::line(&start))
}

pub(super) fn node_name(program: &Program, node: NodeId) -> String {
    program.symbols.text(program.node_value(node))
}

/// Finds a relation that a node can report, or says why there is none.
pub(super) fn reportable_relation(program: &Program, name: &str) -> Result<RelationId, String> {
    let Some(relation) = program.relation_named(name).filter(|&id| !program.is_helper(id)) else {
        let written =
            RelationId::enumerate(&program.relations).filter(|&(id, _)| !program.is_helper(id));
        let name = excerpt(name);
        let similar = nearest(&name, written.map(|(_, relation)| relation.name.as_str()));
        let hint = similar.map(|similar| format!(", but it has `{similar}`")).unwrap_or_default();
        return Err(format!("the model has no relation `{name}`{hint}"));
    };
    if program.relation(relation).observer {
        return Err(format!("`{name}` is about the whole system, so no node can report it"));
    }
    Ok(relation)
}

pub(super) fn to_json(value: &Constant) -> Json {
    match value {
        Constant::Int(integer) => json!(integer),
        Constant::Symbol(name) => json!(name),
        Constant::Compound(shape, parts) => {
            let parts = Vec::from_iter(parts.iter().map(to_json));
            match shape {
                CompoundShape::Tuple => json!(parts),
                CompoundShape::Set => json!({ "set": parts }),
                CompoundShape::Map => json!({ "map": Vec::from_iter(parts.chunks(2)) }),
            }
        }
    }
}

/// Returns the name of the relation, followed by the columns.
pub(super) fn fact_to_json(program: &Program, fact: &Fact) -> Vec<Json> {
    let name = json!(program.relation(fact.relation).name);
    let columns = fact.values.iter().map(|&value| to_json(&program.constant(value)));
    std::iter::once(name).chain(columns).collect()
}

/// Returns `None` for JSON that stands for no value, such as `null` or `1.5`.
pub(super) fn from_json(json: &Json) -> Option<Constant> {
    let read_all = |parts: &[Json]| parts.iter().map(from_json).collect::<Option<Vec<_>>>();
    match json {
        Json::Number(number) => number.as_i64().map(Constant::Int),
        Json::String(name) => Some(Constant::Symbol(name.clone())),
        Json::Bool(truth) => Some(Constant::Symbol(truth.to_string())),
        Json::Array(fields) if fields.len() >= 2 => {
            Some(Constant::Compound(CompoundShape::Tuple, read_all(fields)?))
        }
        Json::Object(object) => {
            let (tag, parts) = object.iter().exactly_one().ok()?;
            let parts = read_all(parts.as_array()?)?;
            match tag.as_str() {
                "set" => Some(set_of(parts)),
                "map" => map_of(parts),
                _ => None,
            }
        }
        Json::Array(_) | Json::Null => None,
    }
}

fn set_of(elements: Vec<Constant>) -> Constant {
    Constant::Compound(CompoundShape::Set, elements.into_iter().sorted().dedup().collect())
}

fn map_of(pairs: Vec<Constant>) -> Option<Constant> {
    let mut entries = BTreeMap::new();
    for pair in pairs {
        let Constant::Compound(CompoundShape::Tuple, fields) = pair else { return None };
        let [key, value] = fields.try_into().ok()?;
        if entries.insert(key, value).is_some() {
            return None;
        }
    }
    let shape = if entries.is_empty() { CompoundShape::Set } else { CompoundShape::Map };
    Some(Constant::Compound(shape, entries.into_iter().flat_map(<[Constant; 2]>::from).collect()))
}

/// Returns whether a label is the beginning of a fact. Since the fact tells which columns are sets,
/// a plain array will do for them.
pub(super) fn is_label_of(program: &Program, label: &[Json], fact: &Fact) -> bool {
    let Some((name, columns)) = label.split_first() else { return true };
    let is_equal = |(column, &value): (&Json, &dedalus::program::Value)| {
        let column = if column.is_array() && value.elements().is_some() {
            &json!({ "set": column })
        } else {
            column
        };
        from_json(column) == Some(program.constant(value))
    };
    *name == program.relation(fact.relation).name
        && columns.len() <= fact.values.len()
        && columns.iter().zip(&fact.values).all(is_equal)
}
