//! Frees storage in the programs of `tests/corpus/reclamation`. Their `// reclaim:` lines
//! say which logs lose entries, and why other relations keep their facts:
//! `derived; frees log; keeps member: join`.
//!
//! With a line `// growth:`, the storage must not depend on the number of events. `$i` is the
//! number of a round of events, and `$h` that of the round before.

mod facts;
mod replaced;

use edelweiss::question::{MessageFaults, ReclaimAnswer, ReclaimOptions, reclaim_without_panic};
use edelweiss::relations::RelationTable;
use edelweiss::storage::{StorageUse, measure_storage};
use edelweiss::uses::ReclaimMutation;
use questions::equiv::question::OutcomeComparison;
use semantics::budget::Budget;
use std::path::{Path, PathBuf};
use support::load::Source;
use support::repository::read_text;

// After the rewrite, `kvs.ded` has 185,212 states. That is too many for a test.
const FOLDER: &str = "tests/corpus/reclamation";

const MAX_STATES: usize = 10_000;

fn reclaimed(
    text: &str,
    faults: MessageFaults,
    mutation: Option<ReclaimMutation>,
) -> ReclaimAnswer {
    reclaimed_within(MAX_STATES, text, faults, mutation)
}

fn reclaimed_within(
    max_states: usize,
    text: &str,
    faults: MessageFaults,
    mutation: Option<ReclaimMutation>,
) -> ReclaimAnswer {
    let (read, as_written) = Source::text(text).read_model();
    let (program, analysis) =
        read.program.unwrap_or_else(|| panic!("{text}\n{:?}", read.diagnostics));
    let options = ReclaimOptions { faults, instance: Default::default(), mutation };
    let budget = Budget { max_states, ..Budget::default() };
    reclaim_without_panic(&program, &analysis, &as_written, options, &budget, &mut |_| ())
        .expect("no rule fails")
}

fn program(name: &str) -> String {
    read_text(Path::new(FOLDER).join(name))
}

/// Returns the text after a word in a comment, if there is such a comment.
fn line<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(&format!("// {word}: ")))
}

#[test]
fn the_expected_logs_lose_entries() {
    let mut files: Vec<PathBuf> = std::fs::read_dir(FOLDER)
        .expect("a folder")
        .map(|entry| entry.expect("an entry").path())
        .collect();
    files.sort();
    assert!(files.len() >= 28);
    let mut open = Vec::new();
    for file in files {
        let text = read_text(&file);
        let name = file.display();
        // Comparing the outputs of this program takes more states than the others need.
        let max_states = if file.ends_with("broadcast.ded") { 10 * MAX_STATES } else { MAX_STATES };
        let answer = reclaimed_within(
            max_states,
            &text,
            MessageFaults { omissions: 1, duplications: 1 },
            None,
        );
        let expected =
            line(&text, "reclaim").unwrap_or_else(|| panic!("{name} has no line `// reclaim:`"));
        let mut parts = expected.split("; ");
        let verdict = parts.next().expect("a verdict");
        let is_open = answer.verdict().name() == "inconclusive";
        assert!(
            answer.verdict().name() == verdict || is_open,
            "{name}: {}, expected {verdict}",
            answer.verdict().name()
        );
        for part in parts {
            if let Some(logs) = part.strip_prefix("frees ") {
                for log in logs.split(", ") {
                    assert!(
                        answer.written.plan.freed.contains_key(log),
                        "{name}: {log} keeps its facts"
                    );
                }
            }
            for kept in part.strip_prefix("keeps ").into_iter().flat_map(|kept| kept.split(", ")) {
                let (relation, reason) = kept.split_once(": ").expect("a reason");
                let found =
                    answer.written.plan.kept.get(relation).map(|reason| reason.keyword().name());
                assert_eq!(found, Some(reason), "{name}: {relation}");
            }
        }
        assert!(
            answer.difference().is_none(),
            "{name}: other outputs after\n{}",
            answer.written.text
        );
        let Some(checks) = &answer.checks else { continue };
        let is_compared = matches!(checks.outputs.comparison, OutcomeComparison::Same);
        assert!(
            is_compared || name.to_string().ends_with("kvs.ded"),
            "{name}: the outputs are not compared to the end"
        );
        if is_open {
            open.push(file.file_stem().expect("a name").display().to_string());
        }
        let (Some(before), Some(after)) = (&answer.storage_before, &answer.storage_after) else {
            panic!("{name}: the storage is not measured")
        };
        for log in answer.written.plan.freed.keys() {
            let [before, after] =
                [before, after].map(|stored| stored.relations.get(log).copied().unwrap_or(0));
            assert!(after <= before, "{name}: {log} eventually has {after} facts, {before} before");
        }
        if let Some(events) = line(&text, "growth") {
            let [few, many] = [4, 12].map(|rounds| {
                let stored = after_events(&answer.written.text, events, rounds);
                let kept: usize = answer
                    .written
                    .plan
                    .kept
                    .keys()
                    .filter_map(|kept| stored.relations.get(kept))
                    .sum();
                stored.end - kept.min(stored.end)
            });
            assert!(
                many <= few,
                "{name}: {few} facts are stored after 4 rounds of events, and {many} after 12"
            );
        }
    }
    println!("not decided with faults: {open:?}");
    assert!(open.len() <= 4, "too many programs are not decided with faults: {open:?}");
}

/// Measures the storage of a program with other events.
fn after_events(text: &str, events: &str, rounds: u64) -> StorageUse {
    let is_event =
        |line: &&str| line.contains(")@") && !line.contains(":-") && !line.starts_with("//");
    let rules: Vec<&str> = text.lines().filter(|line| !is_event(line)).collect();
    let more: Vec<String> = (1..=rounds)
        .map(|round| {
            events.replace("$i", &round.to_string()).replace("$h", &(round - 1).to_string())
        })
        .collect();
    let (read, as_written) =
        Source::text(&format!("{}\n{}\n", rules.join("\n"), more.join("\n"))).read_model();
    let (program, _) = read.program.unwrap_or_else(|| panic!("{:?}", read.diagnostics));
    measure_storage(&program, &RelationTable::read(&program, &as_written), &Budget::default())
        .expect("a run that repeats itself")
}

#[test]
fn the_checks_notice_each_missing_condition() {
    for (mutation, name) in [
        (ReclaimMutation::JoinsAreComplete, "joined.ded"),
        (ReclaimMutation::JoinsAreComplete, "epochs.ded"),
        (ReclaimMutation::Transient, "pulse.ded"),
        (ReclaimMutation::Aggregated, "counted.ded"),
        (ReclaimMutation::OneReader, "readers.ded"),
        (ReclaimMutation::AcknowledgeForgotten, "meets.ded"),
        (ReclaimMutation::IgnoreKeys, "bykey.ded"),
        (ReclaimMutation::RefuseGivenFacts, "given.ded"),
        (ReclaimMutation::DropTombstonesEarly, "readers.ded"),
        (ReclaimMutation::Returns, "store.ded"),
        (ReclaimMutation::Returns, "once.ded"),
    ] {
        let text = program(name);
        let one_duplication = MessageFaults { omissions: 0, duplications: 1 };
        assert!(reclaimed(&text, one_duplication, None).difference().is_none(), "{name}");
        let wrong = reclaimed(&text, one_duplication, Some(mutation));
        assert!(
            wrong.difference().is_some(),
            "{mutation:?} is not noticed in {name}:\n{}",
            wrong.written.text
        );
    }
}

/// These mistakes do not change the outputs, but the storage.
#[test]
fn the_measured_storage_shows_missing_conditions() {
    let end = |text: &str, mutation| {
        let answer = reclaimed(text, MessageFaults::NONE, mutation);
        let after = answer.storage_after;
        after.expect("a run that repeats itself").end
    };
    let [relay, forward] = ["relay.ded", "forward.ded"].map(program);
    // Orders that come after their price has gone wait forever.
    let orders = "nodes n; event order, price, expire; output bill; key priced(G, _);
        order(#n, 1, tea)@1; price(#n, tea, 3)@2; expire(#n, 3)@3; order(#n, 2, tea)@6;
        ordered(I, G) :- order(I, G); ordered(I, G)@next :- ordered(I, G);
        priced(G, P) :- price(G, P); priced(G, P)@next :- priced(G, P);
        expired(P) :- expire(P); expired(P)@next :- expired(P);
        bill(I, G, P) :- ordered(I, G), priced(G, P), notin expired(P); bill(I, G, P)@next :- bill(I, G, P);";
    for (mutation, text) in
        [(ReclaimMutation::Returns, &relay), (ReclaimMutation::Returns, &forward)]
    {
        assert!(
            end(text, Some(mutation)) > end(text, None),
            "{mutation:?} is not noticed in\n{text}"
        );
    }
    let ordered = |mutation| {
        let answer = reclaimed(orders, MessageFaults::NONE, mutation);
        let after = answer.storage_after;
        after.expect("a run that repeats itself").relations.get("ordered").copied().unwrap_or(0)
    };
    assert!(ordered(Some(ReclaimMutation::IgnoreNegationInUses)) > ordered(None));
}
