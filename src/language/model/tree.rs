//! The one tree in which a program exists between its syntax and its checked form.
//!
//! Relations are numbered, each atom has its location apart from its columns, and constants have
//! their values. So `vote(#N, X)` and Molly's `vote(N, X)` are the same [`Atom`]. Variables and
//! expressions are still syntax. Expansion maps such a tree to another, with fewer kinds of item.

pub(crate) mod build;
pub(crate) mod names;
mod relations;
pub mod visit;

pub use relations::{GivenFacts, RelationEntry, Relations};

use dedalus::program::{Convergence, HintKind, RelationId, RuleKind, RuleOrigin, Spelling};
use dedalus::source::Span;
use syntax::aspect::Aspect;
use syntax::ast::{Argument, Comparator, Declaration, Expr, Name, Term, TermKind, Time};

/// A program without its network and its plain facts.
#[derive(Debug, Clone)]
pub struct Tree {
    /// How the text writes locations.
    pub spelling: Spelling,
    /// The relations.
    pub relations: Relations,
    /// The items of all files.
    pub items: Vec<Item>,
    /// If this is the outline of a tree: the comprehensions whose atoms appear as negations.
    pub(crate) outlined_comprehensions: Vec<Span>,
}

/// A rule or a declaration.
#[derive(Debug, Clone)]
pub struct Item {
    /// The item itself.
    pub kind: ItemKind,
    /// The position of the written item that it is, or for which it was generated.
    pub source: Span,
}

/// The kinds of item.
#[derive(Debug, Clone)]
pub enum ItemKind {
    /// A rule.
    Clause(Clause),
    /// A fact with a body, such as `term(#R, 0)@1 :- replica(R);`.
    FactRule(FactRule),
    /// A `key` or a `seal`.
    Promise(Promise),
    /// What expansion leaves of a `converge`.
    Convergence(Convergence),
    /// `assume never …;`
    Assumption(Vec<Literal>),
    /// A lemma about runs, which searches test.
    Lemma(Vec<Literal>),
    /// A lemma that only proofs read.
    Hint(HintKind, Vec<Literal>),
    /// `rank owed(C) :- kept dirty(#C);`
    Rank(Name, Vec<Term>, Vec<Literal>),
    /// A declaration without atoms, as it is written.
    Declaration(Declaration),
}

/// A rule: what to do with a head for each match of a body.
#[derive(Debug, Clone)]
pub struct Clause {
    /// What to do.
    pub action: Action,
    /// The fact to do it with. It has no suffix.
    pub head: Atom,
    /// The literals, in source order.
    pub body: Vec<Literal>,
    /// Which part of a written item it evaluates.
    pub origin: RuleOrigin,
    /// The position to report.
    pub span: Span,
    /// Whether no error has been found in it. An invalid clause stays, for its other mistakes.
    pub is_valid: bool,
}

/// What a clause does with its head.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Makes it true in the same step.
    Derive,
    /// Makes it true in the next step (`@next`).
    Store,
    /// Sends it, or sets it as a timer (`@async`).
    Send,
    /// Sends it unless the body has had the same match in the previous step (`once`).
    SendOnce,
    /// Writes it to a table as a whole row.
    WriteRow,
    /// Changes these columns of a row, counted among those after `->`. The head has the key, and
    /// then their values.
    UpdateRow(Vec<usize>),
    /// Removes the row whose key the head has.
    DeleteRow,
    /// Cancels the timers that match it.
    Cancel,
    /// Offers it as an input (`may` or `must`).
    Offer {
        /// The number after `may`.
        limit: Option<Term>,
        /// Whether it is `must`.
        is_fair: bool,
    },
}

/// A fact with a body, which is evaluated once for each instance.
#[derive(Debug, Clone)]
pub struct FactRule {
    /// Whether each of its facts may be absent.
    pub maybe: bool,
    /// The head, with its `@1` if it has that.
    pub head: Atom,
    /// The literals, in source order.
    pub body: Vec<Literal>,
    /// The position of the item.
    pub span: Span,
}

/// A declaration that restricts the facts of a relation, and that searches check.
#[derive(Debug, Clone)]
pub struct Promise {
    /// The facts that it is about.
    pub subject: Atom,
    /// What it says about them.
    pub kind: PromiseKind,
    /// After expansion, the helper that has a fact if the promise is broken.
    pub violations: Option<RelationId>,
}

/// What a promise says.
#[derive(Debug, Clone)]
pub enum PromiseKind {
    /// Facts that agree in the columns with a variable are equal.
    Key {
        /// Whether it comes from a `table` declaration.
        is_implicit: bool,
    },
    /// Once this atom has held, no new fact matches. It has the location of the subject.
    Seal(Box<Atom>),
}

/// An atom of a head, a body or a fact.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Atom {
    /// Its relation.
    pub relation: RelationId,
    /// Its node.
    pub location: Location,
    /// The other arguments, in the order of the columns.
    pub columns: Vec<Argument>,
    /// The suffix after `@` in a body or a fact, with its position.
    pub time: Option<(Time, Span)>,
    /// Whether it reads the final value of a lattice column.
    pub exact: bool,
    /// In a lemma, the keyword before it.
    pub aspect: Aspect,
    /// In a lemma, the terms after `from` and `at`, if it has one of them.
    pub stamp: Option<Box<[Option<Term>; 2]>>,
    /// The position of the relation's name.
    pub name_span: Span,
    /// The position of the whole atom.
    pub span: Span,
}

/// The node of an atom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Location {
    /// That of its rule, or none if the relation has no location. A fact then holds at every node.
    Omitted,
    /// A variable, a constant, `_`, or `self`, which means the same as `Omitted`.
    Named(Term),
    /// An expression or an aggregate. Only the first-column spelling can write it.
    Computed(Box<Argument>),
}

/// A literal of a body.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Literal {
    /// The literal itself.
    pub kind: LiteralKind,
    /// The position in the source.
    pub span: Span,
}

/// The kinds of literal. The last two have *nested* bodies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LiteralKind {
    /// An atom that must hold.
    Positive(Atom),
    /// An atom that must not hold.
    Negative(Atom),
    /// A comparison of two expressions.
    Comparison(Expr, Comparator, Expr),
    /// `pattern in collection`
    Member(Expr, Expr),
    /// `notin element in collection`
    NonMember(Expr, Expr),
    /// Every match of the left side extends to one of the right side. If that side is empty, it
    /// counts as false, so the left side must have no match.
    Forall(Vec<Literal>, Vec<Literal>),
    /// Binds a variable, which takes the place of the comprehension in the other literals.
    Comprehension(Box<Comprehension>),
}

/// `{X for member(X)}` or `{R: C for clock(R, C)}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Comprehension {
    /// The variable that gets the set or the map.
    pub variable: Term,
    /// The element of a set, or the key of a map.
    pub element: Expr,
    /// For a map, the value of the key.
    pub value: Option<Expr>,
    /// The literals after `for`.
    pub body: Vec<Literal>,
}

impl Tree {
    /// Iterates over the rules.
    pub fn clauses(&self) -> impl Iterator<Item = &Clause> {
        self.items.iter().filter_map(|item| match &item.kind {
            ItemKind::Clause(clause) => Some(clause),
            _ => None,
        })
    }

    /// Like [`Self::clauses`], for changing them.
    pub(crate) fn clauses_mut(&mut self) -> impl Iterator<Item = &mut Clause> {
        self.items.iter_mut().filter_map(|item| match &mut item.kind {
            ItemKind::Clause(clause) => Some(clause),
            _ => None,
        })
    }

    /// Iterates over the facts with a body.
    pub fn fact_rules(&self) -> impl Iterator<Item = &FactRule> {
        self.items.iter().filter_map(|item| match &item.kind {
            ItemKind::FactRule(rule) => Some(rule),
            _ => None,
        })
    }

    /// Iterates over the declarations without atoms.
    pub fn declarations(&self) -> impl Iterator<Item = &Declaration> {
        self.items.iter().filter_map(|item| match &item.kind {
            ItemKind::Declaration(declaration) => Some(declaration),
            _ => None,
        })
    }

    /// Appends items that were generated for the written item at `source`.
    pub(crate) fn append(&mut self, source: Span, kinds: impl IntoIterator<Item = ItemKind>) {
        self.items.extend(kinds.into_iter().map(|kind| Item { kind, source }));
    }
}

impl ItemKind {
    /// Returns the literals of its body, if it has one.
    pub fn body(&self) -> &[Literal] {
        match self {
            ItemKind::Clause(Clause { body, .. })
            | ItemKind::FactRule(FactRule { body, .. })
            | ItemKind::Assumption(body)
            | ItemKind::Lemma(body)
            | ItemKind::Hint(_, body)
            | ItemKind::Rank(_, _, body) => body,
            ItemKind::Promise(_) | ItemKind::Convergence(_) | ItemKind::Declaration(_) => &[],
        }
    }
}

impl Clause {
    /// Returns when and where its head holds. An offer and a cancellation count as inductive,
    /// because their heads must be at the node of their bodies.
    pub fn kind(&self) -> RuleKind {
        match self.action {
            Action::Derive => RuleKind::Deductive,
            Action::Send | Action::SendOnce => RuleKind::Async,
            Action::Store
            | Action::WriteRow
            | Action::UpdateRow(_)
            | Action::DeleteRow
            | Action::Cancel
            | Action::Offer { .. } => RuleKind::Inductive,
        }
    }

    /// Returns the atoms of its body, including the nested ones.
    pub fn atoms(&self) -> Vec<&Atom> {
        atoms(&self.body)
    }
}

impl FactRule {
    /// Returns whether its facts may be absent, or have an unknown constant.
    pub fn is_unknown(&self) -> bool {
        self.maybe || self.head.columns.iter().any(Argument::is_unknown)
    }
}

impl Atom {
    /// Returns the position of its location, or of its name if the location is omitted.
    pub fn location_span(&self) -> Span {
        match &self.location {
            Location::Omitted => self.name_span,
            Location::Named(term) if term.kind == TermKind::OwnNode => self.name_span,
            Location::Named(term) => term.span,
            Location::Computed(argument) => argument.span(),
        }
    }

    /// Puts it at a node.
    pub(crate) fn set_location(&mut self, node: TermKind) {
        self.location = Location::Named(Term { kind: node, span: self.location_span() });
    }
}

impl Location {
    /// Returns the variable, the constant or the `_` that it names.
    pub fn term(&self) -> Option<&TermKind> {
        match self {
            Location::Named(term) if term.kind != TermKind::OwnNode => Some(&term.kind),
            _ => None,
        }
    }

    /// Returns the variable that it names.
    pub fn variable(&self) -> Option<&str> {
        self.term()?.variable()
    }

    /// Returns whether it is anything but the node of the rule.
    pub fn is_written(&self) -> bool {
        self.term().is_some() || self.is_computed()
    }

    /// Returns whether it is `_`.
    pub fn is_anonymous(&self) -> bool {
        self.term() == Some(&TermKind::Anonymous)
    }

    /// Returns whether it is an expression or an aggregate.
    pub fn is_computed(&self) -> bool {
        matches!(self, Location::Computed(_))
    }

    /// Returns whether two locations name the same node. Two `_` do not.
    pub fn is_same_node(&self, other: &Location) -> bool {
        self.term().is_some() && !self.is_anonymous() && self.term() == other.term()
    }

    /// Formats it for a diagnostic.
    pub(crate) fn show(&self) -> String {
        match self.term() {
            Some(term) => format!("`{term}`"),
            None if self.is_computed() => "a computed location".to_string(),
            None => "the rule's own location".to_string(),
        }
    }
}

impl Literal {
    /// Returns its atom, if it is a positive or a negated one.
    pub fn atom(&self) -> Option<&Atom> {
        match &self.kind {
            LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => Some(atom),
            _ => None,
        }
    }

    /// Like [`Self::atom`], for changing it.
    pub(crate) fn atom_mut(&mut self) -> Option<&mut Atom> {
        match &mut self.kind {
            LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => Some(atom),
            _ => None,
        }
    }

    /// Returns its atom, if it is a positive one.
    pub fn positive_atom(&self) -> Option<&Atom> {
        if let LiteralKind::Positive(atom) = &self.kind { Some(atom) } else { None }
    }

    /// Returns whether it is a `forall` or a comprehension.
    pub fn is_nested(&self) -> bool {
        matches!(self.kind, LiteralKind::Forall(..) | LiteralKind::Comprehension(_))
    }

    /// Returns its atom, or those of its nested bodies.
    pub fn atoms(&self) -> Vec<&Atom> {
        match &self.kind {
            LiteralKind::Forall(left, right) => [atoms(left), atoms(right)].concat(),
            LiteralKind::Comprehension(comprehension) => atoms(&comprehension.body),
            _ => Vec::from_iter(self.atom()),
        }
    }

    /// Like [`Self::atoms`], for changing them.
    pub(crate) fn atoms_mut(&mut self) -> Vec<&mut Atom> {
        match &mut self.kind {
            LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => vec![atom],
            LiteralKind::Forall(left, right) => {
                left.iter_mut().chain(right).flat_map(Literal::atoms_mut).collect()
            }
            LiteralKind::Comprehension(comprehension) => atoms_mut(&mut comprehension.body),
            LiteralKind::Comparison(..) | LiteralKind::Member(..) | LiteralKind::NonMember(..) => {
                Vec::new()
            }
        }
    }
}

impl Comprehension {
    /// Iterates over the expressions before `for`.
    pub fn exprs(&self) -> impl Iterator<Item = &Expr> {
        std::iter::once(&self.element).chain(&self.value)
    }
}

/// Returns the atoms of a body, including the nested ones.
pub fn atoms(body: &[Literal]) -> Vec<&Atom> {
    body.iter().flat_map(Literal::atoms).collect()
}

/// Like [`atoms`], for changing them.
pub(crate) fn atoms_mut(body: &mut [Literal]) -> Vec<&mut Atom> {
    body.iter_mut().flat_map(Literal::atoms_mut).collect()
}

/// Iterates over the positive atoms of a body, without the nested ones.
pub(crate) fn positive_atoms(body: &[Literal]) -> impl Iterator<Item = &Atom> {
    body.iter().filter_map(Literal::positive_atom)
}

/// Returns how many arguments of a written atom come before its first column.
pub(crate) fn location_arguments(spelling: Spelling) -> usize {
    match spelling {
        Spelling::FirstColumn => 1,
        Spelling::Hash => 0,
    }
}
