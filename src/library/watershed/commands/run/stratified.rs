//! `run --semantics stratified`: the stratified model of a program in DedalusS (semantics
//! §4).
//!
//! The model is not a run: it has no steps, and the outcome of a fair run may differ from it.

use crate::codes;
use crate::commands::{Answered, Command};
use crate::session::Session;
use classifier::{Class, Exclusion, ExclusionKind};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::unsupported;
use dedalus::source::SourceMap;
use questions::error::rule_failure;
use questions::json::{RunObject, Statistics};
use questions::keywords::{RunSemantics, RunVerdict};
use questions::report::{Answer, Exit};
use questions::view::advice;
use questions::view::runs::{RequestedRuns, document};
use questions::{Error, Settings, view};
use render::document::{Document, Headline, LabeledRow};
use render::style::Tone;
use render::words::show_facts;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use verify::datalog_model::stratified_model;
use verify::read::AnalyzedProgram;

/// Computes the stratified model, which does not depend on a schedule. Only programs in DedalusS
/// have one.
#[derive(Debug, Clone, Copy, Default)]
pub struct Stratified;

impl Command for Stratified {
    type Details = RunObject;

    fn name(&self) -> &'static str {
        "run"
    }

    fn run(self, mut settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        settings.options.gap = Some(&unsupported::STRATIFIED);
        let model = &session.load_instance(&settings)?;

        let Some(evaluation) = stratified_model(&model.program, budget) else {
            let reasons = model.analysis.classification.against(Class::DedalusS);
            // A column that merges is outside DedalusS too, but allows a stratified model.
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

        Ok(session.conclude(&StratifiedAnswer { files: &session.request.files, model, outcome }))
    }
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
    files: &'a [String],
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
            ..super::base_object(self.files, RunSemantics::Stratified, self.model, verdict, basis)
        }
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.model.sources)
    }
}
