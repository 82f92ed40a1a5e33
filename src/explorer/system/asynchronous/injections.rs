//! The choices with inputs and faults, and the states after them (semantics §2 and §5).
//!
//! A fault is part of a step. Omissions and crashes drop some of what the step sends, and
//! duplications send some of it twice. A restart changes what the node carries, and cancels its
//! timers. After a crash, the node takes no further step, and messages to it vanish.

use super::adversary::{Adversary, Injections, Input};
use super::transitions::Caches;
use super::{Asynchronous, Choice, Moved, Stop, buffer, local, set_buffer, set_local};
use crate::system::network::{Addressed, EMPTY};
use bytemuck::cast_slice;
use dedalus::program::{Affected, Fact, Fault, LocatedFact, NodeId};
use search::sorting::SharedSort;

/// What the possible faults of a step depend on, and their [`Consequences`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct FaultKey {
    entry: u32,
    node: NodeId,
    sent: u32,
    injections: u32,
}

/// What injections make of a step.
#[derive(Debug, Clone, Copy, Default)]
pub struct Consequences {
    /// The numbers of the messages that arrive, and of those that arrive a second time.
    sent: [u32; 2],
    restarts: bool,
    crashes: bool,
    /// Whether the step has no input, and nothing that it sends arrives.
    is_silent: bool,
}

impl Asynchronous<'_> {
    fn adversary(&mut self) -> &mut Adversary {
        self.adversary.as_mut().expect("internal error: injections without an adversary")
    }

    /// Adds the choices with inputs and faults to the choices of a node. `first` is the index of
    /// its first choice.
    pub(super) fn add_injections(
        &mut self,
        state: &[u32],
        first: usize,
        choices: &mut Vec<Choice>,
    ) -> Result<(), Stop> {
        let entry = state[state.len() - 1];
        let node = choices[first].node;
        if self.adversary().allows_inputs(entry) {
            self.add_inputs(state, node, choices);
        }
        if self.adversary().is_exhausted(entry) {
            return Ok(());
        }
        for at in first..choices.len() {
            let choice = choices[at];
            // If the step fails, the search finds the error by itself.
            let Ok(moved) = self.moved(state, choice) else { continue };
            let key = FaultKey { entry, node, sent: moved.sent, injections: choice.injections };
            let list = match self.caches.possible.get(key) {
                Some(list) => list,
                None => self.list_faults(key)?,
            };
            for index in 0..self.caches.lists.get(list).len() {
                let injections = self.caches.lists.get(list)[index];
                // If no property sees a crashed node, all crashes without an effect on others lead
                // to the same state.
                let is_repeated = at > first && !self.tests_snapshots && {
                    let Consequences { crashes, is_silent, .. } =
                        self.consequences(FaultKey { entry, node, sent: moved.sent, injections });
                    crashes && is_silent
                };
                if !is_repeated {
                    choices.push(Choice { injections, ..choice });
                }
            }
        }
        Ok(())
    }

    /// Adds a choice for each input that the idle step of a node offers.
    fn add_inputs(&mut self, state: &[u32], node: NodeId, choices: &mut Vec<Choice>) {
        let Ok(idle) = self.steps.moved(node, local(state, node), 0, &[]) else { return };
        let list = self.caches.offers.get(idle.sent).unwrap_or_else(|| self.list_offers(idle.sent));
        for &[rule, inbox, injections] in self.caches.lists.get(list).as_chunks().0 {
            if self.adversary.as_ref().is_some_and(|adversary| {
                adversary.allows_input(state[state.len() - 1], rule as usize)
            }) {
                choices.push(Choice { node, inbox, rest: buffer(state, node), injections });
            }
        }
    }

    /// Lists the offers among sent facts, each as its rule, its inbox and its injections. Returns
    /// the number of the list.
    #[cold]
    fn list_offers(&mut self, sent: u32) -> u32 {
        let mut words = Vec::new();
        for Addressed { fact: offer, .. } in self.steps.sent(sent).to_vec() {
            let fact = self.steps.fact(offer);
            let Some(rule) = self.program.input_rule(fact.relation) else { continue };
            let input = self.steps.fact_id(&self.program.input_of(fact));
            let injections = Injections {
                input: Some(Input { rule: rule as u32, offer, fact: input }),
                ..Injections::default()
            };
            words.extend([
                rule as u32,
                self.traffic.inbox_with(offer),
                self.adversary().number(&injections),
            ]);
        }
        self.caches.offers.put(sent, self.caches.lists.intern(&words))
    }

    /// Lists the injections with faults that a step can have, and returns the number of the list.
    #[cold]
    fn list_faults(&mut self, key: FaultKey) -> Result<u32, Stop> {
        let FaultKey { entry, node, sent, injections: base } = key;
        let exposed = self.exposed(entry, node, sent);
        let adversary = self.adversary();
        let all = adversary.with_faults(entry, node, &adversary.injections(base), &exposed)?;
        let numbers: Vec<u32> = all.iter().map(|injections| adversary.number(injections)).collect();
        let Caches { possible, lists, .. } = &mut self.caches;
        Ok(possible.put(key, lists.intern(&numbers)))
    }

    /// Returns the messages that faults can affect: those that a step sends to other running nodes.
    fn exposed(&self, entry: u32, node: NodeId, sent: u32) -> Vec<Addressed> {
        let is_running =
            |to| self.adversary.as_ref().is_none_or(|adversary| !adversary.has_crashed(entry, to));
        self.steps
            .sent(sent)
            .iter()
            .filter(|&&Addressed { to, .. }| to != node && is_running(to))
            .copied()
            .collect()
    }

    fn consequences(&mut self, key: FaultKey) -> Consequences {
        let FaultKey { entry, node, sent, injections: number } = key;
        if let Some(known) = self.caches.consequences.get(key) {
            return known;
        }
        let Injections { input, lost, doubled, restarts, crashes } =
            self.adversary().injections(number);
        let mut arriving: Vec<Addressed> = self.steps.sent(sent).to_vec();
        arriving.retain(|message @ &Addressed { to, .. }| {
            !(lost.contains(message)
                || crashes && to == node
                || self.adversary().has_crashed(entry, to))
        });
        let sent = [&arriving, &doubled].map(|messages| self.steps.number_sent(messages));
        let is_silent = input.is_none() && arriving.is_empty();
        self.caches.consequences.put(key, Consequences { sent, restarts, crashes, is_silent })
    }

    /// Finishes [`Self::write_successor`] for a system with an adversary. Returns whether the node
    /// restarts.
    pub(super) fn apply_injections(
        &mut self,
        node: NodeId,
        moved: Moved,
        injections: u32,
        next: &mut [u32],
    ) -> bool {
        let entry = next[next.len() - 1];
        next[next.len() - 1] = self.adversary().after(entry, node, injections);
        if (moved.sent, injections) == (0, 0) {
            return false;
        }
        let Consequences { sent, restarts, crashes, .. } =
            self.consequences(FaultKey { entry, node, sent: moved.sent, injections });
        for sent in sent {
            self.send(node, sent, next);
        }

        if restarts {
            set_local(next, node, self.steps.restarted(node, moved.next));
            set_buffer(next, node, self.without_volatile_timers(buffer(next, node)));
        }
        if crashes {
            // What a crashed node carries no longer matters.
            set_local(next, node, self.steps.initial(node));
            set_buffer(next, node, EMPTY);
        }
        restarts
    }

    /// Returns the input and the faults of a choice in a state, for a schedule.
    pub fn injections(&mut self, state: &[u32], choice: Choice) -> (Option<Fact>, Vec<Fault>) {
        if choice.injections == 0 {
            return (None, Vec::new());
        }
        let Injections { input, lost, doubled, restarts, crashes } =
            self.adversary().injections(choice.injections);
        let sent = self.moved(state, choice).map_or(0, |moved| moved.sent);
        let exposed = self.exposed(state[state.len() - 1], choice.node, sent);
        let fact = |fact| self.steps.fact(fact).clone();
        let affected = |messages: &[Addressed], to: Option<NodeId>| {
            if exposed.iter().filter(|message| to.is_none_or(|to| message.to == to)).eq(messages) {
                return Affected::All;
            }
            let mut only: Vec<LocatedFact> = messages
                .iter()
                .map(|&Addressed { to, fact: id }| LocatedFact { node: to, fact: fact(id) })
                .collect();
            only.shared_sort();
            Affected::Only(only)
        };
        let mut faults = Vec::from_iter(restarts.then_some(Fault::Restart));
        if crashes {
            faults.push(Fault::Crash(affected(&lost, None)));
        } else {
            for (messages, fault) in
                [(&lost, Fault::Omission as fn(_, _) -> _), (&doubled, Fault::Duplication)]
            {
                let parts = messages.chunk_by(|a, b| a.to == b.to);
                faults
                    .extend(parts.map(|part| fault(part[0].to, affected(part, Some(part[0].to)))));
            }
        }
        faults.shared_sort();
        (input.map(|input| fact(input.offer)), faults)
    }

    /// Returns the inputs for which [`search::system::Outcomes::inputs`] has returned a number.
    pub fn inputs_of(&mut self, number: u32) -> Vec<LocatedFact> {
        let words = self.adversary().entries.get(number).to_vec();
        let input = |&Addressed { to: node, fact }| LocatedFact {
            node,
            fact: self.steps.fact(fact).clone(),
        };
        cast_slice(&words).iter().map(input).collect()
    }
}
