//! Adds logs to the program for one valuation, and afterward returns the path condition.

use super::ConditionBug;
use super::condition::PathCondition;
use super::derivation::derive_condition;
use super::domain::Domain;
use super::sorts::Slot;
use super::walk::{Operator, Site, ValueFlow};
use dedalus::plant_bug;
use dedalus::program::Program;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;

/// The logs of the programs for one valuation. Any evaluation of these programs adds to them.
#[derive(Debug, Default)]
pub struct Tracer {
    pub(super) flow: ValueFlow,
    /// The sorts that can hold an unknown, or something that was computed from one.
    pub(super) symbolic: BTreeSet<Slot>,
}

impl Tracer {
    /// Adds logs to `programs`, which must be newly resolved, because clones share their declared
    /// functions. They are the program with the values of a valuation, and the programs that
    /// compute some of its facts.
    ///
    /// `template` has the other facts, with stand-ins for the unknowns. `is_used` says for each
    /// unknown whether a fact with it is present.
    pub fn attach(
        programs: &mut [&mut Program],
        template: &Program,
        domain: &Domain,
        is_used: &[bool],
    ) -> Tracer {
        if !is_used.contains(&true) {
            return Tracer::default();
        }
        let mut walk = |logged: &BTreeSet<usize>| {
            let mut flow = ValueFlow::default();
            flow.add_facts(template, &domain.stand_ins);
            flow.unknowns.retain(|&(_, number)| is_used[number]);
            for program in programs.iter_mut() {
                flow.add_rules(program, logged);
            }
            Tracer { symbolic: symbolic_sorts(&flow), flow }
        };

        let unlogged = walk(&BTreeSet::new());
        let mut logged = BTreeSet::new();
        for (index, site) in unlogged.flow.sites.iter().enumerate() {
            plant_bug!(domain.bug, bug_without(site), continue);
            if unlogged.needs_log(site) {
                logged.insert(index);
            }
        }
        if logged.is_empty() { unlogged } else { walk(&logged) }
    }

    /// An operator needs a log if it reads a symbolic sort. It also does if it only writes one,
    /// because an unknown could be equal to its result.
    fn needs_log(&self, site: &Site) -> bool {
        let mut slots = site.operands.iter().chain(&site.result);
        slots.any(|&slot| !self.flow.sorts.with_inner_sorts(slot).is_disjoint(&self.symbolic))
    }

    /// Returns whether any operator has a log. If not, the condition is known before the search.
    pub fn has_logs(&self) -> bool {
        self.flow.sites.iter().any(|site| site.log.is_some())
    }

    /// Returns whether a logged operator computes integers, or reads computed ones. Otherwise, the
    /// unknowns only meet each other and the constants, so they have finitely many cases.
    pub fn meets_computed_values(&self) -> bool {
        let ValueFlow { sorts, sites, .. } = &self.flow;
        let computed = sites.iter().filter_map(|site| site.result).map(|slot| sorts.sort(slot));
        let computed: BTreeSet<Slot> = computed.collect();

        let logged = sites.iter().filter(|site| site.log.is_some());
        let mut slots = logged.flat_map(|site| site.operands.iter().chain(&site.result));
        slots.any(|&slot| !sorts.with_inner_sorts(slot).is_disjoint(&computed))
    }

    /// Returns the condition under which everything that was evaluated so far goes the same way.
    /// `point` has the [places](super::domain) of the valuation.
    ///
    /// # Errors
    /// Returns the limit on time or memory that was reached.
    ///
    /// # Panics
    /// Panics if the valuation does not satisfy its own condition, which is an internal error.
    pub fn condition(
        &self,
        domain: &Domain,
        point: &[i128],
        budget: &Budget,
    ) -> Result<PathCondition, Bound> {
        let condition = derive_condition(self, domain, point, budget)?;
        assert!(condition.holds_at(point), "internal error: a valuation outside its own case");
        Ok(condition)
    }
}

fn symbolic_sorts(flow: &ValueFlow) -> BTreeSet<Slot> {
    let sort = |slot| flow.sorts.sort(slot);
    let mut symbolic: BTreeSet<Slot> = flow.unknowns.iter().map(|&(slot, _)| sort(slot)).collect();
    loop {
        let size_before = symbolic.len();
        for site in &flow.sites {
            if site.operands.iter().any(|&operand| symbolic.contains(&sort(operand))) {
                symbolic.extend(site.result.map(sort));
            }
        }
        if symbolic.len() == size_before {
            return symbolic;
        }
    }
}

/// Returns the deliberate bug that leaves out the log of a site.
fn bug_without(site: &Site) -> ConditionBug {
    match site.operator {
        _ if site.is_in_clause => ConditionBug::NoClauses,
        Operator::Order { .. } | Operator::InRange => ConditionBug::NoComparisons,
        Operator::Extremum(_) => ConditionBug::NoExtrema,
        Operator::Binary(_) | Operator::Negate | Operator::Range => ConditionBug::NoArithmetic,
        Operator::SumOfGroup | Operator::SumOfCollection => ConditionBug::NoSums,
        Operator::Count => ConditionBug::NoCounts,
    }
}
