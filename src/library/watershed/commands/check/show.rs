//! Gives the answer of `check` and `explore`, with the explanations that the options request.

use super::{Check, CheckRequest};
use crate::codes;
use crate::commands::Answered;
use crate::session::{Conclusion, Format, Verbosity};
use dedalus::diagnostic::Diagnostic;
use questions::check::CheckCase;
use questions::check::environment::needs_timely;
use questions::check::vacuous::{examine, possibly_vacuous, small_share, unreached};
use questions::check::warnings::warnings;
use questions::decide::DecidedInstance;
use questions::json;
use questions::json::CheckObject;
use questions::report::{Answer, Exit};
use questions::view::runs;
use verify::probe::SMALL_SEARCH;
use verify::scheduler::SUDDEN_LIMITS;
use verify::{Basis, Verdict, valuations};
use witness::file::WitnessFile;

/// Adds the explanations to an answer, and concludes. Finding the explanations counts toward the
/// same time limit as the check.
pub(super) fn show(
    request: &CheckRequest<'_>,
    mut decided: DecidedInstance<'_>,
) -> Answered<Check> {
    let CheckRequest { command, options, budget, session, .. } = *request;
    let files = &session.request.files;

    // Further searches can take long, so we first keep an interim answer. After a small search
    // without a deadline, rendering that answer would cost more than the searches themselves.
    let is_worth_a_fallback =
        budget.deadline.is_some() || decided.answer.known.statistics.transitions > SMALL_SEARCH;
    if decided.answer.verdict.is_positive() && is_worth_a_fallback {
        set_fallback(request, &decided.case(command, files));
    }
    decided.assess_coverage(&request.settings, budget);

    let case = decided.case(command, files);
    let answer = case.answer;
    let sizes = request.sizes.as_ref();
    session.keep_plain_answer(&CheckCase { sizes, ..case });
    if matches!(answer.verdict, Verdict::Diffluent | Verdict::Violated) {
        // The verdict stands, even if a limit ends the command while it explains the runs.
        session.set_verdict(&CheckCase { sizes, ..case }, Exit::No);
    }

    let is_verbose = session.request.is_verbose();
    let checks_vacuity = needs_vacuity_check(&case, is_verbose);
    if checks_vacuity && is_worth_a_fallback {
        set_fallback(request, &case);
    }

    let shows_prose = matches!(session.request.format, Format::Text | Format::Html)
        && session.request.verbosity > Verbosity::Quiet;
    let vacuity = if checks_vacuity {
        let is_thorough = is_verbose || !session.request.denied.is_empty();
        let budget = if is_thorough { budget } else { &small_share(answer, budget) };
        Some(examine(&case, request.settings.limits.reductions, is_verbose, budget))
    } else {
        None
    };

    let explained = CheckCase {
        in_depth: options.in_depth,
        sizes,
        suggests_saving: options.witness.is_none(),
        vacuity: vacuity.as_ref(),
        needs_timely: shows_prose && needs_timely(&case, budget),
        ..case
    };
    Ok(conclude(request, &explained))
}

/// Returns whether to look for rules that never fire. Such a rule may be the reason why a
/// `reachable` property fails, or why another property holds vacuously.
fn needs_vacuity_check(case: &CheckCase<'_>, is_verbose: bool) -> bool {
    if !unreached(case.program, case.answer).is_empty() {
        return true;
    }
    let may_hold_vacuously = !possibly_vacuous(case.program, case.answer).is_empty();
    is_verbose || may_hold_vacuously
}

/// Keeps an answer as the interim one.
pub(super) fn set_fallback(request: &CheckRequest<'_>, case: &CheckCase<'_>) {
    let session = request.session;
    let case = &CheckCase { sizes: request.sizes.as_ref(), ..*case };
    if case.answer.verdict != Verdict::Inconclusive {
        session.set_fallback(case);
        return;
    }

    // An inconclusive answer names its limit, and we cannot know yet which one will be reached.
    let mut answer = case.answer.clone();
    for bound in SUDDEN_LIMITS {
        answer.basis = Basis::Bound(bound);
        session.set_partial_fallback(&CheckCase { answer: &answer, ..*case }, bound);
    }
}

/// Writes the witness, and gives the answer.
fn conclude(request: &CheckRequest<'_>, case: &CheckCase<'_>) -> Conclusion<CheckObject> {
    let session = request.session;
    report_warnings(request, case);

    let mut exit = case.exit();
    if let Some(path) = &request.options.witness
        && let Some(file) = witness_file(case)
    {
        let is_written = session.write_file(path, &file.to_json());
        if !is_written {
            exit = Exit::Invalid;
        }
    }
    session.set_verdict(case, exit);

    let prints_picture =
        matches!(session.request.format, Format::Runs(_)) && session.request.output_file.is_none();
    if case.sizes.is_some() && prints_picture && !runs::case_traces(case).is_empty() {
        // A picture does not say which size it shows.
        session.note(session.render_headline(case));
    }
    (request.conclude)(case, session)
}

fn report_warnings(request: &CheckRequest<'_>, case: &CheckCase<'_>) {
    let session = request.session;
    // `warnings` leaves out rules that never fire if `reported` has their code
    // already. The list stays empty with `--deny`, which must see every warning, and with a range
    // in `--const`, where the earlier codes may be about other values.
    let mut reported = Vec::new();
    if session.request.denied.is_empty() && case.sizes.is_none() {
        reported.extend(session.diagnostics().iter().map(|earlier| codes::Code(earlier.code)));
    }
    request.warn(case.sources, warnings(case, &reported));

    if request.options.in_depth || request.options.witness.is_some() {
        session.report_without_span(missing_run_warning(case).as_slice());
    }
}

/// Returns the file with the runs of an answer, or `None` if it has none.
pub(crate) fn witness_file(case: &CheckCase<'_>) -> Option<WitnessFile> {
    if case.answer.witness.is_none() && case.answer.property_runs().is_empty() {
        return None;
    }
    Some(WitnessFile {
        instance: case.instance.map(str::to_string),
        valuation: case
            .valuations
            .and_then(valuations::SearchedCases::valuation)
            .map(str::to_string),
        ..WitnessFile::new(
            case.program,
            case.command.name(),
            json::witness(case),
            json::invariants(case),
        )
    })
}

/// Returns the warning for `--why` and `--witness` if there is no counterexample, because only
/// `reachable` properties are violated.
pub(crate) fn missing_run_warning(case: &CheckCase<'_>) -> Option<Diagnostic> {
    let answer = case.answer;
    let has_counterexample = answer.witness.is_some() || !answer.violations.is_empty();
    if answer.verdict != Verdict::Violated || has_counterexample {
        return None;
    }
    let message = "there is no run to explain or save: no run satisfies the `reachable` property";
    let help = "`check --property` selects other properties";
    Some(Diagnostic::new(codes::NO_RUN, message).help(help))
}
