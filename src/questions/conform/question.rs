//! Finds a run that explains a log, and replays it.

use super::Options;
use super::log::LoggedStep;
use super::search::{Found, Search, Strategy, Taken};
use dedalus::program::{Fact, InitialFact, Kind, Program, When};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use dedalus::source::{FileId, Span};
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use semantics::{Impossible, Simulation, StepRecord};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use verify::RuntimeFailure;
use verify::instance::figures::Figures;

/// The numbers of copies of a message that are counted, one after the other.
const CAPS: [u32; 5] = [4, 32, 256, 2048, 16384];

/// The strategies of the searches for one cap, one after the other. The numbers say how many states each of them may
/// have for each logged step and besides. The last one is only limited by the budget.
const STRATEGIES: [(Strategy, Option<[usize; 2]>); 3] =
    [(Strategy::Early, Some([4, 20_000])), (Strategy::Late, Some([4, 100_000])), (Strategy::Early, None)];

/// The answer of `conform`.
#[derive(Debug)]
pub struct Answer {
    /// The result.
    pub result: Outcome,
    /// The costs of all searches.
    pub figures: Figures,
}

/// Whether a run explains the log.
#[derive(Debug)]
pub enum Outcome {
    /// A run explains it.
    Accepted(Explanation),
    /// No run explains the logged step with this index and all logged steps before it.
    Refused {
        /// The index of the logged step.
        logged: usize,
        /// What the program could do instead. The attempts with the fewest differences come first.
        attempts: Vec<Attempt>,
        /// Logged steps of other nodes that no run explains either. The refused step may wait for one of them.
        suspects: Vec<usize>,
        /// The limit that ended the search for the first such step. If there is one, an earlier step may be wrong too.
        limit: Option<Bound>,
    },
    /// A limit was reached. The attempts are about the logged step with this index. It is the first one that no run has
    /// explained so far.
    Open {
        /// The limit.
        bound: Bound,
        /// The index of the logged step.
        logged: Option<usize>,
        /// What the program could do instead, in the runs that were found.
        attempts: Vec<Attempt>,
    },
}

/// A replayed run.
#[derive(Debug, Clone)]
pub struct Explanation {
    /// The steps.
    pub schedule: Schedule,
    /// The network and the facts of the run, if the log has inputs.
    pub instance: Option<String>,
    /// For each step, the index of the logged step that it explains.
    pub logged: Vec<Option<usize>>,
}

/// A run that explains everything before a logged step, and what the node could do then.
#[derive(Debug, Clone)]
pub struct Attempt {
    /// The run, without the attempted step.
    pub before: Explanation,
    /// The facts that the node has kept from its last step.
    pub carried: BTreeSet<Fact>,
    /// The messages in flight to the node.
    pub in_flight: BTreeSet<Fact>,
    /// The logged messages with too few copies in flight. If there are any, the step cannot be taken.
    pub absent: BTreeSet<Fact>,
    /// The step that comes nearest to the logged one.
    pub step: Option<StepRecord>,
}

/// A rule that fails with a runtime error. This may be why no run explains the log.
#[derive(Debug)]
pub struct Failure {
    /// The error, and a run that leads to it.
    pub report: RuntimeFailure,
    /// The program, with the inputs of the log.
    pub program: Program,
    /// The network and the facts of the run, if the log has inputs.
    pub instance: Option<String>,
    /// The index of the logged step in which the rule fails. `None` if the log does not have this step.
    pub logged: Option<usize>,
}

/// Finds a run of `program` that explains a log. If `has_inputs` is true, the inputs of the log replace the events of
/// the program.
///
/// # Errors
/// Returns an error if no run was found that explains the log, and a rule fails in a step that was tried.
///
/// # Panics
/// Panics if the search finds a run that is impossible or does not explain the log. This would be a bug.
pub fn conform(
    program: &Program,
    log: &[LoggedStep],
    has_inputs: bool,
    options: Options,
    budget: &Budget,
    update: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<Failure>> {
    let mut program = program.clone();
    if has_inputs {
        let is_event = |fact: &Fact| program.relations[fact.relation.0 as usize].kind == Kind::Event;
        program.facts = program.facts.iter().filter(|given| !is_event(&given.fact)).cloned().collect();
    }
    let mut case = Case { program, log, has_inputs, options, budget, figures: Figures::default() };
    let mut result = open(Bound::Copies);
    for cap in CAPS {
        match (case.search(cap, update)?, &mut result) {
            (None, _) => continue,
            (Some(Outcome::Open { bound, .. }), Outcome::Refused { limit, .. }) => {
                *limit = Some(bound);
                break;
            }
            (Some(found), _) => result = found,
        }
        // A refusal is right with any cap. But if no run replays the lines before it, an earlier line may be wrong too.
        if !matches!(result, Outcome::Refused { limit: Some(_), .. }) {
            break;
        }
    }
    Ok(Answer { result, figures: case.figures })
}

/// The answer if a limit was reached and nothing else is known.
fn open(bound: Bound) -> Outcome {
    Outcome::Open { bound, logged: None, attempts: Vec::new() }
}

fn scheduled(step: &Taken) -> ScheduledStep {
    let copies = step.received.iter().map(|fact| Delivered { fact: fact.clone(), from: None, copies: 1 });
    ScheduledStep::of(step.node, copies)
}

/// The question, and the costs so far.
struct Case<'a> {
    /// The program, without events if the log has inputs.
    program: Program,
    log: &'a [LoggedStep],
    has_inputs: bool,
    options: Options,
    budget: &'a Budget,
    figures: Figures,
}

impl Case<'_> {
    /// Searches with one strategy after the other. Returns `None` if the run that was found needs copies of messages
    /// that were not sent. Then more copies have to be counted.
    fn search(&mut self, cap: u32, update: &mut dyn FnMut(Progress)) -> Result<Option<Outcome>, Box<Failure>> {
        for (strategy, limit) in STRATEGIES {
            let left = self.budget.search_share().after(self.figures.states, self.figures.transitions);
            let own = limit.map_or(usize::MAX, |[each, besides]| each * self.log.len() + besides);
            let limited = Budget { max_states: left.max_states.min(own), ..left.clone() };
            let mut search = Search::new(&self.program, self.log, self.options, (cap, strategy), &limited);
            let (states, transitions) = (self.figures.states, self.figures.transitions);
            let found = search.run(&mut |progress| update(progress.after(states, transitions)));
            self.figures.states += search.states();
            self.figures.transitions += search.transitions;
            self.figures.local_steps += search.local_steps();
            self.figures.searches += 1;
            let outcome = match found {
                Ok(Found::Run(run)) => return Ok(self.accepted(&run)),
                Ok(Found::Refused { logged, nearest }) => self.refused(logged, &nearest, &search),
                Err(Bound::States) if own < left.max_states => continue,
                Err(bound) => match search.nearest() {
                    Ok(Found::Refused { logged, nearest }) => {
                        Outcome::Open { bound, logged: Some(logged), attempts: self.attempts(&nearest) }
                    }
                    _ => open(bound),
                },
            };
            let is_interrupted = matches!(outcome, Outcome::Open { bound: Bound::Interrupt, .. });
            return self.failure(&search).filter(|_| !is_interrupted).map_or(Ok(Some(outcome)), Err);
        }
        unreachable!("internal error: the last strategy has no limit of its own")
    }

    /// Replays a run that the search found. Returns `None` if the run needs copies of messages that were not sent.
    fn accepted(&self, run: &[Taken]) -> Option<Outcome> {
        match self.explained(run) {
            Ok(explanation) => Some(Outcome::Accepted(explanation)),
            Err(Impossible::NotInFlight { .. }) => None,
            Err(why) => match why.bound() {
                Some(bound) => Some(open(bound)),
                None => panic!("internal error: a run that explains the log is impossible: {why:?}"),
            },
        }
    }

    /// Returns the answer for a logged step that no run explains.
    fn refused(&self, logged: usize, nearest: &[Vec<Taken>], search: &Search<'_>) -> Outcome {
        let attempts = self.attempts(nearest);
        // In other logs, a run can replace a later line by a step that is not logged.
        let needs_later_lines = self.has_inputs || self.options.complete;
        let waits = attempts.first().is_some_and(|attempt| !attempt.absent.is_empty());
        let mut suspects = if needs_later_lines && waits { search.unexplained() } else { Vec::new() };
        suspects.retain(|&other| self.log[other].node != self.log[logged].node);
        suspects.retain(|&other| !self.options.ordered || self.log[other].first_line() < self.log[logged].line());
        let limit = attempts.is_empty().then_some(Bound::Copies);
        Outcome::Refused { logged, attempts, suspects, limit }
    }

    /// Returns a runtime error that a search has met, if the reference evaluator confirms it.
    fn failure(&self, search: &Search<'_>) -> Option<Box<Failure>> {
        let (error, run) = search.failure()?;
        self.explained(&run).err().filter(|why| matches!(why, Impossible::Eval(_)) && why.bound().is_none())?;
        let program = self.with_inputs(&run);
        let schedule = Schedule { stem: run.iter().map(scheduled).collect(), cycle: Vec::new() };
        Some(Box::new(Failure {
            instance: self.has_inputs.then(|| instance(&program)),
            logged: run.last()?.logged,
            report: RuntimeFailure { error, schedule },
            program,
        }))
    }

    /// Returns the program with the inputs of the log, at the steps at which they arrive in a run.
    fn with_inputs(&self, run: &[Taken]) -> Program {
        let mut program = self.program.clone();
        let mut steps = vec![0; program.nodes.len()];
        for step in run {
            let taken = &mut steps[step.node.0 as usize];
            *taken += 1;
            let inputs = step.logged.iter().flat_map(|&logged| &self.log[logged].input);
            program.facts.extend(inputs.map(|fact| InitialFact {
                node: step.node,
                when: When::Step(*taken),
                fact: fact.clone(),
                span: Span::new(FileId(0), 0, 0),
            }));
        }
        program.facts.sort();
        program
    }

    /// Replays a run and checks that it explains the log, step by step.
    fn explained(&self, run: &[Taken]) -> Result<Explanation, Impossible> {
        let program = self.with_inputs(run);
        let mut simulation = Simulation::new(&program, &self.budget.after_interrupt());
        self.replay(run, &mut simulation)?;
        Ok(Explanation {
            schedule: Schedule { stem: run.iter().map(scheduled).collect(), cycle: Vec::new() },
            instance: self.has_inputs.then(|| instance(&program)),
            logged: run.iter().map(|step| step.logged).collect(),
        })
    }

    fn replay(&self, run: &[Taken], simulation: &mut Simulation<'_>) -> Result<(), Impossible> {
        for step in run {
            let record = simulation.deliver(&scheduled(step))?;
            let is_shown = step.logged.is_none_or(|logged| self.log[logged].is_shown_by(&self.program, &record));
            assert!(is_shown, "internal error: a step is not as the log says: {record:?}");
        }
        Ok(())
    }

    fn attempts(&self, runs: &[Vec<Taken>]) -> Vec<Attempt> {
        runs.iter().filter_map(|run| self.attempt(run)).collect()
    }

    /// Replays a run up to its last step, and finds out what that step would do. Returns `None` if the run needs copies
    /// that were not sent, or if a limit is reached.
    fn attempt(&self, run: &[Taken]) -> Option<Attempt> {
        let (last, before) = run.split_last()?;
        let explanation = self.explained(before).ok()?;
        let program = self.with_inputs(run);
        let mut simulation = Simulation::new(&program, &self.budget.after_interrupt());
        self.replay(before, &mut simulation).ok()?;
        let buffer = simulation.in_flight_to(last.node);
        let is_absent =
            |wanted: &Delivered| !buffer.iter().any(|one| one.fact == wanted.fact && one.copies >= wanted.copies);
        let absent: BTreeSet<Fact> =
            scheduled(last).deliver.into_iter().filter(is_absent).map(|one| one.fact).collect();
        let in_flight = buffer.into_iter().map(|one| one.fact).collect();
        let carried = simulation.carried(last.node).clone();
        let step = if absent.is_empty() { simulation.deliver(&scheduled(last)).ok() } else { None };
        Some(Attempt { before: explanation, carried, in_flight, absent, step })
    }
}

/// Returns the network and the input facts of a program, as a text for `--instance`.
fn instance(program: &Program) -> String {
    let nodes: Vec<String> = program.node_ids().map(|node| program.show_node(node)).collect();
    let mut text = format!("nodes {};", nodes.join(", "));
    for given in &program.facts {
        let relation = program.relation(given.fact.relation);
        if !relation.is_edb() || relation.builtin {
            continue;
        }
        let when = match given.when {
            When::Step(step) => format!("@{step}"),
            When::Always if relation.normalised => "@1".to_string(),
            When::Always => String::new(),
        };
        let _ = write!(text, " {}{when};", program.show_fact(given.node, &given.fact));
    }
    text
}
