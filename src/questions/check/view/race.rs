//! The race behind a divergence, in words.

use crate::check::race::{MessageRace, RacingMessage};
use dedalus::program::Program;
use report::words::listed;
use std::collections::BTreeSet;

/// The maximum number of messages in a list.
const MAX_MESSAGES: usize = 8;

/// Returns which messages race, as a sentence without a full stop.
pub fn describe(program: &Program, race: &MessageRace) -> String {
    let moved = list_messages(program, &race.moved);
    let against = list_messages(program, &race.against);
    format!("at {}, {moved} races with {against}", program.show_node(race.node))
}

fn list_messages(program: &Program, messages: &BTreeSet<RacingMessage>) -> String {
    let mut texts = Vec::new();
    for (message, sender) in messages {
        let fact = program.show_fact(message.node, &message.fact);
        texts.push(format!("{fact} from {}", program.show_node(*sender)));
    }
    listed(&texts, MAX_MESSAGES)
}
