//! The *cells* of a state: the abstract situations by which the [archive](super::archive) tells
//! runs apart.
//!
//! Most cells are pairs of facts, as in width-based planning (Lipovetzky and Geffner, ECAI 2012,
//! <https://doi.org/10.3233/978-1-61499-098-7-540>). They keep only how the two relate. So if `a`
//! has `log(1, 2)` and `b` has `log(1, 3)`, the cell says "different nodes have entries with the
//! same index and different terms". A cell is only a hash, since a collision merely loses a prefix.

use crate::steps::Machine;
use dedalus::function::Function;
use dedalus::program::rule::AggregateBehavior;
use dedalus::program::{
    Condition, Expr, Fact, HeadTerm, NodeId, Program, RelationId, Rule, Value, VariableId,
};
use dedalus::sorts::Unifier;
use rustc_hash::FxHashMap;
use std::sync::Arc;
use stepper::system::asynchronous::local;
use stepper::system::cache::DirectMappedCache;
use stepper::system::local::LocalId;

/// A set of nodes, with one bit for each.
type Holders = u64;

/// The history counts as the node with this index, and nodes from there on have no cells.
const HISTORY: usize = Holders::BITS as usize - 1;

/// Pairs take quadratic time, so only this many facts of a node count, and of those that a step
/// changes.
const MAX_FACTS: usize = 128;
const MAX_CHANGES: usize = 16;

/// Visiting this many cells takes about one unit of work.
const CELLS_PER_WORK: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum CellFamily {
    /// Two facts that properties read.
    ObservedPair,
    /// Two stored facts.
    StoredPair,
    /// One stored fact with its integers, because pairs do not notice how far a counter has got.
    StoredFact,
}

/// Combines two hashes.
#[inline]
pub(crate) fn mix(left: u64, right: u64) -> u64 {
    let product =
        u128::from(left ^ 0x243F_6A88_85A3_08D3) * u128::from(right ^ 0x9E37_79B9_7F4A_7C15);
    (product >> u64::BITS) as u64 ^ product as u64
}

/// Follows the states of a walk, and finds the cells that each step enters.
#[derive(Debug)]
pub(crate) struct CellFinder {
    facts: AbstractFacts,
    views: [StateView; 2],
    entered: Vec<(CellFamily, u64)>,
}

impl CellFinder {
    pub(crate) fn new(program: &Program) -> Self {
        CellFinder {
            facts: AbstractFacts { sorts: column_sorts(program), ..AbstractFacts::default() },
            views: [CellFamily::ObservedPair, CellFamily::StoredPair].map(StateView::new),
            entered: Vec::new(),
        }
    }

    /// Moves to the current state of a run.
    pub(crate) fn start_at(&mut self, run: &Machine<'_>) {
        for view in &mut self.views {
            for holder in (0..HISTORY.min(run.node_count() as usize)).chain([HISTORY]) {
                view.update(run, holder, &mut self.facts);
            }
            view.changed.clear();
        }
    }

    /// Returns the cells of the facts whose holders have changed in a step of `node`.
    pub(crate) fn entered_cells(
        &mut self,
        run: &mut Machine<'_>,
        node: NodeId,
    ) -> &[(CellFamily, u64)] {
        self.entered.clear();
        for view in &mut self.views {
            view.update(run, node.index().min(HISTORY), &mut self.facts);
            view.update(run, HISTORY, &mut self.facts);

            let changed = view.changed.drain(..).filter(|&fact| view.holders[fact] != 0);
            for fact in changed.take(MAX_CHANGES) {
                if view.family == CellFamily::StoredPair {
                    self.entered.push((CellFamily::StoredFact, self.facts.all[fact].nameless));
                }
                for &other in view.present.iter().rev().take(MAX_FACTS) {
                    self.entered.push((view.family, self.facts.pair(fact, other, &view.holders)));
                }
            }
        }
        run.scheduling_work += self.entered.len() / CELLS_PER_WORK;
        &self.entered
    }
}

/// Who holds which fact in the snapshot, or in the local states. Facts are indices into
/// [`AbstractFacts::all`].
#[derive(Debug)]
struct StateView {
    family: CellFamily,
    /// The sorted facts for each holder and word of the state that has been seen.
    decoded: FxHashMap<(usize, u32), Arc<[usize]>>,
    /// The current facts of each holder.
    held: Vec<Arc<[usize]>>,
    /// The current holders of each fact.
    holders: Vec<Holders>,
    /// The facts that have a holder, oldest first.
    present: Vec<usize>,
    /// The facts whose holders have changed.
    changed: Vec<usize>,
}

impl StateView {
    fn new(family: CellFamily) -> Self {
        StateView {
            family,
            decoded: FxHashMap::default(),
            held: vec![Arc::default(); HISTORY + 1],
            holders: Vec::new(),
            present: Vec::new(),
            changed: Vec::new(),
        }
    }

    /// Brings the facts of one holder up to date.
    fn update(&mut self, run: &Machine<'_>, holder: usize, facts: &mut AbstractFacts) {
        let Some(word) = self.word(run, holder) else { return };
        let family = self.family;
        let new = self.decoded.entry((holder, word));
        let new = new.or_insert_with(|| facts.decode(run, family, holder, word));
        if Arc::ptr_eq(new, &self.held[holder]) {
            return;
        }

        let old = std::mem::replace(&mut self.held[holder], Arc::clone(new));
        let gained = new.iter().filter(|fact| old.binary_search(fact).is_err());
        let lost = old.iter().filter(|fact| new.binary_search(fact).is_err());
        self.holders.resize(facts.all.len(), 0);
        for &fact in gained.chain(lost) {
            if self.holders[fact] == 0 {
                self.present.push(fact);
            }
            self.holders[fact] ^= 1 << holder;
            self.changed.push(fact);
        }
        self.present.retain(|&fact| self.holders[fact] != 0);
    }

    /// Returns the word of the state that stands for the facts of a holder, if there is one.
    fn word(&self, run: &Machine<'_>, holder: usize) -> Option<u32> {
        if self.family == CellFamily::ObservedPair && !run.system.has_snapshots {
            None
        } else if holder == HISTORY {
            run.system.history(&run.state)
        } else if self.family == CellFamily::ObservedPair {
            Some(run.state[run.system.snapshot_range()][holder])
        } else {
            Some(local(&run.state, NodeId::new(holder)).0)
        }
    }
}

/// What cells need to know about a fact.
#[derive(Debug)]
struct AbstractFact {
    /// A hash in which all nodes look alike.
    nameless: u64,
    /// The same, of only the relation and the symbols.
    shape: u64,
    /// The sort and the value of each column.
    columns: Vec<(usize, Value)>,
    /// The nodes among these values.
    named: Holders,
}

#[derive(Debug, Default)]
struct AbstractFacts {
    /// See [`column_sorts`].
    sorts: Vec<Vec<usize>>,
    all: Vec<AbstractFact>,
    indices: FxHashMap<Fact, usize>,
    comparisons: DirectMappedCache<(u32, u32), u64>,
}

impl AbstractFacts {
    /// Returns the sorted facts that a word of the state stands for.
    fn decode(
        &mut self,
        run: &Machine<'_>,
        family: CellFamily,
        holder: usize,
        word: u32,
    ) -> Arc<[usize]> {
        let steps = &run.system.steps;
        let intern = |fact: &Fact| self.intern(run.system.program, fact);
        let mut facts: Vec<usize> = if holder == HISTORY {
            run.system.history_facts(word).iter().take(MAX_FACTS).map(intern).collect()
        } else {
            let ids = if family == CellFamily::ObservedPair {
                steps.snapshot_facts(word).to_vec()
            } else {
                steps.clock_and_facts(NodeId::new(holder), LocalId(word)).1
            };
            ids.iter().rev().take(MAX_FACTS).map(|&id| steps.fact(id)).map(intern).collect()
        };
        facts.sort_unstable();
        facts.into()
    }

    fn intern(&mut self, program: &Program, fact: &Fact) -> usize {
        if let Some(&index) = self.indices.get(fact) {
            return index;
        }

        let sorts = self.sorts[fact.relation].iter().copied();
        let columns = Vec::from_iter(sorts.zip(fact.values.iter().rev().copied()));
        let relation = u64::from(fact.relation.0);
        let mut new = AbstractFact { nameless: relation, shape: relation, columns, named: 0 };
        for &(_, value) in &new.columns {
            let hash = nameless_hash(program, value);
            new.nameless = mix(new.nameless, hash);
            new.shape = mix(new.shape, if value.symbol().is_some() { hash } else { 0 });
            if let Some(node) = program.node_of(value).filter(|node| node.index() < HISTORY) {
                new.named |= 1 << node.0;
            }
        }

        self.indices.insert(fact.clone(), self.all.len());
        self.all.push(new);
        self.all.len() - 1
    }

    /// Returns the cell of two facts: how their values compare, whether a node has both, and
    /// whether one names a holder of the other.
    #[inline]
    fn pair(&mut self, first: usize, second: usize, holders: &[Holders]) -> u64 {
        let key = (first as u32, second as u32);
        let values = match self.comparisons.get(key) {
            Some(known) => known,
            None => self.comparisons.put(key, compare_facts(&self.all[first], &self.all[second])),
        };
        let overlaps = [
            holders[first] & holders[second],
            self.all[first].named & holders[second],
            self.all[second].named & holders[first],
        ];
        overlaps.iter().fold(values, |hash, &nodes| hash << 1 | u64::from(nodes != 0))
    }
}

fn nameless_hash(program: &Program, value: Value) -> u64 {
    let Some(compound) = value.compound() else {
        let is_name = value.symbol().is_some() && program.node_of(value).is_some();
        return if is_name { 1 } else { mix(0, value.hash_word()) };
    };
    let parts = compound.parts().iter().map(|&part| nameless_hash(program, part));
    if value.fields().is_some() { parts.fold(0, mix) } else { parts.fold(0, u64::wrapping_add) }
}

/// Hashes the shapes of two facts, and how their values of the same sort compare.
fn compare_facts(first: &AbstractFact, second: &AbstractFact) -> u64 {
    let mut hash = mix(first.shape, second.shape);
    for &(sort, left) in &first.columns {
        for &(_, right) in second.columns.iter().filter(|&&(other, _)| other == sort) {
            hash = mix(hash, is_at_most(left, right).into());
            hash = mix(hash, is_at_most(right, left).into());
        }
    }
    hash
}

/// A partial order, with inclusion for sets, and only equality for symbols.
fn is_at_most(left: Value, right: Value) -> bool {
    if let (Some(subset), Some(set)) = (left.elements(), right.elements()) {
        return subset.iter().all(|element| set.binary_search(element).is_ok());
    }
    if left.symbol().is_some() || right.symbol().is_some() { left == right } else { left <= right }
}

/// Returns a number for each column of each relation, which is the same for columns that rules
/// join or compare. The last column comes first, because observers put a location in front.
fn column_sorts(program: &Program) -> Vec<Vec<usize>> {
    let mut sorts = Unifier::<(), ()>::with_slots(0);
    let mut columns: Vec<Vec<usize>> = Vec::new();
    for relation in &program.relations {
        columns.push((0..relation.arity).map(|_| sorts.new_slot()).collect());
    }

    for rule in program.rules_and_observers() {
        let variables = Vec::from_iter(rule.variables.iter().map(|_| sorts.new_slot()));
        for (relation, terms) in variables_in_columns(rule) {
            for (&column, term) in columns[relation].iter().zip(terms.into_iter().rev()) {
                if let Some(variable) = term {
                    sorts.unify(column, variables[variable]);
                }
            }
        }
        for condition in &rule.conditions {
            let sides = match condition {
                Condition::Compare { left, right, .. } => source(left).zip(source(right)),
                Condition::Bind { variable, value, .. } => source(value).zip(Some(*variable)),
                Condition::Member { .. } => None,
            };
            if let Some((left, right)) = sides {
                sorts.unify(variables[left], variables[right]);
            }
        }
    }

    columns.iter_mut().flatten().for_each(|slot| *slot = sorts.sort(*slot));
    columns
}

/// Returns the relation of the head and of each atom, with the [`source`] of each term.
fn variables_in_columns(rule: &Rule) -> Vec<(RelationId, Vec<Option<VariableId>>)> {
    let head = rule.head.terms.iter().map(|term| match term {
        HeadTerm::Expr(expr) => source(expr),
        HeadTerm::Aggregate(aggregate) => match aggregate.function.behavior() {
            AggregateBehavior::Best(_) => Some(aggregate.variable),
            AggregateBehavior::Count | AggregateBehavior::Arithmetic => None,
        },
    });
    let mut atoms = vec![(rule.head.relation, head.collect())];
    for atom in &rule.positive {
        let terms = atom.terms.iter().map(|term| term.variable());
        atoms.push((atom.relation, terms.collect()));
    }
    for atom in &rule.negative {
        let terms = atom.terms.iter().map(|term| source(term.expr()?));
        atoms.push((atom.relation, terms.collect()));
    }
    atoms
}

/// Returns a variable that has the sort of an expression, such as `T` for `T + 1`.
fn source(expr: &Expr) -> Option<VariableId> {
    match expr {
        Expr::Variable(variable) => Some(*variable),
        Expr::Binary(_, left, right) if matches!(**right, Expr::Constant(_)) => source(left),
        Expr::Apply(Function::Min | Function::Max, operands) => operands.iter().find_map(source),
        _ => None,
    }
}
