//! Decides confluence up to `choice` relations and inputs (semantics §3 and §5).
//!
//! The notion is our own. It is closest to observational determinism (Zdancewic and Myers,
//! *Observational determinism for concurrent program security*, CSFW 2003): runs that agree on one
//! part of their behavior must also agree on another.
//!
//! - Runs without faults that agree on the `choice` relations must agree on every output.
//! - A choice does not excuse the effect of a fault: for each run with faults, some run without
//!   must have the same outputs and choices, apart from crashed nodes.
//! - Both conditions are about runs in which each node gets the same inputs from `may` rules. Runs
//!   with inputs that only a fault enables are not compared.
//!
//! **Example.** Node `a` sends `bid(1)` and `bid(2)` to `b`, where the first to arrive wins.
//!
//! ```text
//! winner(min<X>)@next :- bid(X), notin winner(_);
//! keep winner;
//! price(X) :- winner(X);
//! output price;  choice winner;
//! ```
//!
//! With `winner` as a further output, the ultimate models are {`winner(1)`, `price(1)`} and
//! {`winner(2)`, `price(2)`}. No two models have the same winner, so the instance is confluent.
//!
//! **Method.** The liveness search compares the outcomes itself if it can. Otherwise, we list all
//! ultimate models of outputs and choices, list them again without faults, compare them
//! ([`endings`]), and search for a run with each of two that conflict. Confluence holds only if the
//! lists are complete. Results about properties carry over as they are.

mod endings;

use crate::knowledge::{DivergentRuns, Evidence, KnownStatus, StopReason};
use crate::task::{OutcomeDetail, ProgramArena, Task, TaskAim, TaskEnd};
use dedalus::program::{FaultLimits, Feature, LocatedFact, Program};
use dedalus::schedule::Schedule;
use endings::{Conflict, Differences, EndingsByInputs, RunSpec, endings_by_inputs};
use semantics::budget::Bound;
use std::ops::ControlFlow::{self, Break, Continue};
use tracing::info;

pub(crate) const NAME: &str = "choice";

/// The maximum number of ultimate models to compare.
const MAX_MODELS: usize = 1 << 16;

/// This module implements the meaning of `choice`. Without it, a race for a choice would count as a
/// divergence, so it must support every feature.
pub(super) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        SortedSends | Causal | Durations => true,
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
        Connections | Disconnects | CrashNotices => true,
    }
}

/// Returns the program whose outputs are the outputs and the choices of `program`.
pub(crate) fn with_choices_as_outputs(program: &Program) -> Program {
    let mut outputs = program.outputs.clone();
    outputs.extend(program.choices.iter().filter(|choice| !program.outputs.contains(choice)));
    Program { outputs, choices: Vec::new(), ..program.clone() }
}

/// A comparison of outcomes, as a state machine that asks for one search after another.
pub(crate) struct ChoiceComparison<'d> {
    /// The program with its `choice` declarations.
    program: &'d Program,
    programs: &'d ProgramArena,
    /// The search for all models of outputs and choices.
    listing_task: Task<'d>,
    awaited: Awaited<'d>,
    /// The result so far.
    evidence: Evidence,
}

/// The result that a comparison is waiting for.
enum Awaited<'d> {
    /// The liveness search's own comparison. Unlike a list of models, it does not have to show that
    /// each outcome belongs to a real run.
    Verdict,
    /// The result of the listing task.
    Models,
    /// The same list for the program without faults.
    ModelsWithoutFaults,
    /// A run that ends with a *contested* fact, in which two outcomes differ although they should
    /// agree. `next_task` will look for one that does not.
    RunWithFact { fact: LocatedFact, next_task: Box<Task<'d>> },
    /// A run that ends without the fact, whereas `holds` ends with it.
    RunWithoutFact { fact: LocatedFact, holds: Schedule },
}

/// Either the final evidence of a comparison, or the next task that it needs.
type NextStep<'d> = ControlFlow<Evidence, Task<'d>>;

/// Says that a list of models may be incomplete.
struct MissingModels {
    /// `None` if the search reached no limit, but had to approximate message counts.
    reason: Option<StopReason>,
}

impl<'d> ChoiceComparison<'d> {
    /// Turns a task into the first one of a comparison, if its program needs one.
    pub(crate) fn start(task: &mut Task<'d>, programs: &'d ProgramArena) -> Option<Self> {
        let program = task.program;
        let has_choices = !program.choices.is_empty();
        let may_excuse_differences = has_choices || program.compares_inputs();
        if !may_excuse_differences || task.is_about_safety() {
            return None;
        }

        task.program = programs.alloc(with_choices_as_outputs(program));
        task.simplifications.push(NAME);
        let mut listing_task = task.clone();
        listing_task.options.max_models = task.options.max_models.max(MAX_MODELS);
        listing_task.options.detail = OutcomeDetail::Models;

        // An outcome with faults is excused only if a real run without faults has it too, and that
        // takes the lists of models.
        let awaited = if has_choices && program.faults.allow_any() {
            task.options = listing_task.options;
            Awaited::Models
        } else {
            task.choices = Some(&program.choices);
            Awaited::Verdict
        };
        let evidence = Evidence::default();
        Some(ChoiceComparison { program, programs, listing_task, awaited, evidence })
    }

    /// Takes the result of the latest task. Returns the next task, or the evidence about the
    /// program.
    pub(crate) fn add_result(&mut self, result: Evidence, end: TaskEnd) -> NextStep<'d> {
        // Each arm that continues sets `awaited` again.
        match std::mem::replace(&mut self.awaited, Awaited::Models) {
            Awaited::Verdict => self.add_verdict(result, end),
            Awaited::Models => self.add_models(result, end),
            // A follow-up search was cut short, so the comparison cannot be completed.
            _ if end == TaskEnd::Dismissed => {
                self.evidence = std::mem::take(&mut self.evidence).without_outcome();
                self.give_up(Some(StopReason::Dismissed))
            }
            Awaited::ModelsWithoutFaults => self.compare_models(Some(&result)),
            Awaited::RunWithFact { fact, next_task } => {
                let Some(holds) = result.run else { return self.give_up(result.stop_reason) };
                info!("searching again, for a run without the contested fact");
                self.awaited = Awaited::RunWithoutFact { fact, holds };
                Continue(*next_task)
            }
            Awaited::RunWithoutFact { fact, holds } => {
                let Some(lacks) = result.run else { return self.give_up(result.stop_reason) };
                self.evidence.outcome = KnownStatus::Fails(DivergentRuns { fact, holds, lacks });
                self.finish()
            }
        }
    }

    fn add_verdict(&mut self, mut result: Evidence, end: TaskEnd) -> NextStep<'d> {
        let needs_fallback = matches!(result.stop_reason, Some(StopReason::NeedsFallback(_)));
        if needs_fallback && end == TaskEnd::Finished {
            info!("falling back on a list of all models: the liveness search cannot compare them");
            self.evidence.statistics.searches = result.statistics.searches;
            self.awaited = Awaited::Models;
            return Continue(self.listing_task.clone());
        }
        if needs_fallback {
            result.stop_reason = Some(StopReason::Dismissed);
        }
        self.evidence = result;
        self.finish()
    }

    fn add_models(&mut self, mut result: Evidence, end: TaskEnd) -> NextStep<'d> {
        result.statistics.add(&self.evidence.statistics);
        if end == TaskEnd::Dismissed || result.has_runtime_error() {
            return Break(result.without_outcome());
        }

        self.evidence = result;
        if !self.program.faults.allow_any() {
            return self.compare_models(None);
        }
        info!("searching again without faults, to see which outcomes the faults add");
        self.awaited = Awaited::ModelsWithoutFaults;
        Continue(self.task_for_models(FaultLimits::default()))
    }

    /// Returns the task of listing all models under these faults, ignoring the properties.
    fn task_for_models(&self, faults: FaultLimits) -> Task<'d> {
        let program =
            Program { properties: Vec::new(), faults, ..self.listing_task.program.clone() };
        Task {
            program: self.programs.alloc(program),
            aim: TaskAim::ModelsOrRun,
            wanted_run: None,
            ..self.listing_task.clone()
        }
    }

    fn task_for_run(&self, RunSpec { faults, ending }: RunSpec) -> Task<'d> {
        Task { wanted_run: Some(ending), ..self.task_for_models(faults) }
    }

    /// Compares the listed models with each other, and with the endings of the runs without faults.
    /// An *ending* is a model with the crashed nodes and the inputs of its run. `without_faults` is
    /// the result of the search for those runs, which is made only if the program allows faults.
    fn compare_models(&mut self, without_faults: Option<&Evidence>) -> NextStep<'d> {
        // An incomplete list cannot show that an outcome needs faults.
        let fault_free = match without_faults {
            Some(listing) if listing.models_complete => endings_by_inputs(listing),
            _ => EndingsByInputs::new(),
        };
        let evidence = &mut self.evidence;
        let Differences { contested, conflict } =
            Differences::find(self.program, endings_by_inputs(evidence), &fault_free);

        // The search knew nothing of choices, so it called every difference contested.
        let mut excused = std::mem::take(&mut evidence.contested);
        excused.retain(|fact| !contested.contains(fact));
        evidence.contested = contested.into_iter().collect();

        // Only a comparison of all runs shows that choices and inputs really excuse these facts.
        let missing = without_faults.and_then(missing_models).or_else(|| missing_models(evidence));
        if missing.is_none() {
            evidence.chosen = excused;
        } else {
            evidence.undecided.extend(excused);
            evidence.undecided.sort();
        }

        if let Some(Conflict { fact, holds, lacks }) = conflict {
            info!("two outcomes conflict: searching again, for a run with the contested fact");
            let task = self.task_for_run(holds);
            let next_task = Box::new(self.task_for_run(lacks));
            self.awaited = Awaited::RunWithFact { fact, next_task };
            return Continue(task);
        }
        if let Some(missing) = missing {
            return self.give_up(missing.reason);
        }
        evidence.outcome = KnownStatus::EXPLORED;
        self.finish()
    }

    /// Ends the comparison, and leaves confluence open.
    fn give_up(&mut self, reason: Option<StopReason>) -> NextStep<'d> {
        self.evidence.outcome = KnownStatus::Open;
        if let Some(reason) = reason {
            self.evidence.record_stop(reason);
        }
        self.finish()
    }

    /// Ends the comparison. Only the program's own outputs are reported as certain or undecided.
    fn finish(&mut self) -> NextStep<'d> {
        let mut evidence = std::mem::take(&mut self.evidence);
        let outputs = &self.program.outputs;
        let is_output = |located: &LocatedFact| outputs.contains(&located.fact.relation);
        if let Some(certain) = &mut evidence.certain {
            certain.retain(is_output);
        }
        evidence.undecided.retain(is_output);
        Break(evidence)
    }
}

fn missing_models(evidence: &Evidence) -> Option<MissingModels> {
    if evidence.models_complete {
        return None;
    }
    let reason = match &evidence.stop_reason {
        Some(reason) => Some(reason.clone()),
        // The search has finished and decided every fact, so we blame the limit on models.
        None if evidence.undecided.is_empty() => Some(StopReason::Bound(Bound::Models)),
        None => None,
    };
    Some(MissingModels { reason })
}
