//! `watershed faults --async`: faults together with every message order.

use crate::commands::Exit;
use crate::commands::check::{runtime_error_code, runtime_error_diagnostic};
use crate::commands::faults::{Arguments, Crash, read_as, rule, unfit};
use crate::session::console::Verbosity;
use crate::session::options::{Format, count, faulty_nodes};
use crate::session::outputs::Output;
use crate::session::progress::Watch;
use crate::session::{Session, json_text};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::program::{Order, Program, resolve};
use dedalus::source::SourceMap;
use dedalus::syntax::load::{Input, read_text};
use questions::answer::FaultsObject;
use questions::faults::asynchronous::{Answer, Counterexample, Failure, Question, investigate};
use questions::faults::lossy::Lossy;
use questions::faults::plan::Tolerance;
use questions::faults::view::asynchronous as view;
use questions::faults::{Verdict, VerdictRule};
use questions::sarif;
use questions::view::runs::of_counterexample;
use report::formats::Drawable;
use report::terminal;
use semantics::budget::Bound;
use semantics::eval::EvalError;
use std::path::{Path, PathBuf};
use witness::file::{OutcomeObject, WitnessFile};

/// Runs `watershed faults --async`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Exit {
    let format = arguments.page.plain();
    let names = arguments.program.names();
    let mut wrong = Vec::new();
    let tolerance = tolerance(arguments, &mut wrong);
    let limits = arguments.limits.limits().map_err(|more| wrong.extend(more));
    session.report_placeless(&wrong);
    let (Ok(limits), true) = (limits, wrong.is_empty()) else { return session.refuse("faults", names, format) };
    if let Some(path) = &arguments.witness {
        let program = program_beside(path);
        if !may_write_program(&program, session) {
            return session.refuse("faults", names, format);
        }
        session.outputs.push(Output::new("--witness", program));
    }
    let budget = limits.budget(session);
    let mut options: resolve::Options = session.resolving(&arguments.program.reading);
    options.faults.nodes = faulty_nodes(&arguments.faulty);
    let Some((sources, program, trees)) = read_as(arguments, &options, session) else {
        return session.refuse("faults", names, format);
    };
    let mut unfit = unfit(&program, options.nodes.is_some());
    unfit.extend(restricted(&program));
    session.report_placeless(&unfit);
    if unfit.iter().any(Diagnostic::is_error) {
        return session.refuse("faults", names, format);
    }
    let lossy = match Lossy::new(&program, &trees) {
        Ok(lossy) => lossy,
        Err(error) => {
            let message = "this atom reads an observer relation at a numbered step, but asynchronous runs have none";
            let finding = Diagnostic::at(codes::ROUND_IN_BODY, error.span, message, "observer rules derive this")
                .help("read a relation that nodes derive: there the number is that of a local step");
            session.report(&sources, &[finding]);
            return session.refuse("faults", names, format);
        }
    };
    let most = if arguments.all { usize::MAX } else { 1 };
    let question = Question { tolerance, rule: rule(arguments), most, instance: limits.instance() };
    let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
    let answered = investigate(&program, &lossy, &question, &budget, &mut |progress| watch.update(progress));
    drop(watch);
    match answered {
        Ok(answer) => conclude(arguments, (&program, &sources), &question, &answer, session),
        Err(failure) => {
            session.report(&failure.sources, &[of_failure(&failure)]);
            session.refuse("faults", names, format)
        }
    }
}

/// Reads the maximum numbers of faults. Adds an error to `wrong` for each option that does not work with `--async`.
fn tolerance(arguments: &Arguments, wrong: &mut Vec<Diagnostic>) -> Tolerance {
    let mut at_most = |option, text, default| count(option, text, wrong).unwrap_or(default);
    let tolerance = Tolerance {
        omissions: at_most("--omissions", &arguments.omissions, 1),
        crashes: at_most("--crashes", &arguments.crashes, 0),
        restarts: at_most("--restarts", &arguments.restarts, 0),
        duplications: at_most("--duplications", &arguments.duplications, 0),
    };
    if arguments.crash == Crash::Stop {
        let message = "`--crash stop` needs synchronous rounds, so it does not work with `--async`";
        wrong.push(Diagnostic::new(codes::FAULT_PARAMETERS, message).help(
            "with `--async`, a crashed node continues to compute and its messages are lost; \
             to ignore it in `pre` and `post`, write `notin crash(N, N, _)`",
        ));
    }
    tolerance
}

/// Returns the diagnostic for a program whose restrictions `--async` does not support: its faults are messages of a
/// node to itself, which would count for `serial` and `fifo`.
fn restricted(program: &Program) -> Option<Diagnostic> {
    let restriction = if program.order == Order::Fifo {
        "ordered messages (`fifo`)"
    } else if !program.delivery.serial.is_empty() {
        "one message in each step (`serial`)"
    } else if program.delivery.drift.is_some() {
        "a limit on the lead of a node (`drift`)"
    } else {
        return None;
    };
    let message = format!("`faults --async` does not support {restriction}");
    Some(Diagnostic::new(codes::FAULT_PARAMETERS, message).help(
        "declare `finally never bad;`, where `bad` holds for `pre` without `post`, and run `watershed check` with the same \
         faults",
    ))
}

/// Returns the diagnostic for a rule that fails with a runtime error in some run.
fn of_failure(failure: &Failure) -> Diagnostic {
    match (&failure.report, failure.error) {
        (Some(report), _) => runtime_error_diagnostic(&failure.program, report),
        (None, Some(EvalError::RuntimeError { rule, error })) => {
            let span = failure.program.observers[rule.0 as usize].span;
            Diagnostic::at(
                runtime_error_code(error),
                span,
                format!("a rule {error} in the outcome of a run"),
                error.to_string(),
            )
        }
        (None, _) => unreachable!("internal error: a failure that is a bound"),
    }
}

fn conclude(
    arguments: &Arguments,
    (program, sources): (&Program, &SourceMap),
    question: &Question,
    answer: &Answer,
    session: &mut Session,
) -> Exit {
    let mut exit = match answer.verdict {
        Verdict::Certified => Exit::Yes,
        Verdict::Counterexample => Exit::No,
        Verdict::Inconclusive(Bound::Interrupt) => Exit::Interrupted,
        Verdict::Vacuous | Verdict::Inconclusive(_) => Exit::Inconclusive,
    };
    if answer.verdict == Verdict::Vacuous {
        let which = if answer.promised.is_empty() { "`pre`" } else { "`post`" };
        let message = format!("no run without faults has a {which} tuple in its outcome");
        session.report_placeless(&[Diagnostic::new(codes::VACUOUS, message)
            .help("the outcome has only facts that become permanently true: check the rules for `pre` and `post`")]);
    }
    if let (Some(path), Some(found)) = (&arguments.witness, answer.counterexamples.first())
        && !write(path, found, session)
    {
        exit = Exit::Wrong;
    }
    let headline = terminal::headline(&view::headline(question, answer), session.style());
    // A counterexample is a run of a program of its own, which contains the faults.
    let of = answer.counterexamples.first();
    let runs: Vec<Drawable<'_>> = of.into_iter().map(of_counterexample).map(Drawable::Run).collect();
    if let Some(drawn) = arguments.page.drawn(of.map_or(program, |found| &found.program), &runs) {
        return arguments.page.show_drawn(drawn, &headline, exit, session);
    }
    let text = match arguments.page.plain() {
        Format::Json => {
            let statistics = session.statistics(&answer.figures);
            let diagnostics = session.diagnostics.clone();
            let names = arguments.program.names();
            json_text(&FaultsObject::of_asynchronous(program, names, question, answer, diagnostics, statistics))
        }
        Format::Sarif => json_text(&sarif::log(&session.diagnostics, sarif::of_asynchronous_faults(question, answer))),
        Format::Text => {
            let mut bad = SourceMap::new();
            bad.add("bad.faults.ded", of.map_or("", |found| &found.text));
            let analysis = analysis::analyse(program);
            let replay = if of.is_some() { replays(arguments, question) } else { Vec::new() };
            let in_full = arguments.page.is_page();
            let document = view::document((program, &analysis), sources, question, answer, &bad, (replay, in_full));
            arguments.page.write(document, "faults --async", &arguments.program.names(), &SourceMap::new(), session)
        }
    };
    arguments.page.deliver(&text, &headline, exit, session)
}

/// Returns the commands that save the counterexample to a file and replay it.
fn replays(arguments: &Arguments, question: &Question) -> Vec<(String, String)> {
    let (words, mut asked) = (arguments.program.shell_words().join(" "), asked(&question.tolerance));
    if let Some(nodes) = &arguments.faulty {
        asked.push_str(&format!(" --faulty {}", escape::shell(nodes)));
    }
    if question.rule == VerdictRule::Baseline {
        asked.push_str(" --verdict baseline");
    }
    vec![
        ("Save the run".to_string(), format!("watershed faults {words} --async{asked} --witness bad.json")),
        ("Replay".to_string(), "watershed replay bad.faults.ded --schedule bad.json".to_string()),
    ]
}

/// Returns the options that set these maximum numbers of faults, each after a space.
fn asked(tolerance: &Tolerance) -> String {
    let options = [
        ("--omissions", tolerance.omissions, 1),
        ("--crashes", tolerance.crashes, 0),
        ("--restarts", tolerance.restarts, 0),
        ("--duplications", tolerance.duplications, 0),
    ];
    let given = options.into_iter().filter(|&(_, most, default)| most != default);
    given.map(|(option, most, _)| format!(" {option} {most}")).collect()
}

/// The first line of a program that this command writes. The user does not name the file, so the command replaces only
/// a file that starts with this line.
const MARK: &str = "// Written by `watershed faults --witness`: the program with its faults.\n";

/// Returns the file for the program with its faults: `bad.faults.ded` for the witness file `bad.json`.
fn program_beside(witness: &Path) -> PathBuf {
    witness.with_extension("faults.ded")
}

/// Returns whether the program may be written to this file. If not, reports it.
fn may_write_program(path: &Path, session: &mut Session) -> bool {
    let is_written = |read: &(String, String)| read.1.starts_with(MARK);
    if path.symlink_metadata().is_err()
        || read_text(&Input::Path(path.to_path_buf())).is_ok_and(|read| is_written(&read))
    {
        return true;
    }
    let message = format!("`--witness` would replace `{}`, which this command did not write", path.display());
    session.report_placeless(&[Diagnostic::new(codes::OUTPUT_IN_USE, message).help("name another witness file")]);
    false
}

/// Writes a counterexample to a witness file and, beside it, the program with its faults.
fn write(path: &Path, found: &Counterexample, session: &mut Session) -> bool {
    let program = program_beside(path);
    let file = WitnessFile::new(&found.program, "faults", None, Vec::new());
    let outcome = OutcomeObject::new(&found.program, &found.run, &found.claim());
    // The written program has no constants.
    let file = WitnessFile {
        program: vec![program.display().to_string()],
        constants: Vec::new(),
        outcome: Some(outcome),
        ..file
    };
    may_write_program(&program, session)
        && session.write_file(&program, &format!("{MARK}{}", found.text))
        && session.write_file(path, &file.to_json())
}
