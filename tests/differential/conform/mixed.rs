//! Checks logs of random runs of programs that mix all features. The log of a run must be
//! explained. If it is altered, a plain search must explain no more than `conform` does. That
//! search takes the steps of the reference simulation, and decides each fault when its messages are
//! sent.

use super::{logged, steps};
use conform::question::{Conformance, ExplainingRun, conform};
use dedalus::program::{AffectedMessages, Fault, FaultKind, NodeId, Program, RelationKind};
use dedalus::schedule::ScheduledStep;
use model::FaultOptions;
use model::ResolveOptions;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use semantics::budget::Budget;
use semantics::log::{LogGuarantees, LoggedFault, LoggedStep};
use semantics::snapshot::VisibleNodes;
use semantics::{Simulation, StepRecord};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use support::load::Source;
use support::seeds;
use watershed::page::offers::{offers, step_receiving};

/// The maximum number of steps that the plain search tries.
const MAX_STEPS: usize = 2_500;

/// Returns each fault that a step can have, with each part of the messages that it can affect.
fn faults(program: &Program, record: &StepRecord) -> Vec<Fault> {
    let mut all = vec![
        Fault::Restart,
        Fault::Crash(AffectedMessages::All),
        Fault::Crash(AffectedMessages::Only(Vec::new())),
    ];
    for to in program.node_ids().filter(|&to| to != record.node) {
        let sent: Vec<_> =
            record.sent.iter().filter(|message| message.node == to).take(3).collect();
        for chosen in 1..1 << sent.len() {
            let part = AffectedMessages::Only(
                (0..sent.len())
                    .filter(|at| chosen >> at & 1 == 1)
                    .map(|at| sent[at].clone())
                    .collect(),
            );
            all.extend([Fault::Omission(to, part.clone()), Fault::Duplication(to, part)]);
        }
    }
    all
}

fn random_run(program: &Program, random: &mut ChaCha8Rng) -> Vec<StepRecord> {
    let (mut simulation, mut records) =
        (Simulation::new(program, &Budget::default()), Vec::<StepRecord>::new());
    for _ in 0..random.random_range(4..16) {
        let node = NodeId(random.random_range(0..program.nodes.len() as u32));
        let offers = offers(&mut simulation, node);
        let chosen: Vec<usize> = (0..offers.len()).filter(|_| random.random_bool(0.6)).collect();
        let chosen = &chosen[..chosen.len().min(if program.is_serial(node) { 1 } else { 3 })];
        let (step, before) = (step_receiving(node, &offers, chosen), simulation.save());
        let Ok(mut record) = simulation.deliver(&step) else { continue };
        let used = |kind| {
            records
                .iter()
                .flat_map(|record| &record.faults)
                .filter(|fault| fault.kind() == kind)
                .count() as u32
        };
        let mut possible = faults(program, &record);
        possible.retain(|fault| used(fault.kind()) < program.faults.max(fault.kind()));
        if let Some(fault) = possible.choose(random).filter(|_| random.random_bool(0.4)) {
            simulation.rewind(before);
            record = simulation
                .deliver(&step.with_faults(vec![fault.clone()]))
                .expect("a fault prevents no step");
        }
        records.push(record);
    }
    records
}

fn violates(simulation: &mut Simulation<'_>, record: &StepRecord) -> bool {
    let program = simulation.program();
    let snapshot = simulation.whole_snapshot(VisibleNodes::All).ok().flatten().unwrap_or_default();
    let observed = snapshot.iter().filter(|fact| program.is_observer(fact.relation));
    observed
        .chain(&record.derived)
        .any(|fact| program.never_relations().any(|never| never == fact.relation))
}

/// What the plain search knows besides the state of the simulation: the explained steps of each
/// node, and the faults so far.
type Position = (Vec<usize>, BTreeMap<FaultKind, u32>);

/// Returns the positions after a step that has just been taken.
fn positions(
    log: &[LoggedStep],
    options: LogGuarantees,
    from: &Position,
    record: &StepRecord,
    simulation: &Simulation<'_>,
) -> Vec<Position> {
    let (program, at) = (simulation.program(), record.node.0 as usize);
    let own: Vec<&LoggedStep> =
        log.iter().filter(|line| line.node == record.node).skip(from.0[at]).collect();
    let first = &log[explained(log, &from.0)];
    let has_messages = record.delivered.iter().any(|one| !program.is_timer(one.fact.relation));
    let has_timers = record.delivered.iter().any(|one| program.is_timer(one.fact.relation));
    let needs_line =
        record.input.as_ref().is_some_and(|offer| !program.is_obligation(offer.relation));
    let fits = |line: &LoggedStep| {
        let has_input =
            record.input.iter().map(|offer| program.input_of(offer)).eq(line.input.iter().cloned());
        line.is_shown_by(record, program, options)
            && (!options.ordered || line.is_only_ending() || line.first_line() <= first.last_line())
            && !(options.complete && has_messages && line.received.is_none())
            && (has_input || line.input.is_empty() && !needs_line || !options.has_inputs)
    };
    let is_free = !(options.complete && has_messages
        || options.has_timers && has_timers
        || options.has_inputs && needs_line);
    let shows_ending = |line: &&LoggedStep| {
        line.is_only_ending()
            && line.ending.is_some_and(|ending| {
                record.crashes() == (ending == LoggedFault::Crash)
                    && record
                        .faults
                        .iter()
                        .any(|fault| matches!(fault, Fault::Restart | Fault::Crash(_)))
            })
    };
    let is_next = own.first().is_some_and(|line| fits(line));
    let counts = [
        is_free,
        is_next,
        is_next && own[0].ending.is_none() && own.get(1).is_some_and(shows_ending),
    ];
    let position = |lines: usize| {
        let (mut done, mut used) = from.clone();
        done[at] += lines;
        let is_logged = own[..lines].iter().any(|line| line.ending.is_some());
        for fault in record.faults.iter().filter(|_| !is_logged) {
            *used.entry(fault.kind()).or_default() += 1;
        }
        used.iter().all(|(&kind, &count)| count <= program.faults.max(kind)).then_some((done, used))
    };
    (0..3).filter(|&lines| counts[lines]).filter_map(position).collect()
}

/// Returns the number of logged steps before the first one that is not explained.
fn explained(log: &[LoggedStep], done: &[usize]) -> usize {
    let mut seen = vec![0; done.len()];
    let is_open = |line: &LoggedStep| {
        seen[line.node.0 as usize] += 1;
        seen[line.node.0 as usize] > done[line.node.0 as usize]
    };
    log.iter().position(is_open).unwrap_or(log.len())
}

/// Returns what the later steps of a simulation depend on.
fn state(simulation: &mut Simulation<'_>) -> String {
    let program = simulation.program();
    let observed = program.node_ids().filter(|_| !program.observers.is_empty());
    let shown: Vec<_> = observed.map(|node| simulation.shown(node)).collect();
    let least = program
        .node_ids()
        .filter(|&node| !simulation.has_crashed(node))
        .map(|node| simulation.steps_taken(node))
        .min();
    let node = |node| {
        let steps = simulation.steps_taken(node);
        let lead = program.delivery.drift.and(least).map(|least| steps.saturating_sub(least));
        let latest = shown.get(node.0 as usize);
        (
            steps.min(simulation.last_event(node)),
            lead,
            simulation.boots(node),
            simulation.has_crashed(node),
            simulation.carried(node),
            latest,
        )
    };
    let nodes: Vec<_> = program.node_ids().map(node).collect();
    format!(
        "{:?}",
        (
            nodes,
            simulation.buffer(),
            simulation.channels(),
            simulation.precedence(),
            simulation.history(),
            simulation.inputs_taken()
        )
    )
}

/// Returns the number of logged steps from the start of the log that some run explains, and whether
/// all runs were tried.
fn plain(
    program: &Program,
    log: &[LoggedStep],
    options: LogGuarantees,
    keeps_properties: bool,
) -> (usize, bool) {
    let program = &mut program.clone();
    for rule in program.environment.inputs.iter_mut().filter(|_| options.has_inputs) {
        rule.limit = None;
    }
    let program = &*program;
    let mut simulation = Simulation::memoizing(program, &Budget::default());
    if keeps_properties && violates(&mut simulation, &StepRecord::default()) {
        return (0, true);
    }
    let mut states = vec![(simulation.save(), (vec![0; program.nodes.len()], BTreeMap::new()))];
    let (mut open, mut known, mut best, mut tried) =
        (BinaryHeap::from([(0, std::cmp::Reverse(0))]), BTreeSet::new(), 0, 0);
    while let Some((_, std::cmp::Reverse(at))) = open.pop().filter(|_| best < log.len()) {
        let (moment, position) = states[at].clone();
        let mut steps: Vec<ScheduledStep> = Vec::new();
        for node in program.node_ids() {
            simulation.rewind(moment.clone());
            let offers = offers(&mut simulation, node);
            let chosen = |set: usize| {
                Vec::from_iter((0..offers.len().min(7)).filter(|at| set >> at & 1 == 1))
            };
            steps.extend(BTreeSet::from_iter(
                (0..1 << offers.len().min(7))
                    .map(|set| step_receiving(node, &offers, &chosen(set))),
            ));
        }
        while let Some(step) = steps.pop() {
            tried += 1;
            if tried > MAX_STEPS {
                return (best, false);
            }
            simulation.rewind(moment.clone());
            let Ok(record) = simulation.deliver(&step) else { continue };
            let is_logged = |fault: &Fault| {
                log.iter().any(|line| line.ending.is_some())
                    && matches!(fault, Fault::Restart | Fault::Crash(_))
            };
            let more = faults(program, &record).into_iter().filter(|fault| {
                step.faults.is_empty() && (program.faults.max(fault.kind()) > 0 || is_logged(fault))
            });
            steps.extend(more.map(|fault| step.clone().with_faults(vec![fault])));
            if keeps_properties && violates(&mut simulation, &record) {
                continue;
            }
            for next in positions(log, options, &position, &record, &simulation) {
                best = best.max(explained(log, &next.0));
                if known.insert((state(&mut simulation), next.clone())) {
                    open.push((next.0.iter().sum(), std::cmp::Reverse(states.len())));
                    states.push((simulation.save(), next));
                }
            }
        }
    }
    (best, true)
}

/// Returns the log of a run. It may lack timers, faults, fields and lines.
fn log_of(
    program: &Program,
    records: &[StepRecord],
    options: LogGuarantees,
    random: &mut ChaCha8Rng,
) -> Vec<Value> {
    let has_timers = random.random_bool(0.5) || options.has_timers;
    let has_endings = random.random_bool(0.6);
    let mut lines = Vec::new();
    for (record, mut line) in
        records.iter().zip(logged(program, records, options.has_inputs, random))
    {
        let received = record
            .delivered
            .iter()
            .filter(|one| has_timers || !program.is_timer(one.fact.relation));
        line["received"] = received
            .flat_map(|one| vec![program.show_fact(record.node, &one.fact); one.copies as usize])
            .collect();
        if options.has_sends {
            let sent =
                record.sent.iter().filter(|message| program.is_message(message.fact.relation));
            line["sent"] = sent.map(|message| message.show(program)).collect();
        }
        let logs_timer = options.has_timers
            && record.delivered.iter().any(|one| program.is_timer(one.fact.relation));
        let is_needed = logs_timer
            || options.complete && line["received"] != json!([])
            || line["input"].as_array().is_some_and(|all| !all.is_empty());
        if !(logs_timer || options.complete && is_needed) && random.random_bool(0.2) {
            line.as_object_mut().expect("an object").remove("received");
        }
        let ending = record
            .faults
            .iter()
            .map(|fault| fault.kind().name())
            .find(|name| has_endings && ["restart", "crash"].contains(name));
        let (node, is_kept) = (line["node"].clone(), is_needed || random.random_bool(0.7));
        let is_apart = !is_kept || random.random_bool(0.5);
        ending.filter(|_| !is_apart).into_iter().for_each(|ending| line[ending] = json!(true));
        lines.extend(is_kept.then_some(line));
        lines.extend(ending.filter(|_| is_apart).map(|ending| json!({"node": node, ending: true})));
    }
    lines
}

/// Swaps two lines, repeats one, or gives one a field of another line of its node.
fn alter(lines: &mut Vec<Value>, random: &mut ChaCha8Rng) {
    let at = random.random_range(0..lines.len());
    let others: Vec<usize> =
        (0..lines.len()).filter(|&other| lines[other]["node"] == lines[at]["node"]).collect();
    let other = *others.choose(random).expect("the line itself");
    match *["received", "holds", "sent", "swap", "repeat"].choose(random).expect("five ways") {
        "swap" => lines.swap(at, other),
        "repeat" => lines.insert(at, lines[other].clone()),
        field => lines[at][field] = lines[other][field].clone(),
    }
}

/// Checks that an accepted run violates nothing, and has no more faults than the log and the limits
/// allow.
fn check_run(text: &str, options: &ResolveOptions, log: &[LoggedStep], run: &ExplainingRun) {
    let Some((program, _)) =
        Source::text(text).with_options(options).read().program.filter(|_| run.instance.is_none())
    else {
        return;
    };
    let mut simulation = Simulation::new(&program, &Budget::default());
    for step in &run.schedule.stem {
        let record = simulation.deliver(step).expect("a run");
        assert!(!violates(&mut simulation, &record), "an accepted run violates a property");
    }
    for kind in FaultKind::ALL {
        let used = run
            .schedule
            .stem
            .iter()
            .flat_map(|step| &step.faults)
            .filter(|fault| fault.kind() == kind)
            .count();
        let logged = log
            .iter()
            .filter(|line| {
                line.ending.is_some_and(|ending| format!("{ending:?}") == format!("{kind:?}"))
            })
            .count();
        assert!(used <= logged + program.faults.max(kind) as usize, "too many faults: {kind:?}");
    }
}

/// Checks a log of a program and an altered one. Returns what came of them.
fn check(text: &str, faults: FaultOptions, seed: u64) -> Vec<&'static str> {
    let resolving = ResolveOptions { faults, ..Default::default() };
    let Some((program, _)) = Source::text(text).with_options(&resolving).read().program else {
        return Vec::new();
    };
    let (mut random, mut found) = (ChaCha8Rng::seed_from_u64(seed), Vec::new());
    let records = random_run(&program, &mut random);
    let [ordered, complete, has_inputs] = [0.3, 0.6, 0.3].map(|odds| random.random_bool(odds));
    let options = LogGuarantees {
        ordered,
        complete,
        has_inputs,
        has_timers: seed % 3 == 1,
        has_sends: seed % 4 == 1,
        has_steps: false,
    };
    let mut lines = log_of(&program, &records, options, &mut random);
    let has_events =
        has_inputs && program.relations.iter().any(|relation| relation.kind == RelationKind::Event);
    for is_altered in [false, true].into_iter().filter(|_| !records.is_empty()) {
        if is_altered && !lines.is_empty() {
            alter(&mut lines, &mut random);
        }
        let (log, budget) = (
            steps(&program, &lines),
            Budget { max_states: 20_000, max_transitions: 200_000, ..Budget::default() },
        );
        let case = || {
            format!(
                "seed {seed}, {options:?}, {:?}\n{text}\n{}",
                program.faults,
                Vec::from_iter(lines.iter().map(Value::to_string)).join("\n")
            )
        };
        let Ok(answer) = conform(&program, &log, options, &budget, &mut |_| ()) else {
            assert!(
                has_events || plain(&program, &log, options, true).0 < log.len(),
                "a rule fails, but a run explains the log: {}",
                case()
            );
            found.push("a rule fails");
            continue;
        };
        let (verdict, first, keeps_properties) = match &answer.result {
            Conformance::Accepted(run) => {
                check_run(text, &resolving, &log, run);
                found.push(if is_altered { "altered, but accepted" } else { "accepted" });
                continue;
            }
            Conformance::Violated { logged, .. } => ("violated", *logged, true),
            Conformance::Refused { logged, .. } => ("refused", *logged, false),
            Conformance::Open { is_explained, .. } => {
                let is_hard = is_altered || *is_explained || !options.complete;
                assert!(is_hard || !seeds::is_fixed(), "a complete log is open: {}", case());
                if !is_altered && !is_explained {
                    println!("no run found within the limit: {}", case());
                }
                found.push(if is_altered || *is_explained {
                    "inconclusive"
                } else {
                    "no run found within the limit"
                });
                continue;
            }
        };
        assert!(
            is_altered || verdict != "refused",
            "the log of a run is refused at {first}: {}",
            case()
        );
        found.push(verdict);
        if !has_events {
            let (explained, is_complete) = plain(&program, &log, options, keeps_properties);
            assert!(
                explained <= first,
                "{verdict} at {first}, but {explained} steps can be explained: {}",
                case()
            );
            found.push(if explained == first {
                "the same line"
            } else if is_complete {
                "an earlier line"
            } else {
                "plain search cut"
            });
        }
    }
    found
}

/// Checks the first `sample` or `full` seeds, unless the environment names others. `known` lists
/// the seeds below `full` for whose true log the search finds no run within its limit. Among
/// further seeds, which nobody has examined, that may happen to 2 %. `quotas` says how often each
/// case must occur in `full` programs.
fn campaign(
    sample: u64,
    full: u64,
    known: &[u64],
    quotas: &[(&str, u64)],
    program: impl Fn(u64) -> (String, FaultOptions) + Sync,
) {
    let programs = seeds::count(seeds::size(sample, full));
    let check = |seed| {
        let (text, faults) = program(seed);
        check(&text, faults, seed).into_iter().map(move |case| (seed, case))
    };
    let cases: Vec<(u64, &str)> =
        seeds::range(programs).into_par_iter().flat_map_iter(check).collect();
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    cases.iter().for_each(|(_, case)| *counts.entry(*case).or_default() += 1);
    println!("{programs} programs: {counts:?}");
    let open = cases
        .iter()
        .filter(|(_, case)| *case == "no run found within the limit")
        .map(|(seed, _)| *seed);
    let (examined, further): (Vec<u64>, Vec<u64>) = open.partition(|&seed| seed < full);
    let expected: Vec<u64> = seeds::range(programs).filter(|seed| known.contains(seed)).collect();
    assert_eq!(examined, expected, "the seeds whose true logs stay open");
    seeds::share("true logs that stay open", further.len() as u64, programs).at_most(1, 50);
    for &(case, least) in quotas {
        seeds::share(case, counts.get(case).copied().unwrap_or(0), programs).at_least(least, full);
    }
}

#[test]
fn logs_with_faults_and_restrictions_are_explained_as_by_a_plain_search() {
    let quotas = [("accepted", 300), ("refused", 40), ("violated", 40), ("the same line", 60)];
    campaign(175, 700, &[], &quotas, support::generators::mixed::text_and_faults);
}

/// Rules and facts that can be combined in any way. What a node keeps depends on the step in which
/// a message arrives, and on the messages that arrive together.
const PARTS: [&str; 16] = [
    "k(#S, X)@async :- m(#C, X), peer(#C, S);",
    "on()@next :- off();",
    "off()@next :- on();",
    "met(X)@next :- m(X), on();",
    "met(X)@next :- k(X), off();",
    "met(X)@next :- k(X), tick();",
    "alone(X)@next :- m(X), notin k(_);",
    "alone(X)@next :- k(X), notin m(_);",
    "pair(X, Y)@next :- m(X), k(Y);",
    "pair(X, Y)@next :- m(X), m(Y), X != Y;",
    "off()@next :- met(X), notin on();",
    "go(#a, b, x)@1;",
    "go(#a, b, y)@2;",
    "go(#b, a, y)@1;",
    "tick(#a)@2;",
    "tick(#b)@3;",
];

#[test]
fn logs_of_programs_that_notice_each_step_are_explained_as_by_a_plain_search() {
    // Each of these logs leaves out what some steps received, and in its program every such step
    // matters. So the search has to guess their deliveries, which takes more states than the test
    // allows.
    let open = [85, 337, 359, 387];
    let quotas = [("a rule fails", 1), ("the same line", 30)];
    campaign(40, 400, &open, &quotas, |seed| {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut text = String::from(
            "nodes a, b; event go, tick; peer(#a, b); peer(#b, a); keep met, alone, pair; off()@next :- tick();\n\
             m(#S, X)@async :- go(#C, S, X); met(X) :- pair(X, X), alone(X), on(), k(X); go(#a, a, x)@1; tick(#b)@1;\n",
        );
        PARTS.iter().filter(|_| random.random_bool(0.7)).for_each(|part| text.push_str(part));
        let fails = "zero(#a, 0); zero(#b, 0); fails(1 / Z) :- zero(Z), m(x), notin tick(), notin met(_), notin off();";
        let extras = [
            (fails, 0.2),
            ("go(#a, b, z)@1; go(#a, b, x)@3;", 0.6),
            ("fifo;", 0.5),
            ("drift 2;", 0.1),
            ("never pair;", 0.2),
        ];
        text.extend(
            extras.into_iter().filter(|extra| random.random_bool(extra.1)).map(|extra| extra.0),
        );
        let [omissions, duplications, restarts] =
            [3, 3, 2].map(|choices| random.random_range(0..choices));
        (text, FaultOptions { omissions, duplications, restarts, ..Default::default() })
    });
}
