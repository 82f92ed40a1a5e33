//! Replaces the source positions in syntax trees. So two programs can be compared by their content, and generated items
//! get the position of the declaration that they stand for.

use super::ast::{
    Aggregate, Argument, Ast, Atom, Comment, Declaration, Expr, ExprKind, Function, Item, ItemKind, Literal,
    LiteralKind, MergeType, Name, Rule, Shorthand, Term,
};
use crate::source::{FileId, Span};

impl Ast {
    /// Returns the same tree with all spans set to the same value.
    #[must_use]
    pub fn without_spans(self) -> Ast {
        self.with_span(Span { file: FileId(0), start: 0, end: 0 })
    }

    /// Returns the same tree with all spans set to `span`.
    #[must_use]
    pub fn with_span(mut self, span: Span) -> Ast {
        let place = Place(span);
        self.items.iter_mut().for_each(|item| place.item(item));
        place.comments(&mut self.closing_comments);
        self
    }
}

/// The span that everything gets.
struct Place(Span);

impl Place {
    fn comments(&self, list: &mut [Comment]) {
        list.iter_mut().for_each(|comment| comment.span = self.0);
    }

    fn names(&self, list: &mut [Name]) {
        list.iter_mut().for_each(|name| name.span = self.0);
    }

    fn item(&self, item: &mut Item) {
        item.span = self.0;
        self.comments(&mut item.leading);
        self.comments(&mut item.trailing);
        match &mut item.kind {
            ItemKind::Include(file) => file.span = self.0,
            ItemKind::Declaration(found) => self.declaration(found),
            ItemKind::Fact(fact) => self.atom(&mut fact.atom),
            ItemKind::Rule(rule) => self.rule(rule),
        }
    }

    fn rule(&self, rule: &mut Rule) {
        self.atom(&mut rule.head);
        if let Some(Shorthand::Change(changes)) = &mut rule.shorthand {
            for (name, argument) in changes {
                name.span = self.0;
                self.argument(argument);
            }
        }
        self.comments(&mut rule.closing_comments);
        rule.body.iter_mut().for_each(|literal| self.literal(literal));
    }

    fn literal(&self, literal: &mut Literal) {
        literal.span = self.0;
        self.comments(&mut literal.leading);
        match &mut literal.kind {
            LiteralKind::Positive(inner) | LiteralKind::Negative(inner) => self.atom(inner),
            LiteralKind::Comparison(left, _, right) | LiteralKind::Member(left, right) => {
                self.expr(left);
                self.expr(right);
            }
        }
    }

    fn declaration(&self, declaration: &mut Declaration) {
        match declaration {
            Declaration::Nodes(nodes) | Declaration::Serial(nodes) => nodes.iter_mut().for_each(|node| self.term(node)),
            Declaration::Drift(steps) => self.term(steps),
            Declaration::Assume(assumptions) => assumptions.iter_mut().for_each(|assumption| {
                self.expr(&mut assumption.left);
                self.expr(&mut assumption.right);
            }),
            Declaration::Output(list)
            | Declaration::Choice(list)
            | Declaration::Durable(list)
            | Declaration::Fifo(list)
            | Declaration::Event(list)
            | Declaration::Keep(list)
            | Declaration::Property(_, list) => self.names(list),
            Declaration::Input(relations) => {
                for (relation, columns) in relations {
                    relation.span = self.0;
                    self.names(columns);
                }
            }
            Declaration::Key(atoms) => atoms.iter_mut().for_each(|atom| self.atom(atom)),
            Declaration::Seal(left, right) => {
                self.atom(left);
                self.atom(right);
            }
            Declaration::Const(list) => {
                for (name, value) in list {
                    name.span = self.0;
                    self.term(value);
                }
            }
            Declaration::Table(table) => {
                table.name.span = self.0;
                self.names(&mut table.keys);
                self.names(&mut table.columns);
            }
            Declaration::Order(name, chains) => {
                name.span = self.0;
                chains.iter_mut().flatten().for_each(|element| self.term(element));
            }
            Declaration::Record(name, fields) => {
                name.span = self.0;
                for (field, merge) in fields {
                    field.span = self.0;
                    merge.iter_mut().for_each(|merge| self.merge(merge));
                }
            }
            Declaration::Clause(clause) => {
                clause.name.span = self.0;
                clause.parameters.iter_mut().chain(&mut clause.value).for_each(|argument| self.argument(argument));
                clause.types.iter_mut().chain([&mut clause.result]).flatten().for_each(|merge| self.merge(merge));
                clause.conditions.iter_mut().for_each(|condition| self.literal(condition));
            }
            Declaration::Lattice(lattice) => {
                lattice.name.span = self.0;
                lattice.column.span = self.0;
                self.names(&mut lattice.keys);
                self.merge(&mut lattice.merge);
            }
        }
    }

    fn merge(&self, merge: &mut MergeType) {
        merge.name.span = self.0;
        merge.arguments.iter_mut().for_each(|argument| self.merge(argument));
    }

    fn atom(&self, atom: &mut Atom) {
        atom.span = self.0;
        atom.name.span = self.0;
        atom.location.iter_mut().for_each(|term| self.term(term));
        if let Some((_, span)) = &mut atom.time {
            *span = self.0;
        }
        atom.arguments.iter_mut().for_each(|argument| self.argument(argument));
    }

    fn argument(&self, argument: &mut Argument) {
        match argument {
            Argument::Expr(inner) => self.expr(inner),
            Argument::Aggregate(inner) => self.aggregate(inner),
        }
    }

    fn aggregate(&self, aggregate: &mut Aggregate) {
        aggregate.span = self.0;
        aggregate.variable.span = self.0;
        self.names(&mut aggregate.keys);
    }

    fn term(&self, term: &mut Term) {
        term.span = self.0;
    }

    fn expr(&self, found: &mut Expr) {
        found.span = self.0;
        match &mut found.kind {
            ExprKind::Term(_) => {}
            ExprKind::Negate(inner) => self.expr(inner),
            ExprKind::Binary(_, left, right) => {
                self.expr(left);
                self.expr(right);
            }
            ExprKind::Apply(function, parts) => {
                if let Function::Named(name) = function {
                    name.span = self.0;
                }
                parts.iter_mut().for_each(|part| self.expr(part));
            }
        }
    }
}
