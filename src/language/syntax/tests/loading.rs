//! Loading programs: files, includes and their errors.

use std::fs;
use std::path::{Path, PathBuf};
use syntax::diagnostic::render::render;
use syntax::load::{LoadedSources, SourceInput, load};
use tempfile::TempDir;

/// Creates a directory with these files.
fn directory(files: &[(&str, &[u8])]) -> TempDir {
    let directory = TempDir::new().expect("a temporary directory");
    for (name, text) in files {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().expect("a parent")).expect("a directory");
        fs::write(path, text).expect("a file");
    }
    directory
}

fn load_paths(directory: &Path, names: &[&str]) -> LoadedSources {
    let inputs: Vec<SourceInput> =
        names.iter().map(|name| SourceInput::Path(directory.join(name))).collect();
    load(&inputs)
}

/// Returns the names of the loaded files, relative to the directory.
fn names(loaded: &LoadedSources, directory: &Path) -> Vec<String> {
    assert_eq!(loaded.trees.len(), loaded.sources.files().count());
    let relative =
        |name: &str| PathBuf::from(name).strip_prefix(directory).map(|p| p.display().to_string());
    loaded
        .sources
        .files()
        .map(|(_, file)| relative(&file.name).unwrap_or(file.name.clone()))
        .collect()
}

fn codes(loaded: &LoadedSources) -> Vec<&str> {
    loaded.diagnostics.iter().map(|d| d.code.0).collect()
}

#[test]
fn includes_are_read_depth_first_each_file_once_and_cycles_end() {
    let d = directory(&[
        ("main.ded", b"include \"a.ded\"; include \"b.ded\"; include \"./a.ded\"; p(a);"),
        ("a.ded", b"include \"c.ded\"; include \"main.ded\";"),
        ("b.ded", b"include \"c.ded\"; include \"b.ded\";"),
        ("c.ded", b"include \"a.ded\"."),
        ("facts.ded", b"q(b);"),
    ]);
    let loaded = load_paths(d.path(), &["main.ded", "facts.ded", "main.ded"]);
    assert_eq!(codes(&loaded), [""; 0]);
    assert_eq!(names(&loaded, d.path()), ["main.ded", "a.ded", "c.ded", "b.ded", "facts.ded"]);
    assert_eq!(
        loaded.trees.iter().map(|tree| tree.items.len()).collect::<Vec<_>>(),
        [4, 2, 1, 2, 1]
    );
}

#[test]
fn an_include_is_looked_up_beside_its_file_then_beside_the_first() {
    let d = directory(&[
        ("far/top/main.ded", b"include \"../../lib/one.ded\";"),
        ("lib/one.ded", b"include \"both.ded\"; include \"only_top.ded\";"),
        ("lib/both.ded", b"near();"),
        ("far/top/both.ded", b"far();"),
        ("far/top/only_top.ded", b"top();"),
    ]);
    let refused = load_paths(d.path(), &["far/top/main.ded"]);
    assert_eq!(codes(&refused), ["E0612"], "`lib` is neither below nor beside `top`");
    let [main, lib] = ["far/top/main.ded", "lib"].map(|name| d.path().join(name));
    let loaded = load(&[SourceInput::Path(main), SourceInput::Includes(lib)]);
    assert_eq!(codes(&loaded), [""; 0]);
    let texts: Vec<&str> =
        loaded.sources.files().skip(2).map(|(_, file)| file.text.as_str()).collect();
    assert_eq!(texts, ["near();", "top();"]);
}

#[test]
fn a_missing_include_is_reported_where_it_stands() {
    let d = directory(&[("main.ded", b"p(a);\ninclude \"none.ded\";\nq($);")]);
    let loaded = load_paths(d.path(), &["main.ded"]);
    assert_eq!(codes(&loaded), ["E0101", "E0605"]);
    let place = loaded.diagnostics[1].primary.as_ref().expect("a place").span;
    assert_eq!(loaded.sources.text(place), "\"none.ded\"");
    assert!(render(&loaded.sources, &loaded.diagnostics, false).contains("main.ded:2:9"));
}

#[test]
fn unreadable_files_are_reported_and_the_others_are_read() {
    let d = directory(&[
        ("latin.ded", b"p(\xe9);"),
        ("dir/x.ded", b"p(a);"),
        ("good.ded", b"include \"latin.ded\"; include \"dir\"; p(a);"),
    ]);
    let loaded = load_paths(d.path(), &["none.ded", "dir", "good.ded", "latin.ded"]);
    assert_eq!(codes(&loaded), ["E0601", "E0602", "E0603"]);
    assert_eq!(names(&loaded, d.path()), ["good.ded"]);
    assert!(loaded.diagnostics[2].message.contains("latin.ded:1`: this line is not valid UTF-8"));
    assert!(
        loaded
            .diagnostics
            .iter()
            .all(|d| !d.help.is_empty() && d.message.starts_with("cannot read `"))
    );
}

#[test]
fn a_text_stands_for_its_file() {
    let d = directory(&[("main.ded", b"old();"), ("other.ded", b"include \"main.ded\"; other();")]);
    let name = d.path().join("main.ded").display().to_string();
    let text = "include \"other.ded\"; new();".to_string();
    let loaded = load(&[SourceInput::Text { name, text }]);
    assert_eq!(codes(&loaded), [""; 0]);
    let texts: Vec<&str> = loaded.sources.files().map(|(_, file)| file.text.as_str()).collect();
    assert_eq!(texts, ["include \"other.ded\"; new();", "include \"main.ded\"; other();"]);
}

#[test]
fn a_dash_is_standard_input() {
    assert_eq!(SourceInput::from_argument("-"), SourceInput::Stdin);
    assert_eq!(SourceInput::from_argument("./-"), SourceInput::Path("./-".into()));
}

#[test]
fn a_file_beyond_the_limit_is_not_read() {
    let d = directory(&[("big.ded", b"")]);
    let file = fs::OpenOptions::new().write(true).open(d.path().join("big.ded")).expect("the file");
    // The file is sparse, so it needs no space on the disk.
    file.set_len(syntax::load::MAX_FILE_BYTES + 1).expect("a sparse file");
    assert_eq!(codes(&load_paths(d.path(), &["big.ded"])), ["E0604"]);
}

#[test]
fn long_chains_of_includes_are_followed() {
    let d = TempDir::new().expect("a temporary directory");
    for i in 0..2000 {
        fs::write(d.path().join(format!("{i}.ded")), format!("include \"{}.ded\";", i + 1))
            .expect("a file");
    }
    fs::write(d.path().join("2000.ded"), "p(a);").expect("a file");
    let loaded = load_paths(d.path(), &["0.ded"]);
    assert_eq!((codes(&loaded).len(), loaded.trees.len()), (0, 2001));
}

#[test]
fn a_text_without_files_can_include_ready_made_properties() {
    let text = "include \"watershed/monotonic-reads\"; begins_read(#a, 1, x)@1;".to_string();
    let loaded = load(&[SourceInput::Isolated {
        name: "page.ded".to_string(),
        text,
        others: Vec::new(),
        following: Vec::new(),
    }]);
    assert_eq!(loaded.diagnostics, []);
    let names: Vec<&str> = loaded.sources.files().map(|(_, file)| file.name.as_str()).collect();
    assert_eq!(
        names,
        [
            "page.ded",
            "<watershed/monotonic-reads>",
            "<watershed/sessions>",
            "<watershed/operations>"
        ]
    );
}
