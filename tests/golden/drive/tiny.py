"""The adapters of the small programs in this folder. The argument names one of the functions.

Each gets the node and its events so far, and returns its state and its (addressee, label) pairs.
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


def sorted_sends(node, events):
    return {"bad": []}, [("b", "m 2"), ("b", "m 1")] if events[-1] == "go" else []


def crash_within_handler(node, events):
    got = "m" in events and events[1:5] != ["other", "other", "other", "m"]
    state = {"ack": flag("go" in events), "got": flag(got), "bad": []}
    return state, [("b", "m")] if events[-1] == "go" else []


def table_without_rules(node, events):
    return {"done": flag("go" in events)}, []


def consecutive_events(node, events):
    return {"open": flag("init" in events)}, []


def bad_start(node, events):
    return {"bad": flag(events == ["start"])}, []


def done_from_start(node, events):
    return {"done": [[]], "bad": []}, []


def late_event(node, events):
    is_early = "m" in events and "tick" not in events[: events.index("m")]
    return {"bad": flag(is_early)}, [("b", "m")] if events[-1] == "go" else []


def idle_history(node, events):
    return {"serving": flag("open" in events), "revoked": flag("revoke" in events)}, []


def restart_before_event(node, events):
    return {"bad": flag(events[1:3] == ["restart", "go"])}, []


def crash_before_event(node, events):
    return {"bad": flag("tick" in events)}, []


def mixed_moments(node, events):
    items = [[5]] if "put 5" in events else []
    return {"item": items, "n": [[len(items)]]}, []


def view_in_recovery(node, events):
    return {"epoch": [[events.count("restart")]], "boot": flag(events[-1] == "restart")}, []


def two_claims(node, events):
    return {"phase": [[2 if "go" in events else 0]], "x": []}, []


def before_last_start(node, events):
    return {"holds": flag(node == "b" or events[-1] == "grab")}, []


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


def hidden_violation(node, events):
    epoch = events.count("restart")
    return {"epoch": [[epoch]], "retired": [[epoch - 1]] if events[-1] == "restart" else []}, []


def choice_at_crash(node, events):
    seen = [fact(event)[1] for event in events if event.startswith("m")]
    out = [[2 if {"p", "q"} & set(events) else 1]] if node == "b" else []
    state = {"first": [seen[:1]] if seen else [], "out": out}
    if "go" in events[-1]:
        return state, [("c", events[-1].replace("go", "m"))]
    return state, [("b", "p"), ("b", "q")] if seen == [2] else []


def hidden_history(node, events):
    return history_within_handler(node, events)


def piped_witness(node, events):
    return {"bad": flag(setup["constants"]["lim"] > 1 and "go" in events)}, []


def final_restart(node, events):
    return {"bad": flag("restart" in events), "done": []}, []


def atomic_index(node, events):
    return {"item": flag("put" in events), "idx": flag("put" in events)}, []


def partly_event(node, events):
    return {"locked": flag(node == "b")}, []


def crash_near_event(node, events):
    state = {"got": flag("q" in events), "bad": []}
    return state, [("b", "p"), ("b", "q")] if events[-1] == "go" else []


def after_event(node, events):
    return {"holds": [[1]] if node == "a" or events[-1] == "ask" else []}, []


def two_reasons(node, events):
    return {"pending": [], "done": flag("go" in events), "oops": []}, []


def unknown_capacity(node, events):
    capacity = dict(setup["facts"][node])["cap"]
    return {"n": [[min(events.count("go"), capacity)]]}, []


def causal_sends(node, events):
    sent = {"go": [("c", "m"), ("b", "p")], "p": [("c", "k")]}
    return {"bad": []}, sent.get(events[-1], [])


def repeated_parts(node, events):
    return {"bad": []}, [("b", label) for label in "mmkmm"] if events[-1] == "go" else []


def start_in_loop(node, events):
    assert events.count("start") == 1
    return {"up": flag("m" in events)}, [("b", "m")] if events[-1] == "t" else []


def parts_of_two_events(node, events):
    state = {"n": [[events.count("m") // 2]]}
    return state, [("b", "m"), ("b", "m")] if events[-1] == "go" else []


def hidden_in_example(node, events):
    return history_within_handler(node, events)


def history_before_step(node, events):
    serving = flag("grant" in events and "done" not in events)
    sent = {"go": [("a", "grant")], "release": [("b", "released")], "revoke": [("a", "done")]}
    return {"serving": serving, "member": flag("grant" in events)}, sent.get(events[-1], [])


def history_of_start(node, events):
    return {"value": [fact(event)[1:] for event in events if "propose" in event][-1:]}, []


def unrelated_bug(node, events):
    epoch = events.count("restart")
    retired = {"restart": [[epoch - 1]], "ask": [[epoch]]}
    return {"epoch": [[epoch]], "retired": retired.get(events[-1], [])}, []


def history_counted(node, events):
    return {"phase": [[2 if "go" in events else 0]], "oops": []}, []


def reply_beside_mixture(node, events):
    state, _ = atomic_index(node, events)
    return state | {"reply": [[99]] if events[-1] == "put" else []}, []


def brief_view(node, events):
    state = {"acked": flag("ack" in events), "done": flag("ack" in events)}
    return state, {"go": [("b", "req")], "req": [("a", "ack")]}.get(events[-1], [])


def brief_view_reported(node, events):
    state, sent = brief_view(node, events)
    return state | {"commit": flag(events[-1] == "ack")}, sent


def commits(node, events):
    state = {"acked": flag("m 1" in events), "done": flag("m 1" in events)}
    return state, [("b", "m 1")] if events[-1] == "go" else []


def chain(node, events):
    return {"done": flag("m 1" in events), "up": [[]]}, [("a", "m 1")] if events[-1] == "go" else []


def both_start_locked(node, events):
    return {"holds": [[1]] if events == ["start"] else []}, []


def never_replies(node, events):
    return {"reply": []}, []


def one_moment(node, events):
    return {"acked": flag("put" in events), "stored": flag(len(events) > 1)}, []


def never_judged(node, events):
    return {"done": []}, []


def ambiguous_parts(node, events):
    return {"torn": []}, [("b", "m")] * 4 if events[-1] == "go" else []


def kept_input(node, events):
    return {"put": [row for _, *row in setup["facts"][node]]}, []


def restart_before_timer(node, events):
    return {"owed": [[1]] if "go" in events and "t" not in events else []}, []


def event_with_history(node, events):
    current = [[events.count("req")]]
    return {"cur": current, "issued": current if events[-1] == "req" else []}, []


def gap_in_recovery(node, events):
    epoch = [[2 * events.count("restart")]]
    return {"epoch": epoch, "lead": epoch if events[-1] == "restart" else []}, []


def event_ends(node, events):
    uses = events[-1] == "go"
    state = {"use": [[1]] if uses else [], "owns": [[1]] if "give" in events else []}
    return state, [("b", "give")] if uses else []


def takes_lock(node, events):
    holds = "want" in events if node == "a" else "release" not in events
    return {"lock": [[1]] if holds else []}, [("a", "grant")] if events[-1] == "release" else []


def applies_twice(node, events):
    state = {"applied": [[1]] if events[-1] == "m 1" else []}
    return state, [("b", "m 1")] * 2 if events[-1] == "go" else []


def logs(node, events):
    state = {"log": [[index] for index in (1, 2) if f"m {index}" in events]}
    return state, [("b", "m 1"), ("b", "m 2")] if events[-1] == "go" else []


def boots(node, events):
    return {"up": flag(["go"] in setup["facts"][node])}, []


def first_timer(node, events):
    first = next((event for event in events if event in ("x", "y")), None)
    return {"won": flag(first == "x")}, []


def opens(node, events):
    return {"opened": flag("open" in events)}, []


def last_reports_view(node, events):
    return {"x": [[1]]} if node == "a" else {"v": []}, []


def never_done(node, events):
    return {"done": []}, []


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
    print(json.dumps({"state": state, "sent": sent}), flush=True)
