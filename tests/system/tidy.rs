//! Checks the rules of ARCHITECTURE.md that neither Cargo nor Clippy can enforce: which modules may
//! use which, how files are named and formatted, and that every test runs.

mod code;
mod prover;
mod trust;

use code::{code_of, without_tests};
use semantics::mechanism::Mechanism;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use support::repository::{files_below, read_text, root};

/// A source file of the root package or of a crate.
struct Source {
    /// The path from the root of the repository, with `/`.
    file: String,
    text: String,
}

/// Returns all files below the given folders that have an extension, as paths from the root of the
/// repository.
fn files(folders: &[&str], extension: &str) -> Vec<String> {
    let mut files = Vec::new();
    for folder in folders {
        for path in files_below(&root().join(folder), extension) {
            let below = path.strip_prefix(root()).expect("below the root");
            files.push(below.to_str().expect("a name in UTF-8").replace('\\', "/"));
        }
    }
    files.sort();
    files
}

const BUILD_SCRIPTS: [&str; 2] = ["src/apps/cli/build.rs", "src/engines/smt/build.rs"];

fn sources() -> Vec<Source> {
    let source = |file: String| {
        let text = read_text(root().join(&file));
        Source { file, text }
    };
    // Build scripts and tests are not part of the tool.
    let is_part = |file: &String| !BUILD_SCRIPTS.contains(&&**file) && !file.contains("/tests/");
    let sources: Vec<Source> =
        files(&["src"], "rs").into_iter().filter(is_part).map(source).collect();
    assert!(sources.len() > 300, "only {} files", sources.len());
    sources
}

/// Fails with all findings at once.
fn none(rule: &str, findings: Vec<String>) {
    assert!(findings.is_empty(), "{rule}:\n  {}", findings.join("\n  "));
}

/// Code that must not name certain crates or modules.
struct Absence {
    /// The beginnings of the paths of its files, below `src/`.
    of: &'static [&'static str],
    /// Parts of the paths of files that are exempt.
    except: &'static [&'static str],
    /// What it must not name.
    absent: &'static [&'static str],
    reason: &'static str,
}

/// The files of the library, of `conform` and of the papers that show answers.
const VIEWS: &[&str] =
    &["/view", "/json", "/answer", "/sarif", "/reproduced", "/report", "questions/classify"];

const ABSENCES: &[Absence] = &[
    Absence {
        of: &["engines/stepper/eval", "systems/conform/incremental"],
        except: &[],
        absent: &["dedalus::schedule", "crate::system", "stepper::system"],
        reason: "a local step does not depend on networks and schedules",
    },
    Absence {
        of: &["engines/stepper/system"],
        except: &[],
        absent: &["dedalus::schedule", "syntax::", "search::explore", "search::ultimate"],
        reason: "a transition system does not depend on who searches it",
    },
    Absence {
        of: &["engines/search/"],
        except: &["search/system"],
        absent: &["dedalus::program", "dedalus::schedule", "syntax::", "semantics::eval"],
        reason: "a search sees only the trait `System`",
    },
    Absence {
        of: &["engines/prover/"],
        // The audit is where one checks the other. A draft runs states, but proves nothing.
        except: &["prover/audit", "prover/guess/draft"],
        absent: &["program::scalar", "eval::scalar", "eval::naive"],
        reason: "proofs share no evaluator with the search, so that each can check the other",
    },
    Absence {
        of: &[
            "verifier/render/",
            "verifier/questions/json",
            "verifier/questions/sarif",
            "verifier/questions/view",
            "systems/conform/json",
            "papers/blazes/coordinate/json",
            "papers/blazes/flow/json",
            "papers/edelweiss/json",
            "papers/ldfi/json",
        ],
        except: &[],
        absent: &[
            "search::explore",
            "search::system",
            "stepper::eval",
            "stepper::system",
            "semantics::eval",
        ],
        reason: "output shows what a question answered, and computes nothing",
    },
    Absence {
        of: &["verifier/questions/", "systems/conform/", "papers/"],
        except: VIEWS,
        absent: &["use render::"],
        reason: "an answer does not depend on how it is shown",
    },
    Absence {
        of: &["papers/blazes/flow", "papers/blazes/coordinate/rewrite"],
        except: &["flow/contents", "flow/question", "/json", "/view"],
        absent: &["semantics::", "search::", "witness::"],
        reason: "labels and rewrites follow from the rules, not from runs",
    },
    Absence {
        of: &["language/", "engines/", "verifier/", "systems/", "papers/", "library/"],
        // These quote a command within a diagnostic, and the rows of `reproduce` are commands.
        except: &["commands/conform", "reproduce"],
        absent: &["escape::shell"],
        reason: "next steps are data, which only the command line spells",
    },
    Absence {
        of: &[""],
        except: &["smt/", "ldfi/sat", "blazes/coordinate/cheapest"],
        absent: &["z3::", "good_lp::", "batsat::"],
        reason: "only one module names each solver",
    },
];

/// Whether `mark` occurs in `code` at the start of a word.
fn names(code: &str, mark: &str) -> bool {
    code.match_indices(mark)
        .any(|(at, _)| !code[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_'))
}

#[test]
fn some_modules_do_not_depend_on_others() {
    let mut findings = Vec::new();
    let files: Vec<(String, String)> =
        sources().into_iter().map(|one| (one.file, code_of(&one.text))).collect();
    for Absence { of, except, absent, reason } in ABSENCES {
        for start in *of {
            let start = format!("src/{start}");
            assert!(files.iter().any(|(file, _)| file.starts_with(&start)), "no file in {start}");
        }
        for part in *except {
            assert!(
                files.iter().any(|(file, _)| file.contains(part)),
                "no file has {part} in its path"
            );
        }
        for (file, code) in &files {
            if of.iter().any(|start| file["src/".len()..].starts_with(start))
                && !except.iter().any(|part| file.contains(part))
            {
                let wrong = absent.iter().filter(|mark| names(code, mark));
                findings.extend(wrong.map(|mark| format!("{file} uses {mark}: {reason}")));
            }
        }
    }
    none("some modules do not depend on others", findings);
}

#[test]
fn files_have_one_purpose_and_its_name() {
    let mut findings = Vec::new();
    for source in sources() {
        if !source.text.starts_with("//! ") {
            findings.push(format!("{} does not start with a module comment", source.file));
        }
        let segments = source.file.strip_suffix(".rs").unwrap_or(&source.file).split('/');
        for segment in segments.filter(|segment| {
            ["utils", "util", "common", "helpers", "misc", "mod"].contains(segment)
        }) {
            findings.push(format!("{} is called {segment}", source.file));
        }
    }
    none("each file has one purpose, and its name says which", findings);
}

#[test]
fn lines_have_at_most_100_columns() {
    let mut findings = Vec::new();
    for source in sources().iter().filter(|source| !source.file.ends_with("/tests.rs")) {
        for (index, line) in without_tests(&source.text).lines().enumerate() {
            if line.chars().count() > 100 && !line.contains("://") {
                findings.push(format!("{}:{}", source.file, index + 1));
            }
        }
    }
    none(
        "lines have at most 100 columns, even comments and strings, which rustfmt skips",
        findings,
    );
}

/// Returns what Cargo knows about each package of the workspace.
fn packages() -> Vec<Value> {
    let metadata = cargo(&["metadata", "--no-deps", "--format-version=1"]);
    let metadata: Value = serde_json::from_str(&metadata).expect("JSON");
    metadata["packages"].as_array().expect("a list of packages").clone()
}

/// Returns the first file of each library, binary, test, example and benchmark of the workspace.
fn crate_roots() -> Vec<PathBuf> {
    let mut roots = Vec::new();
    for package in packages() {
        for target in package["targets"].as_array().expect("a list of targets") {
            roots.push(target["src_path"].as_str().expect("a path").into());
        }
    }
    roots
}

/// Adds a file and all modules below it to `reached`. Its own modules are in `folder`.
fn follow_modules(file: &Path, folder: &Path, reached: &mut BTreeSet<PathBuf>) {
    let Ok(text) = fs::read_to_string(file) else { return };
    reached.insert(file.canonicalize().expect("an existing file"));
    for line in text.lines() {
        let Some((visibility, rest)) = line.split_once("mod ") else { continue };
        let Some(name) = rest.strip_suffix(';') else { continue };
        if visibility.is_empty() || visibility.starts_with("pub") {
            let module = folder.join(name);
            follow_modules(&module.with_extension("rs"), &module, reached);
        }
    }
}

#[test]
fn every_file_of_tests_is_compiled() {
    let mut reached = BTreeSet::new();
    for file in crate_roots() {
        follow_modules(&file, file.parent().expect("a folder"), &mut reached);
    }

    let mut findings = Vec::new();
    for file in files(&["src", "tests"], "rs") {
        let is_test = file.split('/').any(|name| name == "tests" || name == "tests.rs");
        let path = root().join(&file).canonicalize().expect("an existing file");
        if is_test && !reached.contains(&path) {
            findings.push(file);
        }
    }
    none("no `mod` line or test target leads to these files, so their tests never run", findings);
}

/// Runs Cargo without the network, and returns what it prints.
fn cargo(arguments: &[&str]) -> String {
    let mut command = Command::new(env!("CARGO"));
    let output =
        command.args(arguments).arg("--frozen").current_dir(root()).output().expect("Cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Returns those of the `unwanted` packages that `cargo tree` lists with these options.
fn dependencies_among(options: &[&str], unwanted: &[&str]) -> Vec<String> {
    let tree = cargo(&[&["tree", "--prefix=none"], options].concat());
    let packages: BTreeSet<&str> = tree.lines().filter_map(|line| line.split(' ').next()).collect();
    assert!(packages.contains("dedalus"), "an unexpected tree:\n{tree}");
    packages.into_iter().filter(|name| unwanted.contains(name)).map(String::from).collect()
}

#[test]
fn the_library_needs_no_command_line_or_server() {
    let mut options = vec!["--package=watershed", "--edges=normal,build"];
    // Otherwise Cargo may not have downloaded the crates for Z3.
    if cfg!(feature = "z3") {
        options.push("--features=z3");
    }
    let front_ends = ["clap", "lsp", "lsp-server", "gen-lsp-types", "web"];
    let findings = dependencies_among(&options, &front_ends);
    none("users of the library should not have to compile these packages", findings);
}

/// The folders of `src`, from the lowest.
const LAYERS: [&str; 7] =
    ["language", "engines", "verifier", "systems", "papers", "library", "apps"];

#[test]
fn no_folder_uses_a_higher_one_and_front_ends_use_only_the_library() {
    let layer = |path: &Value| {
        let below = Path::new(path.as_str()?).strip_prefix(root().join("src")).ok()?;
        LAYERS.iter().position(|layer| below.starts_with(layer))
    };
    let [library, apps] = [LAYERS.len() - 2, LAYERS.len() - 1];

    let (mut findings, mut count) = (Vec::new(), 0);
    for package in packages() {
        let Some(user) = layer(&package["targets"][0]["src_path"]) else { continue };
        for dependency in package["dependencies"].as_array().expect("a list of dependencies") {
            let Some(used) = layer(&dependency["path"]) else { continue };
            count += 1;
            if dependency["kind"] != "dev" && (used > user || (user == apps && used < library)) {
                findings.push(format!("{} uses {}", package["name"], dependency["name"]));
            }
        }
    }
    assert!(count > 100, "only {count} dependencies");
    none("a crate uses only lower layers, and a front end only the library", findings);
}

#[test]
fn nothing_for_tests_is_in_what_users_build() {
    for package in ["--package=watershed", "--package=watershed-cli"] {
        let tree = cargo(&["tree", package, "--edges=normal,build", "--format={p} {f}"]);
        assert!(tree.contains("dedalus") && !tree.contains("testing"), "{tree}");
    }
}

#[test]
fn the_tests_of_the_language_need_no_search() {
    let options = ["--package=model", "--edges=normal,build,dev"];
    let findings = dependencies_among(&options, &["classifier", "search", "stepper", "explorer"]);
    none("`cargo test -p model` should not have to compile these packages", findings);
}

#[test]
fn no_engine_depends_on_the_model_and_its_lints() {
    for engine in ["classifier", "explorer", "path_conditions", "prover", "semantics"] {
        let options = [&format!("--package={engine}"), "--edges=normal,build"];
        none("an engine reads only the program", dependencies_among(&options, &["model"]));
    }
}

/// Returns the lines of each function of a formatted file.
fn functions(text: &str) -> Vec<Vec<&str>> {
    let lines: Vec<&str> = text.lines().collect();
    let function = |start: usize| {
        let head = lines[start].trim_start();
        let is_head = head
            .split("fn ")
            .next()
            .is_some_and(|before| ["", "pub ", "pub(crate) ", "pub(super) "].contains(&before));
        let end = format!("{}}}", &lines[start][..lines[start].len() - head.len()]);
        let length = lines[start..].iter().position(|line| *line == end)?;
        (is_head && head.contains("fn ") && !head.ends_with([';', '}']))
            .then(|| lines[start..=start + length].to_vec())
    };
    (0..lines.len()).filter(|&start| lines[start].contains("fn ")).filter_map(function).collect()
}

#[test]
fn shortcuts_answer_for_each_feature_by_name() {
    let (mut findings, mut count) = (Vec::new(), 0);
    for source in sources() {
        for lines in functions(&source.text)
            .iter()
            .filter(|lines| lines[0].contains("(feature: Feature) -> bool"))
        {
            count += 1;
            if !lines.contains(&"    match feature {")
                || lines.iter().any(|line| line.contains("_ =>"))
            {
                findings.push(source.file.clone());
            }
        }
    }
    assert!(count >= 15, "only {count} shortcuts");
    none(
        "`supports` is a `match` without a wildcard, so that a new feature does not compile",
        findings,
    );
}

#[test]
fn the_modules_of_verify_form_no_cycle() {
    let mut uses: Vec<[String; 2]> = Vec::new();
    let word = |text: &str| {
        text.chars().take_while(|&c| c.is_alphanumeric() || c == '_').collect::<String>()
    };
    for source in sources() {
        let Some(user) = source.file.strip_prefix("src/verifier/verify/").map(word) else {
            continue;
        };
        for used in
            code_of(&source.text).split("crate::").skip(1).map(word).filter(|used| *used != user)
        {
            assert!(
                used.starts_with(char::is_lowercase),
                "{} must name the module that it uses",
                source.file
            );
            uses.push([user.clone(), used]);
        }
    }
    assert!(uses.len() > 50, "only {} uses", uses.len());
    // A module that uses no other is on no cycle.
    while let Some(at) = uses.iter().position(|[_, used]| uses.iter().all(|[user, _]| user != used))
    {
        uses.swap_remove(at);
    }
    none(
        "the modules of `verify` form no cycle",
        uses.iter().map(|pair| pair.join(" uses ")).collect(),
    );
}

/// Returns the pages of the repository. `tests/system/book.rs` checks the book.
fn pages() -> Vec<String> {
    let mut pages = files(&["paper-artifacts", "theories", "tests"], "md");
    for folder in ["", "docs", "benchmarks", "benchmarks/proofs", "benchmarks/search"] {
        let directory = fs::read_dir(root().join(folder)).expect("a readable directory");
        let names = directory.map(|entry| {
            entry.expect("a readable entry").file_name().into_string().expect("UTF-8")
        });
        let below =
            |name: String| Path::new(folder).join(name).to_str().expect("UTF-8").replace('\\', "/");
        pages.extend(names.filter(|name| name.ends_with(".md")).map(below));
    }
    assert!(pages.len() > 25, "only {} pages", pages.len());
    pages
}

#[test]
fn pages_name_existing_files() {
    let tops = [
        "src/",
        "tests/",
        "docs/",
        "benchmarks/",
        "examples/",
        "paper-artifacts/",
        "theories/",
        "tools/",
    ];
    let mut findings = Vec::new();
    for page in pages() {
        let text = read_text(root().join(&page));
        let folder = root().join(&page).parent().expect("a folder").to_path_buf();
        // A link starts at the folder of its page, and a path in a code span at the root of the
        // repository.
        let links = text
            .split("](")
            .skip(1)
            .filter_map(|rest| rest.split(')').next())
            .map(|link| (&folder, link));
        let root = root().to_path_buf();
        let spans = text.split('`').skip(1).step_by(2).filter(|span| {
            tops.iter().any(|top| span.starts_with(top))
                && span.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c))
        });
        for (from, target) in links.chain(spans.map(|span| (&root, span))) {
            let path = target.split('#').next().unwrap_or(target);
            if !path.is_empty() && !path.contains("://") && !from.join(path).exists() {
                findings.push(format!("{page} names {target}, which does not exist"));
            }
        }
    }
    none("the files that pages name exist", findings);
}

#[test]
fn each_mechanism_is_needed_by_a_row_of_the_survey() {
    let baseline = read_text(root().join("benchmarks/survey/baseline.tsv"));
    let cells = baseline.lines().filter_map(|line| line.split('\t').nth(2));
    let needed: BTreeSet<&str> = cells.flat_map(str::split_whitespace).collect();
    let names = Mechanism::ALL.iter().map(|mechanism| mechanism.name());
    let findings = names.filter(|name| !needed.contains(name)).map(String::from).collect();
    none("add a row that fails without these mechanisms, or delete them", findings);
}
