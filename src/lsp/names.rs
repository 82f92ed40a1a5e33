//! The names in a file: where relations, variables, symbols, functions and types are declared,
//! derived and used.
//!
//! Only items without syntax errors are in the syntax tree, so names in other items are not found.

use dedalus::source::Span;
use dedalus::syntax::ast::{
    Aggregate, Argument, Ast, Atom, Clause, ClauseKind, Declaration, Expr, ExprKind, Function,
    Item, ItemKind, Literal, LiteralKind, Member, MergeType, Name, Premise, Rule, Shorthand, Term,
    TermKind, Time,
};
use dedalus::syntax::lexer::unescape;
use std::borrow::Cow;
use std::ops::Range;

/// What a name stands for. Names of different kinds are different, even if they are spelled alike.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A relation.
    Relation,
    /// A variable of the item with this index.
    Variable(usize),
    /// A symbol, such as the name of a node, or a name for a value (`const`).
    Symbol,
    /// An unknown constant `?v`.
    Unknown,
    /// A function that the program declares or calls.
    Function,
    /// A type of columns that merge.
    Type,
}

/// What the program says about a name in one place. Of these, the first that a program has is the
/// definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// A declaration, or the atom that binds a variable.
    Declared,
    /// The head of a rule.
    Derived,
    /// A fact.
    Given,
    /// Any other use.
    Used,
}

/// A name in one place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Occurrence {
    /// What the name stands for.
    pub kind: Kind,
    /// What the program says about it here.
    pub role: Role,
    /// The byte range of the name in its file, with quotes if it has any.
    pub bytes: Range<usize>,
}

impl Occurrence {
    /// Returns the name, without quotes.
    pub fn name<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let written = &text[self.bytes.clone()];
        if written.starts_with('"') {
            Cow::Owned(unescape(written))
        } else {
            Cow::Borrowed(written)
        }
    }
}

/// Returns all names of a file in source order. `text` is the text of the tree.
pub fn names(tree: &Ast, text: &str) -> Vec<Occurrence> {
    let mut found = Names { text, item: 0, found: Vec::new() };
    for (index, item) in tree.items.iter().enumerate() {
        found.item = index;
        found.item(item);
    }
    found.found.sort_by_key(|occurrence| (occurrence.bytes.start, occurrence.kind));
    found.found
}

struct Names<'a> {
    text: &'a str,
    /// The index of the current item.
    item: usize,
    found: Vec<Occurrence>,
}

impl Names<'_> {
    fn add(&mut self, kind: Kind, role: Role, span: Span) {
        let mut bytes = span.start as usize..span.end as usize;
        let written = &self.text[bytes.clone()];
        // The position of `(X)` includes the parentheses.
        if written.starts_with('(') {
            let is_around = |c: char| c.is_whitespace() || "()".contains(c);
            bytes.start += written.len() - written.trim_start_matches(is_around).len();
            bytes.end = bytes.start + written.trim_matches(is_around).len();
        }
        self.found.push(Occurrence { kind, role, bytes });
    }

    fn all(&mut self, kind: Kind, role: Role, names: &[Name]) {
        names.iter().for_each(|name| self.add(kind, role, name.span));
    }

    fn item(&mut self, item: &Item) {
        match &item.kind {
            ItemKind::Include(_) => {}
            ItemKind::Declaration(declaration) => self.declaration(declaration),
            ItemKind::Fact(fact) => self.atom(&fact.atom, Role::Given),
            ItemKind::Rule(rule) => self.rule(rule),
        }
    }

    fn rule(&mut self, rule: &Rule) {
        self.atom(&rule.head, Role::Derived);
        if let Some(Shorthand::May(Some(limit))) = &rule.shorthand {
            self.term(limit, Role::Used);
        }
        if let Some(Shorthand::Change(changes)) = &rule.shorthand {
            changes.iter().for_each(|(_, argument)| self.argument(argument, Role::Used));
        }
        rule.body.iter().for_each(|literal| self.literal(literal));
    }

    fn literal(&mut self, literal: &Literal) {
        match &literal.kind {
            LiteralKind::Positive(atom) => {
                self.add(Kind::Relation, Role::Used, atom.name.span);
                self.columns(atom, Role::Declared);
            }
            LiteralKind::Negative(atom) => self.atom(atom, Role::Used),
            LiteralKind::Comparison(left, _, right) => {
                [left, right].into_iter().for_each(|side| self.expr(side, Role::Used))
            }
            LiteralKind::Forall(left, right) => {
                for inner in left.iter().chain(right) {
                    self.literal(inner);
                }
            }
            LiteralKind::Member(pattern, set) => {
                self.expr(pattern, Role::Declared);
                self.expr(set, Role::Used);
            }
        }
    }

    fn member(&mut self, member: &Member) {
        match member {
            Member::Node(node) => self.term(node, Role::Declared),
            Member::Role(name, size) => {
                self.add(Kind::Relation, Role::Declared, name.span);
                self.term(size, Role::Used);
            }
        }
    }

    fn declaration(&mut self, declaration: &Declaration) {
        use Role::{Declared, Used};
        match declaration {
            Declaration::Nodes(nodes) => nodes.iter().for_each(|node| self.term(node, Declared)),
            Declaration::Roles(members) => members.iter().for_each(|member| self.member(member)),
            Declaration::Serial(nodes) | Declaration::Premise(Premise::Nodes(nodes)) => {
                nodes.iter().for_each(|node| self.term(node, Used))
            }
            Declaration::Drift(steps) => self.term(steps, Used),
            Declaration::Assume(assumptions) => {
                assumptions
                    .iter()
                    .flat_map(|one| [&one.left, &one.right])
                    .for_each(|side| self.expr(side, Used));
            }
            Declaration::Premise(Premise::Never(body)) | Declaration::Lemma(body) => {
                body.iter().for_each(|literal| self.literal(literal));
            }
            Declaration::Hint(body) => {
                body.iter().for_each(|(_, literal, _)| self.literal(literal));
                body.iter()
                    .flat_map(|(.., stamp)| stamp)
                    .flatten()
                    .for_each(|term| self.term(term, Used));
            }
            Declaration::Premise(Premise::Ring(ring)) => self.add(Kind::Relation, Used, ring.span),
            Declaration::Converge(relations, role) => {
                self.all(Kind::Relation, Used, &[relations, role.as_slice()].concat())
            }
            Declaration::Timely(_) => {}
            Declaration::Event(relations)
            | Declaration::Timer(relations)
            | Declaration::History(relations) => self.all(Kind::Relation, Declared, relations),
            Declaration::Output(relations)
            | Declaration::Choice(relations)
            | Declaration::Durable(relations)
            | Declaration::Fifo(relations)
            | Declaration::Keep(relations)
            | Declaration::Premise(Premise::Shared(relations) | Premise::Once(relations))
            | Declaration::Property(_, relations) => self.all(Kind::Relation, Used, relations),
            Declaration::Input(relations) => {
                relations
                    .iter()
                    .for_each(|(relation, _)| self.add(Kind::Relation, Declared, relation.span));
            }
            Declaration::Key(atoms) => atoms.iter().for_each(|atom| self.atom(atom, Used)),
            Declaration::Seal(left, right) => {
                [left, right].into_iter().for_each(|atom| self.atom(atom, Used))
            }
            Declaration::Const(constants) => {
                for (name, value) in constants {
                    self.add(Kind::Symbol, Declared, name.span);
                    self.term(value, Used);
                }
            }
            Declaration::Message(name, _) => self.add(Kind::Relation, Declared, name.span),
            Declaration::Table(table) => self.add(Kind::Relation, Declared, table.name.span),
            Declaration::Lattice(lattice) => {
                self.add(Kind::Relation, Declared, lattice.name.span);
                self.merge(&lattice.merge);
            }
            Declaration::Order(name, chains) => {
                self.add(Kind::Type, Declared, name.span);
                chains.iter().flatten().for_each(|element| self.term(element, Used));
            }
            Declaration::Record(name, fields) => {
                self.add(Kind::Type, Declared, name.span);
                fields
                    .iter()
                    .filter_map(|(_, merge)| merge.as_ref())
                    .for_each(|merge| self.merge(merge));
            }
            Declaration::Clause(clause) => self.clause(clause),
        }
    }

    fn clause(&mut self, clause: &Clause) {
        match clause.kind {
            ClauseKind::Join => self.add(Kind::Type, Role::Used, clause.name.span),
            _ => self.add(Kind::Function, Role::Declared, clause.name.span),
        }
        clause.parameters.iter().for_each(|parameter| self.argument(parameter, Role::Declared));
        clause.types.iter().chain([&clause.result]).flatten().for_each(|merge| self.merge(merge));
        clause.value.iter().for_each(|value| self.argument(value, Role::Used));
        clause.conditions.iter().for_each(|condition| self.literal(condition));
    }

    fn merge(&mut self, merge: &MergeType) {
        self.add(Kind::Type, Role::Used, merge.name.span);
        merge.arguments.iter().for_each(|argument| self.merge(argument));
    }

    /// Adds the names of an atom that binds no variables. `role` is that of the relation.
    fn atom(&mut self, atom: &Atom, role: Role) {
        self.add(Kind::Relation, role, atom.name.span);
        self.columns(atom, Role::Used);
    }

    fn columns(&mut self, atom: &Atom, role: Role) {
        atom.location.iter().for_each(|location| self.leaf(&location.kind, role, location.span));
        atom.arguments.iter().for_each(|argument| self.argument(argument, role));
        if let Some((Time::Named(name), span)) = &atom.time {
            self.add(
                Kind::Symbol,
                Role::Used,
                Span { start: span.end - name.len() as u32, ..*span },
            );
        }
    }

    fn argument(&mut self, argument: &Argument, role: Role) {
        match argument {
            Argument::Expr(expr) => self.expr(expr, role),
            Argument::Aggregate(aggregate) => {
                let Aggregate { variable, keys, .. } = &**aggregate;
                self.add(Kind::Variable(self.item), Role::Used, variable.span);
                self.all(Kind::Variable(self.item), Role::Used, keys);
            }
        }
    }

    /// Adds the symbol of a declaration.
    fn term(&mut self, term: &Term, role: Role) {
        if term.kind.symbol().is_some() {
            self.add(Kind::Symbol, role, term.span);
        }
    }

    /// Adds a variable or a symbol of an atom. An atom can bind a variable, but it only uses a
    /// symbol.
    fn leaf(&mut self, term: &TermKind, role: Role, span: Span) {
        match term {
            TermKind::Variable(_) => self.add(Kind::Variable(self.item), role, span),
            TermKind::Unknown(_) => self.add(Kind::Unknown, Role::Used, span),
            TermKind::Constant(constant) if constant.symbol().is_some() => {
                self.add(Kind::Symbol, Role::Used, span)
            }
            TermKind::Constant(_) | TermKind::Anonymous => {}
        }
    }

    fn expr(&mut self, expr: &Expr, role: Role) {
        match &expr.kind {
            ExprKind::Term(term) => self.leaf(term, role, expr.span),
            ExprKind::Negate(inner) => self.expr(inner, Role::Used),
            ExprKind::Binary(_, left, right) => {
                [left, right].into_iter().for_each(|side| self.expr(side, Role::Used))
            }
            ExprKind::Apply(function, parts) => {
                if let Function::Named(name) = function {
                    self.add(Kind::Function, Role::Used, name.span);
                }
                parts.iter().for_each(|part| self.expr(part, role));
            }
        }
    }
}
