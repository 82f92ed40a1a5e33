//! Turns the tree without shorthands back into syntax, for `expand` and for rewrites.

use crate::Model;
use crate::tree::names::FreshNames;
use crate::tree::{
    Action, Atom, Clause, FactRule, ItemKind, Literal, LiteralKind, Location, Promise, PromiseKind,
};
use dedalus::program::{
    CheckPart, HelperKind, HintKind, Program, PropertyKind, RelationId, RuleOrigin, Spelling,
};
use dedalus::source::Span;
use itertools::{Itertools, iproduct};
use syntax::aspect::Aspect;
use syntax::ast::{self, Declaration, HintLiteral, Name, Premise, Shorthand, Term, TermKind, Time};

/// What becomes of `key` and `seal`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Promises {
    /// They stay declarations.
    Declared,
    /// They become rules and `never`. A key of an input stays, because it is an assumption.
    Expanded,
}

/// An item of the program without shorthands.
#[derive(Debug, Clone)]
pub struct PlainItem {
    /// Its syntax, without comments. Its position is that of the written item that it comes from.
    pub syntax: ast::Item,
    /// The origin that it has in a program, if it is a rule. Any other item has the default.
    pub origin: RuleOrigin,
}

impl From<ast::Item> for PlainItem {
    fn from(syntax: ast::Item) -> Self {
        PlainItem { syntax, origin: RuleOrigin::default() }
    }
}

impl Model {
    /// Returns the items that the written ones stand for, in source order. Unknown inputs stay as
    /// they are. `program` must be a lowering of this model.
    pub fn plain_items(&self, program: &Program, promises: Promises) -> Vec<PlainItem> {
        let printer = Printer { model: self, program, promises };
        let mut items = Vec::new();
        for (nodes, source) in &self.instance.networks {
            let network = ast::ItemKind::Declaration(Declaration::Nodes(nodes.clone()));
            items.push(PlainItem::from(ast::Item::new(network, *source)));
        }
        for fact in &self.instance.facts {
            let syntax = ast::Fact { maybe: fact.maybe, atom: printer.atom(&fact.atom) };
            items.push(PlainItem::from(ast::Item::new(ast::ItemKind::Fact(syntax), fact.source)));
        }
        for (index, item) in self.expansion.items.iter().enumerate() {
            let origin = match &item.kind {
                ItemKind::Clause(clause) => RuleOrigin { item: Some(index), ..clause.origin },
                _ => RuleOrigin::default(),
            };
            for kind in printer.item(&item.kind, item.source) {
                items.push(PlainItem { syntax: ast::Item::new(kind, item.source), origin });
            }
        }

        items.sort_by_key(|item| item.syntax.span);
        items
    }
}

/// Returns the syntax of an atom whose relation has this name.
pub(crate) fn atom(atom: &Atom, spelling: Spelling, name: &str) -> ast::Atom {
    let name = Name { text: name.to_string(), span: atom.name_span };
    let mut syntax = ast::Atom::plain(name, atom.columns.clone(), atom.span);
    match (&atom.location, spelling) {
        (Location::Omitted, _) => {}
        (Location::Named(term), Spelling::Hash) => syntax.location = Some(term.clone()),
        (Location::Named(term), Spelling::FirstColumn) => {
            syntax.arguments.insert(0, term.kind.clone().argument(term.span));
        }
        (Location::Computed(argument), _) => syntax.arguments.insert(0, (**argument).clone()),
    }
    ast::Atom { exact: atom.exact, time: atom.time.clone(), ..syntax }
}

struct Printer<'p> {
    model: &'p Model,
    program: &'p Program,
    promises: Promises,
}

impl Printer<'_> {
    fn item(&self, item: &ItemKind, source: Span) -> Vec<ast::ItemKind> {
        let declaration = match item {
            ItemKind::Clause(clause) if self.is_left_out(clause.head.relation) => {
                return Vec::new();
            }
            ItemKind::Clause(clause) => return vec![self.clause(clause)],
            ItemKind::FactRule(rule) => return self.fact_rule(rule),
            ItemKind::Promise(promise) => self.promise(promise),
            ItemKind::Convergence(_) => return Vec::new(),
            ItemKind::Assumption(body) => Declaration::Premise(Premise::Never(self.literals(body))),
            ItemKind::Lemma(body) => Declaration::Lemma(self.literals(body)),
            ItemKind::Hint(HintKind::Rest, body) => Declaration::FinalHint(self.hint(body, source)),
            ItemKind::Hint(_, body) => Declaration::Hint(self.hint(body, source)),
            ItemKind::Rank(name, columns, body) => {
                Declaration::Rank(name.clone(), columns.clone(), self.hint(body, source))
            }
            ItemKind::Declaration(Declaration::Durable(names)) if self.are_left_out(names) => {
                return Vec::new();
            }
            ItemKind::Declaration(Declaration::Connection(it)) => return self.connections(it),
            ItemKind::Declaration(declaration) => declaration.clone(),
        };
        vec![ast::ItemKind::Declaration(declaration)]
    }

    /// Returns a declaration for each pair of nodes, since a printed program has no roles.
    fn connections(&self, connection: &ast::Connection) -> Vec<ast::ItemKind> {
        let [first, second] = connection.ends.each_ref().map(|end| {
            let Some(role) = self.model.definitions.role(&end.kind) else {
                return vec![end.clone()];
            };
            let member = |name: &String| Term { kind: name.clone().into(), span: end.span };
            role.nodes.iter().map(member).collect()
        });
        let mut pairs: Vec<[Term; 2]> = if connection.ends[0].kind == connection.ends[1].kind {
            first.iter().cloned().array_combinations().collect()
        } else {
            iproduct!(first.clone(), second).map(<[_; 2]>::from).collect()
        };
        pairs.retain(|[a, b]| a.kind != b.kind);
        if pairs.is_empty() {
            // A node without a peer is still an end.
            return vec![ast::ItemKind::Declaration(Declaration::Serial(first))];
        }
        let declare = |ends| Declaration::Connection(ast::Connection { ends, ..*connection });
        pairs.into_iter().map(declare).map(ast::ItemKind::Declaration).collect()
    }

    /// Returns whether a relation checks a promise that stays a declaration.
    fn is_left_out(&self, relation: RelationId) -> bool {
        let origin = self.model.expansion.relations[relation].origin;
        match origin.helper_kind() {
            Some(HelperKind::Check(CheckPart::Key))
                if origin.owner().is_some_and(|it| self.is_input(it)) =>
            {
                true
            }
            Some(HelperKind::Check(part)) => {
                part != CheckPart::Convergence && self.promises == Promises::Declared
            }
            _ => false,
        }
    }

    fn are_left_out(&self, names: &[Name]) -> bool {
        let mut relations =
            names.iter().filter_map(|it| self.model.expansion.relations.named(&it.text));
        relations.any(|relation| self.is_left_out(relation))
    }

    fn is_input(&self, relation: RelationId) -> bool {
        self.model.plain.number(relation).is_some_and(|id| self.program.is_edb(id))
    }

    fn is_unlocated(&self, relation: RelationId) -> bool {
        self.model.plain.number(relation).is_some_and(|id| self.program.is_unlocated(id))
    }

    fn promise(&self, promise: &Promise) -> Declaration {
        let violations = promise.violations.expect("an expanded promise");
        if !self.is_left_out(violations) {
            let name = self.model.expansion.relations.name_at(violations, promise.subject.span);
            return Declaration::Property(PropertyKind::Never, vec![name]);
        }

        let print = |atom: &Atom| {
            let mut atom = atom.clone();
            self.fill_in_location(&mut atom, &TermKind::Anonymous);
            self.atom(&atom)
        };
        match &promise.kind {
            PromiseKind::Key { .. } => Declaration::Key(vec![print(&promise.subject)]),
            PromiseKind::Seal(condition) => {
                Declaration::Seal(print(&promise.subject).into(), print(condition).into())
            }
        }
    }

    /// Returns a deferred fact with a body as it is. Any other is among the facts of the instance,
    /// but if it gave none, a declaration must keep the kind of its relation.
    fn fact_rule(&self, rule: &FactRule) -> Vec<ast::ItemKind> {
        let FactRule { maybe, head, body, span } = rule;
        let instance = &self.model.instance;
        let syntax = self.atom(head);
        if instance.deferred.iter().any(|deferred| deferred.span == *span) {
            let shorthand = maybe.then_some(Shorthand::Maybe);
            return vec![rule_item(shorthand, syntax, self.literals(body))];
        }

        let is_derived = self.model.expansion.clauses().any(|it| it.head.relation == head.relation);
        if is_derived || instance.facts.iter().any(|fact| fact.source == *span) {
            return Vec::new();
        }
        let column = |number| Name { text: format!("c{number}"), span: head.span };
        let columns = (0..syntax.arguments.len()).map(column).collect();
        let mut declarations = vec![Declaration::Input(vec![(syntax.name.clone(), columns)])];
        if head.time.is_some() {
            declarations.push(Declaration::Event(vec![syntax.name]));
        }
        declarations.into_iter().map(ast::ItemKind::Declaration).collect()
    }

    fn clause(&self, clause: &Clause) -> ast::ItemKind {
        let (shorthand, time) = match &clause.action {
            Action::Derive => (None, None),
            Action::Store => (None, Some(Time::Next)),
            Action::Send => (None, Some(Time::Async)),
            Action::Cancel => (Some(Shorthand::Delete), Some(Time::Next)),
            Action::Offer { is_fair: true, .. } => (Some(Shorthand::Must), None),
            Action::Offer { limit, .. } => (Some(Shorthand::May(limit.clone())), None),
            Action::SendOnce | Action::WriteRow | Action::UpdateRow(_) | Action::DeleteRow => {
                unreachable!("internal error: a shorthand that was not expanded")
            }
        };

        let mut clause = clause.clone();
        self.fill_in_locations(&mut clause);
        let head = ast::Atom {
            time: time.map(|time| (time, clause.head.span)),
            ..self.atom(&clause.head)
        };
        rule_item(shorthand, head, self.literals(&clause.body))
    }

    /// Molly's spelling cannot omit a location, which generated rules do. So a relation without
    /// one is derived at 0 and read at `_`, and the node of the rule gets a name.
    fn fill_in_locations(&self, clause: &mut Clause) {
        let mut in_body = clause.body.iter().filter_map(Literal::atom);
        let named =
            in_body.find_map(|atom| atom.location.term().filter(|it| **it != TermKind::Anonymous));
        let node = named.cloned().unwrap_or_else(|| FreshNames::of_clause(clause).variable("Node"));

        let head = (&mut clause.head, TermKind::from(0));
        let body = clause.body.iter_mut().filter_map(Literal::atom_mut);
        for (atom, nowhere) in body.map(|atom| (atom, TermKind::Anonymous)).chain([head]) {
            let location = if self.is_unlocated(atom.relation) { &nowhere } else { &node };
            self.fill_in_location(atom, location);
        }
    }

    fn fill_in_location(&self, atom: &mut Atom, location: &TermKind) {
        if self.model.written.spelling == Spelling::FirstColumn
            && atom.location == Location::Omitted
        {
            atom.set_location(location.clone());
        }
    }

    fn atom(&self, resolved: &Atom) -> ast::Atom {
        let tree = &self.model.expansion;
        atom(resolved, tree.spelling, &tree.relations[resolved.relation].name)
    }

    fn literals(&self, body: &[Literal]) -> Vec<ast::Literal> {
        body.iter().map(|literal| self.literal(literal)).collect()
    }

    fn literal(&self, literal: &Literal) -> ast::Literal {
        let kind = match literal.kind.clone() {
            LiteralKind::Positive(atom) => ast::LiteralKind::Positive(self.atom(&atom)),
            LiteralKind::Negative(atom) => ast::LiteralKind::Negative(self.atom(&atom)),
            LiteralKind::Comparison(left, how, right) => {
                ast::LiteralKind::Comparison(left, how, right)
            }
            LiteralKind::Member(pattern, set) => ast::LiteralKind::Member(pattern, set),
            LiteralKind::NonMember(element, set) => ast::LiteralKind::NonMember(element, set),
            LiteralKind::Forall(..) | LiteralKind::Comprehension(_) => {
                unreachable!("internal error: a nested body that was not expanded")
            }
        };
        ast::Literal { kind, span: literal.span, leading: Vec::new() }
    }

    fn hint(&self, body: &[Literal], span: Span) -> Vec<HintLiteral> {
        body.iter().map(|literal| self.hint_literal(literal.clone(), span)).collect()
    }

    fn hint_literal(&self, mut literal: Literal, span: Span) -> HintLiteral {
        if let LiteralKind::Forall(left, right) = &literal.kind {
            let left = self.hint(left, span);
            return if right.is_empty() {
                HintLiteral::Not(left)
            } else {
                HintLiteral::Forall(left, self.hint(right, span))
            };
        }

        let mut aspect = Aspect::Plain;
        let mut stamp = [None, None];
        if let Some(atom) = literal.atom_mut() {
            aspect = atom.aspect;
            stamp = *atom.stamp.take().unwrap_or_default();
            // A role needs no location, but the input that it becomes does.
            let role = self.model.plain.number(atom.relation);
            if role.is_some_and(|role| self.program.premises.roles.contains(&role))
                && !atom.location.is_written()
            {
                atom.location = Location::Named(Term { kind: TermKind::Anonymous, span });
            }
        }
        HintLiteral::Simple(aspect, Box::new(self.literal(&literal)), stamp)
    }
}

fn rule_item(
    shorthand: Option<Shorthand>,
    head: ast::Atom,
    body: Vec<ast::Literal>,
) -> ast::ItemKind {
    ast::ItemKind::Rule(Box::new(ast::Rule { shorthand, head, body, closing_comments: Vec::new() }))
}
