//! Converts answers of the library to names. So answers about programs with different numbers can
//! be compared.

use dedalus::program::{LocatedFact, Program, Value};
use explorer::reduction::Reductions;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};
use support::generators::model::Constant;
use support::load::Source;
use syntax::print::print;
use verify::Evidence;
use verify::knowledge::KnownStatus;
use verify::ultimate_models::{ExhaustiveOptions, OutcomeDetail, explore_instance};

/// A fact with the names of its relation, node and values.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Named {
    pub relation: String,
    pub node: Constant,
    pub values: Vec<Constant>,
}

/// The part of an answer that does not depend on numbers of relations, nodes and values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Answer {
    pub certain: Option<BTreeSet<Named>>,
    pub contested: BTreeSet<Named>,
    pub undecided: BTreeSet<Named>,
    /// The ultimate models, if all of them are known.
    pub models: Option<BTreeSet<BTreeSet<Named>>>,
    /// The properties. `Some(true)` means that a property holds, `Some(false)` that it is violated,
    /// and `None` that it is undecided.
    pub invariants: BTreeSet<(String, Option<bool>)>,
    /// Whether all copies were counted exactly.
    pub exact: bool,
    pub states: usize,
    pub transitions: usize,
}

/// Parses a text, and prints it again.
pub(super) fn printed(text: &str) -> String {
    Source::text(text).parse().trees.iter().map(print).collect()
}

impl Answer {
    /// Returns the part of the answer that does not depend on how copies are counted.
    pub(super) fn judgement(&self) -> impl PartialEq + std::fmt::Debug + '_ {
        (&self.certain, &self.contested, &self.undecided, &self.invariants)
    }

    /// Returns the same answer with other symbols.
    pub(super) fn renamed(&self, names: &BTreeMap<String, String>) -> Answer {
        let other = |constant: &Constant| match constant {
            Constant::Symbol(name) => Constant::symbol(names.get(name).unwrap_or(name)),
            Constant::Int(_) => constant.clone(),
        };
        let fact = |fact: &Named| Named {
            relation: fact.relation.clone(),
            node: other(&fact.node),
            values: fact.values.iter().map(other).collect(),
        };
        let facts = |facts: &BTreeSet<Named>| facts.iter().map(fact).collect::<BTreeSet<Named>>();
        Answer {
            certain: self.certain.as_ref().map(facts),
            contested: facts(&self.contested),
            undecided: facts(&self.undecided),
            models: self.models.as_ref().map(|models| models.iter().map(facts).collect()),
            ..self.clone()
        }
    }
}

/// A budget that random programs rarely exceed.
pub(super) fn budget() -> Budget {
    Budget { max_states: 20_000, max_transitions: 200_000, max_facts: 10_000, ..Budget::default() }
}

/// Options for a search without reductions.
pub(super) const WHOLE: ExhaustiveOptions = ExhaustiveOptions {
    max_models: 64,
    reductions: Reductions::NONE,
    detail: OutcomeDetail::Models,
    ..ExhaustiveOptions::DEFAULT
};

/// Searches without reductions.
pub(super) fn explore(program: &Program) -> Evidence {
    explore_instance(program, &budget(), WHOLE, &mut |_| ())
}

/// Converts findings to names. Returns `None` if the search was cut.
pub(super) fn answer(program: &Program, findings: &Evidence) -> Option<Answer> {
    if findings.stop_reason.is_some() {
        return None;
    }
    let named = |facts: &[LocatedFact]| facts.iter().map(|fact| name(program, fact)).collect();
    let models =
        findings.models.iter().map(|model| model.iter().map(|fact| name(program, fact)).collect());
    let invariants =
        program.properties.iter().zip(&findings.properties).map(|(property, invariant)| {
            let kept = match invariant {
                KnownStatus::Holds(_) => Some(true),
                KnownStatus::Fails(_) => Some(false),
                KnownStatus::Open => None,
            };
            (program.show_property(property), kept)
        });
    Some(Answer {
        certain: findings.certain.as_deref().map(named),
        contested: named(&findings.contested),
        undecided: named(&findings.undecided),
        models: findings.models_complete.then(|| models.collect()),
        invariants: invariants.collect(),
        exact: findings.statistics.cap == 0,
        states: findings.statistics.states,
        transitions: findings.statistics.transitions,
    })
}

/// Converts a fact to names.
pub(super) fn name(program: &Program, fact: &LocatedFact) -> Named {
    let constant = |value: &Value| match *value {
        Value::Int(i) => Constant::Int(i),
        other => Constant::symbol(&program.symbols.text(other)),
    };
    Named {
        relation: program.relation(fact.fact.relation).name.clone(),
        node: constant(&program.node_value(fact.node)),
        values: fact.fact.values.iter().map(constant).collect(),
    }
}
