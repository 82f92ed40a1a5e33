//! Checks the layers of the prover, which a table in its `lib.rs` lists from the bottom up.

use super::code::code_of;
use super::{Source, none, sources};

const CRATE: &str = "src/engines/prover/";

fn first_word(text: &str) -> &str {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

#[test]
fn no_module_of_the_prover_uses_a_higher_one() {
    let sources = sources();
    let root = sources.iter().find(|source| source.file == format!("{CRATE}lib.rs"));
    let table = &root.expect("the root of the prover").text;
    let layer = |module: &str| table.find(&format!("//! | [`{module}`] |"));

    let mut findings = Vec::new();
    for Source { file, text } in &sources {
        let Some(user) = file.strip_prefix(CRATE).map(first_word) else { continue };
        for used in code_of(text).split("crate::").skip(1).map(first_word) {
            if layer(used).is_none() || layer(used) > layer(user) {
                findings.push(format!("{file} uses crate::{used}"));
            }
        }
    }
    none("a module of the prover uses only those that lib.rs lists before it", findings);
}
