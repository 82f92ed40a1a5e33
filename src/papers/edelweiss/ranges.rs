//! Stores the integers of a memory as ranges, which the [paper](crate) calls *range compression*.
//!
//! A *memory* is a relation with the rule `r(X)@next :- r(X)`. If it holds identifiers, it becomes
//! two relations. All identifiers from 1 to the watermark `r_upto` were here, and `r_beyond` has
//! those above a gap. So a gap costs a fact, and never a wrong answer. All columns but the last one
//! are groups, and each group has its own watermark.
//!
//! For example, `a` sends the identifiers 1 to 4 to `b`, and 3 is delayed. Then `b` stores
//! `r_upto(2)` and `r_beyond(4)`. After 3 has arrived, it stores only `r_upto(4)`.
//!
//! **Why this is the same.** At each step, `r_had` contains `r_beyond` and the new identifiers.
//! Identifiers from deductive rules must be visible in the same step, so they are also in `r_new`,
//! which lookups read. `r_run` follows the integers of `r_had` without a gap from the watermark on,
//! and from 1. The greatest one becomes the new watermark, and what it does not cover stays in
//! `r_beyond`. So by induction over the steps, an identifier is in `r` if and only if it is at
//! least 1 and at most the watermark, or in `r_beyond`. Integers below 1 always stay in `r_beyond`.
//! The identifiers must be integers in each instance: comparing a symbol with the watermark is a
//! runtime error.
//!
//! Rules that read `r` ask for single identifiers, which other atoms of their bodies bind. Each
//! such *lookup* has a relation of its own for the answers, because a shared relation can close a
//! cycle through negation.

use crate::clause::{Column, TextAtom, TextClause, TextFilter, TextLiteral};
use crate::items::{NewRule, commented, replace_item};
use crate::relations::RelationTable;
use dedalus::program::RuleKind;
use questions::rewrite::names::UsedNames;
use questions::rewrite::names::fresh_name;
use std::collections::BTreeSet;
use syntax::ast::{Item, ItemKind};

/// Returns whether a relation is a memory of integers that can be stored as ranges.
pub(crate) fn can_compress(relations: &RelationTable, name: &str) -> bool {
    let relation = relations.relation(name);
    let stores_integers = relation.is_memory && relation.holds_integers.last() == Some(&true);
    let has_given_facts = relation.may_have_events || relation.has_static_facts;
    let has_promises = !relation.keys.is_empty() || relations.occurs_in_seal(name);
    if !stores_integers || relation.is_observed() || has_given_facts || has_promises {
        return false;
    }

    relations.rules_besides_carrier(name).all(|(_, clause)| {
        let sends_it = clause.kind == RuleKind::Async && clause.head.relation == name;
        let is_lookup = |atom| {
            !clause.is_aggregated
                && binding_atoms(clause, atom)
                    .is_some_and(|bindings| asks_for_integer(relations, atom, &bindings))
        };
        !sends_it && clause.atoms().filter(|atom| atom.relation == name).all(is_lookup)
    })
}

/// Whether the identifier in a lookup is always an integer, so that it can be compared with a
/// range.
fn asks_for_integer(relations: &RelationTable, lookup: &TextAtom, bindings: &[TextAtom]) -> bool {
    let identifier = lookup.columns.last();
    if let Some(Column::Constant(text)) = identifier {
        return text.parse::<i64>().is_ok();
    }
    bindings.iter().any(|atom| {
        let mut columns =
            atom.columns.iter().zip(&relations.relation(&atom.relation).holds_integers);
        columns.any(|(column, &holds_integers)| holds_integers && Some(column) == identifier)
    })
}

/// Returns the atoms that bind the variables of `lookup` in a rule, with `_` for their other
/// variables. Returns `None` if they do not determine all of its columns.
fn binding_atoms(clause: &TextClause, lookup: &TextAtom) -> Option<Vec<TextAtom>> {
    if lookup.is_computed() || lookup.columns.contains(&Column::Any) {
        return None;
    }

    let mut unbound: BTreeSet<&String> = lookup.variables().collect();
    let mut bindings = Vec::new();
    for atom in clause
        .positive()
        .filter(|atom| atom.relation != lookup.relation && !atom.exact && !atom.is_computed())
    {
        let is_unbound =
            |column: &Column| matches!(column, Column::Variable(name) if unbound.contains(name));
        if !atom.columns.iter().any(is_unbound) {
            continue;
        }
        for name in atom.variables() {
            unbound.remove(name);
        }

        let mut binding = atom.clone();
        for column in &mut binding.columns {
            if column.is_variable() && !lookup.columns.contains(column) {
                *column = Column::Any;
            }
        }
        bindings.push(binding);
    }
    if unbound.is_empty() { Some(bindings) } else { None }
}

/// Returns the items of a program in which `memory` is stored as ranges. `names` are the names that
/// the program uses.
pub(crate) fn compress(
    relations: &RelationTable,
    items: Vec<Item>,
    memory: &str,
    names: &UsedNames,
) -> Vec<Item> {
    let has_deductive_rule =
        relations.definitions(memory).any(|rule| rule.kind == RuleKind::Deductive);
    let mut compressor = Compressor { memory, names, has_deductive_rule, lookups: 0 };

    let mut new_items = Vec::new();
    for item in items {
        if let ItemKind::Rule(rule) = &item.kind
            && let Some(rules) = compressor.replacement(&TextClause::read(rule, relations.spelling))
        {
            new_items.extend(replace_item(item, rules, relations.spelling));
        } else {
            new_items.push(item);
        }
    }
    new_items
}

struct Compressor<'a> {
    memory: &'a str,
    names: &'a UsedNames,
    /// Whether a rule fills the memory within a step, so that `r_new` is needed.
    has_deductive_rule: bool,
    /// The number of atoms of the memory that were replaced so far.
    lookups: usize,
}

impl Compressor<'_> {
    fn name(&self, suffix: &str) -> String {
        self.names.fresh(&format!("{}_{suffix}", self.memory))
    }

    /// Returns the rules that replace a rule, or `None` if it does not mention the memory.
    fn replacement(&mut self, original: &TextClause) -> Option<Vec<NewRule>> {
        let memory = self.memory;
        let derives_memory = original.head.relation == memory;
        if !derives_memory && !original.reads(memory) {
            return None;
        }
        if original.is_persistence() {
            let upto = self.name("upto");
            let comment = format!(
                "`{memory}` as ranges: all integers from 1 to `{upto}`, and those above a gap."
            );
            return Some(commented(comment, self.watermark_rules(original.head.columns.len())));
        }

        let mut rule = original.clone();
        let mut lookup_rules = Vec::new();
        for literal in &mut rule.body {
            if let TextLiteral::Positive(atom) | TextLiteral::Negative(atom) = literal
                && atom.relation == memory
            {
                let bindings = binding_atoms(original, atom).unwrap_or_default();
                self.lookups += 1;
                atom.relation = self.name(&format!("asked{}", self.lookups));
                lookup_rules.extend(self.lookup_rules(atom, &bindings));
            }
        }

        if derives_memory {
            // Lookups do not read `r_had`, so they see the head of a `@next` rule one step later.
            rule.head.relation =
                self.name(if rule.kind == RuleKind::Deductive { "new" } else { "had" });
            rule.kind = RuleKind::Deductive;
        }
        Some(std::iter::once(rule).chain(lookup_rules).map(NewRule::new).collect())
    }

    /// Returns the rules that derive `lookup` if its identifier is in the memory.
    fn lookup_rules(&self, lookup: &TextAtom, bindings: &[TextAtom]) -> Vec<TextClause> {
        let Some((identifier, group)) = lookup.columns.split_last() else { return Vec::new() };
        let variables =
            bindings.iter().chain([lookup]).flat_map(TextAtom::all_variables).cloned().collect();
        let watermark = fresh_name("N", &variables);
        let holds = |suffix: &str, last: &Column| {
            TextLiteral::Positive(
                self.atom(suffix, group, last).with_location(lookup.location.clone()),
            )
        };

        let below_watermark = vec![
            holds("upto", &Column::variable(&watermark)),
            comparison(&format!("1 <= {}", identifier.text()), identifier.variables()),
            comparison(&format!("{} <= {watermark}", identifier.text()), identifier.variables()),
        ];
        let mut cases = vec![below_watermark, vec![holds("beyond", identifier)]];
        if self.has_deductive_rule {
            cases.push(vec![holds("new", identifier)]);
        }

        let rule_for = |case| {
            let body = bindings.iter().cloned().map(TextLiteral::Positive).chain(case).collect();
            TextClause::new(lookup.clone(), RuleKind::Deductive, body)
        };
        cases.into_iter().map(rule_for).collect()
    }

    /// Returns the rules that move the watermark. Without groups, they are:
    ///
    /// ```text
    /// r_had(I) :- r_beyond(I);
    /// r_run(N) :- r_upto(N);
    /// r_run(1) :- r_had(1);
    /// r_run(I) :- r_run(N), r_had(I), I == N + 1;
    /// r_upto(max<N>)@next :- r_run(N);
    /// r_covered(I) :- r_had(I), r_run(N), 1 <= I, I <= N;
    /// r_beyond(I)@next :- r_had(I), notin r_covered(I);
    /// r_had(I) :- r_new(I);
    /// ```
    fn watermark_rules(&self, arity: usize) -> Vec<TextClause> {
        let group: Vec<Column> =
            (1..arity).map(|index| Column::Variable(format!("G{index}"))).collect();
        let atom = |suffix: &str, last: &Column| self.atom(suffix, &group, last);
        let compare = |text: &str| comparison(text, &["I".to_string(), "N".to_string()]);
        let i = Column::variable("I");
        let n = Column::variable("N");
        let one = Column::Constant("1".to_string());
        let max_n =
            Column::Computed { text: "max<N>".to_string(), variables: vec!["N".to_string()] };

        let had = TextLiteral::Positive(atom("had", &i));
        let run = TextLiteral::Positive(atom("run", &n));
        let extends_run = vec![run.clone(), had.clone(), compare("I == N + 1")];
        let is_covered = vec![had.clone(), run, compare("1 <= I"), compare("I <= N")];
        let is_not_covered = vec![had, TextLiteral::Negative(atom("covered", &i))];
        let raise_watermark =
            TextClause::copying(atom("upto", &max_n), RuleKind::Inductive, atom("run", &n));

        let mut rules = vec![
            TextClause::copying(atom("had", &i), RuleKind::Deductive, atom("beyond", &i)),
            TextClause::copying(atom("run", &n), RuleKind::Deductive, atom("upto", &n)),
            TextClause::copying(atom("run", &one), RuleKind::Deductive, atom("had", &one)),
            TextClause::new(atom("run", &i), RuleKind::Deductive, extends_run),
            TextClause { is_aggregated: true, ..raise_watermark },
            TextClause::new(atom("covered", &i), RuleKind::Deductive, is_covered),
            TextClause::new(atom("beyond", &i), RuleKind::Inductive, is_not_covered),
        ];
        if self.has_deductive_rule {
            rules.push(TextClause::copying(atom("had", &i), RuleKind::Deductive, atom("new", &i)));
        }
        rules
    }

    fn atom(&self, suffix: &str, group: &[Column], last: &Column) -> TextAtom {
        TextAtom::new(self.name(suffix), group.iter().chain([last]).cloned().collect())
    }
}

fn comparison(text: &str, variables: &[String]) -> TextLiteral {
    TextLiteral::Filter(TextFilter {
        text: text.to_string(),
        variables: variables.to_vec(),
        can_fail: true,
    })
}
