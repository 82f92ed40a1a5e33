//! The building blocks of the obligations: queries about real steps and reordered states, single
//! updates, and the functions F and N. [`super`] defines these terms, and [`super::lemma`] the
//! reordered states.
//!
//! A query describes a counterexample. It starts as the transition system, and the methods here add
//! states and assumptions to it.
//!
//! In short, F(s, B) is the state after a step from s that receives the updates B, N(s) is s after
//! a few idle steps, and s ≈ z means N(s) = N(z). A *reordered* state may result from applying
//! updates in another order than a run does. The *actor* takes the step, and the *peer* is another
//! replica.

use super::plans::Dissemination;
use super::{Attempt, LocalEcho};
use crate::encoding::{EncodedFacts, equal, insert_copy, truth};
use crate::induction::{AfterUpdate, Obligation, ShownFacts};
use crate::system::{SymbolicSystem, Version};
use crate::translate::{ClauseAtom, ClauseBody, ClauseLiteral, PredicateId};
use dedalus::program::cube::Aspect;
use smt::terms::SmtTerm;

/// An update for the actor, whose columns the solver chooses.
pub(super) struct SingleUpdate {
    /// A batch with this update alone.
    pub batch: EncodedFacts,
    pub row: Vec<SmtTerm>,
    /// Its sender and the position of the sending step, if it is known to be a message of the run.
    /// Otherwise empty.
    pub stamp: Vec<SmtTerm>,
}

impl Attempt<'_, '_, '_> {
    /// Returns a query about a real step of any node.
    pub(super) fn any_step_query(&self) -> Obligation {
        self.induction.new_query("", vec![ShownFacts::new("trigger", self.system.batch.clone())])
    }

    /// Returns a query whose actor is a node to which the lemma is applied. For operations, this is
    /// a replica that has a peer, and otherwise any node.
    pub(super) fn lemma_query(&self) -> Obligation {
        let mut query = self.any_step_query();
        if self.plan.dissemination == Dissemination::Operations {
            self.assume_two_replicas(&mut query);
        }
        query
    }

    /// Like [`Self::lemma_query`], for a real step from a state that satisfies *idle*.
    pub(super) fn real_step_query(&self) -> Obligation {
        let mut query = self.lemma_query();
        self.assume_idle(&mut query, &self.system.kept(Version::Before));
        query
    }

    /// Like [`Self::real_step_query`], for a late step.
    pub(super) fn late_step_query(&self) -> Obligation {
        let mut query = self.real_step_query();
        self.assume_late(&mut query);
        query
    }

    /// Returns a query about a reordered state, and that state. The reachable state of the query is
    /// a later one, which only serves to say which updates have been sent.
    pub(super) fn reordered_query(&self) -> (Obligation, EncodedFacts) {
        let mut query =
            Obligation { aspects: &[Aspect::Sent], shown: Vec::new(), ..self.lemma_query() };
        let state = self.add_reordered_state(&mut query);
        (query, state)
    }

    /// Adds a reordered state of the actor to a query, and returns it.
    pub(super) fn add_reordered_state(&self, query: &mut Obligation) -> EncodedFacts {
        let mut state = EncodedFacts::new();
        for &predicate in &self.plan.slice {
            let row = query.encoding.row_at(predicate, &self.system.actor);
            insert_copy(&mut state, predicate, query.encoding.subset(predicate, &row, Vec::new()));
        }
        self.assume_idle(query, &state);
        query.reordered = Some(state.clone());
        state
    }

    /// Adds any one fact of a predicate as an update, which a counterexample shows with `label`.
    pub(super) fn add_any_update(
        &self,
        query: &mut Obligation,
        predicate: PredicateId,
        label: &'static str,
    ) -> SingleUpdate {
        let encoding = &mut query.encoding;
        let mut row = vec![self.system.actor.clone()];
        row.extend(encoding.fresh_constants(&encoding.row(predicate)[1..]));
        let copy =
            encoding.select(predicate, &row, vec![ClauseLiteral::Positive(self.at_actor.clone())]);
        encoding.given.push(encoding.has(copy, &row));

        let mut batch = EncodedFacts::new();
        insert_copy(&mut batch, predicate, copy);
        query.shown.push(ShownFacts::updates(label, batch.clone()));
        SingleUpdate { batch, row, stamp: Vec::new() }
    }

    /// Like [`Self::add_any_update`], for an update that occurs in the run.
    pub(super) fn add_update_of_run(
        &self,
        query: &mut Obligation,
        predicate: PredicateId,
        label: &'static str,
    ) -> SingleUpdate {
        let update = self.add_any_update(query, predicate, label);
        let encoding = &mut query.encoding;

        // An operation may have been sent to any replica, since its sender may apply it too.
        let mut sent_row = update.row.clone();
        if self.plan.dissemination == Dissemination::Operations {
            sent_row[0] = encoding.fresh_constant(self.system.actor.sort());
            encoding.given.extend(self.is_replica(&sent_row[0]));
        }

        let stamp_columns = self.system.stamped_row(predicate, "X").split_off(sent_row.len());
        let stamp = encoding.fresh_constants(&stamp_columns);
        sent_row.extend_from_slice(&stamp);
        encoding.given.push(encoding.has(self.system.past.get(&predicate), &sent_row));
        SingleUpdate { stamp, ..update }
    }

    /// Returns F(s, a) for a reordered state s and an update a of a predicate.
    pub(super) fn after_update(&self, predicate: PredicateId) -> AfterUpdate {
        let (mut query, before) = self.reordered_query();
        query.title = format!("no update of {} leads to", self.names([predicate]));
        let update = self.add_update_of_run(&mut query, predicate, "update");
        let state = self.apply(&mut query, &before, &update.batch);
        AfterUpdate { query, state }
    }

    /// Returns the part of a state that is in the slice, with the initial facts of the private
    /// predicates.
    pub(super) fn slice_of(&self, state: &EncodedFacts) -> EncodedFacts {
        let mut slice = state.clone();
        slice.retain(|predicate, _| self.plan.slice.contains(predicate));
        let first = self.system.kept(Version::Start);
        slice.extend(
            first.into_iter().filter(|(predicate, _)| self.plan.private.contains(predicate)),
        );
        slice
    }

    /// Returns F(state, batch) at the actor.
    pub(super) fn apply(
        &self,
        query: &mut Obligation,
        state: &EncodedFacts,
        batch: &EncodedFacts,
    ) -> EncodedFacts {
        self.apply_at(query, &self.at_actor, state, batch)
    }

    /// Returns F(state, batch) for each match of a guard.
    pub(super) fn apply_at(
        &self,
        query: &mut Obligation,
        guard: &ClauseAtom,
        state: &EncodedFacts,
        batch: &EncodedFacts,
    ) -> EncodedFacts {
        query.encoding.step(guard, &self.slice_of(state), batch, &self.plan.cone).carried
    }

    /// Returns N(state) at the actor.
    pub(super) fn settle(&self, query: &mut Obligation, state: &EncodedFacts) -> EncodedFacts {
        self.settle_at(query, &self.at_actor, state)
    }

    /// Returns N(state) for each match of a guard.
    pub(super) fn settle_at(
        &self,
        query: &mut Obligation,
        guard: &ClauseAtom,
        state: &EncodedFacts,
    ) -> EncodedFacts {
        let mut state = self.slice_of(state);
        for _ in 0..self.plan.lag {
            state = self.slice_of(&self.apply_at(query, guard, &state, &EncodedFacts::new()));
        }
        state
    }

    /// Returns the literals that a value is a replica.
    pub(super) fn is_replica(&self, node: &SmtTerm) -> ClauseBody {
        let encoding = &self.system.encoding;
        let mut literals = vec![encoding.is_node(node)];
        if let Some(role) = self.plan.role {
            literals.push(encoding.atom(role, std::slice::from_ref(node)));
        }
        literals
    }

    /// Returns the literal that the real step sends an update to a node. Its payload has the same
    /// variables in each call, so two such literals are about the same update.
    pub(super) fn sends(&self, predicate: PredicateId, addressee: &SmtTerm) -> ClauseLiteral {
        let SymbolicSystem { encoding, step, .. } = self.system;
        encoding.has(step.sent.get(&predicate), &encoding.row_at(predicate, addressee))
    }

    /// Returns the literals that the real step applies an update because it sends it.
    pub(super) fn is_echoed(&self, predicate: PredicateId, echo: LocalEcho) -> ClauseBody {
        match echo {
            LocalEcho::None => vec![truth(false)],
            LocalEcho::UnlessSentToSelf => {
                vec![self.sends(predicate, &self.peer), !self.sends(predicate, &self.system.actor)]
            }
            LocalEcho::All => vec![self.sends(predicate, &self.peer)],
        }
    }

    /// Assumes that the actor and the peer are different replicas.
    fn assume_two_replicas(&self, query: &mut Obligation) {
        let given = &mut query.encoding.given;
        given.extend(self.is_replica(&self.system.actor));
        given.extend(self.is_replica(&self.peer));
        given.push(!equal(&self.peer, &self.system.actor));
    }

    /// Assumes that two states have the same slice for each match of a guard.
    pub(super) fn assume_equal(
        &self,
        query: &mut Obligation,
        guard: &ClauseAtom,
        left: &EncodedFacts,
        right: &EncodedFacts,
    ) {
        let encoding = &mut query.encoding;
        let only_left = encoding.difference(guard, left, right, &self.plan.slice);
        let only_right = encoding.difference(guard, right, left, &self.plan.slice);
        let differ = encoding.has_any_fact(&[&only_left, &only_right]);
        encoding.deny(vec![differ]);
    }

    /// Assumes left ≈ right at the actor.
    pub(super) fn assume_similar(
        &self,
        query: &mut Obligation,
        left: &EncodedFacts,
        right: &EncodedFacts,
    ) {
        let left = self.settle(query, left);
        let right = self.settle(query, right);
        self.assume_equal(query, &self.at_actor, &left, &right);
    }

    /// Assumes F(state, ∅) ≈ state at the actor.
    fn assume_idle(&self, query: &mut Obligation, state: &EncodedFacts) {
        let settled = self.settle(query, state);
        let later = self.apply(query, &settled, &EncodedFacts::new());
        self.assume_equal(query, &self.at_actor, &settled, &later);
    }

    /// Assumes that the *brief* predicates, which have facts in finitely many steps only, are empty
    /// everywhere, and that all events have happened.
    fn assume_late(&self, query: &mut Obligation) {
        self.system.assume_ended(&mut query.encoding, &self.plan.brief);
    }
}
