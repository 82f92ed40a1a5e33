#!/usr/bin/env python3
"""Plants mechanical bugs in PySyncObj, and counts those that 20 runs of `drive` find.

Usage: planted.py BINARY, after examples/drive/pysyncobj/run has installed the library.

Many changes have no effect in the modeled part of the protocol. One counts as observable if the 20
runs find it, or 300 others do. We try changes in a fixed random order until 20 are observable.
"""

import ast
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

EXAMPLE = Path(__file__).parents[2] / "examples/drive/pysyncobj"
HANDLERS = ["_onTick", "__onMessageReceived", "__onBecomeLeader", "__sendAppendEntries"]
OFF_BY_ONE = {ast.Lt: ast.LtE, ast.LtE: ast.Lt, ast.Gt: ast.GtE, ast.GtE: ast.Gt}
OPTIONS = ["--const=batch=9", "--const=timeouts=4", "--const=beats=4"]
OPTIONS += ["--follow"]
BUGS = 20


def changes(node):
    """Yields a description, a field of the node, and its new value."""
    match node:
        case ast.Compare(ops=[operator]) if type(operator) in OFF_BY_ONE:
            yield "comparison off by one", "ops", [OFF_BY_ONE[type(operator)]()]
        case ast.BinOp(op=ast.Add() | ast.Sub(), right=ast.Constant()):
            yield "offset dropped", "right", ast.Constant(0)
        case ast.If():
            yield "branch never taken", "test", ast.Constant(False)
        case ast.Assign(targets=[ast.Attribute() | ast.Subscript()]):
            yield "assignment dropped", "targets", [ast.Name("_")]


def mutants(source):
    """Yields the line, the description and the whole text of each mutant."""
    tree = ast.parse(source)
    handlers = [node for node in ast.walk(tree) if getattr(node, "name", None) in HANDLERS]
    nodes = [node for handler in handlers for node in ast.walk(handler)]
    edits = [(node, *change) for node in nodes for change in changes(node)]
    random.Random(0).shuffle(edits)
    for node, description, field, value in edits:
        original = getattr(node, field)
        setattr(node, field, value)
        yield node.lineno, description, ast.unparse(tree)
        setattr(node, field, original)


def drive(library, runs, seed):
    command = [sys.argv[1], "drive", EXAMPLE / "raft.ded", *OPTIONS, "--format=json", "--quiet"]
    command += [f"--runs={runs}", f"--seed={seed}", "--step-timeout=2"]
    command += ["--", sys.executable, "-B", EXAMPLE / "adapter.py"]
    environment = os.environ | {"PYTHONPATH": library}
    return json.loads(subprocess.run(command, env=environment, stdout=subprocess.PIPE).stdout)


def main(library):
    uncached = shutil.ignore_patterns("__pycache__")
    shutil.copytree(EXAMPLE / "installed/pysyncobj", f"{library}/pysyncobj", ignore=uncached)
    assert drive(library, 20, 0)["verdict"] == drive(library, 300, 1)["verdict"] == "agrees"

    print("| line | change | found in run | steps | after shrinking |\n|---:|---|---:|---:|---:|")
    file = Path(library, "pysyncobj/syncobj.py")
    found = missed = unobserved = 0
    for line, description, text in mutants(file.read_text()):
        file.write_text(text)
        answer = drive(library, 20, 0)
        if answer["verdict"] != "agrees":
            found += 1
            steps = answer["shown"][0]["steps"]
            before = answer["shrunk_from"] or steps
            print(f"| {line} | {description} | {answer['runs']} | {before} | {steps} |", flush=True)
        elif drive(library, 300, 1)["verdict"] != "agrees":
            missed += 1
            print(f"| {line} | {description} | missed | | |", flush=True)
        else:
            unobserved += 1
        if found + missed == BUGS:
            break
    print(f"\nFound {found} of {found + missed}. {unobserved} other changes were not observable.")


with tempfile.TemporaryDirectory() as folder:
    main(folder)
