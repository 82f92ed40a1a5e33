//! Evaluates a step encoding like a Datalog program: given the rows of its free predicates,
//! computes those of the others.

use super::evaluate::{Binding, Evaluator, Rows};
use crate::induction::encoding::Definition;
use crate::translate::rules::{Atom, Literal, Role, Rules};
use dedalus::program::{Program, RelationId};
use petgraph::algo::tarjan_scc;
use petgraph::graphmap::DiGraphMap;
use std::collections::BTreeMap;
use std::rc::Rc;

/// A recursion that needs more rounds is not evaluated.
const MAX_ROUNDS: usize = 64;

/// The clauses of an [encoding](crate::induction::encoding), indexed for evaluation.
pub struct Definitions {
    rules: Rules,
    /// The clauses of each predicate.
    clauses: Vec<Vec<Definition>>,
    /// For each recursive predicate, all predicates of its recursion.
    recursions: BTreeMap<usize, Vec<usize>>,
}

impl Definitions {
    pub fn new(mut rules: Rules) -> Self {
        let mut graph = DiGraphMap::<usize, ()>::new();
        let mut clauses = vec![Vec::new(); rules.predicates.len()];
        for mut clause in std::mem::take(&mut rules.clauses) {
            if let Some(place) = clause.place {
                clause.body.insert(
                    0,
                    Literal::Positive(Atom { predicate: rules.node, arguments: vec![place] }),
                );
            }
            for atom in clause.body.iter().filter_map(Literal::atom) {
                graph.add_edge(clause.head.predicate, atom.predicate, ());
            }
            clauses[clause.head.predicate].push((clause.head.arguments, clause.body));
        }
        for (predicate, own) in rules.predicates.iter().enumerate() {
            if let Role::Aggregate(_, members) = own.role {
                graph.add_edge(predicate, members, ());
            }
        }

        let mut recursions = BTreeMap::new();
        for component in tarjan_scc(&graph) {
            if component.len() > 1 || graph.contains_edge(component[0], component[0]) {
                recursions.extend(component.iter().map(|&member| (member, component.clone())));
            }
        }
        Definitions { rules, clauses, recursions }
    }
}

/// The rows of the predicates of an encoding, which are computed on demand.
pub struct Model<'m> {
    definitions: &'m Definitions,
    /// The program, with the network of this model.
    program: &'m Program,
    constants: Binding,
    /// Returns the rows of a predicate, or `None` if they are to be computed from its definition.
    given: &'m dyn Fn(usize) -> Option<Rows>,
    known: BTreeMap<usize, Option<Rc<Rows>>>,
}

impl<'m> Model<'m> {
    pub fn new(
        definitions: &'m Definitions,
        program: &'m Program,
        constants: Binding,
        given: &'m dyn Fn(usize) -> Option<Rows>,
    ) -> Self {
        Model { definitions, program, constants, given, known: BTreeMap::new() }
    }

    /// Returns the rows of a copy. As everywhere in an encoding, no copy means no rows.
    pub fn rows_of_copy(&mut self, copy: Option<usize>) -> Option<Rows> {
        match copy {
            Some(copy) => self.rows(copy).as_deref().cloned(),
            None => Some(Rows::new()),
        }
    }

    /// Like [`Self::rows_of_copy`], for a copy of what rules write to a relation. If these are
    /// parts, they are merged.
    pub fn facts(
        &mut self,
        evaluator: Evaluator<'_>,
        relation: RelationId,
        copy: Option<usize>,
    ) -> Option<Rows> {
        evaluator.summarized(relation.0 as usize, &self.rows_of_copy(copy)?)
    }

    /// Whether a body has a match.
    pub fn has_match(&mut self, body: &[Literal]) -> Option<bool> {
        let evaluator = Evaluator { program: self.program, rules: &self.definitions.rules };
        Some(
            !evaluator
                .matches(body, self.constants.clone(), &mut |read| self.rows(read))?
                .is_empty(),
        )
    }

    fn rows(&mut self, predicate: usize) -> Option<Rc<Rows>> {
        if let Some(known) = self.known.get(&predicate) {
            return known.clone();
        }

        if let Some(given) = (self.given)(predicate) {
            self.known.insert(predicate, Some(Rc::new(given)));
        } else if let Some(recursion) = self.definitions.recursions.get(&predicate) {
            self.find_fixpoint(recursion);
        } else {
            let rows = self.defined(predicate).map(Rc::new);
            self.known.insert(predicate, rows);
        }
        self.known[&predicate].clone()
    }

    /// Evaluates the predicates of a recursion in turn, starting without rows, until none of them
    /// changes.
    fn find_fixpoint(&mut self, recursion: &[usize]) {
        let members: Vec<usize> =
            recursion.iter().copied().filter(|&member| (self.given)(member).is_none()).collect();
        self.known.extend(members.iter().map(|&member| (member, Some(Rc::default()))));

        for _ in 0..MAX_ROUNDS {
            let mut has_changed = false;
            for &member in &members {
                let rows = self.defined(member).map(Rc::new);
                has_changed |= self.known[&member] != rows;
                self.known.insert(member, rows);
            }
            if !has_changed {
                return;
            }
        }
        self.known.extend(members.iter().map(|&member| (member, None)));
    }

    /// Applies the definition of a predicate once.
    fn defined(&mut self, predicate: usize) -> Option<Rows> {
        let Definitions { rules, clauses, .. } = self.definitions;
        let evaluator = Evaluator { program: self.program, rules };
        match rules.predicates[predicate].role {
            Role::Derived => {
                let mut rows = Rows::new();
                for (head, body) in &clauses[predicate] {
                    for binding in evaluator
                        .matches(body, self.constants.clone(), &mut |read| self.rows(read))?
                    {
                        rows.insert(evaluator.values(head, &binding)?);
                    }
                }
                Some(rows)
            }
            Role::Aggregate(_, members) => evaluator.summarized(predicate, &*self.rows(members)?),
            Role::BuiltIn("node") => {
                Some(self.program.nodes.iter().map(|&node| vec![node]).collect())
            }
            Role::BuiltIn(_) | Role::Input | Role::Arbitrary | Role::Subset => None,
        }
    }
}
