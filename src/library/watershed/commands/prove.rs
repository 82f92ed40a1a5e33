//! `prove`: proves the properties and the confluence of a program for every network and
//! every input.

use super::check::show::{missing_run_warning, witness_file};
use super::{Answered, Command, read_file, reject_settings};
use crate::session::{Progress, ProofMeter, Session};
use questions::json::{ProofObject, RecheckObject, Statistics};
use questions::prove::proof::ProveCase;
use questions::prove::question::ProveResult;
use questions::prove::recheck::{CertificateObjection, recheck, recheck_upgraded};
use questions::prove::view;
use questions::prove::view::obstacles;
use questions::report::{Answer, Exit};
use questions::{Error, Settings};
use render::document::Document;
use semantics::budget::Budget;
use std::path::PathBuf;
use verify::effort::Effort;
use verify::read::AnalyzedProgram;

/// Looks for a proof for every network and every input, and for a counterexample. Only `reachable`
/// is about the program's own instance.
#[derive(Debug, Clone, Default)]
pub struct Prove {
    /// The file that gets the counterexample, if one is found.
    pub witness: Option<PathBuf>,
    /// The file that gets the proof's queries, for [`Recheck`] or another solver.
    pub certificate: Option<PathBuf>,
    /// The file that gets the inferred lemmas, with which the proof needs no guesses.
    pub lemmas: Option<PathBuf>,
}

impl Command for Prove {
    type Details = ProofObject;

    fn name(&self) -> &'static str {
        "prove"
    }

    fn run(self, mut settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        let refused = [("keep_going", settings.keep_going), ("theorems", !settings.theorems)];
        reject_settings("prove", &refused)?;
        session.will_write("--witness", self.witness.as_deref());
        session.will_write("--certificate", self.certificate.as_deref());
        session.will_write("--save-lemmas", self.lemmas.as_deref());
        settings.wants_certificate = self.certificate.is_some();

        let subject = session.accept(settings.load_for_proof(budget)?)?;
        let AnalyzedProgram { sources, program, analysis } = &subject.model;
        let problem = settings.proof_problem(program, analysis)?;
        session.report(sources, &obstacles::warnings(&problem));
        session.set_open_goals(&problem.program, problem.goals.iter());

        let files = &session.request.files;
        let valuation = settings.valuation.as_deref();
        let suggests_saving = self.witness.is_none();
        let on_interim = &mut |found: &ProveResult| {
            let proof =
                ProveCase { files, valuation, sources, program, analysis, found, suggests_saving };
            session.set_open_goals(program, proof.open_goals());
            session.progress(Progress::Obstacle(view::failures::first_obstacle(&proof)));
            match found.cut {
                Some(bound) => session.set_partial_fallback(&proof, bound),
                // Exit code 0 promises that the proof was saved, so `write_files` keeps this answer
                // later.
                None if self.saves_proof() && proof.exit() == Exit::Yes => {}
                None => session.set_fallback(&proof),
            }
        };
        let meter = ProofMeter::start(Effort(settings.effort).total_work(program));
        session.progress(Progress::Proof(meter.clone()));
        let watch = &mut |progress| {
            session.state().search = progress;
            meter.record(progress);
        };
        let found = &settings.find_proof(&subject, budget, watch, on_interim)?;

        let proof =
            ProveCase { files, valuation, sources, program, analysis, found, suggests_saving };
        write_files(&self, &proof, session);
        session.report(sources, &proof.warnings(budget));
        Ok(session.conclude(&proof))
    }
}

impl Prove {
    fn saves_proof(&self) -> bool {
        self.certificate.is_some() || self.lemmas.is_some()
    }
}

/// Writes the files for `--witness`, `--certificate` and `--save-lemmas`.
fn write_files(options: &Prove, proof: &ProveCase<'_>, session: &Session) {
    if let Some(path) = &options.witness {
        let case = proof.case();
        session.report(proof.sources, missing_run_warning(&case).as_slice());
        if let Some(mut file) = witness_file(&case) {
            file.valuation = proof.valuation.map(str::to_string);
            session.write_file(path, &file.to_json());
        }
    }

    let mut are_written = true;
    if let Some(path) = &options.certificate {
        are_written &= session.write_file(path, &proof.certificate());
    }
    // A failed attempt must not replace the lemmas of an earlier proof.
    if let Some(path) = &options.lemmas
        && (proof.is_proved() || (!proof.drafted_lemmas().is_empty() && !path.exists()))
    {
        are_written &= session.write_file(path, &proof.inferred_lemmas());
    }
    if are_written && options.saves_proof() {
        session.set_fallback(proof);
    }
}

/// Checks that a certificate proves the program, with cvc5 too if that is installed.
#[derive(Debug, Clone)]
pub struct Recheck {
    /// The file that [`Prove`] has written.
    pub certificate: PathBuf,
}

impl Command for Recheck {
    type Details = RecheckObject;

    fn name(&self) -> &'static str {
        "prove"
    }

    fn run(self, mut settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        let model = &session.accept(settings.load_for_proof(budget)?)?.model;
        let problem = settings.proof_problem(&model.program, &model.analysis)?;
        let (_, certificate) = read_file(&self.certificate)?;
        let result = recheck(&problem, &model.sources, &certificate, budget);
        let upgraded = match result {
            Err(CertificateObjection::Refused(_)) => {
                recheck_upgraded(&settings, model, &certificate, budget)
            }
            _ => None,
        };
        let (model, result) = match &upgraded {
            Some((renumbered, accepted)) => (renumbered, Ok(accepted.clone())),
            None => (model, result),
        };
        // A declared join or function that has broken its laws voids every answer.
        if let Some(error) = model.program.broken_law() {
            return Err(Error::new(&model.sources, [error]));
        }

        let exit = match result {
            Ok(_) => Exit::Yes,
            Err(CertificateObjection::Refused(_)) => Exit::No,
            Err(CertificateObjection::Inconclusive(bound)) => Exit::at_limit(bound),
            Err(CertificateObjection::Undecided { .. }) => Exit::Inconclusive,
        };
        let object = RecheckObject::new(
            session.request.files.clone(),
            &model.program,
            &model.sources,
            result,
        );
        Ok(session.conclude(&RecheckAnswer { object, exit }))
    }
}

/// The answer of `--recheck`.
struct RecheckAnswer {
    object: RecheckObject,
    exit: Exit,
}

impl Answer for RecheckAnswer {
    type Details = RecheckObject;

    fn exit(&self) -> Exit {
        self.exit
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        self.object.document(statistics)
    }

    fn details(&self) -> RecheckObject {
        self.object.clone()
    }
}
