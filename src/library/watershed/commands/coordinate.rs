//! `coordinate`: the cheapest plan with which all goals of a program hold.
//! [`mod@blazes::coordinate`] searches for it.

pub use blazes::coordinate::PlanKind;
pub use blazes::coordinate::json::CoordinateObject;
pub use blazes::keywords::CoordinateVerdict;

use super::{Answered, Command, reject_settings, replaced_facts};
use crate::session::{Budget, Progress, Session};
use blazes::codes;
use blazes::coordinate::{CoordinateOptions, Coordination, Prices, coordinate_loaded, view};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::unsupported;
use dedalus::source::SourceMap;
use questions::error::both;
use questions::json::Statistics;
use questions::report::{Answer, Exit};
use questions::series::SeriesUpdate;
use questions::{Error, Settings};
use render::document::Document;
use render::style::Style;
use render::terminal;
use std::path::{Path, PathBuf};
use syntax::load::{SourceInput, read_text};
use verify::scheduler::SUDDEN_LIMITS;
use verify::statistics::SearchStatistics;

/// Finds the cheapest guarantees or rules with which all goals hold.
#[derive(Debug, Clone, Default)]
pub struct Coordinate {
    /// The only kind of plan to try.
    pub only: Option<PlanKind>,
    /// The TOML file with the prices, which `watershed explain E1402` describes.
    pub prices: Option<PathBuf>,
    /// The facts that the outcome must have, such as `total(#r, 10)`.
    pub aims: Vec<String>,
    /// Whether only the faults of the settings can happen. Otherwise, a rewrite should also survive
    /// the single faults that the program survives.
    pub excludes_faults: bool,
    /// The file that gets the program with the plan.
    pub output_file: Option<PathBuf>,
}

impl Command for Coordinate {
    type Details = CoordinateObject;

    fn name(&self) -> &'static str {
        "coordinate"
    }

    fn run(self, mut settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        let Coordinate { only, prices, aims, excludes_faults, output_file } = self;
        let (prices, ()) = both(
            prices.map_or(Ok(Prices::default()), |path| read_prices(&path)),
            Error::if_any(Vec::from_iter(replaced_facts("coordinate", &settings))),
        )?;
        reject_settings("coordinate", &[("property", !settings.properties.is_empty())])?;
        session.will_write("--output-file", output_file.as_deref());

        let files = &session.request.files;
        settings.options.gap = Some(&unsupported::COORDINATE);
        let subject = session.accept(settings.load()?)?;
        let options = CoordinateOptions { prices, aims, only, excludes_faults };
        let answer =
            &coordinate_loaded(&settings, subject, options, budget, &mut |update| match update {
                SeriesUpdate::Progress(progress) => session.search_progress(progress),
                SeriesUpdate::Started(plan, answer) => {
                    session.progress(Progress::Goals(plan.to_string()));
                    set_fallback(&CoordinateReport { files, answer }, session);
                }
            })?;
        session.report(&answer.model.sources, &answer.warnings());

        if let Some((path, text)) = output_file.zip(answer.text.as_ref()) {
            session.write_file(&path, text);
        }
        Ok(session.conclude(&CoordinateReport { files, answer }))
    }
}

/// Keeps what is known about declarations as the interim answer.
fn set_fallback(report: &CoordinateReport<'_>, session: &Session) {
    if report.answer.declarations.is_none() {
        return;
    }
    let mut answer = report.answer.clone();
    for bound in SUDDEN_LIMITS {
        answer.bound = Some(bound);
        session.set_partial_fallback(&CoordinateReport { answer: &answer, ..*report }, bound);
    }
}

struct CoordinateReport<'a> {
    files: &'a [String],
    answer: &'a Coordination,
}

impl Answer for CoordinateReport<'_> {
    type Details = CoordinateObject;

    fn exit(&self) -> Exit {
        match self.answer.verdict() {
            CoordinateVerdict::Found | CoordinateVerdict::Unneeded => Exit::Yes,
            CoordinateVerdict::Vacuous => Exit::Inconclusive,
            CoordinateVerdict::Impossible => Exit::No,
            CoordinateVerdict::Inconclusive => {
                self.answer.bound.map_or(Exit::Inconclusive, Exit::at_limit)
            }
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        view::document(self.answer)
    }

    fn details(&self) -> CoordinateObject {
        CoordinateObject::new(self.files, self.answer)
    }

    fn text(&self, document: &Document<'_>, _: Style, is_verbose: bool) -> Option<String> {
        Some(terminal::above_program(document, self.answer.text.as_deref(), is_verbose))
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.answer.statistics()
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.answer.model.sources)
    }
}

fn read_prices(path: &Path) -> Result<Prices, Box<Diagnostic>> {
    let (_, text) = read_text(&SourceInput::Path(path.to_path_buf()))?;
    toml::from_str(&text).map_err(|error| {
        let message = format!("`{}`: {}", path.display(), error.message());
        let help = "give whole numbers, such as `rounds = 10` or `guarantees.fifo = 3`";
        Box::new(Diagnostic::new(codes::BAD_PRICES, message).help(help))
    })
}
