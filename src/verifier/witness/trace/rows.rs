//! Writes the selected steps, the final state and the reasons as a [`Trace`]. This file lays out
//! sections and rows, which [`effects`] and [`state`] fill in, and [`topics`] lists the reasons.

pub(super) mod effects;
mod state;
mod topics;

use super::claim::Claim;
use super::clauses::Clauses;
use super::decision::outcome;
use super::explanation::Explanation;
use super::facts::{Facts, Located};
use super::selection::{Selection, Visibility};
use super::steps::{Received, Run, Step};
use super::words::{RUN_NAMES, distinct};
use super::{
    EventSource, NodeFault, Trace, TraceChain, TraceColumn, TraceDecision, TraceEvent, TraceRow,
    TraceSection,
};
use dedalus::program::{Fact, NodeId, RelationId, RelationKind};
use effects::EffectWriter;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) struct TraceWriter<'w> {
    clauses: &'w Clauses<'w>,
    runs: &'w [Run<'w>],
    explanation: &'w Explanation<'w>,
    claim: &'w Claim,
    selection: &'w Selection,
    /// The columns of the table that shows the state beside each row.
    columns: Vec<StateColumn>,
}

/// A column of the table of state, which has the facts of one relation at one node.
struct StateColumn {
    node: NodeId,
    relation: RelationId,
    is_default: bool,
}

/// Groups values by their keys, in the order in which these first occur.
fn grouped<K: Ord + Clone, V>(pairs: Vec<(K, V)>) -> Vec<(K, Vec<V>)> {
    let keys = distinct(pairs.iter().map(|(key, _)| key.clone()));
    let mut groups = BTreeMap::<K, Vec<V>>::new();
    for (key, value) in pairs {
        groups.entry(key).or_default().push(value);
    }
    keys.iter().filter_map(|key| groups.remove_entry(key)).collect()
}

impl<'w> TraceWriter<'w> {
    pub(super) fn new(
        explanation: &'w Explanation<'w>,
        claim: &'w Claim,
        selection: &'w Selection,
    ) -> Self {
        let Explanation { clauses, runs, .. } = *explanation;
        let mut writer =
            TraceWriter { clauses, runs, explanation, claim, selection, columns: Vec::new() };
        writer.columns = writer.choose_columns();
        writer
    }

    pub(super) fn trace(&self, decision: Option<TraceDecision>) -> Trace {
        let clauses = self.clauses;
        let program = clauses.program;
        let columns = self.columns.iter().map(|column| TraceColumn {
            node: column.node.index(),
            relation: clauses.name(column.relation).to_string(),
            is_default: column.is_default,
        });
        let topics = self.topics(self.claim.rule);
        let final_state = self.final_state();
        Trace {
            title: if let [only] = self.runs { only.recorded.title.clone() } else { String::new() },
            nodes: program.node_names(),
            rule: self.claim.rule.map(|span| clauses.quote(span)),
            conditions: if decision.is_some() { Vec::new() } else { self.claim.conditions.clone() },
            decision,
            chain: self.labeled_chain(),
            remarks: Vec::from_iter(self.remark_on_batches()),
            sections: self.sections(),
            columns: columns.collect(),
            final_heading: final_state.heading,
            final_state: final_state.lines,
            topics,
        }
    }

    fn labeled_chain(&self) -> Option<TraceChain> {
        let mut chain = self.explanation.chain.clone()?;
        for passage in &mut chain.passages {
            for step in &mut passage.steps {
                step.label.clone_from(&self.selection.labels[passage.run][&step.step]);
            }
        }
        Some(chain)
    }

    /// Many readers expect nodes to handle one message at a time.
    fn remark_on_batches(&self) -> Option<String> {
        let has_batch = |run: &Run<'_>| run.steps.iter().any(|step| step.received.len() > 1);
        let [a, b] = self.runs else { return None };
        let subject = match (has_batch(a), has_batch(b)) {
            (false, false) => return None,
            (true, false) => "Run A has",
            (false, true) => "Run B has",
            (true, true) => "Both runs have",
        };
        Some(format!("{subject} a step with several messages, which `serial;` would rule out."))
    }

    fn sections(&self) -> Vec<TraceSection> {
        let mut sections = Vec::new();
        for (run_index, run) in self.runs.iter().enumerate() {
            let (shared_steps, remaining_steps): (Vec<_>, Vec<_>) =
                run.steps.iter().partition(|step| step.index < self.selection.shared);

            // The shared steps are shown once, but advance the states of both runs.
            let mut states: Vec<&Facts> = run.initial.iter().collect();
            let rows = self.rows(run_index, &shared_steps, &mut states);
            if run_index == 0 && self.runs.len() == 2 {
                sections.push(TraceSection {
                    title: "Both runs".to_string(),
                    rows,
                    ..TraceSection::default()
                });
            }

            let title = if self.runs.len() == 1 {
                String::new()
            } else if run.recorded.fact.is_some() {
                format!("Run {}", RUN_NAMES[run_index])
            } else {
                run.recorded.title.clone()
            };
            let rows = self.rows(run_index, &remaining_steps, &mut states);
            let outcome = match (self.runs, run.contested()) {
                ([_, _], Some(fact)) => outcome(self.clauses, self.runs, &fact, run_index),
                _ => String::new(),
            };
            sections.push(TraceSection {
                title,
                rows,
                ending: self.ending(run_index),
                outcome,
                last: self.final_cells(run),
            });
        }
        sections
    }

    /// Returns the rows for some steps, and advances the state of each node past them.
    fn rows(
        &self,
        run_index: usize,
        steps: &[&'w Step<'w>],
        states: &mut [&'w Facts],
    ) -> Vec<TraceRow> {
        let program = self.clauses.program;
        let run = &self.runs[run_index];
        let writer = EffectWriter { clauses: self.clauses, run, claim: self.claim };
        let labels = &self.selection.labels[run_index];
        let mut rows = Vec::new();
        let mut has_entered_loop = false;
        for &step in steps {
            let node = step.record.node.index();
            states[node] = &step.after;
            let Some(label) = labels.get(&step.index) else { continue };

            let only_starts = step.triggers.is_empty() && step.is_first_of_node() && !step.in_loop;
            let trigger = if only_starts {
                "starts".to_string()
            } else {
                self.describe_triggers(run_index, step)
            };
            let lost = step.lost_messages().filter_map(|message| {
                Some((
                    program.node_of(message.location())?.index(),
                    self.clauses.show_fact(message),
                ))
            });
            let fault = if step.record.crashes() {
                Some(NodeFault::Crash)
            } else {
                step.restarts().then_some(NodeFault::Restart)
            };

            // A reason in either run can cite a shared step.
            let last_run = if step.index < self.selection.shared { 1 } else { run_index };
            let refusal = (run_index..=last_run)
                .find_map(|run| self.explanation.refusals.get(&(run, step.index)));
            rows.push(TraceRow {
                label: label.clone(),
                node,
                trigger,
                events: self.events(run_index, step),
                lost: lost.collect(),
                fault,
                effects: writer.effects(step, refusal),
                is_racing: self.selection.racing[run_index].contains(&step.index),
                is_cited: self.selection.visibility[run_index][step.index] == Visibility::Cited,
                starts_loop: step.in_loop && !has_entered_loop,
                cells: self.cells_after(step, states),
            });
            has_entered_loop = step.in_loop;
        }
        rows
    }

    fn events(&self, run_index: usize, step: &Step<'_>) -> Vec<TraceEvent> {
        let clauses = self.clauses;
        let run = &self.runs[run_index];
        let mut events = Vec::new();
        for (index, fact) in step.triggers.iter().enumerate() {
            let source = match step.received.get(index) {
                Some(received) if clauses.is_timer(run, received) => EventSource::Timer,
                Some(&Received { sending_step, .. }) => EventSource::Message {
                    sender: run.steps[sending_step].record.node.index(),
                    row: self.selection.labels[run_index].get(&sending_step).cloned(),
                },
                None => EventSource::Input,
            };
            let racer = self.selection.racer(run_index, step, fact);
            events.push(TraceEvent { text: clauses.show_fact(fact), source, racer });
        }
        events
    }

    /// Returns `vote from a [3] + timer retry`, where 3 is the label of the sending step.
    fn describe_triggers(&self, run_index: usize, step: &Step<'_>) -> String {
        let clauses = self.clauses;
        let mut texts: Vec<String> = step
            .received
            .iter()
            .map(|received| self.describe_received(run_index, received))
            .collect();
        // Otherwise, what the start does would seem to come from the disconnect.
        let is_set_up =
            |fact: &Fact| clauses.program.relation(fact.relation).kind == RelationKind::Event;
        if step.record.step == 1
            && step.triggers.iter().any(|it| clauses.is_disconnection(it))
            && step.record.derived.iter().any(is_set_up)
        {
            texts.push("starts".to_string());
        }

        // The triggers are the received messages followed by the inputs, of which one from a `may`
        // or `must` rule comes first.
        let inputs = &step.triggers[step.received.len()..];
        for (index, input) in inputs.iter().enumerate() {
            let text = if clauses.is_recovery(input) {
                "recovers".to_string()
            } else if clauses.is_disconnection(input) {
                clauses.show_fact(input)
            } else if index == 0 && step.takes_obligation(clauses.program) {
                format!("must {}", clauses.show_fact(input))
            } else {
                format!("input {}", clauses.show_fact(input))
            };
            texts.push(text);
        }

        if !texts.is_empty() {
            texts.join(" + ")
        } else if self.is_recovery_step(run_index, step) {
            "recovers".to_string()
        } else {
            "no message".to_string()
        }
    }

    /// Whether a step is the first one of a `serial` node after a restart. It has `restarted()` as
    /// a trigger only if some rule reads that.
    fn is_recovery_step(&self, run_index: usize, step: &Step<'_>) -> bool {
        let node = step.record.node;
        let is_previous = |other: &&Step<'_>| {
            other.record.node == node && other.record.step + 1 == step.record.step
        };
        self.clauses.program.is_serial(node)
            && self.runs[run_index].steps.iter().find(is_previous).is_some_and(Step::restarts)
    }

    fn describe_received(&self, run_index: usize, received: &Received) -> String {
        let run = &self.runs[run_index];
        let what = self.clauses.describe_received(run, received);
        match self.selection.labels[run_index].get(&received.sending_step) {
            Some(label) if !self.clauses.is_timer(run, received) => format!("{what} [{label}]"),
            _ => what,
        }
    }

    /// Counts some steps, and names their triggers: `8 steps (digest, tick)`.
    fn summarize(&self, steps: &[&Step<'_>]) -> String {
        let triggers = steps.iter().flat_map(|step| &step.triggers);
        let names: BTreeSet<&str> = triggers.map(|fact| self.clauses.name(fact.relation)).collect();
        let names =
            if names.is_empty() { "no message".to_string() } else { names.iter().join(", ") };
        let noun = if steps.len() == 1 { "step" } else { "steps" };
        format!("{} {noun} ({names})", steps.len())
    }

    /// Returns the sentences below the rows of a run, which account for its hidden steps.
    fn ending(&self, run_index: usize) -> Vec<String> {
        let run = &self.runs[run_index];
        if run.steps.is_empty() {
            return vec!["This is the initial state, before any node takes a step.".to_string()];
        }
        let visibility = &self.selection.visibility[run_index];
        let is_hidden = |step: &Step<'_>| visibility[step.index] == Visibility::Hidden;
        let hidden = run.steps.iter().filter(|step| is_hidden(step) && !step.is_idle());
        let (in_loop, in_stem): (Vec<_>, Vec<_>) = hidden.partition(|step| step.in_loop);

        let mut sentences = Vec::new();
        if !in_stem.is_empty() {
            sentences.push(format!("Not shown without `-v`: {}.", self.summarize(&in_stem)));
        }

        let has_loop = run.loop_steps().next().is_some();
        let is_loop_hidden = run.loop_steps().all(is_hidden);
        if !in_loop.is_empty() {
            let lead = if is_loop_hidden { "Then forever" } else { "The loop also has" };
            let remark = if run.loop_changes_state() { "" } else { "; no state changes" };
            sentences.push(format!("{lead}: {}{remark}.", self.summarize(&in_loop)));
        } else if has_loop && is_loop_hidden && self.runs.len() == 1 {
            let is_empty = sentences.is_empty() && run.steps.iter().all(is_hidden);
            let ending = if is_empty {
                "The nodes stay in their initial state."
            } else {
                "Then nothing more happens."
            };
            sentences.push(ending.to_string());
        }

        if self.clauses.is_over_work_limit() {
            sentences.push("The state is too large for a complete explanation.".to_string());
        }
        sentences
    }
}
