//! The lanes in which the lines of messages run.

use crate::run::{Message, Run};

/// The maximum number of lanes of a node.
const MAX_LANES: usize = 4;

/// The lane of a message at its receiver. Lane 0 is the nearest to the lifeline. `None` means that there is no room.
pub type Lane = Option<usize>;

/// Gives each message the nearest lane of its receiver that is free while the message is in flight. Messages that the
/// picture delivers come first.
pub fn assign(messages: &[Message], nodes: usize) -> Vec<Lane> {
    // For each lane of each node, the first step from which the lane is free. A step that receives a message frees the
    // lane for the messages that it sends, because their lines start below its arrows.
    let mut free: Vec<Vec<usize>> = vec![Vec::new(); nodes];
    let mut assigned = vec![None; messages.len()];
    for is_delivered in [true, false] {
        let of_kind = messages.iter().zip(&mut assigned);
        for (message, lane) in of_kind.filter(|(message, _)| message.delivered.is_some() == is_delivered) {
            let lanes = &mut free[message.to];
            let until = message.delivered.unwrap_or(usize::MAX);
            match lanes.iter().position(|&from| from <= message.sent) {
                Some(found) => {
                    lanes[found] = until;
                    *lane = Some(found);
                }
                None if lanes.len() < MAX_LANES => {
                    *lane = Some(lanes.len());
                    lanes.push(until);
                }
                None => {}
            }
        }
    }
    assigned
}

/// Returns the number of lanes that each node needs for all runs.
pub fn used(runs: &[Run], lanes: &[Vec<Lane>], nodes: usize) -> Vec<usize> {
    let mut used = vec![0; nodes];
    for (run, lanes) in runs.iter().zip(lanes) {
        for (message, lane) in run.messages.iter().zip(lanes) {
            used[message.to] = used[message.to].max(lane.map_or(0, |lane| lane + 1));
        }
    }
    used
}

/// Returns the receiver and the lane of each message that a step sends.
pub fn starting<'m>(
    messages: &'m [Message],
    lanes: &'m [Lane],
    step: usize,
) -> impl Iterator<Item = (usize, usize)> + 'm {
    let first = messages.partition_point(|message| message.sent < step);
    let sent = messages[first..].iter().take_while(move |message| message.sent == step);
    sent.zip(&lanes[first..]).filter_map(|(message, lane)| Some((message.to, (*lane)?)))
}

/// Returns the lane of each message that a step receives.
pub fn ending<'m>(messages: &'m [Message], lanes: &'m [Lane], step: usize) -> impl Iterator<Item = usize> + 'm {
    let sent_before = messages.partition_point(|message| message.sent < step);
    let received =
        messages[..sent_before].iter().zip(lanes).filter(move |(message, _)| message.delivered == Some(step));
    received.filter_map(|(_, lane)| *lane)
}
