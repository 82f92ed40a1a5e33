//! How the facts of each relation change over time, for `classify` and `prove`.

use crate::json::SpanObject;
use crate::keywords::{OutputStanding, SpoilerCause};
use classifier::Analysis;
use classifier::polarity::Settling;
use dedalus::program::{Program, RelationId};
use dedalus::source::SourceMap;
use schemars::JsonSchema;
use serde::Serialize;

/// How the facts of a relation change over time.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PolarityObject {
    /// The name of the relation.
    pub relation: String,
    /// Properties of each fact in every fair run of every instance. `up`: once it holds, it holds
    /// at all later steps. `down`: once it does not hold, it never holds again. `timed`: the step
    /// number determines whether it holds. `occurs`: it holds at some step in every fair run or in
    /// none.
    pub flags: Vec<&'static str>,
    /// Whether the permanently true facts are the same in all fair runs, and why. `flagged`: the
    /// relation has a flag. `ends`: its facts hold at finitely many steps only. `settles`: from
    /// some step on, its facts are a function of the step number. `open`: this is not known.
    pub standing: OutputStanding,
    /// The rule that may prevent this. `null` unless `standing` is `open`.
    pub spoiler: Option<SpoilerObject>,
}

/// A rule that may keep a relation from having the same permanently true facts in all fair runs.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct SpoilerObject {
    /// The kind of problem: `latch`, `unkept`, `cycle` or `counter`.
    pub cause: SpoilerCause,
    /// The relation that the rule derives.
    pub relation: String,
    /// An explanation, which is one sentence.
    pub message: String,
    /// The place of the rule's head.
    #[serde(flatten)]
    pub place: SpanObject,
    /// The literals of the rule whose truth may depend on the order of deliveries.
    pub literals: Vec<SpanObject>,
}

/// Returns an object for each relation that is part of a node's state, in the order of the program.
pub fn polarity(
    program: &Program,
    sources: &SourceMap,
    analysis: &Analysis,
) -> Vec<PolarityObject> {
    match &analysis.any_size {
        Some(Ok(general)) => return polarity(&general.program, sources, &general.analysis),
        // Nothing is known about other sizes.
        Some(Err(_)) => return Vec::new(),
        None => {}
    }

    let is_written =
        |&id: &RelationId| !program.is_helper(id) && program.size_constant(id).is_none();
    let ids = program.relation_ids().filter(is_written);
    ids.filter_map(|id| PolarityObject::new(program, sources, analysis, id)).collect()
}

impl PolarityObject {
    /// Creates the object of a relation. Returns `None` if the relation is not part of a node's
    /// state.
    pub fn new(
        program: &Program,
        sources: &SourceMap,
        analysis: &Analysis,
        id: RelationId,
    ) -> Option<Self> {
        let (standing, spoiler) = match analysis.polarity.standing(id) {
            Settling::Observed => return None,
            Settling::Flagged => (OutputStanding::Flagged, None),
            Settling::Ends => (OutputStanding::Ends, None),
            Settling::Settles => (OutputStanding::Settles, None),
            Settling::Open(spoiler) => (OutputStanding::Open, Some(spoiler)),
        };
        if program.relation(id).builtin {
            return None;
        }

        let place = |span| SpanObject::new(sources, span);
        let spoiler = spoiler.map(|spoiler| SpoilerObject {
            cause: spoiler.cause.into(),
            relation: program.source_name(spoiler.relation).to_string(),
            message: spoiler.message(program),
            place: place(program.rules[spoiler.rule].head.span),
            literals: spoiler.literals.iter().copied().map(place).collect(),
        });
        Some(PolarityObject {
            relation: program.relation(id).name.clone(),
            flags: analysis.polarity.flags(id).names(),
            standing,
            spoiler,
        })
    }
}
