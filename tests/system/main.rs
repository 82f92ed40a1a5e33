//! Tests the whole product: the command line, the browser, editors, clusters, packages and
//! documents. `cargo test --test system book::` runs the tests of `book.rs`.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr
)]

mod book;
mod browser;
mod certificates;
mod cli;
mod cluster;
mod examples;
mod feature_tables;
mod fuzz_corpus;
mod library;
mod lsp;
mod markdown;
mod option_pairs;
mod packaging;
mod paper_artifacts;
mod quotas;
mod readers;
mod readme;
mod serve;
mod stored_schemas;
mod tidy;
mod traces;
