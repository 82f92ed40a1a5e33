//! The runs that a user gives to `replay` and `drive`: a schedule, or a witness file.

use crate::codes;
use crate::session::Session;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use dedalus::schedule::Schedule;
use itertools::Itertools as _;
use model::ResolveOptions;
use questions::replay::read_schedule;
use questions::{Error, Settings};
use std::ffi::OsStr;
use std::path::Path;
use syntax::load::{SourceInput, read_text};
use witness::file::restrictions::WitnessRestrictions;
use witness::file::{self, WitnessClaims};

/// The text of a schedule or of a witness file.
#[derive(Debug, Clone)]
pub struct GivenRuns {
    name: String,
    text: String,
    is_witness: bool,
}

/// The runs in such a text.
pub(super) enum ParsedRuns {
    /// A witness file, which claims what each of its schedules shows.
    Claims(Box<WitnessClaims>),
    /// A bare schedule.
    Schedule(Schedule),
}

impl GivenRuns {
    /// Takes one run, such as `n1 ; s{m(#s, a)} loop: n1 ; s`.
    pub fn schedule(text: impl Into<String>) -> Self {
        GivenRuns { name: "<schedule>".to_string(), text: text.into(), is_witness: false }
    }

    /// Takes the text of a witness file.
    pub fn witness(text: impl Into<String>) -> Self {
        GivenRuns { name: "<witness>".to_string(), text: text.into(), is_witness: true }
    }

    /// Reads a file if one with this name exists, or else takes the argument as a schedule.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or if a name that ends in `.json` is that of no file.
    pub fn read(argument: impl AsRef<OsStr>) -> Result<Self, Error> {
        let argument = argument.as_ref();
        let name = argument.to_string_lossy().into_owned();
        if Path::new(argument).exists() || argument == "-" {
            let (_, text) = read_text(&SourceInput::from_argument(argument))?;
            let is_witness = name.ends_with(".json") || text.trim_start().starts_with('{');
            return Ok(GivenRuns { name, text, is_witness });
        }
        if name.ends_with(".json") {
            let message = format!("there is no witness file `{name}`");
            return Err(Diagnostic::new(codes::CANNOT_READ, message).into());
        }
        Ok(GivenRuns::schedule(name))
    }

    /// Adds the instance, the values and the constants of a witness file, unless `settings` have
    /// their own.
    pub(super) fn adopt_overrides(&self, settings: &mut Settings) {
        if !self.is_witness {
            return;
        }
        let saved = file::read_overrides(&self.text);
        if settings.instance.is_none() && settings.valuation.is_none() {
            settings.instance = saved.instance;
            settings.valuation = saved.valuation;
        }

        let is_overridden = |constant: &String| {
            let name = constant.split('=').next().unwrap_or_default().trim();
            settings.inputs.iter().any(|input| input.sets_constant(name))
        };
        let others = Vec::from_iter(saved.constants.into_iter().filter(|it| !is_overridden(it)));
        settings.inputs.extend(others.into_iter().map(SourceInput::Constant));
    }

    /// Parses the runs. A witness file also sets the network and the faults of `program`.
    pub(super) fn parse(
        &self,
        options: &ResolveOptions,
        program: &mut Program,
        session: &Session,
    ) -> Result<ParsedRuns, Error> {
        let GivenRuns { name, text, is_witness } = self;
        if !is_witness {
            return read_schedule(program, name, text).map(ParsedRuns::Schedule);
        }
        let restrictions = WitnessRestrictions::read(text);
        let warning = dropped_restrictions_warning(&restrictions, options, program);
        adopt_restrictions(&restrictions, options, program);
        let claims = file::read(program, name, text)?;
        // A file that is refused has no runs to warn about.
        session.report_without_span(warning.as_slice());
        Ok(ParsedRuns::Claims(Box::new(claims)))
    }

    /// Fails if a witness file would lift a declared order, on which real code may rely.
    pub(super) fn require_declared_order(
        &self,
        options: &ResolveOptions,
        program: &Program,
    ) -> Result<(), Error> {
        if !self.is_witness || options.order.is_some() {
            return Ok(());
        }
        let dropped = WitnessRestrictions::read(&self.text).ignored_declarations(program);
        let Some(order) = dropped.into_iter().find(|name| is_order(name)) else { return Ok(()) };
        let message = format!("this file has runs without `{order}`, which the program declares");
        let help = "save a new run, or say with `--network` what the code can rely on";
        Err(vec![Diagnostic::new(drive::codes::UNDRIVABLE, message).help(help)].into())
    }
}

/// Gives `program` the restrictions and the limits on faults under which the runs of a witness file
/// were found, except where `options` override them.
fn adopt_restrictions(
    restrictions: &WitnessRestrictions,
    options: &ResolveOptions,
    program: &mut Program,
) {
    if options.serial.is_none() && options.drift.is_none() {
        restrictions.apply(program);
    }
    program.faults = restrictions.faults(program);

    if let Some(order) = options.order.or_else(|| restrictions.order())
        && (order != program.order || restrictions.orders_all)
    {
        program.replace_order(order);
    }
}

/// Warns if the runs of a witness file were found without restrictions that the program declares.
fn dropped_restrictions_warning(
    restrictions: &WitnessRestrictions,
    options: &ResolveOptions,
    program: &Program,
) -> Option<Diagnostic> {
    let mut dropped = restrictions.ignored_declarations(program);
    dropped.retain(|name| {
        if is_order(name) {
            options.order.is_none()
        } else {
            options.serial.is_none() && options.drift.is_none()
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
