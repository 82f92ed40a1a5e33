//! Synchronous runs with faults as data for pictures. A step is a round, in which all nodes step.

use crate::run::{Changes, Dot, Item, Kind, Message, Run, Step, index, max_facts, names};
use ::rounds::rounds::{self, Sent};
use ::rounds::{CrashMode, FaultSet};
use dedalus::program::{Fact, NodeId, Program};
use std::borrow::Cow;
use std::collections::BTreeSet;

/// A run in synchronous rounds.
#[derive(Debug, Clone)]
pub struct RecordedRounds<'a> {
    /// What the run shows.
    pub title: String,
    /// The run.
    pub run: &'a rounds::Run,
    /// The faults in it.
    pub faults: Cow<'a, FaultSet>,
    /// The effect of a crash.
    pub crash_mode: CrashMode,
}

impl RecordedRounds<'_> {
    /// Returns the run for a picture. Facts that `other` does not have in the same round are marked.
    ///
    /// Messages of a node to itself are left out, and so are the messages of the last round, which no round receives.
    pub fn picture(&self, program: &Program, other: Option<&rounds::Run>) -> Run {
        let RecordedRounds { title, run, faults, crash_mode } = self;
        let last = run.rounds.len();
        let mut messages = Vec::new();
        for (sent, round) in run.rounds.iter().enumerate().take(last.saturating_sub(1)) {
            let of_round = round.sent.iter().filter(|message| message.from != message.to).map(|message| Message {
                sent,
                from: index(message.from),
                to: index(message.to),
                delivered: (!message.lost).then_some(sent + 1),
                fact: program.show_fact(message.to, &message.fact),
                is_lost: message.lost,
            });
            messages.extend(of_round);
        }
        let dot = |node: NodeId, time: u64| {
            let crashes = faults.crashes().any(|crash| crash.node == node && crash.time == time);
            match (crashes, faults.crashed(node, time), crash_mode) {
                (true, ..) => Some(Dot::Crash),
                (_, true, CrashMode::Stops) => None,
                (_, true, _) => Some(Dot::Crashed),
                _ => Some(Dot::Step),
            }
        };
        let always = always(run, other);
        let step = |(round, time): (usize, u64)| Step {
            name: format!("round {time}"),
            dots: program.node_ids().filter_map(|node| Some((index(node), dot(node, time)?))).collect(),
            changes: self.changes(program, round, &always, other),
        };
        Run { title: title.clone(), nodes: names(program), steps: (0..last).zip(1u64..).map(step).collect(), messages }
    }

    fn changes(
        &self,
        program: &Program,
        at: usize,
        always: &BTreeSet<&Fact>,
        other: Option<&rounds::Run>,
    ) -> Vec<Changes> {
        let RecordedRounds { run, faults, .. } = self;
        let round = &run.rounds[at];
        let before = at.checked_sub(1).map(|before| &run.rounds[before].derived);
        let same = other.and_then(|other| other.rounds.get(at));
        let is_last = at + 1 == run.rounds.len();
        let explains = |fact: &&Fact| !always.contains(fact) && !program.relation(fact.relation).builtin;
        let crashes = faults.crashes().filter(|crash| crash.time == at as u64 + 1);
        let crashes =
            crashes.map(|crash| Item { text: program.show_node(crash.node), pictured: true, ..Item::default() });
        let holds = round.derived.iter().filter(explains).map(|fact| Item {
            text: program.show_global_fact(fact),
            is_new: before.is_none_or(|before| !before.contains(fact)),
            only_here: same.is_some_and(|same| !same.derived.contains(fact)),
            ..Item::default()
        });
        let gone = before.into_iter().flatten().filter(|fact| explains(fact) && !round.derived.contains(fact));
        let gone = gone.map(|fact| Item { text: program.show_global_fact(fact), ..Item::default() });
        let message = |sent: &Sent| Item {
            text: program.show_fact(sent.to, &sent.fact),
            pictured: sent.lost && !is_last,
            only_here: same.is_some_and(|same| !same.sent.contains(sent)),
            why: format!("from {}", program.show_node(sent.from)),
            ..Item::default()
        };
        let between = round.sent.iter().filter(|sent| sent.from != sent.to);
        let (lost, sent): (Vec<&Sent>, Vec<&Sent>) = between.partition(|sent| sent.lost);
        let max = max_facts(run.rounds.len());
        let changes = [
            Changes::new(Kind::Crashes, crashes.collect(), max),
            Changes::new(Kind::Holds, holds.collect(), max),
            Changes::new(Kind::Gone, gone.collect(), max),
            Changes::new(Kind::Sent, sent.into_iter().map(message).collect(), max),
            Changes::new(Kind::Lost, lost.into_iter().map(message).collect(), max),
        ];
        changes.into_iter().filter(|changes| !changes.items.is_empty()).collect()
    }
}

/// Returns the facts that are true in every round of both runs. They explain nothing.
fn always<'a>(run: &'a rounds::Run, other: Option<&rounds::Run>) -> BTreeSet<&'a Fact> {
    let in_all = |run: &rounds::Run, fact: &Fact| run.rounds.iter().all(|round| round.derived.contains(fact));
    let first = run.rounds.first().map(|round| &round.derived);
    let all = first.into_iter().flatten().filter(|fact| in_all(run, fact));
    all.filter(|fact| other.is_none_or(|other| in_all(other, fact))).collect()
}
