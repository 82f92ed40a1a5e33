//! Codes `05xx`: facts and the network.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    VARIABLE_IN_FACT = "E0501", "a variable in a fact",
        "A fact has only constants. Names that start with an \
         upper-case letter or `_` are variables.\n\n\
         wrong:  parent(#a, Tom, ann);\n\
         right:  parent(#a, tom, ann);     parent(#a, \"Tom\", ann);";

    NO_SUCH_STEP = "E0502", "a step before the first one",
        "Local steps are numbered from 1.\n\n\
         wrong:  start(#a)@0;\n\
         right:  start(#a)@1;";

    SUFFIX_ON_FACT = "E0503", "a fact with the suffix of a rule",
        "A fact is true in every step. With `@k`, it is true only in local step k of its node.\n\n\
         wrong:  token(#a)@next;\n\
         right:  token(#a)@1;";

    CONSTANT_WITHOUT_VALUE = "E0504", "an undefined constant expression",
        "The expressions in facts are evaluated when the program is read. \
         They must not divide by zero and must\n\
         not exceed 64 bits.\n\n\
         wrong:  limit(#a, 10 / 0);\n\
         right:  limit(#a, 10 / 2);";

    FACT_OUTSIDE = "E0505", "a fact at a node outside the network",
        "A fact at a node outside the network would never be true. \
         The network is given by `--nodes`, or else by\n\
         the `nodes` declaration, or else (with `#`) by the `node(n)` facts. \
         If there is none of these, it\n\
         consists of all locations of facts and all addresses of messages.\n\n\
         wrong:  nodes a, b;     start(#c)@1;\n\
         right:  nodes a, b, c;  start(#c)@1;";

    NOT_A_NODE_NAME = "E0506", "an invalid name after `--nodes`",
        "Separate the names by commas. Each name is an integer or a symbol. \
         Quotes are needed only around a symbol\n\
         that consists of digits, or that contains a comma or a quote.\n\n\
         wrong:  watershed check program.ded --nodes a,,b\n\
         right:  watershed check program.ded --nodes a,b";

    NO_NODES = "E0507", "a run in a network without nodes",
        "A run needs at least one node. The network is given by `--nodes`, \
         or else by the `nodes` declaration, or\n\
         else (with `#`) by the `node(n)` facts, or else by the locations of facts. \
         Here, all of these are empty.\n\
         Rules alone can still be classified.\n\n\
         wrong:  watershed run rules.ded\n\
         right:  watershed run rules.ded facts.ded";

    ENDLESS_NETWORK = "E0508", "a network that cannot be inferred",
        "Without a declaration, the network contains every address \
         to which a message can be sent. Here, a rule\n\
         computes addresses, and there may be infinitely many of them, \
         or they come from a count, a sum, a merged\n\
         value or an unknown constant.\n\n\
         wrong:  hop(#M, M)@async :- hop(#N, N), M == N + 1;      hop(#1, 1)@1;\n\
         right:  nodes 1, 2, 3;      hop(#M, M)@async :- hop(#N, \
         N), M == N + 1;      hop(#1, 1)@1;";

    NOT_AN_INSTANCE = "E0509", "an instance with more than a network and facts",
        "`--instance` replaces the network and the input facts of a program. \
         It must not have rules, other\n\
         declarations, or facts of relations that rules derive. \
         Nor may it misspell the name of a relation.\n\
         It must not give events (`@k`) to an input that is static \
         in the program: declare it with `event`.\n\
         It must write locations as the program does, with or without `#`.\n\n\
         wrong: watershed check p.ded --instance 'nodes a; total(#a, 3) :- true();'\n\
         right: watershed check p.ded --instance 'nodes a; deposit(#a, 3);'";

    UNKNOWN_NODE = "E0510", "a name that is not a node of the network",
        "`serial a, b;` names nodes that receive at most one message in each step, \
         and `--faulty a,b` names nodes\n\
         that can fail. They must be nodes of the network. `serial;` applies to all nodes.\n\n\
         wrong:  nodes a, b;   serial c;   w(#a, x);   p(#b, V)@async :- w(V);\n\
         right:  nodes a, b;   serial b;   w(#a, x);   p(#b, V)@async :- w(V);";

    TWO_CONNECTIONS = "E0511", "a relation on two connections",
        "`fifo r, s;` puts the messages of r and s on one ordered connection. \
         A relation can be on one connection only.\n\n\
         wrong:  nodes a, b;   fifo p, q;   fifo q;   w(#a, x);   \
         p(#b, V)@async :- w(V);   q(#b, V)@async :- w(V);\n\
         right:  nodes a, b;   fifo p, q;             w(#a, x);   \
         p(#b, V)@async :- w(V);   q(#b, V)@async :- w(V);";

    NO_SORT_COLUMN = "E0512", "an unknown column after `by`",
        "`fifo r, s by index;` sorts the messages that one step sends to one node by a column. \
         A `message` declaration\n\
         must name that column, for each of the relations.\n\n\
         wrong:  nodes a, b;   fifo p by index;                       w(#a, 1);   \
         p(#b, V)@async :- w(V);\n\
         right:  nodes a, b;   fifo p by index;   message p(index);   w(#a, 1);   \
         p(#b, V)@async :- w(V);";

    UNDECLARED_NODE = "E0513" | "W0505", "a rule that names a node outside the network",
        "Messages to a node outside the declared network would be lost, \
         and a rule at such a node would never fire. The\n\
         message names the rule, and the fact that contains the address.\n\n\
         wrong:  nodes c;        m(#srv, X)@async :- go(#c, X);   go(#c, 1)@1;\n\
         right:  nodes c, srv;   m(#srv, X)@async :- go(#c, X);   go(#c, 1)@1;";

    NODE_NOT_DECLARED = "E0514" | "W0503", "a `node` fact for a node that is not declared",
        "If there is a `nodes` declaration, it defines the network, \
         and `node(n)` facts add nothing to it.\n\n\
         wrong:  nodes a;      node(a);   node(b);   up(#a);\n\
         right:  nodes a, b;   up(#a);";

    STATIC_STATE = "E0515" | "W0510", "a static fact that a rule tries to remove or replace",
        "A fact without `@` is true in every step, whatever the rules derive. \
         Use `@1` for the initial state.\n\n\
         wrong:  door(#a, open);     close(#a)@2;   door(S)@next :- door(S), notin close();\n\
         right:  door(#a, open)@1;   close(#a)@2;   door(S)@next :- door(S), notin close();";

    MISSPELLED_NODE = "E0516" | "W0506", "a misspelled address",
        "The network is not declared, so each address is a node. This one has no facts, \
         and is a typo away from another.\n\n\
         wrong:  up(#server);   go(#c)@1;   m(#sever)@async :- go();\n\
         right:  up(#server);   go(#c)@1;   m(#server)@async :- go();";

    SWAPPED_ADDRESS = "E0517" | "W0216", "an address in the wrong column",
        "Messages go to a value that is no node, and swapping two arguments would send them to \
         one.\n\n\
         wrong:  nodes a, b;   ask(#b, a, 1)@1;   reply(#C, N)@async :- ask(N, C);\n\
         right:  nodes a, b;   ask(#b, a, 1)@1;   reply(#C, N)@async :- ask(C, N);";

    EMPTY_NETWORK = "W0501", "a network without nodes",
        "Nothing says which nodes there are, so the program cannot run. \
         Questions about all instances can still be\n\
         answered.\n\n\
         wrong:  seen(X) :- m(#S, X);\n\
         right:  nodes s;     seen(X) :- m(#S, X);";

    DECLARED_TWICE = "W0502", "a node declared twice",
        "The second declaration has no effect.\n\n\
         wrong:  nodes a, b, a;\n\
         right:  nodes a, b;",
        remark;

    FACT_OUTSIDE_IGNORED = "W0504", "a fact at a node outside the network is ignored",
        "With synchronous rounds, `--nodes` often selects a part of the network. \
         Facts at other nodes have no\n\
         effect.\n\n\
         unsure: nodes a, b;     start(#c)@1;\n\
         sure:   nodes a, b;     start(#b)@1;";

    RULE_OUTSIDE = "W0505", "an address that may be outside the network",
        "Messages to a node outside the declared network are lost. \
         This address is computed or unknown, or it is a\n\
         placeholder such as `none` that no condition keeps from being used.\n\n\
         unsure: nodes 1, 2;   go(#1)@1;   m(#M)@async :- go(#N), M == N + 2;\n\
         sure:   nodes 1, 2;   go(#1)@1;   m(#M)@async :- go(#N), M == N + 1;";

    NODE_UNKNOWN = "W0506", "a node whose name may be misspelled",
        "The program has no node with this name, \
         but it has a node whose name differs in a letter or two. If the\n\
         name is right, the network now has this node, without facts of its own.\n\n\
         unsure: watershed check program.ded --nodes alice,bbo\n\
         sure:   watershed check program.ded --nodes alice,bob";

    SURPRISING_NODE = "W0507", "a first column that is probably not a location",
        "If no atom of a program has a `#`, the first column of every \
         relation is its location, and every constant\n\
         there is a node. Here, this adds a node that is probably not intended.\n\n\
         wrong:  node(a);   node(b);   limit(1);\n\
         right:  nodes a, b;   limit(#a, 1);";

    SEVERAL_NETWORKS = "W0508", "several files that declare a network",
        "All files on a command line make up one program, \
         and an `output` declaration in one of them applies to\n\
         all. To check several programs, run the command once for each, \
         or use `watershed test`.\n\n\
         wrong: watershed check cart.ded register.ded\n\
         right: watershed check cart.ded && watershed check register.ded";

    UNREAD_FACTS = "W0509", "facts of an instance that the program does not read",
        "`--instance` gives facts of a relation that the program does not have. \
         They have no effect,\n\
         so check the name.\n\n\
         wrong: watershed check p.ded --instance 'nodes a; payment(#a, 3);'\n\
         right: watershed check p.ded --instance 'nodes a; deposit(#a, 3);'";
}
