//! Writes a plan as a program, and checks this program.

use crate::coordinate::aim::{Aim, Shown, has_all, shown};
use crate::coordinate::price::{Measured, measure, silenced};
use crate::coordinate::rewrite::{Channels, Plan, Rewritten, rewrite};
use analysis::Class;
use dedalus::program::{Program, RelationId};
use dedalus::syntax::ast::Ast;
use dedalus::syntax::load::Input;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use verify::read::{Read, read};
use verify::statistics::SearchStatistics;
use verify::{Basis, Problem, Scope, Verdict, decide, instance};

/// Why a plan was rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// Two runs have different outcomes.
    #[error("still diffluent")]
    Diffluent,
    /// A run violates this property.
    #[error("violates `{0}`")]
    Violated(String),
    /// Messages that the program sends get lost.
    #[error("losing messages that the program sends")]
    Loses,
    /// There is only one outcome, but it is not an intended one.
    #[error("confluent, but with a different outcome")]
    OtherModel,
    /// A limit stopped the check.
    #[error("not decided: bound `{0}`")]
    Open(Bound),
    /// A rule fails with a runtime error.
    #[error("a rule fails with a runtime error in some step")]
    Fault,
    /// The rewritten program has errors. This is a bug in the rewrite.
    #[error("the rewritten program is rejected: {0}")]
    Refused(String),
}

impl Failure {
    /// Returns the limit that stopped the check, if there is one.
    pub fn bound(&self) -> Option<Bound> {
        match self {
            Failure::Open(bound) => Some(*bound),
            _ => None,
        }
    }
}

/// A program with a plan, and the result of its check.
#[derive(Debug, Clone)]
pub struct Trial {
    /// The text of the program.
    pub text: String,
    /// The number of rules that the plan adds.
    pub rules_added: usize,
    /// The class of the program. `None` if the program has errors.
    pub class: Option<Class>,
    /// The instances for which the program is confluent, if it is.
    pub scope: Scope,
    /// The search statistics.
    pub search: SearchStatistics,
    /// The outcome, if the program is confluent.
    pub model: Option<Shown>,
    /// The cost of one run.
    pub measured: Option<Measured>,
    /// The message relations that the original program sends and this one does not.
    pub silenced: Vec<RelationId>,
    /// Why the plan was rejected. `None` if it works.
    pub failure: Option<Failure>,
}

/// The program to coordinate.
#[derive(Debug, Clone, Copy)]
pub struct Subject<'a> {
    /// The resolved program.
    pub program: &'a Program,
    /// The syntax trees from which the program was resolved.
    pub trees: &'a [Ast],
    /// The channels of the program, and the rules that may have to wait.
    pub channels: &'a Channels,
    /// The facts that the outcome must have (`--aim`), written as in the program.
    pub wanted: &'a [String],
}

/// Reads the text of a program with a plan. It has the restrictions and the faults of `original`.
pub fn read_like(text: &str, original: &Program) -> Read {
    let input = Input::Text { name: "<coordinated>".to_string(), text: text.to_string() };
    let mut read = read(&[input], &watershed::rewrite::options_like(original));
    read.program.iter_mut().for_each(|(program, _)| program.faults = original.faults.clone());
    read
}

/// Writes a plan as a program, and checks this program on the instance.
pub fn attempt(
    subject: Subject<'_>,
    plan: &Plan,
    aim: &Aim,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Trial {
    let Rewritten { text, rules_added } =
        rewrite(subject.program, subject.trees, subject.channels, plan);
    let mut trial = Trial {
        text,
        rules_added,
        class: None,
        scope: Scope::Bounded,
        search: SearchStatistics::default(),
        model: None,
        measured: None,
        silenced: Vec::new(),
        failure: None,
    };
    let read = read_like(&trial.text, subject.program);
    let Some((program, analysis)) = read.program else {
        let why = read
            .diagnostics
            .iter()
            .find(|finding| finding.is_error())
            .map(|finding| finding.message.clone());
        trial.failure = Some(Failure::Refused(why.unwrap_or_default()));
        return trial;
    };
    trial.class = Some(analysis.classification.class);
    let problem = Problem::new(&program, &analysis).with_single_outcome();
    let Ok(answer) =
        decide(&problem, verify::Plan::CHECK.without_proofs().searching(options), budget, watch)
    else {
        trial.failure = Some(Failure::Fault);
        return trial;
    };
    trial.search = answer.known.statistics;
    trial.scope = answer.scope;
    trial.model = (answer.verdict == Verdict::Confluent)
        .then(|| {
            answer
                .known
                .models
                .iter()
                .max_by_key(|model| model.len())
                .map(|model| shown(&program, model))
        })
        .flatten();
    trial.failure = match answer.verdict {
        Verdict::Diffluent => Some(Failure::Diffluent),
        Verdict::Violated => {
            let mut violated = answer
                .known
                .properties
                .iter()
                .zip(&program.properties)
                .filter(|(status, _)| status.fails());
            violated.next().map(|(_, property)| Failure::Violated(program.show_property(property)))
        }
        Verdict::Inconclusive => match answer.basis {
            Basis::Bound(bound) => Some(Failure::Open(bound)),
            _ => Some(Failure::Open(Bound::Models)),
        },
        Verdict::Confluent | Verdict::Holds => {
            match trial.model.as_ref().map(|model| aim.meets(model)) {
                None => Some(Failure::Open(Bound::Models)),
                _ if !trial.model.as_ref().is_some_and(|model| has_all(model, subject.wanted)) => {
                    Some(Failure::OtherModel)
                }
                // If not all outcomes of the original program are known, any single outcome is
                // accepted.
                Some(Some(true) | None) => None,
                Some(Some(false)) => Some(Failure::OtherModel),
            }
        }
    };
    if trial.failure.is_none() {
        trial.measured = measure(&program, budget);
        trial.silenced = silenced(subject.program, subject.channels, &program, budget);
    }
    trial
}
