//! Selects the logs that can lose entries.
//!
//! All logs are candidates at first. If a condition fails for a candidate, it keeps its facts, and
//! the others are examined again, because the conditions depend on each other.

use crate::clause::{Atom, Clause, Column, Literal, When};
use crate::relations::{Placed, Relations};
use crate::uses::{Mutation, Reason, Receipt, Use, uses};
use dedalus::mutation::is_planted;
use dedalus::program::Program;
use std::collections::{BTreeMap, BTreeSet};

/// The relations that a rewritten program adds to a relation of the program. The names are not used
/// otherwise.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// The entries that a rule may still need.
    Needed,
    /// The identifiers of the entries that were here.
    Seen,
    /// A message with its sender.
    From,
    /// An acknowledgement on its way.
    Ack,
    /// The messages that were acknowledged.
    Acked,
}

impl Part {
    /// Returns the end of the name.
    pub fn suffix(self) -> &'static str {
        match self {
            Part::Needed => "needed",
            Part::Seen => "seen",
            Part::From => "from",
            Part::Ack => "ack",
            Part::Acked => "acked",
        }
    }
}

/// What is stored of an acknowledged message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acknowledged {
    /// The addressee, and the stored columns as the rule that sends the message names them.
    pub atom: Atom,
    /// Whether only the key of the log is stored, and forever.
    pub is_by_key: bool,
}

/// Which logs lose entries, and when.
#[derive(Debug, Clone, Default)]
pub struct Plan {
    /// The logs that lose entries, with the conditions under which an entry stays.
    pub freed: BTreeMap<String, Vec<Use>>,
    /// The logs among them that must not take in again what they have lost.
    pub guarded: BTreeSet<String>,
    /// The rules that send messages until these are acknowledged, as indexes into
    /// [`Relations::rules`]. The atom holds when a message has been acknowledged.
    pub acknowledged: BTreeMap<usize, Acknowledged>,
    /// The relations that keep their facts, and why.
    pub kept: BTreeMap<String, Reason>,
}

/// Selects logs. `name` returns the name of a relation that belongs to another one.
pub struct Selection<'a> {
    relations: &'a Relations,
    receipts: Vec<Receipt>,
    by_key: BTreeSet<usize>,
    is_restricted: bool,
    mutation: Option<Mutation>,
    name: &'a dyn Fn(&str, Part) -> String,
}

impl<'a> Selection<'a> {
    /// Prepares the selection for a program.
    pub fn new(
        program: &Program,
        relations: &'a Relations,
        mutation: Option<Mutation>,
        name: &'a dyn Fn(&str, Part) -> String,
    ) -> Self {
        let mut selection = Selection {
            relations,
            receipts: Vec::new(),
            by_key: BTreeSet::new(),
            is_restricted: program.is_restricted(),
            mutation,
            name,
        };
        let receipts = relations.rules.iter().map(|rule| selection.receipt(program, &rule.clause));
        selection.receipts = receipts.collect();
        let by_key = (0..relations.rules.len())
            .filter_map(|rule| Some((rule, selection.receipt_by_key(rule)?)));
        for (rule, atom) in by_key.collect::<Vec<_>>() {
            selection.receipts[rule] = Receipt::Acknowledged(atom);
            selection.by_key.insert(rule);
        }
        selection
    }

    /// Returns the largest plan.
    pub fn plan(&self) -> Plan {
        let mut plan = Plan::default();
        let mut candidates = BTreeSet::new();
        for (name, relation) in &self.relations.all {
            let reason = match relation {
                relation if relation.carrier.is_none() || !self.is_filled(name) => continue,
                relation if relation.is_output => Reason::Output,
                relation if relation.is_observed => Reason::Property,
                relation if relation.is_static => Reason::Static,
                relation if !relation.is_memory => Reason::OwnRule,
                _ => {
                    candidates.insert(name.clone());
                    continue;
                }
            };
            plan.kept.insert(name.clone(), reason);
        }
        loop {
            let mut found = BTreeMap::new();
            let mut refused = BTreeMap::new();
            for name in &candidates {
                match self.own_uses(name, &candidates) {
                    Ok(uses) => drop(found.insert(name.clone(), uses)),
                    Err(reason) => drop(refused.insert(name.clone(), reason)),
                }
            }
            if refused.is_empty() {
                match self.add_tombstones(&candidates, &mut found) {
                    Ok(guarded) => {
                        plan.guarded = guarded;
                        plan.freed = found;
                        break;
                    }
                    Err((name, reason)) => drop(refused.insert(name, reason)),
                }
            }
            candidates.retain(|name| !refused.contains_key(name));
            plan.kept.extend(refused);
        }
        let is_freed = |atom: &Atom| plan.freed.contains_key(&atom.relation);
        plan.acknowledged = (self.receipts.iter().enumerate())
            .filter(|(rule, _)| self.relations.rules[*rule].clause.positive().any(is_freed))
            .filter_map(|(rule, receipt)| match receipt {
                Receipt::Acknowledged(atom) => Some((
                    rule,
                    Acknowledged { atom: atom.clone(), is_by_key: self.by_key.contains(&rule) },
                )),
                _ => None,
            })
            .collect();
        plan.guarded
            .extend(candidates.iter().filter(|name| self.is_refilled(name, &candidates)).cloned());
        plan
    }

    /// Returns whether a relation can have facts.
    fn is_filled(&self, name: &str) -> bool {
        let relation = self.relations.relation(name);
        let mut rules = self.relations.rules.iter().enumerate();
        relation.is_event
            || relation.is_static
            || rules.any(|(index, rule)| {
                rule.clause.head.relation == name && relation.carrier != Some(index)
            })
    }

    /// Returns the uses of a log by the rules of the program.
    fn own_uses(&self, log: &str, candidates: &BTreeSet<String>) -> Result<Vec<Use>, Reason> {
        let mut all: Vec<Use> = Vec::new();
        let mut reason: Option<Reason> = None;
        let carrier = self.relations.relation(log).carrier;
        for (index, Placed { clause, .. }) in self.relations.rules.iter().enumerate() {
            if carrier == Some(index) {
                continue;
            }
            for (at, literal) in clause.body.iter().enumerate() {
                let found = match literal {
                    Literal::Holds(atom) if atom.relation == log => {
                        uses(self.relations, clause, at, &self.receipts[index], self.mutation)
                    }
                    Literal::Fails(atom) if atom.relation == log => {
                        let positive: Vec<&Atom> = clause.positive().collect();
                        self.tombstone(atom, &positive, candidates).ok_or(Reason::Negated)
                    }
                    _ => continue,
                };
                match found {
                    Ok(_) if is_planted(self.mutation, Mutation::OneReader) && !all.is_empty() => {}
                    Ok(uses) => uses.into_iter().for_each(|one| add(&mut all, one)),
                    Err(new) => reason = Some(reason.map_or(new, |old| old.min(new))),
                }
            }
        }
        let returns = self.is_refilled(log, candidates) && !self.can_refuse(log);
        let reason = reason.or(returns.then_some(Reason::Returns));
        reason.map_or(Ok(all), Err)
    }

    /// Returns how long a fact is needed under a negation: until the entry that it hides is gone,
    /// and cannot come again. `positive` are the atoms of the same body. Returns `None` if no atom
    /// among them is such an entry.
    fn tombstone(
        &self,
        hidden: &Atom,
        positive: &[&Atom],
        candidates: &BTreeSet<String>,
    ) -> Option<Vec<Use>> {
        let partner = positive.iter().find(|entry| self.hides(hidden, entry, candidates))?;
        let relation = self.relations.relation(&partner.relation);
        let key = relation.key();
        let entry = hidden.without_gaps(&BTreeSet::new());
        let column =
            |at: usize| if key.contains(&at) { partner.columns[at].clone() } else { Column::Any };
        let here = Atom { location: None, ..partner.named(&partner.relation) };
        let here = Atom { columns: (0..relation.arity).map(column).collect(), ..here };
        let seen = key.iter().map(|&at| partner.columns[at].clone()).collect();
        let seen = Atom::here((self.name)(&partner.relation, Part::Seen), seen);
        let of = |rest| Use { entry: entry.clone(), rest: vec![rest], is_sealed: false };
        let is_early = is_planted(self.mutation, Mutation::Early);
        Some(
            std::iter::once(Literal::Fails(seen))
                .chain((!is_early).then_some(Literal::Holds(here)))
                .map(of)
                .collect(),
        )
    }

    /// Returns whether a log can refuse entries that it has lost: it remembers less than the
    /// entries, and each rule that fills it knows the identifier.
    fn can_refuse(&self, log: &str) -> bool {
        let mut clauses = self.relations.rules.iter().map(|rule| &rule.clause);
        self.relations.relation(log).has_small_key()
            && !clauses.any(|clause| {
                // Messages to the log get another name, which a declaration of their order does not
                // have.
                clause.head.relation == log
                    && (clause.is_aggregated || self.is_restricted && clause.when == When::Async)
            })
    }

    /// Returns whether each fact that matches `hidden` belongs to one entry of a log, and this log
    /// can refuse entries.
    fn hides(&self, hidden: &Atom, entry: &Atom, candidates: &BTreeSet<String>) -> bool {
        let relation = self.relations.relation(&entry.relation);
        let names: BTreeSet<&String> = entry.variables().collect();
        let is_hidden = |column: &Column| {
            matches!(column, Column::Variable(_)) && hidden.columns.contains(column)
        };
        candidates.contains(&entry.relation)
            && (!relation.is_event || is_planted(self.mutation, Mutation::Given))
            && self.can_refuse(&entry.relation)
            && relation.key().iter().all(|&at| is_hidden(&entry.columns[at]))
            && hidden.columns.iter().all(|column| match column {
                Column::Variable(name) => names.contains(name),
                Column::Any | Column::Constant(_) => true,
                Column::Computed(..) => false,
            })
    }

    /// Adds the uses of facts that other uses negate. Returns the logs that must refuse entries
    /// because of negations, or a log that keeps its facts because of a use.
    fn add_tombstones(
        &self,
        candidates: &BTreeSet<String>,
        found: &mut BTreeMap<String, Vec<Use>>,
    ) -> Result<BTreeSet<String>, (String, Reason)> {
        let mut added: Vec<(String, Vec<Use>)> = Vec::new();
        for one in found.values().flatten() {
            let positive: Vec<&Atom> =
                std::iter::once(&one.entry).chain(one.rest.iter().filter_map(held)).collect();
            for literal in &one.rest {
                let Literal::Fails(atom) = literal else { continue };
                if !candidates.contains(&atom.relation) || is_planted(self.mutation, Mutation::Uses)
                {
                    continue;
                }
                let reason = if one.is_sealed { Reason::Seal } else { Reason::Negated };
                let uses = self
                    .tombstone(atom, &positive, candidates)
                    .ok_or((atom.relation.clone(), reason))?;
                added.push((atom.relation.clone(), uses));
            }
        }
        for (name, uses) in added {
            let all = found.entry(name).or_default();
            uses.into_iter().for_each(|one| add(all, one));
        }
        let is_read = |name: &String| {
            let seen = (self.name)(name, Part::Seen);
            let reads = |literal: &Literal| matches!(literal, Literal::Fails(atom) if atom.relation == seen);
            found.values().flatten().any(|one| one.rest.iter().any(reads))
        };
        Ok(candidates.iter().filter(|name| is_read(name)).cloned().collect())
    }

    /// Returns whether a log would take in again and again what it has lost: through messages that
    /// it causes itself, or by a rule that reads only what stays or is sent forever.
    fn is_refilled(&self, log: &str, candidates: &BTreeSet<String>) -> bool {
        let carrier = self.relations.relation(log).carrier;
        let lasting = self.lasting(candidates);
        let is_filled_forever = |(index, rule): (usize, &Placed)| {
            let clause = &rule.clause;
            clause.head.relation == log
                && carrier != Some(index)
                && clause.positive().all(|atom| lasting.contains(&atom.relation))
                && clause
                    .negative()
                    .all(|atom| self.relations.is_constant(atom) || !self.relations.grows(atom))
        };
        self.relations.rules.iter().enumerate().any(is_filled_forever) || self.causes_itself(log)
    }

    /// Returns the relations whose facts hold forever or arrive forever, although the candidates
    /// lose facts.
    fn lasting(&self, candidates: &BTreeSet<String>) -> BTreeSet<String> {
        let base = self.relations.all.iter().filter(|(name, relation)| {
            relation.is_constant
                || (relation.carrier.is_some()
                    && relation.is_growing
                    && !candidates.contains(*name))
        });
        let mut lasting: BTreeSet<String> = base.map(|(name, _)| name.clone()).collect();
        loop {
            let before = lasting.len();
            for Placed { clause, .. } in &self.relations.rules {
                let head = &clause.head.relation;
                let is_forever =
                    clause.when == When::Async || self.relations.relation(head).is_growing;
                if !candidates.contains(head)
                    && is_forever
                    && clause.positive().all(|atom| lasting.contains(&atom.relation))
                {
                    lasting.insert(head.clone());
                }
            }
            if lasting.len() == before {
                return lasting;
            }
        }
    }

    fn causes_itself(&self, log: &str) -> bool {
        let mut seen = BTreeSet::from([(log, false)]);
        let mut open = vec![(log, false)];
        while let Some((relation, was_sent)) = open.pop() {
            for Placed { clause, .. } in &self.relations.rules {
                if clause.positive().any(|atom| atom.relation == relation) {
                    let next =
                        (clause.head.relation.as_str(), was_sent || clause.when == When::Async);
                    if next == (log, true) {
                        return true;
                    }
                    if seen.insert(next) {
                        open.push(next);
                    }
                }
            }
        }
        false
    }

    /// Returns how the messages of an async rule can be acknowledged.
    ///
    /// The rule must read only relations that grow, so that it sends its messages forever. And each
    /// receiver must do with the first copy what it does with the others.
    fn receipt(&self, program: &Program, clause: &Clause) -> Receipt {
        let grows = |atom: &Atom| self.relations.grows(atom);
        if clause.when != When::Async
            || !clause.positive().all(grows)
            || !clause.negative().all(grows)
        {
            return Receipt::None;
        }
        let bound: BTreeSet<&String> = (clause.positive().flat_map(Atom::variables))
            .chain(clause.here().into_iter().flat_map(Column::variables))
            .collect();
        let Some(to) = &clause.head.location else { return Receipt::Forgotten };
        let is_plain = |column: &Column| match column {
            Column::Variable(name) => bound.contains(name),
            Column::Constant(_) => true,
            Column::Any | Column::Computed(..) => false,
        };
        let is_plain = is_plain(to) && clause.head.columns.iter().all(is_plain);
        if !is_plain || program.is_restricted() || !self.is_remembered(&clause.head.relation) {
            return Receipt::Forgotten;
        }
        let columns = std::iter::once(to).chain(&clause.head.columns).cloned().collect();
        Receipt::Acknowledged(Atom::here((self.name)(&clause.head.relation, Part::Acked), columns))
    }

    /// Returns an atom that identifies an acknowledged message by the integer key of the log that
    /// it comes from. Returns `None` if the whole message is stored.
    ///
    /// If rules besides `rule` need the entries of the log, an entry stays after it was
    /// acknowledged. Then the acknowledgement would take as much space as the entry. The integers
    /// are stored as ranges, forever.
    fn receipt_by_key(&self, rule: usize) -> Option<Atom> {
        let Receipt::Acknowledged(whole) = &self.receipts[rule] else { return None };
        let clause = &self.relations.rules[rule].clause;
        let mut logs =
            clause.positive().filter(|atom| self.relations.relation(&atom.relation).is_memory);
        let (entry, None) = (logs.next()?, logs.next()) else { return None };
        let relation = self.relations.relation(&entry.relation);
        let key = relation.key();
        let names: BTreeSet<&String> = entry.variables().collect();
        let is_sent = |at: &usize| {
            matches!(entry.columns[*at], Column::Variable(_))
                && clause.head.columns.contains(&entry.columns[*at])
        };
        let clauses = || self.relations.rules.iter().map(|rule| &rule.clause).enumerate();
        let is_only =
            clauses().filter(|(_, one)| one.head.relation == clause.head.relation).count() == 1;
        let is_needed = |(index, other): (usize, &Clause)| {
            index != rule
                && relation.carrier != Some(index)
                && other.body.iter().enumerate().any(|(at, literal)| {
                    held(literal).is_some_and(|atom| atom.relation == entry.relation)
                        && uses(self.relations, other, at, &self.receipts[index], self.mutation)
                            .map_or(true, |uses| !uses.is_empty())
                })
        };
        let is_identified = is_only
            && relation.integers[*key.last()?]
            && key.iter().all(is_sent)
            && clause
                .head
                .columns
                .iter()
                .flat_map(Column::variables)
                .all(|name| names.contains(name));
        (is_identified && clauses().any(is_needed)).then(|| {
            let to = whole.columns[..1].iter().cloned();
            let columns = to.chain(key.iter().map(|&at| entry.columns[at].clone())).collect();
            Atom::here(whole.relation.clone(), columns)
        })
    }

    /// Returns whether further copies of a message change nothing. Either its relation is a memory,
    /// or each rule that reads it derives a memory at the same node, and does so upon the first
    /// copy or never.
    fn is_remembered(&self, message: &str) -> bool {
        let relation = self.relations.relation(message);
        let reads = |atom: &Atom| atom.relation == message;
        let remembers = |clause: &Clause| {
            let others = || clause.positive().filter(|atom| !reads(atom));
            clause.when != When::Async
                && !clause.is_aggregated
                && self.relations.relation(&clause.head.relation).is_memory
                && clause.positive().count() == others().count() + 1
                && others().all(|atom| self.relations.is_constant(atom))
                && clause.negative().all(|atom| !reads(atom) && self.relations.grows(atom))
        };
        let clauses = self.relations.rules.iter().map(|rule| &rule.clause);
        let mut readers =
            clauses.filter(|clause| clause.positive().chain(clause.negative()).any(reads));
        relation.is_memory
            || is_planted(self.mutation, Mutation::Forgotten)
            || (!relation.is_observed && readers.all(remembers))
    }
}

fn held(literal: &Literal) -> Option<&Atom> {
    if let Literal::Holds(atom) = literal { Some(atom) } else { None }
}

/// Adds a use, unless there is one that differs only in the names of its variables.
fn add(all: &mut Vec<Use>, one: Use) {
    if !all.iter().any(|known| known.canonical() == one.canonical()) {
        all.push(one);
    }
}
