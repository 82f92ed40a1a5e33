//! Builds queries about a few steps by unrolling them, as bounded model checking does.
//!
//! Each step gets its own *copy* of each predicate that changes, so all clauses are static. For
//! example, two steps of `seen(X)@next :- add(X);` with `keep seen;` become
//!
//! ```text
//! seen1(X) :- seen0(X);  seen1(X) :- add0(X);
//! seen2(X) :- seen1(X);  seen2(X) :- add1(X);
//! ```
//!
//! A copy is the number of a new predicate, or `None` if it is known to be empty. What a query
//! leaves open, here `seen0`, `add0` and `add1`, is an arbitrary [subset](StepEncoding::subset).
//! Copies with the same definition are shared, so many obligations hold without a solver, because
//! they compare a predicate with itself.
//!
//! A *guard* is an atom that says who takes a step. It is `node(actor)` for a single node, and
//! `node(Here_)` for all nodes at once. A guard may have further columns, its *parameters*, and
//! there is then a separate step for each of their values, such as one for each message that could
//! arrive. A copy that depends on the parameters has them as extra columns in front.

mod step;

pub(crate) use step::EncodedStep;

use crate::translate::{
    ClausalProgram, ClauseAtom, ClauseBody, ClauseLiteral, NormalClause, PredicateId,
    PredicateKind, PredicateSet, PredicateStructure, TimeDomain, nullary,
};
use dedalus::program::RuleKind;
use smt::terms::{AxiomSource, SmtTerm, Sort, TermHead};
use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The facts of a predicate in one step or state: the number of the query's predicate that has
/// them, or `None` if there are known to be none.
pub(crate) type PredicateCopy = Option<PredicateId>;

/// A symbolic set of facts, such as a state or a batch of messages. It maps predicates of the
/// program to their copies, and the other predicates that change are empty.
pub(crate) type EncodedFacts = BTreeMap<PredicateId, PredicateId>;

/// A clause for a copy: the arguments of its head, and its body.
pub(crate) type CopyClause = (Vec<SmtTerm>, ClauseBody);

/// A query under construction. In a model of it, `given` has a match and nothing `forbidden` does.
#[derive(Clone)]
pub(crate) struct StepEncoding {
    /// The rules of the program.
    pub program: Arc<ClausalProgram>,
    /// The dependencies among the predicates of `program`.
    pub structure: Arc<PredicateStructure>,
    /// The rules of the query: the static clauses of the program, and those of all copies. The
    /// predicates of the program keep their numbers.
    pub rules: ClausalProgram,
    /// Bodies that have no match, each with the reason why this may be assumed.
    pub forbidden: Vec<(AxiomSource, ClauseBody)>,
    /// A body that has a match.
    pub given: ClauseBody,
    /// Predicates that a counterexample should describe, even if the query does not read them.
    pub also_reported: Vec<PredicateId>,
    copies_by_definition: BTreeMap<(PredicateKind, Vec<CopyClause>), PredicateId>,
    constant_count: usize,
}

/// Gives a predicate a copy in a state, unless that copy is empty.
pub(crate) fn insert_copy(state: &mut EncodedFacts, predicate: PredicateId, copy: PredicateCopy) {
    if let Some(copy) = copy {
        state.insert(predicate, copy);
    }
}

/// Returns the variable for the location of a step that all nodes take.
pub(crate) fn anywhere(rules: &ClausalProgram) -> SmtTerm {
    SmtTerm::variable("Here_", rules.node_sort())
}

/// Returns the variables for the parameters of a guard, which have these sorts.
pub(crate) fn parameters(sorts: &[Sort]) -> Vec<SmtTerm> {
    let sorts = sorts.iter().cloned().enumerate();
    sorts.map(|(index, sort)| SmtTerm::variable(format!("P{index}_"), sort)).collect()
}

/// Adds a guard to the body of a clause, and puts its parameters in front of the head.
pub(crate) fn guarded(guard: &ClauseAtom, (row, mut body): CopyClause) -> CopyClause {
    body.insert(0, ClauseLiteral::Positive(guard.clone()));
    ([&guard.arguments[1..], &row].concat(), body)
}

/// Returns the literal `left == right`.
pub(crate) fn equal(left: &SmtTerm, right: &SmtTerm) -> ClauseLiteral {
    ClauseLiteral::Test(left.clone().equals(right.clone()))
}

pub(crate) fn equal_rows(left: &[SmtTerm], right: &[SmtTerm]) -> ClauseLiteral {
    ClauseLiteral::Test(SmtTerm::equal_rows(left, right))
}

/// Returns the literal `true` or `false`.
pub(crate) fn truth(value: bool) -> ClauseLiteral {
    ClauseLiteral::Test(SmtTerm::truth(value))
}

/// Returns a body without the literal `true`, or `None` if it has the literal `false`.
pub(crate) fn simplified(mut body: ClauseBody) -> Option<ClauseBody> {
    if body.contains(&truth(false)) {
        return None;
    }
    body.retain(|literal| *literal != truth(true));
    Some(body)
}

/// Simplifies the bodies of clauses, and drops those that are trivially false.
fn simplified_clauses(clauses: impl IntoIterator<Item = CopyClause>) -> Vec<CopyClause> {
    clauses.into_iter().filter_map(|(row, body)| Some((row, simplified(body)?))).collect()
}

impl StepEncoding {
    /// Starts with the static clauses of a program. Its other predicates become static inputs, so
    /// an event now means "at some time", which is how assumptions read it.
    pub(crate) fn new(program: ClausalProgram) -> StepEncoding {
        let mut rules = program.clone();
        let is_static = |predicate: PredicateId| program[predicate].is_static();
        rules.clauses.retain(|clause| is_static(clause.head.predicate));
        for predicate in &mut rules.predicates {
            if !predicate.is_static() {
                predicate.time = TimeDomain::Static;
                predicate.kind = PredicateKind::Input;
                predicate.is_kept = false;
                predicate.arrival = None;
                predicate.cancellations.clear();
            }
        }

        StepEncoding {
            structure: Arc::new(PredicateStructure::new(&program)),
            program: Arc::new(program),
            rules,
            forbidden: Vec::new(),
            given: Vec::new(),
            also_reported: Vec::new(),
            copies_by_definition: BTreeMap::new(),
            constant_count: 0,
        }
    }

    /// Whether a predicate of the program never changes, so that it needs no copies.
    pub(crate) fn is_static(&self, predicate: PredicateId) -> bool {
        self.program[predicate].is_static()
    }

    /// Whether a predicate of the program records history.
    pub(crate) fn is_history(&self, predicate: PredicateId) -> bool {
        let predicate = &self.program[predicate];
        predicate.time == TimeDomain::Global && predicate.is_kept
    }

    /// Returns the variables `X.0`, `X.1`, … for the columns of a predicate. They are the same in
    /// each call, so two literals with such rows are about the same values.
    pub(crate) fn row(&self, predicate: PredicateId) -> Vec<SmtTerm> {
        self.rules.generic_atom(predicate, "X.").arguments
    }

    /// Like [`Self::row`], with a given location.
    pub(crate) fn row_at(&self, predicate: PredicateId, node: &SmtTerm) -> Vec<SmtTerm> {
        let mut row = self.row(predicate);
        row[0] = node.clone();
        row
    }

    /// Returns a new constant, about which nothing is known.
    pub(crate) fn fresh_constant(&mut self, sort: Sort) -> SmtTerm {
        self.constant_count += 1;
        nullary(format!("some!{}", self.constant_count), sort)
    }

    /// Returns a new constant for each column of a row.
    pub(crate) fn fresh_constants(&mut self, row: &[SmtTerm]) -> Vec<SmtTerm> {
        row.iter().map(|column| self.fresh_constant(column.sort())).collect()
    }

    /// Returns the literal that a copy has a row, which is `false` for an empty copy. The
    /// parameters of the copy are filled in if the row lacks them.
    pub(crate) fn has(
        &self,
        copy: Option<impl Borrow<PredicateId>>,
        row: &[SmtTerm],
    ) -> ClauseLiteral {
        copy.map_or(truth(false), |predicate| self.atom(*predicate.borrow(), row))
    }

    /// Like [`Self::has`], for a copy that exists.
    pub(crate) fn atom(&self, predicate: PredicateId, row: &[SmtTerm]) -> ClauseLiteral {
        let arguments = [&self.parameters_of(predicate, row.len()), row].concat();
        ClauseLiteral::Positive(ClauseAtom { predicate, arguments })
    }

    /// Returns the literal that a predicate of the program, which may be static, has a row in a
    /// state.
    pub(crate) fn holds_in(
        &self,
        state: &EncodedFacts,
        predicate: PredicateId,
        row: &[SmtTerm],
    ) -> ClauseLiteral {
        match state.get(&predicate) {
            None if self.is_static(predicate) => self.atom(predicate, row),
            copy => self.has(copy, row),
        }
    }

    /// Returns the parameters of a copy whose original has `width` columns.
    fn parameters_of(&self, copy: PredicateId, width: usize) -> Vec<SmtTerm> {
        let sorts = &self.rules[copy].sorts;
        parameters(&sorts[..sorts.len() - width])
    }

    /// Returns the parameters on which the atoms of a body depend.
    pub(crate) fn parameters_in(&self, body: &[ClauseLiteral]) -> Vec<SmtTerm> {
        let atoms = body.iter().filter_map(ClauseLiteral::atom);
        let of_atoms = atoms.map(|atom| {
            let candidates = parameters(&self.rules[atom.predicate].sorts);
            Vec::from_iter(
                candidates.into_iter().filter(|parameter| atom.arguments.contains(parameter)),
            )
        });
        of_atoms.max_by_key(Vec::len).unwrap_or_default()
    }

    /// Returns the guard for a step of a node, or with [`anywhere`] for a step of each node.
    pub(crate) fn guard_at(&self, node: &SmtTerm) -> ClauseAtom {
        ClauseAtom { predicate: self.rules.node, arguments: vec![node.clone()] }
    }

    /// Returns the literal that a value is a node of the network.
    pub(crate) fn is_node(&self, node: &SmtTerm) -> ClauseLiteral {
        ClauseLiteral::Positive(self.guard_at(node))
    }

    /// Assumes that a body has no match.
    pub(crate) fn forbid(&mut self, source: AxiomSource, body: ClauseBody) {
        if let Some(body) = simplified(body) {
            self.forbidden.push((source, body));
        }
    }

    /// Says that a body has no match, as part of the description of a counterexample.
    pub(crate) fn deny(&mut self, body: ClauseBody) {
        self.forbid(AxiomSource::Goal, body);
    }

    /// Returns literals of which one is true if a node has one of the roles or is one of the
    /// nodes.
    pub(crate) fn is_among(
        &self,
        node: &SmtTerm,
        roles: &[PredicateId],
        nodes: &[SmtTerm],
    ) -> ClauseBody {
        let has_role = roles.iter().map(|role| self.has(Some(role), std::slice::from_ref(node)));
        has_role.chain(nodes.iter().map(|named| equal(named, node))).collect()
    }

    /// Adds a predicate without clauses. It has the sorts of `row`, and is named after `original`.
    pub(crate) fn declare(
        &mut self,
        original: PredicateId,
        kind: PredicateKind,
        row: &[SmtTerm],
    ) -> PredicateId {
        let program = self.program.clone();
        self.declare_named(&program[original].name, kind, row)
    }

    /// Like [`Self::declare`], with a name of its own.
    pub(crate) fn declare_named(
        &mut self,
        name: &str,
        kind: PredicateKind,
        row: &[SmtTerm],
    ) -> PredicateId {
        let is_located = false;
        let classes = Vec::new();
        let sorts = row.iter().map(SmtTerm::sort).collect();
        self.rules.add_predicate(name, TimeDomain::Static, is_located, kind, (classes, sorts))
    }

    /// Adds a clause for a declared predicate.
    pub(crate) fn add_clause(&mut self, predicate: PredicateId, (arguments, body): CopyClause) {
        let Some(body) = simplified(body) else { return };
        self.rules.clauses.push(NormalClause {
            head: ClauseAtom { predicate, arguments },
            kind: RuleKind::Deductive,
            location: None,
            step: None,
            body,
            span: None,
        });
    }

    /// Returns a copy of `original` with these clauses, or `None` if all are trivially false. An
    /// aggregate is defined by `kind` alone, so its clause only gives the sorts.
    pub(crate) fn define(
        &mut self,
        original: PredicateId,
        kind: PredicateKind,
        clauses: impl IntoIterator<Item = CopyClause>,
    ) -> PredicateCopy {
        let definition = (kind, simplified_clauses(clauses));
        // Two subsets of the same rows may differ, so they are never shared.
        if kind != PredicateKind::Subset
            && let Some(&copy) = self.copies_by_definition.get(&definition)
        {
            return Some(copy);
        }

        let (_, clauses) = &definition;
        let (first_row, _) = clauses.first()?;
        let copy = self.declare(original, kind, first_row);
        if !matches!(kind, PredicateKind::Aggregate(..)) {
            for clause in clauses {
                self.add_clause(copy, clause.clone());
            }
        }
        self.copies_by_definition.insert(definition, copy);
        Some(copy)
    }

    /// Returns a copy with the rows that match one of the bodies.
    pub(crate) fn union<const N: usize>(
        &mut self,
        original: PredicateId,
        row: &[SmtTerm],
        bodies: [ClauseBody; N],
    ) -> PredicateCopy {
        self.define(original, PredicateKind::Derived, bodies.map(|body| (row.to_vec(), body)))
    }

    /// Returns a copy with the rows that match a body.
    pub(crate) fn select(
        &mut self,
        original: PredicateId,
        row: &[SmtTerm],
        body: ClauseBody,
    ) -> PredicateCopy {
        self.union(original, row, [body])
    }

    /// Returns a copy with any subset of the rows that match a body. The solver chooses which.
    pub(crate) fn subset(
        &mut self,
        original: PredicateId,
        row: &[SmtTerm],
        body: ClauseBody,
    ) -> PredicateCopy {
        self.define(original, PredicateKind::Subset, [(row.to_vec(), body)])
    }

    /// Defines the predicate `name` as the projection of a body to some columns, and returns the
    /// literal that it has these columns.
    pub(crate) fn project(
        &mut self,
        name: &str,
        body: ClauseBody,
        columns: &[SmtTerm],
    ) -> ClauseLiteral {
        let Some(body) = simplified(body) else { return truth(false) };
        let projection = self.declare_named(name, PredicateKind::Derived, columns);
        self.add_clause(projection, (columns.to_vec(), body));
        self.atom(projection, columns)
    }

    /// Returns the facts of some predicates that `left` has at the node of a guard, and `right`
    /// lacks.
    pub(crate) fn difference(
        &mut self,
        guard: &ClauseAtom,
        left: &EncodedFacts,
        right: &EncodedFacts,
        predicates: &PredicateSet,
    ) -> EncodedFacts {
        let mut difference = EncodedFacts::new();
        for &predicate in predicates {
            if left.get(&predicate) == right.get(&predicate) {
                continue;
            }
            let row = self.row_at(predicate, &guard.arguments[0]);
            let body = vec![
                ClauseLiteral::Positive(guard.clone()),
                self.holds_in(left, predicate, &row),
                !self.holds_in(right, predicate, &row),
            ];
            insert_copy(&mut difference, predicate, self.select(predicate, &row, body));
        }
        difference
    }

    /// Returns the facts of some predicates that a state has at `from`, as facts of the node `to`.
    pub(crate) fn relocate(
        &mut self,
        state: &EncodedFacts,
        from: &SmtTerm,
        to: &SmtTerm,
        predicates: &PredicateSet,
    ) -> EncodedFacts {
        let mut relocated = EncodedFacts::new();
        for &predicate in predicates {
            let body = vec![self.holds_in(state, predicate, &self.row_at(predicate, from))];
            let copy = self.select(predicate, &self.row_at(predicate, to), body);
            insert_copy(&mut relocated, predicate, copy);
        }
        relocated
    }

    /// Returns the literal that one of the states has a fact.
    pub(crate) fn has_any_fact(&mut self, states: &[&EncodedFacts]) -> ClauseLiteral {
        let copies = states.iter().flat_map(|state| state.values());
        let clauses: Vec<CopyClause> =
            copies.map(|copy| (Vec::new(), vec![self.has(Some(copy), &self.row(*copy))])).collect();
        // The flag is no copy of anything, so it borrows the name of a built-in predicate.
        let flag = self.define(self.rules.step, PredicateKind::Derived, clauses);
        self.has(flag, &[])
    }

    /// Adds the same query about a second run of the same instance. Returns the number by which
    /// each copy in that run exceeds its original.
    pub(crate) fn add_second_run(&mut self) -> usize {
        let first_copy = self.program.predicates.len();
        let offset = self.rules.predicates.len() - first_copy;
        let shifted = |predicate: PredicateId| {
            if predicate.index() < first_copy {
                predicate
            } else {
                PredicateId::new(predicate.index() + offset)
            }
        };
        let in_second_run = |body: &[ClauseLiteral]| {
            let mut body = body.to_vec();
            for literal in &mut body {
                if let ClauseLiteral::Positive(atom) | ClauseLiteral::Negative(atom) = literal {
                    atom.predicate = shifted(atom.predicate);
                }
                for term in literal.terms_mut() {
                    *term = with_own_choices(term);
                }
            }
            body
        };

        let original = self.clone();
        for (copy, predicate) in original.rules.declarations().skip(first_copy) {
            let kind = match predicate.kind {
                PredicateKind::Aggregate(function, members) => {
                    PredicateKind::Aggregate(function, shifted(members))
                }
                kind => kind,
            };
            let twin = self.declare_named(&predicate.name, kind, &original.row(copy));
            for clause in original.rules.clauses_of(copy) {
                let row = clause.head.arguments.iter().map(with_own_choices).collect();
                self.add_clause(twin, (row, in_second_run(&clause.body)));
            }
        }
        for (source, body) in &original.forbidden {
            self.forbid(*source, in_second_run(body));
        }
        offset
    }

    /// Whether the goal of the query forbids all facts of a copy.
    pub(crate) fn is_empty(&self, copy: PredicateId) -> bool {
        self.forbidden.iter().any(|(source, body)| match &body[..] {
            [ClauseLiteral::Positive(atom)] if atom.predicate == copy => {
                *source == AxiomSource::Goal && atom.arguments == self.row(copy)
            }
            _ => false,
        })
    }

    /// Returns the predicates that the query reads with negative polarity, so that a further fact
    /// of them could invalidate a counterexample.
    pub(crate) fn negatively_read(&self) -> PredicateSet {
        let of_goal = self.forbidden.iter().filter(|(source, _)| *source == AxiomSource::Goal);
        self.negatively_read_with(of_goal.map(|(_, body)| &body[..]), Vec::new())
    }

    /// Like [`Self::negatively_read`], with these bodies as the forbidden ones. The predicates in
    /// `exact` count as read with both polarities.
    pub(crate) fn negatively_read_with<'b>(
        &self,
        forbidden: impl Iterator<Item = &'b [ClauseLiteral]>,
        exact: Vec<PredicateId>,
    ) -> PredicateSet {
        let mut stack = Vec::from_iter(occurrences(&self.given, Polarity::Positive));
        stack.extend(forbidden.flat_map(|body| occurrences(body, Polarity::Negative)));
        for predicate in exact {
            stack.extend([(predicate, Polarity::Positive), (predicate, Polarity::Negative)]);
        }

        let mut visited = BTreeSet::new();
        while let Some((predicate, polarity)) = stack.pop() {
            if !visited.insert((predicate, polarity)) {
                continue;
            }
            match self.rules[predicate].kind {
                PredicateKind::Aggregate(_, members) => {
                    stack.extend([(members, Polarity::Positive), (members, Polarity::Negative)]);
                }
                // A subset can lack a fact no matter what its clauses derive.
                PredicateKind::Subset if polarity == Polarity::Negative => {}
                _ => {
                    for clause in self.rules.clauses_of(predicate) {
                        stack.extend(occurrences(&clause.body, polarity));
                    }
                }
            }
        }

        let negative = visited.into_iter().filter(|(_, polarity)| *polarity == Polarity::Negative);
        negative.map(|(predicate, _)| predicate).collect()
    }
}

/// Whether something is read under an even or an odd number of negations.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Polarity {
    Positive,
    Negative,
}

/// Iterates over the predicates of a body with their polarities, given that of the body itself.
fn occurrences(
    body: &[ClauseLiteral],
    polarity: Polarity,
) -> impl Iterator<Item = (PredicateId, Polarity)> {
    let opposite = match polarity {
        Polarity::Positive => Polarity::Negative,
        Polarity::Negative => Polarity::Positive,
    };
    body.iter().filter_map(move |literal| match literal {
        ClauseLiteral::Positive(atom) => Some((atom.predicate, polarity)),
        ClauseLiteral::Negative(atom) => Some((atom.predicate, opposite)),
        ClauseLiteral::Test(_) | ClauseLiteral::Match { .. } => None,
    })
}

/// Renames the functions by which the solver chooses something about a run, such as `actor`. Those
/// of values, whose names continue with `/` and their sorts, are the same in all runs.
fn with_own_choices(term: &SmtTerm) -> SmtTerm {
    let parts = term.parts().iter().map(with_own_choices).collect();
    match term.head() {
        TermHead::Function(function) if !function.name.contains('/') => {
            SmtTerm::apply(format!("{}@2", function.name), parts, function.result.clone())
        }
        head => SmtTerm::new(head.clone(), parts),
    }
}
