//! Changes a run as the user asks, replays it with the reference evaluator, and shows it.

use crate::offers::{faults, offers, step};
use crate::reach::{Goal, Reach, reach};
use crate::state::{self, MAX_LISTED};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape::line as visible;
use dedalus::program::{NodeId, Program, RelationId};
use dedalus::schedule::parse::{parse, parse_prefix};
use dedalus::schedule::{Schedule, ScheduledStep, show_copy, show_input};
use dedalus::source::SourceMap;
use maud::{Markup, html};
use report::trace::{MAX_STEPS, page};
use report::words::{counted, listed, shown};
use semantics::budget::Budget;
use semantics::eval::EvalError;
use semantics::replay::ImpossibleStep;
use semantics::{Simulation, StepRecord, check_lasso};
use serde::{Deserialize, Serialize};
use witness::run::{End, Rounds, interact};
use witness::trace::{Recorded, Subject};

/// A state of a run, and what to do there.
#[derive(Debug, Deserialize)]
pub struct Walk {
    /// The run, as a schedule in text. It may be empty.
    pub schedule: String,
    /// The number of steps before the state. `None` stands for the end of the run.
    pub at: Option<usize>,
    /// What to do. `None` only shows the state.
    pub action: Option<Action>,
}

/// Something that the user does in a state. New steps replace the rest of the run.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Action {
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
    /// Adds steps that make this fact true, or any fact of the relation with this name.
    Reach(String),
}

/// A run and one of its states, for the page. All names from the program are escaped in its HTML.
#[derive(Debug, Serialize)]
pub struct View {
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
    /// The names of the relations that the user can ask about.
    pub relations: Vec<String>,
}

/// Returns the run after the action. If a step of the schedule is impossible, the view has the
/// steps before it.
pub fn walk(program: &Program, sources: &SourceMap, request: &Walk, budget: &Budget) -> View {
    let simulation = Simulation::remembering(program, budget);
    let mut walker = Walker { program, budget, simulation, records: Vec::new(), notes: Vec::new() };
    let (mut text, mut at) = (request.schedule.clone(), request.at.unwrap_or(usize::MAX));
    let parsed = if text.trim().is_empty() {
        Ok(Schedule::default())
    } else {
        parse(program, "schedule", &text)
    };
    let (mut schedule, mut mistakes) = match parsed {
        Ok(schedule) => (schedule, Vec::new()),
        Err((_, mistakes)) => (parse_prefix(program, &text), mistakes),
    };
    if let Some(action) = &request.action {
        walker.replay(&schedule, at);
        match walker.act(action) {
            Ok(Some(new)) => {
                (text, schedule, at, mistakes) = (new.show(program), new, usize::MAX, Vec::new())
            }
            Ok(None) => {}
            Err(more) => mistakes.extend(more),
        }
    }
    let mistake = walker.replay(&schedule, usize::MAX).or_else(|| walker.outcome(&schedule));
    let steps = walker.records.len();
    let stem = if mistake.is_some() { steps } else { schedule.stem.len() };
    let trace = Subject::new(program, sources, [Recorded::new(&walker.records, stem)]).trace(true);
    let picture =
        html! { svg .markers { (page::markers()) } (page::steps(&trace, 0)) }.into_string();
    mistakes.extend(mistake.or(walker.replay(&schedule, at)));
    let notes = html! {
        @for mistake in mistakes.iter().take(8) {
            p .bad { "error " (mistake.code.0) ": " (visible(&mistake.message)) }
            @for help in &mistake.help { p .note { "help: " (visible(help)) } }
        }
        @for note in &walker.notes { (note) }
    };
    let derived =
        (0..program.relations.len() as u32).map(RelationId).filter(|&id| !program.is_hidden(id));
    let derived = derived.map(|id| program.relation(id)).filter(|relation| !relation.is_edb());
    View {
        schedule: text,
        at: walker.records.len(),
        steps,
        notes: notes.into_string(),
        picture,
        state: state::show(&mut walker.simulation, sources, &walker.records).into_string(),
        relations: derived.map(|relation| relation.name.clone()).collect(),
    }
}

struct Walker<'p> {
    program: &'p Program,
    budget: &'p Budget,
    simulation: Simulation<'p>,
    /// The steps that the simulation has taken.
    records: Vec<StepRecord>,
    notes: Vec<Markup>,
}

impl Walker<'_> {
    /// Takes the first `count` steps of a schedule from the start. Returns the reason if it has to
    /// stop earlier.
    fn replay(&mut self, schedule: &Schedule, count: usize) -> Option<Diagnostic> {
        self.simulation.restart();
        self.records.clear();
        schedule.steps().take(count).find_map(|step| self.take(step))
    }

    /// Takes a step. Returns the reason if that is not possible.
    fn take(&mut self, step: &ScheduledStep) -> Option<Diagnostic> {
        let (index, node) = (self.records.len(), step.node);
        if index == MAX_STEPS {
            return Some(Diagnostic::new(
                codes::BAD_REQUEST,
                format!("the page shows at most {MAX_STEPS} steps"),
            ));
        }
        let why = self.simulation.deliver(step).map(|record| self.records.push(record)).err()?;
        Some(
            ImpossibleStep { index, node, step: self.simulation.steps_taken(node) + 1, why }
                .diagnostic(self.program),
        )
    }

    /// Notes the outcome of a schedule with a loop. Returns the reason if it is not a fair run.
    fn outcome(&mut self, schedule: &Schedule) -> Option<Diagnostic> {
        schedule.cycle.first()?;
        let facts = match check_lasso(self.program, schedule, self.budget) {
            Ok(run) => listed(&shown(self.program, &run.ultimate_model(self.program)), 40),
            Err(error) => return Some(error.diagnostic(self.program)),
        };
        self.notes.push(html! {
            p .outcome {
                "This fair run repeats forever from step " (schedule.stem.len() + 1) ". Permanently true: "
                code { (visible(&facts)) }
            }
        });
        None
    }

    /// Returns the schedule after an action in the current state, or `None` if the run stays as it
    /// is.
    fn act(&mut self, action: &Action) -> Result<Option<Schedule>, Vec<Diagnostic>> {
        let mut stem: Vec<ScheduledStep> = self.records.iter().map(StepRecord::scheduled).collect();
        match action {
            Action::Step { node, messages, fault } => {
                let unknown =
                    || vec![Diagnostic::new(codes::BAD_REQUEST, "this state has no such step")];
                let step = self.chosen(NodeId(*node), messages, *fault).ok_or_else(unknown)?;
                if let Some(mistake) = self.take(&step) {
                    return Err(vec![mistake]);
                }
                stem.push(step);
            }
            Action::Finish => return Ok(Some(self.finish(stem))),
            Action::Reach(text) => match self.reach(text.trim())? {
                steps if steps.is_empty() => return Ok(None),
                steps => stem.extend(steps),
            },
        }
        Ok(Some(Schedule { stem, cycle: Vec::new() }))
    }

    /// Returns the step that these indexes select, if they are valid.
    fn chosen(
        &mut self,
        node: NodeId,
        messages: &[usize],
        fault: Option<usize>,
    ) -> Option<ScheduledStep> {
        self.program.nodes.get(node.0 as usize)?;
        let (offers, possible) =
            (offers(&mut self.simulation, node), faults(self.program, &self.records, node));
        let faults =
            fault.into_iter().map(|index| possible.get(index).cloned()).collect::<Option<_>>()?;
        messages
            .iter()
            .all(|&index| index < offers.len())
            .then(|| step(node, &offers, messages).with_faults(faults))
    }

    fn finish(&mut self, stem: Vec<ScheduledStep>) -> Schedule {
        let budget = Budget { max_transitions: MAX_STEPS, ..self.budget.half() };
        let mut run = interact(self.program, &mut Rounds(stem.into_iter()), &budget);
        match run.end {
            End::Closed(_) => {}
            // The replay of this step reports the error.
            End::RuntimeError(step, _) => run.schedule.stem.push(step),
            End::Stopped(bound) if run.records.len() < MAX_STEPS => self.notes.push(html! {
                p .open { "The run reached a limit (" (bound) ") before it repeated itself." }
            }),
            End::Stopped(_) | End::Left => self.notes.push(html! {
                p .open { "The run does not repeat itself within " (counted(run.records.len() as u64, "step")) "." }
            }),
        }
        run.schedule
    }

    /// Notes whether a fact can become true, and returns the steps that lead to it.
    fn reach(&mut self, text: &str) -> Result<Vec<ScheduledStep>, Vec<Diagnostic>> {
        let (program, budget) = (self.program, self.budget.search_share());
        let goal = Goal::parse(program, text)?;
        // This simulation stops early enough to show the answer.
        let mut simulation = Simulation::remembering(program, &budget);
        simulation.rewind(self.simulation.moment());
        let found = reach(&mut simulation, &goal, &budget);
        if let Some(broken) = program.broken_law() {
            return Err(vec![broken]);
        }
        let fact = html! { code { (visible(text)) } };
        self.notes.push(html! {
            @match &found {
                Ok(Reach::Possible { steps, .. }) if steps.is_empty() => { p { (fact) " already holds in this state." } },
                Ok(Reach::Possible { steps, is_shortest }) => {
                    p {
                        b .good { "possible: " } (fact) " holds after these steps, which are now part of the run. "
                        @if *is_shortest { "No shorter trace exists." } @else { "A shorter trace may exist." }
                    }
                    ol start=(self.records.len() + 1) { @for step in steps { li { (arrival(program, step)) } } }
                },
                Ok(Reach::Impossible { states }) => {
                    p {
                        b .bad { "impossible: " } "no order of messages makes " (fact) " true from this state, without "
                        "further faults. The complete search has " (counted(*states as u64, "state")) "."
                    }
                },
                Err(error) => {
                    p {
                        b .open { "inconclusive: " } (fact) " may or may not be reachable. "
                        @if let EvalError::Stopped(bound) = error { "The search reached its limit (" (bound) ")." }
                        @else { "A step of the search fails: " (state::reason(*error)) "." }
                    }
                },
            }
        });
        Ok(if let Ok(Reach::Possible { steps, .. }) = found { steps } else { Vec::new() })
    }
}

/// Returns in words what arrives in a step.
fn arrival(program: &Program, step: &ScheduledStep) -> Markup {
    let messages: Vec<String> =
        step.deliver.iter().map(|message| show_copy(program, step.node, message)).collect();
    html! {
        (visible(&program.show_node(step.node)))
        @if let Some(offer) = &step.input { " takes the input " code { (visible(&show_input(program, step.node, offer))) } }
        @else if messages.is_empty() { " takes a step" } @else { " gets " code { (visible(&listed(&messages, MAX_LISTED))) } }
    }
}
