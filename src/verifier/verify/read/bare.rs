//! Combines a program with other instances.
//!
//! An *instance* is a network with the facts of the input (EDB) relations, and a program without
//! them is *bare*. Callers give an instance as source text, such as `nodes a, b; vote(#a, 1)@1;`,
//! because an answer prints it for `--instance`, and must then lead to the same program.

use crate::read::{ReadResult, analyze_all_sizes, read_with_instance};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Constant, Program};
use itertools::Itertools;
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
        let declared = self.model.definitions.values();
        let mut changed = sizes.to_vec();
        changed.retain(|(name, size)| declared.get(name) != Some(&Constant::Int(*size)));

        let mut read = if changed.is_empty() {
            self.lower(text)
        } else {
            // Read the program exactly as a command with `--const` and `--instance` would.
            let mut inputs = self.inputs.clone();
            for (name, size) in changed {
                inputs.retain(|input| !input.sets_constant(&name));
                inputs.push(SourceInput::Constant(format!("{name}={size}")));
            }
            read_with_instance(&inputs, &self.options, text)
        };
        read.diagnostics.retain(Diagnostic::is_error);
        read
    }

    /// Returns the program with an instance that a user wrote, which must satisfy the assumptions.
    pub(super) fn with_user_instance(&self, text: &str) -> ReadResult {
        let mut read = self.lower(text);
        let Some((program, _)) = &read.program else { return read };
        if let Some(error) = assumptions::breach_diagnostic(program) {
            read.diagnostics.push(error);
            return ReadResult::failed(read.sources, read.diagnostics);
        }

        read.diagnostics.extend(empty_role_warnings(program));
        read.diagnostics.extend(other_size_warnings(program));
        read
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

/// Warns about each role that rules read, but to which the instance gives no node.
fn empty_role_warnings(program: &Program) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for &role in &program.premises.roles {
        let mut rules = program.rules_with_initial();
        let is_read = rules.any(|rule| rule.reads().any(|read| read == role));
        let is_empty = program.facts.iter().all(|given| given.fact.relation != role);
        if is_read && is_empty {
            let name = &program.relation(role).name;
            let message = format!("no node of the instance has the role `{name}`");
            let help =
                format!("`--instance` replaces the facts of `{name}` too, so list them there");
            warnings.push(Diagnostic::new(codes::EMPTY_ROLE, message).help(help));
        }
    }
    warnings
}

/// Warns about each constant that the program reads as the size of a role, if the instance gives
/// that role another size.
fn other_size_warnings(program: &Program) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for size in program.premises.sizes.iter().filter(|size| !size.matches_instance(program)) {
        let name = &size.constant;
        let roles = size.roles.iter().map(|&role| format!("`{}`", program.relation(role).name));
        let roles = roles.format(" and ");
        let help = match size.in_instance(program) {
            // Another warning says that the role is empty.
            Some(0) => continue,
            Some(members) => format!("add `--const {name}={members}`"),
            None => format!("give each role that `{name}` sizes that many nodes"),
        };
        let value = &program.constants[name];
        let message =
            format!("`{name}` is {value}, which is not the size of {roles} in the instance");
        let warning = Diagnostic::at(codes::OTHER_ROLE_SIZE, size.uses[0], message, "read here");
        warnings.push(warning.help(help));
    }
    warnings
}
