#!/usr/bin/env python3
"""Measures how much faster two threads and two processes do independent work than one thread.

Usage: benchmarks/search/parallel/speedup.py target/release/watershed [WORKLOAD...]

This needs two idle cores and the ports 2101 and 2102. It fails if two settings disagree.
"""

import json
import subprocess
import sys
import time
from pathlib import Path

WORKLOADS = {
    "sizes": "counters.ded --const clients=8 --const salt=1..16",
    "cases": "counters.ded cases.ded --const clients=8 --const levels=3",
    "keys": "shards.ded",
}

# The options of each process.
SETTINGS = {
    "1 thread": ["--threads 1"],
    "2 threads": ["--threads 2"],
    "2 processes": [f"--threads 1 --processes 2 --rank {rank}" for rank in (0, 1)],
}


def measure(binary, workload, setting):
    """Returns the wall-clock seconds of a check, and its answer without time and memory."""
    command = f"check {workload} --no-theorems --format json"
    start = time.monotonic()
    processes = [
        subprocess.Popen(
            [binary, *f"{command} {options}".split()],
            cwd=Path(__file__).parent,
            stdout=subprocess.PIPE,
        )
        for options in setting
    ]
    outputs = [process.communicate()[0] for process in processes]
    seconds = time.monotonic() - start

    answer = json.loads(outputs[0])
    del answer["statistics"]["wall_seconds"], answer["statistics"]["peak_bytes"]
    return seconds, answer


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    binary = Path(sys.argv[1]).resolve()

    print("| work | setting | s | speed |\n|---|---|---:|---:|")
    for name in sys.argv[2:] or WORKLOADS:
        results = {key: measure(binary, WORKLOADS[name], SETTINGS[key]) for key in SETTINGS}
        baseline, expected = results["1 thread"]
        for setting, (seconds, answer) in results.items():
            if answer != expected or answer["verdict"] != "holds":
                sys.exit(f"unexpected answer for {name} with {setting}: {answer}")
            print(f"| {name} | {setting} | {seconds:.2f} | {baseline / seconds:.2f} |", flush=True)


if __name__ == "__main__":
    main()
