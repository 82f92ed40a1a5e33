//! The instances that the rounds of one attempt have created.
//!
//! Most instances are only evaluated on a model. The few that are *selected* go to the solver
//! before the next round.

use super::arena::{FunctionId, InternedHead, TermArena, TermRef};
use super::compile::{CompiledAxiom, TriggerKind};
use crate::terms::{Axiom, SmtOperator};
use rustc_hash::{FxHashMap, FxHashSet};

/// An index into [`InstanceTable::instances`].
pub(super) type InstanceIndex = usize;

#[derive(Debug)]
pub(super) struct AxiomInstance {
    /// The index of the axiom.
    pub axiom: usize,
    /// The ground term for each of its variables.
    pub terms: Box<[TermRef]>,
    pub formula: TermRef,
    pub is_selected: bool,
    /// The number of the latest round in which a trigger has scheduled it.
    pub scheduled_in: Option<u32>,
}

/// Identifies the pattern `axioms[axiom].multi_patterns[multi_pattern][position]`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Watch {
    pub axiom: usize,
    pub multi_pattern: usize,
    pub position: usize,
}

#[derive(Debug, Default)]
pub(super) struct InstanceTable {
    pub arena: TermArena,
    pub axioms: Vec<CompiledAxiom>,
    pub instances: Vec<AxiomInstance>,
    /// Finds an instance by its axiom and its terms.
    indices: FxHashMap<(usize, Box<[TermRef]>), InstanceIndex>,
    /// The selected instances, in the order of their selection.
    pub selected: Vec<InstanceIndex>,
    /// All subterms of the selected instances.
    mentioned: FxHashSet<TermRef>,
    watches: FxHashMap<(FunctionId, TriggerKind), Vec<Watch>>,
    /// An estimate of the [work](crate) that the attempt has done outside the solver.
    pub work: u64,
}

impl InstanceTable {
    /// Compiles the axioms, and indexes their patterns.
    ///
    /// # Panics
    /// Panics if two axioms have the same name, because they would share their Skolem functions.
    pub(super) fn new(axioms: &[Axiom]) -> Self {
        let mut table = InstanceTable::default();
        let mut names = FxHashSet::default();
        for axiom in axioms {
            let is_unique = names.insert(&axiom.name);
            assert!(is_unique, "internal error: two axioms are named {}", axiom.name);
            table.add_axiom(axiom);
        }
        table.work = 2 * table.arena.len() as u64;
        table
    }

    fn add_axiom(&mut self, axiom: &Axiom) {
        let compiled = CompiledAxiom::new(axiom, &mut self.arena);
        for (multi_pattern, patterns) in compiled.multi_patterns.iter().enumerate() {
            for (position, pattern) in patterns.iter().enumerate() {
                let watch = Watch { axiom: self.axioms.len(), multi_pattern, position };
                self.watches.entry((pattern.function, pattern.kind)).or_default().push(watch);
            }
        }
        self.axioms.push(compiled);
    }

    /// Returns the patterns of this kind that apply this function.
    pub(super) fn watches(&self, function: FunctionId, kind: TriggerKind) -> Vec<Watch> {
        self.watches.get(&(function, kind)).cloned().unwrap_or_default()
    }

    /// Returns the instance of an axiom with these terms for its variables, creating it if needed.
    pub(super) fn instantiate(&mut self, axiom: usize, terms: &[TermRef]) -> InstanceIndex {
        let key = (axiom, Box::from(terms));
        if let Some(&index) = self.indices.get(&key) {
            return index;
        }

        let size_before = self.arena.len();
        let formula = self.arena.substitute(self.axioms[axiom].formula, terms);
        self.work += 2 + (self.arena.len() - size_before) as u64;

        let index = self.instances.len();
        self.instances.push(AxiomInstance {
            axiom,
            terms: terms.into(),
            formula,
            is_selected: false,
            scheduled_in: None,
        });
        self.indices.insert(key, index);
        index
    }

    /// Selects an instance for the solver. Returns `false` if it was already selected.
    pub(super) fn select(&mut self, instance: InstanceIndex) -> bool {
        if self.instances[instance].is_selected {
            return false;
        }
        self.instances[instance].is_selected = true;
        self.selected.push(instance);
        self.select_mentioned(self.instances[instance].formula);
        true
    }

    /// Selects the instances whose `Mentioned` trigger matches a term or one of its subterms.
    fn select_mentioned(&mut self, term: TermRef) {
        if !self.mentioned.insert(term) {
            return;
        }
        let parts = self.arena.parts(term).to_vec();
        for &part in &parts {
            self.select_mentioned(part);
        }

        let InternedHead::Function(function) = self.arena.head(term) else { return };
        for watch in self.watches(function, TriggerKind::Mentioned) {
            let axiom = &self.axioms[watch.axiom];
            if let Some(terms) = axiom.match_without_model(watch.multi_pattern, &parts) {
                let instance = self.instantiate(watch.axiom, &terms);
                self.select(instance);
            }
        }
    }

    /// For each atom whose causes a formula asks for, selects the instances that give these causes.
    /// It goes on with the causes of the causes, up to a total of `max_cost`. This saves the rounds
    /// that would probably add them one by one.
    pub(super) fn look_ahead(&mut self, formula: TermRef, max_cost: u32) {
        let parts = self.arena.parts(formula).to_vec();
        match self.arena.head(formula) {
            InternedHead::Operator(SmtOperator::And | SmtOperator::Or) => {
                for part in parts {
                    self.look_ahead(part, max_cost);
                }
            }
            InternedHead::Operator(SmtOperator::Ask(extra_cost)) => {
                if let Some(remaining) = max_cost.checked_sub(cost_of_asking(extra_cost)) {
                    self.select_causes(parts[0], remaining);
                }
            }
            _ => {}
        }
    }

    /// Selects the instances whose `Asked` trigger matches an atom, and looks ahead from them.
    fn select_causes(&mut self, atom: TermRef, max_cost: u32) {
        let InternedHead::Function(predicate) = self.arena.head(atom) else { return };
        let arguments = self.arena.parts(atom).to_vec();
        for watch in self.watches(predicate, TriggerKind::Asked) {
            let axiom = &self.axioms[watch.axiom];
            if let Some(remaining) = max_cost.checked_sub(axiom.cost)
                && let Some(terms) = axiom.match_without_model(watch.multi_pattern, &arguments)
            {
                let instance = self.instantiate(watch.axiom, &terms);
                let is_new = self.select(instance);
                if is_new {
                    self.look_ahead(self.instances[instance].formula, remaining);
                }
            }
        }
    }
}

/// Returns the cost of following an [`SmtOperator::Ask`]. It is never free, so that a limit on the
/// cost ends each chain of causes.
pub(super) fn cost_of_asking(extra_cost: u8) -> u32 {
    1 + u32::from(extra_cost)
}
