//! The end of the answer of `check` and `explore`: replay commands, and what to try next.

use crate::check::{CheckCase, CheckCommand};
use crate::view::{self, advice};
use classifier::Class;
use dedalus::program::FaultKind;
use dedalus::program::{Fault, InitialFact, Program, Promise, When};
use itertools::Itertools;
use render::document::DocumentPart;
use render::next_step::NextStep;
use render::words::counted;
use verify::answer::ReplayedViolation;
use verify::{Basis, Goal, GoalStatus, Scope, Verdict};

/// Returns the last parts of the answer.
pub(super) fn parts<'a>(case: &CheckCase<'_>) -> [DocumentPart<'a>; 2] {
    let mut steps = view::coverage::next_steps(case.program, &case.answer.coverage);
    steps.extend(view::advice_on_false_lemma(case));
    steps.extend(advice_on_specification(case.program));
    steps.extend(advice_on_limit(case));
    steps.extend(advice_on_verdict(case).map(str::to_string));
    if case.needs_timely {
        let step = "a timer keeps overtaking a message here, so declare `timely;` if your \
            timeouts are eventually long enough";
        steps.push(step.to_string());
    }
    steps.extend(useful_options(case));
    steps.extend(view::advice_on_saving(case));
    [view::replays(replay_commands(case)), view::next(Vec::new(), &steps)]
}

/// Returns labeled commands that replay the runs about properties, or else those of a divergence.
fn replay_commands(case: &CheckCase<'_>) -> Vec<NextStep> {
    let CheckCase { program, answer, .. } = *case;
    let property_runs = answer.property_runs();
    let schedules: Vec<String> = if !property_runs.is_empty() {
        property_runs.iter().map(|run| run.schedule.show(program)).collect()
    } else if let Some(witness) = &answer.witness {
        witness.schedules.iter().map(|schedule| schedule.show(program)).collect()
    } else {
        return Vec::new();
    };

    let finder = [vec![case.command.name().to_string()], view::fault_arguments(program)].concat();
    let mut commands = view::replay_or_save_steps(finder, &case.changes(), &schedules);
    // The name of its property identifies a run better than "run A" does.
    for (NextStep { label, .. }, run) in commands.iter_mut().zip(property_runs) {
        if label.starts_with("Replay run") {
            *label = format!("Replay {}", program.show_property(&run.property));
        }
    }
    commands
}

fn advice_on_limit(case: &CheckCase<'_>) -> Vec<String> {
    let Basis::Bound(bound) = case.answer.basis else { return Vec::new() };
    let mut steps = Vec::new();
    if let Some(sizes) = case.sizes {
        let options = sizes.current().iter().map(|value| format!("--const {value}")).join(" ");
        steps.push(format!("continue with this size alone: `{options}`"));
    }
    steps.extend(advice::advice(case.program, case.analysis, bound, case.answer));
    steps
}

/// Returns whether runs differ on a message or a timer that the user has not asked about.
fn contests_event_by_default(case: &CheckCase<'_>) -> bool {
    let CheckCase { program, answer, .. } = *case;
    let mut contested = answer.known.contested.iter();
    !program.outputs_declared && contested.any(|located| program.is_event(located.fact.relation))
}

/// Says that a specification for Molly has not been checked.
fn advice_on_specification(program: &Program) -> Option<String> {
    let has_specification =
        ["pre", "post"].iter().all(|name| program.relation_named(name).is_some());
    if !has_specification || program.properties_declared {
        return None;
    }
    Some("this says nothing about `pre` and `post`, which `watershed faults` checks".to_string())
}

fn advice_on_verdict(case: &CheckCase<'_>) -> Option<&'static str> {
    let starts_with_broken_key = |run| breaks_key_initially(case.program, run);
    match case.answer.verdict {
        Verdict::Diffluent if contests_event_by_default(case) => Some(
            "without a declaration such as `output result;`, even messages count as \
             outcome, so name the relations that matter",
        ),
        Verdict::Diffluent if coordinate_may_help(case) => {
            Some("`watershed coordinate` looks for a fix")
        }
        Verdict::Violated if case.answer.violations.iter().any(breaks_key_in_batch) => Some(
            "if two messages in one step break the key, `serial;` makes nodes handle one at \
             a time",
        ),
        Verdict::Violated if case.answer.violations.iter().any(starts_with_broken_key) => Some(
            "all `@1` facts hold at once; to try several initial values, write one fact for each \
             row, with an unknown of its own such as `?v`",
        ),
        Verdict::Violated if is_unreachable_for_some_inputs(case) => Some(
            "`reachable` must hold for all values of the unknown inputs; if one is enough, select \
             it with `--valuation`",
        ),
        Verdict::Confluent if prove_may_help(case) => {
            Some("`watershed prove` looks for a proof for any number of nodes and any input")
        }
        _ => None,
    }
}

/// Returns whether `coordinate` has a remedy for this kind of divergence: it can make stratified
/// negation wait, order the messages of one sender, and keep state across a restart.
fn coordinate_may_help(case: &CheckCase<'_>) -> bool {
    let Some(witness) = &case.answer.witness else { return false };
    let mut faults = witness
        .schedules
        .iter()
        .flat_map(|run| run.steps())
        .flat_map(|step| &step.faults)
        .peekable();
    if faults.peek().is_some() {
        return faults.all(|fault| *fault == Fault::Restart);
    }
    let overtakes = witness
        .decision
        .is_some_and(|decision| decision.is_overtaking(case.program, &witness.runs));
    overtakes || case.analysis.classification.class != Class::Dedalus
}

/// Returns whether a run violates a key, and has a step that receives several messages.
fn breaks_key_in_batch(run: &ReplayedViolation) -> bool {
    matches!(run.property.promise, Some(Promise::Key(_)))
        && run.schedule.steps().any(|step| step.deliver.len() > 1)
}

/// Returns whether a run violates a key of which the initial facts already have two rows.
fn breaks_key_initially(program: &Program, run: &ReplayedViolation) -> bool {
    let Some(Promise::Key(relation)) = run.property.promise else { return false };
    program.keys.iter().filter(|key| key.relation == relation).any(|key| {
        // The `@1` facts of a table that nothing writes have become static.
        let is_initial_row = |given: &&InitialFact| {
            given.fact.relation == relation
                && (given.when == When::Step(1) || program.relation(relation).normalised)
        };
        let node_and_key = |given: &InitialFact| {
            (given.node, Vec::from_iter(key.columns.iter().map(|&at| given.fact.values[at])))
        };
        !program.facts.iter().filter(is_initial_row).map(node_and_key).all_unique()
    })
}

fn is_unreachable_for_some_inputs(case: &CheckCase<'_>) -> bool {
    let CheckCase { program, answer, .. } = *case;
    let is_unreachable =
        |goal: Goal| goal.is_reachability(program) && answer.goal_status(goal) == GoalStatus::Fails;
    case.valuations.is_some_and(|searched| !searched.cause.is_empty())
        && answer.goals.iter().any(is_unreachable)
}

/// Returns whether `prove` has a good chance of extending confluence to all instances. With faults,
/// for example, it cannot prove confluence.
fn prove_may_help(case: &CheckCase<'_>) -> bool {
    let program = case.program;
    let is_single_instance = case.answer.scope == Scope::ThisInstance && case.valuations.is_none();
    is_single_instance
        && !program.faults.allow_any()
        && program.environment.words.is_empty()
        && program.first_compound().is_none()
}

/// Suggests options with which the same command would show or check more.
fn useful_options(case: &CheckCase<'_>) -> Vec<String> {
    let CheckCase { program, answer, .. } = *case;
    let mut steps = Vec::new();
    if answer.verdict.is_positive() && program.connections().is_some() {
        let kinds = [FaultKind::Disconnect, FaultKind::Restart];
        let missing = kinds.into_iter().filter(|&kind| program.faults.max(kind) == 0);
        let options = Vec::from_iter(missing.map(|kind| format!("{} 1", kind.option())));
        if !options.is_empty() {
            steps.push(format!("add `{}` to test recovery", options.join(" ")));
        }
    } else if answer.verdict.is_positive()
        && expects_restarts(program)
        && program.faults.restarts == 0
    {
        let step = "add `--restarts 1 --omissions 1` to test recovery, since no node restarted in \
            this search";
        steps.push(step.to_string());
    }

    if let Some(vacuity) = case.vacuity
        && vacuity.undecided_rules > 0
    {
        let rules = counted(vacuity.undecided_rules as u64, "rule");
        steps.push(format!("`--verbose` lists {rules} that may never fire"));
    }

    let has_open_goal = answer.goals.iter().any(|goal| {
        answer.goal_status(goal) == GoalStatus::Open && !view::is_implicit_key(program, goal)
    });
    let is_refuted = matches!(answer.verdict, Verdict::Violated | Verdict::Diffluent);
    if is_refuted
        && case.command == CheckCommand::Check
        && has_open_goal
        && answer.known.bound().is_none()
    {
        steps.push("`--all` checks the remaining questions".to_string());
    }

    let has_condition = case.valuations.is_some_and(|searched| !searched.cause.is_empty());
    if has_condition && case.command == CheckCommand::Check {
        steps.push("other values may fail too, and `watershed explore` lists them".to_string());
    }
    steps
}

fn expects_restarts(program: &Program) -> bool {
    let declares_durable = program.durable.iter().any(|relation| !program.is_helper(*relation));
    declares_durable || program.environment.restarted.is_some()
}
