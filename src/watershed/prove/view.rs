//! The answer of `prove` as a document.

mod argument;
pub mod obstacles;

use crate::check::view::vacuous::all_unreached;
use crate::check::view::{background, outcome, violated_properties};
use crate::json::Statistics;
use crate::prove::grounds;
use crate::prove::proof::Proof;
use crate::view;
use crate::view::advice::meaning;
use crate::view::{classification, labeled, runs, scope};
use dedalus::aggregate::AggregateFunction;
use dedalus::program::{HeadTerm, Promise, Property, PropertyKind};
use dedalus::source::Span;
use prover as axioms;
use prover::{Finding, Story, THEOREM};
use report::document::{Block, Document, Headline, Part, Row, Shown, Text};
use report::style::Tone;
use report::words::{conjoined, counted, listed};
use semantics::budget::Bound;
use std::collections::BTreeSet;
use verify::knowledge::Reason;
use verify::{Goal, GoalStatus, Problem, Verdict};

/// The maximum number of open goals that an answer explains.
const MAX_STORIES: usize = 2;

/// Returns the first line of the answer.
pub fn headline(proof: &Proof<'_>) -> Headline {
    let on = if proof.refuting().is_some() {
        "on a small network"
    } else if proof.valuation.is_some() {
        "for some values of the unknown inputs"
    } else {
        "on the program's own network"
    };
    match proof.verdict() {
        Verdict::Confluent | Verdict::Holds => Headline::new("proved", Tone::Good, proved(proof)),
        Verdict::Diffluent => Headline::new(
            "refuted",
            Tone::Bad,
            format!("{on}, the outcome depends on when messages arrive"),
        ),
        Verdict::Violated => Headline::new(
            "refuted",
            Tone::Bad,
            format!("{on}, {}", violated_properties(&proof.case())),
        ),
        Verdict::Inconclusive if proof.found.cut == Some(Bound::Interrupt) => {
            Headline::new("not proved", Tone::Open, meaning(Bound::Interrupt))
        }
        Verdict::Inconclusive if proof.found.own.goals.are_only_reachable(proof.program) => {
            Headline::new(
                "not proved",
                Tone::Open,
                "there is nothing to prove, since the only goals are `reachable`",
            )
        }
        Verdict::Inconclusive => {
            let has_others = proof.found.others.small.is_some() || proof.found.others.random > 0;
            let searched =
                if has_others { "this network or on small ones" } else { "this network" };
            let open = proof
                .found
                .own
                .goals
                .iter()
                .filter(|&goal| proof.goal_status(goal) == GoalStatus::Open);
            let open: Vec<String> = open.map(|goal| quoted(proof, goal)).collect();
            let lacks = match open.len() {
                count if count == proof.found.own.goals.count() || count == 0 => {
                    "found no proof".to_string()
                }
                _ => format!("found no proof of {}", conjoined(&open, 4)),
            };
            Headline::new(
                "not proved",
                Tone::Open,
                format!("{lacks}, and no counterexample on {searched}"),
            )
        }
    }
}

fn quoted(proof: &Proof<'_>, goal: Goal) -> String {
    if goal == Goal::Outcome { proof.name(goal) } else { format!("`{}`", proof.name(goal)) }
}

/// Returns a sentence about the goals that are proved. Keys, seals and lemmas are named only if
/// there is nothing else.
fn proved(proof: &Proof<'_>) -> String {
    let Proof { program, found, .. } = *proof;
    let mut named = found.own.goals.properties.clone();
    named.retain(|&index| program.properties[index].kind != PropertyKind::Reachable);
    let is_declared = |&index: &usize| program.properties[index].promise.is_none();
    if found.own.goals.outcome || named.iter().any(is_declared) {
        named.retain(is_declared);
    }
    let names: Vec<String> =
        named.into_iter().map(|index| quoted(proof, Goal::Property(index))).collect();
    let holds = (!names.is_empty()).then(|| {
        format!("{} hold{}", conjoined(&names, 4), if names.len() == 1 { "s" } else { "" })
    });
    let apart = if program.choices.is_empty() && !program.compares_inputs() {
        ""
    } else {
        " with the same choices and inputs"
    };
    let same =
        found.own.goals.outcome.then(|| format!("all fair runs{apart} have the same outcome"));
    let claims: Vec<String> = holds.into_iter().chain(same).collect();
    format!("{}, {}", scope::all_instances(program, &found.own.restrictions), claims.join(", and "))
}

/// Returns the answer.
pub fn document<'a>(proof: &Proof<'a>, statistics: &Statistics) -> Document<'a> {
    let Proof { program, sources, found, .. } = *proof;
    let case = proof.case();
    let mut summary = all_unreached(&case);
    summary.extend(found.cut.map(|cut| {
        format!("There may be more to find, because {} (bound:{cut}).", meaning(cut)).into()
    }));
    let schedules: Vec<String> = match (case.answer.violations.first(), &case.answer.witness) {
        (Some(violation), _) => vec![violation.schedule.show(case.program)],
        (_, witness) => witness
            .iter()
            .flat_map(|witness| &witness.schedules)
            .map(|run| run.show(case.program))
            .collect(),
    };
    let mut parts = Vec::from_iter(
        runs::of_case(&case).into_iter().take(schedules.len().min(1)).map(runs::part),
    );
    for (goal, story) in stories(proof) {
        parts.push(told(
            story,
            match &story.obligation {
                Some(obligation) => format!("The proof of {goal} could not show that {obligation}"),
                None => format!("How {goal} could fail, as far as the solver can tell"),
            },
        ));
    }
    parts.extend(found.cause.iter().flat_map(|story| {
        Some(told(
            story,
            format!("A likely cause: it is not true that {}", story.obligation.as_ref()?),
        ))
    }));
    parts.extend(argument::parts(proof));
    parts.push(view::rows("answer", rows(proof)));
    let class = found.own.goals.outcome.then(|| classification::row(sources, proof.analysis));
    parts.push(
        view::rows("answer", background(&case).into_iter().chain(class).collect())
            .shown(Shown::Verbose),
    );
    if found.own.goals.outcome
        && found.theorem() != Some(THEOREM)
        && found.others.counterexample.is_none()
    {
        parts.push(classification::polarities(program, sources, proof.analysis));
    }
    parts.extend(view::jobs(program, &found.own.jobs));
    parts
        .push(Part::new("program", vec![Block::Program(sources, Vec::new())]).shown(Shown::OnPage));
    parts.push(view::next(view::replays(case.shell_words, None, &schedules), &next_steps(proof)));
    Document {
        headline: headline(proof),
        summary,
        parts,
        statistics: view::statistics(statistics, None),
    }
}

/// Iterates over the open goals that the answer explains, with their names. A lemma comes first,
/// since the others may need it.
fn stories<'a>(proof: &Proof<'a>) -> impl Iterator<Item = (String, &'a Story)> {
    let lemmas = proof.hints().filter_map(|(span, finding)| match finding {
        Some(Finding::Open(Some(story))) if story.is_reached.is_none() => {
            Some((format!("the lemma at {}", proof.sources.place(span)), story))
        }
        _ => None,
    });
    let goals = proof.stories().map(|(goal, story)| (quoted(proof, goal), story));
    let count = if proof.verdict() == Verdict::Inconclusive { MAX_STORIES } else { 0 };
    lemmas.chain(goals).take(count)
}

fn told<'a>(story: &Story, heading: String) -> Part<'a> {
    let reached = story.is_reached.map(|is_reached| {
        format!(
            "{} simulated run reaches such a state with these updates in flight.",
            if is_reached { "A" } else { "No" }
        )
    });
    Part::new("story", vec![Block::Code(story.texts().chain(reached).collect())]).heading(heading)
}

/// Returns what to do about a counterexample of the solver.
fn advice(story: &Story) -> String {
    let text = if story.is_reached == Some(true) {
        "change the rules so that both results agree, which the proof needs even if later messages repair the difference"
    } else if let Some(lemma) = &story.candidate {
        return format!(
            "`lemma never {lemma};` would exclude this state, but it is only a guess from simulation; if it looks \
             right, add it to see what its proof needs"
        );
    } else if story.lines.is_empty() {
        "the solver has no counterexample to show, so try `check` on a larger network, or split your argument into \
         lemmas (`lemma never …`)"
    } else if story.obligation.is_some() {
        "if this state is unreachable, rule it out with `lemma never` (its facts, with variables), or restrict the \
         inputs with `assume never`"
    } else {
        "if some of these facts cannot occur together, rule them out with `assume never` for inputs, or else `lemma \
         never`"
    };
    text.to_string()
}

/// Returns what is known about each question, and on what the answer rests.
fn rows(proof: &Proof<'_>) -> Vec<Row> {
    let Proof { program, sources, found, .. } = *proof;
    let mut rows = Vec::new();
    let by_axioms =
        proof.proofs().next().map(|_| THEOREM).filter(|&theorem| found.theorem() != Some(theorem));
    let is_refuted = matches!(proof.verdict(), Verdict::Diffluent | Verdict::Violated);
    if found.theorem().is_some() || by_axioms.is_some() {
        let scope = if matches!(proof.verdict(), Verdict::Confluent | Verdict::Holds) {
            ""
        } else {
            "only for the goals marked `proved`: "
        };
        let theorems = found.theorem().into_iter().chain(by_axioms);
        rows.extend(
            theorems
                .map(|theorem| Row::new("basis", format!("{scope}{}", view::theorem(&theorem)))),
        );
        rows.push(Row::new("inputs", classification::inputs(program)));
        rows.extend(grounds(proof, is_refuted));
    }
    let default_goals = Problem::new(program, proof.analysis).for_any_inputs().goals;
    let is_asked_by_default = |goal| default_goals.iter().any(|other| other == goal);
    let state = |goal, fails| match (proof.goal_status(goal), found.own.goal_status(goal)) {
        (GoalStatus::NotAsked, _) if is_asked_by_default(goal) => {
            "not checked, because `--property` does not select it"
        }
        (GoalStatus::NotAsked, _) => "assumed",
        (GoalStatus::Holds(Reason::Explored), _) if proof.valuation.is_some() => {
            "holds for the values below"
        }
        (GoalStatus::Holds(Reason::Explored), _) => "holds on the program's own network",
        (GoalStatus::Holds(_), _) => "proved",
        (GoalStatus::Fails | GoalStatus::FailsFor(_), _) => fails,
        (GoalStatus::Open, GoalStatus::Holds(_)) if proof.valuation.is_some() => {
            "not proved; it holds for the values below"
        }
        (GoalStatus::Open, GoalStatus::Holds(_)) => {
            "not proved; it holds on the program's own network"
        }
        (GoalStatus::Open, _) => "not proved",
    };
    for (index, property) in program.properties.iter().enumerate() {
        rows.push(view::property(program, property, state(Goal::Property(index), "violated")));
    }
    for (span, finding) in proof.hints() {
        let state = match finding {
            Some(Finding::Proved(_)) => ": proved under the program's assumptions",
            Some(Finding::Open(Some(Story { is_reached: Some(true), .. }))) => {
                ": false in a simulated run, and not used"
            }
            _ => ": not proved, and not used",
        };
        rows.push(Row::new("lemma", Text::place(sources, span).and(state)));
    }
    if default_goals.outcome && !default_goals.properties.is_empty() {
        rows.push(Row::new("outcome", state(Goal::Outcome, "diffluent")));
    }
    let is_searched =
        found.own.goals.outcome && found.theorem().is_none() && !program.nodes.is_empty();
    if is_searched {
        let answer = match proof.confluence() {
            Some(true) => "confluent: checked by exhaustive search",
            Some(false) => "diffluent",
            None => "not explored completely",
        };
        rows.push(Row::new("this input", answer));
    }
    let case = proof.case();
    rows.extend(proof.valuation.map(|values| Row::new("values", values)));
    if program.breaks_key() {
        rows.push(Row::new("this input", "left out, because its facts break a `key`"));
    }
    if found.others.random > 0 && !matches!(proof.verdict(), Verdict::Confluent | Verdict::Holds) {
        let count = counted(found.others.random as u64, "random instance");
        rows.push(Row::new("searched", format!("{count}, with up to 5 nodes or similar to yours")));
    }
    if let Some(random) = &found.others.counterexample {
        rows.push(Row::new("instance", random.found.text.as_str()));
        rows.extend(random.assumption.as_ref().map(|text| Row::new("suggestion", text.as_str())));
    }
    if let Some((small, searched)) = found.others.small.as_ref().zip(case.instances) {
        rows.extend(view::instances(searched, case.instance));
        let cut = small.bound.filter(|_| case.instance.is_none());
        rows.extend(
            cut.map(|cut| Row::new("", format!("not all of them completely: bound:{cut}"))),
        );
    }
    if is_searched || case.instance.is_some() || !found.own.goals.outcome {
        rows.extend(outcome(&case));
    }

    rows
}

/// Returns what the proofs from the axioms about runs rest on, and which faults they cover.
fn grounds(proof: &Proof<'_>, is_brief: bool) -> Vec<Row> {
    let own = &proof.found.own;
    let mut rows = scope::rows(proof.program, proof.sources, &own.restrictions);
    rows.extend(scope::audit_row(&scope::unexamined(proof.sources, &own.known.unexamined)));
    let all = |part: fn(&axioms::Proof) -> &Vec<String>| -> BTreeSet<&String> {
        proof.proofs().filter(|_| !is_brief).flat_map(|(_, one)| part(one)).collect()
    };
    rows.extend(labeled(
        "because",
        all(|one| &one.reasons).into_iter().map(|reason| reason.as_str().into()),
    ));
    rows.extend(labeled(
        "guessed",
        all(|one| &one.lemmas).into_iter().map(|lemma| format!("lemma {lemma};").into()),
    ));
    rows.extend(labeled(
        "invariant",
        all(|one| &one.invariants).into_iter().map(|part| format!("lemma {part};").into()),
    ));
    let mut covered = Vec::new();
    for (goal, one) in proof.proofs() {
        if goal == Goal::Outcome && !one.agreed.is_empty() && one.reasons.is_empty() {
            let names: Vec<String> =
                one.agreed.iter().map(|&id| proof.program.relation(id).name.clone()).collect();
            rows.push(Row::new("because", format!("all runs agree on {}", listed(&names, 12))));
        }
        let faults = grounds::faults(one.coverage);
        let faults = if faults.is_empty() {
            "no faults".to_string()
        } else {
            format!("any finite number of {}", conjoined(&faults, 4))
        };
        let is_lemma = matches!(goal, Goal::Property(at) if proof.program.properties[at].promise == Some(Promise::Lemma));
        covered.extend((!is_lemma).then(|| format!("{}: {faults}", proof.name(goal)).into()));
    }
    rows.extend(labeled("covers", covered));
    rows
}

/// Returns a rule with a `sum` aggregate that an unproved invariant may depend on.
fn needed_sum(proof: &Proof<'_>) -> Option<Span> {
    let program = proof.program;
    let is_open = |&(at, property): &(usize, &Property)| {
        property.kind == PropertyKind::Never
            && proof.goal_status(Goal::Property(at)) == GoalStatus::Open
    };
    let open = program.properties.iter().enumerate().filter(is_open);
    let is_needed = program.cone_of_influence(open.map(|(_, property)| property.relation));
    let is_sum = |term: &HeadTerm| matches!(term, HeadTerm::Aggregate(of) if of.function == AggregateFunction::Sum);
    let mut rules = program.rules.iter().chain(&program.observers);
    let rule = rules.find(|rule| {
        is_needed[rule.head.relation.0 as usize] && rule.head.terms.iter().any(is_sum)
    })?;
    Some(rule.span)
}

fn next_steps(proof: &Proof<'_>) -> Vec<String> {
    let (mut steps, findings) =
        (Vec::from_iter(view::wrong_lemma(&proof.case())), proof.found.own.known.findings.last());
    let lacks_restarts = |(goal, one): (Goal, &axioms::Proof)| {
        goal != Goal::Outcome && !grounds::faults(one.coverage).contains(&"restarts")
    };
    if proof.program.faults.restarts == 0
        && proof.verdict() == Verdict::Holds
        && proof.proofs().all(lacks_restarts)
    {
        steps.push(
            "add `--restarts 1` to try extending this proof to any finite number of restarts"
                .to_string(),
        );
    }
    if proof.found.others.counterexample.as_ref().is_some_and(|random| random.assumption.is_some())
    {
        steps.push(
            "if such inputs cannot occur, add the suggested assumption to the program".to_string(),
        );
    }
    if proof.verdict() != Verdict::Inconclusive {
        return steps;
    }
    if let Some(relation) = findings.and_then(|findings| findings.differing) {
        steps.push(format!(
            "the first relation on which runs may differ is `{}`",
            proof.program.relation(relation).name
        ));
    }
    steps.extend(needed_sum(proof).map(|span| {
        format!(
            "the prover does no arithmetic on the `sum` at {}, so if the property depends on its value, \
             keep a running total instead",
            proof.sources.place(span)
        )
    }));
    steps.extend(
        stories(proof)
            .min_by_key(|(_, story)| story.lines.is_empty())
            .map(|(_, story)| advice(story)),
    );
    let is_open = |goal| proof.goal_status(goal) == GoalStatus::Open;
    let converges =
        |at: usize| proof.program.convergence(proof.program.properties[at].relation).is_some();
    let is_about_replicas =
        (0..proof.program.properties.len()).any(|at| converges(at) && is_open(Goal::Property(at)));
    let has_table = !proof.program.table_writes.is_empty();
    if is_about_replicas && has_table && stories(proof).next().is_some() {
        steps.push(
            "convergence is often easier to prove if replicas `keep` their updates and derive the state as a view"
                .to_string(),
        );
    }
    if !proof.found.own.goals.iter().any(is_open) && proof.found.cut.is_none() {
        steps.push(
            "`reachable` is only about the program's own network, so use `watershed check` for it"
                .to_string(),
        );
    }
    steps
}
