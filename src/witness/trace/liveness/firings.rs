//! Rules that fire in vain: too early, without a retry, or with another value or addressee.

use super::{Kind, LIKELY, POSSIBLE, Path, Question, Search, UNLIKELY, Window};
use crate::provenance::Pattern;
use crate::trace::clauses::{Action, Clause, matching};
use crate::trace::steps::Step;
use crate::trace::support::Support;
use dedalus::program::Fact;

impl<'a> Search<'a> {
    pub(super) fn support_of_firing(
        &self,
        step: &Step<'_>,
        clause: &'a Clause,
        head: &Pattern,
    ) -> Support<'a> {
        let scope = self.run.scope(step.index);
        let matches = clause
            .start(head, scope.node)
            .and_then(|start| self.clauses.solve(clause, start, scope.facts).ok());
        let binding =
            matches.into_iter().flatten().find(|binding| clause.head(binding).overlaps(head));
        self.clauses.support(scope, &(clause, Vec::from_iter(binding)))
    }

    /// Notes a rule that does fire, but in vain. Returns the path for asking why it does not fire
    /// again.
    pub(super) fn note_firing(
        &mut self,
        path: Path,
        step: &Step<'_>,
        clause: &'a Clause,
        wanted: &Pattern,
        window: Window,
    ) -> Path {
        let Search { clauses, run, .. } = *self;
        let scope = run.scope(step.index);
        let Some(head) =
            clauses.heads(scope, clause).into_iter().find(|head| head.overlaps(wanted))
        else {
            return path.plus(UNLIKELY);
        };
        let is_there = matching(&step.before, &head).next().is_some();
        let what = clauses.pattern(&head);
        let support = self.support_of_firing(step, clause, &head);

        match clause.action {
            Action::Delete
                if !is_there
                    && step.index < window.begin
                    && clauses.stored.contains(&clause.target) =>
            {
                let text = format!("has no {what} to delete yet");
                self.note_effect(path, Kind::Obstacle, step, &text, support)
            }
            Action::Write
                if is_there
                    && step.index >= window.begin
                    && !step.changes().any(|row| head.matches(row)) =>
            {
                self.note_effect(
                    path.plus(LIKELY),
                    Kind::Obstacle,
                    step,
                    &format!("only rewrites {what}"),
                    support,
                )
                .plus(POSSIBLE)
            }
            Action::Write if matching(&step.written, &head).next().is_none() => {
                // A `delete` takes precedence over a write in the same step.
                for deletion in
                    clauses.of(clause.target).filter(|rule| rule.action == Action::Delete)
                {
                    if clauses.heads(scope, deletion).iter().any(|row| row.overlaps(&head)) {
                        let support = self.support_of_firing(step, deletion, &head);
                        return self.note_effect(
                            path.promoted(),
                            Kind::Obstacle,
                            step,
                            &format!("both writes and deletes {what}"),
                            support,
                        );
                    }
                }
                let has_row = matching(&step.before, &clauses.any(clause.target, None))
                    .any(|row| clauses.slot(row).overlaps(&head));
                if clauses.keys(clause.target).is_some() && !clause.gathers && !has_row {
                    return self.note_effect(
                        path,
                        Kind::Obstacle,
                        step,
                        &format!("has no row for the update {what}"),
                        support,
                    );
                }
                path
            }
            Action::Send if step.lost().any(|message| wanted.matches(message)) => path,
            Action::Send => {
                let Some(message) = step.outgoing().find(|message| wanted.matches(message)) else {
                    return path;
                };
                let is_repeated = run.steps[step.index + 1..]
                    .iter()
                    .any(|later| later.outgoing().any(|sent| sent == message));
                if step.in_loop || is_repeated || step.index >= window.begin {
                    return path.plus(POSSIBLE);
                }
                let text = format!(
                    "{} for the last time{}",
                    clauses.sending(message),
                    clauses.on(&support.triggers)
                );
                // After a loss or a refusal, this is where a retry is missing, unless another rule
                // sets the timer again.
                let has_retry =
                    clauses.is_tick(clause.target) && clauses.of(clause.target).count() > 1;
                let kind = if self.follows_obstacle(path) && !has_retry {
                    Kind::Effect
                } else {
                    Kind::Link
                };
                let parent =
                    self.note(path.plus(POSSIBLE), kind, Some(step), text, vec![clause]).parent;
                Path { parent, ..path.plus(LIKELY) }
            }
            Action::Derive => path,
            Action::Write | Action::Delete => path.plus(UNLIKELY),
        }
    }

    /// Notes the last step in which a rule has almost the wanted effect: with another addressee, or
    /// another value. `is_derivable` says whether the head of any rule fits that effect.
    pub(super) fn note_near_miss(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &Pattern,
        window: Window,
        is_derivable: bool,
    ) {
        let Search { clauses, run, .. } = *self;
        let is_view = clause.action == Action::Derive
            && self.trigger(clause).is_none()
            && !clauses.stored.contains(&clause.target);
        if is_view
            || clause.observes()
            || clause.is_carrying()
            || clauses.is_offer(clause)
            || clauses.is_generated(clause.target)
        {
            return;
        }
        let keeps_coming = run
            .steps
            .iter()
            .any(|step| step.in_loop && step.outgoing().any(|sent| Pattern::of(sent) == *wanted));
        if keeps_coming {
            return;
        }
        let was_right = run.steps.iter().any(|step| {
            step.results().chain(&step.timers).chain(&step.before).any(|fact| wanted.matches(fact))
        });

        for step in self.steps_back_from(window.end).filter(|step| !step.is_idle()) {
            let scope = run.scope(step.index);
            let event = clause
                .start(wanted, scope.node)
                .and_then(|start| self.trigger(clause)?.pattern(&start));
            let has_trigger =
                event.is_some_and(|event| matching(scope.facts, &event).next().is_some());
            for head in clauses.heads(scope, clause) {
                let differs = |&at: &usize| {
                    head.values[at].zip(wanted.values[at]).is_some_and(|(own, its)| own != its)
                };
                let columns: Vec<usize> = (0..head.values.len()).filter(differs).collect();
                let is_late_enough = !was_right || columns == [0] && step.index >= window.begin;
                if columns.is_empty()
                    || !is_late_enough
                    || self.has_effect(clause, wanted, step.index)
                {
                    continue;
                }

                let support = self.support_of_firing(step, clause, &head);
                let is_swapped = matches!(columns[..], [one, other] if one > 0 && head.values[one] == wanted.values[other]);
                let is_lost_update = self.is_convergence
                    && step.record.input.is_some()
                    && matching(&step.before, &head).next().is_some();
                let is_due = has_trigger && (!step.received.is_empty() || is_lost_update);
                let comma = if support.triggers.is_empty() { "" } else { "," };
                if clause.action == Action::Send {
                    let Some(message) = step.outgoing().find(|message| head.matches(message))
                    else {
                        continue;
                    };
                    let instead = match (&columns[..], wanted.values[0]) {
                        ([0], Some(to)) if !clauses.is_tick(clause.target) && to != step.node => {
                            format!("to {}", clauses.program.show_value(to))
                        }
                        (&[column], _) if column > 0 => clauses.pattern(wanted),
                        _ if is_swapped => clauses.pattern(wanted),
                        _ => continue,
                    };
                    let garbles_update = columns != [0] && self.is_update(step);
                    let kind = if !is_derivable || garbles_update || self.goes_astray(step, message)
                    {
                        Kind::Obstacle
                    } else {
                        Kind::Link
                    };
                    let text = format!("{}, but not {instead}{comma}", clauses.sending(message));
                    let is_misaddressed =
                        columns == [0] && !is_derivable && self.goes_astray(step, message);
                    let path = if is_misaddressed || garbles_update {
                        path.promoted()
                    } else {
                        path.plus(POSSIBLE)
                    };
                    if kind == Kind::Link {
                        // The message is probably right, so its causes are beside the point.
                        let text = format!("{text}{}", clauses.on(&support.triggers));
                        self.note(path, kind, Some(step), text, self.rules_to_cite(support.chain));
                        continue;
                    }

                    let source = support
                        .facts
                        .iter()
                        .find(|fact| fact.values[1..].contains(&message.values[columns[0]]))
                        .cloned();
                    let path = self.note_effect(path, kind, step, &text, support);
                    if let Some(fact) = source {
                        self.ask(path, Question::Wrote { fact, moment: step.index });
                    }
                } else if columns[0] > 0
                    && (!is_derivable || is_due || is_swapped && !step.received.is_empty())
                {
                    let is_write = clauses.stored.contains(&clause.target);
                    let verb = if is_write { "writes" } else { "derives" };
                    let kind = if is_write || !is_derivable { Kind::Obstacle } else { Kind::Link };
                    let text = format!(
                        "{verb} {}, but not {}{comma}",
                        clauses.pattern(&head),
                        clauses.pattern(wanted)
                    );
                    self.note_effect(path.plus(LIKELY), kind, step, &text, support);
                    return;
                }
            }
        }
    }

    /// Whether a message returns to its sender, or has no effect wherever it arrives.
    fn goes_astray(&self, sender: &Step<'_>, message: &Fact) -> bool {
        let mut receivers =
            self.run.steps.iter().filter(|step| step.triggers.contains(message)).peekable();
        let is_ignored = receivers.peek().is_some()
            && receivers.all(|step| !step.has_effect() && !step.sets_timer());
        let is_only_to_itself = sender
            .sent
            .iter()
            .all(|(sent, _)| sent.relation != message.relation || sent.values[0] == sender.node);
        is_ignored || is_only_to_itself && !self.clauses.is_tick(message.relation)
    }
}
