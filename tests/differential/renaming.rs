//! Renaming variables and replacing constants by `const` changes no verdict of the corpus: the
//! resolved programs are the same, apart from positions and the names of variables.

use model::Model;
use model::ResolveOptions;
use std::path::Path;
use support::load::Source;
use support::repository::{corpus_files, read_text};
use support::seeds::sample;
use syntax::ast::{TermKind, Time};
use syntax::load::{SourceInput, load};
use syntax::print::print;
use syntax::visit::change::{Part, parts};

/// The names that shorthands and the resolver would like to give to their own variables.
const HOSTILE: [&str; 14] =
    ["C1", "C2", "C3", "C1_2", "L1", "L2", "L3", "X1", "X2", "X", "_1", "A", "Node", "Sender"];

/// Returns the index of an element, and adds the element if it is new.
fn number(known: &mut Vec<String>, new: String) -> usize {
    known.iter().position(|one| *one == new).unwrap_or_else(|| {
        known.push(new);
        known.len() - 1
    })
}

/// Returns the text of a file with a `const` for each constant. The variables of each item get
/// hostile names, starting with the one at `shift`.
fn reworded(file: &Path, shift: usize) -> String {
    let mut tree = Source::file(file).alone().parse().trees.remove(0);
    let mut constants = Vec::new();
    let mut name = |value: String| format!("named_{}", number(&mut constants, value));
    for item in &mut tree.items {
        let mut variables = Vec::new();
        // Before a body, only the number itself can follow `@`.
        let keeps_step = item.fact_with_body().is_some();
        parts([item], |part| match part {
            Part::Term(TermKind::Variable(variable), _) | Part::Aggregated(variable) => {
                let number = number(&mut variables, variable.clone());
                let hostile = HOSTILE[(number + shift) % HOSTILE.len()];
                *variable =
                    if number < HOSTILE.len() { hostile.to_string() } else { format!("V{number}") };
            }
            Part::Term(term @ TermKind::Constant(_), _) => *term = name(term.to_string()).into(),
            Part::Time(time) if !keeps_step => {
                if let Time::At(step) = time {
                    *time = Time::Named(name(step.to_string()));
                }
            }
            _ => {}
        });
    }
    let declared = constants
        .iter()
        .enumerate()
        .map(|(number, value)| format!("const named_{number} = {value};\n"));
    declared.chain([print(&tree)]).collect()
}

/// Returns everything that a verdict depends on, or `None` if the program has errors.
fn meaning(file: &Path, text: String) -> Option<String> {
    let loaded = load(&[SourceInput::Text { name: file.display().to_string(), text }]);
    let options = ResolveOptions::default();
    let model = Model::resolve(&loaded, &options);
    let program = model
        .lower(&model.instance.with_valuation(&model.instance.stand_ins()), &options)
        .program?;
    let unknowns = &model.unknowns;
    let assumed: Vec<String> = unknowns.assumptions.iter().map(ToString::to_string).collect();
    let mut text = format!("{program:?} {unknowns} {assumed:?}");
    for (start, end) in [
        ("Span {", '}'),
        ("variables: [", ']'),
        (" constants: {", '}'),
        (" constants: [", ']'),
        ("RoleSize { constant:", ','),
        // These are positions too, of comparisons that have a `const` on one side only.
        ("switched_off: {", '}'),
    ] {
        let mut pieces = text.split(start);
        let first = pieces.next();
        text = first
            .into_iter()
            .chain(pieces.filter_map(|piece| Some(piece.split_once(end)?.1)))
            .collect();
    }
    Some(text)
}

#[test]
fn names_of_variables_and_constants_change_no_program_of_the_corpus() {
    let mut valid = 0;
    for file in corpus_files() {
        let original = meaning(&file, read_text(&file));
        valid += usize::from(original.is_some());
        for shift in sample([0, 1, 4], 3).into_iter().filter(|_| original.is_some()) {
            let text = reworded(&file, shift);
            assert!(meaning(&file, text.clone()) == original, "{}:\n{text}", file.display());
        }
    }
    assert!(valid >= 300, "{valid} programs");
}
