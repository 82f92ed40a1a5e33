//! The diagnostic codes of logs, which are among `19xx`.
//!
//! [`dedalus::diagnostic::codes`] explains how to add one.

dedalus::define_codes! {
    pub const ENTRIES;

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
