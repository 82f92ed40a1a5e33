//! Adds to a chain what its links rest on, even if both runs have it.

use super::moment::Moment;
use super::{Chain, Deed, Link, Root};
use crate::trace::clauses::{Action, Clause, Clauses};
use crate::trace::facts::{Located, matching};
use dedalus::program::Fact;
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::{BTreeSet, VecDeque};

/// No more links than these are looked at.
const MAX_LINKS: usize = 200;

/// Inserts before each link the views through which the event of its step leads to it.
pub(super) fn add_views<'a>(clauses: &'a Clauses<'a>, chain: &mut Chain<'a>) {
    let mut links: Vec<Link<'a>> = Vec::new();
    for link in &chain.links {
        for view in views(clauses, link) {
            let is_same = |other: &Link<'_>| other.at == view.at && other.fact == view.fact;
            if !links.iter().chain(&chain.links).any(is_same) {
                links.push(view);
            }
        }
        links.push(link.clone());
    }
    chain.links = links;
}

/// Returns the links between the event of a step and another link, in the order of evaluation.
fn views<'a>(clauses: &'a Clauses<'a>, link: &Link<'a>) -> Vec<Link<'a>> {
    let Some(derivation) = &link.derivation else { return Vec::new() };
    let support = clauses.support(link.at.scope(), derivation);
    let Some(event) = support.triggers.first() else { return Vec::new() };
    if link.deed == Deed::Drops {
        return Vec::new();
    }

    let mut views = Vec::new();
    // One fact stands for all that a view has, which an aggregate may read by the thousand.
    for (fact, clause) in support.helpers.iter().unique_by(|(_, clause)| clause.span) {
        if support.chain.iter().any(|on_path| std::ptr::eq(*on_path, *clause)) {
            views.extend(origin(clauses, fact, link.at));
        }
    }
    // The views that enable an input are grounds, but no part of the path from it.
    if let Some(input) = views.iter().position(|view| view.fact == *event) {
        views.truncate(input + 1);
    }
    views.reverse();
    views
}

/// Returns up to `count` rules that decide something in the past of a chain and are not `quoted`.
/// The search is breadth-first, and starts at the racing events.
pub(super) fn nearest_rules<'a>(
    clauses: &'a Clauses<'a>,
    chain: &Chain<'a>,
    quoted: &BTreeSet<Span>,
    count: usize,
) -> Vec<Span> {
    let racing = match chain.root {
        Some(Root::Race(first, second)) => vec![second, first],
        Some(Root::Batch(batch)) => vec![batch],
        None => Vec::new(),
    };
    let mut queue = VecDeque::new();
    for at in racing {
        queue.extend(at.step.triggers.iter().filter_map(|event| Link::origin(clauses, event, at)));
    }
    let overtaking = queue.front().and_then(Link::clause);
    queue.extend(late_write(clauses, chain));
    queue.extend(chain.links.iter().cloned());

    let mut visited = BTreeSet::new();
    let mut found: Vec<(usize, Span)> = Vec::new();
    while let Some(link) = queue.pop_front()
        && found.len() < count
        && visited.len() < MAX_LINKS
    {
        let Some(clause) = link.clause() else { continue };
        let is_new = visited.insert((link.at.key(), clause.span, link.fact.clone()));
        if !is_new || link.deed == Deed::Drops || clauses.is_constant(clause.target) {
            continue;
        }

        // What lets an event overtake another is worth a quote, however simple it is.
        let is_overtaking = overtaking.is_some_and(|it| std::ptr::eq(it, clause));
        let decides = !only_relays(clauses, clause) || is_overtaking;
        let is_known = quoted.contains(&clause.span) || found.iter().any(|it| it.1 == clause.span);
        if decides && clause.is_quotable && !is_known {
            found.push((link.at.index(), clause.span));
        }

        let supports = supports(clauses, &link);
        if decides {
            queue.extend(supports);
        } else {
            supports.into_iter().rev().for_each(|it| queue.push_front(it));
        }
    }
    found.sort();
    found.into_iter().map(|(_, span)| span).collect()
}

/// Returns whether a rule only stores or forwards one fact, which a sentence about it says in full.
pub(super) fn only_relays(clauses: &Clauses<'_>, clause: &Clause) -> bool {
    let changing = clause.reads().filter(|&read| !clauses.is_constant(read));
    matches!(clause.action, Action::Write | Action::Send)
        && !clauses.is_offer(clause)
        && !clause.combines_matches
        && clause.body.iter().all(|literal| literal.is_positive() || literal.is_constant_test())
        && changing.count() <= 1
}

/// If the first link of a race comes later in the other run and is still accepted there, returns
/// the views that accept it.
fn late_write<'a>(clauses: &'a Clauses<'a>, chain: &Chain<'a>) -> Vec<Link<'a>> {
    let Some(Root::Race(first, _)) = chain.root else { return Vec::new() };
    let is_effect = |link: &&Link<'_>| link.at == first && link.deed != Deed::Derives;
    let Some((effect, late)) = chain.links.iter().find(is_effect).zip(first.twin()) else {
        return Vec::new();
    };
    let action = effect.clause().map(|clause| clause.action);
    let firings = Link::firings(clauses, late, &effect.fact, action.as_slice());
    firings.first().map(|link| views(clauses, link)).unwrap_or_default()
}

/// Returns the links behind the premises of another, and the latest deletion behind each atom that
/// it negates or aggregates.
fn supports<'a>(clauses: &'a Clauses<'a>, link: &Link<'a>) -> Vec<Link<'a>> {
    let Some(derivation) = &link.derivation else { return Vec::new() };
    let clause = derivation.clause;
    let premises = link.premises().into_iter().take(MAX_LINKS);
    let mut supports = Vec::from_iter(premises.filter_map(|it| origin(clauses, it, link.at)));

    for literal in &clause.body {
        let Some(mut pattern) = literal.pattern(&derivation.bindings[0]) else { continue };
        if !literal.is_positive() && clauses.is_generated(pattern.relation) {
            // A `forall` rests on the facts that satisfy it.
            for read in clauses.with_head(pattern.relation).flat_map(Clause::reads) {
                let any = clauses.wildcard(read, pattern.location());
                let facts = matching(link.at.facts(), &any).take(MAX_LINKS);
                supports.extend(facts.filter_map(|fact| origin(clauses, fact, link.at)));
            }
        } else if !literal.is_positive() || clause.combines_matches {
            if literal.is_positive() {
                pattern = clauses.wildcard(pattern.relation, pattern.location());
            }
            let deletion = link.at.earlier().rev().find_map(|at| {
                let row = matching(&at.step.before, &pattern).find(|it| at.step.removes(it))?;
                Link::firings(clauses, at, row, &[Action::Delete]).into_iter().next()
            });
            supports.extend(deletion);
        }
    }
    supports
}

/// Returns the link because of which a fact holds at a moment.
fn origin<'a>(clauses: &'a Clauses<'a>, fact: &Fact, at: Moment<'a>) -> Option<Link<'a>> {
    if at.step.triggers.contains(fact) {
        return Link::origin(clauses, fact, at);
    }
    if !at.step.before.contains(fact) {
        return Link::firings(clauses, at, fact, &[Action::Derive]).into_iter().next();
    }

    let writer = at.writer(fact)?;
    if writer.step.triggers.contains(fact) {
        return Link::origin(clauses, fact, writer);
    }
    Link::firings(clauses, writer, fact, &[Action::Write, Action::Derive]).into_iter().next()
}
