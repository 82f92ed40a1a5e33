//! Facts, changes and rules as text. Facts lose their location, and gain the names of their
//! columns.

use super::Quote;
use super::clauses::{Action, Clause, Clauses, Facts, Literal, matching};
use super::steps::Step;
use super::support::Refusal;
use crate::provenance::Pattern;
use dedalus::program::{Fact, RelationId, Value};
use dedalus::source::Span;
use dedalus::syntax::lexer::lex;
use semantics::eval::naive::{Binding, of_relation};

/// Returns items without repetitions, in the order in which they first occur.
pub fn distinct<T: Ord + Clone>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut seen = std::collections::BTreeSet::new();
    items.into_iter().filter(|item| seen.insert(item.clone())).collect()
}

impl Clauses<'_> {
    pub fn name(&self, relation: RelationId) -> &str {
        &self.program.relation(relation).name
    }

    pub fn values(&self, values: &[Option<Value>]) -> String {
        let texts = values
            .iter()
            .map(|value| value.map_or("_".to_string(), |value| self.program.show_value(value)));
        texts.collect::<Vec<_>>().join(", ")
    }

    /// Returns `term: 2, vote: a` for the known columns of a pattern, from the one with the index
    /// `first` on.
    fn named(&self, pattern: &Pattern, first: usize) -> String {
        let columns = self.program.columns[&pattern.relation]
            .names
            .iter()
            .zip(&pattern.values[1..])
            .skip(first);
        let texts = columns.filter_map(|(name, value)| {
            Some(format!("{name}: {}", self.program.show_value((*value)?)))
        });
        texts.collect::<Vec<_>>().join(", ")
    }

    /// Returns `log(1, _)`, `ask(term: 2)`, or for a table `cell[a] = (version: 2, value: x)`.
    pub fn pattern(&self, pattern: &Pattern) -> String {
        let name = self.name(pattern.relation);
        let values = &pattern.values[1..];
        match self.program.columns.get(&pattern.relation).map(|columns| columns.keys) {
            _ if !pattern.equal.is_empty() => {
                let column = |at: usize| match pattern
                    .equal
                    .iter()
                    .find(|pair| [pair.0, pair.1].contains(&at))
                {
                    Some((0, _)) => "itself".to_string(),
                    Some((first, _)) => format!("X{first}"),
                    None => self.values(&pattern.values[at..=at]),
                };
                format!("{name}({})", Vec::from_iter((1..=values.len()).map(column)).join(", "))
            }
            _ if values.iter().all(Option::is_none) => name.to_string(),
            None => format!("{name}({})", self.values(values)),
            Some(None) => format!("{name}({})", self.named(pattern, 0)),
            Some(Some(keys)) => {
                let row = if keys == 0 {
                    name.to_string()
                } else {
                    format!("{name}[{}]", self.values(&values[..keys]))
                };
                match &values[keys..] {
                    rest if rest.iter().all(Option::is_none) => row,
                    only @ [_] => format!("{row} = {}", self.values(only)),
                    _ => format!("{row} = ({})", self.named(pattern, keys)),
                }
            }
        }
    }

    pub fn fact(&self, fact: &Fact) -> String {
        self.pattern(&Pattern::of(fact))
    }

    pub fn facts<'f>(&self, facts: impl IntoIterator<Item = &'f Fact>) -> String {
        distinct(facts.into_iter().map(|fact| self.fact(fact))).join(", ")
    }

    /// Returns ` on ask(1)` for the triggers of a step, or nothing if there are none.
    pub fn on(&self, triggers: &[Fact]) -> String {
        if triggers.is_empty() { String::new() } else { format!(" on {}", self.facts(triggers)) }
    }

    /// Returns the differences between two states, such as `term 1→2`, `+leader` and `−row[a]`.
    pub fn changes(&self, before: &Facts, after: &Facts) -> Vec<String> {
        let mut gone = before - after;
        let mut texts = Vec::new();
        for fact in
            after.difference(before).filter(|fact| !self.program.helpers.contains(&fact.relation))
        {
            let is_alone = |facts: &Facts| of_relation(facts, fact.relation).nth(1).is_none();
            let is_scalar = fact.values.len() == 2 && is_alone(before) && is_alone(after);
            let slot = if is_scalar {
                self.any(fact.relation, Some(fact.values[0]))
            } else {
                self.slot(fact)
            };
            let keys = slot.values.iter().flatten().count();
            let old = matching(&gone, &slot).next().cloned();
            texts.push(match old.and_then(|old| gone.take(&old)) {
                Some(old) if keys + 1 == fact.values.len() => {
                    let [old, new] =
                        [&old, fact].map(|fact| self.program.show_value(fact.values[keys]));
                    let key = if keys > 1 {
                        format!("[{}]", self.values(&slot.values[1..keys]))
                    } else {
                        String::new()
                    };
                    format!("{}{key} {old}→{new}", self.name(fact.relation))
                }
                _ if self.keys(fact.relation).is_some_and(|keys| keys + 1 < fact.values.len()) => {
                    self.fact(fact)
                }
                _ => format!("+{}", self.fact(fact)),
            });
        }
        texts.extend(gone.iter().map(|fact| format!("−{}", self.pattern(&self.slot(fact)))));
        texts
    }

    /// Returns `changes hold from freed to held` for two facts with the same key.
    pub fn replacement(&self, old: &Fact, new: &Fact) -> String {
        let Some(keys) = self.keys(old.relation) else {
            return format!("replaces {} with {}", self.fact(old), self.fact(new));
        };
        let [from, to] = [old, new].map(|row| match row.values[1 + keys..] {
            [only] => self.program.show_value(only),
            _ => format!("({})", self.named(&Pattern::of(row), keys)),
        });
        format!("changes {} from {from} to {to}", self.pattern(&self.slot(old)))
    }

    /// Returns a part of the program on one line, without its comments.
    pub fn quote(&self, span: Span) -> Quote {
        let source = self.sources.text(span);
        let mut text = String::new();
        let mut end = 0;
        for token in lex(span.file, source).tokens {
            text.extend((end < token.start).then_some(' '));
            text.push_str(&source[token.start as usize..token.end as usize]);
            end = token.end;
        }
        let place = if span.file.0 == 0 {
            format!("line {}", self.sources.line_column(span).0)
        } else {
            self.sources.place(span)
        };
        Quote { span, place, text }
    }

    /// Returns `T = 1, U = 2` for the variables of a test.
    pub fn operands(&self, clause: &Clause, test: &Literal, binding: &Binding) -> String {
        let variables = distinct(test.variables()).into_iter().map(|variable| variable.0 as usize);
        let written = variables.filter(|&at| !clause.variables[at].starts_with('_'));
        let texts = written.filter_map(|at| {
            Some(format!("{} = {}", clause.variables[at], self.program.show_value(binding[at]?)))
        });
        texts.collect::<Vec<_>>().join(", ")
    }

    /// Returns `sends ask(1) to b`, or `sets the timer retry`.
    pub fn sending(&self, message: &Fact) -> String {
        if self.program.is_timer(message.relation) {
            format!("sets the timer {}", self.fact(message))
        } else {
            format!(
                "sends {} to {}",
                self.fact(message),
                self.program.show_value(message.values[0])
            )
        }
    }

    /// Returns the reason for a lost message.
    pub fn loss(&self, step: &Step<'_>, message: &Fact) -> String {
        let fate = if step.record.crashes() { "but crashes, so" } else { "and" };
        format!("{}, {fate} it is lost", self.sending(message))
    }

    /// Returns the reason for a restart, with the relations and the timers that it erases.
    pub fn restart(&self, step: &Step<'_>) -> String {
        let mut erased =
            distinct(step.forgotten().map(|fact| self.name(fact.relation).to_string()));
        erased.extend(step.erased.iter().map(|timer| format!("the timer {}", self.fact(timer))));
        if erased.is_empty() {
            return "restarts".to_string();
        }
        format!("restarts and loses what is not durable: {}", erased.join(", "))
    }

    /// Returns what a step fails to do, such as `sends no put`.
    pub fn omission(
        &self,
        step: &Step<'_>,
        Refusal { effect: (clause, wanted), .. }: &Refusal<'_>,
    ) -> String {
        let derived = step.record.derived.iter().filter(|_| clause.action == Action::Derive);
        let sent = step.record.sent.iter().map(|message| &message.fact);
        let is_partial =
            step.changes().chain(derived).chain(sent).any(|fact| fact.relation == clause.target);
        let what =
            if is_partial { self.pattern(wanted) } else { self.name(clause.target).to_string() };
        let is_any = is_partial
            && wanted
                .values
                .iter()
                .skip(usize::from(clause.action != Action::Send))
                .all(Option::is_none);
        let what = if is_any { format!("other {what}") } else { what };
        match (clause.action, wanted.values[0]) {
            (Action::Derive, _) => format!("derives no {what}"),
            (Action::Write, _) => format!("writes no {what}"),
            (Action::Delete, _) => format!("does not delete {what}"),
            (Action::Send, _) if self.program.is_timer(clause.target) => format!("sets no {what}"),
            (Action::Send, Some(to)) if is_partial => {
                format!("sends no {what} to {}", self.program.show_value(to))
            }
            (Action::Send, _) => format!("sends no {what}"),
        }
    }

    /// Says that a clause does not have an effect, such as `sends no put(1) to b`.
    pub fn missing_effect(&self, clause: &Clause, effect: &Pattern) -> String {
        let what = self.pattern(effect);
        match (clause.action, effect.values[0]) {
            _ if self.is_offer(clause) => format!("cannot take {what}"),
            (Action::Derive, _) => format!("derives no {what}"),
            (Action::Write, _) => format!("writes no {what}"),
            (Action::Delete, _) => format!("does not delete {what}"),
            (Action::Send, _) if self.program.is_timer(clause.target) => {
                format!("sets no timer {what}")
            }
            (Action::Send, Some(to)) => {
                format!("sends no {what} to {}", self.program.show_value(to))
            }
            (Action::Send, None) => format!("sends no {what}"),
        }
    }

    /// Returns `line 33 needs T > U, but has T = 1, U = 1`, for a refusal in a step or else in the
    /// final state.
    pub fn unmet(&self, refusal: &Refusal<'_>, step: Option<&Step<'_>>) -> String {
        let Refusal { clause, binding, blockers, .. } = refusal;
        let guard = refusal.guard();
        let place = self.quote(clause.span).place;
        let has = match guard.pattern(binding) {
            Some(missing) if guard.is_positive() && !self.is_generated(missing.relation) => {
                let is_written = step.is_some_and(|step| {
                    matching(&step.written, &missing).any(|row| step.after.contains(row))
                });
                let is_specific = !missing.values.contains(&None);
                let too_late =
                    if is_written && is_specific && refusal.effect.0.action != Action::Derive {
                        ", but cannot see this step's own write"
                    } else {
                        ""
                    };
                return format!("{place} needs {}{too_late}", self.pattern(&missing));
            }
            Some(_) => self.facts(blockers.iter().take(2)),
            None => self.operands(clause, guard, binding),
        };
        // The position of a negated atom leaves out its `notin`, whereas that of a generated one is
        // a whole `forall`.
        let is_negated = guard.relation().is_some_and(|read| !self.is_generated(read));
        let needs = format!(
            "{place} needs {}{}",
            if is_negated { "notin " } else { "" },
            self.quote(guard.span()).text
        );
        if has.is_empty() { needs } else { format!("{needs}, but has {has}") }
    }
}
