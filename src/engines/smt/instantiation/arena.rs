//! Hash-consed terms without quantifiers: equal terms are stored once, and have the same
//! [`TermRef`].
//!
//! Variables lose their names here and become *slots*, which are numbered within each axiom.

use crate::terms::{FunctionSymbol, SmtOperator, SmtTerm, Sort, TermHead};
use rustc_hash::{FxHashMap, FxHashSet};
use std::sync::Arc;

/// Identifies a term in a [`TermArena`]. Older terms compare as less.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TermRef(u32);

impl TermRef {
    fn index(self) -> usize {
        self.0 as usize
    }
}

/// Identifies a function or a predicate in a [`TermArena`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct FunctionId(usize);

/// The symbol at the root of a term in a [`TermArena`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum InternedHead {
    /// The variable with this index.
    Slot(usize),
    /// A numeral.
    Integer(i64),
    /// An uninterpreted function or predicate.
    Function(FunctionId),
    /// An operator of the logic.
    Operator(SmtOperator),
}

#[derive(Debug)]
struct InternedTerm {
    head: InternedHead,
    parts: Box<[TermRef]>,
    is_ground: bool,
}

/// Stores terms, and the functions in them.
#[derive(Debug, Default)]
pub struct TermArena {
    terms: Vec<InternedTerm>,
    term_refs: FxHashMap<(InternedHead, Box<[TermRef]>), TermRef>,
    functions: Vec<Arc<FunctionSymbol>>,
    functions_by_name: FxHashMap<String, FunctionId>,
}

impl TermArena {
    /// Returns the number of terms, including subterms.
    pub(crate) fn len(&self) -> usize {
        self.terms.len()
    }

    /// Returns the symbol at the root of a term.
    pub fn head(&self, term: TermRef) -> InternedHead {
        self.terms[term.index()].head
    }

    /// Returns the arguments of that symbol.
    pub fn parts(&self, term: TermRef) -> &[TermRef] {
        &self.terms[term.index()].parts
    }

    /// Whether a term has no variables.
    pub fn is_ground(&self, term: TermRef) -> bool {
        self.terms[term.index()].is_ground
    }

    /// Returns the name and the sorts of a function.
    pub fn function(&self, FunctionId(index): FunctionId) -> &Arc<FunctionSymbol> {
        &self.functions[index]
    }

    /// Returns whether the result of a function is Boolean.
    pub(crate) fn is_predicate(&self, function: FunctionId) -> bool {
        self.function(function).result == Sort::Bool
    }

    /// Interns a term. Each variable becomes its index in `slots`, to which new ones are appended.
    ///
    /// # Panics
    /// Panics at a quantifier, or if different functions have the same name. Both are internal
    /// errors.
    pub fn add(&mut self, term: &SmtTerm, slots: &mut Vec<SmtTerm>) -> TermRef {
        let head = match term.head() {
            TermHead::Variable(..) => InternedHead::Slot(assign_slot(term, slots)),
            TermHead::Integer(value) => InternedHead::Integer(*value),
            TermHead::Operator(operator) => InternedHead::Operator(*operator),
            TermHead::Function(function) => InternedHead::Function(self.intern_function(function)),
            TermHead::Exists => unreachable!("internal error: a quantifier in a premise"),
        };
        let parts = term.parts().iter().map(|part| self.add(part, slots)).collect();
        self.intern(head, parts)
    }

    /// Replaces each slot `i` in a term by `replacements[i]`.
    pub fn substitute(&mut self, term: TermRef, replacements: &[TermRef]) -> TermRef {
        if self.is_ground(term) {
            return term;
        }
        let head = self.head(term);
        if let InternedHead::Slot(slot) = head {
            return replacements[slot];
        }

        let mut parts: Box<[TermRef]> = self.parts(term).into();
        for part in &mut parts {
            *part = self.substitute(*part, replacements);
        }
        self.intern(head, parts)
    }

    /// Interns a term of another arena. `copies` has the results for its terms so far.
    ///
    /// # Panics
    /// Panics like [`Self::add`].
    pub(super) fn copy(
        &mut self,
        source: &TermArena,
        term: TermRef,
        copies: &mut FxHashMap<TermRef, TermRef>,
    ) -> TermRef {
        if let Some(&copy) = copies.get(&term) {
            return copy;
        }
        let head = match source.head(term) {
            InternedHead::Function(function) => {
                InternedHead::Function(self.intern_function(source.function(function)))
            }
            other => other,
        };
        let parts =
            source.parts(term).iter().map(|&part| self.copy(source, part, copies)).collect();
        let copy = self.intern(head, parts);
        copies.insert(term, copy);
        copy
    }

    /// Whether some term applies this function.
    pub(super) fn has(&self, function: &FunctionSymbol) -> bool {
        let known = self.functions_by_name.get(&function.name);
        known.is_some_and(|&id| **self.function(id) == *function)
    }

    /// Calls `visit` at least once for each function in a term.
    pub(crate) fn visit_functions(&self, term: TermRef, visit: &mut dyn FnMut(&FunctionSymbol)) {
        let mut pending = vec![term];
        let mut seen = FxHashSet::default();
        while let Some(term) = pending.pop() {
            if let InternedHead::Function(function) = self.head(term) {
                visit(self.function(function));
            }
            for &part in self.parts(term) {
                if seen.insert(part) {
                    pending.push(part);
                }
            }
        }
    }

    fn intern(&mut self, head: InternedHead, parts: Box<[TermRef]>) -> TermRef {
        *self.term_refs.entry((head, parts)).or_insert_with_key(|(_, parts)| {
            let is_variable = matches!(head, InternedHead::Slot(_));
            let is_ground =
                !is_variable && parts.iter().all(|part| self.terms[part.index()].is_ground);
            let term = TermRef(self.terms.len() as u32);
            self.terms.push(InternedTerm { head, parts: parts.clone(), is_ground });
            term
        })
    }

    fn intern_function(&mut self, function: &Arc<FunctionSymbol>) -> FunctionId {
        let name = &function.name;
        if let Some(&id) = self.functions_by_name.get(name) {
            assert!(
                self.function(id) == function,
                "internal error: two functions are named {name}"
            );
            return id;
        }

        let id = FunctionId(self.functions.len());
        self.functions.push(function.clone());
        self.functions_by_name.insert(name.clone(), id);
        id
    }
}

fn assign_slot(variable: &SmtTerm, slots: &mut Vec<SmtTerm>) -> usize {
    if let Some(slot) = slots.iter().position(|known| known == variable) {
        return slot;
    }
    slots.push(variable.clone());
    slots.len() - 1
}
