//! Finds the Z3 library, which is either the one from `make setup` or a recent one of the system.
#![expect(clippy::disallowed_methods, reason = "a build script is not part of the tool")]

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The version that we test. Much older ones still link, but proofs must not rest on them.
const MIN_VERSION: &str = "5.4";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=Z3_LIBRARY_PATH_OVERRIDE");
    if std::env::var_os("CARGO_FEATURE_Z3").is_none() {
        return Ok(());
    }

    let folder = std::env::var("Z3_LIBRARY_PATH_OVERRIDE").unwrap_or_default();
    let libraries = libraries_in(Path::new(&folder));
    if libraries.is_empty() {
        use_system_library();
        return Ok(());
    }

    // Cargo looks in this folder when it runs tests and the examples in the documentation.
    let output = std::env::var("OUT_DIR").expect("cargo sets OUT_DIR");
    for library in libraries {
        let name = library.file_name().expect("a file has a name");
        std::fs::copy(&library, Path::new(&output).join(name))?;
    }
    println!("cargo::rerun-if-changed={folder}");
    println!("cargo::rustc-link-search=native={output}");
    Ok(())
}

/// Returns the files of the Z3 library in a folder, which need not exist.
fn libraries_in(folder: &Path) -> Vec<PathBuf> {
    let entries = folder.read_dir().into_iter().flatten().flatten();
    let libraries = entries.filter(|it| it.file_name().to_string_lossy().starts_with("libz3"));
    libraries.map(|entry| entry.path()).collect()
}

fn use_system_library() {
    println!("cargo::rerun-if-env-changed=PKG_CONFIG_PATH");
    let package = format!("z3 >= {MIN_VERSION}");
    match Command::new("pkg-config").args(["--variable=libdir", &package]).output() {
        Ok(found) if found.status.success() => {
            let folder = String::from_utf8_lossy(&found.stdout);
            println!("cargo::rustc-link-search=native={}", folder.trim());
        }
        _ => println!(
            "cargo::error=pkg-config finds no Z3 of version {MIN_VERSION} or newer: run `make \
             setup`, name the folder of libz3 in Z3_LIBRARY_PATH_OVERRIDE, or leave out the \
             feature `z3`"
        ),
    }
}
