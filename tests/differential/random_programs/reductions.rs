//! Compares searches with each reduction, and with all of them, with searches without reductions.

use super::answers;
use dedalus::program::Program;
use explorer::reduction::{ReductionBug, Reductions};
use semantics::mechanism::Mechanism;
use semantics::replay::check_claim;
use semantics::violation::check_violation;
use support::campaign::Tally;
use support::generators::model::Model;
use support::load::try_program;
use support::oracles::unreduced::{Verified, compare};
use verify::Evidence;
use verify::knowledge::KnownStatus;
use verify::ultimate_models::{ExhaustiveOptions, OutcomeDetail, explore_instance};

/// Searches a program with these reductions.
pub(super) fn explore(program: &Program, reductions: Reductions) -> Evidence {
    explore_instance(program, &answers::budget(), options(reductions), &mut |_| ())
}

fn options(reductions: Reductions) -> ExhaustiveOptions {
    ExhaustiveOptions {
        max_models: 64,
        reductions,
        detail: OutcomeDetail::Models,
        is_large: reductions.uses(Mechanism::Symmetry),
        ..ExhaustiveOptions::DEFAULT
    }
}

/// Returns the reductions to test, with their names.
pub(super) fn tried() -> Vec<(String, Reductions)> {
    use Mechanism::*;
    let groups: [(&str, &[Mechanism]); 5] = [
        ("eager", &[EagerSteps, DeadMessages, EarlyFacts]),
        ("persistent", &[PersistentSets, IndependentKeys]),
        ("batches", &[Staging]),
        ("symmetry", &[Symmetry]),
        ("tables", &[]),
    ];
    let alone = groups.map(|(name, _)| {
        let others = groups.iter().filter(|(other, _)| *other != name);
        let off = others.flat_map(|(_, members)| members.iter().copied());
        (name.to_string(), off.fold(Reductions::ALL, Reductions::without))
    });
    alone.into_iter().chain([("all".to_string(), Reductions::ALL)]).collect()
}

/// Compares searches of a model's program with and without reductions, and replays their runs.
pub(super) fn reductions_change_nothing(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = try_program(&model.text()) else { return Ok(()) };
    reductions_change_nothing_in(&program, tally)
}

/// Like [`reductions_change_nothing`], for a program.
pub(super) fn reductions_change_nothing_in(
    program: &Program,
    tally: &mut Tally,
) -> Result<(), String> {
    let findings = explore(program, Reductions::NONE);
    let Some(whole) = answers::answer(program, &findings) else {
        tally.count("cut without reductions");
        return Ok(());
    };
    tally.count_if(!whole.contested.is_empty(), "diffluent");
    tally.count_if(whole.invariants.iter().any(|i| i.1 == Some(false)), "violated");
    let mut limit = None;
    for (name, reductions) in tried() {
        let found = explore(program, reductions);
        let Some(reduced) = answers::answer(program, &found) else {
            let complaint = format!(
                "{name}: cut by {:?}, but {} transitions suffice without it",
                found.stop_reason, whole.transitions
            );
            if found.bound().is_none() {
                return Err(complaint);
            }
            limit = Some(complaint);
            continue;
        };
        match compare(program, &findings, &found) {
            Verified::Same => {}
            Verified::AsFarAsDecided => tally.count("compared as far as decided"),
            Verified::Different(what) => return Err(format!("{name}: {what}")),
        }
        replayed(program, &found).map_err(|why| format!("{name}: {why}"))?;
        let less = match &name[..] {
            "eager" => "eager leaves out transitions",
            "persistent" => "persistent leaves out transitions",
            "batches" => "batches leaves out transitions",
            "symmetry" => "symmetry leaves out transitions",
            _ => "all leave out transitions",
        };
        tally.count_if(reduced.transitions < whole.transitions, less);
        if name == "symmetry"
            && found.statistics.tables.is_some_and(|savings| savings.symmetric > 0)
        {
            tally.count("states renamed");
            tally.count_if(
                program.rules.iter().any(|rule| rule.head.is_aggregated()),
                "states renamed, with aggregates",
            );
            tally.count_if(!whole.contested.is_empty(), "symmetry, diffluent");
        }
        tally.count_if(reduced.transitions * 2 < whole.transitions, "by half or more");
        let undecided = !reduced.undecided.is_empty() && whole.undecided.is_empty();
        tally.count_if(undecided, "undecided only with a reduction");
    }
    limit.map_or(Ok(()), |why| tally.skip_at_limit(why))
}

pub(super) fn replayed(program: &Program, found: &Evidence) -> Result<(), String> {
    let budget = answers::budget();
    if let Some(divergence) = found.outcome.counterexample() {
        for (schedule, holds) in [(&divergence.holds, true), (&divergence.lacks, false)] {
            check_claim(program, schedule, &divergence.fact, holds, &budget).map_err(|error| {
                format!("{}\n{}", error.describe(program), schedule.show(program))
            })?;
        }
    } else if !found.contested.is_empty() {
        return Err("contested facts and no witness".to_string());
    }
    for (property, invariant) in program.properties.iter().zip(&found.properties) {
        if let KnownStatus::Fails(schedule) = invariant {
            check_violation(program, schedule, property, &budget).map_err(|error| {
                format!("{}\n{}", error.describe(program), schedule.show(program))
            })?;
        }
    }
    Ok(())
}

/// Whether a mutation of the reductions is found. It is found if the answer is wrong, if a run does
/// not replay, or if the search panics.
pub(super) fn is_caught_in(program: &Program, mutation: ReductionBug) -> bool {
    let whole = explore(program, Reductions::NONE);
    let mutated = std::panic::catch_unwind(|| {
        explore(program, Reductions { mutation: Some(mutation), ..Reductions::ALL })
    });
    let Ok(found) = mutated else { return true };
    let both = whole.stop_reason.is_none() && found.stop_reason.is_none();
    both && (matches!(compare(program, &whole, &found), Verified::Different(_))
        || replayed(program, &found).is_err())
}
