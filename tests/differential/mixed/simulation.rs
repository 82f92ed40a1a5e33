//! Random runs alone must be real, refute only what the enumeration refutes, and refute most of
//! that.

use super::{MAX_TRANSITIONS, has_undefined_rows, holds, is_confluent};
use crate::simulation::runs_only;
use dedalus::program::{DeliveryOrder, Program};
use machine::Sampler;
use model::FaultOptions;
use model::ResolveOptions;
use rayon::prelude::*;
use semantics::budget::Budget;
use semantics::divergence::check_faults;
use semantics::replay::{HISTORY, LassoError, check_lasso};
use support::generators::mixed;
use support::load::Source;
use support::oracles::mixed::judge;
use support::seeds;
use verify::Problem;

/// Returns what the options of a command line mean.
pub(super) fn options(arguments: &[String]) -> ResolveOptions {
    let value =
        |name: &str| arguments.iter().find_map(|one| one.strip_prefix(&format!("--{name}=")));
    let number = |name| value(name).map(|number| number.parse().expect("a number"));
    let [omissions, crashes, restarts, duplications] =
        ["omissions", "crashes", "restarts", "duplications"].map(|name| number(name).unwrap_or(0));
    let nodes = value("faulty").map(|node| vec![node.to_string()]);
    ResolveOptions {
        order: value("network").and_then(DeliveryOrder::named),
        serial: value("delivery").map(|delivery| delivery == "one"),
        drift: number("drift"),
        faults: FaultOptions {
            omissions,
            crashes,
            restarts,
            duplications,
            nodes,
            ..Default::default()
        },
        ..ResolveOptions::default()
    }
}

/// Checks that each outcome of the sampler is that of its run, before and after the run is
/// shortened.
fn replay_outcomes(program: &Program, seed: u64) {
    let (program, budget) =
        (&Program { properties: Vec::new(), ..program.clone() }, Budget::default());
    let mut sampler = Sampler::new(program, &budget);
    sampler.collects_outcomes = true;
    sampler.sample(20_000);
    for (index, outcome) in sampler.outcomes().to_vec().iter().enumerate().take(8) {
        for schedule in [sampler.schedule(outcome), sampler.short_schedule(index)] {
            let shown = format!("seed {seed}: {}", schedule.show(program));
            assert_eq!(check_faults(program, &schedule), Ok(()), "{shown}");
            assert_eq!(schedule.inputs(program), outcome.inputs, "{shown}");
            match check_lasso(program, &schedule, &budget) {
                Ok(run) => assert_eq!(run.ultimate_model(program), outcome.model, "{shown}"),
                // Outcomes do not depend on the history, which the loop may still extend.
                Err(error) => assert_eq!(error, LassoError::Changes(HISTORY), "{shown}"),
            }
        }
    }
}

/// Returns for each goal that some run refutes or shows whether random runs find one.
fn check(seed: u64) -> Option<Vec<bool>> {
    let generated = mixed::program(seed, mixed::focus());
    if generated.has_unknown_constant()
        || generated.maybe().is_some()
        || generated.maybe_rule.is_some()
    {
        return None;
    }
    let (program, analysis) =
        Source::text(&generated.text()).with_options(&options(&generated.options())).analyzed();
    replay_outcomes(&program, seed);
    let budget = Budget { max_transitions: 3_000, ..Budget::default() };
    let known = runs_only(&Problem::new(&program, &analysis), &budget).known;
    let truth = judge::truth(&generated, MAX_TRANSITIONS)
        .filter(|truth| !has_undefined_rows(&generated, truth))?;
    let mut goals =
        vec![(known.outcome.fails(), is_confluent(&generated, &truth).map(|confluent| !confluent))];
    goals.retain(|_| generated.asks_confluence());
    for (id, property) in generated.properties() {
        let name = generated.relations[id].name.as_str();
        let index =
            program.properties.iter().position(|one| program.show_property(one).contains(name))?;
        let is_reachable = *property == super::Property::Reachable;
        let status = &known.properties[index];
        let is_found = if is_reachable { status.holds() } else { status.fails() };
        goals.push((is_found, holds(&generated, &truth, id).map(|holds| holds == is_reachable)));
    }
    assert!(!goals.contains(&(true, Some(false))), "seed {seed}: {goals:?}\n{}", generated.text());
    Some(
        goals
            .into_iter()
            .filter(|&(_, exists)| exists == Some(true))
            .map(|(is_found, _)| is_found)
            .collect(),
    )
}

#[test]
fn random_runs_are_real_and_find_most_counterexamples() {
    let count = seeds::count(seeds::size(40, 200));
    let goals: Vec<bool> =
        seeds::range(count).into_par_iter().filter_map(check).flatten().collect();
    let found = goals.iter().filter(|&&is_found| is_found).count();
    println!("random runs find {found} of {} counterexamples", goals.len());
    let existing = goals.len() as u64;
    seeds::share("counterexamples", existing, count).at_least(1, 4);
    seeds::share("missed by random runs", existing - found as u64, existing).at_most(1, 10);
}
