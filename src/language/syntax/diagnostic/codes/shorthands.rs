//! Codes `18xx`: keys, seals, tables and other shorthands.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    NOT_DECLARED = "E1801", "a shorthand for a relation that the program does not have",
        "`key`, `seal`, `keep` and `converge` name relations of the program, \
         and `among` names a role. `delete` removes\n\
         the rows of a `table`.\n\n\
         wrong: delete account(A)@next :- closed(#self, A);\n\
         right: table account(owner -> balance); delete account(A)@next :- closed(#self, A);";

    WRONG_COLUMNS = "E1802", "mismatched columns",
        "`key r(K, _)` names the columns that identify a fact of r, \
         each with a variable of its own, and writes `_`\n\
         for all others. At least one column must be `_`. \
         The variables on the right side of a `seal` occur on its\n\
         left side, and both sides are at one node. \
         A rule for a table gives all columns of the key in order, and\n\
         then either all other columns in order or some of them by name. \
         A `message` declaration names\n\
         each column of a relation that some rule sends. \
         Only the columns of these two can be named in an atom, each\n\
         at most once, and only a body can leave some out.\n\n\
         wrong: key r(K, K); r(a, b);\n\
         right: key r(K, _); r(a, b);";

    TABLE_NOW = "E1803", "a table update without `@next`",
        "The rows of a table change from one step to the next, \
         so each rule for the table has `@next`. To change a\n\
         table of another node, send a message and change the table when it arrives.\n\n\
         wrong: table t(k -> v); t(K, V) :- set(#self, K, V);\n\
         right: table t(k -> v); t(K, V)@next :- set(#self, K, V);";

    TWO_VALUES = "E1804", "a constant with two values",
        "`const` gives a name to one value. To change a value for one instance, \
         name another file after the\n\
         program, with another `const` of the same name. \
         The last file on the command line wins, and a file\n\
         overrides the files that it includes.\n\n\
         wrong: const quorum = 2; const quorum = 3;\n\
         right: const quorum = 3;";

    NOT_GROWING = "E1805", "a seal on a relation that can lose facts",
        "`seal r(E, _) :- s(E);` says that no new facts of r come once s holds. \
         Both relations must be grow-only:\n\
         once a fact holds at a node, it holds there at all later steps. \
         `keep r;` makes a relation grow-only.\n\n\
         wrong: event join; seal member(E, _) :- closed(E); member(E, \
         N) :- join(E, N); closed(E) :- done(#self, E);\n\
         right: event join; seal member(E, _) :- closed(E); \
         member(E, N) :- join(E, N); keep member;\n\
         closed(E) :- done(#self, E);";

    MISPLACED_SHORTHAND = "E1806", "a misplaced shorthand",
        "`once` goes before an `@async` rule.\n\
         `once` and `keep` do not apply to a table, \
         whose rows persist until a rule changes or deletes them.\n\n\
         wrong: table lock(name -> owner); keep lock; lock(#a, l, x)@1;\n\
         right: table lock(name -> owner); lock(#a, l, x)@1;";

    NO_VALUE = "E1807", "a constant without a value",
        "The value of a `const` can be the name of another one, or be computed from integers \
         and such names.\n\
         It must not depend on itself, divide by zero, or exceed 64 bits.\n\
         To use `initial_value` beside a ready-made property, declare it yourself.\n\n\
         wrong: const low = high, high = low;\n\
         right: const low = high, high = 3;";

    MISPLACED_FORALL = "E1808", "a misplaced `forall`",
        "`forall` is allowed in the body of a rule and in a lemma about states, \
         but nowhere else. Only the rules of\n\
         properties can range over locations, history and `crashed`, \
         because a node sees nothing but its own facts. In\n\
         a recursive rule, each variable that the `forall` shares with \
         the body needs an atom outside the recursion.\n\
         If the rule reads several nodes, no `maybe` fact may decide whether one of its atoms is \
         an event.\n\n\
         wrong: peer(#a, b); acked(#b); done()@next :- forall (peer(M) => acked(#M));\n\
         right: peer(#a, b); acked(#a, b); done()@next :- forall (peer(M) => acked(M));";

    MISPLACED_COMPREHENSION = "E1809", "a misplaced comprehension",
        "A comprehension such as `{X for member(X)}` is allowed in a rule, but not in a fact, \
         a lemma, an assumption\n\
         or a function. As in a `forall`, only the rules of properties can range over locations, \
         history and\n\
         `crashed`. A variable that the rest of the body binds keeps its value in the \
         comprehension, so that\n\
         value must not come from the comprehension itself, or only from recursion or history.\n\n\
         wrong: member(#a, x); listed(X) :- S == {X for member(X)}, X in S;\n\
         right: member(#a, x); listed(Y) :- S == {X for member(X)}, Y in S;";
}
