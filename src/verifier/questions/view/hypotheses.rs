//! The hypotheses of a theorem for all instances.
//!
//! The text of `prove`, its JSON object, its page, its certificate and `--recheck` all state the
//! same theorem, so each of them asks [`Hypotheses`] for its words.

use super::{classification, scope};
use dedalus::program::{Feature, Program};
use dedalus::source::SourceMap;
use prover::ProofAssumption;
use render::document::{LabeledRow, Text};
use std::collections::BTreeSet;
use verify::restriction::Restriction;

/// What proved goals take for granted: the kinds of a program's inputs, and some restrictions.
#[derive(Debug, Clone, Copy)]
pub struct Hypotheses<'a> {
    /// The program, which says which inputs are constant and which are events.
    pub program: &'a Program,
    /// Its source texts.
    pub sources: &'a SourceMap,
    /// The result of [`verify::restriction::of_proof`] for the goals.
    pub restrictions: &'a BTreeSet<Restriction>,
}

impl Hypotheses<'_> {
    /// Returns the inputs that vary, each with its kind.
    pub fn inputs(self) -> String {
        classification::inputs(self.program)
    }

    /// Describes each restriction in plain text.
    pub fn sentences(self) -> Vec<String> {
        scope::sentences(self.program, self.sources, self.restrictions)
    }

    /// Returns the rows `inputs` and `assumes`.
    pub fn rows(self) -> Vec<LabeledRow> {
        let mut rows = vec![LabeledRow::new("inputs", self.inputs())];
        rows.extend(scope::rows(self.program, self.sources, self.restrictions));
        rows
    }

    /// Describes each hypothesis for a reader who does not know the language.
    pub fn explanations(self) -> Vec<Text> {
        let mut texts = Vec::new();
        for restriction in self.restrictions {
            let mut text = scope::with_place(self.program, self.sources, restriction);
            if matches!(restriction, Restriction::Assumed(ProofAssumption::Serial(..))) {
                text = text.and(": these nodes handle one message at a time");
                if self.program.has(Feature::Restarts) {
                    text = text.and(", and none during recovery");
                }
            }
            texts.push(text);
        }
        texts.push(Text::from("the inputs are ").and(self.inputs()));
        texts
    }
}
