//! The product of a program and a log as a transition system: its states, and the state after a
//! step.
//!
//! [`observe`] checks steps against the `never` properties, and [`reconstruct`] turns a path into a
//! run that can be replayed. [`connections`] has the steps that a log cannot know of.

mod connections;
mod observe;
mod reconstruct;

pub(super) use reconstruct::RunEnd;

use super::lines::{LineIndex, Lines, Message};
use super::network::{
    Delivery, FaultsLeft, Impossible, Inbox, MessageFault, Network, Packet, UNBOUNDED,
};
use crate::incremental::{
    DerivedSets, EvaluatedRules, FactSetStore, IncrementalEvaluator, StoredFacts,
};
use crate::maps::MapId;
use dedalus::program::{ConnectionPart, FaultLimits, Feature, NodeId, Program, When};
use itertools::Itertools as _;
use observe::ObservedStep;
use rustc_hash::FxHashMap;
use semantics::budget::Budget;
use semantics::eval::{EvalError, RuntimeError};
use semantics::log::{LogGuarantees, LoggedFault, LoggedStep};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use stepper::eval::store::FactId;
use stepper::system::local::ObservedRelations;
use stepper::system::network::durations::TimerOrder;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct State {
    pub nodes: Box<[NodeState]>,
    pub faults_left: FaultsLeft,
    /// For each input rule, how often it was applied. This stays 0 for a rule without a limit.
    pub inputs_taken: Box<[u32]>,
    /// Which timers wait for shorter ones.
    timer_order: TimerOrder,
    /// The facts of the history relations.
    history: MapId,
}

impl State {
    /// Shifts each running node's `lead`, the number of steps that it is ahead, so that the slowest
    /// has 0 again.
    fn normalize_leads(&mut self) {
        let running = self.nodes.iter().filter(|node| !node.has_crashed);
        let slowest = running.map(|node| node.lead).min().unwrap_or(0);
        for node in self.nodes.iter_mut().filter(|node| !node.has_crashed) {
            node.lead -= slowest;
        }
    }

    /// Renumbers all causal pasts, so that they count only the steps whose messages can still
    /// arrive.
    fn normalize_pasts(&mut self) {
        let mut ranks = vec![BTreeSet::new(); self.nodes.len()];
        for packet in self.nodes.iter().flat_map(|node| &node.inbox.packets) {
            ranks[packet.from].extend(packet.causal_rank());
        }

        for NodeState { inbox, .. } in &mut self.nodes {
            let pasts_of_packets = inbox.packets.iter_mut().map(|packet| &mut packet.past);
            for past in pasts_of_packets.chain([&mut inbox.past]) {
                for (count, ranks) in past.iter_mut().zip(&ranks) {
                    *count = ranks.range(..*count).count() as u32;
                }
            }
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct NodeState {
    pub stored: StoredFacts,
    /// The number of steps taken. It stops at the node's last scheduled event, after which it no
    /// longer matters.
    clock: u64,
    /// How many more steps it has taken than the slowest running node. It is 0 without `drift`.
    pub lead: u32,
    /// Whether the node has just restarted, and that matters ([`Program::has_boot_step`]).
    is_booting: bool,
    pub has_crashed: bool,
    pub inbox: Inbox,
    /// How many of the node's lines are explained.
    pub explained: u32,
    /// Observable facts of the last step. They are only recorded if the log has inputs.
    last_step: Option<ObservedStep>,
    /// The node's part of the global snapshot. `None` if no invariant needs it, or if an idle step
    /// of the node fails.
    snapshot: Option<MapId>,
}

/// The choices that make up one step of one node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Step {
    pub node: NodeId,
    pub deliveries: Vec<Delivery>,
    /// The offer of a `may` or `must` rule that the step takes.
    pub offer: Option<FactId>,
    /// The line that the step is meant to explain.
    pub line: Option<LineIndex>,
    pub ending: Option<LoggedFault>,
    /// Search penalty accumulated since the run last followed the log, including this step.
    pub penalty: u32,
}

impl Step {
    /// An unlogged step in which nothing arrives.
    pub(super) fn idle(node: NodeId) -> Step {
        Step { node, ..Step::default() }
    }

    /// Returns whether the step receives no message or timer, and takes no offer.
    pub(super) fn receives_nothing(&self) -> bool {
        self.deliveries.is_empty() && self.offer.is_none()
    }

    /// Returns this step with further deliveries.
    pub(super) fn also_receiving(&self, extra: &[Delivery]) -> Step {
        Step { deliveries: [self.deliveries.as_slice(), extra].concat(), ..*self }
    }
}

/// What the rules of a node derive in one step.
#[derive(Debug)]
pub(super) struct LocalResult {
    pub derived: DerivedSets,
    /// What the async rules derive, sorted. Besides messages, these are timers, their
    /// cancellations, and *offers*: the inputs that `may` and `must` rules let the node take.
    sent: Vec<Message>,
    /// The same as a log writes it, if the program has connections.
    written: Option<Vec<Message>>,
    reads_connection: bool,
    /// Whether the step gets `disconnected`.
    is_disconnected: bool,
    /// In how many facts the step differs from `holds` and `state` in its line.
    wrong_facts: usize,
    violates_local_invariant: bool,
}

impl LocalResult {
    fn written(&self) -> &[Message] {
        self.written.as_ref().unwrap_or(&self.sent)
    }

    fn sent_to(&self, node: NodeId) -> impl Iterator<Item = FactId> {
        self.sent.iter().filter(move |&&(to, _)| to == node).map(|&(_, fact)| fact)
    }
}

/// Everything on which a [`LocalResult`] depends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct LocalInput {
    node: NodeId,
    stored: StoredFacts,
    arriving: MapId,
    /// The step's line, but only if it describes facts, so that other lines share results.
    line_to_check: Option<LineIndex>,
}

/// The result of taking a step.
pub(super) struct Successor {
    pub state: State,
    local: Rc<LocalResult>,
    /// The faults of earlier steps that the deliveries imply.
    message_faults: Vec<MessageFault>,
}

/// The facts that the program gives to a node.
#[derive(Debug)]
struct GivenFacts {
    always: MapId,
    /// The scheduled events by the number of their step, counted from 1.
    events: BTreeMap<u64, Vec<FactId>>,
    /// The facts that arrive in the first step after a restart.
    boot: Vec<FactId>,
    /// The value of [`NodeState::snapshot`] before the first step.
    initial_snapshot: Option<MapId>,
}

impl GivenFacts {
    fn of_each_node(program: &Program, store: &mut FactSetStore) -> Vec<GivenFacts> {
        let mut given = Vec::new();
        for node in program.node_ids() {
            let always = store.set_of(&program.static_facts(node));
            let boot =
                program.boot_facts(node).iter().map(|fact| store.facts.intern(fact)).collect();
            given.push(GivenFacts {
                always,
                events: BTreeMap::new(),
                boot,
                initial_snapshot: None,
            });
        }
        for initial in &program.facts {
            if let When::Step(step) = initial.when {
                let event = store.facts.intern(&initial.fact);
                given[initial.node].events.entry(step).or_default().push(event);
            }
        }
        given
    }
}

#[derive(Debug)]
struct NodeEvaluators<'a> {
    operational: IncrementalEvaluator<'a>,
    history: IncrementalEvaluator<'a>,
}

#[derive(Debug)]
pub(super) struct LogSystem<'a> {
    pub program: &'a Program,
    pub guarantees: LogGuarantees,
    pub lines: Lines,
    pub store: FactSetStore,
    /// Whether a `never` property is about global snapshots.
    pub has_global_invariants: bool,
    /// See [`super::MatchSettings::cap`].
    cap: u32,
    given: Vec<GivenFacts>,
    evaluators: Vec<NodeEvaluators<'a>>,
    observers: IncrementalEvaluator<'a>,
    cache: FxHashMap<LocalInput, Result<Rc<LocalResult>, EvalError>>,
}

impl<'a> LogSystem<'a> {
    pub(super) fn new(
        program: &'a Program,
        log: &[LoggedStep],
        guarantees: LogGuarantees,
        cap: u32,
        budget: &Budget,
    ) -> Self {
        let mut store = FactSetStore::default();
        let lines = Lines::new(program, log, &mut store.facts);
        let given = GivenFacts::of_each_node(program, &mut store);

        let has_global_invariants = program.has_global_invariants();
        let no_relations = vec![false; program.relations.len()];
        let observed_relations = match ObservedRelations::for_program(program) {
            Some(observation) if has_global_invariants => observation.relations(),
            _ => no_relations.clone(),
        };
        let evaluator = |rules, watched: &[bool]| {
            IncrementalEvaluator::new(program, rules, watched.to_vec(), budget.clone())
        };
        let evaluators = program.node_ids().map(|node| NodeEvaluators {
            operational: evaluator(EvaluatedRules::Operational(node), &observed_relations),
            history: evaluator(EvaluatedRules::History(node), &no_relations),
        });

        LogSystem {
            program,
            guarantees,
            lines,
            store,
            has_global_invariants,
            cap,
            given,
            evaluators: evaluators.collect(),
            observers: evaluator(EvaluatedRules::Observers, &no_relations),
            cache: FxHashMap::default(),
        }
    }

    pub(super) fn initial_state(&self) -> State {
        let FaultLimits { omissions, crashes, restarts, duplications, .. } = self.program.faults;
        let mut inbox = Inbox::default();
        if self.program.has(Feature::Causal) {
            inbox.past = vec![0; self.program.nodes.len()];
        }
        let nodes = self.given.iter().map(|given| NodeState {
            inbox: inbox.clone(),
            snapshot: given.initial_snapshot,
            ..NodeState::default()
        });
        State {
            nodes: nodes.collect(),
            faults_left: FaultsLeft { omissions, duplications, restarts, crashes },
            inputs_taken: vec![0; self.program.environment.inputs.len()].into(),
            timer_order: TimerOrder::default(),
            history: MapId::default(),
        }
    }

    /// Returns the number of distinct local steps that were evaluated.
    pub(super) fn evaluated_steps(&self) -> u64 {
        self.cache.len() as u64
    }

    /// Calls `work` with the network of a node whose first `explained` lines are explained.
    fn with_network<T>(
        &mut self,
        node: NodeId,
        explained: u32,
        work: impl FnOnce(&mut Network<'_>) -> T,
    ) -> T {
        let FactSetStore { facts, maps } = &mut self.store;
        let facts = &*facts;
        let max_receipts = &|fact| {
            if self.guarantees.complete
                && !self.program.serves_connections(facts.get(fact).relation)
            {
                self.lines.awaited_copies(node, explained, fact)
            } else {
                UNBOUNDED
            }
        };
        work(&mut Network { program: self.program, facts, maps, node, max_receipts })
    }

    /// Returns whether a `serial` node has just restarted, so that its next step receives nothing.
    pub(super) fn is_recovering(&self, state: &State, node: NodeId) -> bool {
        state.nodes[node].is_booting && self.program.is_serial(node)
    }

    /// Returns the timers that may fire although no line says so.
    pub(super) fn unlogged_timers(&self, state: &State, node: NodeId) -> Vec<Delivery> {
        if self.guarantees.has_timers {
            return Vec::new();
        }
        let timers = self.store.maps.keys(state.nodes[node].inbox.timers);
        timers.map(FactId).map(Delivery::direct).collect()
    }

    /// Returns the messages that may arrive although no line says so, in a step that receives
    /// `batch_size` of them.
    pub(super) fn unlogged_messages(
        &mut self,
        state: &State,
        node: NodeId,
        batch_size: usize,
    ) -> Vec<Delivery> {
        if self.guarantees.complete {
            return Vec::new();
        }
        let NodeState { inbox, explained, .. } = &state.nodes[node];
        self.with_network(node, *explained, |network| {
            network.deliverable(inbox, state.faults_left, batch_size)
        })
    }

    /// See [`Network::ways_to_receive`].
    pub(super) fn ways_to_receive(
        &mut self,
        state: &State,
        node: NodeId,
        facts: &[FactId],
    ) -> Vec<Vec<Delivery>> {
        let NodeState { inbox, explained, .. } = &state.nodes[node];
        self.with_network(node, *explained, |network| {
            network.ways_to_receive(inbox, state.faults_left, facts)
        })
    }

    /// Returns the steps that receive the messages and take the input of a line, and nothing else.
    pub(super) fn steps_as_logged(&mut self, state: &State, index: LineIndex) -> Vec<Step> {
        let node = self.lines[index].node;
        let received = self.lines[index].received.clone().unwrap_or_default();
        let ways = self.ways_to_receive(state, node, &received);

        let line = &self.lines[index];
        let mut steps = Vec::new();
        for way in ways {
            for &offer in &line.offers {
                steps.push(Step {
                    node,
                    deliveries: way.clone(),
                    offer,
                    line: Some(index),
                    ending: line.ending,
                    penalty: 0,
                });
            }
        }

        if received.is_empty() && line.offers == [None] {
            let ending = line.ending;
            let others = self.connection_steps(state, node).into_iter();
            steps.extend(others.map(|step| Step { line: Some(index), ending, ..step }));
        }
        steps
    }

    /// Returns the offers of input rules that `step` could take without exceeding their limits.
    pub(super) fn available_offers(
        &mut self,
        state: &State,
        step: &Step,
    ) -> Result<Vec<FactId>, EvalError> {
        // The offers are what the input rules derive if the line's events arrive, but no message
        // does.
        let idle = Step { line: step.line, ..Step::idle(step.node) };
        let local = self.evaluate(&state.nodes[step.node], &idle)?;

        let mut offers = Vec::new();
        for &(_, fact) in &local.sent {
            let Some(rule) = self.program.input_rule(self.store.relation_of(fact)) else {
                continue;
            };
            let limit = self.program.input_limit(rule);
            if limit.is_none_or(|limit| state.inputs_taken[rule] < limit) {
                offers.push(fact);
            }
        }
        Ok(offers)
    }

    /// Evaluates the rules for a step, whether or not its messages are in flight.
    pub(super) fn evaluate(
        &mut self,
        node: &NodeState,
        step: &Step,
    ) -> Result<Rc<LocalResult>, EvalError> {
        let input = LocalInput {
            node: step.node,
            stored: node.stored,
            arriving: self.arriving_facts(node, step),
            line_to_check: step.line.filter(|&line| self.lines[line].describes_facts()),
        };
        if let Some(result) = self.cache.get(&input) {
            return result.clone();
        }
        let result = self.evaluate_uncached(input).map(Rc::new);
        self.cache.insert(input, result.clone());
        result
    }

    /// Returns the set of all events, inputs, timers and messages that arrive in a step.
    fn arriving_facts(&mut self, node: &NodeState, step: &Step) -> MapId {
        let given = &self.given[step.node];
        let scheduled = given.events.get(&(node.clock + 1)).into_iter().flatten();
        let logged = step.line.iter().flat_map(|&line| &self.lines[line].events);
        let boot: &[FactId] = if node.is_booting { &given.boot } else { &[] };
        let delivered = step.deliveries.iter().map(|delivery| &delivery.fact);

        let arriving = scheduled.chain(logged).chain(boot).chain(&step.offer).chain(delivered);
        self.store.maps.set_of(arriving.map(|fact| fact.0))
    }

    fn evaluate_uncached(&mut self, input: LocalInput) -> Result<LocalResult, EvalError> {
        let LocalInput { node, stored, arriving, line_to_check } = input;
        let program = self.program;
        let evaluator = &mut self.evaluators[node].operational;
        let given = [self.given[node].always, stored.volatile, stored.durable, arriving];
        let derived = evaluator.evaluate(&mut self.store, &given)?;

        for &(to, fact) in evaluator.sent() {
            let relation = self.store.relation_of(fact);
            if to != node
                && program.is_timer(relation)
                && let Some(rule) = program.misplacing_rule(relation)
            {
                return Err(EvalError::RuntimeError { rule, error: RuntimeError::TimerElsewhere });
            }
        }

        let expected = line_to_check.iter().flat_map(|&line| &self.lines[line].holds);
        let holds = |part| program.shared_helper(part).is_some_and(|it| evaluator.has_facts(it));
        let mut result = LocalResult {
            derived,
            written: None,
            reads_connection: holds(ConnectionPart::Reads),
            is_disconnected: holds(ConnectionPart::Event),
            sent: evaluator.sent().iter().copied().collect(),
            wrong_facts: expected.filter(|&&fact| !evaluator.holds(&self.store, fact)).count(),
            violates_local_invariant: program
                .never_relations()
                .any(|never| evaluator.has_facts(never)),
        };
        if program.connections().is_some() {
            let written =
                result.sent.iter().filter_map(|&(to, it)| Some((to, self.as_written(it)?)));
            result.written = Some(written.sorted().collect());
        }
        if let Some(line) = line_to_check {
            result.wrong_facts += self.compare_state(line, derived.stored)?;
        }
        Ok(result)
    }

    /// Returns in how many facts the step that was just evaluated differs from the `state` in its
    /// line. `stored` is what it carries.
    fn compare_state(&mut self, line: LineIndex, stored: StoredFacts) -> Result<usize, EvalError> {
        let line = &self.lines[line];
        if line.state.is_empty() && line.timers.is_none() {
            return Ok(0);
        }
        let count = |evaluator: &IncrementalEvaluator<'_>, of_events: bool| -> usize {
            let listed =
                line.state.iter().filter(|(id, _)| self.program.is_event(*id) == of_events);
            listed.map(|(id, facts)| evaluator.count_differences(*id, facts)).sum()
        };

        let evaluator = &mut self.evaluators[line.node].operational;
        let in_events = count(evaluator, true);
        let given =
            [self.given[line.node].always, stored.volatile, stored.durable, MapId::default()];
        match evaluator.evaluate(&mut self.store, &given) {
            Ok(_) => Ok(in_events + count(evaluator, false)),
            Err(error) if error.bound().is_some() => Err(error),
            // A state on which a rule fails equals none.
            Err(_) => Ok(1),
        }
    }

    /// Returns the timers that are set after a step, before any restart.
    fn timers_after(&self, step: &Step, local: &LocalResult, pending: MapId) -> BTreeSet<FactId> {
        let facts = &self.store.facts;
        let has_fired =
            |timer: &FactId| step.deliveries.iter().any(|delivery| delivery.fact == *timer);
        let waiting = self.store.maps.keys(pending).map(FactId).filter(|timer| !has_fired(timer));
        let set =
            local.sent_to(step.node).filter(|&id| self.program.is_timer(facts.get(id).relation));
        let is_cancelled = |timer: FactId| {
            local.sent_to(step.node).any(|id| self.program.cancels(facts.get(id), facts.get(timer)))
        };
        waiting.chain(set).filter(|&timer| !is_cancelled(timer)).collect()
    }

    /// Returns the number of facts and messages in which a step differs from its line. A timer that
    /// is among the `pending_timers` counts as sent.
    pub(super) fn count_mismatches(
        &self,
        step: &Step,
        local: &LocalResult,
        pending_timers: MapId,
    ) -> usize {
        let mut mismatches = usize::from(self.misuses_connection(step, local));
        let Some(index) = step.line else { return mismatches };
        let line = &self.lines[index];
        mismatches += local.wrong_facts;
        if let Some(logged) = &line.timers {
            let timers = self.timers_after(step, local, pending_timers);
            mismatches += logged.symmetric_difference(&timers).count();
        }

        for &(to, fact) in &line.sent {
            let is_sent = local.written().binary_search(&(to, fact)).is_ok();
            let is_pending = to == step.node && self.store.maps.get(pending_timers, fact.0) > 0;
            if !is_sent && !is_pending {
                mismatches += 1;
            }
        }

        let lists_all_messages = self.guarantees.has_sends && !line.is_only_ending;
        if lists_all_messages {
            for &(to, fact) in local.written() {
                if self.is_message(fact) && !line.sent.contains(&(to, fact)) {
                    mismatches += 1;
                }
            }
        }
        mismatches
    }

    fn is_message(&self, fact: FactId) -> bool {
        self.program.is_message(self.store.relation_of(fact))
    }

    /// Takes a step, or returns `None` if it is impossible or contradicts its line. Snapshots and
    /// history are left to [`Self::observe`].
    pub(super) fn take(
        &mut self,
        from: &State,
        step: &Step,
    ) -> Result<Option<Successor>, EvalError> {
        // All packets of a search have the same sending step, so that it does not distinguish
        // states.
        self.take_numbered(from, step, 0)
    }

    /// Like [`Self::take`], with `step_index` as the [`Packet::sending_step`] of new packets.
    fn take_numbered(
        &mut self,
        from: &State,
        step: &Step,
        step_index: u32,
    ) -> Result<Option<Successor>, EvalError> {
        let program = self.program;
        let node = &from.nodes[step.node];
        let is_too_far_ahead = program.delivery.drift.is_some_and(|drift| node.lead >= drift);
        let receives_too_many = if self.is_recovering(from, step.node) {
            !step.receives_nothing()
        } else {
            step.deliveries.len() > 1 && program.is_serial(step.node)
        };
        let is_surplus =
            self.guarantees.has_steps && step.line.is_none() && !self.is_connection_step(step);
        if node.has_crashed || is_too_far_ahead || receives_too_many || is_surplus {
            return Ok(None);
        }

        let is_waiting =
            |delivery: &Delivery| from.timer_order.is_waiting(step.node, delivery.fact);
        if step.deliveries.iter().any(is_waiting) {
            return Ok(None);
        }

        // Consume the lines, faults, messages and input that the step needs.
        let mut state = from.clone();
        if self.advance_in_log(&mut state, step).is_err() {
            return Ok(None);
        }
        let Ok(message_faults) = self.receive(&mut state, step) else { return Ok(None) };
        if let Some(offer) = step.offer {
            if !step.deliveries.is_empty() || !self.available_offers(from, step)?.contains(&offer) {
                return Ok(None);
            }
            if let Some(rule) = program.input_rule(self.store.relation_of(offer))
                && program.input_limit(rule).is_some()
            {
                state.inputs_taken[rule] += 1;
            }
        }

        let local = self.evaluate(node, step)?;
        if self.count_mismatches(step, &local, state.nodes[step.node].inbox.timers) > 0 {
            return Ok(None);
        }

        self.update_timers(&mut state.nodes[step.node].inbox.timers, step, &local);
        self.send_messages(&mut state, step, step_index, &local);
        self.update_node(&mut state.nodes[step.node], step, &local);
        state.normalize_leads();
        if program.has(Feature::Causal) {
            state.normalize_pasts();
        }
        if program.has(Feature::Durations) {
            self.update_timer_order(&mut state, step);
        }
        Ok(Some(Successor { state, local, message_faults }))
    }

    /// Counts the lines that a step explains. A restart or crash that is not in the log uses up a
    /// fault, and is impossible if the node cannot have one.
    fn advance_in_log(&self, state: &mut State, step: &Step) -> Result<(), Impossible> {
        let explained = &mut state.nodes[step.node].explained;
        if step.line.is_some() {
            *explained += 1;
        }

        let Some(ending) = step.ending else { return Ok(()) };
        let is_in_own_line = step.line.is_some_and(|line| self.lines[line].ending.is_some());
        if is_in_own_line {
            return Ok(());
        }
        let is_next_line = self.lines.bare_ending(step.node, *explained) == Some(ending);
        if is_next_line {
            *explained += 1;
            return Ok(());
        }

        if !self.program.faults.allow_at(step.node) {
            return Err(Impossible);
        }
        let left = match ending {
            LoggedFault::Restart => &mut state.faults_left.restarts,
            LoggedFault::Crash => &mut state.faults_left.crashes,
        };
        *left = left.checked_sub(1).ok_or(Impossible)?;
        Ok(())
    }

    /// See [`Network::receive`].
    fn receive(&mut self, state: &mut State, step: &Step) -> Result<Vec<MessageFault>, Impossible> {
        let NodeState { inbox, explained, .. } = &mut state.nodes[step.node];
        self.with_network(step.node, *explained, |network| {
            network.receive(inbox, &mut state.faults_left, &step.deliveries)
        })
    }

    /// Sets the timers of a step, and then removes those that it cancels or that its restart loses.
    fn update_timers(&mut self, timers: &mut MapId, step: &Step, local: &LocalResult) {
        let program = self.program;
        let FactSetStore { facts, maps } = &mut self.store;
        let mut cancellations = Vec::new();
        for id in local.sent_to(step.node) {
            let fact = facts.get(id);
            if program.is_timer(fact.relation) {
                *timers = maps.with_member(*timers, id.0);
            }
            if program.cancellation(fact.relation).is_some() {
                cancellations.push(fact);
            }
        }

        let restarts = step.ending == Some(LoggedFault::Restart);
        if !restarts && cancellations.is_empty() {
            return;
        }
        for key in maps.keys(*timers) {
            let timer = facts.get(FactId(key));
            let is_canceled = cancellations.iter().any(|fact| program.cancels(fact, timer));
            let is_lost = restarts && !program.is_durable(timer.relation);
            if is_canceled || is_lost {
                *timers = maps.without(*timers, key);
            }
        }
    }

    /// Notes which ordered timers a step has started and ended. The node must be up to date.
    fn update_timer_order(&self, state: &mut State, step: &Step) {
        let relation_of = |fact| self.store.relation_of(fact);
        let timers = self.store.maps.keys(state.nodes[step.node].inbox.timers).map(FactId);
        let set = timers.filter(|&timer| self.program.is_ordered_timer(relation_of(timer)));
        let received = Vec::from_iter(step.deliveries.iter().map(|delivery| delivery.fact));
        let is_shorter =
            |short, long| self.program.is_shorter(relation_of(short), relation_of(long));
        state.timer_order.update(step.node, &received, &Vec::from_iter(set), is_shorter);
    }

    fn send_messages(
        &mut self,
        state: &mut State,
        step: &Step,
        step_index: u32,
        local: &LocalResult,
    ) {
        let from = step.node;
        let crashes = step.ending == Some(LoggedFault::Crash);
        let can_duplicate =
            state.faults_left.duplications > 0 && self.program.faults.allow_at(from) && !crashes;
        // There are only finitely many logged steps, so their messages can be counted exactly.
        let cap = if step.line.is_some() { UNBOUNDED } else { self.cap };

        let notices = if crashes { self.program.crash_notices(from) } else { Vec::new() };
        let past = state.nodes[from].inbox.past.clone();
        if let Some(own_steps) = state.nodes[from].inbox.past.get_mut(from.index()) {
            *own_steps += 1;
        }

        for (to, addressee) in NodeId::enumerate(&mut state.nodes) {
            let mut originals: Vec<FactId> =
                local.sent_to(to).filter(|&fact| self.is_message(fact)).collect();
            let notices = notices.iter().filter(|notice| notice.node == to);
            originals.extend(notices.map(|notice| self.store.facts.intern(&notice.fact)));
            // The sender's own inbox is always normalized, because the step may have taken messages
            // out of that inbox.
            let is_affected = to == from || !originals.is_empty();
            if addressee.has_crashed || !is_affected {
                continue;
            }

            let duplicates =
                if can_duplicate && to != from { originals.clone() } else { Vec::new() };
            let packet = Packet {
                from,
                sending_step: step_index,
                past: past.clone(),
                is_lossy: crashes,
                is_duplicated: false,
                originals,
                duplicates,
            };
            self.with_network(to, addressee.explained, |network| {
                network.send(&mut addressee.inbox, packet, cap);
                network.normalize(&mut addressee.inbox, state.faults_left);
            });
        }
    }

    /// Stores what a step has derived, advances the node's clock, and applies a restart or crash.
    fn update_node(&self, node: &mut NodeState, step: &Step, local: &LocalResult) {
        let given = &self.given[step.node];
        let last_event = given.events.keys().next_back().copied().unwrap_or(0);
        node.stored = local.derived.stored;
        node.clock = (node.clock + 1).min(last_event);
        if self.program.delivery.drift.is_some() {
            node.lead += 1;
        }

        node.is_booting =
            step.ending == Some(LoggedFault::Restart) && self.program.has_boot_step(step.node);
        match step.ending {
            Some(LoggedFault::Restart) => node.stored.volatile = MapId::default(),
            Some(LoggedFault::Crash) => {
                *node = NodeState {
                    has_crashed: true,
                    explained: node.explained,
                    ..NodeState::default()
                };
            }
            None => {}
        }
    }
}
