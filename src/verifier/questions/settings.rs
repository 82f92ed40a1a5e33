//! What a question is about.

use crate::limits::QuestionLimits;
use model::ResolveOptions;
use syntax::load::SourceInput;

/// A program together with the constants, faults and limits under which to check it.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The source files and texts, the include permissions, and the values of constants.
    pub inputs: Vec<SourceInput>,
    /// The faults, and the settings that override declarations of the program.
    pub options: ResolveOptions,
    /// The text that replaces the network and the input facts.
    pub instance: Option<String>,
    /// The text that gives values to the unknown inputs.
    pub valuation: Option<String>,
    /// The names of the selected properties. If there are none, everything is checked.
    pub properties: Vec<String>,
    /// Whether it is understood that the question is not about `pre` and `post`, as for an
    /// expectation of `test`.
    pub leaves_out_rounds: bool,
    /// Whether a theorem or a proof may replace the search.
    pub theorems: bool,
    /// Whether `prove` may guess lemmas.
    pub guesses: bool,
    /// The factor on the work after which `prove` gives up.
    pub effort: f64,
    /// Whether `prove` will save a certificate, and so should have queries for all that it can.
    pub wants_certificate: bool,
    /// Whether a check goes on after the first violation.
    pub keep_going: bool,
    /// The limits that apply to each question.
    pub limits: QuestionLimits,
}

impl Settings {
    /// Returns the default settings for a program.
    pub fn new(inputs: Vec<SourceInput>, options: ResolveOptions) -> Self {
        Settings {
            inputs,
            options,
            instance: None,
            valuation: None,
            properties: Vec::new(),
            leaves_out_rounds: false,
            theorems: true,
            guesses: true,
            effort: 1.0,
            wants_certificate: false,
            keep_going: false,
            limits: QuestionLimits::default(),
        }
    }

    /// Returns the names of the program's files, without those that they include.
    pub fn names(&self) -> Vec<String> {
        let mut names = Vec::new();
        for input in &self.inputs {
            match input {
                SourceInput::Path(path) => names.push(path.display().to_string()),
                SourceInput::Stdin => names.push("<stdin>".to_string()),
                SourceInput::Text { name, .. } => names.push(name.clone()),
                SourceInput::Isolated { name, following, .. } => {
                    names.extend([name].into_iter().chain(following).cloned());
                }
                SourceInput::Includes(_)
                | SourceInput::Constant(_)
                | SourceInput::Edited { .. } => {}
            }
        }
        names
    }

    /// Like [`Self::new`], for a program in a text, without faults.
    pub fn from_text(text: impl Into<String>) -> Self {
        let input = SourceInput::Text { name: "program.ded".to_string(), text: text.into() };
        Settings::new(vec![input], ResolveOptions::default())
    }
}
