//! Takes random runs ([`engine::sample`]), because one of them may violate a property, or two may
//! have different outcomes.
//!
//! A large search may never end, although one or two runs are enough to refute a goal. For example, any of forty writes
//! to a register may arrive last. So random runs get a share of the work beside each search that is not tiny, and more
//! if a limit has cut it. They prove `diffluent` and `violated` like any other runs. If they show nothing, the answer does
//! not use them.

use super::{LARGE, Method, Request, Technique, Turn};
use crate::knowledge::{Divergence, Knowledge, Status};
use crate::plan::Until;
use crate::problem::Goals;
use crate::simplify::choice::compared;
use crate::simplify::relevant::relevant;
use dedalus::program::{LocatedFact, Program, PropertyKind};
use engine::sample::{Outcome, Sampler, supports};
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

/// The method.
pub const METHOD: Technique = Technique {
    name: "sampling",
    supports,
    covers_all_instances: false,
    create: |program| Box::new(Sampling { program, sampler: None }),
};

/// The runs get one unit of work for this much effort of the search. Up to [`LARGE`], they get twice as much, because
/// most violations that runs find at all are found at once.
const SHARE: usize = 8;

/// The work after a search that has left goals open, in addition to the share.
pub const LAST_WORK: usize = 1 << 18;

struct Sampling<'d> {
    /// The part of the program that the runs take.
    program: &'d OnceCell<Program>,
    /// The goals that were open at the first turn, and the runs for them.
    sampler: Option<(Goals, Sampler<'d>)>,
}

/// Returns the work that the runs should have done by the end of a turn.
fn allowance(request: &Request<'_>) -> usize {
    let share = (request.effort + request.effort.min(LARGE)) / SHARE;
    match request.turn {
        Turn::First => 0,
        // Runs cannot end a search for all models, so they matter only after a limit. A few beside it serve an interrupt.
        Turn::Beside(transitions) if request.plan.search.every_model() => {
            usize::from(transitions >= LARGE) * LARGE / 16
        }
        Turn::Beside(_) => share,
        Turn::Last(_) => share + LAST_WORK,
    }
}

/// Returns the goals that the runs should refute now. A search that is not large lists all contested facts by itself.
fn wanted(request: &Request<'_>) -> Goals {
    let is_small = matches!(request.turn, Turn::Beside(transitions) if transitions < LARGE / 4);
    let open = request.open_goals();
    Goals { outcome: open.outcome && !is_small, ..open }
}

impl Method for Sampling<'_> {
    fn is_due(&self, request: &Request<'_>) -> bool {
        let done = self.sampler.as_ref().map_or(0, |(_, sampler)| sampler.work());
        done < allowance(request) && wanted(request).count() > 0
    }

    fn advance(&mut self, request: &Request<'_>) -> Knowledge {
        let (program, wanted) = (&*request.problem.program, wanted(request));
        let (goals, sampler) = self.sampler.get_or_insert_with(|| {
            let goals = request.open_goals();
            let narrowed = goals.program(program);
            let sampled = self.program.get_or_init(|| relevant(&narrowed).unwrap_or_else(|| compared(&narrowed)));
            (goals, Sampler::new(sampled, request.budget))
        });
        sampler.seeks = goals.properties.iter().map(|index| wanted.properties.contains(index)).collect();
        sampler.compares = wanted.outcome;
        let mut properties = vec![Status::Open; goals.properties.len()];
        while sampler.compares || sampler.seeks.contains(&true) {
            let found = sampler.sample(allowance(request));
            let is_violation =
                |(index, _): &(usize, _)| program.properties[goals.properties[*index]].kind != PropertyKind::Reachable;
            let ends = found.is_empty() || request.plan.until <= Until::Violated && found.iter().any(is_violation);
            found.into_iter().for_each(|(index, schedule)| properties[index] = Status::Fails(schedule));
            if ends {
                break;
            }
        }
        let outcomes = if wanted.outcome { compare(program, sampler) } else { Knowledge::default() };
        goals.widen(program, Knowledge { properties, ..outcomes })
    }
}

/// Returns what the outcomes of the runs show about confluence (semantics §3 and §5).
///
/// Runs are compared if they have the same inputs and choices, and if one of them has no faults. Whatever differs from
/// that run differs from another run without faults, or is the outcome of none. With `choice`, a run with faults may have
/// the outcome of any run without, which only a search can rule out. So it is not compared.
fn compare(program: &Program, sampler: &mut Sampler<'_>) -> Knowledge {
    let outcomes = sampler.outcomes();
    let mut groups: BTreeMap<_, Vec<(usize, &Outcome)>> = BTreeMap::new();
    for (index, outcome) in outcomes.iter().enumerate().filter(|(_, one)| !one.has_faults || program.choices.is_empty())
    {
        let is_chosen = |fact: &&LocatedFact| program.choices.contains(&fact.fact.relation);
        let choices: Vec<&LocatedFact> = outcome.model.iter().filter(is_chosen).collect();
        groups.entry((&outcome.inputs, choices)).or_default().push((index, outcome));
    }
    // If a column merges, a fact also holds in a model with a greater value.
    let lacks = |outcome: &Outcome, fact: &LocatedFact| {
        let is_above = |other: &LocatedFact| other.node == fact.node && program.is_below(&fact.fact, &other.fact);
        let merges = program.relation(fact.fact.relation).lattice.is_some();
        !(outcome.crashed.contains(&fact.node)
            || outcome.model.contains(fact)
            || merges && outcome.model.iter().any(is_above))
    };
    let mut pairs = Vec::new();
    for group in groups.values_mut().filter(|group| group.len() > 1 && group.iter().any(|(_, one)| !one.has_faults)) {
        group.sort_by_key(|(_, outcome)| outcome.complexity());
        let mut seen = BTreeSet::new();
        for holds in group.iter() {
            for fact in holds.1.model.iter().filter(|&fact| seen.insert(fact)) {
                pairs.extend(group.iter().find(|(_, other)| lacks(other, fact)).map(|lacks| (fact, [*holds, *lacks])));
            }
        }
    }
    let best = pairs.iter().min_by_key(|(_, [holds, lacks])| holds.1.complexity().max(lacks.1.complexity()));
    let Some(&(fact, runs)) = best else { return Knowledge::default() };
    let contested: BTreeSet<&LocatedFact> = pairs.iter().map(|&(fact, _)| fact).collect();
    let is_listed = |one: &&Outcome| one.crashed.is_empty() && program.choices.is_empty() && !program.compares_inputs();
    let models: BTreeSet<_> = outcomes.iter().filter(is_listed).map(|outcome| outcome.model.clone()).collect();
    let found = Knowledge {
        contested: contested.into_iter().cloned().collect(),
        models_found: models.len(),
        models: models.into_iter().collect(),
        ..Knowledge::default()
    };
    let (fact, runs) = (fact.clone(), runs.map(|(index, _)| index));
    let [holds, lacks] = runs.map(|index| sampler.short_schedule(index));
    Knowledge { outcome: Status::Fails(Divergence { fact, holds, lacks }), ..found }
}
