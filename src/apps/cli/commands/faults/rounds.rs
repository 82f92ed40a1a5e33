//! `faults` with `pre` and `post`: lineage-driven fault injection in rounds, as in Molly.
//!
//! [`ldfi`] searches for lost messages and crashes after which a tuple of `pre` is missing from
//! `post`. *EOT* is the last round, and messages can be lost only before round *EFF*.

use super::{FaultsArguments, diagnostics};
use crate::commands::Exit;
use crate::session::Session;
use crate::session::format::Format;
use crate::session::quantity;
use clap::ValueEnum;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, Program, Spelling};
use dedalus::schedule::parse::parse_global_fact;
use dedalus::source::SourceMap;
use explorer::reduction::Reductions;
use ldfi::json::FaultsObject;
use ldfi::json::why::WhyObject;
use ldfi::keywords::RoundsRun;
use ldfi::view::{FactExplanation, FaultsCase};
use ldfi::why::why;
use ldfi::{
    CrashMode, FaultSet, FaultsAnswer, FaultsQuestion, LdfiVerdict, MAX_LINEAGE_RUNS,
    Specification, Sweep, VerdictRule, investigate, sweep, view,
};
use questions::error::no_nodes;
use questions::json::Statistics;
use questions::load::LoadedProgram;
use questions::report::Answer;
use questions::{Error, Settings};
use render::document::Document;
use render::formats::DrawableRuns;
use semantics::budget::Budget;
use verify::read::AnalyzedProgram;
use verify::statistics::SearchStatistics;

const DEFAULT_EOT: u64 = 3;
const DEFAULT_EFF: u64 = 2;
const DEFAULT_SWEEP_EOT: u64 = 10;

/// The options that only rounds have.
#[derive(Debug, Default, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Rounds (for programs with `pre` and `post`)")]
pub(super) struct RoundOptions {
    /// Number of rounds (EOT, end of time). The specification is checked in the last round
    /// [default: 3; 10 with `--sweep`]
    #[arg(long, alias = "EOT", value_name = "N", value_parser = quantity::count)]
    eot: Option<usize>,
    /// Lose only messages that are sent before this round (EFF, end of finite failures) [default:
    /// 2; EOT - 1 with `--sweep`]
    #[arg(long, alias = "EFF", value_name = "N", value_parser = quantity::count)]
    eff: Option<usize>,
    /// Choose what a crashed node stops doing [default: sends]
    #[arg(long = "crash-effect", value_enum, value_name = "EFFECT")]
    crash: Option<CrashEffect>,
    /// Condition under which a run is a counterexample [default: invariant]
    #[arg(long, value_enum)]
    verdict: Option<VerdictOption>,
    /// Increase the rounds and losses until there is a counterexample: EOT from 1 to `--eot`, and
    /// for each EOT the EFF from 0 to EOT - 1 or `--eff`. No node crashes unless you add
    /// `--crashes N`, which tries 0 to N crashes for each EFF
    #[arg(long)]
    sweep: bool,
    /// Find all minimal counterexamples
    #[arg(long, alias = "find-all-counterexamples")]
    all: bool,
    /// Explain why this fact is in the outcome or not, in a counterexample that loses it, or else
    /// in the run without faults
    #[arg(long, value_name = "FACT")]
    why: Option<String>,
}

/// The effect of a crash (`--crash-effect`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum CrashEffect {
    /// The node keeps computing, but its messages to other nodes are lost
    Sends,
    /// The node takes no further step
    Stop,
}

/// The condition under which a run is a counterexample (`--verdict`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum VerdictOption {
    /// A `pre` tuple has no equal `post` tuple
    Invariant,
    /// A `post` tuple of the run without faults is missing, although its `pre` tuple holds
    Baseline,
}

/// Injects faults into the rounds of the program that `settings` name.
pub(super) fn run(
    arguments: &FaultsArguments,
    settings: Settings,
    budget: &Budget,
    session: &mut Session,
) -> Result<Exit, Error> {
    let names = arguments.program.names();
    let limits = settings.limits.clone();
    let mut errors = inapplicable_options(arguments, &settings);
    let specification = parse_specification(arguments, &mut errors);
    Error::if_any(errors)?;

    // A sweep also tries runs that end early.
    let shortest = if arguments.rounds.sweep {
        Specification { eot: 1, ..specification }
    } else {
        specification
    };
    let model = load(settings, &arguments.property, &shortest, session)?;
    let AnalyzedProgram { sources, program, .. } = &model;
    let mut fact_to_explain = match &arguments.rounds.why {
        Some(text) => Some(parse_global_fact(program, "--why", text)?),
        None => None,
    };

    let rule = match arguments.rounds.verdict {
        None | Some(VerdictOption::Invariant) => VerdictRule::Invariant,
        Some(VerdictOption::Baseline) => VerdictRule::Baseline,
    };
    let max_counterexamples =
        if arguments.rounds.all { limits.search_options().max_models } else { 1 };
    let question = FaultsQuestion {
        specification,
        rule,
        max_counterexamples,
        max_lineage_runs: MAX_LINEAGE_RUNS,
    };
    let runtime_error = |failure: &ldfi::FailedRun| {
        Error::new(sources, [diagnostics::runtime_error(program, failure)])
    };
    let (question, mut answer, sweep) = if arguments.rounds.sweep {
        let sweep = sweep(program, &question, budget).map_err(|failure| runtime_error(&failure))?;
        (sweep.question, sweep.answer.clone(), Some(sweep))
    } else {
        let answer =
            investigate(program, &question, budget).map_err(|failure| runtime_error(&failure))?;
        (question, answer, None)
    };

    let skipped = ldfi::skipped_goals(program, sources);
    if answer.verdict == LdfiVerdict::Certified && !skipped.is_empty() {
        return Err(Error::new(sources, skipped));
    }
    answer.assess_coverage(&model, budget);

    // A web page explains a counterexample even without `--why`.
    if fact_to_explain.is_none() && arguments.page.format == Format::Html {
        fact_to_explain = first_lost_fact(&answer);
    }
    let why = fact_to_explain
        .and_then(|fact| explain(program, &question, &answer, fact, budget, session));
    let warning = diagnostics::check_failure_free_run(program, &answer);
    session.report_without_span(warning.as_slice());

    let AnalyzedProgram { sources, program, .. } = model;
    let answer = FaultsReport { files: names, sources, program, question, answer, sweep, why };
    Ok(session.print_answer(&answer))
}

/// Returns an error for each option that has a meaning only without rounds.
fn inapplicable_options(arguments: &FaultsArguments, settings: &Settings) -> Vec<Diagnostic> {
    let FaultsArguments { faults, program, .. } = arguments;
    let limits = &settings.limits;
    let options = [
        ("--omissions", faults.omissions.is_some()),
        ("--restarts", faults.restarts.is_some()),
        ("--duplications", faults.duplications.is_some()),
        ("--faulty", faults.faulty.is_some()),
        ("--compare", program.compare.is_some()),
        ("--valuation", program.reading.valuation.is_some()),
        ("--max-transitions", limits.max_transitions.is_some()),
        ("--max-cases", limits.max_cases.is_some()),
        ("--without` and `--no-reduction", limits.reductions != Reductions::ALL),
    ];

    let error = |(option, _)| {
        let message = format!("`faults` does not accept `{option}` for synchronous rounds");
        Diagnostic::new(codes::USAGE, message).help("remove it, or use `watershed check`")
    };
    let mut errors =
        Vec::from_iter(options.into_iter().filter(|&(_, is_given)| is_given).map(error));
    if !arguments.selects_specification() {
        let message =
            "`--property` skips `pre` and `post`, but other options ask for synchronous rounds";
        let help = "add `--property post`, or leave out options for rounds such as `--eot`";
        errors.push(Diagnostic::new(codes::USAGE, message).help(help));
    }
    errors
}

/// Loads the program for synchronous rounds. If `selected` has names, it keeps only those goals.
fn load(
    mut settings: Settings,
    selected: &[String],
    specification: &Specification,
    session: &mut Session,
) -> Result<AnalyzedProgram, Error> {
    settings.options.synchronous = true;
    let subject = LoadedProgram::closed(settings.read()?)?;
    let warnings = subject.warnings.clone();
    let mut model = session.accept(subject)?.model;

    let program = &mut model.program;
    if !selected.is_empty() {
        settings.properties =
            selected.iter().filter(|name| !names_specification(name)).cloned().collect();
        settings.check_property_names(program)?;
        keep_only_properties(program, &settings.properties);
    }

    let mut errors = Vec::new();
    if program.nodes.is_empty() {
        errors.push(no_nodes());
    }
    errors.extend(ldfi::refusals(program, specification));
    if settings.options.nodes.is_some() && program.spelling == Spelling::FirstColumn {
        errors.extend(diagnostics::misspelled_nodes(program, &warnings));
    }
    if errors.is_empty() { Ok(model) } else { Err(Error::new(&model.sources, errors)) }
}

/// Returns whether an argument of `--property` stands for the goal of `pre` and `post`.
pub(super) fn names_specification(name: &str) -> bool {
    matches!(name, "pre" | "post")
}

/// Removes confluence and all other properties from the goals of a program.
fn keep_only_properties(program: &mut Program, names: &[String]) {
    let is_selected = |property: &&_| names.iter().any(|name| program.is_named(property, name));
    program.properties = program.properties.iter().filter(is_selected).copied().collect();
    program.outputs_declared = false;
}

/// Parses the options that say which faults may occur, and adds each mistake to `errors`.
fn parse_specification(arguments: &FaultsArguments, errors: &mut Vec<Diagnostic>) -> Specification {
    let default_eot = if arguments.rounds.sweep { DEFAULT_SWEEP_EOT } else { DEFAULT_EOT };
    let eot = arguments.rounds.eot.map_or(default_eot, |eot| eot as u64);
    let default_eff = if arguments.rounds.sweep { eot } else { eot.min(DEFAULT_EFF) };
    let eff = arguments.rounds.eff.map_or(default_eff, |eff| eff as u64);
    let crashes = arguments.faults.crashes.unwrap_or(0);

    let help =
        "use at least one round, and an EFF that is at most EOT: `--eot 6 --eff 4 --crashes 1`";
    if eot == 0 {
        let message = "`--eot 0` allows no rounds";
        errors.push(Diagnostic::new(codes::FAULT_PARAMETERS, message).help(help));
    } else if eff > eot {
        let message = format!(
            "messages may be lost before round {eff} (`--eff`), \
             but the last round is {eot} (`--eot`)"
        );
        errors.push(Diagnostic::new(codes::FAULT_PARAMETERS, message).help(help));
    }

    let crash_mode = match arguments.rounds.crash {
        None | Some(CrashEffect::Sends) => CrashMode::LosesSends,
        Some(CrashEffect::Stop) => CrashMode::Stops,
    };
    Specification { eot, eff, crashes, crash_mode }
}

/// The result of a search or a sweep.
struct FaultsReport {
    files: Vec<String>,
    sources: SourceMap,
    program: Program,
    question: FaultsQuestion,
    answer: FaultsAnswer,
    sweep: Option<Sweep>,
    why: Option<FactExplanation>,
}

/// Explains a fact in a counterexample that loses it, or else in the failure-free run. Returns
/// `None` if there is no run or no time.
fn explain(
    program: &Program,
    question: &FaultsQuestion,
    answer: &FaultsAnswer,
    fact: Fact,
    budget: &Budget,
    session: &mut Session,
) -> Option<FactExplanation> {
    let failure_free = &answer.failure_free;
    if failure_free.rounds.is_empty() {
        return None;
    }

    let holds_without_faults = failure_free.outcome.contains(&fact);
    let is_post = Some(fact.relation) == answer.criteria.post;
    let counterexample = answer.counterexamples.iter().find(|candidate| {
        let is_missing_post = is_post && candidate.lost.contains(&fact.values);
        let disappears = holds_without_faults && !candidate.run.outcome.contains(&fact);
        !candidate.faults.is_empty() && (is_missing_post || disappears)
    });
    if counterexample.is_none() && !holds_without_faults {
        let name = program.show_global_fact(&fact);
        let message = format!("{name} is not in the outcome of the run without faults");
        let help = "the answer explains why no rule derives it without faults; it may \
                    need more rounds (`--eot`)";
        session.report_without_span(&[Diagnostic::new(codes::WHY_NOT, message).help(help)]);
    }

    let no_faults = FaultSet::none();
    let (run, execution, faults) = match counterexample {
        Some(counterexample) => {
            (RoundsRun::Counterexample, &counterexample.run, &counterexample.faults)
        }
        None => (RoundsRun::FailureFree, failure_free, &no_faults),
    };
    let why = why(program, &question.specification, execution, faults, &fact, budget).ok()?;
    Some(FactExplanation { fact: program.show_global_fact(&fact), run, why })
}

/// Returns the first `post` tuple that a counterexample loses.
fn first_lost_fact(answer: &FaultsAnswer) -> Option<Fact> {
    let values = answer.counterexamples.first()?.lost.first()?.clone();
    Some(Fact { relation: answer.criteria.post?, values })
}

impl Answer for FaultsReport {
    type Details = FaultsObject;

    fn exit(&self) -> Exit {
        match self.answer.verdict {
            LdfiVerdict::Certified => Exit::Yes,
            LdfiVerdict::Counterexample => Exit::No,
            LdfiVerdict::Inconclusive(bound) => Exit::at_limit(bound),
            LdfiVerdict::Vacuous(_) => Exit::Inconclusive,
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let FaultsReport { sources, program, question, answer, sweep, why, .. } = self;
        view::document(&FaultsCase {
            sources,
            program,
            question,
            answer,
            sweep: sweep.as_ref(),
            why: why.as_ref(),
        })
    }

    fn details(&self) -> FaultsObject {
        let FaultsReport { files, sources, program, question, answer, sweep, why } = self;
        let object = FaultsObject::new(program, files.clone(), question, answer);
        let why = why.as_ref().map(|FactExplanation { fact, run, why }| {
            WhyObject::new(program, sources, fact.clone(), *run, why)
        });
        FaultsObject { why, ..object.with_sweep(sweep.as_ref()) }
    }

    fn search_statistics(&self) -> SearchStatistics {
        let solver_calls = self.answer.statistics.solver_calls;
        SearchStatistics { solver_calls, ..SearchStatistics::default() }
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        let runs = view::runs(&self.program, &self.question, &self.answer);
        Some(DrawableRuns::Rounds(&self.program, runs))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.sources)
    }
}
