//! Why a fact is missing: it was lost, removed or refused, or what it needs is missing in turn.
//!
//! A rule *refuses* a fact if it has its *trigger* (a message, timer or input), but another
//! literal, a *guard*, fails. The facts that make the guard fail are its *blockers*. The *slot* of
//! a stored fact is its node and key.

use super::{Explanation, Question, SearchRange};
use crate::provenance::FactPattern;
use crate::trace::clauses::{Action, Clause, Literal};
use crate::trace::facts::{Located, first_match, has_match, matching};
use crate::trace::preference::move_to_front;
use crate::trace::refusal::Refusal;
use crate::trace::steps::Step;
use crate::trace::words::distinct;
use dedalus::program::{Fact, LocatedFact};
use semantics::eval::naive::Binding;
use semantics::snapshot::located;

/// The number of nodes that are cited for refusing the same fact.
const MAX_REFUSING_NODES: usize = 2;

/// The number of stored facts that are followed behind a negation that fails.
const MAX_BLOCKERS: usize = 2;

impl<'a> Explanation<'a> {
    /// Answers [`Question::Lacks`].
    pub(super) fn explain_absence(&mut self, pattern: &FactPattern, range: SearchRange) {
        let clauses = self.clauses;
        let what = clauses.show_pattern(pattern);
        let (earlier, later) = self.run().steps.split_at(range.end);
        let receives_it = |step: &&Step<'_>| {
            step.received.iter().any(|received| pattern.matches(&received.message))
        };

        let range = self.cite_disappearance(pattern, range);
        let covers_whole_past = range.begin == 0;
        // The first of the later steps is the one that lacks the fact.
        if covers_whole_past && let Some(step) = later.iter().skip(1).find(receives_it) {
            self.cite(step, format!("receives {what}, too late"), Vec::new());
        }

        let producers = Vec::from_iter(clauses.producers(pattern.relation));
        self.explain_not_firing(pattern, &producers, range);

        // As a last resort, point out that the message came and went.
        if range.follows_premises
            && self.citations.is_empty()
            && let Some(step) = earlier.iter().rfind(receives_it)
            && !step.in_loop
            && !step.has_effect()
        {
            let text = format!("receives {what} for the last time, and stores nothing new");
            self.cite(step, text, Vec::new());
        }
    }

    /// Cites the last step that lost or removed a matching fact, if any, and narrows the search to
    /// the steps after it.
    fn cite_disappearance(&mut self, pattern: &FactPattern, range: SearchRange) -> SearchRange {
        let clauses = self.clauses;
        let run = self.run();
        for step in run.steps[..range.end].iter().rev() {
            let afterwards = SearchRange { begin: step.index + 1, ..range };
            if let Some(lost) = step.lost_messages().find(|message| pattern.matches(message)) {
                self.cite_loss(step, lost);
                return afterwards;
            }
            if has_match(&step.after, pattern) {
                break;
            }

            // A message of a stored relation can arrive and be dropped in the same step.
            let is_dropped_on_arrival = |message: &&Fact| {
                pattern.matches(message)
                    && clauses.is_stored(message.relation)
                    && !clauses.is_replaceable(message)
                    && run.latest_with(message) == Some(step.index)
            };
            let removed = first_match(&step.before, pattern)
                .or_else(|| step.forgotten().find(|fact| pattern.matches(fact)))
                .or_else(|| step.triggers.iter().find(is_dropped_on_arrival));
            if let Some(fact) = removed {
                self.cite_removal(step, fact);
                return SearchRange { follows_premises: false, ..afterwards };
            }
        }
        range
    }

    /// Cites each restart before `end` that erases a matching fact.
    pub(super) fn cite_erasing_restarts(&mut self, pattern: &FactPattern, end: usize) {
        for step in self.run().steps[..end].iter().filter(|step| step.has_fault()) {
            if let Some(fact) = step.forgotten().find(|fact| pattern.matches(fact)) {
                self.cite_loss(step, fact);
            }
        }
    }

    /// Cites the last change to a matching fact before `end`, if it leaves the slot empty.
    pub(super) fn cite_last_deletion(&mut self, pattern: &FactPattern, end: usize) {
        for step in self.run().steps[..end].iter().rev() {
            if let Some(fact) = step.changes().find(|fact| pattern.matches(fact)) {
                if !has_match(&step.after_writes, &self.clauses.slot(fact)) {
                    self.cite_removal(step, fact);
                }
                return;
            }
        }
    }

    /// Says how a step removes a fact: by a restart, a deletion or a replacement, or by not
    /// carrying it.
    fn cite_removal(&mut self, step: &Step<'_>, fact: &Fact) {
        let clauses = self.clauses;
        let slot = clauses.slot(fact);
        // If the rules of the step kept the fact, only a restart can have removed it.
        if step.after_writes.contains(fact) {
            self.cite_erasing_restarts(&slot, step.index + 1);
        } else if let Some(support) = self.support(step, fact, &[Action::Delete]) {
            self.cite_effect(step, &format!("deletes {}", clauses.show_pattern(&slot)), &support);
        } else if let Some(new) = first_match(&step.after_writes, &slot)
            && let Some(support) = self.support(step, new, &[Action::Write, Action::Derive])
        {
            self.cite_effect(step, &clauses.describe_replacement(fact, new), &support);
        } else {
            let text =
                format!("drops {}{}", clauses.show_fact(fact), clauses.on_triggers(&step.triggers));
            self.cite(step, text, Vec::from_iter(clauses.carrying_clause(fact)));
            self.ask_senders(step, &step.triggers);
        }
    }

    /// Explains why none of these rules fires with the `wanted` head: by the steps that came close,
    /// or else by what the rules need.
    pub(super) fn explain_not_firing(
        &mut self,
        wanted: &FactPattern,
        rules: &[&'a Clause],
        range: SearchRange,
    ) {
        let clauses = self.clauses;
        let run = self.run();
        let mut cited_nodes = Vec::new();
        for step in self.refusal_candidates(wanted, range) {
            if cited_nodes.len() == MAX_REFUSING_NODES || cited_nodes.contains(&step.node) {
                continue;
            }
            let derives_it =
                matching(run.facts_in(step), wanted).any(|fact| !step.before.contains(fact));
            let effects = rules.iter().map(|&clause| (clause, wanted.clone()));
            if !derives_it
                && let Some(refusal) = clauses.closest_refusal(run.scope(step.index), effects)
            {
                cited_nodes.push(step.node);
                self.cite_refusal(step, refusal, range);
            }
        }

        if cited_nodes.is_empty() && (range.follows_premises || clauses.is_view(wanted.relation)) {
            for clause in rules {
                self.ask_what_is_missing(clause, wanted, range);
            }
        }
    }

    /// Returns the steps that have a trigger, but neither write nor send a `wanted` fact, the most
    /// promising first.
    fn refusal_candidates(&self, wanted: &FactPattern, range: SearchRange) -> Vec<&'a Step<'a>> {
        if self.clauses.is_generated(wanted.relation) {
            return Vec::new();
        }
        let is_wanted = |sent: &LocatedFact| {
            wanted.matches(&located(self.clauses.program, sent.node, &sent.fact))
        };
        let mut steps: Vec<_> = self.run().steps[range.begin..range.end]
            .iter()
            .filter(|step| !step.triggers.is_empty())
            .filter(|step| !step.results().any(|fact| wanted.matches(fact)))
            .filter(|step| !step.record.sent.iter().any(is_wanted))
            .collect();

        // A single run is stuck in its loop, so those steps come first. Two runs have parted before
        // their loops, so there the earlier steps come first.
        let prefers_loop = self.runs.len() != 2;
        move_to_front(&mut steps, |step| step.in_loop == prefers_loop);
        steps
    }

    fn cite_refusal(&mut self, step: &Step<'_>, refusal: Refusal<'a>, range: SearchRange) {
        let clauses = self.clauses;
        let range = SearchRange { begin: 0, ..range };
        // If the guard tests an aggregate, such as a count of votes, the missing votes explain more
        // than the guard does.
        if range.follows_premises
            && let Some(&aggregate) = refusal.aggregates.first()
        {
            let pattern = clauses.wildcard(aggregate, Some(step.node));
            self.ask_first(Question::Lacks { pattern, range });
            return;
        }

        let mut text =
            clauses.describe_omission(step, &refusal) + &clauses.on_triggers(&step.triggers);
        if refusal.guard().is_test()
            && refusal.aggregates.is_empty()
            && let Some(blocker) = refusal.blockers.first()
        {
            text += &format!(", having {}", clauses.show_fact(blocker));
        }
        self.cite(step, text, vec![refusal.clause]);

        self.ask_about_guard(step, &refusal, range);
        self.ask_senders(step, &step.triggers);
        self.refusals.entry((self.run_index(), step.index)).or_insert(refusal);
    }

    /// Asks about the fact that a guard misses, and about its first blocker.
    fn ask_about_guard(&mut self, step: &Step<'_>, refusal: &Refusal<'a>, range: SearchRange) {
        let blocker = refusal.blockers.first();
        if !step.in_loop
            && let Some(blocker) = blocker
        {
            self.ask(Question::Late { step: step.index, blocker: blocker.clone() });
            if blocker.relation == refusal.effect_clause.target {
                self.ask(Question::Spared { row: blocker.clone(), end: step.index });
            }
        }
        if let Some(pattern) = refusal.missing_fact() {
            self.ask(Question::Lacks { pattern, range });
        }
        if let Some(blocker) = blocker {
            let end = if step.in_loop { range.end } else { step.index + 1 };
            self.ask(Question::Has { fact: blocker.clone(), end });
        }
    }

    /// Cites a step in which a test of the destination stops the `wanted` message, as when a
    /// broadcast skips a peer.
    fn cite_skipped_destination(&mut self, clause: &'a Clause, wanted: &FactPattern) {
        let clauses = self.clauses;
        let run = self.run();
        let Some(destination) = wanted.location() else { return };
        let any_message = clauses.wildcard(wanted.relation, Some(destination));
        let Some(address) = clause.unify_head(&any_message, None) else { return };
        let sends_it = |step: &&Step<'_>| step.messages().any(|message| wanted.matches(message));
        let senders = distinct(run.steps.iter().filter(sends_it).map(|step| step.node));

        for step in &run.steps {
            if step.node == destination || senders.contains(&step.node) {
                continue;
            }
            let scope = run.scope(step.index);
            let Some(failure) = clauses.failure(scope, clause, wanted) else { continue };
            let mut needed = clause.positive_atoms().filter_map(Literal::relation);
            let could_send =
                needed.all(|read| has_match(scope.facts, &clauses.wildcard(read, None)));
            if could_send && self.excludes_destination(&clause.body[failure.guard_index], &address)
            {
                let to = clauses.program.show_value(destination);
                let text = format!("sends no {} to {to}", clauses.show_pattern(wanted));
                self.cite(step, text, vec![clause]);
                return;
            }
        }
    }

    /// Whether a failed guard is a constant test of the destination. `address` binds only the
    /// variable of the destination.
    fn excludes_destination(&self, guard: &Literal, address: &Binding) -> bool {
        let is_constant = guard.relation().is_none_or(|read| self.clauses.is_constant(read));
        let tests_destination =
            guard.variables().iter().any(|variable| address[*variable].is_some());
        // In a sparse topology, the nodes that do have a link are the ones to ask.
        let has_link =
            guard.pattern(address).is_some_and(|link| has_match(&self.run().final_facts, &link));
        is_constant && tests_destination && !has_link
    }

    /// No step came close to using a clause, so this asks about its triggers, or else about the
    /// literal that fails in the end.
    fn ask_what_is_missing(
        &mut self,
        clause: &'a Clause,
        wanted: &FactPattern,
        range: SearchRange,
    ) {
        let clauses = self.clauses;
        let Some(start) = clause.unify_head(wanted, None) else { return };
        if clause.action == Action::Send {
            self.cite_skipped_destination(clause, wanted);
        }

        let triggers = clause
            .positive_atoms()
            .filter(|atom| clause.combines_matches || atom.needs(&clauses.events));
        let mut missing: Vec<FactPattern> =
            triggers.filter_map(|atom| atom.pattern(&start)).collect();
        if missing.is_empty()
            && let Err(failure) = clauses.solve(clause, start.clone(), &self.run().final_facts)
        {
            let guard = &clause.body[failure.guard_index];
            missing = match guard.pattern(&failure.bindings[0]) {
                Some(pattern) if guard.is_positive() => vec![pattern],
                Some(negated) => self.follow_failed_negation(clause, &negated, range.end),
                None => self.follow_failed_test(clause, &start, range.end),
            };
        }

        for pattern in missing {
            self.ask_first(Question::Lacks { pattern, range });
        }
    }

    /// Explains why a negated atom has a match in the end. Returns the facts on whose absence that
    /// match rests.
    fn follow_failed_negation(
        &mut self,
        clause: &'a Clause,
        negated: &FactPattern,
        end: usize,
    ) -> Vec<FactPattern> {
        let clauses = self.clauses;
        let run = self.run();
        let is_users_view = clause.action == Action::Derive && !clauses.is_generated(clause.target);
        if is_users_view && clauses.is_event(negated.relation) {
            if let Some(index) =
                matching(&run.final_facts, negated).find_map(|fact| run.latest_with(fact))
            {
                let step = &run.steps[index];
                let view = clauses.name(clause.target);
                let text = format!("blocks {view}{}", clauses.on_triggers(&step.triggers));
                self.cite(step, text, vec![clause]);
            }
            return Vec::new();
        }

        let Some(blocker) = first_match(&run.final_facts, negated) else { return Vec::new() };
        let support = clauses.support_of_fact(run.snapshot(), blocker);
        for fact in support.facts.into_iter().take(MAX_BLOCKERS) {
            self.ask(Question::Has { fact, end });
        }
        support.absent
    }

    /// Asks about the table rows that a clause with a failed test reads. Returns its other atoms,
    /// of which further facts might pass the test.
    fn follow_failed_test(
        &mut self,
        clause: &Clause,
        start: &Binding,
        end: usize,
    ) -> Vec<FactPattern> {
        let mut missing = Vec::new();
        for pattern in clause.positive_atoms().filter_map(|atom| atom.pattern(start)) {
            if !self.clauses.is_table(pattern.relation) {
                missing.push(pattern);
            } else if let Some(row) = first_match(&self.run().final_facts, &pattern) {
                self.ask(Question::Has { fact: row.clone(), end });
                self.ask(Question::Stays { fact: row.clone(), view: row.relation });
            }
        }
        missing
    }
}
