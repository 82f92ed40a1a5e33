//! Turns a query into a *portfolio*: subsets of its axioms, on which the solver works in turns.
//! Refuting any subset refutes the query, so nothing here affects soundness.
//!
//! Axioms about causes add new terms, which have causes in turn, so irrelevant axioms are costly.
//! Most proofs follow only a few messages back, need one kind of law about sets, and need no
//! history of a table about which a lemma says enough. Each [`Strategy`] is a bet of this kind.

use crate::claims::{ClaimId, Ledger, ProofClaim};
use crate::context::Context;
use crate::translate::{ClausalProgram, PredicateId};
use itertools::Itertools as _;
use smt::instantiation::PortfolioEntry;
use smt::terms::Axiom;

/// Some axioms, given by the prefixes of their names.
type Family = &'static [&'static str];

/// The axioms that link an arrival to the step that sent it.
const MESSAGES: Family = &["arrivals-were-sent", "late-arrivals-are-sent-late", "messages-arrive"];

/// The axiom that two majorities intersect.
const QUORUMS: Family = &["quorums-intersect"];

/// The axioms for Byzantine and fast quorums.
const TRIPLES: Family = &["three-sets"];

/// The axioms that compare sets by their elements, or relate elements to small sizes.
const SUBSETS: Family =
    &["subsets-are", "proper-subsets", "sizes-have", "two-elements", "equal-sets"];

/// The axioms about why a fact holds.
const CAUSES: Family =
    &["carried-facts-began", "stretches", "facts-have-causes", "facts-have-a-first-cause"];

/// The axioms that a carried fact lasts until some step drops it.
const PERSISTENCE: Family = &["carried-facts-last", "carried-facts-end"];

/// The predicates whose causes a strategy leaves out. Those of the claim itself are never opaque.
#[derive(Clone, Copy, PartialEq)]
enum Opaque {
    Nothing,
    /// The mutable tables that a proved lemma mentions.
    LemmaTables,
    /// Those tables, and the subjects of the program's proved lemmas and properties. A *subject* is
    /// the first positive atom that can change.
    AlsoSubjects,
    /// All mutable tables.
    AllTables,
}

/// A way to choose a subset of the axioms.
struct Strategy {
    /// The number of messages that it follows back from the claim.
    hops: usize,
    /// The laws about sets that it leaves out.
    omits: &'static [Family],
    opaque: Opaque,
    /// Its share of the work, relative to the other strategies.
    share: u64,
}

const ANY: usize = usize::MAX;
const SET_LAWS: &[Family] = &[SUBSETS, QUORUMS, TRIPLES];

/// The strategies, in the order in which they start. The last one must keep all axioms.
const STRATEGIES: [Strategy; 12] = [
    Strategy { hops: 0, omits: SET_LAWS, opaque: Opaque::LemmaTables, share: 2 },
    Strategy { hops: 0, omits: SET_LAWS, opaque: Opaque::Nothing, share: 2 },
    Strategy { hops: 1, omits: &[SUBSETS, TRIPLES], opaque: Opaque::Nothing, share: 1 },
    Strategy { hops: 1, omits: &[QUORUMS, TRIPLES], opaque: Opaque::Nothing, share: 2 },
    Strategy { hops: ANY, omits: &[SUBSETS, TRIPLES], opaque: Opaque::AlsoSubjects, share: 2 },
    Strategy { hops: ANY, omits: SET_LAWS, opaque: Opaque::Nothing, share: 3 },
    Strategy { hops: ANY, omits: &[SUBSETS, TRIPLES], opaque: Opaque::AllTables, share: 2 },
    Strategy { hops: ANY, omits: &[SUBSETS, TRIPLES], opaque: Opaque::LemmaTables, share: 2 },
    Strategy { hops: ANY, omits: &[SUBSETS, TRIPLES], opaque: Opaque::Nothing, share: 2 },
    Strategy { hops: ANY, omits: &[QUORUMS, TRIPLES], opaque: Opaque::Nothing, share: 1 },
    Strategy { hops: ANY, omits: &[SUBSETS, QUORUMS], opaque: Opaque::Nothing, share: 1 },
    Strategy { hops: ANY, omits: &[], opaque: Opaque::Nothing, share: 1 },
];

/// The factor on the share of the strategy that suits [`Selector::spreads_from_buffer`].
const BUFFER_BOOST: u64 = 8;

/// Returns subsets of the axioms for a claim, each with its share of the work. The last one has
/// all axioms.
pub(super) fn portfolio(
    ledger: &Ledger<'_>,
    claim: ClaimId,
    axioms: &[Axiom],
) -> Vec<PortfolioEntry> {
    let selector = Selector::new(ledger, &ledger[claim].claim);
    let predicates: Vec<_> =
        axioms.iter().map(|axiom| schema_predicate(axiom, &ledger.context.rules)).collect();

    let mut subsets: Vec<(Vec<usize>, u64)> = Vec::new();
    for strategy in &STRATEGIES {
        let subset: Vec<usize> = axioms
            .iter()
            .zip(&predicates)
            .positions(|(axiom, &predicate)| !selector.leaves_out(strategy, axiom, predicate))
            .collect();

        // Strategies that choose the same subset pool their shares, in the later one's place.
        let mut share = selector.share(strategy);
        if let Some(duplicate) = subsets.iter().position(|(earlier, _)| *earlier == subset) {
            let (_, earlier_share) = subsets.remove(duplicate);
            share += earlier_share;
        }
        subsets.push((subset, share));
    }

    let mut entries = Vec::new();
    for (subset, share) in subsets {
        let axioms = subset.into_iter().map(|index| axioms[index].clone()).collect();
        entries.push(PortfolioEntry { share, ..PortfolioEntry::only(axioms) });
    }
    entries
}

/// Returns the predicate in a name such as `facts-have-causes.vote`.
fn schema_predicate(axiom: &Axiom, rules: &ClausalProgram) -> Option<PredicateId> {
    let (_schema, name) = axiom.name.split_once('.')?;
    rules.predicates_where(|predicate| predicate.name == name).next()
}

/// Applies strategies to the query for one claim.
struct Selector<'a> {
    context: &'a Context<'a>,
    /// The predicates that the claim mentions.
    in_claim: Vec<PredicateId>,
    /// The predicates that proved lemmas mention.
    in_lemmas: Vec<PredicateId>,
    /// The subjects of the program's proved lemmas and properties.
    subjects: Vec<PredicateId>,
    /// For each predicate, the number of messages between it and the claim.
    distances: Vec<usize>,
    /// Whether the claim says that facts reach all replicas, and the same is already proved of some
    /// mutable table, such as a buffer of undelivered updates. That lemma says what enters the
    /// buffer, so the axioms about causes and the network are best left out. The axioms that facts
    /// last in the buffer are still needed.
    spreads_from_buffer: bool,
}

impl<'a> Selector<'a> {
    fn new(ledger: &Ledger<'a>, claim: &ProofClaim) -> Self {
        let context = ledger.context;
        let mut in_lemmas = Vec::new();
        let mut subjects = Vec::new();
        let mut has_buffer = false;
        for entry in ledger.proved_claims().map(|proved| &ledger[proved]) {
            if matches!(entry.claim, ProofClaim::Never(_)) {
                in_lemmas.extend(entry.claim.predicates());
            }
            if entry.property.is_some() {
                subjects.extend(entry.claim.predicates().first());
            }
            if let Some(spreading) = entry.claim.spreading()
                && context.structure.is_carried[spreading.predicate]
            {
                has_buffer = true;
            }
        }

        let in_claim = claim.predicates();
        let distances = context.rules.message_distances(&in_claim);
        let spreads_from_buffer = claim.spreading().is_some() && has_buffer;
        Selector { context, in_claim, in_lemmas, subjects, distances, spreads_from_buffer }
    }

    fn share(&self, strategy: &Strategy) -> u64 {
        let suits_buffer = strategy.opaque == Opaque::LemmaTables && strategy.hops == 0;
        if self.spreads_from_buffer && suits_buffer {
            BUFFER_BOOST * strategy.share
        } else {
            strategy.share
        }
    }

    /// Whether a strategy leaves out an axiom, whose [`schema_predicate`] is `predicate`.
    fn leaves_out(
        &self,
        strategy: &Strategy,
        axiom: &Axiom,
        predicate: Option<PredicateId>,
    ) -> bool {
        let is_in = |family: Family| family.iter().any(|prefix| axiom.name.starts_with(prefix));
        if strategy.omits.iter().copied().any(is_in) {
            return true;
        }

        let Some(predicate) = predicate else { return false };
        if is_in(MESSAGES) {
            return self.distances[predicate] >= strategy.hops;
        }
        if is_in(PERSISTENCE) && self.spreads_from_buffer {
            return false;
        }
        (is_in(CAUSES) || is_in(PERSISTENCE)) && self.is_opaque(strategy.opaque, predicate)
    }

    fn is_opaque(&self, opaque: Opaque, predicate: PredicateId) -> bool {
        if self.in_claim.contains(&predicate) {
            return false;
        }
        let Context { rules, structure, .. } = self.context;
        let is_table = structure.is_carried[predicate] && !rules[predicate].is_projection;
        let has_lemma = self.in_lemmas.contains(&predicate);
        match opaque {
            Opaque::Nothing => false,
            Opaque::LemmaTables => (is_table || self.spreads_from_buffer) && has_lemma,
            Opaque::AlsoSubjects => (is_table && has_lemma) || self.subjects.contains(&predicate),
            Opaque::AllTables => is_table,
        }
    }
}
