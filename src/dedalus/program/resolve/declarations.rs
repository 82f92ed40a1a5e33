//! Checks the declarations `output`, `choice`, `event`, `input`, `never` and `finally`.

use super::relations::Drafts;
use super::suggest::Suggestions;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Kind, Property, Relation, RelationId, Spelling};
use crate::source::Span;
use crate::syntax::ast::{Declaration, Name};
use rustc_hash::FxHashSet;

/// Records the `event` declarations and [`super::Options::lasting`], which are needed before the
/// kinds of relations are known.
pub fn events(
    drafts: &mut Drafts<'_>,
    lasting: &[String],
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for entry in &mut drafts.relations {
        entry.static_fact |= lasting.iter().any(|name| name == entry.name);
    }
    for declaration in std::mem::take(&mut drafts.declarations) {
        if let Declaration::Event(names) = declaration {
            for name in names {
                if let Some(id) = known(drafts, name, "event", suggestions, diagnostics) {
                    drafts.relations[id.0 as usize].declared_event.get_or_insert(name.span);
                }
            }
        }
        drafts.declarations.push(declaration);
    }
}

/// The declared outputs, choices and properties. Each occurs once, in the order of first
/// declaration.
pub struct Declared {
    pub outputs: Vec<RelationId>,
    pub outputs_declared: bool,
    pub choices: Vec<RelationId>,
    pub properties: Vec<Property>,
}

/// Checks the declarations against the relations. `given` has the names from `--compare`, which
/// replace the declared outputs. `helpers` are the relations of shorthands, which cannot be
/// outputs.
pub fn read(
    drafts: &Drafts<'_>,
    relations: &[Relation],
    (given, helpers): (Option<&[String]>, &FxHashSet<&str>),
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Declared {
    let mut outputs = given_outputs(drafts, given, helpers, suggestions, diagnostics);
    let mut outputs_declared = given.is_some();
    let (mut choices, mut properties) = (Vec::new(), Vec::new());
    for declaration in &drafts.declarations {
        match declaration {
            Declaration::Output(names) => {
                for name in names {
                    let Some(id) = known(drafts, name, "output", suggestions, diagnostics) else {
                        continue;
                    };
                    if given.is_none() {
                        outputs.push((id, Some(name.span)));
                    }
                }
                outputs_declared = true;
            }
            Declaration::Choice(names) => {
                for name in names {
                    let Some(id) = known(drafts, name, "choice", suggestions, diagnostics) else {
                        continue;
                    };
                    choices.push((id, Some(name.span)));
                }
            }
            Declaration::Property(kind, names) => {
                for name in names {
                    let Some(relation) = known(drafts, name, kind.name(), suggestions, diagnostics)
                    else {
                        continue;
                    };
                    properties.push(Property {
                        kind: *kind,
                        relation,
                        span: name.span,
                        promise: None,
                    });
                }
            }
            Declaration::Event(_)
            | Declaration::Input(_)
            | Declaration::Nodes(_)
            | Declaration::Roles(_)
            | Declaration::Assume(_)
            | Declaration::Premise(_)
            | Declaration::Lemma(_)
            | Declaration::Hint(_)
            | Declaration::Durable(_)
            | Declaration::Serial(_)
            | Declaration::Fifo(_)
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
    check_not_derived(drafts, relations, diagnostics);
    refuse_observers(&outputs, relations, "an output", diagnostics);
    refuse_observers(&choices, relations, "a choice", diagnostics);
    let mut known = FxHashSet::default();
    properties.retain(|property: &Property| known.insert((property.kind, property.relation)));
    super::derivable::warnings(drafts, &outputs, &properties, diagnostics);
    let is_default = |&id: &RelationId| {
        let relation = &relations[id.0 as usize];
        relation.kind == Kind::Idb
            && !relation.observer
            && !relation.builtin
            && !helpers.contains(drafts.entry(id).name)
    };
    let defaults = (0..relations.len() as u32).map(RelationId).filter(is_default);
    let outputs = if outputs_declared { distinct(&outputs) } else { defaults.collect() };
    Declared { outputs, outputs_declared, choices: distinct(&choices), properties }
}

/// Returns each declared relation once, in the order of first declaration.
fn distinct(declared: &[(RelationId, Option<Span>)]) -> Vec<RelationId> {
    let mut seen = FxHashSet::default();
    declared.iter().map(|&(id, _)| id).filter(|&id| seen.insert(id)).collect()
}

/// Reports the events and inputs that rules derive.
fn check_not_derived(
    drafts: &Drafts<'_>,
    relations: &[Relation],
    diagnostics: &mut Vec<Diagnostic>,
) {
    for (entry, relation) in drafts.relations.iter().zip(relations) {
        if relation.kind != Kind::Idb {
            continue;
        }
        for (declared, word) in [(entry.declared_event, "event"), (entry.declared_input, "input")] {
            if let Some(at) = declared {
                diagnostics.push(derived(relation, word, at, entry.derived));
            }
        }
    }
}

/// Finds the relations that `--compare` names. They have no position.
fn given_outputs(
    drafts: &Drafts<'_>,
    given: Option<&[String]>,
    helpers: &FxHashSet<&str>,
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<(RelationId, Option<Span>)> {
    let mut outputs = Vec::new();
    if given.is_some_and(<[String]>::is_empty) {
        diagnostics.push(
            Diagnostic::new(codes::UNKNOWN_RELATION, "`--compare` names no relation").help(
                "name at least one, such as `--compare p,q`; without the option all derived relations are outputs",
            ),
        );
    }
    for name in given.into_iter().flatten() {
        match drafts.named(name.trim()).filter(|_| !helpers.contains(name.trim())) {
            Some(id) => outputs.push((id, None)),
            None => diagnostics.push(
                suggestions.unknown(
                    drafts,
                    name.trim(),
                    Diagnostic::new(
                        codes::UNKNOWN_RELATION,
                        format!("`--compare` names `{name}`, but the program has no such relation"),
                    )
                    .help("`--compare` selects the relations whose facts are the outcome"),
                ),
            ),
        }
    }
    outputs
}

/// Finds the relation that a declaration names, and reports an error if there is none.
pub fn known(
    drafts: &Drafts<'_>,
    name: &Name,
    word: &str,
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<RelationId> {
    let id = drafts.named(&name.text);
    if id.is_none() {
        let message =
            format!("`{word}` names `{}`, but the program has no such relation", name.text);
        let mut diagnostic = Diagnostic::at(codes::UNKNOWN_RELATION, name.span, message, "unknown");
        if name.text == "node" && drafts.spelling == Spelling::Hash {
            diagnostic = diagnostic.help("the built-in `node/1` cannot be declared");
        }
        diagnostics.push(suggestions.unknown(drafts, &name.text, diagnostic));
    }
    id
}

fn derived(relation: &Relation, word: &str, at: Span, rule: Option<Span>) -> Diagnostic {
    let message = format!("`{word}` declares `{}`, which a rule derives", relation.name);
    let mut diagnostic = Diagnostic::at(codes::DERIVED_INPUT, at, message, "not an input");
    if let Some(rule) = rule {
        diagnostic = diagnostic.with(rule, "derived here");
    }
    diagnostic.help("only a relation that no rule with a body derives can be an input")
}

/// Reports the observer relations among the outputs or choices, which hold in global snapshots and
/// not at a node. `role` is `an output` or `a choice`.
fn refuse_observers(
    declared: &[(RelationId, Option<Span>)],
    relations: &[Relation],
    role: &str,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut reported = FxHashSet::default();
    for &(id, span) in declared {
        let relation = &relations[id.0 as usize];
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
