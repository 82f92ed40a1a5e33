//! Static analysis of programs.
//!
//! All analyses read the dependency graph ([`dependency`]), and their time is linear in the size of
//! the program.
//!
//! - [`classify`](mod@classify) finds the smallest sublanguage that contains the program, exactly
//!   as the papers define it. [`theorem`] decides whether this makes all instances confluent.
//! - [`strata`] orders relations by negation.
//! - [`safety`] and [`infinite`] warn about programs whose facts may never stop changing, or may
//!   grow forever.
//! - [`convergence`] warns about `converge` over a relation that nothing keeps.
//! - [`order`] finds the literals whose value can depend on the order of deliveries.
//! - [`polarity`] computes how the facts of each relation change over time.
//! - [`dot`] draws the dependency graph.
//!
//! Except for [`faultless`], the results are about every network, so they must not depend on the
//! network and the facts that the file happens to have. `clippy.toml` therefore forbids this crate
//! to read them.

pub mod channels;
pub mod classify;
pub mod convergence;
pub mod dependency;
pub mod dot;
pub mod faultless;
pub mod infinite;
pub mod order;
pub mod persistence;
pub mod polarity;
mod ranges;
pub mod recurrence;
pub mod safety;
pub mod strata;
pub mod theorem;

pub use classify::{Class, Classification, Reason, ReasonKind, classify};
pub use dependency::{Dependencies, Dependency, Sign};
pub use order::{Meeting, MeetingKind, PointOfOrder};
pub use polarity::{Flags, Polarity};
pub use theorem::Theorem;

use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;

/// The results of all analyses.
#[derive(Debug, Clone)]
pub struct Analysis {
    /// The dependency graph.
    pub dependencies: Dependencies,
    /// The smallest sublanguage that contains the program, with reasons.
    pub classification: Classification,
    /// The theorem that makes all instances confluent, if one applies.
    pub theorem: Option<Theorem>,
    /// Reasons why a node may not stabilize.
    pub instabilities: Vec<safety::Instability>,
    /// Rules that may create infinitely many values.
    pub counters: Vec<infinite::Counter>,
    /// Literals whose value depends on which messages have arrived.
    pub points_of_order: Vec<PointOfOrder>,
    /// Rule bodies whose facts hold together only under some schedules.
    pub meetings: Vec<Meeting>,
    /// How the facts of each relation change over time.
    pub polarity: Polarity,
}

/// Runs all analyses. The time is linear in the size of the program.
pub fn analyse(program: &Program) -> Analysis {
    let dependencies = Dependencies::of(program);
    let classification = classify(program, &dependencies);
    let recurrence = recurrence::Recurrence::of(program, &dependencies);
    let counters = infinite::counters(program, &dependencies, &recurrence);
    let polarity = Polarity::of(program, &dependencies, &recurrence, &counters);
    Analysis {
        theorem: theorem::applies(program, &classification, &polarity, &counters),
        instabilities: safety::instabilities(program, &dependencies, &recurrence),
        counters,
        polarity,
        points_of_order: order::points_of_order(program, &dependencies),
        meetings: order::meetings(program, &dependencies),
        dependencies,
        classification,
    }
}

impl Analysis {
    /// Returns whether every node stabilizes in every fair run of every instance: its facts
    /// eventually stop changing. The analysis is conservative, so `false` means "unknown".
    pub fn falls_quiet(&self) -> bool {
        self.instabilities.is_empty() && self.counters.is_empty()
    }

    /// Returns warnings about programs whose search may not end. First come rules that may lead to
    /// infinitely many states, then nodes that may never stabilize.
    ///
    /// A search that ends can refute some of these warnings. So print them only if no search ended.
    pub fn warnings(&self, program: &Program) -> Vec<Diagnostic> {
        let counters = infinite::unlimited(program, &self.dependencies, &self.counters);
        let mut warnings: Vec<_> =
            counters.iter().map(|counter| infinite::warning(program, counter)).collect();
        warnings.extend(
            safety::unintended(program, self).iter().map(|found| safety::warning(program, found)),
        );
        warnings.extend(polarity::distributive::warnings(program));
        warnings
    }
}
