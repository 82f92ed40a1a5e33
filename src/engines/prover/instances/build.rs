//! Turns nodes and input facts into a program, and checks that this is a valid instance.

use super::{GeneratedInstance, InputFact, InstanceGenerator, roles_of};
use crate::translate::{SerialNodes, faulty_nodes, split_into_roles};
use dedalus::program::anywhere::ambiguous_locations;
use dedalus::program::{
    Delivery, InitialFact, LocatedFact, NodeId, Program, Rule, Value, When, WrittenFact,
};
use semantics::assumptions::is_excluded;
use semantics::facts_with_body;
use std::collections::BTreeSet;

impl InstanceGenerator {
    /// Returns the instance with these nodes and inputs, if it satisfies the assumptions.
    pub(super) fn build(
        &self,
        nodes: &BTreeSet<Value>,
        inputs: BTreeSet<InputFact>,
    ) -> Option<GeneratedInstance> {
        if self.assumed.iter().any(|assumed| !assumed.violations(nodes, &inputs).is_empty()) {
            return None;
        }
        let program = self.program_with(nodes, &inputs)?;
        let may_differ: &[&str] = &[];
        // An observer may leave out the location only of facts that all nodes have.
        let has_ambiguous_atom = !ambiguous_locations(&program, may_differ).is_empty();
        if has_ambiguous_atom || !self.keeps_roles(&program) || is_excluded(&program) {
            return None;
        }
        Some(GeneratedInstance { inputs, program })
    }

    /// Whether an instance has all roles of the program, with the same fixed nodes in each. A node
    /// is *fixed* if every instance must have it, for example because a rule names it. Roles that
    /// share a size must be equally large.
    fn keeps_roles(&self, instance: &Program) -> bool {
        let roles = roles_of(instance);
        let have_same_fixed_nodes = roles
            .iter()
            .zip(&self.roles)
            .all(|(new, old)| &new.members & &self.fixed_nodes == &old.members & &self.fixed_nodes);
        let is_expected = |node: &Value| {
            self.fixed_nodes.contains(node) || roles.iter().any(|role| role.members.contains(node))
        };
        let mut sizes = instance.premises.sizes.iter();
        roles.len() == self.roles.len()
            && sizes.all(|size| size.in_instance(instance).is_some())
            && have_same_fixed_nodes
            && (roles.is_empty() || instance.nodes.iter().all(is_expected))
    }

    /// Returns the program with these nodes and inputs, without checking its assumptions. Returns
    /// `None` if a node is missing, a value does not fit its column, or the body of a fact fails.
    pub(super) fn program_with(
        &self,
        nodes: &BTreeSet<Value>,
        inputs: &BTreeSet<InputFact>,
    ) -> Option<Program> {
        if nodes.is_empty() || !self.fixed_nodes.is_subset(nodes) {
            return None;
        }
        let mut program = Program {
            nodes: nodes.iter().copied().collect(),
            facts: Vec::new(),
            delivery: Delivery { drift: None, ..self.program.delivery.clone() },
            ..self.program.clone()
        };

        for input in inputs.iter().filter(|input| self.program.is_free_input(input.fact.relation)) {
            program.facts.push(initial_fact(&program, input)?);
        }
        set_limits(&mut program);
        program.facts.extend(written_facts(&program)?);
        // The bodies can read the written facts.
        program.facts.extend(computed_facts(&program)?);

        let serial = self.serial_nodes(&program);
        program.delivery.serial = nodes.iter().map(|node| serial.contains(node)).collect();
        program.faults.nodes = self.faulty_nodes(&program);

        program.facts.sort();
        program.facts.dedup_by(|a, b| (a.node, a.when, &a.fact) == (b.node, b.when, &b.fact));
        Some(program)
    }

    /// Returns the nodes of an instance that can have faults, as proofs generalize `--faulty`.
    fn faulty_nodes(&self, instance: &Program) -> Option<Vec<NodeId>> {
        let original: Vec<_> =
            self.roles.iter().map(|role| (role.relation, role.members.clone())).collect();
        let (roles, mut faulty) = split_into_roles(&faulty_nodes(&self.program)?, &original);
        for role in roles_of(instance).into_iter().filter(|role| roles.contains(&role.relation)) {
            faulty.extend(role.members);
        }
        Some(instance.node_ids().filter(|&id| faulty.contains(&instance.node_value(id))).collect())
    }

    /// Returns the nodes of an instance that receive one message at a time, as proofs generalize
    /// `serial`.
    fn serial_nodes(&self, instance: &Program) -> BTreeSet<Value> {
        let SerialNodes::Some { roles, nodes } = &self.serial else {
            return instance.nodes.iter().copied().collect();
        };
        let mut serial = BTreeSet::from_iter(nodes.iter().copied());
        for role in roles_of(instance).into_iter().filter(|role| roles.contains(&role.relation)) {
            serial.extend(role.members);
        }
        serial
    }
}

/// Returns an input as a fact of the program, unless its node is missing or the value in its
/// lattice column is not a normalized value of that lattice.
fn initial_fact(program: &Program, input: &InputFact) -> Option<InitialFact> {
    let relation = program.relation(input.fact.relation);
    if let Some(lattice) = &relation.lattice
        && let Some(&value) = input.fact.values.last()
        && lattice.normalize(value) != Ok(Some(value))
    {
        return None;
    }
    let node = program.node_of(input.node)?;
    Some(InitialFact { node, when: input.when, fact: input.fact.clone(), span: relation.span })
}

/// Gives each rule with `may n` the size of the role as its limit.
fn set_limits(program: &mut Program) {
    for size in &program.premises.sizes {
        let Some(Ok(limit)) = size.in_instance(program).map(u32::try_from) else { continue };
        for &index in &size.limits {
            program.environment.inputs[index].limit = Some(limit);
        }
    }
}

/// Returns the written facts that belong to every instance. One without a location holds at each
/// node. Returns `None` if one has no value with these sizes of roles.
fn written_facts(program: &Program) -> Option<Vec<InitialFact>> {
    let mut facts = Vec::new();
    for written in &program.premises.facts {
        let WrittenFact { when, span, .. } = *written;
        if let Some(rule) = &written.rule {
            facts.extend(derived_by(program, rule, when)?);
            continue;
        }
        for node in program.node_ids() {
            if written.node.is_none_or(|location| location == program.node_value(node)) {
                facts.push(InitialFact { node, when, fact: written.fact.clone(), span });
            }
        }
    }
    Some(facts)
}

/// Evaluates the facts that have a body, such as `term(#R, 0)@1 :- replica(R);`.
fn computed_facts(program: &Program) -> Option<Vec<InitialFact>> {
    let mut facts = Vec::new();
    for rule in &program.premises.initial {
        let is_static = program.relation(rule.head.relation).normalised;
        let when = if is_static { When::Always } else { When::Step(1) };
        facts.extend(derived_by(program, &facts_with_body::at_one_node(rule), when)?);
    }
    Some(facts)
}

fn derived_by(program: &Program, rule: &Rule, when: When) -> Option<Vec<InitialFact>> {
    let place = |LocatedFact { node, fact }| InitialFact { node, when, fact, span: rule.span };
    Some(facts_with_body::evaluate(program, rule).ok()?.into_iter().map(place).collect())
}
