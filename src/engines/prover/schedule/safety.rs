//! The order of work on `never` properties and lemmas, first as they are stated and then with
//! guesses.

use crate::claims::{ClaimId, ProofClaim, Strengthening, lemma};
use crate::context::Context;
use crate::guess::{SampledRuns, lemmas_about_runs};
use crate::induction::lemmas::establish_hints;
use crate::meter::Metered as _;
use crate::rations::{self, MAX_COST_FOR_GUESS, SIDE_TASK, Share};
use crate::rule::Prover;
use crate::rules::invariance::ByInduction;
use crate::rules::run_axioms::ByRunAxioms;
use dedalus::program::HintKind;
use dedalus::program::cube::Cube;
use itertools::Itertools as _;
use semantics::mechanism::Mechanism;
use smt::instantiation::QueryLimits;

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

/// The work on the safety claims for some goals.
pub(super) struct SafetySearch<'s, 'p> {
    prover: &'s mut Prover<'p>,
    goals: &'s [ClaimId],
    /// Whether to go on until nothing is left to try, because any lemma may help a goal about fair
    /// runs. Otherwise it stops once the safety claims among the goals are proved.
    is_exhaustive: bool,
}

impl<'s, 'p> SafetySearch<'s, 'p> {
    pub(super) fn new(prover: &'s mut Prover<'p>, goals: &'s [ClaimId]) -> Self {
        SafetySearch { prover, goals, is_exhaustive: false }
    }

    /// Tries to prove the safety properties and the lemmas of the program. In an attempt with
    /// guesses, only some lemmas get any yet.
    pub(super) fn prove_as_stated(mut self) {
        let Context { task, rules, limits, .. } = self.prover.context;
        if rules.hints_of(HintKind::States).next().is_some() {
            let meter = &self.prover.meter;
            let for_hints = rules.hints.len() as u64 * meter.allowance_left().min(SIDE_TASK);
            self.prover.within(meter.allow(for_hints), prove_hints);
        }

        // The task lacks the lemmas that an earlier attempt has proved, but its goals may need
        // them.
        let ledger = &self.prover.ledger;
        let lemmas = ledger.ids().filter(|&claim| ledger.is_lemma(claim));
        let wanted = Vec::from_iter(self.goals.iter().copied().chain(lemmas).unique());
        let has_fair_goal =
            task.outcome || self.goals.iter().any(|&goal| ledger.is_about_fair_runs(goal));
        self.is_exhaustive = has_fair_goal || self.goals.is_empty();

        // Together with the keys of tables and the hints, many goals are inductive invariants as
        // they stand.
        let has_hints = !rules.hints.is_empty();
        let mut postponed = Vec::new();
        for goal in wanted.iter().copied().sorted_by_key(|&goal| self.priority(goal)) {
            let is_simple = self.priority(goal) == Priority::Supporting
                || !self.prover.ledger.depends_on_counting(goal);
            if is_simple || (has_hints && rules.lemmas.is_empty()) {
                self.find_invariant(goal, None);
            } else if has_hints {
                postponed.push(goal);
            }
        }
        // The axioms about runs are weak for lemmas that depend on state which is overwritten.
        for lemma in wanted {
            let ledger = &self.prover.ledger;
            if limits.guesses && ledger.is_lemma(lemma) && ledger.depends_on_mutable_state(lemma) {
                self.find_invariant(lemma, Some(rations::GUESSES_FOR_LEMMA));
            }
        }

        for claim in self.open_stated_claims() {
            self.prover.ledger.add_strengthened(claim, Strengthening::Exact);
        }

        // Each share stands for one pass, whose queries get that fraction of the full effort. If
        // guesses follow, most of the work is saved for them. Less is saved if the program has
        // lemmas, which are more promising than guesses.
        let passes: &[Share] = if !limits.guesses {
            &[rations::STATED_FIRST, rations::ALL]
        } else if !rules.lemmas.is_empty() {
            &[rations::WRITTEN_BEFORE_GUESSES, rations::STATED_WITH_LEMMAS]
        } else {
            &[rations::STATED_BEFORE_GUESSES]
        };
        for &share in passes {
            self.prove_stated(share);
            for goal in postponed.drain(..) {
                self.find_invariant(goal, None);
            }
        }
    }

    /// Tries induction, free of charge. Its guesses get a share of the work that is left.
    fn find_invariant(&mut self, claim: ClaimId, for_guesses: Option<Share>) {
        let work = for_guesses.map_or(0, |share| share.of(self.prover.meter.allowance_left()));
        self.prover
            .without_charge(|prover| prover.apply(&mut ByInduction::guessing(work), &[claim]));
    }

    fn prove_together(&mut self, claims: &[ClaimId], effort: QueryLimits) {
        self.prover.apply(&mut ByRunAxioms { effort }, claims);
    }

    /// Tries the *stated* claims, which are those that were not guessed, one by one, and then the
    /// remaining lemmas together.
    fn prove_stated(&mut self, share: Share) {
        self.prove_one_by_one(share);

        let mut lemmas = self.open_stated_claims();
        lemmas.retain(|&claim| matches!(self.prover.ledger[claim].claim, ProofClaim::Never(_)));
        if lemmas.len() > 1 && !self.can_stop() {
            self.prove_together(&lemmas, self.prover.meter.effort(share));
            self.prove_one_by_one(share);
        }
    }

    /// Tries the stated claims in turn, and again whenever a new proof may help them.
    fn prove_one_by_one(&mut self, share: Share) {
        let effort = self.prover.meter.effort(share);
        while self.prover.context.uses(Mechanism::RunAxioms) {
            let Prover { ledger, meter, .. } = &self.prover;
            // The number of proved claims only grows, so it serves as a clock.
            let least_recently_tried = self
                .open_stated_claims()
                .into_iter()
                .filter(|&claim| ledger.is_worth_trying(claim, effort))
                .min_by_key(|&claim| ledger[claim].last_query.proved_count);
            let Some(claim) = least_recently_tried else { return };
            if meter.is_out_of_budget() || self.can_stop() {
                return;
            }
            self.prove_together(&[claim], effort);
        }
    }

    fn can_stop(&self) -> bool {
        !self.is_exhaustive && self.are_safety_goals_proved()
    }

    fn are_safety_goals_proved(&self) -> bool {
        let ledger = &self.prover.ledger;
        self.goals.iter().all(|&goal| ledger.is_proved(goal) || ledger.is_about_fair_runs(goal))
    }

    /// Returns the safety claims that are ready to be tried, by priority. *Stated* claims come from
    /// the program, as opposed to guesses.
    fn open_stated_claims(&self) -> Vec<ClaimId> {
        let ledger = &self.prover.ledger;
        let mut claims = Vec::new();
        for (claim, entry) in ClaimId::enumerate(&ledger.entries) {
            let is_stated = entry.guess.is_none() && entry.implied_by.is_none();
            let is_ready = entry.prerequisites.iter().all(|&lemma| ledger.is_proved(lemma));
            if is_stated
                && is_ready
                && !ledger.is_about_fair_runs(claim)
                && !ledger.is_proved(claim)
            {
                claims.push(claim);
            }
        }
        claims.sort_by_key(|&claim| self.priority(claim));
        claims
    }

    fn priority(&self, claim: ClaimId) -> Priority {
        match self.prover.ledger.property_of(claim) {
            Some(property) if property.promise.is_some() => Priority::Supporting,
            Some(_) => Priority::Main,
            None => Priority::Auxiliary,
        }
    }

    /// Guesses invariants and lemmas for the open goals, and tries the safety goals again. If
    /// `is_confluence_open`, it also guesses lemmas about what the outputs depend on. Returns
    /// whether it got as far as guessing lemmas.
    pub(super) fn prove_with_guesses(mut self, is_confluence_open: bool) -> bool {
        let context = self.prover.context;
        let open = self.prover.ledger.unproved_among(self.goals);
        let Some(samples) = self.sample_runs_unless_violated(&open) else { return false };

        let ledger = &self.prover.ledger;
        let mut roots =
            Vec::from_iter(open.iter().flat_map(|&goal| ledger[goal].claim.predicates()));
        if is_confluence_open {
            roots.extend(context.output_predicates());
        }
        let cone = context.structure.cone(roots);
        self.is_exhaustive =
            is_confluence_open || open.iter().any(|&goal| ledger.is_about_fair_runs(goal));

        // Inductive invariants come first, unless the goals depend on counting, for which lemmas
        // about runs are more promising.
        let depends_on_counting =
            cone.iter().any(|&predicate| context.rules.is_counting(predicate));
        if !depends_on_counting {
            for &goal in &open {
                self.find_invariant(goal, Some(rations::GUESSES_FOR_GOAL));
            }
        }

        if self.prover.meter.total_left() == 0 {
            return false;
        }
        let guesses = self.add_guesses(lemmas_about_runs(context, &cone, &samples));
        for &goal in &open {
            self.prover.ledger.add_strengthened(goal, Strengthening::Loose);
        }

        // Three rounds follow, each with more work for a guess than the one before.
        self.try_all_guesses_briefly(&guesses);

        self.try_promising_guesses(&guesses, rations::PROMISING_GUESS);
        self.prove_stated(rations::STATED_WITH_LEMMAS);
        if depends_on_counting {
            self.prover.apply(&mut ByInduction::guessing(context.limits.query), &open);
        }

        if !self.are_safety_goals_proved() {
            self.try_promising_guesses(&guesses, rations::HARD_GUESS);
            self.prove_stated(rations::ALL);
        }
        true
    }

    /// Simulates runs against which to test guesses. Returns `None` if they show that a goal is
    /// false, unless [`crate::ProofLimits::simulates`] is off.
    fn sample_runs_unless_violated(&mut self, goals: &[ClaimId]) -> Option<SampledRuns> {
        let Prover { context, ledger, meter, .. } = self.prover;
        let samples =
            SampledRuns::simulate(context, rations::SAMPLED_RUNS.of(meter.allowance.until));
        meter.spend(samples.work);

        let mut properties = goals.iter().filter_map(|&goal| ledger[goal].property);
        if context.limits.simulates
            && let Some(property) = properties.find(|property| samples.violated.contains(property))
        {
            tracing::info!(property, "giving up on lemmas, because a sampled run violates a goal");
            return None;
        }
        Some(samples)
    }

    /// Adds a claim for each guess that is a lemma, and returns these claims.
    fn add_guesses(&mut self, guesses: Vec<Cube>) -> Vec<ClaimId> {
        let Prover { context, ledger, .. } = self.prover;
        let mut claims = Vec::new();
        for guess in guesses {
            let Some(lemma) = lemma::lemma(&guess, &context.rules) else { continue };
            let claim = ledger.add_claim(ProofClaim::Never(lemma));
            ledger[claim].guess = Some(guess);
            claims.push(claim);
        }
        tracing::debug!(count = claims.len(), "guessed lemmas");
        claims
    }

    fn guess_effort(&self, share: Share) -> QueryLimits {
        QueryLimits { max_cost: Some(MAX_COST_FOR_GUESS), ..self.prover.meter.effort(share) }
    }

    /// Tries a guess unless that is pointless, and returns whether this has proved it.
    fn try_guess(&mut self, guess: ClaimId, share: Share) -> bool {
        let effort = self.guess_effort(share);
        if self.can_stop() || !self.prover.ledger.is_worth_trying(guess, effort) {
            return false;
        }
        self.prove_together(&[guess], effort);
        self.prover.ledger.is_proved(guess)
    }

    /// Proves the easy guesses, and then tries the stated claims with their help.
    fn try_all_guesses_briefly(&mut self, guesses: &[ClaimId]) {
        let mut stated_lemmas = self.open_stated_claims();
        stated_lemmas.retain(|&claim| self.prover.ledger.is_lemma(claim));

        for &guess in guesses {
            self.try_guess(guess, rations::EASY_GUESS);
        }
        if !self.can_stop() {
            let mut claims = self.open_stated_claims();
            claims.extend(guesses);
            self.prove_together(&claims, self.guess_effort(rations::EASY_GUESS));
        }
        self.prove_stated(rations::STATED_BEFORE_GUESSES);

        // The user's lemmas get the full effort before any guess gets more.
        let effort = self.prover.meter.effort(rations::ALL);
        for lemma in stated_lemmas {
            if self.prover.ledger.is_worth_trying(lemma, effort) {
                self.prove_together(&[lemma], effort);
                self.prove_one_by_one(rations::STATED_WITH_LEMMAS);
            }
        }
    }

    /// Tries the guesses whose subjects have the fewest columns first, and returns to the stated
    /// claims after each success.
    fn try_promising_guesses(&mut self, guesses: &[ClaimId], share: Share) {
        let rules = &self.prover.context.rules;
        let subject = |guess: ClaimId| self.prover.ledger[guess].claim.predicates()[0];
        let mut promising = guesses.to_vec();
        // With a rule such as `log(V) :- commit(V)`, a guess about the copy `log` follows easily
        // from the guess about `commit`.
        promising.retain(|&guess| !rules.is_copy(subject(guess)));
        promising.sort_by_key(|&guess| rules[subject(guess)].sorts.len());

        for guess in promising {
            if self.try_guess(guess, share) {
                self.prove_one_by_one(rations::STATED_AFTER_GUESS);
            }
        }
    }
}

/// Tries the hints about states, and the lemmas about runs that they imply.
fn prove_hints(prover: &mut Prover<'_>) {
    establish_hints(prover);
    let implied = prover.ledger.ids().filter(|&claim| prover.ledger[claim].implied_by.is_some());
    let implied = Vec::from_iter(implied);
    prover.apply(&mut ByInduction::default(), &implied);
}
