//! Samples the reachable states of many worlds, and hunts for the damaged ones that end badly.

use super::damage::{Damage, Domains, is_movable};
use super::runs::{Progress, Run};
use super::worlds::{Item, State, Worlds};
use super::{Lemmas, Standing};
use crate::context::Context;
use crate::cubes::{NumericFacts, RelationAspect};
use crate::guess::StateIndex;
use crate::guess::samples::without_limits;
use crate::instances::{GeneratedInstance, InstanceGenerator};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rustc_hash::{FxBuildHasher, FxHashSet};
use std::collections::BTreeMap;
use std::hash::BuildHasher as _;
use std::rc::Rc;

/// The maximum number of worlds, and the number of runs in each.
const MAX_WORLDS: u64 = 1500;
const RUNS_PER_WORLD: usize = 3;

/// The random walk through instances starts over after this many of them.
const WALK_LENGTH: u64 = 40;

/// It does not prefer more states than these.
const MAX_ACTIVITY: usize = 40;

/// The maximum number of steps in which a sampled run has faults and optional inputs.
const MAX_FREE_STEPS: usize = 50;

/// The maximum number of repairs of one damaged state.
const MAX_REPAIRS: usize = 6;

/// The number of harmless damaged states that are kept, to be damaged further.
const MAX_HARMLESS: usize = 3000;

/// A damaged state from which a run goes wrong.
pub(super) struct Harmful {
    pub facts: NumericFacts,
    /// The index of the lemma that the run violates, or `None` if it misses a goal at rest.
    pub breaks: Option<usize>,
    /// How hard it is to understand: it grows with the rows and with the damage.
    pub complexity: usize,
}

impl Harmful {
    fn new(facts: NumericFacts, breaks: Option<usize>, depth: usize) -> Harmful {
        Harmful { complexity: 8 * depth + facts.row_count(), facts, breaks }
    }
}

/// A world in which all sampled runs have met the goals.
struct Ground {
    states: Vec<State>,
    domains: Domains,
    /// The number of its static rows.
    size: usize,
    /// The index of a ground that differs in a few static facts.
    neighbor: Option<usize>,
}

/// A state, with the index of its ground and the number of its changes.
#[derive(Clone)]
struct Damaged {
    state: State,
    ground: usize,
    depth: usize,
}

pub(super) struct Hunter<'p> {
    pub worlds: Worlds<'p>,
    pub reachable: StateIndex,
    /// The hashes of the reachable states.
    known: FxHashSet<u64>,
    grounds: Vec<Ground>,
    /// An item of each relation, in and out of flight.
    kinds: BTreeMap<(usize, bool), Item>,
    harmless: Vec<Damaged>,
    random: ChaCha8Rng,
}

impl<'p> Hunter<'p> {
    /// Samples states until this much work is done. Returns `None` if a run misses a goal in the
    /// first world, because then there is nothing to prove.
    pub(super) fn new(
        context: &'p Context<'p>,
        tables: Vec<RelationAspect>,
        max_work: u64,
    ) -> Option<Self> {
        let mut hunter = Hunter {
            worlds: Worlds::new(context, tables),
            reachable: StateIndex::default(),
            known: FxHashSet::default(),
            grounds: Vec::new(),
            kinds: BTreeMap::new(),
            harmless: Vec::new(),
            random: ChaCha8Rng::seed_from_u64(0),
        };
        let generator = InstanceGenerator::with_rules(context.program, &context.rules);
        // The random walk prefers instances with many states, since most changes only block a run.
        let mut latest: Option<(Rc<GeneratedInstance>, usize)> = None;
        for seed in 0..MAX_WORLDS {
            if hunter.worlds.work >= max_work || context.budget.check().is_err() {
                break;
            }
            let starts_over = seed.is_multiple_of(WALK_LENGTH);
            let base = if starts_over { None } else { latest.as_ref() };
            let instance = match (base, seed / WALK_LENGTH % 4) {
                (Some((base, _)), _) => generator.neighbor(base, &mut hunter.random),
                (None, 1) => generator.tiny(seed),
                (None, 3) => generator.instance(seed),
                (None, _) => generator.original_or_random(1 + seed),
            };
            let Some(instance) = instance.map(without_limits).map(Rc::new) else { continue };
            let Some((states, meets_goals)) = hunter.sample(instance.clone()) else { continue };
            if !meets_goals && latest.is_none() {
                return None;
            }

            let activity = states.len().min(MAX_ACTIVITY).pow(3);
            if base.is_none_or(|&(_, earlier)| hunter.random.random_range(..=earlier) <= activity) {
                latest = Some((instance.clone(), activity));
            }
            if meets_goals && states.len() > 2 {
                hunter.add_ground(&instance, states);
            }
        }
        (!hunter.grounds.is_empty()).then_some(hunter)
    }

    /// Adds the states of some runs of an instance. Returns them, and whether all runs have met the
    /// goals. Returns `None` if a run does not come to rest.
    fn sample(&mut self, instance: Rc<GeneratedInstance>) -> Option<(Vec<State>, bool)> {
        let first = self.worlds.add(instance)?;
        let mut states = Vec::new();
        let mut meets_goals = true;
        for turn in 0..RUNS_PER_WORLD {
            let free_steps = if turn == 0 { 0 } else { self.random.random_range(..MAX_FREE_STEPS) };
            let mut run = Run::new(&self.worlds, first.clone(), free_steps, &mut self.random);
            loop {
                if self.known.insert(FxBuildHasher.hash_one(&run.state)) {
                    self.reachable.add(self.worlds.tables_of(&run.state)?);
                    states.push(run.state.clone());
                }
                match run.advance(&mut self.worlds, &mut self.random) {
                    Progress::Moved => {}
                    Progress::AtRest => break,
                    Progress::Stopped => return None,
                }
            }
            meets_goals &= self.worlds.meets_goals(&run.state)?;
        }
        Some((states, meets_goals))
    }

    fn add_ground(&mut self, instance: &GeneratedInstance, states: Vec<State>) {
        let (rules, facts) = (&self.worlds.context.rules, &self.worlds.facts);
        let mut domains = Domains::default();
        for constant in &rules.constants {
            domains.add(rules, constant.class, constant.value);
        }
        for given in &instance.program.facts {
            domains.add_fact(rules, &given.fact);
        }
        for item in states.iter().flat_map(|state| &state.items).filter(|it| is_movable(it)) {
            domains.add_fact(rules, &facts[item.fact]);
            self.kinds.insert((facts[item.fact].relation.index(), item.is_in_flight()), *item);
        }

        let index = self.grounds.len();
        let is_alike = |other: &&mut Ground| {
            let inputs = |state: &State| {
                Vec::from_iter(state.items.iter().copied().filter(|it| !is_movable(it)))
            };
            self.worlds.program(&other.states[0]).nodes == instance.program.nodes
                && inputs(&other.states[0]) == inputs(&states[0])
        };
        let neighbor = self.grounds.last_mut().filter(is_alike).map(|other| {
            other.neighbor.get_or_insert(index);
            index - 1
        });
        let size = self.worlds.worlds[states[0].world].base.row_count();
        self.grounds.push(Ground { states, domains, size, neighbor });
    }

    /// Damages a state, and returns the states on the way to the harm that this does, if any.
    pub(super) fn try_once(&mut self, lemmas: &mut Lemmas, is_deep: bool) -> Vec<Harmful> {
        let Some((damaged, facts)) = self.damaged(lemmas, is_deep) else { return Vec::new() };

        for action in self.worlds.actions(&damaged.state, &mut self.random) {
            if let Some(next) = self.worlds.apply(&damaged.state, &action)
                && let Some((_, Some(lemma))) = self.check(&next, lemmas)
                && lemmas.list[lemma].standing != Standing::Routine
            {
                return vec![Harmful::new(facts, Some(lemma), damaged.depth)];
            }
        }
        if self.random.random_ratio(1, 3)
            && let Some((last, breaks)) = self.follow(&damaged.state, lemmas)
        {
            let last = last.map(|facts| Harmful::new(facts, breaks, damaged.depth + 3));
            return [Harmful::new(facts, breaks, damaged.depth)].into_iter().chain(last).collect();
        }

        if self.harmless.len() >= MAX_HARMLESS {
            self.harmless.swap_remove(self.random.random_range(..MAX_HARMLESS));
        }
        self.harmless.push(damaged);
        Vec::new()
    }

    /// Damages a state, and returns it whether or not that does any harm.
    pub(super) fn spoil(&mut self, lemmas: &mut Lemmas) -> Option<Harmful> {
        let (damaged, facts) = self.damaged(lemmas, false)?;
        Some(Harmful::new(facts, None, damaged.depth))
    }

    /// Returns the tables of a state and a lemma that it violates, unless it is reachable or fails.
    fn check(
        &mut self,
        state: &State,
        lemmas: &mut Lemmas,
    ) -> Option<(NumericFacts, Option<usize>)> {
        if self.known.contains(&FxBuildHasher.hash_one(state)) {
            return None;
        }
        let facts = self.worlds.tables_of(state)?;
        let violated = lemmas.violated_by(&facts);
        Some((facts, violated))
    }

    /// Follows a fair run. If it goes wrong, returns its last state before that, unless this is the
    /// first one, and the lemma that it violates.
    fn follow(
        &mut self,
        start: &State,
        lemmas: &mut Lemmas,
    ) -> Option<(Option<NumericFacts>, Option<usize>)> {
        let free_steps = if self.random.random() { MAX_FREE_STEPS / 8 } else { 0 };
        let mut run = Run::new(&self.worlds, start.clone(), free_steps, &mut self.random);
        let mut last = None;
        loop {
            match run.advance(&mut self.worlds, &mut self.random) {
                Progress::Stopped => return None,
                Progress::AtRest => {
                    return (!self.worlds.meets_goals(&run.state)?).then_some((last, None));
                }
                Progress::Moved => match self.check(&run.state, lemmas)? {
                    (facts, None) => last = Some(facts),
                    (_, Some(lemma)) if lemmas.list[lemma].standing == Standing::Routine => {
                        return None;
                    }
                    (_, violated) => return Some((last, violated)),
                },
            }
        }
    }

    /// Returns a state that is not known to be reachable, but satisfies the lemmas. A deep one may
    /// come from one that is damaged already.
    fn damaged(&mut self, lemmas: &mut Lemmas, is_deep: bool) -> Option<(Damaged, NumericFacts)> {
        let Hunter { grounds, harmless, random, .. } = self;
        let mut damaged = match harmless.choose(random) {
            Some(earlier) if is_deep && random.random() => earlier.clone(),
            _ => {
                let candidates = [0; 2].map(|_| random.random_range(..grounds.len()));
                let ground = candidates.into_iter().min_by_key(|&it| grounds[it].size)?;
                Damaged { state: grounds[ground].states.choose(random)?.clone(), ground, depth: 0 }
            }
        };

        let mut changes = 1 + (0..).take_while(|_| random.random_ratio(1, 4)).count();
        if let Some(neighbor) = grounds[damaged.ground].neighbor
            && random.random_ratio(1, 4)
        {
            damaged.ground = neighbor;
            damaged.state.world = grounds[neighbor].states[0].world;
            damaged.depth += 1;
            changes -= usize::from(random.random::<bool>());
        }

        let mut repairs = if random.random() { MAX_REPAIRS } else { 0 };
        let Ground { states: reachable, domains, .. } = &grounds[damaged.ground];
        let kinds = &Vec::from_iter(self.kinds.values().copied());
        let mut damage = Damage { worlds: &mut self.worlds, random, reachable, domains, kinds };
        for _ in 0..changes {
            damaged.depth += usize::from(damage.apply(&mut damaged.state).is_some());
        }
        loop {
            damaged.state.normalize();
            if self.known.contains(&FxBuildHasher.hash_one(&damaged.state)) {
                return None;
            }
            let facts = damage.worlds.tables_of(&damaged.state)?;
            let Some(lemma) = lemmas.violated_by(&facts) else { return Some((damaged, facts)) };
            repairs = repairs.checked_sub(1)?;
            damage.repair(&mut damaged.state, &lemmas.list[lemma].matcher)?;
            damaged.depth += 1;
        }
    }
}
