//! Tests explanations of contested facts. The reference evaluator must confirm each claim, and no
//! claim may depend on itself.

use super::{answers, reductions};
use dedalus::program::{
    Fact, LocatedFact, NodeId, Program, RelationId, Rule, RuleKind, Value, When,
};
use explorer::reduction::Reductions;
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::eval::naive::Naive;
use semantics::eval::{LocalStep, StepResult};
use semantics::replay::check_claim;
use std::collections::BTreeSet;
use support::campaign::Tally;
use support::generators::model::Model;
use support::load::try_program;
use witness::provenance::FactPattern;
use witness::why::{ExplainedStepClaim, Explainer, StepClaim, StepJustification};

/// Explains both runs of a divergence, and checks the explanations.
pub(super) fn explanations_are_true(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = try_program(&model.text()) else { return Ok(()) };
    let found = reductions::explore(&program, Reductions::ALL);
    let Some(divergence) = found.outcome.counterexample().cloned() else { return Ok(()) };
    tally.count("diffluent");
    let budget = answers::budget();
    for (schedule, holds) in [(&divergence.holds, true), (&divergence.lacks, false)] {
        let run = check_claim(&program, schedule, &divergence.fact, holds, &budget)
            .map_err(|error| error.describe(&program))?;
        let shows = |record: &StepRecord| {
            record.node == divergence.fact.node
                && record.derived.contains(&divergence.fact.fact) == holds
        };
        let step = run.records.iter().rposition(shows).ok_or("no step shows it")?;
        let why = Explainer::new(&program, &run.records).explain(&divergence.fact, step, &budget);
        if matches!(why[0].claim, StepClaim::Holds(..)) != holds {
            return Err("the other is explained".to_string());
        }
        explanation_is_true(&program, &run.records, &why, tally)?;
    }
    Ok(())
}

fn explanation_is_true(
    program: &Program,
    records: &[StepRecord],
    why: &[ExplainedStepClaim],
    tally: &mut Tally,
) -> Result<(), String> {
    for (number, reason) in why.iter().enumerate() {
        let complaint = |what: &str| format!("reason {number}: {what}: {reason:?}");
        if reason.how == StepJustification::Cut {
            return tally.skip_at_limit(complaint("is cut"));
        }
        is_true(program, records, why, reason, tally).map_err(|what| complaint(&what))?;
    }
    tally.count_if(
        why.iter().any(|reason| matches!(reason.how, StepJustification::Sent(..))),
        "with deliveries",
    );
    tally.count_if(why.len() > 10, "over ten reasons");
    is_well_founded(why)
}

fn split(program: &Program, fact: &Fact) -> Option<(NodeId, Fact)> {
    let (&location, rest) = fact.values.split_first()?;
    Some((program.node_of(location)?, Fact { relation: fact.relation, values: rest.into() }))
}

/// Checks that a claim is true, and that it follows from its reasons.
fn is_true(
    program: &Program,
    records: &[StepRecord],
    why: &[ExplainedStepClaim],
    reason: &ExplainedStepClaim,
    tally: &mut Tally,
) -> Result<(), String> {
    let check = |is: bool, what: &str| if is { Ok(()) } else { Err(what.to_string()) };
    match &reason.claim {
        StepClaim::Holds(fact, step) => {
            let (node, local) = split(program, fact).ok_or("a fact at no node")?;
            check(records[*step].node == node, "a step of another node")?;
            check(records[*step].derived.contains(&local), "it does not hold")?;
            rests(program, records, why, reason, (node, &local), *step)
        }
        StepClaim::Absent(pattern, step) => {
            tally.count("absent");
            let at = pattern.values[0]
                .and_then(|value| program.node_of(value))
                .ok_or("a pattern at no node")?;
            check(records[*step].node == at, "a step of another node")?;
            let mut facts = records[*step].derived.iter();
            check(!facts.any(|fact| pattern.matches(&located(program, at, fact))), "there is one")
        }
        StepClaim::Fails(rule, pattern, step) => {
            tally.count("rules that fail");

            let rule = &program.rules[*rule];
            let fired = fires(program, rule, records[*step].node, &records[*step].derived.to_set());
            check(!derives(program, rule, &fired, records[*step].node, pattern), "it derives one")
        }
    }
}

fn located(program: &Program, node: NodeId, fact: &Fact) -> Fact {
    let values: Vec<Value> =
        std::iter::once(program.node_value(node)).chain(fact.values.iter().copied()).collect();
    Fact { relation: fact.relation, values: values.into() }
}

/// Returns what a single rule derives from these facts, according to the reference evaluator.
fn fires(program: &Program, rule: &Rule, node: NodeId, facts: &BTreeSet<Fact>) -> StepResult {
    let mut alone = program.clone();
    alone.rules = vec![rule.clone()];
    Naive::within(&alone, Budget::default()).step(node, facts).unwrap_or_default()
}

fn derives(
    program: &Program,
    rule: &Rule,
    fired: &StepResult,
    node: NodeId,
    pattern: &FactPattern,
) -> bool {
    let here = |fact: &Fact| {
        fact.relation == rule.head.relation && pattern.matches(&located(program, node, fact))
    };
    match rule.kind {
        RuleKind::Deductive => fired.derived.iter().any(here),
        RuleKind::Inductive => fired.next.iter().any(here),
        RuleKind::Async => {
            fired.sent.iter().any(|m| pattern.matches(&located(program, m.node, &m.fact)))
        }
    }
}

/// Checks that a fact follows from the reasons of its claim: the named rule derives the fact from
/// these alone.
fn rests(
    program: &Program,
    records: &[StepRecord],
    why: &[ExplainedStepClaim],
    reason: &ExplainedStepClaim,
    of: (NodeId, &Fact),
    step: usize,
) -> Result<(), String> {
    let (node, fact) = of;
    let mut from: BTreeSet<Fact> = BTreeSet::new();
    let mut denied: BTreeSet<RelationId> = BTreeSet::new();
    let mut at: BTreeSet<usize> = BTreeSet::new();
    for &part in &reason.premises {
        if let StepClaim::Holds(part, step) = &why[part].claim {
            from.extend(split(program, part).map(|of| of.1));
            at.insert(*step);
        }
        if let StepClaim::Absent(pattern, step) = &why[part].claim {
            denied.insert(pattern.relation);
            at.insert(*step);
        }
    }
    if at.len() > 1 {
        return Err("parts of several steps".to_string());
    }
    let of_rule = |span| {
        let rule = program.rules.iter().find(|rule| rule.span == span).ok_or("no such rule")?;
        let all = rule.negative.iter().all(|atom| denied.contains(&atom.relation));
        if all { Ok(rule) } else { Err("what the rule denies is not told") }
    };
    let is = match reason.how {
        StepJustification::Given => {
            let now = |when: When| when == When::Always || when == When::Step(records[step].step);
            program
                .facts
                .iter()
                .any(|given| given.node == node && given.fact == *fact && now(given.when))
                || program.relation(fact.relation).builtin
        }
        StepJustification::Rule(span) => {
            let rule = of_rule(span)?;
            let fired = fires(program, rule, node, &from);
            match rule.kind {
                RuleKind::Deductive => !from.contains(fact) && fired.derived.contains(fact),
                RuleKind::Inductive => fired.next.contains(fact),
                RuleKind::Async => false,
            }
        }
        StepJustification::Sent(sent, span) => {
            let fired = fires(program, of_rule(span)?, records[sent].node, &from);
            let delivered = records[step].delivered.iter().any(|delivered| delivered.fact == *fact);
            sent < step
                && delivered
                && fired.sent.contains(&LocatedFact { node, fact: fact.clone() })
        }
        StepJustification::Kept(since, span) => {
            let fired = fires(program, of_rule(span)?, node, &from);
            since < step && from.contains(fact) && fired.next.contains(fact)
        }
        // The programs of this test have no `may`.
        StepJustification::Input(_) => false,
        StepJustification::Nothing | StepJustification::Cut => false,
    };
    if is { Ok(()) } else { Err("it does not follow from its parts".to_string()) }
}

/// Checks that no claim that a fact is true depends on itself.
fn is_well_founded(why: &[ExplainedStepClaim]) -> Result<(), String> {
    let positive = |at: &usize| matches!(why[*at].claim, StepClaim::Holds(..));
    let mut done: BTreeSet<usize> = BTreeSet::new();
    let all: Vec<usize> = (0..why.len()).filter(positive).collect();
    loop {
        let before = done.len();
        for &at in &all {
            if why[at].premises.iter().filter(|part| positive(part)).all(|part| done.contains(part))
            {
                done.insert(at);
            }
        }
        match done.len() {
            now if now == all.len() => return Ok(()),
            now if now == before => return Err("a circle".to_string()),
            _ => {}
        }
    }
}
