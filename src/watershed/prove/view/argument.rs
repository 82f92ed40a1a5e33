//! The page of a proof: what was proved, what it takes for granted, and the argument.

use crate::prove::grounds::faults;
use crate::prove::proof::Proof;
use crate::view::{self, classification, scope};
use dedalus::program::{Promise, PropertyKind};
use prover::{Assumption, THEOREM};
use report::document::{Block, Part, Shown, Text};
use verify::knowledge::Reason;
use verify::restriction::Restriction;
use verify::{Goal, GoalStatus, Verdict};

/// Returns the parts that only a page has, if all goals are proved.
pub fn parts<'a>(proof: &Proof<'a>) -> Vec<Part<'a>> {
    if !matches!(proof.verdict(), Verdict::Confluent | Verdict::Holds) {
        return Vec::new();
    }
    let goals = || proof.found.own.goals.iter();
    let claims = goals().map(|goal| {
        format!("`{}`: {}. {}", proof.name(goal), meaning(proof, goal), coverage(proof, goal))
            .into()
    });
    let restrictions = proof.found.own.restrictions.iter().map(|restriction| {
        let text = scope::with_place(proof.program, proof.sources, restriction);
        match restriction {
            Restriction::Assumed(Assumption::Serial(..)) => {
                text.and(": these nodes handle one message at a time")
            }
            _ => text,
        }
    });
    let inputs = Text::from("the inputs are ").and(classification::inputs(proof.program));
    let assumptions = restrictions.chain([inputs]);
    let mut argument: Vec<Block<'a>> = goals().flat_map(|goal| argument(proof, goal)).collect();
    if goals().any(|goal| proof.goal_status(goal) == GoalStatus::Holds(Reason::Theorem(THEOREM))) {
        let advice = "To check the solver's work, save it with `--certificate FILE` and pass that to `--recheck`.";
        argument.push(Block::Text(advice.into()));
    }
    let parts = [
        ("claims", "What was proved", vec![Block::List(claims.collect())]),
        ("assumptions", "What the proof assumes", vec![Block::List(assumptions.collect())]),
        ("argument", "Why it holds", argument),
    ];
    parts
        .map(|(name, heading, blocks)| {
            Part::new(name, blocks).heading(heading).shown(Shown::OnPage)
        })
        .into()
}

fn meaning(proof: &Proof<'_>, goal: Goal) -> String {
    let program = proof.program;
    let Goal::Property(index) = goal else {
        return "all fair runs with the same inputs and choices end with the same outputs"
            .to_string();
    };
    let property = &program.properties[index];
    let name = &program.relation(property.about()).name;
    match (program.convergence(property.relation), property.promise, property.kind) {
        (Some(declared), ..) => {
            format!(
                "in every fair run, the replicas eventually agree on `{}` and stay in agreement",
                declared.relation
            )
        }
        (_, Some(Promise::Key(_)), _) => {
            format!("no node ever has two rows of `{name}` with the same key")
        }
        (_, Some(_), _) => "no run breaks it".to_string(),
        (.., PropertyKind::Never) => format!("no reachable state has `{name}`"),
        (.., PropertyKind::Finally) => {
            format!("in every fair run, `{name}` eventually becomes true and stays true")
        }
        (.., PropertyKind::FinallyNever) => {
            format!("in every fair run, `{name}` eventually becomes false and stays false")
        }
        (.., PropertyKind::Reachable) => {
            format!("some run on the program's own network reaches `{name}`")
        }
    }
}

fn coverage(proof: &Proof<'_>, goal: Goal) -> String {
    let found = proof.finding(goal).and_then(|finding| finding.proof());
    match &found.map(|found| faults(found.coverage)).unwrap_or_default()[..] {
        [] => "No faults are covered.".to_string(),
        covered => {
            format!("This covers any finite number of {}, and no other faults.", covered.join(", "))
        }
    }
}

fn argument<'a>(proof: &Proof<'_>, goal: Goal) -> Vec<Block<'a>> {
    let sentence = |how: &str| Block::Text(format!("`{}` {how}", proof.name(goal)).into());
    let found =
        match (proof.goal_status(goal), proof.finding(goal).and_then(|finding| finding.proof())) {
            (GoalStatus::Holds(Reason::Theorem(THEOREM)), Some(found)) => found,
            (GoalStatus::Holds(Reason::Theorem(theorem)), _) => {
                return vec![sentence(&format!("follows from the {}", view::theorem(&theorem)))];
            }
            _ => return vec![sentence("is shown by a replayed run.")],
        };
    let agreed: Vec<&str> =
        found.agreed.iter().map(|&id| proof.program.relation(id).name.as_str()).collect();
    let mut blocks = vec![sentence(&match (&found.reasons[..], &agreed[..]) {
        ([], []) => {
            "holds because the rules allow no causal chain that leads to a violation.".to_string()
        }
        ([], _) => {
            format!("holds because all runs agree on `{}`, in this order.", agreed.join("`, `"))
        }
        (reasons, _) => format!("holds because {}.", reasons.join("; ")),
    })];
    let stated = found.properties.iter().map(|&index| proof.name(Goal::Property(index)));
    let lemmas: Vec<String> =
        stated.chain(found.lemmas.iter().chain(&found.invariants).cloned()).collect();
    if !lemmas.is_empty() {
        let words = "This uses the following invariants, which were proved too (`kept` is stored state, and `flying` a message in flight):";
        blocks.extend([Block::Text(words.into()), Block::Code(lemmas)]);
    }
    blocks
}
