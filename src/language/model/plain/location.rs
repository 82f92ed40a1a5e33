//! Finds the location of each rule body, and the rules that involve several locations (semantics
//! §1, *Location*).
//!
//! A rule is *across nodes* if two of its body atoms have different locations. It is also across
//! nodes if its head holds in the same or the next step, but at another location than the body.
//! [`super::observers`] decides what happens to such rules.

use super::Plain;
use crate::tree::visit::Visit;
use crate::tree::{self, Clause, LiteralKind, Location};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{RuleKind, Spelling};
use dedalus::source::Span;
use syntax::ast::{Argument, TermKind};

/// The help for errors about locations in a program without `#`.
pub(crate) const FIRST_COLUMN_HELP: &str = "no atom of this program has a `#`, so the first \
    column is the location; to mark locations, write `p(#n, X)`";

/// The location of a rule body.
#[derive(Debug, Clone)]
pub(crate) struct BodyLocation {
    /// The location of the first atom that names one. A body without atoms has the location of its
    /// head, unless the rule is `@async`.
    pub term: Location,
    pub span: Span,
    /// The index of the body literal that names the location, if any does.
    pub naming_literal: Option<usize>,
    /// If the rule is across nodes, an atom that shows this.
    pub remote_atom: Option<RemoteAtom>,
}

impl BodyLocation {
    /// The location of a body that names none. Diagnostics about it point to `span`.
    pub(crate) fn unwritten(span: Span) -> Self {
        BodyLocation { term: Location::Omitted, span, naming_literal: None, remote_atom: None }
    }

    /// The location of an atom that has this index in its body.
    pub(crate) fn of_atom(atom: &tree::Atom, index: usize) -> Self {
        BodyLocation {
            term: atom.location.clone(),
            span: atom.location_span(),
            naming_literal: Some(index),
            remote_atom: None,
        }
    }

    /// Returns the index of the literal that names the location, if it is a negated atom.
    pub(crate) fn negated_literal(&self, clause: &Clause) -> Option<usize> {
        self.naming_literal
            .filter(|&index| matches!(clause.body[index].kind, LiteralKind::Negative(_)))
    }
}

/// An atom whose location differs from that of the body.
#[derive(Debug, Clone)]
pub(crate) struct RemoteAtom {
    pub location: Location,
    pub span: Span,
    pub is_head: bool,
}

/// Finds the location of each rule, and marks the rules with malformed locations as invalid.
pub(crate) fn locate_bodies(
    plain: &mut Plain,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<BodyLocation> {
    let mut locations = Vec::with_capacity(plain.clauses.len());
    for clause in &mut plain.clauses {
        let mut location = first_location(clause);
        let body_errors: Vec<_> = clause
            .atoms()
            .into_iter()
            .filter(|atom| atom.location.is_computed())
            .map(computed_location)
            .collect();

        if !body_errors.is_empty() {
            clause.is_valid = false;
            diagnostics.extend(body_errors);
        } else if let Some(error) = check_head(clause, plain.spelling) {
            clause.is_valid = false;
            diagnostics.push(error);
            // A body must not inherit a malformed location, which would cause further errors.
            if location.naming_literal.is_none() {
                location.term = Location::Omitted;
            }
        } else {
            location.remote_atom = find_remote_atom(clause, &location.term);
        }
        locations.push(location);
    }
    locations
}

/// Finds [`BodyLocation::term`] and where it is written.
fn first_location(clause: &Clause) -> BodyLocation {
    for (index, literal) in clause.body.iter().enumerate() {
        if let Some(atom) = literal.atom()
            && atom.location.is_written()
        {
            return BodyLocation::of_atom(atom, index);
        }
    }

    let mut location = BodyLocation::unwritten(clause.head.location_span());
    if clause.atoms().is_empty() && clause.kind() != RuleKind::Async {
        location.term = clause.head.location.clone();
    }
    location
}

fn find_remote_atom(clause: &Clause, body_location: &Location) -> Option<RemoteAtom> {
    // The first written location is that of the body, even if it is `_`.
    let mut later_atoms =
        clause.atoms().into_iter().filter(|atom| atom.location.is_written()).skip(1);
    if let Some(atom) = later_atoms.find(|atom| !atom.location.is_same_node(body_location)) {
        return Some(RemoteAtom {
            location: atom.location.clone(),
            span: atom.location_span(),
            is_head: false,
        });
    }

    let head = &clause.head;
    let is_elsewhere = head.location.is_written() && !head.location.is_same_node(body_location);
    if is_elsewhere && clause.kind() != RuleKind::Async {
        return Some(RemoteAtom {
            location: head.location.clone(),
            span: head.location_span(),
            is_head: true,
        });
    }
    None
}

/// Returns an error if the location of a deductive or inductive head does not identify a node.
fn check_head(clause: &Clause, spelling: Spelling) -> Option<Diagnostic> {
    if clause.kind() == RuleKind::Async {
        return None;
    }
    let span = clause.head.location_span();
    match clause.head.location.term() {
        Some(TermKind::Anonymous) => {
            let error = unclear_head_location(span, "the head's location is `_`");
            Some(error.help("give the location of the body a name and write it here"))
        }
        Some(TermKind::Variable(name))
            if spelling == Spelling::Hash && !clause.body.variables().contains(name) =>
        {
            let message = format!("the body does not bind the head's location `{name}`");
            let help = "an unbound location means every node only in the head of an `@async` rule";
            Some(
                Diagnostic::at(codes::HEAD_WITHOUT_LOCATION, span, message, "not in the body")
                    .help(help),
            )
        }
        None if clause.head.location.is_computed() && clause.atoms().is_empty() => {
            let message = "the head's location is an expression, and the body has no location";
            Some(unclear_head_location(span, message).help("write a constant or a variable here"))
        }
        _ => None,
    }
}

/// The error for a head whose location does not identify a node.
pub(crate) fn unclear_head_location(span: Span, message: &str) -> Diagnostic {
    Diagnostic::at(codes::HEAD_WITHOUT_LOCATION, span, message, "which node is this?")
}

fn computed_location(atom: &tree::Atom) -> Diagnostic {
    let what = match &atom.location {
        Location::Computed(argument) if matches!(**argument, Argument::Aggregate(_)) => {
            "an aggregate"
        }
        _ => "an expression",
    };
    Diagnostic::at(
        codes::COMPUTED_LOCATION,
        atom.location_span(),
        format!("the location of a body atom is {what}"),
        "not a variable or a constant",
    )
    .help("the first column is the location; write a variable here, and add the equation `X == …`")
}
