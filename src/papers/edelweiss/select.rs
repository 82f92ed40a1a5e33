//! Selects the logs that can lose entries.
//!
//! A *log* is a persisted relation that no user or property reads, and its facts are *entries*. A
//! *use* is a condition under which a rule may still need an entry. All logs are candidates at
//! first. If a condition fails for a candidate, it keeps its facts, and the others are examined
//! again, because the conditions depend on each other.
//!
//! A log that a rule negates holds *tombstones*, which the [paper](crate) frees by *negative
//! difference reclamation* (DR−). For example, `a` sends `post(1)` and `deleted(1)` to `b`, which
//! has the rule `show(X) :- post(X), notin deleted(X)`. Node `b` drops the tombstone `deleted(1)`
//! only after `post(1)` has come and gone. It remembers `post_seen(1)`, and *refuses* late copies.

use crate::clause::{TextAtom, TextClause, TextLiteral};
use crate::receipts::{Acknowledged, Receipt, find_receipts};
use crate::relations::RelationTable;
use crate::uses::{EntryUse, ReclaimMutation, RetentionReason, find_uses};
use dedalus::plant_bug;
use dedalus::program::{Program, RuleKind};
use itertools::Itertools;
use questions::rewrite::names::UsedNames;
use std::collections::{BTreeMap, BTreeSet};

/// A relation that the rewrite adds for a log or a message relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Auxiliary {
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

impl Auxiliary {
    /// Returns its name for `relation`, such as `post_seen`, avoiding the program's own `names`.
    pub(crate) fn name(self, relation: &str, names: &UsedNames) -> String {
        names.fresh(&self.preferred_name(relation))
    }

    /// Returns whether [`Self::name`] can have chosen `name` for `relation`.
    pub(crate) fn has_name(self, relation: &str, name: &str) -> bool {
        name.trim_end_matches('_') == self.preferred_name(relation)
    }

    fn preferred_name(self, relation: &str) -> String {
        let suffix = match self {
            Auxiliary::Needed => "needed",
            Auxiliary::Seen => "seen",
            Auxiliary::From => "from",
            Auxiliary::Ack => "ack",
            Auxiliary::Acked => "acked",
        };
        format!("{relation}_{suffix}")
    }
}

/// Which logs lose entries, and when.
#[derive(Debug, Clone, Default)]
pub struct ReclaimPlan {
    /// The logs that lose entries, with the conditions under which an entry stays.
    pub freed: BTreeMap<String, Vec<EntryUse>>,
    /// The logs among them that must refuse entries that they have already had.
    pub refusing: BTreeSet<String>,
    /// The rules that send messages until these are acknowledged, as indexes into
    /// [`RelationTable::rules`].
    pub acknowledged: BTreeMap<usize, Acknowledged>,
    /// The relations that keep their facts, and why.
    pub kept: BTreeMap<String, RetentionReason>,
}

/// Returns the plan in which as many logs as possible lose entries.
pub(crate) fn select_logs(
    program: &Program,
    relations: &RelationTable,
    names: &UsedNames,
    mutation: Option<ReclaimMutation>,
) -> ReclaimPlan {
    let mut selection = Selection {
        relations,
        names,
        receipts: find_receipts(program, relations, names, mutation),
        is_restricted: program.is_restricted(),
        mutation,
        candidates: BTreeSet::new(),
        kept: BTreeMap::new(),
    };
    selection.find_candidates(program);

    let freed = loop {
        match selection.uses_of_candidates() {
            Ok(uses) => break uses,
            Err(rejected) => {
                tracing::debug!(?rejected, "these logs must keep their entries");
                selection.candidates.retain(|log| !rejected.contains_key(log));
                selection.kept.extend(rejected);
            }
        }
    };

    let refusing = freed.keys().filter(|log| selection.must_refuse(log, &freed)).cloned().collect();
    ReclaimPlan {
        freed,
        refusing,
        acknowledged: selection.acknowledged_rules(),
        kept: selection.kept,
    }
}

type UsesByLog = BTreeMap<String, Vec<EntryUse>>;

/// Relations that keep their facts, and why.
type Rejections = BTreeMap<String, RetentionReason>;

struct Selection<'a> {
    relations: &'a RelationTable,
    names: &'a UsedNames,
    /// For each rule, whether and how its messages can be acknowledged.
    receipts: Vec<Receipt>,
    /// Whether the program restricts how messages are delivered, for example with `fifo`.
    is_restricted: bool,
    mutation: Option<ReclaimMutation>,
    /// The logs that are still assumed to lose entries.
    candidates: BTreeSet<String>,
    kept: Rejections,
}

impl Selection<'_> {
    fn find_candidates(&mut self, program: &Program) {
        for (name, relation) in &self.relations.all {
            let can_have_facts = relation.may_have_events
                || relation.has_static_facts
                || self.filling_rules(name).next().is_some();
            // If rules change single columns of a table, helpers carry its rows on.
            let is_table = program.relation_named(name).is_some_and(|id| program.is_table(id));
            let is_carried = relation.carrier.is_some() || is_table;
            if !is_carried || !can_have_facts {
                continue;
            }

            if relation.is_output {
                self.kept.insert(name.clone(), RetentionReason::Output);
            } else if relation.is_specified {
                self.kept.insert(name.clone(), RetentionReason::Property);
            } else if relation.affects_environment {
                self.kept.insert(name.clone(), RetentionReason::Guard);
            } else if relation.is_durable {
                self.kept.insert(name.clone(), RetentionReason::Durable);
            } else if relation.has_static_facts {
                self.kept.insert(name.clone(), RetentionReason::Static);
            } else if !relation.is_memory {
                self.kept.insert(name.clone(), RetentionReason::OwnRule);
            } else {
                self.candidates.insert(name.clone());
            }
        }
    }

    /// Returns the rules that derive a relation, apart from its carrier, the `@next` rule that
    /// persists it.
    fn filling_rules(&self, relation: &str) -> impl Iterator<Item = &TextClause> {
        let clauses = self.relations.rules_besides_carrier(relation).map(|(_, clause)| clause);
        clauses.filter(move |clause| clause.head.relation == relation)
    }

    /// Returns the uses of all candidates, or some candidates that must keep their facts.
    fn uses_of_candidates(&self) -> Result<UsesByLog, Rejections> {
        let mut uses = UsesByLog::new();
        let mut rejected = Rejections::new();
        for log in &self.candidates {
            match self.uses_by_rules(log) {
                Ok(log_uses) => {
                    uses.insert(log.clone(), log_uses);
                }
                Err(reason) => {
                    rejected.insert(log.clone(), reason);
                }
            }
        }
        if !rejected.is_empty() {
            return Err(rejected);
        }

        plant_bug!(self.mutation, ReclaimMutation::IgnoreNegationInUses, return Ok(uses));
        self.add_uses_of_negated_logs(&mut uses)?;
        Ok(uses)
    }

    /// Returns the uses of a log by the rules of the program.
    fn uses_by_rules(&self, log: &str) -> Result<Vec<EntryUse>, RetentionReason> {
        let mut uses = Vec::new();
        let mut reasons = Vec::new();
        for (rule, clause) in self.relations.rules_besides_carrier(log) {
            for (position, literal) in clause.body.iter().enumerate() {
                let result = match literal {
                    TextLiteral::Positive(atom) if atom.relation == log => find_uses(
                        self.relations,
                        clause,
                        position,
                        &self.receipts[rule],
                        self.mutation,
                    ),
                    TextLiteral::Negative(atom) if atom.relation == log => {
                        self.tombstone_uses(atom, clause.positive()).ok_or(RetentionReason::Negated)
                    }
                    _ => continue,
                };
                match result {
                    Ok(new_uses) => {
                        plant_bug!(
                            self.mutation,
                            ReclaimMutation::OneReader,
                            if !uses.is_empty() {
                                continue;
                            }
                        );
                        add_distinct(&mut uses, new_uses);
                    }
                    Err(reason) => reasons.push(reason),
                }
            }
        }

        if let Some(&reason) = reasons.iter().min() {
            return Err(reason);
        }
        if self.is_refilled(log) && !self.can_refuse(log) {
            return Err(RetentionReason::Returns);
        }
        Ok(uses)
    }

    /// Uses become rules of the new program, so the facts that they negate are tombstones too. Adds
    /// the uses of these tombstones, or rejects the first log whose tombstones are needed forever.
    fn add_uses_of_negated_logs(&self, uses: &mut UsesByLog) -> Result<(), Rejections> {
        let readers: Vec<EntryUse> = uses.values().flatten().cloned().collect();
        for reader in &readers {
            for tombstone in
                reader.negative().filter(|atom| self.candidates.contains(&atom.relation))
            {
                let log = tombstone.relation.clone();
                let joins = reader.condition.iter().filter_map(TextLiteral::positive);
                let positive = std::iter::once(&reader.entry).chain(joins);
                let Some(new_uses) = self.tombstone_uses(tombstone, positive) else {
                    let reason = if reader.is_sealed {
                        RetentionReason::Seal
                    } else {
                        RetentionReason::Negated
                    };
                    return Err(Rejections::from([(log, reason)]));
                };
                add_distinct(uses.entry(log).or_default(), new_uses);
            }
        }
        Ok(())
    }

    /// Returns how long a tombstone is needed: until the entry that it hides is gone, and cannot
    /// come again. Returns `None` if none of the `positive` atoms of the same body is such an
    /// entry.
    fn tombstone_uses<'b>(
        &self,
        tombstone: &TextAtom,
        mut positive: impl Iterator<Item = &'b TextAtom>,
    ) -> Option<Vec<EntryUse>> {
        let hidden = positive.find(|entry| self.hides(tombstone, entry))?;
        let log = self.relations.relation(&hidden.relation);
        let needed_while = |literal| EntryUse {
            entry: tombstone.with_named_columns(&BTreeSet::new()),
            condition: vec![literal],
            is_sealed: false,
        };

        let seen = TextAtom::new(
            Auxiliary::Seen.name(&hidden.relation, self.names),
            log.key_columns(hidden),
        );
        let until_it_comes = needed_while(TextLiteral::Negative(seen));
        plant_bug!(
            self.mutation,
            ReclaimMutation::DropTombstonesEarly,
            return Some(vec![until_it_comes])
        );

        let present = hidden.clone().masked(&log.key()).with_location(None);
        Some(vec![until_it_comes, needed_while(TextLiteral::Positive(present))])
    }

    /// Returns whether each fact that matches `tombstone` belongs to one entry of a candidate, and
    /// this candidate can refuse entries.
    fn hides(&self, tombstone: &TextAtom, entry: &TextAtom) -> bool {
        let log = self.relations.relation(&entry.relation);
        // Given facts pass through no rule that could refuse them.
        let has_given_facts = log.may_have_events;
        plant_bug!(self.mutation, ReclaimMutation::RefuseGivenFacts, has_given_facts = false);
        if !self.candidates.contains(&entry.relation)
            || has_given_facts
            || !self.can_refuse(&entry.relation)
        {
            return false;
        }

        let key = log.key_columns(entry);
        let names_key =
            key.iter().all(|column| column.is_variable() && tombstone.columns.contains(column));
        let depends_only_on_entry = !tombstone.is_computed()
            && tombstone.variables().all(|name| entry.variables().contains(name));
        names_key && depends_only_on_entry
    }

    /// Returns whether a log can refuse entries that it has lost: their keys must take less space
    /// than the entries did, and each rule that fills the log must be able to test the key in its
    /// body.
    fn can_refuse(&self, log: &str) -> bool {
        // Messages to the log would be renamed, and so escape a declaration of their order.
        let is_ordered_message =
            |clause: &TextClause| self.is_restricted && clause.kind == RuleKind::Async;
        let mut definitions = self.relations.definitions(log);
        self.relations.relation(log).has_small_key()
            && !definitions.any(|clause| clause.is_aggregated || is_ordered_message(clause))
    }

    /// Returns whether a log must refuse entries that it has had, either because the tombstones
    /// that hid them are dropped, or because rules would keep deriving them.
    fn must_refuse(&self, log: &str, uses: &UsesByLog) -> bool {
        let seen = Auxiliary::Seen.name(log, self.names);
        let loses_tombstones =
            uses.values().flatten().flat_map(EntryUse::negative).any(|atom| atom.relation == seen);
        loses_tombstones || self.is_refilled(log)
    }

    /// Returns whether a log would take in again and again what it has lost: through messages that
    /// it causes itself, or by a rule that reads only what stays or is sent forever.
    fn is_refilled(&self, log: &str) -> bool {
        let permanent = self.permanent_relations();
        let can_disable = |negated: &TextAtom| {
            self.relations.grows(negated) && !self.relations.is_constant(negated)
        };
        let fires_forever = |clause: &TextClause| {
            clause.positive().all(|atom| permanent.contains(&atom.relation))
                && !clause.negative().any(can_disable)
        };
        self.filling_rules(log).any(fires_forever) || self.is_on_message_cycle(log)
    }

    /// Returns the relations whose facts hold forever or arrive forever, although the candidates
    /// lose facts.
    fn permanent_relations(&self) -> BTreeSet<&String> {
        let mut permanent = BTreeSet::new();
        for (name, relation) in &self.relations.all {
            let keeps_facts = relation.carrier.is_some()
                && relation.is_growing
                && !self.candidates.contains(name);
            if relation.is_constant || keeps_facts {
                permanent.insert(name);
            }
        }

        loop {
            let size_before = permanent.len();
            for clause in self.relations.clauses() {
                let head = &clause.head.relation;
                let head_can_last =
                    clause.kind == RuleKind::Async || self.relations.relation(head).is_growing;
                let body_lasts = clause.positive().all(|atom| permanent.contains(&atom.relation));
                if head_can_last && body_lasts && !self.candidates.contains(head) {
                    permanent.insert(head);
                }
            }
            if permanent.len() == size_before {
                return permanent;
            }
        }
    }

    /// Returns whether a log depends positively on itself through an async rule, as in gossip.
    fn is_on_message_cycle(&self, log: &str) -> bool {
        // Each relation is paired with whether the path to it has an async rule.
        let mut seen = BTreeSet::from([(log, false)]);
        let mut stack = vec![(log, false)];
        while let Some((relation, was_sent)) = stack.pop() {
            for clause in
                self.relations.clauses().filter(|clause| clause.reads_positively(relation))
            {
                let head = clause.head.relation.as_str();
                let is_sent = was_sent || clause.kind == RuleKind::Async;
                if head == log && is_sent {
                    return true;
                }
                if seen.insert((head, is_sent)) {
                    stack.push((head, is_sent));
                }
            }
        }
        false
    }

    /// Returns the rules that send from a candidate, and whose messages can be acknowledged.
    fn acknowledged_rules(&self) -> BTreeMap<usize, Acknowledged> {
        let mut rules = BTreeMap::new();
        for (rule, clause) in self.relations.clauses().enumerate() {
            if let Receipt::Acknowledged(acknowledged) = &self.receipts[rule]
                && clause.positive().any(|atom| self.candidates.contains(&atom.relation))
            {
                rules.insert(rule, acknowledged.clone());
            }
        }
        rules
    }
}

/// Adds each new use, unless there is one that differs only in the names of its variables.
fn add_distinct(uses: &mut Vec<EntryUse>, new_uses: Vec<EntryUse>) {
    for new_use in new_uses {
        if !uses.iter().any(|known| known.canonical() == new_use.canonical()) {
            uses.push(new_use);
        }
    }
}
