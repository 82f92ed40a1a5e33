#!/usr/bin/env python3
"""Checks Raft, Multi-Paxos, Paxos and termination detection with Watershed and with TLC, and prints a Markdown table.

Each tool has one thread or worker. README.md says what the two folders must contain.
"""

import argparse
import json
import os
import re
import resource
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


@dataclass
class Model:
    """A published model, with the definitions and the configuration that give it the bounds of a program."""

    folder: str
    module: str
    configuration: str
    definitions: str = ""


@dataclass
class Row:
    """One question for both tools."""

    program: str
    constants: dict
    model: Model
    options: list = field(default_factory=list)

    def size(self):
        return " ".join([", ".join(f"{name}={value}" for name, value in self.constants.items()), *self.options])


def raft(elections, values, restarts=0):
    symbols = "Follower Candidate Leader Nil EqualTerm LessOrEqualTerm".split()
    symbols += [call + part for call in ("RequestVote", "AppendEntries") for part in ("Request", "Response")]
    configuration = f"""
        INIT Init NEXT Next VIEW view SYMMETRY symmServers INVARIANTS NoLogDivergence LeaderHasAllAckedValues
        CONSTANTS Server = {{s1, s2, s3}} Value = {names("v", values)}
        MaxElections = {elections} MaxRestarts = {restarts} {" ".join(f"{name} = {name}" for name in symbols)}"""
    model = Model("raft-tlaplus/specifications/standard-raft", "Raft", configuration)
    options = ["--restarts", str(restarts), "--faulty", "s1,s2,s3"] if restarts else []
    return Row("raft", {"elections": elections, "values": values}, model, options)


def multi_paxos(slots):
    reads = slots // 2
    configuration = f"""
        SPECIFICATION Spec SYMMETRY SymmetricPerms INVARIANT Linearizability
        CONSTANTS Replicas = {{s1, s2, s3}} MaxBallot = 2 Writes = {names("w", slots - reads)} Reads = {names("r", reads)}"""
    return Row("multi-paxos", {"slots": slots}, Model("Examples/specifications/MultiPaxos-SMR", "MultiPaxos_MC", configuration))


def paxos(ballots):
    definitions = f"""
Ballots == 0 .. {ballots - 1}
Majorities == {{members \\in SUBSET Acceptor : Cardinality(members) = 2}}
Renamings == Permutations(Acceptor) \\cup Permutations(Value)
Agreement == Cardinality(V!chosen) <= 1"""
    configuration = """
        SPECIFICATION Spec SYMMETRY Renamings INVARIANT Agreement
        CONSTANTS Acceptor = {a1, a2, a3} Value = {v1, v2} None = None Quorum <- Majorities
        Ballot <- Ballots Ballot <- [Voting]Ballots"""
    model = Model("Examples/specifications/PaxosHowToWinATuringAward", "Paxos", configuration, definitions)
    return Row("paxos", {"ballots": ballots}, model)


def termination(surplus, liveness=False):
    definitions = f"""
OneStart == Init /\\ token.pos = 0 /\\ \\A n \\in Node : active[n] /\\ color[n] = "white"
Work(n) == (counter[n] < {surplus} /\\ SendMsg(n)) \\/ RecvMsg(n) \\/ Deactivate(n)
Bounded == OneStart /\\ [][System \\/ \\E n \\in Node : Work(n)]_vars /\\ WF_vars(System)"""
    configuration = "SPECIFICATION Bounded CONSTANT N = 3 INVARIANT TerminationDetection" + " PROPERTY Liveness" * liveness
    model = Model("Examples/specifications/ewd998", "EWD998", configuration, definitions)
    return Row("termination-liveness" if liveness else "termination", {"surplus": surplus}, model)


def names(letter, count):
    return "{" + ", ".join(f"{letter}{number + 1}" for number in range(count)) + "}"


SMALLEST = [raft(1, 1), multi_paxos(1), paxos(2), termination(1), termination(1, liveness=True)]
LARGER = [raft(1, 1, restarts=1), raft(1, 2), raft(2, 1), multi_paxos(2), multi_paxos(3), paxos(3), paxos(4), termination(2)]


@dataclass
class Run:
    """What a process printed and used."""

    output: str
    seconds: float
    megabytes: float
    is_stopped: bool


def measure(command, folder, limit):
    """Runs a command for at most `limit` seconds of processor time."""

    def set_limit():
        resource.setrlimit(resource.RLIMIT_CPU, (limit, limit))

    with tempfile.TemporaryFile("w+") as output:
        process = subprocess.Popen(command, cwd=folder, stdout=output, stderr=output, preexec_fn=set_limit)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        seconds = usage.ru_utime + usage.ru_stime
        # Linux counts KiB, and macOS bytes.
        megabytes = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024) / 1e6
        return Run(output.read(), seconds, megabytes, process.returncode < 0 and seconds >= 0.9 * limit)


def fail(tool, row, run):
    print(f"{run.output}\ntlc.py: {tool} does not say that {row.program} holds ({row.size()})", file=sys.stderr)
    sys.exit(2)


def run_watershed(row, arguments):
    """Returns the run and its number of states, if that is known."""
    constants = [f"--const={name}={value}" for name, value in row.constants.items()]
    command = [arguments.watershed, "check", f"{row.program}.ded", "--threads=1", "--format=json", *constants, *row.options]
    run = measure(command, ROOT / "benchmarks/protocols", arguments.limit)
    if run.is_stopped:
        return run, None
    start = re.search(r"^\{", run.output, re.MULTILINE)
    answer = json.JSONDecoder().raw_decode(run.output, start.start())[0] if start else {}
    if answer.get("verdict") not in ("holds", "inconclusive"):
        fail("Watershed", row, run)
    run.is_stopped = answer["verdict"] == "inconclusive"
    return run, answer["statistics"]["states"]


def run_tlc(row, arguments):
    """Returns the run and its number of states, if that is known."""
    with tempfile.TemporaryDirectory() as folder:
        for module in (arguments.models / row.model.folder).glob("*.tla"):
            shutil.copy(module, folder)
        text = f"---- MODULE Check ----\nEXTENDS {row.model.module}, FiniteSets, TLC{row.model.definitions}\n====\n"
        Path(folder, "Check.tla").write_text(text)
        Path(folder, "Check.cfg").write_text(row.model.configuration + "\n")
        java = ["java", f"-Xmx{arguments.heap}", "-XX:+UseParallelGC", "-XX:ParallelGCThreads=1", f"-Djava.io.tmpdir={folder}"]
        java += ["-cp", f"{arguments.tlc}/*", f"-DTLA-Library={arguments.tlc}", "-Dtlc2.TLC.progressInterval=5"]
        run = measure([*java, "tlc2.TLC", "-workers", "1", "-deadlock", "-checkpoint", "0", "Check"], folder, arguments.limit)
    if not run.is_stopped and "No error has been found" not in run.output:
        fail("TLC", row, run)
    counts = re.findall(r"([\d,]+) distinct states found", run.output)
    return run, int(counts[-1].replace(",", "")) if counts else None


def cells(run, states):
    count = "" if states is None else f"{states:,}"
    if run.is_stopped:
        count = "no answer" + (count and f" after {count}")
    return [count, f"{run.seconds:.2f}", f"{run.megabytes:,.0f}"]


def ratio(tlc, watershed):
    if watershed.is_stopped:
        return ""
    return ("over " if tlc.is_stopped else "") + f"{tlc.seconds / max(watershed.seconds, 0.01):,.1f}"


def main():
    def path(text):
        return Path(text).resolve(strict=True)

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tlc", type=Path, help="folder with the jar files of TLC, and the modules that the models extend")
    parser.add_argument("models", type=Path, help="folder with the repositories Examples and raft-tlaplus")
    parser.add_argument("--watershed", type=Path, default=ROOT / "target/release/watershed", help="the binary to measure")
    parser.add_argument("--limit", type=int, default=240, help="maximum seconds of processor time for each run (240)")
    parser.add_argument("--heap", default="2g", help="maximum size of Java's heap (2g)")
    parser.add_argument("--only", default="", help="run only rows whose program and size contain this text")
    parser.add_argument("--smallest", action="store_true", help="run only the smallest size of each program")
    arguments = parser.parse_args()
    rows = sorted(SMALLEST + ([] if arguments.smallest else LARGER), key=lambda row: row.program)
    rows = [row for row in rows if arguments.only in f"{row.program} {row.size()}"]
    if not rows:
        parser.error("no row matches --only")
    try:
        arguments.tlc, arguments.models, arguments.watershed = map(path, (arguments.tlc, arguments.models, arguments.watershed))
        for row in rows:
            path(arguments.models / row.model.folder / f"{row.model.module}.tla")
    except OSError as error:
        parser.error(str(error))
    print("| program | size | TLC: states | s | MB | Watershed: states | s | MB | TLC's time / Watershed's |")
    print("|---|---|---:|---:|---:|---:|---:|---:|---:|")
    for row in rows:
        tlc, watershed = run_tlc(row, arguments), run_watershed(row, arguments)
        line = [f"`{row.program}`", row.size(), *cells(*tlc), *cells(*watershed), ratio(tlc[0], watershed[0])]
        print("| " + " | ".join(line) + " |", flush=True)


if __name__ == "__main__":
    main()
