"""A small replicated store: three servers and a client, which talk over sockets on this machine.

Each of them handles one message at a time, and writes a line to the log for each. `store.ded` says what they may do:

    python3 store.py > store.ndjson
    watershed conform --complete store.ded store.ndjson

With `--bug early`, the primary tells the client that a write is done when only one backup has it.
"""

import argparse
import json
import socket
import sys
import threading

PRIMARY, BACKUPS, CLIENT = "s1", ["s2", "s3"], "client"
TIMEOUT = 30


def fact(relation, node, *columns):
    """Writes a fact as `store.ded` does."""
    return f"{relation}({', '.join([f'#{node}', *map(str, columns)])})"


class Node:
    """A socket that sends and receives messages, and logs what happens in each step."""

    addresses = {}
    log = threading.Lock()

    def __init__(self, name):
        self.name = name
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        self.socket.settimeout(TIMEOUT)
        self.addresses[name] = self.socket.getsockname()

    def step(self, sent, **seen):
        """Logs a step, and then sends its messages, so that no other node can log their arrival before."""
        line = {"node": self.name, **seen, "sent": [fact(*message) for message in sent]}
        with self.log:
            print(json.dumps(line), flush=True)
        for relation, to, *columns in sent:
            self.socket.sendto(json.dumps([relation, *columns]).encode(), self.addresses[to])

    def receive(self):
        return json.loads(self.socket.recv(65536))


class Server(Node):
    def __init__(self, name, is_early):
        super().__init__(name)
        self.is_early = is_early
        self.values = {}
        self.acks = {}

    def run(self):
        while (message := self.receive()) != ["stop"]:
            self.step(self.handle(*message), received=fact(message[0], self.name, *message[1:]))

    def handle(self, relation, *columns):
        """Changes the state, and returns the messages to send."""
        if relation == "write":
            request, key, value = columns
            self.values[key] = value
            return [("copy", backup, request, key, value) for backup in BACKUPS]
        if relation == "copy":
            request, key, value = columns
            self.values[key] = value
            return [("ack", PRIMARY, self.name, request)]
        if relation == "ack":
            backup, request = columns
            acks = self.acks.setdefault(request, set())
            acks.add(backup)
            needed = 1 if self.is_early else len(BACKUPS)
            return [("done", CLIENT, request)] if len(acks) == needed else []
        request, key = columns
        return [("value", CLIENT, request, self.values[key])] if key in self.values else []


class Client(Node):
    def ask(self, request, *message):
        """Sends a request and waits for its answer."""
        self.step([message], input=request)
        answer = self.receive()
        self.step([], received=fact(answer[0], self.name, *answer[1:]))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--bug", choices=["early"])
    parser.add_argument("--requests", type=int, default=6)
    arguments = parser.parse_args()
    servers = [Server(name, arguments.bug == "early") for name in [PRIMARY, *BACKUPS]]
    client = Client(CLIENT)
    threads = [threading.Thread(target=server.run, daemon=True) for server in servers]
    for thread in threads:
        thread.start()
    for number in range(1, arguments.requests + 1):
        key = ["color", "size"][number // 3 % 2]
        if number % 3:
            value = f"v{number % 7}"
            client.ask(fact("put", CLIENT, number, key, value), "write", PRIMARY, number, key, value)
        else:
            server = BACKUPS[number % 2]
            client.ask(fact("get", CLIENT, server, number, "color"), "read", server, number, "color")
    for server in servers:
        client.socket.sendto(b'["stop"]', Node.addresses[server.name])
    for thread in threads:
        thread.join(TIMEOUT)
    if any(thread.is_alive() for thread in threads):
        sys.exit("a server did not stop")


if __name__ == "__main__":
    main()
