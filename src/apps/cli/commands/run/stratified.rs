//! `watershed run --semantics stratified`: the stratified model of a program in DedalusS (semantics
//! §4).
//!
//! The model is not a run: it has no steps, and the outcome of a fair run may differ from it.

use crate::commands::Exit;
use crate::commands::run::RunArguments;
use crate::session::Session;
use crate::session::format::Format;
use classifier::{Class, Exclusion, ExclusionKind};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::unsupported;
use dedalus::source::SourceMap;
use questions::error::rule_failure;
use questions::json::{RunObject, Statistics};
use questions::keywords::RunVerdict;
use questions::report::Answer;
use questions::view::advice;
use questions::view::runs::{RequestedRuns, document};
use questions::{Error, view};
use render::document::{Document, Headline, LabeledRow};
use render::style::Tone;
use render::words::show_facts;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use verify::datalog_model::stratified_model;
use verify::read::AnalyzedProgram;

/// Adds an error for the options and the formats that make sense only for a run.
pub(super) fn reject_schedule_options(
    arguments: &RunArguments,
    format: Format,
    errors: &mut Vec<Diagnostic>,
) {
    if arguments.fifo || arguments.seed.is_some() {
        let message =
            "`--semantics stratified` has no schedule, so it does not accept `--seed` and `--fifo`";
        errors.push(Diagnostic::new(codes::USAGE, message).help("remove these options"));
    }
    if matches!(format, Format::Runs(_)) {
        let message =
            "`--semantics stratified` has no schedule, so there is no run to write in this format";
        let help = "choose the format `text`, `json` or `html`";
        errors.push(Diagnostic::new(codes::USAGE, message).help(help));
    }
}

/// Runs `watershed run --semantics stratified`.
pub(super) fn run(
    arguments: &RunArguments,
    budget: &Budget,
    session: &mut Session,
) -> Result<Exit, Error> {
    session.unsupported = Some(&unsupported::STRATIFIED);
    let model = &session.load_instance(&arguments.program)?;

    let Some(evaluation) = stratified_model(&model.program, budget) else {
        let reasons = model.analysis.classification.against(Class::DedalusS);
        // A column that merges is outside DedalusS too, but does not prevent a stratified model.
        let errors: Vec<Diagnostic> = reasons
            .filter(|reason| reason.kind != ExclusionKind::Merges)
            .map(not_in_dedalus_s)
            .collect();
        return Err(Error::new(&model.sources, errors));
    };
    let outcome = match evaluation {
        Ok(facts) => Ok(show_facts(&model.program, &facts)),
        Err(failure @ EvalError::RuntimeError { rule, error }) if failure.bound().is_none() => {
            let span = model.program.rules[rule].span;
            let diagnostic = rule_failure(error, Some(span), "in the stratified model");
            return Err(Error::new(&model.sources, [diagnostic]));
        }
        Err(limit) => Err(limit.bound().expect("all other errors are limits")),
    };

    Ok(session.print_answer(&StratifiedAnswer { arguments, model, outcome }))
}

fn not_in_dedalus_s(reason: &Exclusion) -> Diagnostic {
    let message = format!(
        "{}, so the program is not in DedalusS and has no stratified model",
        reason.message
    );
    let remedy = reason.remedy.as_deref().unwrap_or("run the program without `--semantics`");
    Diagnostic::at(codes::OUTSIDE_DEDALUS_S, reason.span, message, "").help(remedy)
}

struct StratifiedAnswer<'a> {
    arguments: &'a RunArguments,
    model: &'a AnalyzedProgram,
    /// The facts of the stratified model, or the limit that ended its evaluation.
    outcome: Result<Vec<String>, Bound>,
}

impl Answer for StratifiedAnswer<'_> {
    type Details = RunObject;

    fn exit(&self) -> Exit {
        match self.outcome {
            Ok(_) => Exit::Yes,
            Err(bound) => Exit::at_limit(bound),
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let AnalyzedProgram { sources, program, analysis } = self.model;
        let headline = match self.outcome {
            Ok(_) if !program.properties.is_empty() => Headline::new(
                RunVerdict::Ended,
                Tone::Good,
                "the stratified model, which is not a run and says nothing about the properties",
            ),
            Ok(_) => Headline::new(
                RunVerdict::Ended,
                Tone::Good,
                "the stratified model; the outcome of a fair run may differ from it",
            ),
            Err(bound) => Headline::new(
                RunVerdict::Inconclusive,
                Tone::Open,
                format!("no stratified model, because {}", advice::meaning(bound)),
            ),
        };

        let mut rows = Vec::new();
        if let Ok(facts) = &self.outcome {
            rows.push(LabeledRow::new(
                "outcome",
                view::facts(facts.clone(), "in the stratified model"),
            ));
        }
        rows.extend(view::network(program));

        document(&RequestedRuns {
            headline,
            runs: Vec::new(),
            rows,
            commands: Vec::new(),
            sources,
            analysis,
        })
    }

    fn details(&self) -> RunObject {
        let (verdict, basis) = match self.outcome {
            Ok(_) => (RunVerdict::Ended, "evaluated".to_string()),
            Err(bound) => (RunVerdict::Inconclusive, format!("bound:{bound}")),
        };
        let ultimate_model = self.outcome.clone().ok();
        RunObject {
            ultimate_model,
            ..super::base_object(self.arguments, self.model, verdict, basis)
        }
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.model.sources)
    }
}
