//! Answers one request from the web page of `watershed serve`. A verdict takes the same path as in
//! `watershed check`.

use crate::commands::check;
use crate::invocation::Invocation;
use clap::Parser;
use itertools::Itertools;
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;
use watershed::commands::check::Check;
use watershed::page::{PageVerdict, WalkRequest};
use watershed::session::Format;
use watershed::settings::SourceInput;
use watershed::syntax::diagnostic::Diagnostic;
use watershed::syntax::escape;
use watershed::{Error, Exit, codes};

/// The options of `check` that a request can have. None of them names a file or raises a limit.
const ALLOWED_OPTIONS: [&str; 14] = [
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
    "disconnects",
];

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

/// Reads a request from standard input, and prints the answer.
pub(crate) fn run(limit_options: &[String], invocation: &mut Invocation) -> Exit {
    let result = respond(limit_options, invocation);
    let session = &invocation.session;
    match result {
        Ok(Exit::Invalid) => {}
        Ok(exit) => return exit,
        Err(error) => session.report_error(&error),
    }
    session
        .print_json(&json!({ "diagnostics": session.diagnostics(), "view": null }), Exit::Invalid)
}

fn respond(limit_options: &[String], invocation: &mut Invocation) -> Result<Exit, Error> {
    let ParsedRequest { mut arguments, title, question } =
        read_request(limit_options).map_err(|reason| {
            Diagnostic::new(codes::BAD_REQUEST, format!("invalid request: {reason}"))
        })?;
    let sizes = match question {
        PageQuestion::Verdict => check::take_ranges(&mut arguments.program.reading.constants)?,
        PageQuestion::Walk(_) => Vec::new(),
    };
    let (check, settings) = arguments.question.read(&arguments.program, invocation)?;

    let request = &mut invocation.session.request;
    request.title = title;
    let PageQuestion::Walk(run) = question else {
        request.files = settings.names();
        request.format = Format::Html;
        return invocation.ask(PageVerdict(Check { sizes, ..check }), settings);
    };

    let session = &invocation.session;
    let view = run.answer(&settings, session)?;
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
    let question = request.walk.map_or(PageQuestion::Verdict, PageQuestion::Walk);
    Ok(ParsedRequest { arguments, title, question })
}
