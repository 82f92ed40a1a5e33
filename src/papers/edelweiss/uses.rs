//! Finds out how long the rules that read a log need its entries.
//!
//! A *log* is a persisted relation that no user or property reads, and its facts are *entries*. A
//! **use** is a condition on an entry: as long as it holds, a rule may still derive something new
//! from the entry. It is the body of the rule without the literals that may become true later.
//! Leaving out a literal only keeps entries longer.
//!
//! These literals stay:
//!
//! - comparisons whose variables are bound, if they cannot fail with a runtime error,
//! - atoms of constant relations,
//! - `notin r(…)` if `r` only grows. Once it is false, it stays false, and the use ends.
//! - atoms of relations that are complete at some time, because of a `key` or a `seal`. Until then,
//!   a separate use keeps the entry. The atom that signals this time is the *completion*.
//!
//! For example, take `show(X) :- post(X), online(), notin deleted(X)`, where `deleted` only grows
//! and `online` is a message. The use of `post(X)` is `notin deleted(X)`. If nodes `a` and `b` both
//! have `post(1)` and only `a` has `deleted(1)`, then `a` drops the post and `b` keeps it. This
//! generalizes the *positive difference reclamation* (DR+) of the [paper](crate).

use crate::clause::{Column, TextAtom, TextClause, TextLiteral};
use crate::receipts::Receipt;
use crate::relations::RelationTable;
use dedalus::plant_bug;
use dedalus::program::RuleKind;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// Why a relation keeps its facts. The derived order says which of several reasons is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RetentionReason {
    /// Users read it.
    Output,
    /// A property or the specification (`pre` and `post`) is about it, or reads it.
    Property,
    /// It is an input or a timer, or a `may`, `must` or `delete` rule reads it.
    Guard,
    /// It survives restarts.
    Durable,
    /// It has facts without `@`, which hold in every step.
    Static,
    /// A rule other than plain persistence carries its facts on.
    OwnRule,
    /// It says when another relation is complete.
    Seal,
    /// A rule aggregates over it.
    Aggregated,
    /// A rule negates it, and may read facts that are not there yet.
    Negated,
    /// It is sent forever, and a receiver does not remember it.
    Channel,
    /// It is sent forever, and the program could notice acknowledgements.
    Restricted,
    /// What would end a use can become false again.
    Transient,
    /// Another atom of a reading rule may still get facts.
    Join,
    /// Its facts come again, and remembering them takes as much space as keeping them.
    Returns,
}

/// A condition of the rewrite that tests switch off, to show that the checks notice it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReclaimMutation {
    /// Joined relations count as complete from the start.
    JoinsAreComplete,
    /// A use may end with an atom that can become false again.
    Transient,
    /// Rules with aggregates do not need entries.
    Aggregated,
    /// Only the first rule that reads a log counts.
    OneReader,
    /// Messages are acknowledged even if the receiver does not remember them.
    AcknowledgeForgotten,
    /// A hidden entry need not be identified by the columns of the negated atom.
    IgnoreKeys,
    /// A log that has facts of its own may also refuse entries.
    RefuseGivenFacts,
    /// A fact that hides an entry goes as soon as the entry has come.
    DropTombstonesEarly,
    /// Logs take in again what they have lost.
    Returns,
    /// Uses do not count as rules that negate.
    IgnoreNegationInUses,
}

/// A condition under which an entry of a log is still needed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EntryUse {
    /// The entry. It has no `_`, so that it can be the head of a rule.
    pub entry: TextAtom,
    /// The entry is needed while these literals hold.
    pub condition: Vec<TextLiteral>,
    /// Whether the use ends because of a `seal`.
    pub is_sealed: bool,
}

impl EntryUse {
    /// Returns the use with names for its variables that depend only on where they occur. A use
    /// with a comparison stays as it is.
    pub fn canonical(&self) -> EntryUse {
        let is_opaque =
            |literal: &TextLiteral| literal.can_fail() || matches!(literal, TextLiteral::Filter(_));
        if self.entry.is_computed() || self.condition.iter().any(is_opaque) {
            return self.clone();
        }

        let in_condition = self.condition.iter().flat_map(TextLiteral::variables);
        let variables: Vec<&String> = self.entry.variables().chain(in_condition).unique().collect();
        let numbered: Vec<Column> =
            (0..variables.len()).map(|index| Column::Variable(format!("V{index}"))).collect();
        let here = Column::variable("Here");
        let mut renaming: BTreeMap<&String, &Column> =
            variables.into_iter().zip(&numbered).collect();
        for name in self.entry.location.iter().flat_map(Column::variables) {
            renaming.insert(name, &here);
        }

        let rename = |atom: &TextAtom| {
            let fixed_node =
                atom.location.clone().filter(|location| matches!(location, Column::Constant(_)));
            atom.renamed(&renaming).with_location(fixed_node)
        };
        let condition = self.condition.iter().map(|literal| match literal {
            TextLiteral::Positive(atom) => TextLiteral::Positive(rename(atom)),
            TextLiteral::Negative(atom) => TextLiteral::Negative(rename(atom)),
            TextLiteral::Filter(_) => literal.clone(),
        });
        EntryUse { entry: rename(&self.entry), condition: condition.collect(), is_sealed: false }
    }

    /// Returns the negated atoms of the condition.
    pub fn negative(&self) -> impl Iterator<Item = &TextAtom> {
        self.condition.iter().filter_map(TextLiteral::negative)
    }
}

/// Returns the uses of the positive atom at `position` in the body of a rule. There are none if the
/// rule needs the entry only in the step in which it arrives.
///
/// # Errors
/// Returns the reason if a use may never end.
pub(crate) fn find_uses(
    relations: &RelationTable,
    clause: &TextClause,
    position: usize,
    receipt: &Receipt,
    mutation: Option<ReclaimMutation>,
) -> Result<Vec<EntryUse>, RetentionReason> {
    let TextLiteral::Positive(atom) = &clause.body[position] else {
        unreachable!("internal error: a log is read in an atom")
    };
    if clause.is_aggregated || atom.exact {
        plant_bug!(mutation, ReclaimMutation::Aggregated, return Ok(Vec::new()));
        return Err(RetentionReason::Aggregated);
    }

    let entry =
        atom.with_named_columns(&clause.all_variables()).with_location(clause.named_location());
    let mut body = StableBody::new(relations, &entry, mutation);
    body.add_joins(clause, position);
    body.add_filters(clause);

    // If the head is stored at this node and no literal of the body was left out, the rule has done
    // its work as soon as its joins are complete. Otherwise, a negated atom has to end the use.
    let mut uses = Vec::new();
    let stores_head =
        clause.kind != RuleKind::Async && relations.relation(&clause.head.relation).is_memory;
    let is_done_after_joins = stores_head && !body.omits_literals;
    if !is_done_after_joins {
        if let Receipt::Acknowledged(acknowledged) = receipt {
            body.end_with(&acknowledged.atom);
        } else if stores_head && !clause.head.is_computed() {
            body.end_with(&clause.head);
        }
        if !body.can_end() {
            return Err(match receipt {
                Receipt::SentForever => RetentionReason::Channel,
                Receipt::Restricted => RetentionReason::Restricted,
                _ if body.omits_transient_negation => RetentionReason::Transient,
                _ => RetentionReason::Join,
            });
        }
        body.drop_existential_joins();
        uses.push(EntryUse { entry: entry.clone(), condition: body.literals(), is_sealed: false });
    }

    // The entry is also needed while a join may get more matches.
    for (index, join) in body.joins.iter().enumerate() {
        let Some(completion) = &join.completion else { continue };
        if completion.relation == entry.relation && completion.columns == atom.columns {
            // The entry itself says that the other relation is complete.
            continue;
        }
        uses.push(EntryUse {
            entry: entry.clone(),
            condition: body.waiting_condition(index, completion),
            is_sealed: completion.relation != join.atom.relation,
        });
    }
    Ok(uses)
}

/// A positive atom that stays in a use.
struct Join<'a> {
    atom: &'a TextAtom,
    /// Holds when no more facts can match the atom. `None` if the atom is constant.
    completion: Option<TextAtom>,
}

impl Join<'_> {
    fn is_constant(&self) -> bool {
        self.completion.is_none()
    }
}

/// The literals of a rule that stay in the uses of an entry. Once the joins are complete, none of
/// them can change from false to true.
struct StableBody<'a> {
    relations: &'a RelationTable,
    mutation: Option<ReclaimMutation>,
    /// The variables of the entry and its location.
    entry_variables: BTreeSet<String>,
    /// The `entry_variables`, and the variables of all joins that were added.
    bound: BTreeSet<String>,
    /// The positive atoms. The completion of each depends only on the entry and on earlier joins.
    joins: Vec<Join<'a>>,
    /// The comparisons and negated atoms.
    filters: Vec<TextLiteral>,
    /// Whether some literal of the rule was left out.
    omits_literals: bool,
    /// Whether a negated atom was left out because its relation can lose facts.
    omits_transient_negation: bool,
}

impl<'a> StableBody<'a> {
    fn new(
        relations: &'a RelationTable,
        entry: &TextAtom,
        mutation: Option<ReclaimMutation>,
    ) -> Self {
        let entry_variables: BTreeSet<String> = entry.all_variables().cloned().collect();
        StableBody {
            relations,
            mutation,
            bound: entry_variables.clone(),
            entry_variables,
            joins: Vec::new(),
            filters: Vec::new(),
            omits_literals: false,
            omits_transient_negation: false,
        }
    }

    fn add_joins(&mut self, clause: &'a TextClause, entry_position: usize) {
        let others = clause.body[..entry_position].iter().chain(&clause.body[entry_position + 1..]);
        let mut remaining: Vec<&TextAtom> = others.filter_map(TextLiteral::positive).collect();
        while let Some(join) = self.take_join(&mut remaining) {
            self.bound.extend(join.atom.variables().cloned());
            self.joins.push(join);
        }
        if !remaining.is_empty() {
            self.omits_literals = true;
        }
    }

    /// Removes the first constant atom, or else the first one that has a completion.
    fn take_join(&self, remaining: &mut Vec<&'a TextAtom>) -> Option<Join<'a>> {
        for (index, atom) in remaining.iter().enumerate() {
            let is_constant = self.relations.is_constant(atom);
            plant_bug!(self.mutation, ReclaimMutation::JoinsAreComplete, is_constant = true);
            if is_constant && !atom.is_computed() {
                return Some(Join { atom: remaining.remove(index), completion: None });
            }
        }
        for (index, atom) in remaining.iter().enumerate() {
            let completion = self.relations.completion(atom, &self.bound);
            if completion.is_some() {
                return Some(Join { atom: remaining.remove(index), completion });
            }
        }
        None
    }

    fn add_filters(&mut self, clause: &TextClause) {
        for literal in &clause.body {
            let stays_false = match literal {
                TextLiteral::Positive(_) => continue,
                TextLiteral::Negative(atom) => self.relations.grows(atom),
                TextLiteral::Filter(_) => true,
            };
            plant_bug!(self.mutation, ReclaimMutation::Transient, stays_false = true);
            if !stays_false {
                self.omits_transient_negation = true;
            }

            // A runtime error in the literal may be prevented by an atom that was left out.
            let is_bound = literal.variables().iter().all(|&name| self.bound.contains(name));
            if stays_false && is_bound && !literal.can_fail() {
                self.filters.push(literal.clone());
            } else {
                self.omits_literals = true;
            }
        }
    }

    /// Adds `notin atom` if its variables are bound, so that the use ends when the atom holds.
    fn end_with(&mut self, atom: &TextAtom) {
        if atom.variables().all(|name| self.bound.contains(name)) {
            self.filters.push(TextLiteral::Negative(atom.clone().with_location(None)));
        }
    }

    /// Returns whether a filter can change from true to false.
    fn can_end(&self) -> bool {
        let mut negated = self.filters.iter().filter_map(TextLiteral::negative);
        negated.any(|atom| !self.relations.is_constant_relation(&atom.relation))
    }

    /// Removes joins that only say that some fact exists. Without them, the use ends later, and
    /// needs no other use that waits until they are complete.
    fn drop_existential_joins(&mut self) {
        // Go backward, because removing a join can make the earlier ones that it reads unnecessary.
        for index in (0..self.joins.len()).rev() {
            let earlier = self.joins[..index].iter().flat_map(|join| join.atom.variables());
            let bound_earlier: BTreeSet<&String> = earlier.chain(&self.entry_variables).collect();
            let later = self.joins[index + 1..].iter().flat_map(|join| join.atom.variables());
            let read_later: BTreeSet<&String> =
                later.chain(self.filters.iter().flat_map(TextLiteral::variables)).collect();

            let join = &self.joins[index];
            let binds_for_others = join
                .atom
                .variables()
                .any(|name| !bound_earlier.contains(name) && read_later.contains(name));
            if !join.is_constant() && !binds_for_others {
                self.joins.remove(index);
            }
        }
    }

    fn literals(&self) -> Vec<TextLiteral> {
        let joins = self.joins.iter().map(|join| TextLiteral::Positive(join.atom.clone()));
        joins.chain(self.filters.iter().cloned()).collect()
    }

    /// Returns the condition under which the entry waits for the `completion` of the join `index`.
    fn waiting_condition(&self, index: usize, completion: &TextAtom) -> Vec<TextLiteral> {
        // Of the earlier joins, take the constant ones and those that bind a needed variable.
        let is_unbound = |name: &&String| !self.entry_variables.contains(*name);
        let mut needed: BTreeSet<&String> = completion.variables().filter(is_unbound).collect();
        let mut condition = Vec::new();
        for join in self.joins[..index].iter().rev() {
            if join.is_constant() || join.atom.variables().any(|name| needed.contains(name)) {
                needed.extend(join.atom.variables().filter(is_unbound));
                condition.insert(0, TextLiteral::Positive(join.atom.clone()));
            }
        }

        let mut bound = self.entry_variables.clone();
        bound.extend(condition.iter().flat_map(TextLiteral::variables).cloned());
        for filter in &self.filters {
            if filter.variables().iter().all(|&name| bound.contains(name)) {
                condition.push(filter.clone());
            }
        }
        condition.push(TextLiteral::Negative(completion.clone()));
        condition
    }
}
