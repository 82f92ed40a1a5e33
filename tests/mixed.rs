//! Checks random programs that mix properties, restrictions, faults, shorthands, lattices and unknown inputs. The
//! binary must give the same answers as a plain enumeration of all runs, which evaluates shorthands directly.
//!
//! `WATERSHED_RANDOM` is the number of programs, and `WATERSHED_SEED` is the seed of the first one.

mod enumerate;
mod evaluate;
mod generate;
mod print;
mod program;

use crate::cli::invocation::{strings, with_input};
use enumerate::Truth;
use program::{Faults, Program, Property, RuleKind, Storage};
use rayon::prelude::*;
use serde_json::Value;
use std::collections::BTreeSet;

/// What happened for one program.
#[derive(Default)]
struct Report {
    /// For each case, whether it applies to the program. All reports of compared programs have the same cases.
    cases: Vec<(&'static str, bool)>,
    /// Whether some command left a question open that it had to answer.
    open: bool,
    /// Whether the definition gives the verdict only.
    verdict_only: bool,
    failures: Vec<String>,
}

/// Returns the cases that enough programs must have.
fn cases(program: &Program, truth: &Truth) -> Vec<(&'static str, bool)> {
    let property = |wanted: fn(&Property) -> bool, violated: bool| {
        program.properties().any(|(id, property)| wanted(property) && truth.violated.contains(&id) == violated)
    };
    let rule = |wanted: fn(RuleKind) -> bool| program.rules.iter().any(|rule| wanted(rule.kind));
    let storage = |wanted: Storage| program.relations.iter().any(|relation| relation.storage == wanted);
    let symbolic = program.valuation.is_none();
    let verdict = verdict(program, truth);
    vec![
        ("verdict violated", verdict == "violated"),
        ("verdict diffluent", verdict == "diffluent"),
        ("verdict confluent", verdict == "confluent"),
        ("verdict holds", verdict == "holds"),
        ("never holds", property(|property| *property == Property::Never, false)),
        ("never is violated", property(|property| *property == Property::Never, true)),
        ("finally holds", property(|property| *property == Property::Finally, false)),
        ("finally is violated", property(|property| *property == Property::Finally, true)),
        ("finally never holds", property(|property| *property == Property::FinallyNever, false)),
        ("finally never is violated", property(|property| *property == Property::FinallyNever, true)),
        ("key holds", property(|property| matches!(property, Property::Key(_)), false)),
        ("key is violated", property(|property| matches!(property, Property::Key(_)), true)),
        ("seal holds", property(|property| matches!(property, Property::Seal(..)), false)),
        ("seal is violated", property(|property| matches!(property, Property::Seal(..)), true)),
        ("observer rule", rule(|kind| kind == RuleKind::Observer)),
        ("choice", program.has_choice()),
        ("choice with faults", program.has_choice() && program.faults != Faults::default()),
        ("choice explains several models", program.has_choice() && truth.confluent && truth.models.len() > 1),
        ("serial", !program.serial.is_empty()),
        ("fifo", !program.connections.is_empty()),
        ("drift", program.drift.is_some()),
        ("omissions", program.faults.omissions > 0),
        ("crashes", program.faults.crashes > 0),
        ("restarts", program.faults.restarts > 0),
        ("duplications", program.faults.duplications > 0),
        ("durable", program.relations.iter().any(|relation| relation.durable)),
        ("--faulty", program.faulty.is_some()),
        ("once", rule(|kind| kind == RuleKind::Once)),
        ("keep", program.relations.iter().any(|relation| relation.kept)),
        ("table", storage(Storage::Table)),
        ("delete", rule(|kind| kind == RuleKind::Delete)),
        ("column change", rule(|kind| matches!(kind, RuleKind::Change(_)))),
        ("const", program.spelling.constants),
        ("max", storage(Storage::Max)),
        ("set", storage(Storage::Set)),
        ("address in a tuple", program.has_tuple()),
        ("variable C1", program.spelling.variables.contains(&"C1")),
        ("?v", symbolic && program.has_unknown_constant() || !cfg!(feature = "z3")),
        ("maybe", symbolic && program.maybe().is_some() || !cfg!(feature = "z3")),
        ("--valuation", !symbolic || !cfg!(feature = "z3")),
    ]
}

fn verdict(program: &Program, truth: &Truth) -> &'static str {
    match (truth.violated.is_empty(), program.asks_confluence(), truth.confluent) {
        (false, _, _) => "violated",
        (true, false, _) => "holds",
        (true, true, false) => "diffluent",
        (true, true, true) => "confluent",
    }
}

/// Returns whether rules give different values to a row with several value columns. This violates the key, so the verdict
/// is defined. But semantics §1 does not say which combinations of the values the table has afterward.
fn has_undefined_rows(program: &Program, truth: &Truth) -> bool {
    let mut violated = truth.violated.iter().map(|&id| &program.relations[id]);
    violated.any(|relation| relation.storage == Storage::Table && relation.columns > 2)
}

/// Compares one answer with the truth. Returns whether it leaves a question open that it has to answer.
fn compare(program: &Program, truth: &Truth, command: &[&str], answer: &Value) -> Result<bool, String> {
    let expected = verdict(program, truth);
    if answer["verdict"] != expected && answer["verdict"] != "inconclusive" {
        return Err(format!("the verdict is {}, but must be {expected}", answer["verdict"]));
    }
    if has_undefined_rows(program, truth) {
        return Ok(answer["verdict"] == "inconclusive");
    }
    let invariants = answer["invariants"].as_array().ok_or("the answer has no invariants")?;
    if invariants.len() != program.properties().count() {
        return Err(format!("the answer has {} properties", invariants.len()));
    }
    let mut questions = Vec::new();
    for (id, _) in program.properties() {
        let name = program.relations[id].name.as_str();
        let entry = invariants.iter().find(|entry| entry["name"].as_str().is_some_and(|shown| shown.contains(name)));
        questions.push((
            name,
            &entry.ok_or(format!("no property is about {name}"))?["holds"],
            !truth.violated.contains(&id),
        ));
    }
    if program.asks_confluence() {
        questions.push(("confluence", &answer["confluent"], truth.confluent));
    } else if !answer["confluent"].is_null() {
        return Err("the program does not ask for confluence".to_string());
    }
    if let Some((name, given, right)) = questions.iter().find(|(_, given, right)| given.as_bool() == Some(!right)) {
        return Err(format!("the answer on {name} is {given}, but must be {right}"));
    }
    compare_models(program, truth, answer)?;
    // A violation ends `check`, and it ends the search for values of unknown inputs.
    let may_stop = command[0] == "check" && !command.contains(&"--all") || program.valuations().len() > 1;
    let stopped = may_stop && answer["verdict"] == "violated";
    Ok(answer["verdict"] == "inconclusive" || !stopped && questions.iter().any(|(_, given, _)| given.is_null()))
}

/// Compares the ultimate models, if the answer lists all models of one instance.
fn compare_models(program: &Program, truth: &Truth, answer: &Value) -> Result<(), String> {
    let is_plain = program.asks_confluence() && !program.has_choice() && program.valuations().len() == 1;
    if !is_plain || answer["models_complete"] != true {
        return Ok(());
    }
    let listed = answer["ultimate_models"].as_array().ok_or("the answer has no models")?;
    let listed: BTreeSet<BTreeSet<String>> =
        listed.iter().map(|model| strings(model).into_iter().map(String::from).collect()).collect();
    let right = truth.models.iter().map(|model| model.iter().map(|fact| program.fact(fact)).collect()).collect();
    if listed == right { Ok(()) } else { Err(format!("the models are {listed:?}, but must be {right:?}")) }
}

/// Returns the commands for a seed. Each command takes its turn without reductions or theorems.
fn commands(seed: u64) -> [Vec<&'static str>; 3] {
    let mut commands = [vec!["check", "--all"], vec!["check"], vec!["explore"]];
    commands[seed as usize % 3].push("--no-reduction");
    commands[seed as usize / 3 % 2].push("--no-theorems");
    commands
}

/// Checks the program of a seed. Returns `None` if it is too large for the enumeration.
fn check(seed: u64) -> Option<Report> {
    let program = generate::program(seed);
    let truth = enumerate::truth(&program)?;
    let mut report = Report {
        cases: cases(&program, &truth),
        verdict_only: has_undefined_rows(&program, &truth),
        ..Report::default()
    };
    let (text, options) = (program.text(), program.options());
    for mut command in commands(seed) {
        command.extend(["-", "--format=json", "--threads=1", "--max-states=200000"]);
        command.extend(options.iter().map(String::as_str));
        let output = with_input(&command, &text);
        let compared = match output.code {
            Some(0 | 1 | 3) => compare(&program, &truth, &command, &output.json()),
            code => Err(format!("the exit code is {code:?}: {}", output.stderr)),
        };
        let command = command.join("' '");
        match compared {
            Ok(false) => {}
            Ok(true) => {
                println!("seed {seed}: a question is open: watershed '{command}'");
                report.open = true;
            }
            Err(complaint) => {
                report.failures.push(format!("seed {seed}: {complaint}\nwatershed '{command}' <<END\n{text}END"))
            }
        }
    }
    Some(report)
}

fn from_environment(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(Ok(default), |number| number.parse()).expect("a number")
}

#[test]
fn answers_are_those_of_a_plain_enumeration() {
    let (first, count) = (from_environment("WATERSHED_SEED", 0), from_environment("WATERSHED_RANDOM", 400));
    let reports: Vec<Report> = (first..first + count).into_par_iter().filter_map(check).collect();
    let (compared, skipped) = (reports.len(), count as usize - reports.len());
    let open = reports.iter().filter(|report| report.open).count();
    println!("{compared} programs compared, {skipped} too large, {open} with an open question");
    let verdict_only = reports.iter().filter(|report| report.verdict_only).count();
    println!("{verdict_only} compared by their verdict only");
    let mut rare = Vec::new();
    for (index, &(case, _)) in reports.first().expect("a program that is small enough").cases.iter().enumerate() {
        let programs = reports.iter().filter(|report| report.cases[index].1).count();
        println!("{programs:>6}  {case}");
        let percent = if case.starts_with("verdict") { 5 } else { 1 };
        rare.extend((programs * 100 < compared * percent).then_some(case));
    }
    let failures: Vec<&str> = reports.iter().filter_map(|report| report.failures.first()).map(String::as_str).collect();
    assert!(failures.is_empty(), "{} programs get wrong answers\n\n{}", failures.len(), failures.join("\n\n"));
    // The shares mean little for a few programs, such as the one of a seed that failed.
    if count >= 400 {
        assert!(rare.is_empty(), "too few programs have these cases: {rare:?}");
        assert!(skipped * 10 <= compared, "too many programs are too large");
        assert!(verdict_only * 10 <= compared, "too many programs have undefined rows");
        assert!(open * 50 <= compared, "too many programs have an open question");
    }
}
