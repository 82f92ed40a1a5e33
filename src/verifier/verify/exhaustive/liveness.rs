//! Starts the liveness search ([`explorer::liveness`]), and turns its findings into evidence.

use crate::knowledge::{DivergentRuns, Evidence, KnownStatus, StopReason};
use crate::statistics::SearchStatistics;
use crate::task::{Algorithm, Task};
use classifier::faultless::is_faultless;
use dedalus::program::{Program, RelationId};
use explorer::driver::{Driver, ResumableSearch as _, SearchEnd, Storage};
use explorer::liveness::{ComparedOutcomes, FAILURE, FairFindings, FairSearch, FairSearchOptions};
use semantics::mechanism::Mechanism;
use stepper::system::local::windows::Window;

/// Starts the search for a task, or returns `None` if it is switched off or does not support the
/// program.
pub(super) fn start<'d>(
    task: &Task<'d>,
    windows: &[Window],
    storage: &mut Storage<'_>,
) -> Option<Driver<FairSearch<'d>>> {
    if !task.options.reductions.uses(Mechanism::Tables) {
        return None;
    }

    let program = task.program;
    let options = FairSearchOptions {
        reductions: task.options.reductions,
        can_fail: !is_faultless(program),
        detail: task.options.detail,
        max_models: task.options.max_models,
        choices: task.choices.map(<[RelationId]>::to_vec),
        wanted: task.wanted_run.clone(),
        is_large: task.options.is_large,
        repeats_messages: task.algorithm == Algorithm::Repeating,
        windows: windows.to_vec(),
    };
    let search = FairSearch::new(program, &task.budget.search_share(), options.clone())?;
    let checkpoint_identity = (program, options);
    Some(Driver::new(search, &checkpoint_identity, storage))
}

pub(super) fn statistics(search: &FairSearch<'_>) -> SearchStatistics {
    SearchStatistics::of_tables(
        search.progress(),
        search.moves(),
        search.searches(),
        search.savings(),
    )
}

/// Returns what a search has found.
pub(super) fn evidence(program: &Program, search: FairSearch<'_>, end: SearchEnd) -> Evidence {
    let mut statistics = statistics(&search);
    let FairFindings { violations, proved, comparison, is_final, loop_states, components } =
        search.findings;
    statistics.components = components;
    statistics.loop_states = loop_states;

    let mut evidence = outcome_evidence(program, comparison);
    if !is_final {
        // These lists are claims about all runs.
        evidence.certain = None;
        evidence.undecided = Vec::new();
    }
    evidence.statistics = statistics;
    evidence.profile = search.profile.map(Box::new);
    evidence.stop_reason = StopReason::from_end(end);

    for goal in proved {
        assert!(!violations.contains_key(&goal), "internal error: a run contradicts a search");
        evidence.properties[goal as usize] = KnownStatus::EXPLORED;
    }
    for (goal, run) in violations {
        if goal == FAILURE {
            // The run should end with a runtime error. If it does not, it was spurious.
            let spurious = StopReason::NeedsFallback("a run to a runtime error does not replay");
            let error = StopReason::from_failing_run(program, &run);
            evidence.stop_reason = Some(error.unwrap_or(spurious));
        } else {
            evidence.properties[goal as usize] = KnownStatus::Fails(run);
        }
    }
    evidence
}

/// Translates the search's comparison of outcomes, and leaves the properties open.
fn outcome_evidence(program: &Program, comparison: ComparedOutcomes) -> Evidence {
    let outcome = match comparison.divergence {
        Some((fact, [holds, lacks])) => KnownStatus::Fails(DivergentRuns { fact, holds, lacks }),
        None if comparison.agrees => KnownStatus::EXPLORED,
        None => KnownStatus::Open,
    };

    // An *ending* is a model with the inputs and the crashed nodes of its runs. Endings that differ
    // only in their inputs, or in which nodes have crashed, have the same model.
    let endings = comparison.endings;
    let mut models: Vec<_> = endings.iter().map(|ending| ending.model.clone()).collect();
    models.sort();
    models.dedup();

    let mut evidence = Evidence {
        outcome,
        certain: Some(comparison.certain),
        contested: comparison.contested,
        undecided: comparison.undecided,
        chosen: comparison.chosen,
        models,
        models_found: comparison.real_count,
        models_complete: comparison.has_all_outcomes && endings.len() == comparison.real_count,
        run: comparison.wanted_run,
        ..Evidence::open(program)
    };
    if program.faults.crashes > 0 || program.compares_inputs() {
        // `real_count` counts the endings of real runs. Here, several of them can share a model, so
        // we count the distinct models instead.
        evidence.models_found = evidence.models.len();
        evidence.endings = endings.into_iter().collect();
    }
    evidence
}
