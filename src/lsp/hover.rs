//! What the editor shows about a relation: its columns, where its facts come from, and how they
//! change over time.

use crate::document::Document;
use crate::names::{Kind, Occurrence, Role};
use crate::navigation::Name;
use crate::program::Program;
use analysis::{Analysis, Class};
use dedalus::program::{self, Kind as Source, RelationId};
use dedalus::source::SourceMap;
use std::collections::BTreeMap;
use std::ops::Range;
use watershed::json::PolarityObject;
use watershed::view::classification::changes;

/// The maximum number of reasons to show why a program is not in a smaller class.
const MAX_REASONS: usize = 3;

/// What the words for the environment of a protocol mean.
const WORDS: [(&str, &str); 7] = [
    (
        "nodes",
        "`nodes replica[3], lock;` declares the network. A role also gives the facts `replica(replica1)` and so on.",
    ),
    (
        "timer",
        "An `@async` rule sets a timer, and `delete` cancels it. So does a restart, unless it is `durable`.",
    ),
    (
        "timely",
        "Timeouts are eventually long enough: a timer waits until the system is quiescent or busy forever.",
    ),
    (
        "history",
        "A history relation records past events, like a ghost variable. It has no location, and only \
     properties depend on it.",
    ),
    ("reachable", "This property holds if the relation is nonempty in some reachable state."),
    (
        "may",
        "An input that may occur while the body is true. The number caps its occurrences across all nodes.",
    ),
    (
        "must",
        "A weakly fair action: enabled while the body is true, and eventually taken if it stays enabled.",
    ),
];

/// Returns the byte range and the meaning of the word that starts an item, if `offset` is in it.
pub fn keyword(document: &Document, offset: usize) -> Option<(Range<usize>, String)> {
    let (start, item) = (document.item_range(offset)?.start, document.item(offset)?);
    let first = item.split(|c: char| !c.is_ascii_alphanumeric()).next()?;
    let (word, meaning) =
        WORDS.iter().find(|(word, _)| *word == first && offset <= start + word.len())?;
    Some((start..start + word.len(), meaning.to_string()))
}

/// Returns a relation with its columns, as a declaration writes them, or else a rule, or else a
/// fact.
pub fn signature<'a>(places: &[(&'a Document, &'a Occurrence)]) -> Option<&'a str> {
    let written = |role| {
        let mut of_role = places.iter().filter(move |(_, one)| one.role == role);
        of_role.find_map(|(document, one)| document.signature(one))
    };
    [Role::Declared, Role::Derived, Role::Used, Role::Given].into_iter().find_map(written)
}

/// Returns what is known about a name, in Markdown. `program` is the last version of the program
/// that was analyzed.
pub fn text(name: &Name<'_>, program: &Program) -> Option<String> {
    let places = name.places();
    if name.occurrence.kind != Kind::Relation {
        // The declaration of a node, a value, a function or a type says everything.
        let (document, one) = places.iter().find(|(_, one)| one.role == Role::Declared)?;
        let is_local = matches!(one.kind, Kind::Variable(_));
        return document.item(one.bytes.start).filter(|_| !is_local).map(code);
    }
    let signature = signature(&places).map_or_else(|| name.text().into_owned(), str::to_string);
    let mut parts = vec![code(&signature)];
    match &program.relations {
        Some(relations) => parts.extend(relations.get(&*name.text()).cloned()),
        None => parts.push("Correct the errors in the program to see more.".to_string()),
    }
    Some(parts.join("\n\n"))
}

/// Returns what the analysis says about each relation of a program, in Markdown.
pub fn relations(
    checked: &program::Program,
    sources: &SourceMap,
    analysis: &Analysis,
) -> BTreeMap<String, String> {
    let mut reasons = vec![Vec::new(); checked.relations.len()];
    for reason in &analysis.classification.reasons {
        let line = sources.line_column(reason.span).0;
        reasons[reason.relation.0 as usize]
            .push(format!("line {line}: {}. To change this: {}.", reason.message, reason.remedy));
    }
    let own = (0..).zip(&checked.relations).filter(|(_, relation)| !relation.builtin);
    let text = |id: u32| {
        let class = class(analysis.classification.class, &reasons[id as usize]);
        format!("{}\n\n{class}", facts(checked, sources, analysis, RelationId(id)))
    };
    own.map(|(id, relation)| (relation.name.clone(), text(id))).collect()
}

/// Returns the columns and the kind of a relation, and how its facts change.
fn facts(
    checked: &program::Program,
    sources: &SourceMap,
    analysis: &Analysis,
    id: RelationId,
) -> String {
    let relation = checked.relation(id);
    let columns = match relation.arity {
        0 => "no columns".to_string(),
        _ if checked.columns.contains_key(&id) => {
            format!("`{}`", checked.columns[&id].names.join("`, `"))
        }
        1 => "1 column".to_string(),
        more => format!("{more} columns"),
    };
    let kind = match relation.kind {
        _ if checked.is_history(id) => "history, which records past events",
        _ if checked.is_timer(id) => "a timer",
        _ if checked.may_rules().any(|rule| rule.relation == id) => "an input that may occur",
        _ if checked.environment.inputs.iter().any(|rule| rule.relation == id) => {
            "a step that must be taken"
        }
        _ if checked.environment.unlocated.contains(&id) => {
            "an observer relation about the whole network"
        }
        _ if relation.observer => "an observer relation, which reads all nodes",
        Source::Static => "an input whose facts hold at every step",
        Source::Event => "an input whose facts hold at single steps (event)",
        Source::Idb => "derived by rules",
    };
    let location =
        if checked.environment.unlocated.contains(&id) { "no location" } else { "the location" };
    let mut text = format!("**Columns:** {columns} and {location}  \n**Kind:** {kind}");
    if checked.is_event(id) {
        text.push_str("  \n**In properties:** an event relation, whose facts stay visible until the node's next step");
    }
    if let Some(object) = PolarityObject::new(checked, sources, analysis, id) {
        text.push_str(&format!("\n\n**Over time:** {}", changes(&object.flags, object.standing)));
    }
    text
}

/// Returns the class of the program, with the reasons why a relation keeps it out of a smaller one.
fn class(class: Class, reasons: &[String]) -> String {
    let mut text = format!("**Class of the program:** {class}");
    if class == Class::DedalusPlus || reasons.is_empty() {
        return text;
    }
    text.push_str(". This relation keeps it out of a smaller class:\n");
    for reason in reasons.iter().take(MAX_REASONS) {
        text.push_str(&format!("\n- {reason}"));
    }
    if reasons.len() > MAX_REASONS {
        text.push_str(&format!(
            "\n- and {} more: `watershed classify`",
            reasons.len() - MAX_REASONS
        ));
    }
    text
}

fn code(text: &str) -> String {
    format!("```dedalus\n{text}\n```")
}
