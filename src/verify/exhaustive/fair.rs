//! Starts the search for fair runs ([`explorer::liveness`]), and turns its findings into evidence.

use crate::knowledge::{Divergence, Evidence, Status, StopReason};
use crate::statistics::SearchStatistics;
use crate::task::Task;
use analysis::faultless::is_faultless;
use dedalus::program::{Program, RelationId};
use explorer::driver::{Driver, End, Search as _, Storage};
use explorer::liveness::{Comparison, FAILURE, FairSearch, Findings, Options};
use semantics::budget::Bound;

/// Starts the search for a task, or returns `None` if it is switched off or does not support the
/// program.
pub fn start<'d>(task: &Task<'d>, storage: &mut Storage<'_>) -> Option<Driver<FairSearch<'d>>> {
    let program = task.program;
    let options = Options {
        reductions: Some(task.options.reductions).filter(|reductions| reductions.tables)?,
        can_fail: !is_faultless(program),
        detail: task.options.detail,
        max_models: task.options.max_models,
        choices: task.choices.map(<[RelationId]>::to_vec),
        wanted: task.wanted.clone(),
        is_large: task.options.is_large,
    };
    let search = FairSearch::new(program, &task.budget.search_share(), options.clone())?;
    Some(Driver::new(search, &(program, options), storage))
}

/// Returns what a search has found. The limit `copies` means that the reference search has to
/// decide the rest.
pub fn evidence(program: &Program, search: FairSearch<'_>, end: End) -> Evidence {
    let mut statistics = SearchStatistics::of_tables(
        search.progress(),
        search.moves(),
        search.searches(),
        search.savings(),
    );
    let Findings { violations, proved, comparison, is_final, loop_states, components } =
        search.findings;
    statistics.components = components;
    statistics.loop_states = loop_states;
    let mut known = Evidence {
        statistics,
        profile: search.profile.map(Box::new),
        ..outcomes(program, comparison, is_final)
    };
    known.cut = StopReason::of_end(end);
    for goal in proved {
        assert!(!violations.contains_key(&goal), "internal error: a run contradicts a search");
        known.properties[goal as usize] = Status::EXPLORED;
    }
    for (goal, run) in violations {
        match goal {
            FAILURE => {
                known.cut =
                    StopReason::of_failing(program, &run).or(Some(StopReason::Bound(Bound::Copies)))
            }
            _ => known.properties[goal as usize] = Status::Fails(run),
        }
    }
    known
}

fn outcomes(program: &Program, comparison: Comparison, is_final: bool) -> Evidence {
    let Comparison { certain, contested, undecided, chosen, endings, real, has_all, .. } =
        comparison;
    let outcome = match comparison.divergence {
        Some((fact, [holds, lacks])) => Status::Fails(Divergence { fact, holds, lacks }),
        None if comparison.agrees => Status::EXPLORED,
        None => Status::Open,
    };
    // Endings that differ only in their inputs, or in which nodes have crashed, have the same
    // model.
    let mut models: Vec<_> = endings.iter().map(|ending| ending.model.clone()).collect();
    models.sort();
    models.dedup();
    let has_endings = program.faults.crashes > 0 || program.compares_inputs();
    Evidence {
        outcome,
        certain: is_final.then_some(certain),
        contested,
        undecided: if is_final { undecided } else { Vec::new() },
        chosen,
        models_found: if has_endings { models.len() } else { real },
        models_complete: has_all && endings.len() == real,
        models,
        endings: endings.into_iter().filter(|_| has_endings).collect(),
        run: comparison.run,
        ..Evidence::open(program)
    }
}
