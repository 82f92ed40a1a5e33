"""The adapters of the small programs in this folder. The argument names one of the functions.

Each gets the node and all its events so far, and returns its state and its (addressee, label) pairs.
"""

import json
import sys


def flag(condition):
    return [[]] if condition else []


def history_within_handler(node, events):
    return {"phase": [[2 if "go" in events else 0]]}, []


def recovery_event(node, events):
    if "init" not in events:
        return {"epoch": [], "retired": []}, []
    epoch = events[events.index("init") :].count("restart")
    return {"epoch": [[epoch]], "retired": [[epoch - 1]] if events[-1] == "restart" else []}, []


def split_message(node, events):
    return {"x": []}, [("b", "m"), ("b", "k"), ("b", "m")] if events[-1] == "go" else []


def event_in_long_handler(node, events):
    reply = [[99]] if events[-1] == "go" else []
    return {"ok": [[1]] if node == "b" else [], "reply": reply, "done": flag("go" in events)}, []


def lost_recovery(node, events):
    state = {"waiting": flag("restart" in events), "ok": flag("hello" in events)}
    return state, [("b", "hello")] if events[-1] == "restart" else []


def crash_in_broadcast(node, events):
    return {"got": flag("m" in events)}, [("b", "m"), ("c", "m")] if events[-1] == "go" else []


def flapping(node, events):
    return {"up": flag(events.count("t") % 4 != 3)}, []


def late_relation(node, events):
    state = {"asked": flag(len(events) > 1), "done": flag("go 1" in events)}
    return {name: rows for name, rows in state.items() if rows}, []


for line in sys.stdin:
    request = json.loads(line)
    if request["do"] == "reset":
        events = {node: [] for node in request["nodes"]}
        print("{}", flush=True)
        continue

    node = request["node"]
    words = request.get("fact") or [request.get("body", request["do"])]
    events[node].append(" ".join(map(str, words)))
    state, sent = globals()[sys.argv[1]](node, events[node])
    sent = [{"to": to, "body": label, "as": [label]} for to, label in sent]
    print(json.dumps({"state": state, "sent": sent}), flush=True)
