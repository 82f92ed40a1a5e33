//! `check --const n=2..5`: checks each size from the smallest, and shows the answer for
//! the last one that it tries. A *size* gives one value to each constant that has a range. Idle
//! threads and other processes work ahead on the next sizes ([`verify::parallel`]).

use super::show::show;
use super::units::{Size, SizeResult, SizeWork, with_constants};
use super::{Check, CheckRequest};
use crate::codes;
use crate::commands::Answered;
use crate::session::Session;
use dedalus::diagnostic::Diagnostic;
use dedalus::source::SourceMap;
use questions::check::sizes::{SizeSweep, describe};
use questions::decide::DecidedInstance;
use questions::json::SpanObject;
use questions::load::LoadedProgram;
use questions::{Error, Settings};
use syntax::load::pin_sources;
use verify::parallel::{UnitUpdate, WorkQueue, with_queue};
use verify::{Scope, restriction, valuations};

/// The maximum number of sizes on which others may work ahead.
const MAX_AHEAD: usize = 64;

/// Checks one size after the other, until one is not verified.
pub(super) fn run(request: CheckRequest<'_>) -> Answered<Check> {
    let CheckRequest { options, budget, session, .. } = request;
    if let Some(range) = options.sizes.iter().find(|range| range.first > range.last) {
        let message = format!("the range in `--const {range}` is empty");
        let help = format!(
            "write the smaller value first: `--const {}={}..{}`",
            range.name, range.last, range.first
        );
        return Err(Diagnostic::new(codes::BAD_CONSTANT, message).help(help).into());
    }
    let sizes = SizeSweep::new(options.sizes.clone());
    if options.checkpoint.is_some() {
        let message = "`--checkpoint` saves a single search, but `--const` has a range";
        let help = format!("check one size at a time, such as `--const {}`", sizes.current()[0]);
        return Err(Diagnostic::new(codes::BAD_CONSTANT, message).help(help).into());
    }

    let mut sweep = SweepCommand { base: request.settings.clone(), request, sizes };
    let first = sweep.load_current_size()?;
    pin_sources(&mut sweep.base.inputs, &first.model.sources);

    let role = sweep.request.start_backend(&first, &sweep.base);
    let role = role.map_err(|error| mention_size(error, &sweep.sizes, session))?;
    CheckRequest::lead(role, |backend| {
        let work = SizeWork { settings: sweep.base.clone(), plan: sweep.request.plan };
        let workers = backend.storage().remote_workers();
        with_queue(&work, budget, &workers, |queue| sweep.run(first, queue))
    })
}

/// A command with ranges, and how far it has come.
struct SweepCommand<'a> {
    /// The command, with the constants of the current size.
    request: CheckRequest<'a>,
    /// The settings without these constants.
    base: Settings,
    sizes: SizeSweep,
}

impl SweepCommand<'_> {
    /// Checks the sizes from the current one, whose program is `subject`, and gives the answer.
    fn run(
        &mut self,
        mut subject: LoadedProgram,
        queue: &mut WorkQueue<'_, '_, SizeWork>,
    ) -> Answered<Check> {
        let session = self.request.session;
        loop {
            offer_later_sizes(self.sizes.clone(), queue);
            if let Ok(problem) = self.request.settings.problem(&subject.model) {
                session.set_open_goals(&problem.program, problem.goals.iter());
            }

            let result = queue.take(&Size::current(&self.sizes), &mut |update| match update {
                UnitUpdate::Progress(progress) => session.search_progress(progress),
                UnitUpdate::Interim(answer) => self.request.set_interim(&subject.model, &answer),
                UnitUpdate::Counterexample(answer, valuation, read) => {
                    self.request.set_counterexample(&answer, &valuation, &read);
                }
            });
            match result.map_err(|error| mention_size(error, &self.sizes, session))? {
                SizeResult::Verified(warnings) => {
                    self.request.warn(&subject.model.sources, warnings);
                }
                SizeResult::Final(answer) => {
                    queue.retain(|_| false);
                    return self.show_answer(*answer, &subject);
                }
            }
            self.sizes.advance();
            subject = self.load_current_size()?;
        }
    }

    /// Sets the constants to the current size. Then reads the program, and reports its new
    /// warnings.
    fn load_current_size(&mut self) -> Result<LoadedProgram, Error> {
        let SweepCommand { request, base, sizes } = self;
        let session = request.session;
        tracing::info!("checking with {}", describe(&sizes.current()));
        let constants = Size::current(sizes).constants;
        request.settings = with_constants(base, &constants);
        request.sizes = Some(sizes.clone());

        session.state().sizes = Some(sizes.clone());
        // The inconclusive answers that were prepared for a sudden limit are about the previous
        // size.
        session.state().undecided.clear();

        let mut subject =
            request.settings.load().map_err(|error| mention_size(error, sizes, session))?;
        retain_new_warnings(&mut subject.warnings, &subject.model.sources, sizes, session);
        session.accept(subject)
    }

    fn show_answer(&self, last: DecidedInstance<'_>, subject: &LoadedProgram) -> Answered<Check> {
        let open = subject.open.as_deref();
        let mut decided = DecidedInstance { open, ..last };

        if decided.case(self.request.command, &[]).is_verified() {
            // Even if this size has a proof for every network, the others may not.
            decided.answer.scope = Scope::ThisInstance;
            decided.answer.restrictions = restriction::of_searched_goals(
                &decided.model.program,
                &decided.answer.goals,
                &decided.answer.known,
            );
            if let Some(open) = open {
                valuations::cover_all_values(&mut decided.answer, open);
            }
        }
        show(&self.request, decided)
    }
}

fn offer_later_sizes(mut sizes: SizeSweep, queue: &mut WorkQueue<'_, '_, SizeWork>) {
    for _ in 0..MAX_AHEAD {
        if !sizes.advance() {
            break;
        }
        queue.offer(Size::current(&sizes));
    }
}

/// Removes the warnings that an earlier size had in the same place, and adds the current size to
/// the others.
pub(super) fn retain_new_warnings(
    diagnostics: &mut Vec<Diagnostic>,
    sources: &SourceMap,
    sizes: &SizeSweep,
    session: &Session,
) {
    let reported = session.diagnostics();
    let is_reported = |warning: &Diagnostic| {
        let place = warning
            .primary
            .as_ref()
            .map(|label| SpanObject::new(sources, label.span))
            .unwrap_or_default();
        reported.iter().any(|earlier| earlier.code == warning.code.0 && earlier.place == place)
    };
    diagnostics.retain(|diagnostic| diagnostic.is_error() || !is_reported(diagnostic));

    for warning in diagnostics.iter_mut().filter(|diagnostic| !diagnostic.is_error()) {
        warning.help.push(format!("this was found with {}", describe(&sizes.current())));
    }
}

/// Adds to an error at which size it happened, and which sizes are verified.
fn mention_size(mut error: Error, sizes: &SizeSweep, session: &Session) -> Error {
    for (sources, diagnostics) in &mut error.reports {
        retain_new_warnings(diagnostics, sources, sizes, session);
        if let Some(last) = diagnostics.iter_mut().rfind(|diagnostic| diagnostic.is_error()) {
            last.help.push(sizes.qualify("this error ended the check"));
        }
    }
    error
}
