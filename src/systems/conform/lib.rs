//! Trace validation, for `watershed conform`: is there a run of the program that explains what a
//! real system logged?
//!
//! A log describes some steps of the system, each perhaps only in part. A run *explains* the log if
//! it contains these steps, in each node's order ([`semantics::log`] has the exact definition).
//! Cirstea, Kuppe, Loillier and Merz do the same for TLA⁺ with TLC
//! (<https://arxiv.org/abs/2404.16075>).
//!
//! Start reading at [`question::conform`], which has an example.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`log`] | Parses a log of JSON lines, and resolves its facts against the program. |
//! | [`notation`] | Facts as JSON, which `drive` shares. |
//! | [`question`] | Runs the searches, replays what they find, and decides the verdict. |
//! | [`matching`] | One search, in the product of the program and the log. |
//! | [`best_first`] | Its algorithm, which knows nothing about Dedalus. |
//! | [`incremental`] | Evaluates only what changes between steps, so that long logs stay cheap. |
//! | [`maps`] | Persistent maps, through which states share their sets of facts. |
//! | [`view`], [`json`], [`keywords`] | The answer as a document and as JSON. |

mod answer;
mod best_first;
pub mod codes;
pub mod incremental;
pub mod json;
pub mod keywords;
pub mod log;
pub mod maps;
mod matching;
pub mod notation;
pub mod question;
pub mod view;
