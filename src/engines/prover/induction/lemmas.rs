//! Checks the lemmas that the user wrote, which is the first stage of the [route](crate::schedule).
//!
//! As in Ivy, a lemma is to blame only if a step breaks it although all lemmas held before. So each
//! is a separate problem, and they are solved on all threads. A problem gets its own solver and a
//! fixed amount of work, and whatever follows the first failure is discarded, so the result does
//! not depend on the number of threads.

use super::Induction;
use super::failure::Failure;
use super::search::OpenObligation;
use crate::claims::{PartProof, Progress, ProofPart};
use crate::counterexample::CandidateCounterexample;
use crate::cubes::{self, Cube};
use crate::guess::{SimulatedViolation, find_violation};
use crate::meter::Metered as _;
use crate::rations::{self, STEP_QUERY};
use crate::rule::Prover;
use crate::support::assumptions_of_hint;
use crate::translate::{AggregateKind, PredicateKind, ProofAssumption};
use dedalus::plant_bug;
use dedalus::program::HintKind;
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

/// What a thread has found out about one part.
struct PartResult {
    result: Result<PartProof, Box<OpenObligation>>,
    /// Whether it has split the consecution.
    is_split: bool,
    queries: u64,
    work: u64,
}

/// How far the check of the [ordered lemmas](crate::claims::Ledger::lemmas) has come.
#[derive(Default)]
pub(crate) struct LemmaCheck {
    /// The number of leading lemmas that follow from all lemmas together.
    passed: usize,
    /// The position of the first lemma that fails, and why it does.
    pub failed: Option<(usize, HintStatus)>,
}

impl LemmaCheck {
    /// Checks the lemmas, and records the first that fails.
    pub(crate) fn run(&mut self, prover: &mut Prover<'_>) {
        let Some(mut induction) = Induction::start(prover, None) else { return };
        let failure =
            induction.first_false_lemma().or_else(|| induction.first_open_lemma(&mut self.passed));
        induction.save_progress();
        // An interrupted query says nothing about its lemma.
        let is_interrupted = prover.context.budget.check().is_err();
        self.failed = if is_interrupted { None } else { failure };
    }

    /// Returns whether a lemma has failed, but is proved by now. If the attempt guesses, the lemma
    /// gets a few guesses first.
    pub(crate) fn is_repaired(&self, prover: &mut Prover<'_>) -> bool {
        let Some((position, _)) = self.failed else { return false };
        let cube = prover.ledger.lemmas[position].cube.clone();
        prover.within(prover.meter.allow_explanation(), |prover| {
            let Some(mut induction) = Induction::start(prover, None) else { return false };
            let Some(part) = induction.part_for(&cube) else { return false };
            if induction.prover.meter.may_guess() {
                induction.work_for_guesses = rations::REPAIR_GUESSES.of(STEP_QUERY);
                induction.explains = false;
                induction.establish(part);
                induction.save_progress();
            }
            induction.first_unproved(part).is_none()
        })
    }

    /// Returns the result for a hint about states, unless it is unchecked.
    pub(crate) fn judge(&self, prover: &mut Prover<'_>, hint: &Cube) -> Option<HintStatus> {
        let induction = Induction::start(prover, None)?;
        if let Some(part) = induction.part_for(hint)
            && induction.first_unproved(part).is_none()
        {
            let parts = induction.with_dependencies(vec![part]);
            let queries = parts.iter().flat_map(|part| &induction.proofs[part].queries);
            let sources = queries.flat_map(|(_, refutation)| refutation.sources()).collect();
            let restated = parts
                .iter()
                .filter_map(|part| induction.outline.restated.get(&part.cube_number()?));
            let claims = Vec::from_iter(restated.copied());
            return Some(HintStatus::Proved(assumptions_of_hint(prover, &claims, sources)));
        }

        let is_hint = |position: usize| prover.ledger.lemmas[position].cube == *hint;
        match &self.failed {
            Some((position, status)) if is_hint(*position) => Some(status.clone()),
            _ => (0..self.passed).any(is_hint).then_some(HintStatus::Conditional),
        }
    }
}

/// Tries to prove each hint about states from those that do not fail.
pub(crate) fn establish_hints(prover: &mut Prover<'_>) {
    let Some(mut induction) = Induction::start(prover, None) else { return };
    induction.explains = false;
    let hints = induction.context.rules.hints_of(HintKind::States);
    for part in Vec::from_iter(hints.filter_map(|hint| induction.part_for(hint))) {
        induction.establish(part);
    }
    induction.save_progress();
}

impl Induction<'_, '_> {
    /// Returns the position of the first hint that a simulated run violates, with that run. The
    /// searches do the same for the lemmas without keywords.
    fn first_false_lemma(&mut self) -> Option<(usize, HintStatus)> {
        if !self.context.limits.simulates {
            return None;
        }
        for (position, lemma) in self.prover.ledger.lemmas.clone().into_iter().enumerate() {
            if lemma.claim.is_none()
                && let Some(part) = self.part_for(&lemma.cube)
                && self.first_unproved(part).is_some()
                && self.is_sampled(&lemma.cube)
                && let Some(violation) = find_violation(self.context, &lemma.cube)
            {
                self.drop_part(part);
                return Some((position, HintStatus::False(Box::new(violation))));
            }
        }
        None
    }

    /// Proves the lemmas and what they need, and returns the position and the status of the first
    /// that does not follow from the others. `passed` becomes the number of those before it.
    fn first_open_lemma(&mut self, passed: &mut usize) -> Option<(usize, HintStatus)> {
        self.resume_lemmas();
        let ordered = self.prover.ledger.lemmas.iter();
        let mut lemmas = Vec::from_iter(ordered.map_while(|lemma| self.part_for(&lemma.cube)));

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
            if self.prover.meter.total_left() == 0 {
                *passed = lemmas.iter().take_while(|lemma| self.proofs.contains_key(lemma)).count();
                let position =
                    lemmas.iter().position(|&lemma| self.first_unproved(lemma).is_some())?;
                return Some((position, HintStatus::Unchecked));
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
        *passed = position;
        let Some((part, open, assumed)) = failure else {
            // The transition system cannot express the next lemma.
            let is_left = position < self.prover.ledger.lemmas.len();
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

    /// Assumes all stated cubes, including those that an earlier proof has given up.
    fn resume_lemmas(&mut self) {
        for cube in self.prover.ledger.stated_cubes() {
            if let Some(part) = self.part_for(&cube) {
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
        let allowance = self.prover.meter.allowance.for_each_query(self.context.limits.route);
        let Induction { context, system, outline, tables, .. } = &*self;
        let attempt = |part, total| {
            let mut prover = Prover::new(context);
            prover.meter.allowance = allowance.with_total(total);
            let mut worker =
                Induction::new(&mut prover, tables.clone(), Progress::new(system.clone()));
            worker.outline = outline.clone();
            let result = prove(&mut worker, part);
            worker.into_result(part, result)
        };

        let total = self.prover.meter.total_left();
        let last_needed = AtomicUsize::new(wave.len());
        let spent = Vec::from_iter(wave.iter().map(|_| AtomicU64::new(0)));
        let mut attempts = Vec::from_iter(wave.iter().map(|_| None));
        context.budget.threads.share(&mut attempts, |index, slot| {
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
            self.prover.meter.work_spent += attempt.work.min(self.prover.meter.total_left());
            if self.prover.meter.total_left() == 0 {
                break;
            }
            self.prover.meter.queries += attempt.queries;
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

    fn into_result(
        mut self,
        part: ProofPart,
        result: Result<(), Box<OpenObligation>>,
    ) -> PartResult {
        PartResult {
            result: result.map(|()| self.proofs.remove(&part).unwrap_or_default()),
            is_split: part.cube_number().is_some_and(|it| self.outline.split.contains(&it)),
            queries: self.prover.meter.queries,
            work: self.prover.meter.work_spent,
        }
    }

    /// Proves a cube as a whole. If it is stated, it gets further tries: with the laws of counts,
    /// and case by case.
    fn insist(&mut self, part: ProofPart) -> Result<(), Box<OpenObligation>> {
        if self.is_guess(part) {
            return self.prove_part(part);
        }
        let has_cases = part.cube_number().is_some_and(|number| !self.is_static(number));
        let share = if has_cases { rations::WHOLE_LEMMA } else { rations::ALL };
        let as_whole =
            self.prover.meter.allowance.for_each_query(share.of(self.context.limits.route));
        let mut result = self.within(as_whole, |induction| induction.prove_part(part));
        let skips_whole = false;
        plant_bug!(self.context.omitted, "all cases", skips_whole = true);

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
}
