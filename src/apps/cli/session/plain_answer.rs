//! Keeps a verdict and its runs as plain text, so that a bug in their explanation cannot lose them.
//!
//! The text is global because the panic hook prints it, which has no session.

use crate::session::Session;
use crate::session::console::{write_stderr, write_stdout};
use crate::session::format::Format;
use dedalus::escape;
use dedalus::schedule::Schedule;
use questions::report::Answer;
use render::formats::DrawableRuns;
use semantics::StepRecord;
use std::sync::{Mutex, PoisonError};

struct PlainAnswer {
    text: String,
    /// Whether standard output expects text, as opposed to JSON or a picture.
    fits_stdout: bool,
}

/// The answer that is known, but not printed yet.
static PENDING: Mutex<Option<PlainAnswer>> = Mutex::new(None);

fn replace_pending(answer: Option<PlainAnswer>) -> Option<PlainAnswer> {
    std::mem::replace(&mut PENDING.lock().unwrap_or_else(PoisonError::into_inner), answer)
}

impl Session {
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
        let text = escape::terminal(&text).to_string();
        replace_pending(Some(PlainAnswer {
            text,
            fits_stdout: self.request.format == Format::Text,
        }));
    }
}

/// Drops the plain answer, because the full one is ready.
pub(crate) fn discard() {
    replace_pending(None);
}

/// Prints the plain answer, if there is one.
pub(crate) fn print() {
    match replace_pending(None) {
        Some(PlainAnswer { text, fits_stdout: true }) => drop(write_stdout(&text)),
        Some(PlainAnswer { text, fits_stdout: false }) => write_stderr(&text),
        None => {}
    }
}
