//! Traces generated relations back to what the author wrote.
//!
//! Shorthands add *helpers* such as `entry_row` or `may put`, whose names mean nothing to the
//! author. So messages, traces and JSON either leave them out, or use [`Program::source_name`].

use super::{HelperKind, Program, RelationId, Rule};

impl Program {
    /// Returns whether a relation was generated. That includes the [hidden](Self::is_hidden) ones.
    pub fn is_helper(&self, relation: RelationId) -> bool {
        self.helpers.contains(&relation)
    }

    /// Returns the shorthand that a helper implements, if it serves a particular relation.
    pub fn helper_kind(&self, relation: RelationId) -> Option<HelperKind> {
        self.helper_origins.get(&relation).map(|&(kind, _)| kind)
    }

    /// Returns whether `once` has generated a relation, for its body or for what it has sent.
    pub fn is_helper_of_once(&self, relation: RelationId) -> bool {
        self.helper_kind(relation) == Some(HelperKind::Once)
    }

    /// Returns whether a rule is the one that sends the messages of a `once` rule.
    pub fn sends_once(&self, rule: &Rule) -> bool {
        rule.negative.iter().any(|atom| self.is_helper_of_once(atom.relation))
    }

    /// Returns the relation that a helper serves, such as the table that it updates, or the head of
    /// the rule with its `forall`. Any other relation is returned as it is.
    pub fn source_relation(&self, relation: RelationId) -> RelationId {
        if let Some(&(_, owner)) = self.helper_origins.get(&relation) {
            return self.source_relation(owner);
        }
        let Some(&original) = self.environment.hidden.get(&relation) else { return relation };
        if original != relation {
            return self.source_relation(original);
        }

        // This is a view, which stands for the body of an observer rule.
        let reader = self.observers.iter().find(|rule| rule.reads().any(|read| read == relation));
        reader.map_or(relation, |rule| self.source_relation(rule.head.relation))
    }

    /// Returns the name of the [source relation](Self::source_relation).
    pub fn source_name(&self, relation: RelationId) -> &str {
        &self.relation(self.source_relation(relation)).name
    }

    /// Names a relation in a sentence: "`vote`", or for a helper, "a `forall` in `done`".
    pub fn describe_relation(&self, relation: RelationId) -> String {
        let name = self.source_name(relation);
        match self.helper_kind(relation) {
            Some(HelperKind::Forall) => format!("a `forall` in `{name}`"),
            Some(HelperKind::Comprehension) => format!("a comprehension in `{name}`"),
            Some(HelperKind::Once) => format!("the body of `once {name}`"),
            Some(HelperKind::OnceMemory) => format!("the memory of `once {name}`"),
            Some(HelperKind::Table | HelperKind::Environment | HelperKind::Property) | None => {
                format!("`{name}`")
            }
        }
    }
}
