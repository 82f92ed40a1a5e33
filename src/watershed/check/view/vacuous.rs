//! Shows rules that never fire, limits that end a livelock, and why a `reachable` property is
//! violated.

use super::properties;
use crate::check::Case;
use crate::check::vacuous::{DeadRule, FalseLiteral, Vacuity, doubtful, limit_in_run, unreached};
use crate::check::wrong_node::WrongNode;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Property;
use dedalus::source::{SourceMap, Span};
use report::document::{Block, Part, Row, Shown, Text};
use report::words::{counted, listed};
use verify::probe::Truth;

/// The maximum number of rules that a warning shows.
const MAX_RULES: usize = 12;

/// Returns a piece of the program in one line.
fn one_line(sources: &SourceMap, span: Span) -> String {
    sources.text(span).split_whitespace().collect::<Vec<_>>().join(" ")
}

fn quoted(sources: &SourceMap, span: Span) -> String {
    format!("`{}`", one_line(sources, span))
}

/// Returns whether the literal is a negated atom, whose position leaves out the negation. The atom
/// that stands for a `forall` has the position of all of it.
fn is_negated(sources: &SourceMap, dead: &DeadRule<'_>) -> bool {
    let text = sources.text(dead.literal);
    let is_forall = text.starts_with("forall") && text.contains("=>");
    !is_forall && dead.rule.negative.iter().any(|atom| atom.span == dead.literal)
}

/// Returns a clause that says why a rule never fires.
fn reason(sources: &SourceMap, dead: &DeadRule<'_>) -> String {
    let DeadRule { rule, literal, lacking } = *dead;
    let is_alone =
        lacking.is_some() || rule.positive.len() + rule.conditions.len() + rule.negative.len() <= 1;
    let together = if is_alone { "" } else { " together with the rest of the body" };
    let negation = if is_negated(sources, dead) { "notin " } else { "" };
    format!("`{negation}{}` is never true{together}", one_line(sources, literal))
}

fn never_fires(sources: &SourceMap, dead: &DeadRule<'_>) -> String {
    format!(
        "for {} never fires, because {}",
        quoted(sources, dead.rule.head.span),
        reason(sources, dead)
    )
}

/// Returns the warning about rules that never fire.
pub fn dead_rules(case: &Case<'_>) -> Option<Diagnostic> {
    let (first, others) = case.vacuity?.dead.split_first()?;
    let label = |dead: &DeadRule<'_>| match dead.lacking {
        Some(_) => "never true",
        None if is_negated(case.sources, dead) => {
            "such a fact exists whenever the rest of the body holds"
        }
        None => "never true together with the rest of the body",
    };
    let mut message = format!("the rule {}", never_fires(case.sources, first));
    if !others.is_empty() {
        let verb = if others.len() == 1 { "fires" } else { "fire" };
        message.push_str(&format!(
            "; {} never {verb} either",
            counted(others.len() as u64, "other rule")
        ));
    }
    let finding = Diagnostic::at(codes::VACUOUS_PROPERTY, first.literal, message, label(first));
    let finding = others
        .iter()
        .take(MAX_RULES - 1)
        .fold(finding, |all, dead| all.with(dead.literal, label(dead)));
    let (_, names) = properties(case.program, &doubtful(case.program, case.answer));
    let finding = finding.help(format!(
        "{names} may hold only because of that: check the names and numbers, and where messages are sent"
    ));
    Some(if others.len() < MAX_RULES {
        finding
    } else {
        finding.help("`--verbose` lists all rules")
    })
}

/// Returns the warning about a literal that makes a property hold.
pub fn false_literal(
    case: &Case<'_>,
    FalseLiteral { property, rule, literal, values }: &FalseLiteral<'_>,
) -> Diagnostic {
    let label = if values.is_some() {
        "false for all values of its columns"
    } else {
        "matches no fact of any run"
    };
    let message = format!(
        "this rule cannot violate `{}`, because {} is never true",
        case.program.show_property(property),
        quoted(case.sources, *literal)
    );
    let mut finding = Diagnostic::at(codes::CANNOT_FAIL, *literal, message, label);
    for (variable, values) in values.iter().flatten() {
        let values: Vec<String> =
            values.iter().map(|&value| format!("`{}`", case.program.show_value(value))).collect();
        let name = &rule.variables[variable.0 as usize];
        // An expression inside an atom is compared with a generated variable.
        let name = if case.sources.text(rule.span).contains(name) {
            format!("`{name}`")
        } else {
            "this column".into()
        };
        finding = finding
            .help(format!("in all runs, {name} is only ever {}", listed(&values, MAX_RULES)));
    }
    finding
        .help("check the constants, the variables and the order of columns; if this is intended, add `// allow: W0709`")
}

/// Returns the warning about a property that reads a relation at a node that never has it.
pub fn wrong_node(case: &Case<'_>, WrongNode { read, holders }: &WrongNode<'_>) -> Diagnostic {
    let program = case.program;
    let property = program.show_property(read.property);
    let relation = &program.relation(read.relation).name;
    let node = program.show_node(read.node);
    let holders: Vec<String> =
        holders.iter().map(|&holder| format!("`{}`", program.show_node(holder))).collect();

    let message = format!("`{property}` reads `{relation}` at `{node}`, which never has it");
    Diagnostic::at(codes::VACUOUS_GOAL, read.span, message, "matches no fact of any run")
        .help(format!("`{relation}` has facts at {}", listed(&holders, MAX_RULES)))
        .help("check the location; if this is intended, add `// allow: W0711`")
}

/// Returns the warning about limits that may end a livelock.
pub fn reached_limits(case: &Case<'_>) -> Option<Diagnostic> {
    const LABEL: &str = "stops the counter in some run";
    let limits = &case.vacuity?.limits;
    let (&first, others) = limits.split_first()?;
    let mut eventual = doubtful(case.program, case.answer);
    eventual.retain(|property| property.kind.is_eventual());
    let (_, names) = properties(case.program, &eventual);
    let texts: Vec<String> = limits.iter().map(|&limit| quoted(case.sources, limit)).collect();
    let noun = if others.is_empty() { "limit" } else { "limits" };
    let message = format!(
        "{names} may hold only because runs reach the {noun} {}",
        listed(&texts, MAX_RULES)
    );
    let finding = Diagnostic::at(codes::LIMIT_ENDS_RUN, first, message, LABEL);
    Some(others.iter().fold(finding, |all, &limit| all.with(limit, LABEL)).help(
        "if the real system has no such limit, it may go on forever: model it without the counter to find a livelock",
    ))
}

/// Returns the sentence about a limit that the first violating run reaches.
pub(super) fn limit_of_violation(case: &Case<'_>) -> Option<Text> {
    let (_, limit) = limit_in_run(case, case.answer.violations.first()?)?;
    let start =
        format!("In this run, a counter reaches its limit {} at ", quoted(case.sources, limit));
    let end = ". If the real system has no such limit, it may recover from this run.";
    Some(Text::from(start).and(Text::place(case.sources, limit)).and(end))
}

/// Returns how often each rule fires.
pub(super) fn counts<'a>(case: &Case<'_>) -> Option<Part<'a>> {
    let Vacuity { counts, steps, .. } = case.vacuity.filter(|found| !found.counts.is_empty())?;
    let rows = counts.iter().map(|&(rule, truth)| {
        let count = match truth {
            Truth::Sometimes(0) => "rarely".to_string(),
            Truth::Sometimes(steps) => steps.to_string(),
            Truth::Never => "never".to_string(),
            Truth::Unknown => "unknown".to_string(),
        };
        Row::new(
            count,
            Text::place(case.sources, rule.span)
                .and(format!(" {}", quoted(case.sources, rule.head.span))),
        )
    });
    let steps = counted(*steps as u64, "distinct local step");
    let heading = format!(
        "How often each rule fires, in {steps} of random runs (`never`: in no step of any run)"
    );
    Some(
        Part::new("rules", vec![Block::Rows(rows.collect())])
            .heading(heading)
            .shown(Shown::Verbose),
    )
}

/// Returns the sentences that say why a `reachable` property is violated.
pub fn why_unreached(case: &Case<'_>, property: &Property) -> Vec<Text> {
    let mut sentences = vec![
        format!("No run has a fact of `{}`.", case.program.relation(property.relation).name).into(),
    ];
    let obstacles = case.vacuity.iter().flat_map(|found| &found.obstacles);
    sentences.extend(obstacles.filter(|(other, _)| other == property).map(|(_, dead)| {
        let rule = Text::from("The rule at ").and(Text::place(case.sources, dead.rule.span));
        rule.and(format!(" {}.", never_fires(case.sources, dead)))
    }));
    sentences
}

/// Returns the sentences about all violated `reachable` properties.
pub fn all_unreached(case: &Case<'_>) -> Vec<Text> {
    unreached(case.program, case.answer)
        .into_iter()
        .flat_map(|property| why_unreached(case, property))
        .collect()
}
