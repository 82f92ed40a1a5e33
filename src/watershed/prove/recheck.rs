//! Checks the certificate of an earlier proof against a program (`prove --recheck`).
//!
//! [`prover::certificate`] derives the axioms again and says which goals follow if no query has a
//! model. What remains is to ask the solvers, and to find a claim for each goal. A goal that a
//! theorem or a run has shown has no queries, so it is decided again by Watershed itself, and the
//! answer lists it as unchecked.

use crate::prove::grounds::{RULE, WITHOUT_QUERY, goal_name, rule_texts};
use dedalus::source::SourceMap;
use prover::certificate::{Contents, Flaw};
use prover::smt::{cvc5, script};
use prover::{Task, audit, certificate};
use semantics::budget::{Bound, Budget};
use verify::knowledge::Reason;
use verify::problem::Goals;
use verify::{Goal, GoalStatus, Plan, Problem, decide};

/// Why a certificate is not accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Objection {
    /// It does not prove the goals of the program.
    Refused(Flaw),
    /// A limit was reached, or a solver gave up.
    Inconclusive(Bound),
}

/// A certificate that proves all goals of a program.
#[derive(Debug, Clone, Default)]
pub struct Accepted {
    /// Its queries and assumptions. `unchecked` includes the goals that have no queries.
    pub contents: Contents,
    /// The names of the solvers that have refuted all its queries.
    pub solvers: Vec<&'static str>,
    /// How far the audit of its proofs got.
    pub audit: audit::Audit,
    /// The goals of the program that were not asked about.
    pub skipped: Vec<String>,
}

/// Checks that a certificate proves all goals of `problem`, whose program was read from `sources`.
///
/// # Errors
/// Returns the first flaw of the certificate, or the limit that was reached.
pub fn recheck(
    problem: &Problem<'_>,
    sources: &SourceMap,
    text: &str,
    budget: &Budget,
) -> Result<Accepted, Objection> {
    // Whatever fails after the budget has ended says nothing about the certificate.
    let object =
        |flaw| budget.check().map_or_else(Objection::Inconclusive, |()| Objection::Refused(flaw));
    let Problem { program, analysis, .. } = problem;
    if problem.goals.are_only_reachable(program) {
        let message = "there is nothing to prove, since the only goals are `reachable`".to_string();
        return Err(Objection::Refused(Flaw { line: None, message }));
    }
    same_rules(&rule_texts(program, sources), text).map_err(object)?;
    let task =
        Task { program, analysis, properties: &[], outcome: false, theory: prover::theory::RUNS };
    let mut contents = certificate::read(task, text, budget).map_err(object)?;
    for goal in problem.goals.iter() {
        let has_claim = match goal {
            Goal::Outcome => contents.outcome,
            Goal::Property(index) => contents.properties.contains(&index),
        };
        if !has_claim {
            contents.unchecked.push(decide_again(problem, goal, text, budget).map_err(object)?);
        }
    }
    let solvers = solve(&contents, budget)?;
    let properties: Vec<usize> = contents.properties.iter().copied().collect();
    let task = Task { properties: &properties, outcome: contents.outcome, ..task };
    let mut audit = audit::Audit::default();
    if contents.outcome || !properties.is_empty() {
        let contradicted =
            |why| object(Flaw { line: None, message: format!("internal error: {why}") });
        audit = audit::cross_examine(task, true, budget).map_err(contradicted)?;
    }
    budget.check().map_err(Objection::Inconclusive)?;

    let all = Problem::new(program, analysis).for_any_inputs().goals;
    let skipped = all.iter().filter(|&goal| problem.goals.iter().all(|asked| asked != goal));
    Ok(Accepted {
        contents,
        solvers,
        audit,
        skipped: skipped.map(|goal| goal_name(program, goal)).collect(),
    })
}

/// Compares the rules that a certificate lists with those of the program. The axioms are compared
/// anyway, but this also notices a change that no query sees, and names the rule.
fn same_rules(rules: &[String], text: &str) -> Result<(), Flaw> {
    let listed =
        (1..).zip(text.lines()).filter_map(|(line, text)| Some((line, text.strip_prefix(RULE)?)));
    let listed: Vec<(usize, &str)> = listed.collect();
    let is_same = |one: &str, other: &str| one.replace(' ', "") == other.replace(' ', "");
    if let Some((line, rule)) =
        listed.iter().find(|(_, listed)| !rules.iter().any(|rule| is_same(rule, listed)))
    {
        return Err(Flaw::at(*line, format!("the program has no rule `{rule}`")));
    }
    match rules.iter().find(|rule| !listed.iter().any(|(_, listed)| is_same(rule, listed))) {
        Some(rule) => Err(Flaw {
            line: None,
            message: format!("it was written for a program without `{rule}`"),
        }),
        None => Ok(()),
    }
}

/// Decides a goal for which the certificate says that it needs no queries. Returns the goal with
/// the reason.
fn decide_again(
    problem: &Problem<'_>,
    goal: Goal,
    text: &str,
    budget: &Budget,
) -> Result<String, Flaw> {
    let name = goal_name(&problem.program, goal);
    let flaw = |what: &str| Flaw { line: None, message: format!("`{name}` {what}") };
    if !text.lines().any(|line| line.starts_with(&format!("; {name}: {WITHOUT_QUERY}"))) {
        return Err(flaw("has no claim"));
    }
    let properties = if let Goal::Property(index) = goal { vec![index] } else { Vec::new() };
    let alone =
        Problem { goals: Goals { outcome: goal == Goal::Outcome, properties }, ..problem.clone() };
    let budget =
        Budget { max_states: budget.max_states.min(super::question::STATES), ..budget.clone() };
    let answer = decide(&alone, Plan::RECHECK, &budget, &mut |_| ())
        .map_err(|_| flaw("leads to a runtime error"))?;
    match answer.goal_status(goal) {
        GoalStatus::Holds(Reason::Theorem(theorem)) => Ok(format!("{name}: {}", theorem.basis())),
        GoalStatus::Holds(Reason::Explored) if !answer.examples.is_empty() => {
            Ok(format!("{name}: a run shows it"))
        }
        _ => Err(flaw("does not follow without a query")),
    }
}

/// Gives each query to Z3, and to cvc5 if it is installed. Returns the names of the solvers.
fn solve(contents: &Contents, budget: &Budget) -> Result<Vec<&'static str>, Objection> {
    let gave_up = || Objection::Inconclusive(budget.check().err().unwrap_or(Bound::Solver));
    let require = |solver: &str, line: usize, answer: Option<script::Answer>| match answer {
        Some(script::Answer::Unsatisfiable) => Ok(()),
        Some(script::Answer::Satisfiable(_)) => {
            Err(Objection::Refused(Flaw::at(line, format!("{solver} finds a model of this query"))))
        }
        Some(script::Answer::Unknown(_)) => Err(gave_up()),
        None => Err(Objection::Refused(Flaw::at(line, format!("{solver} cannot read this query")))),
    };
    let queries = &contents.queries;
    if queries.is_empty() {
        return Ok(Vec::new());
    }
    for query in queries {
        require(
            "Z3",
            query.line,
            script::try_satisfiable(&query.script, query.assertions, script::WORK, budget),
        )?;
    }
    let scripts: Vec<&str> = queries.iter().map(|query| query.script.as_str()).collect();
    let Some(answers) = cvc5::satisfiable(&scripts, budget) else { return Ok(vec!["Z3"]) };
    for (query, answer) in queries.iter().zip(answers) {
        require("cvc5", query.line, Some(answer))?;
    }
    Ok(vec!["Z3", "cvc5"])
}
