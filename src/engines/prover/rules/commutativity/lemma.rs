//! The lemma that a node's *slice*, the part of its state that a claim depends on, is a function of
//! the updates that it applies. F(s, B) is the slice after a step from s that receives the updates
//! B, N(s) is s after a fixed number of idle steps, and s ≈ z means N(s) = N(z). [`super`] has the
//! other terms, the sources and an example.
//!
//! Below, a and b are updates of the run, and s is any *reordered* state: one that satisfies
//! *idle*, and those parts of the invariant that every update preserves. Real states are among
//! them, and so are those that the proof passes through when it applies updates in another order.
//!
//! # Obligations
//!
//! - *idle*: F(s, ∅) ≈ s holds in the first state, and real steps and single updates preserve it.
//! - *echo*: A real step leaves a slice ≈ F(s, B), where B is what it *applies*: what it receives,
//!   and perhaps what it sends ([`LocalEcho`]).
//! - *peel*: F(s, B ∪ {a}) ≈ F(F(s, a), B), if a ∉ B and a real step applies all of these.
//! - *lag*: F(s, a) ≈ F(N(s), a), so F respects ≈.
//! - *rest*: A late step whose result is ≈ s has the result F(s, ∅), so a few of them lead to N(s).
//! - *swap*, or commutativity: F(F(s, a), b) ≈ F(F(s, b), a).
//! - *again*, or idempotence: F(F(s, a), a) ≈ F(s, a).
//! - *finite*: A run has finitely many different updates.
//! - *view*: A late step that leaves the slice unchanged has the same facts as the idle step of F.
//! - *snapshot*: A late idle step from N(s) has these facts too, even if it changes the slice. This
//!   is needed only if a step applies what it sends.
//!
//! # Lemma
//!
//! From some step on, the slice of a node is N(fold(H)), where fold applies the set H of all its
//! updates in any order. This state absorbs each update in H, and all steps and snapshots show the
//! facts of the idle step from it.
//!
//! *Proof.* Batches are finite, so *echo*, *peel* and *idle* turn each step into a sequence of
//! single updates. *Swap* reorders the sequence, and *again* removes repetitions. By *finite*, H
//! stops growing, after which *rest* and *view* apply. A snapshot also reads idle steps that the
//! run need not take. They apply nothing and so satisfy *view*, unless they can start an operation,
//! which is the case that *snapshot* covers. ∎

use super::{Attempt, LocalEcho, Required, Side, Stage};
use crate::encoding::{EncodedFacts, insert_copy};
use crate::induction::{AfterUpdate, Obligation, ShownFacts};
use crate::rations;
use crate::system::Version;
use crate::translate::{ClauseLiteral, PredicateId, PredicateSet};

/// The pairs of updates that must commute.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pairs {
    All,
    /// Those that `fifo` does not order, because they come from different senders or from one step.
    Unordered,
}

impl Attempt<'_, '_, '_> {
    /// Requires that a run has finitely many different updates.
    pub(super) fn require_finite(&mut self) -> Required {
        let title = "a run has finitely many different updates; for that, each rule that counts \
                     needs a limited `may` input, or a bound such as `N < 9` or `log(N, _)`";
        let holds = self.rules.are_finite(&self.plan.updates, &self.plan.brief);
        self.require_true("finite", title, holds)
    }

    /// Requires F(s, ∅) ≈ s in the first state, after a real step, and after a single update.
    pub(super) fn require_idle(&mut self) -> Required {
        // Spend little on guesses, because a longer lag is a more likely remedy than an invariant.
        // A failure ends the plan, and the next plan sets this limit anew.
        let work_for_guesses = self.induction.work_for_guesses;
        self.induction.work_for_guesses = rations::IDLE_GUESSES.of(work_for_guesses);

        self.require_idle_in(
            self.lemma_query().about_first_state(),
            self.system.kept(Version::Start),
        )?;
        self.require_idle_in(self.real_step_query(), self.system.step.carried.clone())?;
        for AfterUpdate { query, state } in self.induction.after_updates.clone() {
            self.require_idle_in(query, state)?;
        }

        self.induction.work_for_guesses = work_for_guesses;
        self.progress.stage = Stage::PassedIdle;
        Ok(())
    }

    fn require_idle_in(&mut self, mut query: Obligation, state: EncodedFacts) -> Required {
        let later = self.apply(&mut query, &state, &EncodedFacts::new());
        let sides = [
            Side { label: "an idle step removes", state },
            Side { label: "an idle step adds", state: later },
        ];
        self.require_similar("idle", "the state stops changing when nothing arrives", query, sides)
    }

    /// Requires that a real step leaves a slice ≈ F(s, B), where B is what it applies.
    pub(super) fn require_echo(&mut self, echo: LocalEcho) -> Required {
        let (mut query, applied) = self.applying_step_query(echo);
        let expected = self.apply(&mut query, &self.system.kept(Version::Before), &applied);
        query.shown.push(ShownFacts::new("it sends", self.system.step.sent.clone()));

        let title = if echo == LocalEcho::None {
            "only updates change the state"
        } else {
            "a step changes its own replica just as its messages change the others"
        };
        let sides = [
            Side { label: "only the step gives", state: self.system.step.carried.clone() },
            Side { label: "only its updates give", state: expected },
        ];
        self.require_similar("echo", title, query, sides)?;
        self.progress.stage = Stage::PassedEcho;
        Ok(())
    }

    /// Returns a query about a real step that the lemma covers, and the updates that it applies.
    fn applying_step_query(&self, echo: LocalEcho) -> (Obligation, EncodedFacts) {
        let mut query = self.real_step_query();

        let mut applied = EncodedFacts::new();
        for &predicate in &self.plan.updates {
            let received = self.system.batch.get(&predicate);
            let copy = if echo == LocalEcho::None {
                received.copied()
            } else {
                let row = query.encoding.row_at(predicate, &self.system.actor);
                let is_received = vec![query.encoding.has(received, &row)];
                let is_echoed = self.is_echoed(predicate, echo);
                query.encoding.union(predicate, &row, [is_received, is_echoed])
            };
            insert_copy(&mut applied, predicate, copy);
        }
        (query, applied)
    }

    /// Requires F(F(s, a), b) ≈ F(F(s, b), a).
    pub(super) fn require_swap(&mut self, pairs: Pairs) -> Required {
        for &first in &self.plan.updates {
            for &second in self.plan.updates.range(first..) {
                self.require_swap_of(first, second, pairs)?;
            }
        }
        Ok(())
    }

    fn require_swap_of(
        &mut self,
        first: PredicateId,
        second: PredicateId,
        pairs: Pairs,
    ) -> Required {
        let (mut query, state) = self.reordered_query();
        let a = self.add_update_of_run(&mut query, first, "update 1");
        let b = self.add_update_of_run(&mut query, second, "update 2");
        if pairs == Pairs::Unordered
            && let [a_sender, a_sent_at] = &a.stamp[..]
            && let [b_sender, b_sent_at] = &b.stamp[..]
        {
            let same_sender = a_sender.clone().equals(b_sender.clone());
            let same_step = a_sent_at.clone().equals(b_sent_at.clone());
            query.encoding.given.push(ClauseLiteral::Test(same_sender.implies(same_step)));
        }

        let title = format!("any two updates of {} commute", self.names([first, second]));
        self.require_commutation(&title, query, &state, [&a.batch, &b.batch])
    }

    /// Requires that both orders of two updates lead from a state to similar ones.
    pub(super) fn require_commutation(
        &mut self,
        title: &str,
        mut query: Obligation,
        state: &EncodedFacts,
        [a, b]: [&EncodedFacts; 2],
    ) -> Required {
        let after_a = self.apply(&mut query, state, a);
        let after_a_b = self.apply(&mut query, &after_a, b);
        let after_b = self.apply(&mut query, state, b);
        let after_b_a = self.apply(&mut query, &after_b, a);
        let sides = [
            Side { label: "only order 1, 2 gives", state: after_a_b },
            Side { label: "only order 2, 1 gives", state: after_b_a },
        ];
        self.require_similar("swap", title, query, sides)
    }

    /// Requires F(F(s, a), a) ≈ F(s, a).
    pub(super) fn require_again(&mut self) -> Required {
        for &predicate in &self.plan.updates {
            let (mut query, state) = self.reordered_query();
            let update = self.add_update_of_run(&mut query, predicate, "update");
            let once = self.apply(&mut query, &state, &update.batch);
            let twice = self.apply(&mut query, &once, &update.batch);

            let title = format!("{} is idempotent, or applied only once", self.names([predicate]));
            let sides = [
                Side { label: "only one copy gives", state: once },
                Side { label: "only two copies give", state: twice },
            ];
            self.require_similar("again", &title, query, sides)?;
        }
        Ok(())
    }

    /// Requires the obligations that remain after *finite*, *idle*, *echo*, *swap* and *again*.
    pub(super) fn finish_lemma(&mut self, echo: LocalEcho) -> Required {
        self.progress.stage = Stage::PassedCommuting;
        for &predicate in &self.plan.updates {
            self.require_peel(predicate, echo)?;
        }
        if self.plan.lag > 0 {
            self.require_lag()?;
            self.require_rest()?;
        }
        if echo != LocalEcho::None {
            self.require_snapshot()?;
        }
        self.require_view(&self.plan.basis)
    }

    /// Requires F(s, B ∪ {a}) ≈ F(F(s, a), B) for the updates a of the predicate `peeled`.
    fn require_peel(&mut self, peeled: PredicateId, echo: LocalEcho) -> Required {
        let (mut query, applied) = self.applying_step_query(echo);
        query.shown.clear();
        let state = self.add_reordered_state(&mut query);
        let a = self.add_any_update(&mut query, peeled, "update");

        // `others` is B, any subset of what the step applies beside a. `whole_batch` is B ∪ {a}.
        let encoding = &mut query.encoding;
        let mut others = EncodedFacts::new();
        let mut whole_batch = EncodedFacts::new();
        for (&predicate, copy) in &applied {
            let row = encoding.row_at(predicate, &self.system.actor);
            let is_applied = encoding.has(Some(copy), &row);
            let is_a = encoding.has(a.batch.get(&predicate), &row);
            let subset = encoding.subset(predicate, &row, vec![is_applied, !is_a.clone()]);
            let is_in_subset = encoding.has(subset, &row);
            let with_a = encoding.union(predicate, &row, [vec![is_in_subset], vec![is_a]]);
            insert_copy(&mut others, predicate, subset);
            insert_copy(&mut whole_batch, predicate, with_a);
        }
        // An empty B is covered by *idle*.
        let has_others = encoding.has_any_fact(&[&others]);
        let applies_a = encoding.has(applied.get(&peeled), &a.row);
        encoding.given.extend([has_others, applies_a]);

        let together = self.apply(&mut query, &state, &whole_batch);
        let after_a = self.apply(&mut query, &state, &a.batch);
        let separately = self.apply(&mut query, &after_a, &others);
        query.shown.push(ShownFacts::updates("other updates", others));

        let title =
            format!("{} has the same effect in a batch as on its own", self.names([peeled]));
        let sides = [
            Side { label: "only one step gives", state: together },
            Side { label: "only two steps give", state: separately },
        ];
        self.require_similar("peel", &title, query, sides)
    }

    /// Requires F(s, a) ≈ F(N(s), a).
    fn require_lag(&mut self) -> Required {
        for &predicate in &self.plan.updates {
            let (mut query, state) = self.reordered_query();
            let update = self.add_update_of_run(&mut query, predicate, "update");
            let settled = self.settle(&mut query, &state);
            let now = self.apply(&mut query, &state, &update.batch);
            let later = self.apply(&mut query, &settled, &update.batch);

            let title = "it does not matter whether an update arrives before or after an idle step";
            let sides = [
                Side { label: "only applying it now gives", state: now },
                Side { label: "only applying it later gives", state: later },
            ];
            self.require_similar("lag", title, query, sides)?;
        }
        Ok(())
    }

    /// Requires that a late step whose result is ≈ s has exactly the result F(s, ∅).
    fn require_rest(&mut self) -> Required {
        let mut query = self.late_step_query();
        let before = self.system.kept(Version::Before);
        let after = self.slice_of(&self.system.step.carried);
        self.assume_similar(&mut query, &before, &after);
        let after_idle_step = self.apply(&mut query, &before, &EncodedFacts::new());

        let title = "a redundant update has no transient effect either";
        let sides = [
            Side { label: "only the step gives", state: after },
            Side { label: "only an idle step gives", state: after_idle_step },
        ];
        self.require_equal("rest", title, query, sides, &self.plan.slice)
    }

    /// Requires that a late step which leaves the slice unchanged has the same facts of some
    /// predicates as the idle step of F.
    fn require_view(&mut self, predicates: &PredicateSet) -> Required {
        let mut query = self.late_step_query();
        let before = self.slice_of(&self.system.kept(Version::Before));
        let idle = query.encoding.idle_step(&self.at_actor, &before, &self.plan.cone);
        self.assume_equal(&mut query, &self.at_actor, &before, &self.system.step.carried);
        self.require_idle_facts("view", query, idle.facts, predicates)
    }

    /// Requires that a late step from N(s) in which nothing arrives has the same facts as the idle
    /// step of F.
    fn require_snapshot(&mut self) -> Required {
        let mut query = self.late_step_query();
        let before = self.slice_of(&self.system.kept(Version::Before));
        let idle = query.encoding.idle_step(&self.at_actor, &before, &self.plan.cone);
        self.assume_equal(&mut query, &self.at_actor, &before, &idle.carried);

        for (&predicate, copy) in &self.system.batch {
            if self.rules[predicate].arrival.is_some() {
                let arrives = query.encoding.has(Some(copy), &query.encoding.row(predicate));
                query.encoding.deny(vec![arrives]);
            }
        }
        self.require_idle_facts("snapshot", query, idle.facts, &self.plan.basis)
    }

    /// Requires that the real step agrees with `idle_facts` on some predicates.
    fn require_idle_facts(
        &mut self,
        name: &str,
        query: Obligation,
        idle_facts: EncodedFacts,
        predicates: &PredicateSet,
    ) -> Required {
        let names = self.names(predicates.clone());
        let title = format!("in the end, {names} depends on the stored state alone");
        let sides = [
            Side { label: "only the step has", state: self.system.step.facts.clone() },
            Side { label: "only the state gives", state: idle_facts },
        ];
        self.require_equal(name, &title, query, sides, predicates)
    }
}
