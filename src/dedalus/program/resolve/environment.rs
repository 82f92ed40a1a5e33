//! Checks the declarations `timer`, `timely` and `history`, and the rules with `may`, `must` and
//! `delete`.

use super::declarations::known;
use super::relations::Drafts;
use super::suggest::Suggestions;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::environment::{Cancellation, Environment, InputRule, Word};
use crate::program::{
    Constant, Destination, Expr, Program, PropertyKind, RelationId, Rule, RuleKind, Spelling, Term,
};
use crate::syntax::ast::{self, Declaration, TermKind};
use crate::syntax::expand::environment::{Helper, HelperKind};

/// The maximum number after `may`.
const MAX_INPUTS: i64 = u16::MAX as i64;

/// Reads the environment, apart from the relations without a location.
pub fn read(
    drafts: &Drafts<'_>,
    helpers: &[Helper],
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Environment {
    let mut found = Environment::default();
    let mut timely = None;
    for declaration in &drafts.declarations {
        let (word, names, relations) = match declaration {
            Declaration::Timer(names) => (Word::Timer, names, &mut found.timers),
            Declaration::History(names) => (Word::History, names, &mut found.history),
            Declaration::Property(PropertyKind::Reachable, names) => {
                found.words.extend(names.first().map(|name| (Word::Reachable, name.span)));
                continue;
            }
            Declaration::Timely(span) => {
                timely = Some(*span);
                continue;
            }
            _ => continue,
        };
        for name in names {
            let Some(relation) = known(drafts, name, word.name(), suggestions, diagnostics) else {
                continue;
            };
            diagnostics.extend(if word == Word::Timer {
                wrong_timer(drafts, relation, name)
            } else {
                wrong_history(drafts, relation, name)
            });
            relations.push(relation);
            found.words.push((word, name.span));
        }
    }
    found.timely = timely.is_some() && !found.timers.is_empty();
    if let Some(span) = timely.filter(|_| !found.timely) {
        let finding = Diagnostic::at(
            codes::NO_TIMERS,
            span,
            "`timely` has no effect, because the program has no timer",
            "ignored",
        );
        diagnostics.push(finding.help("declare the timers, such as `timer retry;`"));
    }
    helpers.iter().for_each(|helper| add_helper(drafts, helper, &mut found, diagnostics));
    for (word, relation) in
        [(Word::Restarted, &mut found.restarted), (Word::Crashed, &mut found.crashed)]
    {
        *relation = built_in(drafts, word);
        found.words.extend(relation.map(|relation| (word, drafts.entry(relation).span)));
    }
    found
}

/// Finds `restarted()` or `crashed(#N)`. They are built in unless the program says where their
/// facts come from.
fn built_in(drafts: &Drafts<'_>, word: Word) -> Option<RelationId> {
    drafts.named(word.name()).filter(|&relation| {
        let entry = drafts.entry(relation);
        entry.arity == 0
            && entry
                .derived
                .or(entry.fact)
                .or(entry.declared_input)
                .or(entry.declared_event)
                .is_none()
    })
}

fn wrong_timer(drafts: &Drafts<'_>, timer: RelationId, name: &ast::Name) -> Option<Diagnostic> {
    let is_set =
        drafts.rules.iter().any(|rule| rule.head.relation == timer && rule.kind == RuleKind::Async);
    let (message, help) = if drafts.entry(timer).lattice.is_some() {
        (
            format!("the timer `{name}` cannot have a lattice column"),
            "use a plain relation as the timer".to_string(),
        )
    } else if !is_set {
        (
            format!("no rule sets the timer `{name}`"),
            format!("set it with a rule such as `{name}(…)@async :- …;`"),
        )
    } else {
        return None;
    };
    Some(Diagnostic::at(codes::WRONG_TIMER, name.span, message, "expected a timer").help(help))
}

fn wrong_history(drafts: &Drafts<'_>, history: RelationId, name: &ast::Name) -> Option<Diagnostic> {
    let entry = drafts.entry(history);
    let given = entry.fact.or(entry.declared_input).or(entry.declared_event)?;
    let message = format!("the history relation `{name}` cannot have initial facts");
    let finding = Diagnostic::at(codes::WRONG_HISTORY, given, message, "expected a rule")
        .with(name.span, "declared here");
    Some(finding.help("give the fact to another relation, and derive the history from it"))
}

fn add_helper(
    drafts: &Drafts<'_>,
    helper: &Helper,
    found: &mut Environment,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let (Some(id), Some(relation)) = (drafts.named(&helper.name), drafts.named(&helper.about.text))
    else {
        return;
    };
    let (span, name) = (helper.span, &helper.about);
    match &helper.kind {
        HelperKind::Offer(limit, is_fair) => {
            if found.history.contains(&relation) {
                let message = format!("the history relation `{name}` cannot be an input");
                let finding = Diagnostic::at(
                    codes::WRONG_HISTORY,
                    name.span,
                    message,
                    "expected a relation of a node",
                );
                diagnostics
                    .push(finding.help("use two relations, and derive the history from the input"));
            }
            let limit = limit.as_ref().map(|limit| {
                input_limit(limit).map_err(|finding| diagnostics.push(*finding)).unwrap_or(0)
            });
            found.inputs.push(InputRule { offer: id, relation, limit, is_fair: *is_fair, span });
            found.words.push((if *is_fair { Word::Must } else { Word::May }, span));
        }
        HelperKind::Cancellation(named) => {
            let named =
                &named[usize::from(drafts.spelling == Spelling::FirstColumn).min(named.len())..];
            if named.len() != drafts.entry(relation).arity {
                let message =
                    format!("this head has the wrong number of columns for the timer `{name}`");
                let finding = Diagnostic::at(
                    codes::WRONG_COLUMNS,
                    name.span,
                    message,
                    "wrong number of columns",
                );
                diagnostics.push(
                    finding.help("write all columns, with `_` for those that can have any value"),
                );
            }
            let columns = (0..named.len()).filter(|&column| named[column]).collect();
            found.cancellations.push(Cancellation { helper: id, timer: relation, columns });
        }
    }
}

fn input_limit(limit: &ast::Term) -> Result<u32, Box<Diagnostic>> {
    if let TermKind::Constant(Constant::Int(number @ 0..=MAX_INPUTS)) = limit.kind {
        return Ok(number as u32);
    }
    let message =
        format!("expected a number from 0 to {MAX_INPUTS} after `may`, found `{}`", limit.kind);
    let finding = Diagnostic::at(codes::INPUT_LIMIT, limit.span, message, "not a limit");
    Err(Box::new(
        finding.help("write how often the rule can be applied, or the name of such a `const`: `may 2 put(X) :- …`"),
    ))
}

/// Turns the rules of helper relations into `@async` rules, and marks those that may set a timer at
/// another node.
pub fn finish_rule(environment: &Environment, rule: &mut Rule) {
    let head = rule.head.relation;
    let is_offer = environment.inputs.iter().any(|input| input.offer == head);
    if is_offer || environment.cancellations.iter().any(|cancellation| cancellation.helper == head)
    {
        rule.kind = RuleKind::Async;
    }
    rule.can_err |= environment.timers.contains(&head) && may_leave(rule);
}

/// Returns whether a rule may send its head to another node.
fn may_leave(rule: &Rule) -> bool {
    match (&rule.head.destination, rule.location) {
        (Destination::Here, _) => false,
        (Destination::At(Expr::Constant(to)), Some(Term::Constant(from))) => *to != from,
        _ => true,
    }
}

impl Program {
    /// Returns the first rule that may set this timer at another node.
    pub fn misplacing_rule(&self, timer: RelationId) -> Option<crate::program::RuleId> {
        let at =
            self.rules.iter().position(|rule| rule.head.relation == timer && may_leave(rule))?;
        Some(crate::program::RuleId(at as u32))
    }
}

/// Returns an error for each `may` rule without a limit, if the program asks for confluence.
pub fn unlimited_inputs(program: &Program) -> impl Iterator<Item = Diagnostic> {
    let unlimited =
        program.may_rules().filter(|rule| rule.limit.is_none() && program.asks_for_outcome());
    unlimited.map(|rule| {
        let message = "the program asks for confluence, but this `may` rule has no limit";
        Diagnostic::at(codes::INPUT_LIMIT, rule.span, message, "expected a number after `may`")
            .help("confluence compares runs with the same inputs, so they must be finite: `may 2 put(X) :- …`")
            .help("or declare a property such as `never r;`, and no `output`")
    })
}

/// Warns about each `may` or `must` rule that needs a relation which is empty in every idle step.
pub fn impossible_inputs(program: &Program) -> Vec<Diagnostic> {
    if program.environment.inputs.is_empty() {
        return Vec::new();
    }
    let mut needs_arrival = program.environment.events.clone();
    needs_arrival.retain(|&event| !program.relation(event).is_edb());
    for (given, _) in program.given_in_any_instance() {
        needs_arrival.remove(&given);
    }
    while let Some(idle) = program.rules.iter().find(|rule| {
        rule.kind == RuleKind::Deductive
            && needs_arrival.contains(&rule.head.relation)
            && !rule.positive.iter().any(|atom| needs_arrival.contains(&atom.relation))
    }) {
        needs_arrival.remove(&idle.head.relation);
    }
    let warning = |rule: &Rule| {
        program.input_rule(rule.head.relation)?;
        let atom = rule.positive.iter().find(|atom| needs_arrival.contains(&atom.relation))?;
        let [input, read] =
            [rule.head.relation, atom.relation].map(|id| &program.relation(id).name);
        let message = format!(
            "`{input}` can never happen, because `{read}` holds only when something arrives"
        );
        let finding = Diagnostic::at(
            codes::INPUT_NEEDS_ARRIVAL,
            atom.span,
            message,
            "false in a step that receives nothing",
        );
        Some(finding.help("store what arrives with `@next`, and read the stored fact here"))
    };
    program.rules.iter().filter_map(warning).collect()
}
