//! The possible answers of `conform`, with their evidence.
//!
//! A field named `logged` holds indices into the list of logged steps, and not line numbers.

use dedalus::program::{Fact, LocatedFact, Program, Property};
use dedalus::schedule::Schedule;
use semantics::budget::Bound;
use semantics::log::ExactState;
use semantics::{StepError, StepRecord};
use std::collections::BTreeSet;
use verify::RuntimeFailure;
use verify::statistics::SearchStatistics;

/// The answer of `conform`.
#[derive(Debug)]
pub struct ConformAnswer {
    /// The verdict and its evidence.
    pub result: Conformance,
    /// The costs of all searches.
    pub search: SearchStatistics,
}

impl ConformAnswer {
    /// Returns the logged steps of other nodes that the refused step may wait for.
    pub fn suspects(&self) -> &[usize] {
        if let Conformance::Refused { suspects, .. } = &self.result { suspects } else { &[] }
    }

    /// Returns the limit that ended the search for the first wrong line of a refused log.
    pub fn limit(&self) -> Option<Bound> {
        if let Conformance::Refused { limit, .. } = self.result { limit } else { None }
    }

    /// Returns the run that explains the log, the one with the violation, or one that explains
    /// everything before the first unexplained step.
    pub fn run(&self) -> Option<&ExplainingRun> {
        match &self.result {
            Conformance::Accepted(run) => Some(run),
            Conformance::Violated { violation, .. } => Some(&violation.run),
            Conformance::Refused { attempts, .. } | Conformance::Open { attempts, .. } => {
                attempts.first().map(|attempt| &attempt.before)
            }
        }
    }
}

/// Whether a run explains the log.
#[derive(Debug)]
pub enum Conformance {
    /// A run explains it, and violates no `never` property.
    Accepted(ExplainingRun),
    /// Runs explain it, but each of them violates a `never` property.
    Violated {
        /// The first logged step that cannot be explained, together with all earlier ones, without
        /// a violation.
        logged: usize,
        /// The violating run that gets furthest in the log.
        violation: LogViolation,
    },
    /// No run explains the log.
    Refused {
        /// The first logged step that cannot be explained together with all earlier ones.
        logged: usize,
        /// What the program could do instead. The attempts with the fewest differences come first.
        attempts: Vec<NearMiss>,
        /// Logged steps of other nodes that no run explains either. The refused step may wait for
        /// one of them.
        suspects: Vec<usize>,
        /// The limit that ended the search for the first such step. If there is one, an earlier
        /// step may be wrong too.
        limit: Option<Bound>,
    },
    /// A limit was reached before the question was decided.
    Open {
        /// The limit that was reached.
        bound: Bound,
        /// The first logged step that no run has explained so far, if that is known.
        logged: Option<usize>,
        /// What the program could do instead, in the runs that were found.
        attempts: Vec<NearMiss>,
        /// Whether a run explains the whole log, but violates a `never` property. Then `logged` is
        /// the first one that no run without a violation has explained.
        is_explained: bool,
    },
}

/// A replayed run whose last step violates a `never` property.
#[derive(Debug)]
pub struct LogViolation {
    /// The first violated property, in the order of their declarations.
    pub property: Property,
    /// The facts of its relation, as the program spells them.
    pub facts: Vec<String>,
    /// The run up to the violation.
    pub run: ExplainingRun,
}

/// A replayed run that explains the log or a part of it.
#[derive(Debug, Clone)]
pub struct ExplainingRun {
    /// The steps of the run. It has no cycle.
    pub schedule: Schedule,
    /// If the log has inputs, the network and input facts of the run as a text for `--instance`.
    pub instance: Option<String>,
    /// For each step, the index of the logged step that it explains.
    pub logged: Vec<Option<usize>>,
    /// The number of steps that the reference evaluator has taken. Of the others, only the
    /// deliveries were checked.
    pub evaluated: usize,
}

/// A run that explains everything before a logged step, and what the node could do then.
#[derive(Debug, Clone)]
pub struct NearMiss {
    /// The run, without the attempted step.
    pub before: ExplainingRun,
    /// The facts that the node has kept from its last step.
    pub carried: BTreeSet<Fact>,
    /// The messages in flight to the node.
    pub in_flight: BTreeSet<Fact>,
    /// The logged messages with too few copies in flight. If there are any, the step cannot be
    /// taken.
    pub absent: BTreeSet<Fact>,
    /// The step that comes nearest to the logged one, or why it cannot be taken.
    pub step: Result<StepRecord, StepError>,
    /// The logged messages that this step does not send.
    pub unsent: BTreeSet<LocatedFact>,
    /// The messages that this step sends and the log lacks, if the log claims to have all.
    pub unlogged: BTreeSet<LocatedFact>,
    /// What this step leaves behind of the parts that the log lists exactly. `None` if there is no
    /// such step, or a rule fails on that state.
    pub state: Option<ExactState>,
}

/// A rule that fails with a runtime error. This may be why no run explains the log.
#[derive(Debug)]
pub struct ConformFailure {
    /// The error, and a run that leads to it.
    pub report: RuntimeFailure,
    /// The program, with the inputs of the log.
    pub program: Program,
    /// As in [`ExplainingRun::instance`].
    pub instance: Option<String>,
    /// The index of the logged step in which the rule fails. `None` if the log does not have this
    /// step.
    pub logged: Option<usize>,
}
