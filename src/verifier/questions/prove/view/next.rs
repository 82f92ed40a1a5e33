//! What to try after `prove`, above all if it has found neither a proof nor a counterexample.

use super::failures::{FailedProof, failed_proofs};
use crate::prove::proof::ProveCase;
use crate::view;
use dedalus::aggregate::AggregateFunction;
use dedalus::program::{HeadTerm, Property, PropertyKind, Relation, Rule, Spelling};
use dedalus::source::Span;
use itertools::Itertools as _;
use prover::{CandidateCounterexample, Remark, Remedy};
use verify::{Goal, GoalStatus, Verdict};

const FALSE_LEMMA: &str = "if this run is legitimate, weaken the false lemma until it allows its \
    end; otherwise the lemma has found a bug in the program";

const WRONG_COUNT: &str = "if only a wrong count makes this possible, say what that count is in an \
    earlier lemma, with `latest` if the step computes it";

/// Returns the suggestions, as clauses without a full stop.
pub(crate) fn steps(proof: &ProveCase<'_>) -> Vec<String> {
    let mut steps = Vec::from_iter(view::advice_on_false_lemma(&proof.case()));
    steps.extend(view::coverage::next_steps(proof.program, &proof.found.own_answer.coverage));
    if may_extend_to_restarts(proof) {
        let step =
            "add `--restarts 1` to try extending this proof to any finite number of restarts";
        steps.push(step.to_string());
    }
    steps.extend(advice_on_inputs(proof));
    if proof.is_proved() {
        steps.extend(view::unvaried::advice(proof.program));
    }
    if !proof.found.false_lemmas.is_empty() {
        steps.extend(advice_on_failures(proof));
    }
    if proof.verdict() == Verdict::Inconclusive {
        steps.extend(steps_toward_proof(proof));
    }
    steps
}

/// Says what to do about a counterexample in another instance.
fn advice_on_inputs(proof: &ProveCase<'_>) -> Option<String> {
    let found = &proof.found.other_instances;
    found.counterexample.as_ref()?;
    let step = if found.is_excluded {
        "add a suggested line only if its input cannot occur, since it would otherwise hide a bug; \
         larger inputs may need further ones"
    } else {
        "if this instance can occur, you have a real bug; otherwise rule it out with `assume`, as \
         in `assume never r(#N, _), N != a;` for an input that only one node has"
    };
    Some(step.to_string())
}

fn may_extend_to_restarts(proof: &ProveCase<'_>) -> bool {
    if proof.program.faults.restarts > 0 || proof.verdict() != Verdict::Holds {
        return false;
    }
    proof.proofs().all(|(goal, goal_proof)| goal != Goal::Outcome && !goal_proof.coverage.restarts)
}

fn steps_toward_proof(proof: &ProveCase<'_>) -> Vec<String> {
    let program = proof.program;
    let mut steps = Vec::new();
    if let Some(&(goal, _)) = proof.unprovable().first() {
        let goal = view::quoted_goal(program, goal);
        steps.push(format!(
            "no lemma can help with {goal}, so use `watershed check` on the networks that matter"
        ));
        if proof.unprovable().len() == proof.open_goals().count() {
            return steps;
        }
    }
    // Where an unfinished proof has stopped says nothing about what it lacks.
    if proof.found.cut.is_some() {
        let step = "the proof was cut short and may lack nothing, so let it finish, or select \
            one goal with `--property`";
        steps.push(step.to_string());
        return steps;
    }
    if let Some(attempt) = proof.found.own_answer.known.findings.last()
        && let Some(relation) = attempt.differing
    {
        let name = program.source_name(relation);
        steps.push(format!(
            "the proof gets as far as `{name}`, and cannot show that runs agree on it"
        ));
    }
    let has_unknown_constants = proof.valuation.is_some_and(|text| text.starts_with('?'));
    if has_unknown_constants {
        let step = "proofs do not use comparisons such as `assume ?n > 0`, so state what is needed \
            about the facts, as in `assume never limit(N), N <= 0;`";
        steps.push(step.to_string());
    }
    if let Some(span) = needed_sum(proof) {
        steps.push(format!(
            "the prover can only equate the `sum` at {} with a sum of the same summands, and not \
             with a running total or a count; to bound a total, use a running one alone",
            proof.sources.file_and_line(span)
        ));
    }

    steps.extend(advice_on_outcome(proof));
    steps.extend(advice_on_failures(proof));
    if !proof.drafted_lemmas().is_empty() {
        let step = "`--save-lemmas FILE` writes the drafted lemmas to a new file, to which you can \
            add your own";
        steps.push(step.to_string());
    }
    if let Some(effort) = proof.found.exhausted_effort {
        steps.push(format!("to let the prover try longer, pass `--effort {}`", 4.0 * effort));
    }

    // If neither an open goal nor a limit is to blame, there was nothing to prove.
    if proof.open_goals().next().is_none() && proof.found.cut.is_none() {
        let step = "`reachable` is only about the program's own network, so use `watershed check` \
            for it";
        steps.push(step.to_string());
    }
    steps
}

/// Returns one piece of advice for each kind of failure.
fn advice_on_failures(proof: &ProveCase<'_>) -> Vec<String> {
    let mut steps = Vec::new();
    if proof.hints().any(|(_, status)| status.is_some_and(|it| it.violation().is_some())) {
        steps.push(FALSE_LEMMA.to_string());
    }
    for FailedProof { name, is_of_lemma, story } in failed_proofs(proof) {
        let has_no_state = story.is_undecided() || story.lines.is_empty();
        let is_stuck = has_no_state && !story.remarks.contains(&Remark::UnfinishedDerivation);
        if is_of_lemma && is_stuck && story.obligation.is_some() {
            steps.push(format!(
                "the solver could not decide {name}, so state what it follows from in a lemma \
                 before it, or allow more work with `--effort`"
            ));
        } else {
            steps.extend(advice_on_timers(proof, &story));
            steps.push(advice_on_story(&story));
            if is_of_lemma && story.remarks.contains(&Remark::Counts) {
                steps.push(WRONG_COUNT.to_string());
            }
        }
    }
    steps.into_iter().unique().collect()
}

/// If confluence is open, says how to state the outcome of a relation that lacks one.
fn advice_on_outcome(proof: &ProveCase<'_>) -> Option<String> {
    let program = proof.program;
    let is_open = proof.goal_status(Goal::Outcome) == GoalStatus::Open;
    // Without a finding, the prover has refused the program.
    if !is_open || proof.finding(Goal::Outcome).is_none() {
        return None;
    }
    let unstated =
        program.compared_relations().find(|&id| program.outcome_property(id).is_none())?;

    let Relation { name, arity, .. } = program.relation(unstated);
    let location = if program.spelling == Spelling::Hash { "#N" } else { "N" };
    let columns: String = (1..=*arity).map(|column| format!(", X{column}")).collect();
    Some(format!(
        "no automatic rule proves confluence here, so state the outcome: write `output {name} = \
         expected_{name};` and rules `expected_{name}({location}{columns}) :- …;` that compute it \
         from the constant inputs of any nodes; `prove` then asks for the lemmas that it needs"
    ))
}

fn advice_on_timers(proof: &ProveCase<'_>, story: &CandidateCounterexample) -> Vec<String> {
    let timers = story.canceled_timers().map(|timer| &proof.program.relation(timer).name);
    let advice = |name| {
        format!(
            "the timer `{name}` does not count as sure to come, because a step may cancel it; \
             if that cannot go on forever, show with lemmas that late steps cancel no timer that \
             is set"
        )
    };
    timers.map(advice).collect()
}

/// Returns what to do about a failed proof. `story` is the solver's counterexample, which need not
/// be a real run.
fn advice_on_story(story: &CandidateCounterexample) -> String {
    let text = if story.is_reached == Some(true) {
        "if both results can occur and last, change the rules so that they agree; otherwise, say \
         in lemmas what the nodes store once all messages have arrived"
    } else if story.remarks.contains(&Remark::UnfinishedDerivation) {
        "the solver was following the derivations of a recursive view, which takes an induction; \
         say what holds of its facts in a lemma whose first atom is that view, before the lemmas \
         that need it"
    } else if story.remedy == Remedy::Rank {
        "if such steps cannot go on forever, name a view that they shrink and that no other step \
         grows, as in `rank owed(C) :- kept dirty(#C);`, or else rule out this state with \
         `lemma never`; if they can, only `check` decides this goal"
    } else if let Some(lemma) = &story.suggested_lemma {
        &format!(
            "`lemma never {lemma};` would exclude this state, but it is only a guess from \
             simulation; if it looks right, add it to see what its proof needs"
        )
    } else if story.remedy == Remedy::LemmaAtRest
        && (story.lines.is_empty() || story.is_undecided())
    {
        "the solver has no counterexample to show, so divide the argument at rest into steps with \
         `lemma finally never …`, or allow more work with `--effort`"
    } else if story.remedy == Remedy::LemmaAtRest {
        "if no run comes to rest in this state, say why with `lemma never`: where its facts come \
         from, or which message or timer is pending while one is missing"
    } else if story.lines.is_empty() || story.is_undecided() {
        "the solver has no counterexample to show, so try `check` on a larger network, or split \
         your argument into lemmas (`lemma never …`)"
    } else if story.obligation.is_some() {
        "if this state is unreachable, rule it out with `lemma never` (its facts, with \
         variables), or restrict the inputs with `assume never`"
    } else {
        "if some of these facts cannot occur together, rule them out with `assume never` for \
         inputs, or else `lemma never`"
    };
    text.to_string()
}

fn open_properties<'a>(proof: &ProveCase<'a>) -> impl Iterator<Item = &'a Property> {
    let properties = proof.program.properties.iter().enumerate();
    properties
        .filter(|&(index, _)| proof.goal_status(Goal::Property(index)) == GoalStatus::Open)
        .map(|(_, property)| property)
}

/// Returns a rule with a `sum` aggregate that an unproved invariant or outcome may depend on.
fn needed_sum(proof: &ProveCase<'_>) -> Option<Span> {
    let program = proof.program;
    let goals = open_properties(proof).filter(|property| {
        property.kind == PropertyKind::Never || program.stated_outcome(property.relation).is_some()
    });
    let is_needed = program.cone_of_influence(goals.map(|property| property.relation));
    let mut rules = program.rules_and_observers().filter(|it| !program.implements_connections(it));
    let rule = rules.find(|rule| is_needed[rule.head.relation] && has_sum(rule))?;
    Some(rule.span)
}

fn has_sum(rule: &Rule) -> bool {
    rule.head.terms.iter().any(|term| match term {
        HeadTerm::Aggregate(aggregate) => aggregate.function == AggregateFunction::Sum,
        _ => false,
    })
}
