//! The points of order of an answer: which messages race there, or what it means that no race was found.

use crate::check::Case;
use crate::check::points::{Message, Point, Points, Race, RaceSite};
use crate::view::{MAX_SCHEDULE, replays};
use analysis::{Sign, persistence};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, Rule, RuleKind};
use report::document::{Block, Part};
use report::words::{listed, shown};
use std::collections::BTreeSet;
use verify::knowledge::StopReason;
use verify::{Basis, Scope, Verdict};

/// The maximum number of facts in a sentence.
const MAX_FACTS: usize = 8;

/// Returns the points of order, ranked, with the commands that replay the runs of each race.
pub fn part<'a>(case: &Case<'a>, points: &Points) -> Part<'a> {
    let mut blocks = Vec::new();
    for (point, finding) in points.list.iter().zip(findings(case, points)) {
        blocks.push(Block::Findings(case.sources, vec![finding]));
        if let Some(race) = &point.race {
            blocks.extend(replay(case, race));
        }
    }
    if case.answer.verdict == Verdict::Violated {
        blocks.push(Block::Text("Race detection applies to contested facts, not to invariant violations.".into()));
    }
    blocks.extend(unexplained(case, points).map(|finding| Block::Findings(case.sources, vec![finding])));
    let heading = match (points.races().count(), points.list.len()) {
        (_, 0) => "Points of order: none".to_string(),
        (0, all) => format!("Points of order: {all}, none with a race"),
        (races, all) => format!("Points of order: {all}, {races} with a race"),
    };
    if blocks.is_empty() {
        blocks.push(Block::Text("No rule depends on the order of messages.".into()));
    }
    Part::new("points of order", blocks).heading(heading)
}

/// Returns the commands that replay the two runs of a race, if they are not the runs of the answer.
fn replay<'a>(case: &Case<'_>, race: &Race) -> Option<Block<'a>> {
    if case.answer.witness.as_ref().is_some_and(|witness| witness.schedules == race.witness.schedules) {
        return None;
    }
    let schedules = race.witness.schedules.each_ref().map(|schedule| schedule.show(case.program));
    if schedules.iter().any(|schedule| schedule.len() > MAX_SCHEDULE) {
        return Some(Block::Text("The two schedules are too long to print here; use `--format json`.".into()));
    }
    let commands = replays(case.shell_words, None, &schedules).into_iter();
    Some(Block::Commands(commands.map(|(label, command)| (format!("{label} of this race"), command)).collect()))
}

/// Returns a diagnostic for each point, in the order of the points.
pub fn findings(case: &Case<'_>, points: &Points) -> Vec<Diagnostic> {
    points.list.iter().map(|point| of_point(case, points, point)).collect()
}

/// Returns a diagnostic for the contested facts that no race explains.
pub fn unexplained(case: &Case<'_>, points: &Points) -> Option<Diagnostic> {
    if points.unexplained.is_empty() {
        return None;
    }
    let facts = listed(&shown(case.program, &points.unexplained), MAX_FACTS);
    let message = format!("no point of order was found to explain why these are contested: {facts}");
    let relation = case.program.relation(points.unexplained[0].fact.relation);
    let finding = Diagnostic::at(codes::UNEXPLAINED, relation.span, message, "in some fair runs and not in others");
    let persisted = persistence::persisted(case.program);
    let is_fleeting = |rule: &&Rule| {
        let relation = rule.head.relation;
        let named = points.unexplained.iter().any(|fact| fact.fact.relation == relation);
        rule.kind == RuleKind::Async && !persisted[relation.0 as usize] && named
    };
    let finding = match case.program.rules.iter().find(is_fleeting) {
        Some(rule) => {
            finding.with(rule.head.span, "no rule keeps this message: it is true only in steps in which it arrives")
        }
        None => finding,
    };
    Some(finding.help("`--why` explains the contested fact in both runs"))
}

fn of_point(case: &Case<'_>, points: &Points, point: &Point) -> Diagnostic {
    let (first, others) = point.place.spans().split_first().expect("a place has a literal");
    let finding = match &point.race {
        Some(race) => {
            Diagnostic::at(codes::RACE, *first, races(case.program, race), label(case.program, &point.place, race))
        }
        None => Diagnostic::at(codes::NO_RACE_FOUND, *first, point.place.message(), open(case, points)),
    };
    let finding = others.iter().fold(finding, |finding, &span| finding.with(span, ""));
    match &point.race {
        Some(race) => finding.help(outcome(case.program, race)),
        None => finding,
    }
}

/// Returns which messages race, as a sentence without a full stop.
pub fn races(program: &Program, race: &Race) -> String {
    let node = program.show_node(race.node);
    let moved = messages(program, &race.moved);
    if race.against.is_empty() {
        return format!("at {node}, {moved} races with the steps of {node} itself");
    }
    format!("at {node}, {moved} races with {}", messages(program, &race.against))
}

/// Returns messages with their senders.
fn messages(program: &Program, messages: &BTreeSet<Message>) -> String {
    let show = |(message, from): &Message| {
        format!("{} from {}", program.show_fact(message.node, &message.fact), program.show_node(*from))
    };
    listed(&messages.iter().map(show).collect::<Vec<_>>(), MAX_FACTS)
}

/// Returns what the rule reads in each run.
fn label(program: &Program, place: &RaceSite, race: &Race) -> String {
    let step = |run: usize| {
        let record = &race.witness.runs[run].records[race.steps[run]];
        format!("at {} in run {}", program.show_node(record.node), ["A", "B"][run])
    };
    let (fires, other) = (race.fires, 1 - race.fires);
    match place {
        RaceSite::Literal(point) if program.maintains_table(point.rule) => {
            format!("updated differently {} and {}", step(0), step(1))
        }
        RaceSite::Literal(point) if point.sign == Sign::Negated => {
            format!("this `notin` is true {}, false {}", step(fires), step(other))
        }
        RaceSite::Literal(point) if point.sign == Sign::Exact => {
            format!("read {}; {} the value differs", step(fires), step(other))
        }
        RaceSite::Literal(_) => format!("aggregates different facts {} and {}", step(fires), step(other)),
        RaceSite::Meeting(_) => format!("they meet {}, and never in run {}", step(fires), ["A", "B"][other]),
    }
}

/// Returns the effect of a race on the outcome.
pub fn outcome(program: &Program, race: &Race) -> String {
    let fact = &race.witness.fact;
    let fact = program.show_fact(fact.node, &fact.fact);
    format!("{fact} becomes permanently true in run A, but not in run B")
}

/// Returns what it means that no race was found.
pub fn open(case: &Case<'_>, points: &Points) -> String {
    let answer = case.answer;
    let cut = match answer.known.cut {
        Some(StopReason::Bound(bound)) => format!(", and not every delivery order was explored (bound:{bound})"),
        _ => String::new(),
    };
    match (answer.verdict, answer.basis) {
        (Verdict::Confluent, basis @ Basis::Theorem(_)) if answer.scope == Scope::AllInstances => {
            format!("no divergence, in this instance or any other: {basis}")
        }
        (Verdict::Holds, _) => "the program does not ask whether its outcome depends on timing".to_string(),
        (Verdict::Confluent, _) if answer.scope == Scope::Bounded => {
            "no divergence: each small instance that was tried was explored to the end".to_string()
        }
        (Verdict::Confluent, _) if case.valuations.is_some() => {
            "no divergence: this instance was searched exhaustively, for all values of the unknowns".to_string()
        }
        (Verdict::Confluent, _) => "no divergence found: this instance was searched exhaustively".to_string(),
        (Verdict::Inconclusive, basis) => format!("no divergence found up to {basis}"),
        (Verdict::Diffluent | Verdict::Violated, _)
            if points.unexplained.is_empty() && answer.known.contested.is_empty() =>
        {
            format!("no divergence found{cut}")
        }
        (Verdict::Diffluent | Verdict::Violated, _) => {
            format!("no race found here in {} runs and variations of them{cut}", points.runs)
        }
    }
}
