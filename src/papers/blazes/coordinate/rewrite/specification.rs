//! Tells the rules that state properties from those of the protocol.
//!
//! A rewrite that edits the former answers another question. With a seal,
//! `lost() :- acked(), notin stored()` never fires, although the bug remains. Without its `@next`,
//! `old(X)@next :- value(X)` turns "the value never changes" into a tautology.
//!
//! The language does not mark such rules. So in a program with properties, the protocol is only
//! what messages, timers, outputs and choices depend on.

use dedalus::program::{Program, Rule, RuleKind};

/// The part of a program that seals must leave alone.
#[derive(Debug)]
pub(super) struct Specification {
    /// Indexed by relation.
    is_protocol: Vec<bool>,
}

impl Specification {
    /// Finds the specification, which is empty if the program has no properties.
    pub(super) fn of(program: &Program) -> Self {
        if program.properties.is_empty() {
            return Specification { is_protocol: vec![true; program.relations.len()] };
        }

        let sends = program.rules.iter().filter(|rule| rule.kind == RuleKind::Async);
        let mut effects = Vec::from_iter(sends.map(|rule| rule.head.relation));
        effects.extend(&program.choices);
        if program.asks_for_confluence() {
            effects.extend(&program.outputs);
        }
        effects.retain(|&id| program.properties.iter().all(|property| property.relation != id));

        let mut is_protocol = program.cone_of_influence(effects.into_iter());
        for property in &program.properties {
            is_protocol[property.relation] = false;
        }
        Specification { is_protocol }
    }

    /// Returns whether a rule belongs to the specification.
    pub(super) fn contains(&self, rule: &Rule) -> bool {
        !self.is_protocol[rule.head.relation]
    }
}
