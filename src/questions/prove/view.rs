//! The answer of `prove` as a document.

use crate::answer::Statistics;
use crate::check::view::vacuous::all_unreached;
use crate::check::view::{first_difference, outcome, violated, violated_properties};
use crate::prove::obligations;
use crate::prove::proof::Proof;
use crate::prove::reached::Sought;
use crate::view;
use crate::view::{classification, runs};
use dedalus::program::Program;
use logic::joining::{Attempt, Obligation, Steps};
use logic::semantic::Semantic;
use report::document::{Block, Document, Headline, Part, Row};
use report::style::Tone;
use report::words::counted;
use verify::{Goal, Ruling, Verdict};

/// Returns the first line of the answer.
pub fn headline(proof: &Proof<'_>) -> Headline {
    let on = if proof.refuting().is_some() { "on a small network" } else { "on the network of the program" };
    match proof.verdict() {
        Verdict::Confluent | Verdict::Holds => {
            let meaning = "for every network and every input, the outcome is the same no matter when messages arrive";
            Headline::new("proved", Tone::Good, meaning)
        }
        Verdict::Diffluent => {
            Headline::new("refuted", Tone::Bad, format!("{on}, the outcome depends on when messages arrive"))
        }
        Verdict::Violated => {
            Headline::new("refuted", Tone::Bad, format!("{on}, {}", violated_properties(&proof.case())))
        }
        Verdict::Inconclusive => {
            let searched = if proof.found.small.is_some() { "this network or on small ones" } else { "this network" };
            let lacks = if proof.found.theorem().is_some() {
                "the outcome is proved, but the properties have no proof"
            } else {
                "there is no proof"
            };
            Headline::new("not proved", Tone::Open, format!("{lacks}, and no counterexample was found on {searched}"))
        }
    }
}

/// Returns the answer.
pub fn document<'a>(proof: &Proof<'a>, statistics: &Statistics) -> Document<'a> {
    let Proof { program, sources, found, .. } = *proof;
    let case = proof.case();
    let (mut summary, mut pictures, mut schedules) = (all_unreached(&case), Vec::new(), Vec::new());
    if let Some(violation) = case.answer.violations.first() {
        summary.extend(violated(case.program, violation));
        pictures.push(runs::violation(case.program, violation).picture(case.program));
        schedules.push(violation.schedule.show(case.program));
    } else if let Some((witness, pair)) = case.answer.witness.as_ref().zip(runs::witness(&case)) {
        let fact = case.program.show_fact(witness.fact.node, &witness.fact.fact);
        summary.push(format!("{fact} becomes permanently true in run 1, but not in run 2.").into());
        summary.push(first_difference(case.program, &witness.schedules).into());
        pictures.extend(pair.map(|run| run.picture(case.program)));
        schedules.extend(witness.schedules.each_ref().map(|schedule| schedule.show(case.program)));
    }
    let mut parts = Vec::new();
    if !pictures.is_empty() {
        parts.push(Part::new("runs", vec![Block::Runs(pictures)]));
    }
    parts.push(view::rows("answer", rows(proof)));
    if let Some(semantic) = &found.semantic {
        parts.push(view::rows("attempts", tried(proof, semantic)).heading("What was tried to prove it"));
    }
    parts.push(classification::polarities(program, sources, &proof.known()));
    parts.push(view::next(view::replays(case.shell_words, None, &schedules), &[]));
    Document { headline: headline(proof), summary, parts, statistics: view::statistics(statistics, None) }
}

/// Returns what is known about each question, and on what the answer rests.
fn rows(proof: &Proof<'_>) -> Vec<Row> {
    let Proof { program, analysis, sources, found, .. } = *proof;
    let mut rows = Vec::new();
    if let Some(theorem) = found.theorem() {
        rows.push(Row::new("basis", view::theorem(&theorem)));
        rows.push(Row::new("inputs", classification::inputs(program)));
        let labels = std::iter::once("assumed").chain(std::iter::repeat(""));
        rows.extend(labels.zip(proof.assumptions()).map(|(label, assumption)| Row::new(label, assumption)));
    }
    let state = |goal, fails| match (proof.ruling(goal), found.own.ruling(goal)) {
        (Ruling::NotAsked, _) => "assumed",
        (Ruling::Holds(_), _) => "proved",
        (Ruling::Fails | Ruling::FailsFor(_), _) => fails,
        (Ruling::Open, Ruling::Holds(_)) => "not proved; it holds on the network of the program",
        (Ruling::Open, _) => "not proved",
    };
    for (index, property) in program.properties.iter().enumerate() {
        rows.push(view::property(program, property, state(Goal::Property(index), "violated")));
    }
    if found.own.goals.outcome && !found.own.goals.properties.is_empty() {
        rows.push(Row::new("outcome", state(Goal::Outcome, "diffluent")));
    }
    let is_searched = found.own.goals.outcome && found.theorem().is_none() && !program.nodes.is_empty();
    if is_searched {
        let answer = match proof.confluence() {
            Some(true) => "confluent: every order of messages was explored",
            Some(false) => "diffluent",
            None => "not explored completely",
        };
        rows.push(Row::new("this input", answer));
    }
    let case = proof.case();
    if let Some((small, searched)) = found.small.as_ref().zip(case.instances) {
        rows.extend(view::instances(searched, case.instance));
        let cut = small.bound.filter(|_| case.instance.is_none());
        rows.extend(cut.map(|cut| Row::new("", format!("not all of them completely: bound:{cut}"))));
    }
    if is_searched || case.instance.is_some() || !found.own.goals.outcome {
        rows.extend(outcome(&case));
    }
    rows.push(classification::row(sources, analysis));
    rows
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
