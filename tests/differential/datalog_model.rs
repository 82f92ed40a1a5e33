//! Searches every Dedalus⁺ program of the corpus. It must have a single ultimate model, which is
//! the Datalog model of Corollary 1 and Lemma 4.

use classifier::Class;
use semantics::budget::Budget;
use support::load::Source;
use support::repository::corpus_files;
use verify::datalog_model;
use verify::ultimate_models::{ExhaustiveOptions, explore_instance};

#[test]
fn the_explored_model_is_the_datalog_model() {
    let mut compared = 0;
    for file in corpus_files() {
        let Some(program) = Source::file(&file).resolve().program else {
            continue;
        };
        if classifier::analyze(&program).classification.class != Class::DedalusPlus {
            continue;
        }
        let budget = Budget { max_states: 200_000, ..Budget::default() };
        let findings =
            explore_instance(&program, &budget, ExhaustiveOptions::default(), &mut |_| {});
        assert_eq!(
            findings.stop_reason,
            None::<verify::knowledge::StopReason>,
            "{}",
            file.display()
        );
        assert_eq!(
            (findings.contested, findings.undecided),
            (vec![], vec![]),
            "{}",
            file.display()
        );
        let model = datalog_model::ultimate_model(&program, &budget)
            .expect("in Dedalus+")
            .expect("no rule errs");
        assert_eq!(findings.certain, Some(model.into_iter().collect()), "{}", file.display());
        compared += 1;
    }
    println!("{compared} programs of the corpus are in Dedalus+");
    assert!(compared >= 10, "{compared}");
}
