//! Leaves out omissions and crashes, which make no difference to `never` properties.
//!
//! **Why the answer is the same.** Take a run with omissions and crashes that violates a property in its last step. Let
//! each lost message stay in flight, and let each crashed node wait after its last step. This is a run without these
//! faults, all nodes have taken the same steps, and so the last step violates the property too. All results carry over.

use super::{Simplification, Solver};
use crate::knowledge::Knowledge;
use dedalus::program::{FaultLimits, Feature, Program};

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "needed faults", supports, solve };

/// Returns whether the argument above covers programs with a feature.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Omissions | Crashes | Restarts | Duplications => true,
        LocalNever | GlobalNever | Lattices => true,
        // These are about fair runs, in which no message stays in flight and no node waits.
        Outcome | Choice | Finally => false,
        // A message that stays in flight blocks later ones, and a node that waits blocks the others.
        Fifo | Drift => false,
        // A timer may stay set in a finite run, and history rules see the same steps.
        Timers | Timely | Inputs | Must | History | Reachable => true,
        // A node that waits has not crashed.
        SeenCrashes => false,
    }
}

fn solve(program: &Program, solver: &mut Solver<'_>) -> Option<Knowledge> {
    (program.faults.omissions + program.faults.crashes > 0).then(|| {
        let faults = FaultLimits { omissions: 0, crashes: 0, ..program.faults.clone() };
        solver.solve(&Program { faults, ..program.clone() })
    })
}
