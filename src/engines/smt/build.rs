//! Copies the Z3 library to where cargo looks for it when it runs tests and examples in the
//! documentation.
#![expect(clippy::disallowed_methods, reason = "a build script is not part of the tool")]

use std::io;
use std::path::Path;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=Z3_LIBRARY_PATH_OVERRIDE");
    if std::env::var_os("CARGO_FEATURE_Z3").is_none() {
        return;
    }
    // Without this folder, the system's library is used.
    let Ok(folder) = std::env::var("Z3_LIBRARY_PATH_OVERRIDE") else { return };
    println!("cargo::rerun-if-changed={folder}");
    if !Path::new(&folder).exists() {
        return;
    }

    let output = std::env::var("OUT_DIR").expect("cargo sets OUT_DIR");
    match copy_libraries(Path::new(&folder), Path::new(&output)) {
        Ok(()) => println!("cargo::rustc-link-search=native={output}"),
        Err(error) => println!("cargo::warning=tests will not find the Z3 library: {error}"),
    }
}

fn copy_libraries(from: &Path, to: &Path) -> io::Result<()> {
    for entry in std::fs::read_dir(from)? {
        let path = entry?.path();
        if let Some(name) = path.file_name()
            && name.to_string_lossy().starts_with("libz3")
        {
            std::fs::copy(&path, to.join(name))?;
        }
    }
    Ok(())
}
