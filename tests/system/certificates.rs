//! Checks that `--recheck` refuses forged certificates, and states the same theorem as `prove`.
//! `make survey` rechecks the certificates of all proofs that we claim.
use rayon::prelude::*;
use serde_json::Value;
use std::path::Path;
use std::sync::OnceLock;
use support::command::{binary, directory, file, file_argument, path_argument, strings};
use support::generators::proof_samples::folder;
use support::repository::read_text;
use support::seeds;

/// Returns the answer of `prove --recheck`. It finds cvc5 in the Python of `.venv`.
fn recheck(arguments: &str, certificate: &str) -> Value {
    let scratch = directory();
    let path = format!(
        "{}/.venv/bin:{}",
        env!("CARGO_MANIFEST_DIR"),
        std::env::var("PATH").unwrap_or_default()
    );
    let mut command = binary();
    command.current_dir(folder()).env("PATH", path).args([
        "prove",
        "--format",
        "json",
        "--recheck",
    ]);
    command.arg(file(scratch.path(), "proof.smt2", certificate));
    command.args(arguments.split(' ').filter(|&argument| argument != "--no-guess"));
    let output = command.output().expect("a process");
    let answer: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    assert_eq!(
        output.status.code(),
        Some(i32::from(answer["verdict"] != "accepted")),
        "{arguments}: {answer}"
    );
    answer
}

/// Returns the certificate of `prove`. Several tests forge that of two-phase commit, so it is
/// computed only once.
fn certificate(arguments: &str) -> String {
    static COMMIT: OnceLock<String> = OnceLock::new();
    let prove = || answer(arguments, &directory().path().join("proof.smt2")).1;
    if arguments == "two-phase-commit.ded" { COMMIT.get_or_init(prove).clone() } else { prove() }
}

#[track_caller]
fn assert_refused(arguments: &str, certificate: &str, reason: &str) {
    let answer = recheck(arguments, certificate);
    assert!(
        answer["reason"].as_str().is_some_and(|found| found.contains(reason)),
        "expected `{reason}`: {answer}"
    );
}

/// Returns the answer of `prove` without its times, and its certificate.
fn answer(arguments: &str, certificate: &Path) -> (Value, String) {
    let mut command = binary();
    command
        .current_dir(folder())
        .args(["prove", "--format", "json", "--certificate"])
        .arg(certificate);
    let output = command.args(arguments.split(' ')).output().expect("a process");
    let mut answer: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    answer["statistics"].take();
    (answer, read_text(certificate))
}

#[test]
#[ignore = "slow"]
fn answers_and_certificates_are_the_same_each_time() {
    let run = |threads: usize| {
        answer(
            &format!("shard-hand-over.ded --threads {threads}"),
            &directory().path().join("proof.smt2"),
        )
    };
    let all: Vec<_> = seeds::sample(1..4, 2).into_par_iter().map(run).collect();
    assert!(all.iter().all(|one| *one == all[0]) && all[0].1.contains("(check-sat)"));
}

const OUTBOX: &str = "services/server-stamps-writes-outbox.ded";

#[test]
#[ignore = "slow"]
fn saved_lemmas_repeat_a_proof_without_guesses() {
    let scratch = directory();
    let lemmas = path_argument(scratch.path(), "lemmas.ded");
    let verdict = |options: String| {
        answer(&format!("{OUTBOX} {options}"), &scratch.path().join("proof.smt2")).0["verdict"]
            .take()
    };
    assert_eq!(verdict("--no-guess".to_string()), "inconclusive");
    assert_eq!(verdict(format!("--save-lemmas {lemmas}")), "holds");
    assert_eq!(verdict(format!("{lemmas} --no-guess")), "holds");
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_proof_by_quiescence_needs_its_measures() {
    let arguments = format!("{OUTBOX} services/lemmas/outbox.ded");
    let certificate = certificate(&arguments);
    let accepted = recheck(&arguments, &certificate);
    assert_eq!(accepted["verdict"], "accepted");
    assert_eq!(accepted["basis"], "proof:induction,quiescence");

    let (before, rest) = certificate.split_once("\"measures\":[").expect("measures");
    let (_, after) = rest.split_once(']').expect("a list");
    for measures in ["", "100000"] {
        let forged = format!("{before}\"measures\":[{measures}]{after}");
        assert_eq!(recheck(&arguments, &forged)["verdict"], "refused");
    }
}

/// Returns a certificate without one of its claims.
fn without_claim(certificate: &str, claim: usize) -> String {
    let parts =
        certificate.split("\n; ==== ").filter(|part| !part.starts_with(&format!("Claim {claim}:")));
    parts.collect::<Vec<_>>().join("\n; ==== ")
}

/// Returns the numbers of the claims that have queries.
fn claims(certificate: &str) -> Vec<usize> {
    let with_query =
        certificate.split("; ==== Claim ").skip(1).filter(|part| part.contains("(check-sat)"));
    with_query.filter_map(|part| part.split(':').next()?.parse().ok()).collect()
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_certificate_needs_each_claim_and_each_query() {
    for program in ["two-phase-commit.ded", "token-passing.ded"] {
        let text = certificate(program);
        for claim in claims(&text) {
            assert_eq!(
                recheck(program, &without_claim(&text, claim))["verdict"],
                "refused",
                "{program}: {claim}"
            );
        }
        let start = text.find("(set-logic").expect("a query");
        let end = text.find("(reset)").expect("a query") + "(reset)".len();
        assert_refused(program, &[&text[..start], &text[end..]].concat(), "queries instead of");
        let weaker: Vec<&str> =
            text.lines().filter(|line| !line.starts_with("(assert counterexample")).collect();
        assert_refused(program, &weaker.join("\n"), "finds a model");
        assert_refused(program, "", "lists no rules");
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_query_asserts_only_instances_of_the_axioms() {
    let program = "two-phase-commit.ded";
    let text = certificate(program);
    let forgeries = [
        ("(assert false)", "other than an instance"),
        ("(assert (not counterexample))", "other than an instance"),
        ("(assert counterexample) (assert false)", "other than an instance"),
        ("(assert (counterexample (! false :named $0)))", "other than an instance"),
        ("(define-fun steps-go-on () Bool false)", "does not define `steps-go-on`"),
        ("(define-fun $0 () Bool false) (assert $0)", "does not define `$0`"),
        ("(define-fun $0 ((x Int)) Int x)", "does not define `$0`"),
        ("(declare-fun late () Bool)", "does not define `late`"),
        ("(define-fun $0 () Bool (unknown 1))\n(assert (counterexample $0))", "cannot read"),
    ];
    for (line, reason) in forgeries {
        assert_refused(
            program,
            &text.replacen("(check-sat)", &format!("{line}\n(check-sat)"), 1),
            reason,
        );
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_claim_depends_on_itself() {
    let scratch = directory();
    let text = "nodes a; never bad; go(#a); bad() :- go(), notin go();";
    let program = file_argument(scratch.path(), "p.ded", text);
    // This query is unsatisfiable, and has only axioms that the program gives: the goal, and a
    // counterexample to it.
    let circular = "(set-logic QF_UFLIA)
(declare-sort Node 0)
(declare-fun counterexample?X_0.1 () Node)
(declare-fun r.bad (Node) Bool)
(define-fun counterexample () Bool (r.bad counterexample?X_0.1))
(define-fun claim.0 ((X_0 Node)) Bool (not (r.bad X_0)))
(assert counterexample)
(assert (claim.0 counterexample?X_0.1))
(check-sat)
(reset)";
    let real = certificate(&program);
    assert_refused(
        &program,
        &format!("{}{circular}", &real[..real.find("(set-logic").expect("a query")]),
        "depends on itself",
    );
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_argument_without_a_query_is_computed_again() {
    let program = "two-phase-commit.ded";
    let text = certificate(program);
    assert!(recheck(program, &text)["unchecked"].as_array().is_some_and(|steps| !steps.is_empty()));
    let claimed = "; ==== Claim 0: forged\n;; {\"claim\":{\"number\":0,\"states\":\"property\",\"by\":{\"argument\":[]}}}\n";
    let forged = without_claim(&text, 0).replacen("; ==== ", &format!("{claimed}; ==== "), 1);
    assert_refused(program, &forged, "does not follow without a query");
    // A theorem proves this program, and not the one with a race.
    let scratch = directory();
    let rules = "nodes a; go(#a); output got; keep m, got; m(#a)@async :- go(); got() :- m()";
    let right = file_argument(scratch.path(), "right.ded", &format!("{rules};"));
    let racing = format!("{rules}, notin late(); late(#a)@async :- go(); keep late;");
    let wrong = file_argument(scratch.path(), "wrong.ded", &racing);
    assert_eq!(
        recheck(&right, &certificate(&right))["unchecked"][0],
        "confluence: theorem:dedalus+"
    );
    assert_refused(&wrong, &certificate(&wrong), "has no claim");
    assert_refused(
        &wrong,
        &certificate(&wrong).replace("NOT proved", "no query"),
        "does not follow without a query",
    );
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_certificate_belongs_to_one_program() {
    let mutant = "two-phase-commit-mutant-hasty.ded";
    let text = certificate("two-phase-commit.ded");
    assert_refused(mutant, &text, "the program has no rule");
    // The list of rules is only a convenience: with that of the mutant, the axioms still differ.
    let of_mutant = certificate(mutant);
    let rules = of_mutant.lines().filter(|line| line.starts_with("; rule: "));
    let forged: Vec<&str> =
        rules.chain(text.lines().filter(|line| !line.starts_with("; rule: "))).collect();
    assert_eq!(recheck(mutant, &forged.join("\n"))["verdict"], "refused");
    assert_refused(
        "chain.ded --restarts 1",
        &certificate("chain.ded"),
        "the program has no such claim",
    );
    assert_refused(
        "replicas/presence.ded --network any",
        &certificate("replicas/presence.ded"),
        "cannot have this proof",
    );
    let register = "replicas/latched-register.ded";
    assert_refused(
        &format!("{register} --delivery any"),
        &certificate(register),
        "does not define",
    );
}

/// Returns the rows `basis`, `inputs` and `assumes` of an answer.
fn theorem_rows(text: &str) -> Vec<&str> {
    let is_part = |line: &&str| {
        ["  basis ", "  inputs ", "  assumes ", "   "].iter().any(|start| line.starts_with(start))
    };
    text.lines().skip_while(|line| !line.starts_with("  basis ")).take_while(is_part).collect()
}

const CART: &str = "../../examples/cart.ded";

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn recheck_finds_the_theorem_that_prove_has_stated() {
    // The cart is serial, but its proof does not need that.
    let cases: [(&str, &str, &[&str]); _] = [
        (CART, "proof:catch-up", &[]),
        ("replicas/presence.ded", "proof:induction,commuting-updates", &["serial", "fifo"]),
    ];
    for (program, basis, orders) in cases {
        let (proved, certificate) = answer(program, &directory().path().join("proof.smt2"));
        let mut assumptions = strings(&proved["assumptions"]);
        assumptions.retain(|assumption| ["serial", "fifo"].contains(assumption));
        assert_eq!(assumptions, orders, "{program}");
        assert_eq!(proved["basis"], basis);

        // The comments of a certificate are not trusted.
        let rechecked = recheck(program, &certificate.replace("; assumes ", "; without "));
        for field in ["basis", "edb", "assumptions"] {
            assert_eq!(rechecked[field], proved[field], "{program}: {field}");
        }
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn all_formats_list_the_same_hypotheses() {
    let scratch = directory();
    let path = scratch.path().join("proof.smt2");
    let (proved, certificate) = answer(CART, &path);
    let assumptions = strings(&proved["assumptions"]);
    let print = |option: &str, format: &str| {
        let mut command = binary();
        command.current_dir(folder()).args(["prove", CART, "--format", format, option]);
        String::from_utf8(command.arg(&path).output().expect("a process").stdout).expect("text")
    };

    // The text has one row each for the basis and the inputs, and the page an item for the inputs.
    let text = print("--certificate", "text");
    assert_eq!(theorem_rows(&text).len(), assumptions.len() + 2, "{text}");
    assert_eq!(theorem_rows(&print("--recheck", "text")), theorem_rows(&text));
    let page = print("--certificate", "html");
    let (_, rest) = page.split_once("What the proof assumes</h2>").expect("a heading");
    let (list, _) = rest.split_once("</ul>").expect("a list");
    assert_eq!(list.matches("<li>").count(), assumptions.len() + 1, "{list}");

    for assumption in assumptions {
        for answer in [&text, list, &certificate] {
            assert!(answer.contains(assumption), "{assumption}: {answer}");
        }
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_basis_names_the_rules_of_a_proof() {
    for (program, basis) in [
        ("two-phase-commit.ded", "proof:run-axioms,catch-up"),
        ("token-passing.ded", "proof:induction"),
    ] {
        assert_eq!(recheck(program, &certificate(program))["basis"], basis, "{program}");
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_axiom_about_a_shared_relation_brings_its_assumption() {
    let scratch = directory();
    let text = "nodes a; never bad; assume shared p; p(#a); go(#a);
        q() :- p(); bad() :- go(), notin go();";
    let program = file_argument(scratch.path(), "p.ded", text);
    let real = certificate(&program);
    assert!(strings(&recheck(&program, &real)["assumptions"]).is_empty());

    // The goal does not depend on `p`, but this axiom has no location only because `p` is shared.
    let axiom = "(declare-fun r.p () Bool)
(declare-fun r.q () Bool)
(define-fun rule.q.0 () Bool (or (not r.p) r.q))
(assert rule.q.0)
(check-sat)";
    let extended = real.replacen("(check-sat)", axiom, 1);
    assert_eq!(strings(&recheck(&program, &extended)["assumptions"]), ["shared p"]);
}
