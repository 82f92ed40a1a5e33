//! The answer of `coordinate`, as a document.

pub(super) mod declarations;
mod rewrites;

use super::Coordination;
use crate::keywords::CoordinateVerdict;
use questions::rewrite::new_lines;
use questions::view::{self, coverage};
use render::document::{Block, Document, DocumentPart, Headline, PartVisibility};
use render::style::Tone;
use verify::read::AnalyzedProgram;

/// Returns the answer. Its web page also shows the program, with and without the plan.
///
/// # Panics
/// Panics if no kind of plan has been tried yet.
pub fn document(answer: &Coordination) -> Document<'_> {
    let has_rewritten = answer.text.is_some() && answer.plan().is_none();
    let mut document = match &answer.declarations {
        Some(searched) if !has_rewritten => declarations::document(answer, searched),
        _ => rewrites::document(&answer.rewrites().expect("a search for a plan")),
    };

    let AnalyzedProgram { sources, program, .. } = &*answer.model;
    if let Some(untested) = answer.coverage.untested.first() {
        let meaning = coverage::untested(program, untested, "");
        document.headline = Headline::new(answer.verdict(), Tone::Open, meaning);
        document.summary = coverage::summary(program, sources, &answer.coverage);
        document
            .parts
            .push(view::next(Vec::new(), &coverage::next_steps(program, &answer.coverage)));
    }

    let points = answer.model.analysis.spans_of_points();
    let mut listings = vec![DocumentPart::new("program", vec![Block::Program(sources, points)])];
    if let Some(text) = &answer.text
        && answer.verdict() == CoordinateVerdict::Found
    {
        let note = Block::Text("The plan adds the lines marked +.".into());
        let blocks = vec![note, Block::Marked(text, new_lines(sources, text))];
        listings
            .push(DocumentPart::new("new program", blocks).heading("The program with the plan"));
    }

    let on_page = listings.into_iter().map(|part| part.with_visibility(PartVisibility::OnPage));
    document.parts.extend(on_page);
    document
}
