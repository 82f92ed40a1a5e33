//! The JSON object of `classify`, and the parts of it that other objects share.

use crate::json::polarity::{PolarityObject, polarity};
use crate::json::{SpanObject, TheoremObject, outputs};
use crate::keywords::{ClassName, ClassReason, EdbKind, LiteralSign, MeetingCause};
use classifier::channels::FeedingRules;
use classifier::outputs::confluent_outputs;
use classifier::{Analysis, order, strata};
use dedalus::program::{Program, RelationId, RelationKind, RuleKind};
use dedalus::source::SourceMap;
use schemars::JsonSchema;
use serde::Serialize;

/// The answer of `classify`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ClassificationObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `dedalus+`, `dedalus-s` or `dedalus`.
    pub class: ClassName,
    /// The class again, because it is the verdict of this command.
    pub verdict: ClassName,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The output relations.
    pub outputs: Vec<String>,
    /// The outputs that are confluent by their form alone: on any network, all fair runs with the
    /// same inputs and without faults agree on them.
    pub confluent_outputs: Vec<String>,
    /// The reasons why the program is not in a smaller class, in the order of the source.
    pub reasons: Vec<ReasonObject>,
    /// The theorem that makes every instance confluent, if one applies.
    pub theorem: Option<TheoremObject>,
    /// The kinds of the EDB relations. An answer for all instances assumes them.
    pub edb: Vec<EdbObject>,
    /// The relations of each stratum, from the lowest to the highest. Only deductive rules count.
    pub strata: Vec<Vec<String>>,
    /// The strata if rules with `@next` and `@async` count, too. `null` if there is a cycle through
    /// negation or aggregation.
    pub strata_of_all_rules: Option<Vec<Vec<String>>>,
    /// The literals whose truth depends on which messages have arrived.
    pub points_of_order: Vec<PointObject>,
    /// Rule bodies whose facts hold together only under some schedules.
    pub meetings: Vec<MeetingObject>,
    /// Whether the facts of every node stop changing in every fair run, as far as the analysis can
    /// tell.
    pub falls_quiet: bool,
    /// How the facts of each relation change over time.
    pub polarity: Vec<PolarityObject>,
    /// The number of rules.
    pub rules: RulesObject,
}

/// The number of rules of each kind, without facts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RulesObject {
    /// The number of deductive, inductive and async rules.
    pub total: usize,
    /// The number of rules without `@next` or `@async`.
    pub deductive: usize,
    /// The number of rules with `@next`. They include persistence rules that only keep facts of the
    /// first step, although these facts are treated as static.
    pub inductive: usize,
    /// The number of rules with `@async`.
    pub asynchronous: usize,
    /// The number of rules that only observe runs, for `never`, `pre` and `post`.
    pub observers: usize,
}

impl RulesObject {
    fn new(program: &Program) -> Self {
        let count =
            |kind: RuleKind| program.visible_rules().filter(|rule| rule.kind == kind).count();
        // Normalization has removed the persistence rule of each of these relations.
        let normalized = program.relations.iter().filter(|relation| relation.normalised).count();
        let deductive = count(RuleKind::Deductive);
        let inductive = count(RuleKind::Inductive) + normalized;
        let asynchronous = count(RuleKind::Async);
        let total = deductive + inductive + asynchronous;
        RulesObject {
            total,
            deductive,
            inductive,
            asynchronous,
            observers: program.observers.len(),
        }
    }
}

/// An EDB relation with its kind.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct EdbObject {
    /// The name of the relation.
    pub relation: String,
    /// `static` or `event`.
    pub kind: EdbKind,
}

/// A literal, rule or fact that keeps the program out of a class.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ReasonObject {
    /// The largest class that the program is not in because of this reason.
    pub keeps_out_of: ClassName,
    /// The kind of reason.
    pub kind: ClassReason,
    /// The relation that the reason is about.
    pub relation: String,
    /// An explanation, which is one sentence.
    pub message: String,
    /// A change that would remove the reason. `null` if none is known to be harmless.
    pub remedy: Option<String>,
    /// The place in the source.
    #[serde(flatten)]
    pub place: SpanObject,
}

/// An async rule whose messages affect a point of order.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ChannelObject {
    /// The relation of the messages.
    pub relation: String,
    /// The place of the rule's head.
    #[serde(flatten)]
    pub place: SpanObject,
}

/// A literal whose truth depends on which messages have arrived.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PointObject {
    /// The relation that the literal reads.
    pub relation: String,
    /// `positive`, `negated`, `aggregated` or `exact`.
    pub sign: LiteralSign,
    /// An explanation, which is one sentence.
    pub message: String,
    /// The place of the literal.
    #[serde(flatten)]
    pub place: SpanObject,
    /// The async rules whose messages affect the relation, at most eight.
    pub channels: Vec<ChannelObject>,
}

/// A rule body whose facts hold together only if their messages arrive in the right steps.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct MeetingObject {
    /// `same-channel` for two messages of one relation, `scratches` for messages of two relations,
    /// or `growing` for a message and facts that are kept.
    pub kind: MeetingCause,
    /// Whether the derived fact is kept after the step.
    pub remembered: bool,
    /// An explanation, which is one sentence.
    pub message: String,
    /// A change that would make the rule independent of the message order. `null` if none is known
    /// to be harmless.
    #[serde(rename = "guard")]
    pub remedy: Option<String>,
    /// The places of the literals that must hold together.
    pub literals: Vec<SpanObject>,
    /// The async rules that send these messages, at most eight.
    pub channels: Vec<ChannelObject>,
}

impl ClassificationObject {
    /// Creates the object for the answer of `classify`.
    pub fn new(
        files: Vec<String>,
        program: &Program,
        sources: &SourceMap,
        analysis: &Analysis,
    ) -> Self {
        let class = analysis.classification.class.into();
        let strata_of_all_rules = strata::of_all_rules(&analysis.dependencies)
            .map(|stratum_of| stratum_names(program, &strata::group(program, &stratum_of)));

        ClassificationObject {
            program: files,
            class,
            verdict: class,
            nodes: program.node_names(),
            outputs: outputs(program),
            confluent_outputs: program.relation_names(&confluent_outputs(program, analysis)),
            reasons: reasons(program, sources, analysis),
            theorem: analysis.theorem.map(TheoremObject::new),
            edb: edb(program),
            strata: stratum_names(program, &strata::by_stratum(program)),
            strata_of_all_rules,
            points_of_order: points(program, sources, analysis),
            meetings: meetings(program, sources, analysis),
            falls_quiet: analysis.always_stabilizes(),
            polarity: polarity(program, sources, analysis),
            rules: RulesObject::new(program),
        }
    }
}

/// Returns the EDB relations with their kinds, in the order of the program. Built-in relations are
/// left out.
pub(super) fn edb(program: &Program) -> Vec<EdbObject> {
    program
        .relations
        .iter()
        .filter(|relation| relation.is_edb() && !relation.builtin)
        .map(|relation| EdbObject {
            relation: relation.name.clone(),
            kind: if relation.kind == RelationKind::Event {
                EdbKind::Event
            } else {
                EdbKind::Static
            },
        })
        .collect()
}

fn stratum_names(program: &Program, strata: &[Vec<RelationId>]) -> Vec<Vec<String>> {
    strata.iter().map(|stratum| program.relation_names(stratum)).collect()
}

/// Returns the reasons why a program is not in a smaller class.
pub(super) fn reasons(
    program: &Program,
    sources: &SourceMap,
    analysis: &Analysis,
) -> Vec<ReasonObject> {
    analysis
        .classification
        .reasons
        .iter()
        .map(|reason| ReasonObject {
            keeps_out_of: reason.keeps_out_of.into(),
            kind: reason.kind.into(),
            relation: program.source_name(reason.relation).to_string(),
            message: reason.message.clone(),
            remedy: reason.remedy.clone(),
            place: SpanObject::new(sources, reason.span),
        })
        .collect()
}

/// Returns the points of order of a program.
pub(super) fn points(
    program: &Program,
    sources: &SourceMap,
    analysis: &Analysis,
) -> Vec<PointObject> {
    order::written_points(program, &analysis.points_of_order)
        .iter()
        .map(|point| PointObject {
            relation: program.source_name(point.relation).to_string(),
            sign: point.sign.into(),
            message: point.message.clone(),
            place: SpanObject::new(sources, point.span),
            channels: channels(program, sources, &point.channels),
        })
        .collect()
}

fn meetings(program: &Program, sources: &SourceMap, analysis: &Analysis) -> Vec<MeetingObject> {
    order::written_meetings(program, &analysis.meetings)
        .iter()
        .map(|meeting| MeetingObject {
            kind: meeting.kind.into(),
            remembered: meeting.remembered,
            message: meeting.message.clone(),
            remedy: meeting.guard.clone(),
            literals: meeting.literals.iter().map(|&span| SpanObject::new(sources, span)).collect(),
            channels: channels(program, sources, &meeting.channels),
        })
        .collect()
}

/// Returns the heads of async rules.
pub(super) fn channels(
    program: &Program,
    sources: &SourceMap,
    channels: &FeedingRules,
) -> Vec<ChannelObject> {
    channels
        .rules
        .iter()
        .map(|rule| {
            let head = &program.rules[*rule].head;
            ChannelObject {
                relation: program.source_name(head.relation).to_string(),
                place: SpanObject::new(sources, head.span),
            }
        })
        .collect()
}
