//! Reads another instance of a model: a network, and the facts of its inputs.
//!
//! Its text looks like a part of a program, such as `nodes a, b; vote(#a, 1)@1;`. The facts of
//! derived relations stay, and so does the kind of each relation. A fixed input keeps its facts
//! too, with their bodies evaluated anew, unless the text has a fact of it.

use super::{Instance, unknowns};
use crate::lower;
use crate::resolve::clauses::Resolver;
use crate::resolve::own_node;
use crate::tree::Tree;
use crate::{Model, ResolveOptions};
use dedalus::diagnostic::typos::is_surely_typo;
use dedalus::diagnostic::{Diagnostic, any_fatal, codes};
use dedalus::program::{Program, Relation, RelationId, RelationKind, Spelling};
use dedalus::source::{FileId, SourceMap, Span};
use itertools::Itertools;
use std::collections::BTreeSet;
use syntax::ast::{self, Ast, Declaration, Time};
use syntax::parser;

/// The maximum number of input relations that a help text names.
const MAX_LISTED_INPUTS: usize = 8;

impl Model {
    /// Reads the instance in a file of `sources`, which must start with [`Self::sources`]. It may
    /// use the constants of the program. [`Self::lower`] reports its problems too.
    pub fn other_instance(
        &self,
        sources: &SourceMap,
        file: FileId,
        options: &ResolveOptions,
    ) -> Instance {
        let context = self.context(options);
        let rules = lower::rules_alone(&self.plain, &self.instance, context, &mut Vec::new());
        let (mut text, mut diagnostics) = parser::parse(sources, file);
        let kept_inputs = unmentioned_fixed_inputs(&rules, &text);
        let is_replaced = |relation| {
            let relation = self.plain.number(relation).map(|id| rules.relation(id));
            relation.is_none_or(|it| it.is_edb() && !kept_inputs.contains(&it.name))
        };

        let mut sizes = self.definitions.sizes.clone();
        for size in &mut sizes {
            size.uses.retain(|used| !self.is_in_fact(used.span, &is_replaced));
            size.record_uses(&text);
        }
        self.definitions.apply(&mut text);
        if !any_fatal(&diagnostics) {
            let whole_file = Span::new(file, 0, sources.file(file).text.len());
            InstanceChecker { rules: &rules, diagnostics: &mut diagnostics }
                .check(&mut text, whole_file);
        }
        if any_fatal(&diagnostics) {
            text.items.clear();
        }

        let mut instance = self.resolve_instance(text, &mut diagnostics);
        let written = self.instance.facts.iter().filter(|fact| {
            !is_replaced(fact.atom.relation)
                && self.expansion.fact_rules().all(|it| it.span != fact.source)
        });
        instance.facts.extend(written.cloned());
        if !any_fatal(&diagnostics) {
            instance
                .evaluate_bodies(&self.expansion, context, |rule| !is_replaced(rule.head.relation));
        }

        diagnostics.append(&mut instance.diagnostics);
        Instance {
            sizes,
            kept_inputs,
            replaces_inputs: true,
            lacks_facts: true,
            diagnostics,
            ..instance
        }
    }

    /// Returns whether a position is in a written fact of one of the selected relations.
    fn is_in_fact(&self, span: Span, is_selected: &dyn Fn(RelationId) -> bool) -> bool {
        let plain = self.instance.facts.iter().map(|fact| (fact.atom.relation, fact.source));
        let with_body = self.expansion.fact_rules().map(|rule| (rule.head.relation, rule.span));
        let mut networks = self.instance.networks.iter();
        plain.chain(with_body).any(|(id, item)| span.starts_within(item) && is_selected(id))
            || networks.any(|&(_, item)| span.starts_within(item))
    }

    fn resolve_instance(&self, text: Ast, diagnostics: &mut Vec<Diagnostic>) -> Instance {
        let tree = Tree { items: Vec::new(), ..self.expansion.clone() };
        let mut problems = Vec::new();
        let mut resolver =
            Resolver::extending(tree, &self.syntax, &self.definitions, diagnostics, &mut problems);
        for item in text.items {
            resolver.add(item);
        }
        let (tree, instance) = resolver.finish();

        if !unknowns::collect(&tree, &instance, &self.definitions, &mut problems).is_empty() {
            problems.push(unknown_inputs_error());
        }
        diagnostics.extend(problems);
        instance
    }
}

/// Returns the names of the fixed inputs of which a text has no fact.
fn unmentioned_fixed_inputs(rules: &Program, text: &Ast) -> BTreeSet<String> {
    let fixed = rules.premises.fixed.iter().filter(|id| !rules.premises.roles.contains(id));
    let mut names = BTreeSet::from_iter(fixed.map(|&id| rules.relation(id).name.clone()));
    for item in &text.items {
        if let ast::ItemKind::Fact(fact) = &item.kind {
            names.remove(&fact.atom.name.text);
        }
    }
    names
}

/// Checks that a text has only what an instance can have.
struct InstanceChecker<'c> {
    /// The program without an instance.
    rules: &'c Program,
    diagnostics: &'c mut Vec<Diagnostic>,
}

impl InstanceChecker<'_> {
    fn check(&mut self, text: &mut Ast, whole_file: Span) {
        let uses_hash = self.rules.spelling == Spelling::Hash;
        for item in &text.items {
            let problem = match &item.kind {
                ast::ItemKind::Declaration(Declaration::Nodes(_)) => None,
                ast::ItemKind::Fact(fact)
                    if uses_hash && fact.atom.is_built_in_node() && fact.atom.time.is_none() =>
                {
                    None
                }
                ast::ItemKind::Fact(fact) => self.check_fact(&fact.atom, item.span),
                ast::ItemKind::Declaration(Declaration::Roles(_)) => {
                    let help = "list its nodes and its facts, \
                                or change its size in the program with `--const`";
                    Some(not_an_instance(item.span, "an instance cannot declare a role").help(help))
                }
                _ => {
                    let message = "an instance can only have a network and facts";
                    Some(not_an_instance(item.span, message).help(self.inputs_help()))
                }
            };
            self.diagnostics.extend(problem);
        }

        if text.marks_locations() && !uses_hash {
            let message = "the instance writes a location with `#`, but the program does not";
            let error =
                Diagnostic::at(codes::NOT_AN_INSTANCE, whole_file, message, "in this instance");
            self.diagnostics
                .push(error.help("write the location as the first column, as the program does"));
        }
        self.diagnostics.extend(own_node::confine_to_rules(text, uses_hash));
    }

    /// Returns a diagnostic unless a fact belongs to an input relation, and is static or an event
    /// as in the program.
    fn check_fact(&self, atom: &ast::Atom, span: Span) -> Option<Diagnostic> {
        let name = &atom.name.text;
        let Some(id) = self.rules.relation_named(name) else {
            let message =
                format!("the instance has facts of `{name}`, but the program has no such relation");
            // `equiv` gives the same instance to two programs, of which one may lack a relation.
            let is_typo = self.rules.relations.iter().any(|it| is_surely_typo(name, &it.name));
            let code = if is_typo { codes::NOT_AN_INSTANCE } else { codes::UNREAD_FACTS };
            return Some(Diagnostic::at(code, span, message, "no effect").help(self.inputs_help()));
        };

        let relation = self.rules.relation(id);
        let cannot_have_facts = |why: String| {
            let message = format!("{why}, so an instance cannot have facts of it");
            Some(not_an_instance(span, &message).help(self.inputs_help()))
        };
        match (relation.kind, &atom.time) {
            (RelationKind::Idb, _) => cannot_have_facts(format!("the program derives `{name}`")),
            _ if !self.is_input(id) => cannot_have_facts(format!("`{name}` is built in")),
            (RelationKind::Static, Some((Time::At(step), _))) => {
                check_step_of_static_fact(relation, *step, span)
            }
            (RelationKind::Event, None) if !self.rules.premises.lasting.contains(&id) => {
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

    fn is_input(&self, id: RelationId) -> bool {
        let relation = self.rules.relation(id);
        relation.is_edb()
            && !relation.observer
            && !self.rules.is_built_in(id)
            && !self.rules.is_helper(id)
    }

    fn inputs_help(&self) -> String {
        let inputs =
            RelationId::enumerate(&self.rules.relations).filter(|&(id, _)| self.is_input(id));
        let names = inputs.map(|(_, relation)| &relation.name).sorted().take(MAX_LISTED_INPUTS);
        format!("an instance can have facts of {}", names.format(", "))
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

/// Returns the error for unknown inputs in an instance that replaces another one.
fn unknown_inputs_error() -> Diagnostic {
    Diagnostic::new(
        codes::NOT_SYMBOLIC,
        "the instance in `--instance` has unknown constants, which is not supported",
    )
    .help("write the instance into a file of the program")
}
