//! Codes about programs that are valid, but probably do not mean what the author intended.

use super::{Code, Entry};

table! {
    UNKNOWN_SYMBOL = "W0206", "a symbol that no fact can have",
        "No fact has this symbol, and no rule writes it to a fact, so the literal matches nothing. Usually, the\n\
         symbol is misspelled, or it is meant as a variable but starts with a lower-case letter.\n\n\
         wrong:  st(#a, running);   up(#N) :- st(#N, runnning);\n\
         right:  st(#a, running);   up(#N) :- st(#N, running);";
    UNREAD_HEAD = "W0213", "a derived relation that nothing reads",
        "No property, output or rule for another relation reads this relation. Usually, a declaration such as\n\
         `never` is missing, or the head is misspelled, and either can hide a bug. If the relation is only there to\n\
         be seen in traces, write `// allow: W0213` at the rule.\n\n\
         wrong:  never low;         n(#a, 1);   low() :- n(N), N < 0;   high() :- n(N), N > 9;\n\
         right:  never low, high;   n(#a, 1);   low() :- n(N), N < 0;   high() :- n(N), N > 9;";
    SINGLETON_VARIABLE = "W0214", "a variable that occurs only once",
        "A variable that occurs once constrains nothing, so it is often misspelled, or a comparison with it is\n\
         missing. If any value will do, write `_`, or a name that starts with `_`. Locations such as `#N` are exempt,\n\
         and so are programs without `#`, such as those for Molly.\n\n\
         wrong:  put(#a, 1);   fence(#a, 2);   accept(T) :- put(T), fence(F);\n\
         right:  put(#a, 1);   fence(#a, 2);   accept(T) :- put(T), fence(F), T >= F;";
    SEES_ONE_NODE = "W0207", "an invariant that compares facts of one node",
        "The body has two atoms of one relation and names no location, so both atoms are at the same node. The\n\
         invariant never compares the facts of two nodes.\n\n\
         wrong:  nodes a, b;   never two;   up(#a, x);   two() :- up(X), up(Y), X != Y;\n\
         right:  nodes a, b;   never two;   up(#a, x);   two(#N) :- up(#N, X), up(#M, Y), N != M;";
    QUOTED_INTEGER = "W0208", "a symbol that looks like an integer of the program",
        "A quoted value is a symbol, which never equals an integer, so facts with `\"1\"` do not match `1`.\n\n\
         wrong:  owner(#a, \"1\");   mine(X) :- owner(X), X == 1;\n\
         right:  owner(#a, 1);     mine(X) :- owner(X), X == 1;";
    COUNTS_ITSELF = "W0209", "an aggregate over nodes that sees one node",
        "The rule aggregates the location of its body, but each node evaluates it on its own facts, so the result is\n\
         always the node itself, or 1 for `count`. A relation is about the whole network only if nothing but properties\n\
         reads it, and it is never written with `#`. In a protocol, let the nodes send their facts to one node.\n\n\
         wrong:  nodes a, b;   never two;   up(#a);   up(#b);   ups(count<N>) :- up(#N);   two() :- ups(#_, 2);\n\
         right:  nodes a, b;   never two;   up(#a);   up(#b);   ups(count<N>) :- up(#N);   two() :- ups(2);";
    NOTHING_LEAVES = "W0304", "messages that never leave their sender",
        "The program has several nodes, but each `@async` rule sends its messages to the node of its own body. In\n\
         a program with `#`, write the receiver with `#`, too.\n\n\
         wrong:  nodes a, b;   w(#a, x);   put(b, V)@async :- w(V);      put(S, V)@next :- put(S, V);\n\
         right:  nodes a, b;   w(#a, x);   put(#b, V)@async :- w(V);     put(V)@next :- put(V);";
    MISPLACED_SUFFIX = "E0406", "a suffix after a body atom instead of the head",
        "`@next` and `@async` say when the head of a rule is true, so write them after the head.\n\n\
         wrong:  put(#N, X) :- w(#N, X)@async;\n\
         right:  put(#N, X)@async :- w(#N, X);";
    UNKNOWN_NODE = "E0510", "a name that is not a node of the network",
        "`serial a, b;` names nodes that receive at most one message in each step, and `--faulty a,b` names nodes\n\
         that can fail. They must be nodes of the network. `serial;` applies to all nodes.\n\n\
         wrong:  nodes a, b;   serial c;   w(#a, x);   p(#b, V)@async :- w(V);\n\
         right:  nodes a, b;   serial b;   w(#a, x);   p(#b, V)@async :- w(V);";
    TWO_CONNECTIONS = "E0511", "a relation on two connections",
        "`fifo r, s;` puts the messages of r and s on one ordered connection. A relation can be on one connection only.\n\n\
         wrong:  nodes a, b;   fifo p, q;   fifo q;   w(#a, x);   p(#b, V)@async :- w(V);   q(#b, V)@async :- w(V);\n\
         right:  nodes a, b;   fifo p, q;             w(#a, x);   p(#b, V)@async :- w(V);   q(#b, V)@async :- w(V);";
    SEVERAL_NETWORKS = "W0508", "several files that declare a network",
        "All files on a command line make up one program, and an `output` declaration in one of them applies to\n\
         all. To check several programs, run the command once for each, or use `watershed test`.\n\n\
         wrong: watershed check cart.ded register.ded\n\
         right: watershed check cart.ded && watershed check register.ded";
    UNREAD_FACTS = "W0509", "facts of an instance that the program does not read",
        "`--instance` gives facts of a relation that the program does not have. Usually, the name of the relation\n\
         is misspelled.\n\n\
         wrong: watershed check p.ded --instance 'nodes a; deposti(#a, 3);'\n\
         right: watershed check p.ded --instance 'nodes a; deposit(#a, 3);'";
    NOT_AN_INSTANCE = "E0509", "an instance with more than a network and facts",
        "`--instance` replaces the network and the input facts of a program. It must not have rules, other\n\
         declarations, or facts of relations that rules derive. Facts of unknown relations have no effect (W0509).\n\
         It must not give events (`@k`) to an input that is static in the program: declare it with `event`.\n\n\
         wrong: watershed check p.ded --instance 'nodes a; total(#a, 3) :- true();'\n\
         right: watershed check p.ded --instance 'nodes a; deposit(#a, 3);'";
    EMPTY_OUTCOME = "W0706", "an answer about an empty outcome",
        "No fact of the outputs, or of one declared output, becomes permanently true. All runs agree on that, but\n\
         it says little. Usually, no rule persists the facts from step to step, or an earlier rule never fires.\n\n\
         empty: output answer; answer(#C, V)@async :- get(C), val(V);\n\
         kept: the same with answer(V)@next :- answer(V);";
    OTHER_RESTRICTIONS = "W0708", "runs that the program does not allow",
        "A witness file names the restrictions under which its runs were found, and `replay` uses these. Here the program\n\
         declares more, so the runs say nothing about the program as it is.\n\n\
         unsure: watershed replay register.ded --schedule witness.json\n\
         sure:   watershed replay register.ded --schedule witness.json --delivery one";
    VACUOUS_PROPERTY = "W0707", "a property that may hold because a rule never fires",
        "The body of this rule is never true in any run, whatever the order of messages, so part of the protocol\n\
         was not checked. Usually, a number or a name is wrong, or the instance is too small. `reachable` checks\n\
         that something can happen, and `--verbose` lists how often each rule fires.\n\n\
         unsure: nodes a, b;   all(#a) :- seen(#a, N), N > 2;   seen(#a, count<M>) :- hello(#a, M);\n\
         sure:   nodes a, b;   all(#a) :- seen(#a, N), N > 1;   seen(#a, count<M>) :- hello(#a, M);";
    CANNOT_FAIL = "W0709", "a property that holds because one literal of its rule is never true",
        "A property usually forbids a combination of facts, each of which does occur. Here, one atom matches no fact of any\n\
         run, or a comparison is false for all values that its columns ever have. Look for a wrong constant, swapped\n\
         columns, or an instance that is too small. Only rules with several positive atoms are examined, because a single\n\
         atom is usually meant to be false.\n\n\
         unsure: never two;   two() :- leader(#A), leader(#B), A != A;\n\
         sure:   never two;   two() :- leader(#A), leader(#B), A != B;";
    REPLICAS_DIFFER = "W0710", "a confluent program whose replicas do not converge",
        "Confluence compares runs with each other, and not replicas, so replicas that disagree in the same way in every run\n\
         are confluent. Here, nodes of one role send each other the values of an output, and still end up with different\n\
         facts of it. If they are meant to agree, `converge` checks that and shows a counterexample.\n\n\
         unsure: output value;\n\
         sure:   converge value among replica;";
    VACUOUS_GOAL = "W0711", "a property about facts that are not there",
        "Either a property reads a relation at a node that never has it, although another node does, or `converge`\n\
         compares a relation that nothing keeps, so that idle replicas have no facts to disagree on. Correct the\n\
         location, or keep the relation. If the point of the property is that this node never gets such a fact,\n\
         write `// allow: W0711` at its rule.\n\n\
         unsure: paid(#ledger, 0)@1;   twice() :- paid(#shop, N), N > 1;\n\
         sure:   paid(#ledger, 0)@1;   twice() :- paid(#ledger, N), N > 1;";
    ORDERS_SETS = "W0211", "a comparison that sorts sets, and does not test inclusion",
        "`>=` tests inclusion only on a lattice column. Other sets and maps sort lexicographically: `{c} >= {a, b}`.\n\n\
         wrong:  got(#n, {c});   all() :- got(S), S >= {a, b};\n\
         right:  got(#n, {c});   all() :- got(S), S >= {a, b};   lattice got(S: set);";
    ALLOWS_NOTHING = "W0212", "an ineffective `allow` comment",
        "`// allow: CODE` silences a warning about the rule, fact or declaration below it, or before it on the same line. It\n\
         takes one or more codes, and then optionally a reason. Errors cannot be allowed.\n\n\
         wrong:  p(#a);   q() :- p();   // allow: dead rules\n\
         right:  p(#a);   q() :- p();   // allow: W0707 (needs five nodes)";
    NO_ZERO = "W0210", "an aggregate over an empty group",
        "An empty group has no row, so `count` and `sum` derive nothing for it. A rule that waits for the result 0\n\
         never fires. Write a rule for the empty case, with `notin`.\n\n\
         wrong:  want(#a, 1);   have(count<P>) :- pod(P);   pod(H + 1)@next :- want(W), have(H), H < W;\n\
         right:  want(#a, 1);   have(count<P>) :- pod(P);   pod(H + 1)@next :- want(W), have(H), H < W;\n\
                 have(0) :- want(_), notin pod(_);";
    NO_RECEIVER = "W0305", "a message that no rule can read where it arrives",
        "Rules read this relation, but only at other nodes: they name another location, or need facts that the\n\
         receiver never has. Usually, the address is wrong.\n\n\
         wrong:  nodes a, b;   go(#a)@1;   vote(#b, yes)@async :- go(#a);   won() :- vote(#a, yes);\n\
         right:  nodes a, b;   go(#a)@1;   vote(#b, yes)@async :- go(#a);   won() :- vote(#b, yes);";
    STATIC_STATE = "W0510", "a static fact that a rule tries to remove or replace",
        "A fact without `@` is true in every step, whatever the rules derive. Use `@1` for the initial state.\n\n\
         wrong:  door(#a, open);     close(#a)@2;   door(S)@next :- door(S), notin close();\n\
         right:  door(#a, open)@1;   close(#a)@2;   door(S)@next :- door(S), notin close();";
}
