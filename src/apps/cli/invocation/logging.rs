//! `WATERSHED_LOG`: writes the [`tracing`] events of our crates to standard error
//! (docs/interface.md, *Logging*).

use crate::invocation::console::write_stderr;
use std::io;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt;
use tracing_subscriber::layer::SubscriberExt as _;
use watershed::codes;
use watershed::syntax::diagnostic::Diagnostic;

/// The environment variable that selects the events.
const VARIABLE: &str = "WATERSHED_LOG";

/// The crates with which a target can start.
const CRATES: &[&str] = &[
    "analysis",
    "blazes",
    "cli",
    "cluster",
    "conform",
    "dedalus",
    "drive",
    "edelweiss",
    "explorer",
    "ldfi",
    "lsp",
    "path_conditions",
    "prover",
    "questions",
    "report",
    "reproduce",
    "runs",
    "search",
    "semantics",
    "smt",
    "verify",
    "watershed",
    "web",
    "witness",
];

/// Starts logging, unless the variable is unset or empty.
///
/// # Errors
/// Returns an error if the value of the variable is malformed.
pub(crate) fn start() -> Result<(), Box<Diagnostic>> {
    let value = std::env::var_os(VARIABLE).unwrap_or_default();
    if value.is_empty() {
        return Ok(());
    }
    let filter = parse_filter(&value.to_string_lossy())?;

    let layer = fmt::layer().with_timer(fmt::time::uptime()).with_writer(|| LogWriter);
    let subscriber = tracing_subscriber::registry().with(layer).with(filter);
    // This fails only if the process has a subscriber already, which then gets the events.
    let _ = tracing::subscriber::set_global_default(subscriber);
    Ok(())
}

/// Returns whether any events are logged.
pub(crate) fn is_enabled() -> bool {
    LevelFilter::current() != LevelFilter::OFF
}

/// Parses a comma-separated list of the directives `LEVEL`, `TARGET=LEVEL` and `TARGET`.
///
/// The parser of [`Targets`] is too lenient: it takes a typo such as `degub` for a target, and the
/// log stays empty without a hint why.
fn parse_filter(text: &str) -> Result<Targets, Box<Diagnostic>> {
    let mut filter = Targets::new();
    for directive in text.split(',').map(str::trim).filter(|directive| !directive.is_empty()) {
        if let Some((target, level)) = directive.split_once('=') {
            if !is_target(target) {
                return Err(malformed("a target", target));
            }
            let level = parse_level(level).ok_or_else(|| malformed("a level", level))?;
            filter = filter.with_target(target, level);
        } else if let Some(level) = parse_level(directive) {
            filter = filter.with_default(level);
        } else if is_target(directive) {
            filter = filter.with_target(directive, LevelFilter::TRACE);
        } else {
            return Err(malformed("a level or a target", directive));
        }
    }
    Ok(filter)
}

fn parse_level(text: &str) -> Option<LevelFilter> {
    // `LevelFilter` would read `1` and the empty string as `error`, at which we log nothing.
    let is_name = text.starts_with(char::is_alphabetic);
    if is_name { text.parse().ok() } else { None }
}

/// Returns whether `text` is one of [`CRATES`] or a path in it, such as `explorer::liveness`.
fn is_target(text: &str) -> bool {
    let is_identifier = |segment: &str| {
        !segment.is_empty() && segment.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    let mut segments = text.split("::");
    let crate_name = segments.next().unwrap_or_default();
    CRATES.contains(&crate_name) && segments.all(is_identifier)
}

fn malformed(expected: &str, found: &str) -> Box<Diagnostic> {
    let message = format!("expected {expected} in `{VARIABLE}`, found `{found}`");
    let diagnostic = Diagnostic::new(codes::USAGE, message)
        .help("write `info`, `debug`, or a level for each target: `explorer=debug,verify=info`")
        .help(format!("a target is one of these crates, or a module in it: {}", CRATES.join(", ")));
    Box::new(diagnostic)
}

/// Passes each event to [`write_stderr`], which escapes hidden characters and ignores a closed
/// stream. The subscriber writes a whole event at once, so no character is cut in two.
struct LogWriter;

impl io::Write for LogWriter {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        write_stderr(&String::from_utf8_lossy(event));
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::parse_filter;
    use tracing::Level;

    #[test]
    fn a_target_overrides_the_default_level() {
        let filter = parse_filter("info, explorer=debug,smt").expect("a valid filter");
        assert!(filter.would_enable("verify::scheduler", &Level::INFO));
        assert!(!filter.would_enable("verify::scheduler", &Level::DEBUG));
        assert!(filter.would_enable("explorer::safety", &Level::DEBUG));
        assert!(filter.would_enable("smt", &Level::DEBUG));
    }

    #[test]
    fn typos_are_errors() {
        for text in ["degub", "1", "verify=", "=info", "verfy=info", "verify::", "cli=info=debug"] {
            assert!(parse_filter(text).is_err(), "{text}");
        }
    }
}
