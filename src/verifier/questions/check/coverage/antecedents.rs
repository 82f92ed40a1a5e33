//! Derives from the rules of a property what must happen before it can be violated.
//!
//! `never lost() :- acked(X), notin stored(X);` combines two things, and says nothing unless some
//! run has a fact of `acked`. That atom is an *antecedent*. In contrast, the body of
//! `never fails() :- reply(failed);` is the bad event itself, which is meant never to happen. Its
//! only antecedent is that there are replies at all. In `never stale() :- wrote(K), missed(K);`,
//! either atom may be the bad event. So only one of them has to be true in some run, but the rules
//! must make both possible. A property is untested if each of its rules has an
//! antecedent that fails.
//!
//! Any violation makes the antecedents of some rule true, since they are positive atoms that its
//! derivation needs, perhaps with fewer constraints. So an untested property cannot fail.

use super::{Depth, Subject};
use crate::check::vacuous::rules::{
    contributing_rules, forbidden_relations, initial_state_updates, is_off_on_purpose,
    isolate_atom, switched_off_relations,
};
use crate::view::scope::on_one_line;
use dedalus::aggregate::AggregateFunction;
use dedalus::program::{
    Atom, Condition, Expr, HeadTerm, HelperKind, Program, Property, PropertyKind, RelationId, Rule,
    RuleKind, Term, Value, scalar,
};
use dedalus::source::Span;
use itertools::Itertools;
use model::PossibleFacts;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use syntax::ready_made;
use verify::probe::BodyTruth;

/// After this many relations, the rules of a property count as tested without a look at them.
const MAX_EXPANSIONS: usize = 256;

/// Something that a violation needs.
pub(super) struct Antecedent {
    /// A rule whose body is true when it happens.
    probe: Rule,
    /// Whether it only has to be possible, as far as the rules tell.
    pub may_be_bad: bool,
    /// The relation that it reads.
    pub relation: RelationId,
    /// The atom or declaration that needs it.
    pub span: Span,
    /// The clause that says that it never happens.
    pub reason: String,
}

/// A positive formula over the indices of antecedents.
#[derive(Clone)]
enum Need {
    Antecedent(usize),
    /// True if it has no parts.
    All(Vec<Need>),
    /// Has at least one part.
    Any(Vec<Need>),
}

const NOTHING: Need = Need::All(Vec::new());

/// What must happen for a property to be put to the test.
pub(super) struct Needs {
    antecedents: Vec<Antecedent>,
    formula: Need,
}

impl Needs {
    /// Finds out for each antecedent whether it is ever true. One that may be the bad event counts
    /// as true if it is possible.
    pub(super) fn truths(&self, subject: &Subject<'_>) -> Vec<(&Antecedent, BodyTruth)> {
        let needed = self.antecedents.iter().filter(|antecedent| !antecedent.may_be_bad);
        let probes = Vec::from_iter(needed.map(|antecedent| antecedent.probe.clone()));
        let mut probed = subject.truths(&probes).into_iter();
        let possible = LazyCell::new(|| PossibleFacts::of(subject.program));

        let mut truths = Vec::new();
        for antecedent in &self.antecedents {
            let truth = if !antecedent.may_be_bad {
                probed.next().expect("a truth for each probe")
            } else if possible.may_fire(&antecedent.probe) {
                BodyTruth::Sometimes(0)
            } else {
                BodyTruth::Never
            };
            truths.push((antecedent, truth));
        }
        truths
    }

    /// Returns the first antecedent to blame if the formula is false, given the probes that fail.
    pub(super) fn first_failure(&self, fails: impl Fn(usize) -> bool) -> Option<&Antecedent> {
        fn blame(need: &Need, fails: &impl Fn(usize) -> bool) -> Option<usize> {
            match need {
                Need::Antecedent(index) => fails(*index).then_some(*index),
                Need::All(parts) => parts.iter().find_map(|part| blame(part, fails)),
                Need::Any(parts) => {
                    let blamed: Option<Vec<_>> = parts.iter().map(|it| blame(it, fails)).collect();
                    blamed?.first().copied()
                }
            }
        }
        blame(&self.formula, &fails).map(|index| &self.antecedents[index])
    }
}

/// What a property says about the facts that an atom matches.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// There must be none.
    Forbidden,
    /// There may be some, but they must go away.
    Transient,
    /// They are fine, unless something else is true too.
    Premise,
}

/// Returns what must happen for a `never`, `finally` or `finally never` to be put to the test.
pub(super) fn of_property(subject: &Subject<'_>, property: &Property) -> Needs {
    let program = subject.program;
    let invariants = program.invariants();
    let declared = program.stated_properties();
    let mut finder = NeedFinder {
        subject,
        program,
        is_static: program.static_relations_and_views(),
        forbidden: forbidden_relations(program, invariants),
        switched_off: switched_off_relations(program, |rule| is_off_on_purpose(program, rule)),
        is_only_goal: !program.outputs_declared && declared.count() == 1,
        hides_crashed_nodes: program.faults.crashes > 0 && property.kind.is_eventual(),
        antecedents: Vec::new(),
        path: Vec::new(),
        expansions: 0,
    };

    let formula = if let Some(convergence) = program.convergence(property.relation) {
        finder.any_fact(convergence.relation, property.span)
    } else if is_consistency_model(program, property) {
        finder.operations(property.span)
    } else {
        match property.kind {
            PropertyKind::Never => {
                finder.relation(property.relation, Role::Forbidden, property.span)
            }
            PropertyKind::FinallyNever => {
                finder.relation(property.relation, Role::Transient, property.span)
            }
            PropertyKind::Finally => finder.absences(property.relation, Role::Transient),
            PropertyKind::Reachable => NOTHING,
        }
    };
    Needs { antecedents: finder.antecedents, formula }
}

/// Returns whether a property is a ready-made one about reads and writes, with no further rules.
fn is_consistency_model(program: &Program, property: &Property) -> bool {
    ready_made::CONSISTENCY_MODELS.contains(&program.relation(property.relation).name.as_str())
        && program.rules_deriving(property.relation).all(|rule| rule.origin.is_ready_made)
}

/// Returns a rule whose body is true if a relation has any fact.
pub(super) fn any_fact_probe(program: &Program, relation: RelationId, span: Span) -> Rule {
    let columns = program.relation(relation).arity + usize::from(program.is_observer(relation));
    let exact = program.merges(relation);
    let atom = Atom { relation, terms: vec![Term::Anonymous; columns], time: None, exact, span };
    Rule { positive: vec![atom], ..Rule::without_body(relation, Vec::new(), span) }
}

struct NeedFinder<'a> {
    subject: &'a Subject<'a>,
    program: &'a Program,
    is_static: Vec<bool>,
    /// The relations that an invariant forbids.
    forbidden: BTreeSet<RelationId>,
    /// The relations that a `const` keeps empty.
    switched_off: BTreeSet<RelationId>,
    /// Whether the program has no other goal, so that switching this one off leaves nothing.
    is_only_goal: bool,
    /// Whether observer rules see less than their probes do, and so may derive more.
    hides_crashed_nodes: bool,
    antecedents: Vec<Antecedent>,
    /// The relations whose rules are being examined.
    path: Vec<RelationId>,
    expansions: usize,
}

impl NeedFinder<'_> {
    /// Returns the needs of a relation, any fact of which has this role.
    fn relation(&mut self, id: RelationId, role: Role, span: Span) -> Need {
        let program = self.program;
        // Only a rule that records something is part of the property, and not one that acts.
        let is_part_of_property = |rule: &&Rule| match rule.kind {
            RuleKind::Deductive => true,
            RuleKind::Inductive if program.is_history(id) => true,
            RuleKind::Inductive => role == Role::Forbidden && !program.is_table(id),
            RuleKind::Async => false,
        };
        let mut rules = Vec::from_iter(program.rules_deriving(id));
        let has_facts = program.is_given_in_any_instance(id);
        if rules.is_empty() || has_facts || !rules.iter().all(is_part_of_property) {
            return if role == Role::Forbidden { NOTHING } else { self.any_fact(id, span) };
        }

        // A rule that needs its own head derives no first fact.
        rules.retain(|rule| rule.positive.iter().all(|atom| atom.relation != id));
        rules.retain(|rule| !is_off_on_purpose(program, rule));
        self.expansions += 1;
        if rules.is_empty() || self.path.contains(&id) || self.expansions > MAX_EXPANSIONS {
            return NOTHING;
        }
        self.path.push(id);
        let ways = rules.into_iter().map(|rule| self.rule(rule, role)).collect();
        self.path.pop();
        Need::Any(ways)
    }

    /// Returns the needs of a consistency model, which compares what reads return with what was
    /// written. Without writes, it could only notice an invented value.
    fn operations(&mut self, span: Span) -> Need {
        let program = self.program;
        let operations = ["ends_read", "begins_write"].map(|name| program.relation_named(name));
        let mut needs = Vec::new();
        for id in operations.into_iter().flatten() {
            let span = program.rules_deriving(id).next().map_or(span, |rule| rule.head.span);
            needs.push(self.any_fact(id, span));
        }
        Need::All(needs)
    }

    fn rule(&mut self, rule: &Rule, role: Role) -> Need {
        let program = self.program;
        // `notin crashed(#N)` only exempts some nodes.
        let is_awaited = |&id: &RelationId| {
            !self.is_static[id] && program.environment.crashed != Some(program.original(id))
        };
        let absent = Vec::from_iter(rule.negative.iter().map(|it| it.relation).filter(is_awaited));
        let (fixed, changing): (Vec<_>, Vec<_>) =
            rule.positive.iter().partition(|atom| self.is_static[atom.relation]);
        if changing.is_empty() && absent.is_empty() {
            return NOTHING;
        }

        let mut needs = Vec::from_iter(fixed.into_iter().map(|atom| self.premise(rule, atom)));
        needs.push(match (&changing[..], &absent[..]) {
            ([], &[awaited]) if role != Role::Premise => {
                self.absences(program.original(awaited), role)
            }
            ([], _) => NOTHING,
            ([atom], []) if role != Role::Premise => self.sole_atom(rule, atom, role),
            _ => self.join(rule, &changing),
        });
        Need::All(needs)
    }

    /// Returns the needs of the only changing atom of a body, whose facts have this role.
    fn sole_atom(&mut self, rule: &Rule, atom: &Atom, role: Role) -> Need {
        let id = self.program.original(atom.relation);
        if self.is_excused(id) || self.switched_off.contains(&id) {
            return NOTHING;
        }
        if self.program.is_helper(id) {
            return self.relation(id, role, atom.span);
        }

        let mut needs = vec![self.possible_location(rule, atom)];
        if self.tolerates_some_facts(rule, atom) {
            needs.extend([self.any_fact(id, atom.span), self.possible_update(id)]);
        } else {
            needs.push(self.relation(id, role, atom.span));
        }
        Need::All(needs)
    }

    /// Returns the need that an atom is read at a node at which the rules can put its relation.
    fn possible_location(&mut self, rule: &Rule, atom: &Atom) -> Need {
        let program = self.program;
        let id = program.original(atom.relation);
        let mut probe = isolate_atom(program, rule, atom);
        let Some(Term::Constant(node)) = probe.location else { return NOTHING };
        let has_switch =
            contributing_rules(program, id).iter().any(|rule| is_off_on_purpose(program, rule));
        let is_possible_anywhere =
            PossibleFacts::of(program).may_fire(&any_fact_probe(program, id, atom.span));
        if has_switch || !is_possible_anywhere {
            return NOTHING;
        }

        probe.positive[0].terms.fill(Term::Anonymous);
        let (node, name) = (program.show_value(node), program.source_name(id));
        let reason = format!("`{node}` never has a fact of `{name}`");
        self.add(Antecedent { probe, may_be_bad: true, relation: id, span: atom.span, reason })
    }

    /// Returns the need that state with initial facts can change, as far as the rules tell. It need
    /// not, because the update may be the bad event, as that of a counter of errors is.
    fn possible_update(&mut self, id: RelationId) -> Need {
        let Some(updates) = initial_state_updates(self.program, id) else { return NOTHING };
        let reason = format!("no rule ever updates `{}`", self.program.source_name(id));
        let antecedent = |rule: &Rule| Antecedent {
            probe: rule.clone(),
            may_be_bad: true,
            relation: id,
            span: rule.span,
            reason: reason.clone(),
        };
        Need::Any(updates.into_iter().map(|rule| self.add(antecedent(rule))).collect())
    }

    /// Returns the needs of the changing atoms of a body that combines several things. Any of them
    /// may be the bad event, unless it is the only positive one, or the body needs two such facts.
    fn join(&mut self, rule: &Rule, atoms: &[&Atom]) -> Need {
        let mut needs = Vec::new();
        let mut alternatives = Vec::new();
        for &atom in atoms {
            let id = self.program.original(atom.relation);
            let is_paired = atoms.iter().filter(|other| self.are_alike(atom, other)).count() > 1;
            let is_switched_off = self.switched_off.contains(&id);
            let is_sure_premise = is_paired || atoms.len() == 1;
            if self.is_fault(id) {
                // A fault is never the bad event.
                needs.push(self.any_fact(id, atom.span));
                alternatives.push(NOTHING);
            } else if self.forbidden.contains(&id)
                || is_switched_off && !(is_sure_premise && self.is_only_goal)
            {
                alternatives.push(NOTHING);
            } else if is_paired || is_switched_off {
                let need = self.premise(rule, atom);
                needs.push(need.clone());
                alternatives.push(need);
            } else {
                needs.push(self.possible_fact(rule, atom));
                let selects_rows = !is_sure_premise && self.has_constant(atom);
                alternatives.push(if selects_rows {
                    self.any_fact(id, atom.span)
                } else {
                    self.inlined(rule, atom)
                });
            }
        }
        needs.push(Need::Any(alternatives));
        Need::All(needs)
    }

    /// Returns whether two atoms differ only in their variables and locations.
    fn are_alike(&self, atom: &Atom, other: &Atom) -> bool {
        self.program.original(atom.relation) == self.program.original(other.relation)
            && self.constants(atom).eq(self.constants(other))
    }

    fn has_constant(&self, atom: &Atom) -> bool {
        self.constants(atom).any(|column| column.is_some())
    }

    /// Iterates over the columns of an atom, with the constants of those that have one.
    fn constants(&self, atom: &Atom) -> impl Iterator<Item = Option<Value>> {
        let arity = self.program.relation(self.program.original(atom.relation)).arity;
        atom.terms[atom.terms.len() - arity..].iter().map(|term| term.constant())
    }

    /// Like [`Self::premise`], but a view counts as the bodies of its rules, so that giving a name
    /// to a part of a body changes nothing.
    fn inlined(&mut self, rule: &Rule, atom: &Atom) -> Need {
        let id = self.program.original(atom.relation);
        let mut rules = self.program.rules_deriving(id).peekable();
        let is_view = rules.peek().is_some() && rules.all(|rule| rule.kind == RuleKind::Deductive);
        if is_view && !self.is_excused(id) {
            self.relation(id, Role::Premise, atom.span)
        } else {
            self.premise(rule, atom)
        }
    }

    /// Returns the need that an atom is true in some step.
    fn premise(&mut self, rule: &Rule, atom: &Atom) -> Need {
        let id = self.program.original(atom.relation);
        if self.is_excused(id) || self.is_static[id] && self.switched_off.contains(&id) {
            NOTHING
        } else if self.program.is_helper(id) {
            // What the author did not write explains nothing.
            self.relation(id, Role::Premise, atom.span)
        } else {
            self.matching_fact(rule, atom)
        }
    }

    /// Returns the need that the rules alone do not rule out an atom.
    fn possible_fact(&mut self, rule: &Rule, atom: &Atom) -> Need {
        let id = self.program.original(atom.relation);
        if self.is_excused(id) || self.program.is_helper(id) {
            return NOTHING;
        }
        let need = self.matching_fact(rule, atom);
        if let Need::Antecedent(index) = need {
            self.antecedents[index].may_be_bad = true;
        }
        need
    }

    fn is_fault(&self, id: RelationId) -> bool {
        let environment = &self.program.environment;
        [environment.crashed, environment.restarted].contains(&Some(id))
    }

    fn is_excused(&self, id: RelationId) -> bool {
        self.program.relation(id).builtin || self.program.is_comprehension_value(id)
    }

    /// Returns what it takes for a relation to lack its fact. If that only says that other things
    /// are absent, as a `forall` does, these have the given role.
    fn absences(&mut self, id: RelationId, role: Role) -> Need {
        let program = self.program;
        let rules = program.rules_deriving(id).filter(|rule| !is_off_on_purpose(program, rule));
        let Ok(rule) = rules.exactly_one() else { return NOTHING };
        self.expansions += 1;
        if rule.kind != RuleKind::Deductive || self.expansions > MAX_EXPANSIONS {
            return NOTHING;
        }

        let awaited = rule.positive.iter().filter(|atom| !self.is_static[atom.relation]);
        let awaited = Vec::from_iter(awaited.map(|atom| program.original(atom.relation)));
        let mut ways = Vec::from_iter(awaited.into_iter().map(|read| self.absences(read, role)));
        for atom in &rule.negative {
            let read = program.original(atom.relation);
            let is_excused = self.switched_off.contains(&read) || program.is_built_in(read);
            // A `forall` over inputs is static, but its left side can be empty too.
            if !is_excused && (!self.is_static[read] || is_forall(program, read)) {
                ways.push(self.relation(read, role, atom.span));
            }
        }
        if ways.is_empty() { NOTHING } else { Need::Any(ways) }
    }

    /// Returns whether the relation of an atom can have facts that no invariant forbids outright,
    /// so that the body tells good facts from bad ones.
    fn tolerates_some_facts(&self, rule: &Rule, atom: &Atom) -> bool {
        let program = self.program;
        let id = program.original(atom.relation);
        if self.forbidden.contains(&id) {
            return false;
        }
        let columns = &atom.terms[atom.terms.len() - program.relation(id).arity..];
        let is_tested = |condition: &Condition| {
            let Condition::Compare { left, right, .. } = condition else { return false };
            let mut variables = left.variables().chain(right.variables());
            variables.any(|variable| columns.contains(&Term::Variable(variable)))
                && !self.accepts_every_count(id, columns, condition)
        };
        if rule.conditions.iter().any(is_tested) {
            return true;
        }

        // `error(timeout)` is the bad event itself if no rule derives a harmless kind of error.
        let mut writers = program.rules_deriving(id).filter(|rule| !rule.is_exact_persistence());
        self.has_constant(atom) && writers.any(|writer| !self.writes_forbidden_facts(writer))
    }

    /// Returns whether all that a rule derives is the sole body of a rule for an invariant.
    fn writes_forbidden_facts(&self, writer: &Rule) -> bool {
        let covers = |atom: &Atom| {
            let arity = self.program.relation(atom.relation).arity;
            let mut pairs = atom.terms.iter().rev().zip(writer.head.terms.iter().rev()).take(arity);
            self.program.original(atom.relation) == writer.head.relation
                && pairs.all(|pair| match pair {
                    (Term::Constant(read), HeadTerm::Expr(Expr::Constant(written))) => {
                        read == written
                    }
                    (read, _) => !matches!(read, Term::Constant(_)),
                })
        };
        let mut rules = self.forbidden.iter().flat_map(|&id| self.program.rules_deriving(id));
        rules.any(|rule| matches!(&rule.positive[..], [atom] if covers(atom)))
    }

    /// Returns whether a condition such as `N > 0` is about a `count`, which is never less than 1.
    fn accepts_every_count(&self, id: RelationId, columns: &[Term], condition: &Condition) -> bool {
        let Condition::Compare { comparator, left, right, .. } = condition else { return false };
        let counts = |rule: &Rule| {
            matches!(rule.head.terms.last(), Some(HeadTerm::Aggregate(aggregate))
                if aggregate.function == AggregateFunction::Count)
        };
        let is_true_for = |count| {
            let sides = [left, right].map(|side| scalar::evaluate(side, &|_| Value::Int(count)));
            let [Ok(left), Ok(right)] = sides else { return false };
            scalar::compare(*comparator, left, right, false) == Ok(true)
        };
        let mut variables = left.variables().chain(right.variables());
        variables.all(|variable| columns.last() == Some(&Term::Variable(variable)))
            && self.program.rules_deriving(id).all(counts)
            && is_true_for(1)
            && is_true_for(i64::MAX)
    }

    fn matching_fact(&mut self, rule: &Rule, atom: &Atom) -> Need {
        let id = self.program.original(atom.relation);
        // A value that merges matches more than the exact one for which a probe would look.
        if rule.origin.is_ready_made
            || self.subject.depth == Depth::Relations
            || self.program.merges(id)
        {
            return self.any_fact(id, atom.span);
        }
        let reason = format!("`{}` is never true", on_one_line(self.subject.sources, atom.span));
        let probe = isolate_atom(self.program, rule, atom);
        self.add(Antecedent { probe, may_be_bad: false, relation: id, span: atom.span, reason })
    }

    fn any_fact(&mut self, id: RelationId, span: Span) -> Need {
        if self.program.is_helper(id) || self.switched_off.contains(&id) {
            return NOTHING;
        }
        let reason = format!("no run has a fact of `{}`", self.program.source_name(id));
        let probe = any_fact_probe(self.program, id, span);
        self.add(Antecedent { probe, may_be_bad: false, relation: id, span, reason })
    }

    fn add(&mut self, antecedent: Antecedent) -> Need {
        let id = antecedent.relation;
        let is_view = self.program.is_observer(id)
            && !self.program.is_history(id)
            && !self.program.is_built_in(id);
        if is_view && self.hides_crashed_nodes {
            return NOTHING;
        }
        self.antecedents.push(antecedent);
        Need::Antecedent(self.antecedents.len() - 1)
    }
}

fn is_forall(program: &Program, id: RelationId) -> bool {
    program.helper_kind(id) == Some(HelperKind::Forall)
}
