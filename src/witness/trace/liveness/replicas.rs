//! Compares two replicas that disagree. A difference in a view, such as a sum, comes down to stored
//! rows, and the history of a row usually tells which replica has missed an update.

use super::{Kind, LIKELY, POSSIBLE, Path, Question, Search, UNLIKELY};
use crate::provenance::Pattern;
use crate::trace::claim::Claim;
use crate::trace::clauses::{Action, Clause, Facts, matching};
use crate::trace::reasons::Explanation;
use crate::trace::steps::Step;
use crate::trace::words::distinct;
use dedalus::program::{Fact, Value};

/// The number of differing rows that are explained.
const MAX_ROWS: usize = 2;

/// The row of one replica, where another has a different one or none.
pub struct DifferingRow {
    pub fact: Fact,
    pub path: Path,
    /// The other replica, and the index of the topic about it.
    pub peer: Value,
    pub peer_topic: usize,
    is_ahead: bool,
}

fn at_node(pattern: &Pattern, node: Value) -> Pattern {
    let mut moved = pattern.clone();
    moved.values[0] = Some(node);
    moved
}

/// Returns the columns of the row that a node has under some key.
fn row<'f>(facts: &'f Facts, slot: &Pattern, node: Value) -> Option<&'f [Value]> {
    matching(facts, &at_node(slot, node)).next().map(|fact| &fact.values[1..])
}

impl<'a> Search<'a> {
    /// If the claim is that two nodes disagree, starts a topic for each side of the rows on which
    /// they differ.
    pub(super) fn compare_replicas(
        &mut self,
        explanation: &mut Explanation<'_>,
        claim: &Claim,
    ) -> Vec<DifferingRow> {
        let Some((fact, peer)) = self.disagreement(claim) else { return Vec::new() };
        self.is_convergence = true;
        let node = fact.values[0];

        let mut rows = Vec::new();
        for (number, slot) in self.differing_slots(fact, peer).iter().take(MAX_ROWS).enumerate() {
            let mut sides = [(peer, node), (node, peer)];
            sides.sort_by_key(|&(own, other)| {
                (self.is_ahead(slot, own, other), self.credibility(slot, own, other))
            });
            let first_topic = explanation.topics.len();
            for (side, (own, other)) in sides.into_iter().enumerate() {
                let path = Path::root(explanation.topics.len()).plus(number * POSSIBLE);
                self.ask_about_side(explanation, path, slot, own, other);
                if self.is_origin(slot, own) {
                    self.updates.extend(self.last_change(slot, own));
                }
                if let Some(fact) = matching(&self.run.last, &at_node(slot, own)).next() {
                    self.note_wrong_copy(path, fact);
                    rows.push(DifferingRow {
                        fact: fact.clone(),
                        peer: other,
                        peer_topic: first_topic + 1 - side,
                        path,
                        is_ahead: self.is_ahead(slot, own, other),
                    });
                }
            }
        }
        rows
    }

    /// Returns a fact of one node, and another node that should have it too.
    fn disagreement<'c>(&self, claim: &'c Claim) -> Option<(&'c Fact, Value)> {
        claim.unwanted.iter().find_map(|(_, fact)| {
            if self.is_convergence {
                return Some((fact, *claim.nodes.iter().find(|&&node| node != fact.values[0])?));
            }
            for (_, other) in
                claim.unwanted.iter().filter(|(_, other)| other.relation == fact.relation)
            {
                let mut columns = fact.values.iter().zip(&other.values).skip(1);
                let is_compared = columns.any(|(own, its)| {
                    own != its && claim.compared.contains(own) && claim.compared.contains(its)
                });
                if is_compared && other.values[0] != fact.values[0] {
                    return Some((fact, other.values[0]));
                }
            }
            let (_, copy) = claim
                .wanted
                .iter()
                .find(|(_, wanted)| at_node(wanted, fact.values[0]).matches(fact))?;
            Some((fact, copy.values[0]?))
        })
    }

    /// Returns the keys of the stored rows behind a fact on which its node and a peer differ.
    fn differing_slots(&self, fact: &Fact, peer: Value) -> Vec<Pattern> {
        let Search { clauses, run, .. } = *self;
        let node = fact.values[0];
        if clauses.stored.contains(&fact.relation) {
            let slot = clauses.slot(fact);
            return if row(&run.last, &slot, node) == row(&run.last, &slot, peer) {
                Vec::new()
            } else {
                vec![slot]
            };
        }

        let read = clauses.reads(fact.relation);
        let rows = run
            .last
            .iter()
            .filter(|row| read.contains(&row.relation) && clauses.stored.contains(&row.relation));
        let mut slots = distinct(rows.map(|row| at_node(&clauses.slot(row), node)));
        slots.retain(|slot| row(&run.last, slot, node) != row(&run.last, slot, peer));

        let support = clauses.behind(run.snapshot(), fact);
        let is_used = |slot: &Pattern| {
            support.facts.iter().any(|used| slot.matches(used))
                || support
                    .absent
                    .iter()
                    .any(|absent| absent.relation == slot.relation && absent.overlaps(slot))
        };
        if slots.iter().any(is_used) {
            slots.retain(is_used);
        }
        slots
    }

    /// Whether a node has moved on from the row with which another ends. If both have, the one that
    /// did so without a message is the origin of the update. If both got their rows from one
    /// sender, the later message is the newer one.
    fn is_ahead(&self, slot: &Pattern, node: Value, other: Value) -> bool {
        let run = self.run;
        let program = self.clauses.program;
        let cell = |node| {
            Some(Fact { relation: slot.relation, values: row(&run.last, slot, node)?.into() })
        };
        if program.relation(slot.relation).lattice.is_some()
            && let (Some(own), Some(theirs)) = (cell(node), cell(other))
        {
            return program.joined([&own, &theirs]).contains(&own);
        }

        let has_passed = |node: Value, other: Value| {
            let theirs = row(&run.last, slot, other);
            run.steps
                .iter()
                .any(|step| step.node == node && row(&step.before, slot, node) == theirs)
        };
        let sender = |node| Some(&run.steps[self.last_change(slot, node)?.received.first()?.1]);
        if has_passed(node, other) == has_passed(other, node)
            && let (Some(own), Some(theirs)) = (sender(node), sender(other))
            && own.node == theirs.node
        {
            return own.index > theirs.index;
        }

        let is_only_origin = self.is_origin(slot, node) && !self.is_origin(slot, other);
        has_passed(node, other) && (!has_passed(other, node) || is_only_origin)
    }

    fn last_change(&self, slot: &Pattern, node: Value) -> Option<&'a Step<'a>> {
        self.run
            .steps
            .iter()
            .rfind(|step| row(&step.before, slot, node) != row(&step.after, slot, node))
    }

    /// Whether a node has made the last change to its row without a message.
    fn is_origin(&self, slot: &Pattern, node: Value) -> bool {
        self.last_change(slot, node)
            .is_some_and(|step| step.received.is_empty() && !step.restarts())
    }

    /// Returns the distance at which to doubt the row of a node. If neither is ahead, the majority
    /// is probably right, or else the origin.
    fn credibility(&self, slot: &Pattern, node: Value, other: Value) -> usize {
        let last = &self.run.last;
        let copies = |node| {
            self.clauses
                .program
                .nodes
                .iter()
                .filter(|&&any| row(last, slot, any) == row(last, slot, node))
                .count()
        };
        if self.is_ahead(slot, other, node) || copies(node) < copies(other) {
            return 0;
        }
        if copies(node) > copies(other) && row(last, slot, node).is_some() {
            return UNLIKELY;
        }
        if self.is_origin(slot, node) && !self.is_origin(slot, other) { POSSIBLE } else { 0 }
    }

    /// Cites the views that a claim compares, in case they read rows on which replicas are meant to
    /// differ.
    pub(super) fn note_views(&mut self, claim: &Claim) {
        let Search { clauses, run, .. } = *self;
        for (topic, fact) in
            claim.unwanted.iter().filter(|(_, fact)| !clauses.stored.contains(&fact.relation))
        {
            if let Some((clause, _)) =
                clauses.derivations(run.snapshot(), fact, &[Action::Derive]).next()
                && !clause.observes()
            {
                let text = format!("derives {}", clauses.fact(fact));
                self.note_at(
                    Path::root(*topic).plus(UNLIKELY),
                    Kind::Effect,
                    self.end,
                    fact.values[0],
                    text,
                    clause,
                );
            }
        }
    }

    /// Looks for a missing rule: a message changes the state on which a row depends, but leaves the
    /// row alone.
    pub(super) fn note_spared(
        &mut self,
        DifferingRow { fact: row, path, is_ahead, .. }: &DifferingRow,
    ) {
        let path = path.plus(LIKELY);
        let Search { clauses, run, .. } = *self;
        if clauses.keys(row.relation).is_none() {
            return;
        }
        let begin = run.writer(row, self.end).map_or(0, |step| step.index + 1);
        let related = &clauses.reads(row.relation)[1..];

        for step in run.steps[begin..]
            .iter()
            .filter(|step| step.written.contains(row) && !step.received.is_empty())
        {
            let Some(changed) = step
                .changes()
                .filter(|fact| related.contains(&fact.relation))
                .max_by_key(|fact| step.written.contains(fact))
            else {
                continue;
            };
            let affected =
                clauses.with_views(step.triggers.iter().map(|one| one.relation).collect());
            let has_handler = clauses
                .of(row.relation)
                .flat_map(Clause::reads)
                .any(|read| affected.contains(&read));
            let kept = format!(
                "changes {}{}, but keeps {}",
                clauses.name(changed.relation),
                clauses.on(&step.triggers),
                clauses.fact(row)
            );
            let cause = clauses.support_of_effect(
                run,
                step,
                changed,
                &[Action::Write, Action::Derive, Action::Delete],
            );
            let chain = self.rules_to_cite(cause.unwrap_or_default().chain);

            if !has_handler {
                let [table, message] =
                    [row, &step.triggers[0]].map(|fact| clauses.name(fact.relation));
                let text =
                    format!("keeps {}: no rule for {table} reacts to {message}", clauses.fact(row));
                let path = self.note(path, Kind::Obstacle, Some(step), text, chain);
                return self.ask(
                    path.plus(LIKELY),
                    Question::Receives { message: step.triggers[0].clone(), step: step.index },
                );
            }
            let is_explained = self.findings.iter().any(|finding| {
                finding.citation.step == Some(step.index)
                    && finding.path.distance <= UNLIKELY
                    && finding
                        .refusal
                        .as_ref()
                        .is_some_and(|refusal| refusal.clause.target == row.relation)
            });
            if is_explained {
                return;
            }
            if !is_ahead {
                self.note(path, Kind::Obstacle, Some(step), kept, chain);
                return;
            }
            let writes = clauses.of(row.relation).map(|clause| (clause, clauses.slot(row)));
            if let Some(refusal) = clauses.refusal(run.scope(step.index), writes) {
                let index = self.findings.len();
                self.note(path, Kind::Effect, Some(step), kept, vec![refusal.clause]);
                self.findings[index].refusal = Some(refusal);
                return;
            }
        }
    }

    fn ask_about_side(
        &mut self,
        explanation: &mut Explanation<'_>,
        path: Path,
        slot: &Pattern,
        node: Value,
        other: Value,
    ) {
        let Search { clauses, run, end: moment, .. } = *self;
        let [own, theirs] =
            [node, other].map(|node| matching(&run.last, &at_node(slot, node)).next());
        let [name, other_name] = [node, other].map(|node| clauses.program.show_value(node));

        let doubt = path.plus(self.credibility(slot, node, other));
        if self.is_ahead(slot, node, other) {
            self.stuck.push(at_node(slot, node));
            let path =
                path.plus(if self.is_origin(slot, node) { UNLIKELY + LIKELY } else { LIKELY });
            if let Some(own) = own {
                explanation.start_topic(0, &format!("{name} has {}", clauses.fact(own)), true);
                self.ask(path, Question::Wrote { fact: own.clone(), moment });
            } else {
                explanation.start_topic(
                    0,
                    &format!("{name} has no {}", clauses.pattern(slot)),
                    false,
                );
                self.note_removal(path, &at_node(slot, node), moment);
            }
        } else if let Some(theirs) = theirs {
            explanation.start_topic(
                0,
                &format!("{name} lacks {}, which {other_name} has", clauses.fact(theirs)),
                false,
            );
            // A set or a map grows piece by piece, so no rule needs to write the whole value.
            let is_collection = clauses.program.relation(slot.relation).lattice.is_some()
                && !matches!(theirs.values.last(), Some(Value::Int(_)));
            let question = match own {
                Some(own) if is_collection => Question::Has { fact: own.clone(), moment },
                _ => Question::Lacks { pattern: at_node(&Pattern::of(theirs), node), moment },
            };
            self.ask(doubt, question);
        } else if let Some(own) = own {
            explanation.start_topic(
                0,
                &format!("{name} has {}, which {other_name} lacks", clauses.fact(own)),
                true,
            );
            self.ask(doubt, Question::Has { fact: own.clone(), moment });
        }
    }
}
