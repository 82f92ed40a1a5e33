//! Finds out whether confluence and `converge` had anything to compare.

use super::antecedents::any_fact_probe;
use super::{Depth, Subject, initial_state};
use crate::check::vacuous::rules::{is_off_on_purpose, switched_off_relations};
use classifier::classify::persistence_rule;
use classifier::recurrence::Recurrence;
use dedalus::program::placement::possible_locations;
use dedalus::program::{ConnectionPart, Program, RelationId, Rule, RuleKind, Spelling};
use dedalus::source::Span;
use itertools::Itertools;
use verify::answer::{GoalCoverage, UntestedGoal};
use verify::probe::BodyTruth;
use verify::{Evidence, Goal};

/// Records that confluence is untested if all outputs that it compares end up empty, and otherwise
/// which declared outputs do. `known` has the outcomes of the instance, if they were listed.
pub(super) fn examine(subject: &Subject<'_>, known: Option<&Evidence>, found: &mut GoalCoverage) {
    let program = subject.program;
    let outputs = Vec::from_iter(program.outputs_with_facts());
    let has_stated_empty_outputs = outputs.len() < program.outputs.len();
    let is_compared = |id: &RelationId| {
        let is_stated = program.outcome_property(*id).is_some();
        is_stated || program.faults.allow_any() || !program.choices.contains(id)
    };
    let (compared, chosen): (Vec<_>, Vec<_>) = outputs.into_iter().partition(is_compared);

    let recurrence = recurrence(subject);
    if program.outputs_declared
        && compared.iter().any(|&output| recurrence.is_recurrent(output))
        && let Some(untested) = unkept_output(program, &compared, &recurrence)
    {
        found.untested.push(untested);
        return;
    }

    let empty = empty_outputs(subject, &compared, &recurrence, known);
    let filled = Vec::from_iter(compared.iter().copied().filter(|id| !empty.contains(id)));
    if program.outputs_declared
        && !has_stated_empty_outputs
        // Whoever states an outcome can mean that it is the initial one.
        && filled.iter().all(|&output| program.outcome_property(output).is_none())
        && let Some(untested) = initial_state::find(subject, Goal::Outcome, &filled, None)
        && !may_be_drained(subject, &empty, &recurrence)
    {
        found.untested.push(untested);
        return;
    }

    if empty.len() < compared.len()
        || has_stated_empty_outputs
        || may_be_drained(subject, &empty, &recurrence)
    {
        if program.outputs_declared {
            let off = switched_off_relations(program, |rule| is_off_on_purpose(program, rule));
            let unexpected = empty.into_iter().filter(|id| !off.contains(id));
            found.empty_outputs = unexpected.map(|id| program.relation(id).name.clone()).collect();
        }
        return;
    }

    // By default, messages are outputs too, but nobody expects them to last.
    let is_sent = |id| program.rules_deriving(id).any(|rule| rule.kind == RuleKind::Async);
    let is_result = |&&id: &&RelationId| program.outputs_declared || !is_sent(id);
    let untested =
        |reason, span, help| UntestedGoal { goal: Goal::Outcome, reason, span, cause: None, help };
    found.untested.extend(
        match (compared.iter().rfind(is_result).or(compared.last()), &chosen[..]) {
            (None, []) => None,
            (None, [choice, ..]) => {
                let reason = "every output is a `choice`, which a race may decide".to_string();
                let help = "add an output that the choices should determine".to_string();
                Some(untested(reason, first_head(program, *choice), help))
            }
            (Some(&output), _) => {
                let name = &program.relation(output).name;
                let besides = if chosen.is_empty() { "" } else { " apart from the choices" };
                let reason = format!("the outcome is empty{besides}");
                let (cause, help) = if recurrence.is_recurrent(output) {
                    let help = format!(
                        "check that a rule can give `{name}` a lasting fact, or write \
                     `output {name} = {{}};` if it should end up empty"
                    );
                    (subject.cause_of_emptiness(output), help)
                } else {
                    (None, advice_on_keeping(program, output))
                };
                Some(UntestedGoal { cause, ..untested(reason, first_head(program, output), help) })
            }
        },
    );
}

/// Finds an output that is in no outcome because nothing keeps its facts, so that a race about it
/// would go unnoticed beside the other outputs.
fn unkept_output(
    program: &Program,
    outputs: &[RelationId],
    recurrence: &Recurrence,
) -> Option<UntestedGoal> {
    let off = switched_off_relations(program, |rule| is_off_on_purpose(program, rule));
    let &output = outputs.iter().find(|&&id| !recurrence.is_recurrent(id) && !off.contains(&id))?;
    Some(UntestedGoal {
        goal: Goal::Outcome,
        reason: format!("nothing keeps the output `{}`", program.relation(output).name),
        span: first_head(program, output),
        cause: None,
        help: advice_on_keeping(program, output),
    })
}

/// Returns whether a declared output that could keep its facts may have some for a while. That all
/// runs get rid of them, as a queue does, is then a real result.
fn may_be_drained(subject: &Subject<'_>, outputs: &[RelationId], recurrence: &Recurrence) -> bool {
    let program = subject.program;
    let lasting = outputs.iter().filter(|&&output| recurrence.is_recurrent(output));
    let probes =
        lasting.map(|&output| any_fact_probe(program, output, first_head(program, output)));
    program.outputs_declared
        && subject.truths(&Vec::from_iter(probes)).iter().any(|&truth| truth != BodyTruth::Never)
}

/// Returns what may hold forever, given that limited inputs and constant `once` rules stop, and
/// that a timer fires only once, however long it waits.
pub(super) fn recurrence(subject: &Subject<'_>) -> Recurrence {
    let program = subject.program;
    let is_static = program.static_relations();
    let ends = |rule: &Rule| {
        let is_limited =
            |offer| program.may_rules().any(|it| it.offer == offer && it.limit.is_some());
        let has_static_body = rule.positive.iter().all(|atom| is_static[atom.relation]);
        let is_waiting =
            program.connection_part(rule.head.relation) == Some(ConnectionPart::TimerKept);
        is_limited(rule.head.relation) || is_waiting || program.sends_once(rule) && has_static_body
    };
    Recurrence::with_ending_rules(program, &subject.analysis.dependencies, ends)
}

/// Returns the outputs that are shown to have no fact in any outcome.
fn empty_outputs(
    subject: &Subject<'_>,
    outputs: &[RelationId],
    recurrence: &Recurrence,
    known: Option<&Evidence>,
) -> Vec<RelationId> {
    let program = subject.program;
    // A search for the verdict may skip the outcomes that differ only in inputs or choices.
    let has_one_outcome = !program.compares_inputs() && program.choices.is_empty();
    if let Some(known) = known
        && (has_one_outcome || known.models_complete)
        && let Some(certain) = &known.certain
    {
        let facts = certain.iter().chain(&known.chosen).chain(&known.undecided);
        let filled = Vec::from_iter(facts.map(|located| located.fact.relation).unique());
        return outputs.iter().copied().filter(|output| !filled.contains(output)).collect();
    }

    // An output that no step has is in no outcome either.
    let (lasting, mut empty): (Vec<_>, Vec<_>) =
        outputs.iter().partition(|&&output| recurrence.is_recurrent(output));
    let probe = |&output: &RelationId| any_fact_probe(program, output, first_head(program, output));
    let truths = subject.truths(&Vec::from_iter(lasting.iter().map(probe)));
    let never_true = lasting.into_iter().zip(truths).filter(|&(_, it)| it == BodyTruth::Never);
    empty.extend(never_true.map(|(output, _)| output));
    empty
}

fn first_head(program: &Program, relation: RelationId) -> Span {
    let mut written = program.rules_deriving(relation).filter(|rule| rule.has_written_body());
    written.next().map_or(program.relation(relation).span, |rule| rule.head.span)
}

pub(super) fn advice_on_keeping(program: &Program, relation: RelationId) -> String {
    let name = &program.relation(relation).name;
    let keep = match program.spelling {
        Spelling::Hash => format!("keep {name}"),
        Spelling::FirstColumn => persistence_rule(program, relation),
    };
    format!("write `{keep};` if the facts of `{name}` should last")
}

/// Returns why a `converge` holds whatever its relation contains: there is only one replica, none
/// can have it or update it, or it becomes empty once no message, timer or input arrives. A table
/// that rules happen to drain does not count, because it could keep its rows.
pub(super) fn trivial_convergence(subject: &Subject<'_>, index: usize) -> Option<UntestedGoal> {
    let program = subject.program;
    let property = &program.properties[index];
    let convergence = program.convergence(property.relation)?;
    let relation = convergence.relation;
    let untested = |reason, help| {
        let goal = Goal::Property(index);
        Some(UntestedGoal { goal, reason, span: property.span, cause: None, help })
    };

    let mut replicas = Vec::from_iter(program.node_ids());
    if let Some(role) = convergence.role.as_ref().and_then(|role| program.relation_named(role)) {
        let members =
            program.facts_of(role).filter_map(|given| program.node_of(*given.fact.values.first()?));
        replicas = members.unique().collect();
    }
    if subject.depth != Depth::Rules && replicas.len() == 1 {
        return untested("there is only one replica".to_string(), "add a second one".to_string());
    }
    if subject.depth == Depth::Runs
        && !program.is_observer(relation)
        && let Some(role) = &convergence.role
        && !replicas.is_empty()
        && !possible_locations(program, relation).iter().any(|node| replicas.contains(node))
    {
        let reason = format!("no node of `{role}` can have `{}`", program.relation(relation).name);
        return untested(reason, "name the role of the replicas after `among`".to_string());
    }

    let goal = Goal::Property(index);
    if let Some(unchanged) = initial_state::find(subject, goal, &[relation], Some(&replicas)) {
        return Some(unchanged);
    }

    // Async rules also implement timers and inputs.
    let is_async = |rule: &Rule| rule.kind == RuleKind::Async;
    let while_idle =
        Recurrence::with_ending_rules(program, &subject.analysis.dependencies, is_async);
    if program.is_observer(relation) || while_idle.is_recurrent(relation) {
        return None;
    }
    let reason = format!(
        "nothing keeps `{}`, so idle replicas have no facts",
        program.relation(relation).name
    );
    untested(reason, advice_on_keeping(program, relation))
}
