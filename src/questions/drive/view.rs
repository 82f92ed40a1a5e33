//! The answer of `drive` for people: the model's trace, with the real state beside the model's.

use super::execution::{MAX_ITERATIONS, NodeStates};
use super::failure::FailureKind;
use super::knowledge::Obstacle;
use super::question::{DriveCounts, DriveResult, RunSource, claimed_violations};
use super::shrinking::DrivenRun;
use crate::json::Statistics;
use crate::keywords::DriveVerdict;
use crate::view::{self, advice};
use dedalus::escape;
use dedalus::program::{Fact, Program, Property, RelationId};
use itertools::Itertools as _;
use report::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility, Text};
use report::style::Tone;
use report::words::{conjoined, counted, listed};
use semantics::facts::SortedFacts as _;
use std::collections::BTreeSet;
use witness::trace::{RecordedRun, TraceSubject};

/// The maximum number of rows, rules or goals in one list.
const MAX_LISTED: usize = 6;

/// A result with the command line that has led to it.
#[derive(Debug, Clone, Copy)]
pub struct DriveCase<'a> {
    /// The files of the program, as the user wrote them.
    pub files: &'a [String],
    /// The arguments that name the program and select its properties, quoted for a shell.
    pub shell_words: &'a [String],
    /// The adapter's command, quoted for a shell.
    pub adapter: &'a str,
    /// The file to which the failing run was saved.
    pub witness: Option<&'a str>,
    /// What the runs have shown.
    pub result: &'a DriveResult,
}

/// Returns the whole answer.
pub fn document<'a>(case: &DriveCase<'a>, statistics: &Statistics) -> Document<'a> {
    let result = case.result;
    let DriveResult { model, findings, .. } = result;
    let mut parts = Vec::from_iter(traces(result).into_iter().map(view::runs::part));
    for (letter, run) in ('A'..).zip(&findings.runs) {
        let heading = if findings.runs.len() > 1 {
            format!("Real state after run {letter}")
        } else if matches!(
            run.execution.failure_kind(),
            Some(FailureKind::Error | FailureKind::Hang | FailureKind::Value)
        ) {
            "Real state before the last step".to_string()
        } else {
            "Real state".to_string()
        };
        parts.extend(
            state_table(result, run)
                .map(|table| DocumentPart::new("real state", vec![table]).heading(heading)),
        );
    }
    if !findings.log.is_empty() {
        parts.push(
            DocumentPart::new("log", vec![Block::Code(findings.log.clone())])
                .heading("The adapter's log ends with"),
        );
    }
    parts.push(view::rows("answer", rows(result)));
    parts.push(
        DocumentPart::new("program", vec![Block::Program(&model.sources, Vec::new())])
            .with_visibility(PartVisibility::OnPage),
    );
    parts.push(view::next(Vec::from_iter(repeat_command(case)), &[]));

    let DriveCounts { runs, steps, .. } = findings.counts;
    Document {
        headline: headline(result),
        summary: summary(result).into_iter().map(Text::from).collect(),
        parts,
        statistics: format!(
            "{}, {}, {}",
            counted(runs as u64, "run"),
            counted(steps as u64, "step"),
            view::statistics(statistics, None)
        ),
    }
}

/// Returns the first line of the answer.
pub fn headline(result: &DriveResult) -> Headline {
    let DriveResult { model, findings, .. } = result;
    let program = &model.program;
    let runs = counted((findings.counts.runs - findings.counts.cut_runs) as u64, "run");
    let (tone, meaning) = if let Some(property) = result.violated_property() {
        (Tone::Bad, format!("the real system violates `{}`", program.show_property(&property)))
    } else if let Some(failure) = result.failure() {
        (Tone::Bad, failure.detail.clone())
    } else if let Some(fact) = &findings.contested {
        let fact = program.show_fact(fact.node, &fact.fact);
        (Tone::Bad, format!("the real system ends with {fact} in only one of two runs"))
    } else if let Some(bound) = findings.bound {
        (
            Tone::Open,
            format!("stopped after {runs} without a failure, because {}", advice::meaning(bound)),
        )
    } else {
        let meaning = match &result.source {
            RunSource::Given(claims)
                if claims.witness.is_some() || claimed_violations(claims).next().is_some() =>
            {
                "the real system follows the counterexample, but does not show its failure"
                    .to_string()
            }
            _ => match skipped(result).len() {
                0 if unseen(result).is_empty() => format!("the real system passed {runs}"),
                0 => format!("the real system passed {runs}, as far as its replies show"),
                count => format!(
                    "the real system passed {runs}, with {} skipped",
                    counted(count as u64, "goal")
                ),
            },
        };
        (Tone::Good, meaning)
    };
    Headline::new(result.verdict(), tone, meaning)
}

fn summary(result: &DriveResult) -> Vec<String> {
    let Some(failure) = result.failure() else { return Vec::new() };
    let mut sentences = Vec::new();
    match failure.kind {
        FailureKind::Violation(property) => {
            sentences.push(format!("The real system {}.", failure.detail));
            let comparison = if result.model_fails {
                "The model violates it too, and the explanations are about its trace."
            } else {
                "The trace shows the model, which does not violate it in this run."
            };
            sentences.push(comparison.to_string());
            if result.scope.knowledge(&result.model.program).reads_earlier_state(property.relation)
            {
                sentences.push(
                    "With an event, the property sees the state before that step.".to_string(),
                );
            }
        }
        FailureKind::FinalState(_) => sentences
            .push("The trace shows the model, which may be the one that is wrong.".to_string()),
        FailureKind::Value | FailureKind::FinalValue => sentences.push(
            "Values are integers, symbols that occur in \
            the model, tuples of two or more values, sets and maps."
                .to_string(),
        ),
        FailureKind::State(_) | FailureKind::Messages => {
            sentences.push(
                "This happens at the end of the trace, which shows the model. \
                Either of the two may be wrong."
                    .to_string(),
            );
        }
        FailureKind::Error | FailureKind::Hang => sentences
            .push("This happens at the end of the trace, which shows the model.".to_string()),
    }

    if !result.findings.runs[0].script.ends_at_rest() {
        sentences.push(format!(
            "The real system has repeated the loop at least {MAX_ITERATIONS} times."
        ));
    }
    sentences
}

/// Returns the model's traces of the runs that are shown.
pub fn traces(result: &DriveResult) -> Vec<TraceSubject<'_>> {
    let DriveResult { model, findings, .. } = result;
    let mut runs = Vec::new();
    for (letter, DrivenRun { script, .. }) in ('A'..).zip(&findings.runs) {
        runs.push(RecordedRun {
            title: if findings.runs.len() > 1 { format!("Run {letter}") } else { String::new() },
            property: result.violated_property().zip(result.violating_step),
            ..RecordedRun::new(&script.records, script.stem_steps())
        });
    }
    runs.into_iter().map(|run| TraceSubject::new(&model.program, &model.sources, [run])).collect()
}

/// Returns the relations that matter to the verdict, or else all reported ones.
fn shown_relations(result: &DriveResult) -> BTreeSet<RelationId> {
    let DriveResult { model, scope, findings, .. } = result;
    match (result.failure().map(|failure| failure.kind), &findings.contested) {
        (Some(FailureKind::Violation(property)), _) => {
            &scope.knowledge(&model.program).sources(property.relation) & &scope.reports.relations
        }
        (Some(FailureKind::State(relation) | FailureKind::FinalState(relation)), _) => {
            [relation].into()
        }
        (_, Some(contested)) => [contested.fact.relation].into(),
        _ => scope.reports.relations.clone(),
    }
}

fn state_table<'a>(result: &DriveResult, run: &DrivenRun) -> Option<Block<'a>> {
    let program = &result.model.program;
    let relations = shown_relations(result);
    let mut rows = Vec::new();
    for (&node, NodeStates { real, model }) in &run.execution.states {
        for &relation in &relations {
            let [real, model] =
                [real, model].map(|facts| Vec::from_iter(facts.of_relation(relation)));
            if real.is_empty() && model.is_empty() {
                continue;
            }
            let (tone, in_model) = if real == model {
                (Tone::Faint, "the same".to_string())
            } else {
                (Tone::Bad, cell(program, &model, &real))
            };
            let name = program.relation(relation).name.clone();
            rows.push((
                tone,
                vec![program.show_node(node), name, cell(program, &real, &model), in_model],
            ));
        }
    }
    let header = ["node", "relation", "real", "model"].map(String::from).into();
    (!rows.is_empty()).then_some(Block::Table(header, rows))
}

/// Lists the rows of a relation. If there are too many, those that the other side lacks come first.
fn cell(program: &Program, facts: &[&Fact], other: &[&Fact]) -> String {
    let mut facts = facts.to_vec();
    if facts.len() > MAX_LISTED {
        facts.sort_by_key(|fact| other.binary_search(fact).is_ok());
    }
    let show = |fact: &Fact| match &fact.values[..] {
        [] => "true".to_string(),
        [value] => program.show_value(*value),
        values => format!("({})", values.iter().map(|&value| program.show_value(value)).join(", ")),
    };
    if facts.is_empty() {
        "no rows".to_string()
    } else {
        listed(&Vec::from_iter(facts.into_iter().map(show)), MAX_LISTED)
    }
}

/// Whether a property that the reports allow has also met the kind of run that it needs.
fn was_evaluated(result: &DriveResult, property: &Property) -> bool {
    !property.kind.is_eventual() || result.findings.counts.fair_runs > 0
}

/// Names the properties and comparisons that were evaluated.
pub(super) fn checked(result: &DriveResult) -> Vec<String> {
    let DriveResult { model, scope, findings, .. } = result;
    let program = &model.program;
    let properties = scope.watched.iter().map(|watched| &watched.property);
    let mut names = Vec::from_iter(
        properties
            .filter(|property| was_evaluated(result, property))
            .map(|property| program.show_property(property)),
    );
    names.extend(findings.output.map(|output| format!("output {}", program.source_name(output))));
    for (option, relations) in
        [("--same", &findings.settings.same), ("--same-at-end", &findings.settings.same_at_end)]
    {
        if !relations.is_empty() {
            names.push(format!("{option} {}", relations.join(",")));
        }
    }
    names
}

/// Returns the goals that were not evaluated, each with the reason.
pub(super) fn skipped(result: &DriveResult) -> Vec<(String, String)> {
    let DriveResult { model, scope, source, findings, .. } = result;
    let program = &model.program;
    let mut goals = Vec::new();
    for (property, reason) in
        scope.skipped.iter().filter(|(property, _)| !program.is_implicit_key(property))
    {
        goals.push((program.show_property(property), reason.to_string()));
    }
    for watched in scope.watched.iter().filter(|watched| !was_evaluated(result, &watched.property))
    {
        goals.push((
            program.show_property(&watched.property),
            "no run has reached a loop".to_string(),
        ));
    }

    for (property, runs) in &findings.excused {
        let reason =
            format!("in {runs} of {} runs, {}", findings.counts.runs, Obstacle::StateInHandler);
        goals.push((program.show_property(property), reason));
    }
    if matches!(source, RunSource::Random(_)) && program.asks_for_confluence() {
        goals.push((
            "confluence".to_string(),
            "it needs two runs with the same inputs, such as a witness of `check`".to_string(),
        ));
    }
    goals
}

fn rows(result: &DriveResult) -> Vec<LabeledRow> {
    let DriveResult { model, findings, .. } = result;
    let mut rows = Vec::new();
    if matches!(result.verdict(), DriveVerdict::Agrees | DriveVerdict::Inconclusive)
        && findings.counts.runs > 0
    {
        rows.extend(extent(result));
    }
    rows.extend(derived_row(result));
    if let Some(length) = findings.original_length
        && (length != findings.runs[0].script.length() || findings.bound.is_some())
    {
        let steps = counted(findings.runs[0].script.length() as u64, "step");
        let limit = findings
            .bound
            .map(|bound| format!(", until {}", advice::meaning(bound)))
            .unwrap_or_default();
        rows.push(LabeledRow::new("shrunk", format!("from {length} to {steps}{limit}")));
    }
    for facts in &result.given_facts {
        let text = format!(
            "`{}`, which the adapter must take from `facts` in `reset`",
            escape::line(facts)
        );
        rows.push(LabeledRow::new("assumes", text));
    }
    if !result.was_serial {
        rows.push(LabeledRow::new(
            "delivery",
            "one message at a time, as with `--delivery one`, although the model allows batches",
        ));
    }
    rows.extend(view::network(&model.program));
    rows
}

/// Says how much a test without a failure has covered.
fn extent(result: &DriveResult) -> Vec<LabeledRow> {
    let DriveResult { model, findings, rule_count, uncovered, .. } = result;
    let mut checks = Vec::from_iter(checked(result).iter().map(|name| format!("`{name}`")));
    checks.push("who sends to whom".to_string());
    let mut rows = vec![LabeledRow::new("checked", conjoined(&checks, usize::MAX))];
    rows.extend(blind_spot(result));
    let reasons = skipped(result)
        .into_iter()
        .map(|(goal, reason)| format!("`{goal}`, because {reason}").into());
    rows.extend(view::labeled("skipped", reasons));
    if let RunSource::Given(_) = result.source {
        return rows;
    }

    let DriveCounts { runs, fair_runs, cut_runs, .. } = findings.counts;
    if cut_runs > 0 {
        let text = format!(
            "{cut_runs} of {runs} runs, because the real system sends in another order \
             than the model"
        );
        rows.push(LabeledRow::new("cut short", text));
    }
    if fair_runs + cut_runs < runs {
        let text = format!(
            "{} of {runs} runs reached no loop, so their end was not checked",
            runs - fair_runs - cut_runs
        );
        rows.push(LabeledRow::new("endless", text));
    }
    let faults = &model.program.faults;
    let text = if faults.allow_any() {
        let place = faults.nodes.as_ref().map(|nodes| {
            let names = nodes.iter().map(|&node| model.program.show_node(node)).join(", ");
            format!(", only at {names} and in the messages from there")
        });
        format!("at most {} in a run{}", view::fault_limits(faults), place.unwrap_or_default())
    } else {
        "none".to_string()
    };
    rows.push(LabeledRow::new("faults", text));

    let covered = format!(
        "{} of {} fired in the model",
        rule_count - uncovered.len(),
        counted(*rule_count as u64, "rule")
    );
    if *rule_count > 0 {
        rows.push(LabeledRow::new("coverage", covered));
    }
    let places = uncovered.iter().map(|&rule| Text::place(&model.sources, rule)).dedup();
    rows.extend(
        places
            .reduce(|list, place| list.and(", ").and(place))
            .map(|list| LabeledRow::new("not fired", list)),
    );
    rows
}

/// Names the properties and comparisons that a state within a handler could violate unnoticed.
pub(super) fn unseen(DriveResult { model, scope, findings, .. }: &DriveResult) -> Vec<String> {
    let program = &model.program;
    let knowledge = scope.knowledge(program);
    let mut names = Vec::new();
    for property in scope.properties() {
        // In the model, other nodes can take steps before such a handler ends its events.
        let may_miss_events = findings.has_long_handler
            && program.is_global(&property)
            && knowledge.reads_events(property.relation);
        if knowledge.sees_every_step(property)
            && (may_miss_events || knowledge.has_unseen_states(property.relation))
            && !program.is_implicit_key(&property)
        {
            names.push(program.show_property(&property));
        }
    }
    for name in &findings.settings.same {
        if program.relation_named(name).is_some_and(|same| knowledge.has_unseen_states(same)) {
            names.push(format!("--same {name}"));
        }
    }
    names
}

/// Returns the views for which the model's rules have stood in for the real system.
pub(super) fn derived(DriveResult { model, scope, .. }: &DriveResult) -> Vec<String> {
    let program = &model.program;
    let knowledge = scope.knowledge(program);
    let properties = Vec::from_iter(scope.properties().map(|property| property.relation));
    let goals = properties.iter().chain(&scope.comparable);
    let mut views = Vec::from_iter(goals.flat_map(|&goal| knowledge.derived_views(goal)).unique());
    views.retain(|&view| properties.iter().all(|&property| program.original(property) != view));
    views.into_iter().map(|view| program.relation(view).name.clone()).collect()
}

fn derived_row(result: &DriveResult) -> Option<LabeledRow> {
    let names = Vec::from_iter(derived(result).iter().map(|name| format!("`{name}`")));
    if names.is_empty() {
        return None;
    }
    let text = format!(
        "{} by the model's rules; report what your code computes itself",
        conjoined(&names, MAX_LISTED)
    );
    Some(LabeledRow::new("derived", text))
}

fn blind_spot(result: &DriveResult) -> Option<LabeledRow> {
    let names = Vec::from_iter(unseen(result).iter().map(|name| format!("`{name}`")));
    let text = format!(
        "the states within a handler, which could also violate {}",
        conjoined(&names, MAX_LISTED)
    );
    (!names.is_empty()).then(|| LabeledRow::new("unseen", text))
}

/// Returns the command that takes the real system through a failing random run again.
fn repeat_command(case: &DriveCase<'_>) -> Option<(String, String)> {
    let DriveResult { model, findings, source, .. } = case.result;
    let (RunSource::Random(_), [run]) = (source, &findings.runs[..]) else { return None };
    let mut words = case.shell_words.to_vec();
    if let Some(file) = case.witness {
        words.push(format!("--schedule {}", escape::shell(file)));
    } else {
        words.extend(checked(case.result).into_iter().filter(|name| name.starts_with("--")));
        let schedule = run.script.schedule().show(&model.program);
        words.push(format!(
            "--seed {} --schedule {}",
            findings.settings.seed,
            escape::shell(&schedule)
        ));
    }
    Some(("Repeat".to_string(), format!("watershed drive {} -- {}", words.join(" "), case.adapter)))
}
