//! Describes what the rules alone say about a program: its class (the smallest sublanguage that
//! contains it), its *points of order* (literals whose truth depends on which messages have
//! arrived), and the *polarity* of its relations (how their facts change over time).

use crate::json::polarity;
use crate::keywords::OutputStanding;
use analysis::{Analysis, Class, strata};
use dedalus::program::{Program, RelationKind};
use dedalus::source::SourceMap;
use itertools::Itertools;
use report::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility, Text};
use report::style::Tone;
use report::words::{counted, listed};
use std::collections::BTreeSet;
use verify::read::LOCATION_MARKER;

/// Returns the answer of `classify`.
pub fn document<'a>(
    program: &'a Program,
    sources: &'a SourceMap,
    analysis: &'a Analysis,
) -> Document<'a> {
    let mut rows = Vec::new();
    if let Some(theorem) = analysis.theorem {
        rows.push(LabeledRow::new(
            "confluent",
            format!(
                "for any number of nodes and any input ({}): {}",
                theorem.source, theorem.argument
            ),
        ));
    }
    rows.push(LabeledRow::new("inputs", inputs(program)));
    for (stratum, relations) in strata::by_stratum(program).iter().enumerate() {
        let names: Vec<String> =
            relations.iter().map(|&id| program.relation(id).name.clone()).collect();
        rows.push(LabeledRow::new(format!("stratum {stratum}"), listed(&names, usize::MAX)));
    }

    let mut parts = vec![DocumentPart::new("relations", vec![Block::Rows(rows)])];
    parts.extend(details(program, sources, analysis, PartVisibility::Always));
    parts.push(polarities(program, sources, analysis));
    if analysis.always_stabilizes() {
        let sentence = "Every node stabilizes in every fair run: its facts stop changing.";
        parts.push(DocumentPart::new("stability", vec![Block::Text(sentence.into())]));
    }
    Document { headline: headline(analysis.classification.class), parts, ..Document::default() }
}

/// Returns the first line of the answer of `classify`.
pub fn headline(class: Class) -> Headline {
    let meaning = match class {
        Class::DedalusPlus => {
            "there are no input events, every message is persisted, and only inputs are negated \
             or aggregated"
        }
        Class::DedalusS => {
            "there are no input events, every message is persisted, and negation and aggregation \
             are stratified"
        }
        Class::Dedalus => {
            "the program needs the full language, so its class does not guarantee confluence"
        }
    };
    Headline::new(class.name(), Tone::Strong, meaning)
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

/// Returns the input relations, each with the kind of its facts.
pub fn inputs(program: &Program) -> String {
    let relations = program.relations.iter().filter(|relation| {
        relation.is_edb() && !relation.builtin && relation.name != LOCATION_MARKER
    });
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
                let text = format!("{}. To avoid this, {}.", reason.message, reason.remedy);
                reasons.push(located(reason.span).and(text));
            }
        }
        parts.extend(list("class", heading, reasons));
    }

    // A comprehension is written out as two literals, which the user knows as one.
    let points = analysis.points_of_order.iter().unique_by(|point| (point.span, &point.message));
    let points = points.map(|point| located(point.span).and(point.message.clone()));
    parts.extend(list("points of order", "Points of order", points.collect()));

    // The rules that apply writes to a table are generated, and already listed as points of order.
    let mut joins = Vec::new();
    for join in analysis.meetings.iter().filter(|join| !program.maintains_table(join.rule)) {
        let place = join.literals.first().map_or_else(Text::default, |&span| located(span));
        joins.push(place.and(format!("{}. To avoid this, {}.", join.message, join.guard)));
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
    let generated: BTreeSet<&String> =
        program.helpers.iter().map(|&id| &program.relation(id).name).collect();
    for relation in polarity(program, sources, analysis) {
        if generated.contains(&relation.relation) || relation.relation == LOCATION_MARKER {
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
