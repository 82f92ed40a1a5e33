//! The diagnostic codes of adapters, which are among `19xx`.
//!
//! [`dedalus::diagnostic::codes`] explains how to add one.

pub(crate) use dedalus::diagnostic::codes::*;

dedalus::define_codes! {
    pub const ENTRIES;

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
}
