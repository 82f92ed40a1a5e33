//! Ghost state, which no rule reads and which therefore changes no run.
//!
//! **History.** `ever r` has the facts of r in all steps so far, and those that are stored for the
//! next step. With it, an invariant can speak of a vote that has since been overwritten.
//!
//! **Prophecy.** Some lemmas about runs are not inductive even so. In Paxos, a proposal must agree
//! with each value that a lower ballot chooses, *even later on*. So an atom with
//! [`Sometime`] reads a view such as `chosen` in one fixed step, wherever that is in the
//! run. All that we know of this step is that the facts behind the view are in the history of some
//! *later* state L.
//!
//! *Soundness.* Take a run that violates the lemma, let L be a state after all the steps involved,
//! and use induction along the run up to L. On the way, the tables that only grow are subsets of
//! those in L. Since L is reachable, it satisfies all ordinary invariants, provided that these are
//! proved without the cubes that read `Sometime`.

use super::SymbolicSystem;
use super::Version::{After, Before, Start};
use crate::encoding::{EncodedFacts, PredicateCopy, anywhere, equal, insert_copy};
use crate::translate::PredicateId;
use dedalus::program::cube::Aspect::{Ever, Kept, Sent, Sometime};
use dedalus::program::cube::RelationAspect;

impl SymbolicSystem {
    /// Adds `ever` for all predicates of nodes, and `Sometime` for those in `wanted`.
    pub(super) fn add_ghosts(&mut self, wanted: &[RelationAspect]) {
        for predicate in self.local.clone() {
            let declaration = &self.encoding.program[predicate];
            if declaration.is_kept {
                self.tables.insert((Ever, predicate), self.tables[&(Kept, predicate)]);
            } else if declaration.relation.is_some() || declaration.is_input() {
                self.add_ever(predicate);
            }
        }

        for &table in wanted.iter().filter(|(aspect, _)| *aspect == Sometime) {
            if self.later.is_empty() {
                self.add_later_state();
            }
            let copy = self.view_in_some_step(table.1);
            for version in [Before, After, Start] {
                self.set_copy(table, version, copy);
            }
        }
    }

    fn add_ever(&mut self, predicate: PredicateId) {
        let table = (Ever, predicate);
        let row = self.encoding.row(predicate);

        // For an event, `past` also says what must have caused it. For a message, it is about
        // sending.
        let is_sent = self.encoding.program[predicate].arrival.is_some();
        let mut before = match self.past.get(&predicate) {
            Some(&past) if !is_sent => Some(past),
            _ => self.arbitrary_facts(predicate),
        };
        let mut carried = None;
        if self.encoding.program.is_stored(predicate) {
            let kept = (Kept, predicate);
            carried = self.copy_of(kept, After);
            let bodies = [vec![self.encoding.has(before, &row)], vec![self.had(kept, &row)]];
            before = self.encoding.union(predicate, &row, bodies);
            self.set_copy(table, Start, self.copy_of(kept, Start));
        }
        self.set_copy(table, Before, before);

        let at_actor = |copy: Option<&PredicateId>| {
            vec![self.encoding.has(copy, &row), equal(&row[0], &self.actor)]
        };
        let bodies = [
            vec![self.had(table, &row)],
            at_actor(self.step.facts.get(&predicate)),
            at_actor(carried.as_ref()),
        ];
        let after = self.encoding.union(predicate, &row, bodies);
        self.set_copy(table, After, after);
    }

    /// Fills in [`Self::later`] with any supersets of the tables after the step.
    fn add_later_state(&mut self) {
        for (table @ (aspect, predicate), versions) in self.tables.clone() {
            if self.encoding.is_static(predicate) {
                self.later.insert(table, versions.after);
            }
            let row = match aspect {
                Ever => self.encoding.row(predicate),
                Sent => self.stamped_row(predicate, "X"),
                _ => continue,
            };

            let encoding = &mut self.encoding;
            let future = encoding.subset(predicate, &row, vec![encoding.is_node(&row[0])]);
            let bodies = [future, versions.after].map(|copy| vec![encoding.has(copy, &row)]);
            let later = encoding.union(predicate, &row, bodies);
            self.later.insert(table, later);
            if aspect == Ever && encoding.program[predicate].is_kept {
                self.later.insert((Kept, predicate), later);
            }
        }
    }

    /// Computes a view from any facts that the later state has in its history.
    fn view_in_some_step(&mut self, view: PredicateId) -> PredicateCopy {
        let rules = self.encoding.program.clone();
        let mut sources = self.local.clone();
        sources.retain(|&predicate| !rules.is_view(predicate));
        let views = self.encoding.structure.cone_avoiding([view], &sources);

        let mut facts = EncodedFacts::new();
        for predicate in sources {
            let row = self.encoding.row(predicate);
            let has_held = match self.later.get(&(Ever, predicate)) {
                Some(ever) => self.encoding.has(*ever, &row),
                None => self.encoding.is_node(&row[0]),
            };
            insert_copy(
                &mut facts,
                predicate,
                self.encoding.subset(predicate, &row, vec![has_held]),
            );
        }
        let everywhere = self.encoding.guard_at(&anywhere(&rules));
        self.encoding.idle_step(&everywhere, &facts, &views).facts.get(&view).copied()
    }
}
