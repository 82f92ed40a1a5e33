//! Builds the [`Environment`] from the declarations `timer`, `timely` and `history`, and from the
//! rules with `may`, `must` and `delete`.
//!
//! By now, each such rule derives a generated *helper* relation. The helper of a `may` or `must`
//! rule holds the inputs that are on offer, and that of a `delete` rule holds the timers to cancel.

use super::Plain;
use crate::ResolveOptions;
use crate::tree::Action;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::connections::Connections;
use dedalus::program::environment::{Cancellation, EnvironmentKeyword, InputRule};
use dedalus::program::{
    ConnectionPart, Constant, Environment, FaultKind, HelperKind, PropertyKind, RelationId, Rule,
    RuleKind,
};
use itertools::Itertools;
use syntax::ast::{self, Declaration, TermKind};

/// The maximum number after `may`.
const MAX_INPUTS: i64 = u16::MAX as i64;

/// Reads the environment. [`super::unlocated`] adds the relations without a location later.
pub(super) fn read(
    plain: &mut Plain,
    connections: Option<Connections>,
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Environment {
    let words =
        Vec::from_iter(connections.iter().map(|it| (EnvironmentKeyword::Connection, it.span)));
    let mut environment = Environment { connections, words, ..Environment::default() };
    let mut timely = None;
    for declaration in plain.declarations() {
        match declaration {
            Declaration::Timer(chains) => {
                for name in chains.iter().flatten() {
                    let Some(timer) =
                        plain.relations.find(name, EnvironmentKeyword::Timer.name(), diagnostics)
                    else {
                        continue;
                    };
                    // A timer can be in several chains.
                    if environment.timers.contains(&timer) {
                        continue;
                    }
                    diagnostics.extend(check_timer(plain, timer, name, options));
                    environment.timers.push(timer);
                    environment.words.push((EnvironmentKeyword::Timer, name.span));
                }
            }
            Declaration::AwaitingTimer(awaiting) => {
                environment.words.push((EnvironmentKeyword::Awaits, awaiting.request.span));
            }
            Declaration::History(names) => {
                for name in names {
                    let Some(history) =
                        plain.relations.find(name, EnvironmentKeyword::History.name(), diagnostics)
                    else {
                        continue;
                    };
                    diagnostics.extend(check_history(plain, history, name));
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

    for index in 0..plain.clauses.len() {
        add_helper(plain, index, &mut environment, diagnostics);
    }
    if let Some(restarted) = find_built_in(plain, EnvironmentKeyword::Restarted) {
        environment.restarted = Some(restarted);
        environment.words.push((EnvironmentKeyword::Restarted, plain.relations[restarted].span));
    }
    if let Some(crashed) = find_built_in(plain, EnvironmentKeyword::Crashed) {
        environment.crashed = Some(crashed);
        environment.words.push((EnvironmentKeyword::Crashed, plain.relations[crashed].span));
    }
    environment
}

/// Finds `restarted()` or `crashed(#N)`. They are built in unless the program says where their
/// facts come from.
pub(crate) fn find_built_in(plain: &Plain, word: EnvironmentKeyword) -> Option<RelationId> {
    plain.relations.named(word.name()).filter(|&relation| {
        let entry = &plain.relations[relation];
        entry.arity == 0 && entry.first_head.is_none() && entry.given.position().is_none()
    })
}

/// Returns an error if a relation cannot be a timer.
fn check_timer(
    plain: &Plain,
    timer: RelationId,
    name: &ast::Name,
    options: &ResolveOptions,
) -> Option<Diagnostic> {
    let error =
        |message| Diagnostic::at(codes::WRONG_TIMER, name.span, message, "expected a timer");
    if plain.relations[timer].merge.is_some() {
        let message = format!("the timer `{name}` cannot have a lattice column");
        return Some(error(message).help("use a plain relation as the timer"));
    }
    let is_set =
        plain.clauses.iter().any(|rule| rule.head.relation == timer && rule.action == Action::Send);
    if !is_set && !options.is_driven {
        let message = format!("no rule sets the timer `{name}`");
        let help = format!("set it with a rule such as `{name}(…)@async :- …;`");
        return Some(error(message).help(help));
    }
    None
}

/// Returns an error if a history relation has facts that no rule derives.
fn check_history(plain: &Plain, history: RelationId, name: &ast::Name) -> Option<Diagnostic> {
    let span = plain.relations[history].given.position()?;
    let message = format!("the history relation `{name}` cannot have initial facts");
    let error = Diagnostic::at(codes::WRONG_HISTORY, span, message, "expected a rule")
        .with_label(name.span, "declared here");
    Some(error.help("give the fact to another relation, and derive the history from it"))
}

/// Records the clause with this index if it is an offer or a cancellation.
fn add_helper(
    plain: &mut Plain,
    index: usize,
    environment: &mut Environment,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let clause = &mut plain.clauses[index];
    let helper = clause.head.relation;
    let Some(relation) = plain.relations[helper].origin.owner() else { return };

    if let Action::Offer { limit, is_fair } = &clause.action {
        if environment.history.contains(&relation) {
            let name = &plain.relations[relation].name;
            let message = format!("the history relation `{name}` cannot be an input");
            let label = "expected a relation of a node";
            let error = Diagnostic::at(codes::WRONG_HISTORY, clause.head.name_span, message, label);
            diagnostics
                .push(error.help("use two relations, and derive the history from the input"));
        }

        let limit = limit.as_ref().map(|limit| input_limit(limit, diagnostics));
        let fault = match plain.relations[relation].origin.helper_kind() {
            Some(HelperKind::Connection(ConnectionPart::Disconnect)) => Some(FaultKind::Disconnect),
            Some(HelperKind::Connection(ConnectionPart::Crash)) => Some(FaultKind::Crash),
            _ => None,
        };
        let span = clause.span;
        environment.inputs.push(InputRule {
            offer: helper,
            relation,
            limit,
            fault,
            is_fair: *is_fair,
            span,
        });
        let word = if *is_fair { EnvironmentKeyword::Must } else { EnvironmentKeyword::May };
        environment.words.push((word, span));
    } else if clause.action == Action::Cancel {
        let is_named = |column: &ast::Argument| column.as_term() != Some(&TermKind::Anonymous);
        let columns = clause.head.columns.iter().positions(is_named).collect_vec();
        clause.head.columns.retain(is_named);
        plain.relations[helper].arity = columns.len();
        environment.cancellations.push(Cancellation { helper, timer: relation, columns });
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
pub(crate) fn adjust_rules(environment: &Environment, rules: &mut [Rule]) {
    for rule in rules {
        let head = rule.head.relation;
        let is_helper = environment.inputs.iter().any(|input| input.offer == head)
            || environment.cancellations.iter().any(|cancellation| cancellation.helper == head);
        if is_helper {
            rule.kind = RuleKind::Async;
        }
        if environment.timers.contains(&head) && rule.may_send_elsewhere() {
            rule.can_err = true;
        }
    }
}
