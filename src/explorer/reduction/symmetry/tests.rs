//! Compares the steps of the reference evaluator before and after each exchange.

use super::{exchange, *};
use dedalus::program::{Fact, LocatedFact, NodeId, When, resolve};
use dedalus::syntax::load::{Input, load};
use semantics::eval::naive::Naive;
use semantics::eval::{LocalStep, StepResult};
use semantics::snapshot::Snapshot;
use std::collections::BTreeSet;

/// Two workers send their names and two values to a hub.
const BASE: &str = "nodes hub, worker[2]; item(u)@1; item(v)@1; me(#N, N) :- worker(#N, N);
    got(#hub, N, X)@async :- me(N), item(X); keep got;";

fn program(text: &str) -> Program {
    let loaded = load(&[Input::Text { name: "test.ded".into(), text: text.into() }]);
    let (program, diagnostics) =
        resolve::resolve(&loaded.sources, &loaded.trees, &resolve::Options::default());
    assert!(!dedalus::diagnostic::any_error(&loaded.diagnostics), "{text}");
    program.unwrap_or_else(|| panic!("{text}\n{diagnostics:?}"))
}

fn shown(program: &Program, mutation: Option<Mutation>) -> String {
    let show = |class: &Vec<Value>| {
        class.iter().map(|&one| program.symbols.show(one)).collect::<Vec<_>>().join(",")
    };
    classes(program, mutation).iter().map(show).collect::<Vec<_>>().join(" ")
}

/// Returns whether an exchange commutes with the facts, steps, history and observers of a run. Its
/// nodes take turns, and each step receives one message, which `seed` selects.
fn commutes(program: &Program, pair: (Value, Value), seed: usize) -> bool {
    let image = |symbol| exchange(pair, symbol);
    let node = |node| program.node_of(image(program.node_value(node)));
    let fact = |fact: &Fact| Fact {
        values: fact.values.iter().map(|&v| renamed(v, &image)).collect(),
        ..*fact
    };
    let facts = |facts: &BTreeSet<Fact>| facts.iter().map(fact).collect::<BTreeSet<Fact>>();
    let given = |node, step| {
        let at = program
            .facts
            .iter()
            .filter(|f| f.node == node && [When::Always, When::Step(step)].contains(&f.when));
        at.map(|given| given.fact.clone()).collect::<BTreeSet<Fact>>()
    };
    let Some(nodes) = program.node_ids().map(node).collect::<Option<Vec<NodeId>>>() else {
        return false;
    };
    let message = |sent: &LocatedFact| LocatedFact {
        node: nodes[sent.node.0 as usize],
        fact: fact(&sent.fact),
    };
    let mut naive = Naive::new(program, 10_000);
    let mut latest = vec![StepResult::default(); nodes.len()];
    let mut flying = Vec::<LocatedFact>::new();
    let mut history = BTreeSet::new();
    for (step, at) in (1..12).flat_map(|step| program.node_ids().map(move |at| (step, at))) {
        let index = at.0 as usize;
        let other = nodes[at.0 as usize];
        let mut input = given(at, step);
        let same_facts = facts(&input) == given(other, step);
        input.extend(latest[index].next.iter().cloned());
        let waiting: Vec<usize> =
            (0..flying.len()).filter(|&number| flying[number].node == at).collect();
        input.extend(
            waiting.get(seed % waiting.len().max(1)).map(|&number| flying.remove(number).fact),
        );
        let own = naive.step(at, &input).expect("a step");
        let sent = own.sent.iter().map(message).collect();
        let expected = StepResult { derived: facts(&own.derived), next: facts(&own.next), sent };
        if !same_facts || naive.step(other, &facts(&input)) != Ok(expected) {
            return false;
        }
        flying.extend(own.sent.iter().cloned());
        latest[index] = own;
        let mut observe = |steps: Vec<BTreeSet<Fact>>, history: &BTreeSet<Fact>, at| {
            let latest = steps.iter().map(Some).collect();
            let snapshot = Snapshot { latest, crashed: vec![false; steps.len()], history };
            let seen = snapshot.facts(&mut naive, false).expect("observers").expect("a snapshot");
            (seen, snapshot.history_after(&mut naive, at).expect("history"))
        };
        let own = observe(latest.iter().map(|step| step.derived.clone()).collect(), &history, at);
        let steps = nodes.iter().map(|from| facts(&latest[from.0 as usize].derived)).collect();
        if observe(steps, &facts(&history), other) != (facts(&own.0), facts(&own.1)) {
            return false;
        }
        history = own.1;
    }
    true
}

fn is_sound(program: &Program, mutation: Option<Mutation>) -> bool {
    let is_symmetry =
        |pair: &[Value]| (0..3).all(|seed| commutes(program, (pair[0], pair[1]), seed));
    classes(program, mutation).iter().all(|class| class.windows(2).all(is_symmetry))
}

#[test]
fn equality_counting_and_unions_keep_symmetry() {
    for rules in [
        "many(X, count<N>) :- got(N, X); most(max<K>) :- many(_, K);",
        "lattice all(S: set); all({(N, X)}) :- got(N, X); big() :- all(S), size(S) >= 2;",
        "lattice by(M: map<max>); by({N: 1}) :- got(N, _); one(N) :- by(M), got(N, _), at(M, N) >= 1;",
        "lattice both = (A: set, B: max); lattice r(V: both); r(({N}, 1)) :- got(N, _);",
        "p({X: (1, N)}) :- got(N, X); q(max<T>) :- p(M), item(K), (T, N) == at(M, K), N != K;",
        "p((N, (2, X))) :- got(N, X); q(N) :- p((N, (T, _))), T > 1;",
        "table t(k -> v); t(N, X)@next :- got(N, X); may 1 ask(X) :- got(_, X);",
        "never two; two() :- got(#A, N, X), got(#B, M, Y), N < M, X != Y;",
        "history h; never bad; h(N, X) :- got(N, X); bad(N) :- h(N, X), notin me(#N, X);",
        "timer t; t(#H, N)@async :- got(#H, N, _); delete t(N)@next :- t(N);",
        "low(min<H>) :- got(#H, _, _);",
        "include \"watershed/linearizable\"; begins_write(N, X) :- got(N, X); ends_write(N, X) :- got(N, X);
            begins_read(N, X) :- got(N, X); ends_read(N, N, X) :- got(N, X);",
    ] {
        let program = program(&format!("{BASE} {rules}"));
        assert_eq!(shown(&program, None), "u,v worker1,worker2", "{rules}");
        assert!(is_sound(&program, None), "{rules}");
    }
}

#[test]
fn each_difference_in_rules_or_facts_is_needed() {
    use Difference::*;
    let values = "u,v";
    let workers = "worker1,worker2";
    for (rules, difference, left) in [
        ("likes(#hub, u);", Facts, workers),
        ("wake(#worker1)@1; wake(#worker2)@2;", Facts, values),
        ("likes(#worker1, u); likes(#worker2, v);", Facts, ""),
        ("likes(#hub, (u, v)); likes(#hub, {worker1, worker2});", Facts, workers),
        ("p() :- got(_, u);", Named, workers),
        ("p(N) :- got(N, X), notin got(worker2, X);", Named, values),
        ("p(#worker1) :- me(#worker1, _);", Named, values),
        ("p((1, {u})) :- me(_);", Named, workers),
        ("function f(X) = u; function g(X) = f(X); p(g(1)) :- me(_);", Named, workers),
        ("lattice t = u < v; lattice p(V: t); p(X) :- item(X);", Named, workers),
        (
            "never p; p() :- me(#worker1, _), got(#hub, _, _), notin got(#hub, worker1, _);",
            Named,
            values,
        ),
        ("p(N) :- got(N, _), got(M, _), N < M;", Compared, values),
        ("p() :- got(N, X), got(M, Y), N < M, X < Y;", Compared, ""),
        ("p(X) :- got(N, X), worker(M), N < M;", Compared, values),
        ("p(#N) :- me(#N, _), node(M), M > N;", Compared, values),
        (
            "p({(X, 1)}) :- item(X); q(A, B) :- p(S), p(T), (A, _) in S, (B, _) in T, A >= B;",
            Compared,
            workers,
        ),
        ("history h; never p; h(N) :- me(#N, _); p(A) :- h(A), h(B), A < B;", Compared, values),
        ("p((1, X)) :- item(X); q(max<P>) :- p(P);", Selected, workers),
        (
            "p((1, (1, (1, (1, (1, X)))))) :- item(X); q(min<X>) :- p((_, (_, (_, (_, (_, X))))));",
            Selected,
            workers,
        ),
        ("p({1: X}) :- item(X); q(min<X>) :- p(M), X == at(M, 1);", Selected, workers),
        ("p(min(X, Y)) :- item(X), item(Y), X != Y;", Applied, workers),
        ("function f(X, Y) = max(X, Y); p(f(X, Y)) :- item(X), item(Y), X != Y;", Applied, workers),
        ("lattice p(V: max); p(X) :- item(X);", Merged, workers),
        ("lattice p(V: map<min>); p({N: X}) :- got(N, X);", Merged, workers),
        (
            "lattice t = (A: set, B: max); lattice p(V: t); p(({X}, N)) :- got(N, X);",
            Merged,
            values,
        ),
    ] {
        let program = program(&format!("{BASE} {rules}"));
        assert_eq!(shown(&program, None), left, "{rules}");
        assert!(is_sound(&program, None), "{rules}");
        assert!(!is_sound(&program, Some(Mutation::Overlooked(difference))), "{rules}");
    }
}

#[test]
fn nodes_must_have_the_same_restrictions_and_faults() {
    let with = |change: fn(&mut Program)| {
        let mut program = program(BASE);
        change(&mut program);
        program
    };
    for (program, difference) in [
        (with(|program| program.delivery.serial = vec![false, true, false]), Difference::Serial),
        (with(|program| program.faults.nodes = Some(vec![NodeId(2)])), Difference::Faulty),
    ] {
        assert_eq!(shown(&program, None), "u,v");
        assert_eq!(shown(&program, Some(Mutation::Overlooked(difference))), "u,v worker1,worker2");
    }
}

#[test]
fn a_node_is_not_exchanged_with_another_value() {
    let program = program("nodes a, b; peer(#a, b); peer(#a, c); ping(#P)@async :- peer(P);");
    assert_eq!(shown(&program, None), "");
    assert!(!is_sound(&program, Some(Mutation::Overlooked(Difference::Network))));
}

#[test]
fn an_obstacle_is_the_place_that_distinguishes_nodes() {
    let text = format!("{BASE} p(N) :- got(N, _), got(M, _), N < M;");
    let found = obstacles(&program(&text));
    let [Obstacle { nodes, difference: Difference::Compared, span }] = &found[..] else {
        panic!("{found:?}")
    };
    assert_eq!((nodes.len(), &text[span.start as usize..span.end as usize]), (2, "N < M"));
    assert_eq!(obstacles(&program(BASE)), []);
}

#[test]
fn protocols_have_the_expected_classes() {
    for (name, expected) in [
        ("raft", "s1,s2,s3"),
        ("paxos", "a1,a2,a3 v1,v2"),
        ("register-two-pairs", "r1,r2,r3"),
        ("register-three", "a,b r1,r2,r3"),
        ("log-takeover", "s1,s2,s3"),
        ("multi-paxos", ""),
        ("termination", ""),
    ] {
        let path = format!("{}/../../benchmarks/protocols/{name}.ded", env!("CARGO_MANIFEST_DIR"));
        let file = dedalus::files::File::open(path.as_ref()).expect("a protocol");
        let program = program(&std::io::read_to_string(file).expect("text"));
        assert_eq!(shown(&program, None), expected, "{name}");
        assert!(is_sound(&program, None), "{name}");
    }
}
