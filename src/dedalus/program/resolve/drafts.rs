//! Builds the *drafts* of a program, which are halfway between its syntax trees and its checked
//! form.
//!
//! In a draft, relations are numbered and the location of each atom is separate from its columns,
//! but variables and expressions are still syntax. This evens out the two spellings of locations
//! (semantics §1, *Location*): `vote(#N, X)` in the *hash spelling* and `vote(N, X)` in the
//! *first-column spelling* have the same draft. One `#` anywhere selects the hash spelling.

use super::constants::Constants;
use super::user_types::UserTypes;
use crate::diagnostic::{Diagnostic, codes};
use crate::lattice::Lattice;
use crate::program::{RelationId, RuleKind, Spelling, Symbols, Value};
use crate::source::Span;
use crate::syntax::ast::{
    self, Argument, Ast, Comparator, Declaration, Expr, ExprKind, ItemKind, LiteralKind, TermKind,
    Time,
};
use crate::syntax::expand::own_node;
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;

/// What the program text says about a relation, with positions for diagnostics.
pub(super) struct RelationEntry<'a> {
    pub name: &'a str,
    /// For a helper of a table, the name of that table, which messages should use.
    pub table: Option<&'a str>,
    /// The number of columns, without the location.
    pub arity: usize,
    /// The first occurrence of its name.
    pub span: Span,
    /// Whether it is the built-in `node/1`.
    pub builtin: bool,
    /// Whether it was generated to check a `converge`, a `key`, a `seal` or a lemma.
    pub checks_declaration: bool,
    /// The first body atom that reads it.
    pub first_read: Option<Span>,
    /// The head of the first rule that derives it.
    pub first_head: Option<Span>,
    /// Its first fact. For a derived relation, a fact that another instance could have counts too.
    pub first_fact: Option<Span>,
    /// Whether it has a fact without `@`.
    pub has_static_fact: bool,
    /// Whether it has a fact with `@1`.
    pub has_first_step_fact: bool,
    /// Whether it has a fact with any other suffix, such as `@2`.
    pub has_later_fact: bool,
    /// Whether proofs take its facts as written, even if it is an input.
    pub is_fixed: bool,
    pub declared_input: Option<Span>,
    pub declared_event: Option<Span>,
    /// How the last column merges, and the declaration that says so.
    pub lattice: Option<(Lattice, Span)>,
    /// Whether an atom `r()` in the first-column spelling was reported. Further errors about the
    /// number of columns would only repeat that one.
    lacks_location_column: bool,
}

impl RelationEntry<'_> {
    /// Returns the position of a fact, or of an `input` or `event` declaration, which shows that
    /// the relation can have facts that no rule derives.
    pub(super) fn given_at(&self) -> Option<Span> {
        self.first_fact.or(self.declared_input).or(self.declared_event)
    }

    /// Returns whether the relation has a fact with `@`.
    pub(super) fn has_timed_fact(&self) -> bool {
        self.has_first_step_fact || self.has_later_fact
    }
}

/// The location that an atom names.
#[derive(Clone, Copy)]
pub(super) enum LocationTerm<'a> {
    /// An atom without `#` in the hash spelling, or with `#self`.
    Unwritten,
    Anonymous,
    Variable(&'a str),
    Constant(Value),
    /// An expression or an aggregate. Only the first-column spelling allows it.
    Computed(&'a Argument),
}

impl LocationTerm<'_> {
    pub(super) fn is_written(self) -> bool {
        !matches!(self, LocationTerm::Unwritten)
    }

    /// Returns whether two locations are certainly the same node. Two `_` are not.
    pub(super) fn is_same_node(self, other: LocationTerm<'_>) -> bool {
        match (self, other) {
            (LocationTerm::Variable(left), LocationTerm::Variable(right)) => left == right,
            (LocationTerm::Constant(left), LocationTerm::Constant(right)) => left == right,
            _ => false,
        }
    }

    /// Formats the location for a diagnostic.
    pub(super) fn show(self, symbols: &Symbols) -> String {
        match self {
            LocationTerm::Unwritten => "the rule's own location".to_string(),
            LocationTerm::Anonymous => "`_`".to_string(),
            LocationTerm::Variable(name) => format!("`{name}`"),
            LocationTerm::Constant(value) => format!("`{}`", symbols.show(value)),
            LocationTerm::Computed(_) => "a computed location".to_string(),
        }
    }
}

/// An atom with a resolved relation, whose location is separate from its columns.
pub(super) struct AtomDraft<'a> {
    pub relation: RelationId,
    pub location: LocationTerm<'a>,
    /// The position of the location, or of the relation's name if no location is written.
    pub location_span: Span,
    pub columns: &'a [Argument],
    /// The suffix after `@`.
    pub time: Option<(&'a Time, Span)>,
    pub exact: bool,
    pub span: Span,
}

/// A literal in the body of a [`RuleDraft`].
pub(super) enum LiteralDraft<'a> {
    Positive(AtomDraft<'a>),
    Negative(AtomDraft<'a>),
    Comparison(&'a Expr, Comparator, &'a Expr, Span),
    /// `pattern in collection`.
    Member(&'a Expr, &'a Expr, Span),
    /// `notin element in collection`.
    NonMember(&'a Expr, &'a Expr, Span),
}

impl<'a> LiteralDraft<'a> {
    /// Returns the atom, if the literal has one.
    pub(super) fn atom(&self) -> Option<&AtomDraft<'a>> {
        match self {
            LiteralDraft::Positive(atom) | LiteralDraft::Negative(atom) => Some(atom),
            LiteralDraft::Comparison(..)
            | LiteralDraft::Member(..)
            | LiteralDraft::NonMember(..) => None,
        }
    }
}

/// A rule with resolved relations, whose variables are not checked yet.
pub(super) struct RuleDraft<'a> {
    pub kind: RuleKind,
    pub head: AtomDraft<'a>,
    pub body: Vec<LiteralDraft<'a>>,
    pub span: Span,
    /// The position of its first `self`.
    pub own_node: Option<Span>,
    /// Whether no error was found in it so far.
    pub is_valid: bool,
}

impl<'a> RuleDraft<'a> {
    /// Iterates over the positive and negated atoms of the body.
    pub(super) fn atoms(&self) -> impl Iterator<Item = &AtomDraft<'a>> {
        self.body.iter().filter_map(LiteralDraft::atom)
    }
}

/// A fact with a resolved relation, whose values are not checked yet.
pub(super) struct FactDraft<'a> {
    pub atom: AtomDraft<'a>,
    pub is_valid: bool,
}

impl FactDraft<'_> {
    /// Returns the node of the fact, or `None` if it holds at every node or its location is
    /// invalid.
    pub(super) fn node(&self, constants: &Constants<'_>) -> Option<Value> {
        match self.atom.location {
            LocationTerm::Constant(value) => Some(value),
            LocationTerm::Computed(argument) => constants.argument_value(argument),
            _ => None,
        }
    }
}

/// The content of all syntax trees, with resolved relations.
pub(super) struct Drafts<'a> {
    pub spelling: Spelling,
    /// Indexed by [`RelationId`].
    pub relations: Vec<RelationEntry<'a>>,
    pub rules: Vec<RuleDraft<'a>>,
    pub facts: Vec<FactDraft<'a>>,
    pub declarations: Vec<&'a Declaration>,
    ids: FxHashMap<(&'a str, Namespace), RelationId>,
}

/// Keeps the built-in `node/1` apart from a user's relation of that name.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Namespace {
    User,
    BuiltIn,
}

impl<'a> Drafts<'a> {
    /// Numbers the relations in order of first appearance, and checks that each has the same number
    /// of columns everywhere.
    pub(super) fn collect(
        trees: &'a [Ast],
        constants: &Constants<'a>,
        types: &mut UserTypes<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let items = || trees.iter().flat_map(|tree| &tree.items);
        let fact_count = items().filter(|item| matches!(item.kind, ItemKind::Fact(_))).count();
        let mut drafts = Drafts {
            spelling: spelling(trees),
            relations: Vec::new(),
            rules: Vec::new(),
            facts: Vec::with_capacity(fact_count),
            declarations: Vec::new(),
            ids: FxHashMap::default(),
        };

        for item in items() {
            match &item.kind {
                ItemKind::Include(_) => {}
                ItemKind::Declaration(declaration) => {
                    if let Declaration::Input(schemas) = declaration {
                        for (name, columns) in schemas {
                            drafts.declare_input(name, columns.len(), diagnostics);
                        }
                    }
                    if let Declaration::Lattice(lattice) = declaration {
                        drafts.declare_lattice(lattice, types, constants, diagnostics);
                    }
                    drafts.declarations.push(declaration);
                }
                ItemKind::Fact(fact) => {
                    if fact.maybe {
                        let message = "a `maybe` fact is not supported here";
                        diagnostics.push(Diagnostic::at(
                            codes::VALUES_NEEDED,
                            item.span,
                            message,
                            "may be absent",
                        ));
                    }
                    drafts.add_fact(&fact.atom, constants, diagnostics);
                }
                ItemKind::Rule(rule) => drafts.add_rule(rule, item.span, constants, diagnostics),
            }
        }
        drafts.record_potential_facts(trees);
        drafts.record_fixed_facts(trees);
        for helper in trees.iter().flat_map(|tree| &tree.helpers) {
            let (Some((kind, owner)), Some(id)) = (&helper.origin, drafts.named(&helper.name))
            else {
                continue;
            };
            match kind {
                ast::HelperKind::Property => drafts.entry_mut(id).checks_declaration = true,
                ast::HelperKind::Table => drafts.entry_mut(id).table = Some(owner),
                _ => {}
            }
        }
        drafts
    }

    /// Sets `first_fact` for each derived relation that could have a fact in another instance,
    /// because of a fact with a body or an absent `maybe` fact.
    ///
    /// Having a fact changes how properties read a relation (see [`super::network_wide`]), and the
    /// meaning of a property must not depend on the instance.
    fn record_potential_facts(&mut self, trees: &[Ast]) {
        for tree in trees {
            for atom in
                tree.facts_with_body.iter().map(|rule| &rule.head).chain(&tree.unknown_facts)
            {
                if let Some(id) = self.named(&atom.name.text)
                    && self.entry(id).first_head.is_some()
                {
                    self.entry_mut(id).first_fact.get_or_insert(atom.span);
                }
            }
        }
    }

    /// Sets `is_fixed` for the relations that have a fact with a body, or that `assume fixed`
    /// names. One with an unknown fact stays free, because a proof must cover every valuation.
    fn record_fixed_facts(&mut self, trees: &[Ast]) {
        let with_body = trees.iter().flat_map(|tree| &tree.facts_with_body);
        let mut names: BTreeSet<&str> = with_body.map(|rule| &*rule.head.name.text).collect();
        for declaration in &self.declarations {
            if let Declaration::Premise(ast::Premise::Fixed(fixed)) = declaration {
                names.extend(fixed.iter().map(|name| name.text.as_str()));
            }
        }
        for atom in trees.iter().flat_map(|tree| &tree.unknown_facts) {
            names.remove(atom.name.text.as_str());
        }

        for name in names {
            if let Some(id) = self.named(name) {
                self.entry_mut(id).is_fixed = true;
            }
        }
    }

    /// Iterates over all relations.
    pub(super) fn ids(&self) -> impl Iterator<Item = RelationId> + use<> {
        (0..self.relations.len() as u32).map(RelationId)
    }

    /// Iterates over the rules with which the protocol keeps or sends a fact. Those that only
    /// remember something for a seal or a lemma do not count, so no question adds to them.
    pub(super) fn acting_rules(&self) -> impl Iterator<Item = &RuleDraft<'a>> {
        self.rules.iter().filter(|rule| {
            rule.kind != RuleKind::Deductive && !self.entry(rule.head.relation).checks_declaration
        })
    }

    pub(super) fn entry(&self, id: RelationId) -> &RelationEntry<'a> {
        &self.relations[id]
    }

    pub(super) fn entry_mut(&mut self, id: RelationId) -> &mut RelationEntry<'a> {
        &mut self.relations[id]
    }

    /// Finds a relation by name. The built-in relation `node/1` is not found.
    pub(super) fn named(&self, name: &str) -> Option<RelationId> {
        self.ids.get(&(name, Namespace::User)).copied()
    }

    /// Makes event relations of the declared messages and timers that no rule derives. A timer that
    /// nothing else mentions has no columns.
    pub(super) fn declare_messages_and_timers(&mut self) {
        let mut messages = Vec::new();
        let mut timers = Vec::new();
        for &declaration in &self.declarations {
            match declaration {
                Declaration::Message(name, columns) => messages.push((name, columns.len())),
                Declaration::Timer(chains) => {
                    timers.extend(chains.iter().flatten().map(|name| (name, 0)))
                }
                _ => {}
            }
        }

        for (name, arity) in messages.into_iter().chain(timers) {
            let id = self.intern(name, Namespace::User, arity);
            let entry = self.entry_mut(id);
            if entry.first_head.is_none() {
                entry.declared_event.get_or_insert(name.span);
            }
        }
    }

    fn declare_input(
        &mut self,
        name: &'a ast::Name,
        arguments: usize,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let arity = arguments.saturating_sub(location_arguments(self.spelling));
        let id = self.intern(name, Namespace::User, arity);
        self.check_arity(id, name, arguments, diagnostics);
        self.entry_mut(id).declared_input.get_or_insert(name.span);
    }

    fn declare_lattice(
        &mut self,
        declared: &'a ast::Lattice,
        types: &mut UserTypes<'a>,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let name = &declared.name;
        // The keys are followed by the merging column. In the first-column spelling, one of these
        // is the location, which does not count.
        let arguments = declared.keys.len() + 1;
        let arity = arguments - location_arguments(self.spelling);
        if arity == 0 {
            let message = format!("the location of `{}` cannot merge", name.text);
            let diagnostic = Diagnostic::at(
                codes::MERGING_LOCATION,
                declared.column.span,
                message,
                "this is the location",
            );
            diagnostics.push(diagnostic.help(super::location::FIRST_COLUMN_HELP));
            return;
        }

        let id = self.intern(name, Namespace::User, arity);
        self.check_arity(id, name, arguments, diagnostics);
        match (types.lattice(&declared.merge, constants, diagnostics), &self.entry(id).lattice) {
            (Err(_), _) if types.is_reported(&declared.merge) => {}
            (Err(diagnostic), _) => diagnostics.push(*diagnostic),
            (Ok(_), Some((_, before))) => {
                let message = format!("`{}` is declared as a lattice twice", name.text);
                let diagnostic = Diagnostic::at(
                    codes::UNKNOWN_LATTICE,
                    name.span,
                    message,
                    "the second declaration",
                );
                diagnostics.push(diagnostic.with_label(*before, "the first declaration"));
            }
            (Ok(lattice), None) => self.entry_mut(id).lattice = Some((lattice, name.span)),
        }
    }

    fn add_fact(
        &mut self,
        atom: &'a ast::Atom,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let (atom, is_valid) = self.draft_atom(atom, constants, diagnostics);
        let entry = self.entry_mut(atom.relation);
        entry.first_fact.get_or_insert(atom.span);
        match atom.time {
            None => entry.has_static_fact = true,
            Some((Time::At(1), _)) => entry.has_first_step_fact = true,
            Some(_) => entry.has_later_fact = true,
        }
        self.facts.push(FactDraft { atom, is_valid });
    }

    fn add_rule(
        &mut self,
        rule: &'a ast::Rule,
        span: Span,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let (head, mut is_valid) = self.draft_atom(&rule.head, constants, diagnostics);
        self.entry_mut(head.relation).first_head.get_or_insert(head.span);
        if self.entry(head.relation).builtin {
            is_valid = false;
            diagnostics.push(derived_built_in(head.span));
        }
        let kind = match rule_kind(&head) {
            Ok(kind) => kind,
            Err(error) => {
                is_valid = false;
                diagnostics.push(*error);
                RuleKind::Deductive
            }
        };

        let mut body = Vec::with_capacity(rule.body.len());
        for literal in &rule.body {
            match &literal.kind {
                LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => {
                    let (atom, has_right_arity) = self.draft_atom(atom, constants, diagnostics);
                    let suffix_problem = self.check_body_suffix(&atom, kind);
                    if !has_right_arity || suffix_problem.as_ref().is_some_and(Diagnostic::is_error)
                    {
                        is_valid = false;
                    }
                    diagnostics.extend(suffix_problem);

                    self.entry_mut(atom.relation).first_read.get_or_insert(atom.span);
                    body.push(match literal.kind {
                        LiteralKind::Positive(_) => LiteralDraft::Positive(atom),
                        _ => LiteralDraft::Negative(atom),
                    });
                }
                LiteralKind::Comparison(left, comparator, right) => {
                    body.push(LiteralDraft::Comparison(left, *comparator, right, literal.span));
                }
                LiteralKind::Member(pattern, collection) => {
                    body.push(LiteralDraft::Member(pattern, collection, literal.span));
                }
                LiteralKind::NonMember(element, collection) => {
                    body.push(LiteralDraft::NonMember(element, collection, literal.span));
                }
                // `forall::write_out` has replaced each `forall` that is allowed.
                LiteralKind::Forall(..) => {
                    is_valid = false;
                    diagnostics.push(misplaced_forall(literal.span));
                }
            }
        }
        let own_node = own_node::first_use(rule);
        self.rules.push(RuleDraft { kind, head, body, span, own_node, is_valid });
    }

    /// Returns an error or a warning if a body atom has a suffix other than a step number.
    fn check_body_suffix(&self, atom: &AtomDraft<'a>, kind: RuleKind) -> Option<Diagnostic> {
        let (time, span) = atom.time?;
        let suffix = match time {
            Time::At(0) => return Some(step_zero(span)),
            Time::At(_) => return None,
            Time::Variable(name) => return Some(entangled(name, span)),
            Time::Named(name) => return Some(unknown_step(name, span)),
            Time::Next => "@next",
            Time::Async => "@async",
        };

        if kind == RuleKind::Deductive && self.spelling == Spelling::Hash {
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

    /// Resolves the relation and the location of an atom. Also returns whether its arity is right.
    fn draft_atom(
        &mut self,
        atom: &'a ast::Atom,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> (AtomDraft<'a>, bool) {
        let (location, location_span) = self.location_of(atom, constants);
        let columns = atom.arguments.get(location_arguments(self.spelling)..).unwrap_or_default();

        let is_built_in = self.spelling == Spelling::Hash && atom.is_built_in_node();
        let namespace = if is_built_in { Namespace::BuiltIn } else { Namespace::User };
        let relation = self.intern(&atom.name, namespace, columns.len());

        // Desugaring has placed the named arguments of a program, but not those of an instance.
        let has_right_arity = if let Some((column, _)) = atom.named.first() {
            let error = Diagnostic::at(
                codes::WRONG_COLUMNS,
                column.span,
                "a column cannot be named here",
                "expected a value",
            );
            diagnostics.push(error.help("write all columns in order"));
            false
        } else {
            self.check_arity(relation, &atom.name, atom.arguments.len(), diagnostics)
        };
        // One column too many suggests a forgotten `#`, so extend the error from `check_arity`.
        let may_lack_hash = !location.is_written()
            && atom.location.is_none()
            && columns.len() == self.entry(relation).arity + 1;
        if !has_right_arity
            && may_lack_hash
            && let Some(error) = diagnostics.last_mut()
        {
            error
                .help
                .push("if its first argument is its location, write `#` before it".to_string());
        }

        let time = atom.time.as_ref().map(|(time, span)| (time, *span));
        let draft = AtomDraft {
            relation,
            location,
            location_span,
            columns,
            time,
            exact: atom.exact,
            span: atom.span,
        };
        (draft, has_right_arity)
    }

    fn location_of(
        &self,
        atom: &'a ast::Atom,
        constants: &Constants<'a>,
    ) -> (LocationTerm<'a>, Span) {
        match (self.spelling, own_node::named_location(atom), atom.arguments.first()) {
            (Spelling::Hash, Some(term), _) => (location_term(&term.kind, constants), term.span),
            (Spelling::FirstColumn, _, Some(first)) => match first {
                Argument::Expr(Expr { kind: ExprKind::Term(term), span }) => {
                    (location_term(term, constants), *span)
                }
                Argument::Expr(expr) => (LocationTerm::Computed(first), expr.span),
                Argument::Aggregate(aggregate) => (LocationTerm::Computed(first), aggregate.span),
            },
            _ => (LocationTerm::Unwritten, atom.name.span),
        }
    }

    /// Finds a relation, or creates it with this arity.
    fn intern(&mut self, name: &'a ast::Name, namespace: Namespace, arity: usize) -> RelationId {
        let key = (name.text.as_str(), namespace);
        if let Some(&id) = self.ids.get(&key) {
            return id;
        }

        let id =
            RelationId(u32::try_from(self.relations.len()).expect("a program shorter than 4 GiB"));
        self.ids.insert(key, id);
        self.relations.push(RelationEntry {
            name: &name.text,
            arity,
            span: name.span,
            builtin: namespace == Namespace::BuiltIn,
            table: None,
            checks_declaration: false,
            first_read: None,
            first_head: None,
            first_fact: None,
            has_static_fact: false,
            has_first_step_fact: false,
            has_later_fact: false,
            is_fixed: false,
            declared_input: None,
            declared_event: None,
            lattice: None,
            lacks_location_column: false,
        });
        id
    }

    /// Returns whether an occurrence of a relation has the arity of the first one, and reports it
    /// if not. `arguments` includes a location in the first column.
    fn check_arity(
        &mut self,
        id: RelationId,
        name: &ast::Name,
        arguments: usize,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> bool {
        if self.entry(id).lacks_location_column {
            return false;
        }
        let Some(arity) = arguments.checked_sub(location_arguments(self.spelling)) else {
            self.entry_mut(id).lacks_location_column = true;
            diagnostics.push(no_location_column(name));
            return false;
        };
        let entry = self.entry(id);
        if entry.arity == arity {
            return true;
        }

        let actual = show_columns(arguments);
        let expected = show_columns(entry.arity + location_arguments(self.spelling));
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
        if self.spelling == Spelling::Hash && arity + 1 == entry.arity {
            error = error.help("a location is not counted, and has a `#` before it: `p(#n, X)`");
        }
        diagnostics.push(error);
        false
    }
}

/// Reads the kind of a rule from the suffix of its head.
fn rule_kind(head: &AtomDraft<'_>) -> Result<RuleKind, Box<Diagnostic>> {
    let Some((time, span)) = head.time else { return Ok(RuleKind::Deductive) };
    match time {
        Time::Next => Ok(RuleKind::Inductive),
        Time::Async => Ok(RuleKind::Async),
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

/// The error for a comprehension that [`super::forall::write_out`] has not replaced.
pub(super) fn misplaced_comprehension(span: Span) -> Diagnostic {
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
pub(super) fn entangled(name: &str, span: Span) -> Diagnostic {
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
pub(super) fn unknown_step(name: &str, span: Span) -> Diagnostic {
    let message = format!("expected the number of a step after `@`, found `{name}`");
    Diagnostic::at(codes::BAD_SUFFIX, span, message, "expected a step number")
        .help(format!("write a positive integer, or declare the constant: `const {name} = 1;`"))
}

/// The error for `@0`.
pub(super) fn step_zero(span: Span) -> Diagnostic {
    Diagnostic::at(codes::NO_SUCH_STEP, span, "there is no step 0", "steps are numbered from 1")
}

fn location_term<'a>(term: &'a TermKind, constants: &Constants<'a>) -> LocationTerm<'a> {
    match term {
        TermKind::Variable(name) => LocationTerm::Variable(name),
        _ => constants.value(term).map_or(LocationTerm::Anonymous, LocationTerm::Constant),
    }
}

fn spelling(trees: &[Ast]) -> Spelling {
    if trees.iter().any(Ast::marks_locations) { Spelling::Hash } else { Spelling::FirstColumn }
}

/// Returns how many of [`ast::Atom::arguments`] come before the first column: 1 for the location in
/// the first-column spelling, and otherwise 0.
pub(super) fn location_arguments(spelling: Spelling) -> usize {
    match spelling {
        Spelling::FirstColumn => 1,
        Spelling::Hash => 0,
    }
}
