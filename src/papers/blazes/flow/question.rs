//! Labels a component graph. If the graph comes from a program, its runs confirm or refute the
//! labels.
//!
//! Labels follow from the form of the graph only. If there is a program, each stream is also
//! explored on the program's instance ([`super::contents`]).
//!
//! - A label above `Async` gets two replayed runs whose contents differ, or the result that no such
//!   runs exist.
//! - A label up to `Async` may rest on a seal, which the user promises. Two runs that differ refute
//!   the label. If a limit was reached, the label is not confirmed.

use crate::flow;
use crate::flow::contents::{Apart, Asked, Contents, Found, apart, contents};
use crate::flow::derive::races::strict;
use crate::flow::read::program::describe;
use crate::flow::{Answer, Derived, Graph, analyse, derive};
use analysis::Analysis;
use dedalus::diagnostic::{Diagnostic, any_error, codes};
use dedalus::program::{Program, resolve};
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::load::{Input, Readable};
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use std::path::{Path, PathBuf};
use verify::read::read as read_program;
use verify::statistics::SearchStatistics;
use verify::{Plan, RuntimeFailure};

/// The result of reading a description.
#[derive(Debug, Default)]
pub struct Read {
    /// The text of the description. If it names a program, the program's texts come first.
    pub sources: SourceMap,
    /// The graph, unless there is an error.
    pub described: Option<Described>,
    /// Knowledge about the description and the program.
    pub diagnostics: Vec<Diagnostic>,
}

/// A graph and its origin.
#[derive(Debug)]
pub enum Described {
    /// A graph from annotations.
    Annotated(Graph),
    /// A graph from the rules of a program.
    Derived(Box<WhiteBox>),
}

/// A program and the graph that was derived from it.
#[derive(Debug)]
pub struct WhiteBox {
    /// The paths of the program's files.
    pub files: Vec<PathBuf>,
    /// The program.
    pub program: Program,
    /// The static analysis of the program.
    pub analysis: Analysis,
    /// The graph.
    pub derived: Derived,
}

impl Described {
    /// Returns the graph.
    pub fn graph(&self) -> &Graph {
        match self {
            Described::Annotated(graph) => graph,
            Described::Derived(white) => &white.derived.graph,
        }
    }
}

/// Reads a description, and the program that it names, if any. The files of the program must be
/// below the directory of the description, or below one of the directories `includes`.
pub fn read(input: &Input, includes: &[PathBuf]) -> Read {
    let flow::Read { sources, graph, program, diagnostics } = flow::read(input);
    match program {
        None => Read { sources, described: graph.map(Described::Annotated), diagnostics },
        Some(named) => derived(sources, &named, &directory(input), includes),
    }
}

/// Returns the directory in which the program of a description is searched.
fn directory(input: &Input) -> PathBuf {
    let path = match input {
        Input::Path(path) | Input::Includes(path) | Input::Edited { path, .. } => path.as_path(),
        Input::Text { name, .. } | Input::Isolated { name, .. } => Path::new(name),
        Input::Stdin | Input::Constant(_) => Path::new(""),
    };
    path.parent().map(Path::to_path_buf).unwrap_or_default()
}

fn derived(
    description: SourceMap,
    named: &[(String, Span)],
    directory: &Path,
    includes: &[PathBuf],
) -> Read {
    let files: Vec<PathBuf> = named.iter().map(|(name, _)| directory.join(name)).collect();
    let missing = named.iter().zip(&files).filter(|(_, file)| !file.is_file()).map(|((_, span), file)| {
        let message = format!("the program file `{}` does not exist", file.display());
        Diagnostic::at(codes::NO_PROGRAM, *span, message, "no such file")
            .help("the name is relative to the directory of the description: `program: word-count.ded`")
    });
    let mut wrong: Vec<Diagnostic> = missing.collect();
    let directories = || std::iter::once(directory).chain(includes.iter().map(PathBuf::as_path));
    if wrong.is_empty() {
        let mut readable = Readable::default();
        directories().for_each(|directory| readable.allow(directory));
        let outside = named
            .iter()
            .zip(&files)
            .filter_map(|((_, span), file)| readable.check(file, *span).err());
        wrong.extend(outside.map(|finding| *finding));
    }
    if !wrong.is_empty() {
        return Read { sources: description, diagnostics: wrong, ..Read::default() };
    }
    let inputs: Vec<Input> = (files.iter().cloned().map(Input::Path))
        .chain(directories().map(|directory| Input::Includes(directory.to_path_buf())))
        .collect();
    let read = read_program(
        &inputs,
        &resolve::Options { gap: Some(&dedalus::program::unsupported::FLOW), ..Default::default() },
    );
    let (mut sources, mut diagnostics) = (read.sources, read.diagnostics);
    // The description can refer to a relation that no rule reads.
    diagnostics.retain(|finding| finding.code != codes::UNREAD_HEAD);
    // The program's files come first now. So the description is added again, and parsed again to
    // get correct places.
    let Some((_, file)) = description.files().next() else {
        return Read { sources, diagnostics, ..Read::default() };
    };
    let file = sources.add(file.name.clone(), file.text.clone());
    let (description, found) = describe(&sources, file);
    diagnostics.extend(found);
    let described =
        read.program.filter(|_| !any_error(&diagnostics)).and_then(|(mut program, _)| {
            if program.nodes.is_empty() {
                diagnostics.push(no_nodes(description.span));
                return None;
            }
            if let Some(finding) = program.refuses_all_instances("`flow`") {
                diagnostics.push(finding);
                return None;
            }
            // Hidden rules belong to properties, which no component owns and `flow` does not check.
            program.rules = program.visible_rules().cloned().collect();
            let analysis = analysis::analyse(&program);
            let analysis = Analysis { polarity: strict(&program, &analysis), ..analysis };
            let (derived, found) = derive(&program, &analysis, &description);
            diagnostics.extend(found);
            let derived = derived?;
            Some(Described::Derived(Box::new(WhiteBox { files, program, analysis, derived })))
        });
    Read { sources, described, diagnostics }
}

fn no_nodes(span: Option<Span>) -> Diagnostic {
    let message = "the network of the program has no nodes, so there is nothing to run";
    let finding = match span {
        Some(span) => Diagnostic::at(codes::NO_NODES, span, message, "this program"),
        None => Diagnostic::new(codes::NO_NODES, message),
    };
    finding.help("declare nodes in the program: `nodes a, b;`")
}

/// The result of exploring one stream.
#[derive(Debug, Clone)]
pub struct Evidence {
    /// Whether the contents of the stream are the same in every run.
    pub contents: Contents,
    /// How the copies of the component that derives the stream differ in the two runs. Empty if
    /// they do not differ, or if there are no copies.
    pub apart: Vec<Apart>,
    /// Whether a replicated component derives the stream.
    pub copies: bool,
}

/// The complete answer about a graph.
#[derive(Debug)]
pub struct Examined {
    /// The labels, and the coordination that the graph needs.
    pub answer: Answer,
    /// The evidence for each stream. `None` for a graph from annotations.
    pub evidence: Option<Vec<Evidence>>,
    /// Search statistics.
    pub search: SearchStatistics,
}

/// The verdict about a graph.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The contents of no stream depend on message order.
    NoAnomaly,
    /// The contents of some stream may depend on message order, according to its label or to two
    /// runs.
    Anomaly,
    /// No anomaly was found, but a limit was reached before the runs confirmed some label up to
    /// `Async`.
    Inconclusive(Bound),
}

impl Examined {
    /// Returns the streams with an anomaly. A label above `Async` is an anomaly, unless the stream
    /// is known to be the same in every run. A refuted label is also an anomaly.
    pub fn anomalies(&self) -> Vec<usize> {
        let is_same = |stream: usize| {
            let evidence = self.evidence.as_ref().map(|all| &all[stream].contents.found);
            matches!(evidence, Some(Found::Same(_)))
        };
        let labels = self.answer.labelling.labels.iter().enumerate();
        let labelled = labels.filter(|(stream, label)| label.is_anomaly() && !is_same(*stream));
        let mut anomalies: Vec<usize> =
            labelled.map(|(stream, _)| stream).chain(self.refuted()).collect();
        anomalies.sort_unstable();
        anomalies
    }

    /// Returns the verdict.
    pub fn verdict(&self) -> Verdict {
        if !self.anomalies().is_empty() {
            return Verdict::Anomaly;
        }
        let open =
            self.evidence.iter().flatten().find_map(|evidence| match evidence.contents.found {
                Found::Open(bound) => Some(bound),
                _ => None,
            });
        open.map_or(Verdict::NoAnomaly, Verdict::Inconclusive)
    }

    /// Returns the streams whose label is refuted: it says that the contents are the same in every
    /// run, but two runs differ.
    pub fn refuted(&self) -> Vec<usize> {
        let labels = &self.answer.labelling.labels;
        let evidence = self.evidence.iter().flatten().enumerate();
        let refuted = evidence.filter(|(stream, evidence)| {
            !labels[*stream].is_anomaly() && matches!(evidence.contents.found, Found::Different(_))
        });
        refuted.map(|(stream, _)| stream).collect()
    }

    /// Returns a warning for each stream whose label is refuted.
    pub fn warnings(&self, graph: &Graph) -> Vec<Diagnostic> {
        let warning = |stream: usize| {
            let (label, stream) = (&self.answer.labelling.labels[stream], &graph.streams[stream]);
            let message = format!(
                "the label {label} says that `{}` is the same in every run, but two runs differ",
                stream.name
            );
            Diagnostic::at(codes::LABEL_REFUTED, stream.span, message, "the label is wrong")
                .help("either the program breaks a seal, or a component does not wait for it")
        };
        self.refuted().into_iter().map(warning).collect()
    }
}

/// Labels a graph. If there is a program, also explores its streams.
///
/// # Errors
/// If a rule of the program fails with a runtime error in some reachable step.
///
/// # Panics
/// If evidence does not replay. An internal error is better than a wrong answer.
pub fn examine(
    described: &Described,
    budget: &Budget,
    plan: Plan,
    watch: &mut dyn FnMut(Progress),
) -> Result<Examined, Box<RuntimeFailure>> {
    let answer = analyse(described.graph());
    let mut search = SearchStatistics::default();
    let Described::Derived(white) = described else {
        return Ok(Examined { answer, evidence: None, search });
    };
    let WhiteBox { program, derived, analysis, .. } = &**white;
    let mut found = Vec::new();
    for (at, (stream, &relation)) in derived.graph.streams.iter().zip(&derived.carries).enumerate()
    {
        // If a relation occurs, the label makes no statement about the facts that eventually
        // remain.
        let lasts = derived.lasting[at] && !analysis.polarity.flags(relation).occurs;
        let contents = contents(program, Asked { relation, lasts }, budget, plan, watch)?;
        search.add(&contents.search);
        let copied =
            stream.from.iter().find(|port| derived.graph.components[port.component].replicated);
        let apart = match (&contents.found, copied) {
            (Found::Different(difference), Some(port)) => apart(
                program,
                difference,
                &derived.runs[port.component],
                &derived.keeps[port.component],
            ),
            _ => Vec::new(),
        };
        found.push(Evidence { contents, apart, copies: copied.is_some() });
    }
    Ok(Examined { answer, evidence: Some(found), search })
}
