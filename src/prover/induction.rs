//! Proves obligations about reachable states, and finds the inductive invariant that they need.
//!
//! The invariant is a set of cubes, none of which has a match in any reachable state. Whenever the
//! solver has a counterexample to an obligation, [`crate::induction::generalize`] reads a cube off
//! it that no simulated state matches. If the obligation then needs this cube, the cube gets
//! obligations of its own: the first state has no match, and no step creates one. A cube that fails
//! them is dropped with all proofs that used it. This is UPDR (Karbyshev et al. 2015), with
//! simulated states in place of its frames.
//!
//! **Soundness** rests only on the end result, in which each cube that a query uses has its own
//! queries. Those may use each other freely, by induction on the length of the run.

pub(crate) mod cubes;
pub(crate) mod encoding;
pub(crate) mod generalize;
mod search;
pub(crate) mod system;

use crate::Finding;
use crate::axioms::Run;
use crate::claims::{Claim, Entry, Evidence, Prover, assumed, complete};
use crate::counterexample::{STORES, Story};
use crate::induction::cubes::Facts;
use crate::induction::encoding::{Encoding, State, equal, simplified};
use crate::induction::system::{AFTER, BEFORE, START, System};
use crate::smt::instantiation::Refutation;
use crate::smt::terms::{Axiom, Head, Source, Term};
use crate::translate::rules::{Literal, Role, Structure, Summary, Time};
use dedalus::program::PropertyKind;
use dedalus::program::cube::{Aspect, Cube, Operand, Table};
use search::MAX_WORK;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

/// Something that queries prove.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// The obligation with this number in the order of [`Induction::require`].
    Required(usize),
    /// No reachable state matches the cube with this number.
    Reached(usize),
    /// Neither does a state that results from a reachable one by applying updates in any order.
    Reordered(usize),
}

/// What a certificate must know to derive the queries of a proof again.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Outline {
    /// For the rule of commuting updates, the index of the plan.
    pub plan: usize,
    /// Whether that rule relies on `fifo`.
    #[serde(skip)]
    pub is_ordered: bool,
    pub cubes: BTreeMap<usize, Cube>,
    pub parts: BTreeSet<Part>,
    /// The claims that the proof rests on.
    pub needs: Vec<usize>,
}

/// A query, still without the invariant.
#[derive(Clone)]
pub struct Obligation {
    /// What it shows, as a sentence without a period.
    pub title: String,
    pub encoding: Encoding,
    /// A state of the actor that is known only to result from reordered updates.
    pub reordered: Option<State>,
    /// The aspects of the reachable state that are worth a guess.
    pub aspects: &'static [Aspect],
    /// What to show of a counterexample beside the state, with the words for it.
    pub labels: Vec<(&'static str, State)>,
}

/// Refuted queries with their titles, and the parts that they use.
type Proof = (Vec<(String, Refutation)>, BTreeSet<Part>);

pub struct Induction<'i, 'p> {
    pub prover: &'i mut Prover<'p>,
    pub system: Rc<System>,
    /// The cubes so far, and the parts that queries may assume.
    pub outline: Outline,
    /// The aspects that are worth a guess in a counterexample to induction.
    pub aspects: &'static [Aspect],
    /// The work that one obligation may spend on guesses.
    pub allowance: u64,
    /// For each kind of update, a query that applies one to a reordered state, and the result.
    pub updates: Vec<(Obligation, State)>,
    /// The counterexample to the latest obligation that failed.
    pub story: Option<Story>,
    /// The number of stages of the current plan that have succeeded.
    pub progress: usize,
    /// Whether a plan has failed only because runs are not known to agree on the updates.
    pub lacks_agreement: bool,
    /// While a certificate is checked: the queries that it must have. No solver is called.
    pub replayed: Option<Vec<Vec<Axiom>>>,
    required: Vec<Obligation>,
    proofs: BTreeMap<Part, Proof>,
    /// The parts that could not be proved.
    pub dropped: BTreeSet<Part>,
    /// Further states that count as simulated.
    presumed: Vec<Facts>,
}

impl<'p> Prover<'p> {
    /// Returns the cube that a claim forbids in all states, if it is of this kind.
    pub fn forbidden_cube(&self, claim: usize) -> Option<Cube> {
        let relation = || {
            Some(self.task.program.properties[self.entries[claim].property?].relation.0 as usize)
        };
        let table = match &self.entries[claim].claim {
            Claim::Snapshots(PropertyKind::Never, at) => (Aspect::Plain, *at),
            Claim::Never(lemma) if lemma.subject.as_ref()?.predicate == relation()? => {
                let is_local = self.rules.predicates[relation()?].time == Time::Local;
                (if is_local { Aspect::Latest } else { Aspect::Plain }, relation()?)
            }
            _ => return None,
        };
        Some(cubes::any_fact(&self.rules, table))
    }

    /// Prepares a proof about the states of all that a claim depends on. The invariant starts with
    /// the claim, the lemmas of the program, the keys of its tables, and the guess that what
    /// observers see outlasts its step.
    pub fn induction(&mut self, claim: Option<usize>) -> Option<Induction<'_, 'p>> {
        let own = claim
            .iter()
            .flat_map(|&claim| self.entries[claim].claim.predicates())
            .map(|at| (Aspect::Plain, at));
        let lemmas = (0..self.entries.len()).filter(|&other| self.is_lemma(other));
        let mut seeds: Vec<Cube> =
            claim.into_iter().chain(lemmas).filter_map(|one| self.forbidden_cube(one)).collect();
        seeds.extend(self.rules.hints.iter().filter(|cube| cube.is_about_states()).cloned());
        let wanted: Vec<Table> =
            own.chain(seeds.iter().flat_map(Cube::atoms).map(|atom| atom.0)).collect();
        let system = Rc::new(System::new(self.task.program, &self.rules, &wanted)?);
        seeds.extend(cubes::keys(self.task.program, &self.rules));
        for &at in system.shown.keys().filter(|&&at| {
            system.shows_latest(at)
                && !self.rules.predicates[at].is_event
                && self.rules.predicates[at].relation.is_some()
        }) {
            let latest = cubes::any_fact(&self.rules, (Aspect::Latest, at));
            seeds.push(Cube {
                absent: cubes::any_fact(&self.rules, (Aspect::Kept, at)).present,
                ..latest
            });
        }
        let (outline, updates, required, proofs, dropped) = Default::default();
        let aspects = &[Aspect::Kept, Aspect::Latest, Aspect::Flying, Aspect::Happened];
        let mut induction = Induction {
            prover: self,
            system,
            outline,
            aspects,
            allowance: 0,
            updates,
            story: None,
            progress: 0,
            lacks_agreement: false,
            replayed: None,
            required,
            proofs,
            dropped,
            presumed: Vec::new(),
        };
        induction.outline.cubes =
            seeds.into_iter().enumerate().filter(|(_, cube)| induction.fits(cube)).collect();
        induction.outline.parts =
            induction.outline.cubes.keys().copied().map(Part::Reached).collect();
        Some(induction)
    }

    /// Looks for an invariant that includes a claim, unless it is proved, and spends at most
    /// `allowance` on guesses.
    pub fn find_invariant(&mut self, claim: usize, allowance: u64) {
        let is_wanted =
            !self.is_proved(claim) && !self.is_spent() && self.forbidden_cube(claim).is_some();
        let Some(mut induction) = is_wanted.then(|| self.induction(Some(claim))).flatten() else {
            return;
        };
        induction.allowance = allowance;
        if induction.outline.cubes.contains_key(&0) && induction.establish(Part::Reached(0)) {
            self.entries[claim].evidence = Some(induction.evidence(vec![Part::Reached(0)]));
        } else {
            self.entries[claim].story = induction.story;
        }
    }

    /// Returns the result for each hint of the program. Those that no proof has needed get some
    /// further work.
    pub fn judge_hints(&mut self) -> Vec<Finding> {
        let hints = self.rules.hints.clone();
        let proves = |entry: &Entry, at: usize| match &entry.evidence {
            Some(Evidence::Steps(outline, _)) => {
                outline.cubes.values().any(|cube| *cube == hints[at])
            }
            evidence => evidence.is_some() && entry.hint == Some(at),
        };
        let finding = |is_proved: bool, story| {
            if is_proved { Finding::Proved(Default::default()) } else { Finding::Open(story) }
        };
        let mut findings: Vec<_> = (0..hints.len())
            .map(|at| finding(self.entries.iter().any(|entry| proves(entry, at)), None))
            .collect();
        self.limits.work = self.work + MAX_WORK;
        let Some(mut induction) =
            findings.contains(&Finding::Open(None)).then(|| self.induction(None)).flatten()
        else {
            return findings;
        };
        induction.allowance = MAX_WORK / 2;
        for (found, hint) in
            findings.iter_mut().zip(&hints).rev().filter(|(found, _)| found.proof().is_none())
        {
            let at = induction.number(hint);

            let is_proved = at.is_some_and(|at| induction.establish(Part::Reached(at)));
            let is_false = !is_proved && at.is_some() && induction.is_sampled(hint);
            let refuted = is_false.then(|| Story { is_reached: Some(true), ..Story::failed("") });
            *found = finding(is_proved, refuted.or(induction.story.take()));
        }
        findings
    }

    /// Returns the queries that prove a claim with this outline, or `None` if it cannot have such a
    /// proof.
    pub fn outlined_queries(&mut self, claim: usize, outline: &Outline) -> Option<Vec<Vec<Axiom>>> {
        let goal = self.forbidden_cube(claim);
        let mut induction = self.induction(Some(claim))?;
        outline.cubes.values().all(|cube| induction.fits(cube)).then_some(())?;
        let has_cube = |part: &Part| match part {
            Part::Required(_) => true,
            Part::Reached(at) | Part::Reordered(at) => {
                outline.cubes.contains_key(at) && outline.parts.contains(&Part::Reached(*at))
            }
        };
        outline.parts.iter().all(has_cube).then_some(())?;
        induction.outline = outline.clone();
        induction.replayed = Some(Vec::new());
        match goal {
            Some(goal) => outline.parts.contains(&Part::Reached(0)) && outline.cubes[&0] == goal,
            None => induction.follow_plan(claim).is_some(),
        }
        .then_some(())?;
        let cubes = outline.parts.iter().filter(|part| !matches!(part, Part::Required(_)));
        let queries: Vec<_> = cubes
            .flat_map(|&part| induction.obligations(part))
            .map(|one| induction.axioms(&one))
            .collect();
        Some([induction.replayed?, queries].concat())
    }
}

impl Induction<'_, '_> {
    fn fits(&self, cube: &Cube) -> bool {
        cubes::fits(cube, &self.system.encoding.program, &|table| {
            self.system.tables.contains_key(&table)
        })
    }

    /// Whether a cube reads nothing but static facts and what one node has in a state, so that it
    /// applies to a reordered one.
    fn is_local(&self, cube: &Cube, state: &State) -> bool {
        let changes = |atom: &&(Table, _)| {
            self.system.encoding.program.predicates[atom.0.1].time != Time::Static
        };
        let Some(node) = cube.atoms().find(changes).map(|(_, row)| row.first()) else {
            return false;
        };
        let is_bound =
            node.is_some_and(|node| cube.present.iter().any(|(_, row)| row.contains(node)));
        is_bound
            && cube.atoms().filter(changes).all(|((aspect, at), row)| {
                *aspect == Aspect::Kept && state.contains_key(at) && row.first() == node
            })
    }

    /// Forgets all that depends on a plan. The cubes about reachable states stay, and become
    /// guesses about reordered ones.
    pub fn restart(&mut self, plan: usize) {
        let is_reached = |part: &Part| matches!(part, Part::Reached(_));
        self.proofs.retain(|part, _| is_reached(part));
        self.dropped.retain(is_reached);
        self.required.clear();
        let cubes =
            self.outline.cubes.keys().filter(|&&at| !self.dropped.contains(&Part::Reached(at)));
        self.outline.parts =
            cubes.flat_map(|&at| [Part::Reached(at), Part::Reordered(at)]).collect();
        self.outline.needs.clear();
        self.outline.plan = plan;
        self.outline.is_ordered = false;
    }

    /// Returns whether an obligation is proved, along with the invariant that it needs.
    pub fn require(&mut self, obligation: Obligation) -> bool {
        if simplified(obligation.encoding.given.clone()).is_none() {
            return true;
        }
        let part = Part::Required(self.required.len());
        self.required.push(obligation);
        if self.replayed.is_none() && self.establish(part) {
            self.outline.parts.insert(part);
        } else if self.outline.parts.contains(&part) {
            let axioms = self.axioms(&self.required[self.required.len() - 1]);
            self.replayed.get_or_insert_default().push(axioms);
        }
        self.outline.parts.contains(&part)
    }

    /// Returns some parts and all that their proofs use so far, the nearest first.
    fn support(&self, parts: Vec<Part>) -> Vec<Part> {
        let (mut open, mut all) = (VecDeque::from(parts), Vec::new());
        while let Some(part) = open.pop_front() {
            if !all.contains(&part) {
                all.push(part);
                open.extend(self.proofs.get(&part).into_iter().flat_map(|(_, needs)| needs));
            }
        }
        all
    }

    /// Ends a successful proof of some parts, and of the required obligations.
    pub fn evidence(mut self, mut parts: Vec<Part>) -> Evidence {
        parts.extend(self.outline.parts.iter().filter(|part| matches!(part, Part::Required(_))));
        let parts: BTreeSet<Part> = self.support(parts).into_iter().collect();
        self.outline.cubes.retain(|&at, _| parts.contains(&Part::Reached(at)));
        let queries = parts
            .iter()
            .flat_map(|part| {
                self.proofs.remove(part).expect("internal error: a part without a proof").0
            })
            .collect();
        Evidence::Steps(Outline { parts, ..self.outline }, queries)
    }

    fn cube(&self, part: Part) -> Option<Cube> {
        if let Part::Reached(at) | Part::Reordered(at) = part {
            self.outline.cubes.get(&at).cloned()
        } else {
            None
        }
    }

    fn number(&self, cube: &Cube) -> Option<usize> {
        self.outline.cubes.iter().find(|known| known.1 == cube).map(|known| *known.0)
    }

    /// Returns the tables that a counterexample shows, with their copies in a reordered state or
    /// else in the reachable one.
    pub fn readable(
        &self,
        aspects: &[Aspect],
        reordered: Option<&State>,
    ) -> BTreeMap<Table, usize> {
        let rules = &self.system.encoding.program;
        let copy = |(&(aspect, at), versions): (&Table, &[Option<usize>; 3])| {
            let own = &rules.predicates[at];
            let has_elements = rules
                .predicates
                .iter()
                .any(|whole| whole.role == Role::Aggregate(Summary::Collection, at));
            let is_stored = aspect == Aspect::Kept && rules.has_state(at);
            let is_sampled = own.relation.is_some()
                || is_stored && (has_elements || at < self.prover.task.program.relations.len());
            let copy = match (aspect, reordered) {
                _ if !is_sampled || own.role == Role::Arbitrary => None,
                (Aspect::Plain, None) if own.time == Time::Global && own.is_kept => {
                    versions[BEFORE]
                }
                (Aspect::Plain, _) => Some(at).filter(|_| own.time == Time::Static),
                (_, Some(state)) => state.get(&at).copied().filter(|_| aspect == Aspect::Kept),
                (Aspect::Latest, _) if !self.system.shows_latest(at) => None,
                (Aspect::Kept, _) if !self.system.guessed.contains(&at) => None,
                _ => versions[BEFORE].filter(|_| aspects.contains(&aspect)),
            };
            Some(((aspect, at), copy?))
        };
        self.system.tables.iter().filter_map(copy).collect()
    }

    /// Returns a cube as a body about a version of the reachable state, or about a reordered state
    /// of the actor.
    fn body(
        &self,
        encoding: &mut Encoding,
        at: usize,
        version: usize,
        reordered: Option<&State>,
    ) -> Vec<Literal> {
        let cube = &self.outline.cubes[&at];
        let (atoms, mut body) = cubes::terms(cube, &encoding.program, &format!("G{at}"))
            .expect("internal error: a cube that does not fit");
        let bound: Vec<&Operand> = cube.present.iter().flat_map(|(_, row)| row).collect();
        for (index, ((table, operands), mut row)) in cube.atoms().zip(atoms).enumerate() {
            let mut copy = self.system.tables[table][version];
            if let Some(state) = reordered.filter(|_| table.0 == Aspect::Kept) {
                copy = state.get(&table.1).copied();
                body.push(equal(&row[0], &self.system.actor));
            }
            let mut has = encoding.has(copy.as_ref(), &row);
            let mut is_fixed = operands
                .iter()
                .map(|operand| operand.variable().is_none() || bound.contains(&operand));
            row.retain(|_| is_fixed.next() == Some(true));
            if row.len() < operands.len() && copy.is_some() {
                // The name must not depend on the other cubes, since a certificate lists only those
                // that the proof needs.
                let name = format!("cube-{at}-{index}-{version}-{}", reordered.is_some());
                let projection = encoding.rules.add(
                    &name,
                    Time::Static,
                    false,
                    Role::Derived,
                    (Vec::new(), row.iter().map(Term::sort).collect()),
                );
                encoding.derive(projection, (row.clone(), vec![has]));
                has = encoding.has(Some(&projection), &row);
            }
            body.push(if index < cube.present.len() { has } else { !has });
        }
        body
    }

    fn obligations(&self, part: Part) -> Vec<Obligation> {
        let System { encoding, batch, step, .. } = &*self.system;
        let preserves = |at: usize,
                         version: usize,
                         after: Option<&State>,
                         mut obligation: Obligation| {
            let body = simplified(self.body(&mut obligation.encoding, at, version, after))?;
            obligation.encoding.given.extend(body);
            let cube =
                cubes::show(&self.outline.cubes[&at], self.prover.task.program, &encoding.program);
            Some(Obligation { title: format!("{} `{cube}`", obligation.title), ..obligation })
        };
        let reached = |title: &str, aspects, labels| Obligation {
            title: title.to_string(),
            encoding: encoding.clone(),
            reordered: None,
            aspects,
            labels,
        };
        match part {
            Part::Required(at) => vec![self.required[at].clone()],
            Part::Reached(at) => {
                let first = preserves(
                    at,
                    START,
                    None,
                    reached(
                        "the first state does not have",
                        &[],
                        vec![("first state", self.system.kept(START))],
                    ),
                );
                let mut derived = step.facts.clone();
                derived.retain(|at, copy| {
                    batch.get(at) != Some(copy)
                        && self.system.tables[&(Aspect::Kept, *at)][BEFORE] != Some(*copy)
                });
                let violation = self.outline.cubes[&at]
                    .present
                    .iter()
                    .filter_map(|(table, _)| Some((table.1, self.system.tables[table][AFTER]?)))
                    .collect();
                let labels = vec![
                    ("trigger", batch.clone()),
                    ("it derives", derived),
                    (STORES, step.carried.clone()),
                    ("it sends", step.sent.clone()),
                    ("the result", violation),
                ];
                first
                    .into_iter()
                    .chain(preserves(
                        at,
                        AFTER,
                        None,
                        reached("no step leads to", self.aspects, labels),
                    ))
                    .collect()
            }
            Part::Reordered(at) => {
                let applies = |(one, _): &&(Obligation, _)| {
                    one.reordered
                        .as_ref()
                        .is_some_and(|state| self.is_local(&self.outline.cubes[&at], state))
                };
                self.updates
                    .iter()
                    .filter(applies)
                    .filter_map(|(one, after)| preserves(at, AFTER, Some(after), one.clone()))
                    .collect()
            }
        }
    }

    /// Returns axioms that have no model if an obligation follows from the invariant.
    fn axioms(&self, obligation: &Obligation) -> Vec<Axiom> {
        let mut encoding = obligation.encoding.clone();
        let constraints = std::mem::take(&mut encoding.forbidden).into_iter().enumerate();
        let mut forbidden: Vec<_> = constraints
            .map(|(at, (source, body))| (format!("constraint.{at}"), source, body))
            .collect();
        // The obligation about the first state has no aspects. It must not assume that some state
        // satisfies the invariant.
        for (index, part) in
            self.outline.parts.iter().enumerate().filter(|_| !obligation.aspects.is_empty())
        {
            let (word, at, state) = match (*part, &obligation.reordered) {
                (Part::Reached(at), _) => ("invariant", at, None),
                (Part::Reordered(at), Some(state))
                    if self.is_local(&self.outline.cubes[&at], state) =>
                {
                    ("reordered", at, Some(state))
                }
                _ => continue,
            };
            let body = simplified(self.body(&mut encoding, at, BEFORE, state));
            forbidden
                .extend(body.map(|body| (format!("{word}.{at}"), Source::Invariant(index), body)));
        }
        let structure = Structure::of(&encoding.rules);
        let run = Run::new(self.prover.setting((&encoding.rules, &structure), false), "");
        let mut axioms = vec![
            Axiom::fact("counterexample", run.read_ever(&encoding.given).matched())
                .because(Source::Goal, ""),
        ];
        for (name, source, body) in &forbidden {
            axioms.extend(
                run.read_ever(body)
                    .implying(name.clone(), Term::truth(false))
                    .map(|axiom| axiom.because(*source, "")),
            );
        }
        let read = forbidden
            .iter()
            .flat_map(|(.., body)| body)
            .chain(&encoding.given)
            .filter_map(|literal| Some(literal.atom()?.predicate));
        let shown =
            self.readable(obligation.aspects, None).into_values().chain(encoding.shown.clone());
        let all = (0..encoding.rules.predicates.len()).filter(|_| self.replayed.is_some());
        let mut axioms = complete(
            axioms,
            &[run],
            &structure.cone(read.chain(shown).chain(all).chain(assumed(&encoding.rules))),
        );
        for axiom in &mut axioms {
            // A rule with a negated atom has a cost. On trial, it could derive a false fact, and so
            // hide a contradiction.
            axiom.is_lazy &= axiom.cost == 0;
            // Comparing sets is dear, so only those counts get causes that something reads.
            let mut has_group = false;
            axiom.conclusion.visit(&mut |term| has_group |= matches!(term.head(), Head::Function(own) if own.name.starts_with("size/") || own.name.starts_with("sum/")));
            if axiom.name.starts_with("groups-have-values") && !has_group {
                axiom.conclusion = axiom.conclusion.clone().asked(0);
            }
        }
        axioms.retain(|axiom| !axiom.name.starts_with("all-sets-matter"));
        axioms
    }
}
