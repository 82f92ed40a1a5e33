//! Finds the cheapest declarations under which all goals of a program hold.
//!
//! A *selection* is a set of [guarantees](dedalus::program::guarantee), which includes those that
//! the program declares already. We search for one by implicit hitting sets (Moreno-Centeno and
//! Karp, Operations Research 61(2), 2013):
//!
//! 1. An integer program finds the cheapest selection that meets all *demands* so far.
//! 2. `check` decides the goals under it. If they hold, it is the plan.
//! 3. Otherwise, the counterexample gives a new demand, such as "`fifo ship` or `causal ship`",
//!    because these are the guarantees that exclude it.
//!
//! Every selection that works meets all demands, so the first one that works is the cheapest. For
//! the same reason, none works if the demands contradict each other.
//!
//! | Module | What it does |
//! |---|---|
//! | `candidates` | Lists the guarantees that a plan may add, and solves the integer program. |
//! | `demands` | Finds out which guarantees exclude a counterexample. |
//! | `search` | The loop above. |
//! | `text` | Writes a plan into the text of the program. |

mod candidates;
mod demands;
mod search;
pub(super) mod text;

use dedalus::diagnostic::Diagnostic;
use dedalus::program::guarantee::{Guarantee, Guarantees};
use questions::series::Counterexample;
pub(super) use search::{DeclarationQuestion, find_declarations};
use semantics::budget::Bound;
use serde::Deserialize;
use std::num::NonZeroU16;
use std::sync::Arc;
use verify::Verdict;
use verify::answer::GoalCoverage;
use verify::statistics::SearchStatistics;

/// The price of each kind of guarantee. None is free, so a narrower declaration always costs less.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GuaranteePrices {
    /// For each node that handles one message at a time.
    pub serial: NonZeroU16,
    /// For each kind of message on an ordered connection, and each pair that shares one.
    pub fifo: NonZeroU16,
    /// For each kind of message in causal order, and each pair of them.
    pub causal: NonZeroU16,
    /// For each pair of timers with ordered durations.
    pub shorter: NonZeroU16,
    /// For `timely`.
    pub timely: NonZeroU16,
    /// For each relation or timer on disk.
    pub durable: NonZeroU16,
}

impl Default for GuaranteePrices {
    fn default() -> Self {
        let price = |price| NonZeroU16::new(price).expect("not zero");
        GuaranteePrices {
            serial: price(1),
            fifo: price(2),
            timely: price(3),
            durable: price(4),
            causal: price(5),
            shorter: price(6),
        }
    }
}

impl GuaranteePrices {
    /// Returns the price of one guarantee.
    pub fn of(&self, guarantee: &Guarantee) -> u64 {
        let price = match guarantee {
            Guarantee::Serial(_) => self.serial,
            Guarantee::Fifo(..) => self.fifo,
            Guarantee::Causal(..) => self.causal,
            Guarantee::Shorter(..) => self.shorter,
            Guarantee::Timely => self.timely,
            Guarantee::Durable(_) => self.durable,
        };
        price.get().into()
    }
}

/// Declarations to add to a program.
#[derive(Debug, Clone, Default)]
pub struct DeclarationPlan {
    /// The declarations.
    pub declarations: Vec<PlannedDeclaration>,
    /// The price of all guarantees that they add.
    pub price: u64,
    /// All guarantees of the program with the plan.
    pub selection: Guarantees,
}

impl DeclarationPlan {
    /// Returns the declarations on one line.
    pub fn name(&self) -> String {
        Vec::from_iter(self.declarations.iter().map(|line| line.text.as_str())).join(" ")
    }
}

/// One declaration of a plan.
#[derive(Debug, Clone)]
pub struct PlannedDeclaration {
    /// Its text, such as `fifo ship;`.
    pub text: String,
    /// The guarantees that it adds.
    pub guarantees: Guarantees,
    /// What goes wrong without it, once the plan is the answer.
    pub excludes: Option<Arc<RejectedDeclarations>>,
}

/// Declarations that do not work.
#[derive(Debug, Clone)]
pub struct RejectedDeclarations {
    /// The declarations.
    pub plan: DeclarationPlan,
    /// What goes wrong with them.
    pub objection: Objection,
}

/// Why declarations do not work.
#[derive(Debug, Clone)]
pub enum Objection {
    /// A goal fails in these runs.
    Refuted(Box<Counterexample>),
    /// No run has a fact of this `reachable` relation.
    Unreachable(String),
    /// The goals hold, but nothing derives this relation, which one of them is about.
    Disables(String),
    /// The outcome is not known to have the facts after `--aim`.
    MissesAim {
        /// Whether each is in some outcome, depending on choices or inputs.
        is_possible: bool,
    },
    /// A rule fails, because of something that the declarations make durable.
    RuntimeError,
}

/// How the search for declarations has ended.
#[derive(Debug, Clone)]
pub enum DeclarationResult {
    /// This is the cheapest plan that works. It is empty if the program needs none.
    Works(DeclarationPlan),
    /// No selection escapes all of these objections.
    Impossible(Vec<Arc<RejectedDeclarations>>),
    /// A limit has ended the check of this plan. No cheaper one works.
    Open(DeclarationPlan, Bound),
}

/// The result of the search for declarations.
#[derive(Debug, Clone)]
pub struct DeclarationAnswer {
    /// How the search has ended.
    pub result: DeclarationResult,
    /// The verdict on the program without a plan.
    pub before: Verdict,
    /// The verdict of the latest check of a plan.
    pub after: Verdict,
    /// How far the goals were put to the test, if they hold without a plan.
    pub coverage: GoalCoverage,
    /// The goals, quoted for a sentence, without the keys of tables.
    pub goals: Vec<String>,
    /// The facts of every outcome with the plan, if it works and they are known.
    pub certain: Option<Vec<String>>,
    /// The plans that were checked in vain, in this order.
    pub rejected: Vec<Arc<RejectedDeclarations>>,
    /// The warnings about the program with the plan.
    pub warnings: Vec<Diagnostic>,
    /// The size of the latest check of a plan.
    pub latest_search: SearchStatistics,
    /// The size of all checks.
    pub statistics: SearchStatistics,
}
