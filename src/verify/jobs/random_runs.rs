//! Takes random runs ([`explorer::simulation`]), because one of them may violate a property, or two
//! may have different outcomes.
//!
//! A large search may never end, although one or two runs are enough to refute a goal. For example,
//! any of forty writes to a register may arrive last. So random runs get a share of the work beside
//! each search that is not tiny, and more if a limit has cut it. They prove `diffluent` and
//! `violated` like any other runs. If they show nothing, the answer does not use them.

use crate::knowledge::{Divergence, Evidence, Status};
use crate::plan::{Job, Kind, Method, Report, Request, Resources, Until};
use crate::problem::{Goals, Inputs};
use crate::simplify::choice::compared;
use crate::simplify::relevant::relevant;
use crate::task::{LARGE, Programs};
use dedalus::program::{LocatedFact, Program, PropertyKind};
use explorer::simulation::{Outcome, Sampler, supports};
use std::collections::{BTreeMap, BTreeSet};

pub const RANDOM_RUNS: Kind = Kind {
    name: "random runs",
    method: Method::Testing,
    supports,
    create: |programs| Box::new(RandomRuns { programs, sampler: None, allowance: 0 }),
};

struct RandomRuns<'d> {
    programs: &'d Programs,
    /// The goals that were open when the runs began, and the runs for them.
    sampler: Option<(Goals, Sampler<'d>)>,
    /// All the work that the runs have been given.
    allowance: usize,
}

/// Returns the goals that the runs should refute now. A search that is not large lists all
/// contested facts by itself.
fn wanted(request: &Request<'_, '_>) -> Goals {
    let Request { problem, clock, .. } = request;
    let is_small = !clock.has_ended && clock.work < LARGE / 4 && problem.inputs != Inputs::Any;
    let open = request.open_goals();
    Goals { outcome: open.outcome && !is_small, ..open }
}

impl Job<'_> for RandomRuns<'_> {
    fn is_ready(&mut self, request: &Request<'_, '_>) -> bool {
        wanted(request).count() > 0 && request.problem.has_instance()
    }

    fn advance(&mut self, request: &Request<'_, '_>, _: &mut Resources<'_>) -> Report {
        let program = &*request.problem.program;
        let wanted = wanted(request);
        let (goals, sampler) = self.sampler.get_or_insert_with(|| {
            let goals = request.open_goals();
            let narrowed = goals.program(program);
            let sampled =
                self.programs.alloc(relevant(&narrowed).unwrap_or_else(|| compared(&narrowed)));
            (goals, Sampler::new(sampled, request.budget))
        });
        let start = sampler.work();
        self.allowance += request.work;
        sampler.seeks =
            goals.properties.iter().map(|index| wanted.properties.contains(index)).collect();
        sampler.compares = wanted.outcome;
        let mut properties = vec![Status::Open; goals.properties.len()];
        while sampler.compares || sampler.seeks.contains(&true) {
            let found = sampler.sample(self.allowance);
            let is_violation = |(index, _): &(usize, _)| {
                program.properties[goals.properties[*index]].kind != PropertyKind::Reachable
            };
            let ends = found.is_empty()
                || request.plan.until <= Until::Violated && found.iter().any(is_violation);
            for (index, schedule) in found {
                properties[index] = Status::Fails(schedule);
            }
            if ends {
                break;
            }
        }
        let outcomes = if wanted.outcome { compare(program, sampler) } else { Evidence::default() };
        Report::new(
            Evidence { properties, ..outcomes }.widen(goals, program),
            sampler.work() - start,
        )
    }
}

/// Returns what the outcomes of the runs show about confluence (semantics §3 and §5).
///
/// Runs are compared if they have the same inputs and choices, and if one of them has no faults.
/// Whatever differs from that run differs from another run without faults, or is the outcome of
/// none. With `choice`, a run with faults may have the outcome of any run without, which only a
/// search can rule out. So it is not compared.
fn compare(program: &Program, sampler: &mut Sampler<'_>) -> Evidence {
    let outcomes = sampler.outcomes();
    let mut groups: BTreeMap<_, Vec<(usize, &Outcome)>> = BTreeMap::new();
    for (index, outcome) in
        outcomes.iter().enumerate().filter(|(_, one)| !one.has_faults || program.choices.is_empty())
    {
        let is_chosen = |fact: &&LocatedFact| program.choices.contains(&fact.fact.relation);
        let choices: Vec<&LocatedFact> = outcome.model.iter().filter(is_chosen).collect();
        groups.entry((&outcome.inputs, choices)).or_default().push((index, outcome));
    }
    // If a column merges, a fact also holds in a model with a greater value.
    let lacks = |outcome: &Outcome, fact: &LocatedFact| {
        let is_above = |other: &LocatedFact| {
            other.node == fact.node && program.is_implied_output(&fact.fact, &other.fact)
        };
        let merges = program.relation(fact.fact.relation).outcome_lattice().is_some();
        !(outcome.crashed.contains(&fact.node)
            || outcome.model.contains(fact)
            || merges && outcome.model.iter().any(is_above))
    };
    let mut pairs = Vec::new();
    for group in groups
        .values_mut()
        .filter(|group| group.len() > 1 && group.iter().any(|(_, one)| !one.has_faults))
    {
        group.sort_by_key(|(_, outcome)| outcome.complexity());
        let mut seen = BTreeSet::new();
        for holds in group.iter() {
            for fact in holds.1.model.iter().filter(|&fact| seen.insert(fact)) {
                pairs.extend(
                    group
                        .iter()
                        .find(|(_, other)| lacks(other, fact))
                        .map(|lacks| (fact, [*holds, *lacks])),
                );
            }
        }
    }
    let best = pairs
        .iter()
        .min_by_key(|(_, [holds, lacks])| holds.1.complexity().max(lacks.1.complexity()));
    let Some(&(fact, runs)) = best else { return Evidence::default() };
    let contested: BTreeSet<&LocatedFact> = pairs.iter().map(|&(fact, _)| fact).collect();
    let is_listed = |one: &&Outcome| {
        one.crashed.is_empty() && program.choices.is_empty() && !program.compares_inputs()
    };
    let models: BTreeSet<_> =
        outcomes.iter().filter(is_listed).map(|outcome| outcome.model.clone()).collect();
    let found = Evidence {
        contested: contested.into_iter().cloned().collect(),
        models_found: models.len(),
        models: models.into_iter().collect(),
        ..Evidence::default()
    };
    let fact = fact.clone();
    let runs = runs.map(|(index, _)| index);
    let [holds, lacks] = runs.map(|index| sampler.short_schedule(index));
    Evidence { outcome: Status::Fails(Divergence { fact, holds, lacks }), ..found }
}
