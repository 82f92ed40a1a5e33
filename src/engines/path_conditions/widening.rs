//! Widens a path condition until it is worth reading.
//!
//! The condition of a case lists every coincidence of its values, such as `?x == ?b`, although most
//! of them make no difference to the verdict. So we drop or loosen one constraint after another, as
//! long as the cases with the same verdict still cover the result. This is the `expand` step of the
//! logic minimizer Espresso (Brayton et al., *Logic Minimization Algorithms for VLSI Synthesis*,
//! 1984). No verdict depends on it.

use super::condition::BoundKind::{AtLeast, AtMost, Except};
use super::condition::{Constraint, PathCondition};
use super::domain::Domain;
use super::term::LinearSum;
use semantics::budget::Budget;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The borders between some cases. For each sum, a border at `n` runs between `n` and `n + 1`.
pub struct Borders(BTreeMap<LinearSum, BTreeSet<i128>>);

impl Borders {
    /// Collects the borders of these cases.
    pub fn new<'c>(cases: impl IntoIterator<Item = &'c PathCondition>) -> Self {
        let mut all: BTreeMap<LinearSum, BTreeSet<i128>> = BTreeMap::new();
        for Constraint { sum, kind, bound } in cases.into_iter().flat_map(|case| case.0.iter()) {
            let borders = all.entry(sum.clone()).or_default();
            match kind {
                AtLeast => borders.extend([bound - 1]),
                AtMost => borders.extend([*bound]),
                Except => borders.extend([bound - 1, *bound]),
            }
        }
        Borders(all)
    }

    /// Narrows the case of a point by the nearest borders of the sums that it does not mention.
    ///
    /// This gives [`Self::widen`] more to choose from. In a case with `?x == ?y`, for example, the
    /// cause `?x + ?y > ?b` only appears as `2 * ?x > ?b`.
    pub fn enclose(&self, case: &PathCondition, point: &[i128], domain: &Domain) -> PathCondition {
        let mut added = Vec::new();
        for (sum, borders) in &self.0 {
            let Some(value) = sum.evaluate(point) else { continue };
            if case.0.iter().any(|constraint| constraint.sum == *sum) {
                continue;
            }
            if let Some(below) = borders.range(..value).next_back() {
                added.push(Constraint { sum: sum.clone(), kind: AtLeast, bound: below + 1 });
            }
            if let Some(&above) = borders.range(value..).next() {
                added.push(Constraint { sum: sum.clone(), kind: AtMost, bound: above });
            }
        }
        added.retain(|constraint| is_defined_at(constraint, point, domain));
        PathCondition::new(case.0.iter().cloned().chain(added))
    }

    /// Returns a wide condition around the case of a point. `is_covered` says whether all values
    /// that satisfy a condition are known to have the verdict of that case. Once the budget is
    /// spent, the remaining constraints stay as they are.
    pub fn widen(
        &self,
        case: &PathCondition,
        point: &[i128],
        domain: &Domain,
        budget: &Budget,
        is_covered: &mut dyn FnMut(&PathCondition) -> bool,
    ) -> PathCondition {
        let mut kept: BTreeSet<Constraint> = case.0.iter().cloned().collect();
        for constraint in least_telling_first(case) {
            if budget.check().is_err() {
                break;
            }

            kept.remove(constraint);
            let mut is_covered_with = |replacement: Option<&Constraint>| {
                is_covered(&PathCondition::new(kept.iter().chain(replacement).cloned()))
            };
            if is_covered_with(None) {
                continue;
            }

            // Bisect for the loosest replacement.
            let mut looser = self.looser(constraint);
            looser.retain(|candidate| is_defined_at(candidate, point, domain));
            let mut untested = &looser[..];
            let mut loosest = constraint;
            while !untested.is_empty() {
                let middle = untested.len() / 2;
                if is_covered_with(Some(&untested[middle])) {
                    loosest = &untested[middle];
                    untested = &untested[middle + 1..];
                } else {
                    untested = &untested[..middle];
                }
            }
            kept.insert(loosest.clone());
        }

        let guards: Vec<_> = kept.iter().flat_map(|constraint| constraint.guards(domain)).collect();
        PathCondition::new(kept.into_iter().chain(guards))
    }

    /// Returns ever looser versions of a bound, one for each border beyond it.
    fn looser(&self, constraint: &Constraint) -> Vec<Constraint> {
        let Some(borders) = self.0.get(&constraint.sum) else { return Vec::new() };
        let with = |bound| Constraint { bound, ..constraint.clone() };
        match constraint.kind {
            AtLeast => {
                borders.range(..constraint.bound - 1).rev().map(|border| with(border + 1)).collect()
            }
            AtMost => borders.range(constraint.bound + 1..).copied().map(with).collect(),
            Except => Vec::new(),
        }
    }
}

fn is_defined_at(constraint: &Constraint, point: &[i128], domain: &Domain) -> bool {
    constraint.guards(domain).iter().all(|guard| guard.holds_at(point))
}

/// Orders the constraints so that likely coincidences come first: those with large coefficients,
/// and then those about few unknowns.
fn least_telling_first(case: &PathCondition) -> Vec<&Constraint> {
    let mut constraints = Vec::from_iter(case.0.iter());
    constraints.sort_by_key(|Constraint { sum, .. }| {
        let largest_coefficient = sum.0.values().map(|coefficient| coefficient.abs()).max();
        (Reverse(largest_coefficient), sum.0.len())
    });
    constraints
}
