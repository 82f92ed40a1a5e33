//! Finds out which goals survive which kinds of fault (`watershed faults` without `pre` and
//! `post`).
//!
//! The answer is a [table](FaultTable) with a row for each goal. Its first column is a check
//! without faults, and each other one a check with faults of one kind. A large column must not keep
//! the others from being filled, so we go over the table in several [passes](Pass).

mod answer;
mod table;
pub mod view;

use crate::check::coverage::{CoveredInstances, HoldingGoals};
use crate::keywords::Survival;
use crate::load::LoadedProgram;
use crate::series::{FULL_CHECK, SHORT_CHECK, SeriesUpdate, SeriesWatcher};
use crate::{Error, Settings};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{FaultKind, Program};
use model::FaultOptions;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use std::time::Instant;
use syntax::load::pin_sources;
pub use table::{FaultCell, FaultColumn, FaultTable};
use verify::answer::UntestedGoal;
use verify::plan::StopCondition;
use verify::{Basis, Evidence, Goal, Plan};

/// The maximum number of transitions of a check in [`Pass::Short`].
const SHORT_SEARCH: usize = 1 << 16;

/// One attempt at each column that has open cells.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    /// Each gets a small search, which finds most counterexamples.
    Short,
    /// Each gets an equal part of the remaining time.
    Fair,
    /// Those that ran out of time get whatever the others have left.
    Leftover,
}

/// Fills the table for a program loaded with `settings`. There is a column for each kind of
/// fault that the settings allow, with their limit for that kind.
///
/// # Errors
/// Fails as `check` does, and if the program has no goal besides `reachable`.
pub fn tabulate(
    settings: &Settings,
    subject: LoadedProgram,
    budget: &Budget,
    watch: SeriesWatcher<'_, FaultTable>,
) -> Result<FaultTable, Error> {
    let mut settings = Settings { keep_going: false, ..settings.clone() };
    pin_sources(&mut settings.inputs, &subject.model.sources);

    // Some lemmas are no goals if nodes can crash, so the rows come from a program without faults.
    let all_faults = subject.model.program.faults;
    let mut subject = with_only(None, &settings).load()?;
    subject.model.program.faults = all_faults;

    // A fault only adds runs, so it cannot break `reachable`.
    let mut goals = settings.problem(&subject.model)?.goals;
    let mut reachable = goals.clone();
    reachable.retain(|goal| goal.is_reachability(&subject.model.program));
    goals.retain(|goal| !goal.is_reachability(&subject.model.program));
    if goals.is_empty() {
        let message = "there is no goal that a fault could break";
        let help = "declare an `output`, or a property such as `never` or `finally`";
        return Err(Diagnostic::new(codes::NOTHING_PROMISED, message).help(help).into());
    }

    let table = FaultTable::new(subject, goals, reachable);
    let mut search = TableSearch { settings, table, fault_free: None, watch };
    for pass in [Pass::Short, Pass::Fair, Pass::Leftover] {
        search.run_pass(pass, budget)?;
    }

    let has_cell = |survival| search.table.columns.iter().any(|column| column.has(survival));
    if !has_cell(Survival::No) && !has_cell(Survival::Open) {
        search.assess_coverage(budget)?;
        search.reach(budget)?;
    }
    Ok(search.table)
}

struct TableSearch<'w> {
    settings: Settings,
    table: FaultTable,
    /// What the check without faults has found, if its goals hold.
    fault_free: Option<Evidence>,
    watch: SeriesWatcher<'w, FaultTable>,
}

impl TableSearch<'_> {
    fn run_pass(&mut self, pass: Pass, budget: &Budget) -> Result<(), Error> {
        let count = self.table.columns.len();
        for column in 0..count {
            if !self.is_due(column, pass) {
                continue;
            }
            if let Err(bound @ (Bound::Time | Bound::Interrupt)) = budget.check() {
                self.table.columns[column].bound = Some(bound);
                continue;
            }

            let mut share = budget.clone();
            if pass != Pass::Leftover {
                let waiting = (column..count).filter(|&later| self.is_due(later, pass)).count();
                let now = Instant::now();
                let divide =
                    |end: Instant| now + end.saturating_duration_since(now) / waiting as u32;
                share.deadline = budget.deadline.map(divide);
            }

            if pass == Pass::Short {
                share.max_transitions = budget.max_transitions.min(SHORT_SEARCH);
                self.fill(column, SHORT_CHECK, &share, budget)?;
            } else {
                self.fill(column, FULL_CHECK, &share, budget)?;
            }
        }
        Ok(())
    }

    fn is_due(&self, column: usize, pass: Pass) -> bool {
        let lacked_time = self.table.columns[column].bound == Some(Bound::Time);
        self.table.needs_check(column) && (pass != Pass::Leftover || lacked_time)
    }

    /// Checks the open goals of a column, until all are decided or `share` runs out.
    fn fill(
        &mut self,
        column: usize,
        plan: Plan,
        share: &Budget,
        budget: &Budget,
    ) -> Result<(), Error> {
        let (settings, subject) = self.load(column)?;
        let TableSearch { table, fault_free, watch, .. } = self;
        table.prepare(column, &subject.model.program);

        while table.needs_check(column) {
            watch(SeriesUpdate::Started(&table.columns[column].heading(), table));
            let goals = table.open_goals(column);
            let earlier = table.statistics;
            let mut host = |progress: SearchProgress| {
                watch(SeriesUpdate::Progress(progress.after(earlier.states, earlier.transitions)));
            };
            let asked = table.goals_in(&subject.model.program, &goals);
            let decided = settings.decide_goals(&subject, asked, plan, share, &mut host)?;
            table.record(column, &decided);

            if column == 0 && decided.answer.verdict.is_positive() {
                table.warnings = decided.warnings(&settings, &budget.with_half_the_time());
                *fault_free = Some(Evidence::clone(&decided.answer.known));
            }
            if let Basis::Bound(bound) = decided.answer.basis {
                table.columns[column].bound = Some(bound);
                break;
            }
            assert!(table.open_goals(column) != goals, "internal error: a verdict on no goal");
        }
        Ok(())
    }

    /// Looks for rows that no run puts to the test, whatever its faults.
    fn assess_coverage(&mut self, budget: &Budget) -> Result<(), Error> {
        if self.table.unknowns.is_some() {
            return self.assess_columns(budget);
        }
        let holding = HoldingGoals {
            model: &self.table.model,
            goals: &self.table.goals,
            instances: self
                .fault_free
                .as_ref()
                .map_or(CoveredInstances::All, CoveredInstances::Own),
            reductions: self.settings.limits.reductions,
            transitions: self.table.statistics.transitions,
            budget,
        };
        self.table.coverage = holding.coverage();
        Ok(())
    }

    /// Each column splits unknown inputs into cases of its own, so a row is untested if it is in
    /// each of them. Usually, the first column leaves no suspect.
    fn assess_columns(&mut self, budget: &Budget) -> Result<(), Error> {
        let mut suspects = self.table.goals.clone();
        let mut untested = Vec::new();
        for column in 0..self.table.columns.len() {
            let (settings, subject) = self.load(column)?;
            let asked = self.table.goals_in(&subject.model.program, &suspects);
            if asked.is_empty() {
                return Ok(());
            }
            let mut decided =
                settings.decide_goals(&subject, asked, FULL_CHECK, budget, &mut |_| ())?;
            decided.assess_coverage(&settings, budget);

            untested.clone_from(&decided.answer.coverage.untested);
            for found in &mut untested {
                found.goal = self.table.own_goal(found.goal, &decided);
            }
            suspects.retain(|goal| untested.iter().any(|found| found.goal == goal));
        }
        self.table.coverage.untested = untested;
        Ok(())
    }

    /// Reads the program with the faults of one column.
    fn load(&self, column: usize) -> Result<(Settings, LoadedProgram), Error> {
        let settings = with_only(self.table.columns[column].kind, &self.settings);
        let subject = settings.load()?;
        Ok((settings, subject))
    }

    /// Looks for a run for each `reachable` property, column by column. If no column has one, the
    /// table is about runs that miss what their author expects of them.
    fn reach(&mut self, budget: &Budget) -> Result<(), Error> {
        for column in 0..self.table.columns.len() {
            if self.table.unreached.is_empty() {
                return Ok(());
            }
            let (settings, subject) = self.load(column)?;
            let TableSearch { table, watch, .. } = self;
            watch(SeriesUpdate::Started(&table.columns[column].heading(), table));
            let asked = table.goals_in(&subject.model.program, &table.unreached);
            let plan = FULL_CHECK.until(StopCondition::AllDecided);
            let decided = settings.decide_goals(&subject, asked, plan, budget, &mut |_| ())?;

            let answer = &decided.answer;
            table.statistics.add(&answer.known.statistics);
            for goal in answer.goals.iter() {
                match answer.goal_status(goal).holds() {
                    Some(true) => {
                        let reached = table.own_goal(goal, &decided);
                        table.unreached.retain(|other| other != reached);
                    }
                    Some(false) => {}
                    None => table.unreached_bound = answer.known.bound().or(Some(Bound::States)),
                }
            }
        }

        let table = &mut self.table;
        if table.unreached_bound.is_none() {
            let program = &table.model.program;
            let untested =
                table.unreached.properties.iter().map(|&index| unreachable(program, index));
            table.coverage.untested.splice(..0, untested);
        }
        Ok(())
    }
}

fn unreachable(program: &Program, index: usize) -> UntestedGoal {
    let property = &program.properties[index];
    UntestedGoal {
        goal: Goal::Property(index),
        reason: format!("`{}` is unreachable", program.relation(property.relation).name),
        span: property.span,
        cause: None,
        help: "`watershed check` says why a `reachable` property fails".to_string(),
    }
}

/// Keeps only the faults of one kind, or none at all.
fn with_only(kind: Option<FaultKind>, settings: &Settings) -> Settings {
    let all = &settings.options.faults;
    let none = FaultOptions { nodes: all.nodes.clone(), ..FaultOptions::default() };

    let mut settings = settings.clone();
    settings.options.faults = match kind {
        None => FaultOptions::default(),
        Some(FaultKind::Omission) => FaultOptions { omissions: all.omissions, ..none },
        Some(FaultKind::Crash) => FaultOptions { crashes: all.crashes, ..none },
        Some(FaultKind::Restart) => FaultOptions { restarts: all.restarts, ..none },
        Some(FaultKind::Duplication) => FaultOptions { duplications: all.duplications, ..none },
        Some(FaultKind::Disconnect) => FaultOptions { disconnects: all.disconnects, ..none },
    };
    settings
}
