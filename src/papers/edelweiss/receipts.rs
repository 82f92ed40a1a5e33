//! Finds the messages that can be acknowledged instead of being sent forever. The [paper](crate)
//! calls this *avoidance of redundant messages* (ARM).
//!
//! For example, if `a` sends `inbox(1)` to `b` in every step and `b` stores it, all copies but the
//! first are redundant. But if `b` only joins the message with an event, a later copy may meet an
//! event that the first one missed, so `a` has to keep sending.
//!
//! A *memory* is a relation that keeps its facts by the rule `r(X)@next :- r(X)`. A *log* is a
//! memory that no user or property reads, and its facts are *entries*.

use crate::clause::{Column, TextAtom, TextClause};
use crate::relations::RelationTable;
use crate::select::Auxiliary;
use crate::uses::{ReclaimMutation, find_uses};
use dedalus::plant_bug;
use dedalus::program::{Program, RuleKind};
use itertools::Itertools;
use questions::rewrite::names::UsedNames;
use std::collections::BTreeSet;

/// Whether the messages of a rule can be acknowledged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Receipt {
    /// The rule sends no messages, or the relations that it reads are not all grow-only.
    Inapplicable,
    /// The rule can stop sending a message once it has been acknowledged.
    Acknowledged(Acknowledged),
    /// The rule must keep sending, usually because a receiver does not remember the message.
    SentForever,
    /// The rule must keep sending, because the program could notice acknowledgements.
    Restricted,
}

/// What a sender stores about an acknowledged message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acknowledged {
    /// The addressee, and the stored columns as the rule that sends the message names them.
    pub atom: TextAtom,
    /// Whether only the key of the log is stored, and forever.
    pub is_by_key: bool,
}

/// Returns the receipt of each rule in [`RelationTable::rules`].
pub(crate) fn find_receipts(
    program: &Program,
    relations: &RelationTable,
    names: &UsedNames,
    mutation: Option<ReclaimMutation>,
) -> Vec<Receipt> {
    let finder = ReceiptFinder { program, relations, names, mutation };
    let whole: Vec<Receipt> =
        relations.clauses().map(|clause| finder.whole_receipt(clause)).collect();
    (0..whole.len())
        .map(|rule| finder.receipt_by_key(rule, &whole).unwrap_or_else(|| whole[rule].clone()))
        .collect()
}

/// Returns whether even a redundant message can change the runs of a program, because a timely
/// timer waits for it, or because it cannot arrive in a `must` step.
pub(crate) fn notices_traffic(program: &Program) -> bool {
    program.environment.timely || program.environment.inputs.iter().any(|rule| rule.is_fair)
}

struct ReceiptFinder<'a> {
    program: &'a Program,
    relations: &'a RelationTable,
    names: &'a UsedNames,
    mutation: Option<ReclaimMutation>,
}

impl ReceiptFinder<'_> {
    /// Returns a receipt that repeats the whole message.
    ///
    /// The rule must read only relations that grow, so that it sends its messages forever. Also,
    /// copies after the first must have no effect at the receiver.
    fn whole_receipt(&self, clause: &TextClause) -> Receipt {
        let sets_timer = self.relations.relation(&clause.head.relation).is_timer;
        let sends = clause.kind == RuleKind::Async && !sets_timer;
        if !sends || !clause.atoms().all(|atom| self.relations.grows(atom)) {
            return Receipt::Inapplicable;
        }
        if self.program.is_restricted() || notices_traffic(self.program) {
            return Receipt::Restricted;
        }

        let message = &clause.head;
        let Some(addressee) = &message.location else { return Receipt::SentForever };
        let columns: Vec<Column> =
            std::iter::once(addressee).chain(&message.columns).cloned().collect();

        let mut bound: BTreeSet<String> =
            clause.positive().flat_map(TextAtom::variables).cloned().collect();
        bound.extend(clause.named_location().iter().flat_map(Column::variables).cloned());
        let are_columns_bound = columns.iter().all(|column| column.is_bound(&bound));
        // The values that one step sends are joined, whereas acknowledged messages travel one by
        // one.
        let id = self.program.relation_named(&message.relation);
        let merges = id.is_some_and(|id| self.program.merges(id));
        if !are_columns_bound || merges || !self.is_remembered(&message.relation) {
            return Receipt::SentForever;
        }

        let atom = TextAtom::new(Auxiliary::Acked.name(&message.relation, self.names), columns);
        Receipt::Acknowledged(Acknowledged { atom, is_by_key: false })
    }

    /// Returns a receipt that identifies a message by the integer key of the log that it comes
    /// from, if that is possible and saves space.
    ///
    /// If rules besides `rule` need the entries of the log, an entry stays after it was
    /// acknowledged. Then a whole receipt would take as much space as the entry, whereas integers
    /// can be stored as ranges, forever.
    fn receipt_by_key(&self, rule: usize, whole: &[Receipt]) -> Option<Receipt> {
        let Receipt::Acknowledged(Acknowledged { atom, .. }) = &whole[rule] else { return None };
        let clause = &self.relations.rules[rule].clause;
        let message = &clause.head;
        let entries =
            clause.positive().filter(|atom| self.relations.relation(&atom.relation).is_memory);
        let entry = entries.exactly_one().ok()?;
        let log = self.relations.relation(&entry.relation);
        let key = log.key_columns(entry);

        let is_only_sender = self.relations.definitions(&message.relation).count() == 1;
        let sends_key =
            key.iter().all(|column| column.is_variable() && message.columns.contains(column));
        let sends_only_entry = message.variables().all(|name| entry.variables().contains(name));
        let key_identifies_message = is_only_sender && sends_key && sends_only_entry;
        if !key_identifies_message
            || !log.has_integer_key()
            || !self.is_needed_elsewhere(&entry.relation, rule, whole)
        {
            return None;
        }

        let addressee = atom.columns[0].clone();
        let atom = TextAtom::new(&atom.relation, std::iter::once(addressee).chain(key).collect());
        Some(Receipt::Acknowledged(Acknowledged { atom, is_by_key: true }))
    }

    /// Returns whether a rule other than `sending_rule` needs entries of a log to persist.
    fn is_needed_elsewhere(&self, log: &str, sending_rule: usize, receipts: &[Receipt]) -> bool {
        for (rule, clause) in self.relations.rules_besides_carrier(log) {
            if rule == sending_rule {
                continue;
            }
            for (position, literal) in clause.body.iter().enumerate() {
                if literal.positive().is_none_or(|atom| atom.relation != log) {
                    continue;
                }
                match find_uses(self.relations, clause, position, &receipts[rule], self.mutation) {
                    Ok(uses) if uses.is_empty() => {}
                    // The rule needs entries for a while (`Ok`) or forever (`Err`).
                    Ok(_) | Err(_) => return true,
                }
            }
        }
        false
    }

    /// Returns whether further copies of a message change nothing.
    fn is_remembered(&self, message: &str) -> bool {
        plant_bug!(self.mutation, ReclaimMutation::AcknowledgeForgotten, return true);
        let relation = self.relations.relation(message);
        if relation.is_memory {
            return true;
        }
        let mut readers = self.relations.clauses().filter(|clause| clause.reads(message));
        !relation.is_observed() && readers.all(|reader| self.stores_first_copy(reader, message))
    }

    /// Returns whether a rule stores what it derives from a message forever at the same node, and
    /// fires either on the first copy of the message or on none.
    fn stores_first_copy(&self, reader: &TextClause, message: &str) -> bool {
        let relations = self.relations;
        let (copies, joins): (Vec<_>, Vec<_>) =
            reader.positive().partition(|atom| atom.relation == message);
        let stores_head = reader.kind != RuleKind::Async
            && !reader.is_aggregated
            && relations.relation(&reader.head.relation).is_memory;
        // If the rest of the body is false for the first copy, it must stay false for later ones.
        let cannot_become_true = joins.iter().all(|atom| relations.is_constant(atom))
            && reader.negative().all(|atom| atom.relation != message && relations.grows(atom));
        stores_head && copies.len() == 1 && cannot_become_true
    }
}
