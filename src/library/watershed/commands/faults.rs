//! `faults`: which faults a program survives, as a table of goals by kinds of fault. A program with
//! `pre` and `post` runs in Molly's synchronous [`rounds`](super::rounds) instead.

use super::{Answered, Command};
use crate::session::{Budget, Progress, Session};
use questions::Settings;
use questions::json::ToleranceObject;
use questions::keywords::ToleranceVerdict;
use questions::series::SeriesUpdate;
use questions::tolerance::tabulate;
use questions::tolerance::view::ToleranceCase;
use verify::scheduler::SUDDEN_LIMITS;

/// Checks each goal with each kind of fault by itself, as often as the settings allow that kind.
#[derive(Debug, Clone, Copy, Default)]
pub struct FaultTable {
    /// Whether the text shows the counterexamples.
    pub shows_traces: bool,
}

impl Command for FaultTable {
    type Details = ToleranceObject;

    fn name(&self) -> &'static str {
        "faults"
    }

    fn run(self, settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        let FaultTable { shows_traces } = self;
        let files = &session.request.files;
        let subject = session.accept(settings.load()?)?;
        let table = &tabulate(&settings, subject, budget, &mut |update| match update {
            SeriesUpdate::Progress(progress) => session.search_progress(progress),
            SeriesUpdate::Started(faults, table) => {
                session.progress(Progress::Goals(format!("the runs with {faults}")));
                set_fallback(&ToleranceCase { files, shows_traces, table }, session);
            }
        })?;

        session.report(&table.model.sources, &table.warnings);
        Ok(session.conclude(&ToleranceCase { files, shows_traces, table }))
    }
}

/// Keeps the table so far as the interim answer.
fn set_fallback(case: &ToleranceCase<'_>, session: &Session) {
    if case.table.verdict() == ToleranceVerdict::Counterexample {
        session.set_fallback(&ToleranceCase { table: &case.table.stopped_at(None), ..*case });
        return;
    }
    for bound in SUDDEN_LIMITS {
        let table = &case.table.stopped_at(Some(bound));
        session.set_partial_fallback(&ToleranceCase { table, ..*case }, bound);
    }
}
