//! Codes `21xx`: timers, inputs, history, observers and roles.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    WRONG_TIMER = "E2101", "a relation that cannot be a timer",
        "A timer is set by an `@async` rule and canceled by a `delete` \
         rule with `@next`. It has no lattice column.\n\n\
         wrong: timer retry; go(#a)@1; retry()@next :- go();\n\
         right: timer retry; go(#a)@1; retry()@async :- go();";

    TIMER_ELSEWHERE = "E2102", "a timer that is set at another node",
        "A timer is a message from a node to itself. \
         The error comes with a run whose last step sets a timer at\n\
         another node. To start a timer there, send a message, and set the timer when it arrives.";

    TIMER_CYCLE = "E2142", "a timer that is shorter than itself",
        "`timer a < b;` says that `a` is shorter than `b`. The order is transitive, \
         so no durations satisfy a cycle.\n\n\
         wrong: timer x < y, y < x; go(#a)@1; x()@async :- go(); y()@async :- go();\n\
         right: timer x < y; go(#a)@1; x()@async :- go(); y()@async :- go();";

    WRONG_CONNECTION = "E2144", "connections that do not fit the program",
        "Either all connections of a program are `exclusive` or none. They need the built-in \
         `restarted()`,\n\
         and their events `connected` and `disconnected` have two columns: \
         the peer, and the number of the connection.\n\n\
         wrong: nodes a, b; connection a, b; ask(#b)@async :- disconnected(b);\n\
         right: nodes a, b; connection a, b; ask(#b)@async :- disconnected(b, _);";

    WRONG_REQUEST = "E2145", "a timer that cannot await its request",
        "The request must be a message that can travel on a connection, and that does not merge. \
         Each variable of the\n\
         timer must occur in it. Only `@async` rules can give the timer its facts, \
         and it cannot be compared with\n\
         another by `<`. To wait for one peer, name it in both: \
         `timer silence(P) awaits ping(#P);`.\n\n\
         wrong: nodes a, b; timer t() awaits ask(); go(#a)@1; \
         ask(#b)@async :- go(); t()@async :- go();\n\
         right: nodes a, b; connection a, b; timer t() awaits ask(); go(#a)@1; \
         ask(#b)@async :- go(); t()@async :- go();";

    WRONG_HISTORY = "E2106", "a misused history relation",
        "A history relation starts empty. Its rules have no `@`, \
         and read one step of one node, `crashed`, and the\n\
         history of earlier steps. Only properties, \
         observer rules and history rules can read it.\n\
         Below, `seen` means \"at some time\". To say that facts of several nodes held at once, \
         also record when each\n\
         ends, as in the book's pattern \"State leads-to across nodes\".\n\n\
         wrong: history both; never both; up(#a); up(#b); both() :- up(#a), up(#b);\n\
         right: history seen; never both; up(#a); up(#b); \
         seen(N) :- up(#N); both() :- seen(a), seen(b);";

    OBSERVER_LOCATION = "E2107", "an ambiguous location in an observer rule",
        "In an observer rule, a head without `#` has no location, \
         and neither has history. Atoms of such a relation\n\
         have no `#`, and all its heads agree on that. \
         In a body with several locations, all other atoms need a `#`,\n\
         unless their relation is static and the same at all nodes. \
         So do those in a body without any `#` that reads a\n\
         relation about the whole network, other than history.\n\n\
         wrong: never bad; up(#a); up(#b); ok(#a); bad() :- up(#a), up(#b), ok();\n\
         right: never bad; up(#a); up(#b); ok(#a); bad() :- up(#a), up(#b), ok(#a);";

    INPUT_LIMIT = "E2108", "a `may` rule without a valid limit",
        "The number after `may` limits how often the rule is applied in a run, \
         at all nodes together. Confluence\n\
         compares runs with the same inputs, so a program that asks \
         for it needs a limit on each `may` rule.\n\n\
         wrong: output value; item(#a, x); may put(X) :- item(X); \
         value(X) :- put(X); keep value;\n\
         right: output value; item(#a, x); may 2 put(X) :- item(X); \
         value(X) :- put(X); keep value;";

    UNSUPPORTED_WORD = "E2110", "a keyword that this command does not support",
        "Some commands and options do not support `timer`, `may`, \
         `must`, `history`, `reachable`, `restarted` or\n\
         `crashed`. They reject the program and say why, \
         rather than ignore the keyword. This concerns only\n\
         `flow`, the rounds of `faults` with `pre` and `post`, and the stratified model.";

    ROLE_SIZE = "E2120", "a role without a valid size",
        "`nodes replica[3];` declares the nodes `replica1` to `replica3`. \
         The size is a positive integer, or the\n\
         name of such a `const`. All roles together have at most 256 nodes.\n\n\
         wrong: nodes replica[n]; up(#replica1);\n\
         right: const n = 3; nodes replica[n]; up(#replica1);";

    ROLE_NAME = "E2121", "a role whose name is taken",
        "The name of a role is also a relation, and stands for its nodes \
         after `serial` and `--faulty`. Neither this name\n\
         nor the names of its nodes can be another role, another node or a `const`.\n\n\
         wrong: nodes replica[2], replica2; up(#replica1);\n\
         right: nodes replica[2], spare; up(#replica1);";

    ROLES_REPLACED = "E2122", "`--nodes` for a program with roles",
        "The facts of a role name its nodes, so `--nodes` cannot replace them. \
         Give the size a name, as in\n\
         `const n = 3; nodes replica[n];`, and change it with `--const n=5`.";

    BAD_CONSTANT = "E2123", "an invalid `--const`",
        "`--const n=5` replaces the value that `const n = 3;` declares. \
         The program must declare the name. The value is\n\
         an integer or a symbol, as in a program. Repeat the option for several names.\n\n\
         Only `check` also takes a range of integers, such as `--const n=2..5`, \
         which includes both ends. A range\n\
         cannot be combined with `--checkpoint`, which saves a single search.";

    NOT_STATIC = "E2124", "a fact whose body is not static",
        "A fact with `@1` can have a body, which is evaluated once before any run, \
         at the node of the head, and can read\n\
         only comparisons, `node`, roles, and relations that have \
         facts without `@` and no rules. For example,\n\
         `term(#R, 0)@1 :- replica(R);` gives each replica an initial term. \
         To react to an event, use a rule without `@1`.\n\
         The body can read unknown inputs, unless the fact itself has `maybe` \
         or an unknown constant.";

    BODY_WITHOUT_NETWORK = "E2125", "a fact with a body in a network that is not declared",
        "The body of a fact is evaluated at each node. \
         A network that is not declared is inferred from the facts, so each\n\
         would depend on the other. Declare the network with `nodes` or `--nodes`.";

    BODY_FAILS = "E2126", "a fact whose body cannot be evaluated",
        "The body of a fact fails with a runtime error, \
         such as a division by zero, or gives more than 100,000 facts.";

    FACTS_DEPEND_ON_INSTANCE = "E2128",
        "a question about all instances, with facts that depend on the instance",
        "`flow` takes the facts of derived relations as fixed, \
         but a fact with a body varies with the\n\
         instance. Use `prove`, try other sizes with `--const`, or derive the initial state:\n\
         `start()@1; term(0) :- start();`. After a restart, \
         this rule needs a twin that reads `restarted()`.\n\
         The same goes for a constant that sizes a role. \
         Count the role instead: `size(count<R>) :- replica(R);`.";

    ERASED_EVIDENCE = "E2133" | "W2133", "a property of a step that cannot see a restart",
        "An invariant compares a relation with a copy of its previous contents. A restart resets \
         both, so the invariant\n\
         never sees what the restart has done to the original.\n\n\
         wrong: previous(T)@next :- term(T);\n\
         right: previous(T)@next :- term(T); durable previous;";

    IDLE_SWITCH_VALUE = "E2143" | "W2143", "a `--const` that changes nothing",
        "A condition such as `bug == no_fencing` lets a constant switch a rule on or off. \
         The program uses this constant\n\
         only in such conditions, and the new value changes none of them, so check its spelling. \
         It is also an error\n\
         to give a new value to a constant that nothing reads.";

    NO_TIMERS = "W2103", "`timely` in a program without timers",
        "`timely` says that timers are eventually slower than messages. \
         It applies to the relations that `timer`\n\
         declares.\n\n\
         wrong: timely; go(#a)@1; retry()@async :- go();\n\
         right: timely; timer retry; go(#a)@1; retry()@async :- go();";

    UNDECLARED_TIMER = "W2104", "a message that is probably a timer",
        "All messages of this relation go to their sender. As a message, \
         it survives a restart of the node, and `fifo`\n\
         orders it. A real timer does neither, so the answer may be wrong for the real system.\n\n\
         unsure: fifo; go(#a)@1; retry()@async :- go();\n\
         sure:   fifo; timer retry; go(#a)@1; retry()@async :- go();";

    STAYS_BUSY = "W2105", "a system too busy for timely timers",
        "With `timely`, a timer eventually fires only if the system is quiescent, \
         or on a loop in which it could\n\
         wait forever. If messages pile up faster than they can be delivered, \
         neither ever happens, and so no run\n\
         can serve as a counterexample. Send in reaction to a \
         timer or a message, and not in every step.";

    HISTORY_IS_LATE = "W2118", "a property that can see a fact before history records it",
        "A snapshot shows the state that a step leaves behind, \
         whereas a history rule reads the facts of the step itself.\n\
         A fact that is written with `@next` is therefore visible one \
         step before history has it. Record the event that\n\
         causes the fact, or ask the question in a history rule.\n\n\
         unsure: history h; never bad; go(#a)@1; up()@next :- go(); \
         h(N) :- up(#N); bad() :- up(#N), notin h(N);\n\
         sure:   history h; never bad; go(#a)@1; up()@next :- go(); \
         h(N) :- go(#N); bad() :- up(#N), notin h(N);";

    NO_INITIAL_FACTS = "W2127", "a fact whose body is true at no node",
        "A fact with a body stands for one fact for each way in which \
         the body is true at the node of the head. This one\n\
         stands for none. Check the names in the body, \
         and that the location of the head is a node.";

    LIMIT_ENDS_RUN = "W2130", "a limit that may end a livelock",
        "A comparison limits a counter, such as a ballot number, \
         and some run reaches this limit. A livelock in which the\n\
         counter grows ends there, so `finally` can hold although the \
         real system goes on forever. If the limit belongs\n\
         to the real system, such as a number of retries, the answer is right. \
         Otherwise, model the protocol without the\n\
         counter: for example, store who has the latest promise instead of its ballot.";

    NO_RUN = "W2131", "an option that needs a run, for an answer without one",
        "`reachable r;` is violated if no run has a fact of r. \
         No single run shows that, so `--why` and\n\
         `--witness` have nothing to explain or save. \
         The answer names a rule on the way to r that never fires.",
        remark;

    HIDDEN_BY_RESTART = "W2133", "a property that may not see a restart",
        "An invariant compares a relation with a copy that the protocol keeps. A restart resets \
         both, so if the copy is\n\
         meant to show what a restart does to the original, declare it `durable`.";

    SHARED_UNKNOWN = "W2134", "facts that share one unknown constant",
        "An unknown constant has a single value, even if a body gives several facts with it. \
         So no case is checked in\n\
         which these facts differ. For a value at each node, write a fact for each, \
         or choose with `maybe`.\n\n\
         unsure: nodes p[2]; x(#P, ?v)@1 :- p(P);\n\
         sure:   nodes p[2]; x(#p1, ?v)@1; x(#p2, ?w)@1;";

    NO_EFFECT = "W2140", "a `choice`, `fifo`, `causal` or `durable` declaration without an effect",
        "`choice` applies only if the program asks for confluence, \
         `fifo` only to messages, and `durable` only to timers and\n\
         to what a node keeps for its next step. \
         The answer is the same as without the declaration.\n\n\
         wrong: durable got; go(#a)@1; got() :- go();\n\
         right: durable got; go(#a)@1; got() :- go(); keep got;";

    UNKNOWN_SWITCH_VALUE = "W2143", "a `--const` that no rule tests for",
        "If `--const` gives a constant a symbol that no condition mentions, \
         it selects the rules for any other value, such\n\
         as those with `bug != none`. You may not mean that variant, so check the spelling.";
}
