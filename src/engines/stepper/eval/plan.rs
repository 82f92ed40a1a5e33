//! Compiles rules to plans for nested-loop joins.
//!
//! A plan is a sequence of loops, tests and assignments, which is executed with backtracking. It
//! keeps the value of each variable in a *register*. For example, one plan of
//! `p(X, Z) :- q(X, Y), r(Y, Z), notin s(X);` is:
//!
//! ```text
//! 0: Scan q, binding X and Y            when exhausted, stop
//! 1: Absent s(X)                        on failure, backtrack to 0
//! 2: Scan r with the key Y, binding Z   when exhausted, backtrack to 0
//!    derive p(X, Z)                     then resume 2
//! ```
//!
//! A plan must give the same results as the definition, including runtime errors. Positive atoms
//! can be joined in any order, because the set of bindings is the same, so [`order`] is free to
//! choose one. The rest of the body can move only as far as [`conditions`] allows, and
//! [`backjumping`] skips the iterations that could only repeat an earlier one.

mod backjumping;
mod conditions;
mod order;

use super::store::step::StepFacts;
use conditions::BodyConditions;
use dedalus::program::rule::Comparator;
use dedalus::program::{
    Expr, Head, NodeId, Pattern, Program, RelationId, Rule, RuleId, RuleKind, Term, Value,
    VariableId,
};
use order::JoinPlanner;

/// A rule with its join plans.
#[derive(Debug, Clone)]
pub(super) struct PlannedRule {
    pub id: RuleId,
    pub kind: RuleKind,
    pub location: RuleLocation,
    pub head: Head,
    /// The relation of each positive atom. Plans refer to an atom by its position in this list.
    pub positive: Vec<RelationId>,
    /// The relation of each negated atom.
    pub negated: Vec<RelationId>,
    /// The positive atoms whose relations may grow while the rule is evaluated.
    pub recursive_atoms: Vec<usize>,
    /// Equivalent plans that read all facts. In a short rule, plan i starts with atom i, so that
    /// the evaluator can start with the smallest relation. Other rules have a single plan.
    pub full_plans: Vec<JoinPlan>,
    /// For each of `recursive_atoms`, a plan in which it reads only new facts. Empty if there are
    /// too many recursive atoms. The rule is then evaluated in full whenever one of them grows.
    pub delta_plans: Vec<JoinPlan>,
    pub register_count: usize,
    /// Whether the rule has the form `r(X̄)@next :- r(X̄)`, which needs no join.
    pub is_persistence: bool,
}

impl PlannedRule {
    /// Compiles a rule, and declares the indexes that its plans need in `facts`. Returns `None` if
    /// the rule has a positive atom that can never match.
    ///
    /// `is_recursive` says which relations may grow while the rule is evaluated.
    pub(super) fn new(
        program: &Program,
        id: RuleId,
        rule: &Rule,
        is_recursive: impl Fn(RelationId) -> bool,
        facts: &mut StepFacts,
    ) -> Option<PlannedRule> {
        for atom in &rule.positive {
            if !can_match(program, atom.relation, atom.terms.len(), atom.time) {
                return None;
            }
        }

        let location = match rule.location {
            Some(Term::Variable(variable)) => RuleLocation::Variable(variable),
            Some(Term::Constant(value)) => RuleLocation::Constant(program.node_of(value)),
            Some(Term::Anonymous) | None => RuleLocation::Any,
        };
        let positive: Vec<RelationId> = rule.positive.iter().map(|atom| atom.relation).collect();
        let recursive_atoms: Vec<usize> =
            (0..positive.len()).filter(|&atom| is_recursive(positive[atom])).collect();

        let conditions = BodyConditions::compile(program, rule);
        let mut planner = JoinPlanner { program, rule, conditions: &conditions, facts };
        let full_plans = planner.full_plans();
        let delta_plans = planner.delta_plans(&recursive_atoms);

        Some(PlannedRule {
            id,
            kind: rule.kind,
            location,
            head: rule.head.clone(),
            positive,
            negated: rule.negative.iter().map(|atom| atom.relation).collect(),
            recursive_atoms,
            full_plans,
            delta_plans,
            register_count: conditions.register_count,
            is_persistence: rule.is_exact_persistence(),
        })
    }
}

/// Whether an atom can match any fact. An atom that names a synchronous round, as in `r(X)@3`,
/// matches nothing in a local step.
fn can_match(program: &Program, relation: RelationId, arity: usize, round: Option<u64>) -> bool {
    round.is_none() && program.relation(relation).arity == arity
}

/// The nodes at which a rule is evaluated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RuleLocation {
    /// All nodes.
    Any,
    /// All nodes, with the name of the node in this register.
    Variable(VariableId),
    /// Only this node, or nowhere if the constant is not the name of a node.
    Constant(Option<NodeId>),
}

impl RuleLocation {
    #[inline]
    pub(super) fn includes(self, node: NodeId) -> bool {
        match self {
            RuleLocation::Any | RuleLocation::Variable(_) => true,
            RuleLocation::Constant(only) => only == Some(node),
        }
    }
}

/// A way to enumerate the bindings of a body: those that pass all instructions satisfy it.
#[derive(Debug, Clone)]
pub(super) struct JoinPlan {
    pub instructions: Vec<JoinInstruction>,
    /// The position of the loop that continues after a binding has passed, or `None` to stop.
    pub resume_at: Option<usize>,
}

impl JoinPlan {
    /// The number of columns whose values are known when the outermost scan starts.
    pub(super) fn first_key_len(&self) -> usize {
        for instruction in &self.instructions {
            if let JoinOperation::Scan { probe, .. } = &instruction.operation {
                return probe.key.len();
            }
        }
        0
    }
}

/// An operation at its place in a plan.
#[derive(Debug, Clone)]
pub(super) struct JoinInstruction {
    pub operation: JoinOperation,
    /// The position of the loop that continues if the operation fails or is exhausted.
    pub backtrack_to: Option<usize>,
}

/// A loop, test or assignment.
#[derive(Debug, Clone)]
pub(super) enum JoinOperation {
    /// Loops over the facts that match a positive atom.
    Scan {
        atom: usize,
        range: ScanRange,
        probe: Probe,
        /// The columns to read from each fact, with the registers that get their values.
        binds: Box<[(usize, VariableId)]>,
        /// Whether to skip a fact that gives the registers the same values as an earlier one.
        skips_repeats: bool,
    },
    /// Succeeds if no fact matches.
    Absent(Probe),
    /// Succeeds if the comparison holds.
    Compare {
        comparator: Comparator,
        left: Expr,
        right: Expr,
        /// Whether ordering an integer and a symbol is an error.
        checks_types: bool,
    },
    /// Stores the value of an expression in a register.
    Assign(VariableId, Expr),
    /// Loops over the candidates that match a pattern, as for `(K, V) in Pairs`.
    Match {
        pattern: Pattern,
        value: Expr,
        /// Whether the candidates are the elements of `value`, rather than `value` itself.
        each_element: bool,
    },
}

impl JoinOperation {
    fn is_loop(&self) -> bool {
        matches!(self, Self::Scan { .. } | Self::Match { .. })
    }

    /// Returns the registers that must be bound beforehand, possibly with repetitions.
    fn reads(&self) -> Vec<VariableId> {
        let mut registers = Vec::new();
        match self {
            Self::Scan { probe, .. } | Self::Absent(probe) => {
                for &(_, operand) in &probe.key {
                    if let KeyOperand::Register(register) = operand {
                        registers.push(register);
                    }
                }
            }
            Self::Compare { left, right, .. } => {
                registers.extend(left.variables());
                registers.extend(right.variables());
            }
            Self::Assign(_, value) => registers.extend(value.variables()),
            Self::Match { pattern, value, .. } => {
                let bound_by_pattern = pattern.binds();
                let in_pattern = pattern.exprs().into_iter().flat_map(Expr::variables);
                registers.extend(in_pattern.filter(|read| !bound_by_pattern.contains(read)));
                registers.extend(value.variables());
            }
        }
        registers
    }

    /// Returns the registers that get a value.
    fn writes(&self) -> Vec<VariableId> {
        match self {
            Self::Scan { binds, .. } => binds.iter().map(|&(_, register)| register).collect(),
            Self::Assign(register, _) => vec![*register],
            Self::Match { pattern, .. } => pattern.binds(),
            Self::Absent(_) | Self::Compare { .. } => Vec::new(),
        }
    }
}

/// The facts of a relation that a scan reads, for semi-naive evaluation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ScanRange {
    /// Those that the rule has already read in this step.
    Old,
    /// Those that the rule has not read yet, also known as the *delta*.
    New,
    All,
}

/// The condition for a fact to match an atom.
#[derive(Debug, Clone)]
pub(super) struct Probe {
    pub relation: RelationId,
    /// The columns whose values are known before the lookup, with these values.
    pub key: Box<[(usize, KeyOperand)]>,
    /// Pairs of columns with the same unbound variable, such as (0, 1) for `edge(X, X)`.
    pub equal_columns: Box<[(usize, usize)]>,
    /// The relation's index on the columns of `key` ([`StepFacts::declare_index`]), or `None` if
    /// the key is empty.
    pub index: Option<usize>,
}

/// Where a value in the key of a lookup comes from.
#[derive(Debug, Clone, Copy)]
pub(super) enum KeyOperand {
    Constant(Value),
    Register(VariableId),
}
