//! Codes `03xx`: locations.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    BODY_ACROSS_NODES = "E0301", "a rule body at more than one node",
        "A node knows only its own facts, so all atoms in the \
         body of a rule are at one location, including\n\
         negated atoms. A rule that reads several nodes may only \
         observe: no `@next` or `@async` rule may depend\n\
         on what it derives, directly or indirectly.\n\n\
         wrong:  agreed(#X, V)@next :- chose(#X, V), chose(#Y, V);\n\
         right:  heard(#Y, V)@async :- chose(#X, V), peer(#X, Y);\n\
         \x20       agreed(#X, V)@next :- chose(#X, V), heard(#X, V);";

    HEAD_ELSEWHERE = "E0302", "a head at another node without `@async`",
        "Only a message can make a fact true at another node. \
         Without `@async`, the head of a rule is at the\n\
         location of the body.\n\n\
         wrong:  told(#Y, M) :- knows(#X, M), peer(#X, Y);      seen(#Y, M)@next :- told(#Y, M);\n\
         right:  told(#Y, M)@async :- knows(#X, M), peer(#X, Y);";

    COMPUTED_LOCATION = "E0303", "a body atom at a computed location",
        "The location of a body atom is a variable or a constant, not an expression.\n\n\
         wrong:  p(N, X) :- q(N, X), r(N + 1, X);\n\
         right:  ask(N + 1, N, X)@async :- q(N, X);";

    HEAD_WITHOUT_LOCATION = "E0304", "a head without a location",
        "Without `@async`, the head of a rule is at the location of the body. \
         The body must also bind the receiver\n\
         of a message. There is one exception: if the body does not \
         bind the `#N` of an `@async` head, the message\n\
         goes to every node.\n\n\
         wrong:  known(#Y, M) :- got(#X, M);\n\
         right:  known(#X, M) :- got(#X, M);";

    MIXED_RELATION = "E0305", "an observer relation that a node keeps or sends",
        "A rule that reads several nodes describes global snapshots. \
         No node can keep or send the facts that such\n\
         a rule derives.\n\n\
         wrong:  never both;   both(#X) :- up(#X), up(#Y), X != Y;   both(#X)@next :- reset(#X);\n\
         right:  never both;   both(#X) :- up(#X), up(#Y), X != Y;   \
         was_reset(#X)@next :- reset(#X);";

    OPERATIONAL_CRASH = "E0306", "an operational rule that reads `crash`",
        "`crash(Observer, Node, Time)` says which nodes the fault injector stops. \
         Because nodes cannot know this,\n\
         only observer rules may read it, not the operational rules, \
         which run at a node. The same holds for\n\
         `crashed` and for history. \
         The rounds of `faults` allow `crash`, as Molly does (W0303).\n\n\
         wrong:  suspect(N, M)@next :- peer(N, M), crash(N, M, T);\n\
         right:  post(N, M) :- log(N, M), notin crash(N, N, _);";

    OBSERVED_OUTPUT = "E0307", "an output that observer rules derive",
        "`output`, `choice`, `converge` and `seal` need a relation that each node computes, \
         whereas history, and a rule that\n\
         reads several nodes, describe the whole network. \
         Only `never`, `finally` and `reachable` can ask about those.\n\n\
         wrong:  never differ;   output differ;   differ(#X) :- val(#X, A), val(#Y, B), A != B;\n\
         right:  never differ;   output val;      differ(#X) :- val(#X, A), val(#Y, B), A != B;   \
         val(#a, 1);";

    MISPLACED_SELF = "E0308", "`self` outside the rules of the protocol",
        "`self` is the node that runs a rule, or at which the body of a fact is evaluated. \
         No node runs an observer rule,\n\
         a history rule, a lemma, an assumption or a fact without a body, so these name a node \
         with a variable instead.\n\
         The symbol is written `\"self\"`, except in a program without `#`, where `self` is \
         always a symbol.\n\n\
         wrong:  never two;   two() :- leader(self), leader(#M, M), leader(#N, N), M != N;\n\
         right:  never two;   two() :- leader(#M, M), leader(#N, N), M != N;";

    TWO_READINGS = "E0309", "a view that is read both across the network and at one node",
        "The rule of a property reads `won() :- leader(#N);` as \"some node leads\", because the \
         head drops the location.\n\
         The protocol, an output, a lemma, a history rule, `reachable won` or an atom `won(#N)` \
         reads it as \"this node leads\".\n\
         One view cannot mean both, so write its location in the head and wherever it is read, \
         or define two views.\n\n\
         wrong:  output won; never bad; leader(#a); lost(#b); \
         won() :- leader(#N); bad() :- won(), lost(#M);\n\
         right:  output won; never bad; leader(#a); lost(#b); \
         won(#N) :- leader(#N); bad() :- won(#_), lost(#M);";

    UNMARKED_LOCATIONS = "E0310", "a program that does not say how it writes locations",
        "Without any `#`, the first column of each relation is its location, as in Molly. \
         That is rarely meant in a\n\
         program with `table`, `message`, `keep`, `once`, `may`, `must`, `timer` or a role, \
         so such a program needs a `#`.\n\
         One is enough, and `#self` fits any rule of a node. \
         Conversely, a `#` that has nothing to do with the protocol\n\
         or with a goal cannot change how these are read.\n\n\
         wrong:  nodes a; keep seen; color(red); seen(C)@next :- color(C);\n\
         right:  nodes a; keep seen; color(red); seen(#self, C)@next :- color(C);";

    NEGATED_LOCATION = "E0311" | "W2129", "a location that only a negated atom names",
        "All atoms without `#` are read at the location that the body names, even if that stands \
         under `notin`. So\n\
         `acked(), notin copy(#backup)` reads `acked` at the backup. \
         The same goes for a location after `=>`.\n\
         Write the location of each atom.\n\
         A node knows only its own facts, so in the protocol and in history rules, \
         `notin leader(#_)` cannot mean that\n\
         no node leads. In a property it does, and so would `notin leader(#N)` \
         with an unbound N, which looks like\n\
         \"some node\". For that, add `node(N)`.\n\n\
         wrong:  nodes p, b;   acked(#p);   copy(#p);   never lost() :- acked(), notin copy(#b);\n\
         right:  nodes p, b;   acked(#p);   copy(#p);   \
         never lost() :- acked(#p), notin copy(#b);";

    GOAL_AT_ONE_NODE = "E0312" | "W0207", "a property about several nodes that reads only one",
        "The body names no location, so all its atoms are at the same node, \
         but no node has these relations together.\n\
         Likewise, one node is enough for `finally` and `reachable`, so a `forall` or \
         `notin` without a location\n\
         is satisfied by any node that has none of these facts.\n\n\
         wrong:  nodes a, b;   red(#a);   blue(#b);   never both() :- red(), blue();\n\
         right:  nodes a, b;   red(#a);   blue(#b);   never both() :- red(#_), blue(#_);";

    NOTHING_LEAVES = "E0313" | "W0304", "messages that never leave their sender",
        "The program has several nodes, but each `@async` rule sends \
         its messages to the node of its own body. In\n\
         a program with `#`, write the receiver with `#`, too.\n\n\
         wrong:  nodes a, b;   w(#a, x);   put(b, V)@async :- w(V);      \
         put(S, V)@next :- put(S, V);\n\
         right:  nodes a, b;   w(#a, x);   put(#b, V)@async :- w(V);     put(V)@next :- put(V);";

    EVERY_NODE = "W0301", "a message to every node",
        "If the body does not bind the location of an `@async` head, \
         the message goes to every node of the\n\
         network. If you intend that, start the name of the variable with `_`. \
         Otherwise, the name may be\n\
         misspelled.\n\n\
         unsure: told(#N, M)@async :- knows(#X, M), peer(#X, Y);\n\
         sure:   told(#Y, M)@async :- knows(#X, M), peer(#X, Y);      \
         told(#_All, M)@async :- knows(#X, M);";

    SYNCHRONOUS_RULE = "W0303", "a rule that works only with synchronous rounds",
        "The rule reads several nodes, `crash`, or the facts of a numbered round. \
         In synchronous rounds, all nodes\n\
         step together, so the rule has a meaning. In an asynchronous \
         network it has none, and the other commands\n\
         reject it.\n\n\
         unsure: agreed(X, V)@next :- chose(X, V), chose(Y, V), X != Y;\n\
         sure:   heard(Y, V)@async :- chose(X, V), peer(X, Y);   \
         agreed(X, V)@next :- chose(X, V), heard(X, V);",
        remark;
}
