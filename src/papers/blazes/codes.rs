//! The diagnostic codes of `flow` (`10xx`) and of `coordinate` (`14xx`).
//!
//! [`dedalus::diagnostic::codes`] explains how to add one.

pub(crate) use dedalus::diagnostic::codes::*;

dedalus::define_codes! {
    pub const ENTRIES;

    NOT_YAML = "E1001", "a dataflow file that is not YAML",
        "A component graph is described in YAML 1.2. The message says what the parser found.\n\n\
         wrong: {from: a, to: b, label CR}\n\
         right: {from: a, to: b, label: CR}";

    WRONG_SHAPE = "E1002", "a dataflow file with an invalid structure",
        "Components have paths, paths have `from`, `to` and `label`, \
         and streams have `from` and `to`.\n\
         `docs/flow.md` describes the whole format. The message says what belongs here.\n\n\
         wrong: components: [Count]\n\
         right: components: { Count: { paths: [{ from: words, \
         to: counts, label: OW, gate: [word] }] } }";

    UNKNOWN_FIELD = "E1003", "an unknown key",
        "The key is probably misspelled, or it belongs one level higher or lower.\n\n\
         wrong: { from: words, to: counts, label: OW, gates: [word] }\n\
         right: { from: words, to: counts, label: OW, gate: [word] }";

    UNKNOWN_ANNOTATION = "E1004", "an unknown annotation of a path",
        "A path is confluent (C) or order-sensitive (O), \
         and it reads (R) or writes (W), so its annotation is CR,\n\
         CW, OR or OW.\n\n\
         wrong: { from: words, to: counts, label: WO }\n\
         right: { from: words, to: counts, label: OW, gate: [word] }";

    UNKNOWN_INTERFACE = "E1005", "a stream with an unknown endpoint",
        "The ends of a stream are written `Component.interface`. \
         A path of that component must begin or end at\n\
         this interface.\n\n\
         wrong: words: { from: Splitter.word, to: Count.words }\n\
         right: words: { from: Splitter.words, to: Count.words }";

    GATE_OF_CONFLUENT = "E1006", "a gate on a confluent path",
        "A gate names the partitions within which order matters. \
         On a CR or CW path, order never matters.\n\n\
         wrong: { from: words, to: counts, label: CW, gate: [word] }\n\
         right: { from: words, to: counts, label: OW, gate: [word] }";

    NAMED_TWICE = "E1007", "a duplicate name",
        "Components and streams must have unique names, \
         and a key can occur only once in a mapping.\n\n\
         wrong: Count: { … }   Count: { … }\n\
         right: Count: { … }   CountAgain: { … }";

    TOO_MUCH_YAML = "E1008", "a dataflow file that is too large",
        "A description has at most 1 MiB, 200000 values, \
         32 levels of nesting, and 2000 paths and streams. Values\n\
         that an alias repeats count each time.\n\n\
         wrong: a: &a [x, x]   b: &b [*a, *a]   c: &c [*b, *b]   …\n\
         right: a: [x, x]";

    NO_COMPONENTS = "E1009", "a dataflow file without paths",
        "Without paths, there is nothing to label.\n\n\
         wrong: components: {}\n\
         right: components: { Count: { paths: [{ from: words, to: counts, label: CW }] } }";

    NO_PROGRAM = "E1010", "a dataflow file whose program does not exist",
        "`program` names the files of a Dedalus program, \
         relative to the directory of the description.\n\n\
         wrong: program: no/such.ded\n\
         right: program: word-count.ded";

    NO_SUCH_RULES = "E1011", "a component with rules that do not exist",
        "A component consists of the rules whose heads belong to the \
         relations that it names. A relation that has\n\
         only facts is in the head of no rule.\n\n\
         wrong: components: { Count: { rules: [tallly] } }\n\
         right: components: { Count: { rules: [tally] } }";

    IN_TWO_COMPONENTS = "E1012", "a relation in two components",
        "Each rule belongs to one component: the one that names \
         the relation in the head of the rule.\n\n\
         wrong: components: { Count: { rules: [tally] }, Commit: { rules: [tally, db] } }\n\
         right: components: { Count: { rules: [tally] }, Commit: { rules: [db] } }";

    NO_SUCH_COLUMN = "E1013", "a column that a stream does not have",
        "`columns` names the columns of a stream, \
         in order and without the location. Without `columns`, the names\n\
         are the variables in the first rule that derives the relation, in lower case.\n\n\
         wrong: words: { columns: [batch, word], seal: [batches] }\n\
         right: words: { columns: [batch, word], seal: [batch] }";

    RACE_OUTSIDE = "E1014", "an outside source that depends on message order",
        "Rules that no component names are outside, \
         and their facts are taken to be the same in every run. But\n\
         what this rule reads depends on the order of messages, \
         so a component must name the rule.\n\n\
         wrong: components: { Store: { rules: [kept] } }                                \
         with   put(#s, X)@async :- first(X);\n\
         right: components: { Store: { rules: [kept] }, Client: { rules: [first, put] } }";

    INPUT_NOT_FED = "W1001", "an input that no stream feeds",
        "The input is taken to be a stream from outside without a seal. \
         Its name is `Component.interface`.\n\n\
         unsure: streams: { words: { from: Splitter.words, to: Count.words } }\n\
         sure: the same with   tweets: { to: Splitter.tweets }";

    SEAL_LOST = "W1002", "a seal that a confluent path loses",
        "A seal signals that a set of messages is complete. \
         It survives a path only if the path keeps the columns\n\
         of its key, one to one, and says so with `keeps`.\n\n\
         unsure: { from: tweets, to: words, label: CR }                    \
         with tweets sealed by batch\n\
         sure: { from: tweets, to: words, label: CR, keeps: [batch] }";

    SEAL_WITHOUT_EFFECT = "W1003", "a seal without effect",
        "A seal signals that a partition is complete, \
         not that it is the same in every run. On a cycle, the last\n\
         seal would wait for itself.\n\n\
         unsure: counts: { from: Count.counts, seal: [batch] }     behind an unsealed OW path\n\
         sure: words: { from: Splitter.words, to: Count.words, seal: [batch] }",
        remark;

    LABEL_REFUTED = "W1004", "a label that two runs refute",
        "According to the seals in the description, \
         the contents of the stream do not depend on the order of\n\
         messages, but two fair runs of the program have different contents. \
         Either the program breaks the seal, or\n\
         the component does not wait for it.\n\n\
         unsure: counts(#s, W, N)@async :- tally(B, W, N);                  \
         with words sealed by batch\n\
         sure: counts(#s, W, N)@async :- tally(B, W, N), complete(B);";

    NO_STRATIFIED_MODEL = "E1401", "a program without the stratified model that P(S) needs",
        "`coordinate --full` writes the published rewrite P(S), \
         whose outcome is the stratified model of the\n\
         program. There is no such model if a cycle of rules goes \
         through a negation or an aggregate, if state is\n\
         changed in place (a step passes on less than it had), \
         or if the model exceeds the limits. Without\n\
         `--full`, `coordinate` also tries to order the messages.";

    BAD_PRICES = "E1402", "an invalid price file",
        "`--prices FILE` names a TOML file with whole numbers for \
         any of `messages`, `rounds` and `waits`. They\n\
         are the costs of one more message, of one more round, \
         and of one more node or message to wait for, in any\n\
         unit. The table `[guarantees]` has numbers from 1 to 65535 for any of \
         `serial`, `fifo`, `causal`,\n\
         `shorter`, `timely` and `durable`.\n\n\
         wrong: message = 1.5\n\
         right: messages = 2";
}
