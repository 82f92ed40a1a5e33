//! Rules in a form that is easy to compare, edit and print.
//!
//! Unlike the resolved program, a *clause* keeps the author's names. Unlike the syntax tree, it has
//! no positions, stores expressions as text, and keeps the location of an atom apart from its
//! columns in both spellings, `p(#L, X)` and `p(L, X)`.

use dedalus::program::{RuleKind, Spelling};
use model::tree::visit::Visit;
use questions::rewrite::names::fresh_name;
use syntax::ast::{self, Argument, Expr, ExprKind, LiteralKind, TermKind, Time};

use std::collections::{BTreeMap, BTreeSet};

/// A column of an atom, or its location.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Column {
    /// `_`
    Any,
    /// A variable.
    Variable(String),
    /// A constant, as text.
    Constant(String),
    /// Another expression or an aggregate, as text, with its variables.
    Computed { text: String, variables: Vec<String> },
}

impl Column {
    /// Returns the variable with this name.
    pub fn variable(name: impl Into<String>) -> Self {
        Column::Variable(name.into())
    }

    /// Returns the default variable for the column with this index: `X1` for 0, and so on.
    pub fn numbered(index: usize) -> Self {
        Column::Variable(format!("X{}", index + 1))
    }

    /// Returns whether the column is just a variable.
    pub fn is_variable(&self) -> bool {
        matches!(self, Column::Variable(_))
    }

    /// Returns whether the column is a constant, or one of the `bound` variables.
    pub fn is_bound(&self, bound: &BTreeSet<String>) -> bool {
        match self {
            Column::Constant(_) => true,
            Column::Variable(name) => bound.contains(name),
            Column::Any | Column::Computed { .. } => false,
        }
    }

    /// Returns the column as the program writes it.
    pub fn text(&self) -> &str {
        match self {
            Column::Any => "_",
            Column::Variable(text) | Column::Constant(text) | Column::Computed { text, .. } => text,
        }
    }

    /// Returns the variables that occur in the column.
    pub fn variables(&self) -> &[String] {
        match self {
            Column::Variable(name) => std::slice::from_ref(name),
            Column::Computed { variables, .. } => variables,
            Column::Any | Column::Constant(_) => &[],
        }
    }

    fn from_term(kind: &TermKind) -> Self {
        match kind {
            TermKind::Anonymous => Column::Any,
            TermKind::Variable(name) => Column::Variable(name.clone()),
            TermKind::Constant(_) | TermKind::Unknown(_) => Column::Constant(kind.to_string()),
            // This is no constant, because it differs between nodes.
            TermKind::OwnNode => Column::Computed { text: kind.to_string(), variables: Vec::new() },
        }
    }

    fn from_argument(argument: &Argument) -> Self {
        match argument {
            Argument::Expr(Expr { kind: ExprKind::Term(kind), .. }) => Column::from_term(kind),
            Argument::Expr(expr) => {
                Column::Computed { text: argument.to_string(), variables: variables(expr) }
            }
            Argument::Aggregate(aggregate) => {
                let names = aggregate.variables.iter().chain(&aggregate.keys);
                Column::Computed {
                    text: argument.to_string(),
                    variables: names.map(|name| name.text.clone()).collect(),
                }
            }
        }
    }
}

fn variables(expr: &Expr) -> Vec<String> {
    let mut names = Vec::new();
    expr.read(&mut |part| names.extend(part.variable().map(str::to_string)));
    names
}

/// An atom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextAtom {
    /// The name of the relation.
    pub relation: String,
    /// The location. `None` if it is not written. Then it is the location of the rule's
    /// body.
    pub location: Option<Column>,
    /// The columns without the location.
    pub columns: Vec<Column>,
    /// Whether `exact` stands before it.
    pub exact: bool,
}

impl TextAtom {
    /// Creates an atom at the location of the rule's body.
    pub fn new(relation: impl Into<String>, columns: Vec<Column>) -> Self {
        TextAtom { relation: relation.into(), location: None, columns, exact: false }
    }

    /// Reads an atom of a program.
    pub fn read(atom: &ast::Atom, spelling: Spelling) -> Self {
        let mut columns: Vec<Column> = atom.arguments.iter().map(Column::from_argument).collect();
        let location = match spelling {
            Spelling::Hash => atom.named_location().map(|term| Column::from_term(&term.kind)),
            Spelling::FirstColumn if columns.is_empty() => None,
            Spelling::FirstColumn => Some(columns.remove(0)),
        };

        TextAtom { relation: atom.name.text.clone(), location, columns, exact: atom.exact }
    }

    /// Returns the variables of the location and the columns.
    pub(crate) fn all_variables(&self) -> impl Iterator<Item = &String> {
        self.location.iter().chain(&self.columns).flat_map(Column::variables)
    }

    /// Returns whether the atom says nothing about its node, unlike `p(#a, X)` and `p(#L, L)`.
    pub(crate) fn matches_any_node(&self) -> bool {
        match &self.location {
            None | Some(Column::Any) => true,
            Some(location @ Column::Variable(_)) => !self.columns.contains(location),
            Some(Column::Constant(_) | Column::Computed { .. }) => false,
        }
    }

    /// Returns the variables of the columns, without the location.
    pub fn variables(&self) -> impl Iterator<Item = &String> {
        self.columns.iter().flat_map(Column::variables)
    }

    /// Returns whether the columns are distinct variables.
    pub fn has_distinct_variables(&self) -> bool {
        let names: BTreeSet<&Column> = self.columns.iter().collect();
        names.len() == self.columns.len() && self.columns.iter().all(Column::is_variable)
    }

    /// Returns whether an expression occurs in the columns.
    pub fn is_computed(&self) -> bool {
        self.columns.iter().any(|column| matches!(column, Column::Computed { .. }))
    }

    /// Returns the atom with other names for its variables.
    pub fn renamed(&self, names: &BTreeMap<&String, &Column>) -> TextAtom {
        let renamed = |column: &Column| match column {
            Column::Variable(name) => {
                names.get(name).map_or_else(|| column.clone(), |&new| new.clone())
            }
            _ => column.clone(),
        };
        TextAtom { columns: self.columns.iter().map(renamed).collect(), ..self.clone() }
    }

    /// Returns the atom with a variable for each `_` and each expression. The variables are not in
    /// `names`.
    pub(crate) fn with_named_columns(&self, names: &BTreeSet<String>) -> TextAtom {
        let names: BTreeSet<String> = names.iter().chain(self.all_variables()).cloned().collect();
        let columns = self.columns.iter().enumerate().map(|(index, column)| match column {
            Column::Any | Column::Computed { .. } => {
                Column::Variable(fresh_name(&format!("X{}", index + 1), &names))
            }
            _ => column.clone(),
        });
        TextAtom { columns: columns.collect(), ..self.clone() }
    }

    /// Returns the atom with another name of its relation.
    pub(crate) fn with_relation(&self, relation: impl Into<String>) -> TextAtom {
        TextAtom { relation: relation.into(), ..self.clone() }
    }

    /// Returns the atom with another location.
    pub fn with_location(self, location: Option<Column>) -> TextAtom {
        TextAtom { location, ..self }
    }

    /// Returns the atom with `_` in all columns except those with these indexes.
    pub(crate) fn masked(mut self, kept: &BTreeSet<usize>) -> TextAtom {
        for (index, column) in self.columns.iter_mut().enumerate() {
            if !kept.contains(&index) {
                *column = Column::Any;
            }
        }
        self
    }

    fn text(&self, here: &Column, spelling: Spelling) -> String {
        let location = match (spelling, &self.location) {
            (Spelling::Hash, None) => None,
            (Spelling::Hash, Some(location)) => Some(format!("#{}", location.text())),
            (Spelling::FirstColumn, location) => {
                Some(location.as_ref().unwrap_or(here).text().to_string())
            }
        };
        let columns: Vec<String> = location
            .into_iter()
            .chain(self.columns.iter().map(|column| column.text().to_string()))
            .collect();
        let exact = if self.exact { "exact " } else { "" };
        format!("{exact}{}({})", self.relation, columns.join(", "))
    }
}

/// A comparison or a membership.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextFilter {
    /// The literal as the program writes it, such as `X < Y`.
    pub text: String,
    /// Its variables, from left to right.
    pub variables: Vec<String>,
    /// Whether it can fail with a runtime error.
    pub can_fail: bool,
}

/// A literal of a rule's body.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TextLiteral {
    /// An atom that must hold.
    Positive(TextAtom),
    /// An atom that must not hold.
    Negative(TextAtom),
    /// A comparison or a membership.
    Filter(TextFilter),
}

impl TextLiteral {
    fn read(literal: &ast::Literal, spelling: Spelling) -> Self {
        let filter = |left: &Expr, right: &Expr| TextFilter {
            text: literal.to_string(),
            variables: [variables(left), variables(right)].concat(),
            can_fail: true,
        };
        // In a body, the location `_` is the same as none, whereas in a head it makes a broadcast.
        let read = |atom| {
            let mut atom = TextAtom::read(atom, spelling);
            atom.location.take_if(|location| *location == Column::Any);
            atom
        };
        match &literal.kind {
            LiteralKind::Positive(atom) => TextLiteral::Positive(read(atom)),
            LiteralKind::Negative(atom) => TextLiteral::Negative(read(atom)),
            LiteralKind::Comparison(left, comparator, right) => {
                let is_term = |expr: &Expr| matches!(expr.kind, ExprKind::Term(_));
                let is_infallible = !comparator.is_ordering() && is_term(left) && is_term(right);
                TextLiteral::Filter(TextFilter { can_fail: !is_infallible, ..filter(left, right) })
            }
            LiteralKind::Member(left, right) | LiteralKind::NonMember(left, right) => {
                TextLiteral::Filter(filter(left, right))
            }
            LiteralKind::Forall(..) => {
                unreachable!("internal error: a `forall` is not written out")
            }
        }
    }

    /// Returns the atom, whether it is negated or not.
    pub fn atom(&self) -> Option<&TextAtom> {
        self.positive().or(self.negative())
    }

    /// Returns the atom if it is not negated.
    pub fn positive(&self) -> Option<&TextAtom> {
        if let TextLiteral::Positive(atom) = self { Some(atom) } else { None }
    }

    /// Returns the atom if it is negated.
    pub fn negative(&self) -> Option<&TextAtom> {
        if let TextLiteral::Negative(atom) = self { Some(atom) } else { None }
    }

    /// Returns the variables, without those that only a location has.
    pub fn variables(&self) -> Vec<&String> {
        match self {
            TextLiteral::Positive(atom) | TextLiteral::Negative(atom) => atom.variables().collect(),
            TextLiteral::Filter(test) => test.variables.iter().collect(),
        }
    }

    /// Returns whether the literal, taken alone, can fail with a runtime error. For example,
    /// `X / Y > 1` can, even if its rule also requires `Y != 0`.
    pub fn can_fail(&self) -> bool {
        match self {
            TextLiteral::Positive(atom) | TextLiteral::Negative(atom) => atom.is_computed(),
            TextLiteral::Filter(test) => test.can_fail,
        }
    }

    fn text(&self, here: &Column, spelling: Spelling) -> String {
        match self {
            TextLiteral::Positive(atom) => atom.text(here, spelling),
            TextLiteral::Negative(atom) => format!("notin {}", atom.text(here, spelling)),
            TextLiteral::Filter(test) => test.text.clone(),
        }
    }
}

/// A rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextClause {
    /// The head.
    pub head: TextAtom,
    /// When the head holds.
    pub kind: RuleKind,
    /// The literals of the body.
    pub body: Vec<TextLiteral>,
    /// Whether the head has an aggregate.
    pub is_aggregated: bool,
}

impl TextClause {
    /// Creates a rule without an aggregate.
    pub fn new(head: TextAtom, kind: RuleKind, body: Vec<TextLiteral>) -> Self {
        TextClause { head, kind, body, is_aggregated: false }
    }

    /// Creates a rule whose body is a single positive atom.
    pub(crate) fn copying(head: TextAtom, kind: RuleKind, source: TextAtom) -> Self {
        TextClause::new(head, kind, vec![TextLiteral::Positive(source)])
    }

    /// Reads a rule of a program, in which shorthands are written out.
    pub fn read(rule: &ast::Rule, spelling: Spelling) -> Self {
        let is_aggregate = |argument: &Argument| matches!(argument, Argument::Aggregate(_));
        TextClause {
            head: TextAtom::read(&rule.head, spelling),
            kind: match &rule.head.time {
                Some((Time::Next, _)) => RuleKind::Inductive,
                Some((Time::Async, _)) => RuleKind::Async,
                _ => RuleKind::Deductive,
            },
            body: rule.body.iter().map(|literal| TextLiteral::read(literal, spelling)).collect(),
            is_aggregated: rule.head.arguments.iter().any(is_aggregate),
        }
    }

    /// Returns the atoms that must hold.
    pub fn positive(&self) -> impl Iterator<Item = &TextAtom> {
        self.body.iter().filter_map(TextLiteral::positive)
    }

    /// Returns the atoms that must not hold.
    pub fn negative(&self) -> impl Iterator<Item = &TextAtom> {
        self.body.iter().filter_map(TextLiteral::negative)
    }

    /// Returns the atoms of the body, the positive ones first.
    pub fn atoms(&self) -> impl Iterator<Item = &TextAtom> {
        self.positive().chain(self.negative())
    }

    /// Returns whether an atom of the body has this relation.
    pub fn reads(&self, relation: &str) -> bool {
        self.atoms().any(|atom| atom.relation == relation)
    }

    /// Returns whether a positive atom of the body has this relation.
    pub(crate) fn reads_positively(&self, relation: &str) -> bool {
        self.positive().any(|atom| atom.relation == relation)
    }

    /// Returns the location of the body, or `None` if all atoms omit it or have `_` for it.
    pub fn named_location(&self) -> Option<Column> {
        self.atoms().filter_map(|atom| atom.location.as_ref()).last().cloned()
    }

    /// Returns whether this is the rule `r(X̄)@next :- r(X̄)`, for all nodes.
    pub fn is_persistence(&self) -> bool {
        let [TextLiteral::Positive(atom)] = &self.body[..] else { return false };
        let head = &self.head;
        let repeats_head =
            atom.relation == head.relation && atom.columns == head.columns && !atom.exact;
        let matches_all_facts =
            head.has_distinct_variables() && head.matches_any_node() && atom.matches_any_node();
        self.kind == RuleKind::Inductive && repeats_head && matches_all_facts
    }

    /// Returns the names of all variables.
    pub(crate) fn all_variables(&self) -> BTreeSet<String> {
        let in_atoms = self.atoms().chain([&self.head]).flat_map(TextAtom::all_variables);
        self.body.iter().flat_map(TextLiteral::variables).chain(in_atoms).cloned().collect()
    }

    /// Returns the rule as text, with its semicolon.
    pub fn text(&self, spelling: Spelling) -> String {
        let here = &self
            .named_location()
            .unwrap_or_else(|| Column::Variable(fresh_name("L", &self.all_variables())));
        let suffix = match self.kind {
            RuleKind::Deductive => "",
            RuleKind::Inductive => "@next",
            RuleKind::Async => "@async",
        };
        let body: Vec<String> =
            self.body.iter().map(|literal| literal.text(here, spelling)).collect();
        format!("{}{suffix} :- {};", self.head.text(here, spelling), body.join(", "))
    }
}
