//! Writes the certificate of a proof, and checks that a certificate is about a program.
//!
//! A certificate is a list of queries in SMT-LIB. That a solver refutes them says nothing by
//! itself, since the queries could assert anything. So each claim begins with a [`Header`] that
//! says what it is, and [`read`] derives its axioms again from the program. A query may only
//! declare and define what these axioms need, name terms, and assert instances of these axioms.
//!
//! **Soundness.** If such a query has no model, its claim follows from the claims that it uses. A
//! claim may be used in full, or as an induction hypothesis for the earlier positions of a run. If
//! all cycles of uses consist of hypotheses, then the components of this graph can be proved one
//! after the other, each by induction ([`crate::rules::run_axioms`], [`crate::rules::catch_up`]).
//! Nothing in a certificate is trusted: it may choose any lemma or invariant, because it has to
//! prove what it chooses.

mod check;
mod parse;
pub mod version;

pub use check::read;

use crate::claims::{
    ClaimEntry, ClaimEvidence, ClaimId, ConfluenceClaim, Ledger, Lemma, Outline, ProofClaim,
    RuleName, StrengthenedFrom, Strengthening,
};
use crate::rule::Rule;
use crate::rules;
use crate::support::ProofBasis;
use crate::translate::PredicateId;
use classifier::proof_rule::ProofRule;
use dedalus::program::cube::Cube;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// The start of a line with a [`Header`]. To a solver, it is a comment.
const HEADER_PREFIX: &str = ";; ";

/// A reason to refuse a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateFlaw {
    /// The line of the certificate, counted from 1. `None` if something is missing.
    pub line: Option<usize>,
    /// What is wrong, as a sentence without a period.
    pub message: String,
}

impl CertificateFlaw {
    /// Creates a flaw in a line.
    pub fn in_line(line: usize, message: impl Into<String>) -> CertificateFlaw {
        CertificateFlaw { line: Some(line), message: message.into() }
    }
}

/// A query that asserts only what follows from the program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateQuery {
    /// Its first line in the certificate, counted from 1.
    pub line: usize,
    /// Its declarations, definitions and assertions in SMT-LIB, without any other commands or
    /// comments.
    pub script: String,
    /// The number of assertions.
    pub assertions: usize,
}

/// What a certificate proves, provided that none of its queries has a model.
#[derive(Debug, Clone, Default)]
pub struct CertificateContents {
    /// What the proof of each goal rests on, by the index of its property. `None` stands for
    /// confluence. Only the assumptions, the rules and the faults are filled in.
    pub proofs: BTreeMap<Option<usize>, ProofBasis>,
    /// The queries, which a solver still has to refute.
    pub queries: Vec<CertificateQuery>,
    /// The claims that have no query, so that no solver checks them. Each comes with its argument,
    /// which was derived again.
    pub unchecked: Vec<String>,
}

/// A line of JSON that says what the following queries are for, such as
/// `{"claim":{"number":0,"states":"property","by":"query"}}`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Header {
    /// The start of an *attempt*, which is one call of the prover and numbers its claims anew. The
    /// field says whether confluence was a goal.
    Attempt { confluence: bool },
    /// The start of a claim: what it states, and by which method it is proved.
    Claim {
        number: ClaimId,
        #[serde(rename = "states")]
        origin: Origin,
        #[serde(rename = "by")]
        method: Method,
    },
}

impl Header {
    fn to_line(&self) -> String {
        let json = serde_json::to_string(self).expect("internal error: a header is not JSON");
        format!("{HEADER_PREFIX}{json}\n")
    }
}

/// How a claim is derived from the program. The last three variants are those of [`ProofClaim`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Origin {
    /// The property or hint to which [`Ledger::new`] gives the number of the claim.
    Property,
    /// A [strengthened goal](StrengthenedFrom): the goal, whether the mode is exact, and the index.
    Stronger(ClaimId, bool, usize),
    /// The lemma that forbids this body.
    Guess(Cube),
    /// The predicate and the role of a [`Spreading`](crate::claims::Spreading).
    Spreads(PredicateId, Option<PredicateId>),
    Invariant(Cube),
    Confluence(ConfluenceClaim),
    SameAtRest,
}

impl Origin {
    fn new(entry: &ClaimEntry) -> Origin {
        if let Some(guess) = &entry.guess {
            return Origin::Guess(guess.clone());
        }
        if let Some(StrengthenedFrom { goal, mode, index }) = entry.strengthened_from {
            return Origin::Stronger(goal, mode == Strengthening::Exact, index);
        }
        match entry.claim {
            ProofClaim::Never(Lemma { spreading: Some(spreading), .. }) => {
                Origin::Spreads(spreading.predicate, spreading.among)
            }
            ProofClaim::Never(_) | ProofClaim::Snapshots(..) => Origin::Property,
            ProofClaim::Invariant(ref cube) => Origin::Invariant(cube.clone()),
            ProofClaim::Confluence(ref claim) => Origin::Confluence(claim.clone()),
            ProofClaim::SameAtRest(_) => Origin::SameAtRest,
        }
    }
}

/// How a claim is proved. The standard rules have the spellings of the first format.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Method {
    /// By one query about whole runs.
    Query,
    /// By the obligations of catch-up.
    CatchUp,
    /// By an argument from these claims, without a query.
    Argument(Vec<ClaimId>),
    /// By obligations about steps, whose queries follow from this outline.
    Steps(Box<Outline>),
    /// By the obligations that the rule with this name derives from this outline.
    Rule(String, Box<Outline>),
}

impl Method {
    fn new(ClaimEvidence { rule, outline, .. }: &ClaimEvidence) -> Method {
        match rule {
            RuleName::Standard(ProofRule::RunAxioms) => Method::Query,
            RuleName::Standard(ProofRule::CatchUp) => Method::CatchUp,
            _ if rule.is_argument() => Method::Argument(outline.needs.clone()),
            RuleName::Standard(_) => Method::Steps(outline.clone().into()),
            RuleName::Own { name, .. } => Method::Rule(name.to_string(), outline.clone().into()),
        }
    }

    /// Returns the rule by which it proves a claim, unless there is no such rule.
    fn rule(&self, ledger: &Ledger<'_>, claim: ClaimId) -> Option<Box<dyn Rule>> {
        let mut rules = rules::all().into_iter();
        let standard = match self {
            Method::Query => ProofRule::RunAxioms,
            Method::CatchUp => ProofRule::CatchUp,
            Method::Steps(_) if ledger.forbidden_cube(claim).is_some() => ProofRule::Induction,
            Method::Steps(outline) if outline.measures.is_some() => ProofRule::Quiescence,
            Method::Steps(_) => ProofRule::CommutingUpdates,
            Method::Argument(_) => return None,
            Method::Rule(wanted, _) => {
                return rules.find(
                    |rule| matches!(rule.name(), RuleName::Own { name, .. } if name == wanted),
                );
            }
        };
        rules.find(|rule| rule.name().is(standard))
    }
}

/// Returns the certificate for some proved claims, which must include all that they use.
pub(crate) fn write(ledger: &Ledger<'_>, claims: &BTreeSet<ClaimId>) -> String {
    let attempt = Header::Attempt { confluence: ledger.context.task.outcome };
    let mut text = format!("\n{}", attempt.to_line());
    for &number in claims {
        let entry = &ledger[number];
        let evidence = entry.proof();
        let header =
            Header::Claim { number, origin: Origin::new(entry), method: Method::new(evidence) };

        let _ = writeln!(text, "\n; ==== Claim {number}: {}", one_line(&ledger.describe(number)));
        text.push_str(&header.to_line());
        write_queries(&mut text, evidence);
    }
    text
}

fn write_queries(text: &mut String, evidence: &ClaimEvidence) {
    if let Some(reason) = &evidence.reason
        && evidence.rule.is_argument()
    {
        let _ = writeln!(text, "; No query: {reason}.");
    }
    for (title, refutation) in &evidence.queries {
        if !title.is_empty() {
            let _ = writeln!(text, "; ---- {}", one_line(title));
        }
        let _ = writeln!(text, "{}(reset)", refutation.script());
    }
}

/// Removes line breaks, which would end a comment.
fn one_line(text: &str) -> String {
    text.replace(['\n', '\r'], " ")
}
