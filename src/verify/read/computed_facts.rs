//! Expands facts that have a body into plain facts (semantics §1, *Facts*). With two replicas,
//! `term(#R, 0)@1 :- replica(R);` becomes `term(#replica1, 0)@1; term(#replica2, 0)@1;`. Such an
//! item has `@1` or `maybe`, which tells it apart from a rule.
//!
//! Each such item is read as a deductive rule, in a small program that has only the network and the
//! static facts of its body. The reference evaluator takes one step of each node, and the item is
//! replaced by the facts that it derives. The resolver then sees written facts, so no later stage
//! can treat them differently.
//!
//! In another instance, the same item gives other facts. So [`Program::computed_facts`] switches
//! off the theorems, which take the facts of derived relations as fixed. The prover reads the item
//! itself. An item with `maybe` stands for the unknown facts of this instance, and no proof covers
//! unknown facts of a derived relation.
//!
//! A body that reads unknown inputs is *deferred*: it is only checked here, and [`deferred_bodies`]
//! prepares it anew for each valuation.

use crate::read::LOCATION_MARKER;
use dedalus::diagnostic::{Diagnostic, any_error, codes};
use dedalus::program::{NodeId, Program, RelationId, Spelling, Value, resolve};
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::ast::{
    Argument, Ast, Atom, Declaration, Expr, ExprKind, Fact, Item, ItemKind, Literal, LiteralKind,
    Name, Rule, Term, TermKind,
};
use dedalus::syntax::expand::own_node::named_location;
use dedalus::syntax::unknowns::Unknowns;
use dedalus::syntax::visit::read::{Part, Visitor};
use semantics::eval::naive::Naive;
use semantics::eval::{EvalError, LocalStep};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of facts that one item gives, at all nodes together.
const MAX_FACTS: usize = 100_000;

/// The built-in relations whose facts change during a run.
const CHANGING_BUILT_INS: [&str; 3] = ["restarted", "crashed", "crash"];

/// Replaces each fact with a body by its facts. If `diagnostics` has errors already, no body is
/// evaluated.
pub(crate) fn expand(
    sources: &SourceMap,
    trees: &mut [Ast],
    options: &resolve::ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut items = trees.iter().flat_map(|tree| &tree.items);
    if !items.any(|item| item.fact_with_body().is_some()) {
        return;
    }

    // The items with `maybe` come first, because the others can read their facts.
    let uses_hash = trees.iter().any(Ast::marks_locations);
    let has_errors = any_error(diagnostics);
    for with_maybe in [true, false] {
        // Each body is evaluated against the same trees, so nothing is replaced until all are done.
        let expander = Expander { sources, trees, options, uses_hash };
        let mut replacements = BTreeMap::new();
        for (index, item) in expander.items().enumerate() {
            let Some(rule) = item.fact_with_body() else { continue };
            if is_maybe(rule) != with_maybe {
                continue;
            }
            if has_errors {
                replacements.insert(index, expander.without_facts(&rule.head));
                continue;
            }

            let mut new_diagnostics = Vec::new();
            replacements.insert(index, expander.expand_item(rule, item.span, &mut new_diagnostics));
            new_diagnostics.retain(|diagnostic| !diagnostics.contains(diagnostic));
            diagnostics.extend(new_diagnostics);
        }
        replace_items(trees, replacements);
    }
}

/// Resolves the deferred bodies of `trees`, whose unknown inputs must have values by now.
///
/// # Errors
/// Returns the errors of the first body that is invalid with these values.
pub(crate) fn deferred_bodies(
    sources: &SourceMap,
    trees: &[Ast],
    options: &resolve::ResolveOptions,
) -> Result<Vec<FactBody>, Vec<Diagnostic>> {
    let uses_hash = trees.iter().any(Ast::marks_locations);
    let expander = Expander { sources, trees, options, uses_hash };
    let mut bodies = Vec::new();
    for item in trees.iter().flat_map(|tree| &tree.deferred_facts) {
        let Some(rule) = item.fact_with_body() else { continue };
        let mut diagnostics = Vec::new();
        let small_program = [expander.small_program(rule, item.span)];
        let body = expander.resolve_body(&small_program, rule, item.span, &mut diagnostics);
        bodies.push(body.ok_or(diagnostics)?);
    }
    Ok(bodies)
}

/// What takes the place of a fact with a body.
struct Replacement {
    items: Vec<ItemKind>,
    is_deferred: bool,
}

/// Replaces facts with a body. The keys of `replacements` count the items of all trees.
fn replace_items(trees: &mut [Ast], mut replacements: BTreeMap<usize, Replacement>) {
    let mut indices = 0..;
    for tree in trees {
        for (item, index) in std::mem::take(&mut tree.items).into_iter().zip(&mut indices) {
            let (Some(rule), Some(replacement)) =
                (item.fact_with_body(), replacements.remove(&index))
            else {
                tree.items.push(item);
                continue;
            };
            // An unknown constant that is in no fact gets no value. For a derived relation, an
            // error has said so. An input stays free, since other instances can have such facts.
            if is_unknown_fact(rule) {
                tree.unknown_facts.push(rule.head.clone());
            }
            let lacks_value = is_unknown_fact(rule) && !replacement.items.iter().any(has_unknown);
            if !is_maybe(rule) && !lacks_value {
                tree.facts_with_body.push(rule.clone());
            }
            if replacement.is_deferred {
                tree.deferred_facts.push(plain_item(item.kind.clone(), item.span));
            }

            // The first new item inherits the comments and the spacing.
            let span = item.span;
            let mut kinds = replacement.items.into_iter();
            if let Some(kind) = kinds.next() {
                tree.items.push(Item { kind, ..item });
            }
            tree.items.extend(kinds.map(|kind| plain_item(kind, span)));
        }
    }
}

/// A fact with a body, ready to be evaluated.
#[derive(Debug)]
pub(crate) struct FactBody {
    /// The small program, whose only rule derives the facts.
    pub program: Program,
    /// The position of the item.
    pub span: Span,
    head: Atom,
    maybe: bool,
}

impl FactBody {
    /// Returns the relation of the facts in the whole program.
    pub(crate) fn relation_in(&self, program: &Program) -> Option<RelationId> {
        program.relation_named(&self.head.name.text)
    }

    /// Takes one step of each node, and returns the plain facts that the item stands for.
    pub(crate) fn facts(&self) -> Result<Vec<Item>, Box<Diagnostic>> {
        let atoms = self.evaluate().map_err(|error| evaluation_error(error, self.span))?;
        let item = |atom| plain_item(ItemKind::Fact(Fact { maybe: self.maybe, atom }), self.span);
        Ok(atoms.into_iter().map(item).collect())
    }

    /// Does again what reading `program` did with this item, so that it shows up in operand logs.
    /// Apart from the body, that is the normalization of lattice values, which can call a join.
    pub(crate) fn repeat_for_logs(&self, program: &Program) {
        let relation = self.relation_in(program);
        let lattice = relation.and_then(|id| program.relation(id).lattice.as_ref());
        for atom in self.evaluate().expect("internal error: a body fails only the second time") {
            if let Some(lattice) = lattice
                && let Some(Argument::Expr(last)) = atom.arguments.last()
                && let ExprKind::Term(term) = &last.kind
                && let Some(value) = program.value(term)
            {
                let _already_checked = lattice.normalize(value);
            }
        }
    }

    fn evaluate(&self) -> Result<Vec<Atom>, EvalError> {
        let program = &self.program;
        let relation = program.rules[0].head.relation;
        let mut facts = Vec::new();
        for node in program.node_ids() {
            let input: BTreeSet<_> = program.static_facts(node).into_iter().collect();
            let step = Naive::new(program, input.len() + MAX_FACTS).step(node, &input)?;
            for derived in step.derived.iter().filter(|derived| derived.relation == relation) {
                facts.push(self.ground_atom(node, &derived.values));
            }
            if facts.len() > MAX_FACTS {
                return Err(EvalError::TooManyFacts { limit: MAX_FACTS });
            }
        }
        Ok(facts)
    }

    /// Returns the head at this node and with these values. Its unknown constants stay.
    fn ground_atom(&self, node: NodeId, values: &[Value]) -> Atom {
        let FactBody { program, head, .. } = self;
        let span = head.span;
        let constant = |value: Value| TermKind::Constant(program.constant(value));
        let argument = |value| Argument::Expr(Expr { kind: ExprKind::Term(constant(value)), span });

        let mut atom = Atom { location: None, arguments: Vec::new(), ..head.clone() };
        let location = program.node_value(node);
        match program.spelling {
            Spelling::Hash => atom.location = Some(Term { kind: constant(location), span }),
            Spelling::FirstColumn => atom.arguments.push(argument(location)),
        }
        atom.arguments.extend(values.iter().copied().map(argument));

        for (computed, written) in atom.arguments.iter_mut().zip(&head.arguments) {
            if written.is_unknown() {
                computed.clone_from(written);
            }
        }
        atom
    }
}

/// Why a relation is not static, so that the body of a fact must not read it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NotStatic {
    Derived,
    /// It has a `maybe` fact with a body.
    Unknown,
    GivenAtOneStep,
    /// It is declared with `event` or `history`.
    Declared,
}

impl NotStatic {
    fn label(self) -> &'static str {
        match self {
            NotStatic::Derived => "derived here",
            NotStatic::Unknown => "unknown here",
            NotStatic::GivenAtOneStep => "given at one step here",
            NotStatic::Declared => "declared here",
        }
    }
}

/// The program whose facts are being expanded. In its methods, `rule` is a fact with a body, and
/// `span` is the position of that item.
struct Expander<'a> {
    sources: &'a SourceMap,
    trees: &'a [Ast],
    options: &'a resolve::ResolveOptions,
    /// Whether the program writes locations with `#`, rather than as the first column.
    uses_hash: bool,
}

impl Expander<'_> {
    fn items(&self) -> impl Iterator<Item = &Item> {
        self.trees.iter().flat_map(|tree| &tree.items)
    }

    /// Iterates over the items that the expansion leaves as they are.
    fn remaining_items(&self) -> impl Iterator<Item = &Item> {
        self.items().filter(|item| item.fact_with_body().is_none())
    }

    /// Returns whether an ordinary rule derives the relation of `atom`.
    fn is_derived(&self, atom: &Atom) -> bool {
        self.remaining_items().any(|item| match &item.kind {
            ItemKind::Rule(rule) => rule.head.name.text == atom.name.text,
            _ => false,
        })
    }

    /// Returns whether the relation of `atom` is declared with `event`, or has a fact with a step.
    fn is_event(&self, atom: &Atom) -> bool {
        let has_step = |fact: &Atom| fact.name.text == atom.name.text && fact.time.is_some();
        self.items().any(|item| match &item.kind {
            ItemKind::Fact(fact) => has_step(&fact.atom),
            ItemKind::Declaration(Declaration::Event(names)) => {
                names.iter().any(|name| name.text == atom.name.text)
            }
            _ => item.fact_with_body().is_some_and(|rule| has_step(&rule.head)),
        })
    }

    fn expand_item(
        &self,
        rule: &Rule,
        span: Span,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Replacement {
        self.try_to_expand(rule, span, diagnostics)
            .unwrap_or_else(|| self.without_facts(&rule.head))
    }

    /// Returns `None` if the item is invalid or gives no facts, and then adds a diagnostic.
    fn try_to_expand(
        &self,
        rule: &Rule,
        span: Span,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<Replacement> {
        let trees = [self.small_program(rule, span)];
        let (unknowns, mut errors) = Unknowns::collect(&trees);
        errors.extend(self.check_body(rule, span, &unknowns));
        if !errors.is_empty() {
            diagnostics.extend(errors);
            return None;
        }

        let trees = unknowns.placeholder_valuation(&trees).apply(&trees);
        let body = self.resolve_body(&trees, rule, span, diagnostics)?;
        if !unknowns.is_empty() {
            return Some(Replacement { is_deferred: true, ..self.without_facts(&rule.head) });
        }

        let facts = body.facts().map_err(|error| diagnostics.push(*error)).ok()?;
        if facts.is_empty() {
            diagnostics.push(self.no_facts_diagnostic(rule, span));
            return None;
        }
        if facts.len() > 1 && rule.head.arguments.iter().any(Argument::is_unknown) {
            diagnostics.push(shared_unknown_warning(&rule.head, facts.len()));
        }
        let items = facts.into_iter().map(|item| item.kind).collect();
        Some(Replacement { items, is_deferred: false })
    }

    fn no_facts_diagnostic(&self, rule: &Rule, span: Span) -> Diagnostic {
        // An unknown fact of a derived relation rules out proofs, and a static fact of an event
        // relation widens them. If this instance has none, a proof would overlook that other
        // instances do, so these cases have to be errors.
        let is_lasting_event = rule.head.time.is_none() && self.is_event(&rule.head);
        let code = if is_lasting_event || (is_unknown_fact(rule) && self.is_derived(&rule.head)) {
            codes::MISPLACED_SHORTHAND
        } else {
            codes::NO_INITIAL_FACTS
        };
        let message = format!("this item gives no fact of `{}`", rule.head.name);
        Diagnostic::at(code, span, message, "true at no node")
            .help("the body must be true at the node of the head")
    }

    /// Resolves the small program of an item, or returns `None` after an error.
    fn resolve_body(
        &self,
        small_program: &[Ast],
        rule: &Rule,
        span: Span,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<FactBody> {
        // Warnings about the other items will come when the whole program is resolved.
        let options = resolve::ResolveOptions {
            nodes: self.options.nodes.clone(),
            ..resolve::ResolveOptions::default()
        };
        let (program, resolver_diagnostics) =
            resolve::resolve(self.sources, small_program, &options);
        for diagnostic in resolver_diagnostics {
            if diagnostic.is_error() || points_into(&diagnostic, span) {
                diagnostics.push(diagnostic);
            }
        }
        let program = program?;

        // The rule is missing if the resolver took it for an observer rule.
        if program.rules.is_empty() {
            diagnostics.push(self.other_node_error(span));
            return None;
        }
        Some(FactBody { program, head: rule.head.clone(), maybe: is_maybe(rule), span })
    }

    /// Returns why a body cannot be evaluated before any run. It reads these unknown inputs.
    fn check_body(&self, rule: &Rule, span: Span, unknowns: &Unknowns) -> Option<Diagnostic> {
        self.check_network_is_declared(span)
            .or_else(|| self.check_single_location(rule))
            .or_else(|| self.check_reads_static_relations(rule))
            .or_else(|| check_unknowns_are_independent(rule, span, unknowns))
    }

    fn check_network_is_declared(&self, span: Span) -> Option<Diagnostic> {
        let is_network =
            |item: &Item| matches!(item.kind, ItemKind::Declaration(Declaration::Nodes(_)));
        if self.options.nodes.is_some() || self.items().any(is_network) {
            return None;
        }

        let message = "a fact has a body, but the program has no `nodes` declaration";
        let error = Diagnostic::at(codes::BODY_WITHOUT_NETWORK, span, message, "at which nodes?");
        Some(error.help("declare the network, such as `nodes replica[3];`"))
    }

    fn check_single_location(&self, rule: &Rule) -> Option<Diagnostic> {
        let atoms = std::iter::once(&rule.head).chain(body_atoms(rule));
        let mut locations = atoms.filter_map(|atom| self.location(atom));
        let (first, _) = locations.next()?;
        let (_, span) = locations.find(|(location, _)| *location != first)?;
        Some(self.other_node_error(span))
    }

    /// Returns the location that an atom names, as text and with its position.
    fn location(&self, atom: &Atom) -> Option<(String, Span)> {
        if self.uses_hash {
            named_location(atom).map(|term| (term.to_string(), term.span))
        } else {
            atom.arguments.first().map(|first| (first.to_string(), atom.span))
        }
    }

    fn other_node_error(&self, span: Span) -> Diagnostic {
        let example = if self.uses_hash {
            "term(#R, 0)@1 :- replica(R);"
        } else {
            "term(R, 0)@1 :- replica(R, R);"
        };
        let message = "the body of a fact reads another node";
        Diagnostic::at(codes::NOT_STATIC, span, message, "expected the node of the head")
            .help(format!("write the same location in the head and in the body: `{example}`"))
    }

    fn check_reads_static_relations(&self, rule: &Rule) -> Option<Diagnostic> {
        let changing = self.changing_relations();
        for atom in body_atoms(rule) {
            let name = atom.name.text.as_str();
            let cause = changing.get(name).copied();
            if cause.is_some() || atom.time.is_some() || self.is_changing_built_in(name) {
                return Some(not_static_error(atom, cause));
            }
        }
        None
    }

    fn is_changing_built_in(&self, name: &str) -> bool {
        // A program can take over the name of a built-in relation for an input of its own.
        CHANGING_BUILT_INS.contains(&name)
            && !self.items().any(|item| gives_input(item, &BTreeSet::from([name])))
    }

    /// Returns the relations that are not static, each with the first place that shows it.
    fn changing_relations(&self) -> BTreeMap<&str, (Span, NotStatic)> {
        let mut causes: Vec<(&Name, NotStatic)> = Vec::new();
        for item in self.items() {
            match &item.kind {
                ItemKind::Rule(rule) => {
                    let cause = if item.fact_with_body().is_none() {
                        NotStatic::Derived
                    } else if rule.head.time.is_none() {
                        NotStatic::Unknown
                    } else {
                        NotStatic::GivenAtOneStep
                    };
                    causes.push((&rule.head.name, cause));
                }
                ItemKind::Fact(fact) if fact.atom.time.is_some() => {
                    causes.push((&fact.atom.name, NotStatic::GivenAtOneStep));
                }
                ItemKind::Declaration(Declaration::Event(names) | Declaration::History(names)) => {
                    causes.extend(names.iter().map(|name| (name, NotStatic::Declared)));
                }
                _ => {}
            }
        }

        let mut changing = BTreeMap::new();
        for (name, cause) in causes {
            changing.entry(name.text.as_str()).or_insert((name.span, cause));
        }
        changing
    }

    /// Returns a program whose only rule is `rule` as a deductive rule.
    fn small_program(&self, rule: &Rule, span: Span) -> Ast {
        let mut items = self.items_needed_by(rule);
        let mut deductive = Rule { shorthand: None, ..rule.clone() };
        deductive.head.time = None;
        // Any value will do, because `ground_atom` puts the unknown constants back.
        for argument in deductive.head.arguments.iter_mut().filter(|argument| argument.is_unknown())
        {
            *argument = Argument::Expr(Expr { kind: ExprKind::Term(0.into()), span });
        }

        // If the body names no location, we put it at the node of the head, by adding an atom that
        // holds at every node. The spaces in its name avoid a clash with the program's relations.
        if self.uses_hash && body_atoms(rule).all(|atom| named_location(atom).is_none()) {
            let everywhere = plain_atom("at a node", span);
            let location = Some(location_for_body(rule, span));
            let kind = LiteralKind::Positive(Atom { location, ..everywhere.clone() });
            deductive.body.push(Literal { kind, span, leading: Vec::new() });
            items.push(plain_item(plain_fact(everywhere), span));
        }

        items.push(plain_item(ItemKind::Rule(Box::new(deductive)), span));
        Ast { items, ..Ast::default() }
    }

    /// Returns the network, the types and functions, and the inputs that a body reads.
    fn items_needed_by(&self, rule: &Rule) -> Vec<Item> {
        let relations = body_atoms(rule).map(|atom| atom.name.text.as_str()).collect();
        let is_needed = |item: &&Item| match &item.kind {
            ItemKind::Declaration(
                Declaration::Nodes(_)
                | Declaration::Order(..)
                | Declaration::Record(..)
                | Declaration::Clause(_),
            ) => true,
            ItemKind::Declaration(Declaration::Lattice(lattice)) => {
                is_among(&relations, &lattice.name)
            }
            _ => gives_input(item, &relations),
        };

        let mut items: Vec<Item> = self.items().filter(is_needed).cloned().collect();
        for item in &mut items {
            if let ItemKind::Declaration(Declaration::Input(inputs)) = &mut item.kind {
                inputs.retain(|(name, _)| is_among(&relations, name));
            }
        }
        items
    }

    /// Returns the replacement for an item that gives no facts. The replacement tells the resolver
    /// what it would have learned from facts of `head`: that there is such an input, and how the
    /// program writes locations.
    fn without_facts(&self, head: &Atom) -> Replacement {
        let mut items = Vec::new();
        if !self.is_derived(head) {
            let column = |number| Name { text: format!("c{number}"), span: head.span };
            let columns = (0..head.arguments.len()).map(column).collect();
            let input = Declaration::Input(vec![(head.name.clone(), columns)]);
            items.push(ItemKind::Declaration(input));
            if head.time.is_some() {
                items.push(ItemKind::Declaration(Declaration::Event(vec![head.name.clone()])));
            }
        }

        if self.uses_hash && !self.remaining_items().any(Item::marks_locations) {
            let first_node = self.remaining_items().find_map(|item| match &item.kind {
                ItemKind::Declaration(Declaration::Nodes(nodes)) => nodes.first().cloned(),
                _ => None,
            });
            let marker = Atom { location: first_node, ..plain_atom(LOCATION_MARKER, head.span) };
            items.push(plain_fact(marker));
        }
        Replacement { items, is_deferred: false }
    }
}

/// Returns an error if it would depend on the valuation which unknown inputs there are.
fn check_unknowns_are_independent(rule: &Rule, span: Span, read: &Unknowns) -> Option<Diagnostic> {
    if read.is_empty() || !is_unknown_fact(rule) {
        return None;
    }
    let message = "the body of an unknown fact reads other unknown inputs";
    let help = "give the unknown facts to a relation of their own, and read both in a second fact";
    Some(Diagnostic::at(codes::NOT_STATIC, span, message, "expected known facts").help(help))
}

fn shared_unknown_warning(head: &Atom, count: usize) -> Diagnostic {
    let message = format!("these {count} facts of `{}` share the same unknown value", head.name);
    Diagnostic::at(codes::SHARED_UNKNOWN, head.span, message, "never differs among them")
        .help("to let them differ, write each fact with an unknown of its own")
}

fn is_unknown_fact(rule: &Rule) -> bool {
    is_maybe(rule) || rule.head.arguments.iter().any(Argument::is_unknown)
}

fn has_unknown(item: &ItemKind) -> bool {
    matches!(item, ItemKind::Fact(fact) if fact.atom.arguments.iter().any(Argument::is_unknown))
}

/// Returns the location of the head, or `_` if it has none or the body does not mention its
/// variable. In that last case, the variable stays unbound, which the resolver reports.
fn location_for_body(rule: &Rule, span: Span) -> Term {
    let mut body_variables = BTreeSet::new();
    let mut collector = Visitor(|part: Part<'_>| {
        body_variables.extend(part.variable().map(str::to_string));
    });
    collector.literals(&rule.body);

    let anywhere = Term { kind: TermKind::Anonymous, span };
    let Some(location) = &rule.head.location else { return anywhere };
    match &location.kind {
        TermKind::Variable(name) if !body_variables.contains(name) => anywhere,
        _ => location.clone(),
    }
}

fn not_static_error(atom: &Atom, cause: Option<(Span, NotStatic)>) -> Diagnostic {
    let message = format!("the body of a fact reads `{}`, which is not static", atom.name.text);
    let mut error =
        Diagnostic::at(codes::NOT_STATIC, atom.span, message, "expected a static relation");
    if let Some((span, cause)) = cause {
        error = error.with_label(span, cause.label());
    }

    let help = match cause {
        Some((_, NotStatic::Unknown)) => {
            "one `maybe` fact cannot depend on another: read both in a fact without `maybe`"
        }
        Some((_, NotStatic::Derived)) => {
            "facts are computed before any rule runs; if that rule reads only constants and facts \
             without `@`, as in `P in 0..3`, repeat its body here"
        }
        _ => "read only `node`, roles, and relations that have facts without `@` and no rules",
    };
    error.help(help)
}

fn evaluation_error(error: EvalError, span: Span) -> Diagnostic {
    let fails =
        |message: String| Diagnostic::at(codes::BODY_FAILS, span, message, "cannot be evaluated");
    if let EvalError::RuntimeError { error, .. } = error {
        fails(format!("the body of a fact {error}")).help("exclude these values with a comparison")
    } else {
        fails(format!("the body of a fact needs more than {MAX_FACTS} facts"))
            .help("use fewer nodes or smaller relations")
    }
}

/// Returns whether the primary label of a diagnostic starts within `span`.
fn points_into(diagnostic: &Diagnostic, span: Span) -> bool {
    let Some(label) = &diagnostic.primary else { return false };
    label.span.file == span.file && (span.start..span.end).contains(&label.span.start)
}

/// Returns whether a fact with a body has `maybe`, which is the only shorthand that it can have.
fn is_maybe(rule: &Rule) -> bool {
    rule.shorthand.is_some()
}

fn body_atoms(rule: &Rule) -> impl Iterator<Item = &Atom> {
    rule.body.iter().flat_map(Literal::atoms)
}

fn is_among(relations: &BTreeSet<&str>, name: &Name) -> bool {
    relations.contains(name.text.as_str())
}

/// Returns whether an item is a fact or an `input` declaration of one of these relations.
fn gives_input(item: &Item, relations: &BTreeSet<&str>) -> bool {
    match &item.kind {
        ItemKind::Fact(fact) => is_among(relations, &fact.atom.name),
        ItemKind::Declaration(Declaration::Input(inputs)) => {
            inputs.iter().any(|(name, _)| is_among(relations, name))
        }
        _ => false,
    }
}

fn plain_atom(name: &str, span: Span) -> Atom {
    let name = Name { text: name.to_string(), span };
    Atom::plain(name, Vec::new(), span)
}

fn plain_item(kind: ItemKind, span: Span) -> Item {
    Item { kind, span, leading: Vec::new(), trailing: Vec::new(), follows_empty_line: false }
}

fn plain_fact(atom: Atom) -> ItemKind {
    ItemKind::Fact(Fact { maybe: false, atom })
}
