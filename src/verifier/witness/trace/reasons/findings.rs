//! Records findings, and picks those to show. The choice is greedy: faults come first, and then the
//! finding with the lowest penalty. Each choice changes the penalties of the rest.
//!
//! A *finding* is a true statement about the run, and the chosen ones are the *reasons* of the
//! trace. A finding's penalty grows with its *distance*, which estimates how unlikely the questions
//! that led to it are to reach the cause.

use super::{LARGE_DETOUR, MEDIUM_DETOUR, Path, SMALL_DETOUR, Search, Suspect};
use crate::trace::clauses::{Action, Clause};
use crate::trace::explanation::Citation;
use crate::trace::preference::move_to_front;
use crate::trace::refusal::Refusal;
use crate::trace::steps::Step;
use dedalus::program::Fact;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The penalty for each reason that already cites the same rule.
const REPETITION_PENALTY: usize = 10;

/// The bonus for the write or the message that directly explains a reason.
const CONTINUATION_BONUS: usize = 2;

/// A finding whose penalty exceeds that of the nearest obstacle by more than this is left out,
/// except with `--why`.
const MAX_EXCESS: usize = 11;

/// The part that a finding plays in an explanation, from the most telling to the least.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FindingKind {
    /// Something goes wrong: a guard fails, a needed row is deleted, or a message goes astray.
    Obstacle,
    /// Something that is normal in itself but may contribute, such as a write or a message.
    Circumstance,
    /// It only connects other findings.
    Link,
}

impl FindingKind {
    pub(super) fn penalty(self) -> usize {
        match self {
            FindingKind::Obstacle => 0,
            FindingKind::Circumstance => 4,
            FindingKind::Link => 12,
        }
    }
}

impl Suspect {
    /// Returns the number of reasons in a short explanation. Those for actions mostly take a single
    /// line, since the steps show the rest.
    pub(super) fn max_reasons(self) -> usize {
        match self {
            Suspect::Action => 10,
            Suspect::Omission => 8,
        }
    }
}

/// A true statement about the run, which may become a reason.
pub(super) struct Finding<'a> {
    pub path: Path,
    kind: FindingKind,
    pub citation: Citation<'a>,
    /// The failed guard to show in the row of the cited step.
    pub refusal: Option<Refusal<'a>>,
}

impl Finding<'_> {
    fn penalty(&self, suspect: Suspect) -> usize {
        if suspect == Suspect::Action && self.kind != FindingKind::Link {
            return self.path.distance / 2 + self.ordinariness();
        }

        // The step that wrote an offending fact is where a reader starts.
        if self.path.distance == 0 && self.kind == FindingKind::Circumstance {
            return 0;
        }
        self.path.distance + self.kind.penalty()
    }

    /// Whether two findings say the same, because they agree in at least two of rule, step and
    /// text.
    fn duplicates(&self, other: &Finding<'_>) -> bool {
        let same_step = self.citation.step == other.citation.step;
        let same_text = self.citation.text == other.citation.text;
        if self.cites_same_rule(other) { same_step || same_text } else { same_step && same_text }
    }

    /// Rates how little a rule has to decide in an action that should not have happened. Decisions
    /// lie in tests, and in helpers, which the steps of a trace do not show.
    fn ordinariness(&self) -> usize {
        let Some(rule) = self.citation.clauses.first() else { return LARGE_DETOUR };
        match (rule.action, rule.has_test()) {
            (Action::Derive, true) => 0,
            (Action::Derive, false) => SMALL_DETOUR,
            // Most guards that fail only do their job.
            (_, true) if self.kind != FindingKind::Obstacle => SMALL_DETOUR,
            _ if rule.body.len() > 1 => MEDIUM_DETOUR,
            _ => LARGE_DETOUR,
        }
    }

    fn cites_same_rule(&self, other: &Finding<'_>) -> bool {
        let rule = self.citation.rule();
        rule.is_some() && rule == other.citation.rule()
    }

    /// Returns the extra penalty of this finding once `chosen` is shown.
    fn repetition_penalty(&self, chosen: &Finding<'_>, suspect: Suspect) -> usize {
        if chosen.citation.is_fault {
            return 0;
        }
        if !self.cites_same_rule(chosen) {
            // The helpers of one step must not crowd out the decisions of other nodes.
            let is_crowded = suspect == Suspect::Action
                && self.citation.step == chosen.citation.step
                && self.path.topic == chosen.path.topic;
            return if is_crowded { SMALL_DETOUR } else { 0 };
        }
        if suspect == Suspect::Action {
            return MAX_EXCESS + 1;
        }
        let makes_same_point = self.refusal.is_some() == chosen.refusal.is_some()
            && self.path.topic == chosen.path.topic;
        if makes_same_point { REPETITION_PENALTY } else { REPETITION_PENALTY / 2 }
    }
}

impl<'a> Search<'a> {
    /// Adds a finding, and returns the path for the questions that it raises.
    pub(super) fn note(
        &mut self,
        path: Path,
        kind: FindingKind,
        step: Option<&Step<'_>>,
        text: String,
        clauses: Vec<&'a Clause>,
    ) -> Path {
        let step = step.map(|step| step.index);
        let citation = Citation {
            topic: path.topic,
            step,
            text,
            clauses,
            is_fault: false,
            is_refusal: false,
            is_in_row: false,
        };
        self.findings.push(Finding { path, kind, citation, refusal: None });
        Path { parent: Some(self.findings.len() - 1), ..path }
    }

    pub(super) fn latest_finding(&mut self) -> &mut Finding<'a> {
        self.findings.last_mut().expect("a finding has just been noted")
    }

    /// Records that the row of a step says as much as the latest finding.
    pub(super) fn mark_as_in_row(&mut self) {
        self.latest_finding().citation.is_in_row = true;
    }

    pub(super) fn note_fault(
        &mut self,
        path: Path,
        step: &Step<'_>,
        text: String,
        clauses: Vec<&'a Clause>,
    ) -> Path {
        let path = self.note(path, FindingKind::Obstacle, Some(step), text, clauses);
        self.latest_finding().citation.is_fault = true;
        path
    }

    pub(super) fn note_restart(&mut self, path: Path, step: &Step<'_>) -> Path {
        let path = self.note_fault(path, step, self.clauses.describe_restart(step), Vec::new());
        if step.forgotten().next().is_none() && step.erased_timers.is_empty() {
            self.mark_as_in_row();
        }
        path
    }

    pub(super) fn note_loss(&mut self, path: Path, step: &Step<'_>, message: &Fact) -> Path {
        let support = self.support_of_send(step, message).unwrap_or_default();
        let rules = self.rules_to_cite(support.chain);
        self.note_fault(path, step, self.clauses.describe_loss(step, message), rules)
    }

    /// Selects and orders the rules of a `chain`, in which the rule with the effect is followed by
    /// the helpers that feed it. The result ends before any `may` rule, and has the helpers that
    /// test something before the other helpers.
    pub(super) fn rules_to_cite(&self, mut chain: Vec<&'a Clause>) -> Vec<&'a Clause> {
        if let Some(may) = chain.iter().position(|clause| self.clauses.is_may_input(clause.target))
        {
            chain.truncate(may);
        }
        chain.retain(|clause| !self.clauses.is_generated(clause.target));
        if let Some(helpers) = chain.get_mut(1..) {
            move_to_front(helpers, |clause| clause.has_test());
        }
        chain
    }

    fn obstacles(&self) -> impl Iterator<Item = &Finding<'a>> {
        self.findings.iter().filter(|finding| finding.kind == FindingKind::Obstacle)
    }

    pub(super) fn has_near_obstacle(&self) -> bool {
        self.obstacles().any(|obstacle| obstacle.path.distance <= LARGE_DETOUR)
    }

    /// Iterates over the index of a finding and those of its ancestors.
    fn lineage(&self, finding: Option<usize>) -> impl Iterator<Item = usize> {
        std::iter::successors(finding, |&index| self.findings[index].path.parent)
    }

    /// Whether an obstacle has raised a question, directly or through mere links.
    pub(super) fn follows_obstacle(&self, path: Path) -> bool {
        let mut kinds = self.lineage(path.parent).map(|index| self.findings[index].kind);
        kinds.find(|&kind| kind != FindingKind::Link) == Some(FindingKind::Obstacle)
    }

    /// Returns the indices of the findings to show, each followed by those that explain it.
    /// Without a `limit` on their number, these are all but the duplicates.
    pub(super) fn select(&self, limit: Option<usize>) -> Vec<usize> {
        let penalty = |finding: &Finding<'_>| finding.penalty(self.suspect);
        let nearest_obstacle = match self.suspect {
            Suspect::Action => Some(0),
            Suspect::Omission => self.obstacles().map(penalty).min(),
        };
        let max_penalty = nearest_obstacle.unwrap_or(LARGE_DETOUR) + MAX_EXCESS;

        let mut chosen = Vec::new();
        let mut penalties: BTreeMap<usize, usize> =
            self.findings.iter().map(penalty).enumerate().collect();
        while let Some(best) = self.best_candidate(&penalties) {
            let is_worthwhile =
                self.findings[best].citation.is_fault || penalties[&best] <= max_penalty;
            if limit.is_some_and(|limit| chosen.len() == limit || !is_worthwhile) {
                break;
            }
            chosen.push(best);
            penalties = self.penalties_after(best, penalties);
        }

        // Sorting by the path from the root puts the tree in preorder.
        chosen.sort_by_cached_key(|&index| {
            let mut lineage = Vec::from_iter(self.lineage(Some(index)));
            lineage.reverse();
            lineage
        });
        if self.suspect == Suspect::Action {
            chosen.sort_by_key(|&index| {
                Reverse(self.findings[index].citation.step.unwrap_or(self.final_moment))
            });
        }
        chosen
    }

    /// Returns the fault with the lowest penalty, or else the finding with the lowest penalty.
    /// `penalties` has the remaining candidates, by their index.
    fn best_candidate(&self, penalties: &BTreeMap<usize, usize>) -> Option<usize> {
        let candidates = penalties.keys().copied();
        let faults = candidates.clone().filter(|&index| self.findings[index].citation.is_fault);
        // Of two actions, the later one is closer to the violation.
        let penalty = |index: &usize| match self.suspect {
            Suspect::Action => (penalties[index], Reverse(self.findings[*index].citation.step)),
            Suspect::Omission => (penalties[index], Reverse(None)),
        };
        faults.min_by_key(penalty).or_else(|| candidates.min_by_key(penalty))
    }

    /// Drops a chosen finding and its duplicates from the candidates, and adjusts the penalties of
    /// the rest.
    fn penalties_after(
        &self,
        chosen: usize,
        penalties: BTreeMap<usize, usize>,
    ) -> BTreeMap<usize, usize> {
        let mut adjusted = BTreeMap::new();
        for (index, mut penalty) in penalties {
            let finding = &self.findings[index];
            if self.suspect == Suspect::Omission
                && finding.path.parent == Some(chosen)
                && finding.kind == FindingKind::Circumstance
            {
                penalty = penalty.saturating_sub(CONTINUATION_BONUS);
            }
            if !finding.duplicates(&self.findings[chosen]) {
                let extra = finding.repetition_penalty(&self.findings[chosen], self.suspect);
                adjusted.insert(index, penalty + extra);
            }
        }
        adjusted
    }
}
