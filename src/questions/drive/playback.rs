//! An adapter that replies with what the model does in one script.

use super::adapter::{Adapter, AdapterError, Event, Message, Reply, Setup};
use super::script::{Handler, Outgoing, Phase, Script, Scripter, Trigger, facts_after};
use super::values::{fact_to_json, node_name};
use dedalus::program::{Program, RelationId};
use std::collections::BTreeSet;

pub(super) struct Playback {
    /// The replies before the loop, and those in it.
    stem: Vec<Reply<()>>,
    cycle: Vec<Reply<()>>,
    /// The number of requests since `reset`.
    position: usize,
}

impl Playback {
    /// It reports these relations.
    pub(super) fn new(
        scripter: &Scripter<'_>,
        script: &Script,
        reported: &BTreeSet<RelationId>,
    ) -> Self {
        let (stem, cycle) = script.handlers.split_at(script.stem);
        let replies_in = |handler| replies(scripter, handler, reported);
        Playback {
            stem: stem.iter().flat_map(replies_in).collect(),
            cycle: cycle.iter().flat_map(replies_in).collect(),
            position: 0,
        }
    }
}

/// Returns one reply for each trigger of a handler.
fn replies(
    scripter: &Scripter<'_>,
    handler: &Handler,
    reported: &BTreeSet<RelationId>,
) -> Vec<Reply<()>> {
    let program = &scripter.model.program;
    let mut replies = Vec::new();
    for phase in &handler.phases {
        let mut rest = phase.clone();
        for trigger in &phase.triggers {
            if matches!(trigger, Trigger::Start) && phase.triggers.len() > 1 {
                let start =
                    Phase { state: scripter.state_after_start(handler.node), ..Phase::default() };
                replies.push(report(program, &start, reported));
            } else {
                replies.push(report(program, &rest, reported));
                rest.events.clear();
            }
        }
    }
    if let Some(first) = replies.first_mut() {
        first.sent = messages(program, handler);
    }
    replies
}

fn report(program: &Program, phase: &Phase, reported: &BTreeSet<RelationId>) -> Reply<()> {
    let mut reply = Reply::default();
    for &relation in reported {
        let facts = facts_after(program, std::slice::from_ref(phase), relation);
        let rows = facts.iter().map(|fact| fact_to_json(program, fact).split_off(1));
        reply.report(&program.relation(relation).name, rows);
    }
    reply
}

fn messages(program: &Program, handler: &Handler) -> Vec<Message<()>> {
    let labeled = |Outgoing { message, .. }: &Outgoing| Message {
        to: node_name(program, message.node),
        body: (),
        label: fact_to_json(program, &message.fact),
    };
    handler.messages.iter().map(labeled).collect()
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
