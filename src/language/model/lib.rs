//! A Dedalus program as it was written, and the way from there to a checked
//! [`Program`].
//!
//! ```text
//! syntax trees ── resolve ──▶ Model ── lower(Instance) ──▶ Program
//! ```
//!
//! A [`Model`] is made once for a text. It has the written rules as a [`tree`], and knows what its
//! shorthands stand for, who evaluates each rule, and the kind of each relation. None of that
//! depends on the [`Instance`], so other facts or another valuation are just another lowering.
//!
//! ```
//! use model::tree::Action;
//! use model::{Model, ResolveOptions};
//! use syntax::load::{SourceInput, load};
//!
//! let text = "nodes a, b; keep got; go(#a)@1; once got(#b)@async :- go();";
//! let loaded = load(&[SourceInput::Text { name: "once.ded".into(), text: text.into() }]);
//! let options = ResolveOptions::default();
//! let model = Model::resolve(&loaded, &options);
//! assert_eq!(model.written.clauses().next().unwrap().action, Action::SendOnce);
//!
//! let program = model.lower(&model.instance, &options).program.unwrap();
//! let written = program.rules.iter().filter(|rule| rule.has_written_body());
//! assert_eq!((written.count(), program.rules.len()), (1, 4));
//! ```
//!
//! # Map
//!
//! | Module | Contents |
//! |---|---|
//! | [`tree`] | rules with resolved names, locations, nested bodies and actions |
//! | `resolve` | from syntax to a tree |
//! | `expand` | from a tree to one without shorthands |
//! | `plain` | finds who evaluates each rule, and where |
//! | `instance` | networks and facts, and facts with a body |
//! | `lower` | from rules and an instance to a program |
//! | `lints` | warnings and slips. **To add one, start in `lints.rs`.** |
//! | `slips` | decides which slips are errors |
//! | `print` | from a tree back to syntax |

mod expand;
mod instance;
mod lints;
mod lower;
mod options;
mod plain;
mod print;
mod resolve;
mod slips;
pub mod tree;

pub use instance::{FactBody, Instance};
pub use lints::dead_rules::PossibleFacts;
pub use lints::kinds::{ColumnKinds, ValueKind};
pub use options::{FaultOptions, ResolveOptions};
pub use print::{PlainItem, Promises};
pub use resolve::spelling::{LOCATION_MARKER, confirm_hash};
pub use resolve::{ConstDefinitions, DeclaredRole, SizeConstant, SizePosition, SizeUse};

use dedalus::diagnostic::{Diagnostic, any_error, any_fatal, codes};
use dedalus::program::anywhere::ambiguous_locations;
use dedalus::program::role_size::FrozenSize;
use dedalus::program::{Program, RelationId, Spelling};
use dedalus::source::{FileId, SourceMap};
use lower::Context;
use lower::role_sizes::VariedSizes;
use plain::Plain;
use resolve::Resolved;
use rustc_hash::FxHashMap;
use syntax::ast;
use syntax::lexer::words;
use syntax::load::{LoadedSources, SourceInput, load};
use syntax::unknowns::Unknowns;
use tree::Tree;

/// A program with resolved names. It may have errors, which [`Model::lower`] reports.
#[derive(Debug, Clone)]
pub struct Model {
    /// The texts of the program.
    pub sources: SourceMap,
    /// The syntax tree of each text, with its comments and the names of its constants.
    pub parsed: Vec<ast::Ast>,
    /// Its rules and declarations, with their shorthands.
    pub written: Tree,
    /// Its constants and roles.
    pub definitions: ConstDefinitions,
    /// Its own network and facts.
    pub instance: Instance,
    /// The unknown inputs among these facts.
    pub unknowns: Unknowns,
    /// The syntax of [`Self::written`], with the values of constants.
    syntax: Vec<ast::Item>,
    /// The program without shorthands, or its outline if it has errors.
    expansion: Tree,
    plain: Plain,
    files: Files,
    /// The problems in the form of items. An item with such an error is missing from the tree.
    omissions: Vec<Diagnostic>,
    /// The errors that have kept nested bodies from being expanded.
    outline_errors: Vec<Diagnostic>,
    /// The other problems so far.
    diagnostics: Vec<Diagnostic>,
    /// Whether a file or the spelling is in doubt, so that those other problems may be spurious.
    is_unreadable: bool,
}

/// The source files of a model. The ready-made ones come last.
#[derive(Debug, Clone)]
struct Files {
    names: Vec<String>,
    user_file_count: usize,
}

impl Files {
    fn of(loaded: &LoadedSources) -> Self {
        let names = loaded.sources.files().map(|(_, file)| file.name.clone()).collect();
        Files { names, user_file_count: loaded.user_file_count() }
    }

    fn is_ready_made(&self, file: FileId) -> bool {
        file.index() >= self.user_file_count
    }
}

/// The result of lowering.
#[derive(Debug, Clone)]
pub struct Lowered {
    /// `None` if there are errors.
    pub program: Option<Program>,
    /// All errors and warnings. Those about the form of items come first, and the others are sorted
    /// by position.
    pub diagnostics: Vec<Diagnostic>,
}

impl Model {
    /// Resolves the names of a program, and expands its shorthands.
    pub fn resolve(loaded: &LoadedSources, options: &ResolveOptions) -> Model {
        let mut omissions = loaded.diagnostics.clone();
        let mut diagnostics = Vec::new();
        let Resolved { tree: written, mut instance, definitions, syntax, doubts_spelling } =
            resolve::resolve(loaded, options, &mut omissions, &mut diagnostics);
        let files = Files::of(loaded);
        let sizes = VariedSizes::default();
        let context =
            Context { options, definitions: &definitions, files: &files, syntax: &syntax, sizes };

        let mut errors = Vec::new();
        let flat = expand::expand(&written, &definitions, &mut errors);
        if !any_fatal(&omissions) && !any_fatal(&errors) {
            instance.evaluate_bodies(&flat, context, |_| true);
        }
        let unknowns = instance::unknowns::collect(&flat, &instance, &definitions, &mut errors);
        let is_unreadable = doubts_spelling || loaded.has_unreadable_file();
        if !is_unreadable {
            omissions.extend(errors);
        }

        instance.values = instance::unknowns::stand_ins(&flat, &instance, &unknowns).constants;
        let mut outline_errors = Vec::new();
        let expansion =
            expand::nested::expand(flat, &instance, context).unwrap_or_else(|failure| {
                omissions.extend(failure.errors);
                outline_errors = failure.in_outline;
                failure.outline
            });
        let plain = Plain::new(&expansion, context, &mut diagnostics);
        lints::negated_location::check_nested(&written, &plain, &mut diagnostics);

        // If all items with `#` have syntax errors, the first columns were mistaken for locations.
        let lacks_hash = any_fatal(&loaded.diagnostics)
            && written.spelling == Spelling::FirstColumn
            && loaded.sources.files().any(|(_, file)| file.text.contains('#'));
        Model {
            sources: loaded.sources.clone(),
            parsed: loaded.trees.clone(),
            written,
            definitions,
            instance,
            unknowns,
            syntax,
            expansion,
            plain,
            files,
            omissions,
            outline_errors,
            diagnostics,
            is_unreadable: is_unreadable || lacks_hash,
        }
    }

    /// Returns the checked program for an instance, which must have no unknown inputs. `options`
    /// may differ from those of [`Self::resolve`] only in the network and the faults.
    pub fn lower(&self, instance: &Instance, options: &ResolveOptions) -> Lowered {
        let mut diagnostics = [&self.omissions[..], &instance.diagnostics].concat();
        if self.is_unreadable || (instance.replaces_inputs && any_fatal(&instance.diagnostics)) {
            self.judge_slips(instance, options, &mut diagnostics);
            return Lowered { program: None, diagnostics };
        }

        let mut later = self.diagnostics.clone();
        let program = lower::lower(&self.plain, instance, self.context(options), &mut later);
        if !any_fatal(&later) {
            // A `maybe` fact at one node can make its relation differ between nodes, even if it
            // does not with this valuation.
            let located = self.unknowns.facts.iter().filter(|fact| fact.location.is_some());
            let may_differ = Vec::from_iter(located.map(|fact| fact.name.text.as_str()));
            later.extend(ambiguous_locations(&program, &may_differ));
        }
        later
            .sort_by_key(|it| it.primary.as_ref().map(|label| (label.span.file, label.span.start)));
        // Shorthands repeat literals, and with them their mistakes.
        later.dedup();
        later.retain(|diagnostic| !diagnostics.contains(diagnostic));

        if any_fatal(&diagnostics) {
            // The warnings would be about a program that lacks the faulty items.
            later.retain(Diagnostic::is_fatal);
            drop_errors_about_missing_items(&self.sources, &mut later);
        }
        diagnostics.extend(later);
        if !any_fatal(&diagnostics) {
            // An outline must never pass for the program.
            diagnostics.extend_from_slice(&self.outline_errors);
        }
        if !any_fatal(&diagnostics) {
            diagnostics.extend(self.missing_rules());
        }
        self.judge_slips(instance, options, &mut diagnostics);
        let program = if any_error(&diagnostics) { None } else { Some(program) };
        Lowered { program, diagnostics }
    }

    /// Returns the program in which each constant that sizes a role is the number of its members.
    ///
    /// `program` must be the result of [`Self::lower`] with the same arguments. The new one has the
    /// same instance, goals and written relations, and in that instance also the same runs, apart
    /// from its [views](dedalus::program::role_size::RoleSize::view).
    ///
    /// # Errors
    /// Returns the first use that cannot vary.
    pub fn lower_for_any_size(
        &self,
        program: &Program,
        instance: &Instance,
        options: &ResolveOptions,
    ) -> Result<Program, FrozenSize> {
        lower::role_sizes::for_any_size(program, &self.plain, instance, self.context(options))
    }

    /// Infers the kinds of the columns of `program`, which is this model with its own instance.
    pub fn column_kinds(&self, program: &Program) -> ColumnKinds {
        let facts = lints::kinds::sample_facts(program, &self.plain, &self.instance);
        lints::kinds::column_kinds(program, &self.syntax, &facts)
    }

    /// Returns whether the text has a relation with this name.
    pub fn has_relation(&self, name: &str) -> bool {
        self.written.relations.named(name).is_some()
    }

    /// Returns whether one of [`Self::sources`] is a ready-made property.
    pub fn is_ready_made(&self, file: FileId) -> bool {
        self.files.is_ready_made(file)
    }

    /// Returns the name of a relation of [`Self::written`] or [`Self::instance`].
    pub fn relation_name(&self, relation: RelationId) -> &str {
        &self.expansion.relations[relation].name
    }

    fn context<'a>(&'a self, options: &'a ResolveOptions) -> Context<'a> {
        Context {
            options,
            definitions: &self.definitions,
            files: &self.files,
            syntax: &self.syntax,
            sizes: VariedSizes::default(),
        }
    }
}

/// Resolves some files, and lowers them with their own instance.
pub fn compile(loaded: &LoadedSources, options: &ResolveOptions) -> Lowered {
    let model = Model::resolve(loaded, options);
    model.lower(&model.instance, options)
}

/// Like [`compile`], for a single text without options.
///
/// # Errors
/// Returns all diagnostics if one of them is an error.
pub fn program(text: &str) -> Result<Program, Vec<Diagnostic>> {
    let loaded = load(&[SourceInput::Text { name: "program.ded".into(), text: text.into() }]);
    let Lowered { program, diagnostics } = compile(&loaded, &ResolveOptions::default());
    program.ok_or(diagnostics)
}

/// Removes errors about missing items that may only be missing because of a syntax error. These are
/// relations whose names occur elsewhere in the texts, and messages that no rule sends.
fn drop_errors_about_missing_items(sources: &SourceMap, diagnostics: &mut Vec<Diagnostic>) {
    let mut occurrences: FxHashMap<&str, usize> = FxHashMap::default();
    for (_, file) in sources.files() {
        for word in words(&file.text) {
            *occurrences.entry(word).or_default() += 1;
        }
    }

    let may_be_spurious = |diagnostic: &Diagnostic| match diagnostic.code {
        codes::UNKNOWN_RELATION => {
            let Some(label) = &diagnostic.primary else { return false };
            let text = &sources.file(label.span.file).text[label.span.start as usize..];
            let name = words(text).next().unwrap_or_default();
            // In `never bad() :- …;`, one occurrence both names and defines the relation.
            let has_own_rule = text[name.len()..].starts_with('(');
            has_own_rule || occurrences.get(name).is_some_and(|&count| count > 1)
        }
        codes::WRONG_COLUMNS => true,
        _ => false,
    };
    diagnostics.retain(|diagnostic| !may_be_spurious(diagnostic));
}
