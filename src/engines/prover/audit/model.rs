//! Evaluates a [step encoding](crate::encoding) like a Datalog program: given the rows
//! of its free predicates, computes those of the others.
//!
//! An encoding has a *copy* of a predicate for each state or step that it describes.

use super::evaluate::{ClauseEvaluator, Rows, TermValues};
use crate::encoding::CopyClause;
use crate::translate::{ClausalProgram, ClauseAtom, ClauseLiteral, PredicateId, PredicateKind};
use dedalus::program::Program;
use petgraph::algo::tarjan_scc;
use petgraph::graphmap::DiGraphMap;
use std::collections::BTreeMap;
use std::rc::Rc;

/// A recursion that needs more rounds is not evaluated.
const MAX_ROUNDS: usize = 64;

/// The clauses of an [encoding](crate::encoding), indexed for evaluation.
pub(super) struct IndexedEncoding {
    rules: ClausalProgram,
    /// The clauses of each predicate.
    clauses: Vec<Vec<CopyClause>>,
    /// For each recursive predicate, its strongly connected component.
    recursions: BTreeMap<PredicateId, Vec<PredicateId>>,
}

impl IndexedEncoding {
    pub(super) fn new(mut rules: ClausalProgram) -> Self {
        let mut graph = DiGraphMap::<PredicateId, ()>::new();
        let mut clauses = vec![Vec::new(); rules.predicates.len()];
        for mut clause in std::mem::take(&mut rules.clauses) {
            // A clause applies only at nodes, and this atom also binds its location.
            if let Some(location) = clause.location {
                let is_node = ClauseAtom { predicate: rules.node, arguments: vec![location] };
                clause.body.insert(0, ClauseLiteral::Positive(is_node));
            }
            for atom in clause.body.iter().filter_map(ClauseLiteral::atom) {
                graph.add_edge(clause.head.predicate, atom.predicate, ());
            }
            clauses[clause.head.predicate].push((clause.head.arguments, clause.body));
        }
        for (predicate, declaration) in rules.declarations() {
            if let PredicateKind::Aggregate(_, members) = declaration.kind {
                graph.add_edge(predicate, members, ());
            }
        }

        let mut recursions = BTreeMap::new();
        for component in tarjan_scc(&graph) {
            if component.len() > 1 || graph.contains_edge(component[0], component[0]) {
                recursions.extend(component.iter().map(|&member| (member, component.clone())));
            }
        }
        IndexedEncoding { rules, clauses, recursions }
    }
}

/// The rows of the predicates of an encoding, which are computed on demand.
///
/// A result is `None` if it depends on a free predicate without given rows, on a recursion that
/// needs too many rounds, or on a clause that [cannot be evaluated](super::evaluate).
pub(super) struct EncodingModel<'m> {
    definitions: &'m IndexedEncoding,
    /// The program, with the network of this model.
    program: &'m Program,
    /// The values of the constants of the encoding, such as the node that takes the step.
    constants: TermValues,
    /// Looks up the rows that the caller supplies, which override the definition of a predicate.
    given: &'m dyn Fn(PredicateId) -> Option<Rows>,
    cache: BTreeMap<PredicateId, Option<Rc<Rows>>>,
}

impl<'m> EncodingModel<'m> {
    pub(super) fn new(
        definitions: &'m IndexedEncoding,
        program: &'m Program,
        constants: TermValues,
        given: &'m dyn Fn(PredicateId) -> Option<Rows>,
    ) -> Self {
        EncodingModel { definitions, program, constants, given, cache: BTreeMap::new() }
    }

    /// Returns the rows of a copy. As everywhere in an encoding, `None` is the empty copy.
    pub(super) fn rows_of_copy(&mut self, copy: Option<PredicateId>) -> Option<Rows> {
        let Some(copy) = copy else { return Some(Rows::new()) };
        self.rows(copy).map(Rc::unwrap_or_clone)
    }

    /// Whether a body has a match.
    pub(super) fn has_match(&mut self, body: &[ClauseLiteral]) -> Option<bool> {
        Some(!self.matches(body)?.is_empty())
    }

    fn evaluator(&self) -> ClauseEvaluator<'m> {
        ClauseEvaluator { program: self.program, rules: &self.definitions.rules }
    }

    fn matches(&mut self, body: &[ClauseLiteral]) -> Option<Vec<TermValues>> {
        self.extensions(body, self.constants.clone())
    }

    /// Returns the extensions of a binding that match a body.
    pub(super) fn extensions(
        &mut self,
        body: &[ClauseLiteral],
        binding: TermValues,
    ) -> Option<Vec<TermValues>> {
        let evaluator = self.evaluator();
        let mut read = |predicate| self.rows(predicate);
        evaluator.matches(body, binding, &mut read)
    }

    fn rows(&mut self, predicate: PredicateId) -> Option<Rc<Rows>> {
        if let Some(rows) = self.cache.get(&predicate) {
            return rows.clone();
        }

        if let Some(given) = (self.given)(predicate) {
            self.cache.insert(predicate, Some(Rc::new(given)));
        } else if let Some(recursion) = self.definitions.recursions.get(&predicate) {
            self.find_fixpoint(recursion);
        } else {
            let rows = self.apply_definition(predicate).map(Rc::new);
            self.cache.insert(predicate, rows);
        }
        self.cache[&predicate].clone()
    }

    /// Evaluates the predicates of a recursion in turn, starting without rows, until none of them
    /// changes.
    fn find_fixpoint(&mut self, recursion: &[PredicateId]) {
        let members: Vec<PredicateId> =
            recursion.iter().copied().filter(|&member| (self.given)(member).is_none()).collect();
        self.cache.extend(members.iter().map(|&member| (member, Some(Rc::default()))));

        for _ in 0..MAX_ROUNDS {
            let mut has_changed = false;
            for &member in &members {
                let rows = self.apply_definition(member).map(Rc::new);
                if self.cache[&member] != rows {
                    self.cache.insert(member, rows);
                    has_changed = true;
                }
            }
            if !has_changed {
                return;
            }
        }
        self.cache.extend(members.iter().map(|&member| (member, None)));
    }

    fn apply_definition(&mut self, predicate: PredicateId) -> Option<Rows> {
        let IndexedEncoding { rules, clauses, .. } = self.definitions;
        let evaluator = self.evaluator();
        match rules[predicate].kind {
            PredicateKind::Derived => {
                let mut rows = Rows::new();
                for (head, body) in &clauses[predicate] {
                    for binding in self.matches(body)? {
                        rows.insert(evaluator.values(head, &binding)?);
                    }
                }
                Some(rows)
            }
            PredicateKind::Aggregate(_, members) => {
                evaluator.aggregate(predicate, &*self.rows(members)?)
            }
            PredicateKind::BuiltIn("node") => {
                Some(self.program.nodes.iter().map(|&node| vec![node]).collect())
            }
            PredicateKind::BuiltIn(_)
            | PredicateKind::Input
            | PredicateKind::Arbitrary
            | PredicateKind::Subset => None,
        }
    }
}
