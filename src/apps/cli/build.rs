//! Embeds the artifacts of `reproduce` and a hash of the source code, and links the binaries with
//! the Z3 library if the feature `z3` is enabled.
#![expect(clippy::disallowed_methods, reason = "a build script is not part of the tool")]

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};

fn main() {
    embed_artifacts().expect("the artifacts can be read");
    hash_sources().expect("the source code can be read");
    if std::env::var_os("CARGO_FEATURE_Z3").is_some() {
        link_z3();
    }
}

/// Tells the binaries where to find the Z3 library at run time.
fn link_z3() {
    println!("cargo::rerun-if-env-changed=Z3_LIBRARY_PATH_OVERRIDE");
    // Without a library in this folder, the build script of `smt` finds that of the system.
    let Ok(folder) = std::env::var("Z3_LIBRARY_PATH_OVERRIDE") else { return };
    let has_library = ["so", "a", "dylib"]
        .iter()
        .any(|suffix| Path::new(&folder).join(format!("libz3.{suffix}")).exists());
    if !has_library {
        return;
    }

    // An installed binary finds the library where `make install` puts it, so it works without the
    // repository.
    let is_macos = std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|os| os == "macos");
    let binary_folder = if is_macos { "@loader_path" } else { "$ORIGIN" };
    println!("cargo::rustc-link-arg=-Wl,-rpath,{binary_folder}/../lib/watershed");

    // An installed or published binary must not load libraries from the build folder. Once that is
    // deleted, or on another machine, anyone may own this path.
    println!("cargo::rerun-if-env-changed=WATERSHED_DIST");
    if std::env::var_os("WATERSHED_DIST").is_none() {
        println!("cargo::rustc-link-arg=-Wl,-rpath,{folder}");
    }
}

/// Generates `artifacts.rs`, a slice with the path and contents of each file that `reproduce`
/// needs.
fn embed_artifacts() -> std::io::Result<()> {
    let mut entries = Vec::new();
    for path in artifact_files()? {
        entries.push(format!("({path:?}, include_bytes!({:?})),\n", path.canonicalize()?));
    }
    entries.sort_unstable();

    let out = std::env::var_os("OUT_DIR").expect("cargo sets `OUT_DIR`");
    std::fs::write(Path::new(&out).join("artifacts.rs"), format!("&[{}]", entries.concat()))
}

/// Returns the files of the artifacts, and those programs of the corpus whose names they mention,
/// directly or through another such program.
fn artifact_files() -> std::io::Result<Vec<PathBuf>> {
    let mut needed = files_in(&["paper-artifacts"])?;
    let mut others = files_in(&["tests/corpus"])?;
    let mut next = 0;
    while let Some(path) = needed.get(next) {
        next += 1;
        if path.extension().is_some_and(|extension| extension != "md") {
            let text = std::fs::read_to_string(path)?;
            let is_mentioned = |other: &mut PathBuf| {
                other.file_name().is_some_and(|name| text.contains(&*name.to_string_lossy()))
            };
            needed.extend(others.extract_if(.., is_mentioned));
        }
    }
    Ok(needed)
}

/// Sets `WATERSHED_SOURCE_HASH`, by which the processes of a cluster tell builds of different
/// commits apart. Unlike a hash of the binary, it is the same wherever a commit is built.
fn hash_sources() -> std::io::Result<()> {
    let mut hasher = DefaultHasher::new();
    for path in files_in(&["src"])? {
        if path.extension().is_some_and(|extension| extension == "rs") {
            std::fs::read(path)?.hash(&mut hasher);
        }
    }
    println!("cargo::rustc-env=WATERSHED_SOURCE_HASH={:016x}", hasher.finish());
    Ok(())
}

/// Returns the files below some directories, sorted. The script runs again if one of them changes.
fn files_in(directories: &[&str]) -> std::io::Result<Vec<PathBuf>> {
    for directory in directories {
        println!("cargo::rerun-if-changed={directory}");
    }

    let mut pending = Vec::from_iter(directories.iter().map(PathBuf::from));
    let mut files = Vec::new();
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            for entry in path.read_dir()? {
                pending.push(entry?.path());
            }
        } else if path.is_file() {
            files.push(path);
        }
    }
    files.sort_unstable();
    Ok(files)
}
