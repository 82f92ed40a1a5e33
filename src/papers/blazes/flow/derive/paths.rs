//! Follows data from the inputs of one component through its rules, to see whether it is stored and
//! which races it passes.
//!
//! This is a taint analysis of our own, closest to the white-box analysis of Bloom programs in
//! Blazes (<https://arxiv.org/abs/1309.3324>). It uses two terms of [`classifier::polarity`]: a
//! relation or rule *occurs* if it yields the same facts in every fair run, and a relation is *up*
//! if it also never loses a fact.
//!
//! A *route* starts at an input and goes from relation to relation, through positive or negated
//! literals. It remembers:
//!
//! - whether it passed a relation that inductive rules keep. Then the data is *written*.
//! - a race that it passed ([`super::races`]), if any, and whether the result of the race is kept.
//!
//! For example, a client sends `ask` and `ban` to a server, which persists both:
//!
//! ```text
//! granted(X) :- ask(X), notin ban(X);
//! granted(X)@next :- granted(X);
//! ```
//!
//! The route from `ask` to `granted` writes and has no race, which gives a path `CW`. The route
//! from `ban` writes, passes the race at `notin`, and keeps its result, which gives `CW` and
//! `OW[x]`.
//!
//! **Several races.** A later race replaces an earlier race of the same step. The later race needs
//! complete partitions, and they are complete only if everything before them is complete. But if
//! the result of the earlier race is kept, both races remain, as two routes. Only then does the
//! state itself depend on message order (`OW`). What is kept *before* a race is eventually the same
//! in every run, so there are two paths, `CW` and `OR`.
//!
//! **Rules that hide a race.** A rule that occurs derives the same facts in every run. So a route
//! through it forgets a race of the same step. An example is a count that is compared with `>=`.
//! The route does not forget a race whose result reached a stream, or a relation that is kept
//! forever. The rule occurs only under the assumption that such streams and relations are the same
//! in every run, so the rule cannot justify the assumption.
//!
//! # No race is missed
//!
//! Assume that no stream is sealed, and let o be a stream with the label `Async`. Then no route
//! with a race leads to o, or to a stream on which o depends. Consider the flags of
//! [`RaceAnalysis`] for the relations on which o depends. They were computed under assumptions. But
//! they are also a solution of the type system without assumptions, because each assumption follows
//! from the rules:
//!
//! 1. *Each stream occurs.* Suppose that a rule for the stream does not occur. It may have a
//!    literal that races, or it may read a relation that does not occur. Otherwise, all its
//!    literals that change are marked as races ([`RouteFinder::mark_changing_literals`]). In each
//!    case a route with a race leads to the stream, if any input reaches the rule. If no input
//!    reaches the rule, it depends on no message. Then its result depends only on the local time,
//!    so it occurs. Rules outside all components occur, because [`super::owners`] rejects all
//!    others.
//! 2. *Each relation that is kept forever inside a component is up and occurs.* All its rules
//!    occur. A rule that does not occur would add a race to its routes, and this race would not be
//!    forgotten before o. The same argument applies to streams that are read in the component that
//!    derives them.
//!
//! So the greatest solution, which [`classifier::polarity`] computes, has these flags, too. By the
//! lemma there, o occurs in all instances: its contents are the same in every fair run.
//! [`super::check_against_polarity`] compares each answer with this result.

use crate::flow::derive::owners::Ownership;
use crate::flow::derive::races::{RaceAnalysis, RaceScope, RelationRead};
use dedalus::program::{Program, RelationId, RuleId, RuleKind};
use std::collections::{BTreeMap, BTreeSet};

/// A literal that races, which Bloom would call a *point of order*.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RacePoint {
    /// The rule that contains the literal.
    pub rule: RuleId,
    /// The literal that races.
    pub literal: RelationRead,
    /// The partitions within which order matters.
    pub scope: RaceScope,
}

/// A race on a route: the last one, or an earlier one whose result was kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RaceMark {
    /// The literal that races, as an index into [`InputRoutes::points`].
    pub point: usize,
    /// Whether the result of the race is kept for a step or longer.
    pub is_stored: bool,
    /// Whether the result of the race reached a relation that is assumed to be the same in every
    /// run.
    reached_assumed_relation: bool,
}

/// A route from an input to a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct InputRoute {
    /// The input where the route starts.
    pub input: RelationId,
    /// Whether the data is written before the first race. Without a race: whether it is written at
    /// all.
    pub writes: bool,
    /// The race that the route remembers, if it passed any.
    pub race: Option<RaceMark>,
}

/// All routes through a component.
#[derive(Debug, Default)]
pub(super) struct InputRoutes {
    /// The literals that race.
    pub points: Vec<RacePoint>,
    /// For each relation that the component derives, the routes that lead to it.
    by_target: BTreeMap<RelationId, BTreeSet<InputRoute>>,
}

impl InputRoutes {
    /// Finds all routes from `inputs` through the rules of a component.
    pub(super) fn find(
        program: &Program,
        owners: &Ownership,
        races: &RaceAnalysis,
        rules: &[RuleId],
        inputs: &BTreeSet<RelationId>,
    ) -> Self {
        let mut finder = RouteFinder {
            program,
            owners,
            races,
            inputs,
            routes: InputRoutes::default(),
            point_by_literal: BTreeMap::new(),
        };
        for &rule in rules {
            for (literal, scope) in races.racing_literals(program, rule) {
                finder.add_point(RacePoint { rule, literal, scope });
            }
        }

        // Marking a rule adds races to the routes through it, which may explain later rules. So
        // mark one rule at a time.
        loop {
            finder.saturate(rules);
            match rules.iter().find(|&&rule| finder.is_unexplained(rule)) {
                Some(&rule) => finder.mark_changing_literals(rule),
                None => return finder.routes,
            }
        }
    }

    /// Returns the routes from an input to a relation that the component derives.
    pub(super) fn between(
        &self,
        input: RelationId,
        relation: RelationId,
    ) -> impl Iterator<Item = InputRoute> {
        self.ending_at(relation).filter(move |route| route.input == input)
    }

    fn ending_at(&self, relation: RelationId) -> impl Iterator<Item = InputRoute> {
        self.by_target.get(&relation).into_iter().flatten().copied()
    }
}

impl InputRoute {
    /// Notes that the data reaches a persisted relation, either before any race or after one.
    fn store(&mut self) {
        match &mut self.race {
            None => self.writes = true,
            Some(mark) => mark.is_stored = true,
        }
    }
}

struct RouteFinder<'a> {
    program: &'a Program,
    owners: &'a Ownership,
    races: &'a RaceAnalysis,
    inputs: &'a BTreeSet<RelationId>,
    routes: InputRoutes,
    /// Maps a rule and a position in its body to an index into [`InputRoutes::points`].
    point_by_literal: BTreeMap<(RuleId, usize), usize>,
}

impl RouteFinder<'_> {
    fn add_point(&mut self, point: RacePoint) {
        self.point_by_literal.insert((point.rule, point.literal.index), self.routes.points.len());
        self.routes.points.push(point);
    }

    /// Extends the routes through all rules until no new one appears.
    fn saturate(&mut self, rules: &[RuleId]) {
        loop {
            let mut changed = false;
            for &id in rules {
                let head = self.program.rules[id].head.relation;
                for route in self.routes_through(id) {
                    if self.routes.by_target.entry(head).or_default().insert(route) {
                        changed = true;
                    }
                }
            }
            if !changed {
                return;
            }
        }
    }

    /// Returns the routes to the relations in the body of a rule, extended to its head.
    fn routes_through(&self, id: RuleId) -> Vec<InputRoute> {
        let rule = &self.program.rules[id];
        let mut routes = Vec::new();
        for (index, relation) in rule.reads().enumerate() {
            for mut route in self.routes_to_literal(relation) {
                // See "Rules that hide a race" at the top of this file.
                if self.races.occurs(id) {
                    route.race = route.race.filter(|mark| mark.reached_assumed_relation);
                }

                // See "Several races": a new race replaces the old one, unless its result lasts.
                if let Some(&point) = self.point_by_literal.get(&(id, index)) {
                    if route.race.is_some_and(|old| old.is_stored || old.reached_assumed_relation) {
                        routes.push(route);
                    }
                    route.race =
                        Some(RaceMark { point, is_stored: false, reached_assumed_relation: false });
                }
                routes.push(route);
            }
        }

        // A relation that messages carry is persisted where they arrive, not here.
        let head = rule.head.relation;
        let is_persisted_here =
            self.owners.has_inductive_rule[head] && !self.owners.is_message[head];
        for route in &mut routes {
            if rule.kind == RuleKind::Inductive || is_persisted_here {
                route.store();
            }
            if self.races.is_assumed_deterministic[head]
                && let Some(mark) = &mut route.race
            {
                mark.reached_assumed_relation = true;
            }
        }
        routes
    }

    /// Returns the routes to a relation in a body. An input starts a new route.
    fn routes_to_literal(&self, relation: RelationId) -> Vec<InputRoute> {
        if self.inputs.contains(&relation) {
            let writes = self.owners.has_inductive_rule[relation];
            return vec![InputRoute { input: relation, writes, race: None }];
        }
        self.routes.ending_at(relation).collect()
    }

    /// Returns whether a rule does not occur, although no route through it has a race. For example,
    /// it may read something that depends on local time.
    fn is_unexplained(&self, id: RuleId) -> bool {
        if self.races.occurs(id) || self.owners.is_persistence_rule[id] {
            return false;
        }
        let changing = self.races.changing_literals(&self.program.rules[id]);
        let has_unmarked_literal = changing
            .iter()
            .any(|literal| !self.point_by_literal.contains_key(&(id, literal.index)));
        let routes = self.routes_through(id);
        let is_reached_by_input = !routes.is_empty();
        let has_race = routes.iter().any(|route| route.race.is_some());
        has_unmarked_literal && is_reached_by_input && !has_race
    }

    /// Conservatively treats all changing literals of an unexplained rule as races.
    fn mark_changing_literals(&mut self, rule: RuleId) {
        for literal in self.races.changing_literals(&self.program.rules[rule]) {
            self.add_point(RacePoint { rule, literal, scope: RaceScope::Momentary });
        }
    }
}
