//! The answer of `conform` as a document.

use crate::keywords::ConformVerdict;
use crate::question::{Answer, Attempt, Conformance, Explanation, Violation};
use dedalus::program::{Fact, LocatedFact, Program, PropertyKind, Value};
use dedalus::source::SourceMap;
use report::document::{Document, Headline, Part, Row, Text};
use report::style::Tone;
use report::words::counted;
use semantics::Impossible;
use semantics::budget::Bound;
use semantics::log::{LoggedStep, Options};
use std::collections::{BTreeMap, BTreeSet};
use watershed::json::Statistics;
use watershed::view;
use watershed::view::advice;

/// The maximum length of a run that is printed as a command.
const MAX_COMMAND: usize = 4000;

/// A value is rare in a relation if at most this many of its facts have it.
const RARE: usize = 2;

/// An answer of `conform`, with the program and the log.
#[derive(Debug)]
pub struct ConformCase<'a> {
    /// The names of the program's files, as given by the user.
    pub files: &'a [String],
    /// The name of the log.
    pub log: &'a str,
    /// The text of the log.
    pub sources: &'a SourceMap,
    /// The arguments that name the program of the first run to another command, quoted for a shell,
    /// if any can.
    pub shell_words: Option<&'a [String]>,
    /// The program.
    pub program: &'a Program,
    /// Which runs can explain the log.
    pub options: Options,
    /// The steps that the log describes.
    pub steps: &'a [LoggedStep],
    /// The answer.
    pub answer: &'a Answer,
}

impl ConformCase<'_> {
    /// Returns the lines of a logged step with their numbers, without surrounding space.
    pub fn lines(&self, logged: usize) -> impl Iterator<Item = (usize, &str)> {
        let lines = self.steps.get(logged).into_iter().flat_map(|step| &step.lines);
        lines.map(|&(number, span)| (number, self.sources.text(span).trim()))
    }

    /// Returns the number of the line of a logged step, or 0 if the log is empty.
    pub fn line(&self, logged: usize) -> usize {
        self.steps.get(logged).map_or(0, |step| step.line())
    }

    fn rows(&self, logged: usize) -> impl Iterator<Item = Row> {
        self.lines(logged).map(|(number, text)| Row::new(format!("line {number}"), text))
    }
}

impl Answer {
    /// Returns the logged steps of other nodes that the refused step may wait for.
    pub fn suspects(&self) -> &[usize] {
        if let Conformance::Refused { suspects, .. } = &self.result { suspects } else { &[] }
    }

    /// Returns the limit that ended the search for the first wrong line of a refused log.
    pub fn limit(&self) -> Option<Bound> {
        if let Conformance::Refused { limit, .. } = self.result { limit } else { None }
    }

    /// Returns the run that explains the log, the one with the violation, or one that explains
    /// everything before the first open step.
    pub fn run(&self) -> Option<&Explanation> {
        match &self.result {
            Conformance::Accepted(run) => Some(run),
            Conformance::Violated { violation, .. } => Some(&violation.run),
            Conformance::Refused { attempts, .. } | Conformance::Open { attempts, .. } => {
                attempts.first().map(|attempt| &attempt.before)
            }
        }
    }
}

/// Returns the first line of the answer.
pub fn headline(case: &ConformCase<'_>) -> Headline {
    match &case.answer.result {
        Conformance::Accepted(_) => {
            let steps = counted(case.steps.len() as u64, "logged step");
            Headline::new(
                ConformVerdict::Accepted,
                Tone::Good,
                format!("a run of the program explains {steps}"),
            )
        }
        Conformance::Violated { logged, violation } => {
            let part = if case.steps.is_empty() {
                String::new()
            } else {
                format!(" up to line {}", case.line(*logged))
            };
            let log = case.log;
            let what = match case.program.nevers().count() {
                1 => format!("`{}`", case.program.show_property(&violation.property)),
                _ => "an invariant".to_string(),
            };
            Headline::new(
                ConformVerdict::Violated,
                Tone::Bad,
                format!("every run that explains {log}{part} violates {what}"),
            )
        }
        Conformance::Refused { logged, limit, .. } => {
            let (line, log) = (case.steps[*logged].line(), case.log);
            let lines = if limit.is_some() { "lines 1 to" } else { "line" };
            Headline::new(
                ConformVerdict::Refused,
                Tone::Bad,
                format!("no run of the program explains {lines} {line} of {log}"),
            )
        }
        Conformance::Open { bound, .. } => Headline::new(
            ConformVerdict::Open,
            Tone::Open,
            advice::no_answer(*bound, advice::meaning(*bound)),
        ),
    }
}

/// Returns the row about the invariants that an accepted run keeps, if the program has any.
fn invariants(program: &Program) -> Option<Row> {
    let nevers = program.properties.iter().filter(|property| property.kind == PropertyKind::Never);
    let names: Vec<String> = nevers.map(|property| program.show_property(property)).collect();
    (!names.is_empty()).then(|| Row::new("satisfies", names.join(", ")))
}

/// Returns the answer, with what the program could do instead of the refused step.
pub fn document<'a>(case: &'a ConformCase<'a>, statistics: &Statistics) -> Document<'a> {
    let (mut rows, mut steps) = (Vec::new(), Vec::new());
    match &case.answer.result {
        Conformance::Accepted(run) => {
            let others = run.logged.iter().filter(|logged| logged.is_none()).count();
            let all = counted(run.logged.len() as u64, "step");
            let others = if others == 0 {
                "all of them".to_string()
            } else {
                format!("{others} of them not")
            };
            rows.push(Row::new("run", format!("{all}, {others} in the log")));
            rows.extend(invariants(case.program));
            rows.extend(faults(run).map(|faults| Row::new("faults", faults)));
        }
        Conformance::Violated { logged, violation } => {
            rows.extend(case.rows(*logged));
            let Violation { property, facts, run } = violation;
            let line =
                run.logged.iter().flatten().next_back().map(|&logged| case.steps[logged].line());
            let place =
                line.map_or("before any line".to_string(), |line| format!("after line {line}"));
            let text =
                Text::from(format!("{}: in one such run, ", case.program.show_property(property)));
            let what = if case.program.helpers.contains(&property.relation) {
                "it fails".into()
            } else {
                listed(facts.clone()).and(" holds")
            };
            rows.push(Row::new("violated", text.and(what).and(format!(" {place}"))));
        }
        Conformance::Refused { logged, attempts, .. }
        | Conformance::Open { logged: Some(logged), attempts, .. } => {
            rows.extend(case.rows(*logged));
            for (number, attempt) in attempts.iter().enumerate() {
                let name = if number == 0 { "nearest" } else { "or" };
                rows.extend(nearest(case.program, name, &case.steps[*logged], attempt));
            }
        }
        Conformance::Open { .. } => {}
    }
    if let Conformance::Open { is_explained: true, .. } = case.answer.result {
        rows.push(Row::new(
            "run",
            "a run explains the log but violates an invariant; it is not known whether all do",
        ));
    }
    steps.extend(advice_on_faults(case));
    if let Some(bound) = case.answer.limit() {
        rows.push(Row::new(
            "",
            format!("the first wrong line may be an earlier one: {}", advice::meaning(bound)),
        ));
    }
    for &suspect in case.answer.suspects() {
        rows.extend(case.rows(suspect));
        rows.push(Row::new(
            "",
            "no run explains this line either, which may be why the message is missing",
        ));
    }
    let is_open = matches!(case.answer.result, Conformance::Open { .. });
    if !case.options.complete
        && matches!(case.answer.result, Conformance::Refused { .. } | Conformance::Open { .. })
    {
        let effect = if is_open { "" } else { ", which may reveal an earlier mistake" };
        steps.push(format!("add `--complete` if the log has every message that arrived{effect}"));
    }
    if !case.options.has_timers && is_open && !case.program.environment.timers.is_empty() {
        steps.push("add `--logged timers` if the log has every timer that fired".to_string());
    }
    if !case.options.ordered && is_open {
        steps.push(
            "add `--ordered` if the lines of all nodes are in chronological order".to_string(),
        );
    }
    rows.extend(view::network(case.program));
    let mut parts = vec![view::rows("answer", rows)];
    parts.push(next(case, steps));
    Document {
        headline: headline(case),
        parts,
        statistics: view::statistics(statistics, Some(&case.answer.search)),
        ..Document::default()
    }
}

/// Returns the numbers of faults of a run in words, if it has any.
fn faults(run: &Explanation) -> Option<String> {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for fault in run.schedule.stem.iter().flat_map(|step| &step.faults) {
        *counts.entry(fault.kind().name()).or_default() += 1;
    }
    let counts = counts.into_iter().map(|(name, count)| counted(count, name));
    Some(Vec::from_iter(counts).join(", ")).filter(|text| !text.is_empty())
}

/// Returns the option for a fault that would allow the refused step.
fn advice_on_faults(case: &ConformCase<'_>) -> Option<String> {
    let Conformance::Refused { attempts, .. } = &case.answer.result else { return None };
    let (attempt, limits) = (attempts.first()?, &case.program.faults);
    let delivered = attempt.before.schedule.stem.iter().flat_map(|step| &step.deliver);
    let mut received = delivered.filter(|one| !case.program.is_timer(one.fact.relation));
    if let Err(Impossible::OutOfOrder { .. }) = attempt.step {
        let omissions = limits.omissions + 1;
        Some(format!(
            "add `--omissions {omissions}` or more if messages can be lost, or `--network any` if they can be reordered"
        ))
    } else {
        let advice = format!(
            "add `--duplications {}` or more if a message can arrive twice",
            limits.duplications + 1
        );
        received.any(|delivered| attempt.absent.contains(&delivered.fact)).then_some(advice)
    }
}

/// Returns the command that replays the run, and what to try next.
fn next<'a>(case: &ConformCase<'_>, mut steps: Vec<String>) -> Part<'a> {
    let mut commands = Vec::new();
    if let Some(run) = case.answer.run().filter(|run| !run.schedule.stem.is_empty()) {
        let schedule = run.schedule.show(case.program);
        if schedule.len() + run.instance.as_ref().map_or(0, String::len) <= MAX_COMMAND
            && let Some(words) = case.shell_words
        {
            commands = view::replays(words, None, &[schedule]);
        } else {
            steps.push("`--format json` prints the run".to_string());
        }
        for rule in &case.program.environment.inputs {
            let taken = run
                .schedule
                .steps()
                .flat_map(|step| &step.input)
                .filter(|one| one.relation == rule.offer)
                .count();
            if rule.limit.is_some_and(|limit| taken > limit as usize) {
                let name = &case.program.relation(rule.relation).name;
                steps.push(format!(
                    "to replay the run, first raise the limit of `{name}` to `may {taken}`"
                ));
            }
        }
        if matches!(case.answer.result, Conformance::Refused { .. } | Conformance::Open { .. }) {
            commands
                .iter_mut()
                .for_each(|(label, _)| *label = "Replay the lines before it".to_string());
        }
    }
    view::next(commands, &steps)
}

/// Returns the rows about one attempt to take the refused step.
fn nearest(program: &Program, name: &str, logged: &LoggedStep, attempt: &Attempt) -> Vec<Row> {
    let who = program.show_node(logged.node);
    let facts = |facts: &mut dyn Iterator<Item = &Fact>| {
        listed(facts.map(|fact| program.show_fact(logged.node, fact)).collect())
    };
    let messages = |messages: &mut dyn Iterator<Item = &LocatedFact>| {
        listed(messages.map(|message| program.show_fact(message.node, &message.fact)).collect())
    };
    let mut lines: Vec<Text> = Vec::new();
    let one = |fact: &Fact| program.show_fact(logged.node, fact);
    let reason = |why: &Impossible| match why {
        Impossible::SeveralMessages => Some(format!(
            "{who} gets one message at a time (`serial`), but the log has more in this step"
        )),
        Impossible::OutOfOrder { fact, earlier, from } => {
            let from = program.show_node(*from);
            Some(format!(
                "{} cannot arrive before {}, which {from} sent earlier (`fifo`)",
                one(fact),
                one(earlier)
            ))
        }
        Impossible::NotOffered { fact } => {
            let input = one(fact);
            Some(format!(
                "no `may` or `must` rule allows {input} here: its body is false, or a message arrives too"
            ))
        }
        Impossible::Crashed => Some(format!("{who} has crashed")),
        Impossible::TooFarAhead { drift } => {
            Some(format!("{who} has to wait for another node (`drift {drift}`)"))
        }
        Impossible::NotInFlight { .. }
        | Impossible::SeveralSenders { .. }
        | Impossible::FaultBesideCrash
        | Impossible::Eval(_)
        | Impossible::Observe(_) => None,
    };
    lines.extend(attempt.step.as_ref().err().and_then(reason).map(Text::from));
    if !attempt.absent.is_empty() {
        let lack =
            if attempt.absent.is_disjoint(&attempt.in_flight) { "not" } else { "too few copies" };
        lines.push(
            Text::from(format!("{lack} in flight to {who}: "))
                .and(facts(&mut attempt.absent.iter())),
        );
    }
    if let Ok(step) = &attempt.step {
        let gets = match step.delivered.is_empty() {
            true => format!("{who} gets no message").into(),
            false => {
                let arrived = facts(&mut step.delivered.iter().map(|delivered| &delivered.fact));
                Text::from(format!("{who} gets ")).and(arrived)
            }
        };
        let mut unsent = attempt.unsent.iter().peekable();
        if unsent.peek().is_some() {
            let sent = messages(&mut step.sent.iter());
            lines.push(
                gets.clone()
                    .and(", but does not send ")
                    .and(messages(&mut unsent))
                    .and("; it sends ")
                    .and(sent),
            );
        }
        if !attempt.unlogged.is_empty() {
            let unlogged = messages(&mut attempt.unlogged.iter());
            lines.push(
                gets.clone().and(" and sends ").and(unlogged).and(", which the log does not have"),
            );
        }
        let missing: Vec<&Fact> = logged.holds.difference(&step.derived).collect();
        if !missing.is_empty() {
            let is_like =
                |fact: &&Fact| missing.iter().any(|missing| missing.relation == fact.relation);
            let like = facts(&mut step.derived.iter().filter(is_like));
            let is_early = missing.iter().all(|fact| step.carried.contains(fact));
            let missing = facts(&mut missing.iter().copied());
            lines.push(
                gets.and(", but these facts do not hold: ")
                    .and(missing)
                    .and("; instead: ")
                    .and(like),
            );
            lines.extend(
                is_early.then(|| {
                    "this step only writes them with `@next`, so log them under `holds` in a later line".into()
                }),
            );
        }
    }
    let own = attempt.carried.iter().filter(|fact| !program.helpers.contains(&fact.relation));
    let kept = related(program, logged, &own.cloned().collect());
    let in_flight = related(program, logged, &attempt.in_flight);
    lines.push(
        Text::from(format!("{who} has stored "))
            .and(kept)
            .and("; in flight to it: ")
            .and(in_flight),
    );
    let name_of = |index| if index == 0 { name } else { "" };
    lines.into_iter().enumerate().map(|(index, line)| Row::new(name_of(index), line)).collect()
}

/// Of many facts, lists those that share a value with a logged step or have no values, and counts
/// the others. A value that is common in a relation, such as the name of a worker, counts there
/// only if the step has no rarer one, such as the name of a job.
fn related(program: &Program, logged: &LoggedStep, facts: &BTreeSet<Fact>) -> Text {
    let sent = logged.sent.iter().map(|message| &message.fact);
    let named = logged
        .input
        .iter()
        .chain(logged.received.iter().flatten())
        .chain(&logged.holds)
        .chain(sent);
    let wanted: BTreeSet<&Value> = named.flat_map(|fact| &fact.values).collect();
    let mut shown: BTreeSet<&Fact> =
        facts.iter().filter(|fact| fact.values.is_empty() || facts.len() <= RARE).collect();
    for rows in Vec::from_iter(facts).chunk_by(|one, other| one.relation == other.relation) {
        let mut sharing: BTreeMap<&Value, BTreeSet<&Fact>> = BTreeMap::new();
        for &fact in rows {
            for value in fact.values.iter().filter(|value| wanted.contains(value)) {
                sharing.entry(value).or_default().insert(fact);
            }
        }
        let rarest = sharing.values().map(BTreeSet::len).min().unwrap_or(0);
        shown.extend(
            sharing.into_values().filter(|group| group.len() <= rarest.max(RARE)).flatten(),
        );
    }
    let list = listed(shown.iter().map(|fact| program.show_fact(logged.node, fact)).collect());
    match facts.len() - shown.len() {
        0 => list,
        others if shown.is_empty() => counted(others as u64, "unrelated fact").into(),
        others => list.and(format!(" and {}", counted(others as u64, "other fact"))),
    }
}

/// Returns a list of facts, or the word "nothing".
fn listed(facts: Vec<String>) -> Text {
    if facts.is_empty() { "nothing".into() } else { Text::facts(facts) }
}
