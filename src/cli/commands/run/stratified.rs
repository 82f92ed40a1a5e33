//! `watershed run --semantics stratified`: the stratified model of a program in DedalusS (semantics §4).
//!
//! The model is not a run: it has no steps, and the outcome of a fair run may differ from it.

use crate::commands::Exit;
use crate::commands::check::runtime_error_code;
use crate::commands::run::Arguments;
use crate::session::answer::Answer;
use crate::session::{Loaded, Session};
use analysis::{Class, Reason, ReasonKind};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, RuleId};
use dedalus::source::SourceMap;
use questions::answer::RunObject;
use questions::answer::{DiagnosticObject, Statistics};
use questions::view;
use questions::view::advice;
use questions::view::runs::{Requested, document};
use report::document::Document;
use report::document::{Headline, Row};
use report::style::Tone;
use report::words::shown;
use semantics::budget::{Bound, Budget};
use semantics::eval::{EvalError, RuntimeError};
use serde::Serialize;
use verify::datalog_model::stratified_model;

/// Runs `watershed run --semantics stratified`.
pub fn run(arguments: &Arguments, loaded: &Loaded, budget: &Budget, session: &mut Session) -> Option<Exit> {
    let model = match stratified_model(&loaded.program, budget) {
        None => {
            let against = loaded.analysis.classification.against(Class::DedalusS);
            // A column that merges is no obstacle.
            let findings: Vec<Diagnostic> =
                against.filter(|reason| reason.kind != ReasonKind::Merges).map(outside).collect();
            session.report(&loaded.sources, &findings);
            return None;
        }
        Some(Err(error)) => match (error.bound(), error) {
            (None, EvalError::RuntimeError { rule, error }) => {
                let finding = failing(&loaded.program, rule, error);
                session.report(&loaded.sources, &[finding]);
                return None;
            }
            (bound, _) => Err(bound.unwrap_or(Bound::Facts)),
        },
        Some(Ok(model)) => Ok(shown(&loaded.program, &model)),
    };
    if let Some(property) = loaded.program.properties.first() {
        let message = "the stratified model is not a run, so the properties of the program are not checked";
        let finding = Diagnostic::at(codes::PROPERTIES_UNCHECKED, property.span, message, "not checked");
        session.report(&loaded.sources, &[finding.help("`watershed check` checks them")]);
    }
    session.request.title = "run --semantics stratified".to_string();
    Some(session.answer(&Evaluated { arguments, loaded, model }))
}

fn outside(reason: &Reason) -> Diagnostic {
    let message = format!("{}, so the program is not in DedalusS and has no stratified model", reason.message);
    Diagnostic::at(codes::OUTSIDE_DEDALUS_S, reason.span, message, "").help(reason.remedy.clone())
}

fn failing(program: &Program, rule: RuleId, error: RuntimeError) -> Diagnostic {
    let span = program.rules[rule.0 as usize].span;
    let message = format!("a rule {error} in the stratified model");
    Diagnostic::at(runtime_error_code(error), span, message, error.to_string())
}

struct Evaluated<'a> {
    arguments: &'a Arguments,
    loaded: &'a Loaded,
    /// The facts of the stratified model.
    model: Result<Vec<String>, Bound>,
}

impl Answer for Evaluated<'_> {
    fn exit(&self) -> Exit {
        self.model.as_ref().map_or_else(|&bound| Exit::at(bound), |_| Exit::Yes)
    }

    fn document(&self, _: &Statistics, is_page: bool) -> Document<'_> {
        let Loaded { sources, program, analysis } = self.loaded;
        let headline = match self.model {
            Ok(_) => {
                Headline::new("ended", Tone::Good, "the stratified model; the outcome of a fair run may differ from it")
            }
            Err(bound) => Headline::new(
                "inconclusive",
                Tone::Open,
                format!("no stratified model, because {}", advice::meaning(bound)),
            ),
        };
        let outcome =
            self.model.iter().map(|facts| Row::new("outcome", view::facts(facts.clone(), "in the stratified model")));
        let rows = outcome.chain(view::network(program)).collect();
        document(
            &Requested { headline, runs: Vec::new(), rows, commands: Vec::new(), program, sources, analysis },
            is_page,
        )
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        let verdict = match self.model {
            Ok(_) => ("ended", "evaluated".to_string()),
            Err(bound) => ("inconclusive", format!("bound:{bound}")),
        };
        let ultimate_model = self.model.clone().ok();
        RunObject { ultimate_model, ..super::object(self.arguments, self.loaded, verdict, diagnostics, statistics) }
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.loaded.sources)
    }
}
