//! Finds the components that are replicated on this instance: several copies of them see the same
//! inputs.
//!
//! A component is *replicated* if two conditions hold. Its rules may read changing relations at two
//! or more nodes. And its copies share inputs: a message goes to several copies at once, or the
//! copies send messages to each other. A message goes to several copies if it is sent to every
//! node, or if a membership relation alone decides the addressee. If a column of the data decides
//! which node gets it, the component is partitioned, not replicated.
//!
//! The nodes at which a rule may fire are over-approximated. For each relation, this file computes
//! the nodes at which it may hold. For each column, it computes the nodes that the column may name.
//! In doubt, a component counts as replicated, which can only make labels more severe.

use crate::flow::derive::owners::{Carried, Owners};
use dedalus::program::{
    Condition, Destination, Expr, HeadTerm, NodeId, Program, RelationId, Rule, RuleKind, Term,
    VariableId,
};
use std::collections::{BTreeMap, BTreeSet};

type Nodes = BTreeSet<NodeId>;

/// The nodes at which relations may hold, and the nodes that they may name.
#[derive(Debug)]
pub struct Sites {
    /// For each relation, the nodes at which it may hold.
    holds: Vec<Nodes>,
    /// For each relation and column, the nodes that the column may name.
    names: Vec<Vec<Nodes>>,
}

impl Sites {
    /// Computes the least solution for all rules and the facts of the instance.
    pub fn of(program: &Program) -> Sites {
        let all: Nodes = program.node_ids().collect();
        let mut sites = Sites {
            holds: vec![Nodes::new(); program.relations.len()],
            names: program
                .relations
                .iter()
                .map(|relation| vec![Nodes::new(); relation.arity])
                .collect(),
        };
        for (at, relation) in
            program.relations.iter().enumerate().filter(|(_, relation)| relation.builtin)
        {
            sites.holds[at] = all.clone();
            sites.names[at] = vec![all.clone(); relation.arity];
        }
        for given in &program.facts {
            let at = given.fact.relation.0 as usize;
            sites.holds[at].insert(given.node);
            for (column, &value) in given.fact.values.iter().enumerate() {
                sites.names[at][column].extend(program.node_of(value));
            }
        }
        loop {
            let changed = program.rules.iter().filter(|rule| sites.apply(program, rule)).count();
            if changed == 0 {
                return sites;
            }
        }
    }

    fn apply(&mut self, program: &Program, rule: &Rule) -> bool {
        let here = self.fires(program, rule);
        if here.is_empty() {
            return false;
        }
        let there = match &rule.head.destination {
            Destination::Here => here.clone(),
            Destination::Everywhere => program.node_ids().collect(),
            Destination::At(expr) => self.values(program, rule, &here, expr),
        };
        let head = rule.head.relation.0 as usize;
        let columns: Vec<Nodes> = (rule.head.terms.iter())
            .map(|term| match term {
                HeadTerm::Expr(expr) => self.values(program, rule, &here, expr),
                HeadTerm::Aggregate(_) => program.node_ids().collect(),
            })
            .collect();
        let mut changed = extend(&mut self.holds[head], there);
        for (known, more) in self.names[head].iter_mut().zip(columns) {
            changed |= extend(known, more);
        }
        changed
    }

    /// Returns the nodes at which a rule may fire.
    fn fires(&self, program: &Program, rule: &Rule) -> Nodes {
        let mut here: Nodes = program.node_ids().collect();
        if let Some(Term::Constant(value)) = rule.location {
            here.retain(|&node| program.node_value(node) == value);
        }
        for atom in &rule.positive {
            here.retain(|node| self.holds[atom.relation.0 as usize].contains(node));
        }
        here
    }

    /// Returns the nodes that an expression of a rule may name, if the rule fires at the nodes
    /// `here`.
    fn values(&self, program: &Program, rule: &Rule, here: &Nodes, expr: &Expr) -> Nodes {
        match expr {
            Expr::Constant(value) => program.node_of(*value).into_iter().collect(),
            Expr::Variable(variable) => self.bound(program, rule, here, *variable),
            _ => program.node_ids().collect(),
        }
    }

    fn bound(&self, program: &Program, rule: &Rule, here: &Nodes, variable: VariableId) -> Nodes {
        let mut nodes: Nodes = program.node_ids().collect();
        if rule.location == Some(Term::Variable(variable)) {
            nodes = here.clone();
        }
        for atom in &rule.positive {
            for (column, term) in atom.terms.iter().enumerate() {
                if *term == Term::Variable(variable) {
                    nodes
                        .retain(|node| self.names[atom.relation.0 as usize][column].contains(node));
                }
            }
        }
        nodes
    }

    /// Returns the nodes at which rules of a component may read changing relations.
    pub fn runs(&self, program: &Program, owners: &Owners, component: usize) -> Nodes {
        let own = |(rule, owner): &(&Rule, &Option<usize>)| {
            **owner == Some(component)
                && rule.reads().any(|relation| !owners.constant[relation.0 as usize])
        };
        let rules = program.rules.iter().zip(&owners.of_rule).filter(own);
        rules.flat_map(|(rule, _)| self.fires(program, rule)).collect()
    }

    /// Returns whether the copies of a component, which run at the nodes `runs`, share inputs.
    pub fn replicated(
        &self,
        program: &Program,
        owners: &Owners,
        (component, runs): (usize, &Nodes),
        inputs: &[Carried],
    ) -> bool {
        runs.len() > 1
            && inputs.iter().any(|&input| self.shared(program, owners, (component, runs), input))
    }

    fn shared(
        &self,
        program: &Program,
        owners: &Owners,
        (component, runs): (usize, &Nodes),
        input: Carried,
    ) -> bool {
        let mut constants = BTreeSet::new();
        for (rule, owner) in program.rules.iter().zip(&owners.of_rule) {
            if rule.kind != RuleKind::Async || rule.head.relation != input.relation {
                continue;
            }
            let here = self.fires(program, rule);
            let to: Nodes = match &rule.head.destination {
                Destination::Here => here.clone(),
                Destination::Everywhere => program.node_ids().collect(),
                Destination::At(expr) => self.values(program, rule, &here, expr),
            };
            let to: Nodes = to.intersection(runs).copied().collect();
            let own = *owner == Some(component);
            match &rule.head.destination {
                Destination::Here => {}
                Destination::At(Expr::Constant(_)) => {
                    if own && to.iter().any(|node| here.len() > 1 || !here.contains(node)) {
                        return true;
                    }
                    constants.extend(to);
                }
                Destination::Everywhere if to.len() > 1 => return true,
                Destination::At(expr)
                    if to.len() > 1 && (own || many(program, owners, rule, expr)) =>
                {
                    return true;
                }
                Destination::At(_) | Destination::Everywhere => {}
            }
        }
        constants.len() > 1
    }
}

/// Returns whether the same message may go to several addressees. It may not if a column of the
/// message names the addressee. It also may not if a membership relation has only one addressee for
/// each row of data.
fn many(program: &Program, owners: &Owners, rule: &Rule, expr: &Expr) -> bool {
    let Expr::Variable(addressee) = expr else { return true };
    let is_column = rule
        .head
        .terms
        .iter()
        .any(|term| matches!(term, HeadTerm::Expr(Expr::Variable(v)) if v == addressee));
    let computed = rule.conditions.iter().any(
        |condition| matches!(condition, Condition::Bind { variable, .. } if variable == addressee),
    );
    if is_column || rule.location == Some(Term::Variable(*addressee)) {
        return false;
    }
    let naming =
        rule.positive.iter().filter(|atom| atom.terms.contains(&Term::Variable(*addressee)));
    let naming: Vec<_> = naming.collect();
    // If a relation that changes names the addressee, each row is for the copy that it names.
    if naming.iter().any(|atom| !owners.constant[atom.relation.0 as usize]) {
        return false;
    }
    computed
        || naming.iter().all(|atom| {
            has_several(program, atom.relation, |column| {
                atom.terms[column] == Term::Variable(*addressee)
            })
        })
}

/// Returns whether two facts of a constant relation at the same node differ only in the columns
/// that name the addressee. A derived relation always counts as such.
fn has_several(program: &Program, relation: RelationId, names: impl Fn(usize) -> bool) -> bool {
    if !program.relation(relation).is_edb() || program.relation(relation).builtin {
        return true;
    }
    let mut first = BTreeMap::new();
    program.facts.iter().filter(|given| given.fact.relation == relation).any(|given| {
        let values = given.fact.values.iter().copied().enumerate();
        let (name, rest): (Vec<_>, Vec<_>) = values.partition(|(column, _)| names(*column));
        *first.entry((given.node, rest)).or_insert_with(|| name.clone()) != name
    })
}

fn extend(known: &mut Nodes, more: Nodes) -> bool {
    let before = known.len();
    known.extend(more);
    known.len() != before
}
