//! Tests the *side conditions* of a proof: what it takes from the static analysis of the rules
//! without proving it, such as that a relation never loses a fact.

use crate::confluence::arguments::trusts_polarity;
use crate::context::{Context, ProofTask};
use crate::instances::trace::{MAX_ROUNDS, RandomRun, agree, facts_of};
use crate::translate::PredicateId;
use classifier::polarity::Settling;
use dedalus::program::{Program, RelationId};
use semantics::StepRecord;
use std::collections::BTreeSet;

/// What a proof takes for granted about a relation. [`Self::describe`] spells out each variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SideCondition {
    Grows,
    Shrinks,
    SameAtEachStep,
    SameFactsOccur,
    Settles,
    EventuallyEmpty,
    Finite,
}

type SideConditions = BTreeSet<(RelationId, SideCondition)>;

/// Returns the conditions that a proof of a task may rest on. `context` is `None` if the proof uses
/// the analysis alone.
pub(super) fn assumed_by(task: ProofTask<'_>, context: Option<&Context<'_>>) -> SideConditions {
    let program = task.program;
    let mut conditions = SideConditions::new();
    if trusts_polarity(program, &task.analysis.polarity) {
        add_from_analysis(task, &mut conditions);
    }
    if let Some(context) = context {
        add_from_translation(context, &mut conditions);
    }

    // Confluence is a conclusion and not an assumption, but it can be tested in the same way.
    let compares_all_runs =
        task.outcome && program.choices.is_empty() && !program.compares_inputs();
    if compares_all_runs {
        conditions.extend(program.outputs.iter().map(|&output| (output, SideCondition::Settles)));
    }

    // No proof of `never` needs a relation to be finite.
    let has_liveness_goal =
        task.properties.iter().any(|&index| program.properties[index].kind.is_eventual());
    if !task.outcome && !has_liveness_goal {
        conditions.retain(|(_, condition)| *condition != SideCondition::Finite);
    }
    conditions
}

fn add_from_analysis(
    ProofTask { program, analysis, .. }: ProofTask<'_>,
    conditions: &mut SideConditions,
) {
    let counting_rules = analysis.counters.iter().map(|counter| &program.rules[counter.rule]);
    let depends_on_counter =
        analysis.dependencies.depending_on(counting_rules.map(|rule| rule.head.relation));

    for relation in (0..program.relations.len() as u32).map(RelationId) {
        let flags = analysis.polarity.flags(relation);
        let standing = analysis.polarity.standing(relation);
        // The intermediate values of a lattice column depend on which messages arrive together, so
        // `occurs` is only about the values that are merged into it.
        let has_lattice = program.relation(relation).lattice.is_some();
        for (condition, is_claimed) in [
            (SideCondition::Grows, flags.up),
            (SideCondition::Shrinks, flags.down),
            (SideCondition::SameAtEachStep, flags.timed),
            (SideCondition::SameFactsOccur, flags.occurs && !has_lattice),
            (SideCondition::Settles, standing.settles()),
            (SideCondition::EventuallyEmpty, *standing == Settling::Ends),
            (SideCondition::Finite, !depends_on_counter[relation]),
        ] {
            if is_claimed {
                conditions.insert((relation, condition));
            }
        }
    }
}

/// Adds the conditions that decide which axiom schemas apply to each relation.
fn add_from_translation(context: &Context<'_>, conditions: &mut SideConditions) {
    let brief = context.rules.brief_predicates();
    for predicate in PredicateId::range(context.program.relations.len()) {
        for (condition, is_claimed) in [
            (SideCondition::Grows, context.structure.grows[predicate]),
            (SideCondition::SameAtEachStep, context.structure.is_deterministic[predicate]),
            (SideCondition::EventuallyEmpty, brief.contains(&predicate)),
            (SideCondition::Finite, context.structure.is_finite[predicate]),
        ] {
            if is_claimed {
                conditions.insert((RelationId(predicate.0), condition));
            }
        }
    }
}

impl SideCondition {
    /// Returns the rest of a sentence that starts with the name of a relation.
    pub(super) fn describe(self) -> String {
        match self {
            Self::Grows => "never loses a fact".to_string(),
            Self::Shrinks => "never gains a fact".to_string(),
            Self::SameAtEachStep => "has the same facts at the same steps in all runs".to_string(),
            Self::SameFactsOccur => "has the same facts at some time in all fair runs".to_string(),
            Self::Settles => "ends up the same in all fair runs".to_string(),
            Self::EventuallyEmpty => "is eventually empty".to_string(),
            Self::Finite => format!("is finite, and stops growing within {MAX_ROUNDS} steps"),
        }
    }

    /// Returns false if two runs of an instance refute the condition for a relation.
    pub(super) fn is_consistent_with(
        self,
        instance: &Program,
        relation: RelationId,
        traces: &[RandomRun; 2],
    ) -> bool {
        let mut successive = traces.iter().flat_map(RandomRun::successive_steps);
        match self {
            Self::Grows => {
                successive.all(|(earlier, later)| subsumes(instance, relation, later, earlier))
            }
            Self::Shrinks => {
                successive.all(|(earlier, later)| subsumes(instance, relation, earlier, later))
            }
            Self::SameAtEachStep => instance.node_ids().all(|node| {
                let mut pairs = traces[0].steps_of(node).zip(traces[1].steps_of(node));
                pairs.all(|(left, right)| facts_of(left, relation).eq(facts_of(right, relation)))
            }),
            Self::SameFactsOccur => agree(traces, relation, RandomRun::occurring),
            Self::Settles => agree(traces, relation, RandomRun::ultimate),
            Self::EventuallyEmpty => {
                let mut steps_in_cycles = traces.iter().filter_map(RandomRun::repeated).flatten();
                steps_in_cycles.all(|record| facts_of(record, relation).next().is_none())
            }
            Self::Finite => traces.iter().all(|trace| trace.growing != Some(relation)),
        }
    }
}

/// Whether `larger` has each fact of a relation that `smaller` has, or one with a greater value in
/// its lattice column.
fn subsumes(
    instance: &Program,
    relation: RelationId,
    larger: &StepRecord,
    smaller: &StepRecord,
) -> bool {
    facts_of(smaller, relation).all(|fact| {
        larger.derived.contains(fact)
            || facts_of(larger, relation).any(|above| instance.is_below(fact, above))
    })
}
