//! Decides the questions of a [`Checker`]. The public methods and the commands all get their
//! verdicts and refusals here.

use crate::check::Case;
use crate::error::{no_nodes, no_solver, runtime_error_diagnostic};
use crate::load::Subject;
use crate::prove::question::{Found, prove};
use crate::{Checker, Error};
use analysis::Analysis;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, unsupported};
use dedalus::source::SourceMap;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::borrow::Cow;
use verify::family::{Watcher, readable};
use verify::plan::{Clock, Until};
use verify::read::open::Open;
use verify::read::{Model, Read};
use verify::scheduler::decide_by_rules;
use verify::valuations::NoAnswer;
use verify::{Answer, Basis, Plan, Problem, valuations};

/// The caller of a check, which watches it and may provide storage for its searches.
pub trait Host: Watcher {
    /// Decides a problem about a single instance, by default in the memory of this process.
    fn search(
        &mut self,
        model: &Model,
        problem: &Problem<'_>,
        plan: Plan,
        budget: &Budget,
    ) -> Result<Answer, Error> {
        let answer = verify::decide(problem, plan, budget, &mut |progress| self.progress(progress));
        answer.map_err(|failure| Error::with_failing_run(model, &failure))
    }
}

/// A host that shows nothing.
pub struct Silent;

impl Watcher for Silent {
    fn progress(&mut self, _: Progress) {}
}

impl Host for Silent {}

/// An answer, and the instance that it is about.
pub struct Decided<'m> {
    /// The model. If the runs of the answer belong to a valuation, it has these values.
    pub model: Cow<'m, Model>,
    pub answer: Answer,
    /// The cases of the unknown inputs.
    pub valuations: Option<valuations::Searched>,
}

impl<'m> Decided<'m> {
    /// Pairs an answer with the instance that was `found`, or else with `model`. It is an error if
    /// the search has met values that break a law of a declared type, because the program then has
    /// no meaning.
    pub fn new(model: &'m Model, found: Option<Read>, answer: Answer) -> Result<Self, Error> {
        let model = found.and_then(Read::into_model).map_or(Cow::Borrowed(model), Cow::Owned);
        if answer.basis == Basis::Bound(Bound::Law) {
            return Err(Error::new(&model.sources, model.program.broken_law().as_slice()));
        }
        Ok(Decided { model, answer, valuations: None })
    }

    /// Returns the answer in the form that views take. `names` is as for [`Case::new`].
    pub fn case<'a>(&'a self, command: &'a str, names: &'a [Vec<String>; 2]) -> Case<'a> {
        let Model { sources, program, analysis } = &*self.model;
        Case {
            valuations: self.valuations.as_ref(),
            ..Case::new(command, [&names[0], &names[1]], sources, (program, analysis), &self.answer)
        }
    }
}

impl Checker {
    /// Applies the settings to the plan of a command.
    pub fn plan(&self, plan: Plan) -> Plan {
        let plan = if self.theorems { plan } else { plan.without_theorems() };
        let until = if self.keep_going { plan.until.max(Until::AllDecided) } else { plan.until };
        plan.until(until).searching(self.limits.instance())
    }

    /// Returns what is asked about a model, or an error if it lacks a selected property.
    pub fn problem<'m>(&self, model: &'m Model) -> Result<Problem<'m>, Error> {
        self.selected(&model.program, &model.analysis)
    }

    /// Returns what `prove` is asked about a program, or an error if a selected property is missing
    /// or is an assumption.
    pub fn proof_problem<'m>(
        &self,
        program: &'m Program,
        analysis: &'m Analysis,
    ) -> Result<Problem<'m>, Error> {
        let problem = self.selected(program, analysis)?.for_any_inputs();
        if problem.goals.count() == 0 {
            let message = "`--property` selects only the key of an input, which `prove` assumes";
            return Err(Diagnostic::new(codes::NO_SUCH_PROPERTY, message)
                .help("`watershed check` tests it")
                .into());
        }
        Ok(problem)
    }

    fn selected<'m>(
        &self,
        program: &'m Program,
        analysis: &'m Analysis,
    ) -> Result<Problem<'m>, Error> {
        let is_declared =
            |name: &str| program.properties.iter().any(|property| program.is_named(property, name));
        if let Some(name) = self.properties.iter().find(|name| !is_declared(name)) {
            let all: Vec<String> = program
                .properties
                .iter()
                .map(|one| format!("`{}`", program.show_property(one)))
                .collect();
            let help = if all.is_empty() {
                "the program has none; declare one with `never` or `finally`".to_string()
            } else {
                format!("the program has {}", all.join(", "))
            };
            let message = format!("expected a property after `--property`, found `{name}`");
            return Err(Diagnostic::new(codes::NO_SUCH_PROPERTY, message).help(help).into());
        }
        let problem = Problem::new(program, analysis);
        let is_selected =
            |property: &_| self.properties.iter().any(|name| program.is_named(property, name));
        Ok(if self.properties.is_empty() {
            problem
        } else {
            problem.without_outcome().with_properties(is_selected)
        })
    }

    /// Answers for the program's own instance, or for all values of its unknown inputs.
    pub fn decide<'m>(
        &self,
        subject: &'m Subject,
        plan: Plan,
        budget: &Budget,
        host: &mut impl Host,
    ) -> Result<Decided<'m>, Error> {
        let model = &subject.model;
        let problem = self.problem(model)?;
        let plan = self.plan(plan);
        if let Some(open) = &subject.open {
            check_unknowns(open, &model.sources)?;
            let outcome = valuations::search(open, |_| true, problem.goals, plan, budget, host)
                .map_err(|why| without_answer(why, &model.sources))?;
            let decided = Decided::new(model, outcome.found, outcome.answer)?;
            return Ok(Decided { valuations: Some(outcome.searched), ..decided });
        }
        let answer = if model.program.nodes.is_empty() {
            let proved = decide_by_rules(&problem, plan, Clock::default(), budget);
            proved.filter(|_| !model.program.rules.is_empty()).ok_or_else(no_nodes)?
        } else {
            host.search(model, &problem, plan, budget)?
        };
        Decided::new(model, None, answer)
    }

    /// Looks for a proof for every network and every input, and for a counterexample.
    pub fn find_proof(
        &self,
        subject: &Subject,
        budget: &Budget,
        watch: &mut dyn FnMut(Progress),
        on_interim: &mut dyn FnMut(&Found),
    ) -> Result<Found, Error> {
        let Subject { model, bare, .. } = subject;
        let problem =
            Problem { bare: bare.as_ref(), ..self.proof_problem(&model.program, &model.analysis)? };
        let found = prove(&problem, budget, self.limits.instance(), watch, on_interim);
        let found = found.map_err(|failure| Error::with_failing_run(model, &failure))?;
        model
            .program
            .broken_law()
            .map_or(Ok(found), |broken| Err(Error::new(&model.sources, [broken])))
    }
}

/// Refuses a program whose unknown inputs cannot be searched.
fn check_unknowns(open: &Open, sources: &SourceMap) -> Result<(), Error> {
    if !cfg!(feature = "z3") {
        return Err(no_solver().into());
    }
    if open.program.nodes.is_empty() {
        return Err(no_nodes().into());
    }
    let of_constants = || {
        unsupported::UNKNOWN_CONSTANTS
            .refusal(&open.program)
            .filter(|_| !open.unknowns.constants.is_empty())
    };
    if let Some(refusal) = unsupported::UNKNOWN_INPUTS.refusal(&open.program).or_else(of_constants)
    {
        return Err(Error::new(sources, [refusal]));
    }
    Ok(())
}

/// Explains why a search of unknown inputs has no answer.
fn without_answer(why: NoAnswer, sources: &SourceMap) -> Error {
    match why {
        NoAnswer::Assumption(finding) => Error::new(sources, [*finding]),
        NoAnswer::Contradictory => {
            let message = "the assumptions contradict each other: no values of the unknown constants satisfy all of them";
            Diagnostic::new(codes::CONTRADICTORY, message)
                .help("remove or change an `assume` declaration")
                .into()
        }
        NoAnswer::RuntimeError(failure, read, valuation) => {
            let (program, _) = readable(&read, &valuation);
            let help = format!("it fails for `{valuation}`; exclude such values with `assume`");
            Error::new(&read.sources, [runtime_error_diagnostic(program, &failure).help(help)])
        }
    }
}
