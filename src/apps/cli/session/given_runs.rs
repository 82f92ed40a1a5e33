//! Reads the argument of `--schedule`, for `replay` and `drive`.

use super::Session;
use super::options::{ProgramOptions, ReadingOptions};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::schedule::Schedule;
use itertools::Itertools as _;
use questions::Error;
use questions::replay::read_schedule;
use std::ffi::OsString;
use std::path::Path;
use syntax::load::{SourceInput, read_text};
use witness::file::restrictions::WitnessRestrictions;
use witness::file::{self, WitnessClaims};

/// The text that the argument of `--schedule` stands for. It is read only once, because it may come
/// from a pipe.
pub(crate) struct GivenText {
    name: String,
    text: String,
    is_witness: bool,
}

impl GivenText {
    /// Reads a file if one with this name exists, or else takes the argument as a schedule.
    pub(crate) fn read(argument: &OsString) -> Result<Self, Error> {
        let name = argument.to_string_lossy().into_owned();
        if Path::new(argument).exists() || argument == "-" {
            let (_, text) = read_text(&SourceInput::from_argument(argument))?;
            let is_witness = name.ends_with(".json") || text.trim_start().starts_with('{');
            return Ok(GivenText { name, text, is_witness });
        }
        if name.ends_with(".json") {
            let message = format!("there is no witness file `{name}`");
            return Err(Diagnostic::new(codes::CANNOT_READ, message).into());
        }
        Ok(GivenText { name: "<schedule>".to_string(), text: name, is_witness: false })
    }
}

/// The runs in such a text.
pub(crate) enum GivenRuns {
    /// A witness file, which claims what each of its schedules shows.
    Claims(Box<WitnessClaims>),
    /// A bare schedule.
    Schedule(Schedule),
}

/// Returns the program with the instance, the values and the constants from the witness file,
/// unless options give them.
pub(crate) fn program_options(options: &ProgramOptions, given: &GivenText) -> ProgramOptions {
    let mut program = options.clone();
    if !given.is_witness {
        return program;
    }
    let saved = file::read_overrides(&given.text);

    let reading = &mut program.reading;
    if reading.instance.is_none() && reading.valuation.is_none() {
        reading.instance = saved.instance;
        reading.valuation = saved.valuation;
    }
    let overrides = &options.reading.constants;
    for constant in saved.constants {
        let is_overridden =
            overrides.iter().any(|given| constant_name(given) == constant_name(&constant));
        if !is_overridden {
            reading.constants.push(constant);
        }
    }
    program
}

/// Returns the name in `NAME=VALUE`.
fn constant_name(assignment: &str) -> &str {
    assignment.split('=').next().unwrap_or_default().trim()
}

/// Parses the runs. A witness file also sets the network and the faults of `program`.
pub(crate) fn parse(
    options: &ProgramOptions,
    GivenText { name, text, is_witness }: &GivenText,
    program: &mut Program,
    session: &mut Session,
) -> Result<GivenRuns, Error> {
    if !is_witness {
        return read_schedule(program, name, text).map(GivenRuns::Schedule);
    }
    let restrictions = WitnessRestrictions::read(text);
    let warning = dropped_restrictions_warning(&restrictions, &options.reading, program);
    adopt_restrictions(&restrictions, &options.reading, program);
    let claims = file::read(program, name, text)?;
    // A file that is refused has no runs to warn about.
    session.report_without_span(warning.as_slice());
    Ok(GivenRuns::Claims(Box::new(claims)))
}

/// Gives `program` the restrictions and the limits on faults under which the runs of a witness file
/// were found, except where `options` override them.
fn adopt_restrictions(
    restrictions: &WitnessRestrictions,
    options: &ReadingOptions,
    program: &mut Program,
) {
    if options.delivery.is_none() && options.drift.is_none() {
        restrictions.apply(program);
    }
    program.faults = restrictions.faults(program);

    if let Some(order) = options.network.or_else(|| restrictions.order())
        && (order != program.order || restrictions.orders_all)
    {
        program.replace_order(order);
    }
}

/// Warns if the runs of a witness file were found without restrictions that the program declares.
fn dropped_restrictions_warning(
    restrictions: &WitnessRestrictions,
    options: &ReadingOptions,
    program: &Program,
) -> Option<Diagnostic> {
    let mut dropped = restrictions.ignored_declarations(program);
    dropped.retain(|name| {
        if is_order(name) {
            options.network.is_none()
        } else {
            options.delivery.is_none() && options.drift.is_none()
        }
    });
    if dropped.is_empty() {
        return None;
    }

    let names = dropped.iter().map(|name| format!("`{name}`")).join(" and ");
    let options = dropped
        .iter()
        .map(|name| match *name {
            "serial" => "`--delivery one`",
            "drift" => "`--drift N`",
            "fifo" => "`--network fifo`",
            _ => "`--network causal`",
        })
        .join(" ");
    let message = format!("this file has runs without {names}, which the program declares");
    let help = format!("to see whether the program allows them, replay with {options}");
    Some(Diagnostic::new(codes::OTHER_RESTRICTIONS, message).help(help))
}

fn is_order(declaration: &str) -> bool {
    matches!(declaration, "fifo" | "causal")
}

/// Fails if a witness file would lift a declared order, on which real code may rely.
pub(crate) fn require_declared_order(
    options: &ProgramOptions,
    given: &GivenText,
    program: &Program,
) -> Result<(), Error> {
    if !given.is_witness || options.reading.network.is_some() {
        return Ok(());
    }
    let dropped = WitnessRestrictions::read(&given.text).ignored_declarations(program);
    let Some(order) = dropped.into_iter().find(|name| is_order(name)) else { return Ok(()) };
    let message = format!("this file has runs without `{order}`, which the program declares");
    let help = "save a new run, or say with `--network` what the code can rely on";
    Err(vec![Diagnostic::new(codes::UNDRIVABLE, message).help(help)].into())
}
