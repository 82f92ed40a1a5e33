//! Reads files, and returns a checked and analyzed program.
//!
//! Reading parses the files, resolves them to a [`Model`], lowers that with its instance, tests the
//! instance against the assumptions, and runs the static analysis. The same model gives other
//! programs with an instance of another text ([`bare`]), and with values for its unknown inputs
//! ([`open`]).

pub mod bare;
mod bystanders;

pub mod open;

use crate::read::bare::BareProgram;
use crate::read::open::OpenProgram;
use classifier::{Analysis, analyze};
use dedalus::diagnostic::{Diagnostic, any_error, any_fatal, codes};
use dedalus::lattice::Lattice;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use model::{Instance, Lowered, Model, ResolveOptions};
use path_conditions::domain::Domain;
use prover::lattice_laws;
use semantics::assumptions;
use syntax::load::{SourceInput, load, pin_sources};
use syntax::unknowns::Unknowns;

pub use model::LOCATION_MARKER;

/// A valid program with its sources and its analysis.
#[derive(Debug, Clone)]
pub struct AnalyzedProgram {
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

    /// Returns the program, or `None` if there are errors or unknown inputs.
    pub fn into_analyzed(self) -> Option<AnalyzedProgram> {
        let (program, analysis) = self.program?;
        Some(AnalyzedProgram { sources: self.sources, program, analysis })
    }
}

/// Loads `inputs` as one program, checks it and analyzes it.
pub fn read(inputs: &[SourceInput], options: &ResolveOptions) -> ReadResult {
    read_model(inputs, options).0
}

/// Like [`read()`], but also returns the program as it was written.
pub fn read_model(inputs: &[SourceInput], options: &ResolveOptions) -> (ReadResult, Model) {
    let model = Model::resolve(&load(inputs), options);
    (lower_and_analyze(&model, options), model)
}

/// Like [`read()`], but also returns the program without its instance.
pub fn read_bare(
    inputs: &[SourceInput],
    options: &ResolveOptions,
) -> (ReadResult, Option<BareProgram>) {
    let (read, model) = read_model(inputs, options);
    let bare = read.program.is_some().then(|| BareProgram::new(inputs, model, options));
    (read, bare)
}

/// Like [`read()`], but replaces the network and the input facts by an instance that a user wrote.
pub fn read_with_instance(
    inputs: &[SourceInput],
    options: &ResolveOptions,
    instance: &str,
) -> ReadResult {
    // First read the program with its own instance. `--faulty` must wait, because it names nodes of
    // the new one.
    let mut original_options = options.clone();
    original_options.faults.nodes = None;
    let (mut original, model) = read_model(inputs, &original_options);

    // With `--const n=1`, the facts that are about to be replaced may name nodes that do not exist.
    if original.program.is_none() {
        let sizes = &model.definitions.sizes;
        let mut as_written = inputs.to_vec();
        as_written.retain(|input| !sizes.iter().any(|size| input.sets_constant(&size.name)));
        pin_sources(&mut as_written, &model.sources);
        let read = read(&as_written, &original_options);
        if read.program.is_none() {
            return original;
        }
        original = read;
    }

    let Some((program, _)) = &original.program else { return original };
    let replaced = BareProgram::new(inputs, model, options).with_user_instance(instance, program);
    // An instance of another size has read the program once more.
    let mut diagnostics = original.diagnostics;
    diagnostics.retain(|diagnostic| !replaced.diagnostics.contains(diagnostic));
    diagnostics.extend(replaced.diagnostics);
    ReadResult { diagnostics, ..replaced }
}

/// Returns the program of a model with its own instance. Unknown inputs have their
/// [stand-ins](Instance::stand_ins).
fn lower_and_analyze(model: &Model, options: &ResolveOptions) -> ReadResult {
    let instance = model.instance.with_valuation(&model.instance.stand_ins());
    let Lowered { mut program, mut diagnostics } = model.lower(&instance, options);

    if let Some(valid) = &program {
        diagnostics.extend(bystanders::slips(valid, model));
        model.judge_slips(&instance, options, &mut diagnostics);
        program = program.filter(|_| !any_error(&diagnostics));
    }

    // Stand-ins need not satisfy the assumptions.
    if model.unknowns.is_empty()
        && let Some(breach) = program.as_ref().and_then(assumptions::breach_diagnostic)
    {
        diagnostics.push(breach);
        program = None;
    }

    let mut read = ReadResult::failed(model.sources.clone(), diagnostics);
    if let Some(program) = program {
        lattice_laws::prove(&program, &mut read.diagnostics);
        let analysis = analyze_all_sizes(&program, model, &instance, options);
        read.program = Some((program, analysis));
    } else {
        // An error often makes a name look unused, and one mistake should be reported once.
        let about_unused_names = [codes::SINGLETON_VARIABLE, codes::UNREAD_HEAD];
        let is_invalid = any_fatal(&read.diagnostics);
        read.diagnostics.retain(|diagnostic| {
            let is_unused = about_unused_names.iter().any(|code| code.covers(diagnostic.code));
            !is_unused || (diagnostic.is_error() && !is_invalid)
        });
    }

    if !model.unknowns.is_empty() {
        read = reopen(read, model, &instance, options);
    }
    read.diagnostics.retain(|diagnostic| !model.sources.silences(diagnostic));
    read
}

/// Turns the program that was read with the stand-ins of `instance` into an [`OpenProgram`].
fn reopen(
    mut read: ReadResult,
    model: &Model,
    instance: &Instance,
    options: &ResolveOptions,
) -> ReadResult {
    let Some((program, analysis)) = read.program.take() else { return read };
    if let Some(error) = compound_node_error(&program, "the program has unknown inputs") {
        read.diagnostics.push(error);
        return read;
    }

    let bodies = match model.deferred_bodies(instance, options) {
        Ok(bodies) => Vec::from_iter(bodies.into_iter().map(|body| body.program)),
        Err(errors) => return ReadResult::failed(read.sources, errors),
    };
    let stand_ins = model.instance.stand_ins();
    let domain = Domain::new(&program, &bodies, &model.unknowns, &stand_ins);
    if let Some(number) = domain.disputed {
        read.diagnostics.push(disputed_type_error(&model.unknowns, &domain, number));
        return read;
    }
    let open = OpenProgram {
        model: model.clone(),
        // Its slips were judged with the stand-ins, and no valuation is the author's.
        options: ResolveOptions { is_generated: true, ..options.clone() },
        unknowns: model.unknowns.clone(),
        distinct: model.unknowns.distinct(),
        domain,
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

/// Analyzes the program of a model and an instance. If it reads the size of a role, the result also
/// has the program for all other sizes.
fn analyze_all_sizes(
    program: &Program,
    model: &Model,
    instance: &Instance,
    options: &ResolveOptions,
) -> Analysis {
    let analysis = analyze(program);
    if program.first_frozen_size().is_none() {
        return analysis;
    }

    let general = model.lower_for_any_size(program, instance, options);
    if let Ok(general) = &general {
        copy_proved_laws(program, general);
    }
    analysis.with_any_size(general)
}

/// Marks the declared joins of `program` whose laws were proved for `template`, which has the same
/// declarations.
fn copy_proved_laws(template: &Program, program: &Program) {
    let [proved, new] = [template, program]
        .map(|program| Vec::from_iter(program.lattices().flat_map(Lattice::declared_joins)));
    for join in new {
        if proved.iter().any(|&other| other == join && other.definition.proved.get().is_some()) {
            join.definition.proved.get_or_init(|| ());
        }
    }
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
