"""Connects PySyncObj to raft.ded.

The library lets us replace its transport and tick it by hand. It has no such hook for its timers
and its log, so there we reach into private fields.
"""

import json
import pickle
import sys
import tempfile

from pysyncobj import SyncObj, SyncObjConf, replicated, syncobj
from pysyncobj.node import Node
from pysyncobj.transport import Transport

# Time stands still. A timer fires when we move its deadline into the past.
syncobj.monotonicTime = lambda: 0
PAST = -1


class Outbox(Transport):
    def __init__(self):
        super().__init__(None, None, None)
        self.messages = []

    def send(self, node, message):
        self.messages.append((node.id, message))
        return True


class Server(SyncObj):
    def __init__(self, name, names, journal):
        self.outbox = Outbox()
        peers = [Node(peer) for peer in names if peer != name]
        conf = SyncObjConf(autoTick=False, journalFile=journal)
        super().__init__(Node(name), peers, conf, nodeClass=Node, transport=self.outbox)
        for peer in peers:
            self.outbox._onNodeConnected(peer)

    @replicated
    def write(self, value, padding):
        pass


def rows(entries):
    """Converts log entries to the model's (index, term, value)."""

    def value(command):
        call = command[1:]
        return pickle.loads(call)[1][0] if call else 0

    return [[index, term, value(command)] for command, index, term in entries]


def label(sender, m):
    """Says which message of the model a real one is, so that their fields get compared."""
    match m["type"]:
        case "request_vote":
            return ["ask", sender, m["term"], m["last_log_index"], m["last_log_term"]]
        case "response_vote":
            return ["vote", sender, m["term"]]
        case "append_entries":
            previous = [m["prevLogIdx"], m["prevLogTerm"]]
            entries = {"set": rows(m["entries"])}
            return ["append", sender, m["term"], *previous, entries, m["commit_index"]]
        case "next_node_idx":
            return ["reply", sender, "yes" if m["success"] else "no", m["next_node_idx"] - 1]


class Cluster:
    def __init__(self, names, batch, beats):
        self.names = names
        self.disk = tempfile.TemporaryDirectory()
        self.servers = {}
        self.acked = {name: [] for name in names}
        self.max_beats = beats
        self.beats = {}  # How many heartbeats each leader has sent.
        self.messages = []  # The body of a message is its index here.
        self.padding = "x" * (SyncObjConf().appendEntriesBatchSizeBytes // batch)

    def step(self, request):
        name = request["node"]
        if request["do"] in ("start", "restart"):
            self.servers[name] = Server(name, self.names, f"{self.disk.name}/{name}")
        server = self.servers[name]

        match request:
            case {"do": "deliver", "from": sender, "body": index}:
                server.outbox._onMessageReceived(Node(sender), self.messages[index])
            case {"fact": ["timeout"]}:
                server._SyncObj__raftElectionDeadline = PAST
            case {"fact": ["beat", number]}:
                self.beats[name] = number
                server._SyncObj__newAppendEntriesTime = PAST
            case {"fact": ["write", value]}:
                self.write(name, value)
        server.doTick()
        return {"sent": self.collect(name), "state": self.state(name), "timers": self.timers(name)}

    def timers(self, name):
        """The model numbers the heartbeats of a leader, and stops after a few."""
        if not self.servers[name]._isLeader():
            self.beats[name] = 0
        elif self.beats[name] < self.max_beats:
            return [["beat", self.beats[name] + 1]]
        return []

    def write(self, name, value):
        def on_result(_, error):
            if not error:
                self.acked[name].append([value])

        self.servers[name].write(value, self.padding, callback=on_result)

    def collect(self, name):
        outbox = self.servers[name].outbox
        sent = []
        for to, message in outbox.messages:
            sent.append({"to": to, "body": len(self.messages), "as": label(name, message)})
            self.messages.append(message)
        outbox.messages.clear()
        return sent

    def state(self, name):
        server = self.servers[name]
        return {
            "term": [[server._getTerm()]],
            "leader": [[]] if server._isLeader() else [],
            "log": rows(server._SyncObj__raftLog[:]),
            "length": [[server._SyncObj__getCurrentLogIndex()]],
            "commit": [[server.raftCommitIndex]],
            "acked": self.acked[name],
        }


for line in sys.stdin:
    request = json.loads(line)
    if request["do"] == "reset":
        constants = request["constants"]
        cluster = Cluster(request["nodes"], constants["batch"], constants["beats"])
        reply = {"protocol": 1}
    else:
        reply = cluster.step(request)
    print(json.dumps(reply), flush=True)
