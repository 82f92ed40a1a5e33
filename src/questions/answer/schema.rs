//! The JSON Schema of all objects that commands print, generated from their types. `docs/schema.json` contains it, and
//! `WATERSHED_BLESS=1 cargo test cli::` updates this file.
//!
//! The fields that the interface defines are required. Other fields may be added or removed later, so readers should
//! ignore unknown fields.

use crate::answer::{
    CheckObject, ClassificationObject, ConformObject, CoordinateObject, EquivObject, ExplanationObject, FaultsObject,
    FlowObject, ProofObject, RecheckObject, ReclaimObject, Refusal, ReplayObject, ReproduceObject, RunObject,
    TestObject,
};
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema};
use serde::Serialize;
use witness::file::WitnessFile;

/// The object of a command, or the object that it prints if its input is wrong.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "only its schema is wanted")]
enum Answer<T> {
    /// The answer.
    Given(T),
    /// The input is wrong, or a limit was reached.
    Refused(Box<Refusal>),
}

/// Returns the schema. `#/$defs/check` describes the object of `check`, and so on.
pub fn schema() -> Schema {
    let mut generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
    let all = [
        (
            "check",
            <Answer<CheckObject>>::json_schema(&mut generator),
            "What `check` and `explore` print with `--format json`.",
        ),
        (
            "classify",
            <Answer<ClassificationObject>>::json_schema(&mut generator),
            "What `classify` prints with `--format json`.",
        ),
        ("prove", <Answer<ProofObject>>::json_schema(&mut generator), "What `prove` prints with `--format json`."),
        (
            "recheck",
            <Answer<RecheckObject>>::json_schema(&mut generator),
            "What `prove --recheck` prints with `--format json`.",
        ),
        ("run", <Answer<RunObject>>::json_schema(&mut generator), "What `run` prints with `--format json`."),
        ("replay", <Answer<ReplayObject>>::json_schema(&mut generator), "What `replay` prints with `--format json`."),
        ("faults", <Answer<FaultsObject>>::json_schema(&mut generator), "What `faults` prints with `--format json`."),
        ("flow", <Answer<FlowObject>>::json_schema(&mut generator), "What `flow` prints with `--format json`."),
        (
            "coordinate",
            <Answer<CoordinateObject>>::json_schema(&mut generator),
            "What `coordinate` prints with `--format json`.",
        ),
        (
            "reclaim",
            <Answer<ReclaimObject>>::json_schema(&mut generator),
            "What `reclaim` prints with `--format json`.",
        ),
        (
            "conform",
            <Answer<ConformObject>>::json_schema(&mut generator),
            "What `conform` prints with `--format json`.",
        ),
        ("equiv", <Answer<EquivObject>>::json_schema(&mut generator), "What `equiv` prints with `--format json`."),
        (
            "reproduce",
            <Answer<ReproduceObject>>::json_schema(&mut generator),
            "What `reproduce` prints with `--format json`.",
        ),
        ("test", <Answer<TestObject>>::json_schema(&mut generator), "What `test` prints with `--format json`."),
        (
            "explain",
            <Answer<ExplanationObject>>::json_schema(&mut generator),
            "What `explain` prints with `--format json`.",
        ),
        ("witness", <WitnessFile>::json_schema(&mut generator), "What `check` and `explore` write with `--witness`."),
    ];
    let (mut definitions, mut any) = (generator.take_definitions(true), Vec::new());
    for (name, mut schema, description) in all {
        schema.insert("description".to_string(), description.into());
        definitions.insert(name.to_string(), schema.to_value());
        any.push(serde_json::json!({ "$ref": format!("#/$defs/{name}") }));
    }
    schemars::json_schema!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "watershed",
        "anyOf": any,
        "$defs": definitions,
    })
}

/// Makes fields optional if the interface does not define them. This applies to reports, their statistics and
/// diagnostics.
pub(super) fn require_what_the_interface_fixes(schema: &mut Schema) {
    const REPORT: &str = "schema command program class verdict scope basis nodes outputs certain contested undecided \
                          ultimate_models models_complete witness invariants diagnostics statistics";
    const STATISTICS: &str = "states transitions local_steps schedules duplicates solver_calls wall_seconds peak_bytes";
    const DIAGNOSTIC: &str = "code severity message file line column";
    let fixed = [REPORT, STATISTICS, DIAGNOSTIC].map(str::split_whitespace).into_iter().flatten().collect::<Vec<_>>();
    if let Some(required) = schema.get_mut("required").and_then(serde_json::Value::as_array_mut) {
        required.retain(|field| field.as_str().is_some_and(|field| fixed.contains(&field)));
    }
}
