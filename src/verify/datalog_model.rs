//! Computes ultimate models as Datalog fixpoints, without simulating a run.
//!
//! **Dedalus⁺.** A Dedalus⁺ program has exactly one ultimate model. It contains what the rules
//! derive if inductive and async rules are read as deductive. This is Corollary 1 and Lemma 4 of
//! *Confluence analysis for distributed programs*. Only EDB relations are negated or aggregated
//! over. So one fixpoint over all nodes is sufficient, and rules that aggregate are evaluated once.
//!
//! **Dedalusˢ.** The same paper defines the model of a Dedalusˢ program in §4. *All* its rules are
//! divided into strata. Each stratum is evaluated like a Dedalus⁺ program whose EDB is the model of
//! the strata below.
//!
//! Both are one local step of a translated program, in which each relation has its location as
//! first column, and all rules are deductive. `tests/properties/datalog.rs` computes them in
//! another way.

use analysis::{Class, Dependencies, ReasonKind, classify, strata};
use dedalus::program::{
    Atom, Destination, Expr, Fact, Head, HeadTerm, LocatedFact, NegatedTerm, NodeId, Program,
    Relation, RelationId, Rule, RuleId, RuleKind, Term, VariableId,
};
use explorer::eval::seminaive::SemiNaive;
use semantics::budget::Budget;
use semantics::eval::EvalError;
use std::collections::BTreeSet;

/// Returns the ultimate model of every fair run, restricted to the output relations. Returns `None`
/// if the program is not in Dedalus⁺.
///
/// # Errors
/// Returns the least runtime error, ordered by rule and kind. Every fair run has these errors, too.
/// Also returns an error if more than `max_facts` facts for each node are derived, or if another
/// limit of `budget` is reached.
pub fn ultimate_model(
    program: &Program,
    budget: &Budget,
) -> Option<Result<BTreeSet<LocatedFact>, EvalError>> {
    let class = classify(program, &Dependencies::of(program)).class;
    let one_stratum = || vec![0; program.relations.len()];
    (class == Class::DedalusPlus).then(|| model(program, one_stratum(), budget))
}

/// Returns the model that the semantics of Dedalusˢ defines, restricted to the output relations.
/// Fair runs of the program may have other ultimate models. Returns `None` if the program is not in
/// Dedalusˢ for another reason than columns that merge.
///
/// # Errors
/// Returns the least runtime error in the lowest stratum that has one, ordered by rule and kind.
/// Also returns an error if more than `max_facts` facts for each node are derived, or if another
/// limit of `budget` is reached.
pub fn stratified_model(
    program: &Program,
    budget: &Budget,
) -> Option<Result<BTreeSet<LocatedFact>, EvalError>> {
    let dependencies = Dependencies::of(program);
    if classify(program, &dependencies)
        .against(Class::DedalusS)
        .any(|reason| reason.kind != ReasonKind::Merges)
    {
        return None;
    }
    let strata = strata::of_all_rules(&dependencies)
        .expect("internal error: a cycle through negation in Dedalusˢ");
    Some(model(program, strata, budget))
}

/// Computes the model. `strata` has the stratum of each relation.
fn model(
    program: &Program,
    strata: Vec<usize>,
    budget: &Budget,
) -> Result<BTreeSet<LocatedFact>, EvalError> {
    let Some(first) = program.relations.first() else { return Ok(BTreeSet::new()) };
    let widened = |relation: &Relation| Relation {
        arity: relation.arity + 1,
        builtin: false,
        ..relation.clone()
    };
    let relations = program.relations.iter().map(widened).collect();
    let mut global =
        Program { relations, rules: Vec::new(), facts: Vec::new(), strata, ..program.clone() };
    let network = RelationId(global.relations.len() as u32);
    global.relations.push(Relation { arity: 1, builtin: true, lattice: None, ..first.clone() });
    global.strata.push(0);
    let mut origins = Vec::new();
    // If a persistence rule is read as deductive, it derives only what it reads.
    for (id, rule) in (0..)
        .map(RuleId)
        .zip(program.visible_rules())
        .filter(|(_, rule)| !rule.is_exact_persistence())
    {
        add_rule(&mut global, rule, network);
        origins.resize(global.rules.len(), id);
    }
    let max_facts = budget
        .max_facts
        .saturating_mul(program.nodes.len().max(1))
        .saturating_add(program.facts.len());
    let mut evaluator = SemiNaive::new(&global, Budget { max_facts, ..budget.clone() });
    let builtin =
        (0..).map(RelationId).zip(&program.relations).filter(|(_, relation)| relation.builtin);
    let builtin = builtin.flat_map(|(id, _)| {
        program.node_ids().flat_map(move |node| {
            program.nodes.iter().map(move |name| (node, id, std::slice::from_ref(name)))
        })
    });
    let given = program
        .facts
        .iter()
        .map(|given| (given.node, given.fact.relation, &*given.fact.values))
        .chain(builtin);
    let table = evaluator.facts_mut();
    let given: Vec<_> = given
        .map(|(node, id, values)| {
            table.intern_row(id, &[&[program.node_value(node)], values].concat())
        })
        .collect();
    let step = evaluator.step_ids(NodeId(0), &given).map_err(|error| match error {
        EvalError::RuntimeError { rule, error } => EvalError::RuntimeError {
            rule: origins.get(rule.0 as usize).copied().unwrap_or(rule),
            error,
        },
        EvalError::TooManyFacts { .. } => EvalError::TooManyFacts { limit: budget.max_facts },
        EvalError::Stopped(_) => error,
    })?;
    let outputs: BTreeSet<RelationId> = program.outputs.iter().copied().collect();
    let facts = step
        .derived
        .into_iter()
        .map(|id| evaluator.facts().get(id))
        .filter(|fact| outputs.contains(&fact.relation));
    let located = |Fact { relation, values }: &Fact| {
        Some(LocatedFact {
            node: program.node_of(values[0])?,
            fact: Fact { relation: *relation, values: values[1..].into() },
        })
    };
    Ok(facts.filter_map(located).collect())
}

/// Adds a rule with locations as first columns. It applies at the nodes of `network`, so facts at
/// other names stay unread.
fn add_rule(global: &mut Program, rule: &Rule, network: RelationId) {
    let mut rule = Rule { kind: RuleKind::Deductive, ..rule.clone() };
    let span = rule.span;
    let [sender, addressee] = [0, 1].map(|offset| VariableId(rule.variables.len() as u32 + offset));
    rule.variables.extend(["_Here", "_There"].map(String::from));
    let atom = |relation, terms| Atom { relation, terms, time: None, exact: false, span };
    let (place, here) = match rule.location.take() {
        Some(Term::Constant(name)) => (Term::Constant(name), Expr::Constant(name)),
        Some(Term::Variable(variable)) => (Term::Variable(variable), Expr::Variable(variable)),
        Some(Term::Anonymous) | None => (Term::Variable(sender), Expr::Variable(sender)),
    };
    for atom in &mut rule.positive {
        atom.terms.insert(0, place);
    }
    for atom in &mut rule.negative {
        atom.terms.insert(0, NegatedTerm::Expr(here.clone()));
    }
    rule.positive.push(atom(network, vec![place]));
    let destination = std::mem::replace(&mut rule.head.destination, Destination::Here);
    let is_sent = !matches!(destination, Destination::Here);
    rule.head.terms.insert(
        0,
        HeadTerm::Expr(match destination {
            Destination::Here => here.clone(),
            Destination::At(there) => there,
            Destination::Everywhere => {
                rule.positive.push(atom(network, vec![Term::Variable(addressee)]));
                Expr::Variable(addressee)
            }
        }),
    );
    if !is_sent || !rule.head.is_aggregated() {
        return global.rules.push(rule);
    }
    // Each sender has groups of its own, so the message first has its sender as a last column.
    let relation = rule.head.relation;
    let sent = RelationId(global.relations.len() as u32);
    let columns = (0..rule.head.terms.len() as u32).map(VariableId);
    global.relations.push(Relation {
        arity: columns.len() + 1,
        lattice: None,
        ..global.relation(relation).clone()
    });
    global.strata.push(global.strata[relation.0 as usize]);
    let receipt = Rule {
        head: Head {
            terms: columns.clone().map(Expr::Variable).map(HeadTerm::Expr).collect(),
            ..rule.head.clone()
        },
        positive: vec![atom(
            sent,
            columns.clone().map(Term::Variable).chain([Term::Anonymous]).collect(),
        )],
        conditions: Vec::new(),
        negative: Vec::new(),
        variables: vec![String::new(); columns.len()],
        ..rule.clone()
    };
    rule.head.relation = sent;
    rule.head.terms.push(HeadTerm::Expr(here));
    global.rules.extend([rule, receipt]);
}
