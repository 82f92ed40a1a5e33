//! Codes `07` about searches that may not end.

use super::{Code, Entry};

table! {
    NEVER_QUIET = "W0701", "a node may never stabilize",
        "A node stabilizes when its facts stop changing. Here, a relation derives itself through `@next` or\n\
         `@async` rules that do more than keep its facts, so the facts may change forever. Dedalus calls programs\n\
         without such recursion temporally safe. Relations stabilize if their facts are only kept\n\
         (`p(X)@next :- p(X)`, or the same with `notin p_del(X)`), end with an event fact, or count up to a bound\n\
         in the rule. A program that never stabilizes has a meaning, but a search takes longer.\n\n\
         unstable: flip(Y, X)@next :- flip(X, Y);\n\
         stable: flipped(Y, X)@next :- flip(X, Y);   flipped(X, Y)@next :- flipped(X, Y);";
    SENT_FOR_EVER = "W0702", "a message that may be sent forever and is not persisted",
        "The body of an `@async` rule may be true in infinitely many steps, and the rule sends the message again\n\
         in each of them. The message relation is not persisted, so it is true only in the steps in which a copy\n\
         arrives: in every step of one run, and in every second step of another. Persist the message relation, or\n\
         send the message in response to an event, a timer or an input.\n\n\
         unstable: on(#a);   ping(#S)@async :- on(#C), server(#C, S);\n\
         stable: the same with ping()@next :- ping();";
    INFINITE_STEP = "W0703", "one local step may derive infinitely many facts",
        "A rule computes a new value from an old one, and a cycle of rules without `@next` and `@async` leads back\n\
         to it. If no comparison with a constant stops it, one local step derives facts without end, until it\n\
         reaches `--max-facts`.\n\n\
         infinite: p(N + 1) :- p(N);\n\
         finite: p(N + 1) :- p(N), N < 100;";
    INFINITE_STATES = "W0704", "there may be infinitely many states",
        "A rule computes a new value from an old one on a cycle through `@next` or `@async`, so each step may reach\n\
         a new state, and the search may never end. The analysis cannot see every reason why the counting stops, so\n\
         `check` and `explore` print this warning only if the search did not finish. Bound the value in the rule.\n\n\
         infinite: clock(N + 1)@next :- clock(N);\n\
         finite: clock(N + 1)@next :- clock(N), N < 100;";
}
