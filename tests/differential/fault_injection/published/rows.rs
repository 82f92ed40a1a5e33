//! Simulates all fault sets for the rows of the published table, and compares the minimal
//! counterexamples with those of the search.
//!
//! The test covers both verdict rules and both crash modes. If a row has too many fault sets,
//! messages can be lost in fewer of its rounds.

use super::table::{Row, checked, enumerated};
use ldfi::{
    FaultSet, FaultsQuestion, MAX_LINEAGE_RUNS, RunCriteria, Specification, VerdictRule,
    investigate, run,
};
use semantics::budget::Budget;
use semantics::rounds::global::RoundProgram;
use support::oracles::fault_sets::{minimal_counterexamples, number_of_fault_sets};
use support::seeds;

/// The maximum number of fault sets for each row. In a long `make test-all`, the second number
/// applies.
const MOST: u64 = 1_300;
const MAX_AT_LEISURE: u64 = 70_000;

/// Returns the specification of a row with as many lossy rounds as possible, such that it allows at
/// most `most` fault sets. Returns `None` if there are too many even without losses.
fn within(row: &Row, nodes: usize, most: u64) -> Option<Specification> {
    (0..=row.eff)
        .rev()
        .map(|eff| Specification { eff, ..row.specification() })
        .find(|less| number_of_fault_sets(less, nodes).is_some_and(|sets| sets <= most))
}

#[test]
fn rows_have_the_counterexamples_that_all_fault_sets_have() {
    let most = if seeds::is_long() { MAX_AT_LEISURE } else { MOST };
    let (mut whole, mut bad) = (0, 0);
    for (row, crash_modes) in enumerated() {
        let program = checked(row.program);
        let Some(specification) = within(row, program.nodes.len(), most) else { continue };
        whole += usize::from(specification.eff == row.eff);
        for crash_mode in crash_modes {
            let specification = Specification { crash_mode, ..specification };
            for rule in [VerdictRule::Invariant, VerdictRule::Baseline] {
                let budget = Budget::default();
                let global = RoundProgram::new(&program);
                let free = run(&program, &global, &specification, &FaultSet::none(), &budget)
                    .expect("no rule errs");
                let judgement = RunCriteria::new(&program, rule, &free);
                let all =
                    minimal_counterexamples(&program, &global, &specification, &judgement, &budget);
                let all = all.expect("no rule errs");
                for max_lineage_runs in [MAX_LINEAGE_RUNS, 0] {
                    let question = FaultsQuestion {
                        specification,
                        rule,
                        max_counterexamples: usize::MAX,
                        max_lineage_runs,
                    };
                    let answer = investigate(&program, &question, &budget).expect("no rule errs");
                    let found: Vec<FaultSet> =
                        answer.counterexamples.iter().map(|found| found.faults.clone()).collect();
                    assert_eq!(found, all, "{} {specification:?} {rule:?}", row.name);
                    assert!(answer.complete);
                }
                bad += usize::from(!all.is_empty());
            }
        }
    }
    assert!(
        whole >= 6 && bad >= seeds::size(6, 12),
        "{whole} rows in full, {bad} with counterexamples"
    );
}
