//! Checks the outputs that `classify` calls confluent by a search without theorems, on random
//! programs with inputs and timers.

use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use support::campaign::Tally;
use support::generators::event_logs::Generator;
use support::generators::mixed::{self, Feature};
use support::load::allowing_slips;
use support::seeds;
use watershed::{Checker, Verdict};

/// Makes all relations of a program outputs, and then searches those that are called confluent.
fn compare(text: &str, tally: &mut Tally) {
    tally.programs += 1;
    let lines = Vec::from_iter(text.lines().filter(|line| !line.starts_with("output ")));
    let rules = lines.join("\n");
    let Ok(classification) = Checker::from_text(allowing_slips(&rules)).classify() else { return };
    let outputs = classification.details.confluent_outputs;
    if outputs.is_empty() {
        return;
    }

    let text = format!("{rules}\noutput {};", outputs.join(", "));
    let checker =
        Checker::from_text(allowing_slips(&text)).theorems(false).keep_going(true).threads(1);
    let Ok(answer) = checker.max_states(2_000).max_transitions(8_000).check() else { return };
    assert!(answer.witness.is_none(), "{text}\n{answer}");
    tally.count_if(answer.verdict != Verdict::Inconclusive, "decided");
    tally.count_by(outputs.len() as u64, "outputs");
}

#[test]
fn outputs_that_are_confluent_by_form_never_diverge() {
    let mut tally = Tally::default();
    for seed in seeds::range(seeds::count(seeds::size(30, 500))) {
        let mut generator = Generator { random: ChaCha8Rng::seed_from_u64(seed) };
        compare(&generator.program_with_environment(), &mut tally);
        for focus in [Feature::May, Feature::Must, Feature::Timers] {
            compare(&mixed::program(seed, Some(focus)).text(), &mut tally);
        }
    }
    println!("{tally}");
    tally.share("decided").at_least(1, 4);
}

#[test]
fn only_what_happens_in_all_compared_runs_is_confluent() {
    let common = "nodes a; output seen; keep seen, stop; seen() :- happens();
                  start(#a)@1; stop(#a)@async :- start();";
    for (rules, is_confluent) in [
        ("may 1 happens();", true),
        ("may 1 put(); happens() :- put(), notin stop();", false),
        ("must happens() :- notin stop();", false),
        ("timer happens; happens()@async :- start();", true),
        ("timer happens; happens()@async :- start(); delete happens()@next :- stop();", false),
    ] {
        let checker = Checker::from_text(format!("{common} {rules}")).theorems(false);
        let outputs = checker.classify().expect("a valid program").details.confluent_outputs;
        assert_eq!(outputs == ["seen"], is_confluent, "{rules}");
        let verdict = checker.check().expect("a valid program").verdict;
        assert_eq!(verdict == Verdict::Confluent, is_confluent, "{rules}");
    }
}
