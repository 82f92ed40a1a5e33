//! Finds the reasons for a claim: the rules that brought its facts about, and the guards that kept
//! others from coming about.
//!
//! The latter is negative provenance, as in Wu et al., [Diagnosing Missing Events in Distributed
//! Systems with Negative
//! Provenance](https://doi.org/10.1145/2619239.2626335). For example, a client waits
//! because it gets no grant, the server sends none because it still has a holder, and it has one
//! because a guard turned the release away.
//!
//! Following all such questions gives a tree of *findings*, which are all true but too many to
//! read. So each question has a *distance* from the property, each finding adds a penalty for how
//! ordinary it is, and the findings with the lowest sums become the reasons.
//!
//! The questions are the same for all claims, but what is ordinary depends on the [`Suspect`]. A
//! run that is stuck has usually left something undone, whereas one that breaks an invariant has
//! done something that it should not.
//!
//! | File | Question |
//! |---|---|
//! | [`replicas`] | On which rows do two replicas differ, and which of them is behind? |
//! | [`updates`] | Does a replica tell the others what it has written? |
//! | [`presence`] | Why does a node have this fact, or get this message? |
//! | [`absence`] | Why does it lack this fact, or wait for this message in vain? |
//! | [`rules`] | Why does this rule not have that effect? |
//! | [`guards`] | Which of its guards fails, and why? |
//! | [`firings`] | If it does fire, why is that in vain? |
//! | [`findings`] | Which of the findings are worth showing? |
//!
//! A *guard* is a literal in the body of a rule. An *obstacle* is a
//! finding that something goes wrong, such as a guard that fails. A *topic* is a condition, such as
//! "a has no grant", under which the trace lists reasons.

mod absence;
mod findings;
mod firings;
mod guards;
mod presence;
mod replicas;
mod rules;
mod updates;

use super::claim::{Claim, UnwantedFact, WantedFact};
use super::clauses::{Action, Clauses};
use super::explanation::{Citation, Explanation};
use super::facts::{Located, Relations, matching};
use super::steps::{Received, Run, Step};
use super::support::Support;
use crate::provenance::FactPattern;
use dedalus::program::{Fact, Value};
use findings::{Finding, FindingKind};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

// What a question adds to the distance. The less likely it is to lead to the cause, the larger the
// detour.
const SMALL_DETOUR: usize = 1;
const MEDIUM_DETOUR: usize = 3;
const LARGE_DETOUR: usize = 6;

/// Questions at a greater distance are dropped.
const MAX_DISTANCE: usize = 24;

/// No more questions than these are answered.
const MAX_QUESTIONS: usize = 400;

/// A backward search through the run looks at this many steps.
const MAX_STEPS: usize = 300;

/// The steps from `begin` up to but excluding `end`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Window {
    begin: usize,
    end: usize,
}

/// Something to explain. A `moment` is the index of a step, or the number of steps for the final
/// state. Questions at the same distance are answered in the order of these variants.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Question {
    /// Why does this fact hold, and why has nothing removed it?
    Has { fact: Fact, moment: usize },
    /// Which step wrote this fact?
    Wrote { fact: Fact, moment: usize },
    /// Why has no rule deleted or replaced this stored fact?
    Stays { fact: Fact, moment: usize },
    /// Why is there no such fact, or no further one?
    Lacks { pattern: FactPattern, moment: usize },
    /// Why is there no such message, timer or action?
    Misses { event: FactPattern, window: Window },
    /// Why does this step get this message or timer?
    Receives { message: Fact, step: usize },
}

/// How the search got to a question.
#[derive(Clone, Copy)]
struct Path {
    topic: usize,
    distance: usize,
    /// The index of the finding that raised it.
    parent: Option<usize>,
}

impl Path {
    fn root(topic: usize) -> Path {
        Path { topic, distance: 0, parent: None }
    }

    /// Caps the distance, for a finding that is almost always a mistake however the search got
    /// there.
    fn promoted(self) -> Path {
        Path { distance: self.distance.min(MEDIUM_DETOUR), ..self }
    }

    fn demoted_by(self, distance: usize) -> Path {
        Path { distance: self.distance + distance, ..self }
    }
}

/// Where the cause of a claim is most likely to be.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Suspect {
    /// A rule that fires. What has not happened yet may only be late.
    Action,
    /// A rule that does not fire, although the run goes on forever.
    Omission,
}

/// A best-first search through the questions about one run.
struct Search<'a> {
    clauses: &'a Clauses<'a>,
    run: &'a Run<'a>,
    suspect: Suspect,
    /// The moment of the final state.
    final_moment: usize,
    /// Whether the claim is that two nodes disagree. For `converge`, that is known from the start,
    /// whereas [`Search::compare_replicas`] has to recognize a handwritten property.
    is_convergence: bool,
    /// The steps in which a replica, without a message, has written or deleted a row on which it
    /// differs from another.
    updates: Vec<&'a Step<'a>>,
    /// The keys of the rows whose final value is being explained. Asking why such a row has no
    /// other value would lead in a circle.
    slots_being_explained: Vec<FactPattern>,
    /// The open questions, by their distance.
    open: BTreeMap<(usize, Question), Path>,
    answered: BTreeSet<Question>,
    findings: Vec<Finding<'a>>,
}

/// Adds the reasons for a claim to an explanation.
pub(super) fn explain(explanation: &mut Explanation<'_>, claim: &Claim) {
    let runs = explanation.runs;
    for (run_index, run) in runs.iter().enumerate() {
        let Some(first_topic) = explanation.topics.iter().position(|topic| topic.run == run_index)
        else {
            continue;
        };
        // The second run of a divergence is the one that never gets the contested fact.
        let is_stuck = claim.is_liveness || run_index == 1;
        let suspect = if is_stuck { Suspect::Omission } else { Suspect::Action };

        let mut search = Search::new(explanation.clauses, run, suspect);
        if !claim.is_liveness || !search.explain_disagreement(explanation, claim) {
            search.ask_about_conditions(claim, &|topic| explanation.topics[topic].run == run_index);
            search.answer_questions();
        }
        // Faults that both runs have do not explain the one that is spared a further fault.
        if runs.iter().all(|other| fault_count(other) <= fault_count(run)) {
            search.note_anomalies(first_topic);
        }
        search.answer_questions();

        search.cite(explanation, run_index);
    }
}

fn fault_count(run: &Run<'_>) -> usize {
    run.steps
        .iter()
        .map(|step| step.record.faults.len() + usize::from(step.record.disconnects))
        .sum()
}

/// Returns the most direct reason why a run ends with a stored fact.
pub(super) fn origin<'a>(
    clauses: &'a Clauses<'a>,
    run: &'a Run<'a>,
    fact: &Fact,
) -> Option<Citation<'a>> {
    let mut search = Search::new(clauses, run, Suspect::Action);
    search.explain_write(Path::root(0), fact, search.final_moment);
    search.findings.into_iter().next().map(|finding| finding.citation)
}

impl<'a> Search<'a> {
    fn new(clauses: &'a Clauses<'a>, run: &'a Run<'a>, suspect: Suspect) -> Self {
        let property = run.recorded.property;
        let convergence =
            property.and_then(|(property, _)| clauses.program.convergence(property.relation));
        Search {
            clauses,
            run,
            suspect,
            final_moment: run.steps.len(),
            is_convergence: convergence.is_some(),
            updates: Vec::new(),
            slots_being_explained: Vec::new(),
            open: BTreeMap::new(),
            answered: BTreeSet::new(),
            findings: Vec::new(),
        }
    }

    fn ask(&mut self, path: Path, question: Question) {
        self.open.entry((path.distance, question)).or_insert(path);
    }

    /// Adds the best findings to an explanation.
    fn cite(&self, explanation: &mut Explanation<'a>, run_index: usize) {
        let limit = if explanation.in_depth {
            None
        } else {
            Some(self.suspect.max_reasons() / explanation.runs.len())
        };
        for index in self.select(limit) {
            let Finding { citation, refusal, .. } = &self.findings[index];
            let mut citation = citation.clone();
            if let (Some(step), Some(refusal)) = (citation.step, refusal)
                && let Entry::Vacant(row) = explanation.refusals.entry((run_index, step))
            {
                row.insert(refusal.clone());
                // A write with another value than the wanted one is no refusal.
                citation.is_refusal = refusal.clause.action != Action::Write
                    || !self.clauses.fires(self.run.scope(step), refusal.clause);
                citation.is_in_row = true;
            }
            explanation.citations.push(citation);
        }
    }

    /// If the claim is that two replicas end with different rows, explains those and returns true.
    fn explain_disagreement(&mut self, explanation: &mut Explanation<'_>, claim: &Claim) -> bool {
        let claim = claim.closest.as_deref().unwrap_or(claim);
        let rows = self.compare_replicas(explanation, claim);
        self.answer_questions();
        let Some(first) = rows.first() else { return false };

        self.note_reused_counter(first.path);
        // Fall back on weaker guesses for as long as there is no convincing cause.
        if !self.has_near_obstacle() {
            self.note_unused_message(&rows);
        }
        if !self.has_near_obstacle() {
            self.note_views(claim);
        }
        self.answer_questions();

        for row in &rows {
            self.note_spared(row);
        }
        self.answer_questions();
        true
    }

    /// Asks about the conditions whose topics belong to this run.
    fn ask_about_conditions(&mut self, claim: &Claim, is_ours: &dyn Fn(usize) -> bool) {
        let moment = self.final_moment;
        for UnwantedFact { topic, fact } in claim.unwanted.iter().filter(|fact| is_ours(fact.topic))
        {
            let path = Path::root(*topic);
            self.ask(path, Question::Has { fact: fact.clone(), moment });
            if claim.is_liveness && !self.is_convergence && !self.clauses.is_replaceable(fact) {
                self.note_missing_delete(path.demoted_by(MEDIUM_DETOUR), fact);
                self.note_unconditional_persistence(path, fact);
            }
        }
        for WantedFact { topic, pattern } in claim.wanted.iter().filter(|fact| is_ours(fact.topic))
        {
            self.ask(Path::root(*topic), Question::Lacks { pattern: pattern.clone(), moment });
        }
    }

    /// Answers the open questions and those that they raise, the nearest first.
    fn answer_questions(&mut self) {
        while let Some(((distance, question), path)) = self.open.pop_first() {
            let is_within_limits = distance <= MAX_DISTANCE
                && self.answered.len() < MAX_QUESTIONS
                && !self.clauses.is_over_work_limit();
            if !is_within_limits || self.answered.contains(&question) {
                continue;
            }
            self.answered.insert(question.clone());

            match question {
                Question::Has { fact, moment } => self.explain_presence(path, &fact, moment),
                Question::Wrote { fact, moment } => self.explain_write(path, &fact, moment),
                Question::Stays { fact, moment } => self.explain_persistence(path, &fact, moment),
                Question::Lacks { pattern, moment } => self.explain_absence(path, &pattern, moment),
                Question::Misses { event, window } => {
                    self.explain_missing_event(path, &event, window)
                }
                Question::Receives { message, step } => {
                    self.explain_arrival(path, &message, &self.run.steps[step])
                }
            }
        }
    }

    /// Adds what is rarely irrelevant, even if no question leads to it: faults, and messages
    /// without a handler.
    fn note_anomalies(&mut self, default_topic: usize) {
        let clauses = self.clauses;
        let first_topic = self.findings.first().map_or(default_topic, |finding| finding.path.topic);
        let path = Path::root(first_topic).demoted_by(LARGE_DETOUR);
        let rules = clauses.program.rules_and_observers();
        let mut read: Relations = rules.flat_map(|rule| rule.reads()).collect();
        read.extend(clauses.program.property_relations());
        if clauses.program.asks_for_confluence() {
            read.extend(&clauses.program.outputs);
        }

        let mut noted = Relations::new();
        for step in &self.run.steps {
            for Received { message, .. } in &step.received {
                if !read.contains(&message.relation) && noted.insert(message.relation) {
                    let text =
                        format!("receives {}, which no rule reads", clauses.show_fact(message));
                    self.note(path, FindingKind::Obstacle, Some(step), text, Vec::new());
                }
            }
            self.note_faults_of(path, step);
        }
    }

    fn note_faults_of(&mut self, path: Path, step: &Step<'_>) {
        // If a question leads to the same loss or restart, its finding should win.
        let last_resort = path.demoted_by(MAX_DISTANCE);
        if let Some(message) = step.lost_messages().next() {
            self.note_loss(last_resort, step, message);
            let window = Window { begin: step.index, end: self.final_moment };
            self.ask(path, Question::Misses { event: FactPattern::from_fact(message), window });
        } else if step.record.crashes() {
            self.note_fault(path, step, "crashes".to_string(), Vec::new());
            self.mark_as_in_row();
        }

        for message in step.duplicated_messages() {
            let text = format!("{}, and it is duplicated", self.clauses.describe_send(message));
            self.note_fault(path, step, text, Vec::new());
            self.mark_as_in_row();
        }
        if step.restarts() {
            let after_restart = self.note_restart(last_resort, step);
            self.ask_about_recovery(Path { distance: 0, ..after_restart }, step);
        }
    }

    /// Asks about what a node tells others after a restart, which shows what it has failed to
    /// record.
    fn ask_about_recovery(&mut self, path: Path, restart: &Step<'_>) {
        let clauses = self.clauses;
        let mut later = self.run.steps[restart.index + 1..].iter();
        let Some(step) = later.find(|step| step.node == restart.node) else { return };
        for message in step.messages() {
            let Some(support) = self.support_of_send(step, message) else { continue };
            if support.triggers.iter().any(|trigger| clauses.is_recovery(trigger)) {
                let read = support.facts.clone();
                let text = clauses.describe_send(message);
                let path =
                    self.note_visible_effect(path, FindingKind::Circumstance, step, &text, support);
                for fact in read {
                    self.ask(
                        path.demoted_by(MEDIUM_DETOUR),
                        Question::Stays { fact, moment: step.index },
                    );
                }
            }
        }
    }

    fn support(&self, step: &Step<'_>, fact: &Fact, actions: &[Action]) -> Option<Support<'a>> {
        self.clauses.support_of_effect(self.run, step, fact, actions)
    }

    fn support_of_send(&self, step: &Step<'_>, message: &Fact) -> Option<Support<'a>> {
        self.support(step, message, &[Action::Send])
    }

    /// Iterates backward over at most [`MAX_STEPS`] steps before `end`.
    fn steps_back_from(&self, end: usize) -> impl Iterator<Item = &'a Step<'a>> + use<'a> {
        self.run.steps[..end].iter().rev().take(MAX_STEPS)
    }

    /// Returns the moment at which to ask about a pattern. If the facts that match it stay the same
    /// from `moment` on, that is the end of the run, because asking there also finds out why they
    /// never change. Otherwise, and for an event, it is `moment` itself.
    fn moment_to_ask(&self, moment: usize, pattern: &FactPattern) -> usize {
        let run = self.run;
        let mut later =
            run.steps[moment..].iter().filter(|step| step.node == run.steps[moment].node);
        let is_stable = later.all(|step| {
            !step.changes().any(|fact| pattern.matches(fact))
                && matching(run.facts_in(step), pattern).eq(matching(&run.final_facts, pattern))
        });
        if is_stable
            && self.suspect == Suspect::Omission
            && !self.clauses.is_event(pattern.relation)
        {
            self.final_moment
        } else {
            moment
        }
    }

    /// Whether a pattern is about a row whose final value is already being explained.
    fn is_being_explained(&self, pattern: &FactPattern) -> bool {
        self.slots_being_explained.iter().any(|slot| {
            let mut columns = slot.values.iter().zip(&pattern.values);
            slot.relation == pattern.relation
                && columns.all(|(key, value)| key.is_none() || key == value)
        })
    }

    /// Whether a fact is a row of a table whose only value is a number.
    fn is_counter(&self, row: &Fact) -> bool {
        let Some(keys) = self.clauses.key_count(row.relation) else { return false };
        matches!(row.arguments()[keys..], [Value::Int(_)])
    }

    /// Whether the `may` or `must` rule that a step takes reads a fact.
    fn enables_input(&self, step: &Step<'_>, fact: &Fact) -> bool {
        step.triggers
            .iter()
            .filter_map(|input| self.clauses.support_of_input(self.run.scope(step.index), input))
            .any(|offer| offer.facts.contains(fact))
    }
}
