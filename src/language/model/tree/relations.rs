//! The relations of a tree, and what the text says about each.

use super::names::FreshNames;
use dedalus::diagnostic::typos::{MAX_NAME_BYTES, nearest};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::columns::Columns;
use dedalus::program::{HelperKind, RelationId, RelationOrigin};
use dedalus::source::Span;
use rustc_hash::FxHashMap;
use std::ops::{Index, IndexMut};
use syntax::ast::{MergeType, Name};

/// Only so many unknown names get a suggestion, which keeps the time linear in the size of a
/// program.
const MAX_SUGGESTIONS: usize = 16;

/// What the text says about a relation, with positions for diagnostics.
#[derive(Debug, Clone)]
pub struct RelationEntry {
    /// Its name.
    pub name: String,
    /// The number of columns, without the location.
    pub arity: usize,
    /// Who has introduced it.
    pub origin: RelationOrigin,
    /// Whether it is the built-in `node/1`.
    pub builtin: bool,
    /// How its last column merges, and the position of its name in that declaration.
    pub merge: Option<(MergeType, Span)>,
    /// The names of its columns, if it is a table.
    pub table: Option<Columns>,
    /// Its facts in the text.
    pub given: GivenFacts,
    /// The head of the first rule that derives it.
    pub first_head: Option<Span>,
    /// The first occurrence of its name.
    pub span: Span,
}

/// What the facts and declarations in the text say about a relation. Facts with a body and `maybe`
/// facts count even if they yield nothing, and no other instance changes any of this. So a relation
/// has the same kind in all instances.
#[derive(Debug, Clone, Default)]
pub struct GivenFacts {
    /// The first fact.
    pub first: Option<Span>,
    /// Whether one has no `@`.
    pub has_static: bool,
    /// Whether one has a location.
    pub has_located: bool,
    /// Whether one has `@1`.
    pub has_first_step: bool,
    /// Whether one has any other suffix, such as `@2`.
    pub has_later: bool,
    /// Whether one has a body, or `assume fixed` names the relation.
    pub is_pinned: bool,
    /// Whether one has `maybe` or an unknown constant.
    pub has_unknown: bool,
    /// Its name in an `input` declaration.
    pub declared_input: Option<Span>,
    /// Its name in an `event` declaration.
    pub declared_event: Option<Span>,
}

impl GivenFacts {
    /// Returns the position of a fact, or of an `input` or `event` declaration, which shows that
    /// the relation can have facts that no rule derives.
    pub fn position(&self) -> Option<Span> {
        self.first.or(self.declared_input).or(self.declared_event)
    }

    /// Returns whether a fact has `@`.
    pub fn has_timed(&self) -> bool {
        self.has_first_step || self.has_later
    }

    /// Returns whether they make the relation an event relation, if it is an input.
    pub fn are_events(&self) -> bool {
        self.has_timed() || self.declared_event.is_some()
    }

    /// Returns whether proofs take the facts as written, even if the relation is an input. With an
    /// unknown fact they do not, because a proof must cover every valuation.
    pub fn are_fixed(&self) -> bool {
        self.is_pinned && !self.has_unknown
    }
}

/// The relations of a tree, indexed by [`RelationId`].
#[derive(Debug, Clone)]
pub struct Relations {
    entries: Vec<RelationEntry>,
    /// The built-in `node/1` is missing here, because a relation can have the same name.
    by_name: FxHashMap<String, RelationId>,
    node: Option<RelationId>,
    fresh_names: FreshNames,
}

impl Relations {
    /// Creates an empty table, whose helpers get their names from `fresh_names`.
    pub(crate) fn new(fresh_names: FreshNames) -> Self {
        Relations { entries: Vec::new(), by_name: FxHashMap::default(), node: None, fresh_names }
    }

    /// Iterates over the identifiers.
    pub fn ids(&self) -> impl Iterator<Item = RelationId> + use<> {
        RelationId::range(self.entries.len())
    }

    /// Returns all entries.
    pub fn entries(&self) -> &[RelationEntry] {
        &self.entries
    }

    /// Finds a relation by name. The built-in `node/1` is not found.
    pub fn named(&self, name: &str) -> Option<RelationId> {
        self.by_name.get(name).copied()
    }

    /// Returns whether the last column of a relation merges.
    pub fn merges(&self, relation: RelationId) -> bool {
        self[relation].merge.is_some()
    }

    /// Returns the name of a relation as an author would write it at `span`.
    pub(crate) fn name_at(&self, relation: RelationId, span: Span) -> Name {
        Name { text: self[relation].name.clone(), span }
    }

    /// Finds a written relation, or adds it with this arity.
    pub(crate) fn intern(&mut self, name: &Name, arity: usize) -> RelationId {
        self.named(&name.text).unwrap_or_else(|| {
            self.add(name.text.clone(), arity, RelationOrigin::Written, name.span)
        })
    }

    /// Returns the built-in `node/1`, and adds it if necessary.
    pub(crate) fn node(&mut self, span: Span) -> RelationId {
        let entry = RelationEntry::new("node".to_string(), 1, RelationOrigin::Written, span);
        self.node.unwrap_or_else(|| self.push(RelationEntry { builtin: true, ..entry }))
    }

    /// Adds a relation under exactly this name.
    pub(crate) fn add(
        &mut self,
        name: String,
        arity: usize,
        origin: RelationOrigin,
        span: Span,
    ) -> RelationId {
        self.push(RelationEntry::new(name, arity, origin, span))
    }

    /// Adds a helper of `owner`, with an unused name such as `owner_suffix`.
    pub(crate) fn add_helper(
        &mut self,
        kind: HelperKind,
        owner: RelationId,
        suffix: &str,
        arity: usize,
    ) -> RelationId {
        let name = self.fresh_names.fresh(&format!("{}_{suffix}", self.entries[owner].name));
        self.add(name, arity, RelationOrigin::Helper(kind, owner), self[owner].span)
    }

    /// Adds a relation that serves none in particular, with an unused name such as `wanted`.
    pub(crate) fn add_internal(&mut self, wanted: &str, arity: usize, span: Span) -> RelationId {
        let name = self.fresh_names.fresh(wanted);
        self.add(name, arity, RelationOrigin::Internal, span)
    }

    /// Returns the table of only these entries, to which no helper can be added.
    pub(crate) fn of(entries: impl IntoIterator<Item = RelationEntry>) -> Self {
        let mut relations = Relations::new(FreshNames::default());
        for entry in entries {
            relations.push(entry);
        }
        relations
    }

    /// Appends an entry. If its name is in use, that name keeps its first meaning.
    fn push(&mut self, entry: RelationEntry) -> RelationId {
        let id = RelationId::new(self.entries.len());
        if entry.builtin {
            self.node = Some(id);
        } else {
            self.by_name.entry(entry.name.clone()).or_insert(id);
        }
        self.entries.push(entry);
        id
    }

    /// Finds the relation that a declaration with this keyword names, or reports that there is
    /// none.
    pub(crate) fn find(
        &self,
        name: &Name,
        keyword: &str,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<RelationId> {
        let id = self.named(&name.text);
        if id.is_none() {
            let message =
                format!("`{keyword}` names `{name}`, but the program has no such relation");
            let mut error = Diagnostic::at(codes::UNKNOWN_RELATION, name.span, message, "unknown");
            if name.text == "node" && self.node.is_some() {
                error = error.help("the built-in `node/1` cannot be declared");
            }
            self.report_unknown(&name.text, error, diagnostics);
        }
        id
    }

    /// Reports a problem with an unknown name, and suggests a similar one.
    pub(crate) fn report_unknown(
        &self,
        name: &str,
        mut problem: Diagnostic,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        if diagnostics.len() < MAX_SUGGESTIONS && name.len() <= MAX_NAME_BYTES {
            let defined = self.entries.iter().filter(|entry| {
                entry.origin == RelationOrigin::Written
                    && (entry.first_head.is_some() || entry.given.position().is_some())
            });
            let others = defined.map(|entry| entry.name.as_str());
            problem
                .help
                .extend(nearest(name, others).map(|near| format!("did you mean `{near}`?")));
        }
        diagnostics.push(problem);
    }
}

impl RelationEntry {
    fn new(name: String, arity: usize, origin: RelationOrigin, span: Span) -> Self {
        let given = GivenFacts::default();
        RelationEntry {
            name,
            arity,
            origin,
            builtin: false,
            merge: None,
            table: None,
            given,
            first_head: None,
            span,
        }
    }
}

impl Index<RelationId> for Relations {
    type Output = RelationEntry;

    fn index(&self, id: RelationId) -> &RelationEntry {
        &self.entries[id]
    }
}

impl IndexMut<RelationId> for Relations {
    fn index_mut(&mut self, id: RelationId) -> &mut RelationEntry {
        &mut self.entries[id]
    }
}
