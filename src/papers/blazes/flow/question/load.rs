//! Loads a description and, if it names a program, derives the graph from that program.

use crate::codes;
use crate::flow::derive::races::strict_polarity;
use crate::flow::read::program::{ProgramDescription, read_description};
use crate::flow::{self, DerivedGraph, FlowGraph, ParsedDescription, derive};
use classifier::Analysis;
use dedalus::diagnostic::{Diagnostic, any_error};
use dedalus::program::Program;
use dedalus::source::{SourceMap, Span};
use model::ResolveOptions;
use std::path::{Path, PathBuf};
use syntax::load::{ReadableDirectories, SourceInput};
use verify::read::read as read_program;

/// The result of loading a description together with its program.
#[derive(Debug, Default)]
pub struct LoadedFlow {
    /// The text of the description. If it names a program, the program's texts come first.
    pub sources: SourceMap,
    /// The graph, unless there is an error.
    pub described: Option<DescribedGraph>,
    /// Errors and warnings about the description and the program.
    pub diagnostics: Vec<Diagnostic>,
}

/// A graph and its origin.
#[derive(Debug)]
pub enum DescribedGraph {
    /// A graph from annotations.
    Annotated(FlowGraph),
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
    pub derived: DerivedGraph,
}

impl DescribedGraph {
    /// Returns a sentence for each restriction on the runs of the program, such as `fifo`.
    pub fn assumptions(&self, sources: &SourceMap) -> Vec<String> {
        match self {
            DescribedGraph::Annotated(_) => Vec::new(),
            DescribedGraph::Derived(white_box) => {
                questions::json::instance_assumptions(&white_box.program, sources)
            }
        }
    }

    /// Returns the graph.
    pub fn graph(&self) -> &FlowGraph {
        match self {
            DescribedGraph::Annotated(graph) => graph,
            DescribedGraph::Derived(white_box) => &white_box.derived.graph,
        }
    }
}

/// Reads a description, and the program that it names, if any. The files of the program must be
/// below the directory of the description, or below one of the directories `includes`.
pub fn read(input: &SourceInput, includes: &[PathBuf]) -> LoadedFlow {
    let ParsedDescription { sources, graph, program, diagnostics } = flow::read(input);
    match program {
        None => {
            LoadedFlow { sources, described: graph.map(DescribedGraph::Annotated), diagnostics }
        }
        Some(names) => load_white_box(sources, &names, &base_directory(input), includes),
    }
}

/// Returns the directory to which the file names in a description are relative.
fn base_directory(input: &SourceInput) -> PathBuf {
    let path = match input {
        SourceInput::Path(path)
        | SourceInput::Includes(path)
        | SourceInput::Edited { path, .. } => path.as_path(),
        SourceInput::Text { name, .. } | SourceInput::Isolated { name, .. } => Path::new(name),
        SourceInput::Stdin | SourceInput::Constant(_) => Path::new(""),
    };
    path.parent().map(Path::to_path_buf).unwrap_or_default()
}

/// Reads the program files with these names, and derives their graph.
fn load_white_box(
    yaml_sources: SourceMap,
    names: &[(String, Span)],
    base: &Path,
    includes: &[PathBuf],
) -> LoadedFlow {
    let files: Vec<PathBuf> = names.iter().map(|(name, _)| base.join(name)).collect();
    let spans: Vec<Span> = names.iter().map(|&(_, span)| span).collect();
    let mut directories = vec![base.to_path_buf()];
    directories.extend_from_slice(includes);
    let errors = check_files(&files, &spans, &directories);
    if !errors.is_empty() {
        return LoadedFlow { sources: yaml_sources, described: None, diagnostics: errors };
    }

    let mut inputs: Vec<SourceInput> = files.iter().cloned().map(SourceInput::Path).collect();
    inputs.extend(directories.into_iter().map(SourceInput::Includes));
    let options = ResolveOptions { gap: Some(&super::UNSUPPORTED), ..Default::default() };
    let loaded = read_program(&inputs, &options);
    let mut sources = loaded.sources;
    let mut diagnostics = loaded.diagnostics;
    // The description can refer to a relation that no rule reads.
    diagnostics.retain(|diagnostic| diagnostic.code != codes::UNREAD_HEAD);

    // All spans must refer to one source map, so add the description to the program's and parse it
    // again.
    let Some((_, yaml)) = yaml_sources.files().next() else {
        return LoadedFlow { sources, described: None, diagnostics };
    };
    let yaml_file = sources.add(yaml.name.clone(), yaml.text.clone());
    let (description, yaml_diagnostics) = read_description(&sources, yaml_file);
    diagnostics.extend(yaml_diagnostics);

    let described = match loaded.program {
        Some((program, _)) if !any_error(&diagnostics) => {
            derive_graph(program, files, &description, &mut diagnostics)
        }
        _ => None,
    };
    LoadedFlow { sources, described, diagnostics }
}

/// Reports the files that do not exist or, if all do, those that are not below an allowed
/// directory. `spans` says where the description names each file.
fn check_files(
    files: &[PathBuf],
    spans: &[Span],
    allowed_directories: &[PathBuf],
) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    for (file, &span) in files.iter().zip(spans) {
        if !file.is_file() {
            errors.push(missing_file(file, span));
        }
    }
    if !errors.is_empty() {
        return errors;
    }

    let mut readable = ReadableDirectories::default();
    for directory in allowed_directories {
        readable.allow(directory);
    }
    for (file, &span) in files.iter().zip(spans) {
        if let Err(error) = readable.check(file, span) {
            errors.push(*error);
        }
    }
    errors
}

/// Derives the graph of a program, which must have an instance on which the labels can be checked.
fn derive_graph(
    mut program: Program,
    files: Vec<PathBuf>,
    description: &ProgramDescription,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<DescribedGraph> {
    if program.nodes.is_empty() {
        diagnostics.push(no_nodes(description.span));
        return None;
    }
    if let Some(refusal) = program.depends_on_instance_error("`flow`") {
        diagnostics.push(refusal);
        return None;
    }

    // Hidden rules belong to properties, which no component owns and `flow` does not check.
    program.rules = program.visible_rules().cloned().collect();
    let mut analysis = classifier::analyze(&program);
    analysis.polarity = strict_polarity(&program, &analysis);

    let (derived, graph_diagnostics) = derive(&program, &analysis, description);
    diagnostics.extend(graph_diagnostics);
    let white_box = WhiteBox { files, program, analysis, derived: derived? };
    Some(DescribedGraph::Derived(Box::new(white_box)))
}

fn missing_file(file: &Path, span: Span) -> Diagnostic {
    let message = format!("the program file `{}` does not exist", file.display());
    let help =
        "the name is relative to the directory of the description: `program: word-count.ded`";
    Diagnostic::at(codes::NO_PROGRAM, span, message, "no such file").help(help)
}

fn no_nodes(span: Option<Span>) -> Diagnostic {
    let message = "the network of the program has no nodes, so there is nothing to run";
    let diagnostic = match span {
        Some(span) => Diagnostic::at(codes::NO_NODES, span, message, "this program"),
        None => Diagnostic::new(codes::NO_NODES, message),
    };
    diagnostic.help("declare nodes in the program: `nodes a, b;`")
}
