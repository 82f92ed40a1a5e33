//! Checks one program against its expected answers.

use crate::commands::check::runtime_error_diagnostic;
use crate::commands::test::expectation::{self, Expectation};
use crate::commands::valuations::contradictory;
use crate::session::no_nodes;
use analysis::Class;
use dedalus::diagnostic::{Diagnostic, Severity, codes};
use dedalus::program::{Program, resolve};
use dedalus::schedule::parse::parse_fact;
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::load::Input;
use engine::reduce::Reductions;
use questions::check::Case;
use questions::check::vacuous::{self, with_answer};
use questions::check::warnings::warnings;
use report::words::{listed, shown};
use semantics::budget::{Bound, Budget};
use std::collections::BTreeMap;
use std::path::Path;
use verify::instance::figures::SearchStatistics;
use verify::plan::Until;
use verify::problem::Goals;
use verify::read::{Read, read};
use verify::valuations::{NoAnswer, search};
use verify::{Answer, Basis, Goal, Plan, Problem, Ruling, Verdict, decide, instance};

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
    /// Whether all expectations are about faults in synchronous rounds, so that there is no verdict on confluence.
    pub rounds_only: bool,
    /// The limit that was reached, if the verdict is inconclusive.
    pub bound: Option<Bound>,
    /// The search statistics, if there was a search.
    pub figures: Option<SearchStatistics>,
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
/// `includes` has the directories from which the program may include files. Expected numbers of states and transitions
/// are those of the whole instance, explored without theorems and without reductions.
pub fn examine(
    path: &Path,
    includes: &[Input],
    budget: &Budget,
    options: instance::Options,
    theorems: bool,
) -> Examined {
    let inputs = [&[Input::from_argument(path)], includes].concat();
    let plan = Plan { generalizes: false, ..Plan::CHECK.searching(options) };
    let plan = if theorems { plan } else { plan.without_theorems() };
    let own = read(&inputs, &resolve::Options::default());
    let first = own.sources.files().next().map(|(id, _)| id);
    let (expectations, broken) = first.map(|id| expectation::read(&own.sources, id)).unwrap_or_default();
    let all = || expectations.iter().map(|(expectation, _)| expectation);
    let has_rounds = all().any(|expectation| matches!(expectation, Expectation::Faults(_)));
    let rounds =
        has_rounds.then(|| read(&inputs, &resolve::Options { synchronous: true, ..resolve::Options::default() }));
    let synchronous = rounds.as_ref().and_then(|rounds| rounds.program.as_ref()).map(|(program, _)| program.clone());
    // If all expectations are about rounds, the program is checked only for rounds.
    let rounds =
        rounds.filter(|_| all().all(|one| matches!(one, Expectation::Faults(_) | Expectation::Diagnostic { .. })));
    let rounds_only = rounds.is_some() && synchronous.is_some();
    let mut own =
        rounds.map_or_else(|| Checked::new(own, plan, budget), |rounds| Checked::unanswered(rounds, plan, budget));
    let mut others: BTreeMap<&str, Checked<'_>> = BTreeMap::new();
    let mut failures = Vec::new();
    for (expectation, span) in &expectations {
        let message = match expectation {
            Expectation::Faults(expected) => super::faults::failure(expected, synchronous.as_ref(), budget),
            Expectation::With(text, expected) => {
                let (options, constants) =
                    expectation::options(text).expect("internal error: options that were valid are invalid");
                let inputs = [&inputs[..], &constants].concat();
                let checked = others.entry(text).or_insert_with(|| Checked::new(read(&inputs, &options), plan, budget));
                checked.failure(expected).map(|message| format!("with `{text}`: {message}"))
            }
            _ => own.failure(expectation),
        };
        failures.extend(message.map(|message| Failure { message, span: Some(*span) }));
    }
    failures.extend(unexpected(&own.read.sources, &own.read.diagnostics, &expectations));
    let warnings = unexpected_warnings(&own, &others, &expectations);
    let searched = own.answer.as_ref().map(|answer| answer.known.figures).filter(|figures| figures.searches > 0);
    Examined {
        file: path.display().to_string(),
        class: own.class(),
        verdict: own.answer.as_ref().map(|answer| answer.verdict),
        rounds_only,
        bound: own.bound(),
        figures: own.counted.or(searched),
        expectations: expectations.len(),
        failures,
        broken,
        warnings,
        sources: own.read.sources,
    }
}

/// A program with the answer of `check`. An expectation that needs more asks further questions.
struct Checked<'b> {
    read: Read,
    plan: Plan,
    budget: &'b Budget,
    /// `None` if the program is invalid.
    answer: Option<Answer>,
    /// The program with the values to which the runs of the answer belong, if it has unknown inputs.
    valued: Option<Program>,
    /// The statistics of a search without reductions, once an expectation has needed them.
    counted: Option<SearchStatistics>,
}

impl<'b> Checked<'b> {
    fn unanswered(mut read: Read, plan: Plan, budget: &'b Budget) -> Self {
        read.diagnostics.retain(|finding| read.open.is_none() || finding.code != codes::VALUES_NEEDED);
        Checked { read, plan, budget, answer: None, valued: None, counted: None }
    }

    fn new(read: Read, plan: Plan, budget: &'b Budget) -> Self {
        let mut checked = Checked::unanswered(read, plan, budget);
        match checked.ask(None, plan) {
            Ok((answer, valued)) => (checked.answer, checked.valued) = (Some(answer), valued),
            Err(error) => checked.read.diagnostics.extend(error.map(|error| *error)),
        }
        if let Some(((program, analysis), answer)) = checked.read.program.as_ref().zip(checked.answer.as_ref()) {
            let case = Case::new("test", [&[], &[]], &checked.read.sources, (program, analysis), answer);
            let vacuity = vacuous::examine(&case, plan.search.reductions, false, budget);
            checked.read.diagnostics.extend(warnings(&Case { vacuity: Some(&vacuity), ..case }, &[]));
        }
        checked
    }

    fn program(&self) -> Option<(&Program, &analysis::Analysis)> {
        let open = self.read.open.as_ref().map(|open| (&open.program, &open.analysis));
        self.read.program.as_ref().map(|(program, analysis)| (program, analysis)).or(open)
    }

    fn class(&self) -> Option<Class> {
        self.program()
            .filter(|(program, _)| program.synchronous.is_empty())
            .map(|(_, found)| found.classification.class)
    }

    fn bound(&self) -> Option<Bound> {
        if let Basis::Bound(bound) = self.answer.as_ref()?.basis { Some(bound) } else { None }
    }

    /// Decides some goals, or those of the program. The error is `None` if the program could not even be read.
    fn ask(&self, goals: Option<Goals>, plan: Plan) -> Result<(Answer, Option<Program>), Option<Box<Diagnostic>>> {
        let (program, analysis) = self.program().ok_or(None)?;
        if program.nodes.is_empty() {
            return Err(Some(no_nodes().into()));
        }
        let problem = Problem::new(program, analysis);
        let problem = Problem { goals: goals.unwrap_or(problem.goals), ..problem };
        let Some(open) = &self.read.open else {
            let answer = decide(&problem, plan, self.budget, &mut |_| ());
            return answer
                .map(|answer| (answer, None))
                .map_err(|error| Some(runtime_error_diagnostic(program, &error).into()));
        };
        if let Some(finding) = dedalus::program::gap::UNKNOWN_INPUTS.refusal(program) {
            return Err(Some(finding.into()));
        }
        match search(open, problem.goals, plan, self.budget, &mut |_| ()) {
            Ok(outcome) => {
                Ok((outcome.answer, outcome.found.and_then(|read| read.program).map(|(program, _)| program)))
            }
            Err(NoAnswer::Contradictory) => Err(Some(contradictory().into())),
            Err(NoAnswer::RuntimeError(error, read, _)) => {
                Err(read.program.map(|(program, _)| runtime_error_diagnostic(&program, &error).into()))
            }
        }
    }

    /// Returns why an expectation fails, or `None` if it is met.
    fn failure(&mut self, expected: &Expectation) -> Option<String> {
        let diagnostics = &self.read.diagnostics;
        let codes: Vec<String> = diagnostics.iter().map(|diagnostic| diagnostic.code.0.to_string()).collect();
        match expected {
            Expectation::Class(name) => {
                let class = self.class().map_or("none", Class::name);
                (class != name).then(|| format!("expected class {name}, found {class}"))
            }
            Expectation::Confluent => self.other_verdict(Verdict::Confluent),
            Expectation::Diffluent(facts) => self.other_verdict(Verdict::Diffluent).or_else(|| self.uncontested(facts)),
            Expectation::Violated(names) => self.other_verdict(Verdict::Violated).or_else(|| {
                let missing = unmet(names, |name| self.rulings(name).contains(&Some(false)))?;
                let program = self.program()?.0;
                let violated = with_answer(program, self.answer.as_ref()?, false).into_iter();
                let violated: Vec<String> = violated.map(|one| program.show_property(one)).collect();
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
            Expectation::Inconclusive(bound) => self.other_verdict(Verdict::Inconclusive).or_else(|| {
                let (wanted, hit) = (bound.as_ref()?, self.bound()?.to_string());
                (*wanted != hit).then(|| format!("expected bound:{wanted}, found bound:{hit}"))
            }),
            Expectation::Error(wanted) => match &self.answer {
                Some(answer) => Some(format!("expected an error, found {}", answer.verdict.name())),
                None => {
                    let missing = unmet(wanted, |code| codes.iter().any(|found| found == code))?;
                    Some(format!("expected {missing}, found {}", listed(&codes, 12)))
                }
            },
            Expectation::States(wanted) => other_count("states", *wanted, self.count().map(|all| all.states)),
            Expectation::Transitions(wanted) => {
                other_count("transitions", *wanted, self.count().map(|all| all.transitions))
            }
            Expectation::Diagnostic { code, text, line } => {
                let met = diagnostics.iter().any(|diagnostic| at(&self.read.sources, diagnostic, code, text, *line));
                (!met).then(|| format!("expected {code} at line {line} with `{text}`, found {}", listed(&codes, 12)))
            }
            Expectation::With(..) | Expectation::Faults(_) => unreachable!("internal error: nested expectations"),
        }
    }

    fn other_verdict(&self, wanted: Verdict) -> Option<String> {
        let verdict = self.answer.as_ref().map(|answer| answer.verdict);
        let basis = self.bound().map(|bound| format!(" (bound:{bound})")).unwrap_or_default();
        let found = verdict.map_or("error", Verdict::name);
        (verdict != Some(wanted)).then(|| format!("expected {}, found {found}{basis}", wanted.name()))
    }

    /// Returns whether each property with this name holds. One that a refutation has left open is checked by itself.
    fn rulings(&self, name: &str) -> Vec<Option<bool>> {
        let Some(((program, _), answer)) = self.program().zip(self.answer.as_ref()) else { return Vec::new() };
        let holds = |index| match answer.ruling(Goal::Property(index)) {
            Ruling::Open if matches!(answer.verdict, Verdict::Violated | Verdict::Diffluent) => {
                let (alone, _) = self.ask(Some(Goals { outcome: false, properties: vec![index] }), self.plan).ok()?;
                alone.ruling(Goal::Property(index)).holds()
            }
            ruling => ruling.holds(),
        };
        (0..program.properties.len())
            .filter(|&index| program.is_named(&program.properties[index], name))
            .map(holds)
            .collect()
    }

    /// Says which of these facts are not contested. If the first search has not listed all, a complete one follows.
    fn uncontested(&self, facts: &[String]) -> Option<String> {
        let (own, _) = self.program()?;
        let missing = |answer: &Answer, valued: Option<&Program>| {
            let (program, contested) = (valued.unwrap_or(own), &answer.known.contested);
            let is_contested =
                |text: &str| parse_fact(program, "", text, None).is_ok_and(|fact| contested.contains(&fact));
            let missing = unmet(facts, is_contested)?;
            Some(format!("expected {missing} to be contested, found {}", listed(&shown(program, contested), 12)))
        };
        let answer = self.answer.as_ref()?;
        let first = missing(answer, self.valued.as_ref())?;
        match answer.known.certain.is_none().then(|| self.ask(None, self.plan.until(Until::AllContested))) {
            Some(Ok((answer, valued))) => missing(&answer, valued.as_ref()),
            _ => Some(first),
        }
    }

    /// Returns the statistics of a search without theorems and reductions.
    fn count(&mut self) -> Option<SearchStatistics> {
        if self.counted.is_none() {
            let search = instance::Options { reductions: Reductions::NONE, ..self.plan.search };
            let plan = Plan { until: Until::AllContested, search, ..self.plan.searches_only() };
            self.counted = self.ask(None, plan).ok().map(|(answer, _)| answer.known.figures);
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
fn unexpected(sources: &SourceMap, diagnostics: &[Diagnostic], expectations: &[(Expectation, Span)]) -> Vec<Failure> {
    if expectations.iter().any(|(expectation, _)| matches!(expectation, Expectation::Error(_))) {
        return Vec::new();
    }
    (diagnostics.iter())
        .filter(|diagnostic| diagnostic.is_error() && !is_expected(sources, diagnostic, expectations))
        .map(|diagnostic| Failure {
            message: format!("unexpected error {}: {}", diagnostic.code.0, diagnostic.message),
            span: diagnostic.primary.as_ref().map(|label| label.span),
        })
        .collect()
}

/// Returns the warnings that no comment expects. One that the program gets only with other options names them.
fn unexpected_warnings(
    own: &Checked<'_>,
    others: &BTreeMap<&str, Checked<'_>>,
    expectations: &[(Expectation, Span)],
) -> Vec<Diagnostic> {
    let mut seen = Vec::new();
    let mut warnings = Vec::new();
    for (options, checked) in [(&"", own)].into_iter().chain(others) {
        for finding in checked.read.diagnostics.iter().filter(|finding| finding.severity() == Severity::Warning) {
            if seen.contains(&finding) || is_expected(&own.read.sources, finding, expectations) {
                continue;
            }
            seen.push(finding);
            let mut warning = finding.clone();
            warning.help.extend((!options.is_empty()).then(|| format!("this is about `expect[{options}]`")));
            warnings.push(warning);
        }
    }
    warnings
}

fn is_expected(sources: &SourceMap, diagnostic: &Diagnostic, expectations: &[(Expectation, Span)]) -> bool {
    expectations.iter().any(|(expectation, _)| match expectation {
        Expectation::Diagnostic { code, text, line } => at(sources, diagnostic, code, text, *line),
        _ => false,
    })
}

fn at(sources: &SourceMap, diagnostic: &Diagnostic, code: &str, text: &str, line: usize) -> bool {
    let place = diagnostic.primary.as_ref().map(|label| sources.line_column(label.span).0);
    diagnostic.code.0 == code && diagnostic.message.contains(text) && place == Some(line)
}
