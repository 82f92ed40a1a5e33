//! Proves `finally` and confluence. For confluence, it takes the predicates in the order of their
//! dependencies, and proves the claims `Ever`, `Late` and `Stays` as far as it can. Later queries
//! use them.
//!
//! **Outputs.** If two runs have the same facts in all late steps, the same facts become
//! permanently true. If a relation only grows, it is enough that the same facts hold at some time.
//!
//! **Cycles.** `Ever` is proved by induction along the first run, for all predicates of a component
//! together.

use crate::claims::{Claim, Entry, Evidence, Lemma, Prover};
use crate::commutativity::basis;
use crate::instances::samples::Doubts;
use crate::smt::instantiation::Effort;
use crate::translate::rules::{Literal, Role, Time};
use crate::{Limits, covers_fair_runs};
use analysis::Polarity;
use dedalus::program::{Feature, Program, RelationId, RuleKind};
use std::collections::BTreeSet;

/// The claims that make a program confluent, or the first predicate on which runs may differ.
pub type Agreement = Result<Vec<usize>, usize>;

/// The maximum cost of an instance in a query about a predicate that is no output.
const DEPTH: u32 = 36;

type Kind = fn(usize) -> Claim;

/// Returns whether the flags of temporal polarity are true of all instances of a program.
pub fn trusts_polarity(program: &Program, polarity: &Polarity) -> bool {
    program.is_within(analysis::theorem::supports)
        && program.computed_facts.is_none()
        && polarity.is_valid(program)
}

impl Prover<'_> {
    /// Tries to prove the goals about fair runs. Returns the result for confluence, if `outcome`
    /// asks for it.
    pub fn prove_fair(&mut self, goals: &[usize], outcome: bool) -> Option<Agreement> {
        for &goal in goals {
            if !self.entries[goal].claim.is_fair() {
                continue;
            }
            self.try_commuting(goal);
            let effort = self.effort(if self.converges_in_place(goal) { 16 } else { 1 });
            if covers_fair_runs(self.task.program) && self.is_worth_trying(goal, effort) {
                self.prove_together(&[goal], effort);
            }
        }
        outcome.then(|| self.prove_confluence())
    }

    /// Tries the rule of commuting updates with its own work. For outputs that count, the axioms
    /// about runs are more promising.
    fn try_commuting(&mut self, claim: usize) {
        let (limits, start) = (self.limits, self.work);
        let share =
            if self.entries[claim].property.is_none() && self.counts(claim) { 16 } else { 1 };
        self.limits =
            Limits { work: start + limits.commuting / share, query: limits.commuting, ..limits };
        self.prove_commuting(claim, if limits.guesses { limits.commuting / 3 } else { 0 });
        let spent = self.work - start;
        self.limits = Limits {
            work: limits.work + spent,
            commuting: limits.commuting.saturating_sub(spent),
            ..limits
        };
    }

    /// Whether a claim depends on a count, a sum or a set of facts that change.
    pub fn counts(&self, claim: usize) -> bool {
        self.structure
            .cone(self.entries[claim].claim.predicates())
            .iter()
            .any(|&at| self.rules.counts(at))
    }

    /// Returns the claims `Ever` for some predicates, if all of them are proved. With `may_solve`,
    /// tries to prove them first.
    pub fn prove_ever(&mut self, predicates: &[usize], may_solve: bool) -> Option<Vec<usize>> {
        if may_solve
            && !predicates.iter().any(|&at| {
                self.known(Claim::Ever, at).is_none() && self.is_doubted(Claim::Ever, at)
            })
        {
            let claims: Vec<usize> =
                predicates.iter().map(|&at| self.number(Claim::Ever, at)).collect();
            self.prove_together(&claims, self.effort(4));
        }
        predicates.iter().map(|&at| self.known(Claim::Ever, at)).collect()
    }

    /// Like [`Self::prove_ever`], for [`Lemma::spreading`].
    pub fn prove_spreading(
        &mut self,
        predicates: &BTreeSet<usize>,
        role: Option<usize>,
        may_solve: bool,
    ) -> Option<Vec<usize>> {
        let number = |&at: &usize| {
            let known = self
                .entries
                .iter()
                .position(|entry| matches!(&entry.claim, Claim::Never(lemma) if lemma.spreads == Some((at, role))));
            known.unwrap_or_else(|| self.add(Claim::Never(Lemma::spreading(&self.rules, at, role))))
        };
        let claims: Vec<usize> = predicates.iter().map(number).collect();
        if may_solve {
            self.prove_together(&claims, self.effort(6));
        }
        claims.iter().all(|&claim| self.is_proved(claim)).then_some(claims)
    }

    /// Whether a claim depends on state that is updated in place.
    pub fn is_in_place(&self, claim: usize) -> bool {
        self.structure
            .cone(self.entries[claim].claim.predicates())
            .iter()
            .any(|&at| self.structure.is_carried[at])
    }

    /// Whether a claim is a `converge` declaration about such state, which the axioms about runs
    /// hardly ever prove.
    pub fn converges_in_place(&self, claim: usize) -> bool {
        let program = self.task.program;
        self.entries[claim]
            .property
            .is_some_and(|at| program.convergence(program.properties[at].relation).is_some())
            && self.is_in_place(claim)
    }

    /// Returns the claims `Late` from which the outputs follow that are still open.
    pub fn output_claims(&mut self) -> Vec<usize> {
        let open = self
            .task
            .program
            .outputs
            .iter()
            .map(|output| output.0 as usize)
            .filter(|&at| self.settled(at).is_none());
        let mut wanted =
            basis(&self.rules, &self.structure, &open.collect(), &Default::default(), false);
        wanted.retain(|&at| self.agrees(at).is_none());
        wanted.into_iter().map(|at| self.number(Claim::Late, at)).collect()
    }

    /// Returns the number of a claim, which is added if it is new.
    fn number(&mut self, kind: Kind, predicate: usize) -> usize {
        self.find(kind, predicate).unwrap_or_else(|| self.add(kind(predicate)))
    }

    fn find(&self, kind: Kind, predicate: usize) -> Option<usize> {
        let wanted = std::mem::discriminant(&kind(predicate));
        self.entries.iter().position(|entry| {
            std::mem::discriminant(&entry.claim) == wanted
                && entry.claim.predicates() == [predicate]
        })
    }

    fn known(&self, kind: Kind, predicate: usize) -> Option<usize> {
        self.find(kind, predicate).filter(|&claim| self.is_proved(claim))
    }

    fn argue(&mut self, kind: Kind, predicate: usize, argument: &'static str, needs: Vec<usize>) {
        let claim = self.number(kind, predicate);
        self.entries[claim].evidence.get_or_insert(Evidence::Argument(argument, needs));
    }

    fn try_claim(&mut self, kind: Kind, predicate: usize, effort: Effort) -> Option<usize> {
        let claim = self.number(kind, predicate);
        if self.is_worth_trying(claim, effort) && !self.is_doubted(kind, predicate) {
            self.prove_together(&[claim], effort);
        }
        self.known(kind, predicate)
    }

    /// Whether simulated runs refute a claim, or the same one about the relation for which a helper
    /// computes an aggregate.
    fn is_doubted(&mut self, kind: Kind, mut predicate: usize) -> bool {
        if self.doubts.is_none() && self.limits.simulates {
            let doubts =
                self.doubts.insert(Doubts::simulate(self.task.program, &self.rules, self.budget));
            self.work += doubts.work;
        }
        if matches!(self.rules.predicates[predicate].role, Role::Aggregate(..))
            && predicate >= self.task.program.relations.len()
        {
            let readers = (0..self.rules.predicates.len())
                .filter(|&at| self.structure.reads(at).contains(&predicate));
            let is_copy = |&at: &usize| {
                self.rules.clauses_of(at).all(|clause| clause.kind == RuleKind::Deductive)
                    && !self.rules.predicates[at].is_kept
            };
            predicate = readers.into_iter().find(is_copy).unwrap_or(predicate);
        }
        self.doubts.as_ref().is_some_and(|doubts| match kind(predicate) {
            Claim::Ever(_) => doubts.ever.contains(&predicate),
            Claim::Late(_) => doubts.late.contains(&predicate),
            _ => doubts.stays.contains(&predicate),
        })
    }

    /// Adds what the question takes for granted, and what temporal polarity knows.
    fn start(&mut self) {
        let (program, polarity) = (self.task.program, &self.task.analysis.polarity);
        for choice in program.choices.iter().map(|choice| choice.0 as usize) {
            if self.structure.grows[choice] {
                self.argue(
                    Claim::Ever,
                    choice,
                    "only runs with the same choices are compared",
                    Vec::new(),
                );
            }
        }
        let inputs = &program.environment.inputs;
        for rule in inputs.iter().filter(|_| program.compares_inputs()) {
            if inputs.iter().filter(|other| other.relation == rule.relation).count() == 1 {
                self.argue(
                    Claim::Ever,
                    rule.offer.0 as usize,
                    "only runs with the same inputs are compared",
                    Vec::new(),
                );
            }
            self.argue(Claim::Late, rule.offer.0 as usize, "inputs end", Vec::new());
        }
        if program.has(Feature::Lattices) || !trusts_polarity(program, polarity) {
            return;
        }
        for at in 0..program.relations.len() {
            let id = RelationId(at as u32);
            if self.rules.predicates[at].time != Time::Local || self.structure.is_common[at] {
                continue;
            }
            if polarity.flags(id).occurs || polarity.flags(id).up {
                self.argue(Claim::Ever, at, "by temporal polarity", Vec::new());
            }
            if polarity.standing(id).settles() && self.structure.is_finite[at] {
                self.argue(Claim::Late, at, "by temporal polarity", Vec::new());
            }
        }
    }

    /// Returns the claims by which late steps agree on a predicate, if they do.
    fn agrees(&self, predicate: usize) -> Option<Vec<usize>> {
        if self.structure.is_common[predicate] {
            Some(Vec::new())
        } else {
            self.known(Claim::Late, predicate).map(|claim| vec![claim])
        }
    }

    /// Draws the conclusions about a component that need no query.
    fn conclude(&mut self, component: &[usize]) {
        let is_function = |&at: &usize| {
            let is_defined =
                matches!(self.rules.predicates[at].role, Role::Derived | Role::Aggregate(..))
                    && !self.rules.predicates[at].is_kept;
            is_defined && self.rules.clauses_of(at).all(|clause| clause.kind == RuleKind::Deductive)
        };
        let reads = component
            .iter()
            .flat_map(|&at| self.structure.reads(at))
            .filter(|read| !component.contains(read));
        if let Some(needs) = reads
            .map(|&read| self.agrees(read))
            .collect::<Option<Vec<_>>>()
            .filter(|_| component.iter().all(is_function))
        {
            component.iter().for_each(|&at| {
                self.argue(
                    Claim::Late,
                    at,
                    "a step computes it from relations that agree",
                    needs.concat(),
                )
            });
        }
        for &at in component {
            let settles = self.structure.grows[at] && self.structure.is_finite[at];
            match (
                self.known(Claim::Ever, at),
                self.known(Claim::Late, at),
                self.known(Claim::Stays, at),
            ) {
                (Some(ever), None, _) if settles => {
                    self.argue(Claim::Late, at, "it only grows, and is finite", vec![ever])
                }
                (None, Some(late), _) if settles => {
                    self.argue(Claim::Ever, at, "it only grows, and is finite", vec![late])
                }
                (None, Some(late), Some(stays)) => {
                    self.argue(Claim::Ever, at, "its facts hold in late steps", vec![late, stays])
                }
                _ => {}
            }
        }
    }

    /// Tries to prove that the facts of a predicate stay. For an aggregate, it is enough that its
    /// groups never change.
    fn try_stays(&mut self, predicate: usize, effort: Effort) {
        if let Role::Aggregate(_, members) = self.rules.predicates[predicate].role
            && !self.is_doubted(Claim::Stays, predicate)
            && self.try_claim(Claim::Stays, members, effort).is_some()
            && self.try_claim(Claim::Complete, predicate, effort).is_some()
        {
            self.conclude_stays(predicate);
        }
        self.try_claim(Claim::Stays, predicate, effort);
    }

    fn conclude_stays(&mut self, predicate: usize) {
        if let Role::Aggregate(_, members) = self.rules.predicates[predicate].role
            && let Some(stays) = self.known(Claim::Stays, members)
            && let Some(complete) = self.known(Claim::Complete, predicate)
        {
            self.argue(Claim::Stays, predicate, "its groups never change", vec![stays, complete]);
        }
    }

    /// Returns the argument by which a claim about fair runs follows from the proved ones without a
    /// query, if there is one.
    pub fn argue_again(&mut self, claim: usize) -> Option<&'static str> {
        let (Claim::Ever(at) | Claim::Late(at) | Claim::Stays(at)) = self.entries[claim].claim
        else {
            return None;
        };
        self.start();
        self.conclude(&self.structure.components[self.structure.component[at]].clone());
        self.conclude_stays(at);
        if let Some(Evidence::Argument(argument, _)) = self.entries[claim].evidence {
            Some(argument)
        } else {
            None
        }
    }

    /// Returns whether the proved claims make each output the same in all runs.
    pub fn is_confluent(&self) -> bool {
        self.task.program.outputs.iter().all(|output| self.settled(output.0 as usize).is_some())
    }

    /// Returns the claim by which an output is the same in all runs. A common predicate needs none.
    fn settled(&self, output: usize) -> Option<Vec<usize>> {
        // A cell that grows forever has no ultimate value (lattices §3), even if all runs agree on
        // it.
        let merges = self
            .task
            .program
            .relations
            .get(output)
            .is_some_and(|relation| relation.lattice.is_some());
        if merges && !self.structure.is_finite[output] {
            return None;
        }
        self.agrees(output).or_else(|| {
            Some(vec![self.known(Claim::Ever, output).filter(|_| self.structure.grows[output])?])
        })
    }

    fn prove_confluence(&mut self) -> Agreement {
        self.start();
        let outputs: Vec<usize> =
            self.task.program.outputs.iter().map(|output| output.0 as usize).collect();
        let cone = self.structure.cone(outputs.clone());
        let is_member = |prover: &Self, at: usize| {
            let is_of = |role: Role| matches!(role, Role::Aggregate(_, members) if members == at);
            !prover.structure.grows[at]
                && prover.rules.predicates.iter().any(|other| is_of(other.role))
        };
        // That a fact holds at some time says nothing about its negation, unless it stays.
        let is_useful = |prover: &Self, at: usize| {
            let is_read = |literal: &Literal| matches!(literal, Literal::Positive(atom) if atom.predicate == at);
            prover.structure.grows[at]
                || prover.rules.clauses.iter().any(|clause| clause.body.iter().any(is_read))
        };
        let mut components = self.structure.components.clone();
        components
            .retain(|members| cone.contains(&members[0]) && !self.structure.is_common[members[0]]);
        for effort in [
            Effort { depth: DEPTH, ..self.effort(if self.limits.guesses { 64 } else { 8 }) },
            self.effort(if self.limits.guesses { 4 } else { 1 }),
        ] {
            components.iter().for_each(|component| self.conclude(component));
            for claim in self.output_claims() {
                // For state that only grows, the axioms come first, because they need fewer
                // assumptions.
                if effort.depth > DEPTH || self.is_in_place(claim) {
                    self.try_commuting(claim);
                }
                components.iter().for_each(|component| self.conclude(component));
            }
            for component in &components {
                self.conclude(component);
                if self.is_confluent()
                    || self.rules.predicates[component[0]].role == Role::Arbitrary
                {
                    continue;
                }
                let wanted: Vec<usize> =
                    component.iter().copied().filter(|&at| !is_member(self, at)).collect();
                for &at in &wanted {
                    if self.known(Claim::Late, at).is_some()
                        && self.known(Claim::Ever, at).is_none()
                        && !self.structure.grows[at]
                    {
                        self.try_stays(at, effort);
                    }
                }
                self.conclude(component);
                let wanted: Vec<usize> = wanted
                    .into_iter()
                    .filter(|&at| {
                        outputs.contains(&at)
                            || is_useful(self, at) && !self.is_doubted(Claim::Ever, at)
                    })
                    .collect();
                let ever: Vec<usize> =
                    wanted.iter().map(|&at| self.number(Claim::Ever, at)).collect();
                if ever.iter().any(|&claim| self.is_worth_trying(claim, effort)) {
                    self.prove_together(&ever, effort);
                }
                for &at in component {
                    self.conclude(component);
                    if !self.structure.grows[at] {
                        self.try_claim(Claim::Late, at, effort);
                    }
                }
            }
        }
        let needs: Option<Vec<Vec<usize>>> = outputs.iter().map(|&at| self.settled(at)).collect();
        let open =
            self.structure.cone(outputs.iter().copied().filter(|&at| self.settled(at).is_none()));
        let differs = |&at: &usize| {
            open.contains(&at)
                && self.rules.predicates[at].relation.is_some()
                && self.settled(at).is_none()
        };
        needs
            .map(|needs| needs.concat())
            .ok_or_else(|| components.concat().into_iter().find(differs).unwrap_or(outputs[0]))
    }

    /// Returns the failed claim that says best how runs may differ on a predicate.
    pub fn difference(&self, predicate: usize) -> Option<usize> {
        let is_in_place =
            self.structure.cone([predicate]).iter().any(|&at| self.structure.is_carried[at]);
        let has_story = |claim: &Entry| {
            matches!(claim.claim, Claim::Late(_))
                && claim.evidence.is_none()
                && claim.story.is_some()
        };
        let by_axioms = self.find(
            if self.structure.grows[predicate] { Claim::Ever } else { Claim::Late },
            predicate,
        );
        self.entries.iter().position(has_story).filter(|_| is_in_place).or(by_axioms)
    }
}
