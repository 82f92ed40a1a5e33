//! Compares random programs with variants that lack a rule or a literal. `equiv` must call them the
//! same exactly if the reference search finds the same ultimate models for both.

use super::answers::Named;
use super::{Facts, answers, random};
use dedalus::program::Program;
use questions::equiv::question::{EquivRequirement, OutcomeComparison, compare};
use questions::equiv::signature::align;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;
use std::hash::BuildHasher;
use support::campaign::{Tally, campaign};
use support::generators::model::Model;
use support::load::try_program;
use support::seeds;
use verify::ultimate_models::ExhaustiveOptions;

/// Returns a model without one of its rules, or without one literal of a rule. The same model gives
/// the same variant.
fn variant(model: &Model) -> Option<Model> {
    if model.rules.is_empty() {
        return None;
    }
    let mut rng = ChaCha8Rng::seed_from_u64(rustc_hash::FxBuildHasher.hash_one(model.text()));
    let mut variant = model.clone();
    let rule = rng.random_range(0..variant.rules.len());
    let literals = variant.rules[rule].body.len();
    if literals > 1 && rng.random_bool(0.6) {
        variant.rules[rule].body.remove(rng.random_range(0..literals));
    } else {
        variant.rules.remove(rule);
    }
    Some(variant)
}

fn side(model: &Model) -> Option<verify::read::AnalyzedProgram> {
    let program = try_program(&model.text()).ok()?;
    Some(verify::read::AnalyzedProgram {
        sources: Default::default(),
        analysis: classifier::analyze(&program),
        program,
    })
}

/// Converts facts to names, because two programs number their relations and values differently.
fn named(program: &Program, facts: &Facts) -> BTreeSet<Named> {
    facts.iter().map(|fact| answers::name(program, fact)).collect()
}

/// Returns the ultimate models that the reference search finds, if it finds all of them.
fn models(program: &Program) -> Option<BTreeSet<BTreeSet<Named>>> {
    answers::answer(program, &answers::explore(program))?.models
}

fn check(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Some(other) = variant(model) else { return Ok(()) };
    let (Some(first), Some(second)) = (side(model), side(&other)) else { return Ok(()) };
    let mut sides = [first, second];
    if align(&mut sides).is_err() {
        return Ok(());
    }
    let Some(first) = models(&sides[0].program) else { return Ok(()) };
    let Some(second) = models(&sides[1].program) else { return Ok(()) };
    let expected = [first, second];
    let compared = compare(
        &sides,
        EquivRequirement::Same,
        &answers::budget(),
        ExhaustiveOptions::default(),
        &mut |_| (),
    );
    let comparison =
        compared.map_err(|(_, failure)| format!("a rule fails: {:?}", failure.error))?.comparison;
    tally.count(comparison.verdict().name());
    let is_right = match &comparison {
        OutcomeComparison::Same => expected[0] == expected[1],
        OutcomeComparison::Different(difference) => {
            let shown = named(&sides[difference.side].program, &difference.model);
            expected[difference.side].contains(&shown)
                && !expected[1 - difference.side].contains(&shown)
        }
        OutcomeComparison::Open(_) => true,
    };
    if is_right {
        return Ok(());
    }
    Err(format!(
        "wrong answer `{}` for the models {expected:?} and the variant\n{}",
        comparison.verdict().name(),
        other.text()
    ))
}

#[test]
fn equiv_agrees_with_the_definition() {
    let tally = campaign(500, random, check);
    let [same, different, open] =
        ["same", "different", "inconclusive"].map(|verdict| tally.of(verdict));
    tally.share("same").at_least(1, 40);
    tally.share("different").at_least(1, 40);
    seeds::share("inconclusive", open, same + different + open).at_most(1, 11);
}
