// Connects Automerge to ../map.ded. Each node has a document, and broadcasts its changes.
import * as Automerge from "@automerge/automerge";
import { createInterface } from "node:readline";

let nodes = [];
const documents = new Map();

// Automerge would otherwise draw random actors and read the clock, and no run could be repeated.
const optionsFor = (node) => ({ actor: Buffer.from(node).toString("hex") });
const FIXED_TIME = { time: 0 };

function edit(document, [operation, key, value]) {
  return Automerge.change(document, FIXED_TIME, (map) => {
    if (operation === "put") map[key] = value;
    else delete map[key];
  });
}

function step(request) {
  const { node } = request;
  let document = documents.get(node);
  let sent = [];

  switch (request.do) {
    case "start":
      document = Automerge.init(optionsFor(node));
      break;
    case "input": {
      const before = Automerge.getHeads(document);
      document = edit(document, request.fact);
      const changes = Automerge.getChangesSince(document, before);
      const body = changes.map((change) => Buffer.from(change).toString("base64"));
      sent = nodes.filter((to) => to !== node).map((to) => ({ to, body }));
      break;
    }
    case "deliver": {
      const changes = request.body.map((text) => Buffer.from(text, "base64"));
      [document] = Automerge.applyChanges(document, changes);
      break;
    }
    case "restart": {
      const disk = Automerge.save(document);
      document = Automerge.load(disk, { ...optionsFor(node), allowMissingChanges: true });
      break;
    }
  }

  documents.set(node, document);
  return { sent, state: { value: Object.entries(document) } };
}

for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line);
  if (request.do === "reset") nodes = request.nodes;
  console.log(JSON.stringify(request.do === "reset" ? { protocol: 1 } : step(request)));
}
