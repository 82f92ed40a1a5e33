//! Generates the *helpers* for nested bodies: relations such as `done_missing` and `done_match` in
//! the example of the parent module, and those for a [`comprehension`].
//!
//! If all atoms of a rule are at one node, that node derives its helpers by deductive rules, so
//! they are evaluated in the same step as the rule. Otherwise the helpers are observer relations
//! without a location. Each generated body must then read a snapshot as the whole body would
//! (semantics §3), which two kinds of literal ensure without changing its matches:
//!
//! - `running(#_)` gives the body several locations, so that it is not evaluated in the steps of
//!   one node.
//! - A *marker* `notin m_none(#N)`, for an event relation without facts, stands in for an event
//!   `m(#N)` that is now in another rule. This matters because a body with an event at `N` reads
//!   its other atoms at `N` as they were during that step, instead of after it.

mod comprehension;

use super::comprehensions::{column_variables, evaluable_part, sort_for_evaluation};
use super::{
    as_comprehension, bound_variables, expr_variables, is_binding, is_deductive, is_nested,
    literal, location, nested_literals, parse_literal, plain_literals, quantified_rule,
    spelling_of, variables,
};
use crate::diagnostic::{Diagnostic, codes};
use crate::graph::reachable;
use crate::program::resolve::drafts::location_arguments;
use crate::program::{Program, RelationId, RelationKind, RuleKind};
use crate::source::Span;
use crate::syntax::ast::{
    Argument, Ast, Atom, Comparator, DesugaredComprehension, Expr, ExprKind, HelperKind, Item,
    ItemKind, Literal, LiteralKind, Rule, Term, TermKind, Time,
};
use crate::syntax::expand::{
    RelationCatalog, VariableNames, as_term, generated_item, own_node, parse_generated,
};
use comprehension::circular_variable;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

type Fallible<T> = Result<T, Box<Diagnostic>>;

/// What a body inherits from the bodies around it.
#[derive(Clone, Default)]
struct Scope {
    /// The relation that the enclosing rule derives.
    head: String,
    /// Whether that rule is evaluated in the steps of one node.
    is_local: bool,
    /// The node at which that rule reads its atoms without `#`, if that is one node with a name.
    node: Option<TermKind>,
    /// The variables that have values.
    variables: BTreeSet<String>,
    /// The literals that a helper can repeat to get these values. Atoms that it must not read are
    /// missing, so it may be able to evaluate only a part of them.
    context: Vec<Literal>,
    /// The atoms of event relations whose location has a value.
    events: Vec<Atom>,
    /// The relations that depend on the head of the enclosing rule within one step.
    recursive: BTreeSet<String>,
}

impl Scope {
    /// Returns the location of the helpers, if they have one with a name.
    fn helper_node(&self) -> Option<&TermKind> {
        if self.is_local { self.node.as_ref() } else { None }
    }

    /// Returns the variable for that location, if it has one. It has a value in every helper.
    fn node_variables(&self) -> BTreeSet<String> {
        match self.helper_node() {
            Some(TermKind::Variable(name)) => BTreeSet::from([name.clone()]),
            _ => BTreeSet::new(),
        }
    }
}

/// A `forall` or a comprehension, as far as errors need to know it.
#[derive(Clone, Copy)]
enum Nested {
    Forall(Span),
    Comprehension(Span),
}

impl Nested {
    fn of(literal: &Literal) -> Self {
        match as_comprehension(literal) {
            Some(_) => Nested::Comprehension(literal.span),
            None => Nested::Forall(literal.span),
        }
    }

    fn span(self) -> Span {
        let (Nested::Forall(span) | Nested::Comprehension(span)) = self;
        span
    }

    fn name(self) -> &'static str {
        match self {
            Nested::Forall(_) => "`forall`",
            Nested::Comprehension(_) => "comprehension",
        }
    }

    /// The error for a nested body that this rule cannot have. It points to `span`.
    fn error_at(self, span: Span, message: &str, help: &str) -> Box<Diagnostic> {
        let code = match self {
            Nested::Forall(_) => codes::MISPLACED_FORALL,
            Nested::Comprehension(_) => codes::MISPLACED_COMPREHENSION,
        };
        Box::new(Diagnostic::at(code, span, message, "not allowed in this rule").help(help))
    }

    fn error(self, message: &str, help: &str) -> Box<Diagnostic> {
        self.error_at(self.span(), message, help)
    }
}

/// The body of a helper, and the outer variables for which it is evaluated.
struct HelperBody {
    literals: Vec<Literal>,
    /// The variables shared with the enclosing bodies, apart from the location of the helper.
    columns: BTreeSet<String>,
}

pub(super) struct ForallWriter<'p> {
    /// The resolved outline of the program.
    outline: &'p Program,
    /// The relations that are event relations in some valuations, but not in the outline.
    uncertain_events: Vec<RelationId>,
    /// The relations of the outline, by name.
    ids: BTreeMap<&'p str, RelationId>,
    /// The source of fresh names for relations.
    relations: RelationCatalog,
    /// The rules that were generated for the current item.
    generated: Vec<Item>,
    comprehensions: Vec<DesugaredComprehension>,
}

impl<'p> ForallWriter<'p> {
    pub(super) fn new(
        outline: &'p Program,
        uncertain_events: Vec<RelationId>,
        trees: &[Ast],
    ) -> Self {
        let ids = RelationId::enumerate(&outline.relations)
            .filter(|(_, relation)| !relation.builtin)
            .map(|(id, relation)| (relation.name.as_str(), id))
            .collect();
        ForallWriter {
            outline,
            uncertain_events,
            ids,
            relations: RelationCatalog::collect(trees),
            generated: Vec::new(),
            comprehensions: Vec::new(),
        }
    }

    /// Writes out all rules, and returns the errors.
    pub(super) fn write(mut self, trees: &mut [Ast]) -> Vec<Diagnostic> {
        let mut errors = Vec::new();
        // A rule that changes several columns of a table has become several rules with one body,
        // which share their helpers.
        let mut previous_body = Vec::new();
        let mut previous_expansion = Vec::new();
        for tree in trees.iter_mut() {
            for mut item in std::mem::take(&mut tree.items) {
                match quantified_rule(&mut item) {
                    Some(rule) if rule.body == previous_body => {
                        rule.body.clone_from(&previous_expansion)
                    }
                    Some(rule) => {
                        previous_body.clone_from(&rule.body);
                        if let Err(error) = self.expand_rule(rule) {
                            errors.push(*error);
                        }
                        previous_expansion.clone_from(&rule.body);
                    }
                    None => {}
                }

                // Inner helpers are generated first, but read better after the rule that uses them.
                let span = item.span;
                tree.items.push(item);
                tree.items.extend(self.generated.drain(..).rev().map(|new| Item { span, ..new }));
            }
        }
        trees[0].helpers.append(&mut self.relations.added);
        trees[0].comprehensions = self.comprehensions;
        errors
    }

    fn expand_rule(&mut self, rule: &mut Rule) -> Fallible<()> {
        let first = nested_literals(&rule.body).next();
        let first = Nested::of(first.expect("a rule with a nested body"));
        let outermost = self.outermost_scope(rule, first)?;
        if !outermost.is_local {
            self.check_events_are_certain(rule, first)?;
        }
        check_shared_variables_are_bound(&rule.body, &BTreeSet::new())?;
        self.check_destination_is_not_local(rule)?;

        let mut scope = self.enter(&outermost, &mut rule.body)?;
        scope.context = self.stratified_context(&scope, &scope.context);
        self.replace_quantifiers(&scope, &mut rule.body)?;
        self.preserve_moments(&scope, &mut rule.body, first.span());
        Ok(())
    }

    /// The expansion of an observer rule depends on which of its atoms are events. All valuations
    /// share one expansion, so they must agree on that.
    fn check_events_are_certain(&self, rule: &Rule, nested: Nested) -> Fallible<()> {
        let mut atoms = rule.body.iter().flat_map(Literal::atoms);
        let Some(atom) = atoms.find(|atom| self.is_among(atom, &self.uncertain_events)) else {
            return Ok(());
        };
        let message = format!(
            "a `maybe` fact decides whether `{}` is an event, and so at which moment this {} \
             is read",
            atom.name,
            nested.name()
        );
        let help = "give the `maybe` fact a step, such as `@1`, or check with and without the fact";
        Err(nested.error(&message, help))
    }

    /// Returns the part of a context that a helper can repeat if it is negated. A helper that
    /// depended on the rule's head would then not be stratified.
    fn stratified_context(&self, scope: &Scope, context: &[Literal]) -> Vec<Literal> {
        let is_recursive = |atom: &Atom| scope.recursive.contains(&atom.name.text);
        without_atoms(context, |atom| is_recursive(atom) || self.is_out_of_reach(scope, atom))
    }

    /// Returns whether helpers cannot read an atom of their rule, because a node evaluates them and
    /// the atom reads history.
    fn is_out_of_reach(&self, scope: &Scope, atom: &Atom) -> bool {
        scope.is_local && self.id(atom).is_some_and(|id| self.outline.relation(id).observer)
    }

    /// Finds out where a rule is evaluated. If helpers need its node, the body gets a literal that
    /// binds it.
    fn outermost_scope(&mut self, rule: &mut Rule, first: Nested) -> Fallible<Scope> {
        let span = first.span();
        let environment = &self.outline.environment;
        let is_observer =
            self.is_global(&rule.head) && !self.is_among(&rule.head, &environment.history);
        let mut atoms: Vec<Atom> = rule.body.iter().flat_map(Literal::atoms).cloned().collect();
        let reads_global = atoms.iter().any(|atom| self.is_global(atom));
        if !is_observer {
            self.check_reads_one_step(rule)?;
            atoms.retain(|atom| !self.is_global(atom));
        }
        let mut locations = self.locations(&atoms);

        // Which literals can fix the node of the rule? In an observer rule, a negated atom ranges
        // over all nodes, unless an atom without `#` binds its location: `up(), notin vote(#N, N)`.
        let binds_node_implicitly = matches!(locations[..], [TermKind::Variable(_)])
            && positive_atoms(&rule.body).any(|atom| self.omits_location(atom));
        let can_fix_node = |literal: &Literal| match literal.kind {
            LiteralKind::Negative(_) => !is_observer || binds_node_implicitly,
            _ => !is_nested(literal),
        };

        // Give the node a name if it has none, so that helpers can refer to it.
        let fresh_node = TermKind::Variable(VariableNames::of_rule(rule).fresh("Node"));
        let has_unnamed_node =
            locations.is_empty() && atoms.iter().any(|atom| self.omits_location(atom));
        if locations == [TermKind::Anonymous] {
            let atom_at_wildcard = rule
                .body
                .iter_mut()
                .filter(|literal| can_fix_node(literal))
                .flat_map(Literal::atoms_mut)
                .find(|atom| atoms.contains(atom) && self.location(atom).is_some());
            if let Some(atom) = atom_at_wildcard {
                self.set_location(atom, &fresh_node);
                locations = vec![fresh_node.clone()];
            }
        } else if has_unnamed_node && is_observer && reads_global {
            locations.push(fresh_node.clone());
        }

        // A location is *fixed* if it is chosen outside the nested bodies, which do not range over
        // it.
        let outer_variables = variables(rule.body.iter().filter(|literal| can_fix_node(literal)));
        let head_location = if is_async(rule) { None } else { self.location(&rule.head) };
        let is_fixed = |location: &TermKind| {
            has_value(location, &outer_variables)
                || Some(location) == head_location
                || *location == fresh_node
        };
        let is_at_one_node = locations.len() <= 1 && locations.iter().all(is_fixed);
        if !is_observer && !is_at_one_node {
            let ranges = |literal: &&Literal| {
                let mut named = literal.atoms().into_iter().filter_map(|atom| self.location(atom));
                !named.all(is_fixed)
            };
            let culprit = nested_literals(&rule.body).find(ranges).map_or(first, Nested::of);
            return Err(ranges_over_locations(culprit));
        }

        let bound = bound_variables(&rule.body);
        for location in &locations {
            if is_fixed(location) && !has_value(location, &bound) {
                rule.body.extend(self.running_literal(location, span));
            }
        }

        // If the outline reads the atoms without `#` at an arbitrary node, they get no location.
        let is_read_anywhere =
            |atom: &Atom| environment.anywhere.iter().any(|&(_, span)| span == atom.span);
        let lacks_default_node = atoms.iter().any(is_read_anywhere)
            || (is_observer && self.asks_about_crash(&rule.body, &BTreeSet::new()));
        let node = match &locations[..] {
            [only] if !lacks_default_node => Some(only.clone()),
            _ => None,
        };
        let is_local = !is_observer || (is_at_one_node && !reads_global);
        let head = rule.head.name.text.clone();
        let recursive = self.depending_on_head(rule);
        Ok(Scope { head, is_local, node, recursive, ..Scope::default() })
    }

    /// Returns whether some body tests if a node has crashed. Atoms without `#` are then not read
    /// at that node, where `finally` would not see them. The outline cannot tell this, because it
    /// negates all nested atoms.
    ///
    /// `notin crashed(#N)` counts only if `N` is among the `outer` variables, which have values
    /// before this body is evaluated. Otherwise it merely skips the matches at crashed nodes.
    fn asks_about_crash(&self, body: &[Literal], outer: &BTreeSet<String>) -> bool {
        let crashed = self.outline.environment.crashed.as_slice();
        let bound = outer | &bound_variables(body);
        body.iter().any(|literal| match &literal.kind {
            LiteralKind::Positive(atom) => self.is_among(atom, crashed),
            LiteralKind::Negative(atom) => {
                self.is_among(atom, crashed)
                    && self.location(atom).is_some_and(|node| has_value(node, outer))
            }
            LiteralKind::Forall(left, right) => {
                self.asks_about_crash(left, &bound)
                    || self.asks_about_crash(right, &(&bound | &bound_variables(left)))
            }
            LiteralKind::Comparison(..) | LiteralKind::Member(..) | LiteralKind::NonMember(..) => {
                as_comprehension(literal)
                    .is_some_and(|(_, nested, _)| self.asks_about_crash(&nested.body, &bound))
            }
        })
    }

    /// Checks that no nested body uses the destination of a broadcast. That variable has no value
    /// in the body, so it would be local there, and all nodes would get the same message.
    fn check_destination_is_not_local(&self, rule: &Rule) -> Fallible<()> {
        let Some(TermKind::Variable(name)) = self.location(&rule.head) else { return Ok(()) };
        if !is_async(rule) || bound_variables(&rule.body).contains(name) {
            return Ok(());
        }

        let mut nested = nested_literals(&rule.body);
        let Some(user) = nested.find(|&literal| variables([literal]).contains(name)) else {
            return Ok(());
        };
        let nested = Nested::of(user);
        let message = format!(
            "this {} shares `{name}` with the destination, which does not bind it",
            nested.name()
        );
        let help = format!("add `node({name})` to evaluate it for each node, or use two names");
        Err(nested.error(&message, &help))
    }

    /// Checks that the nested bodies of a rule read only what a node has in a step.
    fn check_reads_one_step(&self, rule: &Rule) -> Fallible<()> {
        for literal in nested_literals(&rule.body) {
            if let Some(atom) = literal.atoms().into_iter().find(|atom| self.is_global(atom)) {
                let nested = Nested::of(literal);
                let name = nested.name();
                let message = format!(
                    "this {name} can read only the facts of one step, but it reads `{}`",
                    atom.name
                );
                let help = format!("move the {name} into the rule of the property");
                return Err(nested.error_at(atom.span, &message, &help));
            }
        }
        Ok(())
    }

    /// Returns the relations that depend on the head of a deductive rule within one step, including
    /// the head. For other rules, there are none.
    fn depending_on_head(&self, rule: &Rule) -> BTreeSet<String> {
        if !is_deductive(rule) {
            return BTreeSet::new();
        }
        let dependents = reachable(self.id(&rule.head), |relation| {
            let views =
                self.outline.rules_and_observers().filter(|view| view.kind == RuleKind::Deductive);
            let readers = views.filter(move |view| view.reads().contains(&relation));
            readers.map(|reader| reader.head.relation)
        });
        dependents.into_iter().map(|id| self.outline.relation(id).name.clone()).collect()
    }

    /// Returns the scope inside a body, and writes out its comprehensions, whose values belong to
    /// that scope. As soon as the node of the rule has a value, it is written into the atoms that
    /// omit their location.
    fn enter(&mut self, outer: &Scope, body: &mut Vec<Literal>) -> Fallible<Scope> {
        let mut scope = outer.clone();
        scope.variables.extend(bound_variables(body));

        if let Some(node) = &scope.node
            && has_value(node, &scope.variables)
        {
            for atom in body.iter_mut().flat_map(Literal::atoms_mut) {
                if self.omits_location(atom) && self.id(atom).is_some() {
                    self.set_location(atom, node);
                }
            }
            // The built-in `node(M)` takes no location, but like any other atom it is false at a
            // node that has crashed.
            let built_in = positive_atoms(body).find(|atom| self.omits_location(atom));
            if !scope.is_local
                && let Some(atom) = built_in
            {
                let running = self.running_literal(node, atom.span);
                body.extend(running);
            }
        }

        for atom in unnegated_atoms(body) {
            if self.is_event(atom)
                && let Some(location) = self.location(atom)
                && has_value(location, &scope.variables)
            {
                scope.events.push(atom.clone());
            }
        }

        // A helper may bind a variable earlier than the body does. Its conditions must be in their
        // order of evaluation, or one could then overtake its guard.
        let given = &outer.variables | &scope.node_variables();
        sort_for_evaluation(body, &given, &scope.variables).map_err(circular_variable)?;
        self.replace_comprehensions(&mut scope, body)?;

        for binder in body.iter().filter(is_binding) {
            // The copy leaves the comments behind.
            scope.context.push(literal(binder.kind.clone(), binder.span));
        }
        Ok(scope)
    }

    /// Replaces each `forall (L => R)` by the negation of a helper for "L, and not R".
    ///
    /// Internally, a `forall` with an empty right side says that its left side has no match.
    fn replace_quantifiers(&mut self, scope: &Scope, body: &mut [Literal]) -> Fallible<()> {
        for quantifier in body {
            let LiteralKind::Forall(left, right) = &quantifier.kind else { continue };
            let mut counterexample = left.clone();
            if let (Some(first), Some(last)) = (right.first(), right.last()) {
                counterexample.push(literal(self.negation(scope, right), first.span.to(last.span)));
            }

            let suffix = if right.is_empty() { "match" } else { "missing" };
            let name = self.relations.helper(HelperKind::Forall, &scope.head, suffix);
            let helper = self.add_helper(scope, &name, counterexample, quantifier.span)?;
            quantifier.kind = LiteralKind::Negative(helper);
        }
        Ok(())
    }

    /// Negates a conjunction: by `notin` if it is one simple atom, and otherwise by a nested
    /// `forall`.
    fn negation(&self, scope: &Scope, conjunction: &[Literal]) -> LiteralKind {
        if let [only] = conjunction
            && let LiteralKind::Positive(atom) = &only.kind
        {
            // Under `notin`, an event would no longer decide at which moment its node is read.
            let sets_moment = !scope.is_local && self.is_event(atom);
            let reads_lattice = atom.exact || self.relations.merges(&atom.name.text);
            if !computes(only) && !sets_moment && !reads_lattice {
                return LiteralKind::Negative(atom.clone());
            }
        }
        LiteralKind::Forall(conjunction.to_vec(), Vec::new())
    }

    /// Adds a rule that derives the values of the outer variables for which a body has a match.
    /// Returns the atom that reads it.
    fn add_helper(
        &mut self,
        outer: &Scope,
        name: &str,
        body: Vec<Literal>,
        span: Span,
    ) -> Fallible<Atom> {
        let results = &[];
        let body = self.helper_body(outer, body, results, Nested::Forall(span))?;
        let [head, reader] = self.helper_atoms(outer, name, &body.columns, span);
        self.add_rule(head, body.literals);
        Ok(reader)
    }

    /// Turns a nested body into one that can stand in a rule of its own, whose head also computes
    /// the expressions in `results`.
    fn helper_body(
        &mut self,
        outer: &Scope,
        mut body: Vec<Literal>,
        results: &[&Expr],
        nested: Nested,
    ) -> Fallible<HelperBody> {
        // A nested body reads the final values of lattice columns.
        for literal in &mut body {
            if let LiteralKind::Positive(atom) = &mut literal.kind
                && self.relations.merges(&atom.name.text)
            {
                atom.exact = true;
            }
        }
        let scope = self.enter(outer, &mut body)?;
        self.replace_quantifiers(&scope, &mut body)?;

        let mut used = variables(&body);
        used.extend(results.iter().flat_map(|result| expr_variables(result)));
        let columns = &(&used & &outer.variables) - &scope.node_variables();

        // The context must bind those columns that the body does not. It also supplies the types of
        // lattice values, and the conditions that guard a division.
        let given = &column_variables(&body) | &scope.node_variables();
        let context = evaluable_part(&outer.context, &given);
        let unmatched = &columns - &matched_variables(&body);
        check_context_binds(&context, &(&unmatched - &given), nested)?;
        let has_computed_result =
            results.iter().any(|result| !matches!(result.kind, ExprKind::Term(_)));
        if !unmatched.is_empty() || has_computed_result || body.iter().any(computes) {
            body = [context, body].concat();
        }
        self.place_helper(&scope, &mut body, nested.span());
        Ok(HelperBody { literals: body, columns })
    }

    /// Adds the literals that make a helper's body read the same node and moment as its rule.
    fn place_helper(&mut self, scope: &Scope, body: &mut Vec<Literal>, span: Span) {
        if let Some(node) = scope.helper_node()
            && positive_atoms(body).all(|atom| self.location(atom).is_none())
        {
            body.extend(self.running_literal(node, span));
        }
        self.preserve_moments(scope, body, span);
    }

    /// Returns the atom of a helper with these columns, as a head and as a body writes it.
    fn helper_atoms(
        &self,
        scope: &Scope,
        name: &str,
        columns: &BTreeSet<String>,
        span: Span,
    ) -> [Atom; 2] {
        // In the first-column spelling, a relation without a location is derived at 0, and read at
        // `_`.
        ["0", "_"].map(|dummy_location| {
            let location = match scope.helper_node() {
                Some(node) => Some(format!("{}{node}", self.relations.location_mark())),
                None if self.relations.first_column => Some(dummy_location.to_string()),
                None => None,
            };
            let arguments = location.iter().chain(columns).join(", ");
            let parsed = parse_literal(&format!("{name}({arguments})"), span);
            parsed.expect("a generated atom").atoms()[0].clone()
        })
    }

    fn add_rule(&mut self, head: Atom, body: Vec<Literal>) {
        let span = head.span;
        let rule = Rule { shorthand: None, head, body, closing_comments: Vec::new() };
        self.generated.push(generated_item(ItemKind::Rule(Box::new(rule)), span));
    }

    /// Adds the literals that make a part of an observer rule read each atom at the same moment as
    /// the whole rule.
    fn preserve_moments(&mut self, scope: &Scope, body: &mut Vec<Literal>, span: Span) {
        if scope.is_local {
            return;
        }
        let atoms: Vec<Atom> = body.iter().flat_map(Literal::atoms).cloned().collect();
        let locations = self.locations(&atoms);

        // A marker is needed where the whole rule has an event, but this part has none.
        for location in &locations {
            let is_there = |atom: &&Atom| self.location(atom) == Some(location);
            let Some(event) = scope.events.iter().find(is_there) else { continue };
            let depends_on_moment = atoms.iter().filter(is_there).any(|atom| self.can_change(atom));
            let has_event = positive_atoms(body).filter(is_there).any(|atom| self.is_event(atom));
            if depends_on_moment && !has_event {
                body.extend(self.add_marker(event, location, span));
            }
        }

        // Add `running(#_)` until the body has two locations. With fewer, a body without global
        // atoms would be evaluated by one node, and atoms without `#` would be read at the only
        // location.
        let is_unlocated_helper = |atom: &Atom| {
            let mut helpers = self.relations.added.iter();
            self.location(atom).is_none() && helpers.any(|helper| helper.name == atom.name.text)
        };
        let reads_global =
            atoms.iter().any(|atom| is_unlocated_helper(atom) || self.is_global(atom));
        let omits_location =
            atoms.iter().any(|atom| self.omits_location(atom) && !is_unlocated_helper(atom));
        if !reads_global || omits_location {
            for _ in locations.len()..2 {
                body.extend(self.running_literal(&TermKind::Anonymous, span));
            }
        }
    }

    /// Defines an empty event relation that stands in for `event`, and returns its negation.
    fn add_marker(&mut self, event: &Atom, location: &TermKind, span: Span) -> Option<Literal> {
        let marker = self.relations.helper(HelperKind::Forall, &event.name.text, "none");
        let hash = self.relations.location_mark();
        let arity = event.arguments.len() - location_arguments(spelling_of(&self.relations));
        let columns = ", _".repeat(arity);
        let rule = format!("{marker}({hash}N) :- {}({hash}N{columns}), N != N;", event.name);
        self.generated.extend(parse_generated(&rule, event.span));
        parse_literal(&format!("notin {marker}({hash}{location})"), span)
    }

    /// Returns the literal `running(#node)`, which holds at every node, and defines it if
    /// necessary.
    fn running_literal(&mut self, node: &TermKind, span: Span) -> Option<Literal> {
        let name =
            self.relations.running_relation(Span { end: span.start, ..span }, &mut self.generated);
        parse_literal(&format!("{name}({}{node})", self.relations.location_mark()), span)
    }

    /// Returns the relation of an atom, unless it is generated or the built-in `node`.
    fn id(&self, atom: &Atom) -> Option<RelationId> {
        let is_built_in = !self.relations.first_column && atom.is_built_in_node();
        if is_built_in { None } else { self.ids.get(atom.name.text.as_str()).copied() }
    }

    fn can_change(&self, atom: &Atom) -> bool {
        self.id(atom).is_some_and(|id| self.outline.relation(id).kind != RelationKind::Static)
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
    fn omits_location(&self, atom: &Atom) -> bool {
        let is_unwritten = !self.relations.first_column && own_node::named_location(atom).is_none();
        is_unwritten && !self.is_among(atom, &self.outline.environment.unlocated)
    }

    /// Returns the location that an atom names. The first column of history is not a location.
    fn location<'a>(&self, atom: &'a Atom) -> Option<&'a TermKind> {
        if self.is_among(atom, &self.outline.environment.history) {
            return None;
        }
        location(atom, spelling_of(&self.relations))
    }

    /// Returns the different locations that atoms name. Each `_` is another one.
    fn locations(&self, atoms: &[Atom]) -> Vec<TermKind> {
        let mut locations = Vec::new();
        for location in atoms.iter().filter_map(|atom| self.location(atom)) {
            if *location == TermKind::Anonymous || !locations.contains(location) {
                locations.push(location.clone());
            }
        }
        locations
    }

    fn set_location(&self, atom: &mut Atom, node: &TermKind) {
        if self.relations.first_column {
            atom.arguments[0] = Argument::Expr(super::expr(node.clone(), atom.span));
        } else {
            atom.location = Some(Term { kind: node.clone(), span: atom.span });
        }
    }
}

fn is_async(rule: &Rule) -> bool {
    matches!(rule.head.time, Some((Time::Async, _)))
}

fn ranges_over_locations(nested: Nested) -> Box<Diagnostic> {
    let name = nested.name();
    let message =
        format!("this {name} ranges over locations, but a node can read only its own facts");
    let help = format!(
        "let the other nodes send their facts; if you mean this node, name it outside the \
         {name} too"
    );
    nested.error(&message, &help)
}

/// Checks that no variable occurs only in a nested body and a negated atom beside it, at any
/// depth. The `outer` variables have values before this body is evaluated.
fn check_shared_variables_are_bound(body: &[Literal], outer: &BTreeSet<String>) -> Fallible<()> {
    let bound = outer | &bound_variables(body);
    let unbound = &variables(plain_literals(body)) - &bound;
    for literal in nested_literals(body) {
        if let Some(name) = variables([literal]).intersection(&unbound).next() {
            let nested = Nested::of(literal);
            let message = format!(
                "this {} shares `{name}` with a negated atom, which does not bind it",
                nested.name()
            );
            let help = "bind the variable with a positive atom, or use two names";
            return Err(nested.error(&message, help));
        }

        if let LiteralKind::Forall(left, right) = &literal.kind {
            check_shared_variables_are_bound(left, &bound)?;
            check_shared_variables_are_bound(right, &(&bound | &bound_variables(left)))?;
        } else if let Some((_, comprehension, _)) = as_comprehension(literal) {
            check_shared_variables_are_bound(&comprehension.body, &bound)?;
        }
    }
    Ok(())
}

/// Checks that the literals which a helper can repeat give values to these variables.
fn check_context_binds(
    context: &[Literal],
    names: &BTreeSet<String>,
    nested: Nested,
) -> Fallible<()> {
    let bound = variables(context);
    let Some(variable) = names.difference(&bound).next() else { return Ok(()) };
    let subject = match nested {
        Nested::Forall(_) => "`forall`",
        Nested::Comprehension(_) => "this comprehension",
    };
    let message =
        format!("{subject} cannot use `{variable}`, which only recursion or history binds");
    let help = "add an atom that lists its possible values to the enclosing body";
    Err(nested.error(&message, help))
}

/// Returns a context without the literals that have a forbidden atom.
fn without_atoms(context: &[Literal], is_forbidden: impl Fn(&Atom) -> bool) -> Vec<Literal> {
    let mut remaining = context.to_vec();
    remaining.retain(|literal| !literal.atoms().into_iter().any(&is_forbidden));
    remaining
}

/// Returns whether a term is a constant or one of these bound variables.
fn has_value(term: &TermKind, variables: &BTreeSet<String>) -> bool {
    term.is_constant() || matches!(term, TermKind::Variable(name) if variables.contains(name))
}

pub(super) fn positive_atoms(body: &[Literal]) -> impl Iterator<Item = &Atom> {
    body.iter().filter(is_binding).flat_map(Literal::atoms)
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
            atom.arguments.iter().any(|argument| as_term(argument).is_none())
        }
        LiteralKind::Comparison(left, Comparator::Eq | Comparator::Ne, right) => {
            !matches!((&left.kind, &right.kind), (ExprKind::Term(_), ExprKind::Term(_)))
        }
        LiteralKind::Comparison(..)
        | LiteralKind::Member(..)
        | LiteralKind::NonMember(..)
        | LiteralKind::Forall(..) => true,
    }
}

/// Returns the atoms of a body that are written without `notin`, including those of nested bodies.
fn unnegated_atoms(body: &[Literal]) -> Vec<&Atom> {
    let mut atoms: Vec<&Atom> = positive_atoms(body).collect();
    for literal in body {
        if let LiteralKind::Forall(left, right) = &literal.kind {
            atoms.extend([unnegated_atoms(left), unnegated_atoms(right)].concat());
        } else if let Some((_, comprehension, _)) = as_comprehension(literal) {
            atoms.extend(unnegated_atoms(&comprehension.body));
        }
    }
    atoms
}
