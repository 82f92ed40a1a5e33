//! The choices with inputs and faults, and the states after them (semantics §2 and §5).
//!
//! **Inputs.** To the evaluator, `may put(X) :- value(X);` is a rule by which the node sends itself
//! an *offer* for each `X`, and so is a `must` rule. Offers never enter a buffer. Instead, each
//! offer of a node's idle step becomes a choice in which it is the only delivered fact, and from
//! which the node then derives `put(X)`.
//!
//! **Faults** are part of a step. Omissions and crashes drop some of what the step sends, and
//! duplications send some of it twice. A restart drops the carried facts and timers that are not
//! durable, and leaves a `serial` node no choice but its idle step, which can have faults again.
//! After a crash, the node takes no further step, and messages to it vanish. Its peers are told.

use super::adversary::{Adversary, InjectedInput, Injections, NO_INJECTIONS};
use super::layout::{adversary_index, adversary_state};
use super::{AsynchronousSystem, buffer, local, set_buffer, set_local};
use crate::system::cache::DirectMappedCache;
use crate::system::local::{LocalTransition, NOTHING_SENT};
use crate::system::network::{AddressedFact, EMPTY_BUFFER};
use bytemuck::{Pod, Zeroable};
use dedalus::program::NodeId;
use search::system::{TransitionChoice, TransitionError};
use search::words::ListInterner;

/// Results about injections that many transitions have in common.
#[derive(Debug, Default)]
pub(super) struct InjectionCaches {
    /// For a set of sent facts, the number of its list in `offer_lists`.
    offers: DirectMappedCache<u32, u32>,
    offer_lists: ListInterner<Offer>,
    /// For a step without faults, the number of its list in `variant_lists`.
    variants: DirectMappedCache<InjectionKey, u32>,
    /// Each list has the injections that add faults to one step.
    variant_lists: ListInterner<u32>,
    effects: DirectMappedCache<InjectionKey, InjectionEffects>,
}

/// What it takes to turn an offer into a choice.
#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Offer {
    /// The index of its rule among the `may` and `must` rules.
    rule: u32,
    inbox: u32,
    injections: u32,
}

/// What determines the faults that a step can have, and their effects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct InjectionKey {
    /// The adversary's state before the step.
    adversary: u32,
    node: NodeId,
    /// The set of facts that the step would send without faults.
    sent: u32,
    injections: u32,
}

/// What injections make of a step.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct InjectionEffects {
    /// The set of sent facts that are neither lost nor addressed to a crashed node.
    pub surviving: u32,
    /// The set of those that are sent a second time.
    pub duplicated: u32,
    restarts: bool,
    pub crashes: bool,
    /// Whether the node crashes, takes no input, and nothing that it sends survives.
    is_bare_crash: bool,
}

impl AsynchronousSystem<'_> {
    pub(super) fn expect_adversary(&self) -> &Adversary {
        self.adversary.as_ref().expect("internal error: injections without an adversary")
    }

    fn expect_adversary_mut(&mut self) -> &mut Adversary {
        self.adversary.as_mut().expect("internal error: injections without an adversary")
    }

    /// Whether a `serial` node has just restarted, so that it can only take its idle step.
    pub fn is_recovering(&self, state: &[u32], node: NodeId) -> bool {
        self.steps.is_recovering(node, local(state, node))
    }

    /// Appends the choices of a node that have an input or faults. Its other choices must be
    /// `choices[first_choice..]`, starting with the idle step. If the node is recovering from a
    /// restart, all but that step are removed first.
    pub(super) fn add_injection_choices(
        &mut self,
        state: &[u32],
        first_choice: usize,
        choices: &mut Vec<TransitionChoice>,
    ) -> Result<(), TransitionError> {
        let node = choices[first_choice].node;
        if self.is_recovering(state, node) {
            choices.truncate(first_choice + 1);
        } else if self.expect_adversary().has_inputs_left(adversary_state(state)) {
            self.add_input_choices(state, node, choices);
        }
        if self.expect_adversary().has_faults_left(adversary_state(state)) {
            self.add_fault_choices(state, first_choice, choices)?;
        }
        Ok(())
    }

    /// Appends a choice for each offer of the node's idle step whose rule is not used up.
    fn add_input_choices(
        &mut self,
        state: &[u32],
        node: NodeId,
        choices: &mut Vec<TransitionChoice>,
    ) {
        // If the idle step fails, the search finds the error when it takes that step.
        let Ok(idle) = self.steps.idle_step(node, local(state, node)) else { return };
        let list = match self.caches.injections.offers.get(idle.sent) {
            Some(list) => list,
            None => self.list_offers(idle.sent),
        };

        for &Offer { rule, inbox, injections } in self.caches.injections.offer_lists.get(list) {
            if self.expect_adversary().allows_input(adversary_state(state), rule as usize) {
                choices.push(TransitionChoice {
                    node,
                    inbox,
                    rest: buffer(state, node),
                    injections,
                });
            }
        }
    }

    /// Lists the offers in a set of sent facts. Returns and caches the number of the list.
    #[cold]
    fn list_offers(&mut self, sent: u32) -> u32 {
        let mut offers = Vec::new();
        for AddressedFact { fact: offer, .. } in self.steps.sent(sent).to_vec() {
            let Some(rule) = self.program.input_rule(self.steps.relation_of(offer)) else {
                continue;
            };
            let head = self.program.input_of(self.steps.fact(offer));
            let input =
                InjectedInput { rule: rule as u32, offer, fact: self.steps.intern_fact(&head) };
            let injections = Injections { input: Some(input), ..Injections::default() };
            offers.push(Offer {
                rule: input.rule,
                inbox: self.traffic.offer_inbox(offer),
                injections: self.expect_adversary_mut().intern_injections(&injections),
            });
        }

        let caches = &mut self.caches.injections;
        caches.offers.put(sent, caches.offer_lists.intern(&offers))
    }

    /// Appends the faulty variants of each of `choices[first_choice..]`.
    fn add_fault_choices(
        &mut self,
        state: &[u32],
        first_choice: usize,
        choices: &mut Vec<TransitionChoice>,
    ) -> Result<(), TransitionError> {
        for index in first_choice..choices.len() {
            let choice = choices[index];
            // If the step fails, the search finds the error when it takes the step without faults.
            let Ok(transition) = self.local_step(state, choice) else { continue };
            let key = InjectionKey {
                adversary: adversary_state(state),
                node: choice.node,
                sent: transition.sent,
                injections: choice.injections,
            };
            let list = match self.caches.injections.variants.get(key) {
                Some(list) => list,
                None => self.list_faulty_variants(key)?,
            };

            // If no property sees a crashed node, then all its bare crashes (those with no input
            // and no surviving message) lead to the same state, whatever it has received. So the
            // one in its first choice is enough.
            let skips_bare_crash = index > first_choice && !self.tests_every_snapshot;
            for variant in 0..self.caches.injections.variant_lists.get(list).len() {
                let injections = self.caches.injections.variant_lists.get(list)[variant];
                let variant_key = InjectionKey { injections, ..key };
                if skips_bare_crash && self.injection_effects(variant_key).is_bare_crash {
                    continue;
                }
                choices.push(TransitionChoice { injections, ..choice });
            }
        }
        Ok(())
    }

    /// Lists the ways to add faults to a step. Returns and caches the number of the list.
    #[cold]
    fn list_faulty_variants(&mut self, key: InjectionKey) -> Result<u32, TransitionError> {
        let exposed = self.messages_exposed_to_faults(key.adversary, key.node, key.sent);
        let base = self.expect_adversary().injections(key.injections);
        let variants = self.with_faults(key.adversary, key.node, &base, &exposed)?;
        let adversary = self.expect_adversary_mut();
        let numbers: Vec<u32> =
            variants.iter().map(|variant| adversary.intern_injections(variant)).collect();

        let caches = &mut self.caches.injections;
        Ok(caches.variants.put(key, caches.variant_lists.intern(&numbers)))
    }

    /// Returns the result of [`Adversary::with_faults`], without the crashes that would leave a gap
    /// in a connection.
    ///
    /// # Errors
    /// Fails if that does.
    pub fn with_faults(
        &self,
        adversary_state: u32,
        node: NodeId,
        base: &Injections,
        exposed: &[AddressedFact],
    ) -> Result<Vec<Injections>, TransitionError> {
        let adversary = self.expect_adversary();
        let mut variants = adversary.with_faults(adversary_state, node, base, exposed)?;
        if self.program.connections().is_some() {
            let is_ahead = |first: &AddressedFact, second: &AddressedFact| {
                let [first_fact, second_fact] = [first, second].map(|it| self.steps.fact(it.fact));
                first.to == second.to
                    && self.program.is_ahead_on_connection(first_fact, second_fact)
            };
            variants.retain(|Injections { lost, .. }| {
                let mut kept = exposed.iter().filter(|message| !lost.contains(message));
                !kept.any(|kept| lost.iter().any(|lost| is_ahead(lost, kept)))
            });
        }
        Ok(variants)
    }

    /// Returns [`Program::crash_notices`](dedalus::program::Program::crash_notices).
    pub fn crash_notices(&mut self, node: NodeId) -> Vec<AddressedFact> {
        let notices = self.program.crash_notices(node).into_iter();
        notices
            .map(|it| AddressedFact { to: it.node, fact: self.steps.intern_fact(&it.fact) })
            .collect()
    }

    /// Returns the sent facts that can be lost or duplicated: those to other running nodes.
    pub(super) fn messages_exposed_to_faults(
        &self,
        adversary_state: u32,
        sender: NodeId,
        sent: u32,
    ) -> Vec<AddressedFact> {
        let adversary = self.expect_adversary();
        let is_exposed = |message: &AddressedFact| {
            message.to != sender && !adversary.has_crashed(adversary_state, message.to)
        };
        self.steps.sent(sent).iter().copied().filter(is_exposed).collect()
    }

    /// Returns what the injections of a choice make of its local step. The system must have an
    /// adversary.
    pub(super) fn effects_of_choice(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
        transition: LocalTransition,
    ) -> InjectionEffects {
        self.injection_effects(InjectionKey {
            adversary: adversary_state(state),
            node: choice.node,
            sent: transition.sent,
            injections: choice.injections,
        })
    }

    fn injection_effects(&mut self, key: InjectionKey) -> InjectionEffects {
        if !self.program.faults.allow_any() {
            return InjectionEffects { surviving: key.sent, ..InjectionEffects::default() };
        }
        if let Some(effects) = self.caches.injections.effects.get(key) {
            return effects;
        }

        let injections = self.expect_adversary().injections(key.injections);
        let mut notices =
            if injections.crashes { self.crash_notices(key.node) } else { Vec::new() };
        let adversary = self.expect_adversary();
        let is_down_afterwards = |node| {
            let crashes_now = injections.crashes && node == key.node;
            crashes_now || adversary.has_crashed(key.adversary, node)
        };
        let mut surviving = self.steps.sent(key.sent).to_vec();
        surviving.retain(|message| {
            !injections.lost.contains(message) && !is_down_afterwards(message.to)
        });
        let is_bare_crash =
            injections.crashes && injections.input.is_none() && surviving.is_empty();
        notices.retain(|notice| !is_down_afterwards(notice.to));
        if !notices.is_empty() {
            surviving.extend(notices);
            surviving.sort_unstable();
        }

        let effects = InjectionEffects {
            surviving: self.steps.intern_sent(&surviving),
            duplicated: self.steps.intern_sent(&injections.duplicated),
            restarts: injections.restarts,
            crashes: injections.crashes,
            is_bare_crash,
        };
        self.caches.injections.effects.put(key, effects)
    }

    /// Takes the place of [`Self::send`] in a system with an adversary: advances the adversary in
    /// `next`, sends what survives, and applies a restart or crash. Returns whether the node has
    /// restarted.
    pub(super) fn send_with_injections(
        &mut self,
        node: NodeId,
        transition: LocalTransition,
        injections: u32,
        next: &mut [u32],
    ) -> bool {
        let before = adversary_state(next);
        next[adversary_index(next)] =
            self.expect_adversary_mut().state_after(before, node, injections);
        if transition.sent == NOTHING_SENT && injections == NO_INJECTIONS {
            return false;
        }

        let key = InjectionKey { adversary: before, node, sent: transition.sent, injections };
        let effects = self.injection_effects(key);
        self.send(node, effects.surviving, next);
        self.send(node, effects.duplicated, next);

        if effects.restarts {
            set_local(next, node, self.steps.restarted(node, transition.next));
            set_buffer(next, node, self.without_volatile_timers(buffer(next, node)));
        }
        if effects.crashes {
            // What a crashed node holds no longer matters, so resetting it merges states.
            set_local(next, node, self.steps.initial(node));
            set_buffer(next, node, EMPTY_BUFFER);
        }
        effects.restarts
    }
}
