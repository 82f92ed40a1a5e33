//! Tests the search of small instances. It exchanges symmetric values, and considers only some
//! values for each column. Its answers are compared with a plain enumeration, in which every value
//! can occur in every column.

use dedalus::program::Program;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use support::load::Source;
use verify::read::bare::BareProgram;
use verify::small_instances::{
    InstanceBounds, SmallInstancesAnswer, SmallInstancesError, search_small_instances,
};
use verify::{Plan, Problem, Verdict, decide};

/// The EDB relations of a program. Each has a name, a number of columns, and whether its facts are
/// events.
type Schema = &'static [(&'static str, usize, bool)];

const PROGRAMS: &[(&str, Schema, &str)] = &[
    (
        "the first of two different messages stays",
        &[("w", 2, true)],
        "event w; output kept; m(#S, X)@async :- w(S, X); kept(X) :- m(X), notin old(_); old(X)@next :- old(X);
         old(X)@next :- kept(X); kept(X) :- old(X);",
    ),
    ("a grow-only set", &[("w", 2, true)], "event w; output kept; m(#S, X)@async :- w(S, X); kept(X) :- m(X); kept(X)@next :- kept(X);"),
    (
        "an order on values decides",
        &[("w", 1, true)],
        "event w; output low; m(#S, X)@async :- w(X), node(S); k(X) :- m(X); k(X)@next :- k(X); low() :- k(X), m(Y), X < Y;
         low()@next :- low();",
    ),
    (
        "a value that a rule names is unlike others",
        &[("w", 1, true)],
        "event w; output bad; m(#S, X)@async :- w(X), node(S); k(X) :- m(X); k(X)@next :- k(X);
         bad() :- m(stop), k(X), X != stop; bad()@next :- bad();",
    ),
    (
        "exactly one had arrived",
        &[("w", 1, false), ("peer", 1, false)],
        "input w(v), peer(p); output one; m(#S, X)@async :- w(X), peer(S); k(X) :- m(X); k(X)@next :- k(X);
         n(count<X>) :- k(X); one() :- n(1); one()@next :- one();",
    ),
    (
        "facts of derived relations stay, at the nodes that they name",
        &[("w", 1, true)],
        "event w; output v; v(#r, none)@1; m(#r, X)@async :- w(X); v(X)@next :- m(X); v(X)@next :- v(X), notin m(_);",
    ),
    (
        "the greater value in one relation, the less in the other",
        &[("a", 1, true), ("b", 1, true)],
        "event a, b; output bad; x(#S, X)@async :- a(X), node(S); y(#S, Y)@async :- b(Y), node(S); k(Y)@next :- y(Y);
         k(Y)@next :- k(Y); bad() :- x(X), k(Y), Y < X; bad()@next :- bad();",
    ),
    (
        "another value than the one that a rule names",
        &[("a", 1, true), ("b", 1, true)],
        "event a, b; output bad; x(#S, X)@async :- a(X), node(S); y(#S, Y)@async :- b(Y), node(S); k(Y)@next :- y(Y);
         k(Y)@next :- k(Y); bad() :- x(X), k(_), X != stop; bad()@next :- bad();",
    ),
    (
        "another node than the one that a rule names",
        &[("a", 0, true), ("b", 0, true)],
        "event a, b; output bad; x(#r, L)@async :- a(#L); y(#r)@async :- b(); k()@next :- y(); k()@next :- k();
         bad() :- x(L), k(), L != r; bad()@next :- bad();",
    ),
    (
        "a relation that rules only deny",
        &[("go", 0, true), ("flag", 1, false)],
        "event go; input flag(v); output bad; x(#S)@async :- go(), node(S); y(#S)@async :- go(), node(S); k()@next :- y(); k()@next :- k();
         safe() :- node(_), notin flag(_); bad() :- x(), k(), notin safe(); bad()@next :- bad();",
    ),
    (
        "a node that names itself",
        &[("a", 1, true), ("b", 0, true)],
        "event a, b; output bad; x(#S)@async :- a(#L, L), node(S); y(#S)@async :- b(), node(S); k()@next :- y(); k()@next :- k();
         bad() :- x(), k(); bad()@next :- bad();",
    ),
];

fn read(text: &str) -> (Program, BareProgram) {
    let read = Source::text(text).read_bare();
    let (program, _, bare) = read.unwrap_or_else(|| panic!("an invalid program: {text}"));
    (program, bare)
}

fn options() -> Plan {
    Plan::CHECK.without_theorems()
}

fn searched(text: &str, bounds: InstanceBounds) -> SmallInstancesAnswer {
    let (program, bare) = read(text);
    search_small_instances(
        &Problem::new(&program, &analysis::analyze(&program)),
        &bare,
        (bounds, usize::MAX),
        options(),
        &Budget::default(),
        &mut |_| {},
    )
    .expect("a search")
}

/// Returns all facts at some nodes with any of `values` in each column.
fn possible(schema: Schema, nodes: &[&str], values: &[&str]) -> Vec<String> {
    let mut facts = Vec::new();
    for (name, arity, event) in schema {
        for node in nodes {
            let mut texts = vec![format!("{name}(#{node}")];
            for _ in 0..*arity {
                texts = texts
                    .iter()
                    .flat_map(|text| values.iter().map(move |value| format!("{text}, {value}")))
                    .collect();
            }
            facts.extend(texts.into_iter().map(|text| text + if *event { ")@1;" } else { ");" }));
        }
    }
    facts
}

/// Returns the smallest number of facts of a diffluent instance. Tries all sets of at most two
/// facts.
fn least_by_force(text: &str, schema: Schema) -> Option<usize> {
    let (_, bare) = read(text);
    let mut least: Option<usize> = None;
    let named: Vec<&str> = bare.required_nodes.iter().map(String::as_str).collect();
    for network in [vec!["a"], vec!["a", "b"]] {
        let network = if named.is_empty() { network } else { [&named[..], &network[1..]].concat() };
        let values = [&network[..], &["stop", "u", "w"]].concat();
        let facts = possible(schema, &network, &values);
        let mut sets: Vec<Vec<&str>> = vec![vec![]];
        for (i, one) in facts.iter().enumerate() {
            sets.push(vec![one]);
            sets.extend(facts[..i].iter().map(|other| vec![one.as_str(), other.as_str()]));
        }
        for set in sets {
            if least.is_some_and(|least| least <= set.len()) {
                continue;
            }
            let read =
                bare.with_instance(&format!("nodes {}; {}", network.join(", "), set.join(" ")));
            let (program, analysis) = read.program.expect("an instance");
            let Ok(answer) = decide(
                &Problem::new(&program, &analysis),
                options(),
                &Budget::default(),
                &mut |_| {},
            ) else {
                continue;
            };
            match answer.verdict {
                Verdict::Diffluent => least = Some(set.len()),
                Verdict::Confluent => {}
                other => panic!("{other:?}: {text} {set:?}"),
            }
        }
    }
    least
}

#[test]
fn the_smallest_diffluent_instance_is_as_small_as_by_plain_enumeration() {
    let bounds = InstanceBounds { nodes: 2, values: 2, facts: 2, steps: 1 };
    let mut verdicts = BTreeSet::new();
    for (name, schema, text) in PROGRAMS {
        let text = format!("nodes a, r; {text}");
        let outcome = searched(&text, bounds);
        let least = least_by_force(&text, schema);
        let found = outcome.refuting.as_ref().map(|found| found.text.matches(';').count() - 1);
        assert_eq!(found, least, "{name}: {:?}", outcome.refuting.map(|found| found.text));
        let expected = if least.is_some() { Verdict::Diffluent } else { Verdict::Confluent };
        assert_eq!(outcome.answer.verdict, expected, "{name}");
        verdicts.insert(expected);
    }
    assert_eq!(verdicts.len(), 2, "programs of both kinds");
}

/// Counts sets of up to three facts `w(#node, node, value)@1`. Sets that differ only in an exchange
/// of nodes or values count once.
#[test]
fn instances_are_counted_up_to_renaming() {
    let mut classes = 0;
    for nodes in [&["a"][..], &["a", "b"]] {
        let facts: Vec<[usize; 3]> = (0..nodes.len())
            .flat_map(|at| {
                (0..nodes.len()).flat_map(move |to| (0..2).map(move |value| [at, to, value]))
            })
            .collect();
        let mut seen: BTreeSet<BTreeSet<[usize; 3]>> = BTreeSet::new();
        for bits in 0_u32..1 << facts.len() {
            if bits.count_ones() > 3 {
                continue;
            }
            let set: BTreeSet<[usize; 3]> =
                (0..facts.len()).filter(|i| bits >> i & 1 == 1).map(|i| facts[i]).collect();
            let image = |n: usize, v: usize| -> BTreeSet<[usize; 3]> {
                let node = |i: usize| if n == 1 { nodes.len() - 1 - i } else { i };
                set.iter().map(|&[at, to, value]| [node(at), node(to), value ^ v]).collect()
            };
            if [image(0, 1), image(1, 0), image(1, 1)].iter().all(|other| !seen.contains(other))
                && seen.insert(set)
            {
                classes += 1;
            }
        }
    }
    let text = format!("nodes a; {}", PROGRAMS[1].2);
    let outcome = searched(&text, InstanceBounds { nodes: 2, values: 2, facts: 3, steps: 1 });
    assert_eq!(outcome.answer.verdict, Verdict::Confluent);
    assert_eq!(outcome.searched.expect("no theorem is used").instances, classes);
}

#[test]
fn a_bound_leaves_the_question_open() {
    let (program, bare) = read(&format!("nodes a; {}", PROGRAMS[1].2));
    let bounds = InstanceBounds { nodes: 2, values: 2, facts: 2, steps: 1 };
    let budget = Budget { max_states: 3, ..Budget::default() };
    let outcome = search_small_instances(
        &Problem::new(&program, &analysis::analyze(&program)),
        &bare,
        (bounds, usize::MAX),
        options(),
        &budget,
        &mut |_| {},
    )
    .expect("a search");
    assert_eq!(outcome.answer.verdict, Verdict::Inconclusive);
    assert_eq!(outcome.answer.basis.to_string(), "bound:states");
}

/// A relation may have facts but no rules. It must exist in every instance, also without these
/// facts.
#[test]
fn relations_that_nothing_reads_are_there_without_facts() {
    for text in [
        "nodes a; output p, e; p(X)@next :- q(X), notin p(_); q(#a, 1); e(#a, 2)@1;",
        "nodes a; output p, e; never f; p(A, X)@next :- q(A, X), notin p(A, _); q(a, 1); e(a, 2)@1; f(a, 3, 4);",
    ] {
        let outcome = searched(text, InstanceBounds { nodes: 1, values: 1, facts: 1, steps: 1 });
        assert!(outcome.searched.expect("no theorem is used").instances > 1, "{text}");
    }
}

/// Returns the verdict for all instances with at most two nodes and this many facts.
fn verdict_within(text: &str, facts: usize) -> Result<Verdict, SmallInstancesError> {
    let (program, analysis, bare) =
        Source::text(&format!("never bad; {text}")).read_bare().expect("a valid program");
    let bounds = InstanceBounds { nodes: 2, values: 2, facts, steps: 1 };
    let found = search_small_instances(
        &Problem::new(&program, &analysis),
        &bare,
        (bounds, usize::MAX),
        Plan::CHECK,
        &Budget::default(),
        &mut |_| (),
    );
    found.map(|found| found.answer.verdict)
}

#[test]
fn small_instances_follow_assumptions_and_the_kinds_of_inputs() {
    for text in [
        "nodes a; s(#a, x); ok(#a, x); assume never s(#N, X), notin ok(#N, X); bad() :- s(_);",
        "nodes a, b; e(#b, a)@1; assume never e(#N, M), N <= M; bad(#M)@async :- e(#N, M);",
        "nodes a; s(#a, x); assume never s(#N, X), node(X); bad() :- s(_);",
        "nodes a; r(#a, a); assume ring r; input s(x); q(X) :- r(X); q(X) :- s(X); q(a) :- s(#a, _); bad() :- s(go);",
        "nodes a; s(#a, 1); s(#a, 2)@1; old(X)@next :- s(X); bad() :- old(X), s(X);",
        "nodes a; r(#a, 1)@1; keep r; assume shared r; bad() :- r(_);",
    ] {
        assert_eq!(verdict_within(text, 2), Ok(Verdict::Violated), "{text}");
    }
}

#[test]
fn instances_that_break_an_assumption_decide_nothing() {
    let keyed = "nodes a; r(#a, 1)@1; keep r; key r(_); bad() :- r(X), r(Y), X != Y;";
    assert_eq!(verdict_within(keyed, 2), Ok(Verdict::Holds));
    let ring = "nodes a; after(#a, a); assume ring after; bad() :- after(_);";
    // No rule uses the column as a location, so the enumeration has no ring. It must refuse, and
    // not say `holds`.
    assert_eq!(verdict_within(ring, 2), Err(SmallInstancesError::AllExcluded));
}

#[test]
fn instances_avoid_the_names_of_constants() {
    let text =
        "const n1 = 7, v1 = 7, v2 = 7; output first; event want; taken() :- first(_); keep first;
                m(#N, X)@async :- want(#N, X); first(X)@next :- m(X), notin taken();";
    let found = searched(text, InstanceBounds { nodes: 1, values: 2, facts: 2, steps: 1 })
        .refuting
        .expect("a counterexample");
    assert!(!found.text.contains("n1") && !found.text.contains("v1"), "{}", found.text);
}

#[test]
fn instances_have_the_nodes_that_declarations_name() {
    let text = "nodes a, s; serial s; fifo request; output owner; durable want; want(#a, s)@1; keep owner;
                request(#S, N)@async :- want(#N, S); taken() :- owner(_); owner(N)@next :- request(N), notin taken();";
    assert_eq!(
        searched(text, InstanceBounds { nodes: 2, values: 2, facts: 2, steps: 1 }).answer.verdict,
        Verdict::Diffluent
    );
}

#[test]
fn an_input_that_cancels_a_timer_gets_its_values() {
    let text = "nodes a; timer t; input off(x); finally done; keep done;
                t(#a, 7)@async :- notin done(#a); delete t(X)@next :- off(X); done() :- t(7);";
    assert_eq!(
        searched(text, InstanceBounds { nodes: 1, values: 2, facts: 2, steps: 1 }).answer.verdict,
        Verdict::Violated
    );
}

/// Equal values give only one message, so each program fails for just one order of two values.
#[test]
fn values_that_sort_messages_are_tried_in_both_orders() {
    for (first, second) in [("p", "q"), ("q", "p")] {
        let text = format!(
            "nodes a; serial; message m(index); fifo m by index; input p(x), q(x); keep seen;
             go(#a)@1; m(#a, X)@async :- go(), p(X); m(#a, X)@async :- go(), q(X);
             seen(X)@next :- m(X); bad() :- seen(X), {first}(X), m(Y), {second}(Y), X != Y;"
        );
        assert_eq!(verdict_within(&text, 3), Ok(Verdict::Violated), "{text}");
    }
}

#[test]
fn a_violation_counts_although_a_rule_fails_later() {
    let text = "nodes a; never other; go(#a); c(0)@1; bad() :- go();
                c(X + 1)@next :- c(X), X < 2000, go(); other() :- c(X), 1 / (2000 - X) == 7;";
    assert_eq!(verdict_within(text, 1), Ok(Verdict::Violated));
    let failing = "nodes a; go(#a); c(0)@1; c(1)@next :- c(0); bad() :- c(X), 1 / X == 7;";
    assert_eq!(verdict_within(failing, 1), Err(SmallInstancesError::AllFailing));
}

#[test]
fn inputs_that_need_a_type_are_refused() {
    for text in [
        "nodes a; bad(X) :- s(S), X in S; s(#a, {x});",
        "nodes a; lattice level = low < high; lattice t(V: level); t(#a, low); bad() :- t(V), V >= high;",
    ] {
        assert_eq!(verdict_within(text, 1), Err(SmallInstancesError::Compound), "{text}");
    }
}
