//! The table of goals by kinds of fault, and its verdict.

use crate::decide::DecidedInstance;
use crate::keywords::{Survival, ToleranceVerdict};
use crate::load::LoadedProgram;
use crate::series::Counterexample;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{FaultKind, Program};
use semantics::budget::Bound;
use std::collections::BTreeSet;
use std::sync::Arc;
use verify::answer::GoalCoverage;
use verify::problem::Goals;
use verify::read::AnalyzedProgram;
use verify::restriction::{Restriction, of_instance};
use verify::simplify::needed_faults::is_immune;
use verify::statistics::SearchStatistics;
use verify::{Goal, Scope};

/// What is known about one goal under one kind of fault.
#[derive(Debug, Clone)]
pub enum FaultCell {
    /// It is not decided.
    Open,
    /// It holds in all runs with at most these faults.
    Holds,
    /// It fails in these runs.
    Fails(Arc<Counterexample>),
    /// It is a lemma that has no meaning with these faults (E2214).
    Inapplicable,
}

impl FaultCell {
    /// Returns the word in the cell.
    pub fn survival(&self) -> Survival {
        match self {
            FaultCell::Open => Survival::Open,
            FaultCell::Holds => Survival::Yes,
            FaultCell::Fails(_) => Survival::No,
            FaultCell::Inapplicable => Survival::Inapplicable,
        }
    }

    /// Returns the runs behind a "no".
    pub fn counterexample(&self) -> Option<&Counterexample> {
        if let FaultCell::Fails(counterexample) = self { Some(counterexample) } else { None }
    }
}

/// The results for one kind of fault.
#[derive(Debug, Clone)]
pub struct FaultColumn {
    /// The kind, or `None` for the runs without faults.
    pub kind: Option<FaultKind>,
    /// The maximum number of such faults in a run.
    pub count: u32,
    /// A cell for each of [`FaultTable::goals`].
    pub cells: Vec<FaultCell>,
    /// The latest limit that has ended a check.
    pub bound: Option<Bound>,
}

impl FaultColumn {
    /// Returns whether some cell has this word.
    pub fn has(&self, survival: Survival) -> bool {
        self.cells.iter().any(|cell| cell.survival() == survival)
    }
}

/// Which goals of a program survive which kinds of fault.
#[derive(Debug, Clone)]
pub struct FaultTable {
    /// The program, which allows the faults of all columns.
    pub model: AnalyzedProgram,
    /// Its unknown inputs, if it has any.
    pub unknowns: Option<String>,
    /// The rows.
    pub goals: Goals,
    /// The columns. The first one has no faults.
    pub columns: Vec<FaultColumn>,
    /// What the searches behind a "yes" take for granted.
    pub restrictions: BTreeSet<Restriction>,
    /// How far the goals were put to the test, once all cells say yes.
    pub coverage: GoalCoverage,
    /// The `reachable` properties that no run is known to reach. They are no rows, because a fault
    /// only adds runs, but the table certifies nothing without them.
    pub unreached: Goals,
    /// The limit that has ended the search for their runs.
    pub unreached_bound: Option<Bound>,
    /// The warnings of the check without faults.
    pub warnings: Vec<Diagnostic>,
    /// The size of all searches.
    pub statistics: SearchStatistics,
}

impl FaultTable {
    pub(super) fn new(subject: LoadedProgram, goals: Goals, reachable: Goals) -> Self {
        let cells = vec![FaultCell::Open; goals.count()];
        let mut columns = vec![FaultColumn { kind: None, count: 0, cells, bound: None }];
        for kind in FaultKind::ALL {
            let count = subject.model.program.faults.max(kind);
            if count > 0 {
                columns.push(FaultColumn { kind: Some(kind), count, ..columns[0].clone() });
            }
        }

        FaultTable {
            restrictions: of_instance(&subject.model.program),
            model: subject.model,
            unknowns: subject.open.map(|open| open.distinct.to_string()),
            goals,
            columns,
            coverage: GoalCoverage::default(),
            unreached: reachable,
            unreached_bound: None,
            warnings: Vec::new(),
            statistics: SearchStatistics::default(),
        }
    }

    /// Returns `counterexample` if some cell says no, and `certified` if all say yes and no goal
    /// is vacuous.
    pub fn verdict(&self) -> ToleranceVerdict {
        let has = |survival| self.columns.iter().any(|column| column.has(survival));
        if has(Survival::No) {
            ToleranceVerdict::Counterexample
        } else if has(Survival::Open) {
            ToleranceVerdict::Inconclusive
        } else if !self.coverage.untested.is_empty() {
            ToleranceVerdict::Vacuous
        } else if !self.unreached.is_empty() {
            ToleranceVerdict::Inconclusive
        } else {
            ToleranceVerdict::Certified
        }
    }

    /// Returns the limit that has left the last open cell open, or else a `reachable` property.
    pub fn bound(&self) -> Option<Bound> {
        match (0..self.columns.len()).rfind(|&column| self.needs_check(column)) {
            Some(last) => self.columns[last].bound,
            None if self.verdict() == ToleranceVerdict::Inconclusive => self.unreached_bound,
            None => None,
        }
    }

    /// Returns the table as it would be if the work ended now, at this limit or an unknown one.
    #[must_use]
    pub fn stopped_at(&self, bound: Option<Bound>) -> Self {
        let mut table = self.clone();
        for column in &mut table.columns {
            column.bound = bound;
        }
        table.unreached_bound = bound;
        table
    }

    /// Returns whether a goal only says that a table has one row for each key.
    pub fn is_implicit_key(&self, goal: Goal) -> bool {
        let program = &self.model.program;
        goal.property().is_some_and(|index| program.is_implicit_key(&program.properties[index]))
    }

    pub(super) fn open_goals(&self, column: usize) -> Goals {
        let cells = &self.columns[column].cells;
        let mut open = self.goals.clone();
        open.retain(|goal| cells[self.row(goal)].survival() == Survival::Open);
        open
    }

    /// Returns whether a column has an open cell that is worth a search. After a counterexample,
    /// the keys of tables are not.
    pub(super) fn needs_check(&self, column: usize) -> bool {
        let is_refuted = self.columns[column].has(Survival::No);
        self.open_goals(column).iter().any(|goal| !is_refuted || !self.is_implicit_key(goal))
    }

    fn row(&self, goal: Goal) -> usize {
        self.goals.iter().position(|other| other == goal).expect("a goal of the table")
    }

    /// Returns those of some rows that are goals of a column's program, as it numbers them.
    pub(super) fn goals_in(&self, program: &Program, rows: &Goals) -> Goals {
        let goals = rows.iter().filter_map(|goal| translate(goal, &self.model.program, program));
        Goals { outcome: rows.outcome, properties: goals.filter_map(Goal::property).collect() }
    }

    /// Fills the cells of a column that need no check of its program. For example, an invariant
    /// that holds without faults often cannot tell a lost message from a late one.
    pub(super) fn prepare(&mut self, column: usize, program: &Program) {
        for goal in self.open_goals(column).iter() {
            let without_faults = self.columns[0].cells[self.row(goal)].survival();
            match translate(goal, &self.model.program, program) {
                None => self.set(column, goal, FaultCell::Inapplicable),
                Some(own) if without_faults == Survival::Yes && is_immune(program, own) => {
                    self.set(column, goal, FaultCell::Holds);
                }
                Some(_) => {}
            }
        }
    }

    /// Enters the result of a check.
    pub(super) fn record(&mut self, column: usize, decided: &DecidedInstance<'_>) {
        let answer = &decided.answer;
        self.statistics.add(&answer.known.statistics);
        if answer.scope != Scope::AllInstances {
            self.restrictions.extend(answer.restrictions.iter().cloned());
        }

        // If all goals hold but runtime errors are not ruled out, the column must stay open.
        let holds = |goal| answer.goal_status(goal).holds() == Some(true);
        if answer.verdict.is_positive() || !answer.goals.iter().all(holds) {
            for goal in answer.goals.iter().filter(|&goal| holds(goal)) {
                self.set(column, self.own_goal(goal, decided), FaultCell::Holds);
            }
        }

        // Each column includes the runs without faults.
        for counterexample in decided.counterexamples().into_iter().map(Arc::new) {
            let goal = self.own_goal(counterexample.goal, decided);
            for other in 0..self.columns.len() {
                if other == column || counterexample.runs.faulty_runs(&counterexample.program) == 0
                {
                    self.set(other, goal, FaultCell::Fails(counterexample.clone()));
                }
            }
        }
    }

    pub(super) fn own_goal(&self, goal: Goal, decided: &DecidedInstance<'_>) -> Goal {
        translate(goal, &decided.model.program, &self.model.program).expect("a goal of the table")
    }

    fn set(&mut self, column: usize, goal: Goal, cell: FaultCell) {
        let row = self.row(goal);
        let old = std::mem::replace(&mut self.columns[column].cells[row], cell);
        assert!(old.survival() != Survival::Yes, "internal error: a run contradicts a search");
    }
}

/// Finds a goal in the same program with other faults, which may number its properties differently.
fn translate(goal: Goal, from: &Program, to: &Program) -> Option<Goal> {
    let Goal::Property(index) = goal else { return Some(goal) };
    let wanted = &from.properties[index];
    let position = to.properties.iter().position(|property| {
        property.span == wanted.span && to.show_property(property) == from.show_property(wanted)
    });
    position.map(Goal::Property)
}
