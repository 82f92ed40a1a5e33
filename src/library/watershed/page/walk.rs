//! Changes a run as the user asks, replays it with the reference evaluator, and shows it.

use super::offers::{faults, offers, step_receiving};
use super::state;
use crate::codes;
use crate::session::Session;
use dedalus::diagnostic::Diagnostic;
use dedalus::escape::line as visible;
use dedalus::program::{NodeId, Program};
use dedalus::schedule::parse::{parse, parse_prefix};
use dedalus::schedule::{Schedule, ScheduledStep};
use dedalus::source::SourceMap;
use machine::SimulationEnd;
use maud::{Html, html};
use questions::{Error, Settings};
use render::trace::{MAX_STEPS, page};
use render::words::{counted, describe_facts, listed};
use semantics::budget::Budget;
use semantics::replay::ImpossibleStep;
use semantics::{Simulation, StepRecord, check_lasso};
use serde::{Deserialize, Serialize};
use witness::trace::{RecordedRun, ShownSteps, TraceSubject};

/// The maximum number of errors that the page shows.
const MAX_ERRORS: usize = 8;

/// The maximum number of facts that are listed for an outcome.
const MAX_OUTCOME_FACTS: usize = 40;

/// A number of steps that stands for the whole run.
const ALL_STEPS: usize = usize::MAX;

/// A state of a run, and what to do there.
#[derive(Debug, Deserialize)]
pub struct WalkRequest {
    /// The run, as a schedule in text. It may be empty.
    pub schedule: String,
    /// The number of steps before the state. `None` stands for the end of the run.
    pub at: Option<usize>,
    /// What to do. `None` only shows the state.
    pub action: Option<WalkAction>,
}

/// Something that the user does in a state. New steps replace the rest of the run.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WalkAction {
    /// Takes a step.
    Step {
        /// The index of the node.
        node: u32,
        /// The indexes of the messages to deliver, among those that the state lists for the node.
        messages: Vec<usize>,
        /// The index of a fault, among those that the state lists for the node.
        fault: Option<usize>,
    },
    /// Delivers all messages in rounds, until the run repeats itself.
    Finish,
}

/// A run and one of its states, for the page. All names from the program are escaped in its HTML.
#[derive(Debug, Serialize)]
pub struct WalkView {
    /// The run, as a schedule in text.
    pub schedule: String,
    /// The number of steps before the state.
    pub at: usize,
    /// The number of steps of the schedule that are possible.
    pub steps: usize,
    /// HTML with the result of the action, the outcome of the run, and mistakes.
    pub notes: String,
    /// HTML with the picture of the run.
    pub picture: String,
    /// HTML with the state.
    pub state: String,
}

impl WalkRequest {
    /// Returns the run after the action. If a step of the schedule is impossible, the view has the
    /// steps before it.
    ///
    /// # Errors
    /// Fails if the program is invalid, or has unknown inputs.
    pub fn answer(&self, settings: &Settings, session: &Session) -> Result<WalkView, Error> {
        let budget = session.budget(&settings.limits);
        let model = session.load_instance(settings)?;
        Ok(walk(&model.program, &model.sources, self, &budget))
    }
}

fn walk(
    program: &Program,
    sources: &SourceMap,
    request: &WalkRequest,
    budget: &Budget,
) -> WalkView {
    let simulation = Simulation::memoizing(program, budget);
    let mut walker = Walker { program, budget, simulation, records: Vec::new(), notes: Vec::new() };
    let mut text = request.schedule.clone();
    let mut position = request.at.unwrap_or(ALL_STEPS);
    let (mut schedule, mut errors) = parse_leniently(program, &text);

    if let Some(action) = &request.action {
        // If a step is impossible, the action applies to the state before it.
        let _ = walker.replay(&schedule, position);
        match walker.act(action) {
            Ok(Some(changed)) => {
                text = changed.show(program);
                schedule = changed;
                position = ALL_STEPS;
                errors.clear();
            }
            Ok(None) => {}
            Err(action_errors) => errors.extend(action_errors),
        }
    }

    // The picture shows the whole run.
    let run_error =
        walker.replay(&schedule, ALL_STEPS).and_then(|()| walker.note_outcome(&schedule)).err();
    let steps = walker.records.len();
    // After an error, no loop is drawn: all steps count as the stem, the part before the loop.
    let stem = if run_error.is_some() { steps } else { schedule.stem.len() };
    let trace = TraceSubject::new(program, sources, [RecordedRun::new(&walker.records, stem)])
        .trace(ShownSteps::All);
    let picture = html! { (page::pictures(&trace)) (page::steps(&trace, 0)) }.into_string();

    // Go back to the selected state.
    let prefix_error = walker.replay(&schedule, position).err();
    errors.extend(run_error.or(prefix_error).map(|error| *error));
    let notes = html! {
        @for error in errors.iter().take(MAX_ERRORS) {
            p .bad { "error " (error.code.0) ": " (visible(&error.message)) }
            @for help in &error.help { p .note { "help: " (visible(help)) } }
        }
        @for note in &walker.notes { (note) }
    };
    WalkView {
        schedule: text,
        at: walker.records.len(),
        steps,
        notes: notes.into_string(),
        picture,
        state: state::show(&mut walker.simulation, sources, &walker.records).into_string(),
    }
}

/// Returns as much of a schedule as can be parsed, and the errors in the rest.
fn parse_leniently(program: &Program, text: &str) -> (Schedule, Vec<Diagnostic>) {
    if text.trim().is_empty() {
        return (Schedule::default(), Vec::new());
    }
    match parse(program, "schedule", text) {
        Ok(schedule) => (schedule, Vec::new()),
        Err((_, errors)) => (parse_prefix(program, text), errors),
    }
}

/// A simulation that records its steps, and collects notes for the user.
struct Walker<'p> {
    program: &'p Program,
    budget: &'p Budget,
    simulation: Simulation<'p>,
    /// The steps that the simulation has taken.
    records: Vec<StepRecord>,
    notes: Vec<Html>,
}

impl Walker<'_> {
    /// Takes the first `count` steps of a schedule from the start. Stops at an impossible step.
    fn replay(&mut self, schedule: &Schedule, count: usize) -> Result<(), Box<Diagnostic>> {
        self.simulation.reset();
        self.records.clear();
        for step in schedule.steps().take(count) {
            self.take_step(step)?;
        }
        Ok(())
    }

    fn take_step(&mut self, step: &ScheduledStep) -> Result<(), Box<Diagnostic>> {
        let index = self.records.len();
        if index == MAX_STEPS {
            let message = format!("the page shows at most {MAX_STEPS} steps");
            return Err(Box::new(Diagnostic::new(codes::BAD_REQUEST, message)));
        }
        match self.simulation.deliver(step) {
            Ok(record) => {
                self.records.push(record);
                Ok(())
            }
            Err(why) => {
                let node = step.node;
                let step = self.simulation.steps_taken(node) + 1;
                Err(Box::new(ImpossibleStep { index, node, step, why }.diagnostic(self.program)))
            }
        }
    }

    /// Notes the outcome of a schedule with a loop. Fails if it is not a fair run.
    fn note_outcome(&mut self, schedule: &Schedule) -> Result<(), Box<Diagnostic>> {
        if schedule.cycle.is_empty() {
            return Ok(());
        }
        let facts = match check_lasso(self.program, schedule, self.budget) {
            Ok(run) => listed(
                &describe_facts(self.program, &run.ultimate_model(self.program)),
                MAX_OUTCOME_FACTS,
            ),
            Err(error) => return Err(Box::new(error.diagnostic(self.program))),
        };
        self.notes.push(html! {
            p .outcome {
                "This fair run repeats forever from step " (schedule.stem.len() + 1)
                ". Permanently true: " code { (visible(&facts)) }
            }
        });
        Ok(())
    }

    /// Returns the schedule after an action in the current state, or `None` if the run stays as it
    /// is.
    fn act(&mut self, action: &WalkAction) -> Result<Option<Schedule>, Vec<Diagnostic>> {
        let mut stem: Vec<ScheduledStep> = self.records.iter().map(StepRecord::scheduled).collect();
        match action {
            WalkAction::Step { node, messages, fault } => {
                let unknown =
                    || vec![Diagnostic::new(codes::BAD_REQUEST, "this state has no such step")];
                let step =
                    self.selected_step(NodeId(*node), messages, *fault).ok_or_else(unknown)?;
                self.take_step(&step).map_err(|error| vec![*error])?;
                stem.push(step);
            }
            WalkAction::Finish => return Ok(Some(self.finish(stem))),
        }
        Ok(Some(Schedule::without_loop(stem)))
    }

    /// Returns the step that these indexes select, if they are valid.
    fn selected_step(
        &mut self,
        node: NodeId,
        messages: &[usize],
        fault: Option<usize>,
    ) -> Option<ScheduledStep> {
        if node.index() >= self.program.nodes.len() {
            return None;
        }
        let offers = offers(&mut self.simulation, node);
        if messages.iter().any(|&index| index >= offers.len()) {
            return None;
        }

        let mut selected_faults = Vec::new();
        if let Some(index) = fault {
            selected_faults.push(faults(self.program, &self.records, node).get(index)?.clone());
        }
        Some(step_receiving(node, &offers, messages).with_faults(selected_faults))
    }

    /// Continues a run by delivering all messages in rounds, until it repeats itself or reaches a
    /// limit.
    fn finish(&mut self, stem: Vec<ScheduledStep>) -> Schedule {
        let budget = Budget { max_transitions: MAX_STEPS, ..self.budget.with_half_the_time() };
        let mut run = machine::finish(self.program, &stem, &budget);
        match run.end {
            SimulationEnd::Closed(_) => {}
            // The replay of this step reports the error.
            SimulationEnd::RuntimeError(step, _) => run.schedule.stem.push(step),
            SimulationEnd::Stopped(bound) if run.records.len() < MAX_STEPS => {
                self.notes.push(html! {
                    p .open { "The run reached a limit (" (bound) ") before it repeated itself." }
                })
            }
            SimulationEnd::Stopped(_) | SimulationEnd::Left => self.notes.push(html! {
                p .open {
                    "The run does not repeat itself within "
                    (counted(run.records.len() as u64, "step")) "."
                }
            }),
        }
        run.schedule
    }
}
