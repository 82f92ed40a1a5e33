//! Tests single runs that decide programs that are too large for a complete search.

use dedalus::program::DeliveryOrder;
use machine::{SchedulingPolicy, run};
use model::ResolveOptions;
use semantics::budget::{Bound, Budget};
use semantics::violation::check_violation;
use support::generators::general::{self, Fragment};
use support::load::Source;
use support::seeds;
use verify::knowledge::{KnownStatus, StopReason};
use verify::plan::{JobMethod, StopCondition};
use verify::{Basis, Plan, Problem, ProblemAnswer, Verdict, decide};

fn answer(
    text: &str,
    order: DeliveryOrder,
    budget: &Budget,
    until: StopCondition,
) -> Option<ProblemAnswer> {
    answer_by(Plan::CHECK.without_theorems(), text, order, budget, until)
}

fn answer_by(
    plan: Plan,
    text: &str,
    order: DeliveryOrder,
    budget: &Budget,
    until: StopCondition,
) -> Option<ProblemAnswer> {
    let read = Source::text(text)
        .with_options(&ResolveOptions { order: Some(order), ..ResolveOptions::default() })
        .read();
    let (program, analysis) = read.program.filter(|(program, _)| !program.nodes.is_empty())?;
    decide(&Problem::new(&program, &analysis), plan.until(until), budget, &mut |_| ()).ok()
}

/// Returns the plan of `check` with nothing but its random runs.
fn without_search() -> Plan {
    let shares =
        Plan::CHECK.shares.iter().copied().filter(|(kind, _)| kind.method == JobMethod::Testing);
    Plan { shares: Vec::from_iter(shares).leak(), ..Plan::CHECK }
}

/// Returns the answer that random runs give without a search.
pub(crate) fn runs_only(problem: &Problem<'_>, budget: &Budget) -> ProblemAnswer {
    decide(problem, without_search().until(StopCondition::AllDecided), budget, &mut |_| ())
        .expect("no rule fails")
}

/// Returns a program with a register that keeps the last of n writes.
fn register(writes: usize) -> String {
    let puts: String = (0..writes).map(|value| format!("put(#c, {value})@1;\n")).collect();
    format!(
        "nodes c, s; output value;\n{puts}set(#s, V)@async :- put(#c, V);
        value(V)@next :- set(V); value(V)@next :- value(V), notin set(_);"
    )
}

#[test]
fn a_register_with_more_writes_than_can_be_ordered_is_diffluent() {
    for (writes, order) in
        [(24, DeliveryOrder::Any), (60, DeliveryOrder::Any), (60, DeliveryOrder::Fifo)]
    {
        let answer =
            answer(&register(writes), order, &Budget::default(), StopCondition::AllContested)
                .expect("a program in order");
        assert_eq!(
            (answer.verdict, answer.basis),
            (Verdict::Diffluent, Basis::Runs),
            "{writes} writes, {order:?}"
        );
        assert_eq!(answer.known.stop_reason, Some(StopReason::Bound(Bound::Transitions)));
        assert_eq!(answer.known.contested.len(), writes);
        assert!(answer.known.certain.is_none() && !answer.known.models_complete);
        let witness = answer.witness.expect("two runs");
        // No run needs a batch, so each write has a step of its own.
        assert!(witness.decision.is_some());
        for schedule in &witness.schedules {
            assert_eq!((schedule.stem.len(), schedule.cycle.len()), (1 + writes, 2));
        }
    }
}

#[test]
fn a_search_ends_when_enough_is_known() {
    let all = answer(&register(8), DeliveryOrder::Any, &Budget::default(), StopCondition::Violated)
        .expect("a program in order");
    assert_eq!(all.known.stop_reason, None, "no runs are taken of what is small");
    let enough =
        answer(&register(16), DeliveryOrder::Any, &Budget::default(), StopCondition::Violated)
            .expect("a program in order");
    assert_eq!(enough.verdict, Verdict::Diffluent);
    assert!(
        enough.known.statistics.transitions < 1 << 21,
        "{} transitions",
        enough.known.statistics.transitions
    );
    assert_eq!(enough.known.contested.len(), 16);
}

#[test]
fn a_violation_in_a_system_too_large_is_found() {
    let text = format!("{}\nnever lost; lost() :- value(7), set(3);", register(40));
    let answer = answer(&text, DeliveryOrder::Any, &Budget::default(), StopCondition::AllContested)
        .expect("a program in order");
    assert_eq!(answer.verdict, Verdict::Violated);
    assert!(matches!(answer.known.properties[..], [KnownStatus::Fails(_)]));
    assert_eq!(answer.violations.len(), 1);
}

/// The search finds two outcomes at once. It ends early, because a random run finds the violation.
#[test]
fn a_violation_is_reported_although_the_search_found_two_outcomes() {
    let mut text = "output got; never bad; start(#n0)@1; last(#n7);
        color(#n0, red); color(#n0, blue); color(#n0, go); m(#n0, V)@async :- start(), color(V);
        seen()@next :- m(_); got(V)@next :- m(V), notin seen(); got(K)@next :- heard(K), token(); keep seen, got;
        token(#n1)@async :- m(go), notin seen(); token(#M)@async :- token(), link(M);
        noise(#M, K)@async :- token(), link(M), number(K);
        heard(K)@next :- noise(K), notin token(); heard(K)@next :- heard(K), notin noise(_);
        bad() :- token(), last(), heard(1);"
        .to_string();
    for node in 1..7 {
        text += &format!("link(#n{node}, n{});", node + 1);
        text.extend((1..=9).map(|number| format!("number(#n{node}, {number});")));
    }
    let answer = answer(&text, DeliveryOrder::Any, &Budget::default(), StopCondition::Violated)
        .expect("a valid program");
    assert_eq!((answer.verdict, answer.basis), (Verdict::Violated, Basis::Runs));
}

/// A breadth-first search needs millions of states for this violation.
#[test]
fn a_distant_violation_ends_the_search_and_has_no_needless_step() {
    let raft = include_str!("simulation/raft-two-changes.ded");
    for text in [raft, &raft.replace("output agreed;", "")] {
        let answer = answer(text, DeliveryOrder::Any, &Budget::default(), StopCondition::Violated)
            .expect("a valid program");
        assert_eq!(answer.verdict, Verdict::Violated);
        let transitions = answer.known.statistics.transitions;
        assert!(transitions < 1 << 20, "{transitions} transitions");
        let (program, _) = Source::text(text).analyzed();
        let violates = |run: &_| {
            check_violation(&program, run, &program.properties[0], &Budget::default()).is_ok()
        };
        let run = &answer.violations[0].schedule;
        assert!(violates(run));
        for step in 0..run.stem.len() {
            let mut shorter = run.clone();
            shorter.stem.remove(step);
            assert!(!violates(&shorter), "step {step} can be left out");
        }
    }
}

#[test]
fn runs_never_say_more_than_a_whole_search_and_find_most_of_what_it_finds() {
    let count = seeds::count(120);
    let whole = Budget {
        max_states: 20_000,
        max_transitions: 100_000,
        max_facts: 10_000,
        ..Budget::default()
    };
    let (mut diffluent, mut shown) = (0, 0);
    for seed in seeds::range(count) {
        let fragment = if seed % 4 == 0 { Fragment::DedalusS } else { Fragment::Dedalus };
        let text = general::program(seed, fragment).text();
        let order = if seed % 5 == 4 { DeliveryOrder::Fifo } else { DeliveryOrder::Any };
        let Some(found) = answer(&text, order, &whole, StopCondition::AllContested)
            .filter(|answer| answer.known.stop_reason.is_none())
        else {
            continue;
        };
        let cut = answer_by(without_search(), &text, order, &whole, StopCondition::AllContested)
            .expect("no rule errs");
        let findings = &found.known;
        let is_open = |fact| findings.contested.contains(fact) || findings.undecided.contains(fact);
        assert!(cut.known.contested.iter().all(is_open), "{text}");
        for (known, found) in findings.properties.iter().zip(&cut.known.properties) {
            assert!(
                *known != KnownStatus::EXPLORED || !matches!(found, KnownStatus::Fails(_)),
                "{text}"
            );
        }
        if found.verdict == Verdict::Diffluent {
            diffluent += 1;
            shown += u64::from(cut.verdict == Verdict::Diffluent);
        }
    }
    println!("{diffluent} diffluent programs, {shown} shown by runs");
    seeds::share("diffluent", diffluent, count).at_least(13, 120);
    seeds::share("missed by random runs", diffluent - shown, diffluent).at_most(1, 5);
}

#[test]
fn the_fast_simulator_takes_the_same_runs() {
    let budget = Budget { max_transitions: 80, max_facts: 1000, ..Budget::default() };
    let count = seeds::capped(seeds::size(100, 2_000));
    let mut compared = 0;
    for seed in seeds::range(count) {
        let (text, _) = support::generators::mixed::text_and_faults(seed);
        let read = Source::text(&text).read();
        let Some((program, _)) = read.program else { continue };
        compared += 1;
        let fast = machine::run_with(
            &stepper::eval::fast_simulator(),
            &program,
            SchedulingPolicy::Seeded(seed),
            &budget,
        );
        assert_eq!(
            fast,
            run(&program, SchedulingPolicy::Seeded(seed), &budget),
            "seed {seed}: {text}"
        );
    }
    seeds::share("valid", compared, count).at_least(1, 2);
}

/// Returns whether two steps have the same fact at the same address.
fn share_a_fact(one: &semantics::StepRecord, other: &semantics::StepRecord) -> bool {
    one.derived.iter().any(|fact| other.derived.iter().any(|same| std::ptr::eq(fact, same)))
}

#[test]
fn the_fast_simulator_neither_copies_facts_nor_repeats_steps() {
    let program =
        support::load::program("nodes a; n(#a, 0)@1; n(N + 1)@next :- n(N), N < 5; keep n;");
    let simulator = stepper::eval::fast_simulator();
    let first = machine::run_with(&simulator, &program, SchedulingPolicy::Fifo, &Budget::default());
    assert!(share_a_fact(&first.records[0], &first.records[5]));

    // With this limit, evaluating any step would fail.
    let mut again = simulator.start(&program, &Budget { max_facts: 0, ..Budget::default() });
    for record in &first.records {
        assert_eq!(again.deliver(&record.scheduled()).as_ref(), Ok(record));
    }
}
