//! Checks that the JSON schema keeps each field of its number, with the same types.
//!
//! `tests/golden/stored/schema-N.json` is the schema as it was first released under the number N.
//! Fields may be added. If one must go or change, raise the number, and add a file for it.

use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use support::command::json_answer;
use support::repository::{read_text, root};

/// The types of each field, by a path such as `check.witness.schedules[].stem`.
type Fields = BTreeMap<String, BTreeSet<String>>;

fn fields(schema: &Value) -> Fields {
    let mut collector = FieldCollector { schema, fields: Fields::new(), references: Vec::new() };
    for (name, definition) in schema["$defs"].as_object().expect("definitions") {
        // The others are Rust types, whose names may change.
        if name.starts_with(char::is_lowercase) {
            collector.visit(definition, name);
        }
    }
    collector.fields
}

struct FieldCollector<'s> {
    schema: &'s Value,
    fields: Fields,
    /// The references that are being followed, since a type may contain itself.
    references: Vec<&'s str>,
}

impl<'s> FieldCollector<'s> {
    fn visit(&mut self, part: &'s Value, path: &str) {
        let types = match &part["type"] {
            Value::Array(types) => types.as_slice(),
            single => std::slice::from_ref(single),
        };
        let names = types.iter().filter_map(Value::as_str).map(String::from);
        self.fields.entry(path.to_string()).or_default().extend(names);

        if let Some(reference) = part["$ref"].as_str()
            && !self.references.contains(&reference)
        {
            self.references.push(reference);
            self.visit(self.schema.pointer(&reference[1..]).expect("a definition"), path);
            self.references.pop();
        }
        for keyword in ["allOf", "anyOf", "oneOf"] {
            for alternative in part[keyword].as_array().into_iter().flatten() {
                self.visit(alternative, path);
            }
        }

        for (name, property) in part["properties"].as_object().into_iter().flatten() {
            self.visit(property, &format!("{path}.{name}"));
        }
        for (index, item) in part["prefixItems"].as_array().into_iter().flatten().enumerate() {
            self.visit(item, &format!("{path}[{index}]"));
        }
        for (keyword, suffix) in [("items", "[]"), ("additionalProperties", ".*")] {
            if part[keyword].is_object() {
                self.visit(&part[keyword], &format!("{path}{suffix}"));
            }
        }
    }
}

/// Returns the fields of a schema that a later one lacks, or gives other types.
fn broken_fields(released: &Value, later: &Value) -> Vec<String> {
    let later = fields(later);
    let mut broken = fields(released);
    broken.retain(|path, types| later.get(path) != Some(types));
    broken.into_keys().collect()
}

#[test]
fn no_field_disappears_or_changes_its_type_under_the_same_number() {
    let report = json_answer(&["explain", "E0101"]);
    let path = root().join(format!("tests/golden/stored/schema-{}.json", report["schema"]));
    let text = read_text(path);
    let released: Value = serde_json::from_str(&text).expect("JSON");
    assert!(fields(&released).contains_key("check.witness.fact"));
    assert_eq!(broken_fields(&released, &watershed::schema::schema().to_value()), [""; 0]);
}

#[test]
fn a_lost_or_changed_field_would_be_noticed() {
    let schema = |properties: Value| {
        json!({ "$defs": {
            "check": { "properties": { "runs": { "items": { "$ref": "#/$defs/Run" } } } },
            "Run": { "properties": properties },
        } })
    };
    let released = schema(json!({ "a": { "type": "string" }, "b": { "type": "integer" } }));
    let later = schema(json!({ "b": { "type": ["integer", "null"] }, "c": { "type": "string" } }));
    assert_eq!(broken_fields(&released, &later), ["check.runs[].a", "check.runs[].b"]);
}
