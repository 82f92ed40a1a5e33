"""The adapters of the small programs in this folder. The argument names one of the functions.

Each gets the node and its events so far, and returns its state and its (addressee, label) pairs.
The state may also have its `timers`.
"""

import json
import sys


def flag(condition):
    return [[]] if condition else []


def fact(label):
    name, *numbers = label.split()
    return [name, *map(int, numbers)]


def history_within_handler(node, events):
    return {"phase": [[2 if "go" in events else 0]]}, []


def event_in_long_handler(node, events):
    reply = [[99]] if events[-1] == "go" else []
    return {"ok": [[1]] if node == "b" else [], "reply": reply, "done": flag("go" in events)}, []


def lost_recovery(node, events):
    state = {"waiting": flag("restart" in events), "ok": flag("hello" in events)}
    return state, [("b", "hello")] if events[-1] == "restart" else []


def crash_in_broadcast(node, events):
    return {"got": flag("m" in events)}, [("b", "m"), ("c", "m")] if events[-1] == "go" else []


def flapping(node, events):
    return {"up": flag(events.count("t") % 4 != 3), "timers": [["t"]]}, []


def table_without_rules(node, events):
    return {"done": flag("go" in events)}, []


def bad_start(node, events):
    return {"bad": flag(events == ["start"])}, []


def idle_history(node, events):
    return {"serving": flag("open" in events), "revoked": flag("revoke" in events)}, []


def view_in_recovery(node, events):
    return {"epoch": [[events.count("restart")]], "boot": flag(events[-1] == "restart")}, []


def two_claims(node, events):
    return {"phase": [[2 if "go" in events else 0]], "x": []}, []


def late_view(node, events):
    state = {"x": [fact(event)[1:] for event in events[1:]]}
    return state | ({"ok": [[]]} if "go 1" in events else {}), []


def error_in_the_end(node, events):
    return {"n": [[0 if "go" in events else 1]], "bad": []}, []


def choice_with_fault(node, events):
    seen = [fact(event)[1] for event in events if event.startswith("m")]
    state = {"first": [seen[:1]] if seen else [], "n": [[len(set(seen))]] if node == "c" else []}
    return state, [("c", events[-1].replace("go", "m"))] if "go" in events[-1] else []


def atomic_store(node, events):
    rows = [[1]] if "put 1" in events else []
    return {"acked": rows, "stored": rows}, []


def piped_witness(node, events):
    return {"bad": flag(setup["constants"]["lim"] > 1 and "go" in events)}, []


def final_restart(node, events):
    return {"bad": flag("restart" in events), "done": []}, []


def atomic_index(node, events):
    return {"item": flag("put" in events), "idx": flag("put" in events)}, []


def after_event(node, events):
    return {"holds": [[1]] if node == "a" or events[-1] == "ask" else []}, []


def unknown_capacity(node, events):
    capacity = dict(setup["facts"][node])["cap"]
    return {"n": [[min(events.count("go"), capacity)]]}, []


def start_in_loop(node, events):
    assert events.count("start") == 1
    state = {"down": [], "timers": [["t"]] if node == "a" else []}
    return state, [("b", "m")] if events[-1] == "t" else []


def history_of_start(node, events):
    return {"value": [fact(event)[1:] for event in events if "propose" in event][-1:]}, []


def chain(node, events):
    return {"done": flag("m 1" in events), "up": [[]]}, [("a", "m 1")] if events[-1] == "go" else []


def never_replies(node, events):
    return {"reply": []}, []


def kept_input(node, events):
    return {"put": [row for _, *row in setup["facts"][node]]}, []


def event_with_history(node, events):
    current = [[events.count("req")]]
    return {"cur": current, "issued": current if events[-1] == "req" else []}, []


def applies_twice(node, events):
    state = {"applied": [[1]] if events[-1] == "m 1" else []}
    return state, [("b", "m 1")] * 2 if events[-1] == "go" else []


def logs(node, events):
    state = {"log": [[index] for index in (1, 2) if f"m {index}" in events]}
    return state, [("b", "m 1"), ("b", "m 2")] if events[-1] == "go" else []


def first_timer(node, events):
    first = next((event for event in events if event in ("x", "y")), None)
    return {"won": flag(first == "x")}, []


def never_done(node, events):
    return {"done": [], "timers": [["tick"]]}, []


def channels(node, events):
    sent = {"go": [("c", "m 1"), ("c", "m 2"), ("b", "relay")], "relay": [("c", "m 3")]}
    return {"got": [[n] for n in (1, 2, 3) if f"m {n}" in events]}, sent.get(events[-1], [])


def timer_order(node, events):
    return {"won": flag("x" in events), "timers": [[t] for t in "xy" if t not in events]}, []


def fresh_values(node, events):
    return {"has": [fact(event)[1:] for event in events[1:]]}, []


def slow_counter(node, events):
    return {"n": [[events.count("t")]], "timers": [["t"]]}, []


def endless_messages(node, events):
    return {"bad": []}, [("b" if node == "a" else "a", "m")] if events[1:] else []


def late_race(node, events):
    state = {"bad": flag("y" in events and "x" not in events)}
    if events[-1] not in ("go", "m"):
        return state, []
    labels = "m" if events.count("m") < 70 else "xy"
    return state, [("b" if node == "a" else "a", label) for label in labels]


def quiet_crash(node, events):
    return {"ack": flag(events[-1] == "go")}, []


def unsent_message(node, events):
    state = {"sent": flag("go" in events), "got": flag("other" in events)}
    return state, [("b", "other")] if events[-1] == "go" and "mute" not in sys.argv else []


def unlabeled(node, events):
    state = {"sent": [], "got": flag("m" in events)}
    return state, [("b", "m"), ("b", "other")] if events[-1] == "go" else []


def blinking_output(node, events):
    state = {"up": [[1]], "timers": [["t"]] if events[1:2] == ["x"] else []}
    return state, [("b", "x"), ("b", "y")] if events[-1] == "go" else []


def leaking_timers(node, events):
    return {"done": [], "timers": [["t", i] for i in range(len(events), 2 * len(events))]}, []


def equal_facts(node, events):
    return {"got": []}, [("c", "m")] if events[-1] == "go" else []


def late_failure(node, events):
    return {"up": flag(len(events) < 300), "timers": [["t"]]}, []


def leaking_jobs(node, events):
    return {"job": [[i] for i in range(len(events), 2 * len(events))]}, []


def backlog(node, events):
    sent = {"t": ["m 1", "m 2"], "go": sys.argv[2:]}.get(events[-1], [])
    odd = [[1]] if node == "b" and events[-2:] == [events[-1]] * 2 else []
    return {"odd": odd, "timers": [["t"]] if "go" in events else []}, [("b", m) for m in sent]


def late_input(node, events):
    return {"up": [[1]], "ready": [[1]] if "boot" in events else []}, []


def boolean_timer(node, events):
    return {"v": [], "timers": [["t", True]]}, []


def one_sided(node, events):
    """If the argument arrives first, b answers and goes wrong. Otherwise it does not answer."""
    sent = [("b", "x"), ("b", "y")] if events[-1] == "go" else []
    if events[1:] == sys.argv[2:]:
        sent = [("a", {"x": "ack", "y": "nack"}[events[-1]])]
    return {"acked": [], "first": [[3]] if events[1:2] == sys.argv[2:] else []}, sent


def long_handler(node, events):
    return {"done": flag("go" in events)}, []


def mixed_view(node, events):
    return {"off": []}, []


def first_wins(node, events):
    sent = [("b", "m 1"), ("b", "m 2")] if events[-1] == "go" and node == "a" else []
    return {"v": [fact(event)[1:] for event in events if "m " in event][:1], "w": []}, sent


def copies_first(node, events):
    first = [fact(event)[1:] for event in events if "m " in event][:1]
    sent = [("b", "m 1"), ("b", "m 2")] if events[-1] == "go" else []
    return {"first": first, "copy": first if "ask" in events else []}, sent


def wears_out(node, events):
    return {"bad": flag(events.count("go") > 70)}, []


def replies(node, events):
    return json.loads(sys.argv[2]), []


def cells(node, events):
    return {"v": json.loads(sys.argv[2]) if node == "a" else []}, []


for line in sys.stdin:
    request = json.loads(line)
    if request["do"] == "reset":
        events = {node: [] for node in request["nodes"]}
        setup = request
        print("{}", flush=True)
        continue

    node = request["node"]
    words = request.get("fact") or [request.get("body", request["do"])]
    events[node].append(" ".join(map(str, words)))
    state, sent = globals()[sys.argv[1]](node, events[node])
    sent = [{"to": to, "body": label, "as": fact(label)} for to, label in sent]
    if sys.argv[1] == "unlabeled":
        sent = [{"to": message["to"], "body": message["body"]} for message in sent]
    timers = state.pop("timers", [])
    print(json.dumps({"state": state, "sent": sent, "timers": timers}), flush=True)
