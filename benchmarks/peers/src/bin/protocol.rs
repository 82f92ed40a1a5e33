//! Explores a protocol with stateright.

#![forbid(unsafe_code)]

use clap::Parser;
use watershed_peers::protocol::ProtocolArgs;

fn main() -> serde_json::Result<()> {
    let report = ProtocolArgs::parse().run();
    println!("{}", serde_json::to_string(&report)?);
    Ok(())
}
