//! Rules as `reclaim` reads and changes them. In both spellings, the location of an atom is apart
//! from its columns.

use dedalus::program::Spelling;
use dedalus::syntax::ast::{
    self, Argument, Comparator, Expr, ExprKind, LiteralKind, TermKind, Time,
};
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
    Computed(String, Vec<String>),
}

impl Column {
    /// Returns the variable with this name.
    pub fn variable(name: impl Into<String>) -> Self {
        Column::Variable(name.into())
    }

    fn text(&self) -> &str {
        match self {
            Column::Any => "_",
            Column::Variable(text) | Column::Constant(text) | Column::Computed(text, _) => text,
        }
    }

    /// Returns the variables that occur in the column.
    pub fn variables(&self) -> &[String] {
        match self {
            Column::Variable(name) => std::slice::from_ref(name),
            Column::Computed(_, names) => names,
            Column::Any | Column::Constant(_) => &[],
        }
    }

    fn of_term(kind: &TermKind) -> Self {
        match kind {
            TermKind::Anonymous => Column::Any,
            TermKind::Variable(name) => Column::Variable(name.clone()),
            TermKind::Constant(_) | TermKind::Unknown(_) => Column::Constant(kind.to_string()),
        }
    }

    fn of_argument(argument: &Argument) -> Self {
        match argument {
            Argument::Expr(Expr { kind: ExprKind::Term(kind), .. }) => Column::of_term(kind),
            Argument::Expr(expr) => Column::Computed(argument.to_string(), variables(expr)),
            Argument::Aggregate(aggregate) => {
                let names = std::iter::once(&aggregate.variable).chain(&aggregate.keys);
                Column::Computed(
                    argument.to_string(),
                    names.map(|name| name.text.clone()).collect(),
                )
            }
        }
    }
}

fn variables(expr: &Expr) -> Vec<String> {
    match &expr.kind {
        ExprKind::Term(TermKind::Variable(name)) => vec![name.clone()],
        ExprKind::Term(_) => Vec::new(),
        ExprKind::Negate(operand) => variables(operand),
        ExprKind::Binary(_, left, right) => [variables(left), variables(right)].concat(),
        ExprKind::Apply(_, parts) => parts.iter().flat_map(variables).collect(),
    }
}

/// An atom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Atom {
    /// The name of the relation.
    pub relation: String,
    /// The location. `None` if it is not written. Then it is the location of the rule's body.
    pub location: Option<Column>,
    /// The columns without the location.
    pub columns: Vec<Column>,
    /// Whether `exact` stands before it.
    pub exact: bool,
}

impl Atom {
    /// Creates an atom at the location of the rule's body.
    pub fn here(relation: impl Into<String>, columns: Vec<Column>) -> Self {
        Atom { relation: relation.into(), location: None, columns, exact: false }
    }

    /// Reads an atom of a program.
    pub fn read(atom: &ast::Atom, spelling: Spelling) -> Self {
        let mut columns: Vec<Column> = atom.arguments.iter().map(Column::of_argument).collect();
        let location = match spelling {
            Spelling::Hash => atom.location.as_ref().map(|term| Column::of_term(&term.kind)),
            Spelling::FirstColumn if columns.is_empty() => None,
            Spelling::FirstColumn => Some(columns.remove(0)),
        };
        Atom { relation: atom.name.text.clone(), location, columns, exact: atom.exact }
    }

    /// Returns the variables of the location and the columns.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.location.iter().chain(&self.columns).flat_map(Column::variables)
    }

    /// Returns whether the location is not a constant, and not a column, too.
    pub fn is_anywhere(&self) -> bool {
        match &self.location {
            None | Some(Column::Any) => true,
            Some(location @ Column::Variable(_)) => !self.columns.contains(location),
            Some(Column::Constant(_) | Column::Computed(..)) => false,
        }
    }

    /// Returns the variables of the columns, without the location.
    pub fn variables(&self) -> impl Iterator<Item = &String> {
        self.columns.iter().flat_map(Column::variables)
    }

    /// Returns whether the columns are different variables.
    pub fn is_general(&self) -> bool {
        let names: BTreeSet<&Column> = self.columns.iter().collect();
        names.len() == self.columns.len()
            && self.columns.iter().all(|column| matches!(column, Column::Variable(_)))
    }

    /// Returns whether an expression occurs in the columns.
    pub fn is_computed(&self) -> bool {
        self.columns.iter().any(|column| matches!(column, Column::Computed(..)))
    }

    /// Returns the atom with other names for its variables.
    pub fn renamed(&self, names: &BTreeMap<&String, &Column>) -> Atom {
        let renamed = |column: &Column| match column {
            Column::Variable(name) => {
                names.get(name).map_or_else(|| column.clone(), |&new| new.clone())
            }
            _ => column.clone(),
        };
        Atom { columns: self.columns.iter().map(renamed).collect(), ..self.clone() }
    }

    /// Returns the atom with a variable for each `_` and each expression. The variables are not in
    /// `names`.
    pub fn without_gaps(&self, names: &BTreeSet<String>) -> Atom {
        let names: BTreeSet<String> = names.iter().chain(self.names()).cloned().collect();
        let columns = self.columns.iter().enumerate().map(|(at, column)| match column {
            Column::Any | Column::Computed(..) => {
                Column::Variable(unused(&format!("X{}", at + 1), &names))
            }
            _ => column.clone(),
        });
        Atom { columns: columns.collect(), ..self.clone() }
    }

    /// Returns the atom with another name of its relation.
    pub fn named(&self, relation: impl Into<String>) -> Atom {
        Atom { relation: relation.into(), ..self.clone() }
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
        format!(
            "{}{}({})",
            if self.exact { "exact " } else { "" },
            self.relation,
            columns.join(", ")
        )
    }
}

/// A comparison or a membership.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Test {
    /// The text.
    pub text: String,
    /// The variables.
    pub names: Vec<String>,
    /// Whether it can fail with a runtime error.
    pub can_fail: bool,
}

/// A literal of a rule's body.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Literal {
    /// An atom that must hold.
    Holds(Atom),
    /// An atom that must not hold.
    Fails(Atom),
    /// A comparison or a membership.
    Test(Test),
}

impl Literal {
    /// Returns the variables, without those that only a location has.
    pub fn variables(&self) -> Vec<&String> {
        match self {
            Literal::Holds(atom) | Literal::Fails(atom) => atom.variables().collect(),
            Literal::Test(test) => test.names.iter().collect(),
        }
    }

    /// Returns whether the literal can fail with a runtime error, if other literals do not prevent
    /// it.
    pub fn can_fail(&self) -> bool {
        match self {
            Literal::Holds(atom) | Literal::Fails(atom) => atom.is_computed(),
            Literal::Test(test) => test.can_fail,
        }
    }

    fn text(&self, here: &Column, spelling: Spelling) -> String {
        match self {
            Literal::Holds(atom) => atom.text(here, spelling),
            Literal::Fails(atom) => format!("notin {}", atom.text(here, spelling)),
            Literal::Test(test) => test.text.clone(),
        }
    }
}

/// When the head of a rule holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// In the same step.
    Now,
    /// In the next step.
    Next,
    /// When the message arrives.
    Async,
}

/// A rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Clause {
    /// The head.
    pub head: Atom,
    /// When the head holds.
    pub when: When,
    /// The literals of the body.
    pub body: Vec<Literal>,
    /// Whether the head has an aggregate.
    pub is_aggregated: bool,
}

impl Clause {
    /// Reads a rule of a program, in which shorthands are written out.
    pub fn read(rule: &ast::Rule, spelling: Spelling) -> Self {
        let literal = |literal: &ast::Literal| match &literal.kind {
            LiteralKind::Positive(atom) => Literal::Holds(Atom::read(atom, spelling)),
            LiteralKind::Negative(atom) => Literal::Fails(Atom::read(atom, spelling)),
            LiteralKind::Comparison(left, comparator, right) => {
                let is_term = |expr: &Expr| matches!(expr.kind, ExprKind::Term(_));
                let is_total = matches!(comparator, Comparator::Eq | Comparator::Ne)
                    && is_term(left)
                    && is_term(right);
                Literal::Test(Test {
                    text: literal.to_string(),
                    names: [variables(left), variables(right)].concat(),
                    can_fail: !is_total,
                })
            }
            LiteralKind::Forall(..) => {
                unreachable!("internal error: a `forall` is not written out")
            }
            LiteralKind::Member(left, right) => Literal::Test(Test {
                text: literal.to_string(),
                names: [variables(left), variables(right)].concat(),
                can_fail: true,
            }),
        };
        Clause {
            head: Atom::read(&rule.head, spelling),
            when: match &rule.head.time {
                Some((Time::Next, _)) => When::Next,
                Some((Time::Async, _)) => When::Async,
                _ => When::Now,
            },
            body: rule.body.iter().map(literal).collect(),
            is_aggregated: rule
                .head
                .arguments
                .iter()
                .any(|argument| matches!(argument, Argument::Aggregate(_))),
        }
    }

    /// Returns the atoms that must hold.
    pub fn positive(&self) -> impl Iterator<Item = &Atom> {
        self.body.iter().filter_map(|literal| {
            if let Literal::Holds(atom) = literal { Some(atom) } else { None }
        })
    }

    /// Returns the atoms that must not hold.
    pub fn negative(&self) -> impl Iterator<Item = &Atom> {
        self.body.iter().filter_map(|literal| {
            if let Literal::Fails(atom) = literal { Some(atom) } else { None }
        })
    }

    /// Returns the location of the body, if an atom names it.
    pub fn here(&self) -> Option<&Column> {
        let written =
            self.positive().chain(self.negative()).filter_map(|atom| atom.location.as_ref());
        written.max_by_key(|location| **location != Column::Any)
    }

    /// Returns whether this is the rule `r(X̄)@next :- r(X̄)`, for all nodes.
    pub fn is_persistence(&self) -> bool {
        self.when == When::Next
            && self.head.is_general()
            && self.head.is_anywhere()
            && self.positive().all(Atom::is_anywhere)
            && matches!(&self.body[..], [Literal::Holds(atom)]
                if atom.relation == self.head.relation && atom.columns == self.head.columns && !atom.exact)
    }

    /// Returns the names of all variables.
    pub fn names(&self) -> BTreeSet<String> {
        let atoms = self.positive().chain(self.negative()).chain([&self.head]);
        self.body
            .iter()
            .flat_map(Literal::variables)
            .chain(atoms.flat_map(Atom::names))
            .cloned()
            .collect()
    }

    /// Returns the rule as text, with its end mark.
    pub fn text(&self, spelling: Spelling) -> String {
        let unnamed = Column::Variable(unused("L", &self.names()));
        let here = self.here().filter(|here| **here != Column::Any).unwrap_or(&unnamed);
        let suffix = match self.when {
            When::Now => "",
            When::Next => "@next",
            When::Async => "@async",
        };
        let body: Vec<String> =
            self.body.iter().map(|literal| literal.text(here, spelling)).collect();
        format!("{}{suffix} :- {};", self.head.text(here, spelling), body.join(", "))
    }
}

/// Returns `wish`, followed by underscores if `names` contains it.
pub fn unused(wish: &str, names: &BTreeSet<String>) -> String {
    let mut name = wish.to_string();
    while names.contains(&name) {
        name.push('_');
    }
    name
}
