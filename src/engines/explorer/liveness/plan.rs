//! Turns a path of the search into a *plan*: the steps that a run of the program should take.
//!
//! Planning undoes three reductions. It writes out the silent path of each move, applies the
//! renamings of symmetry to the steps before them, and decides how often each [free
//! step](super::free_steps) is taken. If `a` retries `ping`, and the path lets `b` receive that
//! lasting message three times, then the plan repeats the retry three times.
//!
//! A message may also have become lasting because two states were joined, or because a longer cycle
//! piles up its copies (pumping), and then no free step supplies its copies. Such a plan can fail
//! when it is [executed](super::execution).
//!
//! A *move* is one step with the *silent path* before it, the steps of its node that no other node
//! notices. A *free* step can repeat at will, so its messages are *lasting*: the search does not
//! count their copies.

use super::configurations::SendMode;
use super::faults::FaultVariant;
use super::free_steps::SaturationStep;
use super::ids::{
    ConfigurationId, List, LoopStateId, MessageId, StemStateId, StepId, TransitionId,
};
use super::loops::{LoopGraph, LoopOrigin};
use super::messages::MessageSource;
use super::states::GlobalState;
use super::stems::{StemMove, StoredStems};
use super::steps::Steps;
use super::tables::{FairTables, TableAccess};
use super::transitions::{Transition, TransitionKind};
use crate::reduction::renaming::IDENTITY;
use dedalus::program::NodeId;
use rustc_hash::FxHashMap;
use search::system::SearchStop;

/// Why finishing or executing a plan has produced no run.
pub(super) enum PlanError {
    /// We find no run that follows the plan.
    Infeasible,
    Stopped(SearchStop),
}

impl<S: Into<SearchStop>> From<S> for PlanError {
    fn from(stop: S) -> Self {
        PlanError::Stopped(stop.into())
    }
}

/// Each repetition of a free step can need several of an earlier one, so we give up after this
/// many.
const MAX_REPETITIONS: usize = 1 << 16;

/// Planning takes quadratic time, so from this many steps on it checks the limits. A shorter plan
/// is finished even after a timeout.
const LONG_PLAN: usize = 1 << 10;

/// A step of a plan.
#[derive(Debug, Clone, Copy)]
pub(super) struct PlannedStep {
    pub step: StepId,
    /// The multiset of messages that it receives.
    pub received: List<MessageId>,
    pub variant: FaultVariant,
    /// Whether it can be taken several times in a row.
    is_repeatable: bool,
    /// Whether it has to be taken even if no later step needs its messages.
    is_required: bool,
    /// How often it is taken, which may be never. [`RunPlanner::finish`] decides this.
    pub repetitions: u32,
}

/// A plan under construction.
pub(super) struct RunPlanner<'t, 'p> {
    pub tables: &'t mut FairTables<'p>,
    plan: Vec<PlannedStep>,
    /// The last state of the search for stems that the plan has reached.
    pub state: GlobalState,
}

impl<'t, 'p> RunPlanner<'t, 'p> {
    /// Plans the path to a state of the search for stems.
    pub(super) fn to_stem_state(
        tables: &'t mut FairTables<'p>,
        stems: &mut StoredStems<'_>,
        end: StemStateId,
    ) -> Result<Self, SearchStop> {
        let mut initial = tables.initial_state()?;
        let plan = plan_saturation(tables, &mut initial, Vec::new())?;
        let mut planner = RunPlanner { tables, plan, state: initial };

        for entry in stems.path_to(end)?.into_iter().skip(1) {
            planner.retrace(entry.last_move)?;
            // After a join, the stored state has more lasting messages than the result of the move.
            planner.state = entry.state;
        }
        Ok(planner)
    }

    /// Plans the path to a state of the graph of loops.
    pub(super) fn to_loop_state(
        tables: &'t mut FairTables<'p>,
        stems: &mut StoredStems<'_>,
        graph: &LoopGraph,
        end: LoopStateId,
    ) -> Result<Self, SearchStop> {
        let mut edges_backward = Vec::new();
        let mut current = end;
        let (stem_state, rest_points) = loop {
            match graph.origins[current] {
                LoopOrigin::Stem { state, rest_points } => break (state, rest_points),
                LoopOrigin::Edge(edge) => {
                    edges_backward.push(edge);
                    current = edge.from;
                }
            }
        };

        let mut planner = RunPlanner::to_stem_state(tables, stems, stem_state)?;
        let rest_points = planner.tables.steps.list(rest_points).to_vec();
        for (node, rest_point) in NodeId::enumerate(rest_points) {
            planner
                .add_silent_path(node, &|tables, end| tables.at_loop_start(end) == rest_point)?;
        }

        for edge in edges_backward.into_iter().rev() {
            let mut source = graph.state(edge.from);
            planner.plan.extend(plan_saturation(planner.tables, &mut source, Vec::new())?);
            planner.plan.push(planner.required_step(edge.transition, FaultVariant::default()));
        }
        Ok(planner)
    }

    /// Repeats what [`TableAccess::expand`] did for one move from the current state, and adds its
    /// steps.
    fn retrace(
        &mut self,
        StemMove { transition, variant_index }: StemMove,
    ) -> Result<(), SearchStop> {
        let step = self.tables.transition(transition).step;
        let variant = TableAccess::Write(self.tables).variant(&self.state, step, variant_index)?;
        let variant = variant.unwrap_or_default();
        self.add_move(transition, variant)?;

        let mut next = self.state.clone();
        TableAccess::Write(self.tables).take_transition(
            &mut next,
            transition,
            variant,
            SendMode::InStem,
        )?;
        self.plan.extend(plan_saturation(self.tables, &mut next, self.state.nodes.clone())?);

        let permutation = TableAccess::Write(self.tables).canonicalize(&mut next)?;
        if self.plan.len() >= LONG_PLAN {
            self.tables.steps.budget.check()?;
        }
        self.rename(permutation)
    }

    fn required_step(&self, transition: TransitionId, variant: FaultVariant) -> PlannedStep {
        let Transition { step, received, kind, .. } = self.tables.transition(transition);
        let is_repeatable = kind == TransitionKind::Free && !variant.crashes();
        PlannedStep { step, received, variant, is_repeatable, is_required: true, repetitions: 0 }
    }

    /// Adds a transition, after the silent path that leads to it from the current state.
    pub(super) fn add_move(
        &mut self,
        transition: TransitionId,
        variant: FaultVariant,
    ) -> Result<(), SearchStop> {
        let Transition { from, step, .. } = self.tables.transition(transition);
        let node = self.tables.steps.node(step);
        self.add_silent_path(node, &|_, end| end == from)?;

        // A free step that only fills buffers is taken just as often as its messages are needed.
        let steps = &self.tables.steps;
        let has_other_effect = steps[step].effect.recorded.is_some()
            || !steps[step].effect.violated.is_empty()
            || steps.sent_and_timers(step).any(|message| steps.message(message).is_early);
        let mut planned = self.required_step(transition, variant);
        if planned.is_repeatable && !has_other_effect {
            planned.is_required = false;
        }
        self.plan.push(planned);
        Ok(())
    }

    /// Adds a shortest silent path of a node, from the current state to a configuration that passes
    /// a test. There must be one.
    pub(super) fn add_silent_path(
        &mut self,
        node: NodeId,
        is_end: &dyn Fn(&mut FairTables<'_>, ConfigurationId) -> bool,
    ) -> Result<(), SearchStop> {
        let start = self.state.nodes[node];
        if is_end(self.tables, start) {
            return Ok(());
        }
        let closure = self.tables.silent_closure(start)?;
        let end = closure.iter().find(|member| is_end(self.tables, member.configuration));
        let end = end.expect("internal error: a move without its silent path");

        // Each member comes after its predecessor, so one backward pass finds the whole path.
        let mut path_backward = Vec::new();
        let mut current = end.configuration;
        for member in closure.iter().rev() {
            if member.configuration == current
                && let Some(transition) = member.reached_by
            {
                path_backward.push(self.required_step(transition, FaultVariant::default()));
                current = self.tables.transition(transition).from;
            }
        }
        self.plan.extend(path_backward.into_iter().rev());
        Ok(())
    }

    /// Renames the steps so far. They still start in the initial state, which is its own image.
    fn rename(&mut self, permutation: u32) -> Result<(), SearchStop> {
        if permutation == IDENTITY {
            return Ok(());
        }
        for PlannedStep { step, received, variant, .. } in &mut self.plan {
            *step = self.tables.renamed_step(permutation, *step)?;
            *received = self.tables.renamed_messages(permutation, *received);
            variant.lost = self.tables.renamed_messages(permutation, variant.lost);
            variant.duplicated = self.tables.renamed_messages(permutation, variant.duplicated);
        }
        Ok(())
    }

    /// Returns the plan, with enough repetitions of free steps for all that it receives, and to
    /// leave the copies of `stock` in flight. Fails with [`PlanError::Infeasible`] if that takes
    /// too many.
    pub(super) fn finish(self, stock: &[MessageId]) -> Result<Vec<PlannedStep>, PlanError> {
        let end = self.plan.len();
        let mut supply = Supply {
            steps: &self.tables.steps,
            plan: self.plan,
            repetitions_left: end + MAX_REPETITIONS,
            unclaimed: FxHashMap::default(),
        };

        for position in 0..end {
            if supply.plan[position].is_required {
                supply.add_repetition(position)?;
            }
        }
        for &message in stock {
            if let CopySource::Repetition { sender } = supply.claim_copy(message, end) {
                supply.add_repetition(sender)?;
            }
        }
        Ok(supply.plan)
    }
}

/// Calls [`TableAccess::saturate`], and returns the steps that it takes. With an empty `saturated`,
/// no node is skipped.
fn plan_saturation(
    tables: &mut FairTables<'_>,
    state: &mut GlobalState,
    mut saturated: Vec<ConfigurationId>,
) -> Result<Vec<PlannedStep>, SearchStop> {
    let mut trace = Vec::new();
    TableAccess::Write(tables).saturate_with_trace(state, &mut saturated, Some(&mut trace))?;

    let planned = trace.into_iter().map(|SaturationStep { step, adds_early_facts }| PlannedStep {
        step,
        received: tables.steps[step].inbox,
        variant: FaultVariant::default(),
        is_repeatable: true,
        is_required: adds_early_facts,
        repetitions: 0,
    });
    Ok(planned.collect())
}

/// Where a claimed copy comes from.
enum CopySource {
    /// It is no message on the network, so we do not count its copies.
    TimerOrOffer,
    AlreadySent,
    /// The caller has to repeat the free step at this position.
    Repetition {
        sender: usize,
    },
    /// No step of the plan can send it, so executing the plan may fail.
    Missing,
}

/// Matches each copy that a plan receives with an earlier step that sends it.
struct Supply<'s, 'p> {
    steps: &'s Steps<'p>,
    plan: Vec<PlannedStep>,
    repetitions_left: usize,
    /// For each message and position in the plan, the copies that are sent there minus those that
    /// are claimed. It is negative while a repetition is still to be added.
    unclaimed: FxHashMap<(MessageId, usize), i32>,
}

impl Supply<'_, '_> {
    /// Takes the step at a position once more, and likewise the free steps that this needs.
    fn add_repetition(&mut self, position: usize) -> Result<(), PlanError> {
        let steps = self.steps;
        let mut stack = vec![position];
        while let Some(position) = stack.pop() {
            if position >= LONG_PLAN {
                steps.budget.check()?;
            }
            if self.repetitions_left == 0 {
                return Err(PlanError::Infeasible);
            }
            self.repetitions_left -= 1;
            self.plan[position].repetitions += 1;

            let PlannedStep { step, received, variant, .. } = self.plan[position];
            let arriving = steps.sent(step).iter().filter(|&&id| !steps.contains(variant.lost, id));
            for &message in arriving.chain(steps.list(variant.duplicated)) {
                *self.unclaimed.entry((message, position)).or_default() += 1;
            }

            for &message in steps.list(received) {
                if let CopySource::Repetition { sender } = self.claim_copy(message, position) {
                    stack.push(sender);
                }
            }
        }
        Ok(())
    }

    /// Claims a copy for the step at the position `receiver`.
    fn claim_copy(&mut self, message: MessageId, receiver: usize) -> CopySource {
        let Supply { steps, plan, unclaimed, .. } = self;
        if steps.message(message).source != MessageSource::Network {
            return CopySource::TimerOrOffer;
        }

        let mut senders =
            (0..receiver).filter(|&position| steps.sends(plan[position].step, message));
        for sender in senders.clone() {
            if let Some(copies) = unclaimed.get_mut(&(message, sender))
                && *copies > 0
            {
                *copies -= 1;
                return CopySource::AlreadySent;
            }
        }

        let Some(sender) = senders.find(|&position| plan[position].is_repeatable) else {
            return CopySource::Missing;
        };
        *unclaimed.entry((message, sender)).or_default() -= 1;
        CopySource::Repetition { sender }
    }
}
