//! `faults` with `pre` and `post`: lineage-driven fault injection in rounds, as in Molly.
//!
//! [`ldfi`] searches for lost messages and crashes after which a tuple of `pre` is missing from
//! `post`. *EOT* is the last round, and messages can be lost only before round *EFF*.

pub use ldfi::json::FaultsObject;

use super::{Answered, Command};
use crate::codes;
use crate::session::{Format, Session};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Fact, Program, Spelling};
use dedalus::schedule::parse::parse_global_fact;
use dedalus::source::SourceMap;
use explorer::reduction::Reductions;
use ldfi::diagnostics;
use ldfi::json::why::WhyObject;
use ldfi::keywords::RoundsRun;
use ldfi::view::{FactExplanation, FaultsCase};
use ldfi::why::why;
use ldfi::{
    CrashMode, FaultSet, FaultsAnswer, FaultsQuestion, LdfiVerdict, MAX_LINEAGE_RUNS,
    Specification, Sweep, VerdictRule, investigate, sweep, view,
};
use model::Model;
use questions::error::no_nodes;
use questions::json::Statistics;
use questions::load::LoadedProgram;
use questions::report::{Answer, Exit};
use questions::{Error, Settings};
use render::document::Document;
use render::formats::DrawableRuns;
use semantics::budget::Budget;
use syntax::ast::{Declaration, ItemKind, Shorthand, all_items};
use syntax::load::pin_sources;
use verify::read::AnalyzedProgram;
use verify::statistics::SearchStatistics;

const DEFAULT_EOT: u64 = 3;
const DEFAULT_EFF: u64 = 2;
const DEFAULT_SWEEP_EOT: u64 = 10;

/// Injects faults into synchronous rounds. The settings say how many nodes can crash.
#[derive(Debug, Clone, Default)]
pub struct Rounds {
    /// The number of rounds. The default is 3, or 10 for a sweep.
    pub eot: Option<usize>,
    /// The round from which no message is lost. The default is 2, or the last one for a sweep.
    pub eff: Option<usize>,
    /// Whether a crashed node takes no further step, instead of only losing what it sends.
    pub crash_stops: bool,
    /// Whether a counterexample must lose a `post` tuple that the run without faults has.
    pub compares_with_baseline: bool,
    /// Whether to increase the rounds and the faults until there is a counterexample.
    pub sweep: bool,
    /// Whether to find all minimal counterexamples.
    pub all: bool,
    /// The fact whose presence or absence in the outcome to explain.
    pub why: Option<String>,
}

impl Command for Rounds {
    type Details = FaultsObject;

    fn name(&self) -> &'static str {
        "faults"
    }

    fn run(self, mut settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        let limits = settings.limits.clone();
        let mut errors = inapplicable_options(&settings);
        let crashes = std::mem::take(&mut settings.options.faults).crashes as usize;
        let specification = specification(&self, crashes, &mut errors);
        Error::if_any(errors)?;

        // A sweep also tries runs that end early.
        let shortest =
            if self.sweep { Specification { eot: 1, ..specification } } else { specification };
        let model = load(settings, &shortest, session)?;
        let AnalyzedProgram { sources, program, .. } = &model;
        let mut fact_to_explain = match &self.why {
            Some(text) => Some(parse_global_fact(program, "--why", text)?),
            None => None,
        };

        let max_counterexamples = if self.all { limits.search_options().max_models } else { 1 };
        let question = FaultsQuestion {
            specification,
            rule: if self.compares_with_baseline {
                VerdictRule::Baseline
            } else {
                VerdictRule::Invariant
            },
            max_counterexamples,
            max_lineage_runs: MAX_LINEAGE_RUNS,
        };
        let runtime_error = |failure: &ldfi::FailedRun| {
            Error::new(sources, [diagnostics::runtime_error(program, failure)])
        };
        let (question, mut answer, sweep) = if self.sweep {
            let sweep =
                sweep(program, &question, budget).map_err(|failure| runtime_error(&failure))?;
            (sweep.question, sweep.answer.clone(), Some(sweep))
        } else {
            let answer = investigate(program, &question, budget)
                .map_err(|failure| runtime_error(&failure))?;
            (question, answer, None)
        };

        let skipped = ldfi::skipped_goals(program, sources);
        if answer.verdict == LdfiVerdict::Certified && !skipped.is_empty() {
            return Err(Error::new(sources, skipped));
        }
        answer.assess_coverage(&model, budget);

        // A web page explains a counterexample even without `--why`.
        if fact_to_explain.is_none() && session.request.format == Format::Html {
            fact_to_explain = first_lost_fact(&answer);
        }
        let why = fact_to_explain
            .and_then(|fact| explain(program, &question, &answer, fact, budget, session));
        let warning = diagnostics::check_failure_free_run(program, &answer);
        session.report_without_span(warning.as_slice());

        let AnalyzedProgram { sources, program, .. } = model;
        let answer = FaultsReport {
            files: session.request.files.clone(),
            sources,
            program,
            question,
            answer,
            sweep,
            why,
        };
        Ok(session.conclude(&answer))
    }
}

/// Returns whether `faults` should run a program in rounds. This reads its files, and keeps their
/// texts in `settings`.
///
/// # Errors
/// Fails if a file cannot be read.
pub fn asks_for_rounds(settings: &mut Settings) -> Result<bool, Error> {
    let loaded = syntax::load::load(&settings.inputs);
    if loaded.has_unreadable_file() {
        return Err((loaded.sources, loaded.diagnostics).into());
    }
    pin_sources(&mut settings.inputs, &loaded.sources);
    Ok(selects_specification(settings)
        && is_written_for_rounds(&Model::resolve(&loaded, &settings.options)))
}

/// Returns whether the goal of `pre` and `post` is asked for, if the program has it.
fn selects_specification(settings: &Settings) -> bool {
    settings.properties.is_empty() || settings.properties.iter().any(|it| names_specification(it))
}

/// A program with only one of `pre` and `post` has probably misspelled the other, unless it has
/// goals of its own.
fn is_written_for_rounds(model: &Model) -> bool {
    let [has_pre, has_post] = ["pre", "post"].map(|name| model.has_relation(name));
    let has_goals = all_items(&model.parsed).any(|item| match &item.kind {
        ItemKind::Declaration(
            Declaration::Output(_)
            | Declaration::Outcomes(_)
            | Declaration::Property(..)
            | Declaration::Converge(..),
        ) => true,
        ItemKind::Rule(rule) => matches!(rule.shorthand, Some(Shorthand::Property(_))),
        _ => false,
    });
    if has_goals { has_pre && has_post } else { has_pre || has_post }
}

/// Returns an error for each option that has a meaning only without rounds.
fn inapplicable_options(settings: &Settings) -> Vec<Diagnostic> {
    let faults = &settings.options.faults;
    let limits = &settings.limits;
    let options = [
        ("--omissions", faults.omissions > 0),
        ("--restarts", faults.restarts > 0),
        ("--duplications", faults.duplications > 0),
        ("--disconnects", faults.disconnects > 0),
        ("--faulty", faults.nodes.is_some()),
        ("--compare", settings.options.outputs.is_some()),
        ("--valuation", settings.valuation.is_some()),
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
    if !selects_specification(settings) {
        let message =
            "`--property` skips `pre` and `post`, but other options ask for synchronous rounds";
        let help = "add `--property post`, or leave out options for rounds such as `--eot`";
        errors.push(Diagnostic::new(codes::USAGE, message).help(help));
    }
    errors
}

/// Loads the program for synchronous rounds. If properties are selected, it keeps only those goals.
fn load(
    mut settings: Settings,
    specification: &Specification,
    session: &Session,
) -> Result<AnalyzedProgram, Error> {
    settings.options.synchronous = true;
    let selected = std::mem::take(&mut settings.properties);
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
fn names_specification(name: &str) -> bool {
    matches!(name, "pre" | "post")
}

/// Removes confluence and all other properties from the goals of a program.
fn keep_only_properties(program: &mut Program, names: &[String]) {
    let is_selected = |property: &&_| names.iter().any(|name| program.is_named(property, name));
    program.properties = program.properties.iter().filter(is_selected).copied().collect();
    program.outputs_declared = false;
}

/// Returns which faults may occur, and adds each mistake to `errors`.
fn specification(options: &Rounds, crashes: usize, errors: &mut Vec<Diagnostic>) -> Specification {
    let default_eot = if options.sweep { DEFAULT_SWEEP_EOT } else { DEFAULT_EOT };
    let eot = options.eot.map_or(default_eot, |eot| eot as u64);
    let default_eff = if options.sweep { eot } else { eot.min(DEFAULT_EFF) };
    let eff = options.eff.map_or(default_eff, |eff| eff as u64);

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

    let crash_mode = if options.crash_stops { CrashMode::Stops } else { CrashMode::LosesSends };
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
    session: &Session,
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
        session.report_without_span(&[Diagnostic::new(ldfi::codes::WHY_NOT, message).help(help)]);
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
