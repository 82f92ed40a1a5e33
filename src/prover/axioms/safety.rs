//! Proves `never` properties and lemmas, and guesses further lemmas if that fails.
//!
//! **Induction.** Suppose that some lemmas of a set are false in a run. Take a violation whose
//! subject comes first in the run. Then no lemma of the set has a violation with an earlier
//! subject, although its other atoms may lie in the future. So it is enough to refute each lemma
//! under this hypothesis. A proof counts if all hypotheses that it uses have such proofs too.

use super::guess::guesses;
use crate::claims::{Claim, Evidence, Lemma, Prover};
use crate::instances::samples::Samples;
use crate::smt::instantiation::{Effort, Refutation};
use crate::smt::terms::Source;
use crate::translate::rules::{Literal, Time};
use dedalus::program::PropertyKind;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum cost of an instance in a query about a goal, and in one about a guess.
pub const DEPTH: u32 = 90;
const GUESS_DEPTH: u32 = 60;

impl Prover<'_> {
    /// Returns the effort for a query that gets a fraction of the work for one about a goal.
    pub fn effort(&self, fraction: u64) -> Effort {
        Effort { work: self.limits.query / fraction, depth: DEPTH }
    }

    /// Returns the claims whose statements or hypotheses a refutation has used.
    pub fn claims_in(refutation: &Refutation) -> impl Iterator<Item = usize> + use<> {
        refutation
            .sources()
            .into_iter()
            .filter_map(|source| if let Source::Claim(claim) = source { Some(claim) } else { None })
    }

    /// Proves as many of some claims as possible, each under the hypotheses for all of them.
    pub fn prove_together(&mut self, claims: &[usize], effort: Effort) {
        let mut alive: Vec<usize> =
            claims.iter().copied().filter(|&claim| !self.is_proved(claim)).collect();
        let mut pending: BTreeMap<usize, (Refutation, BTreeSet<usize>)> = BTreeMap::new();
        while let Some(&claim) = alive.iter().find(|claim| !pending.contains_key(claim)) {
            let Some(mut refutation) = self.attempt(claim, &alive, effort) else {
                alive.retain(|&other| other != claim);
                pending.retain(|_, (_, needs)| !needs.contains(&claim));
                continue;
            };
            let needs = |prover: &Self, refutation: &Refutation| -> BTreeSet<usize> {
                Self::claims_in(refutation)
                    .filter(|&other| other != claim && !prover.is_proved(other))
                    .collect()
            };
            if !needs(self, &refutation).is_empty() {
                self.work += refutation.trim(effort.work, self.budget);
            }
            let needs = needs(self, &refutation);
            if needs.is_empty() {
                alive.retain(|&other| other != claim);
                self.entries[claim].evidence = Some(Evidence::Query(Box::new(refutation)));
            } else {
                pending.insert(claim, (refutation, needs));
            }
        }
        for (claim, (refutation, _)) in pending {
            self.entries[claim].evidence = Some(Evidence::Query(Box::new(refutation)));
        }
    }

    /// Proves the stated claims one by one, as long as one of them may help another.
    fn prove_each(&mut self, effort: Effort, goals: &[usize]) {
        while let Some(claim) = self
            .stated()
            .into_iter()
            .filter(|&claim| self.is_worth_trying(claim, effort))
            .min_by_key(|&claim| self.entries[claim].tried.1)
        {
            if self.is_spent() || self.is_safe(goals) && !goals.is_empty() {
                return;
            }
            self.prove_together(&[claim], effort);
        }
    }

    fn is_safe(&self, goals: &[usize]) -> bool {
        goals.iter().all(|&goal| self.is_proved(goal) || self.entries[goal].claim.is_fair())
    }

    /// Returns the open claims about all runs that the program states. Those that others need come
    /// first.
    fn stated(&self) -> Vec<usize> {
        let is_open = |&claim: &usize| {
            self.entries[claim].guess.is_none()
                && !self.entries[claim].claim.is_fair()
                && !self.is_proved(claim)
        };
        let is_covered = |&claim: &usize| {
            self.entries[claim].instead.iter().any(|&lemma| !self.is_proved(lemma))
        };
        let mut claims: Vec<usize> =
            (0..self.entries.len()).filter(|claim| is_open(claim) && !is_covered(claim)).collect();
        claims.sort_by_key(|&claim| {
            self.entries[claim].property.map_or(1, |index| {
                if self.task.program.properties[index].promise.is_none() { 2 } else { 0 }
            })
        });
        claims
    }

    /// Tries to prove the properties about all runs, and the lemmas of the program.
    pub fn prove_safety(&mut self, goals: &[usize]) {
        let helps_fair_goals =
            self.task.outcome || goals.iter().any(|&goal| self.entries[goal].claim.is_fair());
        // Together with the keys of tables and the lemmas about states, many goals are inductive as
        // they stand.
        for &goal in goals {
            let is_promise = self.entries[goal]
                .property
                .is_some_and(|index| self.task.program.properties[index].promise.is_some());
            if !self.counts(goal) || is_promise || !self.rules.hints.is_empty() {
                self.find_invariant(goal, 0);
            }
        }
        for claim in self.stated() {
            self.add_stronger(claim, true);
        }
        // With guesses, the rest of the work comes after them. The lemmas of the program are more
        // promising than guesses.
        let has_lemmas = !self.rules.lemmas.is_empty();
        for fraction in if !self.limits.guesses {
            vec![6, 1]
        } else if has_lemmas {
            vec![32, 8]
        } else {
            vec![64]
        } {
            self.prove_stated(if helps_fair_goals { &[] } else { goals }, self.effort(fraction));
        }
    }

    fn prove_stated(&mut self, goals: &[usize], effort: Effort) {
        self.prove_each(effort, goals);
        let lemmas: Vec<usize> = self
            .stated()
            .into_iter()
            .filter(|&claim| matches!(self.entries[claim].claim, Claim::Never(_)))
            .collect();
        if lemmas.len() > 1 && (goals.is_empty() || !self.is_safe(goals)) {
            self.prove_together(&lemmas, effort);
            self.prove_each(effort, goals);
        }
    }

    /// Adds the lemmas of [`Self::stronger`]. Exact ones are tried instead of a property about
    /// snapshots.
    fn add_stronger(&mut self, goal: usize, is_exact: bool) {
        if self.entries.iter().any(|entry| entry.stronger.is_some_and(|(of, ..)| of == goal)) {
            return;
        }
        for (index, lemma) in self.stronger(goal, is_exact).into_iter().enumerate() {
            let replaces_goal = is_exact && !lemma.looks_back;
            let claim = self.add(Claim::Never(lemma));
            self.entries[claim].stronger = Some((goal, is_exact, index));
            if replaces_goal && matches!(self.entries[goal].claim, Claim::Snapshots(..)) {
                self.entries[goal].instead.push(claim);
            }
        }
    }

    /// Returns a lemma for each rule of a property about snapshots. It says more, because its atoms
    /// need not hold at the same time. With `is_exact`, does so only if all these atoms stay true.
    /// With `notin`, the lemma looks back, which makes "B happens only after A" its own induction
    /// hypothesis.
    pub fn stronger(&self, goal: usize, is_exact: bool) -> Vec<Lemma> {
        let changes = |literal: &Literal| matches!(literal, Literal::Negative(atom) if self.rules.predicates[atom.predicate].time == Time::Local || self.rules.histories.contains_key(&atom.predicate));
        let looking_back = |mut lemma: Lemma| {
            lemma.looks_back = lemma.body.iter().any(changes);
            for literal in &mut lemma.body {
                if let Literal::Negative(atom) = literal {
                    atom.predicate =
                        *self.rules.histories.get(&atom.predicate).unwrap_or(&atom.predicate);
                }
            }
            lemma
        };
        let predicate = match &self.entries[goal].claim {
            Claim::Snapshots(PropertyKind::Never, predicate) => *predicate,
            Claim::Never(lemma) if is_exact && lemma.body.iter().any(changes) => {
                return vec![looking_back(lemma.clone())];
            }
            _ => return Vec::new(),
        };
        let is_plain = |literal: &Literal| match literal {
            Literal::Positive(atom) => {
                let own = &self.rules.predicates[atom.predicate];
                let stays = own.time == Time::Static || self.structure.grows[atom.predicate];
                own.has_first_step() && (stays || !is_exact)
            }
            Literal::Negative(atom) => {
                self.rules.predicates[atom.predicate].time == Time::Static || changes(literal)
            }
            _ => true,
        };
        let (bodies, others): (Vec<_>, Vec<_>) =
            self.rules.clauses_of(predicate).partition(|clause| clause.body.iter().all(is_plain));
        if is_exact && !others.is_empty() {
            return Vec::new();
        }
        bodies
            .into_iter()
            .map(|clause| looking_back(Lemma::new(&self.rules, clause.body.clone())))
            .collect()
    }

    /// Guesses invariants and lemmas, and tries the goals about all runs again. With `outcome`,
    /// also guesses lemmas about outputs.
    pub fn guess(&mut self, goals: &[usize], outcome: bool) {
        let open: Vec<usize> =
            goals.iter().copied().filter(|&goal| !self.is_proved(goal)).collect();
        let outputs =
            self.task.program.outputs.iter().map(|output| output.0 as usize).filter(|_| outcome);
        let cone = self.structure.cone(
            open.iter().flat_map(|&goal| self.entries[goal].claim.predicates()).chain(outputs),
        );
        let samples =
            Samples::simulate(self.task.program, &self.rules, self.limits.work / 4, self.budget);
        self.work += samples.work;
        let is_violated = |goal: &usize| {
            self.entries[*goal].property.is_some_and(|index| samples.violated.contains(&index))
        };
        if self.limits.simulates && open.iter().any(is_violated) {
            return;
        }
        let helps_fair_goals =
            outcome || open.iter().any(|&goal| self.entries[goal].claim.is_fair());
        let (wanted, counts) = (
            if helps_fair_goals { &[] } else { goals },
            cone.iter().any(|&at| self.rules.counts(at)),
        );
        if !counts {
            open.iter().for_each(|&goal| self.find_invariant(goal, self.limits.work / 3));
        }
        let mut guessed = Vec::new();
        for guess in
            guesses(self.task.program, &self.rules, &self.structure, &cone, &samples, self.budget)
        {
            let Some(lemma) = crate::induction::cubes::lemma(&guess, &self.rules) else { continue };
            guessed.push(self.add(Claim::Never(lemma)));
            self.entries[guessed[guessed.len() - 1]].guess = Some(guess);
        }
        open.iter().for_each(|&goal| self.add_stronger(goal, false));
        let stated: Vec<usize> =
            self.stated().into_iter().filter(|&claim| self.is_lemma(claim)).collect();
        // A guess about a relation that only copies another one is easy as soon as the guess about
        // that one is proved.
        let mut promising: Vec<usize> = guessed
            .iter()
            .copied()
            .filter(|&claim| !self.rules.is_copy(self.entries[claim].claim.predicates()[0]))
            .collect();
        promising.sort_by_key(|&claim| {
            self.rules.predicates[self.entries[claim].claim.predicates()[0]].sorts.len()
        });
        for fraction in [256, 32, 6] {
            let effort = Effort { depth: GUESS_DEPTH, ..self.effort(fraction) };
            let is_done = |prover: &Self| !helps_fair_goals && prover.is_safe(goals);
            for &claim in if fraction == 256 { &guessed } else { &promising } {
                if !is_done(self) && self.is_worth_trying(claim, effort) {
                    self.prove_together(&[claim], effort);
                    if self.is_proved(claim) && fraction < 256 {
                        self.prove_each(self.effort(16), wanted);
                    }
                }
            }
            if fraction == 256 && !is_done(self) {
                self.prove_together(&[self.stated(), guessed.clone()].concat(), effort);
            }
            self.prove_stated(wanted, self.effort(fraction / 4));
            for &claim in stated.iter().filter(|_| fraction == 256) {
                if self.is_worth_trying(claim, self.effort(1)) {
                    self.prove_together(&[claim], self.effort(1));
                    self.prove_each(self.effort(8), wanted);
                }
            }
            if counts && fraction == 32 {
                open.iter().for_each(|&goal| self.find_invariant(goal, self.limits.query));
            }
            if self.is_safe(goals) && fraction <= 32 {
                return;
            }
        }
    }
}
