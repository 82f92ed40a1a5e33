//! Tests reductions on small programs, where eager messages and the size of the search can be
//! computed by hand.

use explorer::reduction::{ReductionBug, Reductions};
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use support::load::{Source, program};
use support::oracles::unreduced::{Verified, compare};
use verify::Evidence;
use verify::ultimate_models::{ExhaustiveOptions, explore_instance};

/// Searches with reductions, and compares the answer with a search without them.
fn explored(text: &str) -> Evidence {
    explored_with(text, ExhaustiveOptions::default())
}

fn explored_with(text: &str, options: ExhaustiveOptions) -> Evidence {
    let program = program(text);
    let found = explore_instance(&program, &Budget::default(), options, &mut |_| ());
    let unreduced = ExhaustiveOptions { reductions: Reductions::NONE, ..options };
    let verified = compare(
        &program,
        &explore_instance(&program, &Budget::default(), unreduced, &mut |_| ()),
        &found,
    );
    assert_eq!(verified, Verified::Same, "{text}");
    found
}

fn reduced(text: &str) -> Evidence {
    explore_instance(&program(text), &Budget::default(), ExhaustiveOptions::default(), &mut |_| ())
}

/// Searches with a mutation of the reductions.
fn with_flaw(text: &str, mutation: ReductionBug) -> Evidence {
    let options = ExhaustiveOptions {
        reductions: Reductions { mutation: Some(mutation), ..Reductions::ALL },
        ..ExhaustiveOptions::default()
    };
    explore_instance(&program(text), &Budget::default(), options, &mut |_| ())
}

/// Returns a program in which a client sends n messages once, to n nodes or to one.
fn one_shots(n: usize, nodes: bool, rules: &str) -> String {
    let to = |i: usize| if nodes { format!("s{i}") } else { "s".to_string() };
    let mut servers: Vec<String> = (1..=n).map(to).collect();
    servers.dedup();
    let events: String = (1..=n).map(|i| format!("go(#c, {}, x{i})@1;\n", to(i))).collect();
    format!("nodes c, {};\n{events}m(#S, X)@async :- go(#C, S, X);\n{rules}", servers.join(", "))
}

const REMEMBERS: &str = "output seen; seen(X) :- m(X); seen(X)@next :- seen(X);";
/// A latch that remembers the first message.
const FIRST: &str = "output first; first(X)@next :- m(X), notin taken(); first(X)@next :- first(X);
    taken()@next :- m(_); taken()@next :- taken();";

/// A search must check its limits even if each level has only a few states.
#[test]
fn limits_are_checked_while_levels_are_narrow() {
    let text =
        "nodes a, b;  output o;  start(#a)@2;  clock(#a, 0)@1;  clock(N + 1)@next :- clock(N);
        hit(#b)@async :- start(#a);  o(#b) :- hit(#b);";
    let (program, _) = Source::text(text).analyzed();
    let budget = Budget { max_states: 20_000, ..Budget::default() };
    let counting = Default::default();
    let mut system =
        stepper::system::asynchronous::AsynchronousSystem::new(&program, &budget, &counting);
    let mut search = search::explore::ReferenceSearch::new(&mut system, budget.clone(), None);
    while search.progress().expanded < 1_000 {
        assert!(search.step(&mut system));
    }
    budget.interrupted.store(true, std::sync::atomic::Ordering::Relaxed);
    while search.step(&mut system) {}
    assert_eq!(search.progress().expanded, 1_000);
}

#[test]
fn forty_one_shot_messages_take_at_most_four_transitions_each() {
    for (nodes, rules, eager) in [(true, REMEMBERS, 40), (false, REMEMBERS, 40), (true, FIRST, 0)] {
        let found = reduced(&one_shots(40, nodes, rules));
        assert!(
            found.stop_reason.is_none() && found.contested.is_empty() && found.undecided.is_empty()
        );
        assert_eq!(found.statistics.tables.unwrap_or_default().early, eager);
        assert!(
            found.statistics.transitions <= 160,
            "{} transitions",
            found.statistics.transitions
        );
    }
}

#[test]
fn small_scatters_and_gathers_are_as_without_reductions() {
    for n in 1..=3 {
        for nodes in [true, false] {
            for rules in [REMEMBERS, FIRST] {
                explored(&one_shots(n, nodes, rules));
            }
        }
    }
}

#[test]
fn what_a_latch_remembers_is_not_eager() {
    let latched = explored(&one_shots(2, false, FIRST));
    assert_eq!(
        (latched.statistics.tables.unwrap_or_default().early, latched.contested.len()),
        (0, 2)
    );
}

/// Two of three votes are enough. It does not matter which two these are, or how they are counted.
#[test]
fn only_an_exact_count_depends_on_batches() {
    let votes = |comparison: &str| {
        format!(
            "output done; nodes c, d; go(#d, a)@1; go(#d, b)@2; go(#d, e)@3; to(#d, c);
            vote(#C, X)@async :- go(#D, X), to(#D, C);
            voted(X) :- vote(X); voted(X)@next :- voted(X);
            votes(count<X>) :- voted(X);
            enough() :- votes(N), N {comparison};
            done()@next :- enough(); done()@next :- done();"
        )
    };
    assert!(explored(&votes(">= 2")).outcome.holds());
    // The count can jump over exactly two.
    let exact = explored(&votes("== 2"));
    assert_eq!((exact.statistics.tables.unwrap_or_default().early, exact.contested.len()), (0, 1));
}

/// A message that changes the state for one step only must not be dropped. The run of a witness
/// must show this change.
#[test]
fn a_message_that_is_carried_for_one_step_is_delivered() {
    let text = "nodes x, y; output s; go(#y)@1; go2(#y)@2;
        a(#x)@async :- go(#y); b()@next :- a();
        m(#y)@async :- go(#y); s()@next :- m(), go2(); s()@next :- s();";
    let found = explored(text);
    assert_eq!(found.contested.len(), 1);
    let program = program(text);
    let analysis = classifier::analyze(&program);
    let options =
        verify::Plan::CHECK.without_theorems().until(verify::plan::StopCondition::AllContested);
    let answer = verify::decide(
        &verify::Problem::new(&program, &analysis),
        options,
        &Budget::default(),
        &mut |_| (),
    );
    assert!(answer.expect("no rule errs").witness.is_some());
}

/// Ten nodes in a ring send three values to each other again and again.
#[test]
fn flooding_with_resends_is_small() {
    let nodes: Vec<String> = (0..10).map(|i| format!("n{i}")).collect();
    let links: String = (0..10)
        .map(|i| format!("link(#n{i}, n{});\nlink(#n{i}, n{});\n", (i + 1) % 10, (i + 9) % 10))
        .collect();
    let text = format!(
        "output known; nodes {};\n{links}known(#n0, a); known(#n3, b); known(#n7, c);
        known(#M, X)@async :- known(#N, X), link(#N, M); known(X)@next :- known(X);",
        nodes.join(", ")
    );
    let found = reduced(&text);
    assert!(
        found.stop_reason.is_none() && found.contested.is_empty() && found.undecided.is_empty()
    );
    assert_eq!(found.certain.map(|certain| certain.len()), Some(30));
    assert!(found.statistics.transitions < 10_000, "{} transitions", found.statistics.transitions);
}

/// A message is silent only if it causes no other messages. Here, the reply to a reply must arrive
/// one step after another message.
#[test]
fn what_is_answered_is_not_silent() {
    let text = "output ok; nodes a, b, c, d; go(#a)@1; go(#c)@1;
        m(#b)@async :- go(#a); e(#b)@async :- go(#c);
        w(#d)@async :- e(#b); z(#b)@async :- w(#d);
        t()@next :- m(); ok() :- t(), z(); ok()@next :- ok();";
    let found = explored(text);
    assert_eq!(found.contested.len(), 1);
}

/// Two messages that cause the same message are not eager. If they arrive in one step, they cause
/// one copy. If they arrive in two steps, they cause two.
#[test]
fn causes_of_one_message_do_not_meet() {
    let text = |cause: &str| {
        format!(
            "nodes a, s, d; output one, two; go(#a)@1;
            p(#s)@async :- go(#a); q(#s)@async :- go(#a); to(#s, d);
            w(#D)@async :- p(#S), to(#S, D); w(#D)@async :- {cause}, to(#S, D);
            one()@next :- w(); one()@next :- one();
            two()@next :- w(), one(); two()@next :- two();"
        )
    };
    let found = explored(&text("q(#S)"));
    assert_eq!((found.contested.len(), found.statistics.tables.unwrap_or_default().early), (1, 0));
    // The same is true of a rule that sends the message in a fixed step.
    assert_eq!(explored(&format!("{} r(#s)@2;", text("r(#S)"))).contested.len(), 1);
}

/// Staging replaces the batches of kept messages.
#[test]
fn batches_of_kept_messages_are_not_tried() {
    let cart = |n: usize| {
        let goes: String = (1..=n).map(|i| format!("go(#c, x{i})@1;")).collect();
        format!(
            "output seen, last; nodes c, s; {goes} end(#c)@2; add(#s, X)@async :- go(#C, X); close(#s)@async :- end(#C);
            seen(X) :- add(X); seen(X)@next :- seen(X);
            last(X)@next :- close(), seen(X); last(X)@next :- last(X);"
        )
    };
    explored(&cart(3));
    let program = program(&cart(6));
    let steps = |reductions| {
        let options = ExhaustiveOptions { reductions, ..ExhaustiveOptions::default() };
        explore_instance(&program, &Budget::default(), options, &mut |_| ()).statistics.local_steps
    };
    let whole = Reductions::ALL;
    let (with, without) = (steps(whole), steps(whole.without(Mechanism::Staging)));
    assert!(with * 2 < without, "{with} local steps instead of {without}");
}

/// Only a batch of both messages causes a reply.
#[test]
fn a_batch_that_sends_something_else_is_tried() {
    let text = "output ok; nodes a, b, s, d; go(#a)@1; go(#b)@1;
        m(#s)@async :- go(#a); n(#s)@async :- go(#b);
        z(#d)@async :- m(#s), n(#s); ok() :- z(); ok()@next :- ok();";
    assert_eq!(explored(text).contested.len(), 1);
    assert!(
        with_flaw(text, ReductionBug::DeadInBatch).contested.is_empty(),
        "sends that are not compared would go unnoticed"
    );
}

/// Two tokens move forever between two symmetric nodes, so each node has a token again and again.
/// But a token that moves leads to a renaming of the state before it. So in a graph with one state
/// for all renamings, a node could be without a token forever.
#[test]
fn states_that_recur_are_not_renamed() {
    let text = "output quiet; peer(#a, b); peer(#b, a); start(#a)@1; start(#b)@1;
        token(#Y)@async :- start(#X), peer(#X, Y); token(#Y)@async :- token(#X), peer(#X, Y);
        quiet(#X) :- peer(#X, Y), notin token(#X);";
    let options = ExhaustiveOptions { is_large: true, ..ExhaustiveOptions::default() };
    let found = explored_with(text, options);
    assert!(
        found.contested.is_empty()
            && found.statistics.tables.is_some_and(|savings| savings.symmetric == 2),
        "{found:?}"
    );
}

/// Observer rules have no effect if no property depends on them.
#[test]
fn observers_without_an_assertion_change_nothing() {
    let text = "output o; nodes a, b; go(#a)@1; m(#b)@async :- go(#a); o() :- m(); o()@next :- o();
        pre() :- go(#a), o(#b); post() :- notin o(#a), m(#b);";
    assert!(explored(text).contested.is_empty());
}

/// The order of steps matters, even if only observers see it.
#[test]
fn observers_see_the_order_of_steps_of_different_nodes() {
    let text = "output o; never both; nodes a, b; go(#a)@1; go(#b)@1;
        blink()@next :- go(); o() :- blink();
        both() :- blink(#a), blink(#b);";
    let found = explored(text);
    assert!(matches!(found.properties[0], verify::knowledge::KnownStatus::Fails(_)));
}

/// Returns a program with a race at each of n nodes: whether it waits for a step before its message
/// arrives.
fn races(n: usize) -> String {
    let waits: String = (1..=n).map(|i| format!("waiting(#s{i});")).collect();
    one_shots(
        n,
        true,
        &format!(
            "{waits} got() :- m(_); got()@next :- got(); waited() :- waiting(), notin got(); waited()@next :- waited();
        output waited;"
        ),
    )
}

#[test]
fn independent_races_have_all_combinations_of_outcomes() {
    for n in 1..=3 {
        let found = explored(&races(n));
        assert_eq!(
            (found.contested.len(), found.models_found, found.models_complete),
            (n, 1 << n, true)
        );
    }
}

/// Each of two nodes sends in its second step, and a message can arrive in its first. Either of
/// these arrivals is possible, but not both: each node would have to be ahead of the other.
#[test]
fn two_nodes_cannot_both_be_ahead() {
    let text = "nodes a, b; output x, y; go(#a)@2; go(#b)@2; one(#a)@1; one(#b)@1;
        m(#b)@async :- go(#a); x()@next :- m(), one(); x()@next :- x();
        k(#a)@async :- go(#b); y()@next :- k(), one(); y()@next :- y();";
    let found = explored(text);
    assert_eq!((found.models_found, found.models_complete), (3, true));
}

fn order_recording(n: usize) -> String {
    let all: String = (1..=n).map(|i| format!("all(#s, x{i});")).collect();
    let rules =
        "seen(X) :- m(X); seen(X)@next :- seen(X); before(X, Y) :- seen(X), all(Y), notin seen(Y);
        before(X, Y)@next :- before(X, Y); output before;";
    one_shots(n, false, &format!("{rules}{all}"))
}

/// Each pair of messages decides one fact. All pairs are symmetric, so most models are listed as
/// renamings.
#[test]
fn pairs_of_messages_decide_their_order() {
    let found = explored(&order_recording(3));
    assert_eq!((found.contested.len(), found.models_found, found.models_complete), (6, 13, true));
}

/// The sum overflows only in a step before `k` arrives, so `k` must not be early.
#[test]
fn an_early_message_hides_no_limit_of_a_step() {
    let text = "nodes a, b; keep k; output k, u; s(#a); d(#b, 9223372036854775807);
        k(#b)@async :- s(); u(X + 1) :- d(X), notin k();";
    assert_eq!(reduced(text).bound(), Some(semantics::budget::Bound::Integer));
}
