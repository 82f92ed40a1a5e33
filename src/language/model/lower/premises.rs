//! Reads the *premises* of proofs: assumptions, lemmas, and facts with a body.
//!
//! Each of their bodies has become a rule with a generated head, and was resolved as an observer
//! rule, which reads all nodes at once. The rules for lemmas stay in the program, since searches
//! test lemmas. The rules for assumptions and for facts with a body move to [`Program::premises`].

use super::Context;
use crate::instance::Instance;
use crate::plain::Plain;
use crate::plain::premises::EncodedLemma;
use crate::tree::ItemKind;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    BodyAtom, Premise, Program, Promise, Property, PropertyKind, Relation, RelationId,
    RelationKind, Rule,
};
use dedalus::source::Span;
use syntax::ast::{self, Name};

/// Fills in [`Program::premises`], and adds a property for each lemma.
pub(super) fn read(
    program: &mut Program,
    plain: &Plain,
    instance: &Instance,
    context: Context<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let entries = &plain.relations;
    let roles = context.definitions.roles.iter();
    program.premises.roles = roles.filter_map(|role| entries.named(&role.name.text)).collect();
    let is_lasting = |&id: &RelationId| {
        program.relation(id).kind == RelationKind::Event && entries[id].given.has_static
    };
    program.premises.lasting = entries.ids().filter(is_lasting).collect();
    let is_fixed = |&id: &RelationId| program.is_edb(id) && entries[id].given.are_fixed();
    program.premises.fixed = entries.ids().filter(is_fixed).collect();

    move_initial_rules(program, plain, instance);
    program.premises.seen.clone_from(&plain.premises.seen);
    program.premises.between = plain.premises.between;
    diagnostics.extend(second_between(program, plain));

    let mut heads = plain.premises.assumptions.iter();
    for item in &plain.items {
        let premises = match &item.kind {
            ItemKind::Assumption(_) => {
                let rule = heads.next().and_then(|&head| take_observer_rule(program, head));
                let mut reader = AssumptionReader { program, plain, diagnostics };
                Vec::from_iter(rule.map(|rule| reader.never(rule)))
            }
            ItemKind::Declaration(ast::Declaration::Premise(premise)) => {
                AssumptionReader { program, plain, diagnostics }.read(premise)
            }
            _ => continue,
        };
        program.premises.assumptions.extend(premises.into_iter().map(|it| (it, item.source)));
    }

    add_lemmas(program, plain, context);
}

/// Returns an error if a lemma reads the `between` of a ring, and a relation has that name too.
fn second_between(program: &Program, plain: &Plain) -> Option<Diagnostic> {
    let built_in = program.premises.between?;
    let other = plain.relations.named("between").filter(|&id| id != built_in)?;
    let message = "with `assume ring`, `between` is built in, and only lemmas can read it";
    let span = plain.relations[other].span;
    let error = Diagnostic::at(codes::WRONG_ASSUMPTION, span, message, "has the same name");
    Some(error.help("rename this relation"))
}

/// Removes the rule with this generated head from the program.
fn take_observer_rule(program: &mut Program, head: RelationId) -> Option<Rule> {
    let index = program.observers.iter().position(|rule| rule.head.relation == head)?;
    Some(program.observers.remove(index))
}

/// Makes a premise of each fact with a body, such as `term(#R, 0)@1 :- replica(R);`. A proof about
/// all instances needs this rule instead of the facts that it yields in the program's own instance.
fn move_initial_rules(program: &mut Program, plain: &Plain, instance: &Instance) {
    for &[head, relation] in &plain.premises.initial {
        let Some(mut rule) = take_observer_rule(program, head) else { continue };
        rule.head.relation = relation;

        let Relation { name, .. } = program.relation(relation);
        let is_replaced = instance.replaces_inputs
            && program.is_edb(relation)
            && !instance.kept_inputs.contains(name);
        if !program.is_free_input(relation) && !is_replaced {
            program.premises.initial.push(rule);
        }
    }
}

fn add_lemmas(program: &mut Program, plain: &Plain, context: Context<'_>) {
    // In a lemma, `notin` means "in no step of the run", which no finite prefix can establish. So
    // one that negates a changing relation is an eventual property.
    for &EncodedLemma { head: relation, span, is_eventual } in &plain.premises.lemmas {
        // An eventual property sees no facts of a crashed node, so `notin` would wrongly hold
        // there.
        if is_eventual && context.options.faults.crashes > 0 {
            program.premises.untested_lemmas.push(span);
            continue;
        }
        let kind = if is_eventual { PropertyKind::FinallyNever } else { PropertyKind::Never };
        program.properties.push(Property { kind, relation, span, promise: Some(Promise::Lemma) });
    }
}

/// The assumptions that name an input relation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum InputAssumption {
    Shared,
    Once,
    Ring,
}

impl InputAssumption {
    fn keywords(self) -> &'static str {
        match self {
            Self::Shared => "assume shared",
            Self::Once => "assume once",
            Self::Ring => "assume ring",
        }
    }
}

struct AssumptionReader<'r> {
    program: &'r Program,
    plain: &'r Plain,
    diagnostics: &'r mut Vec<Diagnostic>,
}

impl AssumptionReader<'_> {
    /// Returns the premise of an `assume never` with this body.
    fn never(&mut self, rule: Rule) -> Premise {
        self.check_reads_only_inputs(&rule);
        Premise::Never(Box::new(rule))
    }

    /// Returns the premises of any other declaration.
    fn read(&mut self, assumption: &ast::Premise) -> Vec<Premise> {
        let (kind, names) = match assumption {
            ast::Premise::Never(_) => unreachable!("internal error: a body that was not resolved"),
            ast::Premise::Nodes(nodes) => {
                let values = nodes
                    .iter()
                    .filter_map(|node| self.program.symbols.value(node.kind.constant()?));
                return values.map(Premise::Node).collect();
            }
            // These facts belong to every instance, so there is nothing to test or to exclude.
            ast::Premise::Fixed(names) => {
                for name in names {
                    self.check_can_be_fixed(name);
                }
                return Vec::new();
            }
            ast::Premise::Shared(names) => (InputAssumption::Shared, &names[..]),
            ast::Premise::Once(names) => (InputAssumption::Once, &names[..]),
            ast::Premise::Ring(name) => (InputAssumption::Ring, std::slice::from_ref(name)),
        };
        names.iter().filter_map(|name| self.input_premise(kind, name)).collect()
    }

    /// Checks that the body of an `assume never` is about the instance, and not about what runs do.
    fn check_reads_only_inputs(&mut self, rule: &Rule) {
        let is_static = self.program.static_relations();
        for BodyAtom { relation: id, time, span } in rule.atoms() {
            let relation = self.program.relation(id);
            let name = &relation.name;
            let is_event = relation.kind == RelationKind::Event && !self.program.is_built_in(id);
            if time.is_some() {
                let message = "an assumption reads the facts of a numbered step";
                let help = "without `@`, an event atom means \"in some step\"";
                self.reject(span, message, "expected no `@`", help);
            } else if is_event && relation.lattice.is_some() {
                let message =
                    format!("an assumption reads the event `{name}`, whose last column merges");
                let help = "give the values to a plain event, and merge them by a rule";
                self.reject(span, &message, "expected an input that does not merge", help);
            } else if !is_static[id] && !is_event {
                let message = format!("an assumption reads `{name}`, which changes in a run");
                let help =
                    "assuming that could hide a bug; to state what runs do, write `lemma never …`";
                self.reject(span, &message, "expected an input", help);
            }
        }
    }

    fn check_can_be_fixed(&mut self, name: &Name) {
        let found = self.plain.relations.find(name, "assume fixed", self.diagnostics);
        let Some(id) = found else { return };

        let program = self.program;
        let relation = program.relation(id);
        // The facts of a derived relation are fixed anyway, and `reclaim` may derive a former
        // input.
        let has_facts = self.plain.relations[id].given.first.is_some();
        let can_be_given = relation.is_edb() || has_facts;
        let (what, help) = if !can_be_given || relation.observer || program.is_built_in(id) {
            ("is not an input", "remove it, because a proof varies only the inputs")
        } else if program.premises.roles.contains(&id) {
            ("is a role", "to verify one size, use `watershed check`")
        } else if program.is_free_input(id) {
            ("has an unknown fact", "give the unknown facts to a relation of their own")
        } else {
            return;
        };
        let message = format!("`assume fixed` names `{name}`, which {what}");
        self.reject(name.span, &message, "expected an input with known facts", help);
    }

    fn input_premise(&mut self, assumption: InputAssumption, name: &Name) -> Option<Premise> {
        let keywords = assumption.keywords();
        let id = self.plain.relations.find(name, keywords, self.diagnostics)?;
        let (premise, kind, expected) = match assumption {
            InputAssumption::Shared => {
                (Premise::Shared(id), RelationKind::Static, "a static input")
            }
            InputAssumption::Once => (Premise::Once(id), RelationKind::Event, "an event relation"),
            InputAssumption::Ring => (
                Premise::Ring(id),
                RelationKind::Static,
                "a static input with one column beside its location",
            ),
        };

        let relation = self.program.relation(id);
        let is_plain =
            !relation.observer && !self.program.is_built_in(id) && relation.lattice.is_none();
        let has_right_arity = assumption != InputAssumption::Ring || relation.arity == 1;
        if relation.kind == kind && is_plain && has_right_arity {
            return Some(premise);
        }

        let message = format!("`{keywords}` names `{name}`, which is not {expected}");
        let help = "an assumption is about the facts that an instance gives, with `@` for events \
                    and without it otherwise";
        self.reject(name.span, &message, &format!("expected {expected}"), help);
        None
    }

    fn reject(&mut self, span: Span, message: &str, label: &str, help: &str) {
        let error = Diagnostic::at(codes::WRONG_ASSUMPTION, span, message, label);
        self.diagnostics.push(error.help(help));
    }
}

/// Returns an error if a lemma could change which runs are timely.
pub(super) fn lemma_beside_timely(program: &Program) -> Option<Diagnostic> {
    if !program.environment.timely {
        return None;
    }
    let span = program.memory_for_lemma()?.span;
    let message = "with `timely`, a lemma about whole runs can read only relations that are kept";
    let error = Diagnostic::at(codes::LEMMA_BESIDE_TIMELY, span, message, "has no `keep`");
    Some(
        error
            .help("write `ever` before each atom that changes, so that only proofs read the lemma"),
    )
}
