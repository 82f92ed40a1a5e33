//! Computes the greatest polarity flags (up, down, timed and occurs, as the parent module defines
//! them) that all rules allow. Flags can only be lost, so a rule is checked again when a relation
//! that it reads has lost one.

use crate::dependency::Dependencies;
use crate::polarity::bodies::{PolarLiteral, literals, of_body, of_derived, of_literal};
use crate::polarity::late::late_literals;
use crate::polarity::thresholds::value_columns;
use crate::polarity::{Granted, PolarityBug, PolarityFlags};
use dedalus::plant_bug;
use dedalus::program::{Program, RelationKind, RuleId, RuleKind, When};

/// The flags of a program, with what was needed to compute them.
#[derive(Debug)]
pub(super) struct InferredFlags {
    /// The flags of each relation.
    pub relations: Vec<PolarityFlags>,
    /// The flags of the facts that each rule derives.
    pub derived: Vec<PolarityFlags>,
    /// The literals of each rule.
    pub literals: Vec<Vec<PolarLiteral>>,
    /// Whether each rule is an exact persistence.
    pub is_persistence_rule: Vec<bool>,
    /// Whether each relation is *guarded*: it has the exact persistence rule `p(X̄)@next :- p(X̄)`.
    pub guarded: Vec<bool>,
    /// For each relation with a value column (one that holds the result of an aggregate), the flags
    /// of the condition that a group has a row, or a row beyond a threshold.
    pub groups: Vec<PolarityFlags>,
}

/// Properties of the rules and facts of a relation that do not depend on flags.
#[derive(Debug, Clone, Copy)]
struct RelationShape {
    guarded: bool,
    has_async: bool,
    all_deductive: bool,
    /// Whether all its rules only copy some of its facts, as `p(X)@next :- p(X), notin q(X)` does.
    all_narrowing: bool,
    /// Whether it has facts `@k`.
    has_events: bool,
    /// Whether it has such facts with k > 1.
    has_events_after_start: bool,
    kind: RelationKind,
}

/// Computes the flags of all relations and rules of a program.
pub(super) fn infer_flags(
    program: &Program,
    dependencies: &Dependencies,
    granted: &Granted,
    mutation: Option<PolarityBug>,
) -> InferredFlags {
    let shapes = shapes(program);
    let mut flags = InferredFlags::optimistic(program, dependencies, &shapes, granted, mutation);
    let mut common_to_all_rules = vec![PolarityFlags::ALL; program.relations.len()];

    // Exact persistence rules have no flags of their own: they make their relation guarded. A rule
    // that is switched off keeps all flags.
    let rules: Vec<RuleId> = RuleId::range(program.rules.len())
        .filter(|&rule| {
            !flags.is_persistence_rule[rule] && !program.is_switched_off(&program.rules[rule])
        })
        .collect();
    let mut readers: Vec<Vec<RuleId>> = vec![Vec::new(); program.relations.len()];
    for &rule in &rules {
        for literal in &flags.literals[rule] {
            readers[literal.relation].push(rule);
        }
    }

    // The worklist is a stack, so reversing it makes the first rule come out first.
    let mut worklist: Vec<RuleId> = rules.into_iter().rev().collect();
    let mut is_queued = vec![true; program.rules.len()];
    while let Some(rule) = worklist.pop() {
        is_queued[rule] = false;
        let head = program.rules[rule].head.relation;
        let body = flags.of_conjunction(flags.literals[rule].iter(), mutation);
        flags.derived[rule] = flags.of_head(program, rule, body, granted, mutation);
        common_to_all_rules[head] = common_to_all_rules[head].and(flags.derived[rule]);

        let relation_flags = shapes[head]
            .relation_flags(common_to_all_rules[head], mutation)
            .or(granted.relations[head]);
        let group_flags = flags.groups[head].and(body);
        if relation_flags == flags.relations[head] && group_flags == flags.groups[head] {
            continue;
        }

        flags.relations[head] = relation_flags;
        flags.groups[head] = group_flags;
        for &reader in &readers[head] {
            if !is_queued[reader] {
                is_queued[reader] = true;
                worklist.push(reader);
            }
        }
    }
    flags
}

impl RelationShape {
    /// Returns the flags of the relation if all its rules have the flags `common`.
    fn relation_flags(self, common: PolarityFlags, mutation: Option<PolarityBug>) -> PolarityFlags {
        match self.kind {
            RelationKind::Static => PolarityFlags::ALL,
            RelationKind::Event => {
                let event = PolarityFlags { up: false, down: false, timed: true, occurs: true };
                plant_bug!(
                    mutation,
                    PolarityBug::Events,
                    return PolarityFlags { up: true, ..event }
                );
                event
            }
            RelationKind::Idb => {
                let timed = common.timed && !self.has_async;
                plant_bug!(mutation, PolarityBug::Arrivals, timed = common.timed);
                PolarityFlags {
                    up: self.is_up(common, mutation),
                    down: self.is_down(common, mutation),
                    timed,
                    occurs: common.occurs,
                }
            }
        }
    }

    fn is_up(self, common: PolarityFlags, mutation: Option<PolarityBug>) -> bool {
        let RelationShape { guarded, has_events, has_async, .. } = self;
        if guarded {
            plant_bug!(mutation, PolarityBug::Latches, return true);
            return common.occurs;
        }

        plant_bug!(mutation, PolarityBug::Events, has_events = false);
        plant_bug!(mutation, PolarityBug::Unkept, has_async = false);
        common.up && !has_events && !has_async
    }

    fn is_down(self, common: PolarityFlags, mutation: Option<PolarityBug>) -> bool {
        if !common.down || self.has_events_after_start || self.has_async {
            return false;
        }

        plant_bug!(mutation, PolarityBug::Narrowing, return true);
        plant_bug!(mutation, PolarityBug::Delays, return !self.guarded);
        !self.guarded && (self.all_deductive || self.all_narrowing)
    }
}

fn shapes(program: &Program) -> Vec<RelationShape> {
    let mut shapes: Vec<RelationShape> = program
        .relations
        .iter()
        .map(|relation| RelationShape {
            guarded: false,
            has_async: false,
            all_deductive: true,
            all_narrowing: true,
            has_events: false,
            has_events_after_start: false,
            kind: relation.kind,
        })
        .collect();

    for rule in program.rules.iter().filter(|rule| !program.is_switched_off(rule)) {
        let shape = &mut shapes[rule.head.relation];
        if rule.is_exact_persistence() {
            shape.guarded = true;
            continue;
        }
        shape.has_async |= rule.kind == RuleKind::Async;
        shape.all_deductive &= rule.kind == RuleKind::Deductive;
        shape.all_narrowing &= rule.repeated_atom().is_some();
    }

    for (relation, when) in program.given_in_any_instance() {
        let shape = &mut shapes[relation];
        if let When::Step(step) = when {
            shape.has_events = true;
            shape.has_events_after_start |= step > 1;
        }
    }
    shapes
}

impl InferredFlags {
    /// Returns the start of the fixpoint computation, in which every rule has all flags.
    fn optimistic(
        program: &Program,
        dependencies: &Dependencies,
        shapes: &[RelationShape],
        granted: &Granted,
        mutation: Option<PolarityBug>,
    ) -> Self {
        let columns = value_columns(program);
        let late = late_literals(program, dependencies, mutation);
        let literals = program
            .rules
            .iter()
            .zip(late)
            .map(|(rule, late)| literals(program, &columns, rule, &late, mutation));
        let relations = shapes.iter().zip(&granted.relations).map(|(shape, &granted)| {
            shape.relation_flags(PolarityFlags::ALL, mutation).or(granted)
        });
        let groups = columns.iter().map(|column| {
            if column.is_some() { PolarityFlags::ALL } else { PolarityFlags::default() }
        });

        InferredFlags {
            relations: relations.collect(),
            derived: vec![PolarityFlags::ALL; program.rules.len()],
            literals: literals.collect(),
            is_persistence_rule: program
                .rules
                .iter()
                .map(|rule| rule.is_exact_persistence())
                .collect(),
            guarded: shapes.iter().map(|shape| shape.guarded).collect(),
            groups: groups.collect(),
        }
    }

    pub(super) fn of_literal(
        &self,
        literal: &PolarLiteral,
        mutation: Option<PolarityBug>,
    ) -> PolarityFlags {
        let relation = literal.relation;
        of_literal(literal, self.relations[relation], self.groups[relation], mutation)
    }

    fn of_conjunction<'l>(
        &self,
        literals: impl Iterator<Item = &'l PolarLiteral>,
        mutation: Option<PolarityBug>,
    ) -> PolarityFlags {
        of_body(literals.map(|literal| self.of_literal(literal, mutation)), mutation)
    }

    /// Returns the flags of the facts that a rule derives, given those of its body.
    fn of_head(
        &self,
        program: &Program,
        rule: RuleId,
        body: PolarityFlags,
        granted: &Granted,
        mutation: Option<PolarityBug>,
    ) -> PolarityFlags {
        // A timer can be cancelled, and an input need not come.
        if !program.always_arrives(program.rules[rule].head.relation) {
            return PolarityFlags::default();
        }

        let mut derived = of_derived(&program.rules[rule], body, mutation);
        let literals = &self.literals[rule];
        // A late literal, such as `notin ack(X)` in a rule that resends, becomes false only once
        // the head has held. So it cannot keep the head from occurring.
        let can_skip_literals =
            !granted.all_literals && literals.iter().any(|literal| literal.late);
        if !derived.occurs && can_skip_literals {
            let without_late = literals.iter().filter(|literal| !literal.late);
            derived.occurs = self.of_conjunction(without_late, mutation).occurs;
        }
        derived
    }
}
