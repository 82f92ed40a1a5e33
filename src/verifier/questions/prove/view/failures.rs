//! Shows each lemma that is false or has failed, and then the goals that do not follow from them.
//!
//! A *story* is the prover's account of a failed proof, such as a counterexample to induction. It
//! need not be a real run.

use crate::prove::proof::ProveCase;
use crate::view::{quoted_goal, runs};
use dedalus::source::Span;
use itertools::Itertools as _;
use prover::{CandidateCounterexample, HintStatus, SimulatedViolation};
use render::document::{Block, DocumentPart};
use render::words::counted;
use verify::Goal;
use witness::trace::{RecordedRun, TraceSubject};

/// The maximum number of goals, apart from lemmas, whose failed proofs an answer explains.
const MAX_STORIES_OF_GOALS: usize = 2;

/// A proof that has failed.
pub(super) struct FailedProof {
    /// The name of its goal or lemma, for a sentence.
    pub name: String,
    pub is_of_lemma: bool,
    pub story: CandidateCounterexample,
}

/// Returns the place of a goal if it is a lemma.
pub(super) fn as_lemma(proof: &ProveCase<'_>, goal: Goal) -> Option<Span> {
    let property = &proof.program.properties[goal.property()?];
    property.is_lemma().then_some(property.span)
}

fn lemma_at(proof: &ProveCase<'_>, span: Span) -> String {
    format!("the lemma at {}", proof.sources.file_and_line(span))
}

/// Returns the name of a goal for a sentence. A lemma is named by its line.
pub(super) fn name_of(proof: &ProveCase<'_>, goal: Goal) -> String {
    match as_lemma(proof, goal) {
        Some(span) => lemma_at(proof, span),
        None => quoted_goal(proof.program, goal),
    }
}

/// Returns the failed proofs that an answer explains: those of all lemmas, and then of some goals.
pub(super) fn failed_proofs(proof: &ProveCase<'_>) -> Vec<FailedProof> {
    if proof.found.answer().verdict.is_negative() {
        return Vec::new();
    }

    let of_hints =
        proof.hints().filter_map(|(span, status)| Some((span, status?.counterexample()?)));
    let mut of_lemmas = Vec::from_iter(of_hints);
    let mut of_goals = Vec::new();
    for (goal, story) in proof.stories() {
        let story = story.clone();
        match as_lemma(proof, goal) {
            Some(span) => of_lemmas.push((span, story)),
            None => {
                of_goals.push(FailedProof { name: name_of(proof, goal), is_of_lemma: false, story })
            }
        }
    }
    of_lemmas.sort_by_key(|(span, _)| (span.file, span.start));
    of_goals.truncate(MAX_STORIES_OF_GOALS);

    let of_lemma =
        |(span, story)| FailedProof { name: lemma_at(proof, span), is_of_lemma: true, story };
    of_lemmas.into_iter().map(of_lemma).chain(of_goals).collect()
}

/// Returns the runs that violate lemmas and the failed proofs, or the likely cause of a
/// counterexample.
pub(super) fn parts<'a>(proof: &ProveCase<'a>) -> Vec<DocumentPart<'a>> {
    let mut parts = Vec::new();
    if !proof.found.answer().verdict.is_negative() {
        let violations = proof
            .hint_parts()
            .filter_map(|(hint, status)| Some((hint, status.and_then(HintStatus::violation)?)));
        for (hint, run) in violations.unique_by(|(hint, _)| hint.lemma) {
            parts.push(violation_part(proof, hint.span, run));
        }
    }
    for failed in failed_proofs(proof) {
        parts.push(story_part(&failed.story, failed.heading()));
    }
    if let Some(story) = &proof.found.cause
        && let Some(obligation) = &story.obligation
    {
        parts.push(story_part(story, format!("A likely cause: it is not true that {obligation}")));
    }
    parts
}

fn violation_part<'a>(
    proof: &ProveCase<'a>,
    lemma: Span,
    run: &'a SimulatedViolation,
) -> DocumentPart<'a> {
    let place = proof.sources.file_and_line(lemma);
    let instance =
        run.instance.as_ref().map(|text| format!(", on the instance `{text}`")).unwrap_or_default();
    let title = format!(
        "The lemma at {place} is false after {}{instance}",
        counted(run.records.len() as u64, "step")
    );
    let recorded = RecordedRun {
        title,
        shows_idle_steps: true,
        ..RecordedRun::new(&run.records, run.records.len())
    };
    runs::part(TraceSubject::new(&run.program, proof.sources, [recorded]))
}

/// Returns the lines that show the first failed proof while the work goes on, if there is one.
pub fn first_obstacle(proof: &ProveCase<'_>) -> Vec<String> {
    let Some(failed) = failed_proofs(proof).into_iter().next() else { return Vec::new() };
    let mut lines = vec![failed.heading()];
    lines.extend(story_lines(&failed.story).iter().map(|line| format!("    {line}")));
    lines.push("Watershed is still trying to get past this. Ctrl-C stops it.".to_string());
    lines
}

impl FailedProof {
    fn heading(&self) -> String {
        let FailedProof { name, story, .. } = self;
        match &story.obligation {
            Some(obligation) if story.is_undecided() => {
                format!("For {name}, the solver could not decide whether {obligation}")
            }
            Some(obligation) => format!("The proof of {name} could not show that {obligation}"),
            None => format!("How {name} could fail, as far as the solver can tell"),
        }
    }
}

fn story_lines(story: &CandidateCounterexample) -> Vec<String> {
    let mut lines = Vec::from_iter(story.indented_lines());
    if story.is_undecided() && !lines.is_empty() {
        lines.insert(0, "This is no counterexample, but the case at which it gave up.".to_string());
    }
    if let Some(is_reached) = story.is_reached {
        let run = if is_reached { "A simulated run" } else { "No simulated run" };
        lines.push(format!("{run} reaches such a state with these updates in flight."));
    }
    lines
}

fn story_part<'a>(story: &CandidateCounterexample, heading: String) -> DocumentPart<'a> {
    DocumentPart::new("story", vec![Block::Code(story_lines(story))]).heading(heading)
}
