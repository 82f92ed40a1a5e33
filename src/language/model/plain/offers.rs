//! Gives each `may` or `must` rule, and each `delete` rule of a timer, a helper relation
//! ([`dedalus::program::environment`]):
//!
//! ```text
//! may 2 put(X) :- item(X);
//! delete retry(V, _)@next :- ack(V);
//! ```
//!
//! These become the following rules, where `may put` and `delete retry` are single names. A fact of
//! `may put` is an *offer*: an input that the node could take.
//!
//! ```text
//! may put(X)@async :- item(X);
//! put(X) :- may put(X);
//! delete retry(V)@async :- ack(V);
//! ```

use crate::tree::build::{Builder, numbered};
use crate::tree::{Action, Clause, ItemKind, Tree};
use dedalus::program::{HelperKind, RelationOrigin};

/// Redirects the heads to new helpers. [`super::environment`] removes the `_` from cancellations.
pub(super) fn encode(tree: &mut Tree) {
    for item in std::mem::take(&mut tree.items) {
        let ItemKind::Clause(mut clause) = item.kind else {
            tree.items.push(item);
            continue;
        };
        let keyword = match clause.action {
            Action::Offer { is_fair: false, .. } => "may",
            Action::Offer { is_fair: true, .. } => "must",
            Action::Cancel => "delete",
            _ => {
                tree.append(item.source, [ItemKind::Clause(clause)]);
                continue;
            }
        };

        let head = &mut clause.head;
        let relation = head.relation;
        let name = format!("{keyword} {}", tree.relations[relation].name);
        let origin = RelationOrigin::Helper(HelperKind::Environment, relation);
        head.relation = tree.relations.add(name, head.columns.len(), origin, head.name_span);

        let row = numbered("X", head.columns.len());
        let input = Builder(head.name_span).atom(relation, &row);
        let build = Builder(clause.span);
        let copy =
            build.clause(Action::Derive, input, vec![build.atom(head.relation, &row).holds()]);
        let copy = (clause.action != Action::Cancel)
            .then_some(Clause { is_valid: clause.is_valid, ..copy });
        tree.append(item.source, [clause].into_iter().chain(copy).map(ItemKind::Clause));
    }
}
