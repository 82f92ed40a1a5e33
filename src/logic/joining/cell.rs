//! The relations that a proof about deliveries covers, and what it assumes about each relation.

use crate::prover::Mutation;
use analysis::Polarity;
use dedalus::mutation::is_planted;
use dedalus::program::{Program, RelationId, Rule, RuleKind, When};
use std::collections::BTreeSet;

/// What a proof assumes about a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    /// The cell does not read the relation.
    Outside,
    /// The relation has the same facts at all steps of all runs. These facts are arbitrary.
    Fixed,
    /// Each fact appears in every fair run or in none, and stays once it holds.
    Kept,
    /// Each fact appears in every fair run or in none, and may disappear again.
    Free,
    /// The rules of the program derive the relation. These rules belong to the cell.
    Own,
}

/// Where a cell ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Reach {
    /// At relations whose flags are sufficient.
    Flags,
    /// At EDB relations and relations that never change. The proof then also uses how relations with flags depend on
    /// each other.
    Given,
}

/// A set of relations that contains every relation its rules read, except relations whose flags are sufficient.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cell {
    /// The role of each relation, indexed by relation number.
    pub roles: Vec<Role>,
    /// The relations with [`Role::Own`], in order.
    pub own: Vec<RelationId>,
    /// The relations with [`Role::Kept`], in order.
    pub kept: Vec<RelationId>,
    /// The relations with [`Role::Free`], in order.
    pub free: Vec<RelationId>,
    /// The relations with [`Role::Fixed`], in order.
    pub fixed: Vec<RelationId>,
}

impl Cell {
    /// Returns the smallest cell that contains the relations `start`.
    pub fn around(
        program: &Program,
        polarity: &Polarity,
        start: &BTreeSet<RelationId>,
        reach: Reach,
        mutation: Option<Mutation>,
    ) -> Self {
        let mut roles = vec![Role::Outside; program.relations.len()];
        let mut open: Vec<RelationId> = start.iter().copied().collect();
        for relation in &open {
            roles[relation.0 as usize] = Role::Own;
        }
        let mut rules_of: Vec<Vec<usize>> = vec![Vec::new(); program.relations.len()];
        for (index, rule) in program.rules.iter().enumerate() {
            rules_of[rule.head.relation.0 as usize].push(index);
        }
        while let Some(relation) = open.pop() {
            for &rule in &rules_of[relation.0 as usize] {
                for read in program.rules[rule].reads() {
                    let role = &mut roles[read.0 as usize];
                    if *role != Role::Outside {
                        continue;
                    }
                    let flags = polarity.flags(read);
                    let opaque = reach == Reach::Flags || program.relation(read).is_edb();
                    *role = if flags.is_constant() {
                        Role::Fixed
                    } else if !opaque {
                        open.push(read);
                        Role::Own
                    } else if flags.up {
                        Role::Kept
                    } else if flags.occurs || is_planted(mutation, Mutation::Strangers) {
                        Role::Free
                    } else {
                        open.push(read);
                        Role::Own
                    };
                }
            }
        }
        let of = |wanted: Role| {
            (0..program.relations.len() as u32).map(RelationId).filter(|r| roles[r.0 as usize] == wanted).collect()
        };
        Cell { own: of(Role::Own), kept: of(Role::Kept), free: of(Role::Free), fixed: of(Role::Fixed), roles }
    }

    /// Returns what the proof assumes about a relation.
    pub fn role(&self, relation: RelationId) -> Role {
        self.roles[relation.0 as usize]
    }

    /// Returns the rules of the cell's own relations with their numbers, in order.
    pub fn rules<'p>(&'p self, program: &'p Program) -> impl Iterator<Item = (usize, &'p Rule)> {
        program.rules.iter().enumerate().filter(|(_, rule)| self.role(rule.head.relation) == Role::Own)
    }

    /// Returns the cell's own relations that inductive rules carry to the next step.
    pub fn carried(&self, program: &Program) -> Vec<RelationId> {
        self.headed_by(program, RuleKind::Inductive)
    }

    /// Returns the cell's own relations that async rules send.
    pub fn sent(&self, program: &Program) -> Vec<RelationId> {
        self.headed_by(program, RuleKind::Async)
    }

    fn headed_by(&self, program: &Program, kind: RuleKind) -> Vec<RelationId> {
        let heads: BTreeSet<RelationId> =
            self.rules(program).filter(|(_, rule)| rule.kind == kind).map(|(_, rule)| rule.head.relation).collect();
        heads.into_iter().collect()
    }

    /// Returns the relations that have inputs: kept and free relations, messages, and own relations with facts at
    /// single steps.
    pub fn inputs(&self, program: &Program) -> Vec<RelationId> {
        let mut inputs: BTreeSet<RelationId> = self.kept.iter().chain(&self.free).copied().collect();
        inputs.extend(self.sent(program));
        let events = program.given_in_any_instance().filter(|(_, when)| *when != When::Always).map(|(id, _)| id);
        inputs.extend(events.filter(|relation| self.role(*relation) == Role::Own));
        inputs.into_iter().collect()
    }

    /// Returns the cell's own relations with facts that the program gives at every step.
    pub fn given(&self, program: &Program) -> Vec<RelationId> {
        let given: BTreeSet<RelationId> = (program.given_in_any_instance())
            .filter(|&(relation, when)| when == When::Always && self.role(relation) == Role::Own)
            .map(|(relation, _)| relation)
            .collect();
        given.into_iter().collect()
    }

    /// Returns a relation of the cell that depends on itself through deductive rules only, if there is one.
    pub fn recursive(&self, program: &Program) -> Option<RelationId> {
        let mut edges: Vec<(RelationId, RelationId)> = Vec::new();
        for (_, rule) in self.rules(program).filter(|(_, rule)| rule.kind == RuleKind::Deductive) {
            edges.extend(
                rule.reads().filter(|read| self.role(*read) == Role::Own).map(|read| (read, rule.head.relation)),
            );
        }
        // Repeatedly remove relations that depend on no remaining relation. The rest contains a cycle or depends on
        // one.
        let mut left: BTreeSet<RelationId> = self.own.iter().copied().collect();
        loop {
            let fed: BTreeSet<RelationId> =
                edges.iter().filter(|(read, head)| left.contains(read) && left.contains(head)).map(|e| e.1).collect();
            if fed.len() == left.len() {
                return left.first().copied();
            }
            left = fed;
        }
    }
}
