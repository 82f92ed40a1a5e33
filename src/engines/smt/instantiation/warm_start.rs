//! Lets a query start with the instances that a similar one has selected.
//!
//! Each round adds few instances, and takes time for all earlier ones. So a query that is asked
//! again, with a further invariant or with more work, would mostly repeat those rounds.
//!
//! **Soundness.** Only the terms of the earlier instances are taken over. They are put into the
//! axioms of the new query, and any ground terms of the right sorts give an instance of those.

use super::arena::{TermArena, TermRef};
use super::compile::Signature;
use super::table::InstanceTable;
use rustc_hash::FxHashMap;
use std::sync::Arc;

/// The selected instances of an earlier query. The default has none.
#[derive(Debug, Default, Clone)]
pub struct WarmStart {
    arena: Arc<TermArena>,
    instances: Vec<(Arc<Signature>, Box<[TermRef]>)>,
}

impl WarmStart {
    /// Keeps the selected instances of a table.
    pub(super) fn new(table: &InstanceTable) -> WarmStart {
        let mut arena = TermArena::default();
        let mut copies = FxHashMap::default();
        let mut instances = Vec::new();
        for &index in &table.selected {
            let instance = &table.instances[index];
            let terms = instance.terms.iter().map(|&it| arena.copy(&table.arena, it, &mut copies));
            instances.push((table.axioms[instance.axiom].signature.clone(), terms.collect()));
        }
        WarmStart { arena: Arc::new(arena), instances }
    }

    /// Selects those of the instances whose axioms and functions a table has too.
    pub(super) fn select_in(&self, table: &mut InstanceTable) {
        let signatures = table.axioms.iter().map(|axiom| axiom.signature.clone());
        let axioms = FxHashMap::from_iter(signatures.zip(0..));
        let mut copies = FxHashMap::default();
        for (signature, terms) in &self.instances {
            let Some(&axiom) = axioms.get(signature) else { continue };
            let mut is_known = true;
            for &term in terms {
                self.arena.visit_functions(term, &mut |it| is_known &= table.arena.has(it));
            }
            if is_known {
                let terms = terms.iter().map(|&it| table.arena.copy(&self.arena, it, &mut copies));
                let terms = Vec::from_iter(terms);
                let instance = table.instantiate(axiom, &terms);
                table.select(instance);
            }
        }
    }
}

#[cfg(all(test, feature = "z3"))]
mod tests {
    use super::*;
    use crate::instantiation::{PortfolioEntry, QueryLimits, QueryResult, refute};
    use crate::terms::{Axiom, SmtTerm, Sort, Trigger};
    use semantics::budget::Budget;

    const LENGTH: usize = 30;

    /// Returns `p0(0)`, the links `p0(x) → p1(x)`, `p1(x) → p2(x)`, …, and that the last is false.
    fn chain() -> Vec<Axiom> {
        let p = |index: usize, term: &SmtTerm| {
            SmtTerm::apply(format!("p{index}"), vec![term.clone()], Sort::Bool)
        };
        let (x, zero) = (&SmtTerm::variable("x", Sort::Int), &SmtTerm::integer(0));
        let link = |it| {
            Axiom::new(
                format!("link{it}"),
                vec![Trigger::Present(p(it, x))],
                p(it, x),
                p(it + 1, x),
            )
        };
        let mut axioms = Vec::from_iter((0..LENGTH).map(link));
        axioms.push(Axiom::fact("first", p(0, zero)));
        axioms.push(Axiom::fact("last", p(LENGTH, zero).negated()));
        axioms
    }

    /// Returns whether the axioms are refuted, and the work.
    fn ask(axioms: Vec<Axiom>, warm_start: &mut WarmStart) -> (bool, u64) {
        let limits = QueryLimits { work: 1_000_000, max_cost: None };
        let portfolio = vec![PortfolioEntry::only(axioms)];
        let (result, work) = refute(portfolio, Some(warm_start), limits, &Budget::default());
        (matches!(result, QueryResult::Unsatisfiable(_)), work)
    }

    #[test]
    fn a_query_with_one_more_axiom_does_not_repeat_the_earlier_rounds() {
        let (_, cold) = ask(chain(), &mut WarmStart::default());
        let warm_start = &mut WarmStart::default();
        assert!(!ask(chain()[..=LENGTH].to_vec(), warm_start).0);
        let (is_refuted, warm) = ask(chain(), warm_start);
        assert!(is_refuted && 4 * warm < cold, "{warm} against {cold}");
    }

    #[test]
    fn an_axiom_that_is_gone_or_has_changed_refutes_nothing() {
        let refuted = &mut WarmStart::default();
        assert!(ask(chain(), refuted).0);
        assert!(!ask(chain()[1..].to_vec(), &mut refuted.clone()).0);

        let mut changed = chain();
        changed[0].conclusion = changed[0].premise.clone();
        assert!(!ask(changed, refuted).0);
    }
}
