//! Evaluates a finished search: which facts are certain or contested, which properties hold, and
//! which runs show it.

use crate::knowledge::{Divergence, Ending, Evidence, Status, StopReason, UltimateModel};
use crate::statistics::SearchStatistics;
use crate::task::{LARGE, Task};
use bitvec::vec::BitVec;
use dedalus::program::{LocatedFact, Property, PropertyKind};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use explorer::system::asynchronous::Asynchronous;
use explorer::system::asynchronous::profile::StateProfile;
use search::explore::{Exploration, Stopped};
use search::system::{Choice, Counted as _, Outcomes as _, Output, Stop, System};
use search::ultimate::fairness::{Component, Region};
use search::ultimate::lasso::{Claim, Path};
use search::ultimate::timely::waiting_loops;
use search::ultimate::{Analysis, Models, analyse, common, keeping, lasso, with_model};
use semantics::budget::{Bound, Budget};
use semantics::violation::failing_step;

/// A finished search, and what is needed to evaluate it.
pub(super) struct Judge<'p> {
    pub task: &'p Task<'p>,
    pub budget: &'p Budget,
    pub system: Asynchronous<'p>,
    pub found: Exploration,
    pub statistics: SearchStatistics,
}

impl Judge<'_> {
    /// Returns what the search has found.
    pub fn evidence(&mut self) -> Evidence {
        let cut = self.cut();
        let mut known =
            Evidence { cut, statistics: self.statistics, ..Evidence::open(self.task.program) };
        let exact = self.exact_part();
        let complete = known.cut.is_none();
        known.properties = self.nevers(exact.as_ref(), complete);
        known.profile = (known.is_too_large() && !known.has_violation()).then(|| self.profile());
        // The fair parts of a large graph take time, and a violation must not wait for them. If a
        // search with properties is dismissed before its end without one, another job has decided a
        // goal.
        let is_overtaken = known.cut == Some(StopReason::Dismissed)
            && !known.properties.is_empty()
            && self.statistics.frontier > 0;
        let is_urgent = if known.has_violation() {
            !complete && self.statistics.transitions >= LARGE
        } else {
            is_overtaken
        };
        if is_urgent
            || matches!(
                known.cut,
                Some(StopReason::RuntimeError { .. } | StopReason::Bound(Bound::Interrupt))
            )
        {
            return known;
        }
        let (under, over) = match self.readings(exact.as_ref(), complete) {
            Ok(readings) => readings,
            Err(stop) => {
                let cut = match stop {
                    Stop::Bound(bound) => StopReason::Bound(bound),
                    error @ Stop::RuntimeError { .. } => {
                        StopReason::RuntimeError { error, schedule: Schedule::default() }
                    }
                };
                return Evidence { cut: known.cut.take().or(Some(cut)), ..known };
            }
        };
        if self.task.program.is_timely() && over.is_some() && under.components == 0 {
            known.busy = self.system.pumped_relations();
        }
        let whole = over.as_ref().unwrap_or(&under);
        known.statistics.components = whole.components;
        self.eventual(&mut known.properties, exact.as_ref(), [&under, whole], known.cut.is_none());
        self.add_outcomes(&mut known, &under, over.as_ref());
        if let Some(wanted) = &self.task.wanted {
            known.run = self.run_of(&under, exact.as_ref(), wanted).ok().flatten();
        }
        let wanted = self.task.wanted.is_none();
        known.with_divergence(if wanted {
            self.divergence(&under, exact.as_ref()).ok().flatten()
        } else {
            None
        })
    }

    /// Returns what varies most in the states.
    fn profile(&mut self) -> Box<StateProfile> {
        let states = &self.found.graph.states;
        Box::new(self.system.profile(states.len(), &|state| states.get(state as u32)))
    }

    /// Adds the certain and contested facts and the models. `under` describes runs with exact
    /// counts, and `over` all runs and perhaps others.
    fn add_outcomes(&mut self, known: &mut Evidence, under: &Analysis, over: Option<&Analysis>) {
        let complete = known.cut.is_none();
        let (certain, contested) = self.certain_and_contested(under);
        let (certain, mut undecided) =
            over.map_or((certain, Vec::new()), |over| self.certain_and_contested(over));
        undecided.retain(|fact| contested.binary_search(fact).is_err());
        let is_decided = undecided.is_empty();
        known.certain = complete.then_some(certain);
        known.contested = contested;
        known.undecided = undecided;
        // If the whole graph has a single model, all runs have this model. The part with exact
        // counts may have none, because all its loops may lead above the cap.
        let only = over
            .map(|over| &over.models)
            .filter(|models| is_decided && models.complete && models.len() == 1);
        let listed = only.unwrap_or(&under.models);
        known.models_complete = complete
            && is_decided
            && listed.complete
            && listed.len() <= self.task.options.max_models
            && over.is_none_or(|over| over.models.complete && over.models.len() == listed.len());
        let has_endings =
            self.task.program.faults.crashes > 0 || self.task.program.compares_inputs();
        let mut models: Vec<UltimateModel> = Vec::new();
        for model in 0..listed.len().min(self.task.options.max_models) {
            let facts = listed.facts(&mut self.system, model);
            models.push(facts.into_iter().map(|output| self.system.output(output)).collect());
            if has_endings {
                known.endings.insert(self.ending(listed, model));
            }
        }
        known.models = models;
        known.models.sort();
        // Models that differ only in their inputs, or in which nodes have crashed, have the same
        // facts.
        known.models.dedup();
        known.models_found = if has_endings { known.models.len() } else { listed.len() };
    }

    /// Returns the facts that become permanently true in all runs of a reading, and those that do
    /// in some.
    fn certain_and_contested(&self, reading: &Analysis) -> (Vec<LocatedFact>, Vec<LocatedFact>) {
        (self.facts(&reading.certain), self.facts(&reading.contested()))
    }

    /// Returns how the runs with a model end.
    fn ending(&mut self, models: &Models, model: usize) -> Ending {
        Ending {
            crashed: self
                .task
                .program
                .node_ids()
                .filter(|&node| models.has_stopped(model, node))
                .collect(),
            inputs: models
                .inputs(model)
                .map(|number| self.system.inputs_of(number))
                .unwrap_or_default(),
            model: models
                .facts(&mut self.system, model)
                .into_iter()
                .map(|output| self.system.output(output))
                .collect(),
        }
    }

    fn facts(&self, outputs: &[Output]) -> Vec<LocatedFact> {
        let mut facts: Vec<LocatedFact> =
            outputs.iter().map(|&output| self.system.output(output)).collect();
        facts.sort();
        facts
    }

    fn cut(&mut self) -> Option<StopReason> {
        let Some(stopped) = self.found.stopped.clone() else {
            let states = &self.found.graph.states;
            let overflows = |state| self.system.overflows(states.get(state));
            let may_overflow = self.statistics.cap > 0 && self.system.is_ordered();
            return (may_overflow && (0..states.len() as u32).any(overflows))
                .then_some(StopReason::Bound(Bound::Copies));
        };
        match stopped {
            Stopped::Pumped(_) => None,
            Stopped::Dismissed => Some(StopReason::Dismissed),
            Stopped::At { stop: Stop::Bound(bound), state } => {
                if bound == Bound::Transitions {
                    let words = self.found.graph.states.get(state).to_vec();
                    let listed = self.system.enabled(&words, &mut Vec::new());
                    let crowded = listed == Err(Stop::Bound(Bound::Transitions));
                    self.statistics.fullest_buffer =
                        if crowded { self.system.fullest_buffer(&words) } else { None };
                }
                Some(StopReason::Bound(bound))
            }
            Stopped::At { stop, state } => {
                let graph = &self.found.graph;
                let mut path =
                    lasso::path_to(graph, &mut self.system, |state| graph.parent(state), state);
                let words = graph.states.get(state);
                let mut choices = Vec::new();
                // If the choices cannot be listed, the run below shows no error.
                let _ = self.system.enabled(words, &mut choices);
                let fails = |&choice: &Choice| {
                    self.system.step(words, choice, &mut Vec::new()) == Err(stop)
                };
                path.extend(choices.into_iter().find(fails).map(|choice| (state, choice)));
                let schedule = self.schedule(&path, &[]).unwrap_or_default();
                // If the path has approximated message counts, the error may not occur in any real
                // run.
                let real = failing_step(self.task.program, &schedule).is_some();
                Some(if real {
                    StopReason::RuntimeError { error: stop, schedule }
                } else {
                    StopReason::Bound(Bound::Copies)
                })
            }
        }
    }

    /// Returns the states that can be reached without approximated message counts. Returns `None`
    /// if these are all states.
    pub fn exact_part(&self) -> Option<BitVec> {
        let graph = &self.found.graph;
        let saturated = |state: u32| self.system.saturated(graph.states.get(state));
        if !(0..graph.states.len() as u32).any(saturated) {
            return None;
        }
        let mut exact = BitVec::repeat(false, graph.states.len());
        for state in lasso::reach(graph, |state| !saturated(state)).order {
            exact.set(state as usize, true);
        }
        Some(exact)
    }

    /// Finds the ultimate models of the part with exact message counts. If there are other states
    /// and the search is complete, also finds the ultimate models of the whole graph.
    fn readings(
        &mut self,
        exact: Option<&BitVec>,
        complete: bool,
    ) -> Result<(Analysis, Option<Analysis>), Stop> {
        let most = self.task.options.max_models;
        let graph = &self.found.graph;
        let under = analyse(&mut Region::new(graph, &mut self.system, exact, self.budget), most)?;
        let over = match exact {
            Some(_) if complete => {
                Some(analyse(&mut Region::new(graph, &mut self.system, None, self.budget), most)?)
            }
            _ => None,
        };
        Ok((under, over))
    }

    /// Decides the `never` properties. The others stay open.
    pub fn nevers(&mut self, exact: Option<&BitVec>, complete: bool) -> Vec<Status<Schedule>> {
        let properties = self.task.program.properties.clone();
        let is_decided = |property: &Property| complete && property.kind == PropertyKind::Never;
        if !self.found.statistics.violates_invariant {
            let kept =
                |property| if is_decided(property) { Status::EXPLORED } else { Status::Open };
            return properties.iter().map(kept).collect();
        }
        let (real, mut is_known) = self.violations(exact);
        let possible = if exact.is_some() && complete {
            let (possible, is_whole) = self.violations(None);
            is_known &= is_whole;
            possible
        } else {
            real.clone()
        };
        let paths: Vec<_> = real.into_iter().zip(possible).collect();
        (paths.iter().zip(&properties))
            .map(|(paths, property)| match paths {
                (Some(path), _) => self.schedule(path, &[]).map_or(Status::Open, Status::Fails),
                (None, None) if is_known && is_decided(property) => Status::EXPLORED,
                _ => Status::Open,
            })
            .collect()
    }

    /// Decides the `finally` properties. A property is violated if some fair run visits a
    /// contradicting state infinitely often. `under` describes runs with exact counts, and `over`
    /// all runs and perhaps others.
    fn eventual(
        &mut self,
        invariants: &mut [Status<Schedule>],
        exact: Option<&BitVec>,
        [under, over]: [&Analysis; 2],
        complete: bool,
    ) {
        for (index, invariant) in (0u32..).zip(invariants) {
            if !self.task.program.properties[index as usize].kind.is_eventual() {
                continue;
            }
            let found = under.contradicted.get(&index);
            let run = found.and_then(|&state| self.violating_lasso(exact, state).ok().flatten());
            *invariant = match run {
                Some(schedule) => Status::Fails(schedule),
                None if complete && found.is_none() && !over.contradicted.contains_key(&index) => {
                    Status::EXPLORED
                }
                None => Status::Open,
            };
        }
    }

    /// Returns a fair run that violates a `finally` property, and visits `state` infinitely often.
    fn violating_lasso(
        &mut self,
        exact: Option<&BitVec>,
        state: u32,
    ) -> Result<Option<Schedule>, Stop> {
        let mut region = Region::new(&self.found.graph, &mut self.system, exact, self.budget);
        let states = region.strongly_connected_with(state);
        let whole = region.component(states)?;
        let parts = region.fair_parts(whole)?;
        let Some(part) = parts.iter().find(|part| part.states.binary_search(&state).is_ok()) else {
            return Ok(None);
        };
        let cycle = lasso::cycle(&mut region, part, state, Claim::Holds);
        let Some((stem, _)) =
            lasso::stem(region.graph, region.system, exact, |other| other == state)
        else {
            return Ok(None);
        };
        Ok(self.schedule(&stem, &cycle))
    }

    /// Returns a shortest path to a violation for each `never` property, if one is found. Also
    /// returns whether the search for violations was complete.
    fn violations(&mut self, exact: Option<&BitVec>) -> (Vec<Option<Path>>, bool) {
        let mut found: Vec<Option<Path>> = vec![None; self.task.program.properties.len()];
        let nevers = self.task.program.nevers().count();
        let graph = &self.found.graph;
        // Without `exact`, the search has already found the shortest paths, and numbered the states
        // in this order.
        let reached = exact.map(|exact| lasso::reach(graph, |state| exact[state as usize]));
        let count = reached.as_ref().map_or(graph.states.len(), |reached| reached.order.len());
        let mut choices = Vec::new();
        let mut next = Vec::new();
        for at in 0..count {
            let state = reached.as_ref().map_or(at as u32, |reached| reached.order[at]);
            if !graph.is_expanded(state) || !graph.label(state).violates_invariant {
                continue;
            }
            if found.iter().flatten().count() == nevers {
                break;
            }
            let words = graph.states.get(state);
            if self.budget.check().is_err() || self.system.enabled(words, &mut choices).is_err() {
                return (found, false);
            }
            for &choice in &choices {
                if self.system.step(words, choice, &mut next) != Ok(true) {
                    continue;
                }
                let Ok(violated) = self.system.violated_invariants(words, choice) else {
                    return (found, false);
                };
                for index in violated {
                    let slot = &mut found[index as usize];
                    if slot.is_none() {
                        let parent = |state| match &reached {
                            Some(reached) => reached.parents[state as usize],
                            None => graph.parent(state),
                        };
                        let mut path = lasso::path_to(graph, &mut self.system, parent, state);
                        path.push((state, choice));
                        *slot = Some(path);
                    }
                }
            }
        }
        (found, true)
    }

    /// Returns two runs with different outcomes. If possible, they have the two ultimate models
    /// that are nearest to the initial state.
    fn divergence(
        &mut self,
        under: &Analysis,
        exact: Option<&BitVec>,
    ) -> Result<Option<Divergence>, Stop> {
        let Some(nearest) = under.models.nearest_two() else { return Ok(None) };
        let contested = under.contested();
        let Some((fact, output, holds, lacks)) = self.difference(under, nearest).or_else(|| {
            // The two nearest models may differ only in facts of nodes that have crashed in one of
            // the runs.
            let pairs =
                || (0..under.models.len()).flat_map(|one| (0..one).map(move |other| (other, one)));
            if contested.is_empty() {
                None
            } else {
                pairs().find_map(|pair| self.difference(under, pair))
            }
        }) else {
            return Ok(None);
        };
        // If a column merges, the loop of a lasso may have a greater value for a cell than either
        // model. So these runs must have exactly the two models.
        let merges = self.task.program.relation(fact.fact.relation).outcome_lattice().is_some();
        let (holds, lacks) = if merges {
            (self.run_to(under, exact, holds)?, self.run_to(under, exact, lacks)?)
        } else {
            (
                self.lasso(exact, under.models.first_state(holds), Some(output), Claim::Holds)?,
                self.lasso(exact, under.models.first_state(lacks), None, Claim::Lacks(output))?,
            )
        };
        Ok(holds.zip(lacks).map(|(holds, lacks)| Divergence { fact, holds, lacks }))
    }

    /// Returns a fact that is in one of two models and not in the other, with the model that has it
    /// and the other one. The node of the fact must not have stopped in the runs of the other
    /// model.
    fn difference(
        &mut self,
        under: &Analysis,
        (first, second): (usize, usize),
    ) -> Option<(LocatedFact, Output, usize, usize)> {
        let [one, other] = [first, second].map(|model| under.models.facts(&mut self.system, model));
        let differs = |a: &[Output], b: &[Output], without: usize| {
            let is_missing = |fact: &&Output| {
                b.binary_search(fact).is_err()
                    && !under.models.has_stopped(without, self.system.output_node(**fact))
            };
            let only: Vec<Output> = a.iter().filter(is_missing).copied().collect();
            only.into_iter().map(|output| (self.system.output(output), output)).min()
        };
        let found =
            differs(&one, &other, second).map(|(fact, output)| (fact, output, first, second));
        found.or_else(|| {
            differs(&other, &one, first).map(|(fact, output)| (fact, output, second, first))
        })
    }

    /// Returns a run with exactly this ultimate model, if the search found the model.
    fn run_of(
        &mut self,
        under: &Analysis,
        exact: Option<&BitVec>,
        (wanted, is_exact): &(Ending, bool),
    ) -> Result<Option<Schedule>, Stop> {
        for found in 0..under.models.len() {
            let ending = self.ending(&under.models, found);
            if ending.model == wanted.model && (!is_exact || ending == *wanted) {
                return self.run_to(under, exact, found);
            }
        }
        Ok(None)
    }

    /// Returns a run with exactly the ultimate model that has this number.
    fn run_to(
        &mut self,
        under: &Analysis,
        exact: Option<&BitVec>,
        model: usize,
    ) -> Result<Option<Schedule>, Stop> {
        let facts = under.models.facts(&mut self.system, model);
        let mut region = Region::new(&self.found.graph, &mut self.system, exact, self.budget);
        let states = region.strongly_connected_with(under.models.first_state(model));
        let whole = region.component(states)?;
        let mut found = None;
        for part in region.fair_parts(whole)? {
            if let Some(part) = with_model(&mut region, part, &facts)? {
                found = path_into(&mut region, exact, &part, Claim::Exactly);
                break;
            }
        }
        Ok(found.and_then(|(stem, cycle)| self.schedule(&stem, &cycle)))
    }

    /// Returns a run with a loop in the maximal fair component around `anchor`. With `keep`, the
    /// loop stays in the part of the component where this fact always holds.
    fn lasso(
        &mut self,
        exact: Option<&BitVec>,
        anchor: u32,
        keep: Option<Output>,
        claim: Claim,
    ) -> Result<Option<Schedule>, Stop> {
        let mut region = Region::new(&self.found.graph, &mut self.system, exact, self.budget);
        let states = region.strongly_connected_with(anchor);
        let whole = region.component(states)?;
        let around = |parts: Vec<Component>| {
            let mut parts = parts;
            let at = parts
                .iter()
                .position(|part| part.states.binary_search(&anchor).is_ok())
                .unwrap_or(0);
            (at < parts.len()).then(|| parts.swap_remove(at))
        };
        let Some(mut part) = around(region.fair_parts(whole)?) else { return Ok(None) };
        if let Some(fact) = keep
            && !common(&mut region, &part).keeps(region.system, fact)
        {
            let Some(inner) = around(keeping(&mut region, &part, fact)?) else { return Ok(None) };
            part = inner;
        }
        let found = path_into(&mut region, exact, &part, claim);
        Ok(found.and_then(|(stem, cycle)| self.schedule(&stem, &cycle)))
    }

    /// Returns the schedule of a path and a loop, with the waiting loops that it needs.
    fn schedule(&mut self, stem: &[(u32, Choice)], cycle: &[(u32, Choice)]) -> Option<Schedule> {
        let mut found = Schedule { stem: self.steps(stem), cycle: self.steps(cycle) };
        let graph = &self.found.graph;
        if cycle.iter().any(|&(state, choice)| {
            self.system.is_early(graph.states.get(state), choice) != Ok(false)
        }) {
            let exact = self.exact_part();
            let loops = waiting_loops(
                &mut Region::new(graph, &mut self.system, exact.as_ref(), self.budget),
                cycle,
            );
            for (index, path) in loops.ok()? {
                let needed = &mut found.cycle[index].waiting_loops;
                needed.push(self.steps(&path));
                needed.sort();
                needed.dedup();
            }
        }
        Some(found)
    }

    /// Converts a path of the search to the steps of a run.
    fn steps(&mut self, path: &[(u32, Choice)]) -> Vec<ScheduledStep> {
        let step = |&(state, choice): &(u32, Choice)| {
            let words = self.found.graph.states.get(state);
            let (input, faults) = self.system.injections(words, choice);
            let copies = self.system.delivered_copies(words, choice).into_iter();
            let deliver = copies.map(|(fact, from, copies)| Delivered { fact, from, copies });
            ScheduledStep::of(choice.node, deliver).with_input(input).with_faults(faults)
        };
        path.iter().map(step).collect()
    }
}

/// Returns a path to a fair component, and a loop in it that is fair by itself. With `exact`, the
/// path uses only these states.
fn path_into(
    region: &mut Region<'_>,
    exact: Option<&BitVec>,
    part: &Component,
    claim: Claim,
) -> Option<(Path, Path)> {
    let inside = |state: u32| part.states.binary_search(&state).is_ok();
    let (stem, start) = lasso::stem(region.graph, region.system, exact, inside)?;
    let cycle = lasso::cycle(region, part, start, claim);
    Some((stem, cycle))
}
