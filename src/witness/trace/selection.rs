//! Decides which steps get a row. In a short run, all do unless they are idle. A long run keeps the
//! cited steps, the faults, the steps that touch what the claim reads, and the causes of all these.
//!
//! The *claim* is the violation or divergence that the trace shows, and a step is *cited* if a
//! reason for the claim refers to it.

use super::claim::Claim;
use super::clauses::{Action, Clause, Clauses};
use super::comparison::RunComparison;
use super::facts::Relations;
use super::preference::move_to_front;
use super::reasons::Explanation;
use super::steps::{Run, Step};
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
    pub comparison: RunComparison,
}

impl Selection {
    /// Selects the steps, and adds to the explanation the guards that keep steps from having an
    /// effect.
    pub(super) fn new(
        explanation: &mut Explanation<'_>,
        claim: &Claim,
        all_steps: bool,
    ) -> Selection {
        let runs = explanation.runs;
        let mut visibility = Vec::new();
        for run_index in 0..runs.len() {
            record_refusals(explanation, run_index, claim);
            visibility.push(relevant_steps(explanation, run_index, claim, all_steps));
        }

        let mut comparison = RunComparison::new(runs, claim);
        for (run_index, visibility) in visibility.iter_mut().enumerate() {
            if let Some(race) = comparison.race {
                let rival_index = 1 - run_index;
                let rival = &runs[rival_index].steps[race[rival_index]];
                reveal_race(&runs[run_index], race[run_index], rival, visibility);
            }
            reveal_causes(&runs[run_index], visibility);
        }
        if all_steps {
            // With idle steps among the rows, each run is shown on its own.
            comparison.shared.clear();
        }

        let mut selection =
            Selection { visibility, labels: vec![BTreeMap::new(); runs.len()], comparison };
        selection.label_shared_steps();
        selection.label_remaining_steps();
        selection
    }

    /// Gives each shared step the same visibility and label in both runs.
    fn label_shared_steps(&mut self) {
        for (&in_a, &in_b) in &self.comparison.shared {
            let visibility = self.visibility[0][in_a].max(self.visibility[1][in_b]);
            self.visibility[0][in_a] = visibility;
            self.visibility[1][in_b] = visibility;
            if visibility != Visibility::Hidden {
                let label = (self.labels[0].len() + 1).to_string();
                self.labels[0].insert(in_a, label.clone());
                self.labels[1].insert(in_b, label);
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
    let run = &runs[run_index];
    let is_handler = |clause: &&Clause| {
        let outlasts_step = clause.action != Action::Derive || clauses.is_stored(clause.target);
        outlasts_step
            && !clauses.acts_as_timer(clause.target)
            && !clauses.program.is_history(clause.target)
    };
    let mut handlers: Vec<_> = clauses.ordinary.iter().filter(is_handler).collect();
    // Of equally close refusals the first one wins, so start with what the claim watches.
    move_to_front(&mut handlers, |clause| claim.watched.contains(&clause.target));

    for step in &run.steps {
        if step.triggers.is_empty() || step.has_effect() || clauses.is_over_work_limit() {
            continue;
        }
        let effects =
            handlers.iter().map(|&clause| (clause, clauses.wildcard(clause.target, None)));
        if let Some(refusal) = clauses.closest_refusal(run.scope(step.index), effects) {
            explanation.refusals.entry((run_index, step.index)).or_insert(refusal);
        }
    }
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
    let cited: BTreeSet<usize> =
        explanation.citations_in(run_index).filter_map(|citation| citation.step).collect();
    let is_short = run.steps.iter().filter(|step| !step.is_idle()).count() <= MAX_SHORT_RUN;
    // Without reasons, nothing says which steps matter.
    let can_abridge = !is_short && !cited.is_empty();

    let read = read_by_claim(clauses, claim, run);
    let inputs = read.iter().flat_map(|&relation| clauses.dependencies(relation));
    let inputs = clauses.with_sources(inputs.collect());

    let visibility = |step: &Step<'_>| {
        let matters = if can_abridge {
            step.has_fault()
                || step.changes().any(|fact| read.contains(&fact.relation))
                || step.triggers.iter().any(|fact| inputs.contains(&fact.relation))
        } else {
            !step.is_idle() || (claim.is_liveness && step.sets_new_timer())
        };
        let is_last = !step.in_loop && step.index + 1 == run.steps.len();
        if cited.contains(&step.index) {
            Visibility::Cited
        } else if matters || is_last || all_steps || run.recorded.shows_idle_steps {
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

/// Shows the step `parting`, in place of which the other run takes the step `rival`. Also shows the
/// step in which this run catches up, by handling a message or input of `rival`.
fn reveal_race(run: &Run<'_>, parting: usize, rival: &Step<'_>, visibility: &mut [Visibility]) {
    visibility[parting].reveal();
    let catches_up = |step: &&Step<'_>| {
        !step.in_loop && step.triggers.iter().any(|trigger| rival.triggers.contains(trigger))
    };
    if let Some(step) = run.steps[parting..].iter().find(catches_up) {
        visibility[step.index].reveal();
    }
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
