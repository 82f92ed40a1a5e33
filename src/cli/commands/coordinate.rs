//! `watershed coordinate`: the cheapest coordination that makes a program confluent.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::Answer;
use crate::session::format::Format;
use crate::session::options::{FaultOptions, LimitOptions, ProgramOptions};
use analysis::Analysis;
use blazes::coordinate;
use blazes::coordinate::answer::CoordinateCase;
use blazes::coordinate::json::CoordinateObject;
use blazes::coordinate::rewrite::{Plan, rewrite};
use blazes::coordinate::{PlanResult, Prices, view};
use blazes::keywords::CoordinateVerdict;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, resolve, unsupported};
use dedalus::schedule::parse::parse_fact;
use dedalus::source::SourceMap;
use dedalus::syntax::load::{Input, read_text};
use report::document::{Document, Headline};
use semantics::budget::Bound;
use serde::Serialize;
use std::path::{Path, PathBuf};
use verify::Basis;
use verify::read::{Model, read_trees};
use verify::statistics::SearchStatistics;
use watershed::Error;
use watershed::json::{DiagnosticObject, Statistics};
use watershed::limits::Limits;
use watershed::load::Subject;

/// The arguments of `watershed coordinate`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed coordinate program.ded\n  \
    watershed coordinate --aim 'total(#r, 10)' program.ded\n  \
    watershed coordinate -o coordinated.ded program.ded")]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::among([Format::Html]))]
    format: Format,
    #[command(flatten)]
    faults: FaultOptions,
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
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let names = arguments.program.names();
    let (limits, prices, faults) = parsed(arguments)?;
    let budget = session.budget(&limits);
    session.gap = Some(&unsupported::COORDINATE);
    let resolving = resolve::Options { faults, ..session.resolving(&arguments.program) };
    let (read, trees) = read_trees(&arguments.program.inputs(), &resolving);
    let Model { sources, program, analysis } =
        session.accept(Subject::closed(read)?)?.runnable()?;
    let wanted = aims(arguments, &program)?;
    let options = limits.instance();
    let mut watch = session.progress();
    let answered = if arguments.full {
        coordinate::as_it_is(&program, &analysis, &budget, options, &mut watch)
    } else {
        coordinate::coordinate(
            &program,
            &analysis,
            &trees,
            (prices, &wanted),
            &budget,
            options,
            &mut watch,
        )
    };
    let full = match &answered {
        Ok(answered)
            if arguments.full
                || (!matches!(answered.outcome, PlanResult::Unneeded)
                    && budget.check().is_ok()) =>
        {
            coordinate::full(&program, &analysis, &trees, &budget, options, &mut watch)
        }
        _ => None,
    };
    drop(watch);
    let answered = answered.map_err(|error| Error::failing_rule(&sources, &program, &error))?;
    if arguments.full && full.is_none() {
        let message = "the program has no stratified model, so there is no rewrite P(S)";
        let finding = Diagnostic::new(codes::NO_STRATIFIED_MODEL, message);
        return Err(finding
            .help("without `--full`, `coordinate` also tries other coordination")
            .into());
    }
    let shell_words = arguments.program.shell_words();
    let is_replaced =
        arguments.program.reading.nodes.is_some() || arguments.program.compare.is_some();
    let unchanged = match &sources.files().map(|(_, file)| &file.text).collect::<Vec<_>>()[..] {
        [only] if !is_replaced => (*only).clone(),
        _ => rewrite(&program, &trees, &answered.channels, &Plan::Nothing).text,
    };
    let mut case = CoordinateCase {
        files: &names,
        shell_words: &shell_words,
        sources: &sources,
        program: &program,
        class: analysis.classification.class,
        prices,
        answered: &answered,
        full: full.as_ref(),
        limits: coordinate::Limits::default(),
        wants_full: arguments.full,
        unchanged: &unchanged,
    };
    case.limits = case
        .chosen()
        .map(|chosen| coordinate::limits(&program, &chosen.trial, &budget, options))
        .unwrap_or_default();
    if let Some(loss) = coordinate::answer::loss(&case) {
        let warning = Diagnostic::new(codes::PLAN_LOSES_TOLERANCE, loss);
        session.report_without_span(&[
            warning.help("`--omissions 1` looks for a plan that survives it")
        ]);
    }
    let file = arguments.output_file.as_ref().filter(|_| arguments.format != Format::Html);
    if let Some((path, text)) = file.zip(case.text()) {
        session.write_file(path, text);
    }
    Ok(session.answer(&Coordinated(case, &analysis)))
}

/// Parses the options. The error names all that are invalid.
fn parsed(arguments: &Arguments) -> Result<(Limits, Prices, resolve::Faults), Error> {
    let mut wrong = Vec::new();
    let limits = arguments.limits.parse(&mut wrong);
    let prices = arguments
        .prices
        .as_ref()
        .and_then(|path| read_prices(path).map_err(|error| wrong.push(*error)).ok());
    let faults = arguments.faults.limits().map_err(|more| wrong.extend(more)).unwrap_or_default();
    let reading = &arguments.program.reading;
    if reading.instance.is_some() || reading.valuation.is_some() {
        let message = "`coordinate` does not accept `--instance` and `--valuation`, because it rewrites the files";
        wrong.push(
            Diagnostic::new(codes::USAGE, message)
                .help("write the facts into a file of the program"),
        );
    }
    Error::if_any(wrong)?;
    Ok((limits, prices.unwrap_or_default(), faults))
}

/// Returns the facts after `--aim`, as answers write them.
fn aims(arguments: &Arguments, program: &Program) -> Result<Vec<String>, Error> {
    let shown = |text| {
        parse_fact(program, "--aim", text, None)
            .map(|fact| program.show_fact(fact.node, &fact.fact))
    };
    arguments.aim.iter().map(|text| Ok(shown(text)?)).collect()
}

/// The answer, and the analysis of the original program.
struct Coordinated<'a>(CoordinateCase<'a>, &'a Analysis);

impl Answer for Coordinated<'_> {
    fn exit(&self) -> Exit {
        let (case, interrupt) = (&self.0, Some(Bound::Interrupt));
        let is_interrupted = matches!(case.answered.outcome, PlanResult::NotFound(bound) if bound == interrupt)
            || case.full.and_then(|full| full.trial.failure.as_ref()?.bound()) == interrupt
            || case.answered.before.basis == Basis::Bound(Bound::Interrupt);
        match case.verdict() {
            CoordinateVerdict::Found | CoordinateVerdict::Unneeded => Exit::Yes,
            _ if is_interrupted => Exit::Interrupted,
            _ => Exit::Inconclusive,
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        view::document(&self.0, Some(self.1))
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        CoordinateObject::new(&self.0, diagnostics, statistics)
    }

    fn headline(&self) -> Headline {
        view::headline(&self.0)
    }

    fn text(&self, _: &Session) -> Option<String> {
        Some(view::program(&self.0))
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.0.answered.before.known.statistics
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(self.0.sources)
    }
}

fn read_prices(path: &Path) -> Result<Prices, Box<Diagnostic>> {
    let wrong = |why: String| {
        Box::new(Diagnostic::new(codes::BAD_PRICES, format!("`{}`: {why}", path.display())).help(
            "give whole numbers for any of `messages`, `rounds` and `waits`, such as `rounds = 10`",
        ))
    };
    let (_, text) = read_text(&Input::Path(path.to_path_buf()))?;
    toml::from_str(&text).map_err(|error| wrong(error.message().to_string()))
}
