//! The answer of `prove` as a document.

use crate::answer::Statistics;
use crate::check::view::outcome;
use crate::prove::obligations;
use crate::prove::proof::Proof;
use crate::prove::question::Outcome;
use crate::prove::reached::Sought;
use crate::view;
use crate::view::{classification, runs};
use dedalus::program::{Program, Promise};
use logic::joining::{Attempt, Obligation, Steps};
use logic::semantic::Semantic;
use report::document::{Block, Document, Headline, Part, Row};
use report::style::Tone;
use report::words::counted;
use verify::question::Verdict;

/// Returns the first line of the answer.
pub fn headline(proof: &Proof<'_>) -> Headline {
    match proof.verdict() {
        Verdict::Confluent => {
            let meaning = "for every network and every input, the outcome is the same no matter when messages arrive";
            Headline::new("proved", Tone::Good, meaning)
        }
        Verdict::Diffluent => {
            let on = if proof.refuting().is_some() { "on a small network" } else { "on the network of the program" };
            Headline::new("refuted", Tone::Bad, format!("{on}, the outcome depends on when messages arrive"))
        }
        _ => {
            let searched = if proof.small.is_some() { "this network or on small ones" } else { "this network" };
            let meaning = format!("there is no proof, and no counterexample was found on {searched}");
            Headline::new("not proved", Tone::Open, meaning)
        }
    }
}

/// Returns the answer.
pub fn document<'a>(proof: &Proof<'a>, statistics: &Statistics) -> Document<'a> {
    let Proof { program, analysis, sources, outcome: found, .. } = *proof;
    let case = proof.case();
    let mut summary = Vec::new();
    let mut parts = Vec::new();
    let mut commands = Vec::new();
    if let Some(case) = &case
        && let Some(witness) = &case.answer.witness
        && let Some([first, second]) = runs::witness(case)
    {
        let fact = case.program.show_fact(witness.fact.node, &witness.fact.fact);
        summary.push(format!("{fact} becomes permanently true in run 1, but not in run 2.").into());
        summary.push(crate::check::view::first_difference(case.program, &witness.schedules).into());
        parts.push(Part::new(
            "runs",
            vec![Block::Runs(vec![first.picture(case.program), second.picture(case.program)])],
        ));
        let schedules = witness.schedules.each_ref().map(|schedule| schedule.show(case.program));
        commands = view::replays(case.shell_words, None, &schedules);
    }
    let mut rows = Vec::new();
    if let Outcome::Proved(theorem) = found {
        rows.push(Row::new("basis", view::theorem(theorem)));
        rows.push(Row::new("inputs", classification::inputs(program)));
        rows.extend(
            proof
                .assumptions()
                .into_iter()
                .enumerate()
                .map(|(number, assumption)| Row::new(if number == 0 { "assumed" } else { "" }, assumption)),
        );
    }
    rows.extend(program.properties.iter().map(|property| {
        let is_assumed = matches!(property.promise, Some(Promise::Key(about)) if program.relation(about).is_edb());
        let state = if is_assumed { "assumed" } else { "not covered by `prove`; `check` checks it for one network" };
        view::property(program, property, state)
    }));
    if matches!(found, Outcome::Explored(_)) {
        let answer = match proof.confluence() {
            Some(true) => "confluent: every order of messages was explored",
            Some(false) => "diffluent",
            None => "not explored completely",
        };
        rows.push(Row::new("this input", answer));
    }
    if let Some(small) = proof.small {
        let instance = proof.refuting().map(|one| one.text.as_str());
        rows.extend(view::instances(small.searched, instance));
        if let Some(cut) = small.cut.filter(|_| instance.is_none()) {
            rows.push(Row::new("", format!("not all of them completely: bound:{cut}")));
        }
    }
    if let Some(case) = &case {
        rows.extend(outcome(case));
    }
    rows.push(classification::row(sources, analysis));
    parts.push(view::rows("answer", rows));
    if let Some(semantic) = proof.semantic {
        parts.push(view::rows("attempts", tried(proof, semantic)).heading("What was tried to prove it"));
    }
    parts.push(classification::polarities(program, sources, &proof.known()));
    parts.push(view::next(commands, &[]));
    Document { headline: headline(proof), summary, parts, statistics: view::statistics(statistics, None) }
}

/// Returns what was tried to prove the program from the meaning of its rules.
fn tried(proof: &Proof<'_>, semantic: &Semantic) -> Vec<Row> {
    let program = proof.program;
    let mut rows = Vec::new();
    for apparent in &semantic.apparent {
        let how = match (apparent.up.is_some(), apparent.down.is_some()) {
            (true, true) => "never changes",
            (true, false) => "only grows",
            _ => "only shrinks",
        };
        let name = obligations::names(program, &[apparent.relation]);
        rows.push(Row::new(
            "polarity",
            format!("what the rules of {name} derive together {how}, although they negate"),
        ));
    }
    for attempt in reported(semantic) {
        let steps = Steps::new(program, &attempt.cell);
        let cell = obligations::names(program, &attempt.cell.own);
        let what = if attempt.joins() {
            let shown = counted(attempt.obligations.len() as u64, "condition");
            format!("deliveries to {cell} are order-insensitive: {shown} proved")
        } else {
            format!("deliveries to {cell} are not known to be order-insensitive")
        };
        rows.push(Row::new("tried", what));
        for invariant in &attempt.invariants {
            rows.push(Row::new("", format!("in every state, {}", invariant.describe(&steps))));
        }
        rows.extend(obligations::trouble(program, attempt).map(|trouble| Row::new("", trouble)));
        if let Some((failed, failing)) = attempt.failed().zip(attempt.failing.as_ref()) {
            let lines = obligations::failing(program, failed, failing);
            rows.extend(lines.into_iter().map(|(what, how)| Row::new(what, how)));
        }
        if let Some((failed, sought)) = attempt.failed().zip(proof.sought(attempt)) {
            rows.extend(reached(program, failed, sought));
        }
    }
    rows
}

/// Returns whether a condition that was not proved fails in a reachable state.
fn reached(program: &Program, failed: Obligation, sought: &Sought) -> Vec<Row> {
    let Some(found) = &sought.found else {
        let runs = counted(sought.runs, "run");
        return vec![Row::new("reachable", format!("no such state on this network was found in {runs}"))];
    };
    let node = program.show_node(found.step.node);
    let after = match found.schedule.show(program) {
        none if none.is_empty() => "at the start".to_string(),
        schedule => format!("after {schedule}"),
    };
    let mut rows = vec![
        Row::new("reachable", format!("on this network, at node {node} {after}")),
        Row::new("", format!("the next step can be {}", obligations::step(program, &found.step))),
    ];
    let lines = obligations::failing(program, failed, &found.failing);
    rows.extend(lines.into_iter().map(|(what, how)| Row::new("", format!("{what}: {how}"))));
    rows
}

/// Returns the attempts to report: all that succeeded and, if there is no proof, the most informative one that failed.
fn reported(semantic: &Semantic) -> Vec<&Attempt> {
    let mut reported: Vec<&Attempt> = semantic.attempts.iter().filter(|attempt| attempt.joins()).collect();
    if semantic.proof.is_none() {
        let failed = || semantic.attempts.iter().filter(|attempt| !attempt.joins());
        reported.extend(failed().rfind(|attempt| attempt.failing.is_some()).or_else(|| failed().next_back()));
    }
    reported
}
