//! The *ledger* of an attempt: its claims, and which of them are proved.
//!
//! A *claim* is a statement about all runs of all instances. It can be a property or a lemma of the
//! program, a guess, or a step toward confluence. A *hint* is a lemma of the program with a word
//! such as `earlier` or `kept`, which only proofs read (semantics §1, *Lemmas*).
//!
//! [`lemma`], [`invariants`] and [`confluence`] have the kinds of claims, and [`strengthen`]
//! derives further ones from a property. Rules pass their results to each other only through the
//! ledger.

mod confluence;
mod invariants;
pub(crate) mod lemma;
mod outline;
mod strengthen;

pub(crate) use confluence::{ConfluenceClaim, Direction, Machine, TableClaim};
pub(crate) use lemma::{Lemma, Spreading};
pub(crate) use outline::{Outline, PartProof, Progress, ProofPart};
pub(crate) use strengthen::{StrengthenedFrom, Strengthening};

use crate::context::Context;
use crate::counterexample::CandidateCounterexample;
use crate::cubes::{self, Cube, RelationAspect};
use crate::translate::{ClausalProgram, ClauseLiteral, PredicateId, PredicateSet, predicate_of};
use classifier::proof_rule::ProofRule;
use dedalus::plant_bug;
use dedalus::program::{HintKind, Promise, Property, PropertyKind};
use invariants::OrderedLemma;
use itertools::Itertools as _;
use smt::instantiation::{PartialModel, QueryLimits, Refutation};
use smt::terms::AxiomSource;
use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};
use std::sync::Arc;

dedalus::define_id! {
    /// An index into the [`Ledger`].
    pub struct ClaimId;
}

impl std::fmt::Display for ClaimId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// A statement about all runs of all instances.
#[derive(Debug, Clone, PartialEq)]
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
            PropertyKind::Never if rules[predicate].has_first_step() => {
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

/// Identifies a [proof rule](crate::rule::Rule), in certificates and in answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RuleName {
    /// A rule that answers cite by name, and that the schedule and the [support](crate::support)
    /// know in detail.
    Standard(ProofRule),
    /// A rule that only its own file knows. `reason` tells the user why its claims hold.
    #[allow(dead_code, reason = "a rule starts like this, and today all are standard")]
    Own { name: &'static str, reason: &'static str },
}

impl RuleName {
    pub(crate) fn text(self) -> &'static str {
        match self {
            RuleName::Standard(rule) => rule.name(),
            RuleName::Own { name, .. } => name,
        }
    }

    /// Returns the rule that the `basis` of an answer cites for it.
    pub(crate) fn cited(self) -> ProofRule {
        if let RuleName::Standard(rule) = self { rule } else { ProofRule::RunAxioms }
    }

    pub(crate) fn is(self, rule: ProofRule) -> bool {
        self == RuleName::Standard(rule)
    }

    /// Whether it stands for an [argument](crate::confluence::arguments), which needs no query.
    pub(crate) fn is_argument(self) -> bool {
        self.is(ProofRule::TemporalPolarity) || self.is(ProofRule::Dependencies)
    }
}

/// Refuted obligations, with their titles.
pub(crate) type Refutations = Vec<(String, Arc<Refutation>)>;

/// Why a claim is true.
#[derive(Debug, Clone)]
pub(crate) struct ClaimEvidence {
    pub rule: RuleName,
    /// What the rule has chosen, from which its obligations follow.
    pub outline: Outline,
    pub queries: Refutations,
    /// The proof in a few words, if there is anything to say.
    pub reason: Option<String>,
}

impl ClaimEvidence {
    /// Returns a proof by a standard rule that has nothing to choose.
    pub(crate) fn new(rule: ProofRule, queries: Refutations) -> Self {
        ClaimEvidence {
            rule: RuleName::Standard(rule),
            outline: Outline::default(),
            queries,
            reason: None,
        }
    }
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
    /// The counterexample to an obligation about steps, if a proof has ended with one.
    pub counterexample: Option<CandidateCounterexample>,
    /// Whether it has followed from lemmas that were only [granted](Ledger::granted).
    pub is_conditional: bool,
}

impl ClaimEntry {
    /// Returns the evidence of a claim that is known to be proved.
    pub(crate) fn proof(&self) -> &ClaimEvidence {
        self.evidence.as_ref().expect("internal error: a claim without a proof")
    }
}

/// The latest query about a claim, by the axioms about runs or by catch-up.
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
    /// For catch-up, the title of that query, until its counterexample has been made small.
    pub title: Option<String>,
}

/// The claims of an attempt, and what is known about them. A [`ClaimId`] indexes it.
pub(crate) struct Ledger<'p> {
    pub context: &'p Context<'p>,
    /// All claims so far, beginning with the properties and the hints of the program.
    pub entries: Vec<ClaimEntry>,
    /// The lemmas about states and about static relations, in the order of the source.
    pub lemmas: Vec<OrderedLemma>,
    /// The cubes of those that have failed, while queries may assume them anyway. That shows what
    /// else a proof lacks, but whatever rests on them gets no evidence.
    pub granted: Vec<Cube>,
    /// What is known about each transition system, by the tables that it was built for.
    pub progress: BTreeMap<Vec<RelationAspect>, Progress>,
}

impl Index<ClaimId> for Ledger<'_> {
    type Output = ClaimEntry;

    fn index(&self, claim: ClaimId) -> &ClaimEntry {
        &self.entries[claim]
    }
}

impl IndexMut<ClaimId> for Ledger<'_> {
    fn index_mut(&mut self, claim: ClaimId) -> &mut ClaimEntry {
        &mut self.entries[claim]
    }
}

impl<'p> Ledger<'p> {
    /// Starts with open claims for the properties of the program, and for its hints about runs.
    pub(crate) fn new(context: &'p Context<'p>) -> Self {
        let mut ledger = Ledger {
            context,
            entries: Vec::new(),
            lemmas: Vec::new(),
            granted: Vec::new(),
            progress: BTreeMap::new(),
        };
        ledger.add_stated_claims();
        ledger.lemmas = ledger.ordered_lemmas();
        ledger
    }

    fn add_stated_claims(&mut self) {
        let Context { program, rules, .. } = self.context;
        for (index, property) in program.properties.iter().enumerate() {
            let Some(claim) = ProofClaim::from_property(property, rules) else { continue };
            let claim = self.add_claim(claim);
            self[claim].property = Some(index);
        }

        for (index, hint) in rules.hints.iter().enumerate() {
            if hint.kind == HintKind::Runs
                && let Some(lemma) = lemma::lemma(&hint.cube, rules)
            {
                let claim = self.add_claim(ProofClaim::Never(lemma));
                self[claim].hint = Some(index);
            }
        }
        for (index, hint) in rules.hints.iter().enumerate() {
            if hint.kind == HintKind::States
                && let Some(lemma) = lemma::implied_lemma(&hint.cube, rules)
            {
                let claim = self.add_claim(ProofClaim::Never(lemma));
                self[claim].implied_by = Some(index);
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
            counterexample: None,
            is_conditional: false,
        });
        ClaimId::new(self.entries.len() - 1)
    }

    /// Returns the first claim whose entry passes a test.
    fn claim_where(&self, test: impl FnMut(&ClaimEntry) -> bool) -> Option<ClaimId> {
        self.entries.iter().position(test).map(ClaimId::new)
    }

    pub(crate) fn find(&self, claim: &ProofClaim) -> Option<ClaimId> {
        self.claim_where(|entry| entry.claim == *claim)
    }

    pub(crate) fn find_or_add(&mut self, claim: ProofClaim) -> ClaimId {
        self.find(&claim).unwrap_or_else(|| self.add_claim(claim))
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = ClaimId> + use<> {
        ClaimId::range(self.entries.len())
    }

    /// Returns the claim for the property with this index. `reachable` has none.
    pub(crate) fn claim_of(&self, property: usize) -> Option<ClaimId> {
        self.claim_where(|entry| entry.property == Some(property))
    }

    pub(crate) fn property_of(&self, claim: ClaimId) -> Option<&'p Property> {
        self[claim].property.map(|index| &self.context.program.properties[index])
    }

    /// Iterates over the claims for the properties that the task asks for.
    pub(crate) fn property_claims(&self) -> impl Iterator<Item = ClaimId> {
        self.context.task.properties.iter().filter_map(|&property| self.claim_of(property))
    }

    pub(crate) fn hint_claims(&self) -> impl Iterator<Item = ClaimId> {
        self.ids().filter(|&claim| self[claim].hint.is_some())
    }

    pub(crate) fn proved_claims(&self) -> impl Iterator<Item = ClaimId> {
        self.ids().filter(|&claim| self.is_proved(claim))
    }

    /// Returns the claims of the stated outcomes of all [compared](Context::output_predicates)
    /// relations, unless one of them has none.
    ///
    /// Confluence follows from these claims. Each fair run ends with the facts that they name, and
    /// those depend on the instance alone.
    pub(crate) fn outcome_claims(&self) -> Option<Vec<ClaimId>> {
        let program = self.context.program;
        let compared = Vec::from_iter(program.compared_relations());
        let omitted = self.context.omitted;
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
        self[claim].evidence.is_some()
    }

    pub(crate) fn unproved_among(&self, claims: &[ClaimId]) -> Vec<ClaimId> {
        claims.iter().copied().filter(|&claim| !self.is_proved(claim)).collect()
    }

    /// Whether a claim is a `converge` declaration about state that is updated in place, which the
    /// axioms about runs hardly ever prove.
    pub(crate) fn is_convergence_of_mutable_state(&self, claim: ClaimId) -> bool {
        let Some(property) = self.property_of(claim) else { return false };
        self.context.program.convergence(property.relation).is_some()
            && self.depends_on_mutable_state(claim)
    }

    pub(crate) fn is_about_fair_runs(&self, claim: ClaimId) -> bool {
        self[claim].claim.is_about_fair_runs()
    }

    /// Whether a claim comes from a `lemma` declaration.
    pub(crate) fn is_lemma(&self, claim: ClaimId) -> bool {
        let promise = self.property_of(claim).and_then(|property| property.promise);
        self[claim].hint.is_some() || promise == Some(Promise::Lemma)
    }

    /// Whether a claim depends on a count, a sum or a set of facts that change.
    pub(crate) fn depends_on_counting(&self, claim: ClaimId) -> bool {
        self.cone(claim).into_iter().any(|predicate| self.context.rules.is_counting(predicate))
    }

    /// Whether a claim depends on state that is updated in place, as opposed to only growing.
    pub(crate) fn depends_on_mutable_state(&self, claim: ClaimId) -> bool {
        self.cone(claim).into_iter().any(|predicate| self.context.structure.is_carried[predicate])
    }

    /// Returns the predicates on which a claim depends.
    pub(crate) fn cone(&self, claim: ClaimId) -> PredicateSet {
        self.context.structure.cone(self[claim].claim.predicates())
    }

    /// Whether a claim is open, and a query would have more work or more lemmas than its last one.
    pub(crate) fn is_worth_trying(&self, claim: ClaimId, effort: QueryLimits) -> bool {
        let last = &self[claim].last_query;
        !self.is_proved(claim)
            && (last.work_limit < effort.work || last.proved_count < self.proved_claims().count())
    }

    pub(crate) fn describe_forbidden(&self, cube: &Cube) -> String {
        format!("never {}", cubes::show(cube, self.context.program, &self.context.rules))
    }

    /// Returns a claim in words.
    pub(crate) fn describe(&self, claim: ClaimId) -> String {
        let entry = &self[claim];
        if let Some(property) = self.property_of(claim) {
            return self.context.program.show_property(property);
        }
        if let Some(guess) = &entry.guess {
            return self.describe_forbidden(guess);
        }
        if let Some(hint) = entry.hint.or(entry.implied_by) {
            return self.describe_forbidden(&self.context.rules.hints[hint].cube);
        }

        let name = |predicate: PredicateId| &self.context.rules[predicate].name;
        match entry.claim {
            ProofClaim::Invariant(ref cube) => self.describe_forbidden(cube),
            ProofClaim::Confluence(ref claim) => claim
                .describe(&format!("`{}`", claim.predicates().into_iter().map(name).join("`, `"))),
            ProofClaim::SameAtRest(_) => "all runs come to rest with the same outputs".to_string(),
            ProofClaim::Never(Lemma { spreading: Some(spreading), .. }) => {
                format!("each fact of `{}` reaches all replicas", name(spreading.predicate))
            }
            // Only strengthened properties are left.
            ProofClaim::Never(_) | ProofClaim::Snapshots(..) => {
                "the body of a property has no match, even at different times".to_string()
            }
        }
    }
}
