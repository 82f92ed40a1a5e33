//! Decides whether the *contents* of a stream are the same in every fair run of an instance. The
//! contents are all facts that the stream ever carries. If they differ, the answer has two runs.
//!
//! **Method.** If a relation has an exact persistence rule, it eventually holds all facts that ever
//! arrived. For any other relation, a *record* is added: a relation that keeps these facts. No rule
//! of the program reads the record, so the runs stay the same. The contents are the facts of the
//! record that become permanently true.
//!
//! Runs that were found with the record are replayed without it. The fact must hold in some step of
//! one run, and in no step of the other, however often its loop repeats.
//!
//! **Columns that merge.** The record merges in the same way. So the contents have one value for
//! each key: the join of all values that the stream ever carries.
//!
//! **States.** Rules may keep a relation and later remove facts from it. Then there are two
//! questions: whether the same facts ever arrive, and whether the same facts eventually remain. For
//! example, two copies that overwrite a value may both see all values, and still end with different
//! ones.

use analysis::analyse;
use dedalus::program::{
    Atom, Destination, Expr, Fact, Head, HeadTerm, Kind, LocatedFact, NodeId, Program, Relation,
    RelationId, Rule, RuleKind, Term, VariableId,
};
use dedalus::schedule::Schedule;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use semantics::replay::{LassoRun, check_lasso};
use std::collections::{BTreeMap, BTreeSet};
use verify::statistics::SearchStatistics;
use verify::{Answer, Basis, Plan, Problem, RuntimeFailure, Verdict, decide};

/// The result of exploring the contents of a stream.
#[derive(Debug, Clone)]
pub struct Contents {
    /// Whether the contents are the same in every run.
    pub found: Found,
    /// Search statistics.
    pub search: SearchStatistics,
}

/// Whether the contents of a stream are the same in every run.
#[derive(Debug, Clone)]
pub enum Found {
    /// They are the same. Either a theorem shows it for all instances, or every message order of
    /// this instance was explored.
    Same(Basis),
    /// They differ in two runs.
    Different(Box<Difference>),
    /// A limit was reached before two runs were found that differ.
    Open(Bound),
}

/// How two runs differ in a fact.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Claim {
    /// The stream carries the fact in the first run, and never in the second.
    Carried,
    /// The fact becomes permanently true in the first run (semantics §3), but not in the second.
    Ultimate,
}

/// Two replayed fair runs with different contents.
#[derive(Debug, Clone)]
pub struct Difference {
    /// How the runs differ in the fact.
    pub claim: Claim,
    /// The fact.
    pub fact: LocatedFact,
    /// The schedules of the runs.
    pub schedules: [Schedule; 2],
    /// The runs, replayed with the reference evaluator.
    pub runs: [LassoRun; 2],
}

impl Claim {
    /// Returns whether the statement about the first run is true of a run.
    fn holds(self, program: &Program, run: &LassoRun, fact: &LocatedFact) -> bool {
        match self {
            Claim::Ultimate => run.holds(fact),
            Claim::Carried => carried(program, run, fact),
        }
    }
}

/// Returns whether a stream carries a fact in some step of a run. If the last column merges, all
/// values that the stream ever carries for the same key are joined, and the result must be the
/// value of the fact.
fn carried(program: &Program, run: &LassoRun, fact: &LocatedFact) -> bool {
    let records = run.records.iter().filter(|record| record.node == fact.node);
    let mut facts = records
        .flat_map(|record| &record.derived)
        .filter(|other| other.relation == fact.fact.relation);
    let (Some(lattice), Some((value, key))) =
        (&program.relation(fact.fact.relation).lattice, fact.fact.values.split_last())
    else {
        return facts.any(|other| *other == fact.fact);
    };
    let of_cell =
        facts.filter_map(|other| other.values.split_last().filter(|(_, other)| *other == key));
    let joined = of_cell.map(|(value, _)| *value).reduce(|a, b| lattice.join(a, b).unwrap_or(a));
    joined == Some(*value)
}

/// A question about the contents of a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Asked {
    /// The relation that the stream carries.
    pub relation: RelationId,
    /// Whether rules may remove facts of the relation. Then the facts that eventually remain are
    /// compared, too.
    pub lasts: bool,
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
    asked: Asked,
    budget: &Budget,
    plan: Plan,
    watch: &mut dyn FnMut(Progress),
) -> Result<Contents, Box<RuntimeFailure>> {
    if let Err(bound) = budget.check() {
        return Ok(Contents { found: Found::Open(bound), search: SearchStatistics::default() });
    }
    let relation = asked.relation;
    let mut explore = |explored: &Program, claim: Claim| -> Result<Contents, Box<RuntimeFailure>> {
        let answer = decide(&Problem::new(explored, &analyse(explored)), plan, budget, watch)?;
        let search = answer.known.statistics;
        let found = match (answer.verdict, answer.basis) {
            (Verdict::Diffluent, _) => {
                Found::Different(Box::new(difference(program, (relation, claim), answer, budget)))
            }
            (Verdict::Confluent, basis) => Found::Same(basis),
            (_, Basis::Bound(bound)) => Found::Open(bound),
            (_, Basis::Explored | Basis::Runs | Basis::Theorem(_)) => {
                unreachable!("internal error: an answer without a bound is open")
            }
        };
        Ok(Contents { found, search })
    };
    let carried = explore(&recorded(program, relation), Claim::Carried)?;
    if !asked.lasts || matches!(carried.found, Found::Different(_)) {
        return Ok(carried);
    }
    let in_the_end = explore(&watched(program, relation), Claim::Ultimate)?;
    let mut search = carried.search;
    search.add(&in_the_end.search);
    let found = match (carried.found, in_the_end.found) {
        (_, different @ Found::Different(_)) => different,
        (open @ Found::Open(_), _) | (_, open @ Found::Open(_)) => open,
        (Found::Same(Basis::Theorem(_)), same) | (same, _) => same,
    };
    Ok(Contents { found, search })
}

/// Replays the two runs of an answer without the record.
fn difference(
    program: &Program,
    (relation, claim): (RelationId, Claim),
    answer: Answer,
    budget: &Budget,
) -> Difference {
    let witness = answer.witness.expect("internal error: two runs differ, and there is no witness");
    let patient = Budget { max_facts: budget.max_facts, ..Budget::default() };
    let replay = |schedule: &Schedule| match check_lasso(program, schedule, &patient) {
        Ok(run) => run,
        Err(error) => {
            panic!("internal error: a witness does not replay: {}", error.describe(program))
        }
    };
    let runs = [replay(&witness.schedules[0]), replay(&witness.schedules[1])];
    let fact = LocatedFact { fact: Fact { relation, ..witness.fact.fact }, ..witness.fact };
    assert!(
        claim.holds(program, &runs[0], &fact) && !claim.holds(program, &runs[1], &fact),
        "internal error: two runs do not differ in the contents of a stream as claimed"
    );
    Difference { claim, fact, schedules: witness.schedules, runs }
}

/// Returns the program with `relation` as its only output, and without properties and observers.
fn watched(program: &Program, relation: RelationId) -> Program {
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
fn recorded(program: &Program, relation: RelationId) -> Program {
    let mut recorded = watched(program, relation);
    let kept = |rule: &Rule| rule.head.relation == relation && rule.is_exact_persistence();
    if program.rules.iter().any(kept) {
        return recorded;
    }
    let record = RelationId(
        u32::try_from(program.relations.len()).expect("fewer relations than bytes of a program"),
    );
    let source = program.relation(relation);
    recorded.relations.push(Relation {
        // No program can contain a relation with this name.
        name: format!("all that {} carries", source.name),
        kind: Kind::Idb,
        builtin: false,
        normalised: false,
        ..source.clone()
    });
    recorded.rules.push(copying(source, RuleKind::Deductive, relation, record));
    recorded.rules.push(copying(source, RuleKind::Inductive, record, record));
    recorded.strata.push(program.strata[relation.0 as usize]);
    recorded.observer_strata.push(0);
    recorded.integers.push(program.integers[relation.0 as usize].clone());
    recorded.outputs = vec![record];
    recorded
}

/// Returns the rule `to(X̄) :- from(X̄)`.
fn copying(source: &Relation, kind: RuleKind, from: RelationId, to: RelationId) -> Rule {
    let variables = || (0..source.arity as u32).map(VariableId);
    let span = source.span;
    Rule {
        kind,
        head: Head {
            relation: to,
            destination: Destination::Here,
            terms: variables().map(|variable| HeadTerm::Expr(Expr::Variable(variable))).collect(),
            span,
        },
        location: None,
        positive: vec![Atom {
            relation: from,
            terms: variables().map(Term::Variable).collect(),
            exact: false,
            time: None,
            span,
        }],
        conditions: Vec::new(),
        negative: Vec::new(),
        variables: variables().map(|variable| format!("X{}", variable.0 + 1)).collect(),
        can_err: false,
        span,
    }
}

/// How two copies of a component differ in one run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Apart {
    /// The index of the run: 0 or 1.
    pub run: usize,
    /// The copy that has more facts.
    pub one: NodeId,
    /// The other copy.
    pub other: NodeId,
    /// A fact that the first copy puts on the stream in this run, and the other copy never does.
    /// Includes its addressee.
    pub answers: Option<LocatedFact>,
    /// A fact that the first copy keeps forever, and the other copy does not.
    pub keeps: Option<Fact>,
}

/// Returns how the copies of a component at `nodes` differ in the two runs. They may differ in the
/// facts that they put on the stream, or in the facts of the relations `kept` that they keep
/// forever. For each run, the result has the first two copies that differ. Copies whose state
/// differs come first, because this difference is permanent.
pub fn apart(
    program: &Program,
    difference: &Difference,
    nodes: &[NodeId],
    kept: &[RelationId],
) -> Vec<Apart> {
    let relation = difference.fact.fact.relation;
    let sent = program
        .rules
        .iter()
        .any(|rule| rule.head.relation == relation && rule.kind == RuleKind::Async);
    let mut found = Vec::new();
    for (number, run) in difference.runs.iter().enumerate() {
        // The facts are compared without their addressee, which is only reported.
        let answers = |node: NodeId| -> BTreeMap<&Fact, NodeId> {
            let mut found = BTreeMap::new();
            for record in run.records.iter().filter(|record| record.node == node) {
                let to_others =
                    record.sent.iter().filter(|_| sent).map(|sent| (&sent.fact, sent.node));
                let here = record.derived.iter().filter(|_| !sent).map(|fact| (fact, node));
                for (fact, to) in
                    to_others.chain(here).filter(|(fact, _)| fact.relation == relation)
                {
                    found.entry(fact).or_insert(to);
                }
            }
            found
        };
        let state = |node: NodeId| -> BTreeSet<Fact> {
            let here = run
                .ultimate
                .iter()
                .filter(|fact| fact.node == node && kept.contains(&fact.fact.relation));
            here.map(|fact| fact.fact.clone()).collect()
        };
        let pairs = nodes.iter().flat_map(|&one| nodes.iter().map(move |&other| (one, other)));
        let differing = pairs.filter_map(|(one, other)| {
            let theirs = answers(other);
            let more = answers(one).into_iter().find(|(fact, _)| !theirs.contains_key(fact));
            let answers = more.map(|(fact, node)| LocatedFact { node, fact: fact.clone() });
            let keeps = state(one).difference(&state(other)).next().cloned();
            (answers.is_some() || keeps.is_some()).then_some(Apart {
                run: number,
                one,
                other,
                answers,
                keeps,
            })
        });
        found.extend(differing.min_by_key(|apart| apart.keeps.is_none()));
    }
    found
}
