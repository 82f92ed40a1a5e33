//! Chooses the reasons for an invariant or a divergence, breadth first from all conditions at once.
//! The answer to a question is at most a few steps, each with the rule that acted or refused there,
//! and it raises further questions.

mod absence;

use super::Topic;
use super::clauses::{Action, Clause, Clauses, matching};
use super::steps::{Run, Step};
use super::support::{Refusal, Support};
use super::words::distinct;
use crate::provenance::Pattern;
use dedalus::program::{Fact, RelationId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The number of reasons in a short explanation.
pub const MAX_REASONS: usize = 6;

/// No more questions than these are answered, even for `--why`.
const MAX_QUESTIONS: usize = 2_000;

/// Where to look for the reason why something is missing.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Search {
    /// The indices of the first step, and of the one after the last.
    pub begin: usize,
    pub end: usize,
    /// Whether to go on to the nodes that could have sent it.
    pub is_deep: bool,
}

/// A leading `usize` is the index of the step in question. A trailing one limits the search to the
/// steps before that index.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Question {
    /// Which step wrote this fact?
    Has(Fact, usize),
    /// How does this step get this event?
    Derives(usize, Fact),
    /// Why does this step send this message?
    Sends(usize, Fact),
    /// Which missing facts make this view true? The flag is [`Search::is_deep`].
    View(Fact, bool),
    /// Why does nothing replace this row, which a view of this relation shows?
    Stays(Fact, RelationId),
    /// Did a step change the state around this row, and leave it alone?
    Spared(Fact, usize),
    /// Did a `delete` rule remove such a fact, which could have kept a rule from firing?
    Deleted(Pattern, usize),
    /// Was such a fact lost, removed or refused?
    Lacks(Pattern, Search),
    /// Did a restart erase such a fact?
    Forgot(Pattern, usize),
    /// Was the fact that blocked this step corrected afterwards?
    Late(usize, Fact),
}

/// A reason, before its step has a label.
#[derive(Clone)]
pub struct Citation<'a> {
    pub topic: usize,
    /// `None` if it is about how the run ends.
    pub step: Option<usize>,
    pub text: String,
    /// The clause to quote, followed by the others between the trigger and the effect.
    pub clauses: Vec<&'a Clause>,
    pub is_fault: bool,
}

pub struct Explanation<'a> {
    pub clauses: &'a Clauses<'a>,
    pub runs: &'a [Run<'a>],
    pub in_depth: bool,
    pub topics: Vec<Topic>,
    pub citations: Vec<Citation<'a>>,
    /// The refusals to show, by the indices of their run and their step.
    pub refusals: BTreeMap<(usize, usize), Refusal<'a>>,
    /// The topic of the current question.
    topic: usize,
    queue: VecDeque<(usize, Question)>,
    /// Questions that wait until there are no others.
    remote: VecDeque<(usize, Question)>,
    asked: BTreeSet<(usize, Question)>,
}

impl<'a> Explanation<'a> {
    pub fn new(clauses: &'a Clauses<'a>, runs: &'a [Run<'a>], in_depth: bool) -> Self {
        let (topics, citations, refusals, queue, remote, asked) = Default::default();
        Explanation {
            clauses,
            runs,
            in_depth,
            topics,
            citations,
            refusals,
            topic: 0,
            queue,
            remote,
            asked,
        }
    }

    pub fn start_topic(&mut self, run: usize, condition: &str, holds: bool) {
        let suffix = if self.runs.len() == 2 { [" in run A", " in run B"][run] } else { "" };
        self.topic = self.topics.len();
        self.topics.push(Topic {
            condition: format!("{condition}{suffix}"),
            holds,
            run,
            reasons: Vec::new(),
        });
    }

    fn run(&self) -> &'a Run<'a> {
        &self.runs[self.topics[self.topic].run]
    }

    pub fn ask(&mut self, question: Question) {
        self.queue.push_back((self.topic, question));
    }

    fn ask_first(&mut self, question: Question) {
        self.queue.push_front((self.topic, question));
    }

    fn is_full(&self) -> bool {
        !self.in_depth && self.citations.len() == MAX_REASONS
    }

    pub fn answer_questions(&mut self) {
        while let Some((topic, question)) =
            self.queue.pop_front().or_else(|| self.remote.pop_front())
        {
            self.topic = topic;
            let has_room =
                !self.is_full() && self.asked.len() < MAX_QUESTIONS && !self.clauses.is_spent();
            if !has_room || !self.asked.insert((self.topics[topic].run, question.clone())) {
                continue;
            }
            let steps = &self.run().steps;
            match question {
                Question::Has(fact, end) => self.has(&fact, end),
                Question::Derives(step, fact) => self.derives(&steps[step], &fact),
                Question::Sends(step, message) => self.sends(&steps[step], &message),
                Question::View(fact, is_deep) => self.view(&fact, is_deep),
                Question::Stays(fact, view) => self.stays(&fact, view),
                Question::Spared(fact, end) => self.spared(&fact, end),
                Question::Deleted(pattern, end) => self.deleted(&pattern, end),
                Question::Lacks(pattern, search) => self.lacks(&pattern, search),
                Question::Forgot(pattern, end) => self.forgot(&pattern, end),
                Question::Late(step, fact) => self.late(&steps[step], &fact),
            }
        }
        self.cite_faults();
    }

    /// A fault is rarely beside the point, so one that no question has led to takes the place of
    /// the last reason.
    fn cite_faults(&mut self) {
        for (number, run) in self.runs.iter().enumerate() {
            let Some(topic) = self.topics.iter().position(|topic| topic.run == number) else {
                continue;
            };
            let is_cited =
                |one: &Citation<'_>| self.topics[one.topic].run == number && one.is_fault;
            let lost = run
                .steps
                .iter()
                .filter(|step| step.has_fault())
                .map(|step| (step, step.forgotten().chain(step.lost()).next()));
            if let Some((step, fact)) = lost
                .min_by_key(|(_, fact)| fact.is_none())
                .filter(|_| !self.citations.iter().any(is_cited))
            {
                self.topic = topic;
                self.citations.truncate(self.citations.len() - usize::from(self.is_full()));
                match fact {
                    Some(fact) => self.cite_loss(step, fact),
                    None if step.record.crashes() => {
                        self.cite(step, "crashes".to_string(), Vec::new())
                    }
                    None if step.restarts() => {
                        self.cite(step, self.clauses.restart(step), Vec::new())
                    }
                    None => {
                        for (message, _) in step.sent.iter().filter(|(_, copies)| *copies > 1) {
                            self.cite(
                                step,
                                format!(
                                    "sends {}, and it is duplicated",
                                    self.clauses.fact(message)
                                ),
                                Vec::new(),
                            );
                        }
                    }
                }
            }
        }
    }

    /// Cites a lost message, or the restart that erases a fact.
    fn cite_loss(&mut self, step: &Step<'_>, fact: &Fact) {
        let clauses = self.clauses;
        let known = self.citations.len();
        if fact.values[0] == step.node {
            self.cite(step, clauses.restart(step), Vec::new());
        } else {
            let chain = self.support(step, fact, &[Action::Send]).unwrap_or_default().chain;
            self.cite(step, clauses.loss(step, fact), chain);
        }
        self.citations[known..].iter_mut().for_each(|citation| citation.is_fault = true);
    }

    fn cite(&mut self, step: &Step<'_>, text: String, clauses: Vec<&'a Clause>) {
        let rule = |clauses: &[&Clause]| clauses.first().map(|clause| clause.span);
        let is_same = |known: &Citation<'_>| {
            let is_here = self.topics[known.topic].run == self.topics[self.topic].run
                && known.step == Some(step.index);
            let are_two_facts = known.topic != self.topic
                && self.topics[known.topic].holds
                && self.topics[self.topic].holds;
            is_here
                && rule(&known.clauses) == rule(&clauses)
                && (known.text == text || !clauses.is_empty() && !are_two_facts)
        };
        if !self.is_full() && !self.citations.iter().any(is_same) {
            self.citations.push(Citation {
                topic: self.topic,
                step: Some(step.index),
                text,
                clauses,
                is_fault: false,
            });
        }
    }

    /// Cites an effect with the nearest clause that tests something, and asks what led to it.
    fn cite_effect(&mut self, step: &Step<'_>, text: &str, support: &Support<'a>) {
        let mut chain = support.chain.clone();
        chain.sort_by_key(|clause| !clause.has_test());
        // Members of a quorum that all do the same would crowd out the step that made them do it.
        let on = self.clauses.on(&support.triggers);
        let is_peer = |known: &Citation<'_>| {
            let is_alike = known.topic == self.topic
                && known.clauses.first().is_some_and(|own| own.span == chain[0].span);
            is_alike
                && known.text.ends_with(&on)
                && known.step.is_some_and(|at| self.run().steps[at].node != step.node)
        };
        if self.in_depth || on.is_empty() || !self.citations.iter().any(is_peer) {
            self.cite(step, format!("{text}{on}"), chain);
        }
        self.ask_about(step, support);
    }

    fn ask_about(&mut self, step: &Step<'_>, support: &Support<'a>) {
        let clauses = self.clauses;
        let negated = support.absent.iter().flat_map(|pattern| clauses.reads(pattern.relation));
        let helpers =
            support.absent.iter().filter(|pattern| !clauses.stored.contains(&pattern.relation));
        for table in helpers
            .flat_map(|pattern| clauses.reads(pattern.relation))
            .filter(|&read| clauses.keys(read).is_some())
        {
            self.ask(Question::Deleted(clauses.any(table, Some(step.node)), step.index));
        }
        for relation in support.facts.iter().map(|fact| fact.relation).chain(negated) {
            self.ask_first(Question::Forgot(clauses.any(relation, Some(step.node)), step.index));
        }
        // A message can also act through a negation, as the last of all votes does.
        self.ask_senders(
            step,
            if support.triggers.is_empty() { &step.triggers } else { &support.triggers },
        );
        for pattern in &support.absent {
            let is_stored = clauses.stored.contains(&pattern.relation);
            if is_stored
                || support.triggers.is_empty() && clauses.arriving.contains(&pattern.relation)
            {
                self.ask(Question::Lacks(
                    pattern.clone(),
                    Search { begin: 0, end: step.index, is_deep: false },
                ));
            }
        }
        // If the trigger completes a quorum, its other members matter as much.
        let is_joined = |fact: &&Fact| {
            step.before.contains(fact)
                && support
                    .facts
                    .iter()
                    .any(|new| new.relation == fact.relation && !step.before.contains(new))
        };
        let asks_all = support.triggers.is_empty()
            || self.in_depth
            || clauses.program.is_history(support.chain[0].target);
        for fact in support.facts.iter().filter(|fact| asks_all || is_joined(fact)) {
            // A deductive rule may have stored the fact in this very step.
            self.ask(Question::Has(fact.clone(), step.index + 1));
        }
    }

    /// Asks why some messages of a step were sent. For a step of the loop, the copy that the loop
    /// sends says more.
    fn ask_senders(&mut self, step: &Step<'_>, messages: &[Fact]) {
        let steps = &self.run().steps;
        for (message, sender) in
            step.received.iter().filter(|(message, _)| messages.contains(message))
        {
            let sends = |other: &&Step<'_>| {
                other.node == steps[*sender].node
                    && other.sent.iter().any(|sent| sent.0 == *message)
            };
            let again = steps.iter().filter(|other| step.in_loop && other.in_loop);
            if let Some(sender) = again.chain([&steps[*sender]]).find(sends) {
                self.ask(Question::Sends(sender.index, message.clone()));
            } else if steps[*sender].sets_timer() && message.values.len() > 1 {
                self.ask(Question::Sends(*sender, message.clone()));
            }
        }
    }

    fn support(&self, step: &Step<'_>, fact: &Fact, actions: &[Action]) -> Option<Support<'a>> {
        self.clauses.support_of_effect(self.run(), step, fact, actions)
    }

    fn has(&mut self, fact: &Fact, end: usize) {
        let clauses = self.clauses;
        let run = self.run();
        // A step can derive a fact of a stored relation without storing it.
        let latest = run.latest_with(fact).filter(|&at| at < end).map(|at| &run.steps[at]);
        if let Some(step) = latest.filter(|step| {
            !step.before.contains(fact)
                && run.writer(fact, end).is_none_or(|last| last.index < step.index)
        }) {
            return self.derives(step, fact);
        }
        let Some(step) = run.writer(fact, end) else { return };
        if !step.written.contains(fact) {
            self.forgot(&clauses.any(fact.relation, Some(step.node)), end);
        } else if let Some(message) = step
            .triggers
            .iter()
            .rfind(|one| clauses.slot(fact).matches(one) && !step.before.contains(one))
        {
            self.derives(step, message);
        } else if let Some(support) = self.support(step, fact, &[Action::Write, Action::Derive]) {
            self.cite_effect(step, &format!("sets {}", clauses.fact(fact)), &support);
        }
    }

    fn derives(&mut self, step: &Step<'_>, fact: &Fact) {
        if step.triggers.contains(fact) {
            self.cite(step, format!("receives {}", self.clauses.fact(fact)), Vec::new());
            self.ask_senders(step, std::slice::from_ref(fact));
        } else if let Some(support) = self.support(step, fact, &[Action::Derive]) {
            let old = support.facts.iter().find(|read| step.before.contains(read));
            old.into_iter().for_each(|read| self.ask(Question::Has(read.clone(), step.index)));
            self.cite_effect(step, &format!("derives {}", self.clauses.fact(fact)), &support);
        }
    }

    /// A send gets no reason if it reads no state, unless it is a reply of a node that has some.
    /// One that is part of a client's operation waits until there are no other questions.
    fn sends(&mut self, step: &Step<'_>, message: &Fact) {
        let clauses = self.clauses;
        let steps = &self.run().steps;
        let Some(support) = self.support(step, message, &[Action::Send]) else { return };
        let is_reply = !step.before.is_empty()
            && step.received.iter().any(|&(_, sender)| steps[sender].node == message.values[0]);
        let is_telling = support.reads_state() || is_reply;
        if is_telling && step.record.input.is_some() && !self.queue.is_empty() {
            let question = Question::Sends(step.index, message.clone());
            self.asked.remove(&(self.topics[self.topic].run, question.clone()));
            self.remote.push_back((self.topic, question));
            self.ask_about(step, &support);
        } else if self.in_depth || is_telling {
            self.cite_effect(step, &clauses.sending(message), &support);
        } else {
            self.ask_about(step, &support);
        }
        for fact in support.facts.iter().filter(|_| step.in_loop) {
            if steps[step.index..]
                .iter()
                .all(|later| later.node != step.node || later.after.contains(fact))
            {
                self.ask(Question::Stays(fact.clone(), fact.relation));
            }
        }
    }

    fn view(&mut self, fact: &Fact, is_deep: bool) {
        let clauses = self.clauses;
        let run = self.run();
        let Some(derivation) = clauses.derivations(run.snapshot(), fact, &[Action::Derive]).next()
        else {
            return;
        };
        let read = clauses.reads(fact.relation);
        let is_local = !clauses.program.relation(fact.relation).observer;
        let own = run.steps.iter().filter(|step| step.node == fact.values[0] || !is_local);
        // The claim may be about a step, whose own writes it does not see.
        let is_seen = |step: &Step<'_>, changed: &Fact| {
            read.contains(&changed.relation)
                && step.written.contains(changed) == run.last.contains(changed)
        };
        if let Some(step) =
            own.rev().find(|step| step.changes().any(|changed| is_seen(step, changed)))
            && step.node == fact.values[0]
        {
            self.cite(step, format!("now has {}", clauses.fact(fact)), vec![derivation.0]);
        }
        for pattern in clauses.support(run.snapshot(), &derivation).absent {
            self.ask_first(Question::Lacks(
                pattern,
                Search { begin: 0, end: run.steps.len(), is_deep },
            ));
        }
    }

    fn late(&mut self, step: &Step<'_>, fact: &Fact) {
        let clauses = self.clauses;
        let mut later =
            self.run().steps[step.index + 1..].iter().filter(|later| later.node == step.node);
        let correction = later.find(|later| !later.written.contains(fact));
        if let Some(later) =
            correction.filter(|later| !later.triggers.is_empty() && later.before.contains(fact))
        {
            self.cite(
                later,
                format!(
                    "changes {}{}, too late",
                    clauses.pattern(&clauses.slot(fact)),
                    clauses.on(&later.triggers)
                ),
                Vec::new(),
            );
        }
    }

    fn forgot(&mut self, pattern: &Pattern, end: usize) {
        for step in self.run().steps[..end].iter().filter(|step| step.has_fault()) {
            if let Some(fact) = step.forgotten().find(|fact| pattern.matches(fact)) {
                self.cite_loss(step, fact);
            }
        }
    }

    fn deleted(&mut self, pattern: &Pattern, end: usize) {
        let mut changes = self.run().steps[..end]
            .iter()
            .rev()
            .flat_map(|step| step.changes().map(move |fact| (step, fact)));
        if let Some((step, fact)) = changes.find(|(_, fact)| pattern.matches(fact))
            && matching(&step.written, &self.clauses.slot(fact)).next().is_none()
        {
            self.removed(step, fact);
        }
    }

    /// Iterates over the steps since a row was written in which a message changes other state that
    /// `view` reads.
    fn beside(
        &self,
        row: &Fact,
        view: RelationId,
        end: usize,
    ) -> impl Iterator<Item = &'a Step<'a>> + use<'a> {
        let begin = self.run().writer(row, end).map_or(0, |step| step.index + 1);
        let mut related = self.clauses.reads(view);
        related.retain(|&other| other != row.relation && self.clauses.keys(row.relation).is_some());
        let node = row.values[0];
        self.run().steps[begin..end].iter().filter(move |step| {
            step.node == node
                && !step.received.is_empty()
                && step.changes().any(|fact| related.contains(&fact.relation))
        })
    }

    fn spared(&mut self, row: &Fact, end: usize) {
        let clauses = self.clauses;
        if let Some(step) = self.beside(row, row.relation, end).next() {
            let changed = distinct(
                step.changes()
                    .filter(|other| other.relation != row.relation)
                    .map(|other| clauses.name(other.relation)),
            );
            self.cite(
                step,
                format!(
                    "changes {}{}, but keeps {}",
                    changed.join(", "),
                    clauses.on(&step.triggers),
                    clauses.fact(row)
                ),
                Vec::new(),
            );
        }
    }

    fn stays(&mut self, fact: &Fact, view: RelationId) {
        let clauses = self.clauses;
        let run = self.run();
        let end = run.steps.len();
        let begin = run.writer(fact, end).map_or(0, |step| step.index + 1);
        if clauses.keys(fact.relation).is_none()
            && clauses.program.relation(fact.relation).lattice.is_none()
        {
            // A rule carries it until one of its negated facts appears.
            let carrying = clauses.derivations(run.snapshot(), fact, &[Action::Write]);
            for pattern in carrying.flat_map(|one| clauses.support(run.snapshot(), &one).absent) {
                self.ask(Question::Lacks(pattern, Search { begin, end, is_deep: true }));
            }
            return;
        }
        let is_unheard = |step: &&Step<'_>| {
            let affected =
                clauses.with_views(step.triggers.iter().map(|one| one.relation).collect());
            !clauses.of(fact.relation).flat_map(Clause::reads).any(|read| affected.contains(&read))
        };
        if let Some(step) = self.beside(fact, view, end).find(is_unheard) {
            let [row, message] = [fact, &step.triggers[0]].map(|fact| clauses.name(fact.relation));
            self.cite(
                step,
                format!("keeps {}: no rule for {row} reacts to {message}", clauses.fact(fact)),
                Vec::new(),
            );
            return self.ask_senders(step, &step.triggers);
        }
        self.refused(
            &clauses.slot(fact),
            &Vec::from_iter(clauses.of(fact.relation)),
            Search { begin, end, is_deep: true },
        );
    }
}
