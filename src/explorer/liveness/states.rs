//! Global states, and what a move does to them.

use super::configurations::{Configuration, Sending};
use super::ids::{ConfigurationId, List, Mail, MessageId, MessagesTo, StepId};
use super::moves::{Kind, Saturation, Transition};
use super::steps::{Action, FAILURE, RESTARTS, counter};
use super::tables::{Access, Query, Tables};
use crate::system::asynchronous::adversary::{Injections, Input};
use crate::system::asynchronous::parts::{Part, Parts as _};
use crate::system::network::Addressed;
use dedalus::program::NodeId;
use search::sorting::SharedSort;
use search::system::Stop;
use semantics::budget::Bound;

/// Free steps are taken at most this often for each node after a move, because early facts may
/// never end.
const MAX_ROUNDS: usize = 1 << 8;

/// A global state. What a program does not have is 0.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct State {
    /// The configuration of each node.
    pub nodes: Vec<ConfigurationId>,
    pub history: u32,
    /// The state of the adversary, with the faults and inputs that are left.
    pub adversary: u32,
}

/// The faults of a step, and what it does with them to the rest of the system.
#[derive(Debug, Clone, Copy, Default)]
pub struct Variant {
    /// The adversary after the step, and its counters.
    pub adversary: u32,
    counters: u32,
    /// The mail that arrives, and the mail that arrives a second time.
    mail: [Mail; 2],
    /// The sets of lost and doubled messages.
    pub lost: List<MessageId>,
    pub doubled: List<MessageId>,
    pub crashes: bool,
}

/// Free steps in the order in which the search took them, each with whether it changed a local
/// state.
pub type FreeSteps = Vec<(StepId, bool)>;

/// Maps an error of a history rule or an observer to the limit that hands the program to the
/// reference search.
pub fn bound_of(stop: Stop) -> Bound {
    match stop {
        Stop::Bound(bound @ (Bound::Time | Bound::Memory | Bound::Interrupt)) => bound,
        _ => Bound::Copies,
    }
}

impl Tables<'_> {
    /// Returns the initial state, before any free step.
    pub fn initial_state(&mut self) -> Result<State, Bound> {
        let counters = self.counters(0);
        let mut nodes = Vec::new();
        for node in NodeId::range(self.nodes) {
            let local = self.steps.initial(node);
            let snapshot = if self.tests_snapshots {
                self.steps.idle_snapshot(local).map_err(bound_of)?
            } else {
                0
            };
            nodes.push(self.number(Configuration {
                local,
                counters,
                snapshot,
                due: List::EMPTY,
                lasting: List::EMPTY,
            }));
        }
        Ok(State { nodes, history: 0, adversary: 0 })
    }

    /// Returns the numbers of omissions, duplications, restarts and crashes that are left.
    pub fn faults_left(&self, entry: u32) -> [u32; 4] {
        self.steps
            .system
            .adversary
            .as_ref()
            .map_or([0; 4], |adversary| adversary.faults_left(entry))
    }

    fn counters(&self, entry: u32) -> u32 {
        let Some(adversary) = &self.steps.system.adversary else { return 0 };
        let rules = (0..self.steps.program.environment.inputs.len())
            .filter(|&rule| adversary.allows_input(entry, rule));
        let [_, _, restarts, _] = self.faults_left(entry);
        rules.fold(if restarts > 0 { RESTARTS } else { 0 }, |all, rule| {
            all | counter(self.steps.program, rule)
        })
    }

    /// Returns the inputs so far, if runs are compared by them.
    pub fn inputs(&mut self, entry: u32) -> List<Addressed> {
        let inputs = self
            .steps
            .system
            .adversary
            .as_ref()
            .map(|adversary| adversary.inputs_taken(entry).to_vec());
        self.steps.intern(&inputs.unwrap_or_default())
    }

    /// Returns the words of the [`Variant`]s of a step, starting with the one without a fault.
    pub fn variants(&mut self, entry: u32, step: StepId) -> Result<List<[u32; 7]>, Bound> {
        let node = self.steps.node(step);
        let sent = self.steps.list(self.steps[step].effect.sent).to_vec();
        let mut words = Vec::new();
        for injections in self.injections(entry, step)? {
            let adversary = self.steps.system.adversary.as_mut().map_or(0, |adversary| {
                let number = adversary.number(&injections);
                adversary.after(entry, node, number)
            });
            let [lost, doubled] = [&injections.lost, &injections.doubled].map(|affected| {
                let is_affected =
                    |&id: &MessageId| affected.contains(&self.steps.message(id).addressed());
                sent.iter().copied().filter(is_affected).collect::<Vec<_>>()
            });
            let arriving: Vec<MessageId> =
                sent.iter().copied().filter(|message| !lost.contains(message)).collect();
            let [first, second] = [&arriving, &doubled].map(|messages| self.steps.mail(messages).0);
            let [lost, doubled] = [lost, doubled].map(|messages| self.steps.set(messages).0);
            words.push([
                adversary,
                self.counters(adversary),
                first,
                second,
                lost,
                doubled,
                injections.crashes.into(),
            ]);
        }
        Ok(self.steps.intern(&words))
    }

    fn injections(&mut self, entry: u32, id: StepId) -> Result<Vec<Injections>, Bound> {
        let steps = &mut self.steps;
        let step = steps[id];
        let node = steps.node(id);
        let offer = steps.list(step.inbox).first().map(|&message| steps.message(message).fact);
        let input = offer.and_then(|offer| {
            let rule = steps.program.input_rule(steps.fact(offer).relation)?;
            let fact = steps.program.input_of(steps.fact(offer));
            Some(Input { rule: rule as u32, offer, fact: steps.system.steps.fact_id(&fact) })
        });
        let mut all = vec![Injections {
            input,
            restarts: step.action == Action::Restart,
            ..Injections::default()
        }];
        let Some(adversary) =
            steps.system.adversary.as_ref().filter(|_| step.action == Action::Evaluate)
        else {
            return Ok(all);
        };
        if input.is_some_and(|Input { rule, .. }| !adversary.allows_input(entry, rule as usize)) {
            // The rule shares its counter with others, so its configuration cannot tell that it is
            // used up.
            return Err(Bound::Copies);
        }
        let sent =
            steps.list(step.effect.sent).iter().map(|&message| steps.message(message).addressed());
        let mut exposed: Vec<Addressed> = sent
            .filter(|&Addressed { to, .. }| to != node && !adversary.has_crashed(entry, to))
            .collect();
        exposed.shared_sort_by_key(|message| message.to);
        let faulty = adversary.with_faults(entry, node, &all[0], &exposed).map_err(bound_of)?;
        all.extend(faulty.into_iter().filter(|injections| !injections.restarts));
        Ok(all)
    }

    /// Returns a state of the reference system with only the parts that observers and history rules
    /// read.
    fn observable(&self, snapshots: &[u32], history: u32, adversary: u32) -> Vec<u32> {
        let word = |part| match part {
            Part::Local(_) | Part::Buffer(_) => 0,
            Part::Snapshot(node) => snapshots[node],
            Part::History => history,
            Part::Adversary => adversary,
        };
        self.steps.system.parts().into_iter().map(word).collect()
    }

    /// Returns the history after a step. `adversary` already has its faults.
    pub fn record(&mut self, step: StepId, history: u32, adversary: u32) -> Result<u32, Bound> {
        let Some(facts) = self.steps[step].effect.recorded else { return Ok(history) };
        let state = self.observable(&vec![0; self.nodes], history, adversary);
        let node = self.steps.node(step);
        self.steps.system.record_anew(node, facts, &state).map_err(bound_of)
    }

    /// Returns the indices of the properties that a global snapshot contradicts, or [`FAILURE`].
    pub fn contradicted(&mut self, snapshots: &[u32], state: &State) -> Result<Vec<u32>, Bound> {
        self.tick()?;
        let words = self.observable(snapshots, state.history, state.adversary);
        match self.steps.system.contradictions(&words) {
            Ok(goals) => Ok(goals.to_vec()),
            Err(Stop::RuntimeError { .. }) => Ok(vec![FAILURE]),
            Err(stop) => Err(bound_of(stop)),
        }
    }
}

impl Access<'_, '_> {
    /// Returns the variant of a step with this index, if there is one.
    pub fn variant(
        &mut self,
        state: &State,
        id: StepId,
        index: u32,
    ) -> Result<Option<Variant>, Bound> {
        let step = &self.steps[id];
        if step.uses == 0 && index == 0 {
            let counters = self[state.nodes[0]].counters;
            let mail = [step.effect.mail, List::EMPTY];
            return Ok(Some(Variant {
                adversary: state.adversary,
                counters,
                mail,
                ..Variant::default()
            }));
        } else if index > 0 && matches!(self.faults_left(state.adversary), [0, 0, _, 0]) {
            return Ok(None);
        }
        let variants: List<[u32; 7]> =
            self.ask(Query::Variants { adversary: state.adversary, step: id })?;
        Ok(self.record_at(variants, index as usize).map(
            |[adversary, counters, first, second, lost, doubled, crashes]| {
                let [lost, doubled] = [lost, doubled].map(List::from_word);
                Variant {
                    adversary,
                    counters,
                    mail: [first, second].map(List::from_word),
                    lost,
                    doubled,
                    crashes: crashes != 0,
                }
            },
        ))
    }

    fn post(&mut self, state: &mut State, mail: Mail, sending: Sending) -> Result<(), Bound> {
        for index in 0.. {
            let Some(MessagesTo { to, messages }) = self.record_at(mail, index) else { break };
            let configuration = state.nodes[to];
            state.nodes[to] = self.ask(Query::Receive { configuration, messages, sending })?;
        }
        Ok(())
    }

    /// Takes a transition. Unless it is free, its messages are sent in the given way.
    pub fn take(
        &mut self,
        state: &mut State,
        transition: u32,
        variant: Variant,
        sending: Sending,
    ) -> Result<(), Bound> {
        let Transition { to, step, kind, .. } = self.transition(transition);
        let node = self.steps.node(step);
        state.nodes[node] =
            if variant.crashes { self.ask(Query::Crashed { configuration: to })? } else { to };
        state.adversary = variant.adversary;
        let repeats = kind == Kind::Free && !variant.crashes && sending != Sending::Exact;
        for mail in variant.mail {
            self.post(state, mail, if repeats { Sending::Repeated } else { sending })?;
        }
        if variant.counters != self[to].counters {
            for configuration in &mut state.nodes {
                *configuration = self.ask(Query::WithCounters {
                    configuration: *configuration,
                    counters: variant.counters,
                })?;
            }
        }
        if self.steps[step].effect.recorded.is_some() {
            state.history = self.ask(Query::Record {
                step,
                history: state.history,
                adversary: state.adversary,
            })?;
        }
        Ok(())
    }

    /// Takes free steps until nothing changes. `done` has configurations whose free steps were
    /// taken already, or is empty.
    pub fn saturate(
        &mut self,
        state: &mut State,
        done: &mut Vec<ConfigurationId>,
        mut trace: Option<&mut FreeSteps>,
    ) -> Result<(), Bound> {
        done.resize(self.nodes, ConfigurationId(u32::MAX));
        for _ in 0..MAX_ROUNDS {
            if *done == state.nodes {
                break;
            }
            for (node, done) in done.iter_mut().enumerate() {
                let configuration = state.nodes[node];
                if std::mem::replace(done, configuration) == configuration {
                    continue;
                }
                let Saturation { next, mail, steps } =
                    self.ask_for(Query::Free { configuration })?;
                let before = trace.as_ref().map(|_| state.nodes.clone());
                state.nodes[node] = next;
                self.post(state, mail, Sending::Repeated)?;
                if let (Some(trace), Some(before)) = (&mut trace, before) {
                    let is_needed = before
                        .iter()
                        .zip(&state.nodes)
                        .any(|(&old, &new)| self[old].local != self[new].local);
                    trace.extend(self.steps.list(steps).iter().map(|&step| (step, is_needed)));
                }
            }
        }
        Ok(())
    }
}
