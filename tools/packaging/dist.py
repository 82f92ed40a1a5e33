"""Packs a binary into an archive and a Python wheel in `dist`, and tests both. `make dist` runs this script.

Usage: dist.py BINARY

Both packages contain the same tree. The binary finds Z3 in `../lib/watershed` (build.rs), wherever the tree is. pip
copies the tree into the root of the environment, so the installed command starts without Python.
"""

import json
import os
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# `watershed` on PyPI belongs to someone else.
DISTRIBUTION = "watershed-verifier"
MACOS = platform.system() == "Darwin"
# The library in .ci/z3.txt needs macOS 13.3, and pip compares only major versions.
MACOS_TAG = "macosx_14_0"
# The README's repair of its first example, whose proof needs Z3.
REPAIR = ("_), T > U", "W), (T, V) > (U, W)")


def run(*command, cwd=ROOT, env=None):
    """Returns the output of a command. Exits if the command fails."""
    result = subprocess.run(command, cwd=cwd, env=env, stdout=subprocess.PIPE, encoding="utf-8")
    if result.returncode != 0:
        sys.exit(f"{result.stdout}error: `{' '.join(map(str, command))}` failed with exit code {result.returncode}")
    return result.stdout


def crate_licenses(packages):
    """Returns the licenses of all crates from other projects that the binary contains."""
    tree = run("cargo", "tree", "--locked", "--package=watershed-cli", "--features=z3",
               "--edges=normal,no-proc-macro", "--prefix=none")
    linked = set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))
    parts = ["Watershed contains the Rust standard library (MIT OR Apache-2.0), and the following crates."]
    for package in packages:
        if not package["source"] or (package["name"], package["version"]) not in linked:
            continue
        parts.append("===== {name} {version}: {license} =====".format(**package))
        files = sorted(Path(package["manifest_path"]).parent.iterdir())
        files = [file for file in files if file.is_file() and re.match("(?i)licen[sc]e|copy|notice", file.name)]
        if files:
            parts += [file.read_text("utf-8") for file in files]
        elif "MIT" in (package["license"] or "").split(" OR "):
            # Some crates name their license, but do not include its text.
            authors = ", ".join(package["authors"]) or f"the authors of {package['name']}"
            terms = (ROOT / "LICENSE-MIT").read_text("utf-8")
            parts += [f"Copyright (c) {authors}", terms[terms.index("Permission") :]]
        else:
            sys.exit(f"error: the crate {package['name']} has no license file. Add its license in {__file__}")
    return "\n\n".join(parts)


def write_tree(tree, binary, packages):
    """Writes the files that users install."""
    z3 = ROOT / os.environ.get("Z3_LIBRARY_PATH_OVERRIDE", ".z3")
    if bytes(z3) in binary.read_bytes():
        sys.exit(f"error: {binary} loads libraries from {z3}. Build it with `make dist`")
    documents = ["README.md", "docs/CHANGELOG.md", "LICENSE-APACHE", "LICENSE-MIT", "tools/packaging/LICENSE-Z3"]
    contents = {
        "bin": [binary],
        "lib/watershed": [z3 / "libz3.dylib" if MACOS else (z3 / "libz3.so").resolve()],
        "share/doc/watershed": [ROOT / name for name in documents],
        "share/watershed/examples": sorted(file for file in (ROOT / "examples").iterdir() if file.is_file()),
    }
    for folder, files in contents.items():
        (tree / folder).mkdir(parents=True)
        for file in files:
            shutil.copy(file, tree / folder)
    (tree / "share/doc/watershed/LICENSE-CRATES").write_text(crate_licenses(packages), "utf-8")


def owned_by_root(entry):
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = "root"
    return entry


def write_archive(tree, output):
    """Writes the tree as a compressed archive, and returns its path."""
    path = output / f"{tree.name}.tar.gz"
    with tarfile.open(path, "w:gz", compresslevel=6) as archive:
        archive.add(tree, tree.name, filter=owned_by_root)
    return path


def library_package(packages):
    """Returns the crate whose version and description the packages get."""
    return next(package for package in packages if package["name"] == "watershed")


def distribution_stem(package):
    """Returns the start of the name of a wheel or a source distribution."""
    return f"{DISTRIBUTION.replace('-', '_')}-{package['version']}"


def core_metadata(package, license_files):
    """Returns the text of METADATA and PKG-INFO."""
    return (
        f"Metadata-Version: 2.4\nName: {DISTRIBUTION}\n"
        + "Version: {version}\nSummary: {description}\n".format(**package)
        + "".join(f"License-File: {file}\n" for file in license_files)
        + "Description-Content-Type: text/markdown\n\n"
        + (ROOT / "README.md").read_text("utf-8")
    )


def write_wheel(tree, package, scratch, output, repair=not MACOS):
    """Writes the tree as a wheel, and returns its path. With `repair`, it is tagged for other Linux systems too."""
    name = distribution_stem(package)
    contents = scratch / "wheel"
    shutil.copytree(tree, contents / f"{name}.data/data")
    info = contents / f"{name}.dist-info"
    shutil.copytree(tree / "share/doc/watershed", info / "licenses", ignore=shutil.ignore_patterns("*.md"))
    (info / "METADATA").write_text(core_metadata(package, sorted(os.listdir(info / "licenses"))), "utf-8")
    tag = f"py3-none-{MACOS_TAG if MACOS else 'linux'}_{platform.machine()}"
    (info / "WHEEL").write_text(f"Wheel-Version: 1.0\nGenerator: watershed\nRoot-Is-Purelib: false\nTag: {tag}\n")
    run(sys.executable, "-m", "wheel", "pack", contents, "--dest-dir", scratch if repair else output)
    if repair:
        # auditwheel computes the `manylinux` tag from the versions of the system libraries that the files need.
        run("auditwheel", "repair", scratch / f"{name}-{tag}.whl", "--wheel-dir", output)
    return next(output.glob("*.whl"))


def test_packages(archive, wheel, scratch):
    """Installs each package, and proves the README's example with only the installed files."""
    unpacked, environment = scratch / "unpacked", scratch / "environment"
    unpacked.mkdir()
    run("tar", "-xzf", archive, "--strip-components=1", "-C", unpacked)
    run(sys.executable, "-m", "venv", environment)
    run(environment / "bin/pip", "install", "--no-index", wheel)
    for prefix in [unpacked, environment]:
        store = (prefix / "share/watershed/examples/intro.ded").read_text("utf-8")
        (scratch / "fixed.ded").write_text(store.replace(*REPAIR), "utf-8")
        run(prefix / "bin/watershed", "prove", "fixed.ded", cwd=scratch, env={})


def main(binary):
    packages = json.loads(run("cargo", "metadata", "--locked", "--format-version=1", "--features=z3"))["packages"]
    package = library_package(packages)
    output = ROOT / "dist"
    shutil.rmtree(output, ignore_errors=True)
    output.mkdir()
    with tempfile.TemporaryDirectory() as folder:
        scratch = Path(folder)
        # install-release.sh computes the same name.
        tree = scratch / f"watershed-{package['version']}-{platform.system()}-{platform.machine()}"
        write_tree(tree, binary, packages)
        archive, wheel = write_archive(tree, output), write_wheel(tree, package, scratch, output)
        test_packages(archive, wheel, scratch)
    print(f"built and tested {archive.relative_to(ROOT)} and {wheel.relative_to(ROOT)}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]))
