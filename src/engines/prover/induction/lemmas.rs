//! Checks the lemmas that the user wrote, which is the first stage of the [route](crate::schedule).
//!
//! As in Ivy, a lemma is to blame only if a step breaks it although all lemmas held before. So each
//! is a separate problem, and one check finds all that fail:
//!
//! 1. Simulated states show which lemmas are false.
//! 2. The others are tried on all threads. Each gets its own solver and a fixed amount of work, so
//!    the result does not depend on the number of threads.
//! 3. Those that are left get the help of a draft and of guesses, one after the other.
//! 4. If the solver has only given up, it gets a share of the work that remains.

use super::{Induction, Obligation};
use crate::claims::{PartProof, Progress, ProofPart};
use crate::counterexample::{CandidateCounterexample, Remark};
use crate::cubes::Cube;
use crate::guess::SimulatedViolation;
use crate::meter::{Allowance, Metered as _};
use crate::rations;
use crate::rule::Prover;
use crate::support::assumptions_of_hint;
use crate::translate::ProofAssumption;
use dedalus::program::HintKind;
use smt::ground::with_fresh_context;
use smt::instantiation::WarmStart;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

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
    /// The solver gave up. This has the obligation that is left, if there is one.
    Unknown(Option<CandidateCounterexample>),
    /// The work has ended before this lemma.
    Unchecked,
}

impl HintStatus {
    /// Returns the obligation that has failed, with a state if the solver has found one.
    pub fn counterexample(&self) -> Option<CandidateCounterexample> {
        match self {
            HintStatus::NotInductive(found) | HintStatus::Unknown(Some(found)) => {
                Some(found.clone())
            }
            _ => None,
        }
    }

    /// Returns the run that violates the lemma, if it is false.
    pub fn violation(&self) -> Option<&SimulatedViolation> {
        if let HintStatus::False(run) = self { Some(run) } else { None }
    }

    /// Returns the status of a lemma whose proof has ended with this counterexample.
    pub(crate) fn after(counterexample: Option<CandidateCounterexample>) -> HintStatus {
        match counterexample {
            Some(found) if found.has_state() && !found.is_undecided() => {
                HintStatus::NotInductive(found)
            }
            other => HintStatus::Unknown(other),
        }
    }
}

/// What a thread has found out about one part.
struct WorkerResult {
    proof: Option<PartProof>,
    /// Whether it has split the consecution.
    is_split: bool,
    /// Where its queries have got to, if the part stays open.
    warm_starts: BTreeMap<String, WarmStart>,
    queries: u64,
    work: u64,
}

/// The result for the [ordered lemmas](crate::claims::Ledger::lemmas), by their positions.
#[derive(Default)]
pub(crate) struct LemmaCheck {
    /// Those that follow from all lemmas together.
    passed: BTreeSet<usize>,
    /// Why each of the others fails.
    pub failed: BTreeMap<usize, HintStatus>,
}

impl LemmaCheck {
    /// Checks the lemmas. Those that fail stay [granted](crate::claims::Ledger::granted).
    pub(crate) fn run(&mut self, prover: &mut Prover<'_>) {
        let Some(mut induction) = Induction::start(prover, None) else { return };
        induction.grant_stated_cubes();
        let mut open = BTreeMap::new();
        for (position, lemma) in induction.prover.ledger.lemmas.clone().into_iter().enumerate() {
            let Some(part) = induction.part_for(&lemma.cube) else {
                // The transition system cannot express it.
                self.failed.insert(position, HintStatus::Unknown(None));
                continue;
            };
            // The searches test the lemmas without keywords.
            if lemma.claim.is_none()
                && let Some(run) = induction.find_violation(&lemma.cube)
            {
                self.failed.insert(position, HintStatus::False(Box::new(run)));
            } else {
                open.insert(position, part);
            }
        }

        induction.prove_most(&Vec::from_iter(open.values().copied()));
        self.finish(&mut induction, &mut open);
        induction.save_progress();

        // An interrupted query says nothing about its lemma.
        if prover.context.budget.check().is_err() {
            self.failed.clear();
        }
        let ledger = &mut prover.ledger;
        ledger.granted = self.failed.keys().map(|&it| ledger.lemmas[it].cube.clone()).collect();
    }

    /// Takes steps 3 and 4 for the open lemmas.
    fn finish(&mut self, induction: &mut Induction<'_, '_>, open: &mut BTreeMap<usize, ProofPart>) {
        let route = induction.context.limits.route;
        let count = open.values().filter(|&&it| induction.first_unproved(it).is_some()).count();
        if count > 0 {
            induction.add_draft();
        }
        let meter = &induction.prover.meter;
        induction.work_for_guesses =
            meter.for_guesses(rations::REPAIR_GUESSES, meter.total_left()) / count.max(1) as u64;
        self.judge_each(induction, open, route);

        induction.work_for_guesses = 0;
        open.retain(|position, _| self.failed.contains_key(position));
        let is_stuck = |status: &HintStatus| {
            let left = status.counterexample().filter(CandidateCounterexample::is_undecided);
            left.is_some_and(|left| !left.remarks.contains(&Remark::UnfinishedDerivation))
        };
        let left = rations::STUCK_QUERIES.of(induction.prover.meter.total_left());
        let work = left / open.len().max(1) as u64;
        if self.failed.values().all(is_stuck) && work > route && induction.context.limits.is_last {
            induction.guesses_routine = false;
            self.judge_each(induction, open, work);
        }
    }

    fn judge_each(
        &mut self,
        induction: &mut Induction<'_, '_>,
        lemmas: &BTreeMap<usize, ProofPart>,
        query: u64,
    ) {
        for (&position, &part) in lemmas {
            let meter = &induction.prover.meter;
            let allowance = Allowance { query, ..meter.allow(u64::MAX) };
            let is_open = induction.first_unproved(part).is_some();
            if is_open && meter.total_left() == 0 {
                self.failed.entry(position).or_insert(HintStatus::Unchecked);
            } else if !is_open || induction.within(allowance, |it| it.establish(part)) {
                self.failed.remove(&position);
                self.passed.insert(position);
            } else {
                self.failed.insert(position, HintStatus::after(induction.counterexample.take()));
            }
        }
    }

    /// Returns the result for a hint about states, unless it is unchecked.
    pub(crate) fn judge(&self, prover: &mut Prover<'_>, hint: &Cube) -> Option<HintStatus> {
        let induction = Induction::start(prover, None)?;
        if let Some(part) = induction.part_for(hint)
            && induction
                .with_dependencies(vec![part])
                .iter()
                .all(|it| induction.proofs.contains_key(it))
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

        let position = prover.ledger.lemmas.iter().position(|lemma| lemma.cube == *hint)?;
        let conditional = self.passed.contains(&position).then_some(HintStatus::Conditional);
        self.failed.get(&position).cloned().or(conditional)
    }
}

/// Stops assuming the lemmas that were only granted.
pub(crate) fn withdraw_granted(prover: &mut Prover<'_>) {
    if let Some(mut induction) = Induction::start(prover, None) {
        for part in std::mem::take(&mut induction.granted) {
            induction.drop_part(part);
        }
        induction.save_progress();
    }
    prover.ledger.granted.clear();
}

/// Tries to prove each hint about states from those that do not fail.
pub(crate) fn establish_hints(prover: &mut Prover<'_>) {
    let Some(mut induction) = Induction::start(prover, None) else { return };
    induction.explains = false;
    induction.guesses_routine = false;
    let hints = induction.context.rules.hints_of(HintKind::States);
    for part in Vec::from_iter(hints.filter_map(|hint| induction.part_for(hint))) {
        induction.establish(part);
    }
    induction.save_progress();
}

impl Induction<'_, '_> {
    /// Grants the lemmas and the stated properties. A property that is not inductive may have
    /// another proof, so the lemmas can wait for it.
    fn grant_stated_cubes(&mut self) {
        for cube in self.prover.ledger.stated_cubes() {
            self.granted.extend(self.part_for(&cube));
        }
    }

    fn find_violation(&mut self, cube: &Cube) -> Option<SimulatedViolation> {
        if !self.context.limits.simulates {
            return None;
        }
        self.prover.guesser.samples(&mut self.prover.meter).find_violation(cube)
    }

    /// Proves those of some lemmas, and of what they need, that take no guesses.
    fn prove_most(&mut self, lemmas: &[ProofPart]) {
        // Routine invariants can bring in further assumptions, so each lemma first does without.
        let mut open = lemmas.to_vec();
        open.retain(|lemma| !self.proofs.contains_key(lemma));
        self.prove_in_parallel(&open, |worker, part| worker.prove_quickly(part).is_ok());
        self.add_routine_invariants();

        let mut tried = BTreeSet::new();
        loop {
            let mut wave = self.with_dependencies(lemmas.to_vec());
            wave.retain(|&part| !self.proofs.contains_key(&part) && tried.insert(part));
            if wave.is_empty() {
                return;
            }
            self.prove_in_parallel(&wave, |worker, part| {
                worker.compares_counts = worker.reads_count(part);
                if !worker.looks_nearby() {
                    return worker.insist(part, false).is_ok();
                }
                match worker.prove_nearby(part, 0) {
                    Ok(()) => true,
                    Err(open) if open.is_decided() => false,
                    Err(open) => worker.insist(part, open.model.is_none()).is_ok(),
                }
            });
        }
    }

    /// Tries the parts of a wave, and keeps the proofs.
    ///
    /// The part with which the work reaches its total is discarded, as are all later ones. A thread
    /// may not know yet what the earlier parts take, but then only does too much.
    fn prove_in_parallel(
        &mut self,
        wave: &[ProofPart],
        prove: fn(&mut Induction<'_, '_>, ProofPart) -> bool,
    ) {
        let query = rations::FIRST_TRY.of(self.context.limits.route);
        let allowance = self.prover.meter.allowance.for_each_query(query);
        let Induction { context, system, outline, tables, warm_starts, .. } = &*self;
        let attempt = |part: ProofPart, total| {
            let mut prover = Prover::new(context);
            prover.meter.allowance = allowance.with_total(total);
            let mut worker =
                Induction::new(&mut prover, tables.clone(), Progress::new(system.clone()));
            worker.outline = outline.clone();
            for Obligation { title, .. } in worker.obligations(part) {
                worker.warm_starts.extend(warm_starts.get(&title).map(|it| (title, it.clone())));
            }
            let is_proved = prove(&mut worker, part);
            WorkerResult {
                proof: if is_proved { worker.proofs.remove(&part) } else { None },
                is_split: part.cube_number().is_some_and(|it| worker.outline.split.contains(&it)),
                warm_starts: if is_proved { BTreeMap::new() } else { worker.warm_starts },
                queries: worker.prover.meter.queries,
                work: worker.prover.meter.work_spent,
            }
        };

        let total = self.prover.meter.total_left();
        let spent = Vec::from_iter(wave.iter().map(|_| AtomicU64::new(0)));
        let mut attempts = Vec::from_iter(wave.iter().map(|_| None));
        context.budget.threads.share(&mut attempts, |index, slot| {
            let earlier = spent[..index].iter().map(|work| work.load(Ordering::Relaxed));
            let left = total.saturating_sub(earlier.sum());
            if left > 0 {
                let done = slot.insert(with_fresh_context(|| attempt(wave[index], left)));
                spent[index].store(done.work, Ordering::Relaxed);
            }
        });

        for (&part, attempt) in wave.iter().zip(attempts.into_iter().flatten()) {
            // The thread has already reported this work as progress.
            self.prover.meter.work_spent += attempt.work.min(self.prover.meter.total_left());
            if self.prover.meter.total_left() == 0 {
                break;
            }
            self.prover.meter.queries += attempt.queries;
            self.warm_starts.extend(attempt.warm_starts);
            if attempt.is_split {
                self.outline.split.extend(part.cube_number());
            }
            if let Some(proof) = attempt.proof {
                self.proofs.insert(part, proof);
            }
        }
    }
}
