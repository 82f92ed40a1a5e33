//! Finds liveness properties that hold only because a crash hides their premise (semantics §3,
//! *Crashed nodes*).
//!
//! ```text
//! finally never lost() :- committed(#c), replica(R), notin got(#R);
//! ```
//!
//! `finally` sees no fact of a crashed node, so this says nothing about the runs in which `c`
//! crashes, which are those that it was meant to test. We look for such premises in the rules, and
//! then check the property again with a history relation that keeps their facts beyond the crash.
//! Only a violation of that variant makes the property untested.

use super::Subject;
use dedalus::program::environment::NOWHERE;
use dedalus::program::placement::possible_locations;
use dedalus::program::{
    Atom, FaultLimits, Head, HeadTerm, Program, Property, PropertyKind, Relation, RelationId, Rule,
    RuleKind, Term, VariableId,
};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeSet;
use verify::answer::UntestedGoal;
use verify::problem::Goals;
use verify::{Goal, Verdict};

/// An atom of an observer rule that reads changing facts of a node, or misses static ones.
#[derive(Clone, Copy)]
struct NodeAtom<'p> {
    rule: &'p Rule,
    relation: RelationId,
    location: Term,
    is_negated: bool,
    is_static: bool,
    /// Whether the property is easier to satisfy if the relation has no facts.
    is_premise: bool,
    span: Span,
}

/// Returns the premise whose crash lets a property hold.
pub(super) fn find(subject: &Subject<'_>, index: usize) -> Option<UntestedGoal> {
    let program = subject.program;
    let property = &program.properties[index];
    let is_generated = program.is_helper(property.relation);
    if program.faults.crashes == 0 || program.sees_crashed_nodes(property) || is_generated {
        return None;
    }

    let (atoms, rules) = node_atoms(program, property);
    let goals = Goals { outcome: false, properties: vec![index] };
    let exposed = |atom| Some((exposed_node(program, atom, &atoms, &rules)?, atom));
    let premises = Vec::from_iter(atoms.iter().filter_map(exposed));
    premises.iter().map(|&(node, _)| node).dedup().find_map(|node| {
        // A crash hides all premises of its node at once.
        let hidden = premises.iter().filter(|&&(other, _)| other == node).map(|&(_, atom)| atom);
        let hidden = Vec::from_iter(hidden.unique_by(|atom| atom.relation));
        let variant = hidden.iter().fold(program.clone(), |variant, atom| {
            remembering(&variant, atom.relation, node, atom.span)
        });
        if subject.prober.decide(&variant, goals.clone()) != Some(Verdict::Violated) {
            return None;
        }

        let (whose, term) = match node {
            Term::Constant(node) => {
                (format!("`{}`", program.show_value(node)), program.show_value(node))
            }
            _ => ("a node".to_string(), "N".to_string()),
        };
        let quoted = |atom: &&NodeAtom<'_>| format!("`{}`", program.source_name(atom.relation));
        let names = hidden.iter().map(quoted).join(" and ");
        Some(UntestedGoal {
            goal: Goal::Property(index),
            reason: format!("a crash of {whose} hides its facts of {names}"),
            span: hidden[0].span,
            cause: None,
            help: format!(
                "record the event behind these facts in `history`, exempt such runs with \
                 `notin crashed(#{term})`, or name the nodes that can fail with `--faulty`"
            ),
        })
    })
}

/// Returns the atoms on which a property depends through deductive observer rules, and these rules.
fn node_atoms<'p>(program: &'p Program, property: &Property) -> (Vec<NodeAtom<'p>>, Vec<&'p Rule>) {
    let is_static = program.static_relations();
    let mut atoms = Vec::new();
    let mut rules = Vec::new();
    let mut visited = BTreeSet::new();

    // The flag says whether fewer facts of the relation help the property to hold.
    let mut worklist = vec![(property.relation, property.kind == PropertyKind::FinallyNever)];
    while let Some((head, absence_helps)) = worklist.pop() {
        if !visited.insert((head, absence_helps)) {
            continue;
        }
        for rule in program.observers.iter().filter(|rule| rule.head.relation == head) {
            // History survives a crash, and an aggregate has no polarity.
            if rule.kind != RuleKind::Deductive || rule.head.is_aggregated() {
                continue;
            }
            rules.push(rule);
            for (relation, location, is_negated, span) in located_atoms(rule) {
                let is_premise = absence_helps != is_negated;
                if program.is_observer(relation) {
                    worklist.push((relation, is_premise));
                } else if !is_static[relation] || is_negated {
                    atoms.push(NodeAtom {
                        rule,
                        relation,
                        location,
                        is_negated,
                        is_static: is_static[relation],
                        is_premise,
                        span,
                    });
                }
            }
        }
    }
    (atoms, rules)
}

/// Iterates over the atoms of an observer rule, each with its location and whether it is negated.
fn located_atoms(rule: &Rule) -> impl Iterator<Item = (RelationId, Term, bool, Span)> {
    let positive =
        rule.positive.iter().map(|atom| (atom.relation, atom.terms[0], false, atom.span));
    let negative =
        rule.negative.iter().map(|atom| (atom.relation, atom.terms[0].to_term(), true, atom.span));
    positive.chain(negative)
}

/// Returns the node whose crash would take away a premise, or `_` for any node. Returns `None` if
/// the atom is none, or if the property is written for running nodes.
fn exposed_node(
    program: &Program,
    atom: &NodeAtom<'_>,
    all_atoms: &[NodeAtom<'_>],
    rules: &[&Rule],
) -> Option<Term> {
    let is_plain_state = !program.is_event(atom.relation) && !program.merges(atom.relation);
    if !atom.is_premise || !is_plain_state {
        return None;
    }

    let node = match (atom.location, &possible_locations(program, atom.relation)[..]) {
        (Term::Constant(value), _) => program.node_of(value),
        (_, &[only]) => Some(only),
        _ => None,
    };
    let is_crashed = |relation| Some(relation) == program.environment.crashed;
    let Some(node) = node else {
        // A variable ranges over the running nodes, unless another atom gives it its values.
        let is_at_node =
            |other: &Atom| !program.is_observer(other.relation) && other.terms[0] == atom.location;
        let ranges_over_all = atom.is_negated
            && atom.location != Term::Anonymous
            && !atom.rule.positive.iter().any(is_at_node);
        let is_handled = located_atoms(atom.rule).any(|(relation, ..)| is_crashed(relation));
        return (ranges_over_all && !is_handled).then_some(Term::Anonymous);
    };

    let name = Term::Constant(program.node_value(node));
    let mut all_located = rules.iter().flat_map(|rule| located_atoms(rule));
    let is_handled = all_located.any(|(relation, location, ..)| {
        is_crashed(relation) && (location == name || !matches!(location, Term::Constant(_)))
    });
    // A crashed node owes nothing, and cannot disagree. The premise must oblige someone else.
    let obliges_others = all_atoms.iter().filter(|other| !other.is_static).any(|other| {
        let is_same_node = other.location == name
            || std::ptr::eq(other.rule, atom.rule) && other.location == atom.location;
        !is_same_node && (!other.is_premise || other.relation != atom.relation)
    });
    (program.faults.allow_at(node) && !is_handled && obliges_others).then_some(name)
}

/// Returns the program with crashes as its only faults, in which observers still see the last facts
/// of `premise` at `node` after its crash:
///
/// ```text
/// written(X) :- body;   // for each rule `premise(X)@next :- body;`
/// history last;
/// last(N, X) :- premise(#N, X), crashed(#N);
/// last(N, X) :- written(#N, X), crashed(#N);
/// remembered(#N, X) :- premise(#N, X);
/// remembered(#N, X) :- last(N, X);
/// ```
fn remembering(program: &Program, premise: RelationId, node: Term, span: Span) -> Program {
    let FaultLimits { crashes, nodes, .. } = program.faults.clone();
    let faults = FaultLimits { crashes, nodes, ..FaultLimits::default() };
    let mut variant = Program { faults, ..program.clone() };
    let arity = program.relation(premise).arity;

    // History reads the facts of a step, which lack those that the last step leaves behind.
    let written = variant.add_relation(Relation::derived("written premise".into(), arity, span));
    for rule in program.rules_deriving(premise).filter(|rule| rule.kind == RuleKind::Inductive) {
        let head = Head { relation: written, ..rule.head.clone() };
        variant.rules.push(Rule { kind: RuleKind::Deductive, head, ..rule.clone() });
    }

    // The new observer relations come before all others, so that any rule may negate them.
    variant.observer_strata.iter_mut().for_each(|stratum| *stratum += 1);
    let mut add = |name: &str, arity| {
        let relation = Relation { observer: true, ..Relation::derived(name.into(), arity, span) };
        let id = variant.add_relation(relation);
        variant.observer_strata[id] = 0;
        id
    };
    let last = add("last before crash", 1 + arity);
    let remembered = add("remembered premise", arity);
    let crashed = program.environment.crashed.unwrap_or_else(|| add("crashed node", 0));
    variant.environment.crashed = Some(crashed);
    variant.environment.history.push(last);
    variant.environment.unlocated.push(last);

    for rule in variant.observers.iter_mut().filter(|rule| rule.kind == RuleKind::Deductive) {
        for relation in rule.reads_mut().filter(|relation| **relation == premise) {
            *relation = remembered;
        }
    }

    let rule = |head, head_terms: Vec<Term>, body: Vec<(RelationId, Vec<Term>)>| {
        let head_terms = head_terms
            .into_iter()
            .map(|term| HeadTerm::Expr(term.to_expr().expect("internal error: `_` in a head")));
        let atom = |(relation, terms)| Atom::new(relation, terms, span);
        Rule {
            positive: body.into_iter().map(atom).collect(),
            variables: (0..=arity).map(|index| format!("_X{index}")).collect(),
            ..Rule::without_body(head, head_terms.collect(), span)
        }
    };
    let row = Vec::from_iter((0..=arity as u32).map(|index| Term::Variable(VariableId(index))));
    let stored = |row: &[Term]| [&[Term::Constant(NOWHERE)], row].concat();
    let mut dying = row.clone();
    if node != Term::Anonymous {
        dying[0] = node;
    }
    let record = |source| {
        let body = vec![(source, dying.clone()), (crashed, vec![dying[0]])];
        let location = Some(dying[0]);
        Rule { kind: RuleKind::Inductive, location, ..rule(last, stored(&dying), body) }
    };
    variant.observers.extend([
        record(premise),
        record(written),
        rule(remembered, row.clone(), vec![(premise, row.clone())]),
        rule(remembered, row.clone(), vec![(last, stored(&row))]),
    ]);
    variant
}
