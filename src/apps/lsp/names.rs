//! The names in a file: where relations, variables, symbols, functions and types are declared,
//! derived and used.
//!
//! Only items without syntax errors are in the syntax tree, so names in other items are not found.

use crate::text::byte_range;
use std::borrow::Cow;
use std::ops::Range;
use watershed::syntax::ast::{
    Aggregate, Argument, Ast, Atom, Clause, ClauseKind, Declaration, Expr, ExprKind, Function,
    HintLiteral, Item, ItemKind, Literal, LiteralKind, MergeType, Name, NetworkMember, Premise,
    Rule, Shorthand, Term, TermKind, Time,
};
use watershed::syntax::lexer::unescape;
use watershed::syntax::source::Span;

/// What a name stands for. Names of different kinds are different, even if they are spelled alike.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NameKind {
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

/// How a name occurs. "Go to definition" prefers the variants in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NameRole {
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
pub(crate) struct NameOccurrence {
    /// What the name stands for.
    pub kind: NameKind,
    /// What the program says about it here.
    pub role: NameRole,
    /// The byte range of the name in its file, with quotes if it has any.
    pub bytes: Range<usize>,
}

impl NameOccurrence {
    /// Returns the name, without quotes.
    pub(crate) fn name<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let written = &text[self.bytes.clone()];
        if written.starts_with('"') {
            Cow::Owned(unescape(written))
        } else {
            Cow::Borrowed(written)
        }
    }
}

/// Returns all names of a file in source order. `text` is the text of the tree.
pub(crate) fn names(tree: &Ast, text: &str) -> Vec<NameOccurrence> {
    let mut collector = NameCollector { text, item: 0, occurrences: Vec::new() };
    for (index, item) in tree.items.iter().enumerate() {
        collector.item = index;
        collector.visit_item(item);
    }
    collector.occurrences.sort_by_key(|occurrence| (occurrence.bytes.start, occurrence.kind));
    collector.occurrences
}

/// A visitor of the syntax tree that records each name.
struct NameCollector<'a> {
    text: &'a str,
    /// The index of the current item.
    item: usize,
    occurrences: Vec<NameOccurrence>,
}

impl NameCollector<'_> {
    fn add(&mut self, kind: NameKind, role: NameRole, span: Span) {
        let mut bytes = byte_range(span);
        let written = &self.text[bytes.clone()];
        // The position of `(X)` includes the parentheses.
        if written.starts_with('(') {
            let is_padding = |c: char| c.is_whitespace() || "()".contains(c);
            bytes.start += written.len() - written.trim_start_matches(is_padding).len();
            bytes.end = bytes.start + written.trim_matches(is_padding).len();
        }
        self.occurrences.push(NameOccurrence { kind, role, bytes });
    }

    fn add_all(&mut self, kind: NameKind, role: NameRole, names: &[Name]) {
        for name in names {
            self.add(kind, role, name.span);
        }
    }

    fn visit_item(&mut self, item: &Item) {
        match &item.kind {
            ItemKind::Include(_) => {}
            ItemKind::Declaration(declaration) => self.visit_declaration(declaration),
            ItemKind::Fact(fact) => self.visit_atom(&fact.atom, NameRole::Given),
            ItemKind::Rule(rule) => self.visit_rule(rule),
        }
    }

    fn visit_rule(&mut self, rule: &Rule) {
        self.visit_atom(&rule.head, NameRole::Derived);
        if let Some(Shorthand::May(Some(limit))) = &rule.shorthand {
            self.visit_declaration_term(limit, NameRole::Used);
        }
        for literal in &rule.body {
            self.visit_literal(literal);
        }
    }

    fn visit_hint(&mut self, body: &[HintLiteral]) {
        for (_, literal, stamp) in body.iter().flat_map(HintLiteral::leaves) {
            self.visit_literal(literal);
            for term in stamp.iter().flatten() {
                self.visit_declaration_term(term, NameRole::Used);
            }
        }
    }

    fn visit_literal(&mut self, literal: &Literal) {
        match &literal.kind {
            LiteralKind::Positive(atom) => {
                self.add(NameKind::Relation, NameRole::Used, atom.name.span);
                // A positive atom binds its variables, which counts as declaring them.
                self.visit_columns(atom, NameRole::Declared);
            }
            LiteralKind::Negative(atom) => self.visit_atom(atom, NameRole::Used),
            LiteralKind::Comparison(left, _, right) | LiteralKind::NonMember(left, right) => {
                self.visit_expr(left, NameRole::Used);
                self.visit_expr(right, NameRole::Used);
            }
            LiteralKind::Forall(left, right) => {
                for inner in left.iter().chain(right) {
                    self.visit_literal(inner);
                }
            }
            LiteralKind::Member(pattern, set) => {
                self.visit_expr(pattern, NameRole::Declared);
                self.visit_expr(set, NameRole::Used);
            }
        }
    }

    fn visit_member(&mut self, member: &NetworkMember) {
        match member {
            NetworkMember::Node(node) => self.visit_declaration_term(node, NameRole::Declared),
            NetworkMember::Role(name, size) => {
                self.add(NameKind::Relation, NameRole::Declared, name.span);
                self.visit_expr(size, NameRole::Used);
            }
        }
    }

    fn visit_declaration(&mut self, declaration: &Declaration) {
        use NameRole::{Declared, Used};
        match declaration {
            Declaration::Nodes(nodes) => {
                for node in nodes {
                    self.visit_declaration_term(node, Declared);
                }
            }
            Declaration::Roles(members) => {
                for member in members {
                    self.visit_member(member);
                }
            }
            Declaration::Serial(nodes) | Declaration::Premise(Premise::Nodes(nodes)) => {
                for node in nodes {
                    self.visit_declaration_term(node, Used);
                }
            }
            Declaration::Connection(connection) => {
                for end in &connection.ends {
                    self.visit_declaration_term(end, Used);
                }
            }
            Declaration::AwaitingTimer(awaiting) => {
                self.visit_atom(&awaiting.timer, Declared);
                for atom in [&awaiting.request].into_iter().chain(&awaiting.condition) {
                    self.visit_atom(atom, Used);
                }
            }
            Declaration::Drift(steps) => self.visit_declaration_term(steps, Used),
            Declaration::Assume(assumptions) => {
                for assumption in assumptions {
                    self.visit_expr(&assumption.left, Used);
                    self.visit_expr(&assumption.right, Used);
                }
            }
            Declaration::Premise(Premise::Never(body)) | Declaration::Lemma(body) => {
                for literal in body {
                    self.visit_literal(literal);
                }
            }
            Declaration::Hint(body) | Declaration::FinalHint(body) => self.visit_hint(body),
            Declaration::Outcomes(outputs) => {
                for (output, expected) in outputs {
                    for name in std::iter::once(output).chain(expected.relation()) {
                        self.add(NameKind::Relation, Used, name.span);
                    }
                }
            }
            Declaration::Rank(_, columns, body) => {
                for column in columns {
                    self.visit_declaration_term(column, Used);
                }
                self.visit_hint(body);
            }
            Declaration::Premise(Premise::Ring(ring)) => {
                self.add(NameKind::Relation, Used, ring.span)
            }
            Declaration::Converge(relations, role) => {
                self.add_all(NameKind::Relation, Used, relations);
                self.add_all(NameKind::Relation, Used, role.as_slice());
            }
            Declaration::Timely(_) => {}
            Declaration::Timer(chains) => {
                self.add_all(NameKind::Relation, Declared, &chains.concat())
            }
            Declaration::Event(relations) | Declaration::History(relations) => {
                self.add_all(NameKind::Relation, Declared, relations)
            }
            Declaration::Output(relations)
            | Declaration::Choice(relations)
            | Declaration::Durable(relations)
            | Declaration::Fifo(relations, _)
            | Declaration::Causal(relations)
            | Declaration::Keep(relations)
            | Declaration::Premise(
                Premise::Shared(relations) | Premise::Once(relations) | Premise::Fixed(relations),
            )
            | Declaration::Property(_, relations) => {
                self.add_all(NameKind::Relation, Used, relations)
            }
            Declaration::Input(relations) => {
                for (relation, _) in relations {
                    self.add(NameKind::Relation, Declared, relation.span);
                }
            }
            Declaration::Key(atoms) => {
                for atom in atoms {
                    self.visit_atom(atom, Used);
                }
            }
            Declaration::Seal(left, right) => {
                self.visit_atom(left, Used);
                self.visit_atom(right, Used);
            }
            Declaration::Const(constants) => {
                for (name, value) in constants {
                    self.add(NameKind::Symbol, Declared, name.span);
                    self.visit_expr(value, Used);
                }
            }
            Declaration::Message(name, _) => self.add(NameKind::Relation, Declared, name.span),
            Declaration::Table(table) => self.add(NameKind::Relation, Declared, table.name.span),
            Declaration::Lattice(lattice) => {
                self.add(NameKind::Relation, Declared, lattice.name.span);
                self.visit_merge(&lattice.merge);
            }
            Declaration::Order(name, chains) => {
                self.add(NameKind::Type, Declared, name.span);
                for element in chains.iter().flatten() {
                    self.visit_declaration_term(element, Used);
                }
            }
            Declaration::Record(name, fields) => {
                self.add(NameKind::Type, Declared, name.span);
                for merge in fields.iter().filter_map(|(_, merge)| merge.as_ref()) {
                    self.visit_merge(merge);
                }
            }
            Declaration::Clause(clause) => self.visit_clause(clause),
        }
    }

    fn visit_clause(&mut self, clause: &Clause) {
        match clause.kind {
            ClauseKind::Join => self.add(NameKind::Type, NameRole::Used, clause.name.span),
            _ => self.add(NameKind::Function, NameRole::Declared, clause.name.span),
        }
        for parameter in &clause.parameters {
            self.visit_argument(parameter, NameRole::Declared);
        }
        for merge in clause.types.iter().chain([&clause.result]).flatten() {
            self.visit_merge(merge);
        }
        for value in &clause.value {
            self.visit_argument(value, NameRole::Used);
        }
        for condition in &clause.conditions {
            self.visit_literal(condition);
        }
    }

    fn visit_merge(&mut self, merge: &MergeType) {
        self.add(NameKind::Type, NameRole::Used, merge.name.span);
        for argument in &merge.arguments {
            self.visit_merge(argument);
        }
    }

    /// Adds the names of an atom that binds no variables. `role` is that of the relation.
    fn visit_atom(&mut self, atom: &Atom, role: NameRole) {
        self.add(NameKind::Relation, role, atom.name.span);
        self.visit_columns(atom, NameRole::Used);
    }

    /// Adds the names in the location, arguments and suffix of an atom. `role` is that of its
    /// variables.
    fn visit_columns(&mut self, atom: &Atom, role: NameRole) {
        if let Some(location) = &atom.location {
            self.visit_atom_term(&location.kind, role, location.span);
        }
        for argument in atom.all_arguments() {
            self.visit_argument(argument, role);
        }
        if let Some((Time::Named(name), span)) = &atom.time {
            // The name is at the end of the suffix `@name`.
            let name_span = Span { start: span.end - name.len() as u32, ..*span };
            self.add(NameKind::Symbol, NameRole::Used, name_span);
        }
    }

    fn visit_argument(&mut self, argument: &Argument, role: NameRole) {
        match argument {
            Argument::Expr(expr) => self.visit_expr(expr, role),
            Argument::Aggregate(aggregate) => {
                let Aggregate { variables, keys, .. } = &**aggregate;
                self.add_all(NameKind::Variable(self.item), NameRole::Used, variables);
                self.add_all(NameKind::Variable(self.item), NameRole::Used, keys);
            }
        }
    }

    /// Adds the symbol of a declaration.
    fn visit_declaration_term(&mut self, term: &Term, role: NameRole) {
        if term.kind.symbol().is_some() {
            self.add(NameKind::Symbol, role, term.span);
        }
    }

    /// Adds a variable or a symbol of an atom. An atom can bind a variable, but it only uses a
    /// symbol.
    fn visit_atom_term(&mut self, term: &TermKind, role: NameRole, span: Span) {
        match term {
            TermKind::Variable(_) => self.add(NameKind::Variable(self.item), role, span),
            TermKind::Unknown(_) => self.add(NameKind::Unknown, NameRole::Used, span),
            TermKind::Constant(constant) if constant.symbol().is_some() => {
                self.add(NameKind::Symbol, NameRole::Used, span)
            }
            TermKind::Constant(_) | TermKind::Anonymous | TermKind::OwnNode => {}
        }
    }

    fn visit_expr(&mut self, expr: &Expr, role: NameRole) {
        match &expr.kind {
            ExprKind::Term(term) => self.visit_atom_term(term, role, expr.span),
            ExprKind::Comprehension(comprehension) => {
                for result in comprehension.exprs() {
                    self.visit_expr(result, NameRole::Used);
                }
                for literal in &comprehension.body {
                    self.visit_literal(literal);
                }
            }
            ExprKind::Negate(inner) => self.visit_expr(inner, NameRole::Used),
            ExprKind::Binary(_, left, right) => {
                self.visit_expr(left, NameRole::Used);
                self.visit_expr(right, NameRole::Used);
            }
            ExprKind::Apply(function, parts) => {
                if let Function::Named(name) = function {
                    self.add(NameKind::Function, NameRole::Used, name.span);
                }
                for part in parts {
                    self.visit_expr(part, role);
                }
            }
        }
    }
}
