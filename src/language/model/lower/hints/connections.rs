//! Splits a lemma by the way that its messages take.
//!
//! A message for a peer travels as a fact of its [wire](ConnectionPart::Wire), and one for another
//! node as it is written. `flying` and `sent` read both, which a cube cannot say. So a body becomes
//! several *cases*, and has a match if and only if one of them does.

use super::{HintError, reject};
use crate::tree::{Atom, Literal, LiteralKind, atoms};
use dedalus::program::connections::WIRE_COLUMNS;
use dedalus::program::cube::{Aspect, Cube, Operand, predicate_of};
use dedalus::program::{ConnectionPart, Program, RelationId};
use itertools::Itertools as _;
use syntax::ast::TermKind;

/// The number of atoms about messages on connections that a body can have. Each doubles the cases.
const MAX_SPLIT_ATOMS: usize = 8;

/// Returns the cases of a body. The first has the written names.
pub(super) fn cases(program: &Program, body: &[Literal]) -> Result<Vec<Vec<Literal>>, HintError> {
    let split = split_atoms(program, body);
    if let Some(atom) = split.get(MAX_SPLIT_ATOMS) {
        let help = format!("read at most {MAX_SPLIT_ATOMS} messages on connections at once");
        return reject(atom.span, help);
    }
    Ok(if split.is_empty() { vec![body.to_vec()] } else { split_body(program, body) })
}

/// For each message on connections that a body reads, returns the cube which says that a copy
/// between peers has avoided its connection. It has no match, and a proof that relies on the order
/// of the messages needs to know that.
pub(super) fn bypasses(program: &Program, body: &[Literal]) -> Vec<Cube> {
    let Some(connections) = program.connections() else { return Vec::new() };
    let bypass = |atom: &Atom| {
        // The addressee, the columns, the sender and the position.
        let width = 1 + program.relation(atom.relation).arity + 2;
        let row = Vec::from_iter((0..width).map(Operand::Variable));
        let sender_and_addressee = vec![row[width - 2], row[0]];
        let present = vec![
            ((atom.aspect, predicate_of(atom.relation)), row),
            ((Aspect::Plain, predicate_of(connections.peers)), sender_and_addressee),
        ];
        Cube { present, ..Cube::default() }
    };
    split_atoms(program, body).into_iter().map(bypass).collect()
}

fn split_atoms<'b>(program: &Program, body: &'b [Literal]) -> Vec<&'b Atom> {
    atoms(body).into_iter().filter(|atom| wire_of(program, atom).is_some()).collect()
}

fn wire_of(program: &Program, atom: &Atom) -> Option<RelationId> {
    match atom.aspect {
        Aspect::Flying | Aspect::Sent => {
            program.connection_helper(atom.relation, ConnectionPart::Wire)
        }
        _ => None,
    }
}

fn split_body(program: &Program, body: &[Literal]) -> Vec<Vec<Literal>> {
    let choices = body.iter().map(|literal| split_literal(program, literal));
    choices.multi_cartesian_product().map(|chosen| chosen.concat()).collect()
}

/// Returns the cases of a literal. A negation has only one, which negates each case of its operand.
fn split_literal(program: &Program, literal: &Literal) -> Vec<Vec<Literal>> {
    let with_kind = |kind| Literal { kind, span: literal.span };
    let negation = |body| with_kind(LiteralKind::Forall(body, Vec::new()));
    match &literal.kind {
        LiteralKind::Positive(atom) => {
            let positive = |copy| vec![with_kind(LiteralKind::Positive(copy))];
            copies(program, atom).map(positive).collect()
        }
        LiteralKind::Negative(atom) => {
            vec![copies(program, atom).map(LiteralKind::Negative).map(with_kind).collect()]
        }
        LiteralKind::Forall(left, right) => {
            let mut exception = left.clone();
            if !right.is_empty() {
                exception.push(negation(right.clone()));
            }
            vec![split_body(program, &exception).into_iter().map(negation).collect()]
        }
        _ => vec![vec![literal.clone()]],
    }
}

/// Iterates over an atom, and the same about its wire if it has one.
fn copies(program: &Program, atom: &Atom) -> impl Iterator<Item = Atom> {
    let on_wire = wire_of(program, atom).map(|relation| {
        let any = TermKind::Anonymous.argument(atom.name_span);
        let columns = [vec![any; WIRE_COLUMNS], atom.columns.clone()].concat();
        Atom { relation, columns, ..atom.clone() }
    });
    std::iter::once(atom.clone()).chain(on_wire)
}
