//! Reuses the noted facts as *witnesses* of existential quantifiers, which turns the Skolem chase
//! into the restricted chase (Fagin, Kolaitis, Miller and Popa, *Data Exchange: Semantics and Query
//! Answering*, TCS 2005, <https://doi.org/10.1016/j.tcs.2004.10.033>).
//!
//! With `ready(S) :- sensor(S), due(_);` and `due(X) :- sensor(S), reading(S, X);`, the cause of
//! `ready(a)` is a `due` with a new value, whose cause is a new sensor. If all sensors must be
//! ready, that goes on forever. But the second `ready` can do with the first `due`.

use super::evaluation::{FALSE, TRUE};
use super::{InstantiationRound, NO_VARIABLES};
use crate::instantiation::arena::{InternedHead, TermRef};
use crate::terms::SmtOperator;

/// Conjuncts that share Skolem terms.
struct Component {
    conjuncts: Vec<TermRef>,
    skolem_terms: Vec<TermRef>,
}

impl InstantiationRound<'_> {
    /// Like [`Self::note`] for a true formula, but without the parts that have other witnesses.
    pub(super) fn note_unless_witnessed(&mut self, formula: TermRef) {
        if self.table.arena.head(formula) == InternedHead::Operator(SmtOperator::Or) {
            let operands = self.table.arena.parts(formula).to_vec();
            if let Some(chosen) = self.choose_operand(operands, TRUE) {
                self.note_unless_witnessed(chosen);
            }
            return;
        }

        for Component { conjuncts, skolem_terms } in self.components(formula) {
            if !skolem_terms.is_empty() && self.follow_witnesses(&conjuncts) {
                continue;
            }
            for &conjunct in &conjuncts {
                let head = self.table.arena.head(conjunct);
                if conjuncts.len() == 1 && head == InternedHead::Operator(SmtOperator::Or) {
                    self.note_unless_witnessed(conjunct);
                } else {
                    self.note(conjunct);
                }
            }
        }
    }

    /// Returns whether the noted facts make some formulas true, with any values for their new
    /// Skolem terms. If so, asks for the causes of these facts.
    pub(super) fn follow_witnesses(&mut self, formulas: &[TermRef]) -> bool {
        let is_witnessed = self.satisfy(formulas.to_vec());
        if is_witnessed {
            for &formula in formulas {
                self.follow_asks(formula);
            }
        }
        self.witnesses.clear();
        is_witnessed
    }

    /// Divides a conjunction into components. Those without new Skolem terms come first.
    fn components(&mut self, formula: TermRef) -> Vec<Component> {
        let mut components: Vec<Component> = Vec::new();
        let mut pending = vec![formula];
        while let Some(conjunct) = pending.pop() {
            if self.table.arena.head(conjunct) == InternedHead::Operator(SmtOperator::And) {
                pending.extend(self.table.arena.parts(conjunct).iter().rev());
                continue;
            }
            let mut own = Component { conjuncts: Vec::new(), skolem_terms: Vec::new() };
            self.collect_new_skolem_terms(conjunct, &mut own.skolem_terms);

            let terms = own.skolem_terms.clone();
            let overlaps = |it: &mut Component| it.skolem_terms.iter().any(|it| terms.contains(it));
            for other in components.extract_if(.., overlaps) {
                own.conjuncts.extend(other.conjuncts);
                own.skolem_terms.extend(other.skolem_terms);
            }
            own.conjuncts.push(conjunct);
            components.push(own);
        }
        components.sort_by_key(|component| !component.skolem_terms.is_empty());
        components
    }

    fn collect_new_skolem_terms(&mut self, term: TermRef, found: &mut Vec<TermRef>) {
        if self.model_values.get(&term).is_some_and(|cached| cached.is_noted) {
            return;
        }
        if self.is_new_skolem_term(term) {
            found.push(term);
            return;
        }
        for index in 0..self.table.arena.parts(term).len() {
            self.collect_new_skolem_terms(self.table.arena.parts(term)[index], found);
        }
    }

    /// Whether a term applies a Skolem function, and has no value yet.
    fn is_new_skolem_term(&mut self, term: TermRef) -> bool {
        let arena = &self.table.arena;
        matches!(arena.head(term), InternedHead::Function(it) if arena.function(it).is_skolem())
            && self.noted_value(term, NO_VARIABLES).is_none()
    }

    /// Extends [`Self::witnesses`] so that all goals are true, by backtracking.
    fn satisfy(&mut self, mut goals: Vec<TermRef>) -> bool {
        let mut open = Vec::new();
        while let Some(goal) = goals.pop() {
            match self.table.arena.head(goal) {
                InternedHead::Operator(SmtOperator::And | SmtOperator::Ask(_)) => {
                    goals.extend(self.table.arena.parts(goal).iter().rev());
                }
                _ => match self.noted_value(goal, NO_VARIABLES) {
                    Some(FALSE) => return false,
                    Some(_) => {}
                    None => open.push(goal),
                },
            }
        }

        let head = |&goal: &TermRef| self.table.arena.head(goal);
        let atom = open.iter().position(|it| matches!(head(it), InternedHead::Function(_)));
        let is_disjunction = |it| head(it) == InternedHead::Operator(SmtOperator::Or);
        if let Some(index) = atom {
            self.satisfy_atom(open[index], &open)
        } else if let Some(index) = open.iter().position(is_disjunction) {
            let operands = self.table.arena.parts(open.remove(index)).to_vec();
            operands.into_iter().any(|operand| self.satisfy([&open[..], &[operand]].concat()))
        } else {
            open.is_empty()
        }
    }

    /// Tries each true fact of a predicate as the witness of an atom, which is among the goals.
    fn satisfy_atom(&mut self, atom: TermRef, goals: &[TermRef]) -> bool {
        let InternedHead::Function(predicate) = self.table.arena.head(atom) else { return false };
        let arguments = self.table.arena.parts(atom).to_vec();
        let is_free = Vec::from_iter(arguments.iter().map(|&it| self.is_new_skolem_term(it)));
        if !is_free.contains(&true) {
            return false;
        }

        let known = Vec::from_iter(arguments.iter().map(|&it| self.noted_value(it, NO_VARIABLES)));
        let assigned = self.witnesses.len();
        for fact in self.true_facts.get(&predicate).cloned().unwrap_or_default() {
            let values = self.facts[fact].arguments.clone();
            let fits =
                known.iter().zip(&*values).all(|(it, value)| it.is_none_or(|it| it == *value));
            if !fits || !self.has_work_left() {
                continue;
            }
            self.table.work += 1;
            for (index, &argument) in arguments.iter().enumerate().filter(|&(it, _)| is_free[it]) {
                self.witnesses.push((argument, values[index]));
            }
            if self.satisfy(goals.to_vec()) {
                return true;
            }
            self.witnesses.truncate(assigned);
        }
        false
    }
}
