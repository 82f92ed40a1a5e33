//! Tests the rewriting P(S), which adds coordination, on random Dedalusˢ programs. A search of the
//! rewritten program must find a single ultimate model. This must be the stratified model, which
//! other code evaluates ([`support::oracles::datalog`]).

use super::answers;
use blazes::coordinate::{
    PlanCriteria, PlanFailure, PlanResult, Prices, check_full_rewrite, find_rewrite,
};
use classifier::{Class, analyze};
use semantics::budget::Budget;
use std::collections::BTreeSet;
use support::campaign::{Tally, campaign};
use support::generators::general::{self, Fragment};
use support::generators::model::Model;
use support::load::{Source, try_program};
use support::oracles::datalog;
use support::seeds;
use verify::ultimate_models::ExhaustiveOptions;

fn budget(states: usize) -> Budget {
    Budget {
        max_states: states,
        max_transitions: 20 * states,
        max_facts: 20_000,
        ..answers::budget()
    }
}

/// Removes `never` relations and their rules, because coordination is not about them.
fn without_nevers(mut model: Model) -> Model {
    let nevers = std::mem::take(&mut model.nevers);
    model.finally.clear();
    model.rules.retain(|rule| !nevers.contains(&rule.head.relation));
    model.outputs.retain(|output| !nevers.contains(output));
    model
}

fn dedalus_s(seed: u64) -> Model {
    without_nevers(general::program(seed, Fragment::DedalusS))
}

fn in_full(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let (read, as_written) = Source::text(&model.text()).read_model();
    let Some((program, analysis)) = read.program else {
        return Err("the program is refused".to_string());
    };
    if analysis.classification.class > Class::DedalusS || !program.properties.is_empty() {
        tally.count("outside DedalusS, or with `never` relations");
        return Ok(());
    }
    let Some(expected) = datalog::model(&program) else {
        tally.count("a rule errs");
        return Ok(());
    };
    let expected: BTreeSet<String> = expected.iter().map(|fact| fact.show(&program)).collect();
    let Some(found) = check_full_rewrite(
        &program,
        &analysis,
        &as_written,
        &budget(60_000),
        ExhaustiveOptions::default(),
        &mut |_| (),
    ) else {
        return Err("no stratified model".to_string());
    };
    let points = match &found.plan {
        blazes::coordinate::rewrite::CoordinationPlan::Seals(sealing) => sealing.points.len(),
        _ => 0,
    };
    tally.count_if(points > 0, "some rule waits");
    tally.count_if(found.trial.text.contains("_answer(") && points > 0, "a vote is held");
    match &found.trial.failure {
        Some(PlanFailure::Undecided(bound)) => {
            tally.count("inconclusive");
            tally.count_if(points > 0, "inconclusive, though some rule waits");
            tally.count(if bound.to_string() == "states" {
                "bound: states"
            } else {
                "another bound"
            });
            return Ok(());
        }
        Some(PlanFailure::RuntimeError) => {
            tally.count("a rule errs in the rewritten program");
            return Ok(());
        }
        Some(failure) => return Err(format!("{failure}\n{}", found.trial.text)),
        None => {}
    }
    let model = found.trial.model.clone().unwrap_or_default();
    if model != expected {
        return Err(format!("the model is {model:?}, not {expected:?}\n{}", found.trial.text));
    }
    tally.count("P(S) ends with the stratified model");
    tally.count_if(points > 0, "and some rule waits");
    tally.count_by(found.trial.search.states as u64, "states of these, all together");
    Ok(())
}

#[test]
fn the_rewrite_ends_with_the_stratified_model() {
    let tally = campaign(500, dedalus_s, in_full);
    tally.share("and some rule waits").at_least(1, 8);
    tally.share("inconclusive").at_most(19, 100);
}

fn least(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let (read, as_written) = Source::text(&model.text()).read_model();
    let Some((program, analysis)) = read.program else {
        return Err("the program is refused".to_string());
    };
    let prices = Prices::default();
    let budget = budget(2_000);
    let Ok(answered) = find_rewrite(
        &program,
        &analysis,
        &as_written,
        PlanCriteria { prices, wanted: &[] },
        &budget,
        ExhaustiveOptions::default(),
        &mut |_| (),
    ) else {
        tally.count("a rule errs");
        return Ok(());
    };
    for attempt in &answered.attempts {
        if let Some(PlanFailure::Refused(why)) = &attempt.failure {
            return Err(format!("{:?} is refused: {why}", attempt.plan));
        }
    }
    match &answered.outcome {
        PlanResult::Unneeded => tally.count("confluent as it is"),
        PlanResult::NotFound(None) => tally.count("no plan passed"),
        PlanResult::NotFound(Some(_)) => tally.count("no plan passed, some were cut"),
        PlanResult::Found(found) => {
            tally.count(match &found.plan {
                blazes::coordinate::rewrite::CoordinationPlan::Once(_) => "sent once",
                blazes::coordinate::rewrite::CoordinationPlan::Seals(sealing)
                    if sealing.points.is_empty() =>
                {
                    "kept only"
                }
                blazes::coordinate::rewrite::CoordinationPlan::Seals(_) => "sealed",
                blazes::coordinate::rewrite::CoordinationPlan::Order(..) => "ordered",
            });
            // Reads the rewritten program again from its text, and searches it without reductions.
            let again = try_program(&found.trial.text)?;
            let again_analysed = analyze(&again);
            let unreduced = ExhaustiveOptions {
                reductions: explorer::reduction::Reductions::NONE,
                ..ExhaustiveOptions::default()
            };
            let checking = verify::Plan::CHECK.without_theorems().with_search_options(unreduced);
            let checked = verify::decide(
                &verify::Problem::new(&again, &again_analysed),
                checking,
                &budget,
                &mut |_| (),
            );
            match checked.map(|answer| answer.verdict.name()) {
                Ok("confluent") => tally.count("the same without reductions"),
                Ok("inconclusive") => tally.count("too large without reductions"),
                other => {
                    return Err(format!("{other:?} without reductions:\n{}", found.trial.text));
                }
            }
            let smaller = found.price.total(prices);
            if let Some(whole) = check_full_rewrite(&program, &analysis, &as_written, &budget, ExhaustiveOptions::default(), &mut |_| ())
                && whole.trial.failure.is_none()
                // If a program has events, the model must be an outcome of the original program.
                && let Some(model) = &whole.trial.model
                && answered.original_models.as_ref().is_none_or(|(own, complete)| !complete || own.contains(model))
                && whole.price.total(prices) < smaller
                && !answered.attempts.iter().any(|attempt| matches!(attempt.failure, Some(PlanFailure::Undecided(_))))
            {
                return Err(format!(
                    "P(S) is cheaper: {:?} against {:?}",
                    whole.price, found.price
                ));
            }
        }
    }
    Ok(())
}

fn any(seed: u64) -> Model {
    let fragment = if seed.is_multiple_of(2) { Fragment::DedalusS } else { Fragment::Dedalus };
    without_nevers(general::program(seed, fragment))
}

#[test]
fn the_least_plan_passes_without_reductions_and_is_no_dearer_than_the_whole() {
    let tally = campaign(300, any, least);
    tally.share("sealed").at_least(1, 20);
    seeds::share(
        "ordered or sent once",
        tally.of("ordered") + tally.of("sent once"),
        tally.programs(),
    )
    .at_least(1, 20);
}
