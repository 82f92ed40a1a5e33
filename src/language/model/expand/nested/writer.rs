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

use super::order::{column_variables, evaluable_part, sort_for_evaluation};
use super::outline::Outline;
use super::{
    bound_variables, has_nested_body, is_binding, nested_literals, plain_literals, variables,
};
use crate::tree::build::{Builder, variable};
use crate::tree::names::FreshNames;
use crate::tree::visit::Visit;
use crate::tree::{
    Action, Atom, Clause, Item, ItemKind, Literal, LiteralKind, Relations, Tree, atoms, atoms_mut,
    positive_atoms,
};
use comprehension::circular_variable;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{HelperKind, RelationId, RuleOrigin, RulePart, Spelling};
use dedalus::source::Span;
use std::collections::BTreeSet;
use syntax::ast::{Comparator, Expr, ExprKind, TermKind, Time};

type Fallible<T> = Result<T, Box<Diagnostic>>;

/// What a body inherits from the bodies around it.
#[derive(Clone, Default)]
struct Scope {
    /// The relation that the enclosing rule derives.
    head: RelationId,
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
    recursive: BTreeSet<RelationId>,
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
        match literal.kind {
            LiteralKind::Comprehension(_) => Nested::Comprehension(literal.span),
            _ => Nested::Forall(literal.span),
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

pub(super) struct NestedWriter<'o> {
    outline: &'o Outline,
    spelling: Spelling,
    relations: Relations,
    /// The items that were generated for the current rule.
    generated: Vec<ItemKind>,
    /// The position of that rule.
    span: Span,
    /// The relation that holds at every running node, once a rule has needed it.
    running: Option<RelationId>,
}

impl<'o> NestedWriter<'o> {
    /// Returns the tree without nested bodies.
    pub(super) fn write(tree: Tree, outline: &'o Outline, errors: &mut Vec<Diagnostic>) -> Tree {
        let Tree { spelling, relations, items: written, .. } = tree;
        let span = written[0].source;
        let mut writer = NestedWriter {
            outline,
            spelling,
            relations,
            generated: Vec::new(),
            span,
            running: None,
        };

        // A rule that changes several columns of a table has become several rules with one body,
        // which share their helpers.
        let mut previous_body = Vec::new();
        let mut previous_expansion = Vec::new();
        let mut items = Vec::new();
        for mut item in written {
            if let ItemKind::Clause(clause) = &mut item.kind
                && has_nested_body(clause)
            {
                if clause.body != previous_body {
                    previous_body.clone_from(&clause.body);
                    writer.span = clause.span;
                    errors.extend(writer.expand_rule(clause).err().map(|error| *error));
                    previous_expansion.clone_from(&clause.body);
                }
                clause.body.clone_from(&previous_expansion);
            }

            // Inner helpers are generated first, but read better after the rule that uses them.
            let source = item.source;
            items.push(item);
            items.extend(writer.generated.drain(..).rev().map(|kind| Item { kind, source }));
        }
        Tree { relations: writer.relations, items, ..tree }
    }

    fn expand_rule(&mut self, rule: &mut Clause) -> Fallible<()> {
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
    fn check_events_are_certain(&self, rule: &Clause, nested: Nested) -> Fallible<()> {
        let Some(atom) =
            rule.atoms().into_iter().find(|atom| self.outline.is_uncertain_event(atom))
        else {
            return Ok(());
        };
        let message = format!(
            "a `maybe` fact decides whether `{}` is an event, and so at which moment this {} \
             is read",
            self.relations[atom.relation].name,
            nested.name()
        );
        let help = "give the `maybe` fact a step, such as `@1`, or check with and without the fact";
        Err(nested.error(&message, help))
    }

    /// Returns the part of a context that a helper can repeat if it is negated. A helper that
    /// depended on the rule's head would then not be stratified.
    fn stratified_context(&self, scope: &Scope, context: &[Literal]) -> Vec<Literal> {
        let is_recursive = |atom: &Atom| scope.recursive.contains(&atom.relation);
        without_atoms(context, |atom| is_recursive(atom) || self.is_out_of_reach(scope, atom))
    }

    /// Returns whether helpers cannot read an atom of their rule, because a node evaluates them and
    /// the atom reads history.
    fn is_out_of_reach(&self, scope: &Scope, atom: &Atom) -> bool {
        scope.is_local && self.outline.is_observer(atom)
    }

    /// Finds out where a rule is evaluated. If helpers need its node, the body gets a literal that
    /// binds it.
    fn outermost_scope(&mut self, rule: &mut Clause, first: Nested) -> Fallible<Scope> {
        let span = first.span();

        let is_observer = self.is_global(&rule.head) && !self.outline.is_history(&rule.head);
        let mut atoms: Vec<Atom> = rule.atoms().into_iter().cloned().collect();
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
            _ => !literal.is_nested(),
        };

        // Give the node a name if it has none, so that helpers can refer to it.
        let fresh_node = FreshNames::of_clause(rule).variable("Node");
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
                place(atom, &fresh_node);
                locations = vec![fresh_node.clone()];
            }
        } else if has_unnamed_node && is_observer && reads_global {
            locations.push(fresh_node.clone());
        }

        // A location is *fixed* if it is chosen outside the nested bodies, which do not range over
        // it.
        let outer_variables = variables(rule.body.iter().filter(|literal| can_fix_node(literal)));
        let head_location =
            if rule.action == Action::Send { None } else { self.location(&rule.head) };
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
                rule.body.push(self.running_literal(location, span));
            }
        }

        // If the outline reads the atoms without `#` at an arbitrary node, they get no location.
        let lacks_default_node = atoms.iter().any(|atom| self.outline.is_read_anywhere(atom))
            || (is_observer && self.asks_about_crash(&rule.body, &BTreeSet::new()));
        let node = match &locations[..] {
            [only] if !lacks_default_node => Some(only.clone()),
            _ => None,
        };
        let is_local = !is_observer || (is_at_one_node && !reads_global);
        let head = rule.head.relation;
        let recursive = if rule.action == Action::Derive {
            self.outline.dependents(head)
        } else {
            BTreeSet::new()
        };
        Ok(Scope { head, is_local, node, recursive, ..Scope::default() })
    }

    /// Returns whether some body tests if a node has crashed. Atoms without `#` are then not read
    /// at that node, where `finally` would not see them. The outline cannot tell this, because it
    /// negates all nested atoms.
    ///
    /// `notin crashed(#N)` counts only if `N` is among the `outer` variables, which have values
    /// before this body is evaluated. Otherwise it merely skips the matches at crashed nodes.
    fn asks_about_crash(&self, body: &[Literal], outer: &BTreeSet<String>) -> bool {
        let bound = outer | &bound_variables(body);
        body.iter().any(|literal| match &literal.kind {
            LiteralKind::Positive(atom) => self.outline.is_crashed(atom),
            LiteralKind::Negative(atom) => {
                self.outline.is_crashed(atom)
                    && self.location(atom).is_some_and(|node| has_value(node, outer))
            }
            LiteralKind::Forall(left, right) => {
                self.asks_about_crash(left, &bound)
                    || self.asks_about_crash(right, &(&bound | &bound_variables(left)))
            }
            LiteralKind::Comprehension(nested) => self.asks_about_crash(&nested.body, &bound),
            LiteralKind::Comparison(..) | LiteralKind::Member(..) | LiteralKind::NonMember(..) => {
                false
            }
        })
    }

    /// Checks that no nested body uses the destination of a broadcast. That variable has no value
    /// in the body, so it would be local there, and all nodes would get the same message.
    fn check_destination_is_not_local(&self, rule: &Clause) -> Fallible<()> {
        let Some(TermKind::Variable(name)) = self.location(&rule.head) else { return Ok(()) };
        if rule.action != Action::Send || bound_variables(&rule.body).contains(name) {
            return Ok(());
        }

        let mut nested = nested_literals(&rule.body);
        let Some(user) = nested.find(|&literal| literal.variables().contains(name)) else {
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
    fn check_reads_one_step(&self, rule: &Clause) -> Fallible<()> {
        for literal in nested_literals(&rule.body) {
            if let Some(atom) = literal.atoms().into_iter().find(|atom| self.is_global(atom)) {
                let nested = Nested::of(literal);
                let name = nested.name();
                let message = format!(
                    "this {name} can read only the facts of one step, but it reads `{}`",
                    self.relations[atom.relation].name
                );
                let help = format!("move the {name} into the rule of the property");
                return Err(nested.error_at(atom.span, &message, &help));
            }
        }
        Ok(())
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
            for atom in atoms_mut(body) {
                if self.omits_location(atom) && self.outline.takes_location(atom) {
                    place(atom, node);
                }
            }
            // The built-in `node(M)` takes no location, but like any other atom it is false at a
            // node that has crashed.
            let built_in = positive_atoms(body).find(|atom| self.omits_location(atom));
            if !scope.is_local
                && let Some(atom) = built_in
            {
                let running = self.running_literal(node, atom.span);
                body.push(running);
            }
        }

        for atom in unnegated_atoms(body) {
            if self.outline.is_event(atom)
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

        scope.context.extend(body.iter().filter(is_binding).cloned());
        Ok(scope)
    }

    /// Replaces each `forall (L => R)` by the negation of a helper for "L, and not R".
    fn replace_quantifiers(&mut self, scope: &Scope, body: &mut [Literal]) -> Fallible<()> {
        for quantifier in body {
            let LiteralKind::Forall(left, right) = &quantifier.kind else { continue };
            let mut counterexample = left.clone();
            if let (Some(first), Some(last)) = (right.first(), right.last()) {
                let kind = self.negation(scope, right);
                counterexample.push(Literal { kind, span: first.span.to(last.span) });
            }

            let suffix = if right.is_empty() { "match" } else { "missing" };
            let helper = self.relations.add_helper(HelperKind::Forall, scope.head, suffix, 0);
            let nested = Nested::Forall(quantifier.span);
            let HelperBody { literals, columns } =
                self.helper_body(scope, counterexample, &[], nested)?;
            let atom = helper_atom(scope, helper, &columns, quantifier.span);
            self.add_rule(atom.clone(), literals);
            quantifier.kind = LiteralKind::Negative(atom);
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
            let sets_moment = !scope.is_local && self.outline.is_event(atom);
            let reads_lattice = atom.exact || self.relations.merges(atom.relation);
            if !computes(only) && !sets_moment && !reads_lattice {
                return LiteralKind::Negative(atom.clone());
            }
        }
        LiteralKind::Forall(conjunction.to_vec(), Vec::new())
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
                && self.relations.merges(atom.relation)
            {
                atom.exact = true;
            }
        }
        let scope = self.enter(outer, &mut body)?;
        self.replace_quantifiers(&scope, &mut body)?;

        let mut used = body.variables();
        used.extend(results.iter().flat_map(|result| result.variables()));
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
            body.push(self.running_literal(node, span));
        }
        self.preserve_moments(scope, body, span);
    }

    /// Adds a rule for a helper, whose number of columns is only known by now.
    fn add_rule(&mut self, head: Atom, body: Vec<Literal>) {
        self.relations[head.relation].arity = head.columns.len();
        let origin = RuleOrigin::of_part(RulePart::NestedBody);
        let clause = Builder(self.span).clause(Action::Derive, head, body);
        self.generated.push(ItemKind::Clause(Clause { origin, ..clause }));
    }

    /// Adds the literals that make a part of an observer rule read each atom at the same moment as
    /// the whole rule.
    fn preserve_moments(&mut self, scope: &Scope, body: &mut Vec<Literal>, span: Span) {
        if scope.is_local {
            return;
        }
        let atoms: Vec<Atom> = atoms(body).into_iter().cloned().collect();
        let locations = self.locations(&atoms);

        // A marker is needed where the whole rule has an event, but this part has none.
        for location in &locations {
            let is_there = |atom: &&Atom| self.location(atom) == Some(location);
            let Some(event) = scope.events.iter().find(is_there) else { continue };
            let depends_on_moment =
                atoms.iter().filter(is_there).any(|atom| self.outline.can_change(atom));
            let has_event =
                positive_atoms(body).filter(is_there).any(|atom| self.outline.is_event(atom));
            if depends_on_moment && !has_event {
                body.push(self.add_marker(event, location, span));
            }
        }

        // Add `running(#_)` until the body has two locations. With fewer, a body without global
        // atoms would be evaluated by one node, and atoms without `#` would be read at the only
        // location.
        let is_unlocated_helper =
            |atom: &Atom| self.location(atom).is_none() && self.outline.lacks(atom);
        let reads_global =
            atoms.iter().any(|atom| is_unlocated_helper(atom) || self.is_global(atom));
        let omits_location =
            atoms.iter().any(|atom| self.omits_location(atom) && !is_unlocated_helper(atom));
        if !reads_global || omits_location {
            for _ in locations.len()..2 {
                body.push(self.running_literal(&TermKind::Anonymous, span));
            }
        }
    }

    /// Defines an empty event relation that stands in for `event`, and returns its negation.
    fn add_marker(&mut self, event: &Atom, location: &TermKind, span: Span) -> Literal {
        let marker = self.relations.add_helper(HelperKind::Forall, event.relation, "none", 0);
        let build = Builder(event.span);
        let node = variable("N");
        let wildcards = vec![TermKind::Anonymous; event.columns.len()];
        let body = [
            build.atom(event.relation, &wildcards).at(&node).holds(),
            build.compare(&node, Comparator::Ne, &node),
        ];
        self.add_bookkeeping(build.derive(build.atom(marker, &[]).at(&node), body));

        Builder(span).atom(marker, &[]).at(location).absent()
    }

    /// Returns the literal `running(#node)`, which holds at every node, and defines it if
    /// necessary.
    fn running_literal(&mut self, node: &TermKind, span: Span) -> Literal {
        let running = self.running.unwrap_or_else(|| {
            let (running, rule) = Builder(span).running(&mut self.relations);
            self.add_bookkeeping(rule);
            running
        });
        self.running = Some(running);
        Builder(span).atom(running, &[]).at(node).holds()
    }

    /// Adds a rule that counts as a part of the current one, but evaluates none of its literals.
    fn add_bookkeeping(&mut self, mut rule: ItemKind) {
        if let ItemKind::Clause(clause) = &mut rule {
            clause.span = self.span;
        }
        self.generated.push(rule);
    }

    /// Returns whether an atom reads something that no step of a node has.
    fn is_global(&self, atom: &Atom) -> bool {
        matches!(atom.time, Some((Time::At(_), _))) || self.outline.is_observer(atom)
    }

    /// Returns whether an atom is at a node that it does not name.
    fn omits_location(&self, atom: &Atom) -> bool {
        !atom.location.is_written() && !self.outline.is_unlocated(atom)
    }

    /// Returns the location that an atom names. The first column of history is not a location.
    fn location<'a>(&self, atom: &'a Atom) -> Option<&'a TermKind> {
        if self.outline.is_history(atom) { None } else { atom.location.term() }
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
}

/// Returns the atom of a helper with these columns.
fn helper_atom(scope: &Scope, helper: RelationId, columns: &BTreeSet<String>, span: Span) -> Atom {
    let atom =
        Builder(span).atom(helper, &Vec::from_iter(columns.iter().map(|name| variable(name))));
    match scope.helper_node() {
        Some(node) => atom.at(node),
        None => atom,
    }
}

fn place(atom: &mut Atom, node: &TermKind) {
    *atom = atom.clone().at(node);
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
        if let Some(name) = literal.variables().intersection(&unbound).next() {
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
        } else if let LiteralKind::Comprehension(comprehension) = &literal.kind {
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
            atom.columns.iter().any(|argument| argument.as_term().is_none())
        }
        LiteralKind::Comparison(left, Comparator::Eq | Comparator::Ne, right) => {
            !matches!((&left.kind, &right.kind), (ExprKind::Term(_), ExprKind::Term(_)))
        }
        LiteralKind::Comparison(..)
        | LiteralKind::Member(..)
        | LiteralKind::NonMember(..)
        | LiteralKind::Forall(..)
        | LiteralKind::Comprehension(_) => true,
    }
}

/// Returns the atoms of a body that are written without `notin`, including those of nested bodies.
fn unnegated_atoms(body: &[Literal]) -> Vec<&Atom> {
    let mut atoms: Vec<&Atom> = positive_atoms(body).collect();
    for literal in body {
        if let LiteralKind::Forall(left, right) = &literal.kind {
            atoms.extend([unnegated_atoms(left), unnegated_atoms(right)].concat());
        } else if let LiteralKind::Comprehension(comprehension) = &literal.kind {
            atoms.extend(unnegated_atoms(&comprehension.body));
        }
    }
    atoms
}
