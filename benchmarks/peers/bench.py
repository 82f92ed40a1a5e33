#!/usr/bin/env python3
"""Measures the tables of benchmarks/README.md, except the one beside TLC, and writes them into that page.

`make bench` builds what this script runs. Name tables to measure only those.
"""

import argparse
import json
import random
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tlc import ROOT, fail, line, measure, rewrite

PEERS = ROOT / "benchmarks/peers"
WATERSHED = ROOT / "target/release/watershed"
LIMIT_SECONDS = 600
UNLIMITED = ["--max-states=100000000", "--max-transitions=1000000000", "--max-facts=100000000"]
COMPARISON = ["system", "n", "tool", "states", "transitions", "s", "MB"]


def table(headings, rows):
    return "\n".join([line(headings), "|---" * len(headings) + "|", *map(line, rows)])


def costs(run):
    return [f"{run.seconds:.3f}", f"{run.megabytes:,.0f}"]


def cargo(*arguments):
    """Returns what a command prints. A benchmark that misses its target fails, but still prints its table."""
    output = subprocess.run(["cargo", arguments[0], "--features=z3", *arguments[1:]], cwd=ROOT, text=True, stdout=subprocess.PIPE).stdout
    if not output:
        fail(f"`cargo {' '.join(arguments)}` has failed")
    return output.strip()


def finish(command, folder):
    run = measure(command, folder, LIMIT_SECONDS)
    if run.is_stopped:
        fail(f"{command[0]} has not finished in {LIMIT_SECONDS} s")
    return run


def ask(arguments, folder):
    """Returns a run of Watershed, and its JSON answer."""
    run = finish([WATERSHED, *arguments, "--format=json"], folder)
    start = re.search(r"^\{", run.output, re.MULTILINE)
    answer = json.JSONDecoder().raw_decode(run.output, start.start())[0] if start else {}
    if answer.get("verdict", "error") in ("error", "inconclusive"):
        fail(f"Watershed has no answer for {arguments}:\n{run.output}")
    return run, answer


def watershed(family, folder, *options):
    """Explores a program of `benchmarks/generators`, and returns the last five cells of a row."""
    program = cargo("run", "--quiet", "--example=generate", "--", *family.split())
    (folder / "model.ded").write_text(program + "\n")
    run, answer = ask(["explore", "model.ded", "--threads=1", *UNLIMITED, *options], folder)
    counts = [f"{answer['statistics'][name]:,}" for name in ("states", "transitions")]
    return [f"watershed: {answer['verdict']}", *counts, *costs(run)]


def stateright(system, size, search, folder):
    run = finish([PEERS / "target/release/stateright", system, str(size), search], folder)
    counts = [f"{int(count):,}" for count in run.output.split()]
    return [f"stateright, {search.replace('-', ' ')}", *counts, *costs(run)]


def spin(agents, scenario, folder):
    """Generates and compiles SPIN's verifier, and measures only its search."""
    model = shutil.copy(PEERS / "spin/two_phase_commit.pml", folder)
    subprocess.run(["spin", "-a", f"-DN={agents}", f"-DVOTES={scenario}", model], cwd=folder, check=True)
    subprocess.run("cc -O2 -DSAFETY -DMEMLIM=4096 -o pan pan.c".split(), cwd=folder, check=True)
    run = finish(["./pan", "-m1000000"], folder)
    if "errors: 0" not in run.output or "Search not completed" in run.output:
        fail(f"SPIN does not verify the model:\n{run.output}")
    counts = [re.search(rf"(\S+) {name}", run.output)[1] for name in ("states, stored", r"transitions \(=")]
    return ["SPIN, partial order", *(f"{float(count):,.0f}" for count in counts), *costs(run)]


def exploration(folder):
    results = [watershed("order-recording --messages 8", folder, "--no-reduction")]
    results += [stateright("order-recording", 8, search, folder) for search in ("breadth-first", "depth-first")]
    if len({tuple(cells[1:3]) for cells in results}) > 1:
        fail(f"the tools disagree about the state space: {results}")
    return table(COMPARISON[2:], results)


def protocols(folder):
    searches = ["breadth-first", "depth-first", "symmetry"]
    rows = []
    for size in (3, 5, 7):
        for scenario, votes in ((1, "yes"), (3, "timeout"), (4, "either")):
            name = [f"2PC, n agents, {votes}", str(size)]
            rows.append(name + watershed(f"two-phase-commit --agents {size} --votes {votes}", folder))
            rows.append(name + spin(size, scenario, folder))
        name = ["2PC of Gray and Lamport, n managers", str(size)]
        rows += [name + stateright("two-phase-commit", size, search, folder) for search in searches]

    for size in (2, 3):
        name = ["Paxos, 3 acceptors, n proposers", str(size)]
        rows.append(name + watershed(f"paxos --proposers {size}", folder))
        rows += [name + stateright("paxos", size, search, folder) for search in searches]

    # The book quotes the largest sizes, and only Stateright's best search.
    is_quoted = re.compile(r"(timeout|managers) 7 (?!.*first)|proposers 3 (?!.*first)").search
    quoted = [cells for cells in rows if is_quoted(" ".join(cells))]
    rewrite("docs/comparison.md", "protocols", table(COMPARISON, quoted))
    return table(COMPARISON, rows)


def free_address():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"127.0.0.1:{server.getsockname()[1]}\n"


def scaling(folder):
    program = ROOT / "benchmarks/search/dynamo.ded"
    question = ["check", program, "--omissions=1", "--duplications=1", "--no-theorems", *UNLIMITED]
    settings = {"1 thread": [["--threads=1"]], "2 threads": [["--threads=2"]]}
    for count in (2, 4):
        (folder / f"hosts{count}").write_text("".join(free_address() for _ in range(count)))
        options = ["--threads=1", f"--processes={count}", f"--hostfile=hosts{count}"]
        settings[f"{count} processes"] = [[*options, f"--rank={rank}"] for rank in range(count)]

    rows = []
    for name, (leader, *others) in settings.items():
        start = time.monotonic()
        with ThreadPoolExecutor() as pool:
            helping = [pool.submit(finish, [WATERSHED, *question, *options], folder) for options in others]
            run, answer = ask([*question, *leader], folder)
        megabytes = max([run.megabytes, *(other.result().megabytes for other in helping)])
        states = answer["statistics"]["states"]
        rows.append([name, f"{states:,}", f"{time.monotonic() - start:.1f}", f"{megabytes:,.0f}"])
    return table(["setting", "states", "s", "MB"], rows)


def garbage(folder):
    objects = 500_000
    draw = random.Random(1).randrange
    with open(folder / "graph.txt", "w") as numbers, open(folder / "graph.ded", "w") as facts:
        numbers.write(f"{objects}\n")
        facts.writelines(f"allocated(#memory, {name});\n" for name in range(objects))
        # A child inherits the peak memory of this process, so the pointers are not kept.
        for _ in range(2 * objects):
            source, target = draw(objects), draw(objects)
            numbers.write(f"{source} {target}\n")
            facts.write(f"refers(#memory, {source}, {target});\n")

    files = [PEERS / "ascent/garbage.ded", "graph.ded"]
    ours, answer = ask(["run", "--semantics=stratified", "--max-facts=100000000", *files], folder)
    reading = finish([WATERSHED, "classify", *files], folder)
    theirs = finish([PEERS / "target/release/garbage", "graph.txt"], folder)
    if len(answer["ultimate_model"]) != int(theirs.output):
        fail("Watershed and ascent find different amounts of garbage")
    runs = {"watershed": ours, "watershed, reading only": reading, "ascent": theirs}
    return table(["tool", "s", "MB"], [[name, *costs(run)] for name, run in runs.items()])


TABLES = {
    "exploration": exploration,
    "protocols": protocols,
    "scaling": scaling,
    "garbage": garbage,
    "classify": lambda _: cargo("bench", "--quiet", "--bench=classify-scaling"),
    "lsp": lambda _: cargo("bench", "--quiet", "--bench=lsp"),
    "coordination": lambda _: cargo("run", "--quiet", "--example=coordination_cost"),
}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tables", nargs="*", metavar="TABLE", help=", ".join(TABLES))
    names = parser.parse_args().tables or list(TABLES)
    if unknown := set(names) - set(TABLES):
        parser.error(f"there is no table {unknown.pop()}")
    if "protocols" in names and not shutil.which("spin"):
        fail("SPIN is missing (sudo apt-get install --yes spin)")

    for name in names:
        print(f"measuring {name} …", file=sys.stderr)
        with tempfile.TemporaryDirectory() as folder:
            rewrite("benchmarks/README.md", name, TABLES[name](Path(folder)))


if __name__ == "__main__":
    main()
