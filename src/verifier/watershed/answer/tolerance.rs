//! The answer of [`Checker::faults`].

use super::{Warning, render_warnings, render_without_commands, unknown_peak};
use crate::{Checker, Error};
use dedalus::program::FaultKind;
use questions::keywords::{Survival, ToleranceVerdict};
use questions::series::Counterexample;
use questions::tolerance::view::{ToleranceCase, document};
use questions::tolerance::{FaultTable, tabulate};
use questions::view::goal_name;
use std::fmt;
use std::time::Instant;

/// Which goals survive which kinds of fault. `Display` writes the table with its traces.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[must_use = "a fault may break a goal; read the verdict"]
pub struct FaultTolerance {
    /// `Certified` if all cells say yes, `Counterexample` if one says no, or else `Inconclusive`.
    pub verdict: ToleranceVerdict,
    /// The cells of the table, goal by goal.
    pub cells: Vec<FaultResult>,
    /// All warnings that the program does not suppress.
    pub warnings: Vec<Warning>,
    text: String,
}

/// The result for one goal and one kind of fault.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct FaultResult {
    /// The goal, such as `never two` or `confluence`.
    pub goal: String,
    /// The kind of fault, or `None` for the runs without faults.
    pub fault: Option<FaultKind>,
    /// Whether the goal holds.
    pub holds: Survival,
    /// The runs behind a "no", for [`Checker::replay`]: one for a property, and two for confluence.
    pub schedules: Vec<String>,
    /// The values of the unknown inputs in these runs.
    pub valuation: Option<String>,
}

impl Checker {
    /// Checks each goal with each kind of fault by itself, like `watershed faults` on a program
    /// without `pre` and `post`. A run has one fault, unless the checker allows more of that kind.
    ///
    /// ```
    /// use watershed::{Checker, FaultKind, Survival};
    ///
    /// let table = Checker::from_text(
    ///     "nodes a, b; finally got; keep got; durable got;
    ///      start(#a)@1;
    ///      got(#b)@async :- start();",
    /// )
    /// .faults()?;
    /// let failures = table.cells.iter().filter(|cell| cell.holds == Survival::No);
    /// let faults: Vec<FaultKind> = failures.filter_map(|cell| cell.fault).collect();
    /// assert_eq!(faults, [FaultKind::Omission, FaultKind::Crash]);
    /// # Ok::<(), watershed::Error>(())
    /// ```
    ///
    /// # Errors
    /// Returns the same errors as [`Self::check`], and an error if all goals are `reachable`.
    pub fn faults(&self) -> Result<FaultTolerance, Error> {
        let start = Instant::now();
        let faults = &self.settings.options.faults;
        let checker = self
            .clone()
            .omissions(faults.omissions.max(1))
            .crashes(faults.crashes.max(1))
            .restarts(faults.restarts.max(1))
            .duplications(faults.duplications.max(1));

        let subject = checker.settings.load()?;
        let mut warnings = subject.warnings.clone();
        let table = tabulate(
            &checker.settings,
            subject,
            &self.settings.limits.budget_from(start),
            &mut |_| (),
        )?;
        warnings.extend_from_slice(&table.warnings);

        let case =
            ToleranceCase { files: &[], shell_words: &[], shows_traces: true, table: &table };
        let statistics = questions::memory::statistics(&table.statistics, start, unknown_peak);
        Ok(FaultTolerance {
            verdict: table.verdict(),
            cells: results(&table),
            warnings: render_warnings(&table.model.sources, &warnings),
            text: render_without_commands(document(&case, &statistics)),
        })
    }
}

fn results(table: &FaultTable) -> Vec<FaultResult> {
    let mut results = Vec::new();
    for (row, goal) in table.goals.iter().enumerate() {
        for column in &table.columns {
            let failure = column.cells[row].counterexample();
            results.push(FaultResult {
                goal: goal_name(&table.model.program, goal),
                fault: column.kind,
                holds: column.cells[row].survival(),
                schedules: failure.map(|runs| runs.object().schedules).unwrap_or_default(),
                valuation: failure.and_then(Counterexample::valuation).map(str::to_string),
            });
        }
    }
    results
}

impl fmt::Display for FaultTolerance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
