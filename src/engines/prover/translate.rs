//! Turns a program into predicates and clauses ([`ClausalProgram`]), so that each run of the
//! program is a run of the clauses.
//!
//! - An aggregate gets a predicate for the members of its groups, and one for the result.
//! - A lattice relation is an aggregate of its *parts*: all values, or elements of sets, that are
//!   merged into it. If node a sends the set `{1, 2}` to node b, the clauses send the parts 1 and
//!   2, and the real run is the one in which both arrive in the same step. A rule that only copies
//!   a merged value copies its parts instead, which have the same join. So a state that travels as
//!   a whole becomes a growing set of parts.
//! - A fixed input is derived from its facts. Unlike initial state, they do not hold again after a
//!   restart.
//! - With restarts, an arbitrary predicate says after which steps a node restarts. Clauses with
//!   `@next` negate it, unless their relation is durable, and the facts of the first step hold
//!   again.
//! - The body of a `may` rule must hold in the *idle step*, which receives nothing, but the run
//!   takes a step with the input instead. So the clause keeps only those literals that are the same
//!   in both steps.
//!
//! **Nothing is dropped.** The axioms say that a relation has no other facts than its clauses
//! derive, so a forgotten rule would be a false axiom. Each item of the program therefore gets a
//! [`Treatment`], or fails with a reason and makes its relation arbitrary.
//!
//! | Module | What it does |
//! |---|---|
//! | [`rules`] | Defines the result. |
//! | [`declare`] | Adds a predicate for each relation. |
//! | [`body`], [`operations`], [`terms`] | Translate one rule. |
//! | [`premises`], [`hints`] | Translate assumptions, lemmas and ranks. |
//! | [`shared`] | Drops the location of facts that all nodes share. |
//! | [`sorts`], [`finish`] | Infer the sorts of columns, and give them to all terms. |
//! | [`structure`], [`joins`], [`views`], [`auxiliary`] | Analyze and extend the result. |
//! | [`untranslated`], [`names`] | Say what is left out, and how users know a predicate. |

mod auxiliary;
mod body;
mod declare;
mod finish;
mod hints;
pub(crate) mod joins;
mod names;
mod operations;
mod premises;
pub(crate) mod rules;
mod shared;
pub(crate) mod sorts;
mod structure;
mod terms;
pub(crate) mod untranslated;
mod views;

pub(crate) use names::{relation_names, remembered_message, stored_message, user_relation};
pub(crate) use operations::{arithmetic, compare, precedes};
pub use premises::roles;
pub(crate) use premises::{SerialNodes, faulty_nodes, named_nodes, serial_nodes, split_into_roles};
pub(crate) use rules::*;
pub(crate) use sorts::{ClassIndex, ValuePart};
pub(crate) use terms::{nullary, numbered_variables};
pub(crate) use views::{
    Views, basis, empty_without_other_arrivals, propagate_emptiness, unfold_views,
};

use body::{ClauseBuilder, ProjectionKey, Viewpoint};
use dedalus::function::Function;
use dedalus::program::{
    Premises, Program, Promise, RelationId, Rule, RuleKind, Term, Visibility, When,
};
use dedalus::source::Span;
use smt::terms::SmtTerm;
use sorts::{Classes, NODES};
use std::collections::{BTreeMap, BTreeSet};
use untranslated::{TranslationError, UntranslatedItem};

/// Translates a program. What has no translation is listed in [`ClausalProgram::untranslated`].
pub(crate) fn translate(program: &Program) -> ClausalProgram {
    let mut translator = translate_items(program, &vec![true; program.relations.len()]);
    translator.add_premises();
    for rule in &program.rules {
        translator.add_input_guard(rule);
    }
    translator.finish()
}

/// Translates the rules and facts of the relations that `is_wanted` marks.
fn translate_items<'p>(program: &'p Program, is_wanted: &[bool]) -> Translator<'p> {
    let mut translator = Translator {
        program,
        visibility: program.visibility(),
        rules: ClausalProgram::default(),
        classes: Classes::new(),
        projections: BTreeMap::new(),
        functions: Vec::new(),
        empty_sets: Vec::new(),
        counted: Vec::new(),
    };
    translator.declare_predicates();

    // The pattern has no `..`, so that a new kind of premise does not compile until it is
    // translated.
    let Premises {
        initial,
        facts,
        fixable: _,
        assumptions: _,
        roles: _,
        batching_roles: _,
        sizes: _,
        computed_sizes: _,
        fixed: _,
        lasting: _,
        seen: _,
        between: _,
        hints: _,
        restated_lemmas: _,
        ranks: _,
        constants: _,
        narrowing_options: _,
        valuation: _,
        untested_lemmas: _,
        read_when_switched_on: _,
    } = &program.premises;
    let groups = [
        (&program.rules, Item::Rule),
        (&program.observers, Item::Observer),
        (initial, Item::FactWithBody),
    ];
    for (rules, item) in groups {
        for rule in rules.iter().filter(|rule| is_wanted[rule.head.relation]) {
            translator.add_item(rule, item);
        }
    }
    for given in facts.iter().filter(|given| is_wanted[given.fact.relation]) {
        translator.add_item(&given.as_rule(), Item::Fact(given.when));
    }
    translator
}

/// What a [`Rule`] stands for in the program.
#[derive(Clone, Copy)]
enum Item {
    /// A rule that nodes evaluate.
    Rule,
    /// An observer rule or a history rule.
    Observer,
    /// A fact of a derived relation or of a fixed input.
    Fact(When),
    /// Initial facts with a condition, such as `term(#N, 0)@1 :- server(#N, N)`.
    FactWithBody,
}

/// How the axioms describe an item.
enum Treatment {
    /// By the clauses that were added for it.
    Clauses,
    /// By the schemas about kept facts, because it keeps all facts of its relation forever.
    Persistence,
    /// As a claim about whole runs, which [`Translator::add_premises`] adds. No rule reads the head
    /// of a lemma.
    Lemma,
    /// By the schemas about rings, because it defines `between`.
    Ring,
}

/// A function of which the axioms know only that equal arguments give equal results.
struct UninterpretedFunction {
    function: Function,
    parameters: Vec<ClassIndex>,
    result: ClassIndex,
}

struct Translator<'p> {
    program: &'p Program,
    /// For each relation, how snapshots read it.
    visibility: Vec<Visibility>,
    /// The result so far.
    rules: ClausalProgram,
    classes: Classes,
    /// The helpers that leave out columns, so that similar atoms can share one.
    projections: BTreeMap<ProjectionKey, PredicateId>,
    functions: Vec<UninterpretedFunction>,
    /// The classes in which the program writes `{}`.
    empty_sets: Vec<ClassIndex>,
    /// The classes of the elements of sets whose `size` a rule reads.
    counted: Vec<ClassIndex>,
}

impl Translator<'_> {
    /// Adds a predicate whose sorts are still placeholders.
    fn add_predicate(
        &mut self,
        name: &str,
        time: TimeDomain,
        is_located: bool,
        kind: PredicateKind,
        classes: Vec<ClassIndex>,
    ) -> PredicateId {
        let sorts = classes.iter().copied().map(Classes::placeholder).collect();
        self.rules.add_predicate(name, time, is_located, kind, (classes, sorts))
    }

    /// Returns the predicate that the rules and facts of a relation derive.
    fn head_predicate(&self, relation: RelationId) -> PredicateId {
        self.rules.head_predicate(predicate_of(relation))
    }

    /// Translates a rule or a fact, or leaves it out.
    fn add_item(&mut self, rule: &Rule, item: Item) {
        let relation = rule.head.relation;
        let treatment = match item {
            Item::Observer if self.is_lemma_about_runs(rule) && !self.is_static_lemma(relation) => {
                Ok(Treatment::Lemma)
            }
            Item::Observer if self.program.premises.between == Some(relation) => {
                Ok(Treatment::Ring)
            }
            Item::Observer => self.add_rule(rule, Viewpoint::Observer),
            Item::Rule => self.add_rule(rule, Viewpoint::Node),
            Item::Fact(When::Always) if self.is_located_static_view(relation) => {
                let location = self.rules.predicates[relation].classes[0];
                self.classes.unify(location, NODES);
                self.add_fact(rule, When::Always)
            }
            // Such a fact belongs to a step of a node, whereas the predicate of an observer is
            // about snapshots.
            Item::Fact(_) | Item::FactWithBody if self.program.is_observer(relation) => {
                Err(TranslationError::FactOfObserver)
            }
            Item::Fact(when) => self.add_fact(rule, when),
            Item::FactWithBody => self.add_fact_with_body(rule),
        };

        let head = self.head_predicate(relation);
        match treatment {
            Ok(Treatment::Clauses | Treatment::Lemma | Treatment::Ring) => {}
            Ok(Treatment::Persistence) => self.rules.predicates[head].is_kept = true,
            Err(reason) => self.leave_out(relation, rule.span, reason),
        }
    }

    /// Whether a relation is an observer with a location, and the same in all snapshots.
    fn is_located_static_view(&self, relation: RelationId) -> bool {
        self.program.is_observer(relation)
            && self.rules.predicates[relation].is_static()
            && !self.program.is_unlocated(relation)
    }

    /// Lets a relation have any facts, because the item at `span` has no translation.
    fn leave_out(&mut self, relation: RelationId, span: Span, reason: TranslationError) {
        let head = self.head_predicate(relation);
        let predicate = &mut self.rules.predicates[head];
        predicate.kind = PredicateKind::Arbitrary;
        // The item might copy a counter, which no clause would show, so a relation that changes
        // must be assumed to get infinitely many different facts.
        predicate.is_endless = predicate.time != TimeDomain::Static;
        self.rules.untranslated.push(UntranslatedItem { span, reason, relation: Some(relation) });
    }

    fn add_rule(
        &mut self,
        rule: &Rule,
        viewpoint: Viewpoint,
    ) -> Result<Treatment, TranslationError> {
        let program = self.program;
        let relation = rule.head.relation;
        let is_observer = viewpoint == Viewpoint::Observer;

        let is_lost_in_restart = self.rules.restarts.is_some()
            && !is_observer
            && rule.kind == RuleKind::Inductive
            && !program.is_durable(relation);
        let is_at_every_node = !matches!(rule.location, Some(Term::Constant(_)));
        let keeps_all_facts = !is_observer && rule.is_exact_persistence() && is_at_every_node;
        if keeps_all_facts && !is_lost_in_restart {
            return Ok(Treatment::Persistence);
        }

        let cancels_timer = program.cancellation(relation).is_some();
        // A cancellation holds in the step that derives it. History needs no `@next` clause either,
        // because its predicate is marked as kept.
        let kind = if is_observer || cancels_timer { RuleKind::Deductive } else { rule.kind };
        if kind == RuleKind::Async {
            self.declare_arrival(relation)?;
        }

        let offers_input = program.input_rule(relation).is_some();
        let ignored = if offers_input { self.changed_by_inputs() } else { BTreeSet::new() };
        let is_history_rule = is_observer && rule.kind == RuleKind::Inductive;
        let head_time = self.rules.predicates[self.head_predicate(relation)].time;
        let body_time = if is_history_rule { TimeDomain::Local } else { head_time };

        let first_clause = self.rules.clauses.len();
        let mut builder = ClauseBuilder::new(self, rule, body_time, viewpoint);
        builder.read_body_without(&ignored)?;
        if is_lost_in_restart {
            builder.require_no_restart();
        }
        if program.is_switched_off(rule) {
            builder.literals.push(ClauseLiteral::Test(SmtTerm::truth(false)));
        }
        builder.add_clauses(kind, None)?;

        if self.is_redundant(rule) {
            // Projections have no span, and stay because later rules may share them.
            let added = self.rules.clauses.split_off(first_clause);
            self.rules.clauses.extend(added.into_iter().filter(|clause| clause.span.is_none()));
        }
        Ok(Treatment::Clauses)
    }

    /// Whether a rule is switched off, and is not needed to tell that nodes store or send its
    /// relation. Without its clauses, it adds no dependencies.
    fn is_redundant(&self, rule: &Rule) -> bool {
        let program = self.program;
        let mut others = program.rules_deriving(rule.head.relation);
        program.is_switched_off(rule)
            && (rule.kind == RuleKind::Deductive
                || others.any(|other| other.kind == rule.kind && !program.is_switched_off(other)))
    }

    /// Records what the `@async` rules of a relation do.
    fn declare_arrival(&mut self, relation: RelationId) -> Result<(), TranslationError> {
        let program = self.program;
        let input_rule =
            program.input_rule(relation).map(|index| &program.environment.inputs[index]);
        let arrival = match input_rule {
            Some(_) => ArrivalKind::Offer,
            None if program.is_timer(relation) => ArrivalKind::Timer,
            None => ArrivalKind::Message,
        };

        let head = self.head_predicate(relation);
        let predicate = &mut self.rules.predicates[head];
        if predicate.is_part && arrival != ArrivalKind::Message {
            return Err(TranslationError::MergingTimerOrInput);
        }
        predicate.arrival = Some(arrival);
        predicate.ends = input_rule.is_some_and(|rule| rule.limit.is_some());
        Ok(())
    }

    /// Whether a rule is that of a lemma, and reads no snapshot.
    fn is_lemma_about_runs(&self, rule: &Rule) -> bool {
        let program = self.program;
        let is_lemma = program.properties.iter().any(|property| {
            property.relation == rule.head.relation && property.promise == Some(Promise::Lemma)
        });
        let needs_snapshot = |relation: RelationId| {
            program.is_observer(relation)
                && !program.is_history(relation)
                && !program.is_built_in(relation)
                && Some(relation) != program.premises.between
        };
        is_lemma && !rule.reads().any(needs_snapshot)
    }

    /// If a rule offers an input, adds the predicate [`enabled`](rules::Predicate::enabled) with
    /// its whole body. If that body has no translation, the input may come at any time.
    fn add_input_guard(&mut self, rule: &Rule) {
        let offer = predicate_of(rule.head.relation);
        if self.rules[offer].arrival != Some(ArrivalKind::Offer) {
            return;
        }

        // Translate the rule again, and then give the new clauses another head.
        let first_clause = self.rules.clauses.len();
        let mut builder = ClauseBuilder::new(self, rule, TimeDomain::Local, Viewpoint::Node);
        let Ok(()) = builder.read_body() else { return };
        let Ok(()) = builder.add_clauses(RuleKind::Deductive, None) else { return };

        let name = format!("{}.enabled", self.rules[offer].name);
        let classes = self.rules[offer].classes.clone();
        let is_located = true;
        let enabled = self.add_predicate(
            &name,
            TimeDomain::Local,
            is_located,
            PredicateKind::Derived,
            classes,
        );
        for clause in &mut self.rules.clauses[first_clause..] {
            if clause.head.predicate == offer {
                clause.head.predicate = enabled;
            }
        }
        self.rules.predicates[offer].enabled = Some(enabled);
    }

    /// Returns the relations whose facts in a step can depend on the input that it takes.
    fn changed_by_inputs(&self) -> BTreeSet<RelationId> {
        let mut changed: BTreeSet<RelationId> =
            self.program.environment.inputs.iter().map(|rule| rule.offer).collect();
        loop {
            let propagates_change = |rule: &&Rule| {
                rule.kind == RuleKind::Deductive
                    && !changed.contains(&rule.head.relation)
                    && rule.reads().any(|relation| changed.contains(&relation))
            };
            let Some(rule) = self.program.rules.iter().find(propagates_change) else {
                return changed;
            };
            changed.insert(rule.head.relation);
        }
    }

    fn add_fact(&mut self, rule: &Rule, when: When) -> Result<Treatment, TranslationError> {
        let first_clause = self.rules.clauses.len();
        let time = self.rules.predicates[predicate_of(rule.head.relation)].time;
        let step = match when {
            When::Step(step) => Some(step),
            When::Always => None,
        };
        let mut builder = ClauseBuilder::new(self, rule, time, Viewpoint::Node);
        builder.read_body()?;
        builder.add_clauses(RuleKind::Deductive, step)?;
        self.repeat_after_restart(first_clause, rule.head.relation);
        Ok(Treatment::Clauses)
    }

    fn add_fact_with_body(&mut self, rule: &Rule) -> Result<Treatment, TranslationError> {
        let first_clause = self.rules.clauses.len();
        let is_normalized = self.program.relation(rule.head.relation).normalised;
        let mut builder = ClauseBuilder::new(self, rule, TimeDomain::Static, Viewpoint::Observer);
        builder.read_body()?;
        // A normalized relation keeps these facts forever.
        let step = if is_normalized { None } else { Some(1) };
        builder.add_clauses(RuleKind::Deductive, step)?;
        self.repeat_after_restart(first_clause, rule.head.relation);
        Ok(Treatment::Clauses)
    }

    /// If a restart resets `relation` to its initial facts, adds `r(0) :- restarted()` for each
    /// clause such as `r(0)@1`, from the index `first_clause` on.
    fn repeat_after_restart(&mut self, first_clause: usize, relation: RelationId) {
        let Some(restarted) = self.rules.restarted else { return };
        if !self.program.reinitializes_on_restart(relation) {
            return;
        }
        for index in first_clause..self.rules.clauses.len() {
            if self.rules.clauses[index].step == Some(1) {
                let mut clause = self.rules.clauses[index].clone();
                let arguments = clause.location.iter().cloned().collect();
                clause
                    .body
                    .push(ClauseLiteral::Positive(ClauseAtom { predicate: restarted, arguments }));
                clause.step = None;
                self.rules.clauses.push(clause);
            }
        }
    }
}
