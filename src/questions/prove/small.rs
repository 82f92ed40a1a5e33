//! Searches small instances of a program for a counterexample. If one of them is diffluent, the program is not
//! confluent for all instances.
//!
//! If none is diffluent, this proves nothing. The size of the instances is limited, and so are the time and the states
//! of each search.

use analysis::Analysis;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::ops::ControlFlow;
use std::time::{Duration, Instant};
use verify::instance;
use verify::instance::Findings;
use verify::instance::figures::Figures;
use verify::instances::{Bounds, Searched, Subject, each};
use verify::question::{Answer, Basis, Options, Verdict, check};
use verify::read::bare::Bare;

/// The maximum size of an instance.
pub const BOUNDS: Bounds = Bounds { nodes: 2, values: 2, facts: 3, steps: 1 };
/// The maximum number of states for each instance.
const STATES: usize = 20_000;
/// The maximum time for all instances together.
const TIME: Duration = Duration::from_secs(10);

/// The result of searching small instances.
#[derive(Debug, Clone)]
pub struct Small {
    /// The number of instances that were searched, and their maximum size.
    pub searched: Searched,
    /// The limit that ended the search, or that left open whether some instance is confluent.
    pub cut: Option<Bound>,
    /// The first diffluent instance.
    pub found: Option<Refuting>,
}

/// A diffluent instance of a program.
#[derive(Debug, Clone)]
pub struct Refuting {
    /// The facts of the instance, as a text in the syntax of the language.
    pub text: String,
    /// The source texts of the program and of the instance.
    pub sources: SourceMap,
    /// The program with this instance, without its declared properties.
    pub program: Program,
    /// The analysis of `program`.
    pub analysis: Analysis,
    /// The answer, with two runs that have different outcomes.
    pub answer: Answer,
}

/// Searches small instances of `program`. `bare` is the program without its own instance. Returns `None` if the
/// instances cannot be listed.
///
/// # Panics
/// Panics if a run does not replay with the reference evaluator. This is an internal error.
pub fn refute(
    program: &Program,
    bare: &Bare,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Option<Small> {
    let latest = Instant::now() + TIME;
    let budget = Budget {
        max_states: budget.max_states.min(STATES),
        deadline: Some(budget.deadline.map_or(latest, |deadline| deadline.min(latest))),
        ..budget.clone()
    };
    let options = Options { theorems: false, instance: options, ..Options::default() };
    let mut small =
        Small { searched: Searched { bounds: BOUNDS, instances: 0, erring: 0, excluded: 0 }, cut: None, found: None };
    let mut total = Figures::default();
    let cut = each(&[Subject { program, bare }], BOUNDS, &budget, &mut |text| {
        let read = bare.with(text);
        let Some((mut program, analysis)) = read.program else {
            panic!("internal error: an instance that cannot be read: {text}");
        };
        if program.breaks_key() {
            small.searched.excluded += 1;
            return ControlFlow::Continue(());
        }
        program.properties.clear();
        program.choices.clear();
        small.searched.instances += 1;
        let Ok(answer) = check(&program, &analysis, &budget, options, watch) else {
            small.searched.erring += 1;
            return ControlFlow::Continue(());
        };
        total.add(&answer.findings.figures);
        if answer.verdict == Verdict::Diffluent && answer.witness.is_some() {
            let answer = Answer { findings: Findings { figures: total, ..answer.findings }, ..answer };
            small.found = Some(Refuting { text: text.to_string(), sources: read.sources, program, analysis, answer });
            return ControlFlow::Break(());
        }
        if let Basis::Bound(bound) = answer.basis {
            small.cut = small.cut.or(Some(bound));
        }
        ControlFlow::Continue(())
    });
    small.cut = cut.ok()?.or(small.cut);
    Some(small)
}
