//! Asks cvc5 for a second opinion, in another process. That is the command `cvc5`, or else its
//! Python package.

use super::script::Answer;
use semantics::budget::Budget;
use std::io::{Read as _, Write as _};
use std::process::{Command, Stdio};
use std::time::Duration;

/// Does what the command does. Without the package, it prints nothing.
const PYTHON: &str = "
import sys
sys.path = [folder for folder in sys.path if folder]  # A file in the current folder is not the package.
import cvc5
print('installed', flush=True)
for query in sys.stdin.read().split('\\n(reset)\\n'):
    solver = cvc5.Solver(cvc5.TermManager())
    solver.setOption('tlimit-per', '60000')
    parser = cvc5.InputParser(solver)
    parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, query, 'query')
    while not (command := parser.nextCommand()).isNull():
        print(command.invoke(solver, parser.getSymbolManager()), end='', flush=True)
";

/// Returns an answer for each script, or `None` if cvc5 is not installed. A script has declarations
/// and assertions of the logic `QF_UFLIA`. Answers have no models, and are unknown after an error,
/// after a minute, or after the end of the budget.
pub fn satisfiable(scripts: &[&str], budget: &Budget) -> Option<Vec<Answer>> {
    let input: String = scripts
        .iter()
        .map(|script| format!("(set-logic QF_UFLIA)\n{script}(check-sat)\n(reset)\n"))
        .collect();
    let output =
        run(Command::new("cvc5").args(["--lang=smt2", "--tlimit-per=60000"]), &input, budget)
            .or_else(|| {
                let output = run(Command::new("python3").args(["-c", PYTHON]), &input, budget)?;
                Some(output.strip_prefix("installed")?.trim_start().to_string())
            })?;
    let mut lines = output.lines();
    let answer = |_| match lines.next() {
        Some("unsat") => Answer::Unsatisfiable,
        Some("sat") => Answer::Satisfiable(String::new()),
        other => Answer::Unknown(other.unwrap_or_default().to_string()),
    };
    Some(scripts.iter().map(answer).collect())
}

/// Returns what a process prints until it ends or the budget does. Returns `None` if it cannot be
/// started.
fn run(command: &mut Command, input: &str, budget: &Budget) -> Option<String> {
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;
    let mut stdin = child.stdin.take()?;
    let mut stdout = child.stdout.take()?;
    let mut output = String::new();
    std::thread::scope(|scope| {
        // A process that stops reading, or prints something else, just gives fewer answers.
        scope.spawn(move || stdin.write_all(input.as_bytes()));
        scope.spawn(|| stdout.read_to_string(&mut output));
        while matches!(child.try_wait(), Ok(None)) && budget.check().is_ok() {
            std::thread::sleep(Duration::from_millis(5));
        }
        let _ = child.kill();
        let _ = child.wait();
    });
    Some(output)
}
