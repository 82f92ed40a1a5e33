//! Finds what makes an answer vacuous: rules that never fire, properties that cannot fail, and
//! limits that end a livelock (semantics §3).
//!
//! A rule *applies* in a step if its body is true there. Everything here is known exactly
//! ([`verify::probe`]). What would take too much work to find out is not reported.

use super::Case;
use super::wrong_node::{self, WrongNode};
use analysis::Analysis;
use analysis::infinite::limits;
use dedalus::diagnostic::codes;
use dedalus::program::{
    Atom, Comparator, Condition, FaultLimits, Program, Property, PropertyKind, RelationId, Rule,
    RuleKind, Term, Value, VariableId, scalar,
};
use dedalus::source::Span;
use dedalus::syntax::ready_made::is_ready_made;
use explorer::reduction::Reductions;
use prover::instances::Generator;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use verify::answer::ReplayedViolation;
use verify::probe::{Probed, Prober, SMALL, Truth, Values, last_step_with};
use verify::simplify::relevant::needed_for;
use verify::{Answer, Goal, GoalStatus, Verdict};

/// A comparison with more combinations of values is not examined.
const MAX_COMBINATIONS: usize = 1 << 12;

/// The number of random instances in which a warning about a proof must be true as well.
const INSTANCES: u64 = 16;

/// A rule that applies in no step of any run.
#[derive(Debug, Clone, Copy)]
pub struct DeadRule<'p> {
    /// The rule.
    pub rule: &'p Rule,
    /// The literal that is never true together with the literals that are evaluated before it.
    pub literal: Span,
    /// The relation of the literal, if it is a positive atom that is never true, even by itself.
    pub lacking: Option<RelationId>,
}

/// A literal that keeps the rule of a property from applying, all by itself.
#[derive(Debug, Clone)]
pub struct FalseLiteral<'p> {
    /// The property.
    pub property: &'p Property,
    /// Its rule.
    pub rule: &'p Rule,
    /// The atom or the comparison.
    pub literal: Span,
    /// For a comparison, all values that its variables take in any run.
    pub values: Option<Values>,
}

/// What the rules of an instance do in its runs.
#[derive(Debug, Clone, Default)]
pub struct Vacuity<'p> {
    /// Whether and how often each rule of the protocol applies. Empty without `--verbose`.
    pub counts: Vec<(&'p Rule, Truth)>,
    /// The number of distinct local steps in which this was counted.
    pub steps: usize,
    /// The rules that should apply and never do. Causes come before their effects.
    pub dead: Vec<DeadRule<'p>>,
    /// The literals that make a property hold, whatever the rest of their rule says.
    pub false_literals: Vec<FalseLiteral<'p>>,
    /// The atoms with which a property reads a node that never has their relation.
    pub wrong_nodes: Vec<WrongNode<'p>>,
    /// The number of rules of which it is unknown whether they apply, unless `counts` shows them.
    pub unseen: usize,
    /// The comparisons that limit a counter, and stop some run.
    pub limits: Vec<Span>,
    /// For violated `reachable` properties, the first rule on the way that never fires.
    pub obstacles: Vec<(Property, DeadRule<'p>)>,
}

/// Returns the properties with `holds` as their answer for this instance.
pub fn with_answer<'p>(program: &'p Program, answer: &Answer, holds: bool) -> Vec<&'p Property> {
    let is_wanted = |index| match answer.goal_status(Goal::Property(index)) {
        GoalStatus::Holds(_) => holds,
        GoalStatus::Fails => !holds,
        GoalStatus::NotAsked | GoalStatus::Open | GoalStatus::FailsFor(_) => false,
    };
    program
        .properties
        .iter()
        .enumerate()
        .filter(|&(index, _)| is_wanted(index))
        .map(|(_, one)| one)
        .collect()
}

/// Returns the `reachable` properties that are violated.
pub fn unreached<'p>(program: &'p Program, answer: &Answer) -> Vec<&'p Property> {
    with_answer(program, answer, false)
        .into_iter()
        .filter(|one| one.kind == PropertyKind::Reachable)
        .collect()
}

/// Returns the declared properties of all runs that hold, if nothing is refuted or open.
pub fn doubtful<'p>(program: &'p Program, answer: &Answer) -> Vec<&'p Property> {
    let is_good = matches!(answer.verdict, Verdict::Holds | Verdict::Confluent);
    let is_doubtful =
        |one: &&Property| is_good && one.promise.is_none() && one.kind != PropertyKind::Reachable;
    with_answer(program, answer, true).into_iter().filter(is_doubtful).collect()
}

/// Examines the rules of the instance of a case, as far as its answer makes it relevant. With
/// `is_verbose`, also counts how often each rule fires.
pub fn examine<'p>(
    case: &Case<'p>,
    reductions: Reductions,
    is_verbose: bool,
    budget: &Budget,
) -> Vacuity<'p> {
    let Case { program, answer, sources, .. } = *case;
    let doubtful = doubtful(program, answer);
    let prober =
        Prober { program, reductions, transitions: answer.known.statistics.transitions, budget };
    let obstacle =
        |property: &Property| Some((*property, obstacle(program, &prober, property.relation)?));
    let obstacles = unreached(program, answer).into_iter().filter_map(obstacle).collect();
    let mut found = Vacuity { obstacles, ..Vacuity::default() };
    let is_good = matches!(answer.verdict, Verdict::Holds | Verdict::Confluent);
    let counts = is_verbose && is_good && answer.known.statistics.searches > 0;
    if program.nodes.is_empty() || doubtful.is_empty() && !counts {
        return found;
    }
    let is_allowed = |rule: &Rule| sources.allows(codes::VACUOUS_PROPERTY, rule.span);
    let mut rules = protocol(program);
    rules.retain(|rule| counts || !is_allowed(rule));
    let (probed, mut dead) = dead_rules(&prober, &rules, counts);
    if counts {
        found.steps = probed.steps;
        found.counts = rules.into_iter().zip(probed.truths).collect();
    } else {
        found.unseen = probed.truths.iter().filter(|&&truth| truth == Truth::Unknown).count();
    }
    if doubtful.is_empty() {
        return found;
    }
    let variants = variants(case);
    let transitions = prober.transitions.min(SMALL / 4);
    let others: Vec<Prober<'_>> =
        variants.iter().map(|program| Prober { program, transitions, ..prober }).collect();
    dead.retain(|dead| !is_allowed(dead.rule));
    for other in &others {
        let mut truths = other.probe(&bodies(dead.iter().map(|dead| dead.rule))).into_iter();
        dead.retain(|_| !matches!(truths.next(), Some(Truth::Sometimes(_))));
    }
    let starved: BTreeSet<RelationId> = dead.iter().map(|dead| dead.rule.head.relation).collect();
    dead.sort_by_key(|dead| dead.lacking.is_some_and(|relation| starved.contains(&relation)));
    found.dead = dead;
    for (property, rule) in joins(program, &doubtful) {
        if !sources.allows(codes::CANNOT_FAIL, rule.span) {
            let literal = false_literal(&prober, &others, rule, &starved);
            found.false_literals.extend(literal.map(|(literal, values)| FalseLiteral {
                property,
                rule,
                literal,
                values,
            }));
        }
    }

    let mut reads = wrong_node::located_reads(case, &doubtful);
    reads.retain(|read| {
        let is_reported = found.dead.iter().any(|dead| dead.literal == read.span)
            || found.false_literals.iter().any(|other| other.literal == read.span);
        !is_reported && !is_allowed(read.rule) && !sources.allows(codes::CANNOT_FAIL, read.span)
    });
    found.wrong_nodes = wrong_node::find(&reads, &prober, &others);

    if doubtful.iter().any(|property| property.kind.is_eventual()) {
        found.limits = reached_limits(case.analysis, &prober);
        found.limits.retain(|&limit| !sources.allows(codes::LIMIT_ENDS_RUN, limit));
    }
    found
}

/// Returns variants of the program in which a literal may be true as well, without that being a
/// mistake. One allows a restart, if the program is written for restarts and none is allowed. The
/// others are further instances, which a proof also covers.
fn variants(case: &Case<'_>) -> Vec<Program> {
    let program = case.program;
    let mut variants = Vec::new();
    let is_prepared = program.environment.restarted.is_some() || !program.durable.is_empty();
    if is_prepared && program.faults.restarts == 0 {
        variants.push(Program {
            faults: FaultLimits { restarts: 1, ..program.faults.clone() },
            ..program.clone()
        });
    }
    if case.command == "prove" {
        let generator = Generator::new(program);
        variants.extend((1..=INSTANCES).filter_map(|seed| Some(generator.instance(seed)?.program)));
    }
    variants
}

fn bodies<'p>(rules: impl Iterator<Item = &'p Rule>) -> Vec<Rule> {
    rules.cloned().collect()
}

/// Returns the rules with a body that the user wrote, without those that only keep facts. All parts
/// of a generated rule have the position of its shorthand, so its body does not follow its head. A
/// rule that changes several columns of a table counts once.
fn written<'p>(rules: impl Iterator<Item = &'p Rule>) -> Vec<&'p Rule> {
    let mut seen = BTreeSet::new();
    let is_generated = |rule: &Rule| {
        let mut atoms = rule
            .positive
            .iter()
            .map(|atom| atom.span)
            .chain(rule.negative.iter().map(|atom| atom.span));
        atoms.any(|span| span.start <= rule.head.span.start || span.end <= rule.head.span.end)
    };
    rules
        .filter(|rule| {
            !is_generated(rule) && !rule.is_exact_persistence() && seen.insert(rule.span)
        })
        .collect()
}

/// Returns the rules of the protocol: the written rules that nodes evaluate, without those that
/// only serve `never`.
///
/// Rules that derive a forbidden relation are not meant to apply, and neither are rules that need
/// it. The rules of ready-made properties only serve `never`, too.
fn protocol(program: &Program) -> Vec<&Rule> {
    let forbidden = forbidden(program, &program.properties);
    let serves_never =
        |rule: &Rule| forbidden.contains(&rule.head.relation) || reads(program, rule, &forbidden);
    written(program.visible_rules().filter(|rule| is_own(program, rule) && !serves_never(rule)))
}

/// Returns the written rules with several positive atoms that can violate these properties, each
/// with its property. A rule that needs a forbidden relation is left out, because that atom is
/// meant to be false.
fn joins<'p>(program: &'p Program, properties: &[&'p Property]) -> Vec<(&'p Property, &'p Rule)> {
    let mut unexamined = forbidden(program, &program.properties);
    if program.faults.crashes > 0 && properties.iter().any(|property| property.kind.is_eventual()) {
        // Without the facts of crashed nodes, observers may derive what they never do for a probe.
        let deductive = program.observers.iter().filter(|rule| rule.kind == RuleKind::Deductive);
        unexamined.extend(deductive.map(|rule| rule.head.relation));
    }
    let is_join = |rule: &&Rule| {
        rule.positive.len() > 1 && is_own(program, rule) && !reads(program, rule, &unexamined)
    };
    let goals: Vec<_> =
        properties.iter().map(|&property| (property, forbidden(program, [property]))).collect();
    let with_property = |rule: &'p Rule| {
        Some((goals.iter().find(|(_, heads)| heads.contains(&rule.head.relation))?.0, rule))
    };
    written(all_rules(program).filter(is_join)).into_iter().filter_map(with_property).collect()
}

/// Returns the relations that these properties *forbid*: those of `never` and `finally never`, and
/// those of which a rule turns any fact into a fact of a forbidden relation.
fn forbidden<'p>(
    program: &Program,
    properties: impl IntoIterator<Item = &'p Property>,
) -> BTreeSet<RelationId> {
    let is_negative =
        |one: &&Property| matches!(one.kind, PropertyKind::Never | PropertyKind::FinallyNever);
    let mut open: Vec<RelationId> =
        properties.into_iter().filter(is_negative).map(|one| one.relation).collect();
    let mut forbidden = BTreeSet::new();
    while let Some(relation) = open.pop() {
        if forbidden.insert(relation) {
            let deriving = all_rules(program).filter(|rule| rule.head.relation == relation);
            open.extend(deriving.filter_map(|rule| forwarded(program, rule)));
        }
    }
    forbidden
}

fn reads(program: &Program, rule: &Rule, relations: &BTreeSet<RelationId>) -> bool {
    rule.positive.iter().any(|atom| relations.contains(&program.original(atom.relation)))
}

fn is_own(program: &Program, rule: &Rule) -> bool {
    !is_ready_made(&program.files[rule.span.file.0 as usize])
}

/// Returns the relation that a rule reads, if the rule asks nothing else than that it has a fact.
fn forwarded(program: &Program, rule: &Rule) -> Option<RelationId> {
    let [atom] = &rule.positive[..] else { return None };
    let columns =
        &atom.terms[atom.terms.len().saturating_sub(program.relation(atom.relation).arity)..];
    let is_free = |(at, term): (usize, &Term)| match term {
        Term::Anonymous => true,
        Term::Variable(_) => !columns[..at].contains(term),
        Term::Constant(_) => false,
    };
    let is_plain = rule.conditions.is_empty()
        && rule.negative.is_empty()
        && columns.iter().enumerate().all(is_free);
    is_plain.then_some(atom.relation)
}

fn all_rules(program: &Program) -> impl Iterator<Item = &Rule> {
    program.rules.iter().chain(&program.observers)
}

/// Finds out whether each rule fires, and explains those that never do. One search decides all
/// rules that random runs miss, together with their explanations.
fn dead_rules<'p>(
    prober: &Prober<'_>,
    rules: &[&'p Rule],
    counts: bool,
) -> (Probed, Vec<DeadRule<'p>>) {
    let mut probed = prober.sample(&bodies(rules.iter().copied()), counts);
    let unseen =
        rules.iter().zip(&mut probed.truths).filter(|(_, truth)| **truth == Truth::Unknown);
    let unseen: Vec<_> =
        unseen.map(|(rule, truth)| (candidates(prober.program, rule), truth)).collect();
    let parts = bodies(unseen.iter().flat_map(|(candidates, _)| candidates).map(|(_, body)| body));
    let mut truths = prober.probe(&parts).into_iter();
    let mut dead = Vec::new();
    for (candidates, truth) in unseen {
        let truths: Vec<Truth> = truths.by_ref().take(candidates.len()).collect();
        if let Some(first) = truths.iter().position(|&truth| truth == Truth::Never) {
            *truth = Truth::Never;
            dead.push(candidates[first].0);
        } else if truths.last() != Some(&Truth::Unknown) {
            // The last candidate is the whole body.
            *truth = Truth::Sometimes(0);
        }
    }
    (probed, dead)
}

/// Returns the first atom of a rule that matches no fact of any run. If there is none, returns the
/// first comparison that is false for all values that its columns take in any runs, with these
/// values.
///
/// Returns `None` if the literal can be true in one of the `others`, or if the atom depends on a
/// `starved` relation, whose dead rules are the better explanation.
fn false_literal(
    prober: &Prober<'_>,
    others: &[Prober<'_>],
    rule: &Rule,
    starved: &BTreeSet<RelationId>,
) -> Option<(Span, Option<Values>)> {
    let atoms: Vec<Rule> =
        rule.positive.iter().map(|atom| alone(prober.program, rule, atom)).collect();
    if let Some(at) = prober.probe(&atoms).iter().position(|&truth| truth == Truth::Never) {
        let is_true =
            |other: &Prober<'_>| matches!(other.probe(&atoms[at..=at])[0], Truth::Sometimes(_));
        let atom = &rule.positive[at];
        let is_effect = way_to(prober.program, prober.program.original(atom.relation))
            .iter()
            .any(|rule| starved.contains(&rule.head.relation));
        return (!is_effect && !others.iter().any(is_true)).then_some((atom.span, None));
    }
    rule.conditions.iter().find_map(|condition| {
        let Condition::Compare { left, right, span, .. } = condition else { return None };
        let mut columns = Vec::new();
        for variable in left.variables().chain(right.variables()).collect::<BTreeSet<_>>() {
            let term = Term::Variable(variable);
            let binds = |body: &&Rule| {
                body.location == Some(term) || body.positive[0].terms.contains(&term)
            };
            // A variable that an equation binds has no column.
            atoms.iter().find(binds)?;
            columns.extend(atoms.iter().filter(binds).map(|body| (body.clone(), variable)));
        }
        let is_enough = |values: &Values| may_hold(condition, values);
        let values = prober.values(&columns, is_enough).filter(|values| !is_enough(values))?;
        let is_true =
            |other: &Prober<'_>| other.values(&columns, is_enough).as_ref().is_some_and(is_enough);
        (!others.iter().any(is_true)).then_some((*span, Some(values)))
    })
}

/// Returns a rule whose body is one atom of `rule`. It is an observer rule only if the atom needs
/// that, because snapshots make a search larger. A merged column does: before the first step of a
/// node, observers may see a value that no step has.
fn alone(program: &Program, rule: &Rule, atom: &Atom) -> Rule {
    let relation = program.relation(atom.relation);
    let mut atom = Atom {
        relation: program.original(atom.relation),
        exact: relation.lattice.is_some(),
        ..atom.clone()
    };
    let mut body = Rule {
        kind: RuleKind::Deductive,
        conditions: Vec::new(),
        negative: Vec::new(),
        ..rule.clone()
    };
    let is_observed = program.relation(rule.head.relation).observer;
    if is_observed && !relation.observer && relation.lattice.is_none() {
        body.location = Some(atom.terms.remove(0));
        body.head.relation = atom.relation;
    } else if is_observed {
        // A history rule has the node of its step as its location, but no node evaluates this body.
        body.location = None;
    }
    Rule { positive: vec![atom], can_err: false, ..body }
}

/// Returns `false` only if a comparison is false for each combination of these values.
fn may_hold(comparison: &Condition, values: &Values) -> bool {
    let Condition::Compare { comparator, left, right, checked, .. } = comparison else {
        return true;
    };
    let mut bindings = vec![BTreeMap::new()];
    for (&variable, values) in values {
        if bindings.len() * values.len() > MAX_COMBINATIONS {
            return true;
        }
        let extended = |binding: &BTreeMap<_, _>, value| {
            binding.clone().into_iter().chain([(variable, value)]).collect()
        };
        bindings = bindings
            .iter()
            .flat_map(|binding| values.iter().map(move |&value| extended(binding, value)))
            .collect();
    }
    let holds = |binding: &BTreeMap<VariableId, Value>| {
        let [left, right] =
            [left, right].map(|side| scalar::evaluate(side, &|variable| binding[&variable]));
        scalar::compare(*comparator, left?, right?, *checked)
    };
    bindings.iter().any(|binding| holds(binding) != Ok(false))
}

/// Returns the explanations for a rule that never fires, the best one first. Each is right if its
/// body is never true. These bodies are the single atoms, and then ever longer beginnings of the
/// body, in the order of evaluation.
fn candidates<'p>(program: &Program, rule: &'p Rule) -> Vec<(DeadRule<'p>, Rule)> {
    let mut body =
        Rule { positive: Vec::new(), conditions: Vec::new(), negative: Vec::new(), ..rule.clone() };
    let dead = |literal| DeadRule { rule, literal, lacking: None };
    let mut all = Vec::new();
    for atom in &rule.positive {
        let relation = program.original(atom.relation);
        let alone = if relation == atom.relation {
            Rule { positive: vec![atom.clone()], ..body.clone() }
        } else {
            alone(program, rule, atom)
        };
        all.push((DeadRule { lacking: Some(relation), ..dead(atom.span) }, alone));
    }
    for atom in &rule.positive {
        body.positive.push(atom.clone());
        all.extend((body.positive.len() > 1).then(|| (dead(atom.span), body.clone())));
    }
    for condition in &rule.conditions {
        let (Condition::Compare { span, .. }
        | Condition::Bind { span, .. }
        | Condition::Member { span, .. }) = condition;
        body.conditions.push(condition.clone());
        // An expression in an atom is a condition, too.
        let atom = rule
            .positive
            .iter()
            .find(|atom| (atom.span.start..atom.span.end).contains(&span.start));
        all.push((dead(atom.map_or(*span, |atom| atom.span)), body.clone()));
    }
    for atom in &rule.negative {
        body.negative.push(atom.clone());
        all.push((dead(atom.span), body.clone()));
    }
    if all.is_empty() {
        all.push((dead(rule.span), body));
    }
    all
}

/// Returns the first rule on the way to `goal` that never fires. From `goal`, this goes back to the
/// nearest such rule, and on from there for as long as an atom of the rule is never true.
fn obstacle<'p>(
    program: &'p Program,
    prober: &Prober<'_>,
    goal: RelationId,
) -> Option<DeadRule<'p>> {
    let rules = written(way_to(program, goal).into_iter());
    let (_, mut dead) = dead_rules(prober, &rules, false);
    let (mut found, mut wanted) = (None, Some(goal));
    while let Some(relation) = wanted {
        let position = |rule: &Rule| dead.iter().position(|dead| dead.rule.span == rule.span);
        let Some(nearest) = way_to(program, relation).into_iter().find_map(position) else { break };
        wanted = found.insert(dead.remove(nearest)).lacking;
    }
    found
}

/// Returns the rules that can contribute to a fact of `goal`, the nearest first.
fn way_to(program: &Program, goal: RelationId) -> Vec<&Rule> {
    let (mut open, mut seen, mut rules) =
        (VecDeque::from([goal]), BTreeSet::from([goal]), Vec::new());
    while let Some(relation) = open.pop_front() {
        for rule in all_rules(program).filter(|rule| rule.head.relation == relation) {
            open.extend(
                rule.positive.iter().map(|atom| atom.relation).filter(|&read| seen.insert(read)),
            );
            rules.push(rule);
        }
    }
    rules
}

/// Returns the comparisons that limit a counter, and that are the only false literal of their rule
/// in some step.
fn reached_limits(analysis: &Analysis, prober: &Prober<'_>) -> Vec<Span> {
    let (spans, bodies): (Vec<Span>, Vec<Rule>) =
        at_limits(prober.program, analysis).into_iter().unzip();
    let truths = spans.into_iter().zip(prober.probe(&bodies));
    let reached =
        truths.filter(|(_, truth)| matches!(truth, Truth::Sometimes(_))).map(|(span, _)| span);
    reached.collect::<BTreeSet<_>>().into_iter().collect()
}

/// Returns the limit of a counter that last stops a rule in a run that violates `finally`, with the
/// index of that step. Only rules on which the property depends count.
pub fn limit_in_run(case: &Case<'_>, found: &ReplayedViolation) -> Option<(usize, Span)> {
    found.schedule.cycle.first()?;
    let needed = needed_for(case.program, std::iter::once(found.property.relation));
    let mut limits = at_limits(case.program, case.analysis);
    limits.retain(|(_, body)| needed.rules.iter().any(|rule| rule.span == body.span));
    let reached = |(span, body)| Some((last_step_with(case.program, body, &found.schedule)?, span));
    limits.into_iter().filter_map(reached).max()
}

/// Returns each comparison that limits a counter, with a body that is true if only this comparison
/// stops its rule.
fn at_limits(program: &Program, analysis: &Analysis) -> Vec<(Span, Rule)> {
    let stopped = |(rule, at): (&Rule, usize)| {
        let mut body = Rule { kind: RuleKind::Deductive, ..rule.clone() };
        let Condition::Compare { comparator, span, .. } = &mut body.conditions[at] else {
            return None;
        };
        *comparator = match comparator {
            Comparator::Lt => Comparator::Ge,
            Comparator::Le => Comparator::Gt,
            Comparator::Gt => Comparator::Le,
            Comparator::Ge => Comparator::Lt,
            Comparator::Ne => Comparator::Eq,
            Comparator::Eq => Comparator::Ne,
        };
        Some((*span, body))
    };
    limits(program, &analysis.dependencies).into_iter().filter_map(stopped).collect()
}
