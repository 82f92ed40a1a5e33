//! Compiles rules to join plans. A plan is a sequence of loops over atoms, tests and assignments,
//! which is executed with backtracking.
//!
//! A plan must give the same results as the definition, including errors. Positive atoms can be
//! joined in any order, because the set of bindings is the same. Conditions and negated atoms can
//! be moved forward between the loops, up to the first one that can fail. From there on, the order
//! matters: the bindings that reach an expression determine which errors occur. So everything else
//! follows after the last loop, in the order of the rule.

mod order;

use super::store::step::StepFacts;
use dedalus::program::rule::Comparator;
use dedalus::program::{
    Atom, Condition, Destination, Expr, Head, HeadTerm, NegatedAtom, NegatedTerm, NodeId, Pattern,
    Program, RelationId, Rule, RuleId, RuleKind, Term, Value, VariableId,
};

/// If a rule has more recursive atoms than this, it is evaluated again in full instead of with
/// deltas.
const MAX_DELTAS: usize = 16;

/// If a rule has at most this many atoms, it has one plan for each atom as the first one. The plan
/// that starts with the smallest extent is used.
const MAX_STARTS: usize = 6;

/// A rule with its join plans.
#[derive(Debug, Clone)]
pub struct PlannedRule {
    /// The number of the rule.
    pub id: RuleId,
    /// The kind of rule: deductive, inductive or async.
    pub kind: RuleKind,
    /// The nodes at which the rule is evaluated.
    pub location: Location,
    /// The head of the rule.
    pub head: Head,
    /// The relations of the positive atoms.
    pub atoms: Vec<RelationId>,
    /// The relations of the negated atoms.
    pub negated: Vec<RelationId>,
    /// The positive atoms whose relations may grow while the rule is evaluated.
    pub recursive: Vec<usize>,
    /// The plans that read all of D. There is either one for each atom as the first one, or a
    /// single plan.
    pub full: Vec<Plan>,
    /// The plans that read new facts, one for each recursive atom. Empty if there are too many
    /// recursive atoms.
    pub deltas: Vec<Plan>,
    /// The number of registers that the plans need.
    pub registers: usize,
    /// Whether the rule has the form `r(X̄)@next :- r(X̄)`. It then copies the whole relation.
    pub copies: bool,
}

/// The nodes at which a rule is evaluated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Location {
    /// All nodes.
    Any,
    /// All nodes. The name of the node is stored in this register.
    Bound(VariableId),
    /// Only this node. `None` if the rule names a location that is not a node.
    Only(Option<NodeId>),
}

/// A sequence of operations. If a binding reaches the end, it satisfies the body.
#[derive(Debug, Clone, Default)]
pub struct Plan {
    /// The operations. Each one comes with the loop before it, which continues if the operation
    /// fails or is exhausted.
    pub ops: Vec<(Op, Option<usize>)>,
    /// The loop that continues after a fact is derived. Later loops bind no variable that the head
    /// needs. Skipping their remaining facts hides no error.
    pub resume: Option<usize>,
}

/// An operation of a plan.
#[derive(Debug, Clone)]
pub enum Op {
    /// Repeats the following operations for each matching fact.
    Loop {
        /// The index of the positive atom.
        atom: usize,
        /// The part of the extent to read.
        range: Range,
        /// The values that a matching fact must have.
        probe: Probe,
        /// The columns that are stored in registers.
        sets: Box<[(usize, VariableId)]>,
    },
    /// Succeeds if no fact matches.
    Absent(Probe),
    /// Succeeds if the comparison holds. If the last field is true, ordering an integer and a
    /// symbol is an error.
    Compare(Comparator, Expr, Expr, bool),
    /// Stores the value of an expression in a register.
    Set(VariableId, Expr),
    /// Repeats the following operations for each element of a value that matches a pattern. If the
    /// last field is false, the value itself has to match.
    Match(Pattern, Expr, bool),
}

/// A part of an extent, for semi-naive evaluation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Range {
    /// The facts that the rule has read before.
    Old,
    /// The facts that the rule has not read yet.
    New,
    /// All facts.
    All,
}

/// The condition for a fact to match an atom.
#[derive(Debug, Clone)]
pub struct Probe {
    /// The relation of the fact.
    pub relation: RelationId,
    /// The columns with known values.
    pub key: Box<[(usize, Source)]>,
    /// Pairs of columns that must be equal.
    pub same: Box<[(usize, usize)]>,
    /// The index on the columns with known values. `None` if there are no such columns.
    pub index: Option<usize>,
}

/// The source of a known value.
#[derive(Debug, Clone, Copy)]
pub enum Source {
    /// A constant in the rule.
    Constant(Value),
    /// A register.
    Register(VariableId),
}

impl Op {
    /// Whether the following operations can be repeated.
    pub fn is_loop(&self) -> bool {
        matches!(self, Op::Loop { .. } | Op::Match(..))
    }

    /// For a loop over facts, returns the number of columns that are known before it starts.
    pub fn known_columns(&self) -> Option<usize> {
        match self {
            Op::Loop { probe, .. } => Some(probe.key.len()),
            Op::Absent(_) | Op::Compare(..) | Op::Set(..) | Op::Match(..) => None,
        }
    }
}

impl PlannedRule {
    /// Compiles a rule. `recursive` returns true for relations that may grow while the rule is
    /// evaluated. Adds the necessary indexes to `facts`. Returns `None` if the rule can never fire.
    pub fn new(
        program: &Program,
        id: RuleId,
        rule: &Rule,
        recursive: impl Fn(RelationId) -> bool,
        facts: &mut StepFacts,
    ) -> Option<PlannedRule> {
        if !rule
            .positive
            .iter()
            .all(|atom| can_match(program, atom.relation, atom.terms.len(), atom.time))
        {
            return None;
        }
        let location = match rule.location {
            Some(Term::Variable(variable)) => Location::Bound(variable),
            Some(Term::Constant(value)) => Location::Only(program.node_of(value)),
            Some(Term::Anonymous) | None => Location::Any,
        };
        let items = items(program, rule);
        let recursive: Vec<usize> = (0..rule.positive.len())
            .filter(|&atom| recursive(rule.positive[atom].relation))
            .collect();
        let mut planner = order::Planner::new(program, rule, location, &items, facts);
        let starts =
            if (1..=MAX_STARTS).contains(&rule.positive.len()) { rule.positive.len() } else { 1 };
        let all = |_| Range::All;
        let full = (0..starts)
            .map(|start| planner.plan((rule.positive.len() <= MAX_STARTS).then_some(start), all))
            .collect();
        let deltas = if recursive.len() > MAX_DELTAS { &[] } else { &recursive[..] };
        let deltas = deltas
            .iter()
            .map(|&new| {
                let range = |atom: usize| match atom.cmp(&new) {
                    std::cmp::Ordering::Less if recursive.contains(&atom) => Range::Old,
                    std::cmp::Ordering::Equal => Range::New,
                    _ => Range::All,
                };
                planner.plan(Some(new), range)
            })
            .collect();
        Some(PlannedRule {
            id,
            kind: rule.kind,
            location,
            head: rule.head.clone(),
            atoms: rule.positive.iter().map(|atom| atom.relation).collect(),
            negated: rule.negative.iter().map(|atom| atom.relation).collect(),
            recursive,
            full,
            deltas,
            registers: rule.variables.len() + items.temporaries,
            copies: rule.is_exact_persistence(),
        })
    }
}

/// Whether an atom can match any fact. An atom with a round (`r(X)@k`) matches no fact in a local
/// step.
fn can_match(program: &Program, relation: RelationId, columns: usize, time: Option<u64>) -> bool {
    time.is_none() && program.relation(relation).arity == columns
}

/// The conditions and negated atoms of a rule as operations, in the order of the rule.
#[derive(Debug, Default)]
pub struct Items {
    /// The operations, and the registers that each one reads.
    pub ops: Vec<(Op, Vec<VariableId>)>,
    /// How many of the first operations can be moved forward between the loops.
    pub movable: usize,
    /// The number of additional registers, for expressions in negated atoms.
    pub temporaries: usize,
}

fn items(program: &Program, rule: &Rule) -> Items {
    let mut items = Items::default();
    let mut first_that_errs = None;
    let mut push = |items: &mut Items, op: Op, errs: bool| {
        if errs && first_that_errs.is_none() {
            first_that_errs = Some(items.ops.len());
        }
        let reads = reads(&op);
        items.ops.push((op, reads));
    };
    for condition in &rule.conditions {
        match condition {
            Condition::Compare { comparator, left, right, checked, .. } => {
                let orders = !matches!(comparator, Comparator::Eq | Comparator::Ne);
                let errs = left.computes() || right.computes() || (*checked && orders);
                push(
                    &mut items,
                    Op::Compare(*comparator, left.clone(), right.clone(), *checked),
                    errs,
                );
            }
            Condition::Bind { variable, value, .. } => {
                push(&mut items, Op::Set(*variable, value.clone()), value.computes());
            }
            Condition::Member { pattern, value, each, .. } => {
                push(&mut items, Op::Match(pattern.clone(), value.clone(), *each), true);
            }
        }
    }
    for atom in &rule.negative {
        let (sets, probe) = negated(rule.variables.len() + items.temporaries, atom);
        items.temporaries += sets.len();
        for (register, expr) in sets {
            push(&mut items, Op::Set(register, expr), true);
        }
        if can_match(program, atom.relation, atom.terms.len(), atom.time) {
            push(&mut items, Op::Absent(probe), false);
        }
    }
    items.movable = first_that_errs.unwrap_or(items.ops.len());
    items
}

/// Compiles a negated atom: returns assignments for its expressions, and the condition for a fact
/// to match. The registers for the expressions are numbered from `first`.
fn negated(first: usize, atom: &NegatedAtom) -> (Vec<(VariableId, Expr)>, Probe) {
    let mut sets = Vec::new();
    let mut key = Vec::new();
    let mut same = Vec::new();
    let mut existential: Vec<(u32, usize)> = Vec::new();
    for (column, term) in atom.terms.iter().enumerate() {
        match term {
            NegatedTerm::Expr(Expr::Constant(value)) => {
                key.push((column, Source::Constant(*value)))
            }
            NegatedTerm::Expr(Expr::Variable(variable)) => {
                key.push((column, Source::Register(*variable)))
            }
            NegatedTerm::Expr(expr) => {
                let register = VariableId((first + sets.len()) as u32);
                sets.push((register, expr.clone()));
                key.push((column, Source::Register(register)));
            }
            NegatedTerm::Existential(number) => match existential.iter().find(|(n, _)| n == number)
            {
                Some(&(_, earlier)) => same.push((earlier, column)),
                None => existential.push((*number, column)),
            },
        }
    }
    (sets, Probe { relation: atom.relation, key: key.into(), same: same.into(), index: None })
}

fn reads(op: &Op) -> Vec<VariableId> {
    let mut variables = Vec::new();
    match op {
        Op::Compare(_, left, right, _) => {
            variables.extend(left.variables());
            variables.extend(right.variables());
        }
        Op::Set(_, expr) => variables.extend(expr.variables()),
        Op::Match(pattern, value, _) => {
            let own = pattern.binds();
            let inside = pattern.exprs().into_iter().flat_map(Expr::variables);
            variables.extend(inside.filter(|variable| !own.contains(variable)));
            variables.extend(value.variables());
        }
        Op::Loop { probe, .. } | Op::Absent(probe) => {
            variables.extend(probe.key.iter().filter_map(|(_, source)| match source {
                Source::Register(variable) => Some(*variable),
                Source::Constant(_) => None,
            }));
        }
    }
    variables
}

/// Returns the registers that a head reads.
pub fn head_reads(head: &Head) -> Vec<VariableId> {
    let mut variables = Vec::new();
    if let Destination::At(expr) = &head.destination {
        variables.extend(expr.variables());
    }
    for term in &head.terms {
        match term {
            HeadTerm::Expr(expr) => variables.extend(expr.variables()),
            HeadTerm::Aggregate(aggregate) => {
                variables.push(aggregate.variable);
                variables.extend(&aggregate.keys);
            }
        }
    }
    variables
}

/// Whether computing the destination or a plain column of a head can fail. Aggregates are not
/// included: a sum can fail only after all bindings are known.
pub fn head_can_err(program: &Program, head: &Head) -> bool {
    // A value can have another type than the column into which it is merged.
    if program.relation(head.relation).lattice.is_some() {
        return true;
    }
    let destination = matches!(&head.destination, Destination::At(expr) if expr.computes());
    destination
        || head.terms.iter().any(|term| matches!(term, HeadTerm::Expr(expr) if expr.computes()))
}

/// Returns the condition for a fact to match an atom, and the columns to store in registers.
/// `bound` says which registers already have values.
pub fn positive(atom: &Atom, bound: &[bool]) -> (Probe, Vec<(usize, VariableId)>) {
    let mut key = Vec::new();
    let mut same = Vec::new();
    let mut sets: Vec<(usize, VariableId)> = Vec::new();
    for (column, term) in atom.terms.iter().enumerate() {
        match *term {
            Term::Constant(value) => key.push((column, Source::Constant(value))),
            Term::Anonymous => {}
            Term::Variable(variable) if bound[variable.0 as usize] => {
                key.push((column, Source::Register(variable)))
            }
            Term::Variable(variable) => match sets.iter().find(|(_, v)| *v == variable) {
                Some(&(earlier, _)) => same.push((earlier, column)),
                None => sets.push((column, variable)),
            },
        }
    }
    (Probe { relation: atom.relation, key: key.into(), same: same.into(), index: None }, sets)
}
