//! Tests the searches that are attempted beside large searches for fair runs, and states without
//! snapshots. Their answers must be those of the search without reductions.

use dedalus::program::Program;
use explorer::reduction::{ReductionBug, Reductions};
use semantics::budget::{Bound, Budget};
use support::generators::liveness;
use support::load::Source;
use support::seeds;
use verify::answer::{Basis, ProblemAnswer, Verdict};
use verify::plan::StopCondition;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Goal, Plan, Problem};

/// With these options, all attempts take place before the first state is expanded, or as soon as a
/// message is pumped.
const AT_ONCE: ExhaustiveOptions =
    ExhaustiveOptions { head_start: 1 << 18, ..ExhaustiveOptions::DEFAULT };

fn answer(text: &str, options: ExhaustiveOptions) -> Option<ProblemAnswer> {
    let (program, _) = Source::text(text).read().program?;
    answer_of(&program, options)
}

fn answer_of(program: &Program, options: ExhaustiveOptions) -> Option<ProblemAnswer> {
    let analysis = classifier::analyze(program);
    let plan =
        Plan::CHECK.searches_only().until(StopCondition::AllDecided).with_search_options(options);
    let budget = Budget { max_transitions: 60_000, ..Budget::default() };
    verify::decide(&Problem::new(program, &analysis), plan, &budget, &mut |_| ()).ok()
}

fn verdict(text: &str, mutation: Option<ReductionBug>) -> Verdict {
    let options = ExhaustiveOptions {
        reductions: Reductions { mutation, ..Reductions::ALL },
        ..ExhaustiveOptions::DEFAULT
    };
    answer(text, options).expect("an answer").verdict
}

/// Asserts the verdict of a program, and that a mutation gives a wrong one.
fn assert_detects(text: &str, right: Verdict, mutation: ReductionBug) {
    assert_eq!(verdict(text, None), right);
    let wrong = verdict(text, Some(mutation));
    assert!(matches!(wrong, Verdict::Holds | Verdict::Confluent), "{mutation:?} gives {wrong:?}");
}

#[test]
fn none_or_some_copies_decide_heartbeats() {
    let text = "finally never behind; serial; nodes leader, f1, f2; table last(-> index);
        last(#leader, 2)@1; last(#f1, 0)@1; last(#f2, 0)@1; boot(#leader)@1;
        tick(#leader)@async :- boot(#leader); tick(#leader)@async :- tick(#leader);
        heartbeat(#F)@async :- tick(#leader), node(F), F != leader;
        have(#leader, F, I)@async :- heartbeat(#F), last(#F, I);
        entry(#F, I + 1)@async :- have(F, I), last(L), I < L;
        last(I)@next :- entry(I), last(L), I == L + 1;
        behind(#F) :- last(#F, I), last(#leader, L), I < L;";
    let found = answer(text, ExhaustiveOptions::DEFAULT).expect("an answer");
    assert!(
        found.verdict == Verdict::Holds && found.known.statistics.states < 2_000,
        "{:?}",
        found.known.statistics
    );
}

#[test]
fn states_with_some_copies_are_expanded() {
    let text = "finally never heard; nodes a, b; on(#a); beat(#b)@async :- on(#a);
        heard() :- beat(), notin quiet(); quiet()@next :- beat();";
    assert_detects(text, Verdict::Violated, ReductionBug::NeverLasting);
}

/// The message changes nothing but an output.
#[test]
fn a_message_that_outputs_show_is_not_dead() {
    let text =
        "output busy; serial; nodes a, b; on(#a); beat(#b)@async :- on(#a); busy() :- beat();";
    assert_detects(text, Verdict::Diffluent, ReductionBug::DeadOutputs);
}

/// The message has no effect until another one has arrived.
#[test]
fn guesses_of_dead_messages_are_confirmed() {
    let text = "finally never hit; serial; nodes a, b; go(#a)@1; keep armed, hit;
        shot(#b)@async :- go(#a); arm(#b)@async :- go(#a); armed() :- arm(); hit() :- shot(), armed();";
    assert_detects(text, Verdict::Violated, ReductionBug::Unconfirmed);
}

/// The message that loses the race is dead, and both runs must still deliver it.
#[test]
fn counterexamples_get_the_dropped_deliveries() {
    let text = "output first; serial; nodes a, b; go(#a, x)@1; go(#a, y)@1; keep first;
        m(#b, X)@async :- go(X); first(X)@next :- m(X), notin first(_);";
    let found = answer(text, AT_ONCE).expect("an answer");
    assert_eq!((found.verdict, found.basis), (Verdict::Diffluent, Basis::Explored));
}

/// Each of `ping` and `pong` holds in a step of its node again and again. They meet unless nodes
/// answer a step later.
#[test]
fn only_snapshots_that_a_run_has_count() {
    let text = |rules: &str| {
        format!(
            "finally never both; nodes a, b; go(#a)@1; ping(#b)@async :- go(#a); both(#a) :- pong(#a), ping(#b); {rules}"
        )
    };
    assert_eq!(
        verdict(&text("pong(#a)@async :- ping(#b); ping(#b)@async :- pong(#a);"), None),
        Verdict::Violated
    );
    let later = "rest()@next :- ping(); rest()@next :- pong(); pong(#a)@async :- rest(#b); ping(#b)@async :- rest(#a);";
    assert_eq!(verdict(&text(later), None), Verdict::Holds);
}

#[test]
fn restrictions_do_not_hide_a_small_search() {
    let text =
        "output answer; fifo; nodes leader, a, b, c; voter(a); voter(b); voter(c); keep answer;
        order(#leader, 1)@1; order(#leader, 2)@2; order(#leader, 3)@3;
        ask(#V, Id)@async :- order(Id), voter(V); vote(#leader, V, Id)@async :- ask(#V, Id);
        got(V, Id) :- vote(V, Id); got(V, Id)@next :- got(V, Id), notin answer(Id);
        answer(Id) :- got(a, Id), got(b, Id), got(c, Id);";
    let found = answer(text, AT_ONCE).expect("an answer");
    assert!(
        found.verdict == Verdict::Confluent && found.known.statistics.states < 200,
        "{:?}",
        found.known.statistics
    );
}

#[test]
fn messages_that_no_output_depends_on_do_not_hide_a_small_search() {
    let text = "output both; nodes a, b; go(#a, 1)@1; go(#a, 2)@1; keep seen;
        m(#b, X)@async :- go(X); seen(X) :- m(X); both() :- seen(1), seen(2);
        load(#a, 1); load(#a, 2); load(#a, 3); load(#a, 4); load(#a, 5); load(#a, 6); load(#a, 7); load(#a, 8);
        report(#b, X)@async :- load(X); latest(X)@next :- report(X), notin latest(X);";
    let found = answer(text, AT_ONCE).expect("an answer");
    assert!(
        found.verdict == Verdict::Confluent && found.known.statistics.states < 10,
        "{:?}",
        found.known.statistics
    );
}

#[test]
fn an_answer_says_which_job_decided_each_goal() {
    let deciders = |network: &str, options| {
        let text = format!(
            "output got; {network} nodes a, b; go(#a, 1)@1; go(#a, 2)@2; keep got;
            m(#b, X)@async :- go(X); n(#a, X)@async :- m(X); got(X) :- n(X);"
        );
        let jobs = answer(&text, options).expect("an answer").jobs;
        Vec::from_iter(
            jobs.into_iter().filter(|job| job.decided == [Goal::Outcome]).map(|job| job.name),
        )
    };
    assert_eq!(deciders("fifo;", ExhaustiveOptions::DEFAULT), ["search"]);
    assert_eq!(deciders("fifo;", AT_ONCE), ["independent keys"]);

    let tied = "got(X + Y) :- got(X), got(Y), X == 1, Y == 2;";
    assert_eq!(deciders(&format!("fifo; {tied}"), AT_ONCE), ["relaxed search"]);
    assert_eq!(deciders(tied, AT_ONCE), ["search"]);
}

#[test]
fn resending_ever_more_facts_counts_as_work() {
    let text = "nodes a; output n; keep n; n(#a, 1)@1; n(#a, X + 1)@async :- n(#a, X), X < 1000;";
    assert_eq!(
        answer(text, ExhaustiveOptions::DEFAULT).expect("an answer").basis,
        Basis::Bound(Bound::Transitions)
    );
}

/// A relaxed search decides the outcome, and then a limit cuts the search with a greater cap on
/// copies. That search has a counterexample only above its cap, which is no real run.
#[test]
fn a_cut_search_reports_only_runs_with_exact_counts() {
    let text = "nodes a, b; finally never g; serial; fifo; keep p, q, r;
        peer(#a, b); peer(#b, a); go(#a)@1; go(#b)@1; on(#a);
        m(#P)@async :- go(), peer(P); tick(#N)@async :- go(#N), on(#N); tick(#N)@async :- tick(#N);
        n(#P)@async :- n(), peer(P); k(#P)@async :- n(), peer(P), on(); n(#P)@async :- tick(), peer(P);
        p()@next :- m(), r(); q()@next :- m(), notin q(); r()@next :- n(), r();
        o() :- n(), notin r(); g(#a) :- q(#a), o(#b);";
    for options in
        [ExhaustiveOptions { reductions: Reductions::NONE, ..ExhaustiveOptions::DEFAULT }, AT_ONCE]
    {
        assert_eq!(answer(text, options).expect("an answer").verdict, Verdict::Inconclusive);
    }
}

#[test]
fn random_programs_have_the_answers_of_the_search_without_reductions() {
    let count = seeds::count(150);
    let (mut holding, mut failing, mut open) = (0, 0, 0);
    for seed in seeds::range(count) {
        let Some((text, program)) = liveness::program(seed) else { continue };
        let plain =
            ExhaustiveOptions { reductions: Reductions::NONE, ..ExhaustiveOptions::DEFAULT };
        let [Some(plain), Some(found)] =
            [plain, AT_ONCE].map(|options| answer_of(&program, options))
        else {
            continue;
        };
        for goal in plain.goals.iter() {
            let [right, given] = [&plain, &found].map(|answer| answer.goal_status(goal).holds());
            assert!(
                right.is_none() || given.is_none() || right == given,
                "seed {seed}: {goal:?}\n{text}"
            );
            if given.is_none() && right.is_some() && plain.known.stop_reason.is_none() {
                assert!(found.known.bound().is_some(), "seed {seed}: open without a limit\n{text}");
                println!("seed {seed}: {goal:?} is open");
                open += 1;
            }
            holding += u64::from(right == Some(true));
            failing += u64::from(right == Some(false));
        }
        if plain.known.outcome.holds() && found.known.outcome.holds() {
            assert_eq!(plain.known.certain, found.known.certain, "seed {seed}\n{text}");
        }
    }
    println!("{holding} goals hold, and {failing} fail");
    seeds::share("goals that hold", holding, count).at_least(16, 150);
    seeds::share("goals that fail", failing, count).at_least(16, 150);
    seeds::share("open only with reductions", open, count).at_most_a_few();
}
