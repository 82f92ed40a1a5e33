//! Checks the declarations `output`, `choice`, `event`, `input`, `never` and `finally`.

use crate::ResolveOptions;
use crate::plain::Plain;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Property, Relation, RelationId, RelationKind, RelationOrigin};
use dedalus::source::Span;
use itertools::Itertools;
use rustc_hash::FxHashSet;
use syntax::ast::Declaration;

/// The declared outputs, choices and properties. Each occurs once, in the order of first
/// declaration.
pub(super) struct DeclaredGoals {
    pub outputs: Vec<RelationId>,
    pub outputs_declared: bool,
    pub choices: Vec<RelationId>,
    pub properties: Vec<Property>,
}

/// A relation that is named as an output or a choice.
pub(crate) struct NamedRelation {
    pub id: RelationId,
    /// The position of the name, or `None` if it comes from `--compare`.
    pub span: Option<Span>,
}

/// Reads the outputs, choices and properties.
pub(super) fn read_goals(
    plain: &Plain,
    relations: &[Relation],
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) -> DeclaredGoals {
    let mut outputs = match &options.outputs {
        Some(names) => compared_outputs(plain, names, diagnostics),
        None => Vec::new(),
    };
    let mut outputs_declared = options.outputs.is_some();
    let mut choices = Vec::new();
    let mut properties = Vec::new();

    let mut find = |name, keyword| plain.relations.find(name, keyword, diagnostics);
    for declaration in plain.declarations() {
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
            | Declaration::Connection(_)
            | Declaration::AwaitingTimer(_)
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

    check_not_derived(plain, relations, diagnostics);
    reject_observers(&outputs, relations, "an output", diagnostics);
    reject_observers(&choices, relations, "a choice", diagnostics);
    reject_observers(
        &compared_replicas(plain, &properties),
        relations,
        "a replica's state",
        diagnostics,
    );

    let outputs =
        if outputs_declared { distinct(&outputs) } else { default_outputs(plain, relations) };
    DeclaredGoals { outputs, outputs_declared, choices: distinct(&choices), properties }
}

/// Returns the relations that `converge` declarations name.
fn compared_replicas(plain: &Plain, properties: &[Property]) -> Vec<NamedRelation> {
    let compared = |property: &Property| {
        let id = plain.relations[property.relation].origin.owner()?;
        Some(NamedRelation { id, span: Some(property.span) })
    };
    properties.iter().filter_map(compared).collect()
}

/// Returns all of the user's relations that nodes derive, except for timers, whose firing is no
/// result, and the events of connections.
fn default_outputs(plain: &Plain, relations: &[Relation]) -> Vec<RelationId> {
    let connections = plain.environment.connections.iter();
    let events = Vec::from_iter(connections.flat_map(|it| [it.connected, it.disconnected]));
    let is_output = |&id: &RelationId| {
        let relation = &relations[id];
        relation.kind == RelationKind::Idb
            && !relation.observer
            && !relation.builtin
            && !plain.environment.timers.contains(&id)
            && !events.contains(&Some(id))
            && relation.origin == RelationOrigin::Written
    };
    plain.relations.ids().filter(is_output).collect()
}

/// Returns each declared relation once, in the order of first declaration.
fn distinct(declared: &[NamedRelation]) -> Vec<RelationId> {
    declared.iter().map(|named| named.id).unique().collect()
}

/// Reports the events and inputs that rules derive.
fn check_not_derived(plain: &Plain, relations: &[Relation], diagnostics: &mut Vec<Diagnostic>) {
    for (entry, relation) in plain.relations.entries().iter().zip(relations) {
        if relation.kind != RelationKind::Idb {
            continue;
        }
        for (declared, keyword) in
            [(entry.given.declared_event, "event"), (entry.given.declared_input, "input")]
        {
            if let Some(span) = declared {
                diagnostics.push(derived_input(relation, keyword, span, entry.first_head));
            }
        }
    }
}

/// Finds the relations that `--compare` names.
fn compared_outputs(
    plain: &Plain,
    names: &[String],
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
        if let Some(id) = plain.relations.named(name.trim())
            && plain.relations[id].origin == RelationOrigin::Written
        {
            outputs.push(NamedRelation { id, span: None });
        } else {
            let message =
                format!("`--compare` names `{name}`, but the program has no such relation");
            let error = Diagnostic::new(codes::UNKNOWN_RELATION, message)
                .help("`--compare` selects the relations whose facts are the outcome");
            plain.relations.report_unknown(name.trim(), error, diagnostics);
        }
    }
    outputs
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
