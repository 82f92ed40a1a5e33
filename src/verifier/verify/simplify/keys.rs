//! Splits a program whose keys or requests do not affect each other into one *part* for each key,
//! so that their states add up instead of multiplying.
//!
//! This is closest to the locality of linearizability (Herlihy and Wing, TOPLAS 1990, §3.1), and to
//! partitioning by co-hashing (Chu et al., *Optimizing distributed protocols with query rewrites*,
//! SIGMOD 2024, §4).
//!
//! **Example.**
//!
//! ```text
//! ask(#V, Id)@async :- start(), request(Id), voter(V);
//! vote(#leader, self, Id)@async :- ask(Id);
//! keep vote;
//! votes(Id, count<V>) :- vote(V, Id);
//! too_many() :- votes(_, N), N > 3;
//! ```
//!
//! Here, `ask`, `vote` and `votes` are *keyed* by `Id`. The relations `start`, `request` and
//! `voter` are *shared* by all parts, and `too_many` is *pooled* from them. The first rule is a
//! *source*, because it takes its key from shared facts. The part for the key 1 adds `Id == 1` to
//! all sources, and drops the given facts with other keys. Random runs tell us which keys there
//! are, and a last part takes all others, so we cannot miss one.
//!
//! **Conditions** ([`conditions`]).
//!
//! 1. The rules for a shared relation read only shared ones.
//! 2. In each rule, all keyed atoms have the same key, including negated ones and the head, so an
//!    aggregate groups by it. The positive atoms agree before a condition can fail.
//! 3. The rules for a pooled relation have no aggregate. Only such a rule reads a pooled relation,
//!    in one positive atom, next to shared ones. They may keep its facts or send them as messages,
//!    unless a property depends on it.
//! 4. A column that merges is no key, and is not pooled.
//! 5. A pooled output is kept and is no `choice`, and the relation of `finally` is shared. If
//!    snapshots show a pooled relation of a node, it is an event relation, or no arrival makes one
//!    of its facts false.
//! 6. An input has the key of its offer, and a timer that of each keyed rule that cancels it.
//!
//! **Why the answer is the same.** Take a run of the program, and remove the messages, timers and
//! inputs with the keys of other parts, so that some steps become idle. By induction on steps and
//! strata, this is a run of the part, with the same shared facts and the same facts with its keys.
//! It is fair if the original is, has no more faults or inputs, and obeys the same restrictions,
//! since these only make something wait for what remains. Each binding of a rule has one key, so
//! each pooled fact and each runtime error occurs in some part. By condition 5, a pooled fact that
//! a snapshot shows is shown in that part too.
//!
//! A pooled message has no key, but each copy comes from one step. We leave it in the parts that
//! send it in this step, of which there is at least one, and there it has the same fate as in the
//! program. So in each step, the pooled facts of the program are the union of those of the parts.
//! That would be false for timers, because setting one twice gives only one. A fact could still be
//! permanent only because the parts take turns in deriving it, but not if its relation is kept:
//! after the last restart, it stays in any part that has it.
//!
//! So if `never` or `finally never` holds in all of the finitely many parts, it holds in the
//! program. An outcome is the union of those of the parts, and runs with the same inputs and
//! choices have the same in each part. So if all parts are confluent, the program is too. (With
//! both choices and faults that is false, but such a task treats its choices as plain outputs.)
//!
//! **The converse is false**, because the parts share channels, steps, faults and limits on inputs.
//! A counterexample of a part counts only if it can be [lifted](lift) to the whole program.

mod conditions;
mod inference;
pub(crate) mod lift;
mod terms;

use super::slice::slice_for;
use conditions::{Division, KeyConditions, Partition};
use dedalus::plant_bug;
use dedalus::program::{
    Comparator, Condition, Expr, Fact, Feature, LocatedFact, Program, RelationId, Value,
};
use explorer::reduction::{ReductionBug, Reductions, symmetry};
use machine::Sampler;
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use std::collections::BTreeSet;

pub(crate) const NAME: &str = "independent keys";

/// The work of the random runs that look for keys.
const SAMPLING_WORK: usize = 1 << 12;

/// Further keys are left to the last part.
const MAX_KEYS: usize = 1 << 8;

/// Returns whether the argument above covers programs with a feature.
pub(crate) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // A part has the same steps, and fewer messages and timers to wait for.
        Serial | Fifo | SortedSends | Causal | Durations | Drift => true,
        Omissions | Crashes | Restarts | Duplications => true,
        Outcome | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Inputs | Must | History | SeenCrashes => true,
        // A task has choices as outputs, and `reachable` as `never`.
        Choice | Reachable => true,
        // One key can keep the system busy, and so decide when the timers of another fire.
        Timely => false,
        // All keys share the connections.
        Connections | Disconnects | CrashNotices => false,
    }
}

/// The program for one key, or for all remaining ones.
#[derive(Debug)]
pub(crate) struct Part {
    pub program: Program,
    /// Its key, followed by the keys that are symmetric to it, and so need no search of their own.
    /// This is empty in the last part.
    keys: Vec<Value>,
}

impl Part {
    /// Returns a fact of this part, and the corresponding facts for the symmetric keys.
    pub(crate) fn with_images(&self, located: &LocatedFact) -> Vec<LocatedFact> {
        let mut images = vec![located.clone()];
        for &other in self.keys.iter().skip(1) {
            let exchange = |value| symmetry::exchange((self.keys[0], other), value);
            let node = self.program.node_of(exchange(self.program.node_value(located.node)));
            let values =
                located.fact.values.iter().map(|&value| symmetry::renamed(value, &exchange));
            images.push(LocatedFact {
                node: node.expect("internal error: a node that is symmetric to another value"),
                fact: Fact { relation: located.fact.relation, values: values.collect() },
            });
        }
        images
    }
}

/// Returns the parts of a program, or none unless it has at least two independent keys. Its
/// outputs include the `choices`.
pub(crate) fn split(
    program: &Program,
    choices: &[RelationId],
    reductions: Reductions,
    budget: &Budget,
) -> Vec<Part> {
    if !program.is_supported_by(supports) {
        return Vec::new();
    }

    // Rules that no goal depends on may mix keys. Like the parts, the slice only adds runs.
    let slice =
        slice_for(program, program.property_relations().chain(program.outputs.iter().copied()));
    let conditions = KeyConditions::new(&slice, choices, reductions.mutation);
    let mut partitions = inference::promising_partitions(&conditions);
    partitions.retain(|partition| conditions.are_met(partition));
    if partitions.is_empty() {
        return Vec::new();
    }

    let mut sampler = Sampler::new(&slice, budget);
    sampler.sample(SAMPLING_WORK);
    for partition in &partitions {
        let keys: BTreeSet<Value> =
            sampler.facts().filter_map(|fact| key_of(fact, partition)).collect();
        if keys.len() > 1 {
            let keys = Vec::from_iter(keys.into_iter().take(MAX_KEYS));
            return parts(&conditions, partition, &keys, reductions);
        }
    }
    Vec::new()
}

fn key_of(fact: &Fact, partition: &Partition) -> Option<Value> {
    match partition[fact.relation] {
        Division::Keyed(position) => position.key_of(fact),
        Division::Shared | Division::Pooled => None,
    }
}

fn parts(
    conditions: &KeyConditions<'_>,
    partition: &Partition,
    keys: &[Value],
    reductions: Reductions,
) -> Vec<Part> {
    let classes = if reductions.uses(Mechanism::Symmetry) {
        symmetry::classes(conditions.program, reductions.mutation)
    } else {
        Vec::new()
    };

    let mut parts: Vec<Part> = Vec::new();
    for &key in keys {
        let class =
            classes.iter().find(|class| class.contains(&key)).map_or(&[][..], Vec::as_slice);
        plant_bug!(reductions.mutation, ReductionBug::KeysAlike, class = keys);
        match parts.iter_mut().find(|part| class.contains(&part.keys[0])) {
            Some(part) => part.keys.push(key),
            None => {
                let program = restricted(conditions, partition, Comparator::Eq, &[key]);
                parts.push(Part { program, keys: vec![key] });
            }
        }
    }

    plant_bug!(reductions.mutation, ReductionBug::KeysUnseen, return parts);
    let program = restricted(conditions, partition, Comparator::Ne, keys);
    parts.push(Part { program, keys: Vec::new() });
    parts
}

/// Returns the program in which every key is equal to, or else different from, each of `keys`.
fn restricted(
    conditions: &KeyConditions<'_>,
    partition: &Partition,
    comparator: Comparator,
    keys: &[Value],
) -> Program {
    let mut part = conditions.program.clone();

    part.facts.retain(|given| {
        let is_keyed = matches!(partition[given.fact.relation], Division::Keyed(_));
        let is_listed = key_of(&given.fact, partition).is_some_and(|key| keys.contains(&key));
        !is_keyed || is_listed == (comparator == Comparator::Eq)
    });

    for (rule, keyed) in part.rules.iter_mut().chain(&mut part.observers).zip(&conditions.rules) {
        if !keyed.is_source(partition) {
            continue;
        }
        let left = keyed.key_expr(partition).expect("internal error: a source without its key");
        rule.conditions.extend(keys.iter().map(|&key| Condition::Compare {
            comparator,
            left: left.clone(),
            right: Expr::Constant(key),
            checked: false,
            span: rule.span,
        }));
    }
    part
}
