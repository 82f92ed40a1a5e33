//! The answer of `drive` for people.

use crate::contract::Contract;
use crate::failure::FailureKind;
use crate::question::{DriveCounts, DriveResult, RunSource, Trial};
use crate::run::RunEnd;
use crate::values::excerpt;
use crate::{DriveVerdict, trace};
use dedalus::escape;
use dedalus::program::PropertyKind;
use questions::json::Statistics;
use questions::view::{self, advice};
use render::document::{Block, Document, DocumentPart, Headline, LabeledRow};
use render::next_step::{NextStep, ProgramChanges};
use render::style::Tone;
use render::words::{conjoined, counted};
use witness::trace::Trace;

/// The maximum number of inputs or strings in one list.
const MAX_LISTED: usize = 6;

/// A result, with the files that it has read and written.
#[derive(Debug, Clone, Copy)]
pub struct DriveCase<'a> {
    /// The files of the program, as the user wrote them.
    pub files: &'a [String],
    /// The settings that a witness file has added.
    pub changes: &'a ProgramChanges,
    /// The file to which the failing run was saved.
    pub witness: Option<&'a str>,
    /// The file to which a log for `conform` was saved.
    pub log: Option<&'a str>,
    /// What the runs have shown.
    pub result: &'a DriveResult,
}

/// Returns the whole answer.
pub fn document<'a>(case: &DriveCase<'a>, statistics: &Statistics) -> Document<'a> {
    let result = case.result;
    let DriveResult { model, findings, .. } = result;
    let part =
        |trace| DocumentPart::new("runs", vec![Block::Observed(Box::new(trace), &model.sources)]);
    let mut parts = Vec::from_iter(traces(result).into_iter().map(part));
    if !findings.log.is_empty() {
        parts.push(
            DocumentPart::new("log", vec![Block::Code(findings.log.clone())])
                .heading("The adapter's log ends with"),
        );
    }
    parts.push(view::rows("answer", rows(result)));
    parts.push(DocumentPart::program(&model.sources, Vec::new()));
    let commands = Vec::from_iter(repeat_command(case).into_iter().chain(conform_command(case)));
    let hint = hint(result);
    parts.push(view::next(commands, hint.map(String::from).as_slice()));

    let DriveCounts { runs, steps, .. } = findings.counts;
    let counts = [
        counted(runs as u64, "run"),
        counted(steps as u64, "step"),
        view::statistics(statistics, None),
    ];
    Document {
        headline: headline(result),
        summary: Vec::new(),
        parts,
        statistics: counts.join(", "),
    }
}

/// Returns the first line of the answer.
pub fn headline(result: &DriveResult) -> Headline {
    let findings = &result.findings;
    let runs = counted(findings.counts.runs as u64, "run");

    let meaning = if let Some(failure) = findings.failure() {
        failure.headline.clone()
    } else if let Some(bound) = findings.bound {
        format!("stopped after {runs} without a failure, because {}", advice::meaning(bound))
    } else if let Some(goal) = result.untested_goal() {
        let name = |&relation| result.model.program.source_name(relation).to_string();
        let empty = quoted(&Vec::from_iter(goal.empty.iter().map(name)), MAX_LISTED);
        format!("`{}` was not tested, because no reply in {runs} had a row of {empty}", goal.name)
    } else if not_seen(result).is_empty() {
        format!("the real system passed {runs}")
    } else {
        format!(
            "the real system passed {runs}, but {} was not seen",
            quoted(&not_seen(result), MAX_LISTED)
        )
    };

    let tone = match result.verdict() {
        DriveVerdict::Agrees => Tone::Good,
        DriveVerdict::Inconclusive | DriveVerdict::Vacuous => Tone::Open,
        DriveVerdict::Differs | DriveVerdict::Violated | DriveVerdict::Diffluent => Tone::Bad,
    };
    Headline::new(result.verdict(), tone, meaning)
}

/// Returns the traces of the runs that are shown.
pub fn traces(result: &DriveResult) -> Vec<Trace> {
    let (Some(contract), Some(trial)) = (&result.contract, result.shown()) else {
        return Vec::new();
    };
    let title = |letter| if trial.runs.len() > 1 { format!("Run {letter}") } else { String::new() };
    ('A'..)
        .zip(&trial.runs)
        .map(|(letter, run)| trace::trace(contract, &result.model.sources, run, title(letter)))
        .collect()
}

fn quoted(names: &[String], max: usize) -> String {
    conjoined(&Vec::from_iter(names.iter().map(|name| format!("`{name}`"))), max)
}

/// Names the goals, apart from those of [`not_seen`].
pub(crate) fn checked(result: &DriveResult) -> Vec<String> {
    let Some(contract) = &result.contract else { return Vec::new() };
    let program = &contract.program;
    let unseen = result.unseen();
    let properties = contract.properties.iter().filter(|property| !unseen.contains(property));
    let mut names = Vec::from_iter(properties.map(|property| program.show_property(property)));
    names.extend(
        contract.outputs.iter().map(|&output| format!("output {}", program.source_name(output))),
    );
    if contract.follows {
        names.push("--follow".to_string());
    }
    names
}

/// Names the `reachable` properties that no run has met.
pub(crate) fn not_seen(result: &DriveResult) -> Vec<String> {
    result.unseen().iter().map(|it| result.model.program.show_property(it)).collect()
}

/// Names the inputs of the `may` and `must` rules that no run has applied.
pub(crate) fn not_taken(DriveResult { model, findings, .. }: &DriveResult) -> Vec<String> {
    let rules = model.program.environment.inputs.iter().enumerate();
    let unused =
        rules.filter(|(index, rule)| rule.limit != Some(0) && !findings.applied.contains(index));
    let unused = unused.filter(|(_, rule)| !model.program.serves_connections(rule.offer));
    unused.map(|(_, rule)| model.program.relation(rule.relation).name.clone()).collect()
}

/// Names the relations that goals read, but that were empty in every reply. That is as it should be
/// for one that a property forbids.
pub(crate) fn without_rows(result: &DriveResult) -> Vec<String> {
    let Some(contract) = &result.contract else { return Vec::new() };
    let mut empty = &(&contract.reported & &contract.read_by_goals) - &result.findings.filled;
    for invariant in contract.properties.iter().filter(|it| it.kind == PropertyKind::Never) {
        empty.remove(&invariant.relation);
    }
    empty.into_iter().map(|it| contract.program.source_name(it).to_string()).collect()
}

fn rows(result: &DriveResult) -> Vec<LabeledRow> {
    let DriveResult { model, findings, .. } = result;
    let mut rows = match findings.failure() {
        Some(failure) => failure.details.iter().cloned().chain(foreign_strings(result)).collect(),
        None if findings.counts.runs > 0 => extent(result),
        None => Vec::new(),
    };
    if let (Some(length), Some(trial)) = (findings.original_length, &findings.trial)
        && (length != trial.length() || findings.bound.is_some())
    {
        let steps = counted(trial.length() as u64, "step");
        let limit = findings.bound.map(|bound| format!(", until {}", advice::meaning(bound)));
        rows.push(LabeledRow::new(
            "shrunk",
            format!("from {length} to {steps}{}", limit.unwrap_or_default()),
        ));
    }
    let constants = &model.program.given_constants;
    if result.question.claims().is_some() && !constants.is_empty() {
        rows.push(LabeledRow::new("constants", quoted(constants, usize::MAX)));
    }
    for facts in &result.given_facts {
        let text = format!(
            "`{}`, which the adapter must take from `facts` in `reset`",
            escape::line(facts)
        );
        rows.push(LabeledRow::new("assumes", text));
    }
    rows.extend(view::network(&model.program));
    rows
}

/// Says how much a test without a failure has covered, and what may be a typo.
fn extent(result: &DriveResult) -> Vec<LabeledRow> {
    let DriveResult { model, findings, .. } = result;
    let mut lists = vec![("checked", checked(result)), ("not seen", not_seen(result))];
    let mut limits = Vec::new();
    if let RunSource::Random(_) = result.question.source {
        lists.push(("not taken", not_taken(result)));
        lists.push(("no rows", without_rows(result)));
        limits = [
            view::limits(&model.program),
            Vec::from_iter(result.contract.iter().flat_map(assumptions)),
        ]
        .concat();
    }
    lists.retain(|(_, names)| !names.is_empty());
    let mut rows = Vec::from_iter(
        lists.iter().map(|(label, names)| LabeledRow::new(*label, quoted(names, usize::MAX))),
    );

    if findings.counts.pairs > 0 {
        let pairs = counted(findings.counts.pairs as u64, "pair");
        rows.push(LabeledRow::new("compared", format!("{pairs} of runs with the same inputs")));
    }
    rows.extend(foreign_strings(result));
    [rows, limits].concat()
}

fn foreign_strings(result: &DriveResult) -> Option<LabeledRow> {
    let strings = Vec::from_iter(result.findings.foreign.iter().map(|string| excerpt(string)));
    if strings.is_empty() {
        return None;
    }
    let text = format!("{}, which the model does not mention", quoted(&strings, MAX_LISTED));
    Some(LabeledRow::new("strings", text))
}

/// Names the schedules that random runs leave out, although `check` has them.
fn assumptions(contract: &Contract) -> Vec<LabeledRow> {
    let environment = &contract.program.environment;
    let mut texts = Vec::new();
    if !contract.outputs.is_empty() || contract.properties.iter().any(|it| it.kind.is_eventual()) {
        if environment.inputs.iter().any(|rule| !rule.is_fair && rule.limit.is_none()) {
            texts.push("the inputs of `may` rules stop at some time");
        }
        if !environment.timers.is_empty() && !environment.timely {
            texts.push("timeouts are eventually long enough, as with `timely`");
        }
    }

    let has_history = contract.goal_rules.history_rules().next().is_some();
    if has_history && contract.given.iter().filter(|inputs| !inputs.is_empty()).count() > 1 {
        texts.push("the inputs with `@1` do not race with each other, as they would with `may 1`");
    }
    texts.into_iter().map(|text| LabeledRow::new("assumes", text)).collect()
}

fn hint(result: &DriveResult) -> Option<&'static str> {
    match (result.verdict(), result.bound()) {
        (DriveVerdict::Vacuous, _) => Some(
            "check that the inputs lead to these rows and that the adapter reports them, \
             or write `// allow: vacuous` on the goal if you expect none",
        ),
        (DriveVerdict::Inconclusive, None) => {
            Some("try more `--runs`, or select the other goals with `--property`")
        }
        _ => hint_on_failure(result.findings.trial.as_ref()?),
    }
}

fn hint_on_failure(trial: &Trial) -> Option<&'static str> {
    let kind = trial.failure_kind()?;
    let repeats = trial.runs.iter().any(|run| matches!(run.end, RunEnd::Repeats { .. }));
    match kind {
        FailureKind::Unavailable | FailureKind::Unshown | FailureKind::Unfair => {
            Some("if the code is meant to differ from the model, test it without `--schedule`")
        }
        FailureKind::Unfollowed => {
            Some("compare the last step with the model; either may be wrong")
        }
        _ if repeats => {
            Some("if the code counts ticks that it does not report, raise `--max-rounds`")
        }
        _ if kind.is_conclusive() => None,
        _ => Some("if it only needs longer to settle, raise `--max-rounds`"),
    }
}

/// Returns the step that takes the real system through a failing random run again.
fn repeat_command(case: &DriveCase<'_>) -> Option<NextStep> {
    let DriveResult { model, question, .. } = case.result;
    let (RunSource::Random(_), Some(trial)) = (&question.source, case.result.shown()) else {
        return None;
    };
    let mut arguments = Vec::new();
    if let Some(rounds) = question.max_rounds {
        arguments.extend(["--max-rounds".to_string(), rounds.to_string()]);
    }
    if let Some(file) = case.witness {
        arguments.extend(["--schedule", file].map(String::from));
    } else {
        arguments.extend(view::fault_arguments(&model.program));
        if question.follows {
            arguments.push("--follow".to_string());
        }
        let seed = trial.settings.seed.to_string();
        arguments.extend(["--seed", &seed, "--runs", "1"].map(String::from));
    }
    Some(case.step("Repeat", "drive", arguments))
}

/// Returns the step that compares the saved log with the model as strictly as `--follow` does.
fn conform_command(case: &DriveCase<'_>) -> Option<NextStep> {
    let contract = case.result.contract.as_ref().filter(|contract| contract.follows)?;
    let mut arguments = vec![case.log?.to_string()];
    arguments.extend(view::fault_arguments(&contract.program));
    arguments.extend(["--complete", "--ordered", "--logged", "sends,timers,steps"].map(Into::into));
    Some(case.step("Compare", "conform", arguments))
}

impl DriveCase<'_> {
    fn step(&self, label: &str, command: &str, arguments: Vec<String>) -> NextStep {
        let program = self.changes.clone();
        NextStep { label: label.into(), command: vec![command.into()], program, arguments }
    }
}
