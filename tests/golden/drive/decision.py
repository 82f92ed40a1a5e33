"""A queue that accepts any token. With an argument, it reports that decision."""

import json
import sys

for line in sys.stdin:
    request = json.loads(line)
    accepts = [request["fact"][1:]] if request["do"] == "input" else []
    token = token + 1 if accepts else 1
    state = {"token": [[token]]}
    if sys.argv[1:]:
        state["accepts"] = accepts
    print(json.dumps({} if request["do"] == "reset" else {"state": state}), flush=True)
