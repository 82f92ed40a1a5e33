//! `watershed coordinate`: the cheapest coordination that makes a program confluent.
//!
//! [`blazes::coordinate`] searches for it. The answer compares it with the *full* rewrite P(S) of
//! Marczak et al., which coordinates every negation and aggregate.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::CommandAnswer;
use crate::session::format::Format;
use crate::session::limits::LimitOptions;
use crate::session::options::{FaultArguments, ProgramOptions};
use analysis::Analysis;
use blazes::coordinate;
use blazes::coordinate::answer::CoordinateCase;
use blazes::coordinate::json::CoordinateObject;
use blazes::coordinate::rewrite::{CoordinationPlan, rewrite};
use blazes::coordinate::{CoordinateAnswer, PlanResult, Prices, view};
use blazes::keywords::CoordinateVerdict;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, resolve};
use dedalus::schedule::parse::parse_fact;
use dedalus::source::SourceMap;
use dedalus::syntax::ast::Ast;
use dedalus::syntax::load::{SourceInput, read_text};
use report::document::{Document, Headline};
use semantics::budget::Bound;
use serde::Serialize;
use std::path::{Path, PathBuf};
use verify::Basis;
use verify::read::{Model, read_trees};
use verify::statistics::SearchStatistics;
use watershed::Error;
use watershed::json::{DiagnosticObject, Statistics};
use watershed::limits::CheckerLimits;
use watershed::load::LoadedProgram;

/// The arguments of `watershed coordinate`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed coordinate program.ded\n  \
    watershed coordinate --aim 'total(#r, 10)' program.ded\n  \
    watershed coordinate -o coordinated.ded program.ded")]
pub struct CoordinateArguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::parser([Format::Html]))]
    format: Format,
    #[command(flatten)]
    faults: FaultArguments,
    #[command(flatten)]
    limits: LimitOptions,
    /// Write the rewrite P(S) of Marczak et al., in which every rule with a negation or an
    /// aggregate waits until its input is complete, and every message is acknowledged
    #[arg(long, help_heading = None)]
    full: bool,
    /// Read the costs of a message, a round and a wait from this TOML file, with the keys
    /// `messages`, `rounds` and `waits` [default: 1, 5 and 1]
    #[arg(long, help_heading = None, value_name = "FILE")]
    prices: Option<PathBuf>,
    /// Choose an outcome with this fact, such as `total(#r, 10)`, if the program has several
    /// outcomes. Can be repeated
    #[arg(long, help_heading = None, value_name = "FACT", conflicts_with = "full")]
    aim: Vec<String>,
    /// Also write the program to this file. With `--format html`, write the web page to it
    #[arg(short, long, help_heading = None, value_name = "FILE")]
    pub output_file: Option<PathBuf>,
}

/// Runs `watershed coordinate`.
pub fn run(arguments: &CoordinateArguments, session: &mut Session) -> Result<Exit, Error> {
    let names = arguments.program.names();
    let (limits, prices, faults) = parse_options(arguments)?;
    let budget = session.budget(&limits);

    let resolve_options =
        resolve::ResolveOptions { faults, ..session.resolve_options(&arguments.program) };
    let (read, trees) = read_trees(&arguments.program.inputs(), &resolve_options);
    let model = session.accept(LoadedProgram::closed(read)?)?.into_runnable_model()?;
    let Model { sources, program, analysis } = &model;
    let aims = parse_aims(&arguments.aim, program)?;

    let options = limits.search_options();
    let mut progress = session.progress();
    let answered = if arguments.full {
        // Check only the original program here. The full rewrite follows below.
        coordinate::check_without_plan(program, analysis, &budget, options, &mut progress)
    } else {
        let criteria = coordinate::PlanCriteria { prices, wanted: &aims };
        coordinate::coordinate(program, analysis, &trees, criteria, &budget, options, &mut progress)
    };
    let answered = answered.map_err(|error| Error::failing_rule(sources, program, &error))?;

    let needs_coordination = !matches!(answered.outcome, PlanResult::Unneeded);
    let full = if arguments.full || (needs_coordination && budget.check().is_ok()) {
        coordinate::check_full_rewrite(program, analysis, &trees, &budget, options, &mut progress)
    } else {
        None
    };
    // This removes the progress line before anything else is printed.
    drop(progress);
    if arguments.full && full.is_none() {
        let message = "the program has no stratified model, so there is no rewrite P(S)";
        let help = "without `--full`, `coordinate` also tries other coordination";
        return Err(Diagnostic::new(codes::NO_STRATIFIED_MODEL, message).help(help).into());
    }

    let shell_words = arguments.program.shell_words();
    let unchanged = uncoordinated_text(&arguments.program, &model, &trees, &answered);
    let mut case = CoordinateCase {
        files: &names,
        shell_words: &shell_words,
        sources,
        program,
        class: analysis.classification.class,
        prices,
        answered: &answered,
        full: full.as_ref(),
        robustness: coordinate::PlanRobustness::default(),
        wants_full: arguments.full,
        unchanged: &unchanged,
    };
    if let Some(chosen) = case.chosen() {
        case.robustness = coordinate::check_robustness(program, &chosen.trial, &budget, options);
    }
    Ok(conclude(arguments, &CoordinateReport { case, analysis }, session))
}

/// Warns if the plan costs fault tolerance, writes the coordinated program, and prints the answer.
fn conclude(
    arguments: &CoordinateArguments,
    answer: &CoordinateReport<'_>,
    session: &mut Session,
) -> Exit {
    if let Some(loss) = coordinate::answer::loss_warning(&answer.case) {
        let warning = Diagnostic::new(codes::PLAN_LOSES_TOLERANCE, loss)
            .help("`--omissions 1` looks for a plan that survives it");
        session.report_without_span(&[warning]);
    }
    // With `--format html`, the output file gets the web page instead, in `print_answer`.
    if arguments.format != Format::Html
        && let Some(path) = &arguments.output_file
        && let Some(text) = answer.case.text()
    {
        session.write_file(path, text);
    }
    session.print_answer(answer)
}

/// Returns the original program as a single text. If possible, that is the user's file as it is.
fn uncoordinated_text(
    options: &ProgramOptions,
    model: &Model,
    trees: &[Ast],
    answered: &CoordinateAnswer,
) -> String {
    let overrides_declarations = options.reading.nodes.is_some()
        || options.compare.is_some()
        || !options.reading.constants.is_empty();
    let texts: Vec<&String> = model.sources.files().map(|(_, file)| &file.text).collect();
    match texts[..] {
        [text] if !overrides_declarations => text.clone(),
        _ => rewrite(&model.program, trees, &answered.channels, &CoordinationPlan::Nothing).text,
    }
}

/// Parses the options. The error names all that are invalid.
fn parse_options(
    arguments: &CoordinateArguments,
) -> Result<(CheckerLimits, Prices, resolve::FaultOptions), Error> {
    let mut errors = Vec::new();
    let limits = arguments.limits.parse(&mut errors);

    let mut prices = Prices::default();
    if let Some(path) = &arguments.prices {
        match read_prices(path) {
            Ok(custom) => prices = custom,
            Err(error) => errors.push(*error),
        }
    }
    let faults = match arguments.faults.limits() {
        Ok(faults) => faults,
        Err(fault_errors) => {
            errors.extend(fault_errors);
            resolve::FaultOptions::default()
        }
    };
    arguments.program.reading.reject_replaced_facts("coordinate", &mut errors);

    Error::if_any(errors)?;
    Ok((limits, prices, faults))
}

/// Returns the facts after `--aim` in their canonical spelling, so that they can be compared as
/// text.
fn parse_aims(texts: &[String], program: &Program) -> Result<Vec<String>, Error> {
    let mut aims = Vec::new();
    for text in texts {
        let aim = parse_fact(program, "--aim", text, None)?;
        aims.push(program.show_fact(aim.node, &aim.fact));
    }
    Ok(aims)
}

struct CoordinateReport<'a> {
    case: CoordinateCase<'a>,
    /// The analysis of the original program.
    analysis: &'a Analysis,
}

impl CoordinateReport<'_> {
    /// Returns whether a signal ended the check of the original program, the search for a plan, or
    /// the check of the full rewrite.
    fn is_interrupted(&self) -> bool {
        let CoordinateCase { answered, full, .. } = self.case;
        let bound_of_full = full.and_then(|full| full.trial.failure.as_ref()?.bound());
        answered.before.basis == Basis::Bound(Bound::Interrupt)
            || matches!(answered.outcome, PlanResult::NotFound(Some(Bound::Interrupt)))
            || bound_of_full == Some(Bound::Interrupt)
    }
}

impl CommandAnswer for CoordinateReport<'_> {
    fn exit(&self) -> Exit {
        match self.case.verdict() {
            CoordinateVerdict::Found | CoordinateVerdict::Unneeded => Exit::Yes,
            _ if self.is_interrupted() => Exit::Interrupted,
            _ => Exit::Inconclusive,
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        view::document(&self.case, Some(self.analysis))
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        CoordinateObject::new(&self.case, diagnostics, statistics)
    }

    fn headline(&self) -> Headline {
        view::headline(&self.case)
    }

    fn text(&self, _: &Session) -> Option<String> {
        Some(view::program(&self.case))
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.case.answered.before.known.statistics
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(self.case.sources)
    }
}

fn read_prices(path: &Path) -> Result<Prices, Box<Diagnostic>> {
    let (_, text) = read_text(&SourceInput::Path(path.to_path_buf()))?;
    toml::from_str(&text).map_err(|error| {
        let message = format!("`{}`: {}", path.display(), error.message());
        let help =
            "give whole numbers for any of `messages`, `rounds` and `waits`, such as `rounds = 10`";
        Box::new(Diagnostic::new(codes::BAD_PRICES, message).help(help))
    })
}
