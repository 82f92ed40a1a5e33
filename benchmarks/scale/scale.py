#!/usr/bin/env python3
"""Grows each model in this folder, and prints the largest size that two binaries decide in time, as a Markdown table."""

import argparse
import json
import os
import signal
import subprocess
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

FOLDER = Path(__file__).resolve().parent
SECONDS = 20

# Each size is about one and a half times the one before.
SIZES = [1, 2, 3, 4, 6, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, 256, 384, 512, 768, 1024, 1536, 2048]

# A mutant is checked at this many times the size that the earlier binary decides.
MUTANT_FACTOR = 10


def check(binary: str, model: Path, size: int, *options: str) -> tuple[str, float]:
    """Returns the verdict of `check` on one thread, or `timeout`, and the processor seconds that it took."""
    command = [binary, "check", str(model), f"--const=n={size}", "--threads=1", "--format=json", *options]
    # With `--timeout`, the command would schedule its jobs differently.
    limited = ["sh", "-c", f'ulimit -t {SECONDS}; exec "$@"', "sh", *command]
    with tempfile.TemporaryFile() as output:
        process = subprocess.Popen(limited, stdout=output, stderr=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode in (-signal.SIGKILL, -signal.SIGXCPU):
            return "timeout", SECONDS
        if process.returncode not in (0, 1, 3):
            raise SystemExit(f"{' '.join(command)} has failed")
        output.seek(0)
        return json.load(output)["verdict"], usage.ru_utime + usage.ru_stime


def largest_size(binary: str, model: Path) -> int:
    """Returns the last of SIZES before the first that is not decided, or 0."""
    largest = 0
    for size in SIZES:
        verdict, _ = check(binary, model, size)
        if verdict in ("timeout", "inconclusive"):
            break
        if verdict in ("diffluent", "violated"):
            raise SystemExit(f"{model.name} is {verdict} at size {size}")
        largest = size
    return largest


def mutant_result(binary: str, model: Path, size: int) -> str:
    """Returns how long it takes to find the bug that the header of a model names."""
    bug = model.read_text().split("--const bug=")[1].split("`")[0]
    verdict, seconds = check(binary, model, size, f"--const=bug={bug}")
    return f"{seconds:.1f}" if verdict in ("diffluent", "violated") else "not found"


def row_maker(earlier: str, current: str) -> Callable[[Path], str]:
    def row(model: Path) -> str:
        before, now = largest_size(earlier, model), largest_size(current, model)
        mutant = mutant_result(current, model, MUTANT_FACTOR * max(before, 1))
        return f"| `{model.stem}` | {before} | {now} | {now / max(before, 1):.1f} | {mutant} |"

    return row


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("earlier", help="the binary to compare with")
    parser.add_argument("current", help="the binary to measure")
    parser.add_argument("models", nargs="*", type=Path, default=sorted(FOLDER.rglob("*.ded")))
    parser.add_argument("--jobs", type=int, default=1, help="how many models run at once")
    arguments = parser.parse_args()

    print("| Model | Earlier | Now | Factor | Mutant (s) |\n|---|---:|---:|---:|---:|")
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for line in pool.map(row_maker(arguments.earlier, arguments.current), arguments.models):
            print(line, flush=True)


if __name__ == "__main__":
    main()
