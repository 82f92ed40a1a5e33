//! Explains a violation of `finally` or `converge`, whose cause is usually something that did not
//! happen.
//!
//! This is negative provenance, as in Wu et al., [Diagnosing Missing Events in Distributed Systems
//! with Negative Provenance](https://doi.org/10.1145/2619239.2626335). For example, a client waits
//! because it gets no grant, the server sends none because it still has a holder, and it has one
//! because a guard turned the release away.
//!
//! Following all such questions gives a tree of *findings*, which are all true but too many to
//! read. So each question has a *distance* from the property, each finding adds a penalty for how
//! ordinary it is, and the findings with the lowest sums become the reasons.
//!
//! | File | Question |
//! |---|---|
//! | `replicas` | On which rows do two replicas differ, and which of them is behind? |
//! | `updates` | Does a replica tell the others what it has written? |
//! | `state` | Why does a node have this fact, or lack it? |
//! | `rules` | Why does this rule not have that effect? |
//! | `guards` | Which of its guards fails, and why? |
//! | `firings` | If it does fire, why is that in vain? |

mod firings;
mod guards;
mod replicas;
mod rules;
mod state;
mod updates;

use super::claim::Claim;
use super::clauses::{Action, Clause, Clauses};
use super::reasons::{Citation, Explanation, MAX_REASONS};
use super::steps::{Run, Step};
use super::support::Refusal;
use crate::provenance::Pattern;
use dedalus::program::Fact;
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};

/// What a question adds to the distance, by how likely it is to lead to the cause.
const LIKELY: usize = 1;
const POSSIBLE: usize = 3;
const UNLIKELY: usize = 6;

/// The penalty for each reason that already cites the same rule.
const REPETITION: usize = 10;

/// The bonus for the write or the message that directly explains a reason.
const CONTINUATION: usize = 2;

/// A finding whose penalty exceeds that of the nearest obstacle by more than this is left out,
/// except with `--why`.
const MAX_EXCESS: usize = 11;

/// Limits on the search.
const MAX_DISTANCE: usize = 24;
const MAX_QUESTIONS: usize = 400;

/// The kind of a finding, whose value is its penalty.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// Something goes wrong: a guard fails, a needed row is deleted, or a message goes astray.
    Obstacle = 0,
    /// A step writes or sends something.
    Effect = 4,
    /// It only connects other findings.
    Link = 12,
}

/// The steps from `begin` up to but excluding `end`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Window {
    begin: usize,
    end: usize,
}

/// A `moment` is the index of a step, or the number of steps for the final state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Question {
    /// Why does this fact hold, and why has nothing removed it?
    Has { fact: Fact, moment: usize },
    /// Which step wrote this fact?
    Wrote { fact: Fact, moment: usize },
    /// Why has no rule deleted or replaced this stored fact?
    Stays { fact: Fact, moment: usize },
    /// Why is there no such fact, or no further one?
    Lacks { pattern: Pattern, moment: usize },
    /// Why is there no such message, timer or action?
    Misses { event: Pattern, window: Window },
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

    /// Brings a finding near that is almost always a mistake, however the search got there.
    fn promoted(self) -> Path {
        Path { distance: self.distance.min(POSSIBLE), ..self }
    }

    fn plus(self, distance: usize) -> Path {
        Path { distance: self.distance + distance, ..self }
    }
}

struct Finding<'a> {
    path: Path,
    kind: Kind,
    citation: Citation<'a>,
    refusal: Option<Refusal<'a>>,
}

impl Finding<'_> {
    fn penalty(&self) -> usize {
        // The step that wrote an offending fact is where a reader starts.
        if self.path.distance == 0 && self.kind == Kind::Effect {
            return 0;
        }
        self.path.distance + self.kind as usize
    }

    fn rule(&self) -> Option<Span> {
        self.citation.clauses.first().map(|clause| clause.span)
    }

    /// Returns its penalty once another finding is shown, or `None` if it would say the same.
    fn penalty_beside(&self, shown: &Finding<'_>, penalty: usize) -> Option<usize> {
        let has_same_rule = self.rule().is_some() && self.rule() == shown.rule();
        let has_same_step = self.citation.step == shown.citation.step;
        if self.citation.text == shown.citation.text && (has_same_step || has_same_rule)
            || has_same_rule && has_same_step
        {
            return None;
        }

        if !has_same_rule || shown.citation.is_fault {
            Some(penalty)
        } else if self.refusal.is_some() == shown.refusal.is_some()
            && self.path.topic == shown.path.topic
        {
            Some(penalty + REPETITION)
        } else {
            Some(penalty + REPETITION / 2)
        }
    }
}

struct Search<'a> {
    clauses: &'a Clauses<'a>,
    run: &'a Run<'a>,
    /// The moment of the final state.
    end: usize,
    /// Whether the claim is that two nodes disagree.
    is_convergence: bool,
    /// The steps in which a replica, without a message, has written or deleted a row on which it
    /// differs from another.
    updates: Vec<&'a Step<'a>>,
    /// The keys of the rows whose final value is being explained. A rule that waits for another
    /// value there leads in a circle.
    stuck: Vec<Pattern>,
    /// The open questions, by their distance.
    open: BTreeMap<(usize, Question), Path>,
    answered: BTreeSet<Question>,
    findings: Vec<Finding<'a>>,
}

/// Adds the reasons for a claim to an explanation.
pub fn explain(explanation: &mut Explanation<'_>, claim: &Claim) {
    let clauses = explanation.clauses;
    let run = &explanation.runs[0];
    let convergence = run
        .recorded
        .property
        .and_then(|(property, _)| clauses.program.convergence(property.relation));
    let mut search = Search {
        clauses,
        run,
        end: run.steps.len(),
        is_convergence: convergence.is_some(),
        updates: Vec::new(),
        stuck: Vec::new(),
        open: BTreeMap::new(),
        answered: BTreeSet::new(),
        findings: Vec::new(),
    };

    let rows = search.compare_replicas(explanation, claim.closest.as_deref().unwrap_or(claim));
    search.answer_questions();
    if rows.is_empty() {
        search.ask_about_conditions(claim);
    } else {
        search.note_reused_counter(rows[0].path);
        if !search.has_near_obstacle() {
            search.note_unused_message(&rows);
        }
        if !search.has_near_obstacle() {
            search.note_views(claim.closest.as_deref().unwrap_or(claim));
        }
    }
    search.answer_questions();
    for row in &rows {
        search.note_spared(row);
    }
    if !explanation.topics.is_empty() {
        search.note_anomalies();
        search.answer_questions();
    }

    for index in search.select(explanation.in_depth) {
        let Finding { citation, refusal, .. } = &search.findings[index];
        if let (Some(step), Some(refusal)) = (citation.step, refusal) {
            explanation.refusals.entry((0, step)).or_insert_with(|| refusal.clone());
        }
        explanation.citations.push(citation.clone());
    }
}

impl<'a> Search<'a> {
    fn ask(&mut self, path: Path, question: Question) {
        self.open.entry((path.distance, question)).or_insert(path);
    }

    fn ask_about_conditions(&mut self, claim: &Claim) {
        for (topic, fact) in &claim.unwanted {
            let path = Path::root(*topic);
            self.ask(path, Question::Has { fact: fact.clone(), moment: self.end });
            if !self.is_convergence && self.clauses.slot(fact) == Pattern::of(fact) {
                self.note_missing_delete(path.plus(POSSIBLE), fact);
                self.note_persistence(path, fact);
            }
        }
        for (topic, pattern) in &claim.wanted {
            self.ask(
                Path::root(*topic),
                Question::Lacks { pattern: pattern.clone(), moment: self.end },
            );
        }
    }

    fn has_near_obstacle(&self) -> bool {
        self.findings
            .iter()
            .any(|finding| finding.kind == Kind::Obstacle && finding.path.distance <= UNLIKELY)
    }

    fn answer_questions(&mut self) {
        while let Some(((distance, question), path)) = self.open.pop_first() {
            let has_room = distance <= MAX_DISTANCE
                && self.answered.len() < MAX_QUESTIONS
                && !self.clauses.is_spent();
            if !has_room || !self.answered.insert(question.clone()) {
                continue;
            }
            match question {
                Question::Has { fact, moment } => self.has(path, &fact, moment),
                Question::Wrote { fact, moment } => self.wrote(path, &fact, moment),
                Question::Stays { fact, moment } => self.stays(path, &fact, moment),
                Question::Lacks { pattern, moment } => self.lacks(path, &pattern, moment),
                Question::Misses { event, window } => self.misses(path, &event, window),
                Question::Receives { message, step } => {
                    self.receives(path, &message, &self.run.steps[step])
                }
            }
        }
    }

    /// Adds a finding, and returns the path for the questions that it raises.
    fn note(
        &mut self,
        path: Path,
        kind: Kind,
        step: Option<&Step<'_>>,
        text: String,
        clauses: Vec<&'a Clause>,
    ) -> Path {
        let citation = Citation {
            topic: path.topic,
            step: step.map(|step| step.index),
            text,
            clauses,
            is_fault: false,
        };
        self.findings.push(Finding { path, kind, citation, refusal: None });
        Path { parent: Some(self.findings.len() - 1), ..path }
    }

    /// Puts the helpers that test something right after the rule with the effect, and leaves out
    /// `may` rules.
    fn rules_to_cite(&self, mut chain: Vec<&'a Clause>) -> Vec<&'a Clause> {
        if let Some(may) = chain.iter().position(|clause| self.clauses.is_optional(clause.target)) {
            chain.truncate(may);
        }
        if let Some(helpers) = chain.get_mut(1..) {
            helpers.sort_by_key(|clause| !clause.has_test());
        }
        chain
    }

    /// Whether a question follows from an obstacle, apart from mere links.
    fn follows_obstacle(&self, path: Path) -> bool {
        let ancestors = std::iter::successors(path.parent, |&at| self.findings[at].path.parent);
        ancestors.map(|at| self.findings[at].kind).find(|&kind| kind != Kind::Link)
            == Some(Kind::Obstacle)
    }

    fn note_fault(
        &mut self,
        path: Path,
        step: &Step<'_>,
        text: String,
        clauses: Vec<&'a Clause>,
    ) -> Path {
        let index = self.findings.len();
        let path = self.note(path, Kind::Obstacle, Some(step), text, clauses);
        self.findings[index].citation.is_fault = true;
        path
    }

    fn note_restart(&mut self, path: Path, step: &Step<'_>) -> Path {
        self.note_fault(path, step, self.clauses.restart(step), Vec::new())
    }

    fn note_loss(&mut self, path: Path, step: &Step<'_>, message: &Fact) -> Path {
        let support = self
            .clauses
            .support_of_effect(self.run, step, message, &[Action::Send])
            .unwrap_or_default();
        self.note_fault(
            path,
            step,
            self.clauses.loss(step, message),
            self.rules_to_cite(support.chain),
        )
    }

    /// Adds what is rarely beside the point, even if no question leads to it: faults, and messages
    /// without a handler.
    fn note_anomalies(&mut self) {
        let clauses = self.clauses;
        let path = Path::root(self.findings.first().map_or(0, |finding| finding.path.topic))
            .plus(UNLIKELY);
        let rules = clauses.program.rules.iter().chain(&clauses.program.observers);
        let mut handled: BTreeSet<_> = rules.flat_map(|rule| rule.reads()).collect();
        handled.extend(clauses.program.properties.iter().map(|property| property.relation));

        for step in &self.run.steps {
            for (message, _) in &step.received {
                if handled.insert(message.relation) {
                    let text = format!("receives {}, which no rule reads", clauses.fact(message));
                    self.note(path, Kind::Obstacle, Some(step), text, Vec::new());
                }
            }
            if let Some(message) = step.lost().next() {
                self.note_loss(path.plus(MAX_DISTANCE), step, message);
                let window = Window { begin: step.index, end: self.end };
                self.ask(path, Question::Misses { event: Pattern::of(message), window });
            } else if step.record.crashes() {
                self.note_fault(path, step, "crashes".to_string(), Vec::new());
            }
            for (message, _) in step.sent.iter().filter(|(_, copies)| *copies > 1) {
                self.note_fault(
                    path,
                    step,
                    format!("{}, and it is duplicated", clauses.sending(message)),
                    Vec::new(),
                );
            }
            if step.restarts() {
                let parent = self.note_restart(path.plus(MAX_DISTANCE), step).parent;
                self.ask_about_recovery(Path { parent, distance: 0, ..path }, step);
            }
        }
    }

    /// Asks about what a node tells others after a restart, which shows what it has failed to
    /// record.
    fn ask_about_recovery(&mut self, path: Path, restart: &Step<'_>) {
        let clauses = self.clauses;
        let Some(step) =
            self.run.steps[restart.index + 1..].iter().find(|step| step.node == restart.node)
        else {
            return;
        };
        for (message, _) in &step.sent {
            if let Some(support) =
                clauses.support_of_effect(self.run, step, message, &[Action::Send])
                && support
                    .triggers
                    .iter()
                    .any(|one| Some(one.relation) == clauses.program.environment.restarted)
            {
                let read = support.facts.clone();
                let path =
                    self.note_effect(path, Kind::Effect, step, &clauses.sending(message), support);
                for fact in read {
                    self.ask(path.plus(POSSIBLE), Question::Stays { fact, moment: step.index });
                }
            }
        }
    }

    /// Returns the indices of the findings to show, each followed by those that explain it.
    fn select(&self, in_depth: bool) -> Vec<usize> {
        let mut chosen: Vec<usize> = Vec::new();
        let mut left: BTreeMap<usize, usize> =
            self.findings.iter().map(Finding::penalty).enumerate().collect();
        let obstacles = self.findings.iter().filter(|finding| finding.kind == Kind::Obstacle);
        let max_penalty = obstacles.map(Finding::penalty).min().unwrap_or(UNLIKELY) + MAX_EXCESS;
        let is_fault = |index: usize| self.findings[index].citation.is_fault;

        while let Some((&best, &penalty)) =
            left.iter().min_by_key(|&(&index, &penalty)| (!is_fault(index), penalty))
        {
            let is_wanted = is_fault(best) || penalty <= max_penalty;
            if !in_depth && (chosen.len() == MAX_REASONS || !is_wanted) {
                break;
            }
            chosen.push(best);

            let reweigh = |(index, mut penalty): (usize, usize)| {
                let finding = &self.findings[index];
                if finding.path.parent == Some(best) && finding.kind == Kind::Effect {
                    penalty = penalty.saturating_sub(CONTINUATION);
                }
                Some((index, finding.penalty_beside(&self.findings[best], penalty)?))
            };
            left = left.into_iter().filter_map(reweigh).collect();
        }

        chosen.sort_by_cached_key(|&index| {
            let mut ancestors = Vec::from_iter(std::iter::successors(Some(index), |&at| {
                self.findings[at].path.parent
            }));
            ancestors.reverse();
            ancestors
        });
        chosen
    }
}
