//! Builds queries about a few steps. Each step gets its own copy of the predicates, so all clauses
//! are static.
//!
//! A copy that is known to be empty is `None`, and copies with the same definition are shared. Many
//! obligations therefore hold without a query, because they compare a predicate with itself.

use crate::smt::terms::{Sort, Source, Term};
use crate::translate::rules::{Atom, Clause, Literal, Role, Rules, Structure, Time};
use dedalus::program::RuleKind;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// For predicates of the program, their copies. The others are empty.
pub type State = BTreeMap<usize, usize>;

/// The columns of a head, and a body.
pub type Definition = (Vec<Term>, Vec<Literal>);

/// What a step derives. Apart from `sent`, these copies may also have facts at other nodes, which
/// mean nothing.
#[derive(Debug, Clone, Default)]
pub struct Step {
    pub facts: State,
    pub carried: State,
    pub sent: State,
}

/// A query under construction.
#[derive(Clone)]
pub struct Encoding {
    /// The rules of the program, and their structure.
    pub program: Rc<Rules>,
    pub structure: Rc<Structure>,
    /// The static predicates of the program with their own numbers, and all copies.
    pub rules: Rules,
    /// Bodies that have no match.
    pub forbidden: Vec<(Source, Vec<Literal>)>,
    /// A body that has a match.
    pub given: Vec<Literal>,
    /// Further predicates that a counterexample should show.
    pub shown: Vec<usize>,
    shared: BTreeMap<(Role, Vec<Definition>), usize>,
    constants: usize,
}

/// Returns the variable for the location of a step that all nodes take.
pub fn anywhere(rules: &Rules) -> Term {
    Term::variable("Here_", rules.node_sort())
}

pub fn equal(one: &Term, other: &Term) -> Literal {
    Literal::Test(one.clone().equals(other.clone()))
}

/// Returns a body without its trivial tests, or `None` if one of them is false.
pub fn simplified(mut body: Vec<Literal>) -> Option<Vec<Literal>> {
    body.retain(|literal| *literal != Literal::Test(Term::truth(true)));
    (!body.contains(&Literal::Test(Term::truth(false)))).then_some(body)
}

impl Encoding {
    /// Starts with the static clauses of a program. Its events now mean "at some time", which is
    /// how assumptions read them.
    pub fn new(program: Rules) -> Encoding {
        let mut rules = program.clone();
        rules
            .clauses
            .retain(|clause| program.predicates[clause.head.predicate].time == Time::Static);
        for own in rules.predicates.iter_mut().filter(|own| own.time != Time::Static) {
            own.time = Time::Static;
            own.role = Role::Input;
            own.is_kept = false;
            own.arrival = None;
            own.cancellations.clear();
        }
        let structure = Rc::new(Structure::of(&program));
        Encoding {
            program: Rc::new(program),
            structure,
            rules,
            forbidden: Vec::new(),
            given: Vec::new(),
            shown: Vec::new(),
            shared: BTreeMap::new(),
            constants: 0,
        }
    }

    /// Returns variables for the columns of a predicate.
    pub fn row(&self, predicate: usize) -> Vec<Term> {
        self.rules.general(predicate, "X.").arguments
    }

    /// Like [`Self::row`], with a given location.
    pub fn row_at(&self, predicate: usize, node: &Term) -> Vec<Term> {
        [std::slice::from_ref(node), &self.row(predicate)[1..]].concat()
    }

    /// Returns a new constant, about which nothing is known.
    pub fn constant(&mut self, sort: Sort) -> Term {
        self.constants += 1;
        Term::apply(format!("some!{}", self.constants), Vec::new(), sort)
    }

    /// Returns the literal that a copy has a row. If the copy has more columns, its first ones are
    /// the parameters of its step.
    pub fn has(&self, copy: Option<&usize>, row: &[Term]) -> Literal {
        let Some(&predicate) = copy else { return Literal::Test(Term::truth(false)) };
        Literal::Positive(Atom {
            predicate,
            arguments: [&self.parameters(predicate, row.len()), row].concat(),
        })
    }

    fn parameters(&self, copy: usize, width: usize) -> Vec<Term> {
        let sorts = &self.rules.predicates[copy].sorts;
        (0..sorts.len() - width)
            .map(|at| Term::variable(format!("P{at}_"), sorts[at].clone()))
            .collect()
    }

    /// Returns the guard for a step of a node, or with [`anywhere`] of each node.
    pub fn at(&self, node: &Term) -> Atom {
        Atom { predicate: self.rules.node, arguments: vec![node.clone()] }
    }

    pub fn is_node(&self, node: &Term) -> Literal {
        Literal::Positive(self.at(node))
    }

    pub fn forbid(&mut self, source: Source, body: Vec<Literal>) {
        self.forbidden.extend(simplified(body).map(|body| (source, body)));
    }

    /// Adds a predicate without clauses for such rows. It is named after the predicate `of`.
    pub fn declare(&mut self, of: usize, role: Role, row: &[Term]) -> usize {
        let sorts = row.iter().map(Term::sort).collect();
        self.rules.add(
            &self.program.predicates[of].name,
            Time::Static,
            false,
            role,
            (Vec::new(), sorts),
        )
    }

    pub fn derive(&mut self, predicate: usize, (arguments, body): Definition) {
        let head = Atom { predicate, arguments };
        let clause = |body| Clause {
            head,
            kind: RuleKind::Deductive,
            place: None,
            step: None,
            body,
            span: None,
        };
        self.rules.clauses.extend(simplified(body).map(clause));
    }

    /// Returns a predicate with these clauses, unless it is empty. Each [`Role::Subset`] is a new
    /// one.
    pub fn define(
        &mut self,
        of: usize,
        role: Role,
        clauses: impl IntoIterator<Item = Definition>,
    ) -> Option<usize> {
        let clauses: Vec<Definition> =
            clauses.into_iter().filter_map(|(row, body)| Some((row, simplified(body)?))).collect();
        let key = (role, clauses);
        if let Some(&known) = self.shared.get(&key).filter(|_| role != Role::Subset) {
            return Some(known);
        }
        let predicate = self.declare(of, role, &key.1.first()?.0);
        key.1
            .iter()
            .filter(|_| !matches!(role, Role::Aggregate(..)))
            .for_each(|clause| self.derive(predicate, clause.clone()));
        self.shared.insert(key, predicate);
        Some(predicate)
    }

    /// Returns a predicate with the rows that match one of the bodies.
    pub fn union<const N: usize>(
        &mut self,
        of: usize,
        row: &[Term],
        bodies: [Vec<Literal>; N],
    ) -> Option<usize> {
        self.define(of, Role::Derived, bodies.map(|body| (row.to_vec(), body)))
    }

    /// Returns a predicate with any subset of the rows that match a body.
    pub fn subset(&mut self, of: usize, row: &[Term], body: Vec<Literal>) -> Option<usize> {
        self.define(of, Role::Subset, [(row.to_vec(), body)])
    }

    /// Returns the copy of a predicate in a state. A static one needs none.
    pub fn copy<'s>(&self, state: &'s State, predicate: &'s usize) -> Option<&'s usize> {
        state
            .get(predicate)
            .or((self.program.predicates[*predicate].time == Time::Static).then_some(predicate))
    }

    /// Returns a clause as the node `here` evaluates it on some facts.
    pub fn instantiate(&self, clause: &Clause, here: &Term, facts: &State) -> Definition {
        let images = Vec::from_iter(
            clause.place.clone().filter(Term::is_variable).map(|place| (place, here.clone())),
        );
        let read = |mut literal: Literal| {
            literal.terms_mut().into_iter().for_each(|term| *term = term.replacing(&images));
            match &literal {
                Literal::Positive(atom) => {
                    self.has(self.copy(facts, &atom.predicate), &atom.arguments)
                }
                Literal::Negative(atom) => {
                    !self.has(self.copy(facts, &atom.predicate), &atom.arguments)
                }
                _ => literal,
            }
        };
        let place = clause
            .place
            .iter()
            .flat_map(|place| [self.is_node(here), equal(&place.replacing(&images), here)]);
        let row = clause.head.arguments.iter().map(|term| term.replacing(&images)).collect();
        (row, place.chain(clause.body.iter().cloned().map(read)).collect())
    }

    /// Returns a history predicate after a step of `actor`. `facts` has the facts of this step, and
    /// the history before it.
    pub fn history_after(&mut self, history: usize, actor: &Term, facts: &State) -> Option<usize> {
        let row = self.row(history);
        let mut clauses = vec![(row.clone(), vec![self.has(facts.get(&history), &row)])];
        clauses.extend(
            self.program.clauses_of(history).map(|clause| self.instantiate(clause, actor, facts)),
        );
        self.define(history, Role::Derived, clauses)
    }

    /// Evaluates one step for each match of `guard`, whose first column is the node and whose
    /// others are the parameters `P0_`, `P1_`, and so on. Only the rules for the predicates in
    /// `cone` apply. A clause for a numbered step is no rule: [`super::system`] makes it part of
    /// the first state, or replaces its number by an event.
    pub fn step(
        &mut self,
        guard: &Atom,
        state: &State,
        batch: &State,
        cone: &BTreeSet<usize>,
    ) -> Step {
        let (program, structure) = (self.program.clone(), self.structure.clone());
        let here = &guard.arguments[0];
        let mut order: Vec<usize> = cone
            .iter()
            .copied()
            .filter(|&at| program.predicates[at].time != Time::Static)
            .collect();
        order.sort_by_key(|&at| structure.within_step[at]);
        let mut step = Step { facts: state.clone(), ..Step::default() };
        let clauses =
            |encoding: &Self, at: usize, kind: RuleKind, facts: &State, sources: &[&State]| {
                let row = || encoding.row_at(at, here);
                let given = sources.iter().filter_map(|source| source.get(&at));
                let given = given.map(|copy| {
                    (row(), vec![encoding.is_node(here), encoding.has(Some(copy), &row())])
                });
                let rules = program
                    .clauses_of(at)
                    .filter(|clause| clause.kind == kind && clause.step.is_none());
                given
                    .chain(rules.map(|clause| encoding.instantiate(clause, here, facts)))
                    .collect::<Vec<_>>()
            };
        for &at in order.iter().filter(|&&at| structure.is_recursive[at]) {
            step.facts.insert(
                at,
                self.declare(at, Role::Derived, &[&guard.arguments[1..], &self.row(at)].concat()),
            );
        }
        for &at in &order {
            let deductive = clauses(self, at, RuleKind::Deductive, &step.facts, &[state, batch]);
            let copy = match (program.predicates[at].role, structure.is_recursive[at]) {
                (Role::Aggregate(summary, members), true) => {
                    self.rules.predicates[step.facts[&at]].role = step
                        .facts
                        .get(&members)
                        .map_or(Role::Derived, |&copy| Role::Aggregate(summary, copy));
                    continue;
                }
                (_, true) => {
                    deductive
                        .into_iter()
                        .for_each(|clause| self.derive(step.facts[&at], guarded(guard, clause)));
                    continue;
                }
                (Role::Aggregate(summary, members), false) => {
                    step.facts.get(&members).and_then(|&copy| {
                        let row = [
                            self.parameters(copy, program.predicates[members].sorts.len()),
                            self.row(at),
                        ]
                        .concat();
                        self.define(at, Role::Aggregate(summary, copy), [(row, Vec::new())])
                    })
                }
                (_, false) => self.in_step(at, guard, deductive, true),
            };
            step.facts.extend(copy.map(|copy| (at, copy)));
        }
        for at in order {
            let kept = program.predicates[at].is_kept.then_some(&step.facts);
            let inductive = clauses(self, at, RuleKind::Inductive, &step.facts, kept.as_slice());
            step.carried.extend(self.in_step(at, guard, inductive, true).map(|copy| (at, copy)));
            let mut sending = clauses(self, at, RuleKind::Async, &step.facts, &[]);
            sending.iter_mut().for_each(|(row, body)| body.push(self.is_node(&row[0])));
            step.sent.extend(self.in_step(at, guard, sending, false).map(|copy| (at, copy)));
        }
        step
    }

    /// Defines a copy, which has the parameters of the guard if it depends on them. With
    /// `is_local`, only the facts at the guard's node matter, so a clause that merely repeats a
    /// predicate is replaced by that predicate.
    fn in_step(
        &mut self,
        of: usize,
        guard: &Atom,
        clauses: Vec<Definition>,
        is_local: bool,
    ) -> Option<usize> {
        let clauses: Vec<Definition> =
            clauses.into_iter().filter_map(|(row, body)| Some((row, simplified(body)?))).collect();
        let here = &guard.arguments[0];
        if let [(row, body)] = &clauses[..]
            && let [place, Literal::Positive(atom)] = &body[..]
            && is_local
            && *place == self.is_node(here)
            && atom.arguments == *row
            && row[0] == *here
            // The first column of a shared predicate need not be a node.
            && self.program.predicates.get(atom.predicate).is_none_or(|own| own.is_located)
            && (1..row.len()).all(|at| row[at].is_variable() && !row[..at].contains(&row[at]))
        {
            return Some(atom.predicate);
        }
        let mut atoms = clauses.iter().flat_map(|(_, body)| body).filter_map(Literal::atom);
        let has_parameters = guard
            .arguments
            .get(1)
            .is_some_and(|first| atoms.any(|atom| atom.arguments.contains(first)));
        self.define(
            of,
            Role::Derived,
            clauses
                .into_iter()
                .map(|clause| if has_parameters { guarded(guard, clause) } else { clause }),
        )
    }

    /// Returns, for some predicates, the facts that one state has at the node of the guard and
    /// another one lacks.
    pub fn without(
        &mut self,
        guard: &Atom,
        one: &State,
        other: &State,
        predicates: &BTreeSet<usize>,
    ) -> State {
        let only = |at: &usize| {
            let row = self.row_at(*at, &guard.arguments[0]);
            let body = vec![
                Literal::Positive(guard.clone()),
                self.has(self.copy(one, at), &row),
                !self.has(self.copy(other, at), &row),
            ];
            Some((*at, self.union(*at, &row, [body])?))
        };
        predicates.iter().filter(|at| one.get(at) != other.get(at)).filter_map(only).collect()
    }

    /// Returns the literal that one of the states has a fact.
    pub fn any(&mut self, states: &[State]) -> Literal {
        let clauses: Vec<Definition> = states
            .iter()
            .flat_map(State::values)
            .map(|copy| (Vec::new(), vec![self.has(Some(copy), &self.row(*copy))]))
            .collect();
        let any = self.define(self.rules.step, Role::Derived, clauses);
        self.has(any.as_ref(), &[])
    }

    /// Returns the predicates of which a further fact could make the query false.
    pub fn negated(&self) -> BTreeSet<usize> {
        let signed = |literal: &Literal, sign: bool| {
            Some((literal.atom()?.predicate, matches!(literal, Literal::Positive(_)) == sign))
        };
        let forbidden = self
            .forbidden
            .iter()
            .filter(|(source, _)| *source == Source::Goal)
            .flat_map(|(_, body)| body);
        let mut open: Vec<(usize, bool)> = self
            .given
            .iter()
            .filter_map(|one| signed(one, true))
            .chain(forbidden.filter_map(|one| signed(one, false)))
            .collect();
        let mut seen = BTreeSet::new();
        while let Some((at, sign)) = open.pop() {
            match self.rules.predicates[at].role {
                _ if !seen.insert((at, sign)) => {}
                Role::Aggregate(_, members) => open.extend([(members, true), (members, false)]),
                Role::Subset if !sign => {}
                _ => open.extend(
                    self.rules
                        .clauses_of(at)
                        .flat_map(|clause| &clause.body)
                        .filter_map(|one| signed(one, sign)),
                ),
            }
        }
        seen.into_iter().filter(|(_, sign)| !sign).map(|(at, _)| at).collect()
    }

    /// Returns the facts that a state has at one node, as facts of another node.
    pub fn moved(
        &mut self,
        state: &State,
        from: &Term,
        to: &Term,
        predicates: &BTreeSet<usize>,
    ) -> State {
        let moved = |at: &usize| {
            let body = vec![self.has(self.copy(state, at), &self.row_at(*at, from))];
            Some((*at, self.union(*at, &self.row_at(*at, to), [body])?))
        };
        predicates.iter().filter_map(moved).collect()
    }
}

/// Gives a clause the parameters of a guard as its first columns.
pub fn guarded(guard: &Atom, (row, body): Definition) -> Definition {
    (
        [&guard.arguments[1..], &row].concat(),
        [vec![Literal::Positive(guard.clone())], body].concat(),
    )
}
