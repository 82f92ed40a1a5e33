//! Shows errors and warnings in the editor, and offers the changes that their help suggests.

use crate::document::TextDocument;
use crate::program::AnalyzedProgram;
use crate::text::{PositionEncoding, byte_range};
use itertools::Itertools as _;
use lsp_types::{
    CodeAction, CodeActionKind, DiagnosticRelatedInformation, DiagnosticSeverity,
    Range as LspRange, TextEdit,
};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::Range;
use watershed::syntax::diagnostic::{Diagnostic, Severity, SpanLabel, codes};
use watershed::syntax::escape;
use watershed::syntax::ready_made::is_ready_made;

/// Returns the diagnostics of a program by URI, also for files without any.
pub(crate) fn by_file(
    program: &AnalyzedProgram,
    encoding: PositionEncoding,
) -> BTreeMap<String, Vec<lsp_types::Diagnostic>> {
    let files = program.files.iter().filter(|file| !is_ready_made(&file.file().name));
    let mut by_uri: BTreeMap<_, _> = files.map(|file| (file.uri.clone(), Vec::new())).collect();
    for diagnostic in &program.diagnostics {
        if let Some((uri, converted)) = to_protocol(program, encoding, diagnostic) {
            by_uri.entry(uri).or_default().push(converted);
        }
    }
    by_uri
}

/// Returns the URI of the file in which a diagnostic appears, and the diagnostic as the protocol
/// writes it. If it has no position in a file that the editor can open, it appears at the start of
/// the program.
fn to_protocol(
    program: &AnalyzedProgram,
    encoding: PositionEncoding,
    diagnostic: &Diagnostic,
) -> Option<(String, lsp_types::Diagnostic)> {
    let location = |label: &SpanLabel| {
        let file = program.file(label.span.file);
        if is_ready_made(&file.file().name) {
            return None;
        }
        Some(file.location(encoding, byte_range(label.span)))
    };
    let mut labels = diagnostic.primary.iter().chain(&diagnostic.secondary);
    let main_location = match labels.find_map(location) {
        Some(location) => location,
        None => program.files.first()?.location(encoding, 0..0),
    };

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
    let converted = lsp_types::Diagnostic {
        range: main_location.range,
        severity: Some(severity),
        code: Some(diagnostic.code.0.to_string().into()),
        source: Some("watershed".to_string()),
        message: (escape::line(&diagnostic.message) + &help.collect::<String>()).into(),
        related_information: Some(related.collect()),
        ..Default::default()
    };
    Some((main_location.uri.to_string(), converted))
}

/// How a help line becomes a change. The code in backticks after a phrase such as "did you mean" is
/// the new text.
#[derive(Debug, Clone, Copy)]
enum Change {
    /// The code replaces the name that the message mentions, or else the text at the diagnostic.
    Replace,
    /// The code follows the text at the diagnostic.
    Append,
    /// The code is an item, which gets a line of its own after the item of the diagnostic.
    Insert,
}

/// The phrases after which a help line has code that can be applied verbatim. Any other code is
/// only an example.
const CHANGES: [(&str, Change); 6] = [
    ("did you mean ", Change::Replace),
    ("if you intend this, write ", Change::Replace),
    ("close it with ", Change::Append),
    ("declare it: ", Change::Insert),
    (" or ", Change::Insert),
    ("if its facts stay forever, write ", Change::Insert),
];

/// Returns the changes that the help of the diagnostics in a range suggests.
pub(crate) fn actions(
    program: &AnalyzedProgram,
    document: &TextDocument,
    encoding: PositionEncoding,
    range: LspRange,
) -> Vec<Value> {
    let mut actions = Vec::new();
    for diagnostic in &program.diagnostics {
        let is_here = |label: &&SpanLabel| program.file(label.span.file).uri == document.uri;
        let Some(label) = diagnostic.primary.as_ref().filter(is_here) else { continue };
        let Some((_, converted)) = to_protocol(program, encoding, diagnostic) else { continue };
        if converted.range.end < range.start || range.end < converted.range.start {
            continue;
        }

        let span = byte_range(label.span);
        let fixes = diagnostic
            .help
            .iter()
            .flat_map(|help| suggested_fixes(document, diagnostic, &span, help));
        // Editors preselect the first fix. Replacements come before insertions, so that the
        // preselected fix corrects a misspelled name instead of declaring it.
        let (insertions, replacements): (Vec<_>, Vec<_>) =
            fixes.partition(|fix| fix.bytes.is_empty());
        for QuickFix { title, bytes, text } in replacements.into_iter().chain(insertions) {
            let action = CodeAction {
                title,
                kind: Some(CodeActionKind::QuickFix),
                diagnostics: Some(vec![converted.clone()]),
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

/// An edit that replaces `bytes` by `text`.
struct QuickFix {
    title: String,
    bytes: Range<usize>,
    text: String,
}

impl QuickFix {
    fn insert(offset: usize, code: &str) -> Self {
        QuickFix {
            title: format!("Insert `{code}`"),
            bytes: offset..offset,
            text: code.to_string(),
        }
    }
}

/// Returns the fixes that a help line suggests. `span` is the byte range of the diagnostic.
fn suggested_fixes(
    document: &TextDocument,
    diagnostic: &Diagnostic,
    span: &Range<usize>,
    help: &str,
) -> Vec<QuickFix> {
    if diagnostic.code == codes::MISSING_COMMA {
        return vec![QuickFix::insert(span.end, ",")];
    }
    if diagnostic.code == codes::MISSING_END {
        return vec![QuickFix::insert(span.end, ";")];
    }

    let text = &document.file().text;
    let mut fixes = Vec::new();
    // Splitting at backticks yields prose and code in turn.
    for (words, code) in help.split('`').tuples() {
        let is_whole_item = code.ends_with(';') && !code.contains('…');
        match change_after(words, diagnostic) {
            Some(Change::Replace) => {
                let bytes = match mentioned_name(&text[span.clone()], &diagnostic.message) {
                    Some(name) => span.start + name.start..span.start + name.end,
                    None => span.clone(),
                };
                let title = format!("Replace `{}` with `{code}`", &text[bytes.clone()]);
                fixes.push(QuickFix { title, bytes, text: code.to_string() });
            }
            Some(Change::Append) => fixes.push(QuickFix::insert(span.end, code)),
            Some(Change::Insert) if is_whole_item => {
                let item_end = document.item_range(span.start).map_or(span.end, |item| item.end);
                let mut fix = QuickFix::insert(line_end(text, item_end), code);
                fix.text.insert(0, '\n');
                fixes.push(fix);
            }
            Some(Change::Insert) | None => {}
        }
    }
    fixes
}

/// Returns what to do with the code that follows these words of a help line.
fn change_after(words: &str, diagnostic: &Diagnostic) -> Option<Change> {
    if diagnostic.code == codes::UNEXPECTED_CHARACTER && words == "write " {
        return Some(Change::Replace);
    }
    CHANGES.iter().find(|(phrase, _)| words.ends_with(phrase)).map(|&(_, change)| change)
}

/// Returns the end of the line that contains `offset`, before its LF or CRLF.
fn line_end(text: &str, offset: usize) -> usize {
    let end = text[offset..].find('\n').map_or(text.len(), |length| offset + length);
    if text[..end].ends_with('\r') { end - 1 } else { end }
}

/// Returns the place of the first name in `text` that the message has in backticks.
fn mentioned_name(text: &str, message: &str) -> Option<Range<usize>> {
    let in_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let is_whole_word = |bytes: &Range<usize>| {
        !text[..bytes.start].ends_with(in_name) && !text[bytes.end..].starts_with(in_name)
    };
    let quoted = message.split('`').skip(1).step_by(2).filter(|name| !name.is_empty());
    quoted
        .flat_map(|name| text.match_indices(name))
        .map(|(start, name)| start..start + name.len())
        .find(is_whole_word)
}
