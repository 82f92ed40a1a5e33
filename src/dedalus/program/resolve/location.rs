//! Finds the location of each rule body, and the rules that involve several locations (semantics
//! §1, *Location*).
//!
//! A rule is *across nodes* if two of its body atoms have different locations. It is also across
//! nodes if its head holds in the same or the next step, but at another location than the body.
//! [`super::observers`] decides what happens to such rules.

use super::relations::{Draft, Drafts, Literal, Located, LocationTerm};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{RuleKind, Spelling, Symbols};
use crate::source::Span;
use crate::syntax::ast::{Argument, Expr, ExprKind, TermKind};

/// The help for errors about locations in a program without `#`.
pub const FIRST_COLUMN: &str = "no atom of this program has a `#`, so the first column is the location; to mark locations, write `p(#n, X)`";

/// The location of a rule body.
#[derive(Clone, Copy)]
pub struct BodyLocation<'a> {
    /// The location of the first atom, or in the hash spelling of the first atom that names one. A
    /// body without atoms has the location of its head, unless the rule is `@async`.
    pub own: LocationTerm<'a>,
    /// The position of this location in the source.
    pub own_span: Span,
    /// The index of the literal that names it.
    pub own_literal: Option<usize>,
    /// An atom with another location, if there is one.
    pub across: Option<Across<'a>>,
}

/// An atom whose location differs from that of the body.
#[derive(Clone, Copy)]
pub struct Across<'a> {
    pub place: LocationTerm<'a>,
    pub span: Span,
    /// Whether the atom is the head.
    pub head: bool,
}

/// Finds the location of each rule. Marks rules with invalid locations as unsound.
pub fn locate<'a>(
    drafts: &mut Drafts<'a>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<BodyLocation<'a>> {
    let spelling = drafts.spelling;
    drafts
        .rules
        .iter_mut()
        .map(|draft| {
            let (found, sound) = location(draft, spelling, diagnostics);
            draft.sound &= sound;
            found
        })
        .collect()
}

fn location<'a>(
    draft: &Draft<'a>,
    spelling: Spelling,
    diagnostics: &mut Vec<Diagnostic>,
) -> (BodyLocation<'a>, bool) {
    let mut sound = true;
    let mut found = BodyLocation {
        own: LocationTerm::Unwritten,
        own_span: draft.head.place_span,
        own_literal: None,
        across: None,
    };
    let first = draft.body.iter().enumerate().find_map(|(i, literal)| {
        literal
            .atom()
            .filter(|atom| !matches!(atom.place, LocationTerm::Unwritten))
            .map(|atom| (i, atom))
    });
    let has_atoms = draft.atoms().next().is_some();
    match first {
        Some((i, atom)) => {
            found.own = atom.place;
            found.own_span = atom.place_span;
            found.own_literal = Some(i);
        }
        None if !has_atoms && draft.kind != RuleKind::Async => found.own = draft.head.place,
        None => {}
    }
    for (i, literal) in draft.body.iter().enumerate() {
        let Some(atom) = literal.atom() else { continue };
        if let LocationTerm::Computed(_) = atom.place {
            sound = false;
            diagnostics.push(computed(atom));
        } else if Some(i) != found.own_literal
            && !matches!(atom.place, LocationTerm::Unwritten)
            && !same(found.own, atom.place)
            && found.across.is_none()
        {
            found.across = Some(Across { place: atom.place, span: atom.place_span, head: false });
        }
    }
    if sound && !head(draft, spelling, has_atoms, &mut found, diagnostics) {
        sound = false;
        if found.own_literal.is_none() {
            found.own = LocationTerm::Unwritten;
        }
    }
    if !sound {
        found.across = None;
    }
    (found, sound)
}

/// Checks the location of a deductive or inductive head against the body. The destination of an
/// `@async` head is not restricted.
fn head<'a>(
    draft: &Draft<'a>,
    spelling: Spelling,
    has_atoms: bool,
    found: &mut BodyLocation<'a>,
    diagnostics: &mut Vec<Diagnostic>,
) -> bool {
    let head = &draft.head;
    if draft.kind == RuleKind::Async {
        return true;
    }
    match head.place {
        LocationTerm::Unwritten => return true,
        LocationTerm::Anonymous => {
            diagnostics.push(
                Diagnostic::at(
                    codes::HEAD_WITHOUT_LOCATION,
                    head.place_span,
                    "the head's location is `_`",
                    "which node is this?",
                )
                .help("give the location of the body a name and write it here"),
            );
            return false;
        }
        LocationTerm::Variable(name) if spelling == Spelling::Hash && !mentions(draft, name) => {
            diagnostics.push(
                Diagnostic::at(
                    codes::HEAD_WITHOUT_LOCATION,
                    head.place_span,
                    format!("the body does not bind the head's location `{name}`"),
                    "not in the body",
                )
                .help("an unbound location means every node only in the head of an `@async` rule"),
            );
            return false;
        }
        LocationTerm::Computed(_) if !has_atoms => {
            diagnostics.push(
                Diagnostic::at(
                    codes::HEAD_WITHOUT_LOCATION,
                    head.place_span,
                    "the head's location is an expression, and the body has no location",
                    "which node is this?",
                )
                .help("write a constant or a variable here"),
            );
            return false;
        }
        LocationTerm::Variable(_) | LocationTerm::Constant(_) | LocationTerm::Computed(_) => {}
    }
    if !same(found.own, head.place) && found.across.is_none() {
        found.across = Some(Across { place: head.place, span: head.place_span, head: true });
    }
    true
}

fn computed(atom: &Located<'_>) -> Diagnostic {
    let what = match atom.place {
        LocationTerm::Computed(Argument::Aggregate(_)) => "an aggregate",
        _ => "an expression",
    };
    Diagnostic::at(
        codes::COMPUTED_LOCATION,
        atom.place_span,
        format!("the location of a body atom is {what}"),
        "not a variable or a constant",
    )
    .help("the first column is the location; write a variable here, and add the equation `X == …`")
}

/// Whether two locations are certainly equal. Two `_` are not.
pub fn same(a: LocationTerm<'_>, b: LocationTerm<'_>) -> bool {
    match (a, b) {
        (LocationTerm::Variable(a), LocationTerm::Variable(b)) => a == b,
        (LocationTerm::Constant(a), LocationTerm::Constant(b)) => a == b,
        _ => false,
    }
}

/// Whether the body contains a variable.
fn mentions(draft: &Draft<'_>, name: &str) -> bool {
    draft.body.iter().any(|literal| match literal {
        Literal::Positive(atom) | Literal::Negative(atom) => {
            matches!(atom.place, LocationTerm::Variable(other) if other == name)
                || atom.columns.iter().any(|argument| match argument {
                    Argument::Expr(expr) => mentioned(expr, name),
                    Argument::Aggregate(_) => false,
                })
        }
        Literal::Comparison(left, _, right, _) | Literal::Member(left, right, _) => {
            mentioned(left, name) || mentioned(right, name)
        }
    })
}

fn mentioned(expr: &Expr, name: &str) -> bool {
    match &expr.kind {
        ExprKind::Term(TermKind::Variable(other)) => other == name,
        ExprKind::Term(_) => false,
        ExprKind::Negate(operand) => mentioned(operand, name),
        ExprKind::Apply(_, parts) => parts.iter().any(|part| mentioned(part, name)),
        ExprKind::Binary(_, left, right) => mentioned(left, name) || mentioned(right, name),
    }
}

/// Formats a location for a message.
pub fn show(place: LocationTerm<'_>, symbols: &Symbols) -> String {
    match place {
        LocationTerm::Unwritten => "the rule's own location".to_string(),
        LocationTerm::Anonymous => "`_`".to_string(),
        LocationTerm::Variable(name) => format!("`{name}`"),
        LocationTerm::Constant(value) => format!("`{}`", symbols.show(value)),
        LocationTerm::Computed(_) => "a computed location".to_string(),
    }
}
