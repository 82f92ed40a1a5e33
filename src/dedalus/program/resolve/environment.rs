//! Builds the [`Environment`] from the declarations `timer`, `timely` and `history`, and from the
//! rules with `may`, `must` and `delete`.
//!
//! By now, each such rule derives a generated *helper* relation. The helper of a `may` or `must`
//! rule holds the inputs that are on offer, and that of a `delete` rule holds the timers to cancel.

use super::ResolveOptions;
use super::declarations::find_relation;
use super::drafts::Drafts;
use super::suggest::Suggestions;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::environment::{Cancellation, Environment, EnvironmentKeyword, InputRule};
use crate::program::{
    Constant, Destination, Expr, Program, PropertyKind, RelationId, Rule, RuleId, RuleKind, Term,
};
use crate::syntax::ast::{self, Declaration, TermKind};
use crate::syntax::expand::environment::{EnvironmentHelper, EnvironmentHelperKind};
use itertools::Itertools;

/// The maximum number after `may`.
const MAX_INPUTS: i64 = u16::MAX as i64;

/// Reads the environment. [`super::unlocated`] adds the relations without a location later.
pub(super) fn read(
    drafts: &Drafts<'_>,
    helpers: &[EnvironmentHelper],
    options: &ResolveOptions,
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Environment {
    let mut environment = Environment::default();
    let mut timely = None;
    for declaration in &drafts.declarations {
        match declaration {
            Declaration::Timer(chains) => {
                for name in chains.iter().flatten() {
                    let Some(timer) = find_relation(
                        drafts,
                        name,
                        EnvironmentKeyword::Timer.name(),
                        suggestions,
                        diagnostics,
                    ) else {
                        continue;
                    };
                    // A timer can be in several chains.
                    if environment.timers.contains(&timer) {
                        continue;
                    }
                    diagnostics.extend(check_timer(drafts, timer, name, options));
                    environment.timers.push(timer);
                    environment.words.push((EnvironmentKeyword::Timer, name.span));
                }
            }
            Declaration::History(names) => {
                for name in names {
                    let Some(history) = find_relation(
                        drafts,
                        name,
                        EnvironmentKeyword::History.name(),
                        suggestions,
                        diagnostics,
                    ) else {
                        continue;
                    };
                    diagnostics.extend(check_history(drafts, history, name));
                    environment.history.push(history);
                    environment.words.push((EnvironmentKeyword::History, name.span));
                }
            }
            Declaration::Property(PropertyKind::Reachable, names) => {
                if let Some(name) = names.first() {
                    environment.words.push((EnvironmentKeyword::Reachable, name.span));
                }
            }
            Declaration::Timely(span) => timely = Some(*span),
            _ => {}
        }
    }

    if let Some(span) = timely {
        if environment.timers.is_empty() {
            let message = "`timely` has no effect, because the program has no timer";
            let warning = Diagnostic::at(codes::NO_TIMERS, span, message, "ignored");
            diagnostics.push(warning.help("declare the timers, such as `timer retry;`"));
        } else {
            environment.timely = true;
        }
    }

    for helper in helpers {
        add_helper(drafts, helper, &mut environment, diagnostics);
    }
    if let Some(restarted) = find_built_in(drafts, EnvironmentKeyword::Restarted) {
        environment.restarted = Some(restarted);
        environment.words.push((EnvironmentKeyword::Restarted, drafts.entry(restarted).span));
    }
    if let Some(crashed) = find_built_in(drafts, EnvironmentKeyword::Crashed) {
        environment.crashed = Some(crashed);
        environment.words.push((EnvironmentKeyword::Crashed, drafts.entry(crashed).span));
    }
    environment
}

/// Finds `restarted()` or `crashed(#N)`. They are built in unless the program says where their
/// facts come from.
pub(super) fn find_built_in(drafts: &Drafts<'_>, word: EnvironmentKeyword) -> Option<RelationId> {
    drafts.named(word.name()).filter(|&relation| {
        let entry = drafts.entry(relation);
        entry.arity == 0 && entry.first_head.is_none() && entry.given_at().is_none()
    })
}

/// Returns an error if a relation cannot be a timer.
fn check_timer(
    drafts: &Drafts<'_>,
    timer: RelationId,
    name: &ast::Name,
    options: &ResolveOptions,
) -> Option<Diagnostic> {
    let error =
        |message| Diagnostic::at(codes::WRONG_TIMER, name.span, message, "expected a timer");
    if drafts.entry(timer).lattice.is_some() {
        let message = format!("the timer `{name}` cannot have a lattice column");
        return Some(error(message).help("use a plain relation as the timer"));
    }
    let is_set =
        drafts.rules.iter().any(|rule| rule.head.relation == timer && rule.kind == RuleKind::Async);
    if !is_set && !options.is_driven {
        let message = format!("no rule sets the timer `{name}`");
        let help = format!("set it with a rule such as `{name}(…)@async :- …;`");
        return Some(error(message).help(help));
    }
    None
}

/// Returns an error if a history relation has facts that no rule derives.
fn check_history(drafts: &Drafts<'_>, history: RelationId, name: &ast::Name) -> Option<Diagnostic> {
    let span = drafts.entry(history).given_at()?;
    let message = format!("the history relation `{name}` cannot have initial facts");
    let error = Diagnostic::at(codes::WRONG_HISTORY, span, message, "expected a rule")
        .with_label(name.span, "declared here");
    Some(error.help("give the fact to another relation, and derive the history from it"))
}

/// Records the input rule or the cancellation for which a helper stands.
fn add_helper(
    drafts: &Drafts<'_>,
    helper: &EnvironmentHelper,
    environment: &mut Environment,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let name = &helper.relation;
    let Some(helper_id) = drafts.named(&helper.name) else { return };
    let Some(relation) = drafts.named(&name.text) else { return };
    match &helper.kind {
        EnvironmentHelperKind::Offer { limit, is_must } => {
            if environment.history.contains(&relation) {
                let message = format!("the history relation `{name}` cannot be an input");
                let error = Diagnostic::at(
                    codes::WRONG_HISTORY,
                    name.span,
                    message,
                    "expected a relation of a node",
                );
                diagnostics
                    .push(error.help("use two relations, and derive the history from the input"));
            }

            let limit = limit.as_ref().map(|limit| input_limit(limit, diagnostics));
            environment.inputs.push(InputRule {
                offer: helper_id,
                relation,
                limit,
                is_fair: *is_must,
                span: helper.span,
            });
            let word = if *is_must { EnvironmentKeyword::Must } else { EnvironmentKeyword::May };
            environment.words.push((word, helper.span));
        }
        EnvironmentHelperKind::Cancellation { is_in_helper } => {
            if is_in_helper.len() != drafts.entry(relation).arity {
                let message =
                    format!("this head has the wrong number of columns for the timer `{name}`");
                let error = Diagnostic::at(
                    codes::WRONG_COLUMNS,
                    name.span,
                    message,
                    "wrong number of columns",
                );
                diagnostics.push(
                    error.help("write all columns, with `_` for those that can have any value"),
                );
            }

            let columns = is_in_helper.iter().positions(|&is_included| is_included).collect();
            environment.cancellations.push(Cancellation {
                helper: helper_id,
                timer: relation,
                columns,
            });
        }
    }
}

/// Reads the number after `may`. Returns 0 after reporting an error.
fn input_limit(limit: &ast::Term, diagnostics: &mut Vec<Diagnostic>) -> u32 {
    if let TermKind::Constant(Constant::Int(number @ 0..=MAX_INPUTS)) = limit.kind {
        return number as u32;
    }
    let message =
        format!("expected a number from 0 to {MAX_INPUTS} after `may`, found `{}`", limit.kind);
    let help = "write how often the rule can be applied, or the name of such a `const`: \
                `may 2 put(X) :- …`";
    diagnostics
        .push(Diagnostic::at(codes::INPUT_LIMIT, limit.span, message, "not a limit").help(help));
    0
}

/// Turns the rules of helper relations into `@async` rules. Also marks the rules that may set a
/// timer at another node, which is a runtime error.
pub(super) fn adjust_rules(environment: &Environment, rules: &mut [Rule]) {
    for rule in rules {
        let head = rule.head.relation;
        let is_helper = environment.inputs.iter().any(|input| input.offer == head)
            || environment.cancellations.iter().any(|cancellation| cancellation.helper == head);
        if is_helper {
            rule.kind = RuleKind::Async;
        }
        if environment.timers.contains(&head) && may_send_elsewhere(rule) {
            rule.can_err = true;
        }
    }
}

/// Returns whether a rule may send its head to another node.
fn may_send_elsewhere(rule: &Rule) -> bool {
    match (&rule.head.destination, rule.location) {
        (Destination::Here, _) => false,
        (Destination::At(Expr::Constant(to)), Some(Term::Constant(from))) => *to != from,
        _ => true,
    }
}

impl Program {
    /// Returns the first rule that may set this timer at another node.
    pub fn misplacing_rule(&self, timer: RelationId) -> Option<RuleId> {
        let index = self
            .rules
            .iter()
            .position(|rule| rule.head.relation == timer && may_send_elsewhere(rule))?;
        Some(RuleId(index as u32))
    }
}

/// Returns an error for each `may` rule without a limit, if the program asks for confluence.
pub(super) fn unlimited_inputs(program: &Program) -> impl Iterator<Item = Diagnostic> {
    let unlimited =
        program.may_rules().filter(|rule| rule.limit.is_none() && program.asks_for_confluence());
    unlimited.map(|rule| {
        let message = "the program asks for confluence, but this `may` rule has no limit";
        Diagnostic::at(codes::INPUT_LIMIT, rule.span, message, "expected a number after `may`")
            .help(
                "confluence compares runs with the same inputs, so they must be finite: \
                 `may 2 put(X) :- …`",
            )
            .help("or declare a property such as `never r;`, and no `output`")
    })
}
