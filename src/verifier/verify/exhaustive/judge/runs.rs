//! Extracts runs from the graph of a reference search, as schedules that can be replayed.
//!
//! A fair run is a *lasso*: a stem from the initial state, followed by a loop in a *fair
//! component*, which is a strongly connected part of the graph in which a fair run can stay
//! forever. The functions that look for one use only the [exact part](super) of the graph. They
//! return `None` if there is no such run, a limit is reached, or a step fails.

use super::{GraphPart, Judge};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use search::system::{OutputNumber, SystemOutcomes as _, TransitionChoice, TransitionError};
use search::ultimate::fairness::{GraphComponent, GraphRegion};
use search::ultimate::lasso::{ChoicePath, LoopClaim};
use search::ultimate::timely::waiting_loops;
use search::ultimate::{
    UltimateModels, component_outputs, fair_parts_keeping, find_part_with_model, lasso,
};

struct LassoPath {
    stem: ChoicePath,
    cycle: ChoicePath,
}

impl Judge<'_> {
    /// Returns a fair run that visits `target` infinitely often.
    pub(super) fn run_revisiting(&mut self, target: u32) -> Option<Schedule> {
        let mut region = self.region(GraphPart::Exact);
        let components = fair_components_near(&mut region, target).ok()?;
        let component = components.iter().find(|part| contains(part, target))?;

        // There is no fact to show, and `Holds` accepts any fair loop.
        let cycle = lasso::cycle(&mut region, component, target, LoopClaim::Holds);
        let is_target = |state| state == target;
        let (stem, _) = lasso::stem(region.graph, region.system, region.within, is_target)?;
        self.lasso_schedule(&LassoPath { stem, cycle })
    }

    /// Returns a fair run with exactly the ultimate model that has this index.
    pub(super) fn run_with_model(
        &mut self,
        models: &UltimateModels,
        model: usize,
    ) -> Option<Schedule> {
        let facts = models.facts(&mut self.system, model);
        let mut region = self.region(GraphPart::Exact);
        for component in fair_components_near(&mut region, models.first_state(model)).ok()? {
            if let Some(component) = find_part_with_model(&mut region, component, &facts).ok()? {
                let path = lasso_into(&mut region, &component, LoopClaim::Exactly)?;
                return self.lasso_schedule(&path);
            }
        }
        None
    }

    /// Returns a fair run in which `fact` becomes permanently true. Its loop is strongly connected
    /// with the state `anchor`.
    pub(super) fn run_with_fact(&mut self, fact: OutputNumber, anchor: u32) -> Option<Schedule> {
        let mut region = self.region(GraphPart::Exact);
        let components = fair_components_near(&mut region, anchor).ok()?;
        let mut component = choose_component(components, anchor)?;

        // The loop must avoid the steps in which the fact is false.
        let always_holds =
            component_outputs(&mut region, &component).always_holds(region.system, fact);
        if !always_holds {
            let parts = fair_parts_keeping(&mut region, &component, fact).ok()?;
            component = choose_component(parts, anchor)?;
        }

        let path = lasso_into(&mut region, &component, LoopClaim::Holds)?;
        self.lasso_schedule(&path)
    }

    /// Returns a fair run in which `fact` is false infinitely often. Its loop is strongly connected
    /// with the state `anchor`.
    pub(super) fn run_without_fact(&mut self, fact: OutputNumber, anchor: u32) -> Option<Schedule> {
        let mut region = self.region(GraphPart::Exact);
        let components = fair_components_near(&mut region, anchor).ok()?;
        let component = choose_component(components, anchor)?;

        let path = lasso_into(&mut region, &component, LoopClaim::Lacks(fact))?;
        self.lasso_schedule(&path)
    }

    pub(super) fn finite_schedule(&mut self, path: &[(u32, TransitionChoice)]) -> Schedule {
        Schedule::without_loop(self.scheduled_steps(path))
    }

    /// Converts a lasso to a schedule.
    ///
    /// Under `timely`, a timer may fire in a busy system only if the system could have waited for
    /// it forever. Each such step of the loop therefore gets *waiting loops* that prove this
    /// (semantics §2). Returns `None` if they cannot be computed.
    fn lasso_schedule(&mut self, LassoPath { stem, cycle }: &LassoPath) -> Option<Schedule> {
        let mut schedule =
            Schedule { stem: self.scheduled_steps(stem), cycle: self.scheduled_steps(cycle) };

        let states = &self.exploration.graph.states;
        let may_fire_while_busy = cycle
            .iter()
            .any(|&(state, choice)| self.system.is_early(states.get(state), choice) != Ok(false));
        if !may_fire_while_busy {
            return Some(schedule);
        }

        let loops = waiting_loops(&mut self.region(GraphPart::Exact), cycle).ok()?;
        for (position, path) in loops {
            let loops_of_step = &mut schedule.cycle[position].waiting_loops;
            loops_of_step.push(self.scheduled_steps(&path));
            loops_of_step.sort();
            loops_of_step.dedup();
        }
        Some(schedule)
    }

    fn scheduled_steps(&mut self, path: &[(u32, TransitionChoice)]) -> Vec<ScheduledStep> {
        path.iter().map(|&(state, choice)| self.scheduled_step(state, choice)).collect()
    }

    fn scheduled_step(&mut self, state: u32, choice: TransitionChoice) -> ScheduledStep {
        let words = self.exploration.graph.states.get(state);
        let (input, faults) = self.system.input_and_faults(words, choice);
        let messages = self.system.delivered_copies(words, choice).into_iter();
        let deliveries = messages.map(|(fact, from, copies)| Delivered { fact, from, copies });
        ScheduledStep::new(choice.node, deliveries).with_input(input).with_faults(faults)
    }
}

/// Returns the maximal fair components within the strongly connected component of `state`.
fn fair_components_near(
    region: &mut GraphRegion<'_>,
    state: u32,
) -> Result<Vec<GraphComponent>, TransitionError> {
    let states = region.strongly_connected_with(state);
    let connected = region.component(states)?;
    region.fair_parts(connected)
}

/// Returns the component that contains `anchor`, or else the first one.
fn choose_component(components: Vec<GraphComponent>, anchor: u32) -> Option<GraphComponent> {
    let index = components.iter().position(|component| contains(component, anchor));
    components.into_iter().nth(index.unwrap_or(0))
}

fn contains(component: &GraphComponent, state: u32) -> bool {
    component.states.binary_search(&state).is_ok()
}

/// Returns a stem that leads into a fair component, and a fair loop in it that shows `claim`.
fn lasso_into(
    region: &mut GraphRegion<'_>,
    component: &GraphComponent,
    claim: LoopClaim,
) -> Option<LassoPath> {
    let is_inside = |state| contains(component, state);
    let (stem, entry) = lasso::stem(region.graph, region.system, region.within, is_inside)?;
    let cycle = lasso::cycle(region, component, entry, claim);
    Some(LassoPath { stem, cycle })
}
