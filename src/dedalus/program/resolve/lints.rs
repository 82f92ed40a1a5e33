//! Warnings about programs that are valid, but probably do not mean what their author intended.
//!
//! # Adding a warning
//!
//! 1. Give it a code in a file of `src/dedalus/diagnostic/codes/`, with an explanation that ends in
//!    a `wrong:` and a `right:` program. [`crate::diagnostic::codes`] shows how, and how to update
//!    the book's list of codes.
//! 2. Write a function `check(&Program, &mut Vec<Diagnostic>)` in a new file of `lints/`.
//!    [`static_state`] is a good one to copy.
//! 3. Declare the module below, and add a line to [`check_program`].
//!
//! For codes from `W02…` to `W05…`, the two programs are already a test:
//! `cargo test -p dedalus examples_show` checks that only the wrong one gets the warning. Further
//! cases go into `src/dedalus/tests/resolve/`. `watershed explain` and `// allow:` need no change.
//!
//! A warning that depends on the result of a search belongs in `src/questions/check/warnings.rs`.

// Run by `check_program`.
mod constants;
mod empty_counts;
mod ineffective;
mod map_entries;
mod one_node;
mod receivers;
mod set_order;
mod shapes;
mod static_state;

// Run by earlier stages, whose data they need. They also warn about programs with errors.
pub(super) mod derivable;
pub(super) mod nodes;
pub(super) mod projection;
pub(super) mod underived;

// Run at the end of `resolve`, because they need event relations, hints or hidden relations.
pub(super) mod crashes;
pub(super) mod impossible_inputs;
pub(super) mod unread;

use super::drafts::Drafts;
use crate::diagnostic::Diagnostic;
use crate::program::Program;
use shapes::Shapes;

/// Runs the lints for a program without errors. Their order matters only among warnings at the same
/// position. [`Program::is_event`] is not available yet.
pub(super) fn check_program(
    program: &Program,
    drafts: &Drafts<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    if program.first_compound().is_some() {
        let shapes = Shapes::infer(program);
        set_order::check(program, &shapes, diagnostics);
        map_entries::check(program, &shapes, diagnostics);
    }

    // These judge the rules by the program's facts and nodes, so they skip a program without any.
    if !program.facts.is_empty() && !program.nodes.is_empty() {
        constants::check_unknown_symbols(program, diagnostics);
        constants::check_quoted_integers(program, diagnostics);
        one_node::check_aggregates(program, diagnostics);
        receivers::check_destinations(program, diagnostics);
        receivers::check_undeclared_timers(program, diagnostics);
        static_state::check(program, diagnostics);
        empty_counts::check(program, diagnostics);
        one_node::check_properties(program, diagnostics);
    }

    ineffective::check(program, drafts, diagnostics);
}
