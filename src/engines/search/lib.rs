//! Searches any transition system ([`system::System`]) for its states and its ultimate models.
//!
//! An *ultimate model* is the set of output facts that become permanently true in a run. This crate
//! knows nothing about Datalog: it sees a state as a slice of *words* (`u32`), and a choice as a
//! few numbers.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`system`] | the traits that a transition system implements for the reference search |
//! | [`explore`] | the reference search, which builds the state graph breadth first |
//! | [`ultimate`] | the fair runs in that graph, and their ultimate models |
//! | [`cover`] | the coverability search, which skips subsumed states and stores no graph |
//! | [`checkpoint`] | the file from which an interrupted search resumes |
//! | [`words`] | interning of slices and sets |

pub mod checkpoint;
pub mod cover;
pub mod explore;
pub mod system;
pub mod ultimate;
pub mod words;
