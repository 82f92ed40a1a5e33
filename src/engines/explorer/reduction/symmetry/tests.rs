//! Tests symmetry detection against the reference evaluator: exchanging two members of a class and
//! then taking a step must give the same result as taking the step and then exchanging them.

use super::*;
use dedalus::program::{Fact, LocatedFact, NodeId, When};
use itertools::Itertools;
use semantics::eval::naive::Naive;
use semantics::eval::{LocalStep, StepResult};
use semantics::snapshot::{Snapshot, VisibleNodes};
use std::collections::BTreeSet;
use support::load::Source;
use support::repository::root;

/// Two workers send their names and two values to a hub.
const BASE: &str = "nodes hub, worker[2]; item(u)@1; item(v)@1; me(#N, N) :- worker(#N, N);
    got(#hub, N, X)@async :- me(N), item(X); keep got;";

fn parse(text: &str) -> Program {
    Source::text(text).program()
}

/// Returns the classes in the form `u,v worker1,worker2`.
fn format_classes(program: &Program, mutation: Option<ReductionBug>) -> String {
    let format_class =
        |class: &Vec<Value>| class.iter().map(|&member| program.symbols.show(member)).join(",");
    classes(program, mutation).iter().map(format_class).join(" ")
}

/// The exchange of two symbols.
struct Swap {
    pair: (Value, Value),
    /// The image of each node.
    nodes: Vec<NodeId>,
}

impl Swap {
    /// Returns `None` if only one of the symbols is a node.
    fn new(program: &Program, pair: (Value, Value)) -> Option<Self> {
        let image = |node| program.node_of(exchange(pair, program.node_value(node)));
        let nodes = program.node_ids().map(image).collect::<Option<_>>()?;
        Some(Swap { pair, nodes })
    }

    fn fact(&self, fact: &Fact) -> Fact {
        let image = |symbol| exchange(self.pair, symbol);
        let values = fact.values.iter().map(|&value| renamed(value, &image)).collect();
        Fact { relation: fact.relation, values }
    }

    fn facts(&self, facts: &BTreeSet<Fact>) -> BTreeSet<Fact> {
        facts.iter().map(|fact| self.fact(fact)).collect()
    }

    fn step(&self, step: &StepResult) -> StepResult {
        let message = |sent: &LocatedFact| LocatedFact {
            node: self.nodes[sent.node],
            fact: self.fact(&sent.fact),
        };
        StepResult {
            derived: self.facts(&step.derived),
            next: self.facts(&step.next),
            sent: step.sent.iter().map(message).collect(),
        }
    }
}

/// What the observer rules and the history rules derive after a step.
struct Observation {
    facts: BTreeSet<Fact>,
    history: BTreeSet<Fact>,
}

/// Evaluates these rules after a step of `node`, given the latest step of each node.
fn observe(
    evaluator: &mut Naive<'_>,
    latest: &[StepResult],
    history: &BTreeSet<Fact>,
    node: NodeId,
) -> Observation {
    let snapshot = Snapshot {
        latest: latest.iter().map(|step| Some(&step.derived)).collect(),
        crashed: vec![false; latest.len()],
        history,
    };
    Observation {
        facts: snapshot
            .facts(evaluator, VisibleNodes::All)
            .expect("observers")
            .expect("a snapshot"),
        history: snapshot.history_after(evaluator, node).expect("history"),
    }
}

fn given_facts(program: &Program, node: NodeId, step: u64) -> BTreeSet<Fact> {
    let times = [When::Always, When::Step(step)];
    program
        .facts
        .iter()
        .filter(|given| given.node == node && times.contains(&given.when))
        .map(|given| given.fact.clone())
        .collect()
}

/// Removes one of the messages in flight to a node, which `seed` selects.
fn take_message(in_flight: &mut Vec<LocatedFact>, node: NodeId, seed: usize) -> Option<Fact> {
    let indices: Vec<usize> = in_flight.iter().positions(|message| message.node == node).collect();
    if indices.is_empty() {
        return None;
    }
    Some(in_flight.remove(indices[seed % indices.len()]).fact)
}

/// Returns whether an exchange commutes with the facts, steps, history and observers of a run. Its
/// nodes take turns, and each step receives at most one message, which `seed` selects.
fn commutes(program: &Program, pair: (Value, Value), seed: usize) -> bool {
    let Some(swap) = Swap::new(program, pair) else { return false };
    let mut evaluator = Naive::new(program, 10_000);
    let mut latest = vec![<StepResult>::default(); program.nodes.len()];
    let mut in_flight = Vec::new();
    let mut history = BTreeSet::new();

    for step in 1..12 {
        for node in program.node_ids() {
            // The given facts.
            let swapped_node = swap.nodes[node];
            let mut input = given_facts(program, node, step);
            if swap.facts(&input) != given_facts(program, swapped_node, step) {
                return false;
            }

            // The local step.
            input.extend(latest[node].next.iter().cloned());
            input.extend(take_message(&mut in_flight, node, seed));
            let result = evaluator.step(node, &input).expect("a step");
            if evaluator.step(swapped_node, &swap.facts(&input)) != Ok(swap.step(&result)) {
                return false;
            }
            in_flight.extend(result.sent.iter().cloned());
            latest[node] = result;

            // The observers and the history.
            let original = observe(&mut evaluator, &latest, &history, node);
            let swapped_latest: Vec<StepResult> =
                swap.nodes.iter().map(|&source| swap.step(&latest[source])).collect();
            let swapped =
                observe(&mut evaluator, &swapped_latest, &swap.facts(&history), swapped_node);
            if swapped.facts != swap.facts(&original.facts)
                || swapped.history != swap.facts(&original.history)
            {
                return false;
            }
            history = original.history;
        }
    }
    true
}

/// Whether exchanging any two neighbors in a detected class commutes with a few runs.
fn is_sound(program: &Program, mutation: Option<ReductionBug>) -> bool {
    let is_symmetry =
        |pair: &[Value]| (0..3).all(|seed| commutes(program, (pair[0], pair[1]), seed));
    classes(program, mutation).iter().all(|class| class.windows(2).all(is_symmetry))
}

#[test]
fn equality_counting_and_unions_keep_symmetry() {
    for rules in [
        "many(X, count<N>) :- got(N, X); most(max<K>) :- many(_, K);",
        "lattice all(S: set); all({(N, X)}) :- got(N, X); big() :- all(S), size(S) >= 2;",
        "lattice by(M: map<max>); by({N: 1}) :- got(N, _); \
         one(N) :- by(M), got(N, _), at(M, N) >= 1;",
        "lattice both = (A: set, B: max); lattice r(V: both); r(({N}, 1)) :- got(N, _);",
        "p({X: (1, N)}) :- got(N, X); q(max<T>) :- p(M), item(K), (T, N) == at(M, K), N != K;",
        "p((N, (2, X))) :- got(N, X); q(N) :- p((N, (T, _))), T > 1;",
        "table t(k -> v); t(N, X)@next :- got(N, X); may 1 ask(X) :- got(_, X);",
        "never two; two() :- got(#A, N, X), got(#B, M, Y), N < M, X != Y;",
        "history h; never bad; h(N, X) :- got(N, X); bad(N) :- h(N, X), notin me(#N, X);",
        "timer t; t(#H, N)@async :- got(#H, N, _); delete t(N)@next :- t(N);",
        "function f(S, X) = S :- X == 0; function f(S, X) = S | {X}; p(f({N}, X)) :- got(N, X);",
        "function f((T, N)) = N :- T > 0; function g(N) = f((1, N)); p(g(N)) :- got(N, _);",
        "low(min<H>) :- got(#H, _, _);",
        "include \"watershed/linearizable\"; \
            begins_write(N, X) :- got(N, X); ends_write(N, X) :- got(N, X);
            begins_read(N, X) :- got(N, X); ends_read(N, N, X) :- got(N, X);",
    ] {
        let program = parse(&format!("{BASE} {rules}"));
        assert_eq!(format_classes(&program, None), "u,v worker1,worker2", "{rules}");
        assert!(is_sound(&program, None), "{rules}");
    }
}

#[test]
fn each_difference_in_rules_or_facts_is_needed() {
    use SymbolDifference::*;
    let values = "u,v";
    let workers = "worker1,worker2";

    // Each row has further rules or facts, how they break a symmetry, and the classes that remain.
    for (rules, difference, remaining) in [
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
        ("function f(X) = {X}; p(f(X)) :- item(X); q(min<S>) :- p(S);", Selected, workers),
        (
            "function f(X, Y) = 1 :- X < Y; function f(_, _) = 0;
            p(X, f(X, Y)) :- item(X), item(Y);",
            Compared,
            workers,
        ),
        ("lattice p(V: max); p(X) :- item(X);", Merged, workers),
        ("lattice p(V: map<min>); p({N: X}) :- got(N, X);", Merged, workers),
        (
            "lattice t = (A: set, B: max); lattice p(V: t); p(({X}, N)) :- got(N, X);",
            Merged,
            values,
        ),
    ] {
        let program = parse(&format!("{BASE} {rules}"));
        assert_eq!(format_classes(&program, None), remaining, "{rules}");
        assert!(is_sound(&program, None), "{rules}");
        assert!(!is_sound(&program, Some(ReductionBug::Overlooked(difference))), "{rules}");
    }
}

#[test]
fn nodes_must_have_the_same_restrictions_and_faults() {
    let mut one_is_serial = parse(BASE);
    one_is_serial.delivery.serial = vec![false, true, false];
    let mut one_is_faulty = parse(BASE);
    one_is_faulty.faults.nodes = Some(vec![NodeId(2)]);

    for (program, difference) in
        [(one_is_serial, SymbolDifference::Serial), (one_is_faulty, SymbolDifference::Faulty)]
    {
        assert_eq!(format_classes(&program, None), "u,v");
        assert_eq!(
            format_classes(&program, Some(ReductionBug::Overlooked(difference))),
            "u,v worker1,worker2"
        );
    }
}

#[test]
fn a_node_is_not_exchanged_with_another_value() {
    let program = parse("nodes a, b; peer(#a, b); peer(#a, c); ping(#P)@async :- peer(P);");
    assert_eq!(format_classes(&program, None), "");
    assert!(!is_sound(&program, Some(ReductionBug::Overlooked(SymbolDifference::Network))));
}

#[test]
fn an_obstacle_is_the_place_that_distinguishes_nodes() {
    let text = format!("{BASE} p(N) :- got(N, _), got(M, _), N < M;");
    let reported = obstacles(&parse(&text));
    let [SymmetryObstacle { symbols: nodes, difference: SymbolDifference::Compared, span }] =
        &reported[..]
    else {
        panic!("{reported:?}")
    };
    assert_eq!(nodes.len(), 2);
    assert_eq!(&text[span.start as usize..span.end as usize], "N < M");
    assert_eq!(obstacles(&parse(BASE)), []);
}

#[test]
fn protocols_have_the_expected_classes() {
    for (name, expected) in [
        ("../../examples/raft", "server1,server2,server3"),
        ("paxos", "a1,a2,a3 v1,v2"),
        ("register-two-pairs", "r1,r2,r3"),
        ("register-three", "a,b r1,r2,r3"),
        ("log-takeover", "s1,s2,s3"),
        ("multi-paxos", ""),
        ("termination", ""),
    ] {
        let path = root().join(format!("benchmarks/search/{name}.ded"));
        let (program, _) = Source::file(path).read().program.expect("a valid protocol");
        assert_eq!(format_classes(&program, None), expected, "{name}");
        assert!(is_sound(&program, None), "{name}");
    }
}
