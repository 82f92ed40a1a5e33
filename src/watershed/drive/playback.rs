//! An adapter that replies with what the model does in one script.

use super::adapter::{Adapter, AdapterError, Event, Message, Reply, Setup};
use super::script::Script;
use super::values::{fact_to_json, node_name};
use dedalus::program::{Program, RelationId};
use std::collections::BTreeSet;
use witness::run::SendOrder;

pub struct Playback {
    /// The replies before the loop, and those in it.
    stem: Vec<Reply<()>>,
    cycle: Vec<Reply<()>>,
    /// The number of requests since `reset`.
    position: usize,
}

impl Playback {
    /// It reports these relations, and sends in this order.
    pub fn new(
        program: &Program,
        script: &Script,
        reported: &BTreeSet<RelationId>,
        send_order: &SendOrder,
    ) -> Self {
        let mut playback = Playback { stem: Vec::new(), cycle: Vec::new(), position: 0 };
        for (index, handler) in script.handlers.iter().enumerate() {
            let mut reply = Reply::default();
            for &relation in reported {
                let facts = script.facts_after(program, handler, relation);
                reply.report(
                    &program.relation(relation).name,
                    facts.iter().map(|fact| fact_to_json(program, fact).split_off(1)),
                );
            }
            let mut messages = script.messages_of(program, handler);
            messages.sort_by_key(|(message, _)| send_order.get(&message.fact));
            for (message, _) in messages {
                reply.sent.push(Message {
                    to: node_name(program, message.node),
                    body: (),
                    label: fact_to_json(program, &message.fact),
                });
            }

            let replies =
                if index < script.stem { &mut playback.stem } else { &mut playback.cycle };
            for _ in &handler.triggers {
                replies.push(reply.clone());
                reply.sent.clear();
            }
        }
        playback
    }
}

impl Adapter for Playback {
    type Body = ();

    fn reset(&mut self, _: &Setup) -> Result<(), AdapterError> {
        self.position = 0;
        Ok(())
    }

    fn step(&mut self, _: &str, _: Event<()>) -> Result<Reply<()>, AdapterError> {
        let reply = self.stem.iter().chain(self.cycle.iter().cycle()).nth(self.position);
        self.position += 1;
        Ok(reply.expect("internal error: a request beyond the script").clone())
    }
}
