//! Finds the paths through one component: which rules lead from an input to an output, and what
//! they do on the way.
//!
//! A *way* starts at an input and goes from relation to relation, through positive or negated
//! literals. It remembers:
//!
//! - whether it passed a relation that inductive rules keep. Then the data is *written*.
//! - a race that it passed ([`super::races`]), if any, and whether the result of the race is kept.
//!
//! **Several races.** A later race replaces an earlier race of the same step. The later race needs
//! complete partitions, and they are complete only if everything before them is complete. But if
//! the result of the earlier race is kept, both races remain, as two ways. Only then does the state
//! itself depend on message order (`OW`). What is kept *before* a race is eventually the same in
//! every run, so there are two paths, `CW` and `OR`.
//!
//! **Rules that hide a race.** A rule that occurs derives the same facts in every run. So a way
//! through it forgets a race of the same step. An example is a count that is compared with `>=`.
//! The way does not forget a race whose result reached a stream, or a relation that is kept
//! forever. The rule occurs only under the assumption that these are the same in every run, so it
//! cannot justify the assumption.
//!
//! # No race is missed
//!
//! Assume that no stream is sealed, and let o be a stream with the label `Async`. Then no way with
//! a race leads to o, or to a stream on which o depends. Consider the flags of [`Races`] for the
//! relations on which o depends. They were computed under assumptions. But they are also a solution
//! of the type system without assumptions, because each assumption follows from the rules:
//!
//! 1. *Each stream occurs.* Suppose that a rule for the stream does not occur. It may have a
//!    literal that races, or it may read a relation that does not occur. Otherwise, all its
//!    literals that change are marked as races ([`fallback`]). In each case a way with a race leads
//!    to the stream, if any input reaches the rule. If no input reaches the rule, it depends on no
//!    message. Then it is timed, so it occurs. Rules outside all components occur, because
//!    [`super::owners`] rejects all others.
//! 2. *Each relation that is kept forever inside a component is up and occurs.* All its rules
//!    occur. A rule that does not occur would add a race to its ways, and this race would not be
//!    forgotten before o. The same argument applies to streams that are read in the component that
//!    derives them.
//!
//! So the greatest solution, which [`analysis::polarity`] computes, has these flags, too. By the
//! lemma there, o occurs in all instances: its contents are the same in every fair run.
//! [`super::check_against_polarity`] compares each answer with this result.

use crate::flow::derive::owners::Owners;
use crate::flow::derive::races::{Literal, Race, Races};
use dedalus::program::{Program, RelationId, RuleId, RuleKind};
use std::collections::{BTreeMap, BTreeSet};

/// A literal that races.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Point {
    /// The rule that contains the literal.
    pub rule: RuleId,
    /// The literal that races.
    pub literal: Literal,
    /// The kind of race.
    pub race: Race,
}

/// A race on a way: the last one, or an earlier one whose result was kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    /// The literal that races, as an index into [`Ways::points`].
    pub point: usize,
    /// Whether the result of the race is kept for a step or longer.
    pub stored: bool,
    /// Whether the result of the race reached a relation that is assumed to be the same in every
    /// run.
    assumed: bool,
}

/// A way from an input to a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Way {
    /// The input where the way starts.
    pub input: RelationId,
    /// Whether the data is written before the first race. Without a race: whether it is written at
    /// all.
    pub writes: bool,
    /// The race that the way remembers, if it passed any.
    pub mark: Option<Mark>,
}

/// All ways through a component.
#[derive(Debug, Default)]
pub struct Ways {
    /// The literals that race.
    pub points: Vec<Point>,
    /// For each relation that the component derives, the ways that lead to it.
    pub to: BTreeMap<RelationId, BTreeSet<Way>>,
}

/// The rules of one component, and what is known about them.
#[derive(Debug)]
pub struct Inside<'a> {
    /// The program.
    pub program: &'a Program,
    /// The components that derive and read each relation.
    pub owners: &'a Owners,
    /// The races of the program.
    pub races: &'a Races,
    /// The rules of the component.
    pub rules: Vec<RuleId>,
    /// The relations that are inputs of the component.
    pub inputs: BTreeSet<RelationId>,
    /// For each relation, whether an inductive rule keeps it.
    pub kept: Vec<bool>,
    /// For each relation, whether it is assumed to be the same in every run ([`super::races`]).
    pub assumed: Vec<bool>,
}

impl Inside<'_> {
    /// Finds all ways through the component.
    pub fn ways(&self) -> Ways {
        let mut ways = Ways::default();
        let mut at: BTreeMap<(RuleId, usize), usize> = BTreeMap::new();
        for &rule in &self.rules {
            for (literal, race) in self.races.racing(self.program, rule) {
                at.insert((rule, literal.index), ways.points.len());
                ways.points.push(Point { rule, literal, race });
            }
        }
        loop {
            self.lead(&mut ways, &at);
            let Some(rule) =
                self.rules.iter().copied().find(|&rule| self.is_unexplained(&ways, &at, rule))
            else {
                return ways;
            };
            fallback(self, rule, &mut ways, &mut at);
        }
    }

    /// Extends the ways through all rules until no new way appears.
    fn lead(&self, ways: &mut Ways, at: &BTreeMap<(RuleId, usize), usize>) {
        loop {
            let mut changed = false;
            for &id in &self.rules {
                let head = self.program.rules[id.0 as usize].head.relation;
                let behind = self.behind(ways, at, id);
                let there = ways.to.entry(head).or_default();
                let before = there.len();
                there.extend(behind);
                changed |= there.len() != before;
            }
            if !changed {
                return;
            }
        }
    }

    /// Returns the ways to the relations of the body, extended through this rule.
    fn behind(
        &self,
        ways: &Ways,
        at: &BTreeMap<(RuleId, usize), usize>,
        id: RuleId,
    ) -> BTreeSet<Way> {
        let rule = &self.program.rules[id.0 as usize];
        let head = rule.head.relation.0 as usize;
        // A relation that messages carry is kept where they arrive, not here.
        let kept = rule.kind == RuleKind::Inductive || (self.kept[head] && !self.owners.sent[head]);
        let mut behind = BTreeSet::new();
        for (index, relation) in rule.reads().enumerate() {
            for way in self.before(ways, relation) {
                let old = way.mark.filter(|mark| mark.assumed || !self.races.occurs(id));
                let (new, old) = match at.get(&(id, index)) {
                    Some(&point) => {
                        let new = Mark { point, stored: false, assumed: false };
                        (Some(new), old.filter(|mark| mark.stored || mark.assumed))
                    }
                    None => (old, None),
                };
                for mark in [Some(new), old.map(Some)].into_iter().flatten() {
                    let mark = mark.map(|mark| Mark {
                        stored: mark.stored || kept,
                        assumed: mark.assumed || self.assumed[head],
                        ..mark
                    });
                    let writes = way.writes || (mark.is_none() && kept);
                    behind.insert(Way { writes, mark, ..way });
                }
            }
        }
        behind
    }

    /// Returns the ways to a relation in a body. An input starts a new way.
    fn before(&self, ways: &Ways, relation: RelationId) -> Vec<Way> {
        if self.inputs.contains(&relation) {
            return vec![Way {
                input: relation,
                writes: self.kept[relation.0 as usize],
                mark: None,
            }];
        }
        ways.to.get(&relation).into_iter().flatten().copied().collect()
    }

    /// Returns whether a rule does not occur, although no way through it has a race.
    fn is_unexplained(
        &self,
        ways: &Ways,
        at: &BTreeMap<(RuleId, usize), usize>,
        id: RuleId,
    ) -> bool {
        if self.races.occurs(id) || self.owners.persists[id.0 as usize] {
            return false;
        }
        let changing = self.races.changing(&self.program.rules[id.0 as usize]);
        let behind = self.behind(ways, at, id);
        let open = changing.iter().any(|literal| !at.contains_key(&(id, literal.index)));
        open && !behind.is_empty() && behind.iter().all(|way| way.mark.is_none())
    }
}

/// Marks all literals of a rule that change as races. This is needed if nothing else explains why
/// the rule does not occur. For example, it may read something that depends on local time.
fn fallback(
    inside: &Inside<'_>,
    rule: RuleId,
    ways: &mut Ways,
    at: &mut BTreeMap<(RuleId, usize), usize>,
) {
    for literal in inside.races.changing(&inside.program.rules[rule.0 as usize]) {
        let point = Point { rule, literal, race: Race::Momentary };
        at.insert((rule, literal.index), ways.points.len());
        ways.points.push(point);
    }
}
