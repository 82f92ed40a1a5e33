//! Computes the greatest flags that all rules allow. Flags can only be lost, so a rule is checked
//! again when a relation that it reads has lost one.

use crate::dependency::Dependencies;
use crate::polarity::bodies::{Literal, literals, of_body, of_derived, of_literal};
use crate::polarity::late::late;
use crate::polarity::thresholds::value_columns;
use crate::polarity::{Flags, Granted, Mutation};
use dedalus::mutation::is_planted;
use dedalus::program::{Kind, Program, RelationId, RuleKind, When};

#[derive(Debug)]
pub struct Typed {
    /// The flags of each relation.
    pub relations: Vec<Flags>,
    /// The flags of each rule's body.
    pub bodies: Vec<Flags>,
    /// The flags of the facts that each rule derives.
    pub derived: Vec<Flags>,
    /// The literals of each rule.
    pub literals: Vec<Vec<Literal>>,
    /// Whether each rule is an exact persistence.
    pub persists: Vec<bool>,
    /// Whether each relation is guarded.
    pub guarded: Vec<bool>,
    /// For each relation with a value column, the flags of the condition that a group has a row, or
    /// a row beyond a threshold.
    pub groups: Vec<Flags>,
}

/// Properties of the rules and facts of a relation that do not depend on flags.
#[derive(Debug, Clone, Copy)]
struct Shape {
    guarded: bool,
    has_async: bool,
    all_deductive: bool,
    all_narrowing: bool,
    /// Whether there are facts at single steps, and whether some of them are after the first step.
    events: bool,
    late_events: bool,
    kind: Kind,
}

/// Computes the flags of all relations and rules of a program.
pub fn types(
    program: &Program,
    dependencies: &Dependencies,
    granted: &Granted,
    mutation: Option<Mutation>,
) -> Typed {
    let columns = value_columns(program);
    let persists: Vec<bool> =
        program.rules.iter().map(|rule| rule.is_exact_persistence()).collect();
    let shapes = shapes(program, &persists);
    let rule_literals: Vec<Vec<Literal>> = (program.rules.iter())
        .zip(late(program, dependencies, mutation))
        .map(|(rule, late)| literals(program, &columns, rule, &late, mutation))
        .collect();
    let mut readers: Vec<Vec<usize>> = vec![Vec::new(); program.relations.len()];
    for (rule, literals) in rule_literals.iter().enumerate().filter(|(rule, _)| !persists[*rule]) {
        for literal in literals {
            let list = &mut readers[literal.relation.0 as usize];
            if list.last() != Some(&rule) {
                list.push(rule);
            }
        }
    }
    let count = program.relations.len();
    let mut typed = Typed {
        relations: (shapes.iter().zip(&granted.relations))
            .map(|(shape, given)| shape.allows(Flags::ALL, mutation).or(*given))
            .collect(),
        bodies: vec![Flags::ALL; program.rules.len()],
        derived: vec![Flags::ALL; program.rules.len()],
        literals: rule_literals,
        persists,
        guarded: shapes.iter().map(|shape| shape.guarded).collect(),
        groups: (0..count)
            .map(|index| if columns[index].is_some() { Flags::ALL } else { Flags::default() })
            .collect(),
    };
    // For each relation, the flags that all its rules have.
    let mut common = vec![Flags::ALL; count];
    let mut open: Vec<usize> =
        (0..program.rules.len()).filter(|&rule| !typed.persists[rule]).rev().collect();
    let mut waiting: Vec<bool> = typed.persists.iter().map(|persists| !persists).collect();
    while let Some(rule) = open.pop() {
        waiting[rule] = false;
        let of = |literal: &Literal| {
            let at = literal.relation.0 as usize;
            of_literal(literal, typed.relations[at], typed.groups[at], mutation)
        };
        let body = of_body(typed.literals[rule].iter().map(of), mutation);
        let mut derived = of_derived(&program.rules[rule], body, mutation);
        if !derived.occurs
            && !granted.all_literals
            && typed.literals[rule].iter().any(|literal| literal.late)
        {
            let rest = typed.literals[rule].iter().filter(|literal| !literal.late);
            derived.occurs = of_body(rest.map(of), mutation).occurs;
        }
        if !program.always_arrives(program.rules[rule].head.relation) {
            derived = Flags::default();
        }
        if (body, derived) == (typed.bodies[rule], typed.derived[rule]) {
            continue;
        }
        (typed.bodies[rule], typed.derived[rule]) = (body, derived);
        let head = program.rules[rule].head.relation.0 as usize;
        common[head] = common[head].and(derived);
        let relation = shapes[head].allows(common[head], mutation).or(granted.relations[head]);
        let group = typed.groups[head].and(body);
        if (relation, group) == (typed.relations[head], typed.groups[head]) {
            continue;
        }
        (typed.relations[head], typed.groups[head]) = (relation, group);
        for &reader in &readers[head] {
            if !std::mem::replace(&mut waiting[reader], true) {
                open.push(reader);
            }
        }
    }
    typed
}

impl Shape {
    /// Returns the flags of the relation if all its rules have the flags `common`.
    fn allows(self, common: Flags, mutation: Option<Mutation>) -> Flags {
        match self.kind {
            Kind::Static => return Flags::ALL,
            Kind::Event => {
                return Flags {
                    up: is_planted(mutation, Mutation::Events),
                    down: false,
                    timed: true,
                    occurs: true,
                };
            }
            Kind::Idb => {}
        }
        let kept = if self.guarded {
            common.occurs || is_planted(mutation, Mutation::Latches)
        } else {
            (!self.events || is_planted(mutation, Mutation::Events))
                && (!self.has_async || is_planted(mutation, Mutation::Unkept))
                && common.up
        };
        let sources = self.all_deductive
            || (self.all_narrowing && !self.guarded)
            || (is_planted(mutation, Mutation::Delays) && !self.has_async)
            || (is_planted(mutation, Mutation::Narrowing) && !self.has_async);
        let down = !self.late_events
            && (!self.guarded || is_planted(mutation, Mutation::Narrowing))
            && !self.has_async
            && sources
            && common.down;
        let timed = (!self.has_async || is_planted(mutation, Mutation::Arrivals)) && common.timed;
        Flags { up: kept, down, timed, occurs: common.occurs }
    }
}

fn shapes(program: &Program, persists: &[bool]) -> Vec<Shape> {
    let mut shapes: Vec<Shape> = (program.relations.iter())
        .map(|relation| Shape {
            guarded: false,
            has_async: false,
            all_deductive: true,
            all_narrowing: true,
            events: false,
            late_events: false,
            kind: relation.kind,
        })
        .collect();
    for (rule, persists) in program.rules.iter().zip(persists) {
        let shape = &mut shapes[rule.head.relation.0 as usize];
        if *persists {
            shape.guarded = true;
            continue;
        }
        shape.has_async |= rule.kind == RuleKind::Async;
        shape.all_deductive &= rule.kind == RuleKind::Deductive;
        shape.all_narrowing &= rule.repeated_atom().is_some();
    }
    for (relation, when) in program.given_in_any_instance() {
        let shape = &mut shapes[relation.0 as usize];
        if let When::Step(step) = when {
            shape.events = true;
            shape.late_events |= step > 1;
        }
    }
    shapes
}

impl Typed {
    pub fn literal(&self, literal: &Literal) -> Flags {
        let RelationId(at) = literal.relation;
        of_literal(literal, self.relations[at as usize], self.groups[at as usize], None)
    }
}
