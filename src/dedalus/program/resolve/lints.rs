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
mod column_names;
mod constants;
mod empty_counts;
mod ineffective;
pub(super) mod kinds;
mod one_node;
mod receivers;
mod set_order;
mod spelling;
mod static_state;

// Run by earlier stages, whose data they need. They also warn about programs with errors.
pub(super) mod derivable;
pub(super) mod nodes;
pub(super) mod projection;
pub(super) mod underived;

// Run at the end of `resolve`, because they need event relations, hints or hidden relations.
pub(super) mod crashes;
pub(super) mod impossible_inputs;
pub(super) mod restarts;
pub(super) mod unread;

use super::drafts::Drafts;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::Program;
use crate::syntax::ast::Ast;
use kinds::KindInference;

/// Runs the lints for a program without errors. Their order matters only among warnings at the same
/// position. [`Program::is_event`] is not available yet.
pub(super) fn check_program(
    program: &Program,
    drafts: &Drafts<'_>,
    trees: &[Ast],
    diagnostics: &mut Vec<Diagnostic>,
) {
    // These judge the rules by the program's facts and nodes, so they skip a program without any.
    if !program.facts.is_empty() && !program.nodes.is_empty() {
        constants::check_unknown_symbols(program, diagnostics);
        spelling::check(program, trees, diagnostics);
        one_node::check_aggregates(program, diagnostics);
        receivers::check_destinations(program, diagnostics);
        receivers::check_undeclared_timers(program, diagnostics);
        static_state::check(program, diagnostics);
        empty_counts::check(program, diagnostics);
        one_node::check_properties(program, diagnostics);
    }

    ineffective::check(program, drafts, diagnostics);
    column_names::check_updates(drafts, trees, diagnostics);
    column_names::check_variables(trees, diagnostics);
    projection::check_summed_sets(trees, diagnostics);

    // This comes last, because it keeps quiet about a rule whose slip has another warning.
    let kinds = KindInference::new(program, trees);
    set_order::check(program, &kinds.ordered_collections(), diagnostics);
    kinds.check(diagnostics);
    drop_consequences(diagnostics);
}

/// Keeps one warning for a slip that also gives a wrong address. The warning about that address
/// then points at the slip, or at the rule around it.
fn drop_consequences(diagnostics: &mut Vec<Diagnostic>) {
    let is_slip = |it: &&Diagnostic| {
        [codes::UNKNOWN_SYMBOL, codes::NAMED_AFTER_OTHER_COLUMN].contains(&it.code)
    };
    let slips =
        Vec::from_iter(diagnostics.iter().filter(is_slip).flat_map(|it| it.primary.clone()));
    diagnostics.retain(|warning| {
        let mut labels = warning.primary.iter().chain(&warning.secondary);
        warning.code != codes::RULE_OUTSIDE
            || !labels.any(|label| slips.iter().any(|slip| slip.span.starts_within(label.span)))
    });
}
