//! The points of order with the races that were found at them (`--points`).

use crate::answer::SpanObject;
use crate::answer::classification::{ChannelObject, channels};
use crate::check::Case;
use crate::check::points::{Message, Point, Points, Race, RaceSite};
use crate::check::view::points;
use crate::keywords::PointKind;
use analysis::{MeetingKind, Sign};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeSet;
use witness::file::WitnessObject;

/// The results of testing the points of order.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PointsObject {
    /// The points of order. Those with a race come first, and then those upstream of others.
    pub list: Vec<RankedPointObject>,
    /// The contested facts that no race explains.
    pub unexplained: Vec<String>,
    /// The number of runs that were compared.
    pub runs: usize,
}

/// A point of order with the result of testing it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RankedPointObject {
    /// `negated`, `aggregated` or `exact` for a literal, and `same-channel`, `scratches` or `growing` for facts that
    /// must hold together.
    pub kind: PointKind,
    /// Why the message order may matter here.
    pub message: String,
    /// The places of the literals.
    pub literals: Vec<SpanObject>,
    /// The async rules whose messages affect the literals, at most eight.
    pub channels: Vec<ChannelObject>,
    /// The race, if one was found.
    pub race: Option<RaceObject>,
    /// What it means that no race was found. `null` if there is a race.
    pub open: Option<String>,
}

/// Messages whose order determines the outcome.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RaceObject {
    /// The node at which the messages race.
    pub node: String,
    /// The messages that arrive earlier in one run than in the other.
    pub moved: Vec<MessageObject>,
    /// The messages that they race with. Empty if they race with the node's own step.
    pub against: Vec<MessageObject>,
    /// The schedule in which the rule applies: 0 or 1.
    pub fires: usize,
    /// For each schedule, the index of the step in which the literal is read or the facts would have to hold together.
    /// Steps are counted over the stem and then the loop.
    pub steps: Vec<usize>,
    /// The two runs, and the fact in which their outcomes differ.
    pub witness: WitnessObject,
}

/// A message with its sender.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct MessageObject {
    /// The fact, located at its addressee.
    pub message: String,
    /// The name of the sender.
    pub from: String,
}

impl PointsObject {
    /// Returns the object, or `None` without `--points`.
    pub fn new(case: &Case<'_>) -> Option<Self> {
        let points = case.points?;
        let list = points.list.iter().map(|point| ranked(case, points, point)).collect();
        Some(PointsObject { list, unexplained: super::shown(case.program, &points.unexplained), runs: points.runs })
    }
}

fn ranked(case: &Case<'_>, all: &Points, point: &Point) -> RankedPointObject {
    let (program, sources): (&Program, &SourceMap) = (case.program, case.sources);
    let (kind, from) = match &point.place {
        RaceSite::Literal(literal) if literal.sign == Sign::Negated => (PointKind::Negated, &literal.channels),
        RaceSite::Literal(literal) if literal.sign == Sign::Exact => (PointKind::Exact, &literal.channels),
        RaceSite::Literal(literal) => (PointKind::Aggregated, &literal.channels),
        RaceSite::Meeting(meeting) => match meeting.kind {
            MeetingKind::SameChannel => (PointKind::SameChannel, &meeting.channels),
            MeetingKind::Scratches => (PointKind::Scratches, &meeting.channels),
            MeetingKind::Growing => (PointKind::Growing, &meeting.channels),
        },
    };
    RankedPointObject {
        kind,
        message: point.place.message().to_string(),
        literals: point.place.spans().iter().map(|&span| SpanObject::new(sources, span)).collect(),
        channels: channels(program, sources, from),
        race: point.race.as_deref().map(|race| RaceObject::new(program, race)),
        open: point.race.is_none().then(|| points::open(case, all)),
    }
}

impl RaceObject {
    fn new(program: &Program, race: &Race) -> Self {
        let messages = |messages: &BTreeSet<Message>| {
            let object = |(message, from): &Message| MessageObject {
                message: program.show_fact(message.node, &message.fact),
                from: program.show_node(*from),
            };
            messages.iter().map(object).collect()
        };
        let [first, second] = &race.witness.runs;
        RaceObject {
            node: program.show_node(race.node),
            moved: messages(&race.moved),
            against: messages(&race.against),
            fires: race.fires,
            steps: race.steps.to_vec(),
            witness: WitnessObject::new(program, &race.witness.fact, [first, second]),
        }
    }
}
