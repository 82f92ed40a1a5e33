"""Implements store.ded. The argument names a bug of the system or a misbehavior of the adapter."""

import json
import os
import subprocess
import sys
import time

BUG = sys.argv[1] if sys.argv[1:] else None
stored, done, timers = {}, {}, {}


def message(to, kind, item):
    label = [] if BUG == "unlabeled" else [kind, item]
    return {"to": "nobody" if BUG == "address" else to, "body": item, "as": label}


def handle(node, request):
    match node, request:
        case _, {"do": "start"}:
            stored[node], done[node] = set(), set()
        case _, {"fact": ["put", item]}:
            stored[node].add(item)
            return [message("backup", "copy", item)]
        case _, {"fact": ["retry", item]} if item not in done[node]:
            return [message("backup", "copy", item)]
        case "backup", {"do": "restart"} if BUG == "volatile":
            stored[node].clear()
        case "primary", {"do": "restart"} if BUG != "no-recovery":
            # The order is not that of the model's facts.
            pending = sorted(stored[node] - done[node], reverse=True)
            return [message("backup", "copy", item) for item in pending]
        case "backup", {"body": item}:
            if item in stored[node]:
                misbehave()
            stored[node].add(item)
            return [message("primary", "ack", item)]
        case "primary", {"body": item}:
            done[node].add(item)
    return []


def misbehave():
    match BUG:
        case "crash":
            sys.exit("a second copy \x1b[31m")
        case "hang":
            child = subprocess.Popen(["sleep", "1000"])
            with open("pids.new", "w") as pids:
                print(os.getpid(), child.pid, file=pids)
            os.rename("pids.new", "pids")
            time.sleep(1000)
        case "garbage":
            print("debug: a second copy")
        case "flood":
            while True:
                print("x" * 10_000, end="")
        case "flaky" if not os.path.exists("failed"):
            open("failed", "w").close()
            sys.exit(1)


def state(node):
    rows = {"stored": [[item] for item in stored[node]], "done": [[item] for item in done[node]]}
    match BUG:
        case "latest-only":
            rows["done"] = sorted(rows["done"])[-1:]
        case "typo":
            rows["stord"] = []
        case "arity":
            rows["stored"] = sorted(stored[node])
        case "symbol":
            rows["done"] = [["what"] for _ in done[node]]
        case "partial":
            del rows["done"]
        case "uneven" if node == "primary":
            del rows["done"]
        case "float":
            rows["done"] = [[0.5]]
    return rows


def pending_timers(node, request, sent):
    """Each copy that is sent starts a timer for its item."""
    if request["do"] in ("start", "restart"):
        timers[node] = set()
    if request["do"] == "timer":
        timers[node].remove(request["fact"][1])
    if node == "primary" and BUG != "no-retry":
        timers[node] |= {copy["body"] for copy in sent}
    return [["retry", item] for item in timers[node]]


for line in sys.stdin:
    request = json.loads(line)
    if request["do"] == "reset":
        reply = {"protocol": 2 if BUG == "version" else 1}
    else:
        node = request["node"]
        sent = handle(node, request)
        reply = {"sent": sent, "state": state(node), "timers": pending_timers(node, request, sent)}
        if BUG == "no-timers":
            del reply["timers"]
    print(json.dumps(reply), flush=True)
