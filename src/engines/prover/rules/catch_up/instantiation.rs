//! Turns laws and definitions into axioms, and guides their instantiation. Only [`axiom`] matters
//! for soundness, because the rest just repeats axioms with other triggers, or leaves some out.
//!
//! The search works backward from the violation. If a step lacks a fact that another one derives,
//! it tries the same instance of the rule there, which leads to a literal on which the two differ.
//! Costs below 20 are for what nearly every proof needs, and the higher ones wait until that is
//! done.

use super::law::{Cue, Law, current, moments};
use super::steps::{Stage, StepTheory, timed};
use crate::axioms::{SymbolicRun, contains_operator};
use crate::encoding::simplified;
use crate::rule::{Query, QueryExtent};
use crate::translate::{ClauseAtom, ClauseLiteral, NormalClause, PredicateId, PredicateStructure};
use dedalus::graph::reachable;
use itertools::Itertools as _;
use smt::terms::{Axiom, SmtTerm, TermHead, Trigger};
use std::collections::BTreeSet;

/// The cost of applying a rule in a step that [does not need](StepTheory::demands_for) its facts.
const FORWARD_COST: u8 = 100;
/// The cost of applying a rule with a negation, although no step misses its head.
const NEGATION_COST: u8 = 50;
/// The cost of naming the result of an aggregate, or some member of a static group.
const VALUE_COST: u8 = 8;
/// The cost of naming some member of any other group, or of a role.
const EXAMPLE_COST: u8 = 100;
/// The cost of unfolding a recursive view.
const RECURSION_COST: u8 = 100;
/// The further cost of the [`SET_LAWS`], which [`super::counting`] mostly replaces.
const SET_COST: u8 = 140;

/// The laws about sets that bring in new elements.
const SET_LAWS: &[&str] = &[
    "subsets-are-not",
    "proper-subsets",
    "all-sets-matter",
    "subsets-are-nearly",
    "sizes-have",
    "two-elements",
    "equal-sets",
    "quorums-intersect",
    "three-sets",
    "unions-are-not",
    "rows-are",
];

/// Completes the laws of each obligation with the definitions, the assumptions and the axioms
/// about values.
pub(super) fn queries(
    theory: &StepTheory<'_>,
    obligations: Vec<(String, Vec<Law>)>,
    extent: QueryExtent,
) -> Vec<Query> {
    let rules = &theory.encoding.rules;
    let structure = PredicateStructure::new(rules);
    let run = SymbolicRun::new(theory.context.any_run_setting(rules, &structure));

    let laws = obligations.iter().flat_map(|(_, laws)| laws);
    let literals = laws.flat_map(|law| law.cases.iter().flatten().chain(&law.premise));
    let read =
        literals.filter_map(ClauseLiteral::predicate).chain(rules.predicates_in_assumptions());
    let cone = match extent {
        QueryExtent::Cone => structure.cone(read),
        QueryExtent::All => rules.predicate_ids().collect(),
    };
    let definitions =
        Vec::from_iter(run.axioms(&cone).into_iter().flat_map(|axiom| theory.guided(&run, axiom)));

    let complete = |(title, laws): (String, Vec<Law>)| {
        let mut axioms = Vec::from_iter(laws.into_iter().filter_map(|law| axiom(&run, law)));
        axioms.extend_from_slice(&definitions);
        for axiom in run.value_axioms(&axioms) {
            let adds_elements = SET_LAWS.iter().any(|prefix| axiom.name.starts_with(prefix));
            axioms.push(Axiom {
                cost: axiom.cost + if adds_elements { SET_COST } else { 0 },
                ..axiom
            });
        }
        Query { title, axioms }
    };
    obligations.into_iter().map(complete).collect()
}

/// Returns `None` if the law is trivial, or its cues do not bind its variables.
fn axiom(run: &SymbolicRun<'_>, law: Law) -> Option<Axiom> {
    let premise = run.untimed_body(&simplified(law.premise)?);
    let mut universal = law.variables;
    for conjunct in &premise.conjuncts {
        conjunct.collect_free_variables(&mut universal);
    }

    let formula = |literal: &ClauseLiteral| match literal {
        ClauseLiteral::Positive(atom) if !law.asks_for_causes => run.ever(atom),
        _ => SmtTerm::all(run.untimed_body(std::slice::from_ref(literal)).conjuncts),
    };
    let cases = law.cases.into_iter().filter_map(simplified).map(|case| {
        let body = SmtTerm::all(case.iter().map(formula));
        let mut variables = universal.clone();
        body.collect_free_variables(&mut variables);
        body.for_some(variables.split_off(universal.len()))
    });
    let conclusion = SmtTerm::any(cases);

    let mut axiom =
        Axiom::new(law.name, premise.triggers, SmtTerm::all(premise.conjuncts), conclusion);
    if !law.cues.is_empty() {
        let triggers = |cues: &Vec<Cue>| cues.iter().map(|cue| trigger(run, cue)).collect();
        axiom.triggers = law.cues.iter().filter_map(triggers).collect();
    }
    let variables = axiom.variables();
    axiom.triggers.retain_mut(|triggers| {
        triggers.retain(|trigger| !contains_operator(trigger.term()));
        let bound = variables_in(triggers);
        variables.iter().all(|variable| bound.contains(variable))
    });
    let has_triggers = !axiom.triggers.is_empty();
    has_triggers.then_some(Axiom {
        source: law.source,
        comment: law.comment,
        cost: law.cost,
        is_lazy: law.is_lazy,
        ..axiom
    })
}

fn trigger(run: &SymbolicRun<'_>, cue: &Cue) -> Option<Trigger> {
    Some(match cue {
        Cue::True(literal) => Trigger::Present(run.ever(literal.atom()?)),
        Cue::False(literal) => Trigger::Absent(run.ever(literal.atom()?)),
        Cue::Needed(literal) => Trigger::Asked(run.ever(literal.atom()?)),
        Cue::Mentioned(literal) => Trigger::Mentioned(run.ever(literal.atom()?)),
        Cue::Term(term) => Trigger::Present(term.clone()),
    })
}

fn variables_in(triggers: &[Trigger]) -> Vec<SmtTerm> {
    let mut variables = Vec::new();
    for trigger in triggers {
        trigger.term().collect_free_variables(&mut variables);
    }
    variables
}

impl StepTheory<'_> {
    /// Adapts the triggers and costs of a definition, which are made for whole runs.
    fn guided(&self, run: &SymbolicRun<'_>, axiom: Axiom) -> Vec<Axiom> {
        let (schema, mut subject) = axiom.name.split_once('.').unwrap_or_default();
        if schema == "rule" {
            subject = subject.rsplit_once('.').unwrap_or_default().0;
        }
        let original = self.original_of(subject);
        let held =
            original.filter(|&(stage, _)| stage == Stage::Holds).map(|(_, predicate)| predicate);
        let is_recursive = run
            .setting
            .rules
            .predicates_where(|head| head.name == subject)
            .any(|head| run.setting.structure.is_recursive[head]);
        let recursion_cost = if is_recursive { RECURSION_COST } else { 0 };
        let costing = |cost| Axiom { cost, ..axiom.clone() };

        match schema {
            // An atom of a predicate without a definition has no causes.
            _ if axiom.conclusion == SmtTerm::truth(true) => Vec::new(),
            "rule" => {
                // A rule with a negation has a cost, and must not derive facts without the solver.
                let forward = if axiom.cost == 0 {
                    costing(0)
                } else {
                    Axiom { is_lazy: false, ..costing(NEGATION_COST.max(recursion_cost)) }
                };
                let mut axioms = self.on_demand(run, forward, original);
                axioms.push(Axiom { cost: recursion_cost, ..backward(&axiom) });
                axioms
            }
            "groups-have-values" => {
                let conclusion = axiom.conclusion.clone().asked(0);
                self.on_demand(run, Axiom { conclusion, ..costing(VALUE_COST) }, original)
            }
            // The support of a kept fact says more than that it is stored or fresh.
            "facts-have-causes"
                if held.is_some_and(|kept| self.copy(Stage::Fresh, kept).is_some()) =>
            {
                vec![costing(RECURSION_COST)]
            }
            "facts-have-causes" => vec![costing(recursion_cost)],
            "groups-are-not-empty" => {
                vec![costing(if held.is_some() { EXAMPLE_COST } else { VALUE_COST })]
            }
            "assumption" if *axiom.conclusion.head() == TermHead::Exists => vec![Axiom {
                triggers: vec![vec![Trigger::Present(current())]],
                ..costing(EXAMPLE_COST)
            }],
            _ => vec![axiom],
        }
    }

    fn original_of(&self, name: &str) -> Option<(Stage, PredicateId)> {
        self.copies.iter().find_map(|(&stage, copies)| {
            let (&original, _) =
                copies.iter().find(|&(_, &copy)| self.encoding.rules[copy].name == name)?;
            Some((stage, original))
        })
    }

    /// Delays an axiom that derives facts of a step, except in the steps that need them.
    fn on_demand(
        &self,
        run: &SymbolicRun<'_>,
        axiom: Axiom,
        original: Option<(Stage, PredicateId)>,
    ) -> Vec<Axiom> {
        let Some((stage, predicate)) = original.filter(|&(stage, _)| stage <= Stage::Idle) else {
            return vec![axiom];
        };
        let [t] = moments();
        let own_step = [(t, axiom.variables()[0].clone())];
        let demands = self.demands_for(stage, predicate).into_iter().filter_map(|cue| {
            let demand = match trigger(run, &cue)? {
                Trigger::Absent(atom) => Trigger::Absent(atom.replacing(&own_step)),
                other => Trigger::Present(other.term().replacing(&own_step)),
            };
            Some([&axiom.triggers[0][..], &[demand]].concat())
        });
        let needed = Axiom {
            name: format!("needed-{}", axiom.name),
            triggers: demands.collect(),
            ..axiom.clone()
        };
        vec![needed, Axiom { cost: axiom.cost + FORWARD_COST, ..axiom }]
    }

    /// Returns the signs that a step needs all its facts of a copy, as with magic sets: they could
    /// derive a fact that it lacks, they belong to an aggregate that it reads, or they make a
    /// choice.
    pub(super) fn demands_for(&self, stage: Stage, predicate: PredicateId) -> Vec<Cue> {
        let [t] = moments();
        let rules = &self.encoding.rules;
        let any_fact = |copy| {
            self.encoding.atom(copy, &timed(&t, &rules.generic_atom(copy, "Any_").arguments[1..]))
        };
        let of_steps =
            Vec::from_iter(self.copies.range(..=Stage::Sent).flat_map(|(_, copies)| copies));
        let heads =
            BTreeSet::from_iter(of_steps.iter().map(|&(_, copy)| copy).chain(&self.projections));
        let clauses = Vec::from_iter(
            rules.clauses.iter().filter(|clause| heads.contains(&clause.head.predicate)),
        );

        let aggregates_of =
            |copy| rules.predicates_where(move |aggregate| aggregate.members() == Some(copy));
        let affected = reachable(self.copy(stage, predicate), |copy| {
            let readers = clauses
                .iter()
                .filter(move |clause| positive_atoms(clause).any(|atom| atom.predicate == copy));
            readers.map(|clause| clause.head.predicate).chain(aggregates_of(copy))
        });

        // If the head has all variables of an atom, the search gets there backward.
        let needs_values = |clause: &&&NormalClause| {
            let atoms = positive_atoms(clause).filter(|atom| affected.contains(&atom.predicate));
            let mut payload = atoms.flat_map(|atom| &atom.arguments[2..]);
            payload.any(|term| term.is_variable() && !clause.head.arguments.contains(term))
        };
        let missed =
            clauses.iter().filter(needs_values).map(|clause| clause.head.predicate).unique();
        let choices = self.context.choices();
        let is_chosen = of_steps
            .iter()
            .any(|(original, copy)| choices.contains(original) && affected.contains(copy));

        let mut cues =
            vec![Cue::True(if is_chosen { any_fact(self.steps) } else { self.is_explored(&t) })];
        cues.extend(
            affected.iter().flat_map(|&copy| aggregates_of(copy)).map(any_fact).map(Cue::True),
        );
        cues.extend(missed.map(any_fact).map(Cue::False));
        cues
    }
}

fn positive_atoms(clause: &NormalClause) -> impl Iterator<Item = &ClauseAtom> {
    clause.positive_atoms()
}

/// Returns the axiom of a rule with triggers that apply it where its head is false. Any step in
/// which the body's atoms hold supplies the remaining variables.
fn backward(rule: &Axiom) -> Axiom {
    let arguments = rule.conclusion.parts().iter().enumerate().map(|(column, term)| {
        let wildcard = SmtTerm::variable(format!("Any{column}_"), term.sort());
        if contains_operator(term) { wildcard } else { term.clone() }
    });
    let head = SmtTerm::new(rule.conclusion.head().clone(), arguments.collect());

    let [t] = moments();
    let other_step = [(t.clone(), SmtTerm::variable("OtherStep_", t.sort()))];
    let mut triggers = vec![Trigger::Absent(head)];
    let mut bound = variables_in(&triggers);
    for (index, trigger) in rule.triggers[0].iter().enumerate() {
        let variables = variables_in(std::slice::from_ref(trigger));
        if variables.iter().all(|variable| bound.contains(variable)) {
            continue;
        }
        if index == 0 {
            // This atom says who takes the step.
            triggers.push(trigger.clone());
            bound.extend(variables);
        } else {
            triggers.push(Trigger::Present(trigger.term().replacing(&other_step)));
        }
    }

    Axiom {
        name: format!("backward-{}", rule.name),
        triggers: vec![triggers],
        is_lazy: false,
        ..rule.clone()
    }
}
