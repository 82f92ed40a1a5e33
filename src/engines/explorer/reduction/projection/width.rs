//! Finds how many nodes it takes to violate an invariant, from the form of the observer rules.
//!
//! The *width* of a relation is a number k such that each of its facts in a snapshot has a
//! *support*: a set of at most k nodes, such that the fact stays true if any other nodes are made
//! blank. A *blank* node shows only its static facts. The support is *firm* if the fact stays true
//! whatever the other nodes show.
//!
//! By induction on derivations, the supports of the literals of a rule together support its head:
//!
//! | Literal | Support |
//! |---|---|
//! | an atom of a *fixed* relation, which no node's snapshot changes, such as history | no node |
//! | `p(#N)` or `notin p(#N)`, for a relation of nodes | N |
//! | a positive atom of an observer relation | that of its fact |
//! | `notin p(#_)`, or a negated observer relation that *shrinks* | no node, but it is not firm |
//!
//! A relation shrinks if making nodes blank never adds a fact to it. Anything else, such as an
//! aggregate, needs all nodes. A runtime error has a support too, because it needs only a part of a
//! rule's body to be true.

use crate::eval::seminaive::deductive_components;
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::{
    Expr, NegatedAtom, NegatedTerm, Program, RelationId, RelationKind, Rule, RuleKind, Term,
};

/// What is known about the supports of the facts of a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Width {
    /// No support needs more nodes.
    pub nodes: usize,
    pub is_firm: bool,
    shrinks: bool,
}

impl Width {
    const FIXED: Width = Width { nodes: 0, is_firm: true, shrinks: true };
    const ALL_NODES: Width = Width { nodes: usize::MAX, is_firm: false, shrinks: false };

    /// Returns the width of a conjunction.
    fn and(self, other: Width) -> Width {
        Width { nodes: self.nodes.saturating_add(other.nodes), ..self.or(other) }
    }

    /// Returns the width of a disjunction.
    fn or(self, other: Width) -> Width {
        Width {
            nodes: self.nodes.max(other.nodes),
            is_firm: self.is_firm && other.is_firm,
            shrinks: self.shrinks && other.shrinks,
        }
    }

    /// Returns the width of the violations of a program's invariants across nodes, and of the
    /// runtime errors of its observer rules.
    pub(super) fn of_violations(program: &Program, mutation: Option<ReductionBug>) -> Width {
        if may_recurse_forever(program) {
            return Width::ALL_NODES;
        }
        let widths = ObserverWidths::new(program, mutation);

        let invariants = program.never_relations().filter(|&id| program.relation(id).observer);
        let mut width = invariants.map(|id| widths.by_relation[id]).fold(Width::FIXED, Width::or);
        for rule in snapshot_rules(program) {
            plant_bug!(mutation, ReductionBug::NarrowErrors, break);
            if rule.can_err || program.relation(rule.head.relation).lattice.is_some() {
                width = width.or(widths.of_rule(rule));
            }
        }
        width
    }
}

/// Iterates over the observer rules, apart from those for history.
fn snapshot_rules(program: &Program) -> impl Iterator<Item = &Rule> {
    program.observers.iter().filter(|rule| rule.kind == RuleKind::Deductive)
}

/// Returns whether a recursive rule computes new values. Blank nodes could then start an endless
/// recursion that no real snapshot has.
fn may_recurse_forever(program: &Program) -> bool {
    let component_of = deductive_components(program, &program.observers);
    snapshot_rules(program).any(|rule| {
        let is_recursive =
            rule.reads().any(|read| component_of[read] == component_of[rule.head.relation]);
        is_recursive && rule.exprs().any(Expr::computes)
    })
}

struct ObserverWidths<'p> {
    program: &'p Program,
    /// The entries for the changing relations of nodes are not used.
    by_relation: Vec<Width>,
    mutation: Option<ReductionBug>,
}

impl<'p> ObserverWidths<'p> {
    /// Computes a least fixed point.
    fn new(program: &'p Program, mutation: Option<ReductionBug>) -> Self {
        let mut by_relation = vec![Width::FIXED; program.relations.len()];
        for given in &program.facts {
            // A node shows such a fact, although it belongs to an observer relation.
            if program.relation(given.fact.relation).observer {
                by_relation[given.fact.relation] = Width::ALL_NODES;
            }
        }

        let mut widths = ObserverWidths { program, by_relation, mutation };
        loop {
            let before = widths.by_relation.clone();
            for rule in snapshot_rules(program) {
                let mut width = widths.by_relation[rule.head.relation].or(widths.of_rule(rule));
                width.nodes = width.nodes.min(program.nodes.len());
                widths.by_relation[rule.head.relation] = width;
            }
            if widths.by_relation == before {
                return widths;
            }
        }
    }

    /// Returns whether a relation belongs to nodes, and a blank node has no facts of it.
    fn is_blanked(&self, relation: RelationId) -> bool {
        let relation = self.program.relation(relation);
        !relation.observer && relation.kind != RelationKind::Static
    }

    fn of_rule(&self, rule: &Rule) -> Width {
        let body = self.of_body(rule);

        let combines_matches = rule.head.is_aggregated()
            || self.program.relation(rule.head.relation).lattice.is_some();
        plant_bug!(self.mutation, ReductionBug::NarrowAggregates, combines_matches = false);
        if combines_matches && body != Width::FIXED { Width::ALL_NODES } else { body }
    }

    fn of_body(&self, rule: &Rule) -> Width {
        let mut width = Width::FIXED;
        let mut locations = Vec::new();
        for atom in &rule.positive {
            let location = atom.terms[0];
            if !self.is_blanked(atom.relation) {
                plant_bug!(self.mutation, ReductionBug::NarrowHelpers, continue);
                width = width.and(self.by_relation[atom.relation]);
            } else if location == Term::Anonymous || !locations.contains(&location) {
                locations.push(location);
            }
        }
        width = width.and(Width { nodes: locations.len(), ..Width::FIXED });

        for atom in &rule.negative {
            width = width.and(self.of_negation(atom, &locations));
        }
        width
    }

    /// Returns what a negated atom adds to a body that has facts of the nodes at `locations`.
    fn of_negation(&self, atom: &NegatedAtom, locations: &[Term]) -> Width {
        let absent_everywhere = Width { nodes: 0, is_firm: false, shrinks: false };
        plant_bug!(
            self.mutation,
            ReductionBug::FirmNegation,
            absent_everywhere = Width { is_firm: true, ..absent_everywhere }
        );

        if !self.is_blanked(atom.relation) {
            let negated = self.by_relation[atom.relation];
            plant_bug!(self.mutation, ReductionBug::NarrowNegation, return absent_everywhere);
            return match negated {
                Width::FIXED => Width::FIXED,
                Width { shrinks: true, .. } => absent_everywhere,
                _ => Width::ALL_NODES,
            };
        }

        let is_counted = match atom.terms[0] {
            NegatedTerm::Existential(_) => return absent_everywhere,
            NegatedTerm::Expr(Expr::Variable(node)) => locations.contains(&Term::Variable(node)),
            NegatedTerm::Expr(Expr::Constant(node)) => locations.contains(&Term::Constant(node)),
            NegatedTerm::Expr(_) => false,
        };
        if is_counted { Width::FIXED } else { Width { nodes: 1, is_firm: true, shrinks: false } }
    }
}
