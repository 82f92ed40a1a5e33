//! Prepares axioms for matching, by Skolemizing and interning them and by flattening their
//! triggers.
//!
//! Flattening gives each nested term with variables a [slot](super::arena) and a pattern of its
//! own. The trigger `in(e, group(k))` becomes the patterns `in(e, s)` and `s = group(k)`, so that
//! matching it is a join over facts.

use super::arena::{FunctionId, InternedHead, TermArena, TermRef};
use crate::terms::{Axiom, SmtOperator, SmtTerm, Sort, TermHead, Trigger};
use std::rc::Rc;
use std::sync::Arc;

/// The variant of a [`Trigger`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum TriggerKind {
    Present,
    Absent,
    Asked,
    Mentioned,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PatternArgument {
    Slot(usize),
    Ground(TermRef),
}

/// A trigger whose arguments are only slots and ground terms.
#[derive(Debug, Clone)]
pub(super) struct FlatPattern {
    pub function: FunctionId,
    pub kind: TriggerKind,
    pub arguments: Vec<PatternArgument>,
    /// The slot for the matched term itself, if another pattern has it as an argument.
    pub result_slot: Option<usize>,
}

/// What identifies an axiom from one query to the next.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct Signature {
    pub name: String,
    /// The sorts of its free variables.
    sorts: Vec<Sort>,
}

/// An [`Axiom`] whose terms are in a [`TermArena`].
#[derive(Debug)]
pub(super) struct CompiledAxiom {
    pub signature: Arc<Signature>,
    /// The number of free variables, which occupy the first slots.
    pub variable_count: usize,
    /// The number of all slots, including those that occur only in patterns.
    pub slot_count: usize,
    pub premise: TermRef,
    pub conclusion: TermRef,
    /// `premise → conclusion`
    pub formula: TermRef,
    /// Alternative lists of patterns. An instance is tried if all patterns of one list match.
    pub multi_patterns: Vec<Rc<[FlatPattern]>>,
    /// The slots of [`Axiom::symmetric`].
    pub symmetric: Option<[usize; 2]>,
    pub cost: u32,
    pub is_lazy: bool,
    /// Whether the conclusion contains an [`SmtOperator::Ask`].
    pub asks_for_causes: bool,
}

impl CompiledAxiom {
    /// Compiles an axiom into `arena`.
    ///
    /// # Panics
    /// Panics if a multi-pattern does not bind all variables, which is an internal error.
    pub(super) fn new(axiom: &Axiom, arena: &mut TermArena) -> Self {
        let mut slots = axiom.variables();
        let variable_count = slots.len();
        let sorts = slots.iter().map(SmtTerm::sort).collect();
        let skolemized = axiom.skolemized();
        let formula = arena.add(&axiom.premise.clone().implies(skolemized.clone()), &mut slots);
        let premise = arena.add(&axiom.premise, &mut slots);
        let conclusion = arena.add(&skolemized, &mut slots);

        let mut multi_patterns = Vec::new();
        for triggers in &axiom.triggers {
            let mut flattener = Flattener { arena, slots: &mut slots, patterns: Vec::new() };
            for trigger in triggers {
                let whole = equated_variable(&axiom.premise, trigger.term());
                let result_slot = flattener.slots.iter().position(|slot| Some(slot) == whole);
                flattener.add_trigger(trigger, result_slot);
            }
            assert!(
                (0..variable_count).all(|slot| flattener.binds(slot)),
                "internal error: the triggers of {} lack a variable",
                axiom.name
            );
            multi_patterns.push(flattener.patterns.into());
        }

        let slot_of =
            |variable: &SmtTerm| slots.iter().position(|slot| slot == variable).unwrap_or_default();
        CompiledAxiom {
            signature: Arc::new(Signature { name: axiom.name.clone(), sorts }),
            variable_count,
            slot_count: slots.len(),
            premise,
            conclusion,
            formula,
            multi_patterns,
            symmetric: axiom.symmetric.as_ref().map(|pair| pair.each_ref().map(slot_of)),
            cost: axiom.cost.into(),
            is_lazy: axiom.is_lazy,
            asks_for_causes: contains_ask(&skolemized),
        }
    }

    /// Whether the axiom is ground, and is to be asserted from the start.
    pub(super) fn needs_no_trigger(&self) -> bool {
        self.variable_count == 0 && self.multi_patterns.iter().any(|patterns| patterns.is_empty())
    }

    /// Matches a multi-pattern against one application of its function, and returns the term for
    /// each variable. This succeeds only for a single pattern such as `r(x, t)`, whose arguments
    /// are exactly the variables, because such a pattern compares no values and so needs no model.
    pub(super) fn match_without_model(
        &self,
        multi_pattern: usize,
        arguments: &[TermRef],
    ) -> Option<Vec<TermRef>> {
        let [pattern] = &self.multi_patterns[multi_pattern][..] else { return None };
        if arguments.len() != self.variable_count {
            return None;
        }

        let mut terms = vec![TermRef::default(); self.variable_count];
        for (argument, &term) in pattern.arguments.iter().zip(arguments) {
            match *argument {
                PatternArgument::Slot(slot) if slot < self.variable_count => terms[slot] = term,
                _ => return None,
            }
        }
        Some(terms)
    }
}

/// Returns the X of a conjunct `X == term`. A tuple pattern then need not be matched against all
/// tuples.
fn equated_variable<'p>(premise: &'p SmtTerm, term: &SmtTerm) -> Option<&'p SmtTerm> {
    match (premise.head(), premise.parts()) {
        (TermHead::Operator(SmtOperator::And), conjuncts) => {
            conjuncts.iter().find_map(|conjunct| equated_variable(conjunct, term))
        }
        (TermHead::Operator(SmtOperator::Equal), sides) if sides.contains(term) => {
            sides.iter().find(|side| side.is_variable())
        }
        _ => None,
    }
}

fn contains_ask(term: &SmtTerm) -> bool {
    matches!(term.head(), TermHead::Operator(SmtOperator::Ask(_)))
        || term.parts().iter().any(contains_ask)
}

/// Flattens the triggers of one multi-pattern.
struct Flattener<'f> {
    arena: &'f mut TermArena,
    slots: &'f mut Vec<SmtTerm>,
    patterns: Vec<FlatPattern>,
}

impl Flattener<'_> {
    fn add_trigger(&mut self, trigger: &Trigger, result_slot: Option<usize>) {
        let kind = match trigger {
            Trigger::Present(_) => TriggerKind::Present,
            Trigger::Absent(_) => TriggerKind::Absent,
            Trigger::Asked(_) => TriggerKind::Asked,
            Trigger::Mentioned(_) => TriggerKind::Mentioned,
        };
        self.add_term(trigger.term(), kind, result_slot);
    }

    /// Appends a pattern for a term, followed by those for its nested terms.
    fn add_term(&mut self, term: &SmtTerm, kind: TriggerKind, result_slot: Option<usize>) {
        let interned = self.arena.add(term, self.slots);
        let InternedHead::Function(function) = self.arena.head(interned) else {
            panic!("internal error: {term} is no trigger")
        };

        let mut arguments = Vec::new();
        let mut nested = Vec::new();
        for (&interned_part, part) in self.arena.parts(interned).iter().zip(term.parts()) {
            if let InternedHead::Slot(slot) = self.arena.head(interned_part) {
                arguments.push(PatternArgument::Slot(slot));
            } else if self.arena.is_ground(interned_part) {
                arguments.push(PatternArgument::Ground(interned_part));
            } else {
                let slot = self.slots.len();
                self.slots.push(part.clone());
                arguments.push(PatternArgument::Slot(slot));
                nested.push((part, slot));
            }
        }

        self.patterns.push(FlatPattern { function, kind, arguments, result_slot });
        for (part, slot) in nested {
            self.add_term(part, TriggerKind::Present, Some(slot));
        }
    }

    fn binds(&self, slot: usize) -> bool {
        self.patterns.iter().any(|pattern| pattern.arguments.contains(&PatternArgument::Slot(slot)))
    }
}
