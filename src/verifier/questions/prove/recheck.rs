//! Checks the certificate of an earlier proof against a program (`prove --recheck`).
//!
//! [`prover::certificate`] derives the axioms again and says which goals follow if no query has a
//! model. What remains is to ask the solvers, and to check that each goal is among the
//! certificate's *claims*, the statements that its queries prove. A goal that a theorem or a run
//! has shown has no queries, so it is decided again by Watershed itself, and the answer lists it as
//! unchecked.

use crate::Settings;
use crate::prove::certificate::{RULE, WITHOUT_QUERY, written_rules};
use crate::view::goal_name;
use classifier::Theorem;
use dedalus::source::{FileId, SourceMap};
use itertools::Itertools;
use model::Model;
use prover::certificate::{CertificateContents, CertificateFlaw};
use prover::{ProofTask, audit, certificate};
use semantics::budget::{Bound, Budget};
use smt::{cvc5, script};
use std::collections::BTreeSet;
use syntax::lexer::lex;
use syntax::load::{load, pin_sources};
use syntax::token::TokenKind;
use verify::knowledge::HoldsBy;
use verify::problem::Goals;
use verify::read::AnalyzedProgram;
use verify::restriction::{self, Restriction};
use verify::{Goal, GoalStatus, Plan, Problem, decide};

/// How many sets of `input` declarations [`recheck_upgraded`] tries.
const MAX_NUMBERINGS: usize = 32;

/// Why a certificate is not accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CertificateObjection {
    /// It does not prove the goals of the program.
    Refused(CertificateFlaw),
    /// A limit was reached.
    Inconclusive(Bound),
    /// A solver failed or gave up.
    Undecided {
        /// The name of the solver.
        solver: &'static str,
        /// The line in which the query starts.
        line: usize,
        /// What the solver said.
        reason: String,
    },
}

/// A certificate that proves all goals of a program.
#[derive(Debug, Clone, Default)]
pub struct AcceptedCertificate {
    /// Its queries and proofs. `unchecked` includes the goals that have no queries.
    pub contents: CertificateContents,
    /// The theorem of each goal, except for `reachable`, which a run shows.
    pub theorems: Vec<Theorem>,
    /// What these theorems take for granted.
    pub restrictions: BTreeSet<Restriction>,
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
) -> Result<AcceptedCertificate, CertificateObjection> {
    // Whatever fails after the budget has ended says nothing about the certificate.
    let refuse = |flaw| match budget.check() {
        Ok(()) => CertificateObjection::Refused(flaw),
        Err(bound) => CertificateObjection::Inconclusive(bound),
    };
    let Problem { program, analysis, .. } = problem;
    if problem.goals.are_only_reachable(program) {
        let message = "there is nothing to prove, since the only goals are `reachable`".to_string();
        return Err(CertificateObjection::Refused(CertificateFlaw { line: None, message }));
    }

    certificate::version::is_outdated(text).map_err(refuse)?;

    // The certificate must be about this program, and account for every goal.
    check_same_rules(&written_rules(program, sources), text).map_err(refuse)?;
    let no_goals = Goals::default();
    let task = problem.proof_task(&no_goals);
    let mut contents = certificate::read(task, text, budget).map_err(refuse)?;
    let mut theorems = Vec::new();
    let mut assumptions = Vec::new();
    let mut is_audit_cut_short = false;
    for goal in problem.goals.iter() {
        if let Some(proof) = contents.proofs.get(&goal.property()) {
            theorems.push(proof.theorem());
            assumptions.extend(proof.assumptions.iter().cloned());
            continue;
        }

        let (theorem, is_cut_short) = decide_again(problem, goal, text, budget).map_err(refuse)?;
        is_audit_cut_short |= is_cut_short;
        let reason = theorem.map_or("a run shows it".to_string(), Theorem::basis);
        contents.unchecked.push(format!("{}: {reason}", goal_name(program, goal)));
        theorems.extend(theorem);
    }

    let solvers = solve(&contents, budget)?;
    budget.check().map_err(CertificateObjection::Inconclusive)?;

    // The solvers cannot notice a rule that was translated wrongly, so the proofs are also audited,
    // which tests them against the reference evaluator.
    let properties: Vec<usize> = contents.proofs.keys().flatten().copied().collect();
    let outcome = contents.proofs.contains_key(&None);
    let task = ProofTask { properties: &properties, outcome, ..task };
    let mut audit = audit::Audit::default();
    if !contents.proofs.is_empty() {
        let contradicted =
            |why| refuse(CertificateFlaw { line: None, message: format!("internal error: {why}") });
        audit =
            audit::audit_proof(task, audit::ProofOrigin::Prover, budget).map_err(contradicted)?;
    }
    audit.is_cut_short |= is_audit_cut_short;

    let all = Problem::new(program, analysis).for_any_inputs().goals;
    let skipped = all.iter().filter(|&goal| !problem.goals.iter().contains(&goal));
    Ok(AcceptedCertificate {
        contents,
        theorems,
        restrictions: restriction::of_proof(program, assumptions),
        solvers,
        audit,
        skipped: skipped.map(|goal| goal_name(program, goal)).collect(),
    })
}

/// Compares the rules that a certificate lists with those of the program. The axioms are compared
/// anyway, but this also notices a change that no query sees, and names the rule.
/// Comments and locations are left to the axioms, because an upgrade may have added them.
fn check_same_rules(rules: &[&str], text: &str) -> Result<(), CertificateFlaw> {
    let mut listed_rules = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        let Some(listed) = line.strip_prefix(RULE) else { continue };
        if !rules.iter().any(|rule| is_listed_as(rule, listed)) {
            return Err(CertificateFlaw::in_line(
                number,
                format!("the program has no rule `{listed}`"),
            ));
        }
        listed_rules.push(listed);
    }

    for rule in rules {
        if !listed_rules.iter().any(|listed| is_listed_as(rule, listed)) {
            let rule = rule.split_whitespace().join(" ");
            let message = if !listed_rules.is_empty() {
                format!("it was written for a program without `{rule}`")
            } else if text.lines().any(|line| line.contains('\r')) {
                "its lines end with a lone carriage return, instead of `\\n` or `\\r\\n`"
                    .to_string()
            } else {
                "the file lists no rules, so it is no certificate, or is cut short".to_string()
            };
            return Err(CertificateFlaw { line: None, message });
        }
    }
    Ok(())
}

/// Returns whether a line of a certificate stands for a written rule.
fn is_listed_as(rule: &str, listed: &str) -> bool {
    // The line has lost its line breaks, so a comment in it would swallow the rest of the rule.
    rule.split_whitespace().join("") == listed.replace(' ', "")
        || significant_tokens(rule) == significant_tokens(listed)
}

/// Returns the tokens of a rule, without its locations.
fn significant_tokens(rule: &str) -> Vec<&str> {
    let mut tokens = lex(FileId(0), rule).tokens.into_iter().peekable();
    let mut texts = Vec::new();
    while let Some(token) = tokens.next() {
        if token.kind == TokenKind::Hash {
            tokens.next();
            tokens.next_if(|next| next.kind == TokenKind::Comma);
        } else {
            texts.push(&rule[token.start as usize..token.end as usize]);
        }
    }
    texts
}

/// Checks a refused certificate again, in case it is older than some `input` declarations of
/// `program`, which was read with `settings`. These leave the meaning alone, but change the numbers
/// by which a certificate refers to relations. Returns the program that has its numbers.
pub fn recheck_upgraded(
    settings: &Settings,
    AnalyzedProgram { sources, program, .. }: &AnalyzedProgram,
    text: &str,
    budget: &Budget,
) -> Option<(AnalyzedProgram, AcceptedCertificate)> {
    let mut settings = settings.clone();
    pin_sources(&mut settings.inputs, sources);
    let model = Model::resolve(&load(&settings.inputs), &settings.options);
    // Only a relation without facts has needed such a declaration.
    let inputs = model
        .written
        .relations
        .entries()
        .iter()
        .filter(|it| it.given.declared_input.is_some() && it.given.first.is_none());
    let inputs = Vec::from_iter(inputs.map(|it| it.name.clone()));
    check_same_rules(&written_rules(program, sources), text).ok()?;

    let subsets =
        (1..=inputs.len()).rev().flat_map(|size| inputs.iter().cloned().combinations(size));
    subsets.take(MAX_NUMBERINGS).find_map(|late_inputs| {
        budget.check().ok()?;
        settings.options.late_inputs = late_inputs;
        let model = settings.load_for_proof(budget).ok()?.model;
        let problem = settings.proof_problem(&model.program, &model.analysis).ok()?;
        let accepted = recheck(&problem, &model.sources, text, budget).ok()?;
        Some((model, accepted))
    })
}

/// Decides a goal for which the certificate says that it needs no queries. Returns its theorem,
/// which has no assumptions, or `None` if a run shows it. Also returns whether a limit has cut the
/// audit of that theorem short.
fn decide_again(
    problem: &Problem<'_>,
    goal: Goal,
    text: &str,
    budget: &Budget,
) -> Result<(Option<Theorem>, bool), CertificateFlaw> {
    let name = goal_name(&problem.program, goal);
    let flaw = |what: &str| CertificateFlaw { line: None, message: format!("`{name}` {what}") };
    if !text.lines().any(|line| line.starts_with(&format!("; {name}: {WITHOUT_QUERY}"))) {
        return Err(flaw("has no claim"));
    }

    let goals = match goal {
        Goal::Outcome => Goals { outcome: true, properties: Vec::new() },
        Goal::Property(index) => Goals { outcome: false, properties: vec![index] },
    };
    let single_goal = Problem { goals, ..problem.clone() };
    let budget = Plan::RECHECK.effort.search_budget(budget);
    let answer = decide(&single_goal, Plan::RECHECK, &budget, &mut |_| ())
        .map_err(|_| flaw("leads to a runtime error"))?;

    match answer.goal_status(goal) {
        GoalStatus::Holds(HoldsBy::Theorem(theorem)) => {
            Ok((Some(theorem), answer.known.is_audit_cut_short))
        }
        GoalStatus::Holds(HoldsBy::Explored) if !answer.examples.is_empty() => Ok((None, false)),
        _ => Err(flaw("does not follow without a query")),
    }
}

/// Gives each query to Z3, and to cvc5 if it is installed. Returns the names of the solvers.
fn solve(
    contents: &CertificateContents,
    budget: &Budget,
) -> Result<Vec<&'static str>, CertificateObjection> {
    let queries = &contents.queries;
    if queries.is_empty() {
        return Ok(Vec::new());
    }
    for query in queries {
        let answer = script::try_satisfiable(
            &query.script,
            query.assertions,
            script::DEFAULT_WORK_LIMIT,
            budget,
        );
        require_unsat("Z3", query.line, answer, budget)?;
    }

    let scripts: Vec<&str> = queries.iter().map(|query| query.script.as_str()).collect();
    let Some(answers) = cvc5::satisfiable(&scripts, budget) else { return Ok(vec!["Z3"]) };
    for (query, answer) in queries.iter().zip(answers) {
        require_unsat("cvc5", query.line, Some(answer), budget)?;
    }
    Ok(vec!["Z3", "cvc5"])
}

/// Fails unless `solver` has answered `unsat` to the query in this line of the certificate.
/// `answer` is `None` if the solver could not read the query.
fn require_unsat(
    solver: &'static str,
    line: usize,
    answer: Option<script::ScriptAnswer>,
    budget: &Budget,
) -> Result<(), CertificateObjection> {
    let refuse = |message: String| {
        Err(CertificateObjection::Refused(CertificateFlaw::in_line(line, message)))
    };
    match answer {
        Some(script::ScriptAnswer::Unsatisfiable) => Ok(()),
        Some(script::ScriptAnswer::Satisfiable(_)) => {
            refuse(format!("{solver} finds a model of this query"))
        }
        Some(script::ScriptAnswer::Unknown(reason)) => {
            budget.check().map_err(CertificateObjection::Inconclusive)?;
            Err(CertificateObjection::Undecided { solver, line, reason })
        }
        None => refuse(format!("{solver} cannot read this query")),
    }
}
