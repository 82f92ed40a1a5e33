"""The client and server of reconnect.ded as real code, and an adapter for `watershed drive`.

The server has the bug if the model's constant `bug` is `per_session`.
"""

import json
import sys
from collections.abc import Callable
from typing import Any

Send = Callable[[str, list[Any]], None]


class Client:
    def __init__(self, send: Send, deposits: int) -> None:
        self.send, self.deposits = send, deposits
        self.current = 1

    def submit(self) -> None:
        if self.current <= self.deposits:
            self.send("server", ["deposit", self.current])

    def on_close(self) -> None:
        self.submit()

    def on_message(self, number: int) -> None:
        if number == self.current:
            self.current += 1
            self.submit()


class Server:
    def __init__(self, send: Send, is_per_session: bool) -> None:
        self.send, self.is_per_session = send, is_per_session
        self.balance, self.last = 0, 0

    def on_close(self) -> None:
        if self.is_per_session:
            self.last = 0

    def on_message(self, number: int) -> None:
        if number > self.last:
            self.balance, self.last = self.balance + 1, number
        self.send("client", ["confirmed", number])


class Adapter:
    """Calls one handler for each request, and reports what it has sent and stored."""

    def __init__(self, constants: dict[str, Any]) -> None:
        self.outbox: list[dict[str, Any]] = []
        self.client = Client(self.send, constants["deposits"])
        self.server = Server(self.send, constants["bug"] == "per_session")

    def send(self, to: str, message: list[Any]) -> None:
        self.outbox.append({"to": to, "body": message, "as": message})

    def answer(self, request: dict[str, Any]) -> dict[str, Any]:
        self.outbox = []
        is_client = request["node"] == "client"
        node = self.client if is_client else self.server
        match request:
            case {"do": "input", "fact": ["start"]}:
                self.client.submit()
            case {"do": "input", "fact": ["disconnected", _, _]}:
                node.on_close()
            case {"do": "deliver", "body": [_, number]}:
                node.on_message(number)
            case {"do": "restart"} if is_client:
                self.client.current = 1

        state = {
            "current": [[self.client.current]] if is_client else [],
            "account": [] if is_client else [[self.server.balance, self.server.last]],
        }
        return {"sent": self.outbox, "state": state}


for line in sys.stdin:
    request = json.loads(line)
    if request["do"] == "reset":
        adapter = Adapter(request["constants"])
        print("{}", flush=True)
    else:
        print(json.dumps(adapter.answer(request)), flush=True)
