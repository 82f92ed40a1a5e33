//! The answer of `equiv`, in each of its forms.

use super::question::OutcomeComparison;
use super::{EquivCase, view};
use crate::json::EquivObject;
use crate::json::Statistics;
use crate::report::{Answer, Exit};
use render::document::Document;
use render::formats::DrawableRuns;
use verify::statistics::SearchStatistics;

impl Answer for EquivCase {
    type Details = EquivObject;

    fn exit(&self) -> Exit {
        match self.compared.comparison {
            OutcomeComparison::Same if self.vacuity.is_some() => Exit::Inconclusive,
            OutcomeComparison::Same => Exit::Yes,
            OutcomeComparison::Different(_) => Exit::No,
            OutcomeComparison::Open(bound) => Exit::at_limit(bound),
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        view::document(self, statistics)
    }

    fn details(&self) -> EquivObject {
        EquivObject::new(self)
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.compared.search
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        let OutcomeComparison::Different(difference) = &self.compared.comparison else {
            return None;
        };
        Some(DrawableRuns::Runs(vec![view::trace(self, difference)]))
    }
}
