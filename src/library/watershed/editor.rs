//! What an editor shows about a program without a search: its diagnostics, and for each relation
//! its columns, where its facts come from, and how they change over time.

use crate::codes;
use classifier::{Analysis, Class};
use dedalus::diagnostic::{Diagnostic, any_fatal};
use dedalus::program::{Program, RelationId, RelationKind, Spelling};
use dedalus::source::SourceMap;
use itertools::Itertools;
use model::{ColumnKinds, Model, ResolveOptions};
use questions::json::PolarityObject;
use questions::view::classification::{changes, with_remedy};
use std::collections::BTreeMap;
use syntax::load::SourceInput;
use verify::read::read_model;

/// The maximum number of reasons to show why a program is not in a smaller class, which is a more
/// restricted sublanguage such as Dedalus+.
const MAX_REASONS: usize = 3;

/// What can be said about a program that may be incomplete.
#[derive(Debug)]
pub struct Description {
    /// The texts of its files.
    pub sources: SourceMap,
    /// What the analysis says about each relation, in Markdown. `None` if there are errors.
    pub relations: Option<BTreeMap<String, String>>,
    /// The errors and warnings.
    pub diagnostics: Vec<Diagnostic>,
}

/// Reads and analyzes a program.
pub fn describe(inputs: &[SourceInput]) -> Description {
    codes::register_all();
    let (mut read, model) = read_model(inputs, &Default::default());

    // `read.open` is a program with unknown inputs, whose relations can be described too.
    let analyzed = read.program.or(read.open.map(|open| (open.program, open.analysis)));
    // A file that is only a part of a program has slips, but can be described too.
    let analyzed = analyzed.or_else(|| {
        let options = ResolveOptions { is_generated: true, ..ResolveOptions::default() };
        if any_fatal(&read.diagnostics) { None } else { read_model(inputs, &options).0.program }
    });

    // Only some commands need values for unknown inputs, and the rules may be in another file.
    let is_about_command = |code| matches!(code, codes::VALUES_NEEDED | codes::NO_RULES);
    read.diagnostics.retain(|diagnostic| !is_about_command(diagnostic.code));
    let relations =
        analyzed.map(|(program, analysis)| relations(&program, &read.sources, &analysis, &model));
    Description { sources: read.sources, relations, diagnostics: read.diagnostics }
}

/// Returns what the analysis says about each relation of a program, in Markdown.
fn relations(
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
    let location = if program.is_unlocated(id) { "no location" } else { "the location" };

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
    } else if program.takes_input(id) {
        "a step that must be taken"
    } else if program.is_unlocated(id) {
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
