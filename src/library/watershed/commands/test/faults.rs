//! Expectations about faults, such as `// expect[faults 4/2/1]: counterexample 2`.
//!
//! After `faults` come the values of `--eot`, `--eff` and `--crashes` of `watershed faults`, and
//! then optionally `stop` (for `--crash-effect`) and `baseline` (for `--verdict`). The expected
//! answer is a verdict. The number after `counterexample` is the number of faults in the first
//! minimal counterexample.

use dedalus::program::Program;
use dedalus::source::SourceMap;
use ldfi::{
    CrashMode, FaultsQuestion, LdfiVerdict, MAX_LINEAGE_RUNS, Specification, VerdictRule,
    investigate,
};
use semantics::budget::Budget;

/// An expectation about faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FaultExpectation {
    /// The faults that may occur.
    pub specification: Specification,
    /// The condition under which a run is a counterexample.
    pub rule: VerdictRule,
    /// The name of the expected verdict.
    pub verdict: &'static str,
    /// The number of faults in the first minimal counterexample, if it is given.
    pub size: Option<usize>,
}

/// Parses the parameters in the brackets and the words after the colon.
pub(super) fn read(parameters: &str, words: &str) -> Option<FaultExpectation> {
    let mut parameters = parameters.split_whitespace();
    let numbers: Vec<u64> =
        parameters.next()?.split('/').map(|n| n.parse().ok()).collect::<Option<_>>()?;
    let &[eot, eff, crashes] = &numbers[..] else { return None };
    if eot == 0 || eff > eot {
        return None;
    }
    let crashes = usize::try_from(crashes).ok()?;

    let mut crash_mode = CrashMode::LosesSends;
    let mut rule = VerdictRule::Invariant;
    for word in parameters {
        match word {
            "stop" => crash_mode = CrashMode::Stops,
            "baseline" => rule = VerdictRule::Baseline,
            _ => return None,
        }
    }
    let specification = Specification { eot, eff, crashes, crash_mode };

    let words: Vec<&str> = words.split_whitespace().collect();
    let (verdict, size) = match words[..] {
        ["certified"] => ("certified", None),
        ["vacuous"] => ("vacuous", None),
        ["counterexample"] => ("counterexample", None),
        ["counterexample", size] => ("counterexample", Some(size.parse().ok()?)),
        _ => return None,
    };
    Some(FaultExpectation { specification, rule, verdict, size })
}

/// Checks an expectation, and returns a message if it fails. `program` is `None` if it cannot run
/// in synchronous rounds.
pub(super) fn check(
    expected: &FaultExpectation,
    program: Option<&Program>,
    sources: &SourceMap,
    budget: &Budget,
) -> Result<(), String> {
    let FaultExpectation { specification, rule, verdict, size } = *expected;
    let Some(program) = program else { return Err(format!("expected {verdict}, found error")) };

    if let Some(error) = ldfi::refusals(program, &specification).first() {
        return Err(format!("expected {verdict}, found error: {}", error.message));
    }

    let question = FaultsQuestion {
        specification,
        rule,
        max_counterexamples: 1,
        max_lineage_runs: MAX_LINEAGE_RUNS,
    };
    let answer = investigate(program, &question, budget).map_err(|failure| {
        format!("expected {verdict}, found a rule that fails in round {}", failure.error.round)
    })?;
    if answer.verdict == LdfiVerdict::Certified
        && let Some(error) = ldfi::skipped_goals(program, sources).first()
    {
        return Err(format!("expected {verdict}, found error: {}", error.message));
    }
    if answer.verdict.name() != verdict {
        return Err(format!("expected {verdict}, found {}", answer.verdict.name()));
    }

    let actual_size = answer.counterexamples.first().map(|first| first.faults.len());
    if let Some(size) = size
        && actual_size != Some(size)
    {
        return Err(format!("expected {size} faults, found {}", actual_size.unwrap_or_default()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_and_verdicts_are_read() {
        let read = |parameters, words| {
            read(parameters, words).map(|e| (e.specification.eot, e.rule, e.verdict, e.size))
        };
        assert_eq!(
            read("4/2/1", "counterexample 2"),
            Some((4, VerdictRule::Invariant, "counterexample", Some(2)))
        );
        assert_eq!(
            read("4/2/0 stop baseline", "certified"),
            Some((4, VerdictRule::Baseline, "certified", None))
        );
        for (parameters, words) in [
            ("4/2", "certified"),
            ("4/5/0", "certified"),
            ("0/0/0", "certified"),
            ("4/2/0 later", "certified"),
            ("4/2/0", "confluent"),
            ("4/2/0", "certified 2"),
            ("4/2/0", "counterexample 2 3"),
            ("", ""),
        ] {
            assert_eq!(read(parameters, words), None, "{parameters}: {words}");
        }
    }
}
