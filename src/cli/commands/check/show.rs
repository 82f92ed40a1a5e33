//! Prints the answer of `check` and `explore`, with the explanations that the options request.

use super::Asking;
use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::Answer;
use crate::session::console::Verbosity;
use crate::session::format::Format;
use crate::session::options::ProgramOptions;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::SourceMap;
use report::document::{Document, Headline};
use report::formats::Drawable;
use report::terminal;
use serde::Serialize;
use verify::probe::SMALL;
use verify::read::Model;
use verify::scheduler::SUDDEN_LIMITS;
use verify::statistics::SearchStatistics;
use verify::{Basis, Verdict, valuations};
use watershed::check::environment::needs_timely;
use watershed::check::race::first_race;
use watershed::check::vacuous::{doubtful, examine, unreached};
use watershed::check::warnings::warnings;
use watershed::check::{Case, view};
use watershed::decide::Decided;
use watershed::json::{CheckObject, DiagnosticObject, Statistics};
use watershed::view::runs;
use watershed::{Error, json, sarif};
use witness::file::WitnessFile;

/// Returns the options that name the instance of the answer.
fn instance_options(decided: &Decided<'_>, program: &ProgramOptions) -> ProgramOptions {
    let mut options = program.clone();
    if let Some(searched) = &decided.valuations {
        options.reading.valuation = searched.valuation().map(str::to_string);
    }
    options
}

/// Adds the explanations to an answer, and prints it. They use the rest of the time limit, not a
/// new one.
pub fn show(
    asking: &Asking<'_>,
    decided: Decided<'_>,
    session: &mut Session,
) -> Result<Exit, Error> {
    let Asking { command, question, ref budget, .. } = *asking;
    let names = [asking.program.names(), instance_options(&decided, &asking.program).shell_words()];
    let is_refuted = matches!(decided.answer.verdict, Verdict::Diffluent | Verdict::Violated);
    if is_refuted {
        // The verdict stands, even if a limit ends the command while it looks for the race.
        let headline =
            Case { sizes: asking.sizes.as_ref(), ..decided.case(command, &names) }.headline();
        session.output().headline =
            Some((terminal::headline(&headline, session.style()), Exit::No));
    }
    let is_single = decided.valuations.is_none();
    let Model { program, analysis, .. } = &*decided.model;
    let is_verbose = session.verbosity == Verbosity::Verbose;
    let examines = is_single && (is_verbose || !doubtful(program, &decided.answer).is_empty())
        || !unreached(program, &decided.answer).is_empty();
    // Beside a small search, preparing the answer for the watchdog would cost more than the
    // examination.
    let may_be_ended =
        budget.deadline.is_some() || decided.answer.known.statistics.transitions > SMALL;
    if examines && may_be_ended {
        secure(asking, &decided.case(command, &names), session);
    }
    let answer = &decided.answer;
    let is_read = matches!(question.page.format, Format::Text | Format::Html)
        && session.verbosity > Verbosity::Quiet;
    let race =
        if is_single && is_read { first_race(program, analysis, answer, budget) } else { None };
    let reductions = asking.checker.limits.reductions;
    let vacuity =
        examines.then(|| examine(&decided.case(command, &names), reductions, is_verbose, budget));
    let case = Case {
        in_depth: question.why,
        sizes: asking.sizes.as_ref(),
        race: race.as_ref(),
        vacuity: vacuity.as_ref(),
        needs_timely: is_read && needs_timely(&decided.case(command, &names), budget),
        ..decided.case(command, &names)
    };
    conclude(asking, &case, session)
}

/// Hands an answer to the watchdog, which prints it if it has to end the command.
pub fn secure(asking: &Asking<'_>, case: &Case<'_>, session: &Session) {
    let case = &Case { sizes: asking.sizes.as_ref(), ..*case };
    if case.answer.verdict != Verdict::Inconclusive {
        return session.secure(case);
    }
    let mut answer = case.answer.clone();
    for bound in SUDDEN_LIMITS {
        answer.basis = Basis::Bound(bound);
        session.secure_partial(&Case { answer: &answer, ..*case }, bound);
    }
}

/// Prints the answer and writes the witness.
fn conclude(asking: &Asking<'_>, case: &Case<'_>, session: &mut Session) -> Result<Exit, Error> {
    // One warning must not hide another that is denied, or that is about another size.
    let mut reported = Vec::new();
    if session.request.denied.is_empty() && case.sizes.is_none() {
        reported.extend(session.diagnostics().iter().map(|finding| codes::Code(finding.code)));
    }
    asking.warn(case.sources, warnings(case, &reported), session);
    session.report_without_span(
        missing_run(case, asking.question.why || asking.question.witness.is_some()).as_slice(),
    );
    let witness =
        asking.question.witness.as_ref().and_then(|path| Some((path, witness_file(case)?)));
    let is_written = witness.is_none_or(|(path, file)| session.write_file(path, &file.to_json()));
    let exit = if is_written { case.exit() } else { Exit::Wrong };
    session.output().headline = Some((terminal::headline(&case.headline(), session.style()), exit));
    if asking.question.is_served {
        let statistics = session.statistics(&case.search_statistics());
        let page = session.render(case)?;
        let text = crate::commands::serve::answer::verdict(case, &statistics, &page, session);
        return Ok(session.print_exactly(&text, exit));
    }
    let prints_picture =
        matches!(session.request.format, Format::Runs(_)) && session.request.output_file.is_none();
    if case.sizes.is_some() && prints_picture && !runs::of_case(case).is_empty() {
        // A picture does not say which size it shows.
        session.print_aside(&terminal::headline(&case.headline(), session.style()));
    }
    Ok(session.answer(case))
}

impl Answer for Case<'_> {
    fn exit(&self) -> Exit {
        match (self.answer.verdict, self.answer.basis) {
            (Verdict::Confluent | Verdict::Holds, _) => Exit::Yes,
            (Verdict::Diffluent | Verdict::Violated, _) => Exit::No,
            (Verdict::Inconclusive, Basis::Bound(bound)) => Exit::at(bound),
            (Verdict::Inconclusive, _) => Exit::Inconclusive,
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        view::document(self, statistics)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        CheckObject::new(self, diagnostics, statistics)
    }

    fn headline(&self) -> Headline {
        view::headline(self)
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.answer.known.statistics
    }

    fn findings(&self) -> Vec<sarif::Finding> {
        sarif::of_verdict(self)
    }

    fn runs(&self) -> Option<Drawable<'_>> {
        Some(Drawable::Runs(runs::of_case(self)))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(self.sources)
    }
}

/// Returns the file with the runs of an answer, or `None` if it has none.
pub fn witness_file(case: &Case<'_>) -> Option<WitnessFile> {
    (case.answer.witness.is_some() || !case.answer.property_runs().is_empty()).then(|| {
        WitnessFile {
            instance: case.instance.map(str::to_string),
            valuation: case
                .valuations
                .and_then(valuations::Searched::valuation)
                .map(str::to_string),
            ..WitnessFile::new(
                case.program,
                case.command,
                json::witness(case),
                json::invariants(case),
            )
        }
    })
}

/// Returns a warning if options need a run, and the answer has none because only `reachable` is
/// violated.
pub fn missing_run(case: &Case<'_>, wants_run: bool) -> Option<Diagnostic> {
    let answer = case.answer;
    let needs_run = wants_run && answer.witness.is_none();
    (needs_run && answer.verdict == Verdict::Violated && answer.violations.is_empty()).then(|| {
        Diagnostic::new(
            codes::NO_RUN,
            "there is no run to explain or save: no run satisfies the `reachable` property",
        )
        .help("`check --property` selects other properties")
    })
}
