//! Finds the state that a rewrite must keep on disk.
//!
//! If `a` sends `inbox(1)` forever, `b` gets it again after a restart. Once `b` acknowledges the
//! message, `a` stops, so the relation in which `b` stores it must be `durable`. A recovered `b`
//! then has at once what it would have been sent again. Likewise, a log that is left without any
//! rule has become an input, whose `@1` facts a restart does not repeat.
//!
//! That suffices if this relation keeps its facts. If it loses entries, the same goes for the
//! relations that store what follows from them, and for those that say why an entry could go. For
//! example, a tombstone is dropped only because `post_seen` refuses late copies of the post.

use crate::relations::RelationTable;
use dedalus::graph::reachable;
use dedalus::program::{Program, RuleKind};
use std::collections::BTreeSet;

/// Returns the relations of a new program that must become `durable`. The facts of the
/// `unrepeated` ones no longer come again, and `is_intact` says whether a relation is one of the
/// author's and keeps its facts as before.
pub(crate) fn needed_after_restart(
    relations: &RelationTable,
    unrepeated: &[String],
    is_intact: impl Fn(&str) -> bool,
) -> BTreeSet<String> {
    let local_rules = || relations.clauses().filter(|clause| clause.kind != RuleKind::Async);
    let is_stored = |name: &str| relations.relation(name).is_stored;

    let reasons_for = |log: &str| {
        let carriers = relations.definitions(log).filter(|rule| rule.kind == RuleKind::Inductive);
        let read = carriers.flat_map(|rule| rule.atoms()).map(|atom| atom.relation.as_str());
        reachable(read, |name| {
            let rules = local_rules().filter(|rule| rule.head.relation == name && !is_stored(name));
            Vec::from_iter(rules.flat_map(|rule| rule.atoms()).map(|atom| atom.relation.as_str()))
        })
    };
    let needed = reachable(unrepeated.iter().map(String::as_str), |name| {
        if is_stored(name) && is_intact(name) {
            return Vec::new();
        }
        let readers = local_rules().filter(|rule| rule.reads(name));
        let mut next = Vec::from_iter(readers.map(|rule| rule.head.relation.as_str()));
        if is_stored(name) {
            next.extend(reasons_for(name).into_iter().filter(|reason| is_stored(reason)));
        }
        next
    });

    let is_volatile = |name: &&str| is_stored(name) && !relations.relation(name).is_durable;
    needed.into_iter().filter(is_volatile).map(str::to_string).collect()
}

/// Returns whether some node has `@1` facts of a relation again after a restart.
pub(crate) fn returns_at_restart(program: &Program, name: &str) -> bool {
    let Some(id) = program.relation_named(name) else { return false };
    let mut at_boot = program.node_ids().flat_map(|node| program.boot_facts(node));
    program.relation(id).normalised || at_boot.any(|fact| fact.relation == id)
}
