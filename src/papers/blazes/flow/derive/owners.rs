//! Assigns rules to components, and finds the relations that are streams.
//!
//! A rule belongs to the component that names the relation of its head. There is one exception: the
//! exact persistence rule (`m(X)@next :- m(X)`) of a relation that messages carry. It says that the
//! relation is kept where it arrives, so it belongs to the components that read the relation. A
//! rule that no component names is *outside*.
//!
//! A relation is a **stream** if it changes, if some component derives or reads it, and if one of
//! these conditions is true:
//!
//! - Messages carry it.
//! - A component reads it, and it comes from other rules or from events.
//! - It leaves the system: it is declared as an output. If no outputs are declared, it leaves if
//!   nothing reads it.

use crate::codes;
use crate::flow::read::program::ProgramDescription;
use crate::flow::read::shape::suggestion_or;
use crate::flow::yaml::clipped;
use classifier::Analysis;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Program, RelationId, RuleId, RuleKind};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};

/// The components that derive and read each relation.
#[derive(Debug)]
pub(crate) struct Ownership {
    /// For each relation, the component that names it.
    pub relation_owners: Vec<Option<usize>>,
    /// For each rule, the component that it belongs to.
    pub rule_owners: Vec<Option<usize>>,
    /// For each rule, whether it is an exact persistence rule.
    pub is_persistence_rule: Vec<bool>,
    /// For each relation, whether messages carry it.
    pub is_message: Vec<bool>,
    /// For each relation, whether it has the exact persistence rule `r(X)@next :- r(X)`.
    pub is_kept_forever: Vec<bool>,
    /// For each relation, whether it has any inductive rule, which keeps facts for at least a step.
    pub has_inductive_rule: Vec<bool>,
    /// For each relation, whether it is the same at all steps of all runs.
    pub is_constant: Vec<bool>,
    /// For each relation, the components whose rules read it.
    pub readers: Vec<BTreeSet<usize>>,
}

/// A relation that flows between components, into one, or out of one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StreamRelation {
    /// The relation.
    pub relation: RelationId,
    /// Whether the relation comes from outside, possibly in addition to a component.
    pub external: bool,
}

impl Ownership {
    /// Assigns rules to components. Reports relations that the description names wrongly.
    pub(crate) fn new(
        program: &Program,
        analysis: &Analysis,
        description: &ProgramDescription,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Ownership {
        let relation_count = program.relations.len();
        let relation_owners = assign_relations(program, description, diagnostics);
        let is_persistence_rule: Vec<bool> =
            program.rules.iter().map(|rule| rule.is_exact_persistence()).collect();

        let mut is_message = vec![false; relation_count];
        let mut is_kept_forever = vec![false; relation_count];
        let mut has_inductive_rule = vec![false; relation_count];
        for (rule, &is_persistence) in program.rules.iter().zip(&is_persistence_rule) {
            let head = rule.head.relation;
            match rule.kind {
                RuleKind::Async => is_message[head] = true,
                RuleKind::Inductive => has_inductive_rule[head] = true,
                RuleKind::Deductive => {}
            }
            if is_persistence {
                is_kept_forever[head] = true;
            }
        }

        let mut rule_owners = Vec::new();
        let mut readers = vec![BTreeSet::new(); relation_count];
        for (rule, &is_persistence) in program.rules.iter().zip(&is_persistence_rule) {
            let head = rule.head.relation;
            let runs_at_receiver = is_persistence && is_message[head];
            let owner = if runs_at_receiver { None } else { relation_owners[head] };
            rule_owners.push(owner);
            if let Some(component) = owner {
                for relation in rule.reads() {
                    readers[relation].insert(component);
                }
            }
        }

        let relations = (0..relation_count as u32).map(RelationId);
        let is_constant =
            relations.map(|relation| analysis.polarity.flags(relation).is_constant()).collect();
        Ownership {
            relation_owners,
            rule_owners,
            is_persistence_rule,
            is_message,
            is_kept_forever,
            has_inductive_rule,
            is_constant,
            readers,
        }
    }

    /// Returns the streams, in the order of relations.
    pub(crate) fn streams(&self, program: &Program) -> Vec<StreamRelation> {
        let mut is_derived_outside = vec![false; program.relations.len()];
        for id in self.outside_rules() {
            let head = program.rules[id].head.relation;
            is_derived_outside[head] = true;
        }
        let outputs = Self::system_outputs(program);

        let mut streams = Vec::new();
        for (index, definition) in program.relations.iter().enumerate() {
            let relation = RelationId(index as u32);
            let owner = self.relation_owners[index];
            let readers = &self.readers[index];
            let touches_component = owner.is_some() || !readers.is_empty();
            if self.is_constant[index] || definition.observer || !touches_component {
                continue;
            }

            let enters_component = readers.iter().any(|&reader| owner != Some(reader));
            let leaves_system = owner.is_some() && outputs.contains(&relation);
            if self.is_message[index] || enters_component || leaves_system {
                let external = is_derived_outside[index] || definition.is_edb();
                streams.push(StreamRelation { relation, external });
            }
        }
        streams
    }

    /// Returns the declared outputs or, without a declaration, the relations from which no other
    /// relation is derived.
    fn system_outputs(program: &Program) -> BTreeSet<RelationId> {
        if program.outputs_declared {
            return program.outputs.iter().copied().collect();
        }

        let mut unread: BTreeSet<_> = program.relation_ids().collect();
        for rule in &program.rules {
            for relation in rule.reads().filter(|&relation| relation != rule.head.relation) {
                unread.remove(&relation);
            }
        }
        unread
    }

    /// Returns the rules of a component.
    pub(crate) fn rules(&self, component: usize) -> impl Iterator<Item = RuleId> {
        self.rule_ids().filter(move |id| self.rule_owners[*id] == Some(component))
    }

    /// Returns the rules that belong to no component, apart from exact persistence rules.
    fn outside_rules(&self) -> impl Iterator<Item = RuleId> {
        self.rule_ids()
            .filter(|id| self.rule_owners[*id].is_none() && !self.is_persistence_rule[*id])
    }

    fn rule_ids(&self) -> impl Iterator<Item = RuleId> {
        (0..self.rule_owners.len() as u32).map(RuleId)
    }

    /// Returns whether the relation of a stream is an input of a component. A relation that the
    /// component derives itself is an input only if messages carry it.
    pub(crate) fn is_input(&self, component: usize, relation: RelationId) -> bool {
        self.readers[relation].contains(&component) && !self.is_local(component, relation)
    }

    /// Returns whether a component derives a relation without sending it.
    pub(crate) fn is_local(&self, component: usize, relation: RelationId) -> bool {
        self.relation_owners[relation] == Some(component) && !self.is_message[relation]
    }

    /// Reports, for each stream, the first rule outside all components whose contribution may
    /// depend on message order. No path would account for such a race.
    pub(crate) fn check_outside_rules(
        &self,
        program: &Program,
        analysis: &Analysis,
        streams: &[StreamRelation],
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        // A rule *occurs* if it derives the same facts in every fair run.
        let racing_rules: Vec<_> = self
            .outside_rules()
            .filter(|&id| !analysis.polarity.derived(id).occurs)
            .map(|id| &program.rules[id])
            .collect();

        for stream in streams {
            let Some(rule) = racing_rules.iter().find(|rule| rule.head.relation == stream.relation)
            else {
                continue;
            };
            let name = &program.relation(stream.relation).name;
            let message = format!(
                "this rule for `{name}` belongs to no component, but what it derives may depend \
                 on message order"
            );
            let help = format!(
                "add `{name}`, or the relations that this rule reads, to a component of the \
                 description"
            );
            diagnostics.push(
                Diagnostic::at(codes::RACE_OUTSIDE, rule.span, message, "in no component")
                    .help(help),
            );
        }
    }
}

/// Returns the component that names each relation. Reports names that no rule derives, and names
/// that are used twice.
fn assign_relations(
    program: &Program,
    description: &ProgramDescription,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<Option<usize>> {
    let heads: BTreeSet<RelationId> = program.rules.iter().map(|rule| rule.head.relation).collect();
    let mut owners = vec![None; program.relations.len()];
    let mut mentions = BTreeMap::new();
    for (index, component) in description.components.iter().enumerate() {
        for (name, span) in &component.rules {
            let Some(relation) = program.relation_named(name).filter(|id| heads.contains(id))
            else {
                diagnostics.push(no_such_rules(program, &heads, name, *span));
                continue;
            };
            match mentions.insert(relation, *span) {
                Some(earlier) => diagnostics.push(in_two_components(name, *span, earlier)),
                None => owners[relation] = Some(index),
            }
        }
    }

    // The rules that a shorthand stands for belong to the component of its relation.
    for helper in program.helpers() {
        if !program.checks_declaration(helper) {
            owners[helper] = owners[program.source_relation(helper)];
        }
    }
    owners
}

fn no_such_rules(
    program: &Program,
    heads: &BTreeSet<RelationId>,
    name: &str,
    span: Span,
) -> Diagnostic {
    let message = format!("expected a relation that rules derive, found `{}`", clipped(name));
    let candidates = heads.iter().map(|&head| program.source_name(head));
    let fallback = "a component consists of the rules that derive the relations it names";
    Diagnostic::at(codes::NO_SUCH_RULES, span, message, "no rule derives it")
        .help(suggestion_or(name, candidates, fallback))
}

fn in_two_components(name: &str, span: Span, earlier: Span) -> Diagnostic {
    let message = format!("`{name}` is in two components");
    Diagnostic::at(codes::IN_TWO_COMPONENTS, span, message, "second component")
        .with_label(earlier, "first component")
        .help("components cannot share rules: keep the relation in one of them")
}
