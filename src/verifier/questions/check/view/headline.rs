//! The first line of the answer of `check` and `explore`: the verdict, what it means, and its
//! scope.

use super::{MAX_NAMES, property_names, property_noun, valuations};
use crate::check::sizes::{self, SizeSweep};
use crate::check::{CheckCase, properties_with_status};
use crate::view::{self, advice, coverage, scope};
use dedalus::program::{Promise, Property, PropertyKind};
use render::document::Headline;
use render::style::Tone;
use render::words::{counted, listed};
use verify::restriction::Restriction;
use verify::{Basis, GoalStatus, Scope, Verdict};

/// The maximum number of missing and extra facts that a headline names.
const MAX_DIFFERENCES: usize = 3;

/// Returns the first line of the answer.
pub fn headline(case: &CheckCase<'_>) -> Headline {
    let verdict = case.answer.verdict;
    let (tone, mut meaning) = match verdict {
        Verdict::Confluent => (Tone::Good, confluence(case)),
        Verdict::Holds => (Tone::Good, holding_properties(case)),
        Verdict::Diffluent => {
            (Tone::Bad, view::runs::dependence(case.program, case.answer.witness.as_ref()))
        }
        Verdict::Violated => {
            let inputs = if case.valuations.is_some() { "for some inputs, " } else { "" };
            (Tone::Bad, format!("{inputs}{}", violated_properties(case)))
        }
        Verdict::Vacuous => (Tone::Open, untested_goal(case)),
        Verdict::Inconclusive => (Tone::Open, reached_limit(case)),
    };
    if let Some(sizes) = case.sizes
        && !case.is_verified()
    {
        meaning = sizes.qualify(&meaning);
    }
    if verdict.is_positive() {
        meaning += &coverage::conditions(case.program, &case.answer.goals, &case.answer.coverage);
        meaning += &scope::except_lemmas(case.program.premises.unsearched_lemmas(), "checked");
    }
    Headline::new(verdict.name(), tone, meaning)
}

/// Returns a clause that says which runs have the same outcome.
fn confluence(case: &CheckCase<'_>) -> String {
    let CheckCase { program, answer, .. } = *case;
    let mut text = String::new();
    if program.compares_inputs() {
        text += "for the same inputs, ";
    }
    if answer.restrictions.contains(&Restriction::FaultFreeInputs) {
        text += "unless only a fault enables them, ";
    }

    // A race may decide the `choice` relations. For a range of sizes we have only the last answer,
    // so we assume that a race did decide them at a smaller size.
    let choices_may_differ = answer.known.may_have_chosen_facts() || case.sizes.is_some();
    if choices_may_differ && !program.choices.is_empty() {
        let names: Vec<String> =
            program.choices.iter().map(|&id| program.quote_relation(id)).collect();
        text += &format!("apart from the choice of {}, ", listed(&names, MAX_NAMES));
    }

    if answer.scope == Scope::AllInstances {
        text += &format!("{}, ", scope::all_instances(program, &answer.restrictions));
    } else {
        text += valuations::scope(case.valuations);
    }
    format!("{text}all fair runs have the same outcome{}", scope_suffix(case))
}

/// Returns the properties that hold. The implicit keys of tables count only if there is nothing
/// else.
pub(super) fn named_holding<'a>(case: &CheckCase<'a>) -> Vec<&'a Property> {
    let CheckCase { program, answer, .. } = *case;
    let mut holding =
        properties_with_status(program, answer, |status| matches!(status, GoalStatus::Holds(_)));
    if holding.iter().any(|property| !program.is_implicit_key(property)) {
        holding.retain(|property| !program.is_implicit_key(property));
    }
    holding
}

/// Returns the violated properties. Lemmas count only if there is nothing else.
pub(crate) fn named_violations<'a>(case: &CheckCase<'a>) -> Vec<&'a Property> {
    let mut violated =
        properties_with_status(case.program, case.answer, |status| status == GoalStatus::Fails);
    if violated.iter().any(|property| !property.is_lemma()) {
        violated.retain(|property| !property.is_lemma());
    }
    violated
}

fn holding_properties(case: &CheckCase<'_>) -> String {
    let scope = valuations::scope(case.valuations);
    format!(
        "{scope}verified {}{}",
        property_names(case.program, &named_holding(case)),
        scope_suffix(case)
    )
}

/// Returns a clause that says what can go wrong, or that lists the violated properties if there are
/// several.
pub fn violated_properties(case: &CheckCase<'_>) -> String {
    let CheckCase { program, answer, .. } = *case;
    let violated = named_violations(case);
    let [property] = violated[..] else {
        let names = property_names(program, &violated);
        return format!("the {} {names} do not hold", property_noun(&violated));
    };
    if let Some(convergence) = program.convergence(property.relation) {
        return format!(
            "the replicas can fail to converge on `{}`",
            program.relation(convergence.relation).name
        );
    }

    let run = answer.violations.iter().find(|run| run.property == *property);
    if program.stated_outcome(property.relation).is_some() {
        let differences =
            run.map(|run| format!(": {}", listed(&run.violation.facts, MAX_DIFFERENCES)));
        let declaration = program.show_property(property);
        return format!(
            "a fair run does not end with `{declaration}`{}",
            differences.unwrap_or_default()
        );
    }

    let name = &program.relation(property.declared_relation()).name;
    let when = match run.map(|run| run.violation.records.len()) {
        None => String::new(),
        Some(0) => " in the initial state".to_string(),
        Some(steps) => format!(" in {}", counted(steps as u64, "step")),
    };
    match (property.promise, property.kind) {
        (Some(Promise::Key(_)), _) => format!("`{name}` can get two rows with the same key{when}"),
        (Some(Promise::Seal(_)), _) => format!("`{name}` can get a new fact after it is sealed"),
        (Some(Promise::Lemma), _) => format!("{name} is false"),
        (None, PropertyKind::Never) => format!("`{name}` is reachable{when}"),
        (None, PropertyKind::Reachable) => format!("`{name}` is unreachable"),
        (None, PropertyKind::Finally) => {
            format!("there is a fair run in which `{name}` never becomes permanently true")
        }
        (None, PropertyKind::FinallyNever) => {
            format!("there is a fair run in which `{name}` never becomes permanently false")
        }
    }
}

fn untested_goal(case: &CheckCase<'_>) -> String {
    let scope = match case.sizes {
        Some(sizes) => format!(" for {}", sizes::describe(&sizes.current())),
        None if case.program.nodes.is_empty() => String::new(),
        None => on_this_instance(case),
    };
    coverage::untested(case.program, &case.answer.coverage.untested[0], &scope)
}

fn reached_limit(case: &CheckCase<'_>) -> String {
    let Basis::Bound(bound) = case.answer.basis else { return "a limit was reached".to_string() };
    let meaning = advice::detailed_meaning(case.program, bound, &case.answer.known.statistics);
    advice::no_answer(bound, &meaning)
}

/// Returns the end of a positive verdict, which is empty unless it is about particular instances.
fn scope_suffix(case: &CheckCase<'_>) -> String {
    match case.sizes {
        Some(sizes) => for_all_sizes(case, sizes),
        None if case.answer.scope == Scope::ThisInstance => on_this_instance(case),
        None => String::new(),
    }
}

/// Returns a suffix such as ` on this instance (3 nodes, at most 1 restart)`.
fn on_this_instance(case: &CheckCase<'_>) -> String {
    let program = case.program;
    let mut parts = vec![counted(program.nodes.len() as u64, "node")];
    parts.extend(scope::highlights(program, &case.answer.restrictions));

    if program.faults.allow_any() {
        let mut faults = format!("at most {}", view::assumed_faults(&program.faults));
        if let Some(faulty) = &program.faults.nodes
            && !faulty.is_empty()
        {
            let names = program.show_nodes(faulty).join(", ");
            faults += &format!("; faulty: {names}");
        }
        parts.push(faults);
    } else {
        parts.push("no faults".to_string());
    }
    format!(" on this instance ({})", parts.join(", "))
}

/// Returns a suffix such as ` for n=2..5 (no faults)`. It names no nodes, since they vary with the
/// size.
fn for_all_sizes(case: &CheckCase<'_>, sizes: &SizeSweep) -> String {
    let faults = &case.program.faults;
    let mut parts = scope::highlights_of_range(case.program, &case.answer.restrictions);
    if faults.allow_any() {
        let faulty = if faults.nodes.is_some() { ", only at the nodes of `--faulty`" } else { "" };
        parts.push(format!("at most {}{faulty}", view::assumed_faults(faults)));
    } else {
        parts.push("no faults".to_string());
    }
    format!(" for {} ({})", sizes::describe(sizes.ranges()), parts.join(", "))
}
