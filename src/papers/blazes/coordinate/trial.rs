//! Writes a plan as a program, and checks this program.

use crate::coordinate::aim::{Aim, PrintedModel, has_all, print_model};
use crate::coordinate::price::{MeasuredRun, measure, silenced};
use crate::coordinate::rewrite::specification::is_weakened_by_permanence;
use crate::coordinate::rewrite::{ChannelGraph, CoordinationPlan, Rewritten, rewrite};
use classifier::{Analysis, Class};
use dedalus::graph::reachable;
use dedalus::program::{Program, Property, RelationId, Rule, RuleKind};
use model::Model;
use questions::check::vacuous::disabled::ProgramChange;
use questions::check::{CheckCase, CheckCommand};
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;
use syntax::load::SourceInput;
use verify::plan::StopCondition;
use verify::read::{ReadResult, read};
use verify::statistics::SearchStatistics;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Basis, Problem, ProblemAnswer, RuntimeFailure, Scope, Verdict, decide};

/// Why a plan was rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PlanFailure {
    /// Two runs have different outcomes.
    #[error("still diffluent")]
    Diffluent,
    /// A run violates this property.
    #[error("violates `{0}`")]
    Violated(String),
    /// Messages that the program sends get lost.
    #[error("losing messages that the program sends")]
    LosesMessages,
    /// The properties hold only because nothing derives this relation any more.
    #[error("disables the protocol, since nothing derives `{0}`")]
    Disables(String),
    /// This property may hold only because the rewrite changes what it reads.
    #[error("changes the meaning of `{0}`")]
    ChangesProperty(String),
    /// Keeping this event would bring it back after a restart.
    #[error("makes the event `{0}` survive restarts")]
    SurvivesRestart(String),
    /// There is only one outcome, but it is not an intended one.
    #[error("confluent, but with a different outcome")]
    OtherModel,
    /// A limit stopped the check.
    #[error("not decided: bound `{0}`")]
    Undecided(Bound),
    /// A rule fails with a runtime error.
    #[error("a rule fails with a runtime error in some step")]
    RuntimeError,
    /// The rewritten program has errors. This is a bug in the rewrite.
    #[error("the rewritten program is rejected: {0}")]
    Refused(String),
}

impl PlanFailure {
    /// Returns the limit that stopped the check, if there is one.
    pub fn bound(&self) -> Option<Bound> {
        match self {
            PlanFailure::Undecided(bound) => Some(*bound),
            _ => None,
        }
    }
}

/// A program with a plan, and the result of its check.
#[derive(Debug, Clone)]
pub struct PlanCheck {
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
    pub model: Option<PrintedModel>,
    /// The cost of one run.
    pub measured: Option<MeasuredRun>,
    /// The relations that the plan adds and declares `durable`.
    pub durable: Vec<String>,
    /// The relations of which the original program sends a message that this one does not.
    pub silenced: Vec<RelationId>,
    /// Why the plan was rejected. `None` if it works.
    pub failure: Option<PlanFailure>,
}

impl PlanCheck {
    /// Returns the verdict of `check` if the plan works, and otherwise why it was rejected.
    pub fn result(&self) -> String {
        match (&self.failure, &self.model) {
            (Some(failure), _) => failure.to_string(),
            (None, Some(_)) => Verdict::Confluent.name().to_string(),
            (None, None) => Verdict::Holds.name().to_string(),
        }
    }
}

/// The program to coordinate.
#[derive(Debug, Clone, Copy)]
pub(super) struct CoordinationProblem<'a> {
    /// The resolved program.
    pub program: &'a Program,
    /// The syntax trees from which the program was resolved.
    pub written: &'a Model,
    /// The channels of the program, and the rules that may have to wait.
    pub channels: &'a ChannelGraph,
    /// The facts that the outcome must have (`--aim`), written as in the program.
    pub wanted: &'a [String],
}

/// Reads the text of a program with a plan. It has the restrictions and the faults of `original`.
pub(super) fn read_like(text: &str, original: &Program) -> ReadResult {
    let input = SourceInput::Text { name: "<coordinated>".to_string(), text: text.to_string() };
    let mut options = questions::rewrite::options_like(original);
    // The resolver needs to know of crashes, with which some lemmas are no goals.
    options.faults.crashes = original.faults.crashes;

    let mut read = read(&[input], &options);
    if let Some((program, _)) = &mut read.program {
        program.faults = original.faults.clone();
    }
    read
}

/// Writes a plan as a program, and checks this program on the instance.
pub(super) fn check_plan(
    subject: CoordinationProblem<'_>,
    plan: &CoordinationPlan,
    aim: &Aim,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> PlanCheck {
    let Rewritten { text, rules_added } =
        rewrite(subject.program, subject.written, subject.channels, plan);
    let mut trial = PlanCheck {
        text,
        rules_added,
        class: None,
        scope: Scope::Bounded,
        search: SearchStatistics::default(),
        model: None,
        measured: None,
        durable: Vec::new(),
        silenced: Vec::new(),
        failure: None,
    };

    let read = read_like(&trial.text, subject.program);
    let Some((program, analysis)) = read.program else {
        let error = read.diagnostics.iter().find(|diagnostic| diagnostic.is_error());
        let message = error.map(|error| error.message.clone()).unwrap_or_default();
        trial.failure = Some(PlanFailure::Refused(message));
        return trial;
    };
    trial.class = Some(analysis.classification.class);
    trial.durable = added_durable_relations(subject.program, &program);
    if let Some(event) = event_after_restart(subject.program, &program)
        && program.faults.restarts > 0
    {
        trial.failure = Some(PlanFailure::SurvivesRestart(event));
        return trial;
    }

    let Ok(answer) = decide_goals(&program, &analysis, aim, budget, options, watch) else {
        trial.failure = Some(PlanFailure::RuntimeError);
        return trial;
    };
    trial.search = answer.known.statistics;
    trial.scope = answer.scope;
    if answer.verdict == Verdict::Confluent {
        let largest = answer.known.models.iter().max_by_key(|model| model.len());
        trial.model = largest.map(|model| print_model(&program, model));
    }

    trial.failure = match &trial.model {
        Some(model) if aim.may_be_met_by(model) && has_all(model, subject.wanted) => None,
        Some(_) => Some(PlanFailure::OtherModel),
        None if answer.verdict == Verdict::Holds => None,
        None => failure_without_model(&program, &answer),
    };

    // The stratified model is what the program means, whichever rules it leaves idle.
    if trial.failure.is_none() && !matches!(aim, Aim::Stratified(_)) {
        let case =
            CheckCase::new(CheckCommand::Check, &[], &read.sources, &program, &analysis, &answer);
        trial.failure = disabled_protocol(subject.program, &case, budget, options);
    }
    if trial.failure.is_none() {
        trial.measured = measure(&program, budget);
        trial.silenced = silenced(subject.program, subject.channels, &program, budget);
    }
    trial
}

fn added_durable_relations(program: &Program, rewritten: &Program) -> Vec<String> {
    RelationId::enumerate(&rewritten.relations)
        .filter(|&(id, _)| rewritten.is_durable(id) && !rewritten.is_helper(id))
        .map(|(_, relation)| relation.name.clone())
        .filter(|name| program.relation_named(name).is_none())
        .collect()
}

/// Returns the name of an event that a node of the rewritten program has again after a restart,
/// because it has become a static fact or initial state.
fn event_after_restart(program: &Program, rewritten: &Program) -> Option<String> {
    let at_boot = |program: &Program| {
        let facts = program.node_ids().flat_map(|node| program.boot_facts(node));
        BTreeSet::from_iter(facts.map(|fact| program.relation(fact.relation).name.clone()))
    };
    let normalized = rewritten.relations.iter().filter(|relation| relation.normalised);
    let mut lasting = &at_boot(rewritten) - &at_boot(program);
    lasting.extend(normalized.map(|relation| relation.name.clone()));
    lasting
        .into_iter()
        .find(|name| program.relation_named(name).is_some_and(|id| program.is_event(id)))
}

/// Objects if a plan, which gives the program `text`, may hide the violation of a property. That
/// includes those that held before, because a plan can cause a violation too.
pub(super) fn changed_property(
    program: &Program,
    channels: &ChannelGraph,
    plan: &CoordinationPlan,
    text: &str,
) -> Option<PlanFailure> {
    let (rewritten, _) = read_like(text, program).program?;
    if let Some(relation) = questions::rewrite::relocated_relation(program, &rewritten) {
        return Some(PlanFailure::ChangesProperty(relation.to_string()));
    }

    let is_hidden = |property: &Property| match plan {
        CoordinationPlan::Seals(sealing) => {
            sealing.can_hide_violation(program, channels, property)
                || is_weakened_by_permanence(program, property)
        }
        CoordinationPlan::Once(chosen) | CoordinationPlan::Order(chosen, ..) => {
            let read = transient_sources(program, vec![property.relation], |_| true);
            property.kind.is_eventual()
                && chosen.iter().any(|&channel| read.contains(&channels.channels[channel].relation))
        }
    };
    let changed = program
        .properties
        .iter()
        .find(|&property| is_hidden(property) || loses_event(program, &rewritten, property))?;
    Some(PlanFailure::ChangesProperty(program.show_property(changed)))
}

/// Returns some relations and those that they read through some of the rules, up to the ones that
/// are persisted.
fn transient_sources(
    program: &Program,
    roots: Vec<RelationId>,
    follows: fn(&Rule) -> bool,
) -> BTreeSet<RelationId> {
    let is_persisted = classifier::persistence::guarded(program);
    let is_transient = |relation: &RelationId| !is_persisted[*relation];
    reachable(roots.into_iter().filter(is_transient), |relation| {
        let rules = program.rules_deriving(relation).filter(|rule| follows(rule));
        rules.flat_map(Rule::reads).filter(is_transient)
    })
}

/// Whether a property sees an event in snapshots that is no event in the rewritten program. It
/// would then be read at another moment (semantics §3, *The same moment*).
fn loses_event(program: &Program, rewritten: &Program, property: &Property) -> bool {
    let is_needed = program.cone_of_influence(std::iter::once(property.relation));
    let observers = program
        .observers
        .iter()
        .filter(|rule| rule.kind == RuleKind::Deductive && is_needed[rule.head.relation]);
    let read = observers.flat_map(|rule| rule.reads()).collect();
    let seen = transient_sources(program, read, |rule| rule.kind == RuleKind::Deductive);
    seen.into_iter().filter(|&read| program.is_event(read)).any(|event| {
        let counterpart = rewritten.relation_named(&program.relation(event).name);
        counterpart.is_none_or(|id| !rewritten.is_event(id))
    })
}

/// Objects if a rewrite silences what a property is about. The outputs may fall silent, because
/// the intended outcome can be empty.
fn disabled_protocol(
    original: &Program,
    case: &CheckCase<'_>,
    budget: &Budget,
    options: ExhaustiveOptions,
) -> Option<PlanFailure> {
    let [before, after] = [original, case.program].map(std::slice::from_ref);
    let change = ProgramChange { case, before, after, reductions: options.reductions, budget };
    match change.silenced_subject(case.answer.goals.iter().filter(|goal| goal.property().is_some()))
    {
        Ok(relation) => relation.map(PlanFailure::Disables),
        Err(bound) => Some(PlanFailure::Undecided(bound)),
    }
}

/// Decides the goals of a rewritten program. If it aims at an outcome, it must also have only one,
/// whatever `choice` allows.
fn decide_goals(
    program: &Program,
    analysis: &Analysis,
    aim: &Aim,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<ProblemAnswer, Box<RuntimeFailure>> {
    let plan = verify::Plan::CHECK
        .without_proofs()
        .until(StopCondition::Refuted)
        .with_search_options(options);
    let problem = Problem::new(program, analysis);
    if *aim == Aim::Any {
        return decide(&problem, plan, budget, watch);
    }

    // A single outcome does not rule out that a fault leads to a new choice.
    if !program.choices.is_empty() && program.faults.allow_any() {
        let answer = decide(&problem, plan, budget, watch)?;
        if !answer.verdict.is_positive() {
            return Ok(answer);
        }
    }
    decide(&problem.with_single_outcome(), plan, budget, watch)
}

/// Explains why the check of a plan did not end with a single outcome.
fn failure_without_model(program: &Program, answer: &ProblemAnswer) -> Option<PlanFailure> {
    match answer.verdict {
        Verdict::Diffluent => Some(PlanFailure::Diffluent),
        Verdict::Violated => {
            let mut properties = answer.known.properties.iter().zip(&program.properties);
            let (_, violated) = properties.find(|(status, _)| status.fails())?;
            Some(PlanFailure::Violated(program.show_property(violated)))
        }
        Verdict::Inconclusive => match answer.basis {
            Basis::Bound(bound) => Some(PlanFailure::Undecided(bound)),
            _ => Some(PlanFailure::Undecided(Bound::Models)),
        },
        // The check passed, but listed no model that could be compared with the aim.
        Verdict::Confluent | Verdict::Holds | Verdict::Vacuous => {
            Some(PlanFailure::Undecided(Bound::Models))
        }
    }
}
