//! Whether an instance satisfies the assumptions of its program (semantics §1, *Assumptions*).

use crate::budget::Budget;
use crate::eval::naive::Naive;
use crate::eval::{EvalError, LocalStep as _};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Fact, HeadTerm, NodeId, Premise, Program, RelationId, Rule, Term, Value, When,
};
use dedalus::source::Span;
use std::collections::BTreeSet;

/// Returns whether the answers about all instances leave this one out, because it breaks an
/// assumption or the key of an input.
pub fn is_excluded(program: &Program) -> bool {
    program.breaks_key() || broken(program).is_some()
}

/// Why an instance does not satisfy an assumption.
#[derive(Debug, Clone)]
pub enum Breach {
    /// The assumption is false. The text names the facts that break it.
    False(String),
    /// The assumption cannot be evaluated, because of a runtime error or a limit.
    Undefined(EvalError),
}

/// Returns the position of the first assumption that is false, or else of the first one that cannot
/// be evaluated. One assumption can therefore exclude the values for which another fails.
pub fn first_breach(program: &Program) -> Option<(Span, Breach)> {
    if program.nodes.is_empty() {
        return None;
    }

    let mut undefined = None;
    for (premise, span) in &program.premises.assumptions {
        match why_false(program, premise) {
            Ok(None) => {}
            Ok(Some(why)) => return Some((*span, Breach::False(why))),
            Err(error) => undefined = undefined.or(Some((*span, Breach::Undefined(error)))),
        }
    }
    undefined
}

fn why_false(program: &Program, premise: &Premise) -> Result<Option<String>, EvalError> {
    Ok(match premise {
        Premise::Never(rule) => apply_to_inputs(program, rule)?
            .first()
            .map(|fact| show_match(program, rule, &fact.values)),
        Premise::Shared(relation) => unshared(program, *relation),
        Premise::Once(relation) => repeated(program, *relation),
        Premise::Ring(relation) => no_ring(program, *relation),
        Premise::Node(node) if program.node_of(*node).is_some() => None,
        Premise::Node(node) => Some(format!("it has no node {}", program.show_value(*node))),
    })
}

/// Returns an error that names the first broken assumption, and the facts that break it.
pub fn broken(program: &Program) -> Option<Diagnostic> {
    let (span, breach) = first_breach(program)?;
    let why = match &breach {
        Breach::False(why) => why,
        Breach::Undefined(_) => "it cannot be evaluated",
    };
    let message = format!("the instance violates an assumption: {why}");
    let finding =
        Diagnostic::at(codes::ASSUMPTION_BROKEN, span, message, "not true of this instance");
    Some(finding.help("change the facts, or the assumption"))
}

/// Returns the program that has only this observer rule, and the rules of the static relations on
/// which it depends.
pub fn program_for(program: &Program, rule: &Rule) -> Program {
    let is_static = program.static_relations();
    let is_read = program.cone_of_influence(rule.reads());
    let is_needed = |rule: &&Rule| {
        let head = rule.head.relation.0 as usize;
        is_static[head] && is_read[head]
    };
    let rules = program.rules.iter().filter(is_needed).cloned().collect();
    Program { rules, observers: vec![rule.clone()], ..program.clone() }
}

/// Returns what an observer rule derives from the inputs of all steps, and from the static
/// relations.
///
/// # Errors
/// Fails if this rule fails, or a rule of a static relation that it reads.
pub fn apply_to_inputs(program: &Program, rule: &Rule) -> Result<BTreeSet<Fact>, EvalError> {
    let alone = program_for(program, rule);
    let (mut evaluator, mut steps) = (Naive::within(&alone, Budget::default()), Vec::new());
    for node in program.node_ids() {
        let given = program
            .facts
            .iter()
            .filter(|given| given.node == node && given.fact.relation != rule.head.relation);
        steps.push(evaluator.step(node, &given.map(|given| given.fact.clone()).collect())?.derived);
    }
    evaluator.observe(&steps.iter().map(Some).collect::<Vec<_>>())
}

/// Names the facts that match the body of an assumption, given the values of its head.
fn show_match(program: &Program, rule: &Rule, values: &[Value]) -> String {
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
        let location = terms
            .next()
            .filter(|_| !relation.builtin)
            .map(|node| format!("{mark}{}", node.as_deref().unwrap_or("_")));
        let columns: Vec<String> =
            location.into_iter().chain(terms.map(|value| value.unwrap_or("_".into()))).collect();
        format!("{}({})", relation.name, columns.join(", "))
    });
    let facts: Vec<String> = facts.collect();
    if facts.is_empty() {
        "its body is true".to_string()
    } else {
        format!("it has {}", facts.join(", "))
    }
}

fn facts_at(
    program: &Program,
    relation: RelationId,
    node: NodeId,
) -> impl Iterator<Item = (&Fact, When)> {
    let facts = program
        .facts
        .iter()
        .filter(move |given| given.node == node && given.fact.relation == relation);
    facts.map(|given| (&given.fact, given.when))
}

/// Says why the nodes have different facts of a relation, if they do.
pub fn unshared(program: &Program, relation: RelationId) -> Option<String> {
    let all: Vec<BTreeSet<&Fact>> = program
        .node_ids()
        .map(|node| facts_at(program, relation, node).map(|(fact, _)| fact).collect())
        .collect();
    let mut pairs = program.node_ids().flat_map(|node| [(NodeId(0), node), (node, NodeId(0))]);
    pairs.find_map(|(one, other)| {
        let fact = all[one.0 as usize].difference(&all[other.0 as usize]).next()?;
        Some(format!(
            "it has {}, but not {}",
            program.show_fact(one, fact),
            program.show_fact(other, fact)
        ))
    })
}

/// Names a fact of a relation that holds in several steps, if there is one.
pub fn repeated(program: &Program, relation: RelationId) -> Option<String> {
    program.node_ids().find_map(|node| {
        let mut seen = BTreeSet::new();
        let (fact, _) = facts_at(program, relation, node)
            .find(|&(fact, when)| when == When::Always || !seen.insert(fact))?;
        Some(format!("{} holds in several steps", program.show_fact(node, fact)))
    })
}

fn no_ring(program: &Program, relation: RelationId) -> Option<String> {
    let (mut node, mut visited) = (NodeId(0), BTreeSet::new());
    while visited.insert(node) {
        let successors: Vec<Value> =
            facts_at(program, relation, node).map(|(fact, _)| fact.values[0]).collect();
        match (successors.len(), successors.first().and_then(|&next| program.node_of(next))) {
            (1, Some(next)) => node = next,
            _ => {
                return Some(format!(
                    "{} does not have exactly one node as its successor",
                    program.show_node(node)
                ));
            }
        }
    }
    let is_ring = node == NodeId(0) && visited.len() == program.nodes.len();
    (!is_ring).then(|| {
        format!("`{}` is not one cycle through all nodes", program.relation(relation).name)
    })
}
