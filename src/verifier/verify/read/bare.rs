//! Combines a program with other instances.
//!
//! An *instance* is a network with the facts of the input (EDB) relations, and a program without
//! them is *bare*. Callers give an instance as source text, such as `nodes a, b; vote(#a, 1)@1;`,
//! because an answer prints it for `--instance`, and must then lead to the same program.

mod roles;

use crate::read::{ReadResult, analyze_all_sizes, read_with_instance};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Constant, Program};
use model::{Lowered, Model, ResolveOptions};
use prover::lattice_laws;
use semantics::assumptions;
use syntax::load::{SourceInput, pin_sources};

/// The file name of an instance in messages.
const FILE_NAME: &str = "<instance>";

/// A program that is ready for another network, and for other facts of EDB relations.
#[derive(Debug, Clone)]
pub struct BareProgram {
    /// What the model was read from.
    inputs: Vec<SourceInput>,
    model: Model,
    options: ResolveOptions,
}

impl BareProgram {
    pub(super) fn new(inputs: &[SourceInput], model: Model, options: &ResolveOptions) -> Self {
        let mut inputs = inputs.to_vec();
        pin_sources(&mut inputs, &model.sources);
        BareProgram { inputs, model, options: options.clone() }
    }

    /// Returns the program with a generated instance: its network and the facts of EDB relations.
    /// This need not test whether the instance satisfies the program's assumptions.
    ///
    /// `sizes` has the [constants that size roles](dedalus::program::Premises::sizes), with their
    /// values in this instance. The result lists those that differ among its
    /// [`given_constants`](Program::given_constants).
    pub fn with_instance(&self, text: &str, sizes: &[(String, i64)]) -> ReadResult {
        let changed = self.changed_sizes(sizes);
        let mut read =
            if changed.is_empty() { self.lower(text) } else { self.with_sizes(text, changed) };
        read.diagnostics.retain(Diagnostic::is_error);
        read
    }

    /// Returns the program with an instance that a user wrote, which must satisfy the assumptions
    /// and keep the roles of `original`. A constant that sizes a role follows the instance, unless
    /// `--const` sets it.
    pub(super) fn with_user_instance(&self, text: &str, original: &Program) -> ReadResult {
        let mut read = self.lower(text);
        let Some((program, _)) = &read.program else { return read };
        let is_set = |name: &str| self.inputs.iter().any(|input| input.sets_constant(name));
        let mut sizes = self.changed_sizes(&program.sizes_in_instance());
        sizes.retain(|(name, size)| *size > 0 && !is_set(name));
        if !sizes.is_empty() {
            return self.with_sizes(text, sizes);
        }

        let mut errors = roles::errors(original, program);
        errors.retain(|error| !read.sources.silences(error));
        errors.extend(assumptions::breach_diagnostic(program));
        if errors.is_empty() {
            return read;
        }
        read.diagnostics.extend(errors);
        ReadResult::failed(read.sources, read.diagnostics)
    }

    /// Returns the sizes that differ from the values of their constants.
    fn changed_sizes(&self, sizes: &[(String, i64)]) -> Vec<(String, i64)> {
        let declared = self.model.definitions.values();
        let mut changed = sizes.to_vec();
        changed.retain(|(name, size)| declared.get(name) != Some(&Constant::Int(*size)));
        changed
    }

    /// Reads the program exactly as a command with `--const` and `--instance` would.
    fn with_sizes(&self, text: &str, sizes: Vec<(String, i64)>) -> ReadResult {
        let mut inputs = self.inputs.clone();
        for (name, size) in sizes {
            inputs.retain(|input| !input.sets_constant(&name));
            inputs.push(SourceInput::Constant(format!("{name}={size}")));
        }
        read_with_instance(&inputs, &self.options, text)
    }

    fn lower(&self, text: &str) -> ReadResult {
        let mut sources = self.model.sources.clone();
        let file = sources.add(FILE_NAME, text);
        let options = ResolveOptions { nodes: None, ..self.options.clone() };
        let instance = self.model.other_instance(&sources, file, &options);
        let Lowered { program, mut diagnostics } = self.model.lower(&instance, &options);

        // Warnings about the program were reported when it was read.
        diagnostics.retain(|diagnostic| {
            let is_in_instance = diagnostic.primary.as_ref().is_some_and(|it| it.span.file == file);
            diagnostic.is_error() || (is_in_instance && diagnostic.code == codes::UNREAD_FACTS)
        });
        let Some(program) = program else { return ReadResult::failed(sources, diagnostics) };

        lattice_laws::prove(&program, &mut Vec::new());
        let analysis = analyze_all_sizes(&program, &self.model, &instance, &options);
        ReadResult { sources, program: Some((program, analysis)), diagnostics, open: None }
    }
}
