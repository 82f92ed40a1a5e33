//! Plants mistakes in the translation of rules that no run of a small instance fires, and checks
//! that the audit finds them.

use super::{Audit, ProofOrigin, audit_proof, examine, network};
use crate::context::{Context, ProofTask};
use crate::rations::ProofLimits;
use crate::theory::RUNS;
use crate::translate::{NormalClause, PredicateStructure};
use classifier::analyze;
use dedalus::program::Program;
use semantics::budget::Budget;

/// All rules depend on `heavy`, which needs a weight from 51 to 89. But random instances only have
/// weights that the program mentions, or 1, 2 or 102.
const PROGRAM: &str = "
    nodes a, b; never split; history crowned; timer retry; durable vote;
    weight(#a, 10); peer(#a, b); ban(#b, a, 3)@1;
    assume never weight(#N, W), weight(#N, V), W > V + 700;
    heavy(W) :- weight(W), 2 * W > 101, W < 90;
    claim(#P, N, W - 1)@async :- heavy(#N, W), peer(#N, P); // allow: E0313 (in a mistranslation)
    vote(N, W)@next :- claim(N, W), notin ban(N, _);
    keep vote;
    best(max<W>) :- vote(_, W);
    total(sum<W; N>) :- vote(N, W); // allow: E0211 (in a mistranslation)
    retry(W)@async :- best(W);
    delete retry(W)@next :- total(W), W != 7;
    may 2 resign(W) :- best(W), notin total(W);
    crowned(N, W) :- retry(#N, W), notin resign(#N, W);
    split() :- crowned(N, W), vote(#M, N, V), M != N, V >= W;";

fn read(text: &str) -> Program {
    let mut program = model::program(text).expect("a valid program");
    program.faults.restarts = 1;
    program
}

/// Audits the translation of `translated` as if it were that of `program`, after `spoil` has
/// changed its clauses.
fn audit(
    program: &Program,
    translated: &Program,
    spoil: impl FnOnce(&mut Vec<NormalClause>),
) -> Result<Audit, String> {
    let analysis = analyze(program);
    let budget = Budget::default();
    let task =
        ProofTask { program, analysis: &analysis, properties: &[], outcome: false, theory: RUNS };

    let mut context =
        Context::new(ProofTask { program: translated, ..task }, ProofLimits::FIRST, &budget);
    spoil(&mut context.rules.clauses);
    context.structure = PredicateStructure::new(&context.rules);
    examine(task, Some(&context), &budget)
}

#[test]
fn a_right_translation_passes_with_every_rule_examined() {
    let program = read(PROGRAM);
    assert_eq!(audit(&program, &program, |_| ()), Ok(Audit { instances: 20, ..Audit::default() }));
}

#[test]
fn a_history_with_a_lattice_column_is_compared_by_its_joins() {
    let program = read(
        "nodes a, b; never bad; history seen; lattice seen(Who: set); bid(#a, 1)@1; bid(#b, 2)@1;
        seen({X}) :- bid(#_, X), X != 7; bad() :- seen(S), 7 in S;",
    );
    assert_eq!(audit(&program, &program, |_| ()).err(), None);
}

#[test]
fn a_mistake_in_a_rule_that_no_run_fires_is_found() {
    let mistakes = [
        ("W > V + 700", "W >= V + 700"),
        ("2 * W > 101", "2 * W > 103"),
        ("W - 1", "W + 1"),
        ("claim(#P, N,", "claim(#N, P,"),
        ("notin ban(N, _)", "notin ban(_, _)"),
        ("durable vote;", ""),
        ("keep vote;", ""),
        ("max<W>", "min<W>"),
        ("sum<W; N>", "sum<W>"),
        (", W != 7", ""),
        ("notin total(W)", "notin total(_)"),
        (", notin resign(#N, W)", ""),
        ("V >= W", "V > W"),
    ];
    let program = read(PROGRAM);
    for (right, wrong) in mistakes {
        let mistranslated = read(&PROGRAM.replace(right, wrong));
        let contradiction = audit(&program, &mistranslated, |_| ()).expect_err(right);
        assert!(contradiction.contains("in the state"), "{right}: {contradiction}");
    }
}

#[test]
fn a_fact_that_misses_the_first_state_is_found() {
    let program = read(
        "nodes a; never late; token(#a)@1; late(#a)@500; \
         token()@next :- token(), notin late(); late() :- token(), late(); // allow: E0408",
    );
    for step in [1, 500] {
        let spoil =
            |clauses: &mut Vec<NormalClause>| clauses.retain(|clause| clause.step != Some(step));
        assert!(audit(&program, &program, spoil).is_err(), "{step}");
    }
}

#[test]
fn an_offer_that_its_own_input_disables_is_found() {
    let program = read(
        "nodes a; never go; weight(#a, 10); \
         may go() :- weight(W), 2 * W > 101, W < 90, notin go();",
    );
    // The clause of the offer must leave out `notin go()`, so put it back in.
    let spoil = |clauses: &mut Vec<NormalClause>| {
        let guard = clauses.last().expect("the whole body of the `may` rule").clone();
        let offer = clauses.iter_mut().find(|clause| clause.is_async()).expect("the offer");
        offer.head.arguments = guard.head.arguments;
        offer.location = guard.location;
        offer.body = guard.body;
    };
    assert!(
        audit(&program, &program, spoil).is_err_and(|why| why.contains("no input can disable"))
    );
}

#[test]
fn a_run_with_the_numbers_of_the_solver_refutes_a_false_conclusion() {
    let program = read(
        "nodes a; never late; weight(#a, 10); heavy(W) :- weight(W);
        ping()@next :- heavy(W), 2 * W > 101, W < 90; late()@next :- ping();",
    );
    let analysis = analyze(&program);
    let task = ProofTask {
        program: &program,
        analysis: &analysis,
        properties: &[0],
        outcome: false,
        theory: RUNS,
    };

    let contradiction = audit_proof(task, ProofOrigin::Prover, &Budget::default())
        .expect_err("a weight of 51 violates it");
    assert!(contradiction.contains("it concluded `never late`"), "{contradiction}");
}

#[test]
fn random_traffic_shows_a_wrong_declaration() {
    let text = "nodes a, b; never late; weight(#a, 10); timer late; durable late; \
        fifo one; fifo two; serial a;
        may 2 go() :- weight(W), 2 * W > 101, W < 90;
        one(#b)@async :- go(); two(#b)@async :- go(); late()@async :- one(), two();";
    let traffic = |text: &str| network::with_random_traffic(&read(text)).expect("messages");
    let compare = |translated: &str| {
        network::compare(&traffic(text), &traffic(translated), &Budget::default())
    };

    assert_eq!(compare(text), None);
    let mistakes = [
        ("durable late;", ""),
        ("fifo one; fifo two;", "fifo;"),
        ("serial a;", "serial;"),
        ("may 2", "may 1"),
    ];
    for (right, wrong) in mistakes {
        assert!(compare(&text.replace(right, wrong)).is_some(), "{right}");
    }
}

#[test]
fn a_rule_without_a_state_that_fires_it_is_named() {
    let program = read("nodes a; never full; items(#a, {1}); full() :- items(S), size(S) > 40;");
    let audit = audit(&program, &program, |_| ()).expect("no contradiction");
    assert_eq!(audit.unexamined, [program.rules[0].span].into());
}

#[test]
fn a_false_law_of_catch_up_is_found() {
    let mut program = read(
        "nodes a, b; fifo; output total; keep item, end; stock(#a, 1); stock(#a, 2);
        once item(#b, X)@async :- stock(X); once end(#b)@async :- stock(_);
        total(count<X>) :- item(X), end();",
    );
    program.faults.restarts = 0;
    let analysis = analyze(&program);
    let budget = Budget::default();
    let task = ProofTask {
        program: &program,
        analysis: &analysis,
        properties: &[],
        outcome: true,
        theory: RUNS,
    };

    let audit = |skipped_obligation| {
        let limits = ProofLimits { skipped_obligation, ..ProofLimits::FIRST };
        examine(task, Some(&Context::new(task, limits, &budget)), &budget).err()
    };
    assert_eq!(audit(None), None);
    for mistake in ["earlier steps", "further members"] {
        assert!(
            audit(Some(mistake)).is_some_and(|error| error.contains("earlier ones")),
            "{mistake}"
        );
    }
}
