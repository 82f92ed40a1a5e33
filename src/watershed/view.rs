//! The parts that several answers share: limits, the network, the class, replay commands, and
//! statistics.

pub mod advice;
pub mod classification;
pub mod runs;
pub mod scope;

use crate::json::Statistics;
use crate::prove::grounds::goal_name;
use analysis::Theorem;
use analysis::theorem::Known;
use dedalus::escape;
use dedalus::program::{FaultKind, FaultLimits, Order, Program, Property, RelationId};
use explorer::reduction::Savings;
use report::document::{Block, Part, Row, Shown, Text};
use report::terminal::NEXT;
use report::words::{counted, listed, size};
use verify::answer::JobSummary;
use verify::instances::Searched;
use verify::statistics::SearchStatistics;

/// The maximum length of a schedule that is printed as part of a command. A longer schedule needs a
/// file.
pub const MAX_SCHEDULE: usize = 1500;

/// Returns the row with the network, if the network is inferred. A declared network is in the
/// program.
pub fn network(program: &Program) -> Option<Row> {
    let names: Vec<String> = program.node_ids().map(|node| program.show_node(node)).collect();
    let value = format!("{} (inferred; declare it with `nodes …;`)", listed(&names, 12));
    program.nodes_inferred.then(|| Row::new("network", value))
}

/// Returns the rows about how messages arrive and nodes take steps, and about faults. Nothing is
/// said about defaults.
pub fn environment(program: &Program) -> Vec<Row> {
    let mut rows = Vec::new();
    let relations = |connection: &Vec<RelationId>| {
        let names: Vec<&str> =
            connection.iter().map(|&relation| program.relation(relation).name.as_str()).collect();
        names.join(", ")
    };
    match (program.order, &program.delivery.connections[..]) {
        (Order::Any, _) => {}
        (Order::Fifo, []) => rows.push(Row::new(
            "channels",
            "fifo: messages from one node to another arrive in the order sent",
        )),
        (Order::Fifo, connections) => rows.extend(connections.iter().map(|connection| {
            let what = "from one node to another arrive in the order sent";
            Row::new("channels", format!("fifo: messages of {} {what}", relations(connection)))
        })),
    }
    let serial: Vec<String> = program
        .node_ids()
        .filter(|&node| program.is_serial(node))
        .map(|node| program.show_node(node))
        .collect();
    if !serial.is_empty() {
        let nodes = if serial.len() == program.nodes.len() {
            "each node".to_string()
        } else {
            listed(&serial, 12)
        };
        rows.push(Row::new("serial", format!("{nodes}: at most one message per step")));
    }
    if let Some(drift) = program.delivery.drift {
        let steps = counted(u64::from(drift), "step");
        rows.push(Row::new("drift", format!("no node gets more than {steps} ahead of another")));
    }
    if program.environment.timely {
        rows.push(Row::new(
            "timely",
            "eventually, timers fire only if the system is quiescent or could stay busy forever",
        ));
    }
    let inputs = program.may_rules().map(|rule| {
        let often = rule.limit.map_or("any number of times".to_string(), |limit| {
            format!("at most {}", counted(u64::from(limit), "time"))
        });
        format!("{} {often}", program.relation(rule.relation).name)
    });
    rows.extend(
        Some(inputs.collect::<Vec<_>>())
            .filter(|all| !all.is_empty())
            .map(|all| Row::new("may", listed(&all, 12))),
    );
    let fair = program.environment.inputs.iter().filter(|rule| rule.is_fair);
    let fair: Vec<String> = fair.map(|rule| program.relation(rule.relation).name.clone()).collect();
    if !fair.is_empty() {
        rows.push(Row::new(
            "must",
            format!("{}: eventually taken if it stays enabled", listed(&fair, 12)),
        ));
    }
    let limits = &program.faults;
    if limits.allow_any() {
        let at = limits.nodes.as_ref().map_or_else(String::new, |nodes| {
            let nodes: Vec<String> = nodes.iter().map(|&node| program.show_node(node)).collect();
            format!(", only in steps of {}", listed(&nodes, 12))
        });
        rows.push(Row::new("faults", format!("at most {}{at}", fault_limits(limits))));
    }
    rows
}

/// Returns the maximum numbers of faults in words, such as `1 omission, 2 crashes`.
pub fn fault_limits(limits: &FaultLimits) -> String {
    let allowed = FaultKind::ALL.into_iter().filter(|&kind| limits.max(kind) > 0);
    let allowed: Vec<String> =
        allowed.map(|kind| counted(limits.max(kind).into(), kind.name())).collect();
    if allowed.is_empty() { "0 faults".to_string() } else { allowed.join(", ") }
}

/// Returns the name and argument of a theorem or a proof, and the source of a theorem.
pub fn theorem(theorem: &Theorem) -> String {
    let Theorem { name, source, argument, .. } = theorem;
    match theorem.known {
        Known::Form => format!("theorem {name} ({source}): {argument}"),
        Known::Meaning => format!("proof {name}: {argument}"),
    }
}

/// Returns the commands that replay schedules, each with its label.
///
/// Long schedules do not fit into a command. Then `finder`, the command that found them, has to
/// write them to a file.
pub fn replays(
    shell_words: &[String],
    finder: Option<&str>,
    schedules: &[String],
) -> Vec<(String, String)> {
    let program = shell_words.join(" ");
    if let Some(finder) = finder
        && schedules.iter().any(|schedule| schedule.len() > MAX_SCHEDULE)
    {
        return vec![
            (
                "Save the runs".to_string(),
                format!("watershed {finder} {program} --witness witness.json"),
            ),
            ("Replay".to_string(), format!("watershed replay {program} --schedule witness.json")),
        ];
    }
    let label = |number: usize| match schedules.len() {
        1 => "Replay".to_string(),
        2 => format!("Replay run {}", ["A", "B"][number]),
        _ => format!("Replay run {}", number + 1),
    };
    let command =
        |schedule| format!("watershed replay {program} --schedule {}", escape::shell(schedule));
    schedules
        .iter()
        .enumerate()
        .map(|(number, schedule)| (label(number), command(schedule)))
        .collect()
}

/// Returns the options that allow the faults of a program, each after a space, such as
/// ` --omissions 1 --faulty a`.
pub fn fault_options(program: &Program) -> String {
    let FaultLimits { omissions, crashes, restarts, duplications, ref nodes, .. } = program.faults;
    let limits = [
        ("omissions", omissions),
        ("crashes", crashes),
        ("restarts", restarts),
        ("duplications", duplications),
    ];
    let given = limits.into_iter().filter(|&(_, limit)| limit > 0);
    let mut options: String = given.map(|(name, limit)| format!(" --{name} {limit}")).collect();
    if let Some(nodes) = nodes {
        let names: Vec<String> = nodes.iter().map(|&node| program.show_node(node)).collect();
        options.push_str(&format!(" --faulty {}", escape::shell(&names.join(","))));
    }
    options
}

/// Returns the last part of an answer: commands to copy, and what to try next.
pub fn next<'a>(commands: Vec<(String, String)>, steps: &[String]) -> Part<'a> {
    let mut blocks = Vec::new();
    if !commands.is_empty() {
        blocks.push(Block::Commands(commands));
    }
    match steps {
        [] => {}
        [step] => blocks.push(Block::Text(format!("Next: {step}.").into())),
        _ => blocks.extend([
            Block::Text("Next:".into()),
            Block::List(steps.iter().cloned().map(Text::from).collect()),
        ]),
    }
    Part::new(NEXT, blocks)
}

/// Returns the number of states and transitions, the time, and the memory, in one line.
pub fn statistics(statistics: &Statistics, search: Option<&SearchStatistics>) -> String {
    let mut parts = Vec::new();
    if search.is_some_and(|search| search.searches > 0) {
        parts.push(counted(statistics.states as u64, "state"));
        parts.push(counted(statistics.transitions as u64, "transition"));
    }
    parts.push(format!("{:.2} s", statistics.wall_seconds));
    parts.push(format!("{} peak memory", size(statistics.peak_bytes)));
    parts.join(", ")
}

/// Returns the details of a search: its steps, what the reductions left out, and how this was
/// verified.
pub fn search(statistics: &Statistics, search: &SearchStatistics) -> Vec<Row> {
    if search.searches == 0 {
        return Vec::new();
    }
    let steps = counted(statistics.local_steps, "local step");
    let duplicates = counted(statistics.duplicates as u64, "transition");
    let mut rows = vec![Row::new("search", format!("{steps}; {duplicates} to known states"))];
    let components = counted(statistics.schedules as u64, "fair component");
    let loops = match (search.tables.map(|savings| savings.level), search.loop_states) {
        (Some(0), _) => None,
        (Some(level), 0) => {
            Some(format!("level {level}: none found that could affect the verdict"))
        }
        (Some(level), states) => {
            Some(format!("level {level}: {components} among {}", counted(states as u64, "state")))
        }
        (None, _) => Some(format!("level 3 (reference search): {components}"))
            .filter(|_| statistics.schedules > 0),
    };
    rows.extend(loops.map(|loops| Row::new("loops", loops)));
    let mut reductions = Vec::new();
    if let Some(Savings { covered, dead, symmetric, early, lasting, eager, persistent, .. }) =
        search.tables
    {
        let counts = [
            (covered, "covered state", ""),
            (dead, "dead message", ""),
            (early, "message", " delivered at once"),
            (lasting, "relation", " with uncounted copies"),
            (persistent, "state", " with a persistent set"),
            (eager, "state", " with an eager step"),
        ];
        let used = counts.into_iter().filter(|&(count, ..)| count > 0);
        reductions.push("silent steps merged".to_string());
        reductions.extend(used.map(|(count, noun, rest)| counted(count as u64, noun) + rest));
        reductions
            .extend((symmetric > 0).then(|| format!("{symmetric} symmetric nodes and values")));
    }
    if search.cap > 0 {
        reductions.push(format!("message counts capped at {}", search.cap));
    }
    if !reductions.is_empty() {
        rows.push(Row::new("reduced by", reductions.join("; ")));
    }
    rows
}

/// Returns what each job did and decided, for `-v`.
pub fn jobs(program: &Program, jobs: &[JobSummary]) -> Option<Part<'static>> {
    let item = |job: &JobSummary| {
        let goals: Vec<String> =
            job.decided.iter().map(|&goal| format!("`{}`", goal_name(program, goal))).collect();
        let mut text = if goals.is_empty() {
            "no result".to_string()
        } else {
            format!("decided {}", goals.join(", "))
        };
        if job.work > 0 {
            text += &format!(" after {} of work", counted(job.work as u64, "unit"));
        }
        if !job.stages.is_empty() {
            text += &format!(" ({})", job.stages.join(", "));
        }
        format!("{}: {text}", job.name).into()
    };
    let list = Block::List(jobs.iter().map(item).collect());
    (!jobs.is_empty()).then(|| Part::new("jobs", vec![list]).heading("Jobs").shown(Shown::Verbose))
}

/// Returns the rows about a search of small instances. `instance` is the one that was found.
pub fn instances(searched: Searched, instance: Option<&str>) -> Vec<Row> {
    let failing = match searched.erring {
        0 => String::new(),
        failing => {
            format!("; a rule fails with a runtime error in {failing} of them, which are left out")
        }
    };
    let excluded = match searched.excluded {
        0 => String::new(),
        excluded => {
            format!(
                "; {} left out, because their facts break an assumption",
                counted(excluded as u64, "instance")
            )
        }
    };
    let count = counted(searched.instances as u64, "instance");
    let searched = format!("{count} within {}, up to renaming{failing}{excluded}", searched.bounds);
    let mut rows = vec![Row::new("searched", searched)];
    rows.extend(instance.map(|instance| Row::new("instance", instance)));
    rows
}

/// Returns the row of a property, such as `never  two: holds`.
pub fn property(program: &Program, property: &Property, state: &str) -> Row {
    let shown = program.show_property(property);
    let (label, rest) = shown.split_once(' ').unwrap_or((&shown, ""));
    Row::new(label, format!("{rest}: {state}"))
}

/// Returns a part with rows.
pub fn rows<'a>(name: &'static str, rows: Vec<Row>) -> Part<'a> {
    Part::new(name, if rows.is_empty() { Vec::new() } else { vec![Block::Rows(rows)] })
}

/// Returns a row for each text. Only the first one has the label.
pub fn labeled(
    label: &'static str,
    texts: impl IntoIterator<Item = Text>,
) -> impl Iterator<Item = Row> {
    std::iter::once(label)
        .chain(std::iter::repeat(""))
        .zip(texts)
        .map(|(label, text)| Row::new(label, text))
}

/// Returns facts with what is known about them.
pub fn facts(facts: Vec<String>, what: &str) -> Text {
    if facts.is_empty() {
        format!("no fact is {what}").into()
    } else {
        Text::facts(facts).and(format!(": {what}"))
    }
}

/// Returns a next step if a run violates a lemma.
pub fn wrong_lemma(case: &crate::check::Case<'_>) -> Option<String> {
    let is_lemma =
        |property: &&Property| property.promise == Some(dedalus::program::Promise::Lemma);
    let lemma = case.answer.violations.iter().map(|found| &found.property).find(is_lemma)?;
    let (name, place) = (case.program.show_property(lemma), case.sources.place(lemma.span));
    let advice =
        format!("correct or remove {name} at {place}, which is only a hint for the prover");
    let mut rules = case.program.rules.iter().chain(&case.program.observers);
    if rules.any(|rule| rule.head.relation == lemma.relation && rule.reads().count() > 1) {
        return Some(format!(
            "{advice} (its atoms can match at different times, unless you mark them `kept` or `flying`)"
        ));
    }
    Some(advice)
}
