//! Ordered channels on the command line (`--network fifo`).

use support::command::{corpus, directory, file_argument, path_argument, strings, watershed};
use support::repository::read_text;

const SHIPPING: &str = "channels/log-shipping.ded";
const TWO: &str = "channels/log-shipping-two-primaries.ded";

#[test]
fn the_network_decides_the_verdict_and_is_named() {
    for (options, code, verdict, network) in [
        (&[][..], 1, "diffluent", "any"),
        (&["--network", "any"], 1, "diffluent", "any"),
        (&["--network", "fifo"], 0, "confluent", "fifo"),
    ] {
        for command in ["check", "explore"] {
            let output =
                watershed(&[&[command, &corpus(SHIPPING), "--format", "json"], options].concat());
            assert_eq!(output.code, Some(code), "{options:?}");
            assert_eq!(
                (&output.json()["verdict"], &output.json()["network"]),
                (&verdict.into(), &network.into())
            );
        }
    }
    let output = watershed(&["check", &corpus(SHIPPING), "--network", "fifo"]);
    assert!(
        output.code == Some(0) && output.stdout.contains("arrive in the order sent"),
        "{output:#?}"
    );
    assert_eq!(watershed(&["check", &corpus(SHIPPING), "--network", "lifo"]).code, Some(2));
}

#[test]
fn a_witness_names_its_network_and_the_senders() {
    let directory = directory();
    let path = path_argument(directory.path(), "w.json");
    let output = watershed(&["check", &corpus(TWO), "--network", "fifo", "--witness", &path, "-v"]);
    assert_eq!(output.code, Some(1));
    assert!(
        output.stdout.contains(" from p") && output.stdout.contains("--network fifo"),
        "{}",
        output.stdout
    );
    let text = read_text(&path);
    let json: serde_json::Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!(json["network"], "fifo");
    for (options, network) in
        [(&[][..], "fifo"), (&["--network", "fifo"], "fifo"), (&["--network", "any"], "any")]
    {
        let output = watershed(
            &[&["replay", &corpus(TWO), "--schedule", &path, "--format", "json"], options].concat(),
        );
        assert_eq!(
            (output.code, &output.json()["network"]),
            (Some(0), &network.into()),
            "{output:#?}"
        );
    }
    let mut edited = json;
    let steps = edited["witness"]["schedules"][0]["stem"].as_array_mut().expect("a stem");
    let step = steps.iter_mut().find(|step| step["from"][0].is_string()).expect("a delivery");
    step["from"][0] = "r".into();
    let wrong = file_argument(directory.path(), "wrong.json", &edited.to_string());
    let output = watershed(&["replay", &corpus(TWO), "--schedule", &wrong]);
    assert!(output.code == Some(2) && output.stderr.contains("E0706"), "{output:#?}");
}

#[test]
fn runs_keep_the_order() {
    for seed in 0..20 {
        let options = ["--seed", &seed.to_string(), "--network", "fifo", "--format", "json"];
        let output = watershed(&[&["run", &corpus(SHIPPING)][..], &options].concat());
        assert_eq!(output.code, Some(0));
        assert_eq!(
            output.json()["ultimate_model"],
            serde_json::json!(["value(#r, z)"]),
            "seed {seed}"
        );
    }
}

#[test]
fn a_step_lists_its_deliveries_in_order_with_their_senders() {
    let schedule = "p ; p ; r{ship(#r, 1, x), ship(#r, 2, y)}";
    let options = [
        "replay",
        "--schedule",
        schedule,
        "--network",
        "fifo",
        "--format",
        "json",
        &corpus(SHIPPING),
    ];
    let json = watershed(&options).json();
    let step = &json["runs"][0]["stem"][2];
    assert_eq!(strings(&step["deliver"]), ["ship(#r, 1, x)", "ship(#r, 2, y)"]);
    assert_eq!(strings(&step["from"]), ["p", "p"]);
}
