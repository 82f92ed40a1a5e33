//! Compiles a program to an acyclic graph of operators on sets.
//!
//! The *extent* of a relation is the set of its facts in a step. For
//! `p(X) :- q(X), notin r(X); p(X)@next :- p(X);`, the graph is:
//!
//! ```text
//! extent of q = union(static q, carried q, arriving q), and likewise for r
//! first rule  = rules(extent of q, extent of r)
//! extent of p = union(static p, carried p, arriving p, first rule)
//! next p      = union(extent of p)
//! ```
//!
//! Mutually recursive rules make up one operator, and so do the rules of a lattice relation.

use crate::eval::plan::{PlannedRule, RuleLocation};
use crate::eval::seminaive::machine::StepMachine;
use crate::eval::seminaive::{Component, deductive_components};
use crate::eval::store::step::StepFacts;
use dedalus::program::{Program, RelationId, RuleId, RuleKind};
use itertools::Itertools as _;
use semantics::budget::Budget;
use std::collections::BTreeMap;

dedalus::define_id! {
    /// The position of an operator in its graph. Its arguments come before it.
    pub struct OperatorId;
}

/// The [phase](Operator::phase) in which the input is merged.
const INPUT_PHASE: usize = 0;

/// The phase of the `@next` and `@async` rules.
const TEMPORAL_PHASE: usize = usize::MAX;

/// The parts into which the input of a step is divided, because they change at different rates.
#[derive(Debug, Clone, Copy)]
pub(super) enum Input {
    Static,
    Carried,
    Arriving,
}

impl Input {
    const ALL: [Input; 3] = [Input::Static, Input::Carried, Input::Arriving];

    /// Returns the operator for this part of the input of a relation. A graph starts with these.
    #[inline]
    pub(super) fn of(self, relation: RelationId) -> OperatorId {
        OperatorId(Input::ALL.len() as u32 * relation.0 + self as u32)
    }

    pub(super) fn all_of(relation: RelationId) -> [OperatorId; 3] {
        Input::ALL.map(|input| input.of(relation))
    }
}

/// A function from the sets of some earlier operators to a set.
#[derive(Debug)]
pub(super) struct Operator {
    pub operation: Operation,
    pub arguments: Box<[OperatorId]>,
    /// A runtime error hides those of later phases. The input comes first, then each stratum, and
    /// then the temporal rules.
    pub phase: usize,
    /// Whether its value is the extent of a relation.
    pub is_extent: bool,
}

#[derive(Debug)]
pub(super) enum Operation {
    /// The caller assigns its value.
    Input,
    /// The union of sets of facts. With `merges`, the values of each lattice cell are joined.
    Union { merges: bool },
    /// The same for sets of messages.
    UnionOfMessages { merges: bool },
    /// The facts of its argument that belong to this relation.
    Select(RelationId),
    /// What some rules derive, keep or send. The arguments are the extents of
    /// [`Component::reads`], followed by sets of facts that the heads have at the start.
    Rules {
        component: Box<Component>,
        /// The result is empty unless this many of the first arguments have facts.
        required: usize,
        /// It is empty at other nodes, too.
        location: RuleLocation,
    },
}

/// The operators of a program, in the order of evaluation.
#[derive(Debug, Default)]
pub(super) struct Graph {
    pub operators: Vec<Operator>,
    /// For each operator, those that have it as an argument.
    pub readers: Vec<Vec<OperatorId>>,
    /// For each relation, the operator of its extent.
    pub extents: Vec<OperatorId>,
    /// The relations that `@next` rules derive, sorted.
    pub carried_relations: Vec<RelationId>,
    /// For each of these, the operator of the facts that the node keeps.
    pub next: Vec<OperatorId>,
    /// The operator of all messages that the node sends.
    pub sent: OperatorId,
}

/// Returns the graph of a program's operational rules, and a machine that can apply them.
pub(super) fn compile(program: &Program, budget: Budget) -> (Graph, StepMachine) {
    let component_of = deductive_components(program, &program.rules);
    let mut facts = StepFacts::new(program.relations.iter().map(|relation| relation.arity));

    // The keys are the stratum and the component, so this is in the order of evaluation.
    let mut deductive: BTreeMap<(usize, usize), Vec<PlannedRule>> = BTreeMap::new();
    let mut temporal = Vec::new();
    for (id, rule) in RuleId::enumerate(&program.rules) {
        let head = rule.head.relation;
        let is_deductive = rule.kind == RuleKind::Deductive;
        let is_recursive =
            |read: RelationId| is_deductive && component_of[read] == component_of[head];
        let Some(planned) = PlannedRule::new(program, id, rule, is_recursive, &mut facts) else {
            continue;
        };
        if is_deductive {
            deductive.entry((program.strata[head], component_of[head])).or_default().push(planned);
        } else {
            temporal.push(planned);
        }
    }

    let mut machine = StepMachine::new(program, facts, budget);
    for rule in deductive.values().flatten().chain(&temporal) {
        machine.reserve_for(rule);
    }

    let mut builder = Builder { program, graph: Graph::default(), phase: INPUT_PHASE };
    builder.add_inputs(deductive.values().flatten());
    for ((stratum, _), rules) in deductive {
        builder.phase = INPUT_PHASE + 1 + stratum;
        builder.add_component(rules);
    }
    builder.phase = TEMPORAL_PHASE;
    builder.add_temporal_rules(temporal);
    (builder.graph, machine)
}

struct Builder<'p> {
    program: &'p Program,
    graph: Graph,
    /// The phase of the operators that are being added.
    phase: usize,
}

impl Builder<'_> {
    fn add(&mut self, operation: Operation, arguments: Vec<OperatorId>) -> OperatorId {
        let Graph { operators, readers, .. } = &mut self.graph;
        let id = OperatorId::new(operators.len());
        for &argument in &arguments {
            readers[argument].push(id);
        }
        let arguments = arguments.into();
        operators.push(Operator { operation, arguments, phase: self.phase, is_extent: false });
        readers.push(Vec::new());
        id
    }

    fn set_extent(&mut self, relation: RelationId, operator: OperatorId) {
        self.graph.extents[relation] = operator;
        self.graph.operators[operator].is_extent = true;
    }

    /// Adds the inputs, and the extents of the relations that none of the `deductive` rules derive.
    fn add_inputs<'r>(&mut self, deductive: impl Iterator<Item = &'r PlannedRule>) {
        let count = self.program.relations.len();
        for _ in 0..Input::ALL.len() * count {
            self.add(Operation::Input, Vec::new());
        }

        let mut is_derived = vec![false; count];
        for rule in deductive {
            is_derived[rule.head.relation] = true;
        }
        self.graph.extents = vec![OperatorId::default(); count];
        for relation in RelationId::range(count).filter(|&relation| !is_derived[relation]) {
            let extent = self.add_union(relation, Input::all_of(relation).into());
            self.set_extent(relation, extent);
        }
    }

    /// Adds the union of some sets of facts of one relation.
    fn add_union(&mut self, relation: RelationId, parts: Vec<OperatorId>) -> OperatorId {
        self.add(Operation::Union { merges: self.program.merges(relation) }, parts)
    }

    /// Adds the extents of the relations that the deductive rules of one component derive.
    fn add_component(&mut self, rules: Vec<PlannedRule>) {
        let component = Component::new(self.program, rules);
        if component.needs_fixpoint() {
            return self.add_fixpoint(component);
        }

        // No rule reads what another derives, so each can be skipped and memoized by itself.
        let mut parts: BTreeMap<RelationId, Vec<OperatorId>> = BTreeMap::new();
        for rule in component.rules {
            let head = rule.head.relation;
            let derived = self.add_rule(rule);
            parts.entry(head).or_insert_with(|| Input::all_of(head).into()).push(derived);
        }
        for (head, parts) in parts {
            let extent = self.add_union(head, parts);
            self.set_extent(head, extent);
        }
    }

    fn add_fixpoint(&mut self, component: Component) {
        let heads = component.heads.clone();
        let mut arguments = self.extents_of(&component.reads);
        arguments.extend(heads.iter().flat_map(|&head| Input::all_of(head)));
        let component = Box::new(component);
        let operation = Operation::Rules { component, required: 0, location: RuleLocation::Any };
        let derived = self.add(operation, arguments);

        if let [head] = heads[..] {
            return self.set_extent(head, derived);
        }
        for head in heads {
            let extent = self.add(Operation::Select(head), vec![derived]);
            self.set_extent(head, extent);
        }
    }

    /// Adds a rule that reads only complete relations.
    fn add_rule(&mut self, rule: PlannedRule) -> OperatorId {
        let required = rule.positive.iter().unique().count();
        let location = rule.location;
        let component = Box::new(Component::new(self.program, vec![rule]));
        let arguments = self.extents_of(&component.reads);
        self.add(Operation::Rules { component, required, location }, arguments)
    }

    fn extents_of(&self, relations: &[RelationId]) -> Vec<OperatorId> {
        relations.iter().map(|&relation| self.graph.extents[relation]).collect()
    }

    fn add_temporal_rules(&mut self, rules: Vec<PlannedRule>) {
        let mut kept: BTreeMap<RelationId, Vec<OperatorId>> = BTreeMap::new();
        let mut sent = Vec::new();
        let mut sends_lattice = false;
        for rule in rules {
            let head = rule.head.relation;
            if rule.kind == RuleKind::Async {
                sends_lattice |= self.program.merges(head);
                sent.push(self.add_rule(rule));
            } else if rule.is_persistence {
                kept.entry(head).or_default().push(self.graph.extents[head]);
            } else {
                kept.entry(head).or_default().push(self.add_rule(rule));
            }
        }

        for (relation, parts) in kept {
            let next = self.add_union(relation, parts);
            self.graph.carried_relations.push(relation);
            self.graph.next.push(next);
        }
        self.graph.sent = self.add(Operation::UnionOfMessages { merges: sends_lattice }, sent);
    }
}
