//! Connects Yrs, the Rust port of Yjs, to `../map.ded`. Each node has a document, and broadcasts
//! its updates.

mod stuck_update;

use std::collections::BTreeMap;
use watershed::drive::{Adapter, AdapterError, DriveVerdict, Event, Reply, Runs, Setup, Value};
use watershed::{Checker, DeliveryOrder, Error};
use yrs::updates::decoder::Decode as _;
use yrs::{Doc, Map as _, Transact as _, Update};

#[derive(Default)]
struct Replicas {
    documents: BTreeMap<String, Doc>,
}

impl Adapter for Replicas {
    /// An encoded update.
    type Body = Vec<u8>;

    fn reset(&mut self, setup: &Setup) -> Result<(), AdapterError> {
        // With the usual random client IDs, no run could be repeated.
        let documents = (1..).map(Doc::with_client_id);
        self.documents = setup.nodes.iter().cloned().zip(documents).collect();
        Ok(())
    }

    fn step(&mut self, node: &str, event: Event<Vec<u8>>) -> Result<Reply<Vec<u8>>, AdapterError> {
        let document = &self.documents[node];
        let mut reply = Reply::default();
        match event {
            Event::Start => {}
            Event::Input { fact } => {
                let update = edit(document, &fact)?;
                for peer in self.documents.keys().filter(|peer| *peer != node) {
                    reply.send(peer, update.clone());
                }
            }
            Event::Deliver { body, .. } => {
                document.transact_mut().apply_update(Update::decode_v1(&body)?)?
            }
            Event::Timer { .. } | Event::Restart => return Err("not supported".into()),
        }
        reply.report("value", entries(document)?);
        Ok(reply)
    }
}

/// Applies `put(Key, Value)` or `erase(Key)`, and returns the update for the other replicas.
fn edit(document: &Doc, fact: &[Value]) -> Result<Vec<u8>, AdapterError> {
    let map = document.get_or_insert_map("map");
    let mut transaction = document.transact_mut();
    let key = fact[1].as_str().ok_or("expected a key")?;
    if fact[0] == "put" {
        map.insert(&mut transaction, key, fact[2].as_i64().ok_or("expected a number")?);
    } else {
        map.remove(&mut transaction, key);
    }
    Ok(transaction.encode_update_v1())
}

fn entries(document: &Doc) -> Result<Vec<(String, i64)>, AdapterError> {
    let map = document.get_or_insert_map("map");
    let transaction = document.transact();
    map.iter(&transaction).map(|(key, value)| Ok((key.to_string(), value.cast()?))).collect()
}

#[test]
fn replicas_converge_if_updates_arrive_in_causal_order() -> Result<(), Error> {
    let checker =
        Checker::from_files(["../map.ded"]).network(DeliveryOrder::Causal).duplications(1);
    checker.drive(&mut Replicas::default(), &Runs::random(200))?.assert_holds();
    Ok(())
}

/// In a test of your own code, you would call `assert_holds` here too.
#[test]
fn replicas_can_diverge_if_updates_overtake_each_other() -> Result<(), Error> {
    let checker = Checker::from_files(["../map.ded"]);
    let answer = checker.drive(&mut Replicas::default(), &Runs::random(200))?;
    println!("{answer}");
    assert_eq!(answer.verdict, DriveVerdict::Violated);
    Ok(())
}
