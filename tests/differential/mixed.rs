//! Checks random programs that mix properties, restrictions, faults, timers, history, inputs,
//! shorthands, lattices and unknown inputs. The binary must give the same answers as a plain
//! enumeration of all runs, which evaluates shorthands directly.
//!
//! `WATERSHED_RANDOM` is the number of programs, and `WATERSHED_SEED` is the seed of the first one.
//! `WATERSHED_FOCUS` names a feature that all programs have, such as `timers` or `crashes`. Without
//! it, programs mix the features freely.

mod network;
mod outcomes;
mod simulation;
mod tools;

use rayon::prelude::*;
use serde_json::Value;
use std::collections::BTreeSet;
use support::command::{strings, with_input};
use support::generators::mixed::{self, Feature};
use support::load::allowing_slips;
use support::oracles::mixed::judge::{self, Truth};
use support::oracles::mixed::program::{
    CRASHED, Faults, Literal, NOWHERE, Program, Property, RESTARTED, RelationId, RuleKind, Storage,
    Term,
};
use support::seeds;

/// The maximum number of transitions of a program, over all its valuations.
const MAX_TRANSITIONS: usize = 12_000;

/// What happened for one program.
#[derive(Default)]
struct Report {
    /// For each case, whether it applies to the program. All reports of compared programs have the
    /// same cases.
    cases: Vec<(String, bool)>,
    /// Whether some command left a question open that it had to answer.
    open: bool,
    /// Whether the definition gives the verdict only.
    verdict_only: bool,
    /// Whether the enumeration is cut, so that it can only show that an answer overlooks a run.
    is_cut: bool,
    failures: Vec<String>,
}

/// Returns the features that enough programs must have with a good verdict, and enough with a bad
/// one.
fn features(program: &Program, truth: &Truth) -> Vec<(&'static str, bool)> {
    let rule = |wanted: fn(RuleKind) -> bool| program.rules.iter().any(|rule| wanted(rule.kind));
    vec![
        ("timers", program.has_storage(Storage::Timer)),
        ("cancelled timer", rule(|kind| kind == RuleKind::Cancel)),
        ("timely", program.timely),
        ("history", program.has_storage(Storage::History)),
        ("may", program.has_may()),
        ("must", program.rules.iter().any(|rule| program.is_must(rule))),
        ("reachable", program.properties().any(|(_, property)| *property == Property::Reachable)),
        (
            "forall",
            program
                .rules
                .iter()
                .flat_map(|rule| &rule.body)
                .any(|one| matches!(one, Literal::Forall(..))),
        ),
        ("comprehension", program.text().contains(" for ")),
        ("self", program.text().contains("self")),
        ("maybe with a body", program.maybe_rule.is_some() || !cfg!(feature = "z3")),
        ("converge", program.properties().any(|(_, property)| *property == Property::Converge)),
        ("causal", program.causal.is_some()),
        ("durations", !program.timer_chains.is_empty()),
        ("fifo by", !program.sorted.is_empty()),
        ("omissions", program.faults.omissions > 0),
        ("crashes", program.faults.crashes > 0),
        ("restarts", program.faults.restarts > 0),
        ("duplications", program.faults.duplications > 0),
        ("restarts of serial nodes", program.faults.restarts > 0 && !program.serial.is_empty()),
        ("restarted()", program.reads(RESTARTED, |_| true)),
        ("crashed(#N)", program.reads(CRASHED, |_| true)),
        (
            "head without a location",
            program.rules.iter().any(|rule| rule.head.location == Term::Node(NOWHERE)),
        ),
        ("fair run that never rests", truth.is_lively),
    ]
}

/// Returns whether some answer would be different without `causal`, `by` and the durations.
fn order_matters(program: &Program, truth: &Truth) -> bool {
    if program.causal.is_none() && program.sorted.is_empty() && program.timer_chains.is_empty() {
        return false;
    }
    let mut plain = program.clone();
    plain.causal = None;
    plain.sorted.clear();
    plain.timer_chains.clear();
    judge::truth(&plain, MAX_TRANSITIONS / 2)
        .is_some_and(|other| other.violated != truth.violated || other.models != truth.models)
}

/// Returns the cases that enough programs must have.
fn cases(program: &Program, truth: &Truth) -> Vec<(String, bool)> {
    let property = |wanted: fn(&Property) -> bool, violated: bool| {
        program
            .properties()
            .any(|(id, property)| wanted(property) && holds(program, truth, id) == Some(!violated))
    };
    let rule = |wanted: fn(RuleKind) -> bool| program.rules.iter().any(|rule| wanted(rule.kind));
    let storage = |wanted: Storage| program.has_storage(wanted);
    let symbolic = program.valuation.is_none();
    let verdict = verdict(program, truth);
    let cases = [
        ("verdict violated", verdict == "violated"),
        ("verdict diffluent", verdict == "diffluent"),
        ("verdict confluent", verdict == "confluent"),
        ("verdict holds", verdict == "holds"),
        ("timely timer in a busy system", truth.fires_while_busy),
        (
            "may without a limit",
            program
                .rules
                .iter()
                .any(|rule| rule.kind == RuleKind::May(None) && !program.is_must(rule)),
        ),
        ("may with confluence", program.has_may() && program.asks_confluence()),
        ("never holds", property(|property| *property == Property::Never, false)),
        ("never is violated", property(|property| *property == Property::Never, true)),
        ("finally holds", property(|property| *property == Property::Finally, false)),
        ("finally is violated", property(|property| *property == Property::Finally, true)),
        ("finally never holds", property(|property| *property == Property::FinallyNever, false)),
        (
            "finally never is violated",
            property(|property| *property == Property::FinallyNever, true),
        ),
        ("key holds", property(|property| matches!(property, Property::Key(_)), false)),
        ("key is violated", property(|property| matches!(property, Property::Key(_)), true)),
        ("seal holds", property(|property| matches!(property, Property::Seal(..)), false)),
        ("seal is violated", property(|property| matches!(property, Property::Seal(..)), true)),
        ("observer rule", rule(|kind| kind == RuleKind::Observer)),
        ("choice", program.has_choice()),
        ("choice with faults", program.has_choice() && program.faults != Faults::default()),
        (
            "choice explains several models",
            program.has_choice() && !truth.diffluent && truth.models.len() > 1,
        ),
        ("serial", !program.serial.is_empty()),
        ("fifo", !program.connections.is_empty()),
        ("an order decides an answer", order_matters(program, truth)),
        ("drift", program.drift.is_some()),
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
    ];
    let mut cases = Vec::from(cases.map(|(case, applies)| (case.to_string(), applies)));
    for (feature, has) in features(program, truth) {
        cases.push((
            format!("{feature}: holds or confluent"),
            has && matches!(verdict, "holds" | "confluent"),
        ));
        cases.push((
            format!("{feature}: violated or diffluent"),
            has && matches!(verdict, "violated" | "diffluent"),
        ));
    }
    cases
}

/// Returns whether the property of a relation holds. Returns `None` if a cut leaves this open.
fn holds(program: &Program, truth: &Truth, relation: RelationId) -> Option<bool> {
    let holds = !truth.violated.contains(&relation);
    let is_open = match program.relations[relation].property {
        Some(Property::Reachable) => !holds && truth.is_cut,
        _ => holds && truth.is_cut,
    };
    (!is_open).then_some(holds)
}

/// Returns whether the program is confluent. Returns `None` if a cut leaves this open.
fn is_confluent(program: &Program, truth: &Truth) -> Option<bool> {
    // A run without faults that the cut removes may have the outcome of a run with faults.
    let may_be_explained =
        truth.is_cut && program.has_choice() && program.faults != Faults::default();
    let is_open = if truth.diffluent { may_be_explained } else { truth.is_cut };
    (!is_open).then_some(!truth.diffluent)
}

fn verdict(program: &Program, truth: &Truth) -> &'static str {
    let properties: Vec<_> =
        program.properties().map(|(id, _)| holds(program, truth, id)).collect();
    match program.asks_confluence().then(|| is_confluent(program, truth)) {
        _ if properties.contains(&Some(false)) => "violated",
        Some(Some(false)) => "diffluent",
        _ if properties.contains(&None) => "inconclusive",
        Some(None) => "inconclusive",
        Some(Some(true)) => "confluent",
        None => "holds",
    }
}

/// Returns whether rules give different values to a row with several value columns. This violates
/// the key, so the verdict is defined. But semantics §1 does not say which combinations of the
/// values the table has afterward.
fn has_undefined_rows(program: &Program, truth: &Truth) -> bool {
    let mut violated = truth.violated.iter().map(|&id| &program.relations[id]);
    violated.any(|relation| relation.storage == Storage::Table && relation.columns > 2)
}

/// Compares one answer with the truth. Returns whether it leaves a question open that it has to
/// answer.
fn compare(
    program: &Program,
    truth: &Truth,
    command: &[&str],
    answer: &Value,
) -> Result<bool, String> {
    let (given, expected) = (&answer["verdict"], verdict(program, truth));
    let is_certain = !truth.is_cut || expected == "violated" && given != "diffluent";
    // A divergence ends `check` if there are unknown inputs, or if only the keys of tables are
    // open. An answer that calls a skipped property valid fails below.
    let has_unknowns = program.valuations().len() > 1;
    let is_table = |&id: &usize| program.relations[id].storage == Storage::Table;
    let skips_properties = command[0] == "check"
        && !command.contains(&"--all")
        && given == "diffluent"
        && answer["invariants"]
            .as_array()
            .is_some_and(|all| all.iter().any(|one| one["holds"].is_null()))
        && (has_unknowns || truth.violated.iter().all(is_table));
    if is_certain && given != expected && given != "inconclusive" && !skips_properties {
        return Err(format!("the verdict is {given}, but must be {expected}"));
    }
    if has_undefined_rows(program, truth) {
        return Ok(given == "inconclusive");
    }
    if answer["basis"] == "bound:timely" && !truth.is_cut {
        return Err("every run has a timely continuation".to_string());
    }
    let invariants = answer["invariants"].as_array().ok_or("the answer has no invariants")?;
    if invariants.len() != program.properties().count() {
        return Err(format!("the answer has {} properties", invariants.len()));
    }
    let mut questions = Vec::new();
    for (id, _) in program.properties() {
        let name = program.relations[id].name.as_str();
        let entry = invariants
            .iter()
            .find(|entry| entry["name"].as_str().is_some_and(|shown| shown.contains(name)));
        let entry = entry.ok_or(format!("no property is about {name}"))?;
        questions.push((name, entry["holds"].as_bool(), holds(program, truth, id)));
        let steps = entry["schedule"].as_array().map(Vec::len);
        let is_comparable =
            entry["holds"] == true && !truth.is_cut && program.valuations().len() == 1;
        if let Some(least) =
            truth.distances.get(&id).filter(|&&least| is_comparable && steps != Some(least))
        {
            return Err(format!(
                "the run to {name} has {steps:?} steps, but a shortest one has {least}"
            ));
        }
    }
    if program.asks_confluence() {
        questions.push(("confluence", answer["confluent"].as_bool(), is_confluent(program, truth)));
    } else if !answer["confluent"].is_null() {
        return Err("the program does not ask for confluence".to_string());
    }
    questions.retain(|(_, _, right)| right.is_some() || !truth.is_cut);
    if let Some((name, given, right)) =
        questions.iter().find(|(_, given, right)| given.is_some() && given != right)
    {
        return Err(format!("the answer on {name} is {given:?}, but must be {right:?}"));
    }
    compare_models(program, truth, answer)?;
    if has_unknowns && skips_properties {
        return Ok(false);
    }
    // A violation ends `check`, and it ends the search for values of unknown inputs.
    let may_stop = command[0] == "check" && !command.contains(&"--all") || has_unknowns;
    let stopped = may_stop && given == "violated";
    Ok(!truth.is_cut
        && (given != expected
            || !stopped && questions.iter().any(|(_, given, right)| given != right)))
}

/// Compares the ultimate models, if the answer lists all models of one instance.
fn compare_models(program: &Program, truth: &Truth, answer: &Value) -> Result<(), String> {
    let is_plain =
        program.asks_confluence() && !program.has_choice() && program.valuations().len() == 1;
    if !is_plain || answer["models_complete"] != true {
        return Ok(());
    }
    let listed = answer["ultimate_models"].as_array().ok_or("the answer has no models")?;
    let listed: BTreeSet<BTreeSet<String>> =
        listed.iter().map(|model| strings(model).into_iter().map(String::from).collect()).collect();
    let right = truth
        .models
        .iter()
        .map(|model| model.iter().map(|fact| program.fact(fact)).collect())
        .collect();
    if listed == right || truth.is_cut && listed.is_superset(&right) {
        Ok(())
    } else {
        Err(format!("the models are {listed:?}, but must be {right:?}"))
    }
}

/// Returns a command with reductions and one without. The commands take turns, also in leaving out
/// theorems.
fn commands(seed: u64) -> [Vec<&'static str>; 2] {
    let all = [vec!["check", "--all"], vec!["explore"], vec!["check"]];
    let mut commands = [0, 1].map(|offset| all[(seed as usize + offset) % 3].clone());
    commands[1].push("--no-reduction");
    for command in commands.iter_mut().filter(|command| command[0] == "check" && seed % 6 < 3) {
        command.push("--no-theorems");
    }
    commands
}

/// Checks the program of a seed. Returns `None` if it is too large for the enumeration.
fn check(seed: u64, program: &Program) -> Option<Report> {
    let truth = judge::truth(program, MAX_TRANSITIONS)?;
    let mut report = Report {
        cases: cases(program, &truth),
        verdict_only: has_undefined_rows(program, &truth),
        is_cut: truth.is_cut,
        ..Report::default()
    };
    let (text, options) = (allowing_slips(&program.text()), program.options());
    for format in ["--format=text", "--format=html"] {
        let mut command = vec!["check", "-", "--all", "--why", format, "--max-transitions=10000"];
        command.extend(options.iter().map(String::as_str));
        let output = with_input(&command, &text);
        assert!(matches!(output.code, Some(0 | 1 | 3)), "seed {seed}: {}\n{text}", output.stderr);
    }
    for mut command in commands(seed) {
        let limit = if truth.is_cut { "--max-transitions=10000" } else { "--max-states=200000" };
        command.extend(["-", "--format=json", "--threads=1", limit]);
        command.extend(options.iter().map(String::as_str));
        let output = with_input(&command, &text);
        let compared = match output.code {
            Some(0 | 1 | 3) => compare(program, &truth, &command, &output.json()),
            code => Err(format!("the exit code is {code:?}: {}", output.stderr)),
        };
        let command = command.join("' '");
        match compared {
            Ok(false) => {}
            Ok(true) => {
                println!("seed {seed}: a question is open: watershed '{command}'");
                report.open = true;
            }
            Err(complaint) => report
                .failures
                .push(format!("seed {seed}: {complaint}\nwatershed '{command}' <<END\n{text}END")),
        }
    }
    Some(report)
}

#[test]
fn answers_are_those_of_a_plain_enumeration() {
    let count = seeds::count(seeds::size(60, 2000));
    let focus = mixed::focus();
    let reports: Vec<Report> = seeds::range(count)
        .into_par_iter()
        .filter_map(|seed| check(seed, &mixed::program(seed, focus)))
        .collect();
    let (compared, skipped) = (reports.len(), count as usize - reports.len());
    let open = reports.iter().filter(|report| report.open).count();
    println!("{compared} programs compared, {skipped} too large, {open} with an open question");
    let verdict_only = reports.iter().filter(|report| report.verdict_only).count();
    let cut = reports.iter().filter(|report| report.is_cut).count();
    println!("{verdict_only} compared by their verdict only, {cut} with a part of their runs only");
    let mut rare = Vec::new();
    for (index, (case, _)) in
        reports.first().expect("a program that is small enough").cases.iter().enumerate()
    {
        let programs = reports.iter().filter(|report| report.cases[index].1).count();
        println!("{programs:>6}  {case}");
        let percent = if case.starts_with("verdict") { 5 } else { 1 };
        if seeds::share(case, programs as u64, compared as u64).is_below(percent, 100) {
            rare.push(case);
        }
    }
    let failures: Vec<&str> =
        reports.iter().filter_map(|report| report.failures.first()).map(String::as_str).collect();
    assert!(
        failures.is_empty(),
        "{} programs get wrong answers\n\n{}",
        failures.len(),
        failures.join("\n\n")
    );
    if focus.is_none() {
        // The sample is too small to have every one of the rarest cases.
        assert!(rare.len() <= seeds::size(2, 0), "too few programs have these cases: {rare:?}");
        seeds::share("too large", skipped as u64, count).at_most(1, 11);
        seeds::share("undefined rows", verdict_only as u64, compared as u64).at_most(1, 10);
        seeds::share("cut", cut as u64, compared as u64).at_most(1, 5);
        seeds::share("an open question", open as u64, compared as u64).at_most(1, 50);
    }
}

#[test]
fn the_comparison_notices_if_recovery_is_no_step_of_its_own() {
    // About one program in eight gets another answer.
    let is_noticed = |seed| {
        let program = mixed::program(seed, Some(Feature::Recovery));
        let report = check(seed, &Program { skips_recovery: true, ..program });
        report.is_some_and(|report| !report.failures.is_empty())
    };
    assert!((0..60).any(is_noticed), "no answer depends on the recovery step");
}
