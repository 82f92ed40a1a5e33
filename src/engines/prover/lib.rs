//! Dedalus rules as formulas: proofs for all instances of a program.
//!
//! A search explores one *instance*, which is one network with its input facts. This crate reasons
//! about many at once:
//!
//! - [`prove`] shows properties and confluence for every network and every input that the
//!   assumptions of a program allow.
//! - [`lattice_laws`] proves that a declared join is associative, commutative and idempotent.
//!
//! Only [`smt`] calls a solver. No proof rests on a search or on a simulated run, so proofs and
//! searches can check each other. Nor may a proof rest on the network and the facts that the file
//! happens to have, which `clippy.toml` enforces.
//!
//! # How a proof works
//!
//! Axioms state what is true of a whole run: each fact has a cause, each true body has its head,
//! and each message was sent before it arrived (`theories/runs.smt2`). Every real run is a model of
//! them, so if they contradict a violation, then no run has one. Only such a *refutation* counts as
//! a result, which is why leaving out axioms is always sound.
//!
//! A module uses only those that are listed before it, which a test checks.
//!
//! | Module | What it does |
//! |---|---|
//! | [`theory`] | Has the text of the axioms. |
//! | [`translate`] | Turns the program into predicates with sorts, and clauses. |
//! | [`encoding`] | Writes a few steps as static clauses. |
//! | [`cubes`] | Builds, matches and prints the conjunctions that invariants forbid. |
//! | [`axioms`] | States the axioms about one run of the clauses. |
//! | [`system`] | Describes the program as a transition system. |
//! | [`rations`] | Says how much work everything gets, and in which order. |
//! | [`meter`] | Counts that work, and passes queries to [`smt`]. |
//! | [`context`] | Has the task and its translation, which nothing changes. |
//! | [`obstacle`] | Says which goals and rules the prover cannot handle. |
//! | [`counterexample`] | Describes why a proof has failed. |
//! | [`claims`] | Keeps the ledger of what is proved so far. |
//! | [`confluence`] | Divides confluence into claims about single relations. |
//! | [`instances`] | Generates and simulates small instances. |
//! | [`guess`] | Proposes lemmas, which must then be proved. |
//! | [`rule`] | Defines what a proof rule is, and **says how to add one**. |
//! | [`support`] | Works out the assumptions and the proof rules that a proof uses. |
//! | [`induction`] | Finds the inductive invariants that obligations about steps need. |
//! | [`rules`] | Has the proof rules, and their table. |
//! | [`schedule`] | Gives the rules their turns. |
//! | [`certificate`] | Writes the queries of a proof, and checks that they are about a program. |
//! | [`report`] | Sums up an attempt. |
//! | [`audit`] | Tests what a finished proof took for granted against real runs. |
//! | [`lattice_laws`] | Proves the laws of declared joins. |
//!
//! # Faults
//!
//! The axioms for `never` do not say that messages arrive or that nodes go on, so such a proof
//! covers lost messages and crashes. It covers duplications unless it uses the axiom that each copy
//! of a message arrives once. It covers restarts only if the program declares them. The axioms
//! about fair runs and catch-up allow no faults, whereas commuting updates and quiescence say which
//! faults they cover. `drift` and `timely` only remove runs, and are not used. Only the transition
//! [`system`] uses `--faulty`, only it and catch-up use `fifo`, and only commuting updates use
//! `causal`.
//!
//! # Example
//!
//! On any network, a node gets answers only from those that it has asked:
//!
//! ```
//! use prover::obstacle::{ProofObstacle, obstacle};
//! use prover::{ProofLimits, ProofStatus, ProofTask, prove};
//! use semantics::budget::Budget;
//!
//! let text = "
//!     nodes a, b; never unasked; keep asked;
//!     start(#a, b)@1;
//!     asked(#N, P) :- start(#N, P);
//!     ping(#P, N)@async :- start(#N, P);
//!     pong(#N, P)@async :- ping(#P, N);
//!     unasked(P) :- pong(P), notin asked(P);";
//! let program = model::program(text).expect("the program is valid");
//! let analysis = classifier::analyze(&program);
//!
//! let task = ProofTask {
//!     program: &program,
//!     analysis: &analysis,
//!     properties: &[0],
//!     outcome: false,
//!     theory: prover::theory::RUNS,
//! };
//! let report = prove(task, ProofLimits::FIRST, &Budget::default());
//! let is_proved = matches!(report.properties[..], [(0, ProofStatus::Proved(_))]);
//!
//! // Without the feature `z3`, nothing is proved.
//! let has_solver = obstacle(task, Some(0)) != Some(ProofObstacle::NoSolver);
//! assert_eq!(is_proved, has_solver);
//! ```

pub mod audit;
mod axioms;
pub mod certificate;
mod claims;
mod confluence;
mod context;
mod counterexample;
mod cubes;
mod encoding;
mod guess;
mod induction;
pub mod instances;
pub mod lattice_laws;
mod meter;
pub mod obstacle;
mod rations;
mod report;
mod rule;
mod rules;
mod schedule;
mod support;
mod system;
pub mod theory;
mod translate;

pub use context::ProofTask;
pub use counterexample::{CandidateCounterexample, CounterexampleLine, Remark, Remedy};
pub use guess::{SimulatedViolation, refute_hints};
pub use induction::lemmas::HintStatus;
pub use meter::work_so_far;
pub use rations::ProofLimits;
pub use report::{ProofStatus, ProverReport};
pub use schedule::takes_route;
pub use support::{FaultCoverage, ProofBasis};
pub use translate::roles;
pub use translate::rules::ProofAssumption;

use confluence::arguments::output_claims;
use context::Context;
use dedalus::program::{Feature, Program};
use obstacle::program_obstacle;
use rations::EXPLANATION_WORK;
use rule::Prover;
use rules::commutativity::ByCommuting;
use schedule::Schedule;
use semantics::budget::Budget;
use smt::ground::{IS_AVAILABLE, with_fresh_context};

/// Whether this build includes Z3.
pub const HAS_SOLVER: bool = IS_AVAILABLE;

/// Returns whether some goals of a program with this feature can be proved.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // These only remove runs.
        SortedSends | Causal | Durations => true,
        Serial | Fifo | Drift | Timers | Inputs | History | Lattices => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Reachable => true,
        // With these, the axioms about fair runs do not apply ([`covers_fair_runs`]).
        Omissions | Crashes | SeenCrashes | Restarts | Duplications | Timely | Must => true,
        // Connections are rules, and a disconnect is an input that comes finitely often.
        Connections | Disconnects => true,
        // The axioms say that each message comes from a step.
        CrashNotices => false,
    }
}

/// Returns all that a proof about a program may assume. Each proof lists the part that it uses.
pub fn available_assumptions(program: &Program) -> Vec<ProofAssumption> {
    let assumptions = translate::translate(program).assumptions;
    assumptions.into_iter().map(|(assumption, _)| assumption).collect()
}

/// Tries to prove the goals of a task, for all instances in which no rule fails with a runtime
/// error.
///
/// The result is empty if this build has no solver, or if the program as a whole has an
/// [obstacle](obstacle::ProofObstacle).
pub fn prove(task: ProofTask<'_>, limits: ProofLimits, budget: &Budget) -> ProverReport {
    if !IS_AVAILABLE || program_obstacle(task, limits.skipped_obligation).is_some() {
        return ProverReport::default();
    }
    with_fresh_context(|| {
        let context = Context::new(task, limits, budget);
        let mut schedule = Schedule::new(&context);
        let agreement = schedule.follow();
        report::finish(schedule, agreement)
    })
}

/// Explains why confluence or convergence fails, by a state and some updates that do not commute.
///
/// Returns `None` unless a simulated run reaches this state, because the first proof obligation to
/// fail need not be the real reason.
pub fn explain(task: ProofTask<'_>, budget: &Budget) -> Option<CandidateCounterexample> {
    let has_goals = task.outcome || !task.properties.is_empty();
    if !IS_AVAILABLE || !has_goals || program_obstacle(task, None).is_some() {
        return None;
    }
    with_fresh_context(|| {
        let limits = ProofLimits { work: EXPLANATION_WORK, ..ProofLimits::FIRST };
        let context = Context::new(task, limits, budget);
        let mut prover = Prover::new(&context);

        let ledger = &mut prover.ledger;
        let mut claims = Vec::from_iter(ledger.property_claims());
        if task.outcome {
            claims.extend(output_claims(ledger));
        }
        let claim = claims.into_iter().find(|&claim| {
            ledger.is_about_fair_runs(claim) && ledger.depends_on_mutable_state(claim)
        })?;

        let mut rule = ByCommuting { work_for_guesses: limits.query, ..ByCommuting::default() };
        prover.apply(&mut rule, &[claim]);
        prover.ledger[claim].counterexample.take().filter(|it| it.is_reached == Some(true))
    })
}
