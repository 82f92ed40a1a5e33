//! Compares the cases that Watershed finds for unknown inputs with an enumeration of their values,
//! and checks typical programs.
mod random;

use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use support::load::Source;
use support::repository::{read_text, root};
use support::seeds;
use syntax::ast::TermKind;
use syntax::unknowns::Valuation;
use verify::read::open::OpenProgram;
use verify::valuations::{ValuationsAnswer, ValuationsError, search};
use verify::{Basis, Plan, Problem, Scope, Verdict, decide};

fn open_text(text: &str) -> OpenProgram {
    let read = Source::text(text).read();
    let why: Vec<_> = read.diagnostics.iter().map(|finding| finding.message.clone()).collect();
    *read.open.unwrap_or_else(|| panic!("{why:?}"))
}

/// Explores all cases of a program, with all its goals.
fn explore_cases(open: &OpenProgram) -> Result<ValuationsAnswer, ValuationsError> {
    let goals = Problem::new(&open.program, &open.analysis).goals;
    search(open, |_| true, goals, Plan::EXPLORE, &Budget::default(), &mut |_| ())
}

fn open_file(name: &str) -> OpenProgram {
    let path = root().join("tests/corpus/unknown").join(name);
    open_text(&read_text(path))
}

fn answer(open: &OpenProgram, every: bool) -> ValuationsAnswer {
    let options = Plan::CHECK.without_theorems();
    search(
        open,
        |_| true,
        Problem::new(&open.program, &open.analysis).goals,
        if every { Plan::EXPLORE } else { options },
        &Budget::default(),
        &mut |_| (),
    )
    .expect("an answer")
}

fn verdict_of(text: &str) -> (Verdict, usize) {
    let outcome = answer(&open_text(text), true);
    (outcome.answer.verdict, outcome.searched.cases.len())
}

fn of_values(open: &OpenProgram, valuation: &Valuation) -> Verdict {
    let read = open.with_valuation(valuation);
    let (program, analysis) = read.program.as_ref().expect("a program");
    let options = Plan::CHECK.without_theorems();
    decide(&Problem::new(program, analysis), options, &Budget::default(), &mut |_| ())
        .expect("no rule errs")
        .verdict
}

/// Returns integer values for all ways in which `unknowns` can be ordered relative to each other
/// and to zero.
fn order_types(unknowns: &[String]) -> Vec<BTreeMap<String, i64>> {
    // A way is a list of classes in ascending order. The empty name stands for zero.
    let mut ways: Vec<Vec<Vec<&str>>> = vec![vec![vec![""]]];
    for unknown in unknowns {
        let mut more = Vec::new();
        for way in &ways {
            for place in 0..way.len() {
                let mut with = way.clone();
                with[place].push(unknown);
                more.push(with);
            }
            for place in 0..=way.len() {
                let mut with = way.clone();
                with.insert(place, vec![unknown]);
                more.push(with);
            }
        }
        ways = more;
    }
    let valued = |way: &Vec<Vec<&str>>| {
        let zero = way.iter().position(|class| class.contains(&"")).expect("zero is in some class");
        let classes = way.iter().enumerate();
        let value =
            |place: usize| i64::try_from(place).expect("few") - i64::try_from(zero).expect("few");
        let members = classes.flat_map(|(place, class)| {
            class.iter().map(move |name| (name.to_string(), value(place)))
        });
        members.filter(|(name, _)| !name.is_empty()).collect()
    };
    ways.iter().map(valued).collect()
}

/// Returns the verdicts for the orders that satisfy the assumptions, or for a sample of them, and
/// the number of all these orders.
fn by_enumeration(open: &OpenProgram) -> (BTreeSet<Verdict>, usize) {
    let names: Vec<String> = open.unknowns.constants.iter().map(|(name, _)| name.clone()).collect();
    let mut met = Vec::new();
    for values in order_types(&names) {
        let constants =
            values.into_iter().map(|(name, value)| (name, TermKind::from(value))).collect();
        let valuation = Valuation { constants, is_present: Vec::new() };
        if open.unknowns.violated_assumption(&valuation).is_none() {
            met.push(valuation);
        }
    }
    let checked = seeds::sample(&met, 23);
    let next = AtomicUsize::new(0);
    let work = || {
        let mut verdicts = BTreeSet::new();
        while let Some(valuation) = checked.get(next.fetch_add(1, Ordering::Relaxed)) {
            verdicts.insert(of_values(open, valuation));
        }
        verdicts
    };
    let verdicts = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..2).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("no panic")).collect()
    });
    (verdicts, met.len())
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn cases_say_what_the_order_types_of_three_writers_say() {
    // The rules compare the stamps, which have 13 weak orders or 6 strict ones. The three values
    // and the initial one share a column, so only the 15 ways in which they can be equal matter.
    for (file, verdicts, cases) in [
        ("writers.ded", &[Verdict::Confluent, Verdict::Diffluent][..], 13 * 15),
        ("writers-unique.ded", &[Verdict::Confluent], 6 * 15),
    ] {
        let open = open_file(file);
        let outcome = answer(&open, true);
        let found: BTreeSet<Verdict> =
            outcome.searched.cases.iter().map(|case| case.verdict).collect();
        assert_eq!(found, verdicts.iter().copied().collect(), "{file}");
        let (enumerated, types) = by_enumeration(&open);
        println!("{file}: {} cases, {types} order types", outcome.searched.cases.len());
        assert_eq!(enumerated, found, "{file}");
        assert_eq!(outcome.searched.cases.len(), cases, "{file}");
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_first_case_that_differs_has_values_that_replay() {
    let open = open_file("writers.ded");
    let outcome = answer(&open, false);
    assert_eq!(
        (outcome.answer.verdict, outcome.answer.scope),
        (Verdict::Diffluent, Scope::ThisInstance)
    );
    assert!(outcome.answer.witness.is_some());
    let text = outcome.searched.valuation().expect("values");
    let valuation = open.parse_valuation(text).expect("the text of a valuation is read");
    assert_eq!(open.unknowns.show(&valuation), text);
    assert_eq!(of_values(&open, &valuation), Verdict::Diffluent);
    assert!(open.unknowns.violated_assumption(&valuation).is_none());
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn amounts_are_decided_for_all_values() {
    assert_eq!(answer(&open_file("withdrawals.ded"), true).answer.verdict, Verdict::Diffluent);
    let covered = answer(&open_file("withdrawals-covered.ded"), true).answer;
    assert_eq!((covered.verdict, covered.basis), (Verdict::Confluent, Basis::Explored));
}

const FIRST: &str =
    "nodes a, b, r; output kept; m(#r, X)@async :- put(X); some() :- kept(_); most(max<X>) :- m(X);
    kept(X)@next :- most(X), notin some(); kept(X)@next :- kept(X);";

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn assumptions_affect_the_verdict() {
    let with = |facts: &str| verdict_of(&format!("{FIRST} {facts}")).0;
    assert_eq!(with("put(#a, ?x)@1; put(#b, ?y)@1;"), Verdict::Diffluent);
    assert_eq!(with("put(#a, ?x)@1; put(#b, ?y)@1; assume ?x == ?y;"), Verdict::Confluent);
    assert_eq!(with("put(#a, ?x)@1; put(#b, 3)@1; assume ?x * 2 == 6;"), Verdict::Confluent);
    assert_eq!(with("put(#a, ?x)@1; put(#b, 3)@1; assume ?x > 2, ?x < 4;"), Verdict::Confluent);
    assert_eq!(with("put(#a, ?x)@1; put(#b, 3)@1; assume ?x > 2, ?x < 5;"), Verdict::Diffluent);
    // Exactly one symbol lies between the limits in the first program, and it is `"p\u{0}"`. The
    // second program has the same limits.
    assert_eq!(
        with(r#"put(#a, ?x)@1; put(#b, "p\u{0}")@1; assume ?x > p, ?x < "p\u{0}\u{0}";"#),
        Verdict::Confluent
    );
    assert_eq!(
        with(r#"put(#a, ?x)@1; put(#b, q)@1; assume ?x > p, ?x < "p\u{0}\u{0}";"#),
        Verdict::Diffluent
    );
    // Division truncates toward zero, and the remainder has the sign of the dividend.
    assert_eq!(
        with("put(#a, ?x)@1; put(#b, -3)@1; assume ?x / 2 == -1, ?x % 2 == -1;"),
        Verdict::Confluent
    );
    assert_eq!(
        with("put(#a, ?x)@1; put(#b, -3)@1; assume ?x / -2 == 1, ?x % -2 == -1;"),
        Verdict::Confluent
    );
    assert_eq!(with("maybe put(#a, ?x)@1; put(#b, 3)@1;"), Verdict::Diffluent);
    assert_eq!(with("maybe put(#a, 3)@1; put(#b, 3)@1;"), Verdict::Confluent);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn assumptions_that_nothing_meets_are_no_proof() {
    let open =
        open_text(&format!("{FIRST} put(#a, ?x)@1; put(#b, ?y)@1; assume ?x < ?y, ?y < ?x;"));
    let outcome = explore_cases(&open);
    assert!(matches!(outcome, Err(ValuationsError::Contradictory(_))));
    let open = open_text(
        r#"nodes a; output p; p(X)@next :- q(X), notin p(X); q(#a, ?x); assume ?x > s, ?x < "s\u{0}"; q(#a, s);"#,
    );
    let outcome = explore_cases(&open);
    assert!(matches!(outcome, Err(ValuationsError::Contradictory(_))), "no symbol lies between");
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn only_a_case_in_which_all_values_overflow_is_a_bound() {
    let text = |assumed: &str| {
        format!(
            "nodes a, b, r; output kept; m(#r, X + 1)@async :- put(X); some() :- kept(_); kept(X)@next :- m(X), notin some();
             kept(X)@next :- kept(X); put(#a, ?x)@1; {assumed}"
        )
    };
    let outcome = answer(&open_text(&text("assume ?x > 9223372036854775806;")), true);
    assert_eq!(outcome.answer.basis.to_string(), "bound:integer");
    assert_eq!(verdict_of(&text("")), (Verdict::Confluent, 1));
    assert_eq!(verdict_of(&text("assume ?x < 100;")), (Verdict::Confluent, 1));
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_runtime_error_is_reported_with_the_values_that_cause_it() {
    let open = open_text("nodes a; output p; p(10 / X)@next :- q(X), notin p(_); q(#a, ?x)@1;");
    let outcome = explore_cases(&open);
    let Err(ValuationsError::RuntimeError(_, _, valuation)) = outcome else {
        panic!("{outcome:?}")
    };
    assert_eq!(valuation, "?x == 0");
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn aggregates_over_unknowns() {
    let text = |aggregate: &str, facts: &str| {
        format!(
            "nodes a, b, r; output low, high; m(#r, I, X)@async :- put(I, X); m(I, X)@next :- m(I, X); all({aggregate}) :- m(I, X);
             low() :- all(N), N < 2; low()@next :- low(); high() :- all(N), N > 4; high()@next :- high(); {facts}"
        )
    };
    let two = "put(#a, 1, ?x)@1; put(#b, 2, ?y)@1; assume ?x >= 0, ?y >= 0, ?x < 9, ?y < 9";
    for (aggregate, more, verdict) in [
        ("count<X>", "", Verdict::Diffluent),
        ("count<X>", ", ?x == ?y", Verdict::Confluent),
        ("sum<X; I>", ", ?x > 1, ?y > 1, ?x + ?y < 5", Verdict::Confluent),
        ("sum<X; I>", ", ?x > 1, ?y > 1, ?x + ?y > 4, ?x > 4, ?y > 4", Verdict::Confluent),
        ("max<X>", ", ?x == ?y", Verdict::Confluent),
        ("max<X>", ", ?x < 2, ?y > 2", Verdict::Diffluent),
        ("min<X>", ", ?x > 4, ?y > 4", Verdict::Confluent),
        ("min<X>", ", ?x > 4, ?y < 4", Verdict::Diffluent),
    ] {
        assert_eq!(
            verdict_of(&text(aggregate, &format!("{two}{more};"))).0,
            verdict,
            "{aggregate}{more}"
        );
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn facts_that_may_be_given_are_in_the_network_if_they_are_not() {
    let open = open_text(
        "output p; p(X)@next :- q(X); p(X)@next :- p(X); maybe q(#a, 1)@1; maybe q(#b, 2)@1;",
    );
    let outcome = answer(&open, true);
    assert_eq!(outcome.searched.cases.len(), 4);
    let nothing = open.parse_valuation("notin q(#a, 1)@1, notin q(#b, 2)@1").expect("a valuation");
    let (program, _) = open.with_valuation(&nothing).program.expect("a program");
    let q = program.relation_named("q").expect("the rules read it");
    assert_eq!((program.nodes.len(), program.facts_of(q).count()), (2, 0));
}

/// A valuation says only once whether such a fact is given.
#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_fact_that_is_written_twice_is_one() {
    let open = open_text(&format!("{FIRST} maybe put(#a, 1)@1; put(#b, 2)@1; maybe put(#a, 1)@1;"));
    let outcome = answer(&open, true);
    let values: Vec<&str> =
        outcome.searched.cases.iter().map(|case| case.valuation.as_str()).collect();
    assert_eq!(values, ["notin put(#a, 1)@1", "put(#a, 1)@1"]);
    let verdicts = values
        .iter()
        .map(|text| of_values(&open, &open.parse_valuation(text).expect("a valuation")));
    assert_eq!(verdicts.collect::<Vec<_>>(), [Verdict::Confluent, Verdict::Diffluent]);
}

/// A relation that only has facts still exists if none of them is given.
#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn relations_that_nothing_reads_may_be_empty() {
    for text in [
        "nodes a; output p, e; p(X)@next :- q(X), notin p(_); q(#a, 1); maybe e(#a, 2)@1;",
        "nodes a; output p, e; p(A, X)@next :- q(A, X), notin p(A, _); q(a, 1); maybe e(a, ?x)@1;",
    ] {
        assert_eq!(verdict_of(text), (Verdict::Confluent, 2), "{text}");
    }
}

/// Observers see no facts of a node before its first step. So the negation of a static fact can be
/// true in a snapshot.
#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn observers_see_nothing_until_each_node_has_taken_a_step() {
    let text = "nodes a, b; never worse; peer(#a, b); up(#b, ?y); q(#a, ?x)@1; assume ?x == ?y;
        bad(#A, X) :- q(#A, X), peer(#A, B), notin up(#B, X); worse(#A) :- bad(#A, X), X > 8;";
    assert_eq!(verdict_of(text).0, Verdict::Holds);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn check_stops_at_a_divergence_and_explore_goes_on_to_a_violation() {
    let text = "nodes a, b, r; output kept; never bad; m(#r, X)@async :- put(X); some() :- kept(_); kept(X)@next :- m(X), notin some();
        kept(X)@next :- kept(X); bad() :- kept(X), X >= 5; put(#a, ?x)@1; put(#b, ?y)@1; assume ?x > 0, ?y > 0;";
    assert_eq!(answer(&open_text(text), false).answer.verdict, Verdict::Diffluent);
    assert_eq!(answer(&open_text(text), true).answer.verdict, Verdict::Violated);
    let cases = answer(&open_text(text), true).searched.cases;
    assert!(cases.iter().any(|case| case.verdict == Verdict::Diffluent));
}

/// Returns the verdict that follows from trying each valuation of `?x`, `?y` and one `maybe` fact,
/// or `None` if the assumptions allow none. The values cover all ways to be equal to the nodes, to
/// 1 and 2, and to each other.
fn verdict_by_enumeration(open: &OpenProgram) -> Option<Verdict> {
    let symbols = ["a", "b"].map(|node| TermKind::from(node.to_string()));
    let values: Vec<TermKind> = (1..=4_i64).map(TermKind::from).chain(symbols).collect();

    let mut verdict = None;
    for (x, y) in values.iter().flat_map(|x| values.iter().map(move |y| (x, y))) {
        for is_given in [false, true] {
            let constants = [("x".to_string(), x.clone()), ("y".to_string(), y.clone())].into();
            let valuation = Valuation { constants, is_present: vec![is_given] };
            if !is_allowed(open, &valuation) {
                continue;
            }
            verdict = Some(of_values(open, &valuation));
            if verdict == Some(Verdict::Violated) {
                return verdict;
            }
        }
    }
    verdict
}

fn is_allowed(open: &OpenProgram, valuation: &Valuation) -> bool {
    let (program, _) = open.with_valuation(valuation).program.expect("a program");
    semantics::assumptions::breach_diagnostic(&program).is_none()
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn assumptions_exclude_exactly_the_valuations_that_break_them() {
    const INPUTS: &str =
        "nodes a, b; p(#a, ?x); p(#b, ?y); maybe p(#b, 2); e(#a, ?x)@1; e(#a, ?y)@2; go(#a);";
    const ASSUMPTIONS: [&str; 9] = [
        "assume shared p;",
        "assume once e;",
        "assume ring p;",
        "assume never p(#_, 1);",
        "assume never p(#a, X), notin p(#b, X);",
        "assume never e(#a, X), e(#a, Y), X < Y;",
        "n(count<X>) :- p(X); assume never n(#b, 1);",
        "assume shared p; assume once e;",
        "assume nodes c;",
    ];
    const BODIES: [&str; 6] = [
        "go(#a)",
        "p(#a, 1)",
        "p(#a, b)",
        "p(#a, X), p(#b, X), X != 2",
        "p(#a, X), notin p(#b, X)",
        "go(#a), notin p(#b, 2)",
    ];

    let mut verdicts = BTreeSet::new();
    for assumption in ASSUMPTIONS {
        for body in BODIES {
            let text = format!("{INPUTS} {assumption} never bad; bad() :- {body};");
            let open = open_text(&text);
            let goals = Problem::new(&open.program, &open.analysis).goals;
            let plan = Plan::CHECK.without_theorems();
            let verdict =
                match search(&open, |_| true, goals, plan, &Budget::default(), &mut |_| ()) {
                    Ok(found) => {
                        for case in &found.searched.cases {
                            let valuation =
                                open.parse_valuation(&case.valuation).expect("a valuation");
                            assert!(
                                is_allowed(&open, &valuation),
                                "{text} with {}",
                                case.valuation
                            );
                        }
                        Some(found.answer.verdict)
                    }
                    Err(ValuationsError::Contradictory(_)) => None,
                    Err(other) => panic!("{text}: {other:?}"),
                };
            assert_eq!(verdict, verdict_by_enumeration(&open), "{text}");
            verdicts.insert(verdict);
        }
    }
    assert_eq!(verdicts, [None, Some(Verdict::Holds), Some(Verdict::Violated)].into());
}

/// Collects what the watchdog would print if it had to end the search.
#[derive(Default)]
struct InterimAnswers(Vec<verify::ProblemAnswer>);

impl verify::family::CaseWatcher for InterimAnswers {
    fn progress(&mut self, _: search::explore::SearchProgress) {}

    fn counterexample(
        &mut self,
        answer: &verify::ProblemAnswer,
        _: &str,
        _: &verify::read::ReadResult,
    ) {
        self.0.push(answer.clone());
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_interim_answer_keeps_its_counterexample_and_claims_nothing_about_later_cases() {
    let violation = "never now; now() :- node(_), notin z();";
    let divergence =
        "output w; keep w; go(#a, 1)@1; go(#a, 2)@1; m(#b, X)@async :- go(X); w() :- m(1), m(2);";
    for (rules, verdict) in [(violation, Verdict::Violated), (divergence, Verdict::Diffluent)] {
        let open =
            open_text(&format!("nodes a, b; maybe z(#a); never later; later() :- z(); {rules}"));
        let goals = Problem::new(&open.program, &open.analysis).goals;
        let mut interim = InterimAnswers::default();
        search(&open, |_| true, goals.clone(), Plan::EXPLORE, &Budget::default(), &mut interim)
            .expect("an answer");

        assert_eq!(interim.0[0].verdict, verdict);
        for answer in &interim.0 {
            assert!(
                goals.iter().all(|goal| answer.goal_status(goal).holds() != Some(true)),
                "{rules}"
            );
        }
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_interrupted_proof_still_gets_values() {
    let open = open_text("nodes a; never bad; share(#a, ?n); assume ?n == 4; bad() :- share(3);");
    let budget = Budget::default();
    budget.interrupted.store(true, Ordering::Relaxed);

    let goals = Problem::new(&open.program, &open.analysis).goals;
    let (text, _) =
        questions::prove::question::choose_values(&open, goals, &budget).expect("values");
    assert_eq!(text, "?n == 4");
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_range_with_unknown_ends_has_few_cases() {
    for (rules, expected) in [
        ("never bad() :- v(N, _), 500 in N..N + 1;", Verdict::Violated),
        ("never bad() :- v(N, _), 500 in 1..N;", Verdict::Violated),
        ("never bad() :- v(N, M), N + 500 in N..M;", Verdict::Violated),
        ("never bad() :- v(N, _), N > 499, notin 500 in 0..N - 1;", Verdict::Violated),
        ("near(X) :- v(N, _), X in N - 1..N + 1; never bad() :- near(500);", Verdict::Violated),
        ("never bad() :- v(N, M), M + 1 in N..M;", Verdict::Holds),
        ("never bad() :- v(N, M), N <= M, notin N in N..M;", Verdict::Holds),
        ("never bad() :- v(N, M), none in N..M;", Verdict::Holds),
        ("never bad() :- v(N, _), X in N..N + 2, X < N;", Verdict::Holds),
        // The division is not evaluated if the range is empty.
        ("never bad() :- v(N, _), N >= 0, 6 / N + N + 1 in 1..N;", Verdict::Holds),
    ] {
        let open = open_text(&format!("nodes a; v(#a, ?n, ?m); {rules}"));
        let goals = Problem::new(&open.program, &open.analysis).goals;
        let budget = Budget { max_cases: Some(12), ..Budget::default() };
        let plan = Plan::CHECK.without_theorems();
        let found = search(&open, |_| true, goals, plan, &budget, &mut |_| ()).expect("an answer");
        assert_eq!(found.answer.verdict, expected, "{rules}");
    }
}
