//! `watershed check`: whether the outcome of a program depends on when messages arrive.

use crate::commands::Exit;
use crate::session::checkpoint::{CheckpointOptions, resumed};
use crate::session::cluster::{ClusterOptions, Crew, Role, join};
use crate::session::console::Verbosity;
use crate::session::options::{FaultOptions, Format, LimitOptions, Limits, ProgramOptions};
use crate::session::page::{PageFormat, PageOptions};
use crate::session::progress::Watch;
use crate::session::{Input, Loaded, Session, json_text, no_nodes};
use analysis::Analysis;
use analysis::classify::persistence_rule;
use analysis::polarity::distributive;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::schedule::Schedule;
use questions::answer;
use questions::answer::{CheckObject, Refusal};
use questions::check::explained::explained;
use questions::check::minimize::minimize;
use questions::check::points::{Points, first_race, points, unsearched};
use questions::check::vacuous::{idle, vacuous};
use questions::check::{Case, view};
use questions::sarif;
use questions::view::runs;
use report::formats::Drawable;
use report::terminal;
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use semantics::eval::RuntimeError;
use semantics::replay;
use std::path::PathBuf;
use verify::choice::verify;
use verify::instance;
use verify::instance::figures::Figures;
use verify::instance::verify::Verified;
use verify::question::{Answer, Basis, RuntimeFailure, Verdict, check_with};
use verify::question::{ENOUGH, Options};
use verify::valuations::Searched;
use witness::file::WitnessFile;

/// The arguments of `watershed check`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed check program.ded\n  \
    watershed check --points program.ded\n  \
    watershed check --format html -o answer.html program.ded")]
pub struct Arguments {
    #[command(flatten)]
    pub(super) program: ProgramOptions,
    #[command(flatten)]
    pub(super) question: QuestionOptions,
    /// Search for the answer even if a theorem or a proof gives it
    #[arg(long, help_heading = "Search")]
    no_theorems: bool,
    /// Check every network and every input within these bounds, such as `nodes<=2, values<=2, facts<=4`
    #[arg(
        long,
        help_heading = None,
        value_name = "BOUNDS",
        conflicts_with_all = [
            "instance", "nodes", "shrink", "verify_reduction", "checkpoint", "workers", "processes", "process",
            "hostfile", "secret_file", "faulty",
        ],
    )]
    instances: Option<String>,
}

/// The options that `check` and `explore` share.
#[derive(Debug, clap::Args)]
pub struct QuestionOptions {
    #[command(flatten)]
    pub(super) page: PageOptions,
    #[command(flatten)]
    pub(super) faults: FaultOptions,
    #[command(flatten)]
    limits: LimitOptions,
    #[command(flatten)]
    cluster: ClusterOptions,
    /// Verify the reductions: test each choice that they leave out, and compare the answer with a search without them
    #[arg(long, help_heading = "Search")]
    verify_reduction: bool,
    #[command(flatten)]
    checkpoint: CheckpointOptions,
    /// Explain why a fact becomes permanently true in one run but not in the other, and why an invariant is violated
    #[arg(long, help_heading = None)]
    pub(super) why: bool,
    /// Find the rules where message order matters, with the messages that race there and two runs that prove it
    #[arg(long, help_heading = None)]
    pub(super) points: bool,
    /// Remove facts from the program for as long as the verdict stays `diffluent` or `violated`
    #[arg(long, help_heading = None)]
    shrink: bool,
    /// Save two runs with different outcomes, or a run that violates an invariant, to this file
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// Whether the answer is for the page of `serve`.
    #[arg(skip)]
    pub(super) is_served: bool,
}

impl QuestionOptions {
    /// Returns whether the answer includes explanations.
    pub(super) fn explains(&self) -> bool {
        self.why || self.page.format == PageFormat::Html
    }

    /// Returns whether an option is set that works for a single instance only.
    pub(super) fn needs_one_instance(&self) -> bool {
        self.shrink || self.verify_reduction || self.checkpoint.is_asked() || !matches!(self.cluster.shape(), Ok(None))
    }
}

/// Runs `watershed check`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Exit {
    if let Some(bounds) = &arguments.instances {
        return super::instances::run(&arguments.program, &arguments.question, !arguments.no_theorems, bounds, session);
    }
    ask("check", &arguments.program, &arguments.question, !arguments.no_theorems, session)
}

/// Checks whether the program is confluent, for `check` and for `explore`. `command` is the name of the command.
pub fn ask(
    command: &str,
    program: &ProgramOptions,
    question: &QuestionOptions,
    theorems: bool,
    session: &mut Session,
) -> Exit {
    let mut format = question.page.plain();
    let program = &match question.faults.apply(program) {
        Ok(program) => program,
        Err(wrong) => {
            session.report_placeless(&wrong);
            return session.refuse(command, program.names(), format);
        }
    };
    let shape = question.cluster.shape();
    let limits = read_limits(question, session);
    let (Some(limits), Ok(shape)) = (limits, &shape) else {
        session.report_placeless(&shape.err().unwrap_or_default());
        return session.refuse(command, program.names(), format);
    };
    let mut budget = limits.budget(session);
    if shape.as_ref().is_some_and(|shape| shape.process > 0) {
        // Process 0 prints the warnings and the answer.
        session.verbosity = Verbosity::Quiet;
        format = Format::Text;
    }
    let loaded = match session.load_open(program) {
        Some(Input::Closed(loaded)) => *loaded,
        Some(Input::Open(open, sources)) => {
            return super::valuations::run(command, program, question, theorems, (*open, sources), session);
        }
        None => return session.refuse(command, program.names(), format),
    };
    if loaded.program.nodes.is_empty() && !(theorems && answered_without_network(&loaded)) {
        session.report_placeless(&[no_nodes()]);
        return session.refuse(command, program.names(), format);
    }
    let instance = instance::Options {
        every_model: command == "explore",
        recheck: question.verify_reduction,
        ..limits.instance()
    };
    let enough = (command == "check").then_some(ENOUGH);
    let proofs = command == "check";
    let options = Options { theorems, proofs, outcome: false, instance, enough };
    match question.checkpoint.open(command, &loaded, &options, budget.max_facts, shape.is_some()) {
        Ok(checkpoints) => {
            session.output().checkpoints.clone_from(&checkpoints);
            budget.checkpoints = checkpoints;
        }
        Err(wrong) => {
            session.report_placeless(&[*wrong]);
            return session.refuse(command, program.names(), format);
        }
    }
    let mut crew = Crew::Alone(Default::default());
    if let Some(shape) = shape {
        let asked = format!("{command} {theorems} {} {}", options.instance.reductions, budget.max_facts);
        match join(shape, &loaded, &asked, &budget, session) {
            Role::Answers(others) => crew = others,
            Role::Ended(Exit::Wrong) => return session.refuse(command, program.names(), format),
            Role::Ended(exit) => return exit,
        }
    }
    let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
    let update = &mut |progress| watch.update(progress);
    let mut answered = || check_with(&loaded.program, &loaded.analysis, &budget, options, &mut crew, update);
    let rests_on_file = budget.checkpoints.as_ref().is_some_and(|checkpoints| !checkpoints.is_empty());
    let answer = if rests_on_file { resumed(answered) } else { Some(answered()) };
    let Some(answer) = answer else {
        session.report_placeless(&[question.checkpoint.misfit()]);
        return session.refuse(command, program.names(), format);
    };
    session.report_placeless(&crew.diagnostics());
    if let Some(checkpoints) = &budget.checkpoints
        && let Err(wrong) =
            question.checkpoint.close(checkpoints).map(|warning| session.report_placeless(warning.as_slice()))
    {
        session.report_placeless(&[*wrong]);
        return session.refuse(command, program.names(), format);
    }
    if let Ok(answer) = &answer
        && question.verify_reduction
        && answer.findings.figures.searches > 0
    {
        let budget = Budget { enough: Default::default(), checkpoints: None, ..budget.clone() };
        let update = &mut |progress| watch.update(progress);
        let verified = verify(&loaded.program, &budget, &options, &answer.findings, update);
        report_verified(verified, session);
    }
    drop(watch);
    let exit = match answer {
        Ok(mut answer) => {
            let points = question.points.then(|| points(&loaded.program, &loaded.analysis, &mut answer, &budget));
            let (files, shell_words) = (program.names(), program.shell_words());
            let is_shown = matches!(question.page.format, PageFormat::Text | PageFormat::Html);
            let race = (is_shown && points.is_none() && session.verbosity > Verbosity::Quiet)
                .then(|| first_race(&loaded.program, &loaded.analysis, &answer, &budget));
            // The explanations use the rest of the time limit, not a new one.
            let explained = question.explains().then(|| explained(&loaded.program, &answer, &budget));
            let shrink = || minimize(&loaded.program, &answer, &budget, options);
            let fewer = question.shrink.then(shrink).flatten();
            let wants_idle = session.verbosity == Verbosity::Verbose;
            let idle = if wants_idle { idle(&loaded.program, &budget) } else { Vec::new() };
            let case = Case {
                command,
                files: &files,
                shell_words: &shell_words,
                sources: &loaded.sources,
                program: &loaded.program,
                analysis: &loaded.analysis,
                answer: &answer,
                explained: explained.as_deref(),
                points: points.as_ref(),
                race: race.as_ref().and_then(Option::as_ref),
                fewer: fewer.as_ref(),
                idle: &idle,
                instances: None,
                instance: None,
                valuations: None,
            };
            conclude(&case, question, session)
        }
        Err(error) => refuse_failing_rule(command, program, &loaded, &error, format, session),
    };
    crew.finish(exit)
}

/// Reports the result of `--verify-reduction`.
///
/// # Panics
/// Panics if the reductions change the answer. This is an internal error, which is better than a wrong verdict.
fn report_verified(verified: Verified, session: &mut Session) {
    match verified {
        Verified::Same => {}
        Verified::AsFarAsDecided => session.report_placeless(&[Diagnostic::new(
            codes::REDUCTION_NOT_VERIFIED,
            "the reductions are verified only for the part that both searches explored",
        )
        .help("a search reached a limit or left facts undecided: allow more states, time or memory")]),
        Verified::Different(what) => panic!("internal error: the reductions change the answer: {what}"),
    }
}

pub(super) fn read_limits(question: &QuestionOptions, session: &mut Session) -> Option<Limits> {
    question.limits.limits().map_err(|wrong| session.report_placeless(&wrong)).ok()
}

/// Returns whether a theorem answers for a program without a network, that is, for rules alone.
pub(super) fn answered_without_network(loaded: &Loaded) -> bool {
    loaded.analysis.theorem.is_some() && !loaded.program.rules.is_empty() && loaded.program.properties.is_empty()
}

/// Prints the answer and writes the witness.
pub(super) fn conclude(case: &Case<'_>, question: &QuestionOptions, session: &mut Session) -> Exit {
    if case.answer.basis == Basis::Bound(Bound::Law) {
        session.report(case.sources, case.program.broken_law().as_slice());
        return session.refuse(case.command, case.files.to_vec(), question.page.plain());
    }
    let mut exit = exit_of(case.answer);
    match case.answer.verdict {
        Verdict::Inconclusive => session.report(case.sources, &case.analysis.warnings(case.program)),
        Verdict::Diffluent | Verdict::Violated => session.report(case.sources, &distributive::warnings(case.program)),
        Verdict::Confluent | Verdict::Holds => {}
    }
    // A warning that is already reported may name the cause.
    let mut causes =
        session.diagnostics.iter().map(|finding| codes::Code(finding.code)).filter(|code| code.questions_answer());
    let is_explained = causes.any(|code| code != codes::NEVER_DERIVED);
    session.report_placeless(empty_outcome(case).filter(|_| !is_explained).as_slice());
    let is_one_instance = case.instances.is_none() && case.valuations.is_none();
    if matches!(case.answer.verdict, Verdict::Confluent | Verdict::Holds) && is_one_instance && !is_explained {
        session.report(case.sources, vacuous_property(case).as_slice());
    }
    let found = case.answer.witness.is_some() || !case.answer.violations.is_empty();
    if let Some(path) = &question.witness
        && found
    {
        let file = WitnessFile::new(case.program, case.command, answer::witness(case), answer::invariants(case));
        let valuation = case.valuations.and_then(Searched::valuation).map(str::to_string);
        let file = WitnessFile { instance: case.instance.map(str::to_string), valuation, ..file };
        if !session.write_file(path, &file.to_json()) {
            exit = Exit::Wrong;
        }
    }
    let statistics = session.statistics(&case.answer.findings.figures);
    let page = &question.page;
    let headline = terminal::headline(&view::headline(case), session.style());
    session.output().headline = Some((headline.clone(), exit));
    let runs: Vec<Drawable<'_>> = runs::of_case(case).into_iter().map(Drawable::Run).collect();
    if let Some(drawn) = page.drawn(case.program, &runs) {
        return page.show_drawn(drawn, &headline, exit, session);
    }
    let text = match page.plain() {
        Format::Json => json_text(&CheckObject::new(case, session.diagnostics.clone(), statistics)),
        Format::Sarif => json_text(&sarif::log(&session.diagnostics, sarif::of_verdict(case))),
        Format::Text => {
            let document = view::document(case, &statistics, page.is_page());
            let text = page.write(document, case.command, case.files, case.sources, session);
            if question.is_served { super::serve::answer::verdict(case, &statistics, &text, session) } else { text }
        }
    };
    page.deliver(&text, &headline, exit, session)
}

/// Returns a warning if the program is confluent only because no output fact becomes permanently true.
///
fn empty_outcome(case: &Case<'_>) -> Option<Diagnostic> {
    let nothing_lasts = case.answer.findings.certain.as_ref().is_some_and(Vec::is_empty);
    let chooses = !case.answer.findings.chosen.is_empty();
    if case.answer.verdict != Verdict::Confluent || !nothing_lasts || chooses || case.program.facts.is_empty() {
        return None;
    }
    let keep = persistence_rule(case.program, *case.program.outputs.first()?);
    let message = "all runs agree, but on an empty outcome: no output fact becomes permanently true";
    Some(Diagnostic::new(codes::EMPTY_OUTCOME, message).help(format!(
        "to keep an outcome, write a rule such as `{keep};`, and check that the rules before it can fire"
    )))
}

/// Returns a warning if a property holds only because a rule never applies.
fn vacuous_property(case: &Case<'_>) -> Option<Diagnostic> {
    let found = vacuous(case.program, &Budget::default())?;
    let property = case.program.show_property(found.property);
    let name = &case.program.relation(found.rule.head.relation).name;
    let message = format!("`{property}` holds only because this rule for `{name}` never applies");
    Some(
        Diagnostic::at(codes::VACUOUS_PROPERTY, found.rule.span, message, "derives nothing in any run")
            .help("check the numbers and names in this rule, and where the facts that it reads are sent"),
    )
}

/// Returns the points of order after a search of many instances.
///
/// Races are looked for only in the instance that was found to be diffluent or violated.
pub(super) fn points_of_found(program: &Program, analysis: &Analysis, answer: &mut Answer, budget: &Budget) -> Points {
    match answer.verdict {
        Verdict::Diffluent | Verdict::Violated => points(program, analysis, answer, budget),
        Verdict::Confluent | Verdict::Holds | Verdict::Inconclusive => unsearched(program, analysis),
    }
}

fn exit_of(answer: &Answer) -> Exit {
    match (answer.verdict, answer.basis) {
        (Verdict::Confluent | Verdict::Holds, _) => Exit::Yes,
        (Verdict::Diffluent | Verdict::Violated, _) => Exit::No,
        (Verdict::Inconclusive, Basis::Bound(Bound::Interrupt)) => Exit::Interrupted,
        (Verdict::Inconclusive, _) => Exit::Inconclusive,
    }
}

/// Reports a rule that fails with a runtime error in a reachable step, and ends the command.
pub fn refuse_failing_rule(
    command: &str,
    options: &ProgramOptions,
    loaded: &Loaded,
    report: &RuntimeFailure,
    format: Format,
    session: &mut Session,
) -> Exit {
    let schedule = report.schedule.show(&loaded.program);
    session.report(&loaded.sources, &[runtime_error_diagnostic(&loaded.program, report)]);
    if format != Format::Json {
        return session.refuse(command, options.names(), format);
    }
    let statistics = session.statistics(&Figures::default());
    let refusal = Refusal::new(command, options.names(), session.diagnostics.clone(), statistics);
    session.print_json(&Refusal { schedule: Some(schedule), ..refusal }, Exit::Wrong)
}

/// Returns the diagnostic for a rule that fails with a runtime error in the last step of a schedule.
pub fn runtime_error_diagnostic(program: &Program, report: &RuntimeFailure) -> Diagnostic {
    let Stop::RuntimeError { rule, error } = report.error else {
        unreachable!("internal error: a limit that is reported as the error of a rule")
    };
    // Observer rules have numbers of their own. The replay tells whether an observer rule failed.
    let unlimited = semantics::budget::Budget::default();
    let replayed = replay::replay(program, &report.schedule, &unlimited).err();
    let rule = replayed.as_ref().and_then(|step| step.failing_rule(program)).or(program.rules.get(rule.0 as usize));
    runtime_error_finding(program, error, rule.map(|rule| rule.span), &report.schedule)
}

/// Returns the code of the diagnostic for a runtime error.
pub fn runtime_error_code(error: RuntimeError) -> codes::Code {
    match error {
        RuntimeError::DivisionByZero => codes::DIVISION_BY_ZERO,
        RuntimeError::ArithmeticOnSymbol => codes::ARITHMETIC_MEETS_SYMBOL,
        RuntimeError::OrdersIntegerAndSymbol => codes::ORDERING_MEETS_SYMBOL,
        RuntimeError::NotASet
        | RuntimeError::NegativeElement
        | RuntimeError::KeyTwice
        | RuntimeError::NoClause
        | RuntimeError::OtherType => codes::WRONG_VALUE,
        RuntimeError::IntegerBeyond64Bits | RuntimeError::ValueTooLarge => {
            unreachable!("internal error: a limit that is reported as the error of a rule")
        }
    }
}

/// Returns the diagnostic for a runtime error, with the schedule of a run that leads to it.
pub fn runtime_error_finding(
    program: &Program,
    error: RuntimeError,
    rule: Option<dedalus::source::Span>,
    schedule: &Schedule,
) -> Diagnostic {
    let code = runtime_error_code(error);
    let message = format!("a rule {error} in a reachable step");
    let finding = match rule {
        Some(span) => Diagnostic::at(code, span, message, error.to_string()),
        None => Diagnostic::new(code, message),
    };
    finding.help(format!("it fails in the last step of this schedule: {}", schedule.show(program)))
}
