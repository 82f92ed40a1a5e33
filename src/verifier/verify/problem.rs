//! What is asked: a program, its goals, and the inputs for which they must hold.
//!
//! A *goal* is either one declared property or confluence, which we also call the goal of the
//! *outcome*. An *instance* is one network with its input facts.

use crate::read::bare::BareProgram;
use classifier::Analysis;
use dedalus::program::{Environment, Feature, Program, Promise, Property, PropertyKind};
use prover::obstacle::{ProofObstacle, obstacle};
use semantics::assumptions::is_excluded;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::sync::Arc;

/// One question about a program (semantics §3).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Goal {
    /// The outcome does not depend on when messages arrive, apart from what `choice` allows.
    Outcome,
    /// The property with this index in [`Program::properties`] holds.
    Property(usize),
}

impl Goal {
    /// Returns the index of the property, or `None` for the outcome.
    pub fn property(self) -> Option<usize> {
        match self {
            Goal::Outcome => None,
            Goal::Property(index) => Some(index),
        }
    }

    /// Returns whether this is a `reachable` property. It asks for one run, whereas all other goals
    /// are about every run.
    pub fn is_reachability(self, program: &Program) -> bool {
        match self {
            Goal::Outcome => false,
            Goal::Property(index) => program.properties[index].kind == PropertyKind::Reachable,
        }
    }
}

/// A set of goals.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Goals {
    /// Whether it contains [`Goal::Outcome`].
    pub outcome: bool,
    /// The indices of its properties, in ascending order.
    pub properties: Vec<usize>,
}

impl Goals {
    /// Iterates over the goals: first the properties, then the outcome.
    pub fn iter(&self) -> impl Iterator<Item = Goal> + '_ {
        let properties = self.properties.iter().copied().map(Goal::Property);
        let outcome = if self.outcome { Some(Goal::Outcome) } else { None };
        properties.chain(outcome)
    }

    /// Returns the number of goals.
    pub fn count(&self) -> usize {
        self.iter().count()
    }

    /// Returns whether there are no goals.
    pub fn is_empty(&self) -> bool {
        !self.outcome && self.properties.is_empty()
    }

    /// Keeps only the goals for which `is_wanted` is true.
    pub fn retain(&mut self, is_wanted: impl Fn(Goal) -> bool) {
        if self.outcome && !is_wanted(Goal::Outcome) {
            self.outcome = false;
        }
        self.properties.retain(|&index| is_wanted(Goal::Property(index)));
    }

    /// Returns whether all goals are `reachable` properties, which are about one network and so
    /// leave nothing to prove.
    pub fn are_only_reachable(&self, program: &Program) -> bool {
        self.iter().all(|goal| goal.is_reachability(program))
    }

    /// Returns `program` with these goals and no others. It has no outputs unless the outcome is
    /// among them. A `reachable` property becomes a `never` property, whose counterexample is the
    /// run that was asked for. [`crate::Evidence::widen`] translates the results back.
    pub(crate) fn narrow<'p>(&self, program: &'p Program) -> Cow<'p, Program> {
        let has_all_goals = self.outcome && self.properties.len() == program.properties.len();
        if has_all_goals && !program.has(Feature::Reachable) {
            return Cow::Borrowed(program);
        }

        let properties =
            self.properties.iter().map(|&index| program.properties[index].as_searched()).collect();
        let mut narrowed = Program { properties, ..program.clone() };
        if !self.outcome {
            narrowed.outputs = Vec::new();
            narrowed.choices = Vec::new();
        }
        Cow::Owned(narrowed)
    }
}

/// The networks and inputs for which the goals must hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InputDomain {
    /// The network and the facts of the program.
    Given,
    /// All values of the unknown inputs. The facts of the program only stand in for them.
    Unknown,
    /// Every network and every input in which no rule fails with a runtime error.
    Any,
}

/// A program with its network, its limits on faults, and its goals.
///
/// ```
/// use syntax::load::SourceInput;
/// use verify::{Goal, Problem, read::read};
///
/// let text = "nodes a, b; start(#a)@1; ping(#b)@async :- start(#a); never ping;";
/// let input = SourceInput::Text { name: "ping.ded".to_string(), text: text.to_string() };
/// let model = read(&[input], &Default::default()).into_analyzed().expect("a valid program");
///
/// // The program declares a property and no output, so it does not ask for confluence.
/// let problem = Problem::new(&model.program, &model.analysis);
/// assert_eq!(Vec::from_iter(problem.goals.iter()), [Goal::Property(0)]);
/// ```
#[derive(Debug, Clone)]
pub struct Problem<'p> {
    /// The program.
    pub program: Cow<'p, Program>,
    /// The analysis of its rules.
    pub analysis: &'p Analysis,
    /// If the program reads the size of a role: the one that [counts it](Analysis::any_size), with
    /// the same question. If it has connections: the one
    /// [without the excluded faults](Program::without_excluded_faults). Proofs are about that.
    pub any_size: Option<(Arc<Program>, &'p Analysis)>,
    /// The questions to decide.
    pub goals: Goals,
    /// The networks and inputs that the questions are about.
    pub inputs: InputDomain,
    /// The program without its instance, if jobs may look for counterexamples in other instances.
    pub bare: Option<&'p BareProgram>,
    /// The goals that are known to fail without a restriction which proofs ignore, each with its
    /// name. The prover does not attempt them.
    pub unprovable: Vec<(Goal, &'static str)>,
}

impl<'p> Problem<'p> {
    /// Creates the problem that a program states: all its properties, and confluence if it asks for
    /// it.
    pub fn new(program: &'p Program, analysis: &'p Analysis) -> Self {
        let goals = Goals {
            outcome: program.asks_for_confluence(),
            properties: (0..program.properties.len()).collect(),
        };
        Problem {
            program: Cow::Borrowed(program),
            analysis,
            any_size: any_size(program, analysis),
            goals,
            inputs: InputDomain::Given,
            bare: None,
            unprovable: Vec::new(),
        }
    }

    /// Returns the same goals for another instance of the program.
    pub fn for_instance<'i>(&self, program: &'i Program, analysis: &'i Analysis) -> Problem<'i> {
        let problem = Problem { goals: self.goals.clone(), ..Problem::new(program, analysis) };

        // If `with_single_outcome` has changed our program, the new one needs the same change.
        let adds_outcome = self.goals.outcome && !program.asks_for_confluence();
        let ignores_choices = self.program.choices.len() < program.choices.len();
        if adds_outcome || ignores_choices { problem.with_single_outcome() } else { problem }
    }

    /// Returns whether the program comes with an instance whose runs can refute the goals. It must
    /// have nodes, and under [`InputDomain::Any`] it must also satisfy the assumptions.
    pub(crate) fn has_instance(&self) -> bool {
        if self.program.nodes.is_empty() {
            return false;
        }
        self.inputs != InputDomain::Any || !is_excluded(&self.program)
    }

    /// Returns the task of proving some goals for all instances.
    pub fn proof_task<'t>(&'t self, goals: &'t Goals) -> prover::ProofTask<'t> {
        let (program, analysis) = match &self.any_size {
            Some((program, analysis)) => (&**program, *analysis),
            None => (&*self.program, self.analysis),
        };
        prover::ProofTask {
            program,
            analysis,
            properties: &goals.properties,
            outcome: goals.outcome,
            theory: prover::theory::RUNS,
        }
    }

    /// Returns what keeps the prover from attempting a goal, if anything does.
    pub fn obstacle(&self, goal: Goal) -> Option<ProofObstacle> {
        obstacle(self.proof_task(&self.goals), goal.property())
    }

    /// Also asks whether all runs have one outcome, whatever the program asks, and whatever
    /// `choice` allows.
    #[must_use]
    pub fn with_single_outcome(mut self) -> Self {
        let program = self.program.to_mut();
        program.outputs_declared = true;
        program.choices = Vec::new();
        self.any_size = any_size(program, self.analysis);
        self.goals.outcome = true;
        self
    }

    /// Asks only about the properties for which `is_wanted` is true, and about the outcome if it
    /// was a goal.
    #[must_use]
    pub fn with_properties(mut self, is_wanted: impl Fn(&Property) -> bool) -> Self {
        self.goals.properties.retain(|&index| is_wanted(&self.program.properties[index]));
        self
    }

    /// Does not ask about the outcome.
    #[must_use]
    pub fn without_outcome(mut self) -> Self {
        self.goals.outcome = false;
        self
    }

    /// Asks about every network and every input. A key of a free input is then an assumption
    /// rather than a goal.
    #[must_use]
    pub fn for_any_inputs(mut self) -> Self {
        let program = &self.program;
        let is_assumed = |index: usize| match program.properties[index].promise {
            Some(Promise::Key(relation)) => program.is_free_input(relation),
            _ => false,
        };
        self.goals.properties.retain(|&index| !is_assumed(index));
        Problem { inputs: InputDomain::Any, ..self }
    }
}

/// Returns [`Problem::any_size`]. Callers may have changed the goals, the faults or the guarantees
/// of `program` since it was analyzed, so those are taken from it.
fn any_size<'p>(program: &Program, analysis: &'p Analysis) -> Option<(Arc<Program>, &'p Analysis)> {
    let Some(Ok(general)) = &analysis.any_size else {
        return Some((Arc::new(program.without_excluded_faults()?), analysis));
    };
    let asked = Program {
        outputs: program.outputs.clone(),
        outputs_declared: program.outputs_declared,
        choices: program.choices.clone(),
        properties: program.properties.clone(),
        faults: program.faults.clone(),
        order: program.order,
        delivery: program.delivery.clone(),
        durable: program.durable.clone(),
        environment: Environment {
            timely: program.environment.timely,
            ..general.program.environment.clone()
        },
        ..general.program.clone()
    };
    let asked = asked.without_excluded_faults().unwrap_or(asked);
    Some((Arc::new(asked), &general.analysis))
}
