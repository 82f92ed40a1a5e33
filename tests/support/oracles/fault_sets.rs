//! Simulates all fault sets of a specification. The results are the reference for the search. The
//! time is exponential in the number of faults.

use dedalus::program::Program;
use ldfi::judge::RunCriteria;
use semantics::budget::Budget;
use semantics::rounds::global::RoundProgram;
use semantics::rounds::specification::{FaultSet, RoundFault, Specification};
use semantics::rounds::{RoundError, run};

/// Iterates over all fault sets that a specification allows. The empty set comes first.
pub fn fault_sets(
    specification: &Specification,
    nodes: usize,
) -> impl Iterator<Item = FaultSet> + use<> {
    let (omissions, crashes): (Vec<RoundFault>, Vec<RoundFault>) = specification
        .faults(nodes)
        .into_iter()
        .partition(|fault| matches!(fault, RoundFault::Omission(_)));
    assert!(
        omissions.len() < 64,
        "internal error: {} omissions are too many to try all sets",
        omissions.len()
    );
    let mut crashed: Vec<FaultSet> = vec![FaultSet::none()];
    let mut last = 0;
    for _ in 0..specification.crashes {
        let fewer = last..crashed.len();
        last = crashed.len();
        for at in fewer {
            for &fault in &crashes {
                let RoundFault::Crash(crash) = fault else { continue };
                let known = crashed[at].clone();
                // Crashes are added in the order of nodes, so that each set occurs once.
                if known.crashes().all(|other| other.node < crash.node) {
                    crashed.push(FaultSet::new(known.iter().chain([fault])));
                }
            }
        }
    }
    (0..1u64 << omissions.len()).flat_map(move |chosen| {
        let lost: Vec<RoundFault> = (0..omissions.len())
            .filter(|at| chosen >> at & 1 == 1)
            .map(|at| omissions[at])
            .collect();
        let with = |crashes: &FaultSet| FaultSet::new(lost.iter().copied().chain(crashes.iter()));
        crashed.iter().map(with).collect::<Vec<_>>()
    })
}

/// Returns the number of fault sets that a specification allows, or `None` if it exceeds 64 bits.
pub fn number_of_fault_sets(specification: &Specification, nodes: usize) -> Option<u64> {
    let faults = specification.faults(nodes);
    let omissions = faults.iter().filter(|fault| matches!(fault, RoundFault::Omission(_))).count();
    // The number of ways in which k nodes crash, each in one of EOT − 1 rounds.
    let (mut of_these, mut crashes) = (1u64, 1u64);
    for k in 1..=specification.crashes.min(nodes) as u64 {
        of_these =
            of_these.checked_mul(nodes as u64 + 1 - k)?.checked_mul(specification.eot - 1)? / k;
        crashes = crashes.checked_add(of_these)?;
    }
    1u64.checked_shl(u32::try_from(omissions).ok()?)?.checked_mul(crashes)
}

/// Finds all minimal bad fault sets: those without a bad proper subset.
///
/// # Errors
/// Returns the error of the first run that fails.
pub fn minimal_counterexamples(
    program: &Program,
    global: &RoundProgram,
    specification: &Specification,
    judgement: &RunCriteria,
    budget: &Budget,
) -> Result<Vec<FaultSet>, RoundError> {
    let mut bad: Vec<FaultSet> = Vec::new();
    for faults in fault_sets(specification, program.nodes.len()) {
        if judgement.is_bad(&run(program, global, specification, &faults, budget)?) {
            bad.push(faults);
        }
    }
    bad.sort_by_key(|faults| faults.len());
    let mut minimal: Vec<FaultSet> = Vec::new();
    for faults in bad {
        if !minimal.iter().any(|less| less.is_subset(&faults)) {
            minimal.push(faults);
        }
    }
    minimal.sort();
    Ok(minimal)
}
