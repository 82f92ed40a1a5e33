//! The facts of each round, and of the snapshot that observer rules see after the last one. They
//! include the auxiliary relations of [`RoundProgram`] and the facts that atoms such as
//! `log(N, X)@2` read.
//!
//! A *moment* is one such set of facts, together with the rules that apply to it.

use dedalus::program::{Fact, NodeId, Program};
use semantics::rounds::global::RoundProgram;
use semantics::rounds::specification::{CrashMode, FaultSet};
use semantics::rounds::{
    SynchronousRun, crash_facts, earlier_round_facts, given_facts, located, status_facts,
};
use std::collections::BTreeSet;
use witness::provenance::RankedMoment;
use witness::provenance::rules::firings;

/// All points of a run that an explanation can refer to.
#[derive(Debug)]
pub(super) struct Moments<'g> {
    /// The facts of rounds 1 to EOT.
    pub rounds: Vec<RankedMoment<'g>>,
    /// The snapshot after the last round.
    pub end: RankedMoment<'g>,
    /// The last round in which each node takes a step, or 0 if there is none.
    last_steps: Vec<usize>,
}

impl<'g> Moments<'g> {
    /// Computes the moments of a run with faults. `observed` has the snapshots of the rounds that
    /// rules name.
    pub(super) fn new(
        program: &Program,
        global: &'g RoundProgram,
        run: &SynchronousRun,
        faults: &FaultSet,
        crash_mode: CrashMode,
        observed: &[BTreeSet<Fact>],
    ) -> Self {
        let builder = MomentBuilder { program, global, run, faults, crash_mode, observed };
        let mut rounds: Vec<RankedMoment<'g>> = Vec::new();
        for index in 0..run.rounds.len() {
            rounds.push(builder.round(index, rounds.last()));
        }

        let last_steps: Vec<usize> =
            program.node_ids().map(|node| builder.last_step(node)).collect();
        Moments { rounds, end: builder.end(&last_steps), last_steps }
    }

    /// Returns the round whose facts observer rules see for a node, which is 0 if it takes no step.
    /// `None` stands for a location that is unknown or not a node, and gives the last round.
    pub(super) fn last_round(&self, node: Option<NodeId>) -> usize {
        node.map_or(self.rounds.len(), |node| self.last_steps[node])
    }
}

/// The arguments of [`Moments::new`].
struct MomentBuilder<'a, 'g> {
    program: &'a Program,
    global: &'g RoundProgram,
    run: &'a SynchronousRun,
    faults: &'a FaultSet,
    crash_mode: CrashMode,
    observed: &'a [BTreeSet<Fact>],
}

impl<'g> MomentBuilder<'_, 'g> {
    fn takes_step(&self, node: NodeId, time: u64) -> bool {
        self.crash_mode != CrashMode::Stops || !self.faults.crashed(node, time)
    }

    fn last_step(&self, node: NodeId) -> usize {
        (1..=self.run.rounds.len()).rfind(|&time| self.takes_step(node, time as u64)).unwrap_or(0)
    }

    /// Returns the moment of round `index + 1`.
    fn round(&self, index: usize, previous: Option<&RankedMoment<'g>>) -> RankedMoment<'g> {
        let MomentBuilder { program, global, run, observed, .. } = *self;
        let time = index as u64 + 1;
        let mut auxiliary = status_facts(program, global, |node| self.takes_step(node, time));
        auxiliary.extend(crash_facts(program, global.crash_in_rounds, self.faults));
        let earlier_snapshots = &observed[..index.min(observed.len())];
        auxiliary.extend(earlier_round_facts(
            program,
            global,
            time,
            &run.rounds[..index],
            earlier_snapshots,
        ));

        let mut initial = given_facts(program, time);
        if let Some(previous) = previous {
            let inductive_rules = previous
                .temporal_rules()
                .filter(|rule| global.arriving(rule.head.relation).is_none());
            for rule in inductive_rules {
                let carried = firings(rule, None, &previous.facts, &previous.facts);
                initial.extend(carried.into_iter().map(|firing| firing.head));
            }
            let delivered = run.rounds[index - 1].sent.iter().filter(|sent| !sent.lost);
            initial.extend(delivered.map(|sent| located(program, sent.to, &sent.fact)));
        }

        // A node that has stopped gets none of these facts.
        let derived = &run.rounds[index].derived;
        initial.retain(|fact| derived.contains(fact));
        initial.extend(auxiliary.iter().cloned());
        let facts = derived.iter().cloned().chain(auxiliary).collect();
        global_moment(global.round(time), facts, initial)
    }

    /// Returns the moment of the final snapshot, given the last round in which each node takes a
    /// step.
    fn end(&self, last_steps: &[usize]) -> RankedMoment<'g> {
        let MomentBuilder { program, global, run, observed, .. } = *self;
        let eot = run.rounds.len();
        let mut initial = BTreeSet::new();
        for (time, round) in (1..).zip(&run.rounds) {
            for fact in &round.derived {
                let node = fact.values.first().and_then(|&location| program.node_of(location));
                let last_step = node.map_or(eot, |node| last_steps[node]);
                if time == last_step {
                    initial.insert(fact.clone());
                }
            }
        }

        let crashes = run.outcome.iter().filter(|fact| Some(fact.relation) == global.crash);
        initial.extend(crashes.cloned());
        initial.extend(status_facts(program, global, |_| true));
        initial.extend(earlier_round_facts(program, global, eot as u64, &run.rounds, observed));

        let facts = run.outcome.iter().chain(&initial).cloned().collect();
        global_moment(global.observing(eot as u64), facts, initial)
    }
}

/// Creates a moment for rules whose atoms have their location as first argument. The `initial`
/// facts hold before any rule is applied.
fn global_moment(
    rules: &Program,
    facts: BTreeSet<Fact>,
    initial: BTreeSet<Fact>,
) -> RankedMoment<'_> {
    RankedMoment::new(&rules.rules, &rules.strata, facts, initial)
}
