//! Reads files, and returns a checked and analyzed program.

pub mod bare;
mod initial;
pub mod open;

use crate::read::bare::Bare;
use crate::read::open::Open;
use analysis::{Analysis, analyse, convergence};
use dedalus::diagnostic::{Diagnostic, any_error, codes};
use dedalus::program::{Program, resolve};
use dedalus::source::SourceMap;
use dedalus::syntax::ast::{Ast, Declaration, Item, ItemKind};
use dedalus::syntax::load::{Input, Loaded, load};
use dedalus::syntax::unknowns::{Unknowns, Valuation};
use prover::lattice_laws;
use rustc_hash::FxHashMap;
use semantics::assumptions;

/// The relation of a generated fact whose only purpose is its `#`. Without it, a program that has
/// lost its other located facts would be read in the first-column spelling.
pub const LOCATION_MARKER: &str = "watershed_located";

/// A valid program with its sources and its analysis.
#[derive(Debug, Clone)]
pub struct Model {
    /// The texts of the program.
    pub sources: SourceMap,
    /// The program.
    pub program: Program,
    /// The results of static analysis.
    pub analysis: Analysis,
}

/// The result of reading a program.
#[derive(Debug)]
pub struct Read {
    /// The texts of the program.
    pub sources: SourceMap,
    /// The program and its analysis. `None` if there are errors or unknown inputs.
    pub program: Option<(Program, Analysis)>,
    /// All errors and warnings.
    pub diagnostics: Vec<Diagnostic>,
    /// The program if it has unknown inputs. Then `program` is `None`, and a diagnostic says that
    /// values are needed.
    pub open: Option<Box<Open>>,
}

impl Read {
    /// Returns the model, or `None` if there are errors or unknown inputs.
    pub fn into_model(self) -> Option<Model> {
        let (program, analysis) = self.program?;
        Some(Model { sources: self.sources, program, analysis })
    }
}

/// Loads `inputs` as one program, checks it and analyzes it.
pub fn read(inputs: &[Input], options: &resolve::Options) -> Read {
    read_loaded(with_facts(load(inputs), options), options)
}

/// Like [`read()`], but also returns the syntax trees of the program.
pub fn read_trees(inputs: &[Input], options: &resolve::Options) -> (Read, Vec<Ast>) {
    let loaded = with_facts(load(inputs), options);
    let trees = loaded.trees.clone();
    (read_loaded(loaded, options), trees)
}

/// Like [`read()`], but also returns the program without its instance.
pub fn read_bare(inputs: &[Input], options: &resolve::Options) -> (Read, Option<Bare>) {
    let loaded = load(inputs);
    let read = read_loaded(with_facts(loaded.clone(), options), options);
    let bare = read.program.as_ref().map(|(program, _)| Bare::new(&loaded, program, options));
    (read, bare)
}

/// Like [`read()`], but replaces the network and the input facts by an instance that a user wrote.
pub fn read_given(inputs: &[Input], options: &resolve::Options, instance: &str) -> Read {
    let loaded = load(inputs);
    // The nodes that can fail are nodes of the instance.
    let faults = resolve::Faults { nodes: None, ..options.faults.clone() };
    let own = resolve::Options { faults, ..options.clone() };
    let mut read = read_loaded(with_facts(loaded.clone(), &own), &own);
    let Some((program, _)) = &read.program else { return read };
    let given = Bare::new(&loaded, program, options).with_given(instance);
    read.diagnostics.extend(given.diagnostics);
    Read { diagnostics: read.diagnostics, ..given }
}

/// Replaces the facts that have a body by plain facts, and each `forall` by plain rules. The
/// resolver accepts only these.
pub fn with_facts(mut loaded: Loaded, options: &resolve::Options) -> Loaded {
    initial::write_out(&loaded.sources, &mut loaded.trees, options, &mut loaded.diagnostics);
    resolve::forall::write_out(
        &loaded.sources,
        &mut loaded.trees,
        options,
        &mut loaded.diagnostics,
    );
    loaded
}

fn read_loaded(mut loaded: Loaded, options: &resolve::Options) -> Read {
    let (unknowns, misplaced) = Unknowns::collect(&loaded.trees);
    let closed = unknowns.is_empty().then(|| std::mem::take(&mut loaded.trees));
    let stand_ins = unknowns.stand_ins(&loaded.trees);
    let trees = closed.unwrap_or_else(|| stand_ins.apply(&loaded.trees));
    let (program, mut resolving) = resolve::resolve(&loaded.sources, &trees, options);
    let without_file = loaded.lacks_file();
    let mut diagnostics = std::mem::take(&mut loaded.diagnostics);
    diagnostics.extend(misplaced.into_iter().filter(|_| !without_file));
    diagnostics.extend(several_networks(&trees));
    let broken = any_error(&diagnostics);
    if broken {
        forgive_absence(&loaded.sources, &mut resolving);
    }
    // In two cases, errors about the meaning of the program would be misleading. If a file cannot
    // be read, what it declares seems to be missing. If all items with `#` have syntax errors, they
    // are not in the trees, and locations would be read in the other spelling.
    let marked = || loaded.sources.files().any(|(_, file)| file.text.contains('#'));
    let respelled = broken && !trees.iter().any(Ast::marks_locations) && marked();
    if !without_file && !respelled {
        resolving.retain(|finding| !diagnostics.contains(finding));
        diagnostics.extend(resolving);
    }
    let located = unknowns.facts.iter().filter(|fact| fact.location.is_some());
    let may_differ: Vec<&str> = located.map(|fact| fact.name.text.as_str()).collect();
    let ambiguous: Vec<_> =
        program.iter().flat_map(|program| resolve::ambiguous(program, &may_differ)).collect();
    let excluded =
        program.as_ref().filter(|_| !broken && unknowns.is_empty()).and_then(assumptions::broken);
    let broken = broken || !ambiguous.is_empty() || excluded.is_some();
    diagnostics.extend(ambiguous.into_iter().chain(excluded));
    let mut program = program.filter(|_| !broken).map(|program| {
        lattice_laws::prove(&program, &mut diagnostics);
        let analysis = analyse(&program);
        diagnostics.extend(convergence::warnings(&program, &analysis.dependencies));
        (program, analysis)
    });
    if program.is_none() {
        // An error often makes a name look unused, and one mistake should be reported once.
        diagnostics.retain(|finding| {
            ![codes::SINGLETON_VARIABLE, codes::UNREAD_HEAD].contains(&finding.code)
        });
    }
    let mut open = None;
    let sources = loaded.sources.clone();
    if !unknowns.is_empty() {
        // Symbols have replaced the unknown constants, so this diagnostic does not apply to them.
        let of_unknown = |diagnostic: &Diagnostic| {
            diagnostic.code == codes::SYMBOL_AMONG_INTEGERS
                && diagnostic
                    .primary
                    .as_ref()
                    .is_some_and(|label| sources.text(label.span).starts_with('?'))
        };
        diagnostics.retain(|diagnostic| !of_unknown(diagnostic));
        if let Some(error) = program
            .as_ref()
            .and_then(|(program, _)| unknown_address(program, &unknowns, &stand_ins))
        {
            diagnostics.push(error);
            program = None;
        } else if let Some((program, analysis)) = program.take() {
            diagnostics.push(values_needed(&unknowns));
            open = Some(Box::new(Open::new(
                loaded,
                options.clone(),
                (unknowns, stand_ins),
                program,
                analysis,
            )));
        }
    }
    diagnostics.retain(|finding| !sources.silences(finding));
    Read { sources, program, diagnostics, open }
}

/// Returns an error if the inferred network has a node that only stands in for an unknown constant.
fn unknown_address(
    program: &Program,
    unknowns: &Unknowns,
    stand_ins: &Valuation,
) -> Option<Diagnostic> {
    let is_node = |name| {
        program.value(&stand_ins.constants[name]).and_then(|value| program.node_of(value)).is_some()
    };
    let (name, span) = unknowns.constants.iter().find(|(name, _)| is_node(name))?;
    let message =
        format!("the network cannot be inferred, because a message can be sent to `?{name}`");
    let finding = Diagnostic::at(codes::MISPLACED_UNKNOWN, *span, message, "may be an address");
    Some(finding.help("declare the network, such as `nodes a, b;`"))
}

/// Returns a warning if several files declare a network, because they are probably separate
/// programs.
fn several_networks(trees: &[Ast]) -> Option<Diagnostic> {
    let is_network =
        |item: &&Item| matches!(item.kind, ItemKind::Declaration(Declaration::Nodes(_)));
    let mut networks = trees.iter().filter_map(|tree| tree.items.iter().find(is_network));
    let first = networks.next()?;
    let second = networks.next()?;
    let message = "several files declare a network, but all files are read as one program";
    Some(
        Diagnostic::at(codes::SEVERAL_NETWORKS, second.span, message, "declared here")
            .with(first.span, "and here")
            .help(
                "to check several programs, run the command once for each, or use `watershed test`",
            ),
    )
}

fn values_needed(unknowns: &Unknowns) -> Diagnostic {
    let finding = match unknowns.constants.first() {
        Some((name, span)) => {
            let message = format!(
                "the facts have unknown constants, such as `?{name}`, but values are needed here"
            );
            Diagnostic::at(codes::VALUES_NEEDED, *span, message, "not known")
        }
        None => {
            let message = "it is unknown whether some facts are given, but this must be known here";
            match unknowns.facts.first() {
                Some(fact) => Diagnostic::at(codes::VALUES_NEEDED, fact.span, message, "not known"),
                None => Diagnostic::new(codes::VALUES_NEEDED, message),
            }
        }
    };
    finding.help("choose values with `--valuation '?v == 1, …'`, or write them into the program. Only `check`, `explore` and `prove` \
        answer for all values")
}

/// Removes errors about missing items that may only be missing because of a syntax error. These are
/// relations whose names occur elsewhere in the texts, and errors that depend on the network.
fn forgive_absence(sources: &SourceMap, diagnostics: &mut Vec<Diagnostic>) {
    let mut words: FxHashMap<&str, usize> = FxHashMap::default();
    for (_, file) in sources.files() {
        for word in file.text.split(|c: char| !in_name(c)) {
            *words.entry(word).or_default() += 1;
        }
    }
    diagnostics.retain(|diagnostic| match diagnostic.code {
        codes::UNKNOWN_RELATION | codes::NEVER_DERIVED | codes::NEVER_UNDERIVABLE => {
            let Some(label) = &diagnostic.primary else { return true };
            let text = &sources.file(label.span.file).text[label.span.start as usize..];
            let name = text.split(|c: char| !in_name(c)).next().unwrap_or_default();
            words.get(name).is_none_or(|&times| times < 2)
        }
        codes::EMPTY_NETWORK | codes::RULE_OUTSIDE | codes::NODE_UNKNOWN => false,
        _ => true,
    });
}

fn in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || c == '?'
}
