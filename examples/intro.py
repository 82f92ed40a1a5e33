"""The store of intro.ded as real code with the same bug, and its adapter for `watershed drive`."""

import json
import sys


class Replica:
    def __init__(self, peers, send):
        self.peers, self.send = peers, send
        self.entries = {"color": (0, "none")}

    def put(self, key, value):
        time = self.entries[key][0] + 1
        self.entries[key] = (time, value)
        for peer in self.peers:
            self.send(peer, [key, time, value])

    def receive(self, key, time, value):
        if time > self.entries[key][0]:
            self.entries[key] = (time, value)


# The adapter calls one handler for each request, and reports what it has sent and stored.
replicas, outbox = {}, []


def send(to, message):
    outbox.append({"to": to, "body": message})


for line in sys.stdin:
    request = json.loads(line)
    if request["do"] == "reset":
        names = request["nodes"]
        print("{}", flush=True)
        continue

    name = request["node"]
    outbox.clear()
    if request["do"] in ("start", "restart"):
        replicas[name] = Replica([peer for peer in names if peer != name], send)
    elif request["do"] == "input":
        replicas[name].put(*request["fact"][1:])
    elif request["do"] == "deliver":
        replicas[name].receive(*request["body"])

    rows = [[key, *entry] for key, entry in replicas[name].entries.items()]
    print(json.dumps({"sent": outbox, "state": {"entry": rows}}), flush=True)
