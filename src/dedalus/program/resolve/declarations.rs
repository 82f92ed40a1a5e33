//! Checks the declarations `output`, `choice`, `event`, `input`, `never` and `finally`.

use super::relations::{Draft, Drafts, Entry, Literal};
use super::suggest::Suggestions;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Kind, Property, PropertyKind, Relation, RelationId, Spelling};
use crate::source::Span;
use crate::syntax::ast::{Declaration, Name};
use rustc_hash::FxHashSet;

/// Records the `event` declarations. They are needed before the kinds of relations are known.
pub fn events(drafts: &mut Drafts<'_>, suggestions: &mut Suggestions, diagnostics: &mut Vec<Diagnostic>) {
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

/// The declared outputs, choices and properties. Each occurs once, in the order of first declaration.
pub struct Declared {
    pub outputs: Vec<RelationId>,
    pub outputs_declared: bool,
    pub choices: Vec<RelationId>,
    pub properties: Vec<Property>,
}

/// Checks the declarations against the relations. `given` has the names from `--output`, which replace the declared
/// outputs. `helpers` are no outputs unless they are named.
pub fn read(
    drafts: &Drafts<'_>,
    relations: &[Relation],
    (given, helpers): (Option<&[String]>, &FxHashSet<&str>),
    suggestions: &mut Suggestions,
    diagnostics: &mut Vec<Diagnostic>,
) -> Declared {
    let mut outputs = Vec::new();
    let mut outputs_declared = given.is_some();
    let (mut choices, mut properties) = (Vec::new(), Vec::new());
    if given.is_some_and(<[String]>::is_empty) {
        diagnostics.push(
            Diagnostic::new(codes::UNKNOWN_RELATION, "`--output` names no relation").help(
                "name at least one, such as `--output p,q`; without the option all derived relations are outputs",
            ),
        );
    }
    for name in given.into_iter().flatten() {
        match drafts.named(name.trim()) {
            Some(id) => outputs.push((id, None)),
            None => diagnostics.push(suggestions.unknown(
                drafts,
                name.trim(),
                Diagnostic::new(
                    codes::UNKNOWN_RELATION,
                    format!("`--output` names `{name}`, but the program has no such relation"),
                ),
            )),
        }
    }
    for declaration in &drafts.declarations {
        match declaration {
            Declaration::Output(names) => {
                for name in names {
                    let Some(id) = known(drafts, name, "output", suggestions, diagnostics) else { continue };
                    if given.is_none() {
                        outputs.push((id, Some(name.span)));
                    }
                }
                outputs_declared = true;
            }
            Declaration::Choice(names) => {
                for name in names {
                    let Some(id) = known(drafts, name, "choice", suggestions, diagnostics) else { continue };
                    choices.push((id, Some(name.span)));
                }
            }
            Declaration::Property(kind, names) => {
                for name in names {
                    let Some(relation) = known(drafts, name, kind.name(), suggestions, diagnostics) else { continue };
                    properties.push(Property { kind: *kind, relation, span: name.span, promise: None });
                }
            }
            Declaration::Event(_)
            | Declaration::Input(_)
            | Declaration::Nodes(_)
            | Declaration::Assume(_)
            | Declaration::Durable(_)
            | Declaration::Serial(_)
            | Declaration::Fifo(_)
            | Declaration::Drift(_)
            | Declaration::Key(_)
            | Declaration::Seal(..)
            | Declaration::Const(_)
            | Declaration::Keep(_)
            | Declaration::Table(_)
            | Declaration::Lattice(_)
            | Declaration::Order(..)
            | Declaration::Record(..)
            | Declaration::Clause(_) => {}
        }
    }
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
    observed(&mut outputs, relations, "an output", diagnostics);
    observed(&mut choices, relations, "a choice", diagnostics);
    let declared_outputs = outputs.clone();
    let mut outputs: Vec<RelationId> = if outputs_declared {
        outputs.into_iter().map(|(id, _)| id).collect()
    } else {
        let by_default =
            |r: &Relation| r.kind == Kind::Idb && !r.observer && !r.builtin && !helpers.contains(r.name.as_str());
        (0u32..).zip(relations).filter(|(_, r)| by_default(r)).map(|(i, _)| RelationId(i)).collect()
    };
    let mut seen = FxHashSet::default();
    outputs.retain(|id| seen.insert(*id));
    seen.clear();
    let mut choices: Vec<RelationId> = choices.into_iter().map(|(id, _)| id).collect();
    choices.retain(|id| seen.insert(*id));
    let mut known = FxHashSet::default();
    properties.retain(|property: &Property| known.insert((property.kind, property.relation)));
    let derivable = derivable(drafts);
    for (id, span) in declared_outputs {
        if !derivable[id.0 as usize] && span.is_some_and(|_| outputs.contains(&id)) {
            let name = drafts.entry(id).name;
            let message = format!(
                "nothing can derive the output `{name}`: each of its rules needs a fact that needs `{name}` first"
            );
            let diagnostic = Diagnostic::new(codes::OUTPUT_UNDERIVABLE, message);
            let diagnostic =
                span.into_iter().fold(diagnostic, |diagnostic, span| diagnostic.about(span, "always empty"));
            diagnostics.push(diagnostic.help("add a fact with which the rules can start"));
        }
    }
    for property in &properties {
        let (entry, span) = (drafts.entry(property.relation), property.span);
        if (entry.derived.is_some() || entry.fact.is_some()) && derivable[property.relation.0 as usize] {
            continue;
        }
        let message = format!("nothing can derive `{}`, so it is always empty", entry.name);
        let (label, help) = match property.kind {
            PropertyKind::Never | PropertyKind::FinallyNever => {
                ("always satisfied", "write a rule that derives it when something happens that must not happen")
            }
            PropertyKind::Finally => ("never satisfied", "write a rule that derives it when the program is done"),
        };
        diagnostics.push(Diagnostic::at(codes::NEVER_UNDERIVABLE, span, message, label).help(help));
    }
    Declared { outputs, outputs_declared, choices, properties }
}

/// Computes for each relation whether a chain of rules can derive it.
///
/// Relations without rules and facts count as derivable, because they have a diagnostic of their own. The time is
/// linear in the size of the program.
fn derivable(drafts: &Drafts<'_>) -> Vec<bool> {
    let positive = |rule: &Draft<'_>| -> Vec<usize> {
        let atoms = rule.body.iter().filter_map(|literal| match literal {
            Literal::Positive(atom) => Some(atom.relation.0 as usize),
            Literal::Negative(_) | Literal::Comparison(..) | Literal::Member(..) => None,
        });
        atoms.collect()
    };
    let mut missing: Vec<usize> = Vec::with_capacity(drafts.rules.len());
    let mut readers: Vec<Vec<usize>> = vec![Vec::new(); drafts.relations.len()];
    let mut open: Vec<usize> = Vec::new();
    for (number, rule) in drafts.rules.iter().enumerate() {
        let atoms = positive(rule);
        missing.push(atoms.len());
        if atoms.is_empty() {
            open.push(rule.head.relation.0 as usize);
        }
        atoms.into_iter().for_each(|relation| readers[relation].push(number));
    }
    let given = |entry: &Entry<'_>| {
        entry.builtin
            || entry.derived.is_none()
            || entry.fact.or(entry.declared_input).or(entry.declared_event).is_some()
    };
    open.extend((0..).zip(&drafts.relations).filter(|(_, entry)| given(entry)).map(|(relation, _)| relation));
    let mut derivable = vec![false; drafts.relations.len()];
    while let Some(relation) = open.pop() {
        if std::mem::replace(&mut derivable[relation], true) {
            continue;
        }
        for &rule in &readers[relation] {
            missing[rule] -= 1;
            if missing[rule] == 0 {
                open.push(drafts.rules[rule].head.relation.0 as usize);
            }
        }
    }
    derivable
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
        let message = format!("`{word}` names `{}`, but the program has no such relation", name.text);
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

/// Removes observer relations from the outputs or choices, with a warning. They hold in global snapshots, not at a
/// node. `role` is `an output` or `a choice`.
fn observed(
    outputs: &mut Vec<(RelationId, Option<Span>)>,
    relations: &[Relation],
    role: &str,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut told = FxHashSet::default();
    outputs.retain(|(id, span)| {
        let relation = &relations[id.0 as usize];
        if relation.observer && told.insert(*id) {
            let message = format!("observer rules derive `{}`, so it cannot be {role}", relation.name);
            let diagnostic = match span {
                Some(span) => Diagnostic::at(codes::OBSERVED_OUTPUT, *span, message, "left out"),
                None => Diagnostic::new(codes::OBSERVED_OUTPUT, message),
            };
            diagnostics.push(
                diagnostic
                    .help(format!("{role} describes a single node, but observer rules describe the whole network")),
            );
        }
        !relation.observer
    });
}
