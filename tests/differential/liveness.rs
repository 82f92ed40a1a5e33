//! Compares the search for fair runs with the reference search, on random protocols with retries,
//! gossip and counters, and on the programs in `tests/differential/liveness`, each of which needs a
//! particular condition of a reduction.

use dedalus::program::Program;
use explorer::liveness::monotonicity::needs_every_snapshot;
use explorer::reduction::{ReductionBug, Reductions};
use model::ResolveOptions;
use rayon::prelude::*;
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use support::generators::liveness::{
    BALLOTS, FOLLOWERS, HEARTBEATS, SEQUENCES, TRIANGLES, from_template, program,
};
use support::load::Source;
use support::oracles::unreduced::{Verified, compare};
use support::repository::{files_below, read_text, root};
use support::seeds;
use verify::plan::StopCondition;
use verify::ultimate_models::{ExhaustiveOptions, OutcomeDetail, explore_instance};
use verify::{Plan, Problem, ProblemAnswer};

/// Returns the answer of a search, or `None` if it finds a runtime error.
fn answer(
    program: &Program,
    options: ExhaustiveOptions,
    max_transitions: usize,
) -> Option<ProblemAnswer> {
    let plan =
        Plan::CHECK.searches_only().until(StopCondition::AllDecided).with_search_options(options);
    let budget = Budget { max_transitions, ..Budget::default() };
    verify::decide(
        &Problem::new(program, &classifier::analyze(program)),
        plan,
        &budget,
        &mut |_| (),
    )
    .ok()
}

pub(crate) fn reference(program: &Program) -> Option<ProblemAnswer> {
    answer(
        program,
        ExhaustiveOptions { reductions: Reductions::NONE, ..ExhaustiveOptions::DEFAULT },
        8_000,
    )
}

fn is_open(answer: &ProblemAnswer) -> bool {
    answer.goals.iter().any(|goal| answer.goal_status(goal).holds().is_none())
}

/// Returns how the search has decided a program, or how it contradicts the reference search.
fn check(
    program: &Program,
    right: Option<&ProblemAnswer>,
    options: ExhaustiveOptions,
) -> Result<&'static str, String> {
    let found = catch_unwind(AssertUnwindSafe(|| answer(program, options, 30_000)))
        .map_err(|_| "it panics")?;
    let (right, found) = match (right, found) {
        (Some(right), Some(found)) => (right, found),
        (None, None) => return Ok("runtime error"),
        _ => return Err("only one search finds a runtime error".to_string()),
    };
    for goal in right.goals.iter() {
        if let [Some(right), Some(given)] =
            [right, &found].map(|answer| answer.goal_status(goal).holds())
            && right != given
        {
            return Err(format!("{goal:?}: {given} instead of {right}"));
        }
    }
    if let Verified::Different(what) = compare(program, &right.known, &found.known) {
        return Err(what);
    }
    Ok(match found.known.statistics.tables.map(|savings| savings.level) {
        _ if is_open(right) => "open in the reference search",
        _ if is_open(&found) => "open on the tables only",
        Some(2) => "level 2",
        Some(_) => "level 1",
        None => "level 3",
    })
}

#[test]
fn random_protocols_have_the_answers_of_the_reference_search() {
    compare_programs(300, &program, "level 1").at_least(1, 3);
}

#[test]
fn random_causal_protocols_agree() {
    compare_programs(100, &|seed| from_template(TRIANGLES, seed), "level 1").at_least(1, 3);
}

#[test]
fn random_ordered_heartbeats_agree() {
    compare_programs(60, &|seed| from_template(HEARTBEATS, seed), "level 2").at_least(1, 10);
}

#[test]
fn random_expiring_votes_agree() {
    compare_programs(100, &|seed| from_template(BALLOTS, seed), "level 1").at_least(1, 3);
}

#[test]
fn random_buffered_sequences_agree() {
    compare_programs(100, &|seed| from_template(SEQUENCES, seed), "level 1").at_least(1, 3);
}

#[test]
fn random_followers_agree() {
    compare_programs(100, &|seed| from_template(FOLLOWERS, seed), "level 1").at_least(1, 3);
}

#[test]
fn each_reduction_applies_to_a_third_of_its_programs() {
    let reductions = [
        (SEQUENCES, Mechanism::ExpiredFacts),
        (SEQUENCES, Mechanism::PrematureMessages),
        (FOLLOWERS, Mechanism::Listeners),
    ];
    for (template, mechanism) in reductions {
        let applies = |&seed: &u64| {
            let Some((_, program)) = from_template(template, seed) else { return false };
            let [with, without] =
                [Reductions::ALL, Reductions::ALL.without(mechanism)].map(|reductions| {
                    let options = ExhaustiveOptions {
                        reductions,
                        is_large: true,
                        ..ExhaustiveOptions::DEFAULT
                    };
                    let statistics = answer(&program, options, 30_000)?.known.statistics;
                    Some((statistics.states, statistics.local_steps))
                });
            with != without
        };
        let found = seeds::range(60).into_par_iter().filter(applies).count();
        println!("{mechanism:?} applies to {found} of 60");
        seeds::share(&format!("{mechanism:?}"), found as u64, 60).at_least(1, 3);
    }
}

/// With so few models, even a small search leaves out symmetric images, and combinations of inert
/// nodes.
fn with_few_models(options: ExhaustiveOptions) -> ExhaustiveOptions {
    ExhaustiveOptions { max_models: 0, detail: OutcomeDetail::Facts, ..options }
}

/// Returns the share of the programs that were decided at this level.
fn compare_programs(
    sample: u64,
    program: &(dyn Fn(u64) -> Option<(String, Program)> + Sync),
    level: &'static str,
) -> seeds::Share<'static> {
    let count = seeds::count(seeds::size(sample, 10_000));
    let result = |seed: u64| {
        let Some((text, program)) = program(seed) else { return "invalid" };
        let detail = if seed.is_multiple_of(3) && program.outputs_declared {
            OutcomeDetail::Models
        } else {
            OutcomeDetail::Verdict
        };
        let options = ExhaustiveOptions {
            detail,
            is_large: seed.is_multiple_of(2),
            ..ExhaustiveOptions::DEFAULT
        };
        let right = reference(&program).expect("no rule fails");
        crate::rendering::render_answer(&text, &program, &right);
        let mut checked = check(&program, Some(&right), options);
        if options.is_large && program.outputs_declared {
            checked = check(&program, Some(&right), with_few_models(options)).and(checked);
        }
        if checked == Ok("open on the tables only") {
            println!("seed {seed} is open on the tables only\n{text}");
        }
        checked.inspect_err(|what| println!("seed {seed}: {what}\n{text}")).unwrap_or("wrong")
    };
    let mut tally: BTreeMap<&str, u64> = BTreeMap::new();
    for kind in seeds::range(count).into_par_iter().map(result).collect::<Vec<_>>() {
        *tally.entry(kind).or_default() += 1;
    }
    println!("{tally:?}");
    assert!(!tally.contains_key("wrong"));
    seeds::share(level, tally.get(level).copied().unwrap_or(0), count)
}

/// Compares the two searches directly if they test every snapshot, because [`verify::decide`]
/// leaves that to a third one.
fn check_snapshots(program: &Program, options: ExhaustiveOptions) -> Result<(), String> {
    if !needs_every_snapshot(program) {
        return Ok(());
    }
    let [right, found] = [Reductions::NONE, options.reductions].map(|reductions| {
        explore_instance(
            program,
            &Budget::default(),
            ExhaustiveOptions { reductions, ..options },
            &mut |_| (),
        )
    });
    match compare(program, &right, &found) {
        Verified::Different(what) => Err(what),
        Verified::Same | Verified::AsFarAsDecided => Ok(()),
    }
}

/// The deliberate bugs of this search, and of windows.
const BUGS: [ReductionBug; 70] = {
    use ReductionBug::*;
    [
        NeverLasting,
        LastingMustArrive,
        CoverDue,
        CoverFaults,
        MovesAlike,
        StagedCopy,
        StagedViews,
        StagedVolatile,
        EarlySends,
        EarlyLatches,
        EarlyUnsent,
        CyclicInputs,
        NeverCancelled,
        AlwaysQuiet,
        PersistentAtRest,
        Senders,
        ShortLookAhead,
        StaleReductions,
        EagerStates,
        EagerSends,
        EagerTimers,
        EagerChannels,
        EagerOffers,
        EagerBatches,
        EagerFaults,
        EagerForever,
        Steady,
        OutcomeImages,
        Unreplayed,
        Unconfirmed,
        DeadUnseen,
        DeadOutputs,
        DeadInBatch,
        DeadAfterRestart,
        DeadImages,
        SilentHistory,
        EagerStamps,
        CausalConcurrent,
        CausalUnlisted,
        CoverStamps,
        SupersedesAll,
        StaleFollowers,
        EagerBlocksAll,
        InertWithMail,
        InertOnce,
        WindowHidesErrors,
        WindowSent,
        WindowJoined,
        WindowObserved,
        WindowOutputs,
        WindowTableKey,
        WindowDerivedCounter,
        WindowStaleGuard,
        WindowUnshifted,
        WindowCompared,
        WindowAnyGroup,
        WindowFalls,
        WindowJumps,
        WindowRestarts,
        WindowUnstable,
        WindowGivenFacts,
        WindowOrdered,
        WindowContext,
        WindowReadsCounter,
        WindowSpontaneous,
        PrematureBatches,
        PrematureMissesWindow,
        PrematureNeverRests,
        PrematureMustArrive,
        PrematureDead,
    ]
};

#[test]
fn every_deliberate_bug_of_the_search_is_listed() {
    let mut files = files_below(&root().join("src/engines/explorer/liveness"), "rs");
    files.extend(files_below(&root().join("src/verifier/verify/simplify/windows"), "rs"));
    files.push(root().join("src/verifier/verify/simplify/windows.rs"));
    let code: String = files.iter().map(read_text).collect();
    let names = code
        .split("ReductionBug::")
        .skip(1)
        .filter_map(|rest| rest.split(|c: char| !c.is_alphabetic()).next());
    let planted: BTreeSet<String> = names.map(str::to_string).collect();
    assert_eq!(planted, BTreeSet::from(BUGS.map(|bug| format!("{bug:?}"))));
}

/// A program in `tests/differential/liveness`, with what its header lines say. Each of these is
/// optional, and can list several values.
///
/// - `// bug: EagerTimers` names a bug that has to change the answer.
/// - `// faults: restarts 1` allows faults.
/// - `// without: staging` switches a reduction off, because it would hide a mistake.
/// - `// search: large` starts with the random runs and the symmetry of a large search.
/// - `// search: few models` asks for the contested facts, but for no list of outcomes.
/// - `// level: 3` allows the reference search to take over, which would otherwise hide that the
///   tables have lost an answer.
struct Case {
    program: Program,
    options: ExhaustiveOptions,
    bugs: Vec<ReductionBug>,
    may_fall_back: bool,
}

impl Case {
    fn read(path: &Path) -> Result<Case, String> {
        let text = read_text(path);
        let header = |key: &'static str| {
            text.lines()
                .filter_map(move |line| line.strip_prefix(key))
                .flat_map(|list| list.split(", "))
        };
        let mut resolving = ResolveOptions::default();
        for fault in header("// faults: ") {
            let (limit, count) = match fault.split_once(' ') {
                Some(("omissions", count)) => (&mut resolving.faults.omissions, count),
                Some(("duplications", count)) => (&mut resolving.faults.duplications, count),
                Some(("restarts", count)) => (&mut resolving.faults.restarts, count),
                Some(("crashes", count)) => (&mut resolving.faults.crashes, count),
                _ => return Err(format!("unknown fault `{fault}`")),
            };
            *limit = count.parse().expect("a number of faults");
        }
        let (program, _) =
            Source::file(path).with_options(&resolving).read().program.ok_or("it is invalid")?;
        let off = header("// without: ").map(|name| Mechanism::named(name).expect("a reduction"));
        let options = ExhaustiveOptions {
            reductions: off.fold(Reductions::ALL, Reductions::without),
            // Asking for models would turn all relations into outputs, which leaves little to
            // reduce.
            detail: if program.outputs_declared {
                OutcomeDetail::Models
            } else {
                OutcomeDetail::Verdict
            },
            is_large: header("// search: ").any(|size| size == "large"),
            ..ExhaustiveOptions::DEFAULT
        };
        let wants_few_models = header("// search: ").any(|wish| wish == "few models");
        let options = if wants_few_models { with_few_models(options) } else { options };
        let bug = |name| {
            BUGS.into_iter()
                .find(|bug| format!("{bug:?}") == name)
                .ok_or(format!("unknown bug `{name}`"))
        };
        let may_fall_back = header("// level: ").any(|level| level == "3");
        Ok(Case {
            program,
            options,
            may_fall_back,
            bugs: header("// bug: ").map(bug).collect::<Result<_, _>>()?,
        })
    }

    /// Checks that the search is right, and that each of the bugs makes it wrong. Returns these
    /// bugs.
    fn run(self) -> Result<Vec<ReductionBug>, String> {
        let Case { program, options, bugs, may_fall_back } = self;
        let right = reference(&program);
        let decided = check(&program, right.as_ref(), options)?;
        if decided.starts_with("open") || decided == "level 3" && !may_fall_back {
            return Err(decided.to_string());
        }
        check_snapshots(&program, options)?;
        for &bug in &bugs {
            let reductions = Reductions { mutation: Some(bug), ..options.reductions };
            if check(&program, right.as_ref(), ExhaustiveOptions { reductions, ..options }).is_ok()
            {
                return Err(format!("{bug:?} does not change the answer"));
            }
        }
        Ok(bugs)
    }
}

#[test]
fn deliberate_bugs_are_detected() {
    let paths = files_below(&root().join("tests/differential/liveness"), "ded");
    let mut undetected = BUGS.to_vec();
    let mut failures = Vec::new();
    for path in paths {
        match Case::read(&path).and_then(Case::run) {
            Ok(detected) => undetected.retain(|bug| !detected.contains(bug)),
            Err(what) => failures.push(format!("{}: {what}", path.display())),
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(undetected.is_empty(), "no program detects {undetected:?}");
}
