//! Axioms in the form that a round matches.

use super::arena::{Arena, Id, Op};
use crate::smt::terms::{Axiom, Head, Operator, Term, Trigger};
use std::rc::Rc;

/// The kind of a [`Trigger`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Kind {
    Present,
    Absent,
    Asked,
    Mentioned,
}

/// An argument of a pattern.
#[derive(Debug, Clone, Copy)]
pub enum Argument {
    Slot(usize),
    Constant(Id),
}

/// A trigger without nested terms.
#[derive(Debug, Clone)]
pub struct Pattern {
    pub function: u32,
    pub kind: Kind,
    pub arguments: Vec<Argument>,
    /// The slot for the term itself, if another pattern has it as an argument.
    pub result: Option<usize>,
}

#[derive(Debug)]
pub struct Compiled {
    /// The number of variables, and the number of slots: these variables, and those that only
    /// triggers have.
    pub variables: usize,
    pub slots: usize,
    pub premise: Id,
    pub conclusion: Id,
    pub formula: Id,
    pub triggers: Vec<Rc<[Pattern]>>,
    pub symmetric: Option<[usize; 2]>,
    pub cost: u32,
    pub is_lazy: bool,
    /// Whether the conclusion asks for causes.
    pub asks: bool,
}

impl Compiled {
    /// # Panics
    /// Panics if some triggers do not bind all variables, which is an internal error.
    pub fn new(axiom: &Axiom, arena: &mut Arena) -> Self {
        let (mut slots, conclusion, mut asks) = (axiom.variables(), axiom.skolemized(), false);
        let variables = slots.len();
        conclusion
            .visit(&mut |term| asks |= matches!(term.head(), Head::Operator(Operator::Ask(_))));
        let formula = arena.add(&axiom.premise.clone().implies(conclusion.clone()), &mut slots);
        let (premise, conclusion) =
            (arena.add(&axiom.premise, &mut slots), arena.add(&conclusion, &mut slots));
        let mut triggers = Vec::new();
        for alternative in &axiom.triggers {
            let mut patterns = Vec::new();
            for trigger in alternative {
                let kind = match trigger {
                    Trigger::Present(_) => Kind::Present,
                    Trigger::Absent(_) => Kind::Absent,
                    Trigger::Asked(_) => Kind::Asked,
                    Trigger::Mentioned(_) => Kind::Mentioned,
                };
                flatten(trigger.term(), (kind, None), arena, &mut slots, &mut patterns);
            }
            let binds = |slot| {
                patterns
                    .iter()
                    .flat_map(|one| &one.arguments)
                    .any(|one| matches!(one, Argument::Slot(at) if *at == slot))
            };
            assert!(
                (0..variables).all(binds),
                "internal error: the triggers of {} lack a variable",
                axiom.name
            );
            triggers.push(patterns.into());
        }
        let slot =
            |variable: &Term| slots.iter().position(|slot| slot == variable).unwrap_or_default();
        let symmetric = axiom.symmetric.as_ref().map(|pair| pair.each_ref().map(slot));
        let (cost, is_lazy) = (axiom.cost.into(), axiom.is_lazy);
        Compiled {
            variables,
            slots: slots.len(),
            premise,
            conclusion,
            formula,
            triggers,
            symmetric,
            cost,
            is_lazy,
            asks,
        }
    }

    /// If an alternative is a single atom that matches all arguments, returns the values of the
    /// variables for these.
    pub fn unfolding(&self, alternative: usize, arguments: &[Id]) -> Option<Vec<Id>> {
        let [pattern] = &self.triggers[alternative][..] else { return None };
        let mut terms = vec![0; self.variables];
        for (argument, &term) in pattern.arguments.iter().zip(arguments) {
            let Argument::Slot(slot) = *argument else { return None };
            *terms.get_mut(slot)? = term;
        }
        (arguments.len() == self.variables).then_some(terms)
    }
}

/// Appends a pattern for a term, and then one for each term with variables among its arguments.
fn flatten(
    term: &Term,
    (kind, result): (Kind, Option<usize>),
    arena: &mut Arena,
    slots: &mut Vec<Term>,
    patterns: &mut Vec<Pattern>,
) {
    let whole = arena.add(term, slots);
    let (Op::Function(function), parts) = arena.node(whole) else {
        panic!("internal error: {term} is no trigger")
    };
    let (mut arguments, mut nested) = (Vec::new(), Vec::new());
    for (&id, part) in parts.iter().zip(term.parts()) {
        arguments.push(match arena.node(id).0 {
            Op::Slot(slot) => Argument::Slot(slot as usize),
            _ if !arena.has_slots(id) => Argument::Constant(id),
            _ => {
                nested.push((part, slots.len()));
                slots.push(part.clone());
                Argument::Slot(slots.len() - 1)
            }
        });
    }
    patterns.push(Pattern { function, kind, arguments, result });
    nested.into_iter().for_each(|(part, slot)| {
        flatten(part, (Kind::Present, Some(slot)), arena, slots, patterns)
    });
}
