//! All diagnostic codes: those of the language, of the papers' tools, and of the commands.

mod commands;

pub use crate::cluster::codes::{
    MALFORMED_CLUSTER, NOT_CONNECTED, NOT_DISTRIBUTED, PROCESS_ZERO_LOST, PROCESSES_LOST,
};
pub use commands::*;
pub use dedalus::diagnostic::codes::*;

/// Makes [`table`], [`lookup`] and `// allow:` know the codes that are defined outside the
/// language. Each [`Session`](crate::session::Session) does this.
pub fn register_all() {
    register(&[
        blazes::codes::ENTRIES,
        commands::ENTRIES,
        conform::codes::ENTRIES,
        crate::cluster::codes::ENTRIES,
        drive::codes::ENTRIES,
        ldfi::codes::ENTRIES,
        reproduce::codes::ENTRIES,
    ]);
}
