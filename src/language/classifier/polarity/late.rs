//! Finds the *guards* (negated literals) of rules that send or derive a fact until it has arrived.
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
//! derivations than there are. A value that the search cannot follow, such as `X + 1`, becomes an
//! unknown that never matches a value of f.

use super::PolarityBug;
use crate::dependency::Dependencies;
use dedalus::plant_bug;
use dedalus::program::{
    Destination, Expr, HeadTerm, NegatedAtom, NegatedTerm, Program, RelationId, RelationKind, Rule,
    Term, Value, VariableId,
};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of atoms that the search for one literal considers.
const MAX_ATOMS: usize = 30;

/// The maximum if the negated relation does not depend on the head. The guard is then late only if
/// its atom never holds, which is rare.
const MAX_UNRELATED_ATOMS: usize = 5;

/// Unknown values get their numbers from three separate ranges. A computed column of a guard has
/// the number of its column, and the guard's existential variables start here.
const FIRST_EXISTENTIAL: u32 = 1000;

/// The unknown values that the body of a rule introduces start here.
const FIRST_FRESH: u32 = 1_000_000;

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
struct SymbolicAtom {
    relation: RelationId,
    values: Vec<Symbol>,
}

/// Returns for each rule whether its negated literals are late.
pub(super) fn late_literals(
    program: &Program,
    dependencies: &Dependencies,
    mutation: Option<PolarityBug>,
) -> Vec<Vec<bool>> {
    plant_bug!(mutation, PolarityBug::Late, {
        let all_late = |rule: &Rule| vec![!rule.head.is_aggregated(); rule.negative.len()];
        return program.rules.iter().map(all_late).collect();
    });

    let search = GuardSearch::new(program, dependencies);
    program.rules.iter().map(|rule| search.late_guards(rule)).collect()
}

/// For each atom, the positive atoms of each body that can derive it.
type Derivations = BTreeMap<SymbolicAtom, Vec<Vec<SymbolicAtom>>>;

struct GuardSearch<'p> {
    program: &'p Program,
    dependencies: &'p Dependencies,
    rules_of: Vec<Vec<&'p Rule>>,
    /// For each relation, whether the search cannot go back from it: its facts may be given, or be
    /// merged from several derivations.
    is_opaque: Vec<bool>,
}

impl<'p> GuardSearch<'p> {
    fn new(program: &'p Program, dependencies: &'p Dependencies) -> Self {
        let mut rules_of = vec![Vec::new(); program.relations.len()];
        for rule in &program.rules {
            rules_of[rule.head.relation].push(rule);
        }

        let mut is_opaque = Vec::new();
        for relation in &program.relations {
            let is_input = relation.kind != RelationKind::Idb || relation.builtin;
            is_opaque.push(is_input || relation.lattice.is_some());
        }
        for (relation, _) in program.given_in_any_instance() {
            is_opaque[relation] = true;
        }
        // The body of a `may` or `must` rule holds in an idle step that the run need not take.
        for rule in &program.environment.inputs {
            is_opaque[rule.offer] = true;
        }

        GuardSearch { program, dependencies, rules_of, is_opaque }
    }

    /// Returns for each negated atom of a rule whether it is late.
    fn late_guards(&self, rule: &Rule) -> Vec<bool> {
        let merges = self.program.merges(rule.head.relation);
        match symbolic_head(rule) {
            Some(head) if !merges => rule
                .negative
                .iter()
                .map(|atom| {
                    atom.time.is_none() && self.is_caused_by(symbolic_guard(rule, atom), &head)
                })
                .collect(),
            _ => vec![false; rule.negative.len()],
        }
    }

    /// Returns whether `message` has held before `guard` holds, or in the same step.
    fn is_caused_by(&self, guard: SymbolicAtom, message: &SymbolicAtom) -> bool {
        if guard == *message {
            return true;
        }
        let guard = renumbered(guard);
        let Some(derivations) = self.derivations_without(message, &guard) else { return false };

        // Collect the atoms that can be derived without the message, until there are no more.
        let mut independent = BTreeSet::new();
        loop {
            let count_before = independent.len();
            for (atom, bodies) in &derivations {
                if bodies.iter().any(|body| body.iter().all(|part| independent.contains(part))) {
                    independent.insert(atom);
                }
            }
            if independent.len() == count_before {
                return !independent.contains(&guard);
            }
        }
    }

    /// Goes back from `guard` through all bodies that do not contain `message`. Returns `None` if
    /// this leads to too many atoms.
    fn derivations_without(
        &self,
        message: &SymbolicAtom,
        guard: &SymbolicAtom,
    ) -> Option<Derivations> {
        let is_related = self.dependencies.on_cycle(guard.relation, message.relation);
        let max_atoms = if is_related { MAX_ATOMS } else { MAX_UNRELATED_ATOMS };

        let mut derivations = Derivations::new();
        let mut worklist = vec![guard.clone()];
        while let Some(atom) = worklist.pop() {
            if derivations.contains_key(&atom) {
                continue;
            }
            if derivations.len() >= max_atoms {
                return None;
            }

            let mut bodies = Vec::new();
            if self.is_opaque[atom.relation] {
                // An empty body says that the atom may hold without any cause.
                bodies.push(Vec::new());
            }
            for rule in &self.rules_of[atom.relation] {
                if let Some(body) = symbolic_body(rule, &atom)
                    && !body.contains(message)
                {
                    let body: Vec<SymbolicAtom> = body.into_iter().map(renumbered).collect();
                    worklist.extend(body.iter().cloned());
                    bodies.push(body);
                }
            }
            derivations.insert(atom, bodies);
        }
        Some(derivations)
    }
}

/// Returns the facts that a negated atom of a rule looks for.
fn symbolic_guard(rule: &Rule, atom: &NegatedAtom) -> SymbolicAtom {
    let mut values = vec![evaluating_node(rule)];
    for (column, term) in (0..).zip(&atom.terms) {
        values.push(match term {
            NegatedTerm::Expr(expr) => symbol_of(expr).unwrap_or(Symbol::Unknown(column)),
            NegatedTerm::Existential(number) => Symbol::Unknown(FIRST_EXISTENTIAL + number),
        });
    }
    SymbolicAtom { relation: atom.relation, values }
}

/// Returns the fact that a rule derives, or `None` if a value of it is computed.
fn symbolic_head(rule: &Rule) -> Option<SymbolicAtom> {
    let node = match &rule.head.destination {
        Destination::Here => evaluating_node(rule),
        Destination::At(expr) => symbol_of(expr)?,
        Destination::Everywhere => Symbol::Receiver,
    };

    let mut values = vec![node];
    for term in &rule.head.terms {
        let HeadTerm::Expr(expr) = term else { return None };
        values.push(symbol_of(expr)?);
    }
    Some(SymbolicAtom { relation: rule.head.relation, values })
}

/// Returns the node at which a rule with a guard is evaluated.
fn evaluating_node(rule: &Rule) -> Symbol {
    match rule.location {
        Some(Term::Constant(value)) => Symbol::Constant(value),
        Some(Term::Variable(variable)) => Symbol::Variable(variable),
        Some(Term::Anonymous) | None => Symbol::Sender,
    }
}

fn symbol_of(expr: &Expr) -> Option<Symbol> {
    match expr {
        Expr::Constant(value) => Some(Symbol::Constant(*value)),
        Expr::Variable(variable) => Some(Symbol::Variable(*variable)),
        _ => None,
    }
}

/// Returns the positive atoms of a rule that derives `atom`. Returns `None` if it cannot derive it.
fn symbolic_body(rule: &Rule, atom: &SymbolicAtom) -> Option<Vec<SymbolicAtom>> {
    let mut bindings = match_head(rule, atom)?;

    // Whatever the head does not determine is unknown.
    let mut fresh = FIRST_FRESH;
    let mut value_of = |term: Term| {
        fresh += 1;
        match term {
            Term::Constant(value) => Symbol::Constant(value),
            Term::Variable(variable) => *bindings[variable].get_or_insert(Symbol::Unknown(fresh)),
            Term::Anonymous => Symbol::Unknown(fresh),
        }
    };
    let node = match (rule.location, &rule.head.destination) {
        (None | Some(Term::Anonymous), Destination::Here) => atom.values[0],
        (location, _) => value_of(location.unwrap_or(Term::Anonymous)),
    };

    let mut body = Vec::new();
    for premise in rule.positive.iter().filter(|premise| premise.time.is_none()) {
        let mut values = vec![node];
        values.extend(premise.terms.iter().map(|&term| value_of(term)));
        body.push(SymbolicAtom { relation: premise.relation, values });
    }
    Some(body)
}

/// Returns the values that the variables of a rule have if it derives `atom`, as far as its head
/// shows them. Returns `None` if the two have different constants in one place.
fn match_head(rule: &Rule, atom: &SymbolicAtom) -> Option<Vec<Option<Symbol>>> {
    // A computed value matches anything.
    let node = match &rule.head.destination {
        Destination::Here => rule.location.unwrap_or(Term::Anonymous),
        Destination::At(expr) => expr.to_term(),
        Destination::Everywhere => Term::Anonymous,
    };
    let columns =
        rule.head.terms.iter().map(|term| term.expr().map_or(Term::Anonymous, Expr::to_term));

    let mut bindings = vec![None; rule.variables.len()];
    for (term, &value) in std::iter::once(node).chain(columns).zip(&atom.values) {
        match (term, value) {
            (Term::Constant(expected), Symbol::Constant(actual)) if expected != actual => {
                return None;
            }
            (Term::Variable(variable), _) if bindings[variable].is_none() => {
                bindings[variable] = Some(value)
            }
            _ => {}
        }
    }
    Some(bindings)
}

/// Numbers the unknown values of an atom in the order in which they occur, so that atoms which
/// differ only in these numbers become equal.
fn renumbered(mut atom: SymbolicAtom) -> SymbolicAtom {
    let mut numbers: Vec<u32> = Vec::new();
    for value in &mut atom.values {
        if let Symbol::Unknown(number) = value {
            let position = match numbers.iter().position(|seen| seen == number) {
                Some(position) => position,
                None => {
                    numbers.push(*number);
                    numbers.len() - 1
                }
            };
            *number = position as u32;
        }
    }
    atom
}
