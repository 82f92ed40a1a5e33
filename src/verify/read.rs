//! Reads files, and returns a checked and analyzed program.
//!
//! Reading parses the files, expands the items that depend on the instance
//! ([`expand_facts_and_foralls`]), resolves names, tests the instance against the assumptions, and
//! runs the static analysis. Two kinds of program are templates from which many can be read: one
//! that is [`bare`] lacks its instance, and one that is [`open`] has unknown inputs.

pub mod bare;
mod bystanders;
pub(crate) mod computed_facts;
pub mod open;

use crate::read::bare::BareProgram;
use crate::read::open::OpenProgram;
use analysis::{Analysis, analyze, convergence};
use dedalus::diagnostic::{Diagnostic, any_error, codes};
use dedalus::lattice::Lattice;
use dedalus::program::{Program, resolve};
use dedalus::source::SourceMap;
use dedalus::syntax::ast::{Ast, Declaration, Item, ItemKind};
use dedalus::syntax::expand::ConstDefinitions;
use dedalus::syntax::load::{LoadedSources, SourceInput, load, pin_sources};
use dedalus::syntax::unknowns::Unknowns;
use path_conditions::domain::Domain;
use prover::lattice_laws;
use rustc_hash::FxHashMap;
use semantics::assumptions;

pub use dedalus::syntax::spelling::LOCATION_MARKER;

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
#[derive(Debug, Clone)]
pub struct ReadResult {
    /// The texts of the program.
    pub sources: SourceMap,
    /// The program and its analysis. `None` if there are errors or unknown inputs.
    pub program: Option<(Program, Analysis)>,
    /// All errors and warnings.
    pub diagnostics: Vec<Diagnostic>,
    /// The program if it has unknown inputs. Then `program` is `None`, and a diagnostic says that
    /// values are needed.
    pub open: Option<Box<OpenProgram>>,
}

impl ReadResult {
    fn failed(sources: SourceMap, diagnostics: Vec<Diagnostic>) -> Self {
        ReadResult { sources, program: None, diagnostics, open: None }
    }

    /// Returns the model, or `None` if there are errors or unknown inputs.
    pub fn into_model(self) -> Option<Model> {
        let (program, analysis) = self.program?;
        Some(Model { sources: self.sources, program, analysis })
    }
}

/// Loads `inputs` as one program, checks it and analyzes it.
pub fn read(inputs: &[SourceInput], options: &resolve::ResolveOptions) -> ReadResult {
    read_loaded(expand_facts_and_foralls(load(inputs), options), options)
}

/// Like [`read()`], but also returns the syntax trees of the program.
pub fn read_trees(
    inputs: &[SourceInput],
    options: &resolve::ResolveOptions,
) -> (ReadResult, Vec<Ast>) {
    let loaded = expand_facts_and_foralls(load(inputs), options);
    let trees = loaded.trees.clone();
    (read_loaded(loaded, options), trees)
}

/// Like [`read()`], but also returns the program without its instance.
pub fn read_bare(
    inputs: &[SourceInput],
    options: &resolve::ResolveOptions,
) -> (ReadResult, Option<BareProgram>) {
    let loaded = load(inputs);
    let read = read_loaded(expand_facts_and_foralls(loaded.clone(), options), options);
    let bare = read
        .program
        .as_ref()
        .map(|(program, _)| BareProgram::new(inputs, &loaded, program, options));
    (read, bare)
}

/// Like [`read()`], but replaces the network and the input facts by an instance that a user wrote.
pub fn read_with_instance(
    inputs: &[SourceInput],
    options: &resolve::ResolveOptions,
    instance: &str,
) -> ReadResult {
    let loaded = load(inputs);

    // First read the program with its own instance. `--faulty` must wait, because it names nodes of
    // the new one.
    let mut original_options = options.clone();
    original_options.faults.nodes = None;
    let read_original = |loaded: LoadedSources| {
        read_loaded(expand_facts_and_foralls(loaded, &original_options), &original_options)
    };
    let mut original = read_original(loaded.clone());

    // With `--const n=1`, the facts that are about to be replaced may name nodes that do not exist.
    if original.program.is_none() {
        let sizes = ConstDefinitions::of(&loaded.trees).sizes;
        let mut as_written = inputs.to_vec();
        as_written.retain(|input| !sizes.iter().any(|size| input.sets_constant(&size.name)));
        pin_sources(&mut as_written, &loaded.sources);
        let read = read_original(load(&as_written));
        if read.program.is_some() {
            original = read;
        }
    }
    let Some((program, _)) = &original.program else { return original };

    let replaced = BareProgram::new(inputs, &loaded, program, options).with_user_instance(instance);
    let mut diagnostics = original.diagnostics;
    diagnostics.extend(replaced.diagnostics);
    ReadResult { diagnostics, ..replaced }
}

/// Replaces the facts that have a body by plain facts, and each `forall` and comprehension by plain
/// rules. The resolver accepts only these.
pub fn expand_facts_and_foralls(
    mut loaded: LoadedSources,
    options: &resolve::ResolveOptions,
) -> LoadedSources {
    let LoadedSources { sources, trees, diagnostics, .. } = &mut loaded;
    computed_facts::expand(sources, trees, options, diagnostics);
    resolve::forall::write_out(sources, trees, options, diagnostics);
    loaded
}

fn read_loaded(mut loaded: LoadedSources, options: &resolve::ResolveOptions) -> ReadResult {
    let (unknowns, misplaced_unknowns) = Unknowns::collect(&loaded.trees);
    if !loaded.is_unreadable() {
        loaded.diagnostics.extend(misplaced_unknowns);
    }

    let mut read = if unknowns.is_empty() {
        check_and_analyze(loaded, &unknowns, options)
    } else {
        read_open(loaded, unknowns, options)
    };
    read.diagnostics.retain(|diagnostic| !read.sources.silences(diagnostic));
    read
}

/// Reads a program with unknown inputs. It is checked with *stand-ins*: a fresh symbol for each
/// unknown constant, and all `maybe` facts present.
fn read_open(
    mut loaded: LoadedSources,
    unknowns: Unknowns,
    options: &resolve::ResolveOptions,
) -> ReadResult {
    let stand_ins = unknowns.placeholder_valuation(&loaded.trees);
    let with_stand_ins = LoadedSources {
        doubts_spelling: loaded.doubts_spelling,
        sources: loaded.sources.clone(),
        trees: stand_ins.apply(&loaded.trees),
        diagnostics: std::mem::take(&mut loaded.diagnostics),
    };
    let mut read = check_and_analyze(with_stand_ins, &unknowns, options);

    let Some((program, analysis)) = read.program.take() else { return read };
    if let Some(error) = compound_node_error(&program, "the program has unknown inputs") {
        read.diagnostics.push(error);
        return read;
    }

    let trees = stand_ins.apply(&loaded.trees);
    let bodies = match computed_facts::deferred_bodies(&loaded.sources, &trees, options) {
        Ok(bodies) => Vec::from_iter(bodies.into_iter().map(|body| body.program)),
        Err(errors) => return ReadResult::failed(read.sources, errors),
    };
    let domain = Domain::new(&program, &bodies, &unknowns, &stand_ins);
    if let Some(number) = domain.disputed {
        read.diagnostics.push(disputed_type_error(&unknowns, &domain, number));
        return read;
    }
    let open = OpenProgram {
        domain,
        distinct: unknowns.distinct(),
        options: options.clone(),
        loaded,
        unknowns,
        stand_ins,
        program,
        analysis,
    };

    let spurious = open.warnings_about_deferred_facts();
    read.diagnostics.retain(|diagnostic| !spurious.contains(diagnostic));
    read.diagnostics.push(values_needed_error(&open.unknowns));
    ReadResult { open: Some(Box::new(open)), ..read }
}

fn disputed_type_error(unknowns: &Unknowns, domain: &Domain, number: usize) -> Diagnostic {
    let (name, span) = &unknowns.constants[number];
    let message = if domain.is_integer[number] {
        format!("a rule computes with `?{name}`, but nothing makes it an integer for all goals")
    } else {
        format!("a goal needs `?{name}` to be an integer, but another rule expects a symbol")
    };
    Diagnostic::at(codes::DISPUTED_UNKNOWN, *span, message, "an integer, or any value?")
        .help(format!("if it is an integer, give it a range, as in `assume ?{name} >= 0;`"))
        .help("for a symbol such as `none`, write a fact of its own, perhaps with `maybe`")
}

/// Returns an error if the inferred network has a tuple, a set or a map as a node. No declaration
/// can name such a node, so the network cannot be passed on to another program. `reason` says why
/// that is needed.
pub fn compound_node_error(program: &Program, reason: &str) -> Option<Diagnostic> {
    let &node = program.nodes.iter().find(|node| node.compound().is_some())?;
    let message = format!("{reason}, so `{}` cannot be a node", program.show_value(node));
    let error = Diagnostic::new(codes::ENDLESS_NETWORK, message);
    Some(error.help("use symbols or integers as addresses"))
}

/// Checks and analyzes a program in which the `unknowns`, if any, were replaced by stand-ins.
fn check_and_analyze(
    mut loaded: LoadedSources,
    unknowns: &Unknowns,
    options: &resolve::ResolveOptions,
) -> ReadResult {
    let program = resolve_and_check(&mut loaded, unknowns, options);
    let LoadedSources { sources, trees, mut diagnostics, .. } = loaded;
    let Some(program) = program else {
        // An error often makes a name look unused, and one mistake should be reported once.
        let about_unused_names = [codes::SINGLETON_VARIABLE, codes::UNREAD_HEAD];
        diagnostics.retain(|diagnostic| !about_unused_names.contains(&diagnostic.code));
        return ReadResult::failed(sources, diagnostics);
    };

    lattice_laws::prove(&program, &mut diagnostics);
    let analysis = analyze_all_sizes(&program, &sources, &trees, options);
    diagnostics.extend(bystanders::warnings(&program));
    diagnostics.extend(convergence::warnings(&program, &analysis.dependencies));
    ReadResult { sources, program: Some((program, analysis)), diagnostics, open: None }
}

/// Analyzes a program that was resolved from `trees`. If it reads the size of a role, the result
/// also has the program for all other sizes.
fn analyze_all_sizes(
    program: &Program,
    sources: &SourceMap,
    trees: &[Ast],
    options: &resolve::ResolveOptions,
) -> Analysis {
    let analysis = analyze(program);
    if program.first_frozen_size().is_none() {
        return analysis;
    }

    let general = resolve::for_any_size(program, sources, trees, options);
    if let Ok(general) = &general {
        copy_proved_laws(program, general);
    }
    analysis.with_any_size(general)
}

/// Marks the declared joins of `program` whose laws were proved for `template`, which has the same
/// declarations.
fn copy_proved_laws(template: &Program, program: &Program) {
    let [proved, new] = [template, program].map(|program| {
        let lattices = program.relations.iter().filter_map(|relation| relation.lattice.as_ref());
        Vec::from_iter(lattices.flat_map(Lattice::declared_joins))
    });
    for join in new {
        if proved.iter().any(|&other| other == join && other.definition.proved.get().is_some()) {
            join.definition.proved.get_or_init(|| ());
        }
    }
}

/// Returns the program unless it has errors, and adds all problems to the diagnostics of `loaded`.
fn resolve_and_check(
    loaded: &mut LoadedSources,
    unknowns: &Unknowns,
    options: &resolve::ResolveOptions,
) -> Option<Program> {
    loaded.diagnostics.extend(several_networks_warning(&loaded.trees));
    let has_earlier_error = any_error(&loaded.diagnostics);
    let (program, resolver_diagnostics) = resolve::resolve(&loaded.sources, &loaded.trees, options);
    add_resolver_diagnostics(loaded, resolver_diagnostics);
    let program = program?;

    // A `maybe` fact at one node can make its relation differ between nodes, even if the stand-ins
    // do not.
    let located_unknowns = unknowns.facts.iter().filter(|fact| fact.location.is_some());
    let may_differ: Vec<&str> = located_unknowns.map(|fact| fact.name.text.as_str()).collect();
    let mut errors = resolve::ambiguous_locations(&program, &may_differ);

    // Stand-ins need not satisfy the assumptions.
    if !has_earlier_error && unknowns.is_empty() {
        errors.extend(assumptions::breach_diagnostic(&program));
    }

    let is_valid = !has_earlier_error && errors.is_empty();
    loaded.diagnostics.extend(errors);
    if is_valid { Some(program) } else { None }
}

/// Adds the resolver's diagnostics, except those that may be consequences of an earlier error.
fn add_resolver_diagnostics(loaded: &mut LoadedSources, mut diagnostics: Vec<Diagnostic>) {
    if loaded.is_unreadable() {
        return;
    }

    if any_error(&loaded.diagnostics) {
        // If all items with `#` have syntax errors, they are not in the trees, and the resolver has
        // mistaken the first columns for locations.
        let text_has_hash = loaded.sources.files().any(|(_, file)| file.text.contains('#'));
        let trees_have_hash = loaded.trees.iter().any(Ast::marks_locations);
        if text_has_hash && !trees_have_hash {
            return;
        }
        drop_errors_about_missing_items(&loaded.sources, &mut diagnostics);
        // The warnings would be about a program that lacks the faulty items.
        diagnostics.retain(Diagnostic::is_error);
    }

    diagnostics.retain(|diagnostic| !loaded.diagnostics.contains(diagnostic));
    loaded.diagnostics.extend(diagnostics);
}

/// Returns a warning if several files declare a network, because they are probably separate
/// programs.
fn several_networks_warning(trees: &[Ast]) -> Option<Diagnostic> {
    let is_network =
        |item: &&Item| matches!(item.kind, ItemKind::Declaration(Declaration::Nodes(_)));
    let mut networks = trees.iter().filter_map(|tree| tree.items.iter().find(is_network));
    let first = networks.next()?;
    let second = networks.next()?;

    let message = "several files declare a network, but all files are read as one program";
    let help = "to check several programs, run the command once for each, or use `watershed test`";
    let warning = Diagnostic::at(codes::SEVERAL_NETWORKS, second.span, message, "declared here");
    Some(warning.with_label(first.span, "and here").help(help))
}

/// Returns the error for the commands that cannot handle unknown inputs.
fn values_needed_error(unknowns: &Unknowns) -> Diagnostic {
    let help = "choose values with `--valuation '?v == 1, …'`, or write them into the program. \
                `check`, `explore`, `prove`, `faults` and `coordinate` answer for all values";
    if let Some((name, span)) = unknowns.constants.first() {
        let message = format!(
            "the facts have unknown constants, such as `?{name}`, but values are needed here"
        );
        return Diagnostic::at(codes::VALUES_NEEDED, *span, message, "not known").help(help);
    }

    let message = "it is unknown whether some facts are given, but this must be known here";
    let error = match unknowns.facts.first() {
        Some(fact) => Diagnostic::at(codes::VALUES_NEEDED, fact.span, message, "not known"),
        None => Diagnostic::new(codes::VALUES_NEEDED, message),
    };
    error.help(help)
}

/// Removes errors about missing items that may only be missing because of a syntax error. These are
/// relations whose names occur elsewhere in the texts, and errors that depend on the network.
fn drop_errors_about_missing_items(sources: &SourceMap, diagnostics: &mut Vec<Diagnostic>) {
    let mut occurrences: FxHashMap<&str, usize> = FxHashMap::default();
    for (_, file) in sources.files() {
        for word in words(&file.text) {
            *occurrences.entry(word).or_default() += 1;
        }
    }

    let may_be_spurious = |diagnostic: &Diagnostic| match diagnostic.code {
        codes::UNKNOWN_RELATION | codes::NEVER_DERIVED | codes::NEVER_UNDERIVABLE => {
            let Some(label) = &diagnostic.primary else { return false };
            let text = &sources.file(label.span.file).text[label.span.start as usize..];
            let name = words(text).next().unwrap_or_default();
            // In `never bad() :- …;`, one occurrence both names and defines the relation.
            let has_own_rule =
                text[name.len()..].starts_with('(') && diagnostic.code == codes::UNKNOWN_RELATION;
            has_own_rule || occurrences.get(name).is_some_and(|&count| count > 1)
        }
        codes::EMPTY_NETWORK | codes::RULE_OUTSIDE | codes::NODE_UNKNOWN => true,
        _ => false,
    };
    diagnostics.retain(|diagnostic| !may_be_spurious(diagnostic));
}

/// Splits a text at each character that cannot be part of a name.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == '?'))
}
