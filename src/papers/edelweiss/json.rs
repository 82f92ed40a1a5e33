//! The JSON object of `reclaim`.

use crate::clause::TextAtom;
use crate::keywords::{KeptReason, ReclaimVerdict};
use crate::question::{ReclaimChecks, ReclaimedProgram, compared_relations};
use crate::select::Auxiliary;
use crate::storage::StorageUse;
use crate::view::{KeptRelation, ReclaimCase};
use dedalus::program::{Program, Property, RuleKind};
use questions::json::{SpanObject, instance_assumptions};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

/// The answer of `reclaim`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ReclaimObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `derived` if some logs lose entries, `nothing` if none can, `violated` if the program does
    /// not keep a declared `key` or `seal` or if only the new one fails with a restart,
    /// `vacuous` if no log ever has an entry, or `inconclusive` if a limit stopped a check.
    pub verdict: ReclaimVerdict,
    /// `bound:` and the limit that stopped a check. `null` if there is none.
    pub basis: Option<String>,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The relations whose permanently true facts are compared.
    pub outputs: Vec<String>,
    /// The restrictions on the runs that were considered, such as `drift 2`.
    pub assumptions: Vec<String>,
    /// The new program. `null` if there is none.
    pub text: Option<String>,
    /// The numbers of rules.
    pub rules: RuleCountsObject,
    /// The logs that lose entries.
    pub freed: Vec<FreedObject>,
    /// The relations that keep their facts.
    pub kept: Vec<KeptObject>,
    /// The messages that rules send from the logs.
    pub channels: Vec<ReclaimedChannelObject>,
    /// The declared keys and seals.
    pub declarations: Vec<DeclarationObject>,
    /// The number of stored facts. `null` if it was not measured.
    pub storage: Option<StorageObject>,
    /// The relations of the new program that only grow, besides outputs. If there is none, live
    /// data bounds the storage.
    pub grows: Vec<String>,
    /// The comparison of the programs. `null` if there was none.
    pub recheck: Option<ReclaimCheckObject>,
}

/// The numbers of rules.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "RulesObject")]
pub struct RuleCountsObject {
    /// In the program before.
    pub before: usize,
    /// In the new program.
    pub after: usize,
}

/// A log that loses entries.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FreedObject {
    /// The log.
    pub relation: String,
    /// The number of conditions under which an entry stays.
    pub uses: usize,
    /// Whether the identifiers of its former entries are stored as ranges.
    pub ranges: bool,
}

/// A relation that keeps its facts.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct KeptObject {
    /// The relation.
    pub relation: String,
    /// Why it keeps them.
    pub reason: KeptReason,
    /// The rule that carries its facts on.
    #[serde(flatten)]
    pub place: SpanObject,
    /// The reason in words, and what the author can do.
    pub help: String,
}

/// A relation of messages.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ReclaimedChannelObject {
    /// The relation.
    pub relation: String,
    /// Whether the new program acknowledges the messages.
    pub acknowledged: bool,
}

/// A declared `key` or `seal`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DeclarationObject {
    /// The declaration, without its columns.
    pub text: String,
    /// Whether it holds in all runs. `null` if a limit stopped the check.
    pub holds: Option<bool>,
    /// A run that breaks it.
    pub schedule: Option<String>,
}

/// The number of stored facts.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct StorageObject {
    /// In the program before. `null` if it has too many states, and no simulated run repeats
    /// itself.
    pub before: Option<StoredObject>,
    /// In the new program.
    pub after: Option<StoredObject>,
}

/// The number of stored facts of a program, over all nodes and without outputs.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct StoredObject {
    /// The greatest number in a state that a fair run passes forever.
    pub end: usize,
    /// The greatest number in any state.
    pub peak: usize,
    /// Whether all runs were searched. Otherwise, the numbers are those of some simulated runs.
    pub peak_exact: bool,
    /// The greatest number for each relation, in a state that a fair run passes forever.
    pub relations: BTreeMap<String, usize>,
}

/// The comparison of the programs before and after.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ReclaimCheckObject {
    /// Whether they have the same outcomes: `same` or `inconclusive`.
    pub outputs: &'static str,
    /// The number of ultimate models of the new program.
    pub models: usize,
    /// If `outputs` is `inconclusive` and a `may` rule has no limit: the programs agree in all runs
    /// with at most this many inputs of each such relation.
    pub agrees_up_to: Option<u32>,
    /// `same` if the new program has no other outcomes with the requested faults, or
    /// `inconclusive`. `null` if this was not checked.
    pub faults: Option<&'static str>,
}

impl ReclaimObject {
    /// Creates the object for an answer of `reclaim`.
    pub fn new(case: &ReclaimCase<'_>) -> Self {
        let answer = case.answer;
        let written = &answer.written;
        let promises = case
            .program
            .properties
            .iter()
            .filter(|property| written.must_check(case.program, property));
        ReclaimObject {
            program: case.files.to_vec(),
            verdict: answer.verdict(),
            basis: answer.bound.map(|bound| format!("bound:{bound}")),
            nodes: case.program.node_names(),
            outputs: compared_relations(case.program, &written.relations),
            assumptions: instance_assumptions(case.program, case.sources),
            text: answer.text(),
            rules: RuleCountsObject { before: written.rules_before, after: written.rules_after },
            freed: freed_objects(written),
            kept: case.kept().into_iter().map(|kept| kept_object(case, kept)).collect(),
            channels: channel_objects(written),
            declarations: promises.map(|promise| declaration_object(case, promise)).collect(),
            storage: storage_object(case),
            grows: written.grows.clone(),
            recheck: answer.checks.as_ref().map(check_object),
        }
    }
}

fn freed_objects(written: &ReclaimedProgram) -> Vec<FreedObject> {
    let objects = written.plan.freed.iter().map(|(relation, uses)| FreedObject {
        relation: relation.clone(),
        uses: uses.len(),
        ranges: written.ranges.iter().any(|name| Auxiliary::Seen.has_name(relation, name)),
    });
    objects.collect()
}

fn kept_object(case: &ReclaimCase<'_>, kept: KeptRelation<'_>) -> KeptObject {
    KeptObject {
        relation: kept.relation.to_string(),
        reason: kept.reason.keyword(),
        place: SpanObject::new(case.sources, kept.span),
        help: kept.why_and_help(),
    }
}

fn declaration_object(case: &ReclaimCase<'_>, promise: &Property) -> DeclarationObject {
    let answer = case.answer;
    let violation =
        answer.broken.iter().find(|violation| violation.property.relation == promise.relation);
    // The programs are compared only after all keys and seals have passed their check.
    let all_promises_hold =
        answer.checks.is_some() || (answer.broken.is_empty() && answer.bound.is_none());
    DeclarationObject {
        text: case.program.show_property(promise),
        holds: match violation {
            Some(_) => Some(false),
            None if all_promises_hold => Some(true),
            None => None,
        },
        schedule: violation.map(|violation| violation.schedule.show(case.program)),
    }
}

fn storage_object(case: &ReclaimCase<'_>) -> Option<StorageObject> {
    if case.answer.written.plan.freed.is_empty() {
        return None;
    }
    let object = |stored: &StorageUse| StoredObject {
        end: stored.end,
        peak: stored.peak,
        peak_exact: stored.is_exact,
        relations: by_source_name(case.program, &stored.relations),
    };
    Some(StorageObject {
        before: case.answer.storage_before.as_ref().map(object),
        after: case.answer.storage_after.as_ref().map(object),
    })
}

/// Counts the facts of each helper toward the relation that it serves.
fn by_source_name(program: &Program, counts: &BTreeMap<String, usize>) -> BTreeMap<String, usize> {
    let mut merged = BTreeMap::new();
    for (name, count) in counts {
        let name = program.relation_named(name).map_or(name.as_str(), |id| program.source_name(id));
        *merged.entry(name.to_string()).or_default() += count;
    }
    merged
}

fn check_object(checks: &ReclaimChecks) -> ReclaimCheckObject {
    ReclaimCheckObject {
        outputs: checks.outputs.comparison.verdict().name(),
        models: checks.outputs.models,
        agrees_up_to: checks.outputs.agrees_up_to,
        faults: checks.faults.first().map(|(_, compared)| compared.comparison.verdict().name()),
    }
}

/// Returns the relations of messages that read a stored relation, with whether they are
/// acknowledged.
fn channel_objects(written: &ReclaimedProgram) -> Vec<ReclaimedChannelObject> {
    let is_carried = |atom: &TextAtom| written.relations.relation(&atom.relation).carrier.is_some();
    let mut channels: BTreeMap<&String, bool> = BTreeMap::new();
    for (index, clause) in written.relations.clauses().enumerate() {
        let sets_timer = written.relations.relation(&clause.head.relation).is_timer;
        if clause.kind == RuleKind::Async && !sets_timer && clause.positive().any(is_carried) {
            let is_acknowledged = channels.entry(&clause.head.relation).or_default();
            if written.plan.acknowledged.contains_key(&index) {
                *is_acknowledged = true;
            }
        }
    }

    let object = |(relation, acknowledged): (&String, bool)| ReclaimedChannelObject {
        relation: relation.clone(),
        acknowledged,
    };
    channels.into_iter().map(object).collect()
}
