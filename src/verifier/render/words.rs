//! Formats lists, facts and numbers for use in sentences.

use dedalus::program::{LocatedFact, Program};
use itertools::Itertools;
use witness::trace::spell_fact;

/// Returns a number with its noun: `1 step`, `2 steps`.
pub fn counted(count: u64, noun: &str) -> String {
    match (count, noun) {
        (1, _) => format!("1 {noun}"),
        (_, "crash") => format!("{count} crashes"),
        _ => format!("{count} {noun}s"),
    }
}

/// Returns the first `max` items of a list for a sentence: `a, b, c and 4 more`, or `nothing` if
/// the list is empty.
pub fn listed(items: &[String], max: usize) -> String {
    if items.is_empty() {
        return "nothing".to_string();
    }
    let list = items[..items.len().min(max)].join(", ");
    match items.len().saturating_sub(max) {
        0 => list,
        more => format!("{list} and {more} more"),
    }
}

/// Like [`listed`], but joins the last item of a complete list with "and": `a, b and c`.
pub fn conjoined(items: &[impl ToString], max: usize) -> String {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    match &items[..] {
        [others @ .., last] if !others.is_empty() && items.len() <= max => {
            format!("{} and {last}", others.join(", "))
        }
        _ => listed(&items, max),
    }
}

/// Returns facts in the notation of traces, such as `owner(shard: 1) at a`, sorted.
pub fn describe_facts<'a>(
    program: &Program,
    facts: impl IntoIterator<Item = &'a LocatedFact>,
) -> Vec<String> {
    let describe = |LocatedFact { node, fact }: &LocatedFact| {
        format!("{} at {}", spell_fact(program, fact), program.show_node(*node))
    };
    facts.into_iter().map(describe).sorted_unstable().collect()
}

/// Returns facts as programs, schedules and JSON spell them, sorted.
pub fn show_facts<'a>(
    program: &Program,
    facts: impl IntoIterator<Item = &'a LocatedFact>,
) -> Vec<String> {
    facts.into_iter().map(|fact| fact.show(program)).sorted_unstable().collect()
}

/// Formats each set of facts with [`show_facts`], and sorts the results.
pub fn show_models<'a, M>(
    program: &Program,
    models: impl IntoIterator<Item = M>,
) -> Vec<Vec<String>>
where
    M: IntoIterator<Item = &'a LocatedFact>,
{
    models.into_iter().map(|model| show_facts(program, model)).sorted_unstable().collect()
}

/// Returns a number of bytes with its unit, such as `1.5 MiB`.
pub fn show_bytes(bytes: usize) -> String {
    const MEBIBYTE: f64 = 1024.0 * 1024.0;
    let mebibytes = bytes as f64 / MEBIBYTE;
    if mebibytes < 1024.0 {
        format!("{mebibytes:.1} MiB")
    } else {
        format!("{:.2} GiB", mebibytes / 1024.0)
    }
}

#[cfg(test)]
mod tests {
    use super::listed;

    #[test]
    fn long_lists_say_how_many_items_are_left_out() {
        let items: Vec<String> = ["a", "b", "c"].map(String::from).to_vec();
        assert_eq!(listed(&items, 3), "a, b, c");
        assert_eq!(listed(&items, 1), "a and 2 more");
        assert_eq!(listed(&[], 1), "nothing");
    }
}
