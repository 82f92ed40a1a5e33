//! Compares searches with and without reductions, on random programs with restrictions on
//! deliveries and with faults.

use super::{random, reductions};
use dedalus::program::{DeliveryOrder, FaultLimits, NodeId, Program, RelationId, RelationKind};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use support::campaign::{Tally, campaign};
use support::generators::model::Model;
use support::load::try_program;

/// A restriction or fault to add to a random program.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Extra {
    Serial,
    Connections,
    Drift,
    Omission,
    Crash,
    Restart,
    Duplication,
    /// Several restrictions and faults.
    Several,
}

fn generator(model: &Model) -> ChaCha8Rng {
    ChaCha8Rng::seed_from_u64(model.text().len() as u64)
}

/// Returns the program of a model with an extra. The same model gives the same program.
pub(super) fn with(model: &Model, extra: Extra) -> Option<Program> {
    let mut program = try_program(&model.text()).ok()?;
    let mut rng = generator(model);
    let idb: Vec<RelationId> = (0u32..)
        .zip(&program.relations)
        .filter(|(_, relation)| relation.kind == RelationKind::Idb && !relation.observer)
        .map(|(id, _)| RelationId(id))
        .collect();
    let has = |one, rng: &mut ChaCha8Rng| {
        extra == one || extra == Extra::Several && rng.random_range(0..3) == 0
    };
    if has(Extra::Serial, &mut rng) {
        let all = rng.random_bool(0.5);
        program.delivery.serial =
            program.nodes.iter().map(|_| all || rng.random_bool(0.5)).collect();
    }
    if has(Extra::Connections, &mut rng) && idb.len() > 1 {
        program.order = DeliveryOrder::Fifo;
        let mut relations = idb.clone();
        relations.truncate(rng.random_range(1..=idb.len()));
        let second = relations.split_off(rng.random_range(0..relations.len()));
        program.delivery.connections =
            [relations, second].into_iter().filter(|all| !all.is_empty()).collect();
    }
    if has(Extra::Drift, &mut rng) {
        program.delivery.drift = Some(rng.random_range(1..3));
    }
    let mut limits = FaultLimits::default();
    let most = if extra == Extra::Several { 1 } else { rng.random_range(1..3) };
    for (kind, limit) in [
        (Extra::Omission, &mut limits.omissions),
        (Extra::Crash, &mut limits.crashes),
        (Extra::Restart, &mut limits.restarts),
        (Extra::Duplication, &mut limits.duplications),
    ] {
        if has(kind, &mut rng) {
            *limit = most;
        }
    }
    if rng.random_range(0..4) == 0 {
        let node = NodeId(rng.random_range(0..program.nodes.len() as u32));
        limits.nodes = Some(vec![node]);
    }
    program.faults = limits;
    program.durable = idb.choose(&mut rng).copied().into_iter().collect();
    Some(program)
}

fn check(extra: Extra, model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Some(program) = with(model, extra) else { return Ok(()) };
    reductions::reductions_change_nothing_in(&program, tally)
}

macro_rules! campaigns {
    ($($name:ident $extra:ident $count:literal)*) => {
        $(#[test]
        fn $name() {
            let tally = campaign($count, random, |model, tally| check(Extra::$extra, model, tally));
            tally.share("cut without reductions").at_most(3, 4);
            tally.share("diffluent").at_least(1, 10);
        })*
    };
}

campaigns! {
    one_message_at_a_time Serial 40
    several_connections Connections 30
    nodes_that_keep_pace Drift 30
    lost_messages Omission 30
    crashed_nodes Crash 30
    restarted_nodes Restart 30
    doubled_messages Duplication 30
    several_restrictions_and_faults Several 40
}
