//! The answer of [`Checker::classify`].

use super::{Warning, render_warnings, render_without_commands};
use crate::{Checker, Error};
use classifier::outputs::confluent_outputs;
use classifier::{Class, Exclusion};
use questions::view::classification::document;
use std::fmt;
use verify::read::AnalyzedProgram;

/// What the form of a program's rules guarantees. `Display` writes a summary for people.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Classification {
    /// The smallest sublanguage of Dedalus that contains the program.
    pub class: Class,
    /// The outputs on which all fair runs with the same inputs agree, on any network, unless there
    /// are faults or runtime errors. Only a check can tell whether the others are confluent too.
    pub confluent_outputs: Vec<String>,
    /// All places that keep the program out of a smaller class, in source order.
    pub obstacles: Vec<ClassObstacle>,
    /// The warnings about the program.
    pub warnings: Vec<Warning>,
    text: String,
}

/// A place that keeps a program out of a class.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ClassObstacle {
    /// The largest class that it rules out.
    pub keeps_out_of: Class,
    /// The relation that it is about.
    pub relation: String,
    /// The file and the line, such as `store.ded:7`.
    pub place: String,
    /// An explanation, which is one sentence.
    pub message: String,
    /// A change that removes the obstacle, if one is known to be harmless.
    pub remedy: Option<String>,
}

impl Checker {
    /// Finds out what the form of the rules guarantees, like `watershed classify`. This needs no
    /// search, so the limits and the numbers of faults do not matter.
    ///
    /// ```
    /// use watershed::{Checker, Class};
    ///
    /// let backup = Checker::from_text(
    ///     "nodes a, b; output seen, last; keep seen; table last(-> value);
    ///      may 2 put(#a, V) :- V in {red, blue};
    ///      ship(#b, V)@async :- put(V);
    ///      seen(V) :- ship(V);
    ///      last(V)@next :- ship(V);",
    /// );
    /// let classification = backup.classify()?;
    /// assert_eq!(classification.class, Class::Dedalus);
    /// assert_eq!(classification.confluent_outputs, ["seen"]);
    /// # Ok::<(), watershed::Error>(())
    /// ```
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid.
    pub fn classify(&self) -> Result<Classification, Error> {
        let subject = self.settings.load()?;
        let model = &subject.model;
        let AnalyzedProgram { sources, program, analysis } = model;

        let mut warnings = render_warnings(sources, &subject.warnings);
        warnings.extend(render_warnings(sources, &analysis.warnings(program)));

        let confluent = confluent_outputs(program, analysis).into_iter();
        let reasons = analysis.classification.reasons.iter();
        let is_verbose = false;
        Ok(Classification {
            class: analysis.classification.class,
            confluent_outputs: confluent.map(|id| program.relation(id).name.clone()).collect(),
            obstacles: reasons.map(|reason| ClassObstacle::new(model, reason)).collect(),
            warnings,
            text: render_without_commands(document(model, is_verbose)),
        })
    }
}

impl ClassObstacle {
    fn new(model: &AnalyzedProgram, reason: &Exclusion) -> Self {
        ClassObstacle {
            keeps_out_of: reason.keeps_out_of,
            relation: model.program.source_name(reason.relation).to_string(),
            place: model.sources.file_and_line(reason.span),
            message: reason.message.clone(),
            remedy: reason.remedy.clone(),
        }
    }
}

impl fmt::Display for Classification {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
