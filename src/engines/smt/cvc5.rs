//! Asks cvc5 for a second opinion. It runs in a child process: the `cvc5` command if that is
//! installed, and otherwise its Python package.

use super::script::ScriptAnswer;
use crate::terms::set_logic;
use dedalus::child::{self, EndedProcess};
use semantics::budget::Budget;
use std::process::Command;

/// Emulates the `cvc5` command, after printing `installed`. Without the package, it prints nothing.
const PYTHON_DRIVER: &str = "
import sys
# A file in the current folder is not the package.
sys.path = [folder for folder in sys.path if folder]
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

/// Returns an answer for each script, or `None` if cvc5 is not installed.
///
/// A script consists of declarations and assertions without quantifiers. Its answer includes no
/// model, and is unknown if cvc5 fails, needs more than a minute, or outlasts the budget.
pub fn satisfiable(scripts: &[&str], budget: &Budget) -> Option<Vec<ScriptAnswer>> {
    let input: String = scripts
        .iter()
        .map(|script| format!("{}\n{script}(check-sat)\n(reset)\n", set_logic(script)))
        .collect();
    let output = run_executable(&input, budget).or_else(|| run_python_package(&input, budget))?;

    let mut lines = output.lines().filter(|line| !line.is_empty());
    let mut answers = Vec::new();
    for _ in scripts {
        answers.push(match lines.next().unwrap_or("it ended without an answer") {
            "unsat" => ScriptAnswer::Unsatisfiable,
            "sat" => ScriptAnswer::Satisfiable(String::new()),
            reason => ScriptAnswer::Unknown(reason.to_string()),
        });
    }

    // After an error or a crash, the answers may not be about these scripts.
    if answers.iter().all(|answer| matches!(answer, ScriptAnswer::Unsatisfiable))
        && let (Some(last), Some(complaint)) = (answers.last_mut(), lines.next())
    {
        *last = ScriptAnswer::Unknown(complaint.to_string());
    }
    Some(answers)
}

fn run_executable(input: &str, budget: &Budget) -> Option<String> {
    run(Command::new("cvc5").args(["--lang=smt2", "--tlimit-per=60000"]), input, budget)
}

fn run_python_package(input: &str, budget: &Budget) -> Option<String> {
    let output = run(Command::new("python3").args(["-c", PYTHON_DRIVER]), input, budget)?;
    Some(output.strip_prefix("installed")?.trim_start().to_string())
}

/// Returns what a process prints until it exits or the budget runs out, and then a line with its
/// status if it fails. Returns `None` if it cannot be started.
fn run(command: &mut Command, input: &str, budget: &Budget) -> Option<String> {
    let EndedProcess { status, mut output, .. } =
        child::run(command, input.as_bytes(), || budget.check().is_err()).ok()?;
    if !status.success() {
        output += &format!("\nit ended with {status}");
    }
    Some(output)
}
