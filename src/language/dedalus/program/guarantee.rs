//! What a program can assume about its network, disks and clocks, as a set of small guarantees.
//!
//! A declaration gives several of them. For example, `fifo r, s;` orders `r` with itself, `s` with
//! itself, and `r` with `s`. A narrower declaration is thus a subset of a wider one, which lets
//! `coordinate` search among them. Relations are named instead of numbered, so that a set applies
//! to each valuation of a program with unknown inputs.

use super::{DeliveryOrder, NodeId, Program, RelationId};
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// One assumption about the environment (semantics §2 and §5).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Guarantee {
    /// The node receives at most one message in a step.
    Serial(NodeId),
    /// Two kinds of message share an ordered connection. The names are sorted, and may be equal.
    Fifo(String, String),
    /// Two kinds of message arrive in causal order. The names are sorted, and may be equal.
    Causal(String, String),
    /// The first timer is shorter than the second.
    Shorter(String, String),
    /// Timeouts are eventually long enough.
    Timely,
    /// A relation or a timer survives restarts.
    Durable(String),
}

/// The guarantees of some declarations.
pub type Guarantees = BTreeSet<Guarantee>;

impl Guarantee {
    /// Returns whether the guarantee only removes runs. `durable` changes them instead.
    pub fn is_restriction(&self) -> bool {
        !matches!(self, Guarantee::Durable(_))
    }

    /// Returns the guarantees of a `fifo` or `causal` declaration with these names.
    ///
    /// ```
    /// use dedalus::program::guarantee::Guarantee;
    ///
    /// assert_eq!(Guarantee::among(Guarantee::Fifo, ["put", "get"]).len(), 3);
    /// ```
    pub fn among(
        order: fn(String, String) -> Guarantee,
        names: impl IntoIterator<Item = impl Into<String>>,
    ) -> Guarantees {
        let names: BTreeSet<String> = names.into_iter().map(Into::into).collect();
        let pairs = names.iter().combinations_with_replacement(2);
        pairs.map(|pair| order(pair[0].clone(), pair[1].clone())).collect()
    }
}

/// Returns the messages of each ordered connection. The pairs must be transitive.
pub fn connections(guarantees: &Guarantees) -> BTreeSet<BTreeSet<&str>> {
    let mut partners: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for guarantee in guarantees {
        if let Guarantee::Fifo(first, second) = guarantee {
            partners.entry(first).or_default().insert(second);
            partners.entry(second).or_default().insert(first);
        }
    }
    partners.into_values().collect()
}

/// Returns the messages that arrive in causal order.
pub fn causal_messages(guarantees: &Guarantees) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for guarantee in guarantees {
        if let Guarantee::Causal(first, second) = guarantee {
            names.extend([first.as_str(), second]);
        }
    }
    names
}

impl Program {
    /// Returns the relations whose facts travel on the network.
    pub fn message_relations(&self) -> BTreeSet<RelationId> {
        let messages = self.async_heads().filter(|&id| self.is_message(id));
        messages.filter(|&id| self.connection_part(id).is_none()).collect()
    }

    /// Returns the guarantees that the program declares. A connection is left out if causal order
    /// implies it. `drift` and the `by` of `fifo` are no guarantees in this sense.
    pub fn guarantees(&self) -> Guarantees {
        let name = |&id: &RelationId| self.relation(id).name.clone();
        let messages = self.message_relations();

        let causal = messages.iter().filter(|&&id| self.is_causal(id));
        let mut guarantees = Guarantee::among(Guarantee::Causal, causal.map(name));

        let sorted = Vec::from_iter(self.sorted_messages());
        let by_connection = messages.into_iter().into_group_map_by(|&id| self.connection(id));
        for (connection, members) in BTreeMap::from_iter(by_connection) {
            let is_implied = members.iter().all(|id| self.is_causal(*id) && !sorted.contains(id));
            if connection.is_some() && !is_implied {
                guarantees.extend(Guarantee::among(Guarantee::Fifo, members.iter().map(name)));
            }
        }

        guarantees.extend(self.serial_nodes().map(Guarantee::Serial));
        for (short, long) in &self.delivery.durations {
            guarantees.insert(Guarantee::Shorter(name(short), name(long)));
        }
        if self.environment.timely {
            guarantees.insert(Guarantee::Timely);
        }
        guarantees.extend(self.durable.iter().map(name).map(Guarantee::Durable));
        guarantees
    }

    /// Iterates over the messages that a `fifo … by` names.
    pub fn sorted_messages(&self) -> impl Iterator<Item = RelationId> {
        self.delivery.sorted_sends.iter().flat_map(|sorted| sorted.relations(self))
    }

    /// Replaces the [guarantees](Self::guarantees) of the program. The new ones must keep its
    /// [sorted messages](Self::sorted_messages) on a connection.
    pub fn set_guarantees(&mut self, guarantees: &Guarantees) {
        self.set_message_order(guarantees);
        self.environment.timely = guarantees.contains(&Guarantee::Timely);

        let is_serial = |node| guarantees.contains(&Guarantee::Serial(node));
        self.delivery.serial = self.node_ids().map(is_serial).collect();
        if !self.delivery.serial.contains(&true) {
            self.delivery.serial.clear();
        }

        self.durable.clear();
        self.delivery.durations.clear();
        for guarantee in guarantees {
            if let Guarantee::Durable(name) = guarantee {
                self.durable.extend(self.relation_named(name));
            } else if let Guarantee::Shorter(short, long) = guarantee {
                let timers = self.relation_named(short).zip(self.relation_named(long));
                self.delivery.durations.extend(timers);
            }
        }
    }

    fn set_message_order(&mut self, guarantees: &Guarantees) {
        let resolve = |names: BTreeSet<&str>| -> Vec<RelationId> {
            names.into_iter().filter_map(|name| self.relation_named(name)).collect()
        };
        let connections = Vec::from_iter(connections(guarantees).into_iter().map(resolve));
        let causal = resolve(causal_messages(guarantees));

        self.order = match (causal.is_empty(), connections.is_empty()) {
            (true, true) => DeliveryOrder::Any,
            (true, false) => DeliveryOrder::Fifo,
            (false, _) => DeliveryOrder::Causal,
        };
        self.delivery.connections = connections;
        self.delivery.causal = causal;
        self.delivery.connect_causal_relations();
    }
}
