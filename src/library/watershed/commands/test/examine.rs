//! Checks one program against its expected answers.

use crate::codes;
use crate::commands::test::checked::CheckedProgram;
use crate::commands::test::expectation::{self, Expectation};
use crate::commands::test::faults;
use classifier::Class;
use dedalus::diagnostic::{Diagnostic, Severity};
use dedalus::program::Program;
use dedalus::source::{SourceMap, Span};
use model::ResolveOptions;
use questions::Settings;
use questions::limits::QuestionLimits;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeMap;
use syntax::load::{SourceInput, pin_sources};
use verify::Verdict;
use verify::statistics::SearchStatistics;
use verify::ultimate_models::ExhaustiveOptions;

/// The result of a test: a program, its answer, and the expectations that failed.
#[derive(Debug, Clone)]
pub struct TestReport {
    /// The file as the user wrote it.
    pub file: String,
    /// The files of the program.
    pub sources: SourceMap,
    /// The class of the program, if it is valid.
    pub class: Option<Class>,
    /// The verdict, or `None` if the program is invalid.
    pub verdict: Option<Verdict>,
    /// Whether all expectations are about faults in synchronous rounds, so that there is no verdict
    /// on confluence.
    pub rounds_only: bool,
    /// The limit that was reached, if the verdict is inconclusive.
    pub bound: Option<Bound>,
    /// The search statistics, if there was a search.
    pub search: Option<SearchStatistics>,
    /// The number of expectations.
    pub expectations: usize,
    /// The expectations that failed.
    pub failures: Vec<TestFailure>,
    /// Errors for expectations that cannot be parsed.
    pub malformed: Vec<Diagnostic>,
    /// The warnings about the program and its answers that it neither expects nor allows.
    pub warnings: Vec<Diagnostic>,
}

/// An expectation that failed, or an error that the program does not expect.
#[derive(Debug, Clone)]
pub struct TestFailure {
    /// What was expected, and what was found instead.
    pub message: String,
    /// The place of the expectation or of the error.
    pub span: Option<Span>,
}

/// Reads a program, checks it, and compares the answer with its expectations.
///
/// `includes` has the directories from which the program may include files. Expected numbers of
/// states and transitions are those of the whole instance, explored without theorems and without
/// reductions.
pub fn test_program(
    file: &SourceInput,
    includes: &[SourceInput],
    budget: &Budget,
    options: ExhaustiveOptions,
    theorems: bool,
) -> TestReport {
    let mut loader = ProgramLoader {
        inputs: [std::slice::from_ref(file), includes].concat(),
        limits: QuestionLimits {
            max_models: Some(options.max_models),
            reductions: options.reductions,
            ..QuestionLimits::default()
        },
        theorems,
        budget,
    };
    let no_constants = &[];
    let for_check = loader.load(no_constants, ResolveOptions::default());
    pin_sources(&mut loader.inputs, &for_check.sources);
    let main_file = for_check.sources.files().next().map(|(id, _)| id);
    let (expectations, malformed) =
        main_file.map(|id| expectation::read(&for_check.sources, id)).unwrap_or_default();

    let (base, synchronous_program);
    let needed = NeededCommands::of(&expectations);
    match needed {
        NeededCommands::Check => {
            synchronous_program = None;
            base = for_check.run_check();
        }
        NeededCommands::Faults => {
            drop(for_check);
            base = loader.load_for_rounds();
            synchronous_program = base.closed_program().cloned();
        }
        NeededCommands::Both => {
            synchronous_program = loader.load_for_rounds().closed_program().cloned();
            base = for_check.run_check();
        }
    }
    // A program that `faults` cannot read is listed with the verdict `error`.
    let rounds_only = needed == NeededCommands::Faults && synchronous_program.is_some();

    let mut variants =
        Variants { loader, base, synchronous_program, with_options: BTreeMap::new() };
    let mut failures = Vec::new();
    for (expectation, span) in &expectations {
        if let Err(message) = variants.check(expectation) {
            failures.push(TestFailure { message, span: Some(*span) });
        }
    }
    failures.extend(variants.unexpected_errors(&expectations));
    let warnings = variants.unexpected_warnings(&expectations);

    let base = variants.base;
    TestReport {
        file: name_of(file),
        class: base.class(),
        verdict: base.verdict(),
        rounds_only,
        bound: base.bound(),
        search: base.statistics(),
        expectations: expectations.len(),
        failures,
        malformed,
        warnings,
        sources: base.sources,
    }
}

/// Returns a file as the user wrote it.
pub(super) fn name_of(file: &SourceInput) -> String {
    match file {
        SourceInput::Path(path) => path.display().to_string(),
        SourceInput::Text { name, .. } => name.clone(),
        _ => "-".to_string(),
    }
}

/// The commands whose answers the expectations are about. Each reads the program in its own way.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NeededCommands {
    Check,
    Faults,
    Both,
}

impl NeededCommands {
    fn of(expectations: &[(Expectation, Span)]) -> Self {
        let mut needs_faults = false;
        let mut needs_check = false;
        for (expectation, _) in expectations {
            match expectation {
                Expectation::Faults(_) => needs_faults = true,
                // Either command reports diagnostics.
                Expectation::Diagnostic(_) => {}
                _ => needs_check = true,
            }
        }
        if needs_faults && needs_check {
            NeededCommands::Both
        } else if needs_faults {
            NeededCommands::Faults
        } else {
            NeededCommands::Check
        }
    }
}

/// Loads the program under test, which happens once for each set of options.
struct ProgramLoader<'b> {
    inputs: Vec<SourceInput>,
    limits: QuestionLimits,
    theorems: bool,
    budget: &'b Budget,
}

impl<'b> ProgramLoader<'b> {
    fn load(&self, constants: &[SourceInput], options: ResolveOptions) -> CheckedProgram<'b> {
        let inputs = [&self.inputs, constants].concat();
        let settings = Settings {
            theorems: self.theorems,
            leaves_out_rounds: true,
            ..Settings::new(inputs, options)
        };
        CheckedProgram::load(Settings { limits: self.limits.clone(), ..settings }, self.budget)
    }

    /// Loads the program for synchronous rounds, as `watershed faults` does.
    fn load_for_rounds(&self) -> CheckedProgram<'b> {
        let no_constants = &[];
        let options = ResolveOptions { synchronous: true, ..Default::default() };
        self.load(no_constants, options)
    }
}

/// The variants of the program that its expectations are about.
struct Variants<'a> {
    loader: ProgramLoader<'a>,
    /// For `// expect: …` and for expected diagnostics.
    base: CheckedProgram<'a>,
    /// For `// expect[faults …]: …`.
    synchronous_program: Option<Program>,
    /// For `// expect[OPTIONS]: …`, by the text of the options. Each is checked on first use.
    with_options: BTreeMap<&'a str, CheckedProgram<'a>>,
}

impl<'a> Variants<'a> {
    /// Checks an expectation on its variant, and returns a message if it fails.
    fn check(&mut self, expectation: &'a Expectation) -> Result<(), String> {
        match expectation {
            Expectation::Faults(expected) => {
                let program = self.synchronous_program.as_ref();
                faults::check(expected, program, &self.base.sources, self.loader.budget)
            }
            Expectation::WithOptions(text, expected) => {
                let variant = self.with_options.entry(text).or_insert_with(|| {
                    let (options, constants) = super::options::parse(text)
                        .expect("internal error: options that were valid are invalid");
                    self.loader.load(&constants, options).run_check()
                });
                variant.check(expected).map_err(|message| format!("with `{text}`: {message}"))
            }
            _ => self.base.check(expectation),
        }
    }

    /// Returns the errors that no comment expects. `// expect: error` covers every error.
    fn unexpected_errors(&self, expectations: &[(Expectation, Span)]) -> Vec<TestFailure> {
        if expectations.iter().any(|(expectation, _)| matches!(expectation, Expectation::Error(_)))
        {
            return Vec::new();
        }

        let mut failures = Vec::new();
        for error in self.base.diagnostics.iter().filter(|diagnostic| diagnostic.is_error()) {
            if !self.is_expected(error, expectations) {
                failures.push(TestFailure {
                    message: format!("unexpected error {}: {}", error.code.0, error.message),
                    span: error.primary.as_ref().map(|label| label.span),
                });
            }
        }
        failures
    }

    /// Returns the warnings that no comment expects, each only once. A warning that arises only
    /// with the options of an expectation names these options.
    fn unexpected_warnings(&self, expectations: &[(Expectation, Span)]) -> Vec<Diagnostic> {
        let mut seen = Vec::new();
        let mut warnings = Vec::new();
        let with_options = self.with_options.iter().map(|(text, variant)| (Some(text), variant));
        for (options, variant) in std::iter::once((None, &self.base)).chain(with_options) {
            for diagnostic in &variant.diagnostics {
                let is_new_warning =
                    diagnostic.severity() == Severity::Warning && !seen.contains(&diagnostic);
                if !is_new_warning || self.is_expected(diagnostic, expectations) {
                    continue;
                }
                seen.push(diagnostic);

                let mut warning = diagnostic.clone();
                if let Some(options) = options {
                    warning.help.push(format!("this is about `expect[{options}]`"));
                }
                warnings.push(warning);
            }
        }

        let about_missing_rules =
            [codes::NEVER_DERIVED, codes::UNREAD_HEAD, codes::VACUOUS_PROPERTY];
        if !warnings.is_empty() && self.base.lacks_protocol() {
            warnings
                .retain(|warning| !about_missing_rules.iter().any(|it| it.covers(warning.code)));
        }
        warnings
    }

    fn is_expected(&self, diagnostic: &Diagnostic, expectations: &[(Expectation, Span)]) -> bool {
        expectations.iter().any(|(expectation, _)| match expectation {
            Expectation::Diagnostic(expected) => expected.matches(&self.base.sources, diagnostic),
            _ => false,
        })
    }
}
