//! Evaluates local steps with semi-naive evaluation over numbered facts. All searches use this
//! evaluator.
//!
//! Within a stratum, relations that depend on each other form components: the strongly connected
//! parts of the graph of deductive rules. The components are evaluated in topological order. Each
//! rule of a component remembers how much of each extent it has read. If a rule has the recursive
//! atoms a₁, …, aₖ, only joins that read something new are repeated. For each i, aᵢ reads only new
//! facts, the recursive atoms before it read only old facts, and the other atoms read all facts. So
//! no binding occurs twice.
//!
//! Aggregates and negated atoms need complete extents. Stratification guarantees that, because
//! their relations are in lower strata.

mod cells;
mod groups;
mod join;
mod memo;

use super::plan::{Location, Plan, PlannedRule};
use super::store::step::StepFacts;
use super::store::{FactId, FactTable};
use cells::Cells;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId, Rule, RuleId, RuleKind};
use join::Machine;
use petgraph::graph::{DiGraph, NodeIndex};
use search::sorting::InsertAll;
use semantics::budget::Budget;
use semantics::eval::{EvalError, LocalStep, RuntimeError, StepResult};
use std::collections::BTreeSet;

/// The result of a local step, with facts as numbers of a [`FactTable`]. All lists are sorted and
/// without duplicates.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StepIds {
    /// D, the facts that hold in the step.
    pub derived: Vec<FactId>,
    /// The facts that the node keeps for its next step.
    pub next: Vec<FactId>,
    /// The facts that the node sends, with their addressees.
    pub sent: Vec<(NodeId, FactId)>,
}

/// The semi-naive evaluator of one program.
#[derive(Debug, Clone)]
pub struct SemiNaive {
    strata: Vec<Vec<Component>>,
    temporal: Vec<PlannedRule>,
    builtin: Vec<FactId>,
    machine: Machine,
}

/// The deductive rules of one component.
#[derive(Debug, Clone, Default)]
struct Component {
    rules: Vec<PlannedRule>,
    /// For each rule and each of its atoms, how much of the extent the rule has read in this step.
    read: Vec<Vec<u32>>,
    /// Whether a column that the rules derive merges.
    merges: bool,
}

impl SemiNaive {
    /// Compiles the operational rules of a program. Time and space are linear in the program, with
    /// one exception: choosing the join order takes quadratic time for rules with up to 64 atoms.
    pub fn new(program: &Program, budget: Budget) -> Self {
        let mut facts = StepFacts::new(program.relations.iter().map(|relation| relation.arity));
        let component_of = components(program, &program.rules);
        let mut of_component: Vec<Vec<(RuleId, &Rule)>> = vec![Vec::new(); program.relations.len()];
        let mut temporal = Vec::new();
        for (id, rule) in (0..).map(RuleId).zip(&program.rules) {
            if rule.kind == RuleKind::Deductive {
                of_component[component_of[rule.head.relation.0 as usize]].push((id, rule));
            } else {
                temporal.extend(PlannedRule::new(program, id, rule, |_| false, &mut facts));
            }
        }
        let mut strata: Vec<Vec<Component>> = Vec::new();
        for (number, rules) in of_component.into_iter().enumerate() {
            let Some((_, first)) = rules.first() else { continue };
            let stratum = program.strata[first.head.relation.0 as usize];
            let recursive = |relation: RelationId| component_of[relation.0 as usize] == number;
            let mut component = Component::default();
            for (id, rule) in rules {
                component.rules.extend(PlannedRule::new(program, id, rule, recursive, &mut facts));
            }
            component.merges = component
                .rules
                .iter()
                .any(|rule| program.relation(rule.head.relation).lattice.is_some());
            component.read = component.rules.iter().map(|rule| vec![0; rule.atoms.len()]).collect();
            if strata.len() <= stratum {
                strata.resize_with(stratum + 1, Vec::new);
            }
            strata[stratum].push(component);
        }
        let rules =
            || strata.iter().flatten().flat_map(|component| &component.rules).chain(&temporal);
        let registers = rules().map(|rule| rule.registers).max().unwrap_or(0);
        let ops = rules()
            .flat_map(|rule| rule.full.iter().chain(&rule.deltas))
            .map(|plan| plan.ops.len())
            .max();
        let cells = Cells::new(program);
        let mut machine = Machine::new(
            (program.nodes.clone(), cells),
            facts,
            budget,
            registers,
            ops.unwrap_or(0),
        );
        let mut builtin = Vec::new();
        for (relation, _) in
            (0..).map(RelationId).zip(&program.relations).filter(|(_, r)| r.builtin)
        {
            builtin.extend(
                program.nodes.iter().map(|&node| machine.table.intern_row(relation, &[node])),
            );
        }
        SemiNaive { strata, temporal, builtin, machine }
    }

    /// The table with the numbers of the facts.
    pub fn facts(&self) -> &FactTable {
        &self.machine.table
    }

    /// The table with the numbers of the facts, to add further facts.
    pub fn facts_mut(&mut self) -> &mut FactTable {
        &mut self.machine.table
    }

    /// Evaluates a step of `node`. `input` may have any order. See [`LocalStep::step`] for what it
    /// must contain.
    ///
    /// # Errors
    /// See [`EvalError`].
    ///
    /// # Panics
    /// Panics if a number is not from [`Self::facts`].
    pub fn step_ids(&mut self, node: NodeId, input: &[FactId]) -> Result<StepIds, EvalError> {
        let mut outcome = StepIds::default();
        self.step_into(node, input, &mut outcome)?;
        Ok(outcome)
    }

    /// Like [`Self::step_ids`], but overwrites `outcome` and reuses its memory. If all facts have
    /// occurred before, this allocates no memory, except for aggregates.
    ///
    /// # Errors
    /// See [`EvalError`]. After an error, the contents of `outcome` are unspecified.
    ///
    /// # Panics
    /// Panics if a number is not from [`Self::facts`].
    pub fn step_into(
        &mut self,
        node: NodeId,
        input: &[FactId],
        outcome: &mut StepIds,
    ) -> Result<(), EvalError> {
        let machine = &mut self.machine;
        machine.begin(node, input.iter().chain(&self.builtin))?;
        for stratum in &mut self.strata {
            for component in stratum {
                component.close(machine)?;
            }
            machine.report_fault()?;
        }
        for rule in &self.temporal {
            machine.evaluate_once(rule)?;
        }
        machine.merge_results();
        machine.report_fault()?;
        machine.finish(outcome);
        Ok(())
    }
}

impl LocalStep for SemiNaive {
    fn step(&mut self, node: NodeId, input: &BTreeSet<Fact>) -> Result<StepResult, EvalError> {
        let table = &mut self.machine.table;
        let input: Vec<FactId> = input.iter().map(|fact| table.intern(fact)).collect();
        let ids = self.step_ids(node, &input)?;
        let fact = |id: &FactId| self.machine.table.get(*id).clone();
        Ok(StepResult {
            derived: ids.derived.iter().map(fact).insert_all(),
            next: ids.next.iter().map(fact).insert_all(),
            sent: ids
                .sent
                .iter()
                .map(|(node, id)| LocatedFact { node: *node, fact: fact(id) })
                .insert_all(),
        })
    }
}

impl Component {
    /// Applies the rules until they derive nothing new.
    fn close(&mut self, machine: &mut Machine) -> Result<(), EvalError> {
        let error = machine.error;
        self.derive(machine)?;
        if self.merges {
            let outdated = machine.cells.take_outdated();
            machine.facts.remove(&outdated);
            if machine.error != error {
                // Only errors with final values count.
                machine.error = error;
                self.rules.iter().try_for_each(|rule| machine.evaluate_once(rule))?;
            }
        }
        Ok(())
    }

    fn derive(&mut self, machine: &mut Machine) -> Result<(), EvalError> {
        for (rule, read) in self.rules.iter().zip(&mut self.read) {
            machine.evaluate_once(rule)?;
            for (read, &(_, all)) in read.iter_mut().zip(&machine.marks) {
                *read = all;
            }
        }
        loop {
            let mut grown = false;
            for (rule, read) in self.rules.iter().zip(&mut self.read) {
                grown |= machine.evaluate_new(rule, read)?;
            }
            if !grown {
                return Ok(());
            }
        }
    }
}

impl Machine {
    fn begin<'a>(
        &mut self,
        node: NodeId,
        input: impl Iterator<Item = &'a FactId>,
    ) -> Result<(), EvalError> {
        self.node = node;
        self.error = None;
        self.next.clear();
        self.sent.clear();
        self.facts.begin();
        self.cells.clear();
        for &id in input {
            let error = |error| EvalError::RuntimeError { rule: RuleId(0), error };
            self.insert(id).map_err(error)?;
        }
        self.facts.remove(&self.cells.take_outdated());
        self.check_size()
    }

    /// Joins the values of each cell that the node keeps, and of each cell that it sends to one
    /// addressee.
    fn merge_results(&mut self) {
        let of = |id: &FactId| self.cells.lattice(self.table.get(*id).relation).is_some();
        if !self.next.sorted().iter().any(of) && !self.sent.sorted().iter().any(|(_, id)| of(id)) {
            return;
        }
        let mut error = None;
        let next: Vec<FactId> = self.next.sorted().to_vec();
        let next = self.merged(next, &mut error);
        self.next.clear();
        self.next.extend(&next);
        let sent = self.sent.sorted().to_vec();
        self.sent.clear();
        for group in sent.chunk_by(|a, b| a.0 == b.0) {
            let facts = self.merged(group.iter().map(|(_, id)| *id).collect(), &mut error);
            let facts: Vec<(NodeId, FactId)> =
                facts.into_iter().map(|id| (group[0].0, id)).collect();
            self.sent.extend(&facts);
        }
        if let Some(error) = error {
            self.note(RuleId(0), error);
        }
    }

    fn merged(&mut self, facts: Vec<FactId>, error: &mut Option<RuntimeError>) -> Vec<FactId> {
        self.cells.clear();
        let mut all: Vec<FactId> = Vec::with_capacity(facts.len());
        for id in facts {
            match self.cells.merge(&mut self.table, id) {
                Ok(id) => all.extend(id),
                Err(found) => *error = Some(found),
            }
        }
        let outdated = self.cells.take_outdated();
        all.retain(|id| !outdated.contains(id));
        all
    }

    fn report_fault(&self) -> Result<(), EvalError> {
        self.error.map_or(Ok(()), |(rule, error)| Err(EvalError::RuntimeError { rule, error }))
    }

    /// Evaluates a rule on all facts derived so far, starting with the smallest extent. Stores in
    /// `marks` how much the rule has read.
    fn evaluate_once(&mut self, rule: &PlannedRule) -> Result<(), EvalError> {
        self.marks.clear();
        self.marks
            .extend(rule.atoms.iter().map(|&relation| (0, self.facts.extent(relation).size())));
        let fires = !matches!(rule.location, Location::Only(node) if node != Some(self.node));
        if !fires || self.marks.iter().any(|&(_, all)| all == 0) {
            return Ok(());
        }
        if rule.copies {
            self.persist(rule.atoms[0]);
            return Ok(());
        }
        // Known columns of the first atom reduce the number of facts to read. The factor 8 for each
        // column is an estimate.
        let size = |start: usize| -> u32 {
            let known = rule.full[start].starting_columns();
            self.marks.get(start).map_or(0, |&(_, all)| all >> (3 * known).min(31))
        };
        let start = (0..rule.full.len()).min_by_key(|&start| size(start)).unwrap_or(0);
        self.run(rule, &rule.full[start], None)
    }

    /// Evaluates a rule on the facts that its recursive atoms have not read yet. Returns whether
    /// there were any.
    fn evaluate_new(&mut self, rule: &PlannedRule, read: &mut [u32]) -> Result<bool, EvalError> {
        let new = |&atom: &usize| self.facts.extent(rule.atoms[atom]).size() > read[atom];
        if !rule.recursive.iter().any(new) {
            return Ok(false);
        }
        if rule.deltas.is_empty() {
            self.evaluate_once(rule)?;
        } else {
            self.marks.clear();
            self.marks.extend(
                rule.atoms
                    .iter()
                    .zip(&*read)
                    .map(|(&r, &read)| (read, self.facts.extent(r).size())),
            );
            let fires = !matches!(rule.location, Location::Only(node) if node != Some(self.node));
            if fires && self.marks.iter().all(|&(_, all)| all > 0) {
                for (plan, &atom) in rule.deltas.iter().zip(&rule.recursive) {
                    if self.marks[atom].0 < self.marks[atom].1 {
                        self.run(rule, plan, Some(atom))?;
                    }
                }
            }
        }
        for (read, &(_, all)) in read.iter_mut().zip(&self.marks) {
            *read = all;
        }
        Ok(true)
    }

    fn finish(&mut self, outcome: &mut StepIds) {
        outcome.derived.clear();
        outcome.derived.extend_from_slice(self.facts.all());
        outcome.derived.sort_unstable();
        outcome.next.clear();
        outcome.next.extend_from_slice(self.next.sorted());
        outcome.sent.clear();
        outcome.sent.extend_from_slice(self.sent.sorted());
    }
}

impl Plan {
    /// The number of columns of the first atom that are known before it is read.
    fn starting_columns(&self) -> usize {
        self.ops.iter().find_map(|(op, _)| op.known_columns()).unwrap_or(0)
    }
}

/// Returns the component of each relation. A component depends only on itself and on components
/// with lower numbers.
pub fn components(program: &Program, rules: &[Rule]) -> Vec<usize> {
    let mut graph: DiGraph<(), ()> = DiGraph::new();
    let nodes: Vec<NodeIndex> = program.relations.iter().map(|_| graph.add_node(())).collect();
    for rule in rules.iter().filter(|rule| rule.kind == RuleKind::Deductive) {
        let head = nodes[rule.head.relation.0 as usize];
        let body = rule
            .positive
            .iter()
            .map(|a| a.relation)
            .chain(rule.negative.iter().map(|a| a.relation));
        for relation in body {
            graph.add_edge(head, nodes[relation.0 as usize], ());
        }
    }
    // Kosaraju's algorithm does not use recursion. It returns a component after those that it
    // depends on.
    let mut component_of = vec![0; program.relations.len()];
    for (number, component) in petgraph::algo::kosaraju_scc(&graph).into_iter().enumerate() {
        for node in component {
            component_of[node.index()] = number;
        }
    }
    component_of
}
