//! Asking another question changes no answer (semantics §3).
//!
//! Each kind of declaration is added to a program, about a random relation. Unless it is an error,
//! the earlier goals must keep their verdicts. A short search decides few goals of a large program,
//! so we also compare how their views are read, and what a proof may assume about the network.

use crate::rendering::render;
use dedalus::program::{Program, RelationId, Spelling};
use itertools::Itertools;
use model::{FaultOptions, ResolveOptions};
use prover::ProofAssumption;
use questions::Settings;
use questions::check::CheckCommand;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};
use support::generators::general::{self, Fragment};
use support::generators::{mixed, protocols, services};
use support::repository::{corpus_files, files_below, root};
use support::seeds;
use syntax::load::SourceInput;
use verify::{Goal, Plan};

/// The additions. `NAME` stands for a relation, `ATOM` for an atom of it, and `HEAD` for a new one.
const ADDITIONS: [(&str, &str); 11] = [
    ("never", "never further_question; HEAD :- ATOM;"),
    ("reachable", "reachable NAME;"),
    ("finally", "finally NAME;"),
    ("converge", "converge NAME;"),
    ("key", "key KEY;"),
    ("lemma", "lemma never ATOM;"),
    ("lemma about states", "lemma never latest ATOM;"),
    ("history", "history further_question; HEAD :- ATOM;"),
    ("unread view", "HEAD :- ATOM;"),
    ("maybe", "maybe FACT; HEAD :- ATOM, PERHAPS;"),
    ("output", "output NAME;"),
];

/// What a program says about one goal.
#[derive(Debug)]
struct GoalMeaning {
    holds: Option<bool>,
    /// The observer relations among those that the goal reads through its rules.
    observers: BTreeSet<String>,
}

struct Meaning {
    program: Program,
    /// The declared goals, by name.
    goals: BTreeMap<String, GoalMeaning>,
    /// What a proof may assume about which nodes there are.
    network: BTreeSet<String>,
}

/// Reads and checks a program, or returns `None` if it has an error.
fn meaning(inputs: Vec<SourceInput>, options: ResolveOptions, renders: bool) -> Option<Meaning> {
    let options = ResolveOptions { is_generated: true, ..options };
    let settings = Settings { keep_going: true, theorems: false, ..Settings::new(inputs, options) };
    let loaded = settings.load().ok()?;
    let budget = Budget {
        max_transitions: 1_000,
        max_facts: 2_000,
        max_cases: Some(8),
        ..Budget::default()
    };
    let decided =
        settings.decide_truth(&loaded, Plan::CHECK.searches_only(), &budget, &mut |_| ()).ok()?;
    let case = decided.case(CheckCommand::Check, &[]);
    if renders {
        render(&case);
    }

    let program = case.program;
    let mut goals = BTreeMap::new();
    for goal in case.answer.goals.iter() {
        let (name, roots) = match goal {
            Goal::Outcome if !program.outputs_declared => continue,
            Goal::Outcome => ("confluence".to_string(), program.outputs.clone()),
            Goal::Property(index) => {
                let property = &program.properties[index];
                (program.show_property(property), vec![property.relation])
            }
        };
        let holds = case.answer.goal_status(goal).holds();
        // A second key of a relation has the name of the first.
        goals.entry(name).or_insert(GoalMeaning { holds, observers: observers(program, &roots) });
    }
    Some(Meaning {
        program: program.clone(),
        goals,
        network: network_assumptions(&loaded.model.program),
    })
}

fn observers(program: &Program, roots: &[RelationId]) -> BTreeSet<String> {
    let is_read = program.cone_of_influence(roots.iter().copied());
    let read = written_relations(program).filter(|&id| is_read[id]);
    let observers = read.map(|id| program.relation(id)).filter(|relation| relation.observer);
    observers.map(|relation| relation.name.clone()).collect()
}

fn network_assumptions(program: &Program) -> BTreeSet<String> {
    let describe = |assumption| match assumption {
        ProofAssumption::Roles | ProofAssumption::NoOtherNodes => Some(format!("{assumption:?}")),
        ProofAssumption::Nodes(nodes) => {
            Some(nodes.iter().map(|&node| program.show_value(node)).join(", "))
        }
        _ => None,
    };
    prover::available_assumptions(program).into_iter().filter_map(describe).collect()
}

fn written_relations(program: &Program) -> impl Iterator<Item = RelationId> {
    program.relation_ids().filter(|&id| !program.is_helper(id) && !program.is_built_in(id))
}

/// Fills in a template with a random relation. Half of the time, that is a view which is not part
/// of the protocol, because the reading of those is the most fragile.
fn addition(template: &str, program: &Program, random: &mut ChaCha8Rng) -> Option<String> {
    let is_protocol = program.protocol_relations();
    let all = written_relations(program).collect_vec();
    let is_view = |id: &RelationId| !is_protocol[*id] && !program.is_edb(*id);
    let views = all.iter().copied().filter(is_view).collect_vec();
    let pool = if !views.is_empty() && random.random_bool(0.5) { views } else { all };
    let relation = program.relation(*pool.choose(random)?);

    let name = &relation.name;
    let node = program.show_value(*program.nodes.choose(random)?);
    let is_hash = program.spelling == Spelling::Hash;
    let location = if is_hash {
        [None, Some("#N".to_string()), Some(format!("#{node}"))].choose(random)?.clone()
    } else {
        Some("N".to_string())
    };
    let columns = || std::iter::repeat_n("_", relation.arity);
    let atom = format!("{name}({})", location.as_deref().into_iter().chain(columns()).join(", "));
    let first_column = if is_hash { None } else { Some("N") };
    let mark = if is_hash || random.random_bool(0.25) { "#" } else { "" };

    let text = template
        .replace("HEAD", &format!("further_question({})", first_column.unwrap_or("")))
        .replace(
            "PERHAPS",
            &format!(
                "perhaps({}{})",
                if is_hash { "" } else { mark },
                location.unwrap_or_default()
            ),
        )
        .replace("FACT", &format!("perhaps({mark}{node})"))
        .replace(
            "KEY",
            &format!("{name}({})", first_column.into_iter().chain(columns()).join(", ")),
        )
        .replace("ATOM", &atom)
        .replace("NAME", name);
    Some(text)
}

/// Returns how many verdicts were compared, or what has changed.
fn compare(before: &Meaning, after: &Meaning) -> Result<usize, String> {
    if before.network != after.network {
        return Err(format!("proofs assume {:?}, then {:?}", before.network, after.network));
    }
    let mut verdicts = 0;
    for (name, old) in &before.goals {
        let new = after.goals.get(name).ok_or(format!("`{name}` is no longer a goal"))?;
        let is_decided = old.holds.is_some() && new.holds.is_some();
        if (is_decided && old.holds != new.holds)
            || old.observers != new.observers
            || before.program.spelling != after.program.spelling
        {
            return Err(format!("`{name}` changes from {old:?} to {new:?}"));
        }
        verdicts += usize::from(is_decided);
    }
    Ok(verdicts)
}

/// Tries each kind of addition. Returns the kinds, each with the number of compared verdicts, or
/// with `None` if it is an error.
fn ask_more(
    source: &SourceInput,
    faults: FaultOptions,
    seed: u64,
) -> Vec<(&'static str, Option<usize>)> {
    let mut options = ResolveOptions { faults, ..ResolveOptions::default() };
    let Some(before) = meaning(vec![source.clone()], options.clone(), true) else {
        return Vec::new();
    };
    // A new output must not become part of the old goal.
    if before.program.outputs_declared {
        options.outputs = Some(questions::json::outputs(&before.program));
    }
    if before.goals.is_empty() {
        return Vec::new();
    }

    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let mut results = Vec::new();
    for (kind, template) in ADDITIONS {
        let Some(text) = addition(template, &before.program, random) else { continue };
        let added = SourceInput::Text { name: "added.ded".to_string(), text: text.clone() };
        let renders = matches!(kind, "finally" | "converge" | "never");
        let after = meaning(vec![source.clone(), added], options.clone(), renders);
        match after.map(|after| compare(&before, &after)).transpose() {
            Ok(verdicts) => results.push((kind, verdicts)),
            Err(change) => {
                panic!("seed {seed}: with `{text}`, {change}\n{source:?}\n{:?}", options.faults)
            }
        }
    }
    results
}

/// Prints the results of a campaign, and asserts that each kind of addition was put to the test.
fn summarize(programs: Vec<Vec<(&'static str, Option<usize>)>>) {
    let asked = programs.iter().filter(|results| !results.is_empty()).count();
    println!("{asked} of {} programs declare a goal", programs.len());
    let by_kind = programs.into_iter().flatten().into_group_map();
    for (kind, _) in ADDITIONS {
        let results = &by_kind[kind];
        let errors = results.iter().filter(|verdicts| verdicts.is_none()).count();
        let verdicts: usize = results.iter().flatten().sum();
        println!("{kind}: {} additions, {errors} errors, {verdicts} verdicts", results.len());
        if kind != "maybe" || cfg!(feature = "z3") {
            seeds::share(kind, verdicts as u64, results.len() as u64).at_least(1, 10);
        }
    }
}

#[test]
fn another_question_changes_no_answer_of_the_corpus_or_the_examples() {
    let files = [corpus_files(), files_below(&root().join("examples"), "ded")].concat();
    let programs = seeds::sample(files, 8).into_par_iter().enumerate().map(|(index, file)| {
        ask_more(&SourceInput::Path(file), FaultOptions::default(), seeds::first() + index as u64)
    });
    summarize(programs.collect());
}

fn random_program(seed: u64) -> (String, FaultOptions) {
    match seed % 8 {
        0 => (general::program(seed, Fragment::Dedalus).text(), FaultOptions::default()),
        1 => (services::sample(seed).text, FaultOptions::default()),
        2 => {
            let protocol = protocols::protocol(seed);
            (protocol.text, protocol.faults)
        }
        3 | 4 => {
            (mixed::program(seed, Some(mixed::Feature::Helpers)).text(), FaultOptions::default())
        }
        _ => mixed::text_and_faults(seed),
    }
}

#[test]
fn another_question_changes_no_answer_of_a_random_program() {
    let programs = seeds::range(seeds::count(seeds::size(24, 400))).into_par_iter().map(|seed| {
        let (text, faults) = random_program(seed);
        ask_more(&SourceInput::Text { name: "random.ded".to_string(), text }, faults, seed)
    });
    summarize(programs.collect());
}
