//! The conditions under which keys are independent. The [parent module](super) numbers them, and
//! has the argument.

use super::terms::{Equalities, KeyPosition, KeyTerm, Occurrence, is_plain_equation};
use classifier::faultless::is_faultless;
use dedalus::plant_bug;
use dedalus::program::{Expr, Program, PropertyKind, RelationId, RelationKind, Rule, RuleKind};
use explorer::liveness::monotonicity::retractable_relations;
use explorer::reduction::ReductionBug;

/// How the facts of a relation are divided among the parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Division {
    /// Every part has all facts.
    Shared,
    /// Each fact is in the part of its key.
    Keyed(KeyPosition),
    /// Each fact is in some part.
    Pooled,
}

/// A division for each relation.
pub(super) type Partition = Vec<Division>;

/// A rule, in the form in which we compare its keys.
pub(super) struct KeyedRule<'p> {
    pub rule: &'p Rule,
    pub head: Occurrence,
    positive: Vec<Occurrence>,
    negative: Vec<Occurrence>,
    /// What all conditions of the rule imply.
    pub equalities: Equalities,
    /// What those conditions imply that come before the first possible runtime error.
    early_equalities: Equalities,
    mutation: Option<ReductionBug>,
}

impl<'p> KeyedRule<'p> {
    fn new(
        rule: &'p Rule,
        is_observer: bool,
        can_fail: bool,
        mutation: Option<ReductionBug>,
    ) -> Self {
        plant_bug!(mutation, ReductionBug::KeysHideErrors, can_fail = false);
        let is_safe = |condition: &&_| !can_fail || is_plain_equation(condition);
        let safe_count = rule.conditions.iter().take_while(is_safe).count();

        let skipped = usize::from(is_observer);
        let positive = rule.positive.iter().map(|atom| Occurrence::of_atom(atom, skipped));
        let negative = rule.negative.iter().map(|atom| Occurrence::of_negated_atom(atom, skipped));
        KeyedRule {
            rule,
            head: Occurrence::of_head(&rule.head, skipped),
            positive: positive.collect(),
            negative: negative.collect(),
            equalities: Equalities::new(&rule.conditions),
            early_equalities: Equalities::new(&rule.conditions[..safe_count]),
            mutation,
        }
    }

    pub(super) fn body(&self) -> impl Iterator<Item = &Occurrence> {
        self.positive.iter().chain(&self.negative)
    }

    /// Returns the first keyed atom, or else the head if that is keyed, with its position.
    fn first_keyed(&self, partition: &Partition) -> Option<(&Occurrence, KeyPosition)> {
        keyed(self.body().chain([&self.head]), partition).next()
    }

    /// Returns the key of a binding, if the rule has one and names it.
    pub(super) fn key(&self, partition: &Partition) -> Option<KeyTerm> {
        let (occurrence, position) = self.first_keyed(partition)?;
        occurrence.term_at(position)
    }

    /// Returns whether the rule gets its key from shared facts, so that a part has to test it.
    pub(super) fn is_source(&self, partition: &Partition) -> bool {
        self.first_keyed(partition).is_some()
            && keyed(self.positive.iter(), partition).next().is_none()
    }

    /// Returns an expression for the key of a binding, if the rule has one.
    pub(super) fn key_expr(&self, partition: &Partition) -> Option<Expr> {
        let (occurrence, position) = self.first_keyed(partition)?;
        occurrence.expr_at(position)
    }

    pub(super) fn reads_only_shared(&self, partition: &Partition) -> bool {
        self.body().all(|atom| partition[atom.relation] == Division::Shared)
    }

    /// Tests conditions 1 to 3.
    pub(super) fn fits(&self, partition: &Partition) -> bool {
        let head = partition[self.head.relation];
        if head == Division::Shared {
            plant_bug!(
                self.mutation,
                ReductionBug::KeysLeak,
                if self.head.columns.is_empty() {
                    return true;
                }
            );
            return self.reads_only_shared(partition);
        }

        let is_aggregated = self.rule.head.is_aggregated();
        plant_bug!(self.mutation, ReductionBug::KeysAggregated, is_aggregated = false);
        if head == Division::Pooled && is_aggregated {
            return false;
        }

        let is_pooled = |atom: &Occurrence| partition[atom.relation] == Division::Pooled;
        if self.body().any(is_pooled) {
            plant_bug!(self.mutation, ReductionBug::KeysPooled, return true);
            let divided = self.body().filter(|atom| partition[atom.relation] != Division::Shared);
            return head == Division::Pooled
                && divided.count() == 1
                && self.positive.iter().any(is_pooled);
        }

        let negative = &self.negative[..];
        plant_bug!(self.mutation, ReductionBug::KeysNegated, negative = &negative[..0]);
        plant_bug!(self.mutation, ReductionBug::KeysJoined, return true);
        let all = self.positive.iter().chain(negative).chain([&self.head]);
        have_one_key(all, partition, &self.equalities)
            && have_one_key(self.positive.iter(), partition, &self.early_equalities)
    }
}

/// Iterates over the occurrences of keyed relations, each with the position of its key.
fn keyed<'o>(
    occurrences: impl Iterator<Item = &'o Occurrence>,
    partition: &Partition,
) -> impl Iterator<Item = (&'o Occurrence, KeyPosition)> {
    occurrences.filter_map(|occurrence| match partition[occurrence.relation] {
        Division::Keyed(position) => Some((occurrence, position)),
        Division::Shared | Division::Pooled => None,
    })
}

fn have_one_key<'o>(
    occurrences: impl Iterator<Item = &'o Occurrence>,
    partition: &Partition,
    equalities: &Equalities,
) -> bool {
    let mut keys = keyed(occurrences, partition).map(|(atom, position)| atom.term_at(position));
    let Some(first) = keys.next() else { return true };
    keys.all(|key| equalities.are_equal(first, key))
}

/// Returns for each relation whether conditions 3 and 5 allow the ways in which it is kept, sent
/// and compared, should it be pooled.
fn poolable_relations(
    program: &Program,
    choices: &[RelationId],
    mutation: Option<ReductionBug>,
) -> Vec<bool> {
    let mut is_poolable = vec![true; program.relations.len()];
    let is_observed = program.cone_of_influence(program.property_relations());
    for rule in program.rules_and_observers().filter(|rule| rule.kind != RuleKind::Deductive) {
        let head = rule.head.relation;
        let is_passed_on = rule.kind == RuleKind::Inductive || program.is_message(head);
        plant_bug!(mutation, ReductionBug::KeysInputs, is_passed_on = true);
        is_poolable[head] &= is_passed_on && !is_observed[head] && !program.is_observer(head);
    }

    for &output in &program.outputs {
        let is_kept = program.rules_deriving(output).any(Rule::is_exact_persistence);
        plant_bug!(mutation, ReductionBug::KeysOutputs, is_kept = true);
        let is_choice = choices.contains(&output);
        plant_bug!(mutation, ReductionBug::KeysChoices, is_choice = false);
        is_poolable[output] &= is_kept && !is_choice;
    }
    is_poolable
}

/// Tests the partitions of one program.
pub(super) struct KeyConditions<'p> {
    pub program: &'p Program,
    /// In the order of [`Program::rules_and_observers`].
    pub rules: Vec<KeyedRule<'p>>,
    /// For each relation, whether snapshots show it, and an arrival can make its facts false.
    may_flicker: Vec<bool>,
    /// See [`poolable_relations`].
    is_poolable: Vec<bool>,
    mutation: Option<ReductionBug>,
}

impl<'p> KeyConditions<'p> {
    pub(super) fn new(
        program: &'p Program,
        choices: &[RelationId],
        mutation: Option<ReductionBug>,
    ) -> Self {
        let may_fail = !is_faultless(program);
        let rules = program.rules_and_observers().enumerate().map(|(index, rule)| {
            let is_observer = index >= program.rules.len();
            KeyedRule::new(rule, is_observer, may_fail && rule.can_err, mutation)
        });

        let global = program.global_properties();
        let observed = program.observers.iter().flat_map(Rule::reads);
        let is_retractable = retractable_relations(program);
        let mut may_flicker = vec![false; program.relations.len()];
        for relation in global.map(|property| property.relation).chain(observed) {
            may_flicker[relation] = is_retractable[relation] && !program.is_event(relation);
        }

        let is_poolable = poolable_relations(program, choices, mutation);
        KeyConditions { program, rules: rules.collect(), may_flicker, is_poolable, mutation }
    }

    /// Tests conditions 4 and 5 for one relation.
    pub(super) fn allows(&self, id: RelationId, division: Division) -> bool {
        let program = self.program;
        let relation = program.relation(id);
        let must_finally_hold = program
            .properties
            .iter()
            .any(|property| property.relation == id && property.kind == PropertyKind::Finally);

        match division {
            Division::Shared => true,
            _ if relation.kind == RelationKind::Static || must_finally_hold => false,
            Division::Keyed(position) => {
                plant_bug!(self.mutation, ReductionBug::KeysMerged, return true);
                position.column + usize::from(relation.lattice.is_some()) < relation.arity
            }
            Division::Pooled => {
                let may_flicker = self.may_flicker[id];
                plant_bug!(self.mutation, ReductionBug::KeysFlicker, may_flicker = false);
                relation.lattice.is_none() && self.is_poolable[id] && !may_flicker
            }
        }
    }

    /// Tests all conditions.
    pub(super) fn are_met(&self, partition: &Partition) -> bool {
        let can_test_key =
            |rule: &KeyedRule<'_>| !rule.is_source(partition) || rule.key_expr(partition).is_some();

        self.rules.iter().all(|rule| rule.fits(partition) && can_test_key(rule))
            && RelationId::enumerate(partition).all(|(id, &division)| self.allows(id, division))
            && self.environment_fits(partition)
    }

    /// Tests condition 6.
    fn environment_fits(&self, partition: &Partition) -> bool {
        let environment = &self.program.environment;
        let do_inputs_fit =
            environment.inputs.iter().all(|rule| partition[rule.offer] == partition[rule.relation]);
        plant_bug!(self.mutation, ReductionBug::KeysCancel, return do_inputs_fit);

        do_inputs_fit
            && environment.cancellations.iter().all(|rule| match partition[rule.helper] {
                Division::Shared => true,
                Division::Keyed(position) => {
                    let column = rule.columns[position.column];
                    partition[rule.timer] == Division::Keyed(KeyPosition { column, ..position })
                }
                Division::Pooled => false,
            })
    }
}
