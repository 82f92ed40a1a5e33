//! Codes `19xx`: the logs and adapters of real systems.
//!
//! The [parent module](super) explains how to add one.

codes! {
    LOG_LINE = "E1901", "an invalid line of a log",
        "Each line of a log is a JSON object. `node` names a node of the program. \
         `input`, `received`, `sent` and\n\
         `holds` have facts, as the program writes them: one string, \
         or a list of strings. Lines of one node with the\n\
         same `step` describe one step together. `restart` and `crash` \
         are `true` or `false`. Other fields are ignored.\n\n\
         wrong: {\"node\": \"s1\", \"received\": {\"put\": \"x\"}}\n\
         right: {\"node\": \"s1\", \"received\": \"put(#s1, x)\"}";

    LOG_INPUT = "E1902", "an input that the program derives or always has",
        "`input` in a log has facts that come from outside, \
         such as the requests of users. Their relation must be an\n\
         event relation, or have a `may` rule. No rule derives an event, \
         and its facts hold at single steps only.\n\n\
         wrong: request(X)@next :- request(X);\n\
         right: event request;   pending(X)@next :- request(X);";

    BROKEN_ADAPTER = "E1906", "an adapter that does not follow the protocol",
        "`drive` writes one JSON object on a line, and waits for exactly one line in reply. \
         An adapter must flush\n\
         that line, and print its logs on standard error. \
         A reply can only name the model's nodes and relations.\n\n\
         wrong: {\"state\": {\"term\": 3}}\n\
         right: {\"state\": {\"term\": [[3]]}}";

    UNDRIVABLE = "E1907", "a run that real code cannot take",
        "Real code handles one message, timer or input at a time, \
         and finishes before it takes the next. So `drive`\n\
         refuses a counterexample that needs a batch or an interrupted handler, \
         `drift`, and `@2`. With\n\
         `--follow`, it refuses a model that goes on sending or changing \
         although nothing arrives.\n\n\
         wrong: request(#server, X)@async :- pending(X);\n\
         right: request(#server, X)@async :- pending(X), retry();";

    CANNOT_JUDGE = "E1908", "a goal that the replies of an adapter do not decide",
        "`drive` skips no goal, so each reply must list all relations that goals and guards read, \
         even empty ones.\n\
         A reply has the state after its step, whereas `check` pairs an event with the state \
         before it. So a property\n\
         cannot join an event with state that the model's rules write: \
         make the value a column of the event.\n\n\
         wrong: {\"state\": {}}\n\
         right: {\"state\": {\"leader\": []}}";

    UNREPEATABLE = "W1909", "an adapter that is not deterministic",
        "The same requests have led to different replies, so a failure may not repeat, \
         and cannot be shrunk. The usual\n\
         causes are the wall clock, random identifiers, threads, the order of a hash table, \
         and state that survives `reset`.\n\n\
         wrong: replica_id = uuid.uuid4()\n\
         right: replica_id = nodes.index(node)";

    LOG_FIELD = "E1910" | "W1903" | "W1904" | "W1905", "a log that says less than it seems to",
        "`conform` ignores the fields that it does not know, such as a time or a level. \
         So a misspelled field, or a\n\
         line with unknown fields and no known one but `node`, would conform to any program. \
         Likewise, a log without facts\n\
         is `vacuous`, and one that violates an invariant only in the order of its lines \
         needs `--ordered` or `--unordered`.\n\n\
         wrong: {\"node\": \"s1\", \"recieved\": \"put(#s1, x)\"}\n\
         right: {\"node\": \"s1\", \"received\": \"put(#s1, x)\"}";
}
