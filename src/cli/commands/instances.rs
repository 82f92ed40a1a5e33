//! `watershed check --up-to`: all small instances of a program instead of one.

use crate::Error;
use crate::commands::Exit;
use crate::commands::check::show::show;
use crate::commands::check::{Asking, CommandHost};
use crate::library::decide::Decided;
use crate::library::load::Subject;
use crate::session::{Session, list, quantity};
use dedalus::diagnostic::{Diagnostic, codes};
use verify::instances::{Bounds, search};
use verify::read::read_bare;

/// The maximum of each bound. A search with a larger bound would not end.
const MAX_BOUND: usize = 64;

/// Answers for all small instances.
pub(super) fn answer(asking: &Asking<'_>, bounds: &str, session: &mut Session) -> Result<Exit, Error> {
    let Asking { checker, budget, .. } = asking;
    let bounds = read_bounds(bounds)?;
    let (read, bare) = read_bare(&checker.inputs, &checker.options);
    let model = session.accept(Subject::closed(read)?)?.model;
    let bare = bare.expect("a valid program has a form without its instance");
    if let Some(refusal) = model.program.refuses_all_instances("a search of all instances") {
        return Err(Error::new(&model.sources, [refusal]));
    }
    let problem = checker.problem(&model)?;
    let mut host = CommandHost::new(asking, session, |options| &mut options.reading.instance);
    let outcome = search(&problem, &bare, bounds, checker.plan(asking.plan), budget, &mut host);
    drop(host);
    let outcome = outcome.map_err(|why| Diagnostic::new(codes::MALFORMED_LIMIT, format!("`--up-to`: {why}")))?;
    let (instance, read) = outcome.found.map(|found| (found.text, found.read)).unzip();
    let instances = outcome.searched.map(|searched| (searched, instance));
    show(asking, Decided { instances, ..Decided::new(&model, read, outcome.answer)? }, session)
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
                let message =
                    format!("expected bounds such as `nodes<=2, values<=2, facts<=4` after `--up-to`, found `{item}`");
                return Err(Box::new(Diagnostic::new(codes::MALFORMED_LIMIT, message)));
            }
        };
        *bound = read.map_or(0, |(_, number)| usize::try_from(number).unwrap_or(usize::MAX));
        if *bound > MAX_BOUND {
            let message = format!("expected bounds of at most {MAX_BOUND} after `--up-to`, found `{item}`");
            return Err(Box::new(Diagnostic::new(codes::MALFORMED_LIMIT, message)));
        }
    }
    if bounds.nodes == 0 {
        let message = "`nodes<=0` allows no nodes: `--up-to` needs at least one";
        return Err(Box::new(Diagnostic::new(codes::MALFORMED_LIMIT, message)));
    }
    Ok(bounds)
}
