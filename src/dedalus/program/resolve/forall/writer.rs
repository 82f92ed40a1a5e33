//! Generates the rules for `forall`.
//!
//! If all atoms of a rule are at one node, its helpers are views of that node, so they are
//! evaluated in the same step as the rule. Otherwise the helpers are observer relations without a
//! location. Each generated body must then read a snapshot as the whole body would (semantics §3),
//! which two kinds of literal ensure without changing its matches:
//!
//! - `running(#_)` gives the body several locations, so that it is not evaluated in the steps of
//!   one node.
//! - `notin m_none(#N)`, for an event relation without facts, stands in for an event `m(#N)` that
//!   is now in another rule.

use super::{binds, bound_variables, is_forall, literal, location, parsed, quantified, variables};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Kind, Program, RelationId, RuleKind};
use crate::source::Span;
use crate::syntax::ast::{
    Argument, Ast, Atom, Comparator, ExprKind, Item, ItemKind, Literal, LiteralKind, Rule, Term,
    TermKind, Time,
};
use crate::syntax::expand::{Relations, Variables, item, plain_at, term};
use crate::syntax::visit::read::Visitor;
use std::collections::{BTreeMap, BTreeSet};

type Written<T> = Result<T, Box<Diagnostic>>;

/// What a body inherits from the bodies around it.
#[derive(Clone, Default)]
struct Scope {
    /// The relation that the enclosing rule derives.
    head: String,
    /// Whether that rule is evaluated in the steps of one node.
    is_local: bool,
    /// The location of its atoms without `#`, if they have one and it has a name.
    node: Option<TermKind>,
    /// The variables that have values.
    variables: BTreeSet<String>,
    /// The literals that a helper can repeat to get these values.
    context: Vec<Literal>,
    /// The atoms of event relations whose location has a value.
    events: Vec<Atom>,
}

pub struct Writer<'p> {
    outline: &'p Program,
    ids: BTreeMap<&'p str, RelationId>,
    relations: Relations,
    /// The rules that were generated for the current item.
    generated: Vec<Item>,
}

impl<'p> Writer<'p> {
    pub fn new(outline: &'p Program, trees: &[Ast]) -> Self {
        let named = outline.relations.iter().zip(0..).filter(|(relation, _)| !relation.builtin);
        let ids = named.map(|(relation, id)| (relation.name.as_str(), RelationId(id))).collect();
        Writer { outline, ids, relations: Relations::of(trees), generated: Vec::new() }
    }

    /// Writes out all rules, and returns the errors.
    pub fn write(mut self, trees: &mut [Ast]) -> Vec<Diagnostic> {
        let mut errors = Vec::new();
        // A rule that changes several columns of a table has become several rules with one body,
        // which share their helpers.
        let mut previous = (Vec::new(), Vec::new());
        for tree in trees.iter_mut() {
            for mut item in std::mem::take(&mut tree.items) {
                match quantified(&mut item) {
                    Some(rule) if rule.body == previous.0 => rule.body.clone_from(&previous.1),
                    Some(rule) => {
                        let written = rule.body.clone();
                        errors.extend(self.rule(rule).err().map(|error| *error));
                        previous = (written, rule.body.clone());
                    }
                    None => {}
                }
                let span = item.span;
                tree.items.push(item);
                tree.items.extend(self.generated.drain(..).rev().map(|new| Item { span, ..new }));
            }
        }
        trees[0].helpers.append(&mut self.relations.added);
        errors
    }

    fn rule(&mut self, rule: &mut Rule) -> Written<()> {
        let span = rule
            .body
            .iter()
            .find(|literal| is_forall(literal))
            .map_or(rule.head.span, |first| first.span);
        let outermost = self.place(rule, span)?;
        let mut scope = self.enter(&outermost, &mut rule.body);
        let (inside, outside): (Vec<_>, Vec<_>) =
            rule.body.iter().partition(|literal| is_forall(literal));
        if let Some(name) =
            (&variables(inside) & &variables(outside)).difference(&scope.variables).next()
        {
            let message = format!(
                "this `forall` shares `{name}` with a negated atom, which does not bind it"
            );
            return Err(refusal(
                span,
                message,
                "bind the variable with a positive atom, or use two names",
            ));
        }
        // A helper that read what depends on the head would not be stratified, and a node cannot
        // read history.
        let recursive = self.depending_on_head(rule);
        let is_readable = |literal: &Literal| {
            let mut read = literal.atoms().into_iter().filter_map(|atom| self.id(atom));
            !read.any(|id| {
                recursive.contains(&id) || outermost.is_local && self.outline.relation(id).observer
            })
        };
        if !scope.context.iter().all(is_readable) {
            scope.context.retain(is_readable);
            let matched = matched_variables(&scope.context);
            scope.context.retain(|literal| variables([literal]).is_subset(&matched));
        }
        self.replace_quantifiers(&scope, &mut rule.body)?;
        self.keep_moments(&scope, &mut rule.body, span);
        Ok(())
    }

    /// Finds out where a rule is evaluated. If helpers need its node, the body gets a literal that
    /// binds it.
    fn place(&mut self, rule: &mut Rule, span: Span) -> Written<Scope> {
        let environment = &self.outline.environment;
        let observes =
            self.is_global(&rule.head) && !self.is_among(&rule.head, &environment.history);
        let mut inner =
            rule.body.iter().filter(|literal| is_forall(literal)).flat_map(Literal::atoms);
        if let Some(atom) = inner.find(|atom| !observes && self.is_global(atom)) {
            let message = format!(
                "this `forall` can read only the facts of one step, but it reads `{}`",
                atom.name
            );
            return Err(refusal(
                atom.span,
                message,
                "move the `forall` into the rule of the property",
            ));
        }
        let mut atoms: Vec<Atom> = rule.body.iter().flat_map(Literal::atoms).cloned().collect();
        let reads_global = atoms.iter().any(|atom| self.is_global(atom));
        atoms.retain(|atom| observes || !self.is_global(atom));
        let mut places = self.places(&atoms);
        let mut names = Variables::default();
        Visitor(|part| names.see(&part)).rule(rule);
        let fresh = TermKind::Variable(names.fresh("Node"));
        // In `up(), notin vote(#N, N)`, the atom without a location binds N.
        let binds_node = matches!(places[..], [TermKind::Variable(_)])
            && positive(&rule.body).any(|atom| self.is_implicit(atom));
        let is_outer = |literal: &Literal| {
            if observes && !binds_node { binds(&literal) } else { !is_forall(literal) }
        };
        if places == [TermKind::Anonymous] {
            let mut outer = rule
                .body
                .iter_mut()
                .filter(|literal| is_outer(literal))
                .flat_map(Literal::atoms_mut);
            if let Some(atom) =
                outer.find(|atom| atoms.contains(atom) && self.location(atom).is_some())
            {
                self.locate(atom, &fresh);
                places = vec![fresh.clone()];
            }
        } else if places.is_empty()
            && observes
            && reads_global
            && atoms.iter().any(|atom| self.is_implicit(atom))
        {
            places.push(fresh.clone());
        }
        let outer = variables(rule.body.iter().filter(|literal| is_outer(literal)));
        let of_head =
            self.location(&rule.head).filter(|_| !matches!(rule.head.time, Some((Time::Async, _))));
        let is_fixed = |place: &TermKind| {
            has_value(place, &outer) || Some(place) == of_head || *place == fresh
        };
        let is_at_one_node = places.len() <= 1 && places.iter().all(is_fixed);
        if !observes && !is_at_one_node {
            let message =
                "this `forall` ranges over locations, but a node can read only its own facts"
                    .to_string();
            let help = "let the other nodes send their facts; if you mean this node, name it outside the `forall` too";
            return Err(refusal(span, message, help));
        }
        let bound = bound_variables(&rule.body);
        for place in places.iter().filter(|place| is_fixed(place) && !has_value(place, &bound)) {
            rule.body.extend(self.running(place, span));
        }
        let is_anywhere = |atom: &Atom| environment.anywhere.iter().any(|(_, at)| *at == atom.span);
        let node = places.pop().filter(|_| places.is_empty() && !atoms.iter().any(is_anywhere));
        let is_local = !observes || is_at_one_node && !reads_global;
        Ok(Scope { head: rule.head.name.text.clone(), is_local, node, ..Scope::default() })
    }

    /// Returns the relations that depend on the head of a deductive rule within one step, including
    /// the head.
    fn depending_on_head(&self, rule: &Rule) -> BTreeSet<RelationId> {
        let is_deductive = rule.head.time.is_none() && rule.shorthand.is_none();
        let mut open = Vec::from_iter(self.id(&rule.head).filter(|_| is_deductive));
        let mut found = BTreeSet::new();
        while let Some(relation) = open.pop() {
            if found.insert(relation) {
                let all = self.outline.rules.iter().chain(&self.outline.observers);
                let readers = all.filter(|one| {
                    one.kind == RuleKind::Deductive && one.reads().any(|id| id == relation)
                });
                open.extend(readers.map(|reader| reader.head.relation));
            }
        }
        found
    }

    /// Returns the scope inside a body. As soon as the node of the rule has a value, it is written
    /// into all atoms at it.
    fn enter(&mut self, outer: &Scope, body: &mut Vec<Literal>) -> Scope {
        let mut scope = outer.clone();
        scope.variables.extend(bound_variables(body));
        if let Some(node) = scope.node.as_ref().filter(|node| has_value(node, &scope.variables)) {
            let atoms = body.iter_mut().flat_map(Literal::atoms_mut);
            for atom in atoms.filter(|atom| self.is_implicit(atom) && self.id(atom).is_some()) {
                self.locate(atom, node);
            }
            // The built-in `node(M)` takes no location, but like any other atom it is false at a
            // node that has crashed.
            let built_in = positive(body)
                .find(|atom| !scope.is_local && self.is_implicit(atom))
                .map(|atom| atom.span);
            body.extend(built_in.and_then(|span| self.running(node, span)));
        }
        let is_fixed = |atom: &Atom| {
            self.location(atom).is_some_and(|place| has_value(place, &scope.variables))
        };
        let events =
            unnegated(body).into_iter().filter(|atom| self.is_event(atom) && is_fixed(atom));
        scope.events.extend(events.cloned());
        scope
            .context
            .extend(body.iter().filter(binds).map(|one| literal(one.kind.clone(), one.span)));
        scope
    }

    /// Replaces each `forall` of a body by a negated helper. A `forall` without a right side says
    /// that its left side has no match.
    fn replace_quantifiers(&mut self, scope: &Scope, body: &mut [Literal]) -> Written<()> {
        for quantifier in body {
            let LiteralKind::Forall(mut left, right) = quantifier.kind.clone() else { continue };
            let suffix = if right.is_empty() { "match" } else { "missing" };
            if let (Some(first), Some(last)) = (right.first(), right.last()) {
                let sets_moment = |atom: &Atom| !scope.is_local && self.is_event(atom);
                let is_negatable = |atom: &Atom| {
                    !atom.exact && !sets_moment(atom) && !self.relations.merges(&atom.name.text)
                };
                let negation = match &first.kind {
                    LiteralKind::Positive(atom)
                        if right.len() == 1 && !computes(first) && is_negatable(atom) =>
                    {
                        LiteralKind::Negative(atom.clone())
                    }
                    _ => LiteralKind::Forall(right.clone(), Vec::new()),
                };
                left.push(literal(negation, first.span.to(last.span)));
            }
            let name = self.relations.fresh(&format!("{}_{suffix}", scope.head));
            quantifier.kind =
                LiteralKind::Negative(self.helper(scope, &name, left, quantifier.span)?);
        }
        Ok(())
    }

    /// Adds a rule that derives the values of the outer variables for which a body has a match.
    /// Returns the atom that reads it.
    fn helper(
        &mut self,
        outer: &Scope,
        name: &str,
        mut body: Vec<Literal>,
        span: Span,
    ) -> Written<Atom> {
        for literal in &mut body {
            if let LiteralKind::Positive(atom) = &mut literal.kind {
                atom.exact |= self.relations.merges(&atom.name.text);
            }
        }
        let scope = self.enter(outer, &mut body);
        self.replace_quantifiers(&scope, &mut body)?;
        let node = scope.node.as_ref().filter(|_| scope.is_local);
        let mut shared = &variables(&body) & &outer.variables;
        shared.retain(|name| node != Some(&TermKind::Variable(name.clone())));
        let unmatched = &shared - &matched_variables(&body);
        if let Some(variable) = unmatched.difference(&variables(&outer.context)).next() {
            let message =
                format!("`forall` cannot use `{variable}`, which only recursion or history binds");
            return Err(refusal(
                span,
                message,
                "add an atom that lists its possible values to the enclosing body",
            ));
        }
        // Besides values, the context has the types of values that merge, and the conditions that
        // guard a division.
        if !unmatched.is_empty() || body.iter().any(computes) {
            body.splice(..0, outer.context.iter().cloned());
        }
        if let Some(node) =
            node.filter(|_| positive(&body).all(|atom| self.location(atom).is_none()))
        {
            body.extend(self.running(node, span));
        }
        self.keep_moments(&scope, &mut body, span);
        // In the first-column spelling, a relation without a location is derived at 0, and read
        // anywhere.
        let [head, read] = ["0", "_"].map(|nowhere| {
            let at = node.map(|node| format!("{}{node}", self.relations.location_mark()));
            let at = at.or_else(|| self.relations.first_column.then(|| nowhere.to_string()));
            let columns: Vec<String> = at.into_iter().chain(shared.iter().cloned()).collect();
            parsed(&format!("{name}({})", columns.join(", ")), span)
                .expect("a generated atom")
                .atoms()[0]
                .clone()
        });
        let rule = Rule { shorthand: None, head, body, closing_comments: Vec::new() };
        self.generated.push(item(ItemKind::Rule(Box::new(rule)), span));
        Ok(read)
    }

    /// Adds the literals that make a part of an observer rule read each atom at the same moment as
    /// the whole rule.
    fn keep_moments(&mut self, scope: &Scope, body: &mut Vec<Literal>, span: Span) {
        if scope.is_local {
            return;
        }
        let atoms: Vec<Atom> = body.iter().flat_map(Literal::atoms).cloned().collect();
        let places = self.places(&atoms);
        for place in &places {
            let is_there = |atom: &&Atom| self.location(atom) == Some(place);
            let changes = |atom: &Atom| {
                self.id(atom).is_some_and(|id| self.outline.relation(id).kind != Kind::Static)
            };
            if let Some(event) = scope.events.iter().find(is_there)
                && atoms.iter().filter(is_there).any(changes)
                && !positive(body).filter(is_there).any(|atom| self.is_event(atom))
            {
                let none = self.relations.fresh(&format!("{}_none", event.name));
                let at = self.relations.location_mark();
                let columns =
                    ", _".repeat(event.arguments.len() - usize::from(self.relations.first_column));
                let rule = format!("{none}({at}N) :- {}({at}N{columns}), N != N;", event.name);
                self.generated.extend(plain_at(&rule, event.span));
                body.extend(parsed(&format!("notin {none}({at}{place})"), span));
            }
        }
        let is_helper = |atom: &Atom| {
            self.location(atom).is_none() && self.relations.added.contains(&atom.name.text)
        };
        let reads_global = atoms.iter().any(|atom| is_helper(atom) || self.is_global(atom));
        if !reads_global || atoms.iter().any(|atom| self.is_implicit(atom) && !is_helper(atom)) {
            for _ in places.len()..2 {
                body.extend(self.running(&TermKind::Anonymous, span));
            }
        }
    }

    fn running(&mut self, node: &TermKind, span: Span) -> Option<Literal> {
        let name = self.relations.running(Span { end: span.start, ..span }, &mut self.generated);
        parsed(&format!("{name}({}{node})", self.relations.location_mark()), span)
    }

    /// Returns the relation of an atom, unless it is generated or the built-in `node`.
    fn id(&self, atom: &Atom) -> Option<RelationId> {
        let is_unary = atom.location.is_none() && atom.arguments.len() == 1;
        let is_built_in = !self.relations.first_column && atom.name.text == "node" && is_unary;
        self.ids.get(atom.name.text.as_str()).copied().filter(|_| !is_built_in)
    }

    fn is_among(&self, atom: &Atom, relations: &[RelationId]) -> bool {
        self.id(atom).is_some_and(|id| relations.contains(&id))
    }

    fn is_event(&self, atom: &Atom) -> bool {
        self.id(atom).is_some_and(|id| self.outline.is_event(id))
    }

    /// Returns whether an atom reads something that no step of a node has.
    fn is_global(&self, atom: &Atom) -> bool {
        matches!(atom.time, Some((Time::At(_), _)))
            || self.id(atom).is_some_and(|id| self.outline.relation(id).observer)
    }

    /// Returns whether an atom is at a node that it does not name.
    fn is_implicit(&self, atom: &Atom) -> bool {
        let is_unwritten = !self.relations.first_column && atom.location.is_none();
        is_unwritten && !self.is_among(atom, &self.outline.environment.unlocated)
    }

    fn location<'a>(&self, atom: &'a Atom) -> Option<&'a TermKind> {
        location(atom, self.relations.first_column)
            .filter(|_| !self.is_among(atom, &self.outline.environment.history))
    }

    /// Returns the different locations that atoms name. Each `_` is another one.
    fn places(&self, atoms: &[Atom]) -> Vec<TermKind> {
        let mut places = Vec::new();
        for place in atoms.iter().filter_map(|atom| self.location(atom)) {
            if *place == TermKind::Anonymous || !places.contains(place) {
                places.push(place.clone());
            }
        }
        places
    }

    fn locate(&self, atom: &mut Atom, node: &TermKind) {
        if self.relations.first_column {
            atom.arguments[0] = Argument::Expr(super::expr(node.clone(), atom.span));
        } else {
            atom.location = Some(Term { kind: node.clone(), span: atom.span });
        }
    }
}

fn refusal(span: Span, message: String, help: &str) -> Box<Diagnostic> {
    Box::new(
        Diagnostic::at(codes::MISPLACED_FORALL, span, message, "not allowed in this rule")
            .help(help),
    )
}

fn has_value(term: &TermKind, variables: &BTreeSet<String>) -> bool {
    term.is_constant() || matches!(term, TermKind::Variable(name) if variables.contains(name))
}

fn positive(body: &[Literal]) -> impl Iterator<Item = &Atom> {
    body.iter().filter(binds).flat_map(Literal::atoms)
}

/// Returns the variables of the positive atoms that have no expressions. They have values whatever
/// the rest of the body is.
fn matched_variables(body: &[Literal]) -> BTreeSet<String> {
    variables(
        body.iter().filter(|literal| {
            matches!(literal.kind, LiteralKind::Positive(_)) && !computes(literal)
        }),
    )
}

/// Returns whether a literal does more with its values than test them for equality.
fn computes(literal: &Literal) -> bool {
    match &literal.kind {
        LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => {
            atom.arguments.iter().any(|one| term(one).is_none())
        }
        LiteralKind::Comparison(left, Comparator::Eq | Comparator::Ne, right) => {
            !matches!((&left.kind, &right.kind), (ExprKind::Term(_), ExprKind::Term(_)))
        }
        LiteralKind::Comparison(..) | LiteralKind::Member(..) | LiteralKind::Forall(..) => true,
    }
}

/// Returns the atoms of a body that are written without `notin`, including those inside a `forall`.
fn unnegated(body: &[Literal]) -> Vec<&Atom> {
    let mut atoms: Vec<&Atom> = positive(body).collect();
    for literal in body {
        if let LiteralKind::Forall(left, right) = &literal.kind {
            atoms.extend([unnegated(left), unnegated(right)].concat());
        }
    }
    atoms
}
