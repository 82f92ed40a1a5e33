//! Decides which steps a chart shows, and what their bands say.

use super::wrapped;
use crate::trace::MAX_STEPS;
use crate::words::counted;
use crate::wrap::shorten;
use itertools::Itertools;
use std::collections::BTreeSet;
use witness::trace::{EventSource, NodeFault, StepEffectKind, Trace, TraceEvent, TraceRow};

/// A run with more steps than this is folded, if its explanation cites some of them.
const MAX_UNFOLDED: usize = 20;

/// The number of characters at which the text of a band is wrapped.
const LINE_LENGTH: usize = 32;

/// A label, or the effects of a step, have at most this many lines. The table has the full text.
const MAX_LINES: usize = 3;

/// A horizontal part of a chart.
pub(super) enum Band<'t> {
    Step(StepBand<'t>),
    /// A line across all lanes, with a remark such as the number of folded steps.
    Divider(String),
}

pub(super) struct StepBand<'t> {
    pub row: &'t TraceRow,
    /// The index of the row among those of its run.
    pub position: usize,
    pub lane: usize,
    /// The side of the lane on which the `notes` are.
    pub side: Side,
    /// The labels of its events, followed by its effects and its fault.
    pub notes: Vec<Note<'t>>,
    /// The label of each message that is lost, on the side of its addressee.
    pub lost: Vec<(Side, Vec<String>)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Left,
    Right,
}

/// Some lines of text beside a lane.
pub(super) struct Note<'t> {
    pub mark: Mark<'t>,
    pub lines: Vec<String>,
    /// Its CSS class.
    pub class: &'static str,
}

/// What is drawn with a note.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mark<'t> {
    None,
    /// An arrow from the step with this label, whose first message has this text.
    Arrow(&'t str, &'t str),
    /// A short arrow from outside the chart.
    Stub,
    Timer,
    Restart,
}

impl Side {
    fn toward(lane: usize, other: usize) -> Side {
        if other < lane { Side::Left } else { Side::Right }
    }

    /// Returns the index of the gap on this side of a lane.
    pub(super) fn gap(self, lane: usize) -> usize {
        if self == Side::Left { lane - 1 } else { lane }
    }

    /// Returns the direction on the horizontal axis.
    pub(super) fn sign(self) -> f32 {
        if self == Side::Left { -1.0 } else { 1.0 }
    }
}

/// Replaces the rows that a chart leaves out by `None`. A long run keeps the steps that are cited,
/// that race or that have a fault, and those that send them a message.
pub(super) fn fold(rows: Vec<&TraceRow>) -> Vec<Option<&TraceRow>> {
    let matters = |row: &TraceRow| {
        row.is_cited || row.is_racing || row.fault.is_some() || !row.lost.is_empty()
    };
    let can_fold = rows.len() > MAX_UNFOLDED && rows.iter().any(|row| row.is_cited);
    let events = rows.iter().filter(|row| matters(row)).flat_map(|row| &row.events);
    let senders = BTreeSet::from_iter(events.filter_map(TraceEvent::sending_row));

    let mut shown = Vec::new();
    for (position, &row) in rows.iter().enumerate() {
        let is_last = position + 1 == rows.len();
        let is_kept = matters(row) || senders.contains(&*row.label) || row.starts_loop || is_last;
        shown.push((position < MAX_STEPS && (is_kept || !can_fold)).then_some(row));
    }
    shown
}

/// Returns the nodes that get a lane, in the order of the network.
pub(super) fn involved_nodes<'t>(rows: impl Iterator<Item = &'t TraceRow>) -> Vec<usize> {
    let nodes = rows.flat_map(|row| row.lost.iter().map(|&(to, _)| to).chain([row.node]));
    nodes.sorted().dedup().collect()
}

/// Returns the bands for the result of [`fold`]. Both runs have the first `shared` rows.
pub(super) fn bands<'t>(
    trace: &'t Trace,
    nodes: &[usize],
    rows: &[Option<&'t TraceRow>],
    shared: usize,
) -> Vec<Band<'t>> {
    let mut writer = BandWriter {
        trace,
        nodes,
        labels: rows.iter().flatten().map(|row| &*row.label).collect(),
        racing_steps: rows.iter().flatten().filter(|row| has_racer(row)).count(),
        races_seen: 0,
        delivered: BTreeSet::new(),
    };

    let mut bands = Vec::new();
    let mut folded = 0;
    let divider = |count: u64| Band::Divider(format!(" {} not shown ", counted(count, "step")));
    for (position, row) in rows.iter().enumerate() {
        let Some(row) = row else {
            folded += 1;
            continue;
        };
        if folded > 0 {
            bands.push(divider(std::mem::take(&mut folded)));
        }
        if position == shared && shared > 0 {
            bands.push(Band::Divider(" the runs part here ".to_string()));
        }
        if row.starts_loop {
            bands.push(Band::Divider(" then forever ".to_string()));
        }
        bands.push(Band::Step(writer.band(row, position)));
    }
    if folded > 0 {
        bands.push(divider(folded));
    }
    bands
}

fn has_racer(row: &TraceRow) -> bool {
    row.events.iter().any(|event| event.racer.is_some())
}

/// Returns whether two events of a step are messages from the same step. Those that race stay
/// apart, since each has its own color.
fn share_arrow(one: &TraceEvent, other: &TraceEvent) -> bool {
    let is_same_sender = one.sending_row().is_some() && one.sending_row() == other.sending_row();
    is_same_sender && one.racer.is_none() && other.racer.is_none()
}

struct BandWriter<'t, 'w> {
    trace: &'t Trace,
    nodes: &'w [usize],
    /// The labels of the rows that are shown.
    labels: BTreeSet<&'t str>,
    /// The number of rows with a racing event, and how many of them have a band so far.
    racing_steps: usize,
    races_seen: usize,
    /// The messages so far, each with the label of its sending step and the node that it reaches.
    delivered: BTreeSet<(&'t str, &'t str, usize)>,
}

impl<'t> BandWriter<'t, '_> {
    fn lane(&self, node: usize) -> usize {
        self.nodes.binary_search(&node).expect("the node has a lane")
    }

    fn band(&mut self, row: &'t TraceRow, position: usize) -> StepBand<'t> {
        let lane = self.lane(row.node);
        self.races_seen += usize::from(has_racer(row));
        let bundles = row.events.chunk_by(share_arrow);
        let mut notes = Vec::from_iter(bundles.map(|events| self.label(row, events)));
        if notes.is_empty() && row.fault != Some(NodeFault::Restart) {
            notes.push(Note { mark: Mark::None, lines: abridged(&row.trigger), class: "effect" });
        }
        notes.extend(effects(row));
        notes.extend(row.fault.map(|fault| {
            let (mark, text) = match fault {
                NodeFault::Crash => (Mark::None, "crashes"),
                NodeFault::Restart => (Mark::Restart, "restarts"),
            };
            Note { mark, lines: vec![text.to_string()], class: "fault" }
        }));

        let lost = row.lost.iter().map(|(to, message)| {
            let text = format!("{message} to {} is lost", self.trace.nodes[*to]);
            (Side::toward(lane, self.lane(*to)), abridged(&text))
        });
        StepBand { row, position, lane, side: self.side(row, lane), notes, lost: lost.collect() }
    }

    /// Returns the side from which the first arrow comes, or else one that has another lane.
    fn side(&self, row: &TraceRow, lane: usize) -> Side {
        let sender = row.events.iter().find_map(|event| match &event.source {
            EventSource::Message { sender, row: Some(label) } if self.labels.contains(&**label) => {
                Some(self.lane(*sender)).filter(|&from| from != lane)
            }
            _ => None,
        });
        let is_rightmost = lane > 0 && lane + 1 == self.nodes.len();
        Side::toward(lane, sender.unwrap_or(if is_rightmost { 0 } else { lane }))
    }

    /// Returns the label of one event, or of several messages that [share an arrow](share_arrow).
    fn label(&mut self, row: &'t TraceRow, events: &'t [TraceEvent]) -> Note<'t> {
        let event = &events[0];
        let mut text = events.iter().map(|it| &it.text).join(", ");
        let mark = match &event.source {
            EventSource::Timer => {
                text = format!("timer {text}");
                Mark::Timer
            }
            EventSource::Input => Mark::Stub,
            EventSource::Message { row: Some(label), .. } if self.labels.contains(&**label) => {
                let is_new =
                    |it: &&'t TraceEvent| self.delivered.insert((label, &it.text, row.node));
                if events.iter().filter(is_new).count() == 0 {
                    text.push_str(" again");
                }
                Mark::Arrow(label, &event.text)
            }
            EventSource::Message { sender, .. } => {
                text = format!("{text} from {}", self.trace.nodes[*sender]);
                Mark::Stub
            }
        };

        let Some(racer) = event.racer else {
            let class = if row.is_cited { "cited" } else { "plain" };
            return Note { mark, lines: abridged(&text), class };
        };
        // The order must be plain without color.
        let is_batch = self.racing_steps == 1 && row.events.len() > 1;
        let rank = match self.races_seen {
            _ if is_batch => "together",
            1 => "1st",
            _ => "2nd",
        };
        Note {
            mark,
            lines: abridged(&format!("{rank}: {text}")),
            class: ["racer0", "racer1"][racer],
        }
    }
}

/// Returns a note about what a step does, apart from what arrows and symbols show.
fn effects(row: &TraceRow) -> Option<Note<'static>> {
    let texts = row.effects.iter().filter_map(|(kind, text)| match kind {
        StepEffectKind::Plain => Some(text.as_str()),
        // The rest names a line of the program.
        StepEffectKind::Refusal => text.split(": line").next(),
        StepEffectKind::Send | StepEffectKind::Fault => None,
    });
    let lines = abridged(&texts.format("; ").to_string());
    (!lines.is_empty()).then_some(Note { mark: Mark::None, lines, class: "effect" })
}

fn abridged(text: &str) -> Vec<String> {
    let mut lines = wrapped(text, LINE_LENGTH);
    if lines.len() > MAX_LINES {
        let rest = lines.split_off(MAX_LINES - 1).join(" ");
        lines.push(rest);
    }
    lines.iter().map(|line| shorten(line, LINE_LENGTH)).collect()
}
