//! Reports a symbol that occurs once, and is one letter or an ending away from a `const`, from a
//! symbol of a fact, or from one that occurs several times. Also rejects one that is meant as a
//! variable.

use crate::instance::Instance;
use crate::tree::visit::Visit;
use dedalus::diagnostic::typos::{is_one_typo_apart, is_surely_typo};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::source::Span;
use rustc_hash::FxHashMap;
use syntax::ast::TermKind;
use syntax::ast::{Declaration, Item, ItemKind, LiteralKind};
use syntax::singletons::singletons;
use syntax::visit::read::{Part, parts};

/// Each suspect is compared with all symbols, so their number is limited.
const MAX_SUSPECTS: usize = 100;

/// Shorter names, such as `req` and `rep`, often differ by one letter on purpose. The name of a
/// `const` may have one letter less.
const MIN_LETTERS: usize = 4;

pub(super) fn check(
    program: &Program,
    instance: &Instance,
    written: &[Item],
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut counts: FxHashMap<&str, usize> = FxHashMap::default();
    let mut count = |part| {
        if let Part::Term(term, _) = part
            && let Some(symbol) = TermKind::symbol(term)
        {
            *counts.entry(symbol).or_default() += 1;
        }
    };
    parts(written, &mut count);
    instance.read(&mut count);

    for item in written.iter().filter(|item| matches!(item.kind, ItemKind::Rule(_))) {
        diagnostics.extend(lower_case_variable(item, &counts));
    }

    let mut known = Vec::from_iter(counts.iter().filter(|(_, count)| **count > 1).map(|it| *it.0));
    instance.read(&mut |part| {
        if let Part::Term(term, _) = part {
            known.extend(term.symbol());
        }
    });
    known.retain(|name| name.len() >= MIN_LETTERS);
    for item in written {
        if let ItemKind::Declaration(Declaration::Const(constants)) = &item.kind {
            known.extend(constants.iter().map(|(name, _)| name.text.as_str()));
        }
    }
    known.retain(|name| name.len() >= MIN_LETTERS - 1 && !has_digit(name));

    // A value from `--const` is more likely to be the misspelled one, and has its own warning.
    let is_given =
        |name: &str| program.given_constants.iter().any(|it| it.ends_with(&format!("={name}")));
    known.retain(|name| !is_given(name));

    let is_switch = |span: Span| program.switched_off.iter().any(|&it| span.starts_within(it));
    let is_node = |symbol| program.nodes.iter().any(|it| program.show_value(*it) == symbol);
    let mut suspects = Vec::new();
    for_each_symbol(written.iter().filter(|it| !it.atoms().is_empty()), |symbol, span| {
        if counts[symbol] == 1 && !has_digit(symbol) && suspects.len() < MAX_SUSPECTS {
            suspects.push((symbol, span));
        }
    });

    let is_tested_value = |&(symbol, span): &(&str, Span)| {
        let mut literals = written.iter().flat_map(Item::body);
        is_given(symbol) && literals.any(|it| it.atoms().is_empty() && span.starts_within(it.span))
    };
    for (symbol, span) in suspects.into_iter().filter(|it| !is_tested_value(it)) {
        // If the right spelling occurs only once too, the one in the body gets the blame.
        let is_in_body = written.iter().flat_map(Item::body).any(|it| span.starts_within(it.span));
        let is_meant = |it: &&&str| is_in_body && is_surely_typo(symbol, it) && !is_given(it);
        let meant = counts.keys().filter(is_meant).min();
        let Some(near) = meant.or(known.iter().filter(|it| resembles(symbol, it)).min()) else {
            continue;
        };
        let quoted = format!("`{symbol}`");
        let is_reported = diagnostics.iter().any(|earlier| {
            earlier.message.contains(&quoted) || earlier.help.iter().any(|it| it.contains(&quoted))
        });
        if !is_reported && !is_node(symbol) && !is_switch(span) {
            let message = format!("the symbol {quoted} occurs only once");
            // In a positive atom, the symbol matches no fact at all.
            let is_slip = is_surely_typo(symbol, near) || is_matched(written, span);
            let code = if is_slip { codes::MISSPELLED_SYMBOL } else { codes::UNKNOWN_SYMBOL };
            let problem = Diagnostic::at(code, span, message, "misspelled?");
            diagnostics.push(problem.help(format!("did you mean `{near}`?")));
        }
    }
}

/// Returns whether a position is in a positive atom of a body.
fn is_matched(written: &[Item], span: Span) -> bool {
    let mut literals = written.iter().flat_map(Item::body);
    literals.any(|it| matches!(it.kind, LiteralKind::Positive(_)) && span.starts_within(it.span))
}

/// Rejects a symbol that only one rule has, if that also has it as a variable, or passes it on
/// as in `p(x) :- q(x);`. `counts` has the occurrences of each symbol in the program.
fn lower_case_variable(item: &Item, counts: &FxHashMap<&str, usize>) -> Option<Diagnostic> {
    let mut variables = Vec::new();
    parts([item], |part| variables.extend(part.variable().map(str::to_lowercase)));
    let mut symbols = Vec::new();
    for_each_symbol(std::iter::once(item), |symbol, span| symbols.push((symbol, span)));

    let unused = singletons(item);
    let is_unused_variable = |symbol| unused.iter().any(|(name, _)| name.to_lowercase() == symbol);
    let destination = item.atoms().first()?.location.as_ref().map(|location| location.span);
    let is_in_atom =
        |span: Span| item.atoms().iter().skip(1).any(|atom| span.starts_within(atom.span));
    let &(symbol, span) = symbols.iter().find(|&&(symbol, span)| {
        let own_count = symbols.iter().filter(|(other, _)| *other == symbol).count();
        let is_passed_on = symbols
            .iter()
            .any(|&(other, at)| other == symbol && !is_in_atom(at) && Some(at) != destination);
        let looks_like_variable =
            variables.iter().any(|name| name == symbol) || (symbol.len() <= 2 && is_passed_on);
        own_count == counts[symbol]
            && ((looks_like_variable && is_in_atom(span)) || is_unused_variable(symbol))
    })?;
    let (message, label) = if is_in_atom(span) {
        (format!("no fact of this program can have the symbol `{symbol}`"), "matches nothing")
    } else {
        (format!("`{symbol}` is a symbol, and the variable of that name is unused"), "a constant")
    };
    let error = Diagnostic::at(codes::MISSPELLED_SYMBOL, span, message, label);
    Some(error.help("a variable starts with an upper-case letter"))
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
