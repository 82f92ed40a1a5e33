//! Tells from the form of the rules what a predicate depends on, which predicates are empty,
//! *brief* (eventually empty) or finite, and which are just views of others.

use super::rules::{
    AggregateKind, ClausalProgram, ClauseLiteral, NormalClause, PredicateId, PredicateKind,
    PredicateSet, PredicateStructure, Statement,
};
use std::collections::BTreeSet;

impl ClausalProgram {
    /// Returns `roots` and all that a node reads to compute them, if the predicates in `empty` have
    /// no facts. It stops at what arrives.
    pub(crate) fn local_cone(
        &self,
        roots: impl IntoIterator<Item = PredicateId>,
        empty: &PredicateSet,
    ) -> PredicateSet {
        let follows_arrivals = false;
        self.dependencies(roots, empty, follows_arrivals)
    }

    /// Returns `roots` and all that they depend on, including what decides whether something is
    /// sent, canceled or offered.
    pub(crate) fn global_cone(&self, roots: impl IntoIterator<Item = PredicateId>) -> PredicateSet {
        let follows_arrivals = true;
        self.dependencies(roots, &BTreeSet::new(), follows_arrivals)
    }

    /// Whether a predicate is a *view*: each step computes it afresh, with deductive rules alone.
    pub(crate) fn is_view(&self, predicate: PredicateId) -> bool {
        let declaration = &self[predicate];
        declaration.is_local()
            && !declaration.is_kept
            && matches!(declaration.kind, PredicateKind::Derived | PredicateKind::Aggregate(..))
            && self.clauses_of(predicate).all(NormalClause::is_deductive_in_every_step)
    }

    /// Whether a predicate is a [uniform](Views::Uniform) view.
    pub(crate) fn is_uniform_view(&self, predicate: PredicateId) -> bool {
        self.is_view(predicate) && self.clauses_of(predicate).all(|clause| is_uniform(self, clause))
    }

    /// Returns the predicates that have facts in finitely many steps only, such as input events and
    /// the messages that only these trigger.
    pub(crate) fn brief_predicates(&self) -> PredicateSet {
        let ending = self.predicate_ids().filter(|&predicate| self[predicate].ends);
        let eventually_empty = ending.chain(self.restarts).collect();
        propagate_emptiness(self, eventually_empty, &|clause| clause.step.is_some())
    }

    /// Returns whether a run has finitely many different facts of some predicates. A rule with a
    /// brief atom is no obstacle, because it passes on only finitely many of the values that it
    /// reads.
    pub(crate) fn are_finite(&self, predicates: &PredicateSet, brief: &PredicateSet) -> bool {
        let follows_arrivals = true;
        self.dependencies(predicates.clone(), brief, follows_arrivals).into_iter().all(|source| {
            let source = &self[source];
            // If the body of its `may` rule is not translated, an input could have any values.
            let is_unknown_input = source.is_offer() && source.enabled.is_none();
            !source.is_endless && !is_unknown_input
        })
    }

    /// Whether a predicate exists and is a static input whose only column is a node, like `replica`
    /// after `nodes replica[3];`.
    pub(crate) fn is_role(&self, predicate: PredicateId) -> bool {
        self.predicates.get(predicate.index()).is_some_and(|predicate| {
            predicate.is_static() && predicate.is_input() && predicate.classes == [self.node_class]
        })
    }

    /// Iterates over the predicates in the bodies of assumptions, and those of rings.
    pub(crate) fn predicates_in_assumptions(&self) -> impl Iterator<Item = PredicateId> {
        self.assumptions.iter().flat_map(|(_, statement)| match statement {
            Statement::Never(body) | Statement::Exists(body) => {
                body.iter().filter_map(ClauseLiteral::predicate).collect()
            }
            Statement::Ring(predicate) => vec![*predicate],
            _ => Vec::new(),
        })
    }
}

/// Extends the predicates in `empty` by the local ones that have no facts without them, because
/// each of their clauses needs an empty predicate or `is_disabled`.
pub(crate) fn propagate_emptiness(
    rules: &ClausalProgram,
    mut empty: PredicateSet,
    is_disabled: &dyn Fn(&NormalClause) -> bool,
) -> PredicateSet {
    loop {
        let count_before = empty.len();
        for (predicate, declaration) in rules.declarations() {
            if !declaration.is_local() || empty.contains(&predicate) {
                continue;
            }
            let is_empty = match declaration.kind {
                PredicateKind::Aggregate(_, members) => empty.contains(&members),
                PredicateKind::Derived if !declaration.is_kept => {
                    let mut clauses = rules.clauses_of(predicate);
                    clauses.all(|clause| is_disabled(clause) || clause.needs_any(&empty))
                }
                _ => false,
            };
            if is_empty {
                empty.insert(predicate);
            }
        }
        if empty.len() == count_before {
            return empty;
        }
    }
}

/// Returns the predicates that have no facts if only `updates` arrive, and no node restarts.
pub(crate) fn empty_without_other_arrivals(
    rules: &ClausalProgram,
    updates: &PredicateSet,
) -> PredicateSet {
    let mut empty = BTreeSet::from_iter(rules.restarts);
    for (predicate, declaration) in rules.declarations() {
        let is_event = declaration.is_local() && declaration.is_input();
        if is_event && !updates.contains(&predicate) {
            empty.insert(predicate);
        }
    }

    // Disable all `@async` rules, and let the updates come from outside instead.
    let mut rules = rules.clone();
    for &update in updates {
        rules.predicates[update].kind = PredicateKind::Input;
    }
    propagate_emptiness(&rules, empty, &|clause| clause.is_async())
}

/// Which predicates count as views.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Views {
    All,
    /// Only those that all nodes compute in the same way, unlike `mine(X) :- owner(#N, X, N);`.
    Uniform,
}

/// Whether a clause applies at every node, and uses that node only as the location of atoms.
fn is_uniform(rules: &ClausalProgram, clause: &NormalClause) -> bool {
    let Some(node) = &clause.location else { return false };
    let head = ClauseLiteral::Positive(clause.head.clone());

    let mut used_as_data = Vec::new();
    for mut literal in clause.body.iter().cloned().chain([head]) {
        let is_at_node = literal.atom().is_some_and(|atom| {
            rules[atom.predicate].is_located && atom.arguments.first() == Some(node)
        });
        let terms = literal.terms_mut();
        let data = if is_at_node { &terms[1..] } else { &terms[..] };
        for term in data {
            term.collect_free_variables(&mut used_as_data);
        }
    }
    node.is_variable() && !used_as_data.contains(node)
}

/// Returns located predicates whose facts in a step determine those of `wanted`.
///
/// A solver cannot compare two sums, joins or recursions, so each view that contains one is
/// replaced by what it reads, unless it is `known`. For example, replicas agree on a sum if they
/// agree on its members. If different nodes are compared, `kind` must be [`Views::Uniform`].
pub(crate) fn basis(
    rules: &ClausalProgram,
    structure: &PredicateStructure,
    wanted: &PredicateSet,
    known: &PredicateSet,
    kind: Views,
) -> PredicateSet {
    let mut views = structure.cone(wanted.clone());
    views.retain(|&predicate| match kind {
        _ if known.contains(&predicate) => false,
        Views::All => rules.is_view(predicate),
        Views::Uniform => rules.is_uniform_view(predicate),
    });
    let non_views = rules.predicate_ids().filter(|predicate| !views.contains(predicate)).collect();

    let mut replaced = structure.cone_avoiding(wanted.clone(), &non_views);
    replaced.retain(|&view| {
        let contained = structure.cone_avoiding([view], &non_views);
        contained.into_iter().any(|predicate| is_opaque(rules, structure, predicate))
    });
    unfold_views(rules, structure, wanted, &replaced)
}

/// Whether the solver may fail to see that equal inputs give a predicate equal facts.
fn is_opaque(
    rules: &ClausalProgram,
    structure: &PredicateStructure,
    predicate: PredicateId,
) -> bool {
    let is_opaque_aggregate = matches!(
        rules[predicate].kind,
        PredicateKind::Aggregate(
            AggregateKind::Count
                | AggregateKind::Sum
                | AggregateKind::Collection
                | AggregateKind::Join(_),
            _
        )
    );
    is_opaque_aggregate || structure.is_recursive[predicate]
}

/// Returns the located predicates that are left of `wanted` if `views` are replaced by what they
/// read.
pub(crate) fn unfold_views(
    rules: &ClausalProgram,
    structure: &PredicateStructure,
    wanted: &PredicateSet,
    views: &PredicateSet,
) -> PredicateSet {
    let mut read = wanted.clone();
    for &view in views {
        read.extend(structure.reads(view));
    }
    read.retain(|&predicate| !views.contains(&predicate) && rules[predicate].is_located);
    read
}
