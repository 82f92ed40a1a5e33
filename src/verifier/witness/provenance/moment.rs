//! The facts of one *moment*, such as a round, and the order in which rules derive them.
//!
//! Each fact has a *rank*. It is 0 if the fact holds before any rule is applied. Otherwise, it is
//! one more than the highest rank of the facts from which it is first derived. Strata are evaluated
//! in order. A fact is explained only by facts of lower rank, so explanations have no cycles.
//!
//! For example, take the rules `p() :- q();`, `q() :- p();` and `p() :- m();`. When `m()` arrives,
//! it has rank 0, `p()` has rank 1 and `q()` has rank 2, so `p()` is explained by `m()` and not by
//! `q()`.

use super::rules::{Firing, firings};
use dedalus::program::{Fact, Rule, RuleKind};
use std::collections::{BTreeMap, BTreeSet};

/// A set of facts that hold at the same time, with the rules that apply to them.
#[derive(Debug)]
pub struct RankedMoment<'g> {
    /// The rules that apply.
    pub rules: &'g [Rule],
    strata: &'g [usize],
    /// All facts that hold.
    pub facts: BTreeSet<Fact>,
    ranks: BTreeMap<Fact, usize>,
}

impl<'g> RankedMoment<'g> {
    /// Creates a moment in which `facts` hold, each with its location as first value. `base_facts`
    /// contains those that hold before any rule is applied. `strata` has the stratum of each
    /// relation.
    pub fn new(
        rules: &'g [Rule],
        strata: &'g [usize],
        facts: BTreeSet<Fact>,
        base_facts: BTreeSet<Fact>,
    ) -> Self {
        let ranks = base_facts.into_iter().map(|fact| (fact, 0)).collect();
        let mut moment = RankedMoment { rules, strata, facts, ranks };
        moment.assign_ranks();
        moment
    }

    /// Returns the height of the derivation that first yields a fact, which is 0 for a base fact,
    /// or `None` if it does not hold.
    pub fn rank_of(&self, fact: &Fact) -> Option<usize> {
        self.ranks.get(fact).copied()
    }

    /// Iterates over the deductive rules, which derive facts of this moment.
    pub fn deductive_rules(&self) -> impl Iterator<Item = &'g Rule> + use<'g> {
        self.rules.iter().filter(|rule| rule.kind == RuleKind::Deductive)
    }

    /// Iterates over the rules that are not deductive, whose facts hold later.
    pub fn temporal_rules(&self) -> impl Iterator<Item = &'g Rule> + use<'g> {
        self.rules.iter().filter(|rule| rule.kind != RuleKind::Deductive)
    }

    /// Returns the first deductive rule that derives a fact from facts of lower rank, with its
    /// derivation.
    pub fn derivation(&self, fact: &Fact) -> Option<(&'g Rule, Firing)> {
        let limit = self.rank_of(fact)?;
        let has_lower_rank =
            |premise: &&Fact| self.rank_of(premise).is_some_and(|rank| rank < limit);
        let premises: BTreeSet<Fact> = self.facts.iter().filter(has_lower_rank).cloned().collect();
        self.first_derivation(fact, self.deductive_rules(), &premises)
    }

    /// Returns the first inductive or async rule that derives a fact, with its derivation. In
    /// synchronous rounds, a sent fact has its sender as additional first column.
    pub fn temporal_derivation(&self, fact: &Fact) -> Option<(&'g Rule, Firing)> {
        self.first_derivation(fact, self.temporal_rules(), &self.facts)
    }

    /// Returns the first of `rules` that derives a fact if positive atoms may only match
    /// `premises`.
    fn first_derivation(
        &self,
        fact: &Fact,
        rules: impl Iterator<Item = &'g Rule>,
        premises: &BTreeSet<Fact>,
    ) -> Option<(&'g Rule, Firing)> {
        for rule in rules.filter(|rule| rule.head.relation == fact.relation) {
            for firing in firings(rule, None, premises, &self.facts) {
                if firing.head == *fact {
                    return Some((rule, firing));
                }
            }
        }
        None
    }

    /// Ranks the derived facts by naive evaluation, one stratum after the other.
    fn assign_ranks(&mut self) {
        let last_stratum = self.strata.iter().copied().max().unwrap_or(0);
        for stratum in 0..=last_stratum {
            loop {
                let new_ranks = self.immediate_consequences(stratum);
                if new_ranks.is_empty() {
                    break;
                }
                self.ranks.extend(new_ranks);
            }
        }
    }

    /// Applies the rules of a stratum once to the ranked facts. Returns each new fact with the
    /// lowest rank that one of its derivations gives it.
    fn immediate_consequences(&self, stratum: usize) -> BTreeMap<Fact, usize> {
        let ranked: BTreeSet<Fact> = self.ranks.keys().cloned().collect();
        let mut new_ranks = BTreeMap::new();
        for rule in self.deductive_rules() {
            if self.strata[rule.head.relation] != stratum {
                continue;
            }
            for firing in firings(rule, None, &ranked, &self.facts) {
                if self.facts.contains(&firing.head) && !ranked.contains(&firing.head) {
                    let premise_ranks = firing.holding.iter().filter_map(|fact| self.rank_of(fact));
                    let rank = premise_ranks.max().unwrap_or(0) + 1;
                    let lowest = new_ranks.entry(firing.head).or_insert(rank);
                    *lowest = rank.min(*lowest);
                }
            }
        }
        new_ranks
    }
}
