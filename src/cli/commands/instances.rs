//! `watershed check --instances`: all small instances of a program instead of one.

use crate::commands::Exit;
use crate::commands::check::{QuestionOptions, answered_without_network, conclude, points_of_found, read_limits};
use crate::session::Session;
use crate::session::console::Verbosity;
use crate::session::options::ProgramOptions;
use crate::session::progress::Watch;
use crate::session::{list, quantity};
use dedalus::diagnostic::{Diagnostic, codes};
use questions::check::Case;
use questions::check::explained::explained;
use verify::instances::{Bounds, search};
use verify::question::{Options, check};

/// The maximum of each bound. A search with a larger bound would not end.
const MOST: usize = 64;

/// Runs `watershed check --instances`.
pub fn run(
    program: &ProgramOptions,
    question: &QuestionOptions,
    theorems: bool,
    bounds: &str,
    session: &mut Session,
) -> Exit {
    let format = question.page.plain();
    let refuse = |session: &mut Session| session.refuse("check", program.names(), format);
    let bounds = match read_bounds(bounds) {
        Ok(bounds) => bounds,
        Err(wrong) => {
            session.report_placeless(&[*wrong]);
            return refuse(session);
        }
    };
    let program = &match question.faults.apply(program) {
        Ok(program) => program,
        Err(wrong) => {
            session.report_placeless(&wrong);
            return refuse(session);
        }
    };
    let Some(limits) = read_limits(question, session) else { return refuse(session) };
    let budget = limits.budget(session);
    let Some((mut loaded, bare)) = session.load_bare(program) else { return refuse(session) };
    let options = Options { theorems, instance: limits.instance(), ..Options::default() };
    let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
    let update = &mut |progress| watch.update(progress);
    let (mut searched, mut instance) = (None, None);
    let answer = if theorems && answered_without_network(&loaded) {
        // A theorem about all instances includes the small ones.
        check(&loaded.program, &loaded.analysis, &budget, options, update).ok()
    } else {
        None
    };
    let mut answer = match answer {
        Some(answer) => answer,
        None => match search(&loaded.program, &bare, bounds, &budget, options, update) {
            Ok(outcome) => {
                searched = Some(outcome.searched);
                if let Some(found) = outcome.found {
                    loaded.sources = found.read.sources;
                    if let Some((program, analysis)) = found.read.program {
                        (loaded.program, loaded.analysis) = (program, analysis);
                    }
                    instance = Some(found.text);
                }
                outcome.answer
            }
            Err(why) => {
                drop(watch);
                session.report_placeless(&[Diagnostic::new(codes::MALFORMED_LIMIT, format!("`--instances`: {why}"))]);
                return refuse(session);
            }
        },
    };
    drop(watch);
    let mut described = program.clone();
    described.reading.instance.clone_from(&instance);
    let (files, shell_words) = (program.names(), described.shell_words());
    let points = question.points.then(|| points_of_found(&loaded.program, &loaded.analysis, &mut answer, &budget));
    let explained = question.explains().then(|| explained(&loaded.program, &answer, &budget));
    let case = Case {
        command: "check",
        files: &files,
        shell_words: &shell_words,
        sources: &loaded.sources,
        program: &loaded.program,
        analysis: &loaded.analysis,
        answer: &answer,
        explained: explained.as_deref(),
        points: points.as_ref(),
        race: None,
        fewer: None,
        idle: &[],
        instances: searched,
        instance: instance.as_deref(),
        valuations: None,
    };
    conclude(&case, question, session)
}

/// Parses bounds such as `nodes<=2, values<=2, facts<=4, steps<=1`. These are also the defaults.
///
/// # Errors
/// Returns an error if a bound is unknown, has no number, or is too large.
pub fn read_bounds(text: &str) -> Result<Bounds, Box<Diagnostic>> {
    let mut bounds = Bounds { nodes: 2, values: 2, facts: 4, steps: 1 };
    for item in list::items(text) {
        let read = item.split_once("<=").and_then(|(name, number)| Some((name.trim(), quantity::number(number)?)));
        let bound = match read.map(|(name, _)| name) {
            Some("nodes") => &mut bounds.nodes,
            Some("values") => &mut bounds.values,
            Some("facts") => &mut bounds.facts,
            Some("steps") => &mut bounds.steps,
            _ => {
                let message = format!(
                    "expected bounds such as `nodes<=2, values<=2, facts<=4` after `--instances`, found `{item}`"
                );
                return Err(Box::new(Diagnostic::new(codes::MALFORMED_LIMIT, message)));
            }
        };
        *bound = read.map_or(0, |(_, number)| usize::try_from(number).unwrap_or(usize::MAX));
        if *bound > MOST {
            let message = format!("expected bounds of at most {MOST} after `--instances`, found `{item}`");
            return Err(Box::new(Diagnostic::new(codes::MALFORMED_LIMIT, message)));
        }
    }
    if bounds.nodes == 0 {
        let message = "`nodes<=0` allows no nodes: `--instances` needs at least one";
        return Err(Box::new(Diagnostic::new(codes::MALFORMED_LIMIT, message)));
    }
    Ok(bounds)
}
