//! Runs one input through a part of Watershed. A target panics if it finds a bug, and otherwise
//! returns what the input reached.

use classifier::{Analysis, analyze, dot};
use dedalus::diagnostic::{Diagnostic, any_error};
use dedalus::program::Program;
use dedalus::schedule;
use dedalus::source::{FileId, SourceMap};
use model::{Lowered, ResolveOptions, compile};
use questions::check::{CheckCase, CheckCommand, view};
use questions::json::Statistics;
use render::page;
use semantics::budget::Budget;
use semantics::replay;
use semantics::violation::check_violation;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use syntax::ast::Ast;
use syntax::load::LoadedSources;
use syntax::{parser, print};
use verify::{Basis, Plan, Problem, ProblemAnswer, decide};
use witness::file;

/// Separates the program from the witness file or schedule in an input of [`Target::Replay`].
pub const DIVIDER: &str = "\n%%%%\n";

/// What an input reached, as kinds and values: diagnostic codes, the class, the theorem, the
/// verdict and others. An input is new if its trail contains a pair that no earlier trail contains.
pub type Trail = BTreeSet<(&'static str, &'static str)>;

/// The parts of the library that are fuzzed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// Takes any bytes. Parses, prints and parses them again, and then resolves and analyzes the
    /// program.
    Classify,
    /// Takes a program. Does the same as [`Target::Classify`], checks the program, and replays the
    /// resulting witness file.
    Check,
    /// Takes a program and a witness file or schedule. Does the same as [`Target::Classify`], and
    /// replays the runs.
    Replay,
}

/// The limits for one input.
#[derive(Clone)]
pub struct Limits {
    /// The maximum number of states in a search.
    pub max_states: usize,
    /// The maximum time of a search.
    pub timeout: Duration,
    /// The maximum number of allocated bytes, as `memory` counts them.
    pub max_memory: usize,
    /// Returns the number of bytes that are allocated now.
    pub memory: fn() -> usize,
}

impl Limits {
    fn budget(&self) -> Budget {
        Budget {
            max_states: self.max_states,
            max_transitions: self.max_states.saturating_mul(50),
            max_facts: 1000,
            max_memory: self.max_memory,
            deadline: Some(Instant::now() + self.timeout),
            memory: self.memory,
            ..Budget::default()
        }
    }
}

impl Target {
    /// Runs an input. Returns what it reached.
    ///
    /// # Panics
    /// Panics if the input reveals a bug.
    pub fn run(self, input: &[u8], limits: &Limits) -> Trail {
        let mut trail = Trail::new();
        let text = String::from_utf8_lossy(input);
        match self {
            Target::Classify => drop(classified(&text, &mut trail)),
            Target::Check => checked(&text, limits, &mut trail),
            Target::Replay => {
                let (program, rest) = text.split_once(DIVIDER).unwrap_or((&text, ""));
                replayed(program, rest, limits, &mut trail);
            }
        }
        trail
    }
}

fn codes(sources: &SourceMap, diagnostics: &[Diagnostic], trail: &mut Trail) {
    let drawn = dedalus::diagnostic::render::render(sources, diagnostics, false);
    assert_eq!(drawn.is_empty(), diagnostics.is_empty());
    trail.extend(diagnostics.iter().map(|diagnostic| ("code", diagnostic.code.0)));
}

fn parsed(text: &str) -> (SourceMap, Ast, Vec<Diagnostic>) {
    let mut sources = SourceMap::new();
    let file: FileId = sources.add("fuzz.ded", text);
    let (tree, diagnostics) = parser::parse(&sources, file);
    (sources, tree, diagnostics)
}

fn classified(text: &str, trail: &mut Trail) -> Option<(SourceMap, Program, Analysis)> {
    let (sources, tree, diagnostics) = parsed(text);
    codes(&sources, &diagnostics, trail);
    if diagnostics.is_empty() {
        let printed = print::print(&tree);
        let (_, again, diagnostics) = parsed(&printed);
        assert!(
            diagnostics.is_empty(),
            "what was printed does not parse: {diagnostics:?}\n{printed}"
        );
        assert_eq!(print::print(&again), printed, "printing is not idempotent");
        assert_eq!(
            again.without_spans(),
            tree.clone().without_spans(),
            "printing changed the tree:\n{printed}"
        );
    }
    let loaded = LoadedSources {
        sources: sources.clone(),
        trees: vec![tree],
        precedences: vec![(0, Reverse(0))],
        diagnostics,
        ..LoadedSources::default()
    };
    let Lowered { program, diagnostics } = compile(&loaded, &ResolveOptions::default());
    codes(&sources, &diagnostics, trail);
    assert_eq!(
        program.is_none(),
        any_error(&diagnostics),
        "a program comes out unless there are errors"
    );
    let synchronous = ResolveOptions { synchronous: true, ..ResolveOptions::default() };
    codes(&sources, &compile(&loaded, &synchronous).diagnostics, trail);
    let program = program?;
    let analysis = analyze(&program);
    codes(&sources, &analysis.warnings(&program), trail);
    assert!(dot::to_dot(&program, &analysis.dependencies).ends_with("}\n"));
    trail.insert(("class", analysis.classification.class.name()));
    trail.insert(("theorem", analysis.theorem.map_or("none", |theorem| theorem.names()[0])));
    for (what, found) in [
        ("instabilities", !analysis.instabilities.is_empty()),
        ("counters", !analysis.counters.is_empty()),
        ("points of order", !analysis.points_of_order.is_empty()),
        ("meetings", !analysis.meetings.is_empty()),
        ("observers", !program.observers.is_empty()),
    ] {
        trail.insert((what, if found { "some" } else { "none" }));
    }
    Some((sources, program, analysis))
}

fn answer(
    program: &Program,
    analysis: &Analysis,
    limits: &Limits,
    theorems: bool,
) -> Option<ProblemAnswer> {
    let mut options =
        if theorems { Plan::CHECK.without_proofs() } else { Plan::CHECK.without_theorems() };
    options.search.max_models = 100;
    match decide(&Problem::new(program, analysis), options, &limits.budget(), &mut |_| {}) {
        Ok(answer) => Some(answer),
        Err(report) => {
            assert!(!report.schedule.show(program).is_empty(), "a fault has a schedule");
            None
        }
    }
}

/// Returns the witness file that `check` would write for `answer`, or `None` if there are no runs
/// to save.
pub fn witness_file(program: &Program, answer: &ProblemAnswer) -> Option<file::WitnessFile> {
    let witness = answer.witness.as_ref().map(|witness| {
        let [holds, lacks] = &witness.runs;
        file::WitnessObject::new(program, &witness.fact, [holds, lacks])
    });
    let violations: Vec<_> = (answer.violations.iter())
        .map(|found| file::InvariantObject::violated(program, &found.property, &found.violation))
        .collect();
    (witness.is_some() || !violations.is_empty())
        .then(|| file::WitnessFile::new(program, "check", witness, violations))
}

fn checked(text: &str, limits: &Limits, trail: &mut Trail) {
    let Some((sources, program, analysis)) = classified(text, trail) else { return };
    for theorems in [true, false] {
        let Some(answer) = answer(&program, &analysis, limits, theorems) else {
            trail.insert(("verdict", "fault"));
            continue;
        };
        trail.insert(("verdict", answer.verdict.name()));
        if let Basis::Bound(bound) = answer.basis {
            trail.insert(("bound", bound_name(bound)));
        }
        if let Some(file) = witness_file(&program, &answer) {
            let json = file.to_json();
            let claims =
                file::read(&program, "witness.json", &json).expect("a written witness is read");
            claims.check(&program, &limits.budget()).expect("a written witness replays");
            trail.insert(("witness", "replayed"));
        }
        paged((&sources, &program, &analysis), &answer);
        if analysis.theorem.is_none() {
            break;
        }
    }
}

/// Checks the answer as a web page. The symbols of the program must not add an element that runs
/// code or loads a file.
fn paged((sources, program, analysis): (&SourceMap, &Program, &Analysis), answer: &ProblemAnswer) {
    let files = ["fuzz.ded".to_string()];
    let case = CheckCase {
        command: CheckCommand::Check,
        files: &files,
        sources,
        program,
        analysis,
        answer,
        in_depth: true,
        sizes: None,
        suggests_saving: false,
        vacuity: None,
        needs_timely: false,
        instance: None,
        valuations: None,
        open: None,
    };
    let mut document = view::document(&case, &Statistics::default());
    document.spell_next_steps(|step| Some(step.arguments.join(" ")));
    let page = page::write(&document, case.command.name(), &files, true);
    assert!(page.ends_with("</html>\n"));
    for (element, times) in
        [("<script", 0), ("<style", 1), ("<img", 0), ("<iframe", 0), ("<link", 0)]
    {
        assert_eq!(page.matches(element).count(), times, "{element} in a page");
    }
    assert!(page.len() < 4_000_000, "a page of {} bytes", page.len());
}

fn bound_name(bound: semantics::budget::Bound) -> &'static str {
    use semantics::budget::Bound;
    match bound {
        Bound::States => "states",
        Bound::Transitions => "transitions",
        Bound::Facts => "facts",
        Bound::Memory => "memory",
        Bound::Time => "time",
        Bound::Integer => "integer",
        Bound::Value => "value",
        Bound::Law => "law",
        Bound::Copies => "copies",
        Bound::Timely => "timely",
        Bound::Models => "models",
        Bound::Cases => "cases",
        Bound::Inputs => "inputs",
        Bound::Rounds => "rounds",
        Bound::Solver => "solver",
        Bound::Proof => "proof",
        Bound::Process => "process",
        Bound::Interrupt => "interrupt",
    }
}

fn replayed(text: &str, rest: &str, limits: &Limits, trail: &mut Trail) {
    let Some((_, program, _)) = classified(text, trail) else { return };
    let budget = limits.budget();
    match file::read(&program, "witness.json", rest) {
        Err((sources, diagnostics)) => codes(&sources, &diagnostics, trail),
        Ok(claims) => {
            let outcome = match claims.check(&program, &budget) {
                Ok(_) => "reproduced",
                Err((_, error)) => {
                    trail.insert(("claim", error.diagnostic(&program).code.0));
                    "refused"
                }
            };
            trail.insert(("witness file", outcome));
        }
    }
    match schedule::parse::parse(&program, "schedule", rest) {
        Err((sources, diagnostics)) => codes(&sources, &diagnostics, trail),
        Ok(read) => {
            let shown = read.show(&program);
            let again = schedule::parse::parse(&program, "schedule", &shown).ok();
            assert_eq!(
                again.as_ref(),
                Some(&read),
                "a schedule that is shown is read as it was: {shown}"
            );
            let possible = replay::replay(&program, &read, &budget);
            trail.insert(("schedule", if possible.is_ok() { "possible" } else { "impossible" }));
            match replay::check_lasso(&program, &read, &budget) {
                Ok(run) => drop(run.ultimate_model(&program)),
                Err(error) => drop(trail.insert(("lasso", error.diagnostic(&program).code.0))),
            }
            for property in &program.properties {
                if let Err(error) = check_violation(&program, &read, property, &budget) {
                    trail.insert(("violation", error.diagnostic(&program).code.0));
                }
            }
        }
    }
}
