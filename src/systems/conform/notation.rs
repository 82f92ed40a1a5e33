//! Values as JSON, in logs and in the replies of adapters.
//!
//! Integers are numbers, symbols are strings, and tuples are arrays. A set is `{"set": [1, 2]}`,
//! and a map is `{"map": [["a", 1]]}`. A *row* is an array of values, and a *fact* is a row that
//! starts with the name of its relation. Neither has a location.

use dedalus::program::Constant;
use dedalus::value::CompoundShape;
use itertools::Itertools as _;
use serde_json::{Value as Json, json};
use std::collections::BTreeMap;

/// Writes a value.
pub fn to_json(value: &Constant) -> Json {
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

/// Returns `None` for JSON that stands for no value, such as `null` or `1.5`.
pub fn from_json(json: &Json) -> Option<Constant> {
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

/// Returns the name and the columns of a fact, or `None` if this is no fact.
pub fn fact_from_json(fact: &[Json]) -> Option<(&str, Vec<Constant>)> {
    let (name, row) = fact.split_first()?;
    Some((name.as_str()?, row.iter().map(from_json).collect::<Option<_>>()?))
}
