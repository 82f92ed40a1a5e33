//! The *routine* invariants, which nearly every proof needs and nobody wants to write. They
//! correspond to `TypeOK` in TLA+: only clients have a cache, versions are not negative, each
//! replica has a clock, and so on.
//!
//! They come from a fixed list of templates, and simulated states discard the false ones. Like any
//! other cube, each is proved if a proof uses it.

use super::StateIndex;
use crate::cubes::Aspect::{self, Flying, Kept, Plain, Sent};
use crate::cubes::{self, Cube, Destructor, Operand, RelationAspect};
use crate::translate::{
    AggregateKind, ArrivalKind, ClassIndex, ClausalProgram, ClauseAtom, ClauseLiteral,
    NormalClause, PredicateId, PredicateKind, STAMP, TimeDomain, ValuePart,
};
use dedalus::program::Comparator::{self, Eq, Lt, Ne};
use dedalus::program::Value;
use dedalus::program::cube::Operand::{Constant, Variable};
use smt::terms::{SmtOperator, SmtTerm, TermHead};

/// Collects the candidates that no simulated state refutes.
pub(super) struct Templates<'t> {
    pub rules: &'t ClausalProgram,
    samples: &'t StateIndex,
    pub found: Vec<Cube>,
}

impl<'t> Templates<'t> {
    pub(super) fn new(rules: &'t ClausalProgram, samples: &'t StateIndex) -> Self {
        Templates { rules, samples, found: Vec::new() }
    }

    pub(super) fn add_all(&mut self) {
        let rules = self.rules;
        for (predicate, declaration) in rules.declarations() {
            if declaration.is_local() && rules.has_state(predicate) {
                self.add_types((Kept, simulated(rules, predicate)));
            }
            match declaration.arrival {
                Some(ArrivalKind::Timer) => self.add_types((Flying, predicate)),
                Some(ArrivalKind::Message) => {
                    self.add_types((Sent, predicate));
                    self.add_one_per_step(predicate);
                }
                Some(ArrivalKind::Offer) | None => {}
            }
        }

        for clause in &rules.clauses {
            if clause.step == Some(1) {
                self.add_first(lasting_rows(clause, rules));
            }
            if clause.is_async() {
                self.add_first(send_markers(clause, rules));
            }
        }
    }

    pub(super) fn is_sampled(&self, cube: &Cube) -> bool {
        self.samples.has_match(cube)
    }

    /// Adds the first candidate that no state matches, and returns whether there is one.
    pub(super) fn add_first(&mut self, candidates: impl IntoIterator<Item = Cube>) -> bool {
        let survivor = candidates.into_iter().find(|cube| !self.is_sampled(cube));
        let is_found = survivor.is_some();
        self.found.extend(survivor);
        is_found
    }

    fn add_types(&mut self, table: RelationAspect) {
        let any_fact = cubes::any_fact(self.rules, table);
        if !self.is_sampled(&any_fact) {
            return;
        }

        let mut varying_nodes = Vec::new();
        for (column, (class, _)) in self.rules.columns(table).into_iter().enumerate() {
            if class == STAMP || self.add_enumeration(&any_fact, column, class) {
                continue;
            }
            if class == self.rules.node_class {
                let compared = |comparator, earlier| {
                    with_test(&any_fact, comparator, column, Variable(earlier))
                };
                if self.add_first(varying_nodes.iter().map(|&earlier| compared(Ne, earlier))) {
                    continue;
                }
                for &earlier in &varying_nodes {
                    self.add_first([compared(Eq, earlier)]);
                }
                varying_nodes.push(column);
            }
            self.add_type(&any_fact, column, class);
        }
    }

    /// Says that a column has only some of the program's symbols, and returns whether that is so.
    fn add_enumeration(&mut self, any_fact: &Cube, column: usize, class: ClassIndex) -> bool {
        let mut has_other_value = any_fact.clone();
        for constant in self
            .rules
            .constants
            .iter()
            .filter(|constant| constant.class == class && constant.value.symbol().is_some())
        {
            let symbol = Constant(constant.value);
            if self.is_sampled(&with_test(any_fact, Eq, column, symbol)) {
                has_other_value.tests.push((Ne, Variable(column), symbol));
            }
        }
        self.add_first([has_other_value])
    }

    /// Says that a variable has a role, a lower bound, or a tuple whose fields have such types.
    fn add_type(&mut self, context: &Cube, variable: usize, class: ClassIndex) {
        let rules = self.rules;
        if class == rules.node_class {
            let roles = rules.predicate_ids().filter(|&predicate| rules.is_role(predicate));
            let lacks = |role| Cube {
                absent: vec![((Plain, role), vec![Variable(variable)])],
                ..context.clone()
            };
            let is_location = variable == 0;
            self.add_first(roles.chain((!is_location).then_some(rules.node)).map(lacks));
        } else if rules.numbers.contains(&class) {
            self.add_first(
                [1, 0].map(|least| with_test(context, Lt, variable, Constant(Value::Int(least)))),
            );
        }

        if context.patterns.len() == 2 {
            return;
        }
        let Some(inner) = rules.compounds.get(&class) else {
            return;
        };
        let (destructor, arity) = match inner.first_key_value() {
            Some((&ValuePart::TupleField { arity, .. }, _)) => (Destructor::Fields, arity),
            _ => (Destructor::Member, 1),
        };
        let first_part = context.bound_variables().max().unwrap_or(0) + 1;
        let parts = first_part..first_part + arity;
        let row = std::iter::once(variable).chain(parts.clone()).map(Variable).collect();
        let pattern = Cube { patterns: vec![(destructor, row)], ..Cube::default() };
        if destructor == Destructor::Fields {
            self.add_first([Cube { unless: vec![pattern.clone()], ..context.clone() }]);
        }

        let mut inside = context.clone();
        inside.conjoin(pattern);
        if self.is_sampled(&inside) {
            for (part, &class) in parts.zip(inner.values()) {
                self.add_type(&inside, part, class);
            }
        }
    }

    /// Says that a step sends a node only one message of a relation.
    fn add_one_per_step(&mut self, message: PredicateId) {
        let table = (Flying, message);
        let width = self.rules[message].sorts.len();
        let stamped_width = self.rules.columns(table).len();
        let payload =
            (1..width).map(|column| (Eq, Variable(column), Variable(stamped_width + column)));
        let is_same = Cube { tests: payload.collect(), ..Cube::default() };
        if width > 1 {
            let to_anyone =
                cubes::pair(self.rules, (Sent, message), Sent, &[width, width + 1], Vec::new());
            let to_one_node =
                cubes::pair(self.rules, table, Flying, &[0, width, width + 1], Vec::new());
            let is_ordered = self.rules.has_fifo();
            let candidates = is_ordered.then_some(to_anyone).into_iter().chain([to_one_node]);
            self.add_first(candidates.map(|both| Cube { unless: vec![is_same.clone()], ..both }));
        }
    }
}

/// Returns the predicate under which simulated states list a stored one. Of the parts of a `max` or
/// `min` lattice, they only have the result.
fn simulated(rules: &ClausalProgram, stored: PredicateId) -> PredicateId {
    let is_extremum = |&merged: &PredicateId| {
        matches!(
            rules[merged].kind,
            PredicateKind::Aggregate(AggregateKind::Least | AggregateKind::Greatest, _)
        )
    };
    rules.merged_from(stored).filter(is_extremum).unwrap_or(stored)
}

pub(super) fn with_test(
    cube: &Cube,
    comparator: Comparator,
    variable: usize,
    operand: Operand,
) -> Cube {
    let mut cube = cube.clone();
    cube.tests.push((comparator, Variable(variable), operand));
    cube
}

/// For `clock(#N, R, 0)@1 :- peer(#N, R)`, returns cubes that deny that such a row still exists:
/// with all its columns, as `clock(#N, R, _)`, and so on. A restart may remove it for one step.
fn lasting_rows(clause: &NormalClause, rules: &ClausalProgram) -> Vec<Cube> {
    let mut reader = ClauseReader::new(rules);
    let Some(location) = reader.operand(clause.head.location()) else { return Vec::new() };
    let mut condition = reader.static_part(clause);
    let is_node = ((Plain, rules.node), vec![location]);
    if !condition.present.contains(&is_node) {
        condition.present.push(is_node);
    }

    let head = Vec::from_iter(clause.head.arguments.iter().map_while(|term| reader.operand(term)));
    let mut candidates = Vec::new();
    for length in (1..=head.len()).rev() {
        let row = head[..length]
            .iter()
            .copied()
            .chain(reader.wildcards())
            .take(clause.head.arguments.len());
        let mut cube = condition.clone();
        cube.absent.push(((Kept, simulated(rules, clause.head.predicate)), row.collect()));
        candidates.push(cube.clone());
        if let Some(restarted) = rules.restarted {
            cube.absent.push(((Kept, restarted), vec![location]));
            candidates.push(cube);
        }
    }
    candidates
}

/// For `m(#P, X)@async :- …, notin told(P, X)`, returns `kept told(#N, P, X), notin sent m(#P, X)`.
/// This covers the memory of `once`, which a lemma cannot name. For a timer, it says that one which
/// has been started is always set.
fn send_markers(clause: &NormalClause, rules: &ClausalProgram) -> Vec<Cube> {
    let is_timer = rules[clause.head.predicate].arrival == Some(ArrivalKind::Timer);
    let aspect = if is_timer { Flying } else { Sent };
    let marker_without_message = |marker: &ClauseAtom| {
        let mut reader = ClauseReader::new(rules);
        let marker = reader.atom(Kept, marker)?;
        let is_broadcast = !reader.variables.contains(clause.head.location());
        let mut cube = if is_broadcast { reader.static_part(clause) } else { Cube::default() };
        let (sent, mut row) = reader.atom(aspect, &clause.head)?;
        let is_node = ((Plain, rules.node), vec![row[0]]);
        if !is_timer {
            row.extend([marker.1[0], Variable(reader.variables.len())]);
        }
        cube.conjoin(Cube {
            present: vec![marker, is_node],
            absent: vec![(sent, row)],
            ..Cube::default()
        });
        Some(cube)
    };
    let markers = clause.body.iter().filter_map(|literal| match literal {
        ClauseLiteral::Negative(atom) if rules.has_state(atom.predicate) => Some(atom),
        _ => None,
    });
    markers.filter_map(marker_without_message).collect()
}

/// Turns the simple parts of a clause into those of a cube.
pub(super) struct ClauseReader<'r> {
    rules: &'r ClausalProgram,
    variables: Vec<SmtTerm>,
}

impl<'r> ClauseReader<'r> {
    pub(super) fn new(rules: &'r ClausalProgram) -> Self {
        ClauseReader { rules, variables: Vec::new() }
    }

    /// Iterates over the variables that are still unused.
    pub(super) fn wildcards(&self) -> impl Iterator<Item = Operand> {
        (self.variables.len()..).map(Variable)
    }

    pub(super) fn operand(&mut self, term: &SmtTerm) -> Option<Operand> {
        if !term.is_variable() {
            let constant = self.rules.constants.iter().find(|constant| constant.term == *term)?;
            return Some(Constant(constant.value));
        }
        term.collect_free_variables(&mut self.variables);
        self.variables.iter().position(|variable| variable == term).map(Variable)
    }

    pub(super) fn atom(
        &mut self,
        aspect: Aspect,
        atom: &ClauseAtom,
    ) -> Option<(RelationAspect, Vec<Operand>)> {
        let row = atom.arguments.iter().map(|term| self.operand(term)).collect::<Option<_>>()?;
        Some(((aspect, atom.predicate), row))
    }

    /// Reads the static literals of a body, and leaves out those that a cube cannot have.
    pub(super) fn static_part(&mut self, clause: &NormalClause) -> Cube {
        let mut cube = Cube::default();
        for literal in &clause.body {
            if self.rules.time_of(literal) == TimeDomain::Static {
                cube.conjoin(self.static_literal(literal).unwrap_or_default());
            }
        }
        cube.present.dedup();
        cube
    }

    /// Reads an atom, or a comparison with `!=`.
    fn static_literal(&mut self, literal: &ClauseLiteral) -> Option<Cube> {
        let mut cube = Cube::default();
        match literal {
            ClauseLiteral::Positive(atom) => cube.present.push(self.atom(Plain, atom)?),
            ClauseLiteral::Negative(atom) => cube.absent.push(self.atom(Plain, atom)?),
            ClauseLiteral::Test(formula) => {
                let equation = formula.clone().negated();
                if let (TermHead::Operator(SmtOperator::Equal), [left, right]) =
                    (equation.head(), equation.parts())
                {
                    cube.tests.push((Ne, self.operand(left)?, self.operand(right)?));
                }
            }
            ClauseLiteral::Match { .. } => {}
        }
        Some(cube)
    }
}
