//! Proves properties and confluence for every network and every input that the assumptions allow.
//!
//! **Method.** Axioms state what is true of a whole run: each fact has a cause, each true body has
//! its head, and each message was sent earlier (`theories/runs.smt2`). Each real run is a model of
//! them. So if they contradict a violation, no run has one ([`crate::smt::instantiation`]). Leaving
//! out axioms is always sound, and only a refutation counts.
//!
//! | File | Part |
//! |---|---|
//! | `translate`, `rules`, `sorts` | the program as predicates and clauses |
//! | [`obstacle`] | the goals and rules that the prover cannot handle |
//! | `axioms` | the axioms about one run |
//! | `snapshots` | the steps in which observers read a relation |
//! | `claims`, `parts` | what is to be proved, and the queries for it |
//! | `safety` | `never` and lemmas, by induction on the position in the run |
//! | `confluence` | two runs agree, relation by relation |
//! | `guess`, `samples`, [`instances`] | lemmas that no simulated run refutes. Runs only discard guesses. |
//! | `encoding`, `system` | a few steps as static clauses, and the program as a transition system |
//! | `induction`, `generalize`, `cubes` | inductive invariants over states, read off counterexamples |
//! | `commute` | convergence and confluence from updates that commute |
//! | `story`, `report` | why a proof fails, and what it rests on |
//! | [`certificate`] | the queries of a proof, and the check that they are about a program |
//! | [`audit`] | the check of a finished proof against real runs |
//!
//! **Faults.** The axioms for `never` do not say that messages arrive or that nodes go on. So such
//! a proof covers lost messages and crashes. It covers duplications unless it uses the one axiom
//! against them, and restarts if the program has them. The axioms about fair runs allow no faults,
//! whereas `commute` says which ones it covers. `drift` and `timely` only remove runs, and are not
//! used. `fifo` is used by `system` and `commute` alone.

pub mod audit;
mod axioms;
pub mod certificate;
mod claims;
mod commutativity;
mod counterexample;
mod induction;
pub mod instances;
pub mod lattice_laws;
pub mod obstacle;
pub mod path_conditions;
mod report;
pub mod smt;
pub mod theory;
mod translate;

pub use counterexample::{Line, Story};
pub use report::{Coverage, Proof};
pub use translate::rules::Assumption;

use crate::smt::ground::{IS_AVAILABLE, afresh};
use crate::smt::terms::Theory;
use analysis::theorem::Known;
use analysis::{Analysis, Theorem};
use claims::Prover;
use dedalus::program::{Feature, Program, RelationId};
use semantics::budget::Budget;

/// The theorem that answers name.
pub const THEOREM: Theorem = Theorem {
    name: "run-axioms",
    known: Known::Meaning,
    source: "`prove --certificate` writes its queries",
    argument: "Z3 derived the result from the rules and from axioms that hold in every run.",
};

/// Returns whether some goals of a program with this feature can be proved.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Timers | Inputs | History | Lattices => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Reachable => true,
        // With these, confluence is not proved ([`covers_fair_runs`]).
        Omissions | Crashes | SeenCrashes | Restarts | Duplications | Timely | Must => true,
    }
}

/// Returns whether the axioms about fair runs are true of a program, and say something about it.
pub fn covers_fair_runs(program: &Program) -> bool {
    let inputs_end = program.environment.inputs.iter().all(|rule| rule.limit.is_some());
    // A `must` rule has no limit. With infinitely many states, `timely` can remove all fair runs.
    inputs_end && !program.faults.allow_any() && !program.environment.timely
}

/// The limits of an attempt. About two million units of work take a second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The maximum work in all, apart from that for the rule of commuting updates.
    pub work: u64,
    /// The maximum work for that rule.
    pub commuting: u64,
    /// The maximum work for one query about a goal. Other queries get a part of it.
    pub query: u64,
    /// Whether to guess lemmas and invariants.
    pub guesses: bool,
    /// Whether to leave out claims that simulated runs refute. Tests turn this off, so that the
    /// solver sees false claims.
    pub simulates: bool,
    /// Whether to find out exactly what each proof rests on, and to write its certificate.
    pub certifies: bool,
    /// An obligation of commuting updates that a test leaves out, to show that it is needed.
    /// Release builds ignore this.
    pub without: Option<&'static str>,
}

impl Limits {
    /// The limits for a first attempt of `prove`.
    pub const FIRST: Limits = Limits {
        work: 5_000_000,
        commuting: 5_000_000,
        query: 2_000_000,
        guesses: false,
        simulates: true,
        certifies: true,
        without: None,
    };

    /// The limits for the last attempt of `prove`.
    pub const LAST: Limits = Limits {
        work: 100_000_000,
        commuting: 60_000_000,
        query: 24_000_000,
        guesses: true,
        simulates: true,
        certifies: true,
        without: None,
    };
}

/// What to prove.
#[derive(Debug, Clone, Copy)]
pub struct Task<'t> {
    /// The program. Its instance must satisfy its assumptions.
    pub program: &'t Program,
    /// The analysis of its rules.
    pub analysis: &'t Analysis,
    /// The indices of properties. Its other properties and its lemmas may be proved on the way.
    pub properties: &'t [usize],
    /// Whether to prove confluence.
    pub outcome: bool,
    /// The text of the axioms: [`crate::theory::RUNS`], or for tests a text with a mistake.
    pub theory: &'t str,
}

/// The result for one goal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Finding {
    /// The goal holds.
    Proved(Proof),
    /// There is no proof. The story says how the goal could fail, as far as the solver can tell.
    Open(Option<Story>),
}

impl Finding {
    /// Returns the proof, if there is one.
    pub fn proof(&self) -> Option<&Proof> {
        if let Finding::Proved(proof) = self { Some(proof) } else { None }
    }
}

impl Findings {
    /// Returns whether confluence is the only goal, and is proved without any assumption.
    pub fn is_unconditional(&self) -> bool {
        self.properties.is_empty()
            && self
                .of(None)
                .and_then(Finding::proof)
                .is_some_and(|proof| proof.assumptions.is_empty())
    }

    /// Removes the proofs, and keeps what was found out about the other goals.
    pub fn withdraw_proofs(&mut self) {
        self.properties.retain(|(_, finding)| finding.proof().is_none());
        self.outcome.take_if(|finding| finding.proof().is_some());
        self.hints.clear();
        self.certificate.clear();
    }

    /// Returns the result for a property, or with `None` for confluence.
    pub fn of(&self, property: Option<usize>) -> Option<&Finding> {
        property.map_or(self.outcome.as_ref(), |index| {
            Some(&self.properties.iter().find(|found| found.0 == index)?.1)
        })
    }
}

/// The result of an attempt.
#[derive(Debug, Clone, Default)]
pub struct Findings {
    /// The result for each property of the task, with its index. After a timeout or an interrupt,
    /// some may be missing.
    pub properties: Vec<(usize, Finding)>,
    /// The result for each of [`dedalus::program::Premises::hints`]. The story of a false one says
    /// that it is reached.
    pub hints: Vec<Finding>,
    /// The result for confluence, if the task asks for it.
    pub outcome: Option<Finding>,
    /// Without a proof of confluence: the first relation on which runs may differ.
    pub differing: Option<RelationId>,
    /// The scripts in SMT-LIB that show all proved goals, with [`Limits::certifies`]. In their
    /// comments, `@2:17` stands for the rule at offset 17 of file 2.
    pub certificate: String,
    /// The number of queries.
    pub queries: u64,
    /// The work that they took.
    pub work: u64,
}

/// Returns whether the axioms describe the runs of a program, and its assumptions are known to have
/// a model.
fn is_provable(task: Task<'_>) -> bool {
    obstacle::of_program(task).is_none()
}

/// Tries to prove the goals of a task, for all instances in which no rule fails with a runtime
/// error.
pub fn prove(task: Task<'_>, limits: Limits, budget: &Budget) -> Findings {
    let program = task.program;
    if !IS_AVAILABLE || !is_provable(task) {
        return Findings::default();
    }
    afresh(|| {
        let theory = Theory::read(task.theory);
        let mut prover = Prover::new(task, &theory, limits, budget);
        let hints = (0..prover.entries.len()).filter(|&claim| prover.entries[claim].hint.is_some());
        let goals: Vec<usize> = task
            .properties
            .iter()
            .filter_map(|&index| prover.claim_of(index))
            .chain(hints)
            .collect();
        prover.prove_safety(&goals);
        let outcome = task.outcome && covers_fair_runs(program);
        let mut agreement = prover.prove_fair(&goals, outcome);
        let is_open = |prover: &Prover<'_>| {
            goals.iter().any(|&goal| !prover.is_proved(goal) && !prover.converges_in_place(goal))
        };
        if limits.guesses && (is_open(&prover) || matches!(agreement, Some(Err(_)))) {
            prover.guess(&goals, matches!(agreement, Some(Err(_))));
            agreement = prover.prove_fair(&goals, outcome);
        }
        prover.findings(agreement)
    })
}

/// Explains a refutation of confluence or convergence by a state and some updates that do not
/// commute. It is returned only if a simulated run reaches it, because the first obligation to fail
/// need not be the reason.
pub fn explain(task: Task<'_>, budget: &Budget) -> Option<Story> {
    (IS_AVAILABLE && (task.outcome || !task.properties.is_empty()) && is_provable(task))
        .then_some(())?;
    afresh(|| {
        let theory = Theory::read(task.theory);
        let mut prover =
            Prover::new(task, &theory, Limits { work: 3_000_000, ..Limits::FIRST }, budget);
        let mut claims: Vec<usize> =
            task.properties.iter().filter_map(|&index| prover.claim_of(index)).collect();
        claims.extend(task.outcome.then(|| prover.output_claims()).into_iter().flatten());
        let claim = claims
            .into_iter()
            .find(|&claim| prover.entries[claim].claim.is_fair() && prover.is_in_place(claim))?;
        prover.prove_commuting(claim, Limits::FIRST.query);
        prover.entries[claim].story.take().filter(|story| story.is_reached == Some(true))
    })
}
