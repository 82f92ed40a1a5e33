//! Codes `19`: logs of real systems.

use super::{Code, Entry};

table! {
    LOG_LINE = "E1901", "an invalid line of a log",
        "Each line of a log is a JSON object. `node` names a node of the program. `input`, `received`, `sent` and\n\
         `holds` have facts, as the program writes them: one string, or a list of strings. Lines of one node with the\n\
         same `step` describe one step together. `note` can have anything.\n\n\
         wrong: {\"node\": \"s1\", \"recieved\": \"put(#s1, x)\"}\n\
         right: {\"node\": \"s1\", \"received\": \"put(#s1, x)\"}";
    LOG_INPUT = "E1902", "an input that the program derives or always has",
        "`input` in a log has facts that come from outside, such as the requests of users. Their relation must be an\n\
         event relation. No rule derives such a relation, and its facts hold at single steps only.\n\n\
         wrong: request(X)@next :- request(X);\n\
         right: event request;   pending(X)@next :- request(X);";
    LOG_ORDER = "E1903", "an order of messages that `conform` does not support",
        "`conform` looks for runs in which messages can overtake each other, and in which nodes can be any number of\n\
         steps apart. `--network any` removes a declared `fifo`. A `drift` must be removed from the program.\n\n\
         wrong: watershed conform fifo.ded log.ndjson\n\
         right: watershed conform --network any fifo.ded log.ndjson";
    EMPTY_LOG = "W1904", "a log without lines",
        "Every program explains an empty log, so `accepted` says nothing about the system. The system may have written\n\
         its log to another file.\n\n\
         wrong: watershed conform program.ded /dev/null\n\
         right: watershed conform program.ded log.ndjson";
}
