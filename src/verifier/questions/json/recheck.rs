//! The JSON object of `prove --recheck`, and its document.

use crate::json::Statistics;
use crate::json::proof::HypothesesObject;
use crate::keywords::RecheckVerdict;
use crate::prove::recheck::{AcceptedCertificate, CertificateObjection};
use crate::view::hypotheses::Hypotheses;
use crate::view::{self, scope};
use classifier::Theorem;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use render::document::{Document, Headline, LabeledRow, Text};
use render::style::Tone;
use render::words::conjoined;
use schemars::JsonSchema;
use semantics::budget::Bound;
use serde::Serialize;

/// The answer of `prove --recheck`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RecheckObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `accepted` if the certificate proves all goals of the program, `refused` if it does not, or
    /// `inconclusive`.
    pub verdict: RecheckVerdict,
    /// What is wrong with the certificate, or the limit that was reached, such as `bound:solver`.
    pub reason: Option<String>,
    /// The line of the certificate that is wrong or was not decided, counted from 1.
    pub line: Option<usize>,
    /// The solver that failed or gave up on that line, and what it said. Otherwise, the field is
    /// absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub solver_failure: Option<String>,
    /// The number of queries of an accepted certificate.
    pub queries: usize,
    /// The solvers that have refuted all of them.
    pub solvers: Vec<&'static str>,
    /// The steps that have no query. Watershed computed them again, but no solver has checked them.
    pub unchecked: Vec<String>,
    /// What an accepted certificate rests on, as in the answer of `prove`.
    pub basis: Option<String>,
    /// The hypotheses of an accepted certificate.
    #[serde(flatten)]
    pub hypotheses: HypothesesObject,
    /// The rows that state `basis` and `hypotheses` for people.
    #[serde(skip)]
    pub theorem_rows: Vec<LabeledRow>,
    /// The end of the headline, if a rule may fail with a runtime error.
    #[serde(skip)]
    pub condition: &'static str,
    /// The places of the rules whose translation the audit could not test.
    pub unexamined: Vec<String>,
    /// `true` if a limit has ended the audit of a proof early. The proof still counts. Otherwise,
    /// the field is absent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub audit_cut_short: bool,
    /// The goals that an accepted certificate was not asked to prove, because `--property` does not
    /// select them.
    pub skipped: Vec<String>,
}

impl RecheckObject {
    /// Creates the object. `files` are the names of the
    /// program's files.
    pub fn new(
        files: Vec<String>,
        program: &Program,
        sources: &SourceMap,
        result: Result<AcceptedCertificate, CertificateObjection>,
    ) -> Self {
        let object = RecheckObject {
            program: files,
            verdict: RecheckVerdict::Inconclusive,
            reason: None,
            line: None,
            solver_failure: None,
            queries: 0,
            solvers: Vec::new(),
            unchecked: Vec::new(),
            basis: None,
            hypotheses: HypothesesObject::default(),
            theorem_rows: Vec::new(),
            condition: "",
            unexamined: Vec::new(),
            audit_cut_short: false,
            skipped: Vec::new(),
        };

        match result {
            Ok(AcceptedCertificate {
                contents,
                theorems,
                restrictions,
                solvers,
                audit,
                skipped,
            }) => {
                let hypotheses = Hypotheses { program, sources, restrictions: &restrictions };
                let queries = contents.queries.len();
                RecheckObject {
                    verdict: RecheckVerdict::Accepted,
                    queries,
                    solvers,
                    unchecked: contents.unchecked,
                    theorem_rows: [view::basis_rows(&theorems, ""), hypotheses.rows()].concat(),
                    condition: scope::without_errors(program),
                    basis: theorems.into_iter().reduce(Theorem::and).map(Theorem::basis),
                    hypotheses: HypothesesObject::new(hypotheses),
                    unexamined: scope::unexamined(sources, &audit.unexamined),
                    audit_cut_short: audit.is_cut_short,
                    skipped,
                    ..object
                }
            }
            Err(CertificateObjection::Refused(flaw)) => RecheckObject {
                verdict: RecheckVerdict::Refused,
                reason: Some(flaw.message),
                line: flaw.line,
                ..object
            },
            Err(CertificateObjection::Inconclusive(bound)) => {
                RecheckObject { reason: Some(format!("bound:{bound}")), ..object }
            }
            Err(CertificateObjection::Undecided { solver, line, reason }) => RecheckObject {
                reason: Some(format!("bound:{}", Bound::Solver)),
                line: Some(line),
                solver_failure: Some(format!(
                    "{solver} did not decide the query in line {line}: {reason}"
                )),
                ..object
            },
        }
    }

    /// Returns the answer for people.
    pub fn document(&self, statistics: &Statistics) -> Document<'static> {
        let next = view::next(Vec::new(), &self.next_steps());
        Document {
            headline: self.headline(),
            summary: Vec::new(),
            parts: vec![view::rows("answer", self.rows()), next],
            statistics: view::statistics(statistics, None),
        }
    }

    fn headline(&self) -> Headline {
        let tone = match self.verdict {
            RecheckVerdict::Accepted => Tone::Good,
            RecheckVerdict::Refused => Tone::Bad,
            RecheckVerdict::Inconclusive => Tone::Open,
        };

        let reason = self.reason.as_deref().unwrap_or_default();
        let meaning = match self.verdict {
            RecheckVerdict::Accepted if self.skipped.is_empty() => {
                format!("the certificate proves every goal of this program{}", self.condition)
            }
            RecheckVerdict::Accepted => {
                let names: Vec<String> =
                    self.skipped.iter().map(|goal| format!("`{goal}`")).collect();
                let skipped = conjoined(&names, view::MAX_GOALS);
                let goals = format!("the selected goals, which do not include {skipped}");
                format!("the certificate proves {goals}{}", self.condition)
            }
            RecheckVerdict::Refused => match self.line {
                Some(line) => format!("in line {line} of the certificate, {reason}"),
                None => format!("the certificate does not prove this program: {reason}"),
            },
            RecheckVerdict::Inconclusive => {
                let reason = self.solver_failure.as_deref().unwrap_or(reason);
                format!("the certificate was not checked completely ({reason})")
            }
        };
        Headline::new(self.verdict, tone, meaning)
    }

    fn rows(&self) -> Vec<LabeledRow> {
        let mut rows = self.theorem_rows.clone();
        if self.queries > 0 {
            let solvers = self.solvers.join(" and ");
            let text = format!("{}, all unsatisfiable according to {solvers}", self.queries);
            rows.push(LabeledRow::new("queries", text));
        }
        rows.extend(view::labeled("unchecked", self.unchecked.iter().cloned().map(Text::from)));
        rows.extend(scope::audit_row(&self.unexamined, self.audit_cut_short));
        rows
    }

    fn next_steps(&self) -> Vec<String> {
        let mut steps = Vec::new();
        let used_only_z3 = self.solvers.len() == 1;
        if used_only_z3 {
            let step =
                "install cvc5 (`pip install cvc5`), so that a second solver checks the queries";
            steps.push(step.to_string());
        }
        if self.verdict == RecheckVerdict::Refused {
            let step =
                "use the options of the proof, or write a new certificate with `--certificate`";
            steps.push(step.to_string());
        }
        steps
    }
}
