//! The JSON Schema of all objects that commands print, generated from their types.
//! `docs/schema.json` contains it, and `WATERSHED_BLESS=1 cargo test cli::` updates this file.
//!
//! The fields that the interface defines are required. Other fields may be added or removed later,
//! so readers should ignore unknown fields.

use blazes::coordinate::json::CoordinateObject;
use blazes::flow::json::FlowObject;
use conform::json::ConformObject;
use drive::json::DriveObject;
use drive::protocol::{ReplyLine, Request};
use edelweiss::json::ReclaimObject;
use ldfi::json::FaultsObject;
use questions::json::{
    CheckObject, ClassificationObject, EquivObject, ExplanationObject, ProofObject, RecheckObject,
    Refusal, ReplayObject, RunObject, TestObject, ToleranceObject,
};
use questions::report::Report;
use reproduce::json::ReproduceObject;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use witness::file::WitnessFile;

/// Returns the schema of what these invocations print: a `T`, or a [`Refusal`]. An invocation is a
/// command, possibly with an option, such as `prove --recheck`.
fn output_of<T: JsonSchema>(generator: &mut SchemaGenerator, invocations: &[&str]) -> Schema {
    let commands = invocations.iter().filter_map(|invocation| invocation.split(' ').next());
    let mut answer = Report::<T>::json_schema(generator).to_value();
    answer["properties"]["command"]["enum"] = commands.collect();
    let refusal = generator.subschema_for::<Report<Refusal>>();

    let description =
        format!("The output of `{}` with `--format json`.", invocations.join("` and `"));
    schemars::json_schema!({ "description": description, "anyOf": [answer, refusal] })
}

/// `faults` prints a table, unless the program runs in rounds.
fn output_of_faults(generator: &mut SchemaGenerator) -> Schema {
    let table = output_of::<ToleranceObject>(generator, &["faults"]);
    let rounds = output_of::<FaultsObject>(generator, &["faults"]);
    schemars::json_schema!({ "anyOf": [table, rounds] })
}

/// Returns the schema. `#/$defs/check` describes the object of `check`, and so on.
pub fn schema() -> Schema {
    let mut generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
    let schemas = [
        ("check", output_of::<CheckObject>(&mut generator, &["check", "explore"])),
        ("classify", output_of::<ClassificationObject>(&mut generator, &["classify"])),
        ("prove", output_of::<ProofObject>(&mut generator, &["prove"])),
        ("recheck", output_of::<RecheckObject>(&mut generator, &["prove --recheck"])),
        ("run", output_of::<RunObject>(&mut generator, &["run"])),
        ("replay", output_of::<ReplayObject>(&mut generator, &["replay"])),
        ("faults", output_of_faults(&mut generator)),
        ("flow", output_of::<FlowObject>(&mut generator, &["flow"])),
        ("coordinate", output_of::<CoordinateObject>(&mut generator, &["coordinate"])),
        ("reclaim", output_of::<ReclaimObject>(&mut generator, &["reclaim"])),
        ("conform", output_of::<ConformObject>(&mut generator, &["conform"])),
        ("drive", output_of::<DriveObject>(&mut generator, &["drive"])),
        ("equiv", output_of::<EquivObject>(&mut generator, &["equiv"])),
        ("reproduce", output_of::<ReproduceObject>(&mut generator, &["reproduce"])),
        ("test", output_of::<TestObject>(&mut generator, &["test"])),
        ("explain", output_of::<ExplanationObject>(&mut generator, &["explain"])),
        ("witness", WitnessFile::json_schema(&mut generator)),
    ];

    let apply_transforms = true;
    let mut definitions = generator.take_definitions(apply_transforms);
    let mut alternatives = Vec::new();
    for (name, schema) in schemas {
        definitions.insert(name.to_string(), schema.to_value());
        alternatives.push(serde_json::json!({ "$ref": format!("#/$defs/{name}") }));
    }

    // These describe the protocol of `drive`, and are no output of a command.
    let mut inline = SchemaSettings::draft2020_12()
        .with(|settings| settings.inline_subschemas = true)
        .into_generator();
    definitions.insert("adapter-request".to_string(), Request::json_schema(&mut inline).to_value());
    definitions.insert("adapter-reply".to_string(), ReplyLine::json_schema(&mut inline).to_value());
    schemars::json_schema!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "watershed",
        "anyOf": alternatives,
        "$defs": definitions,
    })
}
