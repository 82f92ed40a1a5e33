//! Tables: state with a key, whose rows persist until a rule changes them.
//!
//! Each rule for a table becomes a deductive rule for a relation of its own: new rows, removed
//! keys, or new values of one column. These relations say what changes in this step. Generated
//! rules then derive the rows of the next step:
//!
//! ```text
//! table account(owner -> balance, tier);
//! account(A, balance: B - X)@next :- withdraw(A, X), account(A, B, _);
//!
//! account_balance(A, B - X) :- withdraw(A, X), account(A, B, _);
//! account_next_balance(Owner, Balance) :- account_balance(Owner, Balance);
//! account_next_balance(Owner, Balance) :-
//!     account(Owner, Balance, _), notin account_balance(Owner, _);
//! account(Owner, Balance, Tier)@next :-
//!     account(Owner, _, Tier), account_next_balance(Owner, Balance);
//! key account(Owner, _, _);
//! ```
//!
//! So two rules that change different columns of a row do not conflict. Two values for one column
//! give two rows with the same key, which the `key` declaration forbids. A row that is removed and
//! changed in the same step is removed.

use crate::tree::build::Builder;
use crate::tree::visit::Visit;
use crate::tree::{
    Action, Atom, Clause, ItemKind, Literal, LiteralKind, Promise, PromiseKind, Relations, Tree,
};
use dedalus::program::{HelperKind, RelationId, TableUpdate};
use dedalus::source::Span;
use std::collections::BTreeMap;
use syntax::ast::{Name, TermKind};

/// The tables of a program.
pub(super) struct Tables(BTreeMap<RelationId, Table>);

/// A table with its helpers, of which each exists only if a rule needs it.
struct Table {
    relation: RelationId,
    /// The variables that stand for the key in generated rules.
    key: Vec<TermKind>,
    /// The columns outside the key.
    columns: Vec<Column>,
    /// `account_row`: the rows that are written as a whole.
    new_rows: Option<RelationId>,
    /// `account_deleted`: the keys of deleted rows.
    deleted_keys: Option<RelationId>,
}

struct Column {
    name: String,
    /// The variable that stands for it in generated rules.
    variable: TermKind,
    /// `account_balance`: the values that rules write to it by name.
    new_values: Option<RelationId>,
}

impl Tables {
    /// Adds the helpers for the kinds of update that the rules use.
    pub(super) fn new(tree: &mut Tree) -> Self {
        let mut tables = BTreeMap::new();
        for relation in tree.relations.ids() {
            let Some(declared) = tree.relations[relation].table.clone() else { continue };
            let writers = tree.clauses().filter(|clause| clause.head.relation == relation);
            let updates = Vec::from_iter(writers.flat_map(|clause| updates(&clause.action)));
            let mut helper = |update, suffix: &str, arity| {
                let kind = HelperKind::Table(Some(update));
                let is_needed = updates.contains(&update);
                is_needed.then(|| tree.relations.add_helper(kind, relation, suffix, arity))
            };

            let (key, values) = declared.names.split_at(declared.keys.unwrap_or(0));
            let new_rows = helper(TableUpdate::Row, "row", declared.names.len());
            let deleted_keys = helper(TableUpdate::Deletion, "deleted", key.len());
            let columns = values.iter().enumerate().map(|(index, name)| Column {
                name: name.clone(),
                variable: TermKind::Variable(column_variable(name)),
                new_values: helper(TableUpdate::Column(index), name, key.len() + 1),
            });
            let columns = columns.collect();
            let key = key.iter().map(|name| TermKind::Variable(column_variable(name))).collect();
            tables.insert(relation, Table { relation, key, columns, new_rows, deleted_keys });
        }
        Tables(tables)
    }

    /// Turns a rule that changes a table into one rule for each helper that it writes to.
    pub(super) fn update(&self, clause: Clause) -> Vec<ItemKind> {
        // The declaration has another number of columns than an earlier atom, which is an error.
        let Some(table) = self.0.get(&clause.head.relation) else { return Vec::new() };

        let mut items = Vec::new();
        for (position, update) in updates(&clause.action).into_iter().enumerate() {
            let mut part = Clause { action: Action::Derive, ..clause.clone() };
            let helper = match update {
                TableUpdate::Row => table.new_rows,
                TableUpdate::Deletion => table.deleted_keys,
                TableUpdate::Column(index) => {
                    keep_one_value(&mut part, table.key.len(), position);
                    table.columns[index].new_values
                }
            };
            part.head.relation = helper.expect("each update has a helper");
            items.push(ItemKind::Clause(part));
        }
        items
    }

    /// Returns what the declaration of a table at `span` stands for: the rules for its next step,
    /// and its key.
    pub(super) fn next_step(
        &self,
        name: &Name,
        span: Span,
        relations: &mut Relations,
    ) -> Vec<ItemKind> {
        let Some(table) = relations.named(&name.text).and_then(|id| self.0.get(&id)) else {
            return Vec::new();
        };

        let rows = Rows { table, build: Builder(span) };
        let has_column_updates = table.columns.iter().any(|column| column.new_values.is_some());
        let mut items = if has_column_updates { rows.by_column(relations) } else { rows.by_row() };
        // A key of all columns would promise nothing.
        if !table.columns.is_empty() {
            let kind = PromiseKind::Key { is_implicit: true };
            let subject = rows.any(table.relation);
            items.push(ItemKind::Promise(Promise { subject, kind, violations: None }));
        }
        items
    }
}

fn updates(action: &Action) -> Vec<TableUpdate> {
    match action {
        Action::WriteRow => vec![TableUpdate::Row],
        Action::DeleteRow => vec![TableUpdate::Deletion],
        Action::UpdateRow(columns) => columns.iter().copied().map(TableUpdate::Column).collect(),
        _ => Vec::new(),
    }
}

/// Removes the values from an update except for the one at `position`, and with them the
/// comprehensions that they had.
fn keep_one_value(clause: &mut Clause, key_length: usize, position: usize) {
    let mut others = clause.head.columns.split_off(key_length);
    clause.head.columns.push(others.remove(position));

    let in_others = others.variables();
    clause.body.retain(|literal| match &literal.kind {
        LiteralKind::Comprehension(it) => it.variable.variables().is_disjoint(&in_others),
        _ => true,
    });
}

/// Builds the atoms and rules of one table.
struct Rows<'t> {
    table: &'t Table,
    build: Builder,
}

impl Rows<'_> {
    /// Returns the rules for the next step if rows are only written as a whole.
    fn by_row(&self) -> Vec<ItemKind> {
        let mut old_row = vec![self.full(self.table.relation).holds()];
        let mut items = Vec::new();
        if let Some(new_rows) = self.table.new_rows {
            items.push(self.next_row(vec![self.full(new_rows).holds()]));
            old_row.push(self.any(new_rows).absent());
        }
        items.push(self.next_row(old_row));
        items
    }

    /// Returns rules that compute each changing column separately, and one that joins the columns
    /// into the rows of the next step.
    fn by_column(&self, relations: &mut Relations) -> Vec<ItemKind> {
        let Table { relation, ref key, ref columns, new_rows, .. } = *self.table;
        let can_change = |index: usize| new_rows.is_some() || columns[index].new_values.is_some();

        let mut items = Vec::new();
        let mut body = Vec::new();
        if new_rows.is_none() {
            // The row must exist already, and supplies the columns that never change.
            body.push(self.partial(relation, |index| !can_change(index)).holds());
        }
        for (index, column) in columns.iter().enumerate().filter(|&(index, _)| can_change(index)) {
            let suffix = format!("next_{}", column.name);
            let helper =
                relations.add_helper(HelperKind::Table(None), relation, &suffix, key.len() + 1);
            let next_value = self.cell(helper, &column.variable);
            for source in self.sources_of_value(index) {
                items.push(self.build.derive(next_value.clone(), source));
            }
            body.push(next_value.holds());
        }

        items.push(self.next_row(body));
        items
    }

    /// Returns the bodies that give a column its next value: a new value if there is one, and
    /// otherwise the old one.
    fn sources_of_value(&self, index: usize) -> Vec<Vec<Literal>> {
        let Table { relation, new_rows, .. } = *self.table;
        let column = &self.table.columns[index];
        let read_column = |rows| self.partial(rows, |candidate| candidate == index).holds();

        let mut sources = Vec::new();
        let mut old_value = vec![read_column(relation)];
        if let Some(new_values) = column.new_values {
            let mut new_value = vec![self.cell(new_values, &column.variable).holds()];
            if new_rows.is_some() {
                // An update of a single column must not create a row. If whole rows are written
                // too, the join in `by_column` does not require an old row, so this rule must.
                new_value.push(self.any(relation).holds());
            }
            sources.push(new_value);
            old_value.push(self.cell(new_values, &TermKind::Anonymous).absent());
        }
        if let Some(new_rows) = new_rows {
            sources.push(vec![read_column(new_rows)]);
            old_value.push(self.any(new_rows).absent());
        }
        sources.push(old_value);
        sources
    }

    /// Returns the rule by which the row that a body binds is in the table, unless it is deleted.
    fn next_row(&self, mut body: Vec<Literal>) -> ItemKind {
        if let Some(deleted_keys) = self.table.deleted_keys {
            body.push(self.build.atom(deleted_keys, &self.table.key).absent());
        }
        self.build.store(self.full(self.table.relation), body)
    }

    /// Returns an atom such as `relation(Owner, Balance, Tier)`.
    fn full(&self, relation: RelationId) -> Atom {
        self.partial(relation, |_| true)
    }

    /// Returns an atom such as `relation(Owner, _, _)`.
    fn any(&self, relation: RelationId) -> Atom {
        self.partial(relation, |_| false)
    }

    /// Returns an atom that binds the key and the selected columns, such as
    /// `relation(Owner, _, Tier)`.
    fn partial(&self, relation: RelationId, is_selected: impl Fn(usize) -> bool) -> Atom {
        let mut terms = self.table.key.clone();
        for (index, column) in self.table.columns.iter().enumerate() {
            terms.push(if is_selected(index) {
                column.variable.clone()
            } else {
                TermKind::Anonymous
            });
        }
        self.build.atom(relation, &terms)
    }

    /// Returns an atom with the key and one more argument, such as `relation(Owner, Balance)`.
    fn cell(&self, relation: RelationId, value: &TermKind) -> Atom {
        self.build.atom(relation, &[&self.table.key[..], std::slice::from_ref(value)].concat())
    }
}

/// Returns the variable for a column: its name with an upper-case first letter.
pub(crate) fn column_variable(column: &str) -> String {
    let mut letters = column.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}
