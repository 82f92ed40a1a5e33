//! Decides which steps get a row. In a short run, all do unless they are idle. A long run keeps the
//! cited steps, the faults, the steps that touch what the claim reads, and the causes of all these.
//!
//! The *claim* is the violation or divergence that the trace shows, and a step is *cited* if a
//! reason for the claim refers to it.

use super::claim::Claim;
use super::clauses::{Action, Clause, Clauses};
use super::explanation::Explanation;
use super::facts::Relations;
use super::preference::move_to_front;
use super::refusal::Refusal;
use super::steps::{Run, Step, shared_steps};
use crate::decision::{Decision, DecisionKind};
use dedalus::program::{Fact, When};
use std::collections::{BTreeMap, BTreeSet};

/// A run is short if at most this many of its steps are not idle.
const MAX_SHORT_RUN: usize = 40;

/// How a step appears in a trace. A step that two runs share gets the greater of its visibilities
/// in these runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Visibility {
    Hidden,
    Shown,
    Cited,
}

/// What follows the number in the label of a step that only one of two runs takes.
const LABEL_SUFFIXES: [&str; 2] = ["a", "b"];

impl Visibility {
    fn reveal(&mut self) {
        if *self == Visibility::Hidden {
            *self = Visibility::Shown;
        }
    }
}

/// The steps that get a row.
pub(crate) struct Selection {
    /// By run and step.
    pub visibility: Vec<Vec<Visibility>>,
    /// The label of each step that is not hidden, such as `7` or `7a`, by run and step.
    pub labels: Vec<BTreeMap<usize, String>>,
    /// The number of steps with which two runs begin alike. It is 0 for a single run.
    pub shared: usize,
    /// The steps of the decision, by run.
    pub racing: Vec<Vec<usize>>,
    /// The events of the two choices, if the decision is about their order or their batching.
    choices: [Vec<Fact>; 2],
}

impl Selection {
    /// Selects the steps, and adds to the explanation the guards that keep steps from having an
    /// effect.
    pub(super) fn new(
        explanation: &mut Explanation<'_>,
        claim: &Claim,
        decision: Option<Decision>,
        all_steps: bool,
    ) -> Selection {
        let runs = explanation.runs;
        let mut visibility = Vec::new();
        for run_index in 0..runs.len() {
            record_refusals(explanation, run_index, claim);
            visibility.push(relevant_steps(explanation, run_index, claim, all_steps));
        }

        let racing = Vec::from_iter(
            (0..runs.len()).map(|run_index| racing_steps(runs, run_index, decision)),
        );
        for (run_index, visibility) in visibility.iter_mut().enumerate() {
            for &step in &racing[run_index] {
                visibility[step].reveal();
            }
            reveal_causes(&runs[run_index], visibility);
        }

        let labels = vec![BTreeMap::new(); runs.len()];
        let choices = racing_events(runs, decision);
        let mut selection =
            Selection { visibility, labels, shared: shared_steps(runs), racing, choices };
        selection.label_shared_steps();
        selection.label_remaining_steps();
        selection
    }

    /// Returns [`TraceEvent::racer`](super::TraceEvent::racer) for an event of a step.
    pub(super) fn racer(&self, run_index: usize, step: &Step<'_>, event: &Fact) -> Option<usize> {
        if !self.racing[run_index].contains(&step.index) {
            return None;
        }
        self.choices.iter().position(|events| events.contains(event))
    }

    /// Gives each shared step the same visibility and label in both runs.
    fn label_shared_steps(&mut self) {
        for step in 0..self.shared {
            let visibility = self.visibility[0][step].max(self.visibility[1][step]);
            self.visibility[0][step] = visibility;
            self.visibility[1][step] = visibility;
            if visibility != Visibility::Hidden {
                let label = (self.labels[0].len() + 1).to_string();
                self.labels[0].insert(step, label.clone());
                self.labels[1].insert(step, label);
            }
        }
    }

    fn label_remaining_steps(&mut self) {
        let has_two_runs = self.labels.len() == 2;
        for (run_index, labels) in self.labels.iter_mut().enumerate() {
            let suffix = if has_two_runs { LABEL_SUFFIXES[run_index] } else { "" };
            for (step, &visibility) in self.visibility[run_index].iter().enumerate() {
                if visibility != Visibility::Hidden {
                    let number = labels.len() + 1;
                    labels.entry(step).or_insert_with(|| format!("{number}{suffix}"));
                }
            }
        }
    }
}

/// For each step that has a trigger but no effect, records the guard that is to blame.
fn record_refusals(explanation: &mut Explanation<'_>, run_index: usize, claim: &Claim) {
    let Explanation { clauses, runs, .. } = *explanation;
    for step in &runs[run_index].steps {
        if let Some(refusal) = blamed_guard(clauses, &runs[run_index], step, claim) {
            explanation.refusals.entry((run_index, step.index)).or_insert(refusal);
        }
    }
}

/// Returns the guard that keeps a step from having any effect, although it has a trigger.
pub(super) fn blamed_guard<'c>(
    clauses: &'c Clauses<'_>,
    run: &Run<'_>,
    step: &Step<'_>,
    claim: &Claim,
) -> Option<Refusal<'c>> {
    if step.triggers.is_empty() || step.has_effect() || clauses.is_over_work_limit() {
        return None;
    }

    let is_handler = |clause: &&Clause| {
        let outlasts_step = clause.action != Action::Derive || clauses.is_stored(clause.target);
        outlasts_step
            && !clauses.acts_as_timer(clause.target)
            && !clauses.program.is_history(clause.target)
    };
    let mut handlers: Vec<_> = clauses.ordinary.iter().filter(is_handler).collect();
    // Of equally close refusals the first one wins, so start with what the claim watches.
    move_to_front(&mut handlers, |clause| claim.watched.contains(&clause.target));

    let effects = handlers.iter().map(|&clause| (clause, clauses.wildcard(clause.target, None)));
    clauses.closest_refusal(run.scope_of(step), effects)
}

/// Returns the visibility that each step deserves in itself, and not as the cause of another.
fn relevant_steps(
    explanation: &Explanation<'_>,
    run_index: usize,
    claim: &Claim,
    all_steps: bool,
) -> Vec<Visibility> {
    let Explanation { clauses, runs, .. } = *explanation;
    let run = &runs[run_index];
    let cited = explanation.cited_steps(run_index);
    let is_short = run.steps.iter().filter(|step| !step.is_idle()).count() <= MAX_SHORT_RUN;
    // The loops of a divergence only matter if they keep the contested fact from settling.
    let is_settled = runs.len() == 2
        && shared_steps(runs) < run.recorded.stem
        && !runs.iter().any(Run::loop_changes_state)
        && run.contested().is_some_and(|fact| !reads_events(clauses, &fact));
    // Without reasons, nothing says which steps matter.
    let can_abridge = !is_short && (!cited.is_empty() || explanation.chain.is_some());

    let read = read_by_claim(clauses, claim, run);
    let inputs = read.iter().flat_map(|&relation| clauses.dependencies(relation));
    let inputs = clauses.with_sources(inputs.collect());

    let visibility = |step: &Step<'_>| {
        let matters = if step.in_loop && is_settled {
            false
        } else if can_abridge {
            step.has_fault()
                || step.loses_arrivals()
                || step.changes().any(|fact| read.contains(&fact.relation))
                || step.triggers.iter().any(|fact| inputs.contains(&fact.relation))
        } else {
            !step.is_idle()
                || (claim.is_lasting && step.sets_new_timer())
                || interrupts_contested(run, step)
                || precedes_event(clauses, step)
        };
        let is_last = !step.in_loop && step.index + 1 == run.steps.len();
        if cited.contains(&step.index) {
            Visibility::Cited
        } else if matters
            || is_last
            || all_steps
            || (run.recorded.shows_idle_steps && !step.in_loop)
        {
            Visibility::Shown
        } else {
            Visibility::Hidden
        }
    };
    run.steps.iter().map(visibility).collect()
}

/// Returns the relations that any rule of the property reads, or those behind the contested fact.
fn read_by_claim(clauses: &Clauses<'_>, claim: &Claim, run: &Run<'_>) -> Relations {
    let property = run.recorded.property.map(|(property, _)| property.relation);
    clauses.with_sources(claim.watched.iter().copied().chain(property).collect())
}

/// Whether the contested fact is an event, which this step of the loop keeps from being permanent.
fn interrupts_contested(run: &Run<'_>, step: &Step<'_>) -> bool {
    let Some(contested) = run.recorded.fact else { return false };
    let has_it = |step: &Step<'_>| {
        step.record.node == contested.node && step.record.derived.contains(&contested.fact)
    };
    step.in_loop
        && step.record.node == contested.node
        && !has_it(step)
        && run.loop_steps().any(has_it)
}

/// Whether the node has yet to get a fact such as `tick()@3`, so that each of its steps counts.
fn precedes_event(clauses: &Clauses<'_>, step: &Step<'_>) -> bool {
    let mut given = clauses.program.facts.iter().filter(|given| given.node == step.record.node);
    given.any(|given| matches!(given.when, When::Step(due) if due > step.record.step))
}

fn reads_events(clauses: &Clauses<'_>, fact: &Fact) -> bool {
    !clauses.is_stored(fact.relation)
        && clauses.dependencies(fact.relation).iter().any(|&read| clauses.is_event(read))
}

/// Returns the step in which a run takes its choice, and the one in which it catches up with the
/// choice of the other run.
fn racing_steps(runs: &[Run<'_>], run_index: usize, decision: Option<Decision>) -> Vec<usize> {
    let Some(Decision { kind, step }) = decision else { return Vec::new() };
    let rival = &runs[1 - run_index].steps[step];
    let has_whole_batch = kind == DecisionKind::Batch
        && runs[run_index].steps[step].received.len() > rival.received.len();
    let own = &runs[run_index].steps[step];
    let mut later = runs[run_index].steps[step + 1..].iter().filter(|it| it.node == own.node);
    let catching_up = match kind {
        DecisionKind::Loop => return Vec::new(),
        DecisionKind::Order | DecisionKind::Batch if !has_whole_batch => later
            .find(|it| !it.in_loop && it.triggers.iter().any(|fact| rival.triggers.contains(fact))),
        DecisionKind::Order | DecisionKind::Batch | DecisionKind::Fault => None,
    };
    [step].into_iter().chain(catching_up.map(|it| it.index)).collect()
}

/// Returns the events of the two choices. Of a batch and a part of it, the part comes first.
fn racing_events(runs: &[Run<'_>], decision: Option<Decision>) -> [Vec<Fact>; 2] {
    let Some(Decision { kind: kind @ (DecisionKind::Order | DecisionKind::Batch), step }) =
        decision
    else {
        return [Vec::new(), Vec::new()];
    };
    let mut choices = [0, 1].map(|side| runs[side].steps[step].triggers.clone());
    if kind == DecisionKind::Batch {
        choices.sort_by_key(Vec::len);
    }
    choices
}

/// Shows the senders of the messages that shown steps receive, and all earlier writes of their
/// nodes.
fn reveal_causes(run: &Run<'_>, visibility: &mut [Visibility]) {
    let mut nodes = BTreeSet::new();
    let mut senders = BTreeSet::new();
    // Causes precede their effects, so one backward pass also finds the causes of causes.
    for step in run.steps.iter().rev() {
        if senders.contains(&step.index) || (step.changes_state() && nodes.contains(&step.node)) {
            visibility[step.index].reveal();
        }
        if visibility[step.index] == Visibility::Hidden {
            continue;
        }

        nodes.insert(step.node);
        for received in &step.received {
            // Following a periodic timer would show every one of its rounds.
            let sender = &run.steps[received.sending_step];
            let is_periodic = sender.timers.contains(&received.message)
                && (!sender.sets_new_timer() || sender.triggers.is_empty());
            if !is_periodic {
                senders.insert(sender.index);
            }
        }
    }
}
