//! Reads the comments `// allow: W0707`, which silence warnings about the item that they belong to.

use super::ast::{Ast, Comment, Item, ItemKind};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::SourceMap;

/// Records in `sources` what the comments of a file allow. Returns a warning for each comment that
/// cannot take effect.
pub fn read(tree: &Ast, sources: &mut SourceMap) -> Vec<Diagnostic> {
    let of_items =
        tree.items.iter().flat_map(|item| comments(item).map(|comment| (comment, Some(item.span))));
    let mut warnings = Vec::new();
    for (comment, item) in
        of_items.chain(tree.closing_comments.iter().map(|comment| (comment, None)))
    {
        let warning = |message: String| {
            Diagnostic::at(codes::ALLOWS_NOTHING, comment.span, message, "has no effect")
        };
        for word in listed(comment) {
            match (codes::warning(word), item) {
                (Some(code), Some(item)) => sources.allowed.push((code, item)),
                (Some(_), None) => {
                    warnings.push(warning("no rule follows this comment".into()).help("move it up"))
                }
                (None, _) => warnings.push(
                    warning(format!(
                        "expected the code of a warning after `allow:`, found `{word}`"
                    ))
                    .help("copy the code from the warning, as in `// allow: W0707`"),
                ),
            }
        }
    }
    warnings
}

/// Returns the comments before an item, inside it, and after it on its last line.
fn comments(item: &Item) -> impl Iterator<Item = &Comment> {
    let rule = if let ItemKind::Rule(rule) = &item.kind { Some(rule) } else { None };
    let in_body = rule.into_iter().flat_map(|rule| &rule.body).flat_map(|literal| &literal.leading);
    let closing = rule.into_iter().flat_map(|rule| &rule.closing_comments);
    item.leading.iter().chain(in_body).chain(closing).chain(&item.trailing)
}

/// Returns the words after `allow:`. The list ends at the first word that does not look like a
/// code, where a reason starts.
fn listed(comment: &Comment) -> Vec<&str> {
    let text = comment.text.trim_matches(|c: char| c == '/' || c == '*' || c.is_whitespace());
    let Some((_, list)) =
        text.split_once(':').filter(|(word, _)| word.eq_ignore_ascii_case("allow"))
    else {
        return Vec::new();
    };
    let mut words = list.split([',', ';', ' ', '\t', '\r', '\n']).filter(|word| !word.is_empty());
    let is_code = |word: &&str| {
        word.get(1..).is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
    };
    let first = words.next().unwrap_or_default();
    std::iter::once(first)
        .chain(words.take_while(is_code))
        .map(|word| word.trim_end_matches(['.', ':']))
        .collect()
}
