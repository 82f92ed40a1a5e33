//! Chooses the steps of the search for a run that explains a log. They are tried in stages:
//!
//! 1. A message that no later line receives arrives at once, because its line is probably missing.
//!    With [`Strategy::Late`], such messages arrive only when nothing else is possible.
//! 2. The next logged step is taken, without any other step before it.
//! 3. All other steps are tried, with more and more messages.
//!
//! **Why a refusal is right.** If no run is found, all states were expanded in full, with three
//! exceptions.
//!
//! - *Copies* of a message are counted up to a cap. More copies count as any number. This only adds
//!   runs.
//! - *Useless steps.* A step is left out if all that it does is to remove timers or unordered
//!   messages. Every run from the state after it is also possible from the state before it, because
//!   nothing has to arrive.
//! - *Complete logs.* If a node can take its next logged step now, without a fault or a limited
//!   input, the search only expands the steps of this node. Let π be a run from this state that
//!   explains some lines. No step of another node changes what this node can do first: the messages
//!   of its next logged step are in flight, only the node itself takes them away, and its other
//!   steps receive only its own timers. So the first step of this node in π can be moved to the
//!   front. If π has no step of this node, it is also possible after the logged step, because more
//!   messages in flight never prevent a step. Either way, fewer steps of π or fewer logged steps
//!   are left. With `--ordered`, all logged steps that must come before this one are already taken,
//!   so the order holds too. This is not used if steps cannot be moved, which is with `drift` or
//!   global snapshots, or if the step receives an ordered message, which another sender might send
//!   too.

use super::network::Delivery;
use super::system::{State, Step, System};
use crate::best_first::{Frontier, Guide};
use dedalus::program::{NodeId, Value};
use explorer::eval::store::FactId;
use rustc_hash::FxHashMap;
use search::sorting::{InsertAll, SharedSort};
use semantics::budget::{Bound, Budget};
use semantics::log::Ending;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// How much a logged step that is left counts against a state. A message that no later line
/// receives counts as 1 when it arrives. So several of them can arrive before anything else is
/// tried.
const LEFT: u32 = 8;

/// How much a fault or any other step that the log does not have counts against a state, for each
/// message and besides.
const DETOUR: u32 = 24;

/// The stage in which the next logged step is tried.
const AS_LOGGED: u32 = 1;

/// The maximum number of nearest states that are remembered.
const MAX_NEAREST: usize = 4096;

/// When messages arrive that no line receives. This only changes which runs the search tries first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Strategy {
    /// As soon as they are sent.
    Early,
    /// When a line needs it.
    Late,
}

/// How near a step is to the log: the number of logged steps that are explained before it, from the
/// start of the log and in all, and whether it is logged.
type Nearness = (usize, u32, bool);

#[derive(Debug)]
pub(super) struct LogGuide<'a> {
    pub system: System<'a>,
    strategy: Strategy,
    budget: &'a Budget,
    /// The states of which only the steps of one node are expanded.
    focus: FxHashMap<u32, NodeId>,
    /// The greatest number of logged steps from the start of the log that a state explains, and the
    /// states that do.
    pub nearest: (usize, Vec<u32>),
    /// The nearest step in which a rule fails, and the nearest one that violates a property, each
    /// with its state.
    pub failure: Option<(Nearness, u32, Step)>,
    pub violation: Option<(Nearness, u32, Step)>,
    pub transitions: usize,
}

/// A state that is being expanded.
struct Visit<'f, 'a> {
    frontier: &'f mut Frontier<LogGuide<'a>>,
    number: u32,
    state: State,
    /// The logged steps that can come next, in the order in which to try them.
    next: Vec<u32>,
}

/// What came of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Tried {
    is_new: bool,
    /// Whether the step uses up neither a fault nor a limited input.
    is_free: bool,
}

impl Guide for LogGuide<'_> {
    type State = State;
    type Step = Step;
    const STAGE_COST: u32 = DETOUR;

    fn is_goal(&self, state: &State) -> bool {
        self.left(state) == 0
    }

    fn expand(
        &mut self,
        frontier: &mut Frontier<Self>,
        number: u32,
        stage: u32,
    ) -> Result<bool, Bound> {
        let state = frontier.state(number).clone();
        let lines = &self.system.lines.all;
        let mut next = Vec::from_iter(self.next(&state));
        let explained = self.explained(&state);
        next.retain(|&logged| {
            !self.system.options.ordered || lines[logged as usize].earlier <= explained
        });
        next.shared_sort_by_key(|&logged| lines[logged as usize].rank);
        let visit = &mut Visit { frontier, number, state, next };
        let is_early = self.strategy == Strategy::Early && !self.system.options.complete;
        if stage < AS_LOGGED && is_early && self.deliver_unawaited(visit)? {
            return Ok(true);
        }
        if stage <= AS_LOGGED {
            return self.follow_log(visit).map(|()| true);
        }
        let mut is_more = false;
        let focus = self.focus.get(&number).copied();
        for node in
            self.system.program.node_ids().filter(|&node| focus.is_none_or(|only| only == node))
        {
            is_more |= !visit.state.at(node).has_crashed
                && self.try_all(visit, node, (stage - AS_LOGGED - 1) as usize)?;
        }
        Ok(is_more)
    }
}

impl<'a> LogGuide<'a> {
    pub fn new(
        system: System<'a>,
        strategy: Strategy,
        budget: &'a Budget,
    ) -> (Self, Frontier<Self>) {
        let frontier =
            Frontier::new(system.initial(), (system.lines.all.len() as u32).saturating_mul(LEFT));
        let focus = FxHashMap::default();
        let nearest = (0, vec![0]);
        (
            LogGuide {
                system,
                strategy,
                budget,
                focus,
                nearest,
                failure: None,
                violation: None,
                transitions: 0,
            },
            frontier,
        )
    }

    /// Returns the next logged step of each node.
    fn next(&self, state: &State) -> impl Iterator<Item = u32> {
        self.system
            .program
            .node_ids()
            .filter_map(|node| self.system.lines.of_node(node, state.at(node).done))
    }

    /// Returns the number of logged steps before the first one that is not explained.
    fn explained(&self, state: &State) -> usize {
        self.next(state).min().map_or(self.system.lines.all.len(), |first| first as usize)
    }

    fn left(&self, state: &State) -> u32 {
        self.system.lines.all.len() as u32 - state.nodes.iter().map(|node| node.done).sum::<u32>()
    }

    fn is_awaited(&self, state: &State, node: NodeId, fact: FactId) -> bool {
        self.system.lines.awaited(node, state.at(node).done, fact) > 0
    }

    /// Returns the timers that may fire without a line.
    fn timers(&self, state: &State, node: NodeId) -> Vec<Delivery> {
        if self.system.options.has_timers {
            return Vec::new();
        }
        let timers = self.system.store.maps.entries(state.at(node).inbox.timers);
        timers.into_iter().map(|[fact, _]| Delivery { fact: FactId(fact), packet: None }).collect()
    }

    /// Returns the messages that a step with `size` of them may receive without a line, apart from
    /// timers.
    fn messages(&mut self, state: &State, node: NodeId, size: usize) -> Vec<Delivery> {
        if self.system.options.complete {
            return Vec::new();
        }
        let inbox = &state.at(node).inbox;
        self.system.network(node, 0, |network| {
            let unordered = network.maps.entries(inbox.unordered).into_iter();
            let in_packets = network.in_packets(inbox, state.left, size).into_iter();
            let in_packets = in_packets.filter(|copy| network.in_flight(inbox, copy.fact) == 0);
            unordered
                .map(|[fact, _]| Delivery { fact: FactId(fact), packet: None })
                .chain(in_packets)
                .collect()
        })
    }

    /// Returns the steps that receive the messages and take the input of a line, and nothing else.
    fn as_logged(&mut self, state: &State, logged: u32) -> Vec<Step> {
        let line = &self.system.lines.all[logged as usize];
        let node = line.node;
        let ending = line.ending;
        let offers = line.offers.clone();
        let received = line.received.clone().unwrap_or_default();
        let ways = self
            .system
            .network(node, 0, |network| network.ways(&state.at(node).inbox, state.left, &received));
        let step = |copies: &Vec<Delivery>, offer| Step {
            node,
            copies: copies.clone(),
            offer,
            logged: Some(logged),
            ending,
            detours: 0,
        };
        ways.iter().flat_map(|copies| offers.iter().map(|&offer| step(copies, offer))).collect()
    }

    /// Delivers a message that no later line receives. Returns whether this leads to a new state.
    fn deliver_unawaited(&mut self, visit: &mut Visit<'_, 'a>) -> Result<bool, Bound> {
        for node in self.system.program.node_ids() {
            for copy in self.messages(&visit.state, node, 1) {
                let needs_no_fault = copy.packet.is_none_or(|(_, is_second)| !is_second);
                if needs_no_fault && !self.is_awaited(&visit.state, node, copy.fact) {
                    let step = Step { node, copies: vec![copy], ..Step::default() };
                    if self
                        .try_step(visit, step, Some(1))?
                        .is_some_and(|tried| tried.is_new && tried.is_free)
                    {
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    }

    /// Takes the first logged step that is possible, perhaps with a timer that the log does not
    /// have.
    fn follow_log(&mut self, visit: &mut Visit<'_, 'a>) -> Result<(), Bound> {
        let program = self.system.program;
        for logged in visit.next.clone() {
            for step in self.as_logged(&visit.state, logged) {
                let is_free = |tried: Option<Tried>| tried.is_some_and(|tried| tried.is_free);
                let mut is_taken = is_free(self.try_step(visit, step.clone(), None)?);
                for timer in
                    if is_taken { Vec::new() } else { self.likely_timers(&visit.state, &step) }
                {
                    let copies = [&step.copies[..], &[timer]].concat();
                    is_taken = is_taken
                        || is_free(self.try_step(visit, Step { copies, ..step.clone() }, None)?);
                }
                if !is_taken {
                    continue;
                }
                let node = step.node;
                if let Some(ending) =
                    self.logged_ending(&visit.state, &step).filter(|_| step.ending.is_none())
                {
                    self.try_step(visit, Step { ending: Some(ending), ..step.clone() }, None)?;
                }
                let is_ordered = |copy: &Delivery| copy.packet.is_some();
                let can_move = program.delivery.drift.is_none()
                    && !(self.system.observes && self.system.has_observers);
                if self.system.options.complete && can_move && !step.copies.iter().any(is_ordered) {
                    self.focus.insert(visit.number, node);
                }
                return Ok(());
            }
        }
        let is_slowest =
            |&node: &NodeId| visit.state.at(node).lead == 0 && !visit.state.at(node).has_crashed;
        let slowest: Vec<NodeId> = program.node_ids().filter(is_slowest).collect();
        for node in slowest.into_iter().filter(|_| program.delivery.drift.is_some()) {
            self.try_step(visit, Step { node, ..Step::default() }, Some(1))?;
        }
        Ok(())
    }

    /// Returns the timers that may fire in a logged step. Those come first whose values the line
    /// has.
    fn likely_timers(&self, state: &State, step: &Step) -> Vec<Delivery> {
        let facts = &self.system.store.facts;
        if !step.copies.is_empty() && self.system.program.is_serial(step.node) {
            return Vec::new();
        }
        let line = step.logged.map(|logged| &self.system.lines.all[logged as usize]);
        let named = line
            .iter()
            .flat_map(|line| line.sent.iter().map(|message| &message.1).chain(&line.holds));
        let values: BTreeSet<&Value> = named.flat_map(|&fact| &facts.get(fact).values).insert_all();
        let mut timers = self.timers(state, step.node);
        let is_named = |timer: &Delivery| {
            facts.get(timer.fact).values.iter().all(|value| values.contains(value))
        };
        timers.shared_sort_by_key(|timer| Reverse((is_named(timer), timer.fact)));
        timers
    }

    /// Returns the ending of the line that follows a step, if the line says nothing else.
    fn logged_ending(&self, state: &State, step: &Step) -> Option<Ending> {
        let lines = &self.system.lines;
        let next = lines
            .of_node(step.node, state.at(step.node).done + u32::from(step.logged.is_some()))?;
        lines.all[next as usize].ending.filter(|_| lines.all[next as usize].is_only_ending)
    }

    /// Tries all steps of a node that receive `size` messages that the log does not have. Returns
    /// whether there can be more.
    fn try_all(
        &mut self,
        visit: &mut Visit<'_, 'a>,
        node: NodeId,
        size: usize,
    ) -> Result<bool, Bound> {
        let program = self.system.program;
        let timers = self.timers(&visit.state, node);
        let all = [self.messages(&visit.state, node, size + 1), timers.clone()].concat();
        let mut starts = vec![(Step { node, ..Step::default() }, &all)];
        if let Some(&logged) =
            visit.next.iter().find(|&&logged| self.system.lines.all[logged as usize].node == node)
        {
            let others = if self.system.lines.all[logged as usize].received.is_some() {
                &timers
            } else {
                &all
            };
            starts.extend(
                self.as_logged(&visit.state, logged).into_iter().map(|step| (step, others)),
            );
        }
        // A log with inputs has all steps of `may` rules, but need not mention those of `must`
        // rules.
        let has_inputs = self.system.options.has_inputs;
        if size == 0 && program.environment.inputs.iter().any(|rule| rule.is_fair || !has_inputs) {
            for (step, others) in
                starts.clone().into_iter().filter(|(step, _)| step.offer.is_none())
            {
                // If the idle step fails, this is noticed when it is tried.
                let mut offers = self.system.offers(&visit.state, &step).unwrap_or_default();
                offers.retain(|&offer| {
                    !has_inputs
                        || program.is_obligation(self.system.store.facts.get(offer).relation)
                });
                starts.extend(
                    offers
                        .into_iter()
                        .map(|offer| (Step { offer: Some(offer), ..step.clone() }, others)),
                );
            }
        }
        let left = visit.state.left;
        let crash_matters =
            program.delivery.drift.is_some() || self.system.observes && program.watches_crashes();
        for (start, others) in starts {
            let logged = self.logged_ending(&visit.state, &start);
            let mut endings = vec![start.ending];
            for (ending, is_allowed) in [
                (Ending::Restart, left.restarts > 0),
                (Ending::Crash, left.crashes > 0 && crash_matters),
            ] {
                endings.extend(
                    (start.ending.is_none() && (is_allowed || logged == Some(ending)))
                        .then_some(Some(ending)),
                );
            }
            let mut choice = (size <= others.len()).then(|| Vec::from_iter(0..size));
            while let Some(chosen) = choice {
                let copies: Vec<Delivery> = start
                    .copies
                    .iter()
                    .copied()
                    .chain(chosen.iter().map(|&at| others[at]))
                    .collect();
                for &ending in &endings {
                    self.try_step(
                        visit,
                        Step { copies: copies.clone(), ending, ..start.clone() },
                        None,
                    )?;
                }
                choice = following(chosen, others.len());
            }
        }
        Ok(size < if program.is_serial(node) { all.len().min(1) } else { all.len() })
    }

    /// Takes a step, and adds the state after it. `cost` is that of a step that is not logged but
    /// likely. Returns `None` if the step is impossible, not as logged, fails, or violates a
    /// property.
    fn try_step(
        &mut self,
        visit: &mut Visit<'_, 'a>,
        mut step: Step,
        cost: Option<u32>,
    ) -> Result<Option<Tried>, Bound> {
        self.transitions += 1;
        if self.transitions > self.budget.max_transitions {
            return Err(Bound::Transitions);
        }
        if self.transitions.is_multiple_of(256) {
            self.budget.check_growth(self.system.store.maps.growth())?;
        }
        let Some(after) = self.after(visit, &step)? else { return Ok(None) };
        let is_free = (after.left, &after.inputs) == (visit.state.left, &visit.state.inputs);
        if step.logged.is_none()
            && cost.is_none()
            && self.is_useless(&visit.state, &after, step.node)
        {
            return Ok(Some(Tried { is_new: false, is_free }));
        }
        let before = visit.frontier.steps_back(visit.number).next().map_or(0, |step| step.detours);
        let detours = match step.logged {
            Some(logged)
                if visit.next.first() == Some(&logged) || self.strategy == Strategy::Late =>
            {
                0
            }
            Some(_) => before.saturating_add(DETOUR),
            None => before.saturating_add(cost.unwrap_or(DETOUR * (1 + step.copies.len() as u32))),
        };
        step.detours =
            detours.saturating_add(if after.left == visit.state.left { 0 } else { DETOUR });
        let explained = self.explained(&after);
        let cost = self.left(&after).saturating_mul(LEFT).saturating_add(step.detours);
        let new = visit.frontier.add(visit.number, step, after, cost);
        if explained > self.nearest.0 {
            self.nearest = (explained, Vec::new());
        }
        if explained == self.nearest.0 && self.nearest.1.len() < MAX_NEAREST {
            self.nearest.1.extend(new);
        }
        Ok(Some(Tried { is_new: new.is_some(), is_free }))
    }

    /// Returns the state after a step. Remembers a step that fails or violates a property instead.
    fn after(&mut self, visit: &Visit<'_, 'a>, step: &Step) -> Result<Option<State>, Bound> {
        let system = &mut self.system;
        let taken = system.take(&visit.state, step).and_then(|taken| {
            let Some((mut state, local)) = taken else { return Ok(None) };
            let violates =
                system.observes && system.observe(&visit.state, step, &local, &mut state)?;
            Ok(Some((state, violates)))
        });
        let nearness = || {
            (
                self.explained(&visit.state),
                u32::MAX - self.left(&visit.state),
                step.logged.is_some(),
            )
        };
        match taken {
            Ok(Some((state, false))) => return Ok(Some(state)),
            Ok(Some(_))
                if self.violation.as_ref().is_none_or(|(known, ..)| *known < nearness()) =>
            {
                self.violation = Some((nearness(), visit.number, step.clone()));
            }
            Ok(_) => {}
            Err(error) => {
                error.bound().map_or(Ok(()), Err)?;
                if self.failure.as_ref().is_none_or(|(known, ..)| *known < nearness()) {
                    self.failure = Some((nearness(), visit.number, step.clone()));
                }
            }
        }
        Ok(None)
    }

    /// Returns whether a step of a node has only removed timers and unordered messages.
    fn is_useless(&self, before: &State, after: &State, node: NodeId) -> bool {
        let old = &before.at(node).inbox;
        let new = &after.at(node).inbox;
        let mut differences = Vec::new();
        let mut restored = after.clone();
        let inbox = &mut restored.nodes[node].inbox;
        inbox.timers = old.timers;
        inbox.unordered = old.unordered;
        self.system.store.maps.differences(old.timers, new.timers, &mut differences);
        self.system.store.maps.differences(old.unordered, new.unordered, &mut differences);
        restored == *before && differences.iter().all(|[_, was, is]| is < was)
    }

    /// Returns up to three different attempts to take the first unexplained step, each with its
    /// state.
    pub fn attempts(
        &mut self,
        frontier: &Frontier<Self>,
        max_states: usize,
    ) -> Result<Vec<(u32, Step)>, Bound> {
        let logged = self.nearest.0 as u32;
        let mut attempts = Vec::new();
        let max_states = if self.nearest.0 < self.system.lines.all.len() { max_states } else { 0 };
        for number in Vec::from_iter(self.nearest.1.iter().copied().take(max_states)) {
            let state = frontier.state(number);
            let line = &self.system.lines.all[logged as usize];
            let node = line.node;
            let ending = line.ending;
            let received = line.received.clone();
            let copies: Vec<Delivery> =
                received.iter().flatten().map(|&fact| Delivery { fact, packet: None }).collect();
            let plain = Step {
                node,
                copies,
                offer: line.offers.first().copied().flatten(),
                logged: Some(logged),
                ending,
                detours: 0,
            };
            let possible = self.as_logged(state, logged).into_iter().next();
            let inbox = &state.at(node).inbox;
            let unsent = self.system.network(node, 0, |network| {
                let is_unsent =
                    |&&fact: &&FactId| network.ways(inbox, state.left, &[fact]).is_empty();
                received.iter().flatten().filter(is_unsent).count()
            });
            let absent = unsent + usize::from(possible.is_none());
            let step = possible.unwrap_or(plain);
            let mut others =
                if received.is_some() { Vec::new() } else { self.messages(state, node, 1) };
            others.extend(self.likely_timers(state, &step).into_iter().take(8));
            let with = |copy: &Delivery| Step {
                copies: [&step.copies[..], &[*copy]].concat(),
                ..step.clone()
            };
            for step in std::iter::once(step.clone()).chain(others.iter().map(with)) {
                let (kept, differences) = match self.system.local(state, &step) {
                    Ok(local) => (
                        local.derived.kept,
                        self.system.differences(&step, &local, state.at(node).inbox.timers),
                    ),
                    // The attempt may be impossible, so its error says nothing about the program.
                    Err(error) => error.bound().map_or(Ok((state.at(node).kept, 0)), Err)?,
                };
                attempts.push((
                    absent + differences,
                    number,
                    step,
                    (state.at(node).kept, kept, absent),
                ));
            }
        }
        attempts.shared_sort_by_key(|&(differences, number, ..)| (differences, number));
        let mut seen = BTreeSet::new();
        attempts.retain(|&(.., kind)| seen.insert(kind));
        Ok(attempts.into_iter().take(3).map(|(_, number, step, _)| (number, step)).collect())
    }
}

/// Returns the next choice of indices below `count`, in lexicographic order.
fn following(mut chosen: Vec<usize>, count: usize) -> Option<Vec<usize>> {
    let size = chosen.len();
    let at = (0..size).rev().find(|&at| chosen[at] < count - size + at)?;
    let first = chosen[at] + 1;
    for (offset, index) in chosen[at..].iter_mut().enumerate() {
        *index = first + offset;
    }
    Some(chosen)
}
