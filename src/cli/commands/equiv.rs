//! `watershed equiv P… -- Q…`: whether two programs have the same ultimate models.
//!
//! The programs are compared on their own instances, for all values of their unknown inputs, or on all small instances.

use crate::commands::Exit;
use crate::commands::instances::read_bounds;
use crate::session::console::Verbosity;
use crate::session::options::{Format, FormatOptions, LimitOptions, Limits, ProgramOptions, ReadingOptions};
use crate::session::progress::Watch;
use crate::session::{Loaded, Session, no_nodes};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::resolve::unsupported;
use questions::answer::EquivObject;
use questions::equiv::question::{Comparison, NotComparable, Side, align, compare};
use questions::equiv::{EquivCase, view};
use questions::equiv::{instances, valuations};
use questions::sarif;
use semantics::budget::{Bound, Budget};
use std::ffi::{OsStr, OsString};
use std::path::Path;
use verify::instance::figures::Figures;
use verify::instances::Subject;
use verify::read::Read;

/// The arguments of `watershed equiv`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed equiv old.ded -- new.ded\n  \
    watershed equiv --instances 'nodes<=2, values<=2, facts<=2' old.ded -- new.ded")]
pub struct Arguments {
    /// Files that make up the first program; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    first: Vec<OsString>,
    /// Files that make up the second program, after `--`
    #[arg(required = true, last = true, value_name = "OTHER")]
    second: Vec<OsString>,
    #[command(flatten)]
    reading: ReadingOptions,
    /// Compare the programs for every network and every input within these bounds, such as `nodes<=2, values<=2,
    /// facts<=4`
    #[arg(long, value_name = "BOUNDS", conflicts_with_all = ["instance", "nodes", "valuation"])]
    instances: Option<String>,
    #[command(flatten)]
    format: FormatOptions,
    #[command(flatten)]
    limits: LimitOptions,
}

/// Runs `watershed equiv`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Exit {
    let format = arguments.format.format;
    let misplaced: Vec<Diagnostic> = arguments.second.iter().filter_map(|word| misplaced_option(word)).collect();
    if !misplaced.is_empty() {
        session.report_placeless(&misplaced);
        return session.refuse("equiv", Vec::new(), format);
    }
    let programs = [&arguments.first, &arguments.second]
        .map(|files| ProgramOptions { files: files.clone(), reading: arguments.reading.clone() });
    let asked = match arguments.limits.limits() {
        Ok(limits) => Some(limits),
        Err(wrong) => {
            session.report_placeless(&wrong);
            None
        }
    };
    let case = asked.and_then(|limits| {
        let question = Question { programs: &programs, budget: limits.budget(session), limits };
        match &arguments.instances {
            Some(bounds) => question.on_small_instances(bounds, session),
            None if arguments.reading.instance.is_some() => question.on_given_instance(session),
            None => question.on_own_instances(session),
        }
    });
    match case {
        Some(case) => conclude(&case, format, session),
        None => session.refuse("equiv", programs.iter().flat_map(ProgramOptions::names).collect(), format),
    }
}

/// Returns an error for an option after `--`, where all words are files. Returns `None` if there is a file with that
/// name.
fn misplaced_option(word: &OsStr) -> Option<Diagnostic> {
    let shown = word.to_string_lossy();
    if shown == "-" || !shown.starts_with('-') || Path::new(word).exists() {
        return None;
    }
    let message = format!("expected a file of the second program after `--`, found the option `{shown}`");
    let help = "write options before `--`: `watershed equiv --instances 'facts<=2' old.ded -- new.ded`";
    Some(Diagnostic::new(codes::USAGE, message).help(help))
}

/// Two programs to compare. Each method reports the errors that prevent the comparison and then returns `None`.
struct Question<'a> {
    programs: &'a [ProgramOptions; 2],
    limits: Limits,
    budget: Budget,
}

impl Question<'_> {
    fn on_given_instance(&self, session: &mut Session) -> Option<EquivCase> {
        let [first, second] = [0, 1].map(|side: usize| session.load_instance(&self.programs[side]));
        self.closed([first?, second?], [None, None], session)
    }

    fn on_own_instances(&self, session: &mut Session) -> Option<EquivCase> {
        let [first, second] = [0, 1].map(|side: usize| session.load_unvalued(&self.programs[side]));
        let ((sources, first), (other_sources, second)) = (first?, second?);
        let valuation = self.programs[0].reading.valuation.as_ref();
        if first.program.nodes.is_empty() || second.program.nodes.is_empty() {
            session.report_placeless(&[no_nodes()]);
            return None;
        }
        if first.unknowns.is_empty() && second.unknowns.is_empty() {
            if valuation.is_some() {
                let message = "`--valuation`: the programs have no unknowns";
                session.report_placeless(&[
                    Diagnostic::new(codes::BAD_VALUATION, message).help("run the command without `--valuation`")
                ]);
                return None;
            }
            let loaded = [(sources, first), (other_sources, second)];
            let loaded =
                loaded.map(|(sources, open)| Loaded { sources, program: open.program, analysis: open.analysis });
            return self.closed(loaded, [None, None], session);
        }
        for (sources, open) in [(&sources, &first), (&other_sources, &second)] {
            if let Some(finding) = unsupported(&open.program) {
                session.report(sources, &[finding.help("without unknown inputs, `equiv` supports them")]);
                return None;
            }
        }
        let pair = valuations::Pair::new(&first, &second).map_err(|why| not_comparable(&why, session)).ok()?;
        let Some(text) = valuation else { return self.for_all_values(&pair, session) };
        let valuation = pair.valuation(text).map_err(|wrong| session.report_placeless(&wrong)).ok()?;
        let [first, second] = pair.with(&valuation).map(|Read { sources, program, diagnostics, .. }| {
            session.report(&sources, &diagnostics);
            program.map(|(program, analysis)| Loaded { sources, program, analysis })
        });
        self.closed([first?, second?], pair.parts(&valuation), session)
    }

    /// Compares two programs without unknown inputs.
    fn closed(&self, loaded: [Loaded; 2], parts: [Option<String>; 2], session: &mut Session) -> Option<EquivCase> {
        let sources = [loaded[0].sources.clone(), loaded[1].sources.clone()];
        let mut sides = loaded.map(|loaded| Side { program: loaded.program, analysis: loaded.analysis });
        align(&mut sides).map_err(|why| not_comparable(&why, session)).ok()?;
        let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
        let update = &mut |progress| watch.update(progress);
        let compared = compare(&sides, &self.budget, self.limits.instance(), update);
        drop(watch);
        let compared = compared.map_err(|(side, error)| {
            let finding = super::check::runtime_error_diagnostic(&sides[side].program, &error);
            session.report(&sources[side], &[finding]);
        });
        let instance = self.programs[0].reading.instance.clone();
        let shell_words = self.shell_words(instance.as_ref(), &parts);
        let (instances, instance, valuations) = (None, None, None);
        let compared = compared.ok()?;
        let files = self.files();
        Some(EquivCase { files, shell_words, sides, compared, instances, instance, valuations, parts })
    }

    fn for_all_values(&self, pair: &valuations::Pair, session: &mut Session) -> Option<EquivCase> {
        if !cfg!(feature = "z3") {
            session.report_placeless(&[super::valuations::no_solver()]);
            return None;
        }
        let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
        let update = &mut |progress| watch.update(progress);
        let outcome = valuations::search(pair, &self.budget, self.limits.instance(), update);
        drop(watch);
        let outcome = match outcome {
            Ok(outcome) => outcome,
            Err(valuations::NoAnswer::Contradictory) => {
                session.report_placeless(&[super::valuations::contradictory()]);
                return None;
            }
            Err(valuations::NoAnswer::RuntimeError(error, read, valuation)) => {
                super::valuations::report_failing_rule(&error, &read, &valuation, session);
                return None;
            }
        };
        let valuations::Outcome { compared, found, parts, searched } = outcome;
        let shell_words = self.shell_words(None, &parts);
        let sides = found.unwrap_or_else(|| pair.sides());
        let (files, instances, instance, valuations) = (self.files(), None, None, Some(searched));
        Some(EquivCase { files, shell_words, sides, compared, instances, instance, valuations, parts })
    }

    fn on_small_instances(&self, bounds: &str, session: &mut Session) -> Option<EquivCase> {
        let bounds = read_bounds(bounds).map_err(|wrong| session.report_placeless(&[*wrong])).ok()?;
        let [first, second] = [0, 1].map(|side: usize| session.load_bare(&self.programs[side]));
        let ((first, bare), (second, other_bare)) = (first?, second?);
        let mut sides = [first, second].map(|loaded| Side { program: loaded.program, analysis: loaded.analysis });
        align(&mut sides).map_err(|why| not_comparable(&why, session)).ok()?;
        let subjects = [
            Subject { program: &sides[0].program, bare: &bare },
            Subject { program: &sides[1].program, bare: &other_bare },
        ];
        let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
        let update = &mut |progress| watch.update(progress);
        let outcome = instances::search(subjects, bounds, &self.budget, self.limits.instance(), update);
        drop(watch);
        let outcome = match outcome {
            Ok(outcome) => outcome,
            Err(instances::NoAnswer::NotComparable(why)) => {
                not_comparable(&why, session);
                return None;
            }
            Err(instances::NoAnswer::NotSearched(why)) => {
                session.report_placeless(&[Diagnostic::new(codes::MALFORMED_LIMIT, format!("`--instances`: {why}"))]);
                return None;
            }
        };
        let instances::Outcome { compared, found, searched } = outcome;
        let (instance, sides) = match found {
            Some(found) => (Some(found.text), found.sides),
            None => (None, sides),
        };
        let parts = [None, None];
        let shell_words = self.shell_words(instance.as_ref(), &parts);
        let (files, instances, valuations) = (self.files(), Some(searched), None);
        Some(EquivCase { files, shell_words, sides, compared, instances, instance, valuations, parts })
    }

    fn files(&self) -> [Vec<String>; 2] {
        [self.programs[0].names(), self.programs[1].names()]
    }

    /// Returns the arguments that pass each program to another command, with an instance or with values for its unknown
    /// inputs.
    fn shell_words(&self, instance: Option<&String>, parts: &[Option<String>; 2]) -> [Vec<String>; 2] {
        [0, 1].map(|side: usize| {
            let mut described = self.programs[side].clone();
            described.reading.instance = instance.cloned();
            described.reading.valuation.clone_from(&parts[side]);
            described.shell_words()
        })
    }
}

fn not_comparable(why: &NotComparable, session: &mut Session) {
    let finding = Diagnostic::new(codes::NOT_COMPARABLE, format!("the programs cannot be compared: {why}"));
    let finding = match why {
        NotComparable::Output(_) | NotComparable::Columns(..) | NotComparable::Nothing => {
            finding.help("name the relations to compare: `--output r,s`")
        }
        NotComparable::Derived(name)
        | NotComparable::Kind(name)
        | NotComparable::Lattice(name)
        | NotComparable::Schema(name, ..) => {
            finding.help(format!("rename `{name}` in one program, or use it in the same way in both"))
        }
        NotComparable::Spelling => finding.help("write the locations of both programs with `#`"),
    };
    session.report_placeless(&[finding]);
}

fn conclude(case: &EquivCase, format: Format, session: &mut Session) -> Exit {
    let exit = match &case.compared.comparison {
        Comparison::Same => Exit::Yes,
        Comparison::Different(_) => Exit::No,
        Comparison::Open(Bound::Interrupt) => Exit::Interrupted,
        Comparison::Open(_) => Exit::Inconclusive,
    };
    let mut figures = Figures::default();
    case.compared.figures.iter().for_each(|one| figures.add(one));
    let statistics = session.statistics(&figures);
    match format {
        Format::Json => {
            let diagnostics = session.diagnostics.clone();
            session.print_json(&EquivObject::new(case, diagnostics, statistics), exit)
        }
        Format::Sarif => {
            let stopped = match case.compared.comparison {
                Comparison::Open(bound) => vec![sarif::of_bound(bound)],
                _ => Vec::new(),
            };
            session.print_json(&sarif::log(&session.diagnostics, stopped), exit)
        }
        Format::Text => {
            let text = session.text(&view::document(case, &statistics));
            session.print(&text, exit)
        }
    }
}
