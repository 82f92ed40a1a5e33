//! Resolves the items of a program one by one: finds the relation and the location of each atom,
//! checks that a relation has the same number of columns everywhere, and says what each rule does.

use super::columns::{Placer, declared_columns};
use super::{ConstDefinitions, comprehensions, input_locations, tables};
use crate::instance::{Fact, Instance};
use crate::plain::location::FIRST_COLUMN_HELP;
use crate::tree::names::FreshNames;
use crate::tree::{
    Action, Atom, Clause, Comprehension, FactRule, ItemKind, Literal, LiteralKind, Location,
    Relations, Tree, atoms, location_arguments,
};
use dedalus::diagnostic::{Diagnostic, any_fatal, codes};
use dedalus::program::columns::Columns;
use dedalus::program::{HintKind, RelationId, RuleOrigin, RulePart, Spelling};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};
use syntax::allow::is_allowed;
use syntax::aspect::Aspect;
use syntax::ast::{
    self, Argument, Ast, Declaration, ExprKind, HintLiteral, Name, Premise, Shorthand, Term, Time,
    all_items,
};

/// The tree and the instance so far.
pub(crate) struct Resolver<'r> {
    pub(super) tree: Tree,
    instance: Instance,
    pub(super) definitions: &'r ConstDefinitions,
    placer: Placer,
    tables: BTreeMap<String, Columns>,
    timers: BTreeSet<String>,
    history: BTreeSet<String>,
    /// The relations for which an atom `r()` in the first-column spelling was reported. Further
    /// errors about their number of columns would only repeat that one.
    lacking_location: BTreeSet<RelationId>,
    /// The errors that make an item drop out.
    omissions: &'r mut Vec<Diagnostic>,
    diagnostics: &'r mut Vec<Diagnostic>,
}

/// What `@next` or `@async` after a body atom is in the hash spelling.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Suffixes {
    /// A repetition of the head's suffix, as in Molly's programs.
    Ignored,
    /// An error.
    Misplaced,
}

impl<'r> Resolver<'r> {
    /// Reads the declarations on which the meaning of other items depends.
    pub(super) fn new(
        trees: &[Ast],
        definitions: &'r ConstDefinitions,
        omissions: &'r mut Vec<Diagnostic>,
        diagnostics: &'r mut Vec<Diagnostic>,
    ) -> Self {
        let uses_hash = trees.iter().any(Ast::marks_locations);
        let tree = Tree {
            spelling: if uses_hash { Spelling::Hash } else { Spelling::FirstColumn },
            relations: Relations::new(FreshNames::of_relations(trees)),
            items: Vec::new(),
            outlined_comprehensions: Vec::new(),
        };

        let mut resolver =
            Self::extending(tree, all_items(trees), definitions, omissions, diagnostics);

        resolver.tables = tables::declared(trees, resolver.omissions);
        for item in all_items(trees) {
            match &item.kind {
                ast::ItemKind::Declaration(Declaration::Timer(chains)) => {
                    resolver.timers.extend(chains.iter().flatten().map(|name| name.text.clone()));
                }
                ast::ItemKind::Declaration(Declaration::History(names)) => {
                    resolver.history.extend(names.iter().map(|name| name.text.clone()));
                }
                _ => {}
            }
        }
        resolver
    }

    /// Prepares to resolve further facts with the relations of a tree, and the names of columns
    /// that `syntax` declares.
    pub(crate) fn extending<'a>(
        tree: Tree,
        syntax: impl IntoIterator<Item = &'a ast::Item>,
        definitions: &'r ConstDefinitions,
        omissions: &'r mut Vec<Diagnostic>,
        diagnostics: &'r mut Vec<Diagnostic>,
    ) -> Self {
        Resolver {
            tree,
            instance: Instance::new(definitions),
            definitions,
            placer: Placer(declared_columns(syntax)),
            tables: BTreeMap::new(),
            timers: BTreeSet::new(),
            history: BTreeSet::new(),
            lacking_location: BTreeSet::new(),
            omissions,
            diagnostics,
        }
    }

    pub(crate) fn finish(self) -> (Tree, Instance) {
        (self.tree, self.instance)
    }

    /// Resolves the items of all files. Those that can only refer to relations come last.
    pub(super) fn add_all(&mut self, items: Vec<ast::Item>, is_driven: bool) {
        let (mut references, others): (Vec<_>, Vec<_>) = items.into_iter().partition(only_refers);
        for item in others {
            self.add(item);
        }

        self.record_declarations(is_driven);
        // A hint about an unknown relation must not make that relation known to other items.
        references.sort_by_key(|item| !item.body().is_empty());
        for item in references {
            self.add(item);
        }
        self.tree.items.sort_by_key(|item| item.source);
    }

    /// Resolves one item.
    pub(crate) fn add(&mut self, mut item: ast::Item) {
        if let Err(error) = self.placer.item(&mut item) {
            self.omissions.push(*error);
            return;
        }

        let source = item.span;
        let allows_any_kinds = is_allowed(&item, codes::MIXED_KINDS);
        let is_fact = item.fact_with_body().is_some();
        match item.kind {
            ast::ItemKind::Include(_) => {}
            ast::ItemKind::Fact(ast::Fact { maybe, atom }) => {
                let earlier = self.diagnostics.len();
                let declares_node = self.is_built_in_node(&atom);
                let is_sample = !declares_node && !allows_any_kinds;
                let atom = self.atom(atom);
                self.record_fact(&atom, maybe);
                let is_valid = self.has_no_error_since(earlier, &[&atom]);
                self.instance.facts.push(Fact {
                    maybe,
                    atom,
                    source,
                    declares_node,
                    is_computed: false,
                    is_sample,
                    is_valid,
                });
            }
            ast::ItemKind::Rule(rule) if is_fact => {
                let rule = self.fact_rule(*rule, source);
                self.tree.append(source, rule.map(ItemKind::FactRule));
            }
            ast::ItemKind::Rule(rule) => match self.clause(*rule, source) {
                Ok(clause) => self.tree.append(source, [ItemKind::Clause(clause)]),
                Err(error) => self.omissions.push(*error),
            },
            ast::ItemKind::Declaration(declaration) => {
                let kinds = self.declaration(declaration, source);
                self.tree.append(source, kinds);
            }
        }
    }

    /// Returns whether some atoms are valid, given the number of diagnostics before they were read.
    fn has_no_error_since(&self, earlier: usize, atoms: &[&Atom]) -> bool {
        !any_fatal(&self.diagnostics[earlier..])
            && atoms.iter().all(|atom| !self.lacking_location.contains(&atom.relation))
    }

    /// Records what a fact says about the kind of its relation.
    fn record_fact(&mut self, atom: &Atom, maybe: bool) {
        let given = &mut self.tree.relations[atom.relation].given;
        given.first.get_or_insert(atom.span);
        given.has_located |= atom.location.is_written();
        given.has_unknown |= maybe || atom.columns.iter().any(Argument::is_unknown);
        match atom.time {
            None => given.has_static = true,
            Some((Time::At(1), _)) => given.has_first_step = true,
            Some(_) => given.has_later = true,
        }
    }

    /// Resolves a fact with a body, unless it has an error.
    fn fact_rule(&mut self, rule: ast::Rule, span: Span) -> Option<FactRule> {
        let earlier = self.diagnostics.len();
        let maybe = rule.shorthand.is_some();
        let head = self.atom(rule.head);
        self.record_fact(&head, maybe);
        self.tree.relations[head.relation].given.is_pinned = true;

        let body = self.flat_body(rule.body)?;
        self.has_no_error_since(earlier, &[&head]).then_some(FactRule { maybe, head, body, span })
    }

    fn clause(&mut self, mut rule: ast::Rule, span: Span) -> Result<Clause, Box<Diagnostic>> {
        let earlier = self.diagnostics.len();
        input_locations::move_to_body(&mut rule, &self.history);
        let action = self.action(&mut rule)?;
        comprehensions::isolate(&mut rule);

        rule.head.time = None;
        let head = match self.tables.get(&rule.head.name.text) {
            // `tables::update` has checked the number of columns.
            Some(table) => {
                let relation = self.tree.relations.intern(&rule.head.name, table.names.len());
                self.atom_of(relation, rule.head)
            }
            None => self.atom(rule.head),
        };
        let entry = &mut self.tree.relations[head.relation];
        if action != Action::Cancel {
            entry.first_head.get_or_insert(head.span);
        }
        if entry.builtin {
            self.diagnostics.push(derived_built_in(head.span));
        }

        let is_plain =
            matches!(action, Action::Store | Action::Send | Action::Cancel | Action::Offer { .. });
        let suffixes = if is_plain { Suffixes::Ignored } else { Suffixes::Misplaced };
        let body = self.literals(rule.body, suffixes);
        let is_valid = self.has_no_error_since(earlier, &[atoms(&body), vec![&head]].concat());
        let origin = RuleOrigin::of_part(RulePart::Body);
        Ok(Clause { action, head, body, origin, span, is_valid })
    }

    /// Reads what a rule does from its keyword, the relation of its head, and the suffix of that.
    fn action(&mut self, rule: &mut ast::Rule) -> Result<Action, Box<Diagnostic>> {
        let ast::Atom { name, time, span, .. } = &rule.head;
        let suffix = time.as_ref().map(|(time, _)| time);
        if rule.shorthand == Some(Shorthand::Delete) && self.timers.contains(&name.text) {
            if suffix != Some(&Time::Next) {
                let message = format!("this rule cancels the timer `{name}`, but has no `@next`");
                let error = Diagnostic::at(codes::WRONG_TIMER, *span, message, "expected `@next`");
                return Err(error.help("write `@next` after the head").into());
            }
            return Ok(Action::Cancel);
        }
        if let Some(table) = self.tables.get(&name.text) {
            return tables::update(rule, table);
        }

        match &rule.shorthand {
            Some(Shorthand::Delete) => Err(tables::not_a_table(rule).into()),
            Some(Shorthand::May(limit)) => {
                Ok(Action::Offer { limit: limit.clone(), is_fair: false })
            }
            Some(Shorthand::Must) => Ok(Action::Offer { limit: None, is_fair: true }),
            Some(Shorthand::Once) if suffix == Some(&Time::Async) => Ok(Action::SendOnce),
            Some(Shorthand::Once) => {
                let message =
                    format!("`once` sends a message, but this rule for `{name}` has no `@async`");
                let error =
                    Diagnostic::at(codes::MISPLACED_SHORTHAND, *span, message, "expected `@async`");
                Err(error.help("write `@async` after the head, or remove `once`").into())
            }
            Some(Shorthand::Property(_) | Shorthand::Maybe) | None => {
                Ok(plain_action(time.as_ref()).unwrap_or_else(|error| {
                    self.diagnostics.push(*error);
                    Action::Derive
                }))
            }
        }
    }

    /// Returns the items for a declaration, which is itself such an item if it has no atoms.
    fn declaration(&mut self, declaration: Declaration, source: Span) -> Vec<ItemKind> {
        let promises = match declaration {
            Declaration::Const(_) => return Vec::new(),
            Declaration::Nodes(nodes) => {
                self.instance.networks.push((nodes, source));
                return Vec::new();
            }
            Declaration::Premise(Premise::Never(body)) => {
                return Vec::from_iter(self.premise_body(body, source).map(ItemKind::Assumption));
            }
            Declaration::Lemma(body) => {
                return Vec::from_iter(self.premise_body(body, source).map(ItemKind::Lemma));
            }
            Declaration::Hint(body) => {
                let body = self.hint_body(body, source);
                return vec![ItemKind::Hint(kind_of_hint(&body), body)];
            }
            Declaration::FinalHint(body) => {
                return vec![ItemKind::Hint(HintKind::Rest, self.hint_body(body, source))];
            }
            Declaration::Rank(name, columns, body) => {
                return vec![ItemKind::Rank(name, columns, self.hint_body(body, source))];
            }
            Declaration::Key(atoms) => atoms.iter().map(|atom| self.key(atom)).collect(),
            Declaration::Seal(left, right) => vec![self.seal(&left, &right)],
            declaration => {
                self.declare_relations(&declaration);
                return vec![ItemKind::Declaration(declaration)];
            }
        };

        let (promises, errors): (Vec<_>, Vec<_>) = promises.into_iter().partition_result();
        self.diagnostics.extend(errors.into_iter().map(|error| *error));
        promises.into_iter().map(ItemKind::Promise).collect()
    }

    /// Adds the relations whose columns a declaration lists.
    fn declare_relations(&mut self, declaration: &Declaration) {
        match declaration {
            Declaration::Input(inputs) => {
                for (name, columns) in inputs {
                    let input = self.relation(name, columns.len());
                    self.tree.relations[input].given.declared_input.get_or_insert(name.span);
                }
            }
            Declaration::Table(ast::Table { name, .. }) => {
                let columns = self.tables[&name.text].clone();
                let table = self.relation(name, columns.names.len());
                if self.tree.relations[table].arity == columns.names.len() {
                    self.tree.relations[table].table = Some(columns);
                }
            }
            Declaration::Lattice(lattice) => self.declare_lattice(lattice),
            _ => {}
        }
    }

    fn declare_lattice(&mut self, declared: &ast::Lattice) {
        let ast::Lattice { name, keys, column, merge } = declared;
        if keys.len() < location_arguments(self.tree.spelling) {
            let message = format!("the location of `{name}` cannot merge");
            let label = "this is the location";
            let error = Diagnostic::at(codes::MERGING_LOCATION, column.span, message, label);
            self.diagnostics.push(error.help(FIRST_COLUMN_HELP));
            return;
        }

        let relation = self.relation(name, keys.len() + 1);
        match &mut self.tree.relations[relation].merge {
            Some((_, first)) => {
                let message = format!("`{name}` is declared as a lattice twice");
                let label = "the second declaration";
                let error = Diagnostic::at(codes::UNKNOWN_LATTICE, name.span, message, label);
                self.diagnostics.push(error.with_label(*first, "the first declaration"));
            }
            undeclared => *undeclared = Some((merge.clone(), name.span)),
        }
    }

    /// Records what `message`, `event` and `assume fixed` say about relations. If real code takes
    /// the place of the protocol, the messages and timers that no rule derives are events too.
    fn record_declarations(&mut self, is_driven: bool) {
        let declarations = Vec::from_iter(self.tree.declarations().cloned());
        let relations = &mut self.tree.relations;

        let mut arriving = Vec::new();
        for declaration in &declarations {
            if let Declaration::Message(name, columns) = declaration {
                arriving.push((relations.intern(name, columns.len()), name));
            }
        }
        for declaration in &declarations {
            if is_driven && let Declaration::Timer(chains) = declaration {
                arriving.extend(chains.iter().flatten().map(|it| (relations.intern(it, 0), it)));
            }
        }
        for (relation, name) in arriving {
            if is_driven && relations[relation].first_head.is_none() {
                relations[relation].given.declared_event.get_or_insert(name.span);
            }
        }

        for declaration in &declarations {
            match declaration {
                Declaration::Event(names) => {
                    for name in names {
                        if let Some(event) = relations.find(name, "event", self.diagnostics) {
                            relations[event].given.declared_event.get_or_insert(name.span);
                        }
                    }
                }
                Declaration::Premise(Premise::Fixed(names)) => {
                    for name in names {
                        if let Some(fixed) = relations.named(&name.text) {
                            relations[fixed].given.is_pinned = true;
                        }
                    }
                }
                _ => {}
            }
        }
    }

    /// Resolves the body of an assumption, or of a lemma that searches test, unless it has an
    /// error.
    fn premise_body(&mut self, body: Vec<ast::Literal>, span: Span) -> Option<Vec<Literal>> {
        self.reject_hash(body.iter().flat_map(ast::Literal::atoms), span)?;
        self.flat_body(body)
    }

    /// Returns `None` if one of these atoms has a `#` although the rules have none.
    fn reject_hash<'a>(
        &mut self,
        mut atoms: impl Iterator<Item = &'a ast::Atom>,
        span: Span,
    ) -> Option<()> {
        if self.tree.spelling == Spelling::Hash || atoms.all(|atom| atom.location.is_none()) {
            return Some(());
        }
        let message = "this declaration has a location with `#`";
        let help = "no rule or fact of this program has a `#`, so the first column is the location";
        let error = Diagnostic::at(codes::WRONG_COLUMNS, span, message, "expected no `#`");
        self.diagnostics.push(error.help(help));
        None
    }

    /// Resolves a body that cannot have a `forall` or a comprehension, unless it has an error.
    fn flat_body(&mut self, body: Vec<ast::Literal>) -> Option<Vec<Literal>> {
        let earlier = self.diagnostics.len();
        let body = self.literals(body, Suffixes::Misplaced);
        for nested in body.iter().filter(|literal| literal.is_nested()) {
            self.diagnostics.push(match nested.kind {
                LiteralKind::Forall(..) => misplaced_forall(nested.span),
                _ => misplaced_comprehension(nested.span),
            });
        }
        self.has_no_error_since(earlier, &atoms(&body)).then_some(body)
    }

    /// Resolves the body of a hint or a rank, whose declaration is at `span`.
    fn hint_body(&mut self, body: Vec<HintLiteral>, span: Span) -> Vec<Literal> {
        let mut literals = Vec::new();
        for literal in body {
            let kind = match literal {
                HintLiteral::Simple(aspect, literal, stamp) => {
                    literals.push(self.hint_literal(aspect, *literal, stamp, span));
                    continue;
                }
                HintLiteral::Not(body) => {
                    LiteralKind::Forall(self.hint_body(body, span), Vec::new())
                }
                HintLiteral::Forall(left, right) => {
                    LiteralKind::Forall(self.hint_body(left, span), self.hint_body(right, span))
                }
            };
            literals.push(Literal { kind, span });
        }
        literals
    }

    fn hint_literal(
        &mut self,
        aspect: Aspect,
        written: ast::Literal,
        stamp: [Option<Term>; 2],
        declaration: Span,
    ) -> Literal {
        self.reject_hash(written.atoms().into_iter(), declaration);
        let mut literal = self.literal(written, Suffixes::Misplaced);
        if let Some(atom) = literal.atom_mut() {
            atom.aspect = aspect;
            atom.stamp = stamp.iter().any(Option::is_some).then(|| Box::new(stamp));
        }
        literal
    }

    fn literals(&mut self, body: Vec<ast::Literal>, suffixes: Suffixes) -> Vec<Literal> {
        body.into_iter().map(|literal| self.literal(literal, suffixes)).collect()
    }

    fn literal(&mut self, literal: ast::Literal, suffixes: Suffixes) -> Literal {
        let kind = match literal.kind {
            ast::LiteralKind::Positive(atom) => {
                LiteralKind::Positive(self.body_atom(atom, suffixes))
            }
            ast::LiteralKind::Negative(atom) => {
                LiteralKind::Negative(self.body_atom(atom, suffixes))
            }
            ast::LiteralKind::Comparison(left, comparator, right) => {
                match (left.kind, right.kind) {
                    (ExprKind::Term(kind), ExprKind::Comprehension(written))
                        if comparator == ast::Comparator::Eq && kind.variable().is_some() =>
                    {
                        let ast::Comprehension { element, value, body } = *written;
                        let variable = Term { kind, span: left.span };
                        let body = self.literals(body, Suffixes::Misplaced);
                        LiteralKind::Comprehension(Box::new(Comprehension {
                            variable,
                            element,
                            value,
                            body,
                        }))
                    }
                    (left_kind, right_kind) => LiteralKind::Comparison(
                        ast::Expr { kind: left_kind, span: left.span },
                        comparator,
                        ast::Expr { kind: right_kind, span: right.span },
                    ),
                }
            }
            ast::LiteralKind::Member(pattern, set) => LiteralKind::Member(pattern, set),
            ast::LiteralKind::NonMember(element, set) => LiteralKind::NonMember(element, set),
            ast::LiteralKind::Forall(left, right) => LiteralKind::Forall(
                self.literals(left, Suffixes::Misplaced),
                self.literals(right, Suffixes::Misplaced),
            ),
        };
        Literal { kind, span: literal.span }
    }

    fn body_atom(&mut self, atom: ast::Atom, suffixes: Suffixes) -> Atom {
        let atom = self.atom(atom);
        self.diagnostics.extend(self.check_body_suffix(&atom, suffixes));
        atom
    }

    /// Returns an error or a warning if a body atom has a suffix other than a step number.
    fn check_body_suffix(&self, atom: &Atom, suffixes: Suffixes) -> Option<Diagnostic> {
        let &(ref time, span) = atom.time.as_ref()?;
        let suffix = match time {
            Time::At(0) => return Some(step_zero(span)),
            Time::At(_) => return None,
            Time::Variable(name) => return Some(entangled(name, span)),
            Time::Named(name) => return Some(unknown_step(name, span)),
            Time::Next => "@next",
            Time::Async => "@async",
        };

        if suffixes == Suffixes::Misplaced && self.tree.spelling == Spelling::Hash {
            let message = format!("`{suffix}` is after a body atom instead of the head");
            let help = format!(
                "write it after the head, because it says when the head holds: \
                 `p(X){suffix} :- q(X);`"
            );
            let mut error =
                Diagnostic::at(codes::MISPLACED_SUFFIX, span, message, "belongs after the head")
                    .help(help);
            if matches!(time, Time::Next) {
                error = error.help(
                    "no rule can read the next state; to compare two states, keep a copy such as \
                     `previous(V)@next :- x(V);`",
                );
            }
            Some(error)
        } else {
            // This is only a warning, because programs written for Molly have such suffixes.
            let message = format!("`{suffix}` on a body atom is ignored");
            let help = "write the suffix after the head, because it says when the head holds";
            Some(Diagnostic::at(codes::SUFFIX_IN_BODY, span, message, "has no effect").help(help))
        }
    }

    pub(super) fn is_built_in_node(&self, atom: &ast::Atom) -> bool {
        self.tree.spelling == Spelling::Hash && atom.is_built_in_node()
    }

    /// Resolves an atom, and checks its number of columns.
    pub(super) fn atom(&mut self, atom: ast::Atom) -> Atom {
        if self.is_built_in_node(&atom) {
            let node = self.tree.relations.node(atom.name.span);
            return self.atom_of(node, atom);
        }

        let earlier = self.diagnostics.len();
        let relation = self.relation(&atom.name, atom.arguments.len());
        // One column too many suggests a forgotten `#`.
        let may_lack_hash = self.tree.spelling == Spelling::Hash
            && atom.location.is_none()
            && atom.arguments.len() == self.tree.relations[relation].arity + 1;
        if may_lack_hash && let Some(error) = self.diagnostics.get_mut(earlier) {
            error.help.push("if its first argument is its location, write `#` before it".into());
        }
        self.atom_of(relation, atom)
    }

    /// Separates the location of an atom from its columns.
    fn atom_of(&self, relation: RelationId, atom: ast::Atom) -> Atom {
        let ast::Atom { exact, name, location, arguments: mut columns, time, span, .. } = atom;
        let location = match self.tree.spelling {
            Spelling::Hash => location.map_or(Location::Omitted, Location::Named),
            Spelling::FirstColumn if columns.is_empty() => Location::Omitted,
            Spelling::FirstColumn => match columns.remove(0) {
                Argument::Expr(ast::Expr { kind: ExprKind::Term(kind), span }) => {
                    Location::Named(Term { kind, span })
                }
                computed => Location::Computed(Box::new(computed)),
            },
        };
        Atom {
            relation,
            location,
            columns,
            time,
            exact,
            aspect: Aspect::Plain,
            stamp: None,
            name_span: name.span,
            span,
        }
    }

    /// Finds or adds a relation, and reports if it has had another number of arguments before.
    fn relation(&mut self, name: &Name, arguments: usize) -> RelationId {
        let spelling = self.tree.spelling;
        let arity = arguments.checked_sub(location_arguments(spelling));
        let relation = self.tree.relations.intern(name, arity.unwrap_or(0));
        if self.lacking_location.contains(&relation) {
            return relation;
        }
        let Some(arity) = arity else {
            self.lacking_location.insert(relation);
            self.diagnostics.push(no_location_column(name));
            return relation;
        };

        let entry = &self.tree.relations[relation];
        if entry.arity == arity {
            return relation;
        }

        let actual = show_columns(arguments);
        let expected = show_columns(entry.arity + location_arguments(spelling));
        let message = format!("`{}` has {actual} here and {expected} before", name.text);
        let help = if arity < entry.arity {
            "give every column; in a body, write `_` for one that does not matter"
        } else if entry.arity > 0 {
            "give the same columns everywhere; a tuple is one column, as in `latest((T, V))`"
        } else {
            "give the same columns everywhere"
        };
        let mut error = Diagnostic::at(codes::NUMBER_OF_COLUMNS, name.span, message, actual)
            .with_label(entry.span, expected)
            .help(help);
        if spelling == Spelling::Hash && arity + 1 == entry.arity {
            error = error.help("a location is not counted, and has a `#` before it: `p(#n, X)`");
        }
        self.diagnostics.push(error);
        relation
    }
}

/// Returns whether an item names relations without making them exist.
fn only_refers(item: &ast::Item) -> bool {
    use Declaration::{FinalHint, Hint, Key, Rank, Seal};
    matches!(
        item.kind,
        ast::ItemKind::Declaration(Key(_) | Seal(..) | Hint(_) | FinalHint(_) | Rank(..))
    )
}

/// Returns the kind of a hint without `finally`.
fn kind_of_hint(body: &[Literal]) -> HintKind {
    let aspects = body.iter().flat_map(Literal::atoms).map(|atom| atom.aspect);
    let mut keywords = aspects.filter(|&aspect| aspect != Aspect::Plain);
    let has_only_earlier = keywords.all_equal_value() == Ok(Aspect::Earlier);
    if has_only_earlier { HintKind::Runs } else { HintKind::States }
}

/// Reads the action of a rule without a keyword from the suffix of its head.
fn plain_action(suffix: Option<&(Time, Span)>) -> Result<Action, Box<Diagnostic>> {
    let Some(&(ref time, span)) = suffix else { return Ok(Action::Derive) };
    match time {
        Time::Next => Ok(Action::Store),
        Time::Async => Ok(Action::Send),
        Time::Named(name) => Err(unknown_step(name, span).into()),
        Time::Variable(name) => Err(entangled(name, span).into()),
        Time::At(step) => {
            let message = format!("the head of a rule has the suffix `@{step}`");
            let help = "only facts can be given at a numbered step; a rule has no suffix, \
                        `@next` or `@async`";
            let error = Diagnostic::at(codes::RULE_AT_A_STEP, span, message, "only for facts");
            Err(error.help(help).into())
        }
    }
}

fn show_columns(columns: usize) -> String {
    if columns == 1 { "1 column".to_string() } else { format!("{columns} columns") }
}

fn derived_built_in(head: Span) -> Diagnostic {
    let message = "a rule derives the built-in `node/1`";
    Diagnostic::at(codes::BUILT_IN_RELATION, head, message, "derived here")
        .help("`node(N)` is true for every node, at every node; use another name")
}

fn misplaced_forall(span: Span) -> Diagnostic {
    let message = "an assumption or the body of a fact cannot have a `forall`";
    Diagnostic::at(codes::MISPLACED_FORALL, span, message, "only for rules")
        .help("move the `forall` into a rule, whose head an assumption can read")
}

/// The error for a comprehension outside a rule.
pub(crate) fn misplaced_comprehension(span: Span) -> Diagnostic {
    let message = "a fact, a lemma, an assumption or a function cannot have a comprehension";
    Diagnostic::at(codes::MISPLACED_COMPREHENSION, span, message, "only for rules")
        .help("move it into a rule, such as `members({X for member(X)}) :- node(self);`")
}

fn no_location_column(name: &ast::Name) -> Diagnostic {
    let message = format!("`{}()` has no column for its location", name.text);
    Diagnostic::at(codes::NO_LOCATION_COLUMN, name.span, message, "no columns")
        .help("no atom of this program has a `#`, so the first column of an atom is its location")
        .help(format!(
            "to leave locations implicit, give one fact a node, as in `start(#n1);`, or else give \
             every atom a first column, as in `{0}(N)`",
            name.text
        ))
}

/// The error for `@N` with a variable, which the Dedalus paper calls *entanglement*.
pub(crate) fn entangled(name: &str, span: Span) -> Diagnostic {
    Diagnostic::at(
        codes::ENTANGLEMENT,
        span,
        format!("time is bound to the variable `{name}`"),
        "entanglement",
    )
    .help(
        "no rule can name the step in which its facts hold; write `@next` or `@async` after the \
         head, or nothing",
    )
}

/// The error for `@name` if no `const` makes the name a step.
pub(crate) fn unknown_step(name: &str, span: Span) -> Diagnostic {
    let message = format!("expected the number of a step after `@`, found `{name}`");
    Diagnostic::at(codes::BAD_SUFFIX, span, message, "expected a step number")
        .help(format!("write a positive integer, or declare the constant: `const {name} = 1;`"))
}

/// The error for `@0`.
pub(crate) fn step_zero(span: Span) -> Diagnostic {
    Diagnostic::at(codes::NO_SUCH_STEP, span, "there is no step 0", "steps are numbered from 1")
}
