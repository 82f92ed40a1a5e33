//! A second way to an answer on a restricted network: without the restrictions.
//!
//! Ordered channels, `serial` and `drift` only remove runs, and some fair run always remains: in rounds, each node in
//! turn receives what is in flight to it. So what is certain without the restrictions is certain with them, and a
//! property that holds without them holds with them. If the search with restrictions leaves something open, the program
//! may still have a single ultimate model without them. Then it is the model of all runs. The reverse is not true: runs
//! that differ without the restrictions may be impossible with them.

use crate::instance::{Cut, Findings, Invariant, Options, explore_instance};
use dedalus::program::Program;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};

/// Explores the program without restrictions if `findings` leave something open. Adopts the answer if there is only one
/// ultimate model. Returns whether nothing is open any more.
pub fn settle(
    program: &Program,
    budget: &Budget,
    options: Options,
    watch: &mut dyn FnMut(Progress),
    findings: &mut Findings,
) -> bool {
    let cut_by_copies = findings.cut == Some(Cut::Bound(Bound::Copies));
    let open = cut_by_copies || (findings.cut.is_none() && !findings.undecided.is_empty());
    if !program.is_restricted() || !open || !findings.contested.is_empty() {
        return false;
    }
    let found = explore_instance(&program.unrestricted(), budget, options, watch);
    findings.figures.searches += found.figures.searches;
    if found.cut.is_some() || !found.contested.is_empty() || !found.undecided.is_empty() {
        return false;
    }
    for (known, other) in findings.invariants.iter_mut().zip(&found.invariants) {
        if *known == Invariant::Unknown && *other == Invariant::Kept {
            *known = Invariant::Kept;
        }
    }
    let searches = findings.figures.searches;
    let invariants = std::mem::take(&mut findings.invariants);
    *findings = Findings { invariants, ..found };
    findings.figures.searches = searches;
    !findings.invariants.contains(&Invariant::Unknown)
}
