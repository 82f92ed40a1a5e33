//! Describes a real run in the rows of the usual traces: what arrived, what changed in the replies,
//! and what was sent.

use crate::contract::Contract;
use crate::failure::FailureKind;
use crate::host::{Report, SentMessage};
use crate::network::MessageName;
use crate::run::{RealStep, Run, RunEnd};
use crate::values::{RealFact, excerpt, shortened};
use conform::notation::fact_from_json;
use dedalus::program::outcome::EXTRA;
use dedalus::program::{NodeId, Program, RelationId};
use dedalus::source::SourceMap;
use itertools::Itertools as _;
use render::words::{counted, listed};
use serde_json::Value as Json;
use std::collections::{BTreeMap, BTreeSet};
use witness::file::driven::DrivenTrigger;
use witness::trace::{
    EventSource, NodeFault, RuleQuote, StateCell, StepEffectKind, Trace, TraceColumn, TraceEvent,
    TraceRow, TraceSection,
};

/// A row shows this many characters of a body.
const MAX_BODY: usize = 60;

/// A row or a final state lists this many facts of one relation.
const MAX_FACTS: usize = 12;

/// Writes a label, or the fact of an input or a timer.
fn show_json_fact(program: &Program, fact: &[Json]) -> String {
    if let Some(fact) = RealFact::from_json(program, fact) {
        return fact.show(program);
    }
    excerpt(&match fact_from_json(fact) {
        Some((name, values)) if values.is_empty() => name.to_string(),
        Some((name, values)) => format!("{name}({})", values.iter().join(", ")),
        None => Json::from(fact).to_string(),
    })
}

/// A label that is only a name says less than the body.
fn show_message(program: &Program, message: &SentMessage) -> String {
    let body = shortened(&message.body.text, MAX_BODY);
    match &message.label[..] {
        [] => body,
        name @ [_] => format!("{} {body}", show_json_fact(program, name)),
        label => show_json_fact(program, label),
    }
}

/// Names a step that has not been taken.
pub(crate) fn show_choice(program: &Program, trigger: &DrivenTrigger) -> String {
    match trigger {
        DrivenTrigger::Idle => "an idle step".to_string(),
        DrivenTrigger::Input { fact, .. } => format!("input {}", show_json_fact(program, fact)),
        DrivenTrigger::Timer(fact) => format!("timer {}", show_json_fact(program, fact)),
        DrivenTrigger::Message { .. } => "a delivery".to_string(),
        DrivenTrigger::Restart => "a restart".to_string(),
        DrivenTrigger::Disconnect(peer) => format!("a disconnect from {}", excerpt(peer)),
        DrivenTrigger::Notice { peer, .. } => {
            format!("the end of a connection to {}", excerpt(peer))
        }
    }
}

/// Names what a step handles, for a sentence.
pub(crate) fn show_occasion(program: &Program, step: &RealStep) -> String {
    match (&step.received, &step.trigger) {
        (Some((from, _)), _) => format!("a message from {}", program.show_node(*from)),
        (_, DrivenTrigger::Idle) if !step.inputs.is_empty() => {
            format!("input {}", step.inputs.iter().map(|it| it.show(program)).join(", "))
        }
        _ if step.is_start => "its start".to_string(),
        (_, trigger) => show_choice(program, trigger),
    }
}

fn fault(step: &RealStep) -> Option<NodeFault> {
    if step.faults.crash {
        Some(NodeFault::Crash)
    } else {
        (step.trigger == DrivenTrigger::Restart).then_some(NodeFault::Restart)
    }
}

/// Writes a fact whose first value is its location.
fn show_located(program: &Program, fact: &RealFact) -> String {
    let plain =
        RealFact { relation: fact.relation, values: fact.values[1..].to_vec() }.show(program);
    if program.is_unlocated(fact.relation) {
        plain
    } else {
        format!("{plain} at {}", fact.values[0])
    }
}

/// Describes a fact that violates a property. Its first value is its location.
pub(crate) fn show_forbidden_fact(program: &Program, fact: &RealFact) -> String {
    if let Some(convergence) = program.convergence(fact.relation)
        && let [has, lacks, row @ ..] = &fact.values[..]
    {
        let row = RealFact { relation: convergence.relation, values: row.to_vec() }.show(program);
        return format!("{has} has {row}, but {lacks} does not");
    }
    if let Some(outcome) = program.stated_outcome(fact.relation)
        && let [node, kind, row @ ..] = &fact.values[..]
    {
        let row = RealFact { relation: outcome.output, values: row.to_vec() }.show(program);
        let verb = if kind.to_string() == EXTRA.to_string() { "should not have" } else { "lacks" };
        return format!("{node} {verb} {row}");
    }
    match program.promise_name(fact.relation) {
        Some(promise) => format!("{} breaks `{promise}`", fact.values[0]),
        None => format!("the replies give {}", show_located(program, fact)),
    }
}

/// Returns the trace of a run, with a title that may be empty.
pub(crate) fn trace(contract: &Contract, sources: &SourceMap, run: &Run, title: String) -> Trace {
    let program = &contract.program;
    let failure = run.failure.as_ref();
    let relevant = match failure.map(|failure| failure.kind) {
        Some(FailureKind::Violation(goal) | FailureKind::Unmet(goal)) => {
            contract.cone(goal.relation)
        }
        _ => contract.reported.clone(),
    };
    let stored = contract.reported.iter().filter(|&&relation| !program.is_event(relation));
    let empty = Report::default();
    let mut writer = TraceWriter {
        program,
        columns: stored
            .flat_map(|&relation| program.node_ids().map(move |node| (relation, node)))
            .collect(),
        latest: vec![&empty; program.nodes.len()],
        labels: BTreeMap::new(),
        cut_off: Vec::from_iter(run.steps.iter().flat_map(|step| &step.cut_off).copied()),
        relevant,
    };

    let rows = writer.rows(run);
    if let RunEnd::Busy { .. } = run.end {
        for step in &run.steps {
            writer.latest[step.node] = &step.report;
        }
    }
    let column = |&(relation, node): &(RelationId, NodeId)| TraceColumn {
        node: node.index(),
        relation: program.relation(relation).name.clone(),
        is_default: writer.relevant.contains(&relation),
    };
    Trace {
        nodes: program.node_names(),
        rule: failure.and_then(|it| it.rule).map(|rule| RuleQuote::new(sources, rule)),
        conditions: Vec::from_iter(failure.and_then(|it| it.evidence.clone())),
        sections: vec![TraceSection {
            title,
            rows,
            ending: Vec::from_iter(ending(run)),
            last: writer.cells(None),
            ..TraceSection::default()
        }],
        columns: writer.columns.iter().map(column).collect(),
        final_heading: "Final state".to_string(),
        final_state: writer.final_state(),
        ..Trace::default()
    }
}

fn ending(run: &Run) -> Option<String> {
    let hidden = run.steps.iter().filter(|step| step.is_counted()).count() - run.length();
    let steps = counted(hidden as u64, "more step");
    match run.end {
        RunEnd::Cut => None,
        RunEnd::AtRest => {
            Some("Then it is at rest: no message, timer or `must` step is left.".to_string())
        }
        RunEnd::Repeats { rounds, .. } => Some(format!(
            "It was seen to repeat this for {}, with {steps}.",
            counted(rounds as u64, "round")
        )),
        RunEnd::Busy { rounds, .. } => {
            Some(format!("It is still busy after {}.", counted(rounds as u64, "round")))
        }
    }
}

struct TraceWriter<'t> {
    program: &'t Program,
    /// The relations that matter to the verdict.
    relevant: BTreeSet<RelationId>,
    columns: Vec<(RelationId, NodeId)>,
    /// The latest report of each node.
    latest: Vec<&'t Report>,
    /// The labels of the steps that have a row, by their indices.
    labels: BTreeMap<usize, String>,
    /// The messages that are lost with a connection, by addressee.
    cut_off: Vec<(NodeId, MessageName)>,
}

impl<'t> TraceWriter<'t> {
    fn rows(&mut self, run: &'t Run) -> Vec<TraceRow> {
        let mut loop_start =
            if let RunEnd::Repeats { start, .. } = run.end { Some(start) } else { None };
        let kind = run.failure.as_ref().map(|failure| failure.kind);
        let mut rows = Vec::new();
        for (index, step) in run.shown_steps().iter().enumerate() {
            let before = std::mem::replace(&mut self.latest[step.node], &step.report);
            let is_failing = run.end == RunEnd::Cut
                && index + 1 == run.steps.len()
                && kind != Some(FailureKind::Unavailable);
            let mut effects = self.effects(index, step, before);
            if is_failing && matches!(kind, Some(FailureKind::Error | FailureKind::Hang)) {
                effects = vec![(StepEffectKind::Fault, "no reply".to_string())];
            } else if effects.is_empty() && (step.is_counted() || is_failing) {
                effects.push((StepEffectKind::Plain, "no change".to_string()));
            } else if effects.is_empty() {
                continue;
            }

            let label = (rows.len() + 1).to_string();
            self.labels.insert(index, label.clone());
            let sender = if let DrivenTrigger::Message { sent_in, .. } = step.trigger {
                Some(&self.labels[&sent_in])
            } else {
                None
            };
            let lost = step.report.sent.iter().filter(|it| self.copies(index, step, it) == 0);
            rows.push(TraceRow {
                label,
                node: step.node.index(),
                trigger: self.trigger(step, sender),
                events: Vec::from_iter(self.event(step, sender)),
                lost: lost.map(|it| (it.to.index(), show_message(self.program, it))).collect(),
                fault: fault(step),
                effects,
                starts_loop: loop_start.take_if(|start| *start <= index).is_some(),
                cells: self.cells(Some((step.node, before))),
                ..TraceRow::default()
            });
        }
        rows
    }

    /// Returns how often a message of the step with this index can arrive.
    fn copies(&self, index: usize, step: &RealStep, message: &SentMessage) -> usize {
        let is_message = |(to, name): &(NodeId, MessageName)| {
            (*to, name.sent_in, name.position) == (message.to, index, message.position)
        };
        if self.cut_off.iter().any(is_message) { 0 } else { step.copies(self.program, message) }
    }

    /// `sender` is the label of the step that has sent the message, if the step receives one.
    fn event(&self, step: &RealStep, sender: Option<&String>) -> Option<TraceEvent> {
        let program = self.program;
        if let Some((from, message)) = &step.received {
            let source = EventSource::Message { sender: from.index(), row: sender.cloned() };
            return Some(TraceEvent::new(show_message(program, message), source));
        }
        if let Some(connection) = step.connection_events.disconnected {
            let fact = show_json_fact(program, &connection.fact(program, "disconnected"));
            return Some(TraceEvent::new(fact, EventSource::Input));
        }
        let (fact, source) = match &step.trigger {
            DrivenTrigger::Input { fact, .. } => (fact, EventSource::Input),
            DrivenTrigger::Timer(fact) => (fact, EventSource::Timer),
            _ => return None,
        };
        Some(TraceEvent::new(show_json_fact(program, fact), source))
    }

    fn trigger(&self, step: &RealStep, sender: Option<&String>) -> String {
        let program = self.program;
        if let (Some((from, message)), Some(label)) = (&step.received, sender) {
            format!(
                "{} from {} [{label}]",
                show_message(program, message),
                program.show_node(*from)
            )
        } else if step.trigger == DrivenTrigger::Restart {
            "restarts".to_string()
        } else if let Some(connection) = step.connection_events.disconnected {
            show_json_fact(program, &connection.fact(program, "disconnected"))
        } else if step.is_idle() {
            "no message".to_string()
        } else if step.is_counted() {
            show_occasion(program, step)
        } else {
            "starts".to_string()
        }
    }

    fn effects(
        &self,
        index: usize,
        step: &RealStep,
        before: &Report,
    ) -> Vec<(StepEffectKind, String)> {
        let program = self.program;
        let after = &step.report;
        let mut texts = self.changes(&before.state, &after.state);
        texts.extend(self.list("reports ", &after.events));
        let recorded = step.recorded.iter().filter(|fact| self.relevant.contains(&fact.relation));
        texts.extend(
            recorded.take(MAX_FACTS).map(|fact| format!("records {}", show_located(program, fact))),
        );

        let waiting = BTreeSet::from_iter(
            before.timers.iter().filter(|timer| !step.inputs.contains(timer)).cloned(),
        );
        texts.extend(self.list("sets timer ", &(&after.timers - &waiting)));
        texts.extend(self.list("cancels timer ", &(&waiting - &after.timers)));

        let mut effects =
            Vec::from_iter(texts.into_iter().map(|text| (StepEffectKind::Plain, text)));
        if let DrivenTrigger::Disconnect(peer) = &step.trigger {
            let text = format!("the connection to {} breaks", excerpt(peer));
            effects.insert(0, (StepEffectKind::Fault, text));
        }
        let describe =
            |it: &&SentMessage| (show_message(program, it), self.copies(index, step, it));
        for ((message, copies), alike) in &after.sent.iter().chunk_by(describe) {
            let addressees = alike.map(|message| program.show_node(message.to)).join(", ");
            let (kind, fate) = match copies {
                0 => (StepEffectKind::Fault, " (lost)"),
                1 => (StepEffectKind::Send, ""),
                _ => (StepEffectKind::Fault, " (duplicated)"),
            };
            effects.push((kind, format!("sends {message} to {addressees}{fate}")));
        }
        if step.faults.crash {
            effects.push((StepEffectKind::Fault, "crashes".to_string()));
        }
        effects
    }

    /// Writes an update of a table as in `term(number: 1→2)`, and other changes with a sign.
    fn changes(&self, before: &BTreeSet<RealFact>, after: &BTreeSet<RealFact>) -> Vec<String> {
        let mut removed = before - after;
        let mut added = after - before;
        let mut texts = Vec::new();
        for new in after.difference(before).take(MAX_FACTS) {
            let Some(keys) = self.program.columns.get(&new.relation).and_then(|it| it.keys) else {
                continue;
            };
            let has_key = |old: &&RealFact| {
                old.relation == new.relation && old.values[..keys] == new.values[..keys]
            };
            let Some(old) = removed.iter().find(has_key).cloned() else { continue };

            let column = |(old, new): (_, _)| {
                Some(excerpt(&if old == new { format!("{new}") } else { format!("{old}→{new}") }))
            };
            texts.push(self.program.spell_atom(
                new.relation,
                old.values.iter().zip(&new.values).map(column).collect(),
            ));
            removed.remove(&old);
            added.remove(new);
        }
        [texts, self.list("−", &removed), self.list("+", &added)].concat()
    }

    /// Returns one text for each relation, with a prefix before each fact.
    fn list<'f>(&self, prefix: &str, facts: impl IntoIterator<Item = &'f RealFact>) -> Vec<String> {
        let mut texts = Vec::new();
        for (_, facts) in &facts.into_iter().chunk_by(|fact| fact.relation) {
            let facts =
                Vec::from_iter(facts.map(|fact| format!("{prefix}{}", fact.show(self.program))));
            texts.push(listed(&facts, MAX_FACTS));
        }
        texts
    }

    /// Returns the current state, and marks where that of a node differs from an earlier report.
    fn cells(&self, earlier: Option<(NodeId, &Report)>) -> Vec<StateCell> {
        let cell = |&(relation, node): &(RelationId, NodeId)| {
            let rows = |report: &Report| {
                let facts = report.state.iter().filter(|fact| fact.relation == relation);
                Vec::from_iter(facts.map(|fact| {
                    if fact.values.is_empty() {
                        "true".to_string()
                    } else {
                        fact.values.iter().join(", ")
                    }
                }))
            };
            let facts = rows(self.latest[node]);
            StateCell {
                is_marked: earlier
                    .is_some_and(|(actor, report)| actor == node && rows(report) != facts),
                facts,
            }
        };
        self.columns.iter().map(cell).collect()
    }

    fn final_state(&self) -> Vec<(String, Vec<String>)> {
        let of_node = |node: NodeId| {
            let facts =
                self.latest[node].state.iter().filter(|it| self.relevant.contains(&it.relation));
            (self.program.show_node(node), self.list("", facts))
        };
        self.program.node_ids().map(of_node).filter(|(_, facts)| !facts.is_empty()).collect()
    }
}
