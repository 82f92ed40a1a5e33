//! The answer of `drive`, in each of its forms.

use crate::DriveVerdict;
use crate::json::DriveObject;
use crate::view::{self, DriveCase};
use dedalus::source::SourceMap;
use questions::json::Statistics;
use questions::report::{Answer, Exit};
use render::document::{Document, Headline};
use render::formats::DrawableRuns;

impl Answer for DriveCase<'_> {
    type Details = DriveObject;

    fn exit(&self) -> Exit {
        match self.result.verdict() {
            DriveVerdict::Differs | DriveVerdict::Violated | DriveVerdict::Diffluent => Exit::No,
            DriveVerdict::Agrees => Exit::Yes,
            DriveVerdict::Inconclusive | DriveVerdict::Vacuous => {
                self.result.bound().map_or(Exit::Inconclusive, Exit::at_limit)
            }
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        view::document(self, statistics)
    }

    fn details(&self) -> DriveObject {
        DriveObject::new(self)
    }

    fn headline(&self) -> Headline {
        view::headline(self.result)
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        Some(DrawableRuns::Observed(view::traces(self.result)))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.result.model.sources)
    }
}
