//! The result of `prove`, as the text and the JSON output need it.

use crate::check::Case;
use crate::prove::question::Outcome;
use crate::prove::reached::Sought;
use crate::prove::small::{Refuting, Small};
use analysis::Analysis;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use logic::joining::Attempt;
use logic::semantic::Semantic;
use verify::question::{Answer, Scope, Verdict};

/// A program with the result of `prove`.
#[derive(Debug, Clone, Copy)]
pub struct Proof<'a> {
    /// The names of the files, as the user wrote them.
    pub files: &'a [String],
    /// The arguments that name the program in another command, quoted for a shell. They include the small instance that
    /// refutes the program, if there is one.
    pub shell_words: &'a [String],
    /// The source texts of the program.
    pub sources: &'a SourceMap,
    /// The program.
    pub program: &'a Program,
    /// The analysis of its rules.
    pub analysis: &'a Analysis,
    /// The answer.
    pub outcome: &'a Outcome,
    /// The proofs that were tried if no theorem applies to the form of the rules.
    pub semantic: Option<&'a Semantic>,
    /// For each obligation that was not proved: whether it fails in a reachable state.
    pub reached: &'a [Sought],
    /// The small instances that were searched.
    pub small: Option<&'a Small>,
}

impl<'a> Proof<'a> {
    /// Returns the answer for the program's own instance.
    fn own(&self) -> Option<&'a Answer> {
        match self.outcome {
            Outcome::Explored(answer) => Some(answer),
            _ => None,
        }
    }

    /// Returns the small instance that refutes confluence.
    pub fn refuting(&self) -> Option<&'a Refuting> {
        self.small.and_then(|small| small.found.as_ref())
    }

    /// Returns the result of searching for a reachable state in which this attempt fails.
    pub fn sought(&self, attempt: &Attempt) -> Option<&'a Sought> {
        self.reached.iter().find(|one| one.cell == attempt.cell)
    }

    /// Returns whether an instance has two runs with different outcomes.
    pub fn is_refuted(&self) -> bool {
        self.outcome.is_refuted() || self.refuting().is_some()
    }

    /// Returns the instance that was explored: a small one if it refutes confluence, and otherwise the program's own
    /// instance.
    pub fn case(&self) -> Option<Case<'a>> {
        let refuting = self.refuting();
        Some(Case {
            command: "prove",
            files: self.files,
            shell_words: self.shell_words,
            sources: refuting.map_or(self.sources, |one| &one.sources),
            program: refuting.map_or(self.program, |one| &one.program),
            analysis: refuting.map_or(self.analysis, |one| &one.analysis),
            answer: refuting.map(|one| &one.answer).or(self.own())?,
            explained: None,
            points: None,
            race: None,
            fewer: None,
            idle: &[],
            instances: self.small.map(|small| small.searched),
            instance: refuting.map(|one| one.text.as_str()),
            valuations: None,
        })
    }

    /// Returns whether the program's own instance is confluent. Returns `None` if it was not explored completely.
    pub fn confluence(&self) -> Option<bool> {
        let findings = &self.own()?.findings;
        if !findings.contested.is_empty() {
            return Some(false);
        }
        (findings.cut.is_none() && findings.undecided.is_empty()).then_some(true)
    }

    /// Returns the analysis with the flags that were proved.
    pub fn known(&self) -> Analysis {
        let polarity = self.semantic.map_or_else(|| self.analysis.polarity.clone(), |found| found.polarity.clone());
        Analysis { polarity, ..self.analysis.clone() }
    }

    /// Returns the verdict. The program is only confluent if this was proved for all instances.
    pub fn verdict(&self) -> Verdict {
        match self.outcome {
            Outcome::Proved(_) => Verdict::Confluent,
            _ if self.is_refuted() => Verdict::Diffluent,
            _ => Verdict::Inconclusive,
        }
    }

    /// Returns which instances the verdict covers.
    pub fn scope(&self) -> Scope {
        match self.verdict() {
            Verdict::Confluent => Scope::AllInstances,
            Verdict::Diffluent => Scope::ThisInstance,
            _ => Scope::Bounded,
        }
    }

    /// Returns what the verdict is based on.
    pub fn basis(&self) -> String {
        match self.outcome {
            Outcome::Proved(theorem) => theorem.basis(),
            _ if self.is_refuted() => "explored".to_string(),
            _ => "bound:proof".to_string(),
        }
    }

    /// Returns what the proof assumes about an instance, except for the kinds of its EDB relations.
    pub fn assumptions(&self) -> Vec<String> {
        let Outcome::Proved(_) = self.outcome else { return Vec::new() };
        let mut assumptions = Vec::new();
        if self.program.facts.iter().any(|given| !self.program.relation(given.fact.relation).is_edb()) {
            assumptions.push("derived relations have the given facts of this program, and no others".to_string());
        }
        if self.program.rules.iter().any(|rule| rule.can_err) {
            assumptions.push("no rule fails with a runtime error, and no integer exceeds 64 bits".to_string());
        }
        assumptions
    }
}
