//! `watershed check --const n=2..5`: checks each size from the smallest, and shows the answer for
//! the last one that it tries. A *size* gives one value to each constant that has a range. Idle
//! threads and other processes work ahead on the next sizes ([`verify::parallel`]).

use super::show::show;
use super::units::{Size, SizeAnswer, SizeResult, SizeWork, with_constants};
use super::{CheckRequest, CommandHost};
use crate::commands::Exit;
use crate::session::Session;
use crate::session::cluster::{ProcessRole, SearchBackend};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::SourceMap;
use questions::check::sizes::{ConstantRange, SizeSweep, describe};
use questions::decide::DecidedInstance;
use questions::json::SpanObject;
use questions::load::LoadedProgram;
use questions::{Error, Settings};
use std::borrow::Cow;
use syntax::load::{SourceInput, pin_sources};
use verify::parallel::{WorkQueue, with_queue};
use verify::{Scope, restriction, valuations};

/// The maximum number of sizes on which others may work ahead.
const MAX_AHEAD: usize = 64;

/// Removes the ranges from the arguments of `--const`, and returns them. It is an error if one is
/// malformed or empty.
pub(super) fn take_ranges(constants: &mut Vec<String>) -> Result<Vec<ConstantRange>, Error> {
    // A quoted symbol may contain dots.
    let is_range = |text: &mut String| text.contains("..") && !text.contains('"');
    constants.extract_if(.., is_range).map(|text| parse_range(&text)).collect()
}

/// Parses `NAME=FIRST..LAST`.
fn split_range(text: &str) -> Option<ConstantRange> {
    let (name, values) = text.split_once('=')?;
    let (first, last) = values.split_once("..")?;
    Some(ConstantRange {
        name: name.trim().to_string(),
        first: first.trim().parse().ok()?,
        last: last.trim().parse().ok()?,
    })
}

fn parse_range(text: &str) -> Result<ConstantRange, Error> {
    let Some(range) = split_range(text) else {
        let message = format!(
            "expected a name and a range of 64-bit integers after `--const`, found `{text}`"
        );
        let help = "write the first and the last value, as in `--const n=2..5`";
        return Err(Diagnostic::new(codes::BAD_CONSTANT, message).help(help).into());
    };
    if range.first > range.last {
        let message = format!("the range in `--const {text}` is empty");
        let help = format!(
            "write the smaller value first: `--const {}={}..{}`",
            range.name, range.last, range.first
        );
        return Err(Diagnostic::new(codes::BAD_CONSTANT, message).help(help).into());
    }
    Ok(range)
}

/// Checks one size after the other, until one is not verified. The constants of `request` must not
/// include the ranges.
pub(super) fn run(
    request: CheckRequest<'_>,
    ranges: Vec<ConstantRange>,
    session: &mut Session,
) -> Result<Exit, Error> {
    let sizes = SizeSweep::new(ranges);
    if request.question.checkpoint.is_enabled() {
        let message = "`--checkpoint` saves a single search, but `--const` has a range";
        let help = format!("check one size at a time, such as `--const {}`", sizes.current()[0]);
        return Err(Diagnostic::new(codes::BAD_CONSTANT, message).help(help).into());
    }

    let fixed = request.program.reading.constants.clone();
    let mut base = request.settings.clone();
    base.inputs.retain(|input| match input {
        SourceInput::Constant(text) => fixed.contains(text),
        _ => true,
    });

    let mut sweep = SweepCommand { base, request, fixed, sizes };
    let first = sweep.load_current_size(session)?;
    pin_sources(&mut sweep.base.inputs, &first.model.sources);

    let role = sweep.request.start_backend(&first, &sweep.base, session);
    let mut backend = match role.map_err(|error| mention_size(error, &sweep.sizes, session))? {
        ProcessRole::Leader(backend) => backend,
        ProcessRole::Finished(exit) => return Ok(exit),
    };

    let work = SizeWork { settings: sweep.base.clone(), plan: sweep.request.plan };
    let budget = sweep.request.budget.clone();
    let workers = backend.storage().remote_workers();
    let result = with_queue(&work, &budget, &workers, |queue| sweep.run(first, queue, session));
    backend.finish(result.as_ref().copied().unwrap_or(Exit::Invalid));
    result
}

/// A command with ranges, and how far it has come.
struct SweepCommand<'a> {
    /// The command, with the constants of the current size.
    request: CheckRequest<'a>,
    /// The settings without these constants.
    base: Settings,
    /// The arguments of `--const` that are no ranges.
    fixed: Vec<String>,
    sizes: SizeSweep,
}

impl SweepCommand<'_> {
    /// Checks the sizes from the current one, whose program is `subject`, and prints the answer.
    fn run(
        &mut self,
        mut subject: LoadedProgram,
        queue: &mut WorkQueue<'_, '_, SizeWork>,
        session: &mut Session,
    ) -> Result<Exit, Error> {
        loop {
            offer_later_sizes(self.sizes.clone(), queue);
            if let Ok(problem) = self.request.settings.problem(&subject.model) {
                session.set_open_goals(&problem.program, problem.goals.iter());
            }

            let mut host = CommandHost::new(&self.request, SearchBackend::Local(None), session);
            let size = Size::current(&self.sizes);
            let result = queue.take(&size, &mut |update| host.update(&subject.model, update));
            host.finish();

            match result.map_err(|error| mention_size(error, &self.sizes, session))? {
                SizeResult::Verified(warnings) => {
                    self.request.warn(&subject.model.sources, warnings, session);
                }
                SizeResult::Final(answer) => {
                    queue.retain(|_| false);
                    return self.show_answer(*answer, &subject, session);
                }
            }
            self.sizes.advance();
            subject = self.load_current_size(session)?;
        }
    }

    /// Sets the constants of the program, and of the commands that an answer prints, to the current
    /// size. Then reads the program, and reports its new warnings.
    fn load_current_size(&mut self, session: &mut Session) -> Result<LoadedProgram, Error> {
        let SweepCommand { request, base, fixed, sizes } = self;
        tracing::info!("checking with {}", describe(&sizes.current()));
        let constants = Size::current(sizes).constants;
        request.settings = with_constants(base, &constants);
        request.program.reading.constants = [fixed.clone(), constants].concat();
        request.sizes = Some(sizes.clone());

        session.output().sizes = Some(sizes.clone());
        // The inconclusive answers that were prepared for a sudden limit are about the previous
        // size.
        session.output().undecided.clear();

        let mut subject =
            request.settings.load().map_err(|error| mention_size(error, sizes, session))?;
        retain_new_warnings(&mut subject.warnings, &subject.model.sources, sizes, session);
        session.accept(subject)
    }

    fn show_answer(
        &self,
        last: SizeAnswer,
        subject: &LoadedProgram,
        session: &mut Session,
    ) -> Result<Exit, Error> {
        let SizeAnswer { model, answer, valuations } = last;
        let open = subject.open.as_deref();
        let mut decided = DecidedInstance { model: Cow::Owned(model), answer, valuations, open };

        if decided.case(self.request.command, &[], &[]).is_verified() {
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
        show(&self.request, decided, session)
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
