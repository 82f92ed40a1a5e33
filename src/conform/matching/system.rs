//! A program together with a position in a log: its states, and the state after a step.

use super::lines::Lines;
use super::network::{Delivery, FaultsLeft, Inbox, MessageFault, Network, Packet};
use super::{Run, Taken};
use crate::incremental::{Derived, Incremental, Rules, Store};
use crate::maps::Map;
use dedalus::program::{
    Affected, Fact, Fault, FaultLimits, InitialFact, LocatedFact, NodeId, Program, When,
};
use dedalus::schedule::{Delivered, ScheduledStep};
use explorer::eval::store::FactId;
use explorer::system::local::Observation;
use rustc_hash::FxHashMap;
use search::sorting::{InsertAll, SharedSort};
use semantics::budget::{Bound, Budget};
use semantics::eval::{EvalError, RuntimeError};
use semantics::log::{Ending, LoggedStep, Options};
use semantics::snapshot::defined;
use std::collections::BTreeMap;
use std::rc::Rc;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct State {
    pub nodes: Box<[Node]>,
    pub left: FaultsLeft,
    /// How often each `may` rule with a limit was applied.
    pub inputs: Box<[u32]>,
    history: Map,
}

impl State {
    pub fn at(&self, node: NodeId) -> &Node {
        &self.nodes[node]
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Node {
    /// The facts that a restart loses, and the durable ones.
    pub kept: [Map; 2],
    /// The number of its steps, up to the one with its last event.
    clock: u64,
    /// How many more steps it has taken than the slowest running node. It is 0 without `drift`.
    pub lead: u32,
    boots: bool,
    pub has_crashed: bool,
    pub inbox: Inbox,
    /// The number of its logged steps that are explained.
    pub done: u32,
    /// What observers read in its latest step had that been idle, and as it was. Only a log with
    /// events needs this.
    latest: Option<[Map; 2]>,
    /// What snapshots show of it, if the system observes. `None` if an idle step fails.
    shown: Option<Map>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Step {
    pub node: NodeId,
    pub copies: Vec<Delivery>,
    pub offer: Option<FactId>,
    pub logged: Option<u32>,
    pub ending: Option<Ending>,
    /// How much the steps since the last logged one count against the state after this step.
    pub detours: u32,
}

/// The result of a local step.
#[derive(Debug)]
pub(super) struct Local {
    pub derived: Derived,
    /// What the async rules derive, sorted.
    pub sent: Vec<(NodeId, FactId)>,
    /// The number of logged facts that do not hold.
    missing: usize,
    violates: bool,
}

/// The facts that the program gives to a node.
#[derive(Debug, Default)]
struct Given {
    always: Map,
    events: BTreeMap<u64, Vec<FactId>>,
    boot: Vec<FactId>,
    /// What snapshots show of the node before its first step.
    shown: Option<Map>,
}

/// A node, its facts, what arrives, and the logged step whose facts are looked up.
type LocalKey = (NodeId, [Map; 2], Map, Option<u32>);

#[derive(Debug)]
pub(super) struct System<'a> {
    pub program: &'a Program,
    pub options: Options,
    pub lines: Lines,
    pub store: Store,
    /// Whether steps are checked against the `never` properties.
    pub observes: bool,
    /// Whether a `never` property is about global snapshots.
    pub has_observers: bool,
    cap: u32,
    given: Vec<Given>,
    /// For each node, its operational rules and its history rules.
    evaluators: Vec<[Incremental<'a>; 2]>,
    observers: Incremental<'a>,
    known: FxHashMap<LocalKey, Result<Rc<Local>, EvalError>>,
    /// The index that the packets of the next step get, and the faults so far. Only [`System::run`]
    /// needs them.
    index: u32,
    message_faults: Vec<MessageFault>,
}

impl<'a> System<'a> {
    pub fn new(
        program: &'a Program,
        log: &[LoggedStep],
        options: Options,
        cap: u32,
        budget: &Budget,
    ) -> Self {
        let mut store = Store::default();
        let lines = Lines::new(program, log, &mut store.facts);
        let has_observers = program.nevers().any(|relation| program.relation(relation).observer);
        let none = vec![false; program.relations.len()];
        let observation = Observation::of(program).filter(|_| has_observers);
        let read = observation.map_or(none.clone(), |observation| observation.relations());
        let mut given: Vec<Given> = Vec::new();
        for node in program.node_ids() {
            given.push(Given {
                always: store.set_of(&program.static_facts(node)),
                events: BTreeMap::new(),
                boot: program
                    .boot_facts(node)
                    .iter()
                    .map(|fact| store.facts.intern(fact))
                    .collect(),
                shown: None,
            });
        }
        for fact in &program.facts {
            if let When::Step(step) = fact.when {
                given[fact.node]
                    .events
                    .entry(step)
                    .or_default()
                    .push(store.facts.intern(&fact.fact));
            }
        }
        let evaluator = |rules, watched: &Vec<bool>| {
            Incremental::new(program, rules, watched.clone(), budget.clone())
        };
        let of_node = |node| {
            [evaluator(Rules::Operational(node), &read), evaluator(Rules::History(node), &none)]
        };
        System {
            program,
            options,
            lines,
            store,
            observes: false,
            has_observers,
            cap,
            given,
            evaluators: program.node_ids().map(of_node).collect(),
            observers: evaluator(Rules::Observers, &none),
            known: FxHashMap::default(),
            index: 0,
            message_faults: Vec::new(),
        }
    }

    /// Computes the snapshot of the initial state, which also has these events of first steps.
    pub fn observe_initial(&mut self, events: &[InitialFact]) {
        for node in self.program.node_ids() {
            let own: Vec<Fact> =
                events.iter().filter(|one| one.node == node).map(|one| one.fact.clone()).collect();
            let start = Node { kept: [self.store.set_of(&own), Map::default()], ..Node::default() };
            self.given[node].shown = self.idle_facts(node, &start, None).ok();
        }
    }

    pub fn initial(&self) -> State {
        let FaultLimits { omissions, crashes, restarts, duplications, .. } = self.program.faults;
        State {
            nodes: self
                .given
                .iter()
                .map(|given| Node { shown: given.shown, ..Node::default() })
                .collect(),
            left: FaultsLeft { omissions, duplications, restarts, crashes },
            inputs: vec![0; self.program.environment.inputs.len()].into(),
            history: Map::default(),
        }
    }

    /// Returns the number of local steps that were evaluated.
    pub fn evaluated(&self) -> u64 {
        self.known.len() as u64
    }

    /// Calls `work` with the network of a node that has `done` logged steps behind it.
    pub fn network<T>(
        &mut self,
        node: NodeId,
        done: u32,
        work: impl FnOnce(&mut Network<'_>) -> T,
    ) -> T {
        let lines = &self.lines;
        let Store { facts, maps } = &mut self.store;
        let complete = self.options.complete;
        let awaited = &|fact| if complete { lines.awaited(node, done, fact) } else { u32::MAX };
        work(&mut Network { program: self.program, facts, maps, node, awaited })
    }

    /// Evaluates a step, whether or not its messages are in flight.
    pub fn local(&mut self, state: &State, step: &Step) -> Result<Rc<Local>, EvalError> {
        self.local_from(state.at(step.node), step)
    }

    fn local_from(&mut self, at: &Node, step: &Step) -> Result<Rc<Local>, EvalError> {
        let node = step.node;
        let given = &self.given[node];
        let line = step.logged.map(|logged| &self.lines.all[logged as usize]);
        let events =
            given.events.get(&(at.clock + 1)).into_iter().chain(line.map(|line| &line.events));
        let events = events.chain(at.boots.then_some(&given.boot)).flatten().copied();
        let arriving = events.chain(step.offer).chain(step.copies.iter().map(|copy| copy.fact));
        let arriving = self.store.maps.set_of(arriving.map(|fact| fact.0));
        let holds = line.map_or(&[][..], |line| &line.holds);
        let key = (node, at.kept, arriving, step.logged.filter(|_| !holds.is_empty()));
        let program = self.program;
        let store = &mut self.store;
        let [evaluator, _] = &mut self.evaluators[node];
        let evaluate = || {
            let derived =
                evaluator.evaluate(store, &[given.always, at.kept[0], at.kept[1], arriving])?;
            let to_others = evaluator.sent().iter().filter(|(to, _)| *to != node);
            let relations = to_others.map(|&(_, fact)| store.facts.get(fact).relation);
            if let Some(rule) = relations
                .filter(|&id| program.is_timer(id))
                .find_map(|id| program.misplacing_rule(id))
            {
                return Err(EvalError::RuntimeError { rule, error: RuntimeError::TimerElsewhere });
            }
            Ok(Rc::new(Local {
                derived,
                sent: evaluator.sent().iter().copied().collect(),
                missing: holds.iter().filter(|&&fact| !evaluator.holds(store, fact)).count(),
                violates: program.nevers().any(|relation| evaluator.has_facts(relation)),
            }))
        };
        self.known.entry(key).or_insert_with(evaluate).clone()
    }

    /// Returns the number of facts and messages in which a step differs from its line. `timers` are
    /// those that wait in the step.
    pub fn differences(&self, step: &Step, local: &Local, timers: Map) -> usize {
        let Some(line) = step.logged.map(|logged| &self.lines.all[logged as usize]) else {
            return 0;
        };
        let waits = |&(to, fact): &(NodeId, FactId)| {
            to == step.node && self.store.maps.get(timers, fact.0) > 0
        };
        let unsent = line
            .sent
            .iter()
            .filter(|message| local.sent.binary_search(message).is_err() && !waits(message));
        let is_message = |fact| self.program.is_message(self.store.facts.get(fact).relation);
        let to_log = local.sent.iter().filter(|_| self.options.has_sends && !line.is_only_ending);
        let unlogged =
            to_log.filter(|message| is_message(message.1) && !line.sent.contains(message));
        local.missing + unsent.count() + unlogged.count()
    }

    /// Returns the offers of `may` rules that a node can take.
    pub fn offers(&mut self, state: &State, step: &Step) -> Result<Vec<FactId>, EvalError> {
        let program = self.program;
        let idle = Step { node: step.node, logged: step.logged, ..Step::default() };
        let has_room = |rule: usize| {
            program.environment.inputs[rule].limit.is_none_or(|max| state.inputs[rule] < max)
        };
        let sent = self.local(state, &idle)?;
        let sent = sent.sent.iter().map(|&(_, fact)| fact);
        Ok(sent
            .filter(|&fact| {
                program.input_rule(self.store.facts.get(fact).relation).is_some_and(has_room)
            })
            .collect())
    }

    /// Returns the state after a step, or `None` if the step is impossible or not as logged. The
    /// state is not observed yet.
    pub fn take(
        &mut self,
        from: &State,
        step: &Step,
    ) -> Result<Option<(State, Rc<Local>)>, EvalError> {
        let program = self.program;
        let node = step.node;
        let at = step.node.0 as usize;
        let is_ahead = program.delivery.drift.is_some_and(|drift| from.at(node).lead >= drift);
        if from.at(node).has_crashed || is_ahead || step.copies.len() > 1 && program.is_serial(node)
        {
            return Ok(None);
        }
        let mut state = from.clone();
        if self.advance(&mut state, step).and_then(|()| self.receive(&mut state, step)).is_none() {
            return Ok(None);
        }
        if let Some(offer) = step.offer {
            if !step.copies.is_empty() || !self.offers(from, step)?.contains(&offer) {
                return Ok(None);
            }
            let rule = program.input_rule(self.store.facts.get(offer).relation);
            if let Some(rule) = rule {
                state.inputs[rule] += u32::from(program.environment.inputs[rule].limit.is_some());
            }
        }
        let local = self.local(from, step)?;
        if self.differences(step, &local, state.at(node).inbox.timers) > 0 {
            return Ok(None);
        }
        self.send(&mut state, step, &local);
        let own = &mut state.nodes[at];
        let given = &self.given[at];
        own.kept = local.derived.kept;
        own.clock = (own.clock + 1).min(given.events.last_key_value().map_or(0, |(&last, _)| last));
        own.lead += u32::from(program.delivery.drift.is_some());
        own.boots = step.ending == Some(Ending::Restart) && !given.boot.is_empty();
        match step.ending {
            Some(Ending::Restart) => own.kept[0] = Map::default(),
            Some(Ending::Crash) => {
                *own = Node { has_crashed: true, done: own.done, ..Node::default() }
            }
            None => {}
        }
        let least = state
            .nodes
            .iter()
            .filter(|node| !node.has_crashed)
            .map(|node| node.lead)
            .min()
            .unwrap_or(0);
        for node in state.nodes.iter_mut().filter(|node| !node.has_crashed) {
            node.lead -= least;
        }
        Ok(Some((state, local)))
    }

    /// Counts the lines that a step explains. If the log does not have its ending, this uses up a
    /// fault.
    fn advance(&self, state: &mut State, step: &Step) -> Option<()> {
        let done = &mut state.nodes[step.node].done;
        *done += u32::from(step.logged.is_some());
        let Some(ending) = step.ending else { return Some(()) };
        let next = self.lines.of_node(step.node, *done).map(|next| &self.lines.all[next as usize]);
        if step.logged.is_some_and(|logged| self.lines.all[logged as usize].ending.is_some()) {
            return Some(());
        } else if next.is_some_and(|next| next.is_only_ending && next.ending == step.ending) {
            *done += 1;
            return Some(());
        }
        let left = if ending == Ending::Restart {
            &mut state.left.restarts
        } else {
            &mut state.left.crashes
        };
        *left = left.checked_sub(1).filter(|_| self.program.faults.allow(step.node))?;
        Some(())
    }

    fn receive(&mut self, state: &mut State, step: &Step) -> Option<()> {
        let Node { inbox, done, .. } = &mut state.nodes[step.node];
        let left = &mut state.left;
        let mut message_faults = Vec::new();
        self.network(step.node, *done, |network| {
            network.receive(inbox, left, &step.copies, &mut message_faults)
        })?;
        self.message_faults = message_faults;
        Some(())
    }

    /// Sets and cancels the timers of a step, and sends its messages.
    fn send(&mut self, state: &mut State, step: &Step, local: &Local) {
        let program = self.program;
        let from = step.node;
        let Store { facts, maps } = &mut self.store;
        let own =
            || local.sent.iter().filter(|(to, _)| *to == from).map(|&(_, id)| (id, facts.get(id)));
        let timers = &mut state.nodes[from].inbox.timers;
        for (id, _) in own().filter(|(_, fact)| program.is_timer(fact.relation)) {
            *timers = maps.with(*timers, id.0, 1);
        }
        let deletions: Vec<_> =
            own().filter(|(_, fact)| program.cancellation(fact.relation).is_some()).collect();
        let restarts = step.ending == Some(Ending::Restart);
        for [id, _] in
            if restarts || !deletions.is_empty() { maps.entries(*timers) } else { Vec::new() }
        {
            let timer = facts.get(FactId(id));
            let is_deleted = deletions.iter().any(|(_, deletion)| program.cancels(deletion, timer));
            if is_deleted || restarts && !program.is_durable(timer.relation) {
                *timers = maps.with(*timers, id, 0);
            }
        }
        let crashes = step.ending == Some(Ending::Crash);
        let cap = if step.logged.is_some() { u32::MAX } else { self.cap };
        for (to, Node { inbox, done, has_crashed, .. }) in program.node_ids().zip(&mut state.nodes)
        {
            let sent = local.sent.iter().filter(|message| message.0 == to).map(|message| message.1);
            let first: Vec<FactId> =
                sent.filter(|&id| program.is_message(self.store.facts.get(id).relation)).collect();
            let can_double =
                state.left.duplications > 0 && program.faults.allow(from) && to != from && !crashes;
            let second = if can_double { first.clone() } else { Vec::new() };
            let packet =
                Packet { from, step: self.index, loses: crashes, doubles: false, first, second };
            if !*has_crashed && (to == from || !packet.first.is_empty()) {
                self.network(to, *done, |network| {
                    network.send(inbox, packet, cap);
                    network.tidy(inbox, state.left);
                });
            }
        }
    }

    /// Returns what observers read in an idle step, which has the events of a logged step if one is
    /// given.
    fn idle_facts(
        &mut self,
        node: NodeId,
        at: &Node,
        logged: Option<u32>,
    ) -> Result<Map, EvalError> {
        Ok(self.local_from(at, &Step { node, logged, ..Step::default() })?.derived.watched)
    }

    /// Returns what snapshots show of a node, as [`semantics::snapshot::shown`] defines it.
    fn shown(&mut self, latest: Option<[Map; 2]>, mut after: Map) -> Map {
        let Some([before, during]) = latest else { return after };
        let Store { facts, maps } = &mut self.store;
        let mut differences = Vec::new();
        maps.differences(after, during, &mut differences);
        for [fact, _, holds] in differences {
            if self.program.is_event(facts.get(FactId(fact)).relation)
                || maps.get(before, fact) != holds
            {
                after = maps.with(after, fact, holds);
            }
        }
        after
    }

    /// Records a step from `from` in the state after it. Returns whether the step violates a
    /// `never` property.
    ///
    /// A snapshot anticipates the events of a node's next step. Any number of idle steps may come
    /// before a logged one, so its events are anticipated only in the snapshot right before it,
    /// which every run with this step has.
    pub fn observe(
        &mut self,
        from: &State,
        step: &Step,
        local: &Local,
        state: &mut State,
    ) -> Result<bool, EvalError> {
        if !self.has_observers {
            return Ok(local.violates);
        }
        let at = from.at(step.node);
        let index = step.node.0 as usize;
        let with_events =
            step.logged.filter(|&logged| !self.lines.all[logged as usize].events.is_empty());
        let before = defined(self.idle_facts(step.node, at, with_events))?;
        if with_events.is_some() {
            let mut due = from.clone();
            due.nodes[index].shown = before.map(|idle| self.shown(at.latest, idle));
            if self.violates(&due)? {
                return Ok(true);
            }
        }
        let boots = step.ending == Some(Ending::Restart);
        let mut next =
            Node { kept: local.derived.kept, clock: at.clock + 1, boots, ..Node::default() };
        if boots {
            next.kept[0] = Map::default();
        }
        let latest = before.filter(|_| !boots).map(|before| [before, local.derived.watched]);
        let after =
            defined(self.idle_facts(step.node, &next, None))?.filter(|_| boots || before.is_some());
        state.nodes[index].shown = after.map(|after| self.shown(latest, after));
        state.nodes[index].latest = latest.filter(|_| self.options.has_inputs);
        if !self.program.environment.history.is_empty() {
            let read = [local.derived.watched, self.crashed(state), state.history];
            let [_, evaluator] = &mut self.evaluators[index];
            let recorded = evaluator.evaluate(&mut self.store, &read)?.kept[0];
            for [fact, _] in self.store.maps.entries(recorded) {
                state.history = self.store.maps.with(state.history, fact, 1);
            }
        }
        Ok(self.violates(state)? || local.violates)
    }

    /// Returns the facts of `crashed` in a state.
    fn crashed(&mut self, state: &State) -> Map {
        let program = self.program;
        let crashed = program.nodes.iter().zip(&state.nodes).filter(|(_, node)| node.has_crashed);
        let fact = |(&name, _)| {
            Some(Fact { relation: program.environment.crashed?, values: [name].into() })
        };
        self.store.set_of(&Vec::from_iter(crashed.filter_map(fact)))
    }

    /// Returns whether the snapshot of a state violates a `never` property.
    fn violates(&mut self, state: &State) -> Result<bool, EvalError> {
        let parts = state
            .nodes
            .iter()
            .map(|node| node.shown)
            .chain([Some(self.crashed(state)), Some(state.history)]);
        let Some(snapshot) = parts.collect::<Option<Vec<Map>>>() else { return Ok(false) };
        self.observers.evaluate(&mut self.store, &snapshot)?;
        let is_violated = |relation| {
            self.program.relation(relation).observer && self.observers.has_facts(relation)
        };
        Ok(self.program.nevers().any(is_violated))
    }

    /// Takes steps again that a search has taken, and gives each fault to the step that sends its
    /// messages.
    pub fn run(
        &mut self,
        steps: &[&Step],
        last: Option<&Step>,
        observes: bool,
    ) -> Result<Run, Bound> {
        let mut run = Run::default();
        let mut state = self.initial();
        let mut message_faults = Vec::new();
        let limit = |error: EvalError| {
            error.bound().expect("internal error: a step of the search fails later")
        };
        for (index, &step) in (0..).zip(steps) {
            self.index = index;
            let taken = self.take(&state, step).map_err(limit)?;
            let (mut next, local) =
                taken.expect("internal error: a step of the search cannot be taken again");
            message_faults.append(&mut self.message_faults);
            if observes && !run.violates {
                let observed = self.observe(&state, step, &local, &mut next);
                run.violates = observed.or_else(|error| error.bound().map_or(Ok(true), Err))?;
            }
            let message = |&(node, fact): &(_, _)| LocatedFact {
                node,
                fact: self.store.facts.get(fact).clone(),
            };
            run.steps.push(Taken {
                sent: local.sent.iter().map(message).insert_all(),
                ..self.taken(&state, step)
            });
            state = next;
        }
        self.index = 0;
        if let Some(step) = last {
            run.last = Some(self.taken(&state, step));
            run.carried = state
                .at(step.node)
                .kept
                .iter()
                .flat_map(|&set| self.store.members(set))
                .cloned()
                .insert_all();
            if self.receive(&mut state, step).is_some() {
                message_faults.append(&mut self.message_faults);
            }
        }
        for MessageFault { step, to, fact, is_lost } in message_faults {
            let message = LocatedFact { node: to, fact: self.store.facts.get(fact).clone() };
            add_fault(&mut run.steps[step as usize].step.faults, message, is_lost);
        }
        Ok(run)
    }

    fn taken(&self, state: &State, step: &Step) -> Taken {
        let delivered = |copy: &Delivery| {
            let fact = self.store.facts.get(copy.fact).clone();
            let packet = copy.packet.filter(|_| self.program.connection(fact.relation).is_some());
            Delivered {
                fact,
                from: packet.map(|(at, _)| state.at(step.node).inbox.packets[at].from),
                copies: 1,
            }
        };
        let fault = |ending| {
            if ending == Ending::Restart {
                Fault::Restart
            } else {
                Fault::Crash(Affected::Only(Vec::new()))
            }
        };
        let scheduled = ScheduledStep::of(step.node, step.copies.iter().map(delivered))
            .with_input(step.offer.map(|offer| self.store.facts.get(offer).clone()))
            .with_faults(step.ending.map(fault).into_iter().collect());
        Taken {
            step: scheduled,
            logged: step.logged.map(|logged| logged as usize),
            sent: [].into(),
        }
    }
}

/// Lets the faults of a step lose or double one more message.
fn add_fault(faults: &mut Vec<Fault>, message: LocatedFact, is_lost: bool) {
    for fault in faults.iter_mut() {
        let (messages, fits) = match fault {
            Fault::Crash(Affected::Only(lost)) => (lost, true),
            Fault::Omission(to, Affected::Only(lost)) => (lost, is_lost && *to == message.node),
            Fault::Duplication(to, Affected::Only(doubled)) => {
                (doubled, !is_lost && *to == message.node)
            }
            _ => continue,
        };
        if fits {
            return messages.insert(messages.partition_point(|other| *other < message), message);
        }
    }
    let fault = if is_lost { Fault::Omission } else { Fault::Duplication };
    faults.push(fault(message.node, Affected::Only(vec![message])));
    faults.shared_sort();
}
