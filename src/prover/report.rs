//! Says what each proof rests on.

use crate::axioms::confluence::Agreement;
use crate::claims::{Claim, Evidence, Lemma, Prover};
use crate::induction::cubes;
use crate::smt::terms::Source;
use crate::translate::rules::{Assumption, Statement};
use crate::{Finding, Findings, counterexample};
use dedalus::program::{Feature, RelationId};
use std::collections::BTreeSet;

/// The faults under which a proved property also holds, in any number.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Messages are lost.
    pub omissions: bool,
    /// Nodes stop.
    pub crashes: bool,
    /// Messages are duplicated.
    pub duplications: bool,
    /// Nodes restart.
    pub restarts: bool,
}

/// What a proof rests on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Proof {
    /// The assumptions that it uses.
    pub assumptions: BTreeSet<Assumption>,
    /// The indices of the other properties and the lemmas of the program that it uses.
    pub properties: Vec<usize>,
    /// The lemmas that were guessed for it, each as `never` and a body.
    pub lemmas: Vec<String>,
    /// The parts of its invariant over states, each as `never` and a body.
    pub invariants: Vec<String>,
    /// Why it follows from commuting updates, in words.
    pub reasons: Vec<String>,
    /// The relations on which it shows that all runs agree.
    pub agreed: Vec<RelationId>,
    /// The faults that it covers.
    pub coverage: Coverage,
}

impl Prover<'_> {
    /// Returns a claim in words.
    pub fn describe(&self, claim: usize) -> String {
        let (entry, program) = (&self.entries[claim], self.task.program);
        let name = |at: usize| &self.rules.predicates[at].name;
        match (
            entry.property,
            entry.guess.as_ref().or(entry.hint.map(|at| &self.rules.hints[at])),
            &entry.claim,
        ) {
            (Some(index), ..) => program.show_property(&program.properties[index]),
            (_, Some(cube), _) => {
                format!("never {}", cubes::show(cube, program, &self.rules))
            }
            (_, _, Claim::Ever(at)) => {
                format!("all runs have the same facts of `{}` at some time", name(*at))
            }
            (_, _, Claim::Late(at)) => {
                format!("all runs have the same facts of `{}` in late steps", name(*at))
            }
            (_, _, Claim::Stays(at)) => format!("each fact of `{}` holds in late steps", name(*at)),
            (_, _, Claim::Complete(at)) => {
                format!("a group of `{}` is complete once it has a member", name(*at))
            }
            (_, _, Claim::Never(Lemma { spreads: Some((at, _)), .. })) => {
                format!("each fact of `{}` reaches all replicas", name(*at))
            }
            (_, _, Claim::Never(_) | Claim::Snapshots(..)) => {
                "the body of a property has no match, even at different times".to_string()
            }
        }
    }

    /// Returns some claims and all that their proofs use, and the sources of the axioms in these
    /// proofs.
    fn support(&mut self, claims: &[usize]) -> (BTreeSet<usize>, BTreeSet<Source>) {
        let (mut open, mut used, mut sources) = (claims.to_vec(), BTreeSet::new(), BTreeSet::new());
        while let Some(claim) = open.pop() {
            match &mut self.entries[claim].evidence {
                _ if !used.insert(claim) => {}
                Some(Evidence::Query(refutation)) => {
                    self.work += if self.limits.certifies {
                        refutation.trim(self.limits.query, self.budget)
                    } else {
                        0
                    };
                    open.extend(Self::claims_in(refutation));
                    sources.extend(refutation.sources());
                }
                Some(Evidence::Argument(_, needs)) => open.extend(needs.iter()),
                Some(Evidence::Steps(outline, queries)) => {
                    open.extend(&outline.needs);
                    sources.extend(queries.iter().flat_map(|(_, refutation)| refutation.sources()));
                }
                None => unreachable!("internal error: a proof uses a claim that has none"),
            }
        }
        (used, sources)
    }

    fn proof(&mut self, claims: &[usize], is_fair: bool) -> (Proof, BTreeSet<usize>) {
        let ((used, sources), program) = (self.support(claims), self.task.program);
        let outputs =
            program.outputs.iter().map(|output| output.0 as usize).filter(|_| {
                is_fair && claims.iter().all(|&one| self.entries[one].property.is_none())
            });
        let cone = self.structure.cone(
            used.iter().flat_map(|&claim| self.entries[claim].claim.predicates()).chain(outputs),
        );
        let mut proof = Proof::default();
        let mut read = cone.clone();
        for (number, (assumption, statement)) in self.rules.assumptions.iter().enumerate() {
            if sources.contains(&Source::Assumption(number)) {
                proof.assumptions.insert(assumption.clone());
                if let Statement::Never(body) = statement {
                    read.extend(
                        self.structure.cone(
                            body.iter().filter_map(|literal| Some(literal.atom()?.predicate)),
                        ),
                    );
                }
            }
        }
        for &claim in &used {
            let entry = &self.entries[claim];
            proof.properties.extend(entry.property.filter(|_| !claims.contains(&claim)));
            proof.lemmas.extend(entry.guess.is_some().then(|| self.describe(claim)));
            proof.reasons.extend(entry.reason.clone());
            if let Some(Evidence::Steps(outline, _)) = &entry.evidence {
                let known: Vec<_> = cubes::keys(program, &self.rules)
                    .into_iter()
                    .chain(self.forbidden_cube(claim))
                    .chain(self.rules.hints.clone())
                    .collect();
                let guessed = outline
                    .cubes
                    .values()
                    .filter(|cube| !known.contains(cube) && cubes::is_writable(cube, &self.rules));
                proof.invariants.extend(
                    guessed
                        .map(|cube| format!("never {}", cubes::show(cube, program, &self.rules))),
                );
                proof.assumptions.extend(outline.is_ordered.then_some(Assumption::Fifo));
                let tables =
                    outline.cubes.values().flat_map(|cube| cube.atoms()).map(|((_, at), _)| *at);
                read.extend(self.rules.needed(
                    tables.chain(entry.claim.predicates()),
                    &BTreeSet::new(),
                    true,
                ));
            }
            if let Claim::Ever(at) | Claim::Late(at) = entry.claim {
                proof.agreed.extend(self.rules.predicates[at].relation);
            }
        }
        // These assumptions are part of the vocabulary.
        for (assumption, statement) in &self.rules.assumptions {
            if matches!(statement, Statement::Shared(at) if read.contains(at)) {
                proof.assumptions.insert(assumption.clone());
            }
        }
        if is_fair {
            proof.assumptions.extend(self.finite_inputs());
        }
        proof.agreed.sort_by_key(|id| (self.structure.component[id.0 as usize], *id));
        proof.agreed.dedup();
        let reads_crashes =
            program.environment.crashed.is_some_and(|id| cone.contains(&(id.0 as usize)));
        // A lemma with `notin` is about whole runs, and a run with faults is only the beginning of
        // one.
        let has_faults = !is_fair
            && claims.iter().all(|&claim| {
                self.entries[claim]
                    .property
                    .is_none_or(|index| !program.properties[index].kind.is_eventual())
            });
        let has = |fault| (is_fair || has_faults) && program.has(fault);
        proof.coverage = Coverage {
            omissions: has(Feature::Omissions)
                || has_faults && !proof.assumptions.contains(&Assumption::Fifo),
            crashes: has_faults && (!reads_crashes || program.has(Feature::Crashes)),
            duplications: has(Feature::Duplications)
                || has_faults && !sources.contains(&Source::NoDuplicates),
            restarts: has(Feature::Restarts),
        };
        (proof, used)
    }

    /// Returns what each claim about fair runs takes for granted: that the `may` rules with a limit
    /// stop at some time.
    pub fn finite_inputs(&self) -> impl Iterator<Item = Assumption> {
        let inputs = self.task.program.environment.inputs.iter().enumerate();
        inputs
            .filter(|(_, rule)| rule.limit.is_some())
            .map(|(index, _)| Assumption::FiniteInputs(index))
    }

    fn open(&self, claim: Option<usize>) -> Finding {
        let instead = |claim: usize| {
            self.entries[claim]
                .instead
                .iter()
                .copied()
                .find(|&lemma| !self.is_proved(lemma))
                .unwrap_or(claim)
        };
        let picture = claim.map(instead).and_then(|claim| self.entries[claim].picture.as_ref());
        let story = claim.and_then(|claim| self.entries[claim].story.clone());
        Finding::Open(story.or_else(|| {
            picture.map(|picture| counterexample::of_run(self.task.program, &self.rules, picture))
        }))
    }

    pub fn findings(mut self, agreement: Option<Agreement>) -> Findings {
        let mut findings = Findings::default();
        let mut all = BTreeSet::new();
        let mut has_open_goal = false;
        let mut proved = |prover: &mut Self, claims: &[usize], is_fair: bool| {
            let (proof, used) = prover.proof(claims, is_fair);
            all.extend(used);
            Finding::Proved(proof)
        };
        for &index in self.task.properties {
            let Some(claim) = self.claim_of(index) else { continue };
            let is_fair = self.entries[claim].claim.is_fair();
            has_open_goal |= !self.is_proved(claim);
            findings.properties.push((
                index,
                if self.is_proved(claim) {
                    proved(&mut self, &[claim], is_fair)
                } else {
                    self.open(Some(claim))
                },
            ));
        }
        findings.outcome = match agreement {
            Some(Ok(claims)) => Some(proved(&mut self, &claims, true)),
            Some(Err(predicate)) => {
                findings.differing = self.rules.predicates[predicate].relation;
                has_open_goal = true;
                Some(self.open(self.difference(predicate)))
            }
            None => None,
        };
        // An attempt that leaves a goal open is followed by one with guesses.
        if self.limits.certifies && self.limits.simulates && (self.limits.guesses || !has_open_goal)
        {
            findings.hints = self.judge_hints();
        }
        if self.budget.check().is_err() {
            // Where a limit finds the prover says nothing about what it lacks, unless the solver
            // had a real counterexample.
            let is_settled = |finding: &Finding| match finding {
                Finding::Proved(_) => true,
                Finding::Open(Some(story)) => story.obligation.is_some() && !story.lines.is_empty(),
                Finding::Open(None) => false,
            };
            findings.properties.retain(|(_, finding)| is_settled(finding));
            findings.outcome.take_if(|finding| !is_settled(finding));
        }
        if self.limits.certifies
            && (!all.is_empty() || findings.of(None).and_then(Finding::proof).is_some())
        {
            findings.certificate = self.certificate(&all);
        }
        Findings { queries: self.queries, work: self.work, ..findings }
    }
}
