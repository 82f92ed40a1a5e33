//! Updates the rows that the book quotes from `benchmarks/README.md`.

#![forbid(unsafe_code)]

use std::fs::{read_to_string, write};

fn main() -> std::io::Result<()> {
    let measured = read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../README.md"))?;
    let chapter = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/comparison.md");
    write(chapter, watershed_peers::page::with_rows_of(&read_to_string(chapter)?, &measured))
}
