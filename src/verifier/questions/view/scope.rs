//! Puts the [restrictions](Restriction) of a positive answer into words, for its headline, its rows
//! and its JSON object.
//!
//! A restriction is something that the evidence took for granted, such as FIFO channels or the
//! limit of a `may` rule. The verdict says nothing about the runs that it excludes.

use super::{relation_names, unvaried};
use crate::view::labeled;
use classifier::faultless::is_faultless_in_all_instances;
use dedalus::program::connections::ConnectionEnd;
use dedalus::program::{Premise, Program, RelationId, Value};
use dedalus::source::{SourceMap, Span};
use itertools::Itertools;
use prover::ProofAssumption;
use render::document::{LabeledRow, Text};
use render::words::{conjoined, counted};
use std::collections::BTreeSet;
use verify::problem::Goals;
use verify::read::LOCATION_MARKER;
use verify::restriction::Restriction;

/// Returns the beginning of a headline about all instances.
pub fn all_instances(program: &Program, restrictions: &BTreeSet<Restriction>) -> String {
    let mut text = "for any number of nodes".to_string();
    // The facts of a role only describe the network.
    if free_inputs(program).any(|id| !program.premises.roles.contains(&id)) {
        text.push_str(" and any input");
    }
    if restrictions.iter().any(Restriction::excludes_runs) {
        text.push_str(" that the assumptions allow");
    }
    let highlights = [highlights(program, restrictions), unvaried::phrases(program)].concat();
    if !highlights.is_empty() {
        text.push_str(&format!(" ({})", highlights.join(", ")));
    }
    text + without_errors(program)
}

/// Returns the end of a yes that names the options without which it may be false.
pub fn given_options(program: &Program) -> String {
    match &program.premises.narrowing_options[..] {
        [] => String::new(),
        options => format!(", given `{}`", options.join(" ")),
    }
}

/// Returns the condition of a proof that no rule fails, unless the rules alone show that.
pub(crate) fn without_errors(program: &Program) -> &'static str {
    if is_faultless_in_all_instances(program) { "" } else { ", in runs without errors" }
}

/// Returns the end of a positive verdict that says nothing about some lemmas. `status` is a
/// participle such as `checked`.
pub(crate) fn except_lemmas(count: usize, status: &str) -> String {
    if count == 0 {
        return String::new();
    }
    let verb = if count == 1 { "is" } else { "are" };
    format!("; {} {verb} not {status}", counted(count as u64, "lemma"))
}

/// Iterates over the author's relations whose facts a proof varies.
pub(crate) fn free_inputs(program: &Program) -> impl Iterator<Item = RelationId> {
    program
        .relation_ids()
        .filter(|&id| program.is_free_input(id) && program.relation(id).name != LOCATION_MARKER)
}

/// Returns the end of a positive verdict if it has a liveness property and limited inputs. Such a
/// property can hold only because the inputs run out, as a lease expires once its heartbeats do.
pub(crate) fn once_inputs_stop(program: &Program, goals: &Goals) -> &'static str {
    let mut properties = goals.properties.iter().map(|&index| &program.properties[index]);
    let has_liveness =
        properties.any(|property| property.kind.is_eventual() && property.promise.is_none());
    let limits: Vec<_> = program.may_rules().map(|rule| rule.limit).collect();
    if !has_liveness || !limits.iter().any(|limit| matches!(limit, Some(1..))) {
        ""
    } else if limits.contains(&None) {
        ", in runs whose limited inputs stop"
    } else {
        ", in runs whose inputs stop"
    }
}

/// Returns short phrases for the restrictions that a headline names, because a reader would not
/// expect them.
pub fn highlights(program: &Program, restrictions: &BTreeSet<Restriction>) -> Vec<String> {
    let inputs = &program.environment.inputs;
    let mut limits = Vec::new();
    for index in limited_inputs(restrictions) {
        let Some(limit) = inputs[index].limit else { continue };
        let relation = inputs[index].relation;
        // Several rules can offer the same input, and one of them may have no limit.
        let has_several_rules = inputs.iter().filter(|rule| rule.relation == relation).count() > 1;
        let source = if has_several_rules { " from one rule" } else { "" };
        limits.push(format!("{limit} `{}`{source}", program.relation(relation).name));
    }

    let mut phrases = Vec::new();
    if !limits.is_empty() {
        phrases.push(format!("at most {}", conjoined(&limits, usize::MAX)));
    }
    if restrictions.contains(&Restriction::FixedInputs) {
        let name = |&id: &RelationId| program.quote_relation(id);
        let names: Vec<String> = program.premises.fixed.iter().map(name).collect();
        phrases.push(format!("{} as given", conjoined(&names, usize::MAX)));
    }
    if restrictions.contains(&Restriction::Connections)
        && let Some(connections) = program.connections()
    {
        phrases.extend(connections.are_exclusive.then(|| "exclusive connections".to_string()));
        phrases.extend(awaiting_timers(program, |&id| program.quote_relation(id)));
    }
    phrases.extend(about_sizes(program, restrictions));
    phrases.extend(about_unknowns(restrictions));
    phrases
}

/// Describes the connections of a program, and the timers that await an answer on one.
pub(crate) fn connections(program: &Program) -> String {
    let Some(connections) = program.connections() else { return String::new() };
    let name = |end: &ConnectionEnd| match *end {
        ConnectionEnd::Node(node) => program.show_value(node),
        ConnectionEnd::Role(role) => program.relation(role).name.clone(),
    };
    let keyword = if connections.are_exclusive { "exclusive connection" } else { "connection" };
    let declare = |[a, b]: &[ConnectionEnd; 2]| format!("{keyword} {}, {}", name(a), name(b));
    let timers = awaiting_timers(program, |&id| program.relation(id).name.clone());
    connections.ends.iter().map(declare).chain(timers).join("; ")
}

/// Says which timers await an answer, if any do.
fn awaiting_timers(program: &Program, name: impl Fn(&RelationId) -> String) -> Option<String> {
    let names = Vec::from_iter(program.connections()?.awaiting_timers.iter().map(name));
    let verb = if names.len() == 1 { "awaits its answer" } else { "await their answers" };
    (!names.is_empty()).then(|| format!("{} {verb}", conjoined(&names, usize::MAX)))
}

/// Returns phrases for the roles that grow together, and for the numbers that do not grow with the
/// network, although one of them may be meant as its size.
fn about_sizes(program: &Program, restrictions: &BTreeSet<Restriction>) -> Vec<String> {
    let mut phrases = Vec::new();
    for restriction in restrictions {
        if let Restriction::RoleSize { index, is_shared: true } = *restriction {
            let size = &program.premises.sizes[index];
            if !size.is_equal() {
                phrases.push(conjoined(&size.show_sizes(program), usize::MAX));
                continue;
            }
            let names = Vec::from_iter(size.roles.iter().map(|&id| program.quote_relation(id)));
            phrases.push(format!("equally many {}", conjoined(&names, usize::MAX)));
        }
    }

    if restrictions.contains(&Restriction::Constants) {
        let mut numbers = program.premises.constants.clone();
        numbers.retain(|name| program.constants[name].integer().is_some());
        if !numbers.is_empty() {
            phrases.push(format!("with {}", definitions(program, &numbers)));
        }
    }
    phrases
}

/// Lists some constants with their values, as in `quorum = 2 and bug = none`.
fn definitions(program: &Program, names: &[String]) -> String {
    let definition = |name: &String| format!("{name} = {}", program.constants[name]);
    conjoined(&names.iter().map(definition).collect_vec(), usize::MAX)
}

/// Returns the [`highlights`] for a range of sizes. They leave out the numbers that limit `may`
/// rules, which can vary with the size.
pub(crate) fn highlights_of_range(
    program: &Program,
    restrictions: &BTreeSet<Restriction>,
) -> Vec<String> {
    let name = |index: usize| program.quote_relation(program.environment.inputs[index].relation);
    let names: Vec<String> = limited_inputs(restrictions).map(name).sorted().dedup().collect();

    let mut phrases = Vec::new();
    if !names.is_empty() {
        phrases.push(format!("a limited number of {}", conjoined(&names, usize::MAX)));
    }
    phrases.extend(about_unknowns(restrictions));
    phrases
}

/// Iterates over the indices of the `may` rules whose limits were relied on.
fn limited_inputs(restrictions: &BTreeSet<Restriction>) -> impl Iterator<Item = usize> {
    restrictions.iter().filter_map(|restriction| match restriction {
        Restriction::Assumed(ProofAssumption::InputLimit(index)) => Some(*index),
        _ => None,
    })
}

fn about_unknowns(restrictions: &BTreeSet<Restriction>) -> Vec<String> {
    let phrase = |restriction: &Restriction| match restriction {
        Restriction::Valuation(text) => Some(format!("given exactly `{text}`")),
        Restriction::IntegerUnknowns(names) => Some(are_integers(names, "`")),
        _ => None,
    };
    restrictions.iter().filter_map(phrase).collect()
}

/// Says that some unknown constants are integers, with `quote` around each name.
fn are_integers(names: &[String], quote: &str) -> String {
    let names: Vec<String> = names.iter().map(|name| format!("{quote}?{name}{quote}")).collect();
    let predicate = if names.len() == 1 { "is an integer" } else { "are integers" };
    format!("{} {predicate}", conjoined(&names, usize::MAX))
}

/// Returns a row for each restriction, under the label `assumes`.
pub fn rows<'r>(
    program: &Program,
    sources: &SourceMap,
    restrictions: impl IntoIterator<Item = &'r Restriction>,
) -> Vec<LabeledRow> {
    labeled(
        "assumes",
        restrictions.into_iter().map(|restriction| with_place(program, sources, restriction)),
    )
    .collect()
}

/// Describes a restriction, and links to its declaration if it has one.
pub(crate) fn with_place(
    program: &Program,
    sources: &SourceMap,
    restriction: &Restriction,
) -> Text {
    let text = describe(program, sources, restriction);
    let span = match *restriction {
        Restriction::Assumed(ProofAssumption::Declared(index)) => {
            program.premises.assumptions[index].1
        }
        Restriction::Assumed(
            ProofAssumption::InputLimit(index) | ProofAssumption::FiniteInputs(index),
        ) => program.environment.inputs[index].span,
        _ => return text.into(),
    };
    Text::from(format!("{text} (")).and(Text::place(sources, span)).and(")")
}

/// Describes each restriction in plain text.
pub fn sentences(
    program: &Program,
    sources: &SourceMap,
    restrictions: &BTreeSet<Restriction>,
) -> Vec<String> {
    restrictions.iter().map(|restriction| describe(program, sources, restriction)).collect()
}

fn describe(program: &Program, sources: &SourceMap, restriction: &Restriction) -> String {
    match restriction {
        Restriction::Assumed(assumption) => describe_assumption(program, sources, assumption),
        Restriction::SortedSends(index) => {
            let sorted = &program.delivery.sorted_sends[*index];
            format!(
                "fifo {} by {}",
                relation_names(program, &sorted.relations(program)),
                sorted.name
            )
        }
        Restriction::Connections => connections(program),
        Restriction::Shorter(short, long) => {
            format!("timer {} < {}", program.relation(*short).name, program.relation(*long).name)
        }
        Restriction::Drift(steps) => format!("drift {steps}"),
        Restriction::Timely => "timely".to_string(),
        Restriction::FaultFreeInputs => {
            "outcomes are compared only for inputs that can also come without faults".to_string()
        }
        Restriction::Valuation(text) => format!("the unknown inputs are exactly {text}"),
        Restriction::Comparison(text) => text.clone(),
        Restriction::IntegerUnknowns(names) => {
            format!("{}, as inferred from the program", are_integers(names, ""))
        }
        Restriction::IntegerInputs(relations) => {
            let names = program.relation_names(relations);
            format!(
                "the values of {} are integers wherever rules compute with them",
                conjoined(&names, usize::MAX)
            )
        }
        Restriction::RoleSize { index, is_shared } => {
            let size = &program.premises.sizes[*index];
            let names: Vec<&str> =
                size.roles.iter().map(|&id| program.relation(id).name.as_str()).collect();
            let roles = conjoined(&names, usize::MAX);
            if !size.is_equal() {
                let sizes = conjoined(&size.show_sizes(program), usize::MAX).replace('`', "");
                format!("there are {sizes}, for any {}", size.constant)
            } else if *is_shared {
                format!("the roles {roles} have the same size, which is {}", size.constant)
            } else {
                format!("{} is the size of the role {roles}", size.constant)
            }
        }
        Restriction::Constants => {
            format!(
                "in the rules, {}, whatever the size of the network",
                definitions(program, &program.premises.constants)
            )
        }
        Restriction::GivenFacts => {
            "only the inputs vary: other facts, such as the initial state, are as the program \
             gives them"
                .to_string()
        }
        Restriction::FixedInputs => {
            format!("fixed {}", relation_names(program, &program.premises.fixed))
        }
        Restriction::NoRuntimeError => {
            let ghosts = match &program.fallible_ghosts()[..] {
                [] => String::new(),
                ghosts => format!(
                    " (not even one for {}, which only the proof needs)",
                    relation_names(program, ghosts)
                ),
            };
            format!("no rule fails with a runtime error{ghosts}, and no integer exceeds 64 bits")
        }
        Restriction::TestedLaws => {
            "declared joins and functions obey their laws, which were only tested (W1703)"
                .to_string()
        }
    }
}

fn describe_assumption(
    program: &Program,
    sources: &SourceMap,
    assumption: &ProofAssumption,
) -> String {
    let name = |id: RelationId| program.relation(id).name.clone();
    let roles_and_nodes = |roles: &[RelationId], nodes: &[Value]| {
        let nodes = nodes.iter().map(|&node| program.show_value(node));
        roles.iter().copied().map(name).chain(nodes).join(", ")
    };
    match assumption {
        ProofAssumption::Declared(index) => match program.premises.assumptions[*index] {
            (Premise::Never(_), span) => on_one_line(sources, span)
                .trim_start_matches("assume ")
                .trim_end_matches(';')
                .to_string(),
            (Premise::Shared(relation), _) => format!("shared {}", name(relation)),
            (Premise::Once(relation), _) => format!("once {}", name(relation)),
            (Premise::Ring(relation), _) => format!("ring {}", name(relation)),
            (Premise::Node(node), _) => format!("nodes {}", program.show_value(node)),
        },
        ProofAssumption::Key(index) => {
            format!("the key of {}", name(program.keys[*index].relation))
        }
        ProofAssumption::Roles => {
            let roles: Vec<String> = program.premises.roles.iter().copied().map(name).collect();
            let text = "nonempty, disjoint and of any size; other declared nodes exist and \
                have no role";
            format!("roles ({}) are {text}", roles.join(", "))
        }
        ProofAssumption::NoOtherNodes => "each node has a role or is declared by name".to_string(),
        ProofAssumption::Nodes(nodes) => format!(
            "the network includes {}",
            nodes.iter().map(|&node| program.show_value(node)).join(", ")
        ),
        ProofAssumption::NoNode(value) => {
            format!("no node is named {}", program.show_value(*value))
        }
        ProofAssumption::Serial(roles, nodes) => {
            format!("serial {}", roles_and_nodes(roles, nodes)).trim_end().to_string()
        }
        ProofAssumption::Faulty(roles, nodes) => {
            format!("faults occur only at {}", roles_and_nodes(roles, nodes))
        }
        ProofAssumption::Causal => {
            let names = relation_names(program, &program.delivery.causal);
            format!("causal {names}").trim_end().to_string()
        }
        ProofAssumption::Fifo if program.delivery.connections.is_empty() => "fifo".to_string(),
        ProofAssumption::Fifo => {
            let declaration = |relations: &Vec<RelationId>| {
                format!("fifo {}", relation_names(program, relations))
            };
            program.delivery.connections.iter().map(declaration).join("; ")
        }
        ProofAssumption::InputLimit(index) => {
            let rule = &program.environment.inputs[*index];
            let limit = rule.limit.expect("internal error: the limit of a rule that has none");
            format!(
                "may {} applies at most {} in the whole network",
                name(rule.relation),
                counted(limit.into(), "time")
            )
        }
        ProofAssumption::IntegerBounds(table) => {
            format!("the values that bound {table} are integers")
        }
        ProofAssumption::FiniteInputs(index) => {
            format!(
                "may {} applies finitely often",
                name(program.environment.inputs[*index].relation)
            )
        }
    }
}

/// Returns a part of the program without its line breaks.
pub(crate) fn on_one_line(sources: &SourceMap, span: Span) -> String {
    sources.text(span).split_whitespace().join(" ")
}

/// Returns the places of the rules that the audit of a proof did not reach, such as `lock.ded:7`.
/// The audit tests the prover's translation of each rule against the reference evaluator.
pub fn unexamined(sources: &SourceMap, rules: &BTreeSet<Span>) -> Vec<String> {
    let mut places: Vec<String> = rules.iter().map(|&span| sources.file_and_line(span)).collect();
    places.dedup();
    places
}

/// Returns the row that says what the audit has left out, if anything. `unexamined` has the places
/// from [`unexamined`].
pub(crate) fn audit_row(unexamined: &[String], is_cut_short: bool) -> Option<LabeledRow> {
    if is_cut_short {
        let text = "cut short by a limit: the proof stands, but was not fully tested against runs";
        return Some(LabeledRow::new("audit", text.to_string()));
    }
    if unexamined.is_empty() {
        return None;
    }
    let places = conjoined(unexamined, usize::MAX);
    Some(LabeledRow::new(
        "audit",
        format!("found no state in which to test the prover's translation of {places}"),
    ))
}
