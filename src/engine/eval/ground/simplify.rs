//! Finds out which atoms hold in every step and which can hold at all, and simplifies the ground rules.
//!
//! Two least models are computed alternately, until neither changes:
//!
//! - *Possible* atoms follow from the given facts and the live rules, ignoring negation. A rule is dead in three
//!   cases. An atom occurs in it both negated and not negated, a positive atom is impossible, or a negated atom is
//!   certain.
//! - *Certain* atoms follow from the facts that are given at every step. They follow within the same step, by
//!   deductive rules in which all negated atoms are impossible.
//!
//! Each round only removes rules, so it is also correct to stop early.

use super::instances::{AtomId, Instance, Instances};
use dedalus::program::RuleKind;
use search::sorting::SharedSort;

const MAX_ROUNDS: usize = 16;

/// What is known about each atom before the search.
#[derive(Debug, Clone)]
pub struct Known {
    /// Whether the atom may hold in some step.
    pub possible: Vec<bool>,
    /// Whether the atom holds in every step of its node.
    pub certain: Vec<bool>,
}

/// Simplifies the rules. Removes dead rules, positive atoms that are certain, and negated atoms that are impossible.
/// Also removes deductive rules whose head is certain or occurs in their own body.
pub fn simplify(instances: &mut Instances) -> Known {
    let atoms = instances.atoms.len();
    let mut known = Known { possible: vec![true; atoms], certain: vec![false; atoms] };
    instances.always.iter().for_each(|&atom| known.certain[atom as usize] = true);
    for _ in 0..MAX_ROUNDS {
        let rules = instances.rules.len();
        instances.rules.retain(|rule| is_alive(rule, &known));
        let events = instances.events.iter().map(|&(atom, _)| atom);
        let given: Vec<AtomId> = instances.always.iter().copied().chain(events).collect();
        let possible = least_model(atoms, &given, &instances.rules, |_| true);
        let certain = least_model(atoms, &instances.always, &instances.rules, |rule| {
            rule.kind == RuleKind::Deductive && rule.negative.iter().all(|&atom| !possible[atom as usize])
        });
        let settled = rules == instances.rules.len() && possible == known.possible && certain == known.certain;
        known = Known { possible, certain };
        if settled {
            break;
        }
    }
    instances.rules.retain_mut(|rule| {
        let alive = is_alive(rule, &known);
        rule.positive.retain(|&atom| !known.certain[atom as usize]);
        rule.negative.retain(|&atom| known.possible[atom as usize]);
        let derives_nothing = known.certain[rule.head as usize] || rule.positive.contains(&rule.head);
        alive && !(rule.kind == RuleKind::Deductive && derives_nothing)
    });
    instances.rules.shared_sort();
    instances.rules.dedup();
    known
}

fn is_alive(rule: &Instance, known: &Known) -> bool {
    rule.positive.iter().all(|&atom| known.possible[atom as usize])
        && !rule.negative.iter().any(|&atom| known.certain[atom as usize])
        && !rule.negative.iter().any(|atom| rule.positive.binary_search(atom).is_ok())
}

/// Returns the atoms that follow from `given` by the rules for which `counts` returns true, ignoring negation. The
/// time is linear in the size of the rules.
fn least_model(atoms: usize, given: &[AtomId], rules: &[Instance], counts: impl Fn(&Instance) -> bool) -> Vec<bool> {
    let mut holds = vec![false; atoms];
    let mut readers: Vec<Vec<u32>> = vec![Vec::new(); atoms];
    let mut missing: Vec<usize> = Vec::with_capacity(rules.len());
    let mut derived: Vec<AtomId> = given.to_vec();
    for (number, rule) in (0..).zip(rules) {
        missing.push(if counts(rule) { rule.positive.len() } else { usize::MAX });
        rule.positive.iter().for_each(|&atom| readers[atom as usize].push(number));
        if missing[number as usize] == 0 {
            derived.push(rule.head);
        }
    }
    while let Some(atom) = derived.pop() {
        if !std::mem::replace(&mut holds[atom as usize], true) {
            for &reader in &readers[atom as usize] {
                missing[reader as usize] -= 1;
                if missing[reader as usize] == 0 {
                    derived.push(rules[reader as usize].head);
                }
            }
        }
    }
    holds
}
