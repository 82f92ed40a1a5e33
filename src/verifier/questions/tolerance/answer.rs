//! The table of `faults`, in each of its forms.

use super::view::{self, ToleranceCase};
use crate::json::Statistics;
use crate::json::ToleranceObject;
use crate::keywords::ToleranceVerdict;
use crate::report::{Answer, Exit};
use dedalus::source::SourceMap;
use render::document::{Document, Headline};
use render::formats::DrawableRuns;
use verify::statistics::SearchStatistics;

impl Answer for ToleranceCase<'_> {
    type Details = ToleranceObject;

    fn exit(&self) -> Exit {
        match self.table.verdict() {
            ToleranceVerdict::Certified => Exit::Yes,
            ToleranceVerdict::Counterexample => Exit::No,
            ToleranceVerdict::Vacuous => Exit::Inconclusive,
            ToleranceVerdict::Inconclusive => {
                self.table.bound().map_or(Exit::Inconclusive, Exit::at_limit)
            }
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        view::document(self, statistics)
    }

    fn details(&self) -> ToleranceObject {
        ToleranceObject::new(self)
    }

    fn headline(&self) -> Headline {
        view::headline(self.table)
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.table.statistics
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        let failures = view::failures(self.table).into_iter();
        Some(DrawableRuns::Runs(failures.map(|(_, failure)| failure.trace()).collect()))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.table.model.sources)
    }
}
