//! Evaluates single steps of programs that are given as text, and returns the results as text.

use dedalus::program::{Fact, NodeId, Program, When};
use semantics::budget::Budget;
use semantics::eval::naive::Naive;
use semantics::eval::{EvalError, LocalStep, StepResult};
use std::collections::BTreeSet;
use stepper::eval::dataflow::Dataflow;
use support::load::program;

const MAX_FACTS: usize = 200;

/// Returns the node with this name.
pub(crate) fn node(program: &Program, name: &str) -> NodeId {
    let named = program.node_ids().find(|&node| program.show_node(node) == name);
    named.unwrap_or_else(|| panic!("no node {name}"))
}

/// Returns the facts that the program gives to a node at a step: static facts, and the events of
/// the step.
pub(crate) fn given(program: &Program, node: NodeId, step: u64) -> BTreeSet<Fact> {
    let due = |when| match when {
        When::Always => true,
        When::Step(k) => k == step,
    };
    program.facts.iter().filter(|f| f.node == node && due(f.when)).map(|f| f.fact.clone()).collect()
}

/// Evaluates the first step of a node with all evaluators, and checks that they agree.
pub(crate) fn step_on(program: &Program, node: NodeId) -> Result<StepResult, EvalError> {
    let input = given(program, node, 1);
    let outcome = Naive::new(program, MAX_FACTS).step(node, &input);
    let budget = Budget { max_facts: MAX_FACTS, ..Budget::default() };
    assert_eq!(Dataflow::new(program, budget.clone()).step(node, &input), outcome);
    outcome
}

/// Returns the results of a node's first step: the facts that it derives beyond its input and the
/// built-in ones, those that it keeps, and those that it sends.
pub(crate) fn first_step(text: &str, name: &str) -> [String; 3] {
    let program = program(text);
    let node = node(&program, name);
    let input = given(&program, node, 1);
    let outcome = step_on(&program, node).unwrap_or_else(|error| panic!("{text}\n{error}"));
    let show = |facts: &mut dyn Iterator<Item = String>| facts.collect::<Vec<_>>().join(" ");
    let derived = outcome
        .derived
        .iter()
        .filter(|f| !input.contains(f) && !program.relation(f.relation).builtin);
    [
        show(&mut derived.map(|fact| program.show_fact(node, fact))),
        show(&mut outcome.next.iter().map(|fact| program.show_fact(node, fact))),
        show(&mut outcome.sent.iter().map(|sent| program.show_fact(sent.node, &sent.fact))),
    ]
}

/// Returns the error of a node's first step.
pub(crate) fn first_error(text: &str, name: &str) -> EvalError {
    let program = program(text);
    let node = node(&program, name);
    step_on(&program, node).expect_err("the step errs")
}
