//! `watershed run --semantics stratified`: the stratified model of a program in DedalusS (semantics §4).
//!
//! The model is not a run: it has no steps, and the outcome of a fair run may differ from it.

use crate::commands::Exit;
use crate::commands::check::runtime_error_code;
use crate::commands::run::Arguments;
use crate::session::options::Format;
use crate::session::{Loaded, Session, json_text};
use analysis::{Class, Reason, ReasonKind};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{LocatedFact, Program, RuleId};
use questions::answer::RunObject;
use questions::sarif;
use questions::view;
use questions::view::advice;
use questions::view::runs::{Requested, document};
use report::document::{Headline, Row};
use report::style::Tone;
use report::terminal;
use report::words::shown;
use semantics::budget::{Bound, Budget};
use semantics::eval::{EvalError, RuntimeError};
use std::collections::BTreeSet;
use verify::datalog_model::stratified_model;

/// Runs `watershed run --semantics stratified`.
pub fn run(arguments: &Arguments, loaded: &Loaded, budget: &Budget, session: &mut Session) -> Exit {
    let format = arguments.page.plain();
    let model = match stratified_model(&loaded.program, budget) {
        None => {
            let against = loaded.analysis.classification.against(Class::DedalusS);
            // A column that merges is no obstacle.
            let findings: Vec<Diagnostic> =
                against.filter(|reason| reason.kind != ReasonKind::Merges).map(outside).collect();
            session.report(&loaded.sources, &findings);
            return session.refuse("run", arguments.program.names(), format);
        }
        Some(Err(error)) => match (error.bound(), error) {
            (None, EvalError::RuntimeError { rule, error }) => {
                let finding = failing(&loaded.program, rule, error);
                session.report(&loaded.sources, &[finding]);
                return session.refuse("run", arguments.program.names(), format);
            }
            (bound, _) => Err(bound.unwrap_or(Bound::Facts)),
        },
        Some(Ok(model)) => Ok(model),
    };
    if let Some(property) = loaded.program.properties.first() {
        let message = "the stratified model is not a run, so the properties of the program are not checked";
        let finding = Diagnostic::at(codes::PROPERTIES_UNCHECKED, property.span, message, "not checked");
        session.report(&loaded.sources, &[finding.help("`watershed check` checks them")]);
    }
    print(arguments, loaded, model, session)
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

fn print(
    arguments: &Arguments,
    loaded: &Loaded,
    model: Result<BTreeSet<LocatedFact>, Bound>,
    session: &mut Session,
) -> Exit {
    let program = &loaded.program;
    let (exit, verdict, basis) = match &model {
        Ok(_) => (Exit::Yes, "ended", "evaluated".to_string()),
        Err(Bound::Interrupt) => (Exit::Interrupted, "inconclusive", "bound:interrupt".to_string()),
        Err(bound) => (Exit::Inconclusive, "inconclusive", format!("bound:{bound}")),
    };
    let (tone, how) = match &model {
        Ok(_) => (Tone::Good, "the stratified model; the outcome of a fair run may differ from it".to_string()),
        Err(bound) => (Tone::Open, format!("no stratified model, because {}", advice::meaning(*bound))),
    };
    let first_line = Headline::new(verdict, tone, how);
    let headline = terminal::headline(&first_line, session.style());
    if let Some(drawn) = arguments.page.drawn(program, &[]) {
        return arguments.page.show_drawn(drawn, &headline, exit, session);
    }
    let text = match arguments.page.plain() {
        Format::Json => json_text(&RunObject {
            ultimate_model: model.ok().map(|model| shown(program, &model)),
            ..super::object(arguments, loaded, verdict, basis, session)
        }),
        Format::Sarif => {
            json_text(&sarif::log(&session.diagnostics, model.err().map(sarif::of_bound).into_iter().collect()))
        }
        Format::Text => {
            let outcome = |model: &BTreeSet<LocatedFact>| view::facts(shown(program, model), "in the stratified model");
            let rows: Vec<Row> = model.iter().map(|model| Row::new("outcome", outcome(model))).collect();
            let requested = Requested {
                headline: first_line,
                runs: Vec::new(),
                rows: rows.into_iter().chain(view::network(program)).collect(),
                commands: Vec::new(),
                program,
                sources: &loaded.sources,
                analysis: &loaded.analysis,
            };
            let page = &arguments.page;
            let document = document(&requested, page.is_page());
            page.write(document, "run --semantics stratified", &arguments.program.names(), &loaded.sources, session)
        }
    };
    arguments.page.deliver(&text, &headline, exit, session)
}
