//! The answer of `reclaim`, in each of its forms.

use crate::json::ReclaimObject;
use crate::keywords::ReclaimVerdict;
use crate::view::{self, ReclaimCase};
use dedalus::source::SourceMap;
use questions::json::Statistics;
use questions::report::{Answer, Exit};
use render::document::{Document, Headline};
use render::style::Style;
use render::terminal;

impl Answer for ReclaimCase<'_> {
    type Details = ReclaimObject;

    fn exit(&self) -> Exit {
        match self.answer.verdict() {
            ReclaimVerdict::Derived => Exit::Yes,
            ReclaimVerdict::Inconclusive => {
                self.answer.bound.map_or(Exit::Inconclusive, Exit::at_limit)
            }
            ReclaimVerdict::Vacuous => Exit::Inconclusive,
            ReclaimVerdict::Nothing | ReclaimVerdict::Violated => Exit::No,
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        view::document(self)
    }

    fn details(&self) -> ReclaimObject {
        ReclaimObject::new(self)
    }

    fn headline(&self) -> Headline {
        view::headline(self)
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(self.sources)
    }

    fn text(&self, document: &Document<'_>, _: Style, _: bool) -> Option<String> {
        let is_verbose = false;
        Some(match self.answer.text() {
            Some(program) => terminal::above_program(document, Some(&program), is_verbose),
            None => terminal::print(document, Style::IN_COMMENTS, is_verbose),
        })
    }
}
