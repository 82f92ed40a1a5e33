//! The code that the fuzzer (`main.rs`) and `tests/system/fuzz_corpus.rs` share.
//!
//! An input is new if it reaches something for the first time: a diagnostic code, a class, a
//! verdict or a limit ([`target::Trail`]). This is coarser than code coverage, but libFuzzer's
//! coverage needs a nightly toolchain. The mutator knows the tokens and items of the language, so
//! most mutants get past the parser.
#![allow(missing_docs, clippy::print_stderr)]

pub mod mutate;
pub mod target;
pub mod watch;
