//! Tracks for which rules runtime errors, such as a division by zero, have been ruled out.
//!
//! A program that can reach such an error has no verdict, so this is an implicit goal of every
//! problem (semantics §1, *Evaluation*). Not every search covers all rules: *observer rules*, which
//! read a *snapshot* of all nodes, are evaluated only for properties that are about snapshots.

use classifier::faultless::{are_faultless, is_faultless};
use dedalus::program::{Program, Rule};

/// The rules that fail in no run of an instance. Each value includes those before it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ErrorFree {
    /// No job has ruled out an error.
    #[default]
    None,
    /// The rules that nodes evaluate.
    Nodes,
    /// The history rules too, and the observer rules on every snapshot.
    NodesAndObservers,
}

impl ErrorFree {
    /// Returns what jobs must show before the goals can hold, given what the form of the rules
    /// already shows.
    ///
    /// This does not depend on the goals, because a program that fails has no answer to any
    /// question.
    pub(crate) fn required(program: &Program) -> Self {
        if is_faultless(program) {
            ErrorFree::None
        } else if are_faultless(program, evaluated_observers(program)) {
            ErrorFree::Nodes
        } else {
            ErrorFree::NodesAndObservers
        }
    }

    /// Returns what a complete search of a program shows. No simplification or reduction leaves out
    /// a rule that may fail.
    pub(crate) fn after_search(program: &Program) -> Self {
        if observes_all_snapshots(program) {
            ErrorFree::NodesAndObservers
        } else {
            ErrorFree::Nodes
        }
    }
}

/// Iterates over the observer rules that are evaluated after every step: all of them if the program
/// declares a property about every snapshot, and otherwise the history rules.
pub(crate) fn evaluated_observers(program: &Program) -> impl Iterator<Item = &Rule> {
    let evaluates_all = observes_all_snapshots(program);
    let observers = program.observers.iter();
    observers.filter(move |rule| evaluates_all || program.is_history(rule.head.relation))
}

/// Returns whether some property makes a search evaluate the observer rules on every snapshot.
///
/// If nodes can crash, `finally` does not count, because its snapshots lack the crashed nodes. We
/// need not track errors in those snapshots: only a search for that property can make it hold, and
/// that search evaluates them.
fn observes_all_snapshots(program: &Program) -> bool {
    program.properties.iter().any(|property| {
        let hides_crashed_nodes = property.kind.is_eventual() && program.faults.crashes > 0;
        program.is_global(property) && !hides_crashed_nodes
    })
}
