//! Checks that each assumption which `prove` could suggest means what the suggestion takes it for:
//! pasted into the program, it loads, keeps the program's own instance, and excludes just the
//! instances that are said to break it.

use prover::instances::{CandidateAssumption, InstanceGenerator};
use rayon::prelude::*;
use semantics::assumptions::is_excluded;
use std::path::Path;
use support::repository::{corpus_files, files_below, root};
use support::seeds;
use syntax::load::SourceInput;
use verify::read::{read, read_with_instance};

/// The number of seeds for the instances of each program.
const INSTANCES: u64 = 6;

/// Checks the candidates of a program, and returns their declarations, each with the number of
/// instances that break it.
fn check_file(path: &Path) -> Vec<(String, usize)> {
    let file = SourceInput::from_argument(path);
    let program = read(std::slice::from_ref(&file), &Default::default()).program;
    let Some((program, _)) = program.filter(|(program, _)| !is_excluded(program)) else {
        return Vec::new();
    };
    // Such instances also need `--const`.
    if !program.sizes_in_instance().is_empty() {
        return Vec::new();
    }
    let generator = InstanceGenerator::new(&program);
    let instances = Vec::from_iter((1..=INSTANCES).filter_map(|seed| generator.instance(seed)));

    let check_candidate = |candidate: &CandidateAssumption| {
        let declaration = candidate.declaration(&program);
        let place = format!("{}: {declaration}", path.display());
        let pasted =
            SourceInput::Text { name: "pasted.ded".to_string(), text: declaration.clone() };
        let inputs = [file.clone(), pasted];
        let result = read(&inputs, &Default::default());
        let Some((own, _)) = result.program else { panic!("{place}: {:?}", result.diagnostics) };
        assert!(!is_excluded(&own), "{place} excludes the program's own instance");

        // `assume fixed` excludes no instance, but takes its facts from the program.
        if declaration.starts_with("assume fixed") {
            return (declaration, 0);
        }
        let mut broken = 0;
        for instance in &instances {
            let text = generator.text(instance);
            let other = read_with_instance(&inputs, &Default::default(), &text).program;
            let is_allowed = other.is_some_and(|(other, _)| !is_excluded(&other));
            assert_eq!(is_allowed, candidate.holds_in(instance), "{place} on {text}");
            broken += usize::from(!is_allowed);
        }
        (declaration, broken)
    };
    generator.candidate_assumptions().iter().map(check_candidate).collect()
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_pasted_suggestion_excludes_the_instances_that_break_it() {
    let mut files = seeds::sample(corpus_files(), 8);
    files.extend(files_below(&root().join("tests/golden/prove/assumptions"), "ded"));
    let checked = files.par_iter().flat_map(|path| check_file(path)).collect::<Vec<_>>();

    println!("{} candidates in {} programs", checked.len(), files.len());
    for kind in ["key ", "assume shared ", ", notin ", "N != M", "X < ", "X != "] {
        let is_tested = |(text, broken): &(String, usize)| text.contains(kind) && *broken > 0;
        assert!(checked.iter().any(is_tested), "no instance breaks a line with `{kind}`");
    }
}
