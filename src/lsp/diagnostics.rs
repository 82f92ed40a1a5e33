//! Shows errors and warnings in the editor, and offers the changes that their help suggests.

use crate::document::Document;
use crate::program::Program;
use crate::text::Encoding;
use dedalus::diagnostic::{Diagnostic, Label, Severity, codes};
use dedalus::escape;
use dedalus::syntax::ready_made::is_ready_made;
use lsp_types::{
    CodeAction, CodeActionKind, DiagnosticRelatedInformation, DiagnosticSeverity,
    Range as LspRange, TextEdit,
};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::Range;

/// Returns the diagnostics of a program by URI, also for files without any.
pub fn by_file(
    program: &Program,
    encoding: Encoding,
) -> BTreeMap<String, Vec<lsp_types::Diagnostic>> {
    let files = program.files.iter().filter(|file| !is_ready_made(&file.file().name));
    let mut found: BTreeMap<_, _> = files.map(|file| (file.uri.clone(), Vec::new())).collect();
    for diagnostic in &program.diagnostics {
        if let Some((uri, shown)) = shown(program, encoding, diagnostic) {
            found.entry(uri).or_default().push(shown);
        }
    }
    found
}

/// Returns the URI of the file in which a diagnostic appears, and the diagnostic as the protocol
/// writes it. If it has no position in a file that the editor can open, it appears at the start of
/// the program.
fn shown(
    program: &Program,
    encoding: Encoding,
    diagnostic: &Diagnostic,
) -> Option<(String, lsp_types::Diagnostic)> {
    let location = |label: &Label| {
        let bytes = label.span.start as usize..label.span.end as usize;
        let file = program.file(label.span.file);
        (!is_ready_made(&file.file().name)).then(|| file.location(encoding, bytes))
    };
    let start = || Some(program.files.first()?.location(encoding, 0..0));
    let place = diagnostic
        .primary
        .as_ref()
        .and_then(location)
        .or_else(|| diagnostic.secondary.iter().find_map(location))
        .or_else(start)?;
    let related = diagnostic.secondary.iter().filter_map(|label| {
        Some(DiagnosticRelatedInformation {
            location: location(label)?,
            message: escape::line(&label.text),
        })
    });
    let help = diagnostic.help.iter().map(|help| format!("\nhelp: {}", escape::line(help)));
    let severity = match diagnostic.severity() {
        Severity::Error => DiagnosticSeverity::Error,
        Severity::Warning => DiagnosticSeverity::Warning,
    };
    let shown = lsp_types::Diagnostic {
        range: place.range,
        severity: Some(severity),
        code: Some(diagnostic.code.0.to_string().into()),
        source: Some("watershed".to_string()),
        message: (escape::line(&diagnostic.message) + &help.collect::<String>()).into(),
        related_information: Some(related.collect()),
        ..Default::default()
    };
    Some((place.uri.to_string(), shown))
}

/// How a help line becomes a change. The code in backticks after the words is the new text.
#[derive(Debug, Clone, Copy)]
enum Change {
    /// The code replaces the name that the message mentions, or else the text at the diagnostic.
    Replace,
    /// The code follows the text at the diagnostic.
    Append,
    /// The code is an item, which gets a line of its own after the item of the diagnostic.
    Insert,
}

/// The words before code that can be taken over as it is. Other help lines have examples.
const CHANGES: [(&str, Change); 6] = [
    ("did you mean ", Change::Replace),
    ("if you intend this, write ", Change::Replace),
    ("close it with ", Change::Append),
    ("declare it: ", Change::Insert),
    (" or ", Change::Insert),
    ("if its facts stay forever, write ", Change::Insert),
];

/// Returns the changes that the help of the diagnostics in a range suggests.
pub fn actions(
    program: &Program,
    document: &Document,
    encoding: Encoding,
    range: LspRange,
) -> Vec<Value> {
    let mut actions = Vec::new();
    for diagnostic in &program.diagnostics {
        let is_here = |label: &&Label| program.file(label.span.file).uri == document.uri;
        let Some(label) = diagnostic.primary.as_ref().filter(is_here) else { continue };
        let Some((_, shown)) = shown(program, encoding, diagnostic) else { continue };
        if shown.range.end < range.start || range.end < shown.range.start {
            continue;
        }
        let place = label.span.start as usize..label.span.end as usize;
        let mut all: Vec<_> = diagnostic
            .help
            .iter()
            .flat_map(|help| changes(document, diagnostic, &place, help))
            .collect();
        // Editors select the first change. It should correct a typo, and not declare it.
        all.sort_by_key(|(_, replaced, _)| replaced.is_empty());
        for (title, bytes, text) in all {
            let action = CodeAction {
                title,
                kind: Some(CodeActionKind::QuickFix),
                diagnostics: Some(vec![shown.clone()]),
                ..Default::default()
            };
            let edit = TextEdit::new(encoding.range(document.file(), bytes), text);
            let mut action = json!(action);
            action["edit"] = json!({ "changes": { document.uri.as_str(): [edit] } });
            actions.push(action);
        }
    }
    actions
}

/// Returns the changes that a help line suggests: a title, the bytes to replace, and the new text.
fn changes(
    document: &Document,
    diagnostic: &Diagnostic,
    place: &Range<usize>,
    help: &str,
) -> Vec<(String, Range<usize>, String)> {
    let text = &document.file().text;
    let mut found = Vec::new();
    let missing = [(codes::MISSING_COMMA, ","), (codes::MISSING_END, ";")];
    if let Some((_, sign)) = missing.iter().find(|(code, _)| *code == diagnostic.code) {
        return vec![(format!("Insert `{sign}`"), place.end..place.end, sign.to_string())];
    }
    let pieces: Vec<&str> = help.split('`').collect();
    for (words, code) in pieces.iter().step_by(2).zip(pieces.iter().skip(1).step_by(2)) {
        let change =
            CHANGES.iter().find(|(before, _)| words.ends_with(before)).map(|(_, change)| *change);
        let is_sign = diagnostic.code == codes::UNEXPECTED_CHARACTER && *words == "write ";
        found.extend(match change.or(is_sign.then_some(Change::Replace)) {
            Some(Change::Replace) => {
                let bytes = mentioned(&text[place.clone()], &diagnostic.message);
                let bytes = bytes
                    .map_or(place.clone(), |name| place.start + name.start..place.start + name.end);
                Some((
                    format!("Replace `{}` with `{code}`", &text[bytes.clone()]),
                    bytes,
                    code.to_string(),
                ))
            }
            Some(Change::Append) => {
                Some((format!("Insert `{code}`"), place.end..place.end, code.to_string()))
            }
            Some(Change::Insert) if code.ends_with(';') && !code.contains('…') => {
                let end = document.item_range(place.start).map_or(place.end, |item| item.end);
                let end = text[end..].find('\n').map_or(text.len(), |length| end + length);
                let end = end - usize::from(text[..end].ends_with('\r'));
                Some((format!("Insert `{code}`"), end..end, format!("\n{code}")))
            }
            _ => None,
        });
    }
    found
}

/// Returns the place of the first name in `text` that the message has in backticks.
fn mentioned(text: &str, message: &str) -> Option<Range<usize>> {
    let in_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    message.split('`').skip(1).step_by(2).filter(|name| !name.is_empty()).find_map(|name| {
        let mut places = text.match_indices(name).map(|(start, _)| start..start + name.len());
        places.find(|place| {
            !text[..place.start].ends_with(in_name) && !text[place.end..].starts_with(in_name)
        })
    })
}
