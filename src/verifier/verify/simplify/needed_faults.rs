//! Leaves out omissions and crashes, which make no difference to `never` properties.
//!
//! This rests on the classic observation that in an asynchronous system, no finite run can tell a
//! crashed node from a slow one (Fischer, Lynch and Paterson, JACM 1985,
//! <https://doi.org/10.1145/3149.214121>). The same goes for a lost message and a late one.
//!
//! **Example.** Node `a` sends `prepare` and then `commit` to `b`, and a property forbids `b` to
//! commit unprepared. Losing `prepare` violates it, but so does delivering `commit` while `prepare`
//! is still in flight. The search need not try both.
//!
//! **Why the answer is the same.** Take a run with omissions and crashes that violates a property
//! in its last step. Let each lost message stay in flight, and let each crashed node wait after its
//! last step. This is a run without these faults, all nodes have taken the same steps, and so the
//! last step violates the property too. All results carry over.
//!
//! Crashes stay if some timers are shorter than others. A crash ends the timers of its node,
//! whereas those of a node that waits would hold up longer ones.

use crate::problem::{Goal, Goals};
use dedalus::program::{FaultLimits, Feature, Program};

pub(crate) const NAME: &str = "needed faults";

/// Returns whether the argument above covers programs with a feature.
pub(super) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Omissions | Crashes | Restarts | Duplications => true,
        LocalNever | GlobalNever | Lattices => true,
        // These are about fair runs, in which no message stays in flight and no node waits.
        Outcome | Choice | Finally => false,
        // A message that stays in flight blocks later ones, and a node that waits blocks the
        // others.
        Fifo | SortedSends | Causal | Drift => false,
        // Only omissions are left out.
        Durations => true,
        // A timer may stay set in a finite run, and history rules see the same steps.
        Timers | Timely | Inputs | Must | History | Reachable => true,
        // A rule that reads `crashed` can tell a crashed node from one that waits.
        SeenCrashes => false,
        Connections | Disconnects | CrashNotices => false,
    }
}

/// Returns the program without omissions and crashes, if it has some and they make no difference.
pub(crate) fn without_needless_faults(program: &Program) -> Option<Program> {
    let crashes = if program.has(Feature::Durations) { program.faults.crashes } else { 0 };
    let faults = FaultLimits { omissions: 0, crashes, ..program.faults.clone() };
    if faults == program.faults || !program.is_supported_by(supports) {
        return None;
    }
    Some(Program { faults, ..program.clone() })
}

/// Returns whether a goal that holds without faults also holds with those of the program.
pub fn is_immune(program: &Program, goal: Goal) -> bool {
    let Goal::Property(index) = goal else { return false };
    let narrowed = Goals { outcome: false, properties: vec![index] }.narrow(program);
    without_needless_faults(&narrowed).is_some_and(|simpler| !simpler.faults.allow_any())
}
