//! Compares proofs of confluence with searches: no program that is proved may be diffluent.

use super::answers;
use classifier::{Analysis, analyze};
use dedalus::program::Program;
use prover::{ProofBasis, ProofLimits, ProofTask, prove};
use semantics::budget::Budget;
use support::campaign::Tally;
use support::generators::model::Model;
use support::load::try_program;

/// Returns the result of a short attempt, if it is a proof without assumptions.
pub(super) fn proof(program: &Program, analysis: &Analysis) -> Option<ProofBasis> {
    let task = ProofTask {
        program,
        analysis,
        properties: &[],
        outcome: true,
        theory: prover::theory::RUNS,
    };
    let limits = ProofLimits {
        work: 100_000,
        query: 200_000,
        commuting: 600_000,
        simulates: false,
        ..ProofLimits::FIRST
    };
    let findings = prove(task, limits, &Budget::default());
    findings.status_of(None)?.proof().filter(|_| findings.is_unconditional()).cloned()
}

/// If a program is proved, although no theorem applies by the form of its rules, a complete search
/// must find no contested fact.
#[cfg_attr(not(feature = "z3"), expect(dead_code, reason = "its tests need a solver"))]
pub(super) fn what_is_proved_is_confluent(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = try_program(&model.text()) else {
        tally.count("refused as invalid");
        return Ok(());
    };
    let analysis = analyze(&program);
    if let Some(theorem) = analysis.theorem {
        tally.count(theorem.names()[0]);
        return Ok(());
    }
    let found = answers::explore(&program);
    let contested = !found.contested.is_empty();
    let settled = found.stop_reason.is_none() && found.undecided.is_empty() && !contested;
    let Some(proof) = proof(&program, &analysis) else {
        tally.count_if(contested, "not proved, and diffluent");
        tally.count_if(settled, "not proved, and this instance is confluent");
        return Ok(());
    };
    tally.count(if proof.reasons.iter().any(|reason| reason.contains("commute")) {
        "commuting updates"
    } else {
        "catch-up"
    });
    tally.count_if(settled, "proved, explored to the end");
    if contested {
        let fact = &found.contested[0];
        return Err(format!("proved, and {} is contested", fact.show(&program)));
    }
    Ok(())
}
