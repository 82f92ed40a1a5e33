//! Expectations about faults, such as `// expect[faults 4/2/1]: counterexample 2`.
//!
//! After `faults` come EOT, EFF and the number of crashes, and then optionally `stop` and
//! `baseline`. The expected answer is a verdict. The number after `counterexample` is the number of
//! faults in the first minimal counterexample.

use dedalus::program::Program;
use ldfi::{CrashMode, MAX_LINEAGE_RUNS, Question, Specification, VerdictRule, investigate};
use semantics::budget::Budget;

/// An expectation about faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FaultExpectation {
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
pub fn read(parameters: &str, words: &str) -> Option<FaultExpectation> {
    let mut parameters = parameters.split_whitespace();
    let numbers: Vec<u64> =
        parameters.next()?.split('/').map(|n| n.parse().ok()).collect::<Option<_>>()?;
    let &[eot, eff, crashes] = &numbers[..] else { return None };
    let mut expected = FaultExpectation {
        specification: Specification {
            eot,
            eff,
            crashes: usize::try_from(crashes).ok()?,
            crash_mode: CrashMode::LosesSends,
        },
        rule: VerdictRule::Invariant,
        verdict: "",
        size: None,
    };
    for word in parameters {
        match word {
            "stop" => expected.specification.crash_mode = CrashMode::Stops,
            "baseline" => expected.rule = VerdictRule::Baseline,
            _ => return None,
        }
    }
    let mut words = words.split_whitespace();
    let verdict = words.next()?;
    expected.verdict =
        ["counterexample", "certified", "vacuous"].into_iter().find(|name| *name == verdict)?;
    if let Some(size) = words.next() {
        expected.size = Some(size.parse().ok()?).filter(|_| expected.verdict == "counterexample");
        expected.size?;
    }
    (words.next().is_none() && eot > 0 && eff <= eot).then_some(expected)
}

/// Returns why an expectation fails, or `None` if it is met.
pub fn failure(
    expected: &FaultExpectation,
    program: Option<&Program>,
    budget: &Budget,
) -> Option<String> {
    let FaultExpectation { specification, rule, verdict, size } = *expected;
    let Some(program) = program else { return Some(format!("expected {verdict}, found error")) };
    let answer = match investigate(
        program,
        &Question { specification, rule, most: 1, max_lineage_runs: MAX_LINEAGE_RUNS },
        budget,
    ) {
        Ok(answer) => answer,
        Err(failure) => {
            return Some(format!(
                "expected {verdict}, found a rule that fails in round {}",
                failure.error.round
            ));
        }
    };
    if answer.verdict.name() != verdict {
        return Some(format!("expected {verdict}, found {}", answer.verdict.name()));
    }
    let found = answer.counterexamples.first().map(|found| found.faults.len());
    (size.is_some() && size != found).then(|| {
        format!("expected {} faults, found {}", size.unwrap_or_default(), found.unwrap_or_default())
    })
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
