//! The answer of `prove`, in each of its forms.

use super::proof::ProveCase;
use super::view;
use crate::json::ProofObject;
use crate::json::Statistics;
use crate::report::{Answer, Exit};
use crate::view::runs;
use dedalus::source::SourceMap;
use render::document::Document;
use render::formats::DrawableRuns;
use semantics::budget::Bound;
use verify::Verdict;
use verify::statistics::SearchStatistics;

impl Answer for ProveCase<'_> {
    type Details = ProofObject;

    fn exit(&self) -> Exit {
        let found = self.found;
        let reached_limits = [found.cut, found.own_answer.known.bound()];
        match self.verdict() {
            Verdict::Confluent | Verdict::Holds => Exit::Yes,
            Verdict::Diffluent | Verdict::Violated => Exit::No,
            Verdict::Inconclusive if reached_limits.contains(&Some(Bound::Interrupt)) => {
                Exit::Interrupted
            }
            Verdict::Inconclusive | Verdict::Vacuous => Exit::Inconclusive,
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        view::document(self, statistics)
    }

    fn details(&self) -> ProofObject {
        ProofObject::new(self)
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        Some(DrawableRuns::Runs(runs::case_traces(&self.case())))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(self.sources)
    }

    fn search_statistics(&self) -> SearchStatistics {
        ProveCase::search_statistics(self)
    }
}
