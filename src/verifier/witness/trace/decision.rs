//! Puts the decision between two runs into words: the two choices, and what each leads to.

use super::TraceDecision;
use super::clauses::Clauses;
use super::facts::{Located, matching};
use super::steps::{Run, Step};
use super::words::distinct;
use crate::decision::{Decision, DecisionKind};
use dedalus::program::{ConnectionPart, Fact, Fault, Program};
use itertools::Itertools;
use semantics::StepRecord;

impl Decision {
    /// Returns what the outcome depends on, such as "whether `seal` or `data` reaches s first".
    /// `runs` has the steps of the two runs between which this is the decision.
    pub fn question(self, program: &Program, runs: [&[StepRecord]; 2]) -> String {
        let [a, b] = runs.map(|records| &records[self.step]);
        let node = program.show_node(a.node);
        match self.kind {
            DecisionKind::Order => order_question(program, a, b),
            DecisionKind::Batch => format!("whether messages reach {node} in the same step"),
            DecisionKind::Loop => "which steps repeat forever".to_string(),
            DecisionKind::Fault => {
                let has_faults = |run: &&[StepRecord]| run.iter().any(StepRecord::has_faults);
                let further = if runs.iter().all(has_faults) { "one more fault: " } else { "" };
                format!("{further}{}", fault_question(program, a, b))
            }
        }
    }
}

fn fault_question(program: &Program, a: &StepRecord, b: &StepRecord) -> String {
    let node = program.show_node(a.node);
    let message = |to| format!("a message from {node} to {}", program.show_node(to));
    match extra_fault(a, b).or(extra_fault(b, a)) {
        Some(Fault::Omission(to, _)) => format!("whether {} is lost", message(*to)),
        Some(Fault::Duplication(to, _)) => format!("whether {} is duplicated", message(*to)),
        Some(Fault::Restart) => format!("whether {node} restarts"),
        Some(Fault::Crash(_)) => format!("whether {node} crashes"),
        None => {
            match [a, b].iter().find(|step| step.disconnects).and_then(|it| it.input.as_ref()) {
                Some(offer) => {
                    let peer = program.show_value(offer.values[0]);
                    format!("whether the connection between {node} and {peer} breaks")
                }
                None => format!("a fault at {node}"),
            }
        }
    }
}

fn extra_fault<'r>(step: &'r StepRecord, other: &StepRecord) -> Option<&'r Fault> {
    step.faults.iter().find(|fault| !other.faults.contains(fault))
}

fn order_question(program: &Program, a: &StepRecord, b: &StepRecord) -> String {
    let node = program.show_node(a.node);
    let event = |step: &StepRecord| {
        let input = step.input.as_ref().map(|offer| program.input_of(offer).relation);
        let relation = input.or(step.delivered.first().map(|delivered| delivered.fact.relation))?;
        Some(match program.connection_part(relation) {
            None => &program.relation(relation).name,
            Some(ConnectionPart::Wire) => program.source_name(relation),
            Some(ConnectionPart::Receipt) => return None,
            Some(_) => "disconnected",
        })
    };
    // A fault moves with its step, and may be all that matters about it.
    for (step, other) in [(a, b), (b, a)] {
        if step.has_faults()
            && let Some(event) = event(other)
        {
            return format!("whether {node} handles `{event}` before or after a step with a fault");
        }
    }

    match (event(a), event(b)) {
        (Some(x), Some(y)) if x == y => format!("which `{x}` {node} handles first"),
        (Some(x), Some(y)) => format!("whether {node} handles `{x}` or `{y}` first"),
        (Some(x), None) | (None, Some(x)) => {
            format!("whether {node} takes a step before it handles `{x}`")
        }
        (None, None) => format!("the order of two steps of {node}"),
    }
}

/// Describes the decision between two runs, of which the first has the contested fact.
pub(super) fn describe(
    clauses: &Clauses<'_>,
    runs: &[Run<'_>],
    decision: Decision,
) -> TraceDecision {
    TraceDecision {
        decision,
        choices: [0, 1].map(|side| choice(clauses, &runs[side], &runs[1 - side], decision)),
        outcomes: match &runs[0].contested() {
            Some(fact) => outcomes(clauses, runs, fact),
            None => [0, 1].map(|side| runs[side].recorded.title.clone()),
        },
    }
}

fn choice(clauses: &Clauses<'_>, run: &Run<'_>, other: &Run<'_>, decision: Decision) -> String {
    let (step, rival) = (&run.steps[decision.step], &other.steps[decision.step]);
    let handled = events(clauses, run, step);
    match decision.kind {
        DecisionKind::Batch if step.received.len() > rival.received.len() => {
            format!("{handled} together")
        }
        DecisionKind::Order | DecisionKind::Batch if step.has_fault() => {
            format!("{handled} first, with its fault")
        }
        DecisionKind::Order | DecisionKind::Batch => format!("{handled} first"),
        DecisionKind::Fault => fault(clauses, run, step, rival),
        DecisionKind::Loop => {
            let node = run.recorded.fact.map(|fact| fact.node);
            let steps =
                run.loop_steps().filter(|step| node.is_none_or(|node| step.record.node == node));
            format!(
                "forever: {}",
                steps.map(|step| events(clauses, run, step)).dedup().join(", then ")
            )
        }
    }
}

/// Returns `vote(1) from a and timer retry`.
fn events(clauses: &Clauses<'_>, run: &Run<'_>, step: &Step<'_>) -> String {
    if step.takes_input() {
        let word = if step.takes_obligation(clauses.program) { "must" } else { "input" };
        return format!("{word} {}", clauses.show_fact(&step.triggers[step.received.len()]));
    }
    if let Some(ending) = step.endings.first() {
        return format!("the end of {}", ending.name(clauses.program));
    }
    if step.received.is_empty() {
        return format!("a step without messages{}", clauses.on_triggers(&step.triggers));
    }
    step.received.iter().map(|received| clauses.describe_received(run, received)).join(" and ")
}

/// Says which fault a step has beyond those of its rival.
fn fault(clauses: &Clauses<'_>, run: &Run<'_>, step: &Step<'_>, rival: &Step<'_>) -> String {
    let affected = step.sent.iter().filter(|sent| !rival.sent.contains(sent));
    let messages = distinct(affected.map(|sent| clauses.show_fact(&sent.message)));
    let verb = if messages.len() == 1 { "is" } else { "are" };
    let messages = messages.join(", ");
    let when = match (&step.triggers[..], step.is_first_of_node()) {
        ([], true) => "its first step".to_string(),
        ([], false) => "a step without messages".to_string(),
        (triggers, _) => format!("its step{}", clauses.on_triggers(triggers)),
    };
    match extra_fault(step.record, rival.record) {
        None if step.record.disconnects && !rival.record.disconnects => "a disconnect".to_string(),
        None if run.steps.iter().any(Step::has_fault) => "not that fault".to_string(),
        None => match extra_fault(rival.record, step.record) {
            Some(Fault::Omission(..)) => "no loss",
            Some(Fault::Duplication(..)) => "no duplicate",
            Some(Fault::Restart) => "no restart",
            Some(Fault::Crash(_)) => "no crash",
            None => "no disconnect",
        }
        .to_string(),
        Some(Fault::Omission(..)) => format!("{messages} {verb} lost"),
        Some(Fault::Duplication(..)) => format!("{messages} {verb} duplicated"),
        Some(Fault::Restart) => format!("a restart after {when}"),
        Some(Fault::Crash(_)) => format!("a crash in {when}"),
    }
}

/// Says that only the first run ends with a fact, and what the second has instead.
pub(super) fn outcomes(clauses: &Clauses<'_>, runs: &[Run<'_>], fact: &Fact) -> [String; 2] {
    let contrast = match Absence::of(clauses, runs, fact) {
        Absence::Intermittent => "that fact comes and goes forever".to_string(),
        Absence::Replaced(rival) => format!("it ends with {} instead", clauses.show_fact(rival)),
        Absence::Plain => "it does not".to_string(),
    };
    [outcome(clauses, runs, fact, 0), contrast]
}

/// Says how one of the runs ends, in a sentence that stands on its own.
pub(super) fn outcome(clauses: &Clauses<'_>, runs: &[Run<'_>], fact: &Fact, side: usize) -> String {
    let node = clauses.show_location(fact);
    let what = clauses.show_fact(fact);
    if side == 0 {
        return format!("{node} ends with {what}");
    }
    match Absence::of(clauses, runs, fact) {
        Absence::Intermittent => format!("{what} comes and goes at {node} forever"),
        Absence::Replaced(rival) => format!("{node} ends with {}", clauses.show_fact(rival)),
        Absence::Plain => format!("{node} ends without {what}"),
    }
}

/// The way in which the second run lacks the contested fact.
enum Absence<'r> {
    Intermittent,
    /// Only this run has a similar fact.
    Replaced(&'r Fact),
    Plain,
}

impl<'r> Absence<'r> {
    fn of(clauses: &Clauses<'_>, runs: &'r [Run<'_>], fact: &Fact) -> Self {
        let (with, without) = (&runs[0], &runs[1]);
        if without.loop_steps().any(|step| without.facts_in(step).contains(fact)) {
            return Absence::Intermittent;
        }

        let slot = clauses.aggregate_group(fact).unwrap_or_else(|| clauses.slot(fact));
        let similar = clauses.wildcard(fact.relation, Some(fact.location()));
        let is_permanent = |fact: &Fact| {
            let mut steps = without.loop_steps().filter(|step| step.node == fact.location());
            steps.all(|step| without.facts_in(step).contains(fact))
        };
        let mut rivals =
            matching(&without.final_facts, &slot).chain(matching(&without.final_facts, &similar));
        let rival = rivals.find(|rival| !with.final_facts.contains(rival) && is_permanent(rival));
        rival.map_or(Absence::Plain, Absence::Replaced)
    }
}
