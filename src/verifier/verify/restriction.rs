//! What a positive answer takes for granted.
//!
//! "Holds" is only as strong as the runs that were considered. So an answer lists each restriction
//! that the evidence for its goals relied on, and every format describes its scope from this list.

use crate::knowledge::Evidence;
use crate::problem::{Goal, Goals};
use dedalus::program::{DeliveryOrder, Expr, Feature, Program, RelationId};
use itertools::Itertools;
use prover::ProofAssumption;
use std::collections::BTreeSet;

/// A condition on instances or runs, beyond which an answer claims nothing.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Restriction {
    /// Something that the program declares, such as `assume never`, `serial`, or the limit of a
    /// `may` rule.
    Assumed(ProofAssumption),
    /// The messages of a step are queued by a column. This is an index into
    /// [`Delivery::sorted_sends`](dedalus::program::Delivery::sorted_sends).
    SortedSends(usize),
    /// Messages between the declared ends travel on connections, and timers await their answers.
    Connections,
    /// The first timer is shorter than the second.
    Shorter(RelationId, RelationId),
    /// No node gets more than this many steps ahead of another.
    Drift(u32),
    /// Timeouts are eventually long enough.
    Timely,
    /// Confluence ignores the runs whose inputs no run without faults can get (semantics §3).
    FaultFreeInputs,
    /// The unknown inputs have these values, given as a text for `--valuation`.
    Valuation(String),
    /// The unknown constants satisfy this comparison.
    Comparison(String),
    /// The unknown constants with these names are inferred to be integers.
    IntegerUnknowns(Vec<String>),
    /// These input relations have integers wherever rules compute with their values.
    IntegerInputs(Vec<RelationId>),
    /// A constant is the size of some roles, which are therefore equally large.
    RoleSize {
        /// Its index in [`Premises::sizes`](dedalus::program::Premises::sizes).
        index: usize,
        /// Whether that excludes some sizes, because it sizes several roles, or only indirectly.
        is_shared: bool,
    },
    /// The [constants in rules](dedalus::program::Premises::constants) keep their values, although
    /// the network varies.
    Constants,
    /// The facts of derived relations, such as the initial state, are those that the program gives.
    GivenFacts,
    /// The [fixed inputs](dedalus::program::Premises::fixed) have the facts that the program gives.
    FixedInputs,
    /// No rule fails with a runtime error.
    NoRuntimeError,
    /// Declared joins and functions obey laws that were only tested.
    TestedLaws,
}

impl Restriction {
    /// Returns whether it rules out some networks, inputs or runs. The others only say which
    /// program is meant.
    pub fn excludes_runs(&self) -> bool {
        use Restriction::*;
        match self {
            Assumed(_) | Drift(_) | Timely | FaultFreeInputs => true,
            SortedSends(_) | Connections | Shorter(..) => true,
            Valuation(_) | Comparison(_) => true,
            IntegerUnknowns(_) | IntegerInputs(_) | NoRuntimeError => true,
            RoleSize { is_shared, .. } => *is_shared,
            Constants | GivenFacts | FixedInputs | TestedLaws => false,
        }
    }
}

/// Returns the restrictions of an answer about one instance, apart from its network, its facts and
/// its limits on faults.
pub fn of_instance(program: &Program) -> BTreeSet<Restriction> {
    let mut restrictions = BTreeSet::new();
    for &feature in Feature::ALL.iter().filter(|&&feature| program.has(feature)) {
        restrictions.extend(of_feature(program, feature));
    }
    if let Some(valuation) = &program.premises.valuation {
        restrictions.insert(Restriction::Valuation(valuation.text.clone()));
    }
    restrictions
}

/// Returns the restrictions of those goals that hold for one instance.
pub fn of_searched_goals(
    program: &Program,
    goals: &Goals,
    known: &Evidence,
) -> BTreeSet<Restriction> {
    let holding: Vec<Goal> = goals.iter().filter(|&goal| known.status(goal).holds()).collect();
    if holding.is_empty() {
        return BTreeSet::new();
    }

    let mut restrictions = of_instance(program);
    if holding.contains(&Goal::Outcome) && program.compares_inputs() && program.faults.allow_any() {
        restrictions.insert(Restriction::FaultFreeInputs);
    }
    restrictions
}

/// Returns how a feature of a program restricts the runs that a search considers.
fn of_feature(program: &Program, feature: Feature) -> Vec<Restriction> {
    use Feature::*;
    match feature {
        Serial => {
            let nodes = program.serial_nodes().map(|node| program.node_value(node)).collect();
            let roles = Vec::new();
            vec![Restriction::Assumed(ProofAssumption::Serial(roles, nodes))]
        }
        Connections => vec![Restriction::Connections],
        Fifo if program.order == DeliveryOrder::Any => Vec::new(),
        Fifo => vec![Restriction::Assumed(ProofAssumption::Fifo)],
        SortedSends => {
            (0..program.delivery.sorted_sends.len()).map(Restriction::SortedSends).collect()
        }
        Causal => vec![Restriction::Assumed(ProofAssumption::Causal)],
        Durations => {
            let pairs = program.delivery.durations.iter();
            pairs.map(|&(short, long)| Restriction::Shorter(short, long)).collect()
        }
        Drift => Vec::from_iter(program.delivery.drift.map(Restriction::Drift)),
        Timely => vec![Restriction::Timely],
        Inputs => {
            let rules = program.environment.inputs.iter();
            let limited = rules.positions(|rule| rule.limit.is_some() && rule.fault.is_none());
            limited.map(|index| Restriction::Assumed(ProofAssumption::InputLimit(index))).collect()
        }
        // Faults add runs, and every answer states their limits.
        Omissions | Crashes | SeenCrashes | Restarts | Duplications => Vec::new(),
        Disconnects | CrashNotices => Vec::new(),
        // These are part of the protocol or of the question.
        Lattices | Timers | Must | History | Outcome | Choice | LocalNever | GlobalNever
        | Finally | Reachable => Vec::new(),
    }
}

/// Returns the restrictions of the theorems and proofs for some goals.
pub(crate) fn of_proved_goals(
    program: &Program,
    goals: &Goals,
    known: &Evidence,
) -> BTreeSet<Restriction> {
    let is_proved = |goal: &Goal| known.status(*goal).theorem().is_some();
    let proved: Vec<Goal> = goals.iter().filter(is_proved).collect();
    if proved.is_empty() {
        return BTreeSet::new();
    }

    // A theorem about the form of the rules has no finding (a result of the prover), and makes no
    // assumptions.
    let proofs = proved.into_iter().filter_map(|goal| known.finding(goal)?.proof());
    of_proof(program, proofs.flat_map(|proof| proof.assumptions.iter().cloned()))
}

/// Returns the restrictions of a theorem or a proof for all instances that uses these assumptions.
pub fn of_proof(
    program: &Program,
    assumptions: impl IntoIterator<Item = ProofAssumption>,
) -> BTreeSet<Restriction> {
    let mut restrictions: BTreeSet<Restriction> =
        assumptions.into_iter().map(Restriction::Assumed).collect();

    if program.asks_for_confluence() && program.compares_inputs() && program.faults.allow_any() {
        restrictions.insert(Restriction::FaultFreeInputs);
    }

    for (index, size) in program.premises.sizes.iter().enumerate() {
        let is_shared = size.roles.len() > 1 || !size.is_equal();
        restrictions.insert(Restriction::RoleSize { index, is_shared });
    }
    if program.has(Feature::Connections) {
        restrictions.insert(Restriction::Connections);
        if program.order == DeliveryOrder::Any {
            restrictions.remove(&Restriction::Assumed(ProofAssumption::Fifo));
        }
    }

    // These parts of the program stay the same in all instances.
    if let Some(valuation) = &program.premises.valuation
        && valuation.fixes_derived_facts
    {
        restrictions.insert(Restriction::Valuation(valuation.text.clone()));
    }
    if !program.premises.constants.is_empty() {
        restrictions.insert(Restriction::Constants);
    }
    if program.given_in_any_instance().any(|(relation, _)| !program.is_edb(relation)) {
        restrictions.insert(Restriction::GivenFacts);
    }
    if !program.premises.fixed.is_empty() {
        restrictions.insert(Restriction::FixedInputs);
    }

    // A proof takes for granted that all expressions are well defined.
    let has_fallible_constant = program.premises.sizes.iter().any(|size| size.can_err);
    if has_fallible_constant || program.rules_with_initial().any(|rule| rule.can_err) {
        restrictions.insert(Restriction::NoRuntimeError);
    }
    let integer_inputs = inputs_with_integers(program);
    if !integer_inputs.is_empty() {
        restrictions.insert(Restriction::IntegerInputs(integer_inputs));
    }
    if has_unproved_law(program) {
        restrictions.insert(Restriction::TestedLaws);
    }
    restrictions
}

/// Returns the input relations that have a column with whose values rules compute.
fn inputs_with_integers(program: &Program) -> Vec<RelationId> {
    let inputs = program.relation_ids().filter(|&id| program.is_edb(id));
    inputs
        .filter(|id| !program.premises.fixed.contains(id) && program.integers[*id].contains(&true))
        .collect()
}

/// Returns whether a law of a declared lattice or function, such as associativity, has no proof.
fn has_unproved_law(program: &Program) -> bool {
    if program.lattices().any(|lattice| !lattice.is_proved()) {
        return true;
    }

    let mut exprs =
        program.rules_with_initial().flat_map(|rule| rule.exprs()).flat_map(Expr::subexpressions);
    exprs.any(|expr| matches!(expr, Expr::Apply(function, _) if function.has_unproved_law()))
}
