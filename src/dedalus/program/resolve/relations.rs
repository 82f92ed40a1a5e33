//! Numbers the relations, and separates the location of each atom from its columns.
//!
//! The spelling of locations (semantics §1, *Location*) is determined first: one `#` anywhere means
//! the hash spelling.

use super::constants::Constants;
use super::user_types::UserTypes;
use crate::diagnostic::{Diagnostic, codes};
use crate::lattice::Lattice;
use crate::program::{RelationId, RuleKind, Spelling, Value};
use crate::source::Span;
use crate::syntax::ast::{
    self, Argument, Ast, Comparator, Declaration, Expr, ExprKind, ItemKind, LiteralKind, TermKind,
    Time,
};
use rustc_hash::FxHashMap;

/// A relation, with the positions that later checks need.
pub struct Entry<'a> {
    pub name: &'a str,
    /// The number of columns, without the location.
    pub arity: usize,
    pub span: Span,
    pub builtin: bool,
    /// The first body atom that reads it.
    pub read: Option<Span>,
    /// The first head that derives it.
    pub derived: Option<Span>,
    /// The first fact.
    pub fact: Option<Span>,
    /// The first fact with `@k` where k is not 1.
    pub event: Option<Span>,
    /// Whether it has a fact without `@k`.
    pub static_fact: bool,
    /// Whether it has a fact with `@1`.
    pub first_step_fact: bool,
    pub declared_input: Option<Span>,
    pub declared_event: Option<Span>,
    /// How the last column merges, and the declaration that says so.
    pub lattice: Option<(Lattice, Span)>,
}

/// The location that an atom names.
#[derive(Clone, Copy)]
pub enum LocationTerm<'a> {
    /// None: an atom without `#` in the hash spelling.
    Unwritten,
    Anonymous,
    Variable(&'a str),
    Constant(Value),
    /// An expression or an aggregate. Only the first-column spelling allows it.
    Computed(&'a Argument),
}

/// An atom with a resolved relation, whose location is separate from its columns.
pub struct Located<'a> {
    pub relation: RelationId,
    pub place: LocationTerm<'a>,
    /// The position of the location, or of the relation's name if no location is written.
    pub place_span: Span,
    pub columns: &'a [Argument],
    pub time: Option<(&'a Time, Span)>,
    pub exact: bool,
    pub span: Span,
}

pub enum Literal<'a> {
    Positive(Located<'a>),
    Negative(Located<'a>),
    Comparison(&'a Expr, Comparator, &'a Expr, Span),
    Member(&'a Expr, &'a Expr, Span),
}

impl<'a> Literal<'a> {
    /// Returns the atom, if the literal has one.
    pub fn atom(&self) -> Option<&Located<'a>> {
        match self {
            Literal::Positive(atom) | Literal::Negative(atom) => Some(atom),
            Literal::Comparison(..) | Literal::Member(..) => None,
        }
    }
}

/// A rule with resolved relations, whose variables are not checked yet.
pub struct Draft<'a> {
    pub kind: RuleKind,
    pub head: Located<'a>,
    pub body: Vec<Literal<'a>>,
    pub span: Span,
    /// Whether no error was found in it so far.
    pub sound: bool,
}

impl<'a> Draft<'a> {
    /// Iterates over the positive and negated atoms of the body.
    pub fn atoms(&self) -> impl Iterator<Item = &Located<'a>> {
        self.body.iter().filter_map(Literal::atom)
    }
}

/// A fact with a resolved relation, whose values are not checked yet.
pub struct FactDraft<'a> {
    pub atom: Located<'a>,
    pub sound: bool,
}

/// The content of the syntax trees, with resolved relations.
pub struct Drafts<'a> {
    pub spelling: Spelling,
    pub relations: Vec<Entry<'a>>,
    pub rules: Vec<Draft<'a>>,
    pub facts: Vec<FactDraft<'a>>,
    pub declarations: Vec<&'a Declaration>,
    ids: FxHashMap<(&'a str, bool), RelationId>,
    without_columns: Vec<bool>,
}

impl<'a> Drafts<'a> {
    /// Numbers the relations in order of first appearance, and checks that each has the same number
    /// of columns everywhere.
    pub fn collect(
        trees: &'a [Ast],
        constants: &Constants<'a>,
        own: &mut UserTypes<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let items = || trees.iter().flat_map(|tree| &tree.items);
        let facts = items().filter(|item| matches!(item.kind, ItemKind::Fact(_))).count();
        let mut drafts = Drafts {
            spelling: spelling(trees),
            relations: Vec::new(),
            rules: Vec::new(),
            facts: Vec::with_capacity(facts),
            declarations: Vec::new(),
            ids: FxHashMap::default(),
            without_columns: Vec::new(),
        };
        for item in items() {
            match &item.kind {
                ItemKind::Include(_) => {}
                ItemKind::Declaration(declaration) => {
                    if let Declaration::Input(schemas) = declaration {
                        for (name, columns) in schemas {
                            drafts.input(name, columns.len(), diagnostics);
                        }
                    }
                    if let Declaration::Lattice(lattice) = declaration {
                        drafts.lattice(lattice, own, constants, diagnostics);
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
                    drafts.fact(&fact.atom, constants, diagnostics);
                }
                ItemKind::Rule(rule) => drafts.rule(rule, item.span, constants, diagnostics),
            }
        }
        // A derived relation with a fact is no helper of a property, and that must not depend on
        // the instance.
        for atom in trees
            .iter()
            .flat_map(|tree| tree.computed.iter().map(|rule| &rule.head).chain(&tree.absent))
        {
            if let Some(id) =
                drafts.named(&atom.name.text).filter(|&id| drafts.entry(id).derived.is_some())
            {
                drafts.entry_mut(id).fact.get_or_insert(atom.span);
            }
        }
        drafts
    }

    pub fn entry(&self, id: RelationId) -> &Entry<'a> {
        &self.relations[id.0 as usize]
    }

    /// Finds a relation by name. The built-in relation `node/1` is not found.
    pub fn named(&self, name: &str) -> Option<RelationId> {
        self.ids.get(&(name, false)).copied()
    }

    fn entry_mut(&mut self, id: RelationId) -> &mut Entry<'a> {
        &mut self.relations[id.0 as usize]
    }

    fn input(&mut self, name: &'a ast::Name, columns: usize, diagnostics: &mut Vec<Diagnostic>) {
        let arity = match self.spelling {
            Spelling::Hash => Some(columns),
            Spelling::FirstColumn => columns.checked_sub(1),
        };
        let (id, _) = self.relation(name, arity, false, diagnostics);
        self.entry_mut(id).declared_input.get_or_insert(name.span);
    }

    fn lattice(
        &mut self,
        declared: &'a ast::Lattice,
        own: &mut UserTypes<'a>,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let name = &declared.name;
        let arity = match self.spelling {
            Spelling::Hash => declared.keys.len() + 1,
            Spelling::FirstColumn => declared.keys.len(),
        };
        if arity == 0 {
            let message = format!("the location of `{}` cannot merge", name.text);
            let finding = Diagnostic::at(
                codes::MERGING_LOCATION,
                declared.column.span,
                message,
                "this is the location",
            );
            diagnostics.push(finding.help(super::location::FIRST_COLUMN));
            return;
        }
        let (id, _) = self.relation(name, Some(arity), false, diagnostics);
        match (own.lattice(&declared.merge, constants, diagnostics), &self.entry(id).lattice) {
            (Err(_), _) if own.is_reported(&declared.merge) => {}
            (Err(diagnostic), _) => diagnostics.push(*diagnostic),
            (Ok(_), Some((_, before))) => {
                let message = format!("`{}` is declared as a lattice twice", name.text);
                let finding = Diagnostic::at(
                    codes::UNKNOWN_LATTICE,
                    name.span,
                    message,
                    "the second declaration",
                );
                diagnostics.push(finding.with(*before, "the first declaration"));
            }
            (Ok(lattice), None) => self.entry_mut(id).lattice = Some((lattice, name.span)),
        }
    }

    fn fact(
        &mut self,
        atom: &'a ast::Atom,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let (atom, sound) = self.locate(atom, constants, diagnostics);
        let entry = self.entry_mut(atom.relation);
        entry.fact.get_or_insert(atom.span);
        match atom.time {
            None => entry.static_fact = true,
            Some((Time::At(1), _)) => entry.first_step_fact = true,
            Some(_) => {
                entry.event.get_or_insert(atom.span);
            }
        }
        self.facts.push(FactDraft { atom, sound });
    }

    fn rule(
        &mut self,
        rule: &'a ast::Rule,
        span: Span,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let (head, mut sound) = self.locate(&rule.head, constants, diagnostics);
        if self.entry(head.relation).builtin {
            sound = false;
            diagnostics.push(
                Diagnostic::at(
                    codes::BUILT_IN_RELATION,
                    head.span,
                    "a rule derives the built-in `node/1`",
                    "derived here",
                )
                .help("`node(N)` is true for every node, at every node; use another name, or write `node(#X, N)`"),
            );
        }
        self.entry_mut(head.relation).derived.get_or_insert(head.span);
        let kind = match head.time {
            None => RuleKind::Deductive,
            Some((Time::Next, _)) => RuleKind::Inductive,
            Some((Time::Async, _)) => RuleKind::Async,
            Some((Time::At(step), at)) => {
                sound = false;
                diagnostics.push(
                    Diagnostic::at(
                        codes::RULE_AT_A_STEP,
                        at,
                        format!("the head of a rule has the suffix `@{step}`"),
                        "only for facts",
                    )
                    .help("only facts can be given at a numbered step; a rule has no suffix, `@next` or `@async`"),
                );
                RuleKind::Deductive
            }
            Some((Time::Named(name), at)) => {
                sound = false;
                diagnostics.push(unknown_step(name, at));
                RuleKind::Deductive
            }
            Some((Time::Variable(name), at)) => {
                sound = false;
                diagnostics.push(entangled(name, at));
                RuleKind::Deductive
            }
        };
        let mut body = Vec::with_capacity(rule.body.len());
        for literal in &rule.body {
            body.push(match &literal.kind {
                LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => {
                    let (located, well) = self.locate(atom, constants, diagnostics);
                    sound &= well & self.check_time(&located, kind, diagnostics);
                    self.entry_mut(located.relation).read.get_or_insert(located.span);
                    match literal.kind {
                        LiteralKind::Positive(_) => Literal::Positive(located),
                        _ => Literal::Negative(located),
                    }
                }
                LiteralKind::Comparison(left, comparator, right) => {
                    Literal::Comparison(left, *comparator, right, literal.span)
                }
                LiteralKind::Member(pattern, all) => Literal::Member(pattern, all, literal.span),
                LiteralKind::Forall(..) => {
                    let message = "a lemma, an assumption or the body of a fact cannot have a `forall`";
                    let finding = Diagnostic::at(codes::MISPLACED_FORALL, literal.span, message, "only for rules");
                    diagnostics.push(
                        finding.help("move the `forall` into a rule, whose head a lemma or an assumption can read"),
                    );
                    sound = false;
                    continue;
                }
            });
        }
        self.rules.push(Draft { kind, head, body, span, sound });
    }

    fn check_time(
        &self,
        atom: &Located<'a>,
        kind: RuleKind,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> bool {
        match atom.time {
            None => true,
            Some((Time::At(step), at)) => {
                if *step == 0 {
                    diagnostics.push(step_zero(at));
                }
                *step > 0
            }
            Some((Time::Variable(name), at)) => {
                diagnostics.push(entangled(name, at));
                false
            }
            Some((Time::Named(name), at)) => {
                diagnostics.push(unknown_step(name, at));
                false
            }
            Some((time @ (Time::Next | Time::Async), at)) => {
                let suffix = if *time == Time::Next { "@next" } else { "@async" };
                // Programs for Molly write suffixes here, where they have no effect.
                if kind == RuleKind::Deductive && self.spelling == Spelling::Hash {
                    diagnostics.push(
                        Diagnostic::at(
                            codes::MISPLACED_SUFFIX,
                            at,
                            format!("`{suffix}` is after a body atom instead of the head"),
                            "belongs after the head",
                        )
                        .help(format!(
                            "write it after the head, because it says when the head holds: `p(X){suffix} :- q(X);`"
                        )),
                    );
                    return false;
                }
                diagnostics.push(
                    Diagnostic::at(
                        codes::SUFFIX_IN_BODY,
                        at,
                        format!("`{suffix}` on a body atom is ignored"),
                        "has no effect",
                    )
                    .help("write the suffix after the head, because it says when the head holds"),
                );
                true
            }
        }
    }

    /// Resolves the relation and the location of an atom. Also returns whether both are correct.
    fn locate(
        &mut self,
        atom: &'a ast::Atom,
        constants: &Constants<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> (Located<'a>, bool) {
        let (place, place_span, columns, arity) = match (self.spelling, &atom.location) {
            (Spelling::Hash, Some(term)) => (
                place_of(&term.kind, constants),
                term.span,
                &atom.arguments[..],
                Some(atom.arguments.len()),
            ),
            (Spelling::Hash, None) => (
                LocationTerm::Unwritten,
                atom.name.span,
                &atom.arguments[..],
                Some(atom.arguments.len()),
            ),
            (Spelling::FirstColumn, _) => match atom.arguments.split_first() {
                Some((first, rest)) => match first {
                    Argument::Expr(Expr { kind: ExprKind::Term(term), span }) => {
                        (place_of(term, constants), *span, rest, Some(rest.len()))
                    }
                    Argument::Expr(expr) => {
                        (LocationTerm::Computed(first), expr.span, rest, Some(rest.len()))
                    }
                    Argument::Aggregate(aggregate) => {
                        (LocationTerm::Computed(first), aggregate.span, rest, Some(rest.len()))
                    }
                },
                None => (LocationTerm::Unwritten, atom.name.span, &[][..], None),
            },
        };
        let builtin = self.spelling == Spelling::Hash
            && atom.location.is_none()
            && atom.name.text == "node"
            && atom.arguments.len() == 1;
        let (relation, sound) = self.relation(&atom.name, arity, builtin, diagnostics);
        if !sound
            && matches!(place, LocationTerm::Unwritten)
            && columns.len() == self.entry(relation).arity + 1
            && let Some(finding) = diagnostics.last_mut()
        {
            finding
                .help
                .push("if its first argument is its location, write `#` before it".to_string());
        }
        let time = atom.time.as_ref().map(|(time, at)| (time, *at));
        (
            Located {
                relation,
                place,
                place_span,
                columns,
                time,
                exact: atom.exact,
                span: atom.span,
            },
            sound,
        )
    }

    /// Finds or creates a relation. Also returns whether the number of columns is correct. `arity`
    /// is `None` if the location column is missing.
    fn relation(
        &mut self,
        name: &'a ast::Name,
        arity: Option<usize>,
        builtin: bool,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> (RelationId, bool) {
        let key = (name.text.as_str(), builtin);
        let known = self.ids.get(&key).copied();
        let id = known.unwrap_or_else(|| {
            let id = RelationId(
                u32::try_from(self.relations.len()).expect("a program shorter than 4 GiB"),
            );
            self.ids.insert(key, id);
            self.relations.push(Entry {
                name: &name.text,
                arity: arity.unwrap_or(0),
                span: name.span,
                builtin,
                read: None,
                derived: None,
                fact: None,
                event: None,
                static_fact: false,
                first_step_fact: false,
                declared_input: None,
                declared_event: None,
                lattice: None,
            });
            self.without_columns.push(false);
            id
        });
        let index = id.0 as usize;
        let Some(arity) = arity else {
            if !std::mem::replace(&mut self.without_columns[index], true) {
                let message = format!("`{}()` has no column for its location", name.text);
                diagnostics.push(
                    Diagnostic::at(codes::NO_LOCATION_COLUMN, name.span, message, "no columns")
                        .help("no atom of this program has a `#`, so the first column of an atom is its location")
                        .help(format!(
                            "add a column for the location, `{0}(N)`, or mark all locations with `#`: `{0}(#N)`",
                            name.text
                        )),
                );
            }
            return (id, false);
        };
        let entry = &self.relations[index];
        if entry.arity == arity || self.without_columns[index] {
            return (id, !self.without_columns[index]);
        }
        let shown = |columns: usize| match (self.spelling, columns) {
            (Spelling::FirstColumn, columns) => count(columns + 1),
            (Spelling::Hash, columns) => count(columns),
        };
        let message =
            format!("`{}` has {} here and {} before", name.text, shown(arity), shown(entry.arity));
        let mut diagnostic =
            Diagnostic::at(codes::NUMBER_OF_COLUMNS, name.span, message, shown(arity))
                .with(entry.span, shown(entry.arity))
                .help("every atom of a relation has the same number of columns");
        if self.spelling == Spelling::Hash {
            diagnostic =
                diagnostic.help("a location is not counted, and has a `#` before it: `p(#n, X)`");
        }
        diagnostics.push(diagnostic);
        (id, false)
    }
}

fn count(columns: usize) -> String {
    if columns == 1 { "1 column".to_string() } else { format!("{columns} columns") }
}

/// The error for `@N` with a variable.
pub fn entangled(name: &str, at: Span) -> Diagnostic {
    Diagnostic::at(codes::ENTANGLEMENT, at, format!("time is bound to the variable `{name}`"), "entanglement")
        .help("no rule can name the step in which its facts hold; write `@next` or `@async` after the head, or nothing")
}

/// The error for `@name` if no `const` makes the name a step.
pub fn unknown_step(name: &str, at: Span) -> Diagnostic {
    let message = format!("expected the number of a step after `@`, found `{name}`");
    Diagnostic::at(codes::BAD_SUFFIX, at, message, "expected a step number")
        .help(format!("write a positive integer, or declare the constant: `const {name} = 1;`"))
}

/// The error for `@0`.
pub fn step_zero(at: Span) -> Diagnostic {
    Diagnostic::at(codes::NO_SUCH_STEP, at, "there is no step 0", "steps are numbered from 1")
}

fn place_of<'a>(term: &'a TermKind, constants: &Constants<'a>) -> LocationTerm<'a> {
    match term {
        TermKind::Variable(name) => LocationTerm::Variable(name),
        _ => constants.value(term).map_or(LocationTerm::Anonymous, LocationTerm::Constant),
    }
}

fn spelling(trees: &[Ast]) -> Spelling {
    if trees.iter().any(Ast::marks_locations) { Spelling::Hash } else { Spelling::FirstColumn }
}
