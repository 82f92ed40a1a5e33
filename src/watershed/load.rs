//! Reads the program of a [`Checker`].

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

/// What a question is about: a model, and the means to give it other inputs.
#[derive(Debug)]
pub struct Subject {
    /// The model. If it has unknown inputs, its facts only stand in for them.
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
        let program = read
            .program
            .or_else(|| open.as_ref().map(|open| (open.program.clone(), open.analysis.clone())));
        Ok(Subject { open, ..Subject::closed(Read { program, ..read })? })
    }

    /// Returns the model, or an error if its network has no nodes.
    pub fn runnable(self) -> Result<Model, Error> {
        if self.model.program.nodes.is_empty() { Err(no_nodes().into()) } else { Ok(self.model) }
    }
}

impl Checker {
    /// Reads the program, with the instance or the valuation that is set.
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
        if self.instance.is_some() || self.options.nodes.is_some() || self.valuation.is_some() {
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
            Ok((text, valued)) => {
                self.valuation = Some(text);
                read =
                    Read { diagnostics: [read.diagnostics, valued.diagnostics].concat(), ..valued };
            }
            Err(refusal) => read.diagnostics.push(*refusal),
        }
        Subject::closed(read)
    }

    /// Refuses settings that would have no effect.
    fn check_settings(&self) -> Result<(), Error> {
        if self.instance.is_some() && self.valuation.is_some() {
            return Err(Diagnostic::new(
                codes::USAGE,
                "an instance cannot be combined with a valuation",
            )
            .into());
        }
        if self.instance.is_some() && self.options.nodes.is_some() {
            let finding = Diagnostic::new(
                codes::USAGE,
                "`--nodes` and `--instance` both replace the network",
            );
            return Err(finding
                .help("remove `--nodes`, and start the instance with its nodes: `nodes a, b;`")
                .into());
        }
        if !self.properties.is_empty() && self.options.outputs.is_some() {
            let finding = Diagnostic::new(
                codes::USAGE,
                "`--compare` asks for confluence, which `--property` skips",
            );
            return Err(finding.help("remove one of the two").into());
        }
        Error::if_any(faulty_without_faults(&self.options.faults).into_iter().collect())
    }
}

/// Removes the unknown inputs from `read`, together with the error that they need values.
fn take_unknowns(read: &mut Read) -> Option<Box<Open>> {
    let open = read.open.take()?;
    read.diagnostics.retain(|finding| finding.code != codes::VALUES_NEEDED);
    Some(open)
}

/// Gives the unknown inputs the values in `text`.
fn with_valuation(mut read: Read, text: &str) -> Read {
    let valued = match take_unknowns(&mut read) {
        Some(open) => open.valuation(text).map(|valuation| open.with(&valuation)),
        None if read.program.is_none() => return read,
        None => {
            let help =
                "remove `--valuation`, and write the values into any other program that needs them";
            Err(vec![
                Diagnostic::new(codes::BAD_VALUATION, "`--valuation`: the program has no unknowns")
                    .help(help),
            ])
        }
    };
    let mut valued =
        valued.unwrap_or_else(|diagnostics| Read { program: None, diagnostics, ..read });
    if let Some(excluded) =
        valued.program.as_ref().and_then(|(program, _)| assumptions::broken(program))
    {
        valued.program = None;
        valued.diagnostics = vec![excluded];
    }
    Read { diagnostics: [read.diagnostics, valued.diagnostics].concat(), ..valued }
}
