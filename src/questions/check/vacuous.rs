//! Finds what makes an answer vacuous: rules that never apply, and limits that end a livelock (semantics §3).
//!
//! A rule *applies* in a step if its body is true there. Everything here is known exactly ([`verify::probe`]). What
//! would take too much work to find out is not reported.

use analysis::Analysis;
use analysis::infinite::limits;
use dedalus::program::{
    Comparator, Condition, FaultLimits, Program, Property, PropertyKind, RelationId, Rule, RuleKind, Term,
};
use dedalus::source::Span;
use dedalus::syntax::ready_made::is_ready_made;
use engine::reduce::Reductions;
use semantics::budget::Budget;
use std::collections::{BTreeSet, VecDeque};
use verify::probe::{Effort, Prober, Truth};
use verify::{Answer, Goal, Ruling, Verdict};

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

/// What the rules of an instance do in its runs.
#[derive(Debug, Clone, Default)]
pub struct Vacuity<'p> {
    /// Whether and how often each rule of the protocol applies. Empty unless the search was thorough.
    pub counts: Vec<(&'p Rule, Truth)>,
    /// The number of distinct local steps in which this was counted.
    pub steps: usize,
    /// The rules that should apply and never do. Causes come before their effects.
    pub dead: Vec<DeadRule<'p>>,
    /// The number of rules that were not seen to apply, if a thorough search may tell whether they do.
    pub unseen: usize,
    /// The comparisons that limit a counter, and stop some run.
    pub limits: Vec<Span>,
    /// For violated `reachable` properties, the first rule on the way that never applies.
    pub obstacles: Vec<(Property, DeadRule<'p>)>,
}

/// Returns the properties with `holds` as their answer for this instance.
pub fn with_answer<'p>(program: &'p Program, answer: &Answer, holds: bool) -> Vec<&'p Property> {
    let is_wanted = |index| match answer.ruling(Goal::Property(index)) {
        Ruling::Holds(_) => holds,
        Ruling::Fails => !holds,
        Ruling::NotAsked | Ruling::Open | Ruling::FailsFor(_) => false,
    };
    program.properties.iter().enumerate().filter(|&(index, _)| is_wanted(index)).map(|(_, one)| one).collect()
}

/// Returns the `reachable` properties that are violated.
pub fn unreached<'p>(program: &'p Program, answer: &Answer) -> Vec<&'p Property> {
    with_answer(program, answer, false).into_iter().filter(|one| one.kind == PropertyKind::Reachable).collect()
}

/// Returns the declared properties of all runs that hold, if nothing is refuted or open.
pub fn doubtful<'p>(program: &'p Program, answer: &Answer) -> Vec<&'p Property> {
    let is_good = matches!(answer.verdict, Verdict::Holds | Verdict::Confluent);
    let is_doubtful = |one: &&Property| is_good && one.promise.is_none() && one.kind != PropertyKind::Reachable;
    with_answer(program, answer, true).into_iter().filter(is_doubtful).collect()
}

/// Examines the rules of the instance that `answer` is about, as far as this answer makes it relevant.
pub fn examine<'p>(
    (program, analysis): (&'p Program, &Analysis),
    answer: &Answer,
    reductions: Reductions,
    effort: Effort,
    budget: &Budget,
) -> Vacuity<'p> {
    let (figures, doubtful) = (&answer.known.figures, doubtful(program, answer));
    let prober = Prober { program, reductions, transitions: figures.transitions, effort, budget };
    let obstacle = |property: &Property| {
        Some((*property, obstacle(program, &Prober { effort: Effort::Thorough, ..prober }, property.relation)?))
    };
    let obstacles = unreached(program, answer).into_iter().filter_map(obstacle).collect();
    let mut found = Vacuity { obstacles, ..Vacuity::default() };
    let is_good = matches!(answer.verdict, Verdict::Holds | Verdict::Confluent);
    if figures.searches == 0 || !is_good || doubtful.is_empty() && effort == Effort::Brief {
        return found;
    }
    let rules = protocol(program);
    let probed = prober.probe(&bodies(&rules));
    if !doubtful.is_empty() {
        found.dead = dead_despite_restart(&prober, &never(&rules, &probed.truths));
        let is_effect = |dead: &DeadRule<'_>| {
            let other = |other: &DeadRule<'_>| Some(other.rule.head.relation) == dead.lacking;
            found.dead.iter().any(other)
        };
        let (effects, causes): (Vec<_>, Vec<_>) = found.dead.iter().copied().partition(is_effect);
        found.dead = [causes, effects].concat();
    }
    if doubtful.iter().any(|property| property.kind.is_eventual()) {
        found.limits = reached_limits(analysis, &prober);
    }
    if effort == Effort::Thorough {
        (found.counts, found.steps) = (rules.into_iter().zip(probed.truths).collect(), probed.steps);
    } else {
        found.unseen = probed.truths.iter().filter(|&&truth| truth == Truth::Unknown).count();
    }
    found
}

fn bodies(rules: &[&Rule]) -> Vec<Rule> {
    rules.iter().map(|&rule| rule.clone()).collect()
}

fn never<'p>(rules: &[&'p Rule], truths: &[Truth]) -> Vec<&'p Rule> {
    rules.iter().zip(truths).filter(|(_, truth)| **truth == Truth::Never).map(|(&rule, _)| rule).collect()
}

/// Returns the rules with a body that the user wrote, without those that only keep facts. All parts of a generated rule
/// have the position of its shorthand, so its body does not follow its head. A rule that changes several columns of a
/// table counts once.
fn written<'p>(rules: impl Iterator<Item = &'p Rule>) -> Vec<&'p Rule> {
    let mut seen = BTreeSet::new();
    let is_generated = |rule: &Rule| rule.positive.first().is_some_and(|atom| atom.span.start <= rule.head.span.start);
    rules.filter(|rule| !is_generated(rule) && !rule.is_exact_persistence() && seen.insert(rule.span)).collect()
}

/// Returns the rules of the protocol: the written rules that nodes evaluate, without those that only serve `never`.
///
/// A relation is *forbidden* if it is declared with `never` or `finally never`, or if a rule turns any fact of it into a
/// fact of a forbidden relation. Rules that derive it are not meant to apply, and neither are rules that need it. The
/// rules of ready-made properties only serve `never`, too.
fn protocol(program: &Program) -> Vec<&Rule> {
    let is_negative = |one: &&Property| matches!(one.kind, PropertyKind::Never | PropertyKind::FinallyNever);
    let mut open: Vec<RelationId> = program.properties.iter().filter(is_negative).map(|one| one.relation).collect();
    let mut forbidden = BTreeSet::new();
    while let Some(relation) = open.pop() {
        if forbidden.insert(relation) {
            let deriving = all_rules(program).filter(|rule| rule.head.relation == relation);
            open.extend(deriving.filter_map(|rule| forwarded(program, rule)));
        }
    }
    let serves_never = |rule: &Rule| {
        forbidden.contains(&rule.head.relation) || rule.positive.iter().any(|atom| forbidden.contains(&atom.relation))
    };
    let is_own = |rule: &Rule| !is_ready_made(&program.files[rule.span.file.0 as usize]);
    written(program.rules.iter().filter(|rule| is_own(rule) && !serves_never(rule)))
}

/// Returns the relation that a rule reads, if the rule asks nothing else than that it has a fact.
fn forwarded(program: &Program, rule: &Rule) -> Option<RelationId> {
    let [atom] = &rule.positive[..] else { return None };
    let columns = &atom.terms[atom.terms.len().saturating_sub(program.relation(atom.relation).arity)..];
    let is_free = |(at, term): (usize, &Term)| match term {
        Term::Anonymous => true,
        Term::Variable(_) => !columns[..at].contains(term),
        Term::Constant(_) => false,
    };
    let is_plain = rule.conditions.is_empty() && rule.negative.is_empty() && columns.iter().enumerate().all(is_free);
    is_plain.then_some(atom.relation)
}

fn all_rules(program: &Program) -> impl Iterator<Item = &Rule> {
    program.rules.iter().chain(&program.observers)
}

/// Explains rules that never apply. If the program is written for restarts and none is allowed, keeps only those that do
/// not apply with a restart either. A restart only adds runs, so their explanations are also true without it.
fn dead_despite_restart<'p>(prober: &Prober<'_>, dead: &[&'p Rule]) -> Vec<DeadRule<'p>> {
    let program = prober.program;
    let is_prepared = program.environment.restarted.is_some() || !program.durable.is_empty();
    if dead.is_empty() || !is_prepared || program.faults.restarts > 0 {
        return explained(prober, dead);
    }
    let program = &Program { faults: FaultLimits { restarts: 1, ..program.faults.clone() }, ..program.clone() };
    let prober = Prober { program, ..*prober };
    explained(&prober, &never(dead, &prober.probe(&bodies(dead)).truths))
}

/// Finds the literal that keeps each of these rules from applying.
fn explained<'p>(prober: &Prober<'_>, dead: &[&'p Rule]) -> Vec<DeadRule<'p>> {
    let candidates: Vec<Vec<(DeadRule<'p>, Rule)>> = dead.iter().map(|rule| candidates(rule)).collect();
    // The last candidate is the whole body.
    let parts = candidates.iter().flat_map(|all| &all[..all.len() - 1]).map(|(_, body)| body.clone());
    let mut truths = prober.probe(&parts.collect::<Vec<_>>()).truths.into_iter();
    let first = |all: &Vec<(DeadRule<'p>, Rule)>| {
        let truths: Vec<Truth> = truths.by_ref().take(all.len() - 1).collect();
        all[truths.iter().position(|&truth| truth == Truth::Never).unwrap_or(truths.len())].0
    };
    candidates.iter().map(first).collect()
}

/// Returns the explanations for a rule that never applies, the best one first. Each is right if its body is never true.
/// These bodies are the single atoms, and then ever longer beginnings of the body, in the order of evaluation.
fn candidates(rule: &Rule) -> Vec<(DeadRule<'_>, Rule)> {
    let mut body = Rule { positive: Vec::new(), conditions: Vec::new(), negative: Vec::new(), ..rule.clone() };
    let dead = |literal| DeadRule { rule, literal, lacking: None };
    let mut all = Vec::new();
    for atom in &rule.positive {
        let alone = Rule { positive: vec![atom.clone()], ..body.clone() };
        all.push((DeadRule { lacking: Some(atom.relation), ..dead(atom.span) }, alone));
    }
    for atom in &rule.positive {
        body.positive.push(atom.clone());
        all.extend((body.positive.len() > 1).then(|| (dead(atom.span), body.clone())));
    }
    for condition in &rule.conditions {
        let (Condition::Compare { span, .. } | Condition::Bind { span, .. } | Condition::Member { span, .. }) =
            condition;
        body.conditions.push(condition.clone());
        // An expression in an atom is a condition, too.
        let atom = rule.positive.iter().find(|atom| (atom.span.start..atom.span.end).contains(&span.start));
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

/// Returns the first rule on the way to `goal` that never applies. From `goal`, this goes back to the nearest such rule,
/// and on from there for as long as an atom of the rule is never true.
fn obstacle<'p>(program: &'p Program, prober: &Prober<'_>, goal: RelationId) -> Option<DeadRule<'p>> {
    let rules = written(way_to(program, goal).into_iter());
    let mut dead = explained(prober, &never(&rules, &prober.probe(&bodies(&rules)).truths));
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
    let (mut open, mut seen, mut rules) = (VecDeque::from([goal]), BTreeSet::from([goal]), Vec::new());
    while let Some(relation) = open.pop_front() {
        for rule in all_rules(program).filter(|rule| rule.head.relation == relation) {
            open.extend(rule.positive.iter().map(|atom| atom.relation).filter(|&read| seen.insert(read)));
            rules.push(rule);
        }
    }
    rules
}

/// Returns the comparisons that limit a counter, and that are the only false literal of their rule in some step.
fn reached_limits(analysis: &Analysis, prober: &Prober<'_>) -> Vec<Span> {
    let stopped = |(rule, at): (&Rule, usize)| {
        let mut body = Rule { kind: RuleKind::Deductive, ..rule.clone() };
        let Condition::Compare { comparator, span, .. } = &mut body.conditions[at] else { return None };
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
    let (spans, bodies): (Vec<Span>, Vec<Rule>) =
        limits(prober.program, &analysis.dependencies).into_iter().filter_map(stopped).unzip();
    let truths = spans.into_iter().zip(prober.probe(&bodies).truths);
    let reached = truths.filter(|(_, truth)| matches!(truth, Truth::Sometimes(_))).map(|(span, _)| span);
    reached.collect::<BTreeSet<_>>().into_iter().collect()
}
