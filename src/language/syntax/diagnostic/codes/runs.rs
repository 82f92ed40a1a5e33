//! Codes `07xx`: schedules, witnesses, and what a search reveals about a program.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    UNKNOWN_NODE_IN_SCHEDULE = "E0701", "a schedule with a node outside the network",
        "Each step of a schedule names a node of the network. \
         The network is the one that the program declares, or\n\
         the one after `--nodes`. To replay a schedule that was made with `--nodes`, \
         use the same `--nodes`.\n\n\
         wrong: n3 ; n1   where the program says nodes n1, n2;\n\
         right: n2 ; n1";

    UNKNOWN_FACT_IN_SCHEDULE = "E0702", "a schedule with a fact that the program cannot have",
        "A delivered fact belongs to a relation of the program and \
         has the right number of columns. Its symbols\n\
         occur in the program, because no rule creates new symbols.\n\n\
         wrong: n1 ; s{m(#s, a, b)}   where m has one column and a location\n\
         right: n1 ; s{m(#s, a)}";

    DELIVERY_ELSEWHERE = "E0703", "a step that delivers a message for another node",
        "The messages in braces are delivered to the node before the braces, \
         so they have that location. In a\n\
         program with `#`, you can leave out their location.\n\n\
         wrong: n1 ; s{m(#n1, a)}\n\
         right: n1 ; s{m(#s, a)}";

    NO_FACT_IN_SCHEDULE = "E0704", "an invalid fact in a schedule",
        "The arguments of a fact are constants, not variables, \
         expressions or aggregates, and a fact has no `@`.\n\
         Write its location as the program does: `m(#s, a)` if the \
         program marks locations with `#`, and `m(s, a)`\n\
         otherwise.\n\n\
         wrong: n1 ; s{m(#s, X)}\n\
         right: n1 ; s{m(#s, a)}";

    WITNESS_NO_JSON = "E0705", "an invalid witness file",
        "A witness file is a JSON object with `witness` (`fact`, \
         and `schedules` with `holds`, `stem` and `loop`)\n\
         or `invariants` (`name`, `holds`, `schedule`). \
         A step is an object with `node` and `deliver`. All other\n\
         fields are only for readers.\n\n\
         wrong: {\"node\": \"s\", \"deliver\": \"m(#s, a)\"}\n\
         right: {\"node\": \"s\", \"deliver\": [\"m(#s, a)\"]}";

    IMPOSSIBLE_DELIVERY = "E0706", "a schedule that delivers a message that is not in flight",
        "A message is in flight from the step that sends it until it is delivered. \
         It can be delivered only once,\n\
         and only in a later step than the one that sends it. \
         If you edited the schedule, an earlier step may no\n\
         longer send this message.\n\n\
         wrong: s{m(#s, a)} ; n1   where n1 sends m(#s, a) in its first step\n\
         right: n1 ; s{m(#s, a)}";

    SCHEDULE_LEADS_TO_FAULT = "E0707", "a step of a schedule that fails",
        "The local step divides by zero, does arithmetic on a symbol, \
         compares the order of an integer and a\n\
         symbol, computes an integer beyond 64 bits, \
         derives more facts than `--max-facts` allows, or was stopped.\n\n\
         wrong: s{m(#s, 0)}   where q(8 / N) :- m(N);\n\
         right: s{m(#s, 2)}";

    NO_FAIR_RUN = "E0708", "a schedule that is not a fair run",
        "In a fair run, every node keeps taking steps, \
         and every message is eventually delivered. The loop of a\n\
         schedule is repeated forever, so it must meet these conditions:\n\
         \x20 - It starts after the last event of every node.\n\
         \x20 - At its end, each node has the same state as at its start, \
         and at least the same messages are in flight.\n\
         \x20 - Every node takes a step in it.\n\
         \x20 - Every message that is in flight at its end is delivered in it.\n\
         With `--network fifo`, each channel must hold the same \
         messages at the end as at the start, or the same\n\
         set of messages more often.\n\n\
         wrong: n1 loop: s   where n1 has sent m(#s, a)\n\
         right: n1 ; s{m(#s, a)} loop: n1 ; s";

    CLAIM_NOT_REPRODUCED = "E0709", "a schedule that does not prove its claim",
        "The schedule is possible, but the claim about it is wrong. \
         A fact may become permanently true although\n\
         the claim says that it does not, or the run may not violate the property. \
         Or the runs refute nothing that\n\
         the program asks: they have too many faults, \
         differ in no output, or make different choices.\n\n\
         wrong: {\"fact\": \"seen(#s, a)\", …, \"holds\": false, …}   \
         where the loop keeps seen(#s, a)\n\
         right: {\"fact\": \"seen(#s, a)\", …, \"holds\": true, …}";

    OVERTAKING_DELIVERY = "E0710", "a delivery out of order",
        "With `--network fifo`, messages from one node to another \
         arrive in the order in which they were sent. A\n\
         message is delivered together with, or after, \
         all messages that its sender sent to the same node in\n\
         earlier steps. Messages that are sent in one step have no order, \
         unless `fifo … by` gives them one. With\n\
         `causal`, a message also waits for those of other senders \
         that were sent causally before it.\n\n\
         wrong: n1 ; n1 ; s{m(#s, b)}   where n1 sends m(#s, \
         a) in its first step and m(#s, b) in its second\n\
         right: n1 ; n1 ; s{m(#s, a), m(#s, b)}";

    SENDER_NOT_NAMED = "E0711", "a delivery without its sender",
        "With `--network fifo`, copies of a fact from different \
         senders are different messages. If a step delivers\n\
         some of them but not all, name the sender after `from`. \
         You can leave it out if only one node has sent\n\
         the fact.\n\n\
         wrong: n1 ; n2 ; s{m(#s, a)}   where both nodes send m(#s, a)\n\
         right: n1 ; n2 ; s{m(#s, a) from n1}";

    EMPTY_SCHEDULE = "E0712", "a schedule without steps",
        "There is nothing to replay. The file after `--schedule` may \
         be empty because the command that should have\n\
         written it failed.\n\n\
         wrong: watershed replay marriage.ded --schedule ''\n\
         right: watershed replay marriage.ded --schedule 'n1 ; n1'";

    IMPOSSIBLE_STEP = "E0713", "a step that a node cannot take",
        "The node has crashed in an earlier step, it receives one message \
         at a time (`serial`), or another node is too many\n\
         steps behind (`drift`). A `serial` node also recovers in a step of its own, \
         so its first step after a restart\n\
         receives no message or timer and takes no input.\n\n\
         wrong: n1 crash ; n1\n\
         right: n1 ; n1 crash";

    OUTSIDE_DEDALUS_S = "E0720", "a program without a stratified model",
        "Only programs in DedalusS have a stratified model. \
         In such a program, no fact is given at a single step,\n\
         every relation that is sent is also persisted, \
         and no cycle of rules, including `@next` and `@async`\n\
         rules, goes through a negation or an aggregate. \
         The message names what breaks one of these conditions.\n\n\
         wrong: m(#N, X)@async :- e(N, X); r(X) :- e(X), notin m(X);\n\
         right: m(#N, X)@async :- e(N, X); m(X)@next :- m(X); r(X) :- e(X), notin m(X);";

    NEVER_QUIET = "W0701", "a node may never stabilize",
        "A node stabilizes when its facts stop changing. Here, \
         a relation derives itself through `@next` or\n\
         `@async` rules that do more than keep its facts, \
         so the facts may change forever. Dedalus calls programs\n\
         without such recursion temporally safe. \
         Relations stabilize if their facts are only kept\n\
         (`p(X)@next :- p(X)`, or the same with `notin p_del(X)`), \
         end with an event fact, or count up to a bound\n\
         in the rule. A program that never stabilizes has a meaning, \
         but a search takes longer.\n\n\
         unstable: flip(Y, X)@next :- flip(X, Y);\n\
         stable: flipped(Y, X)@next :- flip(X, Y);   flipped(X, Y)@next :- flipped(X, Y);",
        remark;

    SENT_FOR_EVER = "W0702", "a message that may be sent forever and is not persisted",
        "The body of an `@async` rule may be true in infinitely many steps, \
         and the rule sends the message again\n\
         in each of them. The message relation is not persisted, \
         so it is true only in the steps in which a copy\n\
         arrives: in every step of one run, and in every second step of another. \
         Persist the message relation, or\n\
         send the message in response to an event, a timer or an input.\n\n\
         unstable: on(#a);   ping(#S)@async :- on(#C), server(#C, S);\n\
         stable: the same with ping()@next :- ping();",
        remark;

    INFINITE_STEP = "W0703", "one local step may derive infinitely many facts",
        "A rule computes a new value from an old one, \
         and a cycle of rules without `@next` and `@async` leads back\n\
         to it. If no comparison with a constant stops it, \
         one local step derives facts without end, until it\n\
         reaches `--max-facts`.\n\n\
         infinite: p(N + 1) :- p(N);\n\
         finite: p(N + 1) :- p(N), N < 100;",
        remark;

    INFINITE_STATES = "W0704", "there may be infinitely many states",
        "A rule computes a new value from an old one on a cycle through \
         `@next` or `@async`, so each step may reach\n\
         a new state, and the search may never end. \
         The analysis cannot see every reason why the counting stops, so\n\
         `check` and `explore` print this warning only if the search did not finish. \
         Bound the value in the rule.\n\n\
         infinite: clock(N + 1)@next :- clock(N);\n\
         finite: clock(N + 1)@next :- clock(N), N < 100;",
        remark;

    UNTESTED_GOAL = "vacuous" | "W0706" | "W0711" | "W0712" | "W2109" | "W2132",
        "a goal that holds, but was never put to the test",
        "This is a verdict, with exit code 3. No run violates the goal, \
         but only because what it is about never happens: the\n\
         outcome is empty, an atom that a violation needs matches no fact, \
         or a crash hides the premise. The answer names the\n\
         reason. If that is meant, write `// allow: vacuous` on the declaration of the goal.\n\n\
         wrong:  output seen;   seen(X) :- update(X);\n\
         right:  output seen;   seen(X) :- update(X);   keep seen;";

    VACUOUS_PROPERTY = "W0707", "a rule that never fires",
        "The body of this rule is never true in any run, \
         whatever the order of messages, so part of the protocol\n\
         was not checked. Usually, a number or a name is wrong, \
         or the instance is too small. `reachable` checks\n\
         that something can happen, and `--verbose` lists how often each rule fires.\n\n\
         unsure: nodes a, b;   all(#a) :- seen(#a, N), N > 2;   \
         seen(#a, count<M>) :- hello(#a, M);\n\
         sure:   nodes a, b;   all(#a) :- seen(#a, N), N > 1;   \
         seen(#a, count<M>) :- hello(#a, M);";

    OTHER_RESTRICTIONS = "W0708", "runs that the program does not allow",
        "A witness file names the restrictions under which its runs were found, \
         and `replay` uses these. Here the program\n\
         declares more, so the runs say nothing about the program as it is.\n\n\
         unsure: watershed replay register.ded --schedule witness.json\n\
         sure:   watershed replay register.ded --schedule witness.json --delivery one";

    CANNOT_FAIL = "W0709", "a property that holds because one literal of its rule is never true",
        "A property usually forbids a combination of facts, \
         each of which does occur. Here, one atom matches no fact of any\n\
         run, or a comparison is false for all values that its columns ever have. \
         Look for a wrong constant, swapped\n\
         columns, or an instance that is too small. \
         Only rules with several positive atoms are examined, because a single\n\
         atom is usually meant to be false. \
         If such an atom disables every rule of a goal, the verdict is `vacuous`.\n\n\
         unsure: never two;   two() :- leader(#A), leader(#B), A != A;\n\
         sure:   never two;   two() :- leader(#A), leader(#B), A != B;";

    REPLICAS_DIFFER = "W0710", "a confluent program whose replicas do not converge",
        "Confluence compares runs with each other, and not replicas, \
         so replicas that disagree in the same way in every run\n\
         are confluent. Here, nodes of one role send each other the values of an output, \
         and still end up with different\n\
         facts of it. If they are meant to agree, \
         `converge` checks that and shows a counterexample.\n\n\
         unsure: output value;\n\
         sure:   converge value among replica;";
}
