//! What the web page of a proof adds to its text: the claims, the assumptions and the argument.

use crate::prove::proof::{ProveCase, covered_faults};
use crate::view;
use classifier::Theorem;
use dedalus::program::{Program, Promise, PropertyKind};
use itertools::{Itertools, chain};
use render::document::{Block, DocumentPart, PartVisibility, Text};
use verify::knowledge::HoldsBy;
use verify::{Goal, GoalStatus};

/// Returns the parts that only a page has, if all goals are proved.
pub(super) fn parts<'a>(proof: &ProveCase<'a>) -> Vec<DocumentPart<'a>> {
    if !proof.is_proved() {
        return Vec::new();
    }

    let goals = &proof.found.own_answer.goals;
    let claims = goals.iter().map(|goal| claim(proof, goal)).collect();
    let mut arguments: Vec<Block<'a>> =
        goals.iter().flat_map(|goal| argument(proof, goal)).collect();
    if proof.theorems().into_iter().any(Theorem::is_proof) {
        let advice = "To check the solver's work, save it with `--certificate FILE` and pass that \
            to `--recheck`.";
        arguments.push(Block::Text(advice.into()));
    }

    let hypotheses = proof.hypotheses().explanations();
    let part = |name, heading, blocks| {
        DocumentPart::new(name, blocks).heading(heading).with_visibility(PartVisibility::OnPage)
    };
    vec![
        part("claims", "What was proved", vec![Block::List(claims)]),
        part("assumptions", "What the proof assumes", vec![Block::List(hypotheses)]),
        part("argument", "Why it holds", arguments),
    ]
}

fn claim(proof: &ProveCase<'_>, goal: Goal) -> Text {
    let name = proof.goal_name(goal);
    format!("`{name}`: {}. {}", meaning(proof, goal), coverage(proof, goal)).into()
}

/// Says what a goal means, for a reader who does not know the language.
fn meaning(proof: &ProveCase<'_>, goal: Goal) -> String {
    let program = proof.program;
    let Goal::Property(index) = goal else {
        return "all fair runs with the same inputs and choices end with the same outputs"
            .to_string();
    };
    let property = &program.properties[index];
    if let Some(convergence) = program.convergence(property.relation) {
        return format!(
            "in every fair run, the replicas eventually agree on `{}` and stay in agreement",
            program.relation(convergence.relation).name
        );
    }

    if let Some(outcome) = program.stated_outcome(property.relation) {
        let name = &program.relation(outcome.output).name;
        return format!(
            "in every fair run, `{name}` eventually has exactly the stated facts for good"
        );
    }

    let name = &program.relation(property.declared_relation()).name;
    match (property.promise, property.kind) {
        (Some(Promise::Key(_)), _) => {
            format!("no node ever has two rows of `{name}` with the same key")
        }
        (Some(_), _) => "no run breaks it".to_string(),
        (None, PropertyKind::Never) => format!("no reachable state has `{name}`"),
        (None, PropertyKind::Finally) => {
            format!("in every fair run, `{name}` eventually becomes true and stays true")
        }
        (None, PropertyKind::FinallyNever) => {
            format!("in every fair run, `{name}` eventually becomes false and stays false")
        }
        (None, PropertyKind::Reachable) => {
            format!("some run on the program's own network reaches `{name}`")
        }
    }
}

/// Says under which faults a goal is proved.
fn coverage(proof: &ProveCase<'_>, goal: Goal) -> String {
    let faults = match proof.finding(goal).and_then(|finding| finding.proof()) {
        Some(goal_proof) => covered_faults(goal_proof.coverage),
        None => Vec::new(),
    };
    if faults.is_empty() {
        "No faults are covered.".to_string()
    } else {
        format!("This covers any finite number of {}, and no other faults.", faults.join(", "))
    }
}

/// Says why a goal holds, and lists the invariants that its proof uses.
fn argument<'a>(proof: &ProveCase<'_>, goal: Goal) -> Vec<Block<'a>> {
    let sentence = |how: &str| Block::Text(format!("`{}` {how}", proof.goal_name(goal)).into());
    let GoalStatus::Holds(HoldsBy::Theorem(theorem)) = proof.goal_status(goal) else {
        return vec![sentence("is shown by a replayed run.")];
    };
    let goal_proof = match proof.finding(goal).and_then(|finding| finding.proof()) {
        Some(goal_proof) if theorem.is_proof() => goal_proof,
        _ => {
            let statement = view::theorem(theorem).concat();
            return vec![sentence(&format!("follows from the {statement}"))];
        }
    };
    let mut blocks = vec![sentence(&why_it_holds(proof.program, goal_proof))];

    let declared =
        goal_proof.properties.iter().map(|&index| proof.goal_name(Goal::Property(index)));
    let inferred = chain(&goal_proof.lemmas, &goal_proof.invariants).cloned();
    let lemmas: Vec<String> = declared.chain(inferred).collect();
    if !lemmas.is_empty() {
        let introduction = "This uses the following invariants, which were proved too (`kept` is \
            stored state, and `flying` a message in flight):";
        blocks.extend([Block::Text(introduction.into()), Block::Code(lemmas)]);
    }
    blocks
}

fn why_it_holds(program: &Program, proof: &prover::ProofBasis) -> String {
    if !proof.reasons.is_empty() {
        format!("holds because {}.", proof.reasons.join("; "))
    } else if !proof.agreed.is_empty() {
        let names = proof.agreed.iter().map(|&id| &program.relation(id).name).join("`, `");
        format!("holds because all runs agree on `{names}`, in this order.")
    } else {
        "holds because the rules allow no causal chain that leads to a violation.".to_string()
    }
}
