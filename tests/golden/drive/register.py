"""Implements register.ded. With the argument `max`, the larger write wins instead."""

import json
import sys

for line in sys.stdin:
    request = json.loads(line)
    reply = {"state": {"value": []}}
    match request:
        case {"do": "reset"}:
            writes = []
        case {"fact": ["go", value]}:
            reply["sent"] = [{"to": "server", "body": value}]
        case {"body": value}:
            writes.append(value)
            reply["state"]["value"] = [[max(writes) if sys.argv[1:] else value]]
    print(json.dumps(reply), flush=True)
