//! `watershed run --semantics stratified`: the stratified model of a program in DedalusS (semantics
//! §4).
//!
//! The model is not a run: it has no steps, and the outcome of a fair run may differ from it.

use crate::commands::Exit;
use crate::commands::run::Arguments;
use crate::session::Session;
use crate::session::answer::Answer;
use analysis::{Class, Reason, ReasonKind};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::SourceMap;
use report::document::{Document, Headline, Row};
use report::style::Tone;
use report::words::shown;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use serde::Serialize;
use verify::datalog_model::stratified_model;
use verify::read::Model;
use watershed::error::rule_failure;
use watershed::json::{DiagnosticObject, RunObject, Statistics};
use watershed::keywords::RunVerdict;
use watershed::view::advice;
use watershed::view::runs::{Requested, document};
use watershed::{Error, view};

/// Runs `watershed run --semantics stratified`.
pub fn run(
    arguments: &Arguments,
    model: &Model,
    budget: &Budget,
    session: &mut Session,
) -> Result<Exit, Error> {
    let outcome = match stratified_model(&model.program, budget) {
        None => {
            let against = model.analysis.classification.against(Class::DedalusS);
            // A column that merges is no obstacle.
            let findings: Vec<Diagnostic> =
                against.filter(|reason| reason.kind != ReasonKind::Merges).map(outside).collect();
            return Err(Error::new(&model.sources, findings));
        }
        Some(Err(error)) => match (error.bound(), error) {
            (None, EvalError::RuntimeError { rule, error }) => {
                let span = model.program.rules[rule.0 as usize].span;
                return Err(Error::new(
                    &model.sources,
                    [rule_failure(error, Some(span), "in the stratified model")],
                ));
            }
            (bound, _) => Err(bound.unwrap_or(Bound::Facts)),
        },
        Some(Ok(facts)) => Ok(shown(&model.program, &facts)),
    };
    if let Some(property) = model.program.properties.first() {
        let message =
            "the stratified model is not a run, so the properties of the program are not checked";
        let finding =
            Diagnostic::at(codes::PROPERTIES_UNCHECKED, property.span, message, "not checked");
        session.report(&model.sources, &[finding.help("`watershed check` checks them")]);
    }

    Ok(session.answer(&Evaluated { arguments, model, outcome }))
}

fn outside(reason: &Reason) -> Diagnostic {
    let message = format!(
        "{}, so the program is not in DedalusS and has no stratified model",
        reason.message
    );
    Diagnostic::at(codes::OUTSIDE_DEDALUS_S, reason.span, message, "").help(reason.remedy.clone())
}

struct Evaluated<'a> {
    arguments: &'a Arguments,
    model: &'a Model,
    /// The facts of the stratified model.
    outcome: Result<Vec<String>, Bound>,
}

impl Answer for Evaluated<'_> {
    fn exit(&self) -> Exit {
        self.outcome.as_ref().map_or_else(|&bound| Exit::at(bound), |_| Exit::Yes)
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let Model { sources, program, analysis } = self.model;
        let headline = match self.outcome {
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
        let outcome = self.outcome.iter().map(|facts| {
            Row::new("outcome", view::facts(facts.clone(), "in the stratified model"))
        });
        let rows = outcome.chain(view::network(program)).collect();
        document(&Requested {
            headline,
            runs: Vec::new(),
            rows,
            commands: Vec::new(),
            sources,
            analysis,
        })
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        let verdict = match self.outcome {
            Ok(_) => (RunVerdict::Ended, "evaluated".to_string()),
            Err(bound) => (RunVerdict::Inconclusive, format!("bound:{bound}")),
        };
        let ultimate_model = self.outcome.clone().ok();
        RunObject {
            ultimate_model,
            ..super::object(self.arguments, self.model, verdict, diagnostics, statistics)
        }
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.model.sources)
    }
}
