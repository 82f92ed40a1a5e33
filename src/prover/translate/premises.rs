//! Translates assumptions and lemmas, and drops the location of facts that all nodes share.
//!
//! Roles, `serial` and the constants that are no nodes are read from the program's own instance. A
//! proof lists those that it uses among its assumptions, so it claims nothing about instances that
//! differ in them.
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "the instance only suggests assumptions"
)]

use super::Translator;
use super::body::Body;
use crate::obstacle::{Unsupported, Untranslated};
use crate::smt::terms::Term;
use crate::translate::rules::{Assumption, Atom, Clause, Literal, Role, Statement, Time};
use crate::translate::sorts::NODES;
use dedalus::program::cube::{Aspect, Cube, Operand};
use dedalus::program::{
    Comparator, Destination, Expr, Feature, Kind, Premise, Program, RelationId, Rule, Value,
};
use semantics::assumptions::unshared;
use std::collections::{BTreeMap, BTreeSet};

/// Returns each role with its nodes. Returns none if another instance has replaced their facts by
/// some that are no roles.
pub fn roles(program: &Program) -> Vec<(RelationId, BTreeSet<Value>)> {
    let members = |&role: &RelationId| {
        let facts = program.facts.iter().filter(|given| given.fact.relation == role);
        (
            role,
            facts
                .filter_map(|given| given.fact.values.first().copied())
                .collect::<BTreeSet<Value>>(),
        )
    };
    let named = program.premises.roles.iter().filter(|&&role| !program.relation(role).builtin);
    let (roles, mut seen): (Vec<_>, _) = (named.map(members).collect(), BTreeSet::new());
    let is_role = |(role, nodes): &(RelationId, BTreeSet<Value>)| {
        let is_plain = program.relation(*role).kind == Kind::Static
            && program.relation(*role).lattice.is_none();
        is_plain
            && !nodes.is_empty()
            && unshared(program, *role).is_none()
            && nodes.iter().all(|&node| program.node_of(node).is_some() && seen.insert(node))
    };
    if roles.iter().all(is_role) { roles } else { Vec::new() }
}

impl Translator<'_> {
    /// Returns a body whose atoms mean "at some time".
    fn forbidden(&mut self, rule: &Rule) -> Result<Vec<Literal>, Unsupported> {
        let mut body = Body::new(self, rule, Time::Static, true);
        body.read(&BTreeSet::new()).map(|()| body.literals)
    }

    fn is_node(&self, term: Term) -> Atom {
        Atom { predicate: self.rules.node, arguments: vec![term] }
    }

    pub fn premises(&mut self) {
        let program = self.program;
        for (index, (premise, span)) in program.premises.assumptions.iter().enumerate() {
            let statement = match *premise {
                Premise::Never(ref rule) => self.forbidden(rule).map(Statement::Never),
                Premise::Shared(relation) => Ok(Statement::Shared(relation.0 as usize)),
                Premise::Once(relation) => Ok(Statement::Once(relation.0 as usize)),
                Premise::Ring(relation) => {
                    self.classes
                        .unite(self.rules.predicates[relation.0 as usize].classes[1], NODES);
                    Ok(Statement::Ring(relation.0 as usize))
                }
                Premise::Node(node) => {
                    let node = self.constant(node, NODES);
                    Ok(Statement::Some(vec![Literal::Positive(self.is_node(node))]))
                }
            };
            match statement {
                Ok(statement) => {
                    self.rules.assumptions.push((Assumption::Declared(index), statement))
                }
                Err(reason) => self.rules.untranslated.push(Untranslated {
                    span: *span,
                    reason,
                    relation: None,
                }),
            }
        }
        for (index, key) in program
            .keys
            .iter()
            .enumerate()
            .filter(|(_, key)| program.relation(key.relation).is_edb())
        {
            let columns =
                std::iter::once(0).chain(key.columns.iter().map(|column| column + 1)).collect();
            self.rules
                .assumptions
                .push((Assumption::Key(index), Statement::Key(key.relation.0 as usize, columns)));
        }
        for rule in program
            .observers
            .iter()
            .filter(|rule| self.is_lemma_about_runs(rule))
            .collect::<Vec<_>>()
        {
            match self.forbidden(rule) {
                Ok(body) => self.rules.lemmas.push((rule.head.relation, body)),
                Err(reason) => self.leave_out(rule.head.relation, rule.span, reason),
            }
        }
        program.premises.hints.iter().for_each(|(cube, _)| self.hint(cube));
        let roles = roles(program);
        self.assume_roles(&roles);
        self.assume_serial(&roles);
        self.assume_no_nodes();
        self.rules
            .assumptions
            .extend(program.has(Feature::Fifo).then_some((Assumption::Fifo, Statement::Fifo)));
        for (index, rule) in
            program.environment.inputs.iter().enumerate().filter(|(_, rule)| rule.limit == Some(1))
        {
            self.rules
                .assumptions
                .push((Assumption::InputLimit(index), Statement::OneInput(rule.offer.0 as usize)));
        }
    }

    /// Adds a cube, and gives the columns that it compares the same class.
    fn hint(&mut self, cube: &Cube) {
        let mut uses = Vec::new();
        for ((_, at), row) in cube.atoms() {
            let classes = self.rules.predicates[*at].classes.iter().copied().chain([NODES]);
            uses.extend(row.iter().copied().zip(classes));
        }
        for &(comparator, left, right) in &cube.tests {
            let class = self.classes.fresh();
            uses.extend([(left, class), (right, class)]);
            let computes = [left, right]
                .iter()
                .any(|side| matches!(side, Operand::Plus(..) | Operand::Remainder(..)));
            if computes || !matches!(comparator, Comparator::Eq | Comparator::Ne) {
                self.classes.order(class, computes);
            }
        }
        let mut known = BTreeMap::new();
        for (operand, class) in uses {
            if let Operand::Remainder(_, divisor) = operand {
                self.rules.divisors.push((class, divisor));
            }
            match operand {
                Operand::Constant(value) => _ = self.constant(value, class),
                _ => self.classes.unite(*known.entry(operand.variable()).or_insert(class), class),
            }
        }
        self.rules.hints.push(cube.clone());
    }

    /// Returns the constants that stand where nodes can.
    fn named_nodes(&self) -> BTreeSet<Value> {
        self.rules
            .constants
            .iter()
            .filter(|one| self.classes.root(one.class) == NODES)
            .map(|one| one.value)
            .collect()
    }

    fn assume_roles(&mut self, roles: &[(RelationId, BTreeSet<Value>)]) {
        let (mut statements, member) =
            (Vec::new(), self.rules.general(self.rules.node, "N_").arguments.remove(0));
        roles.iter().for_each(|(role, _)| {
            self.classes.unite(self.rules.predicates[role.0 as usize].classes[1], NODES)
        });
        // The location is dropped, because roles are shared.
        let has = |role: &RelationId, node: &Term| {
            Literal::Positive(Atom { predicate: role.0 as usize, arguments: vec![node.clone(); 2] })
        };
        for (at, (role, _)) in roles.iter().enumerate() {
            statements.extend([
                Statement::Shared(role.0 as usize),
                Statement::Some(vec![has(role, &member)]),
            ]);
            statements.push(Statement::Never(vec![
                has(role, &member),
                Literal::Negative(self.is_node(member.clone())),
            ]));
            statements.extend(
                roles[..at].iter().map(|(other, _)| {
                    Statement::Never(vec![has(role, &member), has(other, &member)])
                }),
            );
        }
        let is_plain = |node: &Value| {
            self.program.node_of(*node).is_some() && roles.iter().all(|role| !role.1.contains(node))
        };
        for node in self
            .named_nodes()
            .into_iter()
            .filter(is_plain)
            .filter(|_| !roles.is_empty())
            .collect::<Vec<_>>()
        {
            let node = self.constant(node, NODES);
            statements.push(Statement::Some(vec![Literal::Positive(self.is_node(node.clone()))]));
            statements
                .extend(roles.iter().map(|(role, _)| Statement::Never(vec![has(role, &node)])));
        }
        self.rules
            .assumptions
            .extend(statements.into_iter().map(|statement| (Assumption::Roles, statement)));
    }

    fn assume_serial(&mut self, roles: &[(RelationId, BTreeSet<Value>)]) {
        let program = self.program;
        let mut nodes: BTreeSet<Value> = program
            .node_ids()
            .filter(|&id| program.is_serial(id))
            .map(|id| program.node_value(id))
            .collect();
        if nodes.len() == program.nodes.len() && !nodes.is_empty() {
            self.rules
                .assumptions
                .push((Assumption::Serial(Vec::new(), Vec::new()), Statement::Serial(None)));
        } else if !nodes.is_empty() {
            let whole: Vec<_> =
                roles.iter().filter(|(_, members)| members.is_subset(&nodes)).collect();
            nodes.retain(|node| whole.iter().all(|role| !role.1.contains(node)));
            let named = (
                whole.iter().map(|role| role.0.0 as usize).collect(),
                nodes.iter().map(|&node| self.constant(node, NODES)).collect(),
            );
            let assumption = Assumption::Serial(
                whole.iter().map(|role| role.0).collect(),
                nodes.into_iter().collect(),
            );
            self.rules.assumptions.push((assumption, Statement::Serial(Some(named))));
        }
    }

    /// A constant such as `none` in a column of nodes is no node, unless the program has such a
    /// node or sends to it.
    fn assume_no_nodes(&mut self) {
        let (program, mut named) = (self.program, self.named_nodes());
        for rule in &program.rules {
            if let Some(dedalus::program::Term::Constant(node)) = rule.location {
                named.remove(&node);
            }
            if let Destination::At(Expr::Constant(node)) = rule.head.destination {
                named.remove(&node);
            }
        }
        for value in named
            .into_iter()
            .filter(|&value| !program.nodes.is_empty() && program.node_of(value).is_none())
        {
            let term = self.constant(value, NODES);
            let statement = Statement::Never(vec![Literal::Positive(self.is_node(term))]);
            self.rules.assumptions.push((Assumption::NoNode(value), statement));
        }
    }

    /// Returns the static predicates that have the same facts at all nodes.
    fn shared(&self) -> BTreeSet<usize> {
        let declared = self
            .rules
            .assumptions
            .iter()
            .filter_map(|one| if let Statement::Shared(at) = one.1 { Some(at) } else { None });
        let predicates = self.rules.predicates.iter().enumerate();
        let derived = predicates.filter(|(_, one)| {
            one.time == Time::Static
                && one.is_located
                && !matches!(one.role, Role::Input | Role::Arbitrary)
        });
        let mut shared: BTreeSet<usize> = declared.chain(derived.map(|(at, _)| at)).collect();
        let is_ring = |at: usize| {
            self.rules
                .assumptions
                .iter()
                .any(|one| matches!(one.1, Statement::Ring(ring) if ring == at))
        };
        shared.retain(|&at| !is_ring(at));
        let ignores_place = |clause: &Clause, shared: &BTreeSet<usize>| {
            let (mut used, mut clause) = (Vec::new(), clause.clone());
            for literal in &mut clause.body {
                let skipped = usize::from(
                    literal.atom().is_some_and(|atom| shared.contains(&atom.predicate)),
                );
                literal
                    .terms_mut()
                    .into_iter()
                    .skip(skipped)
                    .for_each(|term| term.add_variables(&mut used));
            }
            clause.head.arguments[1..].iter().for_each(|term| term.add_variables(&mut used));
            clause.place.is_some_and(|place| place.is_variable() && !used.contains(&place))
        };
        loop {
            let is_shared = |&at: &usize| match self.rules.predicates[at].role {
                Role::Aggregate(_, members) => shared.contains(&members),
                _ => self.rules.clauses_of(at).all(|clause| ignores_place(clause, &shared)),
            };
            let rest: BTreeSet<usize> = shared.iter().copied().filter(is_shared).collect();
            if rest == std::mem::replace(&mut shared, rest.clone()) {
                return shared;
            }
        }
    }

    /// Each atom whose location may be no node has a literal beside it that says so.
    pub fn drop_shared_locations(&mut self) {
        let (shared, rules) = (self.shared(), &mut self.rules);
        let (mut atoms, mut bodies): (Vec<&mut Atom>, Vec<_>) =
            (Vec::new(), rules.lemmas.iter_mut().map(|lemma| &mut lemma.1).collect());
        for Clause { head, place, body, .. } in &mut rules.clauses {
            place.take_if(|_| shared.contains(&head.predicate));
            atoms.push(head);
            bodies.push(body);
        }
        for (_, statement) in &mut rules.assumptions {
            match statement {
                Statement::Never(body) | Statement::Some(body) => bodies.push(body),
                Statement::Key(predicate, columns) if shared.contains(predicate) => {
                    *columns = columns[1..].iter().map(|column| column - 1).collect();
                }
                _ => {}
            }
        }
        for literal in bodies.into_iter().flatten() {
            if let Literal::Positive(atom) | Literal::Negative(atom) = literal {
                atoms.push(atom);
            }
        }
        atoms
            .into_iter()
            .filter(|atom| shared.contains(&atom.predicate))
            .for_each(|atom| drop(atom.arguments.remove(0)));
        rules.hints.iter_mut().for_each(|cube| drop_locations(cube, &shared));
        for &predicate in &shared {
            rules.predicates[predicate].classes.remove(0);
            rules.predicates[predicate].is_located = false;
        }
    }
}

/// Drops the locations of shared atoms, unless the cube could lose a match by that. It then fits no
/// predicate, and is not used.
fn drop_locations(cube: &mut Cube, shared: &BTreeSet<usize>) {
    let old = cube.clone();
    let is_unused = |operand: &Operand| {
        operand.variable().is_some()
            && old.atoms().flat_map(|(_, row)| row).filter(|other| *other == operand).count() == 1
    };
    let stays_bound = |operand: &Operand| {
        old.present.iter().any(|((_, at), row)| row[shared.contains(at).into()..].contains(operand))
    };
    let is_node = |operand: &Operand| {
        old.present.iter().any(|((aspect, at), row)| {
            (*aspect != Aspect::Plain || shared.contains(at)) && row[0] == *operand
        })
    };
    for (index, ((_, at), row)) in cube.present.iter_mut().chain(&mut cube.absent).enumerate() {
        if shared.contains(at)
            && (is_unused(&row[0])
                || if index < old.present.len() { stays_bound(&row[0]) } else { is_node(&row[0]) })
        {
            row.remove(0);
        }
    }
}
