#!/usr/bin/env python3
"""Counts the models that each of the papers' commands refuses, leaves undecided and answers.

`equiv` compares each model with itself. The models without an answer go to standard error.
"""

import argparse
import collections
import subprocess
import sys

COMMANDS = ["classify", "faults", "coordinate", "equiv", "reclaim"]
RESULTS = {0: "answered", 1: "answered", 2: "refused", 3: "undecided"}
COLUMNS = ["refused", "undecided", "answered"]


def ask(binary, command, model, seconds):
    words = [binary, command, "--quiet", "--timeout", seconds, model]
    if command != "classify":
        words += ["--threads", "1"]
    if command == "equiv":
        words += ["--", model]

    process = subprocess.run(words, capture_output=True, text=True)
    if process.returncode not in RESULTS:
        sys.exit(f"{' '.join(words)} has failed:\n{process.stderr}")
    return RESULTS[process.returncode]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("models", nargs="+")
    parser.add_argument("--commands", nargs="+", choices=COMMANDS, default=COMMANDS)
    parser.add_argument("--timeout", default="10", help="seconds for each model")
    arguments = parser.parse_args()

    print(f"| command | {' | '.join(COLUMNS)} |\n|---|---:|---:|---:|")
    for command in arguments.commands:
        counts = collections.Counter()
        for model in arguments.models:
            result = ask(arguments.binary, command, model, arguments.timeout)
            counts[result] += 1
            if result != "answered":
                print(f"{command} {model}: {result}", file=sys.stderr)
        cells = " | ".join(str(counts[column]) for column in COLUMNS)
        print(f"| `{command}` | {cells} |", flush=True)


if __name__ == "__main__":
    main()
