//! The command line of the program that explores order-recording with stateright.

use clap::Parser;

use crate::explore::{Search, explore};
use crate::order_recording::{MAX_MESSAGES, OrderRecording, SelfLoops};
use crate::report::Report;

/// Explore order-recording with stateright, and print one line of JSON
#[derive(Debug, Clone, Parser)]
#[command(version)]
pub struct OrderRecordingArgs {
    /// Number of messages
    #[arg(long, default_value_t = MAX_MESSAGES, value_parser = clap::value_parser!(u8).range(1..=i64::from(MAX_MESSAGES)))]
    pub n: u8,
    /// Number of worker threads
    #[arg(long, default_value_t = 1, value_parser = positive)]
    pub threads: usize,
    /// Search strategy
    #[arg(long, value_enum, default_value_t = Search::Bfs)]
    pub search: Search,
    /// Leave out steps that change nothing: `next_state` returns None for them
    #[arg(long)]
    pub drop_self_loops: bool,
}

impl OrderRecordingArgs {
    /// Explores the system. Afterwards, `peak` returns the peak of allocated bytes, or `None` if
    /// they are not counted.
    pub fn run(&self, peak: impl FnOnce() -> Option<usize>) -> Report {
        let self_loops = if self.drop_self_loops { SelfLoops::Dropped } else { SelfLoops::Counted };
        let model = OrderRecording::new(self.n, self_loops)
            .expect("the command line admits legal sizes only");
        let run = explore(model, self.search, self.threads);
        Report::stateright(self.n, self.threads, self.search, self_loops, run, peak())
    }
}

/// Parses a number that must be at least 1.
pub fn positive(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(0) => Err("must be at least 1".to_owned()),
        Ok(number) => Ok(number),
        Err(error) => Err(format!("{error}")),
    }
}
