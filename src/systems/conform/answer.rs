//! The answer of `conform`, in each of its forms.

use crate::json::ConformObject;
use crate::keywords::ConformVerdict;
use crate::question::Conformance;
use crate::view::{ConformCase, document};
use questions::json::Statistics;
use questions::report::{Answer, Exit};
use render::document::Document;
use verify::statistics::SearchStatistics;

impl Answer for ConformCase<'_> {
    type Details = ConformObject;

    fn exit(&self) -> Exit {
        match self.answer.result {
            Conformance::Accepted(_) if self.verdict() == ConformVerdict::Accepted => Exit::Yes,
            Conformance::Accepted(_) => Exit::Inconclusive,
            Conformance::Violated { .. } | Conformance::Refused { .. } => Exit::No,
            Conformance::Open { bound, .. } => Exit::at_limit(bound),
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        document(self, statistics)
    }

    fn details(&self) -> ConformObject {
        ConformObject::new(self)
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.answer.search
    }
}
