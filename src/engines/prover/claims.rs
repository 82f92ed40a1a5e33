//! The state of a proof attempt: its claims, and which of them are proved.
//!
//! A *claim* is a statement about all runs of all instances. It can be a property or a lemma of the
//! program, a guess, or a step toward confluence. A *hint* is a lemma of the program with a word
//! such as `earlier` or `kept`, which only proofs read (semantics §1, *Lemmas*).
//!
//! [`query`] turns a claim into axioms that the solver must refute, and [`portfolio`] picks subsets
//! of them that may be easier. [`strengthen`] derives further claims from a property.

pub(crate) mod confluence;
pub(crate) mod lemma;
pub(crate) mod outline;
pub(crate) mod strengthen;

use crate::axioms::RunSetting;
use crate::cubes::{self, NumericFacts};
use crate::guess::samples::{self, RefutedClaims, SampleSet, SampledStep};
use crate::induction::OrderedLemma;
use crate::rules::catch_up::FailedQuery;
use crate::rules::run_axioms::query::QueryExtent;
use crate::schedule::{Allowance, Route, SMALL_MODEL, share};
use crate::translate::rules::{
    ClausalProgram, ClauseLiteral, PredicateId, PredicateStructure, predicate_of,
};
use crate::translate::translate;
use crate::translate::views::brief_predicates;
use crate::{CandidateCounterexample, ProofLimits, ProofTask};
use confluence::ConfluenceClaim;
use dedalus::plant_bug;
use dedalus::program::cube::{Cube, RelationAspect};
use dedalus::program::{Feature, HintKind, Promise, Property, PropertyKind};
use lemma::{Lemma, Spreading};
use outline::{Outline, Progress};
use semantics::budget::Budget;
use smt::instantiation::{
    PartialModel, PortfolioEntry, QueryLimits, QueryResult, Refutation, SmallModel, Stride, refute,
    small_model,
};
use smt::terms::{Axiom, AxiomSource, FunctionSymbol, Theory};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use strengthen::StrengthenedFrom;

dedalus::define_id! {
    /// An index into [`Prover::entries`].
    pub struct ClaimId;
}

impl std::fmt::Display for ClaimId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// A statement about all runs of all instances.
#[derive(Debug, Clone)]
pub(crate) enum ProofClaim {
    /// A body has no match.
    Never(Lemma),
    /// A property that reads this predicate in global snapshots holds.
    Snapshots(PropertyKind, PredicateId),
    /// No reachable state matches this cube, which [catch-up](crate::rules::catch_up) may then use.
    Invariant(Cube),
    /// A step towards confluence.
    Confluence(ConfluenceClaim),
    /// Fair runs with the same inputs come to rest with the same facts of these predicates.
    SameAtRest(Vec<PredicateId>),
}

impl ProofClaim {
    /// Returns the claim that a property holds, or `None` for `reachable`, which a run must show.
    fn from_property(property: &Property, rules: &ClausalProgram) -> Option<ProofClaim> {
        if let Some((_, body)) = rules.lemmas.iter().find(|(lemma, _)| *lemma == property.relation)
        {
            return Some(ProofClaim::Never(Lemma::new(rules, body.clone())));
        }
        let predicate = predicate_of(property.relation);
        match property.kind {
            PropertyKind::Reachable => None,
            // Unlike a claim about snapshots, a lemma can serve as an induction hypothesis.
            PropertyKind::Never if rules.predicates[predicate].has_first_step() => {
                let any_fact = ClauseLiteral::Positive(rules.generic_atom(predicate, "X_"));
                Some(ProofClaim::Never(Lemma::new(rules, vec![any_fact])))
            }
            kind => Some(ProofClaim::Snapshots(kind, predicate)),
        }
    }

    /// Returns the predicates that the claim mentions. The subject of a lemma comes first.
    pub(crate) fn predicates(&self) -> Vec<PredicateId> {
        match self {
            ProofClaim::Never(Lemma { subject, earlier, body, .. }) => subject
                .iter()
                .chain(earlier)
                .chain(body.iter().filter_map(ClauseLiteral::atom))
                .map(|atom| atom.predicate)
                .collect(),
            ProofClaim::Snapshots(_, predicate) => vec![*predicate],
            ProofClaim::Invariant(cube) => {
                cubes::tables(cube).map(|(_, predicate)| predicate).collect()
            }
            ProofClaim::Confluence(claim) => claim.predicates(),
            ProofClaim::SameAtRest(outputs) => outputs.clone(),
        }
    }

    /// If this is a lemma of [`Lemma::from_spreading`], returns what it says.
    pub(crate) fn spreading(&self) -> Option<Spreading> {
        if let ProofClaim::Never(lemma) = self { lemma.spreading } else { None }
    }

    /// Whether the claim is only about fair runs. All others are *safety claims*.
    pub(crate) fn is_about_fair_runs(&self) -> bool {
        match self {
            ProofClaim::Never(lemma) => lemma.spreading.is_some(),
            ProofClaim::Snapshots(kind, _) => *kind != PropertyKind::Never,
            ProofClaim::Invariant(_) => false,
            ProofClaim::Confluence(_) | ProofClaim::SameAtRest(_) => true,
        }
    }
}

/// Why a claim is true.
#[derive(Debug)]
pub(crate) enum ClaimEvidence {
    /// The axioms about runs contradict a violation of it.
    Query(Box<Refutation>),
    /// The obligations of [catch-up](crate::rules::catch_up) are refuted. Each comes with its title.
    CatchUp(Vec<(String, Arc<Refutation>)>),
    /// It follows from other claims without a query.
    Argument { reason: &'static str, premises: Vec<ClaimId> },
    /// A proof from obligations about a few steps, with a title and a refuted query for each of
    /// them.
    Steps(Box<Outline>, Vec<(String, Arc<Refutation>)>),
}

/// Iterates over the claims that a refutation uses, in full or as induction hypotheses.
pub(crate) fn used_claims(refutation: &Refutation) -> impl Iterator<Item = ClaimId> + use<> {
    refutation.sources().into_iter().filter_map(|source| match source {
        AxiomSource::Claim(claim) => Some(ClaimId::new(claim)),
        _ => None,
    })
}

/// A claim, where it comes from, and how far its proof has got.
#[derive(Debug)]
pub(crate) struct ClaimEntry {
    pub claim: ProofClaim,
    /// `None` while the claim is open.
    pub evidence: Option<ClaimEvidence>,

    /// If the claim is a property of the program, its index.
    pub property: Option<usize>,
    /// If the claim is a hint, its index in [`ClausalProgram::hints`].
    pub hint: Option<usize>,
    /// If the claim follows from a hint about states, the index of that hint.
    pub implied_by: Option<usize>,
    /// If the claim is a guess, the body that it forbids.
    pub guess: Option<Cube>,
    pub strengthened_from: Option<StrengthenedFrom>,

    /// Lemmas that are roughly equivalent to the claim, but easier to prove. The claim is tried
    /// only once they are proved.
    pub prerequisites: Vec<ClaimId>,
    pub last_query: LastQuery,
    /// Whether a proof from updates that commute might still succeed.
    pub should_try_commuting: bool,
    /// The most work that a proof by quiescence has been allowed so far.
    pub quiescence_work: u64,
    /// If a proof by commutation or quiescence has succeeded, its summary for the user.
    pub reason: Option<String>,
    /// The counterexample to an obligation about steps, if a proof has ended with one.
    pub counterexample: Option<CandidateCounterexample>,
    /// That obligation, if it is one of catch-up whose counterexample is not yet small.
    pub failed_query: Option<FailedQuery>,
}

/// The latest query that tried to prove a claim from the axioms about runs.
#[derive(Debug, Default)]
pub(crate) struct LastQuery {
    /// The work that it was allowed.
    pub work_limit: u64,
    /// The number of claims that were proved at that time.
    pub proved_count: usize,
    /// The solver's last model in the latest query that failed. It is not kept for guesses.
    pub model: Option<PartialModel>,
    /// The hypotheses of that query, and its limit on the cost of instances.
    pub hypotheses: Vec<ClaimId>,
    pub max_cost: Option<u32>,
}

/// One attempt at a task. Each proof method adds its own `impl` block.
pub(crate) struct Prover<'p> {
    pub task: ProofTask<'p>,
    pub theory: &'p Theory,
    pub limits: ProofLimits,
    /// Only [`crate::schedule::Scheduled::within`] changes this.
    pub allowance: Allowance,
    /// What is left of [`ProofLimits::commuting`].
    pub commuting_work: u64,
    /// Whether lemmas about runs have been guessed, so that no work needs to be saved for them.
    pub has_guessed: bool,
    /// Whether [`ProofLimits::total`] has cut the schedule short.
    pub has_run_out: bool,
    /// Whether arguments may use temporal polarity. It is off while they are being replaced.
    pub uses_polarity: bool,
    /// The sources of the axioms that catch-up must do without during that time.
    pub withheld: BTreeSet<AxiomSource>,
    pub budget: &'p Budget,
    pub rules: ClausalProgram,
    pub structure: PredicateStructure,
    /// All claims so far, beginning with the properties and the hints of the program.
    pub entries: Vec<ClaimEntry>,
    /// The lemmas about states and about static relations, in the order of the source.
    pub lemmas: Vec<OrderedLemma>,
    /// How far the route has come.
    pub route: Route,
    /// What is known about each transition system, by the tables that it was built for.
    pub progress: BTreeMap<Vec<RelationAspect>, Progress>,
    /// The cache of `routine_invariants`.
    pub routine: Option<Rc<[Cube]>>,
    // The caches of `sampled_states`.
    training_states: Option<Rc<[NumericFacts]>>,
    held_out_states: Option<Rc<[NumericFacts]>>,
    /// The work for each of these two sets.
    sampling_work: u64,
    /// The cache of `sampled_steps`.
    steps: Option<Vec<Rc<SampledStep>>>,
    /// The claims that simulated fair runs speak against. `None` until they are needed.
    pub refuted_by_simulation: Option<RefutedClaims>,
    /// The number of queries so far.
    pub queries: u64,
    /// The work so far, in the units of [`ProofLimits`].
    pub work_spent: u64,
}

impl<'p> Prover<'p> {
    /// Translates the program, and adds open claims for its properties and its hints about runs.
    pub(crate) fn new(
        task: ProofTask<'p>,
        theory: &'p Theory,
        limits: ProofLimits,
        budget: &'p Budget,
    ) -> Self {
        let mut rules = translate(task.program);
        if !limits.assumes_nodes {
            rules
                .assumptions
                .retain(|(assumption, _)| !matches!(assumption, crate::ProofAssumption::Nodes(_)));
        }
        mark_counters(&mut rules, task);
        rules.add_histories();

        tracing::debug!(
            predicates = rules.predicates.len(),
            clauses = rules.clauses.len(),
            untranslated = rules.untranslated.len(),
            "translated the program for the prover"
        );

        let mut prover = Prover {
            task,
            theory,
            limits,
            allowance: Allowance::initial(limits),
            commuting_work: limits.commuting,
            budget,
            structure: PredicateStructure::new(&rules),
            rules,
            entries: Vec::new(),
            lemmas: Vec::new(),
            route: Route::default(),
            progress: BTreeMap::new(),
            routine: None,
            has_guessed: false,
            has_run_out: false,
            uses_polarity: true,
            withheld: BTreeSet::new(),
            sampling_work: share::SAMPLED_STATES
                .of(limits.work.max(limits.commuting).max(limits.quiescence)),
            training_states: None,
            held_out_states: None,
            steps: None,
            refuted_by_simulation: None,
            queries: 0,
            work_spent: 0,
        };
        prover.add_stated_claims();
        prover.lemmas = prover.ordered_lemmas();
        prover
    }

    fn add_stated_claims(&mut self) {
        for (index, property) in self.task.program.properties.iter().enumerate() {
            let Some(claim) = ProofClaim::from_property(property, &self.rules) else { continue };
            let claim = self.add_claim(claim);
            self.entries[claim].property = Some(index);
        }
        let hints = self.rules.hints.clone();
        for (index, hint) in hints.iter().enumerate() {
            if hint.kind == HintKind::Runs
                && let Some(lemma) = lemma::lemma(&hint.cube, &self.rules)
            {
                let claim = self.add_claim(ProofClaim::Never(lemma));
                self.entries[claim].hint = Some(index);
            }
        }
        for (index, hint) in hints.iter().enumerate() {
            if hint.kind == HintKind::States
                && let Some(lemma) = lemma::implied_lemma(&hint.cube, &self.rules)
            {
                let claim = self.add_claim(ProofClaim::Never(lemma));
                self.entries[claim].implied_by = Some(index);
            }
        }
    }

    /// Adds a claim that is not proved yet.
    pub(crate) fn add_claim(&mut self, claim: ProofClaim) -> ClaimId {
        self.entries.push(ClaimEntry {
            claim,
            evidence: None,
            property: None,
            hint: None,
            implied_by: None,
            guess: None,
            strengthened_from: None,
            prerequisites: Vec::new(),
            last_query: LastQuery::default(),
            should_try_commuting: true,
            quiescence_work: 0,
            reason: None,
            counterexample: None,
            failed_query: None,
        });
        ClaimId::new(self.entries.len() - 1)
    }

    /// Returns the first claim whose entry passes a test.
    pub(crate) fn claim_where(&self, test: impl FnMut(&ClaimEntry) -> bool) -> Option<ClaimId> {
        self.entries.iter().position(test).map(ClaimId::new)
    }

    /// Returns the claim for the property with this index. `reachable` has none.
    pub(crate) fn claim_of(&self, property: usize) -> Option<ClaimId> {
        self.claim_where(|entry| entry.property == Some(property))
    }

    pub(crate) fn property_of(&self, claim: ClaimId) -> Option<&'p Property> {
        self.entries[claim].property.map(|index| &self.task.program.properties[index])
    }

    /// Iterates over the claims for the properties that the task asks for.
    pub(crate) fn property_claims(&self) -> impl Iterator<Item = ClaimId> {
        self.task.properties.iter().filter_map(|&property| self.claim_of(property))
    }

    pub(crate) fn hint_claims(&self) -> impl Iterator<Item = ClaimId> {
        ClaimId::range(self.entries.len()).filter(|&claim| self.entries[claim].hint.is_some())
    }

    pub(crate) fn proved_claims(&self) -> impl Iterator<Item = ClaimId> {
        ClaimId::range(self.entries.len()).filter(|&claim| self.is_proved(claim))
    }

    /// Returns the predicates on which confluence compares runs.
    pub(crate) fn output_predicates(&self) -> Vec<PredicateId> {
        let program = self.task.program;
        program.compared_relations().map(predicate_of).collect()
    }

    /// Returns the claims of the stated outcomes of all [compared](Self::output_predicates)
    /// relations, unless one of them has none.
    ///
    /// Confluence follows from these claims. Each fair run ends with the facts that they name, and
    /// those depend on the instance alone.
    pub(crate) fn outcome_claims(&self) -> Option<Vec<ClaimId>> {
        let program = self.task.program;
        let compared = Vec::from_iter(program.compared_relations());
        let omitted = self.limits.skipped_obligation;
        plant_bug!(omitted, "choices too", compared = program.outputs.clone());
        let claims =
            compared.iter().map(|&output| self.claim_of(program.outcome_property(output)?));
        plant_bug!(omitted, "all outputs", return Some(claims.flatten().collect()));
        claims.collect::<Option<Vec<_>>>().filter(|claims| !claims.is_empty())
    }

    /// Returns the [`Self::outcome_claims`] if all are proved.
    pub(crate) fn proved_outcomes(&self) -> Option<Vec<ClaimId>> {
        self.outcome_claims().filter(|claims| claims.iter().all(|&claim| self.is_proved(claim)))
    }

    pub(crate) fn is_proved(&self, claim: ClaimId) -> bool {
        self.entries[claim].evidence.is_some()
    }

    pub(crate) fn is_about_fair_runs(&self, claim: ClaimId) -> bool {
        self.entries[claim].claim.is_about_fair_runs()
    }

    /// Whether a claim comes from a `lemma` declaration.
    pub(crate) fn is_lemma(&self, claim: ClaimId) -> bool {
        let promise = self.property_of(claim).and_then(|property| property.promise);
        self.entries[claim].hint.is_some() || promise == Some(Promise::Lemma)
    }

    /// Whether a claim depends on a count, a sum or a set of facts that change.
    pub(crate) fn depends_on_counting(&self, claim: ClaimId) -> bool {
        let cone = self.structure.cone(self.entries[claim].claim.predicates());
        cone.iter().any(|&predicate| self.rules.is_counting(predicate))
    }

    /// Whether a claim depends on state that is updated in place, as opposed to only growing.
    pub(crate) fn depends_on_mutable_state(&self, claim: ClaimId) -> bool {
        let cone = self.structure.cone(self.entries[claim].claim.predicates());
        cone.iter().any(|&predicate| self.structure.is_carried[predicate])
    }

    /// Returns states of simulated runs. The first call for each set of samples simulates them.
    pub(crate) fn sampled_states(&mut self, set: SampleSet) -> Rc<[NumericFacts]> {
        let mut work_spent = 0;
        let cache = match set {
            SampleSet::Training => &mut self.training_states,
            SampleSet::HeldOut => &mut self.held_out_states,
        };
        let states = cache.get_or_insert_with(|| {
            let max_work = self.sampling_work;
            let (states, work) =
                samples::sample_states(self.task.program, &self.rules, set, max_work, self.budget);
            work_spent = work;
            states.into()
        });
        let states = Rc::clone(states);
        self.spend(work_spent);
        states
    }

    /// Returns steps of simulated runs. The first call simulates them.
    pub(crate) fn sampled_steps(&mut self) -> Vec<Rc<SampledStep>> {
        let simulate = || {
            let steps = samples::sample_steps(self.task.program, &self.rules, self.budget);
            steps.into_iter().map(Rc::new).collect()
        };
        self.steps.get_or_insert_with(simulate).clone()
    }

    /// Returns the setting for any run, fair or not, of clauses that need not be the program's.
    pub(crate) fn any_run_setting<'s>(
        &'s self,
        rules: &'s ClausalProgram,
        structure: &'s PredicateStructure,
    ) -> RunSetting<'s> {
        RunSetting {
            rules,
            structure,
            theory: self.theory,
            is_fair: false,
            is_cut_off: false,
            has_duplicates: self.task.program.has(Feature::Duplications),
        }
    }

    /// Tries to refute one entry of a portfolio. `effort` is cut down to the work that is left.
    pub(crate) fn refute(
        &mut self,
        portfolio: Vec<PortfolioEntry>,
        effort: QueryLimits,
    ) -> QueryResult {
        let effort = QueryLimits { work: effort.work.min(self.work_left()), ..effort };
        let (result, work) = refute(portfolio, effort, self.budget);
        self.queries += 1;
        self.spend(work);
        result
    }

    /// Looks for a model of some axioms that is easy to read. `shown` has the names of the
    /// predicates that the user will see.
    pub(crate) fn small_model(
        &mut self,
        axioms: &[Axiom],
        shown: &BTreeSet<String>,
        max_cost: Option<u32>,
        stride: Stride,
    ) -> SmallModel {
        let is_shown = |function: &FunctionSymbol| {
            function.name.strip_prefix("r.").is_some_and(|name| shown.contains(name))
        };
        let limits = QueryLimits { work: SMALL_MODEL.min(self.work_left()), max_cost };
        let (result, work) = small_model(axioms, &is_shown, limits, stride, self.budget);
        tracing::debug!(work, is_found = matches!(result, SmallModel::Found(_)), "small model");
        self.queries += 1;
        self.spend(work);
        result
    }

    /// Tries to show that a claim has no violation, given that `hypotheses` have no earlier one.
    /// The caller decides whether that amounts to a proof.
    pub(crate) fn refute_violation(
        &mut self,
        claim: ClaimId,
        hypotheses: &[ClaimId],
        effort: QueryLimits,
    ) -> Option<Refutation> {
        if self.is_out_of_budget() {
            return None;
        }
        let portfolio = self.portfolio(claim, &self.query(claim, hypotheses, QueryExtent::Cone));
        let result = self.refute(portfolio, effort);

        let proved_count = self.proved_claims().count();
        let entry = &mut self.entries[claim];
        entry.last_query.work_limit = effort.work;
        entry.last_query.proved_count = proved_count;

        let model = match result {
            QueryResult::Unsatisfiable(refutation) => return Some(refutation),
            QueryResult::Saturated(model) => Some(model),
            QueryResult::Exhausted(model) => model,
        };
        if entry.guess.is_none() {
            entry.last_query.model = model;
            entry.last_query.hypotheses = hypotheses.to_vec();
            entry.last_query.max_cost = effort.max_cost;
        }
        None
    }

    /// Replaces the model of a claim's [`LastQuery`] by a small one, if that is quick to find.
    pub(crate) fn simplify_last_model(&mut self, claim: ClaimId) {
        let LastQuery { model: Some(_), hypotheses, max_cost, .. } =
            &self.entries[claim].last_query
        else {
            return;
        };
        let axioms = self.query(claim, hypotheses, QueryExtent::Cone);
        let shown = BTreeSet::new();
        if let SmallModel::Found(model) =
            self.small_model(&axioms, &shown, *max_cost, Stride::SHORT)
        {
            self.entries[claim].last_query.model = Some(model);
        }
    }

    /// Whether a claim is open, and a query would have more work or more lemmas than its last one.
    pub(crate) fn is_worth_trying(&self, claim: ClaimId, effort: QueryLimits) -> bool {
        let last = &self.entries[claim].last_query;
        !self.is_proved(claim)
            && (last.work_limit < effort.work || last.proved_count < self.proved_claims().count())
    }
}

/// Marks the heads of the rules that may count forever, such as `n(X + 1)@next :- n(X)`, as
/// *endless*: a run may have infinitely many different facts of them.
fn mark_counters(rules: &mut ClausalProgram, task: ProofTask<'_>) {
    let eventually_empty = brief_predicates(rules);
    for counter in &task.analysis.counters {
        let rule = &task.program.rules[counter.rule];
        let mut needed = rule.positive.iter().map(|atom| predicate_of(atom.relation));
        let fires_finitely_often = needed.any(|predicate| eventually_empty.contains(&predicate));
        if !fires_finitely_often {
            let head = predicate_of(rule.head.relation);
            let parts = rules.head_predicate(head);
            rules.predicates[head].is_endless = true;
            rules.predicates[parts].is_endless = true;
        }
    }
}
