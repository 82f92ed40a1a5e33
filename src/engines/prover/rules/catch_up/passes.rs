//! One [`Pass`](crate::rations::Pass) of catch-up over the claims towards confluence: first the
//! arguments that need no query, then the claims about tables, and then those about two runs.

use super::ByCatchUp;
use crate::claims::ConfluenceClaim::{self, Ever, Late, Sequence, Ultimate};
use crate::claims::{ClaimId, ProofClaim};
use crate::confluence::Dataflow;
use crate::confluence::arguments::{argue, arguments};
use crate::cubes::{self, Aspect};
use crate::guess;
use crate::meter::Metered as _;
use crate::rations::{self, QUICK, Share};
use crate::rule::Prover;
use dedalus::program::HintKind;

impl ByCatchUp {
    /// Returns whether one pass proves all goals.
    pub(crate) fn prove_all(&mut self, prover: &mut Prover<'_>, goals: &[ConfluenceClaim]) -> bool {
        let context = prover.context;
        self.restart(prover, &[], &[], rations::ALL);
        if prover.within(prover.meter.allow(0), |prover| self.derive_all(prover, goals)) {
            return true;
        }

        let work = self.pass.work_within(context.limits);
        let for_upstream = prover.within(prover.meter.allow(work.min(QUICK.work)), |prover| {
            self.start_pass(prover);
            prover.meter.allowance_left()
        });
        prover.within(prover.meter.allow(for_upstream + work), |prover| {
            // What is proved upstream helps the rest, and what fails there explains the most. A
            // proof that has begun may go on with the work for the goals, or it would be lost.
            let cone =
                context.rules.global_cone(goals.iter().flat_map(ConfluenceClaim::predicates));
            for predicate in Dataflow::of(context).varying_predicates() {
                let declaration = &context.rules[predicate];
                if self.pass.starts_upstream
                    && prover.meter.allowance_left() > work
                    && cone.contains(&predicate)
                    && (declaration.is_kept || declaration.is_message_or_timer())
                {
                    self.derive(prover, &Ever(predicate));
                }
            }
            self.derive_all(prover, goals)
        })
    }

    /// Tries some declared keys, which may follow from sequence numbers.
    pub(crate) fn prove_keys(&mut self, prover: &mut Prover<'_>, keys: Vec<ClaimId>) {
        self.restart(prover, &[], &[], rations::ALL);
        for key in keys {
            prover.within(prover.meter.allow(self.pass.work), |prover| prover.apply(self, &[key]));
        }
    }

    fn derive_all(&mut self, prover: &mut Prover<'_>, goals: &[ConfluenceClaim]) -> bool {
        goals.iter().filter(|goal| !self.derive(prover, goal)).count() == 0
    }

    /// Tries to prove a claim by an argument, whose premises it tries in turn, or else by catching
    /// up. Returns whether it is proved.
    fn derive(&mut self, prover: &mut Prover<'_>, claim: &ConfluenceClaim) -> bool {
        let id = prover.ledger.find_or_add(claim.clone().into());
        if argue(&mut prover.ledger, id, self.polarity) || self.failed.contains(&id) {
            return prover.ledger.is_proved(id);
        }
        match claim {
            Late(_) | Ultimate(_) => {}
            // Such a claim needs itself as a hypothesis, unless that was found to be hopeless.
            Sequence(_) if !self.candidates.contains(&id) => return false,
            _ => {
                prover.apply(self, &[id]);
                return prover.ledger.is_proved(id);
            }
        }

        for argument in arguments(&prover.ledger, id, self.polarity) {
            if argument.premises.iter().all(|premise| self.derive(prover, premise)) {
                return argue(&mut prover.ledger, id, self.polarity);
            }
        }
        self.failed.insert(id);
        false
    }

    /// Proves what it can about tables, and starts a search among the claims about two runs.
    fn start_pass(&mut self, prover: &mut Prover<'_>) {
        let invariants = self.invariant_claims(prover);
        let keys = guess::key_claims(prover.context);
        self.restart(prover, &keys, &invariants, rations::TABLE_CLAIM);
        self.derive_all(prover, &keys);
        self.restart(prover, &guess::hypotheses(&prover.ledger), &invariants, rations::ALL);
    }

    /// Starts a search that may assume some claims, except those that a simulation refutes. Each of
    /// its queries gets a share of the work for one.
    fn restart(
        &mut self,
        prover: &mut Prover<'_>,
        claims: &[ConfluenceClaim],
        invariants: &[ClaimId],
        share: Share,
    ) {
        let Prover { context, ledger, meter, guesser } = prover;
        self.effort = self.pass.effort(share, context.limits);
        self.candidates = invariants.to_vec();
        self.failed.clear();
        self.conditional.clear();
        for claim in claims {
            let id = ledger.find_or_add(claim.clone().into());
            if argue(ledger, id, self.polarity) || !guesser.is_refuted(claim, meter) {
                self.candidates.push(id);
            } else {
                self.failed.insert(id);
            }
        }
    }

    /// Returns claims for the lemmas about states, and for the routine invariants of stored facts.
    fn invariant_claims(&self, prover: &mut Prover<'_>) -> Vec<ClaimId> {
        let Prover { context, ledger, meter, guesser } = prover;
        let mut invariants = Vec::new();
        if self.pass.assumes_routine
            && context.limits.simulates
            && !Dataflow::of(context).table_claims().is_empty()
        {
            invariants = guesser.routine_invariants(meter).to_vec();
            invariants.retain(|cube| {
                cubes::tables(cube).all(|(aspect, predicate)| {
                    aspect == Aspect::Plain
                        || (aspect == Aspect::Kept && context.structure.is_carried[predicate])
                })
            });
        }
        invariants.extend(context.rules.hints_of(HintKind::States).cloned());
        invariants.into_iter().map(|cube| ledger.find_or_add(ProofClaim::Invariant(cube))).collect()
    }
}
