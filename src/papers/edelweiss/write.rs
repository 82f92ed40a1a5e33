//! Writes a program in which logs lose entries.
//!
//! The author's rules, names, comments and order stay. Each changed persistence rule gets a comment
//! that says when its entries are dropped.
//!
//! A *log* is a persisted relation that no user or property reads, and its *carrier* is its
//! persistence rule. A *use* is a condition under which an entry must stay. A log *refuses* entries
//! if it remembers the keys that it has had, and ignores later copies.

use crate::clause::{Column, TextAtom, TextClause, TextLiteral};
use crate::items::{NewRule, commented, replace_item};
use crate::receipts::Acknowledged;
use crate::relations::RelationTable;
use crate::select::{Auxiliary, ReclaimPlan};
use crate::uses::{EntryUse, ReclaimMutation};
use dedalus::plant_bug;
use dedalus::program::RuleKind;
use itertools::Itertools;
use questions::rewrite::names::UsedNames;
use questions::rewrite::names::fresh_name;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{Comment, Declaration, Item, ItemKind, Spacing};

/// What the rewrite does with one of the author's rules.
enum RuleEdit {
    Keep,
    Delete,
    Replace(Vec<NewRule>),
}

/// Applies a plan to a program.
pub(crate) struct LogRewriter<'a> {
    relations: &'a RelationTable,
    plan: &'a ReclaimPlan,
    names: &'a UsedNames,
    mutation: Option<ReclaimMutation>,
    /// The message relations `m` that travel as `m_from`, with their sender, so that the receiver
    /// can acknowledge or refuse them.
    wrapped: BTreeSet<&'a str>,
}

impl<'a> LogRewriter<'a> {
    /// Prepares a rewrite. `names` are the names that the program uses.
    pub(crate) fn new(
        relations: &'a RelationTable,
        plan: &'a ReclaimPlan,
        names: &'a UsedNames,
        mutation: Option<ReclaimMutation>,
    ) -> Self {
        let mut wrapped = BTreeSet::new();
        for (index, clause) in relations.clauses().enumerate() {
            let head = clause.head.relation.as_str();
            let needs_wrapping =
                plan.acknowledged.contains_key(&index) || plan.refusing.contains(head);
            if clause.kind == RuleKind::Async && needs_wrapping {
                wrapped.insert(head);
            }
        }
        LogRewriter { relations, plan, names, mutation, wrapped }
    }

    /// Returns the items of the new program.
    pub(crate) fn rewrite(&self, items: Vec<Item>) -> Vec<Item> {
        let spelling = self.relations.spelling;
        let mut new_items = Vec::new();
        // The comments of deleted items move to the next item.
        let mut orphans: Vec<Comment> = Vec::new();
        for mut item in items {
            orphans.append(&mut item.leading);
            item.leading = std::mem::take(&mut orphans);

            match &item.kind {
                ItemKind::Rule(rule) if rule.shorthand.is_some() => new_items.push(item),
                ItemKind::Rule(rule) => match self.edit_for(TextClause::read(rule, spelling)) {
                    RuleEdit::Keep => new_items.push(item),
                    RuleEdit::Delete => orphans = item.leading,
                    RuleEdit::Replace(rules) => {
                        new_items.extend(replace_item(item, rules, spelling))
                    }
                },
                ItemKind::Declaration(seal) if self.is_outdated_seal(seal) => {
                    let text = format!("// {seal};");
                    orphans = item.leading;
                    orphans.push(Comment { text, spacing: Spacing::NewLine, span: item.span });
                }
                _ => new_items.push(item),
            }
        }
        new_items
    }

    /// Returns whether this is a seal of relations that now lose facts. It is still true of what
    /// the program takes in, so it stays as a comment.
    fn is_outdated_seal(&self, declaration: &Declaration) -> bool {
        let Declaration::Seal(sealed, condition) = declaration else { return false };
        let read = self.relations.with_sources(vec![&sealed.name.text, &condition.name.text]);
        read.into_iter().any(|name| self.plan.freed.contains_key(name))
    }

    fn refuses(&self, log: &str) -> bool {
        plant_bug!(self.mutation, ReclaimMutation::Returns, return false);
        plant_bug!(self.mutation, ReclaimMutation::IgnoreKeys, return false);
        self.plan.refusing.contains(log)
    }

    fn edit_for(&self, mut rule: TextClause) -> RuleEdit {
        let index = self.relations.clauses().position(|known| *known == rule);
        let head = rule.head.relation.clone();

        let carrier = self.relations.relation(&head).carrier;
        let is_carrier = carrier.is_some() && carrier == index;
        if is_carrier && let Some(uses) = self.plan.freed.get(&head) {
            let mut rules =
                commented(self.explain_dropping(&head, uses), self.persistence_rules(rule, uses));
            if self.plan.refusing.contains(&head) {
                rules.extend(self.seen_rules(&head));
            }
            return if rules.is_empty() { RuleEdit::Delete } else { RuleEdit::Replace(rules) };
        }

        if rule.kind == RuleKind::Async && self.wrapped.contains(head.as_str()) {
            let acknowledged = index.and_then(|index| self.plan.acknowledged.get(&index));
            let mut rules = vec![NewRule::new(self.sending_rule(rule, acknowledged))];
            // All senders of a relation share the receiving rules, so write those only once.
            let is_last_sender =
                self.senders(&head).last().is_some_and(|(last, _)| Some(last) == index);
            if is_last_sender {
                rules.extend(self.receiving_rules(&head));
            }
            return RuleEdit::Replace(rules);
        }

        if self.refuses(&head) {
            let seen = self.seen_atom(&rule.head).with_location(rule.named_location());
            rule.body.push(TextLiteral::Negative(seen));
            return RuleEdit::Replace(vec![NewRule::new(rule)]);
        }
        RuleEdit::Keep
    }

    /// Returns the rules that carry the entries of a log on while they are needed.
    fn persistence_rules(&self, mut carrier: TextClause, uses: &[EntryUse]) -> Vec<TextClause> {
        // Without uses, no entry is needed in a later step, so the carrier is deleted.
        let Some(first_use) = uses.first() else { return Vec::new() };
        adopt_variable_names(&mut carrier, &first_use.entry);

        // log(X)@next :- log(X), notin done(X);
        if uses.len() == 1 && can_inline(first_use) {
            let renaming = first_use.entry.variables().zip(&carrier.head.columns).collect();
            let location = carrier.named_location();
            for atom in first_use.negative() {
                let mut atom = atom.renamed(&renaming);
                if !self.relations.all.get(&atom.relation).is_some_and(|known| known.is_builtin) {
                    atom.location.clone_from(&location);
                }
                carrier.body.push(TextLiteral::Negative(atom));
            }
            return vec![carrier];
        }

        // log_needed(X) :- log(X), …;
        // log(X)@next :- log(X), log_needed(X);
        let needed = Auxiliary::Needed.name(&carrier.head.relation, self.names);
        let mut rules = Vec::new();
        for EntryUse { entry, condition, .. } in uses {
            let mut rule = TextClause::copying(
                entry.with_relation(&needed),
                RuleKind::Deductive,
                entry.clone(),
            );
            rule.body.extend_from_slice(condition);
            rules.push(rule);
        }
        carrier.body.push(TextLiteral::Positive(carrier.head.with_relation(needed)));
        rules.push(carrier);
        rules
    }

    /// Returns a sentence that says when the entries of a log are dropped.
    fn explain_dropping(&self, log: &str, uses: &[EntryUse]) -> String {
        let mut meanings = BTreeMap::new();
        for log in self.plan.freed.keys() {
            meanings.insert(
                Auxiliary::Seen.name(log, self.names),
                format!("its entry of `{log}` is gone"),
            );
        }
        for message in &self.wrapped {
            meanings.insert(
                Auxiliary::Acked.name(message, self.names),
                format!("`{message}` is acknowledged"),
            );
        }
        let describe = |atom: &TextAtom| match meanings.get(&atom.relation) {
            Some(meaning) => meaning.clone(),
            None => format!("`{}` holds for it", atom.relation),
        };

        // A use ends when any of its negated atoms holds, and all uses must end.
        let mut endings = Vec::new();
        for entry_use in uses {
            let varying = entry_use
                .negative()
                .filter(|atom| !self.relations.is_constant_relation(&atom.relation));
            let ending = varying.map(describe).join(" or ");
            if !ending.is_empty() && !endings.contains(&ending) {
                endings.push(ending);
            }
        }
        format!("An entry of `{log}` is dropped when {}.", endings.join(", and "))
    }

    /// Returns the atom that holds if the log has had an entry with the same key.
    fn seen_atom(&self, entry: &TextAtom) -> TextAtom {
        let key = self.relations.relation(&entry.relation).key_columns(entry);
        TextAtom::new(Auxiliary::Seen.name(&entry.relation, self.names), key)
    }

    /// Returns the rules that remember the keys of the entries that a log has had.
    fn seen_rules(&self, log: &str) -> Vec<NewRule> {
        let entry = self.numbered_atom(log).masked(&self.relations.relation(log).key());
        let seen = self.seen_atom(&entry);
        let record = TextClause::copying(seen.clone(), RuleKind::Inductive, entry);
        let persist = TextClause::copying(seen.clone(), RuleKind::Inductive, seen);
        commented(format!("What was in `{log}` does not come back."), vec![record, persist])
    }

    /// Returns `relation(X1, X2, …)`.
    fn numbered_atom(&self, relation: &str) -> TextAtom {
        let arity = self.relations.relation(relation).arity;
        TextAtom::new(relation, (0..arity).map(Column::numbered).collect())
    }

    /// Returns an auxiliary atom that has a node and then the columns of a message.
    fn wrap(&self, kind: Auxiliary, node: &Column, message: &TextAtom) -> TextAtom {
        let columns = std::iter::once(node).chain(&message.columns).cloned().collect();
        TextAtom::new(kind.name(&message.relation, self.names), columns)
    }

    /// Iterates over the async rules of a relation, with their indexes.
    fn senders(&self, relation: &str) -> impl Iterator<Item = (usize, &TextClause)> {
        let rules = self.relations.clauses().enumerate();
        rules
            .filter(move |(_, rule)| rule.kind == RuleKind::Async && rule.head.relation == relation)
    }

    /// Returns an async rule whose messages name their sender, and that stops sending when they are
    /// acknowledged.
    fn sending_rule(
        &self,
        mut rule: TextClause,
        acknowledged: Option<&Acknowledged>,
    ) -> TextClause {
        let sender = rule.named_location().unwrap_or_else(|| self.name_for_sender(&rule));
        for literal in &mut rule.body {
            if let TextLiteral::Positive(atom) | TextLiteral::Negative(atom) = literal
                && !self.relations.relation(&atom.relation).is_builtin
            {
                atom.location = Some(sender.clone());
            }
        }

        if let Some(acked) = acknowledged {
            rule.body.push(TextLiteral::Negative(
                acked.atom.clone().with_location(Some(sender.clone())),
            ));
        }
        rule.head.relation = Auxiliary::From.name(&rule.head.relation, self.names);
        rule.head.columns.insert(0, sender);
        rule
    }

    /// Returns a new variable for the node of a rule, or `self` if no atom could bind a variable.
    fn name_for_sender(&self, rule: &TextClause) -> Column {
        let can_bind = |literal: &TextLiteral| match literal {
            TextLiteral::Positive(atom) => !self.relations.relation(&atom.relation).is_builtin,
            _ => false,
        };
        if rule.body.iter().any(can_bind) {
            Column::Variable(fresh_name("S", &rule.all_variables()))
        } else {
            Column::Constant("self".to_string())
        }
    }

    /// Returns the rules that unwrap the messages of a relation and acknowledge them.
    fn receiving_rules(&self, relation: &str) -> Vec<NewRule> {
        let message = match self.senders(relation).next() {
            Some((_, first)) if first.head.has_distinct_variables() => {
                TextAtom::new(relation, first.head.columns.clone())
            }
            _ => self.numbered_atom(relation),
        };

        // m(X) :- m_from(_, X);
        let from_anyone = self.wrap(Auxiliary::From, &Column::Any, &message);
        let mut unwrapping_rule =
            TextClause::copying(message.clone(), RuleKind::Deductive, from_anyone);
        if self.refuses(relation) {
            unwrapping_rule.body.push(TextLiteral::Negative(self.seen_atom(&message)));
        }

        let acknowledged: Vec<(&TextClause, &Acknowledged)> = self
            .senders(relation)
            .filter_map(|(index, rule)| Some((rule, self.plan.acknowledged.get(&index)?)))
            .collect();
        if acknowledged.is_empty() {
            return vec![NewRule::new(unwrapping_rule)];
        }

        // m_ack(#S, R, X)@async :- m_from(#R, S, X);
        let variables = message.variables().cloned().collect();
        let sender = Column::Variable(fresh_name("S", &variables));
        let receiver = Column::Variable(fresh_name("R", &variables));
        let from =
            self.wrap(Auxiliary::From, &sender, &message).with_location(Some(receiver.clone()));
        let ack = self.wrap(Auxiliary::Ack, &receiver, &message).with_location(Some(sender));

        let mut rules = vec![unwrapping_rule, TextClause::copying(ack, RuleKind::Async, from)];
        rules.extend(match acknowledged[..] {
            [(rule, acked)] if acked.is_by_key => {
                self.store_acked_keys(&message, &receiver, rule, acked)
            }
            _ => self.store_acked_messages(&message, &receiver, &acknowledged),
        });
        let comment = format!(
            "The receiver answers each copy of `{relation}`. The sender then stops sending it."
        );
        commented(comment, rules)
    }

    /// Returns the rules that store the key of each acknowledged message forever.
    fn store_acked_keys(
        &self,
        message: &TextAtom,
        receiver: &Column,
        sending_rule: &TextClause,
        acknowledged: &Acknowledged,
    ) -> Vec<TextClause> {
        // The first column is the addressee.
        let key = &acknowledged.atom.columns[1..];
        let sent = &sending_rule.head.columns;
        let key_indexes: Vec<usize> =
            key.iter().filter_map(|column| sent.iter().position(|sent| sent == column)).collect();

        let mut acked = TextAtom::new(&acknowledged.atom.relation, vec![receiver.clone()]);
        acked.columns.extend(key_indexes.iter().map(|&index| message.columns[index].clone()));
        let key_only = message.clone().masked(&BTreeSet::from_iter(key_indexes));
        let ack = self.wrap(Auxiliary::Ack, receiver, &key_only);
        vec![
            TextClause::copying(acked.clone(), RuleKind::Deductive, ack),
            TextClause::copying(acked.clone(), RuleKind::Inductive, acked),
        ]
    }

    /// Returns the rules that store an acknowledgement as long as a rule would send its message.
    fn store_acked_messages(
        &self,
        message: &TextAtom,
        receiver: &Column,
        senders: &[(&TextClause, &Acknowledged)],
    ) -> Vec<TextClause> {
        let ack = self.wrap(Auxiliary::Ack, receiver, message);
        let acked = self.wrap(Auxiliary::Acked, receiver, message);
        let mut rules = vec![TextClause::copying(acked, RuleKind::Deductive, ack)];
        for (sending_rule, acknowledged) in senders {
            let acked = acknowledged.atom.clone().with_location(sending_rule.named_location());
            let mut persist = TextClause::copying(acked.clone(), RuleKind::Inductive, acked);
            persist.body.extend_from_slice(&sending_rule.body);
            rules.push(persist);
        }
        rules
    }
}

/// The shorthand `keep` calls its variables `X1, X2, …`. Replaces them by the author's names in
/// `entry`, which say more.
fn adopt_variable_names(carrier: &mut TextClause, entry: &TextAtom) {
    let is_numbered = |column: &Column| column.is_variable() && column.text().starts_with('X');
    let head = &mut carrier.head;
    let captures_location = head.location.iter().any(|location| entry.columns.contains(location));
    if entry.has_distinct_variables() && head.columns.iter().all(is_numbered) && !captures_location
    {
        head.columns.clone_from(&entry.columns);
        carrier.body = vec![TextLiteral::Positive(head.clone())];
    }
}

/// Returns whether a use fits into the persistence rule: it applies to every entry, and only
/// negates atoms over the variables of the entry.
fn can_inline(EntryUse { entry, condition, .. }: &EntryUse) -> bool {
    let is_about_entry = |atom: &TextAtom| {
        !atom.is_computed() && atom.variables().all(|name| entry.variables().contains(name))
    };
    entry.has_distinct_variables()
        && entry.matches_any_node()
        && condition.iter().all(|literal| literal.negative().is_some_and(is_about_entry))
}
