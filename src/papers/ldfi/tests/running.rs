//! Runs programs in synchronous rounds, for the other tests.

use dedalus::program::{NodeId, Program};
use ldfi::{CrashMode, FaultSet, Specification, SynchronousRun, run};
use semantics::budget::Budget;
use semantics::rounds::global::RoundProgram;

pub(crate) fn specification(eot: u64, eff: u64, crashes: usize) -> Specification {
    Specification { eot, eff, crashes, crash_mode: CrashMode::default() }
}

pub(crate) fn run_of(
    program: &Program,
    specification: &Specification,
    faults: &FaultSet,
) -> SynchronousRun {
    run(program, &RoundProgram::new(program), specification, faults, &Budget::default())
        .expect("a run without mistakes")
}

/// Returns the facts of one round, as the program writes them.
pub(crate) fn round(program: &Program, run: &SynchronousRun, time: usize) -> Vec<String> {
    run.rounds[time - 1].derived.iter().map(|fact| program.show_global_fact(fact)).collect()
}

/// Returns the outcome of a relation, as the program writes it.
pub(crate) fn outcome(program: &Program, run: &SynchronousRun, relation: &str) -> Vec<String> {
    let of = program.relation_named(relation).expect("a relation");
    run.outcome
        .iter()
        .filter(|fact| fact.relation == of)
        .map(|fact| program.show_global_fact(fact))
        .collect()
}

pub(crate) fn node(program: &Program, name: &str) -> NodeId {
    program.node_ids().find(|&node| program.show_node(node) == name).expect("a node")
}
