//! The answer so far.
//!
//! Some steps cannot check their budget: reading a pipe, a query of Z3, drawing a large answer. So
//! a command keeps what it knows here, where another thread can read it at any time. No lock is
//! held while the host is called.

use super::answer::json_text;
use super::{Format, OutputFile, Progress, SearchProgress, Session, Verbosity};
use dedalus::diagnostic::Code;
use dedalus::escape;
use dedalus::schedule::Schedule;
use questions::check::sizes::SizeSweep;
use questions::json::{DiagnosticObject, Refusal, SizesObject};
use questions::report::{Answer, Exit, Report};
use questions::view::advice;
use questions::{sarif, view};
use render::document::{Document, Headline};
use render::formats::DrawableRuns;
use render::style::Tone;
use render::terminal;
use search::checkpoint::Checkpoints;
use semantics::StepRecord;
use semantics::budget::Bound;
use semantics::threads::lock;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Instant;
use verify::statistics::SearchStatistics;

#[derive(Debug, Default)]
pub(super) struct SharedState {
    pub state: Mutex<State>,
    pub deadline: Mutex<Option<Instant>>,
    /// This has its own lock, because a panic hook reads it.
    pub plain_answer: Mutex<Option<String>>,
}

/// What a command has found and done so far.
#[derive(Debug, Default)]
pub(crate) struct State {
    pub diagnostics: Vec<DiagnosticObject>,
    /// The codes in the `// allow:` comments of the programs so far. We keep them because warnings
    /// without a span are reported without their sources.
    pub allowed_codes: Vec<Code>,
    /// The files that the command may write.
    pub outputs: Vec<OutputFile>,
    /// Whether a file could not be written. The answer then has the exit code of an error.
    pub failed_to_write: bool,
    /// The file that the search is saved to.
    pub checkpoints: Option<Checkpoints>,
    /// The latest report with a verdict. At first it has only its headline, because the details may
    /// take a long time.
    pub latest: Option<Report<Value>>,
    /// The goals that are decided so far, while there is no verdict. A report names the limit that
    /// ended the command, so one is prepared for each limit. Their texts lack the statistics.
    pub undecided: BTreeMap<Bound, Report<Value>>,
    /// Whether a note has said that a counter keeps growing.
    pub has_noted_growth: bool,
    /// The size that is being checked, if a constant has a range.
    pub sizes: Option<SizeSweep>,
    /// What a search has last reported.
    pub search: SearchProgress,
}

impl Session {
    pub(crate) fn set_deadline(&self, deadline: Option<Instant>) {
        *lock(&self.shared.deadline) = deadline;
    }

    /// Keeps only the headline and the exit code, which is cheaper than [`Self::set_fallback`].
    pub(crate) fn set_verdict(&self, answer: &impl Answer, exit: Exit) {
        let headline = answer.headline();
        let empty = self.new_report(Value::Null, &answer.search_statistics());

        let mut state = self.state();
        let latest = state.latest.get_or_insert(empty);
        latest.headline = headline;
        latest.exit = exit;
    }

    /// Keeps an answer with a verdict, in case a limit ends the command.
    pub(crate) fn set_fallback(&self, answer: &impl Answer) {
        if !self.request.wants_interim {
            return;
        }
        self.keep_plain_answer(answer);
        // An interim answer is neither a file nor a picture.
        let is_printable = matches!(self.request.format, Format::Text | Format::Sarif)
            && self.request.output_file.is_none();
        let text = if is_printable { self.render(answer).ok() } else { None };
        let report = self.interim_report(answer, text.unwrap_or_default());

        self.state().latest = Some(report);
        self.state().undecided.clear();
        self.progress(Progress::Interim(self.interim()));
    }

    /// Keeps the goals that are decided so far, in case `bound` ends the command.
    pub(crate) fn set_partial_fallback(&self, answer: &impl Answer, bound: Bound) {
        if !self.request.wants_interim {
            return;
        }
        let text = if self.request.verbosity == Verbosity::Quiet {
            self.render_headline(answer)
        } else {
            // The statistics are appended as they are when the command ends.
            let document = Document { statistics: String::new(), ..self.document(answer) };
            terminal::print(&document, self.request.style, self.request.is_verbose())
        };
        let report = self.interim_report(answer, text);

        self.state().undecided.insert(bound, report);
        if bound == Bound::Interrupt {
            self.progress(Progress::Interim(self.interim()));
        }
    }

    /// Returns a report whose details are `null` unless someone will read them.
    fn interim_report(&self, answer: &impl Answer, text: String) -> Report<Value> {
        let has_details = self.request.format == Format::Json || self.request.wants_report;
        let details = if has_details { serde_json::json!(answer.details()) } else { Value::Null };
        self.new_report(details, &answer.search_statistics()).with_answer(answer, text)
    }

    /// Notes the headline of an answer and the steps of its runs, before they are explained.
    pub(crate) fn keep_plain_answer(&self, answer: &impl Answer) {
        let mut text = self.render_headline(answer);
        if let Some(DrawableRuns::Runs(subjects)) = answer.runs() {
            for subject in &subjects {
                for run in &subject.runs {
                    let mut stem: Vec<_> = run.records.iter().map(StepRecord::scheduled).collect();
                    let cycle = stem.split_off(run.stem.min(stem.len()));
                    let steps = Schedule { stem, cycle }.show(subject.program);
                    text += &format!("  steps: {steps}\n");
                }
            }
        }
        *lock(&self.shared.plain_answer) = Some(escape::terminal(&text));
    }
}

/// A view of a command's answer so far, which any thread can read while the command goes on.
#[derive(Debug, Clone)]
pub struct Interim(pub(super) Session);

impl Interim {
    /// Returns the answer as it would be if the command were interrupted now.
    pub fn report(&self) -> Report<Value> {
        self.report_at(Bound::Interrupt)
    }

    /// Returns the answer as it would be if this limit ended the command now. Its text is JSON or
    /// SARIF if the host is to get that, and otherwise for people.
    pub fn report_at(&self, bound: Bound) -> Report<Value> {
        let request = &self.0.request;
        let mut report = self.details_at(bound);
        (report.text, report.exit) = match (request.format, &request.output_file) {
            (Format::Json, None) => (json_text(&report), report.exit),
            (Format::Sarif, None) => self.sarif_at(bound),
            _ => self.text_at(bound),
        };
        report
    }

    /// Returns when the command has to end.
    pub fn deadline(&self) -> Option<Instant> {
        *lock(&self.0.shared.deadline)
    }

    /// Waits until a checkpoint that is being written is complete.
    pub fn wait_for_checkpoint(&self) {
        let checkpoints = self.0.state().checkpoints.clone();
        checkpoints.inspect(Checkpoints::wait);
    }

    /// Takes the verdict with the steps of its runs, if it is known but not yet explained. A bug in
    /// the explanation therefore cannot lose it.
    pub fn take_plain_answer(&self) -> Option<String> {
        lock(&self.0.shared.plain_answer).take()
    }

    fn search_statistics(&self) -> SearchStatistics {
        let SearchProgress { states, transitions, .. } = self.0.state().search;
        let searches = if states > 0 { 1 } else { 0 };
        SearchStatistics { states, transitions, searches, ..SearchStatistics::default() }
    }

    fn details_at(&self, bound: Bound) -> Report<Value> {
        let state = self.0.state();
        if let Some(latest) = state.latest.as_ref().filter(|latest| !latest.details.is_null()) {
            return latest.clone();
        }

        let details = match state.undecided.get(&bound) {
            Some(undecided) => undecided.details.clone(),
            None => {
                let sizes = state.sizes.as_ref().map(SizesObject::stopped);
                let refusal = Refusal::inconclusive(bound, self.0.request.files.clone());
                serde_json::json!(Refusal { sizes, ..refusal })
            }
        };
        drop(state);
        self.0.new_report(details, &self.search_statistics())
    }

    /// Unlike the other formats, text can show a verdict without its details.
    fn text_at(&self, bound: Bound) -> (String, Exit) {
        let search = self.search_statistics();
        let state = self.0.state();
        let style = self.0.request.style;
        let exit = state.latest.as_ref().map_or(Exit::Inconclusive, |latest| latest.exit);
        let is_undecided = matches!(exit, Exit::Inconclusive | Exit::Interrupted);
        let why = advice::meaning(bound);

        let mut text = match (&state.latest, state.undecided.get(&bound)) {
            (Some(latest), _) if !latest.text.is_empty() => {
                return (escape::terminal(&latest.text), exit);
            }
            (_, Some(undecided)) if is_undecided => escape::terminal(&undecided.text),
            (Some(latest), _) => {
                let headline = terminal::headline(&latest.headline, style);
                format!("{headline}  The details are missing, because {why}.\n")
            }
            (None, _) => {
                let mut meaning = advice::no_answer(bound, why);
                if let Some(sizes) = &state.sizes {
                    meaning = sizes.qualify(&meaning);
                }
                terminal::headline(&Headline::new("inconclusive", Tone::Open, meaning), style)
            }
        };

        if self.0.request.verbosity > Verbosity::Quiet {
            text += &view::statistics(&self.0.statistics(&search), Some(&search));
            text.push('\n');
        }
        (text, exit)
    }

    fn sarif_at(&self, bound: Bound) -> (String, Exit) {
        let state = self.0.state();
        if let Some(latest) = state.latest.as_ref().filter(|latest| !latest.text.is_empty()) {
            return (latest.text.clone(), latest.exit);
        }
        let finding = sarif::limit_finding(bound).at_size(state.sizes.as_ref());
        let log = sarif::log(&self.0.request.files, &state.diagnostics, vec![finding]);
        (json_text(&log), Exit::Inconclusive)
    }
}
