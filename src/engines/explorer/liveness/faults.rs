//! The faults that can strike a step.
//!
//! The *adversary* is the part of a global state that counts the faults and inputs that are left.
//! We share its code with the reference search, and refer to its states by number.
//!
//! Omissions, duplications and crashes do not change what a step computes. So the table has each
//! step once, and each way in which these faults can strike it is a *variant*. A restart is not a
//! variant, but a step of its own.

use super::counters::CounterSet;
use super::ids::{List, MessageId, StepId};
use super::messages::Mail;
use super::states::{GlobalState, error_to_stop};
use super::steps::StepAction;
use super::tables::{FairTables, TableAccess, TableQuery};
use bytemuck::{Pod, Zeroable};
use search::system::SearchStop;
use stepper::system::asynchronous::adversary::{
    FaultCounts, INITIAL_ADVERSARY_STATE, InjectedInput, Injections,
};
use stepper::system::network::AddressedFact;

/// The faults that strike a step, and what the step then does to the rest of the system.
#[derive(Debug, Clone, Copy, Default, Pod, Zeroable)]
#[repr(C)]
pub(super) struct FaultVariant {
    /// The state of the adversary after the step.
    pub adversary: u32,
    /// The counters (limits on restarts and inputs) that are not used up after the step.
    pub counters: CounterSet,
    /// The sent messages that are not lost, and the notices of a crash.
    pub mail: Mail,
    /// `duplicated`, grouped by addressee.
    pub duplicate_mail: Mail,
    pub lost: List<MessageId>,
    pub duplicated: List<MessageId>,
    /// A `bool`, stored as a word so that variants can be interned.
    crashes: u32,
}

impl FaultVariant {
    /// The index of the variant without a fault, which every step has.
    pub(super) const FAULTLESS_INDEX: u32 = 0;

    /// Whether the node crashes at the end of the step.
    pub(super) fn crashes(&self) -> bool {
        self.crashes != 0
    }
}

impl FairTables<'_> {
    pub(crate) fn remaining_faults(&self, adversary_state: u32) -> FaultCounts {
        let Some(adversary) = &self.steps.system.adversary else {
            return FaultCounts::default();
        };
        adversary.faults_left(adversary_state)
    }

    pub(crate) fn counters_left(&self, adversary_state: u32) -> CounterSet {
        let Some(adversary) = &self.steps.system.adversary else { return CounterSet::EMPTY };
        let program = self.steps.program;

        let mut counters = CounterSet::EMPTY;
        if self.remaining_faults(adversary_state).restarts > 0 {
            counters = counters.with(CounterSet::RESTARTS);
        }
        for rule in 0..program.environment.inputs.len() {
            if adversary.allows_input(adversary_state, rule) {
                counters = counters.with(CounterSet::of_input_rule(program, rule));
            }
        }
        counters
    }

    /// Returns the inputs so far if runs are compared by their inputs, and otherwise nothing.
    pub(super) fn inputs_taken(&mut self, adversary_state: u32) -> List<AddressedFact> {
        let Some(adversary) = &self.steps.system.adversary else { return List::EMPTY };
        let inputs = adversary.inputs_taken(adversary_state).to_vec();
        self.steps.intern(&inputs)
    }

    /// Returns the variants of a step, starting with the one without a fault.
    pub(crate) fn fault_variants(
        &mut self,
        adversary_state: u32,
        step: StepId,
    ) -> Result<List<FaultVariant>, SearchStop> {
        let mut variants = Vec::new();
        for injections in self.possible_injections(adversary_state, step)? {
            variants.push(self.variant_with(adversary_state, step, &injections));
        }
        Ok(self.steps.intern(&variants))
    }

    fn variant_with(
        &mut self,
        adversary_state: u32,
        step: StepId,
        injections: &Injections,
    ) -> FaultVariant {
        let node = self.steps.node(step);
        let next_adversary_state = match &mut self.steps.system.adversary {
            Some(adversary) => {
                let injections_id = adversary.intern_injections(injections);
                adversary.state_after(adversary_state, node, injections_id)
            }
            None => INITIAL_ADVERSARY_STATE,
        };

        let mut arriving = Vec::new();
        let mut lost = Vec::new();
        let mut duplicated = Vec::new();
        for &message in self.steps.sent(step) {
            let addressed = self.steps.message(message).addressed();
            if injections.lost.contains(&addressed) {
                lost.push(message);
            } else {
                arriving.push(message);
            }
            if injections.duplicated.contains(&addressed) {
                duplicated.push(message);
            }
        }

        if injections.crashes {
            for AddressedFact { to, fact } in self.steps.system.crash_notices(node) {
                arriving.push(self.steps.intern_message(node, to, fact));
            }
        }

        FaultVariant {
            adversary: next_adversary_state,
            counters: self.counters_left(next_adversary_state),
            mail: self.steps.intern_mail(&arriving),
            duplicate_mail: self.steps.intern_mail(&duplicated),
            lost: self.steps.intern_set(lost),
            duplicated: self.steps.intern_set(duplicated),
            crashes: injections.crashes.into(),
        }
    }

    /// Returns all that the adversary can inject into a step. The first entry has only the input or
    /// the restart that the step itself consists of.
    fn possible_injections(
        &mut self,
        adversary_state: u32,
        step: StepId,
    ) -> Result<Vec<Injections>, SearchStop> {
        let input = self.input_taken_by(step);
        let steps = &self.steps;
        let action = steps[step].action;
        let faultless =
            Injections { input, restarts: action == StepAction::Restart, ..Injections::default() };
        let Some(adversary) = &steps.system.adversary else { return Ok(vec![faultless]) };
        if action != StepAction::Evaluate {
            return Ok(vec![faultless]);
        }

        if let Some(input) = input
            && !adversary.allows_input(adversary_state, input.rule as usize)
        {
            // The rule shares its counter with others, so the configuration could not tell that it
            // is used up.
            return Err(SearchStop::NeedsFallback("the program has too many `may` rules"));
        }

        // Faults only strike messages to other nodes that are still running.
        let node = steps.node(step);
        let mut exposed: Vec<AddressedFact> = steps
            .sent(step)
            .iter()
            .map(|&message| steps.message(message).addressed())
            .filter(|sent| sent.to != node && !adversary.has_crashed(adversary_state, sent.to))
            .collect();
        exposed.sort_by_key(|message| message.to);
        let faulty = steps
            .system
            .with_faults(adversary_state, node, &faultless, &exposed)
            .map_err(error_to_stop)?;

        let mut possible = vec![faultless];
        // In this search, a restart is a step of its own and not a variant.
        possible.extend(faulty.into_iter().filter(|injections| !injections.restarts));
        Ok(possible)
    }

    /// Returns the input of a step that takes an offer. Such a step receives nothing else.
    fn input_taken_by(&mut self, step: StepId) -> Option<InjectedInput> {
        let steps = &mut self.steps;
        let message = *steps.inbox(step).first()?;
        let rule = steps.program.input_rule(steps.relation_of(message))?;
        let offer = steps.message(message).fact;
        let fact = steps.program.input_of(steps.fact(offer));
        Some(InjectedInput {
            rule: rule as u32,
            offer,
            fact: steps.system.steps.intern_fact(&fact),
        })
    }
}

impl TableAccess<'_, '_> {
    /// Returns the variant of a step with this index, or `None` beyond the last one.
    pub(super) fn variant(
        &mut self,
        state: &GlobalState,
        step: StepId,
        index: u32,
    ) -> Result<Option<FaultVariant>, SearchStop> {
        // Most steps do not involve the adversary, and need no query.
        let is_faultless = index == FaultVariant::FAULTLESS_INDEX;
        if is_faultless && self.steps[step].used_counters.is_empty() {
            return Ok(Some(FaultVariant {
                adversary: state.adversary,
                // All nodes have the same counters.
                counters: self[state.nodes[0]].counters,
                mail: self.steps[step].effect.mail,
                ..FaultVariant::default()
            }));
        }
        if !is_faultless {
            let faults = self.remaining_faults(state.adversary);
            if faults.omissions == 0 && faults.duplications == 0 && faults.crashes == 0 {
                return Ok(None);
            }
        }

        let variants: List<FaultVariant> =
            self.ask(TableQuery::FaultVariants { adversary: state.adversary, step })?;
        Ok(self.steps.list(variants).get(index as usize).copied())
    }
}
