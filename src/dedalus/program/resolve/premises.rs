//! Checks assumptions and lemmas, and takes the rules that only proofs read out of the program.

use super::constants::Constants;
use super::declarations::known;
use super::relations::Drafts;
use super::suggest::Suggestions;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Kind, Premise, Program, Promise, Property, PropertyKind, RelationId, Rule};
use crate::source::Span;
use crate::syntax::ast::{self, Name};
use crate::syntax::expand::Role;
use crate::syntax::expand::premises::Generated;

/// Fills in [`Program::premises`], and adds a property for each lemma.
pub fn read(
    program: &mut Program,
    drafts: &Drafts<'_>,
    (generated, roles): (Option<&Generated>, &[Role]),
    constants: &Constants<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    program.premises.roles =
        roles.iter().filter_map(|role| drafts.named(&role.name.text)).collect();
    let is_lasting =
        |&id: &RelationId| program.relation(id).kind == Kind::Event && drafts.entry(id).static_fact;
    program.premises.lasting =
        (0..program.relations.len() as u32).map(RelationId).filter(is_lasting).collect();
    let Some(generated) = generated else { return };
    let take = |program: &mut Program, head: &str| {
        let at = program
            .observers
            .iter()
            .position(|rule| Some(rule.head.relation) == drafts.named(head))?;
        Some(program.observers.remove(at))
    };
    for (head, relation) in &generated.initial {
        if let (Some(mut rule), Some(relation)) = (take(program, head), drafts.named(relation)) {
            rule.head.relation = relation;
            // The facts that it has in this instance have the position of its head.
            program.premises.facts.retain(|written| written.span != rule.head.span);
            program.premises.initial.extend((!program.relation(relation).is_edb()).then_some(rule));
        }
    }
    program.premises.between = generated.between.as_ref().and_then(|name| drafts.named(name));
    for (premise, span, head) in &generated.assumptions {
        let rule = head.as_ref().and_then(|head| take(program, head));
        let mut reader = Reader { program, drafts, diagnostics };
        let read: Vec<Premise> = match premise {
            ast::Premise::Never(_) => rule.into_iter().map(|rule| reader.never(rule)).collect(),
            ast::Premise::Shared(names) => {
                names.iter().filter_map(|name| reader.input("shared", name)).collect()
            }
            ast::Premise::Once(names) => {
                names.iter().filter_map(|name| reader.input("once", name)).collect()
            }
            ast::Premise::Ring(name) => reader.input("ring", name).into_iter().collect(),
            ast::Premise::Nodes(nodes) => nodes
                .iter()
                .filter_map(|node| constants.symbols.value(node.kind.constant()?))
                .map(Premise::Node)
                .collect(),
        };
        program.premises.assumptions.extend(read.into_iter().map(|premise| (premise, *span)));
    }
    for &(ref head, span, is_eventual) in &generated.lemmas {
        let Some(relation) = drafts.named(head) else { continue };
        if is_eventual && program.faults.crashes > 0 {
            let message = "a lemma with `notin` is not tested if nodes can crash";
            let finding = Diagnostic::at(codes::LEMMA_NOT_TESTED, span, message, "left out");
            diagnostics.push(finding.help("test it without `--crashes`"));
            continue;
        }
        let kind = if is_eventual { PropertyKind::FinallyNever } else { PropertyKind::Never };
        program.properties.push(Property { kind, relation, span, promise: Some(Promise::Lemma) });
    }
}

/// Returns the helpers through which lemmas read other relations, each with that relation.
pub fn seen(drafts: &Drafts<'_>, generated: Option<&Generated>) -> Vec<(RelationId, RelationId)> {
    let pair = |(name, seen): (&String, &String)| drafts.named(seen).zip(drafts.named(name));
    generated.iter().flat_map(|generated| &generated.seen).filter_map(pair).collect()
}

struct Reader<'r> {
    program: &'r Program,
    drafts: &'r Drafts<'r>,
    diagnostics: &'r mut Vec<Diagnostic>,
}

impl Reader<'_> {
    fn refuse(&mut self, span: Span, message: String, label: &str, help: &str) {
        self.diagnostics
            .push(Diagnostic::at(codes::WRONG_ASSUMPTION, span, message, label).help(help));
    }

    fn never(&mut self, rule: Rule) -> Premise {
        let (program, is_static) = (self.program, self.program.static_relations());
        let positive = rule.positive.iter().map(|atom| (atom.relation, atom.time, atom.span));
        for (id, time, span) in
            positive.chain(rule.negative.iter().map(|atom| (atom.relation, atom.time, atom.span)))
        {
            let relation = program.relation(id);
            let is_event = relation.kind == Kind::Event && !program.is_built_in(id);
            if time.is_some() {
                let message = "an assumption reads the facts of a numbered step".to_string();
                self.refuse(
                    span,
                    message,
                    "expected no `@`",
                    "without `@`, an event atom means \"in some step\"",
                );
            } else if is_event && relation.lattice.is_some() {
                let message = format!(
                    "an assumption reads the event `{}`, whose last column merges",
                    relation.name
                );
                self.refuse(
                    span,
                    message,
                    "expected an input that does not merge",
                    "give the values to a plain event, and merge them by a rule",
                );
            } else if !is_static[id.0 as usize] && !is_event {
                let message =
                    format!("an assumption reads `{}`, which changes in a run", relation.name);
                let help =
                    "assuming that could hide a bug; to state what runs do, write `lemma never …`";
                self.refuse(span, message, "expected an input", help);
            }
        }
        Premise::Never(Box::new(rule))
    }

    fn input(&mut self, word: &str, name: &Name) -> Option<Premise> {
        let id = known(
            self.drafts,
            name,
            &format!("assume {word}"),
            &mut Suggestions::default(),
            self.diagnostics,
        )?;
        let relation = self.program.relation(id);
        let (premise, kind, expected) = match word {
            "once" => (Premise::Once(id), Kind::Event, "an event relation"),
            "ring" => (
                Premise::Ring(id),
                Kind::Static,
                "a static input with one column beside its location",
            ),
            _ => (Premise::Shared(id), Kind::Static, "a static input"),
        };
        let is_plain =
            !relation.observer && !self.program.is_built_in(id) && relation.lattice.is_none();
        if relation.kind == kind && is_plain && (word != "ring" || relation.arity == 1) {
            return Some(premise);
        }
        let message = format!("`assume {word}` names `{name}`, which is not {expected}");
        let help = "an assumption is about the facts that an instance gives, with `@` for events and without it otherwise";
        self.refuse(name.span, message, &format!("expected {expected}"), help);
        None
    }
}
