//! Puts a chain into words: one sentence for each step, followed by the rules that decide something
//! in it.

use super::grounds::{nearest_rules, only_relays};
use super::moment::Moment;
use super::{Chain, ChainPassage, ChainStep, Deed, Link, Root, TraceChain};
use crate::trace::RuleQuote;
use crate::trace::clauses::Clauses;
use crate::trace::facts::Located;
use dedalus::program::Fact;
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeSet;

/// Grounds are added until this many rules are quoted.
const MAX_RULES: usize = 8;

/// Grounds are left out if a chain would have more lines than this. With the verdict and the
/// decision above it, it then fills a screen of 25.
const MAX_LINES: usize = 21;

/// The number of characters that are assumed to fit in a line.
const LINE_LENGTH: usize = 108;

pub(super) fn tell<'a>(clauses: &'a Clauses<'a>, chain: &Chain<'a>) -> TraceChain {
    let mut teller = Teller { clauses, quoted: BTreeSet::new(), has_contrast: false };
    let mut passages = Vec::from_iter(chain.root.and_then(|root| teller.opening(root)));

    let links = Vec::from_iter(chain.links.iter().filter(|link| is_written(clauses, link)));
    let mut previous: &[&Link<'a>] = &[];
    let mut groups = links.chunk_by(|left, right| left.at == right.at).peekable();
    while let Some(group) = groups.next() {
        let at = group[0].at;
        if passages.last().is_none_or(|passage| passage.run != at.side) {
            passages.push(transition(clauses, previous.first().map(|link| link.at), at));
        }
        let step = teller.step(group, previous, groups.peek().is_none());
        passages.last_mut().expect("a passage has been started").steps.push(step);
        previous = group;
    }

    let mut free_lines =
        MAX_LINES.saturating_sub(1 + passages.iter().map(line_count).sum::<usize>());
    let count = MAX_RULES.saturating_sub(teller.quoted.len()).min(free_lines);
    let mut grounds = Vec::new();
    for span in nearest_rules(clauses, chain, &teller.quoted, count) {
        let rule = clauses.quote(span);
        if let Some(left) = free_lines.checked_sub(lines_of(&rule.text)) {
            free_lines = left;
            grounds.push(rule);
        }
    }
    TraceChain { passages, grounds }
}

fn is_written(clauses: &Clauses<'_>, link: &Link<'_>) -> bool {
    !clauses.is_generated(link.fact.relation)
}

fn lines_of(text: &str) -> usize {
    text.len().div_ceil(LINE_LENGTH)
}

fn line_count(passage: &ChainPassage) -> usize {
    let mut texts = vec![&passage.heading];
    for ChainStep { text, rules, contrast, .. } in &passage.steps {
        texts.extend([text].into_iter().chain(rules.iter().map(|it| &it.text)).chain(contrast));
    }
    texts.into_iter().map(|text| lines_of(text)).sum()
}

/// Starts a passage at a moment. The `previous` step of the chain is in the other run.
fn transition(clauses: &Clauses<'_>, previous: Option<Moment<'_>>, at: Moment<'_>) -> ChainPassage {
    let late = previous.and_then(Moment::exact_twin).filter(|&late| at.is_overtaken_by(late));
    let heading = match (previous, late) {
        (_, Some(late)) => {
            format!("In {}, {} comes too late", at.name(), clauses.show_facts(&late.step.triggers))
        }
        (Some(_), None) => format!("In {}, by contrast", at.name()),
        (None, None) => format!("In {}", at.name()),
    };
    let order = late.map(|late| [at.index(), late.index()]);
    ChainPassage { run: at.side, heading, order, steps: Vec::new() }
}

struct Teller<'a> {
    clauses: &'a Clauses<'a>,
    quoted: BTreeSet<Span>,
    /// Whether the chain has said what the other run does. Each later link would only repeat that.
    has_contrast: bool,
}

impl<'a> Teller<'a> {
    /// Starts a passage that states a root, unless that is the decision itself, or an order that
    /// the other run does not reverse.
    fn opening(&self, root: Root<'a>) -> Option<ChainPassage> {
        let clauses = self.clauses;
        let events = |at: Moment<'_>| clauses.show_facts(&at.step.triggers);
        let (at, what, order) = match root {
            Root::Batch(at) => (at, format!("receives {} in one step", events(at)), None),
            Root::Race(first, second) => {
                let second =
                    if second.side == first.side { second } else { second.exact_twin()? };
                let is_decision = |it: Moment<'_>| it.index() == it.fork;
                let is_stated = is_decision(first) && second.exact_twin().is_some_and(is_decision);
                if is_stated || !first.is_overtaken_by(second) {
                    return None;
                }
                let what = format!("handles {} before {}", events(first), events(second));
                (first, what, Some([first.index(), second.index()]))
            }
        };

        let node = clauses.program.show_value(at.step.node);
        let heading = format!("In {}, {node} {what}", at.name());
        Some(ChainPassage { run: at.side, heading, order, steps: Vec::new() })
    }

    /// Describes the links of one step, which follow the `previous` ones.
    fn step(&mut self, links: &[&Link<'a>], previous: &[&Link<'a>], is_last: bool) -> ChainStep {
        let clauses = self.clauses;
        let at = links[0].at;
        let (last, others) = links.split_last().expect("a step has a link");
        // A view of a single fact is only another name for it.
        let is_alias = |link: &Link<'_>| {
            link.deed == Deed::Derives
                && link.clause().is_some_and(|it| it.body.len() == 1 && !it.combines_matches)
        };
        let told = Vec::from_iter(others.iter().filter(|link| !is_alias(link)).chain([last]));

        let is_named =
            |event: &Fact| told.iter().copied().chain(previous).any(|it| it.fact == *event);
        // An event that merely arrives in the same step would be mistaken for a cause.
        let is_caused = links.iter().any(|link| link.follows_from_event(clauses));
        let node = clauses.program.show_value(at.step.node);
        let deeds = predicates(clauses, &told);
        let text = if !is_caused || at.step.triggers.iter().all(is_named) {
            format!("{node} {deeds}")
        } else {
            format!("On {}, {node} {deeds}", clauses.show_facts(&at.step.triggers))
        };

        let mut contrast = None;
        if !self.has_contrast {
            contrast = links.iter().find_map(|link| link.contrast.clone());
            self.has_contrast = contrast.is_some();
        }
        ChainStep {
            step: at.index(),
            label: String::new(),
            text,
            deeds: told.iter().map(|link| (link.deed, link.fact.clone())).collect(),
            rules: links.iter().filter_map(|link| self.quote(link, is_last)).collect(),
            contrast,
        }
    }

    /// Quotes the rule of a link, unless the sentence says as much, or it has been quoted.
    fn quote(&mut self, link: &Link<'a>, is_last: bool) -> Option<RuleQuote> {
        let clause = link.clause()?;
        let is_plain = matches!(link.deed, Deed::Writes | Deed::Sends) && link.replaced.is_none();
        let is_obvious = is_plain && only_relays(self.clauses, clause) && !is_last;
        (!is_obvious && self.quoted.insert(clause.span)).then(|| self.clauses.quote(clause.span))
    }
}

impl Link<'_> {
    /// Returns whether its rule reads an event of its step, possibly through views. A link in
    /// which no rule fires, such as a fault, is told by its event.
    fn follows_from_event(&self, clauses: &Clauses<'_>) -> bool {
        let Some(derivation) = &self.derivation else { return true };
        self.deed == Deed::Drops
            || !clauses.support(self.at.scope(), derivation).triggers.is_empty()
    }

    /// Returns whether its node has handled the fact by the end of its step, or else has sent it to
    /// another node.
    fn has_happened(&self) -> bool {
        let mut steps = self.at.earlier().chain([self.at]).map(|it| it.step);
        if self.fact.location() == self.at.step.node {
            steps.any(|step| step.triggers.contains(&self.fact))
        } else {
            steps.any(|step| step.outgoing().contains(&self.fact))
        }
    }

    /// Returns a predicate such as `sends ask(1) to b`.
    pub(super) fn describe(&self, clauses: &Clauses<'_>) -> String {
        let fact = clauses.show_fact(&self.fact);
        let is_timer = clauses.program.is_timer(self.fact.relation);
        let is_local = self.fact.location() == self.at.step.node;
        let was_stored = self.at.step.before.contains(&self.fact);
        let again = if self.deed == Deed::Crashes && self.has_happened() { " again" } else { "" };

        match (self.deed, &self.replaced) {
            (Deed::Writes | Deed::Derives, Some(old)) => {
                clauses.describe_replacement(old, &self.fact)
            }
            (Deed::Takes, _) => format!("takes {fact}"),
            (Deed::Derives, None) => format!("derives {fact}"),
            (Deed::Keeps, _) => format!("keeps {fact}"),
            (Deed::Writes, None) => format!("writes {fact}"),
            (Deed::Deletes, _) if is_timer => format!("cancels the timer {fact}"),
            (Deed::Deletes, _) => format!("deletes {fact}"),
            (Deed::Drops, _) if was_stored => format!("stops keeping {fact}"),
            (Deed::Drops, _) => format!("does not keep {fact}"),
            (Deed::Sends, _) => clauses.describe_send(&self.fact),
            (Deed::Loses, _) => clauses.describe_loss(self.at.step, &self.fact),
            (Deed::Duplicates, _) => {
                format!("{}, and it is duplicated", clauses.describe_send(&self.fact))
            }
            (Deed::Forgets, _) if is_timer => format!("restarts and loses the timer {fact}"),
            (Deed::Forgets, _) => format!("restarts and loses {fact}"),
            (Deed::RestartsWith, _) if clauses.is_recovery(&self.fact) => "restarts".to_string(),
            (Deed::RestartsWith, _) => format!("restarts with {fact}"),
            (Deed::Crashes, _) if is_local => format!("crashes before it can handle {fact}{again}"),
            (Deed::Crashes, _) => format!("crashes before it can send {fact}{again}"),
        }
    }
}

/// Returns `derives a and b, and sends c to d`.
fn predicates(clauses: &Clauses<'_>, links: &[&&Link<'_>]) -> String {
    let is_view = |link: &Link<'_>| link.deed == Deed::Derives && link.replaced.is_none();
    let mut predicates = Vec::new();
    for alike in links.chunk_by(|left, right| is_view(left) && is_view(right)) {
        let further = alike[1..].iter().map(|link| clauses.show_fact(&link.fact));
        predicates.push(listing([alike[0].describe(clauses)].into_iter().chain(further).collect()));
    }
    listing(predicates)
}

/// Returns `a`, `a and b`, or `a, b, and c`.
fn listing(parts: Vec<String>) -> String {
    match parts.split_last() {
        Some((last, [only])) if !only.contains(" and ") => format!("{only} and {last}"),
        Some((last, others @ [_, ..])) => format!("{}, and {last}", others.iter().join(", ")),
        _ => parts.concat(),
    }
}
