//! Reads the program of a [`Checker`], and applies the settings that change its inputs.
//!
//! A program is *open* if it has unknown inputs, such as `?v`, and *closed* otherwise. A
//! *valuation* closes it by giving them values.

use crate::error::{no_nodes, no_solver};
use crate::limits::faulty_without_faults;
use crate::prove::question::choose_values;
use crate::{Checker, Error};
use dedalus::diagnostic::{Diagnostic, codes};
use semantics::assumptions;
use semantics::budget::Budget;
use verify::read::bare::Bare;
use verify::read::open::Open;
use verify::read::{Model, Read, read, read_bare, read_given};

/// A program that was read without errors, with what is needed to give it other inputs.
#[derive(Debug)]
// RENAME: LoadedProgram
pub struct Subject {
    /// The sources, program and analysis. If the program is open, its facts have placeholders for
    /// the unknown inputs.
    pub model: Model,
    /// The warnings from reading it.
    pub warnings: Vec<Diagnostic>,
    /// The unknown inputs, if there are any.
    pub open: Option<Box<Open>>,
    /// The program without its instance, if `prove` may search other instances.
    pub bare: Option<Bare>,
}

impl Subject {
    /// Accepts a program that has neither errors nor unknown inputs.
    pub fn closed(read: Read) -> Result<Self, Error> {
        let Read { sources, program, diagnostics, .. } = read;
        let Some((program, analysis)) = program else { return Err((sources, diagnostics).into()) };
        Ok(Subject {
            model: Model { sources, program, analysis },
            warnings: diagnostics,
            open: None,
            bare: None,
        })
    }

    /// Accepts a program without errors, which may have unknown inputs.
    pub fn new(mut read: Read) -> Result<Self, Error> {
        let open = take_unknowns(&mut read);
        if read.program.is_none()
            && let Some(open) = &open
        {
            read.program = Some((open.program.clone(), open.analysis.clone()));
        }
        Ok(Subject { open, ..Subject::closed(read)? })
    }

    /// Returns the model, or an error if its network has no nodes.
    // RENAME: into_runnable_model
    pub fn runnable(self) -> Result<Model, Error> {
        if self.model.program.nodes.is_empty() { Err(no_nodes().into()) } else { Ok(self.model) }
    }
}

// The commands call these stages one by one, but they are not part of the API.
#[doc(hidden)]
impl Checker {
    /// Reads the program, with the instance or the valuation that is set.
    ///
    /// # Errors
    /// Fails only if settings conflict. Mistakes in the program are diagnostics in the result.
    pub fn read(&self) -> Result<Read, Error> {
        self.check_settings()?;
        Ok(match (&self.instance, &self.valuation) {
            (Some(instance), _) => read_given(&self.inputs, &self.options, instance),
            (None, Some(valuation)) => with_valuation(read(&self.inputs, &self.options), valuation),
            (None, None) => read(&self.inputs, &self.options),
        })
    }

    /// Loads the program. It may have unknown inputs, unless its instance is replaced.
    pub fn load(&self) -> Result<Subject, Error> {
        if self.instance.is_some() {
            Subject::closed(self.read()?)
        } else {
            Subject::new(self.read()?)
        }
    }

    /// Loads the program for `prove`. Unknown inputs get values, which become the valuation of this
    /// checker.
    pub fn load_for_proof(&mut self, budget: &Budget) -> Result<Subject, Error> {
        let user_chose_instance =
            self.instance.is_some() || self.options.nodes.is_some() || self.valuation.is_some();
        if user_chose_instance {
            return Subject::closed(self.read()?);
        }

        self.check_settings()?;
        let (mut read, bare) = read_bare(&self.inputs, &self.options);
        let Some(open) = take_unknowns(&mut read) else {
            return Ok(Subject { bare, ..Subject::closed(read)? });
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
                read = Read { diagnostics, ..closed };
            }
            Err(refusal) => read.diagnostics.push(*refusal),
        }
        Subject::closed(read)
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
fn take_unknowns(read: &mut Read) -> Option<Box<Open>> {
    let open = read.open.take()?;
    read.diagnostics.retain(|finding| finding.code != codes::VALUES_NEEDED);
    Some(open)
}

/// Gives the unknown inputs the values in `text`. The result has errors instead of a program if the
/// values are invalid or break an assumption.
fn with_valuation(mut read: Read, text: &str) -> Read {
    let result = match take_unknowns(&mut read) {
        Some(open) => open.valuation(text).map(|valuation| open.with(&valuation)),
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
        Err(diagnostics) => Read { program: None, diagnostics, ..read },
    };

    if let Some((program, _)) = &closed.program
        && let Some(error) = assumptions::broken(program)
    {
        closed.program = None;
        closed.diagnostics = vec![error];
    }
    Read { diagnostics: [read.diagnostics, closed.diagnostics].concat(), ..closed }
}
