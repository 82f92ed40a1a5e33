//! The JSON schema: `docs/schema.json` corresponds to the Rust types, and all output is valid. The
//! example in `docs/interface.md` is valid, too.

use jsonschema::Validator;
use serde_json::Value;
use std::path::Path;
use support::command::{
    corpus, directory, file, file_argument, json_answer, path_argument, watershed, with_input,
};
use support::golden::assert_file;
use support::repository::{read_text, root};
use support::seeds;

/// With `WATERSHED_BLESS=1`, this test writes the schema instead of comparing it.
#[test]
fn the_schema_of_the_repository_is_that_of_the_types() {
    let kept = root().join("docs/schema.json");
    let text = serde_json::to_string_pretty(&watershed::schema::schema())
        .expect("a schema is JSON")
        + "\n";
    assert_file(&kept, &text);
}

pub(super) fn validator(name: &str) -> Validator {
    jsonschema::draft202012::new(&schema(name)).expect("a valid schema")
}

fn schema(name: &str) -> Value {
    let name = if name == "explore" { "check" } else { name };
    let mut all = watershed::schema::schema();
    all.insert("anyOf".to_string(), serde_json::json!([{ "$ref": format!("#/$defs/{name}") }]));
    all.to_value()
}

/// Returns a validator that also rejects fields which the schema does not name. The published
/// schemas allow them, so that fields can be added later.
pub(super) fn strict(name: &str) -> Validator {
    let mut schema = schema(name);
    close(&mut schema);
    jsonschema::draft202012::new(&schema).expect("a valid schema")
}

fn close(schema: &mut Value) {
    match schema {
        Value::Object(keys) => {
            keys.values_mut().for_each(close);
            if keys.get("properties").is_some_and(Value::is_object)
                && !keys.contains_key("additionalProperties")
            {
                keys.insert("unevaluatedProperties".to_string(), false.into());
            }
        }
        Value::Array(items) => items.iter_mut().for_each(close),
        _ => {}
    }
}

/// Returns the validation errors, each with its place in the object.
pub(super) fn errors(validator: &Validator, json: &Value) -> Vec<String> {
    validator.iter_errors(json).map(|error| format!("{}: {error}", error.instance_path())).collect()
}

fn validate(validator: &Validator, json: &Value, of: &str) {
    let errors = errors(validator, json);
    assert!(errors.is_empty(), "{of}: {errors:#?}\n{json:#}");
}

/// Returns programs that together have each verdict, each basis and each kind of error.
fn spread() -> Vec<String> {
    [
        "papers/marriage.ded",
        "broadcast/best-effort-resend.ded",
        "commit/2pc-mutant-hasty.ded",
        "kvs/diverging-resend.ded",
        "election/heartbeat.ded",
        "unknown/writers.ded",
        "unknown/forwarding-apart.ded",
        "papers/errors/entangled.ded",
        "no/such.ded",
    ]
    .map(corpus)
    .to_vec()
}

/// The commands and programs that `make test` leaves out, because the solver spends seconds on
/// them.
const SLOW: [(&str, &str); 4] = [
    ("prove", "commit/2pc-mutant-hasty.ded"),
    ("prove", "unknown/forwarding-apart.ded"),
    ("coordinate", "cart/destructive.ded"),
    ("coordinate", "kvs/diverging.ded"),
];

fn is_sampled(command: &str, path: &str) -> bool {
    assert!(
        SLOW.iter().all(|(_, program)| Path::new(&corpus(program)).exists()),
        "`SLOW` names a missing program"
    );
    seeds::is_full()
        || !SLOW.iter().any(|&(slow, program)| slow == command && path.ends_with(program))
}

#[test]
fn what_each_command_prints_validates() {
    let (mut verdicts, mut bases) = (Vec::new(), Vec::new());
    for command in ["check", "explore", "classify", "prove", "run", "test"] {
        let validator = validator(command);
        for program in spread().into_iter().filter(|program| is_sampled(command, program)) {
            let json = json_answer(&[command, &program]);
            validate(&validator, &json, &format!("{command} {program}"));
            verdicts.push(json["verdict"].to_string());
            bases.push(json["basis"].to_string());
        }
        let usage = json_answer(&[command, "--no-such-option"]);
        validate(&validator, &usage, &format!("{command} with a wrong option"));
    }
    let flow = validator("flow");
    for program in [
        "flow/ads-poor.yaml",
        "flow/word-count-sealed.yaml",
        "flow/word-count-rules.yaml",
        "flow/ads-campaign-rules.yaml",
        "flow/word-count-sealed-rules.yaml",
        "papers/marriage.ded",
        "no/such.yaml",
    ] {
        let json = json_answer(&["flow", &corpus(program)]);
        validate(&flow, &json, program);
        verdicts.push(json["verdict"].to_string());
    }
    let coordinate = validator("coordinate");
    let programs = [
        "papers/marriage.ded",
        "papers/reachability.ded",
        "cart/destructive.ded",
        "kvs/diverging.ded",
        "no/such.ded",
    ];
    for program in programs.into_iter().filter(|program| is_sampled("coordinate", program)) {
        let json = json_answer(&["coordinate", &corpus(program)]);
        validate(&coordinate, &json, &format!("coordinate {program}"));
        verdicts.push(json["verdict"].to_string());
    }
    let equiv = validator("equiv");
    let (plain, stamped) = (corpus("papers/overwrite.ded"), corpus("papers/overwrite-stamped.ded"));
    for arguments in [
        &[&plain, "--compare", "value", "--", &stamped][..],
        &[&plain, "--", &plain],
        &[&plain, "--max-states", "2", "--", &plain],
        &[&plain, "--", "no/such.ded"],
    ] {
        let json = watershed(&[&["equiv", "--format", "json"], arguments].concat()).json();
        validate(&equiv, &json, &format!("equiv {arguments:?}"));
        verdicts.push(json["verdict"].to_string());
    }
    let faults = validator("faults");
    for (program, rounds) in [
        ("faults/kafka.ded", "6"),
        ("faults/redundant.ded", "5"),
        ("faults/redundant.ded", "1"),
        ("no/such.ded", "3"),
    ] {
        let arguments =
            ["faults", &corpus(program), "--eot", rounds, "--crashes", "1", "--format", "json"];
        let json = watershed(&arguments).json();
        validate(&faults, &json, program);
        verdicts.push(json["verdict"].to_string());
    }
    for verdict in [
        "anomaly",
        "no-anomaly",
        "certified",
        "counterexample",
        "vacuous",
        "confluent",
        "diffluent",
        "violated",
        "same",
        "different",
        "ended",
        "met",
        "dedalus+",
        "dedalus",
    ] {
        assert!(
            verdicts.contains(&format!("\"{verdict}\"")),
            "{verdict} is not among {verdicts:?}"
        );
    }
    assert!(
        bases.iter().any(|basis| basis.starts_with("\"theorem:"))
            && bases.contains(&"\"explored\"".to_string())
    );
}

#[test]
fn what_commands_without_a_program_print_validates() {
    let reproduced = validator("reproduce");
    for arguments in [&["--list"][..], &["no-such"], &["--artifacts", "no/such"]] {
        let json = watershed(&[&["reproduce", "--format", "json"], arguments].concat()).json();
        validate(&reproduced, &json, &format!("reproduce {arguments:?}"));
    }
    for code in ["W0201", "E9999"] {
        let json = json_answer(&["explain", code]);
        validate(&validator("explain"), &json, code);
    }
    validate(&validator("explain"), &json_answer(&["explain"]), "explain");
}

#[test]
fn what_bounds_faults_and_warnings_print_validates() {
    let endless = "s(#X, N + 1)@next :- s(#X, N); s(#a, 0)@1; m(#X)@async :- s(#X, N);";
    let faulty =
        "m(#S, X)@async :- go(#C, S, X); share(10 / X) :- m(X); go(#c, s, 0)@1; nodes c, s;";
    let warned = "p(#X) :- q(#X, Y); q(#a, 1); never p; output p;";
    for (text, options, code) in [
        (endless, &["--max-states", "50"][..], 3),
        (endless, &["--timeout", "0"], 3),
        (faulty, &[], 2),
        (warned, &[], 1),
        (warned, &["--nodes", "A", "--max-states", "x"], 2),
    ] {
        for command in ["check", "explore"] {
            let output = with_input(&[&[command, "-", "--format", "json"], options].concat(), text);
            assert_eq!(output.code, Some(code), "{output:#?}");
            validate(&validator(command), &output.json(), &format!("{command} {options:?} {text}"));
        }
        let json = with_input(&[&["run", "-", "--format", "json"], options].concat(), text).json();
        validate(&validator("run"), &json, &format!("run {options:?} {text}"));
    }
    let failing = directory();
    file(failing.path(), "a.ded", "// expect: diffluent\n// expect: states 1\nq(#a);\n");
    let json = json_answer(&["test", failing.path().to_str().expect("UTF-8")]);
    assert_eq!(json["verdict"], "not-met");
    validate(&validator("test"), &json, "test");
}

#[test]
fn witnesses_and_their_replays_validate() {
    let directory = directory();
    let path = &path_argument(directory.path(), "w.json");
    let replays = validator("replay");
    for program in
        ["papers/marriage.ded", "commit/2pc-mutant-hasty.ded", "kvs/diverging-resend.ded"]
            .map(corpus)
    {
        watershed(&["check", &program, "--witness", path, "-q"]);
        let mut witness: Value = serde_json::from_str(&read_text(path)).expect("JSON");
        validate(&validator("witness"), &witness, &program);
        let replay = |schedule: &str, options: &[&str]| {
            let output = watershed(
                &[&["replay", &program, "--schedule", schedule, "--format", "json"], options]
                    .concat(),
            );
            validate(&replays, &output.json(), &format!("replay {program} {options:?}"));
            output.code
        };
        assert_eq!(replay(path, &[]), Some(0));
        assert_eq!(replay(path, &["--timeout", "0"]), Some(3));
        assert_eq!(replay("nobody", &[]), Some(2));
        if witness["witness"].is_object() {
            witness["witness"]["schedules"][0]["holds"] = false.into();
            let edited = file_argument(directory.path(), "edited.json", &witness.to_string());
            assert_eq!(replay(&edited, &[]), Some(1));
        }
    }
}

/// The example uses a special notation: alternatives separated by `|`, comments, `…`, and names for
/// steps. This test tries each alternative.
#[test]
fn the_example_of_the_interface_validates() {
    let page = read_text(root().join("docs/interface.md"));
    let block = page
        .split("## JSON")
        .nth(1)
        .and_then(|rest| rest.split("```").nth(1))
        .expect("the example");
    let plain: String = block
        .lines()
        .map(|line| line.split("//").next().unwrap_or_default().to_string() + "\n")
        .collect();
    let (report, step) = plain.split_once("\nSTEP = ").expect("the example of a step");
    let step = step.replace("[...]", "[]");
    let step = step.trim();
    let report = report
        .replace("STEP…", step)
        .replace(
            "{\"holds\": false, …}",
            &format!("{{\"holds\": false, \"stem\": [{step}], \"loop\": [{step}]}}"),
        )
        .replace("\"severity\": \"…\"", "\"severity\": \"warning\"")
        .replace(", …", "")
        .replace("INDEX", "1");
    let validator = validator("check");
    let mut tried = 0;
    for choice in 0..5 {
        let text = chosen(&report, choice);
        let json: Value =
            serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}"));
        validate(&validator, &json, "the example");
        assert_eq!(json["witness"].is_null(), choice == 0);
        tried += 1;
    }
    assert_eq!(tried, 5);
}

/// Replaces each list of alternatives by one of them: the one with the number `choice`, or the last
/// one if there are fewer.
fn chosen(text: &str, choice: usize) -> String {
    let mut out = String::new();
    let mut rest = text;
    // An alternative is a string, `null` or an object after `": `. The strings of the example have
    // no escapes.
    while let Some(at) = rest.find("\": ") {
        let (before, after) = rest.split_at(at + 3);
        out.push_str(before);
        let mut ends = vec![value_end(after)];
        while let Some(more) = after[ends[ends.len() - 1]..].strip_prefix(" | ") {
            let start = after.len() - more.len();
            ends.push(start + value_end(more));
        }
        if ends.len() == 1 {
            rest = after;
            continue;
        }
        let index = choice.min(ends.len() - 1);
        let start = if index == 0 { 0 } else { ends[index - 1] + 3 };
        // An alternative could contain further alternatives, but none of the example does.
        out.push_str(&after[start..ends[index]]);
        rest = &after[ends[ends.len() - 1]..];
    }
    out + rest
}

/// Returns the position after the JSON value at the start of a text.
fn value_end(text: &str) -> usize {
    let mut depth = 0usize;
    let mut quoted = false;
    for (at, c) in text.char_indices() {
        match c {
            '"' => {
                quoted = !quoted;
                if !quoted && depth == 0 {
                    return at + 1;
                }
            }
            _ if quoted => {}
            '{' | '[' => depth += 1,
            '}' | ']' if depth <= 1 => return if depth == 1 { at + 1 } else { at },
            '}' | ']' => depth -= 1,
            ' ' | ',' | '\n' if depth == 0 => return at,
            _ => {}
        }
    }
    text.len()
}

#[test]
fn tables_and_declarations_validate() {
    for command in ["faults", "coordinate"] {
        let validator = validator(command);
        for model in ["coordinate/backup", "equiv/register-ties"] {
            let file = format!("tests/golden/{model}.ded");
            let json = json_answer(&[command, &file]);
            assert!(json["verdict"].is_string(), "{json}");
            validate(&validator, &json, model);
        }
    }
}
