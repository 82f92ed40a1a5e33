//! Stores the integers of a memory as ranges.
//!
//! A memory `r` that holds identifiers becomes two relations. All identifiers from 1 to the
//! watermark `r_upto` were here, and `r_beyond` has those above a gap. So a gap costs a fact, and
//! never a wrong answer. All columns but the last one are groups, and each group has its own
//! watermark.
//!
//! **Why this is the same.** At each step, `r_had` contains `r_beyond` and the new identifiers.
//! Those that hold in the same step are also in `r_new`, where rules can ask for them. `r_run`
//! follows the integers of `r_had` without a gap from the watermark on, and from 1. The greatest
//! one becomes the new watermark, and what it does not cover stays in `r_beyond`. So by induction
//! over the steps, an identifier is in `r` if and only if it is at least 1 and at most the
//! watermark, or in `r_beyond`. Integers below 1 always stay in `r_beyond`. The identifiers must be
//! integers in each instance: comparing a symbol with the watermark is a runtime error.
//!
//! Rules that read `r` ask for single identifiers, which other atoms of their bodies bind. Each has
//! a relation of its own for the answers, because a shared one can close a cycle through negation.

use crate::clause::{Atom, Clause, Column, Literal, Test, When, unused};
use crate::relations::Relations;
use crate::write::{Line, clause, items};
use dedalus::syntax::ast::{Item, ItemKind};
use std::collections::BTreeSet;

/// Returns the memories of integers that can be stored as ranges.
pub fn candidates(relations: &Relations) -> Vec<String> {
    let all = relations.all.iter().filter(|(name, relation)| {
        let reads = |atom: &Atom| atom.relation == **name;
        relation.is_memory
            && !relation.is_observed
            && !relation.is_event
            && !relation.is_static
            && relation.integers.last() == Some(&true)
            && relation.keys.is_empty()
            && !relations.seals.iter().any(|seal| reads(&seal.left) || reads(&seal.right))
            && relations.rules.iter().enumerate().all(|(index, rule)| {
                let clause = &rule.clause;
                let is_sent = clause.when == When::Async && clause.head.relation == **name;
                relation.carrier == Some(index)
                    || !is_sent
                        && clause
                            .positive()
                            .chain(clause.negative())
                            .filter(|one| reads(one))
                            .all(|atom| !clause.is_aggregated && questions(clause, atom).is_some())
            })
    });
    all.map(|(name, _)| name.clone()).collect()
}

/// Returns the atoms that bind the columns of `atom` in a rule, without their other columns.
/// Returns `None` if they do not bind all of them.
fn questions(clause: &Clause, atom: &Atom) -> Option<Vec<Literal>> {
    let mut open: BTreeSet<&String> = BTreeSet::new();
    for column in &atom.columns {
        match column {
            Column::Variable(name) => drop(open.insert(name)),
            Column::Constant(_) => {}
            Column::Any | Column::Computed(..) => return None,
        }
    }
    let asked = open.clone();
    let mut binding = Vec::new();
    for other in clause.positive().filter(|other| other.relation != atom.relation && !other.exact) {
        if open.is_empty() {
            break;
        }
        let binds =
            |column: &Column| matches!(column, Column::Variable(name) if open.contains(name));
        if other.columns.iter().any(binds) {
            let keep = |column: &Column| match column {
                Column::Variable(name) if !asked.contains(name) => Column::Any,
                _ => column.clone(),
            };
            open.retain(|name| !other.variables().any(|bound| bound == *name));
            binding.push(Literal::Holds(Atom {
                columns: other.columns.iter().map(keep).collect(),
                ..other.clone()
            }));
        }
    }
    open.is_empty().then_some(binding)
}

/// Returns the items of a program in which `memory` is stored as ranges. `name` returns an unused
/// name for a relation that belongs to it.
pub fn compress(
    relations: &Relations,
    old: Vec<Item>,
    memory: &str,
    name: &dyn Fn(&str) -> String,
) -> Vec<Item> {
    let is_filled_now = relations
        .rules
        .iter()
        .any(|rule| rule.clause.when == When::Now && rule.clause.head.relation == memory);
    let mut lines: Vec<Line> = Vec::new();
    let mut asked = 0;
    for item in old {
        let ItemKind::Rule(rule) = &item.kind else {
            lines.push(Line { item: Some(item), clause: None, is_new: false, note: None });
            continue;
        };
        let mut rule = Clause::read(rule, relations.spelling);
        if rule.head.relation == memory && rule.is_persistence() {
            let mut rules =
                ranges(rule.head.columns.len(), is_filled_now, name).into_iter().map(Line::new);
            let first = rules.next().map(|first| {
                let upto = name("upto");
                let note = format!(
                    "`{memory}` as ranges: all integers from 1 to `{upto}`, and those above a gap."
                );
                Line { item: Some(item), ..first.noted(note) }
            });
            lines.extend(first.into_iter().chain(rules));
            continue;
        }
        let mut answers = Vec::new();
        let original = rule.clone();
        for literal in &mut rule.body {
            let (Literal::Holds(atom) | Literal::Fails(atom)) = literal else { continue };
            if atom.relation != memory {
                continue;
            }
            asked += 1;
            let binding = questions(&original, atom).unwrap_or_default();
            atom.relation = name(&format!("asked{asked}"));
            answers.extend(answer(atom, &binding, is_filled_now, name).into_iter().map(Line::new));
        }
        if rule.head.relation == memory {
            // What comes with the next step must not be there in this one.
            rule.head.relation = name(if rule.when == When::Now { "new" } else { "had" });
            rule.when = When::Now;
        }
        let is_new = rule != original;
        lines.push(Line { item: Some(item), clause: Some(rule), is_new, note: None });
        lines.extend(answers);
    }
    items(lines, relations)
}

/// Returns the rules that answer whether an identifier was here.
fn answer(
    asked: &Atom,
    binding: &[Literal],
    is_filled_now: bool,
    name: &dyn Fn(&str) -> String,
) -> Vec<Clause> {
    let Some((last, groups)) = asked.columns.split_last() else { return Vec::new() };
    let atoms = binding
        .iter()
        .filter_map(|one| if let Literal::Holds(atom) = one { Some(atom) } else { None });
    let names: BTreeSet<String> = atoms.chain([asked]).flat_map(Atom::names).cloned().collect();
    let top = unused("N", &names);
    let text = match last {
        Column::Variable(text) | Column::Constant(text) | Column::Computed(text, _) => {
            text.as_str()
        }
        Column::Any => "_",
    };
    let here = |relation: String, columns: Vec<Column>| {
        Literal::Holds(Atom { location: asked.location.clone(), ..Atom::here(relation, columns) })
    };
    let upto = groups.iter().cloned().chain([Column::Variable(top.clone())]).collect();
    let below = [
        here(name("upto"), upto),
        test(format!("1 <= {text}"), last),
        test(format!("{text} <= {top}"), last),
    ];
    let beyond = vec![here(name("beyond"), asked.columns.clone())];
    let new = is_filled_now.then(|| vec![here(name("new"), asked.columns.clone())]);
    [below.to_vec(), beyond]
        .into_iter()
        .chain(new)
        .map(|end| clause(asked.clone(), When::Now, binding.iter().cloned().chain(end).collect()))
        .collect()
}

fn test(text: String, column: &Column) -> Literal {
    Literal::Test(Test { text, names: column.variables().to_vec(), can_fail: true })
}

/// Returns the rules that move the watermark.
fn ranges(arity: usize, is_filled_now: bool, name: &dyn Fn(&str) -> String) -> Vec<Clause> {
    let groups: Vec<Column> = (1..arity).map(|at| Column::Variable(format!("G{at}"))).collect();
    let atom = |part: &str, last: Column| {
        Atom::here(name(part), groups.iter().cloned().chain([last]).collect())
    };
    let holds = |part: &str, last: &str| Literal::Holds(atom(part, Column::variable(last)));
    let rule =
        |part: &str, last: &str, when, body| clause(atom(part, Column::variable(last)), when, body);
    let one = Column::Constant("1".to_string());
    let compare = |text: &str| {
        let names = vec!["I".to_string(), "N".to_string()];
        Literal::Test(Test { text: text.to_string(), names, can_fail: true })
    };
    let follows = compare("I == N + 1");
    let covers = [compare("1 <= I"), compare("I <= N")];
    let greatest = Column::Computed("max<N>".to_string(), vec!["N".to_string()]);
    let had = || holds("had", "I");
    let run = || holds("run", "N");
    let covered = Literal::Fails(atom("covered", Column::variable("I")));
    let new = is_filled_now.then(|| rule("had", "I", When::Now, vec![holds("new", "I")]));
    let rules = vec![
        rule("had", "I", When::Now, vec![holds("beyond", "I")]),
        rule("run", "N", When::Now, vec![holds("upto", "N")]),
        clause(atom("run", one.clone()), When::Now, vec![Literal::Holds(atom("had", one))]),
        rule("run", "I", When::Now, vec![run(), had(), follows]),
        Clause { is_aggregated: true, ..clause(atom("upto", greatest), When::Next, vec![run()]) },
        rule("covered", "I", When::Now, [vec![had(), run()], covers.to_vec()].concat()),
        rule("beyond", "I", When::Next, vec![had(), covered]),
    ];
    rules.into_iter().chain(new).collect()
}
