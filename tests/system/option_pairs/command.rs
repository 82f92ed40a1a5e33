//! Runs one command on a set of ingredients. Checks that it does not panic, and that its witness
//! replays.

use super::ingredients::{BASE, INGREDIENTS, Ingredient, Role};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use support::command::{Output, binary, directory, file, watershed};

/// A set of ingredients, as indices into [`INGREDIENTS`].
pub(super) type Case = BTreeSet<usize>;

/// The options of a command, unless an ingredient gives another value.
const DEFAULTS: [&str; 3] = ["--format=json", "--threads=1", "--max-states=2000"];

/// What `equiv` adds to the second program. It matters unless the first message arrives first.
const DIFFERENCE: &str = "got(3) :- first(2);";

/// What `faults` adds to the program.
const SPECIFICATION: &str = "pre(X) :- first(X); post(X) :- got(X), got(1);";

/// The log for `conform`.
const LOG: &str = r#"{"node": "b", "received": "m(#b, 2)", "holds": ["got(2)"]}"#;

/// The adapter for `drive`. It sends nothing, so that there is a failure to shrink and to save.
const ADAPTER: &str =
    r#"while read line; do echo '{"state": {"got": [], "first": []}, "timers": []}'; done"#;

/// The options that `drive` refuses beside `--schedule`.
const ONLY_FOR_RANDOM_RUNS: [&str; 7] =
    ["--runs", "--witness", "--omissions", "--duplications", "--crashes", "--restarts", "--faulty"];

pub(super) fn ingredients(case: &Case) -> impl Iterator<Item = &'static Ingredient> {
    case.iter().map(|&index| &INGREDIENTS[index])
}

/// Returns the indices of the ingredients with these names.
pub(super) fn named(names: &[&str]) -> Case {
    let index = |name| {
        INGREDIENTS.iter().position(|ingredient| ingredient.name == name).expect("an ingredient")
    };
    names.iter().copied().map(index).collect()
}

/// A command that reads a program.
pub(super) struct Command {
    /// The name and the arguments that the command always has.
    words: Vec<&'static str>,
    /// The options that `--help` lists, each with its help text.
    pub options: BTreeMap<String, String>,
}

/// What a command did.
#[derive(Debug)]
pub(super) struct Execution {
    pub command: &'static str,
    pub output: Output,
    /// The command line and the program, for a failure message.
    pub description: String,
    pub wrote_witness: bool,
}

impl Command {
    pub(super) fn new(line: &'static str) -> Self {
        let words: Vec<_> = line.split(' ').collect();
        let mut options = options(&watershed(&[words[0], "--help"]).stdout);
        // The help hides this companion of `--no-reduction`.
        if options.contains_key("--no-reduction") {
            options.insert("--without".to_string(), "--without <NAMES>".to_string());
        }
        Self { options, words }
    }

    pub(super) fn name(&self) -> &'static str {
        self.words[0]
    }

    fn text(&self, case: &Case) -> String {
        // `drive` refuses inputs for later steps, and follows only one for each first step.
        let base = if self.name() == "drive" {
            BASE.replace("put(#a, 2)@2", "put(#b, 2)@1")
        } else {
            BASE.to_string()
        };
        let added = ingredients(case)
            .map(|one| one.text)
            .chain((self.name() == "faults").then_some(SPECIFICATION));
        added.filter(|added| !added.is_empty()).fold(base, |text, added| text + added + "\n")
    }

    /// Returns whether the command has an option, such as `--why` or `--format=svg`.
    fn has(&self, option: &str) -> bool {
        let (flag, value) = option.split_once('=').unwrap_or((option, ""));
        let fits = |help: &str| match flag {
            "--format" => help.contains(value),
            // In `faults`, `--why` names a fact.
            _ => help.contains(&format!("{flag} <")) != value.is_empty(),
        };
        self.options.get(flag).is_some_and(|help| fits(help))
    }

    /// Returns the ingredients that the command accepts.
    pub(super) fn accepted(&self) -> Case {
        (0..INGREDIENTS.len())
            .filter(|&index| INGREDIENTS[index].option.is_none_or(|option| self.has(option)))
            .collect()
    }

    /// Runs the command, and replays the witness if it wrote one.
    pub(super) fn run(&self, case: &Case, replay: &Command) -> Result<Execution, String> {
        let directory = directory();
        let directory = directory.path();
        file(directory, "p.ded", &self.text(case));
        let operands: &[&str] = match self.name() {
            "equiv" => {
                file(directory, "q.ded", &(self.text(case) + DIFFERENCE));
                &["p.ded", "--", "q.ded"]
            }
            "conform" => {
                file(directory, "log.jsonl", LOG);
                &["p.ded", "log.jsonl"]
            }
            "drive" => &["p.ded", "--", "sh", "-c", ADAPTER],
            _ => &["p.ded"],
        };
        let mut execution = self.execute(directory, case, operands)?;
        execution.wrote_witness = directory.join("witness.json").exists();
        if execution.wrote_witness && self.name() == "drive" {
            let rest = case.iter().filter(|&&index| {
                !INGREDIENTS[index].flag().is_some_and(|flag| ONLY_FOR_RANDOM_RUNS.contains(&flag))
            });
            let again = Command::new("drive --schedule=witness.json").execute(
                directory,
                &rest.copied().collect(),
                operands,
            )?;
            if again.output.code != execution.output.code {
                return Err(format!(
                    "the saved run does not repeat: {}{:?}",
                    execution.description, again.output
                ));
            }
        } else if execution.wrote_witness {
            let replayed =
                replay.execute(directory, case, &["p.ded", "--schedule=witness.json"])?;
            let is_limited =
                ingredients(case).any(|ingredient| ingredient.flag() == Some("--max-facts"));
            if replayed.output.code != Some(0) && !(is_limited && replayed.output.code == Some(3)) {
                let Output { stdout, stderr, .. } = replayed.output;
                return Err(format!(
                    "the witness does not replay: {}{stdout}{stderr}",
                    execution.description
                ));
            }
        }
        Ok(execution)
    }

    /// Runs the command with those options of a case that it has.
    fn execute(
        &self,
        directory: &Path,
        case: &Case,
        operands: &[&str],
    ) -> Result<Execution, String> {
        let given = ingredients(case).filter_map(|ingredient| ingredient.option);
        let mut arguments = Vec::new();
        for option in given.filter(|option| self.has(option)).chain(self.words[1..].iter().copied())
        {
            add(&mut arguments, option);
        }
        DEFAULTS
            .into_iter()
            .filter(|option| self.has(option))
            .for_each(|option| add(&mut arguments, option));
        arguments.extend(operands);
        let ended = binary()
            .current_dir(directory)
            .arg(self.name())
            .args(&arguments)
            .output()
            .expect("the binary runs");
        let [stdout, stderr] =
            [ended.stdout, ended.stderr].map(|bytes| String::from_utf8(bytes).expect("UTF-8"));
        let description =
            format!("watershed {} '{}'\n{}", self.name(), arguments.join("' '"), self.text(case));
        match ended.status.code() {
            code @ Some(0..=3) => Ok(Execution {
                command: self.name(),
                output: Output { code, stdout, stderr },
                description,
                wrote_witness: false,
            }),
            _ => Err(format!("it ends with {}: {description}{stderr}", ended.status)),
        }
    }
}

/// Splits a help text into the parts for each option.
fn options(help: &str) -> BTreeMap<String, String> {
    let mut options: Vec<(String, String)> = Vec::new();
    for line in help.lines() {
        let is_heading = line.starts_with("  -") || line.starts_with("      --");
        match (
            line.split(' ').find(|word| is_heading && word.starts_with("--")),
            options.last_mut(),
        ) {
            (Some(flag), _) => options.push((flag.to_string(), line.to_string())),
            (None, Some((_, text))) => text.push_str(line),
            (None, None) => {}
        }
    }
    options.into_iter().collect()
}

/// Adds an option, unless there already is one with its name.
fn add<'a>(arguments: &mut Vec<&'a str>, option: &'a str) {
    if arguments.iter().all(|earlier| earlier.split('=').next() != option.split('=').next()) {
        arguments.push(option);
    }
}

/// Returns the ingredients of a case that may change answers.
pub(super) fn meaning(case: &Case) -> Case {
    case.iter().copied().filter(|&index| INGREDIENTS[index].role == Role::Meaning).collect()
}
