//! Compares `equiv`, `faults` and `coordinate` with the plain enumeration, on mixed programs.

use super::{MAX_TRANSITIONS, verdict};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use serde_json::Value;
use std::collections::BTreeSet;
use support::campaign::{Tally, each_seed};
use support::command::{directory, file_argument, strings, with_input};
use support::generators::mixed::{self, Feature};
use support::load::allowing_slips;
use support::oracles::mixed::judge;
use support::oracles::mixed::program::{Faults, Program, Property, RuleKind};
use support::seeds;

/// Runs a command on a text, which `arguments` name as `-`.
fn ask(command: &str, arguments: &[String], text: &str) -> Value {
    let common = [command, "--format=json", "--threads=1", "--max-transitions=30000"];
    let arguments = common.into_iter().chain(arguments.iter().map(String::as_str));
    let output = with_input(&Vec::from_iter(arguments), &allowing_slips(text));
    assert_ne!(output.code, Some(101), "{}\n{text}", output.stderr);
    output.json()
}

fn on_standard_input(program: &Program) -> Vec<String> {
    [program.options(), vec!["-".to_string()]].concat()
}

/// Returns whether all goals hold, or `None` if the enumeration cannot tell.
fn passes(program: &Program) -> Option<bool> {
    match verdict(program, &judge::truth(program, MAX_TRANSITIONS / 4)?) {
        "holds" | "confluent" => Some(true),
        "violated" | "diffluent" => Some(false),
        _ => None,
    }
}

/// The inputs of a run, and its sorted outcome.
type Behavior = (Vec<String>, Vec<String>);

fn behaviors(program: &Program) -> Option<BTreeSet<Behavior>> {
    let truth = judge::truth(program, MAX_TRANSITIONS / 2)?;

    // The rows of a table are not defined once its key is broken.
    let is_key = |&id: &usize| matches!(program.relations[id].property, Some(Property::Key(_)));
    if truth.is_cut || truth.violated.iter().any(is_key) {
        return None;
    }

    let mut behaviors = BTreeSet::new();
    for (inputs, model) in &truth.behaviors {
        let model = BTreeSet::from_iter(model.iter().map(|fact| program.fact(fact)));
        let inputs = inputs.iter().map(|fact| program.fact(fact));
        behaviors.insert((inputs.collect(), model.into_iter().collect()));
    }
    Some(behaviors)
}

/// Returns the program with other restrictions, with more inputs, or without one of its rules.
fn variant(program: &Program, seed: u64) -> Program {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut variant = program.clone();
    match rng.random_range(0..5) {
        0 => variant.connections = vec![Vec::new()],
        1 if program.serial.is_empty() => variant.serial = Vec::from_iter(0..program.nodes),
        1 => variant.serial.clear(),
        2 => {
            for rule in &mut variant.rules {
                if let RuleKind::May(Some(limit)) = &mut rule.kind {
                    *limit = *limit % 2 + 1;
                }
            }
        }
        _ => drop(variant.rules.remove(rng.random_range(0..program.rules.len()))),
    }
    variant
}

fn check_equiv(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let candidates = (seed * 100..).map(|seed| mixed::program(seed, Some(Feature::May)));
    let mut closed =
        candidates.filter(|one| one.valuations().len() == 1 && one.valuation.is_none());
    let mut first = closed.find(Program::declares_output).expect("endless candidates");
    first.faults = Faults::default();
    first.faulty = None;
    first.spelling.by_option = false;
    let second = variant(&first, seed);

    let directory = directory();
    let path = file_argument(directory.path(), "second.ded", &allowing_slips(&second.text()));
    let is_refinement = seed % 2 == 1;
    let mut arguments = vec!["-".to_string(), "--".to_string(), path];
    if is_refinement {
        arguments.insert(0, "--refines".to_string());
    }

    let Some(of_first) = behaviors(&first) else { return Ok(()) };
    let answer = ask("equiv", &arguments, &first.text());
    // Without its rule, the variant may be invalid.
    let Some(given) = answer["verdict"].as_str() else { return Ok(()) };
    let Some(of_second) = behaviors(&second) else { return Ok(()) };

    let expected = match (is_refinement, of_first.is_subset(&of_second)) {
        (true, true) => "refines",
        (false, true) if of_first == of_second => "same",
        _ => "different",
    };
    if given == "inconclusive" {
        tally.count("open");
        return Ok(());
    }
    tally.count(expected);

    let mut is_right = given == expected && answer["models"][0] == of_first.len();
    if given == "different" {
        let difference = &answer["difference"];
        let list =
            |field: &str| strings(&difference[field]).iter().map(ToString::to_string).collect();
        let shown = (list("inputs"), list("model"));
        is_right &= of_first.contains(&shown) == (difference["of"] == "first");
        is_right &= of_second.contains(&shown) == (difference["of"] == "second");
    }
    if is_right {
        return Ok(());
    }
    Err(format!("expected `{expected}`: {answer}\n{}\n{}", first.text(), second.text()))
}

#[test]
fn equiv_agrees_with_an_enumeration_of_inputs_and_outcomes() {
    let tally = each_seed(seeds::size(40, 3000), check_equiv);
    for verdict in ["same", "refines", "different"] {
        tally.share(verdict).at_least(1, 20);
    }
    tally.share("open").at_most(1, 20);
}

fn check_table(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let mut program = mixed::program(seed, mixed::focus());
    program.faults = Faults::default();
    let has_reachable = program.properties().any(|(_, kind)| *kind == Property::Reachable);
    if has_reachable || passes(&program).is_none() {
        return Ok(());
    }

    let answer = ask("faults", &on_standard_input(&program), &program.text());
    let cells = answer["cells"].as_array().ok_or_else(|| answer.to_string())?;
    let none = Faults::default;
    for (kind, faults) in [
        ("none", none()),
        ("omission", Faults { omissions: 1, ..none() }),
        ("crash", Faults { crashes: 1, ..none() }),
        ("restart", Faults { restarts: 1, ..none() }),
        ("duplication", Faults { duplications: 1, ..none() }),
    ] {
        let has = |word| cells.iter().any(|cell| cell["fault"] == kind && cell["holds"] == word);
        match (passes(&Program { faults, ..program.clone() }), has("no")) {
            (None, _) => {}
            (_, false) if has("open") => tally.count("open"),
            (Some(true), false) => tally.count("yes"),
            (Some(false), true) => tally.count("no"),
            _ => return Err(format!("wrong column `{kind}`: {answer}\n{}", program.text())),
        }
    }
    Ok(())
}

#[test]
fn each_column_of_faults_agrees_with_the_enumeration() {
    let tally = each_seed(seeds::size(15, 1000), check_table);
    assert!(tally.of("yes").min(tally.of("no")) > 5 * tally.of("open"), "{tally}");
}

/// A printed program must pass `check`. If there is none, even the best network must not help.
fn check_plan(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let mut program = mixed::program(seed, mixed::focus());
    program.valuation = None;
    let Some(is_unneeded) = passes(&program) else { return Ok(()) };

    let mut arguments = on_standard_input(&program);
    arguments.push("--only=declarations".to_string());
    let answer = ask("coordinate", &arguments, &program.text());
    let failure = format!("{arguments:?}: {answer}\n{}", program.text());

    program.spelling.by_option = false;
    let is_right = match answer["verdict"].as_str() {
        Some(verdict @ ("found" | "unneeded")) => {
            tally.count("printed");
            let text = answer["text"].as_str().expect("a program");
            let checked = ask("check", &on_standard_input(&program), text);
            matches!(checked["verdict"].as_str(), Some("holds" | "confluent"))
                && is_unneeded == (verdict == "unneeded")
        }
        Some("impossible") => {
            tally.count("impossible");
            program.serial = Vec::from_iter(0..program.nodes);
            program.causal = Some(Vec::new());
            answer["conflict"].to_string().contains("ever fires") || passes(&program) != Some(true)
        }
        other => other == Some("inconclusive"),
    };
    if is_right { Ok(()) } else { Err(failure) }
}

#[test]
fn plans_for_programs_with_any_features_pass_check() {
    let tally = each_seed(seeds::size(40, 2000), check_plan);
    tally.share("printed").at_least(1, 10);
    tally.share("impossible").at_least(1, 20);
}
