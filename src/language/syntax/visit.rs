//! Traverses syntax trees, and calls a closure for each name, term and span in them.
//!
//! One macro generates two modules: [`read`] passes shared references, and [`change`] mutable ones.
//!
//! The patterns spell out variants and fields, so new syntax does not compile until it is handled
//! here. Everything that builds on the traversal then covers it: `const` substitution, the
//! interning of symbols, and the choice of fresh names.

use super::ast::{
    Aggregate, Argument, Assumption, Ast, Atom, AwaitingTimer, Clause, Comment, Comprehension,
    Connection, Declaration, ExpectedFacts, Expr, ExprKind, Fact, Function, HintLiteral, Item,
    ItemKind, Lattice, Literal, LiteralKind, MergeType, Name, NetworkMember, Premise, Rule,
    Shorthand, StringLiteral, Table, Term, TermKind, Time,
};
use crate::source::{FileId, Span};

/// Defines a module with the traversal. With `mut`, the visitor can change the parts.
macro_rules! traversal {
    ($(#[$doc:meta])* $module:ident $($mutable:ident)?) => {
        $(#[$doc])*
        pub mod $module {
            use super::*;

            /// A leaf of the syntax tree.
            pub enum Part<'a> {
                /// The source position of an element of any kind.
                Span(&'a $($mutable)? Span),
                /// A term, with its position.
                Term(&'a $($mutable)? TermKind, Span),
                /// A variable of an aggregate. All other variables are terms.
                Aggregated(&'a $($mutable)? String),
                /// The name of a relation.
                Relation(&'a $($mutable)? String),
                /// The name of a type where it is used.
                Type(&'a $($mutable)? String),
                /// The suffix of an atom.
                Time(&'a $($mutable)? Time),
            }

            /// Wraps a closure, and calls it for each [`Part`] of what it visits.
            pub struct Visitor<F>(pub F);

            impl<'a, F: FnMut(Part<'a>)> Visitor<F> {
                /// Visits an item with its comments.
                pub fn item(&mut self, item: &'a $($mutable)? Item) {
                    let Item { kind, span, leading, trailing, follows_empty_line: _ } = item;
                    self.span(span);
                    self.comments(leading);
                    self.comments(trailing);
                    match kind {
                        ItemKind::Include(StringLiteral { value: _, span }) => self.span(span),
                        ItemKind::Declaration(declaration) => self.declaration(declaration),
                        ItemKind::Fact(Fact { maybe: _, atom }) => self.atom(atom),
                        ItemKind::Rule(rule) => self.rule(rule),
                    }
                }

                /// Visits a rule.
                pub fn rule(&mut self, rule: &'a $($mutable)? Rule) {
                    let Rule { shorthand, head, body, closing_comments } = rule;
                    self.atom(head);
                    match shorthand {
                        None
                        | Some(
                            Shorthand::Once
                            | Shorthand::Delete
                            | Shorthand::Must
                            | Shorthand::Maybe
                            | Shorthand::Property(_),
                        ) => {}
                        Some(Shorthand::May(limit)) => self.visit_all(limit, Self::term),
                    }
                    self.literals(body);
                    self.comments(closing_comments);
                }

                /// Visits the literals of a body.
                pub fn literals(&mut self, literals: &'a $($mutable)? [Literal]) {
                    for Literal { kind, span, leading } in literals {
                        self.span(span);
                        self.comments(leading);
                        self.literal(kind);
                    }
                }

                /// Visits a literal.
                pub fn literal(&mut self, literal: &'a $($mutable)? LiteralKind) {
                    match literal {
                        LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => {
                            self.atom(atom)
                        }
                        LiteralKind::Forall(left, right) => {
                            self.literals(left);
                            self.literals(right);
                        }
                        LiteralKind::Comparison(left, _, right)
                        | LiteralKind::Member(left, right)
                        | LiteralKind::NonMember(left, right) => {
                            self.expr(left);
                            self.expr(right);
                        }
                    }
                }

                fn hint_literal(&mut self, literal: &'a $($mutable)? HintLiteral) {
                    match literal {
                        HintLiteral::Simple(_, literal, [sender, send_time]) => {
                            let Literal { kind, span, .. } = & $($mutable)? **literal;
                            self.literal(kind);
                            self.span(span);
                            self.visit_all(sender, Self::term);
                            self.visit_all(send_time, Self::term);
                        }
                        HintLiteral::Not(body) => self.visit_all(body, Self::hint_literal),
                        HintLiteral::Forall(left, right) => {
                            self.visit_all(left, Self::hint_literal);
                            self.visit_all(right, Self::hint_literal);
                        }
                    }
                }

                /// Visits an atom.
                pub fn atom(&mut self, atom: &'a $($mutable)? Atom) {
                    let Atom { exact: _, name, location, arguments, named, time, span } = atom;
                    self.span(span);
                    self.relation(name);
                    if let Some(location) = location {
                        self.term(location);
                    }
                    self.visit_all(arguments, Self::argument);
                    for (column, argument) in named {
                        self.name(column);
                        self.argument(argument);
                    }
                    if let Some((time, span)) = time {
                        (self.0)(Part::Time(time));
                        self.span(span);
                    }
                }

                /// Visits a declaration.
                pub fn declaration(&mut self, declaration: &'a $($mutable)? Declaration) {
                    match declaration {
                        Declaration::Nodes(nodes)
                        | Declaration::Serial(nodes)
                        | Declaration::Premise(Premise::Nodes(nodes)) => {
                            self.visit_all(nodes, Self::term)
                        }
                        Declaration::Premise(Premise::Never(body)) | Declaration::Lemma(body) => {
                            self.literals(body)
                        }
                        Declaration::Hint(body) | Declaration::FinalHint(body) => {
                            self.visit_all(body, Self::hint_literal)
                        }
                        Declaration::Outcomes(outputs) => {
                            for (output, expected) in outputs {
                                self.relation(output);
                                if let ExpectedFacts::Of(relation) = expected {
                                    self.relation(relation);
                                }
                            }
                        }
                        Declaration::Rank(Name { span, .. }, columns, body) => {
                            self.span(span);
                            self.visit_all(columns, Self::term);
                            self.visit_all(body, Self::hint_literal);
                        }
                        Declaration::Premise(Premise::Ring(relation)) => self.relation(relation),
                        Declaration::Roles(members) => self.visit_all(members, Self::member),
                        Declaration::Connection(Connection { ends, is_exclusive: _ }) => {
                            self.visit_all(ends, Self::term)
                        }
                        Declaration::AwaitingTimer(awaiting) => {
                            let AwaitingTimer { timer, request, condition } =
                                &$($mutable)? **awaiting;
                            self.atom(timer);
                            self.atom(request);
                            self.visit_all(condition, Self::atom);
                        }
                        Declaration::Drift(steps) => self.term(steps),
                        Declaration::Timely(span) => self.span(span),
                        Declaration::Assume(assumptions) => {
                            for Assumption { left, comparator: _, right } in assumptions {
                                self.expr(left);
                                self.expr(right);
                            }
                        }
                        Declaration::Output(relations)
                        | Declaration::Choice(relations)
                        | Declaration::Durable(relations)
                        | Declaration::Causal(relations)
                        | Declaration::Event(relations)
                        | Declaration::Keep(relations)
                        | Declaration::History(relations)
                        | Declaration::Premise(
                            Premise::Shared(relations)
                            | Premise::Once(relations)
                            | Premise::Fixed(relations),
                        )
                        | Declaration::Property(_, relations) => {
                            self.visit_all(relations, Self::relation)
                        }
                        Declaration::Fifo(relations, column) => {
                            self.visit_all(relations, Self::relation);
                            self.visit_all(column, Self::name);
                        }
                        Declaration::Timer(chains) => {
                            for chain in chains {
                                self.visit_all(chain, Self::relation);
                            }
                        }
                        Declaration::Converge(relations, role) => {
                            self.visit_all(relations, Self::relation);
                            self.visit_all(role, Self::relation);
                        }
                        Declaration::Input(relations) => {
                            for (name, columns) in relations {
                                self.signature(name, columns);
                            }
                        }
                        Declaration::Key(atoms) => self.visit_all(atoms, Self::atom),
                        Declaration::Seal(left, right) => {
                            self.atom(left);
                            self.atom(right);
                        }
                        Declaration::Const(constants) => {
                            for (name, value) in constants {
                                self.name(name);
                                self.expr(value);
                            }
                        }
                        Declaration::Message(name, columns) => self.signature(name, columns),
                        Declaration::Table(Table { name, keys, columns }) => {
                            self.signature(name, keys);
                            self.visit_all(columns, Self::name);
                        }
                        Declaration::Lattice(Lattice { name, keys, column, merge }) => {
                            self.signature(name, keys);
                            self.name(column);
                            self.merge_type(merge);
                        }
                        Declaration::Order(name, chains) => {
                            self.name(name);
                            for chain in chains {
                                self.visit_all(chain, Self::term);
                            }
                        }
                        Declaration::Record(name, fields) => {
                            self.name(name);
                            for (field, merge) in fields {
                                self.name(field);
                                self.visit_all(merge, Self::merge_type);
                            }
                        }
                        Declaration::Clause(clause) => self.clause(clause),
                    }
                }

                fn signature(
                    &mut self,
                    relation: &'a $($mutable)? Name,
                    columns: &'a $($mutable)? [Name],
                ) {
                    self.relation(relation);
                    self.visit_all(columns, Self::name);
                }

                fn member(&mut self, member: &'a $($mutable)? NetworkMember) {
                    match member {
                        NetworkMember::Node(node) => self.term(node),
                        NetworkMember::Role(name, size) => {
                            self.relation(name);
                            self.expr(size);
                        }
                    }
                }

                fn clause(&mut self, clause: &'a $($mutable)? Clause) {
                    let Clause { kind: _, name, parameters, types, result, value, conditions } =
                        clause;
                    self.name(name);
                    self.visit_all(parameters, Self::argument);
                    for annotation in types {
                        self.visit_all(annotation, Self::merge_type);
                    }
                    self.visit_all(result, Self::merge_type);
                    self.visit_all(value, Self::argument);
                    self.literals(conditions);
                }

                fn merge_type(&mut self, merge: &'a $($mutable)? MergeType) {
                    let MergeType { name: Name { text, span }, arguments } = merge;
                    (self.0)(Part::Type(text));
                    self.span(span);
                    self.visit_all(arguments, Self::merge_type);
                }

                /// Visits an argument of an atom.
                pub fn argument(&mut self, argument: &'a $($mutable)? Argument) {
                    match argument {
                        Argument::Expr(expr) => self.expr(expr),
                        Argument::Aggregate(aggregate) => self.aggregate(aggregate),
                    }
                }

                fn aggregate(&mut self, aggregate: &'a $($mutable)? Aggregate) {
                    let Aggregate { function: _, variables, keys, span } = aggregate;
                    self.span(span);
                    for Name { text, span } in [variables, keys].into_iter().flatten() {
                        (self.0)(Part::Aggregated(text));
                        self.span(span);
                    }
                }

                /// Visits an expression.
                pub fn expr(&mut self, Expr { kind, span }: &'a $($mutable)? Expr) {
                    match kind {
                        ExprKind::Term(term) => (self.0)(Part::Term(term, *span)),
                        ExprKind::Negate(inner) => self.expr(inner),
                        ExprKind::Binary(_, left, right) => {
                            self.expr(left);
                            self.expr(right);
                        }
                        ExprKind::Apply(function, parts) => {
                            match function {
                                Function::Named(name) => self.name(name),
                                Function::Tuple
                                | Function::Set
                                | Function::Map
                                | Function::Join
                                | Function::Intersection
                                | Function::Difference
                                | Function::Range => {}
                            }
                            self.visit_all(parts, Self::expr);
                        }
                        ExprKind::Comprehension(comprehension) => {
                            let Comprehension { element, value, body } =
                                &$($mutable)? **comprehension;
                            self.expr(element);
                            self.visit_all(value, Self::expr);
                            self.literals(body);
                        }
                    }
                    self.span(span);
                }

                /// Visits a term.
                pub fn term(&mut self, Term { kind, span }: &'a $($mutable)? Term) {
                    (self.0)(Part::Term(kind, *span));
                    self.span(span);
                }

                fn relation(&mut self, Name { text, span }: &'a $($mutable)? Name) {
                    (self.0)(Part::Relation(text));
                    self.span(span);
                }

                fn name(&mut self, Name { text: _, span }: &'a $($mutable)? Name) {
                    self.span(span);
                }

                fn comments(&mut self, comments: &'a $($mutable)? [Comment]) {
                    for Comment { text: _, spacing: _, span } in comments {
                        self.span(span);
                    }
                }

                /// Visits a position.
                pub fn span(&mut self, span: &'a $($mutable)? Span) {
                    (self.0)(Part::Span(span));
                }

                fn visit_all<T>(
                    &mut self,
                    list: impl IntoIterator<Item = T>,
                    visit: impl Fn(&mut Self, T),
                ) {
                    for element in list {
                        visit(self, element);
                    }
                }
            }

            /// Calls `visit` for each part of each item.
            pub fn parts<'a>(
                items: impl IntoIterator<Item = &'a $($mutable)? Item>,
                visit: impl FnMut(Part<'a>),
            ) {
                Visitor(visit).visit_all(items, Visitor::item);
            }
        }
    };
}

traversal! {
    /// Reads the parts of items.
    read
}

traversal! {
    /// Changes the parts of items.
    change mut
}

impl<'a> read::Part<'a> {
    /// Returns the name of the variable, if the part is one.
    pub fn variable(&self) -> Option<&'a str> {
        match *self {
            read::Part::Term(TermKind::Variable(name), _) | read::Part::Aggregated(name) => {
                Some(name)
            }
            _ => None,
        }
    }
}

impl Ast {
    /// Returns the same tree with all spans set to the same value, so that two programs can be
    /// compared by their content.
    #[must_use]
    pub fn without_spans(mut self) -> Ast {
        let span = Span { file: FileId(0), start: 0, end: 0 };
        change::parts(&mut self.items, |part| {
            if let change::Part::Span(old_span) = part {
                *old_span = span;
            }
        });
        for comment in &mut self.closing_comments {
            comment.span = span;
        }
        self
    }
}
