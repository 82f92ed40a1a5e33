//! Separates a program from its instance, and combines it with other instances.
//!
//! An *instance* is a network with the facts of the input (EDB) relations, and a program without
//! them is *bare*. We represent an instance as source text, such as `nodes a, b; vote(#a, 1)@1;`,
//! so that it is read and checked like any file, and its errors are shown in the same way.

use crate::read::{
    LOCATION_MARKER, ReadResult, analyze_all_sizes, expand_facts_and_foralls, read_with_instance,
};
use dedalus::diagnostic::{Diagnostic, any_error, codes};
use dedalus::program::{Constant, Program, Relation, RelationId, RelationKind, Spelling, resolve};
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::ast::{Ast, Atom, Declaration, Item, ItemKind, Time};
use dedalus::syntax::expand::{ConstDefinitions, own_node};
use dedalus::syntax::load::{LoadedSources, SourceInput, pin_sources};
use dedalus::syntax::parser;
use dedalus::syntax::unknowns::Unknowns;
use itertools::Itertools;
use prover::lattice_laws;
use semantics::assumptions;
use std::collections::{BTreeMap, BTreeSet};

/// The file name of an instance in messages.
const FILE_NAME: &str = "<instance>";

/// The maximum number of input relations that a help text names.
const MAX_LISTED_INPUTS: usize = 8;

/// A program without its network and without facts of EDB relations. It has rules, declarations and
/// the facts of derived relations.
#[derive(Debug, Clone)]
pub struct BareProgram {
    /// What the program was read from, and with which options.
    origin: (Vec<SourceInput>, resolve::ResolveOptions),
    sources: SourceMap,
    trees: Vec<Ast>,
    options: resolve::ResolveOptions,
    /// Whether the removed facts were the only ones that wrote locations with `#`. Then each
    /// instance gets a fact of [`LOCATION_MARKER`].
    needs_location_marker: bool,
    /// Declarations that preserve what the resolver had learned from the removed facts: which
    /// relations exist, and which are event relations.
    input_declarations: String,
    /// The relations of the program by name, except for the built-in `node`.
    relations: BTreeMap<String, Relation>,
    /// The result of [`kinds`], which no instance may change.
    kinds: BTreeMap<String, &'static str>,
}

impl BareProgram {
    /// Removes the instance from `program`, which was resolved from `loaded` with `options`. That
    /// was loaded from `inputs`.
    pub fn new(
        inputs: &[SourceInput],
        loaded: &LoadedSources,
        program: &Program,
        options: &resolve::ResolveOptions,
    ) -> Self {
        let mut trees = loaded.trees.clone();
        let mut removed = Vec::new();
        for tree in &mut trees {
            removed.extend(tree.items.extract_if(.., |item| is_part_of_instance(item, program)));
        }
        for size in trees.iter_mut().flat_map(|tree| &mut tree.definitions.sizes) {
            for item in &removed {
                size.forget_uses(item);
            }
        }

        let mut declared_events = BTreeSet::new();
        for item in trees.iter().flat_map(|tree| &tree.items) {
            if let ItemKind::Declaration(Declaration::Event(names)) = &item.kind {
                declared_events.extend(names.iter().map(|name| name.text.as_str()));
            }
        }
        let input_declarations =
            input_declarations(program, |name| !declared_events.contains(name));

        let needs_location_marker =
            program.spelling == Spelling::Hash && !trees.iter().any(Ast::marks_locations);
        let lasting = lasting_names(program);
        let fixed = program.premises.fixed.iter();
        let fixed = fixed.map(|&id| program.relation(id).name.clone()).collect();
        let named = program.relations.iter().filter(|relation| !relation.builtin);
        let relations = named.map(|relation| (relation.name.clone(), relation.clone()));
        let mut inputs = inputs.to_vec();
        pin_sources(&mut inputs, &loaded.sources);
        BareProgram {
            origin: (inputs, options.clone()),
            sources: loaded.sources.clone(),
            trees,
            options: resolve::ResolveOptions { nodes: None, lasting, fixed, ..options.clone() },
            needs_location_marker,
            input_declarations,
            relations: relations.collect(),
            kinds: kinds(program),
        }
    }

    /// Returns the program with a generated instance: its network and the facts of EDB relations.
    /// This need not test whether the instance satisfies the program's assumptions.
    ///
    /// `sizes` has the [constants that size roles](dedalus::program::Premises::sizes), with their
    /// values in this instance. The result lists those that differ among its
    /// [`given_constants`](Program::given_constants).
    pub fn with_instance(&self, text: &str, sizes: &[(String, i64)]) -> ReadResult {
        let declared = ConstDefinitions::of(&self.trees).values();
        let mut changed = sizes.to_vec();
        changed.retain(|(name, size)| declared.get(name) != Some(&Constant::Int(*size)));
        if changed.is_empty() {
            return self.read(text, &ConstDefinitions::default());
        }

        // Read the program exactly as a command with `--const` and `--instance` would.
        let (mut inputs, options) = self.origin.clone();
        for (name, size) in changed {
            inputs.retain(|input| !input.sets_constant(&name));
            inputs.push(SourceInput::Constant(format!("{name}={size}")));
        }
        let mut read = read_with_instance(&inputs, &options, text);
        read.diagnostics.retain(Diagnostic::is_error);
        read
    }

    /// Returns the program with an instance that a user wrote. Unlike a generated one, it may use
    /// the program's constants, and it is checked for everything that an instance must not have.
    pub(super) fn with_user_instance(&self, text: &str) -> ReadResult {
        let mut sources = self.sources.clone();
        let file = sources.add(FILE_NAME, text);
        let (mut tree, syntax_errors) = parser::parse(&sources, file);
        if any_error(&syntax_errors) {
            return ReadResult::failed(sources, syntax_errors);
        }

        let definitions = ConstDefinitions::of(&self.trees);
        definitions.apply(&mut tree);
        let mut diagnostics: Vec<Diagnostic> =
            tree.items.iter().filter_map(|item| self.check_item(item)).collect();
        diagnostics.extend(self.check_spelling(&tree, Span::new(file, 0, text.len())));
        if any_error(&diagnostics) {
            return ReadResult::failed(sources, diagnostics);
        }

        let read = self.read(text, &definitions);
        diagnostics.extend(read.diagnostics);
        if let Some((program, _)) = &read.program {
            let changed_kind = self.check_kinds(program, Span::new(file, 0, text.len()));
            if let Some(error) = changed_kind.or_else(|| assumptions::breach_diagnostic(program)) {
                diagnostics.push(error);
                return ReadResult::failed(read.sources, diagnostics);
            }
            diagnostics.extend(empty_role_warnings(program));
            diagnostics.extend(other_size_warnings(program));
        }
        ReadResult { diagnostics, ..read }
    }

    /// Returns an error if a relation has another kind with an instance than in the original.
    ///
    /// The resolver infers kinds from facts too, so other facts could change what the rules mean or
    /// what a proof varies. We compare its results instead of predicting them.
    fn check_kinds(&self, with_instance: &Program, span: Span) -> Option<Diagnostic> {
        for (name, kind) in kinds(with_instance) {
            if let Some(&original) = self.kinds.get(&name)
                && original != kind
            {
                let message =
                    format!("`{name}` is {original}, but these facts would make it {kind}");
                let error =
                    Diagnostic::at(codes::NOT_AN_INSTANCE, span, message, "in this instance");
                return Some(
                    error.help("give facts only to inputs, and with `@1` if the program does"),
                );
            }
        }
        None
    }

    fn uses_hash(&self) -> bool {
        self.needs_location_marker || self.trees.iter().any(Ast::marks_locations)
    }

    /// Returns an error if an instance would change how the rules are read, by bringing the first
    /// `#` into the program or by leaving it without any (semantics §1, *Location*).
    fn check_spelling(&self, instance: &Ast, span: Span) -> Option<Diagnostic> {
        let names_a_node = instance.marks_locations() || first_node(instance).is_some();

        let (message, help) = if instance.marks_locations() && !self.uses_hash() {
            (
                "the instance writes a location with `#`, but the program does not",
                "write the location as the first column, as the program does",
            )
        } else if self.needs_location_marker && !names_a_node {
            (
                "the instance has neither `nodes` nor a location with `#`",
                "declare its network, such as `nodes a, b;`",
            )
        } else {
            return None;
        };
        Some(Diagnostic::at(codes::NOT_AN_INSTANCE, span, message, "in this instance").help(help))
    }

    /// Returns a diagnostic if an item cannot be part of an instance.
    fn check_item(&self, item: &Item) -> Option<Diagnostic> {
        match &item.kind {
            ItemKind::Declaration(Declaration::Nodes(_)) => None,
            ItemKind::Fact(fact) if self.uses_hash() && fact.atom.is_built_in_node() => None,
            ItemKind::Fact(fact) => self.check_fact(&fact.atom, item.span),
            ItemKind::Declaration(Declaration::Roles(_)) => {
                let help = "list its nodes and its facts, \
                            or change its size in the program with `--const`";
                Some(not_an_instance(item.span, "an instance cannot declare a role").help(help))
            }
            _ => {
                let message = "an instance can only have a network and facts";
                Some(not_an_instance(item.span, message).help(self.inputs_help()))
            }
        }
    }

    /// Returns a diagnostic unless a fact belongs to an input relation, and is static or an event
    /// as in the program.
    fn check_fact(&self, atom: &Atom, span: Span) -> Option<Diagnostic> {
        let name = &atom.name.text;
        let Some(relation) = self.relations.get(name) else {
            let message =
                format!("the instance has facts of `{name}`, but the program has no such relation");
            let diagnostic = Diagnostic::at(codes::UNREAD_FACTS, span, message, "no effect");
            return Some(diagnostic.help(self.inputs_help()));
        };

        match (relation.kind, &atom.time) {
            (RelationKind::Idb, _) => {
                let message =
                    format!("the program derives `{name}`, so an instance cannot have facts of it");
                Some(not_an_instance(span, &message).help(self.inputs_help()))
            }
            (RelationKind::Static, Some((Time::At(step), _))) => {
                check_step_of_static_fact(relation, *step, span)
            }
            (RelationKind::Event, None) if !self.options.lasting.contains(name) => {
                let message = format!(
                    "`{name}` is an event relation of the program, \
                     but this fact holds in every step"
                );
                let error = not_an_instance(span, &message)
                    .with_label(relation.span, "its facts are true in single steps")
                    .help("give the fact a step, such as `@1`");
                Some(error)
            }
            (RelationKind::Static | RelationKind::Event, _) => None,
        }
    }

    fn inputs_help(&self) -> String {
        let inputs = self.relations.values().filter(|relation| relation.is_edb());
        let names = inputs.take(MAX_LISTED_INPUTS).map(|relation| &relation.name).join(", ");
        format!("an instance can have facts of {names}")
    }

    /// Reads the program with an instance, in which the names of `definitions` stand for their
    /// values.
    fn read(&self, text: &str, definitions: &ConstDefinitions) -> ReadResult {
        let LoadedSources { sources, trees, mut diagnostics, .. } =
            expand_facts_and_foralls(self.load(text, definitions), &self.options);

        // An instance must not have unknown inputs, but stand-ins let us find its other errors too.
        let (unknowns, misplaced_unknowns) = Unknowns::collect(&trees);
        let trees = unknowns.placeholder_valuation(&trees).apply(&trees);
        let (program, resolver_diagnostics) = resolve::resolve(&sources, &trees, &self.options);
        diagnostics.extend(misplaced_unknowns);
        diagnostics.extend(resolver_diagnostics);
        if !unknowns.is_empty() {
            diagnostics.push(unknown_inputs_error());
        }

        // Warnings about the program were reported when it was read.
        diagnostics.retain(Diagnostic::is_error);
        match program {
            Some(program) if !any_error(&diagnostics) => {
                lattice_laws::prove(&program, &mut diagnostics);
                let analysis = analyze_all_sizes(&program, &sources, &trees, &self.options);
                ReadResult { sources, program: Some((program, analysis)), diagnostics, open: None }
            }
            _ => ReadResult::failed(sources, diagnostics),
        }
    }

    /// Parses an instance, and adds it to the files of the program.
    fn load(&self, text: &str, definitions: &ConstDefinitions) -> LoadedSources {
        let mut sources = self.sources.clone();
        let mut trees = self.trees.clone();

        let file = sources.add(FILE_NAME, format!("{text}\n{}", self.input_declarations));
        let (mut instance, mut diagnostics) = parser::parse(&sources, file);
        diagnostics.extend(own_node::confine_to_rules(&mut instance, self.uses_hash()));
        for size in trees.iter_mut().flat_map(|tree| &mut tree.definitions.sizes) {
            size.record_uses(&instance);
        }
        definitions.apply(&mut instance);
        let first_node = first_node(&instance);
        trees.push(instance);

        // Some of the removed facts were also there for what they tell the resolver.
        let mut markers = String::new();
        if let Some(node) = first_node {
            if self.needs_location_marker {
                markers += &format!("{LOCATION_MARKER}(#{});", sources.text(node));
            }
            let mut sizes = trees.iter().flat_map(|tree| &tree.definitions.sizes);
            if sizes.any(|size| size.roles == ["node"] && !size.uses.is_empty()) {
                markers += &format!("node({});", sources.text(node));
            }
        }
        if !markers.is_empty() {
            let file = sources.add("<location>", markers);
            let (tree, _) = parser::parse(&sources, file);
            trees.push(tree);
        }
        LoadedSources { sources, trees, diagnostics, doubts_spelling: false }
    }
}

/// Describes where the facts of each named relation come from.
fn kinds(program: &Program) -> BTreeMap<String, &'static str> {
    let mut kinds = BTreeMap::new();
    for (id, relation) in RelationId::enumerate(&program.relations) {
        let kind = match relation.kind {
            _ if relation.builtin => continue,
            _ if program.is_built_in(id) => "built in",
            _ if relation.observer => "a view of the network",
            RelationKind::Static => "a static input",
            RelationKind::Event => "an input event",
            RelationKind::Idb => "a derived relation",
        };
        kinds.insert(relation.name.clone(), kind);
    }
    kinds
}

/// Returns whether an item declares the network, or gives facts of an input relation.
fn is_part_of_instance(item: &Item, program: &Program) -> bool {
    let is_input = |atom: &Atom| {
        let relation = program.relation_named(&atom.name.text);
        (program.spelling == Spelling::Hash && atom.is_built_in_node())
            || relation.is_some_and(|id| program.relation(id).is_edb())
    };
    match &item.kind {
        ItemKind::Declaration(Declaration::Nodes(_)) => true,
        ItemKind::Fact(fact) => is_input(&fact.atom),
        _ => item.fact_with_body().is_some_and(|rule| is_input(&rule.head)),
    }
}

/// Returns an error if a fact of a static relation must not have `@step`.
fn check_step_of_static_fact(relation: &Relation, step: u64, span: Span) -> Option<Diagnostic> {
    // A normalized relation counts as static because its facts all have `@1` and persist.
    let max_step = if relation.normalised { 1 } else { 0 };
    if step <= max_step {
        return None;
    }

    let name = &relation.name;
    let message = format!("`{name}` is a static input of the program, but this fact is an event");
    let help = if relation.normalised {
        format!(
            "write `@1`; or let the program derive `{name}` from another relation that is an \
             `event`"
        )
    } else {
        format!("remove `@{step}`, or write `event {name};` in the program")
    };
    let error = not_an_instance(span, &message);
    Some(error.with_label(relation.span, "its facts are true in every step").help(help))
}

fn not_an_instance(span: Span, message: &str) -> Diagnostic {
    Diagnostic::at(codes::NOT_AN_INSTANCE, span, message, "not part of an instance")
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

/// Returns the error for unknown inputs in an instance that replaces another one.
fn unknown_inputs_error() -> Diagnostic {
    Diagnostic::new(
        codes::NOT_SYMBOLIC,
        "the instance in `--instance` has unknown constants, which is not supported",
    )
    .help("write the instance into a file of the program")
}

/// Returns source text that keeps the input relations of a program known after their facts are
/// removed. It has an `input` declaration for each, and an `event` declaration for each event
/// relation whose name `needs_event` accepts.
pub(super) fn input_declarations(program: &Program, needs_event: impl Fn(&str) -> bool) -> String {
    let mut text = String::new();
    for relation in &program.relations {
        let name = &relation.name;
        let is_built_in = relation.builtin
            || relation.observer
            || program.relation_named(name).is_some_and(|id| program.is_built_in(id));
        // A normalized relation stays known through its persistence rule.
        if !relation.is_edb() || is_built_in || relation.normalised {
            continue;
        }

        let written_arity = match program.spelling {
            Spelling::FirstColumn => relation.arity + 1,
            Spelling::Hash => relation.arity,
        };
        let columns = (0..written_arity).map(|column| format!("c{column}")).join(", ");
        text.push_str(&format!(" input {name}({columns});"));
        if relation.kind == RelationKind::Event && needs_event(name) {
            text.push_str(&format!(" event {name};"));
        }
    }
    text
}

/// Returns the names of the event relations that also have static facts. The resolver needs this
/// list to read those relations in the same way in every instance.
pub(super) fn lasting_names(program: &Program) -> Vec<String> {
    program.premises.lasting.iter().map(|&id| program.relation(id).name.clone()).collect()
}

fn first_node(tree: &Ast) -> Option<Span> {
    tree.items.iter().find_map(|item| match &item.kind {
        ItemKind::Declaration(Declaration::Nodes(nodes)) => nodes.first().map(|node| node.span),
        _ => None,
    })
}
