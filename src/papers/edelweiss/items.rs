//! Turns new and changed rules into items of a syntax tree, keeping the author's comments.

use crate::clause::TextClause;
use dedalus::program::Spelling;

use syntax::ast::{Comment, Item, ItemKind, Spacing};

use questions::rewrite::{parse_added, wrap_as_comments};

/// A rule that a rewrite adds or changes.
#[derive(Debug, Clone)]
pub(crate) struct NewRule {
    /// The rule.
    pub clause: TextClause,
    /// The text of a comment above it.
    pub comment: Option<String>,
}

impl NewRule {
    /// Creates a rule without a comment.
    pub(crate) fn new(clause: TextClause) -> Self {
        NewRule { clause, comment: None }
    }

    /// Returns the item of the rule, which inherits the comments of the item that it replaces.
    pub(crate) fn into_item(self, replaced: Option<Item>, spelling: Spelling) -> Item {
        let mut item = parse_added(&self.clause.text(spelling)).remove(0);
        if let Some(replaced) = replaced {
            inherit_comments(&mut item, replaced);
        }
        if let Some(comment) = self.comment {
            item.leading.extend(wrap_as_comments(&comment));
        }
        item
    }
}

/// Returns the rules with a comment above the first one.
pub(crate) fn commented(comment: String, clauses: Vec<TextClause>) -> Vec<NewRule> {
    let mut rules: Vec<NewRule> = clauses.into_iter().map(NewRule::new).collect();
    if let Some(first) = rules.first_mut() {
        first.comment = Some(comment);
    }
    rules
}

/// Returns the items of the rules that replace an item, at its position. The first one inherits its
/// comments.
pub(crate) fn replace_item(replaced: Item, rules: Vec<NewRule>, spelling: Spelling) -> Vec<Item> {
    let span = replaced.span;
    let mut replaced = Some(replaced);
    rules
        .into_iter()
        .map(|rule| Item { span, ..rule.into_item(replaced.take(), spelling) })
        .collect()
}

/// Comments from inside the old rule move above the new one.
fn inherit_comments(new: &mut Item, old: Item) {
    new.span = old.span;
    new.leading = old.leading;
    new.trailing = old.trailing;
    new.follows_empty_line = old.follows_empty_line;
    if let ItemKind::Rule(rule) = old.kind {
        let in_body = rule.body.into_iter().flat_map(|literal| literal.leading);
        for comment in in_body.chain(rule.closing_comments) {
            new.leading.push(Comment { spacing: Spacing::NewLine, ..comment });
        }
    }
}
