//! The parts that the answers of several commands share: the network, faults, replay commands and
//! statistics.
//!
//! A *view* builds a [`Document`](render::document::Document), which `render` renders for a
//! terminal or as a web page. A document consists of [`DocumentPart`]s, many of which are lists of
//! labeled [`LabeledRow`]s, such as `faults  at most 1 crash`.

pub mod advice;
pub mod classification;
pub mod coverage;
pub mod hypotheses;
pub mod runs;
pub mod scope;
pub(crate) mod unvaried;

use crate::check::CheckCase;
use crate::check::view::named_violations;
use crate::json::Statistics;
use classifier::Theorem;
use dedalus::program::{
    DeliveryOrder, FaultKind, FaultLimits, Feature, Program, Property, RelationId,
};
use explorer::reduction::Savings;
use itertools::Itertools;
use render::document::{Block, DocumentPart, LabeledRow, PartVisibility, Text};
use render::next_step::{NextStep, ProgramChanges};
use render::terminal::NEXT;
use render::words::{counted, listed, show_bytes};
use verify::Goal;
use verify::answer::JobSummary;
use verify::statistics::SearchStatistics;

/// The maximum length of a schedule that is printed as part of a command. A longer schedule needs a
/// file.
pub const MAX_SCHEDULE: usize = 1500;

/// The maximum number of nodes or relations that a row names.
pub(crate) const MAX_NAMES: usize = 12;

/// The maximum number of goals that a sentence about a proof names.
pub(crate) const MAX_GOALS: usize = 4;

/// Returns a row that lists the nodes, unless the user has declared them.
pub fn network(program: &Program) -> Option<LabeledRow> {
    if !program.nodes_inferred {
        return None;
    }
    let names = program.node_names();
    let text = format!("{} (inferred; declare it with `nodes …;`)", listed(&names, MAX_NAMES));
    Some(LabeledRow::new("network", text))
}

/// Returns the rows about how messages arrive and nodes take steps, and about faults. Nothing is
/// said about defaults.
pub fn environment(program: &Program) -> Vec<LabeledRow> {
    [scheduling(program), limits(program)].concat()
}

/// Returns the rows of [`environment`] about the numbers of inputs and faults.
pub fn limits(program: &Program) -> Vec<LabeledRow> {
    may_row(program).into_iter().chain(faults_row(program)).collect()
}

/// Returns the other rows of [`environment`].
pub(crate) fn scheduling(program: &Program) -> Vec<LabeledRow> {
    let mut rows = delivery(program);
    if program.environment.timely {
        rows.push(LabeledRow::new(
            "timely",
            "eventually, timers fire only if the system is quiescent or could stay busy forever",
        ));
    }
    rows.extend(must_row(program));
    rows
}

/// Returns the rows about `fifo`, `causal`, the durations of timers, `serial` and `--drift`.
pub fn delivery(program: &Program) -> Vec<LabeledRow> {
    let mut rows = channel_rows(program);
    rows.extend(causal_row(program));
    rows.extend(duration_row(program));
    rows.extend(serial_row(program));
    if let Some(drift) = program.delivery.drift {
        let steps = counted(u64::from(drift), "step");
        rows.push(LabeledRow::new(
            "drift",
            format!("no node gets more than {steps} ahead of another"),
        ));
    }
    rows
}

/// Lists the names of relations as a declaration does.
pub(crate) fn relation_names(program: &Program, relations: &[RelationId]) -> String {
    relations.iter().map(|&id| &program.relation(id).name).join(", ")
}

fn channel_rows(program: &Program) -> Vec<LabeledRow> {
    const IN_ORDER: &str = "from one node to another arrive in the order sent";
    let mut texts = Vec::from_iter(program.connections().map(|_| scope::connections(program)));

    // The order of a causal connection goes without saying.
    let connections = &program.delivery.connections;
    let is_ordered = program.order != DeliveryOrder::Any;
    if is_ordered && connections.is_empty() && !program.is_causal_connection(0) {
        texts.push(format!("fifo: messages {IN_ORDER}"));
    }
    for (connection, relations) in (0..).zip(connections) {
        if !program.is_causal_connection(connection) {
            let names = relation_names(program, relations);
            texts.push(format!("fifo: messages of {names} {IN_ORDER}"));
        }
    }
    for sorted in &program.delivery.sorted_sends {
        let names = relation_names(program, &sorted.relations(program));
        texts.push(format!("fifo: each step sends {names} in increasing order of {}", sorted.name));
    }
    texts.into_iter().map(|text| LabeledRow::new("channels", text)).collect()
}

fn causal_row(program: &Program) -> Option<LabeledRow> {
    if program.order != DeliveryOrder::Causal {
        return None;
    }
    let messages = match &program.delivery.causal[..] {
        [] => "messages".to_string(),
        relations => format!("messages of {}", relation_names(program, relations)),
    };
    Some(LabeledRow::new("channels", format!("causal: {messages} arrive in causal order")))
}

fn duration_row(program: &Program) -> Option<LabeledRow> {
    let name = |timer| &program.relation(timer).name;
    let mut pairs = Vec::new();
    for &(short, long) in &program.delivery.durations {
        let mut timers = program.environment.timers.iter();
        let is_implied = timers.any(|&between| {
            program.is_shorter(short, between) && program.is_shorter(between, long)
        });
        if !is_implied {
            pairs.push(format!("{} is shorter than {}", name(short), name(long)));
        }
    }
    if pairs.is_empty() { None } else { Some(LabeledRow::new("timers", pairs.join(", "))) }
}

/// Returns the names of the nodes that receive at most one message per step.
pub(crate) fn serial_nodes(program: &Program) -> Vec<String> {
    program.serial_nodes().map(|node| program.show_node(node)).collect()
}

fn serial_row(program: &Program) -> Option<LabeledRow> {
    let serial = serial_nodes(program);
    if serial.is_empty() {
        return None;
    }
    let nodes = if serial.len() == program.nodes.len() {
        "each node".to_string()
    } else {
        listed(&serial, MAX_NAMES)
    };
    let recovery = if program.has(Feature::Restarts) { ", and none during recovery" } else { "" };
    Some(LabeledRow::new("serial", format!("{nodes}: at most one message per step{recovery}")))
}

fn may_row(program: &Program) -> Option<LabeledRow> {
    let mut inputs = Vec::new();
    for rule in program.may_rules() {
        let often = match rule.limit {
            Some(limit) => format!("at most {}", counted(u64::from(limit), "time")),
            None => "any number of times".to_string(),
        };
        inputs.push(format!("{} {often}", program.relation(rule.relation).name));
    }
    if inputs.is_empty() { None } else { Some(LabeledRow::new("may", listed(&inputs, MAX_NAMES))) }
}

fn must_row(program: &Program) -> Option<LabeledRow> {
    let rules = program.environment.inputs.iter().filter(|rule| rule.is_fair);
    let rules = rules.filter(|rule| !program.serves_connections(rule.relation));
    let names: Vec<String> =
        rules.map(|rule| program.relation(rule.relation).name.clone()).unique().collect();
    if names.is_empty() {
        return None;
    }
    let text = format!("{}: eventually taken if it stays enabled", listed(&names, MAX_NAMES));
    Some(LabeledRow::new("must", text))
}

fn faults_row(program: &Program) -> Option<LabeledRow> {
    if !program.faults.allow_any() {
        return None;
    }
    let mut text = format!("at most {}", assumed_faults(&program.faults));
    if let Some(faulty) = &program.faults.nodes {
        let names = program.show_nodes(faulty);
        let which = if program.faults.disconnects > 0 { "; the others" } else { "," };
        text += &format!("{which} only in steps of {}", listed(&names, MAX_NAMES));
    }
    Some(LabeledRow::new("faults", text))
}

/// Returns the maximum numbers of faults in words, such as `1 omission, 2 crashes`.
pub fn fault_limits(limits: &FaultLimits) -> String {
    let allowed = FaultKind::ALL.into_iter().filter(|&kind| limits.max(kind) > 0);
    let allowed: Vec<String> =
        allowed.map(|kind| counted(limits.max(kind).into(), kind.name())).collect();
    if allowed.is_empty() { "0 faults".to_string() } else { allowed.join(", ") }
}

/// Like [`fault_limits`], but also says what is assumed of a disconnect.
pub(crate) fn assumed_faults(limits: &FaultLimits) -> String {
    let remark = if limits.disconnects > 0 { ", which both ends notice" } else { "" };
    format!("{}{remark}", fault_limits(limits))
}

/// Returns the name, source and argument of a theorem, or the name and argument of each rule of a
/// proof.
pub fn theorem(theorem: Theorem) -> Vec<String> {
    let Theorem::Proof(rules) = theorem else {
        let name = theorem.name();
        return vec![format!("theorem {name} ({}): {}", theorem.source(), theorem.argument())];
    };
    rules.iter().map(|rule| format!("proof {}: {}", rule.name(), rule.argument())).collect()
}

/// Returns the rows `basis` for the theorems of some goals, which name each theorem and each proof
/// rule once. The first row starts with `proviso`.
pub(crate) fn basis_rows(theorems: &[Theorem], proviso: &str) -> Vec<LabeledRow> {
    let (proofs, others): (Vec<Theorem>, Vec<Theorem>) =
        theorems.iter().partition(|theorem| theorem.is_proof());
    let cited = others.into_iter().chain(proofs.into_iter().reduce(Theorem::and));

    let mut lines: Vec<String> = cited.flat_map(theorem).collect();
    if let Some(first) = lines.first_mut() {
        first.insert_str(0, proviso);
    }
    labeled("basis", lines.into_iter().map(Text::from)).collect()
}

impl CheckCase<'_> {
    /// Returns the settings under which another command reads [`Self::program`].
    pub(crate) fn changes(&self) -> ProgramChanges {
        let valuation = match self.valuations {
            Some(searched) => searched.valuation(),
            None => self.program.premises.valuation.as_ref().map(|given| given.text.as_str()),
        };
        let has_other_constants = self.instance.is_some() || self.sizes.is_some();
        ProgramChanges {
            constants: has_other_constants.then(|| self.program.given_constants.clone()),
            instance: self.instance.map(str::to_string),
            valuation: valuation.map(str::to_string),
            ..ProgramChanges::default()
        }
    }
}

/// Returns the steps that replay schedules.
pub fn replay_steps(program: &ProgramChanges, schedules: &[String]) -> Vec<NextStep> {
    let mut steps = Vec::new();
    for (index, schedule) in schedules.iter().enumerate() {
        let label = match schedules.len() {
            1 => "Replay".to_string(),
            2 if index == 0 => "Replay run A".to_string(),
            2 => "Replay run B".to_string(),
            _ => format!("Replay run {}", index + 1),
        };
        steps.push(NextStep::replay(label, program, schedule));
    }
    steps
}

/// Like [`replay_steps`], unless a schedule is too long to show. The first step then saves the runs
/// to a file, by repeating the `command` that found them.
pub fn replay_or_save_steps(
    command: Vec<String>,
    program: &ProgramChanges,
    schedules: &[String],
) -> Vec<NextStep> {
    const FILE: &str = "witness.json";
    if schedules.iter().all(|schedule| schedule.len() <= MAX_SCHEDULE) {
        return replay_steps(program, schedules);
    }
    let save = NextStep {
        label: "Save the runs".to_string(),
        command,
        program: program.clone(),
        arguments: vec!["--witness".to_string(), FILE.to_string()],
    };
    vec![save, NextStep::replay("Replay", program, FILE)]
}

/// Returns the arguments that allow the faults of a program, such as `--omissions`, `1`.
pub fn fault_arguments(program: &Program) -> Vec<String> {
    let limits = FaultKind::ALL.map(|kind| (kind.option(), program.faults.max(kind)));
    let mut arguments = Vec::new();
    for (option, limit) in limits.into_iter().filter(|&(_, limit)| limit > 0) {
        arguments.extend([option.to_string(), limit.to_string()]);
    }
    if let Some(nodes) = &program.faults.nodes {
        let names = program.show_nodes(nodes).join(",");
        arguments.extend(["--faulty".to_string(), names]);
    }
    arguments
}

/// Returns the last part of an answer: commands to copy, and what to try next.
pub fn next<'a>(commands: Vec<NextStep>, steps: &[String]) -> DocumentPart<'a> {
    let mut blocks = Vec::new();
    if !commands.is_empty() {
        blocks.push(Block::NextSteps(commands));
    }
    match steps {
        [] => {}
        [step] => blocks.push(Block::Text(format!("Next: {step}.").into())),
        _ => blocks.extend([
            Block::Text("Next:".into()),
            Block::List(steps.iter().cloned().map(Text::from).collect()),
        ]),
    }
    DocumentPart::new(NEXT, blocks)
}

/// Returns the part with the commands that replay runs. These repeat the steps of a trace in
/// another notation, so they need `--verbose`.
pub fn replays<'a>(commands: Vec<NextStep>) -> DocumentPart<'a> {
    next(commands, &[]).with_visibility(PartVisibility::Verbose)
}

/// Says how to get at the counterexample of an answer, unless the user already has.
pub(crate) fn advice_on_saving(case: &CheckCase<'_>) -> Option<String> {
    let runs = case.answer.violations.len() + 2 * case.answer.witness.iter().len();
    if runs == 0 || !case.suggests_saving {
        return None;
    }
    let noun = if runs == 1 { "run" } else { "runs" };
    Some(format!("`--witness FILE` saves the {noun} for `watershed replay`"))
}

/// An abandoned search with fewer states is over before the progress line appears.
const MIN_ABANDONED_STATES: usize = 10_000;

/// Returns the number of states and transitions, the time, and the memory, in one line.
pub fn statistics(statistics: &Statistics, search: Option<&SearchStatistics>) -> String {
    let mut parts = Vec::new();
    if let Some(search) = search
        && search.searches > 0
    {
        let mut states = counted(statistics.states as u64, "state");
        if search.abandoned_states >= MIN_ABANDONED_STATES {
            states += &format!(" (after {} in an abandoned search)", search.abandoned_states);
        }
        parts.push(states);
        let mut transitions = counted(statistics.transitions as u64, "transition");
        // Without this, a user of TLC takes so few states for a model that does nothing.
        if search.is_reduced {
            transitions += " after reductions";
        }
        parts.push(transitions);
    }
    parts.push(format!("{:.2} s", statistics.wall_seconds));
    parts.push(format!("{} peak memory", show_bytes(statistics.peak_bytes)));
    parts.join(", ")
}

/// Returns the details of a search for `--verbose`: its steps, its loops and its reductions.
pub fn search(statistics: &Statistics, search: &SearchStatistics) -> Vec<LabeledRow> {
    if search.searches == 0 {
        return Vec::new();
    }
    let steps = counted(statistics.local_steps, "local step");
    let duplicates = counted(statistics.duplicates as u64, "transition");
    let mut rows =
        vec![LabeledRow::new("search", format!("{steps}; {duplicates} to known states"))];
    rows.extend(loops_row(statistics, search));

    let mut reductions = search.tables.map(describe_savings).unwrap_or_default();
    if search.cap > 0 {
        reductions.push(format!("message counts capped at {}", search.cap));
    }
    if !reductions.is_empty() {
        rows.push(LabeledRow::new("reduced by", reductions.join("; ")));
    }
    rows
}

/// Says how many fair components a search has found: sets of states in which a fair run can stay
/// forever. The liveness search has two levels of precision, 1 and 2. Level 0 stands for the safety
/// search, which ignores loops.
fn loops_row(statistics: &Statistics, search: &SearchStatistics) -> Option<LabeledRow> {
    let components = counted(statistics.schedules as u64, "fair component");
    let text = match search.tables.map(|savings| savings.level) {
        Some(0) => return None,
        Some(level) if search.loop_states == 0 => {
            format!("level {level}: none found that could affect the verdict")
        }
        Some(level) => {
            let states = counted(search.loop_states as u64, "state");
            format!("level {level}: {components} among {states}")
        }
        None if statistics.schedules > 0 => format!("level 3 (reference search): {components}"),
        None => return None,
    };
    Some(LabeledRow::new("loops", text))
}

/// Returns a phrase for each reduction that the safety or liveness search has used.
fn describe_savings(savings: Savings) -> Vec<String> {
    let mut phrases = vec!["silent steps merged".to_string()];
    for (count, noun, suffix) in [
        (savings.covered, "covered state", ""),
        (savings.dead, "dead message", ""),
        (savings.early, "message", " delivered at once"),
        (savings.lasting, "relation", " with uncounted copies"),
        (savings.persistent, "state", " with a persistent set"),
        (savings.eager, "state", " with an eager step"),
    ] {
        if count > 0 {
            phrases.push(counted(count as u64, noun) + suffix);
        }
    }
    if savings.symmetric > 0 {
        phrases.push(format!("{} symmetric nodes and values", savings.symmetric));
    }
    phrases
}

/// Returns what each job did and decided, for `-v`.
pub fn jobs(program: &Program, jobs: &[JobSummary]) -> Option<DocumentPart<'static>> {
    if jobs.is_empty() {
        return None;
    }
    let list = Block::List(jobs.iter().map(|job| describe_job(program, job)).collect());
    Some(
        DocumentPart::new("jobs", vec![list])
            .heading("Jobs")
            .with_visibility(PartVisibility::Verbose),
    )
}

fn describe_job(program: &Program, job: &JobSummary) -> Text {
    let goals =
        job.decided.iter().map(|&goal| format!("`{}`", goal_name(program, goal))).join(", ");
    let mut text =
        if goals.is_empty() { "no result".to_string() } else { format!("decided {goals}") };
    if job.work > 0 {
        text += &format!(" after {} of work", counted(job.work as u64, "unit"));
    }
    if !job.stages.is_empty() {
        text += &format!(" ({})", job.stages.join(", "));
    }
    format!("{}: {text}", job.name).into()
}

/// Returns a goal as the program declares it, or `confluence`.
pub fn goal_name(program: &Program, goal: Goal) -> String {
    match goal {
        Goal::Outcome => "confluence".to_string(),
        Goal::Property(index) => program.show_property(&program.properties[index]),
    }
}

/// Returns the name of a goal for a sentence, in backticks if it is a declaration.
pub fn quoted_goal(program: &Program, goal: Goal) -> String {
    let name = goal_name(program, goal);
    if goal == Goal::Outcome { name } else { format!("`{name}`") }
}

/// Returns the row of a property, such as `never  two: holds`.
pub fn property(program: &Program, property: &Property, state: &str) -> LabeledRow {
    let declaration = program.show_property(property);
    let (label, rest) = declaration.split_once(' ').unwrap_or((&declaration, ""));
    LabeledRow::new(label, format!("{rest}: {state}"))
}

/// Returns a part with rows.
pub fn rows<'a>(name: &'static str, rows: Vec<LabeledRow>) -> DocumentPart<'a> {
    DocumentPart::new(name, if rows.is_empty() { Vec::new() } else { vec![Block::Rows(rows)] })
}

/// The rows of an answer, divided into its news and the details that need `--verbose`.
#[derive(Default)]
pub(crate) struct AnswerRows {
    news: Vec<LabeledRow>,
    details: Vec<LabeledRow>,
}

impl AnswerRows {
    pub(crate) fn add(&mut self, is_news: bool, rows: impl IntoIterator<Item = LabeledRow>) {
        let list = if is_news { &mut self.news } else { &mut self.details };
        list.extend(rows);
    }

    pub(crate) fn into_parts<'a>(self) -> [DocumentPart<'a>; 2] {
        let details = rows("answer", self.details).with_visibility(PartVisibility::Verbose);
        [rows("answer", self.news), details]
    }
}

/// Returns whether a goal is the key of a table, which the user has not asked about.
pub(crate) fn is_implicit_key(program: &Program, goal: Goal) -> bool {
    goal.property().is_some_and(|index| program.is_implicit_key(&program.properties[index]))
}

/// Returns a row for each text. Only the first one has the label.
pub fn labeled(
    label: &'static str,
    texts: impl IntoIterator<Item = Text>,
) -> impl Iterator<Item = LabeledRow> {
    let row = move |(index, text)| LabeledRow::new(if index == 0 { label } else { "" }, text);
    texts.into_iter().enumerate().map(row)
}

/// Returns `FACTS: WHAT`, or `no fact is WHAT`, where `what` is a phrase like "perhaps contested".
pub fn facts(facts: Vec<String>, what: &str) -> Text {
    if facts.is_empty() {
        format!("no fact is {what}").into()
    } else {
        Text::facts(facts).and(format!(": {what}"))
    }
}

/// Returns a next step if only lemmas are violated. Otherwise, the protocol needs a fix first.
pub(crate) fn advice_on_false_lemma(case: &CheckCase<'_>) -> Option<String> {
    let lemma = named_violations(case).into_iter().find(|property| property.is_lemma())?;
    let name = case.program.show_property(lemma);
    let place = case.sources.file_and_line(lemma.span);
    let mut advice =
        format!("correct or remove {name} at {place}, which is only a hint for the prover");

    let mut rules = case.program.rules_and_observers();
    let has_several_atoms =
        rules.any(|rule| rule.head.relation == lemma.relation && rule.reads().count() > 1);
    if has_several_atoms {
        advice +=
            " (its atoms can match at different times, unless you mark them `kept` or `flying`)";
    }
    Some(advice)
}
