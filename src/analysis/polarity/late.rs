//! Finds the guards of rules that send or derive a fact until it has arrived.
//!
//! Most protocols repeat a message until it is acknowledged:
//!
//! ```text
//! msg(#B, A, X)@async :- log(#A, X), peer(#A, B), notin ack(#A, B, X);
//! ack(#A, B, X)@async :- msg(#B, A, X);
//! ```
//!
//! A negated literal `notin g` of a rule with head f is *late* if, in every run, f has held at its
//! node before g holds, or in the same step. Here, each acknowledgement comes from the message that
//! it stops. [`super`] says what follows.
//!
//! The search goes back from g. Each rule that derives g must have a positive atom in its body that
//! is f, or that is itself late. This is the greatest fixpoint over all atoms to which the search
//! leads. It is correct by induction on the derivation of g, because each atom of a body has a
//! smaller derivation. The search ignores conditions and negated atoms, so it only considers more
//! derivations than there are. Values that it cannot follow are equal to no others.

use super::Mutation;
use crate::dependency::Dependencies;
use dedalus::mutation::is_planted;
use dedalus::program::{
    Destination, Expr, HeadTerm, Kind, NegatedTerm, Program, RelationId, Rule, RuleId, Term, Value,
    VariableId,
};
use std::collections::BTreeMap;

/// The maximum number of atoms that the search for one literal considers.
const MAX_ATOMS: usize = 30;

/// The maximum if the guard does not depend on the head. It is then late only if it never holds,
/// which is rare.
const MAX_UNRELATED_ATOMS: usize = 5;

/// A value in a derivation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Symbol {
    Constant(Value),
    /// The value of a variable in the rule with the guard.
    Variable(VariableId),
    /// The node at which that rule is evaluated, if it has no name there.
    Sender,
    /// The node that receives one copy of a fact for all nodes.
    Receiver,
    /// A value that is not known. Equal numbers within an atom are the same value.
    Unknown(u32),
}

/// An atom of a derivation. Its first value is the node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Located {
    relation: RelationId,
    values: Vec<Symbol>,
}

/// Returns for each rule whether its negated literals are late.
pub fn late(
    program: &Program,
    dependencies: &Dependencies,
    mutation: Option<Mutation>,
) -> Vec<Vec<bool>> {
    if is_planted(mutation, Mutation::Late) {
        let all = |rule: &Rule| vec![!rule.head.is_aggregated(); rule.negative.len()];
        return program.rules.iter().map(all).collect();
    }
    let mut rules: Vec<Vec<RuleId>> = vec![Vec::new(); program.relations.len()];
    for (index, rule) in program.rules.iter().enumerate() {
        rules[rule.head.relation.0 as usize].push(RuleId(index as u32));
    }
    // Facts that are given have no derivation.
    let mut given: Vec<bool> =
        program.relations.iter().map(|of| of.kind != Kind::Idb || of.builtin).collect();
    for (relation, _) in program.given_in_any_instance() {
        given[relation.0 as usize] = true;
    }
    // A merged value has no single derivation.
    given
        .iter_mut()
        .zip(&program.relations)
        .for_each(|(given, relation)| *given |= relation.lattice.is_some());
    let search = GuardSearch { program, dependencies, rules, given };
    program.rules.iter().map(|rule| search.of_rule(rule)).collect()
}

struct GuardSearch<'p> {
    program: &'p Program,
    dependencies: &'p Dependencies,
    /// The rules of each relation.
    rules: Vec<Vec<RuleId>>,
    given: Vec<bool>,
}

impl GuardSearch<'_> {
    fn of_rule(&self, rule: &Rule) -> Vec<bool> {
        let merges = self.program.relation(rule.head.relation).lattice.is_some();
        let Some(head) = head(rule).filter(|_| !merges) else {
            return vec![false; rule.negative.len()];
        };
        let is_late = |atom: &dedalus::program::NegatedAtom| {
            let mut values = vec![own_place(rule)];
            values.extend(atom.terms.iter().zip(0..).map(|(term, column)| match term {
                NegatedTerm::Expr(expr) => own(expr).unwrap_or(Symbol::Unknown(column)),
                // Different numbers from those of expressions.
                NegatedTerm::Existential(number) => Symbol::Unknown(1000 + number),
            }));
            atom.time.is_none()
                && self.is_behind(Located { relation: atom.relation, values }, &head)
        };
        rule.negative.iter().map(is_late).collect()
    }

    /// Returns whether `message` has held before `guard` holds, or in the same step.
    fn is_behind(&self, guard: Located, message: &Located) -> bool {
        if guard == *message {
            return true;
        }
        // For each atom, and for each rule that derives it, the atoms of the body, one of which
        // must be behind.
        let mut reasons: BTreeMap<Located, Vec<Vec<Located>>> = BTreeMap::new();
        let is_related = self.dependencies.on_cycle(guard.relation, message.relation);
        let most = if is_related { MAX_ATOMS } else { MAX_UNRELATED_ATOMS };
        let guard = renumbered(guard);
        let mut open = vec![guard.clone()];
        while let Some(atom) = open.pop() {
            if reasons.contains_key(&atom) {
                continue;
            }
            if reasons.len() >= most {
                return false;
            }
            let relation = atom.relation.0 as usize;
            // A body without atoms is the reason for a fact that is given: nothing in it is behind
            // the message.
            let mut bodies = if self.given[relation] { vec![Vec::new()] } else { Vec::new() };
            for rule in &self.rules[relation] {
                let Some(body) = body(&self.program.rules[rule.0 as usize], &atom) else {
                    continue;
                };
                if !body.contains(message) {
                    let body: Vec<Located> = body.into_iter().map(renumbered).collect();
                    open.extend(body.iter().cloned());
                    bodies.push(body);
                }
            }
            reasons.insert(atom, bodies);
        }
        let mut behind: BTreeMap<&Located, bool> =
            reasons.keys().map(|atom| (atom, true)).collect();
        loop {
            let holds = |atom: &Located| {
                reasons[atom].iter().all(|body| body.iter().any(|atom| behind[atom]))
            };
            let lost: Vec<&Located> = behind
                .iter()
                .filter(|(atom, is)| **is && !holds(atom))
                .map(|(atom, _)| *atom)
                .collect();
            if lost.is_empty() {
                return behind[&guard];
            }
            behind.extend(lost.into_iter().map(|atom| (atom, false)));
        }
    }
}

/// Returns the fact that a rule derives, or `None` if a value of it is computed.
fn head(rule: &Rule) -> Option<Located> {
    let place = match &rule.head.destination {
        Destination::Here => own_place(rule),
        Destination::At(expr) => own(expr)?,
        Destination::Everywhere => Symbol::Receiver,
    };
    let column = |term: &HeadTerm| if let HeadTerm::Expr(expr) = term { own(expr) } else { None };
    let columns: Option<Vec<Symbol>> = rule.head.terms.iter().map(column).collect();
    Some(Located { relation: rule.head.relation, values: [vec![place], columns?].concat() })
}

/// Returns the node at which a rule with a guard is evaluated.
fn own_place(rule: &Rule) -> Symbol {
    match rule.location {
        Some(Term::Constant(value)) => Symbol::Constant(value),
        Some(Term::Variable(variable)) => Symbol::Variable(variable),
        Some(Term::Anonymous) | None => Symbol::Sender,
    }
}

fn own(expr: &Expr) -> Option<Symbol> {
    match expr {
        Expr::Constant(value) => Some(Symbol::Constant(*value)),
        Expr::Variable(variable) => Some(Symbol::Variable(*variable)),
        _ => None,
    }
}

/// Returns the positive atoms of a rule that derives `atom`. Returns `None` if it cannot derive it.
fn body(rule: &Rule, atom: &Located) -> Option<Vec<Located>> {
    let mut bound: Vec<Option<Symbol>> = vec![None; rule.variables.len()];
    let mut is_possible = true;
    let mut bind = |term: Term, symbol: Symbol| match term {
        Term::Constant(value) => {
            is_possible &= !matches!(symbol, Symbol::Constant(other) if other != value)
        }
        Term::Variable(variable) => {
            bound[variable.0 as usize].get_or_insert(symbol);
        }
        Term::Anonymous => {}
    };
    let term = |expr: &Expr| match expr {
        Expr::Constant(value) => Term::Constant(*value),
        Expr::Variable(variable) => Term::Variable(*variable),
        _ => Term::Anonymous,
    };
    let (place, columns) = atom.values.split_first()?;
    match &rule.head.destination {
        Destination::Here => bind(rule.location.unwrap_or(Term::Anonymous), *place),
        Destination::At(expr) => bind(term(expr), *place),
        Destination::Everywhere => {}
    }
    for (head, symbol) in rule.head.terms.iter().zip(columns) {
        if let HeadTerm::Expr(expr) = head {
            bind(term(expr), *symbol);
        }
    }
    if !is_possible {
        return None;
    }
    // Numbers above those of the atom.
    let mut unknown = 1_000_000;
    let mut value = |term: Term| {
        unknown += 1;
        match term {
            Term::Constant(value) => Symbol::Constant(value),
            Term::Variable(variable) => {
                *bound[variable.0 as usize].get_or_insert(Symbol::Unknown(unknown))
            }
            Term::Anonymous => Symbol::Unknown(unknown),
        }
    };
    let here = match (rule.location, &rule.head.destination) {
        (None | Some(Term::Anonymous), Destination::Here) => *place,
        (location, _) => value(location.unwrap_or(Term::Anonymous)),
    };
    let atoms = rule.positive.iter().filter(|atom| atom.time.is_none());
    let located = |atom: &dedalus::program::Atom| Located {
        relation: atom.relation,
        values: std::iter::once(here).chain(atom.terms.iter().map(|&term| value(term))).collect(),
    };
    Some(atoms.map(located).collect())
}

/// Numbers the unknown values of an atom in the order in which they occur, so that equal questions
/// are equal.
fn renumbered(mut atom: Located) -> Located {
    let mut numbers: Vec<u32> = Vec::new();
    for value in &mut atom.values {
        if let Symbol::Unknown(number) = value {
            let place = numbers.iter().position(|other| other == number).unwrap_or_else(|| {
                numbers.push(*number);
                numbers.len() - 1
            });
            *number = place as u32;
        }
    }
    atom
}
