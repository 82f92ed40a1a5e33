//! Examines how the translation describes the network, timers and inputs, whatever the rules do.
//!
//! If a protocol rarely sets a timer, no short run shows what a restart does to it. So this part of
//! the audit keeps the declarations of a program, such as `fifo`, `serial` and `durable`, and
//! replaces its rules by ones that send, set, cancel and offer facts at random. The runs of that
//! program are then compared with its translation like any others.

use super::clauses;
use super::transitions::TransitionChecker;
use crate::instances::trace::RandomRun;
use crate::translate::{PredicateStructure, translate};
use dedalus::program::{
    Atom, Destination, Expr, Fact, Head, HeadTerm, InitialFact, Premises, Program, Relation,
    RelationId, RelationKind, Rule, RuleKind, RuleOrigin, Term, Value, When,
};
use dedalus::source::Span;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use semantics::budget::Budget;
use std::collections::BTreeSet;

const RUNS: u64 = 4;
const STEPS_PER_RUN: usize = 16;

/// The probability that a rule is triggered in a given step of a node.
const TRIGGER_PROBABILITY: f64 = 0.3;

/// Each relation gets two different facts, whose columns count up from these values.
const FIRST_VALUES: [usize; 2] = [100, 200];

/// Returns what the translation describes wrongly, if random traffic on the network of `instance`
/// shows such a mistake.
pub(super) fn find_mistranslation(instance: &Program, budget: &Budget) -> Option<String> {
    let program = with_random_traffic(instance)?;
    compare(&program, &program, budget)
}

/// Compares runs of `program` with the translation of `translated`, which is the same program
/// except in tests.
pub(super) fn compare(program: &Program, translated: &Program, budget: &Budget) -> Option<String> {
    let rules = translate(translated);
    let structure = PredicateStructure::new(&rules);
    let transitions = TransitionChecker::new(translated, &rules);

    let mut traces = (0..RUNS)
        .filter_map(|seed| RandomRun::with_many_restarts(program, STEPS_PER_RUN, seed, budget));
    traces.find_map(|trace| {
        clauses::find_mistranslation(program, &rules, &structure, &trace)
            .or_else(|| transitions.find_mistranslation(program, &trace, STEPS_PER_RUN))
    })
}

/// Replaces the rules of an instance. Each relation that had an `@async` rule and has no lattice
/// column gets two new ones, which random events trigger. Returns `None` if there is no such
/// relation.
pub(super) fn with_random_traffic(instance: &Program) -> Option<Program> {
    let sending = instance.rules.iter().filter(|rule| rule.kind == RuleKind::Async);
    let mut relations: BTreeSet<RelationId> = sending.map(|rule| rule.head.relation).collect();
    // The axioms say nothing about the order in which the values of a lattice column arrive.
    relations.retain(|&relation| instance.relation(relation).lattice.is_none());
    let span = instance.relation(*relations.first()?).span;

    let mut program = Program {
        rules: Vec::new(),
        observers: Vec::new(),
        properties: Vec::new(),
        premises: Premises { roles: instance.premises.roles.clone(), ..Premises::default() },
        ..instance.clone()
    };
    program.facts.retain(|given| instance.premises.roles.contains(&given.fact.relation));
    let trigger = program.add_relation(Relation {
        kind: RelationKind::Event,
        ..Relation::derived("trigger".to_string(), 1, span)
    });

    let random = &mut ChaCha8Rng::seed_from_u64(1);
    for relation in relations {
        for first_value in FIRST_VALUES {
            let rule_number = Value::Int(program.rules.len() as i64);
            let event = Fact { relation: trigger, values: [rule_number].into() };
            program.rules.push(sending_rule(instance, relation, first_value, &event));
            program.facts.extend(random_occurrences(instance, &event, span, random));
        }
    }
    program.facts.sort();
    Some(program)
}

/// Returns facts that make an event happen in random steps of each node.
fn random_occurrences(
    instance: &Program,
    event: &Fact,
    span: Span,
    random: &mut ChaCha8Rng,
) -> Vec<InitialFact> {
    let mut facts = Vec::new();
    for node in instance.node_ids() {
        for step in 1..=STEPS_PER_RUN as u64 {
            if random.random_bool(TRIGGER_PROBABILITY) {
                facts.push(InitialFact { node, when: When::Step(step), fact: event.clone(), span });
            }
        }
    }
    facts
}

/// Returns a rule such as `vote(100, 101)@async :- trigger(0);`, whose columns count up from
/// `first_value`. A message goes to all nodes.
fn sending_rule(program: &Program, relation: RelationId, first_value: usize, event: &Fact) -> Rule {
    let Relation { arity, span, .. } = *program.relation(relation);
    // A `delete` rule must have the same values as its timer, in the columns that it names.
    let columns = match program.cancellation(relation) {
        Some(cancellation) => cancellation.columns.clone(),
        None => (0..arity).collect(),
    };
    let constant =
        |column: usize| HeadTerm::Expr(Expr::Constant(Value::Int((first_value + column) as i64)));
    let destination =
        if program.is_message(relation) { Destination::Everywhere } else { Destination::Here };

    let terms = event.values.iter().copied().map(Term::Constant).collect();
    Rule {
        origin: RuleOrigin::default(),
        kind: RuleKind::Async,
        head: Head {
            relation,
            destination,
            terms: columns.into_iter().map(constant).collect(),
            span,
        },
        location: None,
        positive: vec![Atom { relation: event.relation, terms, time: None, exact: false, span }],
        conditions: Vec::new(),
        negative: Vec::new(),
        variables: Vec::new(),
        sizes: Vec::new(),
        can_err: false,
        span,
    }
}
