// Shows without Watershed that two documents with the same heads can read differently.
// Both should have { key: "kept" }, because the other write was deleted.
import * as Automerge from "@automerge/automerge";

const write = (actor, value) => Automerge.change(Automerge.init(actor), (map) => (map.key = value));

const first = write("01", "kept");
let second = write("02", "deleted");
let reader = Automerge.merge(Automerge.init("03"), second);

// The reader gets the deletion and the concurrent write together.
second = Automerge.change(second, (map) => delete map.key);
second = Automerge.merge(second, first);
reader = Automerge.merge(reader, second);

const heads = (document) => Automerge.getHeads(document).join();
console.log("same heads:", heads(second) === heads(reader));
console.log("writer:", JSON.stringify(second));
console.log("reader:", JSON.stringify(reader));
console.log("reader, saved and loaded:", JSON.stringify(Automerge.load(Automerge.save(reader))));
