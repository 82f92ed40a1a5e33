//! Checks one program against its expected answers.

use crate::commands::test::expectation::{self, Expectation};
use analysis::Class;
use dedalus::diagnostic::{Diagnostic, Severity};
use dedalus::program::{Program, resolve};
use dedalus::schedule::parse::parse_fact;
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::load::Input;
use report::words::{listed, shown};
use semantics::budget::{Bound, Budget};
use std::collections::BTreeMap;
use std::path::Path;
use verify::plan::Until;
use verify::statistics::SearchStatistics;
use verify::{Answer, Basis, Goal, GoalStatus, Plan, Verdict, instance};
use watershed::check::vacuous::with_answer;
use watershed::check::warnings::warnings;
use watershed::check::{Case, vacuous};
use watershed::decide::{Decided, Silent};
use watershed::error::no_nodes;
use watershed::limits::Limits;
use watershed::load::Subject;
use watershed::{Checker, Error};

/// The result of a test: a program, its answer, and the expectations that failed.
#[derive(Debug, Clone)]
pub struct Examined {
    /// The file as the user wrote it.
    pub file: String,
    /// The files of the program.
    pub sources: SourceMap,
    /// The class of the program, if it is valid.
    pub class: Option<Class>,
    /// The verdict, or `None` if the program is invalid.
    pub verdict: Option<Verdict>,
    /// Whether all expectations are about faults in synchronous rounds, so that there is no verdict
    /// on confluence.
    pub rounds_only: bool,
    /// The limit that was reached, if the verdict is inconclusive.
    pub bound: Option<Bound>,
    /// The search statistics, if there was a search.
    pub search: Option<SearchStatistics>,
    /// The number of expectations.
    pub expectations: usize,
    /// The expectations that failed.
    pub failures: Vec<Failure>,
    /// Errors for expectations that cannot be parsed.
    pub broken: Vec<Diagnostic>,
    /// The warnings about the program and its answers that it neither expects nor allows.
    pub warnings: Vec<Diagnostic>,
}

impl Examined {
    /// Returns the name of the verdict, or `error` if the program is invalid.
    pub fn verdict_name(&self) -> &'static str {
        self.verdict.map_or(if self.rounds_only { "-" } else { "error" }, Verdict::name)
    }
}

/// An expectation that failed, or an error that the program does not expect.
#[derive(Debug, Clone)]
pub struct Failure {
    /// What was expected, and what was found instead.
    pub message: String,
    /// The place of the expectation or of the error.
    pub span: Option<Span>,
}

/// Reads a program, checks it, and compares the answer with its expectations.
///
/// `includes` has the directories from which the program may include files. Expected numbers of
/// states and transitions are those of the whole instance, explored without theorems and without
/// reductions.
pub fn examine(
    path: &Path,
    includes: &[Input],
    budget: &Budget,
    options: instance::Options,
    theorems: bool,
) -> Examined {
    let inputs = [&[Input::from_argument(path)], includes].concat();
    let limits = Limits {
        max_models: Some(options.max_models),
        reductions: options.reductions,
        ..Limits::default()
    };
    let load = |constants: &[Input], options| {
        let checker = Checker::new([&inputs, constants].concat(), options).theorems(theorems);
        Checked::load(Checker { limits: limits.clone(), ..checker }, budget)
    };
    let own = load(&[], resolve::Options::default());
    let first = own.sources.files().next().map(|(id, _)| id);
    let (expectations, broken) =
        first.map(|id| expectation::read(&own.sources, id)).unwrap_or_default();
    let all = || expectations.iter().map(|(expectation, _)| expectation);
    let has_rounds = all().any(|expectation| matches!(expectation, Expectation::Faults(_)));
    let rounds = has_rounds
        .then(|| load(&[], resolve::Options { synchronous: true, ..resolve::Options::default() }));
    let closed = rounds
        .as_ref()
        .and_then(|rounds| rounds.subject.as_ref())
        .filter(|subject| subject.open.is_none());
    let synchronous = closed.map(|subject| subject.model.program.clone());
    // If all expectations are about rounds, the program is checked only for rounds.
    let rounds = rounds.filter(|_| {
        all().all(|one| matches!(one, Expectation::Faults(_) | Expectation::Diagnostic { .. }))
    });
    let rounds_only = rounds.is_some() && synchronous.is_some();
    let mut own = rounds.unwrap_or_else(|| own.answered());
    let mut others: BTreeMap<&str, Checked<'_>> = BTreeMap::new();
    let mut failures = Vec::new();
    for (expectation, span) in &expectations {
        let message = match expectation {
            Expectation::Faults(expected) => {
                super::faults::failure(expected, synchronous.as_ref(), budget)
            }
            Expectation::With(text, expected) => {
                let (options, constants) = expectation::options(text)
                    .expect("internal error: options that were valid are invalid");
                let checked =
                    others.entry(text).or_insert_with(|| load(&constants, options).answered());
                checked.failure(expected).map(|message| format!("with `{text}`: {message}"))
            }
            _ => own.failure(expectation),
        };
        failures.extend(message.map(|message| Failure { message, span: Some(*span) }));
    }
    failures.extend(unexpected(&own.sources, &own.diagnostics, &expectations));
    let warnings = unexpected_warnings(&own, &others, &expectations);
    let searched = own
        .answer
        .as_ref()
        .map(|answer| answer.known.statistics)
        .filter(|search| search.searches > 0);
    Examined {
        file: path.display().to_string(),
        class: own.class(),
        verdict: own.answer.as_ref().map(|answer| answer.verdict),
        rounds_only,
        bound: own.bound(),
        search: own.counted.or(searched),
        expectations: expectations.len(),
        failures,
        broken,
        warnings,
        sources: own.sources,
    }
}

/// The plan of `check`, without the search for a more general proof, which no expectation needs.
const PLAN: Plan = Plan { generalizes: false, ..Plan::CHECK };

/// A program with the answer of `check`. An expectation that needs more asks further questions.
struct Checked<'b> {
    checker: Checker,
    /// `None` if the program cannot be read.
    subject: Option<Subject>,
    sources: SourceMap,
    diagnostics: Vec<Diagnostic>,
    budget: &'b Budget,
    /// `None` if the program is invalid.
    answer: Option<Answer>,
    /// The program with the values to which the runs of the answer belong, if it has unknown
    /// inputs.
    valued: Option<Program>,
    /// The statistics of a search without reductions, once an expectation has needed them.
    counted: Option<SearchStatistics>,
}

impl<'b> Checked<'b> {
    fn load(checker: Checker, budget: &'b Budget) -> Self {
        let subject = checker.load();
        let (sources, diagnostics) = match &subject {
            Ok(subject) => (subject.model.sources.clone(), subject.warnings.clone()),
            Err(error) => error.reports[0].clone(),
        };
        let subject = subject.ok();
        Checked {
            checker,
            subject,
            sources,
            diagnostics,
            budget,
            answer: None,
            valued: None,
            counted: None,
        }
    }

    fn answered(mut self) -> Self {
        let Some(subject) = &self.subject else { return self };
        let decided = if subject.model.program.nodes.is_empty() {
            Err(Error::from(no_nodes()))
        } else {
            self.checker.decide(subject, PLAN, self.budget, &mut Silent)
        };
        match decided {
            Ok(decided) if subject.open.is_some() => {
                self.valued = Some(decided.model.into_owned().program);
                self.answer = Some(decided.answer);
            }
            Ok(decided) => {
                let names = Default::default();
                let case = decided.case("test", &names);
                let vacuity =
                    vacuous::examine(&case, self.checker.limits.reductions, false, self.budget);
                self.diagnostics.extend(warnings(&Case { vacuity: Some(&vacuity), ..case }, &[]));
                self.answer = Some(decided.answer);
            }
            Err(error) => self.diagnostics.extend(error.diagnostics().cloned()),
        }
        self
    }

    fn program(&self) -> Option<&Program> {
        Some(&self.subject.as_ref()?.model.program)
    }

    fn class(&self) -> Option<Class> {
        let model = &self.subject.as_ref()?.model;
        model.program.synchronous.is_empty().then_some(model.analysis.classification.class)
    }

    fn bound(&self) -> Option<Bound> {
        if let Basis::Bound(bound) = self.answer.as_ref()?.basis { Some(bound) } else { None }
    }

    /// Asks a further question. Returns `None` if it ends with an error.
    fn ask(&self, checker: &Checker, plan: Plan) -> Option<Decided<'_>> {
        checker.decide(self.subject.as_ref()?, plan, self.budget, &mut Silent).ok()
    }

    /// Returns why an expectation fails, or `None` if it is met.
    fn failure(&mut self, expected: &Expectation) -> Option<String> {
        let diagnostics = &self.diagnostics;
        let codes: Vec<String> =
            diagnostics.iter().map(|diagnostic| diagnostic.code.0.to_string()).collect();
        match expected {
            Expectation::Class(name) => {
                let class = self.class().map_or("none", Class::name);
                (class != name).then(|| format!("expected class {name}, found {class}"))
            }
            Expectation::Confluent => self.other_verdict(Verdict::Confluent),
            Expectation::Diffluent(facts) => {
                self.other_verdict(Verdict::Diffluent).or_else(|| self.uncontested(facts))
            }
            Expectation::Violated(names) => self.other_verdict(Verdict::Violated).or_else(|| {
                let missing = unmet(names, |name| self.rulings(name).contains(&Some(false)))?;
                let program = self.program()?;
                let violated = with_answer(program, self.answer.as_ref()?, false).into_iter();
                let violated: Vec<String> =
                    violated.map(|one| program.show_property(one)).collect();
                Some(format!("expected {missing} to be violated, found {}", listed(&violated, 12)))
            }),
            Expectation::Holds(names) if names.is_empty() || self.answer.is_none() => {
                self.other_verdict(Verdict::Holds)
            }
            Expectation::Holds(names) => names.iter().find_map(|name| {
                let found = match self.rulings(name) {
                    all if all.is_empty() => "the program has no such property",
                    all if all.contains(&Some(false)) => "it does not",
                    all if all.contains(&None) => "it is open",
                    _ => return None,
                };
                Some(format!("expected {name} to hold, but {found}"))
            }),
            Expectation::Inconclusive(bound) => {
                self.other_verdict(Verdict::Inconclusive).or_else(|| {
                    let (wanted, hit) = (bound.as_ref()?, self.bound()?.to_string());
                    (*wanted != hit).then(|| format!("expected bound:{wanted}, found bound:{hit}"))
                })
            }
            Expectation::Error(wanted) => match &self.answer {
                Some(answer) => Some(format!("expected an error, found {}", answer.verdict.name())),
                None => {
                    let missing = unmet(wanted, |code| codes.iter().any(|found| found == code))?;
                    Some(format!("expected {missing}, found {}", listed(&codes, 12)))
                }
            },
            Expectation::States(wanted) => {
                other_count("states", *wanted, self.count().map(|all| all.states))
            }
            Expectation::Transitions(wanted) => {
                other_count("transitions", *wanted, self.count().map(|all| all.transitions))
            }
            Expectation::Diagnostic { code, text, line } => {
                let met = diagnostics
                    .iter()
                    .any(|diagnostic| at(&self.sources, diagnostic, code, text, *line));
                (!met).then(|| {
                    format!(
                        "expected {code} at line {line} with `{text}`, found {}",
                        listed(&codes, 12)
                    )
                })
            }
            Expectation::With(..) | Expectation::Faults(_) => {
                unreachable!("internal error: nested expectations")
            }
        }
    }

    fn other_verdict(&self, wanted: Verdict) -> Option<String> {
        let verdict = self.answer.as_ref().map(|answer| answer.verdict);
        let basis = self.bound().map(|bound| format!(" (bound:{bound})")).unwrap_or_default();
        let found = verdict.map_or("error", Verdict::name);
        (verdict != Some(wanted))
            .then(|| format!("expected {}, found {found}{basis}", wanted.name()))
    }

    /// Returns whether each property with this name holds. One that a refutation has left open is
    /// checked by itself.
    fn rulings(&self, name: &str) -> Vec<Option<bool>> {
        let Some((program, answer)) = self.program().zip(self.answer.as_ref()) else {
            return Vec::new();
        };
        let holds = |index| match answer.goal_status(Goal::Property(index)) {
            GoalStatus::Open
                if matches!(answer.verdict, Verdict::Violated | Verdict::Diffluent) =>
            {
                let alone = self
                    .checker
                    .clone()
                    .property(program.show_property(&program.properties[index]));
                self.ask(&alone.keep_going(true), PLAN)?
                    .answer
                    .goal_status(Goal::Property(index))
                    .holds()
            }
            status => status.holds(),
        };
        (0..program.properties.len())
            .filter(|&index| program.is_named(&program.properties[index], name))
            .map(holds)
            .collect()
    }

    /// Says which of these facts are not contested. If the first search has not listed all, a
    /// complete one follows.
    fn uncontested(&self, facts: &[String]) -> Option<String> {
        let own = self.program()?;
        let missing = |answer: &Answer, valued: Option<&Program>| {
            let (program, contested) = (valued.unwrap_or(own), &answer.known.contested);
            let is_contested = |text: &str| {
                parse_fact(program, "", text, None).is_ok_and(|fact| contested.contains(&fact))
            };
            let missing = unmet(facts, is_contested)?;
            Some(format!(
                "expected {missing} to be contested, found {}",
                listed(&shown(program, contested), 12)
            ))
        };
        let answer = self.answer.as_ref()?;
        let first = missing(answer, self.valued.as_ref())?;
        match answer
            .known
            .certain
            .is_none()
            .then(|| self.ask(&self.checker, PLAN.until(Until::AllContested)))
        {
            Some(Some(complete)) => missing(&complete.answer, Some(&complete.model.program)),
            _ => Some(first),
        }
    }

    /// Returns the statistics of a search without theorems and reductions.
    fn count(&mut self) -> Option<SearchStatistics> {
        if self.counted.is_none() {
            let plan = Plan { until: Until::AllContested, ..PLAN.searches_only() };
            let checker = self.checker.clone().theorems(true).reductions(false);
            self.counted = self.ask(&checker, plan).map(|decided| decided.answer.known.statistics);
        }
        self.counted
    }
}

/// Lists the items for which `is_met` is false. Returns `None` if there are none.
fn unmet(items: &[String], is_met: impl Fn(&str) -> bool) -> Option<String> {
    let missing: Vec<String> = items.iter().filter(|item| !is_met(item)).cloned().collect();
    (!missing.is_empty()).then(|| listed(&missing, 12))
}

fn other_count(what: &str, wanted: usize, found: Option<usize>) -> Option<String> {
    let shown = found.map_or_else(|| "none".to_string(), |found| found.to_string());
    (found != Some(wanted)).then(|| format!("expected {wanted} {what}, found {shown}"))
}

/// Returns the errors that the program does not expect.
fn unexpected(
    sources: &SourceMap,
    diagnostics: &[Diagnostic],
    expectations: &[(Expectation, Span)],
) -> Vec<Failure> {
    if expectations.iter().any(|(expectation, _)| matches!(expectation, Expectation::Error(_))) {
        return Vec::new();
    }
    (diagnostics.iter())
        .filter(|diagnostic| {
            diagnostic.is_error() && !is_expected(sources, diagnostic, expectations)
        })
        .map(|diagnostic| Failure {
            message: format!("unexpected error {}: {}", diagnostic.code.0, diagnostic.message),
            span: diagnostic.primary.as_ref().map(|label| label.span),
        })
        .collect()
}

/// Returns the warnings that no comment expects. One that the program gets only with other options
/// names them.
fn unexpected_warnings(
    own: &Checked<'_>,
    others: &BTreeMap<&str, Checked<'_>>,
    expectations: &[(Expectation, Span)],
) -> Vec<Diagnostic> {
    let mut seen = Vec::new();
    let mut warnings = Vec::new();
    for (options, checked) in [(&"", own)].into_iter().chain(others) {
        for finding in
            checked.diagnostics.iter().filter(|finding| finding.severity() == Severity::Warning)
        {
            if seen.contains(&finding) || is_expected(&own.sources, finding, expectations) {
                continue;
            }
            seen.push(finding);
            let mut warning = finding.clone();
            warning.help.extend(
                (!options.is_empty()).then(|| format!("this is about `expect[{options}]`")),
            );
            warnings.push(warning);
        }
    }
    warnings
}

fn is_expected(
    sources: &SourceMap,
    diagnostic: &Diagnostic,
    expectations: &[(Expectation, Span)],
) -> bool {
    expectations.iter().any(|(expectation, _)| match expectation {
        Expectation::Diagnostic { code, text, line } => at(sources, diagnostic, code, text, *line),
        _ => false,
    })
}

fn at(sources: &SourceMap, diagnostic: &Diagnostic, code: &str, text: &str, line: usize) -> bool {
    let place = diagnostic.primary.as_ref().map(|label| sources.line_column(label.span).0);
    diagnostic.code.0 == code && diagnostic.message.contains(text) && place == Some(line)
}
