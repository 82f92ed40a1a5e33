//! Tests real code against the goals of a model, like `watershed drive`.
//!
//! Watershed owns the network and the timers. You implement an [`Adapter`], which passes each
//! message, timer and input to your code, and reports what that sends and stores. Here, the model
//! only says that registers must converge, which they do not if each keeps the latest write:
//!
//! ```
//! use std::collections::BTreeMap;
//! use watershed::Checker;
//! use watershed::drive::{Adapter, AdapterError, DriveVerdict, Event, Reply, Runs, Setup};
//!
//! #[derive(Default)]
//! struct Registers(BTreeMap<String, i64>);
//!
//! impl Adapter for Registers {
//!     type Body = i64;
//!
//!     fn reset(&mut self, setup: &Setup) -> Result<(), AdapterError> {
//!         self.0 = setup.nodes.iter().map(|node| (node.clone(), 0)).collect();
//!         Ok(())
//!     }
//!
//!     fn step(&mut self, node: &str, event: Event<i64>) -> Result<Reply<i64>, AdapterError> {
//!         let mut reply = Reply::default();
//!         let value = match event {
//!             Event::Input { fact } => {
//!                 let value = fact[1].as_i64().ok_or("not a number")?;
//!                 reply.send(if node == "a" { "b" } else { "a" }, value);
//!                 value
//!             }
//!             Event::Deliver { body, .. } => body,
//!             _ => self.0[node],
//!         };
//!         self.0.insert(node.to_string(), value);
//!         reply.report("value", [[value]]);
//!         Ok(reply)
//!     }
//! }
//!
//! let checker = Checker::from_text(
//!     "nodes a, b; table value(-> number); converge value;
//!      may 1 put(#a, 1); may 1 put(#b, 2);",
//! );
//! let report = checker.drive(&mut Registers::default(), &Runs::random(50))?;
//! assert_eq!(report.verdict, DriveVerdict::Violated);
//! println!("{report}"); // two writes that cross
//! # Ok::<(), watershed::Error>(())
//! ```

pub use crate::commands::drive::Runs;
pub use ::drive::json::{DriveObject, RealRunObject, RealStepObject};
pub use ::drive::protocol::ProcessAdapter;
pub use ::drive::{Adapter, AdapterError, DriveVerdict, Event, Message, Reply, Setup};
pub use serde_json::{Value, json};
