//! Facts, changes and rules as text. Facts lose their location, and gain the names of their
//! columns.
//!
//! The *slot* of a stored fact is its node and key, under which a write would replace it. A
//! *refusal* describes a *guard*, a literal of a rule, that fails.

use super::RuleQuote;
use super::clauses::{Action, Clause, Clauses, Literal};
use super::facts::{Facts, Located, first_match, matching};
use super::refusal::Refusal;
use super::steps::{Received, Run, Step};
use super::support::Scope;
use crate::provenance::FactPattern;
use dedalus::escape;
use dedalus::program::{Fact, Program, RelationId, Term, Value, VariableId};
use dedalus::source::{SourceMap, Span};
use itertools::Itertools;
use semantics::eval::naive::{Binding, of_relation};
use std::collections::BTreeSet;
use syntax::lexer::lex;

/// The names of two runs that are compared, by their index.
pub const RUN_NAMES: [&str; 2] = ["A", "B"];

/// Returns items without repetitions, in the order in which they first occur.
pub(super) fn distinct<T: Ord + Clone>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut seen = std::collections::BTreeSet::new();
    items.into_iter().filter(|item| seen.insert(item.clone())).collect()
}

/// Spells a fact as all answers do, such as `ask(term: 2)`, `log(1, x)` or `leader`. The fact has
/// no location among its values.
pub fn spell_fact(program: &Program, fact: &Fact) -> String {
    let values = fact.values.iter().map(|&value| Some(program.show_value(value)));
    program.spell_atom(fact.relation, values.collect())
}

impl Clauses<'_> {
    pub(super) fn name(&self, relation: RelationId) -> &str {
        &self.program.relation(relation).name
    }

    /// Returns `a, _, 2`.
    fn show_values(&self, values: &[Option<Value>]) -> String {
        let show = |value: &Option<Value>| match value {
            Some(value) => self.program.show_value(*value),
            None => "_".to_string(),
        };
        values.iter().map(show).join(", ")
    }

    /// Returns the name of the node that has a fact, or to which a message goes.
    pub(crate) fn show_location(&self, fact: &Fact) -> String {
        self.program.show_value(fact.location())
    }

    /// Returns `a, 2` for `log(a, 2)`.
    pub(crate) fn show_arguments(&self, fact: &Fact) -> String {
        self.show_values(FactPattern::from_fact(fact).arguments())
    }

    /// Returns `log(1, _)`, or `ask(term: 2)`.
    pub(super) fn show_pattern(&self, pattern: &FactPattern) -> String {
        if !pattern.equal.is_empty() {
            return format!(
                "{}({})",
                self.name(pattern.relation),
                self.show_equal_columns(pattern)
            );
        }
        let show = |value: &Option<Value>| Some(self.program.show_value((*value)?));
        self.program.spell_atom(pattern.relation, pattern.arguments().iter().map(show).collect())
    }

    /// Returns `X1, X1, _` if the first two arguments must be equal. One that must equal the
    /// location is `itself`.
    fn show_equal_columns(&self, pattern: &FactPattern) -> String {
        let show_column = |column: usize| {
            let mut pairs = pattern.equal.iter();
            match pairs.find(|&&(first, second)| first == column || second == column) {
                Some((0, _)) => "itself".to_string(),
                Some((first, _)) => format!("X{first}"),
                None => self.show_values(&[pattern.values[column]]),
            }
        };
        (1..pattern.values.len()).map(show_column).join(", ")
    }

    pub(super) fn show_fact(&self, fact: &Fact) -> String {
        self.show_pattern(&FactPattern::from_fact(fact))
    }

    pub(super) fn show_facts<'f>(&self, facts: impl IntoIterator<Item = &'f Fact>) -> String {
        distinct(facts.into_iter().map(|fact| self.show_fact(fact))).join(", ")
    }

    /// Returns ` on ask(1)` for the triggers of a step, or nothing if there are none.
    pub(crate) fn on_triggers(&self, triggers: &[Fact]) -> String {
        if triggers.is_empty() {
            String::new()
        } else {
            format!(" on {}", self.show_facts(triggers))
        }
    }

    /// Returns the differences between two states, such as `term(1→2)`, `+leader` and `−row(a)`.
    pub(crate) fn show_changes(&self, before: &Facts, after: &Facts) -> Vec<String> {
        let mut removed: BTreeSet<Fact> = before.difference(after).cloned().collect();
        let mut texts = Vec::new();
        for fact in after.difference(before) {
            if self.program.is_helper(fact.relation) {
                continue;
            }
            // A relation with one argument and at most one fact is shown like a variable.
            let has_at_most_one =
                |facts: &Facts| of_relation(facts, fact.relation).nth(1).is_none();
            let is_scalar =
                fact.arguments().len() == 1 && has_at_most_one(before) && has_at_most_one(after);
            let slot = if is_scalar {
                self.wildcard(fact.relation, Some(fact.location()))
            } else {
                self.slot(fact)
            };

            let replaced = first_match(&removed, &slot).cloned();
            if let Some(replaced) = &replaced {
                removed.remove(replaced);
            }
            texts.push(match &replaced {
                Some(old) => self.show_replacement(old, fact),
                None => format!("+{}", self.show_fact(fact)),
            });
        }
        removed.retain(|fact| !self.program.is_helper(fact.relation));
        texts
            .extend(removed.iter().map(|fact| format!("−{}", self.show_pattern(&self.slot(fact)))));
        texts
    }

    /// Returns `cell(key: a, value: 1→2)` for two facts with the same key.
    fn show_replacement(&self, old: &Fact, new: &Fact) -> String {
        let show = |(&old, &new): (&Value, &Value)| {
            Some(
                [old, new]
                    .into_iter()
                    .dedup()
                    .map(|value| self.program.show_value(value))
                    .join("→"),
            )
        };
        self.program.spell_atom(
            new.relation,
            old.arguments().iter().zip(new.arguments()).map(show).collect(),
        )
    }

    /// Returns `changes hold(freed→held)` for two facts with the same key.
    pub(crate) fn describe_replacement(&self, old: &Fact, new: &Fact) -> String {
        format!("changes {}", self.show_replacement(old, new))
    }

    /// Whether a step receives a timer, as opposed to a message.
    pub(super) fn is_timer(&self, run: &Run<'_>, received: &Received) -> bool {
        let Received { message, sending_step } = received;
        run.steps[*sending_step].node == message.location() && self.acts_as_timer(message.relation)
    }

    /// Returns `vote(1) from a`, or `timer retry`.
    pub(super) fn describe_received(&self, run: &Run<'_>, received: &Received) -> String {
        let what = self.show_fact(&received.message);
        if self.is_timer(run, received) {
            return format!("timer {what}");
        }
        format!("{what} from {}", self.program.show_value(run.steps[received.sending_step].node))
    }

    pub(super) fn quote(&self, span: Span) -> RuleQuote {
        RuleQuote::new(self.sources, span)
    }

    /// Returns `line 7`, or `file.ded:7` outside the first file.
    pub(crate) fn show_line(&self, clause: &Clause) -> String {
        self.quote(clause.span).line
    }

    /// Returns `T = 1, U = 2` for the variables of a test, apart from anonymous ones.
    pub(crate) fn show_operands(
        &self,
        clause: &Clause,
        test: &Literal,
        binding: &Binding,
    ) -> String {
        let mut texts = Vec::new();
        let variables = distinct(test.variables());
        for &variable in &variables {
            let is_copy =
                |&other: &VariableId| other != variable && binding[other] == binding[variable];
            let name = match self.comprehension_binding(clause, variable) {
                // If `S == {…}` holds, the value of `S` says it all.
                Some(_) if test.is_binding_test() && variables.iter().any(is_copy) => continue,
                Some(span) => &self.quote(span).text,
                None => &clause.variables[variable],
            };
            if !name.starts_with('_')
                && let Some(value) = binding[variable]
            {
                texts.push(format!("{name} = {}", self.program.show_value(value)));
            }
        }
        texts.join(", ")
    }

    /// If a literal is a `forall` that fails, returns values of its own variables for which it
    /// does, such as `X = 1`. Returns nothing for any other literal.
    pub(crate) fn show_counterexample(
        &self,
        scope: Scope<'_>,
        clause: &Clause,
        literal: &Literal,
        binding: &Binding,
    ) -> String {
        let pattern = literal.pattern(binding).filter(|it| self.is_generated(it.relation));
        let violation = pattern.and_then(|pattern| first_match(scope.facts, &pattern));
        let Some(derivation) = violation.and_then(|fact| self.deduction(scope, fact)) else {
            return String::new();
        };

        let mut texts = Vec::new();
        for (name, value) in derivation.clause.variables.iter().zip(&derivation.bindings[0]) {
            let is_own = !name.starts_with('_') && !clause.variables.contains(name);
            if is_own && let Some(value) = value {
                texts.push(format!("{name} = {}", self.program.show_value(*value)));
            }
        }
        texts.join(", ")
    }

    /// Returns the position of the comprehension for whose value a generated variable stands.
    fn comprehension_binding(&self, clause: &Clause, variable: VariableId) -> Option<Span> {
        clause.body.iter().find_map(|literal| {
            let Literal::Positive(atom) = literal else { return None };
            let binds_value = self.program.is_comprehension_value(atom.relation)
                && atom.terms.last() == Some(&Term::Variable(variable));
            if binds_value { Some(atom.span) } else { None }
        })
    }

    /// Returns `sends ask(1) to b`, or `sets the timer retry`.
    pub(crate) fn describe_send(&self, message: &Fact) -> String {
        if self.program.is_timer(message.relation) {
            format!("sets the timer {}", self.show_fact(message))
        } else {
            format!(
                "sends {} to {}",
                self.show_fact(message),
                self.program.show_value(message.location())
            )
        }
    }

    /// Returns the reason for a lost message.
    pub(crate) fn describe_loss(&self, step: &Step<'_>, message: &Fact) -> String {
        let fate = if step.record.crashes() { "but crashes, so" } else { "and" };
        format!("{}, {fate} it is lost", self.describe_send(message))
    }

    /// Returns the reason for a restart, with the relations and the timers that it erases.
    pub(crate) fn describe_restart(&self, step: &Step<'_>) -> String {
        let mut erased =
            distinct(step.forgotten().map(|fact| self.name(fact.relation).to_string()));
        erased.extend(
            step.erased_timers.iter().map(|timer| format!("the timer {}", self.show_fact(timer))),
        );
        if erased.is_empty() {
            return "restarts".to_string();
        }
        format!("restarts and loses what is not durable: {}", erased.join(", "))
    }

    /// Says briefly what a step fails to do, such as `sends no put`. Values appear only if they are
    /// needed to tell the effect from a similar one that the step does have.
    pub(crate) fn describe_omission(&self, step: &Step<'_>, refusal: &Refusal<'_>) -> String {
        let Refusal { effect_clause, effect, .. } = refusal;
        let is_similar = |fact: &Fact| fact.relation == effect_clause.target;
        let has_similar_effect = step.changes().any(is_similar)
            || step.record.sent.iter().any(|message| is_similar(&message.fact))
            || (effect_clause.action == Action::Derive
                && step.record.derived.iter().any(is_similar));

        // Only a message is also told apart by its location.
        let columns =
            if effect_clause.action == Action::Send { &effect.values } else { effect.arguments() };
        let what = if !has_similar_effect {
            self.name(effect_clause.target).to_string()
        } else if columns.iter().all(Option::is_none) {
            format!("other {}", self.show_pattern(effect))
        } else {
            self.show_pattern(effect)
        };

        if effect_clause.action == Action::Send && self.program.is_timer(effect_clause.target) {
            return format!("sets no {what}");
        }
        let destination = if has_similar_effect { effect.location() } else { None };
        self.negate_action(effect_clause.action, &what, destination)
    }

    /// Says that a clause does not have an effect, such as `sends no put(1) to b`.
    pub(crate) fn describe_missing_effect(&self, clause: &Clause, effect: &FactPattern) -> String {
        let what = self.show_pattern(effect);
        if self.is_offer(clause) {
            format!("cannot take {what}")
        } else if clause.action == Action::Send && self.program.is_timer(clause.target) {
            format!("sets no timer {what}")
        } else {
            self.negate_action(clause.action, &what, effect.location())
        }
    }

    fn negate_action(&self, action: Action, what: &str, destination: Option<Value>) -> String {
        match (action, destination) {
            (Action::Derive, _) => format!("derives no {what}"),
            (Action::Write, _) => format!("writes no {what}"),
            (Action::Delete, _) => format!("does not delete {what}"),
            (Action::Send, Some(to)) => {
                format!("sends no {what} to {}", self.program.show_value(to))
            }
            (Action::Send, None) => format!("sends no {what}"),
        }
    }

    /// Returns `sends no put on remove: line 7 needs add`, for a step that lacks the `expected`
    /// trigger.
    pub(crate) fn describe_wrong_trigger(
        &self,
        step: &Step<'_>,
        clause: &Clause,
        effect: &FactPattern,
        expected: &FactPattern,
    ) -> String {
        let omission = self.describe_missing_effect(clause, effect);
        let on = self.on_triggers(&step.triggers);
        format!("{omission}{on}: {} needs {}", self.show_line(clause), self.show_pattern(expected))
    }

    /// Says that a row stays because no rule for its table reads a message.
    pub(crate) fn describe_missing_handler(&self, row: &Fact, message: &Fact) -> String {
        let table = self.name(row.relation);
        let message = self.name(message.relation);
        format!("keeps {}: no rule for {table} reacts to {message}", self.show_fact(row))
    }

    /// Says that a step changes other relations, whose names are in `changed`, but not this row.
    pub(crate) fn describe_spared_row(&self, step: &Step<'_>, changed: &str, row: &Fact) -> String {
        format!(
            "changes {changed}{}, but keeps {}",
            self.on_triggers(&step.triggers),
            self.show_fact(row)
        )
    }

    /// Returns `line 33 needs T > U, but has T = 1, U = 1`, for a refusal in a step or else in the
    /// final state.
    pub(crate) fn describe_failed_guard(
        &self,
        refusal: &Refusal<'_>,
        step: Option<&Step<'_>>,
    ) -> String {
        let line = self.show_line(refusal.clause);
        if let Some(missing) = refusal.missing_fact()
            && !self.is_generated(missing.relation)
        {
            let needs = format!("{line} needs {}", self.show_pattern(&missing));
            let is_written = step.is_some_and(|step| {
                matching(&step.after_writes, &missing).any(|row| step.after.contains(row))
            });
            let is_ground = !missing.values.contains(&None);
            if is_written && is_ground && refusal.effect_clause.action != Action::Derive {
                return format!("{needs}, but cannot see this step's own write");
            }
            return needs;
        }

        // The span of a negated atom leaves out its `notin`, whereas that of a generated one is a
        // whole `forall`.
        let guard = refusal.guard();
        let is_negated = guard.relation().is_some_and(|read| !self.is_generated(read));
        let negation = if is_negated { "notin " } else { "" };
        let needs = format!("{line} needs {negation}{}", self.quote(guard.span()).text);

        if !refusal.counterexample.is_empty() {
            return format!("{needs}, which fails for {}", refusal.counterexample);
        }
        let actual = if guard.is_test() {
            self.show_operands(refusal.clause, guard, &refusal.binding)
        } else {
            self.show_facts(refusal.blockers.iter().take(2))
        };
        if actual.is_empty() { needs } else { format!("{needs}, but has {actual}") }
    }
}

impl RuleQuote {
    /// Quotes the rule at this position on one line, without its comments.
    pub fn new(sources: &SourceMap, span: Span) -> Self {
        let source = sources.text(span);
        let mut text = String::new();
        let mut end = 0;
        for token in lex(span.file, source).tokens {
            if end < token.start {
                text.push(' ');
            }
            text.push_str(&source[token.start as usize..token.end as usize]);
            end = token.end;
        }
        let place = if span.file.0 == 0 {
            format!("line {}", sources.line_column(span).0)
        } else {
            sources.file_and_line(span)
        };
        RuleQuote { span, line: escape::line(&place), text: escape::line(&text) }
    }
}
