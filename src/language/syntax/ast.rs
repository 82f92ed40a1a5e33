//! The syntax tree of a program. It contains every word, suffix and comment as written; no names
//! are resolved.
//!
//! Semantics §1 defines the grammar. A comment belongs to the item or literal that follows it, or
//! to the item on whose last line it stands, so that the printer can write all comments back. The
//! *end mark* of an item is its final `;` or `.`.

use super::aspect::Aspect;
use crate::aggregate::AggregateFunction;
use crate::constant::Constant;
use crate::source::Span;
use serde::{Deserialize, Serialize};

/// A comment, with its markers (`// …` or `/* … */`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Comment {
    /// The text with its markers. A `//` comment has no trailing white space.
    pub text: String,
    /// Whether the comment is on the same line as the token or comment before it.
    pub spacing: Spacing,
    /// The position in the source.
    pub span: Span,
}

impl Comment {
    /// Returns whether this is a `//` comment, which must be followed by a line break.
    pub fn ends_line(&self) -> bool {
        self.text.starts_with("//")
    }
}

/// The position of a token or comment relative to the token or comment before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Spacing {
    /// On the same line.
    SameLine,
    /// On the next line, or first in the file.
    NewLine,
    /// After at least one empty line.
    AfterEmptyLine,
}

/// The syntax tree of one file.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Ast {
    /// The items in source order.
    pub items: Vec<Item>,
    /// Comments after the last item.
    pub closing_comments: Vec<Comment>,
}

impl Ast {
    /// Returns whether an atom of a rule or fact has a location with `#`. If any of its trees does,
    /// a program uses the hash spelling.
    pub fn marks_locations(&self) -> bool {
        self.items.iter().any(Item::marks_locations)
    }
}

/// Iterates over the items of all files of a program, in source order.
pub fn all_items(trees: &[Ast]) -> impl Iterator<Item = &Item> {
    trees.iter().flat_map(|tree| &tree.items)
}

/// An item of a program, with its comments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    /// The item itself.
    pub kind: ItemKind,
    /// The range from the first token to the end mark.
    pub span: Span,
    /// Comments before the item. For items other than rules, this includes the comments inside the
    /// item.
    pub leading: Vec<Comment>,
    /// Comments after the item, on its last line.
    pub trailing: Vec<Comment>,
    /// Whether an empty line directly precedes the item, after its leading comments.
    pub follows_empty_line: bool,
}

impl Item {
    /// Creates an item without comments.
    pub fn new(kind: ItemKind, span: Span) -> Item {
        Item { kind, span, leading: Vec::new(), trailing: Vec::new(), follows_empty_line: false }
    }

    /// Returns the item as a rule if it is a *fact with a body*, which has `@1` or `maybe`, such as
    /// `term(#R, 0)@1 :- replica(R);`. Its body is evaluated once, before any run.
    pub fn fact_with_body(&self) -> Option<&Rule> {
        let ItemKind::Rule(rule) = &self.kind else { return None };
        match (&rule.shorthand, &rule.head.time) {
            (None, Some((Time::At(1), _))) | (Some(Shorthand::Maybe), _) => Some(rule),
            _ => None,
        }
    }

    /// Returns the literals of a rule, a lemma or an assumption. Those of a hint are flattened.
    pub fn body(&self) -> Vec<&Literal> {
        match &self.kind {
            ItemKind::Rule(rule) => rule.body.iter().collect(),
            ItemKind::Declaration(
                Declaration::Premise(Premise::Never(body)) | Declaration::Lemma(body),
            ) => body.iter().collect(),
            ItemKind::Declaration(declaration) => {
                let leaves = declaration.hint_body().iter().flat_map(HintLiteral::leaves);
                leaves.map(|(_, literal, _)| literal).collect()
            }
            ItemKind::Fact(_) | ItemKind::Include(_) => Vec::new(),
        }
    }

    /// Returns all atoms of a rule, a lemma or an assumption, with the head first.
    pub fn atoms(&self) -> Vec<&Atom> {
        match &self.kind {
            ItemKind::Rule(rule) => [vec![&rule.head], rule.atoms_read()].concat(),
            _ => self.body().into_iter().flat_map(Literal::atoms).collect(),
        }
    }

    /// Returns whether this is a rule or a fact in which an atom has a location with `#`.
    pub fn marks_locations(&self) -> bool {
        match &self.kind {
            ItemKind::Fact(fact) => fact.atom.location.is_some(),
            ItemKind::Rule(rule) => {
                rule.head.location.is_some()
                    || rule.atoms_read().iter().any(|atom| atom.location.is_some())
            }
            ItemKind::Include(_) | ItemKind::Declaration(_) => false,
        }
    }
}

/// The kinds of item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ItemKind {
    /// `include "file";`
    Include(StringLiteral),
    /// `nodes a, b;` or another declaration.
    Declaration(Declaration),
    /// An atom without a body, such as `p(a)@1` or `maybe p(a)`.
    Fact(Fact),
    /// A head with a body. Boxed, because most items of large programs are facts.
    Rule(Box<Rule>),
}

/// A quoted string.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StringLiteral {
    /// The text, with escapes replaced by the characters that they stand for.
    pub value: String,
    /// The position in the source, including the quotes.
    pub span: Span,
}

/// A name in the source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Name {
    /// The name.
    pub text: String,
    /// The position in the source.
    pub span: Span,
}

/// A declaration. Each variant shows its syntax.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Declaration {
    /// `nodes n1, n2;`: the nodes of the network, which must be constants.
    Nodes(Vec<Term>),
    /// `nodes replica[3], lock;`: a network with at least one role.
    Roles(Vec<NetworkMember>),
    /// `output r, s;`: the output relations.
    Output(Vec<Name>),
    /// `output r = e, s;`: output relations, of which at least one has a stated outcome.
    Outcomes(Vec<(Name, ExpectedFacts)>),
    /// `input r(loc, value), …;`: the columns of input (EDB) relations.
    Input(Vec<(Name, Vec<Name>)>),
    /// `event r, s;`: input relations whose facts hold at one step only.
    Event(Vec<Name>),
    /// `choice r, s;`: relations that a race may decide.
    Choice(Vec<Name>),
    /// `never r, s;`, `finally r;` or `finally never r;`: properties of all runs.
    Property(PropertyKind, Vec<Name>),
    /// `converge r, s among replica;`: the nodes of the role, or all nodes, end up with the same
    /// facts.
    Converge(Vec<Name>, Option<Name>),
    /// `durable r, s;`: relations whose facts survive a restart.
    Durable(Vec<Name>),
    /// `serial;` or `serial n1, n2;`: all nodes, or these nodes, receive at most one message in
    /// each step.
    Serial(Vec<Term>),
    /// `fifo;` or `fifo r, s;`: all messages, or those of these relations, travel on an ordered
    /// connection. In `fifo r, s by index;`, a column orders the messages of one step.
    Fifo(Vec<Name>, Option<Name>),
    /// `causal;` or `causal r, s;`: all messages, or those of these relations, arrive in causal
    /// order.
    Causal(Vec<Name>),
    /// `connection client, server;` or `exclusive connection a, b;`.
    Connection(Connection),
    /// `timer timeout(J) awaits ask(J) while queued(J);`
    AwaitingTimer(Box<AwaitingTimer>),
    /// `drift 2;`: no node gets more than this many steps ahead of another.
    Drift(Term),
    /// `timer r, s < t;`: messages of a node to itself that do not use the network. Each element
    /// is a chain of one or more timers, from the shortest to the longest.
    Timer(Vec<Vec<Name>>),
    /// `timely;`: timeouts are eventually long enough. Contains the position of the word.
    Timely(Span),
    /// `history r, s;`: relations that remember what has happened.
    History(Vec<Name>),
    /// `assume ?t1 != ?t2, ?v > 0;`: conditions on the unknown constants.
    Assume(Vec<Assumption>),
    /// `assume never …;` or another restriction of the networks and inputs to consider.
    Premise(Premise),
    /// `lemma never p(#A, X), q(#B, X);`: no run has a match, where each atom means "in some step".
    Lemma(Vec<Literal>),
    /// `lemma never kept p(#A), flying m(#A) from S at T;`: a lemma that only proofs read.
    Hint(Vec<HintLiteral>),
    /// `lemma finally never busy(#_);`: a step of the argument at rest, which only proofs read.
    FinalHint(Vec<HintLiteral>),
    /// `rank owed(C) :- kept dirty(#C);`: a view that shrinks, which only proofs read.
    Rank(Name, Vec<Term>, Vec<HintLiteral>),
    /// `key r(K, _);`: facts of r that agree in the named columns are equal.
    Key(Vec<Atom>),
    /// `seal r(E, _) :- closed(E);`: once the right side has held, no new fact matches the left
    /// side.
    Seal(Box<Atom>, Box<Atom>),
    /// `const n = 3, quorum = n / 2 + 1;`: names for values.
    Const(Vec<(Name, Expr)>),
    /// `keep r, s;`: relations whose facts persist.
    Keep(Vec<Name>),
    /// `table account(owner -> balance, tier);`: state with a key.
    Table(Table),
    /// `message append(leader, term);`: the names of the columns of a message.
    Message(Name, Vec<Name>),
    /// `lattice votes(Poll, Who: set);`: a relation whose last column merges.
    Lattice(Lattice),
    /// `lattice rights = read < all, write < all;`: a finite lattice, given by ascending chains.
    Order(Name, Vec<Vec<Term>>),
    /// `lattice sample = (Speed: max, Load: max);`: a type of tuples, with the types of the fields
    /// that have one.
    Record(Name, Vec<(Name, Option<MergeType>)>),
    /// `join newest((T, V), (U, W)) = (T, V) :- T > U;`, or a clause of a function.
    Clause(Box<Clause>),
}

impl Declaration {
    /// Returns the body of a hint or a rank, and no literals for any other declaration.
    pub fn hint_body(&self) -> &[HintLiteral] {
        match self {
            Self::Hint(body) | Self::FinalHint(body) | Self::Rank(_, _, body) => body,
            _ => &[],
        }
    }

    /// Turns `output r = e, s;` into `output r = e;`. Any other kind of declaration stays as it is.
    pub fn drop_unstated_outputs(&mut self) {
        if let Self::Outcomes(outputs) = self {
            outputs.retain(|(_, expected)| *expected != ExpectedFacts::Unstated);
        }
    }
}

/// Says that the messages between two nodes or roles travel on connections, as with TCP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Connection {
    /// The two nodes or roles.
    pub ends: [Term; 2],
    /// Whether an end closes each connection before it reads the next.
    pub is_exclusive: bool,
}

/// A timer that fires only if no answer to a request is coming.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AwaitingTimer {
    /// The timer.
    pub timer: Atom,
    /// The message after `awaits`.
    pub request: Atom,
    /// The atom after `while`, which is true at the addressee for as long as it owes the answer.
    pub condition: Option<Atom>,
}

/// What follows the name of an output.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExpectedFacts {
    /// Nothing.
    Unstated,
    /// `= {}`: in the end, the output has no facts.
    Empty,
    /// `= expected`: in the end, it has the facts of this relation.
    Of(Name),
}

impl ExpectedFacts {
    /// Returns the relation after `=`, if there is one.
    pub fn relation(&self) -> Option<&Name> {
        if let Self::Of(name) = self { Some(name) } else { None }
    }
}

/// An assumption about the network and the inputs (semantics §1, *Assumptions*).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Premise {
    /// `assume never leader(#A), leader(#B), A != B;`: the inputs have no match.
    Never(Vec<Literal>),
    /// `assume shared r, s;`: all nodes have the same facts of these relations.
    Shared(Vec<Name>),
    /// `assume once r, s;`: no fact of these relations happens twice.
    Once(Vec<Name>),
    /// `assume fixed r, s;`: these inputs have exactly the facts that the program gives them.
    Fixed(Vec<Name>),
    /// `assume ring r;`: the relation is one cycle through all nodes.
    Ring(Name),
    /// `assume nodes a, b;`: the network has these nodes.
    Nodes(Vec<Term>),
}

/// An element of a `nodes` declaration with roles.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NetworkMember {
    /// `lock`: one node.
    Node(Term),
    /// `replica[3]` or `replica[2 * f + 1]`: a role, with the number of its nodes.
    Role(Name, Expr),
}

/// A clause of a declared join or function.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Clause {
    /// The keyword that starts the clause.
    pub kind: ClauseKind,
    /// The name of the type or the function.
    pub name: Name,
    /// The patterns of the parameters.
    pub parameters: Vec<Argument>,
    /// The type annotation of each parameter.
    pub types: Vec<Option<MergeType>>,
    /// The type of the result, if a function has one.
    pub result: Option<MergeType>,
    /// The expression after `=`. It is an array so that it can be read like the arguments of a
    /// head.
    pub value: [Argument; 1],
    /// The comparisons that must hold.
    pub conditions: Vec<Literal>,
}

/// Whether a clause defines a join or a function, and which law the function claims to obey.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClauseKind {
    /// `join`: merges two values of a type.
    Join,
    /// `function`: an arbitrary function.
    Function,
    /// `monotone`: the result grows with each argument.
    Monotone,
    /// `morphism`: the function distributes over joins.
    Morphism,
}

impl ClauseKind {
    /// All kinds.
    pub const ALL: [ClauseKind; 4] =
        [ClauseKind::Join, ClauseKind::Function, ClauseKind::Monotone, ClauseKind::Morphism];

    /// Returns the keyword of the declaration.
    pub fn name(self) -> &'static str {
        match self {
            ClauseKind::Join => "join",
            ClauseKind::Function => "function",
            ClauseKind::Monotone => "monotone",
            ClauseKind::Morphism => "morphism",
        }
    }
}

/// A relation with at most one fact for each key, whose last column merges.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lattice {
    /// The name of the relation.
    pub name: Name,
    /// All columns but the last.
    pub keys: Vec<Name>,
    /// The last column.
    pub column: Name,
    /// How the last column merges.
    pub merge: MergeType,
}

/// The type of a column that merges, such as `set` or `map<max>`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MergeType {
    /// The name of the type.
    pub name: Name,
    /// The types in angle brackets.
    pub arguments: Vec<MergeType>,
}

/// A relation whose rows persist until a rule changes them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Table {
    /// The name of the relation.
    pub name: Name,
    /// The columns before `->`. They identify a row.
    pub keys: Vec<Name>,
    /// The columns after `->`.
    pub columns: Vec<Name>,
}

/// What a property says about its relation r (semantics §3).
///
/// `Never` and `Reachable` are about reachable steps. If r is an observer relation, they are about
/// global snapshots. The other properties are about all global snapshots from some point on, in
/// every fair run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum PropertyKind {
    /// `never r;`: r has no fact.
    Never,
    /// `finally r;`: from some point on, r has a fact.
    Finally,
    /// `finally never r;`: from some point on, r has no fact.
    FinallyNever,
    /// `reachable r;`: in some run, r has a fact at some time.
    Reachable,
}

impl PropertyKind {
    /// All kinds.
    pub const ALL: [PropertyKind; 4] = [
        PropertyKind::Never,
        PropertyKind::Finally,
        PropertyKind::FinallyNever,
        PropertyKind::Reachable,
    ];

    /// Returns the keywords of the declaration.
    pub fn name(self) -> &'static str {
        match self {
            PropertyKind::Never => "never",
            PropertyKind::Finally => "finally",
            PropertyKind::FinallyNever => "finally never",
            PropertyKind::Reachable => "reachable",
        }
    }

    /// Returns whether the property is about what holds from some point on. Only an infinite run
    /// can contradict it.
    pub fn is_eventual(self) -> bool {
        matches!(self, PropertyKind::Finally | PropertyKind::FinallyNever)
    }
}

/// A comparison in an `assume` declaration, between expressions over unknown constants.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assumption {
    /// The left side.
    pub left: Expr,
    /// The comparison operator.
    pub comparator: Comparator,
    /// The right side.
    pub right: Expr,
}

/// A fact, such as `p(a)`, `p(a)@1` or `maybe p(a)@1`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fact {
    /// Whether the fact starts with `maybe`, so that it may be present or absent.
    pub maybe: bool,
    /// The atom. Its arguments may be constant expressions.
    pub atom: Atom,
}

/// The keyword before a rule that is not a plain one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Shorthand {
    /// `once m(X)@async :- …`: sends a fact when the body derives it and did not in the step
    /// before.
    Once,
    /// `delete r(K)@next :- …`: removes a row of a table, or cancels a timer.
    Delete,
    /// `may 2 r(X) :- …`: an optional input, with the maximum number of times per run.
    May(Option<Term>),
    /// `must r(X) :- …`: a step that is eventually taken if it stays possible.
    Must,
    /// `never r(X) :- …`: declares a property of the head's relation, and gives it a rule.
    Property(PropertyKind),
    /// `maybe r(X)@1 :- …`: facts that are present or absent, independently of each other.
    Maybe,
}

/// A rule `head :- body`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rule {
    /// What the rule stands for, if it is not a plain rule.
    pub shorthand: Option<Shorthand>,
    /// The head. Its suffix is in `head.time`.
    pub head: Atom,
    /// The literals of the body, in source order.
    pub body: Vec<Literal>,
    /// Comments between the last literal and the end mark.
    pub closing_comments: Vec<Comment>,
}

impl Rule {
    /// Returns the atoms of the body, and then those of the comprehensions in the head.
    pub fn atoms_read(&self) -> Vec<&Atom> {
        let mut atoms: Vec<&Atom> = self.body.iter().flat_map(Literal::atoms).collect();
        atoms.extend(self.head.all_arguments().flat_map(Argument::atoms));
        atoms
    }
}

/// A literal of a body, with the comments before it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Literal {
    /// The literal itself.
    pub kind: LiteralKind,
    /// The position in the source.
    pub span: Span,
    /// Comments before the literal.
    pub leading: Vec<Comment>,
}

impl Literal {
    /// Returns the atom of the literal, and all atoms inside its `forall`s and comprehensions.
    pub fn atoms(&self) -> Vec<&Atom> {
        match &self.kind {
            LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => {
                let nested = atom.all_arguments().flat_map(Argument::atoms);
                std::iter::once(atom).chain(nested).collect()
            }
            LiteralKind::Comparison(left, _, right)
            | LiteralKind::Member(left, right)
            | LiteralKind::NonMember(left, right) => [left.atoms(), right.atoms()].concat(),
            LiteralKind::Forall(left, right) => {
                left.iter().chain(right).flat_map(Literal::atoms).collect()
            }
        }
    }

    /// Like [`Literal::atoms`], but the atoms can be changed. The atoms of a comprehension are
    /// included only if it is the right side of a comparison, which is where desugaring moves it.
    pub fn atoms_mut(&mut self) -> Vec<&mut Atom> {
        match &mut self.kind {
            LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => vec![atom],
            LiteralKind::Comparison(_, _, Expr { kind: ExprKind::Comprehension(inner), .. }) => {
                inner.body.iter_mut().flat_map(Literal::atoms_mut).collect()
            }
            LiteralKind::Comparison(..) | LiteralKind::Member(..) | LiteralKind::NonMember(..) => {
                Vec::new()
            }
            LiteralKind::Forall(left, right) => {
                left.iter_mut().chain(right).flat_map(Literal::atoms_mut).collect()
            }
        }
    }
}

/// The kinds of literal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LiteralKind {
    /// An atom that must hold.
    Positive(Atom),
    /// `notin atom`: an atom that must not hold.
    Negative(Atom),
    /// A comparison of two expressions, such as `X < Y + 1`.
    Comparison(Expr, Comparator, Expr),
    /// `X in S`: binds the variables of the pattern to each element of a set, or to each key of a
    /// map.
    Member(Expr, Expr),
    /// `notin X in S`: the value is no element of a set, or no key of a map. It binds nothing.
    NonMember(Expr, Expr),
    /// `forall (peer(M) => acked(M))`: every match of the left side extends to a match of the right
    /// side.
    Forall(Vec<Literal>, Vec<Literal>),
}

/// A literal of a [hint or a rank](Declaration::hint_body).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HintLiteral {
    /// An atom, a comparison or `in`, with its aspect and the terms after `from` and `at`.
    Simple(Aspect, Box<Literal>, [Option<Term>; 2]),
    /// `notin (…)`: the literals have no match.
    Not(Vec<HintLiteral>),
    /// `forall (… => …)`: every match of the left side extends to one of the right side.
    Forall(Vec<HintLiteral>, Vec<HintLiteral>),
}

impl HintLiteral {
    /// Returns the fields of all simple literals in it, at any depth.
    pub fn leaves(&self) -> Vec<(Aspect, &Literal, &[Option<Term>; 2])> {
        match self {
            HintLiteral::Simple(aspect, literal, stamp) => vec![(*aspect, literal, stamp)],
            HintLiteral::Not(body) => body.iter().flat_map(Self::leaves).collect(),
            HintLiteral::Forall(left, right) => {
                left.iter().chain(right).flat_map(Self::leaves).collect()
            }
        }
    }
}

/// The comparison operators. `=` is read as `==`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Comparator {
    /// `==` or `=`
    Eq,
    /// `!=`
    Ne,
    /// `<`
    Lt,
    /// `<=`
    Le,
    /// `>`
    Gt,
    /// `>=`
    Ge,
}

impl Comparator {
    /// Returns whether it is `<`, `<=`, `>` or `>=`.
    pub fn is_ordering(self) -> bool {
        !matches!(self, Comparator::Eq | Comparator::Ne)
    }

    /// Returns the comparator for the same comparison with its sides exchanged.
    #[must_use]
    pub fn mirrored(self) -> Comparator {
        match self {
            Comparator::Lt => Comparator::Gt,
            Comparator::Le => Comparator::Ge,
            Comparator::Gt => Comparator::Lt,
            Comparator::Ge => Comparator::Le,
            Comparator::Eq | Comparator::Ne => self,
        }
    }
}

/// The suffix of an atom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Time {
    /// `@next`: the fact holds at the next step of the same node.
    Next,
    /// `@async`: the fact is sent as a message.
    Async,
    /// `@k`: the fact holds at local step `k`.
    At(u64),
    /// `@first`: the step has a name. `const` replaces it by the number, and the resolver rejects
    /// other names.
    Named(String),
    /// `@N` with a variable (entanglement). The resolver rejects it with a code of its own.
    Variable(String),
}

/// An atom of a head, a body or a fact: the name of a relation with arguments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Atom {
    /// Whether it is written `exact r(…)`, and so reads a lattice column's final value in the step.
    pub exact: bool,
    /// The name of the relation.
    pub name: Name,
    /// The location, if the first argument is written `#X`.
    pub location: Option<Term>,
    /// The other arguments, as far as they are written in the order of the columns.
    pub arguments: Vec<Argument>,
    /// The arguments that name their column, as in `job(J, state: ready)`. They follow the others.
    pub named: Vec<(Name, Argument)>,
    /// The suffix and its position in the source.
    pub time: Option<(Time, Span)>,
    /// The position of the whole atom, including its suffix.
    pub span: Span,
}

impl Atom {
    /// Creates an atom without `exact`, `#`, named arguments or a suffix.
    pub fn plain(name: Name, arguments: Vec<Argument>, span: Span) -> Atom {
        Atom { exact: false, name, location: None, arguments, named: Vec::new(), time: None, span }
    }

    /// Iterates over the arguments other than the location, with and without names.
    pub fn all_arguments(&self) -> impl Iterator<Item = &Argument> {
        self.arguments.iter().chain(self.named.iter().map(|(_, argument)| argument))
    }

    /// Returns the term after `#`, unless it is `self`, which means the same as no location.
    pub fn named_location(&self) -> Option<&Term> {
        self.location.as_ref().filter(|location| location.kind != TermKind::OwnNode)
    }

    /// Returns whether it is the built-in `node(N)`, if the program is in the hash spelling. Any
    /// other atom with that name belongs to an ordinary relation.
    pub fn is_built_in_node(&self) -> bool {
        self.name.text == "node" && self.location.is_none() && self.arguments.len() == 1
    }
}

/// An argument of an atom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Argument {
    /// An expression.
    Expr(Expr),
    /// An aggregate. The resolver checks that it is in a head. Boxed to keep atoms small, because a
    /// program may have millions of facts.
    Aggregate(Box<Aggregate>),
}

impl Argument {
    /// Returns the argument as a term, unless it is a compound expression or an aggregate.
    pub fn as_term(&self) -> Option<&TermKind> {
        match self {
            Argument::Expr(Expr { kind: ExprKind::Term(term), .. }) => Some(term),
            _ => None,
        }
    }

    /// Returns the name of the variable, if the argument is one.
    pub fn as_variable(&self) -> Option<&str> {
        self.as_term()?.variable()
    }

    /// Returns its expression, unless it is an aggregate.
    pub fn as_expr(&self) -> Option<&Expr> {
        if let Argument::Expr(expr) = self { Some(expr) } else { None }
    }

    /// Returns its position in the source.
    pub fn span(&self) -> Span {
        match self {
            Argument::Expr(expr) => expr.span,
            Argument::Aggregate(aggregate) => aggregate.span,
        }
    }

    /// Returns whether it is an unknown constant, such as `?v`.
    pub fn is_unknown(&self) -> bool {
        matches!(self, Argument::Expr(Expr { kind: ExprKind::Term(TermKind::Unknown(_)), .. }))
    }

    /// Returns the atoms of the comprehensions in the argument.
    fn atoms(&self) -> Vec<&Atom> {
        match self {
            Argument::Expr(expr) => expr.atoms(),
            Argument::Aggregate(_) => Vec::new(),
        }
    }
}

/// An aggregate, such as `count<X; K1, K2>` or `max<(T, V)>`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Aggregate {
    /// The aggregate function.
    pub function: AggregateFunction,
    /// The variable that is aggregated, or the fields of a tuple if there are several.
    pub variables: Vec<Name>,
    /// The variables after `;`. Equal values count separately if these variables differ.
    pub keys: Vec<Name>,
    /// The position in the source.
    pub span: Span,
}

/// A term of a declaration, or the location of an atom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Term {
    /// The term itself.
    pub kind: TermKind,
    /// The position in the source.
    pub span: Span,
}

/// The kinds of term.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TermKind {
    /// A named variable.
    Variable(String),
    /// `_`, the anonymous variable.
    Anonymous,
    /// A value. A minus sign directly before digits is part of the number.
    Constant(Constant),
    /// An unknown constant `?v`, without its question mark. The resolver checks that it is in a
    /// fact or an assumption.
    Unknown(String),
    /// `self` without quotes: the node that evaluates the rule. In a program without `#`, it is
    /// a symbol.
    OwnNode,
}

impl<C: Into<Constant>> From<C> for TermKind {
    fn from(constant: C) -> Self {
        TermKind::Constant(constant.into())
    }
}

impl TermKind {
    /// Returns the term as an expression at this position.
    pub fn expr(self, span: Span) -> Expr {
        Expr { kind: ExprKind::Term(self), span }
    }

    /// Returns the term as an argument at this position.
    pub fn argument(self, span: Span) -> Argument {
        Argument::Expr(self.expr(span))
    }

    /// Returns the name of a variable.
    pub fn variable(&self) -> Option<&str> {
        if let TermKind::Variable(name) = self { Some(name) } else { None }
    }

    /// Returns whether this is a value, as opposed to a variable or an unknown.
    pub fn is_constant(&self) -> bool {
        self.constant().is_some()
    }

    /// Returns the value, if the term has one.
    pub fn constant(&self) -> Option<&Constant> {
        if let TermKind::Constant(constant) = self { Some(constant) } else { None }
    }

    /// Returns the name of a symbol.
    pub fn symbol(&self) -> Option<&str> {
        self.constant().and_then(Constant::symbol)
    }
}

/// An expression.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expr {
    /// The expression itself.
    pub kind: ExprKind,
    /// The position in the source.
    pub span: Span,
}

impl Expr {
    /// Returns the expression as a term, unless it has an operator or a function.
    pub fn as_term(&self) -> Option<&TermKind> {
        if let ExprKind::Term(term) = &self.kind { Some(term) } else { None }
    }

    /// Returns the position of the first part that is neither an integer, a symbol, nor arithmetic.
    pub(crate) fn first_non_arithmetic(&self) -> Option<Span> {
        match &self.kind {
            ExprKind::Term(TermKind::Constant(_) | TermKind::OwnNode) => None,
            ExprKind::Negate(operand) => operand.first_non_arithmetic(),
            ExprKind::Binary(_, left, right) => {
                left.first_non_arithmetic().or_else(|| right.first_non_arithmetic())
            }
            _ => Some(self.span),
        }
    }

    /// Returns the position of the first part that is not a constant. Constants are integers,
    /// symbols, and the tuples, sets and maps of them.
    pub(crate) fn first_non_constant(&self) -> Option<Span> {
        match &self.kind {
            ExprKind::Term(term) if term.is_constant() => None,
            ExprKind::Apply(Function::Tuple | Function::Set | Function::Map, parts) => {
                parts.iter().find_map(Expr::first_non_constant)
            }
            _ => Some(self.span),
        }
    }

    /// Returns whether the expression is a set by its form alone, like `{a}` or `1..N`. Only with
    /// such an operand does `-` mean the difference of sets.
    pub fn is_set_term(&self) -> bool {
        match &self.kind {
            ExprKind::Apply(function, operands) => match function {
                Function::Set | Function::Intersection | Function::Difference | Function::Range => {
                    true
                }
                Function::Named(name) => matches!(&*name.text, "subsets" | "difference" | "values"),
                Function::Join => operands.iter().any(Expr::is_set_term),
                Function::Tuple | Function::Map => false,
            },
            ExprKind::Comprehension(comprehension) => comprehension.value.is_none(),
            ExprKind::Term(_) | ExprKind::Negate(_) | ExprKind::Binary(..) => false,
        }
    }

    /// Returns the atoms of the comprehensions in the expression.
    pub fn atoms(&self) -> Vec<&Atom> {
        match &self.kind {
            ExprKind::Term(_) => Vec::new(),
            ExprKind::Negate(operand) => operand.atoms(),
            ExprKind::Binary(_, left, right) => [left.atoms(), right.atoms()].concat(),
            ExprKind::Apply(_, parts) => parts.iter().flat_map(Expr::atoms).collect(),
            ExprKind::Comprehension(comprehension) => {
                let body = comprehension.body.iter().flat_map(Literal::atoms);
                body.chain(comprehension.exprs().flat_map(Expr::atoms)).collect()
            }
        }
    }
}

/// The kinds of expression. The tree has no parentheses; the printer writes those that are needed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExprKind {
    /// A term.
    Term(TermKind),
    /// Unary minus.
    Negate(Box<Expr>),
    /// A binary operation.
    Binary(BinaryOperator, Box<Expr>, Box<Expr>),
    /// A function call, a tuple, a set or a map. The parts of a map are alternating keys and
    /// values.
    Apply(Function, Vec<Expr>),
    /// A set or a map with an element for each match of a body.
    Comprehension(Box<Comprehension>),
}

/// `{X for member(X)}` or `{R: C for clock(R, C)}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Comprehension {
    /// The element of a set, or the key of a map.
    pub element: Expr,
    /// For a map, the value of the key.
    pub value: Option<Expr>,
    /// The literals after `for`. They have no comments.
    pub body: Vec<Literal>,
}

impl Comprehension {
    /// Iterates over the expressions before `for`.
    pub fn exprs(&self) -> impl Iterator<Item = &Expr> {
        std::iter::once(&self.element).chain(&self.value)
    }
}

/// The names of the functions that a program need not declare.
pub const BUILT_IN_FUNCTIONS: [&str; 10] =
    ["size", "sum", "min", "max", "versions", "values", "to_map", "difference", "subsets", "at"];

/// The function or constructor that an expression applies to its operands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Function {
    /// `size(S)`: the function with this name.
    Named(Name),
    /// `(a, b)`
    Tuple,
    /// `{a, b}`
    Set,
    /// `{a: 1, b: 2}`
    Map,
    /// `V | W`: the join in a lattice, or else the union of sets.
    Join,
    /// `S & T`
    Intersection,
    /// `S - {a}`, where at least one operand was written as a [set term](Expr::is_set_term).
    Difference,
    /// `A..B`
    Range,
}

/// Binary operators. `*`, `/` and `%` bind tighter than `+` and `-`. All of them associate to the
/// left.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum BinaryOperator {
    /// `+`
    Add,
    /// `-`
    Subtract,
    /// `*`
    Multiply,
    /// `/`, which truncates toward zero
    Divide,
    /// `%`, whose result has the sign of the dividend
    Remainder,
}
