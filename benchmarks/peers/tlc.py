#!/usr/bin/env python3
"""Checks the same protocols with Watershed and with TLC, and prints a Markdown table.

Each tool has one thread or worker. README.md says what the two folders must contain, and how the models differ.
"""

import argparse
import json
import os
import re
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import textwrap
from dataclasses import dataclass
from pathlib import Path
from typing import Optional

ROOT = Path(__file__).resolve().parents[2]
TWINS = ROOT / "benchmarks/peers/twins"
EXAMPLES = Path("Examples/specifications")


@dataclass(frozen=True)
class Model:
    """A TLA+ module, with the configuration and definitions that give it the bounds and the property of a program."""

    module: Path
    configuration: str
    definitions: str = ""
    # Pairs of a regular expression and its replacement, which are applied to a copy of the module.
    edits: tuple = ()
    # Whether both tools should find a counterexample.
    is_mutant: bool = False


@dataclass
class Row:
    """One question for both tools. The arguments are those of `watershed check` in the folder `benchmarks`."""

    name: str
    question: str
    difference: str
    arguments: str
    model: Model


def counter(question, ours, theirs):
    definitions = r"""
Step == \E n \in Node : (counter[n][n] < 3 /\ Increment(n)) \/ \E o \in Node : Gossip(n, o)
Bounded == Init /\ [][Step]_vars /\ \A n, o \in Node : WF_vars(Gossip(n, o))
Converges == <>[](\A n, o \in Node : counter[n] = counter[o])
Renamings == Permutations(Node)"""
    configuration = f"SPECIFICATION Bounded CONSTANT Node = {{n1, n2, n3}} {theirs}"
    model = Model(EXAMPLES / "FiniteMonotonic/CRDT", configuration, definitions)
    return Row("G-counter", question, "TLC's gossip is atomic", f"search/counter.ded --property {ours}", model)


def or_set():
    configuration = "INIT Init NEXT Next SYMMETRY Renamings INVARIANT Outcome"
    configuration += " CONSTANTS Replica = {r1, r2, r3} Operations = 2"
    model = Model(TWINS / "ORSet", configuration, "Renamings == Permutations(Replica)")
    return Row("OR-set†", "confluence", "TLC is told the outcome", "peers/twins/or-set-with-clocks.ded", model)


def transfers():
    model = Model(TWINS / "Transfers", "INIT Init NEXT Next INVARIANT Outcome CONSTANTS Shards = 5 Payments = 2")
    arguments = "search/transfers.ded --const shards=5"
    return Row("Bank transfers†", "confluence", "TLC is told the outcome", arguments, model)


def allocator():
    configuration = """SPECIFICATION Specification INVARIANT ResourceMutex PROPERTY ClientsWillObtain
        CONSTANTS Clients = {c1, c2, c3} Resources = {r1, r2}"""
    model = Model(EXAMPLES / "allocator/AllocatorImplementation", configuration)
    return Row("Resource allocator", "mutual exclusion, no starvation", "", "search/allocator-3.ded", model)


def termination():
    definitions = r"""
OneStart == Init /\ token.pos = 0 /\ \A n \in Node : active[n] /\ color[n] = "white"
Work(n) == (counter[n] < 1 /\ SendMsg(n)) \/ RecvMsg(n) \/ Deactivate(n)
Bounded == OneStart /\ [][System \/ \E n \in Node : Work(n)]_vars /\ WF_vars(System)"""
    configuration = "SPECIFICATION Bounded CONSTANT N = 3 INVARIANT TerminationDetection PROPERTY Liveness"
    model = Model(EXAMPLES / "ewd998/EWD998", configuration, definitions)
    return Row("EWD998", "termination is detected, never early", "", "search/termination-liveness.ded", model)


def paxos():
    definitions = r"""
Ballots == 0 .. 2
Majorities == {members \in SUBSET Acceptor : Cardinality(members) = 2}
Renamings == Permutations(Acceptor) \cup Permutations(Value)
Agreement == Cardinality(V!chosen) <= 1"""
    configuration = """SPECIFICATION Spec SYMMETRY Renamings INVARIANT Agreement
        CONSTANTS Acceptor = {a1, a2, a3} Value = {v1, v2} None = None Quorum <- Majorities
        Ballot <- Ballots Ballot <- [Voting]Ballots"""
    model = Model(EXAMPLES / "PaxosHowToWinATuringAward/Paxos", configuration, definitions)
    return Row("Paxos, 3 ballots", "agreement", "", "search/paxos.ded --const ballots=3", model)


def multi_paxos():
    # Only linearizability needs the order of the clients' history, so the view hides it.
    definitions = r"""
Votes(a) == {m \in msgs : m.type = "AcceptReply" /\ m.slot = a.slot /\ m.bal = a.bal}
Chosen == {a \in msgs : a.type = "Accept" /\ Cardinality(Votes(a)) >= MajorityNum}
Agreement == \A a, b \in Chosen : a.slot = b.slot => a.cmd = b.cmd
Unordered == <<msgs, node, pending, Range(observed), pc>>"""
    configuration = """SPECIFICATION Spec SYMMETRY SymmetricPerms VIEW Unordered INVARIANT Agreement
        CONSTANTS Replicas = {s1, s2, s3} MaxBallot = 2 Writes = {w1, w2} Reads = {}"""
    model = Model(EXAMPLES / "MultiPaxos-SMR/MultiPaxos_MC", configuration, definitions)
    difference = "TLC checks what is chosen, Watershed what is learned"
    return Row("Multi-Paxos, 2 slots", "agreement", difference, "search/multi-paxos.ded", model)


def raft():
    symbols = "Follower Candidate Leader Nil EqualTerm LessOrEqualTerm".split()
    symbols += [call + part for call in ("RequestVote", "AppendEntries") for part in ("Request", "Response")]
    configuration = f"""
        INIT Init NEXT Next VIEW view SYMMETRY symmServers INVARIANTS NoLogDivergence LeaderHasAllAckedValues
        CONSTANTS Server = {{s1, s2, s3}} Value = {{v1}} MaxElections = 1 MaxRestarts = 1
        {" ".join(f"{name} = {name}" for name in symbols)}"""
    model = Model(Path("raft-tlaplus/specifications/standard-raft/Raft"), configuration)
    arguments = "../examples/raft.ded --const elections=1 --restarts 1"
    return Row("Raft, 1 election, 1 restart", "log safety", "TLC takes finer steps", arguments, model)


def registers():
    configuration = "SPECIFICATION Spec CONSTANT N = 8 INVARIANT PCorrect"
    model = Model(EXAMPLES / "TeachingConcurrency/SimpleRegular", configuration)
    return Row("Shared registers", "some process reads 1", "", "peers/twins/regular-registers.ded", model)


def caspaxos():
    # As in our program, a value is the set of ballots that changed it.
    definitions = r"""
Ballots == 1 .. 3
Changes == SUBSET Ballots
NoChanges == {}
Change(b, v) == v \cup {b}
Renamings == Permutations(Acceptors)
Asked == {m \in msgs : m.type = "accept-req"}
OneValue == \A m, n \in Asked : m.bal = n.bal => m = n
NoneLost == \A m, n \in {a \in Asked : AcceptedByQuorum(a.bal)} : m.bal < n.bal => m.bal \in n.newVal"""
    configuration = """SPECIFICATION Spec SYMMETRY Renamings INVARIANTS OneValue NoneLost
        CONSTANTS Acceptors = {a1, a2, a3} Ballot <- Ballots
        Values <- Changes InitialValue <- NoChanges Mutator <- Change"""
    model = Model(Path("caspaxos-tla/CASPaxos"), configuration, definitions)
    return Row("CASPaxos", "no chosen change is lost", "", "industry/caspaxos.ded", model)


def percolator():
    configuration = """INIT Init NEXT Next CONSTANTS k1 = k1 k2 = k2 c1 = c1 c2 = c2 KEY <- Keys
        OPTIMISTIC_CLIENT = {c2} PESSIMISTIC_CLIENT = {c1} CLIENT_PRIMARY <- ClientPrimary
        CLIENT_READ_KEY <- ClientReadKeys CLIENT_WRITE_KEY <- ClientWriteKeys
        INVARIANTS UniqueCommitOrAbort CommitConsistency AbortConsistency WriteConsistency UniqueLockOrWrite
        UniqueWrite OptimisticReadSnapshotIsolation PessimisticReadSnapshotIsolation"""
    model = Model(Path("tla-plus/DistributedTransaction/Test3"), configuration)
    return Row("TiDB transactions", "atomicity, snapshot reads", "", "industry/percolator.ded", model)


def ledger():
    symbols = "Nil OK Unknown NoSuchEntry NeedMoreResponses CLIENT_WITHDRAWN RECOVERY_ABORTED".split()
    symbols += [f"STATUS_{status}" for status in ("OPEN", "IN_RECOVERY", "CLOSED")]
    symbols += [f"{call}{part}Message" for call in ("AddEntry", "Fence", "Read") for part in ("Request", "Response")]
    configuration = f"""
        SPECIFICATION Spec SYMMETRY Symmetry INVARIANTS NoDivergenceBetweenClientAndMetaData AllAckedEntriesAreReadable
        CONSTANTS Bookies = {{b1, b2, b3, b4}} Clients = {{c1, c2}}
        WriteQuorum = 3 AckQuorum = 2 SendLimit = 1 InflightLimit = 1
        {" ".join(f"{name} = {name}" for name in symbols)}"""
    model = Model(Path("bookkeeper-tlaplus/BookKeeperProtocol"), configuration)
    difference = "TLC also tracks lost messages"
    return Row("BookKeeper ledger", "confirmed entries survive", difference, "industry/ledger.ded", model)


def reconfig():
    configuration = """SPECIFICATION Spec SYMMETRY ServerSymmetry CONSTRAINT StateConstraint
        INVARIANTS OnePrimaryPerTerm LeaderCompleteness StateMachineSafety
        CONSTANTS Server = {s1, s2, s3} MaxTerm = 2 MaxLogLen = 1 MaxConfigVersion = 3
        Primary = Primary Secondary = Secondary Nil = Nil"""
    model = Model(Path("logless-reconfig/MCMongoRaftReconfig"), configuration)
    arguments = "industry/reconfig.ded --const terms=2 --const entries=1"
    return Row("MongoDB reconfiguration", "election and log safety", "", arguments, model)


def tendermint(is_mutant):
    # The module was written for Apalache. TLC would enumerate each subset of the faulty messages, and of the evidence.
    definitions = r"""
CONSTANTS p1, p2, p3, liar
Turns == (0 :> p1) @@ (1 :> liar)
AllLies == /\ msgsPropose = [r \in Rounds |-> IF Turns[r] = liar THEN FaultyProposals(r) ELSE {}]
           /\ msgsPrevote = [r \in Rounds |-> FaultyPrevotes(r)]
           /\ msgsPrecommit = [r \in Rounds |-> FaultyPrecommits(r)]
           /\ Init
Renamings == Permutations({p2, p3}) \cup Permutations(ValidValues)"""
    configuration = """INIT AllLies NEXT Next SYMMETRY Renamings INVARIANTS Agreement Validity
        CONSTANTS p1 = p1 p2 = p2 p3 = p3 liar = liar Corr = {p1, p2, p3} Faulty = {liar} N = 4 T = 1
        ValidValues = {red, blue} InvalidValues = {junk} MaxRound = 1 Proposer <- Turns"""
    no_bookkeeping = (r"(evidence|action)' = .*", r"UNCHANGED \1")
    no_subsets = (r"(MyEvidence \\in) SUBSET (.*):", r"\1 {\2}:")
    ignores_lock = (r"lockedValue\[p\] = v", "TRUE")
    module = Path("spec/spec/light-client/accountability/TendermintAcc_004_draft")
    edits = (no_bookkeeping, no_subsets, ignores_lock) if is_mutant else (no_bookkeeping, no_subsets)
    return Model(module, configuration, definitions, edits, is_mutant)


def tendermint_mutant(name, difference, program):
    model = tendermint(is_mutant=True)
    arguments = f"industry/{program}.ded --const bug=ignores_lock"
    return Row(f"Tendermint mutant‡, {name}", "find the disagreement", difference, arguments, model)


def correct_tendermint(name, program):
    return Row(f"Tendermint‡, {name}", "agreement", "", f"industry/{program}.ded", tendermint(is_mutant=False))


TENDERMINT = correct_tendermint("messages", "tendermint")
CONVERGENCE = counter("convergence", "apart", "PROPERTY Converges")
OVERCOUNT = counter("no overcount", "ahead", "INVARIANT Safety SYMMETRY Renamings")
ROWS = [CONVERGENCE, or_set(), transfers(), allocator(), termination(), paxos(), multi_paxos(), raft()]
ROWS += [OVERCOUNT, registers()]
ROWS += [caspaxos(), percolator(), ledger(), reconfig()]
ROWS += [tendermint_mutant("one node", "", "tendermint-one")]
ROWS += [tendermint_mutant("messages", "Watershed simulates, TLC searches", "tendermint")]
ROWS += [correct_tendermint("one node", "tendermint-one"), TENDERMINT]
# The rows that the project's README shows.
SHORT = [CONVERGENCE, or_set(), paxos(), registers(), reconfig(), TENDERMINT]
# A model with one state, which measures how long TLC takes to start.
TRIVIAL = Model(TWINS / "Naturals", "INIT Init NEXT Next", "VARIABLE x\nInit == x = 0\nNext == UNCHANGED x")


@dataclass
class Run:
    """What a process printed and used."""

    output: str
    seconds: float
    megabytes: float
    is_stopped: bool
    states: Optional[int] = None

    def count(self):
        return "no answer" if self.is_stopped else f"{self.states:,}"

    def time(self, limit):
        return f">{limit}" if self.is_stopped else f"{self.seconds:.{2 if self.seconds < 1 else 1}f}"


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


def fail(message):
    print(f"{Path(sys.argv[0]).name}: {message}", file=sys.stderr)
    sys.exit(2)


def run_watershed(row, arguments):
    """Checks a program, and fails unless a search gives the expected verdict or runs out of time."""
    command = [arguments.watershed, "check", *row.arguments.split(), "--no-theorems", "--threads=1", "--format=json"]
    run = measure(command, ROOT / "benchmarks", arguments.limit)
    if not run.is_stopped:
        start = re.search(r"^\{", run.output, re.MULTILINE)
        answer = json.JSONDecoder().raw_decode(run.output, start.start())[0] if start else {}
        verdicts, basis = (["violated"], "runs") if row.model.is_mutant else (["holds", "confluent"], "explored")
        if answer.get("verdict") not in verdicts or answer["basis"] != basis:
            fail(f"Watershed's search does not give the expected verdict on {row.arguments}:\n{run.output}")
        run.states = answer["statistics"]["states"]
    return run


def run_tlc(model, arguments):
    """Checks a model, and fails unless TLC gives the expected verdict or runs out of time."""
    with tempfile.TemporaryDirectory() as folder:
        for module in (arguments.models / model.module).parent.glob("*.tla"):
            shutil.copy(module, folder)
        for pattern, replacement in model.edits:
            copy = Path(folder, f"{model.module.name}.tla")
            text, count = re.subn(pattern, replacement, copy.read_text())
            if not count:
                fail(f"nothing in {copy.name} matches {pattern}")
            copy.write_text(text)
        text = f"---- MODULE Check ----\nEXTENDS {model.module.name}, FiniteSets, TLC\n{model.definitions}\n====\n"
        Path(folder, "Check.tla").write_text(text)
        Path(folder, "Check.cfg").write_text(model.configuration + "\n")
        java = ["java", f"-Xmx{arguments.heap}", "-XX:+UseParallelGC", "-XX:ParallelGCThreads=1"]
        java += [f"-Djava.io.tmpdir={folder}", "-cp", f"{arguments.tlc}/*", f"-DTLA-Library={arguments.tlc}"]
        options = "-workers 1 -deadlock -checkpoint 0 -lncheck final".split()
        run = measure([*java, "tlc2.TLC", *options, "Check"], folder, arguments.limit)
    if not run.is_stopped:
        expected = r"Invariant \w+ is violated" if model.is_mutant else "No error has been found"
        if not re.search(expected, run.output):
            fail(f"TLC does not give the expected verdict on {model.module.name}:\n{run.output}")
        run.states = int(re.findall(r"(\d+) distinct states found", run.output)[-1])
    return run


# tests/system/book.rs relies on the order of these columns. The book shows the first six.
HEADINGS = ["Model", "Property; difference", "TLC (s)", "Watershed (s)", "TLC states", "Watershed states"]
HEADINGS += ["TLC (MB)", "Watershed (MB)", "Arguments of `check`"]
ALIGNMENTS = ["---"] * 2 + ["---:"] * 6 + ["---"]


def compare(row, tlc_run, arguments):
    """Runs Watershed, and returns a cell for each heading."""
    runs = [tlc_run, run_watershed(row, arguments)]
    cells = [row.name, row.question + (row.difference and f"; {row.difference}")]
    cells += [run.time(arguments.limit) for run in runs] + [run.count() for run in runs]
    return [*cells, *(f"{run.megabytes:,.0f}" for run in runs), f"`{row.arguments}`"]


def line(cells):
    return "| " + " | ".join(cells) + " |"


def table(results, width):
    rule = "|" + "|".join(ALIGNMENTS[:width]) + "|"
    return "\n".join([line(HEADINGS[:width]), rule, *(line(cells[:width]) for cells in results)])


def notes(arguments):
    """Measures TLC's start-up, and returns a short and a long note for the tables."""
    runs = [run_tlc(TRIVIAL, arguments) for _ in range(3)]
    start_up = statistics.median(run.seconds for run in runs)
    # A build from source reports the time of day as its version, so prefer the commit.
    version, commit = re.search(r"TLC2 Version (.*?)(?: \(rev: (\w+)\))?\n", runs[0].output).groups()
    tlc = f"(commit {commit})" if commit else version
    java, watershed = (
        " ".join(subprocess.check_output([tool, "--version"], text=True).split()[:2])
        for tool in ("java", arguments.watershed)
    )
    short = f"TLC's times include {start_up:.1f} s of start-up. † We wrote this TLA⁺ model; the others are published."
    short += "\n‡ We adapted this one for TLC."
    return short, textwrap.fill(f"{short} Measured with TLC {tlc} on {java}, and {watershed}.", 120)


def rewrite(page, name, section):
    """Replaces the section of a page that is marked with a name."""
    begin, end = f"<!-- {name}: begin -->\n", f"<!-- {name}: end -->"
    before, _, rest = (ROOT / page).read_text(encoding="utf-8").partition(begin)
    if end not in rest:
        fail(f"{page} has no section that is marked `{name}`")
    (ROOT / page).write_text(f"{before}{begin}\n{section}\n\n{rest[rest.index(end):]}", encoding="utf-8")


def parse_arguments():
    def path(text):
        if not Path(text).exists():
            parser.error(f"{text} does not exist")
        return Path(text).resolve()

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tlc", type=path, help="folder with TLC's jar files, and the modules that the models extend")
    parser.add_argument("models", type=path, help="folder with the repositories that README.md lists")
    parser.add_argument("--watershed", type=path, default=f"{ROOT}/target/release/watershed", help="binary to measure")
    parser.add_argument("--limit", type=int, default=60, help="maximum CPU seconds for each run (60)")
    parser.add_argument("--heap", default="2g", help="maximum size of Java's heap (2g)")
    group = parser.add_mutually_exclusive_group()
    group.add_argument("--only", default="", help="run only the rows whose name contains this text")
    group.add_argument("--write", action="store_true", help="rewrite the tables in the READMEs and the book")
    arguments = parser.parse_args()
    arguments.rows = [row for row in ROWS if arguments.only in row.name]
    if not arguments.rows:
        parser.error("no row matches --only")
    for row in arguments.rows:
        path(f"{arguments.models / row.model.module}.tla")
    return arguments


def main():
    arguments = parse_arguments()
    short_note, note = notes(arguments)
    print(f"{note}\n\n{table([], len(HEADINGS))}")
    results, tlc_runs = [], {}
    for row in arguments.rows:
        if row.model not in tlc_runs:
            tlc_runs[row.model] = run_tlc(row.model, arguments)
        results.append(compare(row, tlc_runs[row.model], arguments))
        print(line(results[-1]), flush=True)
    if arguments.write:
        rewrite("benchmarks/README.md", "tlc", f"{table(results, len(HEADINGS))}\n\n{note}")
        rewrite("docs/comparison.md", "tlc", f"{table(results, 6)}\n\n{note}")
        rewrite("README.md", "tlc", f"{table([results[ROWS.index(row)] for row in SHORT], 4)}\n\n{short_note}")


if __name__ == "__main__":
    main()
