//! The facts of one moment, and the order in which rules derive them.
//!
//! Each fact has a *rank*. It is 0 if the fact holds before any rule is applied. Otherwise, it is
//! one more than the highest rank of the facts from which it is first derived. Strata are evaluated
//! in order. A fact is explained only by facts of lower rank, so explanations have no cycles.

use super::rules::{Firing, firings};
use dedalus::program::{Fact, Rule, RuleKind, Value};
use std::collections::{BTreeMap, BTreeSet};

/// A set of facts that hold at the same time, with the rules that apply to them.
#[derive(Debug)]
pub struct Moment<'g> {
    /// The rules that apply.
    pub rules: &'g [Rule],
    strata: &'g [usize],
    at: Option<Value>,
    /// All facts that hold.
    pub facts: BTreeSet<Fact>,
    ranks: BTreeMap<Fact, usize>,
}

impl<'g> Moment<'g> {
    /// Creates a moment in which `facts` hold at the location `at`. `first` contains those that
    /// hold before any rule is applied. `strata` has the stratum of each relation. `at` is `None`
    /// if atoms have their location as first argument.
    pub fn new(
        rules: &'g [Rule],
        strata: &'g [usize],
        at: Option<Value>,
        facts: BTreeSet<Fact>,
        first: BTreeSet<Fact>,
    ) -> Self {
        let ranks = first.into_iter().map(|fact| (fact, 0)).collect();
        let mut moment = Moment { rules, strata, at, facts, ranks };
        moment.rank();
        moment
    }

    /// Returns the rank of a fact, or `None` if it does not hold.
    pub fn rank_of(&self, fact: &Fact) -> Option<usize> {
        self.ranks.get(fact).copied()
    }

    /// Iterates over the deductive rules, which derive facts of this moment, or over all other
    /// rules, whose facts hold later.
    pub fn deriving(&self, deductive: bool) -> impl Iterator<Item = &'g Rule> + use<'g> {
        self.rules.iter().filter(move |rule| (rule.kind == RuleKind::Deductive) == deductive)
    }

    /// Returns the first rule that derives a fact from facts of lower rank, with its derivation.
    pub fn derivation(&self, fact: &Fact) -> Option<(&'g Rule, Firing)> {
        let rank = self.rank_of(fact)?;
        let lower = |part: &Fact| self.rank_of(part).is_some_and(|of| of < rank);
        let known: BTreeSet<Fact> = self.facts.iter().filter(|part| lower(part)).cloned().collect();
        self.deriving(true).filter(|rule| rule.head.relation == fact.relation).find_map(|rule| {
            let all = firings(rule, self.at, &known, &self.facts);
            all.into_iter().find(|firing| firing.head == *fact).map(|firing| (rule, firing))
        })
    }

    /// Returns everything that a rule derives from the facts of this moment.
    pub fn fired(&self, rule: &Rule) -> Vec<Firing> {
        firings(rule, self.at, &self.facts, &self.facts)
    }

    /// Returns the first inductive or async rule that derives a fact, with its derivation. In
    /// synchronous rounds, a sent fact has its sender as additional first column.
    pub fn consequence(&self, fact: &Fact) -> Option<(&'g Rule, Firing)> {
        self.first(fact, self.deriving(false))
    }

    /// Returns the first inductive rule that derives a fact for the next step, with its derivation.
    pub fn handed(&self, fact: &Fact) -> Option<(&'g Rule, Firing)> {
        self.first(fact, self.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive))
    }

    fn first(
        &self,
        fact: &Fact,
        rules: impl Iterator<Item = &'g Rule>,
    ) -> Option<(&'g Rule, Firing)> {
        rules.filter(|rule| rule.head.relation == fact.relation).find_map(|rule| {
            self.fired(rule)
                .into_iter()
                .find(|firing| firing.head == *fact)
                .map(|firing| (rule, firing))
        })
    }

    fn rank(&mut self) {
        let strata = self.strata;
        for stratum in 0..strata.iter().map(|stratum| stratum + 1).max().unwrap_or(1) {
            loop {
                let known: BTreeSet<Fact> = self.ranks.keys().cloned().collect();
                let mut new: BTreeMap<Fact, usize> = BTreeMap::new();
                for rule in self
                    .deriving(true)
                    .filter(|rule| strata[rule.head.relation.0 as usize] == stratum)
                {
                    for firing in firings(rule, self.at, &known, &self.facts) {
                        if self.facts.contains(&firing.head) && !known.contains(&firing.head) {
                            let rank = firing
                                .holding
                                .iter()
                                .filter_map(|part| self.rank_of(part))
                                .max()
                                .unwrap_or(0)
                                + 1;
                            let least = new.entry(firing.head).or_insert(rank);
                            *least = rank.min(*least);
                        }
                    }
                }
                if new.is_empty() {
                    break;
                }
                self.ranks.extend(new);
            }
        }
    }
}
