//! Finds the location of each rule body, and the rules that involve several locations (semantics
//! §1, *Location*).
//!
//! A rule is *across nodes* if two of its body atoms have different locations. It is also across
//! nodes if its head holds in the same or the next step, but at another location than the body.
//! [`super::observers`] decides what happens to such rules.

use super::drafts::{AtomDraft, Drafts, LiteralDraft, LocationTerm, RuleDraft};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{RuleKind, Spelling};
use crate::source::Span;
use crate::syntax::ast::{Argument, Expr, ExprKind, TermKind};

/// The help for errors about locations in a program without `#`.
pub(super) const FIRST_COLUMN_HELP: &str = "no atom of this program has a `#`, so the first \
    column is the location; to mark locations, write `p(#n, X)`";

/// The location of a rule body.
#[derive(Clone, Copy)]
pub(super) struct BodyLocation<'a> {
    /// The location of the first atom that names one. A body without atoms has the location of its
    /// head, unless the rule is `@async`.
    pub term: LocationTerm<'a>,
    pub span: Span,
    /// The index of the body literal that names the location, if any does.
    pub naming_literal: Option<usize>,
    /// If the rule is across nodes, an atom that shows this.
    pub remote_atom: Option<RemoteAtom<'a>>,
}

impl<'a> BodyLocation<'a> {
    /// The location of a body that names none. Diagnostics about it point to `span`.
    pub(super) fn unwritten(span: Span) -> Self {
        BodyLocation {
            term: LocationTerm::Unwritten,
            span,
            naming_literal: None,
            remote_atom: None,
        }
    }

    /// The location of an atom that has this index in its body.
    pub(super) fn of_atom(atom: &AtomDraft<'a>, index: usize) -> Self {
        BodyLocation {
            term: atom.location,
            span: atom.location_span,
            naming_literal: Some(index),
            remote_atom: None,
        }
    }

    /// Returns the index of the literal that names the location, if it is a negated atom.
    pub(super) fn negated_literal(&self, draft: &RuleDraft<'_>) -> Option<usize> {
        self.naming_literal.filter(|&index| matches!(draft.body[index], LiteralDraft::Negative(_)))
    }
}

/// An atom whose location differs from that of the body.
#[derive(Clone, Copy)]
pub(super) struct RemoteAtom<'a> {
    pub location: LocationTerm<'a>,
    pub span: Span,
    pub is_head: bool,
}

/// Finds the location of each rule, and marks the rules with malformed locations as invalid.
pub(super) fn locate_bodies<'a>(
    drafts: &mut Drafts<'a>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<BodyLocation<'a>> {
    let mut locations = Vec::with_capacity(drafts.rules.len());
    for draft in &mut drafts.rules {
        let mut location = first_location(draft);
        let body_errors: Vec<_> = draft
            .atoms()
            .filter(|atom| matches!(atom.location, LocationTerm::Computed(_)))
            .map(computed_location)
            .collect();

        if !body_errors.is_empty() {
            draft.is_valid = false;
            diagnostics.extend(body_errors);
        } else if let Some(error) = check_head(draft, drafts.spelling) {
            draft.is_valid = false;
            diagnostics.push(error);
            // A body must not inherit a malformed location, which would cause further errors.
            if location.naming_literal.is_none() {
                location.term = LocationTerm::Unwritten;
            }
        } else {
            location.remote_atom = find_remote_atom(draft, location.term);
        }
        locations.push(location);
    }
    locations
}

/// Finds [`BodyLocation::term`] and where it is written.
fn first_location<'a>(draft: &RuleDraft<'a>) -> BodyLocation<'a> {
    for (index, literal) in draft.body.iter().enumerate() {
        if let Some(atom) = literal.atom()
            && atom.location.is_written()
        {
            return BodyLocation::of_atom(atom, index);
        }
    }

    let mut location = BodyLocation::unwritten(draft.head.location_span);
    if draft.atoms().next().is_none() && draft.kind != RuleKind::Async {
        location.term = draft.head.location;
    }
    location
}

fn find_remote_atom<'a>(
    draft: &RuleDraft<'a>,
    body_location: LocationTerm<'a>,
) -> Option<RemoteAtom<'a>> {
    // The first written location is that of the body, even if it is `_`.
    let mut later_atoms = draft.atoms().filter(|atom| atom.location.is_written()).skip(1);
    if let Some(atom) = later_atoms.find(|atom| !atom.location.is_same_node(body_location)) {
        return Some(RemoteAtom {
            location: atom.location,
            span: atom.location_span,
            is_head: false,
        });
    }

    let head = &draft.head;
    let is_elsewhere = head.location.is_written() && !head.location.is_same_node(body_location);
    if is_elsewhere && draft.kind != RuleKind::Async {
        return Some(RemoteAtom {
            location: head.location,
            span: head.location_span,
            is_head: true,
        });
    }
    None
}

/// Returns an error if the location of a deductive or inductive head does not identify a node.
fn check_head(draft: &RuleDraft<'_>, spelling: Spelling) -> Option<Diagnostic> {
    if draft.kind == RuleKind::Async {
        return None;
    }
    let span = draft.head.location_span;
    match draft.head.location {
        LocationTerm::Anonymous => {
            let error = unclear_head_location(span, "the head's location is `_`");
            Some(error.help("give the location of the body a name and write it here"))
        }
        LocationTerm::Variable(name)
            if spelling == Spelling::Hash && !body_mentions(draft, name) =>
        {
            let message = format!("the body does not bind the head's location `{name}`");
            let help = "an unbound location means every node only in the head of an `@async` rule";
            Some(
                Diagnostic::at(codes::HEAD_WITHOUT_LOCATION, span, message, "not in the body")
                    .help(help),
            )
        }
        LocationTerm::Computed(_) if draft.atoms().next().is_none() => {
            let message = "the head's location is an expression, and the body has no location";
            Some(unclear_head_location(span, message).help("write a constant or a variable here"))
        }
        _ => None,
    }
}

/// The error for a head whose location does not identify a node.
pub(super) fn unclear_head_location(span: Span, message: &str) -> Diagnostic {
    Diagnostic::at(codes::HEAD_WITHOUT_LOCATION, span, message, "which node is this?")
}

fn computed_location(atom: &AtomDraft<'_>) -> Diagnostic {
    let what = match atom.location {
        LocationTerm::Computed(Argument::Aggregate(_)) => "an aggregate",
        _ => "an expression",
    };
    Diagnostic::at(
        codes::COMPUTED_LOCATION,
        atom.location_span,
        format!("the location of a body atom is {what}"),
        "not a variable or a constant",
    )
    .help("the first column is the location; write a variable here, and add the equation `X == …`")
}

/// Whether the body contains a variable.
fn body_mentions(draft: &RuleDraft<'_>, name: &str) -> bool {
    draft.body.iter().any(|literal| match literal {
        LiteralDraft::Positive(atom) | LiteralDraft::Negative(atom) => {
            matches!(atom.location, LocationTerm::Variable(variable) if variable == name)
                || atom.columns.iter().any(|argument| match argument {
                    Argument::Expr(expr) => expr_mentions(expr, name),
                    Argument::Aggregate(_) => false,
                })
        }
        LiteralDraft::Comparison(left, _, right, _)
        | LiteralDraft::Member(left, right, _)
        | LiteralDraft::NonMember(left, right, _) => {
            expr_mentions(left, name) || expr_mentions(right, name)
        }
    })
}

fn expr_mentions(expr: &Expr, name: &str) -> bool {
    match &expr.kind {
        ExprKind::Term(TermKind::Variable(variable)) => variable == name,
        ExprKind::Term(_) | ExprKind::Comprehension(_) => false,
        ExprKind::Negate(operand) => expr_mentions(operand, name),
        ExprKind::Apply(_, parts) => parts.iter().any(|part| expr_mentions(part, name)),
        ExprKind::Binary(_, left, right) => expr_mentions(left, name) || expr_mentions(right, name),
    }
}
