//! Decides the questions of a [`Checker`]. The public methods and the commands all get their verdicts and refusals here.

use crate::library::error::{no_nodes, no_solver, runtime_error_diagnostic};
use crate::library::load::Subject;
use crate::{Checker, Error};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::gap;
use dedalus::source::SourceMap;
use questions::check::Case;
use questions::prove::question::{Found, prove};
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::borrow::Cow;
use verify::family::{Watcher, readable};
use verify::plan::{Clock, Until};
use verify::read::open::Open;
use verify::read::{Model, Read};
use verify::scheduler::decide_by_rules;
use verify::valuations::NoAnswer;
use verify::{Answer, Basis, Plan, Problem, instances, valuations};

/// The caller of a check, which watches it and may provide storage for its searches.
pub trait Host: Watcher {
    /// Gets a warning that is known before the search starts.
    fn warn(&mut self, sources: &SourceMap, warning: Diagnostic);

    /// Decides a problem about a single instance, by default in the memory of this process.
    fn search(&mut self, model: &Model, problem: &Problem<'_>, plan: Plan, budget: &Budget) -> Result<Answer, Error> {
        let answer = verify::decide(problem, plan, budget, &mut |progress| self.progress(progress));
        answer.map_err(|failure| Error::with_failing_run(model, &failure))
    }
}

/// A host that only collects the warnings.
#[derive(Default)]
pub struct Silent(pub Vec<Diagnostic>);

impl Watcher for Silent {
    fn progress(&mut self, _: Progress) {}
}

impl Host for Silent {
    fn warn(&mut self, _: &SourceMap, warning: Diagnostic) {
        self.0.push(warning);
    }
}

/// An answer, and the instance that it is about.
pub struct Decided<'m> {
    /// The model. If the runs of the answer belong to a small instance or a valuation, it has these.
    pub model: Cow<'m, Model>,
    pub answer: Answer,
    /// The small instances that were searched, and the text of the one that was found.
    pub instances: Option<(instances::Searched, Option<String>)>,
    /// The cases of the unknown inputs.
    pub valuations: Option<valuations::Searched>,
}

impl<'m> Decided<'m> {
    /// Pairs an answer with the instance that was `found`, or else with `model`. It is an error if the search has met values
    /// that break a law of a declared type, because the program then has no meaning.
    pub fn new(model: &'m Model, found: Option<Read>, answer: Answer) -> Result<Self, Error> {
        let model = found.and_then(Read::into_model).map_or(Cow::Borrowed(model), Cow::Owned);
        if answer.basis == Basis::Bound(Bound::Law) {
            return Err(Error::new(&model.sources, model.program.broken_law().as_slice()));
        }
        Ok(Decided { model, answer, instances: None, valuations: None })
    }

    /// Returns the answer in the form that views take. `names` is as for [`Case::new`].
    pub fn case<'a>(&'a self, command: &'a str, names: &'a [Vec<String>; 2]) -> Case<'a> {
        let Model { sources, program, analysis } = &*self.model;
        Case {
            instances: self.instances.as_ref().map(|(searched, _)| *searched),
            instance: self.instances.as_ref().and_then(|(_, instance)| instance.as_deref()),
            valuations: self.valuations.as_ref(),
            ..Case::new(command, [&names[0], &names[1]], sources, (program, analysis), &self.answer)
        }
    }
}

impl Checker {
    /// Applies the settings to the plan of a command.
    pub(crate) fn plan(&self, plan: Plan) -> Plan {
        let plan = if self.theorems { plan } else { plan.without_theorems() };
        let until = if self.keep_going { plan.until.max(Until::AllDecided) } else { plan.until };
        plan.until(until).searching(self.limits.instance())
    }

    /// Returns what is asked about a model, or an error if it lacks a selected property.
    pub(crate) fn problem<'m>(&self, model: &'m Model) -> Result<Problem<'m>, Error> {
        let Model { program, analysis, .. } = model;
        let is_declared = |name: &str| program.properties.iter().any(|property| program.is_named(property, name));
        if let Some(name) = self.properties.iter().find(|name| !is_declared(name)) {
            let all: Vec<String> =
                program.properties.iter().map(|one| format!("`{}`", program.show_property(one))).collect();
            let help = if all.is_empty() {
                "the program has none; declare one with `never` or `finally`".to_string()
            } else {
                format!("the program has {}", all.join(", "))
            };
            let message = format!("expected a property after `--property`, found `{name}`");
            return Err(Diagnostic::new(codes::NO_SUCH_PROPERTY, message).help(help).into());
        }
        let problem = Problem::new(program, analysis);
        let is_selected = |property: &_| self.properties.iter().any(|name| program.is_named(property, name));
        Ok(if self.properties.is_empty() { problem } else { problem.without_outcome().with_properties(is_selected) })
    }

    /// Answers for the program's own instance, or for all values of its unknown inputs.
    pub(crate) fn decide<'m>(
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
            check_unknowns(open, &model.sources, host)?;
            let outcome =
                valuations::search(open, |_| true, problem.goals, plan, budget, host).map_err(without_answer)?;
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
    pub(crate) fn find_proof(
        &self,
        subject: &Subject,
        budget: &Budget,
        watch: &mut dyn FnMut(Progress),
    ) -> Result<Found, Error> {
        let Subject { model, bare, .. } = subject;
        let found = prove(&model.program, &model.analysis, bare.as_ref(), budget, self.limits.instance(), watch);
        let found = found.map_err(|failure| Error::with_failing_run(model, &failure))?;
        model.program.broken_law().map_or(Ok(found), |broken| Err(Error::new(&model.sources, [broken])))
    }
}

/// Refuses a program whose unknown inputs cannot be searched, and warns about assumptions that the search ignores.
fn check_unknowns(open: &Open, sources: &SourceMap, host: &mut impl Host) -> Result<(), Error> {
    if !cfg!(feature = "z3") {
        return Err(no_solver().into());
    }
    if open.program.nodes.is_empty() {
        return Err(no_nodes().into());
    }
    let of_constants = || gap::UNKNOWN_CONSTANTS.refusal(&open.program).filter(|_| !open.unknowns.constants.is_empty());
    if let Some(refusal) = gap::UNKNOWN_INPUTS.refusal(&open.program).or_else(of_constants) {
        return Err(Error::new(sources, [refusal]));
    }
    if let Some(&(_, span)) = open.program.premises.assumptions.first() {
        let message = "a search of unknown inputs does not use this assumption";
        let warning = Diagnostic::at(codes::ASSUMPTION_NOT_USED, span, message, "not used");
        host.warn(sources, warning.help("restrict the unknown constants too, as in `assume ?v != ?w;`"));
    }
    Ok(())
}

/// Explains why a search of unknown inputs has no answer.
fn without_answer(why: NoAnswer) -> Error {
    match why {
        NoAnswer::Contradictory => {
            let message =
                "the assumptions contradict each other: no values of the unknown constants satisfy all of them";
            Diagnostic::new(codes::CONTRADICTORY, message).help("remove or change an `assume` declaration").into()
        }
        NoAnswer::RuntimeError(failure, read, valuation) => {
            let (program, _) = readable(&read, &valuation);
            let help = format!("it fails for `{valuation}`; exclude such values with `assume`");
            Error::new(&read.sources, [runtime_error_diagnostic(program, &failure).help(help)])
        }
    }
}
