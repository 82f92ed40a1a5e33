//! Takes a real system through one run, step by step.
//!
//! A step is one request, with three exceptions that keep the meaning of `check`. The inputs with
//! `@1` take one request each, but share the step of `start`. `connected` shares the step that
//! first uses the connection. An *idle* step takes no request: it ends the node's events, and lets
//! history see its state.

mod rounds;

use crate::adapter::{AdapterError, Event};
use crate::codes;
use crate::connections::Connection;
use crate::contract::Contract;
use crate::failure::{Abort, FailureKind, Stop};
use crate::host::{self, Host, Report, SentMessage};
use crate::monitor::{Monitor, Outcome};
use crate::network::RealNetwork;
use crate::run::{RealStep, Run, RunEnd};
use crate::values::{RealFact, excerpt, node_name, node_named};
use crate::{log, trace};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{NodeId, Program};
use itertools::Itertools as _;
use rounds::Observation;
use semantics::budget::Budget;
use serde_json::Value as Json;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use witness::file::driven::{DrivenFaults, DrivenStep, DrivenTrigger};

/// What all runs of a test share.
pub(crate) struct Driver<'d> {
    pub contract: &'d Contract,
    pub host: &'d mut dyn Host,
    pub budget: &'d Budget,
    pub max_rounds: usize,
}

/// What determines a run besides its steps.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RunSettings {
    /// The seed that the adapter gets.
    pub seed: u64,
    /// Whether a busy system gets all rounds, even if its goals seem to hold.
    pub takes_all_rounds: bool,
}

/// What a replay does with a step that the system cannot take.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IfUnavailable {
    Skip,
    Fail,
}

impl Driver<'_> {
    /// Executes the steps that `choose` takes, and then fair rounds.
    pub(crate) fn run(
        &mut self,
        settings: RunSettings,
        choose: impl FnOnce(&mut Execution<'_>) -> Result<(), Stop>,
    ) -> Result<Run, Abort> {
        let Driver { contract, budget, max_rounds, .. } = *self;
        let program = &contract.program;
        self.host.reset(&host::setup(program, settings.seed))?;
        let mut execution = Execution {
            program,
            contract,
            budget,
            max_rounds,
            host: self.host,
            monitor: Monitor::new(contract, &contract.properties, budget),
            network: RealNetwork::new(program),
            steps: Vec::new(),
            latest_steps: vec![None; program.nodes.len()],
            inputs_taken: vec![0; program.environment.inputs.len()],
            observations: BTreeMap::new(),
            end: RunEnd::Cut,
            outcome: None,
        };

        let result = choose(&mut execution);
        let chosen = execution.steps.len();
        let failure = match result.and_then(|()| execution.finish(settings.takes_all_rounds)) {
            Ok(()) => None,
            Err(Stop::Failed(failure)) => Some(*failure),
            Err(Stop::Aborted(abort)) => return Err(abort),
        };

        let Execution { steps, end, outcome, monitor, .. } = execution;
        let foreign = monitor.vocabulary.foreign.into_iter().collect();
        let mut run =
            Run { steps, chosen, end, failure, outcome, reached: monitor.reached, foreign };
        if contract.follows
            && !run.failure.as_ref().is_some_and(|failure| failure.kind.is_conclusive())
        {
            log::follow(contract, &mut run, budget)?;
        }
        Ok(run)
    }
}

/// A run in progress.
pub(crate) struct Execution<'e> {
    pub program: &'e Program,
    contract: &'e Contract,
    budget: &'e Budget,
    max_rounds: usize,
    host: &'e mut dyn Host,
    monitor: Monitor<'e>,
    pub network: RealNetwork<'e>,
    pub steps: Vec<RealStep>,
    /// The index of each node's latest step.
    latest_steps: Vec<Option<usize>>,
    /// How often each `may` or `must` rule was applied.
    pub inputs_taken: Vec<u32>,
    /// The states since the rounds have begun, by the number of steps before them.
    observations: BTreeMap<usize, Observation>,
    end: RunEnd,
    /// See [`Run::outcome`].
    outcome: Option<Rc<Outcome>>,
}

impl Execution<'_> {
    pub(crate) fn running_nodes(&self) -> Vec<NodeId> {
        self.program.node_ids().filter(|&node| !self.monitor.crashed[node]).collect()
    }

    /// Whether an idle step of a node can make a difference.
    pub(crate) fn can_use_idle_step(&self, node: NodeId) -> bool {
        !self.monitor.is_settled(node)
    }

    /// Iterates over the inputs that the guards and limits allow at a node, rule by rule.
    pub(crate) fn offers(&self, node: NodeId) -> impl Iterator<Item = (usize, &DrivenTrigger)> {
        self.monitor.offers(node).iter().filter_map(|offer| {
            let &DrivenTrigger::Input { rule, .. } = offer else { return None };
            let limit = self.program.environment.inputs[rule].limit;
            limit.is_none_or(|limit| self.inputs_taken[rule] < limit).then_some((rule, offer))
        })
    }

    /// Returns why a step is impossible, if it is. All nodes start first, in their order.
    pub(crate) fn obstacle(&self, node: NodeId, trigger: &DrivenTrigger) -> Option<&'static str> {
        let unless = |is_possible: bool, reason| (!is_possible).then_some(reason);
        if self.steps.len() < self.program.nodes.len() {
            return unless(
                node.index() == self.steps.len() && *trigger == DrivenTrigger::Idle,
                "some node has not started",
            );
        }
        match trigger {
            _ if self.monitor.crashed[node] => Some("the node has crashed"),
            DrivenTrigger::Idle | DrivenTrigger::Restart => None,
            DrivenTrigger::Input { .. } => {
                unless(self.offers(node).any(|(_, offer)| offer == trigger), "its guard is false")
            }
            DrivenTrigger::Timer(fact) => unless(
                self.network
                    .timers
                    .deliverable()
                    .any(|timer| timer.to == node && timer.message.to_json(self.program) == *fact),
                "that timer is not due",
            ),
            DrivenTrigger::Message { .. } => unless(
                self.network
                    .deliverable()
                    .any(|copy| copy.to == node && copy.message.trigger() == *trigger),
                "no such message can arrive",
            ),
            DrivenTrigger::Disconnect(_) => unless(
                self.network.connections.disconnects(node).contains(trigger),
                "no such connection is open",
            ),
            DrivenTrigger::Notice { .. } => unless(
                self.network.connections.notices(node).contains(trigger),
                "the peer has not given up that connection",
            ),
        }
    }

    /// Takes a step without faults.
    pub(crate) fn take(&mut self, node: NodeId, trigger: DrivenTrigger) -> Result<(), Stop> {
        self.take_with_faults(node, trigger, &mut |_| DrivenFaults::default())
    }

    /// Takes a step that has no [obstacle](Self::obstacle). `choose_faults` gets what it sends.
    pub(crate) fn take_with_faults(
        &mut self,
        node: NodeId,
        trigger: DrivenTrigger,
        choose_faults: &mut dyn FnMut(&[SentMessage]) -> DrivenFaults,
    ) -> Result<(), Stop> {
        self.budget.check().map_err(Abort::Limit)?;
        let mut step = self.prepare(node, trigger);
        let replied = self.ask_adapter(&mut step);
        if replied.is_ok() {
            step.faults = choose_faults(&step.report.sent);
        }
        if let DrivenTrigger::Input { rule, .. } = step.trigger {
            self.inputs_taken[rule] += 1;
        }

        // A trace also shows the step that fails.
        let index = self.steps.len();
        self.latest_steps[node] = Some(index);
        self.steps.push(step);
        replied?;

        let step = &mut self.steps[index];
        let events = events(self.contract, step);
        let change = self.monitor.add_step(node, &step.report.state, &events, step.faults.crash)?;
        step.cut_off = self.network.add_step(index, step);
        let has_changed = change.is_some();
        if let Some(recorded) = change {
            step.recorded = recorded;
            self.monitor.check_invariants(node)?;
        }

        if !self.observations.is_empty() {
            self.observe(has_changed)?;
        }
        Ok(())
    }

    /// Returns a step as it is before the adapter has replied.
    fn prepare(&mut self, node: NodeId, trigger: DrivenTrigger) -> RealStep {
        let reads = self.network.connection_read(node, &trigger);
        let connection_events = self.network.connections.begin_step(node, &trigger, reads);

        let previous = self.latest_report(node);
        let mut inputs = Vec::new();
        let mut received = None;
        match &trigger {
            DrivenTrigger::Idle if previous.is_none() => {
                inputs.clone_from(&self.contract.given[node])
            }
            DrivenTrigger::Input { fact, .. } | DrivenTrigger::Timer(fact) => {
                inputs.extend(RealFact::from_json(self.program, fact))
            }
            &DrivenTrigger::Message { sent_in, position } => {
                let sender = &self.steps[sent_in];
                let message = sender.report.message(node, position);
                received = message.map(|message| (sender.node, message.clone()));
            }
            DrivenTrigger::Idle
            | DrivenTrigger::Restart
            | DrivenTrigger::Disconnect(_)
            | DrivenTrigger::Notice { .. } => {}
        }

        let report = previous.map(|it| Report {
            state: it.state.clone(),
            timers: it.timers.clone(),
            ..Report::default()
        });
        RealStep {
            node,
            trigger,
            inputs,
            received,
            is_start: previous.is_none(),
            report: report.unwrap_or_default(),
            faults: DrivenFaults::default(),
            connection_events,
            cut_off: Vec::new(),
            recorded: Vec::new(),
        }
    }

    fn latest_report(&self, node: NodeId) -> Option<&Report> {
        self.latest_steps[node].map(|index| &self.steps[index].report)
    }

    fn ask_adapter(&mut self, step: &mut RealStep) -> Result<(), Stop> {
        let node = node_name(self.program, step.node);
        let received = step.received.clone();
        let requests = match &received {
            Some((from, message)) => {
                let from = node_name(self.program, *from);
                let delivery = Event::Deliver { from, body: &message.body };
                connection_requests(self.program, step).chain([delivery]).collect()
            }
            None => local_requests(self.program, step),
        };

        let count = requests.len();
        let mut earlier_facts = Vec::new();
        for (index, request) in requests.into_iter().enumerate() {
            if index > 0 && index + step.inputs.len() >= count {
                earlier_facts.push(&step.report.state | &step.report.events);
            }
            let reply = self
                .host
                .step(&node, request)
                .map_err(|error| no_reply(self.program, step, error))?;
            step.report.add(self.contract, &node, reply)?;
        }
        Ok(require_nothing_hidden(self.contract, step, &earlier_facts)?)
    }

    /// Takes the steps of an earlier run, of which some may have been removed.
    pub(crate) fn replay(
        &mut self,
        choices: &[DrivenStep],
        if_unavailable: IfUnavailable,
    ) -> Result<(), Stop> {
        let mut new_indices = BTreeMap::new();
        for choice in choices {
            let node = node_named(self.program, &choice.node).expect("the nodes have been checked");
            let mut trigger = choice.trigger.clone();
            match &mut trigger {
                DrivenTrigger::Message { sent_in, .. } => {
                    *sent_in = new_indices.get(sent_in).copied().unwrap_or(usize::MAX)
                }
                DrivenTrigger::Input { rule, fact } => {
                    *rule = self.rule_offering(node, fact, *rule)
                }
                _ => {}
            }

            match self.obstacle(node, &trigger) {
                None => {
                    new_indices.insert(choice.step, self.steps.len());
                    self.take_with_faults(node, trigger, &mut |_| choice.faults.clone())?;
                    self.check_victims(if_unavailable)?;
                }
                Some(_) if if_unavailable == IfUnavailable::Skip => {}
                Some(reason) => {
                    return Err(self.unavailable(
                        node,
                        &trace::show_choice(self.program, &trigger),
                        reason,
                    ));
                }
            }
        }
        Ok(())
    }

    /// Returns a rule that offers an input, preferably `saved`, which an edit may have moved.
    fn rule_offering(&self, node: NodeId, input: &[Json], saved: usize) -> usize {
        let offers = self.offers(node).filter(
            |(_, offer)| matches!(offer, DrivenTrigger::Input { fact, .. } if fact == input),
        );
        offers.map(|(rule, _)| rule).find_or_first(|&rule| rule == saved).unwrap_or(saved)
    }

    /// Deals with the faults of the latest step whose messages it has not sent.
    fn check_victims(&mut self, if_unavailable: IfUnavailable) -> Result<(), Stop> {
        let program = self.program;
        let step = self.steps.last_mut().expect("a step was taken");
        let is_sent = |(to, position): &(String, usize)| {
            node_named(program, to).is_some_and(|to| step.report.message(to, *position).is_some())
        };
        let wanted = step.faults.clone();
        step.faults.lost.retain(is_sent);
        step.faults.duplicated.retain(is_sent);
        if step.faults == wanted || if_unavailable == IfUnavailable::Skip {
            return Ok(());
        }
        let node = step.node;
        Err(self.unavailable(node, "a fault", "no such message was sent"))
    }

    /// Returns the failure for the next step of a given run.
    pub(crate) fn unavailable(&self, node: NodeId, what: &str, reason: &str) -> Stop {
        let node = self.program.show_node(node);
        let headline = format!(
            "the real system cannot take the next step of the given run, {what} at {node}: {reason}"
        );
        FailureKind::Unavailable.because(headline).into()
    }
}

/// Returns the requests of a step in which no message arrives.
fn local_requests<Body>(program: &Program, step: &RealStep) -> Vec<Event<Body>> {
    let boot = match &step.trigger {
        DrivenTrigger::Timer(fact) => return vec![Event::Timer { fact: fact.clone() }],
        DrivenTrigger::Restart => Some(Event::Restart),
        _ => step.is_start.then_some(Event::Start),
    };
    let inputs = step.inputs.iter().map(|fact| Event::Input { fact: fact.to_json(program) });
    boot.into_iter().chain(connection_requests(program, step)).chain(inputs).collect()
}

/// Returns the requests that tell a node about its connections.
fn connection_requests<Body>(
    program: &Program,
    step: &RealStep,
) -> impl Iterator<Item = Event<Body>> {
    let request = |name| move |it: &Connection| Event::Input { fact: it.fact(program, name) };
    let events = &step.connection_events;
    let ended = events.disconnected.iter().map(request("disconnected"));
    ended.chain(events.connected.iter().map(request("connected")))
}

fn no_reply(program: &Program, step: &RealStep, error: AdapterError) -> Stop {
    let (kind, verb, reason) = match error {
        AdapterError::Failed(reason) => (FailureKind::Error, "fails", reason),
        AdapterError::Hung(reason) => (FailureKind::Hang, "hangs", reason),
        error => return Abort::from(error).into(),
    };
    let occasion = trace::show_occasion(program, step);
    let node = program.show_node(step.node);
    kind.because(format!("the real {node} {verb} on {occasion}: {}", excerpt(&reason))).into()
}

/// Goals see only the last reply of a node's first step. So the earlier ones must have the same
/// watched state and no watched event. The reply to `start` may lack facts that are only read
/// monotonically, because whatever follows from fewer of them also follows from the last reply.
fn require_nothing_hidden(
    contract: &Contract,
    step: &RealStep,
    earlier_facts: &[BTreeSet<RealFact>],
) -> Result<(), Abort> {
    let Some((at_start, between_inputs)) = earlier_facts.split_first() else { return Ok(()) };
    let program = &contract.program;
    let negated = contract.read_nonmonotonically();
    let mut hidden = at_start ^ &step.report.state;
    hidden.retain(|fact| at_start.contains(fact) || negated.contains(&fact.relation));
    hidden.extend(between_inputs.iter().flat_map(|state| state ^ &step.report.state));

    let watched = contract.watched();
    let mut relations = hidden.iter().map(|fact| fact.relation);
    let Some(relation) = relations.find(|it| watched.contains(it)) else { return Ok(()) };
    let message = format!(
        "the real {} changes `{}` within its first step, where no goal would see it",
        program.show_node(step.node),
        program.source_name(relation)
    );
    let error = Diagnostic::new(codes::CANNOT_JUDGE, message);
    Err(error.help("give each input a step of its own, with `may 1` instead of `@1`").into())
}

/// Returns the events that the adapter has reported for a step, and those that we supply.
fn events(contract: &Contract, step: &RealStep) -> Vec<RealFact> {
    let unreported = step.inputs.iter().filter(|fact| !contract.reported.contains(&fact.relation));
    let mut events = Vec::from_iter(step.report.events.iter().chain(unreported).cloned());
    if step.trigger == DrivenTrigger::Restart
        && let Some(relation) = contract.program.environment.restarted
    {
        events.push(RealFact { relation, values: Vec::new() });
    }

    let program = &contract.program;
    if let Some(connection) = step.connection_events.disconnected
        && program.connections().is_some_and(|it| it.disconnected.is_some())
    {
        events.extend(RealFact::from_json(program, &connection.fact(program, "disconnected")));
    }
    events
}
