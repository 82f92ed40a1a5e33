//! Enumerates sets of facts, smaller sets first. Of all sets that differ only in names, it returns
//! one.
//!
//! This is orderly generation (Read, *Every one a winner*, Annals of Discrete Mathematics, 1978,
//! <https://doi.org/10.1016/S0167-5060(08)70325-X>). Facts are numbered, and a set is the sorted
//! list of its numbers. A group of permutations maps each set to its images, and the
//! lexicographically least image is the *representative* of all of them.
//!
//! **Example.** Number `p(#a)`, `q(#a)`, `p(#b)` and `q(#b)` from 0 to 3. Swapping the two nodes
//! exchanges 0 with 2 and 1 with 3, so the representatives with one fact are {0} and {1}. Extending
//! them gives {0, 1}, {0, 2}, {0, 3} and {1, 3}, but not {1, 2}, whose image {0, 3} is less.
//!
//! **Each representative extends a smaller one.** Remove the greatest number from a representative
//! S. The rest, R, is also a representative. Otherwise, some permutation maps R to a smaller list.
//! It maps S to the same list with one more number. Inserting a number into a sorted list never
//! makes its first elements greater. So the image of S would be smaller than S.
//!
//! So each representative with k + 1 facts consists of a representative with k facts and a greater
//! number. No other sets are examined.

/// The numbers of some facts, in ascending order.
pub(super) type FactSet = Vec<u32>;

/// A permutation of the facts, which has the number of the image of each.
pub(super) type Symmetry = Vec<u32>;

/// Returns the representatives with one fact more than those in `level`. The `symmetries` permute
/// `0..fact_count`, and must be closed under composition.
pub(super) fn next_level(
    level: &[FactSet],
    fact_count: u32,
    symmetries: &[Symmetry],
) -> impl Iterator<Item = FactSet> {
    let candidates = level.iter().flat_map(move |set| extensions(set, fact_count));
    candidates.filter(|set| is_representative(set, symmetries))
}

/// Iterates over the sets that result from adding one fact that is greater than all in `set`.
fn extensions(set: &[u32], fact_count: u32) -> impl Iterator<Item = FactSet> {
    let first_new = set.last().map_or(0, |&last| last + 1);
    (first_new..fact_count).map(move |fact| [set, &[fact]].concat())
}

/// Returns whether no symmetry maps the set to a lexicographically smaller one.
fn is_representative(set: &[u32], symmetries: &[Symmetry]) -> bool {
    let mut image = Vec::with_capacity(set.len());
    for symmetry in symmetries {
        image.clear();
        image.extend(set.iter().map(|&fact| symmetry[fact as usize]));
        image.sort_unstable();
        if image.as_slice() < set {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use itertools::Itertools;
    use std::collections::BTreeSet;

    const VALUES: u32 = 3;

    /// The facts are the pairs of values, and (a, b) has the number `a * VALUES + b`.
    const FACTS: u32 = VALUES * VALUES;

    /// Returns how a permutation of the values moves the facts.
    fn symmetry(values: Vec<u32>) -> Symmetry {
        values.iter().cartesian_product(&values).map(|(a, b)| a * VALUES + b).collect()
    }

    /// Returns all images of a set.
    fn orbit(set: &[u32], symmetries: &[Symmetry]) -> BTreeSet<FactSet> {
        let image = |symmetry: &Symmetry| {
            set.iter().map(|&fact| symmetry[fact as usize]).sorted().collect()
        };
        symmetries.iter().map(image).collect()
    }

    #[test]
    fn each_orbit_has_one_representative() {
        let symmetries: Vec<_> = (0..VALUES).permutations(VALUES as usize).map(symmetry).collect();
        let mut level = vec![FactSet::new()];
        for size in 0..=4 {
            let sets = (0..FACTS).combinations(size);
            let orbits: BTreeSet<_> = sets.map(|set| orbit(&set, &symmetries)).collect();
            assert_eq!(level.len(), orbits.len(), "{size} facts");
            for orbit in &orbits {
                assert_eq!(level.iter().filter(|set| orbit.contains(*set)).count(), 1, "{orbit:?}");
            }
            level = next_level(&level, FACTS, &symmetries).collect();
        }
    }
}
