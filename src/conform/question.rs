//! Finds a run that explains a log, and replays it.

use crate::matching::{Run, Search, Settings, Strategy, Taken};
use dedalus::program::{
    Fact, InitialFact, Kind, LocatedFact, Program, Property, PropertyKind, When,
};
use dedalus::schedule::{Delivered, Schedule};
use dedalus::source::{FileId, Span};
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use semantics::log::{LoggedStep, Options};
use semantics::violation::failing_step;
use semantics::{Impossible, Simulation, StepRecord, eval};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use verify::RuntimeFailure;
use verify::statistics::SearchStatistics;

/// The numbers of copies of a message that are counted, one after the other.
const CAPS: [u32; 5] = [4, 32, 256, 2048, 16384];

/// The strategies of the searches for one cap, one after the other. The numbers say how many states
/// each of them may have for each logged step and besides. The last one is only limited by the
/// budget.
const STRATEGIES: [(Strategy, Option<[usize; 2]>); 3] = [
    (Strategy::Early, Some([4, 20_000])),
    (Strategy::Late, Some([4, 100_000])),
    (Strategy::Early, None),
];

/// The reference evaluator needs time for all facts of a step. So it replays a run only until a
/// step has more facts than the first number, and all steps together have more than the second.
const MAX_REPLAYED: [usize; 2] = [64, 100_000];

/// The answer of `conform`.
#[derive(Debug)]
pub struct Answer {
    /// The result.
    pub result: Conformance,
    /// The costs of all searches.
    pub search: SearchStatistics,
}

/// Whether a run explains the log.
#[derive(Debug)]
pub enum Conformance {
    /// A run explains it, and violates no `never` property.
    Accepted(Explanation),
    /// Runs explain it, but each of them violates a `never` property.
    Violated {
        /// The index of the first logged step that no run without a violation explains together
        /// with all before it.
        logged: usize,
        /// The violation that comes nearest to this step.
        violation: Violation,
    },
    /// No run explains the logged step with this index and all logged steps before it.
    Refused {
        /// The index of the logged step.
        logged: usize,
        /// What the program could do instead. The attempts with the fewest differences come first.
        attempts: Vec<Attempt>,
        /// Logged steps of other nodes that no run explains either. The refused step may wait for
        /// one of them.
        suspects: Vec<usize>,
        /// The limit that ended the search for the first such step. If there is one, an earlier
        /// step may be wrong too.
        limit: Option<Bound>,
    },
    /// A limit was reached. The attempts are about the logged step with this index. It is the first
    /// one that no run has explained so far.
    Open {
        /// The limit.
        bound: Bound,
        /// The index of the logged step.
        logged: Option<usize>,
        /// What the program could do instead, in the runs that were found.
        attempts: Vec<Attempt>,
        /// Whether a run explains the whole log, but violates a `never` property. Then the step is
        /// the first one that no run without a violation has explained.
        is_explained: bool,
    },
}

/// A replayed run whose last step violates a `never` property.
#[derive(Debug)]
pub struct Violation {
    /// The property.
    pub property: Property,
    /// The facts of its relation, as the program spells them.
    pub facts: Vec<String>,
    /// The run.
    pub run: Explanation,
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
    /// The number of steps that the reference evaluator has taken. Of the others, only the
    /// deliveries were checked.
    pub evaluated: usize,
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
    /// The logged messages with too few copies in flight. If there are any, the step cannot be
    /// taken.
    pub absent: BTreeSet<Fact>,
    /// The step that comes nearest to the logged one, or why it cannot be taken.
    pub step: Result<StepRecord, Impossible>,
    /// The logged messages that this step does not send.
    pub unsent: BTreeSet<LocatedFact>,
    /// The messages that this step sends and the log lacks, if the log claims to have all.
    pub unlogged: BTreeSet<LocatedFact>,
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
    /// The index of the logged step in which the rule fails. `None` if the log does not have this
    /// step.
    pub logged: Option<usize>,
}

/// Finds a run of `program` that explains a log.
///
/// # Errors
/// Returns an error if no run was found that explains the log, and a rule fails in a step that was
/// tried.
///
/// # Panics
/// Panics if the search finds a run that is impossible or does not explain the log. This would be a
/// bug.
pub fn conform(
    program: &Program,
    log: &[LoggedStep],
    options: Options,
    budget: &Budget,
    update: &mut dyn FnMut(Progress),
) -> Result<Answer, Box<Failure>> {
    let mut program = program.clone();
    let mut initial = Vec::new();
    if options.has_inputs {
        let is_event =
            |fact: &Fact| program.relations[fact.relation.0 as usize].kind == Kind::Event;
        for given in program
            .facts
            .extract_if(.., |given| is_event(&given.fact) && given.when != When::Always)
        {
            let first = log.iter().find(|step| step.node == given.node);
            let confirming = first
                .filter(|step| given.when == When::Step(1) && step.input.contains(&given.fact));
            let together =
                confirming.into_iter().flat_map(|step| &step.input).filter(|fact| is_event(fact));
            initial.extend(together.map(|fact| InitialFact { fact: fact.clone(), ..given }));
        }
        initial.sort();
        initial.dedup();
        for rule in &mut program.environment.inputs {
            rule.limit = None;
        }
    }
    let mut case = Case {
        program,
        initial,
        log,
        options,
        budget,
        search: SearchStatistics::default(),
        is_explained: false,
    };
    let mut result = case.search_with_caps(update)?;
    let is_accepted = matches!(result, Conformance::Accepted(_));
    if is_accepted && let Some(at_start) = case.violated(0, &Run::default()).transpose() {
        result = case.confirmed(&Run::default(), at_start)?.unwrap_or(result);
    } else if case.is_explained {
        result = case.search_with_caps(update)?;
    }
    Ok(Answer { result, search: case.search })
}

/// Takes the run that was accepted for a log without `ordered`. If a short search shows that
/// `ordered` would make the log violate an invariant across nodes, returns the index of the logged
/// step at which it does, and the invariant.
pub fn violation_in_order(
    program: &Program,
    log: &[LoggedStep],
    options: Options,
    accepted: &Explanation,
    budget: &Budget,
) -> Option<(usize, Property)> {
    let is_global = program.nevers().any(|relation| program.relation(relation).observer);
    if options.ordered || !is_global || accepted.logged.iter().flatten().is_sorted() {
        return None;
    }
    let max_states = budget.max_states.min(16 * log.len() + 20_000);
    let short = Budget {
        max_states,
        max_transitions: budget.max_transitions.min(8 * max_states),
        ..budget.half()
    };
    match conform(program, log, Options { ordered: true, ..options }, &short, &mut |_| ())
        .ok()?
        .result
    {
        Conformance::Violated { logged, violation } => Some((logged, violation.property)),
        _ => None,
    }
}

/// Returns the first invariant that the current snapshot or the step `last` violates, with its
/// facts.
fn violated_invariant(
    simulation: &mut Simulation<'_>,
    last: &StepRecord,
) -> Result<Option<(Property, Vec<String>)>, Impossible> {
    let program = simulation.program();
    let is_observed = program.nevers().any(|relation| program.relation(relation).observer);
    let snapshot = if is_observed {
        simulation.whole_snapshot(false).map_err(Impossible::Observe)?
    } else {
        None
    };
    let mut facts = snapshot.unwrap_or_default();
    facts.retain(|fact| program.relation(fact.relation).observer);
    facts.extend(
        last.derived.iter().map(|fact| semantics::snapshot::located(program, last.node, fact)),
    );
    let nevers = program.properties.iter().filter(|property| property.kind == PropertyKind::Never);
    let shown = |relation| {
        Vec::from_iter(
            eval::naive::of_relation(&facts, relation).map(|fact| program.show_global_fact(fact)),
        )
    };
    Ok(nevers
        .map(|&property| (property, shown(property.relation)))
        .find(|(_, facts)| !facts.is_empty()))
}

/// The question, and the costs so far.
struct Case<'a> {
    /// The program. If the log has inputs, it has no events, and its `may` rules have no limits.
    program: Program,
    /// The events of each node's first logged step, if the program gives one of them `@1`. They are
    /// part of the initial state.
    initial: Vec<InitialFact>,
    log: &'a [LoggedStep],
    options: Options,
    budget: &'a Budget,
    search: SearchStatistics,
    /// Whether a run explains the log, but violates a property. Later searches leave out such runs.
    is_explained: bool,
}

impl Case<'_> {
    /// The answer if a limit was reached and nothing else is known.
    fn open(&self, bound: Bound) -> Conformance {
        Conformance::Open {
            bound,
            logged: None,
            attempts: Vec::new(),
            is_explained: self.is_explained,
        }
    }

    fn search_with_caps(
        &mut self,
        update: &mut dyn FnMut(Progress),
    ) -> Result<Conformance, Box<Failure>> {
        let mut result = self.open(Bound::Copies);
        for cap in CAPS {
            match (self.search(cap, update)?, &mut result) {
                (None, _) => continue,
                (Some(Conformance::Open { bound, .. }), Conformance::Refused { limit, .. }) => {
                    *limit = Some(bound);
                    break;
                }
                (Some(found), _) => result = found,
            }
            // A refusal is right with any cap. But if no run replays the lines before it, an
            // earlier line may be wrong too.
            if !matches!(result, Conformance::Refused { limit: Some(_), .. }) {
                break;
            }
        }
        Ok(result)
    }

    /// Searches with one strategy after the other. Returns `None` if the run that was found needs
    /// copies of messages that were not sent. Then more copies have to be counted.
    fn search(
        &mut self,
        cap: u32,
        update: &mut dyn FnMut(Progress),
    ) -> Result<Option<Conformance>, Box<Failure>> {
        // In a complete log, no message arrives without a line, so there is nothing to start over
        // for.
        for &(strategy, limit) in &STRATEGIES[if self.options.complete { 2 } else { 0 }..] {
            let left =
                self.budget.search_share().after(self.search.states, self.search.transitions);
            let own = limit.map_or(usize::MAX, |[each, besides]| each * self.log.len() + besides);
            let limited = Budget { max_states: left.max_states.min(own), ..left.clone() };
            let settings = Settings { cap, strategy, keeps_properties: self.is_explained };
            let mut search = Search::new(
                &self.program,
                self.log,
                &self.initial,
                self.options,
                settings,
                &limited,
            );
            let before = (self.search.states, self.search.transitions);
            let found = search.run(&mut |progress| update(progress.after(before.0, before.1)));
            let (states, transitions, local_steps) = search.statistics();
            self.search.states += states;
            self.search.transitions += transitions;
            self.search.local_steps += local_steps;
            self.search.searches += 1;
            let outcome = match found {
                Ok(Some(run)) => {
                    drop(search);
                    let explained = self.explained(&run, None);
                    self.is_explained |= run.violates && explained.is_ok();
                    return self.confirmed(&run, explained.map(Conformance::Accepted));
                }
                Ok(None) if self.is_explained => match search.violation() {
                    Ok(Some(run)) => {
                        let violated = self.violated(search.first_unexplained(), &run).transpose();
                        return self.confirmed(
                            &run,
                            violated.expect("internal error: no violation replays"),
                        );
                    }
                    Ok(None) => self.open(Bound::Copies),
                    Err(bound) => self.open(bound),
                },
                Ok(None) => self.refused(&mut search),
                Err(Bound::States) if own < left.max_states => continue,
                Err(bound) => {
                    let runs = if self.is_explained {
                        Vec::new()
                    } else {
                        search.attempts(16).unwrap_or_default()
                    };
                    let logged =
                        Some(search.first_unexplained()).filter(|&logged| logged < self.log.len());
                    Conformance::Open {
                        bound,
                        logged,
                        attempts: self.attempts(&runs),
                        is_explained: self.is_explained,
                    }
                }
            };
            let is_interrupted =
                matches!(outcome, Conformance::Open { bound: Bound::Interrupt, .. });
            let failure =
                search.failure().filter(|_| !is_interrupted).and_then(|run| self.failure(&run));
            return failure.map_or(Ok(Some(outcome)), Err);
        }
        unreachable!("internal error: the last strategy has no limit of its own")
    }

    /// Returns the answer after the replay of a run, or `None` if the run needs copies of messages
    /// that were not sent.
    fn confirmed(
        &self,
        run: &Run,
        replayed: Result<Conformance, Impossible>,
    ) -> Result<Option<Conformance>, Box<Failure>> {
        match replayed {
            Ok(outcome) => Ok(Some(outcome)),
            Err(Impossible::NotInFlight { .. }) => Ok(None),
            Err(why) => match why.bound() {
                Some(bound) => Ok(Some(self.open(bound))),
                // The first search does not evaluate history rules.
                None => Err(self
                    .failure(run)
                    .unwrap_or_else(|| panic!("internal error: an impossible run: {why:?}"))),
            },
        }
    }

    /// Returns the answer of a search that has found no run.
    fn refused(&self, search: &mut Search<'_>) -> Conformance {
        let logged = search.first_unexplained();
        let attempts = match search.attempts(usize::MAX) {
            Ok(runs) => self.attempts(&runs),
            Err(bound) => return self.open(bound),
        };
        // In other logs, a run can replace a later line by a step that is not logged.
        let needs_later_lines = self.options.has_inputs || self.options.complete;
        let waits = attempts.first().is_some_and(|attempt| !attempt.absent.is_empty());
        let mut suspects =
            if needs_later_lines && waits { search.unexplained() } else { Vec::new() };
        suspects.retain(|&other| self.log[other].node != self.log[logged].node);
        suspects.retain(|&other| {
            !self.options.ordered || self.log[other].first_line() < self.log[logged].line()
        });
        let limit = attempts.is_empty().then_some(Bound::Copies);
        Conformance::Refused { logged, attempts, suspects, limit }
    }

    /// Replays a run, and returns the answer if a property is violated right before its last step
    /// or after it.
    fn violated(&self, logged: usize, run: &Run) -> Result<Option<Conformance>, Impossible> {
        let program = self.with_inputs(run);
        let mut simulation = Simulation::new(&program, &self.budget.after_interrupt());
        for taken in &run.steps {
            self.take(taken, &mut simulation)?;
        }
        let mut steps = run.steps.len();
        let mut found = violated_invariant(&mut simulation, &StepRecord::default())?;
        if let (None, Some(last)) = (&found, &run.last) {
            let record = self.take(last, &mut simulation)?;
            found = violated_invariant(&mut simulation, &record)?;
            steps += 1;
        }
        let Some((property, facts)) = found else { return Ok(None) };
        let run = self.explanation(&program, run.all().take(steps), steps);
        Ok(Some(Conformance::Violated { logged, violation: Violation { property, facts, run } }))
    }

    /// Returns the runtime error of a run, if the reference evaluator confirms it.
    fn failure(&self, run: &Run) -> Option<Box<Failure>> {
        let program = self.with_inputs(run);
        let Explanation { mut schedule, instance, logged, .. } =
            self.explanation(&program, run.all(), 0);
        let mut failing = failing_step(&program, &schedule);
        if failing.is_none() {
            // The snapshot before the last step anticipates its events, so an observer may fail
            // there alone.
            schedule.stem.pop();
            failing = failing_step(&program, &schedule);
        }
        let failing = failing.filter(|step| step.why.bound().is_none())?;
        let (Impossible::Eval(error) | Impossible::Observe(error)) = failing.why else {
            return None;
        };
        schedule.stem.truncate(failing.index + 1);
        let logged = logged[..schedule.stem.len()].last().copied().flatten();
        Some(Box::new(Failure {
            instance,
            logged,
            report: RuntimeFailure { error: error.into(), schedule },
            program,
        }))
    }

    /// Returns the program with the events of the log, at the steps at which they arrive in a run.
    fn with_inputs(&self, run: &Run) -> Program {
        let mut program = self.program.clone();
        let mut steps = vec![0; program.nodes.len()];
        for Taken { step, logged, .. } in run.all() {
            let taken = &mut steps[step.node.0 as usize];
            *taken += 1;
            let inputs = logged.iter().flat_map(|&logged| &self.log[logged].input);
            let events =
                inputs.filter(|fact| self.program.relation(fact.relation).kind == Kind::Event);
            program.facts.extend(events.map(|fact| InitialFact {
                node: step.node,
                when: When::Step(*taken),
                fact: fact.clone(),
                span: Span::new(FileId(0), 0, 0),
            }));
        }
        program
            .facts
            .extend(self.initial.iter().filter(|given| steps[given.node.0 as usize] == 0).cloned());
        program.facts.sort();
        program
    }

    fn explanation<'t>(
        &self,
        program: &Program,
        steps: impl Iterator<Item = &'t Taken>,
        evaluated: usize,
    ) -> Explanation {
        let (stem, logged) = steps.map(|taken| (taken.step.clone(), taken.logged)).unzip();
        let instance = self.options.has_inputs.then(|| instance(program));
        Explanation { schedule: Schedule { stem, cycle: Vec::new() }, instance, logged, evaluated }
    }

    /// Takes a step with the reference evaluator, and checks it against its line.
    fn take(
        &self,
        taken: &Taken,
        simulation: &mut Simulation<'_>,
    ) -> Result<StepRecord, Impossible> {
        let record = simulation.deliver(&taken.step)?;
        let is_shown = taken.logged.is_none_or(|logged| {
            self.log[logged].is_shown_by(&record, simulation.program(), self.options)
        });
        assert!(is_shown, "internal error: a step is not as the log says: {record:?}");
        Ok(record)
    }

    /// Replays a run without its last step, and then calls `then`.
    fn explained(
        &self,
        run: &Run,
        then: Option<&mut dyn FnMut(&mut Simulation<'_>)>,
    ) -> Result<Explanation, Impossible> {
        let program = self.with_inputs(run);
        let mut simulation = Simulation::new(&program, &self.budget.after_interrupt());
        let (mut evaluated, mut facts) = (0, [0, 0]);
        while let Some(taken) = run
            .steps
            .get(evaluated)
            .filter(|_| facts[0] <= MAX_REPLAYED[0] || facts[1] <= MAX_REPLAYED[1])
        {
            let derived = self.take(taken, &mut simulation)?.derived.len();
            (evaluated, facts) = (evaluated + 1, [derived, facts[1] + derived]);
        }
        let node = run.last.as_ref().map(|last| last.step.node);
        let latest = run.steps.iter().rposition(|taken| Some(taken.step.node) == node);
        for (index, Taken { step, sent, .. }) in run.steps.iter().enumerate().skip(evaluated) {
            let next = if Some(index) == latest { run.carried.clone() } else { BTreeSet::new() };
            simulation.deliver_with(
                step,
                eval::StepResult { derived: BTreeSet::new(), next, sent: sent.clone() },
            )?;
        }
        then.into_iter().for_each(|then| then(&mut simulation));
        Ok(self.explanation(&program, run.steps.iter(), evaluated))
    }

    fn attempts(&self, runs: &[Run]) -> Vec<Attempt> {
        runs.iter().filter_map(|run| self.attempt(run)).collect()
    }

    /// Replays a run up to its last step, and finds out what that step would do. Returns `None` if
    /// the run needs copies that were not sent, or if a limit is reached.
    fn attempt(&self, run: &Run) -> Option<Attempt> {
        let (Taken { step, logged, .. }, mut found) = (run.last.as_ref()?, None);
        let mut take_last = |simulation: &mut Simulation<'_>| {
            let buffer = simulation.in_flight_to(step.node);
            let copies = |all: &[Delivered], fact: &Fact| -> u64 {
                all.iter().filter(|one| one.fact == *fact).map(|one| one.copies).sum()
            };
            let wanted = step.deliver.iter().map(|one| &one.fact);
            let absent = wanted
                .filter(|fact| copies(&buffer, fact) < copies(&step.deliver, fact))
                .cloned()
                .collect();
            found = Some((
                buffer.into_iter().map(|one| one.fact).collect(),
                absent,
                simulation.deliver(step),
            ));
        };
        let before = self.explained(run, Some(&mut take_last)).ok()?;
        let (in_flight, absent, step) = found?;
        let line = &self.log[(*logged)?];
        let unsent = step.iter().flat_map(|record| line.unsent(record)).collect();
        let unlogged = step
            .iter()
            .flat_map(|record| line.unlogged(record, &self.program, self.options))
            .collect();
        Some(Attempt {
            before,
            carried: run.carried.clone(),
            in_flight,
            absent,
            step,
            unsent,
            unlogged,
        })
    }
}

/// Returns the network and the input facts of a program, as a text for `--instance`.
fn instance(program: &Program) -> String {
    let nodes: Vec<String> = program.node_ids().map(|node| program.show_node(node)).collect();
    let mut text = format!("nodes {};", nodes.join(", "));
    for given in &program.facts {
        let relation = program.relation(given.fact.relation);
        if !relation.is_edb() || relation.builtin || relation.name == verify::read::LOCATION_MARKER
        {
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
