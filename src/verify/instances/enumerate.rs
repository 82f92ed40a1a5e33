//! Enumerates sets of facts, smaller sets first. Of all sets that differ only in names, it returns
//! one.
//!
//! Facts are numbered, and a set is the sorted list of its numbers. A group of permutations maps
//! each set to its images. The lexicographically least image represents all of them.
//!
//! **Each representative extends a smaller one.** Remove the greatest number from a representative
//! S. The rest, R, is also a representative. Otherwise, some permutation maps R to a smaller list.
//! It maps S to the same list with one more number. Inserting a number into a sorted list never
//! makes its first elements greater. So the image of S would be smaller than S.
//!
//! So each representative with k + 1 facts consists of a representative with k facts and a greater
//! number. No other sets are examined.

/// Returns the representatives with one fact more than those in `level`. `images` are permutations
/// of `0..facts`. They must be closed under composition.
pub fn next_level(
    level: &[Vec<u32>],
    facts: u32,
    images: &[Vec<u32>],
) -> impl Iterator<Item = Vec<u32>> {
    level.iter().flat_map(move |set| {
        let least = set.last().map_or(0, |&last| last + 1);
        (least..facts).filter_map(move |fact| {
            let mut larger = set.clone();
            larger.push(fact);
            is_least(&larger, images).then_some(larger)
        })
    })
}

/// Whether no permutation maps the set to a smaller one.
pub fn is_least(set: &[u32], images: &[Vec<u32>]) -> bool {
    let mut image = Vec::with_capacity(set.len());
    images.iter().all(|permutation| {
        image.clear();
        image.extend(set.iter().map(|&fact| permutation[fact as usize]));
        image.sort_unstable();
        image.as_slice() >= set
    })
}

/// Returns all permutations of `0..n`, as lists of images.
pub fn permutations(n: usize) -> Vec<Vec<usize>> {
    let mut all = vec![Vec::new()];
    for _ in 0..n {
        all = (all.iter())
            .flat_map(|start: &Vec<usize>| {
                let free = (0..n).filter(|i| !start.contains(i));
                free.map(|i| start.iter().copied().chain([i]).collect::<Vec<_>>())
                    .collect::<Vec<_>>()
            })
            .collect();
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    /// Compares the representatives to all sets and all their images: each class has exactly one.
    #[test]
    fn each_class_has_one_representative() {
        // The facts are pairs (a, b) of three values, and all permutations of the values are
        // allowed.
        let images: Vec<Vec<u32>> = (permutations(3).iter())
            .map(|p| (0..9).map(|pair| (p[pair / 3] * 3 + p[pair % 3]) as u32).collect())
            .collect();
        let mut level = vec![Vec::new()];
        for size in 0..=4_usize {
            let mut classes: BTreeSet<BTreeSet<Vec<u32>>> = BTreeSet::new();
            for bits in 0_u32..1 << 9 {
                if bits.count_ones() as usize == size {
                    let set: Vec<u32> = (0..9).filter(|i| bits >> i & 1 == 1).collect();
                    let orbit = images.iter().map(|image| {
                        let mut moved: Vec<u32> = set.iter().map(|&i| image[i as usize]).collect();
                        moved.sort_unstable();
                        moved
                    });
                    classes.insert(orbit.collect());
                }
            }
            assert_eq!(level.len(), classes.len(), "{size} facts");
            for class in &classes {
                assert_eq!(level.iter().filter(|set| class.contains(*set)).count(), 1, "{class:?}");
            }
            level = next_level(&level, 9, &images).collect();
        }
    }
}
