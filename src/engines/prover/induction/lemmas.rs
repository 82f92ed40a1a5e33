//! Checks the lemmas that the user wrote, which is the first stage of the [route](crate::schedule).
//!
//! As in Ivy, a lemma is to blame only if a step breaks it although all lemmas held before. So each
//! is a separate problem, and they are solved on all threads. A problem gets its own solver and a
//! fixed amount of work, and whatever follows the first failure is discarded, so the result does
//! not depend on the number of threads.

use super::Induction;
use super::failure::Failure;
use super::search::OpenObligation;
use crate::claims::outline::{PartProof, Progress, ProofPart};
use crate::claims::{ClaimId, Prover};
use crate::counterexample::CandidateCounterexample;
use crate::guess::samples::{SimulatedViolation, find_violation};
use crate::schedule::{STEP_QUERY, Scheduled as _, share};
use crate::translate::rules::{AggregateKind, PredicateKind};
use crate::{ProofAssumption, cubes};
use dedalus::plant_bug;
use dedalus::program::HintKind;
use dedalus::program::cube::Cube;
use smt::ground::with_fresh_context;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

/// What is known about a lemma that only proofs read.
#[derive(Debug, Clone)]
pub enum HintStatus {
    /// It holds, under these assumptions.
    Proved(BTreeSet<ProofAssumption>),
    /// A run violates it.
    False(Box<SimulatedViolation>),
    /// The first state or some step may violate it, even if all lemmas hold before that step. For a
    /// lemma with `finally`, a state at rest may violate it.
    NotInductive(CandidateCounterexample),
    /// It follows from the other lemmas, of which some are not proved. One with `finally` may also
    /// be waiting for the proof that the state settles.
    Conditional,
    /// The solver gave up. This names the obligation that is left, if there is one.
    Unknown(Option<String>),
    /// The route has ended before this lemma.
    Unchecked,
}

impl HintStatus {
    /// Returns the obligation that has failed, with a state if the solver has found one.
    pub fn counterexample(&self) -> Option<CandidateCounterexample> {
        match self {
            HintStatus::NotInductive(found) => Some(found.clone()),
            HintStatus::Unknown(Some(left)) => Some(CandidateCounterexample::without_facts(left)),
            _ => None,
        }
    }

    /// Returns the status of a lemma whose proof has ended with this counterexample.
    pub(crate) fn after(counterexample: Option<CandidateCounterexample>) -> HintStatus {
        match counterexample {
            Some(found) if found.has_state() => HintStatus::NotInductive(found),
            other => HintStatus::Unknown(other.and_then(|found| found.obligation)),
        }
    }
}

/// A lemma whose proof may use those that stand before it, in the same state. It is a hint about
/// states, or a lemma without keywords that reads only static relations.
#[derive(Debug, Clone)]
pub(crate) struct OrderedLemma {
    pub cube: Cube,
    /// The claim of a lemma without keywords.
    pub claim: Option<ClaimId>,
}

/// What a thread has found out about one part.
struct Attempt {
    result: Result<PartProof, Box<OpenObligation>>,
    /// Whether it has split the consecution.
    is_split: bool,
    queries: u64,
    work: u64,
}

impl Prover<'_> {
    /// Returns [`Self::lemmas`].
    pub(crate) fn ordered_lemmas(&self) -> Vec<OrderedLemma> {
        let mut lemmas = Vec::new();
        for hint in self.rules.hints.iter().filter(|hint| hint.kind == HintKind::States) {
            lemmas.push((hint.span, OrderedLemma { cube: hint.cube.clone(), claim: None }));
        }
        for claim in ClaimId::range(self.entries.len()) {
            if let Some(property) = self.property_of(claim)
                && let Some(cube) = self.static_cube(claim)
            {
                lemmas
                    .push((property.span, OrderedLemma { cube: cube.clone(), claim: Some(claim) }));
            }
        }
        lemmas.sort_by_key(|&(span, _)| span);
        lemmas.into_iter().map(|(_, lemma)| lemma).collect()
    }

    /// Checks the ordered lemmas, and records the first that fails.
    pub(crate) fn check_lemmas(&mut self) {
        let Some(mut induction) = self.start_induction(None) else { return };
        let failure = induction.first_false_lemma().or_else(|| induction.first_open_lemma());
        induction.save_progress();
        // An interrupted query says nothing about its lemma.
        let is_interrupted = self.budget.check().is_err();
        self.route.failed_lemma = if is_interrupted { None } else { failure };
    }

    /// Tries to prove each hint about states from those that do not fail.
    pub(crate) fn prove_hints(&mut self) {
        let hints = Vec::from_iter(self.rules.hints_of(HintKind::States).cloned());
        if let Some(mut induction) = self.start_induction(None) {
            induction.explains = false;
            for number in Vec::from_iter(hints.iter().filter_map(|hint| induction.number_of(hint)))
            {
                induction.establish(ProofPart::Reached(number));
            }
            induction.save_progress();
        }
        for claim in ClaimId::range(self.entries.len()) {
            if self.entries[claim].implied_by.is_some() {
                self.find_invariant(claim, 0);
            }
        }
    }

    /// Returns whether the lemma at this position is proved by now. With `may_guess`, it gets a few
    /// guesses first.
    pub(crate) fn is_repaired(&mut self, position: usize, may_guess: bool) -> bool {
        let cube = self.lemmas[position].cube.clone();
        self.within(self.allow_explanation(), |prover| {
            let Some(mut induction) = prover.start_induction(None) else { return false };
            let Some(part) = induction.number_of(&cube).map(ProofPart::Reached) else {
                return false;
            };
            if may_guess {
                induction.work_for_guesses = STEP_QUERY / 2;
                induction.explains = false;
                induction.establish(part);
                induction.save_progress();
            }
            induction.first_unproved(part).is_none()
        })
    }

    /// Returns the result for each hint.
    pub(crate) fn judge_hints(&mut self) -> Vec<HintStatus> {
        (0..self.rules.hints.len()).map(|hint| self.judge_hint(hint)).collect()
    }

    fn judge_hint(&mut self, hint: usize) -> HintStatus {
        let cube = self.rules.hints[hint].cube.clone();
        let status = match self.rules.hints[hint].kind {
            HintKind::Runs => {
                let claim = self.proved_claims().find(|&it| self.entries[it].hint == Some(hint));
                let Some(claim) = claim else { return HintStatus::Unknown(None) };
                Some(HintStatus::Proved(self.assumptions_of_hint(&[claim], BTreeSet::new())))
            }
            HintKind::States => self.start_induction(None).map(|mut it| it.judge(&cube)),
            HintKind::Rest => self.route.final_lemmas.get(&hint).cloned(),
        };
        status.unwrap_or(HintStatus::Unchecked)
    }
}

impl Induction<'_, '_> {
    fn judge(&mut self, hint: &Cube) -> HintStatus {
        if let Some(part) = self.number_of(hint).map(ProofPart::Reached)
            && self.first_unproved(part).is_none()
        {
            return self.status_of_proved(part);
        }

        let is_hint = |position: usize| self.prover.lemmas[position].cube == *hint;
        match &self.prover.route.failed_lemma {
            Some((position, status)) if is_hint(*position) => status.clone(),
            _ if (0..self.prover.route.passed_lemmas).any(is_hint) => HintStatus::Conditional,
            _ => HintStatus::Unchecked,
        }
    }

    fn status_of_proved(&mut self, hint: ProofPart) -> HintStatus {
        let parts = self.with_dependencies(vec![hint]);
        let queries = parts.iter().flat_map(|part| &self.proofs[part].queries);
        let sources = queries.flat_map(|(_, refutation)| refutation.sources()).collect();
        let restated =
            parts.iter().filter_map(|part| self.outline.restated.get(&part.cube_number()?));
        HintStatus::Proved(
            self.prover.assumptions_of_hint(&Vec::from_iter(restated.copied()), sources),
        )
    }

    /// Returns the position of the first hint that a simulated run violates, with that run. The
    /// searches do the same for the lemmas without keywords.
    fn first_false_lemma(&mut self) -> Option<(usize, HintStatus)> {
        if !self.prover.limits.simulates {
            return None;
        }
        for (position, lemma) in self.prover.lemmas.clone().into_iter().enumerate() {
            if lemma.claim.is_none()
                && let Some(number) = self.number_of(&lemma.cube)
                && self.first_unproved(ProofPart::Reached(number)).is_some()
                && self.is_sampled(&lemma.cube)
                && let Prover { task, rules, budget, .. } = &self.prover
                && let Some(violation) = find_violation(task.program, rules, &lemma.cube, budget)
            {
                self.drop_part(ProofPart::Reached(number));
                return Some((position, HintStatus::False(Box::new(violation))));
            }
        }
        None
    }

    /// Proves the lemmas and what they need, and returns the position and the status of the first
    /// that does not follow from the others.
    fn first_open_lemma(&mut self) -> Option<(usize, HintStatus)> {
        self.resume_lemmas();
        let numbers = self.prover.lemmas.iter().map_while(|lemma| self.number_of(&lemma.cube));
        let mut lemmas = Vec::from_iter(numbers.map(ProofPart::Reached));

        // Routine invariants can bring in further assumptions, so each lemma first does without.
        let mut open = lemmas.clone();
        open.retain(|lemma| !self.proofs.contains_key(lemma));
        self.prove_in_parallel(&open, &[], |worker, part| worker.prove_quickly(part));
        self.add_routine_invariants();

        let mut failure = None;
        // A property that is not inductive may have another proof, so the lemmas can wait for it.
        let mut awaited = BTreeSet::new();
        loop {
            let mut wave = self.with_dependencies(lemmas.clone());
            wave.retain(|part| !self.proofs.contains_key(part) && !awaited.contains(part));
            if wave.is_empty() {
                break;
            }
            if self.prover.total_left() == 0 {
                return self.first_unchecked(&lemmas);
            }
            let assumed = self.outline.parts.clone();
            for (part, open) in
                self.prove_in_parallel(&wave, &lemmas, |worker, part| worker.insist(part))
            {
                if let Some(position) = lemmas.iter().position(|&lemma| lemma == part) {
                    lemmas.truncate(position);
                    awaited.insert(part);
                    failure = Some((part, open, assumed.clone()));
                } else if self.is_guess(part) {
                    self.drop_part(part);
                } else {
                    awaited.insert(part);
                }
            }
        }

        let position = lemmas.len();
        self.prover.route.passed_lemmas = position;
        let Some((part, open, assumed)) = failure else {
            // The transition system cannot express the next lemma.
            let is_left = position < self.prover.lemmas.len();
            return is_left.then_some((position, HintStatus::Unknown(None)));
        };
        let OpenObligation { obligation, model } = *open;
        let is_refuted = model.is_some();
        self.report(Failure { obligation, model: model.unwrap_or_default(), assumed, guess: None });
        if is_refuted {
            self.drop_part(part);
        }
        Some((position, HintStatus::after(self.counterexample.take())))
    }

    /// Returns the first lemma that lacks a proof because the route has run out of work.
    fn first_unchecked(&mut self, lemmas: &[ProofPart]) -> Option<(usize, HintStatus)> {
        let passed = lemmas.iter().take_while(|lemma| self.proofs.contains_key(lemma));
        self.prover.route.passed_lemmas = passed.count();
        let position = lemmas.iter().position(|&lemma| self.first_unproved(lemma).is_some())?;
        Some((position, HintStatus::Unchecked))
    }

    /// Assumes all stated cubes, including those that an earlier proof has given up.
    fn resume_lemmas(&mut self) {
        for cube in self.prover.stated_cubes() {
            if let Some(part) = self.number_of(&cube).map(ProofPart::Reached) {
                self.suspended.remove(&part);
                self.dropped.remove(&part);
                self.outline.parts.insert(part);
            }
        }
    }

    /// Tries the parts of a wave, up to the first of the `lemmas` that fails. Keeps the proofs, and
    /// returns the failures.
    ///
    /// The part with which the work reaches its total is discarded, as are all later ones. A thread
    /// may not know yet what the earlier parts take, but then only does too much.
    fn prove_in_parallel(
        &mut self,
        wave: &[ProofPart],
        lemmas: &[ProofPart],
        prove: fn(&mut Induction<'_, '_>, ProofPart) -> Result<(), Box<OpenObligation>>,
    ) -> Vec<(ProofPart, Box<OpenObligation>)> {
        let Prover { task, theory, limits, budget, .. } = *self.prover;
        let Induction { system, outline, tables, .. } = &*self;
        let attempt = |part, total| {
            let mut prover = Prover::new(task, theory, limits, budget);
            prover.allowance = prover.allowance.for_each_query(limits.route).with_total(total);
            let mut worker =
                Induction::new(&mut prover, tables.clone(), Progress::new(system.clone()));
            worker.outline = outline.clone();
            let result = prove(&mut worker, part);
            worker.into_attempt(part, result)
        };

        let total = self.prover.total_left();
        let last_needed = AtomicUsize::new(wave.len());
        let spent = Vec::from_iter(wave.iter().map(|_| AtomicU64::new(0)));
        let mut attempts = Vec::from_iter(wave.iter().map(|_| None));
        budget.threads.share(&mut attempts, |index, slot| {
            let earlier = spent[..index].iter().map(|work| work.load(Ordering::Relaxed));
            let left = total.saturating_sub(earlier.sum());
            if index <= last_needed.load(Ordering::Relaxed) && left > 0 {
                let done = slot.insert(with_fresh_context(|| attempt(wave[index], left)));
                spent[index].store(done.work, Ordering::Relaxed);
                if done.result.is_err() && lemmas.contains(&wave[index]) {
                    last_needed.fetch_min(index, Ordering::Relaxed);
                }
            }
        });
        attempts.truncate(last_needed.into_inner() + 1);

        let mut failures = Vec::new();
        for (&part, attempt) in wave.iter().zip(attempts.into_iter().flatten()) {
            // The thread has already reported this work as progress.
            self.prover.work_spent += attempt.work.min(self.prover.total_left());
            if self.prover.total_left() == 0 {
                break;
            }
            self.prover.queries += attempt.queries;
            match attempt.result {
                Ok(proof) => {
                    if attempt.is_split {
                        self.outline.split.extend(part.cube_number());
                    }
                    self.proofs.insert(part, proof);
                }
                Err(open) => failures.push((part, open)),
            }
        }
        failures
    }

    fn into_attempt(mut self, part: ProofPart, result: Result<(), Box<OpenObligation>>) -> Attempt {
        Attempt {
            result: result.map(|()| self.proofs.remove(&part).unwrap_or_default()),
            is_split: part.cube_number().is_some_and(|it| self.outline.split.contains(&it)),
            queries: self.prover.queries,
            work: self.prover.work_spent,
        }
    }

    /// Proves a cube as a whole. If it is stated, it gets further tries: with the laws of counts,
    /// and case by case.
    fn insist(&mut self, part: ProofPart) -> Result<(), Box<OpenObligation>> {
        if self.is_guess(part) {
            return self.prove_part(part);
        }
        let has_cases = part.cube_number().is_some_and(|number| !self.is_static(number));
        let share = if has_cases { share::WHOLE_LEMMA } else { share::ALL };
        let as_whole = self.prover.allowance.for_each_query(share.of(self.prover.limits.route));
        let mut result = self.within(as_whole, |induction| induction.prove_part(part));
        let skips_whole = false;
        plant_bug!(self.prover.limits.skipped_obligation, "all cases", skips_whole = true);

        if result.is_err() && self.reads_count(part) {
            self.compares_counts = true;
            result = self.within(as_whole, |induction| induction.prove_part(part));
        }
        let is_step_left = result
            .as_ref()
            .is_err_and(|open| open.model.is_none() && open.obligation.is_about_step);
        if skips_whole || is_step_left {
            self.outline.split.extend(part.cube_number());
            result = self.prove_part(part);
        }
        result
    }

    /// Whether the cube of a part reads a view that counts or collects.
    fn reads_count(&self, part: ProofPart) -> bool {
        let encoding = &self.system.encoding;
        let rules = &encoding.program;
        let mut sources = self.system.local.clone();
        sources.retain(|&it| rules.has_state(it) || rules.predicates[it].arrival.is_some());
        let read = self.cube_of(part).into_iter().flat_map(cubes::tables).map(|(_, read)| read);
        let views = encoding.structure.cone_avoiding(read, &sources);
        views.into_iter().any(|view| {
            matches!(
                rules.predicates[view].kind,
                PredicateKind::Aggregate(AggregateKind::Count | AggregateKind::Collection, _)
            )
        })
    }
}
