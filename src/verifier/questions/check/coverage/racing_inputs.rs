//! Finds a race that decides which inputs are possible, and so escapes confluence.
//!
//! ```text
//! first(X)@next :- m(X), notin first(_);
//! may 1 pick(X) :- first(X);
//! ```
//!
//! Confluence compares only runs with the same inputs. Here, two runs that disagree on `first`
//! cannot take the same `pick`, so what follows from it is never compared. Many guards depend on
//! messages harmlessly, as when a client waits for a reply, or removes an element that it has seen.
//! So we ask whether a variant of the program is confluent in these two outputs for each guard:
//!
//! - the inputs that stay possible forever, and
//! - whether any input is ever possible, at any node.
//!
//! Two replayed runs that differ in them have had the same inputs and choices, so a race is left
//! as the only cause.

mod suspects;

use super::Subject;
use dedalus::program::environment::InputRule;
use dedalus::program::{
    Atom, Destination, Expr, FaultLimits, HeadTerm, NegatedAtom, Program, Relation, RelationId,
    Rule, RuleKind,
};
use suspects::depends_on_timing;
use verify::answer::UntestedGoal;
use verify::problem::Goals;
use verify::{Evidence, Goal, Verdict};

/// Returns the first `may` rule on which an output depends, and whose inputs a race decides.
pub(super) fn find(subject: &Subject<'_>, known: Option<&Evidence>) -> Option<UntestedGoal> {
    let program = subject.program;
    // No race can hide in an outcome that is the same for all inputs.
    let varies = known.is_none_or(|known| !known.models_complete || known.may_have_chosen_facts());
    let unstated = program.outputs.iter().filter(|&&id| program.outcome_property(id).is_none());
    let matters = program.cone_of_influence(unstated.copied());
    if !varies || program.nodes.is_empty() {
        return None;
    }

    let mut suspects = program.may_rules().filter(|input| {
        matters[input.relation] && depends_on_timing(program, subject.analysis, input)
    });
    let input = suspects.find(|input| {
        let goals = Goals { outcome: true, properties: Vec::new() };
        subject.prober.decide(&observing(program, input), goals) == Some(Verdict::Diffluent)
    })?;

    let name = &program.relation(input.relation).name;
    Some(UntestedGoal {
        goal: Goal::Outcome,
        reason: format!(
            "a race decides which `{name}` is possible, and runs with different inputs are not \
             compared"
        ),
        span: input.span,
        cause: None,
        help: "test the condition in the rule that reads the input, or declare the race with \
               `choice`"
            .to_string(),
    })
}

/// Returns the program without faults, with outputs that tell which inputs a rule offers:
///
/// ```text
/// possible(X) :- guard(X);
/// ever(#first_node)@async :- guard(X), notin told();
/// told()@next :- guard(X);
/// keep ever, told;
/// ```
fn observing(program: &Program, input: &InputRule) -> Program {
    let span = input.span;
    let mut variant = Program { faults: FaultLimits::default(), ..program.clone() };
    variant.properties.clear();
    let mut add =
        |name: &str, arity| variant.add_relation(Relation::derived(name.into(), arity, span));
    let possible = add("possible input", program.relation(input.offer).arity);
    let told = add("input reported", 0);
    let ever = add("input ever possible", 0);
    variant.outputs = vec![possible, ever];
    variant.outputs_declared = true;

    for guard in program.rules_deriving(input.offer) {
        let deriving = |relation, kind, terms: &[HeadTerm]| {
            let mut rule = Rule { kind, ..guard.clone() };
            rule.head.relation = relation;
            rule.head.destination = Destination::Here;
            rule.head.terms = terms.to_vec();
            rule
        };
        let mut report = deriving(ever, RuleKind::Async, &[]);
        report.head.destination = Destination::At(Expr::Constant(program.nodes[0]));
        report.negative.push(NegatedAtom { relation: told, terms: Vec::new(), time: None, span });
        variant.rules.push(deriving(possible, RuleKind::Deductive, &guard.head.terms));
        variant.rules.push(deriving(told, RuleKind::Inductive, &[]));
        variant.rules.push(report);
    }

    let keep = |relation: RelationId| Rule {
        kind: RuleKind::Inductive,
        positive: vec![Atom::new(relation, [], span)],
        ..Rule::without_body(relation, Vec::new(), span)
    };
    variant.rules.extend([keep(told), keep(ever)]);
    variant
}
