//! Leaves out idle steps that change nothing, if there is another choice without a fault.
//!
//! Otherwise nearly every state would lie on a cycle. Every fair run takes another choice at some time, because messages in
//! flight are delivered, and because idle steps with an effect are taken. So the idle step can be left out of the run.

use dedalus::program::Feature;
use search::system::{Choice, Stop, System};

/// Returns whether idle steps and batches can be left out in programs with a feature. Only steps without faults are
/// compared, and all choices with faults are kept.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        // `drift` limits how many steps a node can take before the others, and the argument moves steps.
        Drift => false,
        // On ordered channels, the parts of a batch cannot be delivered in every order.
        Fifo => false,
        // Only finitely many steps of a run change, and the choices with inputs are kept.
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
    }
}

/// Removes idle steps that change nothing from `choices`, if there are other choices. Returns whether any were removed.
///
/// # Errors
/// Never fails. If a step fails, it stays, and the search reports the error.
pub fn without_idle_steps(
    system: &mut dyn System,
    state: &[u32],
    choices: &mut Vec<Choice>,
    next: &mut Vec<u32>,
) -> Result<bool, Stop> {
    let mut idles =
        |choice: Choice| choice.inbox == 0 && system.step(state, choice, next) == Ok(false) && next == state;
    let before = choices.len();
    // A run need not have any fault, so a fault is not another choice.
    if choices.iter().any(|&choice| choice.incidents == 0 && !idles(choice)) {
        choices.retain(|&choice| !idles(choice));
    }
    Ok(choices.len() < before)
}
