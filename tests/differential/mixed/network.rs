//! Compares the network of single runs with the one in the definition, along random runs.
//!
//! A run of the machine is replayed, which would notice a message that arrives too early. This test
//! also notices one that is held back for no reason.

use dedalus::program::{Fact, LocatedFact, NodeId, Program};
use machine::SchedulingPolicy;
use network::{Network, Outgoing};
use semantics::budget::Budget;
use semantics::{Simulation, StepRecord};
use std::collections::BTreeSet;
use support::campaign::each_seed;
use support::generators::mixed;
use support::load::Source;
use support::seeds;

/// Messages with their addressees, and their senders if they are ordered.
type Arrivals = BTreeSet<(NodeId, Fact, Option<NodeId>)>;

fn apply(network: &mut Network<'_, Fact>, program: &Program, step: u32, record: &StepRecord) {
    let node = record.node;
    for delivered in &record.delivered {
        for _ in 0..delivered.copies {
            let oldest = network.envelopes().iter().position(|it| {
                (it.to, &it.message, it.ordered_sender()) == (node, &delivered.fact, delivered.from)
            });
            network.receive(oldest.expect("a copy in flight"), 1, step);
        }
    }

    let describe = |sent: &LocatedFact| Outgoing {
        copies: record.copies(sent) as u32,
        key: program.send_key(&sent.fact),
        ..Outgoing::new(sent.node, Some(sent.fact.relation), sent.fact.clone())
    };
    network.send(node, step, &Vec::from_iter(record.sent.iter().map(describe)));
    if record.restarts() {
        network.restart(node);
    }
    network.cancel_timers(node, |timer| record.cancelled.contains(&timer.message));
    if record.crashes() {
        network.crash(node);
    }
}

fn arrivals_by_definition(simulation: &Simulation<'_>) -> Arrivals {
    let mut arrivals = Arrivals::new();
    for node in simulation.program().node_ids() {
        let unordered = simulation.receivable(node).into_iter().filter(|it| it.from.is_none());
        let queue = simulation.queue(node);
        let fronts =
            queue.iter().filter(|copy| queue.iter().all(|it| it.order_ahead_of(copy).is_none()));
        let deliveries = unordered.chain(fronts.map(|copy| copy.delivery()));
        arrivals.extend(deliveries.map(|it| (node, it.fact, it.from)));
    }
    arrivals
}

#[test]
fn the_same_messages_can_arrive() {
    let budget = Budget { max_transitions: 60, ..Budget::default() };
    let tally = each_seed(seeds::size(200, 2000), |seed, tally| {
        let generated = mixed::program(seed, None);
        if generated.valuations().len() > 1 || generated.valuation.is_some() {
            return Ok(());
        }
        let options = super::simulation::options(&generated.options());
        let (program, _) = Source::text(&generated.text()).with_options(&options).analyzed();

        let mut simulation = Simulation::new(&program, &budget);
        let mut network = Network::new(&program);
        let mut has_blocked = false;
        let run = machine::run(&program, SchedulingPolicy::Seeded(seed), &budget);
        for (record, step) in run.records.iter().zip(0..) {
            simulation.deliver(&record.scheduled()).expect("a possible step");
            apply(&mut network, &program, step, record);

            let free =
                network.deliverable().map(|it| (it.to, it.message.clone(), it.ordered_sender()));
            if Arrivals::from_iter(free) != arrivals_by_definition(&simulation) {
                return Err(format!("after step {step} of {}", run.schedule.show(&program)));
            }
            has_blocked |= network.envelopes().iter().any(|it| it.is_blocked());
        }
        tally.count_if(has_blocked, "something waits");
        Ok(())
    });
    tally.share("something waits").at_least(1, 20);
}
