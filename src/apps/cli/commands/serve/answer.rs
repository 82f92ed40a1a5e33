//! Answers one request from the web page of `watershed serve`. A verdict takes the same path as in
//! `watershed check`.

use crate::commands::{Exit, check};
use crate::session::{Session, format, json_text};
use clap::Parser;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::program::PropertyKind;
use dedalus::schedule::Schedule;
use itertools::Itertools;
use questions::Error;
use questions::check::{CheckCase, view};
use questions::json::Statistics;
use render::document::Document;
use render::style::Style;
use render::style::Tone;
use render::trace::{chain_lines, claim_lines};
use semantics::budget::Budget;
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;
use syntax::load::SourceInput;
use verify::valuations::SearchedCases;
use web::walk::{WalkRequest, walk};
use witness::trace::{ShownSteps, Trace};

/// The options of `check` that a request can have. None of them names a file or raises a limit.
const ALLOWED_OPTIONS: [&str; 13] = [
    "const",
    "nodes",
    "instance",
    "compare",
    "drift",
    "faulty",
    "network",
    "delivery",
    "valuation",
    "omissions",
    "crashes",
    "restarts",
    "duplications",
];

/// The maximum number of facts in each list of the summary.
const MAX_LISTED_FACTS: usize = 8;

#[derive(Deserialize)]
struct PageRequest {
    /// The names and texts of the files. The first file can include the others.
    files: Vec<(String, String)>,
    /// The names of the files that follow the first on the command line.
    #[serde(default)]
    following: Vec<String>,
    /// The value of `const` has one constant in each line.
    options: BTreeMap<String, String>,
    /// The run to show. Without it, the request is for the verdict.
    walk: Option<WalkRequest>,
}

#[derive(Parser)]
struct CheckCommandLine {
    #[command(flatten)]
    arguments: check::CheckArguments,
}

/// Reads a request from standard input, and prints the answer. `budget` was made from
/// `limit_options`.
pub(crate) fn run(limit_options: &[String], budget: &Budget, session: &mut Session) -> Exit {
    match respond(limit_options, budget, session) {
        Ok(Exit::Invalid) => {}
        Ok(exit) => return exit,
        Err(error) => session.report_error(&error),
    }
    session
        .print_json(&json!({ "diagnostics": session.diagnostics(), "view": null }), Exit::Invalid)
}

fn respond(
    limit_options: &[String],
    budget: &Budget,
    session: &mut Session,
) -> Result<Exit, Error> {
    let ParsedRequest { arguments, title, question } =
        read_request(limit_options).map_err(|reason| {
            Diagnostic::new(codes::BAD_REQUEST, format!("invalid request: {reason}"))
        })?;
    session.request.title = title;

    let PageQuestion::Walk(run) = question else {
        session.request.files = arguments.program.names();
        session.request.format = format::Format::Html;
        return check::run(&arguments, session);
    };

    let options = arguments.question.faults.apply(&arguments.program)?;
    let model = session.load_instance(&options)?;
    let view = walk(&model.program, &model.sources, &run, budget);
    let response = json!({ "diagnostics": session.diagnostics(), "view": view });
    Ok(session.print_json(&response, Exit::Yes))
}

/// A [`PageRequest`], translated into a command line of `check`.
struct ParsedRequest {
    arguments: check::CheckArguments,
    /// The command line as a user would type it, for the header of the report.
    title: String,
    question: PageQuestion,
}

enum PageQuestion {
    Verdict,
    /// Show this run.
    Walk(WalkRequest),
}

/// Reads a request from standard input. The error says why it is invalid.
fn read_request(limit_options: &[String]) -> Result<ParsedRequest, String> {
    let request: PageRequest =
        serde_json::from_reader(std::io::stdin().lock()).map_err(|error| error.to_string())?;
    let mut files = request.files.into_iter();
    let (name, text) = files.next().ok_or("there is no program")?;

    let mut words = vec!["check".to_string(), "--format=html".to_string()];
    words.extend_from_slice(limit_options);
    let names = [std::slice::from_ref(&name), &request.following].concat();
    let mut title = format!("check {}", names.iter().map(|name| escape::shell(name)).join(" "));
    for (option, value) in &request.options {
        if !ALLOWED_OPTIONS.contains(&option.as_str()) {
            return Err(format!("the page has no option `{option}`"));
        }
        let values = if option == "const" { value.lines().collect() } else { vec![value.as_str()] };
        for value in values.into_iter().filter(|value| !value.trim().is_empty()) {
            words.push(format!("--{option}={value}"));
            title.push_str(&format!(" --{option} {}", escape::shell(value)));
        }
    }
    words.push("--".to_string());
    words.extend(names);

    let CheckCommandLine { mut arguments } =
        CheckCommandLine::try_parse_from(words).map_err(|error| error.kind().to_string())?;
    arguments.program.reading.served = Some(SourceInput::Isolated {
        name,
        text,
        others: files.collect(),
        following: request.following,
    });
    arguments.question.is_served = true;
    let question = request.walk.map_or(PageQuestion::Verdict, PageQuestion::Walk);
    Ok(ParsedRequest { arguments, title, question })
}

/// Returns the JSON response to a request for the verdict. `report` is the web page of `check`.
pub(crate) fn verdict_response(
    case: &CheckCase<'_>,
    statistics: &Statistics,
    report: &str,
    session: &Session,
) -> String {
    let trace = questions::view::runs::case_traces(case)
        .first()
        .map(|subject| subject.trace(ShownSteps::Relevant));
    let runs = loadable_runs(case);
    let document = view::document(case, statistics);
    let headline = format!("{}: {}", document.headline.verdict, document.headline.meaning);
    let tone = match document.headline.tone {
        Tone::Good => "good",
        Tone::Bad => "bad",
        _ => "open",
    };

    let verdict = json!({
        "headline": escape::line(&headline),
        "tone": tone,
        "explanation": trace.as_ref().map(explanation),
        "summary": summary(&document),
        "statistics": document.statistics,
        "runs": runs,
        "valuation": case.valuations.and_then(SearchedCases::valuation),
        "report": report,
    });
    json_text(&json!({ "diagnostics": session.diagnostics(), "verdict": verdict }))
}

/// Returns the runs that the page offers to load: those for properties, or else the two runs of a
/// divergence.
fn loadable_runs(case: &CheckCase<'_>) -> Vec<serde_json::Value> {
    let button = |label: &str, schedule: &Schedule, steps_taken: Option<usize>| {
        let schedule = schedule.show(case.program);
        json!({ "label": label, "schedule": schedule, "at": steps_taken })
    };

    let mut buttons = Vec::new();
    for run in case.answer.property_runs() {
        let verb = if run.property.kind == PropertyKind::Reachable { "shows" } else { "violates" };
        let label =
            format!("Load the run that {verb} `{}`", case.program.show_property(&run.property));
        buttons.push(button(&label, &run.schedule, None));
    }

    if buttons.is_empty()
        && let Some(divergence) = &case.answer.witness
    {
        // Each run opens just after the step in which the two part ways.
        let steps_taken = divergence.decision.map(|decision| decision.step + 1);
        for (index, label) in ["Load run A", "Load run B"].into_iter().enumerate() {
            buttons.push(button(label, &divergence.schedules[index], steps_taken));
        }
    }
    buttons
}

/// Returns the claim of a counterexample and its chain, as lines for a monospace font.
fn explanation(trace: &Trace) -> String {
    let unwrapped = usize::MAX / 2;
    let style = Style { width: unwrapped, color: false };
    let mut lines = claim_lines(trace, unwrapped);
    lines.extend(trace.chain.iter().flat_map(|chain| chain_lines(chain, style)));
    Vec::from_iter(lines.iter().map(|line| escape::line(line))).join("\n")
}

/// Returns the sentences that qualify the headline.
fn summary(document: &Document<'_>) -> Vec<String> {
    let sentences = document.summary.iter().map(|sentence| sentence.plain(MAX_LISTED_FACTS));
    sentences.map(|sentence| escape::line(&sentence)).collect()
}
