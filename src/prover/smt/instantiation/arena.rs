//! Terms as numbers. Equal terms have the same number.

use crate::smt::terms::{Function, Head, Operator, Sort, Term};
use rustc_hash::{FxHashMap, FxHashSet};
use std::fmt::Write as _;
use std::rc::Rc;

/// The number of a term.
pub type Id = u32;

/// What a term is, apart from its parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Op {
    /// The variable with this index.
    Slot(u32),
    Integer(i64),
    Function(u32),
    Operator(Operator),
}

#[derive(Debug, Default)]
pub struct Arena {
    /// Each term, and whether it has variables.
    nodes: Vec<(Op, Box<[Id]>, bool)>,
    ids: FxHashMap<(Op, Box<[Id]>), Id>,
    functions: Vec<Rc<Function>>,
    numbers: FxHashMap<String, u32>,
}

impl Arena {
    pub fn len(&self) -> usize {
        self.nodes.len()
    }

    pub fn node(&self, id: Id) -> (Op, &[Id]) {
        let (op, parts, _) = &self.nodes[id as usize];
        (*op, parts)
    }

    pub fn has_slots(&self, id: Id) -> bool {
        self.nodes[id as usize].2
    }

    pub fn function(&self, number: u32) -> &Rc<Function> {
        &self.functions[number as usize]
    }

    pub fn is_predicate(&self, function: u32) -> bool {
        self.function(function).result == Sort::Bool
    }

    fn intern(&mut self, op: Op, parts: Box<[Id]>) -> Id {
        let nodes = &mut self.nodes;
        *self.ids.entry((op, parts)).or_insert_with_key(|(_, parts)| {
            let has_slots =
                matches!(op, Op::Slot(_)) || parts.iter().any(|&part| nodes[part as usize].2);
            nodes.push((op, parts.clone(), has_slots));
            nodes.len() as Id - 1
        })
    }

    /// Returns the number of a term without quantifiers. Variables that are not in `slots` are
    /// appended to it.
    ///
    /// # Panics
    /// Panics if two functions have one name, which is an internal error.
    pub fn add(&mut self, term: &Term, slots: &mut Vec<Term>) -> Id {
        let op = match term.head() {
            Head::Variable(..) => {
                Op::Slot(slots.iter().position(|slot| slot == term).unwrap_or_else(|| {
                    slots.push(term.clone());
                    slots.len() - 1
                }) as u32)
            }
            Head::Integer(value) => Op::Integer(*value),
            Head::Operator(operator) => Op::Operator(*operator),
            Head::Function(function) => {
                let number = self.numbers.get(&function.name).copied().unwrap_or_else(|| {
                    self.numbers.insert(function.name.clone(), self.functions.len() as u32);
                    self.functions.push(function.clone());
                    self.functions.len() as u32 - 1
                });
                assert!(
                    self.function(number) == function,
                    "internal error: two functions are named {}",
                    function.name
                );
                Op::Function(number)
            }
            Head::Exists => unreachable!("internal error: a quantifier in a premise"),
        };
        let parts = term.parts().iter().map(|part| self.add(part, slots)).collect();
        self.intern(op, parts)
    }

    /// Replaces the variables of a term.
    pub fn substitute(&mut self, id: Id, terms: &[Id]) -> Id {
        match self.node(id) {
            _ if !self.has_slots(id) => id,
            (Op::Slot(slot), _) => terms[slot as usize],
            (op, parts) => {
                let mut parts: Box<[Id]> = parts.into();
                parts.iter_mut().for_each(|part| *part = self.substitute(*part, terms));
                self.intern(op, parts)
            }
        }
    }

    /// Calls `visit` for the functions in a term.
    pub fn each_function(&self, id: Id, visit: &mut dyn FnMut(&Function)) {
        let (mut open, mut seen) = (vec![id], FxHashSet::default());
        while let Some(id) = open.pop() {
            let (op, parts) = self.node(id);
            if let Op::Function(function) = op {
                visit(self.function(function));
            }
            open.extend(parts.iter().filter(|&&part| seen.insert(part)));
        }
    }

    /// Returns a short text for a term without variables. Appends the definitions of new names to
    /// `script`.
    pub fn name(&self, id: Id, names: &mut FxHashMap<Id, String>, script: &mut String) -> String {
        let (op, parts) = self.node(id);
        let (head, sort) = match op {
            _ if names.contains_key(&id) => return names[&id].clone(),
            Op::Integer(value) => return Term::integer(value).to_string(),
            Op::Function(function) if parts.is_empty() => {
                return self.function(function).name.clone();
            }
            Op::Function(function) => {
                (self.function(function).name.as_str(), self.function(function).result.clone())
            }
            Op::Operator(operator) => {
                (operator.name().unwrap_or("and true"), Term::operation(operator, []).sort())
            }
            Op::Slot(_) => unreachable!("internal error: an instance with a variable"),
        };
        let parts: Vec<String> = parts.iter().map(|&part| self.name(part, names, script)).collect();
        let name = format!("${}", names.len() + 1);
        let _ = writeln!(script, "(define-fun {name} () {sort} ({head} {}))", parts.join(" "));
        names.insert(id, name.clone());
        name
    }
}
