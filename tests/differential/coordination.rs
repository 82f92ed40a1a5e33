//! Coordinates the programs of the corpus. Each program in DedalusS gets the published rewrite
//! P(S), and each program that is not confluent gets the cheapest plan.
//! `tests/corpus/coordination-table.md` lists all plans with their costs.
//!
//! `WATERSHED_BLESS=1 cargo test --test differential coordination::` writes this table.

use blazes::coordinate::answer::plan_name;
use blazes::coordinate::rewrite::{ChannelGraph, CoordinationPlan, SealMethod, rewrite};
use blazes::coordinate::{
    Aim, CoordinateAnswer, Coordinated, MeasuredRun, PlanCriteria, PlanFailure, PlanResult, Prices,
    check_full_rewrite, find_rewrite, seal_everything,
};
use classifier::{Analysis, Class};
use dedalus::program::Program;
use rayon::prelude::*;
use semantics::budget::Budget;
use std::fmt::Write as _;
use std::path::PathBuf;
use support::load::Source;
use support::repository::root;
use support::seeds;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Problem, Verdict, decide};

struct Subject {
    name: String,
    program: Program,
    analysis: Analysis,
    as_written: model::Model,
}

fn corpus() -> PathBuf {
    root().join("tests/corpus")
}

fn load(name: &str) -> Option<Subject> {
    let (read, as_written) = Source::file(corpus().join(name)).read_model();
    let (program, analysis) = read.program?;
    Some(Subject { name: name.to_string(), program, analysis, as_written })
}

/// Loads the programs of the corpus that have asynchronous runs and no unknown inputs.
fn programs() -> Vec<Subject> {
    const LEFT_OUT: [&str; 4] = ["faults", "unknown", "order-recording", "flow"];
    /// The plans of these programs are sequencers for two channels. Each check explores 5,400
    /// states, which takes half a minute.
    const SLOW: [&str; 4] = [
        "corfu/fill.ded",
        "corfu/fill-mutant-over-data.ded",
        "corfu/trim.ded",
        "corfu/trim-mutant-forgets.ded",
    ];
    let mut names = Vec::new();
    for folder in std::fs::read_dir(corpus()).expect("the corpus") {
        let folder = folder.expect("a folder").path();
        let family =
            folder.file_name().and_then(|name| name.to_str()).unwrap_or_default().to_string();
        if !folder.is_dir() || LEFT_OUT.contains(&family.as_str()) {
            continue;
        }
        for file in std::fs::read_dir(&folder).expect("a folder") {
            let file = file.expect("a file").path();
            if file.extension().is_some_and(|extension| extension == "ded") {
                names.push(format!(
                    "{family}/{}",
                    file.file_name().and_then(|name| name.to_str()).unwrap_or_default()
                ));
            }
        }
    }
    names.sort();
    names.retain(|name| !SLOW.contains(&name.as_str()));
    let is_supported = |Subject { program, .. }: &Subject| {
        !program.nodes.is_empty()
            && program.first_compound().is_none()
            && program.environment.words.is_empty()
    };
    names.iter().filter_map(|name| load(name)).filter(is_supported).collect()
}

/// Splits the programs into those that the test coordinates and those that it leaves to the full
/// campaign.
fn sampled(programs: Vec<Subject>) -> (Vec<Subject>, Vec<Subject>) {
    /// The sample has all programs in DedalusS, which are quick, and these. They cover each kind of
    /// plan, and having none.
    const OTHERS: [&str; 8] = [
        "channels/end-of-stream-resend.ded",
        "commit/2pc-mutant-impatient.ded",
        "election/heartbeat.ded",
        "gc/racing.ded",
        "papers/async-order.ded",
        "papers/flip-flop-sampled.ded",
        "papers/join-once.ded",
        "papers/overwrite.ded",
    ];
    for name in OTHERS {
        assert!(programs.iter().any(|subject| subject.name == name), "{name} is not in the corpus");
    }
    programs.into_iter().partition(|Subject { name, analysis, .. }| {
        seeds::is_full()
            || analysis.classification.class <= Class::DedalusS
            || OTHERS.contains(&name.as_str())
    })
}

fn budget() -> Budget {
    Budget { max_states: 20_000, max_transitions: 100_000, max_facts: 20_000, ..Budget::default() }
}

fn least(subject: &Subject) -> Option<CoordinateAnswer> {
    let Subject { program, analysis, as_written, .. } = subject;
    find_rewrite(
        program,
        analysis,
        as_written,
        PlanCriteria::default(),
        &budget(),
        ExhaustiveOptions::default(),
        &mut |_| (),
    )
    .ok()
}

fn in_full(subject: &Subject) -> Option<Coordinated> {
    let Subject { program, analysis, as_written, .. } = subject;
    check_full_rewrite(
        program,
        analysis,
        as_written,
        &budget(),
        ExhaustiveOptions::default(),
        &mut |_| (),
    )
}

fn run(measured: Option<MeasuredRun>) -> String {
    match measured {
        None => "–".to_string(),
        Some(MeasuredRun { messages, rounds, resent: 0 }) => format!("{messages} / {rounds}"),
        Some(MeasuredRun { messages, rounds, resent }) => {
            format!("{messages} + {resent} ∞ / {rounds}")
        }
    }
}

#[derive(Default)]
struct Row {
    text: String,
    /// Why the published rewrite failed its check. `None` if it works, or if the program has none.
    full: Option<PlanFailure>,
    dearer: bool,
    refused: Option<String>,
}

fn assert_no_unused_names(text: &str) {
    let read = Source::text(text).read();
    let unused =
        read.diagnostics.iter().find(|finding| ["W0213", "W0214"].contains(&finding.code.0));
    assert_eq!(unused, None, "{text}");
}

fn row(subject: &Subject) -> Row {
    let mut row = Row::default();
    let is_stratified = subject.analysis.classification.class <= Class::DedalusS;
    let Some(answered) = least(subject) else { return row };
    let prices = Prices::default();
    let unneeded = matches!(answered.outcome, PlanResult::Unneeded);
    if unneeded && !is_stratified {
        return row;
    }
    let whole = in_full(subject);
    if let PlanResult::Found(found) = &answered.outcome {
        assert_no_unused_names(&found.trial.text);
    }
    if let Some(whole) = &whole {
        assert_no_unused_names(&whole.trial.text);
    }
    let plan = match &answered.outcome {
        PlanResult::Unneeded => "not needed | 0 | | |".to_string(),
        PlanResult::NotFound(None) => "none found | | | |".to_string(),
        PlanResult::NotFound(Some(bound)) => format!("none found (bound: {bound}) | | | |"),
        PlanResult::Found(found) => format!(
            "{} | {} | {} | {} | {}",
            plan_name(&subject.program, &answered.channels, &found.plan),
            found.price.total(prices),
            found.trial.rules_added,
            found.trial.search.states,
            run(found.trial.measured)
        ),
    };
    for attempt in &answered.attempts {
        if let Some(PlanFailure::Refused(why)) = &attempt.failure {
            row.refused = Some(why.clone());
        }
    }
    let published = match &whole {
        None => "| | |".to_string(),
        Some(whole) => {
            let states = match &whole.trial.failure {
                None => whole.trial.search.states.to_string(),
                Some(failure) => failure.to_string(),
            };
            let trial = &whole.trial;
            format!(
                "{} | {} | {states} | {}",
                whole.price.total(prices),
                trial.rules_added,
                run(trial.measured)
            )
        }
    };
    row.full = whole.as_ref().and_then(|whole| whole.trial.failure.clone());
    if let (Some(whole), PlanResult::Found(found)) = (&whole, &answered.outcome) {
        row.dearer =
            whole.trial.failure.is_none() && found.price.total(prices) > whole.price.total(prices);
    }
    let _ = writeln!(
        row.text,
        "| {} | {} | {} | {} | {plan} | {published} |",
        subject.name,
        subject.analysis.classification.class.name(),
        answered.before.verdict.name(),
        run(answered.measured)
    );
    row
}

#[test]
fn the_corpus_is_coordinated() {
    let mut table = String::from(
        "# Coordination of the corpus\n\
         \n\
         How much coordination does it take to make a program confluent? The published rewrite, P(S), acknowledges\n\
         every message and makes every rule with negation or aggregation wait, which is often more than a program\n\
         needs. This table compares it with the cheapest rewrite that `coordinate` could verify, for the\n\
         corpus programs that are in DedalusS or fail on their own instance.\n\
         \n\
         A *price* is an estimate that charges 1 for each extra message or wait and 5 for each extra round, whereas\n\
         *a run* gives the messages and rounds measured in one simulation, with `+ n ∞` if n more messages follow in\n\
         every round forever. *Rules* counts the rules that a plan adds, and *states* is the size of the search that\n\
         verifies it, with reductions and a limit of 20,000 states.\n\
         \n\
         We leave out programs that use timers, `may`, history, lattices or compound values, as well as nested\n\
         folders and those named `faults`, `flow`, `order-recording` and `unknown`. We also skip `corfu/fill`,\n\
         `corfu/trim` and their mutants, because their sequencers take half a minute each to verify. To regenerate\n\
         this page, run `WATERSHED_BLESS=1 cargo test --test differential coordination::`.\n\
         \n\
         | program | class | as it is | a run | plan | price | rules | states | a run | P(S): price | rules | states | a run |\n\
         |---|---|---|---|---|---:|---:|---:|---|---:|---:|---:|---|\n",
    );
    let (mut wrong, mut open) = (Vec::new(), Vec::new());
    let mut found = 0;
    let (subjects, left_out) = sampled(programs());
    let rows: Vec<Row> = subjects.par_iter().map(row).collect();
    for (subject, row) in subjects.iter().zip(rows) {
        match row.full {
            None => {}
            Some(PlanFailure::Undecided(bound)) => open.push(format!("{} ({bound})", subject.name)),
            Some(failure) if subject.analysis.classification.class <= Class::DedalusS => {
                wrong.push(format!("{}: P(S) is {failure}", subject.name));
            }
            // Outside of DedalusS, P(S) makes events permanent. The paper makes no claim about such
            // programs.
            Some(_) => {}
        }
        if row.dearer {
            wrong.push(format!("{}: more expensive than P(S)", subject.name));
        }
        wrong.extend(row.refused.map(|why| format!("{}: refused: {why}", subject.name)));
        found += usize::from(!row.text.is_empty());
        table.push_str(&row.text);
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    println!("{found} programs; P(S) not decided: {open:?}");
    let path = root().join("tests/corpus/coordination-table.md");
    let kept = std::fs::read_to_string(&path).unwrap_or_default();
    let is_left_out = |line: &str| {
        left_out.iter().any(|subject| line.starts_with(&format!("| {} |", subject.name)))
    };
    let kept: String = kept.split_inclusive('\n').filter(|line| !is_left_out(line)).collect();
    support::golden::compare(&path, &kept, &table).unwrap_or_else(|diff| panic!("{diff}"));
}

/// These programs are known to be diffluent. Each one has a plan that leads to a single outcome.
#[test]
fn the_known_races_have_plans() {
    let seals = |answered: &CoordinateAnswer| match &answered.outcome {
        PlanResult::Found(found) => matches!(found.plan, CoordinationPlan::Seals(_)),
        _ => false,
    };
    for (name, sealed, model) in [
        ("papers/marriage.ded", true, &["i_do(#n1, bride)", "i_do(#n1, groom)"][..]),
        ("papers/gc-freed.ded", true, &["freed(#n1, z)"]),
        ("gc/racing.ded", true, &["freed(#k, o3)"]),
        ("papers/recursion-async.ded", true, &[]),
        ("counting/exact.ded", true, &[]),
        ("cart/destructive.ded", false, &[]),
        ("cart/disorderly.ded", false, &["ordered(#s, pen, 1)"]),
        ("kvs/diverging.ded", false, &["value(#r, k, y)", "value(#s, k, y)"]),
        ("papers/dequeue-static.ded", false, &[]),
    ] {
        let subject = load(name).expect("a program of the corpus");
        let answered = least(&subject).expect("no rule errs");
        assert_eq!(answered.before.verdict, Verdict::Diffluent, "{name}");
        assert!(answered.before.witness.is_some(), "{name}");
        let PlanResult::Found(found) = &answered.outcome else {
            panic!("{name}: {:?}", answered.attempts)
        };
        assert_eq!(seals(&answered), sealed, "{name}: {:?}", found.plan);
        assert_eq!(found.trial.failure, None, "{name}");
        let expected = model.iter().map(|fact| fact.to_string()).collect();
        assert_eq!(found.trial.model.as_ref(), Some(&expected), "{name}");
        if let Some(Aim::Stratified(aim)) = answered.aim.filter(|_| sealed) {
            assert_eq!(aim, expected, "{name}");
        }
    }
}

/// A rule that counts the messages of each sender has to wait for this sender only.
#[test]
fn rules_wait_for_one_sender_if_that_is_enough() {
    let subject = load("counting/by-box.ded").expect("a program of the corpus");
    let answered = least(&subject).expect("no rule errs");
    let PlanResult::Found(found) = &answered.outcome else { panic!("{:?}", answered.attempts) };
    let CoordinationPlan::Seals(sealing) = &found.plan else { panic!("{:?}", found.plan) };
    assert_eq!(sealing.by_sender, sealing.points);
    assert!(
        found.trial.text.contains("ballot_whole(B)")
            && !found.trial.text.contains("ballot_complete"),
        "{}",
        found.trial.text
    );
    assert_eq!(found.trial.model.as_ref().map(|model| model.len()), Some(2));
    // A rule that counts over all boxes cannot wait for a single sender.
    let text = "nodes chair, east, west; output counted; box(#east, ann); box(#west, cyd); ballot(#chair, B, V)@async :- box(#B, V); \
                ballot(B, V)@next :- ballot(B, V); counted(V, count<B>) :- ballot(B, V); counted(V, N)@next :- counted(V, N);";
    let (read, as_written) = Source::text(text).read_model();
    let (program, analysis) = read.program.expect("a program");
    let subject = Subject { name: "all.ded".to_string(), program, analysis, as_written };
    let channels = ChannelGraph::new(&subject.program, &subject.analysis.dependencies);
    assert_eq!(channels.points.len(), 1);
    assert!(
        blazes::coordinate::rewrite::seal::named_sender(&subject.program, &channels, 0).is_none()
    );
}

fn sealed_text(name: &str, how: SealMethod) -> (Subject, String) {
    let subject = load(name).expect("a program of the corpus");
    let channels = ChannelGraph::new(&subject.program, &subject.analysis.dependencies);
    let plan = CoordinationPlan::Seals(seal_everything(&channels, how));
    let text = rewrite(&subject.program, &subject.as_written, &channels, &plan).text;
    (subject, text)
}

fn answer(text: &str) -> (Verdict, Option<usize>) {
    let (program, analysis) = Source::text(text).analyzed();
    let answer = decide(
        &Problem::new(&program, &analysis),
        verify::Plan::CHECK.without_proofs(),
        &budget(),
        &mut |_| (),
    )
    .expect("no rule errs");
    (answer.verdict, answer.known.models.first().map(|model| model.len()))
}

/// The check of the rewritten program detects mistakes in the rewrite.
#[test]
fn mistakes_in_the_rewrite_are_detected() {
    for (name, how, from, to) in [
        // A sender tells all nodes that it is done before its messages are acknowledged.
        ("papers/gc-freed.ded", SealMethod::Acknowledgements, ", notin refers_waiting(#L)", ""),
        // A node waits for some sender instead of all.
        (
            "papers/gc-freed.ded",
            SealMethod::Counts,
            "forall (everyone(X) => refers_whole(X))",
            "refers_whole(_)",
        ),
        // A rule does not wait.
        (
            "papers/marriage.ded",
            SealMethod::Counts,
            "notin i_do(groom), i_do_done();",
            "notin i_do(groom);",
        ),
        // A node takes a channel for complete as soon as it knows the number of messages.
        (
            "papers/marriage.ded",
            SealMethod::Counts,
            "i_do_whole(L) :- i_do_total(L, C), i_do_have(L, C);",
            "i_do_whole(L) :- i_do_total(L, C);",
        ),
    ] {
        let (_, text) = sealed_text(name, how);
        assert_eq!(answer(&text).0, Verdict::Confluent, "{name}");
        assert!(text.contains(from), "{name}: no `{from}` in\n{text}");
        assert_eq!(
            answer(&text.replace(from, to)).0,
            Verdict::Diffluent,
            "{name} without `{from}`"
        );
    }
}

/// If inductive rules keep `@next`, a chain of steps is sealed after its first step (semantics §6,
/// item 5).
#[test]
fn seals_read_inductive_rules_as_deductive() {
    let text = "output r; end(#n1, 1); end(#n1, 9); counter(#n1, 1); counter(X + 1)@next :- counter(X), X < 9; p(X)@async :- counter(X), end(X); \
                p(X)@next :- p(X); r(42) :- p(1), notin p(9); r(X)@next :- r(X);";
    let (read, as_written) = Source::text(text).read_model();
    let (program, analysis) = read.program.expect("a program");
    let channels = ChannelGraph::new(&program, &analysis.dependencies);
    for how in [SealMethod::Acknowledgements, SealMethod::Counts] {
        let plan = CoordinationPlan::Seals(seal_everything(&channels, how));
        let text = rewrite(&program, &as_written, &channels, &plan).text;
        assert_eq!(answer(&text), (Verdict::Confluent, Some(0)));
        let (deductive, inductive) = ("counter(X + 1) :-", "counter(X + 1)@next :-");
        assert!(text.contains(deductive), "{text}");
        let (verdict, facts) = answer(&text.replace(deductive, inductive));
        assert!(
            verdict == Verdict::Diffluent || facts == Some(1),
            "{how:?}: {verdict:?}, {facts:?} facts"
        );
    }
    let latched = sealed_text("papers/recursion-latched.ded", SealMethod::Acknowledgements).1;
    assert_eq!(answer(&latched), (Verdict::Confluent, Some(7)), "p(1) to p(7)");
    assert_eq!(
        answer(&latched.replace("counter(X + 1) :-", "counter(X + 1)@next :-")).1,
        Some(8),
        "and r(42)"
    );
}
