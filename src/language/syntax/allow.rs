//! Reads the comments `// allow: W0707`, which silence warnings about the item that they belong to.

use super::ast::{Ast, Comment, Item, ItemKind};
use crate::diagnostic::{Code, Diagnostic, codes};
use crate::source::SourceMap;

/// Records in `sources` what the comments of a file allow. Returns a warning for each comment that
/// cannot take effect.
pub(super) fn record(tree: &Ast, sources: &mut SourceMap) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for item in &tree.items {
        for comment in comments(item) {
            for word in listed_codes(comment) {
                match codes::lint(word) {
                    Some(code) => sources.allowed.push((code, item.span)),
                    None => warnings.push(not_a_warning(comment, word)),
                }
            }
        }
    }

    for comment in &tree.closing_comments {
        for word in listed_codes(comment) {
            warnings.push(match codes::lint(word) {
                Some(_) => no_effect(comment, "no rule follows this comment").help("move it up"),
                None => not_a_warning(comment, word),
            });
        }
    }
    warnings
}

/// Returns whether a comment of an item allows a warning.
pub fn is_allowed(item: &Item, code: Code) -> bool {
    comments(item).into_iter().flat_map(listed_codes).any(|word| codes::lint(word) == Some(code))
}

fn no_effect(comment: &Comment, message: &str) -> Diagnostic {
    Diagnostic::at(codes::ALLOWS_NOTHING, comment.span, message, "has no effect")
}

fn not_a_warning(comment: &Comment, word: &str) -> Diagnostic {
    let message = format!("expected the code of a warning after `allow:`, found `{word}`");
    no_effect(comment, &message).help("copy the code from the warning, as in `// allow: W0707`")
}

/// Returns the comments before an item, inside it, and after it on its last line.
fn comments(item: &Item) -> Vec<&Comment> {
    let mut comments: Vec<&Comment> = item.leading.iter().collect();
    if let ItemKind::Rule(rule) = &item.kind {
        comments.extend(rule.body.iter().flat_map(|literal| &literal.leading));
        comments.extend(&rule.closing_comments);
    }
    comments.extend(&item.trailing);
    comments
}

/// Returns the codes in a comment such as `// allow: W0707, W0709 because …`.
fn listed_codes(comment: &Comment) -> Vec<&str> {
    let text = comment.text.trim_matches(|c: char| c == '/' || c == '*' || c.is_whitespace());
    let list = match text.split_once(':') {
        Some((keyword, list)) if keyword.eq_ignore_ascii_case("allow") => list,
        _ => return Vec::new(),
    };

    // The first word always counts as a code, so that a wrong or missing one gets a warning.
    let mut words = list.split([',', ';', ' ', '\t', '\r', '\n']).filter(|word| !word.is_empty());
    let first = words.next().unwrap_or_default();
    std::iter::once(first)
        .chain(words.take_while(|word| looks_like_code(word)))
        .map(|word| word.trim_end_matches(['.', ':']))
        .collect()
}

/// Whether a word is `vacuous`, or has a digit after its first letter, like `W0707`.
fn looks_like_code(word: &str) -> bool {
    word == codes::UNTESTED_GOAL.0 || word.as_bytes().get(1).is_some_and(u8::is_ascii_digit)
}
