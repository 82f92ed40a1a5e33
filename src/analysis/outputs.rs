//! Finds the outputs that are confluent by their form alone, even if the program is not.
//!
//! The theorem of [`crate::polarity`] judges each output separately, so it applies to any output
//! that settles. It remains to account for the environment, in runs without faults:
//!
//! - A timer that no rule cancels is a message whose copies in flight all arrive together. Like
//!   `timely` and the orders of delivery, this only removes runs.
//! - A timer that can be cancelled need not fire, and a `must` step is not taken if its guard
//!   becomes false in time. The type system gives their rules no flags.
//! - Confluence compares only runs in which each node takes the same inputs from `may` rules. So an
//!   input *occurs*: it holds at some step in both runs or in neither. The lemma is proved for one
//!   pair of runs at a time, and hence remains true if we grant this flag. Two runs may take an
//!   input from different rules, but no rule of the author can tell.
//! - `restarted` is never true.
//!
//! The initial facts that a body computes differ between instances, which the theorem does not
//! cover. We therefore claim nothing about what depends on them.

use crate::Analysis;
use crate::polarity::{Granted, Polarity};
use crate::recurrence::Recurrence;
use dedalus::program::{Program, RelationId};

/// Returns the outputs on which all fair runs with the same inputs agree, in every instance,
/// provided that there are no faults and no runtime errors. Other outputs may be confluent too.
pub fn confluent_outputs(program: &Program, analysis: &Analysis) -> Vec<RelationId> {
    let Analysis { dependencies, counters, theorem, .. } = analysis;
    if theorem.is_some() {
        return program.outputs.clone();
    }

    let mut granted = Granted::nothing(program);
    for rule in program.may_rules() {
        granted.relations[rule.offer].occurs = true;
    }
    let recurrence = Recurrence::of(program, dependencies);
    let polarity = Polarity::granted(program, dependencies, &recurrence, counters, &granted);
    if !polarity.is_valid(program) {
        return Vec::new();
    }

    let computed = program.premises.initial.iter().map(|rule| rule.head.relation);
    let needs_computed_facts =
        dependencies.depending_on(computed.filter(|&id| !program.relation(id).is_edb()));
    let mut outputs = program.outputs.clone();
    outputs.retain(|&output| polarity.standing(output).settles() && !needs_computed_facts[output]);
    outputs
}
