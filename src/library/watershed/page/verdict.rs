//! The verdict for the page of `serve`, which takes the same path as in `check`.

use crate::commands::check::Check;
use crate::commands::{Answered, Command};
use crate::session::{Budget, Conclusion, Session};
use dedalus::escape;
use dedalus::program::PropertyKind;
use dedalus::schedule::Schedule;
use questions::Settings;
use questions::check::CheckCase;
use questions::json::CheckObject;
use questions::report::Answer;
use render::document::Document;
use render::style::{Style, Tone};
use render::trace::{chain_lines, claim_lines};
use serde_json::json;
use verify::valuations::SearchedCases;
use witness::trace::{ShownSteps, Trace};

/// The maximum number of facts in each list of the summary.
const MAX_LISTED_FACTS: usize = 8;

/// Like [`Check`], but the host gets a JSON object with what the page shows. That contains the
/// answer in the requested format.
#[derive(Debug, Clone)]
pub struct PageVerdict(pub Check);

impl Command for PageVerdict {
    type Details = CheckObject;

    fn name(&self) -> &'static str {
        "check"
    }

    fn run(self, settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        self.0.run_until(respond, settings, budget, session)
    }
}

fn respond(case: &CheckCase<'_>, session: &Session) -> Conclusion<CheckObject> {
    let trace = questions::view::runs::case_traces(case)
        .first()
        .map(|subject| subject.trace(ShownSteps::Relevant));
    let runs = loadable_runs(case);
    let document = session.document(case);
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
        "report": session.render(case).ok(),
    });
    let response = json!({ "diagnostics": session.diagnostics(), "verdict": verdict });
    Conclusion { exit: session.print_json(&response, case.exit()), report: None }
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
