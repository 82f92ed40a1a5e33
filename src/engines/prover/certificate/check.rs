//! Checks that the queries of a certificate are about a program, and that its claims do not depend
//! on each other in a circle. [`super`] explains why this is enough.

use super::parse::{Command, Section, parse_sections};
use super::{CertificateContents, CertificateFlaw, CertificateQuery, Header, Method, Origin};
use crate::claims::{
    ClaimEvidence, ClaimId, Ledger, Lemma, Outline, ProofClaim, Spreading, Strengthening, lemma,
};
use crate::confluence::Dataflow;
use crate::confluence::arguments::argument_from;
use crate::context::{Context, ProofTask};
use crate::cubes;
use crate::obstacle::program_obstacle;
use crate::rations::ProofLimits;
use crate::rule::{Prover, Query, checked_obligations};
use crate::rules::catch_up::can_compare_runs;
use crate::support::{Justification, ProvedGoal, Support, follow_proof};
use crate::translate::PredicateId;
use classifier::proof_rule::ProofRule;
use petgraph::algo::has_path_connecting;
use petgraph::graphmap::DiGraphMap;
use semantics::budget::Budget;
use smt::instantiation::axiom_definitions;
use smt::terms::{Axiom, AxiomSource};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// A bound on the numbers of claims, since claim n makes the checker allocate n + 1 entries.
const MAX_CLAIMS: usize = 1 << 16;

/// Continues the sentence "claim 3 …" if its proof rule does not apply to it.
const WRONG_METHOD: &str = "cannot have this proof";

/// Checks a certificate against the program of a task, whose goals are ignored. This calls no
/// solver, so the caller must still refute the returned queries.
///
/// # Errors
/// Returns the first flaw. If the budget ends, that is a flaw too, so callers should check it
/// before they blame the certificate.
pub fn read(
    task: ProofTask<'_>,
    text: &str,
    budget: &Budget,
) -> Result<CertificateContents, CertificateFlaw> {
    let is_outdated = super::version::is_outdated(text)?;
    let sections = parse_sections(text)?;

    let mut contents = CertificateContents::default();
    // Each chunk has the header of an attempt, followed by the claims of that attempt.
    for attempt in sections.chunk_by(|_, next| matches!(next.header, Header::Claim { .. })) {
        let start = &attempt[0];
        let Header::Attempt { confluence } = start.header else {
            return Err(CertificateFlaw::in_line(start.line, "this claim belongs to no attempt"));
        };
        if !start.queries.is_empty() || program_obstacle(task, None).is_some() {
            return Err(CertificateFlaw::in_line(
                start.line,
                "this attempt does not fit the program",
            ));
        }

        let task = ProofTask { outcome: confluence, ..task };
        let context = Context::new(task, ProofLimits::FIRST, budget);
        let prover = Prover::new(&context);
        let checker = AttemptChecker {
            stated_count: prover.ledger.entries.len(),
            prover,
            is_outdated,
            contents: &mut contents,
            claims: Vec::new(),
            uses: Vec::new(),
            justifications: BTreeMap::new(),
        };
        checker.check(&attempt[1..])?;
    }
    Ok(contents)
}

/// A place where the proof of one claim uses another.
struct ClaimUse {
    user: ClaimId,
    used: ClaimId,
    /// Whether it uses only the induction hypothesis.
    is_hypothesis: bool,
    line: usize,
}

struct AttemptChecker<'c> {
    /// Derives the axioms again, without solving anything.
    prover: Prover<'c>,
    /// The number of claims that the program states, which have the first numbers.
    stated_count: usize,
    /// Whether today's definitions of axioms replace those of an [earlier version](super::version).
    is_outdated: bool,
    contents: &'c mut CertificateContents,
    /// The claims of the attempt, in ascending order.
    claims: Vec<ClaimId>,
    uses: Vec<ClaimUse>,
    justifications: BTreeMap<ClaimId, Justification>,
}

impl AttemptChecker<'_> {
    fn check(mut self, sections: &[Section<'_>]) -> Result<(), CertificateFlaw> {
        // All claims are declared first, because a proof can use later ones.
        for section in sections {
            if let Header::Claim { number, origin, .. } = &section.header {
                self.declare_claim(*number, origin, section.line)?;
            }
        }
        for section in sections {
            if let Header::Claim { number, method, .. } = &section.header {
                self.check_proof(*number, method, section)?;
            }
        }
        self.check_for_cycles()?;
        self.record_results();
        Ok(())
    }

    /// Gives the prover a claim under its number in the certificate.
    fn declare_claim(
        &mut self,
        number: ClaimId,
        origin: &Origin,
        line: usize,
    ) -> Result<(), CertificateFlaw> {
        let no_such_claim = || CertificateFlaw::in_line(line, "the program has no such claim");
        let is_ascending = self.claims.last().is_none_or(|&previous| previous < number);
        if !is_ascending || number.index() >= MAX_CLAIMS {
            return Err(no_such_claim());
        }
        let claim = self.derive_claim(number, origin).ok_or_else(no_such_claim)?;

        // The numbers that the certificate skips get a placeholder. Nothing can use it, because it
        // is never assumed.
        let Prover { context, ledger, .. } = &mut self.prover;
        while ledger.entries.len() <= number.index() {
            ledger.add_claim(ProofClaim::Never(Lemma::new(&context.rules, Vec::new())));
        }
        ledger[number].claim = claim;
        self.claims.push(number);
        Ok(())
    }

    /// Returns the claim with this origin. Returns `None` if the prover would never make such a
    /// claim, because the queries for it might not mean what they should.
    fn derive_claim(&self, number: ClaimId, origin: &Origin) -> Option<ProofClaim> {
        let Prover { context, ledger, .. } = &self.prover;
        let rules = &context.rules;
        let is_local = |index: PredicateId| {
            rules.predicates.get(index.index()).is_some_and(|predicate| predicate.is_local())
        };
        let is_stated = |claim: ClaimId| claim.index() < self.stated_count;

        match *origin {
            Origin::Property if is_stated(number) => Some(ledger[number].claim.clone()),
            // A certificate must not replace a property by an easier claim.
            _ if is_stated(number) => None,

            Origin::Stronger(goal, is_exact, index) if is_stated(goal) => {
                let mode = if is_exact { Strengthening::Exact } else { Strengthening::Loose };
                ledger.strengthen(goal, mode).into_iter().nth(index).map(ProofClaim::Never)
            }
            Origin::SameAtRest => Some(ledger.same_at_rest()),
            Origin::Guess(ref guess) => lemma::lemma(guess, rules).map(ProofClaim::Never),
            Origin::Spreads(predicate, among)
                if among.is_none_or(|role| rules.is_role(role)) && is_local(predicate) =>
            {
                Some(ProofClaim::Never(Lemma::from_spreading(
                    rules,
                    Spreading { predicate, among },
                )))
            }
            Origin::Invariant(ref cube) => {
                let exist =
                    cubes::tables(cube).all(|(_, read)| read.index() < rules.predicates.len());
                exist.then(|| ProofClaim::Invariant(cube.clone()))
            }
            Origin::Confluence(ref claim)
                if can_compare_runs(context) && Dataflow::of(context).is_well_formed(claim) =>
            {
                Some(ProofClaim::Confluence(claim.clone()))
            }
            _ => None,
        }
    }

    fn check_proof(
        &mut self,
        claim: ClaimId,
        method: &Method,
        section: &Section<'_>,
    ) -> Result<(), CertificateFlaw> {
        let line = section.line;
        if let Err(bound) = self.prover.context.budget.check() {
            return Err(CertificateFlaw::in_line(line, format!("the limit `{bound}` was reached")));
        }
        let flaw =
            |problem: &str| CertificateFlaw::in_line(line, format!("claim {claim} {problem}"));

        let premises = match method {
            Method::Query | Method::CatchUp => None,
            Method::Argument(premises) => Some(premises),
            Method::Steps(outline) | Method::Rule(_, outline) => Some(&outline.needs),
        };
        for &used in premises.into_iter().flatten() {
            if !self.claims.contains(&used) {
                return Err(flaw(&format!("rests on claim {used}, which is missing")));
            }
            self.uses.push(ClaimUse { user: claim, used, is_hypothesis: false, line });
        }
        // A query may use any claim, and its assertions show which ones it does.
        assume_only(&mut self.prover.ledger, premises.unwrap_or(&self.claims));

        let (mut justification, expected) = self.derive_queries(claim, method).map_err(flaw)?;
        if expected.len() != section.queries.len() {
            let problem =
                format!("has {} queries instead of {}", section.queries.len(), expected.len());
            return Err(flaw(&problem));
        }
        for (Query { axioms, .. }, commands) in expected.iter().zip(&section.queries) {
            for axiom in self.check_query(claim, axioms, commands, line)? {
                justification.add_axiom(axiom);
            }
        }
        self.justifications.insert(claim, justification);
        Ok(())
    }

    /// Starts the justification of a claim, and returns it with the queries that the claim needs.
    /// An argument needs none, and is checked here. An error continues the sentence "claim 3 …".
    fn derive_queries(
        &mut self,
        claim: ClaimId,
        method: &Method,
    ) -> Result<(Justification, Vec<Query>), &'static str> {
        let ledger = &self.prover.ledger;
        let mut outline = match method {
            Method::Query | Method::CatchUp => Outline::default(),
            Method::Steps(outline) | Method::Rule(_, outline) => Outline::clone(outline),
            Method::Argument(premises) => {
                let ClaimEvidence { rule, outline, reason, .. } =
                    argument_from(ledger, claim, premises)
                        .ok_or("does not follow without a query")?;
                let reason = reason.unwrap_or_default();
                self.contents.unchecked.push(format!("{}: {reason}", ledger.describe(claim)));
                return Ok((Justification::new(rule, outline), Vec::new()));
            }
        };

        let mut rule = method.rule(ledger, claim).ok_or(WRONG_METHOD)?;
        if !rule.applies(ledger, claim) {
            let is_query = matches!(method, Method::Query);
            return Err(if is_query { "needs fair runs without faults" } else { WRONG_METHOD });
        }
        let queries = checked_obligations(&mut *rule, &mut self.prover, claim, &mut outline)
            .ok_or(WRONG_METHOD)?;
        // The rule may need claims that the certificate has not listed.
        if !self.prover.ledger.unproved_among(&outline.needs).is_empty() {
            return Err(WRONG_METHOD);
        }
        if let Method::Rule(..) = method {
            // Only standard rules are known to validate the other fields.
            outline = Outline { needs: outline.needs, ..Outline::default() };
        }
        Ok((Justification::new(rule.name(), outline), queries))
    }

    /// Checks that `commands` only define `axioms`, name terms, and assert instances of the axioms.
    /// Records the query and the claims that it uses, and returns the axioms that it asserts.
    fn check_query<'a>(
        &mut self,
        claim: ClaimId,
        axioms: &'a [Axiom],
        commands: &[Command<'_>],
        header_line: usize,
    ) -> Result<Vec<&'a Axiom>, CertificateFlaw> {
        let derived = axiom_definitions(axioms);
        let derived_lines: BTreeSet<&str> = derived.lines().collect();
        let sources: BTreeMap<&str, AxiomSource> =
            axioms.iter().map(|axiom| (axiom.name.as_str(), axiom.source)).collect();
        let mut asserted = BTreeSet::new();

        let first_line = commands.first().map_or(header_line, |command| command.line);
        let mut query = CertificateQuery { line: first_line, script: String::new(), assertions: 0 };
        for command in commands {
            let Command { line, mut text } = *command;
            if matches!(text, "(set-logic QF_UFLIA)" | "(set-logic ALL)" | "(check-sat)") {
                continue;
            }

            match command.first_words()[..] {
                _ if derived_lines.contains(text) => {}
                ["define-fun", name] if self.is_outdated && sources.contains_key(name) => {
                    let start = format!("(define-fun {name} ");
                    let current = derived.lines().find(|line| line.starts_with(&start));
                    text = current.expect("internal error: an axiom without a definition");
                }
                // A term may have a Skolem function of an axiom that the proof does not use.
                ["declare-fun", name] if name.contains('?') && command.is_simple() => {}
                ["define-fun", name] if command.is_abbreviation(name) => {}
                ["assert", name] if sources.contains_key(name) && command.is_simple() => {
                    query.assertions += 1;
                    asserted.insert(name);
                    if let AxiomSource::Claim(used) = sources[name] {
                        let used = ClaimId::new(used);
                        let is_hypothesis = name.starts_with("hypothesis.");
                        self.uses.push(ClaimUse { user: claim, used, is_hypothesis, line });
                    }
                }
                _ => return Err(forbidden_command(command)),
            }
            let _ = writeln!(query.script, "{text}");
        }
        self.contents.queries.push(query);
        Ok(axioms.iter().filter(|axiom| asserted.contains(axiom.name.as_str())).collect())
    }

    /// Checks that each cycle of uses consists of induction hypotheses only.
    fn check_for_cycles(&self) -> Result<(), CertificateFlaw> {
        let graph: DiGraphMap<ClaimId, ()> =
            self.uses.iter().map(|edge| (edge.user, edge.used)).collect();
        for &ClaimUse { user, used, is_hypothesis, line } in &self.uses {
            if !is_hypothesis && has_path_connecting(&graph, used, user, None) {
                return Err(CertificateFlaw::in_line(
                    line,
                    format!("claim {user} depends on itself"),
                ));
            }
        }
        Ok(())
    }

    /// Records the goals that follow from the claims, and what their proofs rest on. As in the
    /// answer of `prove`, the first attempt that proves a goal counts.
    fn record_results(self) {
        let AttemptChecker { mut prover, contents, claims, justifications, .. } = self;
        assume_only(&mut prover.ledger, &claims);
        let Prover { context, ledger, .. } = &prover;
        let mut record = |property: Option<usize>, goal: ProvedGoal<'_>| {
            let claims = follow_proof(goal, |claim| justifications[&claim].clone());
            contents
                .proofs
                .entry(property)
                .or_insert_with(|| Support { ledger, goal, claims }.basis());
        };

        for &claim in &claims {
            let entry = &ledger[claim];
            if entry.property.is_some() {
                record(entry.property, ProvedGoal::Property(claim));
            }
            if matches!(entry.claim, ProofClaim::SameAtRest(_)) {
                record(None, ProvedGoal::Confluence(&[claim]));
            }
        }
        if context.task.outcome
            && let Some(outcomes) = ledger.proved_outcomes()
        {
            record(None, ProvedGoal::Confluence(&outcomes));
        }
        if context.task.outcome
            && can_compare_runs(context)
            && let Some(outputs) = ledger.proofs_of(&ledger.confluence_claims())
        {
            record(None, ProvedGoal::Confluence(&outputs));
        }
    }
}

/// Makes the ledger treat these claims as proved, and all others as open.
fn assume_only(ledger: &mut Ledger<'_>, claims: &[ClaimId]) {
    for (claim, entry) in ClaimId::enumerate(&mut ledger.entries) {
        let assumed = || ClaimEvidence::new(ProofRule::Dependencies, Vec::new());
        entry.evidence = claims.contains(&claim).then(assumed);
    }
}

fn forbidden_command(command: &Command<'_>) -> CertificateFlaw {
    let line = command.line;
    match command.first_words()[..] {
        ["assert", ..] => CertificateFlaw::in_line(
            line,
            "this asserts something other than an instance of an axiom",
        ),
        [_, name] => CertificateFlaw::in_line(
            line,
            format!("the program does not define `{name}` like this"),
        ),
        _ => CertificateFlaw::in_line(line, "a query cannot have this line"),
    }
}
