//! The classifier, and everything else that the rules of a program say without a search.
//!
//! Start with [`analyze`]. Most analyses read the graph in [`dependency`], which [`dot`] draws, and
//! their time is linear in the size of the program.
//!
//! | Module | Question |
//! |---|---|
//! | [`classify`](mod@classify) | Is the program in Dedalus⁺ or Dedalusˢ? |
//! | [`theorem`] | Does a theorem make all its instances confluent? |
//! | [`outputs`] | If not, which of its outputs are confluent anyway? |
//! | [`polarity`] | Do the facts of a relation only grow, or only shrink? |
//! | [`order`], [`channels`] | Where can the order of deliveries matter, and of which messages? |
//! | [`safety`] | Do the facts of every node eventually stop changing? |
//! | [`infinite`] | Can rules create new values forever? |
//! | [`cursors`] | Do the inputs bound a recursion that computes values? |
//! | [`recurrence`] | Can a relation hold infinitely often? |
//! | [`persistence`] | Which relations are copied to the next step? |
//! | [`idempotence`] | Which events could be persisted without breaking their handlers? |
//! | [`strata`] | In which order does negation force relations to be evaluated? |
//! | [`faultless`] | Can a rule fail with a runtime error? |
//!
//! As usual in Datalog, an *EDB* relation is an input, and an *IDB* relation is derived by rules.
//!
//! Except for [`faultless`], the results are about every network, so they must not depend on the
//! network and the facts that the file happens to have. `clippy.toml` therefore forbids this crate
//! to read them.

pub mod channels;
pub mod classify;
pub mod cursors;
pub mod dependency;
pub mod dot;
pub mod faultless;
pub mod idempotence;
pub mod infinite;
pub mod order;
pub mod outputs;
pub mod persistence;
pub mod polarity;
pub mod proof_rule;
mod ranges;
pub mod recurrence;
pub mod safety;
pub mod strata;
pub mod theorem;

pub use classify::{Class, Classification, Construct, Exclusion, ExclusionKind, classify};
pub use dependency::{Dependencies, Dependency, Sign};
pub use order::{Meeting, MeetingKind, PointOfOrder};
pub use polarity::{Polarity, PolarityFlags};
pub use theorem::Theorem;

use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use dedalus::program::role_size::FrozenSize;
use dedalus::source::Span;
use std::sync::Arc;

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
    /// If the rules have the value of a constant that sizes a role: the program that answers about
    /// other networks must read instead, or why there is none. `None` for all other programs.
    pub any_size: Option<Result<Arc<AnySize>, FrozenSize>>,
}

/// A program for any size of its roles.
#[derive(Debug)]
pub struct AnySize {
    /// The program, whose rules count the roles.
    pub program: Program,
    /// The analysis of these rules.
    pub analysis: Analysis,
}

/// Runs all analyses. The time is linear in the size of the program.
///
/// If it reads the size of a role, no theorem applies without [`Analysis::with_any_size`].
///
/// ```
/// use classifier::{Class, analyze};
/// use support::load::Source;
///
/// let text = "nodes a, b; output got; item(#a, x);
///             got(#b, X)@async :- item(#a, X);
///             got(X)@next :- got(X);";
/// let analysis = analyze(&Source::text(text).program());
/// assert_eq!(analysis.classification.class, Class::DedalusPlus);
/// assert!(analysis.theorem.is_some());
/// ```
pub fn analyze(program: &Program) -> Analysis {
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
        any_size: program.first_frozen_size().map(|span| Err(FrozenSize::Use(span))),
    }
}

impl Analysis {
    /// Returns where the points of order are written.
    pub fn spans_of_points(&self) -> Vec<Span> {
        self.points_of_order.iter().map(|point| point.span).collect()
    }

    /// Adds the result of `Model::lower_for_any_size`. A theorem
    /// about that program also covers this one, which is one of its instances.
    #[must_use]
    pub fn with_any_size(self, general: Result<Program, FrozenSize>) -> Analysis {
        let any_size =
            general.map(|program| Arc::new(AnySize { analysis: analyze(&program), program }));
        let theorem = any_size.as_ref().ok().and_then(|general| general.analysis.theorem);
        Analysis { theorem, any_size: Some(any_size), ..self }
    }

    /// Returns whether every node stabilizes in every fair run of every instance: its facts
    /// eventually stop changing. The analysis is conservative, so `false` means "unknown".
    pub fn always_stabilizes(&self) -> bool {
        match &self.any_size {
            None => self.instabilities.is_empty() && self.counters.is_empty(),
            Some(Ok(general)) => general.analysis.always_stabilizes(),
            Some(Err(_)) => false,
        }
    }

    /// Returns warnings about programs whose search may not end. First come rules that may lead to
    /// infinitely many states, then nodes that may never stabilize.
    ///
    /// A search that ends can refute some of these warnings. So print them only if no search ended.
    pub fn warnings(&self, program: &Program) -> Vec<Diagnostic> {
        let mut warnings = Vec::new();
        for counter in infinite::unlimited(program, &self.dependencies, &self.counters) {
            warnings.push(infinite::warning(program, &counter));
        }
        for instability in safety::unintended(program, self) {
            warnings.push(safety::warning(program, &instability));
        }
        warnings.extend(polarity::distributive::warnings(program));
        warnings
    }
}
