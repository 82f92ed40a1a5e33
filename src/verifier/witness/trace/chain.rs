//! Tells how two runs come to different outcomes, as a *chain* of differences.
//!
//! Starting at the contested fact, the [`search`] follows only what one run has and the other
//! lacks, like the differential provenance of Chen et al., [The Good, the Bad, and the
//! Differences](https://doi.org/10.1145/2934872.2934910). It ends at a write that comes too late in
//! the other run, or at a fault, an input or a batch. Each rule on the way is a *link*.
//!
//! For example, `freed(X) :- sealed(), object(X), notin live(X)` fires only in run A. Run B has
//! `live(x)` by then, because it has kept a `pointer` that A gets after the seal. So the chain is:
//! B keeps the pointer, and derives `live(x)`; in A, the pointer comes too late, and so it frees x.
//!
//! Differences are not enough, because a faulty rule often fires alike in both runs. So [`grounds`]
//! adds the nearest rules on which the links rest, and [`story`] puts it all into words.
//!
//! Each link is checked against the record of its step. Which chain is told is a heuristic.

mod grounds;
mod moment;
mod search;
mod story;

use super::RuleQuote;
use super::clauses::{Action, Clause, Clauses};
use super::facts::first_match;
use super::steps::Run;
use super::support::Derivation;
use dedalus::program::Fact;
use moment::Moment;

/// How two runs come to different outcomes, in the order of events.
#[derive(Debug, Clone)]
pub struct TraceChain {
    /// The parts of the chain, each of which stays in one run.
    pub passages: Vec<ChainPassage>,
    /// Further rules on which these steps rest, whether or not they differ between the runs.
    pub grounds: Vec<RuleQuote>,
}

/// Steps of one run.
#[derive(Debug, Clone)]
pub struct ChainPassage {
    /// The index of the run.
    pub run: usize,
    /// A sentence that introduces the steps, such as `In B, vote(1) comes too late`.
    pub heading: String,
    /// If the heading states an order, the indices of two steps of one node. The other run handles
    /// the event of the second one, and has not handled that of the first one by then.
    pub order: Option<[usize; 2]>,
    /// The steps, of which there may be none.
    pub steps: Vec<ChainStep>,
}

/// What one step contributes to a chain.
#[derive(Debug, Clone)]
pub struct ChainStep {
    /// Its index among all steps of its run.
    pub step: usize,
    /// The label of its row, or nothing if the chain is not part of a trace.
    pub label: String,
    /// A sentence about the `deeds`, without a full stop.
    pub text: String,
    /// What it does with which fact, whose first value is its location.
    pub deeds: Vec<(Deed, Fact)>,
    /// The rules that do this. No rule is quoted twice in a chain.
    pub rules: Vec<RuleQuote>,
    /// What happens in the other run instead, such as ``In B, `E > F` fails for E = 2, F = 3``.
    pub contrast: Option<String>,
}

/// What a step does with a fact.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deed {
    /// It takes the fact as an input.
    Takes,
    /// The fact holds in the step, by a deductive rule.
    Derives,
    /// It receives the fact, and carries it to the next step.
    Keeps,
    /// A rule writes the fact for the next step.
    Writes,
    /// A rule deletes the row, or cancels the timer.
    Deletes,
    /// The fact holds, but no rule carries it to the next step.
    Drops,
    /// It sends the message, or sets the timer.
    Sends,
    /// It sends the message, which is lost.
    Loses,
    /// It sends the message, which is duplicated.
    Duplicates,
    /// The node restarts, which erases the fact or the timer.
    Forgets,
    /// The node restarts, after which it has the fact.
    RestartsWith,
    /// The node crashes. The fact is one that it would have led to.
    Crashes,
}

impl TraceChain {
    /// Iterates over the steps of all passages, each with the index of its run.
    pub fn steps(&self) -> impl Iterator<Item = (usize, &ChainStep)> {
        self.passages.iter().flat_map(|it| it.steps.iter().map(move |step| (it.run, step)))
    }
}

/// Returns why only the first of two runs ends with the contested fact, if that can be traced.
pub(super) fn tell<'a>(clauses: &'a Clauses<'a>, runs: &'a [Run<'a>]) -> Option<TraceChain> {
    let mut chain = search::find(clauses, runs)?;
    grounds::add_views(clauses, &mut chain);
    Some(story::tell(clauses, &chain))
}

/// The links from a root to some fact, before they are put into words.
#[derive(Default)]
struct Chain<'a> {
    root: Option<Root<'a>>,
    links: Vec<Link<'a>>,
}

/// A difference between the schedules at which a chain starts, unless its first link says it all.
#[derive(Clone, Copy)]
enum Root<'a> {
    /// The event of the first moment comes before that of the second, which may be in either run.
    Race(Moment<'a>, Moment<'a>),
    /// This step receives several messages.
    Batch(Moment<'a>),
}

/// Something that a step does.
#[derive(Clone)]
struct Link<'a> {
    at: Moment<'a>,
    deed: Deed,
    fact: Fact,
    /// The rule that does it, if there is one.
    derivation: Option<Derivation<'a>>,
    /// The row in whose place the fact is written.
    replaced: Option<Fact>,
    /// What the other run does at this point, if the previous link does not show it.
    contrast: Option<String>,
}

impl<'a> Chain<'a> {
    fn from_root(root: Root<'a>) -> Self {
        Chain { root: Some(root), links: Vec::new() }
    }

    fn from_link(link: Link<'a>) -> Option<Self> {
        Chain::default().then(link)
    }

    /// Appends a link, or returns `None` if the record of its step does not bear it out. The search
    /// then tries another way, so it need not foresee each way in which a rule can match in vain.
    fn then(mut self, link: Link<'a>) -> Option<Self> {
        if !link.is_recorded() {
            return None;
        }
        self.links.push(link);
        Some(self)
    }
}

impl<'a> Link<'a> {
    /// Returns a link that no rule stands for.
    fn plain(at: Moment<'a>, deed: Deed, fact: &Fact) -> Self {
        Link { at, deed, fact: fact.clone(), derivation: None, replaced: None, contrast: None }
    }

    fn firing(
        clauses: &Clauses<'_>,
        at: Moment<'a>,
        derivation: Derivation<'a>,
        fact: &Fact,
    ) -> Self {
        let deed = match derivation.clause.action {
            _ if clauses.is_offer(derivation.clause) => Deed::Takes,
            Action::Derive => Deed::Derives,
            Action::Write => Deed::Writes,
            Action::Delete => Deed::Deletes,
            Action::Send => Deed::Sends,
        };
        Link { derivation: Some(derivation), ..Link::plain(at, deed, fact) }
    }

    /// Returns a link for each rule with one of these actions that yields a fact at a moment. Rules
    /// that only carry it on do not count.
    fn firings(
        clauses: &'a Clauses<'a>,
        at: Moment<'a>,
        fact: &Fact,
        actions: &[Action],
    ) -> Vec<Self> {
        let derivations = clauses.derivations(at.scope(), fact, actions);
        let producing = derivations.filter(|derivation| !derivation.clause.is_carrying());
        producing.map(|derivation| Link::firing(clauses, at, derivation, fact)).collect()
    }

    /// Returns the link that sends or offers an event of a moment.
    fn origin(clauses: &'a Clauses<'a>, event: &Fact, at: Moment<'a>) -> Option<Self> {
        match at.sender(event) {
            Some(sender) => {
                Link::firings(clauses, sender, event, &[Action::Send]).into_iter().next()
            }
            None => Some(Link::firing(clauses, at, clauses.offer_of(at.scope(), event)?, event)),
        }
    }

    /// Returns whether its step has the effect that it states. Faults come from the record anyway.
    fn is_recorded(&self) -> bool {
        let Link { at, fact, .. } = self;
        let holds = at.facts().contains(fact);
        let is_carried = at.step.after_writes.contains(fact);
        let is_cancelled = at.step.cancelled_timers.contains(fact);
        match self.deed {
            Deed::Takes => at.step.triggers.contains(fact),
            Deed::Derives => holds,
            Deed::Keeps => holds && is_carried,
            Deed::Writes => is_carried,
            Deed::Deletes => is_cancelled || (holds && !is_carried),
            Deed::Drops => holds && !is_carried,
            Deed::Sends => is_cancelled || at.step.outgoing().any(|sent| sent == fact),
            Deed::Loses | Deed::Duplicates => true,
            Deed::Forgets | Deed::RestartsWith | Deed::Crashes => true,
        }
    }

    fn clause(&self) -> Option<&'a Clause> {
        self.derivation.as_ref().map(|derivation| derivation.clause)
    }

    /// Returns the facts that match the positive atoms of its rule.
    fn premises(&self) -> Vec<&'a Fact> {
        let Some(Derivation { clause, bindings }) = &self.derivation else { return Vec::new() };
        let mut premises = Vec::new();
        for binding in bindings {
            let patterns = clause.positive_atoms().filter_map(|atom| atom.pattern(binding));
            premises.extend(patterns.filter_map(|it| first_match(self.at.facts(), &it)));
        }
        premises
    }
}
