//! Checks the generated systems of `benchmarks/generators/bin/coordination_cost.rs`. With seals or
//! with a fixed order, all runs have the same outcome. This coordination costs messages or rounds.

use families::coordination::{Coordination, ad_reporting, word_count};
use semantics::budget::Budget;
use support::cost::cost;
use support::load::Source;
use support::repository::root;
use verify::{Plan, Problem, Verdict, decide};

/// `paper-artifacts/blazes-2014` contains the generated programs. `WATERSHED_BLESS=1` updates them.
#[test]
fn the_artifact_contains_the_generated_programs() {
    let folder = root().join("paper-artifacts/blazes-2014/programs");
    for (system, generate) in [
        ("word-count", word_count as fn(usize, Coordination) -> String),
        ("ad-reporting", ad_reporting),
    ] {
        for workers in [5, 10, 20] {
            for coordination in Coordination::ALL {
                let file = folder.join(format!("{system}-{workers}-{}.ded", coordination.name()));
                let text = generate(workers, coordination);
                support::golden::assert_file(&file, &text);
            }
        }
    }
}

#[test]
fn coordination_changes_the_cost_and_not_the_outcome() {
    for (generate, word) in
        [(word_count as fn(usize, Coordination) -> String, true), (ad_reporting, false)]
    {
        let [none, sealed, ordered] = Coordination::ALL.map(|coordination| {
            println!("{}", coordination.name());
            cost(&generate(5, coordination))
        });
        assert!(
            !sealed.model.is_empty() && sealed.model == ordered.model,
            "{:?}\n{:?}",
            sealed.model,
            ordered.model
        );
        // In a run in rounds, all words of a worker arrive together, and all clicks arrive before
        // the question is read. So the outcome is the same without coordination.
        assert_eq!(none.model, sealed.model);
        assert!(none.messages <= sealed.messages, "seals do not save messages");
        assert!(
            none.messages < ordered.messages && sealed.rounds < ordered.rounds,
            "a fixed order has a cost"
        );
        assert_eq!(
            word,
            sealed.messages < ordered.messages,
            "in ad reporting, each ad server sends its numbers to each report server"
        );
        let [small, large] =
            [5, 10].map(|workers| cost(&generate(workers, Coordination::Ordered)).rounds);
        assert_eq!(
            word,
            small == large,
            "in ad reporting, one sequencer handles one message in each step"
        );
    }
}

#[test]
fn coordinated_word_count_is_confluent() {
    for (coordination, expected) in [
        (Coordination::None, Verdict::Diffluent),
        (Coordination::Sealed, Verdict::Confluent),
        (Coordination::Ordered, Verdict::Confluent),
    ] {
        let text = word_count(1, coordination);
        let (program, analysis) = Source::text(&text).analyzed();
        let answer = decide(
            &Problem::new(&program, &analysis),
            Plan::CHECK.without_proofs(),
            &Budget::default(),
            &mut |_| (),
        );
        assert_eq!(answer.expect("no rule errs").verdict, expected, "{}", coordination.name());
    }
}
