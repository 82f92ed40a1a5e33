//! Proves `never` by an inductive invariant over states. This suits locks and tokens: "the lock is in one place".
//!
//! **The transition system** is itself a set of static clauses. Its inputs are a state and one step of the node `actor`, and
//! its clauses derive the state after this step. A state has the aspects of [`Aspect`]. The system may keep a message in flight
//! that a run has delivered, lost or cancelled. That only adds steps, because no step needs a message to be absent.
//!
//! **Snapshots.** Each state also derives the next idle step of all nodes, from what they keep. What else a snapshot depends on
//! is left open, and changes only when the node takes a step: the events of its next step, whether it has just started, and which
//! facts an arrival has changed. The real snapshot results from one of these choices, and the goal must hold for all of them.
//!
//! **The invariant** is a set of candidates, each of which forbids one or two atoms. The search starts with the goal. For each
//! counterexample to induction, it adds the most general candidate that excludes the state and that no sample refutes. If
//! there is none, it drops the candidate that has failed. At the end, each part holds in the first state, and after each step
//! from a state in which all parts hold.

mod system;

use super::axioms::Run;
use super::claims::{Claim, Evidence, Prover, assumed, complete};
use super::guess::{Guess, Mode, pairs};
use super::rules::{Literal, Structure};
use super::samples::{Aspect, Facts, Samples};
use super::story;
use crate::refute::{Effort, Picture, Refutation, Refuted};
use crate::terms::{Axiom, Head, Source, Term};
use dedalus::program::PropertyKind;
use semantics::budget::Budget;
use std::collections::BTreeMap;
use system::System;

/// The maximum number of candidates, and of parts of an invariant.
const MAX_CANDIDATES: usize = 1 << 14;
const MAX_PARTS: usize = 64;

/// The goal, or a candidate by its index.
type Part = Option<usize>;

impl Prover<'_> {
    /// Returns the transition system for a goal, if an invariant over states can prove it.
    fn system(&self, goal: usize) -> Option<System> {
        let relation = self.task.program.properties[self.entries[goal].property?].relation.0 as usize;
        let predicate = match &self.entries[goal].claim {
            Claim::Snapshots(PropertyKind::Never, predicate) => *predicate,
            Claim::Never(lemma) => Some(lemma.subject.as_ref()?.predicate).filter(|&subject| subject == relation)?,
            _ => return None,
        };
        let duplicates = self.setting((&self.rules, &self.structure), false).duplicates;
        System::new(&self.rules, &self.structure, predicate, duplicates)
    }

    /// Returns the axioms of the queries which show that a goal and some numbered parts are an inductive invariant: two for the
    /// goal and for each part. Returns `None` if the goal cannot have such an invariant.
    pub fn invariant_queries(&self, goal: usize, parts: &[(usize, Guess)]) -> Option<Vec<Vec<Axiom>>> {
        let mut system = self.system(goal)?;
        let is_aspect = |at: usize| system.aspects().any(|(_, aspect)| aspect == at);
        let candidates: BTreeMap<usize, Guess> = parts.iter().cloned().collect();
        let is_valid =
            candidates.len() == parts.len() && parts.iter().all(|(_, part)| part.fits(&system.rules, &is_aspect));
        (is_valid && parts.len() <= MAX_PARTS).then_some(())?;
        let all: Vec<Part> = std::iter::once(None).chain(parts.iter().map(|(number, _)| Some(*number))).collect();
        let obligations = all.iter().flat_map(|&part| [(part, None), (part, Some(&all[..]))]);
        Some(obligations.map(|(part, given)| self.axioms(&mut system, &|at| &candidates[&at], part, given)).collect())
    }

    /// Looks for an invariant that implies a goal, unless it is proved.
    pub fn find_invariant(&mut self, goal: usize, samples: &Samples) {
        let Some(mut system) = (!self.is_proved(goal)).then(|| self.system(goal)).flatten() else { return };
        let limit = self.work + self.limits.query;
        let candidates = candidates(&system, samples, (&mut self.work, limit), self.budget);
        let (mut parts, mut dropped) = (vec![None], vec![false; candidates.len()]);
        let mut proofs: BTreeMap<Part, ([Refutation; 2], Vec<Part>)> = BTreeMap::new();
        while let Some(&part) = parts.iter().find(|part| !proofs.contains_key(part)) {
            if self.work > limit || self.is_spent() || parts.len() > MAX_PARTS {
                return;
            }
            let picture = match self.obligation(&mut system, &candidates, part, Some(&parts)) {
                Ok(step) => match self.obligation(&mut system, &candidates, part, None) {
                    Ok(start) => {
                        let needs = Self::claims_in(&step).map(|at| parts[at - self.entries.len()]).collect();
                        proofs.insert(part, ([start, step], needs));
                        continue;
                    }
                    Err(_) => None,
                },
                Err(picture) => picture,
            };
            let state = picture.as_ref().map(|picture| state_in(&system, picture)).unwrap_or_default();
            let excludes = |&at: &usize| {
                !dropped[at] && !parts.contains(&Some(at)) && candidates[at].matches(&state, candidates[at].tests.len())
            };
            match ((0..candidates.len()).find(excludes), part) {
                (Some(at), _) => parts.push(Some(at)),
                (None, Some(at)) => {
                    dropped[at] = true;
                    parts.retain(|other| *other != part);
                    proofs.retain(|_, (_, needs)| !needs.contains(&part));
                }
                (None, None) => {
                    let story = picture
                        .map(|picture| story::of_step(self.task.program, &system.rules, &system.labels(), &picture));
                    return self.stuck.extend(story.map(|story| (goal, story)));
                }
            }
        }
        let (mut open, mut texts, mut queries) = (vec![None], Vec::new(), Vec::new());
        let mut needed = Vec::new();
        while let Some(part) = open.pop() {
            let Some(([start, step], needs)) = proofs.remove(&part) else { continue };
            let text = part.map(|at| format!("never {}", system.show(self.task.program, &candidates[at])));
            let title = text.clone().unwrap_or_else(|| self.describe(goal));
            queries.extend([(format!("in the first state: {title}"), start), (format!("after a step: {title}"), step)]);
            texts.extend(text);
            needed.extend(part.map(|at| (at, candidates[at].clone())));
            open.extend(needs);
        }
        self.entries[goal].evidence = Some(Evidence::Invariant { parts: needed, texts, queries });
    }

    /// Returns axioms that have no model if a part holds after each step from a state with the parts `given`. Without these,
    /// the axioms have none if it holds at the start.
    fn axioms<'g>(
        &self,
        system: &mut System,
        candidate: &dyn Fn(usize) -> &'g Guess,
        part: Part,
        given: Option<&[Part]>,
    ) -> Vec<Axiom> {
        let after = system.body(part.map(candidate), if given.is_some() { system::AFTER } else { system::START });
        let given = given.unwrap_or_default();
        let before: Vec<Vec<Literal>> =
            given.iter().map(|part| system.body(part.map(candidate), system::BEFORE)).collect();
        let structure = Structure::of(&system.rules);
        let run = Run::new(self.setting((&system.rules, &structure), false), "");
        let goal = Term::all([run.read_ever(&after).matched(), run.global("node", [system.actor.clone()])]);
        let mut axioms = vec![Axiom::fact("counterexample", goal).because(Source::Goal, "")];
        for (at, body) in before.iter().enumerate() {
            let name = given[at].map_or("invariant.goal".to_string(), |number| format!("invariant.{number}"));
            let axiom = run.read_ever(body).implying(name, Term::truth(false));
            // These numbers are beyond those of all claims.
            axioms.extend(
                axiom.map(|axiom| axiom.because(Source::Claim(self.entries.len() + at), "a part of the invariant")),
            );
        }
        let read = before.iter().chain([&after]).flatten().filter_map(|literal| Some(literal.atom()?.predicate));
        let cone = structure.cone(read.chain(assumed(&system.rules)));
        complete(axioms, &[run], &cone)
    }

    /// Tries to refute [`Self::axioms`]. Returns a counterexample to induction if the solver has one.
    fn obligation(
        &mut self,
        system: &mut System,
        candidates: &[Guess],
        part: Part,
        given: Option<&[Part]>,
    ) -> Result<Refutation, Option<Picture>> {
        let axioms = self.axioms(system, &|at| &candidates[at], part, given);
        let outcome = self.refute(vec![(axioms, 1)], Effort { depth: 400, ..self.effort(32) });
        match outcome {
            Refuted::Unsatisfiable(mut refutation) => {
                self.work += refutation.trim(self.effort(32).work, self.budget);
                Ok(refutation)
            }
            Refuted::Saturated(picture) => Err(Some(picture)),
            Refuted::Exhausted(_) => Err(None),
        }
    }
}

/// Returns the state before the step in a model.
fn state_in(system: &System, picture: &Picture) -> Facts {
    let names: BTreeMap<String, usize> =
        system.aspects().map(|(_, at)| (format!("r.{}", system.rules.predicates[at].name), at)).collect();
    let mut state = Facts::default();
    for fact in &picture.facts {
        if let Some(&predicate) = names.get(&fact.function.name).filter(|_| fact.value == 1) {
            state.add(predicate, fact.arguments.to_vec(), 0);
        }
        let is_it = |term: &Term| matches!(term.head(), Head::Function(function) if *function == fact.function);
        state
            .constants
            .extend(system.rules.constants.iter().filter(|one| is_it(&one.term)).map(|one| (one.value, fact.value)));
    }
    state
}

/// Returns the candidates that no sample refutes, the most general ones first.
fn candidates(system: &System, samples: &Samples, (work, limit): (&mut u64, u64), budget: &Budget) -> Vec<Guess> {
    let (rules, aspects) = (&system.rules, system.aspects().collect::<Vec<_>>());
    let classes = |at: usize| &rules.predicates[at].classes;
    let mut all = Vec::new();
    for (index, &((aspect, _), one)) in aspects.iter().enumerate() {
        let first = (Mode::Present, one, (0..classes(one).len()).collect::<Vec<_>>());
        all.extend((aspect != Aspect::Given).then(|| Guess { atoms: vec![first.clone()], tests: Vec::new() }));
        for (at, &((second, _), other)) in aspects.iter().enumerate() {
            let is_pair =
                at >= index && ![aspect, second].contains(&Aspect::Twice) && [aspect, second] != [Aspect::Given; 2];
            let is_cause = matches!(second, Aspect::Happened | Aspect::Given)
                && !matches!(aspect, Aspect::Given | Aspect::Twice)
                && one != other;
            let is_wanted = |guess: &Guess| if guess.atoms[1].0 == Mode::Absent { is_cause } else { is_pair };
            if all.len() < MAX_CANDIDATES {
                all.extend(pairs(rules, one, other).into_iter().filter(is_wanted));
            }
        }
    }
    let as_predicates = |state: &Facts| {
        let rows = aspects.iter().map(|&((aspect, of), at)| (at, state.of(aspect.of(of)).to_vec()));
        Facts { rows: rows.collect(), ..Facts::default() }
    };
    let states: std::collections::BTreeSet<Facts> = samples.states.iter().map(as_predicates).collect();
    all.retain(|guess| {
        if *work > limit || budget.check().is_err() {
            return false;
        }
        let refuting = states.iter().position(|state| guess.matches(state, guess.tests.len()));
        *work += refuting.unwrap_or(states.len()) as u64 / 2;
        refuting.is_none()
    });
    all.sort_by_key(|Guess { atoms, tests }| {
        let links = atoms
            .get(1)
            .map_or(0, |second| second.2.iter().filter(|&&variable| variable < atoms[0].2.len()).count() as isize);
        let is_static =
            |atom: &(Mode, usize, _)| aspects.iter().any(|&((aspect, _), at)| at == atom.1 && aspect == Aspect::Given);
        (
            atoms.len(),
            atoms.iter().any(is_static),
            if atoms.last().is_some_and(|last| last.0 == Mode::Absent) { -links } else { links },
            tests.len(),
        )
    });
    all
}
