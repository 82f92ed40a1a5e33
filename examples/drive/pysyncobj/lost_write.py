"""Shows without Watershed that an acknowledged write can be lost.

The servers have the default timeouts and the real clock, and their links only delay messages. In
the end, each server should have every acknowledged write.
"""

import time
from collections import defaultdict, deque

from pysyncobj import SyncObj, SyncObjConf, replicated
from pysyncobj.node import Node
from pysyncobj.transport import Transport

NAMES = ["a", "b", "c"]
ELECTION_TIMEOUT = 1.5  # in seconds, a little more than the defaults
HEARTBEAT = 0.15
links = defaultdict(deque)
acknowledged = []


class Links(Transport):
    def __init__(self, name):
        super().__init__(None, None, None)
        self.name = name

    def send(self, node, message):
        links[self.name, node.id].append(message)
        return True


class Server(SyncObj):
    def __init__(self, name):
        self.name = name
        self.links = Links(name)
        peers = [Node(peer) for peer in NAMES if peer != name]
        conf = SyncObjConf(autoTick=False)
        super().__init__(Node(name), peers, conf, nodeClass=Node, transport=self.links)
        self.values = []
        for peer in peers:
            self.links._onNodeConnected(peer)

    @replicated
    def append(self, value, padding):
        self.values.append(value)

    def write(self, value):
        def on_result(_, error):
            if not error:
                acknowledged.append(value)

        # Two such values fill a message.
        self.append(value, "x" * 40_000, callback=on_result)

    def tick(self, after=0):
        time.sleep(after)
        self.doTick()

    def receive(self, sender, count=None):
        link = links[sender.name, self.name]
        for _ in range(count or len(link)):
            self.links._onMessageReceived(Node(sender.name), link.popleft())


def elect(candidate, voter):
    candidate.tick(after=ELECTION_TIMEOUT)
    voter.receive(candidate)
    candidate.receive(voter)


a, b, c = servers = [Server(name) for name in NAMES]
elect(a, voter=b)
for value in 1, 2, 3:
    a.write(value)
a.tick()
a.tick(after=HEARTBEAT)
b.receive(a)

# The first reply makes a send everything again. The other replies commit all three writes.
a.receive(b, count=1)
a.tick(after=HEARTBEAT)
a.receive(b)
a.tick()

# When b gets 1 and 2 for the second time, it drops 3. Then it becomes the leader.
b.receive(a, count=1)
elect(b, voter=c)
b.write(4)

for _ in range(20):
    for server in servers:
        for sender in servers:
            server.receive(sender)
        server.tick(after=0.02)

print("acknowledged:", acknowledged)
for server in servers:
    print(f"{server.name} has", server.values)
