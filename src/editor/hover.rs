//! What the editor shows about a relation: its columns, where its facts come from, and how they change over time.

use crate::document::Document;
use crate::names::{Kind, Occurrence, Role};
use crate::navigation::Name;
use crate::program::Program;
use analysis::Class;
use dedalus::program::{Kind as Source, RelationId};
use questions::answer::PolarityObject;
use questions::view::classification::changes;

/// The maximum number of reasons to show why a program is not in a smaller class.
const MOST_REASONS: usize = 3;

/// Returns a relation with its columns, as a declaration writes them, or else a rule, or else a fact.
pub fn signature<'a>(places: &[(&'a Document, &'a Occurrence)]) -> Option<&'a str> {
    let written = |role| {
        let mut of_role = places.iter().filter(move |(_, one)| one.role == role);
        of_role.find_map(|(document, one)| document.signature(one))
    };
    [Role::Declared, Role::Derived, Role::Used, Role::Given].into_iter().find_map(written)
}

/// Returns what is known about a name, in Markdown. `program` is the last version of the program that was analyzed.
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
    let Some((checked, analysis)) = &program.checked else {
        parts.push("Correct the errors in the program to see more.".to_string());
        return Some(parts.join("\n\n"));
    };
    let Some(id) = checked.relation_named(&name.text()) else { return Some(parts.join("\n\n")) };
    let relation = checked.relation(id);
    let columns = match relation.arity {
        0 => "no columns".to_string(),
        1 => "1 column".to_string(),
        more => format!("{more} columns"),
    };
    let kind = match relation.kind {
        _ if relation.observer => "an observer relation, which reads all nodes",
        Source::Static => "an input whose facts hold at every step",
        Source::Event => "an input whose facts hold at single steps (event)",
        Source::Idb => "derived by rules",
    };
    parts.push(format!("**Columns:** {columns} and the location  \n**Kind:** {kind}"));
    if let Some(object) = PolarityObject::new(checked, &program.sources, analysis, id) {
        parts.push(format!("**Over time:** {}", changes(&object.flags, object.standing)));
    }
    parts.push(class(program, analysis, id));
    Some(parts.join("\n\n"))
}

/// Returns the class of the program, and how the relation keeps it out of a smaller one.
fn class(program: &Program, analysis: &analysis::Analysis, id: RelationId) -> String {
    let class = analysis.classification.class;
    let mut text = format!("**Class of the program:** {class}");
    let reasons: Vec<_> = analysis.classification.reasons.iter().filter(|reason| reason.relation == id).collect();
    if class == Class::DedalusPlus || reasons.is_empty() {
        return text;
    }
    text.push_str(". This relation keeps it out of a smaller class:\n");
    for reason in reasons.iter().take(MOST_REASONS) {
        let line = program.sources.line_column(reason.span).0;
        text.push_str(&format!("\n- line {line}: {}. To change this: {}.", reason.message, reason.remedy));
    }
    if reasons.len() > MOST_REASONS {
        text.push_str(&format!("\n- and {} more: `watershed classify`", reasons.len() - MOST_REASONS));
    }
    text
}

fn code(text: &str) -> String {
    format!("```dedalus\n{text}\n```")
}
