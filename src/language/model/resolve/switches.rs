//! Finds the *switches* of a program: conditions such as `bug == no_fencing`, with which a `const`
//! turns a rule on or off.
//!
//! A switch is an ordinary comparison, so this module changes no meaning. It only tells a rule that
//! is off on purpose from one that a typo has disabled, in the program or in `--const`.

use dedalus::diagnostic::typos::{is_one_typo_apart, nearest};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{
    Ast, Comparator, ExprKind, ItemKind, Literal, LiteralKind, TermKind, Time, all_items,
};
use syntax::visit::read;

/// A literal of a rule that compares a `const` with a symbol or an integer, by `==` or `!=`.
pub(super) struct Switch<'a> {
    /// The name of the `const`.
    name: &'a str,
    /// The value that the `const` has.
    value: &'a TermKind,
    comparator: Comparator,
    /// What the `const` is compared with.
    operand: &'a TermKind,
    /// The position of the literal.
    pub span: Span,
}

impl<'a> Switch<'a> {
    /// Returns the switches of trees in which the constants have not been replaced yet.
    pub(super) fn all_in(trees: &'a [Ast], values: &'a BTreeMap<String, TermKind>) -> Vec<Self> {
        let mut switches = Vec::new();
        for item in all_items(trees) {
            if let ItemKind::Rule(rule) = &item.kind {
                switches.extend(rule.body.iter().filter_map(|literal| Self::read(literal, values)));
            }
        }
        switches
    }

    fn read(literal: &'a Literal, values: &'a BTreeMap<String, TermKind>) -> Option<Self> {
        let LiteralKind::Comparison(left, comparator @ (Comparator::Eq | Comparator::Ne), right) =
            &literal.kind
        else {
            return None;
        };
        let (ExprKind::Term(left), ExprKind::Term(right)) = (&left.kind, &right.kind) else {
            return None;
        };

        let definition = |term: &TermKind| values.get_key_value(term.symbol()?);
        let ((name, value), operand) = match (definition(left), definition(right)) {
            (Some(definition), None) if right.constant().is_some() => (definition, right),
            (None, Some(definition)) if left.constant().is_some() => (definition, left),
            _ => return None,
        };
        Some(Switch { name, value, comparator: *comparator, operand, span: literal.span })
    }

    /// Returns whether the switch is false, and not just because two symbols differ by a typo.
    /// Numbered ones, such as `v1` and `v2`, are alternatives.
    pub(super) fn is_off_on_purpose(&self) -> bool {
        if self.comparator == Comparator::Ne {
            return self.value == self.operand;
        }
        let similar =
            self.value.symbol().and_then(|value| nearest(value, self.operand.symbol().into_iter()));
        let is_numbered =
            |term: &TermKind| term.symbol().is_some_and(|name| name.ends_with(char::is_numeric));
        self.value != self.operand && (similar.is_none() || is_numbered(self.operand))
    }
}

/// Reports a `--const` that gives a new value to a name that nothing reads. `span` is where the
/// program declares it.
pub(super) fn unread_override(trees: &[Ast], name: &str, span: Span) -> Option<Diagnostic> {
    if count_uses(trees, name) > 0 {
        return None;
    }
    let message = format!("`--const` changes `{name}`, which the program never reads");
    let error = Diagnostic::at(codes::IDLE_SWITCH_VALUE, span, message, "only declared");
    Some(error.help(format!("write `{name}` in place of its value, or leave out the option")))
}

/// Reports a `--const` that has replaced the `declared` value of `name`, if the program uses that
/// name only in switches, and none of them has the new value. That is an error if it changes no
/// switch. Otherwise it may select any other value on purpose, and gets a warning if in doubt.
pub(super) fn unknown_override(
    trees: &[Ast],
    switches: &[Switch<'_>],
    name: &str,
    declared: &TermKind,
) -> Option<Diagnostic> {
    let switches: Vec<_> = switches.iter().filter(|switch| switch.name == name).collect();
    let value = switches.first()?.value;
    let is_known = value == declared || switches.iter().any(|switch| switch.operand == value);
    // If `retries == yes` is the only test, then any other value means no.
    let is_negation = switches.iter().all(|switch| switch.operand == declared)
        && !is_misspelled_flag(value, declared);
    // `bug != none` selects any other value, but one that resembles a tested value is a typo.
    let tested = switches.iter().filter_map(|switch| switch.operand.symbol());
    let is_selected =
        switches.iter().any(|it| it.comparator == Comparator::Ne && it.operand == declared)
            && value.symbol().and_then(|value| nearest(value, tested)).is_none();
    if is_known || count_uses(trees, name) > switches.len() {
        return None;
    }

    let operands: BTreeSet<String> =
        switches.iter().map(|switch| format!("`{}`", switch.operand)).collect();
    let operands = Vec::from_iter(operands).join(", ");
    let message = format!("no rule tests for the value of `--const {name}={value}`");
    let help = format!("check the spelling: the program compares `{name}` only with {operands}");
    if switches.iter().all(|switch| switch.operand != declared) {
        let label = format!("the same as with `{name} = {declared}`");
        let error = Diagnostic::at(codes::IDLE_SWITCH_VALUE, switches[0].span, message, label);
        return Some(error.help(help));
    }
    if is_negation || is_selected || declared.symbol().is_none() {
        return None;
    }
    Some(Diagnostic::new(codes::UNKNOWN_SWITCH_VALUE, message).help(help))
}

/// Whether a value is a typo of the declared one, or of a Boolean. Pairs such as `v1` and `v2`, or
/// `sync` and `async`, are alternatives.
fn is_misspelled_flag(value: &TermKind, declared: &TermKind) -> bool {
    let Some(value) = value.symbol() else { return false };
    let resembles =
        |word: &str| word.chars().next() == value.chars().next() && is_one_typo_apart(value, word);
    !value.ends_with(char::is_numeric)
        && declared.symbol().into_iter().chain(["true", "false", "yes"]).any(resembles)
}

/// Counts the terms that are the symbol `name`, and the steps that it numbers.
fn count_uses(trees: &[Ast], name: &str) -> usize {
    let mut uses = 0;
    read::parts(all_items(trees), |part| match part {
        read::Part::Term(term, _) if term.symbol() == Some(name) => uses += 1,
        read::Part::Time(Time::Named(step)) if step == name => uses += 1,
        _ => {}
    });
    uses
}
