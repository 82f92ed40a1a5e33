//! The rows of the answer of `prove`: what the proofs rest on, the status of each goal, and the
//! instances that were searched for a counterexample.

use super::failures::as_lemma;
use crate::check::view::{named_violations, outcome_rows};
use crate::prove::proof::{ProveCase, covered_faults};
use crate::view::{self, AnswerRows, MAX_GOALS, MAX_NAMES, labeled, scope};
use dedalus::program::HintKind;
use dedalus::program::Promise;
use prover::HintStatus;
use render::document::{LabeledRow, Text};
use render::words::{conjoined, counted, listed};
use std::collections::BTreeSet;
use verify::knowledge::HoldsBy;
use verify::problem::Goals;
use verify::restriction::{self, Restriction};
use verify::{Goal, GoalStatus, Problem, Verdict};

const PROVED: &str = "proved";

/// Returns all rows. Those that repeat the headline, or are only about the keys of tables, are
/// details.
pub(super) fn rows(proof: &ProveCase<'_>) -> AnswerRows {
    let mut rows = AnswerRows::default();
    let has_proof = proof.is_proved()
        || proof.found.theorem().is_some()
        || proof.proofs().any(|(goal, _)| !view::is_implicit_key(proof.program, goal));
    rows.add(has_proof, basis_rows(proof));
    add_goal_rows(proof, &mut rows);
    let drafted = proof.drafted_lemmas().iter().map(|lemma| Text::from(format!("lemma {lemma};")));
    rows.add(true, labeled("drafted", drafted));

    let case = proof.case();
    let is_refuted_elsewhere = case.instance.is_some();
    let is_diffluent = proof.verdict() == Verdict::Diffluent;
    rows.add(!is_diffluent || is_refuted_elsewhere, own_instance_rows(proof));
    rows.add(true, proof.valuation.map(|values| LabeledRow::new("values", values)));
    rows.add(true, other_instance_rows(proof));

    let asks_confluence = proof.found.own_answer.goals.outcome;
    if searched_for_divergence(proof) || is_refuted_elsewhere || !asks_confluence {
        rows.add(!is_diffluent, outcome_rows(&case));
    }
    rows
}

/// Says how goals were proved, and under which assumptions. There are no rows if none was.
fn basis_rows(proof: &ProveCase<'_>) -> Vec<LabeledRow> {
    let theorems = proof.theorems();
    if theorems.is_empty() {
        return Vec::new();
    }

    let proviso = if proof.is_proved() { "" } else { "only for the goals marked `proved`: " };
    let mut rows = view::basis_rows(&theorems, proviso);
    rows.extend(proof.hypotheses().rows());
    let known = &proof.found.own_answer.known;
    let unexamined = scope::unexamined(proof.sources, &known.unaudited_rules);
    rows.extend(scope::audit_row(&unexamined, known.is_audit_cut_short));

    // The lemmas for other goals would distract from a counterexample.
    if !matches!(proof.verdict(), Verdict::Diffluent | Verdict::Violated) {
        rows.extend(lemma_rows(proof));
    }
    rows.extend(agreement_row(proof));
    rows.extend(coverage_rows(proof));
    rows
}

/// Lists the reasons, guessed lemmas and invariants of all proofs, without repetitions.
fn lemma_rows(proof: &ProveCase<'_>) -> Vec<LabeledRow> {
    let mut reasons = BTreeSet::new();
    let mut guessed = BTreeSet::new();
    let mut invariants = BTreeSet::new();
    for (_, goal_proof) in proof.proofs() {
        reasons.extend(goal_proof.reasons.iter().map(String::as_str));
        guessed.extend(&goal_proof.lemmas);
        invariants.extend(&goal_proof.invariants);
    }

    let declaration = |lemma: &String| Text::from(format!("lemma {lemma};"));
    labeled("because", reasons.into_iter().map(Text::from))
        .chain(labeled("guessed", guessed.into_iter().map(declaration)))
        .chain(labeled("invariant", invariants.into_iter().map(declaration)))
        .collect()
}

/// Names the relations on which all runs agree, if a proof of confluence gives no other reason.
fn agreement_row(proof: &ProveCase<'_>) -> Option<LabeledRow> {
    let (_, confluence) = proof.proofs().find(|(goal, _)| *goal == Goal::Outcome)?;
    if confluence.agreed.is_empty() || !confluence.reasons.is_empty() {
        return None;
    }
    let names: Vec<String> = proof.program.relation_names(&confluence.agreed);
    Some(LabeledRow::new("because", format!("all runs agree on {}", listed(&names, MAX_NAMES))))
}

/// Says which faults each proof covers, except for those of lemmas, and those of the keys of tables
/// that cover as much as some other proof.
fn coverage_rows(proof: &ProveCase<'_>) -> Vec<LabeledRow> {
    let mut texts = Vec::new();
    for (goal, goal_proof) in proof.proofs() {
        if let Goal::Property(index) = goal
            && proof.program.properties[index].promise == Some(Promise::Lemma)
        {
            continue;
        }
        let kinds = covered_faults(goal_proof.coverage);
        let mut declared =
            proof.proofs().filter(|&(goal, _)| !view::is_implicit_key(proof.program, goal));
        if view::is_implicit_key(proof.program, goal)
            && declared.any(|(_, other)| {
                covered_faults(other.coverage).iter().all(|kind| kinds.contains(kind))
            })
        {
            continue;
        }

        let faults = if kinds.is_empty() {
            "no faults".to_string()
        } else {
            format!("any finite number of {}", conjoined(&kinds, usize::MAX))
        };
        texts.push(format!("{}: {faults}", proof.goal_name(goal)).into());
    }
    labeled("covers", texts).collect()
}

/// Adds a row for each property and lemma, and for confluence unless it is the only goal.
fn add_goal_rows(proof: &ProveCase<'_>, rows: &mut AnswerRows) {
    let program = proof.program;
    let default_goals = Problem::new(program, proof.analysis).for_any_inputs().goals;
    for (index, property) in program.properties.iter().enumerate() {
        let status = describe_status(proof, Goal::Property(index), &default_goals);
        if !property.is_lemma() {
            rows.add(is_news(proof, index), [view::property(program, property, status)]);
        } else if status != PROVED {
            let text = Text::place(proof.sources, property.span).and(format!(": {status}"));
            rows.add(is_news(proof, index), [LabeledRow::new("lemma", text)]);
        }
    }

    let is_refuted = proof.found.answer().verdict.is_negative();
    rows.add(!is_refuted, written_lemma_rows(proof));

    if default_goals.outcome && !default_goals.properties.is_empty() {
        let is_in_headline = matches!(proof.verdict(), Verdict::Confluent | Verdict::Diffluent);
        let status = describe_status(proof, Goal::Outcome, &default_goals);
        rows.add(!is_in_headline, [LabeledRow::new("outcome", status)]);
    }
}

/// Returns whether the status of the property with this index adds something to the headline.
fn is_news(proof: &ProveCase<'_>, index: usize) -> bool {
    let properties = &proof.program.properties;
    let property = &properties[index];
    match proof.goal_status(Goal::Property(index)) {
        GoalStatus::Fails => {
            !named_violations(&proof.case()).iter().any(|named| named.span == property.span)
        }
        GoalStatus::FailsFor(_) => true,
        GoalStatus::Open if proof.verdict() == Verdict::Inconclusive => true,
        _ if proof.program.is_implicit_key(property) => false,
        GoalStatus::Holds(HoldsBy::Theorem(_)) if proof.is_proved() => {
            let declared = properties.iter().filter(|other| other.promise.is_none());
            property.promise.is_some() || declared.count() > MAX_GOALS
        }
        GoalStatus::Holds(_) | GoalStatus::Open | GoalStatus::NotAsked => true,
    }
}

/// Counts all lemmas, and returns a row for each that only proofs read and that has failed.
fn written_lemma_rows(proof: &ProveCase<'_>) -> Vec<LabeledRow> {
    let goals = proof.found.own_answer.goals.iter();
    let goals = Vec::from_iter(goals.filter(|&goal| as_lemma(proof, goal).is_some()));
    let is_proved = |goal: &&Goal| matches!(proof.goal_status(**goal), GoalStatus::Holds(_));

    let mut rows = Vec::new();
    let mut proved = goals.iter().filter(is_proved).count();
    let [mut conditional, mut unchecked] = [0; 2];
    for (hint, finding) in proof.weakest_parts() {
        let mut add_row = |status| {
            rows.push(LabeledRow::new("lemma", Text::place(proof.sources, hint.span).and(status)));
        };
        match finding {
            Some(HintStatus::Proved(_)) => proved += 1,
            Some(HintStatus::Conditional) => conditional += 1,
            Some(HintStatus::Unchecked) | None => unchecked += 1,
            Some(HintStatus::False(_)) => add_row(": false in a simulated run, and not used"),
            Some(HintStatus::NotInductive(_)) if hint.kind == HintKind::Rest => {
                add_row(": not shown at rest, and not used");
            }
            Some(HintStatus::NotInductive(_)) => add_row(": not inductive, and not used"),
            Some(HintStatus::Unknown(_)) => add_row(": not decided, and not used"),
        }
    }

    let count = proof.hints().count() + goals.len();
    if proved + conditional + unchecked > 0 {
        let mut proved = format!("{proved} of {count} proved");
        for (number, status) in
            [(conditional, "shown if the rest holds"), (unchecked, "not checked")]
        {
            if number > 0 {
                proved.push_str(&format!(", {number} {status}"));
            }
        }
        let further = proof.further_assumptions_of_hints();
        let assumed = further.iter().map(|assumption| {
            Text::from("also assuming: ").and(scope::with_place(
                proof.program,
                proof.sources,
                assumption,
            ))
        });
        rows.splice(..0, view::labeled("lemmas", [proved.into()].into_iter().chain(assumed)));
    }
    rows
}

/// Returns the status of a goal in words. `default_goals` are the goals that `prove` has without
/// `--property`. Any other goal is the key of an input, which `prove` assumes.
fn describe_status(proof: &ProveCase<'_>, goal: Goal, default_goals: &Goals) -> &'static str {
    let has_valuation = proof.valuation.is_some();
    match proof.goal_status(goal) {
        GoalStatus::NotAsked if default_goals.iter().any(|default| default == goal) => {
            "not checked, because `--property` does not select it"
        }
        GoalStatus::NotAsked => "assumed",
        GoalStatus::Holds(HoldsBy::Explored) if has_valuation => "holds for the values below",
        GoalStatus::Holds(HoldsBy::Explored) => "holds on the program's own network",
        GoalStatus::Holds(_) => PROVED,
        GoalStatus::Fails | GoalStatus::FailsFor(_) if goal == Goal::Outcome => "diffluent",
        GoalStatus::Fails | GoalStatus::FailsFor(_) => "violated",
        GoalStatus::Open if proof.is_conditional(goal) => "not proved; it follows from the lemmas",
        GoalStatus::Open => match proof.found.own_answer.goal_status(goal) {
            GoalStatus::Holds(_) if has_valuation => "not proved; it holds for the values below",
            GoalStatus::Holds(_) => "not proved; it holds on the program's own network",
            _ => "not proved",
        },
    }
}

/// Returns whether confluence of the program's own instance was left to a search.
fn searched_for_divergence(proof: &ProveCase<'_>) -> bool {
    proof.found.own_answer.goals.outcome
        && proof.found.theorem().is_none()
        && !proof.program.nodes.is_empty()
}

fn own_instance_rows(proof: &ProveCase<'_>) -> Vec<LabeledRow> {
    let mut rows = Vec::new();
    if searched_for_divergence(proof) {
        let answer = match proof.instance_confluence() {
            Some(true) => "confluent: checked by exhaustive search",
            Some(false) => "diffluent",
            None => "not explored completely",
        };
        rows.push(LabeledRow::new("this input", answer));
        if proof.instance_confluence() == Some(true) {
            rows.extend(search_restriction_rows(proof));
        }
    }
    rows
}

/// Says what the search of the program's own instance took for granted.
fn search_restriction_rows(proof: &ProveCase<'_>) -> Vec<LabeledRow> {
    let answer = &proof.found.own_answer;
    let mut restrictions =
        restriction::of_searched_goals(proof.program, &answer.goals, &answer.known);
    // The values of unknown inputs have a row of their own.
    restrictions.retain(|restriction| !matches!(restriction, Restriction::Valuation(_)));

    let sentences = scope::sentences(proof.program, proof.sources, &restrictions);
    sentences.iter().map(|sentence| LabeledRow::new("", format!("assumes: {sentence}"))).collect()
}

/// Describes the random instances that were searched.
fn other_instance_rows(proof: &ProveCase<'_>) -> Vec<LabeledRow> {
    let instances = &proof.found.other_instances;
    let mut rows = Vec::new();
    if instances.random_count > 0 && !proof.is_proved() {
        let count = counted(instances.random_count as u64, "random instance");
        rows.push(LabeledRow::new(
            "searched",
            format!("{count}, with up to 5 nodes or similar to yours"),
        ));
    }
    if let Some(counterexample) = &instances.counterexample {
        rows.push(LabeledRow::new("instance", counterexample.instance.text.as_str()));
        let constants = proof.case().constants_of_instance();
        if !constants.is_empty() {
            rows.push(LabeledRow::new("constants", constants.join(", ")));
        }
    }
    rows
}
