//! What the editor shows about a relation: its columns, where its facts come from, and how they
//! change over time.

use crate::document::TextDocument;
use crate::names::{NameKind, NameRole};
use crate::navigation::{Reference, SelectedName};
use crate::program::AnalyzedProgram;
use classifier::{Analysis, Class};
use dedalus::program::{Program, RelationId, RelationKind, Spelling};
use dedalus::source::SourceMap;
use itertools::Itertools;
use model::ColumnKinds;
use model::Model;
use questions::json::PolarityObject;
use questions::view::classification::{changes, with_remedy};
use std::collections::BTreeMap;
use std::ops::Range;

/// The maximum number of reasons to show why a program is not in a smaller class, which is a more
/// restricted sublanguage such as Dedalus+.
const MAX_REASONS: usize = 3;

/// The keywords that describe the environment of a protocol, with their explanations.
const KEYWORDS: [(&str, &str); 7] = [
    (
        "nodes",
        "`nodes replica[3], lock;` declares the network. A role also gives the facts \
         `replica(replica1)` and so on.",
    ),
    (
        "timer",
        "An `@async` rule sets a timer, and `delete` cancels it. So does a restart, unless it is \
         `durable`.",
    ),
    (
        "timely",
        "Timeouts are eventually long enough: a timer waits until the system is quiescent or \
         busy forever.",
    ),
    (
        "history",
        "A history relation records past events, like a ghost variable. It has no location, and \
         only properties depend on it.",
    ),
    ("reachable", "This property holds if the relation is nonempty in some reachable state."),
    (
        "may",
        "An input that may occur while the body is true. The number caps its occurrences across \
         all nodes.",
    ),
    (
        "must",
        "A weakly fair action: enabled while the body is true, and eventually taken if it stays \
         enabled.",
    ),
];

/// Returns the byte range and the meaning of the word that starts an item, if `offset` is in it.
pub(crate) fn keyword(document: &TextDocument, offset: usize) -> Option<(Range<usize>, String)> {
    let start = document.item_range(offset)?.start;
    let item = document.item(offset)?;
    let first_word = item.split(|c: char| !c.is_ascii_alphanumeric()).next()?;
    let (word, meaning) =
        KEYWORDS.iter().find(|(word, _)| *word == first_word && offset <= start + word.len())?;
    Some((start..start + word.len(), meaning.to_string()))
}

/// Returns a relation with its columns, such as `log(N, X)`. The text comes from the first of these
/// that shows columns: a declaration, the head of a rule, another use, or a fact.
pub(crate) fn signature<'a>(references: &[Reference<'a>]) -> Option<&'a str> {
    let signature_in = |role| {
        let mut of_role = references.iter().filter(move |reference| reference.role() == role);
        of_role.find_map(|reference| reference.document.signature(reference.occurrence))
    };
    [NameRole::Declared, NameRole::Derived, NameRole::Used, NameRole::Given]
        .into_iter()
        .find_map(signature_in)
}

/// Returns what is known about a name, in Markdown. `program` is the last version of the program
/// that was analyzed.
pub(crate) fn text(name: &SelectedName<'_>, program: &AnalyzedProgram) -> Option<String> {
    if matches!(name.occurrence.kind, NameKind::Variable(_)) {
        return None;
    }
    let references = name.references();
    if name.occurrence.kind != NameKind::Relation {
        // The declaration of a node, a value, a function or a type says everything.
        let declaration =
            references.iter().find(|reference| reference.role() == NameRole::Declared)?;
        return declaration.document.item(declaration.occurrence.bytes.start).map(code_block);
    }

    let signature = signature(&references).map_or_else(|| name.text().into_owned(), str::to_string);
    let mut parts = vec![code_block(&signature)];
    match &program.relations {
        Some(relations) => parts.extend(relations.get(&*name.text()).cloned()),
        None => parts.push("Correct the errors in the program to see more.".to_string()),
    }
    Some(parts.join("\n\n"))
}

/// Returns what the analysis says about each relation of a program, in Markdown.
pub(crate) fn relations(
    program: &Program,
    sources: &SourceMap,
    analysis: &Analysis,
    model: &Model,
) -> BTreeMap<String, String> {
    let kinds = model.column_kinds(program);
    let mut reasons = vec![Vec::new(); program.relations.len()];
    for reason in &analysis.classification.reasons {
        let (line, _) = sources.line_column(reason.span);
        let text = with_remedy(&reason.message, reason.remedy.as_deref());
        reasons[program.source_relation(reason.relation)].push(format!("line {line}: {text}"));
    }

    let mut descriptions = BTreeMap::new();
    for (id, relation) in RelationId::enumerate(&program.relations) {
        if !relation.builtin {
            let summary = describe_relation(program, sources, analysis, &kinds, id);
            let class = describe_class(analysis.classification.class, &reasons[id]);
            descriptions.insert(relation.name.clone(), format!("{summary}\n\n{class}"));
        }
    }
    descriptions
}

/// Returns the columns and the kind of a relation, and how its facts change.
fn describe_relation(
    program: &Program,
    sources: &SourceMap,
    analysis: &Analysis,
    kinds: &ColumnKinds,
    id: RelationId,
) -> String {
    let columns = describe_columns(program, kinds, id);
    let kind = describe_kind(program, id);
    let location =
        if program.environment.unlocated.contains(&id) { "no location" } else { "the location" };

    let mut text = format!("**Columns:** {columns} and {location}  \n**Kind:** {kind}");
    if program.is_event(id) {
        text.push_str(
            "  \n**In properties:** an event relation, whose facts stay visible until the node's \
             next step",
        );
    }
    if let Some(object) = PolarityObject::new(program, sources, analysis, id) {
        text.push_str(&format!("\n\n**Over time:** {}", changes(&object.flags, object.standing)));
    }
    text
}

/// Returns the declared names of the columns, or else their number, with their inferred kinds.
fn describe_columns(program: &Program, kinds: &ColumnKinds, id: RelationId) -> String {
    let relation = program.relation(id);
    let first_argument = usize::from(program.spelling == Spelling::FirstColumn);
    let kind_of = |column: usize| {
        let found = kinds.get(&(relation.name.clone(), first_argument + column))?;
        Some(found.iter().join(" or "))
    };
    let columns = 0..relation.arity;
    let kinds = if columns.clone().any(|column| kind_of(column).is_some()) {
        format!(" ({})", columns.map(|it| kind_of(it).unwrap_or("unknown".into())).join(", "))
    } else {
        String::new()
    };

    match (relation.arity, program.columns.get(&id)) {
        (0, _) => "no columns".to_string(),
        (_, Some(declared)) => format!("`{}`{kinds}", declared.names.join("`, `")),
        (1, None) => format!("1 column{kinds}"),
        (arity, None) => format!("{arity} columns{kinds}"),
    }
}

fn describe_kind(program: &Program, id: RelationId) -> &'static str {
    let relation = program.relation(id);
    if program.is_history(id) {
        "history, which records past events"
    } else if program.is_timer(id) {
        "a timer"
    } else if program.may_rules().any(|rule| rule.relation == id) {
        "an input that may occur"
    } else if program.environment.inputs.iter().any(|rule| rule.relation == id) {
        "a step that must be taken"
    } else if program.environment.unlocated.contains(&id) {
        "an observer relation about the whole network"
    } else if relation.observer {
        "an observer relation, which reads all nodes"
    } else {
        match relation.kind {
            RelationKind::Static => "an input whose facts hold at every step",
            RelationKind::Event => "an input whose facts hold at single steps (event)",
            RelationKind::Idb => "derived by rules",
        }
    }
}

/// Returns the class of the program, with the reasons why a relation keeps it out of a smaller one.
fn describe_class(class: Class, reasons: &[String]) -> String {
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

fn code_block(text: &str) -> String {
    format!("```dedalus\n{text}\n```")
}
