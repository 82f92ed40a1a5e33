#!/usr/bin/env python3
"""Runs `watershed test`, writes a SARIF report, and prints its results. The exit code is that of `watershed test`.

Usage: report.py REPORT ARGUMENT...

The GitHub Action runs this script. The packages install it as `watershed-test-sarif`, for the pre-commit hook.
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from urllib.parse import quote, unquote


def escape(text, characters):
    """Percent-encodes these characters and all control characters, so that a program cannot forge a line of the log."""
    return "".join(quote(c) if c in characters or not c.isprintable() else c for c in text)


def text_of(result):
    """Returns the message of a result, in which SARIF doubles each brace."""
    return result["message"]["text"].replace("{{", "{").replace("}}", "}")


def show(result):
    """Returns a result as one line. On GitHub, the line creates an annotation."""
    location = result["locations"][0]["physicalLocation"]
    file, line = unquote(location["artifactLocation"]["uri"]), location["region"]["startLine"]
    level, message = result["level"], text_of(result)
    if os.environ.get("GITHUB_ACTIONS") == "true":
        return f"::{level} file={escape(file, '%:,')},line={line}::{escape(message, '%')}"
    return escape(f"{file}:{line}: {level}: {message}", "")


def main(report, arguments):
    # If Watershed writes no report, the report of an earlier run must not remain.
    report.unlink(missing_ok=True)
    try:
        test = subprocess.run(["watershed", "test", "--format", "sarif", *arguments], stdout=subprocess.PIPE)
        log = json.loads(test.stdout)
    except FileNotFoundError:
        sys.exit("error: cannot find the command `watershed`. Install it, and add its folder to PATH")
    except json.JSONDecodeError:
        sys.exit(f"error: `watershed test` wrote no report (exit code {test.returncode})")
    run = log["runs"][0]
    for result in run["results"]:
        # Name each file as Git does, without `./`.
        for location in result.get("locations", []):
            artifact = location["physicalLocation"]["artifactLocation"]
            path = unquote(artifact["uri"].removeprefix("file://"))
            artifact["uri"] = quote(os.path.relpath(path))
        print(show(result) if "locations" in result else escape(f"{result['level']}: {text_of(result)}", ""))
    # GitHub refuses the whole report if one result has no location.
    run["results"] = [result for result in run["results"] if "locations" in result]
    # An empty report would close all alerts, although the test failed.
    if run["results"] or test.returncode == 0:
        report.parent.mkdir(parents=True, exist_ok=True)
        report.write_text(json.dumps(log, indent=2) + "\n")
    return test.returncode


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(Path(sys.argv[1]), sys.argv[2:]))
