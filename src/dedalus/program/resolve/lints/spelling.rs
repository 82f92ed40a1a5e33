//! Warns about a symbol that occurs once, and is one letter or an ending away from a `const` or
//! from a symbol that occurs several times. Unlike [`super::constants`], this also covers heads.

use super::kinds::written_items;
use crate::diagnostic::typos::is_one_typo_apart;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::Program;
use crate::source::Span;
use crate::syntax::ast::{Ast, Declaration, Item, ItemKind};
use crate::syntax::visit::read::{Part, parts};
use rustc_hash::FxHashMap;

/// Each suspect is compared with all symbols, so their number is limited.
const MAX_SUSPECTS: usize = 100;

/// Shorter names, such as `req` and `rep`, often differ by one letter on purpose. The name of a
/// `const` may have one letter less.
const MIN_LETTERS: usize = 4;

pub(super) fn check(program: &Program, trees: &[Ast], diagnostics: &mut Vec<Diagnostic>) {
    let facts = trees.iter().flat_map(|tree| &tree.items);
    let facts = facts.filter(|item| matches!(item.kind, ItemKind::Fact(_)));
    let mut counts: FxHashMap<&str, usize> = FxHashMap::default();
    for_each_symbol(written_items(trees).iter().chain(facts), |symbol, _| {
        *counts.entry(symbol).or_default() += 1;
    });

    let mut known = Vec::from_iter(counts.iter().filter(|(_, count)| **count > 1).map(|it| *it.0));
    known.retain(|name| name.len() >= MIN_LETTERS);
    for item in written_items(trees) {
        if let ItemKind::Declaration(Declaration::Const(constants)) = &item.kind {
            known.extend(constants.iter().map(|(name, _)| name.text.as_str()));
        }
    }
    known.retain(|name| name.len() >= MIN_LETTERS - 1 && !has_digit(name));

    // A value from `--const` is more likely to be the misspelled one, and has its own warning.
    let is_given =
        |name: &str| program.given_constants.iter().any(|it| it.ends_with(&format!("={name}")));
    known.retain(|name| !is_given(name));

    let switches = trees.first().map(|tree| &tree.definitions.switched_off);
    let is_switch = |span: Span| switches.into_iter().flatten().any(|&it| span.starts_within(it));
    let is_node = |symbol| program.nodes.iter().any(|it| program.show_value(*it) == symbol);
    let mut suspects = Vec::new();
    for_each_symbol(
        written_items(trees).iter().filter(|it| !it.atoms().is_empty()),
        |symbol, span| {
            if counts[symbol] == 1 && !has_digit(symbol) && suspects.len() < MAX_SUSPECTS {
                suspects.push((symbol, span));
            }
        },
    );

    let is_tested_value = |&(symbol, span): &(&str, Span)| {
        let mut literals = written_items(trees).iter().flat_map(Item::body);
        is_given(symbol) && literals.any(|it| it.atoms().is_empty() && span.starts_within(it.span))
    };
    for (symbol, span) in suspects.into_iter().filter(|it| !is_tested_value(it)) {
        let Some(near) = known.iter().filter(|it| resembles(symbol, it)).min() else {
            continue;
        };
        let quoted = format!("`{symbol}`");
        let is_reported = diagnostics.iter().any(|earlier| {
            earlier.message.contains(&quoted) || earlier.help.iter().any(|it| it.contains(&quoted))
        });
        if !is_reported && !is_node(symbol) && !is_switch(span) {
            let message = format!("the symbol {quoted} occurs only once");
            let warning = Diagnostic::at(codes::UNKNOWN_SYMBOL, span, message, "misspelled?");
            diagnostics.push(warning.help(format!("did you mean `{near}`?")));
        }
    }
}

/// Whether two words differ by a typo, or like `abort` and `aborted`.
fn resembles(left: &str, right: &str) -> bool {
    let is_past = |word: &str, stem| matches!(word.strip_prefix(stem), Some("ed" | "ted" | "ped"));
    is_one_typo_apart(left, right) || is_past(left, right) || is_past(right, left)
}

fn for_each_symbol<'a>(
    items: impl Iterator<Item = &'a Item>,
    mut visit: impl FnMut(&'a str, Span),
) {
    parts(items, |part| {
        if let Part::Term(term, span) = part
            && let Some(symbol) = term.symbol()
        {
            visit(symbol, span);
        }
    });
}

/// Names such as `v1` and `v2` are meant to be similar.
fn has_digit(name: &str) -> bool {
    name.contains(|letter: char| letter.is_ascii_digit())
}
