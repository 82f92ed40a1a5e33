//! The options of an expectation, as in `// expect[--restarts 1]: …`. None of them names a file.

use crate::list;
use dedalus::program::DeliveryOrder;
use model::ResolveOptions;
use questions::limits::{MAX_FAULTS, faulty_without_faults};
use std::collections::BTreeSet;
use std::num::NonZeroU16;
use syntax::load::SourceInput;

/// Returns the options for the resolver, and a [`SourceInput::Constant`] for each `--const`.
/// Returns `None` if they are invalid.
pub(super) fn parse(text: &str) -> Option<(ResolveOptions, Vec<SourceInput>)> {
    let mut options = ResolveOptions::default();
    let mut constants = Vec::new();
    let mut seen = BTreeSet::new();

    let mut words = text.split_whitespace();
    while let Some(word) = words.next() {
        let (name, value) = word.split_once('=').or_else(|| Some((word, words.next()?)))?;
        if value.starts_with("--") || (!seen.insert(name) && name != "--const") {
            return None;
        }
        let count = || Some(list::number(value)?.min(MAX_FAULTS.into()) as u32);
        match name {
            "--omissions" => options.faults.omissions = count()?,
            "--crashes" => options.faults.crashes = count()?,
            "--restarts" => options.faults.restarts = count()?,
            "--duplications" => options.faults.duplications = count()?,
            "--disconnects" => options.faults.disconnects = count()?,
            "--faulty" => options.faults.nodes = Some(list::items(value)),
            "--network" => options.order = Some(DeliveryOrder::named(value)?),
            "--delivery" if matches!(value, "any" | "one") => options.serial = Some(value == "one"),
            "--drift" => options.drift = Some(value.parse::<NonZeroU16>().ok()?.get().into()),
            "--const" => constants.push(SourceInput::Constant(value.to_string())),
            _ => return None,
        }
    }
    faulty_without_faults(&options.faults).is_none().then_some((options, constants))
}
