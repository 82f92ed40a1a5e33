//! Checks the declarations `output`, `choice`, `event`, `input`, `never` and `finally`.

use super::ResolveOptions;
use super::drafts::Drafts;
use super::suggest::Suggestions;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Property, Relation, RelationId, RelationKind, Spelling};
use crate::source::Span;
use crate::syntax::ast::{Declaration, Name};
use itertools::Itertools;
use rustc_hash::FxHashSet;

/// Records the `event` declarations, and what the options say about inputs. Both are needed before
/// the kinds of relations are known.
pub(super) fn record_inputs(
    drafts: &mut Drafts<'_>,
    options: &ResolveOptions,
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for entry in &mut drafts.relations {
        entry.has_static_fact |= options.lasting.iter().any(|name| name == entry.name);
        entry.is_fixed |= options.fixed.iter().any(|name| name == entry.name);
    }

    for declaration in drafts.declarations.clone() {
        let Declaration::Event(names) = declaration else { continue };
        for name in names {
            if let Some(id) = find_relation(drafts, name, "event", suggestions, diagnostics) {
                drafts.entry_mut(id).declared_event.get_or_insert(name.span);
            }
        }
    }
}

/// The declared outputs, choices and properties. Each occurs once, in the order of first
/// declaration.
pub(super) struct DeclaredGoals {
    pub outputs: Vec<RelationId>,
    pub outputs_declared: bool,
    pub choices: Vec<RelationId>,
    pub properties: Vec<Property>,
}

/// A relation that is named as an output or a choice.
pub(super) struct NamedRelation {
    pub id: RelationId,
    /// The position of the name, or `None` if it comes from `--compare`.
    pub span: Option<Span>,
}

/// Reads the outputs, choices and properties. `helpers` are the relations that shorthands have
/// generated, which cannot be outputs.
pub(super) fn read_goals(
    drafts: &Drafts<'_>,
    relations: &[Relation],
    options: &ResolveOptions,
    helpers: &FxHashSet<&str>,
    timers: &[RelationId],
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> DeclaredGoals {
    let mut outputs = match &options.outputs {
        Some(names) => compared_outputs(drafts, names, helpers, suggestions, diagnostics),
        None => Vec::new(),
    };
    let mut outputs_declared = options.outputs.is_some();
    let mut choices = Vec::new();
    let mut properties = Vec::new();

    let mut find = |name, keyword| find_relation(drafts, name, keyword, suggestions, diagnostics);
    for declaration in &drafts.declarations {
        match declaration {
            Declaration::Output(names) => {
                outputs_declared = true;
                for name in names {
                    // The name is checked even if `--compare` replaces the declaration.
                    let Some(relation) = find(name, "output") else { continue };
                    if options.outputs.is_none() {
                        outputs.push(NamedRelation { id: relation, span: Some(name.span) });
                    }
                }
            }
            Declaration::Choice(names) => {
                for name in names {
                    let Some(relation) = find(name, "choice") else { continue };
                    choices.push(NamedRelation { id: relation, span: Some(name.span) });
                }
            }
            Declaration::Property(kind, names) => {
                for name in names {
                    let Some(relation) = find(name, kind.name()) else { continue };
                    properties.push(Property {
                        kind: *kind,
                        relation,
                        span: name.span,
                        promise: None,
                    });
                }
            }
            // Other modules read these. There is no wildcard, so that a new kind is not forgotten.
            Declaration::Event(_)
            | Declaration::Input(_)
            | Declaration::Nodes(_)
            | Declaration::Roles(_)
            | Declaration::Assume(_)
            | Declaration::Premise(_)
            | Declaration::Lemma(_)
            | Declaration::Hint(_)
            | Declaration::FinalHint(_)
            | Declaration::Outcomes(_)
            | Declaration::Rank(..)
            | Declaration::Durable(_)
            | Declaration::Serial(_)
            | Declaration::Fifo(..)
            | Declaration::Causal(_)
            | Declaration::Drift(_)
            | Declaration::Timer(_)
            | Declaration::Timely(_)
            | Declaration::History(_)
            | Declaration::Key(_)
            | Declaration::Seal(..)
            | Declaration::Const(_)
            | Declaration::Converge(..)
            | Declaration::Keep(_)
            | Declaration::Table(_)
            | Declaration::Message(..)
            | Declaration::Lattice(_)
            | Declaration::Order(..)
            | Declaration::Record(..)
            | Declaration::Clause(_) => {}
        }
    }
    let properties: Vec<_> =
        properties.into_iter().unique_by(|property| (property.kind, property.relation)).collect();

    check_not_derived(drafts, relations, diagnostics);
    reject_observers(&outputs, relations, "an output", diagnostics);
    reject_observers(&choices, relations, "a choice", diagnostics);
    reject_observers(
        &compared_replicas(drafts, &properties),
        relations,
        "a replica's state",
        diagnostics,
    );
    super::lints::derivable::check(drafts, &outputs, &properties, diagnostics);

    let outputs = if outputs_declared {
        distinct(&outputs)
    } else {
        default_outputs(drafts, relations, helpers, timers)
    };
    DeclaredGoals { outputs, outputs_declared, choices: distinct(&choices), properties }
}

/// Returns the relations that `converge` declarations name. Each is read by the first atom in the
/// rules of a generated property.
fn compared_replicas(drafts: &Drafts<'_>, properties: &[Property]) -> Vec<NamedRelation> {
    let mut compared = Vec::new();
    for &Property { relation, span, .. } in properties {
        if drafts.entry(relation).checks_declaration
            && let Some(rule) = drafts.rules.iter().find(|rule| rule.head.relation == relation)
            && let Some(atom) = rule.atoms().next()
        {
            compared.push(NamedRelation { id: atom.relation, span: Some(span) });
        }
    }
    compared
}

/// Returns all of the user's relations that nodes derive, except for timers, whose firing is no
/// result.
fn default_outputs(
    drafts: &Drafts<'_>,
    relations: &[Relation],
    helpers: &FxHashSet<&str>,
    timers: &[RelationId],
) -> Vec<RelationId> {
    let is_output = |&id: &RelationId| {
        let relation = &relations[id];
        relation.kind == RelationKind::Idb
            && !relation.observer
            && !relation.builtin
            && !timers.contains(&id)
            && !helpers.contains(drafts.entry(id).name)
    };
    drafts.ids().filter(is_output).collect()
}

/// Returns each declared relation once, in the order of first declaration.
fn distinct(declared: &[NamedRelation]) -> Vec<RelationId> {
    declared.iter().map(|named| named.id).unique().collect()
}

/// Reports the events and inputs that rules derive.
fn check_not_derived(
    drafts: &Drafts<'_>,
    relations: &[Relation],
    diagnostics: &mut Vec<Diagnostic>,
) {
    for (entry, relation) in drafts.relations.iter().zip(relations) {
        if relation.kind != RelationKind::Idb {
            continue;
        }
        for (declared, keyword) in
            [(entry.declared_event, "event"), (entry.declared_input, "input")]
        {
            if let Some(span) = declared {
                diagnostics.push(derived_input(relation, keyword, span, entry.first_head));
            }
        }
    }
}

/// Finds the relations that `--compare` names.
fn compared_outputs(
    drafts: &Drafts<'_>,
    names: &[String],
    helpers: &FxHashSet<&str>,
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<NamedRelation> {
    if names.is_empty() {
        let error = Diagnostic::new(codes::UNKNOWN_RELATION, "`--compare` names no relation");
        let help = "name at least one, such as `--compare p,q`; without the option all derived \
                    relations are outputs";
        diagnostics.push(error.help(help));
    }

    let mut outputs = Vec::new();
    for name in names {
        if let Some(id) = drafts.named(name.trim())
            && !helpers.contains(name.trim())
        {
            outputs.push(NamedRelation { id, span: None });
        } else {
            let message =
                format!("`--compare` names `{name}`, but the program has no such relation");
            let error = Diagnostic::new(codes::UNKNOWN_RELATION, message)
                .help("`--compare` selects the relations whose facts are the outcome");
            diagnostics.push(suggestions.add_to(drafts, name.trim(), error));
        }
    }
    outputs
}

/// Finds the relation that a declaration names, and reports an error if there is none.
pub(super) fn find_relation(
    drafts: &Drafts<'_>,
    name: &Name,
    keyword: &str,
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<RelationId> {
    let id = drafts.named(&name.text);
    if id.is_none() {
        let message =
            format!("`{keyword}` names `{}`, but the program has no such relation", name.text);
        let mut diagnostic = Diagnostic::at(codes::UNKNOWN_RELATION, name.span, message, "unknown");
        if name.text == "node" && drafts.spelling == Spelling::Hash {
            diagnostic = diagnostic.help("the built-in `node/1` cannot be declared");
        }
        diagnostics.push(suggestions.add_to(drafts, &name.text, diagnostic));
    }
    id
}

fn derived_input(relation: &Relation, keyword: &str, span: Span, rule: Option<Span>) -> Diagnostic {
    let message = format!("`{keyword}` declares `{}`, which a rule derives", relation.name);
    let mut diagnostic = Diagnostic::at(codes::DERIVED_INPUT, span, message, "not an input");
    if let Some(rule) = rule {
        diagnostic = diagnostic.with_label(rule, "derived here");
    }
    diagnostic.help("only a relation that no rule with a body derives can be an input")
}

/// Reports the observer relations among those that a declaration needs at single nodes. `role`
/// says what they should be, such as `an output`.
fn reject_observers(
    declared: &[NamedRelation],
    relations: &[Relation],
    role: &str,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut reported = FxHashSet::default();
    for &NamedRelation { id, span } in declared {
        let relation = &relations[id];
        if !relation.observer || !reported.insert(id) {
            continue;
        }

        let message = format!("observer rules derive `{}`, so it cannot be {role}", relation.name);
        let diagnostic = match span {
            Some(span) => Diagnostic::at(
                codes::OBSERVED_OUTPUT,
                span,
                message,
                "expected a relation of a node",
            )
            .help("name the relations that its rules read instead"),
            None => Diagnostic::new(codes::OBSERVED_OUTPUT, message)
                .help("give `--compare` the relations that its rules read instead"),
        };
        let reason = format!(
            "{role} describes a single node, but observer rules describe the whole network"
        );
        diagnostics.push(diagnostic.help(reason));
    }
}
