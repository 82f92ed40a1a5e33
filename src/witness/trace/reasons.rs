//! Chooses the reasons for an invariant or a divergence, breadth first from all conditions at once.
//!
//! The answer to a [`Question`] cites a few steps, each with the rule that acted or refused there,
//! and raises further questions. For example, "which step wrote `leader`?" cites the step that
//! received the last vote, and asks why that vote was sent. This file has the queue and the
//! citations, while [`presence`] and [`absence`] have the answers.
//!
//! A *condition* is a part of what the runs show, such as "a has leader", and each has a *topic*
//! that collects its reasons. A *trigger* is a message, timer or input that a step handles. A rule
//! *refuses* a trigger if one of its atoms matches the trigger, but another literal fails.

mod absence;
mod presence;

use super::TraceTopic;
use super::clauses::{Action, Clause, Clauses};
use super::facts::{Located, Relations};
use super::preference::{first_preferring, move_to_front};
use super::refusal::Refusal;
use super::steps::{Received, Run, Step};
use super::support::Support;
use super::words::RUN_NAMES;
use crate::provenance::FactPattern;
use dedalus::program::{Fact, RelationId};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The number of reasons in a short explanation.
pub(super) const MAX_REASONS: usize = 6;

/// No more questions than these are answered, even for `--why`.
const MAX_QUESTIONS: usize = 2_000;

/// Where to look for the reason why something is missing.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SearchRange {
    /// The index of the first step.
    pub begin: usize,
    /// The index of the step after the last.
    pub end: usize,
    /// Whether to go on to what the rules for the missing fact need, such as a message from another
    /// node.
    pub follows_premises: bool,
}

/// Something to explain. A `step` is an index into the run, and `end` limits the search to the
/// steps before that index.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Question {
    /// Which step wrote this fact?
    Has { fact: Fact, end: usize },
    /// How does this step get this event?
    Derives { step: usize, fact: Fact },
    /// Why does this step send this message?
    Sends { step: usize, message: Fact },
    /// Which missing facts make this view true? See also [`SearchRange::follows_premises`].
    View { fact: Fact, follows_premises: bool },
    /// Why does nothing replace this stored fact, which `view` reads?
    Stays { fact: Fact, view: RelationId },
    /// Did a step keep this row, although it changed state that the rules for the row read?
    Spared { row: Fact, end: usize },
    /// Did a `delete` rule remove such a fact, which could have kept a rule from firing?
    Deleted { pattern: FactPattern, end: usize },
    /// Was such a fact lost, removed or refused?
    Lacks { pattern: FactPattern, range: SearchRange },
    /// Did a restart erase such a fact?
    Forgot { pattern: FactPattern, end: usize },
    /// Was the fact that blocked this step corrected afterwards?
    Late { step: usize, blocker: Fact },
}

/// Whether a topic says that there is a fact, or that there is none.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Presence {
    Present,
    Absent,
}

/// A reason, before its step has a label.
#[derive(Clone)]
pub(crate) struct Citation<'a> {
    /// An index into [`Explanation::topics`].
    pub topic: usize,
    /// `None` if it is about how the run ends.
    pub step: Option<usize>,
    pub text: String,
    /// The clause to quote, followed by the others between the trigger and the effect.
    pub clauses: Vec<&'a Clause>,
    /// Whether it reports a crash, a restart, or a lost or duplicated message.
    pub is_fault: bool,
}

impl Citation<'_> {
    /// Returns the position of the rule to quote.
    pub(super) fn rule(&self) -> Option<Span> {
        self.clauses.first().map(|clause| clause.span)
    }
}

/// The reasons that have been found so far, and the open questions.
pub(crate) struct Explanation<'a> {
    pub clauses: &'a Clauses<'a>,
    pub runs: &'a [Run<'a>],
    /// Whether to go beyond [`MAX_REASONS`], as `--why` does.
    pub in_depth: bool,
    pub topics: Vec<TraceTopic>,
    pub citations: Vec<Citation<'a>>,
    /// The refusals to show, by the indices of their run and their step.
    pub refusals: BTreeMap<(usize, usize), Refusal<'a>>,
    /// The topic to which new questions and citations belong: the one that was started last, or
    /// later the topic of the question that is being answered.
    current_topic: usize,
    /// The open questions, each with the index of its topic.
    queue: VecDeque<(usize, Question)>,
    /// The questions that wait until `queue` is empty.
    deferred: VecDeque<(usize, Question)>,
    /// The answered questions, each with the index of its run.
    answered: BTreeSet<(usize, Question)>,
}

impl<'a> Explanation<'a> {
    pub(super) fn new(clauses: &'a Clauses<'a>, runs: &'a [Run<'a>], in_depth: bool) -> Self {
        Explanation {
            clauses,
            runs,
            in_depth,
            topics: Vec::new(),
            citations: Vec::new(),
            refusals: BTreeMap::new(),
            current_topic: 0,
            queue: VecDeque::new(),
            deferred: VecDeque::new(),
            answered: BTreeSet::new(),
        }
    }

    /// Adds a topic to which the next questions belong, and returns its index.
    pub(crate) fn start_topic(&mut self, run: usize, condition: &str, presence: Presence) -> usize {
        let condition = if self.runs.len() == 2 {
            format!("{condition} in run {}", RUN_NAMES[run])
        } else {
            condition.to_string()
        };
        let holds = presence == Presence::Present;
        self.current_topic = self.topics.len();
        self.topics.push(TraceTopic { condition, holds, run, reasons: Vec::new() });
        self.current_topic
    }

    pub(crate) fn citations_in(&self, run_index: usize) -> impl Iterator<Item = &Citation<'a>> {
        self.citations.iter().filter(move |citation| self.topics[citation.topic].run == run_index)
    }

    fn run_index(&self) -> usize {
        self.topics[self.current_topic].run
    }

    /// Returns the run of the current topic.
    fn run(&self) -> &'a Run<'a> {
        &self.runs[self.run_index()]
    }

    pub(super) fn ask(&mut self, question: Question) {
        self.queue.push_back((self.current_topic, question));
    }

    fn ask_first(&mut self, question: Question) {
        self.queue.push_front((self.current_topic, question));
    }

    /// Reopens the current question, to be answered once there are no others.
    fn defer(&mut self, question: Question) {
        self.answered.remove(&(self.run_index(), question.clone()));
        self.deferred.push_back((self.current_topic, question));
    }

    fn is_full(&self) -> bool {
        !self.in_depth && self.citations.len() == MAX_REASONS
    }

    /// Answers questions until there are none left or a limit is reached.
    pub(crate) fn answer_questions(&mut self) {
        while let Some((topic, question)) =
            self.queue.pop_front().or_else(|| self.deferred.pop_front())
        {
            if self.is_full()
                || self.answered.len() >= MAX_QUESTIONS
                || self.clauses.is_over_work_limit()
            {
                break;
            }
            self.current_topic = topic;
            let is_new = self.answered.insert((self.run_index(), question.clone()));
            if is_new {
                self.answer(question);
            }
        }
        for run_index in 0..self.runs.len() {
            self.ensure_fault_is_cited(run_index);
        }
    }

    fn answer(&mut self, question: Question) {
        let steps = &self.run().steps;
        match question {
            Question::Has { fact, end } => self.explain_write(&fact, end),
            Question::Derives { step, fact } => self.explain_event(&steps[step], &fact),
            Question::Sends { step, message } => self.explain_send(&steps[step], &message),
            Question::View { fact, follows_premises } => self.explain_view(&fact, follows_premises),
            Question::Stays { fact, view } => self.explain_persistence(&fact, view),
            Question::Spared { row, end } => self.cite_spared_row(&row, end),
            Question::Deleted { pattern, end } => self.cite_last_deletion(&pattern, end),
            Question::Lacks { pattern, range } => self.explain_absence(&pattern, range),
            Question::Forgot { pattern, end } => self.cite_erasing_restarts(&pattern, end),
            Question::Late { step, blocker } => self.cite_late_correction(&steps[step], &blocker),
        }
    }

    /// A fault is rarely irrelevant, so this cites one even if no question has led to it, in place
    /// of the last reason if necessary.
    fn ensure_fault_is_cited(&mut self, run_index: usize) {
        let Explanation { clauses, runs, .. } = *self;
        let Some(topic) = self.topics.iter().position(|topic| topic.run == run_index) else {
            return;
        };
        if self.citations_in(run_index).any(|citation| citation.is_fault) {
            return;
        }

        let faulty_steps = runs[run_index].steps.iter().filter(|step| step.has_fault());
        let Some(step) = first_preferring(faulty_steps, |step| step.first_loss().is_some()) else {
            return;
        };

        self.current_topic = topic;
        if self.is_full() {
            // The last reason may be the fault of the other run.
            let last_other = self.citations.iter().rposition(|citation| !citation.is_fault);
            self.citations.remove(last_other.unwrap_or(self.citations.len() - 1));
        }
        if let Some(fact) = step.first_loss() {
            self.cite_loss(step, fact);
        } else if step.record.crashes() {
            self.cite_fault(step, "crashes".to_string(), Vec::new());
        } else if step.restarts() {
            self.cite_fault(step, clauses.describe_restart(step), Vec::new());
        } else {
            for message in step.duplicated_messages() {
                let text = format!("sends {}, and it is duplicated", clauses.show_fact(message));
                self.cite_fault(step, text, Vec::new());
            }
        }
    }

    /// Cites a lost message, or the restart that erases a fact.
    fn cite_loss(&mut self, step: &Step<'_>, fact: &Fact) {
        let clauses = self.clauses;
        if fact.location() == step.node {
            self.cite_fault(step, clauses.describe_restart(step), Vec::new());
        } else {
            let chain = self.support(step, fact, &[Action::Send]).unwrap_or_default().chain;
            self.cite_fault(step, clauses.describe_loss(step, fact), chain);
        }
    }

    /// Cites a step under the current topic.
    fn cite(&mut self, step: &Step<'_>, text: String, clauses: Vec<&'a Clause>) {
        let step = Some(step.index);
        self.add_citation(Citation {
            topic: self.current_topic,
            step,
            text,
            clauses,
            is_fault: false,
        });
    }

    fn cite_fault(&mut self, step: &Step<'_>, text: String, clauses: Vec<&'a Clause>) {
        let step = Some(step.index);
        self.add_citation(Citation {
            topic: self.current_topic,
            step,
            text,
            clauses,
            is_fault: true,
        });
    }

    /// Adds a citation, unless there is no room or it repeats another.
    fn add_citation(&mut self, new: Citation<'a>) {
        let is_repetition = self.citations_in(self.run_index()).any(|old| self.repeats(&new, old));
        if !self.is_full() && !is_repetition {
            self.citations.push(new);
        }
    }

    /// Whether `new` adds nothing to `old`.
    fn repeats(&self, new: &Citation<'_>, old: &Citation<'_>) -> bool {
        if new.step != old.step || new.rule() != old.rule() {
            return false;
        }
        if new.text == old.text {
            return true;
        }
        if new.rule().is_none() {
            return false;
        }
        // A second citation of a rule in one step is useful only if the two explain different
        // facts.
        let explain_different_facts =
            new.topic != old.topic && self.topics[new.topic].holds && self.topics[old.topic].holds;
        !explain_different_facts
    }

    /// Cites an effect with the nearest clause that tests something, and asks what led to it.
    fn cite_effect(&mut self, step: &Step<'_>, text: &str, support: &Support<'a>) {
        let mut chain = support.chain.clone();
        move_to_front(&mut chain, |clause| clause.has_test());
        let on = self.clauses.on_triggers(&support.triggers);

        // Members of a quorum that all do the same would crowd out the step that made them do it.
        let is_same_at_peer = |old: &Citation<'_>| {
            old.topic == self.current_topic
                && old.rule() == Some(chain[0].span)
                && old.text.ends_with(&on)
                && old.step.is_some_and(|index| self.run().steps[index].node != step.node)
        };
        let echoes_peer = !on.is_empty() && self.citations.iter().any(is_same_at_peer);
        if self.in_depth || !echoes_peer {
            self.cite(step, format!("{text}{on}"), chain);
        }
        self.ask_about_support(step, support);
    }

    /// Asks about the messages and the state that made a rule fire in a step.
    fn ask_about_support(&mut self, step: &Step<'_>, support: &Support<'a>) {
        let clauses = self.clauses;
        self.ask_about_lost_state(step, support);

        // A message can also act through a negation, as when the last vote makes
        // `notin missing_vote()` true. The support then has no trigger, so we take those of the
        // step.
        let is_untriggered = support.triggers.is_empty();
        let messages = if is_untriggered { &step.triggers } else { &support.triggers };
        self.ask_senders(step, messages);

        for pattern in &support.absent {
            let may_be_late = is_untriggered && clauses.is_arriving(pattern.relation);
            if clauses.is_stored(pattern.relation) || may_be_late {
                let range = SearchRange { begin: 0, end: step.index, follows_premises: false };
                self.ask(Question::Lacks { pattern: pattern.clone(), range });
            }
        }

        let asks_all =
            is_untriggered || self.in_depth || clauses.program.is_history(support.chain[0].target);
        // If the step completes a quorum, such as a set of votes, its earlier members matter as
        // much.
        let new_facts = support.facts.iter().filter(|fact| !step.before.contains(fact));
        let grown: Relations = new_facts.map(|fact| fact.relation).collect();
        for fact in &support.facts {
            let is_earlier_member = step.before.contains(fact) && grown.contains(&fact.relation);
            if asks_all || is_earlier_member {
                // A deductive rule may have stored the fact in this very step.
                self.ask(Question::Has { fact: fact.clone(), end: step.index + 1 });
            }
        }
    }

    /// Asks whether a deletion or a restart has removed state that a rule reads, and which might
    /// have stopped it.
    fn ask_about_lost_state(&mut self, step: &Step<'_>, support: &Support<'a>) {
        let clauses = self.clauses;
        let end = step.index;
        let at_node = |relation| clauses.wildcard(relation, Some(step.node));
        let negated = support.absent.iter().map(|pattern| pattern.relation);

        for helper in negated.clone().filter(|&relation| !clauses.is_stored(relation)) {
            for relation in clauses.dependencies(helper) {
                if clauses.is_table(relation) {
                    self.ask(Question::Deleted { pattern: at_node(relation), end });
                }
            }
        }

        let under_negation = negated.flat_map(|relation| clauses.dependencies(relation));
        for relation in support.facts.iter().map(|fact| fact.relation).chain(under_negation) {
            self.ask_first(Question::Forgot { pattern: at_node(relation), end });
        }
    }

    /// Asks why `messages`, which a step receives, were sent. Among them may be timers. A timer is
    /// only worth a question if it has arguments, whose values need explaining.
    fn ask_senders(&mut self, step: &Step<'_>, messages: &[Fact]) {
        let run = self.run();
        for Received { message, sending_step } in &step.received {
            if !messages.contains(message) {
                continue;
            }
            let sender = &run.steps[*sending_step];
            let sends_as_message = |candidate: &Step<'_>| {
                candidate.node == sender.node && candidate.messages().contains(message)
            };
            let is_timer = !sends_as_message(sender);
            let has_arguments = !message.arguments().is_empty();
            let is_worth_asking = !is_timer || (sender.sets_new_timer() && has_arguments);

            // The copy that the loop sends says why the message keeps coming.
            if step.in_loop
                && let Some(resender) = run.loop_steps().find(|step| sends_as_message(step))
            {
                self.ask(Question::Sends { step: resender.index, message: message.clone() });
            } else if is_worth_asking {
                self.ask(Question::Sends { step: sender.index, message: message.clone() });
            }
        }
    }

    fn support(&self, step: &Step<'_>, fact: &Fact, actions: &[Action]) -> Option<Support<'a>> {
        self.clauses.support_of_effect(self.run(), step, fact, actions)
    }
}
