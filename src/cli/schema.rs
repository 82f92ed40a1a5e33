//! The JSON Schema of all objects that commands print, generated from their types.
//! `docs/schema.json` contains it, and `WATERSHED_BLESS=1 cargo test cli::` updates this file.
//!
//! The fields that the interface defines are required. Other fields may be added or removed later,
//! so readers should ignore unknown fields.

use blazes::coordinate::json::CoordinateObject;
use blazes::flow::json::FlowObject;
use conform::json::ConformObject;
use edelweiss::json::ReclaimObject;
use ldfi::json::FaultsObject;
use reproduce::json::ReproduceObject;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use watershed::json::{
    CheckObject, ClassificationObject, Envelope, EquivObject, ExplanationObject, ProofObject,
    RecheckObject, Refusal, ReplayObject, RunObject, TestObject,
};
use witness::file::WitnessFile;

/// Returns the schema of what these command lines print: a `T`, or a [`Refusal`].
fn printed<T: JsonSchema>(generator: &mut SchemaGenerator, lines: &[&str]) -> Schema {
    let mut answer = Envelope::<T>::json_schema(generator).to_value();
    answer["properties"]["command"]["enum"] =
        lines.iter().filter_map(|line| line.split(' ').next()).collect();
    let description = format!("The output of `{}` with `--format json`.", lines.join("` and `"));
    schemars::json_schema!({ "description": description, "anyOf": [answer, generator.subschema_for::<Envelope<Refusal>>()] })
}

/// Returns the schema. `#/$defs/check` describes the object of `check`, and so on.
pub fn schema() -> Schema {
    let mut generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
    let all = [
        ("check", printed::<CheckObject>(&mut generator, &["check", "explore"])),
        ("classify", printed::<ClassificationObject>(&mut generator, &["classify"])),
        ("prove", printed::<ProofObject>(&mut generator, &["prove"])),
        ("recheck", printed::<RecheckObject>(&mut generator, &["prove --recheck"])),
        ("run", printed::<RunObject>(&mut generator, &["run"])),
        ("replay", printed::<ReplayObject>(&mut generator, &["replay"])),
        ("faults", printed::<FaultsObject>(&mut generator, &["faults"])),
        ("flow", printed::<FlowObject>(&mut generator, &["flow"])),
        ("coordinate", printed::<CoordinateObject>(&mut generator, &["coordinate"])),
        ("reclaim", printed::<ReclaimObject>(&mut generator, &["reclaim"])),
        ("conform", printed::<ConformObject>(&mut generator, &["conform"])),
        ("equiv", printed::<EquivObject>(&mut generator, &["equiv"])),
        ("reproduce", printed::<ReproduceObject>(&mut generator, &["reproduce"])),
        ("test", printed::<TestObject>(&mut generator, &["test"])),
        ("explain", printed::<ExplanationObject>(&mut generator, &["explain"])),
        ("witness", WitnessFile::json_schema(&mut generator)),
    ];
    let (mut definitions, mut any) = (generator.take_definitions(true), Vec::new());
    for (name, schema) in all {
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
