//! Whether an instance satisfies the assumptions of its program (semantics §1, *Assumptions*).

use crate::budget::Budget;
use crate::eval::naive::Naive;
use crate::eval::{EvalError, LocalStep as _};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Fact, NodeId, Premise, Program, RelationId, Rule, Spelling, Term, Value, When,
};
use dedalus::source::Span;
use std::collections::BTreeSet;

/// Returns whether the answers about all instances leave this one out, because it breaks an
/// assumption or the key of an input.
pub fn is_excluded(program: &Program) -> bool {
    program.broken_key().is_some() || breach_diagnostic(program).is_some()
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
/// be evaluated. So if one assumption rules out a zero by which another divides, the first is
/// reported, and not the division.
pub fn first_breach(program: &Program) -> Option<(Span, Breach)> {
    if program.nodes.is_empty() {
        return None;
    }

    let mut first_undefined = None;
    for (premise, span) in &program.premises.assumptions {
        match why_false(program, premise) {
            Ok(None) => {}
            Ok(Some(why)) => return Some((*span, Breach::False(why))),
            Err(error) => {
                first_undefined.get_or_insert((*span, Breach::Undefined(error)));
            }
        }
    }
    first_undefined
}

/// Names the facts that break an assumption, or returns `None` if it holds.
fn why_false(program: &Program, premise: &Premise) -> Result<Option<String>, EvalError> {
    Ok(match premise {
        Premise::Never(rule) => apply_to_inputs(program, rule)?
            .first()
            .map(|fact| show_match(program, rule, &fact.values)),
        Premise::Shared(relation) => why_not_shared(program, *relation),
        Premise::Once(relation) => why_not_once(program, *relation),
        Premise::Ring(relation) => why_not_a_ring(program, *relation),
        Premise::Node(node) if program.node_of(*node).is_some() => None,
        Premise::Node(node) => Some(format!("it has no node {}", program.show_value(*node))),
    })
}

/// Returns an error that names the first broken assumption, and the facts that break it.
pub fn breach_diagnostic(program: &Program) -> Option<Diagnostic> {
    let (span, breach) = first_breach(program)?;
    let why = match &breach {
        Breach::False(why) => why,
        Breach::Undefined(_) => "it cannot be evaluated",
    };
    let message = format!("the instance violates an assumption: {why}");
    let error =
        Diagnostic::at(codes::ASSUMPTION_BROKEN, span, message, "not true of this instance");
    Some(error.help("change the facts, or the assumption"))
}

/// Returns the program that has only this observer rule, and the rules of the static relations on
/// which it depends.
pub(crate) fn program_for(program: &Program, rule: &Rule) -> Program {
    let is_static = program.static_relations();
    let is_read = program.cone_of_influence(rule.reads());
    let is_needed = |rule: &&Rule| {
        let head = rule.head.relation;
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
    let slice = program_for(program, rule);
    let mut evaluator = Naive::within(&slice, Budget::default());

    // Each node takes a single step, with the inputs of all its steps at once.
    let mut steps = Vec::new();
    for node in program.node_ids() {
        let inputs = program
            .facts
            .iter()
            .filter(|given| given.node == node && given.fact.relation != rule.head.relation)
            .map(|given| given.fact.clone())
            .collect();
        steps.push(evaluator.step(node, &inputs)?.derived);
    }

    let snapshot: Vec<_> = steps.iter().map(Some).collect();
    evaluator.observe(&snapshot)
}

/// Names the facts that match the body of an assumption, given the values of its head.
fn show_match(program: &Program, rule: &Rule, values: &[Value]) -> String {
    if rule.positive.is_empty() {
        return "its body is true".to_string();
    }

    let show = |&term: &Term| match value_in_head(rule, values, term) {
        Some(value) => program.show_value(value),
        None => "_".to_string(),
    };
    let location_mark = if program.spelling == Spelling::Hash { "#" } else { "" };

    let mut facts = Vec::new();
    for atom in &rule.positive {
        let relation = program.relation(atom.relation);
        let mut columns: Vec<String> = atom.terms.iter().skip(1).map(show).collect();
        if !relation.builtin
            && let Some(location) = atom.terms.first()
        {
            columns.insert(0, format!("{location_mark}{}", show(location)));
        }
        facts.push(format!("{}({})", relation.name, columns.join(", ")));
    }
    format!("it has {}", facts.join(", "))
}

/// Returns the value of a term of the body, if the values of the head reveal it.
fn value_in_head(rule: &Rule, head_values: &[Value], term: Term) -> Option<Value> {
    match term {
        Term::Constant(value) => Some(value),
        Term::Variable(variable) => Some(head_values[rule.head.column_with_only(variable)?]),
        Term::Anonymous => None,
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
pub fn why_not_shared(program: &Program, relation: RelationId) -> Option<String> {
    let facts_by_node: Vec<BTreeSet<&Fact>> = program
        .node_ids()
        .map(|node| facts_at(program, relation, node).map(|(fact, _)| fact).collect())
        .collect();

    // It is enough to compare each node with the first one, in both directions.
    let first = NodeId(0);
    for node in program.node_ids() {
        for (has, lacks) in [(first, node), (node, first)] {
            if let Some(fact) = facts_by_node[has].difference(&facts_by_node[lacks]).next() {
                let present = program.show_fact(has, fact);
                let missing = program.show_fact(lacks, fact);
                return Some(format!("it has {present}, but not {missing}"));
            }
        }
    }
    None
}

/// Names a fact of a relation that holds in several steps, if there is one.
pub fn why_not_once(program: &Program, relation: RelationId) -> Option<String> {
    for node in program.node_ids() {
        let mut seen = BTreeSet::new();
        for (fact, when) in facts_at(program, relation, node) {
            let is_new = seen.insert(fact);
            if when == When::Always || !is_new {
                return Some(format!("{} holds in several steps", program.show_fact(node, fact)));
            }
        }
    }
    None
}

/// Says why a successor relation is not one cycle through all nodes, if it is not.
fn why_not_a_ring(program: &Program, relation: RelationId) -> Option<String> {
    let first = NodeId(0);
    let mut node = first;
    let mut visited = BTreeSet::new();
    while visited.insert(node) {
        let successors: Vec<Option<NodeId>> = facts_at(program, relation, node)
            .map(|(fact, _)| program.node_of(fact.values[0]))
            .collect();
        let [Some(successor)] = successors[..] else {
            let node = program.show_node(node);
            return Some(format!("{node} does not have exactly one node as its successor"));
        };
        node = successor;
    }

    if node == first && visited.len() == program.nodes.len() {
        return None;
    }
    Some(format!("`{}` is not one cycle through all nodes", program.relation(relation).name))
}
