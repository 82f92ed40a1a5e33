//! Tests that the answer does not depend on how a program is printed, on the order of its rules, or
//! on its names.

use super::answers::{self, Answer};
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use std::collections::BTreeMap;
use support::campaign::Tally;
use support::generators::model::Model;
use support::load::try_program;

/// Returns new names for the symbols of a program. They have the same order if the program orders
/// values, and otherwise any order.
fn names(model: &Model, rng: &mut ChaCha8Rng) -> BTreeMap<String, String> {
    let old: Vec<String> = model.symbols().into_iter().collect();
    let mut new: Vec<String> = (0..old.len())
        .map(|i| format!("{}{i}", ["K ", "k", "\u{e9}"][i * 3 / old.len()]))
        .collect();
    if !model.orders_values() {
        new.shuffle(rng);
    }
    old.into_iter().zip(new).collect()
}

/// Prints, shuffles and renames a program, and compares the answers.
pub(super) fn does_not_matter(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let answer = |text: &str| {
        let program = try_program(text).map_err(|why| format!("{why}\n{text}"))?;
        Ok::<_, String>(answers::answer(&program, &answers::explore(&program)))
    };
    let text = model.text();
    let Ok(Some(expected)) = answer(&text) else {
        tally.count("refused or cut");
        return Ok(());
    };
    tally.count("printed, shuffled, renamed");
    tally.count_if(!expected.contested.is_empty(), "diffluent");
    tally.count_if(model.orders_values(), "renamed in order");
    let mut rng = ChaCha8Rng::seed_from_u64(text.len() as u64);
    let names = names(model, &mut rng);
    // The order of the search determines which messages are pumped. So the size of a system with
    // saturated counts may change.
    let mut same = |how: &str, expected: &Answer, text: &str| match answer(text)? {
        Some(found) if found.exact && found != *expected => {
            Err(format!("{how}: {found:?}\ninstead of {expected:?}\n{text}"))
        }
        Some(found) if found.judgement() != expected.judgement() => Err(format!(
            "{how}: {:?}\ninstead of {:?}\n{text}",
            found.judgement(),
            expected.judgement()
        )),
        Some(_) => Ok(()),
        None => tally.skip_at_limit(format!("{how}: cut")),
    };
    let printed = answers::printed(&text);
    if answers::printed(&printed) != printed {
        return Err(format!("printing is not idempotent\n{printed}"));
    }
    same("printed", &expected, &printed)?;
    same("shuffled", &expected, &model.shuffled(&mut rng).text())?;
    same("renamed", &expected.renamed(&names), &model.renamed(&names).text())
}
