//! The race behind a divergence, in words.

use crate::check::race::{Message, Race};
use dedalus::program::Program;
use report::words::listed;
use std::collections::BTreeSet;

/// The maximum number of messages in a list.
const MAX_MESSAGES: usize = 8;

/// Returns which messages race, as a sentence without a full stop.
pub fn describe(program: &Program, race: &Race) -> String {
    let show = |(message, from): &Message| {
        format!(
            "{} from {}",
            program.show_fact(message.node, &message.fact),
            program.show_node(*from)
        )
    };
    let list = |messages: &BTreeSet<Message>| {
        listed(&Vec::from_iter(messages.iter().map(show)), MAX_MESSAGES)
    };
    format!(
        "at {}, {} races with {}",
        program.show_node(race.node),
        list(&race.moved),
        list(&race.against)
    )
}
