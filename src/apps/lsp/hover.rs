//! What the editor shows about a relation: its columns, where its facts come from, and how they
//! change over time.

use crate::document::TextDocument;
use crate::names::{NameKind, NameRole};
use crate::navigation::{Reference, SelectedName};
use crate::program::AnalyzedProgram;
use std::ops::Range;

/// The keywords that describe the environment of a protocol, with their explanations.
const KEYWORDS: [(&str, &str); 8] = [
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
        "connection",
        "Messages between these ends arrive in order until the connection breaks, and each end \
         then gets `disconnected(Peer, Number)`.",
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

fn code_block(text: &str) -> String {
    format!("```dedalus\n{text}\n```")
}
