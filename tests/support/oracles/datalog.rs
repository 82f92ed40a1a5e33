//! Computes the ultimate model of a Dedalus⁺ program (Corollary 1 and Lemma 4), and the stratified
//! model of a Dedalusˢ program (semantics §4).
//!
//! This is the Datalog model of the rules, with the location as first column. Inductive and async
//! rules become deductive ones. The rules are written as a program with one node, and the reference
//! evaluator evaluates it. So nothing is shared with the library's own evaluator of such programs.

use dedalus::program::RelationOrigin;
use dedalus::program::{
    Atom, Destination, Expr, Fact, HeadTerm, LocatedFact, NegatedTerm, NodeId, Program, Relation,
    RelationId, Rule, RuleKind, Term, Value, VariableId,
};
use dedalus::source::{FileId, Span};
use semantics::eval::LocalStep;
use semantics::eval::naive::Naive;
use std::collections::BTreeSet;

/// Returns the Datalog model of the output relations. Returns `None` if a rule fails.
pub fn model(program: &Program) -> Option<BTreeSet<LocatedFact>> {
    let global = one_node(program);
    let given =
        program.facts.iter().map(|given| located(program.node_value(given.node), &given.fact));
    let here = network(program);
    let sites = program.nodes.iter().map(|&node| Fact { relation: here, values: [node].into() });
    let builtin = program
        .relations
        .iter()
        .position(|relation| relation.builtin)
        .map(|id| RelationId(id as u32));
    let known = builtin.into_iter().flat_map(|node| {
        let pairs =
            program.nodes.iter().flat_map(|&at| program.nodes.iter().map(move |&of| (at, of)));
        pairs.map(move |(at, of)| Fact { relation: node, values: [at, of].into() })
    });
    let input: BTreeSet<Fact> = given.chain(sites).chain(known).collect();
    let derived = Naive::new(&global, 100_000).step(NodeId(0), &input).ok()?.derived;
    let at_node = |fact: &Fact| {
        let (&location, values) = fact.values.split_first()?;
        let fact = Fact { relation: fact.relation, values: values.into() };
        Some(LocatedFact { node: program.node_of(location)?, fact })
    };
    Some(
        derived
            .iter()
            .filter(|fact| program.outputs.contains(&fact.relation))
            .filter_map(at_node)
            .collect(),
    )
}

fn located(node: Value, fact: &Fact) -> Fact {
    Fact {
        relation: fact.relation,
        values: std::iter::once(node).chain(fact.values.iter().copied()).collect(),
    }
}

/// Returns the relation of the transformed program that contains every node.
fn network(program: &Program) -> RelationId {
    RelationId(program.relations.len() as u32)
}

fn one_node(program: &Program) -> Program {
    let mut global = program.clone();
    for relation in &mut global.relations {
        relation.arity += 1;
        relation.builtin = false;
    }
    global.relations.push(Relation {
        origin: RelationOrigin::Written,
        name: "network".to_string(),
        arity: 1,
        lattice: None,
        kind: dedalus::program::RelationKind::Static,
        observer: false,
        builtin: false,
        normalised: false,
        span: Span::new(FileId(0), 0, 0),
    });
    global.nodes.truncate(1);
    global.facts.clear();
    global.strata = strata(program);
    global.rules = program.rules.iter().map(|rule| as_datalog(program, rule)).collect();
    global.observers.clear();
    global
}

/// Returns the smallest possible stratum of each relation and of the network. Raises strata one by
/// one until all rules allow them.
///
/// # Panics
/// Panics if there are no strata, because the program is outside Dedalusˢ.
fn strata(program: &Program) -> Vec<usize> {
    let mut strata: Vec<usize> =
        program.relations.iter().map(|relation| usize::from(!relation.is_edb())).collect();
    let most = strata.len() + 1;
    loop {
        let mut raised = false;
        for rule in &program.rules {
            let aggregates =
                rule.head.terms.iter().any(|term| matches!(term, HeadTerm::Aggregate { .. }));
            let below = |relation: RelationId| strata[relation.0 as usize];
            let read =
                rule.positive.iter().map(|atom| below(atom.relation) + usize::from(aggregates));
            let negated = rule.negative.iter().map(|atom| below(atom.relation) + 1);
            let least = read.chain(negated).max().unwrap_or(0);
            assert!(least <= most, "a cycle through negation");
            let head = &mut strata[rule.head.relation.0 as usize];
            raised |= *head < least;
            *head = least.max(*head);
        }
        if !raised {
            strata.push(0);
            return strata;
        }
    }
}

fn as_datalog(program: &Program, rule: &Rule) -> Rule {
    let mut rule = rule.clone();
    rule.kind = RuleKind::Deductive;
    let fresh = |rule: &mut Rule, name: &str| {
        rule.variables.push(name.to_string());
        VariableId(rule.variables.len() as u32 - 1)
    };
    let here = match rule.location.take() {
        Some(term @ (Term::Constant(_) | Term::Variable(_))) => term,
        _ => Term::Variable(fresh(&mut rule, "_Here")),
    };
    let expr = |term: Term| match term {
        Term::Constant(value) => Expr::Constant(value),
        Term::Variable(variable) => Expr::Variable(variable),
        Term::Anonymous => unreachable!("a location is a constant or a variable here"),
    };
    for atom in &mut rule.positive {
        atom.terms.insert(0, here);
    }
    for atom in &mut rule.negative {
        atom.terms.insert(0, NegatedTerm::Expr(expr(here)));
    }
    let span = rule.span;
    let site = |term: Term| Atom {
        relation: network(program),
        terms: vec![term],
        time: None,
        exact: false,
        span,
    };
    rule.positive.push(site(here));
    let destination = match std::mem::replace(&mut rule.head.destination, Destination::Here) {
        Destination::Here => expr(here),
        Destination::At(expr) => expr,
        Destination::Everywhere => {
            let anyone = fresh(&mut rule, "_Anyone");
            rule.positive.push(site(Term::Variable(anyone)));
            Expr::Variable(anyone)
        }
    };
    rule.head.terms.insert(0, HeadTerm::Expr(destination));
    rule
}
