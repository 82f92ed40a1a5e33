//! Finds the relations and rules that may hold at infinitely many steps of a run (□◇ in temporal
//! logic).
//!
//! A relation *ends* if it holds at only finitely many steps in every fair run of every instance.
//! This applies to event relations, and to relations that need one of these for each derivation.
//! All other relations are *recurrent*.
//!
//! Components of the dependency graph are processed in order. If a component has no cycle through
//! `@next` or `@async`, derivations are well-founded within one step, so its recurrent relations
//! are the least fixpoint. Otherwise the component can sustain itself, so they are the greatest
//! fixpoint.
//!
//! An async rule that fires finitely often sends finitely many messages, and all of them are
//! delivered. So messages end if the rules that send them end. The time is linear, because each
//! positive atom is considered twice.

use crate::dependency::Dependencies;
use dedalus::program::{Kind, Program, RelationId, Rule, RuleId, When};

/// For each relation and rule, whether it may hold at infinitely many steps.
#[derive(Debug, Clone)]
pub struct Recurrence {
    relations: Vec<bool>,
    rules: Vec<bool>,
}

impl Recurrence {
    /// Returns whether the relation may hold at infinitely many steps of a node.
    pub fn relation(&self, relation: RelationId) -> bool {
        self.relations[relation.0 as usize]
    }

    /// Returns whether the rule may fire at infinitely many steps of a node.
    pub fn rule(&self, rule: RuleId) -> bool {
        self.rules[rule.0 as usize]
    }

    /// Computes the recurrent relations and rules of a program.
    pub fn of(program: &Program, dependencies: &Dependencies) -> Self {
        Self::assuming(program, dependencies, |_| false)
    }

    /// Like [`Self::of`], for runs in which the rules that `ends` selects take effect only finitely
    /// often.
    pub(crate) fn assuming(
        program: &Program,
        dependencies: &Dependencies,
        ends: impl Fn(&Rule) -> bool,
    ) -> Self {
        let mut relations = vec![false; program.relations.len()];
        for (index, relation) in program.relations.iter().enumerate() {
            relations[index] = relation.kind == Kind::Static;
        }
        for (relation, _) in
            program.given_in_any_instance().filter(|(_, when)| *when == When::Always)
        {
            relations[relation.0 as usize] = true;
        }
        let mut headed_by = vec![Vec::new(); program.relations.len()];
        for (index, rule) in program.rules.iter().enumerate() {
            headed_by[rule.head.relation.0 as usize].push(index);
        }
        let temporal = temporal_components(dependencies);
        let ending = program.rules.iter().map(&ends).collect();
        let mut search = RecurrenceSearch {
            program,
            ending,
            relations,
            readers: vec![Vec::new(); program.relations.len()],
        };
        for (component, members) in dependencies.components().iter().enumerate() {
            let rules: Vec<usize> =
                members.iter().flat_map(|m| headed_by[m.0 as usize].iter().copied()).collect();
            let inside = |relation: RelationId| dependencies.component(relation) == component;
            if temporal[component] {
                search.greatest(members, &rules, &headed_by, inside);
            } else {
                search.least(&rules, inside);
            }
        }
        let relations = search.relations;
        let fires = |rule: &Rule| {
            !ends(rule) && rule.positive.iter().all(|a| relations[a.relation.0 as usize])
        };
        let rules = program.rules.iter().map(fires).collect();
        Recurrence { relations, rules }
    }
}

/// Returns for each component whether it contains an inductive or async edge. Indexed like
/// [`Dependencies::components`].
pub fn temporal_components(dependencies: &Dependencies) -> Vec<bool> {
    let mut temporal = vec![false; dependencies.components().len()];
    for (read, head, dependency) in dependencies.edges() {
        if dependency.is_temporal() && dependencies.on_cycle(read, head) {
            temporal[dependencies.component(head)] = true;
        }
    }
    temporal
}

struct RecurrenceSearch<'a> {
    program: &'a Program,
    /// For each rule, whether it is assumed to end.
    ending: Vec<bool>,
    relations: Vec<bool>,
    /// For each relation of the current component, the rules of the component that read it, once
    /// for each atom.
    readers: Vec<Vec<usize>>,
}

impl RecurrenceSearch<'_> {
    /// Least fixpoint: a relation of the component becomes true when all positive atoms of one of
    /// its rules are true.
    fn least(&mut self, rules: &[usize], inside: impl Fn(RelationId) -> bool) {
        let mut missing = vec![0usize; rules.len()];
        let mut ready = Vec::new();
        for (local, &rule) in rules.iter().enumerate() {
            if self.ending[rule] {
                continue;
            }
            for atom in &self.program.rules[rule].positive {
                if !self.relations[atom.relation.0 as usize] {
                    missing[local] += 1;
                    if inside(atom.relation) {
                        self.readers[atom.relation.0 as usize].push(local);
                    }
                }
            }
            if missing[local] == 0 {
                ready.push(local);
            }
        }
        while let Some(local) = ready.pop() {
            let head = self.program.rules[rules[local]].head.relation.0 as usize;
            if std::mem::replace(&mut self.relations[head], true) {
                continue;
            }
            for reader in std::mem::take(&mut self.readers[head]) {
                missing[reader] -= 1;
                if missing[reader] == 0 {
                    ready.push(reader);
                }
            }
        }
    }

    /// Greatest fixpoint: a relation of the component stays true until each of its rules has a
    /// positive atom that is false.
    fn greatest(
        &mut self,
        members: &[RelationId],
        rules: &[usize],
        headed_by: &[Vec<usize>],
        inside: impl Fn(RelationId) -> bool,
    ) {
        let given: Vec<bool> = members.iter().map(|m| self.relations[m.0 as usize]).collect();
        let mut supports = vec![0usize; members.len()];
        for (local, member) in members.iter().enumerate() {
            supports[local] = headed_by[member.0 as usize].len();
            self.relations[member.0 as usize] = true;
        }
        let place = |relation: RelationId| members.binary_search(&relation).ok();
        let mut dead = vec![false; rules.len()];
        let mut dying = Vec::new();
        for (local, &rule) in rules.iter().enumerate() {
            if self.ending[rule] {
                dead[local] = true;
                dying.push(local);
            }
            for atom in &self.program.rules[rule].positive {
                if inside(atom.relation) {
                    self.readers[atom.relation.0 as usize].push(local);
                } else if !self.relations[atom.relation.0 as usize] && !dead[local] {
                    dead[local] = true;
                    dying.push(local);
                }
            }
        }
        while let Some(local) = dying.pop() {
            let head = self.program.rules[rules[local]].head.relation;
            let Some(at) = place(head) else { continue };
            supports[at] -= 1;
            if supports[at] > 0 || given[at] {
                continue;
            }
            self.relations[head.0 as usize] = false;
            for reader in std::mem::take(&mut self.readers[head.0 as usize]) {
                if !std::mem::replace(&mut dead[reader], true) {
                    dying.push(reader);
                }
            }
        }
    }
}
