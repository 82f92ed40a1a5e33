//! Snapshot subsumption: tells when testing one snapshot of a node makes testing another needless.
//!
//! The reduction is our own, and is closest to the antichain algorithms of De Wulf, Doyen,
//! Henzinger and Raskin (*Antichains: a new algorithm for checking universality of finite
//! automata*, CAV 2006).
//!
//! *Observer rules* derive the properties across nodes from a *snapshot* of each node (semantics
//! §3). One snapshot *subsumes* another if it has all of the other's facts that these rules read
//! positively, and no additional fact that they read negatively. By monotonicity, the rules then
//! derive every violation with the first that they derive with the second. This fails for
//! aggregates, negated observer relations, lattice heads and rules that can fail, so
//! `ObserverPolarities::new` then either gives up on subsumption, or requires the two snapshots to
//! agree on all that the relevant rules read.
//!
//! # Example
//!
//! ```text
//! never lost;
//! lost() :- acked(#a, X), notin stored(#b, X);
//! ```
//!
//! At `a`, the snapshot `{acked(1), acked(2)}` subsumes `{acked(1)}`. At `b`, the empty snapshot
//! subsumes `{stored(1)}`. So one of these four combinations is enough to find any violation.

use dedalus::graph::reachable;
use dedalus::program::{Program, RelationId, Rule};
use stepper::eval::store::FactId;

/// How observer rules read a relation.
#[derive(Debug, Clone, Copy, Default)]
struct Polarity {
    /// Adding a fact of the relation can cause a violation.
    positive: bool,
    /// Adding a fact of the relation can prevent a violation.
    negative: bool,
}

/// How the `never` properties across nodes depend on each relation.
#[derive(Debug)]
pub(crate) struct ObserverPolarities {
    by_relation: Vec<Polarity>,
}

impl ObserverPolarities {
    /// Analyzes the observer rules. Returns `None` if subsumption is not sound for them.
    pub(crate) fn new(program: &Program) -> Option<Self> {
        // A runtime error must not be missed. And a column that merges can be read with `exact`,
        // which is not monotone.
        let forbids_subsumption = |rule: &Rule| rule.can_err || program.merges(rule.head.relation);
        if program.observers.iter().any(forbids_subsumption) {
            return None;
        }

        // A node can be given facts of an invariant's relation, which violate it without any rule.
        let mut by_relation = vec![Polarity::default(); program.relations.len()];
        for relation in invariant_relations(program) {
            by_relation[relation].positive = true;
        }

        let rules = relevant_rules(program);
        let are_signs_unreliable = rules.iter().any(|rule| obscures_polarity(program, rule));
        for rule in rules {
            for atom in &rule.positive {
                by_relation[atom.relation].positive = true;
                by_relation[atom.relation].negative |= are_signs_unreliable;
            }
            for atom in &rule.negative {
                by_relation[atom.relation].negative = true;
                by_relation[atom.relation].positive |= are_signs_unreliable;
            }
        }
        Some(ObserverPolarities { by_relation })
    }

    /// Whether the snapshot with the facts `stronger` subsumes the one with the facts `weaker`.
    /// Both lists must be sorted.
    pub(crate) fn subsumes(
        &self,
        stronger: &[FactId],
        weaker: &[FactId],
        relation_of: impl Fn(FactId) -> RelationId,
    ) -> bool {
        let polarity = |&fact: &FactId| {
            self.by_relation.get(relation_of(fact).index()).copied().unwrap_or_default()
        };
        let mut positive_facts = weaker.iter().filter(|fact| polarity(fact).positive);
        let mut negative_facts = stronger.iter().filter(|fact| polarity(fact).negative);
        positive_facts.all(|fact| stronger.binary_search(fact).is_ok())
            && negative_facts.all(|fact| weaker.binary_search(fact).is_ok())
    }
}

/// Iterates over the relations of the `never` properties that are tested on snapshots.
fn invariant_relations(program: &Program) -> impl Iterator<Item = RelationId> + '_ {
    program
        .properties
        .iter()
        .filter(|property| program.is_global(property) && !property.kind.is_eventual())
        .map(|property| property.relation)
}

/// Returns the observer rules on which these properties depend, directly or indirectly.
fn relevant_rules(program: &Program) -> Vec<&Rule> {
    let rules_of =
        |relation| program.observers.iter().filter(move |rule| rule.head.relation == relation);
    let cone = reachable(invariant_relations(program), |id| rules_of(id).flat_map(Rule::reads));
    cone.into_iter().flat_map(rules_of).collect()
}

/// Whether a rule keeps us from reading polarities off the signs of atoms. Everything that the
/// relevant rules read then counts as both positive and negative.
fn obscures_polarity(program: &Program, rule: &Rule) -> bool {
    let negates_observer = rule.negative.iter().any(|atom| program.is_observer(atom.relation));
    rule.head.is_aggregated() || rule.names_round() || negates_observer
}
