//! Semi-naive evaluation of the rules of one component, on interned facts.
//!
//! See Abiteboul, Hull and Vianu, *Foundations of Databases*, Addison-Wesley 1995, §13.1.
//!
//! A *component* is a set of mutually recursive relations, that is, a strongly connected component
//! of the dependency graph of the deductive rules. All other relations that its rules read are
//! complete by then, because the [dataflow](super::dataflow) goes by stratum and then in
//! topological order.
//!
//! Each rule remembers how many facts each of its atoms has read, so that it repeats only joins
//! that involve a new fact. If its recursive atoms are a₁, …, aₖ, then in the i-th join aᵢ reads
//! only new facts, a₁ to aᵢ₋₁ read only old ones, and the other atoms read all. For
//! `path(X, Z) :- path(X, Y), path(Y, Z);`, the joins are new ⋈ all and old ⋈ new, so no binding
//! occurs twice.
//!
//! This file finds the fixpoint, and the [`machine`] applies single rules.

mod cells;
mod distinct;
mod groups;
pub(super) mod machine;

use super::plan::PlannedRule;
use dedalus::program::{Program, RelationId, Rule, RuleKind};
use itertools::Itertools as _;
use machine::StepMachine;
use petgraph::graph::{DiGraph, NodeIndex};
use semantics::eval::EvalError;

/// The deductive rules of one component, or a single rule of any kind.
#[derive(Debug)]
pub(super) struct Component {
    pub rules: Vec<PlannedRule>,
    /// The relations that the deductive rules derive, sorted.
    pub heads: Vec<RelationId>,
    /// The other relations that the rules read, starting with those of positive atoms.
    pub reads: Vec<RelationId>,
    /// Whether one of the heads has a lattice column (see [`cells`]).
    has_lattice: bool,
    is_recursive: bool,
}

impl Component {
    pub(super) fn new(program: &Program, rules: Vec<PlannedRule>) -> Self {
        let deductive = rules.iter().filter(|rule| rule.kind == RuleKind::Deductive);
        let heads = Vec::from_iter(deductive.map(|rule| rule.head.relation).sorted().dedup());

        let positive = rules.iter().flat_map(|rule| &rule.positive);
        let negated = rules.iter().flat_map(|rule| &rule.negated);
        let mut reads = Vec::from_iter(positive.chain(negated).copied().unique());
        reads.retain(|read| heads.binary_search(read).is_err());

        let has_lattice = heads.iter().any(|&head| program.relation(head).lattice.is_some());
        let is_recursive = rules.iter().any(|rule| !rule.recursive_atoms.is_empty());
        Component { rules, heads, reads, has_lattice, is_recursive }
    }

    /// Whether its result is more than the union of what each rule derives by itself.
    pub(super) fn needs_fixpoint(&self) -> bool {
        self.is_recursive || self.has_lattice
    }

    /// Derives all facts of the component, with only the final values in lattice columns.
    pub(super) fn evaluate(&self, machine: &mut StepMachine) -> Result<(), EvalError> {
        // The machine only records runtime errors, which are raised after the stratum.
        let earlier_error = machine.deferred_error;
        self.iterate_to_fixpoint(machine)?;
        if !self.has_lattice {
            return Ok(());
        }

        machine.remove_outdated_facts();
        if machine.deferred_error != earlier_error {
            // An error on an intermediate lattice value does not count. Discard the new error, and
            // see whether the final values raise one.
            machine.deferred_error = earlier_error;
            for rule in &self.rules {
                machine.apply_to_all_facts(rule)?;
            }
        }
        Ok(())
    }

    fn iterate_to_fixpoint(&self, machine: &mut StepMachine) -> Result<(), EvalError> {
        if !self.is_recursive {
            return self.rules.iter().try_for_each(|rule| machine.apply_to_all_facts(rule));
        }

        // For each rule and each of its positive atoms, how many facts it has read.
        let mut all_counts = Vec::from_iter(self.rules.iter().map(|it| vec![0; it.positive.len()]));
        for (rule, read_counts) in self.rules.iter().zip(&mut all_counts) {
            machine.apply_to_all_facts(rule)?;
            machine.update_read_counts(read_counts);
        }

        let mut is_fixpoint = false;
        while !is_fixpoint {
            is_fixpoint = true;
            for (rule, read_counts) in self.rules.iter().zip(&mut all_counts) {
                if machine.has_new_facts(rule, read_counts) {
                    machine.apply_to_new_facts(rule, read_counts)?;
                    machine.update_read_counts(read_counts);
                    is_fixpoint = false;
                }
            }
        }
        Ok(())
    }
}

/// Returns for each relation the number of its strongly connected component, in the dependency
/// graph of the deductive rules among `rules`. A component depends only on itself and on components
/// with lower numbers.
pub fn deductive_components(program: &Program, rules: &[Rule]) -> Vec<usize> {
    let mut graph: DiGraph<(), ()> = DiGraph::new();
    let vertices: Vec<NodeIndex> = program.relations.iter().map(|_| graph.add_node(())).collect();
    for rule in rules.iter().filter(|rule| rule.kind == RuleKind::Deductive) {
        let head = vertices[rule.head.relation];
        for relation in rule.reads() {
            graph.add_edge(head, vertices[relation], ());
        }
    }

    // `kosaraju_scc` is iterative, so a long chain of rules cannot overflow the stack. It returns a
    // component after those that it depends on.
    let mut component_of = vec![0; program.relations.len()];
    for (component, members) in petgraph::algo::kosaraju_scc(&graph).into_iter().enumerate() {
        for vertex in members {
            component_of[vertex.index()] = component;
        }
    }
    component_of
}
