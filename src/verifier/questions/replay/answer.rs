//! The answer of `replay`, in each of its forms.

use crate::json::Statistics;
use crate::json::{ReplayObject, ReplayedRun, outputs};
use crate::keywords::ReplayVerdict;
use crate::replay::ReplayedSchedule;
use crate::report::{Answer, Exit};
use crate::view;
use crate::view::advice;
use crate::view::runs::{RequestedRuns, document};
use dedalus::program::{LocatedFact, Program};
use dedalus::source::SourceMap;
use itertools::Itertools;
use render::document::{Document, Headline};
use render::document::{LabeledRow, Text};
use render::formats::DrawableRuns;
use render::style::Tone;
use render::words::{describe_facts, listed, show_facts};
use semantics::budget::Bound;
use verify::read::AnalyzedProgram;
use witness::decision::Decision;
use witness::file::StepObject;
use witness::trace::{RecordedRun, TraceSubject};

/// The maximum number of claims that the headline lists.
pub const MAX_LISTED: usize = 4;

/// The runs with their claims, or the limit that ended the replay.
pub struct ReplayAnswer {
    /// The files, as the user wrote them.
    pub files: Vec<String>,
    /// The program.
    pub model: AnalyzedProgram,
    /// The runs, unless there is a `bound`.
    pub runs: Vec<ReplayedSchedule>,
    /// What a witness file says that its two runs choose differently.
    pub choices: Option<[String; 2]>,
    /// The limit that ended the replay.
    pub bound: Option<Bound>,
}

impl ReplayAnswer {
    fn all_claims_hold(&self) -> bool {
        self.runs.iter().all(|run| run.failure.is_none())
    }

    fn verdict(&self) -> ReplayVerdict {
        match self.bound {
            Some(_) => ReplayVerdict::Inconclusive,
            None if self.all_claims_hold() => ReplayVerdict::Reproduced,
            None => ReplayVerdict::NotReproduced,
        }
    }

    /// Returns the contested fact, if the runs begin with two that really disagree on it.
    fn contested(&self) -> Option<&LocatedFact> {
        let [a, b, others @ ..] = &self.runs[..] else { return None };
        let is_pair = a.fact == b.fact && others.iter().all(|run| run.fact.is_none());
        let diverges = is_pair && self.all_claims_hold() && has_fact(a) != has_fact(b);
        if diverges { a.fact.as_ref() } else { None }
    }

    /// Returns what a row calls a run.
    fn name_of<'r>(&self, run: &'r ReplayedSchedule) -> &'r str {
        if self.runs.len() == 1 {
            "this run"
        } else if run.fact.is_none() || self.contested().is_none() {
            &run.claim
        } else if has_fact(run) {
            "run A"
        } else {
            "run B"
        }
    }

    /// Returns what each run shows, followed by the claims that failed.
    fn rows(&self) -> Vec<LabeledRow> {
        let program = &self.model.program;
        let mut rows = Vec::new();
        for run in &self.runs {
            let is_in_trace = run.property.is_some_and(|(property, _)| run.violated == [property]);
            if !run.violations.is_empty() && !is_in_trace {
                rows.push(LabeledRow::new("violated", Text::facts(run.violations.clone())));
            }
            if !run.reached.is_empty() && self.runs.len() == 1 {
                let facts = view::facts(run.reached.clone(), "shows a `reachable` property");
                rows.push(LabeledRow::new("reached", facts));
            }
            if let Some(lasso) = &run.lasso {
                let outcome = describe_facts(program, &lasso.ultimate_model(program));
                let name = self.name_of(run);
                let facts = view::facts(outcome, &format!("permanently true at the end of {name}"));
                rows.push(LabeledRow::new("outcome", facts));
            }
        }

        for failure in self.runs.iter().filter_map(|run| run.failure.as_ref()) {
            rows.push(LabeledRow::new("failed", failure.message.as_str()));
        }
        rows.extend(view::network(program));
        rows
    }

    /// Returns the runs to show. Two runs about the same fact are compared in one trace.
    fn subjects(&self) -> Vec<TraceSubject<'_>> {
        let have_same_fact =
            |a: &ReplayedSchedule, b: &ReplayedSchedule| a.fact.is_some() && a.fact == b.fact;
        let mut subjects = Vec::new();
        for group in self.runs.chunk_by(have_same_fact) {
            for pair in group.chunks(2) {
                subjects.push(self.subject(pair));
            }
        }
        subjects
    }

    /// Returns the trace of one run or two. Two are a divergence if only one has the fact.
    fn subject<'a>(&'a self, runs: &'a [ReplayedSchedule]) -> TraceSubject<'a> {
        let AnalyzedProgram { program, sources, .. } = &self.model;

        let runs = Vec::from_iter(runs.iter().sorted_by_key(|run| !has_fact(run)));
        let mut subject = TraceSubject::new(
            program,
            sources,
            Vec::from_iter(runs.iter().map(|run| self.recorded(run))),
        );

        if let [a, b] = runs[..]
            && let Some(fact) = self.contested()
        {
            for recorded in &mut subject.runs {
                recorded.fact = Some(fact);
            }
            // In an edited file, the runs may first differ in something that does not matter.
            subject.decision = Decision::between(program, &a.schedule, &b.schedule);
            if subject.describe_decision().map(|decision| decision.choices) != self.choices {
                subject.decision = None;
            }
        }
        subject
    }

    fn recorded<'a>(&self, run: &'a ReplayedSchedule) -> RecordedRun<'a> {
        let stem_length = run.lasso.as_ref().map_or(run.records.len(), |lasso| lasso.stem);
        RecordedRun {
            title: if self.runs.len() > 1 { run.claim.clone() } else { String::new() },
            property: run.property,
            ..RecordedRun::new(&run.records, stem_length)
        }
    }
}

impl Answer for ReplayAnswer {
    type Details = ReplayObject;

    fn exit(&self) -> Exit {
        match self.bound {
            Some(bound) => Exit::at_limit(bound),
            None if self.all_claims_hold() => Exit::Yes,
            None => Exit::No,
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        document(&RequestedRuns {
            rows: self.rows(),
            headline: self.headline(),
            runs: self.subjects(),
            commands: Vec::new(),
            sources: &self.model.sources,
            analysis: &self.model.analysis,
        })
    }

    fn details(&self) -> ReplayObject {
        let program = &self.model.program;
        ReplayObject {
            program: self.files.clone(),
            class: self.model.analysis.classification.class.into(),
            verdict: self.verdict(),
            basis: match self.bound {
                Some(bound) => format!("bound:{bound}"),
                None => "explored".to_string(),
            },
            nodes: program.node_names(),
            outputs: outputs(program),
            network: program.order.into(),
            runs: self.runs.iter().map(|run| run_object(program, run)).collect(),
        }
    }

    fn headline(&self) -> Headline {
        if let Some(bound) = self.bound {
            let meaning = format!("the replay did not finish, because {}", advice::meaning(bound));
            return Headline::new(self.verdict(), Tone::Open, meaning);
        }

        let describe = |run: &ReplayedSchedule| match run.failure {
            Some(_) => format!("not {}", run.claim),
            None => run.claim.clone(),
        };
        let mut results: Vec<String> = self.runs.iter().map(describe).collect();
        if let Some(fact) = self.contested() {
            let fact = describe_facts(&self.model.program, [fact]).concat();
            results.splice(..2, [format!("two fair runs that disagree on {fact}")]);
        }
        let tone = if self.all_claims_hold() { Tone::Good } else { Tone::Bad };
        Headline::new(self.verdict(), tone, listed(&results, MAX_LISTED))
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        Some(DrawableRuns::Runs(self.subjects()))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.model.sources)
    }
}

/// Whether a run ends with the fact that its claim is about.
fn has_fact(run: &ReplayedSchedule) -> bool {
    run.lasso.as_ref().zip(run.fact.as_ref()).is_some_and(|(lasso, fact)| lasso.holds(fact))
}

fn run_object(program: &Program, run: &ReplayedSchedule) -> ReplayedRun {
    let mut stem = StepObject::list(program, &run.records);
    let cycle = stem.split_off(run.schedule.stem.len());
    ReplayedRun {
        claim: run.claim.clone(),
        reproduced: run.failure.is_none(),
        stem,
        cycle,
        ultimate_model: run
            .lasso
            .as_ref()
            .map(|lasso| show_facts(program, &lasso.ultimate_model(program))),
        violations: run.violations.clone(),
        reached: run.reached.clone(),
    }
}
