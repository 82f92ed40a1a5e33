//! The table of all codes, combined from all families.

use super::ENTRIES as PROGRAMS;
use super::artifacts::ENTRIES as ARTIFACTS;
use super::coordination::ENTRIES as COORDINATION;
use super::environment::ENTRIES as ENVIRONMENT;
use super::faults::ENTRIES as FAULTS;
use super::files::ENTRIES as FILES;
use super::flow::ENTRIES as GRAPHS;
use super::large_searches::ENTRIES as LARGE_SEARCHES;
use super::lattices::ENTRIES as LATTICES;
use super::lints::ENTRIES as LINTS;
use super::logs::ENTRIES as LOGS;
use super::pictures::ENTRIES as PICTURES;
use super::premises::ENTRIES as PREMISES;
use super::roles::ENTRIES as ROLES;
use super::searching::ENTRIES as SEARCHING;
use super::serving::ENTRIES as SERVING;
use super::shorthands::ENTRIES as SHORTHANDS;
use super::unknowns::ENTRIES as UNKNOWNS;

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
