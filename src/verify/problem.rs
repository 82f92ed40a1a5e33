//! What is asked: a program, its goals, and the inputs for which they must hold.

use crate::read::bare::Bare;
use analysis::Analysis;
use dedalus::program::{Feature, Program, Promise, Property, PropertyKind};
use prover::obstacle::{Obstacle, obstacle};
use semantics::assumptions::is_excluded;
use std::borrow::Cow;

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
}

/// A set of goals.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Goals {
    /// Whether it contains [`Goal::Outcome`].
    pub outcome: bool,
    /// The indices of its properties, in ascending order.
    pub properties: Vec<usize>,
}

impl Goals {
    /// Iterates over the goals: first the properties, then the outcome.
    pub fn iter(&self) -> impl Iterator<Item = Goal> + '_ {
        self.properties
            .iter()
            .copied()
            .map(Goal::Property)
            .chain(self.outcome.then_some(Goal::Outcome))
    }

    /// Returns the number of goals.
    pub fn count(&self) -> usize {
        self.iter().count()
    }

    /// Returns whether all goals are `reachable` properties, which are about one network and so
    /// leave nothing to prove.
    pub fn are_only_reachable(&self, program: &Program) -> bool {
        !self.outcome
            && self
                .properties
                .iter()
                .all(|&index| program.properties[index].kind == PropertyKind::Reachable)
    }

    /// Returns `program` with these goals and no others. It has no outputs unless the outcome is
    /// among them. A `reachable` property becomes a `never` property, so that searches know only
    /// one kind.
    pub(crate) fn program<'p>(&self, program: &'p Program) -> Cow<'p, Program> {
        if self.outcome
            && self.properties.len() == program.properties.len()
            && !program.has(Feature::Reachable)
        {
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
pub enum Inputs {
    /// The network and the facts of the program.
    Given,
    /// All values of the unknown inputs. The facts of the program only stand in for them.
    Unknown,
    /// Every network and every input in which no rule fails with a runtime error.
    Any,
}

/// A program with its network, its limits on faults, and its goals.
#[derive(Debug, Clone)]
pub struct Problem<'p> {
    /// The program.
    pub program: Cow<'p, Program>,
    /// The analysis of its rules.
    pub analysis: &'p Analysis,
    /// The questions to decide.
    pub goals: Goals,
    /// The networks and inputs that the questions are about.
    pub inputs: Inputs,
    /// The program without its instance, if jobs may look for counterexamples in other instances.
    pub bare: Option<&'p Bare>,
}

impl<'p> Problem<'p> {
    /// Creates the problem that a program states: all its properties, and confluence if it asks for
    /// it.
    pub fn new(program: &'p Program, analysis: &'p Analysis) -> Self {
        let goals = Goals {
            outcome: program.asks_for_outcome(),
            properties: (0..program.properties.len()).collect(),
        };
        Problem {
            program: Cow::Borrowed(program),
            analysis,
            goals,
            inputs: Inputs::Given,
            bare: None,
        }
    }

    /// Returns the same goals for another instance of the program.
    pub fn instance<'i>(&self, program: &'i Program, analysis: &'i Analysis) -> Problem<'i> {
        let same = Problem { goals: self.goals.clone(), ..Problem::new(program, analysis) };
        let asks_more = self.goals.outcome && !program.asks_for_outcome()
            || self.program.choices.len() < program.choices.len();
        if asks_more { same.with_single_outcome() } else { same }
    }

    /// Returns whether the runs of the program's own instance count. It needs a network. Among all
    /// inputs, it counts only if it satisfies the assumptions.
    pub fn has_instance(&self) -> bool {
        !(self.program.nodes.is_empty() || self.inputs == Inputs::Any && is_excluded(&self.program))
    }

    /// Returns the task of proving some goals for all instances.
    pub fn proof_task<'t>(&'t self, goals: &'t Goals) -> prover::Task<'t> {
        prover::Task {
            program: &self.program,
            analysis: self.analysis,
            properties: &goals.properties,
            outcome: goals.outcome,
            theory: prover::theory::RUNS,
        }
    }

    /// Returns what rules out a proof of a goal from the axioms about runs, if anything does.
    pub fn obstacle(&self, goal: Goal) -> Option<Obstacle> {
        obstacle(self.proof_task(&self.goals), goal.property())
    }

    /// Also asks whether all runs have one outcome, whatever the program asks, and whatever
    /// `choice` allows.
    #[must_use]
    pub fn with_single_outcome(mut self) -> Self {
        let program = self.program.to_mut();
        program.outputs_declared = true;
        program.choices = Vec::new();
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

    /// Asks about every network and every input. A key of an input relation is then an assumption,
    /// and no goal.
    #[must_use]
    pub fn for_any_inputs(mut self) -> Self {
        let program = &self.program;
        let is_assumed = |index: usize| matches!(program.properties[index].promise, Some(Promise::Key(about)) if program.relation(about).is_edb());
        self.goals.properties.retain(|&index| !is_assumed(index));
        Problem { inputs: Inputs::Any, ..self }
    }
}
