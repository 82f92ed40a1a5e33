//! The answer of `check` and `explore` as a document.

pub mod race;
mod size;
pub(crate) mod vacuous;
mod valuations;

use crate::check::{Case, sizes};
use crate::json::Statistics;
use crate::view;
use crate::view::{advice, classification, runs, scope};
use dedalus::program::{Program, Promise, Property, PropertyKind, unsupported};
use prover::Assumption;
use report::document::{Block, Document, Headline, Part, Row, Shown, Text};
use report::style::Tone;
use report::words::{conjoined, counted, listed, shown, shown_models};
use verify::answer::ReplayedViolation;
use verify::knowledge::Reason;
use verify::restriction::Restriction;
use verify::{Basis, Goal, GoalStatus, Scope, Verdict};

/// The maximum number of facts in a sentence.
const MAX_FACTS: usize = 12;
/// The maximum number of outcomes that a page lists.
const MAX_MODELS: usize = 60;

/// Returns the first line of the answer.
pub fn headline(case: &Case<'_>) -> Headline {
    const SAME: &str = "all fair runs have the same outcome";
    let answer = case.answer;
    let (tone, mut meaning) = match answer.verdict {
        Verdict::Confluent => {
            let meaning = match answer.scope {
                Scope::AllInstances => {
                    format!("{}, {SAME}", scope::all_instances(case.program, &answer.restrictions))
                }
                _ => format!("{}{SAME}", valuations::scope(case.valuations)),
            };
            // A race may decide the `choice` relations, so there can be several outcomes, if only
            // at a smaller size.
            let may_differ = !answer.known.chosen.is_empty() || case.sizes.is_some();
            let choices = case.program.choices.iter();
            let names: Vec<String> = choices
                .map(|&relation| format!("`{}`", case.program.relation(relation).name))
                .collect();
            let besides = if may_differ && !names.is_empty() {
                format!("apart from the choice of {}, ", listed(&names, MAX_FACTS))
            } else {
                String::new()
            };
            let inputs = if case.program.compares_inputs() { "for the same inputs, " } else { "" };
            (Tone::Good, format!("{inputs}{besides}{meaning}{}", on_this_instance(case)))
        }
        Verdict::Holds => (Tone::Good, holding_properties(case)),
        Verdict::Diffluent if has_faults(case) => {
            (Tone::Bad, "the outcome depends on faults and message timing".to_string())
        }
        Verdict::Diffluent => {
            (Tone::Bad, "the outcome depends on when messages arrive".to_string())
        }
        Verdict::Violated => {
            let inputs = if case.valuations.is_some() { "for some inputs, " } else { "" };
            (Tone::Bad, format!("{inputs}{}", violated_properties(case)))
        }
        Verdict::Inconclusive => {
            let meaning = match answer.basis {
                Basis::Bound(bound) => advice::no_answer(
                    bound,
                    &advice::meaning_of(case.program, bound, &answer.known.statistics),
                ),
                _ => "a limit was reached".to_string(),
            };
            (Tone::Open, meaning)
        }
    };
    if let Some(sizes) = case.sizes
        && !case.is_verified()
    {
        meaning = sizes.qualify(&meaning);
    }
    Headline::new(answer.verdict.name(), tone, meaning)
}

/// Returns a clause that names the properties that hold. The implicit keys of tables would only
/// distract from the others.
fn holding_properties(case: &Case<'_>) -> String {
    let mut all = with_status(case, |status| matches!(status, GoalStatus::Holds(_)));
    if !all.iter().all(|one| case.program.is_implicit_key(one)) {
        all.retain(|one| !case.program.is_implicit_key(one));
    }
    let (_, names) = properties(case.program, &all);
    let scope = valuations::scope(case.valuations);
    format!("{scope}verified {names}{}", on_this_instance(case))
}

/// Returns the end of a verdict about a single instance, such as
/// ` on this instance (3 nodes, at most 1 restart)`. It is empty if the verdict has a wider scope.
fn on_this_instance(case: &Case<'_>) -> String {
    if let Some(sizes) = case.sizes {
        return for_all_sizes(case, sizes);
    }
    if case.answer.scope != Scope::ThisInstance {
        return String::new();
    }
    let limits = &case.program.faults;
    let faults = if limits.allow_any() {
        format!(", at most {}", view::fault_limits(limits))
    } else {
        ", no faults".to_string()
    };
    let names =
        Vec::from_iter(limits.nodes.iter().flatten().map(|&node| case.program.show_node(node)));
    let faulty = if names.is_empty() || !limits.allow_any() {
        String::new()
    } else {
        format!("; faulty: {}", names.join(", "))
    };
    let mut parts = vec![counted(case.program.nodes.len() as u64, "node")];
    parts.extend(scope::highlights(case.program, &case.answer.restrictions));
    format!(" on this instance ({}{faults}{faulty})", parts.join(", "))
}

/// Returns the end of a verdict about a range, such as ` for n=2..5 (no faults)`. It names no
/// nodes, since they vary with the size.
fn for_all_sizes(case: &Case<'_>, sizes: &sizes::Sizes) -> String {
    let faults = &case.program.faults;
    let mut parts = scope::highlights_of_range(case.program, &case.answer.restrictions);
    if faults.allow_any() {
        let faulty = if faults.nodes.is_some() { ", only at the nodes of `--faulty`" } else { "" };
        parts.push(format!("at most {}{faulty}", view::fault_limits(faults)));
    } else {
        parts.push("no faults".to_string());
    }
    format!(" for {} ({})", sizes::describe(sizes.ranges()), parts.join(", "))
}

/// Returns a clause that says what can go wrong, or that lists the violated properties if there are
/// several.
pub fn violated_properties(case: &Case<'_>) -> String {
    let program = case.program;
    let violated = with_status(case, |status| status == GoalStatus::Fails);
    let [property] = violated[..] else {
        let (noun, names) = properties(program, &violated);
        return format!("the {noun} {names} do not hold");
    };
    if let Some(convergence) = program.convergence(property.relation) {
        return format!("the replicas can fail to converge on `{}`", convergence.relation);
    }
    let name = &program.relation(property.about()).name;
    let run = case.answer.violations.iter().find(|found| found.property == *property);
    let when = match run.map(|found| found.violation.records.len()) {
        None => String::new(),
        Some(0) => " in the initial state".to_string(),
        Some(steps) => format!(" in {}", counted(steps as u64, "step")),
    };
    match (property.promise, property.kind) {
        (Some(Promise::Key(_)), _) => format!("`{name}` can get two rows with the same key{when}"),
        (Some(Promise::Seal(_)), _) => format!("`{name}` can get a new fact after it is sealed"),
        (Some(Promise::Lemma), _) => format!("{name} is false"),
        (None, PropertyKind::Never) => format!("`{name}` is reachable{when}"),
        (None, PropertyKind::Reachable) => format!("`{name}` is unreachable"),
        (None, PropertyKind::Finally) => {
            format!("there is a fair run in which `{name}` never becomes permanently true")
        }
        (None, PropertyKind::FinallyNever) => {
            format!("there is a fair run in which `{name}` never becomes permanently false")
        }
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
    schedules
        .flat_map(|schedule| schedule.stem.iter().chain(&schedule.cycle))
        .any(|step| !step.faults.is_empty())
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
    let names: Vec<String> =
        properties.iter().map(|one| format!("`{}`", program.show_property(one))).collect();
    (noun.to_string(), conjoined(&names, MAX_FACTS))
}

/// Returns the answer.
pub fn document<'a>(case: &Case<'a>, statistics: &Statistics) -> Document<'a> {
    let search = &case.answer.known.statistics;
    let mut parts = traces(case);
    parts.push(view::rows("answer", rows(case)));
    let class = is_about_outcome(case).then(|| classification::row(case.sources, case.analysis));
    let shown = if case.command == "explore" { Shown::Always } else { Shown::Verbose };
    parts.push(
        view::rows("answer", background(case).into_iter().chain(class).collect()).shown(shown),
    );
    parts.extend(size::part(case));
    parts.extend(models(case).map(|part| part.shown(shown)));
    let is_about_outcome = is_about_outcome(case);
    if is_about_outcome {
        parts.extend(classification::details(
            case.program,
            case.sources,
            case.analysis,
            Shown::Verbose,
        ));
    }
    parts.extend(vacuous::counts(case));

    let rows = view::search(statistics, search).into_iter().chain(size::obstacles(case)).collect();
    parts.push(view::rows("search", rows).shown(Shown::Verbose));
    parts.extend(view::jobs(case.program, &case.answer.jobs));
    let points = case
        .analysis
        .points_of_order
        .iter()
        .filter(|_| is_about_outcome)
        .map(|point| point.span)
        .collect();
    parts.push(
        Part::new("program", vec![Block::Program(case.sources, points)]).shown(Shown::OnPage),
    );
    parts.push(next(case));
    Document {
        headline: headline(case),
        summary: summary(case),
        parts,
        statistics: view::statistics(statistics, Some(search)),
    }
}

/// Returns whether the verdict is about the outcome. Classes and points of order say nothing about
/// properties.
fn is_about_outcome(case: &Case<'_>) -> bool {
    case.answer.goal_status(Goal::Outcome) != GoalStatus::NotAsked
        && case.answer.verdict != Verdict::Violated
}

/// Returns the sentences below the headline: what happens, and where.
fn summary(case: &Case<'_>) -> Vec<Text> {
    let mut sentences = vacuous::all_unreached(case);
    if let Some(sizes) = case.sizes
        && case.is_verified()
    {
        sentences.push(
            format!("The details are for the largest size, {}.", sizes::describe(&sizes.current()))
                .into(),
        );
    }
    sentences.extend(refutation_or_limit(case));
    if case
        .answer
        .violations
        .iter()
        .flat_map(|found| &found.schedule.cycle)
        .any(|step| !step.waiting_loops.is_empty())
    {
        sentences.push(
            "The system can stay busy forever, so `timely` does not hold its timers back.".into(),
        );
    }
    sentences.extend(vacuous::limit_of_violation(case));
    sentences
}

/// Returns the sentences about the runs that refute a goal, or about the limit that was reached.
fn refutation_or_limit(case: &Case<'_>) -> Vec<Text> {
    let (program, answer) = (case.program, case.answer);
    if !answer.violations.is_empty() {
        return Vec::new();
    }
    if answer.witness.is_some() {
        let mut sentences = Vec::new();
        if let Some(race) = case.race {
            let rule =
                Text::from("The order matters at ").and(Text::place(case.sources, race.span));
            sentences.push(rule.and(format!(": {}.", race::describe(program, race))));
        }
        // The runs fill a screen, and the answers to these questions follow them.
        let stated = |is_wanted| {
            Vec::from_iter(
                with_status(case, is_wanted)
                    .into_iter()
                    .filter(|one| !program.is_implicit_key(one)),
            )
        };
        let kept = stated(|status| matches!(status, GoalStatus::Holds(_)));
        if !kept.is_empty() {
            let verb = if kept.len() == 1 { "holds" } else { "hold" };
            let (noun, names) = properties(program, &kept);
            sentences.push(format!("The {noun} {names} {verb}.").into());
        }
        let open = stated(|status| status == GoalStatus::Open);
        if !open.is_empty() {
            let (noun, names) = properties(program, &open);
            let why = answer
                .known
                .bound()
                .map(|bound| format!(", because {}", advice::meaning(bound)))
                .unwrap_or_default();
            sentences.push(format!("There is no answer for the {noun} {names}{why}.").into());
        }
        return sentences;
    }
    let found = &answer.known.statistics;
    if found.frontier == 0 || !matches!(answer.basis, Basis::Bound(_)) {
        return Vec::new();
    }
    let are = if found.frontier == 1 { "is" } else { "are" };
    let asks = answer.goal_status(Goal::Outcome) == GoalStatus::Open;
    let open =
        if asks { "so confluence is undecided" } else { "so a counterexample may still exist" };
    vec![
        format!(
            "{} of the {} states {are} not explored yet, {open}.",
            found.frontier, found.states
        )
        .into(),
    ]
}

/// Returns the traces. If a property is violated, the runs with different outcomes are details.
fn traces<'a>(case: &Case<'a>) -> Vec<Part<'a>> {
    let mut parts: Vec<Part<'a>> = runs::of_case(case).into_iter().map(runs::part).collect();
    if let ([_, .., last], Some(_)) = (&mut parts[..], &case.answer.witness) {
        last.shown = Shown::Verbose;
    }
    parts
}

/// Returns what is known about the outcomes, and on what the answer rests.
pub fn rows(case: &Case<'_>) -> Vec<Row> {
    let mut rows = questions(case);
    rows.extend(outcome(case));

    rows.extend(view::network(case.program));
    rows.extend(view::environment(case.program));
    if let Some(searched) = case.valuations {
        rows.extend(valuations::rows(searched, case.command == "explore"));
    }
    rows.push(Row::new("basis", basis(case)));
    if case.answer.scope == Scope::AllInstances {
        rows.push(Row::new("inputs", classification::inputs(case.program)));
    }

    let restrictions =
        case.answer.restrictions.iter().filter(|restriction| !has_own_row(restriction));
    rows.extend(scope::rows(case.program, case.sources, restrictions));
    rows.extend(scope::audit_row(&scope::unexamined(case.sources, &case.answer.known.unexamined)));

    rows
}

/// Whether the rows about the environment show a restriction, whatever the verdict is.
fn has_own_row(restriction: &Restriction) -> bool {
    use Restriction::{Assumed, Drift, Timely};
    matches!(
        restriction,
        Assumed(Assumption::Serial(..) | Assumption::Fifo | Assumption::InputLimit(_))
            | Drift(_)
            | Timely
    )
}

/// Returns a row for each question. If confluence is the only one, the verdict says it all.
fn questions(case: &Case<'_>) -> Vec<Row> {
    let (program, answer) = (case.program, case.answer);
    let state = |goal, holds: &str, fails: &str| match answer.goal_status(goal) {
        GoalStatus::NotAsked => "not checked, because `--property` does not select it".to_string(),
        GoalStatus::Open => "open".to_string(),
        GoalStatus::Holds(Reason::Explored) => holds.to_string(),
        GoalStatus::Holds(Reason::Theorem(theorem @ prover::THEOREM)) => {
            format!("{holds} ({})", theorem.basis())
        }
        GoalStatus::Holds(Reason::Theorem(theorem)) => {
            format!("{holds} for any number of nodes and any input ({})", theorem.basis())
        }
        GoalStatus::Fails => fails.to_string(),
        GoalStatus::FailsFor(other) => format!("{fails} for `{other}`"),
    };
    let row = |(index, property)| {
        view::property(program, property, &state(Goal::Property(index), "holds", "violated"))
    };
    let mut rows: Vec<Row> = program.properties.iter().enumerate().map(row).collect();
    let hints = program.premises.hints.iter().map(|(_, span)| Text::place(case.sources, *span));
    rows.extend(
        hints.map(|place| {
            Row::new("lemma", place.and(": not checked, because only `prove` reads it"))
        }),
    );
    if program.asks_for_outcome() && !program.properties.is_empty() {
        rows.push(Row::new("outcome", state(Goal::Outcome, "confluent", "diffluent")));
    }
    rows
}

/// Returns the rows about the facts on which runs differ.
pub fn outcome(case: &Case<'_>) -> Vec<Row> {
    let (program, findings) = (case.program, &case.answer.known);
    let mut rows = Vec::new();
    if !program.asks_for_outcome() && findings.certain.is_none() {
        return Vec::new();
    }
    if !findings.contested.is_empty() {
        rows.push(Row::new("contested", Text::facts(shown(program, &findings.contested))));
    }
    if !findings.chosen.is_empty() {
        let names: Vec<&str> =
            program.choices.iter().map(|&choice| program.relation(choice).name.as_str()).collect();
        let race =
            (!names.is_empty()).then(|| format!("a race, as `choice {}` allows", names.join(", ")));
        let causes: Vec<String> = program
            .compares_inputs()
            .then(|| "the inputs".to_string())
            .into_iter()
            .chain(race)
            .collect();
        let what = format!("decided by {}", causes.join(" or by "));
        rows.push(Row::new("chosen", view::facts(shown(program, &findings.chosen), &what)));
    }
    if !findings.undecided.is_empty() {
        rows.push(Row::new(
            "undecided",
            view::facts(shown(program, &findings.undecided), "perhaps contested"),
        ));
    }
    rows
}

/// Returns the rows about the outcome that only `explore` and `--verbose` show.
pub fn background(case: &Case<'_>) -> Vec<Row> {
    let (program, findings) = (case.program, &case.answer.known);
    let mut rows = Vec::new();
    if let Some(certain) = &findings.certain {
        let what = match program.faults.crashes {
            0 => "permanently true in every fair run",
            _ => "permanently true in every fair run in which its node does not crash",
        };
        rows.push(Row::new("certain", view::facts(shown(program, certain), what)));
    } else if case.answer.verdict == Verdict::Confluent
        && case.instances.is_none()
        && case.valuations.is_none()
    {
        rows.push(Row::new("certain", "not computed: the outcome is too large for the limits"));
    }
    if findings.models_found > 1 {
        let least = if findings.models_complete { "" } else { "at least " };
        let meaning =
            "an ultimate model is the set of output facts that become permanently true in a run";
        let crashed =
            if program.faults.crashes > 0 { ", except those of crashed nodes" } else { "" };
        rows.push(Row::new(
            "models",
            format!("{least}{} ultimate models ({meaning}{crashed})", findings.models_found),
        ));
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
    Some(Part::new("ultimate models", vec![Block::List(items)]).heading("Ultimate models"))
}

fn basis(case: &Case<'_>) -> String {
    let answered_for_all = case.valuations.filter(|_| case.answer.known.cut.is_none());
    let is_reachable = |goal| matches!(goal, Goal::Property(at) if case.program.properties[at].kind == PropertyKind::Reachable);
    match case.answer.basis {
        Basis::Theorem(theorem) => view::theorem(&theorem),
        basis if case.answer.verdict == Verdict::Holds && case.answer.goals.iter().all(is_reachable) => {
            let each = if case.answer.examples.is_empty() { " in each case" } else { "" };
            format!("{basis}: a replayed run proves each property{each}")
        }
        Basis::Explored if answered_for_all.is_some_and(|searched| searched.answered.is_some()) => {
            "explored: exhaustive search, for these values".to_string()
        }
        Basis::Explored if answered_for_all.is_some() => {
            "explored: exhaustive search, for every case of the unknown inputs".to_string()
        }
        Basis::Explored => "explored: exhaustive search, for this network and these inputs only".to_string(),
        Basis::Runs if case.answer.witness.is_some() => {
            "runs: the search stopped early, but these runs prove the verdict (`explore` finds all contested facts)"
                .to_string()
        }
        Basis::Runs => "runs: the search stopped early, but a replayed run proves the verdict".to_string(),
        basis @ Basis::Bound(_) => basis.to_string(),
    }
}

/// Returns the commands that replay the runs, and what to try next.
fn next<'a>(case: &Case<'_>) -> Part<'a> {
    let (program, answer) = (case.program, case.answer);
    let violating: Vec<String> =
        answer.property_runs().iter().map(|found| found.schedule.show(program)).collect();
    let pair = answer
        .witness
        .iter()
        .flat_map(|witness| witness.schedules.each_ref().map(|run| run.show(program)));
    let schedules: Vec<String> = if violating.is_empty() { pair.collect() } else { violating };
    let mut commands = if schedules.is_empty() {
        Vec::new()
    } else {
        let finder = format!("{}{}", case.command, view::fault_options(program));
        view::replays(case.shell_words, Some(&finder), &schedules)
    };
    for ((label, _), found) in commands.iter_mut().zip(answer.property_runs()) {
        if label.starts_with("Replay run") {
            *label = format!("Replay {}", program.show_property(&found.property));
        }
    }
    view::next(commands, &next_steps(case))
}

/// Returns whether a run violates a key, and has a step that receives several messages.
fn breaks_key_in_batch(found: &ReplayedViolation) -> bool {
    matches!(found.property.promise, Some(Promise::Key(_)))
        && found.schedule.steps().any(|step| step.deliver.len() > 1)
}

fn next_steps(case: &Case<'_>) -> Vec<String> {
    let (program, answer) = (case.program, case.answer);
    let mut steps = Vec::from_iter(view::wrong_lemma(case));
    if let Basis::Bound(bound) = answer.basis {
        if let Some(sizes) = case.sizes {
            let options: Vec<String> =
                sizes.current().iter().map(|value| format!("--const {value}")).collect();
            steps.push(format!("continue with this size alone: `{}`", options.join(" ")));
        }
        steps.extend(advice::advice(program, case.analysis, bound, answer));
    }
    match answer.verdict {
        Verdict::Diffluent
            if !has_faults(case) && unsupported::COORDINATE.refusal(program).is_none() =>
        {
            steps.push("`watershed coordinate` looks for a fix".to_string());
        }
        Verdict::Violated if answer.violations.iter().any(breaks_key_in_batch) => {
            steps.push(
                "if two messages in one step break the key, `serial;` makes nodes handle one at a time".to_string(),
            );
        }
        // With faults, `prove` covers only `never`.
        Verdict::Confluent
            if answer.scope == Scope::ThisInstance
                && case.valuations.is_none()
                && !program.faults.allow_any()
                && program.environment.words.is_empty()
                && program.first_compound().is_none() =>
        {
            steps.push(
                "`watershed prove` looks for a proof for any number of nodes and any input"
                    .to_string(),
            );
        }
        _ => {}
    }
    if case.needs_timely {
        steps.push(
            "a timer keeps overtaking a message here, so declare `timely;` if your timeouts are eventually long enough"
                .to_string(),
        );
    }
    let has_steps = answer.witness.is_some()
        || answer.violations.iter().any(|found| !found.violation.records.is_empty());
    if has_steps && !case.in_depth {
        steps.push(
            "`-v` shows every step, and `--why` any further reasons (explained steps have a *)"
                .to_string(),
        );
    }
    let declares_durable =
        program.durable.iter().any(|relation| !program.helpers.contains(relation));
    let expects_restarts = declares_durable || program.environment.restarted.is_some();
    if expects_restarts
        && program.faults.restarts == 0
        && matches!(answer.verdict, Verdict::Holds | Verdict::Confluent)
    {
        steps.push(
            "add `--restarts 1 --omissions 1` to test recovery, since no node restarted in this search".to_string(),
        );
    }
    if let Some(unseen) = case.vacuity.map(|found| found.unseen as u64).filter(|&unseen| unseen > 0)
    {
        steps.push(format!("`--verbose` lists {} that may never fire", counted(unseen, "rule")));
    }
    let has_open = answer.goals.iter().any(|goal| answer.goal_status(goal) == GoalStatus::Open);
    let is_refuted = matches!(answer.verdict, Verdict::Violated | Verdict::Diffluent);
    if is_refuted && case.command == "check" && has_open && answer.known.bound().is_none() {
        steps.push("`--all` checks the remaining questions".to_string());
    }
    steps
}
