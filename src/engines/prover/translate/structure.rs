//! The dependency graph of the predicates, and what it says about how their facts change.
//!
//! Several of these properties are side conditions of axioms. For example, `facts-stay` is stated
//! only for a predicate that [grows](PredicateStructure::grows).

use super::rules::{
    ClausalProgram, ClauseLiteral, NormalClause, Predicate, PredicateId, PredicateKind,
    PredicateSet, TimeDomain,
};
use dedalus::graph::reachable;
use dedalus::program::RuleKind::{self, Async, Deductive, Inductive};
use petgraph::algo::tarjan_scc;
use petgraph::graphmap::DiGraphMap;
use smt::terms::SmtTerm;
use std::collections::BTreeSet;

/// How the predicates depend on each other. All vectors but `components` are indexed by predicate.
#[derive(Debug, Clone)]
pub(crate) struct PredicateStructure {
    reads: Vec<PredicateSet>,
    /// The strongly connected components. Each reads only itself and earlier ones.
    pub components: Vec<Vec<PredicateId>>,
    /// The index of the predicate's entry in `components`.
    pub component: Vec<usize>,
    /// The index of its component if only deductive clauses count.
    pub deductive_component: Vec<usize>,
    /// Whether it depends on itself within a step.
    pub is_recursive: Vec<bool>,
    /// Whether its facts stay forever.
    pub grows: Vec<bool>,
    /// Whether it is mutable state: a node carries its facts from step to step, and can lose them.
    pub is_carried: Vec<bool>,
    /// Whether it has the same facts at the same steps in all runs of an instance.
    pub is_deterministic: Vec<bool>,
    /// Whether each run has finitely many different facts of it.
    pub is_finite: Vec<bool>,
    /// Whether an arrival can only add facts of it, compared to a step from the same state in which
    /// nothing arrives.
    pub is_monotonic: Vec<bool>,
}

impl PredicateStructure {
    /// Analyzes the clauses. The result does not cover predicates or clauses that are added later.
    pub(crate) fn new(rules: &ClausalProgram) -> Self {
        let graph = Graph::new(rules);
        let all = graph.components(&[Deductive, Inductive, Async]);
        let deductive = graph.components(&[Deductive]);

        let mut reads = vec![BTreeSet::new(); rules.predicates.len()];
        let mut is_recursive = vec![false; rules.predicates.len()];
        for edge in &graph.edges {
            reads[edge.head].insert(edge.read);
            if edge.kind == Deductive && deductive.is_on_cycle(edge) {
                is_recursive[edge.head] = true;
            }
        }

        let grows = graph.growing();
        PredicateStructure {
            reads,
            components: all.members,
            component: all.index_of,
            deductive_component: deductive.index_of,
            is_recursive,
            is_carried: graph.carried(&grows),
            grows,
            is_deterministic: graph.deterministic(),
            is_finite: graph.finite(),
            is_monotonic: graph.monotonic(),
        }
    }

    /// Returns the cone of influence: `roots`, and all predicates that they depend on.
    pub(crate) fn cone(&self, roots: impl IntoIterator<Item = PredicateId>) -> PredicateSet {
        self.cone_avoiding(roots, &BTreeSet::new())
    }

    /// Like [`Self::cone`], but without `avoided` and whatever is read only through them.
    pub(crate) fn cone_avoiding(
        &self,
        roots: impl IntoIterator<Item = PredicateId>,
        avoided: &PredicateSet,
    ) -> PredicateSet {
        let roots = roots.into_iter().filter(|root| !avoided.contains(root));
        reachable(roots, |predicate| self.reads[predicate].difference(avoided).copied())
    }

    /// Returns the predicates on which this one depends directly.
    pub(crate) fn reads(&self, predicate: PredicateId) -> &PredicateSet {
        &self.reads[predicate]
    }
}

impl ClausalProgram {
    /// Returns the predicates that no run has a fact of, because all their rules are switched off
    /// or need such a fact.
    pub(crate) fn dead_predicates(&self) -> PredicateSet {
        let is_defined = |predicate: &Predicate| {
            matches!(predicate.kind, PredicateKind::Derived | PredicateKind::Aggregate(..))
        };
        let mut dead = BTreeSet::from_iter(self.predicates_where(is_defined));
        let never = ClauseLiteral::Test(SmtTerm::truth(false));
        loop {
            let can_fire =
                |clause: &NormalClause| !clause.needs_any(&dead) && !clause.body.contains(&never);
            let has_facts = |&predicate: &PredicateId| match self.predicates[predicate].members() {
                Some(members) => !dead.contains(&members),
                None => self.clauses_of(predicate).any(can_fire),
            };
            let alive = BTreeSet::from_iter(dead.iter().copied().filter(has_facts));
            if alive.is_empty() {
                return dead;
            }
            dead = &dead - &alive;
        }
    }

    /// Returns, for each predicate, the fewest `@async` hops by which it influences one of
    /// `targets`. A predicate that influences none gets the number of predicates, as infinity.
    pub(crate) fn message_distances(&self, targets: &[PredicateId]) -> Vec<usize> {
        let infinity = self.predicates.len();
        let mut distances = vec![infinity; self.predicates.len()];
        for &target in targets {
            distances[target] = 0;
        }

        let edges = Graph::new(self).edges;
        while let Some(shortcut) =
            edges.iter().find(|edge| distances[edge.head] + edge.hops() < distances[edge.read])
        {
            distances[shortcut.read] = distances[shortcut.head] + shortcut.hops();
        }
        distances
    }
}

/// A direct dependency of `head` on `read`.
struct Edge {
    head: PredicateId,
    read: PredicateId,
    kind: RuleKind,
    /// False for negation, aggregation, and the cancellation of a timer.
    is_positive: bool,
}

impl Edge {
    fn hops(&self) -> usize {
        match self.kind {
            Async => 1,
            Deductive | Inductive => 0,
        }
    }
}

/// Strongly connected components, each of which reads only itself and earlier ones.
struct Components {
    members: Vec<Vec<PredicateId>>,
    /// For each predicate, the index of its component.
    index_of: Vec<usize>,
}

impl Components {
    fn is_on_cycle(&self, edge: &Edge) -> bool {
        self.index_of[edge.head] == self.index_of[edge.read]
    }
}

/// The edges from which the fields of [`PredicateStructure`] are computed.
struct Graph<'r> {
    rules: &'r ClausalProgram,
    edges: Vec<Edge>,
}

impl<'r> Graph<'r> {
    fn new(rules: &'r ClausalProgram) -> Self {
        let mut edges = Vec::new();
        for clause in &rules.clauses {
            let head = clause.head.predicate;
            for literal in &clause.body {
                let Some(read) = literal.predicate() else { continue };
                let is_positive = matches!(literal, ClauseLiteral::Positive(_));
                edges.push(Edge { head, read, kind: clause.kind, is_positive });
            }
        }

        for (head, predicate) in PredicateId::enumerate(&rules.predicates) {
            if let Some(members) = predicate.members() {
                edges.push(Edge { head, read: members, kind: Deductive, is_positive: false });
            }
            for rule in &predicate.cancellations {
                edges.push(Edge { head, read: rule.head, kind: Async, is_positive: false });
            }
        }
        Graph { rules, edges }
    }

    /// Returns the components that the edges of these kinds form.
    fn components(&self, kinds: &[RuleKind]) -> Components {
        let mut graph = DiGraphMap::<PredicateId, ()>::new();
        for predicate in PredicateId::range(self.rules.predicates.len()) {
            graph.add_node(predicate);
        }
        for edge in self.edges.iter().filter(|edge| kinds.contains(&edge.kind)) {
            graph.add_edge(edge.head, edge.read, ());
        }

        let mut members = tarjan_scc(&graph);
        let mut index_of = vec![0; self.rules.predicates.len()];
        for (index, component) in members.iter_mut().enumerate() {
            component.sort_unstable();
            for &predicate in component.iter() {
                index_of[predicate] = index;
            }
        }
        Components { members, index_of }
    }

    /// Starts with one flag for each predicate. As long as `is_allowed` rejects an edge whose head
    /// is flagged, clears the flag of that head. `is_allowed` gets the current flags.
    fn greatest_fixpoint(
        &self,
        candidates: impl Iterator<Item = bool>,
        is_allowed: impl Fn(&Edge, &[bool]) -> bool,
    ) -> Vec<bool> {
        let mut flags: Vec<bool> = candidates.collect();
        while let Some(edge) =
            self.edges.iter().find(|edge| flags[edge.head] && !is_allowed(edge, &flags))
        {
            flags[edge.head] = false;
        }
        flags
    }

    /// A predicate grows if it is kept, or if it is a view of static atoms and of positive atoms
    /// that grow.
    fn growing(&self) -> Vec<bool> {
        let predicates = &self.rules.predicates;
        let is_view = |index: PredicateId| {
            predicates[index].is_derived()
                && predicates[index].is_local()
                && self.rules.clauses_of(index).all(NormalClause::is_deductive_in_every_step)
        };
        let candidates = PredicateId::range(predicates.len())
            .map(|index| predicates[index].is_kept || is_view(index));
        self.greatest_fixpoint(candidates, |edge, grows| {
            predicates[edge.head].is_kept
                || predicates[edge.read].is_static()
                || (edge.is_positive && grows[edge.read])
        })
    }

    /// A predicate that does not grow is carried if it depends on itself through `@next`. So are
    /// its local projections.
    fn carried(&self, grows: &[bool]) -> Vec<bool> {
        let local = self.components(&[Deductive, Inductive]);
        let mut is_carried = vec![false; self.rules.predicates.len()];
        for edge in &self.edges {
            let carries = edge.kind == Inductive && edge.is_positive && local.is_on_cycle(edge);
            if carries && !grows[edge.head] {
                is_carried[edge.head] = true;
            }
        }

        for edge in &self.edges {
            let head = &self.rules[edge.head];
            if head.is_projection && head.time == TimeDomain::Local && is_carried[edge.read] {
                is_carried[edge.head] = true;
            }
        }
        is_carried
    }

    fn deterministic(&self) -> Vec<bool> {
        let predicates = self.rules.predicates.iter();
        let candidates = predicates
            .map(|predicate| !is_chosen_by_run(predicate) && predicate.time != TimeDomain::Global);
        self.greatest_fixpoint(candidates, |edge, is_deterministic| is_deterministic[edge.read])
    }

    fn finite(&self) -> Vec<bool> {
        // Global predicates are excluded because history rules can count too, and the analysis of
        // counters does not read them.
        let predicates = self.rules.predicates.iter();
        let candidates = predicates
            .map(|predicate| !predicate.is_endless && predicate.time != TimeDomain::Global);
        self.greatest_fixpoint(candidates, |edge, is_finite| is_finite[edge.read])
    }

    /// Only deductive edges matter here, because the others take effect in later steps.
    fn monotonic(&self) -> Vec<bool> {
        let predicates = &self.rules.predicates;
        let candidates = predicates.iter().map(|predicate| !is_chosen_by_run(predicate));
        let ignores_arrivals = self.greatest_fixpoint(candidates, |edge, ignores_arrivals| {
            edge.kind != Deductive || ignores_arrivals[edge.read]
        });

        let candidates =
            predicates.iter().map(|predicate| predicate.kind != PredicateKind::Arbitrary);
        self.greatest_fixpoint(candidates, |edge, is_monotonic| {
            edge.kind != Deductive
                || ignores_arrivals[edge.read]
                || (edge.is_positive && is_monotonic[edge.read])
        })
    }
}

/// Whether a predicate is itself a source of nondeterminism, whatever it reads.
fn is_chosen_by_run(predicate: &Predicate) -> bool {
    predicate.time != TimeDomain::Static
        && (predicate.kind == PredicateKind::Arbitrary || predicate.arrival.is_some())
}
