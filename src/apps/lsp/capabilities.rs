//! What the client can do, and what the server offers it in return.
//!
//! The protocol lets a server use a newer form of a message only if the client has announced it.

use crate::requests::CHECK;
use crate::text::PositionEncoding;
use serde_json::{Value, json};

/// The protocol's `TextDocumentSyncKind.Incremental`.
const INCREMENTAL_SYNC: u8 = 2;

/// The parts of the protocol's `ClientCapabilities` that change what the server sends.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ClientCapabilities {
    /// UTF-8 if the client supports it, because byte offsets need no conversion.
    pub encoding: PositionEncoding,
    /// Whether it can open a document (`window/showDocument`).
    pub shows_documents: bool,
    /// Whether a hover may be Markdown.
    pub renders_markdown: bool,
    /// Whether a code action may have an edit. Otherwise, it must be a command.
    pub has_action_literals: bool,
    /// Whether it takes `DocumentSymbol` instead of `SymbolInformation`.
    pub has_document_symbols: bool,
    /// Whether it can send `prepareRename`.
    pub prepares_rename: bool,
    /// Whether a diagnostic may have further places.
    pub has_related_information: bool,
}

impl ClientCapabilities {
    /// Reads the parameters of `initialize`.
    pub(crate) fn new(parameters: &Value) -> Self {
        let all = &parameters["capabilities"];
        let text = &all["textDocument"];
        let lists = |list: &Value, name: &str| {
            list.as_array().is_some_and(|names| names.iter().any(|listed| listed == name))
        };

        let has_utf8 = lists(&all["general"]["positionEncodings"], PositionEncoding::Utf8.name());
        ClientCapabilities {
            encoding: if has_utf8 { PositionEncoding::Utf8 } else { PositionEncoding::Utf16 },
            shows_documents: all["window"]["showDocument"]["support"] == true,
            renders_markdown: lists(&text["hover"]["contentFormat"], "markdown"),
            has_action_literals: text["codeAction"]["codeActionLiteralSupport"].is_object(),
            has_document_symbols: text["documentSymbol"]["hierarchicalDocumentSymbolSupport"]
                == true,
            prepares_rename: text["rename"]["prepareSupport"] == true,
            has_related_information: text["publishDiagnostics"]["relatedInformation"] == true,
        }
    }

    /// Returns the `ServerCapabilities` for this client.
    pub(crate) fn offer(self) -> Value {
        let mut offer = json!({
            "positionEncoding": self.encoding.name(),
            "textDocumentSync": { "openClose": true, "change": INCREMENTAL_SYNC, "save": true },
            "hoverProvider": true,
            "definitionProvider": true,
            "referencesProvider": true,
            "documentHighlightProvider": true,
            "documentSymbolProvider": true,
            "renameProvider": true,
            "completionProvider": { "triggerCharacters": ["@", "(", "#"] },
            "documentFormattingProvider": true,
            "codeActionProvider": true,
            "codeLensProvider": {},
            "executeCommandProvider": { "commands": [CHECK] },
        });
        if self.prepares_rename {
            offer["renameProvider"] = json!({ "prepareProvider": true });
        }
        if self.has_action_literals {
            offer["codeActionProvider"] = json!({ "codeActionKinds": ["quickfix", "source"] });
        }
        offer
    }
}
