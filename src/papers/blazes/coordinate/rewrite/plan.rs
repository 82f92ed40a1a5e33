//! Defines plans: what to coordinate, and how.
//!
//! Plans name *channels* (async rules) and *points* (rules that may have to wait) by their indexes
//! in [`super::ChannelGraph`].

use super::specification::Specification;
use dedalus::program::{Program, RuleId, RuleKind};
use std::collections::{BTreeMap, BTreeSet};

/// How nodes learn that a channel is complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SealMethod {
    /// Addressees acknowledge each message, and a sender tells all nodes when all its messages are
    /// acknowledged. P(S), the rewrite that Marczak et al. published, does this.
    Acknowledgements,
    /// Senders announce how many messages they have sent, and addressees count.
    Counts,
}

/// The rules that wait for complete relations, and how the channels behind these relations are
/// sealed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Sealing {
    /// The points that wait, by index into [`super::ChannelGraph::points`].
    pub points: BTreeSet<usize>,
    /// The points among them that wait only for the sender that the rule names, instead of all
    /// senders. A point without such a sender ([`super::seal::named_sender`]) waits for all.
    pub by_sender: BTreeSet<usize>,
    /// How each needed channel is sealed, by index. Channels that feed each other are not included,
    /// because a vote among the nodes detects their end.
    pub channels: BTreeMap<usize, SealMethod>,
    /// Whether inductive rules keep their `@next`. P(S) reads them as deductive rules, which stops
    /// some programs from sending: a fact that means "already sent" then holds from the first step
    /// on. If the rules keep `@next`, the proof for seals does not apply. Then only the check of
    /// the instance shows that the plan works.
    pub keeps_next: bool,
}

impl Sealing {
    /// Returns the rules whose `@next` the plan removes.
    pub(crate) fn made_deductive(&self, program: &Program) -> BTreeSet<RuleId> {
        if self.keeps_next {
            return BTreeSet::new();
        }

        let specification = Specification::of(program);
        RuleId::enumerate(&program.rules)
            .filter(|(_, rule)| rule.kind == RuleKind::Inductive && !rule.is_exact_persistence())
            .filter(|(_, rule)| {
                !specification.contains(rule) && !program.is_helper_of_once(rule.head.relation)
            })
            .map(|(id, _)| id)
            .collect()
    }
}

/// Where messages are put in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum QueueSite {
    /// Senders number their messages to each node, and the node takes them in this order, one in
    /// each step.
    Sender,
    /// One node collects all messages. Then it sends them on with numbers, in an order that does
    /// not depend on when they arrived.
    Sequencer,
}

/// How often a repeated message enters the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum QueuedCopies {
    /// Once, however often the program sends it.
    One,
    /// Once for each step in which the program sends it. So two payments of the same amount are two
    /// messages.
    All,
    /// Once, but the message goes out with its number whenever the program sends it again. So
    /// retries still work.
    Retries,
}

/// A way to coordinate a program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CoordinationPlan {
    /// Each message of these channels is sent only once.
    Once(BTreeSet<usize>),
    /// Rules wait until the relations that they read are complete.
    Seals(Sealing),
    /// The messages of these channels are delivered in a fixed order.
    Order(BTreeSet<usize>, QueueSite, QueuedCopies),
}
