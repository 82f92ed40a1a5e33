//! Turns nodes and input facts into a program, and checks that this is a valid instance.

use super::{GeneratedInstance, InputFact, InstanceGenerator, roles_of};
use crate::translate::{faulty_nodes, split_into_roles};
use dedalus::program::resolve::ambiguous_locations;
use dedalus::program::{Delivery, Fact, InitialFact, NodeId, Program, Value, When};
use semantics::assumptions::{apply_to_inputs, is_excluded};
use std::collections::BTreeSet;

impl InstanceGenerator {
    /// Returns the instance with these nodes and inputs, if it satisfies the assumptions.
    pub(super) fn build(
        &self,
        nodes: &BTreeSet<Value>,
        inputs: BTreeSet<InputFact>,
    ) -> Option<GeneratedInstance> {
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
    /// is *fixed* if every instance must have it, for example because a rule names it.
    fn keeps_roles(&self, instance: &Program) -> bool {
        let roles = roles_of(instance);
        let have_same_fixed_nodes = roles
            .iter()
            .zip(&self.roles)
            .all(|(new, old)| &new.members & &self.fixed_nodes == &old.members & &self.fixed_nodes);
        let is_expected = |node: &Value| {
            self.fixed_nodes.contains(node) || roles.iter().any(|role| role.members.contains(node))
        };
        roles.len() == self.roles.len()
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
        program.facts.extend(written_facts(&program));
        let computed = computed_facts(&program)?;

        let serial = self.serial_nodes(&program);
        program.delivery.serial = nodes.iter().map(|node| serial.contains(node)).collect();
        program.faults.nodes = self.faulty_nodes(&program);
        program.facts.extend(computed);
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

    /// Returns the nodes of an instance that receive one message at a time. These are the serial
    /// nodes of the original program. If all its nodes are serial, or all members of a role, then
    /// so are the new nodes or members.
    fn serial_nodes(&self, instance: &Program) -> BTreeSet<Value> {
        let original = &self.program;
        let all_are_serial =
            !original.nodes.is_empty() && original.node_ids().all(|id| original.is_serial(id));
        let is_serial = |node: &Value| match original.node_of(*node) {
            Some(id) => original.is_serial(id),
            None => all_are_serial,
        };

        let mut serial: BTreeSet<Value> =
            instance.nodes.iter().copied().filter(is_serial).collect();
        for (new, old) in roles_of(instance).into_iter().zip(&self.roles) {
            if old.members.iter().all(is_serial) {
                serial.extend(new.members);
            }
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

/// Returns the written facts that belong to every instance. One without a location holds at each
/// node.
fn written_facts(program: &Program) -> Vec<InitialFact> {
    let mut facts = Vec::new();
    for written in &program.premises.facts {
        for node in program.node_ids() {
            if written.node.is_none_or(|location| location == program.node_value(node)) {
                let fact = written.fact.clone();
                facts.push(InitialFact { node, when: written.when, fact, span: written.span });
            }
        }
    }
    facts
}

/// Evaluates the facts that have a body, such as `term(#R, 0)@1 :- replica(R);`.
fn computed_facts(program: &Program) -> Option<Vec<InitialFact>> {
    let mut facts = Vec::new();
    for rule in &program.premises.initial {
        for Fact { relation, values } in apply_to_inputs(program, rule).ok()? {
            let node = program.node_of(values[0])?;
            let fact = Fact { relation, values: values[1..].into() };
            let when =
                if program.relation(relation).normalised { When::Always } else { When::Step(1) };
            facts.push(InitialFact { node, when, fact, span: rule.span });
        }
    }
    Some(facts)
}
