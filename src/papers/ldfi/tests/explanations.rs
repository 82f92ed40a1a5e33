//! Tests explanations. Some are compared with expected trees. Random ones must consist of true
//! claims, and must be sufficient for the fact.

use crate::running::{node, run_of, specification};
use dedalus::program::{Fact, Program, RelationId};
use dedalus::source::SourceMap;
use ldfi::view::reasons::explanation_tree;
use ldfi::why::{LineageCause, LineageClaim, RoundsExplanation, RunPoint, why};
use ldfi::{Crash, CrashMode, FaultSet, Omission, Specification, SynchronousRun};
use proptest::prelude::*;
use render::reasons::tree;
use semantics::budget::Budget;
use semantics::rounds::global::RoundProgram;
use semantics::rounds::specification::RoundFault;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use support::generators::local_steps::{self, Choices, Fragment};
use support::load::synchronous_program;
use support::seeds;

const RETRY: &str = "peer(a, b); bcast(a, x)@1;
log(N, P) :- bcast(N, P);
log(N, P)@next :- log(N, P);
log(M, P)@async :- log(N, P), peer(N, M), notin done(N);
done(N)@next :- bcast(N, _);
n(N, count<P>) :- log(N, P);
pre(b, P) :- log(a, P);
post(N, P) :- log(N, P), n(N, 1), notin crash(N, N, _);
nodes a, b;";

/// Returns the explanation of a fact as text, with the places of the rules.
fn shown(
    text: &str,
    spec: &Specification,
    faults: &FaultSet,
    relation: &str,
    columns: [&str; 2],
) -> String {
    let program = synchronous_program(text);
    let mut sources = SourceMap::new();
    sources.add("p.ded", text.to_string());
    let run = run_of(&program, spec, faults);
    let values = columns
        .map(|name| dedalus::program::Value::Symbol(program.symbols.get(name).expect("a symbol")));
    let fact = Fact {
        relation: program.relation_named(relation).expect("a relation"),
        values: values.into(),
    };
    let found =
        why(&program, spec, &run, faults, &fact, &Budget::default()).expect("within bounds");
    let branches = tree(&explanation_tree(&program, &sources, 0, &found), true).lines;
    branches
        .iter()
        .map(|line| format!("{}{}\n", "  ".repeat(line.depth), line.text.plain(usize::MAX)))
        .collect()
}

#[test]
fn a_fact_is_explained_by_rules_messages_and_given_facts() {
    let found = shown(RETRY, &specification(3, 2, 0), &FaultSet::none(), "post", ["b", "x"]);
    let expected = "post(b, x) in the outcome: rule p.ded:8
  log(b, x) in round 3: kept since round 2, rule p.ded:3 (1)
    log(b, x) in round 2: sent by a in round 1, rule p.ded:4
      peer(a, b) in round 1: given
      log(a, x) in round 1: rule p.ded:2
        bcast(a, x) in round 1: given
      no done(a) in round 1: nothing derives it
  n(b, 1) in round 3: rule p.ded:6
    log(b, x) in round 3: kept since round 2, rule p.ded:3 (see 1)
  no crash(b, b, _) in the outcome
";
    assert_eq!(found, expected, "{found}");
}

#[test]
fn a_missing_fact_is_explained_by_lost_messages_and_failing_rules() {
    let text = synchronous_program(RETRY);
    let lost = Omission { time: 1, from: node(&text, "a"), to: node(&text, "b") };
    let faults = FaultSet::new([RoundFault::Omission(lost)]);
    let found = shown(RETRY, &specification(3, 2, 0), &faults, "post", ["b", "x"]);
    for part in [
        "no post(b, x) in the outcome\n  rule p.ded:8 fails in the outcome\n    no log(b, x) in round 3\n",
        "log(b, x), sent by a in round 1, is lost",
        "rule p.ded:4 fails in round 2\n        done(a) in round 2: rule p.ded:5\n          bcast(a, x) in round 1: given",
    ] {
        assert!(found.contains(part), "{part}\nis not in\n{found}");
    }
    // If b crashes instead, the rule fails earlier, and its other atoms are not explained.
    let crash = FaultSet::new([RoundFault::Crash(Crash { time: 1, node: node(&text, "b") })]);
    let found = shown(RETRY, &specification(3, 2, 1), &crash, "post", ["b", "x"]);
    assert!(
        found.contains(
            "rule p.ded:8 fails in the outcome\n    crash(b, b, 1) in the outcome: a fault"
        ),
        "{found}"
    );
}

/// Returns whether a claim is true of a run. Runs do not record what observers saw before the last
/// round. So claims about that count as true.
fn is_true(program: &Program, run: &SynchronousRun, claim: &LineageClaim) -> bool {
    let facts = |when: RunPoint| match when {
        RunPoint::Round(round) => &run.rounds[round as usize - 1].derived,
        RunPoint::Observed(_) | RunPoint::Later(_) | RunPoint::End => &run.outcome,
    };
    if let LineageClaim::Holds(_, RunPoint::Observed(_))
    | LineageClaim::Absent(_, RunPoint::Observed(_) | RunPoint::Later(_)) = claim
    {
        return true;
    }
    let known = |relation: RelationId| (relation.index()) < program.relations.len();
    match claim {
        LineageClaim::Holds(fact, when) => facts(*when).contains(fact),
        LineageClaim::Absent(pattern, when) => {
            !known(pattern.relation) || !facts(*when).iter().any(|fact| pattern.matches(fact))
        }
        LineageClaim::Lost(sent, round) => {
            sent.lost && run.rounds[*round as usize - 1].sent.contains(sent)
        }
        LineageClaim::Fails(..) | LineageClaim::Condition(_) => true,
    }
}

/// Checks that no claim that a fact holds depends on itself. Each of these claims also needs a
/// rule, a message or a given fact as its reason.
fn is_well_founded(why: &RoundsExplanation) -> Result<(), TestCaseError> {
    let mut done: BTreeSet<usize> = BTreeSet::new();
    let positive = |at: &usize| matches!(why.reasons[*at].claim, LineageClaim::Holds(..));
    loop {
        let ready = |at: &usize| {
            why.reasons[*at]
                .premises
                .iter()
                .filter(|part| positive(part))
                .all(|part| done.contains(part))
        };
        let more: Vec<usize> = (0..why.reasons.len())
            .filter(positive)
            .filter(|at| !done.contains(at))
            .filter(ready)
            .collect();
        if more.is_empty() {
            break;
        }
        done.extend(more);
    }
    prop_assert_eq!(done.len(), (0..why.reasons.len()).filter(positive).count(), "a circle");
    for reason in &why.reasons {
        if let LineageClaim::Holds(..) = reason.claim {
            prop_assert!(
                !matches!(
                    reason.how,
                    LineageCause::Nothing | LineageCause::NoRule | LineageCause::Literal
                ),
                "{:?}",
                reason
            );
        }
    }
    Ok(())
}

/// Returns all losses of messages, except the messages that the explanation needs.
fn all_other_losses(program: &Program, why: &RoundsExplanation, eot: u64) -> FaultSet {
    let mut needed: BTreeSet<Omission> = BTreeSet::new();
    for reason in &why.reasons {
        if let (LineageClaim::Holds(fact, _), LineageCause::Sent(from, time, _)) =
            (&reason.claim, reason.how)
        {
            let to = program.node_of(fact.values[0]).expect("an addressee");
            needed.insert(Omission { time, from, to });
        }
    }
    let all = Specification { eot, eff: eot, crashes: 0, crash_mode: CrashMode::LosesSends }
        .faults(program.nodes.len());
    let is_needed = |fault: &RoundFault| matches!(fault, RoundFault::Omission(omission) if needed.contains(omission));
    FaultSet::new(all.into_iter().filter(|fault| !is_needed(fault)))
}

/// Checks the explanation of a fact in the outcome.
fn explained(
    program: &Program,
    spec: &Specification,
    of: (&SynchronousRun, &FaultSet),
    fact: &Fact,
    positive: bool,
) -> Result<(), TestCaseError> {
    let budget = Budget { max_facts: 150, ..Budget::default() };
    let (run, faults) = of;
    let found = why(program, spec, run, faults, fact, &budget).expect("within bounds");
    prop_assert!(found.holds());
    if found.reasons.iter().any(|reason| reason.how == LineageCause::Cut) {
        return Ok(());
    }
    for reason in &found.reasons {
        prop_assert!(is_true(program, run, &reason.claim), "{:?}", reason);
    }
    is_well_founded(&found)?;
    let sent = found.reasons.iter().any(|reason| matches!(reason.how, LineageCause::Sent(..)));
    let deep = if sent {
        "with deliveries"
    } else if found.reasons.len() > 1 {
        "several reasons"
    } else {
        "given"
    };
    *MET.lock().expect("no other test failed").entry(deep).or_default() += 1;
    if positive && faults.crashes().next().is_none() {
        *MET.lock()
            .expect("no other test failed")
            .entry(if sent { "run again" } else { "run again, alone" })
            .or_default() += 1;
        let rest = all_other_losses(program, &found, spec.eot);
        let again = ldfi::run(program, &RoundProgram::new(program), spec, &rest, &budget)
            .expect("fewer facts");
        prop_assert!(again.outcome.contains(fact), "{} is gone", program.show_global_fact(fact));
    }
    Ok(())
}

static MET: Mutex<BTreeMap<&'static str, usize>> = Mutex::new(BTreeMap::new());

proptest! {
    #![proptest_config(seeds::proptest_cases(seeds::size(500, 1500)))]
    fn explanations(choices in prop::collection::vec(any::<u16>(), 60..400), full: bool, chosen: u64, stops: bool, picked: u64) {
        let fragment = if full { Fragment::Full } else { Fragment::Finite };
        let mut program = local_steps::program(&mut Choices::new(&choices), fragment);
        if !full {
            program.rules.retain(|rule| rule.negative.is_empty() && !rule.head.is_aggregated());
        }
        // Explanations identify rules by their places, so each rule needs its own.
        let rules = program.rules.iter_mut().chain(&mut program.observers).chain(&mut program.synchronous);
        rules.enumerate().for_each(|(at, rule)| rule.span.start = at as u32);
        let crash_mode = if stops { CrashMode::Stops } else { CrashMode::LosesSends };
        let spec = Specification { eot: 4, eff: 4, crashes: 2, crash_mode };
        let all = spec.faults(program.nodes.len());
        let faults = FaultSet::new(all.iter().enumerate().filter(|(at, _)| chosen >> at & 7 == 7).map(|(_, &fault)| fault));
        let budget = Budget { max_facts: 150, ..Budget::default() };
        let global = RoundProgram::new(&program);
        let Ok(run) = ldfi::run(&program, &global, &spec, &faults, &budget) else { return Ok(()) };
        for fact in run.outcome.iter().take(40) {
            explained(&program, &spec, (&run, &faults), fact, !full)?;
        }
        let Some(fact) = run.outcome.iter().nth(picked as usize % run.outcome.len().max(1)) else { return Ok(()) };
        // Explain another fact, which probably does not hold: one column has another value.
        let mut other = fact.clone();
        other.values[0] = program.nodes[picked as usize % program.nodes.len()];
        let found = why(&program, &spec, &run, &faults, &other, &budget).expect("within bounds");
        prop_assert_eq!(found.holds(), run.outcome.contains(&other));
        if found.reasons.iter().all(|reason| reason.how != LineageCause::Cut) {
            for reason in &found.reasons {
                prop_assert!(is_true(&program, &run, &reason.claim), "{:?}", reason);
                prop_assert!(!matches!(reason.claim, LineageClaim::Fails(..)) || !reason.premises.is_empty(), "{:?}", reason);
            }
            is_well_founded(&found)?;
        }
    }
}

#[test]
fn explanations_are_true_and_enough() {
    explanations();
    let met = MET.lock().expect("no other test failed");
    for (what, least) in [("with deliveries", 40), ("several reasons", 40), ("run again", 25)] {
        // One program can have dozens of explanations of a kind, so these sums vary widely with the
        // seed.
        let is_enough = met.get(what).is_some_and(|&times| times >= seeds::size(least / 4, least));
        assert!(is_enough || !seeds::is_fixed(), "{what} is rare: {met:?}");
    }
}
