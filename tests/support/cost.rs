//! What a run of a program costs, by running it: in rounds, each node with all that is in flight to
//! it.

use machine::{SchedulingPolicy, SimulationEnd, run};
use semantics::budget::Budget;

/// What a run took until it fell quiet.
pub struct Cost {
    /// Copies sent.
    pub messages: usize,
    /// Steps of each node.
    pub rounds: usize,
    /// The ultimate model, as text.
    pub model: Vec<String>,
}

/// Runs a program that falls quiet.
///
/// # Panics
/// If the program is wrong, or does not fall quiet.
pub fn cost(text: &str) -> Cost {
    let program = crate::load::checked(text).program;
    let run = run(&program, SchedulingPolicy::Fifo, &Budget::default());
    let SimulationEnd::Closed(lasso) = &run.end else { panic!("{:?}\n{text}", run.end) };
    let (stem, repeated) = lasso.records.split_at(lasso.stem);
    assert!(repeated.iter().all(|record| record.sent.is_empty()), "it does not fall quiet\n{text}");
    Cost {
        messages: stem.iter().map(|record| record.sent.len()).sum(),
        rounds: stem.len().div_ceil(program.nodes.len()),
        model: lasso.ultimate_model(&program).iter().map(|fact| fact.show(&program)).collect(),
    }
}
