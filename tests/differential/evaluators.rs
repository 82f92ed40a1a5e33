//! Compares the fast evaluators with the reference evaluator, on random programs and inputs. They
//! must agree on all results and errors.

mod incremental;
mod unread_variables;

use incremental::Stepper;
use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use semantics::budget::Budget;
use semantics::eval::naive::Naive;
use semantics::eval::{EvalError, LocalStep, StepResult};
use std::collections::BTreeMap;
use std::sync::Mutex;
use stepper::eval::dataflow::Dataflow;
use support::generators::local_steps::{self, Choices, Fragment};
use support::seeds;

/// How often each kind of result occurred. If all results were of one kind, the tests would show
/// little.
static MET: Mutex<BTreeMap<&'static str, usize>> = Mutex::new(BTreeMap::new());

fn kind(outcome: &Result<StepResult, EvalError>, input: usize) -> &'static str {
    match outcome {
        Ok(outcome) if outcome.derived.len() > input + 2 => "derives",
        Ok(outcome) if !outcome.next.is_empty() || !outcome.sent.is_empty() => "keeps or sends",
        Ok(_) => "nothing",
        Err(EvalError::RuntimeError { error, .. }) => match error {
            semantics::eval::RuntimeError::DivisionByZero => "division by zero",
            semantics::eval::RuntimeError::ArithmeticOnSymbol => "arithmetic on a symbol",
            semantics::eval::RuntimeError::OrdersIntegerAndSymbol => "mixed order",
            semantics::eval::RuntimeError::IntegerBeyond64Bits => "beyond 64 bits",
            other => panic!("plain programs cannot fail with {other:?}"),
        },
        Err(EvalError::TooManyFacts { .. }) => "too many facts",
        Err(EvalError::Stopped(_)) => "stopped",
    }
}

fn dataflow_equals_naive(choices: &[u16]) -> Result<(), TestCaseError> {
    let mut choices = Choices::new(choices);
    let program = local_steps::program(&mut choices, Fragment::Full);
    let max_facts = choices.max_facts();
    let mut naive = Naive::new(&program, max_facts);
    let mut fast = Dataflow::new(&program, Budget { max_facts, ..Budget::default() });
    let mut incremental = BTreeMap::new();
    for _ in 0..6 {
        let (node, facts) = local_steps::input(&mut choices);
        let input = facts.into_iter().collect();
        let expected = naive.step(node, &input);
        *MET.lock()
            .expect("no test panics while it counts")
            .entry(kind(&expected, input.len()))
            .or_default() += 1;
        let evaluator =
            incremental.entry(node).or_insert_with(|| Stepper::new(&program, node, max_facts));
        if expected.as_ref().err().and_then(|error| error.bound()).is_none() {
            prop_assert_eq!(
                &evaluator.step(&input),
                &expected,
                "input {:?} of {:#?}",
                input,
                program.rules
            );
        }
        prop_assert_eq!(
            fast.step(node, &input),
            expected,
            "input {:?} of {:#?}",
            input,
            program.rules
        );
    }
    Ok(())
}

fn choices() -> impl Strategy<Value = Vec<u16>> {
    prop::collection::vec(any::<u16>(), 20..800)
}

#[test]
fn the_fast_evaluator_agrees_with_the_reference() {
    let config = seeds::proptest_cases(seeds::size(1200, 6000));
    let cases = config.cases;
    if let Err(failure) =
        TestRunner::new(config).run(&choices(), |choices| dataflow_equals_naive(&choices))
    {
        panic!("{failure}");
    }
    let met = MET.lock().expect("no test panics while it counts");
    println!("{met:?}");
    for kind in [
        "derives",
        "keeps or sends",
        "nothing",
        "division by zero",
        "arithmetic on a symbol",
        "mixed order",
        "beyond 64 bits",
        "too many facts",
    ] {
        let times = met.get(kind).map_or(0, |&times| times as u64);
        seeds::share(kind, times, cases.into()).at_least(1, 600);
    }
}
