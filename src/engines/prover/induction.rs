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
//! Written lemmas may assume more, as [`derivation`] explains.
//!
//! # Modules
//!
//! This engine serves several [rules](crate::rules), and knows none of them. It reads the program
//! as a [transition system](crate::system), and gets its cubes from [`crate::guess`].
//!
//! | Module | Purpose |
//! |---|---|
//! | [`queries`] | the obligations of a cube, and the axioms for an obligation |
//! | [`selection`] | which of those axioms the solver gets, and in which order |
//! | [`derivation`] | induction on the order of lemmas, and on the derivations of a view |
//! | [`lemmas`] | checks the lemmas that the user wrote |
//! | [`search`] | the loop that asks the solver, and adds and drops cubes |
//! | [`solve`] | how it asks the solver |
//! | [`guesses`] | how it turns a counterexample into a cube |
//! | [`failure`] | chooses the counterexample that the user sees |
//! | [`story`] | shows that counterexample |

mod derivation;
mod failure;
mod guesses;
pub(crate) mod lemmas;
mod queries;
mod search;
mod selection;
mod solve;
mod story;

use crate::claims::{
    ClaimEvidence, ClaimId, Ledger, Outline, PartProof, Progress, ProofPart, RuleName,
};
use crate::context::Context;
use crate::counterexample::CandidateCounterexample;
use crate::cubes::Aspect::{self, Ever, Flying, Kept, Latest, Plain};
use crate::cubes::{self, Cube, RelationAspect};
use crate::encoding::{EncodedFacts, StepEncoding, truth};
use crate::guess::{PresumedState, Vocabulary};
use crate::meter::{Meter, Metered};
use crate::rule::{Prover, Query};
use crate::system::{self, StateCopies, SymbolicSystem, Version};
use crate::translate::{ClausalProgram, ClauseLiteral, NormalClause, PredicateSet, TimeDomain};
use classifier::proof_rule::ProofRule;
use dedalus::program::HintKind;
use semantics::mechanism::Mechanism;
use smt::instantiation::WarmStart;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// A query that must have no model once the invariant is added to it.
#[derive(Clone)]
pub(crate) struct Obligation {
    /// What it shows, as a sentence without a period.
    pub title: String,
    /// The description of a counterexample.
    pub encoding: StepEncoding,
    /// A state of the node that takes the step, which is only known to be
    /// [reordered](ProofPart::Reordered).
    pub reordered: Option<EncodedFacts>,
    /// Some tables of a second reachable state, which is later in the run or belongs to another
    /// run.
    pub second: Option<StateCopies>,
    /// Whether it may assume the cubes that read [`Aspect::Sometime`].
    pub is_prophetic: bool,
    /// Whether to compare all counts, which is expensive, and not only those that cause the
    /// violation.
    pub compares_counts: bool,
    /// The aspects of the reachable state, such as `kept` or `flying`, about which cubes are
    /// guessed. An obligation about the first state has none.
    pub aspects: &'static [Aspect],
    /// What to show of a counterexample beside the state.
    pub shown: Vec<ShownFacts>,
    /// Whether to show the step and the state after it instead.
    pub is_about_step: bool,
    /// The cubes that it may assume in the very state that it is about, by their numbers.
    pub earlier: Vec<(usize, Version)>,
    /// Whether its states are at rest, so that it may assume the [parts](ProofPart::AtRest) about
    /// those.
    pub is_at_rest: bool,
    /// If it shows such a part, the number of that cube. It may assume only the earlier ones.
    pub shown_at_rest: Option<usize>,
    /// What a counterexample lists after its state, such as a fact that an output lacks.
    pub conclusion: Option<ShownFacts>,
}

/// Facts that a counterexample lists under a label such as "it sends".
#[derive(Clone)]
pub(crate) struct ShownFacts {
    pub label: &'static str,
    pub copies: EncodedFacts,
    /// Whether they are updates that the query applies to its state.
    pub are_updates: bool,
}

impl ShownFacts {
    pub(crate) fn new(label: &'static str, copies: EncodedFacts) -> Self {
        ShownFacts { label, copies, are_updates: false }
    }

    pub(crate) fn updates(label: &'static str, copies: EncodedFacts) -> Self {
        ShownFacts { label, copies, are_updates: true }
    }
}

impl Obligation {
    /// Marks it as being about the first state, so that it does not get to assume the invariant.
    pub(crate) fn about_first_state(self) -> Obligation {
        Obligation { aspects: &[], ..self }
    }

    /// Adds literals to the description of a counterexample.
    pub(crate) fn given(mut self, literals: impl IntoIterator<Item = ClauseLiteral>) -> Obligation {
        self.encoding.given.extend(literals);
        self
    }

    fn is_about_first_state(&self) -> bool {
        self.aspects.is_empty()
    }
}

/// A query that applies one update to a reordered state, and the resulting state.
#[derive(Clone)]
pub(crate) struct AfterUpdate {
    pub query: Obligation,
    pub state: EncodedFacts,
}

/// A proof in progress, with the invariant so far.
pub(crate) struct Induction<'i, 'p> {
    pub context: &'p Context<'p>,
    pub prover: &'i mut Prover<'p>,
    pub system: Arc<SymbolicSystem>,
    /// The cubes so far, and the parts that queries may assume.
    pub outline: Outline,
    /// The aspects about which cubes are guessed after a counterexample to consecution.
    pub aspects: &'static [Aspect],
    /// The work that one obligation may spend on guesses.
    pub work_for_guesses: u64,
    /// Whether it guesses [routine](crate::guess::is_routine) cubes even without such work.
    pub guesses_routine: bool,
    /// The query about any state at rest, once the rule has one.
    pub at_rest: Option<Obligation>,
    /// The transitions between reordered states, one for each kind of update.
    pub after_updates: Vec<AfterUpdate>,
    /// The counterexample to the latest obligation that failed.
    pub counterexample: Option<CandidateCounterexample>,
    /// The predicates, apart from input events, that guesses may read with `ever`.
    pub ghosts: PredicateSet,
    vocabulary: Vocabulary,
    /// Whether the next counterexample should bring in the routine invariants.
    pub wants_routine: bool,
    /// Whether the queries about lemmas compare all counts.
    compares_counts: bool,
    /// Whether the user might get to see why an obligation fails.
    pub explains: bool,
    /// The tables that the system was built for.
    tables: Vec<RelationAspect>,
    /// The parts that could not be proved.
    dropped: BTreeSet<ProofPart>,
    /// Those of them that get another chance once guesses are allowed.
    suspended: BTreeSet<ProofPart>,
    /// While a certificate is checked, the queries that it must have.
    expected_queries: Option<Vec<Query>>,
    /// The obligations that [`ProofPart::Required`] refers to.
    required: Vec<Obligation>,
    proofs: BTreeMap<ProofPart, PartProof>,
    /// The latest part that has failed, with the queries before the failure.
    unfinished: Option<(ProofPart, PartProof)>,
    /// The parts that the search takes for granted, unless it is asked for one of them.
    granted: BTreeSet<ProofPart>,
    presumed_reachable: Vec<PresumedState>,
    /// Where the latest query about each obligation has got to, by its title.
    warm_starts: BTreeMap<String, WarmStart>,
}

impl Metered for Induction<'_, '_> {
    fn meter(&mut self) -> &mut Meter {
        &mut self.prover.meter
    }
}

/// Returns the queries that prove a claim with this outline, or `None` if it cannot have such a
/// proof. `follow` requires the obligations of the rule, and returns whether they imply the claim.
///
/// The outline comes from a certificate, so it is not trusted, and its
/// [assumptions](Outline::assumptions) are filled in here.
pub(crate) fn outlined_queries(
    prover: &mut Prover<'_>,
    claim: ClaimId,
    outline: &mut Outline,
    follow: impl FnOnce(&mut Induction<'_, '_>) -> bool,
) -> Option<Vec<Query>> {
    let is_restated = |(number, &lemma): (&usize, &ClaimId)| {
        outline.needs.contains(&lemma)
            && prover
                .ledger
                .restated_cube(lemma)
                .is_some_and(|cube| outline.cubes.get(number) == Some(cube))
    };
    if !outline.restated.iter().all(is_restated) {
        return None;
    }

    let mut induction =
        Induction::start_with(prover, Some(claim), outline.has_spare_views, outline.shares_views)?;
    let cubes_fit = outline.cubes.values().all(|cube| induction.system.can_express(cube));
    if !cubes_fit || !outline.is_well_formed() {
        return None;
    }
    induction.outline = outline.clone();
    induction.expected_queries = Some(Vec::new());
    if !follow(&mut induction) {
        return None;
    }

    // The rule has listed its own queries by now. Those of the invariant follow.
    for &part in outline.parts.iter().filter(|part| !part.is_required()) {
        for obligation in induction.obligations(part) {
            induction.expect_query(&obligation);
        }
    }
    outline.assumptions = induction.outline.assumptions;
    induction.expected_queries
}

/// Returns the tables that the transition system for a claim must have. On the route, all
/// goals get the same system, so that each lemma is proved only once.
fn tables_for(ledger: &Ledger<'_>, claim: Option<ClaimId>) -> Vec<RelationAspect> {
    let context = ledger.context;
    let tables_of = |claim: ClaimId| match ledger.forbidden_cube(claim) {
        Some(cube) => Vec::from_iter(cubes::tables(&cube)),
        None => Vec::from_iter(
            ledger[claim].claim.predicates().into_iter().map(|predicate| (Plain, predicate)),
        ),
    };

    let mut tables = BTreeSet::from_iter(ledger.stated_cubes().iter().flat_map(cubes::tables));
    tables.extend(context.rules.ranks.iter().flat_map(|rule| cubes::tables(&rule.body)));
    tables.extend(context.rules.hints_of(HintKind::Rest).flat_map(cubes::tables));
    if context.has_route() {
        let properties = ledger.ids().filter(|&claim| ledger.property_of(claim).is_some());
        tables.extend(properties.flat_map(tables_of));
        if context.program.asks_for_confluence() {
            let outputs = context.output_predicates().into_iter();
            tables.extend(outputs.map(|output| (Plain, output)));
        }
    }
    tables.retain(|&(_, predicate)| {
        system::can_describe(&context.rules, &context.structure, predicate)
    });
    tables.extend(claim.into_iter().flat_map(tables_of));
    tables.into_iter().collect()
}

/// Returns the views that nothing reads, and that a system with some tables lacks. The user may
/// have written them as terms for lemmas.
fn spare_views(context: &Context<'_>, tables: &[RelationAspect]) -> Vec<RelationAspect> {
    let Context { rules, structure, .. } = context;
    let mut used = rules.global_cone(tables.iter().map(|&(_, predicate)| predicate));
    used.extend(rules.clauses.iter().flat_map(NormalClause::body_predicates));
    let views = rules.predicates_where(|it| {
        it.relation.is_some() && it.is_derived() && !it.is_event && it.time != TimeDomain::Global
    });
    let spare = views.filter(|view| !used.contains(view) && rules[*view].arrival.is_none());
    spare.filter(|&it| system::can_describe(rules, structure, it)).map(|it| (Kept, it)).collect()
}

/// Returns the cube `latest r(X), notin kept r(X)` for each relation r that a snapshot may read in
/// the latest step, apart from events.
fn transient_observations(system: &SymbolicSystem, rules: &ClausalProgram) -> Vec<Cube> {
    let mut guesses = Vec::new();
    for &predicate in system.snapshot.keys() {
        if system.shows_latest(predicate)
            && !rules[predicate].is_event
            && rules[predicate].relation.is_some()
        {
            let latest = cubes::any_fact(rules, (Latest, predicate));
            let kept = cubes::any_fact(rules, (Kept, predicate));
            guesses.push(Cube { absent: kept.present, ..latest });
        }
    }
    guesses
}

impl<'i, 'p> Induction<'i, 'p> {
    /// Starts a proof about the part of the state that a claim depends on, or returns `None` if no
    /// transition system describes it. The invariant starts with the claim, the lemmas of the
    /// program, the keys of its tables, the guess that what observers see outlasts its step, and
    /// all that earlier proofs have found.
    pub(crate) fn start(prover: &'i mut Prover<'p>, claim: Option<ClaimId>) -> Option<Self> {
        let Context { program, limits, .. } = prover.context;
        Self::start_with(prover, claim, limits.guesses && !program.outcomes.is_empty(), true)
    }

    fn start_with(
        prover: &'i mut Prover<'p>,
        claim: Option<ClaimId>,
        wants_spare_views: bool,
        shares_views: bool,
    ) -> Option<Self> {
        let Context { program, rules, .. } = prover.context;
        let ledger = &prover.ledger;
        let mut tables = tables_for(ledger, claim);
        let spare =
            if wants_spare_views { spare_views(prover.context, &tables) } else { Vec::new() };
        tables.extend(&spare);
        let progress = match ledger.progress.get(&tables) {
            Some(progress) => progress.clone(),
            None => {
                let system = SymbolicSystem::new(program, rules, &tables, shares_views)?;
                Progress::new(Arc::new(system))
            }
        };

        let mut seeds = Vec::from_iter(claim.and_then(|claim| ledger.forbidden_cube(claim)));
        seeds.extend(ledger.stated_cubes());
        seeds.extend(cubes::key_violations(program, rules));
        seeds.extend(cubes::dead_facts(rules));
        seeds.extend(transient_observations(&progress.system, rules));
        let mut ordered = Vec::new();
        for (_, earlier) in ledger.progress.iter().filter(|(other, _)| **other != tables) {
            let proved = Vec::from_iter(earlier.proofs.keys().filter_map(|it| it.cube_number()));
            seeds.extend(proved.iter().map(|number| earlier.cubes[number].clone()));
            let in_order = earlier.ordered.iter().filter(|number| proved.contains(number));
            ordered.extend(in_order.map(|number| earlier.cubes[number].clone()));
        }
        let granted = ledger.granted.clone();

        let mut induction = Induction::new(prover, tables, progress);
        induction.outline.has_spare_views = !spare.is_empty();
        induction.outline.shares_views = shares_views;
        for cube in seeds {
            induction.assume(cube);
        }
        for cube in ordered {
            if let Some(number) = induction.number_of(&cube)
                && !induction.outline.ordered.contains(&number)
                && !induction.proofs.contains_key(&ProofPart::Reached(number))
            {
                induction.outline.ordered.push(number);
            }
        }
        induction.granted = granted.iter().filter_map(|cube| induction.part_for(cube)).collect();
        induction.restate_proved_lemmas();
        Some(induction)
    }

    fn new(prover: &'i mut Prover<'p>, tables: Vec<RelationAspect>, progress: Progress) -> Self {
        let Progress { system, cubes, proofs, restated, split, ordered, suspended } = progress;
        let parts = proofs.keys().copied().collect();
        let wants_routine = prover.meter.may_guess()
            || prover.meter.allowance.must_explain
            || prover.context.has_route();
        let context = prover.context;
        // Routine guesses alone rarely prove an outcome, so without lemmas they are the last try.
        let is_on_route = context.has_route()
            && context.limits.route > 0
            && (context.limits.is_last || !context.rules.hints.is_empty());
        Induction {
            context,
            prover,
            system,
            outline: Outline { cubes, parts, restated, split, ordered, ..Outline::default() },
            aspects: &[Kept, Latest, Flying, Ever],
            work_for_guesses: 0,
            guesses_routine: is_on_route && context.uses(Mechanism::StateTemplates),
            at_rest: None,
            after_updates: Vec::new(),
            counterexample: None,
            ghosts: BTreeSet::new(),
            vocabulary: Vocabulary::Free,
            wants_routine,
            compares_counts: false,
            explains: true,
            tables,
            dropped: suspended.clone(),
            suspended,
            expected_queries: None,
            required: Vec::new(),
            proofs,
            unfinished: None,
            granted: BTreeSet::new(),
            presumed_reachable: Vec::new(),
            warm_starts: BTreeMap::new(),
        }
    }

    /// Adds a cube to the invariant unless it was given up, and returns its number. Returns `None`
    /// if the system cannot express it.
    pub(crate) fn assume(&mut self, cube: Cube) -> Option<usize> {
        if !self.system.can_express(&cube) {
            return None;
        }
        let number = self.number_of(&cube).unwrap_or(self.outline.cubes.len());
        self.outline.cubes.insert(number, cube);
        if !self.dropped.contains(&ProofPart::Reached(number)) {
            self.outline.parts.insert(ProofPart::Reached(number));
        }
        Some(number)
    }

    /// Adds the lemmas that were proved from the axioms about runs.
    fn restate_proved_lemmas(&mut self) {
        for claim in self.prover.ledger.ids() {
            if let Some(evidence) = &self.prover.ledger[claim].evidence
                && evidence.rule.is(ProofRule::RunAxioms)
                && let Some(cube) = self.prover.ledger.restated_cube(claim)
                && let Some(number) = self.assume(cube.clone())
                && !self.proofs.contains_key(&ProofPart::Reached(number))
            {
                self.outline.restated.insert(number, claim);
                self.proofs.insert(ProofPart::Reached(number), PartProof::default());
                self.resume_suspended();
            }
        }
    }

    /// Switches to [`Vocabulary::History`], in which guesses read `events` with `ever`.
    pub(crate) fn guess_about_history(&mut self, aspects: &'static [Aspect], events: PredicateSet) {
        self.vocabulary = Vocabulary::History;
        self.aspects = aspects;
        self.ghosts = events;
    }

    /// Returns the events that guesses or lemmas read with `ever`.
    pub(crate) fn ghost_events(&self) -> PredicateSet {
        let named = self.tables.iter().filter(|(aspect, _)| *aspect == Ever);
        let mut events = self.ghosts.clone();
        events.extend(named.map(|&(_, predicate)| predicate));
        events.retain(|&event| self.context.rules[event].is_event);
        events
    }

    /// Keeps the proved cubes for later proofs.
    fn save_progress(&mut self) {
        let mut proofs = self.proofs.clone();
        proofs.retain(|&part, _| part.is_reached() && self.first_unproved(part).is_none());
        let progress = Progress {
            system: self.system.clone(),
            cubes: self.outline.cubes.clone(),
            proofs,
            restated: self.outline.restated.clone(),
            split: self.outline.split.clone(),
            ordered: self.outline.ordered.clone(),
            suspended: self.suspended.iter().copied().filter(|part| part.is_reached()).collect(),
        };
        self.prover.ledger.progress.insert(self.tables.clone(), progress);
    }

    /// Ends a proof that has failed, and returns its counterexample.
    pub(crate) fn give_up(mut self) -> Option<CandidateCounterexample> {
        self.save_progress();
        self.counterexample
    }

    /// Proves as many of the assumed guesses as the work allows, so that the user can keep them.
    pub(crate) fn confirm_guesses(&mut self) {
        self.explains = false;
        self.work_for_guesses = 0;
        let routine = self.prover.guesser.routine.clone().unwrap_or_default();
        for part in self.outline.parts.clone() {
            let is_routine = self.cube_of(part).is_none_or(|cube| routine.contains(cube));
            if part.is_reached() && !is_routine && self.outline.parts.contains(&part) {
                self.establish(part);
            }
        }
    }

    /// Whether it only lists the queries of a certificate, and so must not call the solver.
    pub(crate) fn is_checking_certificate(&self) -> bool {
        self.expected_queries.is_some()
    }

    /// Notes that the certificate must refute an obligation.
    fn expect_query(&mut self, obligation: &Obligation) {
        let query = Query { title: obligation.title.clone(), axioms: self.axioms(obligation) };
        self.expected_queries.get_or_insert_default().push(query);
    }

    /// Forgets all that depends on the previous plan of commuting updates. The cubes about
    /// reachable states stay, and also become guesses about reordered ones.
    pub(crate) fn switch_to_plan(&mut self, plan: usize) {
        self.proofs.retain(|part, _| part.is_reached());
        self.dropped.retain(|part| part.is_reached());
        self.suspended.retain(|part| part.is_reached());
        self.required.clear();

        let outline = &mut self.outline;
        outline.plan = plan;
        outline.assumptions.clear();
        outline.needs.clear();
        outline.parts.retain(|part| part.is_reached());
        let numbers = Vec::from_iter(outline.parts.iter().filter_map(|part| part.cube_number()));
        outline.parts.extend(numbers.into_iter().map(ProofPart::Reordered));
    }

    /// Requires all obligations or none: after a failure, the certificate has no trace of them.
    pub(crate) fn require_all(&mut self, obligations: Vec<Obligation>) -> bool {
        let count = self.required.len();
        if obligations.into_iter().all(|obligation| self.require(obligation)) {
            return true;
        }

        let is_older =
            |part: &ProofPart| !matches!(*part, ProofPart::Required(number) if number >= count);
        self.required.truncate(count);
        self.outline.parts.retain(is_older);
        self.proofs.retain(|part, _| is_older(part));
        self.dropped.retain(is_older);
        false
    }

    /// Like [`Self::require`], for an optional obligation, which is worth no guess and no
    /// explanation.
    pub(crate) fn probe(&mut self, obligation: Obligation) -> bool {
        let work_for_guesses = std::mem::take(&mut self.work_for_guesses);
        let guesses_routine = std::mem::take(&mut self.guesses_routine);
        let explains = std::mem::take(&mut self.explains);
        let holds = self.require(obligation);
        self.work_for_guesses = work_for_guesses;
        self.guesses_routine = guesses_routine;
        self.explains = explains;
        holds
    }

    /// Tries to prove an obligation, along with the invariant that it needs, and returns whether
    /// that succeeded. While a certificate is checked, the answer is the one in its outline.
    pub(crate) fn require(&mut self, obligation: Obligation) -> bool {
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
            self.warm_starts.remove(&obligation.title);
            self.required.push(obligation);
            if self.establish(part) {
                self.outline.parts.insert(part);
            }
        }
        self.outline.parts.contains(&part)
    }

    /// Takes the latest obligation for granted although it has failed, so that the next ones can be
    /// tried. It has no proof, so [no evidence](Self::into_evidence) can result. Returns `None` if
    /// a certificate is being checked, which gets no such help.
    pub(crate) fn grant_latest(&mut self) -> Option<()> {
        if self.is_checking_certificate() {
            return None;
        }
        let part = ProofPart::Required(self.required.len() - 1);
        self.proofs.remove(&part);
        self.outline.parts.insert(part);
        Some(())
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

    /// Ends a successful proof of `roots` and of the required obligations. Its outline has only the
    /// cubes that these need. Returns `None` if one of those is only granted.
    pub(crate) fn into_evidence(
        mut self,
        rule: RuleName,
        mut roots: Vec<ProofPart>,
        reason: Option<String>,
    ) -> Option<ClaimEvidence> {
        self.save_progress();
        roots.extend(self.outline.parts.iter().filter(|part| part.is_required()));
        let parts = BTreeSet::from_iter(self.with_dependencies(roots));
        let is_used = |&number: &usize| parts.iter().any(|it| it.cube_number() == Some(number));
        let is_needed = |&number: &usize| parts.contains(&ProofPart::Reached(number));
        self.outline.cubes.retain(|number, _| is_used(number));
        self.outline.ordered.retain(is_used);
        self.outline.restated.retain(|number, _| is_needed(number));
        self.outline.split.retain(is_needed);
        self.outline.needs.extend(self.outline.restated.values());

        let mut queries = Vec::new();
        for part in &parts {
            queries.extend(self.proofs.remove(part)?.queries);
        }
        Some(ClaimEvidence { rule, outline: Outline { parts, ..self.outline }, queries, reason })
    }

    fn cube_of(&self, part: ProofPart) -> Option<&Cube> {
        self.outline.cubes.get(&part.cube_number()?)
    }

    /// Returns the statement that no reachable state matches a cube, if the outline has that cube.
    pub(crate) fn part_for(&self, cube: &Cube) -> Option<ProofPart> {
        self.number_of(cube).map(ProofPart::Reached)
    }

    fn number_of(&self, cube: &Cube) -> Option<usize> {
        self.outline.cubes.iter().find(|(_, known)| *known == cube).map(|(&number, _)| number)
    }
}
