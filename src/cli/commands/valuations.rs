//! `watershed check` and `watershed explore` for a program with unknown inputs: an answer for all their values.

use crate::commands::check::show::{Decided, FamilyWatcher};
use crate::commands::check::{Asking, runtime_error_diagnostic};
use crate::session::{Loaded, Session, no_nodes};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::gap;
use dedalus::source::SourceMap;
use verify::RuntimeFailure;
use verify::read::Read;
use verify::read::open::Open;
use verify::valuations::{NoAnswer, search};

/// Decides the questions for all values of the unknown inputs. Returns `None` after it has reported an error.
pub(super) fn decide(asking: &Asking<'_>, open: Open, sources: SourceMap, session: &mut Session) -> Option<Decided> {
    let refusal = if !cfg!(feature = "z3") {
        Some(no_solver())
    } else if asking.question.needs_one_instance() {
        let message = "`--checkpoint`, `--workers` and `--processes` need values for the unknown inputs";
        Some(Diagnostic::new(codes::NOT_SYMBOLIC, message).help("give the values with `--valuation`"))
    } else if open.program.nodes.is_empty() {
        Some(no_nodes())
    } else {
        None
    };
    let of_constants = || gap::UNKNOWN_CONSTANTS.refusal(&open.program).filter(|_| !open.unknowns.constants.is_empty());
    session.require(
        &sources,
        refusal.or_else(|| gap::UNKNOWN_INPUTS.refusal(&open.program)).or_else(of_constants).as_slice(),
    )?;
    if let Some(&(_, span)) = open.program.premises.assumptions.first() {
        let finding = Diagnostic::at(
            codes::ASSUMPTION_NOT_USED,
            span,
            "a search of unknown inputs does not use this assumption",
            "not used",
        );
        session.report(&sources, &[finding.help("restrict the unknown constants too, as in `assume ?v != ?w;`")]);
    }
    let goals = asking.problem(&open.program, &open.analysis, session)?.goals;
    let mut watcher = FamilyWatcher::new(asking, session, |options| &mut options.reading.valuation);
    let outcome = search(&open, goals, asking.plan, &asking.budget, &mut watcher);
    drop(watcher);
    let outcome = outcome.map_err(|why| match why {
        NoAnswer::Contradictory => session.report_without_span(&[contradictory()]),
        NoAnswer::RuntimeError(error, read, valuation) => report_failing_rule(&error, &read, &valuation, session),
    });
    let outcome = outcome.ok()?;
    let mut loaded = Loaded { sources, program: open.program, analysis: open.analysis };
    outcome.found.into_iter().for_each(|read| loaded.replace(read));
    Some(Decided { loaded, answer: outcome.answer, instances: None, valuations: Some(outcome.searched) })
}

/// Returns the error for unknown inputs in a build without a solver.
pub fn no_solver() -> Diagnostic {
    Diagnostic::new(codes::NO_SOLVER, "the program has unknown inputs, and this build of watershed has no solver")
        .help("give values with `--valuation`, or run `make setup` and build with default features")
}

/// Returns the error for assumptions that contradict each other.
pub fn contradictory() -> Diagnostic {
    let message = "the assumptions contradict each other: no values of the unknown constants satisfy all of them";
    Diagnostic::new(codes::CONTRADICTORY, message).help("remove or change an `assume` declaration")
}

/// Reports a rule that fails with a runtime error for some values.
fn report_failing_rule(error: &RuntimeFailure, read: &Read, valuation: &str, session: &mut Session) {
    if let Some((program, _)) = &read.program {
        let finding = runtime_error_diagnostic(program, error)
            .help(format!("it fails for `{valuation}`; exclude such values with `assume`"));
        session.report(&read.sources, &[finding]);
    }
}
