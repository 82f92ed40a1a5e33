//! `watershed faults`: lineage-driven fault injection in synchronous rounds.

use crate::commands::Exit;
use crate::session::format::{Format, PageOptions};
use crate::session::options::{RoundLimitOptions, SourceOptions, count};
use crate::session::{Session, answer};
use clap::ValueEnum;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Expr, Fact, HeadTerm, NegatedTerm, Program, Rule, Spelling, Term, Value};
use dedalus::schedule::parse::parse_global_fact;
use dedalus::source::SourceMap;
use ldfi::json::FaultsObject;
use ldfi::json::why::WhyObject;
use ldfi::judge::Tuple;
use ldfi::keywords::RoundsRun;
use ldfi::view::FaultsCase;
use ldfi::why::{Why, why};
use ldfi::{
    Answer, CrashMode, Failure, FaultSet, MAX_LINEAGE_RUNS, Question, Specification, Sweep,
    Verdict, VerdictRule, investigate, sweep, view,
};
use report::document::Document;
use report::formats::Drawable;
use semantics::budget::Budget;
use semantics::eval::EvalError;
use serde::Serialize;
use std::collections::BTreeSet;
use verify::read::Model;
use watershed::Error;
use watershed::error::{no_nodes, rule_failure};
use watershed::json::{DiagnosticObject, Statistics};
use watershed::load::Subject;

/// The default of `--eot` for a sweep.
const SWEPT_ROUNDS: u64 = 10;

/// The arguments of `watershed faults`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Specification: rules for `pre` say what is promised, and rules for `post` what is kept. Each \
    fact of `pre` in the last round needs the same fact in `post`:\n  \
    pre(#client, X) :- acknowledged(#client, X);\n  \
    post(#client, X) :- stored(#a, X), stored(#b, X);\n\n\
    Examples:\n  \
    watershed faults --eot 6 --eff 4 --crashes 1 program.ded\n  \
    watershed faults --sweep program.ded\n\n\
    Rounds fix the order of messages. To combine faults with every message order, state the specification as \
    a `finally never` property and run `watershed check --omissions 1 --crashes 1`."
)]
pub struct Arguments {
    #[command(flatten)]
    program: SourceOptions,
    /// Number of rounds (EOT, end of time). The specification is checked in the last round
    /// [default: 3; 10 with `--sweep`]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    eot: Option<String>,
    /// Lose only messages that are sent before this round (EFF, end of finite failures) [default:
    /// 2; EOT - 1 with `--sweep`]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    eff: Option<String>,
    /// Maximum number of nodes that crash [default: 0]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    crashes: Option<String>,
    /// Choose what a crashed node stops doing
    #[arg(long = "crash-effect", value_enum, value_name = "EFFECT", default_value_t = Crash::Sends)]
    crash: Crash,
    /// Condition under which a run is a counterexample
    #[arg(long, value_enum, default_value_t = Judging::Invariant)]
    verdict: Judging,
    /// Increase the rounds, losses and crashes until there is a counterexample: EOT from 1, for
    /// each EOT the EFF from 0 to EOT - 1, for each EFF the crashes from 0. `--eot`, `--eff` and
    /// `--crashes` set the largest numbers
    #[arg(long)]
    sweep: bool,
    /// Find all minimal counterexamples
    #[arg(long)]
    all: bool,
    /// Explain why this fact is in the outcome or not, in a counterexample that loses it, or else
    /// in the run without faults
    #[arg(long, value_name = "FACT")]
    why: Option<String>,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: RoundLimitOptions,
}

/// The effect of a crash (`--crash-effect`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Crash {
    /// The node keeps computing, but its messages to other nodes are lost
    Sends,
    /// The node takes no further step
    Stop,
}

/// The condition under which a run is a counterexample (`--verdict`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Judging {
    /// A `pre` tuple has no equal `post` tuple
    Invariant,
    /// A `post` tuple of the run without faults is missing, although its `pre` tuple holds
    Baseline,
}

/// Runs `watershed faults`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let names = arguments.program.options().names();
    let mut wrong = Vec::new();
    let specification = specification(arguments, &mut wrong);
    let limits = arguments.limits.limits(&mut wrong);
    let specification = specification.filter(|_| wrong.is_empty()).ok_or(wrong)?;
    let budget = session.budget(&limits);
    let Model { sources, program, .. } = load(arguments, session)?;
    let asked = arguments
        .why
        .as_deref()
        .map(|text| parse_global_fact(&program, "--why", text))
        .transpose()?;
    let rule = match arguments.verdict {
        Judging::Invariant => VerdictRule::Invariant,
        Judging::Baseline => VerdictRule::Baseline,
    };
    let most = if arguments.all { limits.instance().max_models } else { 1 };
    let question = Question { specification, rule, most, max_lineage_runs: MAX_LINEAGE_RUNS };
    let answered = if arguments.sweep {
        sweep(&program, &question, &budget)
            .map(|swept| (swept.question, swept.answer.clone(), Some(swept)))
    } else {
        investigate(&program, &question, &budget).map(|answer| (question, answer, None))
    };
    let (question, answer, sweep) = answered
        .map_err(|failure| Error::new(&sources, [runtime_error_diagnostic(&program, &failure)]))?;
    let asked =
        asked.or_else(|| missing(&answer).filter(|_| arguments.page.format == Format::Html));
    let why =
        asked.and_then(|fact| explained(&program, &question, &answer, fact, &budget, session));
    session.report_without_span(&findings(&program, &question, &answer));
    Ok(session.answer(&Found { files: names, sources, program, question, answer, sweep, why }))
}

/// Loads the program for synchronous rounds.
fn load(arguments: &Arguments, session: &mut Session) -> Result<Model, Error> {
    if arguments.program.reading.valuation.is_some() {
        let finding = Diagnostic::new(codes::USAGE, "`faults` does not accept `--valuation`");
        return Err(finding.help("write the values into the program").into());
    }
    let mut checker = session.checker(&arguments.program.options());
    checker.options.synchronous = true;
    let model = session.accept(Subject::closed(checker.read()?)?)?.model;
    let findings = unfit(&model.program, checker.options.nodes.is_some());
    if findings.iter().any(Diagnostic::is_error) {
        return Err(Error::new(&model.sources, findings));
    }
    session.report(&model.sources, &findings);
    Ok(model)
}

fn specification(arguments: &Arguments, wrong: &mut Vec<Diagnostic>) -> Option<Specification> {
    let (rounds, losing) = if arguments.sweep { (SWEPT_ROUNDS, u64::MAX) } else { (3, 2) };
    let eot = count("--eot", &arguments.eot, wrong).map_or(rounds, |eot| eot as u64);
    let eff = count("--eff", &arguments.eff, wrong).map_or(eot.min(losing), |eff| eff as u64);
    let crashes = count("--crashes", &arguments.crashes, wrong).unwrap_or(0);
    let misfit = if eot == 0 {
        Some("`--eot 0` allows no rounds".to_string())
    } else if eff > eot {
        Some(format!(
            "messages may be lost before round {eff} (`--eff`), but the last round is {eot} (`--eot`)"
        ))
    } else {
        None
    };
    if let Some(message) = misfit {
        wrong.push(Diagnostic::new(codes::FAULT_PARAMETERS, message).help(
            "use at least one round, and an EFF that is at most EOT: `--eot 6 --eff 4 --crashes 1`",
        ));
        return None;
    }
    let crash_mode = match arguments.crash {
        Crash::Sends => CrashMode::LosesSends,
        Crash::Stop => CrashMode::Stops,
    };
    Some(Specification { eot, eff, crashes, crash_mode })
}

/// Returns the errors that prevent a check of the program, and warnings about what the check leaves
/// out.
fn unfit(program: &Program, nodes_given: bool) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    if program.nodes.is_empty() {
        found.push(no_nodes());
    }
    let missing: Vec<&str> =
        ["pre", "post"].into_iter().filter(|name| program.relation_named(name).is_none()).collect();
    if !missing.is_empty() {
        let names = missing.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(" or ");
        found.push(
            Diagnostic::new(codes::NOTHING_PROMISED, format!("the program has no relation {names}"))
                .help("define both: in the last round, each tuple of `pre` must also be a tuple of `post`")
                .help("to check `never`, `finally` or the outcome, run `watershed check --omissions 1 --crashes 1`"),
        );
    }
    if missing.is_empty()
        && let Some(property) = program.properties.iter().find(|one| !program.is_implicit_key(one))
    {
        let message =
            "`faults` checks only `pre` and `post`, and not the properties of the program";
        let finding =
            Diagnostic::at(codes::PROPERTIES_UNCHECKED, property.span, message, "not checked");
        found.push(finding.help("`watershed check --omissions 1` checks them"));
    }
    if nodes_given && program.spelling == Spelling::FirstColumn {
        let known = mentioned(program);
        for &node in program.nodes.iter().filter(|node| !known.contains(node)) {
            let message = format!(
                "`--nodes` names {}, but no fact or rule mentions it",
                program.show_value(node)
            );
            found.push(
                Diagnostic::new(codes::UNMENTIONED_NODE, message)
                    .help("check the spelling, or give this node facts: without any, it cannot send or receive"),
            );
        }
    }
    found
}

/// Returns all constants in the facts and rules of a program.
fn mentioned(program: &Program) -> BTreeSet<Value> {
    let mut values: BTreeSet<Value> = BTreeSet::new();
    for initial in &program.facts {
        values.insert(program.node_value(initial.node));
        values.extend(initial.fact.values.iter().copied());
    }
    let constant = |term: &Term| if let Term::Constant(value) = term { Some(*value) } else { None };
    let of_expr = |expr: &Expr| if let Expr::Constant(value) = expr { Some(*value) } else { None };
    let rules: Vec<&Rule> =
        program.rules.iter().chain(&program.synchronous).chain(&program.observers).collect();
    for rule in rules {
        values.extend(rule.location.as_ref().and_then(constant));
        values.extend(rule.positive.iter().flat_map(|atom| &atom.terms).filter_map(constant));
        values.extend(rule.negative.iter().flat_map(|atom| &atom.terms).filter_map(
            |term| match term {
                NegatedTerm::Expr(expr) => of_expr(expr),
                NegatedTerm::Existential(_) => None,
            },
        ));
        values.extend(rule.head.terms.iter().filter_map(|term| match term {
            HeadTerm::Expr(expr) => of_expr(expr),
            HeadTerm::Aggregate(_) => None,
        }));
        if let dedalus::program::Destination::At(expr) = &rule.head.destination {
            values.extend(of_expr(expr));
        }
    }
    values
}

/// Returns the diagnostic for a rule that fails with a runtime error in some run.
pub fn runtime_error_diagnostic(program: &Program, failure: &Failure) -> Diagnostic {
    let EvalError::RuntimeError { error, .. } = failure.error.error else {
        unreachable!("internal error: a limit that is reported as the error of a rule")
    };
    let round = failure.error.round;
    let faults = view::fault_list(program, &failure.faults);
    let how = if faults.is_empty() {
        "without any fault".to_string()
    } else {
        format!("after {}", faults.join(", "))
    };
    rule_failure(error, failure.error.rule, &format!("in round {round} {how}"))
}

/// The result of a search or a sweep.
struct Found {
    files: Vec<String>,
    sources: SourceMap,
    program: Program,
    question: Question,
    answer: Answer,
    sweep: Option<Sweep>,
    why: Option<Explained>,
}

/// The explanation for `--why`.
struct Explained {
    fact: String,
    /// The name of the run in the report: `failure-free` or `counterexample`.
    run: RoundsRun,
    why: Why,
}

/// Explains a fact in a counterexample that loses it, or else in the failure-free run. Returns
/// `None` if there is no run or no time.
fn explained(
    program: &Program,
    question: &Question,
    answer: &Answer,
    fact: Fact,
    budget: &Budget,
    session: &mut Session,
) -> Option<Explained> {
    let free = (&answer.failure_free, &FaultSet::none());
    if free.0.rounds.is_empty() {
        return None;
    }
    let losing = answer.counterexamples.iter().find(|found| {
        let is_lost =
            Some(fact.relation) == answer.judgement.post && found.lost.contains(&fact.values);
        !found.faults.is_empty()
            && (is_lost || free.0.outcome.contains(&fact) && !found.run.outcome.contains(&fact))
    });
    if losing.is_none() && !free.0.outcome.contains(&fact) {
        let message = format!(
            "{} is not in the outcome, even without faults",
            program.show_global_fact(&fact)
        );
        session.report_without_span(&[Diagnostic::new(codes::WHY_NOT, message)
            .help("the answer explains why no rule derives it without faults; it may need more rounds (`--eot`)")]);
    }
    let (run, of) = losing.map_or((RoundsRun::FailureFree, free), |found| {
        (RoundsRun::Counterexample, (&found.run, &found.faults))
    });
    let why = why(program, &question.specification, of, &fact, budget).ok()?;
    Some(Explained { fact: program.show_global_fact(&fact), run, why })
}

/// Returns the first `post` tuple that a counterexample loses.
fn missing(answer: &Answer) -> Option<Fact> {
    let values = answer.counterexamples.first()?.lost.first()?.clone();
    Some(Fact { relation: answer.judgement.post?, values })
}

impl answer::Answer for Found {
    fn exit(&self) -> Exit {
        match self.answer.verdict {
            Verdict::Certified => Exit::Yes,
            Verdict::Counterexample => Exit::No,
            Verdict::Inconclusive(bound) => Exit::at(bound),
            Verdict::Vacuous => Exit::Inconclusive,
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let Found { sources, program, question, answer, sweep, why, .. } = self;
        let why = why
            .as_ref()
            .map(|why| (why.fact.as_str(), why.run == RoundsRun::Counterexample, &why.why));
        view::document(&FaultsCase {
            sources,
            program,
            question,
            answer,
            sweep: sweep.as_ref(),
            why,
        })
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        let Found { files, sources, program, question, answer, sweep, why } = self;
        let object =
            FaultsObject::new(program, files.clone(), question, answer, diagnostics, statistics);
        let why = why.as_ref().map(|Explained { fact, run, why }| {
            WhyObject::new(program, sources, fact.clone(), *run, why)
        });
        FaultsObject { why, ..object.with_sweep(sweep.as_ref()) }
    }

    fn runs(&self) -> Option<Drawable<'_>> {
        let runs = view::runs(&self.program, &self.question, &self.answer);
        Some(Drawable::Rounds(&self.program, runs))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.sources)
    }
}

/// Returns the warnings about the failure-free run.
fn findings(program: &Program, question: &Question, answer: &Answer) -> Vec<Diagnostic> {
    let mut found = Vec::new();
    let judgement = &answer.judgement;
    if answer.verdict == Verdict::Vacuous {
        let which = match (judgement.promised().is_empty(), judgement.fulfilled().is_empty()) {
            (true, true) => "neither a `pre` nor a `post` tuple",
            (true, _) => "no `pre` tuple",
            _ => "no `post` tuple",
        };
        let eot = question.specification.eot;
        found.push(
            Diagnostic::new(
                codes::VACUOUS,
                format!("the failure-free run has {which} in round {eot}"),
            )
            .help("allow more rounds (`--eot`), or check the rules for `pre` and `post`"),
        );
    } else if !judgement.promised().is_subset(judgement.fulfilled()) {
        // The first value of a tuple is its location.
        let is_elsewhere = |tuple: &Tuple| {
            let others = judgement.fulfilled().iter().filter(|other| other.len() == tuple.len());
            others
                .into_iter()
                .any(|other| other.get(1..) == tuple.get(1..) && other.first() != tuple.first())
        };
        let missing = judgement.promised().difference(judgement.fulfilled());
        let consequence = match question.rule {
            VerdictRule::Invariant
                if program.spelling == Spelling::Hash && missing.clone().any(is_elsewhere) =>
            {
                "the same `pre` and `post` tuple hold at different nodes: give both rules the same location, such as \
                 `pre(#client, X)` and `post(#client, X)`"
            }
            VerdictRule::Invariant => {
                "every set of faults is a counterexample: allow more rounds (`--eot`)"
            }
            VerdictRule::Baseline => "`--verdict baseline` ignores these tuples",
        };
        let message = "the failure-free run has `pre` tuples that are not `post` tuples";
        found.push(Diagnostic::new(codes::BAD_WITHOUT_FAULTS, message).help(consequence));
    }
    found
}
