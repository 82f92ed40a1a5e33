//! Selects the goals that [`Settings`] name, and has `verify` decide them.

use crate::check::coverage::{CoveredInstances, HoldingGoals};
use crate::check::{CheckCase, CheckCommand};
use crate::error::{no_nodes, no_solver};
use crate::load::LoadedProgram;
use crate::prove::question::{ProveResult, prove};
use crate::{Error, Settings};
use classifier::Analysis;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use itertools::Itertools;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use std::borrow::Cow;
use verify::effort::Effort;
use verify::family::{CaseWatcher, expect_program};
use verify::jobs::failing_instance;
use verify::plan::{StopCondition, WorkClock};
use verify::problem::Goals;
use verify::read::open::OpenProgram;
use verify::read::{AnalyzedProgram, ReadResult};
use verify::scheduler::decide_by_rules;
use verify::valuations::ValuationsError;
use verify::{Basis, Plan, Problem, ProblemAnswer, Scope, valuations};

/// `prove --no-guess` should answer within seconds, so its search is this many times shorter.
const DISCOUNT_WITHOUT_GUESSES: usize = 8;

/// The caller of a check, which watches it and may provide storage for its searches.
pub trait Host: CaseWatcher {
    /// Decides a problem about a single instance, by default in the memory of this process.
    fn search(
        &mut self,
        model: &AnalyzedProgram,
        problem: &Problem<'_>,
        plan: Plan,
        budget: &Budget,
    ) -> Result<ProblemAnswer, Error> {
        let answer = verify::decide(problem, plan, budget, &mut |progress| self.progress(progress));
        answer.map_err(|failure| Error::with_failing_run(model, &failure))
    }
}

impl<F: FnMut(SearchProgress)> Host for F {}

/// An answer, and the instance that it is about.
pub struct DecidedInstance<'m> {
    /// The model. If the runs of the answer belong to a valuation, it has these values.
    pub model: Cow<'m, AnalyzedProgram>,
    /// The verdict with its evidence.
    pub answer: ProblemAnswer,
    /// The cases into which the search has split the unknown inputs, if the program has any.
    pub valuations: Option<valuations::SearchedCases>,
    /// The program with its unknown inputs, if it has any.
    pub open: Option<&'m OpenProgram>,
}

impl<'m> DecidedInstance<'m> {
    /// Pairs an answer with the instance of its runs: `counterexample` if the search has chosen its
    /// own inputs, and otherwise `model`.
    ///
    /// # Errors
    /// Fails if the search has met values that break a law of a declared type, because the program
    /// then has no meaning.
    fn new(
        model: &'m AnalyzedProgram,
        counterexample: Option<ReadResult>,
        answer: ProblemAnswer,
    ) -> Result<Self, Error> {
        let model = match counterexample.and_then(ReadResult::into_analyzed) {
            Some(instance) => Cow::Owned(instance),
            None => Cow::Borrowed(model),
        };
        if answer.basis == Basis::Bound(Bound::Law) {
            return Err(Error::new(&model.sources, model.program.broken_law().as_slice()));
        }
        Ok(DecidedInstance { model, answer, valuations: None, open: None })
    }

    /// Finds out how far the goals were put to the test if they all hold, which can make the
    /// verdict `vacuous`.
    pub fn assess_coverage(&mut self, settings: &Settings, budget: &Budget) {
        if !self.answer.verdict.is_positive() {
            return;
        }
        let instances = match (self.open, &self.valuations) {
            (Some(open), Some(searched)) if self.answer.basis == Basis::Explored => {
                CoveredInstances::Valuations(open, &searched.cases)
            }
            (Some(open), _) => CoveredInstances::Valuations(open, &[]),
            _ if self.answer.scope == Scope::AllInstances && !has_workload(&self.model.program) => {
                CoveredInstances::All
            }
            _ => CoveredInstances::Own(&self.answer.known),
        };
        let holding = HoldingGoals {
            model: &self.model,
            goals: &self.answer.goals,
            instances,
            reductions: settings.limits.reductions,
            transitions: self.answer.known.statistics.transitions,
            budget,
        };
        self.answer.set_coverage(holding.coverage());
    }

    /// Returns the answer in the form that views take, with the given [`CheckCase::files`].
    pub fn case<'a>(&'a self, command: CheckCommand, files: &'a [String]) -> CheckCase<'a> {
        let AnalyzedProgram { sources, program, analysis } = &*self.model;
        CheckCase {
            valuations: self.valuations.as_ref(),
            open: self.open,
            ..CheckCase::new(command, files, sources, program, analysis, &self.answer)
        }
    }
}

// The commands call these stages one by one, but they are not part of the API.
impl Settings {
    /// Applies the settings to the plan of a command.
    pub fn plan(&self, plan: Plan) -> Plan {
        let plan = if self.theorems { plan } else { plan.without_theorems() };
        let until =
            if self.keep_going { plan.until.max(StopCondition::AllDecided) } else { plan.until };
        plan.until(until).with_search_options(self.limits.search_options())
    }

    /// Returns what is asked about a model, or an error if it lacks a selected property.
    pub fn problem<'m>(&self, model: &'m AnalyzedProgram) -> Result<Problem<'m>, Error> {
        self.check_lemmas_are_tested(model)?;
        self.select_goals(&model.program, &model.analysis)
    }

    /// Returns what `prove` is asked about a program, or an error if a selected property is missing
    /// or is an assumption.
    pub fn proof_problem<'m>(
        &self,
        program: &'m Program,
        analysis: &'m Analysis,
    ) -> Result<Problem<'m>, Error> {
        let problem = self.select_goals(program, analysis)?.for_any_inputs();
        if problem.goals.count() == 0 {
            let message = "`--property` selects only the key of an input, which `prove` assumes";
            return Err(Diagnostic::new(codes::NO_SUCH_PROPERTY, message)
                .help("`watershed check` tests it")
                .into());
        }
        Ok(problem)
    }

    /// Returns the problem with only the selected properties, or with all goals if none is
    /// selected.
    fn select_goals<'m>(
        &self,
        program: &'m Program,
        analysis: &'m Analysis,
    ) -> Result<Problem<'m>, Error> {
        self.check_property_names(program)?;
        let problem = Problem::new(program, analysis);
        if program.outputs.is_empty() && program.properties.is_empty() {
            return Err(nothing_to_check().into());
        }
        if self.properties.is_empty() {
            return Ok(problem);
        }
        let is_selected =
            |property: &_| self.properties.iter().any(|name| program.is_named(property, name));
        Ok(problem.without_outcome().with_properties(is_selected))
    }

    /// Fails if a selected property is not declared, so that a misspelled name cannot pass a check.
    pub fn check_property_names(&self, program: &Program) -> Result<(), Error> {
        for name in &self.properties {
            if !program.properties.iter().any(|property| program.is_named(property, name)) {
                return Err(no_such_property(program, name).into());
            }
        }
        Ok(())
    }

    /// Decides the goals for the program's own instance, or for all values of its unknown inputs.
    ///
    /// # Errors
    /// Fails as `check` does after it has read the program.
    pub fn decide<'m>(
        &self,
        subject: &'m LoadedProgram,
        plan: Plan,
        budget: &Budget,
        host: &mut impl Host,
    ) -> Result<DecidedInstance<'m>, Error> {
        let mut decided = self.decide_truth(subject, plan, budget, host)?;
        decided.assess_coverage(self, budget);
        Ok(decided)
    }

    /// Like [`Self::decide`], but leaves [`DecidedInstance::assess_coverage`] to the caller.
    pub fn decide_truth<'m>(
        &self,
        subject: &'m LoadedProgram,
        plan: Plan,
        budget: &Budget,
        host: &mut impl Host,
    ) -> Result<DecidedInstance<'m>, Error> {
        let goals = self.problem(&subject.model)?.goals;
        self.decide_goals(subject, goals, plan, budget, host)
    }

    /// Like [`Self::decide_truth`], but for these goals instead of the selected ones.
    pub fn decide_goals<'m>(
        &self,
        subject: &'m LoadedProgram,
        goals: Goals,
        plan: Plan,
        budget: &Budget,
        host: &mut impl Host,
    ) -> Result<DecidedInstance<'m>, Error> {
        let model = &subject.model;
        let problem = Problem { goals, ..Problem::new(&model.program, &model.analysis) };
        let plan = self.plan(plan);

        if let Some(open) = &subject.open {
            check_unknowns(open)?;
            tracing::info!("the program has unknown inputs, so they are searched case by case");
            let result = valuations::search(open, |_| true, problem.goals, plan, budget, host)
                .map_err(|why| valuation_error(why, &model.sources))?;
            if result.answer.verdict.is_positive() {
                self.check_no_goal_is_skipped(model)?;
            }
            let decided = DecidedInstance::new(model, result.refuting, result.answer)?;
            return Ok(DecidedInstance {
                valuations: Some(result.searched),
                open: Some(open),
                ..decided
            });
        }

        let answer = if model.program.nodes.is_empty() {
            tracing::info!("there are no nodes to run, so only the rules can decide the goals");
            match decide_by_rules(&problem, plan, WorkClock::default(), budget) {
                Some(answer) if !model.program.rules.is_empty() => answer,
                _ => return Err(no_nodes().into()),
            }
        } else {
            host.search(model, &problem, plan, budget)?
        };
        if answer.verdict.is_positive() {
            self.check_no_goal_is_skipped(model)?;
        }
        DecidedInstance::new(model, None, answer)
    }

    /// Looks for a proof for every network and every input, and for a counterexample. See [`prove`]
    /// for `on_interim`.
    ///
    /// # Errors
    /// Fails if the selection of properties is invalid, a rule fails in a reachable step, or a
    /// declared type breaks its laws.
    pub fn find_proof(
        &self,
        subject: &LoadedProgram,
        budget: &Budget,
        watch: &mut dyn FnMut(SearchProgress),
        on_interim: &mut dyn FnMut(&ProveResult),
    ) -> Result<ProveResult, Error> {
        let LoadedProgram { model, bare, .. } = subject;
        let problem =
            Problem { bare: bare.as_ref(), ..self.proof_problem(&model.program, &model.analysis)? };
        let plan = if self.guesses { Plan::PROVE } else { Plan::PROVE_WRITTEN };
        let plan =
            Plan { effort: Effort(self.effort), wants_certificate: self.wants_certificate, ..plan };
        let plan = plan.with_search_options(self.limits.search_options());
        let mut budget = budget.clone();
        if !self.guesses {
            let usual = plan.effort.search_budget(&Budget::default()).max_transitions;
            budget.max_transitions = budget.max_transitions.min(usual / DISCOUNT_WITHOUT_GUESSES);
        }
        let mut result = prove(&problem, plan, &budget, watch, on_interim)
            .map_err(|failure| Error::with_failing_run(model, &failure))?;
        if let Some(broken_law) = model.program.broken_law() {
            return Err(Error::new(&model.sources, [broken_law]));
        }
        if result.verdict().is_positive() {
            self.check_no_goal_is_skipped(model)?;
            if let Some(found) = failing_instance(&problem, plan, &budget) {
                return Err(Error::failing_elsewhere(&found));
            }
            let holding = HoldingGoals {
                model,
                goals: &problem.goals,
                instances: CoveredInstances::All,
                reductions: self.limits.reductions,
                transitions: result.own_answer.known.statistics.transitions,
                budget: &budget,
            };
            result.own_answer.set_coverage(holding.coverage());
        }
        Ok(result)
    }
}

/// Returns whether an instance has any input besides the members of its roles. If it has none, its
/// author has left the inputs to a theorem.
fn has_workload(program: &Program) -> bool {
    program.may_rules().next().is_some()
        || program.facts.iter().any(|given| !program.premises.roles.contains(&given.fact.relation))
}

fn nothing_to_check() -> Diagnostic {
    let message =
        "there is nothing to check: no property, and no relation that could be an outcome";
    Diagnostic::new(codes::NO_RULES, message)
        .help("add rules that derive a result, or a property such as `never` or `finally`")
}

fn no_such_property(program: &Program, name: &str) -> Diagnostic {
    let help = if program.properties.is_empty() {
        "the program has none; declare one with `never` or `finally`".to_string()
    } else {
        let quote = |property| program.quote_property(property);
        format!("the program has {}", program.properties.iter().map(quote).join(", "))
    };
    let message = format!("expected a property after `--property`, found `{name}`");
    Diagnostic::new(codes::NO_SUCH_PROPERTY, message).help(help)
}

/// Refuses a program whose unknown inputs cannot be searched.
fn check_unknowns(open: &OpenProgram) -> Result<(), Error> {
    if !cfg!(feature = "z3") && !open.unknowns.constants.is_empty() {
        return Err(no_solver().into());
    }
    if open.program.nodes.is_empty() {
        return Err(no_nodes().into());
    }
    Ok(())
}

/// Explains why a search of unknown inputs has no answer.
fn valuation_error(why: ValuationsError, sources: &SourceMap) -> Error {
    match why {
        ValuationsError::Contradictory(error) | ValuationsError::Invalid(error) => {
            Error::new(sources, [*error])
        }
        ValuationsError::RuntimeError(failure, read, valuation) => {
            let (program, _) = expect_program(&read, &valuation);
            Error::failing_rule(&read.sources, program, &failure)
        }
    }
}
