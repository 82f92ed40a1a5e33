//! Compares the search with an enumeration of all fault sets. Both must find the same minimal
//! counterexamples. If some run fails with a runtime error, both must report it.

use dedalus::program::Program;
use ldfi::{
    CrashMode, FaultSet, FaultsAnswer, FaultsQuestion, LdfiVerdict, RoundsVacuity, RunCriteria,
    Specification, SynchronousRun, VerdictRule, investigate, run,
};
use proptest::prelude::*;
use semantics::budget::{Bound, Budget};
use semantics::rounds::global::RoundProgram;
use std::collections::BTreeMap;
use support::generators::local_steps::{self, Choices, Fragment};
use support::generators::rounds::small_program;
use support::load::synchronous_program;
use support::oracles::fault_sets::{fault_sets, minimal_counterexamples};
use support::seeds;

/// Compares both methods, and returns what they found.
fn compare(
    program: &Program,
    specification: Specification,
    rule: VerdictRule,
) -> Result<&'static str, TestCaseError> {
    let budget = Budget { max_facts: 300, ..Budget::default() };
    let global = RoundProgram::new(program);
    // First only lineage guides the search. Then the solver gets the whole circuit at once.
    let question = |max_lineage_runs| FaultsQuestion {
        specification,
        rule,
        max_counterexamples: usize::MAX,
        max_lineage_runs,
    };
    let found = investigate(program, &question(u64::MAX), &budget);
    if let (Ok(found), Ok(answer)) = (&found, investigate(program, &question(0), &budget)) {
        let sets = |answer: &FaultsAnswer| {
            answer.counterexamples.iter().map(|c| c.faults.clone()).collect::<Vec<_>>()
        };
        prop_assert_eq!(
            (answer.verdict, answer.complete, sets(&answer)),
            (found.verdict, found.complete, sets(found))
        );
    }
    let brute =
        run(program, &global, &specification, &FaultSet::none(), &budget).and_then(|free| {
            let judgement = RunCriteria::new(program, rule, &free);
            let all =
                minimal_counterexamples(program, &global, &specification, &judgement, &budget)?;
            let demands = judgement.without_post();
            let demanding =
                minimal_counterexamples(program, &global, &specification, &demands, &budget)?;
            Ok((demanding.is_empty(), all))
        });
    match (found, brute) {
        (Ok(answer), Ok((vacuous, all))) => {
            if answer.verdict == LdfiVerdict::Inconclusive(Bound::Facts) {
                return Ok("too many facts");
            }
            if answer.criteria.achieves_nothing() {
                prop_assert_eq!(
                    answer.verdict,
                    LdfiVerdict::Vacuous(RoundsVacuity::NothingAchieved)
                );
                return Ok("vacuous");
            }
            if vacuous {
                prop_assert_eq!(
                    answer.verdict,
                    LdfiVerdict::Vacuous(RoundsVacuity::NothingDemanded)
                );
                return Ok("vacuous");
            }
            if answer.verdict == LdfiVerdict::Vacuous(RoundsVacuity::NothingToLose) {
                let goals = |run: &SynchronousRun| {
                    [answer.criteria.pre, answer.criteria.post].map(|it| run.tuples(it))
                };
                for faults in fault_sets(&specification, program.nodes.len()) {
                    let faulty = run(program, &global, &specification, &faults, &budget);
                    prop_assert_eq!(
                        goals(&faulty.expect("no run errs")),
                        goals(&answer.failure_free)
                    );
                }
                prop_assert!(all.is_empty());
                return Ok("nothing to lose");
            }
            let sets: Vec<FaultSet> =
                answer.counterexamples.iter().map(|c| c.faults.clone()).collect();
            prop_assert_eq!(&sets, &all);
            prop_assert!(answer.complete);
            let expected =
                if all.is_empty() { LdfiVerdict::Certified } else { LdfiVerdict::Counterexample };
            prop_assert_eq!(answer.verdict, expected);
            Ok(match all.iter().map(FaultSet::len).max() {
                None => "certified",
                Some(0) => "bad without faults",
                Some(1) => "one fault",
                Some(_) => "several faults",
            })
        }
        (Err(failure), brute) => {
            let again = run(program, &global, &specification, &failure.faults, &budget)
                .expect_err("a run that errs");
            prop_assert_eq!(again, failure.error);
            prop_assert!(brute.is_err());
            Ok("errs")
        }
        (Ok(answer), Err(_)) => {
            let bound =
                matches!(answer.verdict, LdfiVerdict::Inconclusive(Bound::Facts | Bound::Integer));
            // The search may find a counterexample before the run that exceeds a limit.
            prop_assert!(
                bound || !answer.complete || answer.verdict.name() == "vacuous",
                "{:?}",
                answer.verdict
            );
            Ok("bound")
        }
    }
}

/// Returns a random program in which `p` and `q`, or `r` and `s`, are renamed to `pre` and `post`.
fn judged(choices: &[u16], wide: bool, fragment: Fragment) -> Program {
    let mut program = local_steps::program(&mut Choices::new(choices), fragment);
    let names = if wide { ["r", "s"] } else { ["p", "q"] };
    for (name, new) in names.into_iter().zip(["pre", "post"]) {
        let id = program.relation_named(name).expect("a relation");
        program.relations[id.0 as usize].name = new.to_string();
    }
    program
}

proptest! {
    #![proptest_config(seeds::proptest_cases(seeds::size(120, 400)))]
    #[test]
    fn random_programs(choices in prop::collection::vec(any::<u16>(), 60..500), wide: bool, full: bool, eff in 2u64..4, crashes in 0usize..3, stops: bool, baseline: bool) {
        let fragment = if full { Fragment::Full } else { Fragment::Aggregates };
        let program = judged(&choices, wide, fragment);
        let crash_mode = if stops { CrashMode::Stops } else { CrashMode::LosesSends };
        let specification = Specification { eot: 4, eff, crashes, crash_mode };
        let rule = if baseline { VerdictRule::Baseline } else { VerdictRule::Invariant };
        compare(&program, specification, rule)?;
    }
}

/// Returns small protocols, for all combinations of these rules. The combination decides which
/// faults are harmful.
fn protocols() -> Vec<String> {
    let sends = [
        "m(Y, V)@async :- up(X, V), peer(X, Y);",
        "m(Y, V)@async :- up(X, V), peer(X, Y), notin ack(X, Y);",
        "m(Y, V)@async :- up(X, V), peer(X, Y), notin heard(X, V);",
        "m(Y, V)@async :- up(X, V), peer(X, Y), notin done(X);",
    ];
    let keeps =
        ["heard(X, V) :- m(X, V);", "heard(X, V) :- m(X, V); heard(X, V)@next :- heard(X, V);"];
    let replies = [
        "",
        "ack(Y, X)@async :- m(X, V), peer(X, Y); ack(X, Y)@next :- ack(X, Y);",
        "n(X, count<Y>) :- ack(X, Y); done(X) :- n(X, N), N >= 2; ack(Y, X)@async :- m(X, V), peer(X, Y); ack(X, Y)@next :- ack(X, Y);",
        "reach(X, Y) :- ack(X, Y); reach(X, Z) :- reach(X, Y), peer(Y, Z), heard(Z, _); ack(Y, X)@async :- m(X, V), peer(X, Y);
         done(X) :- reach(X, X);",
    ];
    let relays = ["", "up(X, V) :- heard(X, V);", "up(X, V)@next :- heard(X, V), notin m(X, V);"];
    let posts = [
        "pre(V) :- heard(X, V), notin crash(X, X, _); post(V) :- heard(b, V), heard(c, V);",
        "pre(X, V) :- up(X, V); post(X, V) :- peer(X, Y), heard(Y, V);",
        "pre(X) :- up(X, _), notin crash(_, X, _); post(X) :- up(X, V), peer(X, Y), notin missing(V); missing(V) :- up(_, V), peer(_, Y), notin heard(Y, V);",
        "least(X, min<T>) :- crash(X, _, T); pre(X) :- up(X, _), notin least(X, 2); post(X) :- heard(X, V); post(a) :- heard(b, _)@3;",
    ];
    let mut all = Vec::new();
    for send in sends {
        for keep in keeps {
            for reply in replies {
                for relay in relays {
                    for post in posts {
                        all.push(format!(
                            "nodes a, b, c; peer(a, b); peer(a, c); peer(b, c); peer(c, a); up(a, x)@1; up(X, V)@next :- up(X, V);
                             input ack(node); input done(); {send} {keep} {reply} {relay} {post}"
                        ));
                    }
                }
            }
        }
    }
    all
}

#[test]
fn small_protocols() {
    let mut met: BTreeMap<&'static str, usize> = BTreeMap::new();
    // Enumeration is slow, so only every fifth protocol is tested. Each rule still occurs with each
    // other rule.
    for (at, text) in protocols().iter().enumerate().skip(1).step_by(5) {
        let text = if text.contains("ack(Y, X)@async") {
            text.replace("input ack(node);", "")
        } else {
            text.clone()
        };
        let text =
            if text.contains("done(X) :-") { text.replace("input done();", "") } else { text };
        let program = synchronous_program(
            &text
                .replace("input ack(node);", "input ack(node, other);")
                .replace("input done();", "input done(node);"),
        );
        // There are six channels. Either messages are lost in one round, possibly with crashes, or
        // nodes only crash, in more rounds.
        let (eot, eff, crashes) = [(4, 2, 1), (5, 0, 2), (4, 2, 0), (3, 2, 2)][at % 4];
        let crash_mode = if at % 3 == 0 { CrashMode::Stops } else { CrashMode::LosesSends };
        let rule = if at % 7 == 0 { VerdictRule::Baseline } else { VerdictRule::Invariant };
        let specification = Specification { eot, eff, crashes, crash_mode };
        let outcome = compare(&program, specification, rule)
            .unwrap_or_else(|error| panic!("{error}\n{text}\n{specification:?} {rule:?}"));
        *met.entry(outcome).or_default() += 1;
    }
    for outcome in ["certified", "one fault", "several faults"] {
        assert!(met.get(outcome).is_some_and(|&times| times >= 5), "{outcome} is rare: {met:?}");
    }
}

#[test]
fn small_random_programs() {
    let mut met: BTreeMap<&'static str, usize> = BTreeMap::new();
    let outcomes = ["certified", "one fault", "several faults"];
    let wanted = seeds::capped(seeds::size(40, 300)) as usize;
    let is_enough = |met: &BTreeMap<&'static str, usize>| {
        let judged: usize = outcomes.iter().filter_map(|name| met.get(name)).sum();
        let is_common = |name| {
            met.get(name).is_some_and(|&times| times >= wanted.div_ceil(seeds::size(40, 30)))
        };
        judged >= wanted && outcomes.iter().all(is_common)
    };
    let mut seed = seeds::first();
    while !is_enough(&met) {
        seed += 1;
        assert!(seed < seeds::first() + 4000, "few programs can be judged: {met:?}");
        let text = small_program(seed);
        let program = synchronous_program(&text);
        let small = program.nodes.len() == 2;
        let (eot, eff, crashes) =
            if small { (4, 3, seed as usize % 2) } else { (4, 2, seed as usize % 2) };
        let crash_mode =
            if seed.is_multiple_of(5) { CrashMode::Stops } else { CrashMode::LosesSends };
        let rule =
            if seed.is_multiple_of(3) { VerdictRule::Baseline } else { VerdictRule::Invariant };
        let specification = Specification { eot, eff, crashes, crash_mode };
        let outcome = compare(&program, specification, rule)
            .unwrap_or_else(|error| panic!("{error}\n{seed}: {text}\n{specification:?} {rule:?}"));
        *met.entry(outcome).or_default() += 1;
    }
    println!("{met:?}");
}
