//! Compares what connections are lowered to with an enumeration that follows their definition.
//!
//! The enumeration finds each combination of flags that the nodes can have together. The program
//! then gets a `reachable` for each, and a `never` for all others. It also has two liveness goals,
//! and asks for confluence.

use classifier::Analysis;
use dedalus::program::Program as Lowered;
use itertools::Itertools as _;
use model::{FaultOptions, ResolveOptions};
use prover::ProofLimits;
use semantics::budget::Budget;
use support::campaign::{Tally, each_seed};
use support::generators::connections::{Sample, sample};
use support::load::Source;
use support::oracles::mixed::connections::{Runs, explore};
use support::oracles::mixed::evaluate::{Facts, Instance};
use support::oracles::mixed::judge::judge;
use support::oracles::mixed::program::{Fact, Faults, Program};
use support::seeds;
use verify::problem::Goals;
use verify::{Goal, Plan, Problem, decide};

const MAX_TRANSITIONS: usize = 15_000;

/// At most this many of the combinations get a `reachable`.
const MAX_REACHABLE: usize = 40;

const PROOF_WORK: u64 = 200_000;

/// The mistakes that `model::plain::connections` can be made to have.
const BUGS: [&str; 6] = [
    "replies on the newest",
    "no marker",
    "silent restart",
    "reads after the end",
    "waits while deaf",
    "ignores while",
];

fn instance(program: &Program) -> Instance<'_> {
    Instance::new(program, program.valuations()[0])
}

fn lower(program: &Program, text: &str, mutation: Option<&'static str>) -> (Lowered, Analysis) {
    let Faults { crashes, restarts, disconnects, .. } = program.faults;
    let faults = FaultOptions {
        crashes: crashes.into(),
        restarts: restarts.into(),
        disconnects: disconnects.into(),
        nodes: program.faulty.map(|node| vec![format!("n{}", node + 1)]),
        ..FaultOptions::default()
    };
    let options = ResolveOptions { faults, mutation, ..ResolveOptions::default() };
    Source::text(text).with_options(&options).analyzed()
}

/// Returns the properties that hold if and only if the flags have just these combinations.
fn properties_of(Sample { program, flags }: &Sample, combinations: &[&Facts]) -> String {
    let mut text = "up(#n1); up(#n2);\nnever other() :- up(#n1), up(#n2)".to_string();
    text.extend((0..combinations.len()).map(|index| format!(", notin is{index}()")));
    text += ";\n";

    let stride = combinations.len().div_ceil(MAX_REACHABLE);
    for (index, raised) in combinations.iter().enumerate() {
        let literal = |flag: &Fact| {
            format!("{}{}", if raised.contains(flag) { "" } else { "notin " }, program.fact(flag))
        };
        let word = if index % stride == 0 { "reachable " } else { "" };
        let body = flags.iter().map(literal).join(", ");
        text += &format!("{word}is{index}() :- up(#n1), up(#n2), {body};\n");
    }
    text
}

/// Returns whether the answers for a seed are those of the enumeration.
fn compare(seed: u64, mutation: Option<&'static str>, tally: &mut Tally) -> Result<(), String> {
    let sample = sample(seed);
    let program = &sample.program;
    let instance = instance(program);
    let Some(Runs { graph, stored }) = explore(&instance, MAX_TRANSITIONS) else {
        tally.count("too large");
        return Ok(());
    };
    let truth = judge(&instance, &graph);
    let text = program.text() + &properties_of(&sample, &Vec::from_iter(&stored));
    let (lowered, analysis) = lower(program, &text, mutation);

    let name = |index: usize| lowered.source_name(lowered.properties[index].relation);
    let holds = |goal| match goal {
        Goal::Outcome => !truth.diffluent,
        Goal::Property(index) => {
            truth.violated.iter().all(|&it| program.relations[it].name != name(index))
        }
    };
    let (eventual, others): (Vec<_>, Vec<_>) =
        (0..lowered.properties.len()).partition(|&it| lowered.properties[it].kind.is_eventual());
    let mut questions = vec![Goals { outcome: true, properties: Vec::new() }];
    let groups = eventual.into_iter().map(|index| vec![index]).chain([others]);
    questions.extend(groups.map(|properties| Goals { outcome: false, properties }));

    for goals in questions {
        let problem = Problem { goals: goals.clone(), ..Problem::new(&lowered, &analysis) };
        let budget = Budget { max_states: 100_000, ..Budget::default() };
        let answer = decide(&problem, Plan::CHECK.searches_only(), &budget, &mut |_| ())
            .map_err(|_| format!("a rule fails\n{text}"))?;
        for goal in goals.iter() {
            match answer.goal_status(goal).holds() {
                Some(given) if given != holds(goal) => {
                    let goal = goal.property().map_or("confluence", name);
                    let options = program.options().join(" ");
                    return Err(format!("{goal} is taken to be {given} with {options}\n{text}"));
                }
                given => tally.count_if(given.is_none(), "open goals"),
            }
        }
    }

    let links = program.links.as_ref().expect("connections");
    tally.count("compared");
    tally.count_by(stored.len() as u64, "combinations of flags");
    tally.count_if(links.are_exclusive, "exclusive");
    tally.count_if(links.awaits.is_some(), "awaits");
    tally.count_if(program.faults.disconnects > 0, "disconnects");
    tally.count_if(program.faults.restarts > 0, "restarts");
    tally.count_if(program.faults.crashes > 0, "crashes");
    tally.count_if(truth.diffluent, "diffluent");
    tally.count_if(truth.violated.is_empty(), "live");
    Ok(())
}

#[test]
fn the_lowering_has_the_runs_of_the_definition() {
    let tally = each_seed(seeds::size(60, 3000), |seed, tally| compare(seed, None, tally));
    tally.share("compared").at_least(1, 2);
    tally.share("open goals").at_most(1, 20);
    for case in ["exclusive", "awaits", "disconnects", "restarts", "crashes", "diffluent", "live"] {
        tally.share(case).at_least(1, 20);
    }
}

#[test]
fn the_comparison_notices_bugs_in_the_lowering() {
    for bug in BUGS {
        let seed = (0..400).find(|&seed| compare(seed, Some(bug), &mut Tally::default()).is_err());
        println!("{bug}: {seed:?}");
        assert!(seed.is_some(), "no program reveals `{bug}`");
    }
}

/// Offers the prover claims of the form "this flag is never raised without that one", both true and
/// false ones. It gets one fault of each kind that the enumeration has, since a proof covers any
/// number.
fn check_proofs(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let Sample { mut program, flags } = sample(seed);
    program.faults.crashes = 0;
    if program.faults.restarts == 0 {
        program.faulty = None;
    }
    let Some(Runs { stored, .. }) = explore(&instance(&program), MAX_TRANSITIONS) else {
        return Ok(());
    };
    let is_true = |&(flag, other): &(&Fact, &Fact)| {
        stored.iter().all(|raised| !raised.contains(flag) || raised.contains(other))
    };
    let pairs = flags.iter().cartesian_product(&flags).filter(|(flag, other)| flag > other);
    let (true_ones, false_ones): (Vec<_>, Vec<_>) = pairs.partition(is_true);
    let draw = |pairs: &[_]| pairs.get(seed as usize % pairs.len().max(1)).copied();
    let claims = Vec::from_iter(draw(&true_ones).into_iter().chain(draw(&false_ones)));

    program.faults.disconnects = program.faults.disconnects.min(1);
    program.faults.restarts = program.faults.restarts.min(1);
    let mut text = program.text();
    for (index, &(flag, other)) in claims.iter().enumerate() {
        let [flag, other] = [flag, other].map(|it| program.fact(it));
        text += &format!("never claim{index}() :- {flag}, notin {other};\n");
    }
    let (lowered, analysis) = lower(&program, &text, None);
    let is_claim = |&index: &usize| !lowered.properties[index].kind.is_eventual();
    let properties = Vec::from_iter((0..lowered.properties.len()).filter(is_claim));
    let goals = Goals { outcome: false, properties };
    let problem = Problem::new(&lowered, &analysis).for_any_inputs();
    let limits =
        ProofLimits { work: PROOF_WORK, query: PROOF_WORK, simulates: false, ..ProofLimits::FIRST };
    let report = prover::prove(problem.proof_task(&goals), limits, &Budget::default());

    for &index in &goals.properties {
        let name = lowered.source_name(lowered.properties[index].relation);
        let claim = claims[usize::from(name != "claim0")];
        let is_proved = report.status_of(Some(index)).is_some_and(|it| it.proof().is_some());
        if is_proved && !is_true(&claim) {
            return Err(format!("{name} is proved with {:?}\n{text}", program.options()));
        }
        tally.count_if(is_proved, "proved");
        tally.count_if(!is_true(&claim), "false claims");
    }
    Ok(())
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_run_refutes_a_proof() {
    let tally = each_seed(seeds::size(20, 3000), check_proofs);
    tally.share("proved").at_least(1, 10);
    tally.share("false claims").at_least(1, 2);
}
