//! Proves obligations about reachable states, and infers the inductive invariant that they need.
//!
//! This is *property-directed inference of universal invariants*, or UPDR (Karbyshev et al., JACM
//! 2017, <https://doi.org/10.1145/3022187>), with simulated states in place of its frames.
//!
//! A *cube* is a conjunction of literals, like the body of a rule, and the invariant is a set of
//! cubes, none of which has a match in any reachable state. Whenever the solver has a
//! counterexample to an obligation, we generalize it to a cube that no simulated state matches. If
//! the proof of the obligation then uses this cube, the cube gets obligations of its own: the first
//! state has no match (*initiation*), and no step creates one (*consecution*). A cube that fails
//! them is dropped, along with all proofs that used it.
//!
//! # Example
//!
//! ```dedalus
//! nodes a, b;  never both;  token(#a)@1;
//! may pass(P) :- token(), node(P);
//! grant(#P)@async :- pass(P);
//! token()@next :- token(), notin pass(_);
//! token()@next :- grant();
//! both() :- token(#N), token(#M), N != M;
//! ```
//!
//! The goal is not inductive: from a state in which a has the token while a grant is in flight to
//! b, one step of b leads to `both()`. No simulated state has a token and a grant, so we add the
//! cube `flying grant(#_), kept token(#_)`. That in turn fails consecution if two grants are in
//! flight, which further cubes rule out. Together they are inductive, for any number of nodes.
//!
//! # Soundness
//!
//! Only the end result matters, in which each cube that a query assumes has its own queries. Those
//! for consecution may assume each other's cubes freely, by induction on the length of the run.
//!
//! # Modules
//!
//! | Module | Purpose |
//! |---|---|
//! | [`encoding`] | a few steps as static clauses |
//! | [`system`] | the program as a transition system |
//! | [`cubes`] | builds, matches, translates and prints cubes |
//! | [`queries`] | the obligations of a cube, and the axioms for an obligation |
//! | [`search`] | the loop that asks the solver, and adds and drops cubes |
//! | [`generalize`] | turns a counterexample into a cube |
//! | [`failure`] | chooses the counterexample that the user sees |

pub(crate) mod cubes;
pub(crate) mod encoding;
mod failure;
mod generalize;
mod queries;
mod search;
pub(crate) mod system;

use crate::ProofStatus;
use crate::claims::{ClaimEvidence, ProofClaim, Prover};
use crate::commutativity::Stage;
use crate::counterexample::CandidateCounterexample;
use crate::smt::instantiation::Refutation;
use crate::smt::terms::Axiom;
use crate::translate::rules::{ClausalProgram, TimeDomain};
use cubes::NumericFacts;
use dedalus::program::PropertyKind;
use dedalus::program::cube::{Aspect, Cube, RelationAspect};
use encoding::{EncodedFacts, StepEncoding, truth};
use search::MAX_WORK;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use system::SymbolicSystem;

/// The number of the cube that the claim forbids, if the claim is an invariant.
const GOAL_CUBE: usize = 0;

/// A statement within a proof that has queries of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProofPart {
    /// The obligation with this number, in the order of [`Induction::require`], holds.
    Required(usize),
    /// No reachable state matches the cube with this number.
    Reached(usize),
    /// No *reordered* state matches the cube with this number. Such a state results from a
    /// reachable one by applying updates in any order ([`crate::commutativity`]).
    Reordered(usize),
}

impl ProofPart {
    /// Returns the number of its cube, if it is a part of the invariant.
    fn cube_number(self) -> Option<usize> {
        match self {
            ProofPart::Required(_) => None,
            ProofPart::Reached(number) | ProofPart::Reordered(number) => Some(number),
        }
    }

    fn is_required(self) -> bool {
        matches!(self, ProofPart::Required(_))
    }

    fn is_reached(self) -> bool {
        matches!(self, ProofPart::Reached(_))
    }
}

/// What a certificate must record, so that its check can derive the queries of a proof again.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Outline {
    /// For the rule of commuting updates, the index of the plan.
    pub plan: usize,
    /// Whether that rule relies on `fifo`.
    #[serde(skip)]
    pub uses_fifo: bool,
    /// The cubes, by their numbers.
    pub cubes: BTreeMap<usize, Cube>,
    /// The parts of the proof. During the search, this includes the guesses that queries may assume
    /// although they are not proved yet.
    pub parts: BTreeSet<ProofPart>,
    /// The claims that the proof rests on.
    pub needs: Vec<usize>,
}

impl Outline {
    /// Whether each cube that a part names exists, and is to be proved for reachable states. That
    /// is also the base case for reordered states.
    fn is_well_formed(&self) -> bool {
        self.parts.iter().filter_map(|part| part.cube_number()).all(|number| {
            self.cubes.contains_key(&number) && self.parts.contains(&ProofPart::Reached(number))
        })
    }
}

/// A query that must have no model once the invariant is added to it.
#[derive(Clone)]
pub struct Obligation {
    /// What it shows, as a sentence without a period.
    pub title: String,
    /// The description of a counterexample.
    pub encoding: StepEncoding,
    /// A state of the node that takes the step, which is only known to be
    /// [reordered](ProofPart::Reordered).
    pub reordered: Option<EncodedFacts>,
    /// The aspects of the reachable state, such as `kept` or `flying`, about which cubes are
    /// guessed. An obligation about the first state has none.
    pub aspects: &'static [Aspect],
    /// What to show of a counterexample beside the state.
    pub shown: Vec<ShownFacts>,
}

/// Facts that a counterexample lists under a label such as "it sends".
#[derive(Clone)]
pub struct ShownFacts {
    pub label: &'static str,
    pub copies: EncodedFacts,
    /// Whether they are updates that the query applies to its state.
    pub are_updates: bool,
}

impl ShownFacts {
    pub fn new(label: &'static str, copies: EncodedFacts) -> Self {
        ShownFacts { label, copies, are_updates: false }
    }

    pub fn updates(label: &'static str, copies: EncodedFacts) -> Self {
        ShownFacts { label, copies, are_updates: true }
    }
}

impl Obligation {
    /// Marks it as being about the first state, so that it does not get to assume the invariant.
    pub fn about_first_state(self) -> Obligation {
        Obligation { aspects: &[], ..self }
    }

    fn is_about_first_state(&self) -> bool {
        self.aspects.is_empty()
    }
}

/// A query that applies one update to a reordered state, and the resulting state.
#[derive(Clone)]
pub struct AfterUpdate {
    pub query: Obligation,
    pub state: EncodedFacts,
}

/// The proof of a [`ProofPart`].
#[derive(Default)]
struct PartProof {
    /// The refuted queries, with their titles.
    queries: Vec<(String, Refutation)>,
    /// The parts that it assumes.
    needs: BTreeSet<ProofPart>,
}

/// A proof in progress, with the invariant so far.
pub struct Induction<'i, 'p> {
    pub prover: &'i mut Prover<'p>,
    pub system: Rc<SymbolicSystem>,
    /// The cubes so far, and the parts that queries may assume.
    pub outline: Outline,
    /// The aspects about which cubes are guessed after a counterexample to consecution.
    pub aspects: &'static [Aspect],
    /// The work that one obligation may spend on guesses.
    pub work_for_guesses: u64,
    /// The transitions between reordered states, one for each kind of update.
    pub after_updates: Vec<AfterUpdate>,
    /// The counterexample to the latest obligation that failed.
    pub counterexample: Option<CandidateCounterexample>,
    /// For the rule of commuting updates, how far the current plan has come.
    pub stage: Stage,
    /// Whether claims that are proved later could help a plan with its last obligation, that all
    /// runs have the same updates.
    pub is_retry_worthwhile: bool,
    /// The parts that could not be proved.
    pub dropped: BTreeSet<ProofPart>,
    /// While a certificate is checked, the queries that it must have.
    expected_queries: Option<Vec<Vec<Axiom>>>,
    /// The obligations that [`ProofPart::Required`] refers to.
    required: Vec<Obligation>,
    proofs: BTreeMap<ProofPart, PartProof>,
    /// States from the solver that guesses treat like simulated ones.
    presumed_reachable: Vec<NumericFacts>,
}

impl<'p> Prover<'p> {
    /// Returns the cube that a claim forbids in all states, if the claim is such an invariant.
    pub fn forbidden_cube(&self, claim: usize) -> Option<Cube> {
        let entry = &self.entries[claim];
        let table = match &entry.claim {
            ProofClaim::Snapshots(PropertyKind::Never, predicate) => (Aspect::Plain, *predicate),
            ProofClaim::Never(lemma) => {
                let predicate = lemma.subject.as_ref()?.predicate;
                let property = &self.task.program.properties[entry.property?];
                if predicate != property.relation.index() {
                    return None;
                }
                match self.rules.predicates[predicate].time {
                    TimeDomain::Local => (Aspect::Latest, predicate),
                    TimeDomain::Static | TimeDomain::Global => (Aspect::Plain, predicate),
                }
            }
            _ => return None,
        };
        Some(cubes::any_fact(&self.rules, table))
    }

    /// Starts a proof about the part of the state that a claim depends on, or returns `None` if no
    /// transition system describes it. The invariant starts with the claim, the lemmas of the
    /// program, the keys of its tables, and the guess that what observers see outlasts its step.
    pub fn start_induction(&mut self, claim: Option<usize>) -> Option<Induction<'_, 'p>> {
        let mut seeds = Vec::new();
        let mut tables: Vec<RelationAspect> = Vec::new();
        if let Some(claim) = claim {
            seeds.extend(self.forbidden_cube(claim));
            for predicate in self.entries[claim].claim.predicates() {
                tables.push((Aspect::Plain, predicate));
            }
        }
        let lemmas = (0..self.entries.len()).filter(|&claim| self.is_lemma(claim));
        seeds.extend(lemmas.filter_map(|lemma| self.forbidden_cube(lemma)));
        seeds.extend(self.rules.hints.iter().filter(|cube| cube.is_about_states()).cloned());

        tables.extend(seeds.iter().flat_map(cubes::tables));
        let system = SymbolicSystem::new(self.task.program, &self.rules, &tables)?;

        seeds.extend(cubes::key_violations(self.task.program, &self.rules));
        seeds.extend(transient_observations(&system, &self.rules));
        Some(Induction::new(self, system, seeds))
    }

    /// Looks for an inductive invariant that includes a claim, unless the claim is already proved.
    /// It stops guessing after `work_for_guesses` units of work.
    pub fn find_invariant(&mut self, claim: usize, work_for_guesses: u64) {
        if self.is_proved(claim) || self.is_out_of_budget() || self.forbidden_cube(claim).is_none()
        {
            return;
        }
        let Some(mut induction) = self.start_induction(Some(claim)) else { return };
        induction.work_for_guesses = work_for_guesses;

        let goal = ProofPart::Reached(GOAL_CUBE);
        let has_goal = induction.outline.cubes.contains_key(&GOAL_CUBE);
        let is_proved = has_goal && induction.establish(goal);
        let cubes = induction.outline.cubes.len();
        tracing::debug!(claim, is_proved, cubes, "searched for an inductive invariant");
        if is_proved {
            self.entries[claim].evidence = Some(induction.into_evidence(vec![goal]));
        } else {
            self.entries[claim].counterexample = induction.counterexample;
        }
    }

    /// Returns the result for each *hint* of the program, which is a lemma that only proofs read.
    /// Those that no proof has needed get an attempt of their own, with some further work.
    pub fn judge_hints(&mut self) -> Vec<ProofStatus> {
        let hints = self.rules.hints.clone();
        let mut statuses = vec![ProofStatus::Open(None); hints.len()];
        for (hint, status) in statuses.iter_mut().enumerate() {
            if self.is_hint_proved(hint) {
                *status = ProofStatus::Proved(Default::default());
            }
        }

        // The goals may have used up the limit, so the hints get a new one.
        self.limits.work = self.work_spent + MAX_WORK;
        if statuses.contains(&ProofStatus::Open(None))
            && let Some(mut induction) = self.start_induction(None)
        {
            induction.work_for_guesses = MAX_WORK / 2;
            for (status, hint) in statuses.iter_mut().zip(&hints).rev() {
                if status.proof().is_none() {
                    *status = induction.judge_hint(hint);
                }
            }
        }
        statuses
    }

    /// Whether the hint with this index is proved, as a part of an invariant or as a claim.
    fn is_hint_proved(&self, hint: usize) -> bool {
        self.entries.iter().any(|entry| match &entry.evidence {
            Some(ClaimEvidence::Steps(outline, _)) => {
                outline.cubes.values().any(|cube| *cube == self.rules.hints[hint])
            }
            Some(_) => entry.hint == Some(hint),
            None => false,
        })
    }

    /// Returns the queries that prove a claim with this outline, or `None` if it cannot have such a
    /// proof. The outline comes from a certificate, so it is not trusted.
    pub fn outlined_queries(&mut self, claim: usize, outline: &Outline) -> Option<Vec<Vec<Axiom>>> {
        let goal = self.forbidden_cube(claim);
        let mut induction = self.start_induction(Some(claim))?;
        let cubes_fit = outline.cubes.values().all(|cube| induction.system.can_express(cube));
        if !cubes_fit || !outline.is_well_formed() {
            return None;
        }
        induction.outline = outline.clone();
        induction.expected_queries = Some(Vec::new());

        let implies_claim = match goal {
            Some(goal) => {
                outline.parts.contains(&ProofPart::Reached(GOAL_CUBE))
                    && outline.cubes[&GOAL_CUBE] == goal
            }
            None => induction.follow_plan(claim).is_some(),
        };
        if !implies_claim {
            return None;
        }

        // A plan has listed its own queries by now. Those of the invariant follow.
        for &part in outline.parts.iter().filter(|part| !part.is_required()) {
            for obligation in induction.obligations(part) {
                induction.expect_query(&obligation);
            }
        }
        induction.expected_queries
    }
}

/// Returns the cube `latest r(X), notin kept r(X)` for each relation r that a snapshot may read in
/// the latest step, apart from events.
fn transient_observations(system: &SymbolicSystem, rules: &ClausalProgram) -> Vec<Cube> {
    let mut guesses = Vec::new();
    for &predicate in system.snapshot.keys() {
        if system.shows_latest(predicate)
            && !rules.predicates[predicate].is_event
            && rules.predicates[predicate].relation.is_some()
        {
            let latest = cubes::any_fact(rules, (Aspect::Latest, predicate));
            let kept = cubes::any_fact(rules, (Aspect::Kept, predicate));
            guesses.push(Cube { absent: kept.present, ..latest });
        }
    }
    guesses
}

impl<'i, 'p> Induction<'i, 'p> {
    /// Starts with an invariant that has those `seeds` which the system can express.
    fn new(prover: &'i mut Prover<'p>, system: SymbolicSystem, seeds: Vec<Cube>) -> Self {
        let mut outline = Outline::default();
        for (number, cube) in seeds.into_iter().enumerate() {
            if system.can_express(&cube) {
                outline.cubes.insert(number, cube);
                outline.parts.insert(ProofPart::Reached(number));
            }
        }
        Induction {
            prover,
            system: Rc::new(system),
            outline,
            aspects: &[Aspect::Kept, Aspect::Latest, Aspect::Flying, Aspect::Happened],
            work_for_guesses: 0,
            after_updates: Vec::new(),
            counterexample: None,
            stage: Stage::Started,
            is_retry_worthwhile: false,
            dropped: BTreeSet::new(),
            expected_queries: None,
            required: Vec::new(),
            proofs: BTreeMap::new(),
            presumed_reachable: Vec::new(),
        }
    }

    /// Whether it only lists the queries of a certificate, and so must not call the solver.
    pub fn is_checking_certificate(&self) -> bool {
        self.expected_queries.is_some()
    }

    /// Notes that the certificate must refute an obligation.
    fn expect_query(&mut self, obligation: &Obligation) {
        let axioms = self.axioms(obligation);
        self.expected_queries.get_or_insert_default().push(axioms);
    }

    fn judge_hint(&mut self, hint: &Cube) -> ProofStatus {
        let Some(number) = self.number_of(hint) else { return ProofStatus::Open(None) };
        let is_proved = self.establish(ProofPart::Reached(number));
        let counterexample = self.counterexample.take();
        if is_proved {
            ProofStatus::Proved(Default::default())
        } else if self.is_sampled(hint) {
            // A simulated state violates the hint, so it is false, and no obligation is to blame.
            ProofStatus::Open(Some(CandidateCounterexample {
                is_reached: Some(true),
                ..CandidateCounterexample::without_facts("")
            }))
        } else {
            ProofStatus::Open(counterexample)
        }
    }

    /// Forgets all that depends on the previous plan of commuting updates. The cubes about
    /// reachable states stay, and also become guesses about reordered ones.
    pub fn switch_to_plan(&mut self, plan: usize) {
        self.proofs.retain(|part, _| part.is_reached());
        self.dropped.retain(|part| part.is_reached());
        self.required.clear();

        let outline = &mut self.outline;
        outline.plan = plan;
        outline.uses_fifo = false;
        outline.needs.clear();
        outline.parts.clear();
        for &number in outline.cubes.keys() {
            if !self.dropped.contains(&ProofPart::Reached(number)) {
                outline.parts.extend([ProofPart::Reached(number), ProofPart::Reordered(number)]);
            }
        }
    }

    /// Tries to prove an obligation, along with the invariant that it needs, and returns whether
    /// that succeeded. While a certificate is checked, the answer is the one in its outline.
    pub fn require(&mut self, obligation: Obligation) -> bool {
        let is_trivial = obligation.encoding.given.contains(&truth(false));
        if is_trivial {
            return true;
        }

        let part = ProofPart::Required(self.required.len());
        if self.is_checking_certificate() {
            if self.outline.parts.contains(&part) {
                self.expect_query(&obligation);
            }
            self.required.push(obligation);
        } else {
            self.required.push(obligation);
            if self.establish(part) {
                self.outline.parts.insert(part);
            }
        }
        self.outline.parts.contains(&part)
    }

    /// Returns `roots` and all parts that their proofs so far rest on, breadth first.
    fn with_dependencies(&self, roots: Vec<ProofPart>) -> Vec<ProofPart> {
        let mut queue = VecDeque::from(roots);
        let mut visited = Vec::new();
        while let Some(part) = queue.pop_front() {
            if visited.contains(&part) {
                continue;
            }
            visited.push(part);
            if let Some(proof) = self.proofs.get(&part) {
                queue.extend(&proof.needs);
            }
        }
        visited
    }

    /// Ends a successful proof of `roots` and of the required obligations. The evidence has only
    /// the cubes that these need.
    pub fn into_evidence(mut self, mut roots: Vec<ProofPart>) -> ClaimEvidence {
        roots.extend(self.outline.parts.iter().filter(|part| part.is_required()));
        let parts = BTreeSet::from_iter(self.with_dependencies(roots));
        self.outline.cubes.retain(|&number, _| parts.contains(&ProofPart::Reached(number)));

        let mut queries = Vec::new();
        for part in &parts {
            let proof = self.proofs.remove(part).expect("internal error: a part without a proof");
            queries.extend(proof.queries);
        }
        ClaimEvidence::Steps(Outline { parts, ..self.outline }, queries)
    }

    fn cube_of(&self, part: ProofPart) -> Option<&Cube> {
        self.outline.cubes.get(&part.cube_number()?)
    }

    fn number_of(&self, cube: &Cube) -> Option<usize> {
        self.outline.cubes.iter().find(|(_, known)| *known == cube).map(|(&number, _)| number)
    }
}
