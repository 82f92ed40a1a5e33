//! The answer of `conform` as a document: the verdict, the lines that it is about, and what to try
//! next. [`near_miss`] describes what the program could have done instead of a refused line.

pub mod near_miss;

use crate::keywords::ConformVerdict;
use crate::question::{ConformAnswer, Conformance, ExplainingRun, LogViolation, Reservation};
use dedalus::program::{Program, Property, PropertyKind};
use dedalus::source::SourceMap;
use itertools::Itertools;
use questions::json::Statistics;
use questions::view;
use questions::view::advice;
use render::document::{Document, DocumentPart, Headline, LabeledRow, Text};
use render::next_step::ProgramChanges;
use render::style::Tone;
use render::words::{conjoined, counted};
use semantics::StepError;
use semantics::log::{LogGuarantees, LoggedStep};
use std::collections::BTreeMap;

/// A run is printed as a command only if its schedule and instance have at most this many bytes.
const MAX_COMMAND_BYTES: usize = 4000;

/// A headline names at most this many goals.
const MAX_GOALS: usize = 4;

/// An answer of `conform`, with the program and the log.
#[derive(Debug)]
pub struct ConformCase<'a> {
    /// The names of the program's files, as given by the user.
    pub files: &'a [String],
    /// The name of the log.
    pub log: &'a str,
    /// The text of the log.
    pub sources: &'a SourceMap,
    /// The settings under which `replay` has the inputs of [`ConformAnswer::run`], if any can
    /// express them.
    pub changes: Option<ProgramChanges>,
    /// The program as the user wrote it.
    pub program: &'a Program,
    /// Which runs can explain the log.
    pub options: LogGuarantees,
    /// The steps that the log describes.
    pub steps: &'a [LoggedStep],
    /// What [`crate::question::conform`] returned.
    pub answer: &'a ConformAnswer,
    /// If a run explains the log, what [`crate::question::reservation()`] returned.
    pub reservation: Option<Reservation>,
}

impl ConformCase<'_> {
    /// Returns the verdict about the log.
    pub fn verdict(&self) -> ConformVerdict {
        match (&self.answer.result, self.reservation) {
            (_, Some(Reservation::NothingLogged)) => ConformVerdict::Vacuous,
            (_, Some(Reservation::ViolatedInOrder { .. })) | (Conformance::Open { .. }, _) => {
                ConformVerdict::Open
            }
            (Conformance::Accepted(_), _) => ConformVerdict::Accepted,
            (Conformance::Violated { .. }, _) => ConformVerdict::Violated,
            (Conformance::Refused { .. }, _) => ConformVerdict::Refused,
        }
    }

    /// Names the declared goals that no log can decide, because they are about endless runs, or
    /// about other runs than the logged one.
    pub(crate) fn unchecked_goals(&self) -> Vec<String> {
        let program = self.program;
        let is_unchecked = |it: &&Property| it.kind != PropertyKind::Never && !it.is_lemma();
        let properties = program.properties.iter().filter(is_unchecked);
        let mut goals = Vec::from_iter(properties.map(|it| program.show_property(it)));
        let outputs = program.outputs_to_compare().map(|it| program.source_name(it)).join(", ");
        if !outputs.is_empty() {
            goals.push(format!("output {outputs}"));
        }
        goals.extend(program.goal_only_for_rounds().map(|_| "post".to_string()));
        goals
    }

    /// Returns the lines of a logged step with their numbers, without surrounding space.
    pub fn lines(&self, step_index: usize) -> impl Iterator<Item = (usize, &str)> {
        let lines = self.steps.get(step_index).into_iter().flat_map(|step| &step.lines);
        lines.map(|&(number, span)| (number, self.sources.text(span).trim()))
    }

    /// Returns the number of the last line of a logged step, or 0 if the log is empty.
    pub(crate) fn line_number(&self, step_index: usize) -> usize {
        self.steps.get(step_index).map_or(0, |step| step.last_line())
    }

    fn quote_lines(&self, step_index: usize) -> impl Iterator<Item = LabeledRow> {
        self.lines(step_index).map(|(number, text)| LabeledRow::new(format!("line {number}"), text))
    }
}

/// Returns the first line of the answer.
pub fn headline(case: &ConformCase<'_>) -> Headline {
    let log = case.log;
    match &case.answer.result {
        Conformance::Accepted(_) => headline_of_explained(case),
        Conformance::Violated { logged, violation } => {
            let extent = if case.steps.is_empty() {
                String::new()
            } else {
                format!(" up to line {}", case.line_number(*logged))
            };
            // With several invariants, different runs may violate different ones.
            let invariant = match case.program.never_relations().count() {
                1 => case.program.quote_property(&violation.property),
                _ => "an invariant".to_string(),
            };
            let text = format!("every run that explains {log}{extent} violates {invariant}");
            Headline::new(ConformVerdict::Violated, Tone::Bad, text)
        }
        Conformance::Refused { logged, limit, .. } => {
            let line = case.steps[*logged].last_line();
            let extent = if limit.is_some() { "lines 1 to" } else { "line" };
            let text = format!("no run of the program explains {extent} {line} of {log}");
            Headline::new(ConformVerdict::Refused, Tone::Bad, text)
        }
        Conformance::Open { bound, .. } => {
            let text = advice::no_answer(*bound, advice::meaning(*bound));
            Headline::new(ConformVerdict::Open, Tone::Open, text)
        }
    }
}

/// Returns the first line if a run explains the log and violates no invariant.
fn headline_of_explained(case: &ConformCase<'_>) -> Headline {
    let log = case.log;
    let text = match case.reservation {
        Some(Reservation::NothingLogged) if case.steps.is_empty() => {
            format!("{log} is empty, so there is nothing to check")
        }
        Some(Reservation::NothingLogged) => {
            format!("no line of {log} has a fact, so there is nothing to check")
        }
        Some(Reservation::ViolatedInOrder { at: Some((logged, property)) }) => format!(
            "{log} violates `{}` by line {} if its lines are in chronological order",
            case.program.show_property(&property),
            case.line_number(logged)
        ),
        Some(Reservation::ViolatedInOrder { at: None }) => {
            format!(
                "each run found that explains {log} in the order of its lines violates an invariant"
            )
        }
        Some(Reservation::OnlyReordered) | None => {
            return Headline::new(case.verdict(), Tone::Good, describe_acceptance(case));
        }
    };
    Headline::new(case.verdict(), Tone::Open, text)
}

fn describe_acceptance(case: &ConformCase<'_>) -> String {
    let steps = counted(case.steps.len() as u64, "logged step");
    let mut text = format!("a run of the program explains {steps}");
    if case.reservation == Some(Reservation::OnlyReordered) {
        text += ", if the lines of different nodes are not in order";
    }
    let goals = Vec::from_iter(case.unchecked_goals().iter().map(|goal| format!("`{goal}`")));
    if !goals.is_empty() {
        text += &format!("; a log cannot decide {}", conjoined(&goals, MAX_GOALS));
    }
    text
}

/// Returns the whole answer.
pub fn document<'a>(case: &'a ConformCase<'a>, statistics: &Statistics) -> Document<'a> {
    let mut rows = evidence_rows(case);
    rows.extend(caveat_rows(case));
    rows.extend(view::network(case.program));
    Document {
        headline: headline(case),
        parts: vec![view::rows("answer", rows), next_steps(case)],
        statistics: view::statistics(statistics, Some(&case.answer.search)),
        ..Document::default()
    }
}

fn evidence_rows(case: &ConformCase<'_>) -> Vec<LabeledRow> {
    let mut rows = Vec::new();
    match &case.answer.result {
        Conformance::Accepted(run) => match case.reservation {
            Some(Reservation::NothingLogged) => {}
            Some(Reservation::ViolatedInOrder { at }) => {
                rows.extend(at.into_iter().flat_map(|(logged, _)| case.quote_lines(logged)));
                let text = "in another order of the lines of different nodes, all invariants hold";
                rows.push(LabeledRow::new("reordered", text));
            }
            Some(Reservation::OnlyReordered) | None => {
                rows.push(run_row(run));
                rows.extend(invariants_row(case.program));
                rows.extend(faults_row(run));
            }
        },
        Conformance::Violated { logged, violation } => {
            rows.extend(case.quote_lines(*logged));
            rows.push(violation_row(case, violation));
        }
        Conformance::Refused { logged, attempts, .. }
        | Conformance::Open { logged: Some(logged), attempts, .. } => {
            rows.extend(case.quote_lines(*logged));
            for (index, attempt) in attempts.iter().enumerate() {
                let label = if index == 0 { "nearest" } else { "or" };
                rows.extend(near_miss::rows(case.program, label, &case.steps[*logged], attempt));
            }
        }
        Conformance::Open { logged: None, .. } => {}
    }
    rows
}

fn run_row(run: &ExplainingRun) -> LabeledRow {
    let steps = counted(run.logged.len() as u64, "step");
    let text = match run.logged.iter().filter(|logged| logged.is_none()).count() {
        0 => format!("{steps}, all of them in the log"),
        unlogged => format!("{steps}, {unlogged} of them not in the log"),
    };
    LabeledRow::new("run", text)
}

fn invariants_row(program: &Program) -> Option<LabeledRow> {
    let nevers = program.invariants();
    let names: Vec<String> = nevers.map(|property| program.show_property(property)).collect();
    if names.is_empty() {
        return None;
    }
    Some(LabeledRow::new("satisfies", names.join(", ")))
}

fn faults_row(run: &ExplainingRun) -> Option<LabeledRow> {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for fault in run.schedule.stem.iter().flat_map(|step| &step.faults) {
        *counts.entry(fault.kind().name()).or_default() += 1;
    }
    if counts.is_empty() {
        return None;
    }
    let text = counts.into_iter().map(|(name, count)| counted(count, name)).join(", ");
    Some(LabeledRow::new("faults", text))
}

fn violation_row(case: &ConformCase<'_>, violation: &LogViolation) -> LabeledRow {
    let LogViolation { property, facts, run } = violation;
    // The facts of a generated helper relation would mean nothing to the user.
    let what = if case.program.is_helper(property.relation) {
        "it fails".into()
    } else {
        facts_or_nothing(facts.clone()).and(" holds")
    };
    let when = match run.logged.iter().flatten().next_back() {
        Some(&last) => format!(" after line {}", case.steps[last].last_line()),
        None => " before any line".to_string(),
    };
    let name = case.program.show_property(property);
    LabeledRow::new(
        "violated",
        Text::from(format!("{name}: in one such run, ")).and(what).and(when),
    )
}

/// Returns the rows about what the answer leaves open, such as which line is really to blame.
fn caveat_rows(case: &ConformCase<'_>) -> Vec<LabeledRow> {
    let mut rows = Vec::new();
    if let Conformance::Open { is_explained: true, .. } = case.answer.result {
        let text =
            "a run explains the log but violates an invariant; it is not known whether all do";
        rows.push(LabeledRow::new("run", text));
    }
    if let Some(bound) = case.answer.limit() {
        let reason = advice::meaning(bound);
        rows.push(LabeledRow::new(
            "",
            format!("the first wrong line may be an earlier one: {reason}"),
        ));
    }
    for &suspect in case.answer.suspects() {
        rows.extend(case.quote_lines(suspect));
        let text = "no run explains this line either, which may be why the message is missing";
        rows.push(LabeledRow::new("", text));
    }
    rows
}

/// Returns the command that replays the run, and what to try next.
fn next_steps<'a>(case: &ConformCase<'_>) -> DocumentPart<'a> {
    if let Some(hints) = reservation_hints(case) {
        return view::next(Vec::new(), &Vec::from_iter(hints.iter().map(ToString::to_string)));
    }

    let mut hints = Vec::new();
    hints.extend(fault_hint(case));
    hints.extend(log_option_hints(case));

    let mut commands = Vec::new();
    if let Some(run) = case.answer.run()
        && !run.schedule.stem.is_empty()
    {
        let schedule = run.schedule.show(case.program);
        let bytes = schedule.len() + run.instance.as_ref().map_or(0, String::len);
        if bytes <= MAX_COMMAND_BYTES
            && let Some(changes) = &case.changes
        {
            commands = view::replay_steps(changes, &[schedule]);
        } else {
            hints.push("`--format json` prints the run".to_string());
        }
        hints.extend(input_limit_hints(case.program, run));
    }

    if matches!(case.answer.result, Conformance::Refused { .. } | Conformance::Open { .. }) {
        for command in &mut commands {
            command.label = "Replay the lines before it".to_string();
        }
    }
    view::next(commands, &hints)
}

/// Says how to get a verdict, if a reservation stands in its way.
fn reservation_hints(case: &ConformCase<'_>) -> Option<&'static [&'static str]> {
    match case.reservation? {
        Reservation::NothingLogged if case.steps.is_empty() => {
            Some(&["check that your system writes its log to this file"])
        }
        Reservation::NothingLogged => {
            Some(&["put facts into the fields `input`, `received`, `sent`, `holds` or `state`"])
        }
        Reservation::ViolatedInOrder { .. } => Some(&[
            "add `--ordered` if the lines of all nodes are in chronological order",
            "add `--unordered` if they are not, as when the logs of several nodes are joined",
        ]),
        Reservation::OnlyReordered => None,
    }
}

/// Suggests a fault that would allow the refused step.
fn fault_hint(case: &ConformCase<'_>) -> Option<String> {
    let Conformance::Refused { attempts, .. } = &case.answer.result else { return None };
    let attempt = attempts.first()?;
    if let Err(StepError::OutOfOrder { .. }) = attempt.step {
        let omissions = case.program.faults.omissions + 1;
        return Some(format!(
            "add `--omissions {omissions}` or more if messages can be lost, \
             or `--network any` if they can be reordered"
        ));
    }

    let mut earlier = attempt.before.schedule.stem.iter().flat_map(|step| &step.deliver);
    let has_arrived_before = earlier.any(|delivered| {
        !case.program.is_timer(delivered.fact.relation) && attempt.absent.contains(&delivered.fact)
    });
    if !has_arrived_before {
        return None;
    }
    let duplications = case.program.faults.duplications + 1;
    Some(format!("add `--duplications {duplications}` or more if a message can arrive twice"))
}

/// Suggests options that promise more about the log, and so narrow the search.
fn log_option_hints(case: &ConformCase<'_>) -> Vec<String> {
    let is_refused = matches!(case.answer.result, Conformance::Refused { .. });
    let is_open = matches!(case.answer.result, Conformance::Open { .. });
    let mut hints = Vec::new();
    if (is_refused || is_open) && !case.options.complete {
        let effect = if is_refused { ", which may reveal an earlier mistake" } else { "" };
        hints.push(format!("add `--complete` if the log has every message that arrived{effect}"));
    }
    if is_open && !case.options.has_timers && !case.program.environment.timers.is_empty() {
        hints.push("add `--logged timers` if the log has every timer that fired".into());
    }
    if is_open && !case.options.ordered {
        hints.push("add `--ordered` if the lines of all nodes are in chronological order".into());
    }
    hints
}

/// Names the `may` rules whose limits a run exceeds. A log with inputs may do so, but `replay`
/// enforces the limits.
fn input_limit_hints(program: &Program, run: &ExplainingRun) -> Vec<String> {
    let mut hints = Vec::new();
    for rule in program.may_rules() {
        let offers = run.schedule.steps().flat_map(|step| &step.input);
        let taken = offers.filter(|offer| offer.relation == rule.offer).count();
        if rule.limit.is_some_and(|limit| taken > limit as usize) {
            let name = &program.relation(rule.relation).name;
            hints.push(format!(
                "to replay the run, first raise the limit of `{name}` to `may {taken}`"
            ));
        }
    }
    hints
}

fn facts_or_nothing(facts: Vec<String>) -> Text {
    if facts.is_empty() { "nothing".into() } else { Text::facts(facts) }
}
