//! Prints a panic as an internal error, since no input may cause one.

use super::console::{write_stderr, write_stdout};
use std::panic::PanicHookInfo;
use std::sync::OnceLock;
use watershed::session::{Format, Session};

/// This is global because the panic hook has no other way to reach it.
static SESSION: OnceLock<Session> = OnceLock::new();

/// Makes a panic print the verdict of this session, if that is known by then.
pub(super) fn watch(session: &Session) {
    SESSION.get_or_init(|| session.clone());
}

/// The panic hook.
pub fn report_panic(panic: &PanicHookInfo<'_>) {
    // A lost connection causes panics that are reported as a diagnostic.
    #[cfg(feature = "timely")]
    if watershed::cluster::is_lost_connection(std::thread::current().name(), &panic.to_string()) {
        return;
    }

    if let Some(session) = SESSION.get()
        && let Some(text) = session.interim().take_plain_answer()
    {
        if session.request.format == Format::Text {
            let _ = write_stdout(&text);
        } else {
            write_stderr(&text);
        }
    }
    write_stderr(&format!(
        "watershed: internal error: {panic}\n\
         This is a bug in watershed, not in your program. Please report it with the command line, \
         the input files and this message (version {}).\n",
        env!("CARGO_PKG_VERSION")
    ));
}
