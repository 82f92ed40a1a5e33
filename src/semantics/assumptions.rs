//! Whether an instance satisfies the assumptions of its program (semantics §1, *Assumptions*).

use crate::budget::Budget;
use crate::eval::naive::Naive;
use crate::eval::{EvalError, LocalStep as _};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, HeadTerm, NodeId, Premise, Program, RelationId, Rule, Term, Value, When};
use std::collections::BTreeSet;

/// Returns whether the answers about all instances leave this one out, because it breaks an assumption or the key of an input.
pub fn is_excluded(program: &Program) -> bool {
    program.breaks_key() || broken(program).is_some()
}

/// Returns an error that names the first broken assumption, and the facts that break it.
pub fn broken(program: &Program) -> Option<Diagnostic> {
    let assumptions = if program.nodes.is_empty() { &[][..] } else { &program.premises.assumptions };
    assumptions.iter().find_map(|(premise, span)| {
        let why = match premise {
            Premise::Never(rule) => matching(program, rule),
            Premise::Shared(relation) => unshared(program, *relation),
            Premise::Once(relation) => repeated(program, *relation),
            Premise::Ring(relation) => no_ring(program, *relation),
            Premise::Node(node) => {
                program.node_of(*node).is_none().then(|| format!("it has no node {}", program.show_value(*node)))
            }
        }?;
        let message = format!("the instance violates an assumption: {why}");
        let finding = Diagnostic::at(codes::ASSUMPTION_BROKEN, *span, message, "not true of this instance");
        Some(finding.help("change the facts, or the assumption"))
    })
}

/// Returns what an observer rule derives from the inputs of all steps, and from the static relations.
///
/// # Errors
/// Fails if this rule fails, or a rule of a static relation that it reads.
pub fn apply_to_inputs(program: &Program, rule: &Rule) -> Result<BTreeSet<Fact>, EvalError> {
    let is_static = program.static_relations();
    let needs_rules = rule.reads().any(|relation| !program.relation(relation).is_edb());
    let rules =
        program.rules.iter().filter(|rule| needs_rules && is_static[rule.head.relation.0 as usize]).cloned().collect();
    let alone = Program { rules, observers: vec![rule.clone()], ..program.clone() };
    let (mut evaluator, mut steps) = (Naive::within(&alone, Budget::default()), Vec::new());
    for node in program.node_ids() {
        let given =
            program.facts.iter().filter(|given| given.node == node && given.fact.relation != rule.head.relation);
        steps.push(evaluator.step(node, &given.map(|given| given.fact.clone()).collect())?.derived);
    }
    evaluator.observe(&steps.iter().map(Some).collect::<Vec<_>>())
}

fn matching(program: &Program, rule: &Rule) -> Option<String> {
    let Ok(matches) = apply_to_inputs(program, rule) else { return Some("it cannot be evaluated".to_string()) };
    let values = &matches.first()?.values;
    let show = |term: &Term| match *term {
        Term::Constant(value) => Some(program.show_value(value)),
        Term::Variable(variable) => {
            let is_it = |column: &HeadTerm| matches!(column, HeadTerm::Expr(expr) if expr.variables().eq([variable]));
            rule.head.terms.iter().position(is_it).map(|column| program.show_value(values[column]))
        }
        Term::Anonymous => None,
    };
    let mark = if program.spelling == dedalus::program::Spelling::Hash { "#" } else { "" };
    let facts = rule.positive.iter().map(|atom| {
        let (relation, mut terms) = (program.relation(atom.relation), atom.terms.iter().map(show));
        let location =
            terms.next().filter(|_| !relation.builtin).map(|node| format!("{mark}{}", node.as_deref().unwrap_or("_")));
        let columns: Vec<String> = location.into_iter().chain(terms.map(|value| value.unwrap_or("_".into()))).collect();
        format!("{}({})", relation.name, columns.join(", "))
    });
    let facts: Vec<String> = facts.collect();
    Some(if facts.is_empty() { "its body is true".to_string() } else { format!("it has {}", facts.join(", ")) })
}

fn facts_at(program: &Program, relation: RelationId, node: NodeId) -> impl Iterator<Item = (&Fact, When)> {
    let facts = program.facts.iter().filter(move |given| given.node == node && given.fact.relation == relation);
    facts.map(|given| (&given.fact, given.when))
}

/// Says why the nodes have different facts of a relation, if they do.
pub fn unshared(program: &Program, relation: RelationId) -> Option<String> {
    let all: Vec<BTreeSet<&Fact>> =
        program.node_ids().map(|node| facts_at(program, relation, node).map(|(fact, _)| fact).collect()).collect();
    let mut pairs = program.node_ids().flat_map(|node| [(NodeId(0), node), (node, NodeId(0))]);
    pairs.find_map(|(one, other)| {
        let fact = all[one.0 as usize].difference(&all[other.0 as usize]).next()?;
        Some(format!("it has {}, but not {}", program.show_fact(one, fact), program.show_fact(other, fact)))
    })
}

/// Names a fact of a relation that holds in several steps, if there is one.
pub fn repeated(program: &Program, relation: RelationId) -> Option<String> {
    program.node_ids().find_map(|node| {
        let mut seen = BTreeSet::new();
        let (fact, _) =
            facts_at(program, relation, node).find(|&(fact, when)| when == When::Always || !seen.insert(fact))?;
        Some(format!("{} holds in several steps", program.show_fact(node, fact)))
    })
}

fn no_ring(program: &Program, relation: RelationId) -> Option<String> {
    let (mut node, mut visited) = (NodeId(0), BTreeSet::new());
    while visited.insert(node) {
        let successors: Vec<Value> = facts_at(program, relation, node).map(|(fact, _)| fact.values[0]).collect();
        match (successors.len(), successors.first().and_then(|&next| program.node_of(next))) {
            (1, Some(next)) => node = next,
            _ => return Some(format!("{} does not have exactly one node as its successor", program.show_node(node))),
        }
    }
    let is_ring = node == NodeId(0) && visited.len() == program.nodes.len();
    (!is_ring).then(|| format!("`{}` is not one cycle through all nodes", program.relation(relation).name))
}
