//! Codes from `2120`: roles, `--const`, and facts with a body.

use super::{Code, Entry};

table! {
    ROLE_SIZE = "E2120", "a role without a valid size",
        "`nodes replica[3];` declares the nodes `replica1` to `replica3`. The size is a positive integer, or the\n\
         name of such a `const`. All roles together have at most 256 nodes.\n\n\
         wrong: nodes replica[n]; up(#replica1);\n\
         right: const n = 3; nodes replica[n]; up(#replica1);";
    ROLE_NAME = "E2121", "a role whose name is taken",
        "The name of a role is also a relation, and stands for its nodes after `serial` and `--faulty`. Neither this name\n\
         nor the names of its nodes can be another role, another node or a `const`.\n\n\
         wrong: nodes replica[2], replica2; up(#replica1);\n\
         right: nodes replica[2], spare; up(#replica1);";
    ROLES_REPLACED = "E2122", "`--nodes` for a program with roles",
        "The facts of a role name its nodes, so `--nodes` cannot replace them. Give the size a name, as in\n\
         `const n = 3; nodes replica[n];`, and change it with `--const n=5`.";
    BAD_CONSTANT = "E2123", "an invalid `--const`",
        "`--const n=5` replaces the value that `const n = 3;` declares. The program must declare the name. The value is\n\
         an integer or a symbol, as in a program. Repeat the option for several names.\n\n\
         Only `check` also takes a range of integers, such as `--const n=2..5`, which includes both ends. A range\n\
         cannot be combined with `--checkpoint`, `--workers` or `--processes`, which work on a single search.";
    NOT_STATIC = "E2124", "a fact whose body is not static",
        "A fact with `@1` can have a body, which is evaluated once before any run, at the node of the head, and can read\n\
         only comparisons, `node`, roles, and relations that have known facts without `@` and no rules. For example,\n\
         `term(#R, 0)@1 :- replica(R);` gives each replica an initial term. To react to an event, use a rule without `@1`.";
    BODY_WITHOUT_NETWORK = "E2125", "a fact with a body in a network that is not declared",
        "The body of a fact is evaluated at each node. A network that is not declared is inferred from the facts, so each\n\
         would depend on the other. Declare the network with `nodes` or `--nodes`.";
    BODY_FAILS = "E2126", "a fact whose body cannot be evaluated",
        "The body of a fact fails with a runtime error, such as a division by zero, or gives more than 100,000 facts.";
    NO_INITIAL_FACTS = "W2127", "a fact whose body is true at no node",
        "A fact with a body stands for one fact for each way in which the body is true at the node of the head. This one\n\
         stands for none. Check the names in the body, and that the location of the head is a node.";
    FACTS_DEPEND_ON_INSTANCE = "E2128", "a question about all instances, with facts that depend on the instance",
        "`flow` takes the facts of derived relations as fixed, but a fact with a body varies with the\n\
         instance. Use `prove`, try other sizes with `--const`, or derive the initial state:\n\
         `start()@1; term(0) :- start();`. After a restart, this rule needs a twin that reads `restarted()`.";
    EMPTY_ROLE = "W2141", "an instance in which a role has no nodes",
        "The members of a role are input facts, which `--instance` replaces. Without them, rules that need the role never\n\
         apply, and `converge` among it compares nothing. List them in the instance: `nodes a, b; replica(a); replica(b);`.";
}
