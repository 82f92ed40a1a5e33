//! The JSON object of `prove`.

use crate::json::{
    CoverageObject, EdbObject, PolarityObject, TheoremObject, classification, invariants, outputs,
    polarity, witness,
};
use crate::keywords::ClassName;
use crate::prove::proof::{ProveCase, covered_faults};
use crate::prove::view::next;
use crate::view::hypotheses::Hypotheses;
use crate::view::scope;
use prover::{HintStatus, ProofStatus, Remark};
use render::words::show_facts;
use schemars::JsonSchema;
use serde::Serialize;
use verify::other_instances::SuggestedAssumption;
use verify::{Goal, Scope, Verdict};
use witness::file::{InvariantObject, WitnessObject};

/// The answer of `prove`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ProofObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `dedalus+`, `dedalus-s` or `dedalus`.
    pub class: ClassName,
    /// `confluent` or `holds` if all goals were proved for all instances, or `vacuous` if one of
    /// them was not put to the test. `diffluent` or `violated` if the program's own instance or a
    /// small one is a counterexample. Otherwise `inconclusive`.
    pub verdict: Verdict,
    /// `all-instances` with a proof, `this-instance` with a counterexample, and otherwise
    /// `bounded`.
    pub scope: Scope,
    /// `theorem:<name>`, `proof:<rules>`, `explored`, `bound:proof` if no theorem or proof was
    /// found, or the limit that ended the work.
    #[schemars(regex(pattern = "^(theorem:.+|proof:.+|explored|bound:.+)$"))]
    pub basis: String,
    /// The nodes of the network. If a small instance is the counterexample, these are its nodes.
    pub nodes: Vec<String>,
    /// The values of the unknown inputs in the program's own instance, as a text for `--valuation`.
    /// `null` if it has none.
    pub valuation: Option<String>,
    /// The output relations.
    pub outputs: Vec<String>,
    /// The facts that are permanently true in some fair runs of the instance, but not in others.
    /// `null` if they were not computed.
    pub contested: Option<Vec<String>>,
    /// Two runs of the instance with different outcomes.
    pub witness: Option<WitnessObject>,
    /// The answer for each property and all instances, in the order of the declarations.
    pub invariants: Vec<InvariantObject>,
    /// The result for each lemma that only proofs read, in the order of the declarations.
    pub hints: Vec<HintObject>,
    /// What the proved ones among them assume, in addition to `assumptions`.
    pub hint_assumptions: Vec<String>,
    /// Whether all instances are confluent. `null` if this is open, or if the program does not ask.
    pub confluent: Option<bool>,
    /// The theorem that proves the program, if there is one.
    pub theorem: Option<TheoremObject>,
    /// What the axioms about runs have shown, for each goal for which they were tried.
    pub goals: Vec<GoalObject>,
    /// The lemmas that were guessed and proved on the way to a goal that stays open. If there are
    /// none, the field is absent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub drafted: Vec<String>,
    /// Whether the prover gave up at its limit on work, so that a greater `--effort` may help.
    pub effort_exhausted: bool,
    /// Whether the program's own instance is confluent. `null` if it was not explored completely.
    pub instance_confluent: Option<bool>,
    /// The small instance that is the counterexample, as a text for `--instance`. `contested` and
    /// `witness` refer to it.
    pub instance: Option<String>,
    /// The constants that size the roles of this instance, as texts for `--const` such as `n=4`.
    pub instance_constants: Vec<String>,
    /// Assumptions that the program's own instance satisfies, and that exclude the small instances
    /// which were found to fail.
    pub suggestions: Vec<SuggestionObject>,
    /// Whether they also exclude `instance`. If they do not, that is probably a real bug.
    pub instance_excluded: bool,
    /// The number of random instances that were searched.
    pub random_instances: usize,
    /// The hypotheses of the proved goals.
    #[serde(flatten)]
    pub hypotheses: HypothesesObject,
    /// The places of the rules whose translation the audit of the proof could not test.
    pub unexamined: Vec<String>,
    /// `true` if a limit has ended the audit of a proof early. The proof still counts. Otherwise,
    /// the field is absent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub audit_cut_short: bool,
    /// How far the goals were put to the test.
    #[serde(flatten)]
    pub coverage: CoverageObject,
    /// What to try next, in words.
    pub next: Vec<String>,
    /// How the facts of each relation change over time.
    pub polarity: Vec<PolarityObject>,
}

/// What a theorem for all instances takes for granted.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct HypothesesObject {
    /// The kinds of the EDB relations. A proof for all instances assumes them.
    pub edb: Vec<EdbObject>,
    /// Additional assumptions about instances. Each one is a sentence.
    pub assumptions: Vec<String>,
}

impl HypothesesObject {
    pub(super) fn new(hypotheses: Hypotheses<'_>) -> Self {
        let edb = classification::edb(hypotheses.program);
        HypothesesObject { edb, assumptions: hypotheses.sentences() }
    }
}

/// What the axioms about runs have shown for one goal.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct GoalObject {
    /// The declaration of a property, or `confluence`.
    pub goal: String,
    /// Whether it is proved.
    pub proved: bool,
    /// The other properties and the lemmas of the program that its proof uses.
    pub uses: Vec<String>,
    /// The lemmas that were guessed and proved for it.
    pub lemmas: Vec<String>,
    /// The parts of its invariant over states.
    pub invariant: Vec<String>,
    /// The kinds of faults under which it also holds, in any number: `omissions`, `crashes`,
    /// `duplications`, `restarts`.
    pub covers: Vec<&'static str>,
    /// Why it follows from commuting updates or from quiescence, in words.
    pub reasons: Vec<String>,
    /// Without a proof: the obligation that failed, if `story` is a counterexample to one.
    pub obligation: Option<String>,
    /// The body of a lemma that would exclude this counterexample, and that no simulated state
    /// matches.
    pub candidate: Option<String>,
    /// Without a proof: the lines of that counterexample, or of a tree of causes. No run need be
    /// like this.
    pub story: Vec<String>,
    /// `true` if it holds in every fair run whose state settles, so that only settling is open.
    /// Otherwise, the field is absent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub holds_at_rest: bool,
    /// `true` if the solver has given up on `obligation`, so that `story` is no counterexample to
    /// it. Otherwise, the field is absent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub undecided: bool,
    /// `true` if it follows from the lemmas, of which some have failed. Otherwise, the field is
    /// absent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub conditional: bool,
    /// A restriction that proofs ignore, in words, if the goal is known to fail without it.
    pub needs: Option<&'static str>,
}

impl GoalObject {
    fn new(proof: &ProveCase<'_>, goal: Goal) -> Option<Self> {
        let unproved = GoalObject { goal: proof.goal_name(goal), ..GoalObject::default() };
        if let Some(&(_, restriction)) = proof.unprovable().iter().find(|(other, _)| *other == goal)
        {
            return Some(GoalObject { needs: Some(restriction), ..unproved });
        }
        Some(match proof.finding(goal)? {
            ProofStatus::Proved(goal_proof) => GoalObject {
                proved: true,
                uses: goal_proof
                    .properties
                    .iter()
                    .map(|&index| proof.goal_name(Goal::Property(index)))
                    .collect(),
                lemmas: goal_proof.lemmas.clone(),
                invariant: goal_proof.invariants.clone(),
                reasons: goal_proof.reasons.clone(),
                covers: covered_faults(goal_proof.coverage),
                ..unproved
            },
            ProofStatus::Open(None) => {
                GoalObject { conditional: proof.is_conditional(goal), ..unproved }
            }
            ProofStatus::Open(Some(story)) => GoalObject {
                obligation: story.obligation.clone(),
                candidate: story.suggested_lemma.clone(),
                story: story.indented_lines().collect(),
                undecided: story.is_undecided(),
                holds_at_rest: story.remarks.contains(&Remark::HoldsAtRest),
                ..unproved
            },
        })
    }
}

impl ProofObject {
    /// Returns the result for a property, as [`InvariantObject::find`] does.
    #[track_caller]
    pub fn property(&self, name: &str) -> &InvariantObject {
        InvariantObject::find(&self.invariants, name)
    }

    /// Creates the object for the answer of `prove`.
    pub fn new(proof: &ProveCase<'_>) -> Self {
        let ProveCase { program, analysis, sources, found, .. } = *proof;
        let case = proof.case();
        let others = &found.other_instances;
        let contested = if case.answer.witness.is_some() {
            Some(show_facts(case.program, &case.answer.known.contested))
        } else {
            None
        };

        // The runs belong to one instance, but `holds` is about all of them.
        let mut invariants = invariants(&case);
        for (index, invariant) in invariants.iter_mut().enumerate() {
            invariant.holds = proof.goal_status(Goal::Property(index)).holds();
        }

        ProofObject {
            program: proof.files.to_vec(),
            class: analysis.classification.class.into(),
            verdict: proof.verdict(),
            scope: if found.false_lemmas.is_empty() {
                case.answer.scope
            } else {
                Scope::ThisInstance
            },
            basis: proof.basis().to_string(),
            nodes: case.program.node_names(),
            valuation: proof.valuation.map(str::to_string),
            outputs: outputs(program),
            contested,
            witness: witness(&case),
            invariants,
            hint_assumptions: scope::sentences(
                proof.program,
                proof.sources,
                &proof.further_assumptions_of_hints(),
            ),
            hints: proof
                .hints()
                .map(|(span, status)| HintObject::new(proof.sources.file_and_line(span), status))
                .collect(),
            confluent: proof.goal_status(Goal::Outcome).holds(),
            theorem: found.theorem().map(TheoremObject::new),
            goals: found
                .own_answer
                .goals
                .iter()
                .filter_map(|goal| GoalObject::new(proof, goal))
                .collect(),
            drafted: proof.drafted_lemmas().to_vec(),
            effort_exhausted: found.exhausted_effort.is_some(),
            instance_confluent: proof.instance_confluence(),
            instance: case.instance.map(str::to_string),
            instance_constants: case.constants_of_instance(),
            suggestions: others.suggestions.iter().map(SuggestionObject::new).collect(),
            instance_excluded: others.is_excluded,
            random_instances: others.random_count,
            hypotheses: HypothesesObject::new(proof.hypotheses()),
            unexamined: scope::unexamined(sources, &found.own_answer.known.unaudited_rules),
            audit_cut_short: found.own_answer.known.is_audit_cut_short,
            coverage: CoverageObject::new(program, sources, &found.own_answer.coverage),
            next: next::steps(proof),
            polarity: polarity::polarity(program, sources, analysis),
        }
    }
}

/// An assumption that the program may lack.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct SuggestionObject {
    /// The line to add.
    pub declaration: String,
    /// An instance that breaks it and refutes a goal, as a text for `--instance`.
    pub instance: String,
    /// The constants that size the roles of this instance, as texts for `--const` such as `n=4`.
    pub instance_constants: Vec<String>,
}

impl SuggestionObject {
    fn new(suggestion: &SuggestedAssumption) -> Self {
        let SuggestedAssumption { declaration, instance, constants, .. } = suggestion.clone();
        SuggestionObject { declaration, instance, instance_constants: constants }
    }
}

/// A lemma that only proofs read.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct HintObject {
    /// Its file and line.
    pub location: String,
    /// What is known about it.
    pub status: HintStatusName,
    /// The obligation that has failed, or that the solver has left undecided.
    pub obligation: Option<String>,
    /// If it is not inductive, the lines that show a state, a step and the state after it.
    pub counterexample: Vec<String>,
    /// If it is false, a run that ends in a violation, as a text for `--schedule`.
    pub schedule: Option<String>,
    /// The instance of that run, as a text for `--instance`, unless it is the program's own.
    pub instance: Option<String>,
}

/// What is known about a lemma that only proofs read.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum HintStatusName {
    /// It holds.
    Proved,
    /// A run violates it.
    False,
    /// A step may break it, even if all lemmas hold before that step. With `finally`, a state at
    /// rest may violate it.
    NotInductive,
    /// It follows from other lemmas or from settling, of which something is not proved.
    Conditional,
    /// The prover could not decide it.
    Unknown,
    /// The prover has not tried it, for example because its work has run out.
    Unchecked,
}

impl HintObject {
    fn new(location: String, status: Option<&HintStatus>) -> Self {
        let story = status.and_then(HintStatus::counterexample);
        let run = status.and_then(HintStatus::violation);
        HintObject {
            location,
            status: match status {
                Some(HintStatus::Proved(_)) => HintStatusName::Proved,
                Some(HintStatus::False(_)) => HintStatusName::False,
                Some(HintStatus::NotInductive(_)) => HintStatusName::NotInductive,
                Some(HintStatus::Conditional) => HintStatusName::Conditional,
                Some(HintStatus::Unknown(_)) => HintStatusName::Unknown,
                Some(HintStatus::Unchecked) | None => HintStatusName::Unchecked,
            },
            counterexample: story
                .iter()
                .filter(|story| !story.is_undecided())
                .flat_map(|story| story.indented_lines())
                .collect(),
            obligation: story.and_then(|story| story.obligation),
            schedule: run.map(|run| run.schedule().show(&run.program)),
            instance: run.and_then(|run| run.instance.clone()),
        }
    }
}
