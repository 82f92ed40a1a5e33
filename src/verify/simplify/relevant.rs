//! The part of a program on which its `never` properties depend.
//!
//! The outcome of a program may depend on all its rules, but `never two_leaders` does not depend on
//! the log. So the search for violations leaves out all other rules and facts.
//!
//! **Why the answer is the same.** The relations that remain contain everything that their rules
//! read. So they evolve by themselves: in each step, the stratified fixpoint of their rules depends
//! only on their own facts, and so does what they carry and send. A run of the program, without the
//! messages that are left out, is a run of the part, and shows the same facts of `never` relations.
//! Conversely, a finite run of the part is a run of the program in which the other messages are
//! still in flight. For this, a message in flight must not hold up others, as it would on an
//! ordered channel. A fault of the part is a fault of the program. An omission that loses only
//! messages of other relations is no fault of the part, and no step of it changes. Properties about
//! what holds from some point on need fair runs, which deliver all messages, so a program with such
//! a property is not reduced.
//!
//! Rules that can fail remain, because a program with an error has no answer.

use analysis::faultless::is_faultless;
use dedalus::program::{Feature, Program, RelationId, Rule};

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
        Fifo => false,
        // History rules are observer rules, and the `delete` rules of a timer remain with it.
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
    }
}

/// Returns the part of `program` on which its `never` properties depend. Returns `None` if it has
/// no such property, or a feature that the argument does not cover.
pub fn relevant(program: &Program) -> Option<Program> {
    if program.properties.is_empty() || !program.is_within(supports) {
        return None;
    }
    Some(needed_for(program, program.nevers()))
}

/// Returns the part of `program` on which some relations depend, with all rules that can fail. Each
/// run of the program, without the other messages, is a run of this part with the same facts of
/// these relations.
pub fn needed_for(program: &Program, wanted: impl Iterator<Item = RelationId>) -> Program {
    let rules = || program.rules.iter().chain(&program.observers);

    let can_fail = !is_faultless(program);
    let failing = rules().filter(|rule| can_fail && rule.can_err);
    let failing = failing.map(|rule| rule.head.relation);
    let remains = program.cone_of_influence(wanted.chain(failing));
    let keep = |rules: &[Rule]| {
        rules
            .iter()
            .filter(|rule| remains[rule.head.relation.0 as usize])
            .cloned()
            .collect::<Vec<Rule>>()
    };
    let mut facts = program.facts.clone();
    facts.retain(|given| remains[given.fact.relation.0 as usize]);
    Program {
        rules: keep(&program.rules),
        observers: keep(&program.observers),
        facts,
        ..program.clone()
    }
}
