//! What both kinds of search need for symmetry: the images of steps, and colors by which values are
//! sorted.

use crate::reduction::symmetry::renamed;
use crate::system::asynchronous::parts::{Item, Part, Parts};
use dedalus::program::{Affected, Fact, Fault, LocatedFact, NodeId, Program, Value};
use dedalus::schedule::{Delivered, ScheduledStep};
use dedalus::value::Shape;
use rustc_hash::FxHashMap;
use search::sorting::SharedSort;
use std::collections::BTreeMap;

/// A permutation of values that maps nodes to nodes.
#[derive(Debug, Clone)]
pub struct Names<'p> {
    /// The program whose values these are.
    pub program: &'p Program,
    /// The images. Other values stay the same.
    pub images: BTreeMap<Value, Value>,
}

impl Names<'_> {
    /// Returns the image of a value.
    pub fn value(&self, value: Value) -> Value {
        let image = |value| self.images.get(&value).copied().unwrap_or(value);
        if value.compound().is_some() { renamed(value, &image) } else { image(value) }
    }

    /// Returns the image of a node.
    pub fn node(&self, node: NodeId) -> NodeId {
        self.program.node_of(self.value(self.program.node_value(node))).unwrap_or(node)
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
        let affected = |affected| match affected {
            Affected::All => Affected::All,
            Affected::Only(messages) => {
                let mut images: Vec<_> = messages
                    .iter()
                    .map(|message| self.located(message.node, &message.fact))
                    .collect();
                images.shared_sort();
                Affected::Only(images)
            }
        };
        match fault {
            Fault::Omission(to, lost) => Fault::Omission(self.node(to), affected(lost)),
            Fault::Duplication(to, doubled) => Fault::Duplication(self.node(to), affected(doubled)),
            Fault::Crash(lost) => Fault::Crash(affected(lost)),
            Fault::Restart => Fault::Restart,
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
        faults.shared_sort();
        let input = step.input.map(|offer| self.fact(&offer));
        ScheduledStep::of(self.node(step.node), deliver).with_input(input).with_faults(faults)
    }
}

/// For each value of a class, its index among all such values, and the number of its class.
#[derive(Debug, Clone, Default)]
pub(crate) struct Palette(pub FxHashMap<Value, (u32, u32)>);

/// Indices of values, each with a part of its *color*: a hash of what a state says about the value,
/// without the names of such values. The color is the sum of its parts.
pub(crate) type Colors = Box<[(u32, u64)]>;

fn mix(hash: u64, word: u64) -> u64 {
    let product = u128::from(hash ^ word ^ 0x243f_6a88_85a3_08d3) * 0x9e37_79b9_7f4a_7c15;
    (product >> 64) as u64 ^ product as u64
}

impl Palette {
    /// Returns what a word of a state says about values.
    pub fn colors(&self, system: &dyn Parts, part: Part, word: u32) -> Colors {
        let mut colors = Vec::<(u32, u64)>::new();
        let mut values = Vec::new();
        let mut open = Vec::new();
        system.visit(part, word, &mut |item: Item<'_>| {
            values.clear();
            values.extend(
                [item.node, item.sender]
                    .into_iter()
                    .flatten()
                    .map(|node| system.program().nodes[node]),
            );
            values.extend(item.fact.iter().flat_map(|fact| fact.values.iter().copied()));
            let kind = matches!(part, Part::Snapshot(_));
            let relation = item.fact.map_or(0, |fact| fact.relation.0 + 1);
            let start = mix(mix(u64::from(kind), relation.into()), item.amount.into());
            open.clone_from(&values);
            while let Some(about) = open.pop() {
                open.extend(about.compound().iter().flat_map(|compound| compound.parts()));
                let Some(&(index, _)) = self.0.get(&about) else { continue };
                let color =
                    values.iter().fold(start, |hash, &value| mix(hash, self.shape(value, about)));
                // Values are sorted by their number of messages before their other differences.
                let color = (color >> 24) + (1 << 48);
                match colors.iter_mut().find(|known| known.0 == index) {
                    Some((_, sum)) => *sum = sum.wrapping_add(color),
                    None => colors.push((index, color)),
                }
            }
        });
        colors.into()
    }

    /// Returns a hash of a value in which the values of classes other than `about` have no names.
    fn shape(&self, value: Value, about: Value) -> u64 {
        let Some(compound) = value.compound() else {
            return match self.0.get(&value) {
                Some(_) if value == about => 1,
                Some(&(_, class)) => mix(2, class.into()),
                None => mix(3, value.hash_word()),
            };
        };
        let size = match compound.shape() {
            Shape::Tuple => compound.parts().len().max(1),
            Shape::Set => 1,
            Shape::Map => 2,
        };
        let hash = |group: &[Value]| {
            group.iter().fold(4, |hash, &part| mix(hash, self.shape(part, about)))
        };
        compound.parts().chunks(size).map(hash).fold(5, u64::wrapping_add)
    }
}
