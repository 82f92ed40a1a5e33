//! Answers one request of the page. A verdict takes the same path as in `watershed check`.

use crate::commands::{Exit, check};
use crate::session::{Session, format, json_text};
use clap::Parser;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::program::PropertyKind;
use dedalus::schedule::Schedule;
use dedalus::syntax::load::Input;
use report::style::Tone;
use semantics::budget::Budget;
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;
use verify::valuations::Searched;
use watershed::Error;
use watershed::check::{Case, view};
use watershed::json::Statistics;
use web::walk::{Walk, walk};

/// The options of `check` that a request can have. None of them names a file or raises a limit.
const OPTIONS: [&str; 7] =
    ["network", "delivery", "valuation", "omissions", "crashes", "restarts", "duplications"];

#[derive(Deserialize)]
struct Request {
    /// The names and texts of the files. The first file can include the others.
    files: Vec<(String, String)>,
    options: BTreeMap<String, String>,
    /// The run to show. Without it, the request is for the verdict.
    walk: Option<Walk>,
}

#[derive(Parser)]
struct Check {
    #[command(flatten)]
    arguments: check::Arguments,
}

/// Reads a request from standard input, and prints the answer. `limits` are the options that
/// `budget` was made from.
pub fn run(limits: &[String], budget: &Budget, session: &mut Session) -> Exit {
    match respond(limits, budget, session) {
        Ok(Exit::Wrong) => {}
        Ok(exit) => return exit,
        Err(error) => session.report_error(&error),
    }
    session.print_json(&json!({ "diagnostics": session.diagnostics(), "view": null }), Exit::Wrong)
}

fn respond(limits: &[String], budget: &Budget, session: &mut Session) -> Result<Exit, Error> {
    let invalid =
        |reason| Diagnostic::new(codes::BAD_REQUEST, format!("invalid request: {reason}"));
    let (arguments, request) = read(limits, &mut session.request.title).map_err(invalid)?;
    let Some(request) = request else {
        session.request.files = arguments.program.names();
        session.request.format = format::Format::Html;
        return check::run(&arguments, session);
    };
    let model = session.load_instance(&arguments.question.faults.apply(&arguments.program)?)?;
    let view = walk(&model.program, &model.sources, &request, budget);
    Ok(session
        .print_json(&json!({ "diagnostics": session.diagnostics(), "view": view }), Exit::Yes))
}

/// Reads a request, and returns its program and options as arguments of `check`. `title` gets them
/// as a command line.
fn read(limits: &[String], title: &mut String) -> Result<(check::Arguments, Option<Walk>), String> {
    let request: Request =
        serde_json::from_reader(std::io::stdin().lock()).map_err(|error| error.to_string())?;
    let mut files = request.files.into_iter();
    let (name, text) = files.next().ok_or("there is no program")?;
    let mut words = [&["check".to_string(), "--format=html".to_string()], limits].concat();
    *title = format!("check {}", escape::shell(&name));
    for (option, value) in &request.options {
        if !OPTIONS.contains(&option.as_str()) {
            return Err(format!("the page has no option `{option}`"));
        }
        words.push(format!("--{option}={value}"));
        title.push_str(&format!(" --{option} {}", escape::shell(value)));
    }
    words.extend(["--".to_string(), name.clone()]);
    let Check { mut arguments } =
        Check::try_parse_from(words).map_err(|error| error.kind().to_string())?;
    arguments.program.reading.served =
        Some(Input::Isolated { name, text, others: files.collect() });
    arguments.question.is_served = true;
    Ok((arguments, request.walk))
}

/// Returns the answer to a request for the verdict. `report` is the web page of `check`.
pub fn verdict(
    case: &Case<'_>,
    statistics: &Statistics,
    report: &str,
    session: &Session,
) -> String {
    let run = |label: String, schedule: &Schedule, at: Option<usize>| json!({ "label": label, "schedule": schedule.show(case.program), "at": at });
    let trace = watershed::view::runs::of_case(case).first().map(|subject| subject.trace(false));
    let mut runs = Vec::new();
    for found in case.answer.property_runs() {
        let verb =
            if found.property.kind == PropertyKind::Reachable { "shows" } else { "violates" };
        let label =
            format!("Load the run that {verb} `{}`", case.program.show_property(&found.property));
        runs.push(run(label, &found.schedule, None));
    }
    if let Some([first, second]) = case.answer.witness.as_ref().map(|witness| &witness.schedules)
        && runs.is_empty()
    {
        let [one, other] = [0, 1].map(|run| Some(trace.as_ref()?.parting?[run] + 1));
        runs.extend([
            run("Load run A".to_string(), first, one),
            run("Load run B".to_string(), second, other),
        ]);
    }
    let document = view::document(case, statistics);
    let claim = trace
        .iter()
        .flat_map(|trace| [&trace.conditions, &trace.race])
        .filter(|parts| !parts.is_empty());
    let rule = trace.iter().flat_map(|trace| &trace.rule).map(|rule| rule.text.clone());
    let summary = rule
        .chain(claim.map(|parts| parts.join("; ")))
        .chain(document.summary.iter().map(|sentence| sentence.plain(8)));
    let verdict = json!({
        "headline": escape::line(&format!("{}: {}", document.headline.verdict, document.headline.meaning)),
        "tone": match document.headline.tone {
            Tone::Good => "good",
            Tone::Bad => "bad",
            _ => "open",
        },
        "summary": summary.map(|sentence| escape::line(&sentence)).collect::<Vec<_>>(),
        "statistics": document.statistics,
        "runs": runs,
        "valuation": case.valuations.and_then(Searched::valuation),
        "report": report,
    });
    json_text(&json!({ "diagnostics": session.diagnostics(), "verdict": verdict }))
}
