//! Messages that change nothing, because the addressee already carries them. This is for programs that cannot be grounded,
//! such as those with a column that merges. [`super::once`] has a stronger reduction for ground rules.
//!
//! A relation is *kept* if it has its exact persistence rule. A message of a kept relation is *absorbed* if its addressee
//! carries the same fact. If the last column merges, it is also absorbed if the addressee carries a value above that of
//! the message. So a replica absorbs old states of other replicas.
//!
//! **The reduced system.** Absorbed messages are dropped. Copies of a message of a kept relation count as one until they are
//! delivered or absorbed.
//!
//! **Every outcome stays.** Let r be a fair run, and let r' have the same steps without the deliveries of absorbed messages.
//! What a step delivers is united with what the node carries, so each step derives the same facts in both runs. A node
//! never loses a fact of a kept relation, and its values only grow, so an absorbed message stays absorbed. After the first
//! copy of a message is delivered, all other copies are absorbed. So r' is a run of the reduced system.
//!
//! **No outcome is added.** Let r' be a fair run of the reduced system. Deliver each dropped copy at the next step of its
//! addressee after it is absorbed. By the same argument, this is a run of the program with the same facts in each step. It
//! is fair, and a witness shows this run.
//!
//! **Restrictions and faults.** A node that restarts forgets what it carries, unless it is durable. On ordered channels, a
//! dropped message may be in front of another one. A node with `serial` cannot receive a dropped copy together with another
//! message. In these cases, nothing is dropped. Lost and doubled messages, crashes and `drift` change nothing in the
//! argument.

use super::Mutation;
use dedalus::mutation::is_planted;
use dedalus::program::{Feature, Program, RelationId, RuleKind};

/// Returns whether the argument above covers programs with a feature. With restarts, only `durable` relations absorb.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        // An absorbed copy would still hold up the messages behind it.
        Fifo => false,
        // Each step has the same facts, so history rules and observers see no difference.
        History | SeenCrashes | Reachable => true,
        // The argument is about messages that must arrive. A timer can be cancelled, and an input need not come.
        Timers | Timely | Inputs | Must => false,
    }
}

/// Returns for each relation whether its messages can be absorbed. The result is empty if this is true of none.
pub fn kept(program: &Program, mutation: Option<Mutation>) -> Vec<bool> {
    let mut kept = vec![is_planted(mutation, Mutation::Absorbed); program.relations.len()];
    if !program.is_within(supports) {
        return Vec::new();
    }
    for rule in program.rules.iter().filter(|rule| rule.is_exact_persistence()) {
        kept[rule.head.relation.0 as usize] = true;
    }
    for (relation, kept) in (0..).map(RelationId).zip(&mut kept) {
        let is_sent = |rule: &dedalus::program::Rule| rule.kind == RuleKind::Async && rule.head.relation == relation;
        *kept &= program.rules.iter().any(is_sent);
        *kept &= program.faults.restarts == 0 || program.is_durable(relation);
    }
    if kept.contains(&true) { kept } else { Vec::new() }
}
