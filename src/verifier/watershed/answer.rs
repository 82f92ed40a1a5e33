//! The answers of the library. They own their data, and spell facts as the program does, such as
//! `value(#reg, red)`.

pub(crate) mod classification;
pub(crate) mod comparison;
pub(crate) mod driven;
pub(crate) mod tolerance;

use crate::{Basis, Bound, Decision, Scope, Statistics, Step, Verdict};
use dedalus::diagnostic::render::render;
use dedalus::diagnostic::{Diagnostic, Severity};
use dedalus::program::Program;
use dedalus::schedule::Schedule;
use dedalus::source::SourceMap;
use questions::check::{CheckCase, view};
use questions::prove;
use questions::prove::proof::ProveCase;
use questions::replay::ReplayedSchedule;
use render::document::{Block, Document};
use render::style::Style;
use render::words::{show_facts, show_models};
use semantics::StepRecord;
use std::fmt;
use std::time::Instant;
use verify::Goal;
use verify::answer::ReplayedDivergence;
use verify::read::AnalyzedProgram;

/// The answer of a check, an exploration or a proof. `Display` and `Debug` write it for people,
/// with diagrams of its runs.
#[derive(Clone)]
#[non_exhaustive]
#[must_use = "an answer may be a violation; call `assert_holds`, or read the verdict"]
pub struct Answer {
    /// The overall verdict: `Holds` or `Confluent` on success, `Violated` or `Diffluent` on
    /// failure, or else `Inconclusive`.
    pub verdict: Verdict,
    /// The networks and inputs to which the verdict applies.
    pub scope: Scope,
    /// The reason for the verdict, or the limit that left it inconclusive. For `prove`, that is
    /// usually the lack of a proof.
    pub basis: Basis,
    /// The result for each property, including the implicit keys of tables.
    pub properties: Vec<PropertyResult>,
    /// Two fair runs with different outcomes, if they were found.
    pub divergence: Option<Divergence>,
    /// The distinct outcomes that were found. Each is a sorted list of the output facts that become
    /// permanently true. [`prove`](crate::Checker::prove) lists none, because they depend on the
    /// instance.
    pub outcomes: Vec<Vec<String>>,
    /// Whether `outcomes` is complete. Only [`explore`](crate::Checker::explore) tries to find all.
    pub has_all_outcomes: bool,
    /// The facts that are in every outcome, sorted, or `None` if they were not computed.
    pub certain: Option<Vec<String>>,
    /// The facts that are known to be in some outcomes but not in others, sorted.
    pub contested: Vec<String>,
    /// The network and inputs of the counterexample, if they are not the program's own. To replay
    /// it, pass them to [`instance`](crate::Checker::instance).
    pub instance: Option<String>,
    /// The constants that size the roles of that instance, with their values. To replay it, also
    /// pass them to [`constant`](crate::Checker::constant).
    pub instance_constants: Vec<(String, i64)>,
    /// The values of unknown inputs that the runs belong to.
    /// [`valuation`](crate::Checker::valuation) takes them.
    pub valuation: Option<String>,
    /// All warnings that the program does not suppress. They often mean that the verdict says less
    /// than it seems to.
    pub warnings: Vec<Warning>,
    /// The size of the search, its time, and the peak memory of the whole process, which is 0
    /// except on Linux.
    pub statistics: Statistics,
    program: Program,
    text: String,
}

/// The result for one property.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct PropertyResult {
    /// The declaration, such as `never two_leaders`.
    pub name: String,
    /// `Holds` or `Violated`. It is `Inconclusive` if the property was not selected, or if a limit
    /// or another violation came first.
    pub verdict: Verdict,
    /// The counterexample, or for a `reachable` property that holds, the example. All runs of an
    /// answer belong to its [`instance`](Answer::instance) and [`valuation`](Answer::valuation), so
    /// one that needs other inputs is left out.
    pub run: Option<Run>,
}

/// Two fair runs that end differently.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Divergence {
    /// An output fact on which the runs disagree.
    pub fact: String,
    /// The run in which the fact becomes permanently true.
    pub with: Run,
    /// The run in which it does not.
    pub without: Run,
    /// The one choice in which the runs differ, and the rule at which it matters. `None` if they
    /// could not be narrowed that far.
    pub decision: Option<Decision>,
}

/// A run that the reference evaluator has replayed.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Run {
    /// The steps that happen once.
    pub stem: Vec<Step>,
    /// The loop that then repeats forever. It is empty in a finite run, such as a counterexample to
    /// `never`.
    pub cycle: Vec<Step>,
    /// The run as a text for [`replay`](crate::Checker::replay) and `watershed replay`.
    pub schedule: String,
}

/// A warning about a program, or about its answer.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Warning {
    /// The code, such as `W0707`.
    pub code: &'static str,
    /// The warning with its place, as the command prints it.
    pub text: String,
}

/// The result of [`replay`](crate::Checker::replay).
#[derive(Debug, Clone)]
#[must_use]
pub enum Replay {
    /// Every step is possible, and the loop, if there is one, makes a fair run.
    #[non_exhaustive]
    Reproduced {
        /// The steps of the schedule.
        run: Run,
        /// The facts that violate a property in this run, or the property itself if a missing fact
        /// violates it.
        violations: Vec<String>,
        /// The facts that show `reachable` properties in this run.
        reached: Vec<String>,
        /// The warnings about the program.
        warnings: Vec<Warning>,
        /// The output facts that become permanently true, or `None` if the schedule has no loop.
        outcome: Option<Vec<String>>,
    },
    /// Every step is possible, but repeating the loop is not a fair run. The string explains why.
    NotReproduced(String),
    /// This limit ended the replay.
    Inconclusive(Bound),
}

impl Answer {
    /// Asserts that everything that was asked holds: the properties, and confluence if the program
    /// asks for it.
    ///
    /// # Panics
    /// Panics with the text of the answer otherwise. An inconclusive answer panics too, so a limit
    /// never makes a test pass.
    #[track_caller]
    pub fn assert_holds(&self) {
        assert!(matches!(self.verdict, Verdict::Holds | Verdict::Confluent), "{self}");
    }

    /// Returns the result for a property, such as `two` or `never two`. If several have this name,
    /// it returns a violated one before an undecided one, so the result holds only if all of them
    /// do.
    ///
    /// # Panics
    /// Panics if the program has no such property, so that a misspelled name cannot pass a test.
    #[track_caller]
    pub fn property(&self, name: &str) -> &PropertyResult {
        let results = self.properties.iter().zip(&self.program.properties);
        let with_name = results
            .filter(|(_, declared)| self.program.is_named(declared, name))
            .map(|(result, _)| result);
        let worst = with_name.min_by_key(|result| match result.verdict {
            Verdict::Violated => 0,
            Verdict::Holds => 2,
            _ => 1,
        });
        let Some(property) = worst else {
            let names: Vec<_> = self.properties.iter().map(|property| &property.name).collect();
            panic!("the program has no property `{name}`, only {names:?}");
        };
        property
    }

    /// Converts the result of a `check` or `explore` that began at `start`.
    pub(crate) fn from_case(case: &CheckCase<'_>, warnings: &[Diagnostic], start: Instant) -> Self {
        let statistics =
            questions::memory::statistics(&case.answer.known.statistics, start, unknown_peak);
        let document = view::document(case, &statistics);
        let holds = |goal| case.answer.goal_status(goal).holds();
        Answer::new(case, holds, warnings, statistics, document)
    }

    /// Converts the result of a `prove` that began at `start`.
    pub(crate) fn from_proof(
        proof: &ProveCase<'_>,
        warnings: &[Diagnostic],
        start: Instant,
    ) -> Self {
        let valuation = proof.valuation.map(str::to_string);
        let statistics =
            questions::memory::statistics(&proof.search_statistics(), start, unknown_peak);
        let document = prove::view::document(proof, &statistics);
        let holds = |goal| proof.goal_status(goal).holds();
        let answer = Answer::new(&proof.case(), holds, warnings, statistics, document);

        // The outcomes of one instance say nothing about the others, which the scope of a proof
        // includes.
        Answer {
            basis: proof.basis(),
            valuation,
            outcomes: Vec::new(),
            has_all_outcomes: false,
            certain: None,
            ..answer
        }
    }

    fn new(
        case: &CheckCase<'_>,
        holds: impl Fn(Goal) -> Option<bool>,
        warnings: &[Diagnostic],
        statistics: Statistics,
        document: Document<'_>,
    ) -> Self {
        let CheckCase { program, answer, sources, .. } = *case;
        let properties = (0..program.properties.len())
            .map(|index| PropertyResult::new(case, index, holds(Goal::Property(index))))
            .collect();
        Answer {
            verdict: answer.verdict,
            scope: answer.scope,
            basis: answer.basis,
            properties,
            divergence: answer
                .witness
                .as_ref()
                .map(|witness| Divergence::new(program, sources, witness)),
            outcomes: show_models(program, &answer.known.models),
            has_all_outcomes: answer.known.models_complete,
            certain: answer.known.certain.as_ref().map(|certain| show_facts(program, certain)),
            contested: show_facts(program, &answer.known.contested),
            instance: case.instance.map(str::to_string),
            instance_constants: case.instance_sizes(),
            valuation: case
                .valuations
                .and_then(|searched| searched.valuation())
                .map(str::to_string),
            warnings: render_warnings(sources, warnings),
            statistics,
            program: program.clone(),
            text: render_without_commands(document),
        }
    }
}

/// Returns the peak memory to report if the system does not measure it.
fn unknown_peak() -> usize {
    0
}

/// Renders a document as plain text. Its suggested command lines are left out, because they would
/// lack the settings of the checker.
fn render_without_commands(mut document: Document<'_>) -> String {
    for part in &mut document.parts {
        part.blocks.retain(|block| !matches!(block, Block::Commands(_)));
    }
    document.parts.retain(|part| !part.blocks.is_empty());
    let verbose = false;
    render::terminal::print(&document, Style::plain(), verbose)
}

/// Renders the warnings among `diagnostics` that no `// allow:` comment suppresses.
fn render_warnings(sources: &SourceMap, diagnostics: &[Diagnostic]) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for diagnostic in diagnostics {
        if diagnostic.severity() == Severity::Warning && !sources.silences(diagnostic) {
            let color = false;
            let text = render(sources, std::slice::from_ref(diagnostic), color);
            warnings.push(Warning { code: diagnostic.code.0, text });
        }
    }
    warnings
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl fmt::Debug for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl PropertyResult {
    /// Creates the result for the property with this index. `holds` is `None` if it is undecided.
    fn new(case: &CheckCase<'_>, index: usize, holds: Option<bool>) -> Self {
        let program = case.program;
        let declared = &program.properties[index];
        let verdict = match holds {
            Some(true) => Verdict::Holds,
            Some(false) => Verdict::Violated,
            None => Verdict::Inconclusive,
        };
        let run = case.run_for(declared).map(|run| {
            Run::new(program, &run.schedule, &run.violation.records, run.violation.stem)
        });
        PropertyResult { name: program.show_property(declared), verdict, run }
    }
}

impl Divergence {
    fn new(program: &Program, sources: &SourceMap, witness: &ReplayedDivergence) -> Self {
        let [schedule_with, schedule_without] = &witness.schedules;
        let [with, without] = &witness.runs;
        Divergence {
            fact: program.show_fact(witness.fact.node, &witness.fact.fact),
            with: Run::new(program, schedule_with, &with.records, with.stem),
            without: Run::new(program, schedule_without, &without.records, without.stem),
            decision: Decision::new(&questions::view::runs::divergence(program, sources, witness)),
        }
    }
}

impl Run {
    /// Iterates over the stem, and then once over the loop.
    pub fn steps(&self) -> impl DoubleEndedIterator<Item = &Step> {
        self.stem.iter().chain(&self.cycle)
    }

    /// Converts the replay of `schedule`. The first `stem` records come before the loop.
    fn new(program: &Program, schedule: &Schedule, records: &[StepRecord], stem: usize) -> Self {
        let steps = |records: &[StepRecord]| {
            records.iter().map(|record| Step::new(program, record)).collect()
        };
        Run {
            stem: steps(&records[..stem]),
            cycle: steps(&records[stem..]),
            schedule: schedule.show(program),
        }
    }
}

impl Replay {
    pub(crate) fn new(
        model: &AnalyzedProgram,
        replayed: ReplayedSchedule,
        warnings: &[Diagnostic],
    ) -> Self {
        let AnalyzedProgram { sources, program, .. } = model;
        match replayed.failure {
            Some(failure) => Replay::NotReproduced(failure.message),
            None => Replay::Reproduced {
                run: Run::new(
                    program,
                    &replayed.schedule,
                    &replayed.records,
                    replayed.schedule.stem.len(),
                ),
                violations: replayed.violations,
                reached: replayed.reached,
                warnings: render_warnings(sources, warnings),
                outcome: replayed
                    .lasso
                    .map(|lasso| show_facts(program, &lasso.ultimate_model(program))),
            },
        }
    }
}
