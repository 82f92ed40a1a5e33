//! Assigns rules to components, and finds the relations that are streams.
//!
//! A rule belongs to the component that names the relation of its head. There is one exception: the
//! exact persistence rule of a relation that messages carry. It says that the relation is kept
//! where it arrives, so it belongs to the components that read the relation. A rule that no
//! component names is *outside*.
//!
//! A relation is a **stream** if it changes, and if one of these conditions is true:
//!
//! - Messages carry it.
//! - A component reads it, and it comes from other rules or from events.
//! - It leaves the system: it is declared as an output. If no outputs are declared, it leaves if
//!   nothing reads it.

use crate::flow::read::program::Description;
use analysis::Analysis;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::resolve::nearest;
use dedalus::program::{Program, RelationId, Rule, RuleId, RuleKind};
use std::collections::{BTreeMap, BTreeSet};

/// The components that derive and read each relation.
#[derive(Debug)]
pub struct Owners {
    /// For each relation, the component that names it.
    pub of_relation: Vec<Option<usize>>,
    /// For each rule, the component that it belongs to.
    pub of_rule: Vec<Option<usize>>,
    /// For each rule, whether it is an exact persistence rule.
    pub persists: Vec<bool>,
    /// For each relation, whether messages carry it.
    pub sent: Vec<bool>,
    /// For each relation, whether it has an exact persistence rule.
    pub guarded: Vec<bool>,
    /// For each relation, whether it is the same at all steps of all runs.
    pub constant: Vec<bool>,
    /// For each relation, the components whose rules read it.
    pub readers: Vec<BTreeSet<usize>>,
}

/// A relation that flows between components, into one, or out of one.
#[derive(Debug, Clone, Copy)]
pub struct Carried {
    /// The relation.
    pub relation: RelationId,
    /// Whether the relation comes from outside, possibly in addition to a component.
    pub external: bool,
}

impl Owners {
    /// Assigns rules to components. Reports relations that the description names wrongly.
    pub fn of(
        program: &Program,
        analysis: &Analysis,
        description: &Description,
        findings: &mut Vec<Diagnostic>,
    ) -> Owners {
        let of_relation = named(program, description, findings);
        let persists: Vec<bool> =
            program.rules.iter().map(|rule| rule.is_exact_persistence()).collect();
        let (mut sent, mut guarded) =
            (vec![false; program.relations.len()], vec![false; program.relations.len()]);
        for (rule, &persists) in program.rules.iter().zip(&persists) {
            sent[rule.head.relation.0 as usize] |= rule.kind == RuleKind::Async;
            guarded[rule.head.relation.0 as usize] |= persists;
        }
        let owner = |(rule, &persists): (&Rule, &bool)| {
            let head = rule.head.relation.0 as usize;
            of_relation[head].filter(|_| !(persists && sent[head]))
        };
        let of_rule: Vec<Option<usize>> = program.rules.iter().zip(&persists).map(owner).collect();
        let mut readers = vec![BTreeSet::new(); program.relations.len()];
        for (rule, owner) in program.rules.iter().zip(&of_rule) {
            for relation in rule.reads() {
                readers[relation.0 as usize].extend(owner);
            }
        }
        let constant = (0..program.relations.len() as u32).map(RelationId);
        let constant =
            constant.map(|relation| analysis.polarity.flags(relation).is_constant()).collect();
        Owners { of_relation, of_rule, persists, sent, guarded, constant, readers }
    }

    /// Returns the streams, in the order of relations.
    pub fn streams(&self, program: &Program) -> Vec<Carried> {
        let mut read = vec![false; program.relations.len()];
        for (rule, _) in
            program.rules.iter().zip(&self.persists).filter(|(_, persists)| !**persists)
        {
            for relation in rule.reads().filter(|&relation| relation != rule.head.relation) {
                read[relation.0 as usize] = true;
            }
        }
        let mut streams = Vec::new();
        let mut outside = vec![false; program.relations.len()];
        for (at, rule) in program.rules.iter().enumerate() {
            outside[rule.head.relation.0 as usize] |=
                self.of_rule[at].is_none() && !self.persists[at];
        }
        for (at, declared) in program.relations.iter().enumerate() {
            let relation = RelationId(at as u32);
            if self.constant[at] || declared.observer {
                continue;
            }
            let from = self.of_relation[at];
            let external = outside[at] || declared.is_edb();
            let leaves = if program.outputs_declared {
                program.outputs.contains(&relation)
            } else {
                !read[at]
            };
            let crosses = self.readers[at].iter().any(|&reader| from != Some(reader));
            let inside = from.is_some() || !self.readers[at].is_empty();
            if inside && (self.sent[at] || crosses || (leaves && from.is_some())) {
                streams.push(Carried { relation, external });
            }
        }
        streams
    }

    /// Returns the rules of a relation that belong to no component, without exact persistence
    /// rules.
    pub fn rules_outside<'a>(
        &'a self,
        program: &'a Program,
        relation: RelationId,
    ) -> impl Iterator<Item = RuleId> + 'a {
        let outside = move |&at: &usize| {
            program.rules[at].head.relation == relation
                && self.of_rule[at].is_none()
                && !self.persists[at]
        };
        (0..program.rules.len()).filter(outside).map(|at| RuleId(at as u32))
    }

    /// Returns whether a stream is an input of a component. A relation that the component derives
    /// itself is an input only if messages carry it.
    pub fn is_input(&self, component: usize, stream: Carried) -> bool {
        let at = stream.relation.0 as usize;
        self.readers[at].contains(&component)
            && (self.sent[at] || self.of_relation[at] != Some(component))
    }

    /// Reports rules outside all components whose contribution to a stream may depend on message
    /// order.
    pub fn races_outside(
        &self,
        program: &Program,
        analysis: &Analysis,
        streams: &[Carried],
    ) -> Vec<Diagnostic> {
        let mut found = Vec::new();
        for stream in streams {
            let Some(rule) = self
                .rules_outside(program, stream.relation)
                .find(|&rule| !analysis.polarity.derived(rule).occurs)
            else {
                continue;
            };
            let name = &program.relation(stream.relation).name;
            let message = format!(
                "this rule for `{name}` belongs to no component, but what it derives may depend on message order"
            );
            found.push(
                Diagnostic::at(codes::RACE_OUTSIDE, program.rules[rule.0 as usize].span, message, "in no component")
                    .help(format!(
                        "add `{name}`, or the relations that this rule reads, to a component of the description"
                    )),
            );
        }
        found
    }
}

/// Returns the component that names each relation.
fn named(
    program: &Program,
    description: &Description,
    findings: &mut Vec<Diagnostic>,
) -> Vec<Option<usize>> {
    let mut heads = vec![false; program.relations.len()];
    for rule in &program.rules {
        heads[rule.head.relation.0 as usize] = true;
    }
    let known = || {
        program
            .relations
            .iter()
            .zip(&heads)
            .filter(|(_, heads)| **heads)
            .map(|(relation, _)| relation.name.as_str())
    };
    let mut owners = vec![None; program.relations.len()];
    let mut first = BTreeMap::new();
    for (component, described) in description.components.iter().enumerate() {
        for (name, span) in &described.rules {
            let Some(relation) =
                program.relation_named(name).filter(|relation| heads[relation.0 as usize])
            else {
                let message = format!(
                    "expected a relation that rules derive, found `{}`",
                    crate::flow::yaml::clipped(name)
                );
                let help = match nearest(name, known()) {
                    Some(near) => format!("did you mean `{near}`?"),
                    None => "a component consists of the rules that derive the relations it names"
                        .to_string(),
                };
                findings.push(
                    Diagnostic::at(codes::NO_SUCH_RULES, *span, message, "no rule derives it")
                        .help(help),
                );
                continue;
            };
            if let Some(before) = first.insert(relation, *span) {
                let message = format!("`{name}` is in two components");
                findings.push(
                    Diagnostic::at(codes::IN_TWO_COMPONENTS, *span, message, "second component")
                        .with(before, "first component")
                        .help("components cannot share rules: keep the relation in one of them"),
                );
                continue;
            }
            owners[relation.0 as usize] = Some(component);
        }
    }
    owners
}
