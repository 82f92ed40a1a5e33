//! The reasons that a trace gives, before its steps have labels.
//!
//! A *condition* is a part of what the runs show, such as "a has leader", and each has a *topic*
//! that collects its reasons.

use super::clauses::{Clause, Clauses};
use super::refusal::Refusal;
use super::steps::Run;
use super::words::RUN_NAMES;
use super::{TraceChain, TraceTopic};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};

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
    /// Whether the row of its step shows the guard of this rule that fails.
    pub is_refusal: bool,
    /// Whether the row of its step says as much as the text, so that only the rules are news.
    pub is_in_row: bool,
}

impl Citation<'_> {
    /// Returns the position of the rule to quote.
    pub(super) fn rule(&self) -> Option<Span> {
        self.clauses.first().map(|clause| clause.span)
    }
}

/// The topics of a trace with their reasons.
pub(crate) struct Explanation<'a> {
    pub clauses: &'a Clauses<'a>,
    pub runs: &'a [Run<'a>],
    /// Whether to give all reasons in full, as `--why` does.
    pub in_depth: bool,
    pub chain: Option<TraceChain>,
    pub topics: Vec<TraceTopic>,
    pub citations: Vec<Citation<'a>>,
    /// The refusals to show, by the indices of their run and their step.
    pub refusals: BTreeMap<(usize, usize), Refusal<'a>>,
}

impl<'a> Explanation<'a> {
    pub(super) fn new(clauses: &'a Clauses<'a>, runs: &'a [Run<'a>], in_depth: bool) -> Self {
        Explanation {
            clauses,
            runs,
            in_depth,
            chain: None,
            topics: Vec::new(),
            citations: Vec::new(),
            refusals: BTreeMap::new(),
        }
    }

    /// Adds a topic, and returns its index.
    pub(crate) fn start_topic(&mut self, run: usize, condition: &str, presence: Presence) -> usize {
        let condition = if self.runs.len() == 2 {
            format!("{condition} in run {}", RUN_NAMES[run])
        } else {
            condition.to_string()
        };
        let holds = presence == Presence::Present;
        self.topics.push(TraceTopic { condition, holds, run, reasons: Vec::new() });
        self.topics.len() - 1
    }

    /// Returns the indices of the steps of a run to which the chain or a reason refers.
    pub(crate) fn cited_steps(&self, run_index: usize) -> BTreeSet<usize> {
        let in_run = self.citations.iter().filter(|it| self.topics[it.topic].run == run_index);
        let mut steps = BTreeSet::from_iter(in_run.filter_map(|citation| citation.step));
        for passage in self.chain.iter().flat_map(|chain| &chain.passages) {
            if passage.run == run_index {
                steps.extend(passage.steps.iter().map(|it| it.step));
                steps.extend(passage.order.into_iter().flatten());
            }
        }
        steps
    }
}
