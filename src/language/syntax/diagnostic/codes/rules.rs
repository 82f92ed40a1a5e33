//! Codes `04xx`: unbound variables, time and stratification.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    UNSAFE_VARIABLE = "E0401", "an unbound variable",
        "Each variable in a head, in a comparison or in a negated \
         atom must be bound: it is also an argument of a\n\
         positive body atom, or equal to an expression over such variables. \
         A variable that occurs only in one\n\
         negated atom needs no binding.\n\n\
         wrong:  pair(#N, X, Y) :- left(#N, X), Y > X;\n\
         right:  pair(#N, X, Y) :- left(#N, X), right(#N, Y), Y > X;";

    ENTANGLEMENT = "E0402", "time bound to a variable",
        "`p(A, N)@async :- q(A)@N` would give the program the number \
         of the step in which `q` is true. This is\n\
         called entanglement, and watershed verifies only programs without it. \
         If you need a clock, count the\n\
         steps in a relation.\n\n\
         wrong:  stamped(#X, A, N) :- q(#X, A)@N;\n\
         right:  clock(#X, N + 1)@next :- clock(#X, N);     \
         stamped(#X, A, N) :- q(#X, A), clock(#X, N);";

    NOT_STRATIFIABLE = "E0403", "recursion through negation or aggregation",
        "Within one step, a relation must not depend on its own absence, \
         and must not aggregate over itself,\n\
         because it would have no stratified model. \
         Rules with `@next` or `@async` take effect later and do not\n\
         count.\n\n\
         wrong:  win(#G, X) :- move(#G, X, Y), notin win(#G, Y);\n\
         right:  win(#G, X)@next :- move(#G, X, Y), notin win(#G, Y);";

    RULE_AT_A_STEP = "E0404", "a rule whose head has a numbered step",
        "Only facts can be given at a numbered step. \
         The head of a rule has no suffix (same step), `@next` (next\n\
         step) or `@async` (some later step). \
         Only a fact with `@1` can have a body, of static relations.\n\n\
         wrong:  start(#X)@3 :- node_up(#X);\n\
         right:  tick(#x)@3;      start(#X) :- tick(#X), node_up(#X);";

    ROUND_IN_BODY = "E0405", "a rule that reads a numbered step",
        "`r(X)@3` in a body means the facts of round 3. \
         Only the synchronous rounds of `faults` have them, in\n\
         a program without `#`. Nodes in an asynchronous \
         network do not share rounds, so `never` and\n\
         `finally` properties cannot depend on them.\n\n\
         wrong:  late(#X)@next :- log(#X, M), notin bcast(#X, M)@1;\n\
         right:  first(#X, M)@next :- bcast(#X, M);   first(#X, M)@next :- first(#X, M);\n\
         \x20       late(#X)@next :- log(#X, M), notin first(#X, M);";

    MISPLACED_SUFFIX = "E0406", "a suffix after a body atom instead of the head",
        "`@next` and `@async` say when the head of a rule is true, \
         so write them after the head.\n\n\
         wrong:  put(#N, X) :- w(#N, X)@async;\n\
         right:  put(#N, X)@async :- w(#N, X);";

    NO_RULES = "E0407", "a program with nothing to check",
        "The files have neither a property nor a rule that derives an output. \
         Usually, a file is missing\n\
         on the command line, or a comment has swallowed the rules.\n\n\
         wrong:  go(#a)@1;\n\
         right:  go(#a)@1;   done()@next :- go();";

    TAUTOLOGY = "E0408", "a rule whose head is also in its body",
        "Without `@next`, such a rule derives only what is already true, \
         and the fact is gone in the next step.\n\n\
         wrong:  seen(#a, 1)@1;   seen(X) :- seen(X);\n\
         right:  seen(#a, 1)@1;   seen(X)@next :- seen(X);";

    SUFFIX_IN_BODY = "W0401", "`@next` or `@async` on a body atom",
        "The suffix says when the head of a rule is true. After a body atom, it is ignored.\n\n\
         wrong:  told(#Y, M)@async :- knows(#X, M)@async, peer(#X, Y);\n\
         right:  told(#Y, M)@async :- knows(#X, M), peer(#X, Y);",
        remark;
}
