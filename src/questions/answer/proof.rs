//! The JSON object of `prove`.

use crate::answer::semantic::SemanticObject;
use crate::answer::{
    DiagnosticObject, EdbObject, InstancesObject, PolarityObject, SCHEMA, Statistics, TheoremObject, classification,
    nodes, outputs, polarity, witness,
};
use crate::prove::proof::Proof;
use crate::prove::question::Outcome;
use report::words::shown;
use schemars::JsonSchema;
use serde::Serialize;
use witness::file::WitnessObject;

/// The answer of `prove`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ProofObject {
    /// The version of the format, 1.
    #[schemars(extend("const" = 1))]
    pub schema: u32,
    /// `prove`.
    #[schemars(extend("const" = "prove"))]
    pub command: &'static str,
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `dedalus+`, `dedalus-s` or `dedalus`.
    #[schemars(extend("enum" = ["dedalus+", "dedalus-s", "dedalus"]))]
    pub class: &'static str,
    /// `confluent` if this was proved for all instances. `diffluent` if the program's own instance or a small one is a
    /// counterexample. Otherwise `inconclusive`.
    #[schemars(extend("enum" = ["confluent", "diffluent", "inconclusive"]))]
    pub verdict: &'static str,
    /// `all-instances` with a proof, `this-instance` with a counterexample, and otherwise `bounded`.
    #[schemars(extend("enum" = ["all-instances", "this-instance", "bounded"]))]
    pub scope: &'static str,
    /// `theorem:<name>`, `proof:<name>`, `explored`, or `bound:proof` if no theorem or proof was found.
    #[schemars(regex(pattern = "^(theorem:.+|proof:.+|explored|bound:.+)$"))]
    pub basis: String,
    /// The nodes of the network. If a small instance is the counterexample, these are its nodes.
    pub nodes: Vec<String>,
    /// The output relations.
    pub outputs: Vec<String>,
    /// The facts that are permanently true in some fair runs of the instance, but not in others. `null` if they were
    /// not computed.
    pub contested: Option<Vec<String>>,
    /// Two runs of the instance with different outcomes.
    pub witness: Option<WitnessObject>,
    /// Warnings.
    pub diagnostics: Vec<DiagnosticObject>,
    /// The costs of the answer.
    pub statistics: Statistics,
    /// The theorem that proves the program, if there is one.
    pub theorem: Option<TheoremObject>,
    /// The attempts to prove the program from the meaning of its rules. `null` if the form of the rules was sufficient.
    pub proof: Option<SemanticObject>,
    /// Whether the program's own instance is confluent. `null` if it was not explored completely.
    pub instance_confluent: Option<bool>,
    /// The small instances that were searched for a counterexample. `null` if none were searched.
    pub instances: Option<InstancesObject>,
    /// The limit that ended this search, or the search of one of these instances. `null` if no limit was reached.
    pub instances_bound: Option<String>,
    /// The small instance that is the counterexample, as a text for `--instance`. `contested` and `witness` refer to
    /// it.
    pub instance: Option<String>,
    /// The kinds of the EDB relations. A proof for all instances assumes them.
    pub edb: Vec<EdbObject>,
    /// Additional assumptions about instances. Each one is a sentence.
    pub assumptions: Vec<String>,
    /// How the facts of each relation change over time, including what was proved.
    pub polarity: Vec<PolarityObject>,
}

impl ProofObject {
    /// Creates the object for the answer of `prove`.
    pub fn new(proof: &Proof<'_>, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> Self {
        let Proof { program, analysis, sources, outcome, .. } = *proof;
        let case = proof.case();
        let refuted = case.as_ref().filter(|case| case.answer.witness.is_some());
        ProofObject {
            schema: SCHEMA,
            command: "prove",
            program: proof.files.to_vec(),
            class: analysis.classification.class.name(),
            verdict: proof.verdict().name(),
            scope: proof.scope().name(),
            basis: proof.basis(),
            nodes: nodes(case.as_ref().map_or(program, |case| case.program)),
            outputs: outputs(program),
            contested: refuted.map(|case| shown(case.program, &case.answer.findings.contested)),
            witness: case.as_ref().and_then(witness),
            diagnostics,
            statistics,
            theorem: match outcome {
                Outcome::Proved(theorem) => {
                    Some(TheoremObject { name: theorem.name, source: theorem.source, argument: theorem.argument })
                }
                _ => None,
            },
            proof: proof.semantic.map(|semantic| SemanticObject::new(program, sources, semantic, proof)),
            instance_confluent: proof.confluence(),
            instances: proof.small.map(|small| InstancesObject::new(small.searched)),
            instances_bound: proof.small.and_then(|small| small.cut).map(|bound| bound.to_string()),
            instance: proof.refuting().map(|one| one.text.clone()),
            edb: classification::edb(program),
            assumptions: proof.assumptions(),
            polarity: polarity::polarity(program, sources, &proof.known()),
        }
    }
}
