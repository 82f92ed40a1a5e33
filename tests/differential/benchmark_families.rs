//! Checks the generated programs. The smallest instances have the same numbers of states as
//! programs of the corpus. Larger ones have known numbers or known verdicts.

use classifier::analyze;
use dedalus::diagnostic::render::render;
use dedalus::program::Program;
use explorer::reduction::Reductions;
use families::{Family, Receiver, Votes};
use semantics::budget::Budget;
use support::load::{Resolved, Source};
use support::repository::{read_text, root};
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Plan, Problem, ProblemAnswer, decide};

fn resolved(text: &str) -> Program {
    let Resolved { sources, program, diagnostics } = Source::text(text).alone().resolve();
    assert!(diagnostics.is_empty(), "{}\n{text}", render(&sources, &diagnostics, false));
    program.expect("a program comes out unless there are diagnostics")
}

/// Returns the class, the verdict and the numbers of states and transitions, without theorems.
fn figures(text: &str, reductions: Reductions) -> (&'static str, &'static str, usize, usize) {
    let program = resolved(text);
    let analysis = analyze(&program);
    let instance = ExhaustiveOptions { reductions, ..ExhaustiveOptions::default() };
    let options = Plan::CHECK
        .without_theorems()
        .until(verify::plan::StopCondition::AllContested)
        .with_search_options(instance);
    let answer: ProblemAnswer =
        decide(&Problem::new(&program, &analysis), options, &Budget::default(), &mut |_| {})
            .expect("no rule of these programs errs");
    let found = answer.known.statistics;
    (analysis.classification.class.name(), answer.verdict.name(), found.states, found.transitions)
}

/// Like [`figures`], without reductions.
fn unreduced(text: &str) -> (&'static str, &'static str, usize, usize) {
    figures(text, Reductions::NONE)
}

fn commit(agents: usize, votes: Votes) -> Family {
    Family::TwoPhaseCommit { agents, votes, resend: false }
}

fn resending_commit(agents: usize) -> Family {
    Family::TwoPhaseCommit { agents, votes: Votes::Yes, resend: true }
}

#[test]
fn small_instances_are_those_of_the_corpus() {
    let cases = [
        (Family::OrderRecording { messages: 1 }, "order-recording/n1.ded"),
        (Family::OrderRecording { messages: 3 }, "order-recording/n3.ded"),
        (Family::OrderRecording { messages: 5 }, "order-recording/n5.ded"),
        (commit(2, Votes::Yes), "commit/2pc-all-yes.ded"),
        (commit(3, Votes::Yes), "commit/2pc-three-participants.ded"),
        (commit(2, Votes::OneNo), "commit/2pc-one-no.ded"),
        (resending_commit(1), "commit/2pc-resend.ded"),
        (Family::ThreePhaseCommit { agents: 2 }, "commit/3pc.ded"),
        (Family::Paxos { acceptors: 2, proposers: 2 }, "paxos/one-silent.ded"),
        (Family::RingElection { nodes: 3 }, "election/ring.ded"),
        (Family::Store { writers: 2, overwrite: false }, "kvs/last-writer-wins-unique.ded"),
        (Family::Store { writers: 2, overwrite: true }, "kvs/diverging.ded"),
        (Family::Cart { additions: 2, latched: false }, "cart/manifest.ded"),
        (Family::Cart { additions: 2, latched: true }, "cart/disorderly.ded"),
        (Family::TokenRing { nodes: 3 }, "election/token-ring.ded"),
    ];
    let corpus = root().join("tests/corpus");
    for (family, file) in cases {
        let text = read_text(corpus.join(file));
        assert_eq!(unreduced(&family.program()), unreduced(&text), "{family:?} and {file}");
    }
}

#[test]
fn independent_and_monotone_messages_have_as_many_states_as_sets_of_them() {
    for n in 1..=5_u32 {
        let sets = 1 << n;
        let size = n as usize;
        // After the messages are sent, a state is the set of delivered messages. An idle step of
        // any node does not change the state. A node whose message is in flight can also receive
        // it.
        let transitions = (size + 1) + sets * (size + 1) + size * sets / 2;
        let scatter = Family::Scatter { nodes: size, receiver: Receiver::Keep };
        assert_eq!(unreduced(&scatter.program()), ("dedalus", "confluent", sets + 1, transitions));
        // Any subset of the messages in flight can be delivered. There are 3ⁿ pairs of a state and
        // such a subset.
        let transitions = 2 + sets + 3_usize.pow(n);
        let gather = Family::Gather { messages: size };
        assert_eq!(unreduced(&gather.program()), ("dedalus", "confluent", sets + 1, transitions));
    }
}

#[test]
fn verdicts_are_those_of_the_protocols() {
    let cases = [
        (Family::Scatter { nodes: 3, receiver: Receiver::Answer }, "confluent"),
        (Family::Scatter { nodes: 3, receiver: Receiver::Wait }, "diffluent"),
        (commit(1, Votes::OneNo), "confluent"),
        (commit(2, Votes::Either), "diffluent"),
        (commit(2, Votes::Timeout), "diffluent"),
        (Family::ThreePhaseCommit { agents: 1 }, "confluent"),
        (Family::Paxos { acceptors: 3, proposers: 1 }, "confluent"),
        (Family::Paxos { acceptors: 1, proposers: 2 }, "diffluent"),
        (Family::Cart { additions: 1, latched: false }, "confluent"),
        (Family::Cart { additions: 1, latched: true }, "diffluent"),
        (Family::RingElection { nodes: 1 }, "confluent"),
        (Family::RingElection { nodes: 4 }, "confluent"),
    ];
    for (family, verdict) in cases {
        for reductions in [Reductions::NONE, Reductions::ALL] {
            assert_eq!(
                figures(&family.program(), reductions).1,
                verdict,
                "{family:?} with {reductions:?}"
            );
        }
    }
}

#[test]
fn resends_are_confluent_at_any_size() {
    for n in 1..=3 {
        for family in [Family::Flooding { nodes: n, values: 2 }, resending_commit(n)] {
            for reductions in [Reductions::NONE, Reductions::ALL] {
                // Without reductions, larger instances have too many states.
                if n < 3 || reductions == Reductions::ALL {
                    let (class, verdict, ..) = figures(&family.program(), reductions);
                    assert_eq!(
                        (class, verdict),
                        ("dedalus+", "confluent"),
                        "{family:?} with {reductions:?}"
                    );
                }
            }
        }
    }
}

#[test]
fn large_instances_take_few_transitions() {
    let cases = [
        (Family::Scatter { nodes: 40, receiver: Receiver::Keep }, 160),
        (Family::Scatter { nodes: 40, receiver: Receiver::Answer }, 160),
        (Family::Gather { messages: 40 }, 160),
        (Family::Flooding { nodes: 10, values: 3 }, 9_999),
        (commit(9, Votes::Yes), 100),
        // The coordinator can abort with any subset of the other votes.
        (commit(9, Votes::OneNo), 1_600),
        (resending_commit(9), 100),
        (Family::RingElection { nodes: 20 }, 100),
        (Family::Store { writers: 8, overwrite: false }, 100),
    ];
    for (family, most) in cases {
        let (_, verdict, _, transitions) = figures(&family.program(), Reductions::ALL);
        assert_eq!(verdict, "confluent", "{family:?}");
        assert!(transitions <= most, "{family:?}: {transitions} transitions");
    }
}

#[test]
fn forty_scattered_messages_that_race_are_diffluent() {
    let family = Family::Scatter { nodes: 40, receiver: Receiver::Wait };
    let program = resolved(&family.program());
    // The search takes about 4,100 transitions.
    let budget = Budget { max_transitions: 5_000, ..Budget::default() };
    let answer =
        decide(&Problem::new(&program, &analyze(&program)), Plan::CHECK, &budget, &mut |_| {});
    assert_eq!(answer.expect("no rule errs").verdict.name(), "diffluent");
}

#[test]
fn a_layered_program_has_the_rules_asked_for() {
    let program = resolved(&Family::Layered { rules: 1200 }.program());
    assert_eq!(program.rules.len(), 1200);
    assert!(
        program.strata.iter().max() >= Some(&7),
        "negation is layered: {:?}",
        program.strata.iter().max()
    );
}
