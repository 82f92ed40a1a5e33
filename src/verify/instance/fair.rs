//! Runs the search for fair runs ([`engine::fair`]), and turns its findings into knowledge.

use super::figures::SearchStatistics;
use super::target::Target;
use crate::knowledge::{Divergence, Ending, Knowledge, Status, StopReason};
use crate::simplify::Solver;
use analysis::faultless::is_faultless;
use dedalus::program::{Program, RelationId};
use engine::fair::{Comparison, FAILURE, FairSearch, Findings, Options};
use engine::tables::{End, Search as _};

/// Searches the runs of a target. With `choices`, outcomes are compared given these outputs and the inputs. Returns `None` if the
/// search does not support the program. The limit `copies` means that the reference search has to decide the rest.
pub(crate) fn search(
    target: &Target<'_>,
    choices: Option<&[RelationId]>,
    solver: &mut Solver<'_>,
) -> Option<Knowledge> {
    let program = target.program;
    let with_model = target.wants_run.map(|model| (Ending { model: model.clone(), ..Ending::default() }, false));
    let options = Options {
        reductions: Some(solver.options.reductions).filter(|reductions| reductions.tables)?,
        can_fail: !is_faultless(program),
        detail: solver.options.detail,
        max_models: solver.options.max_models,
        choices: choices.map(<[RelationId]>::to_vec),
        wanted: target.wants_ending.map(|ending| (ending.clone(), true)).or(with_model),
        is_large: solver.options.is_large,
    };
    let mut search = FairSearch::new(program, &solver.budget.search_share(), options.clone())?;
    let end = solver.searcher.search(&mut search, &(program, options), solver.supervisor);
    let mut figures =
        SearchStatistics::of_tables(search.progress(), search.moves(), search.searches(), search.savings());
    let Findings { violations, proved, comparison, is_final, loop_states, components } = search.findings;
    figures.components = components;
    figures.loop_states = loop_states;
    let mut known =
        Knowledge { figures, variety: search.profile.map(Box::new), ..outcomes(program, comparison, is_final) };
    known.cut = match end {
        End::Complete | End::Failure => None,
        End::Dismissed => Some(StopReason::Dismissed),
        End::Bound(bound) => Some(StopReason::Bound(bound)),
    };
    for goal in proved {
        assert!(!violations.contains_key(&goal), "internal error: a run contradicts a search");
        known.properties[goal as usize] = Status::EXPLORED;
    }
    for (goal, run) in violations {
        match goal {
            FAILURE => known.cut = StopReason::of_failing(program, run),
            _ => known.properties[goal as usize] = Status::Fails(run),
        }
    }
    Some(known)
}

fn outcomes(program: &Program, comparison: Comparison, is_final: bool) -> Knowledge {
    let Comparison { certain, contested, undecided, chosen, endings, real, has_all, .. } = comparison;
    let outcome = match comparison.divergence {
        Some((fact, [holds, lacks])) => Status::Fails(Divergence { fact, holds, lacks }),
        None if comparison.agrees => Status::EXPLORED,
        None => Status::Open,
    };
    // Endings that differ only in their inputs, or in which nodes have crashed, have the same model.
    let mut models: Vec<_> = endings.iter().map(|ending| ending.model.clone()).collect();
    models.sort();
    models.dedup();
    let has_endings = program.faults.crashes > 0 || program.compares_inputs();
    Knowledge {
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
        ..Knowledge::open(program)
    }
}
