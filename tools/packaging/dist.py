"""Writes a source distribution to `dist`, builds an archive and a Python wheel from it, and tests all three.

`make dist` runs this script. It packs the files that Git tracks.

The archive and the wheel contain the same tree. The binary finds Z3 in `../lib/watershed` (build.rs), wherever the tree is. pip
copies the tree into the root of the environment, so the installed command starts without Python.
"""

import json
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
LICENSE_FILES = ["LICENSE-APACHE", "LICENSE-CRATES", "LICENSE-MIT", "LICENSE-Z3"]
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


def write_tree(tree, binary, z3, packages):
    """Writes the files that users install. `z3` is the library."""
    if bytes(z3.parent) in binary.read_bytes():
        sys.exit(f"error: {binary} loads libraries from {z3.parent}. Build it with WATERSHED_DIST=1")
    documents = ["README.md", "docs/CHANGELOG.md", "LICENSE-APACHE", "LICENSE-MIT", "tools/packaging/LICENSE-Z3"]
    contents = {
        "bin": [binary],
        "lib/watershed": [z3],
        "share/doc/watershed": [ROOT / name for name in documents],
        "share/watershed/examples": sorted(file for file in (ROOT / "examples").iterdir() if file.is_file()),
    }
    for folder, files in contents.items():
        (tree / folder).mkdir(parents=True)
        for file in files:
            shutil.copy(file, tree / folder)
    shutil.copy(ROOT / "tools/packaging/report.py", tree / "bin/watershed-test-sarif")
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
    (info / "METADATA").write_text(core_metadata(package, LICENSE_FILES), "utf-8")
    tag = f"py3-none-{MACOS_TAG if MACOS else 'linux'}_{platform.machine()}"
    (info / "WHEEL").write_text(f"Wheel-Version: 1.0\nGenerator: watershed\nRoot-Is-Purelib: false\nTag: {tag}\n")
    run(sys.executable, "-m", "wheel", "pack", contents, "--dest-dir", scratch if repair else output)
    if repair:
        # auditwheel computes the `manylinux` tag from the versions of the system libraries that the files need.
        run("auditwheel", "repair", scratch / f"{name}-{tag}.whl", "--wheel-dir", output)
    return next(output.glob("*.whl"))


def install(package, environment, *options):
    """Installs a package into a new virtual environment, from a folder outside the checkout."""
    run(sys.executable, "-m", "venv", environment)
    run(environment / "bin/pip", "install", "--no-cache-dir", *options, package, cwd=environment)


def test_installation(prefix, scratch):
    """Finds the race in the README's example and proves its repair, with only the installed files."""
    command, example = prefix / "bin/watershed", prefix / "share/watershed/examples/intro.ded"
    race = subprocess.run([command, "check", example], cwd=scratch, env={}, capture_output=True, encoding="utf-8")
    if not race.stdout.startswith("violated"):
        sys.exit(f"{race.stdout}{race.stderr}error: {command} does not find the race in {example}")
    (scratch / "fixed.ded").write_text(example.read_text("utf-8").replace(*REPAIR), "utf-8")
    run(command, "prove", "fixed.ded", cwd=scratch, env={})


def main():
    import backend  # It imports this module.

    packages = json.loads(run("cargo", "metadata", "--locked", "--format-version=1", "--features=z3"))["packages"]
    package = library_package(packages)
    output = ROOT / "dist"
    shutil.rmtree(output, ignore_errors=True)
    output.mkdir()
    with tempfile.TemporaryDirectory() as folder:
        scratch = Path(folder)
        built, unpacked, installed = scratch / "built", scratch / "unpacked", scratch / "installed"
        print("compiling the source distribution, which takes ten minutes on two cores …", flush=True)
        install(output / backend.build_sdist(str(output)), built)

        # install-release.sh computes the same name.
        tree = scratch / f"watershed-{package['version']}-{platform.system()}-{platform.machine()}"
        write_tree(tree, built / "bin/watershed", built / "lib/watershed" / backend.LIBRARY, packages)
        archive, wheel = write_archive(tree, output), write_wheel(tree, package, scratch, output)

        unpacked.mkdir()
        run("tar", "-xzf", archive, "--strip-components=1", "-C", unpacked)
        install(wheel, installed, "--no-index")
        for prefix in [built, unpacked, installed]:
            test_installation(prefix, scratch)
    print("built and tested", *sorted(file.relative_to(ROOT) for file in output.iterdir()))


if __name__ == "__main__":
    main()
