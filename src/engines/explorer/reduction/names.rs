//! Applies a permutation of names to the steps of a run.
//!
//! Under [symmetry reduction](super::renaming), a search may find only a renamed version of the
//! steps that a counterexample needs, and has to translate them back.

use crate::reduction::symmetry::renamed;
use dedalus::program::{AffectedMessages, Fact, Fault, LocatedFact, NodeId, Program, Value};
use dedalus::schedule::{Delivered, ScheduledStep};
use itertools::Itertools;
use std::collections::BTreeMap;

/// A permutation of values that maps nodes to nodes.
#[derive(Debug, Clone)]
pub struct ValuePermutation<'p> {
    /// The program whose values these are.
    pub program: &'p Program,
    /// The image of each value. Values without an entry stay the same.
    pub images: BTreeMap<Value, Value>,
}

impl ValuePermutation<'_> {
    /// Returns the image of a value. Tuples, sets and maps are renamed inside.
    pub fn value(&self, value: Value) -> Value {
        let image = |value| self.images.get(&value).copied().unwrap_or(value);
        if value.compound().is_some() { renamed(value, &image) } else { image(value) }
    }

    /// Returns the image of a node.
    pub fn node(&self, node: NodeId) -> NodeId {
        let image = self.value(self.program.node_value(node));
        self.program.node_of(image).unwrap_or(node)
    }

    /// Returns the image of a fact.
    pub fn fact(&self, fact: &Fact) -> Fact {
        Fact {
            relation: fact.relation,
            values: fact.values.iter().map(|&value| self.value(value)).collect(),
        }
    }

    /// Returns the image of a fact at a node.
    pub fn located(&self, node: NodeId, fact: &Fact) -> LocatedFact {
        LocatedFact { node: self.node(node), fact: self.fact(fact) }
    }

    /// Returns the image of a fault.
    pub fn fault(&self, fault: Fault) -> Fault {
        match fault {
            Fault::Omission(to, lost) => Fault::Omission(self.node(to), self.affected(lost)),
            Fault::Duplication(to, doubled) => {
                Fault::Duplication(self.node(to), self.affected(doubled))
            }
            Fault::Crash(lost) => Fault::Crash(self.affected(lost)),
            Fault::Restart => Fault::Restart,
        }
    }

    /// Returns the image of the messages that a fault affects.
    fn affected(&self, affected: AffectedMessages) -> AffectedMessages {
        match affected {
            AffectedMessages::All => AffectedMessages::All,
            AffectedMessages::Only(messages) => AffectedMessages::Only(
                messages
                    .iter()
                    .map(|message| self.located(message.node, &message.fact))
                    .sorted()
                    .collect(),
            ),
        }
    }

    /// Returns the image of a step.
    pub fn step(&self, step: ScheduledStep) -> ScheduledStep {
        let deliver = step.deliver.iter().map(|Delivered { fact, from, copies }| Delivered {
            fact: self.fact(fact),
            from: from.map(|from| self.node(from)),
            copies: *copies,
        });
        let mut faults: Vec<Fault> =
            step.faults.into_iter().map(|fault| self.fault(fault)).collect();
        faults.sort();
        let input = step.input.map(|offer| self.fact(&offer));
        ScheduledStep::new(self.node(step.node), deliver).with_input(input).with_faults(faults)
    }
}
