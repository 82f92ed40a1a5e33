//! Finds the async rules that feed each relation.
//!
//! Complete sets would need quadratic space, and readers want only the first few rules. So each set
//! has at most [`FeedingRules::SHOWN`] rules, those with the smallest numbers. Truncating early
//! loses nothing, because the first rules of a union are among the first rules of its parts. So one
//! pass over the strongly connected components of the dependency graph is sufficient.

use crate::dependency::Dependencies;
use dedalus::program::{Program, RelationId, RuleId, RuleKind};

/// The async rules whose messages influence a relation.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FeedingRules {
    /// The first rules in source order, at most [`FeedingRules::SHOWN`].
    pub rules: Vec<RuleId>,
    /// Whether there are more rules.
    pub more: bool,
}

impl FeedingRules {
    /// Maximum number of rules in a set.
    pub(crate) const SHOWN: usize = 8;

    /// Returns whether there are no such rules.
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    fn add(&mut self, rule: RuleId) {
        if let Err(position) = self.rules.binary_search(&rule) {
            self.rules.insert(position, rule);
        }
        if self.rules.len() > Self::SHOWN {
            self.rules.truncate(Self::SHOWN);
            self.more = true;
        }
    }

    /// Adds all rules of another set.
    pub fn join(&mut self, other: &FeedingRules) {
        for &rule in &other.rules {
            self.add(rule);
        }
        self.more |= other.more;
    }

    /// Returns the names of the message relations as text, such as `` `ack` and `vote` ``.
    pub fn names(&self, program: &Program) -> String {
        let mut names: Vec<String> = Vec::new();
        for &rule in &self.rules {
            let head = program.rules[rule].head.relation;
            let name = format!("`{}`", program.source_name(head));
            if !names.contains(&name) {
                names.push(name);
            }
        }
        if self.more {
            names.push("others".to_string());
        }
        join_with_and(&names)
    }
}

/// Joins names as in "a, b and c".
pub(crate) fn join_with_and(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [only] => only.clone(),
        [rest @ .., last] => format!("{} and {last}", rest.join(", ")),
    }
}

/// Finds for each relation the async rules whose messages influence it at the node where they
/// arrive. Indexed by [`RelationId`].
///
/// The search goes back along deductive and inductive rules, up to the first async rule on each
/// path. Paths through a relation for which `passes_on` returns false are ignored, and such a
/// relation has no rules in the result. The time is linear in the size of the program.
pub fn channels(
    program: &Program,
    dependencies: &Dependencies,
    passes_on: impl Fn(RelationId) -> bool,
) -> Vec<FeedingRules> {
    let is_followed = |head: RelationId, kind: RuleKind| kind != RuleKind::Async && passes_on(head);

    let mut by_relation = vec![FeedingRules::default(); program.relations.len()];
    for (id, rule) in RuleId::enumerate(&program.rules) {
        if rule.kind == RuleKind::Async && passes_on(rule.head.relation) {
            by_relation[rule.head.relation].add(id);
        }
    }

    // The members of a component share their rules, and inherit the rules of every relation that a
    // member reads.
    for members in
        dependencies.components_where(|head, dependency| is_followed(head, dependency.kind))
    {
        let mut joined = FeedingRules::default();
        for &member in &members {
            joined.join(&by_relation[member]);
            for (read, dependency) in dependencies.edges_into(member) {
                if is_followed(member, dependency.kind) {
                    joined.join(&by_relation[read]);
                }
            }
        }
        for member in members {
            by_relation[member] = joined.clone();
        }
    }
    by_relation
}
