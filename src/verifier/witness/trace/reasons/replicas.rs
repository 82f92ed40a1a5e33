//! Compares two replicas that disagree. A difference in a view, such as a sum, comes down to stored
//! rows, and the history of a row usually tells which replica has missed an update.
//!
//! A *slot* is the key of a row, under which a write would replace it. A *topic* is a condition
//! under which the trace lists reasons. The greater the *distance* of a question, the less likely
//! its answer is to be shown.

use super::findings::FindingKind;
use super::{LARGE_DETOUR, MEDIUM_DETOUR, Path, Question, SMALL_DETOUR, Search};
use crate::provenance::FactPattern;
use crate::trace::claim::{Claim, ONLY_RUN, UnwantedFact};
use crate::trace::clauses::Action;
use crate::trace::explanation::{Explanation, Presence};
use crate::trace::facts::{Facts, Located, first_match};
use crate::trace::preference::last_preferring;
use crate::trace::steps::Step;
use crate::trace::support::Derivation;
use crate::trace::words::distinct;
use dedalus::program::{Fact, RelationId, Value};

/// The number of differing rows that are explained.
const MAX_ROWS: usize = 2;

/// The row of one replica, where another has a different one or none.
pub(super) struct DifferingRow {
    pub fact: Fact,
    pub path: Path,
    /// The other replica.
    pub peer: Value,
    /// The index of the topic about the other replica.
    pub peer_topic: usize,
    /// Whether this row seems to be the newer one.
    is_ahead: bool,
}

/// Returns a pattern with another location.
fn at_node(pattern: &FactPattern, node: Value) -> FactPattern {
    let mut moved = pattern.clone();
    moved.values[0] = Some(node);
    moved
}

/// Returns the columns of the row that a node has under some key.
fn row<'f>(facts: &'f Facts, slot: &FactPattern, node: Value) -> Option<&'f [Value]> {
    first_match(facts, &at_node(slot, node)).map(|fact| fact.arguments())
}

impl<'a> Search<'a> {
    /// If the claim is that two nodes disagree, returns the rows on which they differ, and starts a
    /// topic for each node and slot.
    pub(super) fn compare_replicas(
        &mut self,
        explanation: &mut Explanation<'_>,
        claim: &Claim,
    ) -> Vec<DifferingRow> {
        let disagreement = claim.unwanted.iter().find_map(|UnwantedFact { fact, .. }| {
            Some((fact, self.disagreeing_peer(claim, fact)?))
        });
        let Some((fact, peer)) = disagreement else { return Vec::new() };
        self.is_convergence = true;
        let node = fact.location();

        let mut rows = Vec::new();
        for (rank, slot) in self.differing_slots(fact, peer).iter().take(MAX_ROWS).enumerate() {
            // Start with the replica that is not ahead, or else with the one that we doubt sooner.
            let mut sides = [(peer, node), (node, peer)];
            sides.sort_by_key(|&(node, peer)| {
                (self.is_ahead(slot, node, peer), self.distance_to_doubt(slot, node, peer))
            });

            // Each side starts one topic below, so we know the index of the other side's in
            // advance.
            let first_topic = explanation.topics.len();
            let peer_topics = [first_topic + 1, first_topic];
            for ((node, peer), peer_topic) in sides.into_iter().zip(peer_topics) {
                let path = Path::root(explanation.topics.len()).demoted_by(rank * MEDIUM_DETOUR);
                let is_ahead = self.is_ahead(slot, node, peer);
                if is_ahead {
                    self.ask_about_leading(explanation, path, slot, node);
                } else {
                    self.ask_about_lagging(explanation, path, slot, node, peer);
                }

                if self.is_origin(slot, node) {
                    self.updates.extend(self.last_change(slot, node));
                }
                if let Some(fact) = self.final_fact(slot, node).cloned() {
                    self.note_wrong_copy(path, &fact);
                    rows.push(DifferingRow { fact, path, peer, peer_topic, is_ahead });
                }
            }
        }
        rows
    }

    fn final_fact(&self, slot: &FactPattern, node: Value) -> Option<&'a Fact> {
        first_match(&self.run.final_facts, &at_node(slot, node))
    }

    /// Whether two nodes end with the same row in a slot, or both with none.
    fn agree(&self, slot: &FactPattern, node: Value, peer: Value) -> bool {
        row(&self.run.final_facts, slot, node) == row(&self.run.final_facts, slot, peer)
    }

    /// Returns another node that should have a fact of the claim too.
    fn disagreeing_peer(&self, claim: &Claim, fact: &Fact) -> Option<Value> {
        let node = fact.location();
        if self.is_convergence {
            return claim.nodes.iter().copied().find(|&peer| peer != node);
        }

        // A handwritten property may say `value(#A, X), value(#B, Y), X != Y`.
        for UnwantedFact { fact: rival, .. } in &claim.unwanted {
            let mut columns = fact.arguments().iter().zip(rival.arguments());
            let is_compared = columns
                .any(|(x, y)| x != y && claim.compared.contains(x) && claim.compared.contains(y));
            if rival.relation == fact.relation && rival.location() != node && is_compared {
                return Some(rival.location());
            }
        }

        // Or it may say `value(#A, X), notin value(#B, X)`.
        let copy =
            claim.wanted.iter().find(|wanted| at_node(&wanted.pattern, node).matches(fact))?;
        copy.pattern.location()
    }

    /// Returns the keys of the stored rows behind a fact on which its node and a peer differ.
    fn differing_slots(&self, fact: &Fact, peer: Value) -> Vec<FactPattern> {
        let Search { clauses, run, .. } = *self;
        let node = fact.location();
        if clauses.is_stored(fact.relation) {
            let slot = clauses.slot(fact);
            return if self.agree(&slot, node, peer) { Vec::new() } else { vec![slot] };
        }

        let mut tables = clauses.dependencies(fact.relation);
        tables.retain(|&relation| clauses.is_stored(relation));
        let rows = run.final_facts.iter().filter(|row| tables.contains(&row.relation));
        let mut slots = distinct(rows.map(|row| at_node(&clauses.slot(row), node)));
        slots.retain(|slot| !self.agree(slot, node, peer));

        // Prefer the slots that the derivation of this very fact reads.
        let support = clauses.support_of_fact(run.snapshot(), fact);
        let is_used = |slot: &FactPattern| {
            let negates_it =
                |absent: &FactPattern| absent.relation == slot.relation && absent.overlaps(slot);
            support.facts.iter().any(|used| slot.matches(used))
                || support.absent.iter().any(negates_it)
        };
        if slots.iter().any(is_used) {
            slots.retain(is_used);
        }
        slots
    }

    /// Guesses whether a node ends with a newer row than its peer.
    fn is_ahead(&self, slot: &FactPattern, node: Value, peer: Value) -> bool {
        let Search { clauses, run, .. } = *self;
        // A lattice value is ahead if it absorbs the other.
        let cell = |node| {
            Some(Fact {
                relation: slot.relation,
                values: row(&run.final_facts, slot, node)?.into(),
            })
        };
        if clauses.program.merges(slot.relation)
            && let (Some(ours), Some(theirs)) = (cell(node), cell(peer))
        {
            return clauses.program.join_cells([&ours, &theirs]).contains(&ours);
        }

        let has_overtaken = self.has_overtaken(slot, node, peer);
        if has_overtaken != self.has_overtaken(slot, peer, node) {
            return has_overtaken;
        }

        // If both got their rows from one node, the later message is the newer one.
        let sender = |node| {
            let received = self.last_change(slot, node)?.received.first()?;
            Some(&run.steps[received.sending_step])
        };
        if let (Some(ours), Some(theirs)) = (sender(node), sender(peer))
            && ours.node == theirs.node
        {
            return ours.index > theirs.index;
        }

        // If each has overtaken the other, trust the origin of the update.
        has_overtaken && self.is_origin(slot, node) && !self.is_origin(slot, peer)
    }

    /// Whether a node once had the row with which its peer ends.
    fn has_overtaken(&self, slot: &FactPattern, node: Value, peer: Value) -> bool {
        let peer_row = row(&self.run.final_facts, slot, peer);
        let mut steps = self.run.steps.iter().filter(|step| step.node == node);
        steps.any(|step| row(&step.before, slot, node) == peer_row)
    }

    fn last_change(&self, slot: &FactPattern, node: Value) -> Option<&'a Step<'a>> {
        self.run
            .steps
            .iter()
            .rfind(|step| row(&step.before, slot, node) != row(&step.after, slot, node))
    }

    /// Whether a node has made the last change to its row without a message.
    fn is_origin(&self, slot: &FactPattern, node: Value) -> bool {
        self.last_change(slot, node)
            .is_some_and(|step| step.received.is_empty() && !step.restarts())
    }

    /// Returns the distance at which to doubt the row of a node. If neither replica is ahead, the
    /// row that more nodes have is probably right. Failing that, we trust the node that changed its
    /// row without a message.
    fn distance_to_doubt(&self, slot: &FactPattern, node: Value, peer: Value) -> usize {
        let nodes = &self.clauses.program.nodes;
        let agreeing_nodes =
            |node| nodes.iter().filter(|&&replica| self.agree(slot, replica, node)).count();
        if self.is_ahead(slot, peer, node) || agreeing_nodes(node) < agreeing_nodes(peer) {
            return 0;
        }
        if agreeing_nodes(node) > agreeing_nodes(peer) && self.final_fact(slot, node).is_some() {
            return LARGE_DETOUR;
        }
        if self.is_origin(slot, node) && !self.is_origin(slot, peer) { MEDIUM_DETOUR } else { 0 }
    }

    /// Cites the views that a claim compares, in case they read rows on which replicas are meant to
    /// differ.
    pub(super) fn note_views(&mut self, claim: &Claim) {
        let Search { clauses, run, .. } = *self;
        for UnwantedFact { topic, fact } in &claim.unwanted {
            if !clauses.is_stored(fact.relation)
                && let Some(Derivation { clause, .. }) = clauses.deduction(run.snapshot(), fact)
                && !clause.observes()
            {
                let path = Path::root(*topic).demoted_by(LARGE_DETOUR);
                let text = format!("derives {}", clauses.show_fact(fact));
                self.note_at(
                    path,
                    FindingKind::Circumstance,
                    self.final_moment,
                    fact.location(),
                    text,
                    clause,
                );
            }
        }
    }

    /// Looks for a missing rule: a message changes the state on which a row depends, but leaves the
    /// row alone.
    pub(super) fn note_spared(&mut self, differing: &DifferingRow) {
        let Search { clauses, run, .. } = *self;
        let row = &differing.fact;
        if !clauses.is_table(row.relation) {
            return;
        }
        let mut related = clauses.dependencies(row.relation);
        related.retain(|&relation| relation != row.relation);

        for step in &run.steps[run.stored_since(row, self.final_moment)..] {
            if !step.after_writes.contains(row) || step.received.is_empty() {
                continue;
            }
            // Prefer a new fact to a removed one.
            let changes = step.changes().filter(|fact| related.contains(&fact.relation));
            if let Some(change) = last_preferring(changes, |fact| step.after_writes.contains(fact))
            {
                let is_explained = self.note_spared_in(step, differing, change);
                if is_explained {
                    return;
                }
            }
        }
    }

    /// Notes a step that makes a related `change` but keeps a row. Returns whether there is now a
    /// finding about that.
    fn note_spared_in(&mut self, step: &Step<'_>, differing: &DifferingRow, change: &Fact) -> bool {
        let Search { clauses, run, .. } = *self;
        let row = &differing.fact;
        let path = differing.path.demoted_by(SMALL_DETOUR);
        let has_handler = clauses.reacts_to(row.relation, &step.triggers);
        let cause = self.support(step, change, &[Action::Write, Action::Derive, Action::Delete]);
        let rules = self.rules_to_cite(cause.unwrap_or_default().chain);

        if !has_handler {
            let message = step.triggers[0].clone();
            let text = clauses.describe_missing_handler(row, &message);
            let path = self.note(path, FindingKind::Obstacle, Some(step), text, rules);
            self.ask(
                path.demoted_by(SMALL_DETOUR),
                Question::Receives { message, step: step.index },
            );
            return true;
        }
        if self.has_near_refusal(step, row.relation) {
            return true;
        }

        let text = clauses.describe_spared_row(step, clauses.name(change.relation), row);
        if differing.is_ahead {
            // Keeping the newer row is only worth a mention if a guard has protected it.
            let writes = clauses.with_head(row.relation).map(|clause| (clause, clauses.slot(row)));
            let Some(refusal) = clauses.closest_refusal(run.scope(step.index), writes) else {
                return false;
            };
            self.note(path, FindingKind::Circumstance, Some(step), text, vec![refusal.clause]);
            self.latest_finding().refusal = Some(refusal);
        } else {
            self.note(path, FindingKind::Obstacle, Some(step), text, rules);
        }
        true
    }

    /// Whether a finding close to the property already says why a step does not change a table.
    fn has_near_refusal(&self, step: &Step<'_>, table: RelationId) -> bool {
        self.findings
            .iter()
            .filter(|finding| finding.citation.step == Some(step.index))
            .filter(|finding| finding.path.distance <= LARGE_DETOUR)
            .filter_map(|finding| finding.refusal.as_ref())
            .any(|refusal| refusal.clause.target == table)
    }

    /// Starts the topic for the replica that is ahead, and asks how it got its row or lost it.
    fn ask_about_leading(
        &mut self,
        explanation: &mut Explanation<'_>,
        path: Path,
        slot: &FactPattern,
        node: Value,
    ) {
        let clauses = self.clauses;
        let name = clauses.program.show_value(node);
        let distance =
            if self.is_origin(slot, node) { LARGE_DETOUR + SMALL_DETOUR } else { SMALL_DETOUR };
        let path = path.demoted_by(distance);
        self.slots_being_explained.push(at_node(slot, node));

        if let Some(fact) = self.final_fact(slot, node) {
            let condition = format!("{name} has {}", clauses.show_fact(fact));
            explanation.start_topic(ONLY_RUN, &condition, Presence::Present);
            self.ask(path, Question::Wrote { fact: fact.clone(), moment: self.final_moment });
        } else {
            let condition = format!("{name} has no {}", clauses.show_pattern(slot));
            explanation.start_topic(ONLY_RUN, &condition, Presence::Absent);
            self.note_removal(path, &at_node(slot, node), self.final_moment);
        }
    }

    /// Starts the topic for a replica that is not ahead, and asks why it does not catch up with its
    /// peer.
    fn ask_about_lagging(
        &mut self,
        explanation: &mut Explanation<'_>,
        path: Path,
        slot: &FactPattern,
        node: Value,
        peer: Value,
    ) {
        let Search { clauses, final_moment: moment, .. } = *self;
        let name = clauses.program.show_value(node);
        let peer_name = clauses.program.show_value(peer);
        let path = path.demoted_by(self.distance_to_doubt(slot, node, peer));
        let ours = self.final_fact(slot, node);

        if let Some(theirs) = self.final_fact(slot, peer) {
            let condition =
                format!("{name} lacks {}, which {peer_name} has", clauses.show_fact(theirs));
            explanation.start_topic(ONLY_RUN, &condition, Presence::Absent);
            // A set or a map grows piece by piece, so no rule needs to write the whole value.
            let is_collection = clauses.program.merges(slot.relation)
                && !matches!(theirs.values.last(), Some(Value::Int(_)));
            let question = match ours {
                Some(ours) if is_collection => Question::Has { fact: ours.clone(), moment },
                _ => Question::Lacks {
                    pattern: at_node(&FactPattern::from_fact(theirs), node),
                    moment,
                },
            };
            self.ask(path, question);
        } else if let Some(ours) = ours {
            let condition =
                format!("{name} has {}, which {peer_name} lacks", clauses.show_fact(ours));
            explanation.start_topic(ONLY_RUN, &condition, Presence::Present);
            self.ask(path, Question::Has { fact: ours.clone(), moment });
        }
    }
}
