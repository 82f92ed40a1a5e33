//! Global states, and what a transition of one node does to them.

use super::causal::Past;
use super::configurations::{Configuration, SendMode};
use super::faults::FaultVariant;
use super::ids::{ConfigurationId, MessageId, TransitionId};
use super::messages::{Mail, MessagesTo};
use super::tables::{FairTables, TableAccess, TableQuery};
use super::transitions::{Transition, TransitionKind};
use dedalus::program::NodeId;
use search::system::SearchStop;
use search::system::{OMEGA, TransitionError};
use semantics::budget::Bound;
use stepper::system::asynchronous::adversary::INITIAL_ADVERSARY_STATE;
use stepper::system::asynchronous::profile::{SampledFact, SampledState};

/// A state of the whole system.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct GlobalState {
    /// The configuration of each node.
    pub nodes: Vec<ConfigurationId>,
    /// Identifies the facts of the `history` relations. It is 0 while there are none.
    pub history: u32,
    /// Identifies the state of the [adversary](super::faults): the faults and inputs that are left.
    pub adversary: u32,
}

/// Converts an error outside the table of steps, such as that of a history rule. We
/// cannot build a run for such an error, so we leave it to the reference search.
pub(super) fn error_to_stop(error: TransitionError) -> SearchStop {
    match error {
        TransitionError::Bound(bound @ (Bound::Time | Bound::Memory | Bound::Interrupt)) => {
            bound.into()
        }
        _ => {
            SearchStop::NeedsFallback("computing a snapshot, the history or the faults has failed")
        }
    }
}

impl FairTables<'_> {
    /// Returns the initial state, before any free step (one that can repeat at will, such as a
    /// retry).
    pub(super) fn initial_state(&mut self) -> Result<GlobalState, SearchStop> {
        let counters = self.counters_left(INITIAL_ADVERSARY_STATE);
        let mut nodes = Vec::new();
        for node in NodeId::range(self.node_count) {
            let local = self.steps.initial_local(node);
            let mut configuration = Configuration { local, counters, ..Configuration::default() };
            if self.tests_every_snapshot {
                configuration.snapshot = self.steps.idle_snapshot(local).map_err(error_to_stop)?;
            }
            nodes.push(self.intern_configuration(configuration));
        }
        Ok(GlobalState { nodes, history: 0, adversary: INITIAL_ADVERSARY_STATE })
    }

    /// Returns whether each node has the same local state in two lists of configurations.
    pub(crate) fn have_same_locals(
        &self,
        before: &[ConfigurationId],
        after: &[ConfigurationId],
    ) -> bool {
        before.iter().zip(after).all(|(&old, &new)| self[old].local == self[new].local)
    }

    /// Describes a state for the profile that tells a user why a search is large.
    pub(super) fn sample(&self, state: &GlobalState) -> SampledState {
        let occurrence = |message: MessageId, amount| SampledFact {
            route: message.0,
            fact: self.steps.message(message).fact,
            amount,
        };

        let mut sample = SampledState::default();
        for &configuration in &state.nodes {
            let local = self.steps.local(self[configuration].local).id;
            sample.locals.push(if self.has_crashed(configuration) { None } else { Some(local) });
            for copy in self.due(configuration) {
                sample.in_flight.push(occurrence(copy.message, copy.rank));
            }
            for &message in self.lasting(configuration) {
                sample.in_flight.push(occurrence(message, OMEGA));
            }
        }
        sample
    }
}

impl TableAccess<'_, '_> {
    /// Adds mail to the configurations of its addressees.
    pub(super) fn send(
        &mut self,
        state: &mut GlobalState,
        mail: Mail,
        stamp: Past,
        sending: SendMode,
    ) -> Result<(), SearchStop> {
        for index in 0..self.steps.list(mail).len() {
            let MessagesTo { to, messages } = self.steps.list(mail)[index];
            let configuration = state.nodes[to];
            state.nodes[to] =
                self.ask(TableQuery::WithMessages { configuration, messages, stamp, sending })?;
        }
        Ok(())
    }

    /// Takes a transition with the faults of `variant`. The transition need not start in the node's
    /// current configuration: steps that no other node notices may lead there first, and are then
    /// taken with it.
    ///
    /// The messages of a free transition become lasting, unless `sending` is [`SendMode::Exact`].
    pub(crate) fn take_transition(
        &mut self,
        state: &mut GlobalState,
        transition: TransitionId,
        variant: FaultVariant,
        sending: SendMode,
    ) -> Result<(), SearchStop> {
        let Transition { mut to, step, kind, .. } = self.transition(transition);
        let can_repeat = kind == TransitionKind::Free && !variant.crashes();
        let sending =
            if can_repeat && sending != SendMode::Exact { SendMode::Repeated } else { sending };

        let changes_pasts = self.has_pasts && sending != SendMode::Repeated;
        let mut stamp = Past::EMPTY;
        if changes_pasts && self.steps.sent(step).iter().any(|&sent| self.steps.is_causal(sent)) {
            to = self.ask(TableQuery::WithSendingStep { configuration: to })?;
            stamp = self[to].past;
        }

        let node = self.steps.node(step);
        state.nodes[node] = if variant.crashes() {
            self.ask(TableQuery::AfterCrash { configuration: to })?
        } else {
            to
        };
        state.adversary = variant.adversary;

        self.send(state, variant.mail, stamp, sending)?;
        self.send(state, variant.duplicate_mail, stamp, sending)?;

        // If the step has used up a counter, every node has to know.
        let counters = variant.counters;
        if counters != self[to].counters {
            for configuration in &mut state.nodes {
                *configuration =
                    self.ask(TableQuery::WithCounters { configuration: *configuration, counters })?;
            }
        }

        if changes_pasts {
            self.forget_finished_steps(state)?;
        }
        if self.steps[step].effect.recorded.is_some() {
            let GlobalState { history, adversary, .. } = *state;
            state.history = self.ask(TableQuery::HistoryAfter { step, history, adversary })?;
        }
        Ok(())
    }

    /// Like [`Self::take_transition`], without an omission, a duplication or a crash.
    pub(crate) fn take_without_faults(
        &mut self,
        state: &mut GlobalState,
        transition: TransitionId,
        sending: SendMode,
    ) -> Result<(), SearchStop> {
        let step = self.transition(transition).step;
        let variant = self.variant(state, step, FaultVariant::FAULTLESS_INDEX)?;
        let variant = variant.expect("internal error: a step without its faultless variant");
        self.take_transition(state, transition, variant, sending)
    }
}
