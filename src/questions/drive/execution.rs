//! Takes a real system through one [`Script`], and compares what it does with the model.

use super::adapter::{Adapter, AdapterError, Event, Message, Setup};
use super::failure::{Abort, Failure, FailureKind, Interruption};
use super::knowledge::Reports;
use super::monitor::Monitor;
use super::scope::Scope;
use super::script::{Handler, Phase, Script, Scripter, Trigger, facts_after, is_input};
use super::timing::is_view;
use super::values::{excerpt, fact_to_json, from_json, node_name, reportable_relation, to_json};
use super::wire::Wire;
use dedalus::lattice::Lattice;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, Property, RelationId, When};
use runs::SendOrder;
use semantics::facts::SortedFacts as _;
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// How often the loop of a run is repeated before the real system counts as stuck. It may need more
/// retries or rounds of gossip than the model does.
pub(super) const MAX_ITERATIONS: usize = 20;

/// For how many iterations in a row it must be right to count as settled.
const SETTLED_ITERATIONS: usize = 5;

/// What to look for in each run.
#[derive(Debug, Clone, Default)]
pub struct Checks {
    pub properties: Vec<Property>,
    /// Whether the user has named the properties, so that none may be skipped.
    pub are_selected: bool,
    /// The relations that must be as in the model after each handler.
    pub same: Vec<RelationId>,
    /// The relations that must be as in the model in the end.
    pub same_at_end: Vec<RelationId>,
    /// The relations of [`Execution::outcome`].
    pub outputs: Vec<RelationId>,
}

impl Checks {
    /// Returns the relations whose real facts are needed apart from the properties.
    pub fn compared(&self) -> Vec<RelationId> {
        [&self.same[..], &self.same_at_end, &self.outputs].concat()
    }
}

/// The facts of one node, when a run has ended or failed.
#[derive(Debug, Clone, Default)]
pub struct NodeStates {
    pub real: BTreeSet<Fact>,
    pub model: BTreeSet<Fact>,
}

/// What a real system has done in one run.
#[derive(Debug, Clone, Default)]
pub struct Execution {
    pub failure: Option<Failure>,
    /// Why the run was cut short, if it contradicts the order in which the real system sends.
    pub overtaking: Option<String>,
    /// The properties that this run [cannot judge](super::judgment).
    pub excused: Vec<Property>,
    /// The number of handlers that were begun, counting each iteration of the loop.
    pub handlers: usize,
    /// The number of inputs, timers, messages and restarts among them.
    pub steps: usize,
    /// A hash of all reported states.
    pub fingerprint: u64,
    /// For each node that has replied, its state and the events of its latest handler.
    pub states: BTreeMap<NodeId, NodeStates>,
    /// The real facts of [`Checks::outputs`] that held throughout the last iterations of the loop.
    pub outcome: BTreeSet<LocatedFact>,
}

impl Execution {
    pub(crate) fn failure_kind(&self) -> Option<FailureKind> {
        self.failure.as_ref().map(|failure| failure.kind)
    }
}

/// A model with the real system that it drives.
pub(super) struct Driver<'d, A> {
    pub scripter: Scripter<'d>,
    pub adapter: &'d mut A,
    pub checks: Checks,
    pub scope: Scope,
    setup: Setup,
    /// Whether the adapter is a [playback](super::playback).
    pub is_playback: bool,
}

impl<'d, A: Adapter> Driver<'d, A> {
    pub(super) fn new(
        scripter: Scripter<'d>,
        adapter: &'d mut A,
        checks: Checks,
        reports: Reports,
    ) -> Self {
        let scope = Scope::new(&scripter.model.program, &checks, reports);
        let setup = setup(&scripter.model.program);
        Driver { scripter, adapter, checks, scope, setup, is_playback: false }
    }

    pub(super) fn program(&self) -> &'d Program {
        &self.scripter.model.program
    }

    /// Judges all further runs by what follows from these reports.
    pub(super) fn assume(&mut self, reports: Reports) {
        self.scope = Scope::new(self.program(), &self.checks, reports);
    }

    /// Like [`Self::execute`], but takes each violation at face value, unless it is `excused`.
    pub(super) fn observe(
        &mut self,
        script: &Script,
        seed: u64,
        excused: &[Property],
    ) -> Result<Execution, Abort> {
        let program = self.program();
        self.setup.seed = seed;
        self.scripter.budget.check().map_err(Abort::Limit)?;
        without_panic(|| self.adapter.reset(&self.setup))?;

        let mut run = RealRun {
            program,
            script,
            adapter: &mut *self.adapter,
            checks: &self.checks,
            scope: &self.scope,
            reports: self.scope.reports.clone(),
            send_order: &mut self.scripter.send_order,
            wire: Wire::new(program, !self.is_playback, A::show_body),
            monitor: Monitor::new(&self.scope, excused, self.scripter.budget),
            latest: BTreeMap::new(),
            hasher: DefaultHasher::new(),
            execution: Execution { excused: excused.to_vec(), ..Execution::default() },
        };
        let mut ending = run.follow_script();
        if let Err(Interruption::Failed(failure)) = &ending
            && matches!(failure.kind, FailureKind::Violation(_) | FailureKind::State(_))
            && !self.is_playback
            && let Err(news @ Interruption::NewReports) = run.start_other_nodes()
        {
            ending = Err(news);
        }

        match ending {
            Ok(()) => {}
            Err(Interruption::Failed(failure)) => run.execution.failure = Some(failure),
            Err(Interruption::Overtaking(reason)) => run.execution.overtaking = Some(reason),
            Err(Interruption::Aborted(abort)) => return Err(abort),
            Err(Interruption::NewReports) => {
                let reports = run.reports;
                self.assume(reports);
                return self.observe(script, seed, excused);
            }
        }
        Ok(run.into_execution())
    }
}

fn setup(program: &Program) -> Setup {
    let nodes = Vec::from_iter(program.node_ids().map(|node| node_name(program, node)));
    let mut facts = BTreeMap::from_iter(nodes.iter().map(|node| (node.clone(), Vec::new())));
    for given in program.facts.iter().filter(|given| !program.is_helper(given.fact.relation)) {
        if !matches!(given.when, When::Step(step) if is_input(program, &given.fact, step)) {
            facts
                .entry(node_name(program, given.node))
                .or_default()
                .push(fact_to_json(program, &given.fact));
        }
    }
    let constants = program.constants.iter().map(|(name, value)| (name.clone(), to_json(value)));
    Setup { nodes, seed: 0, constants: constants.collect(), facts }
}

fn without_panic<T>(call: impl FnOnce() -> Result<T, AdapterError>) -> Result<T, AdapterError> {
    catch_unwind(AssertUnwindSafe(call)).unwrap_or_else(|panic| {
        let formatted = panic.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or(panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
        Err(AdapterError::Failed(format!("panicked: {message}")))
    })
}

/// A run in progress.
struct RealRun<'r, A: Adapter> {
    program: &'r Program,
    script: &'r Script,
    adapter: &'r mut A,
    checks: &'r Checks,
    scope: &'r Scope,
    /// Those of the scope, with what the latest reply adds.
    reports: Reports,
    send_order: &'r mut SendOrder,
    wire: Wire<'r, A::Body>,
    monitor: Monitor<'r>,
    /// For each node, how far it has come in its latest handler.
    latest: BTreeMap<NodeId, Progress<'r>>,
    hasher: DefaultHasher,
    execution: Execution,
}

/// The phases of a handler that a real node has finished, and its events in them.
struct Progress<'r> {
    phases: &'r [Phase],
    events: Vec<Fact>,
}

/// The replies to all requests of one phase.
struct Replies<Body> {
    /// Their number, without the one to `start`.
    count: usize,
    sent: Vec<Message<Body>>,
    /// The state in the last reply, and the events in all. `None` before the first.
    facts: Option<BTreeSet<Fact>>,
}

impl<Body> Replies<Body> {
    fn new() -> Self {
        Replies { count: 0, sent: Vec::new(), facts: None }
    }
}

impl<'r, A: Adapter> RealRun<'r, A> {
    /// Confirms a failure. A node that has not started yet may report a view that we have derived.
    fn start_other_nodes(&mut self) -> Result<(), Interruption> {
        for node in self.program.node_ids() {
            if self.monitor.system.nodes[node].is_none() {
                self.call(node, Event::Start, &mut Replies::new())?;
            }
        }
        Ok(())
    }

    fn follow_script(&mut self) -> Result<(), Interruption> {
        for handler in &self.script.handlers {
            self.handle(handler)?;
        }

        let cycle = &self.script.handlers[self.script.stem..];
        // History can still grow in idle steps.
        if self.script.ends_at_rest() && self.program.history_rules().next().is_none() {
            self.execution.outcome = self.outputs();
            return self.iterate(cycle, true).map(drop);
        }

        // The loop may deliver only one message of a backlog each time.
        let deadline = MAX_ITERATIONS + self.wire.backlog();
        let mut settled_iterations = 0;
        for iteration in 1.. {
            if iteration == deadline - SETTLED_ITERATIONS + 1 {
                self.execution.outcome = self.outputs();
            }
            let is_overdue = iteration >= deadline;
            settled_iterations =
                if self.iterate(cycle, is_overdue)? { settled_iterations + 1 } else { 0 };
            // Nothing tells us whether an outcome is final, so that gets all iterations.
            if settled_iterations >= SETTLED_ITERATIONS
                && (is_overdue || self.checks.outputs.is_empty())
            {
                break;
            }
        }
        Ok(())
    }

    /// Takes the loop once, and returns whether the system was as it should be in the end all the
    /// time. Once it is overdue, anything else is a failure.
    fn iterate(&mut self, cycle: &'r [Handler], is_overdue: bool) -> Result<bool, Interruption> {
        let mut has_settled = true;

        for handler in cycle {
            self.handle(handler)?;
            self.execution.outcome = &self.execution.outcome & &self.outputs();
            let result = self.monitor.check_liveness(handler.node).and_then(|()| {
                self.compare(handler.node, &self.checks.same_at_end, FailureKind::FinalState)
            });
            match result {
                Err(Interruption::Failed(failure)) if failure.kind.is_eventual() && !is_overdue => {
                    has_settled = false
                }
                result => result?,
            }
        }

        Ok(has_settled)
    }

    fn outputs(&self) -> BTreeSet<LocatedFact> {
        let mut facts = BTreeSet::new();
        for (node, real) in NodeId::enumerate(&self.monitor.system.nodes) {
            let state = real.iter().flat_map(|real| &real.state);
            let outputs = state.filter(|fact| self.checks.outputs.contains(&fact.relation));
            facts.extend(outputs.map(|fact| LocatedFact { node, fact: fact.clone() }));
        }
        facts
    }

    fn handle(&mut self, handler: &'r Handler) -> Result<(), Interruption> {
        let node = handler.node;
        self.execution.handlers += 1;
        for (&other, progress) in &self.latest {
            if progress.phases.last().is_some_and(|phase| phase.ends_idle) {
                self.monitor.end_events(other);
            }
        }

        let crashes = self.script.steps_of(handler).iter().any(|step| step.crashes());
        let mut sent = Vec::new();
        let mut events = Vec::new();
        for (index, phase) in handler.phases.iter().enumerate() {
            self.monitor.wake(node)?;
            self.monitor.system.crashed[node] = crashes && index + 1 == handler.phases.len();
            sent.push(self.take_phase(node, phase)?);
            events.extend(self.monitor.events(node).cloned());
            let progress = Progress { phases: &handler.phases[..=index], events: events.clone() };
            self.latest.insert(node, progress);
            self.monitor.check_invariants(node)?;
        }
        self.compare(node, &self.checks.same, FailureKind::State)?;
        self.wire.send(handler, sent, self.send_order)
    }

    /// Passes on the triggers of a phase, and returns what the real node sends.
    fn take_phase(
        &mut self,
        node: NodeId,
        phase: &Phase,
    ) -> Result<Vec<Message<A::Body>>, Interruption> {
        let mut replies = Replies::new();
        let mut given = Vec::new();
        for trigger in &phase.triggers {
            for event in self.events(node, trigger)? {
                self.call(node, event, &mut replies)?;
            }
            match trigger {
                Trigger::Start | Trigger::Restart => {
                    self.monitor.boot(node, replies.facts.get_or_insert_default())?
                }
                Trigger::Offer(fact) | Trigger::Event(fact) | Trigger::Timer(fact) => {
                    given.push(fact.clone())
                }
                Trigger::Message(_) => {}
            }
        }

        if replies.count > 1 {
            let relations =
                given.iter().chain(replies.facts.iter().flatten()).map(|fact| fact.relation);
            self.reports
                .batched_events
                .extend(relations.filter(|&relation| self.program.is_event(relation)));
            self.require_same_reports()?;
        }
        self.monitor.step(node, &given, replies.facts.as_ref())?;
        Ok(replies.sent)
    }

    /// Returns the requests for a trigger. One message of the model can stand for several real
    /// ones.
    fn events(
        &mut self,
        node: NodeId,
        trigger: &Trigger,
    ) -> Result<Vec<Event<A::Body>>, Interruption> {
        let program = self.program;
        let events = match trigger {
            Trigger::Start => return Ok(vec![Event::Start]),
            Trigger::Restart => vec![Event::Restart],
            Trigger::Offer(offer) => {
                vec![Event::Input { fact: fact_to_json(program, &program.input_of(offer)) }]
            }
            Trigger::Event(fact) => vec![Event::Input { fact: fact_to_json(program, fact) }],
            Trigger::Timer(fact) => vec![Event::Timer { fact: fact_to_json(program, fact) }],
            Trigger::Message(delivered) => {
                let envelope = self.wire.take(node, delivered)?;
                let deliver =
                    |body| Event::Deliver { from: node_name(program, envelope.from), body };
                envelope.bodies.into_iter().map(deliver).collect()
            }
        };
        self.execution.steps += 1;
        Ok(events)
    }

    fn call(
        &mut self,
        node: NodeId,
        event: Event<A::Body>,
        replies: &mut Replies<A::Body>,
    ) -> Result<(), Interruption> {
        let name = node_name(self.program, node);
        let request = describe(&event);
        let is_start = matches!(event, Event::Start);
        let boots = is_start || matches!(event, Event::Restart);
        let reply =
            without_panic(|| self.adapter.step(&name, event)).map_err(|error| match error {
                AdapterError::Failed(reason) => FailureKind::Error
                    .because(format!("the real {name} fails on {request}: {}", excerpt(&reason))),
                AdapterError::Hung(reason) => FailureKind::Hang
                    .because(format!("the real {name} hangs on {request}: {reason}")),
                error => Abort::from(error).into(),
            })?;
        replies.sent.extend(reply.sent);

        replies.count += usize::from(!is_start);
        let facts = replies.facts.get_or_insert_default();
        facts.retain(|fact| self.program.is_event(fact.relation));

        for (relation, rows) in &reply.state {
            let relation = reportable_relation(self.program, relation).map_err(|reason| {
                Abort::broken_adapter(reason, "the keys of `state` must be relations of a node")
            })?;
            let is_late = self.reports.relations.insert(relation) && !is_start;
            // In a run that never reports it, we would derive it instead.
            if is_late && is_view(self.program, relation) {
                let view = self.program.source_name(relation);
                let message = format!("the adapter reports the view `{view}`, but not on `start`");
                return Err(Abort::broken_adapter(message, "report `[]` while it is empty").into());
            }
            if boots && !rows.is_empty() && self.program.is_event(relation) {
                self.reports.boot_events.insert(relation);
            }
            for row in rows {
                facts.extend(read_row(self.program, &name, relation, row)?);
            }
        }
        facts.hash(&mut self.hasher);
        self.require_same_reports()
    }

    fn require_same_reports(&self) -> Result<(), Interruption> {
        if self.reports == self.scope.reports { Ok(()) } else { Err(Interruption::NewReports) }
    }

    /// Returns the real and the model's facts of some relations after a node's latest phase.
    fn states(&self, node: NodeId, relations: impl IntoIterator<Item = RelationId>) -> NodeStates {
        let mut states = NodeStates::default();
        let (Some(real), Some(progress)) =
            (&self.monitor.system.nodes[node], self.latest.get(&node))
        else {
            return states;
        };
        for relation in relations {
            if self.program.is_event(relation) {
                let events = progress.events.iter().filter(|fact| fact.relation == relation);
                states.real.extend(self.program.join_cells(events));
            } else {
                states.real.extend(real.state.of_relation(relation).cloned());
            }
            states.model.extend(facts_after(self.program, progress.phases, relation));
        }
        states
    }

    fn compare(
        &self,
        node: NodeId,
        relations: &[RelationId],
        kind: fn(RelationId) -> FailureKind,
    ) -> Result<(), Interruption> {
        for &relation in
            relations.iter().filter(|relation| self.scope.comparable.contains(relation))
        {
            let NodeStates { real, model } = self.states(node, [relation]);
            let Some(fact) = real.difference(&model).chain(model.difference(&real)).next() else {
                continue;
            };

            let when = if kind(relation).is_eventual() { "in the end, " } else { "" };
            let verb = if real.contains(fact) { "has" } else { "lacks" };
            let fact = self.program.show_fact(node, fact);
            return Err(kind(relation)
                .because(format!("{when}the real system {verb} {fact}, unlike the model")));
        }
        Ok(())
    }

    fn into_execution(self) -> Execution {
        let relations = &self.reports.relations | &self.scope.comparable;
        let states =
            self.latest.keys().map(|&node| (node, self.states(node, relations.iter().copied())));
        Execution { states: states.collect(), fingerprint: self.hasher.finish(), ..self.execution }
    }
}

fn describe<Body>(event: &Event<Body>) -> String {
    match event {
        Event::Start => "`start`".to_string(),
        Event::Restart => "`restart`".to_string(),
        Event::Input { fact } => format!("the input {}", json!(fact)),
        Event::Timer { fact } => format!("the timer {}", json!(fact)),
        Event::Deliver { from, .. } => format!("a message from {from}"),
    }
}

/// Returns `None` for the least value of a lattice, which is no fact.
fn read_row(
    program: &Program,
    node: &str,
    relation: RelationId,
    row: &Json,
) -> Result<Option<Fact>, Interruption> {
    let declaration = program.relation(relation);
    let report =
        || format!("reports the row {} of `{}`", excerpt(&row.to_string()), declaration.name);
    let Some(columns) = row.as_array().filter(|columns| columns.len() == declaration.arity) else {
        let message = format!(
            "the adapter {}, which is not an array of length {}",
            report(),
            declaration.arity
        );
        return Err(
            Abort::broken_adapter(message, "a row lists the columns, without the node").into()
        );
    };

    if matches!(declaration.lattice, Some(Lattice::Bool(_)))
        && columns.last() == Some(&json!(false))
    {
        return Ok(None);
    }
    let mut values = Vec::new();
    for column in columns {
        let Some(value) = from_json(column).and_then(|constant| program.symbols.value(&constant))
        else {
            let detail = format!(
                "the real {node} {}, but {} is no value of the model",
                report(),
                excerpt(&column.to_string())
            );
            return Err(FailureKind::Value.because(detail));
        };
        values.push(value);
    }

    if let (Some(lattice), Some(last)) = (&declaration.lattice, values.last_mut()) {
        let detail = || format!("the real {node} {}, which does not fit its lattice", report());
        let normal = lattice.normalize(*last).map_err(|_| FailureKind::Value.because(detail()))?;
        let Some(value) = normal else { return Ok(None) };
        *last = value;
    }
    Ok(Some(Fact { relation, values: values.into() }))
}
