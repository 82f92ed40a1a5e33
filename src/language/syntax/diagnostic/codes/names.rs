//! Codes `02xx`: names, columns and types.
//!
//! The [parent module](super) explains how to add one.

crate::define_codes! {
    pub(super) const ENTRIES;

    NUMBER_OF_COLUMNS = "E0201", "a relation with different numbers of columns",
        "All atoms of a relation have the same number of columns. \
         A location with `#` does not count as a column.\n\n\
         wrong:  link(#a, b)@1;   path(X, Y) :- link(X, Y);\n\
         right:  link(#a, b)@1;   path(Y) :- link(Y);";

    NO_LOCATION_COLUMN = "E0202", "an atom without a column for its location",
        "If no atom of a program has a `#`, the first column of every \
         relation is its location, so every atom needs\n\
         at least one column. To use atoms without columns, mark the locations with `#`.\n\n\
         wrong:  alarm() :- smoke(R);\n\
         right:  alarm(N) :- smoke(N, R);";

    UNKNOWN_RELATION = "E0203", "a declaration of a relation that does not exist",
        "`output`, `event`, `never` and `--compare` name relations. \
         Each of these relations must occur in a fact,\n\
         in a rule or in an `input` declaration.\n\n\
         wrong:  output pth;    keep path;   path(#X, Y) :- link(#X, Y);\n\
         right:  output path;   keep path;   path(#X, Y) :- link(#X, Y);";

    DERIVED_INPUT = "E0204", "`event` or `input` for a derived relation",
        "`event r;` and `input r(…);` declare that the facts of `r` \
         are inputs (an EDB relation), but a rule with a\n\
         body derives this relation.\n\n\
         wrong:  event ack;       ack(#X, M) :- got(#X, M);\n\
         right:  event got;       ack(#X, M) :- got(#X, M);";

    ARITHMETIC_ON_SYMBOL = "E0205", "arithmetic on a symbol",
        "Only integers can be added, subtracted, multiplied, divided or negated.\n\n\
         wrong:  next(#X, N + one) :- at(#X, N);\n\
         right:  next(#X, N + 1) :- at(#X, N);";

    MISPLACED_AGGREGATE = "E0206", "an aggregate outside the head of a rule",
        "Aggregates, such as `count<X>` and `max<X>`, can occur only in the head of a rule.\n\n\
         wrong:  full(#N) :- votes(#N, count<V>), quorum(#N, Q);\n\
         right:  tally(#N, count<V>) :- votes(#N, V);   \
         full(#N) :- tally(#N, C), quorum(#N, Q), C >= Q;";

    BUILT_IN_RELATION = "E0207", "a rule or an event for the built-in `node/1`",
        "In a program with `#`, `node(N)` without a location is true \
         for every node N, at every node and in every\n\
         step. Rules cannot derive it, and it has no events. \
         A `node` relation with a location, or with another\n\
         number of columns, is an ordinary relation.\n\n\
         wrong:  node(X) :- joined(#N, X);\n\
         right:  member(X) :- joined(#N, X);";

    ANONYMOUS_VALUE = "E0208", "`_` where a value is needed",
        "`_` matches any value, so it can only be a whole argument of a body atom. \
         Heads, comparisons and\n\
         arithmetic need a value.\n\n\
         wrong:  pair(#N, X, _) :- left(#N, X);\n\
         right:  pair(#N, X, Y) :- left(#N, X), right(#N, Y);";

    LOCATED_NODE = "E0209", "a location on the built-in `node/1`",
        "`node(P)` is true for every node P, at every node, \
         so it has no location. A relation of your own\n\
         needs another name if it has one column, or if the program uses both.\n\n\
         wrong:  heard(#P, X)@async :- news(#N, X), node(#N, P);\n\
         right:  heard(#P, X)@async :- news(#N, X), node(P);";

    NEVER_DERIVED = "E0210" | "W0201", "a relation that is always empty",
        "A rule reads this relation, but no rule derives it and no fact gives it. \
         Its name may be misspelled, or\n\
         its facts may be in a file that is missing on the command line. \
         If its facts are inputs, declare it with\n\
         `input r(…);` or `event r;`. The same goes for a row of a table \
         that rules update, but never add.\n\
         This is only the warning W0201 in a program for Molly, in a model for `drive`, \
         and in one without nodes, facts\n\
         and goals.\n\n\
         wrong:  path(#X, Y) :- lnik(#X, Y);     link(#a, b);\n\
         right:  path(#X, Y) :- link(#X, Y);     link(#a, b);";

    SUM_OF_DISTINCT_VALUES = "E0211" | "W0203", "a sum that counts equal values once",
        "`sum<X>` adds the distinct values of X in its group, \
         so the sum of two deposits of 5 is 5. Add a key\n\
         after `;` to count equal amounts separately.\n\n\
         wrong:  balance(#B, A, sum<X>) :- deposit(#B, Id, A, X);\n\
         right:  balance(#B, A, sum<X; Id>) :- deposit(#B, Id, A, X);";

    COUNTS_ITSELF = "E0212" | "W0209", "an aggregate over nodes that sees one node",
        "The rule aggregates the location of its body, \
         but each node evaluates it on its own facts, so the result is\n\
         always the node itself, or 1 for `count`. A relation is about \
         the whole network only if nothing but properties\n\
         reads it, and it is never written with `#`. In a protocol, \
         let the nodes send their facts to one node.\n\n\
         wrong:  nodes a, b;   never two;   up(#a);   up(#b);   \
         ups(count<N>) :- up(#N);   two() :- ups(#_, 2);\n\
         right:  nodes a, b;   never two;   up(#a);   up(#b);   \
         ups(count<N>) :- up(#N);   two() :- ups(2);";

    ORDERS_SETS = "E0213" | "W0211",
        "a comparison that sorts sets, and does not test inclusion",
        "`>=` tests inclusion only on a lattice column. \
         Other sets and maps sort lexicographically: `{c} >= {a, b}`.\n\n\
         wrong:  got(#n, {c});   all() :- got(S), S >= {a, b};\n\
         right:  got(#n, {c});   all() :- got(S), S >= {a, b};   lattice got(S: set);";

    MISSPELLED_SYMBOL = "E0214" | "W0206", "a misspelled symbol",
        "This symbol occurs only once, and is a typo away from a symbol or a `const` that the \
         program uses.\n\
         Or it is meant as a variable, although it starts with a lower-case letter.\n\n\
         wrong:  st(#a, running);   up(#N) :- st(#N, runnning);\n\
         right:  st(#a, running);   up(#N) :- st(#N, running);";

    MISSPELLED_HEAD = "E0215" | "W0213", "a misspelled head or fact",
        "Nothing reads this relation, and its name is a typo away from one that the program \
         uses.\n\n\
         wrong:  never broken;   n(#a, 1);   broken() :- n(0);   brokn() :- n(1);\n\
         right:  never broken;   n(#a, 1);   broken() :- n(0);   broken() :- n(1);";

    MISSPELLED_VARIABLE = "E0216" | "W0214", "a misspelled variable",
        "This variable occurs only once, and its name is a typo away from another one in the same \
         rule.\n\n\
         wrong:  put(#a, 1);   held(#a, 2);   accept(Token) :- put(Token), held(Tokn);\n\
         right:  put(#a, 1);   held(#a, 2);   accept(Token) :- put(Token), held(Token);";

    UNKNOWN_SYMBOL = "W0206", "a symbol that may be misspelled",
        "This symbol occurs only once, and differs from another one only as words often do on \
         purpose.\n\n\
         unsure: st(#a, abort);   st(aborted)@next :- st(abort);\n\
         sure:   st(#a, abort);   st(done)@next :- st(abort);";

    SEES_ONE_NODE = "W0207", "a property that reads one node at a time",
        "The body names no location, so all its atoms are at the same node. \
         But it joins a relation with itself,\n\
         and may be meant to compare two nodes.\n\n\
         wrong:  nodes a, b;   never two;   up(#a, x);   up(#b, y);   \
         two() :- up(X), up(Y), X != Y;\n\
         right:  nodes a, b;   never two;   up(#a, x);   up(#b, y);   \
         two(#N) :- up(#N, X), up(#M, Y), N != M;";

    ALLOWS_NOTHING = "W0212", "an ineffective `allow` comment",
        "`// allow: CODE` silences a warning about the rule, \
         fact or declaration below it, or before it on the same line. It\n\
         takes one or more codes, and then optionally a reason. An error can be allowed only if\n\
         the program has a meaning in spite of it.\n\n\
         wrong:  p(#a);   q() :- p();   // allow: dead rules\n\
         right:  p(#a);   q() :- p();   // allow: W0707 (needs five nodes)",
        remark;

    UNREAD_HEAD = "W0213", "a derived relation that nothing reads",
        "No property, output or rule for another relation reads this relation. \
         Usually, a declaration such as\n\
         `never` is missing, or the head is misspelled, \
         and either can hide a bug. If the relation is only there to\n\
         be seen in traces or used by drafted lemmas, write `// allow: W0213` at the rule.\n\n\
         wrong:  never low;         n(#a, 1);   low() :- n(N), N < 0;   high() :- n(N), N > 9;\n\
         right:  never low, high;   n(#a, 1);   low() :- n(N), N < 0;   high() :- n(N), N > 9;";

    SINGLETON_VARIABLE = "W0214", "a variable that occurs only once",
        "A variable that occurs once constrains nothing, \
         so it is often misspelled, or a comparison with it is\n\
         missing. If any value will do, write `_`, or a name that starts with `_`. \
         Locations such as `#N` are exempt,\n\
         and so are programs without `#`, such as those for Molly.\n\n\
         wrong:  put(#a, 1);   fence(#a, 2);   accept(T) :- put(T), fence(F);\n\
         right:  put(#a, 1);   fence(#a, 2);   accept(T) :- put(T), fence(F), T >= F;";

    MIXED_KINDS = "W0216", "values of different kinds in one column or join",
        "Watershed infers whether each column holds integers, nodes, symbols, \
         tuples, or sets and maps. Values of\n\
         different kinds are never equal, so a mixture usually means swapped \
         arguments or a wrong variable. The\n\
         warning is at the rule without which the kinds agree best. \
         A column may also hold `none`, and one other\n\
         placeholder symbol. To mix kinds on purpose, write `// allow: W0216` \
         at the rule, the table or the message.\n\n\
         wrong:  stock(#a, pear, 2);   low(Item) :- stock(N, Item), N < 3;\n\
         right:  stock(#a, pear, 2);   low(Item) :- stock(Item, N), N < 3;";

    NAMED_AFTER_OTHER_COLUMN = "W0217", "a variable with the name of another column",
        "This variable has the name of a column of the table or message, \
         but stands in another one. If you mean\n\
         that, name the column, as in `link(from: To)`.\n\n\
         wrong:  table log(term, index);   log(#a, 1, 2)@1;   at(Index) :- log(Index, _);\n\
         right:  table log(term, index);   log(#a, 1, 2)@1;   at(Index) :- log(index: Index);";
}
