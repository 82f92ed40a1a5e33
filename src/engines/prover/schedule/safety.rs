//! The order of work on `never` properties and lemmas, first as they are stated and then with
//! guesses.

use super::share::{self, Share};
use super::{SIDE_TASK, Scheduled as _};
use crate::claims::strengthen::Strengthening;
use crate::claims::{ClaimId, ProofClaim, Prover, lemma};
use crate::guess::runs::guess_lemmas;
use crate::guess::samples::SampledRuns;
use crate::translate::rules::PredicateId;
use dedalus::program::HintKind;
use itertools::Itertools as _;
use semantics::mechanism::Mechanism;
use smt::instantiation::QueryLimits;
use std::collections::BTreeSet;

/// The maximum cost of an axiom instance in a query about a guess.
const MAX_COST_FOR_GUESS: u32 = 60;

/// When to stop proving safety claims.
#[derive(Clone, Copy)]
enum Until<'g> {
    /// As soon as the safety claims among these goals are proved.
    Proved(&'g [ClaimId]),
    /// Only when nothing is left to try, because any lemma may help a goal about fair runs.
    Exhausted,
}

/// The order in which claims are tried, so that those which others need come first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    /// A lemma of the program, or a property that a declaration implies, such as a table's key.
    Supporting,
    /// A *hint*, which is a lemma that only proofs read, or a lemma that strengthens a property.
    Auxiliary,
    /// Any other property.
    Main,
}

impl Prover<'_> {
    /// Tries to prove the safety properties and the lemmas of the program, without guessing.
    pub(super) fn prove_safety(&mut self, goals: &[ClaimId]) {
        let for_hints = self.rules.hints.len() as u64 * self.allowance_left().min(SIDE_TASK);
        if self.rules.hints_of(HintKind::States).next().is_some() {
            self.within(self.allow(for_hints), Prover::prove_hints);
        }

        // The task lacks the lemmas that an earlier attempt has proved, but its goals may need
        // them.
        let lemmas = ClaimId::range(self.entries.len()).filter(|&claim| self.is_lemma(claim));
        let wanted = Vec::from_iter(goals.iter().copied().chain(lemmas).unique());

        // Together with the keys of tables and the hints, many goals are inductive invariants as
        // they stand.
        let has_hints = !self.rules.hints.is_empty();
        let work_for_guesses = 0;
        let mut postponed = Vec::new();
        for goal in wanted.iter().copied().sorted_by_key(|&goal| self.priority(goal)) {
            let is_simple =
                self.priority(goal) == Priority::Supporting || !self.depends_on_counting(goal);
            if is_simple || (has_hints && self.rules.lemmas.is_empty()) {
                self.without_charge(|prover| prover.find_invariant(goal, work_for_guesses));
            } else if has_hints {
                postponed.push(goal);
            }
        }
        if self.limits.guesses {
            self.prove_lemmas_from_history(&wanted);
        }

        for claim in self.open_stated_claims() {
            self.add_strengthened(claim, Strengthening::Exact);
        }

        // Each share stands for one pass, whose queries get that fraction of the full effort. If
        // guesses follow, most of the work is saved for them. Less is saved if the program has
        // lemmas, which are more promising than guesses.
        let passes: &[Share] = if !self.limits.guesses {
            &[share::STATED_FIRST, share::ALL]
        } else if !self.rules.lemmas.is_empty() {
            &[share::WRITTEN_BEFORE_GUESSES, share::STATED_WITH_LEMMAS]
        } else {
            &[share::STATED_BEFORE_GUESSES]
        };
        let has_fair_goal =
            self.task.outcome || goals.iter().any(|&goal| self.is_about_fair_runs(goal));
        let until =
            if has_fair_goal || goals.is_empty() { Until::Exhausted } else { Until::Proved(goals) };
        for &share in passes {
            self.prove_stated(until, self.effort(share));
            for goal in postponed.drain(..) {
                self.without_charge(|prover| prover.find_invariant(goal, work_for_guesses));
            }
        }
    }

    /// Guesses invariants for the lemmas about runs that depend on state which is overwritten. The
    /// axioms about runs are weak there.
    fn prove_lemmas_from_history(&mut self, goals: &[ClaimId]) {
        for &lemma in goals {
            if self.is_lemma(lemma) && self.depends_on_mutable_state(lemma) {
                let work_for_guesses = share::GUESSES_FOR_LEMMA.of(self.allowance_left());
                self.without_charge(|prover| prover.find_invariant(lemma, work_for_guesses));
            }
        }
    }

    /// Tries the *stated* claims, which are those that were not guessed, one by one, and then the
    /// remaining lemmas together.
    fn prove_stated(&mut self, until: Until<'_>, effort: QueryLimits) {
        self.prove_one_by_one(until, effort);

        let mut lemmas = self.open_stated_claims();
        lemmas.retain(|&claim| matches!(self.entries[claim].claim, ProofClaim::Never(_)));
        if lemmas.len() > 1 && !self.can_stop(until) {
            self.prove_together(&lemmas, effort);
            self.prove_one_by_one(until, effort);
        }
    }

    /// Tries the stated claims in turn, and again whenever a new proof may help them.
    fn prove_one_by_one(&mut self, until: Until<'_>, effort: QueryLimits) {
        while self.uses(Mechanism::RunAxioms) {
            // The number of proved claims only grows, so it serves as a clock.
            let least_recently_tried = self
                .open_stated_claims()
                .into_iter()
                .filter(|&claim| self.is_worth_trying(claim, effort))
                .min_by_key(|&claim| self.entries[claim].last_query.proved_count);
            let Some(claim) = least_recently_tried else { return };
            if self.is_out_of_budget() || self.can_stop(until) {
                return;
            }
            self.prove_together(&[claim], effort);
        }
    }

    fn can_stop(&self, until: Until<'_>) -> bool {
        match until {
            Until::Proved(goals) => self.are_safety_goals_proved(goals),
            Until::Exhausted => false,
        }
    }

    fn are_safety_goals_proved(&self, goals: &[ClaimId]) -> bool {
        goals.iter().all(|&goal| self.is_proved(goal) || self.is_about_fair_runs(goal))
    }

    /// Returns the safety claims that are ready to be tried, by priority. *Stated* claims come from
    /// the program, as opposed to guesses.
    fn open_stated_claims(&self) -> Vec<ClaimId> {
        let mut claims = Vec::new();
        for (claim, entry) in ClaimId::enumerate(&self.entries) {
            let is_stated = entry.guess.is_none() && entry.implied_by.is_none();
            let is_ready = entry.prerequisites.iter().all(|&lemma| self.is_proved(lemma));
            if is_stated && is_ready && !self.is_about_fair_runs(claim) && !self.is_proved(claim) {
                claims.push(claim);
            }
        }
        claims.sort_by_key(|&claim| self.priority(claim));
        claims
    }

    fn priority(&self, claim: ClaimId) -> Priority {
        match self.property_of(claim) {
            Some(property) if property.promise.is_some() => Priority::Supporting,
            Some(_) => Priority::Main,
            None => Priority::Auxiliary,
        }
    }

    /// Guesses invariants and lemmas for the open goals, and tries the safety goals again. If
    /// `is_confluence_open`, it also guesses lemmas about what the outputs depend on.
    pub(super) fn prove_with_guesses(&mut self, goals: &[ClaimId], is_confluence_open: bool) {
        let open = self.unproved_among(goals);
        let Some(samples) = self.sample_runs_unless_violated(&open) else { return };

        let mut roots: Vec<PredicateId> =
            open.iter().flat_map(|&goal| self.entries[goal].claim.predicates()).collect();
        if is_confluence_open {
            roots.extend(self.output_predicates());
        }
        let cone = self.structure.cone(roots);

        // Inductive invariants come first, unless the goals depend on counting, for which lemmas
        // about runs are more promising.
        let depends_on_counting = cone.iter().any(|&predicate| self.rules.is_counting(predicate));

        if !depends_on_counting {
            for &goal in &open {
                let work_for_guesses = share::GUESSES_FOR_GOAL.of(self.allowance_left());
                self.without_charge(|prover| prover.find_invariant(goal, work_for_guesses));
            }
        }

        if self.total_left() == 0 {
            return;
        }
        let guesses = self.add_guesses(&cone, &samples);
        self.has_guessed = true;
        for &goal in &open {
            self.add_strengthened(goal, Strengthening::Loose);
        }
        let has_fair_goal =
            is_confluence_open || open.iter().any(|&goal| self.is_about_fair_runs(goal));
        let until = if has_fair_goal { Until::Exhausted } else { Until::Proved(goals) };

        // Three rounds follow, each with more work for a guess than the one before.
        self.try_all_guesses_briefly(&guesses, until);

        self.try_promising_guesses(&guesses, until, self.guess_effort(share::PROMISING_GUESS));
        self.prove_stated(until, self.effort(share::STATED_WITH_LEMMAS));
        if depends_on_counting {
            for &goal in &open {
                self.find_invariant(goal, self.limits.query);
            }
        }

        if !self.are_safety_goals_proved(goals) {
            self.try_promising_guesses(&guesses, until, self.guess_effort(share::HARD_GUESS));
            self.prove_stated(until, self.effort(share::ALL));
        }
    }

    /// Simulates runs against which to test guesses. Returns `None` if they show that a goal is
    /// false, unless [`crate::ProofLimits::simulates`] is off.
    fn sample_runs_unless_violated(&mut self, goals: &[ClaimId]) -> Option<SampledRuns> {
        let samples = SampledRuns::simulate(
            self.task.program,
            &self.rules,
            share::SAMPLED_RUNS.of(self.allowance.until),
            self.budget,
        );
        self.spend(samples.work);

        let mut properties = goals.iter().filter_map(|&goal| self.entries[goal].property);
        if self.limits.simulates
            && let Some(property) = properties.find(|property| samples.violated.contains(property))
        {
            tracing::info!(property, "giving up on lemmas, because a sampled run violates a goal");
            return None;
        }
        Some(samples)
    }

    /// Adds a claim for each guess about the predicates in `cone`, and returns these claims.
    fn add_guesses(&mut self, cone: &BTreeSet<PredicateId>, samples: &SampledRuns) -> Vec<ClaimId> {
        let program = self.task.program;
        let guesses =
            guess_lemmas(program, &self.rules, &self.structure, cone, samples, self.budget);

        let mut claims = Vec::new();
        for guess in guesses {
            let Some(lemma) = lemma::lemma(&guess, &self.rules) else { continue };
            let claim = self.add_claim(ProofClaim::Never(lemma));
            self.entries[claim].guess = Some(guess);
            claims.push(claim);
        }
        tracing::debug!(count = claims.len(), "guessed lemmas");
        claims
    }

    fn guess_effort(&self, share: Share) -> QueryLimits {
        QueryLimits { max_cost: Some(MAX_COST_FOR_GUESS), ..self.effort(share) }
    }

    /// Proves the easy guesses, and then tries the stated claims with their help.
    fn try_all_guesses_briefly(&mut self, guesses: &[ClaimId], until: Until<'_>) {
        let mut stated_lemmas = self.open_stated_claims();
        stated_lemmas.retain(|&claim| self.is_lemma(claim));

        let effort = self.guess_effort(share::EASY_GUESS);
        for &guess in guesses {
            if !self.can_stop(until) && self.is_worth_trying(guess, effort) {
                self.prove_together(&[guess], effort);
            }
        }
        if !self.can_stop(until) {
            let mut claims = self.open_stated_claims();
            claims.extend(guesses);
            self.prove_together(&claims, effort);
        }
        self.prove_stated(until, self.effort(share::STATED_BEFORE_GUESSES));

        // The user's lemmas get the full effort before any guess gets more.
        for lemma in stated_lemmas {
            if self.is_worth_trying(lemma, self.effort(share::ALL)) {
                self.prove_together(&[lemma], self.effort(share::ALL));
                self.prove_one_by_one(until, self.effort(share::STATED_WITH_LEMMAS));
            }
        }
    }

    /// Tries the guesses whose subjects have the fewest columns first, and returns to the stated
    /// claims after each success.
    fn try_promising_guesses(
        &mut self,
        guesses: &[ClaimId],
        until: Until<'_>,
        effort: QueryLimits,
    ) {
        let subject = |guess: ClaimId| self.entries[guess].claim.predicates()[0];
        let mut promising = guesses.to_vec();
        // With a rule such as `log(V) :- commit(V)`, a guess about the copy `log` follows easily
        // from the guess about `commit`.
        promising.retain(|&guess| !self.rules.is_copy(subject(guess)));
        promising.sort_by_key(|&guess| self.rules.predicates[subject(guess)].sorts.len());

        for guess in promising {
            if !self.can_stop(until) && self.is_worth_trying(guess, effort) {
                self.prove_together(&[guess], effort);
                if self.is_proved(guess) {
                    self.prove_one_by_one(until, self.effort(share::STATED_AFTER_GUESS));
                }
            }
        }
    }
}
