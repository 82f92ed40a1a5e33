//! Rejects a line whose author has put something into a field that we would ignore.
//!
//! Real logs have fields of their own, and some resemble ours, such as `status`, `time_ms` or
//! `receiver`. So a similar name is a misspelling only if its value would also fit the known field.

use super::parse::SourceLine;
use crate::codes;
use dedalus::diagnostic::Diagnostic;
use dedalus::diagnostic::typos::nearest;
use itertools::Itertools;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The fields that have a meaning. All others are ignored.
const FIELDS: [&str; 11] = [
    "node",
    "step",
    "input",
    "received",
    "sent",
    "holds",
    "state",
    "timers",
    "restart",
    "crash",
    "disconnected",
];

/// This field is for comments, so it is not taken for a misspelling of `node`.
const COMMENT_FIELD: &str = "note";

/// Checks the names of fields, which repeat from line to line.
#[derive(Default)]
pub(super) struct FieldChecker {
    /// For each unknown name, the field that it resembles, if any.
    similar: BTreeMap<String, Option<&'static str>>,
}

impl FieldChecker {
    /// Returns an error if a field is misspelled, or if the line has unknown fields and says
    /// nothing in the known ones. A line with nothing but `node` just reports a step.
    pub(super) fn check(&mut self, line: &SourceLine<'_>) -> Option<Diagnostic> {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(line.text).ok()?;
        let (known, mut unknown): (Vec<_>, Vec<_>) =
            fields.iter().partition(|(name, _)| FIELDS.contains(&name.as_str()));
        unknown
            .retain(|(name, _)| ![COMMENT_FIELD, super::version::FIELD].contains(&name.as_str()));

        for &(name, value) in &unknown {
            let similar = self.similar.entry(name.clone()).or_insert_with(|| similar_field(name));
            // If the line has the known field too, the unknown one is deliberate.
            if let Some(intended) = *similar
                && !fields.contains_key(intended)
                && (has_same_letters(name, intended) || fits(line, value, intended))
            {
                let error = unknown_field(line, name, format!("a log has no field `{name}`"));
                return Some(error.help(format!("did you mean `{intended}`?")));
            }
        }

        let (first, _) = unknown.first()?;
        if known.len() > 1 || !fields.contains_key("node") {
            return None;
        }
        let error = unknown_field(line, first, "this line has no known field but `node`".into());
        Some(
            error
                .help("put facts into `input`, `received`, `sent`, `holds`, `state` or `timers`")
                .help("filter such lines out, or give them a `step` if they only report a step"),
        )
    }
}

fn similar_field(name: &str) -> Option<&'static str> {
    match name.to_lowercase().as_str() {
        "recv" | "recvd" | "rcvd" | "deliver" | "delivered" => Some("received"),
        "sends" => Some("sent"),
        name => FIELDS.into_iter().find(|&it| it == name).or(nearest(name, FIELDS.into_iter())),
    }
}

/// Returns whether a name differs from a field only in the case and the order of its letters.
fn has_same_letters(name: &str, field: &str) -> bool {
    name.to_lowercase().chars().sorted().eq(field.chars().sorted())
}

/// Returns whether a value has the form that a known field takes.
fn fits(line: &SourceLine<'_>, value: &RawValue, field: &str) -> bool {
    let text = value.get();
    match field {
        "node" => true,
        "disconnected" => false,
        "step" => text.parse::<u64>().is_ok(),
        "restart" | "crash" => text.parse::<bool>().is_ok(),
        "state" => serde_json::from_str::<BTreeMap<String, Vec<Vec<&RawValue>>>>(text)
            .is_ok_and(|relations| !relations.is_empty()),
        _ => line.has_facts(value),
    }
}

fn unknown_field(line: &SourceLine<'_>, name: &str, message: String) -> Diagnostic {
    let quoted = format!("\"{name}\"");
    let span = match line.text.find(&quoted) {
        Some(offset) => line.span_at(offset, quoted.len()),
        None => line.span,
    };
    Diagnostic::at(codes::LOG_FIELD, span, message, "unknown field")
}
