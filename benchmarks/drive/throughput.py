#!/usr/bin/env python3
"""Measures `drive` with a trivial adapter, which is this file. Usage: throughput.py BINARY"""

import json
import subprocess
import sys
from pathlib import Path

MODEL = Path(__file__).parents[2] / "examples/drive/map.ded"


def serve():
    """Broadcasts each input, and reports that the map is empty."""
    for line in sys.stdin:
        request = json.loads(line)
        if request["do"] == "reset":
            nodes = request["nodes"]
        peers = nodes if request["do"] == "input" else []
        sent = [{"to": peer, "body": 0} for peer in peers if peer != request["node"]]
        print(json.dumps({"sent": sent, "state": {"value": []}}), flush=True)


def measure(binary):
    print("| runs | steps | steps per second | peak memory (MiB) |\n|---:|---:|---:|---:|")
    for runs in 1_000, 10_000:
        command = [binary, "drive", MODEL, f"--runs={runs}", "--format=json"]
        output = subprocess.check_output([*command, "--", sys.executable, __file__, "--serve"])
        answer = json.loads(output)
        rate = answer["steps"] / answer["statistics"]["wall_seconds"]
        memory = answer["statistics"]["peak_bytes"] / 2**20
        print(f"| {runs:,} | {answer['steps']:,} | {rate:,.0f} | {memory:.1f} |")


if sys.argv[1] == "--serve":
    serve()
else:
    measure(sys.argv[1])
