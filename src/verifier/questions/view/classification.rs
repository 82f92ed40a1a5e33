//! Describes what the rules alone say about a program: its class (the smallest sublanguage that
//! contains it), its *points of order* (literals whose truth depends on which messages have
//! arrived), and the *polarity* of its relations (how their facts change over time).

use super::scope::free_inputs;
use crate::json::polarity;
use crate::keywords::OutputStanding;
use classifier::outputs::{confluent_outputs, possible_races};
use classifier::{Analysis, Class, Construct, Exclusion, order, strata};
use dedalus::program::{HelperKind, Program, RelationId, RelationKind};
use dedalus::source::{FileId, SourceMap, Span};
use itertools::Itertools;
use render::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility, Text};
use render::style::Tone;
use render::words::{conjoined, counted, listed};
use std::collections::{BTreeMap, BTreeSet};
use verify::read::{AnalyzedProgram, LOCATION_MARKER};

/// The summary names at most this many relations in each row.
const MAX_NAMES: usize = 3;

/// The summary names at most this many outputs in each row.
const MAX_OUTPUTS: usize = 5;

/// Returns the answer of `classify`. Unless it is verbose, it fits on a screen.
pub fn document(model: &AnalyzedProgram, is_verbose: bool) -> Document<'_> {
    let AnalyzedProgram { sources, program, analysis } = model;
    let mut rows = guarantee_rows(program, analysis);
    if !is_verbose {
        rows.extend(warnings_row(program, analysis));
    }

    let mut parts = vec![super::rows("answer", rows)];
    if is_verbose {
        parts.push(super::rows("relations", relation_rows(program)));
        parts.extend(details(program, sources, analysis, PartVisibility::Always));
        parts.push(polarities(program, sources, analysis));
    } else if !analysis.classification.reasons.is_empty() {
        let summary = super::rows("class", construct_rows(model));
        parts.push(summary.heading("What keeps the program out of a smaller class"));
        let hint = "`-v` lists every place, and the rules in which message order can matter.";
        parts.push(DocumentPart::new("class", vec![Block::Text(hint.into())]));
    }

    let points = analysis.spans_of_points();
    parts.push(DocumentPart::program(sources, points));
    Document { headline: headline(program, analysis), parts, ..Document::default() }
}

/// Returns what the form of the rules guarantees.
fn guarantee_rows(program: &Program, analysis: &Analysis) -> Vec<LabeledRow> {
    let mut rows = match analysis.theorem {
        Some(theorem) => {
            let source = theorem.source();
            let argument = theorem.argument();
            let text = format!("for any number of nodes and any input ({source}): {argument}");
            vec![LabeledRow::new("confluent", text)]
        }
        None => output_rows(program, analysis),
    };
    if analysis.always_stabilizes() {
        rows.push(LabeledRow::new("stabilizes", "in every fair run, the facts stop changing"));
    }
    rows
}

/// Counts the warnings of the analysis, which would not fit into the summary.
fn warnings_row(program: &Program, analysis: &Analysis) -> Option<LabeledRow> {
    let warnings = analysis.warnings(program);
    if warnings.is_empty() {
        return None;
    }
    let count = warnings.len();
    let codes = warnings.iter().map(|warning| warning.code.0).sorted().dedup().join(", ");
    let text = format!("{count} about how facts change over time, shown by `-v` ({codes})");
    Some(LabeledRow::new("warnings", text))
}

/// Says which outputs are confluent by their form, for a program that no theorem covers as a whole.
fn output_rows(program: &Program, analysis: &Analysis) -> Vec<LabeledRow> {
    let guaranteed = BTreeSet::from_iter(confluent_outputs(program, analysis));
    let mut confluent = Vec::new();
    let mut open = Vec::new();
    for &output in &program.outputs {
        // Without a declaration, every relation is an output, but only state is of interest.
        let is_state = !program.is_event(output) && !analysis.polarity.flags(output).is_constant();
        if program.outputs_declared || is_state {
            let names = if guaranteed.contains(&output) { &mut confluent } else { &mut open };
            names.push(program.quote_relation(output));
        }
    }

    let mut rows = Vec::new();
    if !confluent.is_empty() {
        let names = conjoined(&confluent, MAX_OUTPUTS);
        let text = format!("{names}, on any network, for the same inputs and without faults");
        rows.push(LabeledRow::new("confluent", text));
    }
    if !open.is_empty() {
        let text = format!("{} may depend on timing", conjoined(&open, MAX_OUTPUTS));
        rows.push(LabeledRow::new("unknown", text));
    }
    rows
}

/// Returns a row for each construct that may race, or that keeps the program out of the next
/// smaller class, with the first place of each relation.
fn construct_rows(model: &AnalyzedProgram) -> Vec<LabeledRow> {
    let AnalyzedProgram { program, analysis, .. } = model;
    let classification = &analysis.classification;
    let smaller =
        if classification.class == Class::Dedalus { Class::DedalusS } else { Class::DedalusPlus };
    let (switched_off, active): (Vec<_>, Vec<_>) =
        classification.against(smaller).partition(|reason| reason.is_switched_off(program));

    // Even a table that is stratified is a likely place for a race.
    let tables =
        classification.reasons.iter().filter(|reason| reason.construct == Construct::Table);
    let shown = tables.chain(possible_races(program, analysis)).chain(active.iter().copied());
    let mut by_construct: BTreeMap<Construct, Vec<&Exclusion>> = BTreeMap::new();
    for reason in shown {
        // The row of tables says enough about them.
        if reason.construct == Construct::Table || !program.is_table(reason.relation) {
            by_construct.entry(reason.construct).or_default().push(reason);
        }
    }

    let mut rows = Vec::new();
    for (construct, reasons) in by_construct {
        let (label, problem) = describe_construct(construct, &reasons);
        rows.push(LabeledRow::new(label, places(model, &reasons).and(": ").and(problem)));
    }
    if active.is_empty() {
        let text = places(model, &switched_off).and(": only in rules that are switched off");
        rows.push(LabeledRow::new("unused", text));
    }
    rows
}

/// Lists the first few relations of `reasons`, each with its first line.
fn places(model: &AnalyzedProgram, reasons: &[&Exclusion]) -> Text {
    let AnalyzedProgram { sources, program, .. } = model;
    let reasons = reasons
        .iter()
        .unique_by(|reason| program.source_relation(subject(program, reason)))
        .collect_vec();

    let mut text = Text::default();
    for (index, reason) in reasons.iter().take(MAX_NAMES).enumerate() {
        let separator = if index == 0 { "" } else { ", " };
        let name = program.describe_relation(subject(program, reason));
        text = text.and(format!("{separator}{name} (")).and(line(sources, reason.span)).and(")");
    }
    if reasons.len() > MAX_NAMES {
        text = text.and(format!(" and {} more", reasons.len() - MAX_NAMES));
    }
    text
}

/// Returns the relation by which the summary names a reason. A comprehension goes by its own name,
/// because its rule also reads the atoms around it, which it does not aggregate.
fn subject(program: &Program, reason: &Exclusion) -> RelationId {
    let head = reason.rule.map(|rule| program.rules[rule].head.relation);
    head.filter(|&head| program.collects_elements(head)).unwrap_or(reason.relation)
}

/// Returns the label of a construct's row, and what is the matter with the `reasons` in it.
fn describe_construct(
    construct: Construct,
    reasons: &[&Exclusion],
) -> (&'static str, &'static str) {
    let all_on_cycles = reasons.iter().all(|reason| reason.keeps_out_of == Class::DedalusS);
    let nonmonotonic = if all_on_cycles { "on a cycle" } else { "not monotonic" };
    match construct {
        Construct::Table => ("tables", "mutable"),
        Construct::Input => ("inputs", "can come at any time"),
        Construct::Timer => ("timers", "can fire at any time"),
        Construct::Event => ("facts", "given for a single step"),
        Construct::Message => ("messages", "visible only on arrival"),
        Construct::Lattice => ("lattices", "not in plain Dedalus"),
        Construct::Negation => ("negation", nonmonotonic),
        Construct::Aggregate => ("aggregates", nonmonotonic),
    }
}

/// Returns a link to a line, which names its file unless that is the first one.
fn line(sources: &SourceMap, span: Span) -> Text {
    if span.file != FileId(0) {
        return Text::place(sources, span);
    }
    let (line, _) = sources.line_column(span);
    Text::linked(format!("line {line}"), sources, span)
}

fn relation_rows(program: &Program) -> Vec<LabeledRow> {
    let inputs = free_inputs(program).chain(program.premises.fixed.iter().copied());
    let mut rows = vec![LabeledRow::new("inputs", with_kinds(program, inputs))];
    for (stratum, relations) in strata::by_stratum(program).iter().enumerate() {
        let names = relations.iter().map(|&id| &program.relation(id).name).join(", ");
        rows.push(LabeledRow::new(format!("stratum {stratum}"), names));
    }
    rows
}

/// Returns a sentence about a problem, and another one about its remedy if there is one.
pub fn with_remedy(problem: &str, remedy: Option<&str>) -> String {
    match remedy {
        Some(remedy) => format!("{problem}. To avoid this, {remedy}."),
        None => format!("{problem}."),
    }
}

/// Returns the first line of the answer of `classify`: the class, and whether the form of the rules
/// guarantees confluence. The class alone does not decide that, in either direction.
fn headline(program: &Program, analysis: &Analysis) -> Headline {
    let class = analysis.classification.class;
    let races = possible_races(program, analysis);

    let meaning = if program.outputs.is_empty() {
        "the program has no outputs that could depend on timing".to_string()
    } else if confluent_outputs(program, analysis) == program.outputs {
        "the form of these rules guarantees confluence, on any network without faults".to_string()
    } else if let Some(race) = races.iter().min_by_key(|race| race.construct) {
        let consequence = if class == Class::DedalusS {
            "and if `check` finds that it does, coordination can make the program confluent"
        } else {
            "so the form of the rules does not guarantee confluence"
        };
        format!("timing may affect {}, {consequence}", describe_race(program, race))
    } else {
        "the form of the rules does not guarantee confluence".to_string()
    };
    Headline::new(class.name(), Tone::Strong, meaning)
}

/// Names a table, a negation or an aggregate, as in "the negation of `live`".
fn describe_race(program: &Program, race: &Exclusion) -> String {
    let relation = subject(program, race);
    let name = program.describe_relation(relation);
    match (program.helper_kind(relation), race.construct) {
        (Some(HelperKind::Forall | HelperKind::Comprehension(_) | HelperKind::Once), _) => name,
        (_, Construct::Table) => format!("the table {name}"),
        (_, Construct::Negation) => format!("the negation of {name}"),
        _ if program.merges(relation) => format!("the value of {name}"),
        _ => format!("the aggregate over {name}"),
    }
}

/// Returns the row with the class, and the first reason why the program is not in a smaller class.
pub fn row(sources: &SourceMap, analysis: &Analysis) -> LabeledRow {
    let classification = &analysis.classification;
    let name = classification.class.name();
    let smaller = match classification.class {
        Class::DedalusPlus => return LabeledRow::new("class", name),
        Class::DedalusS => Class::DedalusPlus,
        Class::Dedalus => Class::DedalusS,
    };

    let against: Vec<_> = classification.against(smaller).collect();
    let Some(first) = against.first() else { return LabeledRow::new("class", name) };
    let more = match against.len() - 1 {
        0 => String::new(),
        more => format!("; {}: `watershed classify`", counted(more as u64, "more reason")),
    };
    let reason = Text::from(format!("{name}, not {}: {} (", smaller.name(), first.message));
    LabeledRow::new("class", reason.and(Text::place(sources, first.span)).and(format!("{more})")))
}

/// Returns the input relations whose facts a proof varies, each with the kind of its facts.
pub fn inputs(program: &Program) -> String {
    with_kinds(program, free_inputs(program))
}

fn with_kinds(program: &Program, inputs: impl Iterator<Item = RelationId>) -> String {
    let relations = inputs.map(|id| program.relation(id));
    let named = relations.map(|relation| match relation.kind {
        RelationKind::Event => format!("{} (event)", relation.name),
        _ => format!("{} (constant)", relation.name),
    });
    listed(&named.collect::<Vec<_>>(), usize::MAX)
}

/// Returns all reasons with their remedies, the points of order, and the unguarded joins.
pub fn details<'a>(
    program: &Program,
    sources: &SourceMap,
    analysis: &Analysis,
    shown: PartVisibility,
) -> Vec<DocumentPart<'a>> {
    let located = |span| Text::place(sources, span).and(": ");
    let mut parts = Vec::new();
    for (class, heading) in [
        (Class::DedalusPlus, "Why the program is not in dedalus+"),
        (Class::DedalusS, "Why the program is in neither dedalus-s nor dedalus+"),
    ] {
        let mut reasons = Vec::new();
        for reason in &analysis.classification.reasons {
            if reason.keeps_out_of == class {
                let text = with_remedy(&reason.message, reason.remedy.as_deref());
                reasons.push(located(reason.span).and(text));
            }
        }
        parts.extend(list("class", heading, reasons));
    }

    let points = order::written_points(program, &analysis.points_of_order).into_iter();
    let points = points.map(|point| located(point.span).and(point.message));
    parts.extend(list("points of order", "Points of order", points.collect()));

    let mut joins = Vec::new();
    for join in order::written_meetings(program, &analysis.meetings) {
        let place = join.literals.first().map_or_else(Text::default, |&span| located(span));
        joins.push(place.and(with_remedy(&join.message, join.guard.as_deref())));
    }
    parts.extend(list("points of order", "Joins that depend on message timing", joins));

    parts.into_iter().map(|part| part.with_visibility(shown)).collect()
}

fn list<'a>(name: &'static str, heading: &str, items: Vec<Text>) -> Option<DocumentPart<'a>> {
    if items.is_empty() {
        return None;
    }
    Some(DocumentPart::new(name, vec![Block::List(items)]).heading(heading))
}

/// Returns how the facts of each relation change over time, and what prevents a guarantee.
pub fn polarities<'a>(
    program: &Program,
    sources: &SourceMap,
    analysis: &Analysis,
) -> DocumentPart<'a> {
    let mut rows = Vec::new();
    for relation in polarity(program, sources, analysis) {
        if relation.relation == LOCATION_MARKER {
            continue;
        }
        let changes = changes(&relation.flags, relation.standing);
        rows.push((Tone::Strong, vec![relation.relation, changes]));
        if let Some(spoiler) = relation.spoiler {
            let place = spoiler.place.short().unwrap_or_default();
            rows.push((
                Tone::Faint,
                vec![String::new(), format!("  {place}: {}", spoiler.message)],
            ));
        }
    }

    let header = vec![String::new(), String::new()];
    DocumentPart::new("polarity", vec![Block::Table(header, rows)])
        .heading("How each relation changes over time")
}

/// Returns in words how the facts of a relation change over time. `flags` and `standing` are those
/// of its JSON object.
pub fn changes(flags: &[&str], standing: OutputStanding) -> String {
    // A relation that neither loses nor gains facts is constant, which implies the other flags.
    if flags.contains(&"up") && flags.contains(&"down") {
        return "constant".to_string();
    }

    let occurs_is_implied = flags.contains(&"up") || flags.contains(&"timed");
    let mut phrases = Vec::new();
    for &flag in flags {
        phrases.push(match flag {
            "up" => "grow-only",
            "down" => "shrink-only",
            "timed" => "depends only on the local clock",
            "occurs" if occurs_is_implied => continue,
            "occurs" => "each fact appears in all fair runs or in none",
            _ => flag,
        });
    }
    match standing {
        OutputStanding::Flagged => {}
        OutputStanding::Ends => phrases.push("ends"),
        OutputStanding::Settles => phrases.push("stabilizes"),
        OutputStanding::Open => phrases.push("unknown"),
    }
    phrases.join("; ")
}
