//! The features of a program that a shortcut may or may not support.
//!
//! A *shortcut* is a theorem, method, simplification or reduction. Each has a function `supports`,
//! next to its soundness argument. The function answers for each [`Feature`] in a `match` without a
//! wildcard. So a new feature does not compile until every shortcut has answered, and a shortcut is
//! off for a program that has a feature which it does not support.

use super::{DeliveryOrder, Program, PropertyKind};

/// A restriction, a kind of fault, a kind of question, or a kind of value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    /// Some node receives at most one message in a step, and nothing in its first after a restart.
    Serial,
    /// Some messages arrive in the order in which they were sent.
    Fifo,
    /// Some messages of one step are queued before others, as with `fifo … by`. This implies
    /// [`Feature::Fifo`].
    SortedSends,
    /// Some messages arrive in causal order. This implies [`Feature::Fifo`].
    Causal,
    /// Some timers are shorter than others.
    Durations,
    /// A node can take only a limited number of steps more than another.
    Drift,
    /// Messages can be lost.
    Omissions,
    /// Nodes can stop.
    Crashes,
    /// Nodes can lose their state.
    Restarts,
    /// Messages can be duplicated.
    Duplications,
    /// There are [connections](super::connections). This implies [`Feature::Serial`],
    /// [`Feature::Fifo`] and [`Feature::Must`]. Unless they are exclusive, the channel of a message
    /// depends on its values.
    Connections,
    /// Connections can break. No fair run needs such a step, and confluence compares runs with and
    /// without one.
    Disconnects,
    /// Nodes with connections can crash, which sends messages that no step has derived.
    CrashNotices,
    /// There are output relations, whose ultimate facts are compared between runs.
    Outcome,
    /// A race may decide some relations (`choice`).
    Choice,
    /// A `never` property is about the steps of single nodes.
    LocalNever,
    /// A `never` property is about global snapshots.
    GlobalNever,
    /// There is a `finally` or `finally never` property.
    Finally,
    /// There are tuples, sets, maps, or columns that merge.
    Lattices,
    /// There are timers.
    Timers,
    /// Only those fair runs count in which timeouts are eventually long enough.
    Timely,
    /// The environment can provide inputs at any time (`may`).
    Inputs,
    /// Some steps are weakly fair (`must`).
    Must,
    /// Rules record history.
    History,
    /// Nodes can crash, and history or a property about single snapshots can see it (`crashed`).
    SeenCrashes,
    /// There is a `reachable` property. It also counts as [`Feature::LocalNever`] or
    /// [`Feature::GlobalNever`].
    Reachable,
}

/// Says whether the soundness argument of a shortcut covers programs with a feature.
pub type SupportsFeature = fn(Feature) -> bool;

/// Lists the variants, and fails to compile if one is missing.
macro_rules! all_features {
    ($first:ident, $($rest:ident),*) => {{
        // The compiler accepts this pattern only if it is exhaustive.
        let (Feature::$first $(| Feature::$rest)*) = Feature::$first;
        &[Feature::$first, $(Feature::$rest),*]
    }};
}

impl Feature {
    /// All features.
    pub const ALL: &[Feature] = all_features![
        Serial,
        Fifo,
        SortedSends,
        Causal,
        Durations,
        Drift,
        Omissions,
        Crashes,
        Restarts,
        Duplications,
        Connections,
        Disconnects,
        CrashNotices,
        Outcome,
        Choice,
        LocalNever,
        GlobalNever,
        Finally,
        Lattices,
        Timers,
        Timely,
        Inputs,
        Must,
        History,
        SeenCrashes,
        Reachable
    ];
}

impl Program {
    /// Returns whether the program has a feature.
    pub fn has(&self, feature: Feature) -> bool {
        let can_fail = |limit: u32| limit > 0 && self.faults.allow_any();
        let invariants = || self.properties.iter().filter(|property| !property.kind.is_eventual());

        match feature {
            Feature::Serial => self.delivery.serial.contains(&true),
            Feature::Fifo => self.has_ordered_channels(),
            Feature::SortedSends => !self.delivery.sorted_sends.is_empty() || self.has_stages(),
            Feature::Causal => self.order == DeliveryOrder::Causal,
            Feature::Durations => !self.delivery.durations.is_empty(),
            Feature::Drift => self.delivery.drift.is_some(),
            Feature::Omissions => can_fail(self.faults.omissions),
            Feature::Crashes => can_fail(self.faults.crashes),
            Feature::Restarts => can_fail(self.faults.restarts),
            Feature::Duplications => can_fail(self.faults.duplications),
            Feature::Connections => self.connections().is_some(),
            Feature::Disconnects => self.faults.disconnects > 0,
            Feature::CrashNotices => self.connections().is_some() && can_fail(self.faults.crashes),
            Feature::Outcome => !self.outputs.is_empty(),
            Feature::Choice => !self.choices.is_empty(),
            Feature::LocalNever => invariants().any(|property| !self.is_global(property)),
            Feature::GlobalNever => invariants().any(|property| self.is_global(property)),
            Feature::Finally => self.properties.iter().any(|property| property.kind.is_eventual()),
            Feature::Lattices => self.first_compound().is_some(),
            Feature::Timers => !self.environment.timers.is_empty(),
            Feature::Timely => self.is_timely(),
            Feature::Inputs => self.may_rules().next().is_some(),
            Feature::Must => self.environment.inputs.iter().any(|rule| rule.is_fair),
            Feature::History => !self.environment.history.is_empty(),
            Feature::SeenCrashes => can_fail(self.faults.crashes) && self.watches_crashes(),
            Feature::Reachable => {
                self.properties.iter().any(|property| property.kind == PropertyKind::Reachable)
            }
        }
    }

    /// Returns whether a shortcut supports all features of the program.
    pub fn is_supported_by(&self, supports: impl Fn(Feature) -> bool) -> bool {
        Feature::ALL.iter().all(|&feature| supports(feature) || !self.has(feature))
    }
}
