//! Where a name is defined and used, and how to rename it.

use crate::document::TextDocument;
use crate::names::{NameKind, NameOccurrence, NameRole};
use crate::text::PositionEncoding;
use lsp_types::{Location, TextEdit};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use watershed::syntax::constant::quote;

/// An occurrence of a name, with the file that contains it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Reference<'a> {
    pub document: &'a TextDocument,
    pub occurrence: &'a NameOccurrence,
}

impl Reference<'_> {
    pub(crate) fn role(&self) -> NameRole {
        self.occurrence.role
    }

    pub(crate) fn is_in(&self, document: &TextDocument) -> bool {
        std::ptr::eq(self.document, document)
    }

    pub(crate) fn location(&self, encoding: PositionEncoding) -> Location {
        self.document.location(encoding, self.occurrence.bytes.clone())
    }
}

/// The name under the cursor, in the context of its program.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SelectedName<'a> {
    /// All files of the program.
    pub files: &'a [Arc<TextDocument>],
    /// The file that contains the name.
    pub document: &'a TextDocument,
    /// The place of the name in this file.
    pub occurrence: &'a NameOccurrence,
}

impl<'a> SelectedName<'a> {
    /// Returns the name as the program writes it, without quotes.
    pub(crate) fn text(&self) -> Cow<'a, str> {
        self.occurrence.name(&self.document.file().text)
    }

    /// Returns all references to the name in the program, by file.
    pub(crate) fn references(&self) -> Vec<Reference<'a>> {
        self.references_to(&self.text())
    }

    /// Returns all references to the name of the same kind that is spelled `name`.
    fn references_to(&self, name: &str) -> Vec<Reference<'a>> {
        let kind = self.occurrence.kind;
        let is_local = matches!(kind, NameKind::Variable(_));
        let mut references = Vec::new();
        for document in self.files {
            if is_local && !std::ptr::eq(&**document, self.document) {
                continue;
            }
            let text = &document.file().text;
            for occurrence in &document.syntax().names {
                if occurrence.kind == kind && occurrence.name(text) == name {
                    references.push(Reference { document, occurrence });
                }
            }
        }
        references
    }

    /// Returns the places that define the name: its first declaration, or else the rules that
    /// derive it, or else its first fact or use. For a symbol, all declarations or else all uses
    /// count. Recursive rules, such as `p(X)@next :- p(X)`, are returned only if no other rule
    /// derives the relation.
    pub(crate) fn definitions(&self) -> Vec<Reference<'a>> {
        let references = self.references();
        let Some(role) = references.iter().map(Reference::role).min() else {
            return Vec::new();
        };
        let mut definitions = references.clone();
        definitions.retain(|reference| reference.role() == role);

        if role == NameRole::Derived {
            let mut base_cases = definitions.clone();
            base_cases.retain(|head| !is_recursive(head, &references));
            if !base_cases.is_empty() {
                return base_cases;
            }
        } else if self.occurrence.kind != NameKind::Symbol {
            definitions.truncate(1);
        }
        definitions
    }

    /// Returns the edits that rename this name in all files, by URI.
    ///
    /// # Errors
    /// Returns a message if the program would mean something else afterwards.
    pub(crate) fn rename(
        &self,
        encoding: PositionEncoding,
        new: &str,
    ) -> Result<BTreeMap<String, Vec<TextEdit>>, String> {
        let kind = self.occurrence.kind;
        let old = self.text();
        if let Some(broken) = self.files.iter().find(|file| !file.syntax().is_complete) {
            return Err(format!(
                "`{}` has syntax errors. Correct them before you rename",
                broken.file().name
            ));
        }

        let replacement = match kind {
            NameKind::Symbol => quote(new.trim_matches('"')),
            NameKind::Unknown => format!("?{}", new.trim_start_matches('?')),
            _ => new.to_string(),
        };
        let references = self.references();
        let is_only_used = references.iter().all(|reference| reference.role() == NameRole::Used);
        // A function or type that the program only uses is taken to be built in, as is `node`.
        let may_be_built_in = matches!(kind, NameKind::Function | NameKind::Type) || old == "node";
        if may_be_built_in && is_only_used {
            return Err(format!("`{old}` is part of the language"));
        }
        let unquoted = replacement.trim_matches('"');
        if old != unquoted && !self.references_to(unquoted).is_empty() {
            return Err(format!(
                "`{new}` already exists, so renaming would change the program's meaning"
            ));
        }

        let mut edits: BTreeMap<String, Vec<TextEdit>> = BTreeMap::new();
        for file in self.files {
            let occurrences: Vec<&NameOccurrence> = references
                .iter()
                .filter(|reference| reference.is_in(file))
                .map(|reference| reference.occurrence)
                .collect();
            if occurrences.is_empty() {
                continue;
            }
            if !keeps_names(file, &occurrences, &replacement) {
                return Err(format!(
                    "`{new}` cannot replace `{old}`: that would change the program's meaning"
                ));
            }
            let edit = |occurrence: &&NameOccurrence| {
                TextEdit::new(
                    encoding.range(file.file(), occurrence.bytes.clone()),
                    replacement.clone(),
                )
            };
            edits.insert(file.uri.clone(), occurrences.iter().map(edit).collect());
        }
        Ok(edits)
    }
}

/// Returns whether the rule with this head reads its own relation, given all references to it.
fn is_recursive(head: &Reference<'_>, references: &[Reference<'_>]) -> bool {
    let Some(rule) = head.document.item_range(head.occurrence.bytes.start) else { return false };
    references.iter().any(|reference| {
        reference.is_in(head.document)
            && reference.role() == NameRole::Used
            && rule.contains(&reference.occurrence.bytes.start)
    })
}

/// Returns whether a file still parses to names of the same kinds and roles after a replacement.
/// This rejects, for example, renaming the variable `X` to the symbol `x`.
fn keeps_names(file: &TextDocument, replaced: &[&NameOccurrence], replacement: &str) -> bool {
    let text = &file.file().text;
    let mut changed = String::with_capacity(text.len());
    let mut end = 0;
    for occurrence in replaced {
        changed.push_str(&text[end..occurrence.bytes.start]);
        changed.push_str(replacement);
        end = occurrence.bytes.end;
    }
    changed.push_str(&text[end..]);

    let changed = TextDocument::new("", String::new(), changed);
    let kinds = |document: &TextDocument| -> Vec<(NameKind, NameRole)> {
        document
            .syntax()
            .names
            .iter()
            .map(|occurrence| (occurrence.kind, occurrence.role))
            .collect()
    };
    changed.syntax().is_complete && kinds(&changed) == kinds(file)
}
