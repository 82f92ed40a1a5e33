//! Checks that what is proved for any number of nodes passes a search with each size of the roles
//! from 1 to 4. The searches read the program anew, as `--const` does, so they share nothing with
//! the way in which proofs vary a size.

use super::{PROOF_WORK, is_refuted, limits};
use classifier::{Analysis, analyze};
use dedalus::program::Program;
use prover::audit::{ProofOrigin, audit_proof};
use prover::instances::InstanceGenerator;
use rayon::prelude::*;
use semantics::assumptions::is_excluded;
use semantics::budget::Budget;
use std::path::Path;
use support::campaign::{Tally, each_seed};
use support::generators::role_sizes;
use support::repository::{corpus_files, files_below, root};
use support::seeds;
use syntax::ast::{Declaration, ItemKind, NetworkMember};
use syntax::load::{SourceInput, load_alone};
use verify::problem::Goals;
use verify::read::read;
use verify::{Goal, Problem};

const SIZES: [usize; 4] = [1, 2, 3, 4];

/// The number of generated instances among which a program without roles gets its networks.
const INSTANCES_WITHOUT_ROLES: usize = 30;

/// Reads a program, unless it is invalid or its assumptions exclude its instance.
fn read_allowed(inputs: &[SourceInput]) -> Option<(Program, Analysis)> {
    let options = model::ResolveOptions { is_generated: true, ..Default::default() };
    read(inputs, &options).program.filter(|(program, _)| !is_excluded(program))
}

/// Returns the goals that a theorem or the prover shows for all instances. Neither is audited.
fn proved_goals(program: &Program, analysis: &Analysis) -> Goals {
    let problem = Problem::new(program, analysis).for_any_inputs();
    let task = problem.proof_task(&problem.goals);
    let report = prover::prove(task, limits(PROOF_WORK), &Budget::default());
    let has_theorem =
        analysis.theorem.is_some() && program.is_supported_by(classifier::theorem::supports);

    let mut proved = problem.goals.clone();
    proved.retain(|goal| {
        let has_proof = report.status_of(goal.property()).is_some_and(|it| it.proof().is_some());
        has_proof || (goal == Goal::Outcome && has_theorem)
    });
    proved
}

/// Searches one instance for a counterexample to the goals that are proved.
fn search(proved: &Goals, (program, analysis): &(Program, Analysis)) -> Result<(), String> {
    match proved.iter().find(|&goal| is_refuted(program, analysis, goal)) {
        Some(goal) => {
            Err(format!("{goal:?} is proved, but fails with {} nodes", program.nodes.len()))
        }
        None => Ok(()),
    }
}

/// Whether a test leaves the constants as they are read, or takes them for ordinary ones.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sizes {
    Vary,
    Frozen,
}

fn check_random_program(seed: u64, sizes: Sizes, tally: &mut Tally) -> Result<(), String> {
    let text = role_sizes::program(seed);
    let input = SourceInput::Text { name: "sizes.ded".to_string(), text: text.clone() };
    let Some((mut program, mut analysis)) = read_allowed(std::slice::from_ref(&input)) else {
        tally.count("invalid or excluded");
        return Ok(());
    };
    tally.count_if(!program.premises.sizes.is_empty(), "read a size");
    if let Some(Err(frozen)) = analysis.any_size {
        return Err(format!("the prover should follow each use, but got {frozen:?}\n{text}"));
    }
    if sizes == Sizes::Frozen {
        program.premises.sizes.clear();
        analysis = analyze(&program);
    }

    let proved = proved_goals(&program, &analysis);
    if proved.is_empty() {
        return Ok(());
    }
    tally.count("with a proof");
    tally.count_if(!program.premises.sizes.is_empty(), "with a proof that reads a size");
    for size in SIZES {
        let inputs = [input.clone(), SourceInput::Constant(format!("n={size}"))];
        if let Some(resized) = read_allowed(&inputs) {
            tally.count("searched sizes");
            search(&proved, &resized).map_err(|complaint| format!("{complaint}\n{text}"))?;
        }
    }

    // The audit must accept a proof that is right.
    if sizes == Sizes::Vary {
        let problem = Problem::new(&program, &analysis);
        audit_proof(problem.proof_task(&proved), ProofOrigin::Prover, &Budget::default())
            .map_err(|contradiction| format!("{contradiction}\n{text}"))?;
    }
    Ok(())
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn proofs_of_random_programs_hold_at_each_size() {
    let count = seeds::size(40, 400);
    let tally = each_seed(count, |seed, tally| check_random_program(seed, Sizes::Vary, tally));
    tally.share("with a proof that reads a size").at_least(1, 5);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_frozen_size_gives_a_proof_that_fails_at_another() {
    let check = |seed| check_random_program(seed, Sizes::Frozen, &mut Tally::default());
    let complaint = (0..100).find_map(|seed| check(seed).err()).expect("a wrong proof");
    assert!(complaint.contains("is proved, but fails"), "{complaint}");
}

/// Returns the inputs for a file in which each role has this size, or `None` if it has no roles.
fn resized(path: &Path, size: usize) -> Option<Vec<SourceInput>> {
    let file = SourceInput::Path(path.to_path_buf());
    let loaded = load_alone(&file);
    let mut sizes = Vec::new();
    for item in loaded.trees.iter().flat_map(|tree| &tree.items) {
        let ItemKind::Declaration(Declaration::Roles(members)) = &item.kind else { continue };
        for member in members {
            if let NetworkMember::Role(_, term) = member {
                sizes.push(term);
            }
        }
    }

    let mut text = loaded.sources.file(sizes.first()?.span.file).text.clone();
    let mut inputs = vec![file];
    for term in sizes.into_iter().rev() {
        let Some(name) = term.as_term().and_then(|kind| kind.symbol()) else {
            text.replace_range(term.span.start as usize..term.span.end as usize, &size.to_string());
            continue;
        };
        inputs.retain(|input| !input.sets_constant(name));
        inputs.push(SourceInput::Constant(format!("{name}={size}")));
    }
    inputs.push(SourceInput::Edited { path: path.to_path_buf(), text });
    Some(inputs)
}

fn check_file(path: &Path) -> Result<Tally, String> {
    let mut tally = Tally::default();
    tally.programs = 1;
    let Some((program, analysis)) = read_allowed(&[SourceInput::Path(path.to_path_buf())]) else {
        return Ok(tally);
    };
    let proved = proved_goals(&program, &analysis);
    tally.count_if(!proved.is_empty(), "with a proof");
    if proved.is_empty() {
        return Ok(tally);
    }

    let generator = InstanceGenerator::new(&program);
    for size in SIZES {
        let instance = match resized(path, size) {
            Some(inputs) => read_allowed(&inputs),
            None => {
                let mut instances = generator.varied().take(INSTANCES_WITHOUT_ROLES);
                let found = instances.find(|instance| instance.program.nodes.len() == size);
                found.map(|found| (found.program.clone(), analyze(&found.program)))
            }
        };
        if let Some(instance) = instance {
            tally.count("searched sizes");
            search(&proved, &instance).map_err(|why| format!("{}: {why}", path.display()))?;
        }
    }
    Ok(tally)
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn proofs_of_the_corpus_hold_at_each_size() {
    let mut files = corpus_files();
    files.extend(files_below(&root().join("tests/proofs"), "ded"));
    let tallies: Result<Vec<Tally>, String> =
        seeds::sample(files, 16).par_iter().map(|path| check_file(path)).collect();

    let mut total = Tally::default();
    for tally in tallies.unwrap_or_else(|complaint| panic!("{complaint}")) {
        total.add(&tally);
    }
    println!("{total}");
    assert!(total.of("searched sizes") > total.of("with a proof"), "{total}");
}
