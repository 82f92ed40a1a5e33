//! Answers the `textDocument/…` requests, each of which asks about one open file and changes
//! nothing.

use crate::capabilities::ClientCapabilities;
use crate::document::TextDocument;
use crate::names::{NameKind, NameRole};
use crate::navigation::SelectedName;
use crate::program::AnalyzedProgram;
use crate::text::PositionEncoding;
use crate::{completion, diagnostics, hover};
use lsp_server::ErrorCode;
use lsp_types::{
    CodeActionParams, Location, Position, Range, RenameParams, SymbolKind,
    TextDocumentPositionParams, TextEdit,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use watershed::syntax::load::{SourceInput, load_alone};

/// The command of the code lens and of the source action.
pub(crate) const CHECK: &str = "watershed.check";

/// An error code of the protocol, with a message for the user.
pub(crate) type RequestError = (ErrorCode, String);

/// The response to a request, already serialized as JSON.
pub(crate) type RequestResult = Result<String, RequestError>;

/// The file that a request asks about.
pub(crate) struct RequestContext<'a> {
    pub document: &'a TextDocument,
    /// The current texts of all files of its program.
    pub files: &'a [Arc<TextDocument>],
    /// The latest analysis of that program, which may be of older texts.
    pub program: Option<&'a AnalyzedProgram>,
    pub client: ClientCapabilities,
}

impl RequestContext<'_> {
    /// Answers a request.
    ///
    /// # Errors
    /// Fails if the method is unknown, the parameters are invalid, or a renaming is refused.
    pub(crate) fn answer(&self, method: &str, params: &Value) -> RequestResult {
        let position =
            || parse_params::<TextDocumentPositionParams>(params).map(|cursor| cursor.position);
        Ok(match method {
            "textDocument/hover" => to_json(&self.hover(position()?)),
            "textDocument/definition" => to_json(&self.definitions(position()?)),
            "textDocument/references" => to_json(&self.references(position()?, params)),
            "textDocument/documentHighlight" => to_json(&self.highlights(position()?)),
            "textDocument/prepareRename" => {
                let name = self.name_at(position()?);
                to_json(&name.map(|name| self.range(name.occurrence.bytes.clone())))
            }
            "textDocument/rename" => to_json(&self.rename(parse_params(params)?)?),
            "textDocument/completion" => {
                to_json(&completion::items(self.files, self.document, self.offset(position()?)))
            }
            "textDocument/formatting" => {
                to_json(&formatting_edits(self.document, self.client.encoding))
            }
            "textDocument/documentSymbol" => self.symbols(),
            "textDocument/codeAction" => to_json(&self.code_actions(params)?),
            "textDocument/codeLens" => to_json(&self.code_lenses()),
            _ => return Err(unsupported(method)),
        })
    }

    fn offset(&self, position: Position) -> usize {
        self.client.encoding.offset(self.document.file(), position)
    }

    fn range(&self, bytes: std::ops::Range<usize>) -> Range {
        self.client.encoding.range(self.document.file(), bytes)
    }

    fn name_at(&self, position: Position) -> Option<SelectedName<'_>> {
        let occurrence = self.document.name_at(self.client.encoding, position)?;
        Some(SelectedName { files: self.files, document: self.document, occurrence })
    }

    fn hover(&self, position: Position) -> Option<Value> {
        let (bytes, markdown) = match self.name_at(position) {
            Some(name) => (name.occurrence.bytes.clone(), hover::text(&name, self.program?)?),
            None => hover::keyword(self.document, self.offset(position))?,
        };
        let kind = if self.client.renders_markdown { "markdown" } else { "plaintext" };
        let contents = json!({ "kind": kind, "value": markdown });
        Some(json!({ "contents": contents, "range": self.range(bytes) }))
    }

    fn definitions(&self, position: Position) -> Vec<Location> {
        let Some(name) = self.name_at(position) else {
            return Vec::from_iter(self.included_file(self.offset(position)));
        };
        name.definitions()
            .iter()
            .map(|definition| definition.location(self.client.encoding))
            .collect()
    }

    /// Returns the start of the file that the text includes at an offset.
    fn included_file(&self, offset: usize) -> Option<Location> {
        let includes = &self.document.syntax().includes;
        let (_, path) =
            includes.iter().find(|(bytes, _)| bytes.start <= offset && offset <= bytes.end)?;
        let suffix = path.trim_start_matches(['.', '/']);
        let file = self.files.iter().find(|file| Path::new(&file.file().name).ends_with(suffix))?;
        Some(file.location(self.client.encoding, 0..0))
    }

    fn references(&self, position: Position, params: &Value) -> Vec<Location> {
        let Some(name) = self.name_at(position) else { return Vec::new() };
        let mut references = name.references();
        if params.pointer("/context/includeDeclaration") == Some(&Value::Bool(false)) {
            references.retain(|reference| reference.role() == NameRole::Used);
        }
        references.iter().map(|reference| reference.location(self.client.encoding)).collect()
    }

    fn highlights(&self, position: Position) -> Vec<Value> {
        let Some(name) = self.name_at(position) else { return Vec::new() };
        name.references()
            .iter()
            .filter(|reference| reference.is_in(self.document))
            .map(|reference| json!({ "range": self.range(reference.occurrence.bytes.clone()) }))
            .collect()
    }

    fn rename(&self, params: RenameParams) -> Result<Value, RequestError> {
        let refuse = |message| (ErrorCode::RequestFailed, message);
        let Some(name) = self.name_at(params.text_document_position_params.position) else {
            return Err(refuse("there is no name here".to_string()));
        };
        let changes = name.rename(self.client.encoding, &params.new_name).map_err(refuse)?;
        Ok(json!({ "changes": changes }))
    }

    fn code_actions(&self, params: &Value) -> Result<Vec<Value>, RequestError> {
        let CodeActionParams { range, .. } = parse_params(params)?;
        if !self.client.has_action_literals {
            return Ok(vec![check_command(self.document)]);
        }
        let only = params.pointer("/context/only").and_then(Value::as_array);
        let is_wanted =
            |kind: &str| only.is_none_or(|kinds| kinds.iter().any(|wanted| wanted == kind));

        let mut actions = Vec::new();
        if is_wanted("quickfix")
            && let Some(program) = self.program
        {
            actions = diagnostics::actions(program, self.document, self.client.encoding, range);
        }
        // Helix and Emacs show no code lenses, so the check is an action too.
        if is_wanted("source") {
            let command = check_command(self.document);
            actions.push(json!({ "title": "Check", "kind": "source", "command": command }));
        }
        Ok(actions)
    }

    fn symbols(&self) -> String {
        let symbols = symbols(self.document, self.client.encoding);
        if self.client.has_document_symbols {
            return to_json(&symbols);
        }
        let flat = symbols.iter().map(|Symbol { name, kind, range, .. }| {
            let location = json!({ "uri": self.document.uri, "range": range });
            json!({ "name": name, "kind": kind, "location": location })
        });
        to_json(&Vec::from_iter(flat))
    }

    /// Returns a "Check" button above the first item.
    fn code_lenses(&self) -> Vec<Value> {
        let Some(first) = self.document.syntax().items.first() else { return Vec::new() };
        let range = self.range(first.start..first.start);
        vec![json!({ "range": range, "command": check_command(self.document) })]
    }
}

/// Returns the error for a method that the server does not know.
pub(crate) fn unsupported(method: &str) -> RequestError {
    (ErrorCode::MethodNotFound, format!("`{method}` is not supported"))
}

/// Returns the command that checks the program to which a file belongs.
fn check_command(document: &TextDocument) -> Value {
    json!({ "title": "Check", "command": CHECK, "arguments": [document.uri] })
}

pub(crate) fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("strings, numbers and lists are always JSON")
}

fn parse_params<T: DeserializeOwned>(params: &Value) -> Result<T, RequestError> {
    serde_json::from_value(params.clone())
        .map_err(|error| (ErrorCode::InvalidParams, error.to_string()))
}

/// Returns the edit that formats a file. There is none if the file has syntax errors or is
/// formatted.
fn formatting_edits(document: &TextDocument, encoding: PositionEncoding) -> Vec<TextEdit> {
    if !document.syntax().is_complete {
        return Vec::new();
    }
    let file = document.file();
    let input = SourceInput::Text { name: file.name.clone(), text: file.text.clone() };
    let Some(new) = load_alone(&input).formatted().filter(|new| *new != file.text) else {
        return Vec::new();
    };

    // Lines that stay the same at the start and at the end are no part of the edit, so that the
    // cursor stays there.
    let old = &file.text;
    let prefix = common_length(old.split_inclusive('\n'), new.split_inclusive('\n'));
    let suffix = common_length(
        old[prefix..].split_inclusive('\n').rev(),
        new[prefix..].split_inclusive('\n').rev(),
    );
    let range = encoding.range(file, prefix..old.len() - suffix);
    vec![TextEdit::new(range, new[prefix..new.len() - suffix].to_string())]
}

/// Returns the number of bytes in the lines with which both sequences start.
fn common_length<'a>(
    old: impl Iterator<Item = &'a str>,
    new: impl Iterator<Item = &'a str>,
) -> usize {
    old.zip(new).take_while(|(old, new)| old == new).map(|(line, _)| line.len()).sum()
}

/// A relation in the outline of a file.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Symbol<'a> {
    name: Cow<'a, str>,
    /// VS Code rejects `null` here.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<&'a str>,
    kind: SymbolKind,
    range: Range,
    selection_range: Range,
}

/// Returns the relations that a file declares, derives or gives facts, each at its first place.
fn symbols(document: &TextDocument, encoding: PositionEncoding) -> Vec<Symbol<'_>> {
    let file = document.file();
    let mut seen = BTreeSet::new();
    let mut symbols = Vec::new();
    for occurrence in &document.syntax().names {
        if occurrence.kind != NameKind::Relation || occurrence.role == NameRole::Used {
            continue;
        }
        let name = occurrence.name(&file.text);
        if seen.insert(name.clone()) {
            let range = encoding.range(file, occurrence.bytes.clone());
            let detail = document.signature(occurrence);
            symbols.push(Symbol {
                name,
                detail,
                kind: SymbolKind::Function,
                range,
                selection_range: range,
            });
        }
    }
    symbols
}
