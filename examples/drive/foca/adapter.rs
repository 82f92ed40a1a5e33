//! Connects foca, an implementation of the membership protocol SWIM, to `swim.ded`.

mod member;

use foca::{Codec as _, Error, Header, PostcardCodec};
use member::{Member, address};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::SocketAddr;

fn number(name: &Value) -> u16 {
    name.as_str().and_then(|name| name[1..].parse().ok()).expect("a name such as m1")
}

fn name(address: &SocketAddr) -> String {
    format!("m{}", address.port())
}

#[derive(Default)]
struct Cluster {
    count: u16,
    seed: u64,
    members: BTreeMap<u16, Member>,
}

impl Cluster {
    fn step(&mut self, request: &Value) -> Result<Value, Box<dyn std::error::Error>> {
        let node = number(&request["node"]);
        if request["do"] == "start" || request["do"] == "restart" {
            self.members.insert(node, Member::new(node, self.count, self.seed)?);
        }
        let member = self.members.get_mut(&node).ok_or("not started")?;

        let result = match request["do"].as_str() {
            Some("timer") => member.tick(),
            Some("input") => {
                member.foca.announce(address(number(&request["fact"][1])), &mut member.runtime)
            }
            Some("deliver") => {
                let packet: Vec<u8> = serde_json::from_value(request["body"].clone())?;
                member.foca.handle_data(&packet, &mut member.runtime)
            }
            _ => Ok(()),
        };
        let hears_itself = match result {
            Err(Error::DataFromOurselves) => json!([[]]),
            other => other.map(|()| json!([]))?,
        };

        // Labels are optional here, but make the trace readable.
        let mut sent = Vec::new();
        while let Some((to, packet)) = member.runtime.to_send() {
            let header: Header<SocketAddr> = PostcardCodec.decode_header(&packet[..])?;
            let label = json!(["packet", format!("{:?}", header.message)]);
            sent.push(json!({ "to": name(&to), "body": packet[..], "as": label }));
        }
        let timers = if member.has_timer() { json!([["tick"]]) } else { json!([]) };
        let alive = Vec::from_iter(member.foca.iter_members().map(|peer| [name(peer.id())]));
        let state = json!({ "member": alive, "hears_itself": hears_itself });
        Ok(json!({ "sent": sent, "timers": timers, "state": state }))
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut cluster = Cluster::default();
    for line in std::io::stdin().lines() {
        let request: Value = serde_json::from_str(&line?)?;
        if request["do"] == "reset" {
            let count = serde_json::from_value(request["constants"]["members"].clone())?;
            let seed = serde_json::from_value(request["seed"].clone())?;
            cluster = Cluster { count, seed, members: BTreeMap::new() };
            println!("{{}}");
        } else {
            println!("{}", cluster.step(&request)?);
        }
    }
    Ok(())
}
