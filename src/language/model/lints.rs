//! Finds programs that have a meaning, but probably not the one that their author intended. A lint
//! reports an error if it is sure ([`crate::slips`]), and a warning if it has to guess.
//!
//! # Adding a warning
//!
//! 1. Give it a code in a file of `src/language/syntax/diagnostic/codes/`, with an explanation that
//!    ends in a `wrong:` and a `right:` program. [`dedalus::diagnostic::codes`] shows how, and how
//!    to update the book's list of codes.
//! 2. Write a function `check(&Program, &mut Vec<Diagnostic>)` in a new file of `lints/`.
//!    [`static_state`] is a good one to copy.
//! 3. Declare the module below, and add a line to [`check_program`].
//!
//! For codes from `W02…` to `W05…`, the two programs are already a test:
//! `cargo test -p model examples_show` checks that only the wrong one gets the warning. Further
//! cases go into `src/language/model/tests/resolve/`. `watershed explain` and `// allow:` need no
//! change.
//!
//! A warning that depends on the result of a search belongs in
//! `src/verifier/questions/check/warnings.rs`.

// Run by `check_program`.
mod column_names;
mod ineffective;
pub(crate) mod kinds;
mod one_node;
mod self_messages;
mod set_order;
mod spelling;
mod static_state;
mod tautology;

// Run by earlier stages, whose data they need. They also warn about programs with errors.
pub(crate) mod negated_location;
pub(crate) mod nodes;
pub(crate) mod projection;
pub(crate) mod underived;

// Run at the end of `lower`, because they need event relations, hints or hidden relations.
pub(crate) mod dead_rules;
pub(crate) mod restarts;
pub(crate) mod unread;

use crate::instance::Instance;
use crate::plain::Plain;
use dedalus::diagnostic::{Diagnostic, SpanLabel, codes};
use dedalus::program::Program;
use kinds::KindInference;
use syntax::ast::Item;

/// Runs the lints for a program without errors. Their order matters only among warnings at the same
/// position.
pub(crate) fn check_program(
    program: &Program,
    plain: &Plain,
    instance: &Instance,
    written: &[Item],
    diagnostics: &mut Vec<Diagnostic>,
) {
    // These judge the rules by the program's facts and nodes, so they skip a program without any.
    if !program.facts.is_empty() && !program.nodes.is_empty() {
        spelling::check(program, instance, written, diagnostics);
        one_node::check_aggregates(program, diagnostics);
        diagnostics.extend(self_messages::check_addresses(program));
        self_messages::check_undeclared_timers(program, diagnostics);
        static_state::check(program, diagnostics);
        one_node::check_properties(program, diagnostics);
    }

    ineffective::check(program, plain, diagnostics);
    column_names::check_updates(plain, written, diagnostics);
    column_names::check_variables(written, diagnostics);
    projection::check_summed_sets(written, diagnostics);
    tautology::check(program, written, diagnostics);

    // This comes last, because it keeps quiet about a rule whose slip has another warning.
    let facts = kinds::sample_facts(program, plain, instance);
    let kinds = KindInference::new(program, written, &facts);
    set_order::check(program, &kinds.ordered_collections(), diagnostics);
    kinds.check(diagnostics);
    drop_consequences(diagnostics);
}

/// Keeps one warning for a slip that also gives a wrong address. The warning about that address
/// then points at the slip, or at the rule around it.
fn drop_consequences(diagnostics: &mut Vec<Diagnostic>) {
    let is_slip = |it: &&Diagnostic| {
        codes::UNKNOWN_SYMBOL.covers(it.code) || it.code == codes::NAMED_AFTER_OTHER_COLUMN
    };
    let slips = Vec::from_iter(diagnostics.iter().filter(is_slip).cloned());
    diagnostics.retain(|warning| {
        let is_cause = |slip: &Diagnostic| {
            let mut labels = warning.primary.iter().chain(&warning.secondary);
            let is_within = |label: &SpanLabel| {
                slip.primary.as_ref().is_some_and(|it| it.span.starts_within(label.span))
            };
            // A warning does not take the place of an error.
            labels.any(is_within) && slip.severity() <= warning.severity()
        };
        !codes::RULE_OUTSIDE.covers(warning.code) || !slips.iter().any(is_cause)
    });
}
