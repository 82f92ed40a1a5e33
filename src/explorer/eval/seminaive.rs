//! Semi-naive evaluation of local steps, on interned facts. All searches of this crate use it.
//!
//! See Abiteboul, Hull and Vianu, *Foundations of Databases*, Addison-Wesley 1995, §13.1.
//!
//! A *component* is a set of mutually recursive relations, that is, a strongly connected component
//! of the dependency graph of the deductive rules. We compute the fixpoint of one component after
//! another, by stratum and then in topological order. Aggregates and negated atoms therefore see
//! complete relations. Finally, the `@next` and `@async` rules are applied once.
//!
//! Each rule remembers how many facts each of its atoms has read, so that it repeats only joins
//! that involve a new fact. If its recursive atoms are a₁, …, aₖ, then in the i-th join aᵢ reads
//! only new facts, a₁ to aᵢ₋₁ read only old ones, and the other atoms read all. For
//! `path(X, Z) :- path(X, Y), path(Y, Z);`, the joins are new ⋈ all and old ⋈ new, so no binding
//! occurs twice.
//!
//! This file orders the rules, and the [`machine`] applies them.

mod cells;
mod distinct;
mod groups;
mod machine;
mod memo;
mod static_views;

use super::plan::PlannedRule;
use super::store::step::StepFacts;
use super::store::{FactId, FactTable};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId, Rule, RuleId, RuleKind};
use machine::StepMachine;
use petgraph::graph::{DiGraph, NodeIndex};
use semantics::budget::Budget;
use semantics::eval::{EvalError, LocalStep, StepResult};
use static_views::StaticView;
use std::collections::BTreeSet;

/// The result of a local step, with facts from a [`FactTable`]. All lists are sorted and without
/// duplicates.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct InternedStepResult {
    /// The facts that hold in the step, including its input. Semantics §2 calls them D.
    pub derived: Vec<FactId>,
    /// The facts that the node keeps for its next step.
    pub next: Vec<FactId>,
    /// The facts that the node sends, with their addressees.
    pub sent: Vec<(NodeId, FactId)>,
}

/// The semi-naive evaluator of one program.
#[derive(Debug, Clone)]
pub struct SemiNaive {
    /// The components of each stratum, in topological order.
    strata: Vec<Vec<Component>>,
    /// The `@next` and `@async` rules.
    temporal_rules: Vec<PlannedRule>,
    /// The facts of the built-in relation `node`, which hold in every step.
    builtin_facts: Vec<FactId>,
    machine: StepMachine,
}

impl SemiNaive {
    /// Compiles the operational rules of a program. Time and space are linear in the program, with
    /// one exception: choosing the join order takes quadratic time for rules with up to 64 atoms.
    pub fn new(program: &Program, budget: Budget) -> Self {
        let mut facts = StepFacts::new(program.relations.iter().map(|relation| relation.arity));
        let temporal_rules = compile_temporal_rules(program, &mut facts);
        let strata = compile_strata(program, &mut facts);

        let mut machine = StepMachine::new(program, facts, budget);
        let deductive_rules = strata.iter().flatten().flat_map(|component| &component.rules);
        for rule in deductive_rules.chain(&temporal_rules) {
            machine.reserve_for(rule);
        }

        let mut builtin_facts = Vec::new();
        for (id, relation) in RelationId::enumerate(&program.relations) {
            if relation.builtin {
                for &node in &program.nodes {
                    builtin_facts.push(machine.table.intern_row(id, &[node]));
                }
            }
        }
        SemiNaive { strata, temporal_rules, builtin_facts, machine }
    }

    /// The table to which all [`FactId`]s of this evaluator refer.
    pub fn facts(&self) -> &FactTable {
        &self.machine.table
    }

    /// The same table, for interning the input of a step.
    pub fn facts_mut(&mut self) -> &mut FactTable {
        &mut self.machine.table
    }

    /// Evaluates a step of `node`. `input` may have any order. See [`LocalStep::step`] for what it
    /// must contain.
    ///
    /// # Errors
    /// Fails if a rule raises a runtime error, or at a limit of the budget.
    ///
    /// # Panics
    /// Panics if a fact is not from [`Self::facts`].
    pub fn step_interned(
        &mut self,
        node: NodeId,
        input: &[FactId],
    ) -> Result<InternedStepResult, EvalError> {
        let mut result = InternedStepResult::default();
        self.step_into(node, input, &mut result)?;
        Ok(result)
    }

    /// Like [`Self::step_interned`], but overwrites `result` in order to reuse its memory.
    pub(crate) fn step_into(
        &mut self,
        node: NodeId,
        input: &[FactId],
        result: &mut InternedStepResult,
    ) -> Result<(), EvalError> {
        let machine = &mut self.machine;
        machine.begin_step(node, input.iter().chain(&self.builtin_facts))?;

        for stratum in &mut self.strata {
            for component in stratum {
                component.evaluate_or_repeat(node, machine)?;
            }
            machine.raise_deferred_error()?;
        }

        for rule in &self.temporal_rules {
            machine.apply_once(rule)?;
        }
        machine.finish_step(result)
    }
}

impl LocalStep for SemiNaive {
    fn step(&mut self, node: NodeId, input: &BTreeSet<Fact>) -> Result<StepResult, EvalError> {
        let input: Vec<FactId> = input.iter().map(|fact| self.facts_mut().intern(fact)).collect();
        let InternedStepResult { derived, next, sent } = self.step_interned(node, &input)?;

        let to_fact = |id: FactId| self.facts().get(id).clone();
        let to_message = |(node, id)| LocatedFact { node, fact: to_fact(id) };
        Ok(StepResult {
            derived: derived.into_iter().map(to_fact).collect(),
            next: next.into_iter().map(to_fact).collect(),
            sent: sent.into_iter().map(to_message).collect(),
        })
    }
}

fn compile_temporal_rules(program: &Program, facts: &mut StepFacts) -> Vec<PlannedRule> {
    // These rules are applied after the fixpoint, when no relation grows any more.
    let is_recursive = |_| false;
    let rules = RuleId::enumerate(&program.rules);
    rules
        .filter(|(_, rule)| rule.kind != RuleKind::Deductive)
        .filter_map(|(id, rule)| PlannedRule::new(program, id, rule, is_recursive, facts))
        .collect()
}

/// Compiles the deductive rules, and groups them by stratum and component.
fn compile_strata(program: &Program, facts: &mut StepFacts) -> Vec<Vec<Component>> {
    let component_of = deductive_components(program, &program.rules);
    let mut rules_by_component = vec![Vec::new(); program.relations.len()];
    for (id, rule) in RuleId::enumerate(&program.rules) {
        if rule.kind == RuleKind::Deductive {
            let component = component_of[rule.head.relation];
            rules_by_component[component].push((id, rule));
        }
    }

    let mut can_vary = static_views::varying_sources(program);
    let mut strata: Vec<Vec<Component>> = Vec::new();
    for (component, rules) in rules_by_component.into_iter().enumerate() {
        let Some((_, first_rule)) = rules.first() else { continue };
        let stratum = program.strata[first_rule.head.relation];
        if strata.len() <= stratum {
            strata.resize_with(stratum + 1, Vec::new);
        }

        let static_view = StaticView::new(&rules, &mut can_vary);
        let is_recursive = |relation: RelationId| component_of[relation] == component;
        let planned_rules = rules
            .into_iter()
            .filter_map(|(id, rule)| PlannedRule::new(program, id, rule, is_recursive, facts))
            .collect();
        strata[stratum].push(Component::new(program, planned_rules, static_view));
    }
    strata
}

/// The deductive rules of one component.
#[derive(Debug, Clone)]
struct Component {
    rules: Vec<PlannedRule>,
    /// For each rule and each of its positive atoms, how many facts it has read in this step.
    read_counts: Vec<Vec<u32>>,
    /// Whether a relation of the component has a lattice column (see [`cells`]).
    has_lattice: bool,
    is_recursive: bool,
    /// Present if the component reads only static facts.
    static_view: Option<Box<StaticView>>,
}

impl Component {
    fn new(program: &Program, rules: Vec<PlannedRule>, static_view: Option<StaticView>) -> Self {
        let read_counts = rules.iter().map(|rule| vec![0; rule.positive.len()]).collect();
        let has_lattice =
            rules.iter().any(|rule| program.relation(rule.head.relation).lattice.is_some());
        let is_recursive = rules.iter().any(|rule| !rule.recursive_atoms.is_empty());
        Component {
            rules,
            read_counts,
            has_lattice,
            is_recursive,
            static_view: static_view.map(Box::new),
        }
    }

    /// Like [`Self::evaluate`], but evaluates a static view only once for each node.
    fn evaluate_or_repeat(
        &mut self,
        node: NodeId,
        machine: &mut StepMachine,
    ) -> Result<(), EvalError> {
        if let Some(derived) = self.static_view.as_mut().and_then(|it| it.look_up(node, machine)) {
            return machine.assume(derived.iter());
        }

        self.evaluate(machine)?;
        if let Some(view) = &mut self.static_view
            && machine.deferred_error.is_none()
        {
            view.store(node, machine);
        }
        Ok(())
    }

    /// Derives all facts of the component, with only the final values in lattice columns.
    fn evaluate(&mut self, machine: &mut StepMachine) -> Result<(), EvalError> {
        // The machine only records runtime errors, and `step_into` raises them after the stratum.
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

    fn iterate_to_fixpoint(&mut self, machine: &mut StepMachine) -> Result<(), EvalError> {
        if !self.is_recursive {
            return self.rules.iter().try_for_each(|rule| machine.apply_once(rule));
        }

        for (rule, read_counts) in self.rules.iter().zip(&mut self.read_counts) {
            machine.apply_to_all_facts(rule)?;
            machine.update_read_counts(read_counts);
        }

        let mut is_fixpoint = false;
        while !is_fixpoint {
            is_fixpoint = true;
            for (rule, read_counts) in self.rules.iter().zip(&mut self.read_counts) {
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
