//! Writes out facts with `@1` or `maybe` that have a body: `term(#R, 0)@1 :- replica(R);`
//! (semantics §1, *Facts*).
//!
//! Each such item is read as a deductive rule, in a small program that has only the network and the
//! static facts of its body. The reference evaluator takes one step of each node, and the item is
//! replaced by the facts that it derives. The resolver then sees written facts, so no later stage
//! can treat them differently.
//!
//! In another instance, the same item gives other facts. So [`Program::computed_facts`] switches
//! off the theorems, which take the facts of derived relations as fixed. Proofs about runs read the
//! item itself. With `maybe`, it stands for the unknown facts of this instance, and no proof covers
//! unknown facts of a derived relation.

use dedalus::diagnostic::{Diagnostic, any_error, codes};
use dedalus::program::{Program, RelationId, Value, resolve};
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::ast::{
    Argument, Ast, Atom, Declaration, Expr, ExprKind, Fact, Item, ItemKind, Literal, LiteralKind,
    Name, Rule, Term, TermKind,
};
use dedalus::syntax::unknowns::Unknowns;
use dedalus::syntax::visit::read::{Part, Visitor};
use semantics::eval::naive::Naive;
use semantics::eval::{EvalError, LocalStep};
use std::collections::{BTreeMap, BTreeSet};

/// The label for a `maybe` fact that the body of another fact reads.
const UNKNOWN: &str = "unknown here";

/// The maximum number of facts that one item gives, at all nodes together.
const MAX_FACTS: usize = 100_000;

/// Replaces each fact with a body by its facts. If `diagnostics` has errors already, no body is
/// evaluated.
pub fn write_out(
    sources: &SourceMap,
    trees: &mut [Ast],
    options: &resolve::Options,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let all = || trees.iter().flat_map(|tree| &tree.items);
    if !all().any(|item| item.fact_with_body().is_some()) {
        return;
    }
    let context =
        Context { sources, trees, options, has_marks: trees.iter().any(Ast::marks_locations) };
    let is_broken = any_error(diagnostics);
    let mut written = Vec::new();
    for (item, rule) in all().filter_map(|item| Some((item, item.fact_with_body()?))) {
        let maybe = rule.shorthand.is_some();
        let mut found = Vec::new();
        let facts = if is_broken { None } else { context.facts(rule, item.span, &mut found) };
        if facts.as_ref().is_some_and(Vec::is_empty) {
            let message = format!("this item gives no fact of `{}`", rule.head.name);
            // Without an unknown fact, nothing would keep a proof from overlooking those of other
            // instances.
            let code = if maybe && context.is_derived(&rule.head) {
                codes::MISPLACED_SHORTHAND
            } else {
                codes::NO_INITIAL_FACTS
            };
            let finding = Diagnostic::at(code, item.span, message, "true at no node");
            found.push(finding.help("the body must be true at the node of the head"));
        }
        found.retain(|finding| !diagnostics.contains(finding));
        diagnostics.extend(found);
        written.push(match facts.filter(|facts| !facts.is_empty()) {
            Some(facts) => {
                facts.into_iter().map(|atom| ItemKind::Fact(Fact { maybe, atom })).collect()
            }
            None => context.without_facts(&rule.head),
        });
    }
    let mut written = written.into_iter();
    for tree in trees {
        for mut item in std::mem::take(&mut tree.items) {
            let Some(rule) = item.fact_with_body() else {
                tree.items.push(item);
                continue;
            };
            tree.computed.extend(rule.shorthand.is_none().then(|| rule.clone()));
            for kind in written.next().unwrap_or_default() {
                let leading = std::mem::take(&mut item.leading);
                let trailing = std::mem::take(&mut item.trailing);
                tree.items.push(Item {
                    kind,
                    span: item.span,
                    leading,
                    trailing,
                    spaced: item.spaced,
                });
                item.spaced = false;
            }
        }
    }
}

struct Context<'a> {
    sources: &'a SourceMap,
    trees: &'a [Ast],
    options: &'a resolve::Options,
    /// Whether the program writes locations with `#`.
    has_marks: bool,
}

impl Context<'_> {
    fn items(&self) -> impl Iterator<Item = &Item> {
        self.trees.iter().flat_map(|tree| &tree.items)
    }

    fn is_derived(&self, head: &Atom) -> bool {
        let mut plain = self.items().filter(|item| item.fact_with_body().is_none());
        plain.any(|item| matches!(&item.kind, ItemKind::Rule(rule) if rule.head.name.text == head.name.text))
    }

    /// Returns the facts that a rule gives, or `None` after an error.
    fn facts(
        &self,
        rule: &Rule,
        span: Span,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<Vec<Atom>> {
        let trees = [self.small_program(rule, span)];
        let (unknowns, misplaced) = Unknowns::collect(&trees);
        diagnostics.extend(misplaced.into_iter().chain(self.refusal(rule, span)));
        if !unknowns.is_empty() && diagnostics.is_empty() {
            let message = "the body of a fact reads unknown inputs";
            let finding = Diagnostic::at(codes::NOT_STATIC, span, message, "expected known facts");
            diagnostics
                .push(finding.help("write the facts without a body, or derive them with a rule"));
        }
        if !diagnostics.is_empty() {
            return None;
        }
        let options =
            resolve::Options { nodes: self.options.nodes.clone(), ..resolve::Options::default() };
        let (program, findings) = resolve::resolve(self.sources, &trees, &options);
        let is_inside =
            |at: Span| at.file == span.file && (span.start..span.end).contains(&at.start);
        let is_about_rule = |finding: &Diagnostic| {
            finding.primary.as_ref().is_some_and(|label| is_inside(label.span))
        };
        diagnostics.extend(
            findings.into_iter().filter(|finding| finding.is_error() || is_about_rule(finding)),
        );
        let program = program?;
        let Some(relation) = program.rules.first().map(|rule| rule.head.relation) else {
            diagnostics.push(self.across_nodes(span));
            return None;
        };
        let failure = |error| {
            let (what, help) = match error {
                EvalError::RuntimeError { error, .. } => {
                    (error.to_string(), "exclude these values with a comparison")
                }
                _ => (
                    format!("needs more than {MAX_FACTS} facts"),
                    "use fewer nodes or smaller relations",
                ),
            };
            let message = format!("the body of a fact {what}");
            diagnostics.push(
                Diagnostic::at(codes::BODY_FAILS, span, message, "cannot be evaluated").help(help),
            );
        };
        self.evaluate(&program, relation, &rule.head).map_err(failure).ok()
    }

    /// Returns an error if the network is not declared, or if the body reads another node or facts
    /// that can change.
    fn refusal(&self, rule: &Rule, span: Span) -> Option<Diagnostic> {
        let is_network =
            |item: &Item| matches!(item.kind, ItemKind::Declaration(Declaration::Nodes(_)));
        if self.options.nodes.is_none() && !self.items().any(is_network) {
            let message = "a fact has a body, but the program has no `nodes` declaration";
            let finding =
                Diagnostic::at(codes::BODY_WITHOUT_NETWORK, span, message, "at which nodes?");
            return Some(finding.help("declare the network, such as `nodes replica[3];`"));
        }
        let mut places =
            std::iter::once(&rule.head).chain(atoms(rule)).filter_map(|atom| self.place(atom));
        let first = places.next();
        if let Some((_, other)) =
            places.find(|place| first.as_ref().is_some_and(|first| first.0 != place.0))
        {
            return Some(self.across_nodes(other));
        }
        let changing = self.changing();
        let is_given = |name: &str| self.items().any(|item| gives(item, &[name].into()));
        atoms(rule).find_map(|atom| {
            let name = atom.name.text.as_str();
            let reason = changing.get(name);
            let is_built_in = ["restarted", "crashed", "crash"].contains(&name) && !is_given(name);
            if reason.is_none() && !is_built_in && atom.time.is_none() {
                return None;
            }
            let message = format!("the body of a fact reads `{name}`, which is not static");
            let finding = Diagnostic::at(codes::NOT_STATIC, atom.span, message, "expected a static relation");
            let finding = reason.into_iter().fold(finding, |finding, &(at, why)| finding.with(at, why));
            if reason.is_some_and(|(_, why)| *why == UNKNOWN) {
                return Some(
                    finding.help("a `maybe` fact differs between runs: remove `@1` to derive a view of it instead"),
                );
            }
            Some(finding.help("read only `node`, roles, and relations that have facts without `@` and no rules"))
        })
    }

    fn across_nodes(&self, span: Span) -> Diagnostic {
        let example = if self.has_marks {
            "term(#R, 0)@1 :- replica(R);"
        } else {
            "term(R, 0)@1 :- replica(R, R);"
        };
        Diagnostic::at(
            codes::NOT_STATIC,
            span,
            "the body of a fact reads another node",
            "expected the node of the head",
        )
        .help(format!("write the same location in the head and in the body: `{example}`"))
    }

    /// Returns the location that an atom names, as text and with its position.
    fn place(&self, atom: &Atom) -> Option<(String, Span)> {
        match self.has_marks {
            true => atom.location.as_ref().map(|term| (term.to_string(), term.span)),
            false => atom.arguments.first().map(|first| (first.to_string(), atom.span)),
        }
    }

    /// Returns the relations that are not static, each with a reason.
    fn changing(&self) -> BTreeMap<&str, (Span, &'static str)> {
        let mut changing = BTreeMap::new();
        for item in self.items() {
            let (names, why) = match &item.kind {
                ItemKind::Rule(rule) if item.fact_with_body().is_none() => {
                    (std::slice::from_ref(&rule.head.name), "derived here")
                }
                ItemKind::Rule(rule) if rule.head.time.is_none() => {
                    (std::slice::from_ref(&rule.head.name), UNKNOWN)
                }
                ItemKind::Rule(rule) => {
                    (std::slice::from_ref(&rule.head.name), "given at one step here")
                }
                ItemKind::Fact(fact) if fact.atom.time.is_some() => {
                    (std::slice::from_ref(&fact.atom.name), "given at one step here")
                }
                ItemKind::Declaration(Declaration::Event(names) | Declaration::History(names)) => {
                    (&names[..], "declared here")
                }
                _ => continue,
            };
            for name in names {
                changing.entry(name.text.as_str()).or_insert((name.span, why));
            }
        }
        changing
    }

    /// Returns the rule without `@1`, together with the network, the functions and the facts that
    /// it reads.
    fn small_program(&self, rule: &Rule, span: Span) -> Ast {
        let read = atoms(rule).map(|atom| atom.name.text.as_str()).collect();
        let is_needed = |item: &&Item| match &item.kind {
            ItemKind::Declaration(
                Declaration::Nodes(_)
                | Declaration::Order(..)
                | Declaration::Record(..)
                | Declaration::Clause(_),
            ) => true,
            ItemKind::Declaration(Declaration::Lattice(lattice)) => is_among(&read, &lattice.name),
            _ => gives(item, &read),
        };
        let mut items: Vec<Item> = self.items().filter(is_needed).cloned().collect();
        for item in &mut items {
            if let ItemKind::Declaration(Declaration::Input(inputs)) = &mut item.kind {
                inputs.retain(|(name, _)| is_among(&read, name));
            }
        }
        let mut rule = Rule { shorthand: None, ..rule.clone() };
        rule.head.time = None;
        let mut added = Vec::new();
        if self.has_marks && atoms(&rule).all(|atom| atom.location.is_none()) {
            // An atom that holds everywhere puts the body at the node of the head. No program can
            // write its name.
            let here = plain_atom("at a node", span);
            let mut variables = BTreeSet::new();
            Visitor(|part: Part<'_>| {
                variables.extend(part.variable().map(str::to_string));
            })
            .literals(&rule.body);
            let is_bound = |term: &Term| !matches!(&term.kind, TermKind::Variable(name) if !variables.contains(name));
            let anywhere = Term { kind: TermKind::Anonymous, span };
            let location = Some(rule.head.location.clone().filter(is_bound).unwrap_or(anywhere));
            let kind = LiteralKind::Positive(Atom { location, ..here.clone() });
            rule.body.push(Literal { kind, span, leading: Vec::new() });
            added.push(fact(here));
        }
        added.push(ItemKind::Rule(Box::new(rule)));
        let item =
            |kind| Item { kind, span, leading: Vec::new(), trailing: Vec::new(), spaced: false };
        items.extend(added.into_iter().map(item));
        Ast { items, ..Ast::default() }
    }

    /// Returns the facts of `relation` at each node, in the form of `head`.
    fn evaluate(
        &self,
        program: &Program,
        relation: RelationId,
        head: &Atom,
    ) -> Result<Vec<Atom>, EvalError> {
        let mut facts = Vec::new();
        let span = head.span;
        let constant = |value: Value| TermKind::Constant(program.constant(value));
        for node in program.node_ids() {
            let input: BTreeSet<_> = program.static_facts(node).into_iter().collect();
            let step = Naive::new(program, input.len() + MAX_FACTS).step(node, &input)?;
            for derived in step.derived.iter().filter(|derived| derived.relation == relation) {
                let at = program.node_value(node);
                let values = (!self.has_marks)
                    .then_some(at)
                    .into_iter()
                    .chain(derived.values.iter().copied());
                let arguments = values.map(|value| {
                    Argument::Expr(Expr { kind: ExprKind::Term(constant(value)), span })
                });
                let location = self.has_marks.then(|| Term { kind: constant(at), span });
                facts.push(Atom { location, arguments: arguments.collect(), ..head.clone() });
            }
            if facts.len() > MAX_FACTS {
                return Err(EvalError::TooManyFacts { limit: MAX_FACTS });
            }
        }
        Ok(facts)
    }

    /// Returns items for what facts of `head` would have said: that there is such an input, and how
    /// the program writes locations.
    fn without_facts(&self, head: &Atom) -> Vec<ItemKind> {
        let plain = || self.items().filter(|item| item.fact_with_body().is_none());
        let mut items = Vec::new();
        if !self.is_derived(head) {
            let column = |number| Name { text: format!("c{number}"), span: head.span };
            let columns = (0..head.arguments.len()).map(column).collect();
            items.push(ItemKind::Declaration(Declaration::Input(vec![(
                head.name.clone(),
                columns,
            )])));
            items.extend(
                head.time
                    .is_some()
                    .then(|| ItemKind::Declaration(Declaration::Event(vec![head.name.clone()]))),
            );
        }
        if self.has_marks && !plain().any(Item::marks_locations) {
            let declared = plain().find_map(|item| match &item.kind {
                ItemKind::Declaration(Declaration::Nodes(nodes)) => nodes.first().cloned(),
                _ => None,
            });
            items.push(fact(Atom {
                location: declared,
                ..plain_atom(super::LOCATION_MARKER, head.span)
            }));
        }
        items
    }
}

fn atoms(rule: &Rule) -> impl Iterator<Item = &Atom> {
    rule.body.iter().flat_map(Literal::atoms)
}

fn is_among(relations: &BTreeSet<&str>, name: &Name) -> bool {
    relations.contains(name.text.as_str())
}

/// Returns whether an item is a fact or an `input` declaration of one of these relations.
fn gives(item: &Item, relations: &BTreeSet<&str>) -> bool {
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
    Atom { exact: false, name, location: None, arguments: Vec::new(), time: None, span }
}

fn fact(atom: Atom) -> ItemKind {
    ItemKind::Fact(Fact { maybe: false, atom })
}
