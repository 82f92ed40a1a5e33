//! Explores order-recording with stateright. The allocator is that of the system, which counts no
//! bytes.

#![forbid(unsafe_code)]

use clap::Parser;
use watershed_peers::cli::OrderRecordingArgs;

fn main() -> serde_json::Result<()> {
    let report = OrderRecordingArgs::parse().run(|| None);
    println!("{}", serde_json::to_string(&report)?);
    Ok(())
}
