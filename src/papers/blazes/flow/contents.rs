//! Decides whether the *contents* of a stream are the same in every fair run of an instance. The
//! contents are all facts that the stream ever carries. If they differ, the answer has two runs.
//!
//! **Reduction to confluence.** We add a *history relation* that accumulates all facts of the
//! stream, and make it the only output. It is a history variable in the sense of Abadi and Lamport
//! (*The Existence of Refinement Mappings*, Theoretical Computer Science, 1991): no rule of the
//! program reads it, so the runs stay the same. The contents are then exactly the facts that become
//! permanently true. A relation with an exact persistence rule is its own history.
//!
//! For example, node `a` sends `p()` and `q()` to node `b`, which has the first of these rules:
//!
//! ```text
//! both() :- p(), q();
//! history() :- both();          // added
//! history()@next :- history();  // added
//! ```
//!
//! If each message is sent once, `both()` never becomes permanently true. But `history()` does if
//! the messages arrive together, so two runs have different outcomes.
//!
//! Such runs are replayed on the original program. The fact must hold in some step of one run, and
//! in no step of the other, however often its loop repeats.
//!
//! **Lattices.** If the last column merges, so does that of the history. The contents then have one
//! value for each key: the join of all values that the stream ever carries.
//!
//! **Mutable state.** Rules may keep a relation and later remove facts from it. Then there are two
//! questions: whether the same facts ever arrive, and whether the same facts eventually remain. For
//! example, two replicas that overwrite a value may both see all values, and still end with
//! different ones.

mod replicas;

pub use replicas::{ReplicaMismatch, compare_replicas};

use classifier::analyze;
use dedalus::program::{
    Atom, Fact, LocatedFact, Program, Relation, RelationId, RelationKind, Rule, RuleKind, Term,
    VariableId,
};
use dedalus::schedule::Schedule;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use semantics::replay::{LassoRun, check_lasso};
use verify::statistics::SearchStatistics;
use verify::{Basis, Plan, Problem, ProblemAnswer, RuntimeFailure, Verdict, decide};
use witness::decision::Decision;

/// The result of exploring the contents of a stream.
#[derive(Debug, Clone)]
pub struct ExploredContents {
    /// Whether the contents are the same in every run.
    pub determinism: StreamDeterminism,
    /// Search statistics.
    pub search: SearchStatistics,
}

/// Whether the contents of a stream are the same in every run.
#[derive(Debug, Clone)]
pub enum StreamDeterminism {
    /// They are the same. Either a theorem shows it for all instances, or every message order of
    /// this instance was explored.
    Same(Basis),
    /// They differ in two runs.
    Different(Box<ContentsDifference>),
    /// A limit was reached before two runs were found that differ.
    Open(Bound),
}

/// How two runs differ in a fact.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ContentsComparison {
    /// The stream carries the fact in the first run, and never in the second.
    Carried,
    /// The fact becomes permanently true in the first run (semantics §3), but not in the second.
    Ultimate,
}

/// Two replayed fair runs with different contents.
#[derive(Debug, Clone)]
pub struct ContentsDifference {
    /// How the runs differ in the fact.
    pub claim: ContentsComparison,
    /// The fact.
    pub fact: LocatedFact,
    /// The schedules of the runs.
    pub schedules: [Schedule; 2],
    /// The runs, replayed with the reference evaluator.
    pub runs: [LassoRun; 2],
    /// The one choice in which they differ, if they could be narrowed to it.
    pub decision: Option<Decision>,
}

impl ContentsComparison {
    /// For `Carried`, returns whether the stream ever carries the fact in this run. For `Ultimate`,
    /// returns whether the fact becomes permanently true.
    fn holds(self, program: &Program, run: &LassoRun, fact: &LocatedFact) -> bool {
        match self {
            ContentsComparison::Ultimate => run.holds(fact),
            ContentsComparison::Carried => is_ever_carried(program, run, fact),
        }
    }
}

/// Returns whether a stream carries a fact in some step of a run. If the last column merges, all
/// values that the stream ever carries for the same key are joined, and the result must be the
/// value of the fact.
fn is_ever_carried(program: &Program, run: &LassoRun, located: &LocatedFact) -> bool {
    let fact = &located.fact;
    let steps = run.records.iter().filter(|step| step.node == located.node);
    let mut carried =
        steps.flat_map(|step| &step.derived).filter(|derived| derived.relation == fact.relation);

    if let Some(lattice) = &program.relation(fact.relation).lattice
        && let Some((&expected, key)) = fact.values.split_last()
    {
        let joined = carried
            .filter_map(|derived| derived.values.split_last())
            .filter(|&(_, derived_key)| derived_key == key)
            .map(|(&value, _)| value)
            .reduce(|a, b| lattice.join(a, b).unwrap_or(a));
        joined == Some(expected)
    } else {
        carried.any(|derived| derived == fact)
    }
}

/// A question about the contents of a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ContentsQuery {
    /// The relation that the stream carries.
    pub relation: RelationId,
    /// Whether to compare the facts that eventually remain too, which matters if rules can remove
    /// facts of the relation.
    pub compare_ultimate: bool,
}

/// Explores the contents of a stream.
///
/// # Errors
/// If a rule fails with a runtime error in some reachable step.
///
/// # Panics
/// If evidence does not replay. An internal error is better than a wrong answer.
pub fn contents(
    program: &Program,
    query: ContentsQuery,
    budget: &Budget,
    plan: Plan,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<ExploredContents, Box<RuntimeFailure>> {
    if let Err(bound) = budget.check() {
        return Ok(ExploredContents {
            determinism: StreamDeterminism::Open(bound),
            search: SearchStatistics::default(),
        });
    }

    let carried =
        compare_runs(program, query.relation, ContentsComparison::Carried, budget, plan, watch)?;
    if !query.compare_ultimate || matches!(carried.determinism, StreamDeterminism::Different(_)) {
        return Ok(carried);
    }
    let ultimate =
        compare_runs(program, query.relation, ContentsComparison::Ultimate, budget, plan, watch)?;

    let mut search = carried.search;
    search.add(&ultimate.search);
    let determinism = match (&carried.determinism, &ultimate.determinism) {
        (_, StreamDeterminism::Different(_)) => ultimate.determinism,
        (StreamDeterminism::Open(_), _) => carried.determinism,
        (_, StreamDeterminism::Open(_)) => ultimate.determinism,
        // Both say `Same`. Report the weaker basis, which is a theorem only if both are.
        (StreamDeterminism::Same(Basis::Theorem(_)), _) => ultimate.determinism,
        _ => carried.determinism,
    };
    Ok(ExploredContents { determinism, search })
}

/// Looks for two runs that differ in `relation` in the way that `claim` describes.
fn compare_runs(
    program: &Program,
    relation: RelationId,
    claim: ContentsComparison,
    budget: &Budget,
    plan: Plan,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<ExploredContents, Box<RuntimeFailure>> {
    let instrumented = match claim {
        ContentsComparison::Carried => with_history_output(program, relation),
        ContentsComparison::Ultimate => with_only_output(program, relation),
    };
    let answer =
        decide(&Problem::new(&instrumented, &analyze(&instrumented)), plan, budget, watch)?;

    let search = answer.known.statistics;
    let determinism = match (answer.verdict, answer.basis) {
        (Verdict::Diffluent, _) => StreamDeterminism::Different(Box::new(replay_witness(
            program, relation, claim, answer, budget,
        ))),
        (Verdict::Confluent, basis) => StreamDeterminism::Same(basis),
        (_, Basis::Bound(bound)) => StreamDeterminism::Open(bound),
        (_, Basis::Explored | Basis::Runs | Basis::Theorem(_)) => {
            unreachable!("internal error: an answer without a bound is open")
        }
    };
    Ok(ExploredContents { determinism, search })
}

/// Replays the two runs of an answer on the original program, and asserts that they differ.
fn replay_witness(
    program: &Program,
    relation: RelationId,
    claim: ContentsComparison,
    answer: ProblemAnswer,
    budget: &Budget,
) -> ContentsDifference {
    let witness = answer.witness.expect("internal error: two runs differ, and there is no witness");
    // The replay must finish even if the search has used up the time.
    let replay_budget = Budget { max_facts: budget.max_facts, ..Budget::default() };
    let replay = |schedule: &Schedule| match check_lasso(program, schedule, &replay_budget) {
        Ok(run) => run,
        Err(error) => {
            panic!("internal error: a witness does not replay: {}", error.describe(program))
        }
    };
    let runs = [replay(&witness.schedules[0]), replay(&witness.schedules[1])];

    // The witness may name the history relation, which the original program does not have.
    let fact = LocatedFact { fact: Fact { relation, ..witness.fact.fact }, ..witness.fact };
    assert!(
        claim.holds(program, &runs[0], &fact) && !claim.holds(program, &runs[1], &fact),
        "internal error: two runs do not differ in the contents of a stream as claimed"
    );
    ContentsDifference {
        claim,
        fact,
        schedules: witness.schedules,
        runs,
        decision: witness.decision,
    }
}

/// Returns the program with `relation` as its only output, and without properties and observers.
fn with_only_output(program: &Program, relation: RelationId) -> Program {
    Program {
        choices: Vec::new(),
        properties: Vec::new(),
        observers: Vec::new(),
        outputs: vec![relation],
        outputs_declared: true,
        ..program.clone()
    }
}

/// Returns the program with the contents of `relation` as its only output.
fn with_history_output(program: &Program, relation: RelationId) -> Program {
    let mut instrumented = with_only_output(program, relation);
    let persists_relation =
        |rule: &Rule| rule.head.relation == relation && rule.is_exact_persistence();
    if program.rules.iter().any(persists_relation) {
        return instrumented;
    }

    let history = RelationId(
        u32::try_from(program.relations.len()).expect("fewer relations than bytes of a program"),
    );
    let source = program.relation(relation);
    instrumented.relations.push(Relation {
        // No program can contain a relation with this name.
        name: format!("all that {} carries", source.name),
        kind: RelationKind::Idb,
        builtin: false,
        normalised: false,
        ..source.clone()
    });

    instrumented.rules.push(copy_rule(source, RuleKind::Deductive, relation, history));
    instrumented.rules.push(copy_rule(source, RuleKind::Inductive, history, history));
    // These tables are indexed by relation, so each needs an entry for the history.
    instrumented.strata.push(program.strata[relation]);
    instrumented.observer_strata.push(0);
    instrumented.integers.push(program.integers[relation].clone());
    instrumented.outputs = vec![history];
    instrumented
}

/// Returns the rule `to(X̄) :- from(X̄)` of the given kind, with the arity and span of `source`.
fn copy_rule(source: &Relation, kind: RuleKind, from: RelationId, to: RelationId) -> Rule {
    let terms = VariableId::range(source.arity).map(Term::Variable);
    let positive = vec![Atom::new(from, terms, source.span)];
    Rule { kind, positive, ..Rule::over_variables(to, source.arity, source.span) }
}
