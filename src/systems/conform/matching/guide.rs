//! Chooses which steps the search tries, and in which order.
//!
//! A state costs more the more lines it leaves unexplained, plus a *penalty* for recent steps that
//! strayed from the log. Its steps are tried in stages:
//!
//! - Stage 0 delivers a message that is not *awaited* (no unexplained line receives it), because
//!   the line for its arrival is probably missing from the log. If there is none, or with
//!   [`DeliveryStrategy::Late`], it does the same as stage 1. In any case, it lets `serial` nodes
//!   recover from a restart, because a log need not list that step.
//! - Stage 1 takes the next line as logged, without any other step before it.
//! - Stage 2 + n tries all steps with n deliveries that the log does not mention.
//!
//! # Why a refusal is right
//!
//! If no run is found, all states were expanded in full, apart from three reductions.
//!
//! **Counter abstraction** (Pnueli, Xu and Zuck, *Liveness with (0, 1, ∞)-Counter Abstraction*, CAV
//! 2002). Copies of a message are counted up to a cap, and more count as any number. With a cap of
//! 4, once `a` has sent `ping()` in five unlogged steps, `b` can receive it a hundred times. This
//! only adds runs.
//!
//! **Subsumption**, as in coverability (Finkel and Schnoebelen, *Well-Structured Transition Systems
//! Everywhere!*, TCS 2001). An unlogged step is left out if all it does is consume timers or
//! unordered messages, as when `b` ignores a stale `ack(1)` from `a`. Every run from the state
//! after it is also possible from the state before it, because nothing has to arrive.
//!
//! **Partial-order reduction** for complete logs (those that have every message that arrived), in
//! the style of persistent sets (Godefroid, *Partial-Order Methods for the Verification of
//! Concurrent Systems*, LNCS 1032, 1996). If a node can take its next line now, without a fault or
//! a limited input, only the steps of this node are expanded. Suppose that `a` logs the arrival of
//! `x()`, `b` logs that of `y()`, and both are in flight. Then we try `a` before `b`, and never `b`
//! before `a`.
//!
//! To see why, let π be a run from this state that explains some lines. No step of another node
//! changes what the chosen node can do first: the messages of its next line are in flight, only the
//! node itself takes them away, and its other steps receive only its own timers. So its first step
//! in π can be moved to the front. If π has no step of this node, π is also possible after the
//! logged step, because more messages in flight never prevent a step. Either way, fewer steps of π
//! or fewer lines are left, and induction does the rest. With `--ordered`, all lines that must
//! precede this one are already explained, so the order is respected too.
//!
//! This reduction is off where steps cannot be moved: with `drift`, connections or timers that wait
//! for each other, while global snapshots are checked, or if the step receives an ordered message,
//! which another sender might send too.

mod attempts;

use super::MatchSettings;
use super::lines::LineIndex;
use super::network::Delivery;
use super::system::{LogSystem, State, Step};
use crate::best_first::{Expanded, Frontier, Guide, INITIAL_STATE, StateNumber};
use dedalus::program::{Feature, NodeId, Value};
use itertools::Itertools;
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use semantics::log::LoggedFault;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// What each unexplained line adds to the cost of a state.
const LINE_COST: u32 = 8;

/// The penalty for a [`Likelihood::Likely`] step. It is so small that several such steps can be
/// taken before anything else is tried.
const LIKELY_STEP_PENALTY: u32 = 1;

/// The penalty for a fault, for a line out of turn, and for an ordinary unlogged step and each of
/// its deliveries.
const DETOUR_PENALTY: u32 = 24;

/// The stages before this one only try the most promising steps.
const FIRST_EXHAUSTIVE_STAGE: u32 = 2;

/// How many of the states that get furthest in the log are kept, to look for near misses.
const MAX_FURTHEST_STATES: usize = 4096;

/// Time and memory are checked once in this many transitions.
const BUDGET_INTERVAL: usize = 256;

/// When to deliver messages that no line receives. This only changes which runs are tried first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeliveryStrategy {
    /// As soon as they are sent.
    Early,
    /// Only when following the log gets stuck.
    Late,
}

#[derive(Debug)]
pub(super) struct LogGuide<'a> {
    pub system: LogSystem<'a>,
    settings: MatchSettings,
    budget: &'a Budget,
    /// For the states to which partial-order reduction applies, the only node to expand.
    chosen_nodes: FxHashMap<StateNumber, NodeId>,
    /// The length of the longest prefix of the log that a state explains.
    pub longest_prefix: usize,
    /// The first states that were found to explain this prefix.
    furthest_states: Vec<StateNumber>,
    /// Among the steps with a runtime error, the one that is furthest in the log.
    pub failure: Option<RejectedStep>,
    /// Among the steps that violate a `never` property, the one that is furthest in the log.
    pub violation: Option<RejectedStep>,
    pub transitions: usize,
}

/// A step that the search did not take, but may have to report.
#[derive(Debug, Clone)]
pub(super) struct RejectedStep {
    /// The state before the step.
    pub state: StateNumber,
    pub step: Step,
    progress: LogProgress,
}

/// How far in the log a step is. Greater is further, and earlier fields count more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct LogProgress {
    explained_prefix: usize,
    lines_left: Reverse<u32>,
    is_logged: bool,
}

/// Makes a rejected step the `furthest` one if it is further in the log.
fn keep_furthest(
    furthest: &mut Option<RejectedStep>,
    state: StateNumber,
    step: &Step,
    progress: LogProgress,
) {
    if furthest.as_ref().is_none_or(|furthest| progress > furthest.progress) {
        *furthest = Some(RejectedStep { state, step: step.clone(), progress });
    }
}

/// A state that is being expanded.
struct Expansion<'f, 'a> {
    frontier: &'f mut Frontier<LogGuide<'a>>,
    number: StateNumber,
    state: State,
    /// The lines that can come next, in the order in which to try them.
    enabled_lines: Vec<LineIndex>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Likelihood {
    /// An unlogged step that the real system has probably taken. It is exempt from subsumption.
    Likely,
    Ordinary,
}

/// What came of trying a step.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Tried {
    /// The step is impossible, contradicts its line, fails, or violates a property.
    Rejected,
    /// It uses up a fault or a limited input.
    Costly,
    /// It uses up neither.
    Free { is_new_state: bool },
}

impl Tried {
    fn is_free(self) -> bool {
        matches!(self, Tried::Free { .. })
    }
}

/// A step to which an exhaustive stage adds a subset of the `optional` deliveries.
struct BaseStep<'d> {
    step: Step,
    optional: &'d [Delivery],
}

impl Guide for LogGuide<'_> {
    type State = State;
    type Step = Step;
    const STAGE_COST: u32 = DETOUR_PENALTY;

    fn is_goal(&self, state: &State) -> bool {
        self.lines_left(state) == 0
    }

    fn expand(
        &mut self,
        frontier: &mut Frontier<Self>,
        number: StateNumber,
        stage: u32,
    ) -> Result<Expanded, Bound> {
        let state = frontier.state(number).clone();
        let enabled_lines = self.enabled_lines(&state);
        let from = &mut Expansion { frontier, number, state, enabled_lines };

        let delivers_early =
            self.settings.strategy == DeliveryStrategy::Early && !self.system.guarantees.complete;
        if stage == 0 {
            self.try_recovery_steps(from)?;
        }
        if stage == 0 && delivers_early {
            let has_delivered = self.deliver_unawaited(from)?;
            if has_delivered {
                return Ok(Expanded::Partly);
            }
        }
        if stage < FIRST_EXHAUSTIVE_STAGE {
            self.follow_log(from)?;
            return Ok(Expanded::Partly);
        }

        let extra_deliveries = (stage - FIRST_EXHAUSTIVE_STAGE) as usize;
        let chosen_node = self.chosen_nodes.get(&number).copied();
        let mut expanded = Expanded::Fully;
        for node in self.system.program.node_ids() {
            let is_pruned = chosen_node.is_some_and(|chosen| chosen != node);
            if is_pruned || from.state.nodes[node].has_crashed {
                continue;
            }
            if self.try_all_steps(from, node, extra_deliveries)? == Expanded::Partly {
                expanded = Expanded::Partly;
            }
        }
        Ok(expanded)
    }
}

impl<'a> LogGuide<'a> {
    pub(super) fn new(system: LogSystem<'a>, settings: MatchSettings, budget: &'a Budget) -> Self {
        LogGuide {
            system,
            settings,
            budget,
            chosen_nodes: FxHashMap::default(),
            longest_prefix: 0,
            furthest_states: vec![INITIAL_STATE],
            failure: None,
            violation: None,
            transitions: 0,
        }
    }

    pub(crate) fn initial_frontier(&self) -> Frontier<Self> {
        let state = self.system.initial_state();
        let cost = self.lines_left(&state).saturating_mul(LINE_COST);
        Frontier::new(state, cost)
    }

    /// Returns the first unexplained line of each node.
    fn next_lines(&self, state: &State) -> impl Iterator<Item = LineIndex> {
        NodeId::enumerate(&state.nodes)
            .filter_map(|(id, node)| self.system.lines.of_node(id, node.explained))
    }

    /// Returns the next lines that `--ordered` does not hold back, sorted by *rank*: the order in
    /// which they probably happened.
    fn enabled_lines(&self, state: &State) -> Vec<LineIndex> {
        let lines = &self.system.lines;
        let mut enabled: Vec<LineIndex> = self.next_lines(state).collect();
        if self.system.guarantees.ordered {
            let prefix = self.explained_prefix(state);
            enabled.retain(|&line| lines[line].required_prefix <= prefix);
        }
        enabled.sort_by_key(|&line| lines[line].rank);
        enabled
    }

    /// Returns the number of lines before the first unexplained one.
    fn explained_prefix(&self, state: &State) -> usize {
        self.next_lines(state).min().map_or(self.system.lines.len(), |first| first as usize)
    }

    fn lines_left(&self, state: &State) -> u32 {
        let explained: u32 = state.nodes.iter().map(|node| node.explained).sum();
        self.system.lines.len() as u32 - explained
    }

    /// Tries the unlogged recovery step of each `serial` node that has just restarted.
    fn try_recovery_steps(&mut self, from: &mut Expansion<'_, 'a>) -> Result<(), Bound> {
        for node in self.system.program.node_ids() {
            if self.system.is_recovering(&from.state, node) {
                self.try_step(from, Step::idle(node), Likelihood::Likely)?;
            }
        }
        Ok(())
    }

    /// Tries to deliver each message that is not awaited, until one leads to a new state without a
    /// fault. Returns whether one does.
    fn deliver_unawaited(&mut self, from: &mut Expansion<'_, 'a>) -> Result<bool, Bound> {
        for node in self.system.program.node_ids() {
            let explained = from.state.nodes[node].explained;
            let batch_size = 1;
            for delivery in self.system.unlogged_messages(&from.state, node, batch_size) {
                let is_duplicate = delivery.slot.is_some_and(|slot| slot.is_duplicate);
                let Some(message) = self.system.as_written(delivery.fact) else { continue };
                if is_duplicate || self.system.lines.awaited_copies(node, explained, message) > 0 {
                    continue;
                }
                let step = Step::idle(node).also_receiving(&[delivery]);
                let tried = self.try_step(from, step, Likelihood::Likely)?;
                if matches!(tried, Tried::Free { is_new_state: true }) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Tries the enabled lines, until one can be taken without a fault or a limited input.
    fn follow_log(&mut self, from: &mut Expansion<'_, 'a>) -> Result<(), Bound> {
        for line in from.enabled_lines.clone() {
            for step in self.system.steps_as_logged(&from.state, line) {
                let is_free = self.try_with_optional_timer(from, &step)?;
                if !is_free {
                    continue;
                }

                if step.ending.is_none()
                    && let Some(ending) = self.ending_in_next_line(&from.state, &step)
                {
                    let with_ending = Step { ending: Some(ending), ..step.clone() };
                    self.try_step(from, with_ending, Likelihood::Ordinary)?;
                }
                if self.can_move_to_front(&step) {
                    self.chosen_nodes.insert(from.number, step.node);
                }
                return Ok(());
            }
        }

        // The lines may just be waiting for what no log has.
        let program = self.system.program;
        for node in program.node_ids() {
            for step in self.system.connection_steps(&from.state, node) {
                let is_hidden = self.system.is_hidden(&from.state, &step);
                let likelihood = if is_hidden { Likelihood::Likely } else { Likelihood::Ordinary };
                self.try_step(from, step, likelihood)?;
            }
        }

        // With `drift`, they may be waiting for the slowest nodes to catch up.
        if program.delivery.drift.is_some() {
            for id in program.node_ids() {
                let node = &from.state.nodes[id];
                if node.lead == 0 && !node.has_crashed {
                    self.try_step(from, Step::idle(id), Likelihood::Likely)?;
                }
            }
        }
        Ok(())
    }

    /// Tries a step as it is, and then with each unlogged timer, until a variant is
    /// [`Tried::Free`]. Returns whether one is.
    fn try_with_optional_timer(
        &mut self,
        from: &mut Expansion<'_, 'a>,
        step: &Step,
    ) -> Result<bool, Bound> {
        if self.try_step(from, step.clone(), Likelihood::Ordinary)?.is_free() {
            return Ok(true);
        }
        for timer in self.likely_timers(&from.state, step) {
            let with_timer = step.also_receiving(&[timer]);
            if self.try_step(from, with_timer, Likelihood::Ordinary)?.is_free() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether a [`Tried::Free`] logged step meets the other conditions of partial-order
    /// reduction.
    fn can_move_to_front(&self, step: &Step) -> bool {
        let program = self.system.program;
        let waiting = [Feature::Drift, Feature::Durations, Feature::Connections];
        let nodes_wait = waiting.iter().any(|&feature| program.has(feature));
        let checks_snapshots = self.settings.avoids_violations && self.system.has_global_invariants;
        // Only ordered messages and duplicates have a slot in a packet.
        let receives_from_packet = step.deliveries.iter().any(|delivery| delivery.slot.is_some());
        self.system.guarantees.complete && !nodes_wait && !checks_snapshots && !receives_from_packet
    }

    /// Returns the unlogged timers that may fire in a step, starting with those whose values all
    /// occur in its line. If the line sends `retry(7)`, for example, `timeout(7)` comes before
    /// `timeout(8)`. Ties go to the timer that was interned last.
    fn likely_timers(&self, state: &State, step: &Step) -> Vec<Delivery> {
        if !step.deliveries.is_empty() && self.system.program.is_serial(step.node) {
            return Vec::new();
        }

        let facts = &self.system.store.facts;
        let logged_values: BTreeSet<&Value> = match step.line {
            Some(index) => {
                let line = &self.system.lines[index];
                let sent = line.sent.iter().map(|(_, fact)| fact);
                sent.chain(&line.holds).flat_map(|&fact| &facts.get(fact).values).collect()
            }
            None => BTreeSet::new(),
        };

        let mut timers = self.system.unlogged_timers(state, step.node);
        timers.sort_by_key(|timer| {
            let values = &facts.get(timer.fact).values;
            let fits_line = values.iter().all(|value| logged_values.contains(value));
            Reverse((fits_line, timer.fact))
        });
        timers
    }

    /// Returns the restart or crash in the node's line after `step`, if that line says nothing
    /// else. The step can then explain that line too.
    fn ending_in_next_line(&self, state: &State, step: &Step) -> Option<LoggedFault> {
        let explained = state.nodes[step.node].explained;
        let position = if step.line.is_some() { explained + 1 } else { explained };
        self.system.lines.bare_ending(step.node, position)
    }

    /// Tries all steps of a node with exactly `extra` deliveries that the log does not mention.
    /// The node is fully expanded if no step can have more.
    fn try_all_steps(
        &mut self,
        from: &mut Expansion<'_, 'a>,
        node: NodeId,
        extra: usize,
    ) -> Result<Expanded, Bound> {
        let timers = self.system.unlogged_timers(&from.state, node);
        // Looking one message further into each channel reveals whether another stage is needed.
        let mut deliverable = self.system.unlogged_messages(&from.state, node, extra + 1);
        deliverable.extend(&timers);

        let mut bases = vec![BaseStep { step: Step::idle(node), optional: &deliverable }];
        let lines = &self.system.lines;
        if let Some(&line) = from.enabled_lines.iter().find(|&&line| lines[line].node == node) {
            let lists_its_messages = lines[line].received.is_some();
            let optional = if lists_its_messages { &timers } else { &deliverable };
            for step in self.system.steps_as_logged(&from.state, line) {
                bases.push(BaseStep { step, optional });
            }
        }
        // A step that takes an *offer* (an input from a `may` or `must` rule) receives nothing.
        if extra == 0 {
            let with_offers = self.variants_with_offers(&from.state, &bases);
            bases.extend(with_offers);
            let steps = self.system.connection_steps(&from.state, node);
            bases.extend(steps.into_iter().map(|step| BaseStep { step, optional: &[] }));
        }

        for base in bases {
            let endings = self.possible_endings(&from.state, &base.step);
            for chosen in base.optional.iter().copied().combinations(extra) {
                for &ending in &endings {
                    let step = Step { ending, ..base.step.also_receiving(&chosen) };
                    self.try_step(from, step, Likelihood::Ordinary)?;
                }
            }
        }

        let is_serial = self.system.program.is_serial(node);
        let max_extra = if is_serial { deliverable.len().min(1) } else { deliverable.len() };
        Ok(if extra < max_extra { Expanded::Partly } else { Expanded::Fully })
    }

    /// Returns the variants of `bases` that take an offer which the log does not mention. A log
    /// with inputs has all steps of `may` rules, but those of `must` rules only if it has every
    /// step.
    fn variants_with_offers<'d>(
        &mut self,
        state: &State,
        bases: &[BaseStep<'d>],
    ) -> Vec<BaseStep<'d>> {
        let program = self.system.program;
        let has_inputs = self.system.guarantees.has_inputs;
        let input_rules = &program.environment.inputs;
        let has_must_rule = input_rules.iter().any(|rule| rule.is_fair);
        let are_all_offers_logged =
            has_inputs && (self.system.guarantees.has_steps || !has_must_rule);
        if input_rules.is_empty() || are_all_offers_logged {
            return Vec::new();
        }

        let mut variants = Vec::new();
        for base in bases.iter().filter(|base| base.step.offer.is_none()) {
            // If the idle step fails, this is noticed when it is tried.
            let offers = self.system.available_offers(state, &base.step).unwrap_or_default();
            for offer in offers {
                if !has_inputs || program.is_obligation(self.system.store.relation_of(offer)) {
                    let step = Step { offer: Some(offer), ..base.step.clone() };
                    variants.push(BaseStep { step, optional: base.optional });
                }
            }
        }
        variants
    }

    /// Returns the ways in which a step can end, where `None` is without a restart or crash.
    fn possible_endings(&self, state: &State, step: &Step) -> Vec<Option<LoggedFault>> {
        let mut endings = vec![step.ending];
        if step.ending.is_some() {
            return endings;
        }

        // An unlogged crash is only tried if a property can see it, or if it can free the other
        // nodes from waiting: for a step of this node, for its timer, or for a message that it
        // loses.
        let program = self.system.program;
        let is_crash_observed = self.settings.avoids_violations && program.watches_crashes();
        let waiting = [
            Feature::Drift,
            Feature::Durations,
            Feature::Causal,
            Feature::SortedSends,
            Feature::Connections,
        ];
        let crash_matters =
            is_crash_observed || waiting.iter().any(|&feature| program.has(feature));

        let logged = self.ending_in_next_line(state, step);
        for ending in [LoggedFault::Restart, LoggedFault::Crash] {
            let is_allowed = match ending {
                LoggedFault::Restart => state.faults_left.restarts > 0,
                LoggedFault::Crash => state.faults_left.crashes > 0 && crash_matters,
            };
            let is_in_log = logged == Some(ending);
            if is_allowed || is_in_log {
                endings.push(Some(ending));
            }
        }
        endings
    }

    /// Takes a step if possible, and adds the state after it to the frontier unless it is subsumed.
    fn try_step(
        &mut self,
        from: &mut Expansion<'_, 'a>,
        mut step: Step,
        likelihood: Likelihood,
    ) -> Result<Tried, Bound> {
        self.count_transition()?;
        let Some(after) = self.successor(from, &step)? else { return Ok(Tried::Rejected) };
        let can_be_subsumed = step.line.is_none() && likelihood == Likelihood::Ordinary;
        if can_be_subsumed && self.is_subsumed(&from.state, &after, step.node) {
            return Ok(Tried::Free { is_new_state: false });
        }

        let uses_fault = after.faults_left != from.state.faults_left;
        let uses_input = after.inputs_taken != from.state.inputs_taken;
        step.penalty = self.penalty_after(from, &step, likelihood);
        if uses_fault {
            step.penalty = step.penalty.saturating_add(DETOUR_PENALTY);
        }

        let is_new_state = self.add_state(from, step, after);
        Ok(if uses_fault || uses_input { Tried::Costly } else { Tried::Free { is_new_state } })
    }

    fn count_transition(&mut self) -> Result<(), Bound> {
        self.transitions += 1;
        if self.transitions > self.budget.max_transitions {
            return Err(Bound::Transitions);
        }
        if self.transitions.is_multiple_of(BUDGET_INTERVAL) {
            self.budget.check_growth(self.system.store.maps.growth())?;
        }
        Ok(())
    }

    /// Returns the accumulated penalty after a step, not counting its faults. Following the log
    /// forgives all earlier detours.
    fn penalty_after(&self, from: &Expansion<'_, 'a>, step: &Step, likelihood: Likelihood) -> u32 {
        let added = match (step.line, likelihood) {
            (Some(line), _) => {
                let is_in_turn = from.enabled_lines.first() == Some(&line);
                if is_in_turn || self.settings.strategy == DeliveryStrategy::Late {
                    return 0;
                }
                DETOUR_PENALTY
            }
            (None, Likelihood::Likely) => LIKELY_STEP_PENALTY,
            (None, Likelihood::Ordinary) => DETOUR_PENALTY * (1 + step.deliveries.len() as u32),
        };
        let previous_step = from.frontier.steps_back(from.number).next();
        previous_step.map_or(0, |previous| previous.penalty).saturating_add(added)
    }

    /// Adds a successor to the frontier, and notes how far it gets. Returns whether it is new.
    fn add_state(&mut self, from: &mut Expansion<'_, 'a>, step: Step, state: State) -> bool {
        let prefix = self.explained_prefix(&state);
        if prefix > self.longest_prefix {
            self.longest_prefix = prefix;
            self.furthest_states.clear();
        }

        let cost = self.lines_left(&state).saturating_mul(LINE_COST).saturating_add(step.penalty);
        let Some(number) = from.frontier.add(from.number, step, state, cost) else { return false };
        if prefix == self.longest_prefix && self.furthest_states.len() < MAX_FURTHEST_STATES {
            self.furthest_states.push(number);
        }
        true
    }

    /// Returns the state after a step, or `None` if it is [`Tried::Rejected`]. Runtime errors and
    /// violations are remembered, in case the search finds no run.
    fn successor(&mut self, from: &Expansion<'_, 'a>, step: &Step) -> Result<Option<State>, Bound> {
        let error = match self.take_and_observe(from, step) {
            Ok(state) => return Ok(state),
            Err(error) => error,
        };
        if let Some(bound) = error.bound() {
            return Err(bound);
        }
        let progress = self.progress(&from.state, step);
        keep_furthest(&mut self.failure, from.number, step, progress);
        Ok(None)
    }

    /// Like [`Self::successor`], but passes on runtime errors.
    fn take_and_observe(
        &mut self,
        from: &Expansion<'_, 'a>,
        step: &Step,
    ) -> Result<Option<State>, EvalError> {
        let Some(mut successor) = self.system.take(&from.state, step)? else { return Ok(None) };
        if self.settings.avoids_violations {
            let violates = self.system.observe(&from.state, step, &mut successor)?;
            if violates {
                let progress = self.progress(&from.state, step);
                keep_furthest(&mut self.violation, from.number, step, progress);
                return Ok(None);
            }
        }
        Ok(Some(successor.state))
    }

    /// Returns how far in the log a step from `state` is.
    fn progress(&self, state: &State, step: &Step) -> LogProgress {
        LogProgress {
            explained_prefix: self.explained_prefix(state),
            lines_left: Reverse(self.lines_left(state)),
            is_logged: step.line.is_some(),
        }
    }

    /// Returns whether `after` equals `before`, except that `node` may have fewer timers and
    /// unordered messages.
    fn is_subsumed(&self, before: &State, after: &State, node: NodeId) -> bool {
        let old = &before.nodes[node].inbox;
        let new = &after.nodes[node].inbox;
        let mut restored = after.clone();
        restored.nodes[node].inbox.timers = old.timers;
        restored.nodes[node].inbox.unordered = old.unordered;
        if restored != *before {
            return false;
        }

        let mut changes = Vec::new();
        self.system.store.maps.diff(old.timers, new.timers, &mut changes);
        self.system.store.maps.diff(old.unordered, new.unordered, &mut changes);
        changes.iter().all(|change| change.new < change.old)
    }
}
