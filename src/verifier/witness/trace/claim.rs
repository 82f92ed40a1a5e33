//! States what the runs show, as conditions that reasons can explain.
//!
//! For example, if a run violates `never two`, whose rule finds two nodes with `leader()`, the
//! *claim* quotes that rule and has the *conditions* "a has leader" and "b has leader". Each of
//! them becomes a *topic*, under which the trace lists its reasons.
//!
//! A *stored* relation is carried from step to step, an *event* holds only in a step that handles a
//! message, timer or input, and a *view* follows from stored facts. A *snapshot* has the facts of
//! all nodes.

use super::clauses::{BodyFailure, Clause, Clauses, Literal};
use super::decision::outcomes;
use super::explanation::{Explanation, Presence};
use super::facts::{Located, first_match, ground_fact, has_match, matching};
use super::steps::Run;
use super::support::{Derivation, Scope};
use super::words::distinct;
use crate::provenance::FactPattern;
use dedalus::program::outcome::{EXTRA, StatedOutcome};
use dedalus::program::{Fact, LocatedFact, Program, Promise, Property, RelationId, Value};
use dedalus::source::Span;
use itertools::Itertools;
use semantics::eval::naive::Binding;
use semantics::snapshot::located;

/// The index of the run that violates a property. Only a divergence has a second one.
pub(super) const ONLY_RUN: usize = 0;

/// The number of matches of a comprehension that a claim lists.
const MAX_ELEMENTS: usize = 3;

/// What the runs of a trace show.
#[derive(Default)]
pub(crate) struct Claim {
    /// The rule of the property, if there is one to quote.
    pub rule: Option<Span>,
    /// The conditions, as text.
    pub conditions: Vec<String>,
    /// The facts that the conditions are about.
    pub patterns: Vec<FactPattern>,
    /// The nodes that the conditions are about.
    pub nodes: Vec<Value>,
    /// The relations of the conditions, and the stored ones behind them.
    pub watched: Vec<RelationId>,
    /// The facts that the conditions spell out.
    pub stated: Vec<Fact>,
    /// Whether the conditions hold forever or infinitely often, as opposed to at one moment.
    pub is_lasting: bool,
    /// Whether a `finally` or `converge` property is violated.
    pub is_liveness: bool,
    /// The facts that hold but should not.
    pub unwanted: Vec<UnwantedFact>,
    /// The facts that should hold but do not.
    pub wanted: Vec<WantedFact>,
    /// The values that the tests of the property compare.
    pub compared: Vec<Value>,
    /// If the relation of a `finally` is false, the conditions of the rule that comes closest to
    /// deriving it.
    pub closest: Option<Box<Claim>>,
}

pub(crate) struct UnwantedFact {
    /// An index into [`Explanation::topics`].
    pub topic: usize,
    pub fact: Fact,
}

pub(crate) struct WantedFact {
    /// An index into [`Explanation::topics`].
    pub topic: usize,
    pub pattern: FactPattern,
}

/// How a condition relates a node to a fact.
#[derive(Clone, Copy)]
enum Verb {
    Has,
    Had,
    HasNo,
    HadNo,
}

impl Claim {
    /// States the claim, and adds its topics to the explanation.
    pub(crate) fn formulate(explanation: &mut Explanation<'_>) -> Claim {
        let Explanation { clauses, runs, .. } = *explanation;
        let mut builder = ClaimBuilder { clauses, runs, explanation, claim: Claim::default() };
        match (runs[0].recorded.property, runs[0].recorded.fact) {
            (Some((property, _)), _) => builder.state_violation(property),
            (_, Some(fact)) if runs.len() == 2 => builder.state_divergence(fact),
            _ => return Claim::none(clauses),
        }
        builder.finish()
    }

    /// Returns the claim of a run that shows nothing in particular. It watches all stored
    /// relations, starting with those that the goals read.
    pub(super) fn none(clauses: &Clauses<'_>) -> Claim {
        let program = clauses.program;
        let goals = program
            .stated_properties()
            .map(|property| property.relation)
            .chain(program.outputs.iter().copied());
        let read = goals.flat_map(|goal| {
            if clauses.is_stored(goal) { vec![goal] } else { clauses.dependencies(goal) }
        });

        let mut watched = distinct(read.chain(clauses.stored.iter().copied()));
        watched.retain(|&id| clauses.is_stored(id) && !clauses.is_observer(id));
        Claim { watched, ..Claim::default() }
    }
}

struct ClaimBuilder<'e, 'a> {
    clauses: &'a Clauses<'a>,
    runs: &'a [Run<'a>],
    explanation: &'e mut Explanation<'a>,
    claim: Claim,
}

impl<'a> ClaimBuilder<'_, 'a> {
    /// Works out which relations to watch, and says so if the conditions may hold in only a part of
    /// the loop.
    fn finish(self) -> Claim {
        let ClaimBuilder { clauses, runs, mut claim, .. } = self;
        let mentioned = claim.patterns.iter().map(|pattern| pattern.relation);
        let views = mentioned.clone().filter(|&id| !clauses.is_stored(id));
        let dependencies: Vec<RelationId> =
            views.flat_map(|view| clauses.dependencies(view)).collect();
        let stored = dependencies.iter().copied().filter(|&id| clauses.is_stored(id));
        claim.watched.extend(distinct(mentioned.chain(stored)));
        claim.watched.retain(|&id| !clauses.is_generated(id) && !clauses.is_observer(id));

        claim.conditions = distinct(claim.conditions);
        if claim.is_lasting
            && let [run] = runs
        {
            let reads_event = dependencies.iter().any(|&id| clauses.is_event(id));
            let is_loop_busy = run.loop_steps().any(|step| !step.is_idle());
            if run.loop_changes_state() || (reads_event && is_loop_busy) {
                claim.conditions.push("this recurs in each repetition of the loop".to_string());
            }
        }
        claim
    }

    /// States that only the first of two runs ends with the contested fact.
    fn state_divergence(&mut self, contested: &LocatedFact) {
        let ClaimBuilder { clauses, runs, .. } = *self;
        let fact = located(clauses.program, contested.node, &contested.fact);
        self.claim.is_lasting = true;

        // If only one run has a fault, the other needs no reasons.
        let has_faults = [runs[0].has_faults(), runs[1].has_faults()];
        if has_faults != [false, true] {
            self.add_present(0, runs[0].snapshot(), &fact);
        }
        if has_faults != [true, false] {
            self.add_absent(1, FactPattern::from_fact(&fact));
        }

        // The topics remain, but a single sentence replaces their conditions.
        let [with, without] = outcomes(clauses, runs, &fact);
        self.claim.conditions = vec![format!("In run A, {with}, but in run B, {without}.")];
    }

    /// States why the relation of a property is true, or false, in the last snapshot.
    fn state_violation(&mut self, property: Property) {
        let clauses = self.clauses;
        let run = &self.runs[ONLY_RUN];
        self.claim.is_liveness = property.kind.is_eventual();
        self.claim.is_lasting = self.claim.is_liveness;

        let pattern = clauses.wildcard(property.relation, None);
        let Some(fact) = first_match(&run.final_facts, &pattern) else {
            self.add_absent(ONLY_RUN, pattern.clone());
            if self.claim.is_liveness {
                self.add_closest_rule(&pattern);
            }
            return;
        };

        if let Some(outcome) = clauses.program.stated_outcome(property.relation) {
            self.add_difference(outcome, fact);
        } else if let Some((scope, derivation)) = self.derivation(fact)
            && !clauses.is_stored(fact.relation)
        {
            if matches!(property.promise, None | Some(Promise::Lemma)) {
                self.claim.rule = Some(derivation.clause.span);
            }
            self.add_body(scope, &derivation);
        } else if clauses.is_generated(fact.relation) {
            self.claim.rule = Some(property.span);
        } else {
            self.add_present(ONLY_RUN, run.snapshot(), fact);
        }
    }

    /// Adds the condition that an output has a row too many, or lacks one. What is expected needs
    /// no reasons, since no run changes it.
    fn add_difference(&mut self, outcome: &StatedOutcome, difference: &Fact) {
        let [node, kind, row @ ..] = &difference.values[..] else {
            unreachable!("internal error: a difference without its kind")
        };
        let fact = Fact { relation: outcome.output, values: [&[*node], row].concat().into() };
        if *kind == Value::Int(EXTRA) {
            self.add_present(ONLY_RUN, self.runs[ONLY_RUN].snapshot(), &fact);
        } else {
            self.add_absent(ONLY_RUN, FactPattern::from_fact(&fact));
        }
    }

    /// Cites the rule that comes closest to deriving a missing fact from the snapshot, with the
    /// condition that fails.
    fn add_closest_rule(&mut self, wanted: &FactPattern) {
        let ClaimBuilder { clauses, runs, .. } = *self;
        let run = &runs[ONLY_RUN];
        let rules = || clauses.with_head(wanted.relation);
        if clauses.is_generated(wanted.relation) || !rules().all(Clause::observes) {
            return;
        }

        let failures = rules()
            .filter_map(|clause| Some((clause, clauses.failure(run.snapshot(), clause, wanted)?)));
        // Of rules that get equally far, prefer one that does not fail at a crashed node.
        let furthest = failures.max_by_key(|(clause, failure)| {
            let atom = clause.body[failure.guard_index].pattern(&failure.bindings[0]);
            let node = atom.and_then(|atom| atom.location());
            let is_running = node.is_none_or(|node| !run.has_crashed(node));
            (failure.guard_index, is_running)
        });
        let Some((clause, BodyFailure { guard_index, bindings })) = furthest else { return };

        let claim = Claim { is_liveness: true, is_lasting: true, ..Claim::default() };
        let mut builder = ClaimBuilder { clauses, runs, explanation: self.explanation, claim };
        builder.add_literals(run.snapshot(), clause, &clause.body[..guard_index], &bindings[0]);
        builder.add_failure(clause, &clause.body[guard_index], &bindings[0]);
        let mut closest = builder.claim;

        let count = distinct(rules().map(|rule| rule.span)).len();
        if count > 1 {
            let remark = format!("none of its {count} rules gets further than this one");
            self.claim.conditions.push(remark);
        }
        self.claim.rule = Some(clause.span);
        self.claim.conditions.append(&mut closest.conditions);
        self.claim.stated.append(&mut closest.stated);
        self.claim.closest = Some(Box::new(closest));
    }

    /// Adds the conditions that make a literal false in the last snapshot.
    fn add_failure(&mut self, clause: &Clause, literal: &Literal, binding: &Binding) {
        let clauses = self.clauses;
        let run = &self.runs[ONLY_RUN];
        let Some(pattern) = literal.pattern(binding) else {
            self.record_compared(literal, binding);
            let operands = clauses.show_operands(clause, literal, binding);
            if !operands.is_empty() {
                let test = clauses.quote(literal.span()).text;
                self.claim.conditions.push(format!("{test} fails with {operands}"));
            }
            return;
        };

        let counterexample = clauses.show_counterexample(run.snapshot(), clause, literal, binding);
        if !counterexample.is_empty() {
            let quantifier = clauses.quote(literal.span()).text;
            self.claim.conditions.push(format!("{quantifier} fails for {counterexample}"));
        }

        let is_generated = clauses.is_generated(pattern.relation);
        if let Some(blocker) = first_match(&run.final_facts, &pattern) {
            if !is_generated {
                self.add_present(ONLY_RUN, run.snapshot(), blocker);
            }
            if let Some((scope, derivation)) = self.derivation(blocker)
                && derivation.clause.observes()
            {
                self.add_body(scope, &derivation);
            }
        } else if let Some(node) = pattern.location()
            && run.has_crashed(node)
        {
            self.claim.conditions.push(format!("{} has crashed", clauses.program.show_value(node)));
        } else if !is_generated {
            self.add_absent(ONLY_RUN, pattern);
        }
    }

    fn record_compared(&mut self, test: &Literal, binding: &Binding) {
        let values = test.variables().into_iter().filter_map(|variable| binding[variable]);
        self.claim.compared.extend(values);
    }

    /// Returns how a fact of the last snapshot is derived: from the snapshot, or else in the latest
    /// step that has it. For an event, that step is tried first.
    fn derivation(&self, fact: &Fact) -> Option<(Scope<'a>, Derivation<'a>)> {
        let run = &self.runs[ONLY_RUN];
        let latest_step = run.latest_with(fact).map(|step| run.scope(step));
        let mut scopes = Vec::new();
        if self.clauses.is_event(fact.relation) {
            scopes.extend(latest_step);
        }
        scopes.push(run.snapshot());
        scopes.extend(latest_step);
        scopes.into_iter().find_map(|scope| Some((scope, self.clauses.deduction(scope, fact)?)))
    }

    fn add_body(&mut self, scope: Scope<'_>, derivation: &Derivation<'_>) {
        let Derivation { clause, bindings } = derivation;
        self.add_literals(scope, clause, &clause.body, &bindings[0]);
    }

    /// Adds conditions for some literals of a clause that hold, in the order of the text.
    fn add_literals(
        &mut self,
        scope: Scope<'_>,
        clause: &Clause,
        literals: &[Literal],
        binding: &Binding,
    ) {
        let clauses = self.clauses;
        let is_static = clauses.program.static_relations();
        for literal in literals.iter().sorted_by_key(|literal| literal.span().start) {
            let Some(pattern) = literal.pattern(binding) else {
                self.add_test(clause, literal, binding);
                continue;
            };
            let relation = users_relation(clauses.program, pattern.relation);
            let fact =
                if literal.is_positive() { first_match(scope.facts, &pattern) } else { None };
            let is_constant = is_static[relation] && !clauses.is_observer(relation);
            let is_generated = clauses.is_generated(relation);

            if is_constant {
                if !is_generated && let Some(fact) = fact {
                    self.add_constant(&pattern, fact);
                }
                continue;
            }
            match fact {
                Some(fact) if clauses.program.is_comprehension_value(relation) => {
                    self.add_elements(fact, literal.span());
                }
                Some(fact) if is_generated => {
                    if let Some((scope, derivation)) = self.derivation(fact) {
                        self.add_body(scope, &derivation);
                    }
                }
                Some(fact) => self.add_atom(scope, &pattern, &Fact { relation, ..fact.clone() }),
                None if is_generated => self.add_generated_negation(clause, literal, pattern),
                None => self.add_absent(ONLY_RUN, FactPattern { relation, ..pattern }),
            }
        }
    }

    /// Adds the conditions that give a comprehension its first elements. `value` is the generated
    /// fact with its value, and `span` its position.
    fn add_elements(&mut self, value: &Fact, span: Span) {
        let clauses = self.clauses;
        // Even an empty comprehension decides which relations the trace watches.
        self.claim.patterns.push(FactPattern::from_fact(value));

        let Some((scope, derivation)) = self.derivation(value) else { return };
        let mut atoms = derivation.clause.positive_atoms();
        let elements = atoms.find_map(|atom| {
            let pattern = atom.pattern(&derivation.bindings[0])?;
            if !clauses.program.collects_elements(pattern.relation) {
                return None;
            }
            clauses.deduction(scope, first_match(scope.facts, &pattern)?)
        });
        let Some(Derivation { clause, bindings }) = elements else { return };

        // The other literals repeat those of the enclosing body.
        let is_inside = |literal: &&Literal| literal.span().starts_within(span);
        for binding in bindings.iter().take(MAX_ELEMENTS) {
            for atom in clause.positive_atoms().filter(is_inside) {
                self.add_literals(scope, clause, std::slice::from_ref(atom), binding);
            }
        }
    }

    /// Adds a condition such as `N > 2 with N = 3`, unless the facts of other conditions already
    /// show its operands.
    fn add_test(&mut self, clause: &Clause, test: &Literal, binding: &Binding) {
        self.record_compared(test, binding);
        let text = self.clauses.quote(test.span()).text;
        let operands = self.clauses.show_operands(clause, test, binding);
        let is_in_fact = |variable| {
            let mut atoms = clause.positive_atoms().filter(|atom| atom.binds().contains(&variable));
            atoms.any(|atom| atom.relation().is_some_and(|read| !self.clauses.is_generated(read)))
        };
        let is_news = !operands.is_empty() && !test.variables().into_iter().all(is_in_fact);
        if clause.is_quotable && is_news {
            self.claim.conditions.push(format!("{text} with {operands}"));
        }
    }

    /// Mentions the constant fact that an atom matches, unless the atom only tests a role such as
    /// `peer(b)`.
    fn add_constant(&mut self, atom: &FactPattern, fact: &Fact) {
        let clauses = self.clauses;
        let is_node = |&value: &Value| clauses.program.node_of(value).is_some();
        let is_role = atom.arguments().iter().flatten().all(is_node);
        if !is_role {
            let node = clauses.show_location(fact);
            self.claim.conditions.push(format!("{node} has {}", clauses.show_fact(fact)));
        }
    }

    /// Adds the fact that a positive atom matches.
    fn add_atom(&mut self, scope: Scope<'_>, atom: &FactPattern, fact: &Fact) {
        let arguments = atom.arguments();
        let has_only_wildcards = !arguments.is_empty() && arguments.iter().all(Option::is_none);
        if self.claim.is_lasting && !self.claim.nodes.is_empty() && has_only_wildcards {
            // An atom such as `clock(#B, _)` only picks a further node, so it needs no reasons.
            self.add_condition(ONLY_RUN, &FactPattern::from_fact(fact), Verb::Has);
        } else {
            self.add_present(ONLY_RUN, scope, fact);
        }
    }

    /// Quotes a shorthand such as `forall`, which has become the negation of a generated relation.
    fn add_generated_negation(&mut self, clause: &Clause, literal: &Literal, pattern: FactPattern) {
        if clause.is_quotable {
            let text = self.clauses.quote(literal.span()).text;
            let topic = self.explanation.start_topic(ONLY_RUN, &text, Presence::Present);
            self.claim.wanted.push(WantedFact { topic, pattern: pattern.clone() });
            self.claim.conditions.push(text);
        }
        self.claim.patterns.push(pattern);
    }

    /// Adds a condition, and returns the index of its topic.
    fn add_condition(&mut self, run_index: usize, pattern: &FactPattern, verb: Verb) -> usize {
        let program = self.clauses.program;
        let holds = matches!(verb, Verb::Has | Verb::Had);
        let is_about_crash = program.environment.crashed == Some(pattern.relation);
        let verb = match verb {
            Verb::Has => "has",
            Verb::Had => "had",
            Verb::HasNo | Verb::HadNo if is_about_crash => "has not",
            Verb::HasNo => "has no",
            Verb::HadNo => "had no",
        };

        let what = self.clauses.show_pattern(pattern);
        let condition = if program.is_unlocated(pattern.relation) {
            format!("{what} is {holds}")
        } else if let Some(node) = pattern.location() {
            self.claim.nodes.push(node);
            format!("{} {verb} {what}", program.show_value(node))
        } else {
            format!("no node has {what}")
        };

        let presence = if holds { Presence::Present } else { Presence::Absent };
        let topic = self.explanation.start_topic(run_index, &condition, presence);
        self.claim.conditions.push(condition);
        if holds {
            self.claim.stated.extend(ground_fact(pattern));
        }
        self.claim.patterns.push(pattern.clone());
        topic
    }

    /// Adds the condition that no fact matches a pattern.
    fn add_absent(&mut self, run_index: usize, pattern: FactPattern) {
        let clauses = self.clauses;
        let run = &self.runs[run_index];
        let follows_same_row = self.claim.patterns.last().is_some_and(|previous| {
            previous.relation == pattern.relation
                && previous.arguments() == pattern.arguments()
                && previous.location().is_some()
        });

        // If the rule also reads an event, the fact only had to be absent in the step of that
        // event. That step may itself store the fact, in which case we say "had no".
        let verb = if has_match(&run.final_facts, &pattern) { Verb::HadNo } else { Verb::HasNo };
        let topic = self.add_condition(run_index, &pattern, verb);

        // After "a has term(1)", "b has term(2) instead" is more informative than "b has no
        // term(1)".
        if follows_same_row
            && let Some(rival) = self.rival(run, &pattern)
            && let Some(condition) = self.claim.conditions.last_mut()
        {
            let node = clauses.show_location(rival);
            *condition = format!("{node} has {} instead", clauses.show_fact(rival));
            self.claim.stated.push(rival.clone());
        }
        self.claim.wanted.push(WantedFact { topic, pattern });
    }

    /// Returns the fact with the same key or group that a run ends with in place of a missing one.
    fn rival(&self, run: &'a Run<'a>, missing: &FactPattern) -> Option<&'a Fact> {
        let fact = ground_fact(missing)?;
        let slot = self.clauses.aggregate_group(&fact).unwrap_or_else(|| self.clauses.slot(&fact));
        matching(&run.final_facts, &slot).find(|rival| !missing.matches(rival))
    }

    /// Adds the condition that a fact holds.
    fn add_present(&mut self, run_index: usize, scope: Scope<'_>, fact: &Fact) {
        let verb = if scope.facts.contains(fact) { Verb::Has } else { Verb::Had };
        let topic = self.add_condition(run_index, &FactPattern::from_fact(fact), verb);
        self.claim.unwanted.push(UnwantedFact { topic, fact: fact.clone() });
    }
}

/// Lemmas and premises read generated copies of the user's relations. Returns the original of such
/// a copy, and any other relation unchanged.
fn users_relation(program: &Program, relation: RelationId) -> RelationId {
    match program.premises.seen.iter().find(|(copy, _)| *copy == relation) {
        Some(&(_, original)) => original,
        None => program.original(relation),
    }
}
