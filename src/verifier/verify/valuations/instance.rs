//! The program for one sample of the unknown inputs, with the logs from which its case follows.

use super::ValuationsError;
use crate::family::expect_program;
use crate::read::ReadResult;
use crate::read::open::OpenProgram;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use model::FactBody;
use path_conditions::condition::PathCondition;
use path_conditions::domain::Point;
use path_conditions::tracer::Tracer;
use semantics::assumptions::{Breach, first_breach};
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use serde::{Deserialize, Serialize};
use syntax::unknowns::Valuation;

/// A valuation, in the form in which the solver chooses it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    /// For each fact of [`OpenProgram::distinct`], whether it is present.
    pub is_present: Vec<bool>,
    /// The values of the unknown constants.
    pub point: Point,
}

impl Sample {
    /// Returns the valuation of [`OpenProgram::unknowns`].
    pub fn valuation(&self, open: &OpenProgram) -> Valuation {
        open.unknowns.valuation_from_distinct(&open.distinct, &self.distinct_valuation(open))
    }

    /// Returns the text for `--valuation`.
    pub fn show(&self, open: &OpenProgram) -> String {
        open.distinct.show(&self.distinct_valuation(open))
    }

    fn distinct_valuation(&self, open: &OpenProgram) -> Valuation {
        let constants = open.domain.values_at(&self.point);
        Valuation { constants, is_present: self.is_present.clone() }
    }
}

/// What the assumptions about facts, such as `assume never`, say about an instance.
pub(super) enum Admission {
    Allowed,
    /// An assumption is false. This is the error to report if that goes for all instances.
    Excluded(Box<Diagnostic>),
    /// Their evaluation has reached this limit.
    Undecided(Bound),
}

pub(super) struct TracedInstance<'o> {
    open: &'o OpenProgram,
    pub sample: Sample,
    /// The text of the valuation.
    pub text: String,
    /// The program as `--valuation` gives it, which is what users see.
    pub read: ReadResult,
    /// The same program with logs, which is what searches evaluate.
    pub program: Program,
    pub tracer: Tracer,
    pub admission: Admission,
}

impl<'o> TracedInstance<'o> {
    /// Reads the program for a sample, and logs what happens before its first step.
    pub(super) fn new(open: &'o OpenProgram, sample: Sample) -> Result<Self, ValuationsError> {
        let valuation = sample.valuation(open);
        let (read, bodies) = open.with_valuation_and_bodies(&valuation);
        let Some(error) = read.diagnostics.first() else {
            return Self::trace(open, sample, read, bodies);
        };

        // It does not matter that the body of a fact fails if an assumption excludes these values.
        let error = ValuationsError::invalid_for(&sample.show(open), error.clone());
        let (partial, bodies) = open.without_failing_bodies(&valuation);
        if partial.program.is_none() {
            return Err(error);
        }
        let instance = Self::trace(open, sample, partial, bodies)?;
        if instance.is_excluded() { Ok(instance) } else { Err(error) }
    }

    fn trace(
        open: &'o OpenProgram,
        sample: Sample,
        read: ReadResult,
        mut bodies: Vec<FactBody>,
    ) -> Result<Self, ValuationsError> {
        let text = sample.show(open);
        let mut program = expect_program(&read, &text).0.clone();
        let mut programs = vec![&mut program];
        programs.extend(bodies.iter_mut().map(|body| &mut body.program));
        let is_used = open.used_constants(&sample.valuation(open));
        let tracer = Tracer::attach(&mut programs, &open.program, &open.domain, &is_used);

        // The bodies had no logs yet when they gave the program its facts.
        for body in &bodies {
            body.repeat_for_logs(&program);
        }
        let admission = test_assumptions(&program, &text)?;
        Ok(TracedInstance { open, sample, text, read, program, tracer, admission })
    }

    pub(super) fn is_excluded(&self) -> bool {
        matches!(self.admission, Admission::Excluded(_))
    }

    /// Returns the program with logs, or `None` if it needs none.
    pub(crate) fn logging_program(&self) -> Option<&Program> {
        if self.tracer.has_logs() { Some(&self.program) } else { None }
    }

    /// Returns the condition under which all evaluations so far go the same way. If a limit keeps
    /// us from deriving it, the case consists of the sample alone.
    pub(super) fn condition(&self, budget: &Budget) -> PathCondition {
        let point = &self.sample.point;
        self.tracer.condition(&self.open.domain, point, budget).unwrap_or_else(|_limit| {
            let fix =
                |only: PathCondition, (unknown, &place)| only.with_range(unknown, place, place);
            point.iter().enumerate().fold(PathCondition::default(), fix)
        })
    }
}

fn test_assumptions(program: &Program, valuation: &str) -> Result<Admission, ValuationsError> {
    let Some((span, breach)) = first_breach(program) else { return Ok(Admission::Allowed) };
    match breach {
        Breach::False(reason) => {
            let message = "no values of the unknown inputs satisfy all assumptions";
            let example = format!(
                "for example, it excludes the instance with `{valuation}`, because {reason}"
            );
            let error =
                Diagnostic::at(codes::CONTRADICTORY, span, message, "one of the assumptions")
                    .help(example)
                    .help("change the facts, or the assumptions");
            Ok(Admission::Excluded(Box::new(error)))
        }
        Breach::Undefined(failure @ EvalError::RuntimeError { error, .. })
            if failure.bound().is_none() =>
        {
            let message = format!("an assumption, or a rule that it reads, {error}");
            let help = format!("it fails for `{valuation}`; exclude such values with `assume`");
            let error =
                Diagnostic::at(codes::ASSUMPTION_BROKEN, span, message, "cannot be evaluated");
            Err(ValuationsError::Invalid(Box::new(error.help(help))))
        }
        Breach::Undefined(limit) => Ok(Admission::Undecided(limit.bound().unwrap_or(Bound::Facts))),
    }
}
