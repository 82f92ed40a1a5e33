//! Compares the answer of `check` with single expectations.
//!
//! `check` stops at the first counterexample, so its answer may not settle an expectation. In that
//! case, a further search runs for just that expectation.

use crate::commands::test::expectation::{Expectation, ExpectedDiagnostic};
use classifier::Class;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::schedule::parse::parse_fact;
use dedalus::source::SourceMap;
use explorer::reduction::Reductions;
use model::Model;
use questions::check::vacuous::failed_properties;
use questions::decide::DecidedInstance;
use questions::error::no_nodes;
use questions::load::LoadedProgram;
use questions::{Error, Settings};
use render::words::{listed, show_facts};
use semantics::budget::{Bound, Budget};
use syntax::load::load;
use verify::plan::StopCondition;
use verify::statistics::SearchStatistics;
use verify::{Basis, Goal, GoalStatus, Plan, ProblemAnswer, Verdict};

/// The plan of `check`, without the search for a more general proof, which no expectation needs.
const PLAN: Plan = Plan { generalizes: false, ..Plan::CHECK };

/// The maximum number of facts, properties or codes that a message lists.
const MAX_LISTED: usize = 12;

/// What is known about one property.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PropertyResult {
    Holds,
    Vacuous,
    Violated,
    Undecided,
}

impl PropertyResult {
    fn of(answer: &ProblemAnswer, index: usize) -> Self {
        let goal = Goal::Property(index);
        match answer.goal_status(goal).holds() {
            Some(true) if answer.coverage.is_untested(goal) => PropertyResult::Vacuous,
            Some(true) => PropertyResult::Holds,
            Some(false) => PropertyResult::Violated,
            None => PropertyResult::Undecided,
        }
    }
}

/// A program with the answer of `check`.
pub(super) struct CheckedProgram<'b> {
    settings: Settings,
    /// `None` if the program cannot be read.
    subject: Option<LoadedProgram>,
    pub sources: SourceMap,
    /// The errors and warnings from reading and checking the program.
    pub diagnostics: Vec<Diagnostic>,
    budget: &'b Budget,
    /// `None` before [`Self::run_check`], and if the program is invalid.
    answer: Option<ProblemAnswer>,
    /// If there are unknown inputs, the program with the values that the runs of the answer use.
    instantiated: Option<Program>,
    /// The statistics of a search without reductions, once an expectation has needed them.
    unreduced: Option<SearchStatistics>,
}

impl<'b> CheckedProgram<'b> {
    /// Reads the program of `settings`, but does not check it yet.
    pub(super) fn load(settings: Settings, budget: &'b Budget) -> Self {
        let subject = settings.load();
        let (sources, diagnostics) = match &subject {
            Ok(subject) => (subject.model.sources.clone(), subject.warnings.clone()),
            Err(error) => error.reports[0].clone(),
        };
        CheckedProgram {
            settings,
            subject: subject.ok(),
            sources,
            diagnostics,
            budget,
            answer: None,
            instantiated: None,
            unreduced: None,
        }
    }

    /// Runs `check`, and records its answer and diagnostics.
    pub(super) fn run_check(mut self) -> Self {
        let Some(subject) = &self.subject else { return self };
        let program = &subject.model.program;

        // An expectation must not depend on whether a divergent case comes before a violated one.
        let has_both_goals = program.properties_declared && program.asks_for_confluence();
        let needs_all_cases = subject.open.is_some() && has_both_goals;
        let plan = if needs_all_cases { PLAN.until(StopCondition::AllDecided) } else { PLAN };
        let result = if program.nodes.is_empty() {
            Err(Error::from(no_nodes()))
        } else {
            self.settings.decide(subject, plan, self.budget, &mut |_| ())
        };
        let decided = match result {
            Ok(decided) => decided,
            Err(error) => {
                self.diagnostics.extend(error.diagnostics().cloned());
                return self;
            }
        };

        self.diagnostics.extend(decided.warnings(&self.settings, self.budget));

        if subject.open.is_some() {
            self.instantiated = Some(decided.model.into_owned().program);
        }
        self.answer = Some(decided.answer);
        self
    }

    /// Returns whether the program is a model for `drive`: it offers inputs, but has no rule that
    /// stores or sends anything, because real code takes the place of the protocol.
    pub(super) fn lacks_protocol(&self) -> bool {
        Model::resolve(&load(&self.settings.inputs), &self.settings.options).lacks_protocol()
    }

    /// Returns the program, if it is valid and has no unknown inputs.
    pub(super) fn closed_program(&self) -> Option<&Program> {
        let subject = self.subject.as_ref()?;
        if subject.open.is_none() { Some(&subject.model.program) } else { None }
    }

    /// Returns the class, unless the program is invalid or has rules only for synchronous rounds.
    pub(super) fn class(&self) -> Option<Class> {
        let model = &self.subject.as_ref()?.model;
        if model.program.synchronous.is_empty() {
            Some(model.analysis.classification.class)
        } else {
            None
        }
    }

    /// Returns the verdict, if there is an answer.
    pub(super) fn verdict(&self) -> Option<Verdict> {
        self.answer.as_ref().map(|answer| answer.verdict)
    }

    /// Returns the limit that ended the check, if any.
    pub(super) fn bound(&self) -> Option<Bound> {
        if let Basis::Bound(bound) = self.answer.as_ref()?.basis { Some(bound) } else { None }
    }

    /// Returns the statistics of the search without reductions if there was one, or else those of
    /// `check` if it searched.
    pub(super) fn statistics(&self) -> Option<SearchStatistics> {
        let reduced = self.answer.as_ref().map(|answer| answer.known.statistics);
        self.unreduced.or(reduced.filter(|statistics| statistics.searches > 0))
    }

    /// Checks an expectation such as `// expect: confluent`, and returns a message if it fails.
    /// Panics on `WithOptions` and `Faults` (written `// expect[…]: …`), for which the caller must
    /// load another variant of the program.
    pub(super) fn check(&mut self, expected: &Expectation) -> Result<(), String> {
        match expected {
            Expectation::Class(name) => self.check_class(name),
            Expectation::Confluent => self.check_verdict(Verdict::Confluent),
            Expectation::Diffluent(facts) => self.check_diffluent(facts),
            Expectation::Violated(names) => self.check_violated(names),
            Expectation::Holds(names) => self.check_holds(names),
            Expectation::Vacuous => self.check_verdict(Verdict::Vacuous),
            Expectation::Proved => self.check_proof("proved"),
            Expectation::Refuted => self.check_proof("refuted"),
            Expectation::Inconclusive(bound) => self.check_inconclusive(bound.as_deref()),
            Expectation::Error(codes) => self.check_error(codes),
            Expectation::States(count) => {
                let actual = self.search_unreduced().map(|search| search.states);
                check_count("states", *count, actual)
            }
            Expectation::Transitions(count) => {
                let actual = self.search_unreduced().map(|search| search.transitions);
                check_count("transitions", *count, actual)
            }
            Expectation::Diagnostic(diagnostic) => self.check_diagnostic(diagnostic),
            Expectation::WithOptions(..) | Expectation::Faults(_) => {
                unreachable!("internal error: nested expectations")
            }
        }
    }

    fn check_class(&self, expected: &str) -> Result<(), String> {
        let actual = self.class().map_or("none", Class::name);
        if actual == expected {
            return Ok(());
        }
        Err(format!("expected class {expected}, found {actual}"))
    }

    fn check_verdict(&self, expected: Verdict) -> Result<(), String> {
        if self.verdict() == Some(expected) {
            return Ok(());
        }
        let actual = self.verdict().map_or("error", Verdict::name);
        let basis = self.bound().map(|bound| format!(" (bound:{bound})")).unwrap_or_default();
        Err(format!("expected {}, found {actual}{basis}", expected.name()))
    }

    fn check_diffluent(&self, facts: &[String]) -> Result<(), String> {
        self.check_verdict(Verdict::Diffluent)?;
        let (program, answer) = self.program_and_answer();
        let result = check_contested(facts, self.instantiated.as_ref().unwrap_or(program), answer);

        // A search that stopped at the first two runs with different outcomes has not seen all
        // contested facts (those in only some outcomes).
        let stopped_early = answer.known.certain.is_none();
        if result.is_err()
            && stopped_early
            && let Some(complete) =
                self.decide_again(&self.settings, PLAN.until(StopCondition::AllContested))
        {
            return check_contested(facts, &complete.model.program, &complete.answer);
        }
        result
    }

    fn check_violated(&self, names: &[String]) -> Result<(), String> {
        self.check_verdict(Verdict::Violated)?;
        if names.is_empty() {
            return self.check_declared_goal_is_violated();
        }
        let is_violated =
            |name: &str| self.property_results(name).contains(&PropertyResult::Violated);
        let Some(missing) = list_missing(names, is_violated) else { return Ok(()) };

        let (program, answer) = self.program_and_answer();
        let violated: Vec<String> = failed_properties(program, answer)
            .into_iter()
            .map(|property| program.show_property(property))
            .collect();
        Err(format!("expected {missing} to be violated, found {}", listed(&violated, MAX_LISTED)))
    }

    /// A broken key is a mistake of the model, and not the violation that its properties are about.
    fn check_declared_goal_is_violated(&self) -> Result<(), String> {
        let (program, _) = self.program_and_answer();
        let Some(key) = self.broken_key() else { return Ok(()) };
        let is_declared = |&index: &usize| !program.is_implicit_key(&program.properties[index]);
        let declared = Vec::from_iter((0..program.properties.len()).filter(is_declared));
        let is_violated = |&index: &usize| self.property_result(index) == PropertyResult::Violated;
        if declared.is_empty() || declared.iter().any(is_violated) {
            return Ok(());
        }
        Err(format!("expected a declared property to be violated, found only `{key}`"))
    }

    /// Returns the key of a table that `check` has found to be violated.
    fn broken_key(&self) -> Option<String> {
        let (program, answer) = self.program_and_answer();
        let mut failed = failed_properties(program, answer).into_iter();
        let key = failed.find(|property| program.is_implicit_key(property))?;
        Some(program.show_property(key))
    }

    fn check_holds(&self, names: &[String]) -> Result<(), String> {
        if names.is_empty() || self.answer.is_none() {
            return self.check_verdict(Verdict::Holds);
        }
        for name in names {
            let results = self.property_results(name);
            let reason = if results.is_empty() {
                "the program has no such property"
            } else if results.contains(&PropertyResult::Violated) {
                "it does not"
            } else if results.contains(&PropertyResult::Undecided) {
                "it is open"
            } else if results.contains(&PropertyResult::Vacuous) {
                "it is vacuous"
            } else if let Some(key) = self.broken_key() {
                &format!("`{key}` is violated")
            } else {
                continue;
            };
            return Err(format!("expected {name} to hold, but {reason}"));
        }
        Ok(())
    }

    fn check_proof(&self, expected: &str) -> Result<(), String> {
        let actual = match self.prove() {
            Ok(Verdict::Confluent | Verdict::Holds) => "proved",
            Ok(Verdict::Diffluent | Verdict::Violated) => "refuted",
            Ok(Verdict::Vacuous) => "vacuous",
            Ok(Verdict::Inconclusive) => "not proved",
            Err(_) => "an error, which `watershed prove` shows",
        };
        if actual == expected {
            return Ok(());
        }
        Err(format!("expected {expected}, found {actual}"))
    }

    fn prove(&self) -> Result<Verdict, Error> {
        let mut settings = Settings { theorems: true, ..self.settings.clone() };
        let subject = settings.load_for_proof(self.budget)?;
        let found = settings.find_proof(&subject, self.budget, &mut |_| (), &mut |_| ())?;
        Ok(found.verdict())
    }

    fn check_inconclusive(&self, bound: Option<&str>) -> Result<(), String> {
        self.check_verdict(Verdict::Inconclusive)?;
        if let Some(expected) = bound
            && let Some(actual) = self.bound()
            && actual.to_string() != expected
        {
            return Err(format!("expected bound:{expected}, found bound:{actual}"));
        }
        Ok(())
    }

    fn check_error(&self, expected_codes: &[String]) -> Result<(), String> {
        if let Some(verdict) = self.verdict() {
            return Err(format!("expected an error, found {}", verdict.name()));
        }
        let is_reported = |code: &str| {
            self.diagnostics.iter().any(|diagnostic| Some(diagnostic.code) == codes::lookup(code))
        };
        match list_missing(expected_codes, is_reported) {
            Some(missing) => Err(format!("expected {missing}, found {}", self.list_codes())),
            None => Ok(()),
        }
    }

    fn check_diagnostic(&self, expected: &ExpectedDiagnostic) -> Result<(), String> {
        if self.diagnostics.iter().any(|diagnostic| expected.matches(&self.sources, diagnostic)) {
            return Ok(());
        }
        let ExpectedDiagnostic { code, text, line } = expected;
        Err(format!("expected {code} at line {line} with `{text}`, found {}", self.list_codes()))
    }

    fn list_codes(&self) -> String {
        let codes: Vec<String> =
            self.diagnostics.iter().map(|diagnostic| diagnostic.code.0.to_string()).collect();
        listed(&codes, MAX_LISTED)
    }

    /// Panics unless there is a verdict.
    fn program_and_answer(&self) -> (&Program, &ProblemAnswer) {
        let answer = self.answer.as_ref().expect("the caller has seen a verdict");
        let subject = self.subject.as_ref().expect("only a valid program has a verdict");
        (&subject.model.program, answer)
    }

    /// Returns the result of each property with this name.
    fn property_results(&self, name: &str) -> Vec<PropertyResult> {
        let (program, _) = self.program_and_answer();
        (0..program.properties.len())
            .filter(|&index| program.is_named(&program.properties[index], name))
            .map(|index| self.property_result(index))
            .collect()
    }

    fn property_result(&self, index: usize) -> PropertyResult {
        let (program, answer) = self.program_and_answer();
        let status = answer.goal_status(Goal::Property(index));
        let is_refuted = matches!(answer.verdict, Verdict::Violated | Verdict::Diffluent);
        let was_cut_short = is_refuted && matches!(status, GoalStatus::Open);
        if !was_cut_short {
            return PropertyResult::of(answer, index);
        }

        // A counterexample to another goal ended the check, so check this property on its own.
        let name = program.show_property(&program.properties[index]);
        let mut settings = Settings { keep_going: true, ..self.settings.clone() };
        settings.properties.push(name.to_string());
        match self.decide_again(&settings, PLAN) {
            Some(decided) => PropertyResult::of(&decided.answer, index),
            None => PropertyResult::Undecided,
        }
    }

    /// Returns the statistics of a complete search without reductions, and caches them.
    fn search_unreduced(&mut self) -> Option<SearchStatistics> {
        if self.unreduced.is_none() {
            let plan = Plan { until: StopCondition::AllContested, ..PLAN.searches_only() };
            // `theorems(true)` only leaves the choice of methods to the plan, which allows nothing
            // but searches.
            let mut settings = Settings { theorems: true, ..self.settings.clone() };
            settings.limits.reductions = Reductions::NONE;
            self.unreduced =
                self.decide_again(&settings, plan).map(|decided| decided.answer.known.statistics);
        }
        self.unreduced
    }

    /// Checks the program with other settings. Returns `None` if that ends with an error.
    fn decide_again(&self, settings: &Settings, plan: Plan) -> Option<DecidedInstance<'_>> {
        let subject = self.subject.as_ref()?;
        tracing::info!("checking again, because the first answer does not settle an expectation");
        settings.decide(subject, plan, self.budget, &mut |_| ()).ok()
    }
}

fn check_contested(
    facts: &[String],
    program: &Program,
    answer: &ProblemAnswer,
) -> Result<(), String> {
    let contested = &answer.known.contested;
    let is_contested = |text: &str| {
        parse_fact(program, "", text, None).is_ok_and(|fact| contested.contains(&fact))
    };
    let Some(missing) = list_missing(facts, is_contested) else { return Ok(()) };
    let actual = listed(&show_facts(program, contested), MAX_LISTED);
    Err(format!("expected {missing} to be contested, found {actual}"))
}

fn check_count(unit: &str, expected: usize, actual: Option<usize>) -> Result<(), String> {
    if actual == Some(expected) {
        return Ok(());
    }
    let actual = actual.map_or_else(|| "none".to_string(), |count| count.to_string());
    Err(format!("expected {expected} {unit}, found {actual}"))
}

/// Lists the items for which `is_present` is false. Returns `None` if there are none.
fn list_missing(items: &[String], is_present: impl Fn(&str) -> bool) -> Option<String> {
    let missing: Vec<String> = items.iter().filter(|item| !is_present(item)).cloned().collect();
    if missing.is_empty() { None } else { Some(listed(&missing, MAX_LISTED)) }
}
