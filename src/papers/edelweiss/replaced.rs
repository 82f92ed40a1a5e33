//! Drops the entries of a log that a later version replaces: old writes and tombstones, if the last
//! write wins. This rewrite is our own addition to Edelweiss, and is closest to log compaction.
//!
//! For example, the replicas `a` and `b` both have `write(k, x, 1)`, and read it like this:
//!
//! ```text
//! latest(K, max<T>) :- write(K, _, T);
//! value(K, V) :- write(K, V, T), latest(K, T);
//! ```
//!
//! When `write(k, y, 2)` reaches `b`, it can drop the first write, which no longer affects the
//! maximum in the first rule, and fails the test `latest(K, T)` in the second. Node `a` keeps it
//! until it has the second write too.
//!
//! A rule that takes the `max` or `min` of a column, or compares it between two entries, suggests
//! that this column is a *version* and some others are its *key*. This [`Layout`] spreads to the
//! relations that copy both key and version. An entry of a log *replaces* the facts with the same
//! key and an earlier version at its node, in the relations that the log *covers*. A log covers a
//! relation if no user reads the relation, and each atom of it is harmless in one of these ways:
//!
//! - **Guarded.** The body also needs the version to be the greatest one, or not to be outdated by
//!   a later entry.
//! - **Copied.** The head has the same key and version, and the log covers the head too.
//! - **Outdone.** The version is only compared with a bound, or aggregated by `max`, or not read,
//!   and the other columns are not read. The later entry then does the same, in this rule or in one
//!   that differs only in this atom.
//! - **Sent.** The rule sends the entry in every step, and the later entry goes to the same nodes.
//!   Both are stored there. No entry waits for a condition before it is copied to the log that is
//!   sent.
//!
//! A log that covers a relation may be replaced only by logs that cover this relation too. So even
//! if a replacing entry is itself dropped, a still later entry in a covering log stays.
//!
//! **Why the outputs stay the same.** Let P be the program before, and Q the one that does not keep
//! replaced entries. Take runs of both in which the same messages arrive first in the same steps,
//! apart from replaced ones. By induction over steps and strata, Q lacks only replaced facts, and
//! has no others. To see this, take a rule instance of P with a fact that Q lacks. If the atom is
//! guarded, the body is false. If it is copied, the head is replaced too. If it is outdone, Q
//! derives the same head from a replacing entry that stays. A negated atom is guarded, or true for
//! the replacing entry too. Outputs are not covered.
//!
//! It remains to show that each run of either program has a matching run of the other. An entry
//! holds in Q for at least the step in which it comes, so Q sends each message at the first step at
//! which P does, and that copy can arrive whenever the first copy in P does. Later copies change
//! nothing, because the message is stored. If Q loses its last copy, P delays its copies until the
//! replacing entry has arrived, which is sent forever. That is not possible with `fifo`.

mod harmless;
mod layout;

use crate::clause::{Column, TextAtom, TextClause, TextFilter, TextLiteral};
use crate::items::{NewRule, commented, replace_item};
use crate::receipts::notices_traffic;
use crate::relations::RelationTable;
use crate::uses::ReclaimMutation;
use dedalus::program::{DeliveryOrder, Program, RuleKind};
use itertools::Itertools;
use layout::{Later, Layout, Stamp, VersionComparison, suggest_layout};
use questions::rewrite::names::UsedNames;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{Item, ItemKind};

type Logs<'a> = BTreeSet<&'a str>;

/// Relations with the same key and version, and the logs that cover each.
#[derive(Debug)]
pub(crate) struct VersionedLogs<'a> {
    relations: &'a RelationTable,
    later: Later,
    layouts: BTreeMap<&'a str, Layout>,
    /// For each relation with a layout, the logs that cover it.
    covering_logs: BTreeMap<&'a str, Logs<'a>>,
    /// Whether the program could notice that a replaced entry is no longer sent.
    must_keep_sending: bool,
    mutation: Option<ReclaimMutation>,
}

impl<'a> VersionedLogs<'a> {
    /// Tries the layouts that the rules suggest, until some log loses entries with one of them.
    pub(crate) fn find(
        program: &Program,
        relations: &'a RelationTable,
        mutation: Option<ReclaimMutation>,
    ) -> Option<Self> {
        for rule in relations.clauses() {
            for later in [Later::Greater, Later::Smaller] {
                let Some(suggestion) = suggest_layout(rule, later) else { continue };
                let mut versions = VersionedLogs {
                    relations,
                    later,
                    layouts: BTreeMap::from([suggestion]),
                    covering_logs: BTreeMap::new(),
                    must_keep_sending: program.order != DeliveryOrder::Any
                        || notices_traffic(program),
                    mutation,
                };
                while let Some((relation, layout)) = versions.infer_layout(program) {
                    versions.layouts.insert(relation, layout);
                }
                versions.find_covers();
                if !versions.freed_logs().is_empty() && versions.are_comparable(program) {
                    return Some(versions);
                }
            }
        }
        None
    }

    /// Whether versions have the plain order. A comparison fails for a symbol in a column of
    /// integers, and means something else for a value of a lattice.
    fn are_comparable(&self, program: &Program) -> bool {
        let merges = |atom: &TextAtom| {
            program.relation_named(&atom.relation).is_some_and(|id| program.merges(id))
        };
        let mut readers =
            self.rules().filter(|rule| rule.atoms().any(|atom| self.stamp(atom).is_some()));
        if readers.any(|rule| rule.atoms().any(merges)) {
            return false;
        }

        let needs_integers = self.layouts.iter().any(|(name, layout)| {
            program.relation_named(name).is_some_and(|id| program.integers[id][layout.version])
        });
        !needs_integers
            || self
                .layouts
                .iter()
                .all(|(name, layout)| self.relations.relation(name).holds_integers[layout.version])
    }

    /// Returns the logs that lose entries.
    pub(crate) fn freed_logs(&self) -> Logs<'a> {
        let is_freed = |name: &&str| {
            let relation = self.relations.relation(name);
            relation.is_memory && !relation.has_static_facts && !self.covering_logs[name].is_empty()
        };
        self.covering_logs.keys().copied().filter(is_freed).collect()
    }

    /// Iterates over the rules, apart from plain persistence.
    fn rules(&self) -> impl Iterator<Item = &'a TextClause> + use<'a> {
        self.relations.clauses().filter(|rule| !rule.is_persistence())
    }

    fn definitions(&self, relation: &'a str) -> impl Iterator<Item = &'a TextClause> {
        self.rules().filter(move |rule| rule.head.relation == relation)
    }

    fn is_memory(&self, relation: &str) -> bool {
        self.relations.relation(relation).is_memory
    }

    fn stamp(&self, atom: &TextAtom) -> Option<Stamp> {
        self.layouts.get(atom.relation.as_str()).map(|layout| layout.stamp(atom))
    }

    /// Finds a layout for one more relation. The *stamp* of an atom is its key and version, such as
    /// `K, T` in `write(K, V, T)`. If the same rule also has `copy(T, K)`, this shows where `copy`
    /// has its key and version.
    fn infer_layout(&self, program: &Program) -> Option<(&'a str, Layout)> {
        for rule in self.rules() {
            let stamps = self.stamps_in(rule);
            for atom in rule.atoms().chain([&rule.head]) {
                let name = atom.relation.as_str();
                if !self.layouts.contains_key(name)
                    && self.can_have_layout(program, name)
                    && let Some(layout) =
                        stamps.iter().find_map(|stamp| Layout::locate(&atom.columns, stamp))
                {
                    return Some((name, layout));
                }
            }
        }
        None
    }

    fn can_have_layout(&self, program: &Program, name: &str) -> bool {
        let Some(id) = program.relation_named(name) else { return false };
        !program.merges(id) && !self.relations.definitions(name).any(|rule| rule.is_aggregated)
    }

    /// Returns the stamps of the atoms of a rule. For a stamp `K, T` and a comparison `U > T` or
    /// `U < T`, this includes `K, U`.
    fn stamps_in(&self, rule: &TextClause) -> Vec<Stamp> {
        let mut stamps = Vec::new();
        for atom in rule.atoms().chain([&rule.head]) {
            let Some(Stamp { key, version }) = self.stamp(atom) else { continue };
            stamps.push(Stamp { key: key.clone(), version: version.clone() });
            for comparison in rule.body.iter().filter_map(VersionComparison::parse) {
                if comparison.right == version {
                    stamps.push(Stamp { key: key.clone(), version: comparison.left });
                }
            }
        }
        stamps
    }

    /// Finds the logs that cover each relation, as a greatest fixpoint.
    fn find_covers(&mut self) {
        let logs: Logs<'a> =
            self.layouts.keys().copied().filter(|name| self.is_memory(name)).collect();
        for &name in self.layouts.keys() {
            let needs_all_facts =
                self.relations.relation(name).is_observed() || self.relations.occurs_in_seal(name);
            self.covering_logs
                .insert(name, if needs_all_facts { Logs::new() } else { logs.clone() });
        }

        loop {
            let before = self.covering_logs.clone();
            self.remove_harmful_covers();
            if self.covering_logs != before {
                continue;
            }

            // Whatever replaces the entries of a covering log must cover the relation too.
            for (relation, logs) in &mut self.covering_logs {
                logs.retain(|log| before[log].is_subset(&before[relation]));
            }
            if self.covering_logs == before {
                return;
            }
        }
    }

    fn remove_harmful_covers(&mut self) {
        for rule in self.rules() {
            for (position, literal) in rule.body.iter().enumerate() {
                let Some(atom) = literal.atom() else { continue };
                let Some(stamp) = self.stamp(atom) else { continue };
                let replacing = self.replacing_logs(rule, position, atom, &stamp);
                if let Some(logs) = self.covering_logs.get_mut(atom.relation.as_str()) {
                    logs.retain(|log| replacing.contains(log));
                }
            }
        }
    }

    /// Returns the items of the program in which logs do not keep replaced entries. `names` are the
    /// names that the program uses.
    pub(crate) fn rewrite(&self, items: Vec<Item>, names: &UsedNames) -> Vec<Item> {
        let spelling = self.relations.spelling;
        let freed = self.freed_logs();
        let mut new_items = Vec::new();
        for item in items {
            if let ItemKind::Rule(rule) = &item.kind
                && let Some(log) = freed.get(rule.head.name.text.as_str())
                && TextClause::read(rule, spelling).is_persistence()
            {
                new_items.extend(replace_item(item, self.persistence_rules(log, names), spelling));
            } else {
                new_items.push(item);
            }
        }
        new_items
    }

    /// Returns rules like these, with the second one for each log that covers `log`:
    ///
    /// ```text
    /// write(K, X2, T)@next :- write(K, X2, T), notin write_replaced(K, T);
    /// write_replaced(K, T) :- write(K, _, T), write(K, _, Later), Later > T;
    /// ```
    fn persistence_rules(&self, log: &str, names: &UsedNames) -> Vec<NewRule> {
        let entry = self.stamped_atom(log, "T", Column::numbered);
        let stamp = self.layouts[log].stamp(&entry);
        let replaced = TextAtom::new(
            names.fresh(&format!("{log}_replaced")),
            stamp.columns().cloned().collect(),
        );
        let is_current =
            vec![TextLiteral::Positive(entry.clone()), TextLiteral::Negative(replaced.clone())];
        let mut rules = vec![TextClause::new(entry, RuleKind::Inductive, is_current)];

        for covering_log in &self.covering_logs[log] {
            let text = format!("Later {} T", self.later.operator());
            let body = vec![
                TextLiteral::Positive(self.stamped_atom(log, "T", |_| Column::Any)),
                TextLiteral::Positive(self.stamped_atom(covering_log, "Later", |_| Column::Any)),
                TextLiteral::Filter(TextFilter { text, variables: Vec::new(), can_fail: true }),
            ];
            rules.push(TextClause::new(replaced.clone(), RuleKind::Deductive, body));
        }

        let covering = self.covering_logs[log].iter().map(|log| format!("`{log}`")).join(" or ");
        let comment =
            format!("An entry of `{log}` is dropped when {covering} has a later one for its key.");
        commented(comment, rules)
    }

    /// Returns an atom of a relation with variables for its key and its version. `filler` makes
    /// each other column from its index.
    fn stamped_atom(&self, relation: &str, version: &str, filler: fn(usize) -> Column) -> TextAtom {
        let layout = &self.layouts[relation];
        let column = |index: usize| match layout.key.iter().position(|&key| key == index) {
            Some(_) if layout.key.len() == 1 => Column::variable("K"),
            Some(position) => Column::Variable(format!("K{}", position + 1)),
            None if index == layout.version => Column::variable(version),
            None => filler(index),
        };
        TextAtom::new(relation, (0..self.relations.relation(relation).arity).map(column).collect())
    }
}
