//! Translates assumptions and lemmas.
//!
//! Besides the `assume` declarations, three kinds of assumptions are read from the program's own
//! instance: its roles, which nodes are `serial`, and which constants are not nodes. A proof lists
//! those that it uses, so it claims nothing about instances that differ in them.
//!
//! Which nodes exist is read from the declarations and the protocol alone, so that one goal cannot
//! narrow the networks for which another is proved.
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "the instance only suggests assumptions"
)]

use super::body::{ClauseBuilder, Viewpoint};
use super::rules::{
    ClauseAtom, ClauseBody, ClauseLiteral, ProofAssumption, Statement, TimeDomain, predicate_of,
    with_location,
};
use super::sorts::NODES;
use super::untranslated::{TranslationError, UntranslatedItem};
use super::{Translator, translate_items};
use dedalus::program::{Feature, Premise, Program, RelationId, Rule, Value};
use semantics::assumptions::why_not_shared;
use smt::terms::SmtTerm;
use std::collections::BTreeSet;

/// Returns each role, such as `acceptor` in `nodes acceptor[3]`, with its nodes.
///
/// An instance can replace the facts of these relations. The result is empty unless they still
/// describe disjoint, nonempty sets of nodes, on which all nodes agree.
pub fn roles(program: &Program) -> Vec<(RelationId, BTreeSet<Value>)> {
    let mut roles = Vec::new();
    let mut nodes_with_role = BTreeSet::new();
    for &role in &program.premises.roles {
        if program.relation(role).builtin {
            continue;
        }
        let facts = program.facts.iter().filter(|given| given.fact.relation == role);
        let members: BTreeSet<Value> =
            facts.filter_map(|given| given.fact.values.first().copied()).collect();

        let is_valid = program.is_plain_role(role)
            && !members.is_empty()
            && why_not_shared(program, role).is_none()
            && members.iter().all(|&member| program.node_of(member).is_some())
            && members.is_disjoint(&nodes_with_role);
        if !is_valid {
            return Vec::new();
        }
        nodes_with_role.extend(members.iter().copied());
        roles.push((role, members));
    }
    roles
}

/// The nodes of any network that receive one message at a time.
#[derive(Debug)]
pub(crate) enum SerialNodes {
    All,
    /// The members of these roles, and these further nodes.
    Some {
        roles: Vec<RelationId>,
        nodes: Vec<Value>,
    },
}

/// Generalizes from the serial nodes of the instance: if all nodes, or all members of a role, are
/// serial here, then they are so in any network. That does not apply to the members of a role that
/// `serial` names one by one, because it would not hold after `--const`.
pub(crate) fn serial_nodes(program: &Program) -> SerialNodes {
    let serial = program.serial_nodes();
    let serial: BTreeSet<Value> = serial.map(|id| program.node_value(id)).collect();
    let batching_roles = &program.premises.batching_roles;
    let is_everywhere = serial.len() == program.nodes.len() && batching_roles.is_empty();
    // Without roles, a network can have further nodes, of which a connection says nothing.
    let is_only_at_ends = program.connections().is_some_and(|it| it.imply_serial)
        && program.premises.roles.is_empty();
    if !serial.is_empty() && is_everywhere && !is_only_at_ends {
        return SerialNodes::All;
    }

    let mut candidates = roles(program);
    candidates.retain(|(role, _)| !batching_roles.contains(role));
    let (roles, nodes) = split_into_roles(&serial, &candidates);
    SerialNodes::Some { roles, nodes }
}

/// Returns the nodes that can have faults, unless all can.
pub(crate) fn faulty_nodes(program: &Program) -> Option<BTreeSet<Value>> {
    let ids = program.faults.nodes.as_ref()?;
    let faulty: BTreeSet<Value> = ids.iter().map(|&id| program.node_value(id)).collect();
    (faulty.len() < program.nodes.len()).then_some(faulty)
}

/// Returns the nodes that the protocol and its declarations name.
pub(crate) fn named_nodes(program: &Program) -> BTreeSet<Value> {
    let mut named = program.nodes_named_by_protocol();
    for (premise, _) in &program.premises.assumptions {
        if let Premise::Node(node) = premise {
            named.insert(*node);
        }
    }

    // `serial` singles out nodes unless it holds for all of them.
    if let SerialNodes::Some { .. } = serial_nodes(program) {
        named.extend(program.serial_nodes().map(|node| program.node_value(node)));
    }

    // A counterexample is replayed with the same `--faulty`, so the nodes that it names must exist.
    named.extend(faulty_nodes(program).unwrap_or_default());
    named.retain(|&node| program.node_of(node).is_some());
    named
}

/// Returns the roles all of whose members are among `nodes`, and the rest of these nodes.
pub(crate) fn split_into_roles(
    nodes: &BTreeSet<Value>,
    roles: &[(RelationId, BTreeSet<Value>)],
) -> (Vec<RelationId>, Vec<Value>) {
    let mut whole_roles = Vec::new();
    let mut single_nodes: Vec<Value> = nodes.iter().copied().collect();
    for (role, members) in roles {
        if members.is_subset(nodes) {
            whole_roles.push(*role);
            single_nodes.retain(|node| !members.contains(node));
        }
    }
    (whole_roles, single_nodes)
}

/// Returns whether a value is a name such as `replica4`, which a role has if it is large enough.
fn may_be_member(program: &Program, value: Value) -> bool {
    let name = program.show_value(value);
    program.premises.roles.iter().any(|&role| {
        let number = name.strip_prefix(&program.relation(role).name);
        number.is_some_and(|number| number.parse::<usize>().is_ok())
    })
}

/// Returns the literal that a node has a role.
fn has_role(role: RelationId, node: &SmtTerm) -> ClauseLiteral {
    // Any location will do, because all nodes have the same facts of a role, so its location column
    // is dropped later.
    let arguments = vec![node.clone(), node.clone()];
    ClauseLiteral::Positive(ClauseAtom { predicate: predicate_of(role), arguments })
}

impl Translator<'_> {
    /// Adds all assumptions, lemmas and hints (lemmas that only proofs read). The rules must be
    /// translated by now, because some assumptions are about their constants.
    pub(crate) fn add_premises(&mut self) {
        let program = self.program;
        self.assume_declarations();
        self.assume_input_keys();
        self.add_lemmas();
        self.add_hints();

        let roles = roles(program);
        self.assume_roles(&roles);
        self.assume_equal_sizes();
        self.assume_serial();
        self.assume_non_nodes();
        self.assume_declared_network(&roles);
        self.assume_members_with_inputs(&roles);

        if program.has(Feature::Fifo) {
            self.assume(ProofAssumption::Fifo, Statement::Fifo);
        }
        if program.has(Feature::Causal) {
            self.assume(ProofAssumption::Causal, Statement::Causal);
        }
        self.assume_faulty(&roles);
        for (index, rule) in program.environment.inputs.iter().enumerate() {
            let grows = program.premises.sizes.iter().any(|size| size.limits.contains(&index));
            if rule.limit == Some(1) && !grows {
                let offer = predicate_of(rule.offer);
                self.assume(ProofAssumption::InputLimit(index), Statement::OneInput(offer));
            }
        }
    }

    /// Returns the literal that a term is a node of the network.
    pub(crate) fn node_literal(&self, term: &SmtTerm) -> ClauseLiteral {
        ClauseLiteral::Positive(ClauseAtom {
            predicate: self.rules.node,
            arguments: vec![term.clone()],
        })
    }

    fn assume(&mut self, assumption: ProofAssumption, statement: Statement) {
        self.rules.assumptions.push((assumption, statement));
    }

    fn assume_declarations(&mut self) {
        for (index, (premise, span)) in self.program.premises.assumptions.iter().enumerate() {
            // The clauses of a fixed event already say when it happens. Induction treats it as
            // stored, and would find that it has happened before it does.
            if matches!(premise, Premise::Once(event) if !self.program.is_free_input(*event)) {
                continue;
            }
            match self.translate_premise(premise) {
                Ok(statement) => self.assume(ProofAssumption::Declared(index), statement),
                Err(reason) => {
                    let item = UntranslatedItem { span: *span, reason, relation: None };
                    self.rules.untranslated.push(item);
                }
            }
        }
    }

    fn translate_premise(&mut self, premise: &Premise) -> Result<Statement, TranslationError> {
        Ok(match *premise {
            Premise::Never(ref rule) => Statement::Never(self.translate_forbidden_body(rule)?),
            // The clauses of a fixed input may need its location, which then cannot be dropped.
            Premise::Shared(relation) if !self.program.is_free_input(relation) => {
                let here = self.rules.generic_atom(predicate_of(relation), "X_");
                let mut elsewhere = here.clone();
                elsewhere.arguments[0] =
                    self.rules.generic_atom(self.rules.node, "N_").arguments.remove(0);
                let is_node = self.node_literal(elsewhere.location());
                Statement::Never(vec![
                    ClauseLiteral::Positive(here),
                    is_node,
                    ClauseLiteral::Negative(elsewhere),
                ])
            }
            Premise::Shared(relation) => Statement::Shared(predicate_of(relation)),
            Premise::Once(relation) => Statement::Once(predicate_of(relation)),
            Premise::Ring(relation) => {
                self.mark_as_set_of_nodes(relation);
                Statement::Ring(predicate_of(relation))
            }
            Premise::Node(node) => {
                let node = self.constant(node, NODES);
                Statement::Exists(vec![self.node_literal(&node)])
            }
        })
    }

    /// Translates the body of `assume never` or `lemma never`, whose atoms mean "at some time".
    fn translate_forbidden_body(&mut self, rule: &Rule) -> Result<ClauseBody, TranslationError> {
        let mut builder = ClauseBuilder::new(self, rule, TimeDomain::Static, Viewpoint::Observer);
        builder.read_body()?;
        Ok(builder.literals)
    }

    /// Notes that the column after the location contains nodes.
    fn mark_as_set_of_nodes(&mut self, relation: RelationId) {
        self.classes.unify(self.rules.predicates[predicate_of(relation)].classes[1], NODES);
    }

    fn assume_input_keys(&mut self) {
        for (index, key) in self.program.keys.iter().enumerate() {
            if self.program.is_free_input(key.relation) {
                let statement =
                    Statement::Key(predicate_of(key.relation), with_location(&key.columns));
                self.assume(ProofAssumption::Key(index), statement);
            }
        }
    }

    fn add_lemmas(&mut self) {
        for rule in &self.program.observers {
            if self.is_lemma_about_runs(rule) {
                match self.translate_forbidden_body(rule) {
                    Ok(body) => self.rules.lemmas.push((rule.head.relation, body)),
                    Err(reason) => self.leave_out(rule.head.relation, rule.span, reason),
                }
            }
        }
    }

    fn constants_in_node_columns(&self) -> BTreeSet<Value> {
        self.rules
            .constants
            .iter()
            .filter(|constant| self.classes.root(constant.class) == NODES)
            .map(|constant| constant.value)
            .collect()
    }

    fn assume_roles(&mut self, roles: &[(RelationId, BTreeSet<Value>)]) {
        if roles.is_empty() {
            return;
        }
        let mut statements = Vec::new();

        // Each role is shared, has a member, contains only nodes, and is disjoint from the others.
        let member = self.rules.generic_atom(self.rules.node, "N_").arguments.remove(0);
        for (index, &(role, _)) in roles.iter().enumerate() {
            self.mark_as_set_of_nodes(role);
            let is_member = has_role(role, &member);
            statements.push(Statement::Shared(predicate_of(role)));
            statements.push(Statement::Exists(vec![is_member.clone()]));
            statements.push(Statement::Never(vec![is_member.clone(), !self.node_literal(&member)]));
            for &(earlier_role, _) in &roles[..index] {
                let has_both = vec![is_member.clone(), has_role(earlier_role, &member)];
                statements.push(Statement::Never(has_both));
            }
        }

        // The other declared nodes exist, and have no role.
        for value in self.nodes_without_role(roles) {
            let node = self.constant(value, NODES);
            statements.push(Statement::Exists(vec![self.node_literal(&node)]));
            for &(role, _) in roles {
                statements.push(Statement::Never(vec![has_role(role, &node)]));
            }
        }

        for statement in statements {
            self.assume(ProofAssumption::Roles, statement);
        }
    }

    /// Assumes that roles have the same size if they share a constant that the program reads.
    fn assume_equal_sizes(&mut self) {
        for rule in self.program.premises.sizes.iter().flat_map(|size| &size.inequalities) {
            let body = self.translate_forbidden_body(rule);
            let body = body.expect("internal error: a comparison of sizes has no translation");
            self.assume(ProofAssumption::Roles, Statement::Never(body));
        }
    }

    fn nodes_without_role(&self, roles: &[(RelationId, BTreeSet<Value>)]) -> Vec<Value> {
        split_into_roles(&self.program.nodes.iter().copied().collect(), roles).1
    }

    /// Assumes that the members of roles exist, and have their role, if they have a fixed input of
    /// the protocol.
    fn assume_members_with_inputs(&mut self, roles: &[(RelationId, BTreeSet<Value>)]) {
        let premises = &self.program.premises;
        let fixed =
            premises.facts.iter().filter(|given| premises.fixed.contains(&given.fact.relation));
        let is_protocol = self.program.protocol_relations();
        let fixed = fixed.filter(|given| is_protocol[given.fact.relation]);
        let named: BTreeSet<Value> = fixed.filter_map(|given| given.node).collect();
        for (role, members) in roles {
            let members = Vec::from_iter(members & &named);
            for &member in &members {
                let node = self.constant(member, NODES);
                let statement = Statement::Exists(vec![has_role(*role, &node)]);
                self.assume(ProofAssumption::Nodes(members.clone()), statement);
            }
        }
    }

    /// With roles, assumes that each node has one or is declared by name. Without roles, assumes
    /// that the nodes exist which the protocol names.
    fn assume_declared_network(&mut self, roles: &[(RelationId, BTreeSet<Value>)]) {
        if roles.is_empty() {
            let named = named_nodes(self.program);
            for &value in &named {
                let node = self.constant(value, NODES);
                let statement = Statement::Exists(vec![self.node_literal(&node)]);
                self.assume(ProofAssumption::Nodes(named.iter().copied().collect()), statement);
            }
            return;
        }

        let node = self.rules.generic_atom(self.rules.node, "N_").arguments.remove(0);
        let mut is_outsider = vec![self.node_literal(&node)];
        is_outsider.extend(roles.iter().map(|&(role, _)| !has_role(role, &node)));
        for value in self.nodes_without_role(roles) {
            is_outsider
                .push(!ClauseLiteral::Test(self.constant(value, NODES).equals(node.clone())));
        }
        self.assume(ProofAssumption::NoOtherNodes, Statement::Never(is_outsider));
    }

    fn assume_serial(&mut self) {
        let (serial_roles, single_nodes) = match serial_nodes(self.program) {
            SerialNodes::Some { roles, nodes } if roles.is_empty() && nodes.is_empty() => return,
            SerialNodes::Some { roles, nodes } => (roles, nodes),
            SerialNodes::All => {
                // Empty lists stand for all nodes.
                self.assume(ProofAssumption::Serial(Vec::new(), Vec::new()), Statement::AllSerial);
                return;
            }
        };

        let predicates = serial_roles.iter().copied().map(predicate_of).collect();
        let terms = single_nodes.iter().map(|&node| self.constant(node, NODES)).collect();
        let statement = Statement::Serial { roles: predicates, nodes: terms };
        self.assume(ProofAssumption::Serial(serial_roles, single_nodes), statement);
    }

    /// Generalizes from `--faulty`, unless that names all nodes of the instance.
    fn assume_faulty(&mut self, roles: &[(RelationId, BTreeSet<Value>)]) {
        let Some(faulty) = faulty_nodes(self.program) else { return };
        let (faulty_roles, single_nodes) = split_into_roles(&faulty, roles);
        let predicates = faulty_roles.iter().copied().map(predicate_of).collect();
        let terms = single_nodes.iter().map(|&node| self.constant(node, NODES)).collect();
        let statement = Statement::Faulty { roles: predicates, nodes: terms };
        self.assume(ProofAssumption::Faulty(faulty_roles, single_nodes), statement);
    }

    /// Assumes that a constant such as `none` in `leader(none)` is not a node, unless the instance
    /// has such a node, a larger role would, or the protocol runs a rule there or sends to it.
    fn assume_non_nodes(&mut self) {
        let program = self.program;
        if program.nodes.is_empty() {
            return;
        }

        // A goal cannot tell a symbol that it does not mention from a similar one. But it can
        // single out an integer, as in `N > 1, N < 3`, so another goal must not exclude that.
        let protocol = translate_items(program, &program.protocol_relations());
        let in_protocol = protocol.constants_in_node_columns();
        for value in &self.constants_in_node_columns() - &program.nodes_named_by_protocol() {
            let may_exclude = matches!(value, Value::Symbol(_)) || in_protocol.contains(&value);
            if may_exclude && program.node_of(value).is_none() && !may_be_member(program, value) {
                let term = self.constant(value, NODES);
                let statement = Statement::Never(vec![self.node_literal(&term)]);
                self.assume(ProofAssumption::NoNode(value), statement);
            }
        }
    }
}
