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

use crate::polarity::{Granted, Polarity};
use crate::recurrence::Recurrence;
use crate::{Analysis, Construct, Exclusion, order};
use dedalus::program::{Program, RelationId};
use std::collections::BTreeSet;

/// Returns the outputs on which all fair runs with the same inputs agree, in every instance,
/// provided that there are no faults and no runtime errors. Other outputs may be confluent too.
pub fn confluent_outputs(program: &Program, analysis: &Analysis) -> Vec<RelationId> {
    let Analysis { dependencies, counters, theorem, any_size, .. } = analysis;
    match any_size {
        Some(Ok(general)) => return confluent_outputs(&general.program, &general.analysis),
        Some(Err(_)) => return Vec::new(),
        None => {}
    }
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
        dependencies.depending_on(computed.filter(|&id| !program.is_edb(id)));
    let mut outputs = program.outputs.clone();
    outputs.retain(|&output| polarity.standing(output).settles() && !needs_computed_facts[output]);
    outputs
}

/// Returns the tables, negations and aggregates through which timing may reach an output that is
/// not among the [`confluent_outputs`], in source order. These are hints, not verdicts.
pub fn possible_races<'a>(program: &Program, analysis: &'a Analysis) -> Vec<&'a Exclusion> {
    let Analysis { dependencies, classification, polarity, .. } = analysis;
    let confluent = BTreeSet::from_iter(confluent_outputs(program, analysis));
    let open = program.outputs.iter().copied().filter(|output| !confluent.contains(output));
    let feeds_open_output = dependencies.read_by(open);
    let is_asynchronous = order::asynchronous(program, dependencies);

    let may_race = |reason: &&Exclusion| {
        let Some(rule) = reason.rule else { return false };
        let head = program.rules[rule].head.relation;
        // The elements of a comprehension may only grow, but its value still depends on timing.
        let is_harmless = polarity.derived(rule).occurs && !program.collects_elements(head);
        matches!(reason.construct, Construct::Table | Construct::Negation | Construct::Aggregate)
            && is_asynchronous[reason.relation]
            && feeds_open_output[head]
            && !is_harmless
            && !reason.is_switched_off(program)
    };
    classification.reasons.iter().filter(may_race).collect()
}
