//! Where each relation and each rule comes from.
//!
//! Shorthands add *helpers* such as `entry_row` or `may put`, whose names mean nothing to the
//! author. So messages, traces and JSON either leave them out, or use [`Program::source_name`].

use super::{ConnectionPart, Program, RelationId, Rule};
use serde::{Deserialize, Serialize};

/// Who has introduced a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RelationOrigin {
    /// The author.
    Written,
    /// A ready-made property, for its own use.
    ReadyMade,
    /// A shorthand, for the sake of this relation, which may be a helper too.
    Helper(HelperKind, RelationId),
    /// A lemma, an assumption, a stated outcome or a fact with a body, whose matches it has.
    Premise,
    /// Watershed, for no relation in particular.
    Internal,
}

/// What a helper is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum HelperKind {
    /// It has the updates of one kind to a table, or with `None`, the next values of a column.
    Table(Option<TableUpdate>),
    /// It has the matches of a rule with `once`, in this step or in the previous one.
    Once,
    /// A lemma reads through it what the `once` rules of a message remember.
    OnceMemory,
    /// It evaluates a part of a `forall`.
    Forall,
    /// It evaluates a part of a comprehension.
    Comprehension(ComprehensionPart),
    /// It has the offers of a rule with `may` or `must`, or the timers that a rule cancels.
    Environment,
    /// It is a part of connections, or of a timer that awaits an answer.
    Connection(ConnectionPart),
    /// It checks a `key`, a `seal`, a `lemma`, a `converge` or a stated outcome.
    Check(CheckPart),
}

/// What a rule does to a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum TableUpdate {
    /// It writes a whole row.
    Row,
    /// It removes the row of a key.
    Deletion,
    /// It writes one column, given by its index among the columns after `->`.
    Column(usize),
}

/// The two helpers of a comprehension such as `{X for member(K, X)}`. Apart from the last one,
/// their columns are the variables that it shares with its rule, here `K`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ComprehensionPart {
    /// Merges the elements into a set, and so has no fact if there are none. It has a single rule.
    Elements,
    /// Has the value of the comprehension, even if that is `{}`. Only its rules read the elements.
    Value,
}

/// What a helper contributes to the check of a declaration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum CheckPart {
    /// The violations of a `key`.
    Key,
    /// The violations of a `seal`.
    Seal,
    /// The differences that a `converge` forbids.
    Convergence,
    /// The facts of all steps so far, which a lemma reads.
    Seen,
    /// Other facts that the check copies or remembers.
    Memory,
}

/// Where a rule comes from, apart from its [position](Rule::span). The default suits a rule that
/// an engine adds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleOrigin {
    /// How much of it the author has written.
    pub part: RulePart,
    /// Its index among the items of the program without shorthands, if it is one of them.
    pub item: Option<usize>,
    /// Whether the written item is in a ready-made property, instead of a file of the user.
    pub is_ready_made: bool,
}

impl RuleOrigin {
    /// Returns the origin of a rule whose item is not known yet.
    pub fn of_part(part: RulePart) -> Self {
        RuleOrigin { part, ..RuleOrigin::default() }
    }
}

/// Which part of a written item a rule evaluates.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum RulePart {
    /// The written body. The head may be a helper.
    Body,
    /// A `forall` or a comprehension in it.
    NestedBody,
    /// None: the whole rule is generated, like the one that carries a table to the next step.
    #[default]
    Bookkeeping,
}

impl RelationOrigin {
    /// Returns what a helper is for, or `None` for any other relation.
    pub fn helper_kind(self) -> Option<HelperKind> {
        if let RelationOrigin::Helper(kind, _) = self { Some(kind) } else { None }
    }

    /// Returns the relation that a helper serves, or `None` for any other relation.
    pub fn owner(self) -> Option<RelationId> {
        if let RelationOrigin::Helper(_, owner) = self { Some(owner) } else { None }
    }

    /// Returns whether the relation checks a declaration, and so is no part of the protocol.
    pub fn checks_declaration(self) -> bool {
        matches!(self, RelationOrigin::Helper(HelperKind::Check(_), _))
    }
}

impl Rule {
    /// Returns whether the author has written its body.
    pub fn has_written_body(&self) -> bool {
        self.origin.part == RulePart::Body
    }
}

impl Program {
    /// Returns `None` for a relation that only an engine's copy of the program has, like those in
    /// the explanations of synchronous rounds.
    fn origin(&self, relation: RelationId) -> Option<RelationOrigin> {
        self.relations.get(relation.0 as usize).map(|relation| relation.origin)
    }

    /// Returns whether a relation was generated. That includes the [hidden](Self::is_hidden) ones.
    pub fn is_helper(&self, relation: RelationId) -> bool {
        self.origin(relation).is_some_and(|origin| origin != RelationOrigin::Written)
    }

    /// Iterates over the generated relations.
    pub fn helpers(&self) -> impl Iterator<Item = RelationId> + Clone {
        self.relation_ids().filter(|&id| self.is_helper(id))
    }

    /// Returns what a helper is for, if it serves a particular relation.
    pub fn helper_kind(&self, relation: RelationId) -> Option<HelperKind> {
        self.origin(relation)?.helper_kind()
    }

    /// Returns whether a relation is a [`HelperKind::Check`].
    pub fn checks_declaration(&self, relation: RelationId) -> bool {
        self.origin(relation).is_some_and(RelationOrigin::checks_declaration)
    }

    /// Returns whether a relation merges the elements of a comprehension.
    pub fn collects_elements(&self, relation: RelationId) -> bool {
        self.helper_kind(relation) == Some(HelperKind::Comprehension(ComprehensionPart::Elements))
    }

    /// Returns whether the last column of a relation is the value of a comprehension.
    pub fn is_comprehension_value(&self, relation: RelationId) -> bool {
        self.helper_kind(relation) == Some(HelperKind::Comprehension(ComprehensionPart::Value))
    }

    /// Returns the table and the kind of update, if a helper has the updates to a table.
    pub fn table_update(&self, helper: RelationId) -> Option<(RelationId, TableUpdate)> {
        match self.origin(helper)? {
            RelationOrigin::Helper(HelperKind::Table(Some(update)), table) => Some((table, update)),
            _ => None,
        }
    }

    /// Iterates over the results of [`Self::table_update`].
    pub fn table_updates(&self) -> impl Iterator<Item = (RelationId, TableUpdate)> {
        self.helpers().filter_map(|helper| self.table_update(helper))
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
        if let Some(owner) = self.relation(relation).origin.owner() {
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
            Some(HelperKind::Comprehension(_)) => format!("a comprehension in `{name}`"),
            Some(HelperKind::Once) => format!("the body of `once {name}`"),
            Some(HelperKind::OnceMemory) => format!("the memory of `once {name}`"),
            Some(HelperKind::Table(_) | HelperKind::Environment | HelperKind::Check(_))
            | Some(HelperKind::Connection(_))
            | None => format!("`{name}`"),
        }
    }
}
