#!/usr/bin/env python3
"""Runs the searches and proofs in baseline.tsv, and fails if one loses its answer or takes twice the work."""

import argparse
import csv
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import astuple, dataclass, fields, replace
from pathlib import Path

BASELINE = Path(__file__).resolve().with_name("baseline.tsv")
ROOT = BASELINE.parents[2]

# Up to these amounts, which take a few milliseconds, a row may grow by any factor.
TINY = {"states": 100, "search_work": 10_000, "proof_work": 100_000}

# CI runs the rows within these amounts, each of which takes about half a second.
QUICK = {"search_work": 400_000, "proof_work": 1_000_000}

# The error of `--deny warnings`, which comes with an answer.
DENIED_WARNING = "E0615"

# The key under which we count the claims that have queries.
CHECKED = "checked"

# Only a guard against hangs: limits on work end a row that has regressed.
TIMEOUT_SECONDS = 300


@dataclass
class Row:
    """A `check` or `prove`, which runs in the root of the repository, with its answer and its counted work."""

    command: str
    verdict: str
    needs: str = ""
    states: int = 0
    search_work: int = 0
    proof_work: int = 0
    decided: int = 0
    assumptions: int = 0

    def is_quick(self):
        return all(getattr(self, measure) <= limit for measure, limit in QUICK.items())

    def allowed(self, measure):
        return max(2 * getattr(self, measure), TINY[measure])


def read_baseline():
    with BASELINE.open() as file:
        lines = list(csv.reader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    return [Row(*cells[:3], *map(int, cells[3:])) for cells in lines[1:] if cells]


def write_baseline(rows):
    lines = [[field.name for field in fields(Row)], *map(astuple, rows)]
    BASELINE.write_text("".join("\t".join(map(str, cells)) + "\n" for cells in lines))


def ask(binary, words):
    """Returns the JSON answer of a command. It finds cvc5 in the Python of `.venv`."""
    environment = {**os.environ, "PATH": f"{ROOT}/.venv/bin:{os.environ['PATH']}"}
    command = [binary, *words, "--format=json", f"--timeout={TIMEOUT_SECONDS}"]
    process = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)
    if process.returncode not in (0, 1, 3) and DENIED_WARNING not in process.stderr:
        sys.exit(f"`{shlex.join(command)}` has failed:\n{process.stdout}{process.stderr}")
    return json.loads(process.stdout)


def measure(binary, row, options):
    """Returns a row as it is today."""
    answer = ask(binary, [*shlex.split(row.command), "--threads=1", *options])
    verdict = answer["verdict"]
    if answer["scope"] == "all-instances":
        verdict += " everywhere"
    if any(diagnostic["code"] == DENIED_WARNING for diagnostic in answer["diagnostics"]):
        verdict += " with warnings"

    results = [answer["confluent"], *(goal["holds"] for goal in answer["invariants"])]
    decided = sum(1 for result in results if result is not None)
    work = {name: answer["statistics"][name] for name in TINY}
    return replace(row, verdict=verdict, decided=decided, assumptions=len(answer["assumptions"]), **work)


def limits(row):
    """Returns the options that end a search once it has clearly lost. `prove` has limits of its own."""
    if row.command.startswith("prove") or "--max-transitions" in row.command:
        return []
    return [f"--max-transitions={4 * row.allowed('search_work')}"]


def loss(recorded, found):
    """Returns what a row has lost, or None."""
    if found.verdict != recorded.verdict:
        return f"{found.verdict} instead of {recorded.verdict}"
    if found.decided < recorded.decided:
        return f"{found.decided} decided goals instead of {recorded.decided}"
    if found.assumptions > recorded.assumptions:
        return f"{found.assumptions} assumptions instead of {recorded.assumptions}"
    for name in TINY:
        if getattr(found, name) >= recorded.allowed(name):
            return f"{name} {getattr(found, name):,} instead of {getattr(recorded, name):,}"
    return None


def recheck(binary, row, certificate):
    """Returns a complaint unless the certificate proves just what the row does, and the counts of its claims."""
    words = [word for word in shlex.split(row.command) if word != "--no-guess"]
    answer = ask(binary, [*words, "--recheck", certificate])
    is_accepted = answer["verdict"] == "accepted"
    claims = count_claims(certificate, answer) if is_accepted else Counter()
    if is_accepted != row.verdict.endswith("everywhere"):
        return f"its certificate is {answer['verdict']}", claims
    if is_accepted and len(answer["assumptions"]) != row.assumptions:
        return f"its certificate has {len(answer['assumptions'])} assumptions instead of {row.assumptions}", claims
    if "WATERSHED_REQUIRE_CVC5" in os.environ and answer["queries"] and "cvc5" not in answer["solvers"]:
        return "cvc5 was not asked", claims
    return None, claims


def count_claims(certificate, answer):
    """Counts the claims of an accepted certificate: the unchecked ones by their reason, and the others under CHECKED."""
    claims = Counter(step.rsplit(": ", 1)[1] for step in answer["unchecked"])
    with open(certificate) as file:
        headers = [json.loads(line.removeprefix(";; ")) for line in file if line.startswith(';; {"claim"')]
    claims[CHECKED] = sum(1 for header in headers if "argument" not in header["claim"]["by"])
    return claims


def print_claims(claims):
    total = sum(claims.values())
    unchecked = total - claims[CHECKED]
    print(f"{total} claims in accepted certificates, of which {unchecked} ({unchecked / total:.1%}) are unchecked")
    for reason, count in claims.most_common():
        if reason != CHECKED:
            print(f"{count:6} {reason}")


def survey(row, arguments):
    """Returns a row as it is today, the complaints about it, and the counts of the claims in its certificate."""
    binary = arguments.binary
    options = [] if arguments.record else limits(row)
    if arguments.without:
        options.append(f"--without={arguments.without}")

    complaints = []
    claims = Counter()
    if arguments.recheck and row.command.startswith("prove"):
        with tempfile.TemporaryDirectory() as folder:
            certificate = f"{folder}/proof.smt2"
            found = measure(binary, row, [*options, "--certificate", certificate])
            complaint, claims = recheck(binary, found, certificate)
            complaints.append(complaint)
    else:
        found = measure(binary, row, options)

    # Recording accepts other counts, but never another verdict.
    expected = replace(found, verdict=row.verdict) if arguments.record else row
    complaints.append(loss(expected, found))

    if arguments.needs:
        for name in row.needs.split():
            without = measure(binary, row, [*limits(expected), f"--without={name}"])
            difference = loss(expected, without)
            if difference:
                print(f"without {name}: {row.command}: {difference}", flush=True)
            else:
                complaints.append(f"it no longer needs {name}")

    complaints = [complaint for complaint in complaints if complaint]
    for complaint in complaints:
        print(f"FAILED: {row.command}: {complaint}", flush=True)
    if not complaints and found != row:
        print(f"changed: {row.command}", flush=True)
    return found, complaints, claims


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=os.path.abspath)
    parser.add_argument("pattern", nargs="?", default="", help="only the commands that match this regular expression")
    parser.add_argument("--quick", action="store_true", help="only the quick rows, and those that need a mechanism")
    parser.add_argument("--recheck", action="store_true", help="also check the certificate of each proof, and count its claims")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="how many rows run at once")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--needs", action="store_true", help="check that each mechanism is needed by its row")
    mode.add_argument("--without", metavar="NAMES", help="switch these mechanisms off in every row")
    mode.add_argument("--record", action="store_true", help="write today's counts into the baseline")
    return parser.parse_args()


def main():
    arguments = parse_arguments()
    baseline = read_baseline()
    rows = [row for row in baseline if re.search(arguments.pattern, row.command)]
    if arguments.quick:
        rows = [row for row in rows if row.needs or row.is_quick()]
    if arguments.needs:
        rows = [row for row in rows if row.needs]
    if not rows:
        sys.exit("no row matches")

    with ThreadPoolExecutor(arguments.jobs) as pool:
        results = list(pool.map(lambda row: survey(row, arguments), rows))
    passed = {found.command: found for found, complaints, _ in results if not complaints}
    if arguments.record:
        write_baseline([passed.get(row.command, row) for row in baseline])

    claims = sum((claims for _, _, claims in results), Counter())
    if claims:
        print_claims(claims)

    failed = sum(1 for _, complaints, _ in results if complaints)
    changed = sum(1 for row, (found, _, _) in zip(rows, results) if row != found)
    seconds = os.times().children_user + os.times().children_system
    print(f"{len(rows)} rows, {failed} failed, {changed} changed, {seconds:.0f} processor seconds")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
