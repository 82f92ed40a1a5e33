//! The answer of `check` and `explore`, in each of its forms.

use super::{CheckCase, view};
use crate::json::CheckObject;
use crate::json::Statistics;
use crate::report::{Answer, Exit};
use crate::sarif;
use crate::view::runs;
use dedalus::source::SourceMap;
use render::document::{Document, Headline};
use render::formats::DrawableRuns;
use verify::statistics::SearchStatistics;
use verify::{Basis, Verdict};

impl Answer for CheckCase<'_> {
    type Details = CheckObject;

    fn exit(&self) -> Exit {
        match (self.answer.verdict, self.answer.basis) {
            (Verdict::Confluent | Verdict::Holds, _) => Exit::Yes,
            (Verdict::Diffluent | Verdict::Violated, _) => Exit::No,
            (Verdict::Inconclusive, Basis::Bound(bound)) => Exit::at_limit(bound),
            (Verdict::Inconclusive | Verdict::Vacuous, _) => Exit::Inconclusive,
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        view::document(self, statistics)
    }

    fn details(&self) -> CheckObject {
        CheckObject::new(self)
    }

    fn headline(&self) -> Headline {
        view::headline(self)
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.answer.known.statistics
    }

    fn findings(&self) -> Vec<sarif::SarifFinding> {
        sarif::check_findings(self)
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        Some(DrawableRuns::Runs(runs::case_traces(self)))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(self.sources)
    }
}
