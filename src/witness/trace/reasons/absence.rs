//! Why a fact is missing: it was lost, removed or refused, or what it needs is missing in turn.

use super::{Explanation, Question, Search};
use crate::provenance::Pattern;
use crate::trace::clauses::{Action, Clause, matching};
use crate::trace::steps::Step;
use crate::trace::support::Refusal;
use crate::trace::words::distinct;
use dedalus::program::Fact;
use semantics::snapshot::located;

impl<'a> Explanation<'a> {
    pub(super) fn lacks(&mut self, pattern: &Pattern, mut search: Search) {
        let clauses = self.clauses;
        let (steps, later) = self.run().steps.split_at(search.end);
        let is_storable = |one: &&Fact| {
            clauses.stored.contains(&one.relation) && clauses.slot(one) == Pattern::of(one)
        };
        for step in steps.iter().rev() {
            let is_latest = |one: &&Fact| self.run().latest_with(one) == Some(step.index);
            let arrived = step
                .triggers
                .iter()
                .filter(|one| pattern.matches(one))
                .filter(is_storable)
                .find(is_latest);
            let mut had = matching(&step.before, pattern).chain(step.forgotten()).chain(arrived);
            if let Some(lost) = step.lost().find(|message| pattern.matches(message)) {
                self.cite_loss(step, lost);
            } else if matching(&step.after, pattern).next().is_some() {
                break;
            } else if let Some(gone) = had.find(|fact| pattern.matches(fact)) {
                self.removed(step, gone);
                search.is_deep = false;
            } else {
                continue;
            }
            search.begin = step.index + 1;
            break;
        }
        let brings =
            |step: &&Step<'_>| step.received.iter().any(|(message, _)| pattern.matches(message));
        if let Some(step) = later.iter().skip(1).find(brings).filter(|_| search.begin == 0) {
            self.cite(step, format!("receives {}, too late", clauses.pattern(pattern)), Vec::new());
        }
        let sources: Vec<&Clause> =
            clauses.of(pattern.relation).filter(|clause| clause.action != Action::Delete).collect();
        self.refused(pattern, &sources, search);
        let last = steps
            .iter()
            .rfind(brings)
            .filter(|step| !step.in_loop && !step.has_effect() && search.is_deep);
        if let Some(step) = last.filter(|_| self.citations.is_empty()) {
            self.cite(
                step,
                format!(
                    "receives {} for the last time, and stores nothing new",
                    clauses.pattern(pattern)
                ),
                Vec::new(),
            );
        }
    }

    pub(super) fn removed(&mut self, step: &Step<'_>, fact: &Fact) {
        let clauses = self.clauses;
        let slot = clauses.slot(fact);
        let new = matching(&step.written, &slot).next();
        if step.written.contains(fact) {
            self.forgot(&slot, step.index + 1);
        } else if let Some(support) = self.support(step, fact, &[Action::Delete]) {
            self.cite_effect(step, &format!("deletes {}", clauses.pattern(&slot)), &support);
        } else if let Some(new) = new
            && let Some(support) = self.support(step, new, &[Action::Write, Action::Derive])
        {
            self.cite_effect(step, &clauses.replacement(fact, new), &support);
        } else {
            self.cite(
                step,
                format!("drops {}{}", clauses.fact(fact), clauses.on(&step.triggers)),
                Vec::from_iter(clauses.carrying(fact)),
            );
            self.ask_senders(step, &step.triggers);
        }
    }

    /// Cites the first step of two nodes that came close to such a fact, preferably in the loop.
    pub(super) fn refused(&mut self, pattern: &Pattern, sources: &[&'a Clause], search: Search) {
        let clauses = self.clauses;
        let run = self.run();
        let mut steps: Vec<&Step<'_>> = run.steps[search.begin..search.end].iter().collect();
        steps.retain(|step| {
            !step.triggers.is_empty() && !step.results().any(|fact| pattern.matches(fact))
        });
        steps.retain(|step| {
            !step
                .record
                .sent
                .iter()
                .any(|timer| pattern.matches(&located(clauses.program, timer.node, &timer.fact)))
        });
        // Two runs have parted before their loops.
        steps.sort_by_key(|step| step.in_loop == (self.runs.len() == 2));
        let mut nodes = Vec::new();
        for step in steps.into_iter().filter(|_| !clauses.is_generated(pattern.relation)) {
            let effects = sources.iter().map(|&clause| (clause, pattern.clone()));
            if nodes.len() < 2
                && !nodes.contains(&step.node)
                && matching(run.scope(step.index).facts, pattern)
                    .all(|fact| step.before.contains(fact))
                && let Some(refusal) = clauses.refusal(run.scope(step.index), effects)
            {
                nodes.push(step.node);
                self.cite_refusal(step, refusal, search);
            }
        }
        let is_view = !clauses.stored.contains(&pattern.relation)
            && !clauses.events.contains(&pattern.relation);
        if nodes.is_empty() && (search.is_deep || is_view) {
            sources.iter().for_each(|clause| self.ask_what_is_missing(clause, pattern, search));
        }
    }

    fn cite_refusal(&mut self, step: &Step<'_>, refusal: Refusal<'a>, search: Search) {
        let clauses = self.clauses;
        let search = Search { begin: 0, ..search };
        // If a count is too low, what it counts says more.
        if search.is_deep
            && let Some(&count) = refusal.counts.first()
        {
            return self.ask_first(Question::Lacks(clauses.any(count, Some(step.node)), search));
        }
        let blocker = refusal.blockers.first();
        let compared =
            blocker.filter(|_| refusal.guard().relation().is_none() && refusal.counts.is_empty());
        let having =
            compared.map(|fact| format!(", having {}", clauses.fact(fact))).unwrap_or_default();
        self.cite(
            step,
            format!("{}{}{having}", clauses.omission(step, &refusal), clauses.on(&step.triggers)),
            vec![refusal.clause],
        );
        if let Some(fact) = blocker.filter(|_| !step.in_loop) {
            self.ask(Question::Late(step.index, fact.clone()));
            if fact.relation == refusal.effect.0.target {
                self.ask(Question::Spared(fact.clone(), step.index));
            }
        }
        if let Some(missing) =
            refusal.guard().pattern(&refusal.binding).filter(|_| refusal.guard().is_positive())
        {
            self.ask(Question::Lacks(missing, search));
        }
        if let Some(fact) = blocker {
            self.ask(Question::Has(
                fact.clone(),
                if step.in_loop { search.end } else { step.index + 1 },
            ));
        }
        self.ask_senders(step, &step.triggers);
        self.refusals.entry((self.topics[self.topic].run, step.index)).or_insert(refusal);
    }

    /// Returns a step in which a test of the destination stops such a message, as when a broadcast
    /// skips a peer.
    fn skipping(&self, clause: &Clause, wanted: &Pattern) -> Option<&'a Step<'a>> {
        let (clauses, run) = (self.clauses, self.run());
        let to = wanted.values[0].filter(|_| clause.action == Action::Send)?;
        let address = clause.start(&clauses.any(wanted.relation, Some(to)), None)?;
        let sends = |step: &&Step<'_>| step.sent.iter().any(|(message, _)| wanted.matches(message));
        let senders = distinct(run.steps.iter().filter(sends).map(|step| step.node));
        run.steps.iter().filter(|step| step.node != to && !senders.contains(&step.node)).find(
            |step| {
                let facts = run.scope(step.index).facts;
                let solve = |start| clauses.solve(clause, start, facts).err();
                let Some((at, _)) = clause.start(wanted, Some(step.node)).and_then(solve) else {
                    return false;
                };
                let guard = &clause.body[at];
                let is_fixed = guard.relation().is_none_or(|read| {
                    !clauses.varying.contains(&read) && !clauses.events.contains(&read)
                });
                let mut needed = clause
                    .body
                    .iter()
                    .filter(|one| one.is_positive())
                    .filter_map(|one| one.relation());
                let is_sender =
                    needed.all(|read| matching(facts, &clauses.any(read, None)).next().is_some());
                // In a sparse topology, the nodes that do have a link are the ones to ask.
                let has_link = guard
                    .pattern(&address)
                    .is_some_and(|link| matching(&run.last, &link).next().is_some());
                is_sender
                    && is_fixed
                    && !has_link
                    && guard
                        .variables()
                        .iter()
                        .any(|variable| address[variable.0 as usize].is_some())
            },
        )
    }

    /// No step came close to using a clause, so this asks about its triggers, or else about the
    /// literal that fails in the end.
    fn ask_what_is_missing(&mut self, clause: &'a Clause, wanted: &Pattern, search: Search) {
        let clauses = self.clauses;
        let facts = &self.run().last;
        let Some(start) = clause.start(wanted, None) else { return };
        if let Some((step, to)) = self.skipping(clause, wanted).zip(wanted.values[0]) {
            let text = format!(
                "sends no {} to {}",
                clauses.pattern(wanted),
                clauses.program.show_value(to)
            );
            self.cite(step, text, vec![clause]);
        }
        let positive = clause.body.iter().filter(|literal| literal.is_positive());
        let triggers =
            positive.clone().filter(|literal| clause.gathers || literal.needs(&clauses.events));
        let mut missing: Vec<Pattern> =
            triggers.filter_map(|literal| literal.pattern(&start)).collect();
        if missing.is_empty()
            && let Err((at, bindings)) = clauses.solve(clause, start.clone(), facts)
        {
            match clause.body[at].pattern(&bindings[0]) {
                Some(pattern) if clause.body[at].is_positive() => missing.push(pattern),
                Some(event)
                    if clauses.events.contains(&event.relation)
                        && clause.action == Action::Derive
                        && !clauses.is_generated(clause.target) =>
                {
                    if let Some(step) =
                        matching(facts, &event).find_map(|fact| self.run().latest_with(fact))
                    {
                        let step = &self.run().steps[step];
                        self.cite(
                            step,
                            format!(
                                "blocks {}{}",
                                clauses.name(clause.target),
                                clauses.on(&step.triggers)
                            ),
                            vec![clause],
                        );
                    }
                }
                Some(pattern) => {
                    let support = matching(facts, &pattern)
                        .next()
                        .map(|fact| clauses.behind(self.run().snapshot(), fact))
                        .unwrap_or_default();
                    support
                        .facts
                        .into_iter()
                        .take(2)
                        .for_each(|fact| self.ask(Question::Has(fact, search.end)));
                    missing = support.absent;
                }
                None => {
                    let patterns = positive.filter_map(|literal| literal.pattern(&start));
                    let (rows, others): (Vec<_>, _) =
                        patterns.partition(|pattern| clauses.keys(pattern.relation).is_some());
                    for row in rows.iter().filter_map(|pattern| matching(facts, pattern).next()) {
                        self.ask(Question::Has(row.clone(), search.end));
                        self.ask(Question::Stays(row.clone(), row.relation));
                    }
                    missing = others;
                }
            }
        }
        for pattern in missing {
            self.ask_first(Question::Lacks(pattern, search));
        }
    }
}
