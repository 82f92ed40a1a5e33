//! The answer of `coordinate`: a document, and the program with the document as comments above it.

use crate::coordinate::answer::{
    CoordinateCase, aim, in_full, loss, measured, model, named, note, price, rechecked,
};
use crate::coordinate::{Coordinated, PlanResult};
use analysis::Analysis;
use dedalus::schedule::Schedule;
use report::document::{Block, Document, Headline, Part, Row, Shown, Text};
use report::style::{Style, Tone};
use report::terminal;
use report::words::shown;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use watershed::view;
use watershed::view::{advice, runs};

/// Returns the first line of the answer.
pub fn headline(case: &CoordinateCase<'_>) -> Headline {
    let verdict = case.verdict();
    let (tone, meaning) = match (case.chosen(), &case.answered.outcome) {
        (Some(chosen), _) => {
            (Tone::Good, named(case.program, &case.answered.channels, &chosen.plan))
        }
        (None, PlanResult::Unneeded) if !case.wants_full => (
            Tone::Good,
            format!("the program is already confluent ({})", case.answered.before.basis),
        ),
        (None, outcome) => {
            let meaning = match (case.full.filter(|_| case.wants_full), outcome) {
                (Some(full), _) => {
                    format!("the full rewrite is not known to work: {}", rechecked(&full.trial))
                }
                (None, PlanResult::NotFound(Some(bound))) => {
                    format!(
                        "no plan is known to work, and some were not decided, because {}",
                        advice::meaning(*bound)
                    )
                }
                _ => "none of the known plans makes the program confluent with an intended outcome"
                    .to_string(),
            };
            (Tone::Open, meaning)
        }
    };
    Headline::new(verdict, tone, meaning)
}

/// Returns the program that the answer recommends, with the answer as comments above it.
pub fn program(case: &CoordinateCase<'_>) -> String {
    let style = Style { color: false, width: 117 };
    let mut text = String::new();
    for line in terminal::print(&document(case, None), style, false).lines() {
        let _ = writeln!(text, "{}", format!("// {line}").trim_end());
    }
    if let Some(program) = case.text() {
        let _ = write!(text, "\n{program}");
    }
    text
}

/// Returns the answer. `analysis` adds the program
/// with its points of order.
pub fn document<'a>(case: &'a CoordinateCase<'a>, analysis: Option<&'a Analysis>) -> Document<'a> {
    let mut parts = vec![view::rows("answer", rows(case))];
    if let Some(chosen) = case.chosen() {
        parts.push(plan(case, chosen));
    }
    parts.extend(rejected(case));
    parts.extend(before(case));
    if let Some(analysis) = analysis {
        let points = analysis.points_of_order.iter().map(|point| point.span).collect();
        parts.push(
            Part::new("program", vec![Block::Program(case.sources, points)]).shown(Shown::OnPage),
        );
    }
    if let Some(chosen) = case.chosen() {
        let written = Block::Marked(&chosen.trial.text, new_lines(case, &chosen.trial.text));
        let note = Block::Text("The plan adds the lines marked +.".into());
        let part = Part::new("new program", vec![note, written]);
        parts.push(part.heading("The program with the plan").shown(Shown::OnPage));
    }
    Document { headline: headline(case), parts, ..Document::default() }
}

fn rows(case: &CoordinateCase<'_>) -> Vec<Row> {
    let answered = case.answered;
    let before = format!("{}; a run takes {}", case.before().name(), measured(answered.measured));
    let mut rows = vec![Row::new("before", before)];
    let contested = shown(case.program, &answered.before.known.contested);
    if !contested.is_empty() {
        rows.push(Row::new("contested", Text::facts(contested)));
    }
    rows.extend(aim(case).map(|aim| Row::new("aim", aim)));
    if let Some(chosen) = case.chosen() {
        let trial = &chosen.trial;
        rows.push(Row::new(
            "after",
            format!("{}; a run takes {}", rechecked(trial), measured(trial.measured)),
        ));
        let scope = if case.limits.is_proved {
            "any number of nodes and any input (proved)"
        } else {
            "this network and these facts"
        };
        rows.push(Row::new("holds for", scope));
        let properties: Vec<String> =
            case.program.properties.iter().map(|one| case.program.show_property(one)).collect();
        rows.extend((!properties.is_empty()).then(|| Row::new("satisfies", properties.join(", "))));
        rows.extend(case.program.faults.allow_any().then(|| {
            Row::new("faults", format!("at most {}", view::fault_limits(&case.program.faults)))
        }));
        rows.extend(loss(case).map(|loss| {
            Row::new(
                "warning",
                format!("{loss}; `--omissions 1` looks for a plan that survives it"),
            )
        }));
        rows.extend(trial.model.as_ref().map(|outcome| Row::new("outcome", model(outcome))));
        rows.push(Row::new(
            "price",
            format!("{}, an estimate of what the plan adds", price(chosen.price, case.prices)),
        ));
        rows.push(Row::new("new rules", trial.rules_added.to_string()));
        rows.extend(note(case).map(|note| Row::new("note", note)));
        for &relation in &trial.silenced {
            let name = &case.program.relation(relation).name;
            rows.push(Row::new(
                "note",
                format!(
                    "no message of `{name}` is sent any more: the plan decides what is absent before the first step"
                ),
            ));
        }
    }
    if let Some(full) = case.full.filter(|_| !case.wants_full) {
        rows.push(Row::new("full P(S)", in_full(case, full)));
    }
    rows
}

fn plan<'a>(case: &CoordinateCase<'_>, chosen: &Coordinated) -> Part<'a> {
    let measure = |measure: crate::coordinate::answer::Measure| {
        let span = case.program.rules[measure.rule.0 as usize].span;
        Text::place(case.sources, span).and(format!(": {}", measure.what))
    };
    let measures = case.measures(&chosen.plan).into_iter().map(measure).collect();
    Part::new("plan", vec![Block::List(measures)]).heading("Plan")
}

fn rejected<'a>(case: &CoordinateCase<'_>) -> Option<Part<'a>> {
    let mut seen = std::collections::BTreeSet::new();
    let items: Vec<Text> = case
        .rejected()
        .map(|attempt| {
            let plan = named(case.program, &case.answered.channels, &attempt.plan);
            let failure = attempt.failure.as_ref().map(ToString::to_string).unwrap_or_default();
            format!("{}: {plan}: {failure}", attempt.price.total(case.prices))
        })
        .filter(|line| seen.insert(line.clone()))
        .map(Text::from)
        .collect();
    let heading = "Cheaper plans that do not make the program confluent, or are not known to";
    (!items.is_empty() && !case.wants_full)
        .then(|| Part::new("cheaper plans", vec![Block::List(items)]).heading(heading))
}

/// Returns the two runs of the program without the plan.
fn before<'a>(case: &'a CoordinateCase<'a>) -> Vec<Part<'a>> {
    let Some(witness) = &case.answered.before.witness else { return Vec::new() };
    let schedules =
        witness.schedules.each_ref().map(|schedule: &Schedule| schedule.show(case.program));
    let fact = case.program.show_fact(witness.fact.node, &witness.fact.fact);
    let runs = ["becomes permanently true", "does not"].iter().zip(&schedules);
    let items = runs.map(|(ends, schedule)| format!("{fact} {ends}: {schedule}").into()).collect();
    let heading = "Two runs of the program without the plan";
    let text =
        Part::new("runs", vec![Block::List(items)]).heading(heading).shown(Shown::InTerminal);
    let pictures = Block::Trace(witness::trace::Subject::new(
        case.program,
        case.sources,
        runs::of_witness(case.program, witness),
    ));
    let commands = Block::Commands(view::replays(case.shell_words, Some("check"), &schedules));
    vec![text, Part::new("runs", vec![pictures, commands]).heading(heading).shown(Shown::OnPage)]
}

/// Returns the numbers of the lines that the original program does not have, counted from 1.
fn new_lines(case: &CoordinateCase<'_>, text: &str) -> Vec<usize> {
    let mut left: BTreeMap<&str, usize> = BTreeMap::new();
    for line in case.sources.files().flat_map(|(_, file)| file.text.lines()) {
        *left.entry(line.trim()).or_default() += 1;
    }
    let is_new = |line: &str| match left.get_mut(line.trim()) {
        _ if line.trim().is_empty() => false,
        Some(count) if *count > 0 => {
            *count -= 1;
            false
        }
        _ => true,
    };
    let lines: Vec<bool> = text.lines().map(is_new).collect();
    (1..).zip(lines).filter_map(|(number, is_new)| is_new.then_some(number)).collect()
}
