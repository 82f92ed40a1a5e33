//! `once m(X)@async :- B;` is edge-triggered: it sends a fact only if the body did not derive it in
//! the previous step. It stands for these rules:
//!
//! ```text
//! m_due(X) :- B;
//! m_sent(X)@next :- m_due(X);
//! m(X)@async :- m_due(X), notin m_sent(X);
//! ```
//!
//! A destination that the body binds is a column of `m_due`.
//!
//! A lemma reads this memory as `once m(#To, X) from S`. That stands for `kept m_once(#S, To, X)`,
//! where the view `m_once` has a rule for each `once` rule of m.

use crate::resolve::ConstDefinitions;
use crate::tree::build::Builder;
use crate::tree::names::FreshNames;
use crate::tree::visit::Visit;
use crate::tree::{
    Action, Atom, Clause, ItemKind, Literal, LiteralKind, Location, Relations, Tree, atoms_mut,
};
use dedalus::program::{HelperKind, RelationId};
use std::collections::{BTreeMap, BTreeSet};
use syntax::aspect::Aspect;
use syntax::ast::{Argument, Term, TermKind};

/// For each message whose memory a lemma reads, the view that has it.
pub(super) struct MemoryViews(BTreeMap<RelationId, RelationId>);

impl MemoryViews {
    /// Redirects the atoms with `once` in lemmas and ranks to views, to which [`expand`] gives
    /// rules. An atom that does not fit a `once` rule stays as it is, and is reported later.
    pub(super) fn redirect_hints(tree: &mut Tree) -> Self {
        let senders = tree.clauses().filter(|clause| clause.action == Action::SendOnce);
        let messages = BTreeSet::from_iter(senders.map(|clause| clause.head.relation));

        let mut views = BTreeMap::new();
        for item in &mut tree.items {
            let (ItemKind::Hint(_, body) | ItemKind::Rank(_, _, body)) = &mut item.kind else {
                continue;
            };
            for atom in atoms_mut(body) {
                let message = atom.relation;
                if atom.aspect == Aspect::Once && messages.contains(&message) {
                    let arity = 1 + tree.relations[message].arity;
                    let view = *views.entry(message).or_insert_with(|| {
                        tree.relations.add_helper(HelperKind::OnceMemory, message, "once", arity)
                    });
                    redirect(atom, view);
                }
            }
        }
        MemoryViews(views)
    }
}

/// Turns `once m(#To, X) from Sender` into `kept m_once(#Sender, To, X)`.
fn redirect(atom: &mut Atom, view: RelationId) {
    let stamp = atom.stamp.clone().unwrap_or_default();
    let (Location::Named(destination), [sender, None]) = (atom.location.clone(), *stamp) else {
        return;
    };

    atom.relation = view;
    atom.aspect = Aspect::Kept;
    atom.stamp = None;
    atom.location =
        Location::Named(sender.unwrap_or(Term { kind: TermKind::Anonymous, span: atom.span }));
    atom.columns.insert(0, destination.kind.argument(destination.span));
}

/// Returns the rules that a rule with `once` stands for.
pub(super) fn expand(
    mut clause: Clause,
    definitions: &ConstDefinitions,
    views: &MemoryViews,
    relations: &mut Relations,
) -> Vec<ItemKind> {
    if !clause.is_valid {
        return vec![ItemKind::Clause(Clause { action: Action::Send, ..clause })];
    }

    let head = clause.head.clone();
    if relations.merges(head.relation) {
        read_final_values(&mut clause.body, relations);
    }

    let bound_destination = bound_destination(&clause);
    let arguments = Vec::from_iter(bound_destination.iter().chain(&head.columns).cloned());
    let mut names = FreshNames::of_clause(&clause);
    let columns = column_patterns(&arguments, definitions, &mut names);
    let [due, sent] = ["due", "sent"]
        .map(|suffix| relations.add_helper(HelperKind::Once, head.relation, suffix, columns.len()));

    let build = Builder(clause.span);
    let is_due = build.atom(due, &columns);
    let was_due = build.atom(sent, &columns);
    let mut message = build.atom(head.relation, &columns[columns.len() - head.columns.len()..]);
    if let Location::Named(destination) = &head.location {
        message = message.at(&destination.kind);
    }
    let sending = vec![is_due.clone().holds(), was_due.clone().absent()];

    clause.action = Action::Derive;
    clause.head =
        Atom { relation: due, location: Location::Omitted, columns: arguments, ..head.clone() };
    let mut items = vec![
        ItemKind::Clause(clause),
        build.store(was_due.clone(), [is_due.holds()]),
        ItemKind::Clause(build.clause(Action::Send, message, sending)),
    ];

    if let Some(&view) = views.0.get(&head.relation) {
        let mut body = vec![was_due.holds()];
        let destination = match head.location.term() {
            _ if bound_destination.is_some() => None,
            None => Some(TermKind::OwnNode),
            Some(constant @ TermKind::Constant(_)) => Some(constant.clone()),
            Some(_) => {
                let anyone = names.variable("To");
                body.push(
                    build.atom(relations.node(build.0), std::slice::from_ref(&anyone)).holds(),
                );
                Some(anyone)
            }
        };
        let row = Vec::from_iter(destination.into_iter().chain(columns));
        items.push(build.derive(build.atom(view, &row), body));
    }
    items
}

/// Unlike a message that merges, `m_due` has no lattice column, so it cannot take a value that
/// still grows. The body therefore reads the final values of the step.
fn read_final_values(body: &mut [Literal], relations: &Relations) {
    for literal in body {
        if let LiteralKind::Positive(atom) = &mut literal.kind {
            atom.exact |= relations.merges(atom.relation);
        }
    }
}

/// Returns the destination, if the body binds it. Any other occurrence of the variable counts,
/// because if none of them binds it, the rule is rejected with or without `once`. In particular, it
/// must not become local to a comprehension.
fn bound_destination(clause: &Clause) -> Option<Argument> {
    let Clause { head, body, .. } = clause;
    let name = head.location.variable()?;
    let occurs = body.variables().contains(name) || head.columns.variables().contains(name);
    occurs.then(|| TermKind::Variable(name.to_string()).argument(head.location_span()))
}

/// Returns terms with which a body can read the facts of a head with these arguments. For example,
/// `X, a, X + 1, X` gives `X, a, C3, C4`. The size of a role gets a variable too, because proofs
/// would not recognize a copy of its value.
fn column_patterns(
    arguments: &[Argument],
    definitions: &ConstDefinitions,
    names: &mut FreshNames,
) -> Vec<TermKind> {
    let mut patterns = Vec::new();
    for (number, argument) in (1..).zip(arguments) {
        let pattern = match argument.as_term() {
            Some(term @ TermKind::Variable(_)) if !patterns.contains(term) => term.clone(),
            Some(term @ TermKind::Constant(_)) if !definitions.is_role_size(argument.span()) => {
                term.clone()
            }
            _ => names.variable(&format!("C{number}")),
        };
        patterns.push(pattern);
    }
    patterns
}
