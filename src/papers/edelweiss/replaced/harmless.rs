//! Decides whether an atom is guarded, copied, outdone or sent, as the [parent module](super)
//! defines these terms. Each test returns the logs whose later entries make it safe to drop the
//! atom's earlier facts.
//!
//! The *shape* of an atom is the text of its rule with a hole for the atom, up to the names of
//! variables. It exists only if any later fact with the same key would fit the atom as well. Atoms
//! with the same shape are *twins*, such as `put(K, _, _)` and `delete(K, _)` in the rules
//! `used(K) :- put(K, _, _)` and `used(K) :- delete(K, _)`.
//!
//! The *stamp* of an atom is its key and version, such as `K, T` in `write(K, V, T)`. A *memory* is
//! a relation with the rule `r(X)@next :- r(X)`.

use super::layout::{Layout, Stamp, VersionComparison};
use super::{Logs, VersionedLogs};
use crate::clause::{Column, TextAtom, TextClause, TextLiteral};
use crate::uses::ReclaimMutation;
use dedalus::graph::reachable;
use dedalus::plant_bug;
use dedalus::program::RuleKind;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// What the rules of twins have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TwinKind {
    /// They derive the same fact.
    SameHead,
    /// They send the stamps of their atoms to the same nodes, in any kind of message.
    SameAddressee,
}

impl<'a> VersionedLogs<'a> {
    /// Returns the logs whose later entries may replace facts of `atom`, as far as this use of it,
    /// at `position` in `rule`, is concerned.
    pub(super) fn replacing_logs(
        &self,
        rule: &'a TextClause,
        position: usize,
        atom: &'a TextAtom,
        stamp: &Stamp,
    ) -> Logs<'a> {
        let names_stamp = !stamp.columns().contains(&Column::Any) && !atom.is_computed();
        let is_monotonic = rule.body[position].positive().is_some() && !rule.is_aggregated;
        let mut logs = Logs::new();

        // Guarded.
        if names_stamp {
            logs.extend(self.guarded_by_aggregate(rule, stamp));
            logs.extend(self.guarded_by_negation(rule, stamp));
        }

        // Sent or copied.
        if is_monotonic && names_stamp && self.has_stamp(&rule.head, stamp) {
            if rule.kind == RuleKind::Async {
                logs.extend(self.replacing_at_addressee(rule, position, atom));
            } else {
                logs.extend(&self.covering_logs[rule.head.relation.as_str()]);
            }
        }

        // Outdone.
        if let Some(shape) = self.shape(rule, position, TwinKind::SameHead) {
            logs.extend(self.logs_visible_in(atom));
            if is_monotonic {
                for (_, twin) in self.twins(&shape, TwinKind::SameHead) {
                    logs.extend(self.logs_visible_in(twin));
                }
            }
        }

        plant_bug!(
            self.mutation,
            ReclaimMutation::OneReader,
            if logs.is_empty() {
                logs.extend(self.covering_logs.keys());
            }
        );
        logs
    }

    fn has_stamp(&self, atom: &TextAtom, stamp: &Stamp) -> bool {
        self.stamp(atom).as_ref() == Some(stamp)
    }

    /// Looks for guards such as `latest(K, T)`, defined by `latest(K, max<T>) :- write(K, _, T)`.
    fn guarded_by_aggregate(&self, rule: &'a TextClause, stamp: &Stamp) -> Logs<'a> {
        let sources = rule.positive().filter_map(|guard| self.aggregated_atom(guard, stamp));
        sources.flat_map(|source| self.logs_visible_in(source)).collect()
    }

    /// If `guard` holds only when `stamp` is the latest one of some relation, returns the atom of
    /// that relation in the definition of the guard.
    fn aggregated_atom(&self, guard: &'a TextAtom, stamp: &Stamp) -> Option<&'a TextAtom> {
        let relation = self.relations.relation(&guard.relation);
        if relation.has_static_facts || relation.may_have_events || relation.carrier.is_some() {
            return None;
        }

        let definition = self.definitions(&guard.relation).exactly_one().ok()?;
        let [TextLiteral::Positive(source)] = &definition.body[..] else { return None };
        let aggregates_all_facts = definition.is_aggregated
            && definition.kind == RuleKind::Deductive
            && matches_every_fact(source);
        let source_position = 0;
        if !aggregates_all_facts || !self.accepts_later_facts(definition, source_position) {
            return None;
        }

        let layout = Layout::locate_aggregated(&definition.head, &self.stamp(source)?, self.later)?;
        if layout.stamp(guard) == *stamp { Some(source) } else { None }
    }

    /// Looks for guards such as `notin stale(K, T)`, defined by
    /// `stale(K, T) :- write(K, _, T), write(K, _, U), U > T`.
    fn guarded_by_negation(&self, rule: &'a TextClause, stamp: &Stamp) -> Logs<'a> {
        let mut logs = Logs::new();
        for guard in rule.negative() {
            for definition in self.definitions(&guard.relation) {
                if !runs_wherever(definition, rule) {
                    continue;
                }
                for guarded in rule.positive().filter(|atom| self.has_stamp(atom, stamp)) {
                    if let Some(newer) = self.outdating_atom(definition, guarded, guard) {
                        logs.extend(self.logs_visible_in(newer));
                    }
                }
            }
        }
        logs
    }

    /// Checks that `definition` derives `guard` whenever the fact that `guarded` matches has a
    /// later version. If so, returns the atom of `definition` that matches the later version.
    fn outdating_atom(
        &self,
        definition: &'a TextClause,
        guarded: &TextAtom,
        guard: &TextAtom,
    ) -> Option<&'a TextAtom> {
        // The body must consist of two atoms and a comparison.
        let (first, second) = definition.positive().collect_tuple()?;
        let comparison = definition.body.iter().find_map(VersionComparison::parse)?;
        if definition.body.len() != 3
            || definition.kind != RuleKind::Deductive
            || definition.is_aggregated
        {
            return None;
        }

        for (older, newer) in [(first, second), (second, first)] {
            let old_stamp = self.stamp(older)?;
            let new_stamp = self.stamp(newer)?;
            let is_later_version = old_stamp.key == new_stamp.key
                && comparison.lower_bound(&new_stamp.version, self.later)
                    == Some(old_stamp.version);
            let newer_position =
                definition.body.iter().position(|literal| literal.positive() == Some(newer))?;
            if is_later_version
                && derives_guard(&definition.head, older, guarded, guard)
                && self.accepts_later_facts(definition, newer_position)
            {
                return Some(newer);
            }
        }
        None
    }

    /// For a rule that sends the facts of `sent`, returns the logs whose later entries a twin sends
    /// to the same nodes, where they replace the earlier message.
    fn replacing_at_addressee(
        &self,
        rule: &'a TextClause,
        position: usize,
        sent: &'a TextAtom,
    ) -> Logs<'a> {
        let mut logs = Logs::new();
        let message = rule.head.relation.as_str();
        let others = rule.body[..position].iter().chain(&rule.body[position + 1..]);
        let sends_in_every_step = self.is_memory(&sent.relation)
            && others.filter_map(TextLiteral::atom).all(|atom| self.relations.is_constant(atom));
        if self.must_keep_sending
            || !sends_in_every_step
            || !self.is_filled_without_waiting(&sent.relation)
            || !self.is_stored_on_arrival(message)
        {
            return logs;
        }
        let Some(shape) = self.shape(rule, position, TwinKind::SameAddressee) else { return logs };

        // Messages of these relations end up in a log that covers this message.
        let replacing_messages: BTreeSet<&str> = self.covering_logs[message]
            .iter()
            .flat_map(|log| self.sources(log, &[RuleKind::Deductive, RuleKind::Inductive]))
            .collect();
        for (twin_rule, twin) in self.twins(&shape, TwinKind::SameAddressee) {
            if replacing_messages.contains(twin_rule.head.relation.as_str()) {
                logs.extend(self.logs_visible_in(twin));
            }
        }
        logs
    }

    /// Returns whether a message is a memory, or its readers only copy it into local memories.
    fn is_stored_on_arrival(&self, message: &str) -> bool {
        plant_bug!(self.mutation, ReclaimMutation::AcknowledgeForgotten, return true);
        let stores = |reader: &TextClause| {
            self.is_copy(reader)
                && self.is_memory(&reader.head.relation)
                && reader.kind != RuleKind::Async
        };
        self.is_memory(message) || self.rules().filter(|rule| rule.reads(message)).all(stores)
    }

    /// Returns whether no local rule on the way to a log waits for a condition before it copies a
    /// fact, which might be dropped in the meantime.
    fn is_filled_without_waiting(&self, log: &'a str) -> bool {
        let may_be_dropped =
            |name: &'a str| self.is_memory(name) || self.definitions(name).next().is_some();
        let mut seen = BTreeSet::from([log]);
        let mut stack = vec![log];
        while let Some(relation) = stack.pop() {
            for rule in self.definitions(relation).filter(|rule| rule.kind != RuleKind::Async) {
                let varying_atoms =
                    rule.atoms().filter(|atom| !self.relations.is_constant(atom)).count();
                // Any varying atom besides the one that is copied is a condition to wait for.
                let may_wait = varying_atoms > 1;
                for atom in rule.positive() {
                    if !may_be_dropped(&atom.relation) || self.stamp(atom) != self.stamp(&rule.head)
                    {
                        continue;
                    }
                    if may_wait {
                        return false;
                    }
                    if seen.insert(&atom.relation) {
                        stack.push(&atom.relation);
                    }
                }
            }
        }
        true
    }

    /// Returns whether a rule derives a fact with the same stamp from each fact of its only atom,
    /// at every node.
    fn is_copy(&self, rule: &TextClause) -> bool {
        let [TextLiteral::Positive(atom)] = &rule.body[..] else { return false };
        let maps_every_fact =
            !rule.is_aggregated && atom.matches_any_node() && matches_every_fact(atom);
        maps_every_fact && self.stamp(atom).is_some_and(|stamp| self.has_stamp(&rule.head, &stamp))
    }

    /// Returns the relations whose facts are all copied to `target` by rules of these kinds, and
    /// the target itself.
    fn sources(&self, target: &'a str, kinds: &[RuleKind]) -> BTreeSet<&'a str> {
        reachable([target], |relation| {
            let rules = self.definitions(relation).filter(|rule| kinds.contains(&rule.kind));
            let copies = rules.filter(|rule| self.is_copy(rule));
            copies.flat_map(TextClause::positive).map(|atom| atom.relation.as_str())
        })
    }

    /// Returns the logs whose entries are all in the relation of an atom, within the same step.
    fn logs_visible_in(&self, atom: &'a TextAtom) -> Logs<'a> {
        let mut sources = self.sources(&atom.relation, &[RuleKind::Deductive]);
        sources.retain(|name| self.is_memory(name));
        sources
    }

    /// Returns the positive atoms that have this shape, with their rules.
    fn twins(&self, shape: &str, kind: TwinKind) -> Vec<(&'a TextClause, &'a TextAtom)> {
        let mut twins = Vec::new();
        for rule in self.rules() {
            for (position, literal) in rule.body.iter().enumerate() {
                if let TextLiteral::Positive(atom) = literal
                    && self.shape(rule, position, kind).as_deref() == Some(shape)
                {
                    twins.push((rule, atom));
                }
            }
        }
        twins
    }

    /// Returns whether any later fact with the same key fits the atom at `position` as well.
    fn accepts_later_facts(&self, rule: &TextClause, position: usize) -> bool {
        self.shape(rule, position, TwinKind::SameHead).is_some()
    }

    /// Returns the shape of the atom at `position`, if it has one.
    fn shape(&self, rule: &TextClause, position: usize, kind: TwinKind) -> Option<String> {
        let atom = rule.body[position].atom().filter(|atom| !atom.exact)?;
        let layout = self.layouts.get(atom.relation.as_str())?;
        let stamp = layout.stamp(atom);

        // The hole is a made-up atom without a name, which starts with the key. For `SameHead`, a
        // comparison such as `T > Bound` is left out and `Bound` is added to the hole. A later
        // version passes that comparison too, so the check below must not count it as a use of `T`.
        let mut hole = TextAtom::new("", stamp.key.clone()).with_location(atom.location.clone());
        let mut shape =
            TextClause::new(self.shape_head(rule, &stamp, kind)?, rule.kind, Vec::new());
        for literal in rule.body[..position].iter().chain(&rule.body[position + 1..]) {
            if kind == TwinKind::SameHead
                && let Some(comparison) = VersionComparison::parse(literal)
                && let Some(bound) = comparison.lower_bound(&stamp.version, self.later)
            {
                hole.columns.push(bound);
            } else {
                shape.body.push(literal.clone());
            }
        }
        shape.body.push(TextLiteral::Positive(hole));

        // Nothing else may depend on the columns outside of the key.
        let mut used_variables = shape.all_variables();
        for (index, column) in atom.columns.iter().enumerate() {
            if layout.key.contains(&index) || *column == Column::Any {
                continue;
            }
            let Column::Variable(name) = column else { return None };
            if !used_variables.insert(name.clone()) {
                return None;
            }
        }
        Some(number_variables(&shape.text(self.relations.spelling)))
    }

    /// Returns the head of a rule without the parts in which a later version may differ.
    fn shape_head(&self, rule: &TextClause, stamp: &Stamp, kind: TwinKind) -> Option<TextAtom> {
        let mut head = rule.head.clone();
        match kind {
            TwinKind::SameAddressee => {
                if rule.kind != RuleKind::Async
                    || rule.is_aggregated
                    || !self.has_stamp(&head, stamp)
                {
                    return None;
                }
                head.relation.clear();
                head.columns.clear();
            }
            TwinKind::SameHead => {
                if rule.is_aggregated
                    && let Some(layout) = Layout::locate_aggregated(&head, stamp, self.later)
                {
                    head.columns[layout.version] = Column::Any;
                }
            }
        }
        Some(head)
    }
}

fn matches_every_fact(atom: &TextAtom) -> bool {
    let is_open = |column: &Column| matches!(column, Column::Any | Column::Variable(_));
    atom.columns.iter().all(is_open) && atom.all_variables().all_unique()
}

/// Returns whether `definition` applies at all nodes, or at the same fixed node as `rule`.
fn runs_wherever(definition: &TextClause, rule: &TextClause) -> bool {
    let is_fixed = |atom: &TextAtom| matches!(atom.location, None | Some(Column::Constant(_)));
    let is_at_same_node =
        definition.positive().all(is_fixed) && definition.named_location() == rule.named_location();
    definition.positive().all(TextAtom::matches_any_node) || is_at_same_node
}

/// Returns whether the body atom `pattern` matches `guarded`, and this turns `head` into `guard`.
fn derives_guard(
    head: &TextAtom,
    pattern: &TextAtom,
    guarded: &TextAtom,
    guard: &TextAtom,
) -> bool {
    if pattern.relation != guarded.relation || !matches_every_fact(pattern) || head.is_computed() {
        return false;
    }
    let mut substitution = BTreeMap::new();
    for (column, value) in pattern.columns.iter().zip(&guarded.columns) {
        if let Column::Variable(name) = column {
            substitution.insert(name, value);
        }
    }
    head.variables().all(|name| substitution.contains_key(name))
        && head.renamed(&substitution).columns == guard.columns
}

/// Renames the variables of a rule to `V0, V1, …` in the order in which they first occur.
fn number_variables(rule: &str) -> String {
    // The words of a string could be mistaken for variables.
    if rule.contains('"') {
        return rule.to_string();
    }

    let is_separator = |c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == '?');
    let mut new_names = BTreeMap::new();
    let mut renamed = String::new();
    for piece in rule.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        let separator = &piece[word.len()..];
        // A word before `(` is a relation or a function.
        if word.starts_with(|c: char| c.is_ascii_uppercase()) && separator != "(" {
            let next = new_names.len();
            renamed.push_str(new_names.entry(word).or_insert_with(|| format!("V{next}")));
        } else {
            renamed.push_str(word);
        }
        renamed.push_str(separator);
    }
    renamed
}
