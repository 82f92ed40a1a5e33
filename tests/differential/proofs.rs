//! Checks the proofs for every network: no axiom contradicts a run, and no search refutes what is
//! proved.
//!
//! `WATERSHED_RANDOM` is the number of programs, and `WATERSHED_SEED` is the seed of the first one.
mod certificates;
mod interim;
mod obligations;
mod outcomes;
mod role_sizes;
mod snapshots;
mod suggestions;
mod values;
mod withdrawal;

use classifier::{Analysis, analyze};
use dedalus::program::{FaultLimits, Program};
use itertools::Itertools as _;
use model::FaultOptions;
use prover::instances::InstanceGenerator;
use prover::theory::RUNS;
use prover::{ProofBasis, ProofLimits, ProofStatus, ProofTask, audit, prove};
use rayon::prelude::*;
use semantics::budget::Budget;
use std::collections::BTreeMap;
use support::generators::proof_samples::{Sample, sample};
use support::generators::short_forms::short_forms;
use support::generators::{counting, proof_samples, replicas, seals, services};
use support::seeds;
use verify::problem::Goals;
use verify::{Goal, GoalStatus, Plan, Problem, decide};

/// The number of instances on which a search checks each proof.
const INSTANCES: usize = 8;

/// The work of the solver for a run, and for a random program.
const RUN_WORK: u64 = 400_000;
const PROOF_WORK: u64 = 300_000;

/// Parts of the reasons that the rules for fair runs give.
const REASONS: [&str; 11] = [
    "the timing of",
    "through the same states",
    "as any other",
    "inputs determine",
    "only rises",
    "is kept",
    "every replica gets",
    "the state settles",
    "in every run",
    "applied once",
    "`fifo` orders",
];

/// How a certificate marks the claims that catch-up has proved.
const BY_CATCH_UP: &str = r#""by":"catch_up""#;

/// Mistakes in the axioms: a part of the theory, what replaces it, and a program that it makes
/// wrong.
const MISTAKES: [(&str, &str, &str); 10] = [
    (
        "(> (size u) (+ (size a) (size b)))",
        "(>= (size u) (+ (size a) (size b)))",
        proof_samples::PARTITION,
    ),
    (
        "(< (size u) (+ (size a) (size b)))",
        "(<= (size u) (+ (size a) (size b)))",
        proof_samples::PARTITION,
    ),
    (
        "(> (+ (size a) (size b)) (size u))",
        "(>= (+ (size a) (size b)) (size u))",
        proof_samples::HALVES,
    ),
    (
        "(=> (> (size a) (size b)) (exists",
        "(=> (>= (size a) (size b)) (exists",
        proof_samples::ALL_COUNTED,
    ),
    ("(=> (in e a) (>= (size a) 1))", "(=> (in e a) (>= (size a) 2))", proof_samples::ALL_COUNTED),
    (
        "(and (result k v t) (member k e t)) (is-as-good v e)",
        "(and (result k v t) (member k e t)) (= v e)",
        proof_samples::GREATEST,
    ),
    ("(<= (since x t) u) (<= u t)) (derive", "(<= (since x t) u)) (derive", proof_samples::FORGETS),
    (
        "(r x (since x t)) (not (r x (- (since x t) 1)))",
        "(= (since x t) t) (not (r x (- (since x t) 1)))",
        proof_samples::FORGETS,
    ),
    (
        "(= (sender x t) (sender x u)) (= (sent-at x t) (sent-at x u)))",
        "(= (sender x t) (sender x u)))",
        proof_samples::TWICE,
    ),
    (
        "(< (clock (sender x t) (sent-at x t)) (clock (at x) t))",
        "(> (clock (sender x t) (sent-at x t)) (clock (at x) t))",
        proof_samples::ECHO,
    ),
];

fn task<'t>(
    Sample { program, analysis, properties, .. }: &'t Sample,
    theory: &'t str,
) -> ProofTask<'t> {
    ProofTask { program, analysis, properties, outcome: program.asks_for_confluence(), theory }
}

/// Returns whether a search refutes a goal.
fn is_refuted(program: &Program, analysis: &Analysis, goal: Goal) -> bool {
    let properties = if let Goal::Property(index) = goal { vec![index] } else { Vec::new() };
    let problem = Problem {
        goals: Goals { outcome: goal == Goal::Outcome, properties },
        ..Problem::new(program, analysis)
    };
    let budget = Budget { max_transitions: 3_000, max_facts: 500, ..Budget::default() };
    decide(&problem, Plan::CHECK.searches_only(), &budget, &mut |_| ())
        .is_ok_and(|answer| answer.goal_status(goal) == GoalStatus::Fails)
}

/// Tries to prove the goals of a program, and searches instances for each proof, some with the
/// faults that it covers. Returns the kinds of the proofs, or what is wrong.
fn compare(
    sample: &Sample,
    theory: &str,
    limits: ProofLimits,
) -> Result<Vec<&'static str>, String> {
    let limits = ProofLimits { guesses: sample.guesses, ..limits };
    let (findings, generator) = (
        prove(task(sample, theory), limits, &Budget::default()),
        InstanceGenerator::new(&sample.program),
    );
    let goals =
        findings.properties.iter().map(|(index, finding)| (Goal::Property(*index), finding));
    let has_theorem = sample.analysis.theorem.is_some()
        && sample.program.is_supported_by(classifier::theorem::supports);
    let by_theorem = ProofStatus::Proved(ProofBasis::default());
    let outcome = if has_theorem && sample.program.asks_for_confluence() {
        Some(&by_theorem)
    } else {
        findings.outcome.as_ref()
    };
    let mut kinds = Vec::new();
    let mut proved = Goals::default();
    for (goal, finding) in goals.chain(outcome.map(|finding| (Goal::Outcome, finding))) {
        let ProofStatus::Proved(proof) = finding else { continue };
        match goal {
            Goal::Outcome => proved.outcome = true,
            Goal::Property(index) => proved.properties.push(index),
        }
        for (at, instance) in generator.varied().take(INSTANCES).enumerate() {
            let (covers, own) = (proof.coverage, &instance.program.faults);
            let faults = FaultLimits {
                omissions: own.omissions.max((covers.omissions && at % 4 == 1).into()),
                crashes: own.crashes.max((covers.crashes && at % 4 == 2).into()),
                duplications: own.duplications.max((covers.duplications && at % 4 == 3).into()),
                ..own.clone()
            };
            let program = Program { faults, ..instance.program.clone() };
            let analysis = analyze(&instance.program);
            if analysis.polarity != sample.analysis.polarity
                || analysis.theorem != sample.analysis.theorem
            {
                return Err(format!(
                    "the analysis changes with {}\n{}",
                    generator.text(&instance),
                    sample.text
                ));
            }
            if is_refuted(&program, &analysis, goal) {
                return Err(format!(
                    "{goal:?} is proved, but fails for {} with {:?}\n{}",
                    generator.text(&instance),
                    program.faults,
                    sample.text
                ));
            }
        }
        kinds.push(if let Goal::Property(index) = goal {
            sample.program.properties[index].kind.name()
        } else {
            "confluence"
        });
        kinds.extend((!proof.invariants.is_empty()).then_some("by an invariant"));
        kinds.extend((!proof.reasons.is_empty()).then_some("by a rule for fair runs"));
        kinds.extend(
            REASONS
                .into_iter()
                .filter(|words| proof.reasons.iter().any(|reason| reason.contains(words))),
        );
        kinds.extend(
            (goal == Goal::Outcome && findings.certificate.contains(BY_CATCH_UP))
                .then_some("by catch-up"),
        );
        kinds.extend(proof.coverage.restarts.then_some("with restarts"));
    }
    let has_outcome = !sample.program.outcomes.is_empty();
    if (kinds.contains(&"by catch-up") || has_outcome) && sample.is_audited {
        prover::certificate::read(task(sample, theory), &findings.certificate, &Budget::default())
            .map_err(|flaw| format!("{flaw:?}\n{}", sample.text))?;
    }
    // No search ends on an endless counter, but the examination sees it grow. It must also accept
    // each proof that is right.
    if !kinds.is_empty() && theory == RUNS && sample.is_audited {
        let task = ProofTask {
            properties: &proved.properties,
            outcome: proved.outcome,
            ..task(sample, theory)
        };
        let examined = audit::audit_proof(task, audit::ProofOrigin::Prover, &Budget::default());
        let audit =
            examined.map_err(|contradiction| format!("{contradiction}\n{}", sample.text))?;
        kinds.extend((audit.instances < 20).then_some("examined on fewer than 20 instances"));
        if !audit.unexamined.is_empty() {
            kinds.push("with a rule that the audit did not reach");
        }
        kinds.extend(sample.program.nodes.is_empty().then_some("without a network"));
        kinds.extend((!sample.analysis.counters.is_empty()).then_some("with an endless counter"));
        kinds.extend(
            sample
                .program
                .relations
                .iter()
                .any(|relation| relation.arity > 10)
                .then_some("with a wide relation"),
        );
    }
    kinds.extend((!kinds.is_empty()).then_some("programs with a proof"));
    Ok(kinds)
}

fn limits(work: u64) -> ProofLimits {
    ProofLimits {
        work,
        query: work,
        commuting: work,
        quiescence: work,
        route: work,
        simulates: false,
        ..ProofLimits::FIRST
    }
}

/// With `WATERSHED_WITHOUT=swap` or the name of another obligation, the campaigns should fail.
fn omitted_obligation() -> Option<&'static str> {
    std::env::var("WATERSHED_WITHOUT").ok().map(|name| &*name.leak())
}

fn parallel_seeds(default: u64) -> impl ParallelIterator<Item = u64> {
    seeds::range(seeds::count(default)).into_par_iter()
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_axiom_contradicts_a_run() {
    let check = |seed| {
        let sample = sample(seed)?;
        let result = audit::check_run(task(&sample, RUNS), seed, RUN_WORK)?;
        Some(result.map_err(|script| println!("seed {seed}\n{}\n{script}", sample.text)))
    };
    let size = seeds::size(36, 180);
    let results: Vec<Result<(), ()>> = parallel_seeds(size).filter_map(check).collect();
    println!("{} runs", results.len());
    assert!(results.iter().all(Result::is_ok));
    seeds::share("runs that were checked", results.len() as u64, seeds::count(size))
        .at_least(1, 10);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_search_refutes_what_is_proved() {
    let check = |seed| {
        Some(
            compare(&sample(seed)?, RUNS, limits(PROOF_WORK))
                .map_err(|wrong| println!("seed {seed}: {wrong}")),
        )
    };
    let (results, mut counts): (Vec<_>, _) =
        (parallel_seeds(seeds::size(60, 300)).filter_map(check).collect(), BTreeMap::new());
    results.iter().flatten().flatten().for_each(|&kind| *counts.entry(kind).or_insert(0) += 1);
    println!("{} programs: {counts:?}", results.len());
    assert!(results.iter().all(Result::is_ok));
    let wanted = [
        "never",
        "confluence",
        "with restarts",
        "without a network",
        "with an endless counter",
        "with a wide relation",
    ];
    for kind in wanted {
        seeds::share(kind, counts.get(kind).copied().unwrap_or(0), results.len() as u64)
            .at_least(1, 300);
    }
}

/// Compares proofs with searches, and asserts that one program in `share` has a proof of this kind.
fn compare_family(sample: fn(u64) -> Sample, work: u64, kind: &str, share: u64) {
    let without = omitted_obligation();
    let check = |seed| {
        let sample = sample(seed);
        let work = if sample.guesses { 8 * work } else { work };
        compare(
            &sample,
            RUNS,
            ProofLimits {
                work: work / 10,
                query: work / 10,
                skipped_obligation: without,
                ..limits(work)
            },
        )
        .map_err(|wrong| format!("seed {seed}: {wrong}"))
    };
    let seeds = seeds::range(seeds::count(seeds::size(24, 400)));
    let distinct = Vec::from_iter(seeds.unique_by(|&seed| sample(seed).text));
    let results: Result<Vec<_>, String> = distinct.into_par_iter().map(check).collect();
    let results = results.unwrap_or_else(|wrong| panic!("{wrong}"));
    let mut counts = BTreeMap::new();
    results.iter().flatten().for_each(|&kind| *counts.entry(kind).or_insert(0) += 1);
    println!("{} programs: {counts:?}", results.len());
    seeds::share(kind, counts.get(kind).copied().unwrap_or(0), results.len() as u64)
        .at_least(1, share);
}

/// Returns a random program in which most inputs keep their facts.
fn with_fixed_inputs(seed: u64) -> Option<Sample> {
    let Sample { text, program, .. } = sample(seed)?;
    let inputs = program
        .relation_ids()
        .filter(|id| program.is_free_input(*id) && !program.premises.roles.contains(id))
        .filter(|id| !(seed / 12 + u64::from(id.0)).is_multiple_of(4));
    let fixed: String =
        inputs.map(|id| format!("\nassume fixed {};", program.relation(id).name)).collect();
    let faults = FaultOptions { restarts: program.faults.restarts, ..FaultOptions::default() };
    Sample::read(text + &fixed, faults)
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_search_refutes_what_is_proved_of_fixed_inputs() {
    let check = |seed| {
        let kinds = compare(&with_fixed_inputs(seed)?, RUNS, limits(PROOF_WORK));
        Some(!kinds.unwrap_or_else(|wrong| panic!("seed {seed}: {wrong}")).is_empty())
    };
    let results: Vec<bool> = parallel_seeds(seeds::size(12, 300)).filter_map(check).collect();
    let proved = results.iter().filter(|&&is_proved| is_proved).count();
    println!("{proved} of {} programs have a proof", results.len());
    seeds::share("proved", proved as u64, results.len() as u64).at_least(1, 10);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_search_refutes_what_is_proved_of_replicas() {
    compare_family(replicas::sample, 1_000_000, "by a rule for fair runs", 8);
}

/// Catch-up gets all the work, and no simulation keeps a false claim from it.
#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_search_refutes_what_is_proved_of_seals() {
    let limits = ProofLimits {
        commuting: 0,
        quiescence: 0,
        query: 120_000,
        skipped_obligation: omitted_obligation(),
        ..limits(90_000)
    };
    let check = |seed| {
        compare(&seals::sample(seed), RUNS, limits)
            .map_err(|wrong| println!("seed {seed}: {wrong}"))
    };
    let results: Vec<_> = parallel_seeds(seeds::size(24, 150)).map(check).collect();

    let counts = BTreeMap::from_iter(results.iter().flatten().flatten().copied().counts());
    println!("{} programs: {counts:?}", results.len());
    assert!(results.iter().all(Result::is_ok));
    let proved = counts.get("by catch-up").copied().unwrap_or(0);
    seeds::share("by catch-up", proved as u64, results.len() as u64).at_least(1, 12);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_search_refutes_what_is_proved_of_terms_for_sets() {
    let sample =
        |seed| Sample::read(short_forms(seed).short, Default::default()).expect("a program");
    compare_family(sample, 500_000, "programs with a proof", 50);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_search_refutes_what_is_proved_of_services() {
    compare_family(services::sample, 500_000, "the state settles", 10);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_search_refutes_what_is_proved_of_ranges_counts_and_cursors() {
    compare_family(counting::sample, 600_000, "programs with a proof", 8);
}

/// Asserts that runs and searches of a sample both show the mistake if `wrong` replaces `right` in
/// the axioms.
fn assert_detected(sample: &Sample, right: &str, wrong: &str) {
    assert_eq!(RUNS.matches(right).count(), 1, "{right}");
    let theory = RUNS.replace(right, wrong);
    let contradicts = |theory: &str, seed: u64| {
        matches!(audit::check_run(task(sample, theory), seed, 4 * RUN_WORK), Some(Err(_)))
    };
    let shown = (0..24).find(|&seed| contradicts(&theory, seed));
    let shown = shown.unwrap_or_else(|| panic!("runs do not show {wrong}"));
    // The true axioms must at least allow the run that shows the mistake.
    let mut allowed = seeds::size(shown..shown + 1, 0..24);
    assert!(!allowed.any(|seed| contradicts(RUNS, seed)), "a run contradicts {right}");
    let is_wrong = |theory: &str| compare(sample, theory, limits(10 * PROOF_WORK)).is_err();
    assert!(is_wrong(&theory) && !is_wrong(RUNS), "searches do not show {wrong}");
}

#[test]
#[ignore = "slow"]
fn both_tests_detect_mistakes_in_the_axioms() {
    MISTAKES.par_iter().for_each(|&(right, wrong, text)| {
        let sample = Sample::read(text.to_string(), Default::default()).expect("a program");
        assert_detected(&sample, right, wrong);
    });
}

#[test]
#[ignore = "slow"]
fn both_tests_detect_a_recovery_in_the_wrong_step() {
    // A node can receive a message in the step before its restart, although not in the one after.
    let text = "nodes a, b, c; serial; never interrupted; durable handled;
        on(#a); on(#b); on(#c);
        ping(#N)@async :- on(#N);
        handled()@next :- ping();
        interrupted() :- restarted(), handled();";
    let faults = FaultOptions { restarts: 1, ..FaultOptions::default() };
    let sample = Sample::read(text.to_string(), faults).expect("a program");
    assert_detected(&sample, "(restarts (at x) (- t 1))", "(restarts (at x) t)");
}
