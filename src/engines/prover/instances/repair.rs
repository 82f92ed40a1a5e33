//! Changes random inputs so that they are likely to satisfy the program's assumptions, since few
//! would do so by chance. This is only a heuristic, whose result [`super::build`] checks.

use super::suggestions::Constraint;
use super::{GeneratedInstance, InputFact, InstanceGenerator};
use dedalus::program::{
    Atom, Fact, Premise, Program, RelationId, Rule, Term, Value, VariableId, When,
};
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use semantics::assumptions::apply_to_inputs;
use std::collections::BTreeSet;

/// Removing an input can cause new violations of `assume never`, so this is repeated a few times.
const MAX_ROUNDS: usize = 4;

impl InstanceGenerator {
    /// Returns an instance with these nodes and with similar inputs, unless the repair fails.
    pub(super) fn repair(
        &self,
        nodes: &BTreeSet<Value>,
        mut inputs: BTreeSet<InputFact>,
        random: &mut ChaCha8Rng,
    ) -> Option<GeneratedInstance> {
        let mut shuffled: Vec<Value> = nodes.iter().copied().collect();
        shuffled.shuffle(random);
        if self.has_roles() {
            self.assign_roles(&shuffled, &mut inputs);
        }
        self.form_rings(&shuffled, &mut inputs);

        let shared = self.shared_relations();
        for input in inputs.clone() {
            if shared.contains(&input.fact.relation) {
                inputs.extend(nodes.iter().map(|&node| input.at_node(node)));
            }
        }
        let mut inputs = self.without_repetitions(inputs);

        for _ in 0..MAX_ROUNDS {
            self.follow_suggestions(nodes, &shared, &mut inputs);
            let violations = self.violations(&self.program_with(nodes, &inputs)?);
            if violations.is_empty() {
                break;
            }
            for violation in violations {
                self.remove_a_cause(&violation, &shared, &mut inputs, random);
            }
        }
        self.build(nodes, inputs)
    }

    /// Removes the facts that break what [`Self::assume`] has added, and restores fixed events.
    fn follow_suggestions(
        &self,
        nodes: &BTreeSet<Value>,
        shared: &BTreeSet<RelationId>,
        inputs: &mut BTreeSet<InputFact>,
    ) {
        // An inclusion may lose its target to an assumption that comes after it.
        for assumed in self.assumed.iter().chain(&self.assumed) {
            for violation in assumed.violations(nodes, inputs) {
                if !inputs.contains(&violation)
                    && matches!(assumed.constraint, Constraint::Fixed(_))
                {
                    inputs.insert(violation);
                } else if shared.contains(&assumed.relation) {
                    inputs.retain(|input| input.fact != violation.fact);
                } else {
                    inputs.remove(&violation);
                }
            }
        }
    }

    fn assumptions(&self) -> impl Iterator<Item = &Premise> {
        self.program.premises.assumptions.iter().map(|(premise, _)| premise)
    }

    /// Gives each node exactly one role, except for the *fixed* nodes that every instance has. A
    /// node keeps its role from the program if the inputs still have that fact, and the others get
    /// the roles in turn.
    fn assign_roles(&self, nodes: &[Value], inputs: &mut BTreeSet<InputFact>) {
        let free_nodes = nodes.iter().filter(|node| !self.fixed_nodes.contains(node));
        for (&node, next_role) in free_nodes.zip(self.roles.iter().cycle()) {
            let original_role = self.roles.iter().find(|role| {
                let membership = Fact::unary(role.relation, node);
                let had_role = self.program.node_of(node).is_some() && role.members.contains(&node);
                had_role && inputs.iter().any(|input| input.fact == membership)
            });
            let role = original_role.unwrap_or(next_role);

            let gives_it_a_role =
                |input: &InputFact| self.is_role_fact(input) && *input.fact.values == [node];
            inputs.retain(|input| !gives_it_a_role(input));
            let fact = Fact::unary(role.relation, node);
            inputs.insert(InputFact { node, when: When::Always, fact });
        }
    }

    /// Replaces the facts of each `assume ring` relation by a cycle through the nodes in this
    /// order.
    fn form_rings(&self, nodes: &[Value], inputs: &mut BTreeSet<InputFact>) {
        for premise in self.assumptions() {
            let Premise::Ring(ring) = *premise else { continue };
            inputs.retain(|input| input.fact.relation != ring);
            for (index, &node) in nodes.iter().enumerate() {
                let successor = nodes[(index + 1) % nodes.len()];
                let fact = Fact::unary(ring, successor);
                inputs.insert(InputFact { node, when: When::Always, fact });
            }
        }
    }

    /// Returns the relations that must have the same facts at all nodes: roles, those that
    /// observers read without naming a node, and those in `assume shared`.
    pub(super) fn shared_relations(&self) -> BTreeSet<RelationId> {
        let mut shared: BTreeSet<RelationId> =
            self.roles.iter().map(|role| role.relation).collect();
        shared.extend(self.program.environment.anywhere.iter().map(|&(relation, _)| relation));
        for premise in self.assumptions() {
            if let Premise::Shared(relation) = premise {
                shared.insert(*relation);
            }
        }
        let suggested = self.assumed.iter().filter(|it| it.constraint == Constraint::Shared);
        shared.extend(suggested.map(|assumed| assumed.relation));
        shared
    }

    /// Keeps only the first fact for each key, and the first step of an `assume once` event.
    fn without_repetitions(&self, inputs: BTreeSet<InputFact>) -> BTreeSet<InputFact> {
        let mut seen_keys = BTreeSet::new();
        let mut seen_events = BTreeSet::new();
        let mut kept = BTreeSet::new();
        'inputs: for input in inputs {
            let Fact { relation, values } = &input.fact;
            for (index, key) in self.program.keys.iter().enumerate() {
                if key.relation == *relation {
                    let key_values: Vec<Value> =
                        key.columns.iter().map(|&column| values[column]).collect();
                    let is_first = seen_keys.insert((index, input.node, input.when, key_values));
                    if !is_first {
                        continue 'inputs;
                    }
                }
            }

            if self.happens_once(*relation) {
                let is_first = seen_events.insert((input.node, input.fact.clone()));
                if !is_first {
                    continue;
                }
            }
            kept.insert(input);
        }
        kept
    }

    fn happens_once(&self, event: RelationId) -> bool {
        self.assumptions().any(|premise| matches!(premise, Premise::Once(once) if *once == event))
    }

    fn violations(&self, instance: &Program) -> Vec<Violation<'_>> {
        let mut violations = Vec::new();
        for premise in self.assumptions() {
            let Premise::Never(rule) = premise else { continue };
            for head in apply_to_inputs(instance, rule).unwrap_or_default() {
                violations.push(Violation { rule, head });
            }
        }
        violations
    }

    /// Removes the inputs behind a random atom of a violation, unless an earlier removal has
    /// already resolved it.
    fn remove_a_cause(
        &self,
        violation: &Violation<'_>,
        shared: &BTreeSet<RelationId>,
        inputs: &mut BTreeSet<InputFact>,
        random: &mut ChaCha8Rng,
    ) {
        let reads_input = |atom: &&Atom| self.input_relation(atom.relation).is_some();
        let atoms: Vec<&Atom> = violation.rule.positive.iter().filter(reads_input).collect();
        let Some(chosen) = atoms.choose(random) else { return };

        let has_cause =
            |atom: &&Atom| inputs.iter().any(|input| violation.reads(atom, input, shared));
        if atoms.iter().all(has_cause) {
            inputs.retain(|input| !violation.reads(chosen, input, shared));
        }
    }
}

/// A match of the body of an `assume never`.
struct Violation<'p> {
    rule: &'p Rule,
    /// The fact that the rule derives, which lists the values of its variables.
    head: Fact,
}

impl Violation<'_> {
    /// Whether an atom of the rule can stand for an input in this match. A `shared` fact counts at
    /// every node, since it must be removed from all of them.
    fn reads(&self, atom: &Atom, input: &InputFact, shared: &BTreeSet<RelationId>) -> bool {
        if input.fact.relation != atom.relation {
            return false;
        }
        let first_compared = if shared.contains(&atom.relation) { 1 } else { 0 };
        let mut columns = atom.terms.iter().zip(input.values()).skip(first_compared);
        columns.all(|(term, value)| match *term {
            Term::Constant(constant) => constant == value,
            Term::Variable(variable) => self.value_of(variable).is_none_or(|bound| bound == value),
            Term::Anonymous => true,
        })
    }

    fn value_of(&self, variable: VariableId) -> Option<Value> {
        let column = self.rule.head.column_with_only(variable)?;
        Some(self.head.values[column])
    }
}
