//! Shows rules that never fire, limits that end a livelock, and why a `reachable` property is
//! violated.

use super::property_names;
use crate::check::CheckCase;
use crate::check::vacuous::{
    DeadRule, FalseLiteral, Vacuity, limit_in_run, possibly_vacuous, unreached,
};
use crate::view::scope::on_one_line;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{HelperKind, Program, Property};
use dedalus::source::{SourceMap, Span};
use render::document::{Block, DocumentPart, LabeledRow, PartVisibility, Text};
use render::words::{counted, listed};
use verify::probe::BodyTruth;

/// The maximum number of rules, values, nodes or limits that a warning lists.
const MAX_LISTED: usize = 12;

fn quoted(sources: &SourceMap, span: Span) -> String {
    format!("`{}`", on_one_line(sources, span))
}

/// Returns whether a quote of the blamed literal needs `notin` in front, because the span of a
/// negated atom leaves it out. A `forall` becomes a negated atom too, but its span is complete.
fn is_written_with_notin(program: &Program, dead: &DeadRule<'_>) -> bool {
    let mut blamed = dead.rule.negative.iter().filter(|atom| atom.span == dead.literal);
    blamed.any(|atom| {
        program.helper_kind(program.original(atom.relation)) != Some(HelperKind::Forall)
    })
}

/// Returns a clause that says why a rule never fires.
fn reason(program: &Program, sources: &SourceMap, dead: &DeadRule<'_>) -> String {
    let DeadRule { rule, literal, lacking } = *dead;
    let is_alone =
        lacking.is_some() || rule.positive.len() + rule.conditions.len() + rule.negative.len() <= 1;
    let together = if is_alone { "" } else { " together with the rest of the body" };
    let negation = if is_written_with_notin(program, dead) { "notin " } else { "" };
    format!("`{negation}{}` is never true{together}", on_one_line(sources, literal))
}

/// Returns the rest of a sentence that starts with "the rule".
pub(crate) fn never_fires(program: &Program, sources: &SourceMap, dead: &DeadRule<'_>) -> String {
    format!(
        "for {} never fires, because {}",
        quoted(sources, dead.rule.head.span),
        reason(program, sources, dead)
    )
}

/// Returns the warning about rules that never fire.
pub(crate) fn dead_rules(case: &CheckCase<'_>) -> Option<Diagnostic> {
    let (first, others) = case.vacuity?.dead.split_first()?;
    let label = |dead: &DeadRule<'_>| match dead.lacking {
        Some(_) => "never true",
        None if is_written_with_notin(case.program, dead) => {
            "such a fact exists whenever the rest of the body holds"
        }
        None => "never true together with the rest of the body",
    };

    let mut message = format!("the rule {}", never_fires(case.program, case.sources, first));
    if !others.is_empty() {
        let verb = if others.len() == 1 { "fires" } else { "fire" };
        let rules = counted(others.len() as u64, "other rule");
        message += &format!("; {rules} never {verb} either");
    }
    let mut warning = Diagnostic::at(codes::VACUOUS_PROPERTY, first.literal, message, label(first));
    for dead in others.iter().take(MAX_LISTED - 1) {
        warning = warning.with_label(dead.literal, label(dead));
    }

    let names = property_names(case.program, &possibly_vacuous(case.program, case.answer));
    warning = warning.help(format!(
        "{names} may hold only because of that: check the names and numbers, and where messages \
         are sent"
    ));
    if others.len() >= MAX_LISTED {
        warning = warning.help("`--verbose` lists all rules");
    }
    Some(warning)
}

/// Returns the warning about a literal that makes a property hold.
pub(crate) fn false_literal(
    case: &CheckCase<'_>,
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
    let mut warning = Diagnostic::at(codes::CANNOT_FAIL, *literal, message, label);

    for (variable, values) in values.iter().flatten() {
        let values: Vec<String> =
            values.iter().map(|&value| format!("`{}`", case.program.show_value(value))).collect();
        let name = &rule.variables[*variable];
        // An expression inside an atom is compared with a generated variable.
        let name = if case.sources.text(rule.span).contains(name) {
            format!("`{name}`")
        } else {
            "this column".into()
        };
        warning = warning
            .help(format!("in all runs, {name} is only ever {}", listed(&values, MAX_LISTED)));
    }
    warning.help(
        "check the constants, the variables and the order of columns; if this is \
         intended, add `// allow: W0709`",
    )
}

/// Returns the warning about limits that may end a livelock.
pub(crate) fn reached_limits(case: &CheckCase<'_>) -> Option<Diagnostic> {
    const LABEL: &str = "stops the counter in some run";
    let limits = &case.vacuity?.limits;
    let (&first, others) = limits.split_first()?;

    let mut eventual = possibly_vacuous(case.program, case.answer);
    eventual.retain(|property| property.kind.is_eventual());
    let names = property_names(case.program, &eventual);
    let texts: Vec<String> = limits.iter().map(|&limit| quoted(case.sources, limit)).collect();
    let noun = if others.is_empty() { "limit" } else { "limits" };
    let message = format!(
        "{names} may hold only because runs reach the {noun} {}",
        listed(&texts, MAX_LISTED)
    );

    let mut warning = Diagnostic::at(codes::LIMIT_ENDS_RUN, first, message, LABEL);
    for &limit in others {
        warning = warning.with_label(limit, LABEL);
    }
    Some(
        warning
            .help(
                "if the real system has no such limit, it may go on forever: model it without the \
         counter to find a livelock",
            )
            .help("if the limit is part of the design, write `// allow: W2130` above this rule"),
    )
}

/// Returns the sentence about a limit that the first violating run reaches.
pub(super) fn limit_of_violation(case: &CheckCase<'_>) -> Option<Text> {
    let limit = limit_in_run(case, case.answer.violations.first()?)?;
    let start =
        format!("In this run, a counter reaches its limit {} at ", quoted(case.sources, limit));
    let end = ". If the real system has no such limit, it may recover from this run.";
    Some(Text::from(start).and(Text::place(case.sources, limit)).and(end))
}

/// Returns how often each rule fires.
pub(super) fn firing_counts<'a>(case: &CheckCase<'_>) -> Option<DocumentPart<'a>> {
    let Vacuity { counts, steps, .. } = case.vacuity?;
    if counts.is_empty() {
        return None;
    }

    let mut rows = Vec::new();
    for &(rule, truth) in counts {
        let count = match truth {
            // The search saw the rule fire, but no random run did.
            BodyTruth::Sometimes(0) => "rarely".to_string(),
            BodyTruth::Sometimes(steps) => steps.to_string(),
            BodyTruth::Never => "never".to_string(),
            BodyTruth::Unknown => "unknown".to_string(),
        };
        let head = quoted(case.sources, rule.head.span);
        rows.push(LabeledRow::new(
            count,
            Text::place(case.sources, rule.span).and(format!(" {head}")),
        ));
    }

    let steps = counted(*steps as u64, "distinct local step");
    let heading = format!(
        "How often each rule fires, in {steps} of random runs (`never`: in no step of any \
         run)"
    );
    Some(
        DocumentPart::new("rules", vec![Block::Rows(rows)])
            .heading(heading)
            .with_visibility(PartVisibility::Verbose),
    )
}

/// Returns the sentences that say why a `reachable` property is violated.
pub(crate) fn why_unreached(case: &CheckCase<'_>, property: &Property) -> Vec<Text> {
    let name = &case.program.relation(property.relation).name;
    let mut sentences = vec![format!("No run has a fact of `{name}`.").into()];
    if case.program.environment.inputs.iter().any(|input| input.limit.is_some()) {
        sentences.push("It may take more inputs than the limits after `may` allow.".into());
    }
    let Some(vacuity) = case.vacuity else { return sentences };
    for (unreached, dead) in &vacuity.unreached_causes {
        if unreached == property {
            let start = Text::from("The rule at ").and(Text::place(case.sources, dead.rule.span));
            sentences
                .push(start.and(format!(" {}.", never_fires(case.program, case.sources, dead))));
        }
    }
    sentences
}

/// Returns the sentences about all violated `reachable` properties.
pub(crate) fn all_unreached(case: &CheckCase<'_>) -> Vec<Text> {
    unreached(case.program, case.answer)
        .into_iter()
        .flat_map(|property| why_unreached(case, property))
        .collect()
}
