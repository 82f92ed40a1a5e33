//! Tests replicated data types. Each one is proved confluent for all instances, or refused with a
//! counterexample that replays. If it is proved, no random instance may be diffluent.
//!
//! `WATERSHED_BLESS=1 make slow` writes the table in
//! `tests/corpus/replicated-types.md`.

use classifier::Class;
use classifier::{Analysis, analyze};
use dedalus::program::{Fact, InitialFact, Program, RelationId, RelationKind, Value, When};
use questions::prove::question::{ProveResult, prove};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use semantics::budget::Budget;
use semantics::replay::check_claim;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::PathBuf;
use support::load::Source;
use support::repository::{read_text, root};
use support::seeds;
use verify::knowledge::StopReason;
use verify::ultimate_models::{ExhaustiveOptions, explore_instance};

/// The name of each data type, its file, and whether it is proved.
const TYPES: [(&str, &str, bool); 24] = [
    ("grow-only set", "crdt/grow-only-set.ded", true),
    ("two-phase set", "crdt/two-phase-set.ded", true),
    ("observed-remove set", "crdt/or-set.ded", true),
    ("set changed in place", "crdt/set-mutant-in-place.ded", false),
    ("two-phase set that forgets additions", "crdt/two-phase-set-in-place.ded", true),
    ("two-phase set that may forget removals", "crdt/two-phase-set-mutant-no-memory.ded", false),
    ("add-wins flag", "crdt/add-wins-flag.ded", true),
    ("remove-wins flag", "crdt/remove-wins-flag.ded", true),
    ("max register", "crdt/max-register.ded", true),
    ("min register", "crdt/min-register.ded", true),
    ("max register that keeps nothing else", "crdt/max-register-in-place.ded", true),
    ("last-writer-wins register, unique stamps", "kvs/last-writer-wins-unique.ded", true),
    ("last-writer-wins register, ties to the last to come", "kvs/last-writer-wins-ties.ded", false),
    (
        "last-writer-wins register that keeps nothing else",
        "kvs/last-writer-wins-in-place.ded",
        true,
    ),
    ("multi-value register", "crdt/multi-value-register.ded", true),
    ("grow-only counter, per-node maxima", "crdt/grow-only-counter.ded", true),
    ("PN counter, per-node maxima", "crdt/pn-counter.ded", true),
    ("counter without senders", "crdt/counter-mutant-unattributed.ded", false),
    ("quorum, at least k", "counting/threshold.ded", true),
    ("quorum, exactly k", "counting/exact.ded", false),
    ("votes counted when all are in", "counting/all-responded.ded", true),
    ("destructive cart", "cart/destructive.ded", false),
    ("disorderly cart with manifest", "cart/manifest-settled.ded", true),
    ("bank account with overdraft check", "counting/bank.ded", false),
];

/// Types that have a second version with columns that merge.
const WITH_LATTICES: [(&str, &str, &str); 9] = [
    ("max register", "crdt/max-register-in-place.ded", "lattices/max-register.ded"),
    ("min register", "crdt/min-register.ded", "lattices/min-register.ded"),
    (
        "last-writer-wins register",
        "kvs/last-writer-wins-in-place.ded",
        "lattices/last-writer-wins.ded",
    ),
    ("multi-value register", "crdt/multi-value-register.ded", "lattices/kvs-dominating-set.ded"),
    ("grow-only counter", "crdt/grow-only-counter.ded", "lattices/grow-only-counter.ded"),
    ("PN counter", "crdt/pn-counter.ded", "lattices/pn-counter.ded"),
    ("quorum, at least k", "counting/threshold.ded", "lattices/quorum-vote.ded"),
    ("shopping cart with a checkout", "cart/manifest-settled.ded", "lattices/cart-settled.ded"),
    ("shortest paths", "lattices/encoded/distance-vector.ded", "lattices/distance-vector.ded"),
];

/// The number of lines with rules, types, or relations that are kept.
fn lines(file: &str) -> usize {
    let text = read_text(corpus().join(file));
    let counts = |line: &&str| {
        line.contains(":-") || line.starts_with("lattice") || line.starts_with("keep")
    };
    text.lines().filter(|line| !line.starts_with("//")).filter(counts).count()
}

/// Returns what `prove` answers for a file. Those in [`TYPES`] are not proved again, because the
/// first table checks them.
fn answer_for(file: &str) -> &'static str {
    if let Some(&(_, _, proved)) = TYPES.iter().find(|one| one.1 == file) {
        return if proved { "proved" } else { "refused" };
    }
    let (program, analysis) = load(file);
    match outcome(&program, &analysis) {
        found if found.theorem().is_some() => "proved",
        found if found.own_answer.witness.is_some() => "refused",
        _ => "this instance",
    }
}

/// Returns a table of the versions without and with columns that merge.
fn with_lattices() -> String {
    let mut page = String::from(
        "\n## With columns that merge\n\n\
         A [lattice](../../docs/lattices.md) often makes a type shorter, because its join replaces the rules that merge values.\n\
         The line counts below include only rules and the declarations `lattice` and `keep`.\n\n\
         | type | plain | lines | answer | with a lattice | lines | answer |\n|---|---|---:|---|---|---:|---|\n",
    );
    let mut proved = [0usize; 2];
    for (name, plain, merging) in WITH_LATTICES {
        let _ = write!(page, "| {name} ");
        for (proved, file) in proved.iter_mut().zip([plain, merging]) {
            let answer = answer_for(file);
            *proved += usize::from(answer == "proved");
            let _ = write!(page, "| `{file}` | {} | {answer} ", lines(file));
        }
        page.push_str("|\n");
    }
    let [plain, merging] = proved;
    assert!(merging > plain);
    let _ = write!(
        page,
        "\nOf these types, {merging} are proved with a lattice, and {plain} without.\n"
    );
    page
}

fn corpus() -> PathBuf {
    root().join("tests/corpus")
}

fn load(file: &str) -> (Program, Analysis) {
    Source::file(corpus().join(file)).analyzed()
}

fn outcome(program: &Program, analysis: &Analysis) -> ProveResult {
    let problem = verify::problem::Problem::new(program, analysis).for_any_inputs();
    let found = prove(&problem, verify::Plan::PROVE, &Budget::default(), &mut |_| (), &mut |_| ());
    found.unwrap_or_else(|failure| panic!("a rule fails: {:?}", failure.error))
}

// Some proofs need the solver.
#[test]
#[ignore = "slow"]
fn the_table_says_what_prove_finds() {
    let mut page = String::from(
        "# Replicated data types\n\
         \n\
         Which replicated data types reach the same outcome however their messages are ordered? We wrote some common\n\
         ones in Dedalus, along with a few flawed variants, and asked `watershed prove`. A type is *proved* if it is\n\
         confluent for any network and input, and *refused* if two runs of its own instance end differently, in which\n\
         case the last column names a fact on which they disagree.\n\
         \n\
         To regenerate this page, run `WATERSHED_BLESS=1 make slow`.\n\
         \n\
         | type | program | class | answer | by |\n\
         |---|---|---|---|---|\n",
    );
    let mut beyond = 0;
    for (name, file, proved) in TYPES {
        let (program, analysis) = load(file);
        let found = outcome(&program, &analysis);
        let (answer, by) = match found.theorem() {
            Some(theorem) => {
                assert!(proved, "{name} is proved");
                beyond += usize::from(analysis.classification.class != Class::DedalusPlus);
                ("proved".to_string(), theorem.basis().replace(':', " "))
            }
            None => {
                assert!(!proved, "{name} is not proved");
                let witness = found
                    .own_answer
                    .witness
                    .unwrap_or_else(|| panic!("{name} is refused without two runs"));
                for (schedule, holds) in witness.schedules.iter().zip([true, false]) {
                    check_claim(&program, schedule, &witness.fact, holds, &Budget::default())
                        .expect("it replays");
                }
                let fact = witness.fact.show(&program);
                (
                    "refused".to_string(),
                    format!("`{fact}` becomes permanently true in some runs only"),
                )
            }
        };
        let class = analysis.classification.class.name();
        let _ = writeln!(page, "| {name} | `{file}` | {class} | {answer} | {by} |");
    }
    page.push_str(&with_lattices());
    assert!(beyond >= 10, "{beyond} are proved outside Dedalus+");
    let kept = root().join("tests/corpus/replicated-types.md");
    support::golden::assert_file(&kept, &page);
}

/// The marriage ceremony is not a data type, but it must also be refused.
#[test]
fn the_marriage_is_refused() {
    let (program, analysis) = load("papers/marriage.ded");
    assert!(outcome(&program, &analysis).own_answer.witness.is_some());
}

/// Returns the program with random facts of EDB relations. Their values occur in the same column of
/// the file. They are at any node, and events are at steps 1 to 3.
fn random_instance(program: &Program, rng: &mut ChaCha8Rng) -> Program {
    let mut instance = program.clone();
    instance.facts.retain(|given| program.relation(given.fact.relation).kind == RelationKind::Idb);
    for (index, relation) in program.relations.iter().enumerate() {
        let id = RelationId(index as u32);
        if !relation.is_edb() || relation.builtin {
            continue;
        }
        let given: Vec<&InitialFact> = program.facts_of(id).collect();
        let Some(first) = given.first() else { continue };
        let columns: Vec<Vec<Value>> = (0..relation.arity)
            .map(|column| {
                let mut pool: BTreeSet<Value> =
                    given.iter().map(|given| given.fact.values[column]).collect();
                if pool.iter().any(|value| matches!(value, Value::Int(_))) {
                    pool.extend([Value::Int(0), Value::Int(2)]);
                }
                pool.into_iter().collect()
            })
            .collect();
        let most = if relation.kind == RelationKind::Event { 2 } else { 3 };
        for _ in 0..rng.random_range(0..=most) {
            let values = columns.iter().map(|pool| pool[rng.random_range(0..pool.len())]).collect();
            let node =
                program.node_ids().nth(rng.random_range(0..program.nodes.len())).expect("a node");
            let when = match relation.kind {
                RelationKind::Event => When::Step(rng.random_range(1..=3)),
                _ => When::Always,
            };
            instance.facts.push(InitialFact {
                node,
                when,
                fact: Fact { relation: id, values },
                span: first.span,
            });
        }
    }
    instance.facts.sort_unstable();
    instance.facts.dedup_by(|a, b| (a.node, a.when, &a.fact) == (b.node, b.when, &b.fact));
    instance
}

#[test]
fn no_random_instance_of_what_is_proved_is_diffluent() {
    let instances = seeds::capped(seeds::size(60, 200));
    let budget = Budget { max_states: 4_000, max_transitions: 60_000, ..Budget::default() };
    TYPES.par_iter().filter(|(_, _, proved)| *proved).for_each(|(name, file, _)| {
        let (program, _) = load(file);
        let mut rng = ChaCha8Rng::seed_from_u64(seeds::first() + name.len() as u64);
        let mut ended = 0;
        for number in 0..instances {
            let instance = random_instance(&program, &mut rng);
            let by_form =
                analyze(&program).theorem.is_none() || analyze(&instance).theorem.is_some();
            assert!(by_form, "{name}: instance {number} is not proved");
            let found =
                explore_instance(&instance, &budget, ExhaustiveOptions::default(), &mut |_| ());
            assert_eq!(found.contested, [], "{name}: instance {number}");
            ended += u64::from(found.stop_reason.is_none());
            assert!(
                !matches!(found.stop_reason, Some(StopReason::RuntimeError { .. })),
                "{name}: instance {number}"
            );
        }
        println!("{name}: {ended} of {instances} instances explored to the end");
        seeds::share(&format!("{name}: cut"), instances - ended, instances).at_most(1, 10);
    });
}
