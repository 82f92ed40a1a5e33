//! What a command line can change about a program.

use dedalus::program::guarantee::Guarantees;
use dedalus::program::unsupported::Unsupported;
use dedalus::program::{DeliveryOrder, FaultKind};
use std::collections::BTreeMap;

/// Options that change how a program is resolved.
#[derive(Debug, Clone, Default)]
pub struct ResolveOptions {
    /// Replaces the network of the program (`--nodes`). Names are written as in the program: `n1`,
    /// `"a b"`, `3`.
    pub nodes: Option<Vec<String>>,
    /// Replaces the declared output relations (`--compare`).
    pub outputs: Option<Vec<String>>,
    /// Additional symbols. Programs that are evaluated together need the same symbols.
    pub symbols: Vec<String>,
    /// Replaces the sizes of the roles with these names, but no constant.
    pub role_sizes: BTreeMap<String, i64>,
    /// Whether the caller replaces the input events, as `conform` does with those of a log. An
    /// inferred network must then suit any events.
    pub replaces_events: bool,
    /// Whether real code takes the place of the protocol, as in `drive`. State, timers and messages
    /// then need no rules, and the guards of inputs can read history.
    pub is_driven: bool,
    /// Whether a tool has written the text, as in a rewrite of a program that was accepted. Its
    /// [slips](dedalus::diagnostic::Code::is_slip) are then no errors.
    pub is_generated: bool,
    /// The relations that get their numbers as if no `input` declared them. A certificate has such
    /// numbers, and may be older than these declarations.
    pub late_inputs: Vec<String>,
    /// Replaces the declared order of deliveries (`--network`).
    pub order: Option<DeliveryOrder>,
    /// Whether all nodes receive at most one message in each step. Replaces the declaration
    /// (`--delivery`).
    pub serial: Option<bool>,
    /// The maximum number of steps that a node can take more than another (`--drift`).
    pub drift: Option<u32>,
    /// Replaces the guarantees that the program declares and that the options above give.
    pub guarantees: Option<Guarantees>,
    /// Whether the caller will limit the `may` rules that have no limit, as `equiv` does.
    pub limits_inputs: bool,
    /// The faults that runs can have.
    pub faults: FaultOptions,
    /// Whether the program runs in synchronous rounds (semantics §5). Then operational rules may
    /// join across nodes and read `r(X)@k`, and facts may be outside the network. Each of these
    /// leads to a warning.
    pub synchronous: bool,
    /// Language features that the calling command rejects.
    pub gap: Option<&'static Unsupported>,
    /// The name of a deliberate bug in the lowering, for tests.
    #[doc(hidden)]
    pub mutation: Option<&'static str>,
}

impl ResolveOptions {
    /// Returns the options that leave out runs or outputs, as a command line spells them.
    pub(crate) fn narrowing_options(&self) -> Vec<String> {
        let mut options = Vec::new();
        match self.order {
            Some(DeliveryOrder::Fifo) => options.push("--network fifo".to_string()),
            Some(DeliveryOrder::Causal) => options.push("--network causal".to_string()),
            Some(DeliveryOrder::Any) | None => {}
        }
        if self.serial == Some(true) {
            options.push("--delivery one".to_string());
        }
        if let Some(steps) = self.drift {
            options.push(format!("--drift {steps}"));
        }
        if let Some(outputs) = &self.outputs {
            options.push(format!("--compare {}", outputs.join(",")));
        }
        options
    }
}

/// The maximum number of faults of each kind in a run ([`dedalus::program::FaultLimits`]).
#[derive(Debug, Clone, Default)]
pub struct FaultOptions {
    /// The maximum number of omissions (`--omissions`).
    pub omissions: u32,
    /// The maximum number of crashes (`--crashes`).
    pub crashes: u32,
    /// The maximum number of restarts (`--restarts`).
    pub restarts: u32,
    /// The maximum number of duplications (`--duplications`).
    pub duplications: u32,
    /// The maximum number of disconnects (`--disconnects`).
    pub disconnects: u32,
    /// The kinds whose numbers nobody has asked for. If the program cannot have such a fault, it is
    /// left out instead of refused.
    pub defaults: Vec<FaultKind>,
    /// The names of the nodes whose steps can have faults (`--faulty`). `None` if all can.
    pub nodes: Option<Vec<String>>,
}
