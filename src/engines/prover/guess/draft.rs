//! Drafts an invariant for the goals at rest from simulation alone, before the solver is asked.
//!
//! 1. [`hunt`] samples the reachable states of many small instances.
//! 2. It [damages](damage) one of them, and [`runs`] the result. That state is *harmful* if it
//!    satisfies all lemmas so far, but a step violates one, or a fair run ends without its goals.
//! 3. Each harmful state is [generalized](super::generalize) to some cheap cubes. The one that
//!    excludes the most harmful states for its cost becomes a lemma.
//! 4. The lemmas that no harmful state needs are pruned, and the hunt goes on until it finds none.
//!
//! This resembles ICE learning (Garg et al., *ICE: A Robust Framework for Learning Invariants*, CAV
//! 2014, <https://doi.org/10.1007/978-3-319-08867-9_5>), with a simulator as the teacher. It gives
//! a thousand small counterexamples in the time that the solver takes for ten large ones, so each
//! lemma is chosen for many at once.
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "these modules run single instances"
)]

mod damage;
mod hunt;
mod runs;
mod worlds;

use super::generalize::{Generalizer, MAX_VISITS, Separator, Shapes, VISITS_PER_WORK};
use super::{BadState, CubeRequest, StateIndex, StateScope, Vocabulary};
use crate::context::Context;
use crate::cubes::{self, Aspect, Cube, CubeMatcher, NumericFacts, RelationAspect};
use crate::meter::Meter;
use crate::rations;
use damage::moves;
use hunt::{Harmful, Hunter};
use itertools::Itertools as _;

/// A hunt ends after this many damaged states, or once this many of them are harmful.
const MAX_TRIES: usize = 20_000;
const FIRST_HARMFUL: usize = 400;
const FURTHER_HARMFUL: usize = 150;

/// The number of damaged states that show where facts come from, and the cost of saying so.
const SPOILED_STATES: usize = 1000;
const MAX_SOURCE_COST: usize = 9;

/// The costs that cubes may have, in turn, each with the number of states for which a round may
/// look for such a cube in vain. Cheap lemmas exclude most of the states that need expensive ones.
const COST_LIMITS: [(usize, usize); 4] = [(8, 1000), (12, 30), (18, 8), (30, 4)];

/// A cube is a candidate if it costs less than this much more than the cheapest.
const SLACK: usize = 6;

/// Below this cost, the search is cheap enough to look for those beyond its limit too.
const MAX_WIDENED_COST: usize = 16;

/// A state is given up after reachable states have refuted this many of its best candidates.
const MAX_REFUTATIONS: usize = 12;

/// The number of harmful states on which candidates are compared.
const MAX_COMPARED: usize = 600;

/// It gives up after this many rounds in which some state had no cube at any cost.
const MAX_STUCK_ROUNDS: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Standing {
    /// A routine invariant, which is taken for granted.
    Routine,
    /// A lemma or a key of the program.
    Stated,
    /// It says where a fact comes from, and is never pruned.
    Source,
    Learned,
    Pruned,
}

struct Lemma {
    matcher: CubeMatcher,
    cost: usize,
    standing: Standing,
}

struct Lemmas {
    list: Vec<Lemma>,
}

impl Lemmas {
    /// Returns the index of a lemma that some facts violate. Its matcher then has the match.
    fn violated_by(&mut self, facts: &NumericFacts) -> Option<usize> {
        self.list
            .iter_mut()
            .position(|it| it.standing != Standing::Pruned && it.matcher.matches(facts))
    }
}

struct Drafter<'d, 'p> {
    hunter: Hunter<'p>,
    lemmas: Lemmas,
    /// The harmful states, each with the greatest cost for which it has had no cube.
    harmful: Vec<(Harmful, usize)>,
    shapes: Shapes,
    meter: &'d mut Meter,
    /// The work at which it stops.
    work_limit: u64,
}

#[derive(Default)]
pub(super) struct Draft {
    /// The cheapest come first.
    pub lemmas: Vec<Cube>,
    /// The states on which they were tested.
    pub reachable: StateIndex,
}

/// Drafts lemmas that probably prove the goals at rest and the `stated` cubes, given the `routine`
/// ones. They read only these tables.
pub(super) fn draft<'p>(
    context: &'p Context<'p>,
    mut tables: Vec<RelationAspect>,
    stated: Vec<Cube>,
    routine: &[Cube],
    meter: &mut Meter,
) -> Draft {
    tables.retain(|&(aspect, predicate)| match aspect {
        Aspect::Plain => {
            context.rules.predicates.get(predicate.index()).is_some_and(|it| it.is_static())
        }
        _ => matches!(aspect, Aspect::Kept | Aspect::Flying | Aspect::Ever),
    });
    let routine = routine.iter().map(|cube| (in_flight(cube.clone()), Standing::Routine));
    let mut given =
        Vec::from_iter(stated.into_iter().map(|cube| (cube, Standing::Stated)).chain(routine));
    given.retain(|(cube, _)| cubes::tables(cube).all(|table| tables.contains(&table)));

    let work = rations::DRAFT.of(meter.work_left());
    let work_limit = meter.work_spent + work;
    let Some(hunter) = Hunter::new(context, tables, rations::DRAFT_SAMPLES.of(work)) else {
        return Draft::default();
    };
    given.retain(|(cube, _)| !hunter.reachable.has_match(cube));
    let lemma = |(cube, standing)| Lemma { matcher: CubeMatcher::new(&cube), cost: 0, standing };
    let lemmas = Lemmas { list: given.into_iter().map(lemma).collect() };
    tracing::debug!(
        worlds = hunter.worlds.worlds.len(),
        states = hunter.reachable.states.len(),
        work = hunter.worlds.work,
        "sampled"
    );

    let (harmful, shapes) = Default::default();
    let mut drafter = Drafter { hunter, lemmas, harmful, shapes, meter, work_limit };
    drafter.tie_to_sources();
    let (mut stuck_rounds, mut enough) = (0, FIRST_HARMFUL);
    while stuck_rounds < MAX_STUCK_ROUNDS && drafter.hunt(enough) {
        enough = FURTHER_HARMFUL;
        stuck_rounds += usize::from(!drafter.exclude_harmful());
        drafter.prune();
    }
    let learned = drafter
        .lemmas
        .list
        .into_iter()
        .filter(|it| matches!(it.standing, Standing::Source | Standing::Learned));
    let lemmas = learned.sorted_by_key(|it| it.cost).map(|it| it.matcher.cube).collect();
    Draft { lemmas, reachable: drafter.hunter.reachable }
}

fn usefulness(excluded_states: usize, cost: usize) -> usize {
    1000 * (1 + excluded_states) / (4 + cost)
}

/// Weakens a cube about messages that were sent to one about those that are still in flight.
fn in_flight(mut cube: Cube) -> Cube {
    for ((aspect, _), _) in cube.present.iter_mut().filter(|(table, _)| table.0 == Aspect::Sent) {
        *aspect = Aspect::Flying;
    }
    cube
}

impl Drafter<'_, '_> {
    /// Charges the work so far, and returns whether any is left.
    fn has_work(&mut self) -> bool {
        let visits = self.lemmas.list.iter_mut().map(|it| std::mem::take(&mut it.matcher.visits));
        let matching = visits.sum::<u64>() / VISITS_PER_WORK;
        self.meter.spend(matching + std::mem::take(&mut self.hunter.worlds.work));
        self.meter.work_spent < self.work_limit && !self.meter.is_out_of_budget()
    }

    /// Says of each fact that moves which static fact it comes from. The goals may not need these
    /// lemmas, but they spare the solver long chains of others.
    fn tie_to_sources(&mut self) {
        let spoiled = (0..SPOILED_STATES).filter_map(|_| self.hunter.spoil(&mut self.lemmas));
        self.harmful = spoiled.map(|state| (state, 0)).collect();
        for index in 0..self.harmful.len() {
            if self.lemmas.violated_by(&self.harmful[index].0.facts).is_none() {
                self.learn(index, MAX_SOURCE_COST, Standing::Source);
            }
        }
        self.harmful.clear();
    }

    /// Adds up to this many harmful states, and returns whether it has found any.
    fn hunt(&mut self, enough: usize) -> bool {
        let (count, mut tries) = (self.harmful.len(), 0);
        while tries < MAX_TRIES && self.harmful.len() < count + enough && self.has_work() {
            let found = self.hunter.try_once(&mut self.lemmas, 8 * tries > MAX_TRIES);
            self.harmful.extend(found.into_iter().map(|it| (it, 0)));
            tries += 1;
        }
        let found = self.harmful.len() - count;
        tracing::debug!(tries, found, work = self.meter.work_spent, "hunted");
        found > 0
    }

    /// Whether a harmful state still threatens a goal or a lemma.
    fn matters(&self, state: &Harmful) -> bool {
        state.breaks.is_none_or(|lemma| self.lemmas.list[lemma].standing != Standing::Pruned)
    }

    /// Learns lemmas for the harmful states, the simplest first. Returns `false` if one has none.
    fn exclude_harmful(&mut self) -> bool {
        let mut open = Vec::from_iter(self.harmful.iter().positions(|(it, _)| self.matters(it)));
        open.sort_by_key(|&index| self.harmful[index].0.complexity);
        let mut failures = 0;
        for (max_cost, max_failures) in COST_LIMITS {
            failures = 0;
            for &index in &open {
                let (state, tried) = &self.harmful[index];
                let is_open = *tried < max_cost && self.lemmas.violated_by(&state.facts).is_none();
                if is_open
                    && failures < max_failures
                    && self.has_work()
                    && !self.learn(index, max_cost, Standing::Learned)
                {
                    self.harmful[index].1 = max_cost;
                    failures += 1;
                }
            }
        }
        failures == 0
    }

    /// Adds the best lemma that excludes a harmful state, and returns whether there is one.
    fn learn(&mut self, index: usize, max_cost: usize, standing: Standing) -> bool {
        let mut candidates = Vec::new();
        for _ in 0..MAX_REFUTATIONS {
            if candidates.is_empty() && self.has_work() {
                candidates = self.candidates(index, max_cost, standing);
            }
            let Some(Separator { cube, cost, .. }) = candidates.pop() else { break };

            let mut matcher = CubeMatcher::new(&cube);
            let reachable = &self.hunter.reachable;
            let Some(state) = reachable.find_match(&mut matcher, StateScope::All, MAX_VISITS)
            else {
                self.adopt(Lemma { matcher, cost, standing });
                return true;
            };
            self.meter.spend(matcher.visits / VISITS_PER_WORK);
            let is_refuted = |cube: &Cube| CubeMatcher::new(cube).matches(state);
            self.shapes.forget_unmatched(is_refuted);
            // One more condition may mend the cube, which the others must be able to compete with.
            candidates.retain(|it| !is_refuted(&it.cube) && it.cost <= cost + SLACK / 2);
        }
        false
    }

    fn adopt(&mut self, lemma: Lemma) {
        let Context { program, rules, .. } = self.hunter.worlds.context;
        let cube = &lemma.matcher.cube;
        let work = self.meter.work_spent;
        tracing::trace!(cube = cubes::show(cube, program, rules), lemma.cost, work, "drafted");
        match self.lemmas.list.iter_mut().find(|known| known.matcher.cube == *cube) {
            Some(pruned) => pruned.standing = lemma.standing,
            None => self.lemmas.list.push(lemma),
        }
    }

    /// Returns cubes that exclude a harmful state. The last one excludes the most for its cost.
    fn candidates(&mut self, index: usize, max_cost: usize, standing: Standing) -> Vec<Separator> {
        let mut found = self.separators(index, max_cost, standing);
        if let Some(bound) = found.iter().map(|it| it.cost + SLACK / 2).min()
            && (max_cost + 1..MAX_WIDENED_COST).contains(&bound)
            && standing == Standing::Learned
        {
            found = self.separators(index, bound, standing);
        }

        let compared = self.harmful.iter().step_by(1 + self.harmful.len() / MAX_COMPARED);
        found.reverse();
        found.sort_by_cached_key(|Separator { cube, cost, .. }| {
            let mut matcher = CubeMatcher::new(cube);
            let excluded = compared.clone().filter(|(it, _)| matcher.matches(&it.facts)).count();
            self.meter.spend(matcher.visits / VISITS_PER_WORK);
            usefulness(excluded, *cost)
        });
        found
    }

    fn separators(&mut self, index: usize, max_cost: usize, standing: Standing) -> Vec<Separator> {
        let context = self.hunter.worlds.context;
        let facts = &self.harmful[index].0.facts;
        let mut state = BadState {
            facts: facts.clone(),
            core: facts.clone(),
            absence_matters: facts.rows.keys().copied().collect(),
            compares_stamps: true,
            vocabulary: Vocabulary::Free,
            is_simulated: true,
            scope: StateScope::All,
            reordered: None,
        };
        if standing == Standing::Source {
            state.facts.rows.retain(|&(aspect, _), _| aspect == Aspect::Plain);
            state.core.rows.retain(|&table, _| moves(&context.rules, table));
        }
        let is_wanted = |cube: &Cube, _: &BadState<'_>| {
            let names_source = cube.present.len() == 1 && cube.absent.len() == 1;
            (standing != Standing::Source || names_source) && CubeMatcher::new(cube).matches(facts)
        };
        let request = CubeRequest {
            rules: &context.rules,
            states: &[state],
            presumed: &[],
            max_cost,
            is_routine: false,
            slack: SLACK,
            is_wanted: &is_wanted,
        };
        let mut generalizer = Generalizer::new(context, &self.hunter.reachable, &request);
        let found = generalizer.cheapest_cubes(&mut self.shapes);
        self.meter.spend(generalizer.work());
        found
    }

    /// Drops the lemmas that no harmful state needs, starting with the least useful for their cost.
    fn prune(&mut self) {
        let mut exclusions = vec![0; self.harmful.len()];
        let mut learned = Vec::new();
        for (index, lemma) in self.lemmas.list.iter_mut().enumerate() {
            if lemma.standing == Standing::Learned {
                let excluded = Vec::from_iter(
                    self.harmful.iter().positions(|(it, _)| lemma.matcher.matches(&it.facts)),
                );
                excluded.iter().for_each(|&state| exclusions[state] += 1);
                learned.push((usefulness(excluded.len(), lemma.cost), index, excluded));
            }
        }
        learned.sort();

        let is_needed = |drafter: &Self, exclusions: &[usize], lemma, excluded: &[usize]| {
            excluded.iter().any(|&index| {
                let (state, _) = &drafter.harmful[index];
                exclusions[index] == 1 && drafter.matters(state) && state.breaks != Some(lemma)
            })
        };
        while let Some(position) = learned
            .iter()
            .position(|(_, lemma, excluded)| !is_needed(self, &exclusions, *lemma, excluded))
        {
            let (_, lemma, excluded) = learned.remove(position);
            self.lemmas.list[lemma].standing = Standing::Pruned;
            excluded.into_iter().for_each(|state| exclusions[state] -= 1);
        }
    }
}
