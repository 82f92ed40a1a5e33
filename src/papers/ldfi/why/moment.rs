//! The facts of each round, and of the snapshot that observer rules see after the last one. They
//! include the auxiliary relations of [`Global`] and the copies of named rounds.

use dedalus::program::{Fact, NodeId, Program, Value};
use semantics::rounds::global::Global;
use semantics::rounds::specification::{CrashMode, FaultSet};
use semantics::rounds::{Run, alone, given, located, named};
use std::collections::BTreeSet;
use witness::provenance::Moment;
use witness::provenance::rules::firings;

#[derive(Debug)]
pub struct Moments<'g> {
    /// The facts of rounds 1 to EOT.
    pub rounds: Vec<Moment<'g>>,
    /// The snapshot after the last round.
    pub end: Moment<'g>,
    /// The last round in which each node takes a step, or 0 if there is none.
    last: Vec<usize>,
}

impl<'g> Moments<'g> {
    /// Computes the moments of a run with faults. `observed` has the snapshots of the rounds that
    /// rules name.
    pub fn new(
        program: &Program,
        global: &'g Global,
        run: &Run,
        faults: &FaultSet,
        crash_mode: CrashMode,
        observed: &[BTreeSet<Fact>],
    ) -> Self {
        let stops = crash_mode == CrashMode::Stops;
        let steps = |node: NodeId, time: usize| !(stops && faults.crashed(node, time as u64));
        let mut rounds: Vec<Moment<'g>> = Vec::new();
        for (at, round) in run.rounds.iter().enumerate() {
            let time = at + 1;
            let mut guards = BTreeSet::new();
            for node in program.node_ids() {
                let of = if steps(node, time) { global.stepping } else { global.stopped };
                guards.extend(
                    [of, global.network].map(|relation| alone(relation, program.node_value(node))),
                );
            }
            guards.extend(named(
                program,
                global,
                time as u64,
                &run.rounds[..at],
                &observed[..at.min(observed.len())],
            ));
            let mut first = given(program, time as u64);
            if at > 0 {
                let before = &rounds[at - 1];
                first.extend(
                    before
                        .deriving(false)
                        .filter(|rule| global.arriving(rule.head.relation).is_none())
                        .flat_map(|rule| {
                            firings(rule, None, &before.facts, &before.facts)
                                .into_iter()
                                .map(|firing| firing.head)
                        }),
                );
                let sent = run.rounds[at - 1].sent.iter().filter(|sent| !sent.lost);
                first.extend(sent.map(|sent| located(program, sent.to, &sent.fact)));
            }
            first.retain(|fact| round.derived.contains(fact));
            first.extend(guards.iter().cloned());
            let facts = round.derived.iter().cloned().chain(guards).collect();
            rounds.push(of_program(global.round(time as u64), facts, first));
        }
        let eot = run.rounds.len();
        let last: Vec<usize> = program
            .node_ids()
            .map(|node| (1..=eot).rev().find(|&time| steps(node, time)).unwrap_or(0))
            .collect();
        let place = |fact: &Fact| fact.values.first().and_then(|&value| program.node_of(value));
        let mut first: BTreeSet<Fact> = BTreeSet::new();
        for (at, round) in run.rounds.iter().enumerate() {
            let seen =
                |fact: &&Fact| at + 1 == place(fact).map_or(eot, |node| last[node.0 as usize]);
            first.extend(round.derived.iter().filter(seen).cloned());
        }
        first
            .extend(run.outcome.iter().filter(|fact| Some(fact.relation) == global.crash).cloned());
        let nodes = || program.nodes.iter();
        first.extend(
            nodes().flat_map(|&node: &Value| {
                [global.stepping, global.network].map(|of| alone(of, node))
            }),
        );
        first.extend(named(program, global, eot as u64, &run.rounds, observed));
        let facts = run.outcome.iter().chain(&first).cloned().collect();
        let end = of_program(global.observing(eot as u64), facts, first);
        Moments { rounds, end, last }
    }

    /// Returns the round whose facts observer rules see for a node.
    pub fn last_round(&self, node: Option<NodeId>) -> usize {
        node.map_or(self.rounds.len(), |node| self.last[node.0 as usize])
    }
}

/// Creates a moment for rules whose atoms have their location as first argument.
fn of_program(rules: &Program, facts: BTreeSet<Fact>, first: BTreeSet<Fact>) -> Moment<'_> {
    Moment::new(&rules.rules, &rules.strata, None, facts, first)
}
