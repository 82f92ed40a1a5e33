//! The table of `faults` as a document.

use super::{FaultColumn, FaultTable};
use crate::json::Statistics;
use crate::keywords::{Survival, ToleranceVerdict};
use crate::series::Counterexample;
use crate::view::{self, MAX_GOALS, MAX_NAMES, advice, coverage, scope};
use dedalus::program::{Fault, FaultKind, Program, PropertyKind};
use itertools::Itertools;
use render::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility, Text};
use render::style::Tone;
use render::words::{conjoined, counted, listed};
use verify::Goal;

/// A table, and how to show it.
#[derive(Debug, Clone, Copy)]
pub struct ToleranceCase<'a> {
    /// The files, as the user wrote them.
    pub files: &'a [String],
    /// Whether a terminal shows the traces, as a page always does.
    pub shows_traces: bool,
    /// The answer.
    pub table: &'a FaultTable,
}

impl FaultColumn {
    /// Returns the faults in words, such as `1 crash`.
    pub fn heading(&self) -> String {
        match self.kind {
            Some(kind) => counted(self.count.into(), kind.name()),
            None => "no faults".to_string(),
        }
    }
}

/// Returns the first line of the answer.
pub fn headline(table: &FaultTable) -> Headline {
    let verdict = table.verdict();
    let (tone, meaning) = match verdict {
        ToleranceVerdict::Certified => {
            let faults = alternatives(table.columns.iter().skip(1));
            let program = &table.model.program;
            let breakable =
                program.properties.iter().filter(|it| it.kind != PropertyKind::Reachable);
            let is_everything = table.goals.properties.len() == breakable.count()
                && table.goals.outcome == program.asks_for_confluence();
            let goals = if is_everything { "all goals" } else { "the goals in this table" };
            let conditions = coverage::conditions(program, &table.goals, &table.coverage);
            (Tone::Good, format!("{goals} hold with {faults}{}{conditions}", at_faulty(program)))
        }
        ToleranceVerdict::Vacuous => {
            (Tone::Open, coverage::untested(&table.model.program, &table.coverage.untested[0], ""))
        }
        ToleranceVerdict::Counterexample => (Tone::Bad, describe_failures(table)),
        ToleranceVerdict::Inconclusive => {
            let bound = table.bound().expect("a limit has left a cell open");
            (Tone::Open, advice::no_answer(bound, advice::meaning(bound)))
        }
    };
    Headline::new(verdict, tone, meaning)
}

/// Names the nodes that can fail, unless all can.
fn at_faulty(program: &Program) -> String {
    let Some(nodes) = &program.faults.nodes else { return String::new() };
    format!(" (faulty: {})", program.show_nodes(nodes).join(", "))
}

fn describe_failures(table: &FaultTable) -> String {
    let fault_free = table.columns[0].cells.iter().filter_map(|cell| cell.counterexample());
    let goals = Vec::from_iter(fault_free.map(Counterexample::quoted_goal));
    if !goals.is_empty() {
        let verb = if goals.len() == 1 { "fails" } else { "fail" };
        return format!("{} {verb} even without faults", conjoined(&goals, MAX_GOALS));
    }

    let faults = alternatives(table.columns.iter().filter(|column| column.has(Survival::No)));
    let goals = failures(table).into_iter().map(|(_, failure)| failure.quoted_goal());
    let goal = goals.unique().exactly_one().unwrap_or_else(|_| "a goal".to_string());
    format!("{faults} can break {goal}")
}

/// Joins the headings of some columns, as in `1 omission, 1 crash or 1 restart`.
fn alternatives<'t>(columns: impl Iterator<Item = &'t FaultColumn>) -> String {
    match &Vec::from_iter(columns.map(FaultColumn::heading))[..] {
        [] => "no faults".to_string(),
        [only] => only.clone(),
        [others @ .., last] => format!("{} or {last}", others.join(", ")),
    }
}

/// Returns the runs behind each "no", column by column. A run without faults occurs only once.
pub fn failures(table: &FaultTable) -> Vec<(&FaultColumn, &Counterexample)> {
    let mut failures = Vec::new();
    for column in &table.columns {
        for failure in column.cells.iter().filter_map(|cell| cell.counterexample()) {
            if column.kind.is_none() || failure.runs.faulty_runs(&failure.program) > 0 {
                failures.push((column, failure));
            }
        }
    }
    failures
}

/// Returns the answer.
pub fn document<'a>(case: &ToleranceCase<'a>, statistics: &Statistics) -> Document<'a> {
    let table = case.table;
    let mut parts =
        vec![DocumentPart::new("answer", vec![grid(table)]), view::rows("answer", scope(table))];

    let shown = if case.shows_traces { PartVisibility::Always } else { PartVisibility::OnPage };
    for (_, failure) in failures(table) {
        let commands = Block::NextSteps(failure.replay_steps(None));
        let cause = Block::Text(format!("{}.", describe(failure)).into());
        parts.push(DocumentPart::new("runs", vec![cause]));
        let evidence = vec![Block::Trace(failure.trace()), commands];
        parts.push(DocumentPart::new("runs", evidence).with_visibility(shown));
    }

    parts.push(DocumentPart::program(&table.model.sources, Vec::new()));
    parts.push(view::next(Vec::new(), &next_steps(case)));
    Document {
        headline: headline(table),
        summary: coverage::summary(&table.model.program, &table.model.sources, &table.coverage),
        parts,
        statistics: view::statistics(statistics, Some(&table.statistics)),
    }
}

fn grid<'a>(table: &FaultTable) -> Block<'a> {
    let mut header = vec!["holds with".to_string()];
    header.extend(table.columns.iter().map(FaultColumn::heading));

    let mut rows = Vec::new();
    for (row, goal) in table.goals.iter().enumerate() {
        if is_worth_a_row(table, row, goal) {
            let words = table.columns.iter().map(|column| column.cells[row].survival());
            let mut cells = vec![view::goal_name(&table.model.program, goal)];
            cells.extend(words.map(String::from));
            rows.push((Tone::Strong, cells));
        }
    }
    Block::Table(header, rows)
}

/// The key of a table is shown only if it fails, or if the verdict cannot be understood without it.
fn is_worth_a_row(table: &FaultTable, row: usize, goal: Goal) -> bool {
    let written = || table.goals.iter().positions(|goal| !table.is_implicit_key(goal));
    if !table.is_implicit_key(goal) || written().next().is_none() {
        return true;
    }
    table.columns.iter().any(|FaultColumn { cells, .. }| match cells[row].survival() {
        Survival::No => true,
        Survival::Open => written().all(|other| cells[other].survival() == Survival::Yes),
        Survival::Yes | Survival::Inapplicable => false,
    })
}

/// Says what was checked.
fn scope(table: &FaultTable) -> Vec<LabeledRow> {
    let program = &table.model.program;
    let nodes = match &program.faults.nodes {
        None => "any node".to_string(),
        Some(nodes) => listed(&program.show_nodes(nodes), MAX_NAMES),
    };
    let faults = format!("at {nodes}; different kinds were not combined");

    let mut rows = Vec::from_iter(view::network(program));
    rows.push(LabeledRow::new("faults", faults));
    let durable =
        Vec::from_iter(program.durable.iter().copied().filter(|&id| !program.is_helper(id)));
    if !durable.is_empty() {
        rows.push(LabeledRow::new("durable", view::relation_names(program, &durable)));
    }

    if let Some(unknowns) = &table.unknowns {
        rows.push(LabeledRow::new("unknown", format!("{unknowns}: \"yes\" covers all values")));
    }
    rows.extend(scope::rows(program, &table.model.sources, &table.restrictions));
    if let Some(bound) = table.bound() {
        rows.push(LabeledRow::new("open", Text::from(advice::meaning(bound))));
    }
    rows
}

/// Names the nodes that fail, since they may be clients whose faults the user does not care about.
fn describe(failure: &Counterexample) -> String {
    let program = &failure.program;
    let mut faults = Vec::new();
    for step in failure.runs.schedules().iter().flat_map(|run| run.steps()) {
        let node = program.show_node(step.node);
        let message = |to| format!("a message from {node} to {}", program.show_node(to));
        if let Some(offer) = &step.input
            && step.disconnects(program)
        {
            let peer = program.show_value(offer.values[0]);
            faults.push(format!("the connection between {node} and {peer} breaks"));
        }
        faults.extend(step.faults.iter().map(|fault| match fault {
            Fault::Omission(to, _) => format!("{} is lost", message(*to)),
            Fault::Duplication(to, _) => format!("{} arrives twice", message(*to)),
            Fault::Crash(_) => format!("{node} crashes"),
            Fault::Restart => format!("{node} restarts"),
        }));
    }

    let goal = failure.quoted_goal();
    let values = failure.valuation().map(|text| format!(" for `{text}`")).unwrap_or_default();
    if faults.is_empty() {
        format!("Even without faults, {goal} can fail{values}{}", failure.race())
    } else {
        format!("If {}, {goal} can fail{values}", conjoined(&faults, MAX_NAMES))
    }
}

fn next_steps(case: &ToleranceCase<'_>) -> Vec<String> {
    let program = &case.table.model.program;
    let mut steps = Vec::new();
    match case.table.verdict() {
        ToleranceVerdict::Certified if case.table.columns.len() > 2 => {
            let options = view::fault_arguments(program).join(" ");
            steps.push(format!("`watershed check {options}` combines the faults"));
        }
        ToleranceVerdict::Counterexample => {
            if !case.shows_traces {
                steps.push("`-v` shows and explains these runs".to_string());
            }
            if program.faults.nodes.is_none() && !case.table.columns[0].has(Survival::No) {
                steps.push("`--faulty` lets only some nodes or roles fail".to_string());
            }
            let needs_disk =
                |(column, _): &(&FaultColumn, _)| column.kind == Some(FaultKind::Restart);
            if program.connections().is_none() && failures(case.table).iter().any(needs_disk) {
                let step = "`watershed coordinate --restarts 1` says whether `durable` state helps";
                steps.push(step.to_string());
            }
        }
        ToleranceVerdict::Inconclusive => {
            steps.push("`--property` selects a row, and `--restarts 0` drops a column".to_string());
        }
        ToleranceVerdict::Vacuous => {
            steps.extend(coverage::next_steps(program, &case.table.coverage))
        }
        ToleranceVerdict::Certified => {}
    }
    steps
}
