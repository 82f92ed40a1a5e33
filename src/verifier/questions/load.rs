//! Reads the program that [`Settings`] name, and applies those that change its inputs.
//!
//! A program is *open* if it has unknown inputs, such as `?v`, and *closed* otherwise. A
//! *valuation* closes it by giving them values.

use crate::error::{no_nodes, no_solver};
use crate::limits::faulty_without_faults;
use crate::prove::question::choose_values;
use crate::{Error, Settings};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Key, Program, Promise};
use semantics::assumptions;
use semantics::budget::Budget;
use verify::read::bare::BareProgram;
use verify::read::open::OpenProgram;
use verify::read::{AnalyzedProgram, ReadResult, read, read_bare, read_with_instance};

/// A program that was read without errors, with what is needed to give it other inputs.
#[derive(Debug)]
pub struct LoadedProgram {
    /// The sources, program and analysis. If the program is open, its facts have placeholders for
    /// the unknown inputs.
    pub model: AnalyzedProgram,
    /// The warnings from reading it.
    pub warnings: Vec<Diagnostic>,
    /// The unknown inputs, if there are any.
    pub open: Option<Box<OpenProgram>>,
    /// The program without its instance, if `prove` may search other instances.
    pub bare: Option<BareProgram>,
}

impl LoadedProgram {
    /// Accepts a program that has neither errors nor unknown inputs.
    pub fn closed(read: ReadResult) -> Result<Self, Error> {
        let ReadResult { sources, program, diagnostics, .. } = read;
        let Some((program, analysis)) = program else { return Err((sources, diagnostics).into()) };
        Ok(LoadedProgram {
            model: AnalyzedProgram { sources, program, analysis },
            warnings: diagnostics,
            open: None,
            bare: None,
        })
    }

    /// Accepts a program without errors, which may have unknown inputs.
    pub fn new(mut read: ReadResult) -> Result<Self, Error> {
        let open = take_unknowns(&mut read);
        if read.program.is_none()
            && let Some(open) = &open
        {
            read.program = Some((open.program.clone(), open.analysis.clone()));
        }
        Ok(LoadedProgram { open, ..LoadedProgram::closed(read)? })
    }

    /// Returns the model, or an error if its network has no nodes.
    pub fn into_runnable_model(self) -> Result<AnalyzedProgram, Error> {
        if self.model.program.nodes.is_empty() { Err(no_nodes().into()) } else { Ok(self.model) }
    }
}

// The commands call these stages one by one, but they are not part of the API.
impl Settings {
    /// Reads the program, with the instance or the valuation that is set.
    ///
    /// # Errors
    /// Fails only if settings conflict. Mistakes in the program are diagnostics in the result.
    pub fn read(&self) -> Result<ReadResult, Error> {
        self.check_settings()?;
        crate::solver::check_version()?;
        Ok(match (&self.instance, &self.valuation) {
            (Some(instance), _) => read_with_instance(&self.inputs, &self.options, instance),
            (None, Some(valuation)) => with_valuation(read(&self.inputs, &self.options), valuation),
            (None, None) => read(&self.inputs, &self.options),
        })
    }

    /// Loads the program. It may have unknown inputs, unless its instance is replaced.
    pub fn load(&self) -> Result<LoadedProgram, Error> {
        if self.instance.is_some() {
            LoadedProgram::closed(self.read()?)
        } else {
            LoadedProgram::new(self.read()?)
        }
    }

    /// Loads the program for `prove`. Unknown inputs get values, which become the valuation of
    /// these settings.
    ///
    /// # Errors
    /// Fails if the instance breaks the key of an input. A proof assumes such keys, and only the
    /// instance shows that its assumptions have a model.
    pub fn load_for_proof(&mut self, budget: &Budget) -> Result<LoadedProgram, Error> {
        let subject = self.load_with_values(budget)?;
        self.check_lemmas_are_tested(&subject.model)?;
        let AnalyzedProgram { sources, program, .. } = &subject.model;
        match program.broken_key() {
            Some(key) => Err(Error::new(sources, [broken_key(program, key)])),
            None => Ok(subject),
        }
    }

    fn load_with_values(&mut self, budget: &Budget) -> Result<LoadedProgram, Error> {
        let user_chose_instance =
            self.instance.is_some() || self.options.nodes.is_some() || self.valuation.is_some();
        if user_chose_instance {
            return LoadedProgram::closed(self.read()?);
        }

        self.check_settings()?;
        let (mut read, bare) = read_bare(&self.inputs, &self.options);
        let Some(open) = take_unknowns(&mut read) else {
            return Ok(LoadedProgram { bare, ..LoadedProgram::closed(read)? });
        };

        let goals = self.proof_problem(&open.program, &open.analysis)?.goals;
        let chosen = if cfg!(feature = "z3") {
            choose_values(&open, goals, budget)
        } else {
            Err(Box::new(no_solver()))
        };
        match chosen {
            Ok((valuation, closed)) => {
                tracing::info!(%valuation, "chose values, since `prove` needs an instance to run");
                self.valuation = Some(valuation);
                let diagnostics = [read.diagnostics, closed.diagnostics].concat();
                read = ReadResult { diagnostics, ..closed };
            }
            Err(refusal) => read.diagnostics.push(*refusal),
        }
        LoadedProgram::closed(read)
    }

    /// Refuses to skip a lemma that crashes keep from being tested, unless `--property` selects
    /// other goals or the author allows it.
    pub(crate) fn check_lemmas_are_tested(&self, model: &AnalyzedProgram) -> Result<(), Error> {
        let AnalyzedProgram { sources, program, .. } = model;
        let code = codes::LEMMA_NOT_TESTED;
        let mut untested = program.premises.untested_lemmas.iter();
        match untested.find(|&&span| !sources.allows(code, span)) {
            Some(&span) if self.properties.is_empty() => {
                let message = "a lemma with `notin` cannot be tested if nodes can crash";
                let error = Diagnostic::at(code, span, message, "would be left out")
                    .help("write `ever` before each atom that changes, so that `prove` reads it")
                    .help(format!(
                        "or test it without `--crashes`, and add `// allow: {}`",
                        code.0
                    ));
                Err(Error::new(sources, [error]))
            }
            _ => Ok(()),
        }
    }

    /// Refuses settings that would have no effect.
    fn check_settings(&self) -> Result<(), Error> {
        if self.instance.is_some() && self.valuation.is_some() {
            let message = "an instance cannot be combined with a valuation";
            return Err(Diagnostic::new(codes::USAGE, message).into());
        }
        if self.instance.is_some() && self.options.nodes.is_some() {
            let message = "`--nodes` and `--instance` both replace the network";
            let help = "remove `--nodes`, and start the instance with its nodes: `nodes a, b;`";
            return Err(Diagnostic::new(codes::USAGE, message).help(help).into());
        }
        if !self.properties.is_empty() && self.options.outputs.is_some() {
            let message = "`--compare` asks for confluence, which `--property` skips";
            return Err(Diagnostic::new(codes::USAGE, message)
                .help("remove one of the two")
                .into());
        }
        if let Some(error) = faulty_without_faults(&self.options.faults) {
            return Err(error.into());
        }
        Ok(())
    }
}

/// Removes the unknown inputs from `read`, together with the error that they need values.
fn take_unknowns(read: &mut ReadResult) -> Option<Box<OpenProgram>> {
    let open = read.open.take()?;
    read.diagnostics.retain(|finding| finding.code != codes::VALUES_NEEDED);
    Some(open)
}

/// Gives the unknown inputs the values in `text`. The result has errors instead of a program if the
/// values are invalid or break an assumption.
fn with_valuation(mut read: ReadResult, text: &str) -> ReadResult {
    let result = match take_unknowns(&mut read) {
        Some(open) => open.parse_valuation(text).map(|valuation| open.with_valuation(&valuation)),
        // The program has errors of its own, which come first.
        None if read.program.is_none() => return read,
        None => {
            let message = "`--valuation`: the program has no unknowns";
            let help =
                "remove `--valuation`, and write the values into any other program that needs them";
            Err(vec![Diagnostic::new(codes::BAD_VALUATION, message).help(help)])
        }
    };
    let mut closed = match result {
        Ok(closed) => closed,
        Err(diagnostics) => ReadResult { program: None, diagnostics, ..read },
    };

    if let Some((program, _)) = &closed.program
        && let Some(error) = assumptions::breach_diagnostic(program)
    {
        closed.program = None;
        closed.diagnostics = vec![error];
    }
    ReadResult { diagnostics: [read.diagnostics, closed.diagnostics].concat(), ..closed }
}

fn broken_key(program: &Program, key: &Key) -> Diagnostic {
    let mut properties = program.properties.iter();
    let declared = properties.find(|property| property.promise == Some(Promise::Key(key.relation)));
    let span = declared.expect("each key has a property").span;

    let name = &program.relation(key.relation).name;
    let message = format!("the instance violates an assumption: its facts break a key of `{name}`");
    Diagnostic::at(codes::ASSUMPTION_BROKEN, span, message, "`prove` assumes the keys of inputs")
        .help("change the facts or the key; `watershed check` shows the facts that break it")
}
