//! The answer of `check` and `explore` as a document.

pub(crate) mod points;
mod size;
pub(crate) mod vacuous;
mod valuations;

use crate::answer::Statistics;
use crate::check::Case;
use crate::check::explained::Explained;
use crate::keywords::ExplainedRun;
use crate::view;
use crate::view::{advice, classification, runs};
use dedalus::program::{Program, Promise, Property, PropertyKind, gap};
use dedalus::schedule::{Schedule, ScheduledStep, show_input};
use report::document::{Block, Document, Headline, Part, Row, Shown, Text};
use report::reasons::{Picture, of_run};
use report::style::Tone;
use report::words::{counted, listed, shown, shown_models};
use std::collections::BTreeSet;
use verify::answer::ReplayedViolation;
use verify::knowledge::Reason;
use verify::{Basis, Goal, GoalStatus, Scope, Verdict};

/// The maximum number of facts in a sentence.
const MAX_FACTS: usize = 12;
/// The maximum number of outcomes that a page lists.
const MAX_MODELS: usize = 60;

/// Returns the first line of the answer.
pub fn headline(case: &Case<'_>) -> Headline {
    const SAME: &str = "the outcome is the same no matter when messages arrive";
    let answer = case.answer;
    let (tone, meaning) = match answer.verdict {
        Verdict::Confluent => {
            let meaning = match answer.scope {
                Scope::AllInstances => format!("for every network and every input, {SAME}"),
                Scope::Bounded => format!("{}{SAME}", small_instances(case)),
                Scope::ThisInstance if case.valuations.is_some() => {
                    format!("for all values of the unknown inputs, {SAME}")
                }
                Scope::ThisInstance => SAME.to_string(),
            };
            // A race may decide the `choice` relations, so there can be several outcomes.
            let chosen: Vec<String> = (case.program.choices.iter())
                .filter(|_| !answer.known.chosen.is_empty())
                .map(|&relation| format!("`{}`", case.program.relation(relation).name))
                .collect();
            let besides = match &chosen[..] {
                [] => String::new(),
                names => format!("apart from the choice of {}, ", listed(names, MAX_FACTS)),
            };
            let inputs = if case.program.compares_inputs() { "for the same inputs, " } else { "" };
            (Tone::Good, format!("{inputs}{besides}{meaning}"))
        }
        Verdict::Holds => (Tone::Good, holding_properties(case)),
        Verdict::Diffluent if has_faults(case) => {
            (Tone::Bad, "the outcome depends on faults, and on when messages arrive".to_string())
        }
        Verdict::Diffluent => (Tone::Bad, "the outcome depends on when messages arrive".to_string()),
        Verdict::Violated => (Tone::Bad, violated_properties(case)),
        Verdict::Inconclusive => {
            let meaning = match answer.basis {
                Basis::Bound(bound) => {
                    advice::no_answer(bound, &advice::meaning_of(case.program, bound, &answer.known.statistics))
                }
                _ => "a limit was reached".to_string(),
            };
            (Tone::Open, meaning)
        }
    };
    Headline::new(answer.verdict.name(), tone, meaning)
}

/// Returns a clause that names the properties that hold.
fn holding_properties(case: &Case<'_>) -> String {
    let all = with_status(case, |status| matches!(status, GoalStatus::Holds(_)));
    let (of_some, of_all): (Vec<_>, Vec<_>) = all.into_iter().partition(|one| one.kind == PropertyKind::Reachable);
    let clause = |(some, how): (Vec<&Property>, &str)| {
        let ((noun, names), verb) = (properties(case.program, &some), if some.len() == 1 { "holds" } else { "hold" });
        (!some.is_empty()).then(|| format!("the {noun} {names} {verb}{how}"))
    };
    let clauses = [(of_all, " no matter when messages arrive"), (of_some, "")].into_iter().filter_map(clause);
    let scope = match case.answer.scope {
        Scope::Bounded => small_instances(case),
        _ if case.valuations.is_some() => "for all values of the unknown inputs, ",
        _ => "",
    };
    format!("{scope}{}", clauses.collect::<Vec<_>>().join(", and "))
}

/// Returns a clause that names the violated properties.
pub fn violated_properties(case: &Case<'_>) -> String {
    let violated = with_status(case, |status| status == GoalStatus::Fails);
    let (noun, names) = properties(case.program, &violated);
    format!("the {noun} {names} {} not hold", if violated.len() == 1 { "does" } else { "do" })
}

/// Returns the beginning of a sentence about all small instances.
fn small_instances(case: &Case<'_>) -> &'static str {
    if case.instances.is_some_and(|searched| searched.erring > 0) {
        "in every small instance in which no rule fails, "
    } else {
        "in every small instance, "
    }
}

/// Returns the properties with a certain kind of answer.
fn with_status<'a>(case: &Case<'a>, is_wanted: fn(GoalStatus<'_>) -> bool) -> Vec<&'a Property> {
    let all = case.program.properties.iter().enumerate();
    all.filter(|&(index, _)| is_wanted(case.answer.goal_status(Goal::Property(index))))
        .map(|(_, property)| property)
        .collect()
}

/// Returns whether one of the two runs that differ has a fault.
fn has_faults(case: &Case<'_>) -> bool {
    let schedules = case.answer.witness.iter().flat_map(|witness| &witness.schedules);
    schedules.flat_map(|schedule| schedule.stem.iter().chain(&schedule.cycle)).any(|step| !step.faults.is_empty())
}

/// Returns what to call some properties, and their declarations.
fn properties(program: &Program, properties: &[&Property]) -> (String, String) {
    let are_invariants = properties.iter().all(|property| property.kind == PropertyKind::Never);
    let noun = match (are_invariants, properties.len()) {
        (true, 1) => "invariant",
        (true, _) => "invariants",
        (false, 1) => "property",
        (false, _) => "properties",
    };
    let names: Vec<String> = properties.iter().map(|one| format!("`{}`", program.show_property(one))).collect();
    (noun.to_string(), listed(&names, MAX_FACTS))
}

/// Returns the answer. `in_full` adds the details of each step, which only a page shows.
pub fn document<'a>(case: &Case<'a>, statistics: &Statistics, in_full: bool) -> Document<'a> {
    let search = &case.answer.known.statistics;
    let mut parts = pictures(case, in_full);
    parts.push(view::rows("answer", rows(case)));
    parts.extend(size::part(case));
    parts.extend(models(case));
    let is_about_outcome = is_about_outcome(case);
    if is_about_outcome {
        parts.extend(classification::details(case.sources, case.analysis, Shown::Verbose));
    }
    parts.extend(vacuous::counts(case));
    parts.extend(explanations(case));
    if let Some(points) = case.points {
        parts.push(points::part(case, points));
    }
    let rows = view::search(statistics, search).into_iter().chain(size::obstacles(case)).collect();
    parts.push(view::rows("search", rows).shown(Shown::Verbose));
    parts.extend(view::jobs(case.program, &case.answer.jobs));
    let points = case.analysis.points_of_order.iter().filter(|_| is_about_outcome).map(|point| point.span).collect();
    parts.push(Part::new("program", vec![Block::Program(case.sources, points)]).shown(Shown::OnPage));
    parts.push(next(case));
    Document {
        headline: headline(case),
        summary: summary(case),
        parts,
        statistics: view::statistics(statistics, Some(search)),
    }
}

/// Returns whether the verdict is about the outcome. Classes and points of order say nothing about properties.
fn is_about_outcome(case: &Case<'_>) -> bool {
    case.answer.goal_status(Goal::Outcome) != GoalStatus::NotAsked && case.answer.verdict != Verdict::Violated
}

/// Returns the sentences below the headline: what happens, and where.
fn summary(case: &Case<'_>) -> Vec<Text> {
    let examples = case.answer.property_runs().iter().filter(|run| run.property.kind == PropertyKind::Reachable);
    let mut sentences = vacuous::all_unreached(case);
    sentences.extend(refutation_or_limit(case));
    if case.answer.violations.iter().flat_map(|found| &found.schedule.cycle).any(|step| !step.waiting_loops.is_empty())
    {
        sentences.push("The system can stay busy forever, so `timely` does not hold its timers back.".into());
    }
    sentences.extend(vacuous::limit_of_violation(case));
    sentences.extend(examples.map(|found| format!("In some run, {}", last_step(case.program, found)).into()));
    sentences
}

/// Returns the sentences about the runs that refute a goal, or about the limit that was reached.
fn refutation_or_limit(case: &Case<'_>) -> Vec<Text> {
    let (program, answer) = (case.program, case.answer);
    if let Some(found) = answer.violations.first() {
        return violated(program, found);
    }
    if let Some(witness) = &answer.witness {
        let fact = program.show_fact(witness.fact.node, &witness.fact.fact);
        let mut sentences = vec![format!("{fact} becomes permanently true in run 1, but not in run 2.").into()];
        sentences.push(first_difference(program, &witness.schedules).into());
        if let Some((place, race)) = case.race {
            let rule = Text::from("The order matters at ").and(Text::place(case.sources, place.spans()[0]));
            sentences.push(rule.and(format!(": {}.", points::races(program, race))));
        }
        // The runs fill a screen, and the answers to these questions follow them.
        let kept = with_status(case, |status| matches!(status, GoalStatus::Holds(_)));
        if !kept.is_empty() {
            let verb = if kept.len() == 1 { "holds" } else { "hold" };
            let (noun, names) = properties(program, &kept);
            sentences.push(format!("The {noun} {names} {verb}.").into());
        }
        let open = with_status(case, |status| status == GoalStatus::Open);
        if !open.is_empty() {
            let (noun, names) = properties(program, &open);
            let why =
                answer.known.bound().map(|bound| format!(", because {}", advice::meaning(bound))).unwrap_or_default();
            sentences.push(format!("There is no answer for the {noun} {names}{why}.").into());
        }
        return sentences;
    }
    let Basis::Bound(bound) = answer.basis else { return Vec::new() };
    let found = &answer.known.statistics;
    let mut sentences = Vec::new();
    if found.frontier > 0 {
        let are = if found.frontier == 1 { "is" } else { "are" };
        let asks = answer.goal_status(Goal::Outcome) == GoalStatus::Open;
        let open = if asks { "so the program may be confluent or not" } else { "so a run may violate a property" };
        sentences
            .push(format!("{} of the {} states {are} not explored yet, {open}.", found.frontier, found.states).into());
    }
    let advice = advice::advice(program, case.analysis, bound, answer);
    sentences.push(format!("Try {}.", advice.join(", or ")).into());
    sentences
}

/// Returns the sentences that say where a run violates a property.
pub fn violated(program: &Program, found: &ReplayedViolation) -> Vec<Text> {
    let records = &found.violation.records;
    if let Some(replicas @ [(one, _), (other, _)]) = &found.violation.difference {
        let at = found.violation.at + 1;
        let first = format!(
            "In a fair run, {one} and {other} differ after step {at}, and again in each repetition of the loop."
        );
        let having = replicas.iter().filter(|(_, facts)| !facts.is_empty());
        let details = having.map(|(node, facts)| format!("Of the two, only {node} has {}.", listed(facts, MAX_FACTS)));
        return std::iter::once(first).chain(details).map(Text::from).collect();
    }
    if found.property.kind.is_eventual() {
        let facts = listed(&found.violation.facts, MAX_FACTS);
        let what = match &found.violation.facts[..] {
            [] => format!("`{}` has no fact", program.relation(found.property.relation).name),
            [_] => format!("{facts} is true"),
            _ => format!("{facts} are true"),
        };
        let at = found.violation.at + 1;
        return vec![
            format!("In a fair run, {what} after step {at}, and again in each repetition of the loop.").into(),
        ];
    }
    let mut sentences = vec![last_step(program, found).into()];
    let picture = runs::violation(program, found).picture(program);
    let late: BTreeSet<&String> = (picture.messages.iter())
        .filter(|message| message.delivered.is_none() && !message.is_lost && message.sent + 1 < records.len())
        .map(|message| &message.fact)
        .collect();
    if !late.is_empty() {
        let late: Vec<String> = late.into_iter().cloned().collect();
        let is = if late.len() == 1 { "is" } else { "are" };
        sentences.push(format!("At that point, {} {is} still in flight.", listed(&late, 4)).into());
    }
    sentences
}

/// Returns a sentence about the facts of a property that are true at the end of a finite run.
fn last_step(program: &Program, found: &ReplayedViolation) -> String {
    let facts = listed(&found.violation.facts, MAX_FACTS);
    let is_one = found.violation.facts.len() == 1;
    // "lemma 1(a) is true" would read as if the lemma held.
    let facts = match found.property.promise == Some(dedalus::program::Promise::Lemma) {
        true if is_one => format!("The forbidden case {facts}"),
        true => format!("The forbidden cases {facts}"),
        false => facts,
    };
    if found.violation.records.is_empty() {
        return format!(
            "{facts} {} already true in the initial state, before any node takes a step.",
            if is_one { "is" } else { "are" }
        );
    }
    let becomes = if is_one { "becomes" } else { "become" };
    let last = found.schedule.steps().last().map(|step| gets(program, step));
    let last = last.map_or_else(String::new, |(node, messages)| match messages.as_str() {
        "nothing" => format!(", a step of {node} without messages"),
        _ => format!(", when {node} gets {}", messages.trim_start_matches('{').trim_end_matches('}')),
    });
    format!("{facts} {becomes} true at step {}{last}.", found.violation.records.len())
}

/// Returns a sentence about the first step of a node that receives different messages in two runs.
pub fn first_difference(program: &Program, schedules: &[Schedule; 2]) -> String {
    let Some((taken, steps)) = runs::first_difference(schedules.each_ref()) else {
        return format!(
            "The runs first differ at step {}.",
            dedalus::schedule::critical(&schedules[0], &schedules[1]) + 1
        );
    };
    let [(node, first), (_, second)] = steps.map(|(_, step)| gets(program, step));
    format!("First difference, step {taken} of {node}: it gets {first} in run 1, {second} in run 2.")
}

/// Returns the node that takes a step, and the messages that it receives.
fn gets(program: &Program, step: &ScheduledStep) -> (String, String) {
    let without_faults = ScheduledStep::of(step.node, step.deliver.clone());
    let messages = Schedule { stem: vec![without_faults], cycle: Vec::new() }.show(program);
    let node = program.show_node(step.node);
    let messages = messages.strip_prefix(&node).unwrap_or_default();
    let mut messages = if messages.is_empty() { "nothing".to_string() } else { messages.to_string() };
    if let Some(offer) = &step.input {
        messages = format!("the input {}", show_input(program, step.node, offer));
    }
    if !step.faults.is_empty() {
        let faults: Vec<String> = step.faults.iter().map(|fault| fault.show(program)).collect();
        messages.push_str(&format!(" (fault: {})", faults.join(", ")));
    }
    (node, messages)
}

/// Returns the pictures of the runs. If an invariant is violated, the runs with different outcomes are details.
fn pictures<'a>(case: &Case<'a>, in_full: bool) -> Vec<Part<'a>> {
    let (program, sources) = (case.program, case.sources);
    let violations = runs::violations(case);
    let draw = |run: &report::run::Recorded<'a>, other: Option<&_>| {
        if in_full { run.in_full(program, sources, other) } else { run.picture(program) }
    };
    let drawn = violations.iter().filter(|run| in_full || !run.records.is_empty());
    let mut parts: Vec<Part<'a>> =
        drawn.map(|run| Part::new("runs", vec![Block::Runs(vec![draw(run, None)])])).collect();
    if let Some([first, second]) = runs::witness(case) {
        let pair = vec![draw(&first, Some(&second)), draw(&second, Some(&first))];
        let shown = if violations.is_empty() { Shown::Always } else { Shown::Verbose };
        parts.push(Part::new("runs", vec![Block::Runs(pair)]).shown(shown));
    }
    parts
}

/// Returns what is known about the outcomes, and on what the answer rests.
pub fn rows(case: &Case<'_>) -> Vec<Row> {
    let mut rows = questions(case);
    rows.extend(outcome(case));
    if case.instances.is_none() || case.instance.is_some() {
        rows.extend(view::network(case.program));
    }
    rows.extend(view::environment(case.program));
    if let Some(searched) = case.instances {
        rows.extend(view::instances(searched, case.instance));
    }
    if let Some(searched) = case.valuations {
        rows.extend(valuations::rows(searched, case.command == "explore"));
    }
    rows.push(Row::new("basis", basis(case)));
    if case.answer.scope == Scope::AllInstances {
        rows.push(Row::new("inputs", classification::inputs(case.program)));
    }
    rows.extend(is_about_outcome(case).then(|| classification::row(case.sources, case.analysis)));
    rows
}

/// Returns a row for each question. If confluence is the only one, the verdict says it all.
fn questions(case: &Case<'_>) -> Vec<Row> {
    let (program, answer) = (case.program, case.answer);
    let state = |goal, holds: &str, fails: &str| match answer.goal_status(goal) {
        GoalStatus::NotAsked => "not checked, because `--property` does not select it".to_string(),
        GoalStatus::Open => "open".to_string(),
        GoalStatus::Holds(Reason::Explored) => holds.to_string(),
        GoalStatus::Holds(Reason::Theorem(theorem @ logic::runs::THEOREM)) => format!("{holds} ({})", theorem.basis()),
        GoalStatus::Holds(Reason::Theorem(theorem)) => {
            format!("{holds} for every network and every input ({})", theorem.basis())
        }
        GoalStatus::Fails => fails.to_string(),
        GoalStatus::FailsFor(other) => format!("{fails} for `{other}`"),
    };
    let row = |(index, property): (usize, &Property)| {
        let holds = match property.kind {
            PropertyKind::Finally => "holds (from some step on, it always has a fact)",
            PropertyKind::Reachable => "holds (some run has a fact)",
            PropertyKind::Never | PropertyKind::FinallyNever => "holds",
        };
        view::property(program, property, &state(Goal::Property(index), holds, "violated"))
    };
    let mut rows: Vec<Row> = program.properties.iter().enumerate().map(row).collect();
    let hints = program.premises.hints.iter().map(|(_, span)| Text::place(case.sources, *span));
    rows.extend(hints.map(|place| Row::new("lemma", place.and(": not checked, because only `prove` reads it"))));
    if program.asks_for_outcome() && !program.properties.is_empty() {
        rows.push(Row::new("outcome", state(Goal::Outcome, "confluent", "diffluent")));
    }
    rows
}

/// Returns the rows about the facts that become permanently true.
pub fn outcome(case: &Case<'_>) -> Vec<Row> {
    let (program, findings) = (case.program, &case.answer.known);
    let mut rows = Vec::new();
    if !program.asks_for_outcome() && findings.certain.is_none() {
        return Vec::new();
    }
    if !findings.contested.is_empty() {
        let what = "permanently true in some fair runs, not in others";
        rows.push(Row::new("contested", view::facts(shown(program, &findings.contested), what)));
    }
    if !findings.chosen.is_empty() {
        let names: Vec<&str> = program.choices.iter().map(|&choice| program.relation(choice).name.as_str()).collect();
        let race = (!names.is_empty()).then(|| format!("a race, as `choice {}` allows", names.join(", ")));
        let causes: Vec<String> =
            program.compares_inputs().then(|| "the inputs".to_string()).into_iter().chain(race).collect();
        let what = format!("decided by {}", causes.join(" or by "));
        rows.push(Row::new("chosen", view::facts(shown(program, &findings.chosen), &what)));
    }
    if !findings.undecided.is_empty() {
        rows.push(Row::new("undecided", view::facts(shown(program, &findings.undecided), "perhaps contested")));
    }
    if let Some(certain) = &findings.certain {
        let what = match program.faults.crashes {
            0 => "permanently true in every fair run",
            _ => "permanently true in every fair run in which its node does not crash",
        };
        rows.push(Row::new("certain", view::facts(shown(program, certain), what)));
    } else if case.answer.verdict == Verdict::Confluent && case.instances.is_none() && case.valuations.is_none() {
        rows.push(Row::new("certain", "not computed: the outcome is too large for the limits"));
    }
    if findings.models_found > 1 {
        let least = if findings.models_complete { "" } else { "at least " };
        let meaning = "an ultimate model is the set of output facts that become permanently true in a run";
        let crashed = if program.faults.crashes > 0 { ", except those of crashed nodes" } else { "" };
        rows.push(Row::new("models", format!("{least}{} ultimate models ({meaning}{crashed})", findings.models_found)));
    }
    rows
}

/// Returns all known outcomes.
fn models<'a>(case: &Case<'_>) -> Option<Part<'a>> {
    let findings = &case.answer.known;
    if findings.models.len() < 2 {
        return None;
    }
    let models = shown_models(case.program, &findings.models);
    let known = models.len();
    let mut items: Vec<Text> = models.into_iter().take(MAX_MODELS).map(Text::facts).collect();
    if known > MAX_MODELS {
        items.push(format!("and {} more", known - MAX_MODELS).into());
    }
    Some(Part::new("ultimate models", vec![Block::List(items)]).heading("Ultimate models").shown(Shown::Verbose))
}

fn basis(case: &Case<'_>) -> String {
    let answered_for_all = case.valuations.filter(|_| case.answer.known.cut.is_none());
    let is_reachable =
        |goal| matches!(goal, Goal::Property(at) if case.program.properties[at].kind == PropertyKind::Reachable);
    match case.answer.basis {
        Basis::Theorem(theorem) => view::theorem(&theorem),
        basis if case.answer.verdict == Verdict::Holds && case.answer.goals.iter().all(is_reachable) => {
            let each = if case.answer.examples.is_empty() { " in each case" } else { "" };
            format!("{basis}: a replayed run proves each property{each}")
        }
        Basis::Explored if case.instances.is_some() && case.instance.is_none() => {
            "explored: every order of messages, for every instance within the bounds".to_string()
        }
        Basis::Explored if answered_for_all.is_some_and(|searched| searched.answered.is_some()) => {
            "explored: every order of messages, for these values".to_string()
        }
        Basis::Explored if answered_for_all.is_some() => {
            "explored: every order of messages, for every case of the unknown inputs".to_string()
        }
        Basis::Explored => "explored: every order of messages, for this network and these facts only".to_string(),
        Basis::Runs if case.answer.witness.is_some() => {
            "runs: the search is not complete, but these runs prove the verdict (`explore` finds all contested facts)"
                .to_string()
        }
        Basis::Runs => "runs: the search is not complete, but a replayed run proves the verdict".to_string(),
        basis @ Basis::Bound(_) => basis.to_string(),
    }
}

/// Returns the explanations that `--why` requests. Violations come first, like in the rest of the answer.
fn explanations<'a>(case: &Case<'a>) -> Vec<Part<'a>> {
    let mut violations = 0;
    let violating = case.answer.property_runs().len();
    let mut part = |explained: &Explained<'a>| {
        let fact = &explained.fact;
        let (run, heading) = match explained.run {
            ExplainedRun::Holds => (violating, format!("Why {fact} becomes permanently true in run 1")),
            ExplainedRun::Lacks => (violating + 1, format!("Why {fact} does not become permanently true in run 2")),
            _ => {
                violations += 1;
                let heading = match explained.why.holds() {
                    true if fact.ends_with(')') => format!("Why {fact} is true"),
                    true => format!("Why `{fact}` is violated"),
                    false => format!("Why `{fact}` has no fact"),
                };
                (violations - 1, heading)
            }
        };
        let reasons = of_run(
            case.program,
            case.sources,
            &explained.records,
            Picture { run, steps: explained.steps },
            &explained.why,
        );
        Part::new("why", vec![Block::Tree(reasons)]).heading(heading)
    };
    let explained = case.explained.unwrap_or_default().iter();
    let (outcomes, violated): (Vec<_>, Vec<_>) = explained.partition(|one| one.run != ExplainedRun::Violation);
    violated.into_iter().chain(outcomes).map(&mut part).collect()
}

/// Returns the commands that replay the runs, and what to try next.
fn next<'a>(case: &Case<'_>) -> Part<'a> {
    let (program, answer) = (case.program, case.answer);
    let violating: Vec<String> = answer.property_runs().iter().map(|found| found.schedule.show(program)).collect();
    let pair = answer.witness.iter().flat_map(|witness| witness.schedules.each_ref().map(|run| run.show(program)));
    let schedules: Vec<String> = if violating.is_empty() { pair.collect() } else { violating };
    let commands = if schedules.is_empty() {
        Vec::new()
    } else {
        let finder = format!("{}{}", case.command, view::fault_options(program));
        view::replays(case.shell_words, Some(&finder), &schedules)
    };
    view::next(commands, &next_steps(case))
}

fn next_steps(case: &Case<'_>) -> Vec<String> {
    let (program, answer) = (case.program, case.answer);
    let mut steps = Vec::from_iter(view::wrong_lemma(case));
    match answer.verdict {
        Verdict::Diffluent if has_faults(case) => {
            steps.push("`--why` explains how the fault changes the outcome".to_string());
        }
        Verdict::Diffluent => {
            if gap::POINTS.refusal(program).is_some() {
                steps.extend(case.explained.is_none().then(|| "`--why` explains the difference".to_string()));
            } else if case.points.is_none() {
                steps.push("`--points` finds the rules where message order matters".to_string());
            }
            if gap::COORDINATE.refusal(program).is_none() {
                steps.push("`watershed coordinate` looks for a fix".to_string());
            }
        }
        Verdict::Violated if case.explained.is_none() => {
            if let Some(found) = answer.violations.first() {
                let what = match found.violation.facts.first() {
                    Some(_) if found.violation.difference.is_some() => "the replicas differ".to_string(),
                    Some(fact) => format!("{fact} is true"),
                    None => format!("`{}` has no fact", program.relation(found.property.relation).name),
                };
                steps.push(format!("`--why` explains why {what}"));
            }
            if answer.violations.iter().any(|found| matches!(found.property.promise, Some(Promise::Key(_)))) {
                steps.push(
                    "if two messages in one step break the key, declare `serial`, or write a rule for both together"
                        .to_string(),
                );
            }
        }
        // With faults, `prove` covers only `never`.
        Verdict::Confluent
            if answer.scope == Scope::ThisInstance
                && case.valuations.is_none()
                && !program.faults.allow_any()
                && program.environment.words.is_empty()
                && program.first_compound().is_none() =>
        {
            steps.push("`watershed prove` looks for a proof for every network and every input".to_string());
        }
        _ => {}
    }
    if case.needs_timely {
        steps.push(
            "a timer overtakes a message forever: if timeouts are eventually long enough, declare `timely;`"
                .to_string(),
        );
    }
    let expects_restarts = !program.durable.is_empty() || program.environment.restarted.is_some();
    if expects_restarts && program.faults.restarts == 0 && matches!(answer.verdict, Verdict::Holds | Verdict::Confluent)
    {
        steps.push("no node restarts in these runs: `--restarts 1 --omissions 1` tests recovery".to_string());
    }
    if let Some(unseen) = case.vacuity.map(|found| found.unseen as u64).filter(|&unseen| unseen > 0) {
        steps.push(format!("`--verbose` lists {} that may never apply", counted(unseen, "rule")));
    }
    let has_open = answer.goals.iter().any(|goal| answer.goal_status(goal) == GoalStatus::Open);
    let is_refuted = matches!(answer.verdict, Verdict::Violated | Verdict::Diffluent);
    if is_refuted && case.command == "check" && has_open && answer.known.bound().is_none() {
        steps.push("`--all` goes on with the open questions".to_string());
    }
    steps
}
