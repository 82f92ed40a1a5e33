//! The search for an inductive invariant, which alternates between [asking the
//! solver](super::solve) and [guessing cubes](super::guesses). The check of a certificate needs
//! none of it.
//!
//! A *cube* is a conjunction of literals that no reachable state should match. A *part* of the
//! proof is either this statement about one cube, or an obligation that the caller requires.

use super::failure::Failure;
use super::guesses::Guessing;
use super::solve::{FAR_HORIZON, has_counts};
use super::{Induction, Obligation};
use crate::claims::{PartProof, ProofPart};
use crate::cubes::{self, Aspect, Cube};
use crate::guess::{Vocabulary, is_routine};
use crate::meter::{Allowance, Metered as _};
use crate::rations::{
    self, MAX_WORK_FOR_CASE, MAX_WORK_FOR_GOAL, QUICK_WORK, ROUTINE_GUESSES, STEP_QUERY,
};
use crate::rule::Prover;
use crate::translate::{AggregateKind, PredicateKind};
use dedalus::plant_bug;
use smt::instantiation::{PartialModel, QueryResult};
use smt::terms::AxiomSource;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Once a part has this many guesses without proofs, apart from routine ones, these come first.
const MAX_OPEN_GUESSES: usize = 2;

/// An obligation that the solver did not refute.
pub(super) struct OpenObligation {
    pub obligation: Obligation,
    /// The counterexample, unless the solver ran out of work.
    pub model: Option<PartialModel>,
}

impl OpenObligation {
    /// Whether more work could not refute it.
    pub(super) fn is_decided(&self) -> bool {
        self.model.as_ref().is_some_and(|model| !model.is_truncated)
    }
}

pub(super) type PartResult = Result<(), Box<OpenObligation>>;

/// What one call of [`Induction::establish`] has done so far.
struct Search {
    root: ProofPart,
    /// The work at which it stops guessing.
    work_limit: u64,
    attempted: BTreeSet<ProofPart>,
    failure_counts: BTreeMap<ProofPart, usize>,
    /// The counterexamples that might be shown.
    failures: Vec<Failure>,
    /// For each guess, the part for whose sake it was made.
    guessed_for: BTreeMap<ProofPart, ProofPart>,
    /// The guesses that get their proofs before anything is known to use them.
    detours: Vec<ProofPart>,
}

impl Induction<'_, '_> {
    /// Tries to prove a part, along with all cubes that it turns out to need, and returns whether
    /// that succeeded. If not, [`Self::counterexample`] gets the most helpful counterexample.
    pub(crate) fn establish(&mut self, root: ProofPart) -> bool {
        // Most measures fail for good reasons, and the next one is cheaper than a guess.
        let is_optional = matches!(root, ProofPart::Required(it) if !self.required[it].is_at_rest);
        let mut work = if is_optional && !self.looks_nearby() { 0 } else { ROUTINE_GUESSES };
        if self.work_for_guesses > 0 {
            work = self.work_for_guesses;
            self.resume_suspended();
        }
        let mut search = Search {
            root,
            work_limit: self.prover.meter.work_spent.saturating_add(work),
            attempted: BTreeSet::new(),
            failure_counts: BTreeMap::new(),
            failures: Vec::new(),
            guessed_for: BTreeMap::new(),
            detours: Vec::new(),
        };

        while !self.dropped.contains(&root) && !self.prover.meter.is_out_of_budget() {
            let Some(needed) = self.first_unproved(root) else { return true };
            let mut detours =
                search.detours.iter().rev().filter(|it| self.outline.parts.contains(it));
            let part = detours.find_map(|&guess| self.first_unproved(guess)).unwrap_or(needed);
            search.attempted.insert(part);
            if !self.advance(&mut search, part) {
                // A search that may not guess freely goes on, with fewer of its initial cubes.
                let is_out_of_guesses =
                    self.work_for_guesses > 0 && self.prover.meter.work_spent >= search.work_limit;
                if is_out_of_guesses || self.granted.contains(&part) {
                    break;
                }
                self.drop_part(part);
            }
            if self.looks_nearby() {
                self.forget_unused_guesses(&mut search);
            }
        }

        if self.explains {
            self.report_best_failure(search.failures, &search.attempted);
        }
        false
    }

    /// Proves a part, or changes the invariant so that it is worth another try. Returns `false` if
    /// it can do neither.
    fn advance(&mut self, search: &mut Search, part: ProofPart) -> bool {
        let count = search.failure_counts.get(&part).copied().unwrap_or(0);
        let mut guessing = self.guessing(count, search.work_limit);
        self.compares_counts = self.context.has_route() && self.reads_count(part);

        // A guess needs no exact counterexample, and a rough one is much cheaper.
        let is_rough = guessing != Guessing::Nothing && self.looks_nearby();
        let result =
            if is_rough { self.prove_nearby(part, count) } else { self.insist(part, false) };
        let Err(mut open) = result else { return true };
        if is_rough && count == 0 && !open.is_decided() && self.trust_draft(part, &mut open) {
            return true;
        }
        if self.add_routine_invariants() {
            return true;
        }
        search.failure_counts.insert(part, count + 1);
        if count == 0 && part != search.root && self.try_without(part) {
            return true;
        }

        if is_rough && self.take_detour(search, part, open.model.is_none()) {
            return true;
        }

        // The initial cubes were not fitted to the simulated states, and these keep growing.
        let is_false = guessing != Guessing::Nothing
            && part.is_reached()
            && self.cube_of(part).cloned().is_some_and(|cube| self.is_sampled(&cube));
        if is_false {
            guessing = Guessing::Nothing;
        }

        let assumed = self.outline.parts.clone();
        let is_decided = open.is_decided() || (is_false && part != search.root);
        plant_bug!(self.context.omitted, "all cases", is_decided = false);
        let is_doubtful = is_rough && !is_decided;
        let first = if is_doubtful { guessing.min(Guessing::Simple) } else { guessing };
        let mut guess = self.strengthen_invariant(search.root, part, &open, first);
        if guess.is_none() && is_doubtful {
            let Err(exact) = self.insist(part, open.model.is_none()) else { return true };
            let is_new = exact.model.is_some();
            let rough = std::mem::replace(&mut open, exact);
            if is_new || first < guessing {
                let best = if is_new { &open } else { &rough };
                guess = self.strengthen_invariant(search.root, part, best, guessing);
            }
        }

        if let Some(guess) = guess {
            search.guessed_for.insert(guess, part);
        } else if self.split_for_counts(part, &open) {
            return true;
        } else if guessing == Guessing::Anything && part != search.root {
            self.presume_reachable(part, open.obligation.clone());
        }
        let number = guess.and_then(ProofPart::cube_number);
        if self.is_worth_reporting(search.root, part, number) {
            let OpenObligation { obligation, model } = *open;
            search.failures.push(Failure { obligation, model, assumed, guess });
        }
        guess.is_some()
    }

    /// A counterexample with counts may be spurious, so that the state after its step violates an
    /// earlier lemma. The cases of a written lemma assume those, so this splits it. Returns whether
    /// that is new.
    fn split_for_counts(&mut self, part: ProofPart, open: &OpenObligation) -> bool {
        let ProofPart::Reached(number) = part else { return false };
        let is_written = self.context.has_route() && !self.is_guess(part);
        let is_doubtful = open.model.as_ref().is_some_and(has_counts);
        if !is_written || !is_doubtful || !open.obligation.is_about_step {
            return false;
        }
        self.outline.split.insert(number)
    }

    /// A draft probably has all that a part needs, so this looks further before any other guess.
    /// Returns whether that has proved the part, and otherwise keeps the better counterexample.
    fn trust_draft(&mut self, part: ProofPart, open: &mut OpenObligation) -> bool {
        if self.work_for_guesses == 0 || self.prover.guesser.drafted().is_empty() {
            return false;
        }
        // The instances that are far from the goal would slow down the later tries.
        let nearby = self.warm_starts.clone();
        let result =
            self.prove_part(part, |it, query| it.solve_within(query, FAR_HORIZON, STEP_QUERY));
        let Err(further) = result else { return true };
        self.warm_starts = nearby;
        if further.model.is_some() || further.obligation.title != open.obligation.title {
            *open = *further;
        }
        false
    }

    /// Decides to prove the guesses for a part before it gets more of them, and returns whether any
    /// are left. A step that breaks the part often breaks such a guess first, whose counterexample
    /// is simpler. And if the solver is stuck, their proofs bring in related cubes.
    fn take_detour(&self, search: &mut Search, part: ProofPart, is_stuck: bool) -> bool {
        let guesses = search.guessed_for.iter().filter(|&(_, &user)| user == part);
        let mut open = Vec::from_iter(guesses.map(|(&guess, _)| guess));
        open.retain(|&it| !search.detours.contains(&it) && self.first_unproved(it).is_some());
        if !is_stuck {
            open.retain(|&it| self.cube_of(it).is_some_and(|cube| !is_routine(self.context, cube)));
            if open.len() < MAX_OPEN_GUESSES {
                return false;
            }
        }
        search.detours.extend(open.iter().rev());
        !open.is_empty()
    }

    /// Stops assuming the guesses that no proof has used, unless the part that they were made for
    /// is still open. Each assumed cube slows down all queries.
    fn forget_unused_guesses(&mut self, search: &mut Search) {
        let Induction { proofs, outline, .. } = self;
        let assumed = outline.parts.clone();
        search.guessed_for.retain(|guess, user| {
            let is_open =
                !proofs.contains_key(user) && (user.is_required() || assumed.contains(user));
            let is_used = proofs.contains_key(guess)
                || proofs.values().any(|proof| proof.needs.contains(guess));
            // A cube about reordered states may be about to need it as its base case.
            let twin = guess.cube_number().map(ProofPart::Reordered);
            let stays = is_open || is_used || twin.is_some_and(|twin| assumed.contains(&twin));
            if !stays {
                outline.parts.remove(guess);
            }
            stays
        });
    }

    /// Returns the nearest part without a proof among `root` and those that it rests on, apart from
    /// the [granted](Self::granted) ones.
    pub(super) fn first_unproved(&self, root: ProofPart) -> Option<ProofPart> {
        let is_excused = |part: &ProofPart| *part != root && self.granted.contains(part);
        let parts = self.with_dependencies(vec![root]);
        parts.into_iter().find(|part| !self.proofs.contains_key(part) && !is_excused(part))
    }

    /// Tries a part with all the work that it may have. If the solver gives up on a step, the route
    /// tries it case by case. `is_hard` says that it has given up on a short try already.
    pub(super) fn insist(&mut self, part: ProofPart, is_hard: bool) -> PartResult {
        let is_guess = self.is_guess(part);
        let mut max_work = MAX_WORK_FOR_GOAL.max(self.prover.meter.allowance.query);
        if is_guess {
            max_work = STEP_QUERY;
        }
        let is_hard = Cell::new(is_hard);
        let decide =
            |induction: &mut Self, it: &Obligation| induction.decide(it, max_work, is_hard.take());

        let may_split = self.context.has_route() && (!is_guess || self.work_for_guesses > 0);
        let unsplit = |number| !self.is_static(number) && !self.outline.split.contains(&number);
        let ProofPart::Reached(number) = part else { return self.prove_part(part, decide) };
        if !may_split || !unsplit(number) {
            return self.prove_part(part, decide);
        }

        let allowance = self.prover.meter.allowance;
        let query = allowance.query.min(STEP_QUERY);
        let result =
            self.within(Allowance { query, ..allowance }, |it| it.prove_part(part, decide));
        let is_step_left = result
            .as_ref()
            .is_err_and(|open| open.model.is_none() && open.obligation.is_about_step);
        plant_bug!(self.context.omitted, "all cases", is_step_left = true);
        if !is_step_left {
            return result;
        }
        self.outline.split.insert(number);
        let max_work = max_work.max(MAX_WORK_FOR_CASE);
        self.prove_part(part, |induction, it| induction.decide(it, max_work, false))
    }

    /// Tries a part with the instances near its goal. These reach further with each failure.
    pub(super) fn prove_nearby(&mut self, part: ProofPart, failure_count: usize) -> PartResult {
        self.prove_part(part, |induction, it| induction.solve_nearby(it, failure_count))
    }

    /// Tries a part with the work that is enough for most queries.
    pub(super) fn prove_quickly(&mut self, part: ProofPart) -> PartResult {
        self.prove_part(part, |induction, obligation| induction.solve(obligation, QUICK_WORK))
    }

    /// Whether the cube of a part reads a view that counts or collects.
    pub(super) fn reads_count(&self, part: ProofPart) -> bool {
        let encoding = &self.system.encoding;
        let rules = &encoding.program;
        let mut sources = self.system.local.clone();
        sources.retain(|&it| rules.has_state(it) || rules[it].arrival.is_some());
        let read = self.cube_of(part).into_iter().flat_map(cubes::tables).map(|(_, read)| read);
        let views = encoding.structure.cone_avoiding(read, &sources);
        views.into_iter().any(|view| {
            matches!(
                rules[view].kind,
                PredicateKind::Aggregate(AggregateKind::Count | AggregateKind::Collection, _)
            )
        })
    }

    pub(super) fn is_guess(&self, part: ProofPart) -> bool {
        self.cube_of(part).is_some_and(|cube| !self.prover.ledger.stated_cubes().contains(cube))
    }

    /// The solver uses whichever guesses come first, and each may need many more. So before we
    /// support a guess, we try to repeat the proofs that use it without it. Returns whether that
    /// has worked.
    fn try_without(&mut self, part: ProofPart) -> bool {
        if (self.work_for_guesses == 0 && !self.guesses_routine) || !self.is_guess(part) {
            return false;
        }
        let users = self.proofs.iter().filter(|(_, proof)| proof.needs.contains(&part));
        let users = Vec::from_iter(users.map(|(&user, _)| user));
        // A cube about reordered states always needs its base case.
        let reordered = part.cube_number().map(ProofPart::Reordered);
        if part.is_reached() && reordered.is_some_and(|twin| self.outline.parts.contains(&twin)) {
            return false;
        }

        self.outline.parts.remove(&part);
        let is_needed = users.into_iter().any(|user| {
            self.prove_part(user, |induction, obligation| {
                induction.solve(obligation, rations::WITHOUT_GUESS.of(STEP_QUERY))
            })
            .is_err()
        });
        if is_needed {
            self.outline.parts.insert(part);
        }
        !is_needed
    }

    /// Proves a part from the current invariant, or returns its first obligation that stays open.
    fn prove_part(
        &mut self,
        part: ProofPart,
        solve: impl Fn(&mut Self, &Obligation) -> QueryResult,
    ) -> PartResult {
        let assumed: Vec<ProofPart> = self.outline.parts.iter().copied().collect();
        let mut proof = self.take_unfinished(part);
        if let ProofPart::Reordered(number) = part {
            // The base case: reordering starts from a reachable state.
            proof.needs.insert(ProofPart::Reached(number));
        }

        for obligation in self.obligations(part).into_iter().skip(proof.queries.len()) {
            let model = match solve(self, &obligation) {
                QueryResult::Unsatisfiable(mut refutation) => {
                    // Only the cubes in the unsatisfiable core need proofs of their own.
                    self.prover.meter.trim(&mut refutation, STEP_QUERY);
                    for source in refutation.sources() {
                        if let AxiomSource::Invariant(index) = source {
                            proof.needs.insert(assumed[index]);
                        }
                    }
                    proof.queries.push((obligation.title, Arc::new(refutation)));
                    continue;
                }
                QueryResult::Saturated(model) => Some(model),
                QueryResult::Exhausted(_) => None,
            };
            self.unfinished = Some((part, proof));
            return Err(Box::new(OpenObligation { obligation, model }));
        }
        self.proofs.insert(part, proof);
        Ok(())
    }

    /// Returns the queries that the latest try has refuted, if that was about the same cube and all
    /// that it has used is still assumed. Splitting a consecution leaves the initiation before it.
    fn take_unfinished(&mut self, part: ProofPart) -> PartProof {
        match self.unfinished.take() {
            Some((earlier, proof))
                if earlier == part
                    && part.is_reached()
                    && proof.needs.is_subset(&self.outline.parts) =>
            {
                proof
            }
            _ => PartProof::default(),
        }
    }

    /// Gives up a part, and withdraws the proofs that assumed it.
    pub(super) fn drop_part(&mut self, part: ProofPart) {
        self.dropped.insert(part);
        let was_assumed = self.outline.parts.remove(&part);
        if was_assumed && self.work_for_guesses == 0 {
            self.suspended.insert(part);
        }
        if was_assumed {
            tracing::trace!(cube = self.show_part(part), "dropped");
        }
        self.proofs.retain(|_, proof| !proof.needs.contains(&part));
        if let ProofPart::Reached(number) = part {
            self.drop_part(ProofPart::Reordered(number));
        }
    }

    /// Assumes those parts again that have failed only without guesses.
    pub(crate) fn resume_suspended(&mut self) {
        for part in std::mem::take(&mut self.suspended) {
            self.dropped.remove(&part);
            self.outline.parts.insert(part);
        }
    }

    /// Adds the routine invariants if they are wanted, and returns whether any of them is new.
    pub(super) fn add_routine_invariants(&mut self) -> bool {
        if !std::mem::take(&mut self.wants_routine) {
            return false;
        }
        let count = self.outline.parts.len();
        let mut cubes = self.prover.guesser.routine_invariants(&mut self.prover.meter).to_vec();
        let has_prophecy = self.outline.cubes.values().any(cubes::is_prophetic);
        if self.vocabulary == Vocabulary::History || has_prophecy {
            let events = self.ghost_events();
            let Prover { guesser, meter, .. } = self.prover;
            cubes.extend(guesser.history_invariants(&events, has_prophecy, meter));
        }
        for cube in &cubes {
            tracing::trace!(
                cube = cubes::show(cube, self.context.program, &self.context.rules),
                "from a template"
            );
            if let Some(number) = self.assume(cube.clone())
                && !self.after_updates.is_empty()
                && self.outline.parts.contains(&ProofPart::Reached(number))
                && self.is_new(cube, ProofPart::Reordered)
            {
                self.outline.parts.insert(ProofPart::Reordered(number));
            }
        }
        if self.looks_nearby() {
            for cube in self.prover.guesser.sequence_laws(&mut self.prover.meter) {
                self.assume_guess(cube);
            }
        }
        self.outline.parts.len() > count
    }

    /// Assumes the cubes that simulation suggests for a stated outcome, if guesses are allowed.
    pub(crate) fn add_draft(&mut self) {
        if !self.prover.meter.may_guess() || self.context.program.outcomes.is_empty() {
            return;
        }
        self.add_routine_invariants();
        let tables = self.visible_tables(&[Aspect::Kept, Aspect::Flying, Aspect::Ever], None);
        let mut stated = self.prover.ledger.stated_cubes();
        stated.extend(cubes::key_violations(self.context.program, &self.context.rules));
        let Prover { guesser, meter, .. } = self.prover;
        for cube in guesser.draft(tables.into_keys().collect(), stated, meter) {
            self.assume_guess(cube);
        }
    }

    fn assume_guess(&mut self, cube: Cube) {
        if self.is_new(&cube, ProofPart::Reached) {
            let guess = self.add_guess(cube, ProofPart::Reached, None);
            tracing::trace!(cube = guess.and_then(|it| self.show_part(it)), ?guess, "assumed");
        }
    }

    /// Returns the cube of a part, for the log.
    pub(super) fn show_part(&self, part: ProofPart) -> Option<String> {
        Some(cubes::show(self.cube_of(part)?, self.context.program, &self.system.encoding.program))
    }

    /// Whether a bounded search finds a simulated state that matches a cube.
    pub(crate) fn is_sampled(&mut self, cube: &Cube) -> bool {
        self.prover.guesser.samples(&mut self.prover.meter).index.has_match(cube)
    }
}
