//! Simplifies ground rules that compare a count with a threshold.
//!
//! Grounding `enough() :- votes(N), N >= 2` gives one rule for each number from 2 to the greatest possible count. An
//! exact count can become true and false again. So none of these rules has a grow-only body, although `enough` is
//! grow-only.
//!
//! Suppose that an atom x is derived by a single deductive rule, and is true exactly if p is true and q is false.
//! Suppose also that there is a rule `h :- rest, q`. Then the rules `h :- rest, x` and `h :- rest, p` have the same
//! effect. If p is true and q is false, x is true. If q is true, the other rule derives h.
//!
//! An exact count is such a difference of "at least k" and "at least k + 1" ([`crate::eval::ground`]). The greatest
//! count equals "at least the greatest count". So the rules for the exact counts can be rewritten, starting with the
//! greatest, until one rule reads "at least 2". The rewritten rules are equivalent at every step, whatever the atoms
//! are. Only code that reasons about rules needs them.

use super::atoms::{Atom, Rule};
use dedalus::program::RuleKind;
use search::sorting::InsertAll;
use std::collections::{BTreeMap, BTreeSet};

/// A simple definition of an atom by other atoms at the same step.
#[derive(Debug, Clone, Copy)]
enum Definition {
    /// The atom is true exactly if this atom is true.
    Same(Atom),
    /// The atom is true exactly if the first atom is true and the second is false.
    Difference(Atom, Atom),
}

/// What rules have in common if they differ only in one positive atom: the kind, the head, the other positive atoms
/// and the negated atoms.
type Frame = (RuleKind, Atom, Vec<Atom>, Vec<Atom>);

/// Rewrites rules that read a difference, so that they read its first atom, where that is equivalent.
/// `has_other_sources` returns true for atoms that can become true without a deductive or inductive rule.
pub fn see_through(rules: &mut [Rule], has_other_sources: impl Fn(Atom) -> bool) {
    let definitions = definitions(rules, has_other_sources);
    let mut readers: BTreeMap<Frame, Vec<(usize, Atom)>> = BTreeMap::new();
    for (number, rule) in rules.iter().enumerate() {
        for atom in rule.positive.iter().filter(|atom| definitions.contains_key(atom)) {
            let rest = rule.positive.iter().filter(|other| *other != atom).copied().collect();
            let frame = (rule.kind, rule.head, rest, rule.negative.clone());
            readers.entry(frame).or_default().push((number, *atom));
        }
    }
    let known: BTreeSet<(Frame, Atom)> = rules
        .iter()
        .flat_map(|rule| {
            rule.positive.iter().map(|atom| {
                let rest = rule.positive.iter().filter(|other| *other != atom).copied().collect();
                ((rule.kind, rule.head, rest, rule.negative.clone()), *atom)
            })
        })
        .filter(|(frame, _)| readers.contains_key(frame))
        .insert_all();
    for (frame, mut open) in readers {
        let mut present: BTreeSet<Atom> =
            known.range((frame.clone(), 0)..=(frame.clone(), Atom::MAX)).map(|(_, atom)| *atom).insert_all();
        loop {
            let before = open.len();
            open.retain(|&(number, atom)| {
                let reads = match definitions[&atom] {
                    Definition::Same(other) => other,
                    Definition::Difference(first, second) if present.contains(&second) => first,
                    Definition::Difference(..) => return true,
                };
                let positive = frame.2.iter().copied().chain([reads]).insert_all::<BTreeSet<_>>();
                // The rule may already be rewritten at another of its atoms. Both forms are equivalent, so one of
                // them is enough.
                if rules[number].positive.contains(&atom) && rules[number].positive.len() == frame.2.len() + 1 {
                    rules[number].positive = positive.into_iter().collect();
                    present.insert(reads);
                }
                false
            });
            if open.len() == before {
                break;
            }
        }
    }
}

fn definitions(rules: &[Rule], has_other_sources: impl Fn(Atom) -> bool) -> BTreeMap<Atom, Definition> {
    let mut sources: BTreeMap<Atom, Vec<&Rule>> = BTreeMap::new();
    for rule in rules.iter().filter(|rule| rule.kind != RuleKind::Async) {
        sources.entry(rule.head).or_default().push(rule);
    }
    let single = sources.into_iter().filter(|(atom, rules)| rules.len() == 1 && !has_other_sources(*atom));
    single
        .filter(|(_, rules)| rules[0].kind == RuleKind::Deductive)
        .filter_map(|(atom, rules)| match (&rules[0].positive[..], &rules[0].negative[..]) {
            (&[first], []) => Some((atom, Definition::Same(first))),
            (&[first], &[second]) => Some((atom, Definition::Difference(first, second))),
            _ => None,
        })
        .insert_all()
}
