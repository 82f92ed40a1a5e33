//! Turns the facts that have a body into plain facts (semantics §1, *Facts*). With two replicas,
//! `term(#R, 0)@1 :- replica(R);` becomes `term(#replica1, 0)@1; term(#replica2, 0)@1;`.
//!
//! Each such item is lowered as the only rule of a program, with the network and the static facts
//! of its body. Lowering the whole program then sees plain facts, so no later stage can treat them
//! differently.
//!
//! In another instance, the same item gives other facts. So [`Program::computed_facts`] switches
//! off the theorems, which take the facts of derived relations as fixed. The prover reads the item
//! itself. An item with `maybe` stands for the unknown facts of this instance, and no proof covers
//! unknown facts of a derived relation.
//!
//! A body that reads unknown inputs is *deferred*: it is only checked at first, and evaluated anew
//! for each valuation.

use super::{Fact, Instance, unknowns};
use crate::lower::{self, Context};
use crate::plain::Plain;
use crate::tree::build::Builder;
use crate::tree::visit::Visit;
use crate::tree::{Action, Atom, Clause, FactRule, GivenFacts, ItemKind, Location, Tree, atoms};
use crate::{Model, ResolveOptions};
use dedalus::diagnostic::{Diagnostic, any_fatal, codes};
use dedalus::program::{LocatedFact, Program, RelationId, RuleOrigin, RulePart, Spelling};
use dedalus::source::Span;
use semantics::eval::EvalError;
use semantics::facts_with_body::{self, MAX_FACTS};
use std::collections::BTreeSet;
use syntax::ast::{Argument, Comparator, Declaration, TermKind};

/// The built-in relations whose facts change during a run.
const CHANGING_BUILT_INS: [&str; 3] = ["restarted", "crashed", "crash"];

/// A fact with a body, ready to be evaluated.
#[derive(Debug)]
pub struct FactBody {
    /// The program whose only rule derives the facts.
    pub program: Program,
    /// The item.
    pub rule: FactRule,
}

impl Model {
    /// Lowers the [deferred](Instance::deferred) bodies of an instance without unknown inputs.
    ///
    /// # Errors
    /// Returns the errors of the first body that is invalid with these values.
    pub fn deferred_bodies(
        &self,
        instance: &Instance,
        options: &ResolveOptions,
    ) -> Result<Vec<FactBody>, Vec<Diagnostic>> {
        let reader = BodyReader { tree: &self.expansion, instance, context: self.context(options) };
        let lower = |rule| {
            let mut diagnostics = Vec::new();
            reader.lower(rule, &mut diagnostics).ok_or(diagnostics)
        };
        instance.deferred.iter().map(lower).collect()
    }
}

impl Instance {
    /// Adds the facts of a body.
    ///
    /// # Errors
    /// Fails if it cannot be evaluated.
    pub fn add_facts(&mut self, body: &FactBody) -> Result<(), Box<Diagnostic>> {
        self.facts.extend(body.facts()?);
        Ok(())
    }

    /// Adds the facts of the selected items of a tree, or defers them.
    pub(crate) fn evaluate_bodies(
        &mut self,
        tree: &Tree,
        context: Context<'_>,
        is_selected: impl Fn(&FactRule) -> bool,
    ) {
        // The items with `maybe` come first, because the others can read their facts.
        for maybe in [true, false] {
            for rule in tree.fact_rules().filter(|rule| rule.maybe == maybe && is_selected(rule)) {
                let mut diagnostics = Vec::new();
                let facts =
                    BodyReader { tree, instance: self, context }.facts(rule, &mut diagnostics);
                diagnostics.retain(|diagnostic| !self.diagnostics.contains(diagnostic));
                self.diagnostics.extend(diagnostics);

                self.lacks_facts |= facts.as_ref().is_none_or(Vec::is_empty);
                match facts {
                    Some(facts) => self.facts.extend(facts),
                    None => self.deferred.push(rule.clone()),
                }
            }
        }
        self.facts.sort_by_key(|fact| fact.source);
    }
}

impl FactBody {
    /// Returns the relation of the facts in the whole program.
    pub fn relation_in(&self, program: &Program) -> Option<RelationId> {
        program.relation_named(&self.program.relation(self.program.rules[0].head.relation).name)
    }

    /// Returns whether it can be evaluated.
    pub fn succeeds(&self) -> bool {
        self.evaluate().is_ok()
    }

    /// Does again what lowering `program` did with this item, so that it shows up in operand logs.
    /// Apart from the body, that is the normalization of lattice values, which can call a join.
    ///
    /// # Panics
    /// Panics unless it [succeeds](Self::succeeds).
    pub fn repeat_for_logs(&self, program: &Program) {
        let lattice =
            self.relation_in(program).and_then(|id| program.relation(id).lattice.as_ref());
        for given in self.evaluate().expect("internal error: a body fails only the second time") {
            if let Some(lattice) = lattice
                && let Some(&last) = given.fact.values.last()
                && let Some(value) = program.symbols.value(&self.program.constant(last))
            {
                let _already_checked = lattice.normalize(value);
            }
        }
    }

    fn evaluate(&self) -> Result<Vec<LocatedFact>, EvalError> {
        facts_with_body::evaluate(&self.program, &self.program.rules[0])
    }

    fn facts(&self) -> Result<Vec<Fact>, Box<Diagnostic>> {
        let FactRule { maybe, ref head, span: source, .. } = self.rule;
        let term = |value| TermKind::Constant(self.program.constant(value));

        let mut facts = Vec::new();
        for given in self.evaluate().map_err(|error| evaluation_error(error, source))? {
            let mut atom = head.clone().at(&term(self.program.node_value(given.node)));
            for (column, &value) in atom.columns.iter_mut().zip(&given.fact.values) {
                if !column.is_unknown() {
                    *column = term(value).argument(head.span);
                }
            }
            facts.push(Fact {
                maybe,
                atom,
                source,
                declares_node: false,
                is_computed: !maybe,
                is_sample: false,
                is_valid: true,
            });
        }
        Ok(facts)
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

/// Evaluates the bodies of a tree without shorthands in an instance.
struct BodyReader<'r> {
    tree: &'r Tree,
    instance: &'r Instance,
    context: Context<'r>,
}

impl BodyReader<'_> {
    /// Returns the facts of an item, which has none if it is invalid, or `None` if it is deferred.
    fn facts(&self, rule: &FactRule, diagnostics: &mut Vec<Diagnostic>) -> Option<Vec<Fact>> {
        let mut inputs = self.inputs(rule);
        let unknowns =
            unknowns::collect(self.tree, &inputs, self.context.definitions, &mut Vec::new());
        let reads_unknowns = !unknowns.is_empty();
        if let Some(error) = self.check(rule, reads_unknowns) {
            diagnostics.push(error);
            return Some(Vec::new());
        }

        inputs = inputs.with_valuation(&unknowns::stand_ins(self.tree, &inputs, &unknowns));
        let Some(body) = (BodyReader { instance: &inputs, ..*self }).lower(rule, diagnostics)
        else {
            return Some(Vec::new());
        };
        if reads_unknowns {
            return None;
        }

        let facts = body.facts().map_err(|error| diagnostics.push(*error));
        match facts.as_deref() {
            Ok([]) => {
                diagnostics.push(self.no_facts(rule));
                diagnostics.extend(undeclared_node(&rule.head, &body.program));
            }
            Ok(facts @ [_, _, ..]) if rule.head.columns.iter().any(Argument::is_unknown) => {
                diagnostics.push(self.shared_unknown(&rule.head, facts.len()));
            }
            _ => {}
        }
        Some(facts.unwrap_or_default())
    }

    /// Returns the network, and the facts that a body reads.
    fn inputs(&self, rule: &FactRule) -> Instance {
        let read = relations_read(rule);
        let facts = self.instance.facts.iter().filter(|fact| read.contains(&fact.atom.relation));
        Instance {
            networks: self.instance.networks.clone(),
            facts: facts.cloned().collect(),
            values: self.instance.values.clone(),
            sizes: Vec::new(),
            lacks_facts: self.instance.lacks_facts,
            ..Instance::new(self.context.definitions)
        }
    }

    /// Lowers the program whose only rule is the item, or returns `None` after an error.
    fn lower(&self, rule: &FactRule, diagnostics: &mut Vec<Diagnostic>) -> Option<FactBody> {
        let mut tree = Tree {
            items: Vec::new(),
            relations: self.tree.relations.clone(),
            outlined_comprehensions: Vec::new(),
            ..*self.tree
        };
        let read = relations_read(rule);
        for unread in tree.relations.ids().filter(|id| !read.contains(id)) {
            tree.relations[unread].given = GivenFacts::default();
            tree.relations[unread].merge = None;
            tree.relations[unread].table = None;
        }
        let types = self.tree.items.iter().filter(|item| {
            use Declaration::{Clause, Order, Record};
            matches!(item.kind, ItemKind::Declaration(Order(..) | Record(..) | Clause(_)))
        });
        tree.items.extend(types.cloned());
        tree.append(rule.span, [ItemKind::Clause(as_clause(rule))]);

        let options =
            ResolveOptions { nodes: self.context.options.nodes.clone(), ..Default::default() };
        let context = Context { options: &options, syntax: &[], ..self.context };
        let mut problems = Vec::new();
        let plain = Plain::new(&tree, context, &mut problems);
        let program = lower::lower(&plain, &self.inputs(rule), context, &mut problems);

        // Warnings about the other items will come when the whole program is lowered.
        let is_valid = !any_fatal(&problems);
        diagnostics.extend(problems.into_iter().filter(|problem| {
            problem.is_fatal()
                || problem.primary.as_ref().is_some_and(|it| it.span.starts_within(rule.span))
        }));
        if is_valid && program.rules.is_empty() {
            // The rule was taken for an observer rule.
            diagnostics.push(self.other_node(rule.span));
        }
        (is_valid && !program.rules.is_empty()).then(|| FactBody { program, rule: rule.clone() })
    }

    /// Returns why a body cannot be evaluated before any run.
    fn check(&self, rule: &FactRule, reads_unknowns: bool) -> Option<Diagnostic> {
        if self.context.options.nodes.is_none() && self.instance.networks.is_empty() {
            let message = "a fact has a body, but the program has no `nodes` declaration";
            let error =
                Diagnostic::at(codes::BODY_WITHOUT_NETWORK, rule.span, message, "at which nodes?");
            return Some(error.help("declare the network, such as `nodes replica[3];`"));
        }

        let all_atoms = std::iter::once(&rule.head).chain(atoms(&rule.body));
        let mut located = all_atoms.filter(|atom| atom.location.is_written());
        if let Some(first) = located.next()
            && let Some(other) = located.find(|atom| atom.location.term() != first.location.term())
        {
            return Some(self.other_node(other.location_span()));
        }

        for atom in atoms(&rule.body) {
            let entry = &self.tree.relations[atom.relation];
            // A program can take over the name of a built-in relation for an input of its own.
            let is_built_in =
                CHANGING_BUILT_INS.contains(&&*entry.name) && entry.given.position().is_none();
            let cause = self.why_not_static(atom.relation, rule);
            if cause.is_some() || atom.time.is_some() || is_built_in {
                return Some(not_static_error(&entry.name, atom.span, cause));
            }
        }

        // It would depend on the valuation which unknown inputs there are.
        (reads_unknowns && rule.is_unknown()).then(|| {
            let message = "the body of an unknown fact reads other unknown inputs";
            let help =
                "give the unknown facts to a relation of their own, and read both in a second fact";
            Diagnostic::at(codes::NOT_STATIC, rule.span, message, "expected known facts").help(help)
        })
    }

    /// Returns the first place which shows that `reader` must not read a relation.
    fn why_not_static(&self, relation: RelationId, reader: &FactRule) -> Option<(Span, NotStatic)> {
        let mut causes = Vec::new();
        for item in &self.tree.items {
            match &item.kind {
                ItemKind::Clause(Clause { head, .. }) if head.relation == relation => {
                    causes.push((head.name_span, NotStatic::Derived));
                }
                ItemKind::FactRule(FactRule { head, .. }) if head.relation == relation => {
                    if head.time.is_some() {
                        causes.push((head.name_span, NotStatic::GivenAtOneStep));
                    } else if reader.maybe {
                        causes.push((head.name_span, NotStatic::Unknown));
                    }
                }
                ItemKind::Declaration(Declaration::Event(names) | Declaration::History(names)) => {
                    let own = names
                        .iter()
                        .filter(|name| self.tree.relations.named(&name.text) == Some(relation));
                    causes.extend(own.map(|name| (name.span, NotStatic::Declared)));
                }
                _ => {}
            }
        }

        // Another instance need not have the event that the text has.
        let given = &self.tree.relations[relation].given;
        let mut facts = self.instance.facts.iter().map(|fact| &fact.atom);
        let event = facts.find(|atom| atom.relation == relation && atom.time.is_some());
        let in_text = if given.has_timed() { given.first } else { None };
        let event = event.map(|atom| atom.name_span).or(in_text);
        causes.extend(event.map(|span| (span, NotStatic::GivenAtOneStep)));
        causes.into_iter().min_by_key(|&(span, _)| span)
    }

    fn other_node(&self, span: Span) -> Diagnostic {
        let example = match self.tree.spelling {
            Spelling::Hash => "term(#R, 0)@1 :- replica(R);",
            Spelling::FirstColumn => "term(R, 0)@1 :- replica(R, R);",
        };
        let message = "the body of a fact reads another node";
        Diagnostic::at(codes::NOT_STATIC, span, message, "expected the node of the head")
            .help(format!("write the same location in the head and in the body: `{example}`"))
    }

    fn no_facts(&self, rule: &FactRule) -> Diagnostic {
        // An unknown fact of a derived relation rules out proofs, and a static fact of an event
        // relation widens them. If this instance has none, a proof would overlook that other
        // instances do, so these cases have to be errors.
        let entry = &self.tree.relations[rule.head.relation];
        let is_lasting_event = rule.head.time.is_none() && entry.given.are_events();
        let is_derived =
            self.tree.clauses().any(|clause| clause.head.relation == rule.head.relation);
        let code = if is_lasting_event || (rule.is_unknown() && is_derived) {
            codes::MISPLACED_SHORTHAND
        } else {
            codes::NO_INITIAL_FACTS
        };

        let message = format!("this item gives no fact of `{}`", entry.name);
        Diagnostic::at(code, rule.span, message, "true at no node")
            .help("the body must be true at the node of the head")
    }

    fn shared_unknown(&self, head: &Atom, count: usize) -> Diagnostic {
        let name = &self.tree.relations[head.relation].name;
        let message = format!("these {count} facts of `{name}` share the same unknown value");
        Diagnostic::at(codes::SHARED_UNKNOWN, head.span, message, "never differs among them")
            .help("to let them differ, write each fact with an unknown of its own")
    }
}

/// Returns an error if the location of a head is a constant that is no node.
fn undeclared_node(head: &Atom, program: &Program) -> Option<Diagnostic> {
    let node = head.location.term()?.constant()?;
    if program.nodes.iter().any(|&other| program.constant(other) == *node) {
        return None;
    }
    let message = format!("this fact is at `{node}`, which is not in the network");
    let error = Diagnostic::at(codes::UNDECLARED_NODE, head.location_span(), message, "unknown");
    Some(error.help(format!("if `{node}` is a node, add it to the `nodes` declaration")))
}

fn relations_read(rule: &FactRule) -> BTreeSet<RelationId> {
    atoms(&rule.body).into_iter().map(|atom| atom.relation).collect()
}

/// Returns the deductive rule that derives the facts of an item at their nodes.
fn as_clause(rule: &FactRule) -> Clause {
    let mut head = Atom { time: None, ..rule.head.clone() };
    // Any value will do, because the facts get the unknown constants back.
    for column in head.columns.iter_mut().filter(|column| column.is_unknown()) {
        *column = TermKind::from(0).argument(rule.span);
    }

    // A body without a location is at the node of the head. A variable that only the head has stays
    // there, which is an error.
    let build = Builder(rule.span);
    let mut body = rule.body.clone();
    if atoms(&body).iter().all(|atom| !atom.location.is_written())
        && let Some(node) = head.location.term()
        && (node.is_constant() || node.variable().is_some_and(|it| body.variables().contains(it)))
    {
        body.insert(0, build.compare(node, Comparator::Eq, &TermKind::OwnNode));
        head.location = Location::Omitted;
    }

    let origin = RuleOrigin::of_part(RulePart::Body);
    Clause { origin, ..build.clause(Action::Derive, head, body) }
}

fn not_static_error(name: &str, span: Span, cause: Option<(Span, NotStatic)>) -> Diagnostic {
    let message = format!("the body of a fact reads `{name}`, which is not static");
    let mut error = Diagnostic::at(codes::NOT_STATIC, span, message, "expected a static relation");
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
