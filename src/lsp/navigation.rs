//! Where a name is defined and used, and how to rename it.

use crate::document::Document;
use crate::names::{Kind, Occurrence, Role};
use crate::text::Encoding;
use dedalus::value::quote;
use lsp_types::{Location, TextEdit};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A name in a program.
#[derive(Debug, Clone, Copy)]
pub struct Name<'a> {
    /// All files of the program.
    pub files: &'a [Arc<Document>],
    /// The file that contains the name.
    pub document: &'a Document,
    /// The place of the name in this file.
    pub occurrence: &'a Occurrence,
}

impl<'a> Name<'a> {
    /// Returns the name as the program writes it, without quotes.
    pub fn text(&self) -> Cow<'a, str> {
        self.occurrence.name(&self.document.file().text)
    }

    /// Returns all places of the name in the program, by file.
    pub fn places(&self) -> Vec<(&'a Document, &'a Occurrence)> {
        places(self.files, self.document, self.occurrence.kind, &self.text())
    }

    /// Returns the places that define the name: its declarations, or else the rules that derive it,
    /// or else its first fact. Of the rules, those that read the relation itself do not count,
    /// unless there are no others.
    pub fn definitions(&self) -> Vec<(&'a Document, &'a Occurrence)> {
        let places = self.places();
        let Some(role) = places.iter().map(|(_, occurrence)| occurrence.role).min() else {
            return Vec::new();
        };
        let mut found: Vec<_> =
            places.iter().copied().filter(|(_, occurrence)| occurrence.role == role).collect();
        if role != Role::Derived && self.occurrence.kind != Kind::Symbol {
            found.truncate(1);
        }
        let reads_itself = |(document, head): &(&'a Document, &'a Occurrence)| {
            let item = document.item_range(head.bytes.start);
            let in_item =
                |one: &Occurrence| item.is_some_and(|item| item.contains(&one.bytes.start));
            places.iter().any(|(file, one)| {
                std::ptr::eq(*file, *document) && one.role == Role::Used && in_item(one)
            })
        };
        if role == Role::Derived && found.len() > 1 {
            let others: Vec<_> = found.iter().copied().filter(|head| !reads_itself(head)).collect();
            if !others.is_empty() {
                return others;
            }
        }
        found
    }

    /// Returns the edits that rename this name in all files, by URI.
    ///
    /// # Errors
    /// Returns a message if the program would mean something else afterwards.
    pub fn rename(
        &self,
        encoding: Encoding,
        new: &str,
    ) -> Result<BTreeMap<String, Vec<TextEdit>>, String> {
        let (kind, old) = (self.occurrence.kind, self.text());
        if let Some(broken) = self.files.iter().find(|file| !file.syntax().is_complete) {
            return Err(format!(
                "`{}` has syntax errors. Correct them before you rename",
                broken.file().name
            ));
        }
        let written = match kind {
            Kind::Symbol => quote(new.trim_matches('"')),
            Kind::Unknown => format!("?{}", new.trim_start_matches('?')),
            _ => new.to_string(),
        };
        let places = self.places();
        let is_declared = places.iter().any(|(_, occurrence)| occurrence.role != Role::Used);
        if !is_declared && (matches!(kind, Kind::Function | Kind::Type) || old == "node") {
            return Err(format!("`{old}` is part of the language"));
        }
        let spelled = written.trim_matches('"');
        if old != spelled && !self::places(self.files, self.document, kind, spelled).is_empty() {
            return Err(format!(
                "`{new}` already exists, so renaming would change the program's meaning"
            ));
        }
        let mut edits: BTreeMap<String, Vec<TextEdit>> = BTreeMap::new();
        for file in self.files {
            let here = places.iter().filter(|(document, _)| std::ptr::eq(*document, &**file));
            let here: Vec<&Occurrence> = here.map(|(_, occurrence)| *occurrence).collect();
            if here.is_empty() {
                continue;
            }
            if !keeps_names(file, &here, &written) {
                return Err(format!(
                    "`{new}` cannot replace `{old}`: that would change the program's meaning"
                ));
            }
            let edit = |one: &&Occurrence| {
                TextEdit::new(encoding.range(file.file(), one.bytes.clone()), written.clone())
            };
            edits.insert(file.uri.clone(), here.iter().map(edit).collect());
        }
        Ok(edits)
    }
}

fn places<'a>(
    files: &'a [Arc<Document>],
    document: &'a Document,
    kind: Kind,
    name: &str,
) -> Vec<(&'a Document, &'a Occurrence)> {
    let is_local = matches!(kind, Kind::Variable(_));
    let files =
        files.iter().map(|file| &**file).filter(|file| !is_local || std::ptr::eq(*file, document));
    let of_file = |file: &'a Document| {
        let text = &file.file().text;
        let names = file.syntax().names.iter();
        names
            .filter(move |one| one.kind == kind && one.name(text) == name)
            .map(move |one| (file, one))
    };
    files.flat_map(of_file).collect()
}

/// Returns whether a file has the same names after some of them are replaced by `written`, apart
/// from their spelling.
fn keeps_names(file: &Document, replaced: &[&Occurrence], written: &str) -> bool {
    let text = &file.file().text;
    let mut changed = String::with_capacity(text.len());
    let mut end = 0;
    for one in replaced {
        changed.push_str(&text[end..one.bytes.start]);
        changed.push_str(written);
        end = one.bytes.end;
    }
    changed.push_str(&text[end..]);
    let changed = Document::new("", String::new(), 0, changed);
    let kinds = |document: &Document| -> Vec<(Kind, Role)> {
        document.syntax().names.iter().map(|one| (one.kind, one.role)).collect()
    };
    changed.syntax().is_complete && kinds(&changed) == kinds(file)
}

/// Returns the locations of some places.
pub fn locations(encoding: Encoding, places: &[(&Document, &Occurrence)]) -> Vec<Location> {
    places.iter().map(|(document, one)| document.location(encoding, one.bytes.clone())).collect()
}
