//! The table of all codes, combined from all families.

use super::{
    ENTRIES as PROGRAMS, artifacts::ENTRIES as ARTIFACTS, coordination::ENTRIES as COORDINATION,
    environment::ENTRIES as ENVIRONMENT, faults::ENTRIES as FAULTS, files::ENTRIES as FILES, flow::ENTRIES as GRAPHS,
    large_searches::ENTRIES as LARGE_SEARCHES, lattices::ENTRIES as LATTICES, lints::ENTRIES as LINTS,
    logs::ENTRIES as LOGS, pictures::ENTRIES as PICTURES, premises::ENTRIES as PREMISES, roles::ENTRIES as ROLES,
    searching::ENTRIES as SEARCHING, serving::ENTRIES as SERVING, shorthands::ENTRIES as SHORTHANDS,
    unknowns::ENTRIES as UNKNOWNS,
};

/// A code, its title and its explanation.
pub type Entry = (&'static str, &'static str, &'static str);

const FAMILIES: &[&[Entry]] = &[
    PROGRAMS,
    FILES,
    LARGE_SEARCHES,
    SEARCHING,
    LINTS,
    FAULTS,
    GRAPHS,
    UNKNOWNS,
    COORDINATION,
    ARTIFACTS,
    PICTURES,
    SHORTHANDS,
    LATTICES,
    LOGS,
    SERVING,
    ENVIRONMENT,
    ROLES,
    PREMISES,
];

/// Returns the number of codes in these families.
const fn count(families: &[&[Entry]]) -> usize {
    if let [first, rest @ ..] = families { first.len() + count(rest) } else { 0 }
}

/// All codes: one block for each module of [`codes`](super).
pub const TABLE: &[Entry] = &{
    let mut all = [("", "", ""); count(FAMILIES)];
    let (mut family, mut from, mut at) = (0, 0, 0);
    while at < all.len() {
        while at - from == FAMILIES[family].len() {
            from = at;
            family += 1;
        }
        all[at] = FAMILIES[family][at - from];
        at += 1;
    }
    all
};
