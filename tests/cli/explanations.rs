//! `check --why`: explanations of contested facts and of violations.

use crate::cli::invocation::{corpus, watershed, with_input};

#[test]
fn the_contested_fact_is_explained_in_both_runs() {
    let output = watershed(&["check", &corpus("papers/overwrite.ded"), "--why"]);
    assert_eq!(output.code, Some(1));
    let text = output.stdout.replace(&corpus("papers/overwrite.ded"), "overwrite.ded");
    for part in [
        "Why value(#reg, blue) becomes permanently true in run 1\nvalue(#reg, blue) in reg:2: rule overwrite.ded:16\n",
        "  write(#reg, blue) in reg:1: delivered, sent in c2:1 by rule overwrite.ded:14\n    client(#c2, blue) in c2:1: given\n",
        "Why value(#reg, blue) does not become permanently true in run 2\nno value(#reg, blue) in reg:3\n",
        "    no write(#reg, blue) in reg:2\n      write(#reg, blue), sent in c2:1, was delivered in reg:1\n",
        "    overwritten(#reg) in reg:2: rule overwrite.ded:15\n",
    ] {
        assert!(text.contains(part), "{part}\nis not in\n{text}");
    }
    let without = watershed(&["check", &corpus("papers/overwrite.ded")]);
    assert!(!without.stdout.contains("Why") && output.stdout.len() > without.stdout.len());
}

#[test]
fn a_violation_is_explained_from_what_observers_see() {
    let output = watershed(&["check", &corpus("commit/2pc-mutant-hasty.ded"), "--why", "--format", "json"]);
    assert_eq!(output.code, Some(1));
    let json = output.json();
    let all = json["why"].as_array().expect("explanations");
    let runs: Vec<&str> = all.iter().filter_map(|one| one["run"].as_str()).collect();
    assert_eq!(runs, ["holds", "lacks", "violation"]);
    assert_eq!([&all[0]["holds"], &all[1]["holds"], &all[2]["holds"]], [true, false, true]);
    let observed = &all[2]["reasons"][0];
    assert!(observed["step"].is_null() && observed["how"] == "rule", "{observed}");
    assert_eq!((&all[2]["fact"], &json["invariants"][0]["name"]), (&"split(#c)".into(), &"split".into()));
}

/// Two relations derive each other. The explanation must name the facts that came first.
#[test]
fn no_fact_is_explained_by_itself() {
    let program =
        "output p; nodes n1; tick(#n1)@1; up(#N)@async :- tick(#N); down(#N)@async :- tick(#N); q() :- p(); p() :- q();
p() :- up(), notin down(); p()@next :- p();";
    let output = with_input(&["check", "-", "--why"], program);
    assert_eq!(output.code, Some(1));
    let expected = "Why p(#n1) becomes permanently true in run 1\np(#n1) in n1:4: kept since n1:2, rule <stdin>:2\n  p(#n1) in n1:2: rule <stdin>:2\n    up(#n1) in n1:2: delivered";
    assert!(output.stdout.contains(expected), "{}", output.stdout);
    // The absence of both facts has a circular explanation. The second occurrence refers to the first.
    let absence = "no p(#n1) in n1:3 (1)\n  rule <stdin>:1 derives none in n1:3\n    no q(#n1) in n1:3\n      rule <stdin>:1 derives none in n1:3\n        no p(#n1) in n1:3 (see 1)\n";
    assert!(output.stdout.contains(absence), "{}", output.stdout);
}

#[test]
fn a_confluent_program_has_no_explanations() {
    let output = with_input(&["check", "-", "--why", "--format", "json"], "output p; nodes n1; p(#n1);");
    assert_eq!((output.code, &output.json()["why"]), (Some(0), &serde_json::json!([])));
    let output = with_input(&["check", "-", "--format", "json"], "output p; nodes n1; p(#n1);");
    assert!(output.json().get("why").is_none());
}

#[test]
fn the_instance_that_is_found_is_explained_too() {
    let output = watershed(&["check", &corpus("papers/marriage.ded"), "--up-to", "nodes<=1, facts<=2", "--why"]);
    assert!(output.code == Some(1) && output.stdout.contains("Why runaway("), "{output:#?}");
    for option in ["--checkpoint=c", "--workers=2"] {
        let output = watershed(&["check", &corpus("papers/marriage.ded"), "--up-to", "nodes<=1", option]);
        assert_eq!(output.code, Some(2), "{option} would have no effect: {output:#?}");
    }
}

#[test]
fn instances_in_which_a_rule_errs_are_not_called_confluent() {
    let text = "nodes n1; event w; output k; m(#N, X)@async :- w(#N, X); k(#N, 6 / (X - 1))@next :- m(#N, X); k(#N, X)@next :- k(#N, X); w(#n1, 2)@1;";
    for (facts, erring) in [("facts<=1", 1), ("facts<=0", 0)] {
        let bounds = format!("nodes<=1, values<=2, {facts}");
        let ask = |format| with_input(&["check", "-", "--up-to", &bounds, "--no-theorems", "--format", format], text);
        assert_eq!(ask("json").json()["instances"]["erring"], erring);
        assert_eq!(ask("text").stdout.contains("in which no rule fails"), erring > 0);
    }
}
