//! Finds the item that best explains the conflicts of kinds, and words the warning.
//!
//! We solve the constraints again without each item that touches a conflict. The best suspects are
//! those whose removal ends the most conflicts. Among them we prefer one that a swap of two
//! arguments repairs, above all if its variables then fit the names of the columns. Next comes one
//! without which fewer symbols must pass for placeholders, and then one that
//! the rest of the program has the most evidence against.

use super::constraints::{Column, Constraint};
use super::{Evidence, KindInference, Sorts, Source, ValueKind, solve};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Spelling;
use itertools::Itertools;
use std::cmp::Reverse;
use syntax::allow::is_allowed;
use syntax::ast::{Atom, Item, ItemKind};
use syntax::singletons::singletons;

/// About how many constraints all trials together may apply, which bounds the time for a large
/// generated program.
const MAX_WORK: usize = 2_000_000;

/// The number of equally good suspects that the warning shows beside the first.
const MAX_OTHER_SUSPECTS: usize = 2;

/// An item whose removal ends conflicts.
struct Suspect<'a> {
    /// Its index in [`KindInference::items`].
    index: usize,
    remaining_conflicts: usize,
    /// How many sorts still need a placeholder to have a single kind.
    placeholders: usize,
    /// How many columns have a kind without the item.
    known_columns: usize,
    /// An atom and two of its arguments, if swapping these ends the same conflicts.
    repair: Option<(&'a Atom, [usize; 2])>,
}

impl<'a> KindInference<'a> {
    /// Adds at most one warning. It replaces warnings about messages that go to no node, if these
    /// are probably its consequences, and is an error if a swap of arguments then explains them.
    pub(in super::super) fn check(mut self, diagnostics: &mut Vec<Diagnostic>) {
        if count_conflicts(&self.sorts) == 0 {
            return;
        }
        let suspects = self.best_suspects();
        // The warning about lost messages is the one that shows where an address comes from.
        let is_about_address =
            |it: &Diagnostic| codes::RULE_OUTSIDE.covers(it.code) && !it.secondary.is_empty();
        let is_about_network =
            |it: &Diagnostic| is_about_address(it) || codes::NODE_UNKNOWN.covers(it.code);
        if diagnostics.iter().any(is_about_network) && self.may_lack_node(&suspects) {
            return;
        }
        let loses_messages = diagnostics.iter().any(is_about_address);
        let has_repair = suspects.iter().any(|it| it.repair.is_some());
        diagnostics.retain(|it| it.is_error() || !is_about_address(it));
        if !suspects.iter().any(|it| self.has_warning(self.items[it.index].0, diagnostics)) {
            let is_sure = loses_messages && has_repair;
            let code = if is_sure { codes::SWAPPED_ADDRESS } else { codes::MIXED_KINDS };
            diagnostics.extend(self.warning(&suspects).map(|it| Diagnostic { code, ..it }));
        }
    }

    /// Whether the conflict may only be a symbol that is missing from the network.
    fn may_lack_node(&self, suspects: &[Suspect<'a>]) -> bool {
        let is_name = |it: &Evidence<'_>| matches!(it.kind, ValueKind::Symbol | ValueKind::Node);
        suspects.iter().all(|it| it.repair.is_none())
            && conflicts(&self.sorts).all(|(_, kinds)| kinds.iter().all(is_name))
    }

    /// Returns the suspects that end the most conflicts, with the most likely first.
    fn best_suspects(&mut self) -> Vec<Suspect<'a>> {
        let size: usize = self.items.iter().map(|(_, constraints)| constraints.len()).sum();
        let mut trials = MAX_WORK / size.max(1) + 1;
        let is_in_conflict = |it: &Constraint<'_>| self.sorts.facts(it.slot()).kinds().len() > 1;
        let involved = self.items.iter().positions(|(_, list)| list.iter().any(is_in_conflict));

        let suspects = involved.rev().take(trials).map(|index| {
            let sorts = self.solve_with(index, &[]);
            let columns = self.writer.columns.values();
            let known_columns = columns.filter(|&&it| !sorts.facts(it).kinds().is_empty()).count();
            Suspect {
                index,
                remaining_conflicts: count_conflicts(&sorts),
                placeholders: sorts.sorts().filter(|&it| sorts.facts(it).has_placeholder()).count(),
                known_columns,
                repair: None,
            }
        });
        let mut suspects = suspects.min_set_by_key(|it| it.remaining_conflicts);
        for suspect in &mut suspects {
            suspect.repair = self.find_repair(suspect, &mut trials);
        }

        // An input is what its author says it is, so a rule is more likely to be wrong.
        let is_fact = |it: &Suspect<'_>| matches!(self.items[it.index].0.kind, ItemKind::Fact(_));
        suspects.sort_by_key(|it| {
            let fit = it.repair.map(|(atom, swapped)| self.fitting_names(atom, swapped));
            (is_fact(it), Reverse(fit), it.placeholders, Reverse(it.known_columns))
        });
        suspects
    }

    /// Returns how many more variables start with the letter of their column after a swap.
    fn fitting_names(&self, atom: &Atom, [left, right]: [usize; 2]) -> i32 {
        let Some(columns) = self.writer.declared.get(&atom.name.text) else { return 0 };
        let initial = |name: &str| name.chars().next().map(|it| it.to_ascii_lowercase());
        let fits = |argument: usize, column: usize| {
            let names = atom.arguments[argument].as_variable().zip(columns.names.get(column));
            i32::from(names.is_some_and(|(variable, it)| initial(variable) == initial(&it.text)))
        };
        fits(left, right) + fits(right, left) - fits(left, left) - fits(right, right)
    }

    fn find_repair(
        &mut self,
        suspect: &Suspect<'a>,
        trials: &mut usize,
    ) -> Option<(&'a Atom, [usize; 2])> {
        let item = self.items[suspect.index].0;
        for atom in item.atoms() {
            for [left, right] in (0..atom.arguments.len()).array_combinations() {
                *trials = trials.checked_sub(1)?;
                self.writer.swap = Some((atom.span, [left, right]));
                let swapped = self.writer.item(item);
                if count_conflicts(&self.solve_with(suspect.index, &swapped))
                    == suspect.remaining_conflicts
                {
                    return Some((atom, [left, right]));
                }
            }
        }
        None
    }

    /// Solves the constraints with others in place of those of one item.
    fn solve_with(&self, replaced: usize, constraints: &[Constraint<'a>]) -> Sorts<'a> {
        let others = self.items.iter().enumerate().filter(|(index, _)| *index != replaced);
        solve(self.writer.slot_count, others.flat_map(|(_, (_, list))| list).chain(constraints))
    }

    /// Whether another warning already points at a slip in an item.
    fn has_warning(&self, item: &Item, diagnostics: &[Diagnostic]) -> bool {
        let has_singleton = self.writer.spelling == Spelling::Hash
            && !singletons(item).is_empty()
            && !is_allowed(item, codes::SINGLETON_VARIABLE);
        let is_about_item = |warning: &Diagnostic| {
            [codes::UNKNOWN_SYMBOL, codes::NAMED_AFTER_OTHER_COLUMN, codes::EVERY_NODE]
                .iter()
                .any(|code| code.covers(warning.code))
                && warning.primary.as_ref().is_some_and(|it| it.span.starts_within(item.span))
                && !is_allowed(item, warning.code)
        };
        has_singleton || diagnostics.iter().any(is_about_item)
    }

    fn warning(&self, suspects: &[Suspect<'a>]) -> Option<Diagnostic> {
        let (suspect, others) = suspects.split_first()?;
        let (constraint, [first, second]) = self.first_conflict(suspect.index)?;

        let mut message = format!("{} are mixed with {}", first.kind, second.kind);
        if let Constraint::Same(.., Some(column)) = constraint {
            message = format!("{message} in {}", self.describe(column));
        }
        let span = constraint.span();
        let label = match [first, second].into_iter().find(|it| it.span == span) {
            Some(evidence) => describe_evidence(&evidence),
            None => "they meet here".to_string(),
        };
        let mut warning = Diagnostic::at(codes::MIXED_KINDS, span, message, label);
        for evidence in [first, second].iter().filter(|it| it.span != span) {
            warning = warning.with_label(evidence.span, describe_evidence(evidence));
        }

        let rivals =
            others.iter().filter(|it| !matches!(self.items[it.index].0.kind, ItemKind::Fact(_)));
        for other in rivals.take(MAX_OTHER_SUSPECTS) {
            let span = match other.repair {
                Some((atom, _)) => atom.span,
                None => self.first_conflict(other.index).map_or(span, |(it, _)| it.span()),
            };
            if warning.primary.iter().chain(&warning.secondary).all(|it| it.span != span) {
                warning = warning.with_label(span, "or the slip is here");
            }
        }
        Some(warning.help(advice(suspect, first, second)))
    }

    /// Adds an item to all others, up to its first constraint that makes a new conflict. Returns
    /// that constraint, and the evidence for two of the kinds.
    fn first_conflict(&self, index: usize) -> Option<(Constraint<'a>, [Evidence<'a>; 2])> {
        let mut sorts = self.solve_with(index, &[]);
        let old_conflicts = Vec::from_iter(conflicts(&sorts).map(|(sort, _)| sort));
        let old_count = count_conflicts(&sorts);
        for constraint in &self.items[index].1 {
            constraint.apply(&mut sorts);
            if count_conflicts(&sorts) > old_count {
                let is_old = |sort| old_conflicts.iter().any(|&old| sorts.sort(old) == sort);
                let (_, kinds) = conflicts(&sorts).min_by_key(|(sort, _)| is_old(*sort))?;
                return Some((*constraint, [kinds[0], kinds[kinds.len() - 1]]));
            }
        }

        // No single item ends a conflict, as if two rules have the same slip.
        let in_conflict = |it: &Constraint<'a>| match sorts.facts(it.slot()).kinds()[..] {
            [first, second, ..] => Some((*it, [first, second])),
            _ => None,
        };
        self.items[index].1.iter().find_map(in_conflict)
    }

    fn describe(&self, (relation, index): Column<'_>) -> String {
        match self.writer.declared.get(relation).and_then(|columns| columns.names.get(index)) {
            Some(name) => format!("the column `{name}` of `{relation}`"),
            None => format!("column {} of `{relation}`", index + 1),
        }
    }
}

/// Iterates over the sorts that have several kinds.
fn conflicts<'a>(sorts: &Sorts<'a>) -> impl Iterator<Item = (usize, Vec<Evidence<'a>>)> {
    let with_evidence = sorts.sorts().filter(|&sort| sorts.facts(sort).0.len() > 1);
    with_evidence.map(|sort| (sort, sorts.facts(sort).kinds())).filter(|(_, it)| it.len() > 1)
}

/// A sort with three kinds counts twice.
fn count_conflicts(sorts: &Sorts<'_>) -> usize {
    conflicts(sorts).map(|(_, kinds)| kinds.len() - 1).sum()
}

fn describe_evidence(evidence: &Evidence<'_>) -> String {
    let value = match evidence.kind {
        ValueKind::Integer => "an integer",
        ValueKind::Node => "a node",
        ValueKind::Symbol => "a symbol",
        ValueKind::Tuple(_) => "a tuple",
        ValueKind::Collection => "a set or a map",
    };
    match evidence.source {
        Source::Use | Source::Subtraction => format!("used as {value}"),
        Source::Placeholder(_) => "a symbol, and not the only one".to_string(),
        _ => value.to_string(),
    }
}

fn advice(suspect: &Suspect<'_>, first: Evidence<'_>, second: Evidence<'_>) -> String {
    if let Some((atom, [left, right])) = suspect.repair {
        let mut swapped = Atom { time: None, ..atom.clone() };
        swapped.arguments.swap(left, right);
        return format!("check the order of the arguments: the kinds would agree with `{swapped}`");
    }

    let specific = [(first, second), (second, first)].into_iter().find_map(|(one, other)| {
        Some(match (one.source, one.kind, other.kind) {
            (Source::Subtraction, _, ValueKind::Collection) => {
                "between variables, `-` subtracts integers; write `difference(S, T)` for two sets, \
                 or `S - {X}` for one element"
            }
            (Source::RoleName, ..) => {
                "a role is a relation, so write `replica(R)` for each of its nodes, or \
                 `{R for replica(R)}` for their set"
            }
            (Source::OrderedSymbol, ..) => "if you mean a `const`, check its spelling",
            (Source::ElementPattern, ..) => {
                "`in` ranges over the keys of a map; for its entries, write `K in M, V == at(M, K)`"
            }
            (Source::QuotedInteger, _, ValueKind::Integer) => "write integers without quotes",
            (_, ValueKind::Symbol, ValueKind::Node) => {
                "check the order of the arguments; if the symbol is a node, add it to `nodes`"
            }
            _ => return None,
        })
    });
    let general = if [first.kind, second.kind].contains(&ValueKind::Collection) {
        "check the variables, and whether you mean `size(S)` or `{X}`; if you intend this, write \
         `// allow: W0216`"
    } else {
        "check the variables and their order; if you intend this, write `// allow: W0216`"
    };
    specific.unwrap_or(general).to_string()
}
