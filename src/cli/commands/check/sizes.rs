//! `watershed check --const n=2..5`: checks each size from the smallest, and shows the answer for
//! the last one that it tries. A *size* gives one value to each constant that has a range.

use super::show::show;
use super::{CheckRequest, CommandHost};
use crate::commands::Exit;
use crate::session::Session;
use crate::session::cluster::SearchBackend;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::SourceMap;
use dedalus::syntax::load::{SourceInput, pin_sources};
use verify::{Scope, restriction, valuations};
use watershed::Error;
use watershed::check::sizes::{ConstantRange, SizeSweep, describe};
use watershed::check::warnings::warnings;
use watershed::json::SpanObject;

/// Removes the ranges from the arguments of `--const`, and returns them. It is an error if one is
/// malformed or empty.
pub fn take_ranges(constants: &mut Vec<String>) -> Result<Vec<ConstantRange>, Error> {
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
pub fn run(
    mut request: CheckRequest<'_>,
    ranges: Vec<ConstantRange>,
    session: &mut Session,
) -> Result<Exit, Error> {
    let mut sizes = SizeSweep::new(ranges);
    if request.needs_single_search() {
        let message = "`--checkpoint`, `--workers` and `--processes` work on a single search, \
                       but `--const` has a range";
        let help = format!("check one size at a time, such as `--const {}`", sizes.current()[0]);
        return Err(Diagnostic::new(codes::BAD_CONSTANT, message).help(help).into());
    }

    let fixed = request.program.reading.constants.clone();
    let mut is_first = true;
    loop {
        tracing::info!("checking with {}", describe(&sizes.current()));
        select_size(&mut request, &fixed, &sizes);
        session.output().sizes = Some(sizes.clone());
        // The inconclusive answers that were prepared for a sudden limit are about the previous
        // size.
        session.output().partial_fallbacks.clear();

        let mut subject =
            request.checker.load().map_err(|error| mention_size(error, &sizes, session))?;
        retain_new_warnings(&mut subject.warnings, &subject.model.sources, &sizes, session);
        let subject = session.accept(subject)?;
        if is_first {
            pin_sources(&mut request.checker.inputs, &subject.model.sources);
            is_first = false;
        }

        let mut host = CommandHost::new(&request, SearchBackend::Local(None), session);
        let decided = request.checker.decide(&subject, request.plan, &request.budget, &mut host);
        host.finish();
        let mut decided = decided.map_err(|error| mention_size(error, &sizes, session))?;

        // This case is never printed, so it needs neither file names nor arguments for commands.
        let case = decided.case(request.command, &[], &[]);
        if !case.is_verified() {
            return show(&request, decided, session);
        }
        let has_next_size = sizes.advance();
        if !has_next_size {
            // Even if this size has a proof for every network, the others may not.
            decided.answer.scope = Scope::ThisInstance;
            decided.answer.restrictions = restriction::of_searched_goals(
                &decided.model.program,
                &decided.answer.goals,
                &decided.answer.known,
            );
            if let Some(open) = &subject.open {
                valuations::cover_all_values(&mut decided.answer, open);
            }
            return show(&request, decided, session);
        }

        // Unlike `show`, this does not look for rules that never fire, which are normal in the
        // smaller sizes.
        let already_reported = &[];
        request.warn(case.sources, warnings(&case, already_reported), session);
    }
}

/// Sets the constants of the program, and of the commands that an answer prints, to `fixed` and the
/// current size.
fn select_size(request: &mut CheckRequest<'_>, fixed: &[String], sizes: &SizeSweep) {
    let mut constants = fixed.to_vec();
    constants.extend(sizes.current().iter().map(ToString::to_string));

    request.checker.inputs.retain(|input| !matches!(input, SourceInput::Constant(_)));
    request.checker.inputs.extend(constants.iter().cloned().map(SourceInput::Constant));
    request.program.reading.constants = constants;
    request.sizes = Some(sizes.clone());
}

/// Removes the warnings that an earlier size had in the same place, and adds the current size to
/// the others.
pub fn retain_new_warnings(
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
