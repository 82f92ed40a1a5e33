//! Convergence of replicas that broadcast their operations, as in an *operation-based CRDT*
//! (Shapiro et al. 2011, §2, <https://doi.org/10.1007/978-3-642-24550-3_29>). No message may be
//! lost.
//!
//! The obligation *spread* says that the first step which sends an update to some replica sends it
//! to all of them, except perhaps to the sender, which then applies it at once (the obligation
//! *echo*). So two replicas apply the same updates. The obligation *alike* gives them the same
//! first state and the same function F from a state and updates to the next state, and by the
//! [lemma](super::lemma) they end up equal. For [counted](super::counted) updates, every step must
//! spread what it sends.
//!
//! # Example
//!
//! ```dedalus
//! nodes r[2];  converge item among r;  keep item;  put(#r1, x)@1;
//! item(X)@next :- put(X);
//! add(#R, X)@async :- put(#N, X), r(R), R != N;
//! item(X)@next :- add(X);
//! ```
//!
//! Only r2 receives `add(x)`. But the step in which r1 sends it changes `item` just as if r1 had
//! received it too, so both count as having applied it.

use super::counted::Repetitions;
use super::{Attempt, LocalEcho, Required, Unproved};
use crate::encoding::{StepEncoding, equal, truth};
use crate::induction::ShownFacts;
use crate::system::Version;
use crate::translate::{ClauseLiteral, PredicateId};
use dedalus::plant_bug;
use dedalus::program::cube::Aspect;
use smt::terms::SmtTerm;

/// When a step that sends an update to one replica must send it to all.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Broadcasts {
    /// If no earlier step has sent it to a replica. A retransmission may go to a single one.
    FirstTime,
    EveryTime,
}

impl Attempt<'_, '_, '_> {
    /// Requires all obligations of this argument, and returns it in words.
    pub(super) fn prove_by_operations(&mut self) -> Result<String, Unproved> {
        self.require_finite()?;
        self.require_idle()?;
        self.require_spread(Broadcasts::FirstTime)?;
        let echo = self.require_some_echo()?;

        // With `All`, a replica applies an update twice if it also sends it to itself.
        let repetitions =
            if echo == LocalEcho::All { Repetitions::MayDiffer } else { Repetitions::Agree };
        plant_bug!(self.omitted, "applied twice", repetitions = Repetitions::Agree);
        let updates_commute = self.require_commuting(echo, repetitions)?;
        self.finish_lemma(echo)?;

        self.require_alike_at_first()?;
        for &predicate in &self.plan.updates {
            self.require_alike_in_update(predicate)?;
        }
        self.require_alike_in_view()?;

        // The goal is about a snapshot, which also reads the latest steps.
        self.induction.aspects = &[Aspect::Kept, Aspect::Latest, Aspect::Sent, Aspect::Ever];
        self.require_goal_when_equal()?;
        Ok(format!("{updates_commute}, and every replica gets all of them"))
    }

    /// Requires *echo* in one of the two forms in which a sender gets its own updates.
    fn require_some_echo(&mut self) -> Result<LocalEcho, Unproved> {
        if self.require_echo(LocalEcho::UnlessSentToSelf).is_ok() {
            return Ok(LocalEcho::UnlessSentToSelf);
        }
        self.require_echo(LocalEcho::All)?;
        Ok(LocalEcho::All)
    }

    /// Requires that no node sends an update to some replica but not to the peer.
    pub(super) fn require_spread(&mut self, broadcasts: Broadcasts) -> Required {
        let name = match broadcasts {
            Broadcasts::FirstTime => "spread",
            Broadcasts::EveryTime => "spread each",
        };
        for &predicate in &self.plan.updates {
            let mut query = self.any_step_query();
            let encoding = &mut query.encoding;
            let addressee = &encoding.row(predicate)[0];
            let is_exempt = match broadcasts {
                Broadcasts::FirstTime => self.is_retransmission(encoding, predicate),
                Broadcasts::EveryTime => truth(false),
            };
            encoding.given.extend([
                self.sends(predicate, addressee),
                !self.sends(predicate, &self.peer),
                !equal(&self.peer, &self.system.actor),
                !is_exempt,
            ]);
            encoding.given.extend(self.is_replica(addressee));
            encoding.given.extend(self.is_replica(&self.peer));
            query.shown.push(ShownFacts::new("it sends only", self.system.step.sent.clone()));

            let update = self.names([predicate]);
            let title = format!("a step that sends {update} to one replica sends it to all");
            self.refute(name, &title, query)?;
        }
        Ok(())
    }

    /// Returns the literal that an earlier step has sent the same payload to some replica.
    fn is_retransmission(
        &self,
        encoding: &mut StepEncoding,
        predicate: PredicateId,
    ) -> ClauseLiteral {
        let row = encoding.row(predicate);
        let payload = &row[1..];
        let sent = self.system.state(Aspect::Sent, Version::Before);
        let stamped = self.system.stamped_row(predicate, "X");

        let mut was_sent_to_replica = vec![encoding.has(sent.get(&predicate), &stamped)];
        was_sent_to_replica.extend(self.is_replica(&row[0]));
        let old_payloads = encoding.select(predicate, payload, was_sent_to_replica);
        encoding.has(old_payloads, payload)
    }

    fn require_alike_at_first(&mut self) -> Required {
        let query = self.lemma_query().about_first_state();
        let first = self.system.kept(Version::Start);
        let title = "all replicas start in the same state";
        self.require_like_peer("alike at first", title, query, &first, &first, &self.plan.slice)
    }

    /// Requires that F(s, a) is the same at the actor and at the peer.
    fn require_alike_in_update(&mut self, predicate: PredicateId) -> Required {
        let actor = &self.system.actor;
        let (mut query, state) = self.reordered_query();
        let update = self.add_update_of_run(&mut query, predicate, "update");
        let mut result_at = |node: &SmtTerm| {
            let guard = query.encoding.guard_at(node);
            let state = query.encoding.relocate(&state, actor, node, &self.plan.slice);
            let batch = query.encoding.relocate(&update.batch, actor, node, &self.plan.updates);
            self.apply_at(&mut query, &guard, &state, &batch)
        };
        let at_actor = result_at(actor);
        let at_peer = result_at(&self.peer);

        let title = format!("all replicas handle {} in the same way", self.names([predicate]));
        self.require_like_peer("alike", &title, query, &at_actor, &at_peer, &self.plan.slice)
    }

    /// Requires that the idle step from N(s) has the same facts at the actor and at the peer. N(s)
    /// is the state s after the idle steps that store pending results.
    fn require_alike_in_view(&mut self) -> Required {
        let actor = &self.system.actor;
        let (mut query, state) = self.reordered_query();
        let mut view_at = |node: &SmtTerm| {
            let guard = query.encoding.guard_at(node);
            let state = query.encoding.relocate(&state, actor, node, &self.plan.slice);
            let settled = self.settle_at(&mut query, &guard, &state);
            query.encoding.idle_step(&guard, &settled, &self.plan.cone).facts
        };
        let at_actor = view_at(actor);
        let at_peer = view_at(&self.peer);

        let title = "replicas in the same state show the same facts";
        self.require_like_peer("alike in view", title, query, &at_actor, &at_peer, &self.plan.basis)
    }
}
