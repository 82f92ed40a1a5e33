"""Builds a wheel or a source distribution for pip, pipx and uv (PEP 517).

The wheel is that of `make dist`, except that it is tagged for this machine alone. Z3 comes from the wheel `z3-solver`,
which the installer puts into the environment of the build.
"""

import hashlib
import importlib.util
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import dist

Settings = dict[str, object] | None

LIBRARY = "libz3.dylib" if dist.MACOS else "libz3.so.5.4"


def get_requires_for_build_wheel(config_settings: Settings = None) -> list[str]:
    """Returns the Z3 that .ci/z3.txt pins."""
    return re.findall(r"^z3-solver==\S+", (dist.ROOT / ".ci/z3.txt").read_text("utf-8"), re.MULTILINE)


def prepare_metadata_for_build_wheel(metadata_directory: str, config_settings: Settings = None) -> str:
    """Writes the metadata of the wheel, and returns the name of its folder. Without this, uv compiles twice."""
    package = own_package()
    folder = Path(metadata_directory, f"{dist.distribution_stem(package)}.dist-info")
    folder.mkdir()
    (folder / "METADATA").write_text(dist.core_metadata(package, dist.LICENSE_FILES), "utf-8")
    return folder.name


def build_wheel(wheel_directory: str, config_settings: Settings = None, metadata_directory: str | None = None) -> str:
    """Compiles the command, packs it with Z3, and returns the name of the wheel."""
    require_cargo()
    metadata = json.loads(dist.run("cargo", "metadata", "--locked", "--format-version=1", "--features=z3"))
    with tempfile.TemporaryDirectory() as folder:
        scratch = Path(folder)
        z3 = copy_z3(scratch / "z3")
        os.environ.update(Z3_LIBRARY_PATH_OVERRIDE=str(z3), WATERSHED_DIST="1")
        build = ["cargo", "build", "--locked", "--release", "--package=watershed-cli", "--features=z3"]
        subprocess.run(build, cwd=dist.ROOT, check=True)

        tree, output = scratch / "tree", scratch / "output"
        output.mkdir()
        binary = Path(metadata["target_directory"], "release/watershed")
        dist.write_tree(tree, binary, z3 / LIBRARY, metadata["packages"])
        wheel = dist.write_wheel(tree, dist.library_package(metadata["packages"]), scratch, output, repair=False)
        return Path(shutil.copy(wheel, wheel_directory)).name


def build_sdist(sdist_directory: str, config_settings: Settings = None) -> str:
    """Packs the files that Git tracks, and returns the name of the archive."""
    package = own_package()
    stem = dist.distribution_stem(package)
    description = dist.core_metadata(package, []).encode()

    path = Path(sdist_directory, f"{stem}.tar.gz")
    with tarfile.open(path, "w:gz", format=tarfile.PAX_FORMAT) as archive:
        entry = tarfile.TarInfo(f"{stem}/PKG-INFO")
        entry.size = len(description)
        archive.addfile(entry, io.BytesIO(description))
        for name in dist.run("git", "ls-files", "-z").split("\0")[:-1]:
            archive.add(dist.ROOT / name, f"{stem}/{name}", filter=dist.owned_by_root)
    return path.name


def own_package() -> object:
    """Returns what Cargo says about the crate whose version and description the packages get."""
    require_cargo()
    metadata = json.loads(dist.run("cargo", "metadata", "--locked", "--format-version=1", "--no-deps"))
    return dist.library_package(metadata["packages"])


def require_cargo() -> None:
    """Exits with advice if Rust is not installed."""
    if not shutil.which("cargo"):
        sys.exit("error: building Watershed needs Rust. Install it with rustup (https://rustup.rs), or use a wheel")


def copy_z3(folder: Path) -> Path:
    """Copies the Z3 library into a new folder, which it returns. Exits unless the library has a pinned hash."""
    package = importlib.util.find_spec("z3")
    if package is None or package.origin is None:
        sys.exit(f"error: the environment of this build lacks {get_requires_for_build_wheel()[0]}")
    library = Path(package.origin).parent / "lib" / LIBRARY

    # Installers do not check the hashes of what a build requires.
    pinned = Path(__file__).with_name("z3-libraries.sha256").read_text("utf-8").split()
    if not library.is_file() or hashlib.sha256(library.read_bytes()).hexdigest() not in pinned:
        sys.exit(f"error: {library} is not one of the Z3 libraries in tools/packaging/z3-libraries.sha256")

    folder.mkdir()
    shutil.copy(library, folder)
    if not dist.MACOS:
        (folder / "libz3.so").symlink_to(LIBRARY)
    return folder
