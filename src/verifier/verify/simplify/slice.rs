//! Cone-of-influence reduction: keeps only the *slice* of a program, the rules and facts on which
//! its `never` properties depend (Clarke, Grumberg and Peled, *Model Checking*, MIT Press, 1999).
//!
//! **Example.**
//!
//! ```text
//! nodes a, b;  start(#a)@1;
//! ping(#b)@async :- start(#a);
//! log(#b)@async :- start(#a);
//! keep log;
//! never ping;
//! ```
//!
//! The property depends on `ping` and `start`, so the slice has no rules for `log`, and the search
//! need not distinguish whether `log` arrives before `ping`, with it or after it.
//!
//! **Why the answer is the same.** The relations that remain contain everything that their rules
//! read. So they evolve by themselves: in each step, the stratified fixpoint of their rules depends
//! only on their own facts, and so does what they carry and send.
//!
//! - A run of the program, without the messages that are left out, is a run of the slice, and shows
//!   the same facts of `never` relations. An omission that loses only such messages disappears, and
//!   changes no step of the slice.
//! - Conversely, a finite run of the slice is a run of the program with the same faults, in which
//!   the other messages are still in flight. For this, a message in flight must not hold up others,
//!   as it would on an ordered channel.
//!
//! Confluence and `finally` are about fair runs, which deliver all messages, so a program with such
//! a goal is not reduced.
//!
//! Rules and merges that can fail remain, because a program with an error has no answer. So do
//! timers that are shorter or longer than others, because they decide when those can fire.

use classifier::faultless::{is_faultless, relations_with_fallible_facts};
use dedalus::program::{Feature, Program, RelationId};

pub(crate) const NAME: &str = "relevant rules";

/// Returns whether the argument above covers programs with a feature.
pub(super) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Drift | Omissions | Crashes | Restarts | Duplications => true,
        LocalNever | GlobalNever | Lattices => true,
        // These are about fair runs, which deliver all messages.
        Outcome | Choice | Finally => false,
        // A message in flight holds up others.
        Fifo | SortedSends | Causal => false,
        // All ordered timers remain.
        Durations => true,
        // History rules are observer rules, and the `delete` rules of a timer remain with it.
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
        Connections | Disconnects | CrashNotices => false,
    }
}

/// Returns the slice of `program` on which its `never` properties depend. Returns `None` if it has
/// no such property, or a feature that the argument does not cover.
pub(crate) fn slice_for_invariants(program: &Program) -> Option<Program> {
    if program.properties.is_empty() || !program.is_supported_by(supports) {
        return None;
    }
    Some(slice_for(program, program.never_relations()))
}

/// Returns the slice of `program` on which some relations depend, with all rules that can fail.
/// Each run of the program, without the other messages, is a run of this slice with the same facts
/// of these relations.
pub fn slice_for(program: &Program, wanted: impl Iterator<Item = RelationId>) -> Program {
    let mut roots: Vec<RelationId> = wanted.collect();
    if !is_faultless(program) {
        let rules = program.rules_and_observers();
        roots.extend(rules.filter(|rule| rule.can_err).map(|rule| rule.head.relation));
        roots.extend(relations_with_fallible_facts(program));
    }
    roots.extend(
        program.environment.timers.iter().filter(|&&timer| program.is_ordered_timer(timer)),
    );
    let cone = program.cone_of_influence(roots.into_iter());
    let is_needed = |relation: RelationId| cone[relation];

    let mut slice = program.clone();
    slice.rules.retain(|rule| is_needed(rule.head.relation));
    slice.observers.retain(|rule| is_needed(rule.head.relation));
    slice.facts.retain(|given| is_needed(given.fact.relation));
    slice
}
