//! Finds out how long the rules that read a log need its entries.
//!
//! A **use** is a condition on an entry: as long as it holds, a rule may still derive something new
//! from the entry. It is the body of the rule without the literals that may become true later.
//! Leaving out a literal only keeps entries longer.
//!
//! These literals stay:
//!
//! - comparisons whose variables are bound, if they cannot fail with a runtime error,
//! - atoms of constant relations,
//! - `notin r(…)` if `r` only grows. Once it is false, it stays false, and the use ends.
//! - atoms of relations that are complete at some time, because of a `key` or a `seal`. Until then,
//!   the entry has another use, which waits for this time.

use crate::clause::{Atom, Clause, Column, Literal, When};
use crate::relations::Relations;
use dedalus::mutation::is_planted;
use std::collections::{BTreeMap, BTreeSet};

/// Why a relation keeps its facts. The derived order says which of several reasons is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// Users read it.
    Output,
    /// A property or the specification (`pre` and `post`) is about it, or reads it.
    Property,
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
    /// What would end a use can become false again.
    Transient,
    /// Another atom of a reading rule may still get facts.
    Join,
    /// Its facts come again, and remembering them takes as much space as keeping them.
    Returns,
}

/// A condition of the rewrite that tests switch off, to show that the checks notice it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutation {
    /// Joined relations count as complete from the start.
    Complete,
    /// A use may end with an atom that can become false again.
    Transient,
    /// Rules with aggregates do not need entries.
    Aggregated,
    /// Only the first rule that reads a log counts.
    OneReader,
    /// Messages are acknowledged even if the receiver does not remember them.
    Forgotten,
    /// A hidden entry need not be identified by the columns of the negated atom.
    Key,
    /// A log that has facts of its own may also refuse entries.
    Given,
    /// A fact that hides an entry goes as soon as the entry has come.
    Early,
    /// Logs take in again what they have lost.
    Returns,
    /// Uses do not count as rules that negate.
    Uses,
}

/// A condition under which an entry of a log is still needed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Use {
    /// The entry. It has no `_`, so that it can be the head of a rule.
    pub entry: Atom,
    /// The other literals.
    pub rest: Vec<Literal>,
    /// Whether the use ends because of a `seal`.
    pub is_sealed: bool,
}

impl Use {
    /// Returns the use with names for its variables that depend only on where they occur. A use
    /// with a comparison stays as it is.
    pub fn canonical(&self) -> Use {
        let is_text = |literal: &Literal| literal.can_fail() || matches!(literal, Literal::Test(_));
        if self.entry.is_computed() || self.rest.iter().any(is_text) {
            return self.clone();
        }
        let mut names: Vec<&String> = Vec::new();
        let atoms = self.rest.iter().flat_map(Literal::variables);
        for name in self.entry.variables().chain(atoms) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        let columns: Vec<Column> =
            (0..names.len()).map(|at| Column::Variable(format!("V{at}"))).collect();
        let mut names: BTreeMap<&String, &Column> = names.into_iter().zip(&columns).collect();
        let here = Column::variable("Here");
        names.extend(
            self.entry.location.iter().flat_map(Column::variables).map(|name| (name, &here)),
        );
        let place = |atom: &Atom| {
            atom.location.clone().filter(|place| matches!(place, Column::Constant(_)))
        };
        let renamed = |atom: &Atom| Atom { location: place(atom), ..atom.renamed(&names) };
        let rest = self.rest.iter().map(|literal| match literal {
            Literal::Holds(atom) => Literal::Holds(renamed(atom)),
            Literal::Fails(atom) => Literal::Fails(renamed(atom)),
            Literal::Test(_) => literal.clone(),
        });
        Use { entry: renamed(&self.entry), rest: rest.collect(), is_sealed: false }
    }
}

/// What a rule that sends messages adds to a use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Receipt {
    /// The rule sends no messages, or the relations that it reads are not all grow-only.
    None,
    /// This atom holds when the message has been acknowledged.
    Acknowledged(Atom),
    /// The message is sent forever, but a receiver does not remember it.
    Forgotten,
}

/// An atom that stays in a use.
struct Joined<'a> {
    atom: &'a Atom,
    /// Holds when no more facts match the atom. `None` if the atom is constant.
    complete: Option<Atom>,
}

impl Joined<'_> {
    fn binds(&self, names: &BTreeSet<&String>) -> bool {
        self.atom.variables().any(|name| names.contains(name))
    }
}

/// Returns the uses of the atom that is literal `at` of a rule. There are none if the rule needs
/// the entry only in the step in which it comes.
///
/// # Errors
/// Returns the reason if a use may never end.
pub fn uses(
    relations: &Relations,
    clause: &Clause,
    at: usize,
    receipt: &Receipt,
    mutation: Option<Mutation>,
) -> Result<Vec<Use>, Reason> {
    let Literal::Holds(atom) = &clause.body[at] else {
        unreachable!("internal error: a log is read in an atom")
    };
    if clause.is_aggregated || atom.exact {
        return if is_planted(mutation, Mutation::Aggregated) {
            Ok(Vec::new())
        } else {
            Err(Reason::Aggregated)
        };
    }
    let location = clause.here().filter(|here| **here != Column::Any).cloned();
    let entry = Atom { location, ..atom.without_gaps(&clause.names()) };
    let mut bound: BTreeSet<String> = entry.variables().cloned().collect();
    bound.extend(clause.here().into_iter().flat_map(Column::variables).cloned());
    let own = bound.clone();
    let others = clause.body.iter().enumerate().filter(|(other, _)| *other != at);
    let mut open: Vec<&Atom> = others
        .clone()
        .filter_map(|(_, one)| if let Literal::Holds(atom) = one { Some(atom) } else { None })
        .collect();
    let mut joined: Vec<Joined<'_>> = Vec::new();
    loop {
        let is_constant =
            |atom: &&Atom| relations.is_constant(atom) || is_planted(mutation, Mutation::Complete);
        let constant = open.iter().position(|atom| is_constant(atom) && !atom.is_computed());
        let next = constant.map(|index| (index, None)).or_else(|| {
            let complete = |atom: &&Atom| relations.completion(atom, &bound);
            open.iter().enumerate().find_map(|(index, atom)| Some((index, Some(complete(atom)?))))
        });
        let Some((index, complete)) = next else { break };
        let atom = open.remove(index);
        bound.extend(atom.variables().cloned());
        joined.push(Joined { atom, complete });
    }
    let mut ends: Vec<Literal> = Vec::new();
    let mut is_transient = false;
    let mut is_whole = open.is_empty();
    for (_, literal) in others.filter(|(_, one)| !matches!(one, Literal::Holds(_))) {
        let lasts = match literal {
            Literal::Fails(atom) => {
                relations.grows(atom) || is_planted(mutation, Mutation::Transient)
            }
            _ => true,
        };
        is_transient |= !lasts;
        // A literal that can fail may need the atoms that are left out.
        if lasts
            && !literal.can_fail()
            && literal.variables().iter().all(|&name| bound.contains(name))
        {
            ends.push(literal.clone());
        } else {
            is_whole = false;
        }
    }
    let is_remembered =
        clause.when != When::Async && relations.relation(&clause.head.relation).is_memory;
    let mut found = Vec::new();
    if !is_remembered || !is_whole {
        let extra = match receipt {
            Receipt::Acknowledged(atom) => Some(atom.clone()),
            _ => is_remembered.then(|| clause.head.clone()).filter(|head| !head.is_computed()),
        };
        let extra = extra.filter(|atom| atom.variables().all(|name| bound.contains(name)));
        ends.extend(extra.map(|atom| Literal::Fails(Atom { location: None, ..atom })));
        let is_end = |one: &Literal| matches!(one, Literal::Fails(atom) if !relations.is_constant_name(&atom.relation));
        if !ends.iter().any(is_end) {
            return Err(match receipt {
                Receipt::Forgotten => Reason::Channel,
                _ if is_transient => Reason::Transient,
                _ => Reason::Join,
            });
        }
        drop_unneeded(&mut joined, &ends, &own);
        let rest =
            joined.iter().map(|one| Literal::Holds(one.atom.clone())).chain(ends.iter().cloned());
        found.push(Use { entry: entry.clone(), rest: rest.collect(), is_sealed: false });
    }
    for index in 0..joined.len() {
        let Some(complete) = joined[index].complete.clone() else { continue };
        if complete.relation == entry.relation && complete.columns == atom.columns {
            // The entry itself says that the other relation is complete.
            continue;
        }
        let is_sealed = complete.relation != joined[index].atom.relation;
        found.push(Use {
            entry: entry.clone(),
            rest: waits(&joined[..index], &ends, complete, &own),
            is_sealed,
        });
    }
    Ok(found)
}

/// Removes atoms that only say that some fact exists. Without them, the use ends later, and needs
/// no other use that waits until they are complete.
fn drop_unneeded(joined: &mut Vec<Joined<'_>>, ends: &[Literal], own: &BTreeSet<String>) {
    for index in (0..joined.len()).rev() {
        let before = joined[..index]
            .iter()
            .flat_map(|one| one.atom.variables())
            .chain(own)
            .collect::<BTreeSet<_>>();
        let after = joined[index + 1..].iter().flat_map(|one| one.atom.variables());
        let read: BTreeSet<&String> =
            ends.iter().flat_map(Literal::variables).chain(after).collect();
        let new: BTreeSet<&String> =
            joined[index].atom.variables().filter(|name| !before.contains(name)).collect();
        if joined[index].complete.is_some() && new.is_disjoint(&read) {
            joined.remove(index);
        }
    }
}

/// Returns the condition under which an entry waits until another relation is complete. `before`
/// are the atoms that bind the columns of `complete`.
fn waits(
    before: &[Joined<'_>],
    ends: &[Literal],
    complete: Atom,
    own: &BTreeSet<String>,
) -> Vec<Literal> {
    let mut needed: BTreeSet<&String> =
        complete.variables().filter(|name| !own.contains(*name)).collect();
    let mut atoms: Vec<&Atom> = Vec::new();
    for one in before.iter().rev() {
        if one.complete.is_none() || one.binds(&needed) {
            needed.extend(one.atom.variables().filter(|name| !own.contains(*name)));
            atoms.insert(0, one.atom);
        }
    }
    let bound: BTreeSet<&String> =
        atoms.iter().flat_map(|atom| atom.variables()).chain(own).collect();
    let ends = ends.iter().filter(|end| end.variables().iter().all(|name| bound.contains(name)));
    let atoms = atoms.iter().map(|&atom| Literal::Holds(atom.clone()));
    atoms.chain(ends.cloned()).chain([Literal::Fails(complete.clone())]).collect()
}
